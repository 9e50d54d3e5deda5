//! The command table of the `history` level.

use super::Completes::{Node, Nothing, Resource, Words};
use super::{Command, Level, command};

pub const HISTORY: Level = Level {
    name: "history",
    help: "Cluster history\n\nWhat happened, from what the nodes kept (the scheduler's inputs and logs), or from a report.\nEntering the level tells the last incident.\n\nPE names a transition: its input (pe-input-45), its number (45), or 0 for the last one, -1 for\nthe one before it.",
    commands: &[
        command("detail", "{0|1}", "Show less important lines, too", &[Words(&["0", "1"])]),
        command(
            "diff",
            "PE PE [status] [html]",
            "Differences between two moments",
            &[Nothing, Nothing, Words(&["status", "html"])],
        ),
        command("events", "", "Show errors of all logs; with detail 1 also warnings", &[]),
        command("exclude", "[REGEX|clear]", "Leave lines out of all logs", &[Words(&["clear"])]),
        command(
            "graph",
            "PE [dot [FILE [FORMAT]]]",
            "Draw the configuration of a moment",
            &[Nothing, Words(&["dot"]), Nothing],
        ),
        command("incident", "", "Tell the last incident: what failed, what was done and why", &[]),
        command("info", "", "Tell what is looked at: time, nodes, resources, transitions", &[]),
        command("latest", "", "Wait until the cluster is idle and show the last transition", &[]),
        Command {
            aliases: &["timeframe"],
            ..command("limit", "[FROM [TO]]", "Look at another time span", &[Nothing])
        },
        command("log", "[NODE...]", "Show the logs of nodes, merged by time", &[Node]),
        command("node", "NODE [NODE...]", "Show what became of nodes", &[Node]),
        command("peinputs", "[N|FROM:TO...] [v]", "List the scheduler's inputs", &[Nothing]),
        command("refresh", "[force]", "Ask all nodes again", &[Words(&["force"])]),
        command("resource", "RSC [RSC...]", "Show what was done to resources", &[Resource]),
        command(
            "session",
            "[{save|load|delete} NAME | pack [NAME] | update | list]",
            "Keep what is looked at under a name",
            &[Words(&["save", "load", "delete", "pack", "update", "list"]), Nothing],
        ),
        command("setnodes", "NODE [NODE...]", "Look at these nodes alone", &[Node]),
        command(
            "show",
            "PE [status]",
            "Show the configuration, or the state, of a moment",
            &[Nothing, Words(&["status"])],
        ),
        command(
            "source",
            "[live|FOLDER|FILE]",
            "Look at a report, or at the cluster",
            &[Words(&["live"])],
        ),
        command(
            "transition",
            "[PE] [nograph] [v...] [scores] [actions] [utilization]\n    transition {log|tags|showdot} PE\n    transition save PE [NAME]",
            "Show a transition: what was decided and done",
            &[Words(&["log", "save", "showdot", "tags"]), Nothing],
        ),
        command("transitions", "", "List transitions", &[]),
        command(
            "wdiff",
            "PE PE [status]",
            "Differences between two moments, word by word",
            &[Nothing, Nothing, Words(&["status"])],
        ),
    ],
    levels: &[],
};
