//! What a node knows about its witness besides `corosync.conf`.

use pairing::code::Fingerprint;
use pairing::tls::Identity;
use serde::{Deserialize, Serialize};

/// The file that all nodes of a cluster share.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    /// The witness's certificate, and the cluster's. `None` without TLS.
    pub tls: Option<(Fingerprint, Identity)>,
}
