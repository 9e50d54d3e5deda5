//! Resolves the paths in patches, such as `/cib/configuration/nodes/node[@id='1']`.

use xml::{Element, Node, NodePath};

/// Resolves a path for an edit, and indexes the elements on the way. If a comment's position is
/// given, the comment must be at that position.
pub(super) fn locate(cib: &mut Element, path: &str, position: Option<i64>) -> Option<NodePath> {
    let mut steps = PathSteps { rest: path }.peekable();
    if !steps.next()??.matches(cib) {
        return None;
    }
    let mut found = NodePath::root();
    let mut element = cib;
    while let Some(step) = steps.next() {
        let step = step?;
        let is_last = steps.peek().is_none();
        let at = match step.id {
            Some(id) => {
                element.index_children();
                element.positions_of(step.name, id).next()?
            }
            None => element.nodes().iter().enumerate().position(|(at, node)| match node {
                Node::Element(child) => step.matches(child),
                Node::Comment(_) => {
                    is_last
                        && step.name == "comment"
                        && position.is_none_or(|wanted| usize::try_from(wanted) == Ok(at))
                }
                Node::Text(_) => false,
            })?,
        };
        found.push(at);
        if !is_last {
            element = element.child_at_mut(at)?;
        }
    }
    Some(found)
}

/// One step of a path, such as `node[@id='1']`.
struct StepText<'a> {
    name: &'a str,
    id: Option<&'a str>,
}

impl StepText<'_> {
    fn matches(&self, element: &Element) -> bool {
        element.name() == self.name && self.id.is_none_or(|id| element.id() == Some(id))
    }
}

/// Iterates over the steps of a path. Yields `Some(None)` for a malformed step.
struct PathSteps<'a> {
    rest: &'a str,
}

impl<'a> Iterator for PathSteps<'a> {
    type Item = Option<StepText<'a>>;

    fn next(&mut self) -> Option<Option<StepText<'a>>> {
        if self.rest.is_empty() {
            return None;
        }
        let step = self.step();
        if step.is_none() {
            self.rest = "";
        }
        Some(step)
    }
}

impl<'a> PathSteps<'a> {
    fn step(&mut self) -> Option<StepText<'a>> {
        let rest = self.rest.strip_prefix('/')?;
        let end = rest.find(['/', '[']).unwrap_or(rest.len());
        let (name, rest) = rest.split_at(end);
        if name.is_empty() {
            return None;
        }
        let Some(quoted) = rest.strip_prefix("[@id='") else {
            self.rest = rest;
            return (!rest.starts_with('[')).then_some(StepText { name, id: None });
        };
        // An id may itself hold a quote; the step ends at `']` before `/` or the end.
        let mut from = 0;
        loop {
            let at = from + quoted[from..].find("']")?;
            let after = &quoted[at + 2..];
            if after.is_empty() || after.starts_with('/') {
                self.rest = after;
                return Some(StepText { name, id: Some(&quoted[..at]) });
            }
            from = at + 2;
        }
    }
}
