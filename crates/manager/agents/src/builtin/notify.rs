//! `ocf:quorate:Notify`: runs a command when a node's state for a service changes, as keepalived's
//! notify scripts do.
//!
//! Two resources share the state, in a file: one that moves with the service, and a clone.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use base::paths;

use super::shell::{Completion, Shell};
use super::{
    Invalid, Params, check, failed, meta, record_start, remove_state, start_file,
    time_for_commands, usage, write_state,
};
use crate::exit_status::ocf;

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="Notify" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Runs a command when the state of a node changes, as keepalived's notify scripts do. A node is "master" while it has the service, "fault" while one of its checks fails, and "backup" otherwise. It is always "backup" before it becomes "master". Use two resources with the same name: one with part=service in the service's group, and a clone with part=node, which is ordered before the service. A command that fails is logged, and changes nothing. A command that still runs 2 s before the operation's timeout is killed with all its descendants.
</longdesc>
<shortdesc lang="en">Runs commands when a node becomes master, backup or faulty</shortdesc>
<parameters>
<parameter name="name" required="1">
<longdesc lang="en">The name that the two resources share.</longdesc>
<shortdesc lang="en">Name of the service</shortdesc>
<content type="string"/>
</parameter>
<parameter name="part">
<longdesc lang="en">service: the node is master while this resource runs. node: the resource runs on all nodes, and follows the checks of those that are not master.</longdesc>
<shortdesc lang="en">Which of the two resources this is</shortdesc>
<content type="select" default="service"><option value="service"/><option value="node"/></content>
</parameter>
<parameter name="master" reloadable="1">
<longdesc lang="en">The command, for "sh -c", when the node gets the service. Used with part=service.</longdesc>
<shortdesc lang="en">Command for master</shortdesc>
<content type="string"/>
</parameter>
<parameter name="backup" reloadable="1">
<longdesc lang="en">The command when the node starts, when it loses the service without a fault, and when its fault ends.</longdesc>
<shortdesc lang="en">Command for backup</shortdesc>
<content type="string"/>
</parameter>
<parameter name="fault" reloadable="1">
<longdesc lang="en">The command when one of the node's checks fails.</longdesc>
<shortdesc lang="en">Command for a fault</shortdesc>
<content type="string"/>
</parameter>
<parameter name="stop" reloadable="1">
<longdesc lang="en">The command when the clone stops on the node. Used with part=node.</longdesc>
<shortdesc lang="en">Command for the stop</shortdesc>
<content type="string"/>
</parameter>
<parameter name="faults" reloadable="1">
<longdesc lang="en">What counts as a fault, as a list of ID=VALUE with spaces between them. ID is a resource of the agent Check, and VALUE is its result.</longdesc>
<shortdesc lang="en">Results of checks that are a fault</shortdesc>
<content type="string"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="60s" interval="2s" depth="0"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Master,
    Backup,
    Fault,
    Stop,
}

impl State {
    /// Its name in the state file, and the parameter with its command.
    fn name(self) -> &'static str {
        match self {
            State::Master => "master",
            State::Backup => "backup",
            State::Fault => "fault",
            State::Stop => "stop",
        }
    }

    fn read(file: &Path) -> State {
        let text = fs::read_to_string(file).unwrap_or_default();
        let known = [State::Master, State::Backup, State::Fault];
        known.into_iter().find(|state| state.name() == text).unwrap_or(State::Stop)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Event {
    ServiceStarts,
    ServiceStops,
    /// The clone starts or is monitored.
    NodeRuns,
    NodeStops,
}

/// The states to enter, in order. `by_checks` is `Backup` or `Fault`, or `None` while a check has no
/// result.
fn transitions(now: State, event: Event, by_checks: Option<State>) -> Vec<State> {
    match (event, now) {
        (Event::ServiceStarts, State::Backup) => vec![State::Master],
        (Event::ServiceStarts, State::Fault | State::Stop) => vec![State::Backup, State::Master],
        (Event::ServiceStops, State::Master) => vec![by_checks.unwrap_or(State::Backup)],
        (Event::ServiceStarts | Event::ServiceStops, _)
        | (_, State::Master)
        | (Event::NodeStops, State::Stop) => Vec::new(),
        (Event::NodeRuns, _) => by_checks.filter(|state| *state != now).into_iter().collect(),
        (Event::NodeStops, _) => vec![State::Stop],
    }
}

fn state_by_checks(params: &Params) -> Option<State> {
    let mut state = Some(State::Backup);
    for fault in params.get("faults").unwrap_or_default().split_whitespace() {
        let (id, value) = fault.split_once('=').unwrap_or((fault, "0"));
        match check::value_of(id) {
            Some(result) if result == value => return Some(State::Fault),
            Some(_) => {}
            None => state = None,
        }
    }
    state
}

/// One of the files that the two resources share.
fn file(name: &str, kind: &str) -> PathBuf {
    paths::RUN.path().join(format!("quorate-Notify-{}.{kind}", name.replace('/', "_")))
}

#[derive(Clone, Copy)]
pub(super) enum Part {
    Service,
    Node,
}

/// The parameters `name` and `part`.
pub(super) fn settings(params: &Params) -> Result<(String, Part), Invalid> {
    /// What [`file`] leaves of the 255 bytes of a file name.
    const NAME_MAX: usize = 234;
    let name = params.get("name").filter(|name| name.len() <= NAME_MAX);
    let name = name.ok_or_else(|| params.invalid("name", &format!("at most {NAME_MAX} bytes")))?;
    match params.word("part") {
        None | Some("service") => Ok((name, Part::Service)),
        Some("node") => Ok((name, Part::Node)),
        Some(_) => Err(params.invalid("part", "service or node")),
    }
}

pub(super) fn main(args: &[String]) -> i32 {
    let action = match args.get(1).map(String::as_str) {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some(
            action @ ("start" | "stop" | "monitor" | "status" | "reload-agent" | "validate-all"),
        ) => action,
        other => return usage("Notify", other),
    };
    let mut params = Params::of_operation();
    if matches!(action, "stop" | "monitor" | "status") && settings(&params).is_err() {
        params = Params::load(&start_file("Notify")).unwrap_or(params);
    }
    let code = run(action, &params);
    match (action, code) {
        ("start", ocf::OK) => record_start("Notify", &params),
        ("stop", ocf::OK) => drop(fs::remove_file(start_file("Notify"))),
        _ => {}
    }
    code
}

fn run(action: &str, params: &Params) -> i32 {
    let (name, part) = match (settings(params), action) {
        (Ok(settings), _) => settings,
        (Err(_), "stop") => return ocf::OK,
        (Err(_), "monitor" | "status") => return ocf::NOT_RUNNING,
        (Err(invalid), _) => return failed(ocf::NOT_CONFIGURED, &invalid.why),
    };
    let marker = file(&name, "node");
    let is_probe = meta("interval").unwrap_or_default().is_zero();
    match (part, action) {
        (_, "reload-agent" | "validate-all") => ocf::OK,
        (Part::Service, "start") => handle(params, &name, Event::ServiceStarts),
        (Part::Service, "stop") => handle(params, &name, Event::ServiceStops),
        (Part::Service, _) if State::read(&file(&name, "state")) == State::Master => ocf::OK,
        (Part::Service, _) => ocf::NOT_RUNNING,
        (_, "start") => match write_state(&marker, "") {
            ocf::OK => handle(params, &name, Event::NodeRuns),
            code => code,
        },
        (_, "stop") if marker.exists() => match handle(params, &name, Event::NodeStops) {
            ocf::OK => remove_state(&marker),
            code => code,
        },
        (_, "stop") => ocf::OK,
        _ if !marker.exists() => ocf::NOT_RUNNING,
        _ if is_probe => ocf::OK,
        _ => handle(params, &name, Event::NodeRuns),
    }
}

fn handle(params: &Params, name: &str, event: Event) -> i32 {
    let begun = Instant::now();
    let (state_file, lock_file) = (file(name, "state"), file(name, "lock"));
    // The operations of the two resources can run at the same time.
    let lock = || -> io::Result<File> {
        let lock = File::create(&lock_file)?;
        lock.lock().map(|()| lock)
    };
    let _lock = match lock() {
        Ok(lock) => lock,
        Err(error) => {
            let why = format!("cannot lock {}: {error}; check its directory", lock_file.display());
            return failed(ocf::UNKNOWN_ERROR, &why);
        }
    };
    for state in transitions(State::read(&state_file), event, state_by_checks(params)) {
        let code = write_state(&state_file, state.name());
        if code != ocf::OK {
            return code;
        }
        let Some(command) = params.get(state.name()) else { continue };
        let timeout = time_for_commands().map(|time| time.saturating_sub(begun.elapsed()));
        match (Shell { user: None, lock: &state_file, timeout }).run(&command, Stdio::inherit) {
            Ok(Completion::Ended(0)) => {}
            Ok(Completion::Ended(code)) => eprintln!("`{command}` failed with exit status {code}"),
            Ok(Completion::TimedOut) => {
                eprintln!(
                    "`{command}` was killed; raise the operation's timeout if it needs longer"
                );
            }
            Err(why) => eprintln!("{why}"),
        }
    }
    ocf::OK
}

#[cfg(test)]
mod tests {
    use super::Event::*;
    use super::State::*;
    use super::*;

    #[test]
    fn states_follow_each_other_as_in_keepalived() {
        let mut now = Stop;
        for (event, by_checks, expected) in [
            (NodeRuns, None, &[][..]),
            (NodeRuns, Some(Backup), &[Backup]),
            (NodeRuns, Some(Backup), &[]),
            (ServiceStarts, Some(Backup), &[Master]),
            (NodeRuns, Some(Fault), &[]),
            (ServiceStops, Some(Fault), &[Fault]),
            (ServiceStops, Some(Fault), &[]),
            (ServiceStarts, Some(Backup), &[Backup, Master]),
            (ServiceStops, None, &[Backup]),
            (NodeRuns, Some(Fault), &[Fault]),
            (NodeStops, None, &[Stop]),
        ] {
            let states = transitions(now, event, by_checks);
            assert_eq!(states, expected, "{now:?} {event:?}");
            now = states.last().copied().unwrap_or(now);
        }
    }
}
