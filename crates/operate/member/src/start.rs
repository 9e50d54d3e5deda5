//! Decides when `quorate cluster start` starts Pacemaker on a node whose engine runs.
//!
//! After a start of the whole cluster, the first nodes with quorum fence each node that is not in
//! the ring. An administrator who starts one node after the other would so lose the last one.

/// What a node knows while it starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ring {
    /// The configured nodes that are not in the ring.
    pub missing: Vec<String>,
    /// Whether a controller runs on a member.
    pub has_controller: bool,
    /// Whether the ring gets no quorum until all nodes are in it, as with `wait_for_all`.
    pub needs_all: bool,
    /// Whether the stored configuration lets a DC fence the nodes that it has not seen. True if
    /// that is unknown.
    pub fences_unseen: bool,
}

impl Ring {
    /// The nodes that must join the ring before Pacemaker starts on this one.
    pub fn awaited(&self) -> &[String] {
        // A running controller fences without this node, and starts nothing until it has probed it.
        let is_useless = self.has_controller || self.needs_all || !self.fences_unseen;
        if is_useless { &[] } else { &self.missing }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pacemaker_waits_only_where_that_prevents_a_fencing() {
        let cold = Ring { missing: vec!["n3".into()], fences_unseen: true, ..Ring::default() };
        assert_eq!(cold.awaited(), ["n3"]);
        for ring in [
            Ring { missing: Vec::new(), ..cold.clone() },
            Ring { has_controller: true, ..cold.clone() },
            Ring { needs_all: true, ..cold.clone() },
            Ring { fences_unseen: false, ..cold.clone() },
        ] {
            assert!(ring.awaited().is_empty(), "{ring:?}");
        }
    }
}
