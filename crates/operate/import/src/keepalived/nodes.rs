//! Derives node names, addresses and the token timeout.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

use super::Host;
use super::grammar::Statement;
use super::instance::{Group, Instance};
use crate::draft::Draft;
use crate::input::{ImportError, Input};
use crate::ledger::{List, Risk};
use crate::model::pair;
use crate::rules;

const TIMERS: [&str; 2] = ["advert_int", "down_timer_adverts"];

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

const PEERS: &[&str] = &["unicast_peer"];

fn is_source(line: &Statement) -> bool {
    matches!(line.name(), "unicast_src_ip" | "mcast_src_ip")
}

/// The line with the address that an instance sends from.
fn source<'a>(one: &Instance<'a>) -> Option<&'a Statement> {
    one.tree.block.iter().rfind(|line| is_source(line))
}

/// The address in a source line or in an entry of `unicast_peer`.
fn address_in(line: &Statement) -> Result<IpAddr, ImportError> {
    let text = if is_source(line) { line.arg(0) } else { line.name() };
    let address = text.split('/').next().unwrap_or("");
    address.parse().map_err(|_| line.error_at(format!("`{text}` is not an IP address")))
}

/// The addresses that one virtual router gives for the nodes.
#[derive(Default)]
struct Addresses {
    /// By index of the file.
    own: Vec<Option<IpAddr>>,
    /// Peers that are none of those.
    unknown: BTreeSet<IpAddr>,
}

fn addresses_of(hosts: usize, group: &Group<'_>) -> Result<Addresses, ImportError> {
    let peers =
        |one: &Instance<'_>| one.entries(PEERS).map(address_in).collect::<Result<BTreeSet<_>, _>>();
    let peers: Vec<BTreeSet<IpAddr>> =
        group.instances.iter().map(peers).collect::<Result<_, _>>()?;
    let mut unknown: BTreeSet<IpAddr> = peers.iter().flatten().copied().collect();
    let mut own = vec![None; hosts];
    for (at, one) in group.instances.iter().enumerate() {
        // Without a source, it is the address that all other files name as a peer, but not this one.
        let is_own = |address: &&IpAddr| {
            peers.iter().enumerate().all(|(of, list)| list.contains(*address) != (of == at))
        };
        let mut candidates = unknown.iter().filter(is_own).copied();
        let only = candidates.next().filter(|_| candidates.next().is_none());
        own[one.host] = source(one).map(address_in).transpose()?.or(only);
    }
    unknown.retain(|address| !own.contains(&Some(*address)));
    Ok(Addresses { own, unknown })
}

/// One address for each node. A machine can have several, such as one for IPv4 and one for IPv6.
/// They are taken from the router that knows most nodes, so that they are in one network.
fn addresses(hosts: usize, groups: &[Group<'_>]) -> Result<Addresses, ImportError> {
    let mut all: Vec<Addresses> =
        groups.iter().map(|group| addresses_of(hosts, group)).collect::<Result<_, _>>()?;
    let of_files: BTreeSet<IpAddr> =
        all.iter().flat_map(|one| &one.own).flatten().copied().collect();
    all.iter_mut().for_each(|one| one.unknown.retain(|address| !of_files.contains(address)));
    all.sort_by_key(|one| {
        let known = one.own.iter().flatten();
        Reverse((
            known.clone().count() + one.unknown.len(),
            known.filter(|ip| ip.is_ipv4()).count(),
        ))
    });
    let own: Vec<_> = (0..hosts).map(|host| all.iter().find_map(|one| one.own[host])).collect();
    let unknown = all.into_iter().next().unwrap_or_default().unknown;
    Ok(Addresses { own, unknown })
}

pub(super) fn import(
    draft: &mut Draft,
    hosts: &[Host],
    groups: &[Group<'_>],
) -> Result<(), ImportError> {
    let Draft { cluster, ledger, hosts: known } = draft;
    let Addresses { own, unknown } = addresses(hosts.len(), groups)?;
    for (line, one) in groups.iter().flat_map(|group| &group.instances).flat_map(|one| {
        source(one).into_iter().chain(one.entries(PEERS)).map(move |line| (line, one))
    }) {
        let address = address_in(line)?;
        if !own.contains(&Some(address)) && !unknown.contains(&address) {
            let why = "the ring uses one address of each node. For a second link, give every node \
                       a ring1_addr in corosync.conf";
            ledger.dropped(line.directive, Risk::Low, why);
        } else if line.words.iter().any(|word| word.contains('/')) {
            let what = format!(
                "ring0_addr: {address}; the netmask was removed, because ring0_addr takes none"
            );
            ledger.different(line.directive, Risk::Low, what);
        } else {
            line.carry(ledger, usize::from(is_source(line)), format!("ring0_addr: {address}"));
        }
        for list in one.tree.block.iter().filter(|list| PEERS.contains(&list.name())) {
            ledger.not_needed(list.directive, "the node list names all nodes");
        }
    }
    for (at, host) in hosts.iter().enumerate() {
        let address =
            own[at].map_or_else(|| known.address_or_name(&host.name), |ip| ip.to_string());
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
    for address in unknown.iter().map(IpAddr::to_string) {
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
    for (at, host) in hosts.iter().enumerate() {
        let own = groups.iter().flat_map(|group| &group.instances).filter(|one| one.host == at);
        let cards: BTreeSet<&str> = own.map(|one| one.interface).collect();
        if cards.len() > 1 {
            let what = format!(
                "{} has instances on several cards ({}), and each talked to its peers over its own. \
                 The ring has one link: if that network is cut, both sides set all addresses. Add a \
                 link for each network to corosync.conf (ring1_addr)",
                host.name,
                Vec::from_iter(cards).join(", ")
            );
            ledger.headline(Risk::Service, what);
            break;
        }
    }
    detection_time(draft, groups);
    Ok(())
}

/// Sets `token` from the shortest failure detection time of all instances, if any sets a timer.
fn detection_time(draft: &mut Draft, groups: &[Group<'_>]) {
    let Draft { cluster, ledger, .. } = draft;
    let all: Vec<_> = groups.iter().flat_map(|group| &group.instances).collect();
    let is_timed = |one: &&Instance<'_>| TIMERS.iter().any(|name| one.tree.get(name).is_some());
    let shortest = all.iter().map(|one| one.silence).min().filter(|_| all.iter().any(is_timed));
    let (token, was_raised) =
        shortest.map_or((rules::TOKEN_DEFAULT, false), |it| rules::token(it, cluster.nodes.len()));
    let silence = shortest.unwrap_or_default();
    if shortest.is_none() {
        let what = "no advert_int is set, so token: 3000. A failed node is detected later than with \
                    keepalived";
        ledger.note(List::Carried, Risk::Low, what);
    }
    cluster.totem.push(pair("token", token));
    for one in all {
        for name in TIMERS {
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
                statement.carry(
                    ledger,
                    1,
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
