//! Finds out which node or host an address or alias stands for.

use std::net::IpAddr;

use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use corosync_conf::text::{Conf, Node};

use crate::conf_file;

fn addresses(word: &str) -> Vec<IpAddr> {
    word.parse().map_or_else(|_| Machine.resolve(word), |ip| vec![ip])
}

/// The host in `[USER@]HOST`.
fn host_of(word: &str) -> &str {
    word.rsplit_once('@').map_or(word, |(_, host)| host)
}

/// Whether `[USER@]HOST` is this host.
pub(super) fn is_this_host(word: &str) -> bool {
    let (host, own) = (host_of(word), Machine.addresses());
    let is_own = |ip: &IpAddr| ip.is_loopback() || own.iter().any(|it| it.ip == *ip);
    host == base::paths::host_name() || addresses(host).iter().any(is_own)
}

/// The name of the node with this name, address or alias, or else the word itself.
pub(super) fn node_name(word: &str) -> String {
    let conf = conf_file::read().ok().and_then(|text| Conf::parse(&text).ok());
    let nodes = conf.map(|conf| conf.nodes()).unwrap_or_default();
    find(&nodes, host_of(word), &addresses).unwrap_or(word).to_owned()
}

fn find<'a>(
    nodes: &'a [Node],
    word: &str,
    resolve: &dyn Fn(&str) -> Vec<IpAddr>,
) -> Option<&'a str> {
    if let Some(name) = nodes.iter().filter_map(|it| it.name.as_deref()).find(|it| *it == word) {
        return Some(name);
    }
    let wanted = resolve(word);
    let mut found = nodes.iter().filter(|node| {
        let words = node.name.iter().chain(node.addresses.iter().map(|(_, word)| word));
        words.flat_map(|word| resolve(word)).any(|ip| wanted.contains(&ip))
    });
    // A name with the addresses of several nodes must not select one of them.
    found.next().filter(|_| found.next().is_none())?.name.as_deref()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_found_by_name_address_or_alias() {
        let conf = "nodelist {\nnode {\nname: m1\nring0_addr: 10.0.0.1\n}\n\
                    node {\nname: m2\nring0_addr: 10.0.0.2\n}\n}\n";
        let nodes = Conf::parse(conf.as_bytes()).unwrap().nodes();
        let resolve = |word: &str| {
            let list = match word {
                "ring2" => "10.0.0.2",
                "m2" | "m2.example" => "10.9.0.2",
                "both" => "10.0.0.1 10.0.0.2",
                address => address,
            };
            list.split(' ').filter_map(|ip| ip.parse().ok()).collect()
        };
        for word in ["m2", "ring2", "m2.example", "10.0.0.2"] {
            assert_eq!(find(&nodes, word, &resolve), Some("m2"), "{word}");
        }
        assert_eq!(find(&nodes, "both", &resolve).or(find(&nodes, "m3", &resolve)), None);
    }

    #[test]
    fn this_host_is_recognized_by_name_and_address() {
        assert!(is_this_host(&format!("root@{}", base::paths::host_name())));
        assert!(is_this_host("127.0.1.1") && !is_this_host("203.0.113.77"));
    }
}
