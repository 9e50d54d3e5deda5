//! A corosync process group whose messages are signed with the cluster key.

use std::marker::PhantomData;
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::cpg::{Cpg, DELIVER_INITIAL_TOTEM_CONF, Event};
use corosync_client::{CsError, retry};
use corosync_conf::machine::Machine;
use corosync_conf::{accepted, key};
use ring::hmac;
use ring::rand::{SecureRandom, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::Error;
use crate::nodes::{Node, Peer, names};

const JOIN_TIMEOUT: Duration = Duration::from_secs(20);
/// The engine accepts no message while a ring forms. These add up to two minutes.
const SEND_ATTEMPTS: u32 = 6000;
const SEND_INTERVAL: Duration = Duration::from_millis(20);

/// The size of an HMAC-SHA256 tag, in bytes.
const MAC_LENGTH: usize = 32;
/// Any user could guess a shorter key, and sign requests with it.
const KEY_MIN: usize = 16;

#[derive(Debug)]
pub(crate) enum GroupEvent<M> {
    Message(Peer, M),
    PeersLeft(Vec<Peer>),
    RingChanged,
}

/// This process's connection to the group.
pub(crate) struct Group<M> {
    cpg: Cpg,
    pub(crate) own: Peer,
    /// The nodes in the current Totem membership.
    ring: Vec<NodeId>,
    /// The processes in the group.
    peers: Vec<Peer>,
    /// In the earlier protocol, the old cluster key signs until its replacement has ended.
    pub(crate) old_key: Option<Vec<u8>>,
    messages: PhantomData<M>,
}

/// Returns the HMAC key and the data to sign.
///
/// Unprivileged users may be able to join the group, but only root can read corosync's key
/// (`authkey`). The sender's identity is signed too, so that other processes cannot replay a
/// message.
fn mac_input(key: &[u8], from: Peer, bytes: &[u8]) -> (hmac::Key, Vec<u8>) {
    let key = hmac::Key::new(hmac::HMAC_SHA256, key);
    let from = [from.node.0.to_be_bytes(), from.pid.to_be_bytes()].concat();
    (key, [&from, bytes].concat())
}

/// Prefixes the payload with its HMAC.
fn sign(key: &[u8], from: Peer, bytes: &[u8]) -> Vec<u8> {
    let (key, text) = mac_input(key, from, bytes);
    [hmac::sign(&key, &text).as_ref(), bytes].concat()
}

/// Returns the payload if its HMAC is valid.
fn verify<'a>(key: &[u8], from: Peer, message: &'a [u8]) -> Option<&'a [u8]> {
    let (tag, bytes) = message.split_at_checked(MAC_LENGTH).filter(|_| key.len() >= KEY_MIN)?;
    let (key, text) = mac_input(key, from, bytes);
    hmac::verify(&key, &text, tag).ok().map(|()| bytes)
}

/// Checks that this node can authenticate requests.
pub(crate) fn check_key() -> Result<(), Error> {
    if key::current().len() >= KEY_MIN {
        return Ok(());
    }
    Err(Error::Refused(format!(
        "cannot authenticate requests between the nodes: the key {} is missing, unreadable or too \
         short. As root, copy it from another node. If no node has one, run `corosync-keygen` on \
         one node, and copy the file to the others; no restart is needed",
        key::path_in(&corosync_conf::file::read().unwrap_or_default())
    )))
}

fn corosync_error(error: CsError) -> Error {
    Error::NotYet(format!(
        "cannot reach corosync on this node ({error}); check `systemctl status corosync`"
    ))
}

impl<M: Serialize + DeserializeOwned> Group<M> {
    /// Joins the group in order to send requests.
    pub(crate) fn join(name: &[u8]) -> Result<Self, Error> {
        let group = Group::listen(name)?;
        check_key().map(|()| group)
    }

    /// Joins the group and waits for the initial membership. While this node has no key, all
    /// messages are ignored.
    pub(crate) fn listen(name: &[u8]) -> Result<Self, Error> {
        let mut cpg = Cpg::connect().map_err(corosync_error)?;
        let own = Peer { node: cpg.local_get().map_err(corosync_error)?, pid: std::process::id() };
        retry(100, Duration::from_millis(50), || cpg.join(name, DELIVER_INITIAL_TOTEM_CONF))
            .map_err(corosync_error)?;
        let mut group = Group {
            cpg,
            own,
            ring: Vec::new(),
            peers: Vec::new(),
            old_key: None,
            messages: PhantomData,
        };
        let until = Instant::now() + JOIN_TIMEOUT;
        while group.ring.is_empty() || !group.peers.contains(&own) {
            group.next(until)?.ok_or_else(|| {
                Error::NotYet(
                    "timed out joining the corosync process group; `corosync-quorumtool -s` and \
                 `journalctl -u corosync` show whether the membership is stable"
                        .into(),
                )
            })?;
        }
        Ok(group)
    }

    /// Sends to all members, including this process.
    pub(crate) fn send(&mut self, message: &M) -> Result<(), Error> {
        let bytes = serde_json::to_vec(message).map_err(Error::refused)?;
        let message = sign(&self.key(), self.own, &bytes);
        retry(SEND_ATTEMPTS, SEND_INTERVAL, || self.cpg.mcast(&[&message])).map_err(corosync_error)
    }

    /// Waits for the next event. Returns `None` if `until` passes first.
    pub(crate) fn next(&mut self, until: Instant) -> Result<Option<GroupEvent<M>>, Error> {
        loop {
            if let Some(event) = self.cpg.dispatch().map_err(corosync_error)? {
                if let Some(group_event) = self.on_event(event) {
                    return Ok(Some(group_event));
                }
                continue;
            }
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() || !self.cpg.wait(Some(left)).map_err(corosync_error)? {
                return Ok(None);
            }
        }
    }

    fn on_event(&mut self, event: Event) -> Option<GroupEvent<M>> {
        match event {
            Event::Deliver { node, pid, message, .. } => {
                let from = Peer { node, pid };
                // Ignore unknown messages, which a newer release may send.
                let message = serde_json::from_slice(self.verify(from, &message)?).ok()?;
                Some(GroupEvent::Message(from, message))
            }
            Event::TotemConfchg { members, .. } => {
                self.ring = members;
                Some(GroupEvent::RingChanged)
            }
            Event::Confchg { members, left, .. } => {
                let peer = |member: &corosync_client::cpg::Member| Peer {
                    node: member.node,
                    pid: member.pid,
                };
                self.peers = members.iter().map(peer).collect();
                Some(GroupEvent::PeersLeft(left.iter().map(peer).collect()))
            }
        }
    }

    /// Sends `request`, and collects what `read` finds in the reply of each node. It does not wait for
    /// a node that has no process in the group.
    pub(crate) fn ask<T>(
        &mut self,
        nodes: &[Node],
        request: &M,
        limit: Duration,
        read: impl Fn(Peer, M) -> Option<T>,
    ) -> Result<Replies<T>, Error> {
        self.send(request)?;
        let (until, mut missing, mut received) =
            (Instant::now() + limit, nodes.to_vec(), Vec::new());
        while missing.iter().any(|it| self.has_participant(it.id))
            && let Some(event) = self.next(until)?
        {
            if let GroupEvent::Message(from, message) = event
                && let Some(at) = missing.iter().position(|it| it.id == from.node)
                && let Some(reply) = read(from, message)
            {
                received.push((missing.remove(at), reply));
            }
        }
        received.sort_by_key(|(node, _)| nodes.iter().position(|it| it == node));
        Ok(Replies { received, missing })
    }

    fn verify<'a>(&self, from: Peer, message: &'a [u8]) -> Option<&'a [u8]> {
        verify(&self.key(), from, message).or_else(|| {
            accepted::read(&Machine).iter().find_map(|it| verify(&it.key, from, message))
        })
    }

    fn key(&self) -> Vec<u8> {
        self.old_key.clone().unwrap_or_else(key::current)
    }

    pub(crate) fn has_peer(&self, peer: Peer) -> bool {
        self.peers.contains(&peer)
    }

    pub(crate) fn ring(&self) -> &[NodeId] {
        &self.ring
    }

    /// Whether another process on that node is in the group, normally `quorate-member.service`.
    pub(crate) fn has_participant(&self, node: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && *peer != self.own)
    }

    /// The nodes on which another process is in the group with this name.
    pub(crate) fn nodes_in(&mut self, name: &[u8]) -> Result<Vec<NodeId>, Error> {
        let all = retry(SEND_ATTEMPTS, SEND_INTERVAL, || self.cpg.membership(name));
        let peers =
            all.map_err(corosync_error)?.into_iter().map(|it| Peer { node: it.node, pid: it.pid });
        Ok(peers.filter(|it| *it != self.own).map(|it| it.node).collect())
    }
}

pub(crate) struct Replies<T> {
    pub received: Vec<(Node, T)>,
    missing: Vec<Node>,
}

impl<T> Replies<T> {
    pub fn all(self) -> Result<Vec<(Node, T)>, Error> {
        names(&self.missing).map_or(Ok(self.received), |names| {
            Err(Error::NotYet(format!(
                "no reply from {names}. Check that quorate-member runs this release there, and that \
                 the node has the same key"
            )))
        })
    }
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled
        .map(|()| bytes)
        .map_err(|_| Error::refused("the kernel returned no random data; nothing was changed"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &[u8] = &[7; 128];

    #[test]
    fn nothing_is_accepted_without_a_key() {
        let from = Peer { node: NodeId(1), pid: 7 };
        for key in [&b""[..], b"\n"] {
            assert_eq!(verify(key, from, &sign(key, from, b"leave")), None);
        }
    }

    #[test]
    fn forged_and_replayed_messages_are_rejected() {
        let from = Peer { node: NodeId(1), pid: 7 };
        let message = sign(KEY, from, b"leave");
        assert_eq!(verify(KEY, from, &message), Some(&b"leave"[..]));
        assert_eq!(verify(KEY, Peer { pid: 8, ..from }, &message), None);
        assert_eq!(verify(KEY, from, b"leave"), None);
        let mut other = message.clone();
        other[MAC_LENGTH] ^= 1;
        assert_eq!(verify(KEY, from, &other), None);
    }
}
