//! Simulation runs of the application services under random faults. The resource manager is left
//! out, so that many runs are cheap.

use super::*;

struct Cluster {
    world: World,
    /// Each host's partition, or `None` if the host is off.
    sides: Vec<Option<usize>>,
    /// With `two_node`, a host has quorum once it has seen the other.
    has_seen_all: Vec<bool>,
}

impl Cluster {
    /// Computes quorum from `sides` and passes the partitions to the simulation.
    fn apply(&mut self) {
        let sides = &self.sides;
        let is_two_node = sides.len() == 2 && self.world.has_fencing;
        let places = sides.iter().zip(&mut self.has_seen_all).map(|(side, has_seen_all)| {
            let members = sides.iter().filter(|other| *other == side).count();
            *has_seen_all = side.is_some() && (*has_seen_all || members == sides.len());
            let is_quorate = if is_two_node { *has_seen_all } else { members * 2 > sides.len() };
            side.map(|partition| Place { partition, is_quorate })
        });
        self.world.repartition(&places.collect::<Vec<_>>());
    }

    fn fault(&mut self, random: &mut Random) {
        let at = random.below(self.sides.len());
        match random.below(12) {
            0 | 1 => self.sides[at] = None,
            2 => self.sides.iter_mut().for_each(|side| *side = side.or(Some(0))),
            3 => self.sides[at] = self.sides[at].or(Some(random.below(2))),
            4..=6 => self.sides.iter_mut().flatten().for_each(|side| *side = random.below(2)),
            7 | 8 => self.sides.iter_mut().flatten().for_each(|side| *side = 0),
            9 => self.world.reset(at),
            10 => self.world.freeze(at, self.world.now + random.micros(15_000_000)),
            _ => (0..self.sides.len()).for_each(|at| self.world.confirm_fencing(at)),
        }
        self.apply();
    }
}

fn run(seed: u64) -> World {
    let random = &mut Random::new(!seed);
    let hosts = 2 + random.below(4);
    let world = World::new(seed, hosts, random.one_in(2), 8);
    let mut cluster =
        Cluster { world, sides: vec![Some(0); hosts], has_seen_all: vec![false; hosts] };
    cluster.apply();
    for _ in 0..20 {
        // Short pauses interrupt rounds and state transfers.
        let pause = [1000, 5000, 200_000, 5_000_000, 15_000_000][random.below(5)];
        cluster.world.advance(cluster.world.now + random.micros(pause));
        cluster.fault(random);
    }
    cluster.world
}

#[test]
fn the_invariants_hold_under_random_faults() {
    let runs = std::env::var("QUORATE_AIS_RUNS").map_or(150, |runs| runs.parse().unwrap());
    let (mut failures, mut grants, mut writes) = (Vec::new(), 0, 0);
    for seed in 0..runs {
        let mut world = run(seed);
        let (hosts, has_fencing) = (world.hosts.len(), world.has_fencing);
        (grants, writes) = (grants + world.checker.grants, writes + world.checker.writes);
        let describe = |text| format!("seed {seed}, {hosts} hosts, fencing {has_fencing}: {text}");
        failures.extend(world.finish().into_iter().map(describe));
    }
    assert!(failures.is_empty(), "{failures:#?}");
    assert!(grants > runs && writes > runs, "only {grants} grants and {writes} writes");
}

/// Each side of the split receives its own request for a free lock, and neither confirms the other.
#[test]
fn two_nodes_that_split_during_their_requests_do_not_both_get_the_lock() {
    let (resource, mode) = (0, Mode::Exclusive);
    let terms = Terms { resource, mode, becomes_orphan: false, reports_waiters: false };
    for seed in 0..100 {
        let world = World::new(seed, 2, true, 0);
        let mut cluster = Cluster { world, sides: vec![Some(0); 2], has_seen_all: vec![false; 2] };
        cluster.apply();
        cluster.world.run_until(Time::from_millis(1000));
        for at in 0..2 {
            cluster.world.with_daemon(at, |daemon, clock, _| {
                for request in daemon.clients[0].lock(terms, i64::MAX) {
                    daemon.request(clock, 0, request);
                }
            });
        }
        cluster.sides[1] = Some(1);
        cluster.apply();
        cluster.world.run_until(Time::from_millis(5000));
        assert_eq!(cluster.world.finish(), Vec::<String>::new(), "seed {seed}");
    }
}
