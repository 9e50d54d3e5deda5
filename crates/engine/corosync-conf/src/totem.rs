//! Builds the ring's settings (transport, addresses, ids, timers) from the `totem.` and `nodelist.`
//! keys. Like upstream, it writes derived values back to the map.
//!
//! A file with a nodelist follows the rules of Corosync 3. A file without one follows Corosync 1
//! and 2: `bindnetaddr` selects the interface, ids are derived from addresses, and the default
//! transport is `udp`, or `udpu` if there are `member {}` entries.
//!
//! Source: `spec/corosync-conf-and-tools.md` §3.1–3.3, §4; `spec/totem.md` §10, §12.

use std::net::IpAddr;

use base::NodeId;

use super::host::{Host, IpVersion, LocalAddress};
use super::identity::{self, Entry};
use super::knet::{self, KnetConfig};
use super::timing::Timing;
use crate::cmap::{Map, Value};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// Redundant, encrypted links: the default since corosync 3.
    Knet,
    /// Multicast or broadcast.
    Udp,
    /// Unicast: one datagram to each node.
    Udpu,
}

impl Transport {
    /// The name used in `corosync.conf`.
    pub fn as_str(self) -> &'static str {
        match self {
            Transport::Knet => "knet",
            Transport::Udp => "udp",
            Transport::Udpu => "udpu",
        }
    }
}

/// A nodelist entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    pub id: NodeId,
    /// Its address on the first link.
    pub addr: IpAddr,
    /// Its addresses on all links, ascending by link.
    pub addrs: Vec<(u8, IpAddr)>,
    pub name: Option<String>,
}

/// The validated settings of the ring and its transport.
#[derive(Clone, Debug)]
pub struct TotemConfig {
    pub transport: Transport,
    pub node_id: NodeId,
    /// This node's address on the first link.
    pub bind: IpAddr,
    pub netmask: IpAddr,
    /// The multicast group or 255.255.255.255 (transport udp).
    pub mcast: Option<IpAddr>,
    /// Whether `mcast` is the broadcast address.
    pub is_broadcast: bool,
    pub port: u16,
    /// Time to live of multicasts.
    pub ttl: u8,
    /// The configured nodes; empty for a multicast ring without a nodelist (Corosync 1 and 2).
    pub nodes: Vec<Node>,
    /// Timers and counts.
    pub timing: Timing,
    /// The class of service of UDP packets, if one is configured.
    pub dscp: Option<u8>,
    /// Largest payload of a totem frame.
    pub net_mtu: u32,
    /// Whether the highest bit is cleared in node ids that are derived from addresses.
    pub clear_high_bit: bool,
    /// The links (transport knet).
    pub knet: Option<KnetConfig>,
}

impl TotemConfig {
    /// A node's address, from the nodelist or derived from its id. If a node has an explicit id but
    /// there is no nodelist, only the transport has its address.
    pub fn address_of(&self, id: NodeId) -> Option<IpAddr> {
        match self.nodes.iter().find(|node| node.id == id) {
            Some(node) => Some(node.addr),
            None if id == self.node_id => Some(self.bind),
            None if self.nodes.is_empty() => identity::address_of(id, self.bind, self.netmask),
            None => None,
        }
    }

    /// All addresses of a node, by link.
    pub fn addresses_of(&self, id: NodeId) -> Vec<(u8, IpAddr)> {
        match self.nodes.iter().find(|node| node.id == id) {
            Some(node) => node.addrs.clone(),
            None => self.address_of(id).map(|ip| (0, ip)).into_iter().collect(),
        }
    }
}

/// Warnings to log, even if reading succeeds.
pub type Warnings = Vec<String>;

/// The Ethernet MTU. As upstream, IP headers are not subtracted.
const MTU_DEFAULT: u32 = 1500;
/// knet fragments messages itself.
const MTU_KNET: u32 = 65_536;
/// The size of two Totem multicast headers. A message that is resent during recovery is
/// encapsulated and so has both.
const MTU_OVERHEAD: u32 = 90;

pub(super) fn parse_error(text: impl std::fmt::Display) -> String {
    format!("parse error in config: {text}")
}

/// Reads and validates. Derived values are written into the map.
///
/// # Errors
/// The message to log. The map is then incomplete and must not be used.
pub fn read(
    map: &mut Map,
    host: &dyn Host,
    warnings: &mut Warnings,
) -> Result<TotemConfig, String> {
    let listed = node_positions(map);
    let has_old_rings = convert_legacy_rings(map, host, &listed, warnings);
    let transport = transport(map, &listed)?;
    let crypto = knet::read_crypto(map, host)?;
    if map.get_text("totem.link_mode").is_some_and(|mode| mode.len() >= 64) {
        return Err("totem.link_mode is too long".into());
    }
    let default = if transport == Transport::Udp { IpVersion::V4 } else { IpVersion::V6Then4 };
    let ip_version = map
        .get_text("totem.ip_version")
        .and_then(|word| IpVersion::parse(&word))
        .unwrap_or(default);
    let clear_high_bit = map.get_text("totem.clear_node_high_bit").as_deref() == Some("yes");

    warn_about_legacy_keys(map, transport, !listed.is_empty(), warnings);
    warn_about_encryption(map, transport, listed.is_empty() || has_old_rings, warnings);
    let ring = if listed.is_empty() {
        without_nodelist(map, host, ip_version, clear_high_bit, transport)?
    } else {
        warn_about_family(map, ip_version, &listed, warnings);
        from_nodelist(map, host, ip_version, clear_high_bit, &listed, transport)?
    };
    let timing = Timing::read(map, ring.nodes.len());

    check_interface(map, transport)?;
    if map.get_u32("totem.version") != Some(2) {
        return Err(parse_error("This totem parser can only parse version 2 configurations."));
    }
    timing.validate().map_err(parse_error)?;
    check_nodes(&ring.nodes)?;
    if let Some(mode) = map.get_text("totem.link_mode")
        && !["active", "passive", "rr"].contains(&mode.as_str())
    {
        return Err(parse_error(format_args!(
            "The Knet link mode \"{mode}\" specified is invalid.  It must be active, passive or rr."
        )));
    }
    if transport != Transport::Knet && ring.links > 1 {
        return Err(parse_error(format_args!(
            "{} is too many configured interfaces for non-Knet transport.",
            ring.links
        )));
    }
    if transport != Transport::Knet && crypto.is_some() {
        return Err(parse_error(
            "crypto_cipher & crypto_hash are only valid for the Knet transport.",
        ));
    }
    let group = multicast_group(map, transport, &ring)?;

    // With knet, this key is set per link.
    if !listed.is_empty() && transport != Transport::Knet {
        map.put("totem.interface.0.bindnetaddr", Value::text(ring.local.ip.to_string()));
    }
    let default = if transport == Transport::Knet { MTU_KNET } else { MTU_DEFAULT };
    let mtu = map.get_u32("totem.netmtu").filter(|mtu| *mtu != 0).unwrap_or(default);
    timing.publish(map);
    let knet = match transport {
        Transport::Knet => {
            // Legacy files have no node names; the first address identifies a node.
            knet::check_nodes(&ring.nodes, !has_old_rings)?;
            Some(knet::read(map, host, ring.node_id, &ring.nodes, &timing, crypto)?)
        }
        Transport::Udp | Transport::Udpu => {
            // These keys are published even though only knet sends pings.
            let base = "runtime.config.totem.interface.0";
            map.put(&format!("{base}.knet_ping_interval"), Value::U32(timing.token / 4));
            map.put(&format!("{base}.knet_ping_timeout"), Value::U32(timing.token / 2));
            None
        }
    };
    Ok(TotemConfig {
        transport,
        node_id: ring.node_id,
        bind: ring.local.ip,
        netmask: ring.local.netmask,
        mcast: group.addr,
        is_broadcast: group.is_broadcast,
        port: group.port,
        ttl: map.get_u8("totem.interface.0.ttl").filter(|ttl| *ttl != 0).unwrap_or(1),
        nodes: ring.nodes,
        dscp: map.get_u8("totem.ip_dscp"),
        timing,
        net_mtu: mtu.clamp(576, 65_536) - MTU_OVERHEAD,
        clear_high_bit,
        knet,
    })
}

/// Positions of the `nodelist.node.N` sections, ascending by number.
fn node_positions(map: &Map) -> Vec<u32> {
    let mut positions: Vec<u32> = map
        .iter("nodelist.node.")
        .filter_map(|(key, _)| key["nodelist.node.".len()..].split('.').next()?.parse().ok())
        .collect();
    positions.sort_unstable();
    positions.dedup();
    positions
}

fn transport(map: &mut Map, listed: &[u32]) -> Result<Transport, String> {
    let has_members = map.iter("totem.interface.0.member.").next().is_some();
    let word = match map.get_text("totem.transport") {
        Some(word) => word,
        // Files without a nodelist date from versions whose default was `udp`.
        None if listed.is_empty() => {
            let word = if has_members { "udpu" } else { "udp" };
            map.put("totem.transport", word.into());
            word.to_owned()
        }
        None => "knet".to_owned(),
    };
    match word.as_str() {
        "udp" => Ok(Transport::Udp),
        "udpu" => Ok(Transport::Udpu),
        "knet" => Ok(Transport::Knet),
        _ => Err("Invalid transport type. Should be udpu, udp or knet".into()),
    }
}

/// Converts Corosync 2's redundant rings (`rrp_mode` over udp or udpu) to knet links, and returns
/// whether there were any. Corosync 3 rejects such files. The conversion breaks no compatibility,
/// because Corosync 2 nodes use a different wire format anyway.
fn convert_legacy_rings(
    map: &mut Map,
    host: &dyn Host,
    listed: &[u32],
    warnings: &mut Warnings,
) -> bool {
    let mode = map.get_text("totem.rrp_mode").filter(|mode| mode == "passive" || mode == "active");
    let Some(mode) = mode else { return false };
    let has_second = |pos: &u32| map.get(&format!("nodelist.node.{pos}.ring1_addr")).is_some();
    let is_old = match map.get_text("totem.transport").as_deref() {
        Some("udp" | "udpu") => true,
        // On a reload, the map already has the converted transport.
        Some("knet") => host.own_id().is_some(),
        _ => false,
    };
    if !is_old || !listed.iter().any(has_second) {
        return false;
    }
    warnings.push(format!(
        "rrp_mode is obsolete; running the redundant rings as links of transport knet instead. In \
         corosync.conf, set `transport: knet`, replace `rrp_mode` with `link_mode: {mode}`, and \
         give each node a nodeid and a name."
    ));
    map.put("totem.transport", "knet".into());
    if map.get("totem.link_mode").is_none() {
        map.put("totem.link_mode", mode.as_str().into());
    }
    true
}

/// Warns if the transport cannot provide the requested encryption, or if a legacy file relied on
/// encryption being the default.
fn warn_about_encryption(map: &Map, transport: Transport, is_old: bool, warnings: &mut Warnings) {
    let asked: Vec<&str> = ["secauth", "crypto_cipher", "crypto_hash"]
        .into_iter()
        .filter(|key| map.get(&format!("totem.{key}")).is_some())
        .collect();
    if asked.is_empty() && is_old {
        warnings.push(
            "corosync 1 and 2 encrypted by default, but this version does not: cluster traffic is \
             not encrypted. To encrypt it, use transport knet with a nodelist and set \
             `secauth: on`. On a trusted network, set `secauth: off` to silence this warning."
                .into(),
        );
    }
    let wants = |key: &&str| {
        map.get_text(&format!("totem.{key}")).is_some_and(|word| word != "off" && word != "none")
    };
    if transport != Transport::Knet
        && let Some(key) = asked.iter().find(|key| wants(key))
    {
        warnings.push(format!(
            "totem.{key} asks for encryption, which transport {} does not have: use transport \
             knet or, on a trusted network, set `secauth: off` and remove crypto_cipher and \
             crypto_hash",
            transport.as_str()
        ));
    }
}

/// Warns about addresses that `ip_version` excludes, because the later error gives no reason.
fn warn_about_family(map: &Map, ip_version: IpVersion, listed: &[u32], warnings: &mut Warnings) {
    let ruled_out = |text: &String| {
        // Skip host names to avoid an extra, possibly slow, DNS lookup.
        let Ok(ip) = text.parse::<IpAddr>() else { return false };
        ip_version.choose(&[ip]).is_none()
    };
    let found = listed.iter().filter_map(|pos| first_address(map, *pos)).find(ruled_out);
    if let Some(text) = found {
        let word = if ip_version == IpVersion::V4 { "ipv4" } else { "ipv6" };
        warnings.push(format!(
            "{text} cannot be used with totem.ip_version {word} (transport udp defaults to \
             ipv4): set totem.ip_version to the family of this address"
        ));
    }
}

fn warn_about_legacy_keys(
    map: &Map,
    transport: Transport,
    has_nodelist: bool,
    warnings: &mut Warnings,
) {
    let before = warnings.len();
    let has_members = map.iter("totem.interface.").any(|(key, _)| key.contains(".member."));
    if has_members && has_nodelist {
        warnings.push("member section is used together with nodelist. Members ignored.".into());
    } else if has_members {
        warnings.push("member section is deprecated.".into());
    }
    if map.get("totem.nodeid").is_some() && !has_nodelist && transport == Transport::Udp {
        warnings.push("nodeid in totem section is deprecated.".into());
    } else if map.get("totem.nodeid").is_some() {
        warnings.push(
            "nodeid in totem section is deprecated and ignored. Nodelist (or autogenerated) nodeid \
             is going to be used."
                .into(),
        );
    }
    if has_nodelist && map.get("totem.interface.0.bindnetaddr").is_some() {
        warnings.push(
            "interface section bindnetaddr is used together with nodelist. Nodelist one is going \
             to be used."
                .into(),
        );
    }
    if warnings.len() > before {
        warnings.push("Please migrate config file to nodelist.".into());
    }
}

/// The ring's nodes, and this node's id and address.
struct Ring {
    nodes: Vec<Node>,
    node_id: NodeId,
    local: LocalAddress,
    /// The highest number of links that any node has.
    links: usize,
}

fn from_nodelist(
    map: &mut Map,
    host: &dyn Host,
    ip_version: IpVersion,
    clear_high_bit: bool,
    listed: &[u32],
    transport: Transport,
) -> Result<Ring, String> {
    let entries: Vec<Entry> = listed
        .iter()
        .map(|pos| Entry {
            pos: *pos,
            name: map.get_text(&format!("nodelist.node.{pos}.name")),
            addr: first_address(map, *pos),
            id: map.get_u32(&format!("nodelist.node.{pos}.nodeid")),
        })
        .collect();
    let local_pos = identity::find_local(&entries, host)
        .ok_or_else(|| parse_error("No valid name found for local host"))?;
    map.put("nodelist.local_node_pos", Value::U32(local_pos));

    let mut nodes = Vec::new();
    let mut local = None;
    let mut links = 1;
    for entry in &entries {
        let pos = entry.pos;
        links = links.max(count_links(map, pos)?);
        let addr = entry.addr.as_deref().ok_or_else(|| {
            let name = entry.name.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
            format!("entry {} of the nodelist{name} has no ring0_addr; add one", nodes.len() + 1)
        })?;
        let kind = if pos == local_pos { "bindnet" } else { "node" };
        let ip = ip_version
            .choose(&host.resolve(addr))
            .ok_or_else(|| format!("failed to parse {kind} address '{addr}'"))?;
        let id_key = format!("nodelist.node.{pos}.nodeid");
        let (id, generated) = match map.get_u32(&id_key).and_then(NodeId::from_wire) {
            Some(id) if transport == Transport::Knet && id.0 > u32::from(u16::MAX) => {
                return Err(format!(
                    "Knet requires nodeid to be less than 65536 for address '{addr}'."
                ));
            }
            Some(id) => (id, false),
            None if transport == Transport::Knet => {
                return Err(if pos == local_pos {
                    "Knet requires an explicit nodeid for the local node".into()
                } else {
                    format!(
                        "Knet requires an explicit nodeid to be specified for address '{addr}'."
                    )
                });
            }
            None => {
                let id = identity::node_id_of(ip, clear_high_bit).ok_or_else(|| {
                    format!(
                        "An IPV6 network requires that a node ID be specified for address '{addr}'."
                    )
                })?;
                map.put(&id_key, Value::U32(id.0));
                (id, true)
            }
        };
        if nodes.iter().any(|node: &Node| node.id == id) {
            let from =
                if generated { format!("(autogenerated from {addr})") } else { String::new() };
            return Err(format!("Nodeid {id}{from} appears twice in corosync.conf"));
        }
        if pos == local_pos {
            local = Some((id, ip));
        }
        let addrs = match transport {
            Transport::Knet => knet::addresses(map, host, ip_version, pos, pos == local_pos)?,
            Transport::Udp | Transport::Udpu => vec![(0, ip)],
        };
        let node = Node { id, addr: ip, addrs, name: entry.name.clone() };
        check_unique(&node, &nodes)?;
        nodes.push(node);
    }
    let (node_id, ip) = local.ok_or_else(|| parse_error("No valid name found for local host"))?;
    // If no interface has the address yet, the transport waits for it.
    let local =
        host.addresses().into_iter().find(|address| address.ip == ip).unwrap_or_else(|| {
            LocalAddress {
                interface: String::new(),
                index: 0,
                ip,
                netmask: host_mask(ip),
                is_up: false,
            }
        });
    Ok(Ring { nodes, node_id, local, links })
}

/// Rejects duplicate names and addresses, typically from a copied `node {}` section. Pacemaker
/// would treat two nodes with the same name as one, and only one node per address is reachable.
fn check_unique(node: &Node, others: &[Node]) -> Result<(), String> {
    let shares_name = |other: &&Node| match (&node.name, &other.name) {
        (Some(name), Some(taken)) => name.eq_ignore_ascii_case(taken),
        _ => false,
    };
    if let (Some(name), Some(other)) = (&node.name, others.iter().find(shares_name)) {
        return Err(format!(
            "Nodes {} and {} of the nodelist are both named '{name}'. Give each node a name of its own.",
            other.id, node.id
        ));
    }
    for other in others {
        if let Some((link, address)) = node.addrs.iter().find(|link| other.addrs.contains(link)) {
            return Err(format!(
                "Nodes {} and {} of the nodelist both have the address {address} on link {link}. \
                 Correct ring{link}_addr of one of them.",
                other.id, node.id
            ));
        }
    }
    Ok(())
}

/// A node's address on its lowest link. This is not link 0 if that link was removed.
fn first_address(map: &Map, pos: u32) -> Option<String> {
    (0..::knet::LINKS)
        .find_map(|link| map.get_text(&format!("nodelist.node.{pos}.ring{link}_addr")))
}

/// The /32 or /128 netmask.
fn host_mask(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V4(_) => IpAddr::V4(std::net::Ipv4Addr::BROADCAST),
        IpAddr::V6(_) => IpAddr::V6(std::net::Ipv6Addr::from_bits(u128::MAX)),
    }
}

fn count_links(map: &Map, pos: u32) -> Result<usize, String> {
    let prefix = format!("nodelist.node.{pos}.ring");
    let mut links = 0;
    for (key, _) in map.iter(&prefix) {
        let Some(number) = key[prefix.len()..].strip_suffix("_addr") else { continue };
        match number.parse::<usize>() {
            Ok(number) if number <= 7 => links += 1,
            Ok(number) => {
                return Err(parse_error(format_args!(
                    "interface ring number {number} is bigger than allowed maximum 7"
                )));
            }
            Err(_) => {}
        }
    }
    Ok(links)
}

/// Finds the nodes without a nodelist, from `bindnetaddr` and the `member {}` sections.
fn without_nodelist(
    map: &mut Map,
    host: &dyn Host,
    ip_version: IpVersion,
    clear_high_bit: bool,
    transport: Transport,
) -> Result<Ring, String> {
    let Some(wanted) = map.get_text("totem.interface.0.bindnetaddr") else {
        return Err(parse_error("No interfaces defined"));
    };
    if transport == Transport::Knet {
        return Err(parse_error(
            "transport knet needs a nodelist: add one with the ring0_addr of each node",
        ));
    }
    let bindnet = ip_version
        .choose(&host.resolve(&wanted))
        .or_else(|| host.resolve(&wanted).first().copied())
        .ok_or_else(|| format!("failed to parse bindnet address '{wanted}'"))?;
    let local = identity::bind_address(bindnet, &host.addresses()).cloned().ok_or_else(|| {
        parse_error(format_args!(
            "No local interface is in the network of bindnetaddr {wanted} for interface 0: set \
             bindnetaddr to an address or network of this host (`ip address` lists them)"
        ))
    })?;
    let id_of = |ip: IpAddr| {
        identity::node_id_of(ip, clear_high_bit).ok_or_else(|| {
            parse_error(
                "An IPV6 network requires that a node ID be specified for interface 0: write a \
                 nodelist with a nodeid for each node",
            )
        })
    };
    // With multicast, addresses are learned from packets, so any id works. Otherwise the address
    // must be derivable from the id.
    let own = map.get_u32("totem.nodeid").filter(|_| transport == Transport::Udp);
    let node_id = match own.and_then(NodeId::from_wire) {
        Some(id) => id,
        None => id_of(local.ip)?,
    };
    let mut nodes = Vec::new();
    if transport == Transport::Udpu {
        for (_, value) in map.iter("totem.interface.0.member.") {
            let text = value.as_text().unwrap_or_default();
            let ip = ip_version
                .choose(&host.resolve(&text))
                .ok_or_else(|| format!("failed to parse node address '{text}'"))?;
            let id = id_of(ip)?;
            if !nodes.iter().any(|node: &Node| node.id == id) {
                nodes.push(Node { id, addr: ip, addrs: vec![(0, ip)], name: None });
            }
        }
        if !nodes.iter().any(|node| node.id == node_id) {
            let addrs = vec![(0, local.ip)];
            nodes.push(Node { id: node_id, addr: local.ip, addrs, name: None });
        }
    }
    Ok(Ring { nodes, node_id, local, links: 1 })
}

fn check_interface(map: &Map, transport: Transport) -> Result<(), String> {
    for (key, value) in map.iter("totem.interface.") {
        let rest = &key["totem.interface.".len()..];
        let Some((number, name)) = rest.split_once('.') else { continue };
        let Ok(link) = number.parse::<u32>() else { continue };
        if link > 7 {
            return Err(parse_error(format_args!(
                "interface ring number {link} is bigger than allowed maximum 7"
            )));
        }
        if name == "ttl" && transport != Transport::Udp && *value != Value::U8(1) {
            return Err(parse_error(format_args!(
                "Can only set ttl on multicast transport types for interface {link}"
            )));
        }
        if name == "knet_link_priority" && transport != Transport::Knet && *value != Value::U8(1) {
            return Err(parse_error(format_args!(
                "Can only set link priority on knet transport type for interface {link}"
            )));
        }
    }
    Ok(())
}

fn check_nodes(nodes: &[Node]) -> Result<(), String> {
    let Some(first) = nodes.first() else { return Ok(()) };
    match nodes.iter().find(|node| node.addr.is_ipv4() != first.addr.is_ipv4()) {
        Some(other) => Err(parse_error(format_args!(
            "Nodes for link 0 have different IP families (compared {} with {})",
            other.addr, first.addr
        ))),
        None => Ok(()),
    }
}

/// The multicast or broadcast address (transport udp only) and the port.
struct Group {
    addr: Option<IpAddr>,
    is_broadcast: bool,
    port: u16,
}

fn multicast_group(map: &mut Map, transport: Transport, ring: &Ring) -> Result<Group, String> {
    let port = match map.get("totem.interface.0.mcastport") {
        Some(Value::U16(port)) if *port != 0 => *port,
        _ => 5405,
    };
    let is_broadcast = map.get_text("totem.interface.0.broadcast").as_deref() == Some("yes");
    if transport != Transport::Udp {
        return Ok(Group { addr: None, is_broadcast: false, port });
    }
    let ipv6 = ring.local.ip.is_ipv6();
    let addr = if is_broadcast {
        let all = std::net::Ipv4Addr::BROADCAST;
        map.put("totem.interface.0.mcastaddr", Value::text(all.to_string()));
        map.put("totem.interface.0.mcastport", Value::U16(port));
        IpAddr::V4(all)
    } else if let Some(text) = map.get_text("totem.interface.0.mcastaddr") {
        text.parse().map_err(|_| format!("failed to parse mcast address '{text}'"))?
    } else if let Some(Value::Str(name)) = map.get("totem.cluster_name") {
        let addr = identity::multicast_address(name, 0, ipv6);
        map.put("totem.interface.0.mcastaddr", Value::text(addr.to_string()));
        map.put("totem.interface.0.mcastport", Value::U16(port));
        addr
    } else {
        return Err(parse_error("No multicast address specified for interface 0"));
    };
    if !is_broadcast && !addr.is_multicast() {
        return Err(parse_error("mcastaddr is not a correct multicast address for interface 0"));
    }
    if addr.is_ipv6() != ipv6 {
        return Err(parse_error(
            "Multicast address family does not match bind address family for interface 0",
        ));
    }
    Ok(Group { addr: Some(addr), is_broadcast, port })
}

#[cfg(test)]
#[path = "totem_tests.rs"]
mod tests;
