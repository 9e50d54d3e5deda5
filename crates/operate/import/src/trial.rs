//! `quorate import --check`: finds out what would fail if this node ran the imported cluster. It
//! starts and stops nothing, and writes no file.

use std::path::Path;

use agents::{AgentDirs, Class};
use readiness::{Checker, Purpose, Resource};
use scheduler::Input;
pub use status::readiness::CheckResult;
use status::readiness::Note;
use xml::Element;

use crate::heartbeat::SCRIPTS;
use crate::loads;

pub fn word(verdict: CheckResult) -> &'static str {
    match verdict {
        CheckResult::Fails => "would fail",
        CheckResult::Risk | CheckResult::Hint => "warning",
        CheckResult::Unchecked => "not checked",
        CheckResult::Passed => "ok",
    }
}

/// Checks an import's results on this host. `conf` is `None` if there is no `corosync.conf`. The
/// findings are sorted with the failures first.
pub fn run(conf: Option<&str>, definitions: &str) -> Vec<Note> {
    let node = conf
        .ok_or_else(|| {
            "it is missing; report.txt says what the import needs to write it".to_owned()
        })
        .and_then(|conf| setup::imported::local_node(conf.as_bytes()).map_err(String::from));
    let mut found = Vec::new();
    if let Err(why) = &node {
        found.push(CheckResult::Fails.note(format!("corosync.conf: {why}")));
    }
    let cib = loads::parse(definitions);
    match &cib {
        Ok(cib) => found.extend(loads::check(cib).errors.into_iter().map(|error| {
            let error = error.text;
            CheckResult::Fails
                .note(format!("{} does not load: {error}", loads::place(definitions, &error)))
        })),
        Err(errors) => found.extend(errors.iter().map(|error| {
            CheckResult::Fails.note(format!("{} does not load: {error}", loads::DEFINITIONS))
        })),
    }
    match (node, cib) {
        (Ok(node), Ok(cib)) => found.extend(on_node(&node, cib, definitions)),
        _ => found.push(CheckResult::Unchecked.note("what the resources need on this node")),
    }
    let network = "the key, the firewall and the other nodes: `quorate doctor` checks those";
    found.push(CheckResult::Unchecked.note(network));
    found.sort_by_key(|it| it.verdict);
    found
}

fn on_node(node: &str, cib: Element, definitions: &str) -> Vec<Note> {
    let alerts = cib.descendants().filter(|part| part.name() == "alert");
    let mut found: Vec<(String, Note)> = alerts
        .filter_map(|alert| Some((alert.id()?.to_owned(), readiness::program(alert.get("path")?))))
        .collect();
    let all = resources(node, cib);
    let checker = Checker::new(&all, Purpose::Import);
    for (at, one) in all.iter().enumerate() {
        let notes = special_case(one).map_or_else(|| checker.check(at), |note| vec![note]);
        found.extend(notes.into_iter().map(|note| (one.id().to_owned(), note)));
    }
    // What has passed takes one line for each resource.
    found.dedup_by(|(id, note), (earlier_id, earlier)| {
        let continues =
            id == earlier_id && [note.verdict, earlier.verdict] == [CheckResult::Passed; 2];
        if continues {
            earlier.text = format!("{}; {}", earlier.text, note.text);
        }
        continues
    });
    let with_place = |(id, note): (String, Note)| {
        let Note { verdict, text, .. } = note.unconfirmed();
        verdict.note(format!("{} {id}: {text}", loads::place(definitions, &id)))
    };
    found.into_iter().map(with_place).collect()
}

fn special_case(Resource { agent, config, .. }: &Resource) -> Option<Note> {
    if !config.is_allowed {
        let but = ", but its agent is missing, so load cluster.crm on another node";
        let but = if AgentDirs::system().exists(agent) { "" } else { but };
        return Some(CheckResult::Passed.note(format!("it never runs here{but}")));
    }
    let (kind, script) = (&agent.kind, format!("{SCRIPTS}/{}", agent.kind));
    (agent.class == Class::Service && Path::new(&script).exists()).then(|| {
        CheckResult::Fails.note(format!(
            "Heartbeat ran {script}, not the service {kind}; change the agent to `lsb:{script}`"
        ))
    })
}

/// The primitives with their parameters on `node`. The scheduler evaluates the rules.
fn resources(node: &str, mut cib: Element) -> Vec<Resource> {
    // Attributes that agents set are unknown now, and keep a resource off a node only for a time.
    let is_lasting = |part: &Element| {
        part.name() != "expression"
            || part.get("attribute").is_some_and(|name| name.starts_with('#'))
    };
    if let Some(constraints) = cib.at_mut(&["configuration", "constraints"]) {
        constraints.retain_children(|constraint| {
            let is_ban =
                |part: &Element| part.get("score").is_some_and(|score| score.starts_with('-'));
            constraint.descendants().all(is_lasting) || !constraint.descendants().any(is_ban)
        });
    }
    let nodes = cib.child_or_new("configuration").child_or_new("nodes");
    if !nodes.children().any(|it| it.get("uname") == Some(node)) {
        nodes.push(Element::new("node").with("id", node).with("uname", node));
    }
    readiness::resources(&cib, node, Input { now: status::clock::now(), ..Input::default() })
}
