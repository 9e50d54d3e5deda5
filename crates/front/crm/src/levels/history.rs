//! The command table of the `history` level.

use super::Completion::{Node, Nothing, Resource, Words};
use super::{Command, Level, command};
use crate::commands::{Action, HistoryCmd, HistoryPage};

#[rustfmt::skip]
pub const HISTORY: Level = Level {
    name: "history",
    help: "Cluster history\n\nExamines past events, using the nodes' logs and scheduler inputs, or a report.\nEntering the level shows the last incident.\n\nPE names a transition: its input (pe-input-45), its number (45), or 0 for the last one, -1 for\nthe one before it.",
    commands: &[
        command("detail", Action::History(HistoryCmd::Detail), "{0|1}", "With 1, also show routine log lines, such as successful monitors", &[Words(&["0", "1"])]),
        command(
            "diff",
            Action::History(HistoryCmd::Page(HistoryPage::Diff)),
            "PE PE [status] [html]",
            "Compare the CIB at two transitions",
            &[Nothing, Nothing, Words(&["status", "html"])],
        ),
        command("events", Action::History(HistoryCmd::Events), "", "Show errors from all logs; after `detail 1`, also warnings", &[]),
        command("exclude", Action::History(HistoryCmd::Exclude), "[REGEX|clear]", "Hide matching log lines", &[Words(&["clear"])]),
        command(
            "graph",
            Action::History(HistoryCmd::Page(HistoryPage::Graph)),
            "PE [dot [FILE [FORMAT]]]",
            "Draw the configuration at a transition",
            &[Nothing, Words(&["dot"]), Nothing],
        ),
        command("incident", Action::History(HistoryCmd::Incident), "", "Show the last incident: what failed, what was done and why", &[]),
        command("info", Action::History(HistoryCmd::Page(HistoryPage::Info)), "", "Summarize the history: period, nodes, resources, transitions", &[]),
        command("latest", Action::History(HistoryCmd::Page(HistoryPage::Latest)), "", "Wait until the cluster is idle and show the last transition", &[]),
        Command { aliases: &["timeframe"],..command("limit", Action::History(HistoryCmd::Limit), "[FROM [TO]]", "Set the period to examine", &[Nothing]) },
        command("log", Action::History(HistoryCmd::Log), "[NODE...]", "Show the logs of nodes, merged by time", &[Node]),
        command("node", Action::History(HistoryCmd::Node), "NODE [NODE...]", "Show node events", &[Node]),
        command("peinputs", Action::History(HistoryCmd::Page(HistoryPage::Peinputs)), "[N|FROM:TO...] [v]", "List the scheduler's inputs", &[Nothing]),
        command("refresh", Action::History(HistoryCmd::Refresh), "[force]", "Fetch the history from all nodes again", &[Words(&["force"])]),
        command("resource", Action::History(HistoryCmd::Resource), "RSC [RSC...]", "Show resource events", &[Resource]),
        command(
            "session",
            Action::History(HistoryCmd::Session),
            "[{save|load|delete} NAME | pack [NAME] | update | list]",
            "Save or restore the history's source and filters",
            &[Words(&["save", "load", "delete", "pack", "update", "list"]), Nothing],
        ),
        command("setnodes", Action::History(HistoryCmd::Setnodes), "NODE [NODE...]", "Limit the history to these nodes", &[Node]),
        command(
            "show",
            Action::History(HistoryCmd::Page(HistoryPage::Show)),
            "PE [status]",
            "Show the configuration or status at a transition",
            &[Nothing, Words(&["status"])],
        ),
        command("source", Action::History(HistoryCmd::Source), "[live|FOLDER|FILE]", "Read the history from a report or the live cluster", &[Words(&["live"])]),
        command(
            "transition",
            Action::History(HistoryCmd::Page(HistoryPage::Transition)),
            "[PE] [nograph] [v...] [scores] [actions] [utilization]\n    transition {log|tags|showdot} PE\n    transition save PE [NAME]",
            "Show a transition: what was decided and done",
            &[Words(&["log", "save", "showdot", "tags"]), Nothing],
        ),
        command("transitions", Action::History(HistoryCmd::Page(HistoryPage::Transitions)), "", "List transitions", &[]),
        command(
            "wdiff",
            Action::History(HistoryCmd::Page(HistoryPage::Wdiff)),
            "PE PE [status]",
            "Compare the CIB at two transitions, word by word",
            &[Nothing, Nothing, Words(&["status"])],
        ),
    ],
    levels: &[],
};
