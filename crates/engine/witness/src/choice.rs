//! Chooses the partition that gets the vote. Source: `spec/witness.md` §4, §5.

use std::collections::{BTreeMap, BTreeSet};

use crate::wire::{Algorithm, Heuristics, Ring, TieBreaker};

pub(crate) type Nodes = BTreeSet<u32>;

/// What a client has reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub node: u32,
    pub configured: Nodes,
    pub ring: Ring,
    /// Empty before the first membership.
    pub members: Nodes,
    pub heuristics: Option<Heuristics>,
    pub keeps_active: bool,
    /// Whether its last vote was an ACK; `None` before the first.
    pub was_winner: Option<bool>,
    /// Whether any vote on this connection was an ACK.
    pub has_won: bool,
}

/// Whether each client that another lists as a member reports the same ring.
pub(crate) fn agree(algorithm: Algorithm, all: &[&Report]) -> bool {
    all.iter().all(|one| {
        let fits = |other: &&Report| {
            (algorithm == Algorithm::Lms || one.configured == other.configured)
                && (!one.members.contains(&other.node)
                    || (one.ring, &one.members) == (other.ring, &other.members))
        };
        !one.members.is_empty() && !one.configured.is_empty() && all.iter().all(fits)
    })
}

/// The ring that wins, if any. The reports must [`agree`].
pub(crate) fn choose(
    algorithm: Algorithm,
    tie_breaker: TieBreaker,
    all: &[&Report],
) -> Option<Ring> {
    let configured = &all.first()?.configured;
    let mut partitions: BTreeMap<Ring, Vec<&Report>> = BTreeMap::new();
    all.iter().for_each(|report| partitions.entry(report.ring).or_default().push(report));
    let size = |clients: &[&Report]| clients[0].members.intersection(configured).count();
    let had_vote = |clients: &[&Report]| clients.iter().any(|it| it.was_winner == Some(true));
    if algorithm == Algorithm::Ffsplit {
        partitions.retain(|_, clients| size(clients) * 2 >= configured.len());
    } else if partitions.values().any(|clients| had_vote(clients)) {
        // A node that starts alone must not take the vote from a running partition.
        partitions.retain(|_, clients| clients.iter().any(|it| it.was_winner.is_some()));
    }
    let preferred = match tie_breaker {
        TieBreaker::Lowest => configured.first().copied(),
        TieBreaker::Highest => configured.last().copied(),
        TieBreaker::Node(node) => Some(node),
    };
    let keeps_active = algorithm == Algorithm::Lms || all.iter().all(|it| it.keeps_active);
    // A member without a connection gets no vote. If it is the DC, its partition runs nothing.
    let strength = |clients: &[&Report]| {
        (size(clients) * 2 > configured.len(), clients.len() >= size(clients))
    };
    let of_holder = partitions.values().filter(|it| had_vote(it)).map(|it| strength(it)).max();
    let rank = |clients: &[&Report]| {
        let points = |it: &&Report| match it.heuristics {
            Some(Heuristics::Pass) => 2,
            None => 1,
            Some(Heuristics::Fail) => 0,
        };
        let members = &clients[0].members;
        // If no partition has the preferred node, the nearest id decides.
        let distance = members.iter().map(|it| it.abs_diff(preferred.unwrap_or(0))).min();
        // Fenced nodes that boot during the split must not outrank the survivors by their number.
        let limit = of_holder.filter(|_| !clients.iter().any(|it| it.has_won));
        (
            limit.map_or(strength(clients), |limit| limit.min(strength(clients))),
            clients.iter().map(points).sum::<usize>(),
            clients.len(),
            keeps_active && had_vote(clients),
            std::cmp::Reverse(distance),
        )
    };
    partitions.iter().max_by_key(|(_, clients)| rank(clients)).map(|(ring, _)| *ring)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each partition lists its members. `change` edits the reports; one without members is
    /// not connected.
    fn winner(
        algorithm: Algorithm,
        nodes: u32,
        split: &[&[u32]],
        change: fn(&mut Report),
    ) -> Option<u32> {
        let mut all = Vec::new();
        for (members, node) in split.iter().flat_map(|it| it.iter().map(move |node| (*it, *node))) {
            let (ring, members) =
                (Ring { node: members[0], seq: 8 }, members.iter().copied().collect());
            let configured = (1..=nodes).collect();
            let mut report =
                Report { node, configured, ring, members, keeps_active: true, ..Report::default() };
            change(&mut report);
            all.push(report);
        }
        let all: Vec<&Report> = all.iter().filter(|it| !it.members.is_empty()).collect();
        assert!(agree(algorithm, &all));
        choose(algorithm, TieBreaker::Lowest, &all).map(|ring| ring.node)
    }

    #[test]
    fn ffsplit_needs_half_of_the_nodes() {
        let winner = |nodes, split, change| winner(Algorithm::Ffsplit, nodes, split, change);
        let passes: fn(&mut Report) =
            |it| it.heuristics = (it.node == 2).then_some(Heuristics::Pass);
        assert_eq!(winner(2, &[&[1], &[2]], |_| {}), Some(1));
        assert_eq!(winner(2, &[&[1], &[2]], passes), Some(2));
        assert_eq!(winner(2, &[&[1], &[2]], |it| it.was_winner = Some(it.node == 2)), Some(2));
        assert_eq!(winner(2, &[&[2]], |it| it.heuristics = Some(Heuristics::Fail)), Some(2));
        assert_eq!(winner(3, &[&[1, 3], &[2]], passes), Some(1));
        assert_eq!(winner(4, &[&[1], &[2]], passes), None);
    }

    #[test]
    fn lms_keeps_the_last_node_running() {
        let winner = |split, change| winner(Algorithm::Lms, 3, split, change);
        assert_eq!(winner(&[&[3]], |_| {}), Some(3));
        assert_eq!(winner(&[&[1], &[2, 3]], |_| {}), Some(2));
        assert_eq!(
            winner(&[&[1, 2], &[3]], |it| it.was_winner = (it.node == 3).then_some(true)),
            Some(3)
        );
    }

    /// All nodes had the vote before the split, and the partition of node 1 runs the services.
    fn services_on_1(report: &mut Report) {
        let has_them = report.members.contains(&1);
        report.heuristics = Some(if has_them { Heuristics::Pass } else { Heuristics::Fail });
        (report.was_winner, report.has_won) = (Some(true), true);
    }

    fn without_client_2(report: &mut Report) {
        services_on_1(report);
        if report.node == 2 {
            report.members.clear();
        }
    }

    #[test]
    fn a_majority_wins_against_the_services() {
        assert_eq!(winner(Algorithm::Lms, 3, &[&[1], &[2, 3]], services_on_1), Some(2));
        assert_eq!(winner(Algorithm::Lms, 3, &[&[1], &[2, 3]], without_client_2), Some(2));
        assert_eq!(winner(Algorithm::Lms, 5, &[&[1, 2], &[3, 4, 5]], services_on_1), Some(3));
    }

    #[test]
    fn a_connected_half_wins_against_the_services() {
        for algorithm in [Algorithm::Ffsplit, Algorithm::Lms] {
            assert_eq!(winner(algorithm, 4, &[&[1, 2], &[3, 4]], services_on_1), Some(1));
            assert_eq!(winner(algorithm, 4, &[&[1, 2], &[3, 4]], without_client_2), Some(3));
        }
    }

    #[test]
    fn nodes_that_boot_during_a_split_do_not_win_by_their_number() {
        let others_have_booted: fn(&mut Report) = |it| {
            without_client_2(it);
            (it.was_winner, it.has_won) = (Some(it.node == 1), it.node == 1);
        };
        assert_eq!(winner(Algorithm::Lms, 5, &[&[1], &[3, 4, 5]], others_have_booted), Some(1));
        assert_eq!(winner(Algorithm::Ffsplit, 4, &[&[1, 2], &[3, 4]], others_have_booted), Some(1));
    }
}
