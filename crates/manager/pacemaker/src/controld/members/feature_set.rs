//! Negotiates the feature set that this controller uses.
//!
//! A Pacemaker controller supports only the set of its release. Quorate supports every set from
//! [`FeatureSet::MIN`] to [`FeatureSet::MAX`] and uses the DC's while there is a DC. A cluster's
//! set therefore changes only at a DC takeover, and only to one that all members support.
//!
//! Source: `spec/versions.md` §2.5.

use std::collections::BTreeMap;

use base::NodeId;
use cib::FeatureSet;
use cib::digest::Escaping;
use xml::Element;

/// Request attribute with the set that the sender's cluster last agreed on. Only Quorate sends it.
const AGREED: &str = "agreed-feature-set";

/// The escaping that the DC which sent `offer` expects in operation digests.
pub(in crate::controld) fn digest_escaping(offer: &Element) -> Escaping {
    // Quorate 0.1.0 announces 3.16.1, but accepts only the newer escaping. Pacemaker's `origin` is
    // the name of a function.
    let is_old_quorate = offer.get("origin") == Some("controld") && offer.get(AGREED).is_none();
    if is_old_quorate { Escaping::New } else { Escaping::of_writer(offer) }
}

/// The feature sets that a peer supports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum PeerSupport {
    /// Pacemaker: only this set.
    Fixed(FeatureSet),
    /// Quorate: any set. The value is the one that its cluster last agreed on.
    Flexible(FeatureSet),
}

#[derive(Debug)]
pub(in crate::controld) struct FeatureSetNegotiation {
    /// The set in use.
    set: FeatureSet,
    /// The last DC's set or, before the first DC, that of the CIB on disk.
    agreed: FeatureSet,
    has_dc: bool,
    peers: BTreeMap<NodeId, PeerSupport>,
}

impl Default for FeatureSetNegotiation {
    fn default() -> FeatureSetNegotiation {
        FeatureSetNegotiation {
            set: FeatureSet::MIN,
            agreed: FeatureSet::MIN,
            has_dc: false,
            peers: BTreeMap::new(),
        }
    }
}

impl FeatureSetNegotiation {
    pub(in crate::controld) fn current(&self) -> FeatureSet {
        self.set
    }

    /// Starts from the feature set of the CIB on disk.
    pub(in crate::controld) fn read_from_cib(&mut self, document: FeatureSet) {
        if !self.has_dc {
            self.agreed = document.within_supported();
            self.recompute();
        }
    }

    /// Adds the agreed set to an outgoing request.
    pub(in crate::controld) fn add_to_request(&self, request: &mut Element) {
        request.set(AGREED, self.agreed.to_string());
    }

    /// Records what a peer supports, based on one of its requests.
    pub(in crate::controld) fn observe_request(&mut self, from: NodeId, request: &Element) {
        let set = |name| request.get(name).and_then(|text| text.parse().ok());
        let support = match (set(AGREED), set("version")) {
            (Some(agreed), _) => PeerSupport::Flexible(agreed),
            (None, Some(set)) => PeerSupport::Fixed(set),
            (None, None) => return,
        };
        self.peers.insert(from, support);
        self.recompute();
    }

    /// A peer's controller is gone.
    pub(in crate::controld) fn left(&mut self, id: NodeId) {
        self.peers.remove(&id);
        self.recompute();
    }

    pub(in crate::controld) fn clear_dc(&mut self) {
        self.has_dc = false;
        self.recompute();
    }

    /// Without a DC, uses the lowest set of any Pacemaker peer, so that our version does not decide
    /// an election against that peer.
    fn recompute(&mut self) {
        if !self.has_dc {
            self.set =
                self.lowest_fixed().unwrap_or_else(|| self.highest_agreed()).within_supported();
        }
    }

    /// The sets of the Pacemaker peers.
    fn fixed(&self) -> impl Iterator<Item = FeatureSet> {
        self.peers.values().filter_map(|support| match support {
            PeerSupport::Fixed(set) => Some(*set),
            PeerSupport::Flexible(_) => None,
        })
    }

    fn lowest_fixed(&self) -> Option<FeatureSet> {
        self.fixed().min()
    }

    /// A cluster's set rises over time, so a lower one comes from a node that was offline.
    fn highest_agreed(&self) -> FeatureSet {
        let of_peers = self.peers.values().filter_map(|support| match support {
            PeerSupport::Flexible(agreed) => Some(*agreed),
            PeerSupport::Fixed(_) => None,
        });
        of_peers.chain([self.agreed]).max().unwrap_or(self.agreed).within_supported()
    }

    /// Whether we can join a DC with this set. Our CIB manager discards a CIB with a set above the
    /// maximum, even if only the third number is greater.
    pub(in crate::controld) fn can_follow(dc: FeatureSet) -> bool {
        dc <= FeatureSet::MAX && dc.within_supported().can_join(dc)
    }

    /// Adopts the set from a join offer.
    pub(in crate::controld) fn follow_dc(&mut self, dc: FeatureSet) {
        self.agreed = dc.within_supported();
        self.set = self.agreed;
        self.has_dc = true;
    }

    /// Chooses the cluster's set. `is_complete` means that all configured nodes are present.
    ///
    /// The set drops to that of the oldest member. It rises only if no node is missing and all
    /// peers have announced a higher one.
    pub(in crate::controld) fn become_dc(&mut self, is_complete: bool) {
        let agreed = self.highest_agreed();
        // Peers below our minimum cannot join anyway.
        let lowest = self.fixed().filter(|set| *set >= FeatureSet::MIN).min();
        let are_all_fixed = self.fixed().count() == self.peers.len();
        self.agreed = match lowest.map(FeatureSet::within_supported) {
            Some(lowest) if lowest < agreed || is_complete && are_all_fixed => lowest,
            _ => agreed,
        };
        self.set = self.agreed;
        self.has_dc = true;
    }

    /// Whether a node could join us but would discard our CIB, because its set is lower in the
    /// third number.
    pub(in crate::controld) fn locks_out(&self, id: NodeId) -> bool {
        matches!(self.peers.get(&id), Some(PeerSupport::Fixed(set)) if *set < self.set && set.can_join(self.set))
    }

    /// Whether the peer supports an explicit rejection of its join request.
    pub(in crate::controld) fn expects_nack(&self, id: NodeId) -> bool {
        match self.peers.get(&id) {
            Some(PeerSupport::Fixed(set)) => set.has_refusals(),
            Some(PeerSupport::Flexible(_)) => true,
            None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(text: &str) -> FeatureSet {
        text.parse().unwrap()
    }

    /// Builds the state for a CIB with set `document` and these peers. A plain set is a Pacemaker
    /// peer; `=SET` is a Quorate peer that agreed on that set.
    fn negotiation(document: &str, peers: &[&str]) -> FeatureSetNegotiation {
        let mut negotiation = FeatureSetNegotiation::default();
        negotiation.read_from_cib(set(document));
        for (peer, id) in peers.iter().zip(2..) {
            negotiation.observe_request(NodeId(id), &request(peer));
        }
        negotiation
    }

    fn request(peer: &str) -> Element {
        match peer.strip_prefix('=') {
            Some(agreed) => Element::new("r").with("version", "3.17.4").with(AGREED, agreed),
            None => Element::new("r").with("version", peer),
        }
    }

    #[test]
    fn digests_are_escaped_as_the_dc_expects() {
        for (attributes, expected) in [
            ("origin='create_dc_message' crm_feature_set='3.16.1'", Escaping::Old),
            ("origin='create_dc_message' crm_feature_set='3.20.0'", Escaping::New),
            ("origin='controld' crm_feature_set='3.16.1'", Escaping::New),
            (
                "origin='controld' crm_feature_set='3.16.1' agreed-feature-set='3.16.1'",
                Escaping::Old,
            ),
        ] {
            let offer = xml::parse(&format!("<offer {attributes}/>")).unwrap();
            assert_eq!(digest_escaping(&offer), expected, "{attributes}");
        }
    }

    #[test]
    fn a_starting_controller_uses_the_set_of_its_cib() {
        for (document, expected) in
            [("3.16.1", "3.16.1"), ("3.20.0", "3.20.0"), ("3.9.0", "3.16.1"), ("3.21.0", "3.20.5")]
        {
            assert_eq!(negotiation(document, &[]).current(), set(expected), "{document}");
        }
        assert_eq!(FeatureSetNegotiation::default().current(), FeatureSet::MIN);
    }

    #[test]
    fn without_a_dc_the_lowest_peer_set_is_used() {
        for (document, peers, expected) in [
            ("3.16.1", &["3.20.5", "3.20.0"][..], "3.20.0"),
            ("3.20.5", &["3.20.0"], "3.20.0"),
            ("3.20.5", &["3.15.0"], "3.16.1"),
            ("3.16.1", &["3.21.0"], "3.20.5"),
            // For Quorate peers only the agreed set counts, not the one in use.
            ("3.16.1", &["=3.19.6"], "3.19.6"),
            ("3.20.5", &["=3.16.1"], "3.20.5"),
            ("3.20.5", &["=3.16.1", "3.20.0"], "3.20.0"),
        ] {
            assert_eq!(
                negotiation(document, peers).current(),
                set(expected),
                "{document} {peers:?}"
            );
        }
        let mut alone = negotiation("3.16.1", &["3.20.5"]);
        alone.left(NodeId(2));
        assert_eq!(alone.current(), set("3.16.1"));
        // Not a request of a controller.
        alone.observe_request(NodeId(2), &Element::new("r").with("version", "new"));
        assert_eq!(alone.current(), set("3.16.1"));
    }

    #[test]
    fn a_member_uses_the_set_of_the_dc() {
        for (dc, expected) in [
            ("3.16.1", Some("3.16.1")),
            ("3.20.5", Some("3.20.5")),
            // A Pacemaker 2.1.4 DC accepts a 2.1.5 node.
            ("3.15.0", Some("3.16.1")),
            // Pacemaker's join check would accept this, but the CIB manager would discard the CIB.
            ("3.20.6", None),
            ("3.21.0", None),
            ("4.0.0", None),
            ("2.99.0", None),
        ] {
            assert_eq!(FeatureSetNegotiation::can_follow(set(dc)), expected.is_some(), "{dc}");
            let Some(expected) = expected else { continue };
            let mut member = negotiation("3.19.6", &["3.20.0"]);
            member.follow_dc(set(dc));
            // Other peers do not change the set while there is a DC.
            member.observe_request(NodeId(3), &request("3.17.4"));
            assert_eq!(member.current(), set(expected), "{dc}");
            member.clear_dc();
            assert_eq!(member.current(), set("3.17.4"));
        }
    }

    #[test]
    fn the_dc_picks_a_set_that_all_members_support() {
        for (document, peers, is_complete, expected) in [
            ("3.20.5", &["3.20.5", "3.20.0"][..], true, "3.20.0"),
            ("3.20.5", &["3.20.0"], false, "3.20.0"),
            ("3.20.5", &["=3.20.5"], true, "3.20.5"),
            // All peers announced a higher set.
            ("3.16.1", &["3.20.5", "3.20.0"], true, "3.20.0"),
            ("3.16.1", &["3.21.0"], true, "3.20.5"),
            // A missing node may be older.
            ("3.16.1", &["3.20.5"], false, "3.16.1"),
            // A Quorate peer has not announced a higher set.
            ("3.16.1", &["3.20.5", "=3.16.1"], true, "3.16.1"),
            ("3.16.1", &["=3.16.1"], true, "3.16.1"),
            ("3.16.1", &[], true, "3.16.1"),
            // This node was offline while the cluster's set rose.
            ("3.16.1", &["=3.20.0"], false, "3.20.0"),
            // The peer is too old to join.
            ("3.20.0", &["3.15.0"], true, "3.20.0"),
        ] {
            let mut dc = negotiation(document, peers);
            dc.become_dc(is_complete);
            assert_eq!(dc.current(), set(expected), "{document} {peers:?} {is_complete}");
        }
    }

    /// Pacemaker 3.0.0 joins a cluster of 3.0.3, and then discards its CIB.
    #[test]
    fn a_node_with_a_lower_third_number_is_locked_out_until_the_next_takeover() {
        let mut dc = negotiation("3.20.5", &["=3.20.5"]);
        dc.become_dc(true);
        for (joiner, is_locked_out) in
            [("3.20.0", true), ("3.20.5", false), ("3.21.0", false), ("3.19.6", false)]
        {
            dc.observe_request(NodeId(3), &request(joiner));
            assert_eq!(dc.locks_out(NodeId(3)), is_locked_out, "{joiner}");
        }
        dc.observe_request(NodeId(3), &request("3.20.0"));
        dc.clear_dc();
        dc.become_dc(true);
        assert_eq!(dc.current(), set("3.20.0"));
        assert!(!dc.locks_out(NodeId(3)));
    }

    #[test]
    fn old_nodes_get_no_nack() {
        let dc = negotiation("3.20.5", &["3.16.1", "3.17.4", "=3.16.1"]);
        let of_peers = [1, 2, 3, 4].map(|id| dc.expects_nack(NodeId(id)));
        assert_eq!(of_peers, [false, false, true, true]);
    }
}
