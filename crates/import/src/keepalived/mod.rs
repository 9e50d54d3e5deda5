//! Imports keepalived configurations, one file per node.

mod balancer;
mod checks;
mod grammar;
mod instance;
mod nodes;
mod service;

use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::{Ledger, List, Risk};
use crate::model::pair;
use crate::rules;
pub use grammar::Include;
use grammar::Statement;
use instance::Instance;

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
    let targets = service::import(draft, &hosts, &groups)?;
    balancer::import(draft, &hosts, &targets);
    draft.cluster.is_encrypted = true;
    rules::new_key(&mut draft.ledger);
    for host in &hosts {
        host.top.iter().for_each(|one| other_statements(&mut draft.ledger, host, one));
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

/// Handles the statements outside VRRP instances.
fn other_statements(ledger: &mut Ledger, host: &Host, top: &Statement) {
    match top.name() {
        "global_defs" => {
            for one in &top.block {
                global(ledger, one);
            }
            record_subtree(ledger, top, |ledger, one| {
                ledger
                    .carried(one.directive, "each of its settings has its own entry in this report")
            });
        }
        "static_ipaddress" | "static_routes" | "static_rules" => {
            record_subtree(ledger, top, |ledger, one| {
                let what = format!(
                    "this setting belongs to the machine, not to the cluster: put it into the \
                     network configuration of {}",
                    host.name
                );
                ledger.by_hand(one.directive, Risk::Service, what);
            })
        }
        "vrrp_script" | "vrrp_track_process" | "vrrp_track_file" | "track_file" => {
            record_subtree(ledger, top, |ledger, one| {
                let why = format!("no instance tracks {}, so it never ran", top.arg(0));
                ledger.no_effect(one.directive, why);
            })
        }
        "bfd_instance" => record_subtree(ledger, top, |ledger, one| {
            ledger.dropped(
                one.directive,
                Risk::Service,
                "BFD has no counterpart: the ring detects a failed node within the token timeout",
            );
        }),
        "vrrp_sync_group" => record_subtree(ledger, top, |ledger, one| {
            ledger.no_effect(one.directive, "none of its instances is defined");
        }),
        name => record_subtree(ledger, top, |ledger, one| {
            let why = format!(
                "`{name}` is not a known keepalived keyword: keepalived logs and ignores it"
            );
            ledger.no_effect(one.directive, why);
        }),
    }
}

/// Records the outcome of one statement in `global_defs`.
fn global(ledger: &mut Ledger, one: &Statement) {
    let name = one.name();
    let what = match name {
        "script_user" => "`user` of the agents that run scripts",
        "startup_script" | "shutdown_script" => {
            record_subtree(ledger, one, |ledger, one| {
                ledger.by_hand(
                    one.directive,
                    Risk::Service,
                    "run the script from a systemd unit of your own",
                );
            });
            return;
        }
        "smtp_alert" | "smtp_alert_vrrp" => "an alert of the cluster",
        "vrrp_garp_master_repeat" => "arp_count",
        "vrrp_garp_master_refresh" => "arp_count_refresh",
        "notification_email"
        | "notification_email_from"
        | "smtp_server"
        | "smtp_connect_timeout"
        | "smtp_helo_name" => {
            record_subtree(ledger, one, |ledger, one| {
                ledger.no_effect(
                    one.directive,
                    "no instance has smtp_alert, so fail-overs sent no mail",
                );
            });
            return;
        }
        _ if name.starts_with("enable_snmp")
            || name.starts_with("snmp")
            || name.contains("fifo")
            || name.contains("dbus") =>
        {
            record_subtree(ledger, one, |ledger, one| {
                let why = "cluster events are reported by `crm_mon` and by alerts (`crm \
                           configure alert`)";
                ledger.dropped(one.directive, Risk::Low, why);
            });
            return;
        }
        _ => {
            record_subtree(ledger, one, |ledger, one| {
                ledger.not_needed(one.directive, "it only affected keepalived itself")
            });
            return;
        }
    };
    record_subtree(ledger, one, |ledger, one| ledger.carried(one.directive, what));
}

/// Adds a mail alert if any instance had `smtp_alert`.
fn mail(draft: &mut Draft, hosts: &[Host], instances: &[&Instance<'_>]) {
    let is_on = |one: &Statement| rules::boolean(one.arg(0)).unwrap_or(true);
    let wants = instances.iter().any(|one| one.tree.get("smtp_alert").is_some_and(is_on))
        || hosts.iter().any(|host| {
            ["smtp_alert", "smtp_alert_vrrp"]
                .iter()
                .any(|name| host.global(name).is_some_and(is_on))
        })
        || hosts
            .iter()
            .flat_map(|host| host.all("vrrp_sync_group"))
            .any(|group| group.get("smtp_alert").is_some_and(is_on));
    if !wants {
        return;
    }
    let Draft { cluster, ledger, .. } = draft;
    let mut recipients: Vec<String> = Vec::new();
    let mut attributes = Vec::new();
    for host in hosts {
        if let Some(block) = host.global("notification_email") {
            let words = block
                .block
                .iter()
                .flat_map(|one| one.words.iter())
                .chain(block.words.iter().skip(1));
            for word in words {
                if !recipients.contains(word) {
                    recipients.push(word.clone());
                }
            }
            record_subtree(ledger, block, |ledger, one| {
                ledger.carried(one.directive, "recipients of the alert")
            });
        }
        if let Some(from) = host.global("notification_email_from") {
            if attributes.is_empty() {
                attributes.push(pair("email_sender", from.arg(0)));
            }
            ledger.carried(from.directive, "email_sender of the alert");
        }
        for name in ["smtp_server", "smtp_connect_timeout", "smtp_helo_name"] {
            if let Some(one) = host.global(name) {
                ledger.not_needed(
                    one.directive,
                    "the alert sends mail by the machine's own mailer (`sendmail`)",
                );
            }
        }
    }
    if recipients.is_empty() {
        ledger.note(
            List::NoEffect,
            Risk::Low,
            "smtp_alert is on, but notification_email names no address, so no mail was sent",
        );
        return;
    }
    let id = cluster.names.claim("mail", "alert");
    cluster.resources.alerts.push(crate::model::Alert {
        id,
        path: "/var/lib/pacemaker/alert_smtp.sh".to_owned(),
        attributes,
        recipients,
    });
    ledger.to_do(
        Risk::Low,
        "mail about fail-overs: copy /usr/share/pacemaker/alerts/alert_smtp.sh.sample to \
         /var/lib/pacemaker/alert_smtp.sh on all nodes, mode 0755",
    );
}
