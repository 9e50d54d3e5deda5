//! The commands for planned work, and what they share: showing a plan, asking, and progress.

pub mod apply;
pub mod drain;
pub mod export;
pub mod jobs;
pub mod maintain;
mod outcome;
pub mod relocate;
mod secrets_file;
pub mod service;
mod turn;

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use admin::source::{CibLocation, OpenMode};
use base::CrmExit;
use base::text::escape_line;
use cli::{Arg, Command, Parsed, flag};
use plans::{ErrorKind, NotRunning, Outcome, Plan, Summary};
use xml::Element;

use crate::output::{Fail, print_error, print_escaped};
pub(crate) use outcome::FOLLOW_LIMIT;

/// Parses `args`, and reports the error of `work`.
fn run(command: Command, args: &[String], work: impl FnOnce(&Parsed) -> Result<i32, Fail>) -> i32 {
    let name = command.get_name().to_owned();
    cli::run(command, args, |parsed| {
        work(parsed).unwrap_or_else(|fail| {
            print_error(&format!("quorate {name}: {}", fail.message));
            fail.exit.code()
        })
    })
}

pub(crate) fn plan_option() -> Arg {
    flag("plan", ' ', "show the plan, but change nothing")
}

/// The refusal of `--no-stop`.
pub(crate) fn require_no_stop(stopped: &[String], way_out: &str) -> Result<(), Fail> {
    match stopped.join(", ") {
        all if all.is_empty() => Ok(()),
        all => Err(failed(format!(
            "nothing was changed, because the plan stops {all}. {way_out} without --no-stop"
        ))),
    }
}

fn failed(message: impl Into<String>) -> Fail {
    Fail::new(CrmExit::Error, message)
}

impl From<plans::Error> for Fail {
    fn from(error: plans::Error) -> Fail {
        let places = error.more.errors.iter();
        let mut lines = vec![error.detail.clone()];
        lines.extend(places.clone().skip(1).map(|it| it.detail.clone()));
        let near = places.filter_map(|it| it.near.first()).chain(error.more.near.first());
        lines.extend(near.map(|it| format!("Did you mean {it}?")));
        lines.extend(match error.kind {
            _ if error.more.needs_force => Some("Correct that, or repeat with --force.".into()),
            ErrorKind::Unreachable => {
                let advice = ["Run this as root on a node where the cluster runs."].into_iter();
                Some(Vec::from_iter(advice.chain(qb::access::advice())).join("\n"))
            }
            ErrorKind::Outdated => Some("Repeat the command.".into()),
            _ => error.help.map(str::to_owned),
        });
        failed(lines.join("\n"))
    }
}

impl From<status::jobs::Unreadable> for Fail {
    fn from(job: status::jobs::Unreadable) -> Fail {
        plans::Error::from(job).into()
    }
}

fn read_cib(location: &CibLocation) -> Result<Element, Fail> {
    let cib = location.open("quorate", OpenMode::ReadOnly).and_then(|mut it| it.document());
    Ok(cib.map_err(plans::Error::unreachable)?)
}

fn await_join(location: &CibLocation, console: &mut Console) -> Result<(), Fail> {
    /// Longer than the DC waits for a node.
    const LIMIT: Duration = Duration::from_secs(600);
    Ok(plans::jobs::await_join(location, LIMIT, &mut |what| console.waiting(what))?)
}

fn watch(location: &CibLocation) -> Result<plans::jobs::Watch, Fail> {
    if location.file.is_some() || location.shadow.is_some() {
        return Err(Fail::usage(
            "this command needs a running cluster: unset CIB_file and CIB_shadow",
        ));
    }
    Ok(plans::jobs::Watch::open(location)?)
}

fn seconds(parsed: &Parsed, option: &str, default: u32) -> Result<u32, Fail> {
    let Some(text) = parsed.value(option) else { return Ok(default) };
    let ms = base::interval::parse_ms(text).map_err(|_| {
        Fail::usage(format!(
            "invalid value `{text}` for --{option}: expected a time, such as 90s or 10min"
        ))
    })?;
    Ok(ms / 1000)
}

/// Prints lines for people, unless the output is JSON.
pub(crate) struct Console {
    is_silent: bool,
    waits_for: String,
    few_waits: Option<FewWaits>,
}

/// Prints each wait only once, and only if it lasts for `least`.
struct FewWaits {
    least: Duration,
    since: Instant,
    shown: BTreeSet<String>,
}

impl FewWaits {
    fn shows(&mut self, what: &str, is_new: bool, now: Instant) -> bool {
        if is_new {
            self.since = now;
        }
        now - self.since >= self.least && self.shown.insert(what.to_owned())
    }
}

impl Console {
    pub(crate) fn new(parsed: &Parsed) -> Console {
        Console { is_silent: parsed.has("json"), waits_for: String::new(), few_waits: None }
    }

    /// For work with many short steps. A script's log needs only those that took long.
    fn with_few_waits(self) -> Console {
        let least = Duration::from_secs(if std::io::stdout().is_terminal() { 0 } else { 5 });
        let few_waits = Some(FewWaits { least, since: Instant::now(), shown: BTreeSet::new() });
        Console { few_waits, ..self }
    }

    pub(crate) fn line(&self, text: &str) {
        if !self.is_silent {
            print_escaped(&format!("{}\n", escape_line(text)));
        }
    }

    /// Prints what the command waits for, if that is new.
    fn waiting(&mut self, what: &str) {
        let is_new = self.waits_for != what;
        what.clone_into(&mut self.waits_for);
        if self.few_waits.as_mut().map_or(is_new, |it| it.shows(what, is_new, Instant::now())) {
            self.line(&format!("Waiting for {what}"));
        }
    }

    fn section(&self, title: &str, lines: impl IntoIterator<Item = String>) {
        for (at, line) in lines.into_iter().enumerate() {
            if at == 0 {
                self.line(&format!("{title}:"));
            }
            self.line(&format!("  {line}"));
        }
    }

    fn plan(&self, plan: &Plan) {
        self.section("Changes", plan.changes.clone());
        self.reaction(&plan.steps, &plan.not_running, &plan.in_the_end, &plan.away_s);
        self.section("Warnings", plan.warnings.clone());
    }

    fn summary(&self, it: &Summary) {
        self.reaction(&it.steps, &it.not_running, &it.in_the_end, &it.away_s);
    }

    fn reaction(
        &self,
        steps: &[String],
        not_running: &[NotRunning],
        in_the_end: &[Outcome],
        away_s: &BTreeMap<String, f64>,
    ) {
        self.section("The cluster will", steps.to_vec());
        let stopped = not_running.iter().map(|it| format!("{}: {}", it.resource, it.why));
        self.section("Will not run", stopped);
        let interrupted = in_the_end.iter().filter(|it| {
            matches!(it.what.as_str(), "moves" | "restarts") || away_s.contains_key(&it.resource)
        });
        let downtime = interrupted.map(|it| match away_s.get(&it.resource) {
            Some(seconds) => format!("{}: about {:.1} s", it.resource, seconds.max(0.1)),
            None => format!("{}: unknown", it.resource),
        });
        self.section("Expected downtime", downtime);
    }
}

fn confirm(question: &str) -> Result<(), Fail> {
    if !std::io::stdin().is_terminal() {
        return Err(Fail::usage("nothing was changed: cannot ask without a terminal. Add --yes"));
    }
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    let is_yes = std::io::stdin().read_line(&mut answer).is_ok()
        && matches!(answer.trim().to_lowercase().as_str(), "y" | "yes");
    is_yes.then_some(()).ok_or_else(|| failed("nothing was changed"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_wait_is_shown_and_only_once() {
        let (least, since) = (Duration::from_secs(5), Instant::now());
        let mut waits = FewWaits { least, since, shown: BTreeSet::new() };
        let steps =
            [("a", true, 0), ("b", true, 4), ("b", false, 8), ("b", false, 9), ("b", false, 20)];
        let shown = steps
            .map(|(what, is_new, s)| waits.shows(what, is_new, since + Duration::from_secs(s)));
        assert_eq!(shown, [false, false, false, true, false]);
    }
}
