//! What a node knows about its witness besides `corosync.conf`.

use corosync_conf::device_client::DeviceClient;
use serde::{Deserialize, Serialize};

use crate::code::Fingerprint;
use crate::tls::Identity;

/// The file that all nodes of a cluster share.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Credentials {
    /// The witness's certificate, and the cluster's. `None` without TLS.
    pub tls: Option<(Fingerprint, Identity)>,
}

/// Whether `quorate-member` is the client of the quorum device on this node.
pub fn is_ours() -> bool {
    DeviceClient::current() == Some(DeviceClient::Ours)
}
