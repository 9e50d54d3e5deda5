//! Reads the nodelist of `corosync.conf`.

use std::collections::BTreeMap;

use base::NodeId;
use corosync_conf::file;
use corosync_conf::text::Conf;

/// Maps node ids to names.
pub(crate) fn from_conf(conf: &[u8]) -> Result<BTreeMap<NodeId, String>, String> {
    let conf = Conf::parse(conf).map_err(|error| format!("{}: {error}", file::PATH))?;
    let mut nodes = BTreeMap::new();
    for node in conf.nodes() {
        let id = node.id.as_deref().and_then(|id| id.parse().ok()).map(NodeId);
        let first = node.addresses.first().map(|(_, address)| address.clone());
        let name = node.name.or(first).unwrap_or_default();
        let id =
            id.ok_or_else(|| format!("{}: node {name} has no `nodeid`; add one", file::PATH))?;
        nodes.insert(id, name);
    }
    Ok(nodes)
}
