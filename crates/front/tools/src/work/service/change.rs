//! `quorate service add`, `set`, `remove` and `reload`.

use admin::readiness::Scope;
use admin::review::Force;
use admin::source::CibLocation;
use cli::Parsed;
use plans::commit::Written;
use plans::comparison::Reader;
use plans::jobs::Watch;
use plans::jobs::failover_test::active_node;
use plans::jobs::trial::{self, TrialOutcome};
use plans::jobs::unit_tasks::{self, Action, Task, UnitTasks};
use plans::service::Parts;
use plans::{ChangeNumber, ClusterSnapshot, Host, Local, NotRunning, Op, Plan, Proposal};
use serde::Serialize;
use status::model::{NodeReadiness, ReadyState, Resource, Time};

use super::list::options;
use crate::output::{Fail, print_best_effort};
use crate::overview::current_model;
use crate::work::{Console, await_join, confirm, failed, read_cib, watch};

const SLOW_START: &str =
    "If the application only needs longer to start, set TimeoutStartSec in its unit.";
/// A check's interval and timeout, as `add` sets them.
const CHECK_S: i64 = 15;

#[derive(Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
enum End {
    Unchanged,
    Planned,
    Applied,
    Reverted,
    #[default]
    Error,
}

#[derive(Default, Serialize)]
struct Report {
    result: End,
    changed: bool,
    change: Option<ChangeNumber>,
    nodes: Vec<NodeReadiness>,
    plan: Option<Plan>,
    failures: Vec<String>,
    differences: Vec<String>,
    error: Option<String>,
}

struct Work<'a> {
    host: Local,
    parsed: &'a Parsed,
    name: &'a str,
    console: Console,
    report: Report,
    /// Set by the commit.
    reader: Option<Reader>,
}

pub(super) fn run(
    location: &CibLocation,
    parsed: &Parsed,
    verb: &str,
    name: &str,
) -> Result<i32, Fail> {
    let (host, console) = (Local(location.clone()), Console::new(parsed));
    let mut work = Work { host, parsed, name, console, report: Report::default(), reader: None };
    let result = await_join(location, &mut work.console).and_then(|()| match verb {
        "remove" => work.remove(),
        "reload" => work.reload(),
        _ => work.define(verb == "set"),
    });
    let result = work.conclude(result);
    match &result {
        Ok(end) => work.report.result = *end,
        Err(fail) => work.report.error = Some(fail.message.clone()),
    }
    if parsed.has("json") {
        print_best_effort(&format!("{}\n", serde_json::json!(work.report)));
    }
    result.map(|_| 0)
}

/// `old`, with the parts that the options name.
fn parts(parsed: &Parsed, old: Parts) -> Parts {
    let all = |name, old| {
        if parsed.has(name) { parsed.values(name).map(Into::into).collect() } else { old }
    };
    let one = |name, old| parsed.value(name).map(Into::into).or(old);
    Parts {
        units: all("unit", old.units),
        addresses: all("address", old.addresses),
        mount: one("mount", old.mount),
        check: one("check", old.check),
        ready_command: one("ready-command", old.ready_command),
        files: all("files", old.files),
        ..old
    }
}

fn lines(all: &[NotRunning]) -> Vec<String> {
    all.iter().map(|it| format!("{}: {}", it.resource, it.why)).collect()
}

impl Work<'_> {
    fn propose(&self, op: Op) -> Result<Proposal, Fail> {
        let force: Force = self.parsed.has("force").into();
        Ok(plans::propose(&self.host, &read_cib(&self.host.0)?, vec![op], force, &|| false)?)
    }

    /// Returns false for `--plan`.
    fn may_continue(&self, question: &str) -> Result<bool, Fail> {
        if !self.parsed.has("plan") && !self.parsed.has("yes") {
            confirm(question)?;
        }
        Ok(!self.parsed.has("plan"))
    }

    fn conclude(&mut self, result: Result<End, Fail>) -> Result<End, Fail> {
        let Some(mut comparison) = self.reader.as_ref().map(Reader::compare) else { return result };
        if self.report.result == End::Reverted {
            // They are the actions of the revert.
            comparison.differences.clear();
        }
        self.report.failures.clone_from(&comparison.failures);
        self.report.differences.clone_from(&comparison.differences);
        self.console.conclude_with(comparison, result)
    }

    fn commit(&mut self, proposal: &Proposal) -> Result<(), Fail> {
        let reader = Reader::begin(&self.host.0, proposal.announced.clone());
        let Written { number, deletion } =
            plans::commit::write(&self.host, read_cib(&self.host.0)?.into(), proposal)?;
        self.reader = self.host.0.is_local().then_some(reader);
        number.iter().for_each(|it| self.console.line(&format!("Committed as change {it}.")));
        self.report.change = number;
        if let Some(deletion) = &deletion {
            deletion.follow(&mut watch(&self.host.0)?, &mut |what| self.console.waiting(what))?;
        }
        self.report.changed = number.is_some() || deletion.is_some();
        Ok(())
    }

    fn show_nodes(&mut self, nodes: &[NodeReadiness]) {
        let line = |it: &NodeReadiness| {
            let why = it.reason.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            format!("{} {}{why}", it.node, it.state.text())
        };
        self.console.section("Nodes", nodes.iter().map(line));
        self.report.nodes = nodes.to_vec();
    }

    fn show_state(&self, snapshot: &ClusterSnapshot) {
        let answers = snapshot.model.resource(self.name).is_some_and(|it| it.answers == Some(true));
        self.console.line(&match active_node(snapshot, self.name) {
            Some(node) => {
                format!("{} {} on {node}.", self.name, if answers { "answers" } else { "runs" })
            }
            None => format!("{} does not run; see `quorate status`.", self.name),
        });
    }

    fn define(&mut self, must_exist: bool) -> Result<End, Fail> {
        let (name, cib) = (self.name, read_cib(&self.host.0)?);
        let new = match (Parts::of(&cib, name), must_exist) {
            (Some(old), true) => parts(self.parsed, old),
            (None, true) => {
                return Err(failed(format!("{name} is not a group; see `quorate service list`")));
            }
            (old, false) => {
                let new = parts(self.parsed, Parts::default()).parsed()?;
                if let Some(old) = old.filter(|it| *it != new) {
                    let old = admin::secrets::of(&[&cib]).redact(&options(&old));
                    return Err(failed(format!(
                        "{name} exists with other parts ({old}). `quorate service set` changes them"
                    )));
                }
                new
            }
        };
        let proposal = self.propose(new.operation(name))?;
        if !proposal.changes_configuration() {
            self.console.line("Nothing to change.");
            self.show_state(&ClusterSnapshot::new(cib, None, &Default::default()));
            return Ok(End::Unchanged);
        }
        self.show_nodes(proposal.adoption.as_ref().map_or(&[], |it| &it.nodes));
        self.console.plan(self.report.plan.insert(proposal.plan.clone()));
        if !self.may_continue("Apply this change?")? {
            return Ok(End::Planned);
        }
        self.commit(&proposal)?;
        if let Some(adoption) = &proposal.adoption {
            self.follow(&proposal, &adoption.tasks)?;
        }
        Ok(End::Applied)
    }

    fn follow(&mut self, proposal: &Proposal, tasks: &[Task]) -> Result<(), Fail> {
        let lost = |error| {
            failed(format!(
                "cannot follow the change. {error} The cluster finishes or reverts it; see `quorate status`"
            ))
        };
        let mut watch = Watch::open(&self.host.0).map_err(lost)?;
        // The copies of a unit stop one by one, so the same states would alternate.
        let mut shown = std::collections::BTreeSet::new();
        let waiting = &mut |what: &str| {
            if shown.insert(what.to_owned()) {
                self.console.waiting(what);
            }
        };
        let verdict = trial::follow(&mut watch, proposal, waiting).map_err(lost)?;
        let tasks = unit_tasks::follow(&mut watch, tasks, waiting).map_err(lost)?;
        let mut problems = match verdict {
            TrialOutcome::Kept => {
                self.show_state(&watch.snapshot);
                let failed =
                    watch.snapshot.model.resource(self.name).filter(|it| !it.failures.is_empty());
                self.console.section("Warnings", failed.map(|it| watch.snapshot.explain(it).why));
                let mut missing = watch.snapshot.missing_from(&proposal.placement);
                missing.retain(|it| proposal.affected.contains(&it.resource));
                lines(&missing)
            }
            TrialOutcome::Reverted { lost, still_lost } => {
                (self.report.result, self.report.changed) = (End::Reverted, false);
                let down =
                    lines(&still_lost).into_iter().map(|it| format!("Still not running: {it}"));
                ["the change was reverted.".into()]
                    .into_iter()
                    .chain(lines(&lost))
                    .chain(down)
                    .chain(self.parsed.has("check").then(|| SLOW_START.into()))
                    .collect()
            }
            TrialOutcome::NotReverted(lost) => [
                vec!["a later change of the same settings prevents the revert.".into()],
                lines(&lost),
            ]
            .concat(),
            TrialOutcome::Abandoned(why) => {
                self.report.changed = false;
                vec![why]
            }
            TrialOutcome::Replaced => vec![trial::REPLACED.into()],
        };
        problems.extend(tasks.iter().filter_map(Task::failure));
        if problems.is_empty() { Ok(()) } else { Err(failed(problems.join("\n"))) }
    }

    fn remove(&mut self) -> Result<End, Fail> {
        let (name, watch) = (self.name, watch(&self.host.0)?);
        match watch.snapshot.model.resource(name) {
            None => {
                let near = plans::error::near(
                    name,
                    watch.snapshot.model.resources.iter().map(|it| &*it.id),
                );
                let hint =
                    near.first().map(|it| format!(" Did you mean {it}?")).unwrap_or_default();
                self.console.line(&format!("{name} does not exist. Nothing to change.{hint}"));
                return Ok(End::Unchanged);
            }
            Some(it) if it.parent.is_some() || it.fence_device => {
                return Err(failed(format!("{name} is not a service; see `quorate service list`")));
            }
            Some(_) if !watch.snapshot.can_decide() || !watch.snapshot.is_managed(name) => {
                return Err(failed(format!(
                    "the cluster cannot stop {name} during maintenance or without quorum; see `quorate status`"
                )));
            }
            Some(_) => {}
        }
        let proposal = self.propose(Op::Delete { objects: vec![name.into()] })?;
        let changes =
            vec![format!("delete {name} with its members and constraints, once it has stopped")];
        let plan = self.report.plan.insert(Plan { changes, ..proposal.plan.clone() });
        plan.warnings
            .push("Units stay installed, and disabled at boot. No data is deleted.".into());
        self.console.plan(plan);
        if !self.may_continue(&format!("Stop and delete {name}?"))? {
            return Ok(End::Planned);
        }
        self.commit(&proposal)?;
        self.console.line(&format!("{name} is removed."));
        Ok(End::Applied)
    }

    fn reload(&mut self) -> Result<End, Fail> {
        let (name, mut watch) = (self.name, watch(&self.host.0)?);
        admin::readiness::refresh(&self.host.0, Scope::Hosts);
        let model = current_model(&self.host.0)?;
        let known = model.resources.iter().map(|it| &*it.id);
        let service =
            model.resource(name).ok_or_else(|| plans::Error::unknown("service", name, known))?;
        let tasks = reloads(&watch.snapshot, service)?;
        self.show_nodes(&service.readiness);
        let is_broken = |it: &&NodeReadiness| {
            it.state == ReadyState::NotReady && tasks.iter().any(|task| task.node == it.node)
        };
        if let Some(it) =
            service.readiness.iter().find(is_broken).filter(|_| !self.parsed.has("force"))
        {
            return Err(failed(format!(
                "nothing was reloaded. {} Correct that, or repeat with --force.",
                it.sentence(name)
            )));
        }
        self.console.section(
            "The cluster will",
            tasks.iter().map(|it| format!("reload {} on {}", it.unit, it.node)),
        );
        let is_watched = watch.snapshot.is_managed(name);
        let unwatched =
            format!("The cluster does not monitor {name} now, so no check follows the reload.");
        self.console.section("Warnings", (!is_watched).then_some(unwatched));
        if !self.may_continue(&format!("Reload {name}?"))? {
            return Ok(End::Planned);
        }
        while !self.report.changed {
            let mut cib = watch.snapshot.cib.clone();
            UnitTasks::add(&mut cib, &tasks, &self.host.owner(), Time::now())?;
            self.report.changed = watch.write(&cib)?;
        }
        let tasks = unit_tasks::follow(&mut watch, &tasks, &mut |what| self.console.waiting(what))?;
        let failures = Vec::from_iter(tasks.iter().filter_map(Task::failure));
        if !failures.is_empty() {
            return Err(failed(format!(
                "{}\nFor a unit that cannot reload, run `crm resource restart {name}`.",
                failures.join("\n")
            )));
        }
        if !is_watched || !watch.snapshot.is_managed(name) {
            self.console.line(&format!("{name} is reloaded. Whether it still works is unknown."));
            return Ok(End::Applied);
        }
        self.await_check(&mut watch, service).map(|()| End::Applied)
    }

    /// The CIB records only a check that fails, so this waits until one must have run.
    fn await_check(&mut self, watch: &mut Watch, before: &Resource) -> Result<(), Fail> {
        let end = Time::now().s() + if before.answers.is_some() { CHECK_S } else { 2 };
        while watch.snapshot.now.s() < end {
            self.console.waiting(&format!("{} to keep running", self.name));
            watch.update()?;
            let has_failed =
                |now: &&Resource| now.failures.iter().any(|it| !before.failures.contains(it));
            if let Some(now) = watch.snapshot.model.resource(self.name).filter(has_failed) {
                let why = watch.snapshot.explain(now).why;
                return Err(failed(format!(
                    "{} has failed after the reload. {why} Correct its configuration on every node",
                    self.name
                )));
            }
        }
        self.show_state(&watch.snapshot);
        Ok(())
    }
}

fn reloads(snapshot: &ClusterSnapshot, service: &Resource) -> Result<Vec<Task>, Fail> {
    let element =
        snapshot.cib.at(&["configuration", "resources"]).and_then(|it| it.find_id(&service.id));
    let mut units = element.map(Parts::within).unwrap_or_default().units;
    units.retain(|it| agents::systemd::unit_name(it).ends_with(".service"));
    let nodes = service.instances.iter().filter(|_| snapshot.can_decide());
    let tasks = nodes.flat_map(|at| units.iter().map(|it| Task::new(&at.node, it, Action::Reload)));
    Some(Vec::from_iter(tasks)).filter(|it| !it.is_empty()).ok_or_else(|| {
        failed(format!("{} has no running unit to reload; see `quorate service list`", service.id))
    })
}
