//! The client on each node: reports to the witness, and passes its vote to the engine.
//!
//! Two rules go beyond upstream's, so that fencing by watchdog stays safe:
//!
//! - The vote ends `timeout` after the last answered echo was sent. That is before the witness
//!   drops a silent client and gives the vote to another partition.
//! - A partition that needs the vote, and loses it before all other nodes have been reset, goes
//!   without it until its own watchdog has expired. Otherwise the vote could go back and forth, and
//!   both halves would survive and believe the other one reset.
//!
//! Source: `spec/witness.md` §3.

use std::collections::VecDeque;
use std::time::Duration;

use base::Time;

use crate::wire::{
    self, Algorithm, Fault, Heuristics, Kind, ListKind, Message, Node, Ring, TieBreaker, Tls, Vote,
};

const RECONNECT_DELAY: Duration = Duration::from_millis(500);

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
    pub settled: Duration,
    pub tests: Tests,
    /// With `lms`, a node keeps its vote without a connection if `wait_for_all` is on.
    pub waits_for_all: bool,
}

#[derive(Debug)]
pub enum Input {
    Connected,
    /// The connection has failed or ended, for this reason.
    Closed(String),
    Message(Result<Message, Fault>),
    /// The configured nodes, and `config_version`.
    Configuration(Vec<u32>, Option<u64>),
    Membership(Ring, Vec<u32>),
    Quorum(bool, Vec<Node>),
    /// The result of [`Output::Test`] for this ring.
    Tested(Ring, Heuristics),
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
    /// Why the witness cannot be used; `None` once it can.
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
    heuristics: Option<Heuristics>,
    next_test: Option<Time>,
    /// The witness's vote; `None` while it decides.
    vote: Option<bool>,
    /// Since when the engine has the vote in this ring, and whether it ever had it.
    held_since: Option<Time>,
    has_held: bool,
    /// No vote is cast before this time.
    barred_until: Time,
    next_poll: Option<Time>,
    outputs: VecDeque<Output>,
}

impl Client {
    pub fn new(settings: Settings) -> Client {
        Client {
            settings,
            link: Link::Down(Time::ZERO),
            number: 0,
            configuration: (Vec::new(), None),
            membership: None,
            quorum: None,
            is_reported: false,
            heuristics: None,
            next_test: None,
            vote: Some(false),
            held_since: None,
            has_held: false,
            barred_until: Time::ZERO,
            next_poll: None,
            outputs: VecDeque::new(),
        }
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
            self.test();
        }
        if self.next_poll.is_some_and(|at| at <= now) {
            self.poll(now);
        }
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
            Input::Membership(ring, members) => {
                self.membership = Some((ring, members));
                (self.held_since, self.has_held, self.heuristics, self.is_reported) =
                    (None, false, None, false);
                // The engine completes the membership with the next poll.
                self.set_vote(now, if self.is_ready() { None } else { Some(false) });
                self.report_membership();
            }
            Input::Tested(ring, result) => self.on_tested(now, ring, result),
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
        self.outputs.extend([Output::Close, Output::Trouble(Some(why))]);
        (self.link, self.is_reported, self.next_test) =
            (Link::Down(now + RECONNECT_DELAY), false, None);
        let may_keep = self.settings.algorithm == Algorithm::Lms && self.settings.waits_for_all;
        self.set_vote(now, Some(may_keep && self.vote == Some(true)));
    }

    fn on_message(&mut self, now: Time, message: &Message) {
        if let Some(fault) = message.fault.filter(|fault| *fault != Fault::None) {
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
                self.outputs.push_back(Output::Trouble(None));
                if message
                    .options
                    .as_ref()
                    .is_some_and(|all| all.contains(&wire::KEEPS_ACTIVE_OPTION))
                {
                    let keeps_active = Some(self.settings.keeps_active);
                    self.send(Message { keeps_active, ..Message::new(Kind::SetOption, None) });
                }
                self.send_configuration(ListKind::FirstConfiguration);
                self.report_membership();
            }
            (Kind::EchoReply, Link::Ready { echo: Some(alive), next_echo, .. }) => {
                self.link = Link::Ready { alive, echo: None, next_echo };
            }
            (_, Link::Ready { .. }) => {
                match message.vote.filter(|_| message.ring == self.ring() && self.is_reported) {
                    Some(vote @ (Vote::Ack | Vote::Nack)) => {
                        self.set_vote(now, Some(vote == Vote::Ack))
                    }
                    Some(Vote::AskLater | Vote::Wait | Vote::NoChange) | None => {}
                }
                if message.kind == Kind::Vote {
                    self.outputs.push_back(Output::Send(
                        Message::new(Kind::VoteReply, message.number).into(),
                    ));
                }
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

    fn test(&mut self) {
        self.outputs
            .extend(self.membership.clone().map(|(ring, members)| Output::Test(ring, members)));
    }

    /// Sends the membership, after the tests if they are needed.
    fn report_membership(&mut self) {
        match (self.settings.tests, self.heuristics) {
            // Only now does the CIB show where the services ran.
            (Tests::Services, None) => self.test(),
            (Tests::Commands(_), _) if self.is_ready() => self.test(),
            _ => self.send_membership(),
        }
    }

    fn send_membership(&mut self) {
        let Some((ring, members)) = self.membership.as_ref().filter(|_| self.is_ready()) else {
            return;
        };
        // A half that has had the vote runs the services by now.
        let has_won = self.has_held && self.settings.tests == Tests::Services;
        let heuristics = if has_won { Some(Heuristics::Pass) } else { self.heuristics };
        self.send(Message {
            ring: Some(*ring),
            heuristics,
            ..Client::list(ListKind::Membership, members)
        });
        self.is_reported = true;
        self.send_quorum();
    }

    fn on_tested(&mut self, now: Time, ring: Ring, result: Heuristics) {
        if Some(ring) != self.ring() {
            return;
        }
        // A half that is without the witness at the split loses, and stops its services.
        let has_lost = self.settings.tests == Tests::Services && !self.is_ready();
        let result = Some(if has_lost { Heuristics::Fail } else { result });
        let has_changed = std::mem::replace(&mut self.heuristics, result) != result;
        if !self.is_reported {
            self.send_membership();
        } else if has_changed {
            self.send(Message { heuristics: result, ..Message::new(Kind::Heuristics, None) });
        }
        if let Tests::Commands(Some(interval)) = self.settings.tests {
            self.next_test = self.is_ready().then_some(now + interval);
        }
    }

    fn set_vote(&mut self, now: Time, vote: Option<bool>) {
        self.vote = vote;
        let is_young = |since: Time| now.since(since) < self.settings.settled;
        if vote == Some(false) && self.held_since.take().is_some_and(is_young) && self.needs_vote()
        {
            self.barred_until = now + self.settings.settled;
        }
        if vote == Some(false) && self.settings.tests == Tests::Services && self.is_reported {
            (self.heuristics, self.has_held) = (Some(Heuristics::Fail), false);
        }
        self.poll(now);
    }

    fn needs_vote(&self) -> bool {
        let members = self.membership.as_ref().map_or(0, |(_, members)| members.len());
        match self.settings.algorithm {
            Algorithm::Lms => members < self.configuration.0.len(),
            _ => members * 2 <= self.configuration.0.len(),
        }
    }

    fn poll(&mut self, now: Time) {
        self.next_poll = None;
        let Some((ring, vote)) = self.ring().zip(self.vote) else { return };
        let casts = vote && (now >= self.barred_until || !self.needs_vote());
        if casts {
            self.held_since.get_or_insert(now);
            self.has_held = true;
        }
        self.outputs.push_back(Output::Poll(ring, casts));
        self.next_poll = Some(now + self.settings.timeout / 3);
    }
}
