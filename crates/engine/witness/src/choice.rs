//! Chooses the partition that gets the vote. Source: `spec/witness.md` §4, §5, §8.

use crate::lease::Lease;
use crate::partition::{Partition, Report};
use crate::wire::{Algorithm, Denial, Heuristics, TieBreaker};

/// Why a partition cannot have the vote even without a rival.
pub(crate) fn obstacle(
    algorithm: Algorithm,
    lease: Option<&Lease>,
    partition: &Partition<'_>,
) -> Option<Denial> {
    let is_small =
        algorithm == Algorithm::Ffsplit && partition.size() * 2 < partition.configured.len();
    if partition.is_forced() {
        None
    } else if is_small && !lease.is_some_and(|it| it.is_within(partition)) {
        Some(Denial::TooSmall)
    } else {
        lease.is_some_and(|it| !it.admits(algorithm, partition)).then_some(Denial::Outdated)
    }
}

/// Two nodes whose reports contradict each other, or twice a node whose report is incomplete. Each
/// client that another lists as a member must report the same ring.
pub(crate) fn conflict(algorithm: Algorithm, all: &[Report]) -> Option<(u32, u32)> {
    if let Some(late) = all.iter().find(|it| it.members.is_empty() || it.configured.is_empty()) {
        return Some((late.node, late.node));
    }
    all.iter().find_map(|one| {
        let fits = |other: &Report| {
            (algorithm == Algorithm::Lms || one.configured == other.configured)
                && (!one.members.contains(&other.node)
                    || (one.ring, &one.members) == (other.ring, &other.members))
        };
        let other = all.iter().find(|other| !fits(other))?;
        Some((one.node.min(other.node), one.node.max(other.node)))
    })
}

/// The partition that wins, if any. The reports must have no [`conflict`].
pub(crate) fn choose<'a>(
    algorithm: Algorithm,
    tie_breaker: TieBreaker,
    lease: Option<&Lease>,
    all: &'a [Partition<'a>],
) -> Option<&'a Partition<'a>> {
    let configured = all.first()?.configured;
    let preferred = match tie_breaker {
        TieBreaker::Lowest => configured.first().copied(),
        TieBreaker::Highest => configured.last().copied(),
        TieBreaker::Node(node) => Some(node),
    };
    let keeps_active = algorithm == Algorithm::Lms
        || all.iter().flat_map(|it| &it.clients).all(|it| it.keeps_active);
    let points = |it: &&Report| match it.heuristics {
        Some(Heuristics::Pass) => 2,
        None => 1,
        Some(Heuristics::Fail) => 0,
    };
    let rank = |it: &&Partition<'_>| {
        // If no partition has the preferred node, the nearest id decides.
        let distance = it.members.iter().map(|id| id.abs_diff(preferred.unwrap_or(0))).min();
        (
            // A holder that still runs proves the administrator wrong.
            lease.map_or(it.had_vote(), |lease| lease.is_held_by(it)),
            it.is_forced(),
            it.is_majority(),
            // Only some clients share a lease. If the DC then has no connection, nothing runs.
            it.clients.len() >= it.size(),
            it.clients.iter().map(points).sum::<usize>(),
            it.clients.len(),
            keeps_active && it.had_vote(),
            std::cmp::Reverse(distance),
        )
    };
    all.iter().filter(|it| obstacle(algorithm, lease, it).is_none()).max_by_key(rank)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Ring;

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
        all.retain(|it| !it.members.is_empty());
        assert_eq!(conflict(algorithm, &all), None);
        choose(algorithm, TieBreaker::Lowest, None, &Partition::all(&all)).map(|it| it.ring.node)
    }

    #[test]
    fn ffsplit_needs_half_of_the_nodes() {
        let winner = |nodes, split, change| winner(Algorithm::Ffsplit, nodes, split, change);
        let passes: fn(&mut Report) =
            |it| it.heuristics = (it.node == 2).then_some(Heuristics::Pass);
        assert_eq!(winner(2, &[&[1], &[2]], |_| {}), Some(1));
        assert_eq!(winner(2, &[&[1], &[2]], passes), Some(2));
        assert_eq!(winner(2, &[&[1], &[2]], |it| it.had_vote = it.node == 2), Some(2));
        assert_eq!(winner(2, &[&[2]], |it| it.heuristics = Some(Heuristics::Fail)), Some(2));
        assert_eq!(winner(3, &[&[1, 3], &[2]], passes), Some(1));
        assert_eq!(winner(4, &[&[1], &[2]], passes), None);
    }

    #[test]
    fn lms_keeps_the_last_node_running() {
        let winner = |split, change| winner(Algorithm::Lms, 3, split, change);
        assert_eq!(winner(&[&[3]], |_| {}), Some(3));
        assert_eq!(winner(&[&[1], &[2, 3]], |_| {}), Some(2));
        assert_eq!(winner(&[&[1, 2], &[3]], |it| it.had_vote = it.node == 3), Some(3));
    }

    /// All nodes had the vote before the split, and the partition of node 1 runs the services.
    fn services_on_1(report: &mut Report) {
        let has_them = report.members.contains(&1);
        report.heuristics = Some(if has_them { Heuristics::Pass } else { Heuristics::Fail });
        report.had_vote = true;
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
            it.had_vote = it.node == 1;
        };
        assert_eq!(winner(Algorithm::Lms, 5, &[&[1], &[3, 4, 5]], others_have_booted), Some(1));
        assert_eq!(winner(Algorithm::Ffsplit, 4, &[&[1, 2], &[3, 4]], others_have_booted), Some(1));
    }
}
