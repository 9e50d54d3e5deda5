//! `crmadmin`: queries the state of controllers and lists nodes. Source:
//! `spec/cli-pacemaker.md` §8.5.

use std::time::{Duration, Instant};

use admin::nodes::{self, Kind};
use admin::source::{Call, CibLocation, OpenMode, STARTUP_TIMEOUT, result_code};
use base::CrmExit;
use base::options::{Arg, Parsed, Table, flag, hidden_alias, optional_value, value};
use cib::ResultCode;
use pacemaker_client::controld::Controld;
use pacemaker_client::pacemakerd::Pacemakerd;
use xml::Element;

use crate::output::{self, Fail, Out};

#[rustfmt::skip]
pub(crate) const TABLE: Table = Table {
    tool: "crmadmin",
    summary: "query and manage the Pacemaker controller",
    usage: "[OPTION…]",
    groups: &[("command", "Commands:"), ("additional", "Additional Options:")],
    options: &[
        value("status", 'S', "NODE", "command", "Display the state of the controller on NODE"),
        flag("pacemakerd", 'P', "command", "Display the state of the local pacemakerd and its daemons"),
        flag("dc_lookup", 'D', "command", "Display the name of the node that co-ordinates the cluster"),
        optional_value("nodes", 'N', "TYPE", "command", "Display all nodes, or those of these types (comma separated): all, cluster, guest, remote"),
        value("timeout", 't', "TIMESPEC", "additional", "Time to wait before declaring the operation failed"),
        flag("bash-export", 'B', "additional", "Display nodes as shell commands 'export NAME=ID' (with -N)"),
        value("ipc-name", 'i', "NAME", "additional", "Name to use for ipc instead of 'crmadmin' (with -P)"),
        flag("quiet", 'q', "", "Display only the essential query information"),
        hidden_alias("crmd_shutdown", 'K', "shutdown", Arg::Required("")),
        hidden_alias("debug_inc", ' ', "verbose", Arg::Required("")),
    ],
    formats: &["text", "xml"],
    notes: "TIMESPEC is a number of seconds, a number with a unit (ms, us, s, sec, m, min, h, hr), or an ISO 8601 duration.",
};

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    output::run(&TABLE, args, |parsed, out| work(location, parsed, out))
}

fn failed(rc: ResultCode) -> Fail {
    Fail::new(rc.exit(), format!("error: Command failed: {rc}"))
}

/// Reports a failed request to the controller.
fn request_failure(rc: ResultCode, out: &mut Out, timeout: Duration) -> Fail {
    if rc == ResultCode::ETIMEDOUT {
        let ms = timeout.as_millis();
        out.err(&format!("error: No reply received from controller before timeout ({ms}ms)"));
    }
    failed(rc)
}

fn open(out: &mut Out) -> Result<Controld, Fail> {
    Controld::connect_patiently("crmadmin", STARTUP_TIMEOUT).map_err(|error| {
        let rc = result_code(error);
        out.err(&format!("error: Could not connect to controller: {rc}"));
        failed(rc)
    })
}

/// A number with an optional unit, or an ISO 8601 duration.
fn parse_timespec(text: &str) -> Option<Duration> {
    if !text.starts_with('P') {
        return base::interval::parse(text).ok();
    }
    let ms = base::value::parse_interval(Some(text));
    (ms > 0).then(|| Duration::from_millis(ms.into()))
}

fn work(location: &CibLocation, parsed: &Parsed, out: &mut Out) -> Result<CrmExit, Fail> {
    let timeout = match parsed.value("timeout") {
        None => Duration::from_secs(30),
        Some(text) => parse_timespec(text).ok_or_else(|| {
            Fail::usage(format!(
                "Invalid value '{text}' for --timeout: expected a number with an optional unit, \
                 such as 30s or 2min"
            ))
        })?,
    };
    let command = parsed.items.iter().find(|item| {
        matches!(item.name, "status" | "pacemakerd" | "dc_lookup" | "nodes" | "shutdown")
    });
    if let Some(extra) = parsed.rest.first() {
        return Err(Fail::usage(format!("error: non-option ARGV-elements: {extra}")));
    }
    let Some(command) = command else {
        return Err(Fail::usage("error: Must specify a command option"));
    };
    match command.name {
        "nodes" => list(location, parsed, command.value.as_deref(), out),
        "dc_lookup" => show_dc(out, timeout),
        "status" => state(command.value.as_deref().unwrap_or(""), out, timeout),
        "shutdown" => Err(Fail::usage(
            "error: -K is no longer supported; run `systemctl stop pacemaker` on that node",
        )),
        _ => pacemakerd(parsed.value("ipc-name").unwrap_or("crmadmin"), out, timeout),
    }
}

fn show_dc(out: &mut Out, timeout: Duration) -> Result<CrmExit, Fail> {
    let mut controller = open(out)?;
    // A request sent while the cluster has no DC is never answered, so retry with growing timeouts.
    let deadline = Instant::now() + timeout;
    let mut attempt_timeout = Duration::from_millis(500);
    let answer = loop {
        let left = deadline.saturating_duration_since(Instant::now());
        match controller.ping(None, attempt_timeout.min(left)).map_err(result_code) {
            Err(ResultCode::ETIMEDOUT) if left > attempt_timeout => attempt_timeout *= 2,
            Err(rc) => return Err(request_failure(rc, out, timeout)),
            Ok(answer) => break answer,
        }
    };
    let dc = Some(answer.node).filter(|name| !name.is_empty());
    match &dc {
        Some(name) if out.quiet => out.line(name),
        Some(name) => out.line(&format!("Designated Controller is: {name}")),
        None => out.info("Designated Controller is: not yet elected"),
    }
    out.xml(|| Element::new("dc").with("node_name", dc.as_deref().unwrap_or("")));
    Ok(if dc.is_some() { CrmExit::Ok } else { CrmExit::NoDc })
}

fn state(node: &str, out: &mut Out, timeout: Duration) -> Result<CrmExit, Fail> {
    let mut controller = open(out)?;
    let ping = controller
        .ping(Some(node), timeout)
        .map_err(|error| request_failure(result_code(error), out, timeout))?;
    let (system, state, result) = (ping.subsystem, ping.state, ping.result);
    let from = if ping.node.is_empty() { node.to_owned() } else { ping.node };
    if out.quiet {
        out.line(&state);
    } else {
        // `crmd` is the controller's legacy name.
        let shown = if system == "crmd" { "Controller" } else { system.as_str() };
        out.line(&format!("{shown} on {from} in state {state}: {result}"));
    }
    out.xml(|| {
        Element::new("crmd")
            .with("node_name", from.as_str())
            .with("state", state)
            .with("result", result)
    });
    Ok(CrmExit::Ok)
}

fn pacemakerd(name: &str, out: &mut Out, timeout: Duration) -> Result<CrmExit, Fail> {
    let status = Pacemakerd::connect(name).and_then(|mut daemon| daemon.ping(timeout));
    let status = status.map_err(|error| {
        let rc = result_code(error);
        // A remote node has no pacemakerd; that is not a connection error.
        if rc != ResultCode::EREMOTEIO {
            out.err(&format!("error: Could not connect to launcher: {rc}"));
        }
        failed(rc)
    })?;
    let checked = status.last_good.and_then(|at| i64::try_from(at).ok()).unwrap_or(0);
    let stamp = status::clock::iso_local(checked);
    if out.quiet {
        out.line(&status.state);
    } else {
        out.line(&format!("Status of pacemakerd: '{}' (last updated {stamp})", status.friendly()));
    }
    out.xml(|| {
        Element::new("pacemakerd")
            .with("sys_from", status.sys_from.as_str())
            .with("state", status.state.as_str())
            .with("last_updated", stamp.as_str())
    });
    Ok(CrmExit::Ok)
}

fn list(
    location: &CibLocation,
    parsed: &Parsed,
    types: Option<&str>,
    out: &mut Out,
) -> Result<CrmExit, Fail> {
    let types = types.unwrap_or("all");
    let wanted: Vec<&str> = types.split(',').filter(|word| !word.is_empty()).collect();
    for word in &wanted {
        if !matches!(*word, "all" | "cluster" | "guest" | "remote" | "member") {
            return Err(Fail::usage(format!(
                "error: Invalid node type '{word}': expected all, cluster, guest or remote"
            )));
        }
    }
    let mut source = location.open("crmadmin", OpenMode::ReadOnly).map_err(failed)?;
    let answer = source.call(&Call { op: "cib_query", ..Call::default() }).map_err(failed)?;
    let cib = answer.output.ok_or_else(|| failed(answer.rc))?;
    let word = |kind: Kind| match kind {
        Kind::Cluster => "cluster",
        Kind::Guest => "guest",
        Kind::Remote => "remote",
    };
    let mut nodes = nodes::all(&cib);
    nodes.sort_by_key(|node| node.kind);
    nodes.retain(|node| wanted.iter().any(|wanted| *wanted == "all" || *wanted == word(node.kind)));
    for node in &nodes {
        if parsed.has("bash-export") {
            out.line(&format!("export {}={}", node.name, node.id));
        } else if out.quiet {
            out.line(&node.name);
        } else {
            out.line(&format!("{} node: {} ({})", word(node.kind), node.name, node.id));
        }
    }
    if nodes.is_empty() {
        out.info(match types {
            "all" => "No nodes configured",
            _ => "No nodes of the given type configured",
        });
    }
    out.xml(|| {
        let mut list = Element::new("nodes");
        for node in &nodes {
            let element = Element::new("node").with("type", word(node.kind));
            list.push(element.with("name", node.name.as_str()).with("id", node.id.as_str()));
        }
        list
    });
    Ok(CrmExit::Ok)
}
