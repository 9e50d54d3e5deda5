//! Fuzzes engines on a fake ring with arbitrary client requests, membership changes and forged peer
//! messages.
//!
//! Invariants: a request gets at most one response (exactly one for `cmap` and `quorum`), every
//! message has a correct length field, and disconnected clients leave no state behind.
#![no_main]

mod script;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::Duration;

use base::{NodeId, Time};
use corosync::cmap::{Map, Value};
use corosync::engine::{
    Admission, ConnId, Engine, Environment, GROUP_SERVICES, GROUP_SYNC, GROUP_YKD, Input,
    LinkStatus, Membership, NodeStatus, Output, Sample, ServiceId,
};
use corosync::ring::RingId;
use corosync::wire::{Fields, Message};
use libfuzzer_sys::fuzz_target;
use script::Script;

const NODES: u32 = 3;
const CONNS: u64 = 6;
const DELIVERIES_MAX: usize = 6000;
const SERVICES: [ServiceId; 5] =
    [ServiceId::Cmap, ServiceId::Cfg, ServiceId::Cpg, ServiceId::Quorum, ServiceId::Votequorum];
const GROUPS: [&[u8]; 4] = [b"crmd", b"a", b"", b"\0\xff"];
/// Mostly keys whose changes have side effects.
const KEYS: [&str; 24] = [
    "quorum.expected_votes",
    "quorum.two_node",
    "quorum.wait_for_all",
    "quorum.cancel_wait_for_all",
    "quorum.device.votes",
    "quorum.device.model",
    "quorum.device.timeout",
    "nodelist.node.1.quorum_votes",
    "totem.config_version",
    "totem.token",
    "logging.debug",
    "runtime.force_gather",
    "runtime.blackbox.dump_state",
    "resources.system.memory_used.max",
    "resources.system.memory_used.poll_period",
    "resources.system.load_15min.max",
    "resources.process.x.recovery",
    "resources.process.x.poll_period",
    "resources.process.x.last_updated",
    "resources.process.x.state",
    "resources.watchdog_timeout",
    "cfg.shutdown_timeout",
    "stats.clear.all",
    "my.own",
];
const WORDS: [&str; 10] =
    ["yes", "no", "", "0", "1", "running", "failed", "reboot", "shutdown", "99999999999999999999"];

struct FakeEnvironment;

impl Environment for FakeEnvironment {
    fn is_root(&self, conn: ConnId) -> bool {
        conn.0 & 1 == 0
    }
    fn stats(&self) -> Vec<(String, Value)> {
        vec![("stats.srp.mcast_tx".into(), Value::U64(7))]
    }
    fn clear_stats(&self, _: &str) {}
    fn node_status(&self, node: NodeId) -> Option<NodeStatus> {
        let links = vec![LinkStatus { source: "é".repeat(200), ..LinkStatus::default() }];
        (node.0 < 10).then_some(NodeStatus { is_reachable: true, links })
    }
    fn addresses(&self, node: NodeId) -> Vec<IpAddr> {
        if node.0 < 10 { vec![IpAddr::from([10, 0, 0, node.0 as u8])] } else { Vec::new() }
    }
    fn links(&self) -> Vec<(String, String)> {
        vec![("0 10.0.0.1".into(), "OK".into())]
    }
}

struct World {
    now: Time,
    engines: Vec<Engine>,
    /// The members of each partition.
    parts: Vec<Vec<NodeId>>,
    seq: u64,
    /// Undelivered messages: the sender's node id, the group and the payload.
    queue: VecDeque<(u32, &'static [u8], Vec<u8>)>,
    /// The service of each connection, per node.
    clients: Vec<[Option<ServiceId>; CONNS as usize]>,
    replies: usize,
    deliveries: usize,
    /// A peer message was forged, so the nodes need not agree any more.
    is_forged: bool,
}

fn value(script: &mut Script<'_>) -> Value {
    let number = script.number();
    match script.below(7) {
        0 | 1 => Value::U32(number),
        2 => Value::U8(number as u8),
        3 => Value::U64(u64::from(number) << script.below(33)),
        4 => Value::I32(number as i32),
        5 => Value::F64(f64::from_bits(u64::from(number) << 32)),
        _ => script.pick(&WORDS).into(),
    }
}

impl World {
    fn new(script: &mut Script<'_>) -> World {
        let options = script.byte();
        let engine = |id: u32| {
            let mut map = Map::new();
            let provider =
                if options & 0xc0 == 0xc0 { "corosync_ykd" } else { "corosync_votequorum" };
            map.put("quorum.provider", provider.into());
            for node in 0..NODES {
                map.put(&format!("nodelist.node.{node}.nodeid"), Value::U32(node + 1));
            }
            map.put("nodelist.local_node_pos", Value::U32(id - 1));
            for (bit, key) in
                ["wait_for_all", "last_man_standing", "auto_tie_breaker", "allow_downscale"]
                    .iter()
                    .enumerate()
            {
                if options >> bit & 1 == 1 {
                    map.put(&format!("quorum.{key}"), Value::U8(1));
                }
            }
            let mut engine = Engine::new(NodeId(id), map);
            // Some of these settings exclude each other.
            engine.load(Time::ZERO, 0).ok().map(|()| engine)
        };
        let engines: Vec<Engine> = (1..=NODES).filter_map(engine).collect();
        let mut world = World {
            now: Time::from_millis(1),
            clients: vec![[None; CONNS as usize]; engines.len()],
            engines,
            parts: Vec::new(),
            seq: 4,
            queue: VecDeque::new(),
            replies: 0,
            deliveries: 0,
            is_forged: false,
        };
        if !world.engines.is_empty() {
            world.form(&[&[1, 2, 3]]);
        }
        world
    }

    /// Forms one new ring for each list of node ids.
    fn form(&mut self, rings: &[&[u32]]) {
        self.seq += 4;
        let old = std::mem::take(&mut self.parts);
        for ring in rings {
            let members: Vec<NodeId> = ring.iter().copied().map(NodeId).collect();
            let id = RingId { rep: members[0], seq: self.seq };
            for node in &members {
                let before = old.iter().find(|part| part.contains(node));
                let before = before.cloned().unwrap_or_default();
                let survivors: Vec<NodeId> =
                    before.iter().filter(|old| members.contains(old)).copied().collect();
                let engine = &mut self.engines[node.0 as usize - 1];
                for change in Membership::changes(id, &before, &survivors, &members) {
                    let input =
                        Input::Membership { change: &change, ip_text: &|node| node.to_string() };
                    engine.handle_input(self.now, input);
                }
            }
            self.parts.push(members);
        }
        self.run(usize::MAX);
    }

    /// Delivers up to `most` messages.
    fn run(&mut self, most: usize) {
        for _ in 0..most {
            for at in 0..self.engines.len() {
                while let Some(output) = self.engines[at].poll_output() {
                    match output {
                        Output::Send { group, payload } => {
                            self.queue.push_back((at as u32 + 1, group, payload));
                        }
                        Output::Respond { bytes, .. } => {
                            self.replies += 1;
                            check(&bytes);
                        }
                        Output::Notify { bytes, .. } => check(&bytes),
                        Output::ReadStats => {
                            self.engines[at].handle_input(self.now, Input::Stats(&FakeEnvironment))
                        }
                        Output::ReadLoad => {
                            let memory_used = (self.now.since(Time::ZERO).as_millis() % 101) as u32;
                            let sample = Sample { memory_used, load_15min: 3.0 };
                            self.engines[at].handle_input(self.now, Input::Sample(&sample));
                        }
                        _ => {}
                    }
                }
            }
            let Some((from, group, payload)) = self.queue.pop_front() else { return };
            self.deliveries += 1;
            if self.deliveries > DELIVERIES_MAX {
                // A forged message may have started the load test.
                assert!(self.is_forged, "messages without end");
                self.queue.clear();
                return;
            }
            let part = self.parts.iter().find(|part| part.contains(&NodeId(from))).cloned();
            for node in part.unwrap_or_default() {
                let engine = &mut self.engines[node.0 as usize - 1];
                let input = Input::Delivery {
                    from: NodeId(from),
                    group,
                    payload: &payload,
                    swapped: false,
                };
                engine.handle_input(self.now, input);
            }
        }
    }

    fn pass(&mut self, millis: u64) {
        self.now = self.now + Duration::from_millis(millis);
        for engine in &mut self.engines {
            if engine.next_deadline().is_some_and(|at| at <= self.now) {
                engine.handle_timeout(self.now);
            }
        }
        self.run(usize::MAX);
    }

    fn disconnect(&mut self, at: usize, slot: usize) {
        if self.clients[at][slot].take().is_some() {
            self.engines[at].handle_input(self.now, Input::Disconnect(ConnId(slot as u64)));
        }
    }

    /// Sends one client request, and checks the number of responses.
    fn ask(&mut self, script: &mut Script<'_>) {
        let (at, slot) = (script.below(self.engines.len()), script.below(CONNS as usize));
        let conn = ConnId(slot as u64);
        let service = match self.clients[at][slot] {
            Some(service) => service,
            None => {
                let service = script.pick(&SERVICES);
                if service == ServiceId::Votequorum && !self.engines[at].is_loaded(service) {
                    return;
                }
                self.clients[at][slot] = Some(service);
                self.engines[at].handle_input(self.now, Input::Connect { conn, service });
                service
            }
        };
        let request = request(script, service);
        let admission = match script.byte() {
            0..230 => Admission::Room,
            230..250 => Admission::Full,
            _ => Admission::TooBig,
        };
        self.run(usize::MAX);
        let before = self.replies;
        let input = Input::Request { env: &FakeEnvironment, conn, bytes: &request, admission };
        self.engines[at].handle_input(self.now, input);
        self.run(usize::MAX);
        let answers = self.replies - before;
        match service {
            ServiceId::Cmap | ServiceId::Quorum => assert_eq!(answers, 1, "{service:?}"),
            // The last shutdown vote also triggers the response to the requester.
            ServiceId::Cfg => assert!(answers <= 2),
            _ => assert!(answers <= 1, "{service:?}"),
        }
    }

    fn act(&mut self, script: &mut Script<'_>) {
        match script.below(20) {
            0..12 => self.ask(script),
            12 => {
                let (at, slot) = (script.below(self.engines.len()), script.below(CONNS as usize));
                self.disconnect(at, slot);
            }
            13 | 14 => {
                let parts: &[&[&[u32]]] =
                    &[&[&[1, 2, 3]], &[&[1, 2], &[3]], &[&[1], &[2, 3]], &[&[1], &[2], &[3]]];
                self.form(parts[script.below(parts.len())]);
            }
            15 | 16 => self.pass(script.below(20_000) as u64),
            17 => {
                let at = script.below(self.engines.len());
                let (key, value) = (script.pick(&KEYS), value(script));
                self.engines[at].map_mut().put(key, value);
                self.engines[at].handle_input(self.now, Input::MapChanged);
            }
            _ => {
                self.is_forged = true;
                let group = script.pick(&[GROUP_SERVICES, GROUP_SERVICES, GROUP_SYNC, GROUP_YKD]);
                let id = if group == GROUP_SERVICES {
                    script.pick(&[0, 1, 2, 2, 2, 4, 5, 5]) << 16 | i32::from(script.byte() & 7)
                } else {
                    i32::from(script.byte() & 1)
                };
                let message = poked(script, id, 600);
                let (at, from) = (script.below(self.engines.len()), 1 + script.byte() as u32 % 4);
                let is_swapped = script.byte() > 200;
                let engine = &mut self.engines[at];
                let input = Input::Delivery {
                    from: NodeId(from),
                    group,
                    payload: &message,
                    swapped: is_swapped,
                };
                engine.handle_input(self.now, input);
            }
        }
        self.run(usize::MAX);
    }

    /// Disconnects all clients and checks that no group members remain.
    fn end(&mut self) {
        for at in 0..self.engines.len() {
            for slot in 0..CONNS as usize {
                self.disconnect(at, slot);
            }
        }
        self.run(usize::MAX);
        self.form(&[&[1, 2, 3]]);
        if self.is_forged {
            return;
        }
        // The synchronisation may be waiting for a registered quorum device.
        for _ in 0..3 {
            self.pass(40_000);
        }
        let (now, conn) = (self.now, ConnId(99));
        for engine in &mut self.engines {
            assert!(!engine.is_syncing(), "a synchronisation without end");
            engine.handle_input(now, Input::Connect { conn, service: ServiceId::Cpg });
            let mut ask = |id: i32, at: usize, number: u64| {
                let mut request = Message::request(id, 160);
                request.put_u64(at, number);
                let request = request.into_bytes();
                while engine.poll_output().is_some() {}
                let input = Input::Request {
                    env: &FakeEnvironment,
                    conn,
                    bytes: &request,
                    admission: Admission::Room,
                };
                engine.handle_input(now, input);
                let answer =
                    std::iter::from_fn(|| engine.poll_output()).find_map(|output| match output {
                        Output::Respond { bytes, .. } => Some(bytes),
                        _ => None,
                    });
                answer.expect("an answer")
            };
            // Iterate over all processes of all groups: ITERATIONINITIALIZE (5), then ITERATIONNEXT
            // (6). Error 27, `CS_ERR_NO_SECTIONS`, means that there are none.
            let list = ask(5, 152, 3);
            let first = ask(6, 16, Fields::new(&list).u64(24).expect("a handle"));
            assert_eq!(Fields::new(&first).i32(16), Some(27), "a ghost in a group: {first:?}");
        }
    }
}

fn check(message: &[u8]) {
    assert!(message.len() >= 24);
    assert_eq!(Fields::new(message).i32(8), Some(message.len() as i32), "a wrong length");
    assert!(message.len() < 1 << 20, "larger than any client can take");
}

/// A message of arbitrary length with arbitrary numbers at a few offsets.
fn poked(script: &mut Script<'_>, id: i32, most: usize) -> Vec<u8> {
    let mut message = Message::request(id, 16 + script.below(most)).into_bytes();
    for _ in 0..script.below(8) {
        let at = 16 + 4 * script.below(message.len().div_ceil(4));
        let number = script.number().to_le_bytes();
        for (place, byte) in message.iter_mut().skip(at).zip(number) {
            *place = byte;
        }
    }
    message
}

/// Builds a request, usually a well-formed one. The ids, sizes and offsets are those in
/// `spec/corosync-services.md` §5.1, §6.1, §7.1, §8.1 and §9.1.
fn request(script: &mut Script<'_>, service: ServiceId) -> Vec<u8> {
    let kind = script.byte();
    if kind > 200 {
        let id = i32::from(script.byte() % 15) - 1;
        return poked(script, id, 600);
    }
    match service {
        ServiceId::Cpg => {
            let group = |script: &mut Script<'_>, message: &mut Message| {
                let group = script.pick(&GROUPS);
                message.put_u32(16, group.len() as u32);
                message.put(24, group);
                message.put_u32(152, 100 + u32::from(script.byte() & 3));
            };
            let mut message = match kind % 10 {
                0..3 => Message::request(0, 168),
                3 => Message::request(1, 160),
                4 => Message::request(3, 160),
                5 => Message::request(5, 160),
                6 => Message::request(6, 24),
                7 => Message::request(8, 16),
                8 => {
                    let mut message = Message::request_with(2, 40, &[7; 9]);
                    message.put_u32(32, 9);
                    return message.into_bytes();
                }
                _ => {
                    let mut message = Message::request_with(12, 56, &[7; 9]);
                    message.put_u32(32, script.number());
                    message.put_u32(40, 9);
                    message.put_u32(48, u32::from(script.byte() % 4));
                    return message.into_bytes();
                }
            };
            match kind % 10 {
                0..5 => group(script, &mut message),
                5 => message.put_u32(152, u32::from(script.byte() % 5)),
                6 => message.put_u64(16, u64::from(script.byte() % 8)),
                _ => {}
            }
            message.into_bytes()
        }
        ServiceId::Cmap => {
            let key = script.pick(&KEYS);
            let id = i32::from(kind % 10);
            let (value, number) = (value(script), script.number());
            let bytes = value.to_bytes();
            let mut message = match id {
                0 => Message::request_with(id, 296, &bytes),
                5 | 6 | 8 | 9 => {
                    let mut message = Message::request(id, 24);
                    message.put_u64(16, u64::from(number));
                    return message.into_bytes();
                }
                _ => Message::request(id, 296),
            };
            message.put_name(16, &key.as_bytes()[..key.len() - usize::from(script.byte() % 3)]);
            message.put_u64(280, if id == 0 { bytes.len() as u64 } else { u64::from(number) });
            message.put_u8(288, value.type_code());
            message.into_bytes()
        }
        ServiceId::Votequorum => {
            let id = i32::from(kind % 10);
            let mut message = Message::request(id, 528);
            if id >= 5 {
                message.put(16, script.pick(&[&b"Qdevice"[..], b"other", b""]));
                message.put(271, b"other");
                message.put_u32(272, u32::from(script.byte() & 1));
                if id == 8 {
                    message.put_u32(280, 1);
                    message.put_u64(288, 4 * u64::from(script.byte() % 8));
                }
            } else {
                message.put_u32(16, script.number());
                message.put_u32(20, script.number());
                message.put_u32(24, script.number());
            }
            message.into_bytes()
        }
        _ => {
            let mut message = Message::request(i32::from(kind % 12), 288);
            message.put_u32(16, u32::from(script.byte() % 5));
            message.put_u32(24, script.number());
            message.into_bytes()
        }
    }
}

fuzz_target!(|data: &[u8]| {
    let mut script = Script(data);
    let mut world = World::new(&mut script);
    if world.engines.is_empty() {
        return;
    }
    for _ in 0..80 {
        if script.is_over() {
            break;
        }
        world.act(&mut script);
    }
    world.end();
});
