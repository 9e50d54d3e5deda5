//! Lists, adds and removes IP addresses through rtnetlink, and looks up routes.
//!
//! Source: rtnetlink(7), `linux/rtnetlink.h`, `linux/if_addr.h`.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use crate::netlink::{Message, Netlink, Operation, attributes, u32_at};

const RTM_NEWADDR: u16 = 20;
const RTM_DELADDR: u16 = 21;
const RTM_GETADDR: u16 = 22;
const RTM_NEWLINK: u16 = 16;
const RTM_GETLINK: u16 = 18;
const RTM_GETROUTE: u16 = 26;
const RTA_DST: u16 = 1;
const RTA_OIF: u16 = 4;
const RTA_GATEWAY: u16 = 5;
const IFA_ADDRESS: u16 = 1;
const IFA_LOCAL: u16 = 2;
const IFA_LABEL: u16 = 3;
const IFA_BROADCAST: u16 = 4;
const IFLA_ADDRESS: u16 = 1;
const IFLA_IFNAME: u16 = 3;
const IFF_RUNNING: u32 = 0x40;
const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
/// Skips duplicate address detection, so that a moved address is usable at once.
const IFA_F_NODAD: u8 = 2;
const IFA_F_SECONDARY: u8 = 1;
const IFA_F_PERMANENT: u8 = 0x80;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Interface {
    pub(crate) index: u32,
    pub(crate) name: String,
    /// Its Ethernet address, if it has one.
    pub(super) mac: Option<[u8; 6]>,
    /// It is enabled and has a link.
    pub(crate) is_up: bool,
}

/// An address of an interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) interface: u32,
    pub(crate) address: IpAddr,
    pub(super) prefix: u8,
    pub(super) flags: Flags,
}

/// What the kernel reports about an address. Ignored in requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Flags {
    /// It was added after another IPv4 address of the same network.
    pub(super) is_secondary: bool,
    /// It expires, as those from DHCP and router advertisements do.
    pub(super) is_leased: bool,
}

impl Address {
    /// Whether another address is in the same network.
    pub(super) fn network_has(&self, other: IpAddr) -> bool {
        fn same(a: u128, b: u128, width: u32, prefix: u8) -> bool {
            let host_bits = width.saturating_sub(prefix.into());
            a.checked_shr(host_bits) == b.checked_shr(host_bits)
        }
        match (self.address, other) {
            (IpAddr::V4(a), IpAddr::V4(b)) => {
                same(u32::from(a).into(), u32::from(b).into(), 32, self.prefix)
            }
            (IpAddr::V6(a), IpAddr::V6(b)) => same(a.into(), b.into(), 128, self.prefix),
            _ => false,
        }
    }
}

/// Where the kernel sends the packets for an address.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Route {
    interface: u32,
    gateway: Option<IpAddr>,
}

pub(crate) struct Rtnetlink(Netlink);

impl Rtnetlink {
    pub(crate) fn open() -> io::Result<Rtnetlink> {
        Netlink::open().map(Rtnetlink)
    }

    pub(crate) fn interfaces(&mut self) -> io::Result<Vec<Interface>> {
        let answers = self.0.request(Message::new(RTM_GETLINK, Operation::List, &[0; 16]))?;
        Ok(answers.iter().filter_map(|(kind, body)| link(*kind, body)).collect())
    }

    pub(crate) fn addresses(&mut self) -> io::Result<Vec<Address>> {
        let mut found = Vec::new();
        // In a list of all families, the kernel does not mark an interruption at a family's end.
        for family in [AF_INET, AF_INET6] {
            let header = [family, 0, 0, 0, 0, 0, 0, 0];
            let answers = self.0.request(Message::new(RTM_GETADDR, Operation::List, &header))?;
            // A kernel without IPv6 replies with the other families instead.
            let own = answers.iter().filter(|(_, body)| body.first() == Some(&family));
            found.extend(own.filter_map(|(kind, body)| address(*kind, body)));
        }
        Ok(found)
    }

    /// `None` if the address is unreachable.
    pub(super) fn route_to(&mut self, address: IpAddr) -> Option<Route> {
        let (family, bytes) = family_and_bytes(address);
        // `struct rtmsg` begins with the family.
        let mut header = [0; 12];
        header[0] = family;
        let mut message = Message::new(RTM_GETROUTE, Operation::Get, &header);
        message.attribute(RTA_DST, &bytes);
        let (_, body) = self.0.request(message).ok()?.pop()?;
        let attributes = attributes(body.get(header.len()..)?);
        let value = |wanted| attributes.iter().find(|(kind, _)| *kind == wanted).map(|it| it.1);
        Some(Route {
            interface: u32_at(value(RTA_OIF)?, 0)?,
            gateway: value(RTA_GATEWAY).and_then(ip),
        })
    }

    pub(super) fn add(&mut self, address: &Address, label: Option<&str>) -> io::Result<()> {
        self.0.request(address_message(RTM_NEWADDR, Operation::CreateNew, address, label)).map(drop)
    }

    pub(super) fn remove(&mut self, address: &Address) -> io::Result<()> {
        self.0.request(address_message(RTM_DELADDR, Operation::Change, address, None)).map(drop)
    }
}

/// Parses a reply whose `body` is a `struct ifinfomsg` (16 bytes) followed by attributes.
fn link(kind: u16, body: &[u8]) -> Option<Interface> {
    if kind != RTM_NEWLINK {
        return None;
    }
    let is_up = u32_at(body, 8)? & IFF_RUNNING != 0;
    let mut interface =
        Interface { index: u32_at(body, 4)?, name: String::new(), mac: None, is_up };
    for (kind, value) in attributes(body.get(16..)?) {
        match kind {
            IFLA_IFNAME => {
                let text = value.split(|byte| *byte == 0).next().unwrap_or_default();
                interface.name = String::from_utf8_lossy(text).into_owned();
            }
            IFLA_ADDRESS => interface.mac = value.try_into().ok(),
            _ => {}
        }
    }
    Some(interface)
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    match bytes.len() {
        4 => <[u8; 4]>::try_from(bytes).ok().map(|b| IpAddr::V4(Ipv4Addr::from(b))),
        16 => <[u8; 16]>::try_from(bytes).ok().map(|b| IpAddr::V6(Ipv6Addr::from(b))),
        _ => None,
    }
}

/// Parses a reply whose `body` is a `struct ifaddrmsg` (8 bytes) followed by attributes.
fn address(kind: u16, body: &[u8]) -> Option<Address> {
    if kind != RTM_NEWADDR {
        return None;
    }
    let attributes = attributes(body.get(8..)?);
    // IFA_LOCAL is the address itself; on point-to-point links IFA_ADDRESS is the other end.
    let value = |wanted: u16| {
        attributes.iter().find(|(kind, _)| *kind == wanted).and_then(|(_, value)| ip(value))
    };
    let address = value(IFA_LOCAL).or_else(|| value(IFA_ADDRESS))?;
    let bits = body.get(2)?;
    let flags =
        Flags { is_secondary: bits & IFA_F_SECONDARY != 0, is_leased: bits & IFA_F_PERMANENT == 0 };
    Some(Address { interface: u32_at(body, 4)?, address, flags, prefix: *body.get(1)? })
}

fn family_and_bytes(address: IpAddr) -> (u8, Vec<u8>) {
    match address {
        IpAddr::V4(v4) => (AF_INET, v4.octets().to_vec()),
        IpAddr::V6(v6) => (AF_INET6, v6.octets().to_vec()),
    }
}

fn address_message(
    kind: u16,
    operation: Operation,
    address: &Address,
    label: Option<&str>,
) -> Message {
    let (family, bytes) = family_and_bytes(address.address);
    let flags = if family == AF_INET6 { IFA_F_NODAD } else { 0 };
    // `struct ifaddrmsg`: family, prefix length, flags, scope, interface index.
    let [a, b, c, d] = address.interface.to_ne_bytes();
    let mut message =
        Message::new(kind, operation, &[family, address.prefix, flags, 0, a, b, c, d]);
    message.attribute(IFA_LOCAL, &bytes);
    message.attribute(IFA_ADDRESS, &bytes);
    // Networks of /31 and /32 have no broadcast address.
    if let (IpAddr::V4(v4), true) = (address.address, address.prefix < 31) {
        let hosts = u32::MAX.checked_shr(address.prefix.into()).unwrap_or(0);
        message.attribute(IFA_BROADCAST, &(u32::from(v4) | hosts).to_be_bytes());
    }
    if let (AF_INET, Some(label)) = (family, label) {
        message.text(IFA_LABEL, label);
    }
    message
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn networks_contain_their_addresses() {
        let of = |address: &str, prefix| Address {
            interface: 1,
            address: address.parse().unwrap(),
            prefix,
            flags: Flags::default(),
        };
        for (address, prefix, other, want) in [
            ("192.168.1.5", 24, "192.168.1.100", true),
            ("192.168.1.5", 24, "192.168.2.100", false),
            ("10.0.0.1", 0, "192.168.2.100", true),
            ("10.0.0.1", 32, "10.0.0.1", true),
            ("10.0.0.1", 32, "10.0.0.2", false),
            ("fd00::1", 64, "fd00::2", true),
            ("fd00::1", 64, "10.0.0.2", false),
        ] {
            let got = of(address, prefix).network_has(other.parse().unwrap());
            assert_eq!(got, want, "{address}/{prefix} {other}");
        }
    }

    #[test]
    fn interfaces_and_addresses_are_listed() {
        let mut socket = Rtnetlink::open().unwrap();
        let interfaces = socket.interfaces().unwrap();
        assert!(interfaces.iter().any(|interface| interface.name == "lo"), "{interfaces:?}");
        for address in socket.addresses().unwrap() {
            assert!(interfaces.iter().any(|interface| interface.index == address.interface));
        }
    }

    #[test]
    fn random_bytes_never_panic() {
        let mut rng = StdRng::seed_from_u64(1);
        for length in 0..200 {
            let bytes: Vec<u8> = (0..length).map(|_| rng.random_range(0..32)).collect();
            let _ = link(RTM_NEWLINK, &bytes);
            let _ = address(RTM_NEWADDR, &bytes);
        }
    }

    #[test]
    fn an_ipv4_address_gets_its_label_with_any_prefix() {
        for prefix in [24, 31, 32] {
            let address = Address {
                interface: 1,
                address: [10, 0, 0, 1].into(),
                prefix,
                flags: Flags::default(),
            };
            let message = |label| {
                format!("{:?}", address_message(RTM_NEWADDR, Operation::Create, &address, label))
            };
            assert_ne!(message(Some("eth0:web")), message(None), "/{prefix}");
        }
    }
}
