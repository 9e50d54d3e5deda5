//! The command table: each level's commands with their aliases, arguments and help. Dispatch,
//! completion, `ls` and `help` all use it (`spec/crmsh.md` §3).
//!
//! Each row holds a variant of its level's enum, which the level's handler matches exhaustively. A
//! command without an implementation therefore does not compile.

mod cluster;
mod corosync;
mod history;
mod shadow;
mod small;

pub(crate) use cluster::CLUSTER;
use corosync::COROSYNC;
use history::HISTORY;
use shadow::{CIB, CIBSTATUS};
use small::{ASSIST, OPTIONS, SCRIPT, SITE, TEMPLATE};

use crate::commands::{
    Action, CommonCmd, ConfigureCmd, MaintenanceCmd, NodeCmd, RaCmd, ResourceCmd, RootCmd,
};
use crate::grammar::Keyword;

/// One command of a level.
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
    /// A resource's id.
    Resource,
    /// A node's name.
    Node,
    /// Any object's id.
    Object,
    /// An agent, `ocf:heartbeat:…`.
    Agent,
    /// A class of agents.
    Class,
    /// A cluster option.
    Property,
    /// A default for resources.
    ResourceDefault,
    /// A default for operations.
    OperationDefault,
    /// The name of a node attribute.
    Attribute,
    /// The name of an attribute or parameter of the resource in the first argument.
    Pair,
    /// One of these words.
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

/// A `configure` command that defines an object.
const fn definition(
    name: &'static str,
    keyword: Keyword,
    usage: &'static str,
    help: &'static str,
    completions: &'static [Completion],
) -> Command {
    command(name, Action::Configure(ConfigureCmd::Define(keyword)), usage, help, completions)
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

use Completion::{
    Agent, Attribute, Class, Node, Nothing, Object, OperationDefault, Pair, Property, Resource,
    ResourceDefault, Words,
};

const ONOFF: &[&str] = &["on", "off"];
const SETOPS: &[&str] = &["set", "show", "delete"];

/// Commands that every level has.
pub const COMMON: &[Command] = &[
    command(
        "cd",
        Action::Common(CommonCmd::Cd),
        "[LEVEL|..]",
        "Navigate the level structure",
        &[Nothing],
    ),
    Command {
        aliases: &["h", "?"],
        ..command(
            "help",
            Action::Common(CommonCmd::Help),
            "[COMMAND]",
            "Show help (help topics for list of topics)",
            &[Nothing],
        )
    },
    command("ls", Action::Common(CommonCmd::Ls), "", "List levels and commands", &[]),
    Command {
        aliases: &["exit", "bye"],
        ..command("quit", Action::Common(CommonCmd::Quit), "", "Exit the interactive shell", &[])
    },
    Command {
        aliases: &["end", "back", ".."],
        ..command("up", Action::Common(CommonCmd::Up), "", "Go back to previous level", &[])
    },
];

/// The root level.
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
            "[full|bynode|inactive|ops|timing|failcounts|verbose|quiet|html|xml|simple|tickets|noheaders|detail|brief]...",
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
                "quiet",
                "simple",
                "tickets",
                "timing",
                "verbose",
                "xml",
            ])],
        ),
        command(
            "verify",
            Action::Root(RootCmd::Verify),
            "[scores]",
            "Verify cluster status",
            &[Words(&["scores"])],
        ),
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
        "script",
        "site",
    ],
};

const CONFIGURE: Level = Level {
    name: "configure",
    help: "CIB configuration\n\nThis level edits the cluster's configuration. Changes are collected and take effect\nwhen they are committed, or when the level is left.\n\nNodes are described by node; resources by primitive, group, clone, ms and rsc_template;\nconstraints by location, colocation, order and rsc_ticket; options by property, rsc_defaults\nand op_defaults. A line that begins with # is a comment on the next definition.",
    commands: &[
        definition(
            "acl_group",
            Keyword::AclSubject,
            "ID ROLE [ROLE...]",
            "Define group access rights",
            &[Nothing],
        ),
        definition(
            "acl_target",
            Keyword::AclSubject,
            "ID ROLE [ROLE...]",
            "Define target access rights",
            &[Nothing],
        ),
        definition(
            "alert",
            Keyword::Alert,
            "ID PATH [attributes ATTRS] [meta ATTRS] [select EVENTS...] [to RECIPIENT ...]...",
            "Define an alert agent that is notified of events",
            &[Nothing, Nothing, Words(&["attributes", "meta", "select", "to"])],
        ),
        definition(
            "bundle",
            Keyword::Bundle,
            "ID {docker|podman|rkt} image=IMAGE ... [network ...] [storage ...] [meta ATTRS]\n        [primitive RSC]",
            "Define a container bundle",
            &[Nothing, Words(&["docker", "podman", "network", "storage", "meta", "primitive"])],
        ),
        definition(
            "clone",
            Keyword::Clone,
            "ID RSC [description=TEXT] [meta ATTRS] [params ATTRS]",
            "Define a clone",
            &[Nothing, Resource, Words(&["meta", "params"])],
        ),
        Command {
            aliases: &["collocation"],
            ..definition(
                "colocation",
                Keyword::Colocation,
                "ID SCORE: RSC[:ROLE] WITH-RSC[:ROLE] [node-attribute=NAME]",
                "Colocate resources",
                &[Nothing, Words(&["inf:", "-inf:"]), Resource],
            )
        },
        command(
            "commit",
            Action::Configure(ConfigureCmd::Commit),
            "[force] [replace]",
            "Commit the changes to the CIB",
            &[Words(&["force", "replace"])],
        ),
        command(
            "default-timeouts",
            Action::Configure(ConfigureCmd::DefaultTimeouts),
            "ID [ID...]",
            "Set the timeouts that the agents advise",
            &[Resource],
        ),
        Command {
            aliases: &["rm"],
            ..command(
                "delete",
                Action::Configure(ConfigureCmd::Delete),
                "[--force] ID [ID...]",
                "Delete CIB objects",
                &[Object],
            )
        },
        command(
            "edit",
            Action::Configure(ConfigureCmd::Edit),
            "[xml] [ID...]",
            "Edit CIB objects",
            &[Object],
        ),
        command(
            "erase",
            Action::Configure(ConfigureCmd::Erase),
            "[nodes]",
            "Erase the configuration, or the nodes",
            &[Words(&["nodes"])],
        ),
        Command {
            aliases: &["fencing-topology"],
            ..definition(
                "fencing_topology",
                Keyword::FencingTopology,
                "[NODE:] DEVICES [DEVICES...] ...",
                "Node fencing order",
                &[Resource],
            )
        },
        command(
            "filter",
            Action::Configure(ConfigureCmd::Filter),
            "PROGRAM [xml] [ID...]",
            "Edit CIB objects by piping them through a program",
            &[Nothing, Object],
        ),
        command(
            "get_property",
            Action::Configure(ConfigureCmd::GetProperty),
            "[-t] [NAME...]",
            "Show property values or their defaults; with -t as true or false",
            &[Property],
        ),
        command(
            "graph",
            Action::Configure(ConfigureCmd::Graph),
            "[dot [FILE [FORMAT]]]",
            "Draw the configuration",
            &[Words(&["dot"]), Nothing],
        ),
        definition(
            "group",
            Keyword::Group,
            "ID RSC [RSC...] [description=TEXT] [meta ATTRS] [params ATTRS]",
            "Define a group",
            &[Nothing, Resource],
        ),
        command(
            "load",
            Action::Configure(ConfigureCmd::Load),
            "[xml] {replace|update|push} FILE",
            "Import the CIB from a file",
            &[Words(&["replace", "update", "push", "xml"])],
        ),
        definition(
            "location",
            Keyword::Location,
            "ID RSC {SCORE: NODE | rule [SCORE:] EXPRESSION [and|or EXPRESSION...]} ...",
            "A location preference",
            &[Nothing, Resource, Words(&["rule", "inf:", "-inf:"]), Node],
        ),
        command(
            "modgroup",
            Action::Configure(ConfigureCmd::Modgroup),
            "ID {add RSC [after|before RSC] | remove RSC}",
            "Modify group",
            &[Resource, Words(&["add", "remove"]), Resource, Words(&["after", "before"]), Resource],
        ),
        definition(
            "monitor",
            Keyword::Monitor,
            "RSC[:ROLE] INTERVAL[:TIMEOUT]",
            "Add monitor operation to a primitive",
            &[Resource],
        ),
        Command {
            aliases: &["master"],
            ..definition(
                "ms",
                Keyword::Master,
                "ID RSC [description=TEXT] [meta ATTRS] [params ATTRS]",
                "Define a master-slave resource (promotable clone)",
                &[Nothing, Resource, Words(&["meta", "params"])],
            )
        },
        definition(
            "node",
            Keyword::Node,
            "[ID:] UNAME[:TYPE] [description=TEXT] [attributes ATTRS] [utilization ATTRS]",
            "Define a cluster node",
            &[Node, Words(&["attributes", "utilization"])],
        ),
        definition(
            "op_defaults",
            Keyword::OpDefaults,
            "[rule ...] NAME=VALUE...",
            "Set resource operations defaults",
            &[OperationDefault],
        ),
        definition(
            "order",
            Keyword::Order,
            "ID [KIND:] FIRST[:ACTION] THEN[:ACTION] [symmetrical=BOOL]",
            "Order resources",
            &[Nothing, Words(&["Mandatory:", "Optional:", "Serialize:"]), Resource],
        ),
        definition(
            "primitive",
            Keyword::Primitive,
            "ID {[CLASS:[PROVIDER:]]TYPE | @TEMPLATE} [description=TEXT] [params ATTRS] [meta ATTRS]\n        [utilization ATTRS] [op NAME ATTRS [op_params ATTRS] [op_meta ATTRS]]...",
            "Define a resource",
            &[Nothing, Agent, Words(&["params", "meta", "op", "utilization", "description="])],
        ),
        definition(
            "property",
            Keyword::Property,
            "[ID:] NAME=VALUE...",
            "Set a cluster property",
            &[Property],
        ),
        Command {
            aliases: &["simulate"],
            ..command(
                "ptest",
                Action::Configure(ConfigureCmd::Ptest),
                "[scores] [utilization] [actions] [nograph] [v...]",
                "Show cluster actions if changes were committed",
                &[Words(&["scores", "utilization", "actions", "nograph"])],
            )
        },
        command("refresh", Action::Configure(ConfigureCmd::Refresh), "", "Refresh from CIB", &[]),
        command(
            "rename",
            Action::Configure(ConfigureCmd::Rename),
            "OLD NEW",
            "Rename a CIB object",
            &[Object, Nothing],
        ),
        definition(
            "role",
            Keyword::Role,
            "ID {read|write|deny} WHAT...",
            "Define role access rights",
            &[Nothing],
        ),
        definition(
            "rsc_defaults",
            Keyword::RscDefaults,
            "[rule ...] NAME=VALUE...",
            "Set resource defaults",
            &[ResourceDefault],
        ),
        definition(
            "rsc_template",
            Keyword::Primitive,
            "ID [CLASS:[PROVIDER:]]TYPE ...",
            "Define a resource template",
            &[Nothing, Agent],
        ),
        definition(
            "rsc_ticket",
            Keyword::Ticket,
            "ID TICKET: RSC[:ROLE]... [loss-policy=POLICY]",
            "Resources ticket dependency",
            &[Nothing, Nothing, Resource],
        ),
        command(
            "rsctest",
            Action::Configure(ConfigureCmd::Rsctest),
            "RSC [RSC...] [NODE...]",
            "Test stopped resources by starting and stopping them on each node",
            &[Resource, Node],
        ),
        command(
            "save",
            Action::Configure(ConfigureCmd::Save),
            "[xml] [ID...] FILE",
            "Save the CIB to a file",
            &[Object],
        ),
        command(
            "schema",
            Action::Configure(ConfigureCmd::Schema),
            "[NAME]",
            "Show or set the schema of the CIB",
            &[Nothing],
        ),
        command(
            "set",
            Action::Configure(ConfigureCmd::Set),
            "ID.NAME VALUE | ID.OPERATION[.INTERVAL].NAME VALUE",
            "Change an existing attribute",
            &[Nothing, Nothing],
        ),
        command(
            "show",
            Action::Configure(ConfigureCmd::Show),
            "[xml] [ID... | PATTERN | type:KIND | tag:TAG | related:ID | changed]",
            "Display CIB objects",
            &[Object],
        ),
        definition(
            "tag",
            Keyword::Tag,
            "ID RSC [RSC...]",
            "Define resource tags",
            &[Nothing, Resource],
        ),
        command(
            "upgrade",
            Action::Configure(ConfigureCmd::Upgrade),
            "force",
            "Upgrade the CIB to the newest schema that all nodes support",
            &[Words(&["force"])],
        ),
        command(
            "validate-all",
            Action::Configure(ConfigureCmd::ValidateAll),
            "RSC",
            "Validate a resource's parameters with its agent",
            &[Resource],
        ),
        command(
            "verify",
            Action::Configure(ConfigureCmd::Verify),
            "",
            "Verify the CIB with crm_verify",
            &[],
        ),
        definition("xml", Keyword::Xml, "ELEMENT", "Define an object in raw XML", &[Nothing]),
    ],
    levels: &["assist", "cib", "cibstatus", "history", "ra", "resource", "template"],
};

const MAINTENANCE: Level = Level {
    name: "maintenance",
    help: "Maintenance\n\nIn maintenance mode, the cluster does not start, stop or monitor the affected resources.",
    commands: &[
        command(
            "action",
            Action::Maintenance(MaintenanceCmd::Action),
            "RSC ACTION [ssh]",
            "Run an agent action directly; with ssh, on all nodes",
            &[Resource, Words(&["monitor", "start", "stop", "promote", "demote"]), Words(&["ssh"])],
        ),
        command(
            "off",
            Action::Maintenance(MaintenanceCmd::Off),
            "[RSC]",
            "Disable maintenance mode for a resource or the cluster",
            &[Resource],
        ),
        command(
            "on",
            Action::Maintenance(MaintenanceCmd::On),
            "[RSC]",
            "Enable maintenance mode for a resource or the cluster",
            &[Resource],
        ),
    ],
    levels: &[],
};

const NODE: Level = Level {
    name: "node",
    help: "Node management\n\nShows nodes and manages their state and attributes.",
    commands: &[
        command(
            "attribute",
            Action::Node(NodeCmd::Attribute),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage attributes",
            &[Node, Words(SETOPS), Attribute, Nothing],
        ),
        command(
            "clearstate",
            Action::Node(NodeCmd::Clearstate),
            "[NODE]",
            "Clean up an online node, or confirm that an offline node is powered off",
            &[Node],
        ),
        command(
            "delete",
            Action::Node(NodeCmd::Delete),
            "NODE",
            "Remove a node that has left the cluster permanently",
            &[Node],
        ),
        command("fence", Action::Node(NodeCmd::Fence), "NODE", "Fence (reboot) a node", &[Node]),
        command(
            "maintenance",
            Action::Node(NodeCmd::Maintenance),
            "[NODE]",
            "Put node into maintenance mode",
            &[Node],
        ),
        command("online", Action::Node(NodeCmd::Online), "[NODE]", "Set node online", &[Node]),
        command(
            "ready",
            Action::Node(NodeCmd::Ready),
            "[NODE]",
            "Put node into ready mode",
            &[Node],
        ),
        command(
            "server",
            Action::Node(NodeCmd::Server),
            "[NODE...]",
            "Show the host names of nodes",
            &[Node],
        ),
        Command {
            aliases: &["list", "status"],
            ..command("show", Action::Node(NodeCmd::Show), "[NODE]", "Show node", &[Node])
        },
        command(
            "standby",
            Action::Node(NodeCmd::Standby),
            "[NODE] [LIFETIME]",
            "Put node into standby",
            &[Node, Words(&["reboot", "forever"])],
        ),
        command(
            "status-attr",
            Action::Node(NodeCmd::StatusAttr),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage status attributes",
            &[Node, Words(SETOPS), Attribute, Nothing],
        ),
        command(
            "utilization",
            Action::Node(NodeCmd::Utilization),
            "NODE {set|show|delete} NAME [VALUE]",
            "Manage utilization attributes",
            &[Node, Words(SETOPS), Attribute, Nothing],
        ),
    ],
    levels: &[],
};

const RA: Level = Level {
    name: "ra",
    help: "Resource Agents (RA) lists and documentation",
    commands: &[
        command("classes", Action::Ra(RaCmd::Classes), "", "List classes and providers", &[]),
        Command {
            aliases: &["meta"],
            ..command(
                "info",
                Action::Ra(RaCmd::Info),
                "[CLASS:[PROVIDER:]]TYPE",
                "Show meta data for a RA",
                &[Agent],
            )
        },
        command(
            "list",
            Action::Ra(RaCmd::List),
            "CLASS [PROVIDER]",
            "List RA for a class (and provider)",
            &[Class, Nothing],
        ),
        command(
            "providers",
            Action::Ra(RaCmd::Providers),
            "TYPE [CLASS]",
            "Show providers for a RA and a class",
            &[Nothing, Class],
        ),
        command(
            "validate",
            Action::Ra(RaCmd::Validate),
            "[CLASS:[PROVIDER:]]TYPE [NAME=VALUE...]",
            "Validate parameters with an agent",
            &[Agent, Nothing],
        ),
    ],
    levels: &[],
};

const RESOURCE: Level = Level {
    name: "resource",
    help: "Resource management\n\nStarts, stops and moves resources, and clears their failures.",
    commands: &[
        command(
            "ban",
            Action::Resource(ResourceCmd::Ban),
            "RSC [NODE] [LIFETIME] [force]",
            "Ban a resource from a node",
            &[Resource, Node],
        ),
        command(
            "cleanup",
            Action::Resource(ResourceCmd::Cleanup),
            "[RSC] [NODE] [force]",
            "Cleanup resource status",
            &[Resource, Node],
        ),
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
        command(
            "constraints",
            Action::Resource(ResourceCmd::Constraints),
            "RSC",
            "Show constraints affecting a resource",
            &[Resource],
        ),
        command(
            "demote",
            Action::Resource(ResourceCmd::Demote),
            "RSC [RSC...]",
            "Demote a promotable resource",
            &[Resource],
        ),
        command(
            "failcount",
            Action::Resource(ResourceCmd::Failcount),
            "RSC {set|show|delete} NODE [VALUE]",
            "Manage failcounts",
            &[Resource, Words(SETOPS), Node],
        ),
        command(
            "locate",
            Action::Resource(ResourceCmd::Locate),
            "[RSC...]",
            "Show the location of resources",
            &[Resource],
        ),
        command(
            "maintenance",
            Action::Resource(ResourceCmd::Maintenance),
            "RSC [on|off]",
            "Enable/disable per-resource maintenance mode",
            &[Resource, Words(ONOFF)],
        ),
        command(
            "manage",
            Action::Resource(ResourceCmd::Manage),
            "RSC [RSC...]",
            "Put a resource into managed mode",
            &[Resource],
        ),
        command(
            "meta",
            Action::Resource(ResourceCmd::Meta),
            "RSC {set|show|delete} NAME [VALUE]",
            "Manage a meta attribute",
            &[Resource, Words(SETOPS), Pair, Nothing],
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
        command(
            "operations",
            Action::Resource(ResourceCmd::Operations),
            "[RSC] [NODE]",
            "Show active resource operations",
            &[Resource, Node],
        ),
        command(
            "param",
            Action::Resource(ResourceCmd::Param),
            "RSC {set|show|delete} NAME [VALUE]",
            "Manage a parameter of a resource",
            &[Resource, Words(SETOPS), Pair, Nothing],
        ),
        command(
            "promote",
            Action::Resource(ResourceCmd::Promote),
            "RSC [RSC...]",
            "Promote a promotable resource",
            &[Resource],
        ),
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
        command(
            "restart",
            Action::Resource(ResourceCmd::Restart),
            "RSC [RSC...]",
            "Restart resources",
            &[Resource],
        ),
        command(
            "scores",
            Action::Resource(ResourceCmd::Scores),
            "",
            "Display resource scores",
            &[],
        ),
        command(
            "secret",
            Action::Resource(ResourceCmd::Secret),
            "RSC {set|stash|unstash|delete|show|check} NAME [VALUE]",
            "Manage a parameter that is kept out of the CIB",
            &[Resource, Words(&["set", "stash", "unstash", "delete", "show", "check"])],
        ),
        command(
            "start",
            Action::Resource(ResourceCmd::Start),
            "RSC [RSC...]",
            "Start resources",
            &[Resource],
        ),
        Command {
            aliases: &["show", "list"],
            ..command(
                "status",
                Action::Resource(ResourceCmd::Status),
                "[RSC...]",
                "Show status of resources",
                &[Resource],
            )
        },
        command(
            "stop",
            Action::Resource(ResourceCmd::Stop),
            "RSC [RSC...]",
            "Stop resources",
            &[Resource],
        ),
        command(
            "trace",
            Action::Resource(ResourceCmd::Trace),
            "RSC [OPERATION] [INTERVAL] [/FOLDER]",
            "Enable tracing of the resource agent",
            &[Resource, Words(&["start", "stop", "monitor", "promote", "demote"])],
        ),
        command(
            "unmanage",
            Action::Resource(ResourceCmd::Unmanage),
            "RSC [RSC...]",
            "Put a resource into unmanaged mode",
            &[Resource],
        ),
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
            &[Resource, Words(SETOPS), Pair, Nothing],
        ),
    ],
    levels: &[],
};

/// The level that prints the last incident when it is entered.
pub const HISTORY_NAME: &str = HISTORY.name;

pub const ALL: [&Level; 16] = [
    &ASSIST,
    &CIB,
    &CIBSTATUS,
    &CLUSTER,
    &CONFIGURE,
    &COROSYNC,
    &HISTORY,
    &MAINTENANCE,
    &NODE,
    &OPTIONS,
    &RA,
    &RESOURCE,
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
    /// A sublevel.
    Level(&'static Level),
}

/// Looks a word up: exact name, alias, then unique prefix of a name.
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
    let names: Vec<&'static str> = commands()
        .map(|c| c.name)
        .chain(level.levels.iter().copied())
        .filter(|name| name.starts_with(word))
        .collect();
    match names[..] {
        [name] => find(level, name),
        // Some scripts write hyphens instead of underscores.
        _ if word.contains('-') => find(level, &word.replace('-', "_")),
        _ => None,
    }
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
