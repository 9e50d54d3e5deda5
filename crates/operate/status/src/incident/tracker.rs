//! Follows the services through the events, and assigns failures, decisions and downtime to
//! incidents. All times are milliseconds on the axis.

mod case;

use std::collections::{BTreeMap, BTreeSet};

use events::{ActionResult, Event, EventData, FencingResult, NodeState, Provision, Ran, Step};
use scheduler::text::base_id;

use super::{FailureKind, Incident, IncidentFencing};
use case::{Case, Since};

/// The longest time between two things that belong together without proof.
const GAP_MS: i64 = 60_000;
/// Token losses this close to each other have one cause.
const SAME_LOSS_MS: i64 = 3000;
/// A configuration change at most this long before an incident may have caused it.
const RECENT_CHANGE_MS: i64 = 3_600_000;
/// A new failure is compared with this many incidents.
const RELATED_MAX: usize = 16;

/// The limit keeps sums of times from overflowing, whatever a journal contains.
pub(super) fn ms(seconds: f64) -> i64 {
    (seconds.clamp(-1e11, 1e11) * 1000.0).round() as i64
}

#[derive(Default)]
struct Service {
    provision: Provision,
    /// The nodes that provide it.
    serving: BTreeSet<String>,
    /// When it last came up on any node.
    up: Option<i64>,
    /// When and where a routine stop or demotion ended it.
    stopped: Option<(i64, String)>,
    /// The incident that it is down in.
    down_in: Option<usize>,
}

#[derive(Default)]
pub(super) struct Tracker {
    cases: Vec<Case>,
    /// The incident that had the latest failure.
    current: Option<usize>,
    services: BTreeMap<String, Service>,
    /// When the token last arrived before each recent loss of it.
    last_tokens: Vec<i64>,
    /// The lost nodes that have not joined again.
    absent: BTreeSet<String>,
    joined: BTreeMap<String, i64>,
    change: Option<(i64, String)>,
}

impl Tracker {
    pub(super) fn into_incidents(self) -> Vec<Incident> {
        let services = &self.services;
        let is_service = |id: &str| services[id].provision != Provision::FenceDevice;
        self.cases.into_iter().map(|case| case.into_incident(is_service)).collect()
    }

    pub(super) fn push(&mut self, event: &Event, now: i64) {
        let node = &event.node;
        match &event.data {
            EventData::TokenLost { after_s } => {
                self.last_tokens.retain(|at| now - at <= 10 * GAP_MS);
                self.last_tokens.push(now - ms(*after_s));
            }
            EventData::Node { state: NodeState::Lost } => self.on_loss(event, now),
            EventData::Node { state: NodeState::Online } => {
                self.joined.insert(node.clone(), now);
                if self.absent.remove(node) {
                    self.cases.iter_mut().for_each(|case| case.note_return(node));
                }
            }
            EventData::UncleanStart { last_alive, watchdog } => {
                let alive = now - event.at.0.saturating_sub(last_alive.0).max(0);
                self.on_unclean_start(event, now, alive, *watchdog);
            }
            EventData::Quorum { quorate: false, .. } => {
                let has_just_lost = |it: &&mut Case| it.has_loss() && now - it.last < SAME_LOSS_MS;
                if let Some(case) = self.cases.last_mut().filter(has_just_lost) {
                    case.add_failure(FailureKind::NoQuorum, event, now);
                }
            }
            EventData::Fencing { action, .. } if action != "on" => self.on_fencing(event, now),
            EventData::Decision { steps, ran, .. } => self.on_decision(event, now, steps, ran),
            EventData::Action { .. } => self.on_action(event, now),
            EventData::Change { .. } => {
                let text = format!("{} {}", super::time_of_day(event.at.0), event.text);
                self.change = Some((now, text));
                if let Some(at) = self.current {
                    self.cases[at].note_change(now);
                }
            }
            _ => {}
        }
    }

    /// The latest incident that fits.
    fn find(&self, fits: impl Fn(&Case) -> bool) -> Option<usize> {
        (0..self.cases.len()).rev().take(RELATED_MAX).find(|at| fits(&self.cases[*at]))
    }

    /// Adds a failure's event to the `related` incident, or to a new one.
    fn enter(&mut self, related: Option<usize>, event: &Event, now: i64) -> usize {
        let at = related.unwrap_or_else(|| {
            let change = self.change.as_ref().filter(|(at, _)| now - at <= RECENT_CHANGE_MS);
            self.cases.push(Case::new(event, now, change.map(|(_, text)| text.clone())));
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

    fn on_loss(&mut self, event: &Event, now: i64) {
        // A token that was lost before the node joined says nothing about this loss.
        let joined = self.joined.get(&event.node).copied();
        let tokens = self.last_tokens.iter().copied().filter(|at| Some(at + SAME_LOSS_MS) > joined);
        let last = tokens.clone().max().filter(|at| now - at <= 3 * GAP_MS);
        let first = last.and_then(|last| tokens.filter(|at| last - at <= SAME_LOSS_MS).min());
        let since = first.map_or(Since::detection(now), Since::exactly);
        let is_same = |it: &Case| it.has_loss() && it.is_going_on(now) && now - it.last <= GAP_MS;
        let related = self.case_of_node(&event.node).or_else(|| self.find(is_same));
        let at = self.enter(related, event, now);
        self.cases[at].add_node_failure(FailureKind::Lost, event, now, since);
        self.absent.insert(event.node.clone());
        // Without fencing, no decision names a service that cannot run anywhere else.
        let ran = self.services.iter().filter(|(_, it)| it.serving.contains(&event.node));
        for id in Vec::from_iter(ran.map(|(id, _)| id.clone())) {
            self.apply_failures(at, &id);
        }
    }

    fn on_unclean_start(&mut self, event: &Event, now: i64, alive: i64, watchdog: Option<bool>) {
        // A node that hangs is lost some time before its watchdog resets it.
        let node = &event.node;
        let joined = self.joined.get(node).copied().filter(|at| *at <= alive);
        let is_its_end = |at: &i64| {
            Some(*at) > joined && (joined.is_some() || alive - at <= GAP_MS)
                || self.absent.contains(node)
                || *at >= alive
        };
        let at = match self.find(|case| case.node_times.get(node).is_some_and(is_its_end)) {
            Some(at) => at,
            None => {
                let is_same = |it: &Case| it.has_reset() && (it.first - alive).abs() <= GAP_MS;
                let at = self.enter(self.find(is_same), event, now);
                let case = &mut self.cases[at];
                case.add_node_failure(FailureKind::Reset, event, now, Since::exactly(alive));
                at
            }
        };
        self.cases[at].note_watchdog(node, watchdog);
    }

    fn on_fencing(&mut self, event: &Event, now: i64) {
        let EventData::Fencing { target, action, device, result, .. } = &event.data else { return };
        // A node can be back before its fence agent has replied.
        let is_pending = |it: &Case| it.node_times.contains_key(target) && it.is_fencing(target);
        let related = self.case_of_node(target).or_else(|| self.find(is_pending));
        let at = self.enter(related, event, now);
        let case = &mut self.cases[at];
        case.node_times.entry(target.clone()).or_insert(now);
        let new = || IncidentFencing {
            target: target.clone(),
            action: action.clone(),
            devices: Vec::new(),
            at: None,
            failed_attempts: 0,
        };
        let time = case.time(now);
        let fencing = case.fencing.entry(target.clone()).or_insert_with(new);
        match (result, device) {
            (FencingResult::Ok, Some(device)) => fencing.devices.push(device.clone()),
            (FencingResult::Ok, None) => {
                fencing.at = Some(time);
                case.nodes_down.entry(target.clone()).or_insert(Since::exactly(now));
            }
            (FencingResult::Failed, None) => fencing.failed_attempts += 1,
            _ => {}
        }
        // A node that was online until its fencing needs a decision, too.
        case.awaits_decision |= case.steps.is_empty();
    }

    fn on_decision(&mut self, event: &Event, now: i64, steps: &[Step], ran: &[Ran]) {
        let owner = self.current.filter(|at| self.cases[*at].is_recovering(now));
        for Ran { resource, nodes, provision } in ran {
            let service = self.services.entry(resource.clone()).or_default();
            // Until now, a start of an unpromoted instance counted.
            if std::mem::replace(&mut service.provision, *provision) != *provision {
                service.serving.clear();
            }
            let is_failed = |node: &str| owner.is_some_and(|at| self.cases[at].has_node(node));
            let nodes = nodes.iter().filter(|it| !self.absent.contains(*it) || is_failed(it));
            let nodes = Vec::from_iter(nodes).into_iter();
            match service.down_in {
                None => service.serving.extend(nodes.cloned()),
                // The journal may not reach back to the start of a clone's other instances.
                Some(at) if self.cases[at].steps.is_empty() => {
                    let case = &mut self.cases[at];
                    let others = nodes.filter(|it| case.failure_of(resource, it).is_none());
                    service.serving.extend(others.cloned());
                    if !service.serving.is_empty() {
                        case.outages.remove(resource);
                        service.down_in = None;
                    }
                }
                Some(_) => {}
            }
        }
        let Some(at) = owner else {
            // A later transition may promote or start what an incident has left down.
            for step in steps {
                let service =
                    step.resource.as_deref().and_then(|id| self.services.get(base_id(id)));
                if let Some(at) = service.and_then(|it| it.down_in) {
                    self.cases[at].add_step(step);
                }
            }
            return;
        };
        self.cases[at].decide(event, now);
        for step in steps {
            let Some(id) = step.resource.as_deref().map(base_id) else { continue };
            self.apply_failures(at, id);
            let has_run = ran.iter().any(|it| it.resource == id && !it.nodes.is_empty());
            if !has_run && matches!(step.action.as_str(), "start" | "promote") {
                self.apply_reset(at, id);
            }
        }
    }

    /// Takes a service off the nodes on which it has failed in an incident.
    fn apply_failures(&mut self, at: usize, id: &str) {
        let (case, service) = (&mut self.cases[at], self.services.entry(id.into()).or_default());
        let failed = service.serving.iter().filter_map(|node| {
            let since = case.failure_of(id, node).filter(|_| !case.has_recovered(id, node))?;
            Some((node.clone(), since))
        });
        let (nodes, times): (Vec<String>, Vec<Since>) = failed.unzip();
        service.serving.retain(|node| !nodes.contains(node));
        let since = times.into_iter().max_by_key(|since| since.latest);
        if let Some(since) = since.filter(|it| service.up <= Some(it.latest))
            && service.serving.is_empty()
            && service.down_in.is_none()
        {
            case.begin_outage(id, nodes, since.not_before(service.up));
            service.down_in = Some(at);
        }
    }

    /// After a reset that no node noticed, all nodes were down. So was each service that starts now,
    /// unless the journal shows that it was stopped before.
    fn apply_reset(&mut self, at: usize, id: &str) {
        let (case, service) = (&mut self.cases[at], self.services.entry(id.into()).or_default());
        let has_run = !service.serving.is_empty() || service.stopped.is_none();
        if case.has_reset() && has_run && service.down_in.is_none() && service.up < Some(case.first)
        {
            let nodes = Vec::from_iter(std::mem::take(&mut service.serving));
            case.begin_outage(id, nodes, Since::exactly(case.first));
            service.down_in = Some(at);
        }
    }

    fn on_action(&mut self, event: &Event, now: i64) {
        let EventData::Action { resource, task, result, took_s, .. } = &event.data else { return };
        let (id, task, node) = (base_id(resource), task.as_str(), &event.node);
        let begun = now - ms(took_s.unwrap_or(0.0)).max(0);
        if *result != ActionResult::Ok {
            self.on_failed_action(event, now, begun);
        }
        let owner = self.find(|case| case.is_recovering(now) && case.concerns(id));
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
            if let Some(down_in) = service.down_in.take() {
                self.cases[down_in].end_outage(id, node, now);
                if owner != Some(down_in) {
                    self.cases[down_in].count(event, now);
                }
            }
            return;
        }
        let was_serving = service.serving.remove(node);
        if !service.serving.is_empty() || service.down_in.is_some() {
            return;
        }
        // A start that fails in a move or restart prolongs the downtime that the stop began.
        let stopped = service.stopped.clone().filter(|(at, _)| begun - at <= GAP_MS);
        let (since, from) = match stopped {
            Some((at, from)) if is_up => (at, vec![from]),
            _ if is_up => (begun, Vec::new()),
            _ if was_serving => (begun, vec![node.clone()]),
            _ => return,
        };
        match owner {
            Some(at) => {
                self.cases[at].begin_outage(id, from, Since::exactly(since));
                service.down_in = Some(at);
            }
            None => service.stopped = Some((begun, node.clone())),
        }
    }

    fn on_failed_action(&mut self, event: &Event, now: i64, begun: i64) {
        let EventData::Action { resource, interval_s, .. } = &event.data else { return };
        let id = base_id(resource);
        let service = self.services.entry(id.into()).or_default();
        // The journal may not reach back to the start, but a recurring monitor implies one.
        let is_unknown =
            service.up.is_none() && service.stopped.is_none() && service.down_in.is_none();
        if is_unknown && *interval_s > 0.0 && service.provision == Provision::Started {
            service.serving.insert(event.node.clone());
        }
        // The monitor's previous run was the last sign of life.
        let since = Since::between(begun - ms(*interval_s).max(0), now).not_before(service.up);
        let is_same = |case: &Case| {
            let is_continued =
                case.is_going_on(now) && case.concerns(id) || case.has_failure(event);
            is_continued && now - case.last <= GAP_MS
        };
        let related = service.down_in.or_else(|| self.find(is_same));
        let at = self.enter(related, event, now);
        self.cases[at].add_action_failure(event, now, since);
    }
}
