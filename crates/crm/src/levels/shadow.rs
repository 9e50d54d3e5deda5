//! The command tables of the `cib` and `cibstatus` levels.

use super::Completion::{Node, Nothing, Resource, Words};
use super::{Level, command};
use crate::commands::{Action, CibCmd, CibstatusCmd};

pub const CIB: Level = Level {
    name: "cib",
    help: "Shadow CIBs\n\nA shadow CIB is a copy of the configuration to try things on. While one is in use, every level\nworks on it, and the cluster does not notice until it is committed.",
    commands: &[
        command(
            "commit",
            Action::Cib(CibCmd::Commit),
            "[NAME]",
            "Make a shadow CIB the cluster's configuration",
            &[Nothing],
        ),
        command("delete", Action::Cib(CibCmd::Delete), "NAME", "Delete a shadow CIB", &[Nothing]),
        command(
            "diff",
            Action::Cib(CibCmd::Diff),
            "",
            "Differences between the cluster and the shadow CIB in use",
            &[],
        ),
        command(
            "import",
            Action::Cib(CibCmd::Import),
            "{FILE|NUMBER} [NAME]",
            "Make a shadow CIB of a scheduler's input",
            &[Nothing],
        ),
        command("list", Action::Cib(CibCmd::List), "", "List shadow CIBs", &[]),
        command(
            "new",
            Action::Cib(CibCmd::New),
            "[NAME] [withstatus] [force] [empty]",
            "Create a shadow CIB and use it",
            &[Nothing, Words(&["withstatus", "force", "empty"])],
        ),
        command(
            "reset",
            Action::Cib(CibCmd::Reset),
            "NAME",
            "Copy the cluster's configuration to a shadow CIB",
            &[Nothing],
        ),
        command(
            "use",
            Action::Cib(CibCmd::Use),
            "[NAME|live] [withstatus]",
            "Work on a shadow CIB, or on the cluster again",
            &[Words(&["live"]), Words(&["withstatus"])],
        ),
    ],
    levels: &["cibstatus"],
};

pub const CIBSTATUS: Level = Level {
    name: "cibstatus",
    help: "What if\n\nA made-up state of nodes, operations, quorum and tickets, which simulate, run and configure ptest\nbegin with. It never reaches the cluster.",
    commands: &[
        command(
            "load",
            Action::Cibstatus(CibstatusCmd::Load),
            "{FILE|shadow:NAME|live}",
            "Begin with another state",
            &[Words(&["live"])],
        ),
        command(
            "node",
            Action::Cibstatus(CibstatusCmd::Node),
            "NODE {online|offline|unclean}",
            "Suppose that a node is there, or away, or fails",
            &[Node, Words(&["online", "offline", "unclean"])],
        ),
        command(
            "op",
            Action::Cibstatus(CibstatusCmd::Op),
            "OPERATION[:INTERVAL] RSC EXIT [STATUS] [NODE]",
            "Suppose that an operation ended so",
            &[
                Words(&["start", "stop", "monitor", "promote", "demote", "probe"]),
                Resource,
                Words(&["success", "not_running", "error"]),
                Words(&["done", "timeout", "error"]),
                Node,
            ],
        ),
        command(
            "origin",
            Action::Cibstatus(CibstatusCmd::Origin),
            "",
            "Tell where the state comes from",
            &[],
        ),
        command(
            "quorum",
            Action::Cibstatus(CibstatusCmd::Quorum),
            "BOOL",
            "Suppose that there is quorum, or none",
            &[Words(&["true", "false"])],
        ),
        command(
            "run",
            Action::Cibstatus(CibstatusCmd::Run),
            "[nograph] [v...] [scores] [utilization]",
            "Show what the cluster would do",
            &[Words(&["scores", "utilization"])],
        ),
        command(
            "save",
            Action::Cibstatus(CibstatusCmd::Save),
            "[FILE|shadow:NAME]",
            "Save the made-up state",
            &[Nothing],
        ),
        command(
            "show",
            Action::Cibstatus(CibstatusCmd::Show),
            "[changed]",
            "Show the state, or what was made up",
            &[Words(&["changed"])],
        ),
        command(
            "simulate",
            Action::Cibstatus(CibstatusCmd::Simulate),
            "[nograph] [v...] [scores] [utilization]",
            "As run, and what would come of it",
            &[Words(&["scores", "utilization"])],
        ),
        command(
            "ticket",
            Action::Cibstatus(CibstatusCmd::Ticket),
            "TICKET {grant|revoke|standby|activate}",
            "Suppose that a ticket is granted or gone",
            &[Nothing, Words(&["grant", "revoke", "standby", "activate"])],
        ),
    ],
    levels: &[],
};
