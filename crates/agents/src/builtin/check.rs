//! `ocf:quorate:Check`: runs a command periodically and stores the result in a node attribute, so
//! that rules can keep resources away from nodes where it fails.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use base::{interval, paths};

use super::shell::{self, Completion};
use super::{failed, instance, meta, number, param, usage};
use crate::exit_status::ocf;

pub(super) const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="Check" version="1.0">
<version>1.1</version>
<longdesc lang="en">
Runs a command at the interval of the monitor operation, and stores the result in a node attribute: 1 for success, 0 for failure. Clone it, and use a location rule to keep resources away from nodes where the command fails: "location web-check web rule -inf: NAME eq 0". The agent itself does not fail when the command does; only the attribute changes.
</longdesc>
<shortdesc lang="en">Stores the result of a command in a node attribute</shortdesc>
<parameters>
<parameter name="command" required="1">
<longdesc lang="en">The command, for "sh -c". Exit status 0 is success, any other is failure.</longdesc>
<shortdesc lang="en">Command</shortdesc>
<content type="string"/>
</parameter>
<parameter name="name" unique-group="name">
<longdesc lang="en">The node attribute. By default its name is the id of the resource. The attribute is removed when the resource stops.</longdesc>
<shortdesc lang="en">Node attribute</shortdesc>
<content type="string"/>
</parameter>
<parameter name="fall">
<longdesc lang="en">Number of consecutive failures that set the attribute to 0.</longdesc>
<shortdesc lang="en">Failure threshold</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="rise">
<longdesc lang="en">Number of consecutive successes that set the attribute to 1.</longdesc>
<shortdesc lang="en">Success threshold</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="timeout">
<longdesc lang="en">A command that takes longer is killed and counts as failed. The default is the monitor interval.</longdesc>
<shortdesc lang="en">Command timeout</shortdesc>
<content type="time"/>
</parameter>
<parameter name="user">
<longdesc lang="en">User that runs the command.</longdesc>
<shortdesc lang="en">User</shortdesc>
<content type="string" default="root"/>
</parameter>
<parameter name="init_fail">
<longdesc lang="en">Whether the attribute starts at 0, until the success threshold is reached. By default it starts at 1.</longdesc>
<shortdesc lang="en">Start as failed</shortdesc>
<content type="boolean" default="false"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="60s" interval="10s" depth="0"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#;

/// The part of the operation's timeout that is reserved for the agent itself.
const MARGIN: Duration = Duration::from_secs(2);

struct Settings {
    command: String,
    attribute: String,
    fall: u32,
    rise: u32,
    timeout: Option<Duration>,
    user: Option<String>,
    /// The parameter `init_fail`.
    starts_as_failed: bool,
}

fn settings() -> Result<Settings, String> {
    let timeout = param("timeout").map(|text| match interval::parse(&text) {
        Ok(time) if !time.is_zero() => Ok(time),
        _ => Err(format!("the parameter `timeout` must be a time such as 5s, not `{text}`")),
    });
    let starts_as_failed = match param("init_fail").map(|text| text.to_ascii_lowercase()).as_deref()
    {
        None | Some("false" | "no" | "off" | "n" | "0") => false,
        Some("true" | "yes" | "on" | "y" | "1") => true,
        Some(text) => {
            return Err(format!("the parameter `init_fail` must be true or false, not `{text}`"));
        }
    };
    let user = param("user");
    if let Some(user) = &user {
        shell::find_user(user)?;
    }
    // Instances of a clone share the attribute's name.
    let id = instance();
    let id = id.split(':').next().unwrap_or(&id).to_owned();
    Ok(Settings {
        command: param("command").ok_or("the parameter `command` is missing")?,
        attribute: param("name").unwrap_or(id),
        fall: number("fall")?,
        rise: number("rise")?,
        timeout: timeout.transpose()?,
        user,
        starts_as_failed,
    })
}

/// Kept between runs: the attribute's value, and the number of consecutive results that differ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct State {
    is_good: bool,
    opposite_count: u32,
}

impl State {
    fn parse(text: &str) -> Option<State> {
        let (is_good, opposite_count) = text.trim().split_once(' ')?;
        Some(State { is_good: is_good == "1", opposite_count: opposite_count.parse().ok()? })
    }

    fn text(self) -> String {
        format!("{} {}\n", u8::from(self.is_good), self.opposite_count)
    }

    /// The state after one more result.
    fn after(self, is_good: bool, fall: u32, rise: u32) -> State {
        if is_good == self.is_good {
            return State { opposite_count: 0, ..self };
        }
        let opposite_count = self.opposite_count.saturating_add(1);
        let needed = if is_good { rise } else { fall };
        if opposite_count >= needed {
            State { is_good, opposite_count: 0 }
        } else {
            State { opposite_count, ..self }
        }
    }
}

pub(super) fn main(args: &[String]) -> i32 {
    let action = args.get(1).map(String::as_str);
    match action {
        Some("meta-data") => {
            print!("{METADATA}");
            return ocf::OK;
        }
        Some("start" | "stop" | "monitor" | "status" | "validate-all") => {}
        other => return usage("Check", other),
    }
    let file = paths::RUN.path().join(format!("quorate-Check-{}", instance()));
    let settings = match settings() {
        Ok(settings) => settings,
        // A stop must succeed even if the parameters have become invalid.
        Err(_) if action == Some("stop") => {
            let _ = fs::remove_file(&file);
            return ocf::OK;
        }
        Err(why) => return failed(ocf::NOT_CONFIGURED, &why),
    };
    match action {
        Some("start") => {
            let state = State { is_good: !settings.starts_as_failed, opposite_count: 0 };
            if let Err(error) = fs::write(&file, state.text()) {
                return failed(
                    ocf::UNKNOWN_ERROR,
                    &format!(
                        "cannot write the state file {}: {error}; make sure that its directory is \
                         writable and has free space",
                        file.display()
                    ),
                );
            }
            attrd_updater(&["-n", &settings.attribute, "-U", value(state)]);
            ocf::OK
        }
        Some("stop") => {
            attrd_updater(&["-n", &settings.attribute, "-D"]);
            match fs::remove_file(&file) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => failed(
                    ocf::UNKNOWN_ERROR,
                    &format!(
                        "cannot remove the state file {}: {error}; make sure that its directory \
                         is writable",
                        file.display()
                    ),
                ),
                _ => ocf::OK,
            }
        }
        Some("validate-all") => ocf::OK,
        _ => monitor(&settings, &file),
    }
}

fn value(state: State) -> &'static str {
    if state.is_good { "1" } else { "0" }
}

fn monitor(settings: &Settings, file: &Path) -> i32 {
    let Ok(text) = fs::read_to_string(file) else { return ocf::NOT_RUNNING };
    let interval = meta("interval").unwrap_or_default();
    // Interval 0 is a probe, which does not run the command.
    if interval.is_zero() {
        return ocf::OK;
    }
    let state = State::parse(&text)
        .unwrap_or(State { is_good: !settings.starts_as_failed, opposite_count: 0 });
    // The command must finish before the monitor operation times out.
    let timeout_max =
        meta("timeout").map_or(interval, |time| time.saturating_sub(MARGIN).max(time / 2));
    let timeout = settings.timeout.unwrap_or(interval).min(timeout_max);
    let answer =
        shell::run(&settings.command, settings.user.as_deref(), Some(timeout), Stdio::null);
    if let Err(why) = &answer {
        eprintln!("{why}; counting this check as failed");
    }
    let is_good = matches!(answer, Ok(Completion::Ended(0)));
    let after = state.after(is_good, settings.fall, settings.rise);
    // If the state cannot be saved, consecutive results are not accumulated.
    let _ = fs::write(file, after.text());
    // Update even without a change: the attribute is lost when the node leaves the cluster.
    attrd_updater(&["-n", &settings.attribute, "-U", value(after)]);
    ocf::OK
}

/// Runs `attrd_updater`. Its errors are only logged, because the cluster may not be running.
fn attrd_updater(args: &[&str]) {
    let exe = std::env::current_exe().ok().filter(|path| path.exists());
    let mut command = Command::new(exe.unwrap_or_else(|| PathBuf::from("/proc/self/exe")));
    command.arg0("attrd_updater").args(args).stdin(Stdio::null()).stdout(Stdio::null());
    if let Err(error) = command.status() {
        eprintln!("cannot run attrd_updater: {error}; the node attribute was not updated");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_results_change_the_attribute() {
        let mut state = State { is_good: true, opposite_count: 0 };
        let mut seen = String::new();
        for answer in "0100110111".chars() {
            state = state.after(answer == '1', 2, 3);
            seen.push_str(value(state));
        }
        assert_eq!(seen, "1110000001");
        assert_eq!(State::parse(&state.text()), Some(state));
        assert_eq!(State::parse("x"), None);
    }
}
