//! The nodes in `corosync.conf`, and the processes on them.

use base::NodeId;
use corosync_conf::file;
use corosync_conf::text::Conf;
use serde::{Deserialize, Serialize};

use crate::error::Error;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    #[serde(with = "Number")]
    pub id: NodeId,
    pub name: String,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "NodeId")]
struct Number(u32);

/// A process in a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Peer {
    pub node: NodeId,
    pub pid: u32,
}

/// The node list, ordered by id.
pub fn from_conf(conf: &[u8]) -> Result<Vec<Node>, Error> {
    let conf = Conf::parse(conf).map_err(|error| format!("{}: {error}", file::PATH))?;
    let mut nodes = Vec::new();
    for node in conf.nodes() {
        let id = node.id.as_deref().and_then(|id| id.parse().ok()).map(NodeId);
        let first = node.addresses.first().map(|(_, address)| address.clone());
        let name = node.name.or(first).unwrap_or_default();
        let id =
            id.ok_or_else(|| format!("{}: node {name} has no `nodeid`; add one", file::PATH))?;
        nodes.push(Node { id, name });
    }
    nodes.sort_by_key(|it| it.id);
    Ok(nodes)
}

/// The names for a message, or `None` without any node.
pub fn names<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Option<String> {
    let names = Vec::from_iter(nodes.into_iter().map(|it| it.name.as_str()));
    (!names.is_empty()).then(|| names.join(", "))
}
