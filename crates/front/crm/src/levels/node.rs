//! The command table of the `node` level.

use super::Completion::{Attribute, Node, Nothing, Words};
use super::{Command, Level, SET_SHOW_DELETE, command};
use crate::commands::{Action, NodeCmd};

#[rustfmt::skip]
pub(super) const NODE: Level = Level {
    name: "node",
    help: "Node management\n\nShows nodes and manages their state and attributes.",
    commands: &[
        command(
            "attribute",
            Action::Node(NodeCmd::Attribute),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage attributes",
            &[Node, Words(SET_SHOW_DELETE), Attribute, Nothing],
        ),
        command("clearstate", Action::Node(NodeCmd::Clearstate), "[NODE]", "Clean up an online node, or confirm that an offline node is powered off", &[Node]),
        command("delete", Action::Node(NodeCmd::Delete), "NODE", "Remove a node that has left the cluster permanently", &[Node]),
        command("fence", Action::Node(NodeCmd::Fence), "NODE", "Fence (reboot) a node", &[Node]),
        command("maintenance", Action::Node(NodeCmd::Maintenance), "[NODE [on|off]]", "Put node into maintenance mode", &[Node, Words(&["on", "off"])]),
        command("online", Action::Node(NodeCmd::Online), "[--all | NODE...]", "Set node online", &[Node]),
        command("ready", Action::Node(NodeCmd::Ready), "[NODE]", "Put node into ready mode (end maintenance mode)", &[Node]),
        command("server", Action::Node(NodeCmd::Server), "[NODE...]", "Show the host names of nodes", &[Node]),
        Command { aliases: &["list", "status"],..command("show", Action::Node(NodeCmd::Show), "[NODE]", "Show node", &[Node]) },
        command("standby", Action::Node(NodeCmd::Standby), "[--all | NODE...] [LIFETIME]", "Put node into standby", &[Node, Words(&["reboot", "forever"])]),
        command(
            "status-attr",
            Action::Node(NodeCmd::StatusAttr),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage status attributes",
            &[Node, Words(SET_SHOW_DELETE), Attribute, Nothing],
        ),
        command(
            "utilization",
            Action::Node(NodeCmd::Utilization),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage utilization attributes",
            &[Node, Words(SET_SHOW_DELETE), Attribute, Nothing],
        ),
    ],
    levels: &[],
};
