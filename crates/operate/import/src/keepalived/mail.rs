//! Converts `smtp_alert` to an alert of the cluster.

use super::grammar::Statement;
use super::{Host, record_subtree};
use crate::draft::Draft;
use crate::ledger::{List, Risk};
use crate::model::{Alert, pair};
use crate::rules;

/// Adds a mail alert if any instance had `smtp_alert`.
pub(super) fn import(draft: &mut Draft, hosts: &[Host]) {
    let is_switch = |one: &&Statement| {
        matches!(one.name(), "smtp_alert" | "smtp_alert_vrrp")
            && rules::boolean(one.arg(0)).unwrap_or(true)
    };
    let blocks = hosts.iter().flat_map(|host| &host.top);
    let switches: Vec<&Statement> = blocks.flat_map(|one| &one.block).filter(is_switch).collect();
    if switches.is_empty() {
        return;
    }
    let Draft { cluster, ledger, .. } = draft;
    let mut recipients: Vec<String> = Vec::new();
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
            if block.words.len() > 1 || !block.block.is_empty() {
                record_subtree(ledger, block, |ledger, one| {
                    one.carry(ledger, one.words.len(), "recipients of the alert");
                });
            }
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
    let mut attributes = Vec::new();
    for from in hosts.iter().filter_map(|host| host.global("notification_email_from")) {
        let sender = pair("email_sender", from.arg(0));
        if attributes.is_empty() || attributes.contains(&sender) {
            attributes = vec![sender];
            from.carry(ledger, 1, "email_sender of the alert");
        } else {
            ledger.dropped(from.directive, Risk::Low, "all nodes use the first node's sender");
        }
    }
    for one in switches {
        let what = "an alert, which mails the events of all resources and nodes";
        ledger.different(one.directive, Risk::Low, what);
    }
    let id = cluster.names.claim("mail", "alert");
    cluster.resources.alerts.push(Alert {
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
