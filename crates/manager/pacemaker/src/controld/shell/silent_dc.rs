//! Publishes and fences a DC that does not respond. Both wait for other daemons, so they run in
//! threads.

use base::NodeId;
use corosync_client::cfg::Cfg;
use corosync_client::cmap::{Cmap, Value};
use corosync_client::votequorum::Votequorum;
use pacemaker_client::controld::SILENT_DC_KEY;
use qb::background::Background;

static PUBLISHER: Background = Background::new("silent-dc", 16);
static FENCER: Background = Background::new("fence-dc", 1);

/// The key is in the local engine, because the attribute managers may depend on the DC's node.
pub(super) fn publish(dc: Option<String>) {
    PUBLISHER.run(move || {
        // Deleting fails if the key is not set. The log has the report in any case.
        let _ = Cmap::connect().and_then(|mut cmap| match dc {
            Some(dc) => cmap.set(SILENT_DC_KEY, &Value::Str(dc)),
            None => cmap.delete(SILENT_DC_KEY),
        });
    });
}

pub(super) fn fence(dc: String, id: NodeId) {
    FENCER.run(move || {
        let votes = Votequorum::connect().and_then(|mut it| it.info(id));
        if !votes.is_ok_and(|it| it.total_votes.saturating_sub(it.votes) >= it.quorum) {
            base::error!("Not fencing the DC {dc}, which does not respond: quorum needs its vote");
            return;
        }
        // The fencers would wait for the DC's fencer, which probably hangs, too. Without its engine
        // the node is lost, and the next DC fences it.
        base::error!("Removing the DC {dc} from the ring: it has not responded for a minute");
        let reason = "the DC does not respond";
        if let Err(error) = Cfg::connect().and_then(|mut cfg| cfg.kill_node(id, reason)) {
            base::error!("Cannot remove the DC {dc}: {error}. Run `crm node fence {dc}`");
        }
    });
}
