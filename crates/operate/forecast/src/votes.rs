//! Counts the votes that remain when nodes or the witness go, or nodes return.
//!
//! Source: `spec/corosync-services.md` §9.5, and `spec/witness.md` §4 and §8.

use scheduler::Cluster;
use scheduler::model::{Node, NodeKind};
use scheduler::whatif::Events;
use status::problems::{Observed, Votes, Witness};
use status::readings::{Member, QuorumOptions, Readings};

/// Who votes in this partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Voters {
    pub votes: Votes,
    members: Vec<Member>,
    /// The configured nodes that are not in the ring.
    absent: Vec<String>,
    options: QuorumOptions,
    witness: Option<Reach>,
}

/// Who would get the witness's vote in a new ring.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Reach {
    votes: u32,
    /// The members that would not.
    cut_off: Vec<String>,
    /// Whether one member's connection serves its whole ring.
    is_shared: bool,
}

impl Reach {
    fn of(witness: &Witness, local: Option<&String>, members: &[Member]) -> Reach {
        // A vote that this node keeps despite a trouble says nothing about the next ring, and then
        // the votes of the others do not either.
        let is_kept = witness.trouble.is_some() && witness.is_counted;
        let is_cut_off = |name: &&String| {
            is_kept
                || witness.without_vote.contains(name)
                || witness.trouble.is_some() && local == Some(name)
        };
        let cut_off = members.iter().map(|it| &it.name).filter(is_cut_off).cloned().collect();
        Reach { votes: witness.votes, cut_off, is_shared: witness.has_leases }
    }
}

impl Voters {
    /// `None` if votequorum does not respond.
    pub fn new(observed: &Observed, members: &[Member], options: QuorumOptions) -> Option<Voters> {
        let reach = |it| Reach::of(it, observed.node.as_ref(), members);
        Some(Voters {
            votes: observed.votes?,
            members: members.to_vec(),
            absent: observed.absent.clone(),
            options,
            witness: observed.witness.as_ref().map(reach),
        })
    }

    /// `None` while votequorum does not respond.
    pub fn of_readings(readings: &Readings) -> Option<Voters> {
        let engine = readings.engine.as_ref()?;
        Voters::new(&readings.observed, &engine.members, engine.quorum_options)
    }

    /// For a CIB without its engine: one vote for each cluster node, and `two_node` for two.
    pub(crate) fn assumed(state: &Cluster) -> Voters {
        let all = state.nodes.iter().filter(|it| it.kind == NodeKind::Cluster);
        let (present, absent): (Vec<&Node>, Vec<&Node>) =
            all.partition(|it| it.online && !it.unclean);
        let count = |all: &[&Node]| u32::try_from(all.len()).unwrap_or(u32::MAX);
        let (total, expected) = (count(&present), count(&present).saturating_add(count(&absent)));
        let needed = if expected == 2 { 1 } else { expected / 2 + 1 };
        let member = |it: &&Node| Member { id: 0, name: it.name.to_string(), votes: 1 };
        Voters {
            votes: Votes {
                quorate: state.quorate,
                total,
                expected,
                highest_expected: expected,
                needed,
            },
            members: present.iter().map(member).collect(),
            absent: absent.iter().map(|it| it.name.to_string()).collect(),
            options: QuorumOptions::default(),
            witness: None,
        }
    }

    /// The votes of a member.
    pub fn of(&self, node: &str) -> Option<u32> {
        self.members.iter().find(|it| it.name == node).map(|it| it.votes)
    }

    /// The configured nodes that are not in the ring.
    pub fn absent(&self) -> &[String] {
        &self.absent
    }

    /// Whether `wait_for_all` withholds quorum until the absent nodes have joined.
    pub fn wait_for_all_nodes(&self) -> bool {
        self.options.waits_for_all && !self.votes.quorate
    }

    pub fn has_witness(&self) -> bool {
        self.witness.is_some()
    }

    /// The members that would not get the witness's vote.
    pub fn without_witness(&self) -> &[String] {
        self.witness.as_ref().map_or(&[], |it| &it.cut_off)
    }

    /// While the node list changes, each node needs its own connection to the witness.
    #[must_use]
    pub fn during_removal(&self) -> Voters {
        let witness = self.witness.clone().map(|it| Reach { is_shared: false, ..it });
        Voters { witness, ..self.clone() }
    }

    /// Whether the partition has quorum without these nodes, which are names or ids.
    pub fn keep_quorum_without(&self, nodes: &[String]) -> bool {
        let events = Events { leaving: nodes.to_vec(), ..Events::default() };
        self.quorum_after(&events, &|_| None).unwrap_or(self.votes.quorate)
    }

    /// `None` if the events change no vote. `id_of` returns the id of a node in the CIB, whose name
    /// may be unknown to the engine.
    pub(crate) fn quorum_after(
        &self,
        events: &Events,
        id_of: &dyn Fn(&str) -> Option<String>,
    ) -> Option<bool> {
        let is = |word: &String, name: &str, id: &str| {
            let known = [Some(word.clone()), id_of(word)].into_iter().flatten();
            known.into_iter().any(|it| it.eq_ignore_ascii_case(name) || it == id)
        };
        let gone = || events.node_fail.iter().chain(&events.node_down).chain(&events.leaving);
        let stays = |it: &&Member| !gone().any(|word| is(word, &it.name, &it.id.to_string()));
        let rest = Vec::from_iter(self.members.iter().filter(stays));
        let returns = |name: &&String| events.online.iter().any(|word| is(word, name, name));
        let returning = self.absent.iter().filter(returns).count();
        let has_lost = rest.len() < self.members.len() || events.witness_fails;
        if !has_lost && (returning == 0 || self.votes.quorate) {
            return None;
        }
        let (size, configured) = (rest.len() + returning, self.members.len() + self.absent.len());
        if !self.votes.quorate
            && (returning == 0 || self.options.waits_for_all && size < configured)
        {
            return Some(false);
        }
        // The votes of an absent node are unknown, and nearly always 1.
        let own = rest.iter().map(|it| u64::from(it.votes)).sum::<u64>() + returning as u64;
        let witness = self.witness.as_ref().filter(|_| !events.witness_fails && self.votes.quorate);
        let total = own + witness.map_or(0, |it| it.votes_for(&rest, size * 2 >= configured));
        let wins_tie = total == u64::from(self.votes.expected / 2)
            && rest.iter().any(|it| Some(it.id) == self.options.tie_breaker);
        Some(size > 0 && (total >= self.votes.needed.into() || wins_tie))
    }
}

impl Reach {
    fn votes_for(&self, ring: &[&Member], is_half: bool) -> u64 {
        let reaches = |it: &&Member| !self.cut_off.contains(&it.name);
        // Without leases, the DC may be the node that lacks the vote.
        let is_served =
            if self.is_shared { ring.iter().any(reaches) } else { ring.iter().all(reaches) };
        // One vote means `ffsplit`, which needs half of the nodes. That matters after
        // `force-quorum` has lowered the expected votes.
        if is_served && (is_half || self.votes > 1) { self.votes.into() } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(letters: &str) -> Vec<String> {
        letters.chars().map(String::from).collect()
    }

    /// Seen from `a`. `votes` are those of the members.
    fn voters(votes: &[u32], absent: &str, needed: u32, witness: Option<Witness>) -> Voters {
        let member = |((votes, name), id): ((&u32, _), _)| Member { id, name, votes: *votes };
        let members = Vec::from_iter(votes.iter().zip(names("abcde")).zip(1..).map(member));
        let expected = votes.iter().sum::<u32>() + absent.len() as u32;
        let observed = Observed {
            node: Some("a".into()),
            votes: Some(Votes { quorate: true, expected, needed, ..Votes::default() }),
            absent: names(absent),
            witness,
            ..Observed::default()
        };
        Voters::new(&observed, &members, QuorumOptions::default()).unwrap()
    }

    fn witness(votes: u32, without_vote: &str) -> Witness {
        let (is_counted, without_vote) = (!without_vote.contains('a'), names(without_vote));
        Witness { votes, is_counted, without_vote, has_leases: true, ..Witness::default() }
    }

    #[test]
    fn nodes_count_with_their_own_votes() {
        let weighted = voters(&[2, 1, 1], "", 3, None);
        let kept = ["a", "b", "bc", "1"].map(|it| weighted.keep_quorum_without(&names(it)));
        assert_eq!(kept, [false, true, false, false]);
        assert!(voters(&[1, 1], "", 1, None).keep_quorum_without(&names("a")));
        assert!(!voters(&[1, 1], "", 2, None).keep_quorum_without(&names("a")));
    }

    #[test]
    fn the_half_with_the_tie_breaker_wins() {
        let options = QuorumOptions { tie_breaker: Some(1), waits_for_all: false };
        let four = Voters { options, ..voters(&[1; 4], "", 3, None) };
        let kept = ["ab", "cd", "bcd"].map(|it| four.keep_quorum_without(&names(it)));
        assert_eq!(kept, [false, true, false]);
    }

    #[test]
    fn only_a_survivor_that_reaches_the_witness_gets_its_vote() {
        let kept = |witness| {
            let pair = voters(&[1, 1], "", 2, Some(witness));
            ["a", "b"].map(|it| pair.keep_quorum_without(&names(it)))
        };
        let troubled = |it| Witness { trouble: Some("why".into()), ..it };
        assert_eq!(kept(witness(1, "")), [true, true]);
        assert_eq!(kept(witness(1, "b")), [false, true]);
        assert_eq!(kept(troubled(witness(1, "a"))), [true, false]);
        assert_eq!(kept(troubled(witness(1, ""))), [false, false]);
    }

    #[test]
    fn one_connection_serves_a_ring_only_with_leases() {
        for has_leases in [true, false] {
            let four = voters(&[1; 4], "", 3, Some(Witness { has_leases, ..witness(1, "b") }));
            assert_eq!(four.keep_quorum_without(&names("cd")), has_leases);
        }
    }

    #[test]
    fn less_than_half_of_the_nodes_get_a_vote_only_with_lms() {
        assert!(!voters(&[1, 1], "xy", 2, Some(witness(1, ""))).keep_quorum_without(&names("b")));
        assert!(voters(&[1; 3], "", 3, Some(witness(2, ""))).keep_quorum_without(&names("bc")));
    }

    #[test]
    fn returning_nodes_bring_quorum_back() {
        let mut alone = voters(&[1], "xy", 2, None);
        alone.votes.quorate = false;
        let after = |it: &Voters, back| {
            it.quorum_after(&Events { online: names(back), ..Events::default() }, &|_| None)
        };
        assert_eq!([after(&alone, ""), after(&alone, "x")], [None, Some(true)]);
        alone.options.waits_for_all = true;
        assert_eq!([after(&alone, "x"), after(&alone, "xy")], [Some(false), Some(true)]);
    }
}
