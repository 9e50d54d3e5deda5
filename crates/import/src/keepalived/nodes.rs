//! Derives node names, addresses and the token timeout.

use std::net::IpAddr;

use super::Host;
use super::instance::Group;
use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::{List, Risk};
use crate::model::pair;
use crate::rules;

/// Uses the node names given by the user, or else the parts of the paths that differ.
pub(super) fn names(inputs: &[&Input]) -> Vec<String> {
    let words = |path: &str| -> Vec<String> {
        let path = path.strip_suffix(".conf").unwrap_or(path);
        path.split(['/', '.', ' '])
            .flat_map(|part| part.split(['-', '_']))
            .map(str::to_owned)
            .collect()
    };
    let all: Vec<Vec<String>> = inputs.iter().map(|input| words(&input.path)).collect();
    let is_common = |word: &String| all.iter().all(|words| words.contains(word));
    let name = |(at, input): (usize, &&Input)| {
        if let Some(node) = &input.node {
            return node.clone();
        }
        // Prefer the file name over directory names.
        let own: Vec<String> =
            all[at].iter().filter(|word| !word.is_empty() && !is_common(word)).cloned().collect();
        let file = words(input.path.rsplit('/').next().unwrap_or(""));
        let in_file: Vec<String> = own.iter().filter(|word| file.contains(word)).cloned().collect();
        let best = if in_file.is_empty() { own } else { in_file };
        if best.is_empty() { format!("node{}", at + 1) } else { best.join("-") }
    };
    inputs.iter().enumerate().map(name).collect()
}

pub(super) fn import(
    draft: &mut Draft,
    hosts: &[Host],
    groups: &[Group<'_>],
) -> Result<(), ImportError> {
    let Draft { cluster, ledger, hosts: known } = draft;
    // By index of the file: the node's own address, and its unicast peers.
    let mut own: Vec<Option<String>> = vec![None; hosts.len()];
    let mut peers: Vec<Vec<String>> = vec![Vec::new(); hosts.len()];
    for one in groups.iter().flat_map(|group| &group.instances) {
        for name in ["unicast_src_ip", "mcast_src_ip"] {
            let Some(source) = one.tree.get(name) else { continue };
            let text = source.arg(0);
            let address = text.split('/').next().unwrap_or("");
            if address.parse::<IpAddr>().is_err() {
                return Err(source.error_at(format!("`{text}` is not an IP address")));
            }
            own[one.host].get_or_insert_with(|| address.to_owned());
            if text.contains('/') {
                let what = format!(
                    "ring0_addr: {address}; the netmask was removed, because ring0_addr takes none"
                );
                ledger.different(source.directive, Risk::Low, what);
            } else {
                ledger.carried(source.directive, format!("ring0_addr: {address}"));
            }
        }
        for block in one.tree.block.iter().filter(|statement| statement.name() == "unicast_peer") {
            for peer in &block.block {
                let address = peer.name().split('/').next().unwrap_or("").to_owned();
                if address.parse::<IpAddr>().is_err() {
                    return Err(peer.error_at(format!("`{}` is not an IP address", peer.name())));
                }
                if !peers[one.host].contains(&address) {
                    peers[one.host].push(address.clone());
                }
                ledger.carried(
                    peer.directive,
                    format!("ring0_addr: {address}, the address of another node"),
                );
            }
            ledger.carried(block.directive, "the node list");
        }
    }
    // With two nodes, a file's only peer is the other one.
    if hosts.len() == 2 {
        for at in [0, 1] {
            if own[at].is_none() && peers[1 - at].len() == 1 {
                own[at] = peers[1 - at].first().cloned();
            }
        }
    }
    for (at, host) in hosts.iter().enumerate() {
        let address = own[at].clone().unwrap_or_else(|| known.address_or_name(&host.name));
        cluster.add_node(&host.name, &address);
        if address == host.name {
            let interface =
                groups.iter().flat_map(|group| &group.instances).find(|one| one.host == at);
            let interface = interface.map_or("", |one| one.interface);
            ledger.to_do(
                Risk::Low,
                format!(
                    "{}: in corosync.conf, replace this node's name in ring0_addr with its \
                     address on {interface}",
                    host.name
                ),
            );
        }
    }
    if hosts.iter().any(|host| !host.is_named) {
        let names: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
        ledger.to_do(
            Risk::Service,
            format!(
                "the node names {} were derived from the files' paths. Constraints use these \
                 names: repeat the import with the machines' names (`uname -n`), as `quorate \
                 import NODE={} …`",
                names.join(", "),
                hosts[0].path
            ),
        );
    }
    let mut others: Vec<String> = peers.concat();
    others.sort();
    others.dedup();
    for address in others {
        if !cluster.nodes.iter().any(|node| node.addresses.contains(&address)) {
            let name = format!("node-{}", address.replace([':', '.'], "-"));
            cluster.add_node(&name, &address);
            ledger.to_do(
                Risk::Service,
                format!(
                    "{address} is a node whose name and priorities are not known: repeat the \
                     import with its file, as \
                     NODE=FILE. Until then it is called {name}, and no service prefers it"
                ),
            );
        }
    }
    if cluster.nodes.len() < 2 {
        cluster.lacks_nodes = true;
        ledger.to_do(
            Risk::Service,
            format!(
                "no corosync.conf was written: {} does not name the other routers. Repeat the \
                 import with the file of each, as `quorate import NODE=FILE NODE=FILE`",
                hosts[0].path
            ),
        );
    }
    detection_time(draft, groups);
    Ok(())
}

/// Sets `token` from the shortest failure detection time of all instances.
fn detection_time(draft: &mut Draft, groups: &[Group<'_>]) {
    let Draft { cluster, ledger, .. } = draft;
    let all: Vec<_> = groups.iter().flat_map(|group| &group.instances).collect();
    // 3500 ms is the detection time with the default `advert_int`.
    let silence = all.iter().map(|one| one.silence).min().unwrap_or(3500);
    let (token, was_raised) = rules::token(silence, cluster.nodes.len());
    cluster.totem.push(pair("token", token));
    for one in all {
        for name in ["advert_int", "down_timer_adverts"] {
            let Some(statement) = one.tree.get(name) else { continue };
            if was_raised {
                let what = format!(
                    "token: {token}: a silent node counts as dead after {} ms, not {silence} ms. \
                     Shorter timeouts cause false failures under load",
                    // Token plus consensus, which is 1.2 × token.
                    token * 11 / 5
                );
                ledger.different(statement.directive, Risk::Low, what);
            } else if one.silence == silence {
                ledger.carried(
                    statement.directive,
                    format!(
                        "token: {token}; together with consensus, a failed node is detected after \
                         the same {silence} ms"
                    ),
                );
            } else {
                ledger.different(
                    statement.directive,
                    Risk::Low,
                    format!(
                        "all instances share one token timeout: {token} ms, derived from the \
                         shortest advert_int"
                    ),
                );
            }
        }
    }
    if cluster.nodes.len() > 2 {
        cluster.resources.properties.push(pair("no-quorum-policy", "ignore"));
        ledger.note(
            List::Carried,
            Risk::Service,
            "the last remaining node keeps the addresses (no-quorum-policy=ignore). If the network \
             splits, both partitions have them, as before. Safer: `crm configure property \
             no-quorum-policy=stop`",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_from_paths() {
        let named = |paths: &[&str]| {
            let inputs: Vec<Input> = paths
                .iter()
                .map(|path| Input {
                    path: (*path).into(),
                    node: None,
                    text: String::new(),
                    reading: 1,
                })
                .collect();
            names(&inputs.iter().collect::<Vec<_>>())
        };
        assert_eq!(
            named(&["x/keepalived-master.conf", "x/keepalived-backup.conf"]),
            ["master", "backup"]
        );
        assert_eq!(
            named(&["master/keepalived.conf", "backup/keepalived.conf"]),
            ["master", "backup"]
        );
        assert_eq!(named(&["master.conf", "slave.conf"]), ["master", "slave"]);
        assert_eq!(named(&["keepalived.conf"]), ["node1"]);
    }
}
