//! The witness's client with one set of settings, between the engine and the witness.

use std::collections::VecDeque;
use std::time::Duration;

use crate::client::{self, Client, Memory, Settings, Tests};
use crate::wire::{Fault, Heuristics, Message, Node, Revision, Ring, Tls};
use base::{NodeId, Time};
use corosync_client::RingId;
use corosync_client::votequorum::Event;

use super::{DesiredState, VoteSettings};

/// How long a report to the witness waits for a fresh revision.
const RENEWAL_TIMEOUT: Duration = Duration::from_millis(500);

/// An event from the engine, the connection to the witness, the CIB or a test.
#[derive(Debug)]
pub enum Input {
    Engine(Event),
    Connected,
    /// The connection has failed or ended, for this reason.
    Closed(String),
    Message(Result<Box<Message>, Fault>),
    /// The state of the local CIB, after a change.
    Revision(Revision),
    /// Answers the last [`Output::Renew`].
    Renewed(Revision),
    /// Answers the last [`Output::Test`]: whether it has passed.
    Tested(bool),
    /// An administrator has confirmed that all nodes except these are off.
    Force(Vec<u32>),
    /// Whether a job adds or removes the witness.
    MixedVotes(bool),
}

/// A test whose result the witness uses to choose between two halves of a cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Test {
    /// All must succeed within the time.
    Commands(Vec<String>, Duration),
    /// Whether these nodes run at least as much as the others.
    Services(Vec<String>),
}

/// The I/O that the session needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Connect to the witness within this time.
    Connect(Duration),
    StartTls,
    Send(Box<Message>),
    Close,
    /// Read the revision now, because the files lag behind the CIB.
    Renew,
    Test(Test),
    /// Drop the result of the running test.
    CancelTest,
    /// Pass this vote to the engine.
    Poll(RingId, bool),
    /// Set the engine's `master_wins`.
    Share(bool),
    /// Keep this for the next session, for as long as the engine runs.
    Remember(Memory),
    /// Why the witness does not serve this node; `None` once it does.
    Trouble(Option<String>),
    /// Remove the device from the engine, and delete the trouble.
    Unregister,
}

/// The test for one ring, until its result is passed to the client.
struct Testing {
    ring: Ring,
    /// Without a result, the test has failed at this time.
    until: Time,
    has_passed: Option<bool>,
    /// Until this time, the result waits for the revision.
    renewing: Option<Time>,
}

/// Connects the protocol's [`Client`] to the engine and the tests, for one witness.
pub struct Session<K> {
    wanted: VoteSettings<K>,
    client: Client,
    membership: Option<(Ring, Vec<u32>)>,
    testing: Option<Testing>,
    has_vote: bool,
    outputs: VecDeque<Output>,
}

impl<K: PartialEq> Session<K> {
    /// `memory` is what the previous session on this engine has left.
    pub fn new(
        now: Time,
        wanted: VoteSettings<K>,
        node: NodeId,
        tls: Tls,
        memory: Memory,
    ) -> Session<K> {
        let settings = Settings { node: node.0, tls, ..wanted.device.client.clone() };
        let mut session = Session {
            client: Client::resume(settings, memory),
            wanted,
            membership: None,
            testing: None,
            has_vote: false,
            outputs: VecDeque::new(),
        };
        session.report_nodes(now);
        session
    }

    pub fn wanted(&self) -> &VoteSettings<K> {
        &self.wanted
    }

    pub fn membership(&self) -> Option<&(Ring, Vec<u32>)> {
        self.membership.as_ref()
    }

    pub fn is_connected(&self) -> bool {
        self.client.is_connected()
    }

    /// Whether the engine has a vote. It may still be that of the previous witness.
    pub fn has_vote(&self) -> bool {
        self.has_vote
    }

    /// The settings, while the engine has the vote of their witness.
    pub fn voting(&self) -> Option<&VoteSettings<K>> {
        (self.has_vote && self.client.is_granted()).then_some(&self.wanted)
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let test = self.testing.as_ref().map(|it| it.renewing.unwrap_or(it.until));
        self.client.next_deadline().into_iter().chain(test).min()
    }

    pub fn handle_timeout(&mut self, now: Time) {
        self.end_test(now);
        self.client.handle_timeout(now);
        self.drain(now);
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Engine(event) => self.on_engine(now, event),
            Input::Connected => self.pass(now, client::Input::Connected),
            Input::Closed(why) => self.pass(now, client::Input::Closed(why)),
            Input::Message(message) => self.pass(now, client::Input::Message(message)),
            Input::Revision(revision) => self.pass(now, client::Input::Revision(revision)),
            Input::Renewed(revision) => {
                self.testing.iter_mut().for_each(|it| it.renewing = None);
                self.pass(now, client::Input::Revision(revision));
                self.end_test(now);
            }
            Input::Tested(has_passed) => {
                self.testing.iter_mut().for_each(|it| it.has_passed = Some(has_passed));
                self.end_test(now);
            }
            Input::Force(members) => self.pass(now, client::Input::Force(members)),
            Input::MixedVotes(are_mixed) => self.pass(now, client::Input::MixedVotes(are_mixed)),
        }
    }

    /// Returns whether this session ends after its remaining outputs. Without its vote, a partition
    /// that lacks a node may lose quorum. `has_device` is whether the engine has a quorum device.
    pub fn follow(
        &mut self,
        now: Time,
        desired: &DesiredState<K>,
        has_device: impl FnOnce() -> bool,
    ) -> bool {
        if let DesiredState::Vote(next) = desired
            && (&next.nodes, next.config_version)
                != (&self.wanted.nodes, self.wanted.config_version)
        {
            self.wanted.nodes.clone_from(&next.nodes);
            self.wanted.config_version = next.config_version;
            self.report_nodes(now);
        }
        let members = self.membership.as_ref().map_or(0, |it| it.1.len());
        let is_whole = members >= self.wanted.nodes.len();
        let withdraws = match desired {
            // Like a restart of the client: a ring that forms meanwhile waits for the vote. This ring
            // has all nodes, so it may keep its vote until another witness answers. A single node
            // needs that.
            DesiredState::Vote(next) => return **next != self.wanted && is_whole,
            DesiredState::Finish => !has_device(),
            DesiredState::Leave => is_whole || !has_device(),
        };
        if withdraws {
            self.outputs.extend([Output::Unregister, Output::Remember(Memory::default())]);
        }
        withdraws
    }

    fn report_nodes(&mut self, now: Time) {
        let nodes = self.wanted.nodes.keys().copied().collect();
        self.pass(now, client::Input::Configuration(nodes, self.wanted.config_version));
    }

    fn on_engine(&mut self, now: Time, event: Event) {
        match event {
            Event::NodeList { ring, nodes, .. } => {
                let ring = Ring { node: ring.node.0, seq: ring.seq };
                let members = Vec::from_iter(nodes.iter().map(|id| id.0));
                self.membership = Some((ring, members.clone()));
                self.pass(now, client::Input::Membership(ring, members));
            }
            Event::Quorum { quorate, nodes, .. } => {
                // The id 0 is the device itself.
                let nodes = nodes.into_iter().filter(|(id, _)| id.0 != 0);
                let nodes =
                    nodes.map(|(id, state)| Node { id: id.0, state: state.try_into().ok() });
                self.pass(now, client::Input::Quorum(quorate, nodes.collect()));
            }
            Event::ExpectedVotes { .. } => {}
        }
    }

    fn pass(&mut self, now: Time, input: client::Input) {
        self.client.handle_input(now, input);
        self.drain(now);
    }

    fn drain(&mut self, now: Time) {
        while let Some(output) = self.client.poll_output() {
            let output = match output {
                client::Output::Connect => Output::Connect(self.wanted.device.client.timeout / 2),
                client::Output::StartTls => Output::StartTls,
                client::Output::Send(message) => Output::Send(message),
                client::Output::Close => Output::Close,
                client::Output::Test(ring, members) => {
                    self.begin_test(now, ring, &members);
                    Output::Renew
                }
                client::Output::Poll(ring, vote) => {
                    self.has_vote = vote;
                    Output::Poll(RingId { node: NodeId(ring.node), seq: ring.seq }, vote)
                }
                client::Output::Share(shares) => Output::Share(shares),
                client::Output::Remember(memory) => Output::Remember(memory),
                client::Output::Trouble(why) => Output::Trouble(why),
            };
            self.outputs.push_back(output);
        }
    }

    fn begin_test(&mut self, now: Time, ring: Ring, members: &[u32]) {
        let VoteSettings { device, nodes, .. } = &self.wanted;
        let names = Vec::from_iter(members.iter().filter_map(|id| nodes.get(id).cloned()));
        let test = match device.client.tests {
            Tests::Commands(_) => {
                Some(Test::Commands(device.commands.clone(), device.test_timeout))
            }
            Tests::Services if names.len() < nodes.len() => Some(Test::Services(names)),
            Tests::Services | Tests::None => None,
        };
        self.testing = Some(Testing {
            ring,
            until: now + device.test_timeout,
            has_passed: test.is_none().then_some(true),
            renewing: Some(now + RENEWAL_TIMEOUT),
        });
        self.outputs.push_back(test.map_or(Output::CancelTest, Output::Test));
    }

    fn end_test(&mut self, now: Time) {
        let Some(testing) = &mut self.testing else { return };
        testing.renewing.take_if(|until| *until <= now);
        let result = match testing.has_passed {
            _ if testing.renewing.is_some() => return,
            None if now < testing.until => return,
            Some(true) => Heuristics::Pass,
            Some(false) | None => Heuristics::Fail,
        };
        let input = client::Input::Tested(testing.ring, result);
        self.outputs.extend(testing.has_passed.is_none().then_some(Output::CancelTest));
        self.testing = None;
        self.pass(now, input);
    }
}
