//! Runs the witness's client on a simulated node, and simulates its I/O.

use base::Time;
use corosync::engine::{ConnId, ServiceId};
use corosync_client::request::votequorum::QDEVICE_UNREGISTER;
use corosync_client::{RingId, TRACK_CHANGES, TRACK_CURRENT, votequorum};
use rand::RngExt;
use status::View;
use witness::client::Memory;
use witness::server::Id;
use witness::voter::{
    AcceptedState, DEVICE_KEY, DEVICE_NAME, DesiredState, Input, Output, Session, Test,
};
use witness::wire::{Message, Revision, Tls};

use super::mix::millis;
use super::tcp::{Path, Segment};
use crate::stack::engine::id_of;
use crate::stack::host::{Env, Host};
use crate::world::World;

/// The contents of the file.
type Credentials = Vec<u8>;

pub(super) struct Voter {
    accepted: AcceptedState<Credentials>,
    desired: DesiredState<Credentials>,
    session: Session<Credentials>,
    /// The session has ended, and the next one follows the duty.
    has_ended: bool,
    has_leases: bool,
    has_mixed_votes: bool,
    pub memory: Memory,
    revision: Revision,
    pub engine: ConnId,
    /// When to look for the answer to the registration.
    registering: Option<Time>,
    connection: Option<Id>,
    /// When the attempt to connect fails.
    connecting: Option<Time>,
    /// When the CIB manager answers, and the names of the members if they are tested.
    reading: Option<Time>,
    testing: Option<Vec<String>>,
    /// The last vote that was logged.
    logged: Option<(RingId, bool)>,
    /// What the status would show.
    pub trouble: Option<String>,
}

impl Voter {
    /// `None` unless the duty is to vote.
    pub fn start(
        world: &mut World,
        at: usize,
        desired: &DesiredState<Credentials>,
        memory: Memory,
        has_leases: bool,
    ) -> Option<Voter> {
        let (now, wanted) = (world.now(), desired.wanted()?.clone());
        let request = votequorum::register_request(DEVICE_NAME).ok()?;
        let engine = world.with_services(at, |it| {
            let conn = it.connect(now, ServiceId::Votequorum);
            it.request(now, conn, &request);
            conn
        })?;
        let mut accepted = AcceptedState::default();
        accepted.accepts(&Ok(desired.clone()), true);
        Some(Voter {
            accepted,
            desired: desired.clone(),
            session: Session::new(now, wanted, id_of(at), Tls::Off, memory.clone()),
            has_ended: false,
            has_leases,
            has_mixed_votes: false,
            engine,
            registering: Some(now),
            connection: None,
            connecting: None,
            reading: None,
            testing: None,
            logged: None,
            trouble: None,
            memory,
            revision: Revision::default(),
        })
    }

    pub fn has_vote(&self) -> bool {
        self.accepted.has_vote(self.session.voting())
    }

    pub fn lacks_vote(&self) -> bool {
        self.accepted.lacks_vote(self.session.voting())
    }

    /// The process ends, and the kernel closes its connections.
    pub fn end(mut self, world: &mut World, at: usize, path: &mut Path) -> Memory {
        self.close(world.now(), path);
        world.with_services(at, |it| it.disconnect(self.engine));
        self.memory
    }

    /// Call [`Voter::step`] afterwards.
    pub fn follow_files(&mut self, desired: &DesiredState<Credentials>, is_final: bool) {
        if *desired != self.desired && self.accepted.accepts(&Ok(desired.clone()), is_final) {
            self.desired = desired.clone();
        }
    }

    /// Call [`Voter::step`] afterwards.
    pub fn watch_revision(&mut self, now: Time, host: &Host, path: &mut Path) {
        let before = self.revision;
        if self.read_revision(host, path) != before {
            self.session.handle_input(now, Input::Revision(self.revision));
        }
    }

    fn read_revision(&mut self, host: &Host, path: &mut Path) -> Revision {
        let version =
            status::partition::configuration_version(host.document().unwrap_or(&host.disk));
        path.receipts.highest_version = path.receipts.highest_version.max(version);
        self.revision =
            Revision { version, last_quorum: host.last_quorum.as_ref().map_or(0, |it| it.ring) };
        self.revision
    }

    pub fn set_mixed_votes(&mut self, now: Time, are_mixed: bool) {
        if std::mem::replace(&mut self.has_mixed_votes, are_mixed) != are_mixed {
            self.session.handle_input(now, Input::MixedVotes(are_mixed));
        }
    }

    /// `quorate cluster force-quorum` in a ring with these members.
    #[cfg(test)]
    pub fn force(&mut self, now: Time, members: &super::nodes::Nodes, path: &mut Path) {
        path.receipts.forced = Some(members.clone());
        self.session
            .handle_input(now, Input::Force(members.iter().map(|at| id_of(*at).0).collect()));
    }

    fn close(&mut self, now: Time, path: &mut Path) {
        self.connecting = None;
        path.receipts.granted.take_if(|_| !self.has_leases);
        if let Some(id) = self.connection.take() {
            path.to_witness.push(now, id, Segment::Close);
        }
    }

    pub fn next_event(&self, path: &Path) -> Option<Time> {
        let segment = path.to_node.next().filter(|_| !path.is_cut);
        [self.registering, self.connecting, segment, self.reading, self.session.next_deadline()]
            .into_iter()
            .flatten()
            .min()
            .filter(|_| !self.has_ended)
    }

    /// Call [`Voter::step`] afterwards.
    pub fn on_engine_event(&mut self, now: Time, bytes: &[u8]) {
        let event = votequorum::parse(bytes).expect("the engine's events are valid");
        self.session.handle_input(now, Input::Engine(event));
    }

    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub fn step(&mut self, env: &mut Env<'_>, world: &mut World, host: &Host, path: &mut Path) {
        let now = env.now;
        if self.has_ended {
            return;
        }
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
        self.read_cib(env, host, path);
        if self.connecting.take_if(|at| *at <= now).is_some() {
            self.session.handle_input(now, Input::Closed("timed out".into()));
        }
        self.perform(env, world, host, path);
        while !path.is_cut
            && let Some((id, segment)) = path.to_node.pop(now)
        {
            self.receive(now, id, segment, path);
            self.perform(env, world, host, path);
        }
        self.session.handle_timeout(now);
        // The shell waits for the registration before it does anything else.
        if self.registering.is_none() {
            let engine = world.nodes[host.at].services.as_ref();
            let has_device = || engine.is_none_or(|it| it.core.map().get(DEVICE_KEY).is_some());
            self.has_ended = self.session.follow(now, &self.desired, has_device);
        }
        self.perform(env, world, host, path);
        if self.has_ended {
            self.close(now, path);
            if let Some(next) =
                Voter::start(world, host.at, &self.desired, self.memory.clone(), self.has_leases)
            {
                let previous = std::mem::replace(self, next);
                world.with_services(host.at, |it| it.disconnect(previous.engine));
                self.set_mixed_votes(now, previous.has_mixed_votes);
            }
        }
    }

    /// A frozen CIB manager answers when it resumes.
    fn read_cib(&mut self, env: &Env<'_>, host: &Host, path: &mut Path) {
        if self.reading.take_if(|at| *at <= env.now).is_none() {
            return;
        } else if host.frozen_until > env.now {
            self.reading = Some(host.frozen_until);
            return;
        }
        let revision = self.read_revision(host, path);
        self.session.handle_input(env.now, Input::Renewed(revision));
        if let Some(members) = self.testing.take() {
            let view = |cib: &xml::Element| View::new(cib.clone(), env.clocks().unix_seconds, None);
            let passes =
                host.document().is_some_and(|it| status::partition::outweighs(&view(it), &members));
            self.session.handle_input(env.now, Input::Tested(passes));
        }
    }

    fn receive(&mut self, now: Time, id: Id, segment: Segment, path: &mut Path) {
        match (segment, self.connection == Some(id)) {
            (Segment::Open, true) => {
                self.connecting = None;
                self.session.handle_input(now, Input::Connected);
            }
            (Segment::Data(mut bytes), true) => {
                if let Some(message) = Message::take(&mut bytes) {
                    message.iter().for_each(|it| path.receipts.on_message(it));
                    self.session.handle_input(now, Input::Message(message.map(Box::new)));
                }
            }
            (Segment::Close, true) => {
                self.session.handle_input(now, Input::Closed("closed".into()))
            }
            (Segment::Close, false) => {}
            (_, false) => path.to_witness.push(now, id, Segment::Close),
        }
    }

    fn perform(&mut self, env: &mut Env<'_>, world: &mut World, host: &Host, path: &mut Path) {
        let now = env.now;
        while let Some(output) = self.session.poll_output() {
            let mut request = None;
            match output {
                Output::Connect(limit) => {
                    (self.connection, self.connecting) = (Some(path.open(now)), Some(now + limit));
                }
                Output::Send(mut it) => {
                    // The witness offers leases only to a client that asks for them.
                    it.has_leases.take_if(|_| !self.has_leases);
                    self.connection
                        .into_iter()
                        .for_each(|id| path.to_witness.push(now, id, Segment::Data(it.encode())));
                }
                Output::Close => self.close(now, path),
                Output::Renew => self.reading = Some(now + millis(env.random.random_range(1..60))),
                Output::Test(Test::Services(members)) => self.testing = Some(members),
                Output::Test(Test::Commands(..)) => panic!("no simulated witness has commands"),
                Output::CancelTest => self.testing = None,
                Output::Poll(ring, vote) => {
                    if self.logged.replace((ring, vote)) != Some((ring, vote)) {
                        let RingId { node, seq } = ring;
                        host.log(
                            env,
                            format_args!("voter: the vote in ring {node}.{seq:x}: {vote}"),
                        );
                    }
                    if let Some((_, members)) = self.session.membership().filter(|_| vote) {
                        path.receipts.on_cast(ring, members);
                    }
                    request = votequorum::poll_request(DEVICE_NAME, vote, ring).ok();
                }
                Output::Share(shares) => {
                    request = votequorum::master_wins_request(DEVICE_NAME, shares).ok();
                }
                Output::Unregister => {
                    // The two requests differ only in their id.
                    request = votequorum::register_request(DEVICE_NAME).ok();
                    request
                        .iter_mut()
                        .for_each(|it| _ = it.splice(..4, QDEVICE_UNREGISTER.to_ne_bytes()));
                }
                Output::Remember(memory) => self.memory = memory,
                Output::Trouble(why) => {
                    host.log(env, format_args!("voter: trouble: {why:?}"));
                    self.trouble = why;
                }
                Output::StartTls => {}
            }
            if let Some(request) = request {
                world.with_services(host.at, |it| it.request(now, self.engine, &request));
            }
        }
    }
}
