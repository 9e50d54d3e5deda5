//! The information that the engine queries from the daemon while answering a request.

use std::net::IpAddr;

use base::NodeId;

use super::ConnId;
use crate::cmap::Value;

/// The state of one link to a node.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct LinkStatus {
    pub number: u8,
    /// The link is configured and bound.
    pub is_enabled: bool,
    pub is_connected: bool,
    /// Largest payload.
    pub mtu: u32,
    /// The local address with knet; the peer's address with udp and udpu.
    pub source: String,
    /// The address of the other end (knet).
    pub destination: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct NodeStatus {
    /// The node takes part in the membership protocol or, with knet, has a usable link.
    pub is_reachable: bool,
    pub links: Vec<LinkStatus>,
}

pub trait Environment {
    fn is_root(&self, conn: ConnId) -> bool;
    fn stats(&self) -> Vec<(String, Value)>;
    /// Resets statistics: `knet`, `ipc`, `totem`, `schedmiss` or `all`.
    fn clear_stats(&self, what: &str);
    fn node_status(&self, node: NodeId) -> Option<NodeStatus>;
    /// A node's addresses, one per link; empty for an unknown node.
    fn addresses(&self, node: NodeId) -> Vec<IpAddr>;
    /// Name and status of each local link.
    fn links(&self) -> Vec<(String, String)>;
}

/// For simulations, which have neither statistics nor addresses.
pub struct NoEnvironment;

impl Environment for NoEnvironment {
    fn is_root(&self, _: ConnId) -> bool {
        true
    }
    fn stats(&self) -> Vec<(String, Value)> {
        Vec::new()
    }
    fn clear_stats(&self, _: &str) {}
    fn node_status(&self, _: NodeId) -> Option<NodeStatus> {
        None
    }
    fn addresses(&self, _: NodeId) -> Vec<IpAddr> {
        Vec::new()
    }
    fn links(&self) -> Vec<(String, String)> {
        Vec::new()
    }
}
