//! Chooses the CIB that the cluster keeps when nodes join.
//!
//! Normally the highest version wins. But a version only counts changes: a partition without quorum
//! may have made more of them, and changes acknowledged in the quorate partition would be lost.
//! Each node therefore sends its quorum history along with its version. Nodes that had quorum take
//! precedence, and their CIB gets a version above all others. Pacemaker's controllers send no
//! quorum history and never get this precedence.
//!
//! If all partitions had lost quorum, the one that lost it last wins, because a later majority has
//! all changes of an earlier one. A restarted node reads the id of its last quorate ring from disk.
//! That id can only disqualify its CIB, never give it precedence, since the CIB file may have been
//! replaced meanwhile.
//!
//! Two quorate rings may share no node, if a witness without leases or an administrator gave the
//! quorum. Neither CIB then contains the other, and the higher epoch wins.
//!
//! A higher `admin_epoch` overrides all of this.

use cib::FeatureSet;
use cib::settings::{CLUSTER_INFRASTRUCTURE, CLUSTER_NAME, DC_VERSION, HAVE_WATCHDOG};
use xml::Element;

use crate::controld::output::LastQuorum;

/// Join request attribute with the sender's [`QuorumRank`].
const HAD_QUORUM: &str = "had-quorum";
/// Attribute of join requests and acknowledgements: the last quorate ring that had this CIB.
const LAST_QUORUM: &str = "last-quorum";
/// Like [`LAST_QUORUM`], but read from disk after a restart.
const STORED_QUORUM: &str = "stored-quorum";
/// The members of the ring in [`LAST_QUORUM`] or [`STORED_QUORUM`].
const LAST_MEMBERS: &str = "last-quorum-members";
/// Join request attribute: the members of the ring in which the sender gained its rank.
const FIRST_MEMBERS: &str = "first-quorum-members";
/// Join request attribute that identifies the sender's configuration.
const DIGEST: &str = "configuration-digest";

/// Adds the digest of the configuration in `cib` to a join request. It omits what controllers write
/// themselves, since losing that loses no administrator's change.
pub(super) fn write_digest(request: &mut Element, cib: &Element) {
    let Some(mut configuration) = cib.child("configuration").cloned() else { return };
    let names = [
        DC_VERSION.name(),
        HAVE_WATCHDOG.name(),
        CLUSTER_INFRASTRUCTURE.name(),
        CLUSTER_NAME.name(),
        "last-lrm-refresh",
    ];
    for section in configuration.children_mut() {
        if section.name() == "crm_config" {
            for set in section.children_mut() {
                set.retain_children(|pair| pair.get("name").is_none_or(|it| !names.contains(&it)));
            }
        }
        if matches!(section.name(), "crm_config" | "nodes") {
            section.retain_children(|child| !child.is_leaf());
        }
    }
    request.set(DIGEST, cib::digest::v2(&configuration));
}

/// A CIB version, with the most significant field first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Generation {
    admin_epoch: u64,
    epoch: u64,
    num_updates: u64,
}

impl Generation {
    pub(super) fn of(xml: &Element) -> Generation {
        let number = |name| xml.get(name).and_then(|text| text.parse().ok()).unwrap_or(0);
        Generation {
            admin_epoch: number("admin_epoch"),
            epoch: number("epoch"),
            num_updates: number("num_updates"),
        }
    }
}

/// How certain it is that a node's CIB has all acknowledged changes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
enum QuorumRank {
    /// The node comes from a partition without quorum, or has just started.
    #[default]
    Unknown,
    /// The node's previous ring was quorate, so it received the changes made there. Its CIB may
    /// still lack earlier ones, so this rank does not count if another node reports a later quorate
    /// ring.
    Majority,
    /// The node has had quorum since its last join, so it has every acknowledged change.
    Member,
}

impl QuorumRank {
    const ALL: [(QuorumRank, &'static str); 3] = [
        (QuorumRank::Unknown, "no"),
        (QuorumRank::Majority, "among-majority"),
        (QuorumRank::Member, "since-join"),
    ];

    fn parse(text: Option<&str>) -> QuorumRank {
        let known = QuorumRank::ALL.into_iter().find(|(_, word)| Some(*word) == text);
        known.map(|(quorum_rank, _)| quorum_rank).unwrap_or_default()
    }
}

/// The CIB of one joining node.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Candidate {
    node: String,
    generation: Generation,
    quorum_rank: QuorumRank,
    last_quorum: Option<u64>,
    stored_quorum: Option<u64>,
    feature_set: Option<FeatureSet>,
    /// Pacemaker's controllers send none.
    digest: Option<String>,
    /// `None` from Pacemaker's controllers and earlier releases.
    last_members: Option<Vec<u32>>,
    first_members: Vec<u32>,
}

impl Candidate {
    /// Whether this node may have acknowledged changes that never reached `other`.
    fn is_ahead_of(&self, other: &Candidate) -> bool {
        let version = |it: &Candidate| (it.generation.admin_epoch, it.generation.epoch);
        let shares_no_node = match (self.last_members.as_deref(), &other.first_members[..]) {
            (Some([]), _) | (_, []) => false,
            (Some(last), first) => last.iter().all(|node| !first.contains(node)),
            (None, first) => first.len() == 1,
        };
        shares_no_node && version(self) > version(other)
    }
}

/// The CIBs offered in the current join round.
#[derive(Debug, Default)]
pub(super) struct CibCandidates {
    all: Vec<Candidate>,
}

/// The CIB that the cluster keeps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Winner {
    pub(super) node: String,
    /// The epoch to set before distributing it, so that nodes with a higher version accept it.
    pub(super) epoch: Option<u64>,
    /// The last quorate ring that had this CIB.
    pub(super) last_quorum: Option<u64>,
    stored_quorum: Option<u64>,
    last_members: Option<Vec<u32>>,
    pub(super) feature_set: Option<FeatureSet>,
}

impl Winner {
    /// A winner whose CIB version is unknown.
    pub(super) fn unknown(node: String) -> Winner {
        Winner {
            node,
            epoch: None,
            last_quorum: None,
            stored_quorum: None,
            last_members: None,
            feature_set: None,
        }
    }

    /// Adds the CIB's last quorate ring to a join acknowledgement.
    pub(super) fn write_to(&self, ack: &mut Element) {
        write_rings(ack, self.last_quorum, self.stored_quorum);
        self.last_members.iter().for_each(|it| write_nodes(ack, LAST_MEMBERS, it));
    }
}

fn write_rings(message: &mut Element, last: Option<u64>, stored: Option<u64>) {
    for (name, ring) in [(LAST_QUORUM, last), (STORED_QUORUM, stored)] {
        if let Some(ring) = ring {
            message.set(name, ring.to_string());
        }
    }
}

fn write_nodes(message: &mut Element, name: &'static str, nodes: &[u32]) {
    message.set(name, Vec::from_iter(nodes.iter().map(u32::to_string)).join(" "));
}

fn nodes(message: &Element, name: &str) -> Option<Vec<u32>> {
    message.get(name)?.split_whitespace().map(|id| id.parse().ok()).collect()
}

fn stored_quorum(message: &Element) -> Option<u64> {
    message.get(STORED_QUORUM)?.parse().ok()
}

fn last_quorum(message: &Element) -> Option<u64> {
    message.get(LAST_QUORUM)?.parse().ok()
}

impl CibCandidates {
    /// Records the CIB version from a join request.
    pub(super) fn add(&mut self, node: &str, request: &Element, version: &Element) {
        self.all.retain(|candidate| candidate.node != node);
        self.all.push(Candidate {
            node: node.to_owned(),
            generation: Generation::of(version),
            quorum_rank: QuorumRank::parse(request.get(HAD_QUORUM)),
            last_quorum: last_quorum(request),
            stored_quorum: stored_quorum(request),
            feature_set: FeatureSet::of(version),
            digest: request.get(DIGEST).map(str::to_owned),
            last_members: nodes(request, LAST_MEMBERS),
            first_members: nodes(request, FIRST_MEMBERS).unwrap_or_default(),
        });
    }

    /// Picks the CIB to distribute. `own` is the DC, which wins ties. Its request may be much older
    /// than the others, so its rank is capped by its current quorum history.
    pub(super) fn winner(&self, own: &str, quorum_history: &QuorumHistory) -> Option<Winner> {
        let latest_ring = self.all.iter().filter_map(|candidate| candidate.last_quorum).max();
        let rank = |candidate: &Candidate| {
            let is_own = candidate.node == own;
            let still_holds =
                if is_own { quorum_history.quorum_rank() } else { QuorumRank::Member };
            // A node can be in a quorate ring without ever receiving its CIB, if the join is late.
            let is_outdated = candidate.last_quorum.or(candidate.stored_quorum) < latest_ring;
            let quorum_rank = match candidate.quorum_rank.min(still_holds) {
                QuorumRank::Majority if is_outdated => QuorumRank::Unknown,
                quorum_rank => quorum_rank,
            };
            (candidate.generation.admin_epoch, quorum_rank, candidate.generation, is_own)
        };
        let mut best = self.all.iter().max_by_key(|candidate| rank(candidate))?;
        let (admin_epoch, quorum_rank, ..) = rank(best);
        // No CIB is known to have all changes: prefer the one that was last in a quorate ring.
        if quorum_rank == QuorumRank::Unknown {
            let equals = self.all.iter().filter(|candidate| rank(candidate).0 == admin_epoch);
            let (last, unknown): (Vec<&Candidate>, _) =
                equals.partition(|c| c.last_quorum.is_some());
            let last =
                last.into_iter().max_by_key(|candidate| (candidate.last_quorum, rank(candidate)));
            // A restarted node competes by version, unless it is known to have missed that ring.
            let ring = last.and_then(|candidate| candidate.last_quorum);
            let unknown = unknown
                .into_iter()
                .filter(|c| c.stored_quorum.is_none() || c.stored_quorum >= ring);
            best = unknown.chain(last).max_by_key(|candidate| rank(candidate))?;
        }
        let ahead = self.all.iter().filter(|candidate| candidate.is_ahead_of(best));
        let best = ahead.max_by_key(|candidate| candidate.generation).unwrap_or(best);
        let highest = self.all.iter().map(|candidate| candidate.generation).max()?;
        let epoch = (best.generation < highest).then_some(highest.epoch + 1);
        let Candidate { node, last_quorum, stored_quorum, last_members, feature_set, .. } =
            best.clone();
        Some(Winner { node, epoch, last_quorum, stored_quorum, last_members, feature_set })
    }

    /// The nodes that lose changes when they adopt the winner's CIB, each with its epoch: their
    /// configuration differs, but is not older. Call before [`apply_epoch`](Self::apply_epoch).
    pub(super) fn discarded(&self, winner: &Winner) -> Vec<(String, u64)> {
        let Some(kept) = self.all.iter().find(|it| it.node == winner.node) else {
            return Vec::new();
        };
        let loses = |it: &&Candidate| {
            it.generation.admin_epoch == kept.generation.admin_epoch
                && it.generation.epoch >= kept.generation.epoch
                && it.digest.as_ref().zip(kept.digest.as_ref()).is_some_and(|(a, b)| a != b)
        };
        self.all.iter().filter(loses).map(|it| (it.node.clone(), it.generation.epoch)).collect()
    }

    /// Records the winner's raised epoch.
    pub(super) fn apply_epoch(&mut self, winner: &Winner) {
        for candidate in self.all.iter_mut().filter(|candidate| candidate.node == winner.node) {
            if let Some(epoch) = winner.epoch {
                candidate.generation.epoch = epoch;
            }
        }
    }
}

/// This node's quorum history, from the notifications of the quorum service.
#[derive(Clone, Debug, Default)]
pub(in crate::controld) struct QuorumHistory {
    ring: u64,
    members: Vec<u32>,
    /// This node has joined a DC, and no node has entered the ring since.
    is_synced: bool,
    is_quorate: bool,
    /// Whether the previous ring was quorate.
    was_quorate: bool,
    /// This node has had quorum since its last join.
    is_member: bool,
    /// The last quorate ring that had the local CIB.
    last: Option<u64>,
    /// The value of `last` before a restart.
    stored: Option<u64>,
    /// The members of `last` or `stored`.
    last_members: Vec<u32>,
    /// The members of the ring in which this node gained its latest rank.
    first_members: Vec<u32>,
}

impl QuorumHistory {
    pub(super) fn after_restart(stored: Option<LastQuorum>) -> QuorumHistory {
        let (stored, members) = stored.map(|it| (it.ring, it.members)).unzip();
        QuorumHistory { stored, last_members: members.unwrap_or_default(), ..Self::default() }
    }

    /// The ring to keep on disk for [`QuorumHistory::after_restart`].
    pub(super) fn ring_to_store(&self) -> Option<LastQuorum> {
        Some(LastQuorum { ring: self.last.or(self.stored)?, members: self.last_members.clone() })
    }

    /// Call when the DC has accepted this node and synchronized its CIB.
    pub(in crate::controld) fn joined(&mut self, ack: &Element) {
        self.is_synced = true;
        self.was_quorate &= self.is_quorate;
        (self.last, self.stored) = (last_quorum(ack), stored_quorum(ack));
        self.last_members = nodes(ack, LAST_MEMBERS).unwrap_or_default();
        self.set_member(self.is_quorate);
    }

    /// Records a quorum notification.
    pub(in crate::controld) fn update(&mut self, ring: u64, is_quorate: bool, members: &[u32]) {
        let is_new = ring != self.ring;
        if is_new {
            self.was_quorate = self.is_quorate;
            self.is_synced &= members.iter().all(|node| self.members.contains(node));
            if self.was_quorate && !self.is_member {
                self.first_members.clone_from(&self.members);
            }
        }
        (self.ring, self.is_quorate, self.members) = (ring, is_quorate, members.to_vec());
        // A witness's vote can arrive after the join, and no other join follows.
        self.set_member(is_quorate && (self.is_member || (self.is_synced && !is_new)));
    }

    fn set_member(&mut self, is_member: bool) {
        if is_member && !self.is_member {
            self.first_members.clone_from(&self.members);
        }
        self.is_member = is_member;
        if is_member {
            (self.last, self.stored) = (Some(self.ring), None);
            self.last_members.clone_from(&self.members);
        }
    }

    fn quorum_rank(&self) -> QuorumRank {
        if self.is_member {
            QuorumRank::Member
        } else if self.was_quorate {
            QuorumRank::Majority
        } else {
            QuorumRank::Unknown
        }
    }

    pub(super) fn write_to(&self, request: &mut Element) {
        let quorum_rank = self.quorum_rank();
        let word = QuorumRank::ALL.into_iter().find(|(known, _)| *known == quorum_rank);
        request.set(HAD_QUORUM, word.map_or("no", |(_, word)| word));
        write_rings(request, self.last, self.stored);
        write_nodes(request, FIRST_MEMBERS, &self.first_members);
        // An empty list means that this CIB never had quorum.
        if self.ring_to_store().is_none_or(|it| !it.members.is_empty()) {
            write_nodes(request, LAST_MEMBERS, &self.last_members);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: &QuorumHistory = &QuorumHistory {
        members: Vec::new(),
        is_synced: true,
        last_members: Vec::new(),
        first_members: Vec::new(),
        ring: 1,
        is_quorate: true,
        was_quorate: true,
        is_member: true,
        last: Some(1),
        stored: None,
    };

    fn candidates(all: &[(&str, &str, Option<&str>)]) -> CibCandidates {
        let mut candidates = CibCandidates::default();
        for (node, version, quorum_history) in all {
            let mut numbers = version.split('.');
            let mut tuple = Element::new("generation_tuple");
            for name in ["admin_epoch", "epoch", "num_updates"] {
                tuple.set(name, numbers.next().unwrap());
            }
            let mut request = Element::new("r");
            if let Some(quorum_history) = quorum_history {
                request.set(HAD_QUORUM, *quorum_history);
            }
            candidates.add(node, &request, &tuple);
        }
        candidates
    }

    #[test]
    fn the_newest_cib_of_the_nodes_with_quorum_wins() {
        let (yes, some, no) = (Some("since-join"), Some("among-majority"), Some("no"));
        let without = &QuorumHistory::default();
        for (dc, all, source, epoch) in [
            (without, &[("dc", "0.5.1", no), ("b", "0.6.0", no)][..], "b", None),
            (without, &[("b", "0.5.1", no), ("dc", "0.5.1", no)], "dc", None),
            (without, &[("dc", "0.5.1", no), ("b", "0.5.1", no)], "dc", None),
            (MEMBER, &[("dc", "0.5.1", yes), ("b", "0.9.0", no)], "dc", Some(10)),
            (
                without,
                &[("dc", "0.9.0", no), ("b", "0.5.1", yes), ("c", "0.5.0", yes)],
                "b",
                Some(10),
            ),
            (MEMBER, &[("dc", "0.5.1", yes), ("b", "0.5.7", no)], "dc", Some(6)),
            (without, &[("dc", "0.9.1", no), ("b", "0.5.0", some)], "b", Some(10)),
            // The DC has lost quorum since its own request.
            (without, &[("dc", "0.9.1", yes), ("b", "0.5.0", some)], "b", Some(10)),
            // The DC gained quorum after its request; that does not raise its rank.
            (MEMBER, &[("dc", "0.5.1", no), ("b", "0.6.0", no)], "b", None),
            // A node without quorum history may have lacked quorum or started with an old CIB.
            (MEMBER, &[("dc", "0.5.1", yes), ("debian", "0.9.0", None)], "dc", Some(10)),
            (without, &[("dc", "0.5.1", no), ("debian", "0.0.0", None)], "dc", None),
            // A higher `admin_epoch` always wins.
            (MEMBER, &[("dc", "0.5.1", yes), ("b", "1.0.0", no)], "b", None),
        ] {
            let mut candidates = candidates(all);
            let winner = candidates.winner("dc", dc).unwrap();
            assert_eq!((winner.node.as_str(), winner.epoch), (source, epoch), "{all:?}");
            candidates.apply_epoch(&winner);
            assert_eq!(candidates.winner("dc", dc).unwrap().epoch, None, "once: {all:?}");
        }
    }

    /// Quorum passes from one partition to another, which also loses it before the two merge.
    #[test]
    fn the_most_recently_quorate_partition_wins() {
        let last = |node: &str, ring: Option<u64>| (node.to_owned(), ring);
        for (all, winner) in [
            ([last("a", Some(8)), last("b", Some(12))], "b"),
            ([last("a", Some(12)), last("b", Some(12))], "a"),
            // Node a may have been in a later ring.
            ([last("a", None), last("b", Some(12))], "a"),
        ] {
            let mut candidates = CibCandidates::default();
            for ((node, ring), updates) in all.iter().zip(["90", "31"]) {
                let mut request = Element::new("r").with(HAD_QUORUM, "no");
                if let Some(ring) = ring {
                    request.set(LAST_QUORUM, ring.to_string());
                }
                let tuple = Element::new("t").with("epoch", "9").with("num_updates", updates);
                candidates.add(node, &request, &tuple);
            }
            let found = candidates.winner("c", &QuorumHistory::default()).unwrap();
            assert_eq!(found.node, winner, "{all:?}");
            assert_eq!(found.epoch.is_some(), winner == "b");
            candidates.apply_epoch(&found);
            assert_eq!(candidates.winner("c", &QuorumHistory::default()).unwrap().epoch, None);
        }
    }

    #[test]
    fn a_quorate_ring_does_not_count_for_a_node_that_missed_a_later_join() {
        for (its_last_join, winner) in
            [(None, "joined"), (Some("8"), "joined"), (Some("24"), "late")]
        {
            let version = |epoch| Element::new("t").with("epoch", epoch);
            let mut candidates = CibCandidates::default();
            candidates.add("joined", &Element::new("r").with(LAST_QUORUM, "24"), &version("8"));
            let mut request = Element::new("r").with(HAD_QUORUM, "among-majority");
            if let Some(ring) = its_last_join {
                request.set(LAST_QUORUM, ring);
            }
            candidates.add("late", &request, &version("3"));
            let found = candidates.winner("joined", &QuorumHistory::default()).unwrap();
            assert_eq!(found.node, winner, "{its_last_join:?}");
        }
    }

    #[test]
    fn a_stored_ring_disqualifies_a_cib_but_never_prefers_it() {
        for (stored, epoch, winner) in [
            (Some(8), "9", "running"),
            (Some(12), "9", "restarted"),
            (None, "9", "restarted"),
            (Some(16), "0", "running"),
        ] {
            let version = |epoch| Element::new("t").with("epoch", epoch);
            let mut candidates = CibCandidates::default();
            candidates.add("running", &Element::new("r").with(LAST_QUORUM, "12"), &version("8"));
            let mut request = Element::new("r");
            QuorumHistory::after_restart(
                stored.map(|ring| LastQuorum { ring, members: Vec::new() }),
            )
            .write_to(&mut request);
            candidates.add("restarted", &request, &version(epoch));
            let found = candidates.winner("running", &QuorumHistory::default()).unwrap();
            assert_eq!(found.node, winner, "{stored:?}");
        }
    }

    #[test]
    fn a_cib_keeps_its_last_quorate_ring() {
        let mut history = QuorumHistory::default();
        let announced = |history: &QuorumHistory| {
            let mut request = Element::new("r");
            history.write_to(&mut request);
            last_quorum(&request)
        };
        history.update(4, true, &[1]);
        assert_eq!(announced(&history), None, "it has only just started");
        history.joined(&Element::new("ack"));
        history.update(8, true, &[1]);
        assert_eq!(announced(&history), Some(8));
        history.update(12, false, &[1]);
        assert_eq!(announced(&history), Some(8));
        // The node joins a partition with a more recent CIB.
        history.joined(&Element::new("ack").with(LAST_QUORUM, "10"));
        assert_eq!(announced(&history), Some(10));
        history.update(16, true, &[1]);
        assert_eq!(announced(&history), Some(10), "not joined yet");
    }

    #[test]
    fn a_node_that_lost_quorum_must_rejoin_to_rank_as_member() {
        // Events: `q` is a quorate ring, `-` a ring without quorum, `j` a join.
        let quorum_rank = |events: &str| {
            let mut history = QuorumHistory::default();
            for (ring, event) in events.chars().enumerate() {
                match event {
                    'j' => history.joined(&Element::new("ack")),
                    event => history.update(ring as u64 + 1, event == 'q', &[1]),
                }
            }
            history.quorum_rank()
        };
        for (events, expected) in [
            ("", QuorumRank::Unknown),
            // The node has just started in a running cluster.
            ("q", QuorumRank::Unknown),
            ("-q", QuorumRank::Unknown),
            ("-qj", QuorumRank::Member),
            ("-qjqq", QuorumRank::Member),
            ("-qj-q", QuorumRank::Unknown),
            // It may still have its CIB from the time without quorum, but it has been in a majority
            // since.
            ("-qj-qq", QuorumRank::Majority),
            ("-qj-qj", QuorumRank::Member),
            // The membership changed before any DC was elected.
            ("-qqq", QuorumRank::Majority),
            ("-q-j", QuorumRank::Unknown),
            ("-q-jq", QuorumRank::Unknown),
        ] {
            assert_eq!(quorum_rank(events), expected, "{events}");
        }
    }

    /// A partition boots and gets quorum. Then node 1 returns, whose CIB has a higher epoch.
    #[test]
    fn the_higher_epoch_wins_if_two_quorate_rings_share_no_node() {
        for (last_of_1, booted, winner) in [
            (&[1][..], &[2][..], "returning"),
            (&[1, 2], &[3, 4], "returning"),
            (&[], &[2], "returning"),
            (&[1, 2], &[2], "running"),
            (&[1, 3], &[2, 3], "running"),
        ] {
            // Events: `q` and `-` are the ring with and without quorum, `j` is a join.
            for events in ["qj", "-jq", "q", "qj-"] {
                let mut running = QuorumHistory::default();
                for event in events.chars() {
                    match event {
                        'j' => running.joined(&Element::new("ack")),
                        event => running.update(16, event == 'q', booted),
                    }
                }
                running.update(20, true, &[&[1], booted].concat());
                let stored = LastQuorum { ring: 12, members: last_of_1.to_vec() };
                let returning = QuorumHistory::after_restart(Some(stored));
                let mut candidates = CibCandidates::default();
                for (node, history, epoch) in
                    [("running", &running, "5"), ("returning", &returning, "7")]
                {
                    let mut request = Element::new("r");
                    history.write_to(&mut request);
                    candidates.add(node, &request, &Element::new("t").with("epoch", epoch));
                }
                let found = candidates.winner("running", &running).unwrap();
                assert_eq!(found.node, winner, "{last_of_1:?} {booted:?} {events}");
            }
        }
    }

    #[test]
    fn a_vote_after_the_join_counts_unless_a_node_has_entered() {
        for (members, stored) in [(&[1][..], Some(8)), (&[1, 3], None)] {
            let mut history = QuorumHistory::default();
            history.update(4, false, &[1, 2]);
            history.joined(&Element::new("ack"));
            history.update(8, false, members);
            history.update(8, true, members);
            assert_eq!(history.ring_to_store().map(|it| it.ring), stored);
        }
    }
}
