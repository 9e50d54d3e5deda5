//! Finds the incidents of a cluster or of a report. [`status::incident`] derives them from events.

mod reconstruct;

use cib::CibVersion;
use events::Filter;
use scheduler::explain::Subject;
use scheduler::summary::Item;
use scheduler::text::scan_int;
use scheduler::{Input, Plan, PlanOptions};
use status::incident::{self, FailureKind, Incident, time_of_day};
use status::{Show, View, clock};
use xml::Element;

use super::records::Line;
use super::timeline::{self, Unreachable};
use super::transitions::{Transition, of_decision};
use crate::describe::summarize;
use crate::source::CibLocation;
use crate::undo;

/// A configuration change at most this long before an incident is reported as a possible cause.
const RECENT_CHANGE_S: i64 = 3600;
/// How many earlier scheduler inputs are searched for the configuration before the last change.
const EARLIER_INPUTS_MAX: usize = 10;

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

impl ConfigChange {
    /// Describes a configuration change in one line: its time, its author and the first difference.
    fn line(&self) -> String {
        let by = format!(
            "{} by {} on {} with {}",
            time_of_day(self.written * 1000),
            self.user,
            self.origin,
            self.client
        );
        // List removals last: the object may only have been moved.
        let mut what: Vec<&str> = self.what.iter().map(|line| line.trim()).collect();
        what.sort_by_key(|line| line.starts_with('-'));
        match what[..] {
            [] => by,
            [one] => format!("{by}: {one}"),
            [one, ref more @ ..] => format!("{by}: {one}, and {} more", more.len()),
        }
    }
}

/// The data from which an incident is reconstructed.
pub trait Evidence {
    /// The last manual change up to the version of `cib`, if a change journal is available.
    fn last_change(&self, cib: &Element) -> Option<ConfigChange>;
    /// The scheduler input of a transition.
    fn input(&self, transition: &Transition) -> Option<Element>;
    /// The log lines of all nodes between two times, in milliseconds since 1970.
    fn lines(&self, from: i64, to: i64) -> Vec<Line>;
    /// The events of the cluster's journal. Empty without one.
    fn events(&self) -> Vec<events::Event> {
        Vec::new()
    }
    /// The current CIB, or the one saved in the report.
    fn current_cib(&self) -> Option<Element>;
}

/// The incidents in the journals of all nodes, oldest first, and the nodes that were not read.
///
/// # Errors
/// The caller may not read the journal. The message is for the user.
pub fn read() -> Result<(Vec<Incident>, Vec<Unreachable>), String> {
    let timeline = timeline::read_masked(&Filter::default())?;
    let mut all = incident::all(&timeline.events);
    if let Some(last) = all.last_mut() {
        let view = crate::query::cluster_state(&CibLocation::local(), "quorate").ok();
        last.still_wrong = view.map(|view| still_wrong(last, &view));
    }
    Ok((all, timeline.unreachable))
}

/// [`incident::still_wrong`], without secrets.
pub fn still_wrong(incident: &Incident, view: &View) -> Vec<String> {
    let wrong = incident::still_wrong(incident, view);
    if wrong.is_empty() {
        return wrong;
    }
    let secrets = crate::secrets::of(&[&view.cib]);
    wrong.iter().map(|text| secrets.redact(text)).collect()
}

/// The last incident, and the reason for its most important decision. `None` if no failure is on
/// record. `transitions` must be sorted by time.
pub fn last(
    transitions: &[Transition],
    evidence: &dyn Evidence,
) -> Option<(Incident, Option<String>)> {
    let reconstructed = || incident::all(&reconstruct::last_events(transitions, evidence)?).pop();
    let mut found = match incident::all(&evidence.events()).pop() {
        None => reconstructed()?,
        Some(found) if found.transition.is_some() => found,
        // A DC that runs Pacemaker records no decision.
        Some(found) => match reconstructed().filter(|it| it.until >= found.since) {
            Some(Incident { decisions, transition, transition_at, .. }) => {
                Incident { decisions, transition, transition_at, ..found }
            }
            None => found,
        },
    };
    found.still_wrong = evidence.current_cib().map(|cib| still_wrong(&found, &view_of(cib)));
    let decision = found.transition.as_deref().zip(found.transition_at);
    let first = decision.and_then(|(title, at)| of_decision(transitions, title, at).ok());
    let Some(first) = first else { return Some((found, None)) };
    let own = transitions[first..].iter().take(EARLIER_INPUTS_MAX).enumerate();
    let own = own.take_while(|(n, it)| *n == 0 || it.begun <= found.until.ms());
    let views: Vec<View> = own.filter_map(|(_, it)| evidence.input(it)).map(view_of).collect();
    if let Some(view) = views.first() {
        let known = evidence.last_change(&view.cib);
        let change =
            known.or_else(|| last_change_from_inputs(&transitions[..first], view, evidence));
        found.change =
            change.filter(|it| view.now - it.written <= RECENT_CHANGE_S).map(|it| it.line());
    }
    // The cause of an interruption is the scheduler's reason.
    let is_explained = found.failures.iter().any(|it| it.kind == FailureKind::Stopped);
    Some((found, why(&views).filter(|_| !is_explained)))
}

fn view_of(document: Element) -> View {
    let now = document.get("execution-date").and_then(scan_int).unwrap_or_else(clock::now);
    View::new(document, now, None)
}

fn plan(view: &View) -> Plan {
    let input = Input {
        now: view.now,
        local_offset: clock::local_offset(view.now),
        sanitized: true,
        trace: true,
        ..Input::default()
    };
    scheduler::schedule(&view.cib, PlanOptions { input, ..PlanOptions::default() })
}

/// Describes the lost nodes, lost quorum and failed operations in a CIB.
pub fn current_problems(document: Element) -> Vec<String> {
    let view = view_of(document);
    let lost = view.sched.nodes.iter().filter(|node| node.expected_up && !node.online);
    let mut all: Vec<String> = lost.map(|node| format!("{} was lost", node.name)).collect();
    all.extend((!view.sched.quorate).then(|| "quorum was lost".into()));
    let failures = view.failures(&Show::everything()).into_iter();
    all.extend(
        failures
            .map(|it| format!("{} of {} on {}: {}", it.task, it.rsc, it.node, view.outcome(&it))),
    );
    all
}

/// The reason for the most important action: a promotion, or else that of a service.
fn why(views: &[View]) -> Option<String> {
    let mut why: Option<(u8, String)> = None;
    for plan in views.iter().map(plan) {
        for item in &plan.changes {
            let Item::Rsc(change) = item else { continue };
            let Some(Subject::Resource(rsc)) = plan.subject(&change.rsc, None) else { continue };
            let rank = match (change.verb, plan.cluster().rscs[rsc].fence_device) {
                (_, true) => 2,
                ("Promote", false) => 0,
                _ => 1,
            };
            if why.as_ref().is_none_or(|(known, _)| rank < *known) {
                // Skip the first two sentences, which give the current and planned state.
                let summary = scheduler::explain::explain_resource(&plan, rsc, None).summary;
                why = summary.into_iter().nth(2).map(|reason| (rank, reason)).or(why);
            }
        }
    }
    why.map(|(_, reason)| reason)
}

/// The last change according to the CIB's `update-*` attributes, if it was manual. Includes the
/// differences if an earlier input has the previous configuration.
fn last_change_from_inputs(
    earlier: &[Transition],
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
