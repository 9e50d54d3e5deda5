//! The command table of the `resource` level.

use super::Completion::{Node, Nothing, Pair, Resource, Words};
use super::{Command, Level, SET_SHOW_DELETE, command};
use crate::commands::{Action, ResourceCmd};

const ONOFF: &[&str] = &["on", "off"];

#[rustfmt::skip]
pub(super) const RESOURCE: Level = Level {
    name: "resource",
    help: "Resource management\n\nStarts, stops and moves resources, and clears their failures.",
    commands: &[
        command("ban", Action::Resource(ResourceCmd::Ban), "RSC [NODE] [LIFETIME] [force]", "Ban a resource from a node", &[Resource, Node]),
        command("cleanup", Action::Resource(ResourceCmd::Cleanup), "[RSC] [NODE] [force]", "Cleanup resource status", &[Resource, Node]),
        Command {
            aliases: &[],
            deprecated: &["unmove", "unmigrate", "unban"],
            ..command(
                "clear",
                Action::Resource(ResourceCmd::Clear),
                "RSC [NODE]",
                "Clear any relocation constraint",
                &[Resource, Node],
            )
        },
        command("constraints", Action::Resource(ResourceCmd::Constraints), "RSC", "Show constraints affecting a resource", &[Resource]),
        command("demote", Action::Resource(ResourceCmd::Demote), "RSC [RSC...]", "Demote a promotable resource", &[Resource]),
        command(
            "failcount",
            Action::Resource(ResourceCmd::Failcount),
            "RSC {set|show|delete} NODE [VALUE [OPERATION [INTERVAL]]]",
            "Manage failcounts",
            &[Resource, Words(SET_SHOW_DELETE), Node],
        ),
        command("locate", Action::Resource(ResourceCmd::Locate), "[RSC...]", "Show the location of resources", &[Resource]),
        command(
            "maintenance",
            Action::Resource(ResourceCmd::Maintenance),
            "RSC [on|off]",
            "Enable/disable per-resource maintenance mode",
            &[Resource, Words(ONOFF)],
        ),
        command("manage", Action::Resource(ResourceCmd::Manage), "RSC [RSC...]", "Put a resource into managed mode", &[Resource]),
        command(
            "meta",
            Action::Resource(ResourceCmd::Meta),
            "RSC {set|show|delete} NAME [VALUE]",
            "Manage a meta attribute",
            &[Resource, Words(SET_SHOW_DELETE), Pair, Nothing],
        ),
        Command {
            deprecated: &["migrate"],
            ..command(
                "move",
                Action::Resource(ResourceCmd::Move),
                "RSC [NODE] [LIFETIME] [force]",
                "Move a resource to another node",
                &[Resource, Node],
            )
        },
        command("operations", Action::Resource(ResourceCmd::Operations), "[RSC] [NODE]", "Show active resource operations", &[Resource, Node]),
        command(
            "param",
            Action::Resource(ResourceCmd::Param),
            "RSC {set|show|delete} NAME [VALUE]",
            "Manage a parameter of a resource",
            &[Resource, Words(SET_SHOW_DELETE), Pair, Nothing],
        ),
        command("promote", Action::Resource(ResourceCmd::Promote), "RSC [RSC...]", "Promote a promotable resource", &[Resource]),
        Command {
            deprecated: &["reprobe"],
            ..command(
                "refresh",
                Action::Resource(ResourceCmd::Refresh),
                "[RSC] [NODE] [force]",
                "Recheck current resource status and drop failure history",
                &[Resource, Node],
            )
        },
        command("restart", Action::Resource(ResourceCmd::Restart), "RSC [RSC...]", "Restart resources", &[Resource]),
        command("scores", Action::Resource(ResourceCmd::Scores), "", "Display resource scores", &[]),
        command(
            "secret",
            Action::Resource(ResourceCmd::Secret),
            "RSC {set|stash|unstash|delete|show|check} NAME [VALUE]",
            "Manage a parameter that is kept out of the CIB",
            &[Resource, Words(&["set", "stash", "unstash", "delete", "show", "check"])],
        ),
        command("start", Action::Resource(ResourceCmd::Start), "RSC [RSC...]", "Start resources", &[Resource]),
        Command { aliases: &["show", "list"],..command("status", Action::Resource(ResourceCmd::Status), "[RSC...]", "Show status of resources", &[Resource]) },
        command("stop", Action::Resource(ResourceCmd::Stop), "RSC [RSC...]", "Stop resources", &[Resource]),
        command(
            "trace",
            Action::Resource(ResourceCmd::Trace),
            "RSC [OPERATION] [INTERVAL] [/FOLDER]",
            "Enable tracing of the resource agent",
            &[Resource, Words(&["start", "stop", "monitor", "promote", "demote"])],
        ),
        command("unmanage", Action::Resource(ResourceCmd::Unmanage), "RSC [RSC...]", "Put a resource into unmanaged mode", &[Resource]),
        command(
            "untrace",
            Action::Resource(ResourceCmd::Untrace),
            "RSC [OPERATION] [INTERVAL]",
            "Disable tracing of the resource agent",
            &[Resource, Words(&["start", "stop", "monitor", "promote", "demote"])],
        ),
        command(
            "utilization",
            Action::Resource(ResourceCmd::Utilization),
            "RSC {set|show|delete} NAME [VALUE]",
            "Manage a utilization attribute",
            &[Resource, Words(SET_SHOW_DELETE), Pair, Nothing],
        ),
    ],
    levels: &[],
};
