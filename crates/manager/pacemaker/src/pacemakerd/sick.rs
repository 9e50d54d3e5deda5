//! Stops Pacemaker while the engine takes this node out of the ring, so that the node is not fenced.

use std::time::Duration;

use corosync_client::cmap::{self, Cmap};
use corosync_client::{CsError, LEAVING_KEY};
use qb::mainloop::Signals;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Makes `cmap` readable when the node begins to leave.
pub(super) fn track(cmap: &mut Cmap) -> Result<(), CsError> {
    cmap.track(LEAVING_KEY, cmap::TRACK_ADD_EVENTS).map(drop)
}

/// Reads the notifications, and returns whether the node is leaving.
pub(super) fn has_begun(cmap: &mut Cmap) -> Result<bool, CsError> {
    while cmap.dispatch()?.is_some() {}
    Ok(cmap.get(LEAVING_KEY).is_ok())
}

/// Waits until the node may be in the ring again. Returns false if a signal has asked to stop.
pub(super) fn wait_for_return(cmap: &mut Cmap, signals: &Signals) -> bool {
    if cmap.get(LEAVING_KEY).is_ok() {
        base::notice!(
            "Waiting until this node returns to the ring; `quorate status` shows why it left"
        );
    }
    while matches!(cmap.get(LEAVING_KEY), Ok(_) | Err(CsError::TRY_AGAIN)) {
        std::thread::sleep(CHECK_INTERVAL);
        let mut received = std::iter::from_fn(|| signals.read());
        if received.any(|(signal, _)| matches!(signal, libc::SIGTERM | libc::SIGINT)) {
            return false;
        }
    }
    true
}
