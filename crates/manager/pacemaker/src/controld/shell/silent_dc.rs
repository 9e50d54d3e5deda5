//! Publishes and fences a DC that does not respond. Both wait for other daemons, so they run in
//! threads.

use base::NodeId;
use corosync_client::cmap::{Cmap, Value};
use corosync_client::votequorum::Votequorum;
use pacemaker_client::controld::SILENT_DC_KEY;
use pacemaker_client::fenced::{Fence, Fenced};
use qb::background::Background;

static PUBLISHER: Background = Background::new("silent-dc", 16);
static FENCER: Background = Background::new("fence-dc", 1);
const FENCING_TIMEOUT_S: u32 = 120;
/// Every other node makes the same request. One that arrives late must not fence the node again.
const FENCING_TOLERANCE_S: u32 = 60;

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
        base::error!("Requesting fencing of the DC {dc}: it has not responded for a minute");
        let (timeout, tolerance) = (FENCING_TIMEOUT_S, FENCING_TOLERANCE_S);
        let request =
            Fence { target: &dc, action: "reboot", timeout, tolerance, delay: 0, options: 0 };
        let outcome = Fenced::connect("quorate-dc-watch").and_then(|mut it| it.fence(&request));
        if !outcome.is_ok_and(|it| it.is_ok()) {
            base::error!("Fencing the DC {dc} failed; `stonith_admin --history {dc}` shows why");
        }
    });
}
