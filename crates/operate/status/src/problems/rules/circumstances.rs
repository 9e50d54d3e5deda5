//! Corrects the results of the readiness rules for what the nodes' checks cannot know: whether the
//! partition has quorum, which jobs are open, and which service a resource is part of.

use std::collections::HashMap;

use serde::Deserialize;

use super::{Checker, Setup};
use crate::View;
use crate::jobs;
use crate::model::Time;
use crate::problems::cluster::is_state_hidden;
use crate::problems::naming::Parts;
use crate::problems::{Kind, Problem, Severity, Subject};

pub(super) fn apply(found: &mut Vec<Problem>, setup: &Setup<'_>, checker: Checker) {
    let view = setup.view;
    let is_quorate =
        setup.known.votes.map_or(view.sched.quorate || is_state_hidden(view), |it| it.quorate);
    let is_late = |it: &mut Problem| (it.kind, it.severity) == (Kind::Readiness, Severity::Warning);
    if !is_quorate && found.extract_if(.., is_late).count() > 0 && checker == Checker::Doctor {
        found.push(Problem::note(Kind::Readiness, "unknown, because this partition has no quorum"));
    }
    if found.iter().all(|it| !matches!(it.kind, Kind::ResourceUnsafe | Kind::NotReady)) {
        return;
    }
    let (units, parts) = (units_to_disable(view), Parts::of(&view.sched));
    found.retain(|it| match (it.kind, &it.subject) {
        (Kind::ResourceUnsafe, Subject::Resource(id)) => !controls_one_of(view, id, &units),
        _ => true,
    });
    for problem in found.iter_mut().filter(|it| it.kind == Kind::NotReady) {
        if let Subject::Resource(id) = &problem.subject
            && let Some(push) = parts.name(id).verb("push").filter(|_| files_differ(view, id))
        {
            problem.help =
                "Copy its files from the node that has the correct ones: run the command \
                            there. Repair anything else on the node itself."
                    .into();
            problem.command = Some(push);
        }
    }
}

/// The part of `plans::jobs::unit_tasks::UnitTasks` that matters here.
#[derive(Deserialize)]
struct UnitTasks {
    tasks: Vec<Task>,
}

#[derive(Deserialize)]
struct Task {
    unit: String,
    action: String,
    result: Option<Result<(), String>>,
}

/// The units that the job of a new service disables at boot, unless that has failed or is stuck.
fn units_to_disable(view: &View) -> Vec<String> {
    let name = cib::jobs::Kind::Units.name();
    let summaries = jobs::summaries(&view.cib, Time::from_s(view.now));
    let is_stuck = summaries.iter().any(|it| it.id == name && it.stuck);
    let state = jobs::states(&view.cib).find(|it| it.0 == name && !is_stuck);
    let job = state.and_then(|it| serde_json::from_str::<UnitTasks>(it.2).ok());
    let tasks =
        Vec::from_iter(job.into_iter().flat_map(|it| it.tasks).filter(|it| it.action == "disable"));
    let has_failed =
        |unit: &str| tasks.iter().any(|it| it.unit == unit && matches!(it.result, Some(Err(_))));
    tasks.iter().map(|it| it.unit.clone()).filter(|it| !has_failed(it)).collect()
}

fn controls_one_of(view: &View, id: &str, units: &[String]) -> bool {
    let xml = view.sched.find_resource(id).map(|it| &view.sched.rscs[it].xml);
    let unit = xml.filter(|it| !it.has("provider")).and_then(|it| it.get("type"));
    let bare = |unit: &str| unit.strip_suffix(".service").unwrap_or(unit).to_owned();
    unit.is_some_and(|unit| units.iter().any(|it| bare(it) == bare(unit)))
}

/// Whether two nodes have published different digests of one of the resource's files.
fn files_differ(view: &View, id: &str) -> bool {
    let mut seen = HashMap::new();
    let hosts = view.readiness.hosts.values().map(|it| &it.found);
    hosts.filter(|host| !host.banned.contains(id)).any(|host| {
        let mut files = host.files.get(id).into_iter().flatten();
        files.any(|(path, digest)| *seen.entry((&host.key, path)).or_insert(digest) != digest)
    })
}
