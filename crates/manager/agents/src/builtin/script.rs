//! `ocf:quorate:Script`: a resource defined by start, stop and status commands.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use base::paths;

use super::shell::{Completion, Shell};
use super::{failed, guard, instance, param, usage, write_state};
use crate::exit_status::ocf;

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

/// How the status command reports its result (the parameter `says`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum StatusMode {
    Exit,
    Text,
}

struct Settings {
    start: String,
    stop: String,
    status: Option<String>,
    status_mode: StatusMode,
    user: Option<String>,
}

impl Settings {
    /// Commands have no timeout of their own: the executor ends the operation.
    fn shell<'a>(&'a self, marker: &'a Path) -> Shell<'a> {
        Shell { user: self.user.as_deref(), lock: marker, timeout: None }
    }
}

fn settings() -> Result<Settings, String> {
    let user = param("user");
    if let Some(user) = &user {
        guard::find_user(user)?;
    }
    let status_mode = match param("says").as_deref() {
        None | Some("exit") => StatusMode::Exit,
        Some("text") => StatusMode::Text,
        Some(other) => {
            return Err(format!("the parameter `says` must be exit or text, not `{other}`"));
        }
    };
    Ok(Settings {
        start: param("start").ok_or("the parameter `start` is missing")?,
        stop: param("stop").ok_or("the parameter `stop` is missing")?,
        status: param("status"),
        status_mode,
        user,
    })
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
    let settings = match settings() {
        Ok(settings) => settings,
        Err(why) => return failed(ocf::NOT_CONFIGURED, &why),
    };
    let marker = paths::RUN.path().join(format!("quorate-Script-{}", instance()));
    match action {
        Some("start") => start(&settings, &marker),
        Some("stop") => stop(&settings, &marker),
        Some("validate-all") => ocf::OK,
        _ if is_active(&settings, &marker) => ocf::OK,
        _ => ocf::NOT_RUNNING,
    }
}

fn is_active(settings: &Settings, marker: &Path) -> bool {
    let Some(status) = &settings.status else { return marker.exists() };
    let shell = settings.shell(marker);
    match settings.status_mode {
        StatusMode::Exit => shell.run(status, Stdio::null) == Ok(Completion::Ended(0)),
        StatusMode::Text => shell.output(status).is_ok_and(|text| reports_active(&text)),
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

fn start(settings: &Settings, marker: &Path) -> i32 {
    if is_active(settings, marker) {
        return ocf::OK;
    }
    // Write the marker first: a start that fails halfway still needs a stop.
    match write_state(marker, "") {
        ocf::OK => run_checked(&settings.start, settings.shell(marker)),
        code => code,
    }
}

fn stop(settings: &Settings, marker: &Path) -> i32 {
    if !marker.exists() && !is_active(settings, marker) {
        return ocf::OK;
    }
    let code = run_checked(&settings.stop, settings.shell(marker));
    if code == ocf::OK {
        let _ = fs::remove_file(marker);
    }
    code
}

/// Runs a command that has to succeed.
fn run_checked(command: &str, shell: Shell<'_>) -> i32 {
    match shell.run(command, Stdio::inherit) {
        Ok(Completion::Ended(0)) => ocf::OK,
        Ok(Completion::Ended(code)) => failed(
            ocf::UNKNOWN_ERROR,
            &format!(
                "command failed with exit status {code}: `{command}`; see its \"error output\" \
                 lines in the node's Pacemaker log"
            ),
        ),
        Ok(Completion::TimedOut) => {
            failed(ocf::UNKNOWN_ERROR, &format!("command timed out: `{command}`"))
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
