//! The command table of the `history` level.

use super::Completion::{Node, Nothing, Resource, Words};
use super::{Command, Level, command};
use crate::commands::{Action, HistoryCmd, HistoryPage};

pub const HISTORY: Level = Level {
    name: "history",
    help: "Cluster history\n\nWhat happened, from what the nodes kept (the scheduler's inputs and logs), or from a report.\nEntering the level tells the last incident.\n\nPE names a transition: its input (pe-input-45), its number (45), or 0 for the last one, -1 for\nthe one before it.",
    commands: &[
        command(
            "detail",
            Action::History(HistoryCmd::Detail),
            "{0|1}",
            "Show less important lines, too",
            &[Words(&["0", "1"])],
        ),
        command(
            "diff",
            Action::History(HistoryCmd::Page(HistoryPage::Diff)),
            "PE PE [status] [html]",
            "Differences between two moments",
            &[Nothing, Nothing, Words(&["status", "html"])],
        ),
        command(
            "events",
            Action::History(HistoryCmd::Events),
            "",
            "Show errors of all logs; with detail 1 also warnings",
            &[],
        ),
        command(
            "exclude",
            Action::History(HistoryCmd::Exclude),
            "[REGEX|clear]",
            "Leave lines out of all logs",
            &[Words(&["clear"])],
        ),
        command(
            "graph",
            Action::History(HistoryCmd::Page(HistoryPage::Graph)),
            "PE [dot [FILE [FORMAT]]]",
            "Draw the configuration of a moment",
            &[Nothing, Words(&["dot"]), Nothing],
        ),
        command(
            "incident",
            Action::History(HistoryCmd::Incident),
            "",
            "Tell the last incident: what failed, what was done and why",
            &[],
        ),
        command(
            "info",
            Action::History(HistoryCmd::Page(HistoryPage::Info)),
            "",
            "Tell what is looked at: time, nodes, resources, transitions",
            &[],
        ),
        command(
            "latest",
            Action::History(HistoryCmd::Page(HistoryPage::Latest)),
            "",
            "Wait until the cluster is idle and show the last transition",
            &[],
        ),
        Command {
            aliases: &["timeframe"],
            ..command(
                "limit",
                Action::History(HistoryCmd::Limit),
                "[FROM [TO]]",
                "Look at another time span",
                &[Nothing],
            )
        },
        command(
            "log",
            Action::History(HistoryCmd::Log),
            "[NODE...]",
            "Show the logs of nodes, merged by time",
            &[Node],
        ),
        command(
            "node",
            Action::History(HistoryCmd::Node),
            "NODE [NODE...]",
            "Show what became of nodes",
            &[Node],
        ),
        command(
            "peinputs",
            Action::History(HistoryCmd::Page(HistoryPage::Peinputs)),
            "[N|FROM:TO...] [v]",
            "List the scheduler's inputs",
            &[Nothing],
        ),
        command(
            "refresh",
            Action::History(HistoryCmd::Refresh),
            "[force]",
            "Ask all nodes again",
            &[Words(&["force"])],
        ),
        command(
            "resource",
            Action::History(HistoryCmd::Resource),
            "RSC [RSC...]",
            "Show what was done to resources",
            &[Resource],
        ),
        command(
            "session",
            Action::History(HistoryCmd::Session),
            "[{save|load|delete} NAME | pack [NAME] | update | list]",
            "Keep what is looked at under a name",
            &[Words(&["save", "load", "delete", "pack", "update", "list"]), Nothing],
        ),
        command(
            "setnodes",
            Action::History(HistoryCmd::Setnodes),
            "NODE [NODE...]",
            "Look at these nodes alone",
            &[Node],
        ),
        command(
            "show",
            Action::History(HistoryCmd::Page(HistoryPage::Show)),
            "PE [status]",
            "Show the configuration, or the state, of a moment",
            &[Nothing, Words(&["status"])],
        ),
        command(
            "source",
            Action::History(HistoryCmd::Source),
            "[live|FOLDER|FILE]",
            "Look at a report, or at the cluster",
            &[Words(&["live"])],
        ),
        command(
            "transition",
            Action::History(HistoryCmd::Page(HistoryPage::Transition)),
            "[PE] [nograph] [v...] [scores] [actions] [utilization]\n    transition {log|tags|showdot} PE\n    transition save PE [NAME]",
            "Show a transition: what was decided and done",
            &[Words(&["log", "save", "showdot", "tags"]), Nothing],
        ),
        command(
            "transitions",
            Action::History(HistoryCmd::Page(HistoryPage::Transitions)),
            "",
            "List transitions",
            &[],
        ),
        command(
            "wdiff",
            Action::History(HistoryCmd::Page(HistoryPage::Wdiff)),
            "PE PE [status]",
            "Differences between two moments, word by word",
            &[Nothing, Nothing, Words(&["status"])],
        ),
    ],
    levels: &[],
};
