//! `crm_node`: queries node information and removes nodes. Source: `spec/cli-pacemaker.md` §8.4.

use std::time::Duration;

use admin::error::AdminError;
use admin::nodes;
use admin::source::{CibLocation, STARTUP_TIMEOUT, result_code};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, value};
use cib::ResultCode;
use pacemaker_client::client::ClientError;
use pacemaker_client::controld::Controld;
use xml::Element;

use crate::output::{self, Fail, Out};

/// How long to wait for a daemon's reply.
const TIMEOUT: Duration = Duration::from_secs(30);

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crm_node",
    summary: "display low-level node information",
    usage: "[OPTION…]",
    groups: &[("commands", "Commands:"), ("additional", "Additional Options:")],
    options: &[
        flag("cluster-id", 'i', "commands", "Display this node's cluster id"),
        flag("list", 'l', "commands", "Display all known members (past and present) of this cluster"),
        flag("name", 'n', "commands", "Display the name used by the cluster for this node"),
        flag("partition", 'p', "commands", "Display the members of this partition"),
        flag("quorum", 'q', "commands", "Display a 1 if our partition has quorum, 0 if not"),
        value("name-for-id", 'N', "ID", "commands", "Display the name used by the cluster for the node with this id"),
        value(
            "remove",
            'R',
            "NAME",
            "commands",
            "(Advanced) Remove the (stopped) node of this name from Pacemaker's configuration and \
             caches; remove it from the cluster layer first",
        ),
        flag("force", 'f', "additional", "Confirm a dangerous command (required with --remove)"),
        hidden_alias("corosync", 'C', "ignored", Arg::None),
        hidden_alias("openais", 'A', "ignored", Arg::None),
    ],
    formats: &["text", "xml"],
    notes: "",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn connection_failure(rc: ResultCode) -> Fail {
    Fail::new(rc.exit(), format!("error: Could not connect to controller: {rc}"))
}

fn operation_failure(rc: ResultCode) -> Fail {
    Fail::new(rc.exit(), format!("error: {rc}"))
}

const COMMANDS: &[&str] =
    &["cluster-id", "list", "name", "partition", "quorum", "name-for-id", "remove"];

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let Some(command) = parsed.items.iter().rev().find(|item| COMMANDS.contains(&item.name)) else {
        out.text(&TABLE.help(false, None));
        return Err(Fail::silent(CrmExit::Usage));
    };
    let argument = command.value.as_deref().unwrap_or("");
    match command.name {
        "name" => {
            let name = nodes::local_name().map_err(connection_failure)?;
            out.line(&name);
            out.xml(|| Element::new("node-info").with("uname", name.as_str()));
        }
        "cluster-id" => {
            let info = check_reply(open()?.node_info(None, None, TIMEOUT))?;
            let id = info.id.ok_or_else(|| operation_failure(ResultCode::NODE_UNKNOWN))?;
            out.line(&id);
            out.xml(|| Element::new("node-info").with("nodeid", id.as_str()));
        }
        "quorum" => {
            let quorum = check_reply(open()?.node_info(None, None, TIMEOUT))?.has_quorum;
            out.line(if quorum { "1" } else { "0" });
            out.xml(|| Element::new("cluster-info").with("quorum", quorum.to_string()));
            return Ok(if quorum { CrmExit::Ok } else { CrmExit::Quorum });
        }
        "name-for-id" => {
            let Some(id) = argument.parse::<u32>().ok().filter(|id| *id > 0) else {
                return Err(Fail::usage(format!(
                    "'{argument}' is not a node id: expected a number above 0 (crm_node -l lists \
                     the ids)"
                )));
            };
            let info = check_reply(open()?.node_info(Some(id), None, TIMEOUT))?;
            let Some(name) = info.uname else {
                out.err("Node is not known to cluster");
                return Err(Fail::silent(CrmExit::Nohost));
            };
            out.line(&name);
            out.xml(|| {
                Element::new("node-info").with("nodeid", argument).with("uname", name.as_str())
            });
        }
        "list" | "partition" => {
            let mut nodes = check_reply(open()?.list_nodes(TIMEOUT))?;
            // Each entry is (id, name, state). Sort by name.
            nodes.sort_by(|a, b| a.1.cmp(&b.1));
            if command.name == "list" {
                for (id, name, state) in &nodes {
                    out.line(&format!("{id} {name} {state}"));
                }
                out.xml(|| {
                    let mut list = Element::new("nodes");
                    for (id, name, state) in &nodes {
                        let node = Element::new("node")
                            .with("id", id.as_str())
                            .with("name", name.as_str());
                        list.push(node.with("state", state.as_str()));
                    }
                    list
                });
            } else {
                // Every name is followed by a space, including the last.
                let line: String = nodes
                    .iter()
                    .filter(|node| node.2 == "member")
                    .map(|node| format!("{} ", node.1))
                    .collect();
                out.line(&line);
                out.xml(|| {
                    let mut list = Element::new("nodes");
                    for (_, name, _) in nodes.iter().filter(|node| node.2 == "member") {
                        list.push(Element::new("node").with("name", name.as_str()));
                    }
                    list
                });
            }
        }
        _ => {
            if !parsed.has("force") {
                return Err(Fail::usage(
                    "The supplied command is considered dangerous. To prevent accidental destruction of the \
                     cluster, the --force flag is required in order to proceed.",
                ));
            }
            remove(location, argument)?;
        }
    }
    Ok(CrmExit::Ok)
}

fn open() -> Result<Controld, Fail> {
    Controld::connect_patiently("crm_node", STARTUP_TIMEOUT)
        .map_err(|error| connection_failure(result_code(error)))
}

fn check_reply<T>(answer: Result<T, ClientError>) -> Result<T, Fail> {
    answer.map_err(|error| operation_failure(result_code(error)))
}

fn remove(location: &CibLocation, name: &str) -> Result<(), Fail> {
    nodes::purge(location, "crm_node", name).map_err(|error| match error {
        AdminError::NoController(rc) => connection_failure(rc),
        error => Fail::new(error.exit(), format!("error: {error}")),
    })
}
