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
//! Quorum does not prove that a CIB is current: it may come from a witness, from an administrator,
//! or from engines whose Pacemaker has not started. Unless a majority has compared its CIBs, the
//! highest epoch that a node has had with quorum therefore wins.
//!
//! A higher `admin_epoch` overrides all of this.

use cib::FeatureSet;
use cib::settings::{CLUSTER_INFRASTRUCTURE, CLUSTER_NAME, DC_VERSION, HAVE_WATCHDOG};
use xml::Element;

use super::history::{Claim, QuorumHistory, QuorumRank, Record};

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

/// The CIB of one joining node.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Candidate {
    node: String,
    generation: Generation,
    claim: Claim,
    feature_set: Option<FeatureSet>,
    /// Pacemaker's controllers send none.
    digest: Option<String>,
}

impl Candidate {
    /// Whether this node has acknowledged changes that `other` lacks.
    fn is_ahead_of(&self, other: &Candidate) -> bool {
        let (own, theirs) = (self.claim.record, other.claim.record);
        let is_later = self.generation.epoch == other.generation.epoch
            && self.digest != other.digest
            && own.ring() > theirs.ring();
        // Pacemaker and earlier releases do not say which changes were made with quorum.
        let counts = own.epoch.is_some() || other.claim.is_unproven;
        counts
            && self.generation.admin_epoch == other.generation.admin_epoch
            && (self.quorate_epoch(), is_later) > (other.quorate_epoch(), false)
    }

    fn quorate_epoch(&self) -> u64 {
        self.claim.record.epoch.unwrap_or(self.generation.epoch)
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
    pub(super) record: Record,
    /// It is known to have all acknowledged changes.
    pub(super) is_proven: bool,
    pub(super) feature_set: Option<FeatureSet>,
}

impl Winner {
    /// A winner whose CIB version is unknown.
    pub(super) fn unknown(node: String) -> Winner {
        Winner { node, epoch: None, record: Record::default(), is_proven: false, feature_set: None }
    }
}

impl CibCandidates {
    /// Records the CIB version from a join request.
    pub(super) fn add(&mut self, node: &str, request: &Element, version: &Element) {
        self.all.retain(|candidate| candidate.node != node);
        self.all.push(Candidate {
            node: node.to_owned(),
            generation: Generation::of(version),
            claim: Claim::read(request, Generation::of(version).epoch),
            feature_set: FeatureSet::of(version),
            digest: request.get(DIGEST).map(str::to_owned),
        });
    }

    /// Whether the requests name different configurations or epochs.
    pub(super) fn differ(&self) -> bool {
        self.all.iter().zip(self.all.iter().skip(1)).any(|(a, b)| {
            let digests = a.digest.as_ref().zip(b.digest.as_ref());
            a.generation.epoch != b.generation.epoch || digests.is_some_and(|(a, b)| a != b)
        })
    }

    /// Forgets the nodes that have left. They cannot send their CIB, and the join would wait for it.
    pub(super) fn retain(&mut self, is_active: impl Fn(&str) -> bool) {
        self.all.retain(|candidate| is_active(&candidate.node));
    }

    /// Picks the CIB to distribute. `own` is the DC, which wins ties. Its request may be much older
    /// than the others, so its rank is capped by its current quorum history.
    pub(super) fn winner(&self, own: &str, quorum_history: &QuorumHistory) -> Option<Winner> {
        let latest_ring = self.all.iter().filter_map(|candidate| candidate.claim.record.last).max();
        let rank = |candidate: &Candidate| {
            let is_own = candidate.node == own;
            let still_holds =
                if is_own { quorum_history.quorum_rank() } else { QuorumRank::Member };
            // A node can be in a quorate ring without ever receiving its CIB, if the join is late.
            let is_outdated = candidate.claim.record.ring() < latest_ring;
            let quorum_rank = match candidate.claim.rank.min(still_holds) {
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
                equals.partition(|c| c.claim.record.last.is_some());
            let last = last
                .into_iter()
                .max_by_key(|candidate| (candidate.claim.record.last, rank(candidate)));
            // A restarted node competes by version, unless it is known to have missed that ring.
            let ring = last.and_then(|candidate| candidate.claim.record.last);
            let unknown = unknown
                .into_iter()
                .filter(|c| c.claim.record.stored.is_none_or(|it| Some(it) >= ring));
            best = unknown.chain(last).max_by_key(|candidate| rank(candidate))?;
        }
        let is_proven = quorum_rank == QuorumRank::Member && !best.claim.is_unproven;
        let ahead = self.all.iter().filter(|it| !is_proven && it.is_ahead_of(best));
        let best = ahead
            .max_by_key(|it| (it.quorate_epoch(), it.claim.record.ring(), rank(it)))
            .unwrap_or(best);
        let highest = self.all.iter().map(|candidate| candidate.generation).max()?;
        let epoch = (best.generation < highest).then_some(highest.epoch + 1);
        let Candidate { node, claim, feature_set, .. } = best.clone();
        Some(Winner { node, epoch, record: claim.record, is_proven, feature_set })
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

#[cfg(test)]
mod tests {
    use super::super::history::{HAD_QUORUM, LAST_QUORUM};
    use super::*;
    use crate::controld::output::LastQuorum;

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
        let (without, mut member) = (&QuorumHistory::default(), QuorumHistory::default());
        member.update(1, true, &[1]);
        member.joined(&Element::new("ack"));
        let member = &member;
        for (dc, all, source, epoch) in [
            (without, &[("dc", "0.5.1", no), ("b", "0.6.0", no)][..], "b", None),
            (without, &[("b", "0.5.1", no), ("dc", "0.5.1", no)], "dc", None),
            (without, &[("dc", "0.5.1", no), ("b", "0.5.1", no)], "dc", None),
            (member, &[("dc", "0.5.1", yes), ("b", "0.9.0", no)], "dc", Some(10)),
            (
                without,
                &[("dc", "0.9.0", no), ("b", "0.5.1", yes), ("c", "0.5.0", yes)],
                "b",
                Some(10),
            ),
            (member, &[("dc", "0.5.1", yes), ("b", "0.5.7", no)], "dc", Some(6)),
            (without, &[("dc", "0.9.1", no), ("b", "0.5.0", some)], "b", Some(10)),
            // The DC has lost quorum since its own request.
            (without, &[("dc", "0.9.1", yes), ("b", "0.5.0", some)], "b", Some(10)),
            // The DC gained quorum after its request; that does not raise its rank.
            (member, &[("dc", "0.5.1", no), ("b", "0.6.0", no)], "b", None),
            // A node without quorum history may have lacked quorum or started with an old CIB.
            (member, &[("dc", "0.5.1", yes), ("debian", "0.9.0", None)], "dc", Some(10)),
            (without, &[("dc", "0.5.1", no), ("debian", "0.0.0", None)], "dc", None),
            // A higher `admin_epoch` always wins.
            (member, &[("dc", "0.5.1", yes), ("b", "1.0.0", no)], "b", None),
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
            QuorumHistory::after_restart(stored.map(|ring| LastQuorum { ring, epoch: None }))
                .write_to(&mut request);
            candidates.add("restarted", &request, &version(epoch));
            let found = candidates.winner("running", &QuorumHistory::default()).unwrap();
            assert_eq!(found.node, winner, "{stored:?}");
        }
    }

    fn winner_of(all: &[(&str, &QuorumHistory, &str)]) -> String {
        let mut candidates = CibCandidates::default();
        for (node, history, epoch) in all {
            let mut request = Element::new("r").with(DIGEST, *node);
            history.write_to(&mut request);
            candidates.add(node, &request, &Element::new("t").with("epoch", *epoch));
        }
        candidates.winner(all[0].0, all[0].1).unwrap().node
    }

    fn restarted(ring: u64, epoch: Option<u64>) -> QuorumHistory {
        QuorumHistory::after_restart(Some(LastQuorum { ring, epoch }))
    }

    /// Node 2 boots with the epoch 5. Node 1 returns later, with the epoch 7.
    #[test]
    fn quorum_gives_an_outdated_cib_no_precedence() {
        for (ring, joined, epoch, quorate_epoch_of_1, winner) in [
            // It gets quorum alone.
            (&[2][..], Some(&[2][..]), "5", Some(7), "returning"),
            (&[2], Some(&[2]), "5", None, "returning"),
            (&[2], Some(&[2]), "5", Some(5), "running"),
            (&[2], Some(&[2]), "8", Some(7), "running"),
            // Only the engine of node 1 is there.
            (&[1, 2], Some(&[2]), "9", Some(7), "returning"),
            // A majority has joined, so one of its nodes had each acknowledged change.
            (&[2, 3], None, "5", Some(7), "running"),
        ] {
            let (mut running, mut ack) = (restarted(8, Some(5)), Element::new("ack"));
            running.update(16, true, ring);
            running.record().write_ack(&mut ack, joined);
            running.joined(&ack);
            (5..epoch.parse().unwrap()).for_each(|it| running.on_epoch(it, it + 1));
            let returning = restarted(12, quorate_epoch_of_1);
            let found = winner_of(&[("running", &running, epoch), ("returning", &returning, "7")]);
            assert_eq!(found, winner, "{ring:?} {joined:?} {epoch} {quorate_epoch_of_1:?}");
        }
    }

    #[test]
    fn after_a_restart_only_changes_with_quorum_count() {
        for ((ring, quorate_epoch, epoch), winner) in [
            ((12, 7, "7"), "b"),
            ((8, 7, "7"), "b"),
            // Its CIB was deleted.
            ((12, 7, "0"), "a"),
            // The CIB of node a may have been edited as a file.
            ((12, 5, "5"), "a"),
            ((12, 5, "9"), "b"),
        ] {
            let (a, b) = (restarted(8, Some(5)), restarted(ring, Some(quorate_epoch)));
            assert_eq!(
                winner_of(&[("a", &a, "9"), ("b", &b, epoch)]),
                winner,
                "{ring} {quorate_epoch} {epoch}"
            );
        }
    }

    #[test]
    fn a_node_that_has_left_does_not_win() {
        let mut all = CibCandidates::default();
        for (node, epoch) in [("n1", "9"), ("n2", "5")] {
            all.add(node, &Element::new("join_request"), &Element::new("cib").with("epoch", epoch));
        }
        all.retain(|node| node == "n2");
        assert_eq!(all.winner("n2", &QuorumHistory::default()).unwrap().node, "n2");
    }
}
