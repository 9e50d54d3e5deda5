//! Follows the services through the events, and assigns failures, decisions and downtime to
//! incidents. All times are milliseconds on the axis.

mod case;
mod decisions;
mod nodes;
mod orders;
mod outage;

use std::collections::{BTreeMap, BTreeSet};

use events::{ActionResult, Event, EventData, NodeState, Provision};
use scheduler::text::base_id;

use super::axis::{last_alive_on_axis, ms};
use super::cause::Evidence;
use super::{FailureKind, Incident};
use case::Case;
use orders::Orders;
use outage::Since;

/// The longest time between two things that belong together without proof.
const GAP_MS: i64 = 60_000;
/// Token losses this close to each other have one cause.
const SAME_LOSS_MS: i64 = 3000;
/// A configuration change at most this long before an incident may have caused it.
const RECENT_CHANGE_MS: i64 = 3_600_000;
/// A service that is down again this soon after its start has not recovered from its outage.
const BRIEF_RUN_MS: i64 = 30_000;
/// A new failure is compared with this many incidents.
const RELATED_MAX: usize = 64;

/// A routine stop or demotion that ended a service.
#[derive(Clone)]
struct Stop {
    begun: i64,
    ended: i64,
    node: String,
    /// The value of `Tracker::decisions` at that time.
    decision: usize,
    /// When and where the service came up again.
    resumed: Option<(i64, String)>,
}

/// A lost token, or the report of a dead engine.
struct Stall {
    last_token: i64,
    recorded: i64,
}

#[derive(Default)]
struct Service {
    provision: Provision,
    /// The nodes that provide it.
    serving: BTreeSet<String>,
    /// When it last came up on any node.
    up: Option<i64>,
    stopped: Option<Stop>,
    /// The incident that it is down in.
    down_in: Option<usize>,
    /// When its current outage began, or the one that its last start has ended.
    down_since: Option<i64>,
}

impl Service {
    /// Notes that it is down in incident `at`. It was certainly down at the time `since`.
    fn go_down(&mut self, at: usize, since: i64) {
        let ran_briefly = self.up.is_some_and(|up| since - up <= BRIEF_RUN_MS);
        self.down_since = self.down_since.filter(|_| ran_briefly).or(Some(since));
        self.down_in = Some(at);
    }
}

/// The top-level group of each resource that has one.
#[derive(Default)]
struct Groups(BTreeMap<String, String>);

impl Groups {
    /// The name under which a resource is reported.
    fn name<'a>(&'a self, id: &'a str) -> &'a str {
        self.0.get(id).map_or(id, String::as_str)
    }
}

#[derive(Default)]
pub(super) struct Tracker {
    groups: Groups,
    orders: Orders,
    cases: Vec<Case>,
    /// The incident that had the latest failure.
    current: Option<usize>,
    services: BTreeMap<String, Service>,
    /// The recent ones.
    stalls: Vec<Stall>,
    /// When each node was lost that has not joined again.
    absent: BTreeMap<String, i64>,
    joined: BTreeMap<String, i64>,
    /// The nodes that have started after a crash, and have not had quorum since. They cannot lose it.
    booting: BTreeSet<String>,
    change: Option<(i64, String)>,
    /// The number of decisions so far.
    decisions: usize,
    /// Since when the controller of each node has been silent.
    silent: BTreeMap<String, i64>,
    /// The node, beginning and end of the last silence that has ended.
    silence: Option<(String, i64, i64)>,
    /// The nodes that the latest decision fences; see [`Case::reasons`].
    reasons: BTreeMap<String, (String, String)>,
    /// When a node last shut down.
    left: Option<i64>,
    /// A loss of quorum without the loss of a node. It is an incident once it stops a service.
    quorum_loss: Option<(i64, Event)>,
}

impl Tracker {
    pub(super) fn new(groups: BTreeMap<String, String>) -> Tracker {
        Tracker { groups: Groups(groups), ..Tracker::default() }
    }

    pub(super) fn into_incidents(self, evidence: &Evidence<'_>) -> Vec<Incident> {
        let services = &self.services;
        let is_service = |id: &str| services[id].provision != Provision::FenceDevice;
        let down_since = |id: &str| services[id].down_since;
        let meanwhile = |(at, case): (usize, &Case)| {
            let near = self.cases.iter().enumerate().skip(at.saturating_sub(RELATED_MAX));
            let others = near.take(2 * RELATED_MAX).filter(|it| it.0 != at);
            let outages = others.flat_map(|(_, other)| &other.outages);
            let overlapping =
                outages.filter(|(id, it)| is_service(id) && it.overlaps(case.first, case.last));
            overlapping.map(|(id, _)| id.clone()).collect()
        };
        let meanwhile = Vec::from_iter(self.cases.iter().enumerate().map(meanwhile));
        let finish = |(case, meanwhile): (Case, BTreeSet<String>)| {
            case.into_incident(evidence, &self.groups, meanwhile, is_service, down_since)
        };
        self.cases.into_iter().zip(meanwhile).map(finish).collect()
    }

    pub(super) fn push(&mut self, event: &Event, now: i64) {
        self.follow(event, now);
        self.orders.note(event, now);
    }

    fn follow(&mut self, event: &Event, now: i64) {
        let node = &event.node;
        match &event.data {
            EventData::TokenLost { after_s } => {
                self.stalls.retain(|it| now - it.last_token <= 10 * GAP_MS);
                self.stalls.push(Stall { last_token: now - ms(*after_s), recorded: now });
            }
            // A peer has received the report of a dead engine, so no token will time out.
            EventData::DaemonEnded { .. } if !event.id.is_from(node) => {
                self.stalls.push(Stall { last_token: now, recorded: now });
            }
            EventData::Node { state: NodeState::Lost } => self.on_loss(event, now),
            EventData::Node { state: NodeState::Online } => self.on_return(node, now),
            EventData::Node { state: NodeState::Offline } => self.left = Some(now),
            EventData::Unresponsive { for_s } => {
                self.silent.entry(node.clone()).or_insert(now - ms(*for_s));
            }
            EventData::Responsive {} => {
                self.silence = self
                    .silent
                    .remove(node)
                    .map(|since| (node.clone(), since, now))
                    .or(self.silence.take());
            }
            EventData::RanTwice { resource, nodes } => {
                self.on_ran_twice(event, now, base_id(resource), nodes)
            }
            EventData::Settled { running, down } => self.on_settled(event, now, running, down),
            EventData::UncleanStart { watchdog, .. } => {
                let alive = last_alive_on_axis(event, now).unwrap_or(now);
                self.booting.insert(node.clone());
                self.on_unclean_start(event, now, alive, *watchdog);
            }
            EventData::Quorum { quorate: true, members } => {
                self.booting.retain(|it| !members.contains(it))
            }
            EventData::Quorum { members, .. }
                if members.iter().any(|it| !self.booting.contains(it)) =>
            {
                let has_just_lost = |it: &&mut Case| it.has_loss() && now - it.last < SAME_LOSS_MS;
                if let Some(case) = self.cases.last_mut().filter(has_just_lost) {
                    case.add_failure(FailureKind::NoQuorum, event, now);
                } else if self.left.is_none_or(|at| now - at > GAP_MS) {
                    self.quorum_loss = Some((now, event.clone()));
                }
            }
            EventData::Fencing { action, .. } if action != "on" => self.on_fencing(event, now),
            EventData::Decision { steps, ran, .. } => self.on_decision(event, now, steps, ran),
            EventData::Action { .. } => self.on_action(event, now),
            _ if event.is_deliberate_change() => {
                let text = format!("{} {}", super::time_of_day(event.at.0), event.text);
                self.change = Some((now, text));
                self.cases.iter_mut().rev().take(RELATED_MAX).for_each(|it| it.note_change(now));
            }
            _ => {}
        }
    }

    /// The latest incident that fits.
    fn find(&self, fits: impl Fn(&Case) -> bool) -> Option<usize> {
        (0..self.cases.len()).rev().take(RELATED_MAX).find(|at| fits(&self.cases[*at]))
    }

    /// The incidents that the cluster is reacting to, the latest first.
    fn recovering(&self, now: i64) -> Vec<usize> {
        let recent = (0..self.cases.len()).rev().take(RELATED_MAX);
        recent.filter(|at| self.cases[*at].is_recovering(now)).collect()
    }

    /// Adds a failure's event to the `related` incident, or to a new one.
    fn enter(&mut self, related: Option<usize>, event: &Event, now: i64) -> usize {
        let at = related.unwrap_or_else(|| {
            let change = self.change.as_ref().filter(|(at, _)| now - at <= RECENT_CHANGE_MS);
            let down = self
                .services
                .iter()
                .filter(|(_, it)| it.down_in.is_some() && it.provision != Provision::FenceDevice);
            let down = down.map(|(id, _)| id.clone()).collect();
            self.cases.push(Case::new(event, now, change.map(|(_, text)| text.clone()), down));
            self.cases.len() - 1
        });
        self.cases[at].count(event, now);
        self.current = Some(at);
        at
    }

    /// The incident in which the node has failed or was fenced, unless it has joined since.
    fn case_of_node(&self, node: &str) -> Option<usize> {
        let joined = self.joined.get(node).copied();
        self.find(|case| case.node_times.get(node).is_some_and(|at| Some(*at) > joined))
    }

    fn on_ran_twice(&mut self, event: &Event, now: i64, id: &str, nodes: &[String]) {
        let service = self.services.entry(id.into()).or_default();
        // A new DC reports it again.
        let is_known = nodes.iter().all(|node| service.serving.contains(node));
        service.serving.extend(nodes.iter().cloned());
        let is_same = |it: &Case| {
            is_known && it.has_run_twice(id)
                || it.has_kind(FailureKind::RanTwice) && it.is_recovering(now)
        };
        let at = self.enter(self.find(is_same), event, now);
        self.cases[at].add_ran_twice(id, self.groups.0.get(id), nodes, now);
        nodes.iter().for_each(|node| self.found_running(event, now, id, node));
    }

    /// Ends the downtime of a service that runs although no start is recorded.
    fn found_running(&mut self, event: &Event, now: i64, id: &str, node: &str) {
        let service = self.services.entry(id.into()).or_default();
        service.serving.insert(node.into());
        service.stopped.take_if(|it| it.resumed.is_none());
        if let Some(at) = service.down_in.take() {
            self.cases[at].end_outage_unobserved(id, node, now);
            self.cases[at].complete(event, now, id, "start");
            service.up = Some(now);
        }
    }

    /// Corrects what the tracker has concluded from events that may be incomplete.
    fn on_settled(
        &mut self,
        event: &Event,
        now: i64,
        running: &BTreeMap<String, Vec<String>>,
        down: &[String],
    ) {
        for node in running.keys() {
            match self.absent.get(node) {
                // The scheduler's input was older than the loss.
                Some(lost) if now - lost <= 10 * GAP_MS => return,
                // The journal lacks its join.
                Some(_) => self.on_return(node, now),
                None => {}
            }
        }
        for at in self.recovering(now) {
            down.iter().for_each(|id| self.apply_failures(at, id));
        }
        self.services.values_mut().for_each(|it| it.serving.clear());
        for (node, ids) in running {
            ids.iter().for_each(|id| self.found_running(event, now, id, node));
        }
        for (id, service) in &mut self.services {
            if let Some(at) = service.down_in.take_if(|_| !down.contains(id)) {
                self.cases[at].end_outage(id, None, now);
                service.down_since = None;
            }
        }
        self.cases.iter_mut().rev().take(RELATED_MAX).for_each(|it| it.note_settled(running));
    }

    /// Takes a service off the nodes on which it has failed in an incident.
    fn apply_failures(&mut self, at: usize, id: &str) {
        let (case, service) = (&mut self.cases[at], self.services.entry(id.into()).or_default());
        let failed = service.serving.iter().filter_map(|node| {
            // A lost node may start a service after its last token. That start does not recover it.
            let lost_start = service.up.filter(|up| case.is_before_loss_or_fencing(node, *up));
            let since = case.failure_of(id, node)?;
            if case.has_recovered(id, node)
                && !(lost_start.is_some() && self.absent.contains_key(node))
            {
                return None;
            }
            let late_start = lost_start.filter(|up| *up > since.latest);
            Some((node.clone(), late_start.map_or(since, Since::exactly)))
        });
        let (nodes, times): (Vec<String>, Vec<Since>) = failed.unzip();
        service.serving.retain(|node| !nodes.contains(node));
        let since = times.into_iter().max_by_key(|since| since.latest);
        if let Some(since) = since.filter(|it| service.up <= Some(it.latest))
            && service.serving.is_empty()
            && service.down_in.is_none()
        {
            case.begin_outage(id, nodes, since.not_before(service.up));
            service.go_down(at, since.latest);
        }
    }

    /// After a reset that no node noticed, all nodes were down. So was each service that starts now,
    /// unless the journal shows that it was stopped before.
    fn apply_reset(&mut self, at: usize, id: &str) {
        let (case, service) = (&mut self.cases[at], self.services.entry(id.into()).or_default());
        let has_run = !service.serving.is_empty() || service.stopped.is_none();
        if let Some(since) = case.reset()
            && has_run
            && service.down_in.is_none()
            && service.up < Some(since.latest)
        {
            let nodes = Vec::from_iter(std::mem::take(&mut service.serving));
            case.begin_outage(id, nodes, since.not_before(service.up));
            service.go_down(at, since.latest);
        }
    }

    fn on_action(&mut self, event: &Event, now: i64) {
        let EventData::Action { resource, task, result, took_s, .. } = &event.data else { return };
        let (id, task, node) = (base_id(resource), task.as_str(), &event.node);
        let begun = now - ms(took_s.unwrap_or(0.0)).max(0);
        if *result != ActionResult::Ok {
            self.on_failed_action(event, now, begun);
        }
        let name = self.groups.name(id);
        let recovering =
            |fits: &dyn Fn(&Case) -> bool| self.find(|it| it.is_recovering(now) && fits(it));
        let owner = recovering(&|it| it.is_pending(id))
            .or_else(|| recovering(&|it| it.has_failed(name) || it.concerns(id)))
            .or_else(|| recovering(&Case::may_concern_any));
        if let Some(at) = owner.filter(|_| *result == ActionResult::Ok) {
            // With Pacemaker as the DC, no decision is recorded.
            self.apply_failures(at, id);
            self.cases[at].complete(event, now, id, task);
        }
        let service = self.services.entry(id.into()).or_default();
        if task == "promote" && service.provision == Provision::Started {
            (service.provision, service.serving) = (Provision::Promoted, BTreeSet::new());
        }
        let is_up = match (task, service.provision) {
            ("promote", _) | ("start" | "migrate_from", Provision::Started) => true,
            ("stop" | "demote", _) => false,
            _ => return,
        };
        if is_up && *result == ActionResult::Ok {
            service.serving.insert(node.clone());
            service.up = Some(now);
            if let Some(stop) = &mut service.stopped {
                stop.resumed.get_or_insert((now, node.clone()));
            }
            if let Some(down_in) = service.down_in.take() {
                self.cases[down_in].end_outage(id, Some(node), now);
                if owner != Some(down_in) {
                    self.cases[down_in].count(event, now);
                }
            } else {
                service.down_since = None;
            }
            return;
        }
        let was_serving = service.serving.remove(node);
        if !service.serving.is_empty() || service.down_in.is_some() {
            return;
        }
        if !is_up && !was_serving {
            return;
        }
        let from = Vec::from_iter((!is_up).then(|| node.clone()));
        match owner {
            Some(at) => {
                self.cases[at].begin_outage(id, from, Since::exactly(begun));
                service.go_down(at, begun);
            }
            None => {
                service.stopped = Some(Stop {
                    begun,
                    ended: now,
                    node: node.clone(),
                    decision: self.decisions,
                    resumed: None,
                })
            }
        }
    }

    fn on_failed_action(&mut self, event: &Event, now: i64, begun: i64) {
        let EventData::Action { resource, task, interval_s, code, .. } = &event.data else {
            return;
        };
        let id = base_id(resource);
        // A recurring monitor implies a start, which the journal may lack. One that checks that the
        // resource stays stopped fails with 0.
        let has_run = *interval_s > 0.0 && *code != 0;
        let service = self.services.entry(id.into()).or_default();
        let has_run = has_run && service.provision == Provision::Started;
        let previous_run = begun - ms(*interval_s).max(0);
        let is_outdated = |at: &mut usize| {
            has_run && now - self.cases[*at].last > GAP_MS && !self.cases[*at].has_failure(event)
        };
        if let Some(at) = service.down_in.take_if(is_outdated) {
            self.cases[at].end_outage_unobserved(id, &event.node, previous_run);
        }
        if has_run && service.down_in.is_none() {
            service.serving.insert(event.node.clone());
        }
        // The monitors of a node that hung did not run.
        let silence = self
            .silence
            .as_ref()
            .filter(|(node, _, end)| *node == event.node && previous_run <= *end);
        let silent = self.silent.get(&event.node).or(silence.map(|(_, since, _)| since)).copied();
        // The monitor's previous run was the last sign of life.
        let since =
            Since::between(previous_run, now).unobserved_from(silent).not_before(service.up);
        let down_in = service.down_in;
        let is_same = |case: &Case| {
            let is_affected = case.has_failed(self.groups.name(id))
                || case.is_pending(id)
                || case.is_down(&event.node);
            let is_continued = case.is_going_on(now) && is_affected || case.has_failure(event);
            is_continued && now - case.last <= GAP_MS
        };
        // Another part of the service may be down already.
        let parts = self.groups.0.iter().filter(|(_, group)| Some(*group) == self.groups.0.get(id));
        let mut parts = parts.filter_map(|(part, _)| self.services.get(part)?.down_in);
        let related = down_in.or_else(|| parts.next()).or_else(|| self.find(is_same));
        let at = self.enter(related, event, now);
        self.cases[at].add_action_failure(event, self.groups.0.get(id), now, since);
        if !has_run && task != "stop" {
            self.apply_failed_move(at, id, &event.node, begun);
        }
    }

    /// A failure in a move, restart or switchover makes its whole downtime part of the incident,
    /// also that of the services that were stopped together with the failed one.
    fn apply_failed_move(&mut self, at: usize, id: &str, node: &str, begun: i64) {
        let Some(service) = self.services.get(id) else { return };
        let is_part = |stop: &&Stop| match stop.resumed {
            None => begun - stop.ended <= GAP_MS,
            // The former primary may fail only after the promotion of the new one.
            Some((up, _)) => {
                service.provision == Provision::Promoted
                    && stop.node == node
                    && !service.serving.contains(node)
                    && begun - up <= GAP_MS
                    && up - stop.ended <= GAP_MS
            }
        };
        let Some(own) = service.stopped.as_ref().filter(is_part).cloned() else { return };
        for (other, service) in self.services.iter_mut().filter(|(_, it)| it.down_in.is_none()) {
            // A demotion changes scores, so the next decision may complete the same work.
            let is_together = |stop: &mut Stop| {
                other == id
                    || stop.decision == own.decision
                        && (stop.ended - own.begun).abs() <= GAP_MS
                        && stop.resumed.as_ref().is_none_or(|(up, _)| *up >= own.begun)
                    || (own.begun..=own.ended + SAME_LOSS_MS).contains(&stop.begun)
            };
            let Some(stop) = service.stopped.take_if(is_together) else { continue };
            self.cases[at].begin_outage(other, vec![stop.node], Since::exactly(stop.begun));
            match stop.resumed {
                Some((up, node)) => self.cases[at].end_outage(other, Some(&node), up),
                None => {
                    service.serving.clear();
                    service.go_down(at, stop.begun);
                }
            }
        }
    }
}
