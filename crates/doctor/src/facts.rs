//! What the doctor knows when it judges: plain data, filled by [`crate::gather`] on a real machine
//! and by hand in tests.

use crate::session::PeerResult;
use base::NodeId;
use cib::connections::Connection;
use cib::settings::{
    FENCING_ENABLED, HAVE_WATCHDOG, MAINTENANCE_MODE, NO_QUORUM_POLICY, NoQuorum, Values,
};
use corosync_conf::cmap::Map;
use corosync_conf::host::LocalAddress;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Everything.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// `uname -n`.
    pub node: String,
    /// The ring's nodes are folders of one machine: they reach each other on the loopback.
    pub shares_host: bool,
    /// The configuration file.
    pub config_path: String,
    /// Its keys as the engine's map holds them, or why it cannot be read.
    pub config: Option<Result<Map, String>>,
    /// What reading warned of.
    pub config_warnings: Vec<String>,
    /// What the engine makes of the keys: this node's id, or its refusal.
    pub validated_node_id: Option<Result<NodeId, String>>,
    /// What would keep the engine from starting on this machine, although its file is right.
    pub start_blockers: Vec<StartBlocker>,
    /// The multicast group of the ring, written or made from the cluster's name.
    pub group: Option<IpAddr>,
    /// The host's addresses.
    pub addresses: Vec<LocalAddress>,
    /// MTU by interface.
    pub mtus: BTreeMap<String, u32>,
    /// What names stand for: the host's own name and every name in the nodelist.
    pub names: BTreeMap<String, Vec<IpAddr>>,
    /// The key file, when the configuration wants one.
    pub key: Option<KeyFile>,
    /// Whether the kernel believes its clock to be synchronised.
    pub clock_synchronised: Option<bool>,
    /// Room on the file systems that the cluster writes to.
    pub disks: Vec<Disk>,
    /// The firewall's rules that may drop the ring's packets, as text lines.
    pub firewall: Vec<String>,
    /// The running engine, if it runs.
    pub engine: Option<Engine>,
    /// It runs, but does not let this user ask.
    pub engine_access_denied: bool,
    /// The cluster's configuration, if one can be read.
    pub cluster: Option<Cluster>,
    /// What the other nodes' doctors told; empty when none were asked.
    pub peers: Vec<PeerResult>,
    /// Whether peers were asked at all.
    pub peers_probed: bool,
}

/// Something on this machine that an engine with a right configuration stumbles over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartBlocker {
    /// A folder that it writes to is not there.
    Folder {
        /// What is kept there.
        purpose: &'static str,
        /// The folder.
        path: String,
    },
    /// Another program has the ring's port.
    Port {
        /// The address of this node.
        address: IpAddr,
        /// The UDP port.
        port: u16,
    },
}

/// A folder that the cluster writes to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// The folder.
    pub path: &'static str,
    /// What is kept there.
    pub purpose: &'static str,
    /// Bytes that are free for programs without special rights.
    pub free: u64,
}

/// The authentication key on disk.
#[derive(Clone, Debug)]
pub struct KeyFile {
    /// Where it is or should be.
    pub path: String,
    /// Its size in bytes, or why it cannot be read.
    pub size: Result<u64, String>,
    /// Its permission bits.
    pub mode: u32,
}

/// What the running engine says.
#[derive(Clone, Debug, Default)]
pub struct Engine {
    /// Whether this partition has quorum; `None` without a quorum provider.
    pub quorate: Option<bool>,
    /// The ring's members.
    pub members: Vec<NodeId>,
    /// Their addresses on the first link.
    pub addresses: Vec<(NodeId, IpAddr)>,
    /// Links as `corosync-cfgtool -s` shows them: name and status.
    pub links: Vec<(String, String)>,
}

/// What the CIB says.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// Where it was read.
    pub source: String,
    /// The feature set in which it is written: the DC's.
    pub feature_set: String,
    /// Whether it is the document of a cluster that runs here.
    pub is_live: bool,
    /// Its options.
    pub options: Options,
    /// Fencing devices that are configured.
    pub fencing_devices: Vec<String>,
    /// Names of the nodes.
    pub nodes: Vec<String>,
    /// Connections to Pacemaker Remote that its resources ask for.
    pub connections: Vec<Connection>,
    /// If there are any: why this node cannot make them.
    pub remote_key_error: Option<String>,
}

/// The options of the cluster that decide whether it is safe.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// `fencing-enabled`.
    pub fencing: bool,
    /// `no-quorum-policy`.
    pub no_quorum: NoQuorum,
    /// `have-watchdog`.
    pub watchdog: bool,
    /// `maintenance-mode`.
    pub maintenance: bool,
}

impl Options {
    /// Reads them.
    pub fn read(values: &Values<'_>) -> Options {
        Options {
            fencing: values.get(&FENCING_ENABLED),
            no_quorum: values.get(&NO_QUORUM_POLICY),
            watchdog: values.get(&HAVE_WATCHDOG),
            maintenance: values.get(&MAINTENANCE_MODE),
        }
    }
}

/// A node of the nodelist.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedNode {
    /// `nodeid`, or 0.
    pub id: NodeId,
    /// `name`, or the first address.
    pub name: String,
    /// Whether it has a `name`.
    pub named: bool,
    /// `ringX_addr` by link.
    pub addresses: Vec<(u8, String)>,
}

impl Facts {
    /// The configuration's keys, when it could be read.
    pub fn map(&self) -> Option<&Map> {
        self.config.as_ref()?.as_ref().ok()
    }

    /// The text of a key, numbers included.
    pub fn text(&self, key: &str) -> Option<String> {
        self.map()?.get(key).map(|value| value.to_string())
    }

    /// The nodelist.
    pub fn listed(&self) -> Vec<ListedNode> {
        let Some(map) = self.map() else { return Vec::new() };
        let mut nodes: BTreeMap<u32, ListedNode> = BTreeMap::new();
        for (key, value) in map.iter("nodelist.node.") {
            let mut words = key.split('.').skip(2);
            let (Some(Ok(position)), Some(word)) =
                (words.next().map(str::parse::<u32>), words.next())
            else {
                continue;
            };
            let node = nodes.entry(position).or_insert_with(|| ListedNode {
                id: NodeId(0),
                name: String::new(),
                named: false,
                addresses: Vec::new(),
            });
            match word {
                "nodeid" => node.id = NodeId(value.to_string().parse().unwrap_or(0)),
                "name" => (node.name, node.named) = (value.to_string(), true),
                _ => {
                    let link = word.strip_prefix("ring").and_then(|w| w.strip_suffix("_addr"));
                    if let Some(Ok(link)) = link.map(str::parse::<u8>) {
                        node.addresses.push((link, value.to_string()));
                    }
                }
            }
        }
        let mut nodes: Vec<ListedNode> = nodes.into_values().collect();
        for node in &mut nodes {
            node.addresses.sort();
            if !node.named {
                node.name = node.addresses.first().map_or(String::new(), |(_, a)| a.clone());
            }
        }
        nodes
    }

    /// `totem.transport`, or its default.
    pub fn transport(&self) -> String {
        let default = if self.listed().is_empty() { "udp" } else { "knet" };
        self.text("totem.transport").unwrap_or_else(|| default.into())
    }

    /// Whether the other nodes cannot reach an address.
    pub fn is_unreachable(&self, ip: IpAddr) -> bool {
        ip.is_loopback() && !self.shares_host
    }

    /// Whether this is one of the host's addresses.
    pub fn is_local(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|address| address.ip == ip)
    }
}
