//! The timeouts that follow from the token timeout. Each must outlast the one before it.

/// All are in milliseconds, except where the name says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timeouts {
    pub token: u32,
    /// From a failure to the new membership: the token timeout, and `consensus`, which is 1.2 times
    /// as long.
    pub detection: u32,
    /// `quorum.device.timeout`. A client gives up its vote after this time without an answer. The
    /// witness drops a silent client after 1.2 times as long.
    pub witness: u32,
    /// `quorum.device.sync_timeout`: how long a new membership waits for the witness.
    pub witness_sync: u32,
    /// sbd resets a node that has been blocked or without quorum for this long. A healthy node is
    /// blocked during the detection and the wait for the witness.
    pub watchdog_s: u32,
    /// `stonith-watchdog-timeout` and sbd's `msgwait`: a lost node counts as reset after this time.
    pub reset_wait_s: u32,
    /// The least `stonith-timeout`.
    pub fencing_s: u32,
}

impl Timeouts {
    pub fn of_token(token: u32) -> Timeouts {
        let detection = token.saturating_mul(11) / 5;
        // A busy witness must not lose its clients just because the ring is fast.
        let witness = token.saturating_mul(2).clamp(3000, 150_000);
        let witness_sync = 2 * witness;
        let watchdog_s = detection.saturating_add(witness_sync).div_ceil(1000) + 2;
        let reset_wait_s = 2 * watchdog_s;
        let fencing_s = (reset_wait_s * 3 / 2).max(60);
        Timeouts { token, detection, witness, witness_sync, watchdog_s, reset_wait_s, fencing_s }
    }

    /// After a partition has held the vote for this long, a watchdog has reset all other nodes.
    pub fn settled_ms(&self) -> u32 {
        self.watchdog_s.saturating_mul(1000).saturating_add(self.witness)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_timeout_outlasts_the_one_before() {
        for token in [100, 1000, 3650, 10_000, 60_000] {
            let it = Timeouts::of_token(token);
            assert!(it.witness_sync > it.witness * 6 / 5, "{it:?}");
            assert!(it.watchdog_s * 1000 > it.detection + it.witness_sync, "{it:?}");
            assert!(
                it.reset_wait_s * 1000 > it.settled_ms() && it.fencing_s > it.reset_wait_s,
                "{it:?}"
            );
        }
        let lan = Timeouts::of_token(1000);
        assert_eq!((lan.witness, lan.watchdog_s, lan.reset_wait_s), (3000, 11, 22));
    }
}
