//! The command table of the `ra` level.

use super::Completion::{Agent, Class, Nothing};
use super::{Command, Level, command};
use crate::commands::{Action, RaCmd};

#[rustfmt::skip]
pub(super) const RA: Level = Level {
    name: "ra",
    help: "Resource Agents (RA) lists and documentation",
    commands: &[
        command("classes", Action::Ra(RaCmd::Classes), "", "List classes and providers", &[]),
        Command { aliases: &["meta"],..command("info", Action::Ra(RaCmd::Info), "[CLASS:[PROVIDER:]]TYPE", "Show meta data for a RA", &[Agent]) },
        command("list", Action::Ra(RaCmd::List), "CLASS [PROVIDER]", "List RA for a class (and provider)", &[Class, Nothing]),
        command("providers", Action::Ra(RaCmd::Providers), "TYPE [CLASS]", "Show providers for a RA and a class", &[Nothing, Class]),
        command("validate", Action::Ra(RaCmd::Validate), "[CLASS:[PROVIDER:]]TYPE [NAME=VALUE...]", "Validate parameters with an agent", &[Agent, Nothing]),
    ],
    levels: &[],
};
