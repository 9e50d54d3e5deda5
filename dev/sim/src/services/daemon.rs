//! A simulated daemon with its queues and its clients.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use base::log::Priority;
use base::{NodeId, Time};

use super::client::{Client, Observation};
use super::random::Random;
use ais::ids::{Clock, Process};
use ais::limits;
use ais::node::{Input, Node, Output};
use ais::protocol::Request;
use ais::protocol::members::Identity;
use ais::replica::{Availability, ClusterInput, Configuration, Ring, ends_transfer};

/// The longest delay of a state transfer. The simulated states are small, so this stands for their
/// size.
const SLOW_TRANSFER_MICROS: usize = 400_000;

/// An event of the CPG connection.
#[derive(Clone)]
pub(crate) enum Delivery {
    Message(Process, Rc<[u8]>),
    Group(BTreeSet<Process>),
    Ring(Ring),
}

pub(crate) fn node_id(at: usize) -> NodeId {
    NodeId(at as u32 + 1)
}

/// A FIFO queue that delays each entry at random: usually by up to 0.5 ms, sometimes up to 50 ms.
pub(crate) struct Delayed<T>(VecDeque<(Time, T)>);

impl<T> Delayed<T> {
    pub fn push(&mut self, now: Time, random: &mut Random, entry: T) {
        let bound = if random.one_in(30) { 50_000 } else { 500 };
        self.0.push_back((now + random.micros(bound), entry));
    }

    pub fn next(&self) -> Option<Time> {
        self.0.front().map(|(at, _)| *at)
    }

    pub fn pop(&mut self, until: Time) -> Option<T> {
        self.0.pop_front_if(|(at, _)| *at <= until).map(|(_, entry)| entry)
    }
}

pub(crate) struct Daemon {
    pub process: Process,
    pub core: Node,
    pub inbox: Delayed<Delivery>,
    /// Quorum notifications: the ring's number, and whether it is quorate. They have their own
    /// connection, so they are not ordered with the inbox.
    pub quorum: Delayed<(u64, bool)>,
    /// The messages that it has sent and the engine has not ordered yet.
    pub sent: Delayed<Rc<[u8]>>,
    /// The CPG membership that was last put into its inbox. Empty until it has joined.
    pub group: BTreeSet<Process>,
    /// The number of membership changes in its inbox.
    pub unseen_changes: usize,
    pub clients: [Client; 2],
    pub observations: Vec<Result<Observation, String>>,
    pub has_failed: bool,
    /// Whether it has ended after `Input::Stop`.
    pub has_stopped: bool,
    /// The errors in its log.
    pub errors: Vec<String>,
    /// The core's deadline, which is costly to ask for after every event of every node.
    pub deadline: Option<Time>,
}

impl Daemon {
    pub fn new(now: Clock, process: Process, nodes: usize, is_two_node: bool) -> Daemon {
        let configuration = Configuration {
            identity: Identity::default(),
            nodes: (0..nodes).map(node_id).collect(),
            has_quorum_provider: true,
            is_two_node,
        };
        let mut core = Node::new(now, process, configuration, limits::CLIENT_LOCKS);
        let clients = [0, 1].map(Client::new);
        clients.iter().for_each(|client| core.handle_input(now, Input::Connected(client.serial)));
        Daemon {
            process,
            core,
            inbox: Delayed(VecDeque::new()),
            quorum: Delayed(VecDeque::new()),
            sent: Delayed(VecDeque::new()),
            group: BTreeSet::new(),
            unseen_changes: 0,
            clients,
            observations: Vec::new(),
            has_failed: false,
            has_stopped: false,
            errors: Vec::new(),
            deadline: None,
        }
    }

    /// Whether it serves its clients in the current membership.
    pub fn is_up_to_date(&self) -> bool {
        self.unseen_changes == 0 && self.core.availability() == Availability::Serving
    }

    /// Handles the inputs that are due by `until`, as one batch.
    pub fn run(&mut self, now: Clock, until: Time, random: &mut Random) {
        while let Some((ring, is_quorate)) = self.quorum.pop(until) {
            self.input(now, ClusterInput::Quorum { ring, is_quorate });
        }
        while let Some(delivery) = self.inbox.pop(until) {
            self.unseen_changes -= usize::from(!matches!(delivery, Delivery::Message(..)));
            match delivery {
                Delivery::Message(from, bytes) => {
                    self.input(now, ClusterInput::Message { from, bytes: &bytes });
                }
                Delivery::Group(members) => self.input(now, ClusterInput::Group(members)),
                Delivery::Ring(ring) => self.input(now, ClusterInput::Ring(ring)),
            }
        }
        if self.deadline.is_some_and(|at| at <= now.mono) {
            self.core.handle_timeout(now);
        }
        self.drain(now, random);
    }

    pub fn input(&mut self, now: Clock, input: ClusterInput<'_>) {
        self.core.handle_input(now, Input::Cluster(input));
    }

    pub fn request(&mut self, now: Clock, client: usize, (call, request): (u64, Request)) {
        let client = self.clients[client].serial;
        self.core.handle_input(now, Input::Request { client, call, request });
    }

    /// Ends a client and starts another in its place. Serials rise by 2, so that `serial % 2`
    /// remains the index in `clients`.
    pub fn replace_client(&mut self, now: Clock, at: usize) {
        let serial = self.clients[at].serial;
        self.core.handle_input(now, Input::Disconnected(serial));
        self.clients[at] = Client::new(serial + 2);
        self.core.handle_input(now, Input::Connected(serial + 2));
    }

    /// Handles all outputs of the core, and lets the clients fetch all their notices.
    pub fn drain(&mut self, now: Clock, random: &mut Random) {
        let mut has_notices = [false; 2];
        loop {
            while let Some(output) = self.core.poll_output() {
                match output {
                    Output::Send(bytes) => {
                        let is_slow = ends_transfer(&bytes) && random.one_in(2);
                        let delay = random.micros(if is_slow { SLOW_TRANSFER_MICROS } else { 0 });
                        self.sent.push(now.mono + delay, random, bytes.into());
                    }
                    Output::Reply { client, call, outcome } => {
                        let observed = self.clients[client as usize % 2].on_reply(call, outcome);
                        self.observations.extend(observed.transpose());
                    }
                    Output::HasNotices { client, any } => has_notices[client as usize % 2] = any,
                    Output::Failed(_) => self.has_failed = true,
                    Output::Stopped => self.has_stopped = true,
                    Output::Log(Priority::Error, text) => self.errors.push(text),
                    Output::Ready(_) | Output::Log(..) => {}
                }
            }
            let Some(at) = has_notices.iter().position(|any| *any) else { break };
            let request = self.clients[at].request(Request::NextNotice);
            self.request(now, at, request);
        }
        self.deadline = self.core.next_deadline();
    }
}
