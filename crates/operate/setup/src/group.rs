//! The corosync process group through which nodes coordinate changes to `corosync.conf`.
//! Authenticates messages and does the I/O for [`crate::conf_commit::Coordinator`].

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::cfg::Cfg;
use corosync_client::cpg::{Cpg, DELIVER_INITIAL_TOTEM_CONF, Event};
use corosync_client::{CsError, retry};
use qb::mainloop::now;
use ring::hmac;
use ring::rand::{SystemRandom, generate};

use crate::conf_commit::SealedKey;
use crate::conf_commit::{
    CommitMessage, Coordinator, CoordinatorInput, CoordinatorOutput, GROUP, Peer, ProposalId,
};
use crate::{key_exchange, machine};

const JOIN_TIMEOUT: Duration = Duration::from_secs(20);
const SHARE_TIMEOUT: Duration = Duration::from_secs(10);

/// The size of an HMAC-SHA256 tag, in bytes.
const MAC_LENGTH: usize = 32;
/// Any user could guess a shorter key, and sign requests with it.
const KEY_MIN: usize = 16;

#[derive(Debug)]
pub(crate) enum GroupEvent {
    Message(Peer, CommitMessage),
    PeersLeft(Vec<Peer>),
    RingChanged,
}

/// This process's connection to the group.
pub(crate) struct Group {
    cpg: Cpg,
    pub(crate) own: Peer,
    /// The nodes in the current Totem membership.
    ring: Vec<NodeId>,
    /// The processes in the group.
    peers: Vec<Peer>,
    /// While the cluster key is replaced, the nodes' files differ. The old key then signs.
    pub(crate) old_key: Option<Vec<u8>>,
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
pub(crate) fn check_key() -> Result<(), String> {
    if machine::ring_key().len() >= KEY_MIN {
        return Ok(());
    }
    Err(format!(
        "cannot authenticate requests between the nodes: the key {} is missing, unreadable or too \
         short. As root, copy it from another node. If no node has one, run `corosync-keygen` on \
         one node, and copy the file to the others; no restart is needed",
        machine::key_path(&corosync_conf::file::read().unwrap_or_default())
    ))
}

fn corosync_error(error: CsError) -> String {
    format!("cannot reach corosync on this node ({error}); check `systemctl status corosync`")
}

impl Group {
    /// Joins the group in order to send requests.
    pub(crate) fn join() -> Result<Group, String> {
        let group = Group::listen()?;
        check_key().map(|()| group)
    }

    /// Joins the group and waits for the initial membership. While this node has no key, all
    /// messages are ignored.
    pub(crate) fn listen() -> Result<Group, String> {
        let mut cpg = Cpg::connect().map_err(corosync_error)?;
        let own = Peer { node: cpg.local_get().map_err(corosync_error)?, pid: std::process::id() };
        retry(100, Duration::from_millis(50), || cpg.join(GROUP, DELIVER_INITIAL_TOTEM_CONF))
            .map_err(corosync_error)?;
        let mut group = Group { cpg, own, ring: Vec::new(), peers: Vec::new(), old_key: None };
        let until = Instant::now() + JOIN_TIMEOUT;
        while group.ring.is_empty() || !group.peers.contains(&own) {
            group.next(Some(until))?.ok_or(
                "timed out joining the corosync process group; `corosync-quorumtool -s` and \
                 `journalctl -u corosync` show whether the membership is stable",
            )?;
        }
        Ok(group)
    }

    /// Sends to all members, including this process.
    pub(crate) fn send(&mut self, message: &CommitMessage) -> Result<(), String> {
        let bytes = serde_json::to_vec(message).map_err(|error| error.to_string())?;
        let message = sign(&self.key(), self.own, &bytes);
        retry(200, Duration::from_millis(20), || self.cpg.mcast(&[&message]))
            .map_err(corosync_error)
    }

    /// Waits for the next event. Returns `None` if `until` passes first.
    pub(crate) fn next(&mut self, until: Option<Instant>) -> Result<Option<GroupEvent>, String> {
        loop {
            if let Some(event) = self.cpg.dispatch().map_err(corosync_error)? {
                if let Some(group_event) = self.on_event(event) {
                    return Ok(Some(group_event));
                }
                continue;
            }
            let left = until.map(|until| until.saturating_duration_since(Instant::now()));
            if left.is_some_and(|left| left.is_zero())
                || !self.cpg.wait(left).map_err(corosync_error)?
            {
                return Ok(None);
            }
        }
    }

    fn on_event(&mut self, event: Event) -> Option<GroupEvent> {
        match event {
            Event::Deliver { node, pid, message, .. } => {
                let from = Peer { node, pid };
                // Ignore unknown messages, which a newer release may send.
                let message = serde_json::from_slice(verify(&self.key(), from, &message)?).ok()?;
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

    /// Sends `request`, and returns what `read` finds in the reply of each node. The error names the
    /// nodes that have not replied.
    pub(crate) fn ask<T>(
        &mut self,
        nodes: &BTreeMap<NodeId, String>,
        request: &CommitMessage,
        timeout: Duration,
        read: impl Fn(CommitMessage) -> Option<T>,
    ) -> Result<Result<Vec<(Peer, T)>, String>, String> {
        self.send(request)?;
        let (until, mut missing, mut replies) =
            (Instant::now() + timeout, nodes.clone(), Vec::new());
        while !missing.is_empty() {
            match self.next(Some(until))? {
                Some(GroupEvent::Message(from, message)) => {
                    let reply = read(message).filter(|_| missing.remove(&from.node).is_some());
                    replies.extend(reply.map(|reply| (from, reply)));
                }
                Some(_) => {}
                None => return Ok(Err(Vec::from_iter(missing.into_values()).join(", "))),
            }
        }
        Ok(Ok(replies))
    }

    fn key(&self) -> Vec<u8> {
        self.old_key.clone().unwrap_or_else(machine::ring_key)
    }

    pub(crate) fn has_peer(&self, peer: Peer) -> bool {
        self.peers.contains(&peer)
    }

    /// Whether the node is in the ring.
    pub(crate) fn has_node(&self, node: NodeId) -> bool {
        self.ring.contains(&node)
    }

    /// Whether another process on that node is in the group, normally `quorate-member.service`.
    pub(crate) fn has_participant(&self, node: NodeId) -> bool {
        self.peers.iter().any(|peer| peer.node == node && *peer != self.own)
    }

    /// Replaces `old` with `new` on all nodes listed in `old`, except those in `without`. At most one
    /// of these may be running. `before_apply` runs after all nodes have agreed, and can still abort the change.
    ///
    /// # Errors
    /// Names the node that failed. All nodes keep the old file.
    pub(crate) fn change(
        &mut self,
        old: &[u8],
        new: &[u8],
        without: &[NodeId],
        before_apply: &mut dyn FnMut(&mut Group) -> Result<(), String>,
    ) -> Result<(), String> {
        corosync_conf::proxmox::check_change(Some(new))?;
        let mut nodes = crate::nodes::from_conf(old)?;
        nodes.retain(|id, _| !without.contains(id));
        let leaving = without.iter().find(|id| self.has_node(**id)).or(without.first());
        self.check_all_reachable(&nodes)?;
        let random = generate(&SystemRandom::new())
            .map_err(|_| "the kernel returned no random data; nothing was changed")?;
        let id = ProposalId(u64::from_ne_bytes(random.expose()));
        let propose = CommitMessage::Propose {
            old: old.to_vec(),
            new: new.to_vec(),
            leaving: leaving.map(|id| id.0),
            id: Some(id),
        };
        self.send(&propose)?;
        let mut coordinator = Coordinator::new(now(), id, nodes);
        let result = self.await_phase(&mut coordinator).and_then(|()| {
            before_apply(self)?;
            self.send(&CommitMessage::Apply)?;
            coordinator.handle_input(now(), CoordinatorInput::ApplySent);
            self.await_phase(&mut coordinator)
        });
        if result.is_err() {
            self.send(&CommitMessage::Abort)?;
        }
        result
    }

    /// Returns a fresh public key of each node, for [`Group::change_with_secret`].
    pub(crate) fn request_shares(
        &mut self,
        nodes: &BTreeMap<NodeId, String>,
    ) -> Result<Vec<(Peer, Vec<u8>)>, String> {
        self.check_all_reachable(nodes)?;
        let share =
            |reply| if let CommitMessage::Share(share) = reply { Some(share) } else { None };
        self.ask(nodes, &CommitMessage::RequestShare, SHARE_TIMEOUT, share)?.map_err(|names| {
            format!(
                "no reply from {names}; nothing was changed. Check that quorate-member runs this \
                 release there, that the node has the same key, and that no other `quorate \
                 cluster` command is running"
            )
        })
    }

    /// As [`Group::change`]. The nodes also write `secret`, which `message` carries encrypted.
    pub(crate) fn change_with_secret(
        &mut self,
        old: &[u8],
        new: &[u8],
        shares: &[(Peer, Vec<u8>)],
        secret: &[u8],
        message: fn(Vec<SealedKey>) -> CommitMessage,
    ) -> Result<(), String> {
        let sealed: Option<_> =
            shares.iter().map(|(_, it)| key_exchange::seal(secret, it)).collect();
        self.send(&message(sealed.ok_or("cannot encrypt the new key; repeat the command")?))?;
        // A restarted participant has lost the secret, and would stage only corosync.conf.
        self.change(old, new, &[], &mut |group| {
            let has_all = shares.iter().all(|(peer, _)| group.has_peer(*peer));
            has_all
                .then_some(())
                .ok_or("quorate-member has restarted on a node; repeat the command".into())
        })
    }

    pub(crate) fn check_all_reachable(
        &self,
        nodes: &BTreeMap<NodeId, String>,
    ) -> Result<(), String> {
        let names = |missing: &dyn Fn(NodeId) -> bool| {
            let missing = nodes.iter().filter(|(id, _)| missing(**id));
            missing.map(|(_, name)| name.as_str()).collect::<Vec<_>>().join(", ")
        };
        let down = names(&|id| !self.has_node(id));
        if !down.is_empty() {
            return Err(format!(
                "cannot change corosync.conf on all nodes: {down} is not running. Run `systemctl \
                 start pacemaker` there. To remove nodes that are down instead, name all of them in \
                 `quorate cluster remove NODE...`"
            ));
        }
        let without_service = names(&|id| !self.has_participant(id));
        if !without_service.is_empty() {
            return Err(format!(
                "cannot change corosync.conf: quorate-member is not running on {without_service}. \
                 Run `systemctl enable --now quorate-member` there"
            ));
        }
        Ok(())
    }

    fn await_phase(&mut self, coordinator: &mut Coordinator) -> Result<(), String> {
        loop {
            let until = coordinator.next_deadline().map(|at| Instant::now() + at.since(now()));
            match self.next(until)? {
                Some(GroupEvent::Message(from, message)) => {
                    coordinator.handle_input(now(), CoordinatorInput::Message(from, message));
                }
                Some(GroupEvent::PeersLeft(peers)) => {
                    if let Some(lost) = peers.iter().find(|peer| !self.has_participant(peer.node)) {
                        coordinator.handle_input(now(), CoordinatorInput::NodeLeft(lost.node));
                    }
                }
                Some(GroupEvent::RingChanged) => {}
                None => coordinator.handle_timeout(now()),
            }
            match coordinator.poll_output() {
                Some(CoordinatorOutput::Aborted(reason)) => return Err(reason),
                Some(CoordinatorOutput::Agreed | CoordinatorOutput::Done) => return Ok(()),
                None => {}
            }
        }
    }
}

/// Makes corosync reload its configuration on all nodes.
pub(crate) fn reload() -> Result<(), String> {
    let mut cfg = Cfg::connect().map_err(corosync_error)?;
    retry(50, Duration::from_millis(100), || cfg.reload()).map_err(|error| {
        format!(
            "all nodes have the new corosync.conf, but reloading it failed: {error}; run \
             `corosync-cfgtool -R`"
        )
    })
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
