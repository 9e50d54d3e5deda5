//! A daemon's membership in its CPG group, without I/O. It turns deliveries and configuration
//! changes into events, and queues outgoing messages.
//!
//! Source: `spec/pacemaker-cluster.md` §1. [`Wire`](super::wire::Wire) does the I/O.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use xml::Element;

use super::message::{self, DropReason, Kind, To};
use super::peers::{PeerCache, PeerChange};

/// Limit on the messages sent per flush.
const BURST: usize = 200;

#[derive(Clone, PartialEq, Debug)]
pub enum Event {
    /// A message for us (our own broadcasts too). The element has `src` set to the sender's name.
    Message {
        from: NodeId,
        name: String,
        xml: Element,
    },
    Peer(PeerChange),
    /// The last event of a CPG configuration change, unless `Evicted` follows.
    Membership {
        /// Nodes whose daemon left the group.
        left: Vec<NodeId>,
    },
    /// An invalid message was dropped.
    Refused {
        from: NodeId,
        why: DropReason,
    },
    /// We are no longer a member of the group.
    Evicted,
}

/// The nodes that left, according to the first [`Event::Membership`] in `events`.
pub fn leaving(events: &[Event]) -> Vec<NodeId> {
    let left = events.iter().find_map(|event| match event {
        Event::Membership { left } => Some(left.clone()),
        _ => None,
    });
    left.unwrap_or_default()
}

/// A process in a CPG group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Address {
    pub node: NodeId,
    pub pid: u32,
}

#[derive(Debug)]
pub struct Group {
    own: Address,
    own_name: String,
    /// Names from corosync's nodelist.
    names: BTreeMap<NodeId, String>,
    peers: PeerCache,
    seq: u32,
    queue: VecDeque<Vec<u8>>,
    /// No sending before this time.
    hold_until: Option<Time>,
}

impl Group {
    /// A group that `own` is about to join. For `autoreap`, see [`PeerCache::new`].
    pub fn new(own: Address, own_name: &str, autoreap: bool) -> Group {
        let mut peers = PeerCache::new(autoreap);
        peers.ensure(own.node, Some(own_name));
        Group {
            own,
            own_name: own_name.to_owned(),
            names: BTreeMap::new(),
            peers,
            seq: 0,
            queue: VecDeque::new(),
            hold_until: None,
        }
    }

    pub fn own_id(&self) -> NodeId {
        self.own.node
    }

    pub fn own_name(&self) -> &str {
        &self.own_name
    }

    pub fn peers(&self) -> &PeerCache {
        &self.peers
    }

    /// For applying quorum notifications. Collect the resulting changes with
    /// [`take_peer_events`](Self::take_peer_events).
    pub fn peers_mut(&mut self) -> &mut PeerCache {
        &mut self.peers
    }

    pub fn set_names(&mut self, names: BTreeMap<NodeId, String>) {
        for (id, name) in &names {
            if self.peers.get(*id).is_some_and(|peer| peer.name.is_none()) {
                self.peers.ensure(*id, Some(name));
            }
        }
        self.names = names;
    }

    /// Removes matching inactive nodes from the peer cache and the names (`crm_node --remove`).
    pub fn forget(&mut self, id: Option<NodeId>, name: Option<&str>) {
        self.peers.forget(id, name);
        let peers = &self.peers;
        self.names.retain(|known, known_name| {
            let matches = match (id, name) {
                (Some(id), _) => id == *known,
                (None, Some(name)) => known_name.eq_ignore_ascii_case(name),
                (None, None) => false,
            };
            !matches || peers.get(*known).is_some()
        });
    }

    pub fn names(&self) -> &BTreeMap<NodeId, String> {
        &self.names
    }

    /// A node's name from the peer cache, or else from the nodelist.
    pub fn name_of(&self, id: NodeId) -> Option<&str> {
        self.peers
            .get(id)
            .and_then(|peer| peer.name.as_deref())
            .or_else(|| self.names.get(&id).map(String::as_str))
    }

    /// A node's id from the peer cache, or else from the nodelist.
    pub fn id_of(&self, name: &str) -> Option<NodeId> {
        let matches_name = |known: &str| known.eq_ignore_ascii_case(name);
        let known = self.peers.by_name(name).map(|peer| peer.id);
        known
            .or_else(|| self.names.iter().find(|(_, known)| matches_name(known)).map(|(id, _)| *id))
    }

    /// Takes the pending changes of the peer cache.
    pub fn take_peer_events(&mut self) -> Vec<Event> {
        self.peers.take_changes().into_iter().map(Event::Peer).collect()
    }

    /// Handles a message that CPG delivered.
    pub fn deliver(&mut self, from: NodeId, bytes: &[u8]) -> Vec<Event> {
        let decoded = match message::decode(bytes, from, self.own.node, &self.own_name) {
            Ok(decoded) => decoded,
            Err(DropReason::NotForUs) => return Vec::new(),
            Err(why) => return vec![Event::Refused { from, why }],
        };
        let claimed = Some(decoded.sender_name.as_str()).filter(|name| !name.is_empty());
        match claimed {
            Some(name) => self.peers.claim(from, name),
            None => _ = self.peers.ensure(from, self.names.get(&from).map(String::as_str)),
        }
        // The next group change would bring the old name back to a peer that was removed.
        if let (Some(listed), Some(name)) =
            (self.names.get_mut(&from), self.peers.get(from).and_then(|it| it.name.as_ref()))
            && claimed == Some(name)
        {
            listed.clone_from(name);
        }
        let mut events = self.take_peer_events();
        let name = match claimed {
            Some(name) => name.to_owned(),
            None => self.name_of(from).unwrap_or_default().to_owned(),
        };
        let mut xml = decoded.xml;
        xml.set("src", name.as_str());
        events.push(Event::Message { from, name, xml });
        events
    }

    /// Call before [`confchg`](Self::confchg) with the nodes that left the ring, not only the
    /// group.
    pub fn nodes_down(&mut self, nodes: &[NodeId]) {
        nodes.iter().for_each(|node| self.peers.note_down(*node));
    }

    /// Handles a CPG configuration change.
    pub fn confchg(&mut self, now: Time, members: &[Address], left: &[Address]) -> Vec<Event> {
        let mut gone = Vec::new();
        for entry in left {
            if self.peers.get(entry.node).is_some()
                && !members.iter().any(|member| member.node == entry.node)
            {
                gone.push(entry.node);
                self.peers.set_online(entry.node, false);
            }
        }
        for member in members {
            if member.node == self.own.node && member.pid != self.own.pid {
                continue;
            }
            let name = self.names.get(&member.node).cloned();
            self.peers.ensure(member.node, name.as_deref());
            self.peers.seen_in_group(now, member.node);
        }
        let mut events = self.take_peer_events();
        events.push(Event::Membership { left: gone });
        if !members.iter().any(|member| member.node == self.own.node) {
            events.push(Event::Evicted);
        }
        events
    }

    /// Queues a message.
    pub fn send(&mut self, to: &To, kind: Kind, xml: &Element) {
        self.seq = self.seq.wrapping_add(1);
        let bytes = message::encode(self.seq, self.own.pid, &self.own_name, kind, to, xml);
        self.queue.push_back(bytes);
    }

    /// Queues a message for the named node, or for all nodes.
    pub fn send_to(&mut self, node: Option<&str>, kind: Kind, xml: &Element) {
        let to = node.map_or(To::All, |name| {
            // The id is unknown until the peer's daemon is seen. With id 0, receivers match by name.
            let id = self.peers.by_name(name).map_or(NodeId(0), |peer| peer.id);
            To::Node { id, name: name.to_owned() }
        });
        self.send(&to, kind, xml);
    }

    /// Sends queued messages until corosync is busy, which `send` reports by returning false.
    pub fn flush(&mut self, now: Time, mut send: impl FnMut(&[u8]) -> bool) {
        if self.hold_until.is_some_and(|until| now < until) {
            return;
        }
        self.hold_until = None;
        let mut n_sent = 0;
        while let Some(bytes) = self.queue.front() {
            if n_sent == BURST {
                self.hold_until = Some(now + Duration::from_millis(100));
                return;
            }
            if !send(bytes) {
                // Corosync is busy: wait 200 ms plus 10 ms per queued message, at most 1 s.
                let wait = (200 + 10 * self.queue.len() as u64).min(1000);
                self.hold_until = Some(now + Duration::from_millis(wait));
                return;
            }
            self.queue.pop_front();
            n_sent += 1;
        }
    }

    /// When to call [`flush`](Self::flush) again.
    pub fn next_deadline(&self) -> Option<Time> {
        if self.queue.is_empty() { None } else { self.hold_until }
    }

    pub fn n_queued(&self) -> usize {
        self.queue.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Address = Address { node: NodeId(1), pid: 10 };
    const B: Address = Address { node: NodeId(2), pid: 20 };

    fn group() -> Group {
        Group::new(A, "a", true)
    }

    #[test]
    fn messages_reach_the_peer() {
        let mut a = group();
        let mut b = Group::new(B, "b", true);
        let xml = xml::parse("<x src='forged'/>").unwrap();
        a.send(&To::All, Kind::Attrd, &xml);
        let mut wire = Vec::new();
        a.flush(Time::ZERO, |bytes| {
            wire.push(bytes.to_vec());
            true
        });
        let events = b.deliver(A.node, &wire[0]);
        let Some(Event::Message { name, xml, .. }) = events.last() else { panic!("{events:?}") };
        assert_eq!((name.as_str(), xml.get("src")), ("a", Some("a")));
        assert_eq!(b.peers().by_name("a").map(|peer| peer.id), Some(A.node));
    }

    #[test]
    fn a_node_is_gone_when_its_last_process_left() {
        let mut a = group();
        let twin = Address { pid: 21, ..B };
        a.confchg(Time::ZERO, &[A, B, twin], &[]);
        assert!(
            a.confchg(Time::ZERO, &[A, twin], &[B]).contains(&Event::Membership { left: vec![] })
        );
        let events = a.confchg(Time::ZERO, &[A], &[twin]);
        assert!(events.contains(&Event::Membership { left: vec![B.node] }), "{events:?}");
        assert!(a.confchg(Time::ZERO, &[B], &[A]).contains(&Event::Evicted));
    }

    #[test]
    fn removed_nodes_lose_their_names() {
        let mut a = group();
        a.confchg(Time::ZERO, &[A, B], &[]);
        a.set_names([(A.node, "a".into()), (B.node, "b".into()), (NodeId(3), "c".into())].into());
        a.forget(None, Some("C"));
        a.forget(Some(B.node), None);
        // An active node is kept.
        assert_eq!(a.names().keys().copied().collect::<Vec<_>>(), [A.node, B.node]);
    }

    #[test]
    fn sending_is_retried_when_corosync_is_busy() {
        let mut a = group();
        for _ in 0..3 {
            a.send(&To::All, Kind::Attrd, &Element::new("x"));
        }
        let mut budget = 1;
        a.flush(Time::ZERO, |_| {
            budget -= 1;
            budget >= 0
        });
        assert_eq!(a.n_queued(), 2);
        assert_eq!(a.next_deadline(), Some(Time::from_millis(220)));
        a.flush(Time::from_millis(219), |_| panic!("too early"));
        a.flush(Time::from_millis(220), |_| true);
        assert_eq!((a.n_queued(), a.next_deadline()), (0, None));
    }
}
