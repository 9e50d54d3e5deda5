//! What a new machine and the cluster say to each other, over TLS: a question, an answer, in turn.
//!
//! Each message is its length (4 bytes, big endian) and JSON. Unknown members are passed over, so
//! that later versions can say more.

use std::io::{self, Read, Write};
use std::net::IpAddr;

use corosync_conf::host::LocalAddress;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::code::Secret;

/// The version that this is.
pub const PROTOCOL: u32 = 1;
/// The longest question. Strangers ask, too.
pub const REQUEST_MAX: usize = 16 << 10;
/// The longest answer: a configuration and two keys.
pub const REPLY_MAX: usize = 1 << 20;

/// An address of a machine, and its network.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Address {
    /// The address.
    pub ip: IpAddr,
    /// Its netmask.
    pub netmask: IpAddr,
}

impl From<&LocalAddress> for Address {
    fn from(local: &LocalAddress) -> Address {
        Address { ip: local.ip, netmask: local.netmask }
    }
}

/// A machine that wants to be a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinRequest {
    /// [`PROTOCOL`].
    pub protocol: u32,
    /// From the code.
    pub secret: Secret,
    /// `uname -n`.
    pub name: String,
    /// All that it has, those it prefers first.
    pub addresses: Vec<Address>,
    /// One for each link, when its administrator named them.
    pub links: Vec<IpAddr>,
}

/// What a machine is to the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A member, with an engine and a vote.
    Node,
    /// It runs resources over a connection that a member holds.
    Remote,
}

/// What the new machine says.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    /// First: may I come in?
    Join(JoinRequest),
    /// First: may I be a remote node?
    JoinRemote(JoinRequest),
    /// I can take what you sent; nothing is changed yet.
    Ready,
    /// I cannot, for this reason.
    #[serde(rename = "cannot")]
    Decline(String),
    /// I am online, and see the others.
    Online,
    /// I did not get there, for this reason, and am as I was before.
    Failed(String),
}

/// What a node needs to have.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Files {
    /// `corosync.conf`.
    pub conf: Vec<u8>,
    /// The ring's key; empty when nothing is encrypted.
    pub ring_key: Vec<u8>,
    /// The key for remote nodes, if the cluster has one.
    pub remote_key: Option<Vec<u8>>,
    /// The settings of sbd, if the nodes run it.
    #[serde(default)]
    pub sbd: Option<Vec<u8>>,
}

impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Files")
            .field("conf", &String::from_utf8_lossy(&self.conf))
            .finish_non_exhaustive()
    }
}

/// What the cluster says.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// This would make you a node: can you take it?
    #[serde(rename = "take")]
    Offer(Files),
    /// All nodes know you: start.
    Start,
    /// You are in; this code lets the next machine in.
    Welcome {
        /// A [`crate::code::JoinCode`] as text.
        next: String,
    },
    /// This one is joining: ask again.
    Wait(String),
    /// No, for this reason. Nothing was changed, or it was changed back.
    Refused(String),
}

/// Sends a message.
///
/// # Errors
/// The connection's.
pub fn send(to: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
    let bytes = serde_json::to_vec(message)?;
    let length = u32::try_from(bytes.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    to.write_all(&[&length.to_be_bytes()[..], &bytes].concat())?;
    to.flush()
}

/// Receives one of at most `most` bytes.
///
/// # Errors
/// The connection's, or `InvalidData` for what is no message.
pub fn receive<T: DeserializeOwned>(from: &mut impl Read, limit: usize) -> io::Result<T> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > limit {
        let text = format!("message of {length} bytes exceeds the limit of {limit}");
        return Err(io::Error::new(io::ErrorKind::InvalidData, text));
    }
    // Only what really comes takes memory.
    let mut bytes = Vec::new();
    from.take(length as u64).read_to_end(&mut bytes)?;
    if bytes.len() < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(serde_json::from_slice(&bytes)?)
}

#[cfg(test)]
mod tests {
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
        let mut seed = 1u64;
        for length in 0..300u32 {
            let mut bytes = length.to_be_bytes().to_vec();
            bytes.extend((0..length).map(|_| {
                seed = seed.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
                br#"{}[]":,join\u12"#[(seed >> 33) as usize % 15]
            }));
            assert!(receive::<Request>(&mut &bytes[..], REQUEST_MAX).is_err());
        }
    }
}
