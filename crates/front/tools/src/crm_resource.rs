//! `crm_resource`: queries and manages resources. Source: `spec/cli-pacemaker.md` §8.1, §8.2.

mod agent;
mod constraints;
mod cts;
mod digests;
mod list;
mod params;
mod wait;

pub(crate) use wait::INTERRUPTS;
mod why;

use admin::cleanup::{self, Cleanup};
use admin::cluster::Cluster;
use admin::error::AdminError;
use admin::moves::{self, Clear, Move};
use admin::progress::{OnProgress, Progress};
use admin::review::Consent;
use admin::source::CibLocation;
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, optional_value, value};
use cib::ResultCode;
use scheduler::ids::{NodeIx, RscIx};

use crate::list_options;
use crate::output::{self, Fail, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_resource",
    summary: "perform tasks related to Pacemaker cluster resources",
    usage: "<query>|<command> [OPTION…]",
    groups: &[
        ("queries", "Queries:"),
        ("commands", "Commands:"),
        ("locations", "Locations:"),
        ("advanced", "Advanced:"),
        ("additional", "Additional Options:"),
    ],
    options: &[
        flag("list", 'L', "queries", "List all cluster resources with status"),
        flag("list-raw", 'l', "queries", "List IDs of all instantiated resources (individual members rather than groups etc.)"),
        flag("list-operations", 'O', "queries", "List active resource operations, optionally filtered by --resource and/or --node"),
        flag("list-all-operations", 'o', "queries", "List all resource operations, optionally filtered by --resource and/or --node"),
        value("list-options", ' ', "TYPE", "queries", "List all available options of the given type: primitive, fencing"),
        flag("list-standards", ' ', "queries", "List supported standards"),
        flag("list-ocf-providers", ' ', "queries", "List all available OCF providers"),
        value("list-agents", ' ', "STD:PROV", "queries", "List all agents available for the named standard and/or provider"),
        value("list-ocf-alternatives", ' ', "AGENT", "queries", "List all available providers for the named OCF agent"),
        value("show-metadata", ' ', "SPEC", "queries", "Show the metadata for the named class:provider:agent"),
        flag("query-xml", 'q', "queries", "Show XML configuration of resource (after any template expansion)"),
        flag("query-xml-raw", 'w', "queries", "Show XML configuration of resource (before any template expansion)"),
        value(
            "get-parameter",
            'g',
            "PARAM",
            "queries",
            "Display a parameter of the resource (an instance attribute unless --meta, --element or --utilization is given)",
        ),
        flag("locate", 'W', "queries", "Show node(s) currently running resource"),
        flag("constraints", 'a', "queries", "Display the location and colocation constraints that apply to a resource"),
        flag("stack", 'A', "queries", "Equivalent to --constraints --recursive"),
        flag("why", 'Y', "queries", "Show why resources are not running, optionally filtered by --resource and/or --node"),
        optional_value("validate", ' ', "LEVEL", "commands", "Validate resource configuration by calling the agent's validate-all action"),
        flag("cleanup", 'C', "commands", "If resource has any past failures, clear its history and fail count"),
        flag("refresh", 'R', "commands", "Delete resource's history (including failures) so its current state is rechecked"),
        value("set-parameter", 'p', "PARAM", "commands", "Set a parameter of the resource (requires -v)"),
        value("delete-parameter", 'd', "PARAM", "commands", "Delete a parameter of the resource"),
        flag("move", 'M', "locations", "Create a constraint to move resource, to --node or away from where it is"),
        flag("ban", 'B', "locations", "Create a constraint to keep resource off a node"),
        flag("clear", 'U', "locations", "Remove all constraints created by the --ban and/or --move commands"),
        flag("expired", 'e', "locations", "Let --clear remove only constraints with expired lifetimes"),
        value("lifetime", 'u', "TIMESPEC", "locations", "Lifespan (as ISO 8601 duration) of created constraints (with -B, -M)"),
        flag("promoted", ' ', "locations", "Limit scope of command to promoted role (with -B, -M, -U)"),
        flag("delete", 'D', "advanced", "(Advanced) Delete a resource from the CIB. Required: -t"),
        flag("fail", 'F', "advanced", "(Advanced) Tell the cluster this resource has failed"),
        flag("restart", ' ', "advanced", "(Advanced) Tell the cluster to restart this resource and anything that depends on it"),
        flag("wait", ' ', "advanced", "(Advanced) Wait until the cluster settles into a stable state"),
        flag("digests", ' ', "advanced", "(Advanced) Show parameter hashes that Pacemaker uses to detect configuration changes"),
        flag("force-demote", ' ', "advanced", "(Advanced) Bypass the cluster and demote a resource on the local node"),
        flag("force-stop", ' ', "advanced", "(Advanced) Bypass the cluster and stop a resource on the local node"),
        flag("force-start", ' ', "advanced", "(Advanced) Bypass the cluster and start a resource on the local node"),
        flag("force-promote", ' ', "advanced", "(Advanced) Bypass the cluster and promote a resource on the local node"),
        optional_value("force-check", ' ', "LEVEL", "advanced", "(Advanced) Bypass the cluster and check the state of a resource on the local node"),
        value("node", 'N', "NAME", "additional", "Node name"),
        flag("recursive", ' ', "additional", "Follow colocation chains when using --set-parameter or --constraints"),
        value("resource-type", 't', "ELEMENT", "additional", "Resource XML element (primitive, group, etc.) (with -D)"),
        value("parameter-value", 'v', "PARAM", "additional", "Value to use with -p"),
        flag("meta", 'm', "additional", "Use resource meta-attribute instead of instance attribute (with -p, -g, -d)"),
        flag("utilization", 'z', "additional", "Use resource utilization attribute instead of instance attribute (with -p, -g, -d)"),
        flag("element", ' ', "additional", "Use resource element attribute instead of instance attribute (with -p, -g, -d)"),
        value("operation", 'n', "OPERATION", "additional", "Operation to clear instead of all (with -C -r)"),
        value("interval", 'I', "N", "additional", "Interval of operation to clear (default 0) (with -C -r -n)"),
        value("class", ' ', "CLASS", "additional", "The standard the resource agent conforms to (with --validate and --force-*)"),
        value("agent", ' ', "TYPE", "additional", "The agent to use (with --validate and --force-*)"),
        value("provider", ' ', "PROVIDER", "additional", "The vendor that supplies the resource agent (with --validate and --force-*)"),
        value("option", ' ', "NAME=VALUE", "additional", "Specify a device configuration parameter (with --validate and --force-*)"),
        value("set-name", 's', "ID", "additional", "(Advanced) XML ID of attributes element to use (with -p, -d)"),
        value("nvpair", 'i', "ID", "additional", "(Advanced) XML ID of nvpair element to use (with -p, -d)"),
        value("timeout", 'T', "N", "additional", "(Advanced) Abort if command does not finish in this time (with --restart, --wait, --force-*)"),
        flag("all", ' ', "additional", "List all options, including advanced and deprecated (with --list-options)"),
        flag("force", 'f', "additional", "Force the action to be performed. See help for individual commands for additional behavior."),
        value("resource", 'r', "ID", "additional", "Resource ID"),
        hidden_alias("master", ' ', "promoted", Arg::None),
        hidden_alias("host-uname", 'H', "node", Arg::Required("")),
        hidden_alias("migrate", ' ', "move", Arg::None),
        hidden_alias("un-migrate", ' ', "clear", Arg::None),
        hidden_alias("un-move", ' ', "clear", Arg::None),
        hidden_alias("unmove", ' ', "clear", Arg::None),
        hidden_alias("reprobe", 'P', "refresh", Arg::None),
        hidden_alias("list-cts", 'c', "list-cts", Arg::None),
        hidden_alias("get-property", 'G', "get-property", Arg::Required("")),
        hidden_alias("set-property", 'S', "set-property", Arg::Required("")),
        hidden_alias("xml-file", 'x', "xml-file", Arg::Required("")),
    ],
    formats: &["text", "xml"],
    notes: "With --plan as the first option, the command only shows what would change.",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

/// The commands that read the file of `--xml-file`. As in Pacemaker, changes never go to it.
const QUERIES: &[&str] = &[
    "list",
    "list-raw",
    "list-cts",
    "list-operations",
    "list-all-operations",
    "locate",
    "query-xml",
    "query-xml-raw",
    "get-parameter",
    "get-property",
    "constraints",
    "stack",
    "why",
    "digests",
];

const COMMANDS: &[&str] = &[
    "list",
    "list-raw",
    "list-cts",
    "list-operations",
    "list-all-operations",
    "list-options",
    "list-standards",
    "list-ocf-providers",
    "list-agents",
    "list-ocf-alternatives",
    "show-metadata",
    "query-xml",
    "query-xml-raw",
    "get-parameter",
    "get-property",
    "locate",
    "constraints",
    "stack",
    "why",
    "validate",
    "cleanup",
    "refresh",
    "set-parameter",
    "set-property",
    "delete-parameter",
    "move",
    "ban",
    "clear",
    "delete",
    "fail",
    "restart",
    "wait",
    "digests",
    "force-demote",
    "force-stop",
    "force-start",
    "force-promote",
    "force-check",
];

/// The context of the running command.
struct Job<'a> {
    location: &'a CibLocation,
    parsed: &'a Parsed,
    out: &'a mut Out,
    cluster: Cluster,
}

/// A failure with only the generic error line.
fn operation_failure(exit: CrmExit) -> Fail {
    Fail::new(exit, format!("Error performing operation: {}", exit.description()))
}

/// A failure with a specific message, followed by the generic error line.
fn failure_with_reason(exit: CrmExit, text: &str) -> Fail {
    Fail::new(exit, format!("{text}\nError performing operation: {}", exit.description()))
}

impl From<AdminError> for Fail {
    fn from(error: AdminError) -> Fail {
        Fail::new(error.exit(), error.report())
    }
}

fn print_progress(out: &mut Out, progress: &Progress) {
    if progress.is_shown_when_quiet() {
        out.line(&progress.to_string())
    } else {
        out.info(&progress.to_string())
    }
}

impl<'a> Job<'a> {
    fn open(
        location: &'a CibLocation,
        parsed: &'a Parsed,
        out: &'a mut Out,
    ) -> Result<Job<'a>, Fail> {
        let cluster = Cluster::open(location, "crm_resource").inspect_err(|error| {
            if *error == AdminError::ReadFailed(ResultCode::EACCES) {
                out.err(&error.to_string());
            }
        })?;
        Ok(Job { location, parsed, out, cluster })
    }

    /// The name given with `-r`.
    fn name(&self) -> Option<&'a str> {
        self.parsed.value("resource")
    }

    /// Like [`name`](Self::name), but a missing `-r` is a usage error.
    fn required_name(&self) -> Result<&'a str, Fail> {
        self.name().ok_or_else(|| Fail::usage("Must supply a resource id with -r"))
    }

    /// The resource given with `-r`, which may be its id or the id that clone instances share.
    fn resource(&self) -> Result<RscIx, Fail> {
        Ok(self.cluster.resource(self.required_name()?)?)
    }

    /// The node given with `-N`, which must exist.
    fn node(&self) -> Result<Option<NodeIx>, Fail> {
        Ok(self.parsed.value("node").map(|name| self.cluster.node(name)).transpose()?)
    }

    fn move_request(&self) -> Result<Move<'a>, Fail> {
        Ok(Move {
            resource: self.required_name()?,
            node: self.parsed.value("node"),
            promoted: self.parsed.has("promoted"),
            lifetime: self.parsed.value("lifetime"),
            force: self.parsed.has("force"),
        })
    }

    /// Runs an operation and prints its progress.
    fn act(
        &mut self,
        operation: impl FnOnce(&mut Cluster, OnProgress<'_>) -> Result<(), AdminError>,
    ) -> Result<CrmExit, Fail> {
        let out = &mut *self.out;
        operation(&mut self.cluster, &mut |progress| print_progress(out, &progress))?;
        Ok(CrmExit::Ok)
    }

    /// `-U`: removes constraints made by moves and bans.
    fn clear(&mut self) -> Result<CrmExit, Fail> {
        let which = Clear {
            resource: self.name(),
            node: self.parsed.value("node"),
            expired: self.parsed.has("expired"),
            force: self.parsed.has("force"),
        };
        self.act(|cluster, on_progress| moves::clear(cluster, &which, on_progress))
    }

    /// Clears the failures (`-C`, with `failures_only`) or the whole history (`-R`).
    fn clean_up(&mut self, failures_only: bool) -> Result<CrmExit, Fail> {
        let interval = self.parsed.value("interval").unwrap_or("0");
        let what = Cleanup {
            resource: self.name(),
            node: self.parsed.value("node"),
            operation: self.parsed.value("operation").map(|operation| (operation, interval)),
            failures_only,
            force: self.parsed.has("force"),
        };
        let done =
            self.act(|cluster, on_progress| cleanup::clear_history(cluster, &what, on_progress))?;
        if let Some(name) = self.name() {
            self.out.xml(|| xml::Element::new("check").with("id", name));
        }
        Ok(done)
    }

    /// `-F`: makes the cluster treat a resource as failed.
    fn fail(&mut self) -> Result<CrmExit, Fail> {
        let Some(node) = self.parsed.value("node") else {
            return Err(Fail::usage("Must supply a node name with -N"));
        };
        let name = self.required_name()?;
        self.act(|cluster, on_progress| cleanup::fail(cluster, name, node, on_progress))
    }
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let command = parsed.items.iter().rev().find(|item| COMMANDS.contains(&item.name));
    let name = command.map_or("list", |command| command.name);
    let argument = command.and_then(|command| command.value.as_deref());
    if !parsed.rest.is_empty() && name != "digests" {
        let count = parsed.rest.len();
        let words: Vec<String> = parsed
            .rest
            .iter()
            .enumerate()
            .map(|(at, word)| format!("[{} of {count}] {word}", at + 1))
            .collect();
        return Err(Fail::usage(format!("non-option ARGV-elements:\n{}", words.join("\n"))));
    }
    let by_agent = parsed.has("class") || parsed.has("agent") || parsed.has("provider");
    if by_agent {
        if parsed.has("resource") {
            return Err(Fail::usage(
                "--class, --agent, and --provider cannot be used with -r/--resource",
            ));
        }
        if name != "validate" && !name.starts_with("force-") {
            return Err(Fail::usage(
                "--class, --agent, and --provider can only be used with --validate and --force-*",
            ));
        }
        return agent::by_spec(parsed, out, name, argument);
    }
    match name {
        "list-standards" => return agent::standards(out),
        "list-ocf-providers" => return agent::providers(out),
        "list-ocf-alternatives" => return agent::alternatives(out, argument.unwrap_or("")),
        "list-agents" => return agent::agents(out, argument.unwrap_or("")),
        "show-metadata" => return agent::metadata(out, argument.unwrap_or("")),
        "list-options" => {
            let list = match argument {
                Some("primitive") => &list_options::PRIMITIVE,
                Some("fencing") => &list_options::FENCING,
                _ => return Err(Fail::unparsed("Error parsing option --list-options")),
            };
            return Ok(list_options::show(list, parsed.has("all"), out));
        }
        "wait" => return wait::run(location, parsed, out),
        _ => {}
    }
    let needs_resource = !matches!(
        name,
        "list"
            | "list-raw"
            | "list-cts"
            | "list-operations"
            | "list-all-operations"
            | "why"
            | "cleanup"
            | "refresh"
            | "clear"
    );
    if needs_resource && !parsed.has("resource") {
        return Err(Fail::usage("Must supply a resource id with -r"));
    }
    if name == "clear" && !parsed.has("resource") && !parsed.has("expired") {
        return Err(Fail::usage("Must supply a resource id with -r"));
    }
    let in_file = crate::xml_input::location(location, parsed);
    let location = if QUERIES.contains(&name) { &in_file } else { location };
    let mut job = Job::open(location, parsed, out)?;
    // A restart stops a fence device only until it starts it again.
    if let Some(resource) = job.name().filter(|_| name != "restart") {
        let attribute = argument.filter(|_| name == "set-parameter");
        job.cluster.guard(resource, attribute, Consent::WARN.or_forced(parsed.has("force")));
    }
    match name {
        "list" => list::all(&mut job),
        "list-raw" => list::raw(&mut job),
        "list-cts" => Ok(cts::list(&mut job)),
        "get-property" => params::get_property(&mut job, argument.unwrap_or("")),
        "set-property" => params::set_property(&mut job, argument.unwrap_or("")),
        "list-operations" => list::operations(&mut job, true),
        "list-all-operations" => list::operations(&mut job, false),
        "locate" => list::locate(&mut job),
        "query-xml" => list::xml(&mut job, true),
        "query-xml-raw" => list::xml(&mut job, false),
        "get-parameter" => params::get(&mut job, argument.unwrap_or("")),
        "set-parameter" => params::set(&mut job, argument.unwrap_or("")),
        "delete-parameter" => params::delete(&mut job, argument.unwrap_or("")),
        "constraints" => constraints::show(&mut job, parsed.has("recursive")),
        "stack" => constraints::show(&mut job, true),
        "why" => why::show(&mut job),
        "move" => {
            let move_request = job.move_request()?;
            job.act(|cluster, on_progress| moves::relocate(cluster, &move_request, on_progress))
        }
        "ban" => {
            let move_request = job.move_request()?;
            job.act(|cluster, on_progress| moves::ban(cluster, &move_request, on_progress))
        }
        "clear" => job.clear(),
        "delete" => params::remove(&mut job),
        "cleanup" => job.clean_up(true),
        "refresh" => job.clean_up(false),
        "fail" => job.fail(),
        "restart" => wait::restart(&mut job),
        "digests" => digests::show(&mut job),
        _ => agent::by_resource(&mut job, name, argument),
    }
}
