//! The fast path: evaluates simple location paths in one tree walk, without indexing the document.
//! It handles child and descendant steps by name, conditions on attributes, and unions of these.
//! That covers nearly all queries that daemons make.

use super::parse::{Axis, Comparison, Expr, Start, Step, Test};
use crate::element::Element;
use crate::path::NodePath;

/// A bit set of indices into [`Walk::matchers`].
type MatcherSet = u64;

/// An expression compiled for the fast path.
#[derive(Default)]
pub(super) struct Walk<'x> {
    /// The steps of all paths of the union, concatenated.
    matchers: Vec<Matcher<'x>>,
    /// The index of each path's first step.
    starts: Vec<usize>,
}

/// Matches one step of a path.
struct Matcher<'x> {
    /// True for the child axis, false for the descendant axis.
    is_child: bool,
    /// This is the last step of its path.
    is_last: bool,
    /// `None` matches any name.
    name: Option<&'x str>,
    conditions: Vec<Condition<'x>>,
}

enum Condition<'x> {
    Has(&'x str),
    Equals(&'x str, &'x str),
    Both(Box<Condition<'x>>, Box<Condition<'x>>),
    Either(Box<Condition<'x>>, Box<Condition<'x>>),
}

/// The steps that the current element may match.
#[derive(Clone, Copy, Default)]
struct Candidates {
    /// Child steps: the element may match them, but its descendants do not inherit them.
    here: MatcherSet,
    /// Descendant steps: the element and all elements below it may match them.
    anywhere: MatcherSet,
}

impl<'x> Walk<'x> {
    /// Returns `None` if the fast path cannot handle `expr`, or if it has more than 64 steps.
    pub(super) fn of(expr: &'x Expr) -> Option<Walk<'x>> {
        let mut walk = Walk::default();
        walk.add(expr)?;
        (walk.matchers.len() <= MatcherSet::BITS as usize).then_some(walk)
    }

    fn add(&mut self, expr: &'x Expr) -> Option<()> {
        match expr {
            Expr::Union(left, right) => {
                self.add(left)?;
                self.add(right)
            }
            Expr::Path { start: Start::Document, predicates, steps } if predicates.is_empty() => {
                self.starts.push(self.matchers.len());
                for step in steps {
                    self.matchers.push(Matcher::of(step)?);
                }
                self.matchers.last_mut().filter(|_| !steps.is_empty())?.is_last = true;
                Some(())
            }
            _ => None,
        }
    }

    /// All matching elements, in document order. `root` itself can be one of them.
    pub(super) fn paths(&self, root: &Element) -> Vec<NodePath> {
        let mut candidates = Candidates::default();
        for start in &self.starts {
            self.add_candidate(*start, &mut candidates);
        }
        let mut found = Vec::new();
        self.descend(root, candidates, &mut NodePath::root(), &mut found);
        found
    }

    /// Adds the step with the index `matcher` to `candidates`.
    fn add_candidate(&self, matcher: usize, candidates: &mut Candidates) {
        match self.matchers.get(matcher) {
            Some(Matcher { is_child: true, .. }) => candidates.here |= 1 << matcher,
            Some(_) => candidates.anywhere |= 1 << matcher,
            None => {}
        }
    }

    fn descend(
        &self,
        element: &Element,
        candidates: Candidates,
        path: &mut NodePath,
        found: &mut Vec<NodePath>,
    ) {
        let mut below = Candidates { here: 0, anywhere: candidates.anywhere };
        let mut is_found = false;
        for (at, matcher) in self.matchers.iter().enumerate() {
            if (candidates.here | candidates.anywhere) & (1 << at) != 0 && matcher.fits(element) {
                if matcher.is_last {
                    is_found = true;
                } else {
                    self.add_candidate(at + 1, &mut below);
                }
            }
        }
        if is_found {
            found.push(path.clone());
        }
        if below.here | below.anywhere == 0 {
            return;
        }
        let mut visit = |position: usize| {
            if let Some(child) = element.child_at(position) {
                path.push(position);
                self.descend(child, below, path, found);
                path.pop();
            }
        };
        match self.only_key(below) {
            Some((name, id)) => element.positions_of(name, id).for_each(&mut visit),
            None => (0..element.nodes().len()).for_each(&mut visit),
        }
    }

    /// The name and the id that a child must have to match any of the candidates.
    fn only_key(&self, candidates: Candidates) -> Option<(&'x str, &'x str)> {
        let is_single = candidates.anywhere == 0 && candidates.here.is_power_of_two();
        let at = is_single.then_some(candidates.here.trailing_zeros())?;
        let matcher = self.matchers.get(at as usize)?;
        match matcher.conditions.first()? {
            Condition::Equals("id", id) => Some((matcher.name?, id)),
            _ => None,
        }
    }
}

impl<'x> Matcher<'x> {
    fn of(step: &'x Step) -> Option<Matcher<'x>> {
        let is_child = match step.axis {
            Axis::Child => true,
            Axis::Descendant => false,
            _ => return None,
        };
        let name = match &step.test {
            Test::Name(name) => Some(name.as_str()),
            Test::Any => None,
            _ => return None,
        };
        let conditions = step.predicates.iter().map(Condition::of).collect::<Option<_>>()?;
        Some(Matcher { is_child, is_last: false, name, conditions })
    }

    fn fits(&self, element: &Element) -> bool {
        self.name.is_none_or(|name| element.name() == name)
            && self.conditions.iter().all(|condition| condition.holds(element))
    }
}

impl<'x> Condition<'x> {
    fn of(expr: &'x Expr) -> Option<Condition<'x>> {
        let both = |a: &'x Expr, b: &'x Expr| {
            Some((Box::new(Condition::of(a)?), Box::new(Condition::of(b)?)))
        };
        match expr {
            Expr::And(a, b) => both(a, b).map(|(a, b)| Condition::Both(a, b)),
            Expr::Or(a, b) => both(a, b).map(|(a, b)| Condition::Either(a, b)),
            Expr::Compare(Comparison::Equal, a, b) => match (a.as_ref(), b.as_ref()) {
                (attribute, Expr::Literal(value)) | (Expr::Literal(value), attribute) => {
                    Some(Condition::Equals(attribute_name(attribute)?, value))
                }
                _ => None,
            },
            _ => attribute_name(expr).map(Condition::Has),
        }
    }

    fn holds(&self, element: &Element) -> bool {
        match self {
            Condition::Has(name) => element.has(name),
            Condition::Equals(name, value) => element.get(name) == Some(value),
            Condition::Both(a, b) => a.holds(element) && b.holds(element),
            Condition::Either(a, b) => a.holds(element) || b.holds(element),
        }
    }
}

/// The name in `@name`.
fn attribute_name(expr: &Expr) -> Option<&str> {
    let Expr::Path { start: Start::Context, predicates, steps } = expr else { return None };
    match (predicates.as_slice(), steps.as_slice()) {
        ([], [Step { axis: Axis::Attribute, test: Test::Name(name), predicates }])
            if predicates.is_empty() =>
        {
            Some(name)
        }
        _ => None,
    }
}
