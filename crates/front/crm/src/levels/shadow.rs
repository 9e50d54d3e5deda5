//! The command tables of the `cib` and `cibstatus` levels.

use super::Completion::{Node, Nothing, Resource, Words};
use super::{Level, command};
use crate::commands::{Action, CibCmd, CibstatusCmd};

#[rustfmt::skip]
pub const CIB: Level = Level {
    name: "cib",
    help: "Shadow CIBs\n\nA shadow CIB is a copy of the configuration for testing changes. While one is in use, every level\nworks on it, and the cluster is unaffected until it is committed.",
    commands: &[
        command("commit", Action::Cib(CibCmd::Commit), "[NAME]", "Replace the live configuration with a shadow CIB", &[Nothing]),
        command("delete", Action::Cib(CibCmd::Delete), "NAME", "Delete a shadow CIB", &[Nothing]),
        command("diff", Action::Cib(CibCmd::Diff), "", "Compare the live CIB with the shadow CIB in use", &[]),
        command("import", Action::Cib(CibCmd::Import), "{FILE|NUMBER} [NAME]", "Create a shadow CIB from a scheduler input", &[Nothing]),
        command("list", Action::Cib(CibCmd::List), "", "List shadow CIBs", &[]),
        command(
            "new",
            Action::Cib(CibCmd::New),
            "[NAME] [withstatus] [force] [empty]",
            "Create a shadow CIB and use it",
            &[Nothing, Words(&["withstatus", "force", "empty"])],
        ),
        command("reset", Action::Cib(CibCmd::Reset), "NAME", "Copy the cluster's configuration to a shadow CIB", &[Nothing]),
        command(
            "use",
            Action::Cib(CibCmd::Use),
            "[NAME|live] [withstatus]",
            "Switch to a shadow CIB or the live CIB",
            &[Words(&["live"]), Words(&["withstatus"])],
        ),
    ],
    levels: &["cibstatus"],
};

#[rustfmt::skip]
pub const CIBSTATUS: Level = Level {
    name: "cibstatus",
    help: "Simulated status\n\nEdits a simulated status of nodes, operations, quorum and tickets, as input for simulate, run\nand configure ptest. It never changes the cluster.",
    commands: &[
        command("load", Action::Cibstatus(CibstatusCmd::Load), "{FILE|shadow:NAME|live}", "Load the status from a file or CIB", &[Words(&["live"])]),
        command(
            "node",
            Action::Cibstatus(CibstatusCmd::Node),
            "NODE {online|offline|unclean}",
            "Simulate a node's state",
            &[Node, Words(&["online", "offline", "unclean"])],
        ),
        command(
            "op",
            Action::Cibstatus(CibstatusCmd::Op),
            "OPERATION[:INTERVAL] RSC EXIT [STATUS] [NODE]",
            "Simulate the result of an operation",
            &[
                Words(&["start", "stop", "monitor", "promote", "demote", "probe"]),
                Resource,
                Words(&["success", "not_running", "error"]),
                Words(&["done", "timeout", "error"]),
                Node,
            ],
        ),
        command("origin", Action::Cibstatus(CibstatusCmd::Origin), "", "Show where the status was loaded from", &[]),
        command("quorum", Action::Cibstatus(CibstatusCmd::Quorum), "BOOL", "Simulate having or losing quorum", &[Words(&["true", "false"])]),
        command(
            "run",
            Action::Cibstatus(CibstatusCmd::Run),
            "[nograph] [v...] [scores] [utilization]",
            "Show what the cluster would do",
            &[Words(&["scores", "utilization"])],
        ),
        command("save", Action::Cibstatus(CibstatusCmd::Save), "[FILE|shadow:NAME]", "Save the simulated status", &[Nothing]),
        command("show", Action::Cibstatus(CibstatusCmd::Show), "[changed]", "Show the simulated status, or only the changes", &[Words(&["changed"])]),
        command(
            "simulate",
            Action::Cibstatus(CibstatusCmd::Simulate),
            "[nograph] [v...] [scores] [utilization]",
            "Like run, but also show the resulting status",
            &[Words(&["scores", "utilization"])],
        ),
        command(
            "ticket",
            Action::Cibstatus(CibstatusCmd::Ticket),
            "TICKET {grant|revoke|standby|activate}",
            "Simulate a ticket's state",
            &[Nothing, Words(&["grant", "revoke", "standby", "activate"])],
        ),
    ],
    levels: &[],
};
