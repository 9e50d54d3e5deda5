//! The join protocol's messages. The joining host sends requests over TLS and gets one reply to
//! each.
//!
//! Each message is a [frame](pairing::frame) of JSON. Unknown fields are ignored, so later
//! releases can add some. The `rename` attributes keep the names that released versions use.

use std::collections::BTreeMap;
use std::net::IpAddr;

use corosync_conf::host::LocalAddress;
use serde::{Deserialize, Serialize};

use pairing::code::Secret;

/// The version of the join protocol.
pub const PROTOCOL: u32 = 1;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Address {
    pub ip: IpAddr,
    pub netmask: IpAddr,
}

impl From<&LocalAddress> for Address {
    fn from(local: &LocalAddress) -> Address {
        Address { ip: local.ip, netmask: local.netmask }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinRequest {
    pub protocol: u32,
    pub secret: Secret,
    /// `uname -n`.
    pub name: String,
    /// All addresses of the host, preferred ones first.
    pub addresses: Vec<Address>,
    /// One address per link if `--link` was used, otherwise empty.
    pub links: Vec<IpAddr>,
    /// Releases up to 0.3.0 would ignore [`Files::qdevice`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sets_up_qdevice: bool,
    #[serde(default, skip_serializing_if = "Forecast::is_skipped")]
    pub forecast: Forecast,
}

/// What the join server does with its forecast of the join.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Forecast {
    /// It makes none. `crm` asks for this, and so do releases up to 0.4.0.
    #[default]
    Skip,
    /// It refuses a harm, and sends a [`Report`] at the end.
    RefuseHarm,
    /// It accepts a harm, and sends the report.
    AcceptHarm,
}

impl Forecast {
    fn is_skipped(&self) -> bool {
        *self == Forecast::Skip
    }
}

/// How the actions of the cluster compare with the forecast. Each line is for the administrator.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Report {
    /// What was not as planned, or is unknown.
    pub notes: Vec<String>,
    /// The planned actions that have failed.
    pub failures: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// A full member, which runs corosync and has a vote.
    Node,
    /// A Pacemaker Remote node, which only runs resources.
    Remote,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    /// The first request of a full node.
    Join(JoinRequest),
    /// The first request of a remote node.
    JoinRemote(JoinRequest),
    /// The only request of `--plan`. Releases up to 0.4.0 close the connection.
    Preview(JoinRequest, Role),
    /// The host accepts the offered files. It has not changed anything yet.
    Ready,
    /// The host cannot use the offered files, for this reason.
    #[serde(rename = "cannot")]
    Decline(String),
    /// The host has started and sees the other nodes.
    Online,
    /// The host failed to start, for this reason, and has rolled back.
    Failed(String),
}

/// The files of an NSS database, by name. All nodes of a cluster share them.
pub type Certificates = BTreeMap<String, Vec<u8>>;

/// The contents of the files that a node needs.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Files {
    /// `corosync.conf`.
    pub conf: Vec<u8>,
    /// Corosync's key; empty if the ring is not encrypted.
    pub ring_key: Vec<u8>,
    /// The key for remote nodes, if the cluster has one.
    pub remote_key: Option<Vec<u8>>,
    /// The sbd settings, if the cluster uses sbd.
    #[serde(default)]
    pub sbd: Option<Vec<u8>>,
    /// The credentials for the witness, if the cluster has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<Vec<u8>>,
    /// The certificates of `corosync-qdevice`, if that is the client of the quorum device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qdevice: Option<Certificates>,
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files")
            .field("conf", &String::from_utf8_lossy(&self.conf))
            .finish_non_exhaustive()
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// The files for the host to validate.
    #[serde(rename = "take")]
    Offer(Files),
    /// The host was added on all nodes and may start its services.
    Start,
    /// The join is complete. `next` admits the next host.
    Welcome {
        /// A [`pairing::code::JoinCode`] as text.
        next: String,
        /// Missing if the host has not asked for it, and from releases up to 0.4.0.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        report: Option<Report>,
    },
    /// The cluster would admit the host. These lines say what the resources would do.
    Preview(Vec<String>),
    /// The named host is joining; retry later.
    Wait(String),
    /// The cluster runs the job with this title; retry later. Releases up to 0.3.0 give up.
    Busy(String),
    /// The request was rejected, for this reason. Any changes were rolled back.
    Refused(String),
}

#[cfg(test)]
mod tests {
    use std::io;

    use pairing::frame::{REQUEST_MAX, receive, send};
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn messages_round_trip() {
        let mut wire = Vec::new();
        send(&mut wire, &Reply::Wait("m2".into())).unwrap();
        send(&mut wire, &Request::Ready).unwrap();
        let mut wire = &wire[..];
        assert_eq!(receive::<Reply>(&mut wire, 100).unwrap(), Reply::Wait("m2".into()));
        assert!(matches!(receive(&mut wire, 100).unwrap(), Request::Ready));
        assert!(wire.is_empty());
    }

    #[test]
    fn invalid_messages_are_rejected() {
        let kind =
            |bytes: &[u8]| receive::<Request>(&mut &bytes[..], REQUEST_MAX).unwrap_err().kind();
        assert_eq!(kind(&[0xff; 200]), io::ErrorKind::InvalidData);
        assert_eq!(kind(&[0, 0, 0, 9, b'{']), io::ErrorKind::UnexpectedEof);
        assert_eq!(kind(b"GET"), io::ErrorKind::UnexpectedEof);
        assert_eq!(kind(b"\0\0\0\x02{}"), io::ErrorKind::InvalidData);
        let deep = [&5000u32.to_be_bytes()[..], &[b'['; 5000]].concat();
        assert_eq!(kind(&deep), io::ErrorKind::InvalidData);
        let mut rng = StdRng::seed_from_u64(1);
        for length in 0..300u32 {
            let mut bytes = length.to_be_bytes().to_vec();
            bytes.extend((0..length).map(|_| br#"{}[]":,join\u12"#[rng.random_range(0..15)]));
            assert!(receive::<Request>(&mut &bytes[..], REQUEST_MAX).is_err());
        }
    }
}
