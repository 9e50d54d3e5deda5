//! Runs the cores of several daemons with random clients, under faults that the caller injects.
//!
//! The engine is a model. Like the real one it orders messages and membership changes, and lets
//! each side of a new partition deliver messages that the other side never receives. The invariants
//! (`check`) are checked after every event.
//!
//! A [`World`] has its own clock and random numbers. `quorate sim --stack` passes it the faults of
//! its simulated cluster; the `World` has no effect on that cluster. Hosts are identified by their
//! index, usually called `at`.

mod check;
mod client;
pub(crate) mod daemon;
#[cfg(test)]
mod damage;
pub(crate) mod random;
mod restart;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

use ais::Fencing;
use ais::ids::{Clock, Process, Stamp};
use ais::protocol::locks::{Mode, Terms};
use ais::replica::{ClusterInput, RESPONSE_TIMEOUT, Ring};
use check::{Checker, PlacedDaemon};
use daemon::{Daemon, Delivery, node_id};
use random::Random;
use restart::{Pace, RollingRestart};

/// A time after all others, for draining a queue.
const END_OF_TIME: Time = Time::from_nanos(u64::MAX);

/// The network partition of a powered-on host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    pub partition: usize,
    pub is_quorate: bool,
}

#[derive(Default)]
struct Host {
    /// `None` while the host is powered off.
    place: Option<Place>,
    ring: Option<Ring>,
    daemon: Option<Daemon>,
    /// When its daemon is started next.
    start: Option<Time>,
    frozen_until: Time,
    /// Whether its daemon is frozen for long enough to be excluded.
    is_unresponsive: bool,
    is_fenced: bool,
}

pub struct World {
    now: Time,
    random: Random,
    has_fencing: bool,
    /// The number of client actions around each fault.
    activity: usize,
    hosts: Vec<Host>,
    /// The source of ring numbers, process ids and stored values.
    counter: u32,
    restart: Option<RollingRestart>,
    checker: Checker,
    first_violation: Option<Time>,
}

impl World {
    /// A cluster whose hosts are off. Around each fault, clients act `activity` times on average.
    pub fn new(seed: u64, hosts: usize, has_fencing: bool, activity: usize) -> World {
        World {
            now: Time::ZERO,
            random: Random::new(seed),
            has_fencing,
            activity,
            hosts: (0..hosts).map(|_| Host::default()).collect(),
            counter: 0,
            restart: None,
            checker: Checker::new(has_fencing),
            first_violation: None,
        }
    }

    /// Runs until the time of the next fault. Clients act in two bursts: right after the last
    /// fault, up to 400 ms apart, and in the 3 ms before the next, up to 1 ms apart.
    pub fn advance(&mut self, until: Time) {
        if until <= self.now {
            return;
        }
        let last_moment = Time::from_nanos(until.as_nanos().saturating_sub(3_000_000));
        for (start, pause) in [(self.now, 400_000), (last_moment, 1000)] {
            self.run_until(start);
            for _ in 0..self.random.below(self.activity + 1) {
                let next = self.now + self.random.micros(pause);
                self.run_until(next.min(until));
                self.act();
            }
        }
        self.run_until(until);
    }

    /// Moves the hosts to these places. `None` is powered off.
    pub fn repartition(&mut self, places: &[Option<Place>]) {
        for (at, place) in places.iter().enumerate() {
            let was_on = std::mem::replace(&mut self.hosts[at].place, *place).is_some();
            match (was_on, place) {
                (true, None) => self.power_off(at),
                (false, Some(_)) => self.power_on(at),
                _ => {}
            }
        }
        self.form_rings();
    }

    /// Reboots a host before the others notice its absence.
    pub fn reset(&mut self, at: usize) {
        if self.hosts[at].place.is_some() {
            self.power_off(at);
            self.power_on(at);
            self.form_rings();
        }
    }

    /// Suspends a host's daemon until the given time.
    pub fn freeze(&mut self, at: usize, until: Time) {
        let host = &mut self.hosts[at];
        // A freeze that starts within 1 s of the previous one may add up with it.
        let is_long = host.frozen_until + Duration::from_secs(1) > self.now
            || until.since(self.now) > RESPONSE_TIMEOUT * 9 / 10;
        (host.frozen_until, host.is_unresponsive) = (until, host.is_unresponsive || is_long);
        self.untrack_losable_values();
    }

    /// Whether a host is off and its fencing is not confirmed.
    pub fn awaits_fencing(&self, at: usize) -> bool {
        self.hosts[at].place.is_none() && !self.hosts[at].is_fenced
    }

    /// Reports that a host that is off has been fenced.
    pub fn confirm_fencing(&mut self, at: usize) {
        if self.awaits_fencing(at) {
            self.hosts[at].is_fenced = true;
            self.report_fencing();
        }
    }

    /// Powers on and connects all hosts, and checks that the services work again. Returns all
    /// violations of the run.
    pub fn finish(&mut self) -> Vec<String> {
        self.restart = None;
        self.repartition(&vec![Some(Place { partition: 0, is_quorate: true }); self.hosts.len()]);
        let thawed = self.hosts.iter().map(|host| host.frozen_until).fold(self.now, Time::max);
        self.run_until(thawed + Duration::from_secs(60));
        self.check_recovery();
        let at = self.first_violation.unwrap_or(self.now).as_millis() as f64 / 1000.0;
        let violations = self.checker.violations.iter();
        violations.map(|(rule, what)| format!("{at:.3} s: {rule}: {what}")).collect()
    }

    fn check_recovery(&mut self) {
        let (clock, mut versions) = (self.clock(0), BTreeSet::new());
        for (at, host) in self.hosts.iter_mut().enumerate() {
            let daemon = host.daemon.as_mut().filter(|daemon| daemon.is_up_to_date());
            let Some(daemon) = daemon.filter(|it| !it.clients.iter().any(|it| it.is_waiting()))
            else {
                return self.checker.report(
                    "NotServing",
                    format!("the daemon on n{} does not answer 60 s after the last fault", at + 1),
                );
            };
            versions.insert(daemon.core.version());
            (0..2).for_each(|client| daemon.replace_client(clock, client));
        }
        if versions.len() > 1 {
            self.checker.report(
                "StatesDiffer",
                format!("the daemons end with {} different versions of the state", versions.len()),
            );
        }
        // All nodes wait for one lock. Each holder is disconnected in turn, so every node must get
        // the lock.
        let (resource, mode) = (self.random.below(2) as u64, Mode::Exclusive);
        let terms = Terms { resource, mode, becomes_orphan: false, reports_waiters: false };
        for at in 0..self.hosts.len() {
            self.with_daemon(at, |daemon, clock, _| {
                for request in daemon.clients[0].lock(terms, i64::MAX) {
                    daemon.request(clock, 0, request);
                }
            });
        }
        for _ in 0..self.hosts.len() {
            self.run_until(self.now + Duration::from_secs(1));
            let holds = |daemon: &Daemon| !daemon.clients[0].locks.is_empty();
            let holder = self.hosts.iter().position(|host| host.daemon.as_ref().is_some_and(holds));
            let Some(holder) = holder else {
                return self.checker.report("LockStuck", "a free lock is not granted".to_owned());
            };
            self.with_daemon(holder, |daemon, clock, _| daemon.replace_client(clock, 0));
        }
    }

    /// A host's clocks. Each host's wall clock is 20 µs ahead of the previous host's.
    fn clock(&self, at: usize) -> Clock {
        let nanos = self.now.as_nanos() as i64 + 20_000 * at as i64;
        Clock { mono: self.now, wall: Stamp(1_780_000_000_000_000_000).after(nanos) }
    }

    fn next_number(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    fn power_on(&mut self, at: usize) {
        self.hosts[at].start = Some(self.now + self.random.micros(100_000));
        if std::mem::take(&mut self.hosts[at].is_fenced) {
            self.report_fencing();
        }
    }

    fn power_off(&mut self, at: usize) {
        // The daemon may still receive its last messages, which no other node gets.
        let (frozen, now) = (self.hosts[at].frozen_until > self.now, self.now);
        let place = self.hosts[at].place;
        if !frozen {
            self.with_daemon(at, |daemon, clock, random| {
                while let Some(bytes) = daemon.sent.pop(END_OF_TIME) {
                    daemon.inbox.push(now, random, Delivery::Message(daemon.process, bytes));
                }
                daemon.run(clock, END_OF_TIME, random);
                daemon.clients.iter_mut().for_each(|client| client.locks.clear());
            });
        }
        self.hosts[at] = Host { place, ..Host::default() };
    }

    fn kill_daemon(&mut self, at: usize) {
        let start = Some(self.now + self.random.micros(2_000_000));
        let host = &mut self.hosts[at];
        (host.daemon, host.start, host.is_unresponsive) = (None, start, false);
        self.update_groups();
        self.untrack_losable_values();
    }

    fn start_daemon(&mut self, at: usize) {
        let process = Process { node: node_id(at), pid: self.next_number() };
        let daemon = Daemon::new(self.clock(at), process, self.hosts.len(), false);
        (self.hosts[at].daemon, self.hosts[at].start) = (Some(daemon), None);
        self.report_fencing();
        self.update_groups();
        self.announce_ring(at);
    }

    fn report_fencing(&mut self) {
        let fenced = self.hosts.iter().enumerate().filter(|(_, host)| host.is_fenced);
        let down = fenced.map(|(at, _)| node_id(at)).collect();
        let fencing = Fencing { is_enabled: self.has_fencing, down };
        for at in 0..self.hosts.len() {
            self.with_daemon(at, |daemon, clock, _| {
                daemon.input(clock, ClusterInput::Fencing(fencing.clone()));
            });
        }
    }

    /// The hosts in the same partition as this one, including itself. Empty if it is powered off.
    fn hosts_in_partition(&self, at: usize) -> impl Iterator<Item = usize> + use<'_> {
        let partition = |at: usize| self.hosts[at].place.map(|place| place.partition);
        (0..self.hosts.len())
            .filter(move |it| partition(at).is_some() && partition(*it) == partition(at))
    }

    fn form_rings(&mut self) {
        // Each side orders some more messages before it notices the change.
        for at in 0..self.hosts.len() {
            while self.random.one_in(2) && self.deliver_next(at, END_OF_TIME) {}
        }
        self.update_groups();
        let mut rings: BTreeMap<usize, Option<Ring>> = BTreeMap::new();
        for at in 0..self.hosts.len() {
            let Some(place) = self.hosts[at].place else { continue };
            let members: BTreeSet<_> = self.hosts_in_partition(at).map(node_id).collect();
            let is_member = |it: usize| {
                self.hosts[it].ring.as_ref().is_some_and(|ring| ring.members == members)
            };
            let is_unchanged = self.hosts_in_partition(at).all(is_member);
            let number = self.next_number().into();
            let ring = rings.entry(place.partition);
            if let Some(ring) = ring.or_insert((!is_unchanged).then_some(Ring { number, members }))
            {
                self.hosts[at].ring = Some(ring.clone());
                self.announce_ring(at);
            }
        }
        self.untrack_losable_values();
    }

    fn announce_ring(&mut self, at: usize) {
        let Host { daemon: Some(daemon), ring: Some(ring), place: Some(place), .. } =
            &mut self.hosts[at]
        else {
            return;
        };
        daemon.unseen_changes += 1;
        daemon.inbox.push(self.now, &mut self.random, Delivery::Ring(ring.clone()));
        daemon.quorum.push(self.now, &mut self.random, (ring.number, place.is_quorate));
    }

    /// Queues the changes of the CPG membership for each daemon: first the departures, then the
    /// joins.
    fn update_groups(&mut self) {
        for at in 0..self.hosts.len() {
            let daemons =
                self.hosts_in_partition(at).filter_map(|it| self.hosts[it].daemon.as_ref());
            let members: BTreeSet<Process> = daemons.map(|daemon| daemon.process).collect();
            let Some(daemon) = &mut self.hosts[at].daemon else { continue };
            for group in [&daemon.group & &members, members] {
                if group != daemon.group {
                    daemon.group = group.clone();
                    daemon.unseen_changes += 1;
                    daemon.inbox.push(self.now, &mut self.random, Delivery::Group(group));
                }
            }
        }
    }

    /// Delivers a daemon's next message to the members of its group that it can reach. Returns
    /// false if no message is due by `until`.
    fn deliver_next(&mut self, at: usize, until: Time) -> bool {
        let Some(daemon) = &mut self.hosts[at].daemon else { return false };
        let Some(bytes) = daemon.sent.pop(until) else { return false };
        let from = daemon.process;
        let partition = self.hosts[at].place.map(|place| place.partition);
        for host in &mut self.hosts {
            if host.place.map(|place| place.partition) == partition
                && let Some(daemon) = host.daemon.as_mut().filter(|it| it.group.contains(&from))
            {
                daemon.inbox.push(
                    self.now,
                    &mut self.random,
                    Delivery::Message(from, bytes.clone()),
                );
            }
        }
        true
    }

    /// A random client sends requests or is replaced, its daemon is killed, or all daemons restart.
    fn act(&mut self) {
        let (at, client) = (self.random.below(self.hosts.len()), self.random.below(2));
        let value = self.next_number().into();
        if self.hosts[at].frozen_until > self.now || self.hosts[at].daemon.is_none() {
            return;
        } else if self.random.one_in(12 * self.activity) {
            return self.kill_daemon(at);
        } else if self.restart.is_none() && self.random.one_in(12 * self.activity) {
            let pace = [Pace::Ready, Pace::Started, Pace::AllAtOnce][self.random.below(3)];
            return self.restart_from(0, pace);
        }
        self.with_daemon(at, |daemon, clock, random| {
            if random.one_in(25) {
                return daemon.replace_client(clock, client);
            }
            for request in daemon.clients[client].act(random, at, value) {
                daemon.request(clock, client, request);
            }
        });
    }

    /// Calls into a daemon, handles its outputs, and checks the invariants.
    fn with_daemon(&mut self, at: usize, call: impl FnOnce(&mut Daemon, Clock, &mut Random)) {
        let clock = self.clock(at);
        let Some(daemon) = &mut self.hosts[at].daemon else { return };
        call(daemon, clock, &mut self.random);
        daemon.drain(clock, &mut self.random);
        let (is_up_to_date, has_failed) = (daemon.is_up_to_date(), daemon.has_failed);
        let (observations, has_stopped) =
            (std::mem::take(&mut daemon.observations), daemon.has_stopped);
        self.checker.check_state(at, daemon);
        if !observations.is_empty() {
            let rivals = self.rivals(at);
            for observed in observations {
                self.checker.observe(at, is_up_to_date, &rivals, observed);
            }
            self.untrack_losable_values();
        }
        if has_failed && !self.hosts[at].is_unresponsive {
            self.checker
                .report("DaemonFailed", format!("the daemon on n{} exited unexpectedly", at + 1));
        }
        if has_failed && self.hosts[at].place.is_some() {
            self.kill_daemon(at);
        } else if has_stopped && self.hosts[at].place.is_some() {
            self.end_stopped_daemon(at);
        }
        // Without fencing, nothing stops the holder of a lock on a node that is cut off, so only
        // the daemons that are up to date are checked.
        let can_act = |daemon: &&Daemon| self.has_fencing || daemon.is_up_to_date();
        let daemons = self.hosts.iter().filter_map(|host| host.daemon.as_ref());
        self.checker.check_locks(daemons.filter(can_act));
        if !self.checker.violations.is_empty() {
            self.first_violation.get_or_insert(self.now);
        }
    }

    /// The daemons in other quorate partitions than this host's.
    fn rivals(&self, at: usize) -> BTreeSet<Process> {
        let Some(own) = self.hosts[at].place else { return BTreeSet::new() };
        let is_rival = |place: Place| place.is_quorate && place.partition != own.partition;
        let hosts = self.hosts.iter().filter(|host| host.place.is_some_and(is_rival));
        hosts.filter_map(|host| Some(host.daemon.as_ref()?.process)).collect()
    }

    fn untrack_losable_values(&mut self) {
        let quorate_in = |host: &Host| host.place.filter(|it| it.is_quorate).map(|it| it.partition);
        let quorate: Vec<usize> = self.hosts.iter().filter_map(quorate_in).collect();
        let responsive = self.hosts.iter().filter(|host| !host.is_unresponsive);
        let placed = responsive.filter_map(|host| {
            Some(PlacedDaemon { daemon: host.daemon.as_ref()?, quorate_in: quorate_in(host) })
        });
        self.checker.untrack_losable_values(&quorate, &placed.collect::<Vec<_>>());
    }

    fn run_until(&mut self, until: Time) {
        let next_event = |host: &Host| match &host.daemon {
            None => host.start.map(|at| at.max(host.frozen_until)),
            Some(daemon) => {
                let inputs = [daemon.inbox.next(), daemon.quorum.next(), daemon.deadline];
                let input = inputs.into_iter().flatten().min().map(|at| at.max(host.frozen_until));
                input.into_iter().chain(daemon.sent.next()).min()
            }
        };
        loop {
            let hosts = self.hosts.iter().enumerate();
            let next = hosts.filter_map(|(at, host)| Some((next_event(host)?, at))).min();
            let Some((time, at)) = next.filter(|(time, _)| *time <= until) else { break };
            self.now = self.now.max(time);
            if self.hosts[at].daemon.is_none() {
                self.start_daemon(at);
            } else if !self.deliver_next(at, self.now) {
                self.with_daemon(at, |daemon, clock, random| daemon.run(clock, clock.mono, random));
            }
            self.continue_restart();
        }
        self.now = self.now.max(until);
    }
}
