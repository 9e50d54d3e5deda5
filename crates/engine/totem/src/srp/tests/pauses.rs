//! A node does not take its own pause for the silence of another one.

use super::*;

fn pair() -> TestRing {
    let mut ring = TestRing::new(2);
    ring.run(3000);
    ring.log.clear();
    ring
}

/// Pauses node 1, and then lets it run for less time than it needs to hear from node 2.
fn pause(ring: &mut TestRing, millis: u64) {
    ring.up[0] = false;
    ring.run(millis);
    ring.up[0] = true;
    ring.run(1);
}

#[test]
fn a_node_that_wakes_up_after_its_consensus_timeout_keeps_the_healthy_member() {
    let mut ring = pair();
    pause(&mut ring, 1580);
    pause(&mut ring, 1250);
    ring.run(3000);
    for id in [1, 2] {
        let events = ring.events(id);
        assert!(events.iter().any(|it| it.contains("was formed")), "{events:#?}");
        assert!(!events.iter().any(|it| it.contains("Members left")), "{events:#?}");
    }
}

#[test]
fn a_lost_member_is_gone_a_quarter_of_the_consensus_timeout_after_the_pause() {
    let mut ring = pair();
    ring.up[1] = false;
    ring.run(1100);
    pause(&mut ring, 1250);
    ring.run(300);
    assert_eq!(ring.nodes[0].members().len(), 2);
    ring.run(20);
    assert_eq!(ring.nodes[0].members(), [NodeId(1)]);
}

/// A node that is cut off must lose quorum before the others count it as reset.
#[test]
fn further_pauses_do_not_extend_the_timeout_again() {
    let mut ring = pair();
    ring.up[1] = false;
    ring.run(1100);
    pause(&mut ring, 1250);
    pause(&mut ring, 800);
    assert_eq!(ring.nodes[0].members(), [NodeId(1)]);
}

#[test]
fn a_member_of_a_larger_ring_does_not_wait() {
    let mut ring = TestRing::new(4);
    ring.run(3000);
    ring.up[1..].fill(false);
    ring.run(1100);
    pause(&mut ring, 1250);
    assert_eq!(ring.nodes[0].members(), [NodeId(1)]);
}
