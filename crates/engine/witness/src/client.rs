//! The client on each node: reports to the witness, and passes its vote to the engine.
//!
//! This file keeps the connection, and `ballot` decides what the engine gets.
//!
//! Source: `spec/witness.md` §3, §8.

mod ballot;
mod test_run;

use std::collections::VecDeque;
use std::time::Duration;

use base::Time;

use crate::wire::{
    self, Algorithm, Fault, Heuristics, Kind, ListKind, Message, Node, Revision, Ring, TieBreaker,
    Tls, Vote,
};
use ballot::Ballot;
pub use ballot::Memory;
use test_run::TestRun;

const RECONNECT_DELAY: Duration = Duration::from_millis(500);
/// The most characters that are kept of a witness's text.
const TEXT_MAX: usize = 300;
const ABSTAINS: &str =
    "a job adds or removes the witness, so the missing nodes may have quorum without it";

/// Which tests decide between two halves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tests {
    None,
    /// The half that ran the services passes. It is found once for each ring.
    Services,
    /// The administrator's commands: for each ring and connection, and also at this interval.
    Commands(Option<Duration>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    pub cluster: String,
    pub node: u32,
    pub tls: Tls,
    pub algorithm: Algorithm,
    pub tie_breaker: TieBreaker,
    pub keeps_active: bool,
    /// `quorum.device.timeout`.
    pub timeout: Duration,
    /// After a partition has held the vote for this long, a watchdog has reset all other nodes.
    /// Zero without sbd. Only a witness without leases needs it.
    pub settled: Duration,
    pub tests: Tests,
    /// With `lms`, a node keeps its vote without a connection if `wait_for_all` is on.
    pub waits_for_all: bool,
    /// `quorum.device.votes`.
    pub votes: Option<usize>,
}

impl Settings {
    /// Whether this many members have quorum with the witness's vote, and only with it.
    fn vote_decides(&self, members: usize, configured: usize) -> bool {
        let votes = self.votes.unwrap_or(configured.saturating_sub(1));
        let half = configured.saturating_add(votes) / 2;
        members <= half && members.saturating_add(votes) > half
    }
}

#[derive(Debug)]
pub enum Input {
    Connected,
    /// The connection has failed or ended, for this reason.
    Closed(String),
    Message(Result<Box<Message>, Fault>),
    /// The configured nodes, and `config_version`.
    Configuration(Vec<u32>, Option<u64>),
    Membership(Ring, Vec<u32>),
    Quorum(bool, Vec<Node>),
    /// The result of [`Output::Test`] for this ring.
    Tested(Ring, Heuristics),
    /// The state of the local CIB. Pass it before each `Tested`, and soon after it has changed.
    Revision(Revision),
    /// An administrator has confirmed that all nodes except these are off.
    Force(Vec<u32>),
    /// Whether some nodes may count their votes without the witness. More than half of the nodes
    /// then have quorum by themselves, so fewer than half must not use its vote. Nor must one of
    /// two nodes that has booted.
    MixedVotes(bool),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    Connect,
    StartTls,
    Send(Box<Message>),
    Close,
    /// Run the tests for a ring with these members.
    Test(Ring, Vec<u32>),
    /// Pass this vote to the engine.
    Poll(Ring, bool),
    /// Set the engine's `master_wins`. The members that set it have quorum if one has the vote.
    Share(bool),
    /// Keep this for [`Client::resume`], for as long as the engine runs.
    Remember(Memory),
    /// Why the witness does not serve this node, or could not serve its next ring; `None` once it does.
    Trouble(Option<String>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Link {
    /// It connects at this time.
    Down(Time),
    /// It must be ready by this time.
    Greeting(Time),
    /// When the last answered echo was sent, the unanswered one, and when the next is due.
    Ready { alive: Time, echo: Option<Time>, next_echo: Time },
}

#[derive(Debug)]
pub struct Client {
    settings: Settings,
    link: Link,
    number: u32,
    configuration: (Vec<u32>, Option<u64>),
    membership: Option<(Ring, Vec<u32>)>,
    quorum: Option<(bool, Vec<Node>)>,
    /// Whether the witness has the current membership.
    is_reported: bool,
    /// The result of the tests for this ring, and the one that the witness has.
    tested: Option<Heuristics>,
    reported: Option<Heuristics>,
    test_run: TestRun,
    next_test: Option<Time>,
    revision: Revision,
    /// Whether the witness has announced leases on the latest connection.
    has_leases: bool,
    /// Why the connection has failed, until the next one is ready.
    failure: Option<String>,
    /// Why the witness could not pass the vote on, according to its last echo.
    hindrance: Option<String>,
    has_mixed_votes: bool,
    ballot: Ballot,
    /// What the shell has received last.
    polled: Option<(Ring, bool)>,
    shared: Option<bool>,
    remembered: Memory,
    trouble: Option<String>,
    next_poll: Option<Time>,
    outputs: VecDeque<Output>,
}

impl Client {
    /// The first client of an engine.
    pub fn new(settings: Settings) -> Client {
        Client::resume(settings, Memory::default())
    }

    /// A client that follows another one on the same engine.
    pub fn resume(settings: Settings, memory: Memory) -> Client {
        Client {
            ballot: Ballot::new(&settings, memory.clone()),
            settings,
            link: Link::Down(Time::ZERO),
            number: 0,
            configuration: (Vec::new(), None),
            membership: None,
            quorum: None,
            is_reported: false,
            tested: None,
            reported: None,
            test_run: TestRun::default(),
            next_test: None,
            revision: Revision::default(),
            has_leases: false,
            failure: None,
            hindrance: None,
            has_mixed_votes: false,
            polled: None,
            shared: None,
            remembered: memory,
            trouble: None,
            next_poll: None,
            outputs: VecDeque::new(),
        }
    }

    /// Whether the witness has accepted the current connection.
    pub fn is_connected(&self) -> bool {
        matches!(self.link, Link::Ready { .. })
    }

    /// Whether the witness has granted the vote to this ring, on the current connection.
    pub fn is_granted(&self) -> bool {
        self.ballot.is_granted()
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let link = match self.link {
            Link::Down(at) => self.membership.as_ref().map(|_| at),
            Link::Greeting(at) => Some(at),
            Link::Ready { alive, echo: Some(_), .. } => Some(alive + self.settings.timeout),
            Link::Ready { next_echo, .. } => Some(next_echo),
        };
        [link, self.next_poll, self.next_test].into_iter().flatten().min()
    }

    pub fn handle_timeout(&mut self, now: Time) {
        let timeout = self.settings.timeout;
        match self.link {
            Link::Down(at) if at <= now && self.ballot.must_abstain() => {
                (self.link, self.failure) =
                    (Link::Down(now + RECONNECT_DELAY), Some(ABSTAINS.into()));
            }
            Link::Down(at) if at <= now && self.membership.is_some() => {
                self.link = Link::Greeting(now + timeout);
                self.outputs.push_back(Output::Connect);
            }
            Link::Greeting(at) if at <= now => self.fail(now, "it does not answer".into()),
            Link::Ready { alive, .. } if alive + timeout <= now => {
                self.fail(now, "it does not answer".into())
            }
            Link::Ready { alive, echo: None, next_echo } if next_echo <= now => {
                self.link = Link::Ready { alive, echo: Some(now), next_echo: now + timeout / 4 };
                self.send(Message::new(Kind::Echo, None));
            }
            _ => {}
        }
        if self.next_test.take_if(|at| *at <= now).is_some() {
            self.test(now);
        }
        self.publish(now);
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Connected => {
                let cluster = Some(self.settings.cluster.clone());
                self.send(Message { cluster, ..Message::new(Kind::Preinit, None) });
            }
            Input::Closed(why) => self.fail(now, why),
            Input::Message(Ok(message)) => self.on_message(now, &message),
            Input::Message(Err(fault)) => {
                self.fail(now, format!("its answer is invalid: {}", fault.explanation()))
            }
            Input::Configuration(nodes, version) => {
                self.configuration = (nodes, version);
                self.send_configuration(ListKind::Configuration);
            }
            Input::Quorum(is_quorate, nodes) => {
                self.quorum = Some((is_quorate, nodes));
                self.send_quorum();
            }
            Input::Membership(ring, members) => self.on_ring(now, ring, members),
            Input::Tested(ring, result) => self.on_tested(now, ring, result),
            Input::Revision(revision) => {
                let has_changed = std::mem::replace(&mut self.revision, revision) != revision;
                if has_changed && self.is_reported && self.has_leases {
                    self.send(Message {
                        revision: Some(revision),
                        ..Message::new(Kind::Revision, None)
                    });
                }
            }
            Input::Force(confirmed) => self.force(confirmed),
            Input::MixedVotes(are_mixed) => self.has_mixed_votes = are_mixed,
        }
        self.publish(now);
    }

    fn on_ring(&mut self, now: Time, ring: Ring, members: Vec<u32>) {
        self.ballot.on_ring(now, ring, &members);
        if self.membership.as_ref().is_none_or(|(_, before)| *before != members) {
            self.test_run = TestRun::default();
        }
        self.membership = Some((ring, members));
        (self.tested, self.is_reported, self.polled) = (None, false, None);
        self.check_rival(now);
        self.report_membership(now);
        if let Some(result) = self.test_run.recent_result(now) {
            self.tested = Some(result);
            self.send_membership();
        }
    }

    /// A partition that may not use the vote disconnects, so that the others can get it.
    fn check_rival(&mut self, now: Time) {
        let Some((_, members)) = &self.membership else { return };
        let (size, configured) = (members.len(), self.configuration.0.len());
        // With `two_node`, the other node has quorum alone, and may have fenced this one.
        let must_wait_for_all = (size, configured) == (1, 2) && !self.ballot.had_vote();
        self.ballot.may_have_rival =
            self.has_mixed_votes && (size * 2 < configured || must_wait_for_all);
        if self.ballot.must_abstain() && !matches!(self.link, Link::Down(_)) {
            self.fail(now, ABSTAINS.into());
        }
    }

    fn force(&mut self, confirmed: Vec<u32>) {
        let is_same =
            |it: &[u32]| it.len() == confirmed.len() && it.iter().all(|id| confirmed.contains(id));
        if self.membership.as_ref().is_some_and(|(_, members)| is_same(members)) {
            self.ballot.force(confirmed, self.is_ready() || self.ballot.must_abstain());
            if self.is_reported {
                self.send_membership();
            }
        }
    }

    fn is_ready(&self) -> bool {
        matches!(self.link, Link::Ready { .. })
    }

    fn ring(&self) -> Option<Ring> {
        self.membership.as_ref().map(|(ring, _)| *ring)
    }

    fn send(&mut self, message: Message) {
        self.number = self.number.wrapping_add(1);
        self.outputs
            .push_back(Output::Send(Message { number: Some(self.number), ..message }.into()));
    }

    fn fail(&mut self, now: Time, why: String) {
        self.outputs.push_back(Output::Close);
        self.ballot.on_disconnected(match self.link {
            Link::Ready { alive, .. } => Some(alive),
            Link::Down(_) | Link::Greeting(_) => None,
        });
        (self.link, self.failure) = (Link::Down(now + RECONNECT_DELAY), Some(why));
        (self.is_reported, self.next_test) = (false, None);
    }

    fn on_message(&mut self, now: Time, message: &Message) {
        if let Some(fault) = message.fault.filter(|fault| *fault != Fault::None) {
            if fault == Fault::NotEnrolled {
                self.ballot.end_lease();
            }
            return self.fail(now, format!("it refuses: {}", fault.explanation()));
        }
        match (message.kind, self.link) {
            (Kind::PreinitReply, Link::Greeting(_)) => {
                self.init(now, message.tls.unwrap_or(Tls::Off))
            }
            (Kind::InitReply, Link::Greeting(until)) => {
                // The witness has counted since `Init`, which was sent after the greeting began.
                let age = self.settings.timeout.saturating_sub(until.since(now));
                let alive = Time::ZERO + now.since(Time::ZERO + age);
                self.link = Link::Ready { alive, echo: None, next_echo: now };
                (self.has_leases, self.failure) = (message.has_leases == Some(true), None);
                if !self.has_leases {
                    self.ballot.end_lease();
                }
                if message
                    .options
                    .as_ref()
                    .is_some_and(|all| all.contains(&wire::KEEPS_ACTIVE_OPTION))
                {
                    let keeps_active = Some(self.settings.keeps_active);
                    self.send(Message { keeps_active, ..Message::new(Kind::SetOption, None) });
                }
                self.send_configuration(ListKind::FirstConfiguration);
                self.report_membership(now);
            }
            (Kind::EchoReply, Link::Ready { echo: Some(alive), next_echo, .. }) => {
                self.link = Link::Ready { alive, echo: None, next_echo };
                self.hindrance = message.hindrance.as_ref().map(|why| {
                    let why = why.chars().filter(|it| !it.is_control()).take(TEXT_MAX);
                    format!("it cannot pass the vote on, because {}", String::from_iter(why))
                });
            }
            (_, Link::Ready { .. }) => {
                match message.vote.filter(|_| message.ring == self.ring() && self.is_reported) {
                    Some(Vote::Ack) => self.ballot.on_granted(self.has_leases),
                    Some(Vote::Nack) => self.ballot.on_denied(message.denial),
                    Some(Vote::AskLater | Vote::Wait | Vote::NoChange) | None => {}
                }
                // The engine must have lost the vote before the witness gets the confirmation.
                self.publish(now);
                if message.kind == Kind::Vote {
                    self.outputs.push_back(Output::Send(
                        Message::new(Kind::VoteReply, message.number).into(),
                    ));
                }
                self.send_heuristics();
            }
            _ => {}
        }
    }

    fn init(&mut self, now: Time, offered: Tls) {
        match (self.settings.tls, offered) {
            (Tls::Required, Tls::Off) => return self.fail(now, "it does not offer TLS".into()),
            (Tls::Off, _) | (_, Tls::Off) => {}
            _ => {
                self.send(Message::new(Kind::StartTls, None));
                self.outputs.push_back(Output::StartTls);
            }
        }
        let ((messages, options), settings) = (wire::supported(), &self.settings);
        self.send(Message {
            messages: Some(messages),
            options: Some(options),
            node: Some(settings.node),
            algorithm: Some(settings.algorithm),
            heartbeat_ms: u32::try_from(settings.timeout.as_millis() * 4 / 5).ok(),
            tie_breaker: Some(settings.tie_breaker),
            ring: self.ring(),
            has_leases: Some(true),
            ..Message::new(Kind::Init, None)
        });
    }

    fn list(kind: ListKind, ids: &[u32]) -> Message {
        let nodes = ids.iter().map(|&id| Node { id, state: None }).collect();
        Message { list: Some(kind), nodes, ..Message::new(Kind::List, None) }
    }

    fn send_configuration(&mut self, kind: ListKind) {
        if self.is_ready() {
            let (nodes, config_version) = &self.configuration;
            self.send(Message { config_version: *config_version, ..Client::list(kind, nodes) });
        }
    }

    fn send_quorum(&mut self) {
        if let Some((is_quorate, nodes)) = self.quorum.clone().filter(|_| self.is_reported) {
            self.send(Message {
                is_quorate: Some(is_quorate),
                nodes,
                ..Client::list(ListKind::Quorum, &[])
            });
        }
    }

    fn test(&mut self, now: Time) {
        if let Some((ring, members)) = &self.membership
            && self.test_run.begin(now, *ring)
        {
            self.outputs.push_back(Output::Test(*ring, members.clone()));
        }
    }

    /// Sends the membership, after the tests if they are needed.
    fn report_membership(&mut self, now: Time) {
        match (self.settings.tests, self.tested) {
            // Only now does the CIB show where the services ran. A test also renews the revision.
            (Tests::Services | Tests::None, None) => self.test(now),
            (Tests::Commands(_), _) if self.is_ready() => self.test(now),
            _ => self.send_membership(),
        }
    }

    fn heuristics(&self) -> Option<Heuristics> {
        match self.settings.tests {
            Tests::None => None,
            Tests::Services => self.ballot.runs_services().or(self.tested),
            Tests::Commands(_) => self.tested,
        }
    }

    fn send_membership(&mut self) {
        let Some((ring, members)) = self.membership.as_ref().filter(|_| self.is_ready()) else {
            return;
        };
        self.reported = self.heuristics();
        self.send(Message {
            ring: Some(*ring),
            heuristics: self.reported,
            revision: self.has_leases.then_some(self.revision),
            had_vote: self.has_leases.then_some(self.ballot.had_vote()),
            is_forced: self.has_leases.then_some(self.ballot.is_forced()),
            ..Client::list(ListKind::Membership, members)
        });
        self.is_reported = true;
        self.send_quorum();
    }

    fn send_heuristics(&mut self) {
        let heuristics = self.heuristics();
        if self.is_reported && std::mem::replace(&mut self.reported, heuristics) != heuristics {
            self.send(Message { heuristics, ..Message::new(Kind::Heuristics, None) });
        }
    }

    fn on_tested(&mut self, now: Time, ring: Ring, result: Heuristics) {
        if !self.test_run.end(now, ring, result) {
            return;
        }
        self.tested = Some(result);
        if self.is_reported {
            self.send_heuristics();
        } else {
            self.send_membership();
        }
        if let Tests::Commands(Some(interval)) = self.settings.tests {
            self.next_test = self.is_ready().then_some(now + interval);
        }
    }

    /// Passes on what has changed, and repeats the vote when that is due.
    fn publish(&mut self, now: Time) {
        self.check_rival(now);
        let Some((ring, members)) = &self.membership else { return };
        let is_needed =
            self.settings.algorithm.needs_vote(members.len(), self.configuration.0.len());
        let vote = self.ballot.cast(now, is_needed, self.failure.is_none()).map(|it| (*ring, it));
        if self.remembered != *self.ballot.memory() {
            self.remembered = self.ballot.memory().clone();
            self.outputs.push_back(Output::Remember(self.remembered.clone()));
        }
        // Before the vote, which ends the engine's wait for a new ring.
        let shares = members.len() > 1
            && !self.has_mixed_votes
            && self.settings.vote_decides(members.len(), self.configuration.0.len())
            && self.ballot.may_share(now);
        if self.shared.replace(shares) != Some(shares) {
            self.outputs.push_back(Output::Share(shares));
        }
        let has_changed = std::mem::replace(&mut self.polled, vote) != vote;
        if has_changed || self.next_poll.is_none_or(|at| at <= now) {
            self.outputs.extend(vote.map(|(ring, vote)| Output::Poll(ring, vote)));
            // The engine keeps a vote for `timeout`. Most of that is left for a restart of the client.
            self.next_poll = Some(now + self.settings.timeout / 6);
        }
        let trouble =
            self.failure.as_deref().or(self.ballot.explanation()).or(self.hindrance.as_deref());
        if self.trouble.as_deref() != trouble {
            self.trouble = trouble.map(str::to_owned);
            self.outputs.push_back(Output::Trouble(self.trouble.clone()));
        }
        debug_assert!(self.is_ready() || !self.is_reported, "a report outlives its connection");
        debug_assert!(
            self.is_reported || !self.ballot.has_answer(),
            "an answer outlives its report"
        );
    }
}
