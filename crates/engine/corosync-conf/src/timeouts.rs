//! The timeouts that follow from the token timeout. Each must outlast the one before it.
//!
//! `spec/watchdog.md` has the reasons for the margins.

use totem::Config;

use crate::cmap::{Map, Value};
use crate::loaded::{self, Keys};
use crate::text::Conf;
use crate::timing::Timing;

/// The defaults of `quorum.device.timeout` and `quorum.device.sync_timeout`.
pub const DEVICE_TIMEOUT_MS: u32 = 10_000;
pub const DEVICE_SYNC_TIMEOUT_MS: u32 = 30_000;

/// How much later than its timeout sbd may reset a node. Up to 4.3 s were measured.
const SBD_DELAY_MS: u32 = 5000;
/// How much longer than a pause of its node sbd may leave the watchdog alone.
const PAUSE_MARGIN_S: u32 = 3;

/// All are in milliseconds, except where the name says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timeouts {
    pub token: u32,
    /// From a failure to the new membership: the token timeout, and `consensus`.
    pub detection: u32,
    /// Without one, the next two are the values that it would get.
    pub has_witness: bool,
    /// `quorum.device.timeout`. A client gives up its vote after this time without an answer. The
    /// witness drops a silent client after 1.2 times as long.
    pub witness: u32,
    /// `quorum.device.sync_timeout`: how long a new membership waits for the witness.
    pub witness_sync: u32,
    /// sbd resets a node that has been blocked or without quorum for this long. A healthy node is
    /// blocked during the detection, and during the wait for a witness.
    pub watchdog_s: u32,
}

impl Timeouts {
    /// The values for this token timeout, in a cluster that has no witness yet.
    pub fn of_token(token: u32) -> Timeouts {
        Timeouts::new(token, Config::default_consensus_ms(token), None)
    }

    /// The values that a configuration with `nodes` listed nodes has or needs.
    pub fn of_map(map: &Map, nodes: usize) -> Timeouts {
        let Timing { token, consensus, .. } = Timing::read(map, nodes);
        Timeouts::new(token, consensus, device_timeouts(map))
    }

    /// As [`Timeouts::of_map`].
    pub fn of_conf(conf: &Conf) -> Timeouts {
        Timeouts::of_texts(|key| conf.get(key).ok()?.pop(), conf.nodes().len())
    }

    /// As [`Timeouts::of_map`].
    pub fn of_keys(keys: &Keys) -> Timeouts {
        Timeouts::of_texts(|key| keys.get(key).cloned(), loaded::nodes(keys).len())
    }

    /// The values of a running engine. `text_of` reads a key of its cmap.
    pub fn of_engine(mut text_of: impl FnMut(&str) -> Option<String>) -> Timeouts {
        let text_of = |key: &str| match key.starts_with("totem.") {
            true => text_of(&format!("runtime.config.{key}")),
            false => text_of(key),
        };
        // The token timeout at run time already has the share of each node.
        Timeouts::of_texts(text_of, 0)
    }

    fn of_texts(mut text_of: impl FnMut(&str) -> Option<String>, nodes: usize) -> Timeouts {
        let totem = ["token", "token_coefficient", "consensus"].map(|key| format!("totem.{key}"));
        let device = ["model", "timeout", "sync_timeout"].map(|key| format!("quorum.device.{key}"));
        let mut map = Map::new();
        for key in totem.iter().chain(&device) {
            if let Some(text) = text_of(key) {
                map.put(key, text.parse().map_or_else(|_| Value::text(&text), Value::U32));
            }
        }
        Timeouts::of_map(&map, nodes)
    }

    fn new(token: u32, consensus: u32, device: Option<(u32, u32)>) -> Timeouts {
        let detection = token.saturating_add(consensus);
        // A busy witness must not lose its clients just because the ring is fast.
        let derived = token.saturating_mul(2).clamp(3000, 150_000);
        let (witness, witness_sync) = device.unwrap_or((derived, 2 * derived));
        let mut alone =
            Timeouts { token, detection, has_witness: false, witness, witness_sync, watchdog_s: 0 };
        alone.watchdog_s =
            (detection.div_ceil(1000) + PAUSE_MARGIN_S).max(alone.latest_reset_ms() / 1000 + 1);
        if device.is_some() { alone.with_witness() } else { alone }
    }

    /// The values once the cluster has a witness.
    pub fn with_witness(self) -> Timeouts {
        let watchdog_s = self.detection.saturating_add(self.witness_sync).div_ceil(1000) + 2;
        Timeouts { has_witness: true, watchdog_s, ..self }
    }

    /// How long a new membership may block a healthy node.
    pub fn blocked_ms(&self) -> u32 {
        self.detection.saturating_add(if self.has_witness { self.witness_sync } else { 0 })
    }

    /// How much later than one watchdog timeout after the others' new membership sbd may reset a
    /// node that was cut off: it may form its own ring `consensus` later.
    fn latest_reset_ms(&self) -> u32 {
        self.detection.saturating_sub(self.token).saturating_add(SBD_DELAY_MS)
    }

    /// Whether this watchdog timeout resets no healthy node, and a lost one within twice its time.
    pub fn allows_watchdog(&self, watchdog_s: u32) -> bool {
        watchdog_s.saturating_mul(1000) > self.blocked_ms().max(self.latest_reset_ms())
    }

    /// How much longer than twice its watchdog timeout the others must wait for a node that has these
    /// values. They may still have a shorter token timeout, so its whole detection counts.
    pub fn extra_wait_s(&self, watchdog_s: u32) -> u32 {
        if self.allows_watchdog(watchdog_s) {
            return 0;
        }
        let late_s = self.blocked_ms().saturating_add(self.latest_reset_ms()).div_ceil(1000);
        let wait_s = late_s.saturating_add(watchdog_s).max(reset_wait_s(self.watchdog_s));
        wait_s.saturating_sub(reset_wait_s(watchdog_s))
    }

    /// How much later than [`rejoin_s`] the fencing of a node with these values may end.
    pub fn extra_rejoin_s(&self, watchdog_s: u32) -> u32 {
        let later_s = self.blocked_ms().div_ceil(1000).saturating_sub(watchdog_s);
        later_s.saturating_add(self.extra_wait_s(watchdog_s))
    }

    /// sbd distrusts a quorum that may wait for a witness longer than the watchdog timeout. Without
    /// disks, it then resets its node although nothing has failed.
    pub fn is_trusted_by_sbd(&self, watchdog_s: u32) -> bool {
        !self.has_witness || self.witness_sync / 1000 <= watchdog_s
    }

    /// With the timeout that sbd really uses, if that is longer.
    pub fn with_watchdog(self, watchdog_s: u32) -> Timeouts {
        Timeouts { watchdog_s: self.watchdog_s.max(watchdog_s), ..self }
    }

    /// After a partition has held the vote for this long, a watchdog has reset all other nodes.
    pub fn settled_ms(&self) -> u32 {
        self.watchdog_s
            .saturating_mul(1000)
            .saturating_add(self.witness)
            .saturating_add(SBD_DELAY_MS)
    }
}

/// `timeout` and `sync_timeout` of the quorum device, if there is one.
fn device_timeouts(map: &Map) -> Option<(u32, u32)> {
    let given = |key| map.get_u32(&format!("quorum.device.{key}")).filter(|ms| *ms > 0);
    map.get("quorum.device.model").map(|_| {
        let sync = given("sync_timeout").unwrap_or(DEVICE_SYNC_TIMEOUT_MS);
        (given("timeout").unwrap_or(DEVICE_TIMEOUT_MS), sync)
    })
}

/// Whether the witness may need longer to drop a silent client than a new membership waits.
pub fn witness_outlasts_sync(map: &Map) -> bool {
    device_timeouts(map).is_some_and(|(timeout, sync)| timeout.saturating_add(timeout / 5) >= sync)
}

/// `stonith-watchdog-timeout` and sbd's `msgwait`: a lost node counts as reset after this time.
pub fn reset_wait_s(watchdog_s: u32) -> u32 {
    watchdog_s.saturating_mul(2)
}

/// The least `stonith-timeout`.
pub fn fencing_s(reset_wait_s: u32) -> u32 {
    (reset_wait_s.saturating_mul(3) / 2).max(60)
}

/// The fencing delay that lets one of two nodes fence the other first.
pub const RACE_DELAY_S: u32 = 5;

/// From a crash to the end of its fencing, at most. A node that rejoined earlier would be reported
/// as fenced while it runs.
pub fn rejoin_s(watchdog_s: u32) -> u32 {
    reset_wait_s(watchdog_s).saturating_add(watchdog_s).saturating_add(RACE_DELAY_S)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_timeout_outlasts_the_one_before() {
        for token in [100, 1000, 3650, 10_000, 60_000] {
            let alone = Timeouts::of_token(token);
            assert!(alone.allows_watchdog(alone.watchdog_s), "{alone:?}");
            assert!(alone.watchdog_s * 1000 >= alone.detection + 3000, "{alone:?}");
            let it = alone.with_witness();
            assert!(it.allows_watchdog(it.watchdog_s) && it.watchdog_s >= alone.watchdog_s);
            let wait_s = reset_wait_s(it.watchdog_s);
            assert!(it.witness_sync > it.witness * 6 / 5, "{it:?}");
            assert!(it.watchdog_s * 1000 > it.detection + it.witness_sync, "{it:?}");
            assert!(wait_s * 1000 > it.settled_ms() && fencing_s(wait_s) > wait_s, "{it:?}");
        }
        let lan = Timeouts::of_token(1000);
        assert_eq!((lan.detection, lan.witness), (2200, 3000));
    }

    #[test]
    fn the_watchdog_waits_for_a_witness_only_where_there_is_one() {
        for (token, alone_s, with_witness_s) in [(1000, 7, 11), (3000, 10, 21), (10_000, 25, 64)] {
            let it = Timeouts::of_token(token);
            assert_eq!((it.watchdog_s, it.with_witness().watchdog_s), (alone_s, with_witness_s));
        }
        let usual = Timeouts::of_token(3000);
        assert!(!usual.allows_watchdog(8) && !usual.with_witness().allows_watchdog(10));
    }

    #[test]
    fn the_wait_grows_only_for_a_watchdog_timeout_that_is_too_short() {
        for (token, watchdog_s, extra_s) in
            [(3000, 10, 0), (3650, 10, 0), (3000, 21, 0), (10_000, 10, 30), (10_000, 21, 18)]
        {
            assert_eq!(Timeouts::of_token(token).extra_wait_s(watchdog_s), extra_s, "{token}");
        }
    }

    #[test]
    fn the_values_of_an_engine_are_those_of_its_file() {
        let nodes = "node {\n}\n".repeat(4);
        let text = format!("totem {{\ntoken: 5000\n}}\nnodelist {{\n{nodes}}}\n");
        let of_engine = Timeouts::of_engine(|key| match key {
            "totem.token" => Some("5000".into()),
            "runtime.config.totem.token" => Some("6300".into()),
            "runtime.config.totem.consensus" => Some("7560".into()),
            _ => None,
        });
        assert_eq!(of_engine, Timeouts::of_conf(&Conf::parse(text.as_bytes()).unwrap()));
    }

    #[test]
    fn the_configured_values_count() {
        let of = |totem: &str, device: &str| {
            let nodes = "node {\n}\n".repeat(4);
            let text =
                format!("totem {{\n{totem}}}\nnodelist {{\n{nodes}}}\nquorum {{\n{device}}}\n");
            Timeouts::of_conf(&Conf::parse(text.as_bytes()).unwrap())
        };
        assert_eq!(of("", ""), Timeouts::of_token(4300));
        assert_eq!(of("token: 1000\ntoken_coefficient: 0\n", ""), Timeouts::of_token(1000));
        let upstream = of("token: 1000\nconsensus: 5700\n", "device {\nmodel: net\n}\n");
        assert_eq!((upstream.detection, upstream.watchdog_s), (8000, 40));
        assert_eq!(upstream.with_watchdog(5).settled_ms(), 55_000);
        assert_eq!(upstream.with_watchdog(60).settled_ms(), 75_000);
    }
}
