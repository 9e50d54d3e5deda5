//! Renders the new cluster as `corosync.conf` and as crm shell definitions.

use std::fmt::Write as _;

use crm_language::words::quote;

use crate::model::{Cluster, Condition, Constraint, Container, Primitive, Score, Settings};

/// Line continuation in the crm language.
const BREAK: &str = " \\\n\t";

fn section(out: &mut String, indent: usize, name: &str, settings: &Settings) {
    let tabs = "\t".repeat(indent);
    let _ = writeln!(out, "{tabs}{name} {{");
    for (key, value) in settings {
        let _ = writeln!(out, "{tabs}\t{key}: {value}");
    }
    let _ = writeln!(out, "{tabs}}}");
}

pub fn corosync_conf(cluster: &Cluster) -> String {
    let mut out = String::from("totem {\n\tversion: 2\n");
    if let Some(name) = &cluster.name {
        let _ = writeln!(out, "\tcluster_name: {name}");
    }
    let (cipher, hash) = if cluster.is_encrypted { ("aes256", "sha256") } else { ("none", "none") };
    let _ = writeln!(out, "\ttransport: knet\n\tcrypto_cipher: {cipher}\n\tcrypto_hash: {hash}");
    for (key, value) in &cluster.totem {
        let _ = writeln!(out, "\t{key}: {value}");
    }
    for (number, settings) in &cluster.links {
        let mut all = vec![("linknumber".to_owned(), number.to_string())];
        all.extend(settings.iter().cloned());
        section(&mut out, 1, "interface", &all);
    }
    out.push_str("}\n\nnodelist {\n");
    for node in &cluster.nodes {
        let _ = writeln!(out, "\tnode {{");
        for (link, address) in node.addresses.iter().enumerate() {
            let _ = writeln!(out, "\t\tring{link}_addr: {address}");
        }
        if !node.name.is_empty() {
            let _ = writeln!(out, "\t\tname: {}", node.name);
        }
        let _ = writeln!(out, "\t\tnodeid: {}", node.id);
        if let Some(votes) = node.votes {
            let _ = writeln!(out, "\t\tquorum_votes: {votes}");
        }
        out.push_str("\t}\n");
    }
    out.push_str("}\n\nquorum {\n\tprovider: corosync_votequorum\n");
    for (key, value) in &cluster.quorum {
        let _ = writeln!(out, "\t{key}: {value}");
    }
    out.push_str("}\n\nlogging {\n");
    for (key, value) in &cluster.logging {
        let _ = writeln!(out, "\t{key}: {value}");
    }
    for settings in &cluster.subsystems {
        section(&mut out, 1, "logger_subsys", settings);
    }
    out.push_str("}\n");
    for (name, settings) in &cluster.sections {
        out.push('\n');
        section(&mut out, 0, name, settings);
    }
    out
}

/// Definitions for `crm configure load update`.
pub fn definitions(cluster: &Cluster) -> String {
    let resources = &cluster.resources;
    let mut out = resources.text.clone().unwrap_or_default();
    if let Some(capacity) = resources.capacity {
        for node in &cluster.nodes {
            let _ =
                writeln!(out, "node {}: {} utilization services={capacity}", node.id, node.name);
        }
    }
    resources.primitives.iter().for_each(|one| out.push_str(&primitive(one)));
    resources.groups.iter().for_each(|one| out.push_str(&container("group", one)));
    resources.clones.iter().for_each(|one| out.push_str(&container("clone", one)));
    let rank = |constraint: &&Constraint| match constraint {
        Constraint::Location { .. } | Constraint::Rule { .. } => 0,
        Constraint::Colocation { .. } => 1,
        Constraint::Order { .. } | Constraint::OptionalOrder { .. } => 2,
    };
    let mut constraints: Vec<&Constraint> = resources.constraints.iter().collect();
    constraints.sort_by_key(rank);
    for one in constraints {
        let _ = writeln!(out, "{}", constraint(one));
    }
    if !resources.topology.is_empty() {
        out.push_str("fencing_topology");
        for (node, levels) in &resources.topology {
            let levels: Vec<String> = levels.iter().map(|devices| devices.join(",")).collect();
            let _ = write!(out, "{BREAK}{node}: {}", levels.join(" "));
        }
        out.push('\n');
    }
    for (keyword, settings) in [
        ("property", &resources.properties),
        ("rsc_defaults", &resources.rsc_defaults),
        ("op_defaults", &resources.op_defaults),
    ] {
        if !settings.is_empty() {
            let _ = writeln!(out, "{keyword}{}", pairs(settings));
        }
    }
    for alert in &resources.alerts {
        let _ = write!(out, "alert {} {}", alert.id, quote(&alert.path));
        if !alert.attributes.is_empty() {
            let _ = write!(out, "{BREAK}attributes{}", pairs(&alert.attributes));
        }
        for recipient in &alert.recipients {
            let _ = write!(out, "{BREAK}to {}", quote(recipient));
        }
        out.push('\n');
    }
    if out.is_empty() {
        out.push_str("# The files have no resources.\n");
    }
    out
}

fn pairs(settings: &Settings) -> String {
    settings.iter().map(|(name, value)| format!(" {name}={}", quote(value))).collect()
}

fn primitive(one: &Primitive) -> String {
    let mut out = format!("primitive {} {}", one.id, qualified_agent(&one.agent));
    for (node, settings) in &one.node_params {
        let _ = write!(out, "{BREAK}params rule #uname eq {}{}", quote(node), pairs(settings));
    }
    for (keyword, settings) in [("params", &one.params), ("meta", &one.meta)] {
        if !settings.is_empty() {
            let _ = write!(out, "{BREAK}{keyword}{}", pairs(settings));
        }
    }
    if let Some(load) = one.load {
        let _ = write!(out, "{BREAK}utilization services={load}");
    }
    for (name, settings) in &one.ops {
        let _ = write!(out, "{BREAK}op {name}{}", pairs(settings));
    }
    out.push('\n');
    out
}

/// The qualified agent name, quoted only if needed. The meaning of a short name would depend on
/// which agents are installed.
fn qualified_agent(agent: &str) -> String {
    if !agent.contains(':') {
        return format!("ocf:heartbeat:{agent}");
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_.-:/@+".contains(c);
    if agent.chars().all(is_plain) { agent.to_owned() } else { quote(agent) }
}

fn container(keyword: &str, one: &Container) -> String {
    let mut out = format!("{keyword} {} {}", one.id, one.members.join(" "));
    if !one.meta.is_empty() {
        let _ = write!(out, "{BREAK}meta{}", pairs(&one.meta));
    }
    out.push('\n');
    out
}

fn score(score: &Score) -> String {
    match score {
        Score::Points(points) => points.to_string(),
        Score::Always => "inf".to_owned(),
        Score::Never => "-inf".to_owned(),
        Score::Attribute(name) => name.clone(),
    }
}

fn condition(test: &Condition) -> String {
    let joined =
        |all: &[Condition], word: &str| all.iter().map(condition).collect::<Vec<_>>().join(word);
    match test {
        Condition::Is(name, comparison, value) => format!("{name} {comparison} {}", quote(value)),
        Condition::Defined(name) => format!("defined {name}"),
        Condition::NotDefined(name) => format!("not_defined {name}"),
        Condition::All(all) => joined(all, " and "),
        Condition::Any(all) => joined(all, " or "),
    }
}

fn constraint(one: &Constraint) -> String {
    match one {
        Constraint::Location { id, resource, score: preference, node } => {
            format!("location {id} {resource} {}: {}", score(preference), quote(node))
        }
        Constraint::Rule { id, resource, score: preference, test } => {
            format!("location {id} {resource} rule {}: {}", score(preference), condition(test))
        }
        Constraint::Colocation { id, resource, other } => {
            format!("colocation {id} inf: {resource} {other}")
        }
        Constraint::Order { id, first, then, is_symmetrical } => {
            let way = if *is_symmetrical { "" } else { " symmetrical=false" };
            format!("order {id} Mandatory: {first} {then}{way}")
        }
        Constraint::OptionalOrder { id, first, then } => {
            format!("order {id} Optional: {first} {then}")
        }
    }
}
