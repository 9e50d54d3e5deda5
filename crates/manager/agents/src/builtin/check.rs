//! `ocf:quorate:Check`: runs a test periodically and stores the result in a node attribute, so
//! that rules can keep resources away from nodes where it fails.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use std::{fmt, fs};

use base::{interval, paths};

use super::probe::{self, Match, Pattern};
use super::shell::{Completion, Shell};
use super::{
    Invalid, Params, failed, instance, meta, remove_state, time_for_commands, usage, write_state,
};
use crate::exit_status::ocf;

pub(super) const METADATA: &str = include_str!("check.xml");

/// The timeout of a command when the agent is called by hand, without an operation's timeout.
const TIMEOUT: Duration = Duration::from_secs(20);

enum Test {
    Command {
        command: String,
        timeout: Option<Duration>,
        user: Option<String>,
        needs: Option<String>,
    },
    Link(String),
    File {
        path: PathBuf,
        /// The parameters `multiplier` and `limit`.
        scale: Option<(i64, u32)>,
        initial: Option<i64>,
        overwrites: bool,
    },
    Process(Pattern, RangeInclusive<usize>),
}

pub(super) struct Settings {
    test: Test,
    attribute: String,
    fall: u32,
    rise: u32,
    /// The parameter `init_fail`.
    starts_as_failed: bool,
}

fn test(params: &Params) -> Result<Test, Invalid> {
    match (params.get("command"), params.get("link"), params.get("file"), params.get("process")) {
        (Some(command), None, None, None) => {
            let timeout = params.parse("timeout", "a time such as 5s", |text| {
                interval::parse(text).ok().filter(|time| !time.is_zero())
            })?;
            Ok(Test::Command {
                command,
                timeout,
                user: params.get("user"),
                needs: params.get("needs"),
            })
        }
        (None, Some(card), None, None) => Ok(Test::Link(card)),
        (None, None, Some(path), None) => {
            let limit = params.integer("limit")?.unwrap_or(1_000_000);
            Ok(Test::File {
                path: path.into(),
                scale: params.integer("multiplier")?.map(|multiplier| (multiplier, limit)),
                initial: params.integer("initial")?,
                overwrites: params.flag("overwrite")?,
            })
        }
        (None, None, None, Some(process)) => {
            let by = match params.word("match") {
                None | Some("name") => Match::Name,
                Some("program") => Match::Program,
                Some("exact") => Match::Exact,
                Some("partial") => Match::Partial,
                Some("initial") => Match::Initial,
                Some(_) => {
                    return Err(params.invalid("match", "name, program, exact, partial or initial"));
                }
            };
            let pattern =
                Pattern { process, arguments: params.get("arguments").unwrap_or_default(), by };
            let count =
                params.integer("min")?.unwrap_or(1)..=params.integer("max")?.unwrap_or(usize::MAX);
            Ok(Test::Process(pattern, count))
        }
        _ => {
            let why = "set exactly one of the parameters `command`, `link`, `file` and `process`";
            Err(Invalid { name: "command", why: why.into() })
        }
    }
}

fn attribute(params: &Params) -> String {
    // Instances of a clone share the attribute's name.
    params
        .get("name")
        .unwrap_or_else(|| instance().split(':').next().unwrap_or_default().to_owned())
}

pub(super) fn settings(params: &Params) -> Result<Settings, Invalid> {
    Ok(Settings {
        test: test(params)?,
        attribute: attribute(params),
        fall: params.number("fall")?,
        rise: params.number("rise")?,
        starts_as_failed: params.flag("init_fail")?,
    })
}

/// The result of a test, and the value of the attribute.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Value {
    Number(i64),
    /// The program that the command needs is not installed.
    Off,
}

const PASSED: Value = Value::Number(1);
const FAILED: Value = Value::Number(0);

impl fmt::Display for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Number(number) => number.fmt(out),
            Value::Off => out.write_str("off"),
        }
    }
}

/// Kept between runs: the attribute's value, and the number of consecutive results that differ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct State {
    value: Value,
    opposite_count: u32,
}

impl State {
    fn new(value: Value) -> State {
        State { value, opposite_count: 0 }
    }

    fn parse(text: &str) -> Option<State> {
        let (value, opposite_count) = text.trim().split_once(' ')?;
        let value = if value == "off" { Value::Off } else { Value::Number(value.parse().ok()?) };
        Some(State { value, opposite_count: opposite_count.parse().ok()? })
    }

    fn text(self) -> String {
        format!("{} {}\n", self.value, self.opposite_count)
    }

    /// The state after one more result.
    fn after(self, result: Value, fall: u32, rise: u32) -> State {
        let needed = match (self.value, result) {
            (PASSED, FAILED) => fall,
            (FAILED, PASSED) => rise,
            _ => 1,
        };
        let opposite_count = self.opposite_count.saturating_add(1);
        if opposite_count >= needed { State::new(result) } else { State { opposite_count, ..self } }
    }
}

fn state_file(id: &str) -> PathBuf {
    paths::RUN.path().join(format!("quorate-Check-{id}"))
}

/// The attribute's value for the resource `id` on this node; `None` if it has no result.
pub(super) fn value_of(id: &str) -> Option<String> {
    Some(State::parse(&fs::read_to_string(state_file(id)).ok()?)?.value.to_string())
}

pub(super) fn main(args: &[String]) -> i32 {
    let file = state_file(&instance());
    let params = Params::of_operation();
    let action = match args.get(1).map(String::as_str) {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        // A stop must succeed even if the parameters have become invalid.
        Some("stop") => {
            attrd_updater(&["-n", &attribute(&params), "-D"]);
            return remove_state(&file);
        }
        Some("monitor" | "status") if !file.exists() => return ocf::NOT_RUNNING,
        Some(action @ ("start" | "reload-agent" | "monitor" | "status" | "validate-all")) => action,
        other => return usage("Check", other),
    };
    let settings = match settings(&params) {
        Ok(settings) => settings,
        Err(invalid) => return failed(ocf::NOT_CONFIGURED, &invalid.why),
    };
    if let Test::Command { user: Some(user), .. } = &settings.test
        && let Err(why) = super::guard::find_user(user)
    {
        return failed(ocf::NOT_CONFIGURED, &why);
    }
    match action {
        "start" => start(&settings, &file),
        "monitor" | "status" => monitor(&settings, &file),
        // At this level, OCF lets an agent check the host as well as its parameters.
        "validate-all" if std::env::var("OCF_CHECK_LEVEL").is_ok_and(|level| level == "10") => {
            try_once(&settings.test, &file)
        }
        // The next monitor uses the new parameters. A restart would remove the attribute, and so
        // stop the resources that depend on it.
        _ => ocf::OK,
    }
}

fn start(settings: &Settings, file: &Path) -> i32 {
    if let Test::File { path, initial: Some(initial), overwrites, .. } = &settings.test
        && (*overwrites || !path.exists())
        && let Err(error) = fs::write(path, format!("{initial}\n"))
    {
        eprintln!("cannot write {}: {error}; check its directory", path.display());
    }
    let state = match settings.starts_as_failed {
        true => State::new(FAILED),
        false => State::new(run(&settings.test, file, None)),
    };
    if let (Value::Off, Test::Command { needs: Some(program), .. }) = (state.value, &settings.test)
    {
        eprintln!("{program} is not installed, so this check is off; install it");
    }
    let code = write_state(file, &state.text());
    if code == ocf::OK {
        attrd_updater(&["-n", &settings.attribute, "-U", &state.value.to_string()]);
    }
    code
}

/// Runs the test and prints its result, without changing a file or the attribute.
fn try_once(test: &Test, file: &Path) -> i32 {
    let value = match test {
        // The start would write the file first.
        Test::File { path, initial: Some(initial), overwrites, scale }
            if *overwrites || !path.exists() =>
        {
            if !path.parent().is_some_and(Path::is_dir) {
                let why = format!("the directory of {} is missing", path.display());
                return failed(ocf::NOT_INSTALLED, &why);
            }
            if scale.is_some() || *initial == 0 { PASSED } else { FAILED }
        }
        _ => run(test, file, None),
    };
    let subject = match test {
        Test::Command { command, .. } => format!("the command `{command}`"),
        Test::Link(card) => format!("the link of {card}"),
        Test::File { path, .. } => format!("the file {}", path.display()),
        Test::Process(pattern, _) => format!("the process {}", pattern.process),
    };
    match (value, test) {
        (Value::Off, _) => {
            println!("the test of {subject} is off, as its program is not installed")
        }
        // Its number is a score, and 0 does not count as a failure.
        (_, Test::File { scale: Some(_), .. }) => println!("{subject} gives a score"),
        (PASSED, _) => println!("the test of {subject} passes"),
        _ => return failed(ocf::UNKNOWN_ERROR, &format!("the test of {subject} fails now")),
    }
    ocf::OK
}

fn monitor(settings: &Settings, file: &Path) -> i32 {
    let Ok(text) = fs::read_to_string(file) else { return ocf::NOT_RUNNING };
    // Interval 0 is a probe, which does not run the test.
    if meta("interval").unwrap_or_default().is_zero() {
        return ocf::OK;
    }
    let before = State::parse(&text);
    let result = run(&settings.test, file, before.map(|state| state.value));
    let after = before
        .map_or(State::new(result), |state| state.after(result, settings.fall, settings.rise));
    if Some(after) != before {
        // If the state cannot be saved, consecutive results are not accumulated.
        let _ = fs::write(file, after.text());
    }
    // Update even without a change: the attribute is lost when the node leaves the cluster.
    attrd_updater(&["-n", &settings.attribute, "-U", &after.value.to_string()]);
    ocf::OK
}

/// Runs the test once. `before` is the attribute's value; `None` at the start.
fn run(test: &Test, file: &Path, before: Option<Value>) -> Value {
    let has_passed = match test {
        Test::Command { command, timeout, user, needs } => {
            // A program that vanishes later is a failure.
            let can_be_off = before.is_none_or(|value| value == Value::Off);
            if can_be_off && needs.as_deref().is_some_and(|name| !probe::is_installed(name)) {
                return Value::Off;
            }
            let interval = meta("interval").filter(|time| !time.is_zero());
            let timeouts = [timeout.or(interval), time_for_commands()];
            let timeout = Some(timeouts.into_iter().flatten().min().unwrap_or(TIMEOUT));
            let shell = Shell { user: user.as_deref(), lock: file, timeout };
            let answer = shell.run(command, Stdio::null);
            if let Err(why) = &answer {
                eprintln!("{why}; counting this check as failed");
            }
            answer == Ok(Completion::Ended(0))
        }
        Test::Link(card) => probe::has_link(card),
        Test::File { path, scale: Some((multiplier, limit)), .. } => {
            let (score, limit) =
                (probe::number_in(path).saturating_mul(*multiplier), i64::from(*limit));
            return Value::Number(score.clamp(-limit, limit));
        }
        Test::File { path, .. } => probe::number_in(path) == 0,
        Test::Process(pattern, count) => count.contains(&pattern.count()),
    };
    if has_passed { PASSED } else { FAILED }
}

/// Runs `attrd_updater`. Its errors are only logged, because the cluster may not be running.
fn attrd_updater(args: &[&str]) {
    let mut command = base::program::command("attrd_updater");
    if let Err(error) = command.args(args).stdin(Stdio::null()).stdout(Stdio::null()).status() {
        eprintln!("cannot run attrd_updater: {error}; the node attribute was not updated");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_results_change_the_attribute() {
        let mut state = State::new(PASSED);
        let mut seen = String::new();
        for answer in "0100110111".chars() {
            state = state.after(if answer == '1' { PASSED } else { FAILED }, 2, 3);
            seen.push_str(&state.value.to_string());
        }
        assert_eq!(seen, "1110000001");
        assert_eq!(State::parse(&state.text()), Some(state));
        assert_eq!(State::parse("x"), None);
        assert_eq!(State::new(Value::Off).after(FAILED, 9, 9), State::new(FAILED));
    }
}
