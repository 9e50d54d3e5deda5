//! Asks each node whether it could run a service that is not committed yet.
//!
//! The question is a private node attribute. The nodes answer in their next report on readiness.

use std::collections::{BTreeMap, BTreeSet};

use admin::readiness::Scope;
use admin::review::Force;
use admin::source::CibLocation;
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::readiness::SURVEY;
use serde::{Deserialize, Serialize};
use status::View;
use status::model::{NodeKind, NodeReadiness, ReadyState, Time};
use status::readiness::{CheckResult, Readiness, Report, Survey, UnitLimits};
use xml::Element;

use super::Parts;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::unit_tasks::{Action, Task};
use crate::{ClusterSnapshot, TOOL, configure};

/// A killed command leaves its question behind.
const LIFETIME_S: u64 = 900;

#[derive(Serialize, Deserialize)]
pub struct Question {
    pub id: String,
    at: Time,
    pub name: String,
    pub parts: Parts,
}

/// The questions that a node must answer now.
pub fn questions(attrd: &mut Attrd) -> Vec<Question> {
    let read = |text: String| {
        let question: Question = serde_json::from_str(&text).ok()?;
        let is_recent = question.at.s().abs_diff(Time::now().s()) < LIFETIME_S;
        is_recent.then_some(Question { parts: question.parts.parsed().ok()?, ..question })
    };
    let values = attrd.query(SURVEY, None).ok().flatten().into_iter().flatten();
    values.filter_map(|it| read(it.1?)).collect()
}

impl Question {
    /// The parts that a node may check. Roles do not restrict who writes a question, so where they
    /// apply, root must not run a program or read a file that one names.
    pub fn trusted_parts(&self, cib: &Element) -> Parts {
        if !cib::acl::is_enabled(cib) {
            return self.parts.clone();
        }
        let Parts { units, addresses, .. } = self.parts.clone();
        Parts { units, addresses, ..Parts::of(cib, &self.name).unwrap_or_default() }
    }

    /// The units whose files a node must not look for. The name of a unit selects paths, that of an
    /// instance even freely. So where roles apply, these are the new units that `survey` has found.
    pub fn private_units(&self, cib: &Element, survey: &Survey) -> Vec<String> {
        let old = Parts::of(cib, &self.name).unwrap_or_default().units;
        let new = survey.units.keys().filter(|it| !old.contains(it));
        new.filter(|_| cib::acl::is_enabled(cib)).cloned().collect()
    }
}

/// The answers, by node.
pub(super) fn ask(
    location: &CibLocation,
    name: &str,
    parts: &Parts,
) -> Result<BTreeMap<String, Survey>> {
    let failed = |why| Error::new(ErrorKind::Unreachable, format!("Cannot ask the nodes: {why}."));
    let at = Time::now();
    let id = format!("{}-{}-{}", base::paths::host_name(), std::process::id(), at.ms());
    let question = Question { id, at, name: name.into(), parts: parts.clone() };
    let mut attrd = Attrd::connect(TOOL).map_err(failed)?;
    let mut set = |value: Option<&str>| {
        let update =
            Update { value, is_private: true, sync_point: Some("local"), ..Update::default() };
        attrd.update(Which::Name(SURVEY), &update).map_err(failed)
    };
    set(Some(&serde_json::json!(question).to_string()))?;
    let reports = admin::readiness::refresh(location, Scope::Hosts).hosts.into_iter();
    set(None)?;
    let answers =
        reports.filter_map(|(node, mut it)| Some((node, it.found.surveys.remove(&question.id)?)));
    Ok(answers.map(|(node, it)| (node, with_old_release(it, parts))).collect())
}

/// On a node that ignores the accepted statuses, the check would stop a service that answers.
fn with_old_release(mut answer: Survey, parts: &Parts) -> Survey {
    if parts.accept_status.is_some() && !answer.accepts_statuses {
        let text = "its release ignores --accept-status; update it first";
        answer.refusals.push(CheckResult::Fails.note(text));
    }
    answer
}

#[derive(Debug, Default)]
pub(super) struct Found {
    pub nodes: Vec<NodeReadiness>,
    pub limits: BTreeMap<String, UnitLimits>,
    pub tasks: Vec<Task>,
    pub warnings: Vec<String>,
    /// Where a new service starts, unless all nodes suit it equally.
    pub best: Option<String>,
}

/// `ids` are the members of the service, and `units` are its units.
///
/// # Errors
/// A node refuses the service. Without `force`, also if one is not ready, has not answered, could
/// not ask systemd about a new unit, or may start a second copy although it is banned.
pub(super) fn judge(
    snapshot: &ClusterSnapshot,
    (name, ids): (&str, &[&str]),
    units: &[String],
    answers: &BTreeMap<String, Survey>,
    force: Force,
) -> Result<Found> {
    let refusals =
        answers.iter().flat_map(|(node, it)| it.refusals.iter().map(move |it| (node, &*it.text)));
    // The cluster could not stop such a copy.
    let is_kept = |(node, it): &(&String, &Survey)| {
        it.units.values().any(|it| it.is_active)
            && snapshot.model.node(node).is_some_and(|it| it.maintenance)
    };
    let kept = "a unit of the service runs, and the node is in maintenance; stop the unit, or end the maintenance";
    let refusals = by_text(refusals.chain(answers.iter().filter(is_kept).map(|it| (it.0, kept))));
    if !refusals.is_empty() {
        return Err(configure::refused("", refusals));
    }
    let mut found = Found { nodes: readiness(snapshot, ids, answers), ..Found::default() };
    let old = Parts::of(&snapshot.cib, name).unwrap_or_default().units;
    // Otherwise a new unit may start at boot on that node, and the cluster would not disable it.
    let knows_units = |answer: &Survey| {
        units.iter().all(|unit| old.contains(unit) || answer.units.contains_key(unit))
    };
    for node in found.nodes.iter_mut().filter(|it| it.state == ReadyState::Ready) {
        if answers.get(&node.node).is_some_and(|it| !knows_units(it)) {
            node.state = ReadyState::Unknown;
            node.reason = Some("systemd has not described the new units".into());
        }
    }
    let is_obstacle = |it: &&NodeReadiness| {
        it.state == ReadyState::NotReady || !answers.get(&it.node).is_some_and(knows_units)
    };
    found.warnings.extend(found.nodes.iter().filter(is_obstacle).map(|it| it.sentence(name)));
    // A ban restrains only the cluster, not what a node starts or mounts at boot.
    let banned = answers.iter().filter(|(node, _)| found.nodes.iter().all(|it| it.node != **node));
    let second_copies =
        banned.flat_map(|(node, it)| it.second_copies.iter().map(move |it| (node, &*it.text)));
    found.warnings.extend(by_text(second_copies));
    if force == Force::No && !found.warnings.is_empty() {
        let mut error = configure::refused("", found.warnings);
        error.more.needs_force = true;
        return Err(error.with_help("Repair the node first. An administrator can also force this."));
    }
    let rank = |it: &&NodeReadiness| {
        let units = answers.get(&it.node).into_iter().flat_map(|it| it.units.values());
        (!is_obstacle(it), units.filter(|it| it.is_active).count())
    };
    let best = found.nodes.iter().rev().max_by_key(rank);
    found.best = best
        .filter(|best| found.nodes.iter().any(|it| rank(&it) < rank(best)))
        .map(|it| it.node.clone());
    let mut notes = Vec::new();
    for (node, answer) in answers {
        let risks =
            answer.found.resources.values().flatten().filter(|it| it.verdict == CheckResult::Risk);
        notes.extend(risks.map(|it| (node, it.text.clone())));
        for (unit, it) in &answer.units {
            let limits = found.limits.entry(unit.clone()).or_insert(it.limits);
            *limits = limits.longest(it.limits);
            if it.is_active {
                notes.push((node, format!("{unit} runs now; the cluster stops every copy, and then starts the service on one node")));
                found.tasks.push(Task::new(node, unit, Action::Restore));
            }
            if it.is_enabled {
                notes.push((node, format!("{unit} is enabled at boot; the cluster disables that")));
                found.tasks.push(Task::new(node, unit, Action::Disable));
            }
        }
    }
    found.warnings.extend(by_text(notes.iter().map(|it| (it.0, &*it.1))));
    if cib::acl::is_enabled(&snapshot.cib) {
        found.warnings.push("Roles are enabled, so the nodes check programs, files and devices only after the commit.".into());
    }
    Ok(found)
}

/// One sentence for each clause, with the nodes that have reported it.
fn by_text<'a>(all: impl Iterator<Item = (&'a String, &'a str)>) -> Vec<String> {
    let mut nodes: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    all.for_each(|(node, text)| _ = nodes.entry(text).or_default().insert(node));
    nodes
        .into_iter()
        .map(|(text, on)| format!("On {}: {text}.", Vec::from_iter(on).join(", ")))
        .collect()
}

/// For each node that may run the service, the worst answer for its members.
fn readiness(
    snapshot: &ClusterSnapshot,
    ids: &[&str],
    answers: &BTreeMap<String, Survey>,
) -> Vec<NodeReadiness> {
    let at = snapshot.now.s();
    let report = |it: &Survey| Report { at, answers: 0, found: it.found.clone() };
    let hosts = answers.iter().map(|(node, it)| (node.clone(), report(it))).collect();
    let all = Readiness { hosts, ..Readiness::default() };
    let placement = View::new(snapshot.cib.clone(), at, None).sched.placement();
    let worst = |node: &str| {
        let each = ids.iter().map(|id| all.judge(&placement, at).answer(id, node));
        let mut worst = each.min_by_key(|it| it.state)?;
        if !answers.contains_key(node) {
            worst.reason =
                Some("it has not answered: it is offline, busy, or runs another release".into());
        }
        (!ids.iter().any(|id| all.is_banned(id, node))).then_some(worst)
    };
    let nodes = snapshot
        .model
        .nodes
        .iter()
        .filter(|it| it.kind != NodeKind::Guest || answers.contains_key(&it.name));
    nodes.filter_map(|it| worst(&it.name)).collect()
}
