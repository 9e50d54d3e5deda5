//! Simulates whole clusters: the daemons' cores (their state machines, without I/O) on an ideal
//! ring ([`engine`]).
//!
//! This tests elections, joins, CIB replication, transitions and attributes; [`crate::world`] tests
//! the ring itself. Each [`host`] runs the cores of the CIB manager, the scheduler, [`attrd`],
//! [`controld`], [`execd`] and optionally [`fenced`], with simulated resource [`agents`] and
//! [`power`] switches. A [`run`] injects crashes, partitions, freezes, device failures and
//! configuration changes. The [`invariants`] are checked after every event, and the cluster must be
//! healthy at the end ([`check`]). The application [`services`] undergo the same faults.
//!
//! A run is determined by its seed. Scripted tests use [`Scenario`]. A host is identified by its
//! index, usually called `at`; host 0 is named `n1`.

pub(crate) mod admin;
pub(crate) mod agents;
mod attrd;
pub(crate) mod check;
pub(crate) mod clock;
#[cfg(test)]
mod connections;
mod controld;
pub(crate) mod document;
pub(crate) mod engine;
mod execd;
pub(crate) mod fenced;
pub(crate) mod host;
mod invariants;
pub(crate) mod journal;
pub(crate) mod power;
mod progress;
pub(crate) mod remotes;
mod run;
mod scenario;
mod services;
pub(crate) mod steps;

pub use crate::rule::{Rule, Violation};
pub use document::{Device, Fencing};
use document::{GUEST, REMOTE, VM};
pub use run::{StackConfig, StackOutcome, run_stack};
pub use scenario::Scenario;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use pacemaker::cluster::group::{Event as GroupEvent, Group};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use engine::{Daemon, Engine, EngineEvent, Listener};
use host::{Env, Host, Port, Queued};
use invariants::{Invariants, Repartition};
use power::PowerAction;
use progress::Progress;
use remotes::Remotes;
use services::Services;

/// The token timeout plus the consensus timeout.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_millis(2200);

/// How long an administrator waits before powering on a fenced host.
const POWER_ON_DELAY: Duration = Duration::from_secs(60);

/// The polling interval of a host whose boot waits for its fencing to complete.
const BOOT_POLL: Duration = Duration::from_millis(100);

/// Applies a corosync event to a daemon's group.
fn apply_to_group(group: &mut Group, now: Time, engine_event: EngineEvent) -> Vec<GroupEvent> {
    match engine_event {
        EngineEvent::Message { from, bytes } => group.deliver(from, &bytes),
        EngineEvent::Group { members, left, down } => {
            group.nodes_down(&down);
            group.confchg(now, &members, &left)
        }
        EngineEvent::Ring(_) | EngineEvent::Quorum { .. } => Vec::new(),
    }
}

/// What a host does when its power comes back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BootMode {
    /// It is up after this time.
    After(Duration),
    /// It stays down until it is started manually.
    Manual,
}

/// An event scheduled for a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum HostEvent {
    /// A host that was switched on has booted.
    Boots(usize),
    /// A frozen host rejoins the ring.
    Thaws(usize),
}

struct Cluster {
    hosts: Vec<Host>,
    engine: Engine,
    now: Time,
    random: StdRng,
    verbose: bool,
    /// The number of events handled, and their checksum.
    trace: (u64, u64),
    /// Whether the hosts have fencers and fence devices.
    has_fencing: bool,
    /// The network partition that each host is connected to, even while it is off or frozen.
    sides: Vec<usize>,
    /// Whether each of a host's two power supplies is on.
    supplies: Vec<[bool; 2]>,
    /// The supplies that devices have turned off since the host last counted as fenced.
    cut_supplies: Vec<[bool; 2]>,
    /// When a device last switched each host's power.
    last_switched: Vec<Time>,
    boot_mode: Vec<BootMode>,
    devices: Vec<Device>,
    /// Scheduled boots and thaws, unsorted.
    agenda: Vec<(Time, HostEvent)>,
    invariants: Invariants,
    progress: Progress,
    /// Hosts that run nothing but an executor.
    remotes: Remotes,
    has_remote: bool,
    /// Whether there is a virtual machine with a guest node.
    has_guest: bool,
    services: Services,
}

impl Cluster {
    /// A cluster with the standard test CIB, whose clone may be promotable. Its hosts are powered
    /// off.
    fn of(
        seed: u64,
        hosts: usize,
        fencing: Option<Fencing>,
        is_promotable: bool,
        verbose: bool,
    ) -> Result<Cluster, xml::ParseError> {
        let mut document = document::document(hosts, fencing.as_ref(), is_promotable);
        document::add_texts(&mut document, seed);
        Ok(match fencing {
            None => Cluster::new(seed, hosts, &document, verbose),
            Some(fencing) => {
                let devices = Some(fencing.devices);
                let mut cluster = Cluster::with_devices(seed, hosts, &document, devices, verbose);
                cluster.has_remote = fencing.has_remote;
                cluster.has_guest = fencing.has_guest;
                cluster
            }
        })
    }

    /// A cluster without fencing that starts from `document`.
    fn new(seed: u64, hosts: usize, document: &Element, verbose: bool) -> Cluster {
        Cluster::with_devices(seed, hosts, document, None, verbose)
    }

    fn with_devices(
        seed: u64,
        hosts: usize,
        document: &Element,
        devices: Option<Vec<Device>>,
        verbose: bool,
    ) -> Cluster {
        let has_fencing = devices.is_some();
        let host = |at| Host::new(at, hosts, document.clone(), has_fencing);
        Cluster {
            hosts: (0..hosts).map(host).collect(),
            engine: Engine::new(hosts, has_fencing && hosts == 2),
            now: Time::from_millis(1000),
            random: StdRng::seed_from_u64(seed),
            verbose,
            trace: (0, seed),
            has_fencing,
            sides: vec![0; hosts],
            supplies: vec![[true; 2]; hosts],
            cut_supplies: vec![[false; 2]; hosts],
            last_switched: vec![Time::ZERO; hosts],
            boot_mode: vec![BootMode::After(Duration::from_secs(2)); hosts],
            devices: devices.unwrap_or_default(),
            agenda: Vec::new(),
            invariants: Invariants::new(has_fencing),
            progress: Progress::default(),
            remotes: Remotes::default(),
            has_remote: false,
            has_guest: false,
            services: Services::new(seed, hosts, has_fencing),
        }
    }

    fn log(&self, text: impl std::fmt::Display) {
        if self.verbose {
            crate::log(self.now, format_args!("-- {text}"));
        }
    }

    /// Calls into a host, then applies the effects to the rest of the cluster.
    fn with_host<T>(&mut self, at: usize, call: impl FnOnce(&mut Host, &mut Env<'_>) -> T) -> T {
        let tracked = self.tracks_quorum(at);
        let clock = self.hosts[at].clock;
        let mut env = Env { now: self.now, clock, random: &mut self.random, verbose: self.verbose };
        let result = call(&mut self.hosts[at], &mut env);
        self.hosts[at].update_deadline();
        for daemon in std::mem::take(&mut self.hosts[at].deaths) {
            if daemon == Daemon::Controld {
                self.remotes.lose_host(self.now, at);
            }
            let events = self.engine.died((at, daemon));
            self.deliver(events);
        }
        for (daemon, pid, post) in std::mem::take(&mut self.hosts[at].cpg_requests) {
            self.engine.post((at, daemon), pid, post);
        }
        // A new quorum client receives the current state.
        if !tracked && self.tracks_quorum(at) {
            let engine_event = self.engine.quorum(at);
            self.deliver(vec![((at, Daemon::Controld), engine_event)]);
        }
        if self.hosts[at].panicked {
            self.crash(at);
        }
        self.collect_effects(at);
        result
    }

    /// Applies a host's side effects and reports them to the invariant checker.
    fn collect_effects(&mut self, at: usize) {
        for resource in std::mem::take(&mut self.hosts[at].started) {
            self.invariants.started(self.now, at, &resource);
        }
        for report in std::mem::take(&mut self.hosts[at].reports) {
            self.invariants.reported(&self.partitions(), at, report);
            self.invariants.on_external_event();
        }
        for target in std::mem::take(&mut self.hosts[at].fenced_hosts) {
            self.services.confirm_fencing(self.now, target);
        }
        for _ in 0..std::mem::take(&mut self.hosts[at].failed_stops) {
            self.invariants.allow_fencing(at);
        }
        for client in std::mem::take(&mut self.hosts[at].acknowledged) {
            self.acknowledged(format!("change-{client}"));
        }
        for (node, action) in std::mem::take(&mut self.hosts[at].remote_requests) {
            self.remotes.handle_request(self.now, at, &node, action, &mut self.random);
        }
        for (begun, power_action) in std::mem::take(&mut self.hosts[at].power_actions) {
            self.switch(at, begun, power_action);
        }
    }

    /// Whether the host's controller has subscribed to quorum notifications.
    fn tracks_quorum(&mut self, at: usize) -> bool {
        self.hosts[at].controld().is_some_and(|side| side.tracks_quorum)
    }

    /// Queues engine events for the daemons that receive them.
    fn deliver(&mut self, events: Vec<(Listener, EngineEvent)>) {
        for ((at, daemon), engine_event) in events {
            if self.hosts[at].daemons.is_none() {
                continue;
            }
            let port = match engine_event {
                EngineEvent::Quorum { .. } => Port::Quorum,
                _ => Port::Group(daemon),
            };
            let clock = self.hosts[at].clock;
            let mut env =
                Env { now: self.now, clock, random: &mut self.random, verbose: self.verbose };
            self.hosts[at].put(&mut env, port, Queued::Engine(engine_event));
        }
    }

    // --- host faults ---------------------------------------------------------------------------

    /// Each host's partition; `None` if it is powered off.
    fn partitions(&self) -> Vec<Option<usize>> {
        (0..self.hosts.len()).map(|at| self.engine.partition_of(at)).collect()
    }

    fn repartition(&mut self, partitions: Vec<Option<usize>>) {
        let running = self.running();
        self.repartition_from(partitions, &running, None);
    }

    fn running(&self) -> Vec<BTreeSet<String>> {
        self.hosts.iter().map(|host| host.running.resources().clone()).collect()
    }

    /// Assigns new partitions. `running` lists each host's resources before the change, and
    /// `fenced` is the host whose fencing caused it.
    fn repartition_from(
        &mut self,
        partitions: Vec<Option<usize>>,
        running: &[BTreeSet<String>],
        fenced: Option<usize>,
    ) {
        let before = self.partitions();
        let fencing: Vec<bool> = self.hosts.iter().map(Host::is_fencing).collect();
        let change =
            Repartition { before: &before, after: &partitions, running, fencing: &fencing, fenced };
        self.invariants.on_repartition(self.now, &change);
        self.invariants.on_external_event();
        let tracking: Vec<bool> = (0..self.hosts.len()).map(|at| self.tracks_quorum(at)).collect();
        let events = self.engine.repartition(partitions, &tracking);
        self.services.repartition(self.now, &self.engine);
        self.deliver(events);
    }

    fn boot(&mut self, at: usize) {
        if self.hosts[at].daemons.is_some() || !self.supplies[at].contains(&true) {
            return;
        }
        self.log(format!("n{} boots", at + 1));
        let mut partitions = self.partitions();
        partitions[at] = Some(match self.has_fencing {
            true => self.sides[at],
            false => partitions.iter().flatten().min().copied().unwrap_or(0),
        });
        self.repartition(partitions);
        self.with_host(at, |host, env| host.boot(env));
    }

    fn crash(&mut self, at: usize) {
        self.power_off(at, None);
    }

    /// Cuts a host's power. `fenced` is `Some(at)` if a fence device did so.
    fn power_off(&mut self, at: usize, fenced: Option<usize>) {
        if self.hosts[at].daemons.is_none() {
            return;
        }
        self.log(format!(
            "n{} {}",
            at + 1,
            if fenced.is_some() { "is powered off" } else { "crashes" }
        ));
        self.check_changes(Some(at));
        let is_fencer_busy = self.hosts[at].is_fencing();
        self.invariants.agent_results_lost(at, is_fencer_busy);
        let running = self.running();
        self.hosts[at].crash();
        self.remotes.lose_host(self.now, at);
        let mut partitions = self.partitions();
        partitions[at] = None;
        self.repartition_from(partitions, &running, fenced);
    }

    /// Resets a host so quickly that the membership does not change.
    fn reset(&mut self, at: usize) {
        if self.hosts[at].daemons.is_none() {
            return;
        }
        self.log(format!("n{} reboots before the membership changes", at + 1));
        self.check_changes(Some(at));
        let is_fencer_busy = self.hosts[at].is_fencing();
        self.invariants.agent_results_lost(at, is_fencer_busy);
        self.invariants.on_external_event();
        self.invariants.on_reset(&self.partitions(), at);
        self.hosts[at].crash();
        self.remotes.lose_host(self.now, at);
        let tracking: Vec<bool> = (0..self.hosts.len()).map(|at| self.tracks_quorum(at)).collect();
        let events = self.engine.reset(at, &tracking);
        self.services.reset(self.now, at);
        self.deliver(events);
        self.with_host(at, |host, env| host.boot(env));
    }

    /// Powers a host on manually, unless it is being fenced. A host whose supplies were switched
    /// off stays off until [`POWER_ON_DELAY`] has passed.
    fn switch_on(&mut self, at: usize) {
        if self.supplies[at] == [false; 2] && self.last_switched[at] + POWER_ON_DELAY <= self.now {
            self.supplies[at] = [true; 2];
        }
        if !self.is_being_fenced(at) {
            self.boot(at);
        }
    }

    /// Whether a device switched the host recently and the result may still be pending.
    fn is_being_fenced(&self, at: usize) -> bool {
        let last_switched = self.last_switched[at];
        last_switched > Time::ZERO
            && last_switched + POWER_ON_DELAY > self.now
            && self.hosts.iter().any(Host::is_fencing)
    }

    /// Applies a power action of an agent that started on host `by` at `begun`.
    fn switch(&mut self, by: usize, begun: Time, power_action: PowerAction) {
        // The only other target is the remote node.
        if power_action.target >= self.hosts.len() {
            self.log(format!("{REMOTE} is powered {}", if power_action.on { "on" } else { "off" }));
            return match power_action.on {
                true => self.remotes.power_on(REMOTE),
                false => self.remotes.power_off(self.now, REMOTE),
            };
        }
        let Some(supplies) = self.supplies.get_mut(power_action.target) else { return };
        let had_power = supplies.contains(&true);
        for (at, supply) in supplies.iter_mut().enumerate() {
            if power_action.supply.is_none_or(|supply| supply == at) {
                *supply = power_action.on;
            }
        }
        let has_power = supplies.contains(&true);
        self.last_switched[power_action.target] = self.now;
        if !power_action.on {
            let cut_supplies = &mut self.cut_supplies[power_action.target];
            for (at, supply) in cut_supplies.iter_mut().enumerate() {
                *supply |= power_action.supply.is_none_or(|supply| supply == at);
            }
            // Fencing a host that is already down counts once both supplies have been switched off,
            // whatever their earlier state.
            let is_alive = self.hosts[power_action.target].daemons.is_some();
            if !has_power && (is_alive || *cut_supplies == [true; 2]) {
                *cut_supplies = [false; 2];
                let partitions = self.partitions();
                self.invariants.on_fenced(&partitions, by, begun, power_action.target);
                self.power_off(power_action.target, Some(power_action.target));
            }
        }
        if power_action.on
            && !had_power
            && let BootMode::After(span) = self.boot_mode[power_action.target]
        {
            self.agenda.push((self.now + span, HostEvent::Boots(power_action.target)));
        }
    }

    /// Freezes a host. With fencing, it drops out of the ring if `span` exceeds
    /// [`MEMBERSHIP_TIMEOUT`].
    fn freeze(&mut self, at: usize, span: Duration) {
        self.hosts[at].frozen_until = self.now + span;
        self.services.freeze(self.now, at, span);
        if self.has_fencing && span > MEMBERSHIP_TIMEOUT && self.hosts[at].daemons.is_some() {
            let mut partitions = self.partitions();
            // Partition numbers from `hosts.len()` up each isolate one frozen host.
            partitions[at] = Some(self.hosts.len() + at);
            self.repartition(partitions);
            self.agenda.push((self.now + span, HostEvent::Thaws(at)));
        }
    }

    fn on_host_event(&mut self, host_event: HostEvent) {
        match host_event {
            // A host that rejoined before the agent's result would receive its own fencing
            // notification and shut down permanently.
            HostEvent::Boots(at) if self.is_being_fenced(at) => {
                self.agenda.push((self.now + BOOT_POLL, HostEvent::Boots(at)));
            }
            HostEvent::Boots(at) if self.supplies[at].contains(&true) => self.boot(at),
            // A second freeze has extended the first.
            HostEvent::Thaws(at) if self.hosts[at].frozen_until > self.now => {
                if !self.agenda.iter().any(|(_, event)| *event == host_event) {
                    self.agenda.push((self.hosts[at].frozen_until, host_event));
                }
            }
            HostEvent::Thaws(at) if self.hosts[at].daemons.is_some() => {
                let mut partitions = self.partitions();
                partitions[at] = Some(self.sides[at]);
                self.repartition(partitions);
            }
            HostEvent::Boots(_) | HostEvent::Thaws(_) => {}
        }
    }

    /// Partitions the network; `side` has each host's partition.
    fn split_network(&mut self, side: &[usize]) {
        self.log(format!("the partition of each node: {side:?}"));
        self.sides = side.to_vec();
        let partitions = self.partitions();
        // A frozen host stays isolated.
        let is_frozen = |partition: usize| partition >= self.hosts.len();
        let assigned = partitions
            .iter()
            .zip(side)
            .map(|(old, side)| old.map(|old| if is_frozen(old) { old } else { *side }))
            .collect();
        self.repartition(assigned);
    }

    // --- event loop ----------------------------------------------------------------------------

    /// Keeps the guest node's power in sync with its virtual machine.
    fn sync_guest_power(&mut self) {
        let runs = |host: &Host| host.running.resources().contains(VM);
        let is_on = self.hosts.iter().any(runs);
        if is_on == self.remotes.is_on(GUEST) {
            return;
        }
        self.log(format!("the guest node {GUEST} is powered {}", if is_on { "on" } else { "off" }));
        match is_on {
            true => self.remotes.power_on(GUEST),
            false => self.remotes.power_off(self.now, GUEST),
        }
    }

    /// Handles one event, or advances the time to the next. Returns false if none is due by
    /// `until`.
    fn step(&mut self, until: Time) -> bool {
        self.invariants.set_time(self.now);
        if self.has_guest {
            self.sync_guest_power();
        }
        enum Choice {
            HostEvent(usize),
            CpgRequest,
            Queue(usize, Port),
            Timer(usize),
            Remote,
        }
        let mut choices = Vec::new();
        let due = self.agenda.iter().position(|(at, _)| *at <= self.now);
        choices.extend(due.map(Choice::HostEvent));
        if self.engine.has_requests() {
            choices.push(Choice::CpgRequest);
        }
        for (at, host) in self.hosts.iter().enumerate().filter(|(_, host)| host.daemons.is_some()) {
            choices.extend(host.ready(self.now).into_iter().map(|port| Choice::Queue(at, port)));
            if host.is_due(self.now) {
                choices.push(Choice::Timer(at));
            }
        }
        if self.remotes.next_event().is_some_and(|at| at <= self.now) {
            choices.push(Choice::Remote);
        }
        if choices.is_empty() {
            let alive = self.hosts.iter().filter(|host| host.daemons.is_some());
            let planned = self.agenda.iter().map(|(at, _)| *at);
            let next = alive.filter_map(Host::next_event);
            let next = next.chain(planned).chain(self.remotes.next_event()).min();
            return match next {
                Some(next) if next <= until => {
                    self.now = self.now.max(next);
                    true
                }
                _ => {
                    self.now = self.now.max(until);
                    false
                }
            };
        }
        let pick = self.random.random_range(0..choices.len());
        // `mark` is an arbitrary number that identifies the event in the trace checksum.
        let mark = match choices.swap_remove(pick) {
            Choice::HostEvent(at) => {
                let (_, host_event) = self.agenda.swap_remove(at);
                self.on_host_event(host_event);
                3000
            }
            Choice::CpgRequest => {
                let events = self.engine.process_next_request(&mut self.random);
                let mark = events.len() as u64;
                self.deliver(events);
                mark
            }
            Choice::Queue(at, port) => {
                if port == Port::ToScheduler {
                    self.invariants.planned(self.now, &self.hosts[at].name);
                }
                self.with_host(at, |host, env| host.handle(env, port));
                1000 + at as u64
            }
            Choice::Timer(at) => {
                self.with_host(at, Host::handle_timeout);
                2000 + at as u64
            }
            Choice::Remote => {
                if let Some((at, node, link, link_event)) =
                    self.remotes.step(self.now, &mut self.random)
                {
                    self.with_host(at, |host, env| {
                        host.on_remote_link_event(env, &node, link, &link_event)
                    });
                }
                4000
            }
        };
        self.trace.0 += 1;
        self.trace.1 =
            (self.trace.1 ^ mark ^ self.now.as_nanos()).wrapping_mul(0x0000_0100_0000_01b3);
        self.check_invariants();
        self.check_progress();
        true
    }

    fn run_for(&mut self, span: Duration) {
        let until = self.now + span;
        while self.step(until) {}
    }

    /// A transient attribute's values in a host's CIB, by node.
    fn attribute(&self, at: usize, name: &str) -> BTreeMap<String, String> {
        let mut values = BTreeMap::new();
        let Some(status) = self.hosts[at].document().and_then(|cib| cib.child("status")) else {
            return values;
        };
        for state in status.children_named("node_state") {
            let found = state
                .children_named("transient_attributes")
                .flat_map(Element::descendants)
                .find(|pair| pair.name() == "nvpair" && pair.get("name") == Some(name));
            if let (Some(node), Some(value)) =
                (state.get("uname"), found.and_then(|pair| pair.get("value")))
            {
                values.insert(node.to_owned(), value.to_owned());
            }
        }
        values
    }
}
