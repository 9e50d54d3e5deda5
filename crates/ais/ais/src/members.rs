//! The membership service (CLM). It works without quorum, so it is not part of the replicated
//! state. After each membership change the daemons exchange statuses (see [`crate::replica`]), from
//! which each node derives the same *view*: the numbered list of members.
//!
//! Source: `spec/ais.md` §2.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use base::NodeId;

use crate::protocol::members::{Change, Identity, Member, MemberChange, View};

wire! {
    /// A node and its previous view.
    pub(crate) struct Presence {
        identity: Identity,
        /// The number of that view.
        view: u64,
        /// The lowest member of that view, which distinguishes partitions with equal numbers.
        lowest: Option<NodeId>,
        /// The number of the view in which the node joined. `None` if it has had no view yet.
        since: Option<u64>,
    }
}

impl Presence {
    pub fn new(node: NodeId, identity: Identity, view: &View) -> Presence {
        let own = view.members.iter().find(|member| member.node == node);
        let lowest = view.members.first().map(|member| member.node);
        Presence { identity, view: view.number, lowest, since: own.map(|member| member.since) }
    }

    pub fn identity(&self) -> &Identity {
        &self.identity
    }
}

/// The next view. The nodes of the previous view that has the most members among `nodes` keep their
/// `since`. All others count as having joined in the new view.
pub(crate) fn next_view(nodes: &BTreeMap<NodeId, &Presence>, ring: u64, is_quorate: bool) -> View {
    let mut sizes: BTreeMap<(u64, Option<NodeId>), usize> = BTreeMap::new();
    for presence in nodes.values().filter(|presence| presence.since.is_some()) {
        *sizes.entry((presence.view, presence.lowest)).or_default() += 1;
    }
    let largest = sizes.iter().max_by_key(|((_, lowest), size)| (**size, Reverse(*lowest)));
    let largest = largest.map(|(view, _)| *view);
    // The ring's number keeps the view's number rising when all daemons restart.
    let numbers = nodes.values().map(|presence| presence.view.saturating_add(1));
    let number = numbers.fold(ring, u64::max);
    let members = nodes.iter().map(|(node, presence)| {
        let since = presence.since.filter(|_| largest == Some((presence.view, presence.lowest)));
        Member { node: *node, identity: presence.identity.clone(), since: since.unwrap_or(number) }
    });
    View { number, is_quorate, members: members.collect() }
}

/// All members of the new view and those that have left. `None` if nothing has changed.
pub(crate) fn changes(old: &View, new: &View) -> Option<Vec<MemberChange>> {
    let find = |view: &View, node| view.members.iter().find(|member| member.node == node).cloned();
    let current = new.members.iter().map(|member| {
        let change = match find(old, member.node) {
            None => Change::Joined,
            Some(before) if before.identity != member.identity => Change::Reconfigured,
            Some(_) => Change::None,
        };
        MemberChange { member: member.clone(), change }
    });
    let left = old.members.iter().filter(|member| find(new, member.node).is_none());
    let left = left.map(|member| MemberChange { member: member.clone(), change: Change::Left });
    let all: Vec<MemberChange> = current.chain(left).collect();
    all.iter().any(|item| item.change != Change::None).then_some(all)
}
