//! Finds the local interface for a ring. Source: `spec/totem.md` §10.2.

use super::sys;
use base::paths;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InterfaceAddr {
    pub name: String,
    pub index: u32,
    pub addr: IpAddr,
    pub netmask: IpAddr,
    pub up: bool,
}

/// This node's interface addresses. If several nodes share a machine (`QUORATE_ROOT`), these are
/// only the addresses that the node's `/etc/hosts` lists for its name.
pub fn interfaces() -> io::Result<Vec<InterfaceAddr>> {
    let all = sys::interfaces()?;
    let own = paths::addresses_of(&paths::host_name());
    Ok(if own.is_empty() { all } else { assign_to_interfaces(&all, &own) })
}

/// Assigns each address in `own` to the interface whose network contains it. The interface need not
/// have the address: every address in a loopback network is local.
fn assign_to_interfaces(all: &[InterfaceAddr], own: &[IpAddr]) -> Vec<InterfaceAddr> {
    let on_interface = |addr: &IpAddr| {
        let found = find_interface(all, *addr)?;
        Some(InterfaceAddr { addr: *addr, ..found.clone() })
    };
    own.iter().filter_map(on_interface).collect()
}

fn masked(addr: IpAddr, mask: IpAddr) -> Option<IpAddr> {
    match (addr, mask) {
        (IpAddr::V4(a), IpAddr::V4(m)) => {
            Some(IpAddr::V4(Ipv4Addr::from(u32::from(a) & u32::from(m))))
        }
        (IpAddr::V6(a), IpAddr::V6(m)) => {
            Some(IpAddr::V6(Ipv6Addr::from(u128::from(a) & u128::from(m))))
        }
        _ => None,
    }
}

/// Finds the address `bindnet`, or else the first local address in the same network.
pub fn find_interface(list: &[InterfaceAddr], bindnet: IpAddr) -> Option<&InterfaceAddr> {
    let exact = list.iter().find(|i| i.addr == bindnet);
    exact.or_else(|| {
        list.iter().find(|i| {
            let own = masked(i.addr, i.netmask);
            own.is_some() && own == masked(bindnet, i.netmask)
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn iface(name: &str, addr: &str, mask: &str) -> InterfaceAddr {
        let parse = |s: &str| s.parse().unwrap();
        InterfaceAddr {
            name: name.into(),
            index: 1,
            addr: parse(addr),
            netmask: parse(mask),
            up: true,
        }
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
            let found = find_interface(&list, bindnet.parse().unwrap()).map(|i| i.addr.to_string());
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
        assert_eq!(bind.addr.to_string(), "127.0.0.2");
    }

    #[test]
    fn this_host_has_a_loopback() {
        let list = interfaces().unwrap();
        assert!(list.iter().any(|i| i.addr.is_loopback()));
    }
}
