//! OCF agents built into the executable, under the provider `quorate`. `IPaddr` and `Web` let the
//! demo run without extra packages, and are short examples of agents in Rust. `Check`, `Script`
//! and `Notify` run user commands: as a node health check, as a resource, and when a service moves.
//!
//! An agent is an applet, that is, a program within the multi-call executable. `argv[1]` is the
//! action, parameters are in the environment, and the exit status is the result.
//!
//! Source: `spec/agents.md` §2.

mod arp;
mod check;
mod guard;
mod ipaddr;
mod notify;
mod probe;
mod processes;
mod rtnetlink;
mod script;
mod shell;
mod web;

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;
use std::time::Duration;
use std::{env, fs, io};

use base::Applet;

use crate::exit_status::{EXIT_REASON_PREFIX, ocf};

/// Where the links to these agents are installed.
const DIR: &str = "lib/ocf/resource.d/quorate";

/// The applets for the agents and for the systemd helper.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "IPaddr", dir: DIR, run: ipaddr::main },
        Applet { name: "Web", dir: DIR, run: web::main },
        Applet { name: "Check", dir: DIR, run: check::main },
        Applet { name: "Script", dir: DIR, run: script::main },
        Applet { name: "Notify", dir: DIR, run: notify::main },
        Applet { name: "systemd-unit", dir: "", run: crate::unit::main },
    ]
}

pub const METADATA: [&str; 5] =
    [ipaddr::METADATA, web::METADATA, check::METADATA, script::METADATA, notify::METADATA];

/// Reads an operation meta-attribute that is a duration in milliseconds.
fn meta(name: &str) -> Option<Duration> {
    let text = env::var(format!("OCF_RESKEY_CRM_meta_{name}")).ok()?;
    text.parse().ok().map(Duration::from_millis)
}

/// A parameter that is a number above 0; 1 when it is not set.
fn number(name: &str) -> Result<u32, String> {
    match param(name).map(|text| text.parse::<u32>()) {
        None => Ok(1),
        Some(Ok(number)) if number > 0 => Ok(number),
        Some(_) => Err(format!("the parameter `{name}` must be a whole number above 0")),
    }
}

/// A parameter that is a whole number.
fn integer<N: FromStr>(name: &str) -> Result<Option<N>, String> {
    let parse = |text: String| {
        text.parse().map_err(|_| format!("invalid number `{text}` in the parameter `{name}`"))
    };
    param(name).map(parse).transpose()
}

/// A parameter that is true or false; false when it is not set.
fn flag(name: &str) -> Result<bool, String> {
    let Some(text) = param(name) else { return Ok(false) };
    base::value::parse_bool(&text)
        .ok_or_else(|| format!("the parameter `{name}` must be true or false, not `{text}`"))
}

/// The operation's timeout, less what the agent needs to kill a command and to report.
fn time_for_commands() -> Option<Duration> {
    const MARGIN: Duration = Duration::from_secs(2);
    meta("timeout").map(|time| time.saturating_sub(MARGIN).max(time / 2))
}

/// A command that runs another applet of this executable.
fn applet(name: &str) -> Command {
    // Prefer the real path, which names the process in `ps`. `/proc/self/exe` still works after an
    // upgrade has replaced the file.
    let exe = env::current_exe().ok().filter(|path| path.exists());
    let mut command = Command::new(exe.unwrap_or_else(|| PathBuf::from("/proc/self/exe")));
    command.arg0(name);
    command
}

/// Writes a state file, and returns the operation's exit status.
fn write_state(file: &Path, text: &str) -> i32 {
    let Err(error) = fs::write(file, text) else { return ocf::OK };
    let why = format!(
        "cannot write the state file {}: {error}; make sure that its directory is writable and has \
         free space",
        file.display()
    );
    failed(ocf::UNKNOWN_ERROR, &why)
}

/// Removes a state file if it exists, and returns the operation's exit status.
fn remove_state(file: &Path) -> i32 {
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            let why = format!(
                "cannot remove the state file {}: {error}; make sure that its directory is writable",
                file.display()
            );
            failed(ocf::UNKNOWN_ERROR, &why)
        }
        _ => ocf::OK,
    }
}

/// A parameter that is set and not empty.
fn param(name: &str) -> Option<String> {
    env::var(format!("OCF_RESKEY_{name}")).ok().filter(|value| !value.is_empty())
}

/// The resource id, sanitized for use in a file name.
fn instance() -> String {
    let id = env::var("OCF_RESOURCE_INSTANCE").unwrap_or_else(|_| "default".to_owned());
    id.chars().map(|c| if c == '/' || c == '\0' { '_' } else { c }).collect()
}

/// Prints an exit reason for the cluster status, and returns `code`.
fn failed(code: i32, reason: &str) -> i32 {
    eprintln!("{EXIT_REASON_PREFIX}{reason}");
    code
}

/// Handles a missing or unknown action.
fn usage(name: &str, action: Option<&str>) -> i32 {
    let help = matches!(action, Some("usage" | "help" | "--help" | "-h"));
    println!("usage: {name} {{start|stop|monitor|validate-all|meta-data}}");
    if help { ocf::OK } else { ocf::UNIMPLEMENTED }
}

#[cfg(test)]
mod tests {
    use crate::meta::Metadata;

    #[test]
    fn metadata_is_valid() {
        for text in super::METADATA {
            let meta = Metadata::parse(text).unwrap();
            assert!(meta.is_ocf_1_1());
            for action in ["start", "stop", "monitor", "meta-data", "validate-all"] {
                assert!(meta.action(action).is_some(), "{}: {action}", meta.name);
            }
            assert!(!meta.shortdesc.is_empty() && !meta.longdesc.is_empty());
        }
    }
}
