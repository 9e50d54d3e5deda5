//! Whether the rules for jobs can expect progress.

use base::Time;

/// How long the cluster has been left alone.
#[derive(Clone, Copy, Default)]
pub(super) struct Peace {
    /// The time of the last command, or the last round with a fault or a missing node.
    pub since: Time,
    /// Whether no fault lasts, and all nodes have joined one ring.
    pub lasts: bool,
    /// Whether the ring has also dealt with all faults, and has nothing to do.
    pub is_calm: bool,
}
