//! The repetition of lost tokens and requests.

use super::*;

/// A ring whose representative has just begun to hold the token for almost 2 s.
fn idle_ring() -> TestRing {
    let mut ring = TestRing::with_token(3, 10_000);
    ring.run(60_000);
    let visits = ring.visits(1);
    while ring.visits(1) == visits {
        ring.run(1);
    }
    ring
}

#[test]
fn losses_in_a_row_delay_a_message_by_less_than_half_a_second() {
    for (kind, sender) in [(Kind::HoldCancel, 3), (Kind::Token, 1), (Kind::Token, 2)] {
        for (losses, ms) in [(5, 299), (10, 499)] {
            let mut ring = idle_ring();
            ring.burst = Some((losses, kind, sender));
            ring.send(3, b"x");
            ring.run(ms);
            assert_eq!(ring.burst, Some((0, kind, sender)));
            assert_eq!(ring.delivered(3), [b"x"], "{losses} of {kind:?} from {sender}");
        }
    }
}

#[test]
fn a_lasting_loss_causes_twenty_repetitions_a_second() {
    for (kind, sender) in [(Kind::HoldCancel, 3), (Kind::Token, 2)] {
        let mut ring = idle_ring();
        ring.burst = Some((100, kind, sender));
        ring.send(3, b"x");
        ring.run(500);
        ring.burst = Some((100, kind, sender));
        ring.run(1000);
        assert_eq!(ring.burst, Some((80, kind, sender)));
    }
}

#[test]
fn a_node_that_has_paused_repeats_its_token_within_20_ms() {
    let mut ring = idle_ring();
    ring.up[0] = false;
    ring.run(9000);
    let visits = ring.visits(2);
    // The others have taken their links to it down, and drop what it sends at first.
    ring.nodes[0].handle_timeout(ring.now);
    ring.drain();
    ring.up[0] = true;
    ring.run(20);
    assert!(ring.visits(2) > visits);
}
