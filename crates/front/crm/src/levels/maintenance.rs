//! The command table of the `maintenance` level.

use super::Completion::{Resource, Words};
use super::{Level, command};
use crate::commands::{Action, MaintenanceCmd};

#[rustfmt::skip]
pub(super) const MAINTENANCE: Level = Level {
    name: "maintenance",
    help: "Maintenance\n\nIn maintenance mode, the cluster does not start, stop or monitor the affected resources.",
    commands: &[
        command(
            "action",
            Action::Maintenance(MaintenanceCmd::Action),
            "RSC ACTION [ssh]",
            "Run an agent action directly; with ssh, on all nodes",
            &[Resource, Words(&["monitor", "start", "stop", "promote", "demote"]), Words(&["ssh"])],
        ),
        command("off", Action::Maintenance(MaintenanceCmd::Off), "[RSC]", "Disable maintenance mode for a resource or the cluster", &[Resource]),
        command("on", Action::Maintenance(MaintenanceCmd::On), "[RSC]", "Enable maintenance mode for a resource or the cluster", &[Resource]),
    ],
    levels: &[],
};
