//! The command table of the `corosync` level.

use super::Completion::{Node, Nothing, Words};
use super::{Command, Level, command};
use crate::commands::{Action, CorosyncCmd, LinkCmd};

#[rustfmt::skip]
pub(super) const COROSYNC: Level = Level {
    name: "corosync",
    help: "Corosync management\n\nShows corosync's status and edits /etc/corosync/corosync.conf on this node. Invalid changes\nare rejected. Use push to copy the file to the other nodes, then reload to apply it.",
    commands: &[
        Command {
            deprecated: &["add_node"],
            ..command(
                "add-node",
                Action::Corosync(CorosyncCmd::AddNode),
                "ADDRESS [NAME]",
                "Add a corosync node",
                &[Nothing],
            )
        },
        Command { deprecated: &["del_node"],..command("del-node", Action::Corosync(CorosyncCmd::DelNode), "ADDRESS|NAME", "Remove a corosync node", &[Node]) },
        command("diff", Action::Corosync(CorosyncCmd::Diff), "[--checksum] [NODE...]", "Diffs the corosync configuration", &[Node]),
        command("edit", Action::Corosync(CorosyncCmd::Edit), "", "Edit the corosync configuration", &[]),
        command("get", Action::Corosync(CorosyncCmd::Get), "PATH", "Get a corosync configuration value, such as totem.token", &[Nothing]),
        command("log", Action::Corosync(CorosyncCmd::Log), "", "Show the corosync log file", &[]),
        command("pull", Action::Corosync(CorosyncCmd::Pull), "NODE", "Pulls the corosync configuration", &[Node]),
        command("push", Action::Corosync(CorosyncCmd::Push), "[NODE...]", "Push the corosync configuration", &[Node]),
        command("reload", Action::Corosync(CorosyncCmd::Reload), "", "Reload the corosync configuration", &[]),
        command("set", Action::Corosync(CorosyncCmd::Set), "PATH VALUE", "Set a corosync configuration value, such as totem.token", &[Nothing]),
        command("show", Action::Corosync(CorosyncCmd::Show), "", "Display the corosync configuration", &[]),
        command(
            "status",
            Action::Corosync(CorosyncCmd::Status),
            "[ring|quorum|qdevice|qnetd|cpg]",
            "Display the corosync status",
            &[Words(&["ring", "quorum", "qdevice", "qnetd", "cpg"])],
        ),
    ],
    levels: &["link"],
};

#[rustfmt::skip]
pub(super) const LINK: Level = Level {
    name: "link",
    help: "Links between the nodes (knet)\n\nChanges corosync.conf on all nodes, which must be running, and applies it. The options are\nmcastport, knet_link_priority, knet_ping_interval, knet_ping_timeout, knet_ping_precision,\nknet_pong_count and knet_transport.",
    commands: &[
        command("add", Action::Link(LinkCmd::Add), "NODE=ADDRESS... [options NAME=VALUE...]", "Add a link, with an address for each node", &[Nothing]),
        command("remove", Action::Link(LinkCmd::Remove), "NUMBER", "Remove a link, if another one connects the nodes", &[Nothing]),
        command("show", Action::Link(LinkCmd::Show), "", "List the links with their addresses and options", &[]),
        command("update", Action::Link(LinkCmd::Update), "NUMBER [NODE=ADDRESS...] [options NAME=[VALUE]...]", "Change addresses or options of a link; NAME= removes an option", &[Nothing]),
    ],
    levels: &[],
};
