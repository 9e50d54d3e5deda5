//! A run of a cluster with a witness and watchdogs. The witness and the clients are the real cores.
//! The engines, sbd and the recovery of one resource are models with the real timeouts.
//!
//! The network splits, nodes crash, connections break or go silent, and the witness restarts. Two
//! partitions may be quorate together for at most the witness's timeout, and the resource never
//! runs twice. Without other faults, a split must not move the resource.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::Time;
use corosync_conf::timeouts::{self, Timeouts};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use witness::client::{self, Client, Settings, Tests};
use witness::server::{self, Id, Server};
use witness::wire::{Algorithm, Heuristics, Message, Ring, TieBreaker, Tls};

use crate::gray::Outcome;

/// Also the delay of a message.
const STEP: Duration = Duration::from_millis(50);
const BOOT_TIME: Duration = Duration::from_secs(8);
const FAULTS: usize = 10;

fn ms(count: u32) -> Duration {
    Duration::from_millis(count.into())
}

/// A node that is powered on.
struct Node {
    client: Client,
    connection: Option<Id>,
    ring: Ring,
    members: Vec<u32>,
    /// Since when the nodes that it reaches differ from `members`.
    broken_since: Option<Time>,
    /// While the new membership waits for a vote: the end of that wait.
    sync_until: Option<Time>,
    vote_until: Time,
    /// When it was last quorate and not blocked.
    healthy_at: Option<Time>,
    /// When the nodes outside its ring count as reset.
    fenced_at: Option<Time>,
    has_resource: bool,
}

struct Run {
    random: StdRng,
    now: Time,
    timeouts: Timeouts,
    algorithm: Algorithm,
    count: u32,
    nodes: BTreeMap<u32, Node>,
    boots: BTreeMap<u32, Time>,
    /// The nodes on the other side of the split, and those that do not reach the witness.
    island: Vec<u32>,
    cut: Vec<u32>,
    server: Option<Server>,
    /// Messages on their way: the node, the connection, and whether the witness receives it.
    wire: VecDeque<(u32, Id, bool, Vec<u8>)>,
    /// Numbers rings and connections.
    serial: u64,
    overlap: Duration,
    starts: u32,
    problems: Vec<String>,
}

pub fn run_witness(seed: u64) -> Outcome {
    let kinds = [
        (Algorithm::Ffsplit, 2),
        (Algorithm::Ffsplit, 4),
        (Algorithm::Ffsplit, 2),
        (Algorithm::Lms, 3),
    ];
    let (algorithm, count) = kinds[(seed % 4) as usize];
    let mut run = Run {
        random: StdRng::seed_from_u64(seed),
        now: Time::ZERO,
        timeouts: Timeouts::of_token([1000, 3000][(seed / 4 % 2) as usize]),
        algorithm,
        count,
        nodes: BTreeMap::new(),
        boots: (1..=count).map(|id| (id, Time::ZERO)).collect(),
        island: Vec::new(),
        cut: Vec::new(),
        server: Some(Server::new(Tls::Off)),
        wire: VecDeque::new(),
        serial: 0,
        overlap: Duration::ZERO,
        starts: 0,
        problems: Vec::new(),
    };
    let long = Duration::from_secs((timeouts::reset_wait_s(run.timeouts.watchdog_s) * 3).into());
    run.advance(long / 4);
    run.island = (1..=count / 2).collect();
    run.advance(long);
    if algorithm == Algorithm::Ffsplit {
        run.problems
            .extend((run.starts != 1).then(|| format!("{} starts after one split", run.starts)));
    } else if !run.nodes.iter().any(|(id, it)| it.has_resource && !run.island.contains(id)) {
        run.problems.push("the majority does not run the resource after one split".into());
    }
    for _ in 0..FAULTS {
        run.fault();
        let time = long.mul_f64(run.random.random::<f64>().powi(3) / 2.0);
        run.advance(time);
    }
    (run.island, run.cut) = (Vec::new(), Vec::new());
    run.server.get_or_insert_with(|| Server::new(Tls::Off));
    run.advance(long);
    let has_recovered = run.nodes.values().filter(|it| it.vote_until > run.now).count()
        == count as usize
        && run.nodes.values().any(|it| it.has_resource);
    run.problems.extend((!has_recovered).then(|| "the cluster has not recovered".into()));
    run.problems.truncate(1);
    Outcome {
        summary: format!("seed {seed}, {count} nodes, {algorithm:?}: {} starts", run.starts),
        problems: run.problems,
        events: run.serial,
        lasted: run.now.since(Time::ZERO),
    }
}

impl Run {
    fn fault(&mut self) {
        let id = self.random.random_range(1..=self.count);
        match self.random.random_range(0..10) {
            0 | 1 => self.island = (1..=self.count).filter(|_| self.random.random()).collect(),
            2 => self.island.clear(),
            3 => self.reset(id),
            4 | 5 => self.cut = vec![id],
            6 => self.cut.clear(),
            // One end sees the connection break.
            7 if self.random.random() => self.close(id),
            7 => {
                if let Some(connection) = self.nodes.get(&id).and_then(|node| node.connection) {
                    self.pass_to_server(server::Input::Closed(connection));
                }
            }
            _ => {
                // After a crash of its host, the clients notice nothing.
                if self.random.random() {
                    (1..=self.count).for_each(|id| self.close(id));
                }
                self.server = self.random.random_bool(0.7).then(|| Server::new(Tls::Off));
            }
        }
    }

    fn reset(&mut self, id: u32) {
        self.nodes.remove(&id);
        self.boots.insert(id, self.now + BOOT_TIME);
    }

    fn close(&mut self, id: u32) {
        if let Some(node) = self.nodes.get_mut(&id).filter(|node| node.connection.is_some()) {
            node.client.handle_input(self.now, client::Input::Closed(String::new()));
        }
    }

    fn pass_to_server(&mut self, input: server::Input) {
        if let Some(server) = &mut self.server {
            server.handle_input(self.now, input);
        }
    }

    fn advance(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end && self.problems.is_empty() {
            self.now = self.now + STEP;
            self.boot();
            self.form_rings();
            self.exchange();
            self.manage_resource();
        }
    }

    fn boot(&mut self) {
        let due: Vec<u32> =
            self.boots.extract_if(.., |_, at| *at <= self.now).map(|(id, _)| id).collect();
        for id in due {
            let mut client = Client::new(Settings {
                cluster: "sim".into(),
                node: id,
                tls: Tls::Off,
                algorithm: self.algorithm,
                tie_breaker: TieBreaker::Lowest,
                keeps_active: true,
                timeout: ms(self.timeouts.witness),
                settled: ms(self.timeouts.settled_ms()),
                tests: Tests::Services,
                waits_for_all: false,
            });
            client.handle_input(
                self.now,
                client::Input::Configuration((1..=self.count).collect(), None),
            );
            let node = Node {
                client,
                connection: None,
                ring: Ring::default(),
                members: Vec::new(),
                broken_since: None,
                sync_until: None,
                vote_until: Time::ZERO,
                healthy_at: None,
                fenced_at: None,
                has_resource: false,
            };
            self.nodes.insert(id, node);
        }
    }

    fn form_rings(&mut self) {
        for side in [false, true] {
            let ids: Vec<u32> =
                self.nodes.keys().copied().filter(|id| self.island.contains(id) == side).collect();
            let Some(ring) = ids.first().map(|id| self.nodes[id].ring) else { continue };
            let is_intact =
                ids.iter().all(|id| (self.nodes[id].ring, &self.nodes[id].members) == (ring, &ids));
            let mut is_due = false;
            for (_, node) in self.nodes.iter_mut().filter(|(id, _)| ids.contains(id)) {
                node.broken_since = node.broken_since.or(Some(self.now)).filter(|_| !is_intact);
                is_due |= node
                    .broken_since
                    .is_some_and(|at| self.now.since(at) >= ms(self.timeouts.detection));
            }
            if !is_due {
                continue;
            }
            self.serial += 1;
            for (_, node) in self.nodes.iter_mut().filter(|(id, _)| ids.contains(id)) {
                (node.ring, node.members) = (Ring { node: ids[0], seq: self.serial }, ids.clone());
                (node.broken_since, node.fenced_at) = (None, None);
                node.sync_until = Some(self.now + ms(self.timeouts.witness_sync));
                node.client
                    .handle_input(self.now, client::Input::Membership(node.ring, ids.clone()));
            }
        }
    }

    fn exchange(&mut self) {
        let now = self.now;
        for (id, connection, is_request, mut bytes) in std::mem::take(&mut self.wire) {
            let node = self.nodes.get_mut(&id).filter(|node| node.connection == Some(connection));
            match Message::take(&mut bytes) {
                // TCP holds the data back until the path works again.
                message if self.cut.contains(&id) => {
                    let bytes =
                        message.and_then(Result::ok).map(|it| it.encode()).unwrap_or_default();
                    self.wire.push_back((id, connection, is_request, bytes));
                }
                Some(it) if is_request => {
                    self.pass_to_server(server::Input::Message(connection, it.map(Box::new)))
                }
                None if is_request => self.pass_to_server(server::Input::Closed(connection)),
                Some(it) => node.into_iter().for_each(|node| {
                    node.client.handle_input(now, client::Input::Message(it.clone()))
                }),
                None => node.into_iter().for_each(|node| {
                    node.client.handle_input(now, client::Input::Closed(String::new()))
                }),
            }
        }
        let holder = self.nodes.iter().find(|(_, node)| node.has_resource).map(|(id, _)| *id);
        for (id, node) in &mut self.nodes {
            node.client.handle_timeout(now);
            while let Some(output) = node.client.poll_output() {
                match output {
                    client::Output::Connect => {
                        if let Some(server) =
                            self.server.as_mut().filter(|_| !self.cut.contains(id))
                        {
                            self.serial += 1;
                            // The low byte is the node.
                            let connection =
                                *node.connection.insert(self.serial << 8 | u64::from(*id));
                            server.handle_input(now, server::Input::Connected(connection));
                            node.client.handle_input(now, client::Input::Connected);
                        }
                    }
                    client::Output::Send(it) => {
                        self.wire.extend(node.connection.map(|to| (*id, to, true, it.encode())))
                    }
                    client::Output::Close => self
                        .wire
                        .extend(node.connection.take().map(|to| (*id, to, true, Vec::new()))),
                    client::Output::Test(ring, members) => {
                        let passes = holder.is_none_or(|it| members.contains(&it));
                        let result = if passes { Heuristics::Pass } else { Heuristics::Fail };
                        node.client.handle_input(now, client::Input::Tested(ring, result));
                    }
                    client::Output::Poll(ring, vote) if ring == node.ring => {
                        node.sync_until = None;
                        node.vote_until =
                            if vote { now + ms(self.timeouts.witness) } else { Time::ZERO };
                    }
                    _ => {}
                }
            }
        }
        let Some(server) = &mut self.server else { return };
        server.handle_timeout(now);
        while let Some(output) = server.poll_output() {
            match output {
                server::Output::Send(to, it) => {
                    self.wire.push_back((to as u32 & 255, to, false, it.encode()))
                }
                server::Output::Close(to) => {
                    self.wire.push_back((to as u32 & 255, to, false, Vec::new()))
                }
                server::Output::StartTls(_) => {}
            }
        }
    }

    fn manage_resource(&mut self) {
        let (now, count) = (self.now, self.count);
        let extra = if self.algorithm == Algorithm::Lms { count - 1 } else { 1 };
        let (mut quorate, mut expired) = (Vec::new(), Vec::new());
        for (id, node) in &mut self.nodes {
            node.sync_until.take_if(|until| *until <= now);
            let votes = node.members.len() as u32 + if node.vote_until > now { extra } else { 0 };
            if node.broken_since.is_none() && node.sync_until.is_none() && votes * 2 > count + extra
            {
                node.healthy_at = Some(now);
                let is_complete = node.members.len() as u32 == count;
                let wait_s =
                    if is_complete { 0 } else { timeouts::reset_wait_s(self.timeouts.watchdog_s) };
                node.fenced_at.get_or_insert(now + ms(wait_s * 1000));
                quorate.push(*id);
            } else if node
                .healthy_at
                .is_some_and(|at| now.since(at) >= ms(self.timeouts.watchdog_s * 1000))
            {
                expired.push(*id);
            }
        }
        let is_split = quorate.iter().any(|id| self.nodes[id].ring != self.nodes[&quorate[0]].ring);
        self.overlap = if is_split { self.overlap + STEP } else { Duration::ZERO };
        if self.overlap > ms(self.timeouts.witness) {
            self.problems.push(format!("two partitions have been quorate for {:?}", self.overlap));
        }
        expired.into_iter().for_each(|id| self.reset(id));
        let holder = self.nodes.iter().find(|(_, node)| node.has_resource).map(|(id, _)| *id);
        let may_start = |id: &&u32| {
            let node = &self.nodes[*id];
            node.fenced_at.is_some_and(|at| at <= now)
                && holder.is_none_or(|it| !node.members.contains(&it))
        };
        // The last node, so that the tie breaker does not favour it.
        if let Some(id) = quorate.iter().rev().find(may_start) {
            self.problems.extend(
                holder.map(|it| format!("at {now:?} the resource runs on nodes {it} and {id}")),
            );
            self.nodes.entry(*id).and_modify(|node| node.has_resource = true);
            self.starts += 1;
        }
    }
}
