//! `ocf:quorate:Script`: a resource defined by start, stop and status commands.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use base::paths;

use super::shell::{Completion, Shell, command_in, is_single, missing_program};
use super::{
    Invalid, Params, failed, guard, instance, record_start, start_file, usage, write_state,
};
use crate::exit_status::{COMMAND_FAILED, ocf};

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="Script" version="1.0">
<version>1.1</version>
<longdesc lang="en">
A resource defined by a start command, a stop command and an optional status command. Use it for programs that have no agent or service, and for one-off tasks at each start and stop. If an operation times out or is cancelled, its command is killed with all its descendants. Processes that a finished command leaves behind keep running.
</longdesc>
<shortdesc lang="en">Resource defined by start and stop commands</shortdesc>
<parameters>
<parameter name="start" required="1">
<longdesc lang="en">The command that starts the resource, for "sh -c". Any exit status but 0 is a failure.</longdesc>
<shortdesc lang="en">Command to start</shortdesc>
<content type="string"/>
</parameter>
<parameter name="stop" required="1">
<longdesc lang="en">The command that stops the resource. Any exit status but 0 is a failure, for which the cluster may fence the node; where the result does not matter, end the command with "|| true".</longdesc>
<shortdesc lang="en">Command to stop</shortdesc>
<content type="string"/>
</parameter>
<parameter name="status">
<longdesc lang="en">The command that checks whether the resource is active; see the parameter "says". Without it, the resource counts as active from a start until the next stop, or until the node reboots.</longdesc>
<shortdesc lang="en">Status command</shortdesc>
<content type="string"/>
</parameter>
<parameter name="says">
<longdesc lang="en">How the status command reports its result. exit: the resource is active if the exit status is 0. text: the resource is active if the output has the word "OK" or "running", in any letter case, as with Heartbeat scripts. "not OK" and "not running" do not count.</longdesc>
<shortdesc lang="en">Status result format</shortdesc>
<content type="select" default="exit"><option value="exit"/><option value="text"/></content>
</parameter>
<parameter name="user">
<longdesc lang="en">User that runs the commands.</longdesc>
<shortdesc lang="en">User</shortdesc>
<content type="string" default="root"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="60s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="20s" interval="30s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

/// The longest command that an exit reason quotes, in bytes.
const QUOTED_MAX: usize = 90;
/// The marker's content after a start that was a single command, and failed.
const NEVER_STARTED: &str = "never started";

/// How the status command reports its result (the parameter `says`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum StatusMode {
    Exit,
    Text,
}

fn status_mode(params: &Params) -> Result<StatusMode, Invalid> {
    match params.word("says") {
        None | Some("exit") => Ok(StatusMode::Exit),
        Some("text") => Ok(StatusMode::Text),
        Some(_) => Err(params.invalid("says", "exit or text")),
    }
}

pub(super) fn validate(params: &Params) -> Result<(), Invalid> {
    command_in(params, "start")?;
    command_in(params, "stop")?;
    if params.get("status").is_some() {
        command_in(params, "status")?;
    }
    status_mode(params).map(drop)
}

fn check_user(params: &Params) -> Result<(), String> {
    params.word("user").map_or(Ok(()), |user| guard::find_user(user).map(drop))
}

/// The command in the parameter `name`, if this node can run it.
fn runnable(params: &Params, name: &'static str) -> Result<String, String> {
    check_user(params)?;
    let command = command_in(params, name).map_err(|invalid| invalid.why)?;
    match missing_program(&command) {
        Some(program) => Err(format!(
            "{program} is not an executable program; install it, or fix the parameter `{name}`"
        )),
        None => Ok(command),
    }
}

/// Commands have no timeout of their own: the executor ends the operation.
fn shell<'a>(params: &'a Params, marker: &'a Path) -> Shell<'a> {
    Shell { user: params.word("user"), lock: marker, timeout: None }
}

pub(super) fn main(args: &[String]) -> i32 {
    let action = args.get(1).map(String::as_str);
    match action {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some(guard::ACTION) => return guard::main(),
        Some("start" | "stop" | "monitor" | "status" | "validate-all") => {}
        other => return usage("Script", other),
    }
    let params = Params::of_operation();
    let marker = paths::RUN.path().join(format!("quorate-Script-{}", instance()));
    match action {
        Some("stop") => stop(params, &marker),
        Some("monitor" | "status") => monitor(&params, &marker),
        _ => match validate(&params).map_err(|it| it.why).and_then(|()| check_user(&params)) {
            Err(why) => failed(ocf::NOT_CONFIGURED, &why),
            Ok(()) if action == Some("start") => start(&params, &marker),
            Ok(()) => ocf::OK,
        },
    }
}

/// The result of the status command; `None` without one, or if the parameters are invalid.
fn status(params: &Params, marker: &Path) -> Option<bool> {
    let status = command_in(params, "status").ok()?;
    check_user(params).ok()?;
    let shell = shell(params, marker);
    Some(match status_mode(params).ok()? {
        StatusMode::Exit => shell.run(&status, Stdio::null) == Ok(Completion::Ended(0)),
        StatusMode::Text => shell.output(&status).is_ok_and(|text| reports_active(&text)),
    })
}

fn is_active(params: &Params, marker: &Path) -> bool {
    status(params, marker).unwrap_or_else(|| marker.exists())
}

fn monitor(params: &Params, marker: &Path) -> i32 {
    match status(params, marker) {
        Some(true) => ocf::OK,
        None if marker.exists() && params.get("status").is_none() => ocf::OK,
        None if marker.exists() => failed(
            ocf::NOT_CONFIGURED,
            "cannot run the status command; check the parameters `status`, `says` and `user`",
        ),
        _ => ocf::NOT_RUNNING,
    }
}

/// Whether the text has the word "OK" or "running", other than directly after "not".
fn reports_active(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut previous = "";
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).any(|word| {
        let is_negated = std::mem::replace(&mut previous, word) == "not";
        matches!(word, "ok" | "okay" | "running") && !is_negated
    })
}

fn start(params: &Params, marker: &Path) -> i32 {
    if is_active(params, marker) {
        return ocf::OK;
    }
    // Starting what cannot be stopped would get the node fenced later.
    let command = match (runnable(params, "start"), runnable(params, "stop")) {
        (Ok(command), Ok(_)) => command,
        (Err(why), _) | (_, Err(why)) => return failed(ocf::NOT_INSTALLED, &why),
    };
    record_start("Script", params);
    let was_stopped = !marker.exists();
    // Write the marker first: a start that fails halfway still needs a stop.
    let code = match write_state(marker, "") {
        ocf::OK => run_checked("start", &command, shell(params, marker)),
        code => return code,
    };
    // Of several commands, an earlier one may have mounted a disk.
    if code != ocf::OK && was_stopped && is_single(&command) {
        write_state(marker, NEVER_STARTED);
    }
    code
}

fn stop(mut params: Params, marker: &Path) -> i32 {
    if !marker.exists() && !is_active(&params, marker) {
        return ocf::OK;
    }
    if runnable(&params, "stop").is_err() {
        params = Params::load(&start_file("Script")).unwrap_or(params);
    }
    let never_started = fs::read_to_string(marker).is_ok_and(|it| it == NEVER_STARTED)
        && status(&params, marker) != Some(true);
    let code = match command_in(&params, "stop") {
        // The command only cleans up. It usually has the same typing error as the start.
        Ok(command) if never_started => {
            let _ = shell(&params, marker).run(&command, Stdio::inherit);
            ocf::OK
        }
        Ok(command) => run_checked("stop", &command, shell(&params, marker)),
        Err(invalid) => failed(ocf::NOT_CONFIGURED, &invalid.why),
    };
    if code == ocf::OK {
        let _ = fs::remove_file(marker);
        let _ = fs::remove_file(start_file("Script"));
    }
    code
}

/// Runs the command of the parameter `name`, which has to succeed.
fn run_checked(name: &str, command: &str, shell: Shell<'_>) -> i32 {
    // The executor masks a command from `cibsecret` only if it is quoted whole.
    let is_quoted = command.len() <= QUOTED_MAX
        && !command.contains('\n')
        && base::secrets::labelled_values(command).is_empty();
    let shown = if is_quoted { format!("`{command}`") } else { format!("the parameter `{name}`") };
    match shell.run(command, Stdio::inherit) {
        Ok(Completion::Ended(0)) => ocf::OK,
        Ok(Completion::Ended(code)) => failed(
            ocf::UNKNOWN_ERROR,
            &format!("{COMMAND_FAILED} with exit status {code}: {shown}"),
        ),
        Ok(Completion::TimedOut) => {
            failed(ocf::UNKNOWN_ERROR, &format!("command timed out: {shown}"))
        }
        Err(why) => failed(ocf::UNKNOWN_ERROR, &why),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_output_is_interpreted() {
        assert!(reports_active("httpd is Running") && reports_active("ok"));
        assert!(reports_active("[  OK  ]") && reports_active("running (pid 7), not in debug mode"));
        for text in ["stopped", "httpd is not running", "NOT OK", "broken"] {
            assert!(!reports_active(text), "{text}");
        }
    }
}
