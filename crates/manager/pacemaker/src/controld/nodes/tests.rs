//! Tests how the controller classifies a node's departure when the loss, the fencing result and the
//! rejoin arrive in different orders.

use base::Now;

use super::events::{Circumstances, DownAction, NodeEvent, PresenceChange};
use super::*;

const N: NodeId = NodeId(2);

fn at(seconds: u64) -> Time {
    Time::from_millis(seconds * 1000)
}

/// Records a loss and returns whether fencing explains it.
fn lose(nodes: &mut Nodes, seconds: u64) -> bool {
    nodes.lost(at(seconds), N);
    matches!(nodes.node(N).state, NodeState::Down { .. })
}

#[test]
fn a_fencing_explains_the_loss_that_follows() {
    let mut nodes = Nodes::default();
    assert_eq!(nodes.fenced(at(10), N, None), FencingEffect::Down);
    assert!(lose(&mut nodes, 12));
    nodes.rejoined(at(15), N);
    assert!(!lose(&mut nodes, 20), "the next loss is a new one");
}

#[test]
fn a_fencing_explains_the_loss_before_it() {
    let mut nodes = Nodes::default();
    assert!(!lose(&mut nodes, 12));
    assert_eq!(nodes.fenced(at(13), N, None), FencingEffect::Down);
    // The controller left earlier and now the node does; this is the same loss.
    assert!(lose(&mut nodes, 14));
    nodes.rejoined(at(15), N);
    assert!(!lose(&mut nodes, 20));
}

#[test]
fn a_node_that_is_back_already_is_not_down() {
    let mut nodes = Nodes::default();
    nodes.lost(at(12), N);
    nodes.rejoined(at(15), N);
    assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
    assert!(!lose(&mut nodes, 16), "it was up: this is a failure");
    nodes.rejoined(at(15), N);
    assert_eq!(nodes.fenced(at(17), N, None), FencingEffect::AlreadyRejoined);
    assert_eq!(nodes.fenced(at(30), N, None), FencingEffect::Down, "a separate fencing");
}

#[test]
fn a_duplicate_fencing_result_is_ignored() {
    let mut nodes = Nodes::default();
    nodes.lost(at(12), N);
    assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::Down);
    assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::Down);
    nodes.rejoined(at(15), N);
    assert_eq!(nodes.fenced(at(15), N, None), FencingEffect::AlreadyRejoined);
    assert!(!lose(&mut nodes, 16));
}

#[test]
fn only_a_node_that_never_ran_alone_ignores_its_own_fencing() {
    // The argument is true if the local fencer did not see the fencing begin.
    assert!(Nodes::default().predates_start(true));
    assert!(!Nodes::default().predates_start(false));
    let mut nodes = Nodes::default();
    nodes.lost(at(1), N);
    assert!(!nodes.predates_start(true));
    let mut nodes = Nodes::default();
    nodes.note_ran_alone();
    assert!(!nodes.predates_start(true));
}

#[test]
fn an_old_loss_explains_nothing() {
    let mut nodes = Nodes::default();
    nodes.lost(at(12), N);
    nodes.rejoined(at(15), N);
    assert_eq!(nodes.fenced(at(4000), N, None), FencingEffect::Down);
}

#[test]
fn a_reboot_unnoticed_by_the_ring_does_not_cover_a_later_loss() {
    let mut nodes = Nodes::default();
    nodes.fenced(at(10), N, None);
    nodes.rejoined(at(15), N);
    assert!(!lose(&mut nodes, 60));
}

#[test]
fn a_node_whose_controller_has_started_during_its_fencing_is_not_down() {
    let mut nodes = Nodes::default();
    nodes.rejoined(at(10), N);
    assert_eq!(nodes.fenced(at(20), N, Some(true)), FencingEffect::AlreadyRejoined);
    assert!(!lose(&mut nodes, 21));
}

#[test]
fn an_unseen_node_that_joins_before_the_result_of_its_fencing_is_not_down() {
    let mut nodes = Nodes::default();
    nodes.note_absent(at(10), N);
    nodes.rejoined(at(15), N);
    assert_eq!(nodes.fenced(at(16), N, Some(false)), FencingEffect::AlreadyRejoined);
}

#[test]
fn phases_advance_one_by_one() {
    let mut nodes = Nodes::default();
    nodes.join_step(N, JoinStep::Accepted);
    assert_eq!(nodes.phase(N), Phase::None);
    nodes.join_step(N, JoinStep::Offered);
    nodes.join_step(N, JoinStep::Accepted);
    assert_eq!((nodes.phase(N), nodes.count(Phase::Integrated)), (Phase::Integrated, 1));
    nodes.join_step(N, JoinStep::Announced);
    assert_eq!(nodes.phase(N), Phase::None);
}

/// A DC with one active peer.
struct Dc {
    nodes: Nodes,
    peers: PeerCache,
    down_action: Option<DownAction>,
}

impl Dc {
    fn new(down_action: Option<DownAction>) -> Dc {
        let mut dc = Dc { nodes: Nodes::default(), peers: PeerCache::new(false), down_action };
        dc.peers.ensure(N, Some("n2"));
        dc.peers.set_state(N, PeerState::Member);
        dc.controller(0, true);
        dc
    }

    fn events(&mut self, seconds: u64) -> Vec<NodeEvent> {
        let now = Now { mono: at(seconds), unix_seconds: 0 };
        let local = Circumstances {
            is_dc: true,
            down_action: self.down_action,
            ..Circumstances::default()
        };
        let changes = self.peers.take_changes();
        changes.iter().flat_map(|change| self.nodes.peer_changed(now, change, local)).collect()
    }

    /// The peer's controller joins or leaves the process group at this time.
    fn controller(&mut self, seconds: u64, online: bool) -> Vec<NodeEvent> {
        self.peers.set_online(N, online);
        self.events(seconds)
    }

    fn leave_ring(&mut self, seconds: u64) -> Vec<NodeEvent> {
        self.peers.set_state(N, PeerState::Lost);
        self.events(seconds)
    }
}

fn presence_change(events: &[NodeEvent]) -> Option<PresenceChange> {
    match events.last() {
        Some(NodeEvent::PresenceChanged(presence)) => Some(*presence),
        _ => None,
    }
}

#[test]
fn a_controller_that_restarts_in_time_is_not_a_failure() {
    let mut dc = Dc::new(None);
    assert_eq!(presence_change(&dc.controller(10, false)), Some(PresenceChange::Restarting));
    assert_eq!(dc.nodes.next_deadline(), Some(at(12)));
    let events = dc.controller(11, true);
    assert!(events.contains(&NodeEvent::RestartsEnded));
    assert_eq!(
        (presence_change(&events), dc.nodes.next_deadline()),
        (Some(PresenceChange::Appeared), None)
    );
}

#[test]
fn a_restarting_node_that_leaves_the_ring_has_failed_unless_it_was_fenced() {
    for (is_fenced, expected) in [(false, PresenceChange::Failed), (true, PresenceChange::Fenced)] {
        let mut dc = Dc::new(None);
        dc.controller(10, false);
        if is_fenced {
            dc.nodes.fenced(at(10), N, None);
        }
        assert!(dc.nodes.is_restarting(N));
        assert_eq!(presence_change(&dc.leave_ring(11)), Some(expected));
        assert!(!dc.nodes.is_restarting(N));
    }
}

#[test]
fn a_departure_that_the_transition_ordered_is_not_a_failure() {
    let mut dc = Dc::new(Some(DownAction::Fencing));
    assert_eq!(presence_change(&dc.controller(10, false)), Some(PresenceChange::AwaitsFencing));
    let mut dc = Dc::new(Some(DownAction::Shutdown { id: 7, is_confirmed: false }));
    assert_eq!(
        presence_change(&dc.controller(10, false)),
        Some(PresenceChange::ShutDown { completes: None })
    );
    assert_eq!(
        presence_change(&dc.leave_ring(11)),
        Some(PresenceChange::ShutDown { completes: Some(7) })
    );
}

/// Otherwise a result that does not count leaves it unfenced, and its resources blocked.
#[test]
fn a_node_that_is_fenced_during_its_shutdown_is_down_only_with_the_result() {
    let mut dc = Dc::new(Some(DownAction::Fencing));
    dc.nodes.expect_down(N);
    dc.controller(10, false);
    assert!(!dc.nodes.is_expected_down(N));
    assert_eq!(dc.nodes.fenced(at(11), N, None), FencingEffect::Down);
    dc.nodes.mark_down(&mut dc.peers, N, "n2");
    dc.leave_ring(12);
    assert!(dc.nodes.is_expected_down(N));
}

/// Otherwise its failed stop stays in the CIB, and the DC fences it after each boot.
#[test]
fn a_fenced_node_that_boots_before_the_ring_drops_it_joins_again() {
    use JoinStep::{Accepted, Acknowledged, Confirmed, Offered};
    let mut dc = Dc::new(Some(DownAction::Fencing));
    for step in [Offered, Accepted, Acknowledged, Confirmed] {
        dc.nodes.join_step(N, step);
    }
    dc.controller(10, false);
    dc.controller(10, true);
    assert_eq!(dc.nodes.fenced(at(10), N, None), FencingEffect::AlreadyRejoined);
    assert_eq!(dc.nodes.phase(N), Phase::None);
}

#[test]
fn marking_a_node_down_keeps_the_pending_changes_of_other_nodes() {
    let mut dc = Dc::new(None);
    dc.peers.ensure(NodeId(3), Some("n3"));
    dc.nodes.mark_down(&mut dc.peers, N, "n2");
    assert!(!dc.peers.is_active("n2"));
    let changed: Vec<NodeId> = dc.peers.take_changes().iter().map(|c| c.peer.id).collect();
    assert_eq!(changed, [NodeId(3)]);
}
