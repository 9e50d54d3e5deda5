//! Finds the clients of nodes that were removed while they were off, and have booted since.
//!
//! Such a node keeps its credentials and its old node list. It gets no vote, and the witness decides
//! as if it were not connected.
//!
//! Source: `spec/witness.md` §8.

use crate::lease::Lease;
use crate::partition::{Nodes, Report};

pub(crate) fn find(lease: Option<&Lease>, all: &[Report]) -> Nodes {
    let is_holder = |node: u32| lease.is_some_and(|it| it.members.contains(&node));
    let lists_of = |counts: &dyn Fn(&Report) -> bool| {
        let reports = all.iter().filter(|it| !it.configured.is_empty() && counts(it));
        Some(Vec::from_iter(reports.map(|it| &it.configured))).filter(|it| !it.is_empty())
    };
    let lists = lists_of(&|it| is_holder(it.node))
        .or_else(|| lists_of(&|it| it.is_forced))
        .or_else(|| lists_of(&|_| true))
        .unwrap_or_default();
    // An old file on one node must not outweigh the files of a majority.
    let is_unlisted = |report: &&Report| {
        let lacking = lists.iter().filter(|it| !it.contains(&report.node)).count();
        lacking > 0 && lacking * 2 >= lists.len()
    };
    let (unlisted, others): (Vec<&Report>, Vec<&Report>) = all.iter().partition(is_unlisted);
    // Of two nodes that have removed each other, neither is right.
    let is_outside =
        |node: &u32| !others.is_empty() && others.iter().all(|other| !other.members.contains(node));
    unlisted.iter().map(|it| it.node).filter(is_outside).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each client has its node, the members of its ring, and its node list.
    fn removed(holders: &[u32], all: &[(u32, &[u32], &[u32])]) -> Vec<u32> {
        let set = |nodes: &[u32]| Nodes::from_iter(nodes.iter().copied());
        let report = |&(node, members, configured): &(u32, &[u32], &[u32])| Report {
            node,
            members: set(members),
            configured: set(configured),
            ..Report::default()
        };
        let lease = Lease { members: set(holders), ..Lease::default() };
        Vec::from_iter(find(Some(&lease), &Vec::from_iter(all.iter().map(report))))
    }

    #[test]
    fn the_lists_of_the_holders_decide() {
        let (old, new): (&[u32], &[u32]) = (&[1, 2, 3, 4], &[1, 2]);
        let all = [(1, &[1][..], new), (3, &[3, 4], old), (4, &[3, 4], old)];
        assert_eq!(removed(&[1, 2], &all), [3, 4]);
        assert!(removed(&[3, 4], &all).is_empty());
        assert!(removed(&[1, 2, 3, 4], &all).is_empty(), "one old file against two");
    }

    #[test]
    fn a_member_of_the_ring_is_not_removed_by_an_old_file() {
        let (all, old): (&[u32], &[u32]) = (&[1, 2, 3], &[1, 2]);
        assert!(removed(all, &[(1, all, old), (2, all, old), (3, all, all)]).is_empty());
    }

    #[test]
    fn nodes_that_have_removed_each_other_both_count() {
        assert!(removed(&[1, 2], &[(1, &[1], &[1]), (2, &[2], &[2])]).is_empty());
    }
}
