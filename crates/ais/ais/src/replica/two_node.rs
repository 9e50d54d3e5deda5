//! With `two_node`, both nodes have quorum after a split, and fencing decides which one goes on.
//! But a node whose resource manager has not joined is not fenced: the other node counts it as
//! down, and releases its locks. So its daemon *withdraws*: it acts as without quorum.
//!
//! Source: `spec/ais.md` §9.

/// The resource manager on this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Manager {
    /// Its configuration cannot fence, or it has none.
    #[default]
    WithoutFencing,
    /// The other node would fence this one.
    Joined,
    /// It is stopped, or about to start or stop.
    NotJoined,
}

impl Manager {
    pub fn new(can_fence: bool, has_joined: bool) -> Manager {
        match (can_fence, has_joined) {
            (false, _) => Manager::WithoutFencing,
            (true, true) => Manager::Joined,
            (true, false) => Manager::NotJoined,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Peer {
    Member,
    /// It is in the ring, but runs no daemon.
    WithoutDaemon,
    /// It may be running in a ring of its own.
    #[default]
    Lost,
    /// It is lost, and may have released this node's locks.
    TakesOver,
    /// It is fenced, or has left without a daemon.
    Down,
}

#[derive(Default)]
pub(super) struct TwoNode {
    pub manager: Manager,
    peer: Peer,
}

impl TwoNode {
    /// Call it when a round has ended while the other node was in the ring without a daemon. The
    /// group alone does not show that: it also loses a daemon just before the ring loses its node.
    pub fn on_round_without_peer(&mut self) {
        self.peer = Peer::WithoutDaemon;
    }

    /// Call it when the other node has a daemon in the group.
    pub fn on_peer_daemon(&mut self) {
        self.peer = Peer::Member;
    }

    /// Call it after each input. `is_down` is what the CIB records about the other node.
    pub fn update(&mut self, is_alone: bool, is_down: bool) {
        self.peer = match (self.peer, self.manager) {
            (Peer::WithoutDaemon, _) if !is_alone => Peer::WithoutDaemon,
            _ if !is_alone => Peer::Member,
            (Peer::WithoutDaemon | Peer::Down, _) => Peer::Down,
            (_, Manager::WithoutFencing) => Peer::Lost,
            (_, Manager::NotJoined) => Peer::TakesOver,
            (_, Manager::Joined) if is_down => Peer::Down,
            // A join in this node's own ring is unknown to the other node.
            (Peer::TakesOver, Manager::Joined) => Peer::TakesOver,
            (Peer::Member | Peer::Lost, Manager::Joined) => Peer::Lost,
        };
    }

    pub fn withdraws(&self) -> bool {
        self.peer == Peer::TakesOver
    }
}
