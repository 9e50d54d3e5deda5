//! Describes a node's record as a `<node_state>` element of the CIB.

use base::{NodeId, Time};
use cib::FeatureSet;
use cib::presence::MembershipAttr;
use xml::Element;

use super::{Expected, Nodes, Phase};
use crate::cluster::peers::{Peer, State as PeerState};

/// Selects the `<node_state>` attributes to write: `in_ccm`, `crmd`, `join` and `expected`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct StateFields {
    pub cluster: bool,
    pub peer: bool,
    pub join: bool,
    pub expected: bool,
}

impl StateFields {
    pub const ALL: StateFields =
        StateFields { cluster: true, peer: true, join: true, expected: true };
}

impl Expected {
    fn as_str(self) -> &'static str {
        match self {
            Expected::Member => "member",
            Expected::Down => "down",
            Expected::Pending => "pending",
            Expected::Nack => "nack",
        }
    }
}

impl Nodes {
    /// Builds a peer's `<node_state>`; `None` if its name or state is unknown.
    pub fn node_state(
        &self,
        peer: &Peer,
        fields: StateFields,
        set: FeatureSet,
        origin: &str,
    ) -> Option<Element> {
        let state = peer.state?;
        let name = peer.name.as_deref()?;
        let mut xml = Element::new("node_state").with("id", peer.uuid()).with("uname", name);
        if fields.cluster {
            let since = (state == PeerState::Member).then(|| self.in_ring_since(peer.id));
            xml.set("in_ccm", MembershipAttr::Ring.value(set, since));
        }
        if fields.peer {
            let since = peer.online.then(|| self.times.in_group(peer.id));
            xml.set("crmd", MembershipAttr::Controllers.value(set, since));
        }
        if fields.join {
            xml.set("join", if self.phase(peer.id) > Phase::None { "member" } else { "down" });
        }
        if fields.expected
            && let Some(expected) = self.nodes.get(&peer.id).and_then(|node| node.expected)
        {
            xml.set("expected", expected.as_str());
        }
        xml.set("crm-debug-origin", origin);
        Some(xml)
    }

    /// When a member joined the ring, in seconds since the epoch.
    pub fn in_ring_since(&self, id: NodeId) -> u64 {
        self.times.in_ring(id)
    }

    /// When a member joined the ring, if its controller has not appeared since.
    pub fn pending_since(&self, id: NodeId) -> Option<Time> {
        self.times.pending_since(id)
    }
}
