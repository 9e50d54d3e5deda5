//! Runs the engine's services on a simulated ring. It mirrors `corosync::daemon`, which does the
//! real daemon's I/O.

use std::collections::{BTreeMap, VecDeque};

use base::log::Priority;
use base::{NodeId, Time};
use corosync::engine::{
    Admission, ConnId, Engine, GROUP_SERVICES, GROUP_SYNC, Input, Membership, NoEnvironment,
    Output, ServiceId,
};
use corosync_conf::cmap::{Map, Value};
use corosync_conf::machine::Machine;
use corosync_conf::parse::{Parsed, parse};
use totem::{ConfigKind, Guarantee, Srp};

/// A `corosync.conf` for the nodes n1, n2 and so on, with more lines for two of its sections.
pub(crate) fn conf_text(nodes: usize, totem: &str, quorum: &str) -> String {
    let node = |id| format!("node {{\nnodeid: {id}\nname: n{id}\nring0_addr: 10.0.0.{id}\n}}\n");
    let nodes: String = (1..=nodes).map(node).collect();
    format!(
        "totem {{\nversion: 2\ncluster_name: simulated\n{totem}\n}}\n\
         quorum {{\nprovider: corosync_votequorum\n{quorum}\n}}\nnodelist {{\n{nodes}}}\n"
    )
}

pub(crate) fn parsed(conf: &[u8]) -> Parsed {
    let mut parsed = Parsed::default();
    parse("corosync.conf", conf, &Machine, &mut parsed).expect("the generated file is valid");
    parsed
}

pub(crate) fn map_of(conf: &[u8]) -> Map {
    let mut map = Map::new();
    parsed(conf).keys.into_iter().for_each(|(key, value)| map.put(&key, value));
    map
}

pub(crate) struct Services {
    pub core: Engine,
    /// Messages that the ring's queue has not taken yet.
    overflow: VecDeque<(&'static [u8], Vec<u8>)>,
    /// Requests that wait for the end of a synchronization. `None` is a disconnection.
    parked: VecDeque<(ConnId, Option<Vec<u8>>)>,
    last_conn: u64,
    /// The last response on each connection.
    pub responses: BTreeMap<ConnId, Vec<u8>>,
    /// The events that the clients have yet to receive.
    pub events: Vec<(ConnId, Vec<u8>)>,
    /// The steps of a reload, which need the files and the transport.
    pub reloads: VecDeque<Output>,
    pub has_exited: bool,
}

impl std::fmt::Debug for Services {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Services").field("members", &self.core.members()).finish_non_exhaustive()
    }
}

impl Services {
    pub fn new(now: Time, me: NodeId, mut map: Map) -> Services {
        map.put("nodelist.local_node_pos", Value::U32(me.0 - 1));
        let mut core = Engine::new(me, map);
        core.load(now, 0).expect("the generated quorum section is valid");
        Services {
            core,
            overflow: VecDeque::new(),
            parked: VecDeque::new(),
            last_conn: 0,
            responses: BTreeMap::new(),
            events: Vec::new(),
            reloads: VecDeque::new(),
            has_exited: false,
        }
    }

    pub fn connect(&mut self, now: Time, service: ServiceId) -> ConnId {
        self.last_conn += 1;
        let conn = ConnId(self.last_conn);
        self.core.handle_input(now, Input::Connect { conn, service });
        conn
    }

    pub fn disconnect(&mut self, conn: ConnId) {
        self.parked.push_back((conn, None));
    }

    /// Queues a request that needs the ring.
    pub fn send(&mut self, conn: ConnId, bytes: Vec<u8>) {
        self.parked.push_back((conn, Some(bytes)));
    }

    /// Passes on a request that the engine serves at any time.
    pub fn request(&mut self, now: Time, conn: ConnId, bytes: &[u8]) {
        let input = Input::Request { env: &NoEnvironment, conn, bytes, admission: Admission::Room };
        self.core.handle_input(now, input);
    }

    pub fn on_ring_output(&mut self, now: Time, output: &totem::Output) {
        match output {
            totem::Output::Deliver(it) => {
                for group in [GROUP_SERVICES, GROUP_SYNC] {
                    if it.groups.contains(group) {
                        let (from, payload) = (it.from, &it.payload);
                        let input = Input::Delivery { from, group, payload, swapped: false };
                        self.core.handle_input(now, input);
                    }
                }
            }
            totem::Output::Config(it) => {
                let change = &Membership {
                    ring: it.ring_id,
                    members: it.members.clone(),
                    left: it.left.clone(),
                    joined: it.joined.clone(),
                    is_transitional: it.kind == ConfigKind::Transitional,
                };
                self.core
                    .handle_input(now, Input::Membership { change, ip_text: &|_| String::new() });
            }
            _ => {}
        }
    }

    /// Performs the engine's outputs.
    pub fn drain(&mut self, now: Time, ring: &mut Srp, verbose: bool) {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Send { group, payload } => self.overflow.push_back((group, payload)),
                Output::Respond { conn, bytes } => _ = self.responses.insert(conn, bytes),
                Output::Notify { conn, bytes } => self.events.push((conn, bytes)),
                Output::ReadConfig | Output::Crypto(_) => self.reloads.push_back(output),
                Output::SyncComplete => ring.trans_ack(now),
                Output::Shutdown | Output::Exit { .. } => self.has_exited = true,
                Output::Log { priority: Priority::Notice, subsys: "QUORUM", text } if verbose => {
                    crate::log(now, format_args!("n{}: corosync: {text}", ring.me()));
                }
                _ => {}
            }
            self.flush(now, ring);
        }
        self.flush(now, ring);
    }

    fn flush(&mut self, now: Time, ring: &mut Srp) {
        while let Some((group, payload)) = self.overflow.front_mut()
            && let totem::Admission::Room(_) =
                ring.multicast(now, Guarantee::Agreed, group, payload)
        {
            self.overflow.pop_front();
        }
    }

    /// Passes the next parked request to the engine. Returns false if there is none, or no room.
    pub fn serve_next(&mut self, now: Time) -> bool {
        if self.core.is_syncing() || !self.overflow.is_empty() {
            return false;
        }
        match self.parked.pop_front() {
            Some((conn, Some(bytes))) => self.request(now, conn, &bytes),
            Some((conn, None)) => self.core.handle_input(now, Input::Disconnect(conn)),
            None => return false,
        }
        true
    }
}
