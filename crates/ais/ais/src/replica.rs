//! Replicates the state through a CPG group.
//!
//! Every change of the group, the ring or quorum begins a *round*. Each daemon sends its status.
//! Once all have arrived, and all report quorum, the newest state is elected (`election`). Of the
//! daemons that have it, the one with the lowest node id sends it to those that lack it, while the
//! others continue. From then on all daemons apply each operation on delivery, and pass its results
//! to their clients once every member has confirmed its receipt (`receipts`).
//!
//! A daemon acts on the quorum in the statuses, not on its engine's notification directly, so all
//! members agree on which operations count.
//!
//! Source: `spec/ais.md` §9.

mod election;
mod group;
mod handover;
mod message;
mod outbox;
mod receipts;
mod response_timer;
mod store;
mod two_node;

pub use group::Ring;
pub use message::Version;
pub use message::ends_transfer;
pub use response_timer::RESPONSE_TIMEOUT;
pub use two_node::Manager;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use base::log::Priority;
use base::{NodeId, Time};

use crate::error::Error;
use crate::ids::{Call, ClientId, Clock, Process, Session};
use crate::members::{self, Presence};
use crate::protocol::members::{Identity, View};
use crate::protocol::{Level, Notice, Topic};
use crate::state::context::{Claim, Effect};
use crate::state::sessions::{Arrival, Fencing};
use crate::state::{Operation, State};
use crate::wire;
use election::{Statuses, Supplements};
use group::Group;
use handover::{Handover, SUCCESSOR_WAIT, Verdict};
use message::{Message, Settled, Status, Supplement, add_header};
use outbox::Outbox;
use receipts::Receipts;
use response_timer::ResponseTimer;
use store::Store;
use two_node::TwoNode;

/// The longest wait before the next expiration time is checked again. That time refers to the wall
/// clock, which can be set meanwhile.
const EXPIRY_WAIT_MAX: Duration = Duration::from_secs(60);

/// This node and the cluster, according to the engine's configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Configuration {
    pub identity: Identity,
    pub nodes: BTreeSet<NodeId>,
    pub has_quorum_provider: bool,
    pub is_two_node: bool,
}

/// An event from the engine or the resource manager.
#[derive(Debug)]
pub enum ClusterInput<'a> {
    /// This and the next two must arrive in the order in which CPG delivers them.
    Message {
        from: Process,
        bytes: &'a [u8],
    },
    Group(BTreeSet<Process>),
    Ring(Ring),
    Quorum {
        ring: u64,
        is_quorate: bool,
    },
    Configuration(Configuration),
    Fencing(Fencing),
    Manager(Manager),
}

/// Which requests the replica can serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// No requests, until all statuses and the state have arrived.
    Changing,
    /// Reads of the last state, because this partition has no quorum.
    ReadOnly,
    Serving,
}

pub(crate) enum ReplicaOutput {
    Effect(Effect),
    /// Results were discarded, so the clients' requests in progress have failed.
    Reset,
    /// The state has arrived. The node must call [`Replica::restore`].
    NeedsClaims,
    Log(Priority, String),
    /// This daemon cannot continue.
    Failed(String),
    /// This daemon may exit, as [`Replica::stop`] has requested. It must send no more messages.
    Stopped,
}

enum Phase {
    /// This daemon has not joined the group yet, or has left it.
    Outside,
    /// The daemons exchange statuses. `has_sent` is whether this one has sent its own.
    Exchange { round: u64, statuses: Statuses, supplements: Supplements, has_sent: bool },
    Inquorate {
        round: u64,
        /// Whether another member has a state that clients have used.
        has_other_copy: bool,
    },
    Quorate {
        round: u64,
        sessions: BTreeMap<Process, Session>,
        receipts: Receipts,
        handover: Handover,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Life {
    Running,
    /// With the time until which the last copy waits for another daemon.
    Stopping(Time),
    Stopped,
}

/// Whether the state agrees with what this daemon's clients hold.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Agreement {
    /// The daemon has just started, or has discarded results.
    Unknown,
    /// The daemon has submitted `Operation::Restore`, whose result is pending.
    Requested,
    Established,
}

pub(crate) struct Replica {
    process: Process,
    session: Session,
    now: Clock,
    configuration: Configuration,
    fencing: Fencing,
    two_node: TwoNode,
    /// The engine's last quorum notification: the ring's number, and whether it is quorate.
    quorum: Option<(u64, bool)>,
    /// The status that this daemon sent in this round, until it requests another round.
    sent_status: Option<(Status, Supplement)>,
    life: Life,
    group: Group,
    phase: Phase,
    agreement: Agreement,
    view: View,
    store: Store,
    outbox: Outbox,
    response_timer: Option<ResponseTimer>,
    /// Whether this daemon has submitted an `Operation::Expire` that has not been delivered yet.
    is_expiring: bool,
    outputs: VecDeque<ReplicaOutput>,
}

impl Replica {
    pub fn new(now: Clock, process: Process, configuration: Configuration) -> Replica {
        let session = Session { node: process.node, started: now.wall };
        Replica {
            process,
            session,
            now,
            configuration,
            fencing: Fencing::default(),
            two_node: TwoNode::default(),
            quorum: None,
            sent_status: None,
            life: Life::Running,
            group: Group::default(),
            phase: Phase::Outside,
            agreement: Agreement::Unknown,
            view: View::default(),
            store: Store::new(session),
            outbox: Outbox::default(),
            response_timer: None,
            is_expiring: false,
            outputs: VecDeque::new(),
        }
    }

    pub fn session(&self) -> Session {
        self.session
    }

    pub fn state(&self) -> Option<&State> {
        self.store.state()
    }

    pub fn version(&self) -> Option<Version> {
        self.store.version()
    }

    pub fn view(&self) -> &View {
        &self.view
    }

    pub fn availability(&self) -> Availability {
        match (&self.phase, self.agreement) {
            (Phase::Inquorate { .. }, _) => Availability::ReadOnly,
            (Phase::Quorate { .. }, Agreement::Established) => Availability::Serving,
            _ => Availability::Changing,
        }
    }

    /// Whether this partition has quorum, but another one may have it, too. Writes are then neither
    /// started nor acknowledged, and reads may be stale.
    pub fn awaits_fencing(&self) -> bool {
        matches!(self.phase, Phase::Quorate { .. }) && !self.state().is_some_and(State::may_grant)
    }

    /// The lowest level among the members of the last quorate round.
    pub fn level(&self) -> Level {
        self.store.level()
    }

    /// Whether a member is still receiving the state.
    pub fn is_transferring(&self) -> bool {
        let Phase::Quorate { receipts, handover, .. } = &self.phase else { return false };
        handover.is_transferring(receipts.stable(self.store.received().position()))
    }

    /// Hands over the state if necessary, and then outputs [`ReplicaOutput::Stopped`].
    pub fn stop(&mut self, now: Clock) {
        self.now = now;
        if self.life == Life::Running {
            self.life = Life::Stopping(now.mono + SUCCESSOR_WAIT);
            self.send_status();
        }
    }

    /// Ends a requested stop, unless the state has to be handed over first.
    fn check_stop(&mut self) {
        let Life::Stopping(until) = self.life else { return };
        let verdict = match &self.phase {
            _ if !self.state().is_some_and(State::is_used) => Verdict::Stop,
            Phase::Exchange { .. } => Verdict::Wait,
            Phase::Inquorate { has_other_copy: false, .. } => Verdict::LastCopy,
            Phase::Quorate { receipts, handover, .. } if self.store.is_current() => {
                let may_get_successor =
                    self.now.mono < until && self.group.ring_nodes().count() > 1;
                match handover.verdict(receipts.stable(self.store.received().position())) {
                    Verdict::LastCopy if may_get_successor => Verdict::Wait,
                    verdict => verdict,
                }
            }
            Phase::Outside | Phase::Inquorate { .. } | Phase::Quorate { .. } => Verdict::Stop,
        };
        if verdict == Verdict::LastCopy {
            let text = "Stopping with the last copy of the shared data in this partition. It is \
                        lost unless quorate-ais still runs in another partition. To keep the \
                        stores, run `quorate kv dump` before stopping all nodes";
            self.outputs.push_back(ReplicaOutput::Log(Priority::Warning, text.to_owned()));
        }
        if verdict != Verdict::Wait {
            self.life = Life::Stopped;
            self.outputs.push_back(ReplicaOutput::Stopped);
        }
    }

    /// The bytes of this daemon's operations that have not been applied yet.
    pub fn backlog(&self) -> usize {
        self.outbox.backlog()
    }

    pub fn watch(&mut self, topic: &Topic) {
        self.store.observer().watch(topic);
    }

    pub fn unwatch(&mut self, topic: &Topic) {
        self.store.observer().unwatch(topic);
    }

    /// Sends an operation, in this round or the next. Between a reset and [`Self::restore`] it is
    /// dropped, because `restore` sends everything that the clients hold.
    pub fn submit(&mut self, now: Clock, operation: Operation) {
        if self.agreement != Agreement::Unknown {
            self.outbox.send_operation(&Message::Operation { stamp: now.wall, operation });
        }
    }

    /// Makes the state agree with `claims`: the open objects and the locks of this daemon's
    /// clients, by client number and handle.
    pub fn restore(&mut self, claims: BTreeMap<(u64, u64), Claim>) {
        self.agreement = Agreement::Requested;
        self.submit(self.now, Operation::Restore(claims));
        // `submit` has dropped any fencing report since this daemon sent its status.
        self.submit(self.now, Operation::Report(self.fencing_report()));
    }

    /// Holds back the result of a read until all members have confirmed the operations that it
    /// reflects.
    pub fn hold(&mut self, effect: Effect) {
        self.store.hold(effect);
    }

    pub fn handle_input(&mut self, now: Clock, input: ClusterInput<'_>) {
        self.now = now;
        match input {
            ClusterInput::Message { from, bytes } => self.on_message(from, bytes),
            ClusterInput::Group(processes) => {
                if processes.iter().any(|process| process.node != self.process.node) {
                    self.two_node.on_peer_daemon();
                }
                if self.group.set_processes(processes) {
                    self.begin_round();
                }
            }
            ClusterInput::Ring(ring) => {
                self.fencing.down.retain(|node| !ring.members.contains(node));
                if self.group.set_ring(ring) {
                    self.begin_round();
                }
            }
            ClusterInput::Quorum { ring, is_quorate } => self.quorum = Some((ring, is_quorate)),
            ClusterInput::Configuration(configuration) => self.configuration = configuration,
            ClusterInput::Fencing(fencing) => {
                if std::mem::replace(&mut self.fencing, fencing) != self.fencing {
                    self.submit(now, Operation::Report(self.fencing_report()));
                }
            }
            ClusterInput::Manager(manager) => self.two_node.manager = manager,
        }
        self.follow_peer();
        self.send_status();
    }

    fn follow_peer(&mut self) {
        let had_withdrawn = self.two_node.withdraws();
        let is_alone = self.configuration.is_two_node && self.group.ring_nodes().count() == 1;
        let is_down = self.fencing.down.iter().any(|node| *node != self.process.node);
        self.two_node.update(is_alone, is_down);
        if self.two_node.withdraws() && !had_withdrawn {
            let text = "Acting as without quorum, because the other node is absent and Pacemaker \
                        has not joined on this one. To go on alone, start Pacemaker, which fences \
                        the other node. If it cannot, as in maintenance, make sure that the other \
                        node is off, and run `stonith_admin --confirm NODE`";
            self.outputs.push_back(ReplicaOutput::Log(Priority::Notice, text.to_owned()));
        }
    }

    /// The state of fencing to send to the group. A node in the ring is not reported as down,
    /// whatever the resource manager has recorded so far.
    fn fencing_report(&self) -> Fencing {
        let mut report = self.fencing.clone();
        for node in self.group.ring_nodes() {
            report.down.remove(&node);
        }
        report
    }

    fn begin_round(&mut self) {
        self.outbox.rewind();
        (self.response_timer, self.sent_status) = (None, None);
        self.phase = match self.group.round(self.process) {
            Some(round) => {
                let (statuses, supplements) = Default::default();
                Phase::Exchange { round, statuses, supplements, has_sent: false }
            }
            None => Phase::Outside,
        };
    }

    /// Sends this daemon's status, or requests another round if the status is out of date.
    fn send_status(&mut self) {
        let quorum = self.quorum.filter(|(ring, _)| *ring == self.group.ring_number());
        let Some((_, is_quorate)) = quorum else { return };
        let is_quorate = is_quorate && !self.two_node.withdraws();
        let Configuration { identity, nodes, has_quorum_provider, .. } = &self.configuration;
        let is_stopping = self.life != Life::Running;
        match self.phase {
            Phase::Exchange { round, has_sent: false, .. } => {
                let status = Status {
                    started: self.session.started,
                    now: self.now.wall,
                    is_quorate,
                    has_quorum_provider: *has_quorum_provider,
                    version: self.store.version(),
                    received: self.store.received(),
                    is_used: self.state().is_some_and(State::is_used),
                    was_reset: self.agreement == Agreement::Unknown,
                    fencing: self.fencing_report(),
                    configured: nodes.clone(),
                    presence: Presence::new(self.process.node, identity.clone(), &self.view),
                };
                let supplement =
                    Supplement { level: Level::OWN, settled: self.store.settled(), is_stopping };
                self.outbox.send_control(round, &supplement.to_message());
                self.outbox.send_control(round, &Message::Status(Box::new(status.clone())));
                (self.sent_status, self.response_timer) =
                    (Some((status, supplement)), Some(ResponseTimer::start(self.now.mono, 0)));
                if let Phase::Exchange { has_sent, .. } = &mut self.phase {
                    *has_sent = true;
                }
            }
            Phase::Inquorate { round, .. } | Phase::Quorate { round, .. } => {
                let is_outdated = |(status, supplement): &mut (Status, Supplement)| {
                    (status.is_quorate, &status.configured, status.presence.identity())
                        != (is_quorate, nodes, identity)
                        || supplement.is_stopping != is_stopping
                };
                if self.sent_status.take_if(is_outdated).is_some() {
                    self.outbox.send_control(round, &Message::Restart);
                }
            }
            Phase::Outside | Phase::Exchange { .. } => {}
        }
    }

    fn round(&self) -> Option<u64> {
        match self.phase {
            Phase::Outside => None,
            Phase::Exchange { round, .. }
            | Phase::Inquorate { round, .. }
            | Phase::Quorate { round, .. } => Some(round),
        }
    }

    fn on_message(&mut self, from: Process, bytes: &[u8]) {
        let Some((round, message)) = message::split_header(bytes) else {
            let text = format!(
                "Ignoring an invalid message from node {}. Check that all nodes run the same \
                 version of quorate-ais",
                from.node
            );
            return self.outputs.push_back(ReplicaOutput::Log(Priority::Warning, text));
        };
        if self.round() != Some(round) || !self.group.is_member(from) {
            return;
        }
        match (message, &mut self.phase) {
            (Message::Piece { data, .. }, Phase::Exchange { supplements, .. }) => {
                supplements.extend(Supplement::from_piece(&data).map(|it| (from, it)));
            }
            (Message::Status(status), Phase::Exchange { statuses, supplements, .. }) => {
                statuses.insert(from, *status);
                if self.group.members().all(|member| statuses.contains_key(&member)) {
                    let (statuses, supplements) =
                        (std::mem::take(statuses), std::mem::take(supplements));
                    self.end_exchange(round, &statuses, &supplements);
                }
            }
            (Message::Probe, _) if from == self.process => {
                self.response_timer
                    .iter_mut()
                    .for_each(|response_timer| response_timer.on_probe(self.now.mono));
            }
            (Message::Restart, _) => self.exclude(Vec::new()),
            (Message::Exclude { .. }, Phase::Exchange { statuses, .. }) => {
                let unresponsive =
                    self.group.members().filter(|member| !statuses.contains_key(member));
                let unresponsive = unresponsive.collect();
                self.exclude(unresponsive);
            }
            (Message::Exclude { position }, Phase::Quorate { receipts, .. }) => {
                let unresponsive = receipts.missing(position);
                if !unresponsive.is_empty() {
                    self.exclude(unresponsive);
                }
            }
            (Message::Received { position }, Phase::Quorate { receipts, .. }) => {
                receipts.record(from, position);
            }
            (Message::Operation { stamp, operation }, Phase::Quorate { sessions, .. }) => {
                let Some(session) = sessions.get(&from) else { return };
                self.is_expiring &= from != self.process || operation != Operation::Expire;
                match operation {
                    // It was submitted before an older daemon joined. That daemon cannot decode it,
                    // so all members skip it.
                    Operation::Command { client, request_id, command }
                        if command.level() > self.store.level() =>
                    {
                        let client = ClientId { session: *session, serial: client };
                        if from == self.process {
                            let call = Call { client, request_id };
                            self.store.hold(Effect::Reply(call, Err(Error::Version)));
                        }
                    }
                    operation => self.store.apply(stamp, *session, operation),
                }
                if from == self.process {
                    self.outbox.delivered(self.store.received().position(), true);
                }
            }
            (Message::Piece { data, is_last }, Phase::Quorate { handover, .. }) => {
                if is_last {
                    handover.on_last_piece(self.store.received().position().saturating_add(1));
                }
                self.on_piece(from, &data, is_last);
            }
            _ => {}
        }
    }

    /// Handles a piece of the snapshot that transfers the state.
    fn on_piece(&mut self, from: Process, data: &[u8], is_last: bool) {
        let was_current = self.store.is_current();
        if !self.store.add_piece(data, is_last) {
            let text = format!(
                "Exiting because node {} sent an invalid copy of the locks, shared data and \
                 events. Check that all nodes run the same version of quorate-ais",
                from.node
            );
            self.outputs.push_back(ReplicaOutput::Failed(text));
        } else if from == self.process {
            self.outbox.delivered(self.store.received().position(), false);
        } else if is_last && !was_current {
            let text =
                format!("Received the locks, shared data and events from node {}", from.node);
            self.outputs
                .extend([ReplicaOutput::Log(Priority::Notice, text), ReplicaOutput::NeedsClaims]);
        }
    }

    /// Begins another round without these members.
    fn exclude(&mut self, unresponsive: Vec<Process>) {
        let seconds = RESPONSE_TIMEOUT.as_secs();
        for process in &unresponsive {
            let text = format!(
                "The daemon on node {} is excluded because it did not respond for {seconds} s. An \
                 excluded daemon exits, and systemd restarts it. Check whether that node was \
                 overloaded or suspended",
                process.node
            );
            self.outputs.push_back(match *process == self.process {
                true => ReplicaOutput::Failed(text),
                false => ReplicaOutput::Log(Priority::Warning, text),
            });
        }
        self.group.restart(unresponsive);
        self.begin_round();
    }

    /// Ends the exchange of statuses.
    fn end_exchange(&mut self, round: u64, statuses: &Statuses, supplements: &Supplements) {
        self.response_timer = None;
        if !self.group.without_daemon().is_empty() {
            self.two_node.on_round_without_peer();
        }
        let is_quorate = statuses.values().all(|status| status.is_quorate);
        self.update_view(statuses, is_quorate);
        let Some(own) = statuses.get(&self.process).filter(|_| is_quorate) else {
            let has_other_copy = statuses.iter().any(|(at, it)| *at != self.process && it.is_used);
            self.phase = Phase::Inquorate { round, has_other_copy };
            return self.reset();
        };
        let sessions = statuses.iter().map(|(at, status)| (*at, election::session(*at, status)));
        let receipts = Receipts::new(self.process, self.group.members());
        let handover = Handover::new(self.process, statuses, supplements);
        self.phase = Phase::Quorate { round, sessions: sessions.collect(), receipts, handover };

        self.report_broken_transfer(statuses);
        let elected = election::elect(statuses, supplements);
        let level = election::level(statuses, supplements);
        if election::arrival(own, elected) != Arrival::Continues {
            // Warn of lost data: unless it lost quorum before or waited for fencing, this daemon's
            // partition may have accepted changes.
            if own.is_used && !own.was_reset && own.version == Some(self.store.settled().version) {
                let text =
                    "Replacing this node's locks, shared data and events with those of another \
                     partition. Changes made in this partition since the split are lost; repeat \
                     those that you need"
                        .to_owned();
                self.outputs.push_back(ReplicaOutput::Log(Priority::Warning, text));
            }
            self.reset();
        }
        let start = elected.unwrap_or_default().next(round).in_ring(self.group.ring_number());
        let holders = statuses.iter().filter(|(_, status)| status.version == elected);
        let holders: Vec<(&Process, &Status)> = holders.collect();
        let Some((sender, status)) = holders.first().filter(|_| own.version == elected) else {
            let settled = holders.first().map(|(sender, status)| match supplements.get(sender) {
                Some(supplement) => supplement.settled,
                None => Settled { is_used: status.is_used, version: elected.unwrap_or_default() },
            });
            return self.store.await_snapshot(start, level, settled.unwrap_or_default());
        };
        let membership = election::membership(statuses, elected, &self.group);
        self.store.enter(start, level, status.now, membership);
        if self.store.holds_unconfirmed_grant() {
            // The clients never get the grant, so restoring their claims releases the lock.
            self.reset();
        }
        if **sender == self.process
            && holders.len() < statuses.len()
            && let Some(state) = self.store.state()
        {
            self.outbox.send_snapshot(wire::encode(state));
        }
        if self.agreement == Agreement::Unknown {
            self.outputs.push_back(ReplicaOutput::NeedsClaims);
        }
    }

    /// Logs an error if this daemon was receiving a state that no member has any more.
    fn report_broken_transfer(&mut self, statuses: &Statuses) {
        let newest = statuses.values().filter_map(|status| status.version).max();
        if self.store.missing_data() > newest {
            let text = format!(
                "The transfer of the locks, shared data and events was interrupted, and no node of \
                 this partition has them. Continuing with {} state. Unless a node with the data \
                 returns, restore the stores with `quorate kv restore`",
                if newest.is_some() { "an older" } else { "an empty" }
            );
            self.outputs.push_back(ReplicaOutput::Log(Priority::Error, text));
        }
    }

    fn update_view(&mut self, statuses: &Statuses, is_quorate: bool) {
        let nodes = statuses.iter().map(|(process, status)| (process.node, &status.presence));
        let view = members::next_view(&nodes.collect(), self.group.ring_number(), is_quorate);
        let changes = members::changes(&self.view, &view);
        if changes.is_some() || is_quorate != self.view.is_quorate {
            let nodes: Vec<String> = statuses.keys().map(|at| at.node.to_string()).collect();
            let quorum = if is_quorate { "with" } else { "without" };
            let text = format!("Nodes that run quorate-ais: {}, {quorum} quorum", nodes.join(" "));
            self.outputs.push_back(ReplicaOutput::Log(Priority::Notice, text));
        }
        let members = changes.map(|changes| Notice::Members { view: view.number, changes });
        // `Node` reports regained quorum later, once it has the list of lost locks.
        let quorum = (self.view.is_quorate && !is_quorate).then_some(Notice::Quorum(false));
        let notices = members.into_iter().chain(quorum);
        self.outputs.extend(notices.map(Effect::Broadcast).map(ReplicaOutput::Effect));
        self.view = view;
    }

    /// Discards the unreleased results and the unapplied operations, because this daemon has lost
    /// quorum or cannot continue with its state. The clients' claims must then be restored.
    fn reset(&mut self) {
        self.store.discard_results();
        self.outbox.discard_operations();
        self.is_expiring = false;
        if std::mem::replace(&mut self.agreement, Agreement::Unknown) != Agreement::Unknown {
            self.outputs.push_back(ReplicaOutput::Reset);
        }
    }

    /// The time until the next expiration in the state. Only the member with the lowest node id
    /// submits `Operation::Expire`, so this is `None` on the others.
    fn until_expiry(&self) -> Option<Duration> {
        let is_first = self.group.members().next() == Some(self.process);
        if !is_first || self.is_expiring || self.availability() != Availability::Serving {
            return None;
        }
        let left = self.state()?.next_expiry()?.0.saturating_sub(self.now.wall.0);
        Some(Duration::from_nanos(left.max(0).unsigned_abs()).min(EXPIRY_WAIT_MAX))
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let response = self.response_timer.as_ref().and_then(ResponseTimer::next_deadline);
        let expiry = self.until_expiry().map(|left| self.now.mono + left);
        let stop = match self.life {
            Life::Stopping(until) if until > self.now.mono => Some(until),
            _ => None,
        };
        [response, expiry, stop].into_iter().flatten().min()
    }

    pub fn handle_timeout(&mut self, now: Clock) {
        self.now = now;
        if self.until_expiry() == Some(Duration::ZERO) {
            self.is_expiring = true;
            self.submit(now, Operation::Expire);
        }
        let message = self
            .response_timer
            .as_mut()
            .and_then(|response_timer| response_timer.handle_timeout(now.mono));
        if let Some((round, message)) = self.round().zip(message) {
            self.outbox.send_control(round, &message);
        }
    }

    pub fn poll_output(&mut self) -> Option<ReplicaOutput> {
        self.check_stop();
        if let Some(output) = self.outputs.pop_front() {
            return Some(output);
        }
        let Phase::Quorate { receipts, .. } = &self.phase else { return None };
        let received = self.store.received().position();
        let stable = receipts.stable(received);
        self.outbox.confirmed(stable);
        if self
            .response_timer
            .as_ref()
            .is_none_or(|response_timer| response_timer.position <= stable)
        {
            self.response_timer =
                (stable < received).then(|| ResponseTimer::start(self.now.mono, received));
        }
        let effect = self.store.release(stable)?;
        if matches!(effect, Effect::Restored { .. }) {
            self.agreement = Agreement::Established;
        }
        Some(ReplicaOutput::Effect(effect))
    }

    /// The next message for the group. One confirmation covers all inputs since the last call.
    pub fn poll_message(&mut self) -> Option<Vec<u8>> {
        if self.life == Life::Stopped {
            return None;
        }
        if let Some(message) = self.outbox.next_control() {
            return Some(message);
        }
        let Phase::Quorate { round, receipts, .. } = &mut self.phase else { return None };
        let position = self.store.received().position();
        match receipts.take_due(position) {
            true => Some(add_header(*round, &wire::encode(&Message::Received { position }))),
            false => self.outbox.next_data(*round),
        }
    }
}
