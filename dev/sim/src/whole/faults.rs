//! Draws faults and commands, and applies those that last to the cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use base::Time;
use pacemaker::pacemakerd::Daemon;
use rand::RngExt;

use super::cluster::{Cluster, death};
use super::commands::{self, Setting};
use super::host_events::{self, HostEvent};
use super::machine::Condition;
use super::mix::{Cloned, Fencing, Mix, SERVICE, millis, pick, seconds};
use super::witness::State;
use crate::stack::admin;
use crate::stack::agents::AgentFault;
use crate::stack::document::{CLONED, REMOTE};
use crate::stack::host::Ailment;
use crate::world::{Network, SickLink};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    PowerCut(usize),
    Pause(usize),
    /// Nothing from these nodes reaches the others.
    Split {
        side: BTreeSet<usize>,
        is_one_way: bool,
    },
    /// Only these two nodes do not reach each other.
    Pair(usize, usize),
    /// Per thousand, on the preferred link.
    Loss(usize, u32),
    Witness(State),
    WitnessCut(usize),
    ConnectionReset(usize),
    VoterStopped(usize),
    DaemonKilled(usize, Daemon),
    /// One daemon answers no health check. If it still hangs at the end, it is killed by hand.
    DaemonAils(usize, Daemon, Ailment),
    EngineKilled(usize),
    /// SIGSTOP for all of Pacemaker.
    Frozen(usize),
    DiskHangs(usize),
    ClockStep(usize, i64),
    DevicesFail(usize),
    /// The fence agents on this node time out.
    DevicesHang(usize),
    /// Only its monitor notices.
    ServiceDies,
    Event(HostEvent),
    Agent(usize, &'static str, &'static str, AgentFault),
    RemoteCrash,
    Setting(Setting),
    /// The end of a setting that another command has preceded.
    Unset(Setting),
    PacemakerStopped(usize),
    /// An orderly stop. It does nothing while Pacemaker runs on the node.
    EngineStopped(usize),
    Refresh,
    Fence(usize),
    /// A change that affects no resource.
    Change,
}

/// A fault, its start and its end.
#[derive(Clone, Debug)]
pub(super) struct Planned {
    pub fault: Fault,
    pub from: Time,
    pub until: Time,
    /// The judge decides this at its start.
    pub may_harm: bool,
}

impl Planned {
    pub fn new(fault: Fault, from: Time, span: Duration) -> Planned {
        Planned { fault, from, until: from + span, may_harm: true }
    }

    /// Whether it is a state, and not a moment or a short outage.
    pub fn is_lasting(&self) -> bool {
        self.until.since(self.from) > seconds(10)
    }

    /// Whether the run may end it early.
    pub fn is_open_ended(&self) -> bool {
        self.is_lasting() && !matches!(self.fault, Fault::Frozen(_) | Fault::DiskHangs(_))
    }

    /// Moves its end, also where the host has a copy of that time.
    pub fn prolong(&mut self, cluster: &mut Cluster, span: Duration) {
        let copy = match self.fault {
            Fault::Frozen(at) => Some(&mut cluster.hosts[at].frozen_until),
            Fault::DiskHangs(at) => Some(&mut cluster.hosts[at].disk_busy_until),
            Fault::EngineStopped(at) => Some(&mut cluster.machines[at].engine_at),
            _ => None,
        };
        let until = self.until + span;
        copy.into_iter().filter(|it| **it == self.until).for_each(|it| *it = until);
        self.until = until;
    }
}

/// The families of faults. Each run uses only some, so that they meet more often.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Family {
    Power,
    Split,
    Sick,
    Restart,
    WitnessLost,
    Daemon,
    Host,
    Service,
    Maintenance,
    Standby,
    Command,
}

pub(super) fn families(mix: &Mix) -> Vec<Family> {
    use Family::*;
    let mut all = vec![Power, Daemon, Host, Service, Maintenance, Standby, Command];
    all.extend([Split, Split, Sick, Sick].iter().filter(|_| mix.nodes > 1));
    all.extend([Sick, Sick, Maintenance].iter().filter(|_| mix.may_exclude()));
    all.extend([Split, WitnessLost].iter().filter(|_| mix.has_witness() && mix.nodes > 2));
    all.extend(
        [Power, Split, Restart, Restart, WitnessLost, WitnessLost]
            .iter()
            .filter(|_| mix.has_witness()),
    );
    all
}

/// The families whose faults are states in which a cluster may be for days.
pub(super) fn is_state(family: Family) -> bool {
    matches!(family, Family::Maintenance | Family::Standby | Family::WitnessLost)
}

/// Faults hit the DC and the service's node more often than the others.
fn draw_node(cluster: &mut Cluster) -> usize {
    let special = match cluster.random.random_range(0..3) {
        0 => cluster.all().find(|at| cluster.hosts[*at].is_dc()),
        1 => cluster.all().find(|at| cluster.runs(*at, SERVICE)),
        _ => None,
    };
    special.unwrap_or_else(|| cluster.random.random_range(0..cluster.mix.nodes))
}

pub(super) fn draw(cluster: &mut Cluster, family: Family) -> Vec<Planned> {
    let (at, now, mix, token) =
        (draw_node(cluster), cluster.now(), cluster.mix, cluster.timeouts.token);
    let (all, random) = (cluster.all(), &mut cluster.random);
    let mut span = || {
        let (least, most) =
            pick(random, &[(200, 5000), (5000, 40_000), (40_000, 120_000), (120_000, 300_000)]);
        millis(random.random_range(least..most))
    };
    let spans: Vec<Duration> = all.clone().map(|_| span()).collect();
    let planned = |fault, after, span| Planned::new(fault, now + after, span);
    let during = |fault, span| vec![planned(fault, Duration::ZERO, span)];
    let (lasting, once) = (|fault| during(fault, spans[0]), |fault| during(fault, Duration::ZERO));
    let each = |fault: &dyn Fn(usize) -> Fault| -> Vec<Planned> {
        all.clone().flat_map(|at| during(fault(at), spans[at])).collect()
    };
    let alone = Fault::Split { side: [at].into(), is_one_way: false };
    match (family, random.random_range(0..8)) {
        (Family::Power, 0) => each(&Fault::PowerCut),
        // After the boot, only the engine starts.
        (Family::Power, 1) if mix.nodes > 1 => {
            [during(Fault::PowerCut(at), millis(200)), lasting(Fault::PacemakerStopped(at))]
                .concat()
        }
        (Family::Power, _) => lasting(Fault::PowerCut(at)),
        (Family::Split, 0) if mix.nodes > 2 => lasting(Fault::Pair(at, (at + 1) % mix.nodes)),
        (Family::Split, 1) => lasting(alone),
        (Family::Split, choice) => {
            let mut side = BTreeSet::from([at]);
            while side.len() < mix.nodes / 2 {
                side.insert(random.random_range(all.clone()));
            }
            lasting(Fault::Split { side, is_one_way: choice == 2 })
        }
        (Family::Sick, 0) => lasting(Fault::Loss(at, pick(random, &[10, 50, 200, 500]))),
        (Family::Sick, 1) => during(Fault::Pause(at), spans[0] / 4),
        (Family::Sick, choice) => {
            let fault = if choice < 4 { alone } else { Fault::Pause(at) };
            let bad = millis(token * random.random_range(80..180) / 100);
            let period = bad + millis(random.random_range(1500..6000));
            (0..pick(random, &[2, 2, 3, 6, 15]))
                .map(|count| planned(fault.clone(), period * count, bad))
                .collect()
        }
        (Family::Restart, 0) => once(Fault::ConnectionReset(at)),
        (Family::Restart, 1..4) => {
            during(Fault::Witness(State::Stopped), millis(random.random_range(100..1100)))
        }
        (Family::Restart, _) => {
            during(Fault::VoterStopped(at), millis(random.random_range(100..1100)))
        }
        (Family::WitnessLost, 0) => lasting(Fault::VoterStopped(at)),
        (Family::WitnessLost, 1..4) => lasting(Fault::Witness(pick(
            random,
            &[State::Off, State::Off, State::Stopped, State::Paused, State::ReadOnly],
        ))),
        (Family::WitnessLost, _) => lasting(Fault::WitnessCut(at)),
        (Family::Daemon, 0 | 5) => once(Fault::EngineKilled(at)),
        (Family::Daemon, 1) => lasting(Fault::Frozen(at)),
        // The members notice a silent DC only after a change of the CIB.
        (Family::Daemon, 2) => {
            let dc = all.clone().find(|at| cluster.hosts[*at].is_dc()).unwrap_or(at);
            let change = planned(Fault::Change, seconds(1), Duration::ZERO);
            [during(Fault::Frozen(dc), spans[0] + seconds(50)), vec![change]].concat()
        }
        (Family::Daemon, 3 | 4) => {
            use Ailment::*;
            let ailment = pick(random, &[Busy, Blocked, Blocked, Spinning]);
            during(
                Fault::DaemonAils(at, pick(random, &Daemon::ALL), ailment),
                spans[0] + seconds(30),
            )
        }
        (Family::Daemon, _) => once(Fault::DaemonKilled(at, pick(random, &Daemon::ALL))),
        (Family::Host, 0..2) => lasting(Fault::DiskHangs(at)),
        (Family::Host, 2 | 3) if mix.has_power_devices() => lasting(Fault::DevicesFail(at)),
        (Family::Host, 4) if mix.has_power_devices() => lasting(Fault::DevicesHang(at)),
        (Family::Host, 5 | 6) if mix.has_remote => lasting(Fault::RemoteCrash),
        (Family::Host, _) => once(Fault::ClockStep(at, pick(random, &[-36_000, -40, 40, 36_000]))),
        (Family::Service, 0) => each(&|at| Fault::Agent(at, SERVICE, "start", AgentFault::Fails)),
        (Family::Service, 1) if mix.cloned != Cloned::None => {
            let action = if mix.cloned == Cloned::Plain { "start" } else { "promote" };
            match random.random() {
                true => each(&|at| Fault::Agent(at, CLONED, action, AgentFault::Slow(seconds(15)))),
                false => lasting(Fault::Agent(at, CLONED, action, AgentFault::Fails)),
            }
        }
        (Family::Service, 2) if mix.may_migrate() => {
            let action = pick(random, &["migrate_to", "migrate_from"]);
            let how = pick(random, &[AgentFault::Fails, AgentFault::Hangs]);
            let mut faults = each(&|at| Fault::Agent(at, SERVICE, action, how));
            faults.push(planned(Fault::Setting(Setting::Standby(at)), millis(100), spans[0]));
            faults
        }
        (Family::Service, 2..5) => {
            let how = pick(
                random,
                &[AgentFault::Fails, AgentFault::Hangs, AgentFault::Slow(seconds(15))],
            );
            // Without fencing, a failed stop blocks the service until an administrator acts.
            let stop = if mix.fencing == Fencing::None { "start" } else { "stop" };
            lasting(Fault::Agent(at, SERVICE, pick(random, &["start", stop, stop, "monitor"]), how))
        }
        (Family::Service, 5 | 6) => once(Fault::Event(HostEvent::draw_crash(random, &mix))),
        (Family::Service, _) => once(Fault::ServiceDies),
        (Family::Maintenance, choice) => {
            let setting = pick(
                random,
                &[
                    Setting::Maintenance,
                    Setting::Maintenance,
                    Setting::Unmanaged,
                    Setting::OnlyMonitored,
                    Setting::NodeMaintenance(at),
                ],
            );
            let mut faults = lasting(Fault::Setting(setting));
            if choice == 0 {
                // The node returns only after the end of the maintenance.
                faults.push(planned(
                    Fault::PacemakerStopped(at),
                    seconds(2),
                    spans[0] + seconds(8),
                ));
                faults.push(planned(Fault::EngineStopped(at), seconds(8), spans[0] + seconds(2)));
            }
            faults
        }
        (Family::Standby, 0..3) => all
            .clone()
            .filter(|it| *it != at)
            .flat_map(|it| lasting(Fault::Setting(Setting::Standby(it))))
            .collect(),
        (Family::Standby, 3) => vec![
            planned(Fault::PacemakerStopped(at), Duration::ZERO, spans[0] + seconds(6)),
            planned(Fault::EngineStopped(at), seconds(6), spans[0]),
        ],
        (Family::Standby, 4 | 5) => lasting(Fault::PacemakerStopped(at)),
        (Family::Standby, _) => lasting(Fault::Setting(Setting::Standby(at))),
        (Family::Command, 0 | 1) if mix.fencing != Fencing::None => once(Fault::Fence(at)),
        (Family::Command, 2) => once(Fault::Refresh),
        (Family::Command, _) => lasting(Fault::Setting(pick(
            random,
            &[Setting::Disabled, Setting::InvalidParameter, Setting::Turn],
        ))),
    }
}

/// Draws everyday work on the hosts, or a crash. It begins after `delay`.
pub(super) fn draw_routine(cluster: &mut Cluster, delay: Duration) -> Vec<Planned> {
    let events = host_events::draw_routine(cluster, delay).into_iter();
    events.map(|(event, at)| Planned::new(Fault::Event(event), at, Duration::ZERO)).collect()
}

/// Does what a fault does only at its start.
pub(super) fn begin(cluster: &mut Cluster, planned: &Planned) {
    let now = cluster.now();
    match planned.fault {
        Fault::ConnectionReset(at) => cluster.witness.paths[at].reset(now, cluster.random.random()),
        Fault::DaemonKilled(at, daemon) if cluster.responds(at) => {
            cluster.with_pacemakerd(at, |it, env, host| it.kill(env, host, daemon))
        }
        Fault::EngineKilled(at) if cluster.responds(at) => death::kill(cluster, at),
        Fault::DaemonAils(at, daemon, ailment) if cluster.responds(at) => {
            cluster.with_host(at, |host, _| host.afflict(daemon, ailment))
        }
        Fault::EngineStopped(at) => stop_engine(cluster, at, planned.until),
        Fault::Frozen(at) if cluster.responds(at) => cluster.hosts[at].frozen_until = planned.until,
        Fault::DiskHangs(at) => cluster.hosts[at].disk_busy_until = planned.until,
        Fault::ClockStep(at, step) => cluster.hosts[at].clock.step(step),
        Fault::ServiceDies => {
            cluster.hosts.iter_mut().for_each(|host| _ = host.running.kill(SERVICE))
        }
        Fault::Event(event) => event.happen(cluster),
        Fault::RemoteCrash => cluster.remotes.power_off(now, REMOTE),
        Fault::Setting(setting) => setting.set(cluster, true),
        Fault::Unset(setting) => setting.set(cluster, false),
        Fault::Refresh => commands::refresh(cluster),
        Fault::Fence(target) => {
            if let Some(at) = commands::terminal(cluster).filter(|at| cluster.is_quorate(*at)) {
                cluster.with_host(at, |host, env| admin::fence(host, env, target, "reboot", false));
            }
        }
        Fault::Change => {
            if let Some(at) = commands::terminal(cluster) {
                cluster.with_host(at, |host, env| admin::change(host, env, now.as_millis()));
            }
        }
        _ => {}
    }
}

fn stop_engine(cluster: &mut Cluster, at: usize, until: Time) {
    let machine = &cluster.machines[at];
    if machine.is_awake() && machine.has_stopped_cleanly && cluster.engine(at).is_some() {
        cluster.world.leave(at);
        cluster.end_engine(at);
        (cluster.machines[at].sbd, cluster.machines[at].engine_at) = (None, until);
    }
}

/// Returns the administrator's next command, if there is one.
pub(super) fn end(cluster: &mut Cluster, fault: &Fault) -> Option<Planned> {
    match *fault {
        Fault::RemoteCrash => cluster.remotes.power_on(REMOTE),
        Fault::EngineStopped(at) if cluster.machines[at].has_stopped_cleanly => {
            cluster.machines[at].engine_at = cluster.now()
        }
        Fault::DaemonAils(at, daemon, ailment) => {
            cluster.with_pacemakerd(at, |it, env, host| it.cure(env, host, daemon, ailment))
        }
        Fault::Setting(setting) => {
            // The manual advises a refresh before the end of maintenance.
            let is_maintenance = matches!(
                setting,
                Setting::Maintenance | Setting::NodeMaintenance(_) | Setting::Unmanaged
            );
            if is_maintenance && cluster.random.random_bool(0.7) {
                commands::refresh(cluster);
                let from = cluster.now() + millis(cluster.random.random_range(1..2000));
                return Some(Planned::new(Fault::Unset(setting), from, Duration::ZERO));
            }
            setting.set(cluster, false);
        }
        _ => {}
    }
    None
}

/// Puts the outside into the state that these faults cause together.
pub(super) fn apply(cluster: &mut Cluster, active: &[Planned]) {
    let (mut network, mut witness) = (Network::good(cluster.hosts.len()), State::Running);
    cluster.hosts.iter_mut().for_each(|host| host.running.clear_faults());
    for Planned { fault, .. } in active {
        match *fault {
            Fault::Split { ref side, is_one_way } => {
                for outside in cluster.all().filter(|it| !side.contains(it)) {
                    for &inside in side {
                        network.blocked[inside][outside] = true;
                        network.blocked[outside][inside] |= !is_one_way;
                    }
                }
            }
            Fault::Pair(a, b) => (network.blocked[a][b], network.blocked[b][a]) = (true, true),
            Fault::Loss(node, loss) => {
                network.sick = Some(SickLink {
                    node,
                    link: cluster.mix.links - 1,
                    loss: [loss; 2],
                    ..SickLink::default()
                });
            }
            Fault::Witness(state) if witness != State::Off => witness = state,
            Fault::Agent(at, resource, action, how) => {
                cluster.hosts[at].running.set_fault(resource, action, Some(how))
            }
            _ => {}
        }
    }
    cluster.world.network = network;
    cluster.witness.set_state(cluster.now(), witness);
    for at in cluster.all() {
        let has = |fault: fn(usize) -> Fault| active.iter().any(|it| it.fault == fault(at));
        cluster.witness.paths[at].is_cut = has(Fault::WitnessCut);
        cluster.world.nodes[at].disk_hangs = has(Fault::DiskHangs);
        cluster.hosts[at].devices_hang = has(Fault::DevicesHang);
        let is_cut_off = has(Fault::DevicesFail) || has(Fault::DevicesHang);
        let failing = cluster.mix.devices(&cluster.timeouts).into_iter().filter(|_| is_cut_off);
        cluster.hosts[at].unreachable_devices = failing.map(|it| it.id).collect();
        let condition = Condition {
            is_unplugged: has(Fault::PowerCut),
            is_paused: has(Fault::Pause),
            is_stopped: has(Fault::PacemakerStopped),
            lacks_voter: has(Fault::VoterStopped),
        };
        cluster.set_condition(at, condition);
    }
}
