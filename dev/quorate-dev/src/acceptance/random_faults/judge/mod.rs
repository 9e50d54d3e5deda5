//! Checks the rules of safety against the facts. The rules have the simulator's names.
//!
//! Some rules are broken by one event. The others give the cluster a *duty*, and are broken when it
//! stays open for too long. So a slow machine only makes a round longer.

mod blame;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::facts::{Event, Facts, Instance, Ring, State};
use super::plan::{Change, Daemon, Nodes, Plan, SERVICES, Service, Step};
use blame::Blame;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Rule {
    ActiveTwice,
    RunsWithoutQuorum,
    CibsDiffer,
    ChangeLost,
    RestartedForNothing,
    DaemonCrashed,
    TransitionStuck,
    HealthyFenced,
    MajorityFenced,
    SurvivorFenced,
    ServiceDown,
    StatusUntrue,
}

/// A rule, and what is wrong.
type Finding = (Rule, String);

const PANIC_STATUS: i32 = 101;
const KILLED_STATUS: i32 = 128 + libc::SIGKILL;

/// What an administrator may have set. A command that has failed may still take effect.
#[derive(Default)]
struct Settings {
    is_in_maintenance: bool,
    standby: Nodes,
    stopped: BTreeSet<Service>,
    /// A shutdown may have locked services to their node.
    has_lock: bool,
}

pub(super) struct Judge<'a> {
    plan: &'a Plan,
    /// How long a duty about a service may stay open.
    limit: Duration,
    blame: Blame,
    settings: Settings,
    instances: BTreeSet<Instance>,
    /// Services that a step has killed, moved or stopped.
    disturbed: BTreeSet<Service>,
    /// Nodes on which a step has ended a daemon, or which have left the full ring.
    interrupted: Nodes,
    last_writes: BTreeMap<usize, (String, Ring)>,
    /// The attributes that must be in the CIB at the end.
    changes: Vec<String>,
    /// Nodes whose status has admitted a problem since the services last changed.
    truthful: Nodes,
    /// What keeps the repaired cluster from being at rest.
    unrest: Option<Finding>,
    /// Each with the time since which it is open.
    duties: BTreeMap<Finding, Duration>,
    /// The first of each rule.
    violations: BTreeMap<Rule, (Duration, String)>,
    is_overdue: bool,
}

impl<'a> Judge<'a> {
    pub(super) fn new(plan: &'a Plan, limit: Duration) -> Judge<'a> {
        Judge {
            plan,
            limit,
            blame: Blame::default(),
            settings: Settings {
                is_in_maintenance: plan.is_in_maintenance,
                standby: plan.standby.clone(),
                ..Settings::default()
            },
            instances: BTreeSet::new(),
            disturbed: BTreeSet::new(),
            interrupted: Nodes::new(),
            last_writes: BTreeMap::new(),
            changes: Vec::new(),
            truthful: Nodes::new(),
            unrest: None,
            duties: BTreeMap::new(),
            violations: BTreeMap::new(),
            is_overdue: false,
        }
    }

    pub(super) fn violations(&self) -> &BTreeMap<Rule, (Duration, String)> {
        &self.violations
    }

    pub(super) fn has_duties(&self) -> bool {
        !self.duties.is_empty()
    }

    /// Whether a duty has stayed open for too long, so that waiting is useless.
    pub(super) fn is_overdue(&self) -> bool {
        self.is_overdue
    }

    pub(super) fn change_count(&self) -> usize {
        self.changes.len()
    }

    fn report(&mut self, now: Duration, findings: impl IntoIterator<Item = Finding>) {
        for (rule, text) in findings {
            self.violations.entry(rule).or_insert((now, text));
        }
    }

    pub(super) fn handle_event(&mut self, now: Duration, facts: &Facts, event: &Event) {
        match event {
            Event::Step(step) => self.handle_step(step),
            Event::Fenced { by, target } => {
                self.report(now, self.check_fencing(facts, *by, *target))
            }
            Event::Exited { host, daemon, status } => {
                self.report(now, self.check_exit(facts, *host, *daemon, *status));
            }
            Event::Panicked { host, line } => {
                self.report(now, [(Rule::DaemonCrashed, format!("host {host} logs: {line}"))]);
            }
            Event::Written { node, name, ring } => self.handle_write(facts, *node, name, ring),
            Event::Status { node, text } if reassures(text) => _ = self.truthful.remove(node),
            Event::Status { node, .. } => _ = self.truthful.insert(*node),
            Event::Settled => {}
            Event::Repaired => self.unrest = Some(stuck()),
            Event::Restored => (self.settings, self.unrest) = (Settings::default(), Some(stuck())),
            Event::Surveyed(cibs) => self.handle_survey(now, cibs),
        }
        self.blame.handle_event(facts, event);
    }

    fn handle_step(&mut self, step: &Step) {
        // Each fault may take its own timeouts.
        self.duties.clear();
        self.truthful.clear();
        match *step {
            Step::Change(_, Change::Standby(node)) => _ = self.settings.standby.insert(node),
            Step::Change(_, Change::Stop(service)) => {
                self.settings.stopped.insert(service);
                self.disturbed.insert(service);
            }
            Step::Change(_, Change::Move(service, _)) | Step::KillService(service) => {
                self.disturbed.insert(service);
            }
            Step::Reboot(node) => {
                self.settings.has_lock = self.plan.has_shutdown_lock;
                self.interrupted.insert(node);
            }
            Step::Kill(node, _) | Step::Hang(node) => _ = self.interrupted.insert(node),
            _ => {}
        }
    }

    /// A node learns late that it was cut off. So only its next write in the same ring proves that
    /// a write was acknowledged with quorum.
    fn handle_write(&mut self, facts: &Facts, node: usize, name: &str, ring: &Ring) {
        if ring.is_quorate && facts.rings.get(&node) == Some(ring) {
            let last = self.last_writes.insert(node, (name.to_owned(), ring.clone()));
            self.changes.extend(last.filter(|(_, then)| then == ring).map(|(name, _)| name));
        }
    }

    fn handle_survey(&mut self, now: Duration, cibs: &[Option<String>]) {
        let distinct: Option<BTreeSet<&String>> = cibs.iter().map(Option::as_ref).collect();
        // One node that is not at rest must not start the time again for CIBs that differ.
        let Some(distinct) = distinct else {
            self.unrest.get_or_insert_with(stuck);
            return;
        };
        let [cib] = Vec::from_iter(distinct)[..] else {
            self.unrest = Some((Rule::CibsDiffer, "the nodes have different CIBs".into()));
            return;
        };
        self.unrest = None;
        let is_lost = |name: &&String| !cib.contains(&format!("name=\"{name}\""));
        let lost: Vec<&String> = self.changes.iter().filter(is_lost).collect();
        if !lost.is_empty() {
            self.report(now, [(Rule::ChangeLost, format!("the CIB lacks {lost:?}"))]);
        }
    }

    fn check_fencing(&self, facts: &Facts, by: usize, target: usize) -> Option<Finding> {
        let (layout, ring, healthy) = (facts.layout, facts.members(by), self.blame.healthy(facts));
        let rule = if self.blame.has_survived(target, by) && !layout.has_votes(&ring, false) {
            Rule::SurvivorFenced
        } else if !healthy.contains(&target) {
            return None;
        } else if layout.is_majority(&healthy) && !layout.is_majority(&ring) {
            Rule::MajorityFenced
        } else {
            Rule::HealthyFenced
        };
        Some((rule, format!("node {by}, in the ring {ring:?}, fences node {target}")))
    }

    /// A daemon may end in order after a fault of its node, such as the loss of another daemon.
    fn check_exit(
        &self,
        facts: &Facts,
        host: usize,
        daemon: Daemon,
        status: i32,
    ) -> Option<Finding> {
        let is_expected = match status {
            KILLED_STATUS if self.plan.steps.contains(&Step::Kill(host, daemon)) => true,
            PANIC_STATUS => false,
            128.. if status != KILLED_STATUS && status != 255 => false,
            _ => daemon != Daemon::Witness && !self.blame.healthy(facts).contains(&host),
        };
        let text = format!("{daemon:?} on host {host} ends with status {status}");
        (!is_expected).then_some((Rule::DaemonCrashed, text))
    }

    pub(super) fn handle_facts(&mut self, now: Duration, facts: &Facts) {
        self.blame.handle_facts(facts);
        if !facts.is_quorate_ring(&facts.layout.nodes()) {
            self.interrupted = facts.layout.nodes();
        }
        for service in SERVICES {
            let nodes = facts.nodes_of(service);
            if nodes.len() > 1 {
                self.report(now, [(Rule::ActiveTwice, format!("{service} runs on {nodes:?}"))]);
            }
        }
        let before = std::mem::replace(&mut self.instances, facts.instances.clone());
        for ended in before.difference(&facts.instances) {
            self.truthful.clear();
            self.report(now, self.check_stop(facts, ended));
        }
        let since = |duty: &Finding| self.duties.get(duty).copied().unwrap_or(now);
        self.duties =
            self.open_duties(facts).into_iter().map(|it| (it.clone(), since(&it))).collect();
        for (duty, since) in self.duties.clone() {
            // No limit on time is promised for the return of an excluded node.
            let limit =
                if Some(&duty) == self.unrest.as_ref() { lab::DEADLINE } else { self.limit };
            if now.saturating_sub(since) > limit {
                self.is_overdue = true;
                self.report(now, [(duty.0, format!("for {limit:?}, {}", duty.1))]);
            }
        }
    }

    fn check_stop(&self, facts: &Facts, ended: &Instance) -> Option<Finding> {
        let Instance { service, node, .. } = *ended;
        let is_requested =
            self.disturbed.contains(&service) || self.settings.standby.contains(&node);
        // A service may be moved off a sick node, but only if it can run elsewhere.
        let cannot_move =
            (&self.plan.standby & &self.settings.standby).len() + 1 == facts.layout.size();
        let must_stay = self.blame.healthy(facts).contains(&node)
            || (cannot_move && !self.interrupted.contains(&node));
        (must_stay && !is_requested)
            .then(|| (Rule::RestartedForNothing, format!("{service} is stopped on node {node}")))
    }

    fn open_duties(&self, facts: &Facts) -> Vec<Finding> {
        let mut duties = Vec::from_iter(self.unrest.clone());
        for Instance { service, node, .. } in &facts.instances {
            let lacks_quorum =
                facts.is_cut_off(*node) || facts.rings.get(node).is_some_and(|it| !it.is_quorate);
            if lacks_quorum && facts.is_running(*node) && !self.settings.is_in_maintenance {
                duties.push((Rule::RunsWithoutQuorum, format!("{service} runs on node {node}")));
            }
        }
        for service in SERVICES.into_iter().filter(|it| !self.settings.stopped.contains(it)) {
            let count = facts.nodes_of(service).len();
            if count == 0 && self.can_start_services(facts) {
                duties.push((Rule::ServiceDown, format!("{service} does not run, but could")));
            }
            for node in facts.running_nodes().difference(&self.truthful).filter(|_| count != 1) {
                let text = format!("node {node} reassures while {service} runs on {count} nodes");
                duties.push((Rule::StatusUntrue, text));
            }
        }
        duties
    }

    /// Whether some partition must get quorum, and each that may get it has a node for services.
    fn can_start_services(&self, facts: &Facts) -> bool {
        let (layout, partitions, settings) = (facts.layout, facts.partitions(), &self.settings);
        let deserves_quorum = |nodes: &Nodes| {
            facts.is_quorate_ring(nodes)
                || layout.has_votes(nodes, false)
                || layout.has_votes(&(nodes - self.blame.outdated()), facts.reach_witness(nodes))
        };
        let is_useless =
            |nodes: &Nodes| layout.has_votes(nodes, true) && nodes.is_subset(&settings.standby);
        // Only the status must report a Pacemaker that hangs.
        let is_hung = facts.hosts.values().any(|state| *state == State::Hung);
        partitions.iter().any(deserves_quorum)
            && !(settings.is_in_maintenance
                || settings.has_lock
                || is_hung
                || partitions.iter().any(is_useless))
    }
}

fn stuck() -> Finding {
    (Rule::TransitionStuck, "a node is not online, or actions are left".into())
}

/// Whether this output of `quorate status` lets an administrator do nothing.
fn reassures(status: &str) -> bool {
    let asks_to_act = status.lines().any(|line| line.trim_start().starts_with("act "));
    status.contains("Everything runs")
        || status.contains("All services run")
        || (status.contains("Nothing to do") && !asks_to_act)
}
