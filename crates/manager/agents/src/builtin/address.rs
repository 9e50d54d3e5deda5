//! The parameters of `ocf:quorate:IPaddr`, with the usual spellings of addresses and netmasks.

use std::net::{IpAddr, Ipv4Addr};

use super::{Invalid, Params};

/// The kernel's limit for the name of an interface, and for `INTERFACE:LABEL`.
const NAME_MAX: usize = 15;

pub(super) struct Settings {
    pub address: IpAddr,
    pub nic: Option<String>,
    pub prefix: Option<u8>,
    pub label: Option<String>,
}

/// The address in `ADDRESS[/NETMASK]`, even if the netmask is invalid.
pub fn address_in(text: &str) -> Option<IpAddr> {
    let text = text.split('/').next()?.trim();
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    bare.unwrap_or(text).parse().ok()
}

/// The number of bits of an address.
pub(super) fn width(address: IpAddr) -> u8 {
    if address.is_ipv4() { 32 } else { 128 }
}

/// Whether an address is of a kind that can move between nodes.
pub(super) fn can_float(address: IpAddr) -> bool {
    let is_special = match address {
        IpAddr::V4(v4) => v4.is_broadcast() || v4 == Ipv4Addr::LOCALHOST,
        IpAddr::V6(v6) => v6.is_loopback(),
    };
    !(is_special || address.is_unspecified() || address.is_multicast())
}

/// Parses a prefix length, or a netmask of the family of `address`.
fn prefix_length(text: &str, address: IpAddr) -> Option<u8> {
    let bits = match text.trim().parse() {
        Ok(IpAddr::V4(mask)) if address.is_ipv4() => u128::from(mask.to_bits()) << 96,
        Ok(IpAddr::V6(mask)) if address.is_ipv6() => mask.to_bits(),
        _ => return text.trim().parse().ok().filter(|length| *length <= width(address)),
    };
    u8::try_from(bits.leading_ones()).ok().filter(|ones| u32::from(*ones) == bits.count_ones())
}

/// Whether the address is neither that of its network nor its broadcast address.
fn is_host(address: IpAddr, prefix: u8) -> bool {
    let (IpAddr::V4(v4), ..31) = (address, prefix) else { return true };
    let hosts = u32::MAX >> prefix;
    ![0, hosts].contains(&(v4.to_bits() & hosts))
}

impl Settings {
    pub(super) fn parse(params: &Params) -> Result<Settings, Invalid> {
        let invalid = || {
            params.invalid("ip", "a host's address, such as 10.0.0.100, 10.0.0.100/24 or fd00::100")
        };
        let ip = params.word("ip").ok_or_else(invalid)?;
        let address = address_in(ip).filter(|it| can_float(*it)).ok_or_else(invalid)?;
        let in_ip = ip.split_once('/').map(|(_, mask)| {
            prefix_length(mask, address).filter(|it| is_host(address, *it)).ok_or_else(invalid)
        });
        let in_ip = in_ip.transpose()?;
        let expected = match in_ip {
            Some(length) => format!("{length}, as in the parameter `ip`"),
            None => format!("0 to {}, or a netmask", width(address)),
        };
        let prefix = params.parse("cidr_netmask", &expected, |text| {
            let length = prefix_length(text.strip_prefix('/').unwrap_or(text), address)?;
            in_ip.is_none_or(|it| it == length).then_some(length)
        })?;
        let nic = params.parse("nic", "the name of an interface", |text| {
            (text.len() <= NAME_MAX && !text.contains(['/', ':', ' '])).then(|| text.to_owned())
        })?;
        let room = NAME_MAX.saturating_sub(nic.as_ref().map_or(1, String::len) + 1);
        let label = params.parse("iflabel", &format!("at most {room} characters"), |text| {
            (text.len() <= room || address.is_ipv6()).then(|| text.to_owned())
        })?;
        Ok(Settings { address, nic, prefix: prefix.or(in_ip), label })
    }
}
