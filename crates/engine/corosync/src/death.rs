//! Decides whether this node takes part in [reports of dead engines](health::death).
//!
//! Some waits begin with the new membership, and have the token and consensus timeouts as a margin.
//! They may run in another implementation, so they stay as they are, and the report is left out.
//!
//! Source: `spec/engine-death.md` §4.

use base::Time;
use corosync_client::LOCKS_FENCED_KEY;
use corosync_conf::timeouts::witness_outlasts_sync;
use health::death::Runs;
use totem::Srp;

use crate::cmap::Value;
use crate::engine::Engine;

/// The CPG group of `quorate-ais`.
const LOCK_SERVICE: &[u8] = b"ais";

/// Why a node neither sends nor accepts reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Hindrance {
    #[error("totem.report_engine_death is off")]
    Setting,
    #[error("a watchdog needs that time to reset this host")]
    Watchdog,
    #[error("quorate-ais runs without fencing, and the holders of locks need that time to end")]
    Locks,
    #[error("quorum.device.sync_timeout is not above 1.2 times quorum.device.timeout")]
    Witness,
}

/// Call this with each check of the node's health, and drain the outputs of `ring` afterwards.
pub fn check(
    now: Time,
    runs: &mut Runs,
    engine: &Engine,
    ring: &mut Srp,
    has_watchdog: bool,
) -> Option<Hindrance> {
    let map = engine.map();
    if map.get_text("totem.report_engine_death").as_deref() == Some("no") {
        return Some(Hindrance::Setting);
    }
    runs.announce(now, ring);
    if has_watchdog {
        Some(Hindrance::Watchdog)
    } else if engine.has_process(ring.me(), LOCK_SERVICE)
        && map.get(LOCKS_FENCED_KEY) != Some(&Value::U32(1))
    {
        Some(Hindrance::Locks)
    } else {
        witness_outlasts_sync(map).then_some(Hindrance::Witness)
    }
}
