//! Tests ring formation with constant latency and simultaneous timeouts, as for hosts on one switch
//! after a power cut. Without jitter, only the protocol can prevent a livelock.

use sim::World;
use std::time::Duration;
use totem::{Config, State};

/// Starts nodes at intervals of `apart`, on a network with the latency `delay`, and lets them
/// discover each other. Then blocks the paths that `cut(from, to)` selects until just before the
/// consensus timeout.
fn about_to_give_up(
    count: usize,
    delay: Duration,
    apart: Duration,
    cut: impl Fn(usize, usize) -> bool,
) -> World {
    let config = Config::with_token(1000);
    let consensus = config.consensus;
    let mut world = World::new(1, count, config);
    let micros = delay.as_micros() as u64;
    (world.network.delay_min, world.network.delay_max) = (micros, micros);
    for index in 0..count {
        world.start(index);
        world.run(apart);
    }
    let whole = world.network.clone();
    for from in 0..count {
        for to in 0..count {
            world.network.blocked[from][to] = from != to && cut(from, to);
        }
    }
    world.run(delay + consensus - Duration::from_millis(10));
    world.network = whole;
    world
}

/// Whether all nodes form one ring within 4 s, which allows for two more consensus timeouts.
fn meet_soon(mut world: World) -> bool {
    let end = world.now() + Duration::from_secs(4);
    while world.now() < end {
        world.run(Duration::from_millis(20));
        let of = |srp: &totem::Srp| (srp.state(), srp.ring_id(), srp.members().len());
        let rings: Vec<_> = world.nodes().iter().filter_map(|node| node.srp()).map(of).collect();
        let (state, _, members) = rings[0];
        let is_whole = state == State::Operational && members == rings.len();
        if is_whole && rings.iter().all(|ring| *ring == rings[0]) {
            return true;
        }
    }
    false
}

#[test]
fn nodes_that_give_up_on_each_other_together_meet() {
    for count in [2, 3, 5, 8] {
        for micros in [20_000, 5000, 1000, 300, 100] {
            let delay = Duration::from_micros(micros);
            for apart in [Duration::ZERO, delay / 10, delay / 3] {
                let world = about_to_give_up(count, delay, apart, |_, _| true);
                let is_one = meet_soon(world);
                assert!(is_one, "{count} nodes, {delay:?} away, started {apart:?} apart");
            }
        }
    }
}

#[test]
fn nodes_that_gave_up_on_different_ones_meet() {
    for micros in [20_000, 300] {
        for cuts in 0..64 {
            // One bit per directed path between the three nodes.
            let way = |from: usize, to: usize| from * 2 + to - usize::from(to > from);
            let cut = |from, to| cuts >> way(from, to) & 1 == 1;
            let world = about_to_give_up(3, Duration::from_micros(micros), Duration::ZERO, cut);
            assert!(meet_soon(world), "{micros} µs away, without the ways {cuts:06b}");
        }
    }
}
