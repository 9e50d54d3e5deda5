//! Finds this node's nodelist entry, id and address, and derives the multicast address from the
//! cluster name.
//!
//! Source: `spec/corosync-conf-and-tools.md` §4. Files without a nodelist follow Corosync 1 and 2,
//! which use the interface whose network is `bindnetaddr`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use base::NodeId;

use super::host::{Host, LocalAddress, same_network};
use super::text::Conf;

/// The fields of a nodelist entry that can identify the local node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Position in the file, from 0.
    pub pos: u32,
    pub name: Option<String>,
    /// The address of its first link, usually `ring0_addr`.
    pub addr: Option<String>,
    pub id: Option<u32>,
}

/// The position of the local node's entry.
///
/// A running engine must not block on DNS. So if all entries have ids and none matches this node's
/// name, address or id, the node counts as removed from the list, without a lookup.
pub fn find_local(entries: &[Entry], host: &dyn Host) -> Option<u32> {
    find_literal(entries, host).or_else(|| match host.own_id() {
        None => find_resolved(entries, host),
        Some(own) => match entries.iter().find(|entry| entry.id == Some(own.0)) {
            Some(entry) => Some(entry.pos),
            None if entries.iter().all(|entry| entry.id.is_some()) => None,
            None => find_resolved(entries, host),
        },
    })
}

/// The name that Pacemaker gives this host with `conf` as its `corosync.conf`. That is the host name
/// only if the node list has no name for it.
pub fn local_name(conf: &[u8], host: &dyn Host) -> String {
    let nodes = Conf::parse(conf).map(|conf| conf.nodes()).unwrap_or_default();
    let entries = Vec::from_iter((0..).zip(nodes).map(|(pos, node)| Entry {
        pos,
        addr: node.addresses.first().map(|(_, address)| address.clone()),
        name: node.name,
        id: None,
    }));
    let pos = if entries.is_empty() { None } else { find_local(&entries, host) };
    let own = entries.into_iter().find(|entry| Some(entry.pos) == pos);
    own.and_then(|own| own.name.or(own.addr.filter(|it| it.parse::<IpAddr>().is_err())))
        .unwrap_or_else(|| host.nodename())
}

/// Names and addresses of the nodes' entries, with the entries' positions.
fn names_and_addresses(entries: &[Entry]) -> Vec<(u32, &str)> {
    // Use the order of cmap's keys, which sort as text: node 10 before node 2. Within an entry, the
    // name comes before the address.
    let mut sorted: Vec<&Entry> = entries.iter().collect();
    sorted.sort_by_key(|entry| entry.pos.to_string());
    sorted
        .iter()
        .flat_map(|entry| {
            [entry.name.as_deref(), entry.addr.as_deref()].map(|word| (entry.pos, word))
        })
        .filter_map(|(pos, word)| word.map(|word| (pos, word)))
        .collect()
}

fn exact(words: &[(u32, &str)], wanted: &str) -> Option<u32> {
    words.iter().find(|(_, word)| *word == wanted).map(|(pos, _)| *pos)
}

/// The first label of a host name.
fn first_label(word: &str) -> &str {
    word.split('.').next().unwrap_or("")
}

/// Matches the entries literally against this host's name and addresses.
fn find_literal(entries: &[Entry], host: &dyn Host) -> Option<u32> {
    let words = names_and_addresses(entries);

    let nodename = host.nodename();
    let mut shorter = nodename.as_str();
    loop {
        if let Some(pos) = exact(&words, shorter) {
            return Some(pos);
        }
        match shorter.rfind('.') {
            Some(dot) => shorter = &shorter[..dot],
            None => break,
        }
    }
    // Do not treat the first number of an address such as 10.0.0.1 as a host name.
    let is_address = |word: &str| word.parse::<IpAddr>().is_ok();
    if let Some((pos, _)) =
        words.iter().find(|(_, word)| !is_address(word) && first_label(word) == shorter)
    {
        return Some(*pos);
    }
    // Compare IP addresses before resorting to DNS: this is the common case, and it needs no name
    // server.
    host.addresses().iter().find_map(|address| exact(&words, &address.ip.to_string()))
}

/// Matches the entries using DNS lookups.
fn find_resolved(entries: &[Entry], host: &dyn Host) -> Option<u32> {
    let words = names_and_addresses(entries);
    let local = host.addresses();
    for address in local.iter().filter(|address| !address.ip.is_loopback()) {
        if let Some(name) = host.reverse(address.ip)
            && let Some(pos) = exact(&words, &name).or_else(|| exact(&words, first_label(&name)))
        {
            return Some(pos);
        }
    }
    words
        .iter()
        .find(|(_, word)| {
            host.resolve(word).iter().any(|ip| local.iter().any(|address| address.ip == *ip))
        })
        .map(|(pos, _)| *pos)
}

/// The id generated from an IPv4 address; IPv6 has none.
pub fn node_id_of(ip: IpAddr, clear_high_bit: bool) -> Option<NodeId> {
    let IpAddr::V4(v4) = ip else { return None };
    let mask = if clear_high_bit { 0x7fff_ffff } else { u32::MAX };
    NodeId::from_wire(v4.to_bits() & mask)
}

/// The address that an id was generated from, for rings without a nodelist. `clear_node_high_bit`
/// may have cleared the high bit, so it is set if that gives an address in the local network.
pub fn address_of(id: NodeId, local: IpAddr, netmask: IpAddr) -> Option<IpAddr> {
    if !local.is_ipv4() {
        return None;
    }
    let plain = IpAddr::V4(Ipv4Addr::from_bits(id.0));
    let high = IpAddr::V4(Ipv4Addr::from_bits(id.0 | 0x8000_0000));
    Some(if same_network(high, local, netmask) { high } else { plain })
}

/// The local address for `bindnetaddr`: the address itself, else the first of its network.
pub fn bind_address(wanted: IpAddr, local: &[LocalAddress]) -> Option<&LocalAddress> {
    local
        .iter()
        .find(|address| address.ip == wanted)
        .or_else(|| local.iter().find(|address| same_network(address.ip, wanted, address.netmask)))
}

/// The default `mcastaddr`, from upstream's hash of the cluster name. The `% 255` (not 256) is
/// upstream's, too. The result for a name that is not ASCII depends on the sign of C's `char`,
/// as an experiment with Debian's corosync on POWER shows.
pub fn multicast_address(cluster_name: &[u8], link: u16, ipv6: bool) -> IpAddr {
    let mut id: i32 = 0;
    for byte in cluster_name {
        id = id.wrapping_mul(2).wrapping_add(i32::from(*byte as std::ffi::c_char));
    }
    let id = ((id & 0xffff) as u16).wrapping_add(link);
    if ipv6 {
        IpAddr::V6(Ipv6Addr::new(0xff15, 0, 0, 0, 0, 0, 0, id))
    } else {
        IpAddr::V4(Ipv4Addr::new(239, 192, (id >> 8) as u8, (id % 255) as u8))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// A machine for tests.
    pub(crate) struct Machine {
        pub(crate) name: &'static str,
        pub(crate) ips: &'static [&'static str],
    }

    impl Host for Machine {
        fn nodename(&self) -> String {
            self.name.into()
        }
        fn addresses(&self) -> Vec<LocalAddress> {
            let all = ["127.0.0.1"].iter().chain(self.ips);
            all.map(|ip| LocalAddress {
                interface: "eth0".into(),
                index: 2,
                ip: ip.parse().unwrap(),
                netmask: "255.255.255.0".parse().unwrap(),
                is_up: true,
            })
            .collect()
        }
        fn resolve(&self, name: &str) -> Vec<IpAddr> {
            match name {
                "one.example" => vec!["192.168.100.10".parse().unwrap()],
                _ => name.parse().into_iter().collect(),
            }
        }
        fn read_file(&self, path: &std::path::Path, _: usize) -> std::io::Result<Vec<u8>> {
            if path.ends_with("authkey") {
                Ok((0..=255).collect())
            } else {
                Err(std::io::Error::from_raw_os_error(2))
            }
        }
        fn has_sctp(&self) -> bool {
            self.name != "without-sctp"
        }
        fn reverse(&self, ip: IpAddr) -> Option<String> {
            (ip.to_string() == "192.168.100.12").then(|| "three.example.org".into())
        }
    }

    fn entry(pos: u32, name: &str, addr: &str) -> Entry {
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Entry { pos, name: some(name), addr: some(addr), id: None }
    }

    #[test]
    fn the_local_entry_is_found_by_name_address_or_resolution() {
        let ip10: &[&str] = &["192.168.100.10"];
        let cases: &[(
            &str,
            &'static str,
            &'static [&'static str],
            &[(&str, &str)],
            Option<u32>,
        )] = &[
            ("by name", "b", ip10, &[("a", "10.0.0.1"), ("b", "10.0.0.2")], Some(1)),
            ("domain removed", "b.x.y", ip10, &[("a", "1.1.1.1"), ("b", "2.2.2.2")], Some(1)),
            ("domain in the list", "b", ip10, &[("a.x", "1.1.1.1"), ("b.x", "2.2.2.2")], Some(1)),
            ("by address", "z", ip10, &[("", "10.0.0.1"), ("", "192.168.100.10")], Some(1)),
            ("by reverse", "z", &["192.168.100.12"], &[("three", "4.4.4.4")], Some(0)),
            ("by resolution", "z", ip10, &[("", "9.9.9.9"), ("", "one.example")], Some(1)),
            ("not at all", "z", ip10, &[("", "9.9.9.9")], None),
        ];
        for (what, name, ips, list, wanted) in cases {
            let entries: Vec<Entry> =
                list.iter().enumerate().map(|(i, (n, a))| entry(i as u32, n, a)).collect();
            assert_eq!(find_local(&entries, &Machine { name, ips }), *wanted, "{what}");
        }
    }

    /// A host on which DNS lookups fail the test.
    struct NoDns;

    impl Host for NoDns {
        fn nodename(&self) -> String {
            "z".into()
        }
        fn addresses(&self) -> Vec<LocalAddress> {
            Machine { name: "z", ips: &["192.168.100.10"] }.addresses()
        }
        fn resolve(&self, name: &str) -> Vec<IpAddr> {
            panic!("asked for {name}")
        }
        fn read_file(&self, _: &std::path::Path, _: usize) -> std::io::Result<Vec<u8>> {
            Err(std::io::Error::from(std::io::ErrorKind::NotFound))
        }
        fn has_sctp(&self) -> bool {
            true
        }
        fn reverse(&self, ip: IpAddr) -> Option<String> {
            panic!("asked for {ip}")
        }
        fn own_id(&self) -> Option<NodeId> {
            Some(NodeId(7))
        }
    }

    #[test]
    fn a_running_engine_finds_itself_without_dns() {
        let host = NoDns;
        let id = |pos: u32, id: u32| Entry { id: Some(id), ..entry(pos, "n", "1.1.1.1") };
        assert_eq!(find_local(&[id(0, 3), id(1, 7)], &host), Some(1));
        assert_eq!(find_local(&[id(0, 3), id(1, 4)], &host), None);
        let by_address = Entry { id: Some(4), ..entry(1, "n", "192.168.100.10") };
        assert_eq!(find_local(&[id(0, 3), by_address], &host), Some(1));
    }

    #[test]
    fn ids_and_addresses_convert_both_ways() {
        let ip: IpAddr = "192.168.100.10".parse().unwrap();
        let mask: IpAddr = "255.255.255.0".parse().unwrap();
        assert_eq!(node_id_of(ip, true), Some(NodeId(1_084_777_482)));
        assert_eq!(node_id_of(ip, false), Some(NodeId(0xc0a8_640a)));
        for clear in [false, true] {
            let id = node_id_of(ip, clear).unwrap();
            assert_eq!(address_of(id, "192.168.100.12".parse().unwrap(), mask), Some(ip));
        }
        let low: IpAddr = "10.90.0.1".parse().unwrap();
        assert_eq!(address_of(node_id_of(low, true).unwrap(), low, mask), Some(low));
    }

    #[test]
    fn the_multicast_address_derives_from_the_cluster_name() {
        assert_eq!(multicast_address(b"hello", 0, false).to_string(), "239.192.12.171");
        assert_eq!(multicast_address(b"hello", 0, true).to_string(), "ff15::c9f");
    }

    #[test]
    fn a_name_that_is_not_ascii_gives_the_address_of_corosync_on_this_architecture() {
        let expected = if std::ffi::c_char::MIN == 0 { "239.192.34.83" } else { "239.192.10.59" };
        assert_eq!(multicast_address("küche".as_bytes(), 0, false).to_string(), expected);
    }
}
