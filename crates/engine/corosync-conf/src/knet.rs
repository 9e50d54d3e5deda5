//! The settings of the knet transport: links, timers, encryption and compression.
//!
//! Source: `spec/corosync-conf-and-tools.md` §3.1–§3.3; `spec/knet.md` §3.1, §6, §8.3.

use std::io::ErrorKind;
use std::net::IpAddr;

use base::{NodeId, paths};
use knet::{Carrier, Cipher, Compression, Crypto, Hash, Model, Policy};

use super::host::{Host, IpVersion};
use super::timing::Timing;
use super::totem::{Node, parse_error};
use crate::cmap::{Map, Value};

/// The default port of link 0. Other links add their number.
pub const PORT: u16 = 5405;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The same on all nodes.
    pub number: u8,
    /// This node's address on this link.
    pub local: IpAddr,
    /// The same on all nodes.
    pub port: u16,
    /// UDP or SCTP (`knet_transport`).
    pub carrier: Carrier,
    /// With the passive policy, the link with the highest priority is used.
    pub priority: u8,
    /// Time between two pings, in milliseconds.
    pub ping_interval: u32,
    /// Milliseconds without a pong after which the link is down.
    pub ping_timeout: u32,
    /// The number of samples in the mean latency.
    pub ping_precision: u32,
    /// The link comes up after `pong_count` + 1 pongs.
    pub pong_count: u32,
    /// The other nodes' addresses on this link.
    pub peers: Vec<(NodeId, IpAddr)>,
}

#[derive(Clone, Debug)]
pub struct KnetConfig {
    /// The links, ascending by number.
    pub links: Vec<Link>,
    /// How traffic is spread over the links (`link_mode`).
    pub policy: Policy,
    /// `None` disables encryption.
    pub crypto: Option<CryptoConfig>,
    pub compression: Compression,
    /// The interval of path MTU discovery, in seconds.
    pub pmtud_interval: u32,
    /// A fixed MTU; 0 enables discovery.
    pub mtu: u32,
}

#[derive(Clone, PartialEq, Eq)]
pub struct CryptoConfig {
    /// Selects upstream's crypto library. It does not affect the wire format.
    pub model: String,
    pub cipher: Cipher,
    pub hash: Hash,
    pub key: Vec<u8>,
}

impl std::fmt::Debug for CryptoConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}/{}, ***", self.model, self.cipher.as_str(), self.hash.as_str())
    }
}

impl CryptoConfig {
    pub fn prepare(&self) -> Result<Option<Crypto>, String> {
        Crypto::new(self.cipher, self.hash, &self.key).map_err(|error| error.to_string())
    }
}

/// `secauth: on` only changes the defaults, to aes256 and sha256.
pub(crate) fn read_algorithms(map: &Map) -> Result<(Cipher, Hash), String> {
    let secauth = map.get_text("totem.secauth").as_deref() == Some("on");
    let word = |key: &str, secure: &str| {
        map.get_text(key).unwrap_or_else(|| if secauth { secure.into() } else { "none".into() })
    };
    let (cipher, hash) =
        (word("totem.crypto_cipher", "aes256"), word("totem.crypto_hash", "sha256"));
    let cipher = Cipher::parse(&cipher).ok_or("Invalid cipher type")?;
    let hash = Hash::parse(&hash).ok_or("Invalid hash type")?;
    if cipher != Cipher::None && hash == Hash::None {
        return Err("crypto_cipher requires crypto_hash with value other than none".into());
    }
    Ok((cipher, hash))
}

/// Reads the cipher, hash and key. Returns `None` if packets are neither encrypted nor signed.
pub fn read_crypto(map: &Map, host: &dyn Host) -> Result<Option<CryptoConfig>, String> {
    let (cipher, hash) = read_algorithms(map)?;
    if hash == Hash::None {
        return Ok(None);
    }
    let model = map.get_text("totem.crypto_model").unwrap_or_else(|| "nss".into());
    Ok(Some(CryptoConfig { model, cipher, hash, key: read_key(map, host)? }))
}

fn read_key(map: &Map, host: &dyn Host) -> Result<Vec<u8>, String> {
    let file = map.get_text("totem.keyfile");
    if file.is_none()
        && let Some(text) = map.get_text("totem.key")
    {
        // Upstream includes the terminating NUL in the key.
        let mut key = text.into_bytes();
        key.push(0);
        return match key.len() {
            len if len < knet::crypto::KEY_MIN => Err("key is too short".into()),
            len if len > knet::crypto::KEY_MAX => Err("key is too long".into()),
            _ => Ok(key),
        };
    }
    let file = file.unwrap_or_else(|| paths::COROSYNC_KEY.to_owned());
    let key = host.read_file(&paths::resolve(&file), knet::crypto::KEY_MAX).map_err(|error| {
        let text = base::text::strerror(&error);
        // A directory can be opened, but not read.
        let what = if error.kind() == ErrorKind::IsADirectory { "read" } else { "open" };
        format!("Could not {what} {file}: {text}")
    })?;
    if key.len() < knet::crypto::KEY_MIN {
        let bits = key.len() * 8;
        return Err(format!("Could only read {bits} bits of minimum 1024 bits from {file}."));
    }
    Ok(key)
}

/// The link number and resolved address for each link of the node at `position` in the nodelist.
/// `is_local` only selects the wording of the error.
pub fn addresses(
    map: &Map,
    host: &dyn Host,
    ip_version: IpVersion,
    position: u32,
    is_local: bool,
) -> Result<Vec<(u8, IpAddr)>, String> {
    let mut found = Vec::new();
    for number in 0..knet::LINKS {
        let Some(text) = map.get_text(&format!("nodelist.node.{position}.ring{number}_addr"))
        else {
            continue;
        };
        let kind = if is_local { "bindnet" } else { "node" };
        let ip = ip_version
            .choose(&host.resolve(&text))
            .ok_or_else(|| format!("failed to parse {kind} address '{text}'"))?;
        found.push((number, ip));
    }
    Ok(found)
}

/// Reads the settings that depend on the nodes and timers, and writes the derived values to `map`.
pub fn read(
    map: &mut Map,
    host: &dyn Host,
    me: NodeId,
    nodes: &[Node],
    timing: &Timing,
    crypto: Option<CryptoConfig>,
) -> Result<KnetConfig, String> {
    let own = nodes.iter().find(|node| node.id == me).map_or(&[][..], |node| &node.addrs);
    let mut links = Vec::new();
    for (number, local) in own {
        let link = read_link(map, *number, *local, me, nodes, timing)?;
        let base = format!("totem.interface.{number}");
        map.put(&format!("{base}.bindnetaddr"), Value::text(local.to_string()));
        let base = format!("runtime.config.{base}");
        map.put(&format!("{base}.knet_ping_interval"), Value::U32(link.ping_interval));
        map.put(&format!("{base}.knet_ping_timeout"), Value::U32(link.ping_timeout));
        links.push(link);
    }
    if let Some(link) = links.iter().find(|link| link.carrier == Carrier::Sctp)
        && !host.has_sctp()
    {
        return Err(parse_error(format_args!(
            "link {} uses SCTP (knet_transport), which this kernel does not support. Load the \
             module 'sctp' (modprobe sctp; some distributions ship it separately or block it in \
             /etc/modprobe.d), or use udp on all nodes",
            link.number
        )));
    }
    let mode = map.get_text("totem.link_mode").unwrap_or_else(|| "passive".into());
    let policy = Policy::parse(&mode).ok_or_else(|| {
        parse_error(format_args!(
            "The Knet link mode \"{mode}\" specified is invalid.  It must be active, passive or rr."
        ))
    })?;
    let word = map.get_text("totem.knet_compression_model").unwrap_or_else(|| "none".into());
    let model = Model::parse(&word).ok_or("Invalid compression model")?;
    let number = |key: &str| map.get_u32(key).unwrap_or(0);
    let level = match map.get("totem.knet_compression_level") {
        Some(Value::I32(level)) => *level,
        _ => 0,
    };
    let (pmtud_interval, mtu) = mtu_settings(map);
    Ok(KnetConfig {
        links,
        policy,
        crypto,
        compression: Compression {
            model,
            threshold: number("totem.knet_compression_threshold") as usize,
            level,
        },
        pmtud_interval,
        mtu,
    })
}

/// The path MTU discovery interval in seconds, and the fixed MTU (0 for none). Both can be changed
/// through cmap.
pub fn mtu_settings(map: &Map) -> (u32, u32) {
    let number = |key: &str| map.get_u32(key).unwrap_or(0);
    let interval = number("totem.knet_pmtud_interval");
    (if interval == 0 { 30 } else { interval }, number("totem.knet_mtu"))
}

fn read_link(
    map: &Map,
    number: u8,
    local: IpAddr,
    me: NodeId,
    nodes: &[Node],
    timing: &Timing,
) -> Result<Link, String> {
    let key = |name: &str| format!("totem.interface.{number}.{name}");
    let carrier = match map.get_text(&key("knet_transport")).as_deref() {
        None | Some("udp") => Carrier::Udp,
        Some("sctp") => Carrier::Sctp,
        Some(_) => {
            return Err("Unrecognised knet_transport. expected 'udp' or 'sctp'".into());
        }
    };
    let given = |name: &str| map.get_u32(&key(name)).filter(|value| *value != 0);
    let pong_count = given("knet_pong_count").unwrap_or(2);
    let port = match map.get(&key("mcastport")) {
        Some(Value::U16(port)) if *port != 0 => *port,
        _ => PORT + u16::from(number),
    };
    let of = |node: &Node| Some((node.id, node.addrs.iter().find(|(n, _)| *n == number)?.1));
    Ok(Link {
        number,
        local,
        port,
        carrier,
        priority: map.get_u8(&key("knet_link_priority")).unwrap_or(1),
        ping_interval: given("knet_ping_interval")
            .unwrap_or(timing.token / pong_count.saturating_mul(2).max(1))
            .max(1),
        ping_timeout: given("knet_ping_timeout").unwrap_or(timing.token / pong_count).max(1),
        ping_precision: given("knet_ping_precision").unwrap_or(2048),
        pong_count,
        peers: nodes.iter().filter(|node| node.id != me).filter_map(of).collect(),
    })
}

/// Checks that all nodes have the same links, with one address family per link. With `need_names`,
/// nodes must also have names if there are several links.
pub fn check_nodes(nodes: &[Node], need_names: bool) -> Result<(), String> {
    let Some(first) = nodes.first() else { return Ok(()) };
    let is_multi = nodes.iter().any(|node| node.addrs.len() > 1);
    if need_names && is_multi && nodes.iter().any(|node| node.name.is_none()) {
        return Err(parse_error(
            "for a multi-link configuration, all nodes must have a 'name' attribute",
        ));
    }
    let numbers = |node: &Node| node.addrs.iter().map(|(number, _)| *number).collect::<Vec<u8>>();
    if nodes.iter().any(|node| numbers(node) != numbers(first)) {
        return Err(parse_error("Not all nodes have the same number of links"));
    }
    for (at, (number, ip)) in first.addrs.iter().enumerate() {
        let other = nodes.iter().filter_map(|node| node.addrs.get(at));
        if let Some((_, other)) =
            other.into_iter().find(|(_, other)| other.is_ipv4() != ip.is_ipv4())
        {
            return Err(parse_error(format_args!(
                "Nodes for link {number} have different IP families (compared {other} with {ip})"
            )));
        }
    }
    Ok(())
}

/// The reason, if any, why the new links cannot be applied at run time.
pub fn reload_error(old: &KnetConfig, new: &KnetConfig) -> Option<String> {
    let moved = |link: &Link| {
        let same = new.links.iter().find(|other| other.number == link.number);
        same.is_some_and(|other| other.carrier != link.carrier)
    };
    if let Some(link) = old.links.iter().find(|link| moved(link)) {
        return Some(format!(
            "New config has different knet transport for link {}. Internal value was NOT changed.",
            link.number
        ));
    }
    let all = |config: &KnetConfig| -> Vec<(u8, Option<NodeId>, IpAddr)> {
        let each = config.links.iter().flat_map(|link| {
            let own = [(link.number, None, link.local)];
            own.into_iter()
                .chain(link.peers.iter().map(|(node, ip)| (link.number, Some(*node), *ip)))
        });
        each.collect()
    };
    let (before, after) = (all(old), all(new));
    before.iter().find_map(|(number, node, ip)| {
        let now = after.iter().find(|(n, who, _)| (n, who) == (number, node))?;
        (now.2 != *ip).then(|| {
            format!(
                "new config has different address for link {number} (addr changed from {ip} to \
                 {}). Internal value was NOT changed.",
                now.2
            )
        })
    })
}
