//! The command table: each level's commands with their aliases, arguments and help. Dispatch,
//! completion, `ls` and `help` all use it (`spec/crmsh.md` §3).
//!
//! Each row holds a variant of its level's enum, which the level's handler matches exhaustively. A
//! command without an implementation therefore does not compile.

mod cluster;
mod configure;
mod corosync;
mod history;
mod maintenance;
mod node;
mod ra;
mod resource;
mod sbd;
mod shadow;
mod small;

pub(crate) use cluster::CLUSTER;
use configure::CONFIGURE;
use corosync::{COROSYNC, LINK};
use history::HISTORY;
use maintenance::MAINTENANCE;
use node::NODE;
use ra::RA;
use resource::RESOURCE;
use sbd::SBD;
use shadow::{CIB, CIBSTATUS};
use small::{ASSIST, OPTIONS, SCRIPT, SITE, TEMPLATE};

use crate::commands::{Action, CommonCmd, RootCmd};

#[derive(Debug, Clone, Copy)]
pub struct Command {
    pub name: &'static str,
    pub(crate) action: Action,
    /// Other accepted names.
    pub aliases: &'static [&'static str],
    /// Old names that are accepted with a warning.
    pub deprecated: &'static [&'static str],
    /// The argument synopsis.
    pub usage: &'static str,
    /// A one-line description.
    pub help: &'static str,
    /// How to complete each argument. The last entry applies to all further arguments.
    pub completions: &'static [Completion],
}

/// What a word can be completed to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Completion {
    /// No completion.
    Nothing,
    Resource,
    Node,
    /// Any object's id.
    Object,
    /// An agent, `ocf:heartbeat:…`.
    Agent,
    /// An agent class, such as `ocf`.
    Class,
    /// A cluster option.
    Property,
    ResourceDefault,
    OperationDefault,
    /// The name of a node attribute.
    Attribute,
    /// The name of an attribute or parameter of the resource in the first argument.
    Pair,
    /// One of these keywords.
    Words(&'static [&'static str]),
}

/// A group of commands, such as `configure`. Levels form a tree.
#[derive(Debug, Clone, Copy)]
pub struct Level {
    /// Its name; empty for the root.
    pub name: &'static str,
    pub help: &'static str,
    /// Its commands, sorted by name.
    pub commands: &'static [Command],
    /// Names of the sublevels.
    pub levels: &'static [&'static str],
}

const fn command(
    name: &'static str,
    action: Action,
    usage: &'static str,
    help: &'static str,
    completions: &'static [Completion],
) -> Command {
    Command { name, action, aliases: &[], deprecated: &[], usage, help, completions }
}

use Completion::{Nothing, Words};

const SET_SHOW_DELETE: &[&str] = &["set", "show", "delete"];

/// Commands that every level has.
#[rustfmt::skip]
pub const COMMON: &[Command] = &[
    command("cd", Action::Common(CommonCmd::Cd), "[LEVEL|..]", "Navigate the level structure", &[Nothing]),
    Command { aliases: &["h", "?"],..command("help", Action::Common(CommonCmd::Help), "[COMMAND]", "Show help (help topics for list of topics)", &[Nothing]) },
    command("ls", Action::Common(CommonCmd::Ls), "", "List levels and commands", &[]),
    Command { aliases: &["exit", "bye"],..command("quit", Action::Common(CommonCmd::Quit), "", "Exit the interactive shell", &[]) },
    Command { aliases: &["end", "back", ".."],..command("up", Action::Common(CommonCmd::Up), "", "Go back to previous level", &[]) },
];

#[rustfmt::skip]
pub const ROOT: Level = Level {
    name: "",
    help: "The crm shell: configure, manage and troubleshoot a cluster.",
    commands: &[
        command(
            "report",
            Action::Root(RootCmd::Report),
            "[-f TIME] [-t TIME] [-n NODES] [-u USER] [-X OPTIONS] [-E FILE]... [-p REGEX] [-L REGEX]\n        [-SMdZQ] [DEST]",
            "Collect logs and configuration for troubleshooting",
            &[Nothing],
        ),
        command(
            "status",
            Action::Root(RootCmd::Status),
            "[full|bynode|inactive|ops|timing|failcounts|verbose|quiet|html|xml|simple|tickets|noheaders|detail|brief|problems]...\n        [OPTION OF crm_mon]...",
            "Cluster status",
            &[Words(&[
                "brief",
                "bynode",
                "detail",
                "failcounts",
                "full",
                "html",
                "inactive",
                "noheaders",
                "ops",
                "problems",
                "quiet",
                "simple",
                "tickets",
                "timing",
                "verbose",
                "xml",
            ])],
        ),
        command("verify", Action::Root(RootCmd::Verify), "[scores]", "Verify cluster status", &[Words(&["scores"])]),
    ],
    levels: &[
        "cib",
        "cibstatus",
        "cluster",
        "configure",
        "corosync",
        "history",
        "maintenance",
        "node",
        "options",
        "ra",
        "resource",
        "sbd",
        "script",
        "site",
    ],
};

/// The level that prints the last incident when it is entered.
pub const HISTORY_NAME: &str = HISTORY.name;

pub const ALL: [&Level; 18] = [
    &ASSIST,
    &CIB,
    &CIBSTATUS,
    &CLUSTER,
    &CONFIGURE,
    &COROSYNC,
    &HISTORY,
    &LINK,
    &MAINTENANCE,
    &NODE,
    &OPTIONS,
    &RA,
    &RESOURCE,
    &SBD,
    &SCRIPT,
    &SITE,
    &TEMPLATE,
    &ROOT,
];

pub fn level(name: &str) -> Option<&'static Level> {
    ALL.into_iter().find(|level| level.name == name)
}

/// The alternative to suggest for an unsupported crmsh command.
pub fn alternative(level: &Level, word: &str) -> Option<&'static str> {
    if level.name == CLUSTER.name { cluster::alternative(word) } else { None }
}

/// The result of looking up a word in a level.
#[derive(Debug, Clone, Copy)]
pub enum Found {
    /// A command, and the deprecated alias if one was used.
    Command(&'static Command, Option<&'static str>),
    Level(&'static Level),
}

/// Whether `word` begins like `name`, and has only letters of it, in their order: `cfg`.
fn is_shorthand(word: &str, name: &str) -> bool {
    let mut letters = name.chars();
    word.chars().next() == name.chars().next() && word.chars().all(|c| letters.any(|it| it == c))
}

/// Looks a word up: exact name, alias, then a prefix or shorthand that fits only one name.
pub fn find(level: &'static Level, word: &str) -> Option<Found> {
    let commands = || level.commands.iter().chain(COMMON);
    if let Some(command) = commands().find(|c| c.name == word || c.aliases.contains(&word)) {
        return Some(Found::Command(command, None));
    }
    if let Some(name) = level.levels.iter().find(|name| **name == word) {
        return self::level(name).map(Found::Level);
    }
    let deprecated =
        commands().find_map(|c| c.deprecated.iter().find(|old| **old == word).map(|old| (c, *old)));
    if let Some((command, old)) = deprecated {
        return Some(Found::Command(command, Some(old)));
    }
    if word.is_empty() {
        return None;
    }
    // Scripts write hyphens and underscores for each other.
    let plain = |name: &str| name.replace('_', "-");
    let only = |fits: &dyn Fn(&str) -> bool| {
        let names = commands().map(|c| c.name).chain(level.levels.iter().copied());
        let mut names = names.filter(|name| fits(&plain(name)));
        names.next().filter(|_| names.next().is_none())
    };
    let word = plain(word);
    let name = only(&|name| name == word)
        .or_else(|| only(&|name| name.starts_with(&word)))
        .or_else(|| only(&|name| is_shorthand(&word, name)))?;
    find(level, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name_of(level: &'static Level, word: &str) -> Option<String> {
        find(level, word).map(|found| match found {
            Found::Command(command, None) => command.name.to_owned(),
            Found::Command(command, Some(old)) => format!("{old}>{}", command.name),
            Found::Level(level) => format!("{}/", level.name),
        })
    }

    #[test]
    fn words_are_looked_up_by_name_alias_and_unique_prefix() {
        let resource = level("resource").unwrap();
        for (level, word, found) in [
            (&ROOT, "configure", Some("configure/")),
            (&ROOT, "conf", Some("configure/")),
            (&ROOT, "st", Some("status")),
            (&ROOT, "r", None),
            (&ROOT, "cfg", Some("configure/")),
            (resource, "stp", Some("stop")),
            (resource, "sat", None),
            (resource, "top", None),
            (level("options").unwrap(), "sort_elements", Some("sort-elements")),
            (&ROOT, "exit", Some("quit")),
            (&ROOT, "nosuch", None),
            (resource, "migrate", Some("migrate>move")),
            (resource, "unmigrate", Some("unmigrate>clear")),
            (resource, "show", Some("status")),
            (resource, "sta", None),
            (resource, "resta", Some("restart")),
            (level("configure").unwrap(), "get-property", Some("get_property")),
            (level("configure").unwrap(), "no-such", None),
        ] {
            assert_eq!(name_of(level, word).as_deref(), found, "{word}");
        }
    }

    #[test]
    fn commands_are_sorted_for_listing() {
        for level in ALL {
            assert!(level.commands.is_sorted_by_key(|command| command.name), "{}", level.name);
        }
    }
}
