//! Finds the local interface for a ring. Source: `spec/totem.md` §10.2.

use std::io;
use std::net::IpAddr;

use base::paths;
use nix::net::if_::{InterfaceFlags, if_nametoindex};
use nix::sys::socket::SockaddrStorage;

use crate::host::{LocalAddress, same_network};

/// This node's interface addresses. If several nodes share a machine (`QUORATE_ROOT`), these are
/// only the addresses that the node's `/etc/hosts` lists for its name.
pub fn interfaces() -> io::Result<Vec<LocalAddress>> {
    let all = settled(|| Ok(nix::ifaddrs::getifaddrs()?.filter_map(local_address).collect()))?;
    let own = paths::addresses_of(&paths::host_name());
    Ok(if own.is_empty() { all } else { assign_to_interfaces(&all, &own) })
}

/// Repeats `list` until two results agree. The kernel's list can skip an address while another is
/// removed, and `getifaddrs` does not report that. The engine cannot wait, so the tries are limited.
fn settled<T: PartialEq>(mut list: impl FnMut() -> io::Result<Vec<T>>) -> io::Result<Vec<T>> {
    const TRIES: usize = 10;
    let mut last = list()?;
    for _ in 1..TRIES {
        let before = std::mem::replace(&mut last, list()?);
        if before == last {
            break;
        }
    }
    Ok(last)
}

fn local_address(entry: nix::ifaddrs::InterfaceAddress) -> Option<LocalAddress> {
    let ip = |address: SockaddrStorage| {
        let v4 = address.as_sockaddr_in().map(|v4| IpAddr::from(v4.ip()));
        v4.or_else(|| address.as_sockaddr_in6().map(|v6| v6.ip().into()))
    };
    Some(LocalAddress {
        ip: ip(entry.address?)?,
        netmask: ip(entry.netmask?)?,
        index: if_nametoindex(entry.interface_name.as_str()).unwrap_or(0),
        is_up: entry.flags.contains(InterfaceFlags::IFF_UP),
        interface: entry.interface_name,
    })
}

/// Assigns each address in `own` to the interface whose network contains it. The interface need not
/// have the address: every address in a loopback network is local.
fn assign_to_interfaces(all: &[LocalAddress], own: &[IpAddr]) -> Vec<LocalAddress> {
    let on_interface = |addr: &IpAddr| {
        let found = find_interface(all, *addr)?;
        Some(LocalAddress { ip: *addr, ..found.clone() })
    };
    own.iter().filter_map(on_interface).collect()
}

/// Finds the address `bindnet`, or else the first local address in the same network.
pub fn find_interface(list: &[LocalAddress], bindnet: IpAddr) -> Option<&LocalAddress> {
    let exact = list.iter().find(|i| i.ip == bindnet);
    exact.or_else(|| list.iter().find(|i| same_network(i.ip, bindnet, i.netmask)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn iface(name: &str, addr: &str, mask: &str) -> LocalAddress {
        let parse = |s: &str| s.parse().unwrap();
        LocalAddress {
            interface: name.into(),
            index: 1,
            ip: parse(addr),
            netmask: parse(mask),
            is_up: true,
        }
    }

    #[test]
    fn a_list_that_changes_is_read_again() {
        let mut lists = [vec![1, 3], vec![2, 3], vec![2, 3]].into_iter();
        assert_eq!(settled(|| Ok(lists.next().unwrap())).unwrap(), [2, 3]);
    }

    #[test]
    fn exact_beats_network() {
        let list = [
            iface("lo", "127.0.0.1", "255.0.0.0"),
            iface("eth0", "192.168.100.10", "255.255.255.0"),
            iface("eth0", "192.168.100.11", "255.255.255.0"),
            iface("eth1", "fd00::1", "ffff:ffff:ffff:ffff::"),
        ];
        for (bindnet, expected) in [
            ("192.168.100.0", Some("192.168.100.10")),
            ("192.168.100.11", Some("192.168.100.11")),
            ("192.168.100.77", Some("192.168.100.10")),
            ("192.168.101.0", None),
            ("fd00::", Some("fd00::1")),
            ("fd01::", None),
        ] {
            let found = find_interface(&list, bindnet.parse().unwrap()).map(|i| i.ip.to_string());
            assert_eq!(found.as_deref(), expected, "{bindnet}");
        }
    }

    #[test]
    fn hosts_of_one_machine_have_a_loopback_address_each() {
        let list = [iface("lo", "127.0.0.1", "255.0.0.0"), iface("eth0", "10.0.0.1", "255.0.0.0")];
        let own = ["127.0.0.2", "192.168.0.1"].map(|ip| ip.parse().unwrap());
        let found = assign_to_interfaces(&list, &own);
        assert_eq!(found, [iface("lo", "127.0.0.2", "255.0.0.0")]);
        let bind = find_interface(&found, "127.0.0.0".parse().unwrap()).unwrap();
        assert_eq!(bind.ip.to_string(), "127.0.0.2");
    }

    #[test]
    fn this_host_has_a_loopback() {
        let list = interfaces().unwrap();
        assert!(list.iter().any(|i| i.ip.is_loopback()));
    }
}
