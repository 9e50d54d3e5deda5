//! The last incident: what failed, what the cluster decided and why, what moved, how long each service
//! was away.
//!
//! The scheduler's inputs say what was wrong when, since each has the whole state; what is wrong in one
//! and was not in the one before is news. Logs say when to the millisecond; where there are none, the
//! operations recorded in the next document have to do.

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

/// Whatever fails so soon after the last failure belongs to it, in milliseconds.
const CALM: i64 = 60_000;
/// A change of the configuration may have to do with what fails so soon after it, in seconds.
const SUSPICIOUS: i64 = 3600;
/// So many transitions are looked through.
const LOOKED_THROUGH: usize = 2000;
/// In so many inputs before an incident the configuration before its last change is looked for.
const LOOKED_BACK: usize = 10;

/// Something that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    /// A node is away that should be there.
    Lost(String),
    /// Too few nodes.
    NoQuorum,
    /// An operation failed.
    Failed {
        /// The resource.
        resource: String,
        /// `start`, `monitor`, ….
        task: String,
        /// Where.
        node: String,
        /// What came of it, with the agent's reason.
        outcome: String,
        /// When it began, in seconds since 1970.
        at: i64,
        /// How long it took, in milliseconds.
        took: i64,
    },
}

/// How long a service was away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// Its id.
    pub id: String,
    /// Where it ran before.
    pub from: Vec<String>,
    /// Where it runs afterwards.
    pub to: Vec<String>,
    /// How long it ran nowhere.
    pub away: Absence,
}

/// What happened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Incident {
    /// When it began, in milliseconds since 1970.
    pub begun: i64,
    /// When the last transition that it caused was over, or planned.
    pub ended: i64,
    /// What failed.
    pub troubles: Vec<Problem>,
    /// What the cluster decided.
    pub decisions: Vec<String>,
    /// Why so.
    pub why: Option<String>,
    /// The services that were touched.
    pub services: Vec<Service>,
    /// Who changed the configuration shortly before, and what.
    pub change: Option<String>,
    /// What still is not as it should be.
    pub left: Vec<String>,
    /// Nodes of which nobody knows when they fell silent, only when they were missed.
    pub missed: Vec<String>,
    /// The first transition that it caused.
    pub transition: String,
}

/// A change of the configuration that somebody made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    /// When, in seconds since 1970.
    pub written: i64,
    /// Who.
    pub user: String,
    /// With which program.
    pub client: String,
    /// On which node.
    pub origin: String,
    /// What it did, a line for each object.
    pub what: Vec<String>,
}

/// Where the search looks things up.
pub trait Evidence {
    /// The last change that somebody made up to this version of the document, where changes are kept.
    fn last_change(&self, cib: &Element) -> Option<Edit>;
    /// The scheduler's input of a transition.
    fn input(&self, transition: &Transition) -> Option<Element>;
    /// The lines of all logs of a time, in milliseconds since 1970.
    fn lines(&self, from: i64, to: i64) -> Vec<Line>;
    /// The state now, or when the report was made.
    fn present(&self) -> Option<Element>;
}

/// A state of the cluster at a time.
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

    /// Where everything ran before nodes were lost: as if those still were there.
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

/// Finds the last incident; `None` when nothing failed in all that is kept. `transitions` are in the
/// order of time.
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
    // The last transition with news, then those before it that belong to it.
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
        // What is long over needs no memory.
        if first.is_none() {
            scenes.retain(|seen, _| *seen <= at);
        }
    }
    let (first, mut end) = (first?, last?);
    // What was decided because of it: until the cluster was at rest.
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

/// The transitions whose input is kept. A part of the cluster that was cut off plans, too: where the
/// others had quorum at that time, theirs count.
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

/// What is wrong in a state, in sentences: what `crm status` lists as failures.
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
    // What came only during the incident may have failed, too. What was before does not concern it.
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

/// Those that ran before, and were stopped, or lost. `was` has where each ran, and since when that is
/// known.
fn services(
    was: &BTreeMap<EcoString, (Places, i64)>,
    is: Option<&Placement>,
    changes: &[Change],
) -> Vec<Service> {
    let mut services = Vec::new();
    for (id, (places, since)) in was {
        // A service that can be promoted is away while it is promoted nowhere.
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
        // A failure that the cluster was told to ignore.
        if away.is_over || to != from {
            services.push(Service { id: id.to_string(), from, to, away });
        }
    }
    services
}

/// What of a plan is explained first: who is promoted, then services, then fence devices.
fn rank(verb: &str, is_fence_device: bool) -> u8 {
    match (verb, is_fence_device) {
        (_, true) => 2,
        ("Promote", false) => 0,
        _ => 1,
    }
}

/// What the plans say, each thing once, and why what matters most of it is so.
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
                    // The first sentences say where it runs and what becomes of it.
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

/// The last change as the document names it, and what it did, if the configuration before is in one of
/// these transitions' inputs.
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

/// What is not as it should be: nodes that are away, services that do not run, with the reason.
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

/// Instances of clones that failed, and run no more where they should: the clone itself runs on.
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
    /// The story, in ten lines at most.
    pub fn report(&self, now: i64) -> Vec<String> {
        words::report(self, now)
    }
}
