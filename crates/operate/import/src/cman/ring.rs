//! Converts cman's node, Totem, quorum and logging settings.

use xml::Element;

use super::attributes::{Attributes, is_on};
use crate::draft::Draft;
use crate::input::{ImportError, too_many_nodes};
use crate::ledger::{List, Risk};
use crate::model::{Settings, pair};
use crate::rules::boolean;

/// cman's default token timeout, in milliseconds.
const TOKEN: u64 = 10_000;
/// cman's default log file.
const LOG: &str = "/var/log/cluster/corosync.log";
/// Default of `dc-deadtime`, in seconds.
const DC_DEADTIME: i64 = 20;

pub(super) fn import(
    draft: &mut Draft,
    attrs: &Attributes,
    root: &Element,
) -> Result<(), ImportError> {
    draft.cluster.is_encrypted = true;
    let name = root.get("name").filter(|name| !name.is_empty());
    draft.cluster.name = name.map(str::to_owned);
    let ledger = &mut draft.ledger;
    attrs.carried(
        ledger,
        root,
        &["name"],
        "cluster_name; GFS2 file systems have it in their lock table",
    );
    attrs.record_rest(ledger, root, |ledger, id| {
        ledger.not_needed(id, "corosync.conf has no such setting")
    });
    nodes(draft, attrs, root)?;
    // A missing section is treated as an empty one.
    let none = Element::new("none");
    let part = |name: &str| root.child(name).unwrap_or(&none).clone();
    totem(draft, attrs, &part("totem"))?;
    quorum(draft, attrs, &part("cman"), root.child("quorumd").is_some());
    logging(draft, attrs, &part("logging"));
    Ok(())
}

fn nodes(draft: &mut Draft, attrs: &Attributes, root: &Element) -> Result<(), ImportError> {
    let Draft { cluster, ledger, hosts } = draft;
    let all: Vec<&Element> = root
        .children_named("clusternodes")
        .flat_map(|nodes| nodes.children_named("clusternode"))
        .collect();
    too_many_nodes(all.len()).map_err(|why| attrs.error_at(root, why))?;
    let has_second_link = !all.is_empty() && all.iter().all(|node| node.child("altname").is_some());
    for element in &all {
        let name = element.get("name").filter(|name| !name.is_empty());
        let Some(name) = name else {
            return Err(
                attrs.error_at(element, "the clusternode has no name; add the attribute `name`")
            );
        };
        if cluster.has_node(name) {
            return Err(attrs.error_at(
                element,
                format!("duplicate node {name}; remove or rename one of its clusternode elements"),
            ));
        }
        let address = hosts.address_or_name(name);
        cluster.add_node(name, &address);
        let Some(node) = cluster.nodes.last_mut() else { continue };
        if let Some(text) = element.get("nodeid") {
            node.id = text.parse().ok().filter(|id| *id > 0).ok_or_else(|| {
                attrs.error_at(element, format!("nodeid=\"{text}\" is not a number above 0"))
            })?;
        }
        let votes = element.get("votes").and_then(|votes| votes.parse::<u32>().ok());
        node.votes = votes.filter(|votes| *votes != 1);
        if let Some(alternative) = element.child("altname") {
            if has_second_link && let Some(name) = alternative.get("name") {
                node.addresses.push(hosts.address_or_name(name));
                attrs.carried(ledger, alternative, &["name"], "ring1_addr");
            } else {
                attrs.record_one(ledger, alternative, "name", |ledger, id| {
                    let why = "not all nodes have an altname, and a second link needs an address \
                               for every node. Add each node's second address to corosync.conf as \
                               ring1_addr";
                    ledger.dropped(id, Risk::Service, why);
                });
            }
            attrs.record_rest(ledger, alternative, |ledger, id| {
                ledger
                    .not_needed(id, "knet derives the port from the link number; see docs/ports.md")
            });
        }
        attrs.carried(
            ledger,
            element,
            &["name"],
            "name and ring0_addr: a host name on the cluster's network",
        );
        attrs.carried(ledger, element, &["nodeid"], "nodeid");
        attrs.carried(ledger, element, &["votes"], "quorum_votes");
        attrs.record_rest(ledger, element, |ledger, id| {
            ledger.by_hand(
                id,
                Risk::Low,
                "dlm has a file of its own now: if this is a dlm setting, put it into \
                 /etc/dlm/dlm.conf",
            );
        });
    }
    let mut ids: Vec<u32> = cluster.nodes.iter().map(|node| node.id).collect();
    ids.sort_unstable();
    if ids.windows(2).any(|two| two[0] == two[1]) {
        return Err(
            attrs.error_at(root, "two nodes have the same nodeid; give each clusternode its own")
        );
    }
    if cluster.nodes.is_empty() {
        cluster.lacks_nodes = true;
        ledger.to_do(
            Risk::Service,
            "the file has no clusternode, so no corosync.conf was written. Add the nodes to \
             cluster.conf, then repeat the import",
        );
    }
    Ok(())
}

fn totem(draft: &mut Draft, attrs: &Attributes, totem: &Element) -> Result<(), ImportError> {
    let Draft { cluster, ledger, .. } = draft;
    let number = |name: &str| -> Result<Option<u64>, ImportError> {
        let Some(text) = totem.get(name) else { return Ok(None) };
        let wrong =
            || attrs.error_at(totem, format!("{name}=\"{text}\" is not a number of milliseconds"));
        text.parse().map(Some).map_err(|_| wrong())
    };
    let token = number("token")?;
    cluster.totem.push(pair("token", token.unwrap_or(TOKEN)));
    attrs.carried(ledger, totem, &["token"], "token");
    if token.is_none() {
        let what = "no token is set: cman's default was 10 s, today's is 3 s, so token: 10000";
        ledger.note(List::Carried, Risk::Low, what);
    }
    if let Some(consensus) = number("consensus")? {
        if consensus.saturating_mul(5) >= token.unwrap_or(TOKEN).saturating_mul(6) {
            cluster.totem.push(pair("consensus", consensus));
            attrs.carried(ledger, totem, &["consensus"], "consensus");
        } else {
            attrs.record_one(ledger, totem, "consensus", |ledger, id| {
                let what = "the value is below the minimum of 1.2 × token, so the default (1.2 × \
                            token) is used";
                ledger.different(id, Risk::Low, what);
            });
        }
    }
    for name in ["join", "fail_recv_const", "token_retransmits_before_loss_const"] {
        if let Some(value) = number(name)? {
            cluster.totem.push(pair(name, value));
            attrs.carried(ledger, totem, &[name], name);
        }
    }
    if totem.get("secauth").and_then(boolean) == Some(false) {
        cluster.is_encrypted = false;
        let what = "crypto_cipher: none, crypto_hash: none, as before. Safer: aes256 and sha256, \
                    with a key";
        attrs.carried(ledger, totem, &["secauth"], what);
    } else {
        attrs.carried(ledger, totem, &["secauth"], "crypto_cipher: aes256, crypto_hash: sha256");
    }
    if let Some(mode @ ("active" | "passive")) = totem.get("rrp_mode") {
        cluster.totem.push(pair("link_mode", mode));
        attrs.carried(ledger, totem, &["rrp_mode"], "link_mode");
    }
    if let Some(file) = totem.get("keyfile") {
        keyfile(draft, file);
        attrs.carried(&mut draft.ledger, totem, &["keyfile"], "keyfile");
    }
    let Draft { cluster, ledger, .. } = draft;
    for interface in totem.children_named("interface") {
        // 5405 is Corosync's default port.
        if let Some(port) = interface.get("mcastport").filter(|port| *port != "5405") {
            let link = interface.get("ringnumber").and_then(|ring| ring.parse().ok()).unwrap_or(0);
            cluster.links.push((link, vec![pair("mcastport", port)]));
        }
        attrs.carried(ledger, interface, &["mcastport"], "mcastport");
        attrs.record_rest(ledger, interface, |ledger, id| {
            ledger.not_needed(id, "the node list has the addresses")
        });
    }
    attrs.record_rest(ledger, totem, |ledger, id| {
        ledger.dropped(id, Risk::Low, "the new cluster uses its own default")
    });
    Ok(())
}

fn keyfile(draft: &mut Draft, file: &str) {
    draft.cluster.totem.push(pair("keyfile", file));
    draft.ledger.to_do(
        Risk::Service,
        format!(
            "{file} stays the ring's key if it has 128 bytes or more on all nodes. Otherwise \
             remove `keyfile` from corosync.conf and create a new key with `corosync-keygen`"
        ),
    );
}

/// Converts the `<cman>` element. `has_disk` is true if the cluster had a quorum disk.
fn quorum(draft: &mut Draft, attrs: &Attributes, cman: &Element, has_disk: bool) {
    let is_pair = draft.cluster.nodes.len() == 2;
    if let Some(file) = cman.get("keyfile") {
        keyfile(draft, file);
    }
    let Draft { cluster, ledger, .. } = draft;
    attrs.carried(ledger, cman, &["keyfile"], "totem.keyfile");
    let votes: u64 = cluster.nodes.iter().map(|node| u64::from(node.votes.unwrap_or(1))).sum();
    let two = is_on(cman, "two_node");
    if is_pair && !two && !has_disk {
        cluster.quorum.extend([pair("two_node", "0"), pair("wait_for_all", "0")]);
        ledger.note(
            List::Carried,
            Risk::Service,
            "cman had no two_node: when one of the two nodes dies, the other one has no quorum and \
             stops its services, as before. To keep them running, set `two_node: 1` in \
             corosync.conf and configure fencing",
        );
    }
    if !is_pair && two {
        attrs.record_one(ledger, cman, "two_node", |ledger, id| {
            ledger.no_effect(id, "the cluster does not have two nodes");
        });
    }
    attrs.record_one(ledger, cman, "two_node", |ledger, id| match (two, is_pair && has_disk) {
        (true, _) => ledger.carried(
            id,
            "two_node, and wait_for_all: 0: a node starts the services without waiting for the \
             other, unless post_join_delay is -1",
        ),
        (false, true) => {
            ledger.different(id, Risk::Service, "two_node: 1 replaces the quorum disk")
        }
        (false, false) => ledger.carried(id, "quorum needs more than half of the votes"),
    });
    if let Some(Ok(expected)) = cman.get("expected_votes").map(str::parse::<u64>) {
        let counted = "the new cluster counts the votes of the node list";
        attrs.record_one(ledger, cman, "expected_votes", |ledger, id| {
            if expected == votes || two && is_pair && expected == 1 {
                ledger.carried(id, counted);
            } else if has_disk {
                ledger.different(id, Risk::Low, format!("{counted}, without the quorum disk"));
            } else if two || is_pair {
                ledger.dropped_placement(id, format!("{counted}, which are {votes}"));
            } else {
                cluster.quorum.push(pair("expected_votes", expected));
                ledger.carried(id, "expected_votes");
            }
        });
    }
    if let Some(port) = cman.get("port").filter(|port| *port != "5405") {
        match cluster.links.iter_mut().find(|(link, _)| *link == 0) {
            Some((_, settings)) => *settings = vec![pair("mcastport", port)],
            None => cluster.links.insert(0, (0, vec![pair("mcastport", port)])),
        }
    }
    attrs.carried(ledger, cman, &["port"], "mcastport");
    for part in cman.descendants() {
        attrs.record_rest(ledger, part, |ledger, id| {
            ledger.not_needed(
                id,
                "the ring sends to the addresses of the node list, and has none of cman's settings",
            );
        });
    }
}

/// Converts `fence_daemon`, except for `post_fail_delay`.
pub(super) fn fence_daemon(draft: &mut Draft, attrs: &Attributes, root: &Element) {
    let Draft { cluster, ledger, .. } = draft;
    let Some(daemon) = root.child("fence_daemon") else { return };
    match daemon.get("post_join_delay").and_then(|delay| delay.parse::<i64>().ok()) {
        // -1 means that cman waited indefinitely for the other nodes.
        Some(-1) => {
            let is_pair = cluster.nodes.len() == 2;
            if is_pair && !cluster.quorum.iter().any(|(name, _)| name == "two_node") {
                cluster.quorum.push(pair("two_node", "1"));
            }
            cluster.quorum.retain(|(name, _)| name != "wait_for_all");
            cluster.quorum.push(pair("wait_for_all", "1"));
            attrs.carried(
                ledger,
                daemon,
                &["post_join_delay"],
                "wait_for_all: 1: nothing starts, and no node is fenced, until all nodes have \
                 joined once",
            );
        }
        Some(delay) if delay > DC_DEADTIME => {
            cluster.resources.properties.push(pair("dc-deadtime", format!("{delay}s")));
            attrs.carried(
                ledger,
                daemon,
                &["post_join_delay"],
                "dc-deadtime: how long a node that starts waits for others",
            );
        }
        _ => attrs.carried(
            ledger,
            daemon,
            &["post_join_delay"],
            "a node that starts waits 20 s for the others (the default dc-deadtime), which covers \
             this delay",
        ),
    }
    if is_on(daemon, "clean_start") {
        cluster.resources.properties.push(pair("startup-fencing", "false"));
        attrs.record_one(ledger, daemon, "clean_start", |ledger, id| {
            let what = "startup-fencing=false: nodes that are not seen at the start are assumed to \
                        be off. cman did the same, but this differs from the default, and if one \
                        of them runs its services, DATA CAN BE LOST. Safer: `crm configure \
                        property startup-fencing=true`";
            ledger.different(id, Risk::Data, what);
        });
    }
    attrs.carried(ledger, daemon, &["clean_start"], "startup-fencing=true, the default");
    for name in ["skip_undefined", "override_path", "override_time"] {
        attrs.record_one(ledger, daemon, name, |ledger, id| {
            ledger.not_needed(
                id,
                "`stonith_admin --confirm NODE` does what `fence_ack_manual NODE` did",
            );
        });
    }
}

fn logging(draft: &mut Draft, attrs: &Attributes, logging: &Element) {
    const KEYS: &[(&str, &str)] = &[
        ("to_syslog", "to_syslog"),
        ("syslog_facility", "syslog_facility"),
        ("syslog_priority", "syslog_priority"),
        ("to_logfile", "to_logfile"),
        ("to_file", "to_logfile"),
        ("logfile", "logfile"),
        ("logfile_priority", "logfile_priority"),
        ("debug", "debug"),
    ];
    let Draft { cluster, ledger, .. } = draft;
    let value = |key: &str, value: &str| match (key, boolean(value)) {
        ("to_syslog" | "to_logfile", Some(is_on)) => (if is_on { "yes" } else { "no" }).to_owned(),
        ("debug", Some(is_on)) => (if is_on { "on" } else { "off" }).to_owned(),
        _ => value.to_owned(),
    };
    let keys = |from: &Element| -> Settings {
        let set = KEYS.iter().filter_map(|(old, new)| Some(pair(new, value(new, from.get(old)?))));
        set.collect()
    };
    let mut own = keys(logging);
    let has = |own: &Settings, name: &str| own.iter().any(|(known, _)| known == name);
    if !has(&own, "to_syslog") {
        own.insert(0, pair("to_syslog", "yes"));
    }
    if !has(&own, "to_logfile") {
        own.push(pair("to_logfile", "yes"));
    }
    if !has(&own, "logfile") && own.contains(&pair("to_logfile", "yes")) {
        own.push(pair("logfile", LOG));
    }
    for (old, new) in KEYS {
        attrs.carried(ledger, logging, &[old], new);
    }
    for daemon in logging.children_named("logging_daemon") {
        let name = daemon.get("name").unwrap_or("");
        if name == "corosync" {
            let settings = keys(daemon);
            match daemon.get("subsys") {
                Some(subsystem) => {
                    let name = [pair("subsys", subsystem)];
                    cluster.subsystems.push(name.into_iter().chain(settings).collect());
                }
                None => {
                    own.retain(|(known, _)| settings.iter().all(|(name, _)| name != known));
                    own.extend(settings);
                }
            }
            let names: Vec<&str> =
                KEYS.iter().map(|(old, _)| *old).chain(["name", "subsys"]).collect();
            attrs.carried(ledger, daemon, &names, "the same key in logging or logger_subsys");
        } else if is_on(daemon, "debug") {
            attrs.record_rest(ledger, daemon, |ledger, id| {
                let what = format!(
                    "{name} no longer exists. For debug logs of its replacement, set \
                     PCMK_debug=yes in /etc/default/pacemaker (/etc/sysconfig/pacemaker)"
                );
                ledger.by_hand(id, Risk::Low, what);
            });
        } else {
            attrs.record_rest(ledger, daemon, |ledger, id| {
                ledger.not_needed(id, "this daemon no longer exists")
            });
        }
    }
    attrs.record_rest(ledger, logging, |ledger, id| ledger.not_needed(id, "not a logging setting"));
    cluster.logging = own;
}
