//! The command table of the `configure` level.

use super::Completion::{
    Agent, Node, Nothing, Object, OperationDefault, Property, Resource, ResourceDefault, Words,
};
use super::{Command, Completion, Level, command};
use crate::commands::{Action, ConfigureCmd};
use crm_language::grammar::Keyword;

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

#[rustfmt::skip]
pub(super) const CONFIGURE: Level = Level {
    name: "configure",
    help: "CIB configuration\n\nThis level edits the cluster's configuration. Changes are collected and take effect\nwhen they are committed, or when the level is left.\n\nNodes are described by node; resources by primitive, group, clone, ms and rsc_template;\nconstraints by location, colocation, order and rsc_ticket; options by property, rsc_defaults\nand op_defaults. A line that begins with # is a comment on the next definition.",
    commands: &[
        definition("acl_group", Keyword::AclSubject, "ID ROLE [ROLE...]", "Define group access rights", &[Nothing]),
        definition("acl_target", Keyword::AclSubject, "ID ROLE [ROLE...]", "Define target access rights", &[Nothing]),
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
        command("commit", Action::Configure(ConfigureCmd::Commit), "[force] [replace]", "Commit the changes to the CIB", &[Words(&["force", "replace"])]),
        command("default-timeouts", Action::Configure(ConfigureCmd::DefaultTimeouts), "ID [ID...]", "Set the timeouts that the agents advise", &[Resource]),
        Command { aliases: &["rm"],..command("delete", Action::Configure(ConfigureCmd::Delete), "[--force] ID [ID...]", "Delete CIB objects", &[Object]) },
        command("edit", Action::Configure(ConfigureCmd::Edit), "[xml] [ID...]", "Edit CIB objects", &[Object]),
        command("erase", Action::Configure(ConfigureCmd::Erase), "[nodes]", "Erase the configuration except its nodes; `erase nodes` erases only the nodes", &[Words(&["nodes"])]),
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
            "Show property values or their defaults; -t prints only true or false",
            &[Property],
        ),
        command("graph", Action::Configure(ConfigureCmd::Graph), "[dot [FILE [FORMAT]]]", "Draw the configuration as a Graphviz graph", &[Words(&["dot"]), Nothing]),
        definition("group", Keyword::Group, "ID RSC [RSC...] [description=TEXT] [meta ATTRS] [params ATTRS]", "Define a group", &[Nothing, Resource]),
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
        definition("monitor", Keyword::Monitor, "RSC[:ROLE] INTERVAL[:TIMEOUT]", "Add monitor operation to a primitive", &[Resource]),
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
        definition("op_defaults", Keyword::OpDefaults, "[rule ...] NAME=VALUE...", "Set resource operations defaults", &[OperationDefault]),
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
        definition("property", Keyword::Property, "[ID:] NAME=VALUE...", "Set a cluster property", &[Property]),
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
        command("rename", Action::Configure(ConfigureCmd::Rename), "OLD NEW", "Rename a CIB object", &[Object, Nothing]),
        definition("role", Keyword::Role, "ID {read|write|deny} {xpath:PATH|ref:ID|tag:TYPE|meta:RSC|...}...", "Define role access rights", &[Nothing]),
        definition("rsc_defaults", Keyword::RscDefaults, "[rule ...] NAME=VALUE...", "Set resource defaults", &[ResourceDefault]),
        definition("rsc_template", Keyword::Primitive, "ID [CLASS:[PROVIDER:]]TYPE ...", "Define a resource template", &[Nothing, Agent]),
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
        command("save", Action::Configure(ConfigureCmd::Save), "[xml] [ID...] FILE", "Save the CIB to a file", &[Object]),
        command("schema", Action::Configure(ConfigureCmd::Schema), "[NAME]", "Show or set the schema of the CIB", &[Nothing]),
        command(
            "set",
            Action::Configure(ConfigureCmd::Set),
            "ID.NAME VALUE | ID.OPERATION[.INTERVAL].NAME VALUE",
            "Change an existing attribute, or add one to an operation",
            &[Nothing, Nothing],
        ),
        command(
            "show",
            Action::Configure(ConfigureCmd::Show),
            "[xml] [ID... | PATTERN | type:KIND | tag:TAG | related:ID | changed] [and|or ...]",
            "Display CIB objects",
            &[Object],
        ),
        definition("tag", Keyword::Tag, "ID RSC [RSC...]", "Define resource tags", &[Nothing, Resource]),
        command(
            "upgrade",
            Action::Configure(ConfigureCmd::Upgrade),
            "force",
            "Upgrade the CIB to the newest schema that all nodes support",
            &[Words(&["force"])],
        ),
        command("validate-all", Action::Configure(ConfigureCmd::ValidateAll), "RSC", "Validate a resource's parameters with its agent", &[Resource]),
        command("verify", Action::Configure(ConfigureCmd::Verify), "", "Verify the CIB with crm_verify", &[]),
        definition("xml", Keyword::Xml, "ELEMENT", "Define an object in raw XML", &[Nothing]),
    ],
    levels: &["assist", "cib", "cibstatus", "history", "ra", "resource", "template"],
};
