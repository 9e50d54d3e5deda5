//! OCF agents built into the executable, under the provider `quorate`. `IPaddr` and `Web` let the
//! demo run without extra packages, and are short examples of agents in Rust. `Check`, `Script`
//! and `Notify` run user commands: as a node health check, as a resource, and when a service moves.
//! `HealthCheck` asks whether an application answers.
//!
//! An agent is an applet, that is, a program within the multi-call executable. `argv[1]` is the
//! action, parameters are in the environment, and the exit status is the result.
//!
//! Invalid parameters fail only `start`, `validate-all` and the monitor of a running resource,
//! because a failed stop gets the node fenced.
//!
//! Source: `spec/agents.md` §2.

mod address;
mod announce;
mod arp;
mod check;
mod endpoint;
mod guard;
mod health_check;
mod ipaddr;
mod neighbours;
mod network;
mod notify;
mod own_address;
mod params;
mod probe;
pub(crate) mod processes;
pub(crate) mod rtnetlink;
mod script;
mod shell;
mod statuses;
mod web;

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs, io};

use base::Applet;

use crate::exit_status::{EXIT_REASON_PREFIX, ocf};

pub use address::address_in;
pub use endpoint::Endpoint;
pub use network::{Network, Place};
pub use own_address::OwnAddresses;
pub use params::{Invalid, Params};
pub use statuses::Statuses;

pub const HEALTH_CHECK: &str = "HealthCheck";

/// Where the links to these agents are installed.
const DIR: &str = "lib/ocf/resource.d/quorate";

/// The applets for the agents and for the systemd helper.
pub fn applets() -> Vec<Applet> {
    vec![
        Applet { name: "IPaddr", dir: DIR, run: ipaddr::main },
        Applet { name: "Web", dir: DIR, run: web::main },
        Applet { name: "Check", dir: DIR, run: check::main },
        Applet { name: "HealthCheck", dir: DIR, run: health_check::main },
        Applet { name: "Script", dir: DIR, run: script::main },
        Applet { name: "Notify", dir: DIR, run: notify::main },
        Applet { name: "systemd-unit", dir: "", run: crate::unit::main },
    ]
}

pub const METADATA: [&str; 6] = [
    ipaddr::METADATA,
    web::METADATA,
    check::METADATA,
    script::METADATA,
    notify::METADATA,
    health_check::METADATA,
];

/// Reads an operation meta-attribute that is a duration in milliseconds.
fn meta(name: &str) -> Option<Duration> {
    let text = env::var(format!("OCF_RESKEY_CRM_meta_{name}")).ok()?;
    text.parse().ok().map(Duration::from_millis)
}

/// Checks the parameters of `ocf:quorate:AGENT` as its start does, except for what depends on the
/// node, such as users and interfaces.
pub fn validate(agent: &str, params: &Params) -> Result<(), Invalid> {
    match agent {
        "IPaddr" => address::Settings::parse(params).map(drop),
        "Web" => web::settings(params).map(drop),
        "Check" => check::settings(params).map(drop),
        "HealthCheck" => health_check::settings(params).map(drop),
        "Script" => script::validate(params),
        "Notify" => notify::settings(params).map(drop),
        _ => Ok(()),
    }
}

/// The operation's timeout, less what the agent needs to kill a command and to report.
fn time_for_commands() -> Option<Duration> {
    const MARGIN: Duration = Duration::from_secs(2);
    meta("timeout").map(|time| time.saturating_sub(MARGIN).max(time / 2))
}

/// The file with the parameters that this resource was started with.
fn start_file(agent: &str) -> PathBuf {
    base::paths::RUN.path().join(format!("quorate-started-{agent}-{}", instance()))
}

/// Not fatal if it fails: the file is needed only if the parameters become invalid.
fn record_start(agent: &str, params: &Params) {
    let file = start_file(agent);
    if let Err(error) = params.save(&file) {
        eprintln!("cannot write {}: {error}; check its directory", file.display());
    }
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
