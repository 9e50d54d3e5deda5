//! The command table of the `corosync` level.

use super::Completes::{Node, Nothing, Words};
use super::{Command, Level, command};

pub(super) const COROSYNC: Level = Level {
    name: "corosync",
    help: "Corosync management\n\nShows the engine's state and edits /etc/corosync/corosync.conf on this node. What the engine\nwould not start with is refused. push brings the file to the other nodes, reload makes the\nrunning engines read it.",
    commands: &[
        Command {
            deprecated: &["add_node"],
            ..command("add-node", "ADDRESS [NAME]", "Add a corosync node", &[Nothing])
        },
        Command {
            deprecated: &["del_node"],
            ..command("del-node", "ADDRESS|NAME", "Remove a corosync node", &[Node])
        },
        command("diff", "[--checksum] [NODE...]", "Diffs the corosync configuration", &[Node]),
        command("edit", "", "Edit the corosync configuration", &[]),
        command(
            "get",
            "PATH",
            "Get a corosync configuration value, such as totem.token",
            &[Nothing],
        ),
        command("log", "", "Show the corosync log file", &[]),
        command("pull", "NODE", "Pulls the corosync configuration", &[Node]),
        command("push", "[NODE...]", "Push the corosync configuration", &[Node]),
        command("reload", "", "Reload the corosync configuration", &[]),
        command(
            "set",
            "PATH VALUE",
            "Set a corosync configuration value, such as totem.token",
            &[Nothing],
        ),
        command("show", "", "Display the corosync configuration", &[]),
        command(
            "status",
            "[ring|quorum|qdevice|qnetd]",
            "Display the corosync status",
            &[Words(&["ring", "quorum", "qdevice", "qnetd"])],
        ),
    ],
    levels: &[],
};
