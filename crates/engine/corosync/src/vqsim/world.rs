//! The simulated cluster of `corosync-vqsim`: one engine per node, without a network. Each
//! partition is one ring, and each change is fully processed before the next.

use std::collections::{BTreeMap, VecDeque};

use base::log::Priority;
use base::{NodeId, Time};

use crate::cmap::{Map, Value};
use crate::engine::{
    Admission, ConnId, Engine, Input, Membership, NoEnvironment, Output, ServiceId,
};
use crate::ring::RingId;
use crate::wire::Message;

/// The quorum device's name and client connection.
const DEVICE: &[u8] = b"vqsim";
const DEVICE_CLIENT: ConnId = ConnId(1);
/// The quorum device's requests to votequorum, as id and size in bytes. Source:
/// `spec/corosync-services.md` §9.8.
const REGISTER: (i32, usize) = (5, 272);
const UNREGISTER: (i32, usize) = (6, 272);
const POLL: (i32, usize) = (8, 296);

struct Node {
    id: NodeId,
    partition: u32,
    engine: Engine,
    ring: RingId,
    members: Vec<NodeId>,
    has_device: bool,
}

/// The nodes that are up.
pub struct World {
    map: Map,
    nodes: Vec<Node>,
    /// The last ring sequence number of each partition.
    seqs: BTreeMap<u32, u64>,
    now: Time,
    /// Configuration errors that have already been printed.
    errors: Vec<String>,
}

impl World {
    /// Creates a simulation with no running nodes from a configuration.
    pub fn new(mut map: Map) -> World {
        map.put("quorum.provider", "corosync_votequorum".into());
        let (nodes, seqs) = (Vec::new(), BTreeMap::new());
        World { map, nodes, seqs, now: Time::ZERO, errors: Vec::new() }
    }

    /// The id and position of each nodelist entry.
    pub(super) fn listed(&self) -> Vec<(u32, u32)> {
        let entries = self.map.iter("nodelist.node.").filter_map(|(key, value)| {
            let (position, name) = key["nodelist.node.".len()..].split_once('.')?;
            match value {
                Value::U32(id) if name == "nodeid" => Some((*id, position.parse().ok()?)),
                _ => None,
            }
        });
        let mut nodes: Vec<(u32, u32)> = entries.collect();
        nodes.sort_unstable();
        nodes
    }

    pub fn is_up(&self, id: u32) -> bool {
        self.nodes.iter().any(|node| node.id.0 == id)
    }

    pub fn is_quorate(&self, id: u32) -> bool {
        self.nodes.iter().any(|node| node.id.0 == id && node.engine.is_quorate())
    }

    /// Starts a node. It joins a ring at the next [`form`](Self::form).
    pub fn start(&mut self, id: u32, partition: u32) -> Result<(), String> {
        if let Some(node) = self.nodes.iter().find(|node| node.id.0 == id) {
            return Err(format!("nodeid {id} already exists in partition {}", node.partition));
        }
        let listed = self.listed();
        // A node that is not in the list has the votes of the first one.
        let position = listed.iter().find(|node| node.0 == id).or(listed.first());
        let mut map = self.map.clone();
        map.put("nodelist.local_node_pos", Value::U32(position.map_or(0, |node| node.1)));
        let id = NodeId(id);
        let mut engine = Engine::new(id, map);
        engine.load(self.now, 0).map_err(|error| error.reason)?;
        let (ring, members) = (RingId::default(), Vec::new());
        self.nodes.push(Node { id, partition, engine, ring, members, has_device: false });
        self.nodes.sort_by_key(|node| node.id);
        Ok(())
    }

    /// Shuts a node down cleanly.
    pub fn stop(&mut self, id: u32) {
        let now = self.now;
        if let Some(node) = self.nodes.iter_mut().find(|node| node.id.0 == id) {
            node.engine.handle_input(now, Input::Exit);
        }
        self.run();
        self.nodes.retain(|node| node.id.0 != id);
    }

    pub fn move_node(&mut self, id: u32, partition: u32) {
        for node in self.nodes.iter_mut().filter(|node| node.id.0 == id) {
            node.partition = partition;
        }
    }

    /// Merges the listed partitions into the first.
    pub(super) fn join(&mut self, partitions: &[u32]) {
        for node in self.nodes.iter_mut().filter(|node| partitions.contains(&node.partition)) {
            node.partition = partitions[0];
        }
    }

    /// Forms a new ring in each partition whose membership has changed.
    pub fn form(&mut self) {
        let mut rings: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
        for node in &self.nodes {
            rings.entry(node.partition).or_default().push(node.id);
        }
        let is_unchanged = |node: &Node| node.members == rings[&node.partition];
        let changed: Vec<u32> = self
            .nodes
            .iter()
            .filter(|node| !is_unchanged(node))
            .map(|node| node.partition)
            .collect();
        rings.retain(|partition, _| changed.contains(partition));
        let before: BTreeMap<NodeId, RingId> =
            self.nodes.iter().map(|node| (node.id, node.ring)).collect();
        for (partition, members) in &rings {
            let seq = self.seqs.entry(*partition).or_default();
            // As in Totem, each new ring adds 4.
            *seq += 4;
            let ring = RingId { rep: members[0], seq: *seq };
            for node in self.nodes.iter_mut().filter(|node| node.partition == *partition) {
                node.enter_ring(self.now, ring, members, &before);
            }
        }
        self.run();
    }

    pub(super) fn advance(&mut self, now: Time) {
        self.now = now;
        for node in &mut self.nodes {
            node.engine.handle_timeout(now);
        }
        self.run();
    }

    /// Turns the quorum device's vote for a node on or off.
    pub(super) fn set_device(&mut self, id: u32, wanted: bool) {
        let now = self.now;
        for node in self.nodes.iter_mut().filter(|node| node.id.0 == id) {
            if node.has_device != wanted {
                node.has_device = wanted;
                let input = Input::Connect { conn: DEVICE_CLIENT, service: ServiceId::Votequorum };
                node.engine.handle_input(now, input);
                node.send_device_request(now, if wanted { REGISTER } else { UNREGISTER });
            }
        }
        self.run();
    }

    /// Delivers all pending messages and device votes.
    fn run(&mut self) {
        self.deliver();
        for node in self.nodes.iter_mut().filter(|node| node.has_device) {
            node.send_device_request(self.now, POLL);
        }
        self.deliver();
    }

    fn deliver(&mut self) {
        let mut queue = VecDeque::new();
        loop {
            for node in &mut self.nodes {
                while let Some(output) = node.engine.poll_output() {
                    match output {
                        Output::Send { group, payload } => {
                            queue.push_back((node.id, node.ring, group, payload));
                        }
                        Output::Log { priority: Priority::Crit, text, .. }
                            if !self.errors.contains(&text) =>
                        {
                            eprintln!("{text}");
                            self.errors.push(text);
                        }
                        _ => {}
                    }
                }
            }
            let Some((from, ring, group, payload)) = queue.pop_front() else { return };
            for node in self.nodes.iter_mut().filter(|node| node.ring == ring) {
                let input = Input::Delivery { from, group, payload: &payload, swapped: false };
                node.engine.handle_input(self.now, input);
            }
        }
    }

    /// The inquorate nodes, provided that some partition is quorate.
    pub(super) fn to_fence(&self) -> Vec<u32> {
        let (quorate, inquorate): (Vec<&Node>, Vec<&Node>) =
            self.nodes.iter().partition(|node| node.engine.is_quorate());
        if quorate.is_empty() {
            Vec::new()
        } else {
            inquorate.iter().map(|node| node.id.0).collect()
        }
    }

    /// The partition of a node that is up.
    pub(super) fn partition(&self, id: u32) -> Option<u32> {
        self.nodes.iter().find(|node| node.id.0 == id).map(|node| node.partition)
    }

    /// A line for each node, by partition.
    pub(super) fn show(&self) -> String {
        let mut nodes: Vec<&Node> = self.nodes.iter().collect();
        nodes.sort_by_key(|node| (node.partition, node.id));
        let line = |node: &&Node| {
            let members: Vec<String> = node.members.iter().map(ToString::to_string).collect();
            let quorate = u8::from(node.engine.is_quorate());
            let (partition, id, ring) = (node.partition, node.id, node.ring);
            format!("{partition}:{id}: q={quorate} ring=[{ring}] nodes=[{}]\n", members.join(" "))
        };
        nodes.iter().map(line).collect()
    }
}

impl Node {
    /// Reports a new ring to this node's engine. `before` has each node's previous ring.
    fn enter_ring(
        &mut self,
        now: Time,
        ring: RingId,
        members: &[NodeId],
        before: &BTreeMap<NodeId, RingId>,
    ) {
        let old = std::mem::replace(&mut self.members, members.to_vec());
        let shared_old_ring =
            |node: &&NodeId| old.contains(node) && before[*node] == before[&self.id];
        let survivors: Vec<NodeId> = members.iter().filter(shared_old_ring).copied().collect();
        self.ring = ring;
        for change in Membership::changes(ring, &old, &survivors, members) {
            let input = Input::Membership { change: &change, ip_text: &|_| String::new() };
            self.engine.handle_input(now, input);
        }
    }

    /// Sends a request to the engine as the quorum device's client.
    fn send_device_request(&mut self, now: Time, (id, size): (i32, usize)) {
        let mut request = Message::request(id, size);
        request.put(16, DEVICE);
        if (id, size) == POLL {
            // Cast the vote (offset 272) for the current ring id (280 and 288).
            request.put_u32(272, 1);
            request.put_u32(280, self.ring.rep.0);
            request.put_u64(288, self.ring.seq);
        }
        let bytes = request.into_bytes();
        let input = Input::Request {
            env: &NoEnvironment,
            conn: DEVICE_CLIENT,
            bytes: &bytes,
            admission: Admission::Room,
        };
        self.engine.handle_input(now, input);
    }
}
