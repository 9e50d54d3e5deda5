//! Converts Heartbeat's ipfail, which moved all resources to the node that reached the most ping
//! nodes (addresses that are pinged to test connectivity).

use super::HaCfSettings;
use crate::draft::Draft;
use crate::ledger::{Directive, Ledger, List, Risk};
use crate::model::{Cluster, Condition, Primitive, Score, pair};
use crate::rules::{PING, PINGS_MAX, interval};

pub(super) fn import(draft: &mut Draft, config: &HaCfSettings) {
    let Draft { cluster, ledger, .. } = draft;
    let directives: Vec<_> = config
        .pings
        .iter()
        .map(|(id, _)| *id)
        .chain(config.ping_groups.iter().map(|(id, ..)| *id))
        .chain(config.deadping.iter().map(|(id, _)| *id))
        .collect();
    let hosts: Vec<String> = config.pings.iter().flat_map(|(_, hosts)| hosts.clone()).collect();
    let count = hosts.len() + config.ping_groups.len();
    if config.uses_cib {
        let why = "with `crm` on, ipfail moved nothing. Only pingd used the ping nodes: \
                   ocf:pacemaker:ping needs them in its parameter host_list";
        for id in directives.into_iter().chain(config.ipfail) {
            ledger.no_effect(id, why);
        }
        return;
    }
    let Some(ipfail) = config.ipfail else {
        all(ledger, &directives, |ledger, id| {
            let why = "ipfail did not run, so nothing moved when a ping node was lost. To move \
                       services in that case, add a clone of ocf:pacemaker:ping (`crm ra info \
                       ocf:pacemaker:ping`)";
            ledger.no_effect(id, why);
        });
        return;
    };
    if count == 0 {
        ledger.no_effect(ipfail, "no ping node is named, so ipfail moved nothing");
        all(ledger, &directives, |ledger, id| ledger.no_effect(id, "no ping node is named"));
        return;
    }
    if count > PINGS_MAX {
        let why = format!(
            "with more than {PINGS_MAX} ping nodes their scores add up to INFINITY, so services do \
             not move when one is lost. Keep at most {PINGS_MAX} in ha.cf, and repeat the import"
        );
        ledger.dropped_placement(ipfail, why.clone());
        all(ledger, &directives, |ledger, id| ledger.dropped(id, Risk::Service, why.clone()));
        return;
    }
    let dead_time = config.deadping.map(|(_, time)| time.div_ceil(1000).max(1));
    let targets: Vec<String> =
        cluster.resources.services.iter().map(|service| service.target.clone()).collect();
    if !hosts.is_empty() {
        let agent = Primitive::new("ocf:pacemaker:ping")
            .param("host_list", hosts.join(" "))
            .param("multiplier", PING)
            .param("dampen", "5s");
        add(cluster, agent, "ping", dead_time);
        for target in &targets {
            let (score, test) =
                (Score::Attribute("pingd".into()), Condition::Defined("pingd".into()));
            cluster.add_location_rule(&format!("{target}-connected"), target, score, test);
        }
    }
    for (id, name, members) in &config.ping_groups {
        let agent = Primitive::new("ocf:pacemaker:ping")
            .param("name", name)
            .param("host_list", members.join(" "))
            .param("dampen", "5s");
        add(cluster, agent, &format!("ping-{name}"), dead_time);
        for target in &targets {
            let test = Condition::Is(name.clone(), "gt", "0".into());
            let score = Score::Points(PING.parse().unwrap_or(100_000));
            cluster.add_location_rule(&format!("{target}-{name}"), target, score, test);
        }
        ledger.carried(
            *id,
            format!(
                "a clone of ping; the group {name} counts as reachable as long as one of its hosts \
                 answers"
            ),
        );
    }
    for (id, hosts) in &config.pings {
        ledger.carried(*id, format!("a clone of ping checks {}", hosts.join(", ")));
    }
    if let Some((id, time)) = config.deadping {
        ledger.carried(id, format!("attempts and timeout of ping: {} in all", interval(time)));
    }
    ledger.carried(
        ipfail,
        "services move to the node that reaches more ping nodes; with equal numbers they stay",
    );
    if targets.is_empty() {
        ledger.note(List::NoEffect, Risk::Low, "ipfail had no service to move");
    }
}

/// Adds a clone of the ping resource `agent`. `dead_time` is `deadping`, in seconds.
fn add(cluster: &mut Cluster, mut agent: Primitive, name: &str, dead_time: Option<u64>) {
    let mut monitor = vec![pair("interval", "10s")];
    if let Some(seconds) = dead_time {
        let attempts = if seconds >= 6 { 3 } else { seconds };
        agent.params.push(pair("attempts", attempts));
        agent.params.push(pair("timeout", seconds / attempts));
        // The agent pings the hosts sequentially.
        monitor.push(pair("timeout", format!("{}s", 20 + seconds * PINGS_MAX as u64)));
    }
    agent.ops.push(("monitor".to_owned(), monitor));
    let id = cluster.add(agent, name, "ping");
    cluster.add_clone(&id, Vec::new());
}

/// Records the same outcome for several directives.
fn all(ledger: &mut Ledger, directives: &[Directive], record: impl Fn(&mut Ledger, Directive)) {
    directives.iter().for_each(|directive| record(ledger, *directive));
}
