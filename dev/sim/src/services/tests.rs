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
    /// All hosts are connected and serve, and the first has stored the value 1.
    fn with_value(seed: u64, hosts: usize, has_fencing: bool) -> Cluster {
        let world = World::new(seed, hosts, has_fencing, 0);
        let mut cluster =
            Cluster { world, sides: vec![Some(0); hosts], has_seen_all: vec![false; hosts] };
        cluster.apply();
        cluster.wait(2000);
        cluster.put(0, 1);
        cluster.wait(1000);
        assert_eq!(cluster.world.checker.writes, 1);
        cluster
    }

    fn wait(&mut self, millis: u64) {
        self.world.run_until(self.world.now + Duration::from_millis(millis));
    }

    fn put(&mut self, at: usize, value: u64) {
        self.world.with_daemon(at, |daemon, clock, _| {
            let request = daemon.clients[0].put(at, value);
            daemon.request(clock, 0, request);
        });
    }

    fn daemon(&self, at: usize) -> &Daemon {
        self.world.hosts[at].daemon.as_ref().unwrap()
    }

    /// Ends the run, and returns the first host's value on each host.
    fn finish(&mut self, seed: u64) -> Vec<u64> {
        assert_eq!(self.world.finish(), Vec::<String>::new(), "seed {seed}");
        (0..self.sides.len()).map(|at| check::stored(self.daemon(at), 0)).collect()
    }

    /// Kills the second host's daemon, and runs until its successor waits for the state or has it.
    fn begin_transfer(&mut self) {
        self.world.kill_daemon(1);
        let has_begun = |it: &Daemon| it.core.is_transferring() || it.core.is_ready();
        while !self.world.hosts[1].daemon.as_ref().is_some_and(has_begun) {
            self.world.run_until(self.world.now + Duration::from_micros(100));
        }
    }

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

#[test]
fn the_data_survives_restarts_at_every_pace() {
    for (seed, pace) in (0..90).zip([Pace::Ready, Pace::Started, Pace::AllAtOnce].iter().cycle()) {
        let hosts = 2 + seed as usize % 2;
        let mut cluster = Cluster::with_value(seed, hosts, seed % 4 < 2);
        let before: BTreeSet<Process> = cluster.daemon(0).group.clone();
        cluster.world.restart_from(0, *pace);
        cluster.wait(20_000);
        assert!(before.is_disjoint(&cluster.daemon(0).group), "seed {seed}: not all restarted");
        assert_eq!(cluster.finish(seed), vec![1; hosts], "seed {seed}, {pace:?}");
    }
}

#[test]
fn a_daemon_is_not_ready_before_it_has_the_data_and_logs_a_broken_transfer() {
    let mut broken = 0;
    for seed in 0..20 {
        let mut cluster = Cluster::with_value(seed, 2, true);
        cluster.begin_transfer();
        let has_data = check::stored(cluster.daemon(1), 0) == 1;
        assert!(has_data || !cluster.daemon(1).core.is_ready(), "seed {seed}");
        cluster.world.kill_daemon(0);
        cluster.wait(5000);
        let is_lost = check::stored(cluster.daemon(1), 0) == 0;
        let errors = &cluster.daemon(1).errors;
        assert_eq!(errors.iter().any(|it| it.contains("an empty state")), is_lost, "seed {seed}");
        broken += usize::from(is_lost);
    }
    assert!(broken > 0);
}

/// One write is in progress when the link fails, and one starts afterwards.
#[test]
fn two_nodes_acknowledge_writes_only_after_fencing() {
    for seed in 0..40 {
        let mut cluster = Cluster::with_value(seed, 2, true);
        (0..2).for_each(|at| cluster.put(at, 2));
        cluster.sides[1] = Some(1);
        cluster.apply();
        cluster.wait(1000);
        (0..2).for_each(|at| cluster.put(at, 3));
        cluster.wait(30_000);
        assert_eq!(cluster.world.checker.writes, 1, "seed {seed}");
        assert!(check::stored(cluster.daemon(0), 0) < 3, "seed {seed}");
        cluster.sides[1] = None;
        cluster.apply();
        cluster.world.confirm_fencing(1);
        cluster.wait(1000);
        assert_eq!(cluster.world.checker.writes, 3, "seed {seed}");
        assert_eq!(cluster.finish(seed), [3, 3], "seed {seed}");
    }
}

/// The second node's ring is the newer one, and a client uses its empty state.
#[test]
fn a_state_that_waited_for_fencing_does_not_replace_the_data() {
    let terms =
        Terms { resource: 0, mode: Mode::Shared, becomes_orphan: false, reports_waiters: false };
    for seed in 0..20 {
        let mut cluster = Cluster::with_value(seed, 2, true);
        cluster.begin_transfer();
        cluster.sides[1] = Some(1);
        cluster.apply();
        cluster.wait(1000);
        cluster.world.with_daemon(1, |daemon, clock, _| {
            for request in daemon.clients[0].lock(terms, 0) {
                daemon.request(clock, 0, request);
            }
        });
        cluster.wait(1000);
        assert_eq!(cluster.finish(seed), [1, 1], "seed {seed}");
    }
}
