//! A simulation run of the ring: random faults and load, after which all nodes must form one ring.

use crate::check::{Violation, check};
use crate::transport::Links;
use crate::world::{Network, World};
use rand::RngExt;
use std::time::Duration;
use totem::{Config, State};

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct RunConfig {
    pub seed: u64,
    pub nodes: usize,
    /// How many faults, 50 to 1500 ms apart.
    pub faults: usize,
    /// Whether messages long enough to be fragmented are sent.
    pub long_messages: bool,
    /// Whether clients send each message as soon as their previous one is delivered.
    pub ping_pong: bool,
    /// Whether slow clients make their nodes delay the token.
    pub slow_clients: bool,
    /// Whether packets may also be lost, duplicated and reordered.
    pub bad_network: bool,
    /// The fixed packet latency of the healthy network, if it has no jitter.
    pub fixed_latency: Option<Duration>,
    /// The knet configuration; `None` runs Totem directly on the network.
    pub links: Option<Links>,
    /// Whether to print Totem's log.
    pub verbose: bool,
}

/// How a run ended.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Empty if the run passed.
    pub violations: Vec<Violation>,
    /// Messages delivered, at all nodes together.
    pub delivered: usize,
    /// Regular configurations, at all nodes together.
    pub configurations: usize,
    /// The number of events and their checksum. Both are equal for equal seeds.
    pub trace: (u64, u64),
    /// Virtual time that passed.
    pub lasted: Duration,
}

/// The time allowed to form one ring after the last fault.
const RECOVERY_TIME: Duration = Duration::from_secs(20);

/// The network between faults.
fn good_network(run_config: &RunConfig) -> Network {
    let good = Network::good(run_config.nodes);
    match run_config.fixed_latency.map(|delay| delay.as_micros() as u64) {
        Some(delay) => Network { delay_min: delay, delay_max: delay, ..good },
        None => good,
    }
}

/// Injects or clears one random fault.
fn fault(world: &mut World, run_config: &RunConfig) {
    let count = run_config.nodes;
    let pick = world.random.random_range(0..count);
    match world.random.random_range(0..if run_config.links.is_some() { 13 } else { 11 }) {
        0 => world.crash(pick),
        1 => world.leave(pick),
        2 | 3 => (0..count).for_each(|index| world.start(index)),
        4 => world.freeze(pick),
        5 => (0..count).for_each(|index| world.thaw(index)),
        // Split the network in two.
        6 => {
            let side: Vec<bool> = (0..count).map(|_| world.random.random_bool(0.5)).collect();
            for a in 0..count {
                for b in 0..count {
                    world.network.blocked[a][b] = side[a] != side[b];
                }
            }
        }
        // Block one direction between two nodes.
        7 => {
            let other = world.random.random_range(0..count);
            world.network.blocked[pick][other] = true;
        }
        8 if run_config.bad_network => {
            world.network.loss = world.random.random_range(0..200);
            world.network.duplicates = world.random.random_range(0..50);
        }
        9 if run_config.bad_network => {
            world.network.delay_max = world.network.delay_min + world.random.random_range(0..9000);
        }
        // Disconnect or reconnect one knet link, on one node or on all.
        10 | 11 if run_config.links.is_some() => {
            let link =
                world.random.random_range(0..run_config.links.map_or(1, |links| links.count));
            let everywhere = world.random.random_bool(0.5);
            let ends = &mut world.network.unplugged[usize::from(link)];
            let is_cut = !ends[pick];
            for (at, end) in ends.iter_mut().enumerate() {
                if everywhere || at == pick {
                    *end = is_cut;
                }
            }
        }
        _ => world.network = good_network(run_config),
    }
}

/// Runs for `span` while random nodes send messages.
fn load(world: &mut World, run_config: &RunConfig, span: Duration) {
    let mut left = span;
    while !left.is_zero() {
        let step = Duration::from_millis(world.random.random_range(1..60)).min(left);
        world.run(step);
        left -= step;
        let index = world.random.random_range(0..run_config.nodes);
        if run_config.ping_pong && world.random.random_bool(0.2) {
            let remaining_pings = world.random.random_range(1..60);
            world.ping_pong(index, remaining_pings);
        }
        if run_config.slow_clients && world.random.random_bool(0.1) {
            let millis = [0, 0, 8, 25, 500][world.random.random_range(0..5)];
            world.slow_down(index, Duration::from_millis(millis));
        }
        for _ in 0..world.random.random_range(0..6) {
            let size = match world.random.random_range(0..10) {
                0 if run_config.long_messages => world.random.random_range(1001..20_000),
                1 => 900,
                _ => world.random.random_range(16..200),
            };
            world.send(index, size);
        }
    }
}

/// Performs one run and checks its invariants.
pub fn run_ring(run_config: &RunConfig) -> Outcome {
    let mut world = World::new(run_config.seed, run_config.nodes, Config::with_token(1000));
    if let Some(links) = run_config.links {
        world.link(links);
    }
    if run_config.verbose {
        world.verbose();
    }
    world.network = match run_config.fixed_latency {
        Some(_) => good_network(run_config),
        None => Network { delay_min: 500, delay_max: 2000, ..good_network(run_config) },
    };
    for index in 0..run_config.nodes {
        world.start(index);
    }
    load(&mut world, run_config, Duration::from_millis(500));
    for _ in 0..run_config.faults {
        fault(&mut world, run_config);
        let span = Duration::from_millis(world.random.random_range(50..1500));
        load(&mut world, run_config, span);
    }
    world.network = good_network(run_config);
    for index in 0..run_config.nodes {
        world.thaw(index);
        world.start(index);
    }
    world.run(RECOVERY_TIME);
    let mut violations = converged(&world);
    // One message each, to see that the ring works.
    for index in 0..run_config.nodes {
        world.send(index, 100);
    }
    world.run(Duration::from_secs(2));
    let incarnations = world.incarnations();
    violations.extend(check(&incarnations));
    let seen = |wanted: fn(&crate::node::Seen) -> bool| {
        incarnations
            .iter()
            .flat_map(|incarnation| &incarnation.seen)
            .filter(|seen| wanted(seen))
            .count()
    };
    Outcome {
        violations,
        delivered: seen(|seen| matches!(seen, crate::node::Seen::Message(_))),
        // Each regular configuration follows a transitional one.
        configurations: seen(|seen| matches!(seen, crate::node::Seen::Config(_))) / 2,
        trace: world.trace(),
        lasted: Duration::from_nanos(world.now().as_nanos()),
    }
}

/// Checks that all nodes are in one ring and have synchronized their services.
pub(crate) fn converged(world: &World) -> Vec<Violation> {
    let rings: Vec<_> = world
        .nodes()
        .iter()
        .map(|node| {
            node.srp().map(|srp| (srp.state(), srp.ring_id(), srp.members().len(), node.synced()))
        })
        .collect();
    let expected = world.nodes().len();
    let good = rings.iter().all(|ring| {
        *ring == rings[0]
            && ring.is_some_and(|(state, _, members, synced)| {
                state == State::Operational && members == expected && synced
            })
    });
    if good {
        return Vec::new();
    }
    let nodes = rings.iter().zip(1..).map(|(ring, node)| match ring {
        None => format!("node {node} is down"),
        Some((state, ring, members, is_synced)) => {
            let state = format!("{state:?}").to_uppercase();
            let services = if *is_synced { "synchronized" } else { "not synchronized" };
            format!("node {node} is {state} in ring {ring} with {members} members, {services}")
        }
    });
    vec![Violation::NotConverged(nodes.collect::<Vec<_>>().join("; "))]
}
