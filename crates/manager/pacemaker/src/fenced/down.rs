//! Tracks nodes that were fenced and have not rejoined.
//!
//! A restarted controller has no record of earlier fencing. If the only remaining CIB manager
//! restarted too, the CIB has none either. The controller would then fence nodes again, possibly
//! while they are being repaired.

use std::collections::BTreeMap;

/// The last fencing of a target.
#[derive(Debug)]
struct Fencing {
    /// The operation's id.
    id: String,
    /// The local controller has been notified.
    is_reported: bool,
}

/// The last fencing of each target that is down for certain.
#[derive(Debug, Default)]
pub(super) struct FencedNodes(BTreeMap<String, Fencing>);

impl FencedNodes {
    /// Records a fencing; `is_reported` is true if the local controller was notified.
    pub(super) fn fenced(&mut self, target: &str, id: &str, is_reported: bool) {
        self.0.insert(target.to_owned(), Fencing { id: id.to_owned(), is_reported });
    }

    /// Drops the record of a target that may be running again.
    pub(super) fn forget(&mut self, target: &str) {
        self.0.remove(target);
    }

    /// Clears all records. The new peer may be a target, or come from a partition where one is
    /// running.
    pub(super) fn peer_joined(&mut self) {
        self.0.clear();
    }

    /// Marks all fencings as unreported, since the next controller has no record of them.
    pub(super) fn controller_ended(&mut self) {
        self.0.values_mut().for_each(|fencing| fencing.is_reported = false);
    }

    /// Returns the id of a fencing that the controller was not notified of, and marks it as
    /// notified.
    pub(super) fn take_unreported(&mut self, target: &str) -> Option<&str> {
        let fencing = self.0.get_mut(target)?;
        let was_reported = std::mem::replace(&mut fencing.is_reported, true);
        (!was_reported).then_some(fencing.id.as_str())
    }
}
