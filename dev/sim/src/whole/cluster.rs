//! The event loop, which connects the parts of each node. `units` starts and ends them.

pub(super) mod death;
mod stop_warnings;
mod units;
#[cfg(test)]
mod wrap_tests;

use std::collections::BTreeMap;

use base::{CrmExit, NodeId, Time};
use corosync::engine::{Engine, ServiceId};
use corosync_client::{cfg, votequorum};
use corosync_conf::timeouts::Timeouts;
use corosync_conf::timing::Timing;
use health::{ANSWER_KEY, Verdict};
use pacemaker::controld::output::{Output as ControldOutput, Removal};
use pacemaker::pacemakerd::Daemon as Child;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use witness::voter::DesiredState;

use super::coverage::Rare;
use super::findings::Findings;
use super::groups::Groups;
use super::machine::{Condition, Machine, Setup, Units};
use super::mix::{Mix, Older, Votes, millis, pick};
use super::pacemakerd::Pacemakerd;
use super::tcp::Path;
use super::witness::Witness;
use crate::counters::Counters;
use crate::engine::map_of;
use crate::node::Policy;
use crate::rule::Rule;
use crate::stack::engine::Daemon;
use crate::stack::host::{Env, Host, Port, Queued};
use crate::stack::remotes::Remotes;
use crate::stack::steps::Step;
use crate::transport::Links;
use crate::world::World;

/// Why a node has lost its power.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    Fault,
    Device,
    Sbd,
    Panic,
}

/// What has happened on a host, for the judge.
#[derive(Debug)]
pub(super) enum Event {
    Booted,
    Reset(Cause),
    PacemakerStarted,
    /// Its fence agent acts on this host.
    Fences(usize),
    /// Its fencer reports that this host is fenced.
    ReportsFenced(usize),
    /// An agent has begun to start this resource.
    Starts(String),
    /// An agent has done this action on this resource.
    Acted(String, String),
    /// Its executor takes this step for this resource.
    Executor(String, Step),
    StopFailed,
    /// Its engine has died. For each recipient of the report: when the first copy arrives.
    EngineDied(BTreeMap<usize, Option<Time>>),
    /// Its engine has accepted a report against this host, and ends this ring.
    AcceptsReport(usize, totem::RingId),
    /// Its controller has asked for the end of this host's engine.
    RemovesDc(usize),
    /// Its pacemakerd has killed this daemon because of the health checks.
    KillsDaemon(Child),
    /// Its controller has exited with this status.
    Exited(i32),
    Acknowledged(u64),
    /// An administrator has changed a setting in its CIB.
    SettingChanged,
    /// Which one, and to which value.
    Sets(super::setting::Setting, bool),
    Scheduled,
    /// A job does something that may stop or move a service.
    JobActs,
    /// Its engine has loaded another node list or quorum device.
    VotesChanged,
}

#[derive(Clone, Copy)]
enum Source {
    Host(usize),
    Voter(usize),
    Locks(usize),
    Witness,
    Remote,
}

pub(super) struct Cluster {
    /// A job can change its votes, and remove the last host from its nodes.
    pub mix: Mix,
    /// Whether a driver runs real jobs.
    pub has_jobs: bool,
    /// The driver must run before time passes.
    has_driver_event: bool,
    pub timeouts: Timeouts,
    pub setups: Vec<Setup>,
    pub random: StdRng,
    verbose: bool,
    pub world: World,
    pub hosts: Vec<Host>,
    pub machines: Vec<Machine>,
    pub groups: Groups,
    pub witness: Witness,
    pub remotes: Remotes,
    /// When the remote node boots by itself, like the others, because its reboot was interrupted.
    remote_boots_at: Option<Time>,
    pub events: Vec<(usize, Event)>,
    pub found: Findings,
}

impl Cluster {
    /// The nodes boot within the first seconds.
    pub fn new(mix: Mix, mut random: StdRng, verbose: bool) -> Cluster {
        let conf = mix.conf();
        let (timeouts, map) = (Timeouts::of_conf(&conf), map_of(&conf.text()));
        let mut world = World::new(
            random.random(),
            mix.nodes,
            Timing::read(&map, mix.nodes).ring_config(60_000),
        );
        world.link(Links { count: mix.links, policy: knet::Policy::Passive, encrypted: false });
        world.conf = Some(map);
        for node in &mut world.nodes {
            (node.policy, node.verbose) =
                (if mix.excludes { Policy::Exclude } else { Policy::Report }, verbose);
        }
        if let Older::Node(at) = mix.older {
            world.nodes[at].policy = Policy::None;
        }
        let derived = mix.earlier_token_ms.map_or(timeouts, Timeouts::of_token);
        let document = mix.document(&derived);
        let watchdog_s = mix.has_sbd().then_some(derived.watchdog_s);
        let desired = DesiredState::read(&conf.text(), vec![0], watchdog_s.unwrap_or(0))
            .expect("the generated device is valid");
        let setup = Setup {
            units: Units::Enabled,
            votes: (mix.nodes, mix.votes),
            has_mixed_votes: false,
            device: desired.wanted().map(|it| it.device.clone()),
            desired,
            are_files_final: true,
            watchdog_s,
        };
        let host = |at| {
            let mut host = Host::new(at, mix.nodes, document.clone(), true);
            host.minority_may_have_quorum = mix.votes == Votes::Lms;
            host.sbd = Some(setup.sbd());
            host
        };
        let paths = (0..mix.nodes)
            .map(|at| Path::new(at, millis(pick(&mut random, &[1, 1, 5, 40]))))
            .collect();
        let machine =
            |_| Machine::off(Time::from_millis(random.random_range(0..2000)), Condition::default());
        Cluster {
            machines: (0..mix.nodes).map(machine).collect(),
            hosts: (0..mix.nodes).map(host).collect(),
            setups: vec![setup; mix.nodes],
            witness: Witness::new(paths, millis(pick(&mut random, &[2, 20, 400])), verbose),
            mix,
            has_jobs: false,
            has_driver_event: false,
            timeouts,
            random,
            verbose,
            world,
            groups: Groups::default(),
            remotes: Remotes::default(),
            remote_boots_at: None,
            events: Vec::new(),
            found: Findings::default(),
        }
    }

    /// Call it before the first node boots.
    pub fn start_near_wraps(&mut self, seed: u64) {
        let counters = Counters::draw(&mut StdRng::seed_from_u64(seed));
        self.log(format_args!("{counters:x?}"));
        self.world.nodes.iter_mut().for_each(|node| node.set_counters(counters));
        self.hosts.iter_mut().for_each(|host| host.counters = Some(counters));
    }

    pub fn now(&self) -> Time {
        self.world.now()
    }

    pub fn all(&self) -> std::ops::Range<usize> {
        0..self.hosts.len()
    }

    pub fn log(&self, text: impl std::fmt::Display) {
        if self.verbose {
            crate::log(self.now(), format_args!("-- {text}"));
        }
    }

    pub fn engine(&self, at: usize) -> Option<&Engine> {
        Some(&self.world.nodes[at].services.as_ref()?.core)
    }

    pub fn is_quorate(&self, at: usize) -> bool {
        self.engine(at).is_some_and(Engine::is_quorate)
    }

    pub fn verdicts(&self, at: usize) -> &[Verdict] {
        self.world.nodes[at].monitor.as_ref().map_or(&[], |it| it.verdicts())
    }

    /// Whether Pacemaker runs on a host, and is not frozen.
    pub fn responds(&self, at: usize) -> bool {
        self.machines[at].is_awake()
            && self.hosts[at].frozen_until <= self.now()
            && self.hosts[at].document().is_some()
    }

    /// Whether all of Pacemaker is frozen on a host, or one of its daemons hangs.
    pub fn hangs(&self, at: usize) -> bool {
        let host = &self.hosts[at];
        host.frozen_until > self.now() || Child::ALL.into_iter().any(|it| host.hangs(it))
    }

    pub fn runs(&self, at: usize, resource: &str) -> bool {
        self.hosts[at].running.resources().contains(resource)
    }

    /// What votequorum on a host says about a node.
    pub fn votes(&mut self, at: usize, node: NodeId) -> Option<votequorum::Info> {
        let now = self.now();
        let conn = self.world.with_services(at, |it| {
            let conn = it.connect(now, ServiceId::Votequorum);
            it.request(now, conn, &votequorum::info_request(node));
            it.disconnect(conn);
            conn
        })?;
        votequorum::parse_info(&self.world.with_services(at, |it| it.responses.remove(&conn))??)
            .ok()
    }

    /// Handles one event, or lets the engines run until the next. Returns false at `until`.
    pub fn step(&mut self, until: Time) -> bool {
        self.all().for_each(|at| self.pass_engine_events(at));
        if self.mix.has_sbd() {
            self.all().for_each(|at| stop_warnings::deliver(self, at));
        }
        let (now, next) = (self.now(), self.next_event());
        if std::mem::take(&mut self.has_driver_event) {
            return true;
        }
        let Some((_, source)) = next.filter(|(time, _)| *time <= now) else {
            self.world.run_until(next.map_or(until, |(time, _)| time.min(until)).max(now));
            self.found.now = self.now();
            return now < until;
        };
        match source {
            Source::Host(at) => self.step_host(at),
            Source::Voter(at) => self.step_voter(at),
            Source::Locks(at) => {
                let locks = self.machines[at].locks.as_mut();
                self.world.with_services(at, |engine| {
                    locks.into_iter().for_each(|it| it.step(now, engine))
                });
            }
            Source::Witness => self.witness.step(now),
            Source::Remote => {
                if let Some((at, node, link, event)) = self.remotes.step(now, &mut self.random) {
                    let entry = Queued::Link(node, link, event);
                    self.with_host(at, |host, env| host.put(env, Port::FromRemote, entry));
                }
            }
        }
        true
    }

    fn next_event(&self) -> Option<(Time, Source)> {
        let mut next: Option<(Time, Source)> = None;
        let mut consider = |time: Option<Time>, source| {
            if let Some(time) = time.filter(|time| next.is_none_or(|it| *time < it.0)) {
                next = Some((time, source));
            }
        };
        for (at, machine) in self.machines.iter().enumerate().filter(|(_, it)| it.is_awake()) {
            consider(self.hosts[at].next_event(), Source::Host(at));
            consider(
                machine.voter.as_ref().and_then(|it| it.next_event(&self.witness.paths[at])),
                Source::Voter(at),
            );
            consider(machine.locks.as_ref().and_then(|it| it.next_event()), Source::Locks(at));
        }
        consider(self.witness.next_event(), Source::Witness);
        consider(self.remotes.next_event(), Source::Remote);
        next
    }

    fn step_host(&mut self, at: usize) {
        let (now, host) = (self.now(), &self.hosts[at]);
        let ports = host.ready(now);
        let choice = self.random.random_range(0..ports.len() + usize::from(host.is_due(now)));
        let Some(&port) = ports.get(choice) else {
            return self.with_host(at, Host::handle_timeout);
        };
        self.events.extend((port == Port::ToScheduler).then_some((at, Event::Scheduled)));
        self.with_host(at, |host, env| host.handle(env, port));
    }

    fn step_voter(&mut self, at: usize) {
        let host = &self.hosts[at];
        let mut env = Env {
            now: self.now(),
            clock: host.clock,
            random: &mut self.random,
            verbose: self.verbose,
        };
        if let Some(voter) = &mut self.machines[at].voter {
            voter.set_mixed_votes(env.now, self.setups[at].has_mixed_votes);
            voter.step(&mut env, &mut self.world, host, &mut self.witness.paths[at]);
        }
    }

    fn pass_engine_events(&mut self, at: usize) {
        let now = self.now();
        while let Some(services) = &mut self.world.nodes[at].services {
            if services.has_exited {
                death::report(self, at);
                return self.end_engine(at);
            } else if services.events.is_empty() {
                return;
            }
            for (conn, bytes) in std::mem::take(&mut services.events) {
                let machine = &mut self.machines[at];
                if let Some(voter) = machine.voter.as_mut().filter(|it| it.engine == conn) {
                    voter.on_engine_event(now, &bytes);
                    self.step_voter(at);
                } else if let Some(locks) =
                    machine.locks.as_mut().filter(|it| it.conns.contains(&conn))
                {
                    locks.on_engine_event(now, conn, &bytes);
                } else if let Some(inbox) = machine.member.as_mut().filter(|it| it.conn == conn) {
                    inbox.events.push_back(bytes);
                    self.has_driver_event = true;
                } else if let Some((port, event)) =
                    self.groups.receive(at, conn, &bytes, &mut self.found)
                {
                    self.call(at, |_, host, env| host.put(env, port, Queued::Engine(event)));
                }
            }
        }
    }

    fn call<T>(
        &mut self,
        at: usize,
        call: impl FnOnce(&mut Machine, &mut Host, &mut Env<'_>) -> T,
    ) -> T {
        let (now, host) = (self.now(), &mut self.hosts[at]);
        let mut env =
            Env { now, clock: host.clock, random: &mut self.random, verbose: self.verbose };
        call(&mut self.machines[at], host, &mut env)
    }

    /// Calls into Pacemaker's daemons, and applies the effects to the rest of the cluster.
    pub fn with_host<T>(
        &mut self,
        at: usize,
        call: impl FnOnce(&mut Host, &mut Env<'_>) -> T,
    ) -> T {
        let result = self.call(at, |_, host, env| call(host, env));
        self.apply_effects(at);
        result
    }

    pub fn with_pacemakerd(
        &mut self,
        at: usize,
        call: impl FnOnce(&mut Pacemakerd, &mut Env<'_>, &mut Host),
    ) {
        self.call(at, |machine, host, env| {
            machine.pacemakerd.as_mut().map(|it| call(it, env, host))
        });
        self.apply_effects(at);
    }

    fn apply_effects(&mut self, at: usize) {
        use std::mem::take;
        let (now, host) = (self.now(), &mut self.hosts[at]);
        host.update_deadline();
        let acted =
            host.running.take_actions().into_iter().map(|(action, id)| Event::Acted(action, id));
        let steps = host.running.steps.take().into_iter().map(|(id, it)| Event::Executor(id, it));
        let events = steps
            .chain(acted)
            .chain(host.exit_code.map(Event::Exited))
            .chain(host.started.drain(..).map(Event::Starts))
            .chain(host.fenced_hosts.drain(..).map(Event::ReportsFenced))
            .chain(host.acknowledged.drain(..).map(Event::Acknowledged))
            .chain((take(&mut host.failed_stops) > 0).then_some(Event::StopFailed));
        self.events.extend(events.map(|it| (at, it)));
        let killed = self.machines[at].pacemakerd.iter_mut().flat_map(|it| it.killed.drain(..));
        self.events.extend(killed.map(|child| (at, Event::KillsDaemon(child))));
        self.found.reach(Rare::FencingFailed, host.reports.drain(..).any(|it| !it.is_good));
        host.errors.drain(..).for_each(|what| self.found.report(Rule::DaemonCrashed, what));
        for (node, action) in host.remote_requests.drain(..) {
            self.remotes.handle_request(now, at, &node, action, &mut self.random);
        }
        if !host.cpg_requests.is_empty() {
            let requests = host.cpg_requests.drain(..);
            self.world.with_services(at, |engine| {
                requests.for_each(|it| self.groups.request(now, engine, at, it))
            });
        }
        for request in take(&mut host.engine_requests) {
            self.ask_engine(at, request);
        }
        for daemon in take(&mut self.hosts[at].deaths) {
            if daemon == Daemon::Controld {
                self.remotes.lose_host(now, at);
            }
            self.world.with_services(at, |engine| self.groups.disconnect(engine, at, daemon));
            self.with_pacemakerd(at, |it, env, host| it.on_death(env, host, daemon));
        }
        for (_, action) in take(&mut self.hosts[at].power_actions) {
            self.switch(at, action);
        }
        match self.machines[at].pacemakerd.as_ref().and_then(|it| it.exit) {
            _ if self.hosts[at].panicked => self.reset(at, Cause::Panic),
            Some(CrmExit::Ok) => self.end_pacemaker(at, true),
            Some(_) => self.end_engine(at),
            None => {}
        }
    }

    /// Performs the controller's outputs that need the engine.
    fn ask_engine(&mut self, at: usize, request: ControldOutput) {
        let now = self.now();
        match request {
            ControldOutput::SilentDc(dc) => self.machines[at].keys.silent_dc = dc,
            ControldOutput::SilentNodes(names) => self.machines[at].keys.silent_nodes = names,
            ControldOutput::Drain(answer) => {
                self.world.with_services(at, |engine| match answer {
                    Some(it) => engine.core.map_mut().put(ANSWER_KEY, it.format().as_str().into()),
                    None => _ = engine.core.map_mut().delete(ANSWER_KEY),
                });
            }
            ControldOutput::FenceDc(removal) => {
                match removal.decide(|node| self.votes(at, node)) {
                    Ok(text) => self.log(format_args!("n{}: {text}", at + 1)),
                    Err(why) => return self.log(format_args!("n{}: {why}", at + 1)),
                }
                self.events.push((at, Event::RemovesDc(removal.node.0 as usize - 1)));
                self.world.with_services(at, |engine| {
                    let conn = engine.connect(now, ServiceId::Cfg);
                    engine.send(conn, cfg::kill_request(removal.node, Removal::REASON));
                    engine.disconnect(conn);
                });
            }
            _ => {}
        }
    }
}
