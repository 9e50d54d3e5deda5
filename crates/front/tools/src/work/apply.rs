//! `quorate apply`: makes the configuration equal to a file, and reverts a change that stops a service.

use std::collections::BTreeMap;

use admin::source::{self, CibLocation};
use base::CrmExit;
use cli::{Command, Parsed, flag, operand, value};
use plans::commit::Written;
use plans::comparison::{Comparison, Reader};
use plans::jobs::Watch;
use plans::jobs::trial::{self, Limits, TrialOutcome};
use plans::{ChangeNumber, Local, NotRunning, Op, Plan, Proposal, declared};
use serde::Serialize;
use serde_json::json;

use super::{Console, confirm, failed, read_cib, seconds, secrets_file};
use crate::output::{Fail, print_best_effort};

/// The exit status of `--check` if the cluster differs from the file.
const DRIFT: i32 = 2;

pub fn command() -> Command {
    cli::command("apply", "make the configuration equal to a file; revert if a service stops")
        .before_help(
            "Shows the plan, asks, commits, and follows the cluster until it is idle. If a service\n\
             stops running and the plan did not say so, the cluster reverts the change, even if this\n\
             command or its node is lost.",
        )
        .args([
            operand("FILE", "the crm language or XML; - is standard input").required(true),
            super::plan_option(),
            flag("check", ' ', "as --plan, and exit with 2 if there is a difference"),
            flag("yes", 'y', "do not ask"),
            flag("prune", ' ', "also remove the objects and options that the file lacks"),
            flag("no-stop", ' ', "refuse a plan that leaves a running service stopped"),
            flag("keep", ' ', "do not revert the change"),
            value("secrets", ' ', "FILE", "lines NAME=VALUE for ${secret:NAME} (default: the environment)"),
            value("settle", ' ', "TIME", "how long the services must keep running (default: one monitor, at least 5s)"),
            value("timeout", ' ', "TIME", "when to judge a cluster that is still busy (default 10min)"),
            flag("force", ' ', "commit despite an invalid value, a missing agent or harm to fencing or a node; overwrite what agents wrote"),
            cli::json(),
        ])
        .after_help(
            "Exit status: 0 the cluster is equal to the file, 1 an error, a failed action or a service\n\
             that does not run, 2 --check has found a difference.",
        )
}

#[derive(Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
enum End {
    #[default]
    Unchanged,
    Differs,
    Applied,
    Reverted,
    Replaced,
    Error,
}

#[derive(Default)]
struct Report {
    end: End,
    plan: Option<Plan>,
    change: Option<ChangeNumber>,
    reverted_because: Vec<NotRunning>,
    not_running: Vec<NotRunning>,
    is_busy: bool,
    comparison: Comparison,
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let mut report = Report::default();
        let result = apply(location, parsed, &mut report);
        if parsed.has("json") {
            let document = json!({
                "result": if result.is_ok() { report.end } else { End::Error },
                "changed": matches!(report.end, End::Applied | End::Replaced),
                "change": report.change,
                "at_rest": report.change.map(|_| result.is_ok() && !report.is_busy),
                "reverted_because": report.reverted_because,
                "not_running": report.not_running,
                "failures": report.comparison.failures,
                "differences": report.comparison.differences,
                "plan": report.plan,
                "error": result.as_ref().err().map(|it| &it.message),
            });
            print_best_effort(&format!("{document}\n"));
        }
        result.map(|()| match report.end {
            End::Differs if parsed.has("check") => DRIFT,
            End::Reverted | End::Replaced => CrmExit::Error.code(),
            _ => {
                let has_failed = !report.comparison.failures.is_empty();
                i32::from(report.is_busy || has_failed || !report.not_running.is_empty())
            }
        })
    })
}

fn is_plan(parsed: &Parsed) -> bool {
    parsed.has("plan") || parsed.has("check")
}

fn apply(location: &CibLocation, parsed: &Parsed, report: &mut Report) -> Result<(), Fail> {
    let mut console = Console::new(parsed);
    let limits = Limits {
        settle_s: seconds(parsed, "settle", Limits::default().settle_s)?,
        timeout_s: seconds(parsed, "timeout", Limits::default().timeout_s)?,
        covers_monitors: !parsed.has("settle"),
    };
    let host = Local(location.clone());
    if !is_plan(parsed) && !parsed.has("keep") {
        super::await_join(location, &mut console)?;
    }
    let mut proposal = propose(&host, parsed)?;
    report.plan = Some(proposal.plan.clone());
    if !proposal.changes_configuration() {
        console.section("Warnings", proposal.plan.warnings);
        console.line("Nothing to change.");
        return Ok(());
    }
    console.plan(&proposal.plan);
    if parsed.has("no-stop") {
        super::require_no_stop(&proposal.stopped, "Correct the file, or repeat")?;
    }
    if is_plan(parsed) {
        report.end = End::Differs;
        return Ok(());
    }
    if !parsed.has("yes") {
        confirm("Apply this change?")?;
    }
    let is_live = location.file.is_none() && location.shadow.is_none();
    proposal.trial = (is_live && !parsed.has("keep")).then_some(limits);
    let reader = is_live.then(|| Reader::begin(location, proposal.announced.clone()));
    let Written { number, deletion } =
        plans::commit::write(&host, read_cib(location)?.into(), &proposal)?;
    report.change = number;
    report.change.iter().for_each(|it| console.line(&format!("Committed as change {it}.")));
    if let Some(deletion) = deletion {
        let deleted =
            deletion.follow(&mut Watch::open(location)?, &mut |what| console.waiting(what));
        if let (Err(error), Some(reader)) = (deleted, &reader) {
            return console.conclude(reader, Err(error.into()));
        }
    }
    report.end = End::Applied;
    if let Some(reader) = reader {
        let failure =
            follow(location, &proposal, limits, &mut console, report).map_err(|error| {
                let rest = match proposal.trial {
                    Some(_) => {
                        "The cluster continues the check; `quorate changes` shows its result"
                    }
                    None => "`quorate status` shows its result",
                };
                failed(format!("the change is committed, but cannot be followed. {error} {rest}"))
            })?;
        if let Some(why) = failure {
            report.end = End::Error;
            return console.conclude(&reader, Err(failed(why)));
        }
        report.comparison = reader.compare();
        if report.end == End::Reverted {
            // They are the actions of the revert.
            report.comparison.differences.clear();
        }
    }
    report.print(&console);
    Ok(())
}

fn propose(host: &Local, parsed: &Parsed) -> Result<Proposal, Fail> {
    let ((op, mut warnings), force) = (operation(parsed)?, parsed.has("force").into());
    let mut proposal = plans::propose(host, &read_cib(&host.0)?, vec![op], force, &|| false)?;
    // `--check` must change nothing, which an unknown agent does not promise.
    if host.0.is_local() && !is_plan(parsed) && proposal.changes_configuration() {
        let node = admin::nodes::local_name().unwrap_or_else(|_| base::paths::host_name());
        warnings.extend(plans::validate::with_agents(host, &proposal, &node)?);
    }
    if host.0.is_local() {
        let risks = readiness::of_change(&proposal.read, &proposal.wanted);
        warnings.extend(status::problems::texts(&risks));
    }
    proposal.plan.warnings.extend(warnings);
    Ok(proposal)
}

/// Also returns the warnings about the file of secrets.
fn operation(parsed: &Parsed) -> Result<(Op, Vec<String>), Fail> {
    let read = |path: &str| {
        let text = if path == "-" { source::read_stdin() } else { source::read_file(path) };
        let why = |error| base::text::strerror(&error);
        text.map_err(|error| failed(format!("cannot read {path}: {}", why(error))))
    };
    let text = read(parsed.rest.first().map_or("-", String::as_str))?;
    let from_environment = |name: &str| Some((name.to_owned(), std::env::var(name).ok()?));
    let used = declared::secret_names(&text);
    let mut secrets: BTreeMap<String, String> =
        used.iter().copied().filter_map(from_environment).collect();
    // CI systems pass a secret that is not defined as an empty variable.
    secrets.retain(|_, value| !value.is_empty());
    let warnings = match parsed.value("secrets") {
        Some(path) => {
            secrets_file::read(path, &read(path)?, &used, &mut secrets).map_err(failed)?
        }
        None => Vec::new(),
    };
    Ok((Op::Apply { text, prune: parsed.has("prune"), secrets }, warnings))
}

/// Returns why the change was not made, if so.
fn follow(
    location: &CibLocation,
    proposal: &Proposal,
    limits: Limits,
    console: &mut Console,
    report: &mut Report,
) -> Result<Option<String>, plans::Error> {
    let mut watch = Watch::open(location)?;
    let waiting = &mut |what: &str| console.waiting(what);
    let verdict = match proposal.trial {
        Some(_) => trial::follow(&mut watch, proposal, waiting)?,
        None => watch.until_idle(limits.timeout_s, waiting).map(|_| TrialOutcome::Kept)?,
    };
    report.is_busy = watch.snapshot.idle_for.is_none();
    report.not_running = match verdict {
        TrialOutcome::Kept => {
            let services =
                watch.snapshot.services().filter(|it| proposal.affected.contains(&it.id));
            let failed = services.filter(|it| !it.instances.is_empty() && !it.failures.is_empty());
            let lines = failed.map(|it| format!("{}: {}", it.id, watch.snapshot.explain(it).why));
            console.section("Running, but with failures", lines);
            let mut missing = watch.snapshot.missing_from(&proposal.placement);
            missing.retain(|it| {
                proposal.affected.contains(&it.resource)
                    && watch.snapshot.enabled(&it.resource).is_some()
            });
            missing
        }
        TrialOutcome::Abandoned(why) => return Ok(Some(why)),
        TrialOutcome::Replaced => {
            report.end = End::Replaced;
            Vec::new()
        }
        TrialOutcome::NotReverted(lost) => {
            console.line("Cannot revert the change: a later change has edited the same settings.");
            lost
        }
        TrialOutcome::Reverted { lost, still_lost } => {
            (report.end, report.reverted_because) = (End::Reverted, lost);
            still_lost
        }
    };
    Ok(None)
}

impl Report {
    fn print(&self, console: &Console) {
        let lines = |all: &[NotRunning]| {
            Vec::from_iter(all.iter().map(|it| format!("{}: {}", it.resource, it.why)))
        };
        console.section("Failed actions", console.differences(self.comparison.clone()));
        console.section("The change stopped these services", lines(&self.reverted_because));
        console.section("Not running now", lines(&self.not_running));
        if self.is_busy {
            console.line("The cluster is still busy; `quorate status --watch` follows it.");
        }
        console.line(match (self.end, self.not_running.is_empty()) {
            (End::Reverted, true) => "The change was reverted, and the services run again.",
            (End::Reverted, false) => {
                "The change was reverted; `quorate status` shows what is left to do."
            }
            (End::Replaced, _) => trial::REPLACED,
            (_, true) if !self.comparison.failures.is_empty() => {
                "The change is applied, but an action has failed; `quorate status` shows what to do."
            }
            (_, true) => "The change is applied.",
            (_, false) => "The change stays in place; `quorate undo` reverts it.",
        });
    }
}
