//! The information about the local host that the configuration depends on. It is a trait so that
//! tests can fake it; the real implementation is in [`crate::machine`].

use std::net::IpAddr;

use base::NodeId;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalAddress {
    pub interface: String,
    pub index: u32,
    pub ip: IpAddr,
    pub netmask: IpAddr,
    pub is_up: bool,
}

/// The address families used to resolve names (`totem.ip_version`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IpVersion {
    V4,
    V6,
    /// Prefer IPv6.
    V6Then4,
    /// Prefer IPv4.
    V4Then6,
}

impl IpVersion {
    /// Parses the name used in `corosync.conf`.
    pub fn parse(word: &str) -> Option<IpVersion> {
        Some(match word {
            "ipv4" => IpVersion::V4,
            "ipv6" => IpVersion::V6,
            "ipv6-4" => IpVersion::V6Then4,
            "ipv4-6" => IpVersion::V4Then6,
            _ => return None,
        })
    }

    /// The address to use among those a name resolves to.
    pub fn choose(self, found: &[IpAddr]) -> Option<IpAddr> {
        let v4 = found.iter().find(|ip| ip.is_ipv4()).copied();
        let v6 = found.iter().find(|ip| ip.is_ipv6()).copied();
        match self {
            IpVersion::V4 => v4,
            IpVersion::V6 => v6,
            IpVersion::V6Then4 => v6.or(v4),
            IpVersion::V4Then6 => v4.or(v6),
        }
    }
}

/// Access to the local host: its name, addresses, resolver, files and kernel features.
pub trait Host {
    /// `uname -n`.
    fn nodename(&self) -> String;
    /// All addresses of all interfaces, in the kernel's order.
    fn addresses(&self) -> Vec<LocalAddress>;
    fn resolve(&self, name: &str) -> Vec<IpAddr>;
    /// Reads at most `most` bytes of the key file. The limit is needed because the file may be an
    /// endless device.
    fn read_file(&self, path: &std::path::Path, most: usize) -> std::io::Result<Vec<u8>>;
    /// The host name from a reverse DNS lookup.
    fn reverse(&self, ip: IpAddr) -> Option<String>;
    fn has_sctp(&self) -> bool;
    /// This node's id during a reload; `None` while the engine starts.
    fn own_id(&self) -> Option<NodeId> {
        None
    }
}

pub fn same_network(a: IpAddr, b: IpAddr, netmask: IpAddr) -> bool {
    match (a, b, netmask) {
        (IpAddr::V4(a), IpAddr::V4(b), IpAddr::V4(mask)) => {
            let mask = mask.to_bits();
            a.to_bits() & mask == b.to_bits() & mask
        }
        (IpAddr::V6(a), IpAddr::V6(b), IpAddr::V6(mask)) => {
            let mask = mask.to_bits();
            a.to_bits() & mask == b.to_bits() & mask
        }
        _ => false,
    }
}
