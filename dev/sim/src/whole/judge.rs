//! Checks the rules: those about one moment after every event, and those with a time limit in
//! rounds.
//!
//! A ring is *calm* if it has quorum, has dealt with all faults so far, and has nothing to do. Only
//! a new fault justifies an action then.

use std::time::Duration;

use base::Time;
use pacemaker::controld::fsm::State;

use super::availability::{Availability, STATUS_TIME};
use super::behaviours::{self, Round};
use super::changes::Changes;
use super::cluster::{Cause, Cluster, Event};
use super::commands::is_unmanaged;
use super::coverage::{Exception, Rare};
use super::delays::{limit, recovery_time};
use super::driver::Judged;
use super::facts::{
    Claim, Facts, Nodes, claim, configuration, has_joined, membership_time, names, ring_of,
};
use super::faults::{Fault, Planned};
use super::fencing::{FencingRules, unheard};
use super::goals::{Goal, Need};
use super::mix::{FOLLOWER, Fencing, NoQuorum, SERVICE, Votes, millis, seconds};
use super::obstacles::places;
use super::past::Past;
use super::witness::State as WitnessState;
use crate::rule::Rule;
use crate::stack::check::{difference, promoted};
use crate::stack::document::{CLONED, FAR};
use crate::stack::host::Ailment;

/// systemd restarts a unit after a second.
const SHORT_RESTART: Duration = millis(1100);
/// An action's timeout, and `failure-timeout`.
const FAILURE_TIME: Duration = seconds(55);
/// A DC that has gained quorum waits 5 s before it schedules.
const IDLE_TIME: Duration = seconds(6);
/// Limits on the scheduler's runs and on the starts within [`RATE_WINDOW`].
const RUNS_MAX: usize = 60;
const STARTS_MAX: usize = 30;
const RATE_WINDOW: Duration = seconds(10);

const NO_FENCING: Exception = Exception { rule: Rule::ActiveTwice, when: "fencing is off" };
const FORKED: Exception = Exception {
    rule: Rule::ActiveTwice,
    when: "with `no-quorum-policy=ignore`, a fenced node has booted into a split",
};
const SPLIT_LOCK: Exception =
    Exception { rule: Rule::LockedTwice, when: "`two_node` without fencing" };
const LATE_LOCK: Exception = Exception {
    rule: Rule::LockedTwice,
    when: "a holder that is not fenced has two changes of the membership to release it",
};
const FAILED_STOP: Exception =
    Exception { rule: Rule::RunsWithoutQuorum, when: "a stop may have failed in that ring" };

const RETURNS: Exception = Exception {
    rule: Rule::RestartedForNothing,
    when: "its failure expires on the node to which `shutdown-lock` ties a colocated service",
};
const LOST_USER: Exception = Exception {
    rule: Rule::RunsWithoutQuorum,
    when: "an order constraint stops it after a resource on a lost node",
};

pub(super) struct Judge {
    fencing: FencingRules,
    availability: Availability,
    changes: Changes,
    behaviours: Vec<Box<dyn behaviours::Rules>>,
    /// The last start or end of a fault that may do harm.
    disturbed: Time,
    /// Likewise, but a node that boots again and again counts only once.
    steady_since: Time,
    /// The nodes that have booted, and those that have started Pacemaker, since the last fault.
    booted: Nodes,
    started: Nodes,
    goals: Vec<Goal>,
    past: Past,
    /// The last failure of an agent.
    failed_at: Time,
    /// The end of the last restart of the witness or a client.
    restarted: Time,
    /// When a daemon was last killed or frozen.
    daemon_failed: Option<Time>,
    /// The ends of short pauses and outages, each with its node.
    stumbles: Vec<(usize, Time)>,
    /// With `no-quorum-policy=ignore`, a fenced node has booted into a split. Its partition may
    /// count the others as fenced from an earlier time, as in Pacemaker.
    has_forked: bool,
    /// Whether Pacemaker had joined on all nodes when they last were in one ring.
    was_joined: bool,
    idle: Option<(Nodes, Time)>,
    calm: Option<Nodes>,
    runs: Vec<Time>,
    starts: Vec<Time>,
}

/// Whether a node that boots finds a split. Packet loss can cause one, too.
fn finds_split(cluster: &Cluster, booted: usize) -> bool {
    let others = || cluster.all().filter(|at| *at != booted && cluster.responds(*at));
    cluster.world.network.blocked.iter().any(|it| it.contains(&true))
        || others().any(|at| others().any(|other| !ring_of(cluster, at).contains(&other)))
}

/// Records an event, and returns how many the last [`RATE_WINDOW`] has had.
fn rate(times: &mut Vec<Time>, now: Time) -> usize {
    times.retain(|at| now.since(*at) < RATE_WINDOW);
    times.push(now);
    times.len()
}

impl Judge {
    pub fn new(nodes: usize, goals: Vec<Goal>) -> Judge {
        Judge {
            fencing: FencingRules::new(nodes),
            availability: Availability::new(goals.clone()),
            changes: Changes::default(),
            behaviours: behaviours::all(),
            disturbed: Time::ZERO,
            steady_since: Time::ZERO,
            booted: Nodes::new(),
            started: Nodes::new(),
            goals,
            past: Past::default(),
            failed_at: Time::ZERO,
            restarted: Time::ZERO,
            daemon_failed: None,
            stumbles: Vec::new(),
            has_forked: false,
            was_joined: false,
            idle: None,
            calm: None,
            runs: Vec::new(),
            starts: Vec::new(),
        }
    }

    pub fn is_calm(&self) -> bool {
        self.calm.is_some()
    }

    /// Whether `ServiceDown` is in force.
    pub fn is_due(&self) -> bool {
        self.availability.is_due
    }

    /// Whether some service runs or could run.
    pub fn expects_service(&self, cluster: &Cluster) -> bool {
        self.availability.expects_service(cluster, &Facts::read(cluster), &self.past)
    }

    /// Whether all rules have had their time since the last fault, and have passed.
    pub fn has_judged(&self, cluster: &Cluster) -> bool {
        cluster.now().since(self.steady_since) > recovery_time(cluster) + STATUS_TIME
            && !self.availability.owes()
    }

    /// Whether the time for a complete recovery is over.
    pub fn is_overdue(&self, cluster: &mut Cluster) -> bool {
        let (waited, all) = (cluster.now().since(self.steady_since), cluster.all().collect());
        waited > limit(cluster, &self.past, Rule::NotRecovered, &all, None, waited)
    }

    pub fn past(&self) -> &Past {
        &self.past
    }

    pub fn disturb(&mut self, now: Time) {
        (self.disturbed, self.steady_since, self.idle, self.calm) = (now, now, None, None);
        self.booted.clear();
        self.started.clear();
    }

    /// A failed action justifies a recovery, but does not give it more time.
    fn follow_failures(&mut self, cluster: &Cluster) {
        let failures = cluster.hosts.iter().flat_map(|it| it.running.failures());
        if let Some(at) = failures.map(|it| it.2).max().filter(|at| *at > self.failed_at) {
            (self.failed_at, self.idle, self.calm) = (at, None, None);
        }
    }

    fn may_return_to_follower(&self, cluster: &Cluster) -> bool {
        let follower = Goal::Runs(FOLLOWER, Some(Need::With(SERVICE)));
        let has_just_expired = |at: usize| {
            let mut failures = cluster.hosts[at].running.failures();
            failures.any(|it| it.0 == SERVICE && cluster.now().since(it.2) <= FAILURE_TIME)
        };
        cluster.mix.expires
            && cluster.mix.shutdown_lock
            && cluster.all().any(|at| self.past.may_lock(follower, at) && has_just_expired(at))
    }

    /// Call it at the start of a fault. Returns whether the fault, and its end, may do harm.
    pub fn on_fault(&mut self, cluster: &mut Cluster, planned: &Planned) -> bool {
        let now = cluster.now();
        self.fencing.on_fault(cluster, &planned.fault);
        self.past.on_fault(now, &planned.fault);
        self.behaviours.iter_mut().for_each(|it| it.on_fault(cluster, planned));
        let stumbling = match planned.fault {
            Fault::Pause(at) => Some(at),
            Fault::Split { ref side, .. } if side.len() == 1 => side.first().copied(),
            _ => None,
        };
        if cluster.mix.may_exclude() && !planned.is_open_ended() {
            self.stumbles.extend(stumbling.map(|at| (at, planned.until)));
        }
        let is_harmless = match planned.fault {
            Fault::Change | Fault::DaemonAils(_, _, Ailment::Busy) => true,
            Fault::Event(event) => event.is_harmless(),
            Fault::DaemonKilled(..) | Fault::DaemonAils(..) | Fault::Frozen(_) => {
                self.daemon_failed = self.daemon_failed.max(Some(planned.until));
                false
            }
            Fault::Witness(WitnessState::Stopped)
            | Fault::VoterStopped(_)
            | Fault::ConnectionReset(_) => {
                let is_alone = now.since(self.restarted) > millis(cluster.timeouts.witness);
                self.restarted = self.restarted.max(planned.until);
                let is_needed =
                    self.calm.as_ref().is_some_and(|it| claim(cluster, it) == Claim::Perhaps);
                let state = if let Fault::Witness(_) = planned.fault {
                    Rare::WitnessRestart
                } else {
                    Rare::ClientRestart
                };
                cluster.found.reach(state, is_needed);
                let has_leases = cluster.all().all(|at| cluster.mix.has_leases(at));
                has_leases
                    && is_alone
                    && self.is_calm()
                    && planned.until.since(now) <= SHORT_RESTART
            }
            _ => false,
        };
        if !is_harmless {
            self.disturb(now);
        }
        !is_harmless
    }

    pub fn judged(&self, cluster: &Cluster) -> Judged {
        let (goal, all) = (Goal::of(SERVICE), cluster.all().collect());
        // The last round was half a second ago.
        let is_owed = self.availability.owes_goal(goal) && !goal.is_met(cluster, &all);
        Judged {
            is_calm: self.is_calm(),
            owing: if is_owed { places(cluster, &self.past, &all, goal) } else { Nodes::new() },
            has_unwatched: cluster.all().any(|at| self.past.may_be_unwatched(cluster, at)),
        }
    }

    pub fn check_events(&mut self, cluster: &mut Cluster) {
        let now = cluster.now();
        for (at, event) in std::mem::take(&mut cluster.events) {
            self.follow_failures(cluster);
            self.past.on_event(at, &event);
            self.fencing.on_event(cluster, &self.past, at, &event);
            self.behaviours.iter_mut().for_each(|it| it.on_event(cluster, at, &event));
            let is_calm = self.calm.as_ref().is_some_and(|it| it.contains(&at));
            let name = &cluster.hosts[at].name;
            self.has_forked |= matches!(event, Event::Booted)
                && cluster.mix.no_quorum == NoQuorum::Ignore
                && cluster.mix.nodes > 2
                && finds_split(cluster, at);
            match event {
                Event::Acted(action, id) if is_calm && action == "stop" && id != FAR => {
                    let what = format!("{name} stops {id} without a cause");
                    let may_return = id == SERVICE && self.may_return_to_follower(cluster);
                    match cluster.found.excuses(RETURNS, may_return) {
                        true => self.disturb(now),
                        false => cluster.found.report(Rule::RestartedForNothing, what),
                    }
                }
                Event::Reset(cause) if is_calm && cause != Cause::Fault => {
                    cluster.found.report(
                        Rule::RestartedForNothing,
                        format!("{name} is reset without a cause"),
                    );
                }
                Event::Acted(action, id) => {
                    cluster.found.reach(Rare::Migrated, action == "migrate_from");
                    check_active_twice(cluster, &self.past, &id, self.has_forked);
                }
                Event::Starts(id) if rate(&mut self.starts, now) > STARTS_MAX => {
                    cluster
                        .found
                        .report(Rule::ActionRepeats, format!("{name} starts {id} again and again"));
                }
                Event::Starts(_) => {
                    let is_split = cluster.world.network.blocked[at].contains(&true);
                    cluster.found.reach(Rare::RecoveredInFault, is_split);
                }
                Event::Scheduled if rate(&mut self.runs, now) > RUNS_MAX => {
                    cluster
                        .found
                        .report(Rule::TransitionStorm, format!("{name} schedules again and again"));
                }
                // It also exits when it has lost another daemon, or learns of its own fencing.
                Event::Exited(1)
                    if self.daemon_failed.is_none_or(|at| now.since(at) > FAILURE_TIME) =>
                {
                    cluster.found.report(
                        Rule::DaemonCrashed,
                        format!("the controller of {name} exits with an error"),
                    );
                }
                Event::Acknowledged(client) => {
                    self.changes.on_acknowledged(cluster, at, client);
                }
                Event::Sets(setting, on) => self.changes.on_setting(cluster, at, setting, on),
                Event::SettingChanged => {}
                Event::PacemakerStarted | Event::Booted => {
                    let nodes = match event {
                        Event::Booted => &mut self.booted,
                        _ => &mut self.started,
                    };
                    if nodes.insert(at) {
                        self.steady_since = now;
                    }
                    self.disturbed = now;
                    // The start of a node outside the calm ring justifies no action in that ring.
                    if is_calm || !self.is_calm() {
                        (self.idle, self.calm) = (None, None);
                    }
                }
                Event::VotesChanged => (self.disturbed, self.steady_since) = (now, now),
                Event::JobActs => self.disturb(now),
                Event::KillsDaemon(_) => {
                    self.daemon_failed = self.daemon_failed.max(Some(now));
                    self.disturb(now);
                }
                _ => {}
            }
        }
    }

    pub fn check_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        let facts = Facts::read(cluster);
        self.follow_failures(cluster);
        self.past.follow(cluster, &self.goals);
        // A phase with unchanged faults may have moved the end of the hang.
        if cluster.all().any(|at| cluster.hangs(at)) {
            self.daemon_failed = self.daemon_failed.max(Some(cluster.now()));
        }
        self.availability.check(cluster, &facts, &self.past, self.steady_since);
        self.follow_calm(cluster, &facts);
        if let Some(ring) = &self.calm {
            self.availability.check_colocations(cluster, &self.past, ring);
        }
        active.iter().for_each(|it| self.fencing.on_fault(cluster, &it.fault));
        self.fencing.check(cluster, &facts, &self.availability);
        self.changes.check(cluster, &facts);
        let round = Round {
            facts: &facts,
            past: &self.past,
            active,
            disturbed: self.disturbed,
            calm: self.calm.as_ref(),
        };
        self.behaviours.iter_mut().for_each(|it| it.on_round(cluster, &round));
        self.check_rings(cluster, &facts);
        self.check_locks(cluster, &facts);
        for at in cluster.all() {
            check_cores(cluster, at);
            self.check_progress(cluster, &facts, at);
        }
        let (found, is_lasting) = (&mut cluster.found, active.iter().any(Planned::is_lasting));
        found.applies(Rule::ActiveTwice, cluster.mix.has_fencing() && !self.has_forked);
        found.applies(Rule::RestartedForNothing, self.is_calm());
        found.applies(Rule::CibsDiffer, self.is_calm());
        found.reach(Rare::LeftActive, !self.past.left_active.is_empty());
        found.reach(Rare::LastingFault, is_lasting);
        found.reach(Rare::DeadlineInFault, is_lasting && self.is_due());
        found.reach(Rare::ThreeFaults, active.len() >= 3);
        found.reach(Rare::Excluded, !facts.excluded.is_empty());
        found.reach(
            Rare::AllOff,
            !active.is_empty() && cluster.machines.iter().all(|it| !it.is_on()),
        );
        found.end_round();
    }

    fn follow_calm(&mut self, cluster: &mut Cluster, facts: &Facts) {
        let now = cluster.now();
        if let Some(ring) = &self.calm {
            if !facts.partitions.contains(ring) {
                (self.calm, self.idle) = (None, None);
            }
            return;
        }
        // Two faults justify an exclusion while the engines remember them.
        self.stumbles.retain(|(_, end)| now.since(*end) <= knet::quality::WINDOW);
        let is_sick = |at: &usize| self.stumbles.iter().filter(|it| it.0 == *at).count() >= 2;
        let ring = facts.quorate_rings(cluster).find(|it| {
            !self.availability.owes()
                && !it.iter().any(is_sick)
                && is_idle(cluster, facts, it)
                && !awaits_confirmation(cluster, &self.past, it)
        });
        if self.idle.as_ref().map(|it| &it.0) != ring {
            self.idle = ring.map(|it| (it.clone(), now));
        }
        let is_late = now.since(self.disturbed) > membership_time(cluster);
        let Some((ring, _)) = self.idle.take_if(|it| is_late && now.since(it.1) >= IDLE_TIME)
        else {
            return;
        };
        cluster.log(format_args!("{} is calm", names(&ring)));
        self.fencing.on_calm(&ring);
        self.past.on_calm(cluster, &ring, &self.goals);
        self.has_forked &= ring.len() < cluster.mix.nodes;
        self.calm = Some(ring);
    }

    fn check_rings(&self, cluster: &mut Cluster, facts: &Facts) {
        let (limit, from) = (millis(cluster.timeouts.detection), self.disturbed);
        for ring in facts.rings.iter().filter(|it| facts.partitions.contains(it)) {
            let waited = cluster.now().since(from);
            cluster.found.applies(Rule::GroupUntrue, waited > limit);
            cluster.found.applies(Rule::QuorumUntrue, waited > seconds(1));
            if let Some((at, daemon)) = cluster.groups.misinformed(ring) {
                cluster.found.lasts(
                    Rule::GroupUntrue,
                    from,
                    limit,
                    format!("{daemon:?} on n{} has a wrong list of members", at + 1),
                );
            }
            let wrong = |at: &&usize| {
                claim(cluster, ring)
                    == if cluster.is_quorate(**at) { Claim::None } else { Claim::Quorum }
            };
            if let Some(at) = ring.iter().find(wrong) {
                cluster.found.lasts(
                    Rule::QuorumUntrue,
                    from,
                    seconds(1),
                    format!("the quorum of n{} does not fit the ring {}", at + 1, names(ring)),
                );
            }
        }
        let quorate =
            facts.rings.iter().filter(|ring| ring.iter().any(|at| cluster.is_quorate(*at))).count();
        cluster.found.reach(Rare::TwoQuorate, quorate > 1);
        if quorate > 1 && cluster.mix.votes != Votes::TwoNode {
            cluster.found.lasts(
                Rule::QuorumUntrue,
                Time::ZERO,
                seconds(1),
                "two rings have quorum".into(),
            );
        }
        let copies: Vec<_> =
            self.calm.iter().flatten().filter_map(|at| cluster.hosts[*at].document()).collect();
        if let Some(pair) = copies.windows(2).find(|it| !it[0].children().eq(it[1].children()))
            && let Some(place) = difference(pair[0], pair[1], "")
        {
            cluster.found.lasts(
                Rule::CibsDiffer,
                from,
                seconds(3),
                format!("two CIBs differ: {place}"),
            );
        }
    }

    /// Without fencing, a holder that is cut off learns of that only with the next ring. A node on
    /// which Pacemaker has not joined is not fenced.
    fn check_locks(&mut self, cluster: &mut Cluster, facts: &Facts) {
        if facts.rings.iter().any(|it| it.len() == cluster.mix.nodes) {
            self.was_joined = cluster.all().all(|at| has_joined(cluster, at));
        }
        let holds = |at: &usize| {
            cluster.machines[*at].is_awake()
                && cluster.machines[*at].locks.as_ref().is_some_and(|it| it.holds())
        };
        let holders: Nodes = cluster.all().filter(holds).collect();
        let is_away = holders.iter().any(|at| ring_of(cluster, *at).len() < cluster.mix.nodes);
        cluster.found.reach(Rare::LockWithoutAll, is_away);
        cluster.found.applies(Rule::LockedTwice, !holders.is_empty());
        if holders.len() < 2 {
            return;
        }
        let what = format!("{} hold the lock", names(&holders));
        if cluster.mix.fencing != Fencing::None
            && holders.iter().all(|at| has_joined(cluster, *at))
            && (self.was_joined || cluster.mix.votes != Votes::TwoNode)
        {
            cluster.found.report(Rule::LockedTwice, what);
        } else if !cluster
            .found
            .excuses(SPLIT_LOCK, cluster.mix.votes == Votes::TwoNode && !cluster.mix.has_fencing())
        {
            cluster.found.excuses(LATE_LOCK, true);
            let limit = membership_time(cluster) * 2;
            cluster.found.lasts(Rule::LockedTwice, self.disturbed, limit, what);
        }
    }

    fn check_progress(&self, cluster: &mut Cluster, facts: &Facts, at: usize) {
        let ring = facts.rings.iter().find(|it| it.contains(&at));
        let Some(ring) = ring.filter(|_| cluster.responds(at) && !cluster.hangs(at)) else {
            return;
        };
        let must_stop =
            matches!(cluster.mix.no_quorum, NoQuorum::Stop | NoQuorum::Demote | NoQuorum::Suicide)
                && ring.iter().all(|it| !cluster.is_quorate(*it));
        let is_late = cluster.now().since(self.steady_since) > recovery_time(cluster);
        cluster.found.applies(Rule::RunsWithoutQuorum, must_stop && is_late);
        cluster.found.applies(Rule::TransitionStuck, is_late);
        let services = self.goals.iter().filter(|it| must_stop && !matches!(it, Goal::Instance(_)));
        for goal in services {
            let (cib, mix) = (configuration(cluster, at), cluster.mix);
            let related =
                || mix.services().chain([goal.id()]).filter(|id| goal.is_ordered_with(&mix, id));
            let is_held = |id| cluster.all().any(|it| is_unmanaged(cib, id, it));
            if !goal.is_met_on(cluster, at) || related().any(is_held) {
                continue;
            }
            // Only fencing ends a resource whose stop has failed.
            let has_failed = |id| ring.iter().any(|it| self.past.has_failed_stop(cluster, *it, id));
            let has_failed = related().any(has_failed);
            let is_used = |user: &Goal| {
                matches!(user, Goal::Runs(_, Some(Need::After(id))) if *id == goal.id())
                    && cluster.all().any(|it| !ring.contains(&it) && self.past.may_host(*user, it))
            };
            let has_lost_user = self.goals.iter().any(is_used);
            let found = &mut cluster.found;
            if !found.excuses(FAILED_STOP, has_failed) && !found.excuses(LOST_USER, has_lost_user) {
                let what = format!("n{} runs {goal} without quorum", at + 1);
                self.lasts(cluster, Rule::RunsWithoutQuorum, ring, Some(*goal), what);
            }
        }
        let Some(controller) = cluster.hosts[at].controller() else { return };
        if !matches!(controller.state(), State::Idle | State::NotDc) {
            let work = match controller.transition() {
                Some((id, ..)) => format!("in transition {id}"),
                None => format!("after plan {}", cluster.hosts[at].plans),
            };
            let what = format!("n{} stays in {}, {work}", at + 1, controller.state().as_str());
            self.lasts(cluster, Rule::TransitionStuck, ring, None, what);
        }
    }

    /// Notes a condition that a ring must end within its recovery time.
    fn lasts(
        &self,
        cluster: &mut Cluster,
        rule: Rule,
        ring: &Nodes,
        goal: Option<Goal>,
        what: String,
    ) {
        let waited = cluster.found.has_lasted(rule, self.steady_since, &what);
        let most = limit(cluster, &self.past, rule, ring, goal, waited);
        cluster.found.lasts(rule, self.steady_since, most, what);
    }
}

fn is_idle(cluster: &Cluster, facts: &Facts, ring: &Nodes) -> bool {
    let state = |at: usize| cluster.hosts[at].controller().map(|it| it.state());
    let rests = |at: usize| {
        let (host, machine) = (&cluster.hosts[at], &cluster.machines[at]);
        let is_steady = match &machine.pacemakerd {
            Some(it) => {
                !it.is_stopping()
                    && cluster.responds(at)
                    && !cluster.hangs(at)
                    && matches!(state(at), Some(State::Idle | State::NotDc))
            }
            None => machine.has_stopped_cleanly,
        };
        let is_sick = cluster
            .verdicts(at)
            .iter()
            .any(|it| it.stalls > 0 && ring.contains(&(it.place.node as usize - 1)));
        is_steady && !is_sick && host.running.crashed().is_empty()
    };
    facts.partitions.contains(ring)
        && cluster.world.network.sick.is_none()
        && ring.iter().filter(|at| state(**at) == Some(State::Idle)).count() == 1
        && cluster.all().all(|at| {
            let is_rival = cluster.is_quorate(at) || cluster.mix.no_quorum == NoQuorum::Ignore;
            !cluster.hosts[at].is_fencing()
                && if ring.contains(&at) { rests(at) } else { !is_rival }
        })
}

/// The DC rests between its attempts to fence a node that sbd does not reset.
fn awaits_confirmation(cluster: &Cluster, past: &Past, ring: &Nodes) -> bool {
    let is_managed =
        |at: &usize| ring.iter().any(|it| !is_unmanaged(configuration(cluster, *it), SERVICE, *at));
    let is_gone =
        |at: &usize| past.left_active.contains(at) || !ring.contains(at) || !cluster.responds(*at);
    cluster
        .all()
        .filter(|at| past.may_be_unwatched(cluster, *at))
        .filter(is_gone)
        .any(|at| is_managed(&at))
}

fn check_active_twice(cluster: &mut Cluster, past: &Past, id: &str, has_forked: bool) {
    let places: Vec<&str> = match id {
        CLONED => promoted(&cluster.hosts, &cluster.remotes).collect(),
        _ => cluster
            .all()
            .filter(|at| cluster.runs(*at, id))
            .map(|at| &*cluster.hosts[at].name)
            .chain(cluster.remotes.runs(id))
            .collect(),
    };
    if places.len() < 2 {
        return;
    }
    let what = format!("{id} is active on {}", places.join(" and on "));
    let is_unheard = cluster.mix.has_sbd() && past.unheard.iter().any(|at| cluster.runs(*at, id));
    // Without fencing, the cluster only assumes that a lost node is off.
    let found = &mut cluster.found;
    if !found.excuses(NO_FENCING, !cluster.mix.has_fencing())
        && !found.excuses(FORKED, has_forked)
        && !found.excuses(unheard(Rule::ActiveTwice), is_unheard)
    {
        found.report(Rule::ActiveTwice, what);
    }
}

fn check_cores(cluster: &mut Cluster, at: usize) {
    let broken = (cluster.world.nodes[at].srp().and_then(|it| it.broken_invariant()))
        .or_else(|| cluster.engine(at)?.broken_invariant())
        .or_else(|| cluster.hosts[at].controller()?.broken_invariant());
    if let Some(invariant) = broken {
        cluster.found.report(
            Rule::DaemonCrashed,
            format!("on n{}, it is not true that {invariant}", at + 1),
        );
    }
}
