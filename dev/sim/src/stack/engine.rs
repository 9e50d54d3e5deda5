//! A model of corosync as the daemons see it: groups, agreed order and membership. The real
//! votequorum decides the quorum.
//!
//! [`crate::world`] tests the real ring. This one is ideal, so any failure is a bug in the daemons.
//! It gives corosync's guarantees: messages and membership changes are totally ordered, and quorum
//! clients are notified of a change before any message sent after it.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use base::NodeId;
use corosync::vqsim::world::World as Votes;
use pacemaker::cluster::group::Address;
use rand::RngExt;
use rand::rngs::StdRng;

use crate::engine::{conf_text, map_of};

/// A daemon that has a CPG group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Daemon {
    Based,
    Attrd,
    Controld,
    Fenced,
}

impl Daemon {
    pub(crate) const ALL: [Daemon; 4] =
        [Daemon::Based, Daemon::Attrd, Daemon::Controld, Daemon::Fenced];
}

/// A daemon's request to CPG.
#[derive(Debug)]
pub(crate) enum CpgRequest {
    Join,
    Leave,
    Message(Vec<u8>),
}

/// An event from corosync.
#[derive(Clone, Debug)]
pub(crate) enum EngineEvent {
    Message {
        from: NodeId,
        bytes: Rc<[u8]>,
    },
    /// The group changed.
    Group {
        members: Vec<Address>,
        left: Vec<Address>,
        /// Nodes that left the ring, not only the group.
        down: Vec<NodeId>,
    },
    /// CPG reports the members of a new ring.
    Ring(Vec<NodeId>),
    /// The membership changed.
    Quorum {
        quorate: bool,
        ring: u64,
        members: Vec<NodeId>,
    },
}

/// A host index and a daemon on that host.
pub(super) type Listener = (usize, Daemon);

/// The corosync state of all hosts.
pub(super) struct Engine {
    /// Each host's partition; `None` if it is powered off.
    partition: Vec<Option<usize>>,
    /// Each host's ring sequence number.
    ring: Vec<u64>,
    /// The highest ring sequence number so far. Each new ring adds 4.
    next_ring: u64,
    /// The PID of each daemon that has joined its group.
    joined: BTreeMap<Listener, u32>,
    /// The member list last delivered to each daemon.
    seen: BTreeMap<Listener, Vec<Address>>,
    /// Each daemon's unprocessed requests, with the PID that sent them.
    requests: BTreeMap<Listener, VecDeque<(u32, CpgRequest)>>,
    votes: Votes,
}

/// A host's node id.
pub(crate) fn id_of(host: usize) -> NodeId {
    NodeId(host as u32 + 1)
}

impl Engine {
    pub(super) fn new(hosts: usize, two_node: bool) -> Engine {
        let conf = conf_text(hosts, "", if two_node { "two_node: 1" } else { "" });
        Engine {
            partition: vec![None; hosts],
            ring: vec![0; hosts],
            next_ring: 4,
            joined: BTreeMap::new(),
            seen: BTreeMap::new(),
            requests: BTreeMap::new(),
            votes: Votes::new(map_of(conf.as_bytes())),
        }
    }

    pub(super) fn is_on(&self, host: usize) -> bool {
        self.partition[host].is_some()
    }

    /// The host's partition; `None` if it is powered off.
    pub(super) fn partition_of(&self, host: usize) -> Option<usize> {
        self.partition[host]
    }

    /// The hosts in the same partition as `host`, including itself.
    fn members(&self, host: usize) -> Vec<usize> {
        (0..self.partition.len())
            .filter(|other| self.is_on(*other) && self.partition[*other] == self.partition[host])
            .collect()
    }

    /// The current quorum notification for a host.
    pub(super) fn quorum(&self, host: usize) -> EngineEvent {
        EngineEvent::Quorum {
            quorate: self.is_quorate(host),
            ring: self.ring[host],
            members: self.members(host).into_iter().map(id_of).collect(),
        }
    }

    /// Whether the host's partition has quorum.
    pub(super) fn is_quorate(&self, host: usize) -> bool {
        self.votes.is_quorate(id_of(host).0)
    }

    fn count_votes(&mut self) {
        for (id, partition) in (1..).zip(&self.partition) {
            match partition.map(|it| it as u32) {
                None => self.votes.stop(id),
                Some(partition) if self.votes.is_up(id) => self.votes.move_node(id, partition),
                Some(partition) => {
                    self.votes.start(id, partition).expect("the generated quorum section is valid")
                }
            }
        }
        self.votes.form();
    }

    pub(super) fn post(&mut self, who: Listener, pid: u32, post: CpgRequest) {
        self.requests.entry(who).or_default().push_back((pid, post));
    }

    pub(super) fn has_requests(&self) -> bool {
        self.requests.values().any(|queue| !queue.is_empty())
    }

    /// Processes the next request of a random daemon, and returns the resulting events.
    pub(super) fn process_next_request(
        &mut self,
        random: &mut StdRng,
    ) -> Vec<(Listener, EngineEvent)> {
        let waiting: Vec<Listener> = self
            .requests
            .iter()
            .filter(|((host, _), queue)| self.is_on(*host) && !queue.is_empty())
            .map(|(who, _)| *who)
            .collect();
        if waiting.is_empty() {
            return Vec::new();
        }
        let who = waiting[random.random_range(0..waiting.len())];
        let Some((pid, post)) = self.requests.get_mut(&who).and_then(VecDeque::pop_front) else {
            return Vec::new();
        };
        match post {
            CpgRequest::Join => {
                self.joined.insert(who, pid);
                self.group_changes(None)
            }
            CpgRequest::Leave => {
                self.forget(who);
                self.group_changes(None)
            }
            CpgRequest::Message(_) if self.joined.get(&who) != Some(&pid) => Vec::new(),
            CpgRequest::Message(bytes) => {
                let bytes: Rc<[u8]> = bytes.into();
                let from = id_of(who.0);
                self.members(who.0)
                    .into_iter()
                    .map(|host| (host, who.1))
                    .filter(|listener| self.joined.contains_key(listener))
                    .map(|listener| (listener, EngineEvent::Message { from, bytes: bytes.clone() }))
                    .collect()
            }
        }
    }

    fn forget(&mut self, who: Listener) {
        self.joined.remove(&who);
        self.seen.remove(&who);
    }

    /// Removes a dead daemon from its group.
    pub(super) fn died(&mut self, who: Listener) -> Vec<(Listener, EngineEvent)> {
        self.requests.remove(&who);
        self.forget(who);
        self.group_changes(None)
    }

    /// Resets a host within the token timeout. A new ring forms with the same members, but the
    /// host's daemons have left their groups.
    pub(super) fn reset(&mut self, host: usize, tracking: &[bool]) -> Vec<(Listener, EngineEvent)> {
        for daemon in Daemon::ALL {
            self.requests.remove(&(host, daemon));
            self.forget((host, daemon));
        }
        let mut events = self.group_changes(Some(host));
        self.next_ring += 4;
        for other in self.members(host) {
            self.ring[other] = self.next_ring;
            if other != host && tracking[other] {
                events.push(((other, Daemon::Controld), self.quorum(other)));
            }
        }
        events
    }

    /// Assigns new partitions; `None` means powered off. Only hosts whose entry in `tracking` is
    /// true get quorum notifications.
    pub(super) fn repartition(
        &mut self,
        partition: Vec<Option<usize>>,
        tracking: &[bool],
    ) -> Vec<(Listener, EngineEvent)> {
        let before: Vec<Vec<usize>> = (0..partition.len()).map(|host| self.members(host)).collect();
        let was_on: Vec<bool> = (0..partition.len()).map(|host| self.is_on(host)).collect();
        self.partition = partition;
        self.count_votes();
        for host in 0..self.partition.len() {
            if !self.is_on(host) {
                for daemon in Daemon::ALL {
                    self.requests.remove(&(host, daemon));
                    self.forget((host, daemon));
                }
            }
        }
        let mut rings: BTreeMap<Vec<usize>, u64> = BTreeMap::new();
        let mut events = self.group_changes(None);
        for host in 0..self.partition.len() {
            let members = self.members(host);
            if !self.is_on(host) || was_on[host] && members == before[host] {
                continue;
            }
            let next = &mut self.next_ring;
            self.ring[host] = *rings.entry(members).or_insert_with(|| {
                *next += 4;
                *next
            });
            if tracking[host] {
                events.push(((host, Daemon::Controld), self.quorum(host)));
            }
        }
        events
    }

    /// Returns the pending configuration changes for all group members, leaves before joins.
    /// `reset` is a host that left the ring and has rejoined.
    fn group_changes(&mut self, reset: Option<usize>) -> Vec<(Listener, EngineEvent)> {
        let mut events = Vec::new();
        let listeners: Vec<Listener> = self.joined.keys().copied().collect();
        for listener in listeners {
            let members: Vec<Address> = self
                .members(listener.0)
                .into_iter()
                .filter_map(|host| {
                    let pid = *self.joined.get(&(host, listener.1))?;
                    Some(Address { node: id_of(host), pid })
                })
                .collect();
            let before = self.seen.insert(listener, members.clone()).unwrap_or_default();
            if before == members {
                continue;
            }
            let (stay, left): (Vec<Address>, Vec<Address>) =
                before.into_iter().partition(|member| members.contains(member));
            if !left.is_empty() {
                let here: Vec<NodeId> = (self.members(listener.0).into_iter())
                    .filter(|host| Some(*host) != reset)
                    .map(id_of)
                    .collect();
                let nodes = left.iter().map(|member| member.node);
                let down = nodes.filter(|node| !here.contains(node)).collect();
                events.push((listener, EngineEvent::Group { members: stay.clone(), left, down }));
            }
            if stay.len() < members.len() {
                let (left, down) = (Vec::new(), Vec::new());
                events.push((listener, EngineEvent::Group { members, left, down }));
            }
        }
        events
    }
}
