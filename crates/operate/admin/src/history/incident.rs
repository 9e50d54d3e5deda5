//! Finds the last incident: what failed, what the cluster decided and why, and each service's
//! downtime.
//!
//! Each scheduler input holds the whole cluster state, so a problem is new if the previous input
//! does not have it. The journal of events or the logs provide times to the millisecond. Without
//! them, times come from the operation history in the next CIB.

mod downtime;
mod text;

use std::collections::{BTreeMap, BTreeSet};

use cib::CibVersion;
use ecow::EcoString;
use scheduler::explain::Subject;
use scheduler::model::{Role, Variant};
use scheduler::summary::Item;
use scheduler::text::{base_id, scan_int};
use scheduler::whatif::{Locations, Placement};
use scheduler::{Input, PlanOptions};
use status::{Show, View, clock};
use xml::Element;

use super::records::Line;
use super::transitions::Transition;
use crate::describe::summarize;
use crate::undo;
use downtime::{Change, DETECTION_DELAY_MAX_MS, Downtime};

/// Failures at most this far apart belong to the same incident.
const INCIDENT_GAP_MS: i64 = 60_000;
/// A configuration change at most this long before an incident is reported as a possible cause.
const RECENT_CHANGE_S: i64 = 3600;
/// How many of the latest transitions are searched.
const TRANSITIONS_MAX: usize = 2000;
/// How many earlier scheduler inputs are searched for the configuration before the last change.
const EARLIER_INPUTS_MAX: usize = 10;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    /// A node is unexpectedly offline.
    Lost(String),
    NoQuorum,
    Failed {
        resource: String,
        /// `start`, `monitor`, ….
        task: String,
        node: String,
        /// The result, with the agent's exit reason.
        outcome: String,
        /// Start time, in seconds since 1970.
        at: i64,
        /// Duration, in milliseconds.
        duration_ms: i64,
    },
}

/// A service that had downtime.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    pub id: String,
    /// Its nodes before the incident.
    pub from: Vec<String>,
    /// Its nodes after the incident.
    pub to: Vec<String>,
    pub downtime: Downtime,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incident {
    /// Start time, in milliseconds since 1970.
    pub begun: i64,
    /// When the last resulting transition ended or, if that is unknown, was calculated.
    pub ended: i64,
    pub problems: Vec<Problem>,
    /// The actions that the scheduler planned, as text.
    pub decisions: Vec<String>,
    /// The reason for the most important decision.
    pub why: Option<String>,
    pub services: Vec<Service>,
    /// Describes a configuration change made shortly before the incident.
    pub change: Option<String>,
    /// Problems that still exist.
    pub unresolved: Vec<String>,
    /// Lost nodes for which only the time of detection is known, not the time of failure.
    pub failure_time_unknown: Vec<String>,
    /// The [title](Transition::title) of the first transition that the incident caused.
    pub transition: String,
}

/// A configuration change by an administrator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigChange {
    /// In seconds since 1970.
    pub written: i64,
    pub user: String,
    /// The program that made the change.
    pub client: String,
    /// The node on which it was made.
    pub origin: String,
    /// One line per changed object.
    pub what: Vec<String>,
}

/// The data from which an incident is reconstructed.
pub trait Evidence {
    /// The last manual change up to the version of `cib`, if a change journal is available.
    fn last_change(&self, cib: &Element) -> Option<ConfigChange>;
    /// The scheduler input of a transition.
    fn input(&self, transition: &Transition) -> Option<Element>;
    /// The log lines of all nodes between two times, in milliseconds since 1970.
    fn lines(&self, from: i64, to: i64) -> Vec<Line>;
    /// The journal's events between two times, in milliseconds since 1970. Empty without a journal.
    fn events(&self, _from: i64, _to: i64) -> Vec<events::Event> {
        Vec::new()
    }
    /// The current CIB, or the one saved in the report.
    fn current_cib(&self) -> Option<Element>;
}

/// The cluster state at one point in time.
struct Snapshot {
    view: View,
    problems: BTreeSet<Problem>,
}

impl Snapshot {
    fn new(document: Element) -> Snapshot {
        let now = document.get("execution-date").and_then(scan_int).unwrap_or_else(clock::now);
        let view = View::new(document, now, None);
        let problems = problems(&view);
        Snapshot { view, problems }
    }

    /// The placement of resources as if the lost nodes were still online.
    fn placement_before(&self, new_problems: &[Problem]) -> Placement {
        let lost = |state: &Element| {
            let name = state.get("uname").unwrap_or("").to_owned();
            state.name() == "node_state" && new_problems.contains(&Problem::Lost(name))
        };
        let mut cib = Element::clone(&self.view.cib);
        for state in cib.child_or_new("status").children_mut().filter(|state| lost(state)) {
            for (name, value) in
                [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")]
            {
                state.set(name, value);
            }
        }
        View::new(cib, self.view.now, None).sched.placement()
    }
}

fn problems(view: &View) -> BTreeSet<Problem> {
    let lost = view.sched.nodes.iter().filter(|node| node.expected_up && !node.online);
    let mut all: BTreeSet<Problem> =
        lost.map(|node| Problem::Lost(node.name.to_string())).collect();
    if !view.sched.quorate {
        all.insert(Problem::NoQuorum);
    }
    all.extend(view.failures(&Show::everything()).into_iter().map(|failure| {
        let reason = match failure.reason.as_str() {
            "" => String::new(),
            reason => format!(" ({reason})"),
        };
        // With execution status 0, the agent ran to completion and its exit code is the result.
        let outcome = match failure.status {
            0 => base::agent_status_text(failure.rc).to_owned(),
            status => view.wording().status(status).to_lowercase(),
        };
        Problem::Failed {
            resource: failure.rsc,
            task: failure.task,
            node: failure.node,
            outcome: outcome + &reason,
            at: failure.last_rc_change.unwrap_or(0),
            duration_ms: failure.exec_ms,
        }
    }));
    all
}

/// Finds the last incident, or `None` if no failure is on record. `transitions` must be sorted by
/// time.
pub fn last(transitions: &[Transition], evidence: &dyn Evidence) -> Option<Incident> {
    let saved = authoritative(transitions, evidence);
    let mut snapshots: BTreeMap<usize, Snapshot> = BTreeMap::new();
    let load = |at: usize, snapshots: &mut BTreeMap<usize, Snapshot>| {
        if !snapshots.contains_key(&at)
            && let Some(document) = saved.get(at).and_then(|transition| evidence.input(transition))
        {
            snapshots.insert(at, Snapshot::new(document));
        }
    };
    let has_new_problem = |at: usize, snapshots: &BTreeMap<usize, Snapshot>| {
        let before = at.checked_sub(1).and_then(|before| snapshots.get(&before));
        snapshots.get(&at).is_some_and(|snapshot| {
            snapshot.problems.iter().any(|one| before.is_none_or(|b| !b.problems.contains(one)))
        })
    };
    // Find the last transition with a new problem, then earlier ones of the same incident.
    let (mut first, mut last): (Option<usize>, Option<usize>) = (None, None);
    for at in (0..saved.len()).rev().take(TRANSITIONS_MAX) {
        if let Some(first) = first
            && saved[first].begun - saved[at].ended.unwrap_or(saved[at].begun) > INCIDENT_GAP_MS
        {
            break;
        }
        load(at, &mut snapshots);
        if let Some(before) = at.checked_sub(1) {
            load(before, &mut snapshots);
        }
        if has_new_problem(at, &snapshots) {
            first = Some(at);
            last = last.or(first);
        }
        // Free the snapshots that come after the incident.
        if first.is_none() {
            snapshots.retain(|seen, _| *seen <= at);
        }
    }
    let (first, mut end) = (first?, last?);
    // Include follow-up transitions until the cluster was idle for a second.
    while let Some(next) = saved.get(end + 1)
        && next.begun - saved[end].ended.unwrap_or(saved[end].begun) < 1000
    {
        end += 1;
    }
    for at in first..=end + 1 {
        load(at, &mut snapshots);
    }
    Some(build_incident(&saved, (first, end), &snapshots, evidence))
}

/// The transitions whose input file still exists. Those of an inquorate partition are skipped if
/// another partition had quorum at the time.
fn authoritative<'a>(
    transitions: &'a [Transition],
    evidence: &dyn Evidence,
) -> Vec<&'a Transition> {
    let saved: Vec<&Transition> =
        transitions.iter().filter(|transition| transition.file.is_some()).collect();
    let mut quorum_by_title: BTreeMap<String, bool> = BTreeMap::new();
    let mut has_quorum = |transition: &Transition| {
        *quorum_by_title.entry(transition.title()).or_insert_with(|| {
            let input = evidence.input(transition);
            input.is_none_or(|input| scheduler::text::is_true(input.get("have-quorum")))
        })
    };
    let mut authoritative = Vec::with_capacity(saved.len());
    for (at, transition) in saved.iter().enumerate() {
        let is_near =
            |other: &&&Transition| (other.begun - transition.begun).abs() <= INCIDENT_GAP_MS;
        let before = saved[..at].iter().rev().take_while(is_near);
        let others = before.chain(saved[at + 1..].iter().take_while(is_near));
        let others: Vec<&&Transition> =
            others.filter(|other| other.node != transition.node).collect();
        let is_authoritative = others.is_empty()
            || has_quorum(transition)
            || !others.into_iter().any(|other| has_quorum(other));
        if is_authoritative {
            authoritative.push(*transition);
        }
    }
    authoritative
}

/// Describes the lost nodes, lost quorum and failed operations in a CIB.
pub fn current_problems(document: Element) -> Vec<String> {
    Snapshot::new(document).problems.iter().map(text::describe_problem).collect()
}

/// Describes the incident that spans the transitions `saved[first..=end]`. `snapshots` has the same
/// indexes as `saved`.
fn build_incident(
    saved: &[&Transition],
    (first, end): (usize, usize),
    snapshots: &BTreeMap<usize, Snapshot>,
    evidence: &dyn Evidence,
) -> Incident {
    let before = first.checked_sub(1).and_then(|at| snapshots.get(&at));
    let present = evidence.current_cib().map(Snapshot::new);
    let after = snapshots.get(&(end + 1)).or(present.as_ref());
    let ended = saved[end].ended.unwrap_or(saved[end].begun);
    let mut incident = Incident {
        begun: saved[first].begun,
        ended,
        transition: saved[first].title(),
        ..Incident::default()
    };
    let known = before.map(|snapshot| &snapshot.problems);
    for snapshot in (first..=end).filter_map(|at| snapshots.get(&at)) {
        for problem in &snapshot.problems {
            let is_known = known.is_some_and(|known| known.contains(problem));
            if !is_known && !incident.problems.contains(problem) {
                incident.problems.push(problem.clone());
            }
        }
    }
    let (from, to) = (incident.begun - DETECTION_DELAY_MAX_MS, ended + INCIDENT_GAP_MS);
    let (lines, journal) = (evidence.lines(from, to), evidence.events(from, to));
    let timed = downtime::timed_events(&lines, &journal, incident.begun);
    let (mut changes, failure_time_unknown) =
        downtime::of_events(timed, saved[first].begun, &incident.problems);
    if let Some(after) = after {
        changes.extend(downtime::of_document(&after.view.cib, saved[first].begun, &changes));
    }
    incident.failure_time_unknown = failure_time_unknown;
    changes.sort_by_key(|change| change.at);
    let first_down = changes.iter().filter(|change| !change.is_up).map(|change| change.at).min();
    incident.begun = incident.begun.min(first_down.unwrap_or(i64::MAX));
    incident.ended = changes.last().map_or(ended, |change| ended.max(change.at));
    // A service first started during the incident may also have failed. Earlier events do not count
    // toward its downtime.
    let mut was: BTreeMap<EcoString, (Locations, i64)> = BTreeMap::new();
    let mut since = i64::MIN;
    let mut add_placement = |placement: Placement, since: i64| {
        for (rsc_id, places) in placement.0.into_iter().filter(|(_, places)| !places.is_empty()) {
            was.entry(rsc_id).or_insert((places, since));
        }
    };
    if let Some(snapshot) = before {
        add_placement(snapshot.view.sched.placement(), since);
    }
    for (at, transition) in saved.iter().enumerate().take(end + 1).skip(first) {
        if let Some(snapshot) = snapshots.get(&at) {
            add_placement(snapshot.placement_before(&incident.problems), since);
        }
        since = transition.begun;
    }
    let is = after.map(|snapshot| snapshot.view.sched.placement());
    incident.services = services(&was, is.as_ref(), &changes);
    let plans: Vec<&Snapshot> = (first..=end).filter_map(|at| snapshots.get(&at)).collect();
    (incident.decisions, incident.why) = decisions(&plans);
    if let Some(now) = snapshots.get(&first).map(|snapshot| &snapshot.view) {
        let known = evidence.last_change(&now.cib);
        incident.change = known
            .or_else(|| last_change_from_inputs(&saved[..first], now, evidence))
            .and_then(|change| {
                let is_recent = now.now - change.written <= RECENT_CHANGE_S;
                is_recent.then(|| text::change(&change))
            });
    }
    incident.unresolved = present
        .or_else(|| evidence.current_cib().map(Snapshot::new))
        .map_or_else(Vec::new, unresolved);
    incident
}

/// The services that were running and were then stopped or lost. `was` holds each service's nodes
/// and the time from which it is known to have run there. `is` is the placement after the incident.
fn services(
    was: &BTreeMap<EcoString, (Locations, i64)>,
    is: Option<&Placement>,
    changes: &[Change],
) -> Vec<Service> {
    let mut services = Vec::new();
    for (id, (places, since)) in was {
        // A promotable service is down while no instance is promoted.
        let promoted = places.iter().any(|(_, role)| *role == Role::Promoted);
        let counts = |role: Role| !promoted || role == Role::Promoted;
        let names = |places: &[(EcoString, Role)]| -> Vec<String> {
            let counted = places.iter().filter(|(_, role)| counts(*role));
            counted.map(|(node, _)| node.to_string()).collect()
        };
        let own: Vec<&Change> = changes
            .iter()
            .filter(|change| change.at >= *since)
            .filter(|change| change.promotion.is_none_or(|is_promotion| is_promotion == promoted))
            .filter(|change| change.resource.as_deref().is_none_or(|rsc| base_id(rsc) == id))
            .collect();
        let from = names(places);
        let Some((downtime, end)) = downtime::measure(&from, &own).filter(|_| !from.is_empty())
        else {
            continue;
        };
        let to = is.map_or(end, |is| names(is.of(id)));
        // Skip failures that the cluster is configured to ignore.
        if downtime.is_over || to != from {
            services.push(Service { id: id.to_string(), from, to, downtime });
        }
    }
    services
}

/// Which action to explain, lowest first: promotions, then other services, then fence devices.
fn rank(verb: &str, is_fence_device: bool) -> u8 {
    match (verb, is_fence_device) {
        (_, true) => 2,
        ("Promote", false) => 0,
        _ => 1,
    }
}

/// The scheduled actions without duplicates, and the reason for the most important one.
fn decisions(plans: &[&Snapshot]) -> (Vec<String>, Option<String>) {
    // Actions with the same verb and location: the verb, its objects and the location.
    let mut groups: Vec<(String, Vec<String>, String)> = Vec::new();
    let mut seen = BTreeSet::new();
    // The lowest rank so far, and the reason for that action.
    let mut why: Option<(u8, String)> = None;
    for snapshot in plans {
        let input = Input {
            now: snapshot.view.now,
            local_offset: clock::local_offset(snapshot.view.now),
            sanitized: true,
            trace: true,
            ..Input::default()
        };
        let options = PlanOptions { input, ..PlanOptions::default() };
        let plan = scheduler::schedule(&snapshot.view.cib, options);
        for item in &plan.changes {
            let (verb, what, where_to) = text::of_item(item);
            if !seen.insert((verb.clone(), what.clone())) {
                continue;
            }
            if let Item::Rsc(change) = item
                && let Some(Subject::Resource(rsc)) = plan.subject(&change.rsc, None)
            {
                let rank = rank(change.verb, plan.cluster().rscs[rsc].fence_device);
                if why.as_ref().is_none_or(|(known, _)| rank < *known) {
                    // Skip the first two sentences, which give the current and planned state.
                    let reason = scheduler::explain::explain_resource(&plan, rsc, None)
                        .summary
                        .into_iter()
                        .nth(2);
                    why = reason.map(|reason| (rank, reason)).or(why);
                }
            }
            match groups.iter_mut().find(|group| group.0 == verb && group.2 == where_to) {
                Some(group) => group.1.push(what),
                None => groups.push((verb, vec![what], where_to)),
            }
        }
    }
    let descriptions = groups.into_iter().map(|(verb, what, where_to)| {
        format!("{verb} {}{where_to}", text::abbreviate(&what)).trim_end().to_owned()
    });
    (descriptions.collect(), why.map(|(_, reason)| reason))
}

/// The last change according to the CIB's `update-*` attributes, if it was manual. Includes the
/// differences if an earlier input has the previous configuration.
fn last_change_from_inputs(
    earlier: &[&Transition],
    now: &View,
    evidence: &dyn Evidence,
) -> Option<ConfigChange> {
    let get = |name: &str| now.cib.get(name).unwrap_or("").to_owned();
    if !undo::is_manual(&get("update-client")) {
        return None;
    }
    // Only `admin_epoch` and `epoch`: `num_updates` also counts status updates.
    let version = |cib: &Element| CibVersion::of(cib).fields()[..2].to_vec();
    let inputs = earlier.iter().rev().take(EARLIER_INPUTS_MAX);
    let mut inputs = inputs.filter_map(|transition| evidence.input(transition));
    let older = inputs.find(|cib| version(cib) != version(&now.cib));
    let without_status = |mut cib: Element| {
        cib.retain_children(|section| section.name() != "status");
        cib
    };
    let secrets = crate::secrets::of(&[&now.cib]);
    let new = without_status(Element::clone(&now.cib));
    Some(ConfigChange {
        written: clock::from_ctime(&get("cib-last-written"))?,
        user: get("update-user"),
        client: get("update-client"),
        origin: get("update-origin"),
        what: older.map_or(Vec::new(), |old| summarize(&without_status(old), &new, &secrets)),
    })
}

/// Describes the remaining problems: lost nodes, and stopped services with the reason.
fn unresolved(snapshot: Snapshot) -> Vec<String> {
    let sched = &snapshot.view.sched;
    let nodes = snapshot.problems.iter().filter_map(|problem| match problem {
        Problem::Lost(node) => Some(format!("{node} is still away")),
        Problem::NoQuorum => Some("there is no quorum".to_owned()),
        Problem::Failed { .. } => None,
    });
    let mut unresolved: Vec<String> = nodes.collect();
    unresolved.extend(missing_instances(&snapshot));
    let placement = sched.placement();
    let stopped_ids: Vec<EcoString> = placement
        .0
        .iter()
        .filter(|(rsc_id, places)| places.is_empty() && sched.should_run(rsc_id))
        .map(|(rsc_id, _)| rsc_id.clone())
        .collect();
    let input = Input {
        now: snapshot.view.now,
        local_offset: clock::local_offset(snapshot.view.now),
        ..Input::default()
    };
    let reasons = scheduler::survive::reasons(&snapshot.view.cib, input, &stopped_ids);
    unresolved
        .extend(reasons.into_iter().map(|(rsc_id, why)| format!("{rsc_id} does not run: {why}")));
    unresolved
}

/// Failed clone instances that have not been restarted, even if the clone runs elsewhere.
fn missing_instances(snapshot: &Snapshot) -> Vec<String> {
    let sched = &snapshot.view.sched;
    let mut seen = BTreeSet::new();
    let mut missing = Vec::new();
    for problem in &snapshot.problems {
        let Problem::Failed { resource, task, node, outcome, .. } = problem else { continue };
        let Some(rsc) = sched.find_resource(base_id(resource)) else { continue };
        let clone = sched.top_below_bundle(rsc);
        let Some(place) = sched.node_by_name(node) else { continue };
        let at = &sched.nodes[place];
        let can_run = at.online && !at.standby && !at.maintenance;
        let parts = snapshot.view.parts_of(clone);
        let runs = parts.iter().any(|part| sched.rscs[*part].active.contains(&place));
        let id = sched.rscs[clone].id.clone();
        let is_clone = sched.rscs[clone].variant == Variant::Clone;
        if is_clone && can_run && !runs && sched.should_run(&id) && seen.insert((id.clone(), node))
        {
            missing.push(format!("{id} does not run on {node}: {task}: {outcome}"));
        }
    }
    missing
}

impl Incident {
    /// Describes the incident in at most ten lines. `now` is in milliseconds since 1970.
    pub fn report(&self, now: i64) -> Vec<String> {
        text::report(self, now)
    }
}
