//! Records when each node joined the ring and the controllers' CPG, by the local clock.
//!
//! Source: `spec/versions.md` §5.2.

use std::collections::BTreeMap;

use base::{NodeId, Now, Time};

use crate::cluster::peers::{Change, PeerChange, State};

/// Special `in_ccm` value that means "member since now". Used after a controller has left, so that
/// `node-pending-timeout` does not get its node fenced.
const JUST_NOW: u64 = 1;

/// Seconds since the epoch, by node.
#[derive(Debug, Default)]
pub(super) struct MembershipTimes {
    ring: BTreeMap<NodeId, u64>,
    controllers: BTreeMap<NodeId, u64>,
    /// The members whose controller has not appeared yet. Monotonic, because a step of the clock
    /// must not get a node fenced.
    pending: BTreeMap<NodeId, Time>,
}

impl MembershipTimes {
    pub(super) fn changed(&mut self, now: Now, change: &PeerChange) {
        let epoch = u64::try_from(now.unix_seconds).unwrap_or(0);
        let (id, is_member) = (change.peer.id, change.peer.state == Some(State::Member));
        if !is_member || change.peer.online {
            self.pending.remove(&id);
        } else if matches!(change.what, Change::State(_)) {
            self.pending.insert(id, now.mono);
        }
        match change.what {
            Change::Name => {}
            Change::State(_) if is_member => {
                self.ring.insert(id, epoch);
            }
            Change::State(_) => {
                self.ring.remove(&id);
            }
            Change::Online(_) if change.peer.online => {
                self.controllers.insert(id, epoch);
                if self.ring.get(&id) == Some(&JUST_NOW) {
                    self.ring.insert(id, epoch);
                }
            }
            Change::Online(_) => {
                self.controllers.remove(&id);
                if is_member {
                    self.ring.insert(id, JUST_NOW);
                }
            }
        }
    }

    pub(super) fn pending_since(&self, id: NodeId) -> Option<Time> {
        self.pending.get(&id).copied()
    }

    /// When the node joined the ring.
    pub(super) fn in_ring(&self, id: NodeId) -> u64 {
        self.ring.get(&id).copied().unwrap_or(JUST_NOW)
    }

    /// When the node's controller joined the group.
    pub(super) fn in_group(&self, id: NodeId) -> u64 {
        self.controllers.get(&id).copied().unwrap_or(JUST_NOW)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::peers::PeerCache;

    #[test]
    fn a_node_whose_controller_left_is_not_pending() {
        let id = NodeId(2);
        let (mut peers, mut since) = (PeerCache::new(false), MembershipTimes::default());
        let mut at = |unix_seconds, change: &dyn Fn(&mut PeerCache)| {
            change(&mut peers);
            for change in peers.take_changes() {
                since.changed(Now { unix_seconds, ..Now::default() }, &change);
            }
            (since.in_ring(id), since.in_group(id))
        };
        at(100, &|peers| {
            peers.ensure(id, Some("n2"));
            peers.set_state(id, State::Member);
        });
        assert_eq!(at(110, &|peers| peers.set_online(id, true)), (100, 110));
        assert_eq!(at(120, &|peers| peers.set_online(id, false)), (JUST_NOW, JUST_NOW));
        assert_eq!(at(130, &|peers| peers.set_online(id, true)), (130, 130));
    }
}
