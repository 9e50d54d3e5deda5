//! `quorate apply`: makes the configuration equal to a file, and reverts a change that stops a service.

use std::collections::BTreeMap;

use admin::source::{self, CibLocation};
use base::CrmExit;
use cli::{Command, Parsed, flag, operand, value};
use plans::jobs::Watch;
use plans::trial::{self, Limits, Verdict};
use plans::{ChangeNumber, Local, NotRunning, Op, Proposal, declared};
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
            flag("check", ' ', "show the plan, but change nothing"),
            flag("yes", 'y', "do not ask"),
            flag("prune", ' ', "also remove the objects and options that the file lacks"),
            flag("keep", ' ', "do not revert the change"),
            value("secrets", ' ', "FILE", "lines NAME=VALUE for ${secret:NAME} (default: the environment)"),
            value("settle", ' ', "TIME", "how long the services must keep running (default 5s)"),
            value("timeout", ' ', "TIME", "when to judge a cluster that is still busy (default 10min)"),
            flag("force", ' ', "commit even an invalid value, or a change that breaks fencing"),
            cli::json(),
        ])
        .after_help(
            "Exit status: 0 the cluster is equal to the file, 1 an error or a service does not run,\n\
             2 --check has found a difference.",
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
}

#[derive(Default)]
struct Report {
    end: End,
    change: Option<ChangeNumber>,
    reverted_because: Vec<NotRunning>,
    not_running: Vec<NotRunning>,
    is_busy: bool,
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let mut console = Console::new(parsed);
        let limits = Limits {
            settle_s: seconds(parsed, "settle", Limits::default().settle_s)?,
            timeout_s: seconds(parsed, "timeout", Limits::default().timeout_s)?,
            covers_monitors: !parsed.has("settle"),
        };
        let (host, (op, warnings)) = (Local(location.clone()), operation(parsed)?);
        let force = parsed.has("force").into();
        let mut proposal = plans::propose(&host, &read_cib(location)?, vec![op], force, &|| false)?;
        proposal.plan.warnings.extend(warnings);
        let report = if !proposal.changes_configuration() {
            console.section("Warnings", proposal.plan.warnings.clone());
            console.line("Nothing to change.");
            Report::default()
        } else if parsed.has("check") {
            console.plan(&proposal.plan);
            Report { end: End::Differs, ..Report::default() }
        } else {
            console.plan(&proposal.plan);
            if !parsed.has("yes") {
                confirm("Apply this change?")?;
            }
            let is_live = location.file.is_none() && location.shadow.is_none();
            proposal.trial = (is_live && !parsed.has("keep")).then_some(limits);
            let change = plans::commit::write(&host, read_cib(location)?.into(), &proposal)?;
            change.iter().for_each(|it| console.line(&format!("Committed as change {it}.")));
            let mut report = Report { end: End::Applied, change, ..Report::default() };
            if is_live {
                follow(location, &proposal, limits, &mut console, &mut report).map_err(|error| {
                    let rest = match proposal.trial {
                        Some(_) => "The cluster continues the check; `quorate changes` shows its result",
                        None => "`quorate status` shows its result",
                    };
                    failed(format!("the change is committed, but cannot be followed. {error} {rest}"))
                })?;
            }
            report.print(&console);
            report
        };
        if parsed.has("json") {
            let document = json!({
                "result": report.end,
                "changed": matches!(report.end, End::Applied | End::Replaced),
                "change": report.change,
                "at_rest": report.change.map(|_| !report.is_busy),
                "reverted_because": report.reverted_because,
                "not_running": report.not_running,
                "plan": proposal.plan,
            });
            print_best_effort(&format!("{document}\n"));
        }
        Ok(match report.end {
            End::Differs => DRIFT,
            End::Reverted | End::Replaced => CrmExit::Error.code(),
            _ => i32::from(report.is_busy || !report.not_running.is_empty()),
        })
    })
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

fn follow(
    location: &CibLocation,
    proposal: &Proposal,
    limits: Limits,
    console: &mut Console,
    report: &mut Report,
) -> Result<(), plans::Error> {
    let mut watch = Watch::open(location)?;
    let waiting = &mut |what: &str| console.waiting(what);
    let verdict = match proposal.trial {
        Some(_) => trial::follow(&mut watch, proposal, waiting)?,
        None => watch.until_idle(limits.timeout_s, waiting).map(|_| Verdict::Kept)?,
    };
    report.is_busy = watch.seen.idle_for.is_none();
    report.not_running = match verdict {
        Verdict::Kept => watch.seen.missing_from(&proposal.placement),
        Verdict::Replaced => {
            report.end = End::Replaced;
            Vec::new()
        }
        Verdict::NotReverted(lost) => {
            console.line("Cannot revert the change: a later change has edited the same settings.");
            lost
        }
        Verdict::Reverted { lost, still_lost } => {
            (report.end, report.reverted_because) = (End::Reverted, lost);
            still_lost
        }
    };
    Ok(())
}

impl Report {
    fn print(&self, console: &Console) {
        let lines = |all: &[NotRunning]| {
            Vec::from_iter(all.iter().map(|it| format!("{}: {}", it.resource, it.why)))
        };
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
            (_, true) => "The change is applied.",
            (_, false) => "The change stays in place; `quorate undo` reverts it.",
        });
    }
}
