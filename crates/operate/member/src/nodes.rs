//! The nodes in `corosync.conf`, and the processes on them.

use base::NodeId;
use corosync_conf::file;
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
    Ok(file::nodes(conf)
        .map_err(Error::refused)?
        .into_iter()
        .map(|(id, name)| Node { id, name })
        .collect())
}

/// The names for a message, or `None` without any node.
pub fn names<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Option<String> {
    let names = Vec::from_iter(nodes.into_iter().map(|it| it.name.as_str()));
    (!names.is_empty()).then(|| names.join(", "))
}
