//! Imports keepalived configurations, one file per node.

mod balancer;
mod checks;
mod commands;
mod context;
mod grammar;
mod instance;
mod leftovers;
mod mail;
mod network;
mod nodes;
mod notify;
mod placement;
mod service;

use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::Ledger;
use crate::model::pair;
use crate::rules;
pub use grammar::Include;
use grammar::Statement;

/// A node's configuration.
struct Host {
    name: String,
    /// Whether the user named the node with `NODE=`.
    is_named: bool,
    path: String,
    text: String,
    /// The top-level statements.
    top: Vec<Statement>,
}

impl Host {
    /// The top-level statements with this keyword.
    fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Statement> {
        self.top.iter().filter(move |one| one.name() == name)
    }

    /// Looks up a global setting.
    fn global(&self, name: &str) -> Option<&Statement> {
        self.all("global_defs").filter_map(|block| block.get(name)).last()
    }

    /// The network card for a device name. The devices that keepalived created for its instances
    /// no longer exist, so each stands for the card that it was on.
    fn card<'a>(&'a self, device: &'a str) -> &'a str {
        let creates = |one: &&Statement| {
            let id = one.get("virtual_router_id").map_or("", |line| line.arg(0));
            let line = one.get("use_vmac").or_else(|| one.get("use_ipvlan"));
            line.is_some_and(|line| {
                line.arg(0) == device || device.strip_prefix("vrrp.") == Some(id)
            })
        };
        let card = self.all("vrrp_instance").find(creates).and_then(|one| one.get("interface"));
        card.map_or(device, |line| line.arg(0))
    }
}

/// Imports the files of all nodes.
pub fn import(
    draft: &mut Draft,
    inputs: &[&Input],
    include: Include<'_>,
) -> Result<(), ImportError> {
    let mut hosts = Vec::new();
    let mut excluded = Vec::new();
    let names = nodes::names(inputs);
    for (input, name) in inputs.iter().zip(names) {
        if hosts.iter().any(|host: &Host| host.name == name) {
            let why = format!(
                "a second file for the node {name}: name each file's node on the command line, as \
                 `NODE={}`",
                input.path
            );
            return Err(ImportError::whole(&input.path, why));
        }
        let (top, lines) = grammar::read(draft, input, include)?;
        excluded.extend(lines);
        let (path, text, is_named) = (input.path.clone(), input.text.clone(), input.node.is_some());
        hosts.push(Host { name, is_named, path, text, top });
    }
    let groups = instance::read(&hosts)?;
    nodes::import(draft, &hosts, &groups)?;
    draft.cluster.logging.push(pair("to_syslog", "yes"));
    let targets = service::import(draft, &hosts, &groups, include)?;
    mail::import(draft, &hosts);
    balancer::import(draft, &hosts, &targets);
    draft.cluster.is_encrypted = true;
    rules::new_key(&mut draft.ledger);
    for host in &hosts {
        leftovers::record(&mut draft.ledger, host);
    }
    for (directive, id) in excluded {
        let why = format!("ignored on the nodes that do not match `@{id}`");
        if !draft.ledger.has_outcome(directive) {
            draft.ledger.no_effect(directive, why);
        }
    }
    Ok(())
}

/// Calls `record` for a statement and each of its descendants, unless it already has an outcome.
fn record_subtree(
    ledger: &mut Ledger,
    statement: &Statement,
    record: impl Fn(&mut Ledger, &Statement),
) {
    for one in statement.all() {
        if !ledger.has_outcome(one.directive) {
            record(ledger, one);
        }
    }
}
