//! Checks the nodelist: names resolve, addresses and ids are unique, and the local host is listed.

use crate::facts::{Facts, ListedNode};
use crate::finding::{Kind, Problem};
use std::collections::BTreeMap;
use std::net::IpAddr;

const CHECK: Kind = Kind::Names;

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let mut found = Vec::new();
    let listed = facts.listed();
    check_host_name(facts, &mut found);
    if listed.is_empty() {
        return found;
    }
    let mut seen: BTreeMap<IpAddr, String> = BTreeMap::new();
    let mut local = None;
    for node in &listed {
        for (link, address) in &node.addresses {
            let resolved = resolve(facts, address);
            match resolved.first() {
                None => found.push(Problem::error(
                    CHECK,
                    format!("`{address}` (link {link} of node {}) cannot be resolved", node.name),
                    "add it to /etc/hosts on every node, or use the IP address in corosync.conf",
                )),
                Some(ip) if facts.is_unreachable(*ip) => found.push(Problem::error(
                    CHECK,
                    format!(
                        "`{address}` of node {} resolves to the loopback address {ip}",
                        node.name
                    ),
                    "remove the name from the 127.* line of /etc/hosts: other nodes cannot reach \
                     that address",
                )),
                Some(ip) => {
                    if let Some(other) = seen.insert(*ip, node.name.clone())
                        && other != node.name
                    {
                        found.push(Problem::error(
                            CHECK,
                            format!("nodes {other} and {} both have the address {ip}", node.name),
                            "give each node its own ringX_addr",
                        ));
                    }
                    if facts.is_local(*ip) {
                        local = Some(node.name.clone());
                    }
                }
            }
            let has_both_families =
                resolved.iter().any(IpAddr::is_ipv4) && resolved.iter().any(IpAddr::is_ipv6);
            if has_both_families {
                found.push(Problem::note(
                    CHECK,
                    format!(
                        "`{address}` resolves to both IPv4 and IPv6 addresses; totem.ip_version \
                         decides which is used"
                    ),
                ));
            }
        }
    }
    check_ids_and_names(&listed, &mut found);
    check_links(&listed, &mut found);
    // The engine matches the host name before the addresses.
    let chosen = listed.iter().find(|node| facts.validated_node_id == Some(Ok(node.id)));
    let is_local = |address: &str| resolve(facts, address).iter().any(|ip| facts.is_local(*ip));
    if let (Some(chosen), Some(owner)) = (chosen, &mut local) {
        if !chosen.addresses.iter().any(|(_, address)| is_local(address)) {
            found.push(Problem::error(CHECK,
            format!("the host name {} makes this host node {}, but it has the address of node {owner}", facts.node, chosen.name),
            "correct the host name or the address, then restart the cluster on this host"));
            return found;
        }
        owner.clone_from(&chosen.name);
    }
    match local {
        None => found.push(Problem::error(
            CHECK,
            format!("no address in the nodelist belongs to this host, {}", facts.node),
            "check that this node is in the nodelist, and that its interface is up and has the \
             listed address",
        )),
        Some(name) if name != facts.node && listed.iter().any(|n| n.named && n.name == name) => {
            found.push(Problem::note(
                CHECK,
                format!(
                    "the host name is {}, but the cluster uses the name {name} from the nodelist",
                    facts.node
                ),
            ));
        }
        Some(name) => found.push(Problem::good(CHECK, format!("this host is node {name}"))),
    }
    found
}

fn resolve(facts: &Facts, address: &str) -> Vec<IpAddr> {
    address.parse().map_or_else(
        |_| facts.names.get(address).cloned().unwrap_or_default(),
        |ip: IpAddr| vec![ip],
    )
}

fn check_host_name(facts: &Facts, found: &mut Vec<Problem>) {
    match facts.names.get(&facts.node).map(Vec::as_slice) {
        None | Some([]) => found.push(Problem::warning(
            CHECK,
            format!("this host's own name, {}, cannot be resolved", facts.node),
            "add it to /etc/hosts on every node; agents and crm_node depend on it",
        )),
        Some(ips) if ips.iter().all(|ip| facts.is_unreachable(*ip)) => {
            found.push(Problem::warning(
                CHECK,
                format!("this host's own name, {}, resolves only to loopback", facts.node),
                "map the name to its real address in /etc/hosts (installers often use 127.0.1.1)",
            ))
        }
        Some(_) => found.push(Problem::good(CHECK, format!("{} resolves", facts.node))),
    }
}

fn check_ids_and_names(listed: &[ListedNode], found: &mut Vec<Problem>) {
    let mut seen = BTreeMap::new();
    for node in listed {
        if node.id.0 == 0 {
            continue; // reported by the configuration check
        }
        if let Some(other) = seen.insert(node.id, &node.name) {
            found.push(Problem::error(
                CHECK,
                format!("nodes {other} and {} both have nodeid {}", node.name, node.id),
                "give each node its own nodeid",
            ));
        }
    }
    let unnamed = listed.iter().filter(|node| !node.named).count();
    if unnamed > 0 {
        found.push(Problem::note(
            CHECK,
            format!(
                "{unnamed} of {} listed nodes have no `name`; Pacemaker uses their host names \
                 instead",
                listed.len()
            ),
        ));
    }
}

fn check_links(listed: &[ListedNode], found: &mut Vec<Problem>) {
    let numbers = |node: &ListedNode| node.addresses.iter().map(|(n, _)| *n).collect::<Vec<_>>();
    let Some(first) = listed.first() else { return };
    for node in listed.iter().filter(|node| numbers(node) != numbers(first)) {
        found.push(Problem::error(
            CHECK,
            format!("nodes {} and {} do not have the same links", first.name, node.name),
            "every node needs a ringX_addr for each link X",
        ));
    }
    if first.addresses.len() == 1 && listed.len() > 1 {
        found.push(Problem::good(CHECK, "every node has one link"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    #[test]
    fn unresolvable_and_duplicate_addresses() {
        let text = conf(3, "").replace("10.0.0.2", "two").replace("10.0.0.3", "10.0.0.1");
        let mut facts = facts(&text);
        facts.names.insert("n1".into(), vec![[127, 0, 1, 1].into()]);
        assert_eq!(
            messages(&check(&facts)),
            [
                "warning: this host's own name, n1, resolves only to loopback",
                "PROBLEM: `two` (link 0 of node n2) cannot be resolved",
                "PROBLEM: nodes n1 and n3 both have the address 10.0.0.1",
            ]
        );
    }

    #[test]
    fn unlisted_host_and_duplicate_ids() {
        let mut facts = facts(&conf(2, "").replace("nodeid: 2", "nodeid: 1"));
        facts.addresses.clear();
        assert_eq!(
            messages(&check(&facts)),
            [
                "PROBLEM: nodes n1 and n2 both have nodeid 1",
                "PROBLEM: no address in the nodelist belongs to this host, n1",
            ]
        );
    }

    #[test]
    fn the_node_is_the_one_that_the_engine_chooses() {
        let mut facts = facts(&conf(3, ""));
        facts.addresses[0].ip = [10, 0, 0, 3].into();
        assert_eq!(
            messages(&check(&facts)),
            [
                "PROBLEM: the host name n1 makes this host node n1, but it has the address of node n3"
            ]
        );
        (facts.node, facts.validated_node_id) = ("x".into(), Some(Ok(base::NodeId(3))));
        assert_eq!(
            messages(&check(&facts))[1],
            "note: the host name is x, but the cluster uses the name n3 from the nodelist"
        );
    }
}
