//! Derives events from scheduler inputs and logs, for reports and for nodes that run Pacemaker.
//!
//! Each scheduler input holds the whole cluster state, so a failure is new if the previous input
//! does not have it. The logs provide times to the millisecond. Without them, times come from the
//! operation history in the next CIB.

use std::collections::{BTreeMap, BTreeSet};

use cib::history::Code;
use events::{ActionResult, At, Clock, Draft, Event, EventData, FencingResult, NodeState};
use scheduler::decision::{Decision, with_lost_nodes};
use scheduler::model::Role;
use scheduler::text::base_id;
use status::{Show, View};
use xml::Element;

use super::{Evidence, plan, view_of};
use crate::history::lines;
use crate::history::transitions::Transition;

/// The transitions of one incident are at most this far apart.
const INCIDENT_GAP_MS: i64 = 60_000;
/// How many of the latest transitions are searched.
const TRANSITIONS_MAX: usize = 2000;
/// The execution status of an operation that timed out.
const TIMED_OUT: i32 = 2;

/// What makes a failure differ from others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Failure {
    Lost(String),
    NoQuorum,
    /// The operation's key, its node and its time.
    Operation(String, String, Option<i64>),
}

/// The cluster state at one point in time.
struct Snapshot {
    view: View,
    /// With the event of each. A loss has no time yet.
    failures: BTreeMap<Failure, Draft>,
}

fn draft(at: i64, node: &str, data: EventData) -> Draft {
    Draft { at: At(at), ..Draft::new(data).on(node) }
}

fn succeeded(at: i64, resource: &str, task: &str, node: &str) -> Draft {
    let data = EventData::Action {
        resource: resource.into(),
        task: task.into(),
        interval_s: 0.0,
        result: ActionResult::Ok,
        code: 0,
        says: None,
        took_s: None,
        transition: None,
    };
    draft(at, node, data)
}

impl Snapshot {
    fn new(document: Element) -> Snapshot {
        let view = view_of(document);
        let mut failures = BTreeMap::new();
        for node in view.sched.nodes.iter().filter(|node| node.expected_up && !node.online) {
            let lost = draft(0, &node.name, EventData::Node { state: NodeState::Lost });
            failures.insert(Failure::Lost(node.name.to_string()), lost);
        }
        if !view.sched.quorate {
            let data = EventData::Quorum { quorate: false, members: Vec::new() };
            failures.insert(Failure::NoQuorum, draft(0, "", data));
        }
        for it in view.failures(&Show::everything()) {
            let data = EventData::Action {
                resource: it.rsc,
                task: it.task,
                interval_s: it.interval_ms as f64 / 1000.0,
                result: if it.status == TIMED_OUT {
                    ActionResult::Timeout
                } else {
                    ActionResult::Failed
                },
                code: it.rc,
                says: Some(it.reason).filter(|reason| !reason.is_empty()),
                took_s: Some(it.exec_ms as f64 / 1000.0),
                transition: None,
            };
            let failed = draft(ended_ms(it.last_rc_change, Some(it.exec_ms)), &it.node, data);
            failures.insert(Failure::Operation(it.op_key, it.node, it.last_rc_change), failed);
        }
        Snapshot { view, failures }
    }
}

fn ended_ms(begun_s: Option<i64>, took_ms: Option<i64>) -> i64 {
    begun_s.unwrap_or(0).saturating_mul(1000).saturating_add(took_ms.unwrap_or(0))
}

/// The events of the last failure and the recovery from it; `None` if no failure is on record. `transitions` must be sorted by
/// time.
pub(super) fn last_events(
    transitions: &[Transition],
    evidence: &dyn Evidence,
) -> Option<Vec<Event>> {
    let saved = authoritative(transitions, evidence);
    let mut snapshots: BTreeMap<usize, Snapshot> = BTreeMap::new();
    let load = |at: usize, snapshots: &mut BTreeMap<usize, Snapshot>| {
        if !snapshots.contains_key(&at)
            && let Some(document) = saved.get(at).and_then(|transition| evidence.input(transition))
        {
            snapshots.insert(at, Snapshot::new(document));
        }
    };
    let has_new_failure = |at: usize, snapshots: &BTreeMap<usize, Snapshot>| {
        let before = at.checked_sub(1).and_then(|before| snapshots.get(&before));
        snapshots.get(&at).is_some_and(|snapshot| {
            snapshot.failures.keys().any(|one| before.is_none_or(|b| !b.failures.contains_key(one)))
        })
    };
    // Find the last transition with a new failure, then earlier ones of the same incident.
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
        if has_new_failure(at, &snapshots) {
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
    Some(events(&saved, (first, end), &snapshots, evidence))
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

/// The events of the transitions `saved[first..=end]`. `snapshots` has the same indexes as `saved`.
fn events(
    saved: &[&Transition],
    (first, end): (usize, usize),
    snapshots: &BTreeMap<usize, Snapshot>,
    evidence: &dyn Evidence,
) -> Vec<Event> {
    let (begun, ended) = (saved[first].begun, saved[end].ended.unwrap_or(saved[end].begun));
    let (mut results, detections) = logged(evidence, begun, ended);
    let present = evidence.current_cib().map(Snapshot::new);
    if let Some(after) = snapshots.get(&(end + 1)).or(present.as_ref()) {
        results.extend(unlogged(&after.view.cib, begun, &results));
    }
    let mut drafts = snapshots.get(&first).map(|it| running(&it.view, begun)).unwrap_or_default();
    let before = first.checked_sub(1).and_then(|at| snapshots.get(&at));
    let mut known: BTreeSet<&Failure> = before.iter().flat_map(|it| it.failures.keys()).collect();
    for (index, snapshot) in snapshots.range(first..=end) {
        let transition = saved[*index];
        let mut planned = transition.begun;
        for (_, failure) in snapshot.failures.iter().filter(|(it, _)| known.insert(it)) {
            let is_it = |it: &&Draft| it.at.0 < transition.begun + 1000 && is_same(it, failure);
            let stated = Some(failure.at).filter(|at| at.0 > 0).unwrap_or(At(planned));
            let at = detections.iter().rfind(is_it).map_or(stated, |it| it.at);
            planned = planned.max(at.0);
            drafts.push(Draft { at, ..failure.clone() });
        }
        let decision = Decision::of(&plan(&snapshot.view), &snapshot.view.cib);
        let mut data = decision.event(0, Some(&transition.name));
        // Inputs do not show an administrator's orders, so a decision must not begin an incident.
        if let EventData::Decision { ran, .. } = &mut data {
            ran.iter_mut().for_each(|it| it.cause = None);
        }
        drafts.push(draft(planned, &transition.node, data));
    }
    drafts.extend(results);
    drafts.sort_by_key(|draft| draft.at);
    let mut clock = Clock::new("");
    drafts
        .into_iter()
        .map(|it| (clock.issue(it.at.0), it))
        .map(|(id, it)| it.into_event(id, ""))
        .collect()
}

/// Whether two events are about the same node, or the same operation on it.
fn is_same(one: &Draft, other: &Draft) -> bool {
    let operation = |it: &Draft| match &it.data {
        EventData::Action { resource, task, .. } => {
            Some((base_id(resource).to_owned(), task.clone()))
        }
        _ => None,
    };
    (&one.node, one.data.kind(), operation(one))
        == (&other.node, other.data.kind(), operation(other))
}

/// A start or promotion, long before `begun`, for each resource that ran then.
fn running(view: &View, begun: i64) -> Vec<Draft> {
    let revived = with_lost_nodes(&view.sched, &view.cib).map(|cib| view_of((*cib).clone()));
    let sched = &revived.as_ref().unwrap_or(view).sched;
    let mut drafts = Vec::new();
    for r in sched.rscs.iter().filter(|r| r.children.is_empty() && !r.fence_device) {
        let is_promotable = r.parent.is_some_and(|parent| sched.rscs[parent].promotable);
        let task = match r.orig_role {
            Role::Promoted => "promote",
            _ if is_promotable => continue,
            _ => "start",
        };
        let nodes = r.active.iter().map(|node| &sched.nodes[*node].name);
        drafts.extend(nodes.map(|node| succeeded(begun - 86_400_000, &r.id, task, node)));
    }
    drafts
}

/// The events in the logs. The second list only says when each failure was detected.
fn logged(evidence: &dyn Evidence, begun: i64, ended: i64) -> (Vec<Draft>, Vec<Draft>) {
    let (mut results, mut detections) = (Vec::new(), Vec::new());
    for line in evidence.lines(begun - INCIDENT_GAP_MS, ended + INCIDENT_GAP_MS) {
        let new = |node: &str, data| draft(line.at, node, data);
        match lines::event(lines::split(&line.text).1) {
            Some(lines::Event::TokenLost { after_ms }) => {
                let after_s = after_ms as f64 / 1000.0;
                results.push(new(&line.node, EventData::TokenLost { after_s }));
            }
            Some(lines::Event::Node { name, state: "lost" }) => {
                detections.push(new(name, EventData::Node { state: NodeState::Lost }));
            }
            Some(lines::Event::Operation { resource, task, node, expected, .. }) => {
                let operation = succeeded(line.at, resource, task, node);
                match expected {
                    true if line.at >= begun && task != "monitor" => results.push(operation),
                    true => {}
                    false => detections.push(operation),
                }
            }
            Some(lines::Event::Fenced { target, action, done: true }) if line.at >= begun => {
                let (target, action, result) = (target.into(), action.into(), FencingResult::Ok);
                let data = EventData::Fencing { target, action, device: None, result, says: None };
                results.push(new(&line.node, data));
            }
            _ => {}
        }
    }
    // Each daemon of each node logs a loss. The first line counts.
    detections.dedup_by(|next, first| next.at.0 - first.at.0 < 3000 && is_same(next, first));
    (results, detections)
}

/// The successful operations since `begun` that are in the CIB's history but not in `known`.
fn unlogged(cib: &Element, begun: i64, known: &[Draft]) -> Vec<Draft> {
    let of_entry = |(node, id, entry): (&str, &str, &Element)| {
        let entry = cib::history::Entry(entry);
        let at = ended_ms(entry.changed(), entry.exec_ms());
        let task = entry.task_name().filter(|task| *task != "monitor")?;
        (entry.code() == Some(Code::Ok) && at >= begun).then(|| succeeded(at, id, task, node))
    };
    let found = status::model::build::history(cib).filter_map(of_entry);
    found.filter(|draft| !known.iter().any(|it| is_same(it, draft))).collect()
}
