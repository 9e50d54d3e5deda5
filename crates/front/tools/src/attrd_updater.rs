//! `attrd_updater`: queries and updates transient node attributes through the attribute manager.
//! Source: `spec/cli-pacemaker.md` §8.3.

use admin::attributes;
use admin::nvpairs::AttributeError;
use admin::source::{CibLocation, STARTUP_TIMEOUT, result_code};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, value};
use base::text::escape_for_terminal;
use cib::ResultCode;
use pacemaker_client::attrd::{Attrd, Update, Which};
use regex_lite::Regex;
use xml::Element;

use crate::output::{self, Fail, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "attrd_updater",
    summary: "query and update Pacemaker node attributes",
    usage: "-n NAME [OPTION…]",
    groups: &[
        ("required", "Required Arguments:"),
        ("command", "Command:"),
        ("additional", "Additional Options:"),
    ],
    options: &[
        value("name", 'n', "NAME", "required", "The attribute's name"),
        value("pattern", 'P', "PATTERN", "required", "Operate on all attributes matching this pattern (with -B, -D, -U, -Y)"),
        value("update", 'U', "VALUE", "command", "Update the attribute's value; a changed value is also written to the CIB"),
        value("update-both", 'B', "VALUE", "command", "Update the attribute's value and its dampening (needs -d)"),
        flag("update-delay", 'Y', "command", "Update the attribute's dampening (needs -d)"),
        flag("query", 'Q', "command", "Query the attribute's value"),
        flag("delete", 'D', "command", "Unset the attribute"),
        flag("refresh", 'R', "command", "(Advanced) Write all current values to the CIB"),
        value("delay", 'd', "SECONDS", "additional", "The time to wait (dampening) for further changes before writing to the CIB"),
        value("set", 's', "SET", "additional", "(Advanced) The attribute set in which to place the value"),
        value("node", 'N', "NODE", "additional", "Set the attribute for this node (instead of the local one)"),
        flag("all", 'A', "additional", "Show values of the attribute for all nodes (query only)"),
        value("lifetime", 'l', "SECTION", "additional", "Ignored"),
        flag("private", 'p', "additional", "If this creates the attribute: never write it to the CIB"),
        value("wait", 'W', "UNTIL", "additional", "Wait until the change takes effect: no (default), local, cluster"),
        flag("utilization", 'z', "additional", "The attribute is a utilization attribute"),
        flag("quiet", 'q', "", "Ignored"),
        hidden_alias("attr-value", 'v', "update", Arg::Required("")),
        hidden_alias("section", 'S', "lifetime", Arg::Required("")),
    ],
    formats: &["text", "xml"],
    notes: "",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let command = parsed.items.iter().rev().map(|item| item.name).find(|name| {
        matches!(*name, "update" | "update-both" | "update-delay" | "query" | "delete" | "refresh")
    });
    let command = command.unwrap_or("query");
    let (name, pattern) = (parsed.value("name"), parsed.value("pattern"));
    if command != "refresh" && name.is_none() && (pattern.is_none() || command == "query") {
        return Err(Fail::usage("Command requires --name argument"));
    }
    if matches!(command, "update-both" | "update-delay") && parsed.value("delay").is_none() {
        let letter = if command == "update-both" { 'B' } else { 'Y' };
        out.err(&format!("Warning: '{letter}' command given without required --delay"));
    }
    if let Some(wait) = parsed.value("wait")
        && !matches!(wait, "no" | "local" | "cluster")
    {
        return Err(Fail::usage("--wait= must be one of 'no', 'local', 'cluster'"));
    }
    let node = admin::nodes::attribute_target(parsed.value("node"));
    let node = node.as_deref();
    if command == "refresh" {
        open()
            .and_then(|mut attrd| attrd.refresh().map_err(result_code))
            .map_err(|rc| request_failure("update", "all attributes", None, rc))?;
        return Ok(CrmExit::Ok);
    }
    if command == "query" {
        return query(name.unwrap_or(""), node, parsed.has("all"), out);
    }
    let value = match command {
        "update" | "update-both" => parsed.value(command),
        _ => None,
    };
    let which = match (name, pattern) {
        (_, Some(pattern)) => Which::Regex(pattern),
        (name, None) => Which::Name(name.unwrap_or("")),
    };
    let change = Update {
        value,
        node,
        dampening: parsed.value("delay").filter(|_| command != "delete"),
        set: parsed.value("set"),
        is_utilization: parsed.has("utilization"),
        is_private: parsed.has("private"),
        sync_point: parsed.value("wait").filter(|wait| *wait != "no"),
        ..Update::default()
    };
    if command == "delete" {
        delete_stale(location, &which, change.node)?;
    }
    open()
        .and_then(|mut attrd| {
            match command {
                "update-both" => attrd.update_both(which, &change),
                "update-delay" => attrd.update_delay(which, &change),
                _ => attrd.update(which, &change),
            }
            .map_err(result_code)
        })
        .map_err(|rc| request_failure("update", name.or(pattern).unwrap_or(""), value, rc))?;
    Ok(CrmExit::Ok)
}

/// Deletes attributes that are in the CIB but unknown to the attribute managers.
fn delete_stale(location: &CibLocation, which: &Which<'_>, node: Option<&str>) -> Result<(), Fail> {
    let (name, pattern) = match which {
        Which::Name(name) => (*name, None),
        Which::Regex(pattern) => (*pattern, Some(Regex::new(pattern))),
    };
    let is_known = |mut attrd: Attrd| {
        let values = attrd.query(name, Some(node.unwrap_or("localhost"))).map_err(result_code)?;
        Ok(values.is_some_and(|values| values.iter().any(|(_, value)| value.is_some())))
    };
    // Agents delete attributes often, so skip the CIB if the attribute manager has a value for this
    // one, or cannot be queried.
    if pattern.is_none() && open().and_then(is_known).unwrap_or(true) {
        return Ok(());
    }
    let is_selected = |found: &str| match &pattern {
        Some(Ok(pattern)) => pattern.is_match(found),
        Some(Err(_)) => false,
        None => found == name,
    };
    match attributes::delete_stale(location, "attrd_updater", node, &is_selected) {
        // An unknown node or an unavailable CIB is not an error here.
        Ok(())
        | Err(
            AttributeError::NoNode(_) | AttributeError::NoCib(_) | AttributeError::NoLocalName(_),
        ) => Ok(()),
        Err(error) => Err(Fail::new(error.exit(), error.to_string())),
    }
}

fn open() -> Result<Attrd, ResultCode> {
    Attrd::connect_patiently("attrd_updater", STARTUP_TIMEOUT).map_err(result_code)
}

fn request_failure(what: &str, name: &str, value: Option<&str>, rc: ResultCode) -> Fail {
    let shown = value.map(|value| format!("={value}")).unwrap_or_default();
    Fail::new(rc.exit(), format!("Could not {what} {name}{shown}: {rc} ({})", rc.standard()))
}

fn query(name: &str, node: Option<&str>, all: bool, out: &mut Out) -> Result<CrmExit, Fail> {
    // Without --node or --all, query the local node.
    let host = if all { None } else { Some(node.unwrap_or("localhost")) };
    let mut answer = open().and_then(|mut attrd| attrd.query(name, host).map_err(result_code));
    if host == Some("localhost")
        && let Ok(Some(values)) = &answer
        && let Ok(own) = admin::nodes::local_name()
        && values.iter().any(|(host, _)| *host != own)
    {
        // On a remote node, a cluster node replied with its own value. Query again by name.
        answer = open().and_then(|mut attrd| attrd.query(name, Some(&own)).map_err(result_code));
    }
    let answer = answer.map_err(|rc| {
        Fail::new(rc.exit(), format!("Could not query value of {name}: {rc} ({})", rc.standard()))
    })?;
    let Some(values) = answer else {
        return Err(Fail::new(
            CrmExit::Config,
            format!("Could not query value of {name}: attribute does not exist"),
        ));
    };
    for (host, value) in values {
        let value = value.unwrap_or_default();
        let line = [name, &host, &value].map(escape_for_terminal);
        out.line(&format!("name=\"{}\" host=\"{}\" value=\"{}\"", line[0], line[1], line[2]));
        out.xml(|| {
            Element::new("attribute")
                .with("name", name)
                .with("value", value.as_str())
                .with("host", host.as_str())
        });
    }
    Ok(CrmExit::Ok)
}
