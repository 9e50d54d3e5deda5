//! Resolves the paths in patches, such as `/cib/configuration/nodes/node[@id='1']`.
//!
//! A large patch addresses thousands of consecutive siblings, so a [`Finder`] resumes each search
//! at the previous match.

use std::collections::BTreeSet;

use xml::{Element, Node, NodePath};

/// With fewer children, searching from the start is fastest.
const MANY: usize = 32;

/// Resolves paths. Between lookups, the document may change only through [`Finder::remove`] or
/// below a found element.
#[derive(Debug, Default)]
pub(super) struct Finder {
    /// One entry per depth below the root.
    levels: Vec<Level>,
}

/// The child that the previous path matched at one depth.
#[derive(Debug)]
struct Level {
    position: usize,
    /// Whether all siblings differ in name or id, so any match is the first. Computed lazily.
    is_unique: Option<bool>,
}

impl Finder {
    /// Resolves a path. If a comment's position is given, the comment must be at that position.
    pub(super) fn locate(
        &mut self,
        cib: &Element,
        path: &str,
        position: Option<i64>,
    ) -> Option<NodePath> {
        let mut steps = PathSteps { rest: path };
        let root = steps.next()??;
        if root.name != cib.name() || root.id.is_some_and(|id| cib.id() != Some(id)) {
            return None;
        }
        let mut found = NodePath::root();
        let mut element = cib;
        let mut steps = steps.peekable();
        let mut depth = 0;
        while let Some(step) = steps.next() {
            let step = step?;
            let is_last = steps.peek().is_none();
            let at = match step.id {
                Some(_) if element.nodes().len() >= MANY => {
                    self.resume_search(depth, element, &step)?
                }
                _ => element.nodes().iter().enumerate().position(|(at, node)| match node {
                    Node::Element(child) => step.matches(child),
                    Node::Comment(_) => {
                        is_last
                            && step.name == "comment"
                            && step.id.is_none()
                            && position.is_none_or(|wanted| usize::try_from(wanted) == Ok(at))
                    }
                    Node::Text(_) => false,
                })?,
            };
            self.remember(depth, at);
            depth += 1;
            found.push(at);
            match element.nodes().get(at) {
                Some(Node::Element(child)) => element = child,
                _ if is_last => {}
                _ => return None,
            }
        }
        Some(found)
    }

    /// Removes the node that the last lookup found.
    pub(super) fn remove(&mut self, cib: &mut Element, found: &NodePath) {
        cib.remove_at(found);
        // Its descendants are gone, and its next sibling now has its position.
        self.levels.truncate(found.steps().len());
    }

    /// Finds the matching child, starting at the previous match.
    fn resume_search(
        &mut self,
        depth: usize,
        parent: &Element,
        step: &StepText<'_>,
    ) -> Option<usize> {
        let nodes = parent.nodes();
        let matches = |node: &Node| matches!(node, Node::Element(child) if step.matches(child));
        let last = self.levels.get_mut(depth).and_then(|level| {
            let is_unique = *level.is_unique.get_or_insert_with(|| is_unique(parent));
            is_unique.then_some(level.position)
        });
        let from = last.unwrap_or(0).min(nodes.len());
        let (before, rest) = nodes.split_at(from);
        let ahead = rest.iter().position(&matches).map(|at| from + at);
        ahead.or_else(|| before.iter().position(matches))
    }

    fn remember(&mut self, depth: usize, position: usize) {
        match self.levels.get_mut(depth) {
            Some(level) if level.position == position => {}
            Some(level) => {
                level.position = position;
                // The deeper levels belong to a different parent.
                self.levels.truncate(depth + 1);
            }
            None => self.levels.push(Level { position, is_unique: None }),
        }
    }
}

fn is_unique(parent: &Element) -> bool {
    let mut seen = BTreeSet::new();
    parent.children().all(|child| seen.insert((child.name(), child.id())))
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
