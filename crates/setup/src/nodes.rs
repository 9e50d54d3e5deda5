//! Who is a node, by `corosync.conf`.

use std::collections::BTreeMap;

use base::NodeId;
use corosync_conf::file;
use corosync_conf::text::Conf;

/// The nodes of a file by their ids, with their names.
pub(crate) fn from_conf(
    conf: &[u8],
    leaving: Option<NodeId>,
) -> Result<BTreeMap<NodeId, String>, String> {
    let conf = Conf::parse(conf).map_err(|error| format!("{}: {error}", file::PATH))?;
    let mut nodes = BTreeMap::new();
    for node in conf.nodes() {
        let id = node.id.as_deref().and_then(|id| id.parse().ok()).map(NodeId);
        let first = node.addresses.first().map(|(_, address)| address.clone());
        let name = node.name.or(first).unwrap_or_default();
        let id =
            id.ok_or_else(|| format!("{}: node {name} has no `nodeid`; add one", file::PATH))?;
        if leaving != Some(id) {
            nodes.insert(id, name);
        }
    }
    Ok(nodes)
}
