//! Exchanges the state of sick nodes with the local engine, and fences a DC that does not respond.
//! What waits for the engine runs in threads.

use base::NodeId;
use corosync_client::CsError;
use corosync_client::cfg::Cfg;
use corosync_client::cmap::{self, Cmap, Value};
use corosync_client::votequorum::Votequorum;
use health::SUSPECT_KEY;
use qb::background::Background;

use crate::controld::output::Removal;

static PUBLISHER: Background = Background::new("publish", 256);
static FENCER: Background = Background::new("fence-dc", 1);

/// The connection becomes readable when the engine's suspect changes.
pub(super) fn track() -> Result<Cmap, CsError> {
    let mut cmap = Cmap::connect()?;
    let changes = cmap::TRACK_ADD_EVENTS | cmap::TRACK_MODIFY_EVENTS | cmap::TRACK_DELETE_EVENTS;
    cmap.track(SUSPECT_KEY, changes)?;
    Ok(cmap)
}

pub(super) fn suspect(cmap: &mut Cmap) -> Result<Option<NodeId>, CsError> {
    while cmap.dispatch()?.is_some() {}
    Ok(cmap.get_u32(SUSPECT_KEY)?.map(NodeId))
}

/// The key is in the local engine, because the attribute managers may depend on the sick node.
pub(super) fn publish(key: &'static str, value: Option<String>) {
    PUBLISHER.run(move || {
        // Deleting fails if the key is not set. The log has the report in any case.
        let _ = Cmap::connect().and_then(|mut cmap| match value {
            Some(value) => cmap.set(key, &Value::Str(value)),
            None => cmap.delete(key),
        });
    });
}

pub(super) fn fence(removal: Removal) {
    FENCER.run(move || {
        let Removal { dc, node } = &removal;
        let mut votes = Votequorum::connect().ok();
        match removal.decide(|node| votes.as_mut()?.info(node).ok()) {
            Ok(text) => base::error!("{text}"),
            Err(why) => {
                base::error!("{why}");
                return;
            }
        }
        if let Err(error) = Cfg::connect().and_then(|mut it| it.kill_node(*node, Removal::REASON)) {
            base::error!("Cannot remove the DC {dc}: {error}. Run `crm node fence {dc}`");
        }
    });
}
