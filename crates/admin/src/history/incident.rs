//! Finds the last incident: what failed, what the cluster decided and why, and each service's
//! downtime.
//!
//! Each scheduler input holds the whole cluster state, so a problem is new if the previous input
//! does not have it. Logs provide times to the millisecond. Without logs, times come from the
//! operation history in the next CIB.

mod away;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use cib::CibVersion;
use ecow::EcoString;
use scheduler::explain::Subject;
use scheduler::model::{Role, Variant};
use scheduler::summary::Item;
use scheduler::text::{base_id, scan_int};
use scheduler::whatif::{Placement, Places};
use scheduler::{Input, PlanOptions};
use status::{Show, View, clock};
use xml::Element;

use super::records::Line;
use super::transitions::Transition;
use crate::undo;
use away::{Absence, Change, RING};

/// Failures at most this far apart belong to the same incident.
const CALM: i64 = 60_000;
/// A configuration change at most this long before an incident is reported as a possible cause.
const SUSPICIOUS: i64 = 3600;
/// How many of the latest transitions are searched.
const LOOKED_THROUGH: usize = 2000;
/// How many earlier inputs are searched for the configuration that preceded the last change.
const LOOKED_BACK: usize = 10;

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
        took: i64,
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
    pub away: Absence,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incident {
    /// Start time, in milliseconds since 1970.
    pub begun: i64,
    /// When the last resulting transition ended or, if that is unknown, was calculated.
    pub ended: i64,
    pub troubles: Vec<Problem>,
    pub decisions: Vec<String>,
    /// The reason for the most important decision.
    pub why: Option<String>,
    pub services: Vec<Service>,
    /// Describes a configuration change made shortly before the incident.
    pub change: Option<String>,
    /// Problems that still exist.
    pub left: Vec<String>,
    /// Lost nodes for which only the time of detection is known, not the time of failure.
    pub missed: Vec<String>,
    /// The first transition that it caused.
    pub transition: String,
}

/// A configuration change by an administrator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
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
    /// The last manual change up to this CIB version, if a change journal is available.
    fn last_change(&self, cib: &Element) -> Option<Edit>;
    /// The scheduler input of a transition.
    fn input(&self, transition: &Transition) -> Option<Element>;
    /// The log lines of all nodes between two times, in milliseconds since 1970.
    fn lines(&self, from: i64, to: i64) -> Vec<Line>;
    /// The current CIB, or the one saved in the report.
    fn present(&self) -> Option<Element>;
}

/// The cluster state at one point in time.
struct Scene {
    view: View,
    troubles: BTreeSet<Problem>,
}

impl Scene {
    fn new(document: Element) -> Scene {
        let now = document.get("execution-date").and_then(scan_int).unwrap_or_else(clock::now);
        let view = View::new(document, now, None);
        let troubles = troubles(&view);
        Scene { view, troubles }
    }

    /// The placement of resources as if the lost nodes were still online.
    fn placement_before(&self, news: &[Problem]) -> Placement {
        let lost = |state: &Element| {
            let name = state.get("uname").unwrap_or("").to_owned();
            state.name() == "node_state" && news.contains(&Problem::Lost(name))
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

fn troubles(view: &View) -> BTreeSet<Problem> {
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
        let outcome = match failure.status {
            0 => base::agent_word(failure.rc).to_owned(),
            status => view.words().status(status).to_lowercase(),
        };
        Problem::Failed {
            resource: failure.rsc,
            task: failure.task,
            node: failure.node,
            outcome: outcome + &reason,
            at: failure.last_rc_change.unwrap_or(0),
            took: failure.exec_ms,
        }
    }));
    all
}

/// Finds the last incident, or `None` if no failure is on record. `transitions` must be sorted by
/// time.
pub fn last(transitions: &[Transition], past: &dyn Evidence) -> Option<Incident> {
    let kept = decisive(transitions, past);
    let mut scenes: BTreeMap<usize, Scene> = BTreeMap::new();
    let see = |at: usize, scenes: &mut BTreeMap<usize, Scene>| {
        if !scenes.contains_key(&at)
            && let Some(document) = kept.get(at).and_then(|transition| past.input(transition))
        {
            scenes.insert(at, Scene::new(document));
        }
    };
    let is_news = |at: usize, scenes: &BTreeMap<usize, Scene>| {
        let before = at.checked_sub(1).and_then(|before| scenes.get(&before));
        scenes.get(&at).is_some_and(|scene| {
            scene.troubles.iter().any(|one| before.is_none_or(|b| !b.troubles.contains(one)))
        })
    };
    // Find the last transition with a new problem, then earlier ones of the same incident.
    let (mut first, mut last): (Option<usize>, Option<usize>) = (None, None);
    for at in (0..kept.len()).rev().take(LOOKED_THROUGH) {
        if let Some(first) = first
            && kept[first].begun - kept[at].ended.unwrap_or(kept[at].begun) > CALM
        {
            break;
        }
        see(at, &mut scenes);
        if let Some(before) = at.checked_sub(1) {
            see(before, &mut scenes);
        }
        if is_news(at, &scenes) {
            first = Some(at);
            last = last.or(first);
        }
        // Free the snapshots that come after the incident.
        if first.is_none() {
            scenes.retain(|seen, _| *seen <= at);
        }
    }
    let (first, mut end) = (first?, last?);
    // Include follow-up transitions until the cluster was idle for a second.
    while let Some(next) = kept.get(end + 1)
        && next.begun - kept[end].ended.unwrap_or(kept[end].begun) < 1000
    {
        end += 1;
    }
    for at in first..=end + 1 {
        see(at, &mut scenes);
    }
    Some(tell(&kept, (first, end), &scenes, past))
}

/// The transitions whose input file still exists. Those of an inquorate partition are skipped if
/// another partition had quorum at the time.
fn decisive<'a>(transitions: &'a [Transition], past: &dyn Evidence) -> Vec<&'a Transition> {
    let kept: Vec<&Transition> =
        transitions.iter().filter(|transition| transition.file.is_some()).collect();
    let mut known: BTreeMap<String, bool> = BTreeMap::new();
    let mut has_quorum = |transition: &Transition| {
        *known.entry(transition.title()).or_insert_with(|| {
            let input = past.input(transition);
            input.is_none_or(|input| scheduler::text::is_true(input.get("have-quorum")))
        })
    };
    let mut decisive = Vec::with_capacity(kept.len());
    for (at, transition) in kept.iter().enumerate() {
        let is_near = |other: &&&Transition| (other.begun - transition.begun).abs() <= CALM;
        let before = kept[..at].iter().rev().take_while(is_near);
        let others = before.chain(kept[at + 1..].iter().take_while(is_near));
        let others: Vec<&&Transition> =
            others.filter(|other| other.node != transition.node).collect();
        let counts = others.is_empty()
            || has_quorum(transition)
            || !others.into_iter().any(|other| has_quorum(other));
        if counts {
            decisive.push(*transition);
        }
    }
    decisive
}

/// Describes the lost nodes, lost quorum and failed operations in a CIB.
pub fn current_problems(document: Element) -> Vec<String> {
    Scene::new(document).troubles.iter().map(words::trouble).collect()
}

fn tell(
    kept: &[&Transition],
    (first, end): (usize, usize),
    scenes: &BTreeMap<usize, Scene>,
    past: &dyn Evidence,
) -> Incident {
    let before = first.checked_sub(1).and_then(|at| scenes.get(&at));
    let present = past.present().map(Scene::new);
    let after = scenes.get(&(end + 1)).or(present.as_ref());
    let ended = kept[end].ended.unwrap_or(kept[end].begun);
    let mut incident = Incident {
        begun: kept[first].begun,
        ended,
        transition: kept[first].title(),
        ..Incident::default()
    };
    let known = before.map(|scene| &scene.troubles);
    for scene in (first..=end).filter_map(|at| scenes.get(&at)) {
        for trouble in &scene.troubles {
            let is_known = known.is_some_and(|known| known.contains(trouble));
            if !is_known && !incident.troubles.contains(trouble) {
                incident.troubles.push(trouble.clone());
            }
        }
    }
    let lines = past.lines(incident.begun - RING, ended + CALM);
    let (mut changes, missed) = away::of_lines(&lines, kept[first].begun, &incident.troubles);
    if let Some(after) = after {
        changes.extend(away::of_document(&after.view.cib, kept[first].begun, &changes));
    }
    incident.missed = missed;
    changes.sort_by_key(|change| change.at);
    let gone = changes.iter().filter(|change| !change.is_up).map(|change| change.at).min();
    incident.begun = incident.begun.min(gone.unwrap_or(i64::MAX));
    incident.ended = changes.last().map_or(ended, |change| ended.max(change.at));
    // A service first started during the incident may also have failed. Earlier events do not count
    // toward its downtime.
    let mut was: BTreeMap<EcoString, (Places, i64)> = BTreeMap::new();
    let mut since = i64::MIN;
    let mut note = |placement: Placement, since: i64| {
        for (unit, places) in placement.0.into_iter().filter(|(_, places)| !places.is_empty()) {
            was.entry(unit).or_insert((places, since));
        }
    };
    if let Some(scene) = before {
        note(scene.view.sched.placement(), since);
    }
    for (at, transition) in kept.iter().enumerate().take(end + 1).skip(first) {
        if let Some(scene) = scenes.get(&at) {
            note(scene.placement_before(&incident.troubles), since);
        }
        since = transition.begun;
    }
    let is = after.map(|scene| scene.view.sched.placement());
    incident.services = services(&was, is.as_ref(), &changes);
    let plans: Vec<&Scene> = (first..=end).filter_map(|at| scenes.get(&at)).collect();
    (incident.decisions, incident.why) = decisions(&plans);
    if let Some(now) = scenes.get(&first).map(|scene| &scene.view) {
        let known = past.last_change(&now.cib);
        incident.change =
            known.or_else(|| told_by_inputs(&kept[..first], now, past)).and_then(|change| {
                let is_suspicious = now.now - change.written <= SUSPICIOUS;
                is_suspicious.then(|| words::change(&change))
            });
    }
    incident.left = present.or_else(|| past.present().map(Scene::new)).map_or_else(Vec::new, left);
    incident
}

/// The services that were running and were then stopped or lost. `was` holds each service's nodes
/// and the time from which it is known to have run there.
fn services(
    was: &BTreeMap<EcoString, (Places, i64)>,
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
            .filter(|change| change.promotion.is_none_or(|is_that| is_that == promoted))
            .filter(|change| change.resource.as_deref().is_none_or(|rsc| base_id(rsc) == id))
            .collect();
        let from = names(places);
        let Some((away, end)) = away::absence(&from, &own).filter(|_| !from.is_empty()) else {
            continue;
        };
        let to = is.map_or(end, |is| names(is.of(id)));
        // Skip failures that the cluster is configured to ignore.
        if away.is_over || to != from {
            services.push(Service { id: id.to_string(), from, to, away });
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
fn decisions(plans: &[&Scene]) -> (Vec<String>, Option<String>) {
    let mut groups: Vec<(String, Vec<String>, String)> = Vec::new();
    let mut seen = BTreeSet::new();
    let mut why: Option<(u8, String)> = None;
    for scene in plans {
        let input = Input {
            now: scene.view.now,
            local_offset: clock::local_offset(scene.view.now),
            sanitized: true,
            trace: true,
            ..Input::default()
        };
        let options = PlanOptions { input, ..PlanOptions::default() };
        let plan = scheduler::schedule(&scene.view.cib, options);
        for item in &plan.changes {
            let (verb, what, where_to) = words::of_item(item);
            if !seen.insert((verb.clone(), what.clone())) {
                continue;
            }
            if let Item::Rsc(change) = item
                && let Some(Subject::Resource(rsc)) = plan.sched.subject(&change.rsc, None)
            {
                let rank = rank(change.verb, plan.sched.rscs[rsc].fence_device);
                if why.as_ref().is_none_or(|(known, _)| rank < *known) {
                    // Skip the first two sentences, which give the current and planned state.
                    let reason = plan.sched.explain_resource(rsc, None).summary.into_iter().nth(2);
                    why = reason.map(|reason| (rank, reason)).or(why);
                }
            }
            match groups.iter_mut().find(|group| group.0 == verb && group.2 == where_to) {
                Some(group) => group.1.push(what),
                None => groups.push((verb, vec![what], where_to)),
            }
        }
    }
    let told = groups.into_iter().map(|(verb, what, where_to)| {
        format!("{verb} {}{where_to}", words::some(&what)).trim_end().to_owned()
    });
    (told.collect(), why.map(|(_, reason)| reason))
}

/// The last change according to the CIB's own attributes. Includes the differences if an earlier
/// input has the previous configuration.
fn told_by_inputs(earlier: &[&Transition], now: &View, past: &dyn Evidence) -> Option<Edit> {
    let get = |name: &str| now.cib.get(name).unwrap_or("").to_owned();
    if !undo::is_manual(&get("update-client")) {
        return None;
    }
    let version = |cib: &Element| CibVersion::of(cib).fields()[..2].to_vec();
    let inputs = earlier.iter().rev().take(LOOKED_BACK);
    let mut inputs = inputs.filter_map(|transition| past.input(transition));
    let older = inputs.find(|cib| version(cib) != version(&now.cib));
    let without_status = |mut cib: Element| {
        cib.retain_children(|section| section.name() != "status");
        cib
    };
    let new = without_status(Element::clone(&now.cib));
    Some(Edit {
        written: clock::from_ctime(&get("cib-last-written"))?,
        user: get("update-user"),
        client: get("update-client"),
        origin: get("update-origin"),
        what: older.map_or(Vec::new(), |old| undo::summarize(&without_status(old), &new)),
    })
}

/// Describes the remaining problems: lost nodes, and stopped services with the reason.
fn left(scene: Scene) -> Vec<String> {
    let sched = &scene.view.sched;
    let nodes = scene.troubles.iter().filter_map(|trouble| match trouble {
        Problem::Lost(node) => Some(format!("{node} is still away")),
        Problem::NoQuorum => Some("there is no quorum".to_owned()),
        Problem::Failed { .. } => None,
    });
    let mut left: Vec<String> = nodes.collect();
    left.extend(missing_instances(&scene));
    let placement = sched.placement();
    let units: Vec<EcoString> = placement
        .0
        .iter()
        .filter(|(unit, places)| places.is_empty() && sched.is_wanted(unit))
        .map(|(unit, _)| unit.clone())
        .collect();
    let input = Input {
        now: scene.view.now,
        local_offset: clock::local_offset(scene.view.now),
        ..Input::default()
    };
    let reasons = scheduler::survive::reasons(&scene.view.cib, input, &units);
    left.extend(reasons.into_iter().map(|(unit, why)| format!("{unit} does not run: {why}")));
    left
}

/// Failed clone instances that have not been restarted, even if the clone runs elsewhere.
fn missing_instances(scene: &Scene) -> Vec<String> {
    let sched = &scene.view.sched;
    let mut seen = BTreeSet::new();
    let mut missing = Vec::new();
    for trouble in &scene.troubles {
        let Problem::Failed { resource, task, node, outcome, .. } = trouble else { continue };
        let Some(rsc) = sched.find_resource(base_id(resource)) else { continue };
        let clone = sched.uber(rsc);
        let Some(place) = sched.node_by_name(node) else { continue };
        let at = &sched.nodes[place];
        let can_run = at.online && !at.standby && !at.maintenance;
        let parts = scene.view.parts_of(clone);
        let runs = parts.iter().any(|part| sched.rscs[*part].active.contains(&place));
        let id = sched.rscs[clone].id.clone();
        let is_clone = sched.rscs[clone].variant == Variant::Clone;
        if is_clone && can_run && !runs && sched.is_wanted(&id) && seen.insert((id.clone(), node)) {
            missing.push(format!("{id} does not run on {node}: {task}: {outcome}"));
        }
    }
    missing
}

impl Incident {
    /// Describes the incident in at most ten lines. `now` is in milliseconds since 1970.
    pub fn report(&self, now: i64) -> Vec<String> {
        words::report(self, now)
    }
}
