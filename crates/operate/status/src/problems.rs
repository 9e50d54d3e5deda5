//! Lists the cluster's current problems, worst first.
//!
//! The web page, the HTTP API, the metrics, alerts, `crm status` and `quorate doctor` all read this
//! list, so they cannot disagree. The checks of hosts and of changes return the same type, and share
//! the [`rules`].

use std::borrow::Cow;
use std::cell::LazyCell;
use std::collections::{HashMap, HashSet};

use base::text::escape_line;
use scheduler::{Input, Plan, PlanOptions};

use crate::View;

mod by_service;
mod cluster;
mod degraded;
pub mod evidence;
mod exclusions;
mod kind;
mod lasting;
mod naming;
mod nodes;
mod observed;
mod resource_table;
mod resources;
pub mod rules;
mod services;
mod table;
#[cfg(test)]
mod tests;
mod tickets;
mod twice;
mod waiting;

use naming::Parts;

pub use health::{State as SickState, Symptom, Verdict};
pub use kind::{Kind, Level, Severity, Subject};
pub use lasting::OUTAGE_MAX_S;
pub use observed::{Link, LostNode, NotSurvived, Observed, Outage, Votes, Witness};
pub use scheduler::stuck::Cause;
pub use services::{Service, is_serving, services};
pub use table::names;

/// Something that is wrong, or another result of a check. All texts are plain text. In the problem
/// list they are sentences; the other checkers also use clauses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// `KIND:SUBJECT`. It is unique in the list, and stays the same while the level or text changes.
    pub id: String,
    /// For a change, `act` means that it needs force or consent.
    pub level: Level,
    pub severity: Severity,
    /// The name that the doctor or `crm_verify` prints before the text.
    pub check: Cow<'static, str>,
    pub kind: Kind,
    pub subject: Subject,
    /// When the problem began, in seconds since 1970, if that is recorded. See [`FirstSeen`].
    pub since: Option<i64>,
    /// The headline: "web-server cannot start on any node."
    pub text: String,
    /// The reason, usually the exit reason of the resource agent or fence agent.
    pub reason: Option<String>,
    /// What the cluster is doing about it.
    pub now: Option<String>,
    /// What the administrator can do, or that there is nothing to do yet.
    pub help: String,
    /// The shell command that `help` refers to.
    pub command: Option<String>,
    /// The resources that are unavailable because of this problem.
    pub unavailable: Vec<String>,
    /// The service that the subject is a part of. The texts and the command name it.
    pub service: Option<String>,
    /// `unavailable`, with each service once in place of its parts.
    pub services_down: Vec<String>,
    /// What keeps the subject from running, if it is an unavailable resource.
    pub causes: Vec<Cause>,
    /// The problems that follow from this one, and are therefore not listed.
    pub consequences: Vec<(Kind, Subject)>,
}

/// Lists the problems, worst first. `view` is `None` while the cluster is down on this node.
///
/// This runs the scheduler if a resource is not in its configured state.
pub fn problems(view: Option<&View>, observed: &Observed) -> Vec<Problem> {
    let Some(view) = view else {
        return cluster::without_pacemaker(observed);
    };
    let plan = LazyCell::new(|| plan_of(view));
    list(view, &|| &plan, observed)
}

fn plan_of(view: &View) -> Plan {
    plan_with(view, View::input(&view.cib, view.now, view.live.is_some()))
}

/// A trace takes time, so it is made only for a resource that the plan leaves down.
fn traced_plan_of(view: &View) -> Plan {
    plan_with(view, Input { trace: true, ..View::input(&view.cib, view.now, view.live.is_some()) })
}

fn plan_with(view: &View, input: Input) -> Plan {
    scheduler::schedule(&view.cib, PlanOptions { input, ..PlanOptions::default() })
}

/// The resources that are unavailable, except those that wait for a node to be fenced.
pub fn unavailable(view: &View) -> Vec<String> {
    let (services, plan) = (services(view), LazyCell::new(|| plan_of(view)));
    let parts = Parts::default();
    let stopped = resources::unavailable(view, &|| &plan, &services, &parts).into_iter();
    let others = resources::others(view, &Observed::default(), &services, &parts);
    stopped.chain(others).flat_map(|it| it.unavailable).collect()
}

/// The headline of a cluster without problems.
pub fn all_clear(view: &View, plan: &Plan) -> String {
    let is_elsewhere =
        |it: &Service| it.is_down(&view.sched) && tickets::lacking(view, plan, it).is_some();
    let all = if plan.cluster().tickets.is_empty() { Vec::new() } else { services(view) };
    let ids = Vec::from_iter(all.into_iter().filter(is_elsewhere).map(|it| it.id));
    match &Parts::of(&view.sched).services_of(&ids)[..] {
        [] => headline(&[]),
        all => format!("No problems. This site has no ticket for {}.", names(all)),
    }
}

/// Like [`problems`], for a caller that already has the plan for `view`.
pub fn problems_with_plan(view: &View, plan: &Plan, observed: &Observed) -> Vec<Problem> {
    list(view, &|| plan, observed)
}

/// `plan` is a function so that the scheduler runs only if its result is needed.
fn list<'a>(view: &'a View, plan: &dyn Fn() -> &'a Plan, observed: &Observed) -> Vec<Problem> {
    let (services, parts) = (services(view), Parts::of(&view.sched));
    let mut found = match cluster::blocker(view, observed, &services, &parts) {
        Some(blocker) => vec![blocker],
        None => {
            let mut stopped = resources::unavailable(view, plan, &services, &parts);
            let lost = nodes::lost(view, observed, &services, &parts, &mut stopped);
            [lost, stopped].concat()
        }
    };
    waiting::add(&mut found, view, plan, &services, &parts);
    lasting::raise(&mut found, view, observed, &services, &parts);
    found.extend(resources::others(view, observed, &services, &parts));
    let ran_twice = twice::problems(view, observed, &services, &found);
    found.extend(ran_twice.into_iter().map(|it| resource_table::with_retry(it, &parts)));
    degraded::add(&mut found, view, &services, &parts);
    found.extend(cluster::others(view, observed, &parts));
    found.extend(rules::Setup::observed(view, observed).check(rules::Checker::Status));
    found.extend(nodes::others(view, observed, &services, &parts));
    evidence::add(&mut found, observed);
    cluster::raise_loss_without_dc(&mut found, observed);
    // Problems with an exit reason come first: they usually cause the others.
    found.sort_by_key(|problem| (problem.level, problem.kind, problem.reason.is_none()));
    let mut ids = HashSet::new();
    found.retain(|problem| ids.insert(problem.id.clone()));
    fold_unfenceable(&mut found);
    fold_consequences(&mut found);
    by_service::fold(&mut found, &parts);
    found.iter_mut().for_each(|it| by_service::label(it, &parts));
    found
}

/// The loss of a node that nothing can fence is never survived. That is one problem.
fn fold_unfenceable(problems: &mut Vec<Problem>) {
    let is_cause =
        |it: &&Problem| matches!(it.kind, Kind::NodeNotFenceable | Kind::FenceDeviceDown);
    let causes = problems.iter().filter(is_cause);
    let nodes: Vec<Subject> = causes.map(|it| it.subject.clone()).collect();
    problems.retain(|it| it.kind != Kind::NodeLossNotSurvived || !nodes.contains(&it.subject));
}

/// If offline nodes or a lost witness leave no vote to spare, then no further failure is survived.
/// That is one problem.
fn fold_consequences(problems: &mut Vec<Problem>) {
    let find = |kind| problems.iter().position(|it| it.kind == kind);
    let cause = find(Kind::NodeOffline).or_else(|| find(Kind::WitnessLost));
    let (Some(cause), Some(risk)) = (cause, find(Kind::QuorumAtRisk)) else {
        return;
    };
    let follows = |it: &Problem| matches!(it.kind, Kind::QuorumAtRisk | Kind::NodeLossNotSurvived);
    let consequences = problems.iter().filter(|it| follows(it));
    problems[cause].consequences = consequences.map(|it| (it.kind, it.subject.clone())).collect();
    problems[cause].now = Some(problems[risk].text.clone());
    problems.retain(|it| !follows(it));
}

/// One line for the whole cluster: the worst problem, or that everything runs.
pub fn headline(problems: &[Problem]) -> String {
    let Some((worst, rest)) = problems.split_first() else { return "Everything runs.".into() };
    let named: HashSet<&String> = worst.down().iter().chain(&worst.service).collect();
    let others = rest.iter().flat_map(|it| it.down().iter().map(move |name| (name, it)));
    let others: HashMap<&String, &Problem> = others.filter(|it| !named.contains(it.0)).collect();
    let has_service = others.iter().any(|(name, it)| !it.unavailable.contains(name));
    let noun = if has_service { "service" } else { "resource" };
    match others.len() {
        0 if worst.kind == Kind::NodeOffline => format!("{} All services run.", worst.text),
        0 => worst.text.clone(),
        1 => format!("{} 1 other {noun} is unavailable.", worst.text),
        count => format!("{} {count} other {noun}s are unavailable.", worst.text),
    }
}

/// The headlines.
pub fn texts<'a>(problems: impl IntoIterator<Item = &'a Problem>) -> Vec<String> {
    problems.into_iter().map(|it| it.text.clone()).collect()
}

impl Problem {
    pub fn needs_action(&self) -> bool {
        self.level == Level::Act
    }

    /// What is unavailable because of it, by the names that its owners use.
    pub fn down(&self) -> &[String] {
        if self.services_down.is_empty() { &self.unavailable } else { &self.services_down }
    }

    /// Whether it has this kind, or includes a problem of this kind.
    pub fn includes(&self, kind: Kind) -> bool {
        self.kind == kind || self.consequences.iter().any(|(it, _)| *it == kind)
    }

    /// Whether a service is down, and the cluster is expected to recover it.
    pub fn awaits_recovery(&self) -> bool {
        self.level == Level::Wait && !self.unavailable.is_empty()
    }

    /// Whether a resource is only starting or being promoted, without a failure.
    pub fn is_routine(&self) -> bool {
        matches!(self.kind, Kind::ResourceStopped | Kind::NotPromoted)
            && (self.level, &self.reason) == (Level::Wait, &None)
    }

    /// The labelled lines that follow the headline on a terminal and in a mail.
    pub fn details(&self) -> Vec<(&'static str, String)> {
        let lines = [
            ("Since", self.since.map(crate::clock::iso_local)),
            ("Unavailable", (!self.down().is_empty()).then(|| names(self.down()))),
            ("Reason", self.reason.as_ref().map(|words| format!("\"{words}\""))),
            ("Now", self.now.clone()),
            ("Advice", Some(self.help.clone())),
            ("Command", self.command.clone()),
            ("To silence", self.kind.is_hint().then(|| rules::silencing_command(self))),
            ("Manual", Some(base::program::manual(&self.kind.manual()))),
        ];
        lines.into_iter().filter_map(|(label, text)| Some((label, text?))).collect()
    }
}

/// Formats the list for a terminal.
pub fn text(problems: &[Problem]) -> String {
    if problems.is_empty() {
        return "No problems.\n".into();
    }
    let mut out = String::new();
    for problem in problems {
        out += &format!("{:<6}{}\n", problem.level.word(), escape_line(&problem.text));
        for (label, text) in problem.details() {
            out += &format!("      {label}: {}\n", escape_line(&text));
        }
    }
    out
}

/// Lets a long-running process supply [`Problem::since`] for problems whose start the cluster does
/// not record.
#[derive(Debug, Default)]
pub struct FirstSeen {
    /// The `since` of each problem in the previous list, by id. `None` before the first list, whose
    /// problems began at an unknown time.
    known: Option<HashMap<String, Option<i64>>>,
}

impl FirstSeen {
    /// Keeps the earliest `since` while a problem lasts, and sets it to `now` for a new problem
    /// that has none. Call it with each new list.
    pub fn stamp(&mut self, problems: &mut [Problem], now: i64) {
        let before = self.known.take();
        for problem in problems.iter_mut() {
            problem.since = match before.as_ref().map(|known| known.get(&problem.id)) {
                // The record of when a node was lost is read after the problem has appeared.
                Some(Some(since)) => since.iter().copied().chain(problem.since).min(),
                Some(None) => problem.since.or(Some(now)),
                None => problem.since,
            };
        }
        self.known = Some(problems.iter().map(|p| (p.id.clone(), p.since)).collect());
    }
}
