//! Simulates whole clusters: the daemons' cores on an ideal ring ([`engine`]).
//!
//! This tests elections, joins, CIB replication, transitions and attributes; [`crate::world`] tests
//! the ring itself. Each [`host`] runs the cores of the CIB manager, the scheduler, [`attrd`],
//! [`controld`], [`execd`] and optionally [`fenced`], with simulated resource [`agents`] and
//! [`power`] switches. A [`run`] injects crashes, partitions, freezes, device failures and
//! configuration changes. The [`invariants`] are checked after every event, and the cluster must be
//! healthy at the end ([`check`]).
//!
//! A run is determined by its seed. Scripted tests use [`Scenario`].

mod agents;
mod attrd;
mod check;
mod clock;
#[cfg(test)]
mod connections;
mod controld;
mod document;
mod engine;
mod execd;
mod fenced;
mod host;
mod power;
mod remotes;
mod stage;
mod storm;
mod watch;

pub use document::{Device, Fencing};
use document::{GUEST, MACHINE, REMOTE};
pub use stage::Stage;
pub use storm::{StackOutcome, StackStorm, run_stack_storm};
pub use watch::{Rule, Violation};

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use pacemaker::cluster::group::{Event as GroupEvent, Group};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

use engine::{Engine, Listener, Party, Told};
use host::{Env, Host, Mail, Port};
use power::Deed;
use remotes::Remotes;
use watch::{Regrouping, Watch};

/// The token timeout plus the consensus timeout.
const TOKEN: Duration = Duration::from_millis(2200);

/// How long an administrator waits before powering on a fenced host.
const HANDS_OFF: Duration = Duration::from_secs(60);

/// The polling interval of a host whose boot waits for its fencing to complete.
const AGAIN: Duration = Duration::from_millis(100);

/// Applies a corosync event to a daemon's group.
fn taken_in(group: &mut Group, now: Time, told: Told) -> Vec<GroupEvent> {
    match told {
        Told::Message { from, bytes } => group.deliver(from, &bytes),
        Told::Group { members, left, down } => {
            group.nodes_down(&down);
            group.confchg(now, &members, &left)
        }
        Told::Quorum { .. } => Vec::new(),
    }
}

/// What a host does when its power comes back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Return {
    /// It is up after this time.
    After(Duration),
    /// It stays down until it is started manually.
    ByHand,
}

/// An event scheduled for a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Plan {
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
    talk: bool,
    /// The number of events handled, and their checksum.
    trace: (u64, u64),
    /// Whether the hosts have fencers and their power has switches.
    has_fencing: bool,
    /// The network partition that each host is connected to.
    sides: Vec<usize>,
    /// Whether each host's two supplies have power.
    supplies: Vec<[bool; 2]>,
    /// The supplies that devices have turned off since the host last counted as fenced.
    struck: Vec<[bool; 2]>,
    /// When a device last switched each host's power.
    touched: Vec<Time>,
    returns: Vec<Return>,
    devices: Vec<Device>,
    agenda: Vec<(Time, Plan)>,
    watch: Watch,
    /// Hosts that run nothing but an executor.
    remotes: Remotes,
    has_remote: bool,
    /// Whether there is a virtual machine with a guest node.
    has_guest: bool,
}

impl Cluster {
    /// A cluster whose hosts are off.
    fn of(
        seed: u64,
        hosts: usize,
        fencing: Option<Fencing>,
        talk: bool,
    ) -> Result<Cluster, xml::ParseError> {
        let mut document = xml::parse(&document::document(hosts, fencing.as_ref()))?;
        document::add_texts(&mut document, seed);
        Ok(match fencing {
            None => Cluster::new(seed, hosts, &document, talk),
            Some(fencing) => {
                let devices = Some(fencing.devices);
                let mut cluster = Cluster::with_devices(seed, hosts, &document, devices, talk);
                cluster.has_remote = fencing.has_remote;
                cluster.has_guest = fencing.has_guest;
                cluster
            }
        })
    }

    /// A cluster without fencing that starts from `document`.
    fn new(seed: u64, hosts: usize, document: &Element, talk: bool) -> Cluster {
        Cluster::with_devices(seed, hosts, document, None, talk)
    }

    fn with_devices(
        seed: u64,
        hosts: usize,
        document: &Element,
        devices: Option<Vec<Device>>,
        talk: bool,
    ) -> Cluster {
        let has_fencing = devices.is_some();
        let host = |at| Host::new(at, hosts, document.clone(), has_fencing);
        Cluster {
            hosts: (0..hosts).map(host).collect(),
            engine: Engine::new(hosts, has_fencing && hosts == 2),
            now: Time::from_millis(1000),
            random: StdRng::seed_from_u64(seed),
            talk,
            trace: (0, seed),
            has_fencing,
            sides: vec![0; hosts],
            supplies: vec![[true; 2]; hosts],
            struck: vec![[false; 2]; hosts],
            touched: vec![Time::ZERO; hosts],
            returns: vec![Return::After(Duration::from_secs(2)); hosts],
            devices: devices.unwrap_or_default(),
            agenda: Vec::new(),
            watch: Watch::new(has_fencing),
            remotes: Remotes::default(),
            has_remote: false,
            has_guest: false,
        }
    }

    fn say(&self, text: impl std::fmt::Display) {
        if self.talk {
            println!("{:>9.3} -- {text}", self.now.as_millis() as f64 / 1000.0);
        }
    }

    /// Calls into a host, then applies the effects to the rest of the cluster.
    fn with_host<T>(&mut self, at: usize, call: impl FnOnce(&mut Host, &mut Env<'_>) -> T) -> T {
        let tracked = self.tracks(at);
        let mut env = Env { now: self.now, random: &mut self.random, talk: self.talk };
        let result = call(&mut self.hosts[at], &mut env);
        for party in std::mem::take(&mut self.hosts[at].deaths) {
            if party == Party::Controld {
                self.remotes.lose_host(self.now, at);
            }
            let told = self.engine.died((at, party));
            self.tell(told);
        }
        for (party, pid, post) in std::mem::take(&mut self.hosts[at].posts) {
            self.engine.post((at, party), pid, post);
        }
        // A new quorum client receives the current state.
        if !tracked && self.tracks(at) {
            let told = self.engine.quorum(at);
            self.tell(vec![((at, Party::Controld), told)]);
        }
        if self.hosts[at].panicked {
            self.crash(at);
        }
        self.hear(at);
        result
    }

    /// Applies a host's side effects and reports them to the invariant checker.
    fn hear(&mut self, at: usize) {
        for resource in std::mem::take(&mut self.hosts[at].started) {
            self.watch.started(self.now, at, &resource);
        }
        for report in std::mem::take(&mut self.hosts[at].reports) {
            self.watch.reported(&self.islands(), at, report);
            self.watch.happened();
        }
        for _ in 0..std::mem::take(&mut self.hosts[at].failed_stops) {
            self.watch.has_reason(at);
        }
        for client in std::mem::take(&mut self.hosts[at].acknowledged) {
            self.acknowledged(format!("change-{client}"));
        }
        for (node, order) in std::mem::take(&mut self.hosts[at].orders) {
            self.remotes.order(self.now, at, &node, order, &mut self.random);
        }
        for (begun, deed) in std::mem::take(&mut self.hosts[at].deeds) {
            self.switch(at, begun, deed);
        }
    }

    fn tracks(&mut self, at: usize) -> bool {
        self.hosts[at].controld().is_some_and(|side| side.tracks)
    }

    fn tell(&mut self, told: Vec<(Listener, Told)>) {
        for ((at, party), told) in told {
            if self.hosts[at].life.is_none() {
                continue;
            }
            let port = match told {
                Told::Quorum { .. } => Port::Quorum,
                _ => Port::Group(party),
            };
            let mut env = Env { now: self.now, random: &mut self.random, talk: self.talk };
            self.hosts[at].put(&mut env, port, Mail::Told(told));
        }
    }

    // --- host faults ---------------------------------------------------------------------------

    fn islands(&self) -> Vec<Option<usize>> {
        (0..self.hosts.len()).map(|at| self.engine.island_of(at)).collect()
    }

    fn regroup(&mut self, islands: Vec<Option<usize>>) {
        let running = self.running();
        self.regroup_from(islands, &running, None);
    }

    fn running(&self) -> Vec<BTreeSet<String>> {
        self.hosts.iter().map(|host| host.running.resources().clone()).collect()
    }

    /// Assigns new partitions. `running` lists each host's resources before the change, and
    /// `fenced` is the host whose fencing caused it.
    fn regroup_from(
        &mut self,
        islands: Vec<Option<usize>>,
        running: &[BTreeSet<String>],
        shot: Option<usize>,
    ) {
        let before = self.islands();
        let fencing: Vec<bool> = self.hosts.iter().map(Host::fences).collect();
        let change =
            Regrouping { before: &before, after: &islands, running, fencing: &fencing, shot };
        self.watch.regrouped(self.now, &change);
        self.watch.happened();
        let tracking: Vec<bool> = (0..self.hosts.len()).map(|at| self.tracks(at)).collect();
        let told = self.engine.regroup(islands, &tracking);
        self.tell(told);
    }

    fn boot(&mut self, at: usize) {
        if self.hosts[at].life.is_some() || !self.supplies[at].contains(&true) {
            return;
        }
        self.say(format!("n{} boots", at + 1));
        let mut islands = self.islands();
        islands[at] = Some(match self.has_fencing {
            true => self.sides[at],
            false => islands.iter().flatten().min().copied().unwrap_or(0),
        });
        self.regroup(islands);
        self.with_host(at, |host, env| host.boot(env));
    }

    fn crash(&mut self, at: usize) {
        self.goes_off(at, None);
    }

    /// Cuts a host's power. `fenced` is set if a device did so.
    fn goes_off(&mut self, at: usize, shot: Option<usize>) {
        if self.hosts[at].life.is_none() {
            return;
        }
        self.say(format!("n{} {}", at + 1, if shot.is_some() { "is off" } else { "crashes" }));
        self.look_for_changes(Some(at));
        let leads = self.hosts[at].fences();
        self.watch.agents_unheard(at, leads);
        let running = self.running();
        self.hosts[at].crash();
        self.remotes.lose_host(self.now, at);
        let mut islands = self.islands();
        islands[at] = None;
        self.regroup_from(islands, &running, shot);
    }

    /// Resets a host so quickly that the membership does not change.
    fn reset(&mut self, at: usize) {
        if self.hosts[at].life.is_none() {
            return;
        }
        self.say(format!("n{} is reset and back at once", at + 1));
        self.look_for_changes(Some(at));
        let leads = self.hosts[at].fences();
        self.watch.agents_unheard(at, leads);
        self.watch.happened();
        self.watch.has_reason(at);
        self.hosts[at].crash();
        self.remotes.lose_host(self.now, at);
        let tracking: Vec<bool> = (0..self.hosts.len()).map(|at| self.tracks(at)).collect();
        let told = self.engine.reset(at, &tracking);
        self.tell(told);
        self.with_host(at, |host, env| host.boot(env));
    }

    /// Powers a host on manually, unless it is being fenced.
    fn switch_on(&mut self, at: usize) {
        if self.supplies[at] == [false; 2] && self.touched[at] + HANDS_OFF <= self.now {
            self.supplies[at] = [true; 2];
        }
        if !self.is_being_fenced(at) {
            self.boot(at);
        }
    }

    /// Whether a device switched the host recently and the result may still be pending.
    fn is_being_fenced(&self, at: usize) -> bool {
        let touched = self.touched[at];
        touched > Time::ZERO
            && touched + HANDS_OFF > self.now
            && self.hosts.iter().any(Host::fences)
    }

    /// Applies a power action of an agent that started on host `by` at `begun`.
    fn switch(&mut self, by: usize, begun: Time, deed: Deed) {
        if deed.target >= self.hosts.len() {
            self.say(format!("{REMOTE} is switched {}", if deed.on { "on" } else { "off" }));
            return match deed.on {
                true => self.remotes.restore(REMOTE),
                false => self.remotes.cut(self.now, REMOTE),
            };
        }
        let Some(supplies) = self.supplies.get_mut(deed.target) else { return };
        let had_power = supplies.contains(&true);
        for (at, supply) in supplies.iter_mut().enumerate() {
            if deed.supply.is_none_or(|supply| supply == at) {
                *supply = deed.on;
            }
        }
        let has_power = supplies.contains(&true);
        self.touched[deed.target] = self.now;
        if !deed.on {
            let struck = &mut self.struck[deed.target];
            for (at, supply) in struck.iter_mut().enumerate() {
                *supply |= deed.supply.is_none_or(|supply| supply == at);
            }
            // One fencing switches both supplies, whatever they were before.
            let is_alive = self.hosts[deed.target].life.is_some();
            if !has_power && (is_alive || *struck == [true; 2]) {
                *struck = [false; 2];
                let islands = self.islands();
                self.watch.shot(&islands, by, begun, deed.target);
                self.goes_off(deed.target, Some(deed.target));
            }
        }
        if deed.on
            && !had_power
            && let Return::After(span) = self.returns[deed.target]
        {
            self.agenda.push((self.now + span, Plan::Boots(deed.target)));
        }
    }

    /// Freezes a host. With fencing, it drops out of the ring if `span` exceeds [`TOKEN`].
    fn freeze(&mut self, at: usize, span: Duration) {
        self.hosts[at].frozen_until = self.now + span;
        if self.has_fencing && span > TOKEN && self.hosts[at].life.is_some() {
            let mut islands = self.islands();
            islands[at] = Some(self.hosts.len() + at);
            self.regroup(islands);
            self.agenda.push((self.now + span, Plan::Thaws(at)));
        }
    }

    fn follow(&mut self, plan: Plan) {
        match plan {
            // A host that rejoined before the agent's result would receive its own fencing
            // notification and shut down permanently.
            Plan::Boots(at) if self.is_being_fenced(at) => {
                self.agenda.push((self.now + AGAIN, Plan::Boots(at)));
            }
            Plan::Boots(at) if self.supplies[at].contains(&true) => self.boot(at),
            Plan::Thaws(at)
                if self.hosts[at].life.is_some() && self.hosts[at].frozen_until <= self.now =>
            {
                let mut islands = self.islands();
                islands[at] = Some(self.sides[at]);
                self.regroup(islands);
            }
            Plan::Boots(_) | Plan::Thaws(_) => {}
        }
    }

    /// Partitions the network; `side` has each host's partition.
    fn part(&mut self, side: &[usize]) {
        self.say(format!("islands: {side:?}"));
        self.sides = side.to_vec();
        let islands = self.islands();
        // A frozen host stays isolated.
        let stands_still = |island: usize| island >= self.hosts.len();
        let parted = islands
            .iter()
            .zip(side)
            .map(|(old, side)| old.map(|old| if stands_still(old) { old } else { *side }))
            .collect();
        self.regroup(parted);
    }

    // --- event loop ----------------------------------------------------------------------------

    /// Keeps the guest node's power in sync with its virtual machine.
    fn guest_follows(&mut self) {
        let runs = |host: &Host| host.running.resources().contains(MACHINE);
        let is_on = self.hosts.iter().any(runs);
        if is_on == self.remotes.is_on(GUEST) {
            return;
        }
        self.say(format!("{GUEST} is {}", if is_on { "on" } else { "off" }));
        match is_on {
            true => self.remotes.restore(GUEST),
            false => self.remotes.cut(self.now, GUEST),
        }
    }

    /// Handles one event, or advances the time to the next. Returns false if none is due by
    /// `until`.
    fn step(&mut self, until: Time) -> bool {
        self.watch.is_now(self.now);
        if self.has_guest {
            self.guest_follows();
        }
        enum Choice {
            Plan(usize),
            Order,
            Mail(usize, Port),
            Due(usize),
            Remote,
        }
        let mut choices = Vec::new();
        let due = self.agenda.iter().position(|(at, _)| *at <= self.now);
        choices.extend(due.map(Choice::Plan));
        if self.engine.has_posts() {
            choices.push(Choice::Order);
        }
        for (at, host) in self.hosts.iter().enumerate().filter(|(_, host)| host.life.is_some()) {
            choices.extend(host.ready(self.now).into_iter().map(|port| Choice::Mail(at, port)));
            if host.is_due(self.now) {
                choices.push(Choice::Due(at));
            }
        }
        if self.remotes.next_event().is_some_and(|at| at <= self.now) {
            choices.push(Choice::Remote);
        }
        if choices.is_empty() {
            let alive = self.hosts.iter().filter(|host| host.life.is_some());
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
        let mark = match choices.swap_remove(pick) {
            Choice::Plan(at) => {
                let (_, plan) = self.agenda.swap_remove(at);
                self.follow(plan);
                3000
            }
            Choice::Order => {
                let told = self.engine.order(&mut self.random);
                let mark = told.len() as u64;
                self.tell(told);
                mark
            }
            Choice::Mail(at, port) => {
                if port == Port::ToScheduler {
                    self.watch.planned(self.now, &self.hosts[at].name);
                }
                self.with_host(at, |host, env| host.handle(env, port));
                1000 + at as u64
            }
            Choice::Due(at) => {
                self.with_host(at, Host::time_passes);
                2000 + at as u64
            }
            Choice::Remote => {
                if let Some((at, node, link, heard)) = self.remotes.step(self.now, &mut self.random)
                {
                    self.with_host(at, |host, env| host.hears_remote(env, &node, link, &heard));
                }
                4000
            }
        };
        self.trace.0 += 1;
        self.trace.1 =
            (self.trace.1 ^ mark ^ self.now.as_nanos()).wrapping_mul(0x0000_0100_0000_01b3);
        self.look();
        true
    }

    fn run_for(&mut self, span: Duration) {
        let until = self.now + span;
        while self.step(until) {}
    }

    /// Values of an attribute in a host's copy of the document, by node.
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
