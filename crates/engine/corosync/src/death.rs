//! Decides whether this node takes part in [reports of dead engines](health::death).
//!
//! Some waits begin with the new membership, and have the token and consensus timeouts as a margin.
//! They may run in another implementation, so they stay as they are, and the report is left out.
//!
//! Source: `spec/engine-death.md` §4.

use base::{NodeId, Time};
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
pub enum ReportsDisabled {
    #[error("totem.report_engine_death is off")]
    Setting,
    #[error("a watchdog needs that time to reset this host")]
    Watchdog,
    #[error("quorate-ais runs without fencing, and the holders of locks need that time to end")]
    Locks,
    #[error("quorum.device.sync_timeout is not above 1.2 times quorum.device.timeout")]
    Witness,
}

/// One run of an engine, as the sender and as a receiver of reports.
#[derive(Debug)]
pub struct Reports {
    runs: Runs,
    why_disabled: Option<ReportsDisabled>,
    /// Stays set, because the watchdog of a killed sbd still expires.
    has_watchdog: bool,
}

impl Reports {
    pub fn new(runs: Runs, has_watchdog: bool) -> Reports {
        Reports { runs, why_disabled: None, has_watchdog }
    }

    pub fn why_disabled(&self) -> Option<ReportsDisabled> {
        self.why_disabled
    }

    /// The datagram to send after this run has ended, and never before.
    pub fn report(&self) -> &[u8] {
        self.runs.report()
    }

    /// The members that get the report if the engine dies now.
    pub fn recipients(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.runs.recipients().filter(|_| self.why_disabled.is_none())
    }

    /// Call this with each output of the ring.
    pub fn handle_input(&mut self, output: &totem::Output) {
        self.runs.handle_input(output);
    }

    /// Returns the dead node if a report counts. See [`Runs::handle_packet`].
    pub fn handle_packet(&mut self, now: Time, ring: &mut Srp, datagram: &[u8]) -> Option<NodeId> {
        match self.why_disabled {
            Some(_) => None,
            None => self.runs.handle_packet(now, ring, datagram),
        }
    }

    /// Call this with each check of the node's health. Afterwards, store the
    /// [recipients](Self::recipients), and drain the outputs of `ring`.
    pub fn check(&mut self, now: Time, engine: &Engine, ring: &mut Srp, has_watchdog: bool) {
        self.has_watchdog |= has_watchdog;
        self.why_disabled = self.reason_to_disable(engine, ring.me());
        if self.why_disabled != Some(ReportsDisabled::Setting) {
            self.runs.announce(now, ring);
        }
    }

    fn reason_to_disable(&self, engine: &Engine, me: NodeId) -> Option<ReportsDisabled> {
        let map = engine.map();
        if map.get_text("totem.report_engine_death").as_deref() == Some("no") {
            Some(ReportsDisabled::Setting)
        } else if self.has_watchdog {
            Some(ReportsDisabled::Watchdog)
        } else if engine.has_process(me, LOCK_SERVICE)
            && map.get(LOCKS_FENCED_KEY) != Some(&Value::U32(1))
        {
            Some(ReportsDisabled::Locks)
        } else {
            witness_outlasts_sync(map).then_some(ReportsDisabled::Witness)
        }
    }
}

/// Whether the host sends the report that its dead engine has left for these recipients. sbd may
/// have started since the engine's last check.
pub fn is_sent<T>(recipients: &[T], has_watchdog: impl FnOnce() -> bool) -> bool {
    !recipients.is_empty() && !has_watchdog()
}
