//! Distinguishes the nodes' own addresses from floating ones. Moving or deleting an own address
//! cuts its node off.

pub(super) mod configured;

use std::cell::OnceCell;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use base::paths;
use corosync_client::cmap::Cmap;
use corosync_conf::host::Host as _;
use corosync_conf::machine::Machine;
use corosync_conf::text::Conf;

use super::Invalid;
use super::address::{Settings, width};
use super::rtnetlink::{Address, Rtnetlink};

/// A failover must not wait for a silent name server or a busy engine.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) const MARKER_PREFIX: &str = "quorate-IPaddr-";

/// The file that marks an address on this node as floating. It contains the resource's id.
pub(super) fn marker(address: IpAddr) -> PathBuf {
    paths::RUN.path().join(format!("{MARKER_PREFIX}{address}"))
}

/// The own addresses that this host can find. It reads `corosync.conf` once, when needed.
#[derive(Default)]
pub struct OwnAddresses(OnceCell<Vec<(IpAddr, String)>>);

impl OwnAddresses {
    /// The addresses of all links, each with its node's name.
    pub(super) fn links(&self) -> &[(IpAddr, String)] {
        self.0.get_or_init(links)
    }

    /// Rejects the address of any node's link.
    pub fn check_links(&self, address: IpAddr) -> Result<(), Invalid> {
        let link = self.links().iter().find(|(it, _)| *it == address.to_canonical());
        link.map_or(Ok(()), |(_, node)| Err(owned_by(node, address)))
    }

    /// Also rejects the other own addresses of this host. For an address that no resource has yet.
    pub fn check_new(&self, address: IpAddr) -> Result<(), Invalid> {
        self.check_links(address)?;
        // Where a sandbox forbids netlink, this is left to the agent.
        let present = Rtnetlink::open().and_then(|mut it| it.addresses()).unwrap_or_default();
        check_host(&Settings { address, nic: None, prefix: None, label: None }, &present)
    }

    /// Rejects any address that this host has, unless it is marked as floating. For an address that
    /// no agent can have added.
    pub fn check_unused(&self, address: IpAddr) -> Result<(), Invalid> {
        let present = Rtnetlink::open().and_then(|mut it| it.addresses()).unwrap_or_default();
        let is_used = present.iter().any(|it| it.address == address) && !marker(address).exists();
        if is_used { Err(owned_by(&paths::host_name(), address)) } else { Ok(()) }
    }
}

fn owned_by(node: &str, address: IpAddr) -> Invalid {
    let why = format!(
        "{address} is the own address of {node}, which cannot move; set the parameter `ip` to an \
         unused address"
    );
    Invalid { name: "ip", why }
}

/// Finds nothing on a remote node, which has no `corosync.conf`.
fn links() -> Vec<(IpAddr, String)> {
    let conf = corosync_conf::file::read().ok().and_then(|text| Conf::parse(&text).ok());
    let (sender, resolved) = mpsc::channel();
    let mut found = Vec::new();
    let Some(nodes) = conf.as_ref().map(Conf::nodes) else { return found };
    let mut hosts = nodes.iter().flat_map(|node| &node.addresses);
    // Multicast needs no node list, and names may not resolve now.
    if nodes.is_empty() || hosts.any(|(_, host)| host.parse::<IpAddr>().is_err()) {
        let sender = sender.clone();
        let _ = thread::Builder::new().spawn(move || sender.send((members(), "a node".to_owned())));
    }
    for node in nodes {
        for (_, host) in node.addresses {
            let name = node.name.clone().unwrap_or_else(|| format!("the node {host}"));
            if let Ok(address) = host.parse() {
                found.push((address, name));
                continue;
            }
            let sender = sender.clone();
            let _ =
                thread::Builder::new().spawn(move || sender.send((Machine.resolve(&host), name)));
        }
    }
    drop(sender);
    let begun = Instant::now();
    while let Ok((addresses, name)) =
        resolved.recv_timeout(LOOKUP_TIMEOUT.saturating_sub(begun.elapsed()))
    {
        found.extend(addresses.into_iter().map(|address| (address, name.clone())));
    }
    found
}

/// The addresses of the running engine's members, from values such as `r(0) ip(10.0.0.1)`.
fn members() -> Vec<IpAddr> {
    let entries =
        Cmap::connect().and_then(|mut it| it.entries("runtime.members.")).unwrap_or_default();
    // The keys of a removed node stay, but its address is free.
    let has_left = |node: &str| {
        entries.iter().any(|(key, value)| {
            key.strip_suffix(".status") == Some(node) && value.as_str() == Some("left")
        })
    };
    let texts = entries
        .iter()
        .filter(|(key, _)| key.strip_suffix(".ip").is_some_and(|node| !has_left(node)));
    let words = texts.filter_map(|(_, value)| value.as_str()).flat_map(|it| it.split(['(', ')']));
    words.filter_map(|word| word.parse().ok()).collect()
}

/// Rejects a present address if the host's network configuration has it, or if no start with these
/// settings can have added it.
/// Earlier releases and `IPaddr2` leave no marker, so a missing one proves nothing.
pub(super) fn check_host(settings: &Settings, present: &[Address]) -> Result<(), Invalid> {
    let address = settings.address;
    let is_neighbour = |it: &Address| {
        it.address != address
            && !it.flags.is_secondary
            && it.network_has(address)
            && !marker(it.address).exists()
    };
    let is_own = |it: &Address| {
        let needs_no_neighbour =
            settings.nic.is_some() && (settings.prefix.is_some() || it.prefix == width(address));
        it.flags.is_leased
            || !(it.flags.is_secondary || needs_no_neighbour || present.iter().any(is_neighbour))
    };
    let mut entries = present.iter().filter(|it| it.address == address).peekable();
    if entries.peek().is_none() || marker(address).exists() {
        return Ok(());
    }
    if let Some(file) = configured::addresses().get(&address) {
        let host = format!("{} (see {})", paths::host_name(), file.display());
        return Err(owned_by(&host, address));
    }
    if entries.any(is_own) { Err(owned_by(&paths::host_name(), address)) } else { Ok(()) }
}
