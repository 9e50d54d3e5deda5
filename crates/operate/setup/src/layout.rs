//! Selects link addresses, generates `corosync.conf`, and adds or removes nodes in it. No I/O.

use std::fmt::Write as _;
use std::net::IpAddr;

use corosync_conf::host::{LocalAddress, same_network};
use corosync_conf::text::{Conf, EditError, Node};
use member::Error;

use crate::message::{Address, JoinRequest};

/// knet's limit.
pub const LINKS_MAX: usize = 8;
/// `HOST_NAME_MAX`.
const NAME_MAX: usize = 64;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LayoutError {
    #[error(
        "invalid cluster name `{0}`: expected up to 64 letters, digits, dots, dashes and \
         underscores"
    )]
    InvalidClusterName(String),
    #[error(
        "invalid node name `{0}`: expected up to 64 letters, digits, dots, dashes and \
         underscores. Rename the host with `hostnamectl hostname NAME`"
    )]
    InvalidNodeName(String),
    #[error(
        "this host has no address that other nodes can reach; configure one, or select one with \
         --link"
    )]
    NoAddress,
    #[error("{0} is not an address or interface of this host; available: {1}")]
    NotLocal(String, String),
    #[error("transport {0} supports one link, but {1} addresses were given; knet supports up to 8")]
    OneLink(&'static str, usize),
    #[error(
        "the cluster has {wanted} links (networks {networks}), but --link gave {found}; specify \
         one address per link"
    )]
    LinkCount { wanted: usize, found: usize, networks: String },
    #[error(
        "{name} has no address in {network}, the network of the cluster's link {link}. Configure \
         one, or specify an address for each link with --link"
    )]
    NoLink { name: String, network: String, link: u8 },
    #[error(
        "{name} and a node of the cluster both have the address {ip}, which is typical of virtual \
         machines behind NAT. Create the cluster again with --link and an address that the other \
         hosts can reach"
    )]
    SameAddress { name: String, ip: IpAddr },
    #[error(
        "the cluster already has a node {0}. If you reinstalled that host, first run `quorate \
         cluster remove {0}` on another node; otherwise rename this host"
    )]
    NameTaken(String),
    #[error("/etc/corosync/corosync.conf: {0}")]
    Conf(#[from] EditError),
}

pub(crate) fn is_valid_name(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    (1..=NAME_MAX).contains(&text.len()) && text.chars().all(is_allowed) && !text.starts_with('-')
}

/// Whether an address can carry a link: it is up, and neither loopback nor link-local.
pub(crate) fn is_usable(address: &&LocalAddress) -> bool {
    let is_routable = match address.ip {
        IpAddr::V4(ip) => !ip.is_link_local(),
        IpAddr::V6(ip) => !ip.is_unicast_link_local(),
    };
    // Loopback is usable for test nodes that share one host, each with its own `QUORATE_ROOT`.
    let is_unreachable = address.ip.is_loopback() && !base::paths::is_relocated();
    address.is_up && is_routable && !is_unreachable
}

/// QEMU and VirtualBox assign this address to every guest behind their NAT. It cannot reach other
/// guests.
const NAT_GUEST_ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 2, 15));

/// Drops [`NAT_GUEST_ADDRESS`] unless it is the only usable address.
pub fn without_nat_address(mut addresses: Vec<LocalAddress>) -> Vec<LocalAddress> {
    if addresses.iter().filter(is_usable).any(|address| address.ip != NAT_GUEST_ADDRESS) {
        addresses.retain(|address| address.ip != NAT_GUEST_ADDRESS);
    }
    addresses
}

/// The value of `totem.transport`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Transport {
    /// Several links, encrypted.
    #[default]
    Knet,
    /// Unencrypted unicast.
    Udpu,
    /// Unencrypted multicast.
    Udp,
}

impl Transport {
    pub fn as_str(self) -> &'static str {
        match self {
            Transport::Knet => "knet",
            Transport::Udpu => "udpu",
            Transport::Udp => "udp",
        }
    }

    pub fn parse(word: &str) -> Option<Transport> {
        [Transport::Knet, Transport::Udpu, Transport::Udp].into_iter().find(|t| t.as_str() == word)
    }
}

/// Selects one address per network, skipping host-only interfaces. All have the same family: IPv6
/// is preferred if `v6` is set, otherwise IPv4. The interface `first` becomes link 0. Host-only
/// interfaces are tunnels and the bridges of local guests.
pub fn links(
    addresses: &[LocalAddress],
    is_host_only: &dyn Fn(&str) -> bool,
    first: Option<&str>,
    v6: bool,
) -> Vec<LocalAddress> {
    let mut usable: Vec<&LocalAddress> = addresses
        .iter()
        .filter(is_usable)
        .filter(|address| !is_host_only(&address.interface))
        .collect();
    if usable.iter().any(|address| address.ip.is_ipv6() == v6) {
        usable.retain(|address| address.ip.is_ipv6() == v6);
    }
    usable.sort_by_key(|address| first != Some(address.interface.as_str()));
    let mut links: Vec<LocalAddress> = Vec::new();
    for address in usable {
        let is_known = |link: &LocalAddress| {
            link.interface == address.interface || same_network(link.ip, address.ip, link.netmask)
        };
        if !links.iter().any(is_known) {
            links.push(address.clone());
        }
    }
    links.truncate(LINKS_MAX);
    links
}

/// Resolves `--link` arguments, each a local address or an interface name.
pub fn named_links(
    named: &[String],
    addresses: &[LocalAddress],
    v6: bool,
) -> Result<Vec<LocalAddress>, LayoutError> {
    let own = |word: &String| {
        let ip = word.parse::<IpAddr>().ok();
        let mut found: Vec<&LocalAddress> = addresses
            .iter()
            .filter(|a| Some(a.ip) == ip || (a.interface == *word && is_usable(a)))
            .collect();
        found.sort_by_key(|address| address.ip.is_ipv6() != v6);
        found.first().map(|address| (*address).clone()).ok_or_else(|| {
            let all: Vec<String> = addresses
                .iter()
                .filter(is_usable)
                .map(|address| format!("{} ({})", address.ip, address.interface))
                .collect();
            LayoutError::NotLocal(word.clone(), all.join(", "))
        })
    };
    named.iter().map(own).collect()
}

/// Generates `corosync.conf` for a one-node cluster.
pub fn initial_conf(
    cluster: &str,
    name: &str,
    links: &[IpAddr],
    transport: Transport,
) -> Result<String, LayoutError> {
    if !is_valid_name(cluster) {
        return Err(LayoutError::InvalidClusterName(cluster.to_owned()));
    }
    if !is_valid_name(name) {
        return Err(LayoutError::InvalidNodeName(name.to_owned()));
    }
    if links.is_empty() {
        return Err(LayoutError::NoAddress);
    }
    if transport != Transport::Knet && links.len() > 1 {
        return Err(LayoutError::OneLink(transport.as_str(), links.len()));
    }
    let crypto = match transport {
        Transport::Knet => "    crypto_cipher: aes256\n    crypto_hash: sha256\n",
        Transport::Udpu | Transport::Udp => "",
    };
    let mut text = format!(
        "# Must be identical on all nodes. `quorate cluster` updates all copies at once.\n\
         # Available options: man corosync.conf\n\
         totem {{\n    version: 2\n    cluster_name: {cluster}\n    transport: {}\n{crypto}    \
         exclude_sick_nodes: yes\n}}\n\n\
         nodelist {{\n    node {{\n",
        transport.as_str()
    );
    for (link, ip) in links.iter().enumerate() {
        // Writing to a string does not fail.
        let _ = writeln!(text, "        ring{link}_addr: {ip}");
    }
    let _ = write!(
        text,
        "        name: {name}\n        nodeid: 1\n    }}\n}}\n\n\
         quorum {{\n    provider: corosync_votequorum\n}}\n\n\
         logging {{\n    to_syslog: yes\n    to_logfile: yes\n    \
         logfile: /var/log/corosync/corosync.log\n    timestamp: hires\n}}\n"
    );
    Ok(text)
}

/// Formats the network in CIDR notation: `10.0.0.0/24`.
fn network(address: &Address) -> String {
    match (address.ip, address.netmask) {
        (IpAddr::V4(ip), IpAddr::V4(mask)) => {
            let first = std::net::Ipv4Addr::from_bits(ip.to_bits() & mask.to_bits());
            format!("{first}/{}", mask.to_bits().count_ones())
        }
        (IpAddr::V6(ip), IpAddr::V6(mask)) => {
            let first = std::net::Ipv6Addr::from_bits(ip.to_bits() & mask.to_bits());
            format!("{first}/{}", mask.to_bits().count_ones())
        }
        (ip, _) => ip.to_string(),
    }
}

/// The network environment of the node that runs the join server.
pub struct LocalNode<'a> {
    pub addresses: &'a [Address],
    /// Resolves a host name from the nodelist.
    pub resolve: &'a dyn Fn(&str) -> Option<IpAddr>,
}

impl LocalNode<'_> {
    /// The number of each of the cluster's links, with this node's address on it.
    fn links(&self, nodes: &[Node]) -> Vec<(u8, Option<Address>)> {
        let numbers = nodes.first().map(|node| node.addresses.iter().map(|(link, _)| *link));
        let own = |link: u8| {
            let words = nodes.iter().flat_map(|node| &node.addresses);
            let mut ips = words
                .filter(|(at, _)| *at == link)
                .filter_map(|(_, word)| word.parse().ok().or_else(|| (self.resolve)(word)));
            ips.find_map(|ip| self.addresses.iter().find(|address| address.ip == ip).copied())
        };
        numbers.into_iter().flatten().map(|link| (link, own(link))).collect()
    }
}

/// Adds the joining host to the nodelist. `from` is the source address of its connection.
pub fn with_node(
    conf: &[u8],
    local_node: &LocalNode<'_>,
    joiner: &JoinRequest,
    from: IpAddr,
) -> Result<Vec<u8>, LayoutError> {
    if !is_valid_name(&joiner.name) {
        return Err(LayoutError::InvalidNodeName(joiner.name.clone()));
    }
    let mut conf = Conf::parse(conf).map_err(EditError::from)?;
    let nodes = conf.nodes();
    if nodes.iter().any(|node| node.name.as_ref() == Some(&joiner.name)) {
        return Err(LayoutError::NameTaken(joiner.name.clone()));
    }
    let links = local_node.links(&nodes);
    let network_of = |address: &Option<Address>| address.as_ref().map_or("?".into(), network);
    if !joiner.links.is_empty() && joiner.links.len() != links.len() {
        return Err(LayoutError::LinkCount {
            wanted: links.len(),
            found: joiner.links.len(),
            networks: links.iter().map(|(_, own)| network_of(own)).collect::<Vec<_>>().join(", "),
        });
    }
    let mut addresses = Vec::new();
    for (at, (link, own)) in links.iter().enumerate() {
        let in_same_network = || {
            let own = own.as_ref()?;
            let is_in_network =
                |a: &&Address| same_network(a.ip, own.ip, own.netmask) && a.ip != own.ip;
            joiner.addresses.iter().find(is_in_network).map(|address| address.ip)
        };
        // For a host behind a router, link 0 can use the connection's source address.
        let routed = || joiner.addresses.iter().map(|a| a.ip).find(|ip| *ip == from && at == 0);
        // A host that names an interface cannot know which address family the link uses.
        let has_family = |ip: &IpAddr| own.is_none_or(|own| own.ip.is_ipv6() == ip.is_ipv6());
        let named = joiner.links.get(at).copied().filter(has_family);
        let ip = named.or_else(in_same_network).or_else(routed);
        if let (None, Some(own)) = (ip, own)
            && joiner.addresses.iter().any(|address| address.ip == own.ip)
        {
            return Err(LayoutError::SameAddress { name: joiner.name.clone(), ip: own.ip });
        }
        let ip = ip.ok_or_else(|| LayoutError::NoLink {
            name: joiner.name.clone(),
            network: network_of(own),
            link: *link,
        })?;
        addresses.push((*link, ip.to_string()));
    }
    conf.add_linked_node(&addresses, Some(&joiner.name))?;
    Ok(conf.text())
}

/// Removes the node with this name or address from the nodelist.
pub fn without_node(conf: &[u8], node: &str) -> Result<Vec<u8>, LayoutError> {
    let mut conf = Conf::parse(conf).map_err(EditError::from)?;
    conf.delete_node(node)?;
    Ok(conf.text())
}

/// Reduces the nodelist to the local node, identified by `name` or one of `addresses`. Also returns
/// the names of the removed nodes. Fails if the local node is not listed.
pub fn only_own_node(
    conf: &[u8],
    name: &str,
    addresses: &[String],
) -> Result<(Vec<u8>, Vec<String>), Error> {
    let mut conf = Conf::parse(conf).map_err(Error::refused)?;
    let name_of = |node: &Node| {
        let first = node.addresses.first().map(|(_, address)| address.clone());
        node.name.clone().or(first).unwrap_or_default()
    };
    let nodes = conf.nodes();
    let by_name = nodes.iter().position(|node| name_of(node) == name);
    let by_address = || {
        let has = |node: &Node| node.addresses.iter().any(|(_, word)| addresses.contains(word));
        nodes.iter().position(|node| node.name.is_none() && has(node))
    };
    let names: Vec<String> = nodes.iter().map(name_of).collect();
    let own = by_name.or_else(by_address).ok_or_else(|| {
        Error::Refused(format!(
            "this host, {name}, is not one of the imported nodes ({}). Repeat the import with the \
             real host names, or correct the names in corosync.conf and cluster.crm",
            names.join(", ")
        ))
    })?;
    let others: Vec<String> =
        names.into_iter().enumerate().filter(|(at, _)| *at != own).map(|(_, name)| name).collect();
    for other in &others {
        conf.delete_node(other).map_err(Error::refused)?;
    }
    Ok((conf.text(), others))
}

/// Replaces host names in a one-node file with the addresses in `links`. If `chosen` is set (the
/// user gave `--link`), IP addresses are replaced too. Returns the new file, and each link's
/// address and interface.
///
/// # Errors
/// There are fewer addresses than links.
pub fn with_own_addresses(
    conf: &[u8],
    links: &[LocalAddress],
    chosen: bool,
) -> Result<(Vec<u8>, Vec<(IpAddr, String)>), Error> {
    let mut conf = Conf::parse(conf).map_err(Error::refused)?;
    let node = conf
        .nodes()
        .into_iter()
        .next()
        .ok_or_else(|| Error::refused("the nodelist is empty; add this host to it"))?;
    let mut found = Vec::new();
    for (at, (link, word)) in node.addresses.iter().enumerate() {
        let known = word.parse::<IpAddr>().ok().filter(|_| !chosen);
        if let Some(ip) = known {
            let interface =
                links.iter().find(|link| link.ip == ip).map(|link| link.interface.clone());
            found.push((ip, interface.unwrap_or_default()));
            continue;
        }
        let own = links.get(at).ok_or_else(|| {
            Error::Refused(format!(
                "this host has no address for link {link}; specify one per link with --link"
            ))
        })?;
        conf.set(&format!("nodelist.node.ring{link}_addr"), &own.ip.to_string())
            .map_err(Error::refused)?;
        found.push((own.ip, own.interface.clone()));
    }
    Ok((conf.text(), found))
}

/// Sets a token timeout that does not grow with the number of nodes. Removes explicit values of the
/// timers that are derived from it, since they were chosen for the old timeout.
pub fn with_token(conf: &[u8], timeout_ms: u32) -> Result<Vec<u8>, LayoutError> {
    let mut conf = Conf::parse(conf).map_err(EditError::from)?;
    conf.set("totem.token", &timeout_ms.to_string())?;
    conf.set("totem.token_coefficient", "0")?;
    doctor::token::DERIVED_KEYS.iter().try_for_each(|key| conf.remove(key))?;
    Ok(conf.text())
}

/// Changes the cluster name.
pub fn renamed(conf: &[u8], cluster: &str) -> Result<Vec<u8>, LayoutError> {
    if !is_valid_name(cluster) {
        return Err(LayoutError::InvalidClusterName(cluster.to_owned()));
    }
    let mut conf = Conf::parse(conf).map_err(EditError::from)?;
    conf.set("totem.cluster_name", cluster)?;
    Ok(conf.text())
}

#[cfg(test)]
#[path = "layout_tests.rs"]
mod tests;
