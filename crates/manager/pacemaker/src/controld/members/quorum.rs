//! The controller's record of the quorum state.

/// The latest notification of Corosync's quorum service.
#[derive(Debug, Default)]
pub(in crate::controld) struct Quorum {
    pub is_quorate: bool,
    /// This controller has seen quorum since it started.
    pub ever_quorate: bool,
    /// The value that this node wrote to the CIB since it became DC.
    pub written: Option<bool>,
    /// This node has written the loss of quorum for sbd, and has to write its return, too.
    pub is_loss_written: bool,
    /// The sequence number of the current ring.
    pub ring: u64,
    /// The reference of the `noop` that the DC has sent when nodes entered the ring. Until it returns,
    /// the group may not have reported their controllers, and a plan could fence them.
    pub barrier: Option<String>,
}
