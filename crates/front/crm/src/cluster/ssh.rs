//! Runs a command on another host.

use std::io::IsTerminal;
use std::process::Command;

use crate::programs::{self, Output};

/// Builds an ssh command. It may prompt for a password if stdin is a terminal.
pub(super) fn command(host: &str, line: &str) -> Command {
    admin::ssh::Ssh::new(std::io::stdin().is_terminal()).run(host, line)
}

pub(super) fn ssh(host: &str, line: &str) -> Output {
    programs::decode("ssh", programs::capture(command(host, line), None))
}
