//! Runs a command on another host.

use std::io::IsTerminal;

use admin::ssh::{Ssh, Streams};

use crate::captured::Output;

/// ssh may prompt for a password if stdin is a terminal.
pub(super) fn raw(host: &str, line: &str) -> Result<std::process::Output, programs::Error> {
    Ssh::new(std::io::stdin().is_terminal()).run(host, line, Streams::Captured)
}

pub(super) fn ssh(host: &str, line: &str) -> Output {
    Output::of(raw(host, line))
}

/// The line to run on `[USER@]HOST` for a command that needs root.
pub(super) fn as_root(host: &str, line: &str) -> String {
    match host.rsplit_once('@') {
        Some((user, _)) if user != "root" => format!("sudo -n {line}"),
        _ => line.to_owned(),
    }
}
