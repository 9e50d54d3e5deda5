//! Tests the delays that the members of a ring measure while it is idle, slow or broken.
//!
//! A silence is the time from forwarding the token until it returns, less the time for which the
//! representative may have held it. A false loss is a token loss although no member failed.

use super::*;

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn measured(ring: &TestRing) -> Vec<Delays> {
    ring.nodes.iter().map(|node| node.delays(ring.now)).collect()
}

fn formed(count: u32) -> TestRing {
    let mut ring = TestRing::new(count);
    ring.run(3000);
    ring
}

#[test]
fn holding_the_token_of_an_idle_ring_is_not_a_silence() {
    let mut ring = formed(3);
    for pause in [1, 7, 30, 400, 650, 700, 900, 5000] {
        for sender in 1..=3 {
            ring.send(sender, b"now and then");
            ring.run(pause);
        }
    }
    for delays in measured(&ring) {
        assert_eq!((delays.silence_max, delays.false_losses), (Duration::ZERO, 0));
        assert!(delays.observed > ms(23_000) && delays.round_trips > 0, "{delays:?}");
    }
}

#[test]
fn a_single_node_measures_nothing() {
    assert_eq!(measured(&formed(1)), [Delays::default()]);
}

#[test]
fn a_slow_network_is_measured() {
    let mut ring = formed(3);
    ring.nodes.iter_mut().for_each(Srp::clear_stats);
    ring.hop = ms(10);
    ring.send(2, b"slow");
    ring.run(5000);
    for delays in measured(&ring) {
        assert!((ms(30)..=ms(50)).contains(&delays.silence_max), "{delays:?}");
        assert!((ms(20)..=ms(50)).contains(&delays.round_trip_mean), "{delays:?}");
    }
}

#[test]
fn a_paused_member_causes_a_silence() {
    let mut ring = formed(3);
    ring.up[2] = false;
    ring.run(600);
    ring.up[2] = true;
    ring.run(2000);
    for delays in measured(&ring) {
        assert!((ms(400)..=ms(850)).contains(&delays.silence_max), "{delays:?}");
        assert_eq!(delays.false_losses, 0);
    }
}

#[test]
fn a_token_loss_without_a_failed_member_is_counted() {
    let mut ring = formed(3);
    ring.up[2] = false;
    ring.run(1500);
    ring.up[2] = true;
    ring.run(2000);
    for delays in measured(&ring) {
        assert!((ms(1200)..=ms(1900)).contains(&delays.silence_max), "{delays:?}");
        assert_eq!(delays.false_losses, 1);
    }
}

#[test]
fn a_node_failure_is_not_a_silence() {
    // Node 1 is the representative. After 1500 ms the node is back before it is excluded.
    for (failed, down_ms) in [(0, 5000), (2, 5000), (2, 1500)] {
        let mut ring = formed(3);
        ring.up[failed] = false;
        ring.run(down_ms);
        let stored = ring.nodes[failed].ring_id().seq;
        ring.nodes[failed] = Srp::new(Config::with_token(1000), ring.nodes[failed].me(), stored, 9);
        ring.up[failed] = true;
        ring.nodes[failed].interface_changed(ring.now);
        ring.drain();
        ring.run(5000);
        assert_eq!(ring.nodes[1].members().len(), 3);
        for delays in measured(&ring) {
            assert_eq!((delays.silence_max, delays.false_losses), (Duration::ZERO, 0));
        }
    }
}

#[test]
fn changing_the_timeout_loses_no_token_and_reports_no_pause() {
    let mut ring = formed(3);
    let ring_id = ring.nodes[0].ring_id();
    for token in [22_500, 1000, 3650, 1000] {
        // As in the engine, a message makes all members reload.
        ring.send(2, b"reload");
        for node in &mut ring.nodes {
            node.set_config(ring.now, Config::with_token(token));
        }
        ring.run(30_000);
    }
    assert_eq!(ring.nodes[0].ring_id(), ring_id);
    let is_pause = |output: &Output| matches!(output, Output::Event(Event::ProcessPause { .. }));
    assert!(!ring.log.iter().any(|(_, output)| is_pause(output)));
    assert!(measured(&ring).iter().all(|delays| delays.silence_max.is_zero()));
}
