//! The input of the checks. [`crate::gather`] collects it from the host; tests build it by hand.

use crate::session::PeerResult;
use base::NodeId;
use cib::connections::Connection;
use cib::settings::{FENCING_ENABLED, HAVE_WATCHDOG, Values};
use corosync_client::measurements::Measurements;
use corosync_conf::cmap::Map;
use corosync_conf::host::LocalAddress;
use corosync_conf::timeouts::Timeouts;
use status::coverage::Coverage;
use std::collections::BTreeMap;
use std::net::IpAddr;

#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// `uname -n`.
    pub node: String,
    /// Whether all nodes run on one test host (`QUORATE_ROOT`) and communicate over loopback.
    pub shares_host: bool,
    pub config_path: String,
    /// The parsed keys or the parse error; `None` if the file does not exist.
    pub config: Option<Result<Map, String>>,
    pub config_warnings: Vec<String>,
    /// The local node id, or the reason why corosync rejects the configuration.
    pub validated_node_id: Option<Result<NodeId, String>>,
    pub start_blockers: Vec<StartBlocker>,
    /// The ring's multicast group, configured or derived from the cluster name.
    pub group: Option<IpAddr>,
    pub addresses: Vec<LocalAddress>,
    /// MTU by interface.
    pub mtus: BTreeMap<String, u32>,
    /// The resolved addresses of the host name and of every name in the nodelist.
    pub names: BTreeMap<String, Vec<IpAddr>>,
    /// `None` if the configuration needs no key.
    pub key: Option<KeyFile>,
    /// `None` if the kernel cannot be queried.
    pub clock_synchronised: Option<bool>,
    /// Whether the host is a virtual machine.
    pub is_virtual: bool,
    /// sbd's watchdog timeout, if the cluster uses sbd.
    pub sbd_watchdog_s: Option<u32>,
    /// `msgwait` in the header of sbd's disk.
    pub sbd_msgwait_s: Option<u32>,
    /// Whether the client of the quorum device is Quorate's.
    pub is_own_witness: bool,
    pub disks: Vec<Disk>,
    /// Empty unless SELinux is enforcing.
    pub selinux: Vec<SelinuxLabel>,
    /// The result of loading the library of `dlm_stonith`; `None` without that program.
    pub dlm_library: Option<Result<(), String>>,
    /// Firewall rules that may drop the ring's packets.
    pub firewall: Vec<String>,
    /// `None` if corosync is not running or cannot be queried.
    pub engine: Option<Engine>,
    /// Whether corosync rejected the connection for lack of permission.
    pub engine_access_denied: bool,
    /// Set if the engine listens, but the connection fails for another reason.
    pub engine_error: Option<status::problems::evidence::ConnectError>,
    /// Why the engine has exited, or why nodes stay out.
    pub evidence: Vec<status::problems::Problem>,
    /// `None` if no CIB can be read.
    pub cluster: Option<Cluster>,
    /// Empty unless the cluster runs on this node.
    pub problems: Vec<status::problems::Problem>,
    pub fence_history: Vec<status::FenceEvent>,
    pub readiness: std::sync::Arc<status::readiness::Readiness>,
    /// Empty unless `peers_probed` is set.
    pub peers: Vec<PeerResult>,
    /// Whether `--peers` or `--answer` was used.
    pub peers_probed: bool,
}

/// A condition that prevents corosync from starting even with a valid configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartBlocker {
    /// A folder that corosync writes to is missing.
    Folder { purpose: &'static str, path: String },
    /// Another program uses the ring's UDP port.
    Port { address: IpAddr, port: u16 },
}

/// The SELinux label of a copy of the executable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelinuxLabel {
    pub program: String,
    /// Whether it is one of [`base::program::DAEMONS`].
    pub is_daemon: bool,
    /// Such as `system_u:object_r:bin_t:s0`. Empty if the file has none.
    pub context: String,
}

/// A folder that the cluster writes to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    pub path: &'static str,
    /// What the cluster stores there.
    pub purpose: &'static str,
    /// Bytes available to unprivileged processes.
    pub free: u64,
}

#[derive(Clone, Debug)]
pub struct KeyFile {
    pub path: String,
    /// The size in bytes, or why the file cannot be read.
    pub size: Result<u64, String>,
    pub mode: u32,
}

/// The state of the running corosync.
#[derive(Clone, Debug, Default)]
pub struct Engine {
    /// Whether this partition has quorum; `None` without a quorum provider.
    pub quorate: Option<bool>,
    pub members: Vec<NodeId>,
    /// The members' addresses on the first link.
    pub addresses: Vec<(NodeId, IpAddr)>,
    /// Links as `corosync-cfgtool -s` shows them: name and status.
    pub links: Vec<(String, String)>,
    /// `None` if the engine is upstream Corosync or an earlier release of Quorate.
    pub measurements: Option<Measurements>,
}

/// The relevant parts of the CIB.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// Where the CIB was read from.
    pub source: String,
    pub feature_set: String,
    /// Whether the CIB came from the running cluster rather than from disk.
    pub is_live: bool,
    pub options: Options,
    /// What would fence each node.
    pub coverage: Coverage,
    pub cib: xml::Element,
    /// In seconds since 1970.
    pub read_at: i64,
    pub nodes: Vec<String>,
    /// `stonith-watchdog-timeout`.
    pub watchdog_wait_ms: i64,
    /// The fence devices that write to sbd's disks.
    pub sbd_devices: Vec<String>,
    /// Their limits for a fencing: the device, the parameter, and its value in seconds.
    pub sbd_limits: Vec<(String, String, u32)>,
    /// The Pacemaker Remote connections that the resources require.
    pub connections: Vec<Connection>,
    /// Why the Pacemaker Remote key is unusable. Only set if `connections` is not empty.
    pub remote_key_error: Option<String>,
}

/// The cluster options that affect safety.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// `fencing-enabled`.
    pub fencing: bool,
    /// `have-watchdog`.
    pub watchdog: bool,
}

impl Options {
    pub fn read(values: &Values<'_>) -> Options {
        Options { fencing: values.get(&FENCING_ENABLED), watchdog: values.get(&HAVE_WATCHDOG) }
    }
}

/// An entry of the nodelist in `corosync.conf`.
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
    /// The parsed configuration, if it could be read.
    pub fn map(&self) -> Option<&Map> {
        self.config.as_ref()?.as_ref().ok()
    }

    /// The value of a configuration key, formatted as text.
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

    /// The size of the ring when all nodes are up.
    pub fn node_count(&self) -> usize {
        self.listed().len().max(self.engine.as_ref().map_or(0, |engine| engine.members.len()))
    }

    pub fn timeouts(&self) -> Option<Timeouts> {
        self.map().map(|map| Timeouts::of_map(map, self.listed().len()))
    }

    pub fn has_witness(&self) -> bool {
        self.text("quorum.device.model").is_some()
    }

    /// `totem.transport`, or its default.
    pub fn transport(&self) -> String {
        let default = if self.listed().is_empty() { "udp" } else { "knet" };
        self.text("totem.transport").unwrap_or_else(|| default.into())
    }

    /// Whether this is a loopback address that the other nodes cannot reach.
    pub fn is_unreachable(&self, ip: IpAddr) -> bool {
        ip.is_loopback() && !self.shares_host
    }

    pub fn is_local(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|address| address.ip == ip)
    }
}
