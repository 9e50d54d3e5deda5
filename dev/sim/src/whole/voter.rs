//! Runs the witness's client on a simulated node. It mirrors `setup::witness::voter`.

use base::{NodeId, Time};
use corosync::engine::{ConnId, ServiceId};
use corosync_client::request::votequorum::QDEVICE_UNREGISTER;
use corosync_client::votequorum::{self, Event};
use corosync_client::{RingId, TRACK_CHANGES, TRACK_CURRENT};
use rand::RngExt;
use status::View;
use witness::client::{Client, Input, Memory, Output, Settings};
use witness::conf::Device;
use witness::server::Id;
use witness::wire::{Heuristics, Message, Node, Revision, Ring};

use super::mix::millis;
use super::tcp::{Path, Segment};
use crate::stack::host::{Env, Host};
use crate::world::World;

const NAME: &str = "Qdevice";

pub(super) struct Voter {
    core: Client,
    pub device: Device,
    has_leases: bool,
    has_mixed_votes: bool,
    memory: Memory,
    revision: Revision,
    pub engine: ConnId,
    /// When to look for the answer to the registration.
    registering: Option<Time>,
    connection: Option<Id>,
    /// When the attempt to connect fails.
    connecting: Option<Time>,
    /// When the running test ends, its ring and its members.
    testing: Option<(Time, Ring, Vec<u32>)>,
    /// The last vote that was logged.
    logged: Option<(Ring, bool)>,
    /// What the status would show.
    pub trouble: Option<String>,
}

impl Voter {
    pub fn start(
        world: &mut World,
        host: &Host,
        device: &Device,
        memory: Memory,
        has_leases: bool,
    ) -> Option<Voter> {
        let (now, request) = (world.now(), votequorum::register_request(NAME).ok()?);
        let engine = world.with_services(host.at, |it| {
            let conn = it.connect(now, ServiceId::Votequorum);
            it.request(now, conn, &request);
            conn
        })?;
        let mut core = Client::resume(
            Settings { node: host.at as u32 + 1, ..device.client.clone() },
            memory.clone(),
        );
        core.handle_input(now, Input::Configuration((1..=host.hosts as u32).collect(), None));
        let (device, registering) = (device.clone(), Some(now));
        Some(Voter {
            core,
            device,
            has_leases,
            has_mixed_votes: false,
            engine,
            registering,
            connection: None,
            connecting: None,
            testing: None,
            logged: None,
            trouble: None,
            memory,
            revision: Revision::default(),
        })
    }

    pub fn has_vote(&self) -> bool {
        self.logged.is_some_and(|it| it.1)
    }

    pub fn unregister(&self, world: &mut World, at: usize) {
        // The two requests differ only in their id.
        let (now, mut request) =
            (world.now(), votequorum::register_request(NAME).unwrap_or_default());
        request.splice(..4, QDEVICE_UNREGISTER.to_ne_bytes());
        world.with_services(at, |it| it.request(now, self.engine, &request));
    }

    /// The process ends, and the kernel closes its connections.
    pub fn end(mut self, world: &mut World, at: usize, path: &mut Path) -> Memory {
        self.close(world.now(), path);
        world.with_services(at, |it| it.disconnect(self.engine));
        self.memory
    }

    /// Returns whether it has changed.
    pub fn read_revision(&mut self, now: Time, host: &Host) -> bool {
        let version =
            status::partition::configuration_version(host.document().unwrap_or(&host.disk));
        let revision =
            Revision { version, last_quorum: host.last_quorum.as_ref().map_or(0, |it| it.ring) };
        let has_changed = std::mem::replace(&mut self.revision, revision) != revision;
        if has_changed {
            self.core.handle_input(now, Input::Revision(revision));
        }
        has_changed
    }

    pub fn set_mixed_votes(&mut self, now: Time, are_mixed: bool) {
        if std::mem::replace(&mut self.has_mixed_votes, are_mixed) != are_mixed {
            self.core.handle_input(now, Input::MixedVotes(are_mixed));
        }
    }

    fn close(&mut self, now: Time, path: &mut Path) {
        self.connecting = None;
        if let Some(id) = self.connection.take() {
            path.to_witness.push(now, id, Segment::Close);
        }
    }

    pub fn next_event(&self, path: &Path) -> Option<Time> {
        let (segment, test) =
            (path.to_node.next().filter(|_| !path.is_cut), self.testing.as_ref().map(|it| it.0));
        [self.registering, self.connecting, segment, test, self.core.next_deadline()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Call [`Voter::step`] afterwards.
    pub fn on_engine_event(&mut self, now: Time, bytes: &[u8]) {
        let input = match votequorum::parse(bytes).expect("the engine's events are valid") {
            Event::NodeList { ring, nodes, .. } => Input::Membership(
                Ring { node: ring.node.0, seq: ring.seq },
                nodes.iter().map(|id| id.0).collect(),
            ),
            Event::Quorum { quorate, nodes, .. } => {
                let nodes = nodes.into_iter().filter(|(id, _)| id.0 != 0);
                Input::Quorum(
                    quorate,
                    nodes
                        .map(|(id, state)| Node { id: id.0, state: state.try_into().ok() })
                        .collect(),
                )
            }
            Event::ExpectedVotes { .. } => return,
        };
        self.core.handle_input(now, input);
    }

    pub fn step(&mut self, env: &mut Env<'_>, world: &mut World, host: &Host, path: &mut Path) {
        let now = env.now;
        if self.registering.is_some() {
            world.with_services(host.at, |it| {
                self.registering =
                    it.responses.remove(&self.engine).is_none().then(|| now + millis(10));
                if self.registering.is_none() {
                    it.request(
                        now,
                        self.engine,
                        &votequorum::track_request(0, TRACK_CURRENT | TRACK_CHANGES),
                    );
                }
            });
        }
        if let Some((_, ring, members)) = self.testing.take_if(|it| it.0 <= now) {
            let result =
                if passes(env, host, &members) { Heuristics::Pass } else { Heuristics::Fail };
            self.read_revision(now, host);
            self.core.handle_input(now, Input::Tested(ring, result));
        }
        if self.connecting.take_if(|at| *at <= now).is_some() {
            self.core.handle_input(now, Input::Closed("timed out".into()));
        }
        self.perform(env, world, host, path);
        while !path.is_cut
            && let Some((id, segment)) = path.to_node.pop(now)
        {
            match (segment, self.connection == Some(id)) {
                (Segment::Open, true) => {
                    self.connecting = None;
                    self.core.handle_input(now, Input::Connected);
                }
                (Segment::Data(mut bytes), true) => {
                    Message::take(&mut bytes).into_iter().for_each(|it| {
                        self.core.handle_input(now, Input::Message(it.map(Box::new)))
                    });
                }
                (Segment::Close, true) => {
                    self.core.handle_input(now, Input::Closed("closed".into()))
                }
                (Segment::Close, false) => {}
                (_, false) => path.to_witness.push(now, id, Segment::Close),
            }
            self.perform(env, world, host, path);
        }
        self.core.handle_timeout(now);
        self.perform(env, world, host, path);
    }

    fn perform(&mut self, env: &mut Env<'_>, world: &mut World, host: &Host, path: &mut Path) {
        let now = env.now;
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Connect => {
                    (self.connection, self.connecting) =
                        (Some(path.open(now)), Some(now + self.device.client.timeout / 2));
                }
                Output::Send(mut it) => {
                    // The witness offers leases only to a client that asks for them.
                    it.has_leases.take_if(|_| !self.has_leases);
                    self.connection
                        .into_iter()
                        .for_each(|id| path.to_witness.push(now, id, Segment::Data(it.encode())));
                }
                Output::Close => self.close(now, path),
                Output::Test(ring, members) => {
                    let waits = members.len() < host.hosts && host.frozen_until > now;
                    let takes = if waits {
                        self.device.test_timeout
                    } else {
                        millis(env.random.random_range(1..60))
                    };
                    self.testing = Some((now + takes, ring, members));
                }
                Output::Poll(ring, vote) => {
                    if self.logged.replace((ring, vote)) != Some((ring, vote)) {
                        host.log(
                            env,
                            format_args!(
                                "voter: the vote in ring {}.{:x}: {vote}",
                                ring.node, ring.seq
                            ),
                        );
                    }
                    let ring = RingId { node: NodeId(ring.node), seq: ring.seq };
                    let request = votequorum::poll_request(NAME, vote, ring).unwrap_or_default();
                    world.with_services(host.at, |it| it.request(now, self.engine, &request));
                }
                Output::Share(shares) => {
                    let request = votequorum::master_wins_request(NAME, shares).unwrap_or_default();
                    world.with_services(host.at, |it| it.request(now, self.engine, &request));
                }
                Output::Remember(memory) => self.memory = memory,
                Output::Trouble(why) => {
                    if std::mem::replace(&mut self.trouble, why) != self.trouble {
                        host.log(env, format_args!("voter: trouble: {:?}", self.trouble));
                    }
                }
                Output::StartTls => {}
            }
        }
    }
}

fn passes(env: &Env<'_>, host: &Host, members: &[u32]) -> bool {
    let names: Vec<String> = members.iter().map(|id| format!("n{id}")).collect();
    members.len() == host.hosts
        || host.document().filter(|_| host.frozen_until <= env.now).is_some_and(|cib| {
            status::partition::outweighs(
                &View::new(cib.clone(), env.clocks().unix_seconds, None),
                &names,
            )
        })
}
