//! An incident while its events are being read.

use std::collections::{BTreeMap, BTreeSet};

use events::{ActionResult, At, Cause, Event, EventData, Step};
use scheduler::text::base_id;

use super::outage::{self, Outage, Since};
use super::{GAP_MS, Groups};
use crate::incident::cause::{self, Evidence, Loss, SLACK_MS};
use crate::incident::{
    CauseKind, Downtime, FailureKind, Incident, IncidentCause, IncidentFailure, IncidentFencing,
    text,
};
use crate::model::Time;

/// A resource that keeps failing must not make its incident grow without limit.
const FAILURES_MAX: usize = 100;
const STEPS_MAX: usize = 1000;
/// A configuration change this soon after a failure was not made because of it.
const REACTION_MS: i64 = 5000;

#[derive(Default)]
pub(super) struct Case {
    /// The parts that need no conversion.
    record: Incident,
    /// How far the clock of the first event was ahead of the axis.
    offset: i64,
    pub first: i64,
    pub last: i64,
    /// When the loss, reset or fencing of each node was recorded or decided.
    pub node_times: BTreeMap<String, i64>,
    pub nodes_down: BTreeMap<String, Since>,
    /// Those of `nodes_down` that have joined again.
    returned: BTreeSet<String>,
    /// By resource and node.
    failed: BTreeMap<(String, String), Since>,
    /// The services that have failed or were interrupted: groups, and other resources.
    subjects: BTreeSet<String>,
    /// The resources and nodes with a start or promotion after their failure.
    recovered: BTreeSet<(String, String)>,
    pub fencing: BTreeMap<String, IncidentFencing>,
    /// When each fencing began, unless that attempt has failed.
    pub attempts: BTreeMap<String, i64>,
    /// When the first attempt began.
    pub fencing_begun: BTreeMap<String, i64>,
    /// The scheduler's reason to fence each node, and the quoted decision.
    pub reasons: BTreeMap<String, (String, String)>,
    pub losses: BTreeMap<String, Loss>,
    pub steps: Vec<Step>,
    /// Whether a decision had more steps than its event holds.
    has_more_steps: bool,
    pub awaits_decision: bool,
    /// The resources of the latest decision, each with the operation that completes its step.
    pending: BTreeMap<String, &'static str>,
    pub outages: BTreeMap<String, Outage>,
}

impl Case {
    pub fn new(event: &Event, now: i64, change: Option<String>, down_before: Vec<String>) -> Case {
        let (id, headline) = (event.id.to_string(), event.text.clone());
        let first_recorded = event.at;
        let record =
            Incident { id, headline, change, down_before, first_recorded, ..Incident::default() };
        Case { record, offset: event.at.0 - now, first: now, last: now, ..Case::default() }
    }

    pub fn time(&self, on_axis: i64) -> Time {
        Time::from_ms(on_axis + self.offset)
    }

    pub fn count(&mut self, event: &Event, now: i64) {
        self.record.events += 1;
        self.record.last_recorded = At(event.at.0);
        self.last = self.last.max(now);
    }

    pub fn has_kind(&self, kind: FailureKind) -> bool {
        self.record.failures.iter().any(|failure| failure.kind == kind)
    }

    pub fn has_loss(&self) -> bool {
        self.has_kind(FailureKind::Lost)
    }

    pub fn has_reset(&self) -> bool {
        self.has_kind(FailureKind::Reset)
    }

    /// When the first node went down that no other has recorded as lost.
    pub fn reset(&self) -> Option<Since> {
        let nodes = self.record.failures.iter().filter(|it| it.kind == FailureKind::Reset);
        let latest = nodes.filter_map(|it| Some(self.nodes_down.get(&it.node)?.latest)).min()?;
        Some(Since::between(self.first, latest.max(self.first)))
    }

    pub fn has_node(&self, node: &str) -> bool {
        self.nodes_down.contains_key(node)
    }

    pub fn is_fencing(&self, node: &str) -> bool {
        self.fencing.get(node).is_some_and(|it| it.at.is_none() && !it.abandoned)
    }

    /// Whether the same operation has failed on the same node before.
    pub fn has_failure(&self, event: &Event) -> bool {
        let EventData::Action { resource, task, .. } = &event.data else { return false };
        self.record.failures.iter().any(|it| {
            (it.resource.as_deref(), it.task.as_ref(), &it.node)
                == (Some(base_id(resource)), Some(task), &event.node)
        })
    }

    /// Whether the scheduler's next decision is a reaction to this incident.
    pub fn is_recovering(&self, now: i64) -> bool {
        // After a reset of all nodes, the first one waits for the others.
        let awaits = self.awaits_decision && (now - self.last <= GAP_MS || self.has_reset());
        awaits || !self.pending.is_empty() || self.fencing.keys().any(|it| self.is_fencing(it))
    }

    pub fn is_going_on(&self, now: i64) -> bool {
        self.is_recovering(now) || self.outages.values().any(|it| it.since.is_some())
    }

    /// Whether the resource has failed in this incident, or has to change because of it.
    pub fn concerns(&self, id: &str) -> bool {
        self.outages.contains_key(id)
            || self.failed.keys().any(|(failed, _)| failed == id)
            || self.steps.iter().any(|step| step.resource.as_deref().map(base_id) == Some(id))
    }

    /// Whether the recorded decisions may lack steps of the reaction.
    pub fn may_concern_any(&self) -> bool {
        self.has_more_steps || self.steps.is_empty() && !self.nodes_down.is_empty()
    }

    /// `name` is that of a group, or of a resource without one.
    pub fn has_failed(&self, name: &str) -> bool {
        self.subjects.contains(name)
    }

    /// Whether the resource's step of the latest decision is not complete.
    pub fn is_pending(&self, id: &str) -> bool {
        self.pending.contains_key(id)
    }

    /// Whether the node was lost or fenced, and has not returned.
    pub fn is_down(&self, node: &str) -> bool {
        self.has_node(node) && !self.returned.contains(node)
    }

    pub fn has_failure_on(&self, node: &str) -> bool {
        self.failed.keys().any(|(id, at)| at == node || id == node)
    }

    pub fn failure_of(&self, id: &str, node: &str) -> Option<Since> {
        self.failed.get(&(id.into(), node.into())).or(self.nodes_down.get(node)).copied()
    }

    /// Whether the others noticed the loss of the node after `time`, or fenced the lost node after it.
    pub fn is_before_loss_or_fencing(&self, node: &str, time: i64) -> bool {
        let fenced = self.fencing.get(node).and_then(|it| it.at);
        self.losses.get(node).is_some_and(|it| time < it.noticed || Some(self.time(time)) < fenced)
    }

    pub fn has_recovered(&self, id: &str, node: &str) -> bool {
        self.recovered.contains(&(id.into(), node.into()))
    }

    pub fn add_failure(&mut self, kind: FailureKind, event: &Event, since: i64) {
        self.add_failure_of(None, kind, event, since);
    }

    fn add_failure_of(
        &mut self,
        group: Option<&String>,
        kind: FailureKind,
        event: &Event,
        since: i64,
    ) {
        let (resource, task, outcome) = match &event.data {
            EventData::Action { resource, task, result, code, says, .. } => {
                let result = match result {
                    ActionResult::Timeout => "timed out",
                    _ => base::agent_status_text(*code),
                };
                let says = says.as_ref().map(|says| format!(" ({says})")).unwrap_or_default();
                (
                    Some(base_id(resource).into()),
                    Some(task.clone()),
                    Some(format!("{result}{says}")),
                )
            }
            _ => (None, None, None),
        };
        self.first = self.first.min(since);
        self.awaits_decision = true;
        if self.record.failures.len() < FAILURES_MAX && !self.has_failure(event) {
            self.record.failures.push(IncidentFailure {
                kind,
                node: event.node.clone(),
                resource,
                service: group.cloned(),
                task,
                since: self.time(since),
                outcome,
                watchdog: None,
                back: kind == FailureKind::Reset,
            });
        }
    }

    pub fn has_run_twice(&self, id: &str) -> bool {
        self.record
            .failures
            .iter()
            .any(|it| it.kind == FailureKind::RanTwice && it.resource.as_deref() == Some(id))
    }

    pub fn add_ran_twice(&mut self, id: &str, group: Option<&String>, nodes: &[String], now: i64) {
        self.awaits_decision = true;
        self.subjects.insert(group.map_or(id, String::as_str).into());
        if self.record.failures.len() < FAILURES_MAX && !self.has_run_twice(id) {
            let since = self.time(now);
            self.record.failures.extend(nodes.iter().map(|node| IncidentFailure {
                kind: FailureKind::RanTwice,
                node: node.clone(),
                resource: Some(id.into()),
                service: group.cloned(),
                task: None,
                since,
                outcome: None,
                watchdog: None,
                back: false,
            }));
        }
    }

    /// Adds the step that interrupts a healthy resource on `node`.
    pub fn add_interruption(
        &mut self,
        (step, node): (&Step, &str),
        group: Option<&String>,
        cause: Cause,
        now: i64,
    ) {
        let Some(id) = step.resource.as_deref().map(base_id) else { return };
        self.subjects.insert(group.map_or(id, String::as_str).into());
        let failure = IncidentFailure {
            kind: FailureKind::Stopped,
            node: node.into(),
            resource: Some(id.into()),
            service: group.cloned(),
            task: Some(step.action.clone()),
            since: self.time(now),
            outcome: None,
            watchdog: None,
            back: false,
        };
        let what = text::interruption(&failure);
        self.record.causes.push(cause::of_interruption(&what, node, cause, step.reason.as_deref()));
        self.record.failures.push(failure);
    }

    /// Notes that a node has booted after it went down at `end`. Returns whether this is the first
    /// sign that it was down.
    pub fn note_boot(&mut self, event: &Event, now: i64, end: Since) -> bool {
        let begun = self.fencing_begun.get(&event.node);
        if let Some(fencing) = self.fencing.get_mut(&event.node) {
            fencing.went_down |=
                begun.is_some_and(|it| (-SLACK_MS..=GAP_MS).contains(&(end.earliest - it)));
        }
        let is_new = !self.has_node(&event.node);
        if is_new {
            self.count(event, now);
            self.nodes_down.insert(event.node.clone(), end);
            self.awaits_decision = true;
        }
        is_new
    }

    pub fn add_node_failure(&mut self, kind: FailureKind, event: &Event, now: i64, since: Since) {
        self.add_failure(kind, event, since.earliest);
        self.note_node_down(event, now, since);
    }

    pub fn note_node_down(&mut self, event: &Event, now: i64, since: Since) {
        self.awaits_decision = true;
        self.node_times.insert(event.node.clone(), now);
        self.nodes_down.insert(event.node.clone(), since);
        self.returned.remove(&event.node);
        self.recovered.retain(|(_, node)| *node != event.node);
    }

    pub fn add_action_failure(
        &mut self,
        event: &Event,
        group: Option<&String>,
        now: i64,
        since: Since,
    ) {
        let EventData::Action { resource, task, .. } = &event.data else { return };
        self.add_failure_of(group, FailureKind::Action, event, since.earliest.min(now));
        self.subjects.insert(group.map_or(base_id(resource), String::as_str).into());
        let place = (base_id(resource).to_owned(), event.node.clone());
        self.recovered.remove(&place);
        // The tracker follows the other operations by their own effect.
        let since = if task == "monitor" { since } else { Since::exactly(since.earliest) };
        self.failed.insert(place, since);
    }

    pub fn note_return(&mut self, node: &str) {
        let own = self.record.failures.iter_mut().filter(|it| it.node == node);
        own.filter(|it| it.kind == FailureKind::Lost).for_each(|it| it.back = true);
        if let Some(fencing) = self.fencing.get_mut(node) {
            (fencing.back, fencing.abandoned) = (true, fencing.at.is_none());
        }
        self.attempts.remove(node);
        if self.node_times.contains_key(node) {
            self.returned.insert(node.into());
        }
    }

    /// The scheduler has nothing left to do, and no node is unclean.
    pub fn note_settled(&mut self, running: &BTreeMap<String, Vec<String>>) {
        self.pending.clear();
        // The fencing of a node without resources needs no further decision.
        let is_done = |it: &IncidentFencing| it.at.is_some() && !running.contains_key(&it.target);
        if !self.fencing.is_empty() && self.fencing.values().all(is_done) && self.failed.is_empty()
        {
            self.awaits_decision = false;
        }
        // After other failures, the scheduler's input may be older than the failure.
        self.awaits_decision &= !self.has_reset();
        for fencing in self.fencing.values_mut() {
            fencing.abandoned = fencing.at.is_none();
        }
    }

    /// Whether the DC has not reacted to a failure of the resource.
    pub fn is_unanswered(&self, id: &str) -> bool {
        self.awaits_decision && self.steps.is_empty() && self.failed.keys().any(|(it, _)| it == id)
    }

    pub fn note_watchdog(&mut self, node: &str, watchdog: Option<bool>) {
        let own = self.record.failures.iter_mut().filter(|it| it.node == node);
        own.filter(|it| it.resource.is_none()).for_each(|it| it.watchdog = watchdog);
    }

    /// What follows a configuration change is routine. Services that are down stay in the incident.
    pub fn note_change(&mut self, now: i64) {
        if now - self.last > REACTION_MS {
            self.awaits_decision &= self.has_reset();
            self.pending.clear();
        }
    }

    pub fn add_step(&mut self, step: &Step) {
        let is_same = |it: &Step| {
            (&it.action, &it.resource, &it.node) == (&step.action, &step.resource, &step.node)
        };
        if self.steps.len() < STEPS_MAX && !self.steps.iter().any(is_same) {
            self.steps.push(step.clone());
        }
    }

    /// A complete decision has no step for this incident.
    pub fn note_no_steps(&mut self) {
        self.pending.clear();
    }

    /// `steps` are those of the decision that react to this incident.
    pub fn decide(&mut self, event: &Event, now: i64, steps: &[&Step]) {
        let EventData::Decision { omitted, input, .. } = &event.data else { return };
        // The decision itself may have begun the incident.
        if self.record.id != event.id.to_string() {
            self.count(event, now);
        }
        if let Some(input) = input.as_ref().filter(|_| self.record.transition.is_none()) {
            self.record.transition = Some(format!("{}:{input}", event.node));
            self.record.transition_at = Some(event.at);
        }
        self.has_more_steps |= *omitted > 0;
        // After a reset, a partition without quorum plans starts that it cannot do.
        self.awaits_decision = self.has_reset() && steps.iter().all(|it| text::is_blocked(it));
        self.pending.clear();
        for step in steps {
            self.add_step(step);
            match (step.resource.as_deref().map(base_id), &step.node) {
                (Some(id), node) if !text::is_blocked(step) => {
                    // Fencing stops what ran on a lost node, without an operation.
                    let is_on_lost = node.as_deref().is_some_and(|node| self.has_node(node));
                    let last = match step.action.as_str() {
                        "stop" | "demote" if is_on_lost => continue,
                        "stop" => "stop",
                        "demote" => "demote",
                        "promote" => "promote",
                        "migrate" => "migrate_from",
                        "start" | "move" | "recover" | "restart" => "start",
                        _ => continue,
                    };
                    let known = self.pending.entry(id.into()).or_insert(last);
                    *known = if last == "promote" || *known == "stop" { last } else { known };
                }
                (None, Some(node)) if step.action == "fence" => self.plan_fencing(step, node, now),
                _ => {}
            }
        }
    }

    /// A remote node goes down with its connection, and a guest node with its machine or container.
    fn plan_fencing(&mut self, step: &Step, node: &str, now: i64) {
        self.node_times.entry(node.into()).or_insert(now);
        let is_guest = step.reason.as_deref().is_some_and(|reason| reason.contains("guest"));
        let causes = self.failed.iter().filter(|((id, _), _)| is_guest || id == node);
        let causes =
            causes.map(|(_, since)| since).chain(self.nodes_down.values().filter(|_| is_guest));
        if let Some(since) = causes.copied().max_by_key(|since| since.latest) {
            self.nodes_down.entry(node.into()).or_insert(since);
        }
    }

    /// Notes an operation that has succeeded.
    pub fn complete(&mut self, event: &Event, now: i64, id: &str, task: &str) {
        self.count(event, now);
        if self.pending.get(id) == Some(&task) {
            self.pending.remove(id);
        }
        if matches!(task, "start" | "promote" | "migrate_from") {
            self.recovered.insert((id.into(), event.node.clone()));
        }
    }

    pub fn begin_outage(&mut self, id: &str, from: Vec<String>, since: Since) {
        self.first = self.first.min(since.earliest);
        self.outages.entry(id.into()).or_insert_with(|| Outage::new(from)).begin(since);
    }

    /// The service runs without a recorded start, so it may never have stopped.
    pub fn end_outage_unobserved(&mut self, id: &str, node: &str, now: i64) {
        if let Some(since) = self.outages.get_mut(id).and_then(|it| it.since.as_mut()) {
            since.latest = now;
        }
        self.end_outage(id, Some(node), now);
    }

    /// `node` is `None` if the service should no longer run.
    pub fn end_outage(&mut self, id: &str, node: Option<&str>, now: i64) {
        if let Some(outage) = self.outages.get_mut(id) {
            outage.end(node, now);
        }
    }

    fn causes(&self, evidence: &Evidence<'_>) -> Vec<IncidentCause> {
        let lost = self.losses.iter().map(|(node, loss)| evidence.of_loss(node, *loss));
        let fenced = self.fencing_begun.iter().filter(|(node, _)| !self.losses.contains_key(*node));
        let fenced =
            fenced.map(|(node, at)| evidence.of_fencing(node, *at, self.reasons.get(node)));
        let others = self.record.failures.iter().filter_map(|it| {
            let since = it.since.ms() - self.offset;
            match it.kind {
                FailureKind::Reset => evidence.of_reset(&it.node, since),
                FailureKind::RanTwice => evidence.of_second_copy(&it.node, since),
                _ => None,
            }
        });
        let mut all = Vec::from_iter(self.record.causes.iter().cloned().chain(lost).chain(fenced));
        for cause in others {
            if !all.contains(&cause) {
                all.push(cause);
            }
        }
        // Reports show only the first causes, and this one needs a repair.
        all.sort_by_key(|it| it.kind != CauseKind::FencingMissed);
        all
    }

    /// `meanwhile` has the resources that were down in other incidents during this one.
    pub fn into_incident(
        self,
        evidence: &Evidence<'_>,
        groups: &Groups,
        mut meanwhile: BTreeSet<String>,
        is_service: impl Fn(&str) -> bool,
        down_since: impl Fn(&str) -> Option<i64>,
    ) -> Incident {
        let (since, until) = (self.time(self.first), self.time(self.last));
        let is_fencing = self.fencing.keys().any(|node| self.is_fencing(node));
        let finished =
            self.pending.is_empty() && !is_fencing && !(self.awaits_decision && self.has_reset());
        let outages = Vec::from_iter(self.outages.iter().filter(|(id, _)| is_service(id)));
        let of_part = |(id, outage): &(&String, &Outage)| Downtime {
            down_since: outage.since.and(down_since(id)).map(|it| self.time(it)),
            ..outage::downtime(id, &[outage])
        };
        let services = Vec::from_iter(outages.iter().map(of_part));
        let mut parts: BTreeMap<&str, Vec<&Outage>> = BTreeMap::new();
        outages.iter().for_each(|(id, it)| parts.entry(groups.name(id)).or_default().push(it));
        let by_service = parts.iter().map(|(name, all)| outage::downtime(name, all)).collect();
        let failures = &self.record.failures;
        let failed = failures.iter();
        let failed =
            failed.filter(|it| !matches!(it.kind, FailureKind::NoQuorum | FailureKind::Stopped));
        let nodes = failed.map(|it| &it.node).chain(self.fencing.keys());
        let service = failures.first().and_then(|it| it.service.clone());
        meanwhile.retain(|id| !self.record.down_before.contains(id));
        let others = meanwhile.iter().chain(&self.record.down_before);
        let mut incident = Incident {
            causes: self.causes(evidence),
            service: service.filter(|_| self.fencing.is_empty() && self.nodes_down.is_empty()),
            since,
            until,
            finished,
            nodes: Vec::from_iter(BTreeSet::from_iter(nodes.cloned())),
            groups: others.filter_map(|id| Some((id.clone(), groups.0.get(id)?.clone()))).collect(),
            down_meanwhile: Vec::from_iter(meanwhile),
            fencing: self.fencing.into_values().collect(),
            decisions: text::decisions(&self.steps, |id| groups.name(id)),
            away_s: services.iter().map(|it| (it.resource.clone(), it.down_s)).collect(),
            services,
            by_service,
            ..self.record
        };
        incident.headline = text::headline(&incident);
        incident.summary = text::summary(&incident);
        incident
    }
}
