//! Maps node ids to names, also for nodes that are lost. DLM requests fencing by node id, and only
//! after the node has left.
//!
//! Source: `spec/pacemaker-ipc.md` §9.9.

use std::collections::BTreeMap;

use super::wire::options;

/// Node names by node id.
pub type Names = BTreeMap<u32, String>;

#[derive(Debug, Default)]
pub(super) struct NodeNames {
    /// From Corosync. These take precedence, since the CIB may still list an id's former node.
    reported: Names,
    /// From the CIB, which also has nodes that were lost before this fencer started.
    configured: Names,
}

impl NodeNames {
    /// Adds names from Corosync's nodelist or from peers.
    pub(super) fn report(&mut self, names: Names) {
        self.reported.extend(names);
    }

    /// Sets the CIB's nodes. A node that was removed there is dropped, as its id may be reused.
    pub(super) fn configure(&mut self, names: Names) {
        let before = std::mem::replace(&mut self.configured, names);
        self.reported.retain(|id, name| {
            before.get(id) != Some(name) || self.configured.get(id) == Some(name)
        });
    }

    fn name_of(&self, id: u32) -> Option<&String> {
        self.reported.get(&id).or_else(|| self.configured.get(&id))
    }

    pub(super) fn id_of(&self, name: &str) -> Option<u32> {
        let is_named = |id: &u32| self.name_of(*id).is_some_and(|it| it.eq_ignore_ascii_case(name));
        self.reported.keys().chain(self.configured.keys()).copied().find(is_named)
    }

    /// The name of a request's target, which is a node id if `callopt` marks it as one. `None` if
    /// no node has that id.
    pub(super) fn resolve<'a>(&'a self, target: &'a str, callopt: u32) -> Option<&'a str> {
        match target.parse() {
            Ok(id) if callopt & options::NODE_ID != 0 => self.name_of(id).map(String::as_str),
            _ => Some(target),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(id: u32, name: &str) -> Names {
        [(id, name.to_owned())].into()
    }

    #[test]
    fn only_marked_numbers_are_ids() {
        let mut names = NodeNames::default();
        names.configure(only(2, "b"));
        assert_eq!(names.resolve("2", options::NODE_ID), Some("b"));
        assert_eq!(names.resolve("2", 0), Some("2"));
        assert_eq!(names.resolve("c", options::NODE_ID), Some("c"));
        assert_eq!(names.resolve("3", options::NODE_ID), None);
    }

    #[test]
    fn a_reused_id_resolves_to_its_new_node() {
        let mut names = NodeNames::default();
        names.report(only(2, "new"));
        names.configure(only(2, "old"));
        assert_eq!((names.id_of("NEW"), names.id_of("old")), (Some(2), None));
        names.configure(only(2, "new"));
        // The next node with this id never starts its fencer.
        names.configure(only(2, "next"));
        assert_eq!(names.resolve("2", options::NODE_ID), Some("next"));
    }
}
