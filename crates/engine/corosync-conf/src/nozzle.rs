//! The settings of the nozzle, a virtual network device whose frames travel over the knet links.
//! All nodes have the same section, and each inserts its node id into the addresses.
//!
//! Source: `spec/knet.md` §9, `corosync.conf(5)`, and the behaviour of Debian's corosync.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use base::NodeId;

use crate::cmap::Map;

/// The default base MAC address.
const MAC: &str = "54:54:01:00:00:00";
/// The kernel's limit for interface names.
const NAME_MAX: usize = 15;

/// The device of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NozzleConfig {
    pub name: String,
    /// Its hardware address; the last two bytes are the node's id.
    pub mac: [u8; 6],
    pub ip: IpAddr,
    /// The prefix length in bits.
    pub prefix: u8,
}

/// Reads the section. Returns `None` if no device is configured.
///
/// # Errors
/// The message to log. An error in this section never stops the engine.
pub fn read(map: &Map, me: NodeId) -> Result<Option<NozzleConfig>, String> {
    let Some(name) = map.get_text("nozzle.name") else { return Ok(None) };
    let ip = map.get_text("nozzle.ipaddr").ok_or("No IP address supplied for Nozzle device")?;
    let prefix =
        map.get_text("nozzle.ipprefix").ok_or("No prefix supplied for Nozzle IP address")?;
    let mac = map.get_text("nozzle.macaddr").unwrap_or_else(|| MAC.into());
    let mac = own_mac(&mac, me)
        .ok_or_else(|| format!("macaddr for nozzle device is not in the correct format '{mac}'"))?;
    // The name is also used in the paths of scripts.
    if name.is_empty()
        || name.len() > NAME_MAX
        || name.starts_with('.')
        || !name.bytes().all(|byte| byte.is_ascii_graphic() && !b"/:%".contains(&byte))
    {
        return Err(format!(
            "'{name}' is not a valid nozzle device name: expected 1 to {NAME_MAX} ASCII \
             characters without spaces, '/', ':', '%' or a leading '.'"
        ));
    }
    let (ip, prefix) = own_ip(&ip, &prefix, me)?;
    Ok(Some(NozzleConfig { name, mac, ip, prefix }))
}

/// This node's MAC address: the first four bytes of `text`, then the node id.
fn own_mac(text: &str, me: NodeId) -> Option<[u8; 6]> {
    let [high, low] = u16::try_from(me.0).ok()?.to_be_bytes();
    let mut bytes = Vec::with_capacity(6);
    for pair in text.split(':') {
        let is_pair = pair.len() == 2 && pair.bytes().all(|byte| byte.is_ascii_hexdigit());
        bytes.push(u8::from_str_radix(pair, 16).ok().filter(|_| is_pair)?);
    }
    let [a, b, c, d, _, _] = bytes[..] else { return None };
    Some([a, b, c, d, high, low])
}

/// This node's IP address and prefix length: the network part of `text`, with the node id as the
/// host part. Only an address that contains `::` counts as IPv6.
fn own_ip(text: &str, prefix: &str, me: NodeId) -> Result<(IpAddr, u8), String> {
    let network = text.split_once("::").map(|(network, _)| network);
    let max = if network.is_some() { 64 } else { 30 };
    // As upstream, treat an invalid number as 0.
    let wanted: i64 = prefix.parse().unwrap_or(0);
    let prefix =
        u8::try_from(wanted).ok().filter(|bits| (8..=max).contains(bits)).ok_or_else(|| {
            format!("nozzle IP address prefix must be >= 8 and <= {max} (got {wanted})")
        })?;
    let ip = match network {
        Some(network) => {
            let ip = format!("{network}::{:x}", me.0).parse().ok();
            ip.filter(|ip: &Ipv6Addr| !ip.is_multicast()).map(IpAddr::V6)
        }
        None => text.parse().ok().filter(|ip: &Ipv4Addr| !ip.is_multicast()).map(|ip| {
            let hosts = u32::MAX >> prefix;
            IpAddr::V4(Ipv4Addr::from_bits((ip.to_bits() & !hosts) | (me.0 & hosts)))
        }),
    };
    let family = if network.is_some() { "IPv6" } else { "IPv4" };
    let ip = ip.ok_or_else(|| format!("Failed to parse {family} nozzle IP address"))?;
    Ok((ip, prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `words` are the configured name, address, prefix and MAC address; `-` omits one.
    fn device(words: [&str; 4], me: u32) -> Result<Option<NozzleConfig>, String> {
        let mut map = Map::new();
        for (key, word) in ["name", "ipaddr", "ipprefix", "macaddr"].iter().zip(words) {
            if word != "-" {
                map.put(&format!("nozzle.{key}"), word.into());
            }
        }
        read(&map, NodeId(me))
    }

    #[test]
    fn each_node_puts_its_number_into_the_addresses() {
        let cases = [
            (["noz0", "192.168.50.0", "24", "-"], 1, "192.168.50.1", "54:54:01:00:00:01"),
            (["noz0", "192.168.51.77", "16", "-"], 1, "192.168.0.1", "54:54:01:00:00:01"),
            (["n", "10.1.2.3", "8", "-"], 0x1234, "10.0.18.52", "54:54:01:00:12:34"),
            (["n", "10.1.2.3", "24", "-"], 0x1234, "10.1.2.52", "54:54:01:00:12:34"),
            (["n", "fd00:1::", "64", "54:54:12:24:12:12"], 1, "fd00:1::1", "54:54:12:24:00:01"),
            (["n", "fd00:1::7", "48", "02:Ab:cd:EF:99:99"], 171, "fd00:1::ab", "02:ab:cd:ef:00:ab"),
        ];
        for (words, me, ip, mac) in cases {
            let found = device(words, me).unwrap().unwrap();
            let bytes: Vec<String> = found.mac.iter().map(|byte| format!("{byte:02x}")).collect();
            assert_eq!((found.ip.to_string().as_str(), bytes.join(":").as_str()), (ip, mac));
            assert_eq!(
                (found.name.as_str(), found.prefix.to_string()),
                (words[0], words[2].into())
            );
        }
        assert_eq!(device(["-", "10.0.0.0", "24", "-"], 1), Ok(None));
    }

    #[test]
    fn invalid_settings_are_reported() {
        let range =
            |max, got| format!("nozzle IP address prefix must be >= 8 and <= {max} (got {got})");
        let mac = |text| format!("macaddr for nozzle device is not in the correct format '{text}'");
        let name = |text| {
            format!(
                "'{text}' is not a valid nozzle device name: expected 1 to 15 ASCII characters \
                 without spaces, '/', ':', '%' or a leading '.'"
            )
        };
        let cases = [
            (["n", "-", "24", "-"], "No IP address supplied for Nozzle device".into()),
            (["n", "10.0.0.0", "-", "-"], "No prefix supplied for Nozzle IP address".into()),
            (["n", "10.0.0.0", "31", "-"], range(30, 31)),
            (["n", "10.0.0.0", "7", "-"], range(30, 7)),
            (["n", "10.0.0.0", "-999999", "-"], range(30, -999_999)),
            (["n", "10.0.0.0", "abc", "-"], range(30, 0)),
            (["n", "fd00::", "65", "-"], range(64, 65)),
            (["n", "fd00:1:2:3:4:5:6:7", "48", "-"], range(30, 48)),
            (["n", "hello", "24", "-"], "Failed to parse IPv4 nozzle IP address".into()),
            (["n", "224.0.0.0", "24", "-"], "Failed to parse IPv4 nozzle IP address".into()),
            (
                ["n", "1:2:3:4:5:6:7:8::", "24", "-"],
                "Failed to parse IPv6 nozzle IP address".into(),
            ),
            (["n", "10.0.0.0", "24", "54:54:12:24:12"], mac("54:54:12:24:12")),
            (["n", "10.0.0.0", "24", "54:54:12:zz:12:11"], mac("54:54:12:zz:12:11")),
            (["n", "10.0.0.0", "24", "54:54:12:+1:12:11"], mac("54:54:12:+1:12:11")),
            (["noz0noz0noz0noz0", "10.0.0.0", "24", "-"], name("noz0noz0noz0noz0")),
            (["../x", "10.0.0.0", "24", "-"], name("../x")),
            (["a b", "10.0.0.0", "24", "-"], name("a b")),
            (["", "10.0.0.0", "24", "-"], name("")),
        ];
        for (words, text) in cases {
            assert_eq!(device(words, 1), Err(text));
        }
        assert!(device(["n", "10.0.0.0", "24", "-"], 0x1_0000).is_err());
    }
}
