//! Checks the local interfaces and firewall.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};
use corosync_conf::host::{LocalAddress, same_network};
use std::net::IpAddr;

const CHECK: Kind = Kind::Network;
/// Ethernet's MTU, which totem assumes by default.
const DEFAULT_MTU: u32 = 1500;

/// The local addresses that the ring uses.
pub(crate) fn used(facts: &Facts) -> Vec<&LocalAddress> {
    let listed: Vec<IpAddr> = facts
        .listed()
        .iter()
        .flat_map(|node| node.addresses.clone())
        .filter_map(|(_, address)| {
            let named = || facts.names.get(&address).and_then(|ips| ips.first()).copied();
            address.parse().ok().or_else(named)
        })
        .collect();
    // Without a nodelist, `bindnetaddr` selects the interface for each of the up to 8 links.
    let bind_networks: Vec<IpAddr> = (0..8)
        .filter_map(|link| facts.text(&format!("totem.interface.{link}.bindnetaddr")))
        .filter_map(|text| text.parse().ok())
        .collect();
    facts
        .addresses
        .iter()
        .filter(|own| {
            if listed.is_empty() {
                bind_networks.iter().any(|ip| same_network(own.ip, *ip, own.netmask))
            } else {
                listed.contains(&own.ip)
            }
        })
        .collect()
}

pub(super) fn check(facts: &Facts) -> Vec<Problem> {
    let mut found = Vec::new();
    if facts.map().is_none() {
        return found;
    }
    let used = used(facts);
    if used.is_empty() && facts.listed().is_empty() {
        found.push(Problem::error(
            CHECK,
            "no interface has an address in a totem.interface.bindnetaddr network",
            "set bindnetaddr to the address of the network or interface; see `ip address`",
        ));
    }
    for own in used {
        let (name, ip) = (&own.interface, own.ip);
        if !own.is_up {
            found.push(Problem::error(
                CHECK,
                format!("the interface {name} ({ip}) is down"),
                format!("ip link set {name} up"),
            ));
            continue;
        }
        if facts.is_unreachable(ip) && facts.listed().len() != 1 {
            found.push(Problem::error(
                CHECK,
                format!("the ring would use the loopback address {ip}"),
                "use an address that the other nodes can reach",
            ));
        }
        match facts.mtus.get(name) {
            // knet does its own path MTU discovery.
            Some(mtu)
                if *mtu < DEFAULT_MTU
                    && facts.transport() != "knet"
                    && facts.text("totem.netmtu").is_none() =>
            {
                found.push(Problem::error(
                    CHECK,
                    format!("{name} has MTU {mtu}, but totem sends up to {DEFAULT_MTU} bytes"),
                    format!("set totem.netmtu: {mtu} on all nodes, or raise the interface's MTU"),
                ));
            }
            _ => found.push(Problem::good(CHECK, format!("{name} ({ip}) is up"))),
        }
    }
    if !facts.firewall.is_empty() {
        found.push(Problem::note(
            CHECK,
            format!(
                "this host's firewall has rules that drop packets: {}; the ring needs {} port {} \
                 open between all nodes",
                facts.firewall.join("; "),
                if is_sctp(facts) { "SCTP" } else { "UDP" },
                port(facts)
            ),
        ));
    }
    found
}

/// The ring's port on link 0.
pub(crate) fn port(facts: &Facts) -> u16 {
    let key = "totem.interface.0.mcastport";
    facts.text(key).and_then(|text| text.parse().ok()).unwrap_or(5405)
}

/// Whether link 0 uses SCTP. The doctor can only test UDP.
pub(crate) fn is_sctp(facts: &Facts) -> bool {
    facts.text("totem.interface.0.knet_transport").is_some_and(|transport| transport == "sctp")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::tests::{conf, facts, messages};

    #[test]
    fn interfaces() {
        let mut facts = facts(&conf(3, ""));
        facts.mtus.insert("eth0".into(), 1400);
        assert_eq!(
            messages(&check(&facts)),
            ["PROBLEM: eth0 has MTU 1400, but totem sends up to 1500 bytes"]
        );
        let mut knet = crate::checks::tests::facts(&conf(3, "").replace("udpu", "knet"));
        knet.mtus.insert("eth0".into(), 1400);
        assert_eq!(messages(&check(&knet)), [""; 0]);
        facts.addresses[0].is_up = false;
        assert_eq!(messages(&check(&facts)), ["PROBLEM: the interface eth0 (10.0.0.1) is down"]);
    }

    #[test]
    fn bindnetaddr_selects_the_interface() {
        let conf = "totem {\nversion: 2\ninterface {\nringnumber: 0\nbindnetaddr: 10.0.0.0\n\
                    mcastaddr: 239.255.1.1\nmcastport: 5409\n}\n}\n";
        let mut facts = facts(conf);
        assert_eq!((used(&facts).len(), port(&facts)), (1, 5409));
        facts.addresses[0].ip = [10, 0, 1, 1].into();
        assert!(messages(&check(&facts))[0].starts_with("PROBLEM: no interface has an address"));
    }
}
