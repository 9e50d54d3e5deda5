//! The core of one daemon: its clients, and its replica of the state. The core does no I/O. The
//! *shell*, the crate `ais-daemon`, passes it [`Input`]s and carries out its [`Output`]s.
//!
//! `serial` is a client's number. `call` is the number that the client has given a request, and
//! `request_id` the number that this daemon has given it.

mod client;
mod interests;
mod ledger;
mod mailbox;
mod requests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use base::log::Priority;
use base::{NodeId, Time};

use crate::components::{Action, Components};
use crate::ids::{Call, ClientId, Clock, Process};
use crate::limits;
use crate::protocol::events::{Content, Event, RESERVED_IDS};
use crate::protocol::{Notice, Outcome, Request};
use crate::replica::{Availability, ClusterInput, Configuration, Replica, ReplicaOutput};
use crate::state::context::Effect;
use crate::state::protection::Assignments;
use crate::state::{Operation, State};
use client::Client;
use ledger::Intent;
use requests::{Handler, Timers};

/// An event for the core. The shell numbers the clients and never reuses a number.
#[derive(Debug)]
pub enum Input<'a> {
    Cluster(ClusterInput<'a>),
    Connected(u64),
    Request {
        client: u64,
        call: u64,
        request: Request,
    },
    Disconnected(u64),
    /// An event for the local subscribers of the cluster's own channel.
    ClusterEvent(Content),
    /// A [monitored](Node::monitored) process has ended in one of these ways (`components::exits`).
    ProcessEnded {
        pid: u32,
        exits: u32,
    },
    /// Requests [`Output::Stopped`]. Clients are served until then.
    Stop,
}

/// What the shell has to do.
#[derive(Debug)]
pub enum Output {
    /// Send this to the CPG group, after all earlier messages.
    Send(Vec<u8>),
    Reply {
        client: u64,
        call: u64,
        outcome: Outcome,
    },
    /// Whether notices wait for a client. Apply it before sending the replies of this batch.
    HasNotices {
        client: u64,
        any: bool,
    },
    /// [`Node::is_ready_for`] may have changed for this client, even if it gets no reply now.
    Ready(u64),
    Log(Priority, String),
    /// Log this and exit.
    Failed(String),
    /// Exit: another daemon has the state, or none is there to take it.
    Stopped,
}

pub struct Node {
    now: Clock,
    replica: Replica,
    clients: BTreeMap<u64, Client>,
    components: Components,
    /// The components' states as they were last sent to the group.
    published: Assignments,
    max_locks: usize,
    timers: Timers,
    /// The clients whose requests are postponed until a membership change is complete.
    postponed: BTreeSet<u64>,
    /// The clients whose writes are postponed until a lost node is fenced or has returned.
    blocked: BTreeSet<u64>,
    /// The outcomes of the writes that were in progress when that node was lost. It may lack them.
    withheld: Vec<(Call, Outcome)>,
    /// The counter in the id of the last event on the cluster's own channel.
    cluster_event_counter: u32,
    /// The nodes for which "Waiting for the fencing" has been logged, and that still delay locks.
    awaited: BTreeSet<NodeId>,
    outputs: VecDeque<Output>,
}

impl Node {
    /// `max_locks` limits the locks of each client.
    pub fn new(
        now: Clock,
        process: Process,
        configuration: Configuration,
        max_locks: usize,
    ) -> Node {
        let replica = Replica::new(now, process, configuration);
        Node {
            now,
            components: Components::new(replica.session()),
            published: Assignments::new(),
            replica,
            clients: BTreeMap::new(),
            max_locks,
            timers: Timers::default(),
            postponed: BTreeSet::new(),
            blocked: BTreeSet::new(),
            withheld: Vec::new(),
            cluster_event_counter: 0,
            awaited: BTreeSet::new(),
            outputs: VecDeque::new(),
        }
    }

    pub fn availability(&self) -> Availability {
        self.replica.availability()
    }

    /// Whether a daemon that has just started is ready: it has the state, or cannot get it because
    /// its partition has no quorum.
    pub fn is_ready(&self) -> bool {
        self.availability() != Availability::Changing
    }

    /// Whether this daemon or another member is still receiving the state.
    pub fn is_transferring(&self) -> bool {
        self.replica.is_transferring()
    }

    /// Whether the shell may pass another request of this client.
    pub fn is_ready_for(&self, client: u64) -> bool {
        let is_congested = self.replica.backlog() >= limits::BACKLOG_BYTES_CONGESTED;
        self.clients.get(&client).is_some_and(|client| client.is_ready(is_congested))
    }

    /// The processes whose end the shell has to report.
    pub fn monitored(&self) -> BTreeSet<u32> {
        self.components.monitored()
    }

    /// The version of this node's copy of the state.
    pub fn version(&self) -> Option<crate::replica::Version> {
        self.replica.version()
    }

    /// This node's copy of the state, encoded so that copies can be compared.
    pub fn encoded_state(&self) -> Option<Vec<u8>> {
        self.replica.state().map(crate::wire::encode)
    }

    /// Whether this node's copy of the state lets it grant locks.
    pub fn may_grant(&self) -> bool {
        self.replica.state().is_some_and(|state| state.may_grant())
    }

    #[cfg(test)]
    pub(crate) fn replica(&self) -> &Replica {
        &self.replica
    }

    /// Answers a query from this node's copy of the state, even if that is not up to date.
    pub fn inspect(&self, query: &crate::protocol::Query) -> Option<Outcome> {
        let client = ClientId { session: self.replica.session(), serial: 0 };
        Some(self.replica.state()?.query(client, query))
    }

    pub fn handle_input(&mut self, now: Clock, input: Input<'_>) {
        self.now = now;
        match input {
            Input::Cluster(input) => self.replica.handle_input(now, input),
            Input::Connected(client) => drop(self.clients.insert(client, Client::default())),
            Input::Request { client, call, request } => {
                self.on_request(client, call, request, now.mono);
            }
            Input::Disconnected(client) => self.on_disconnect(client),
            Input::ProcessEnded { pid, exits } => self.components.handle_exit(pid, exits),
            Input::ClusterEvent(content) => self.on_cluster_event(content),
            Input::Stop => self.replica.stop(now),
        }
        self.drain_replica();
    }

    pub fn handle_timeout(&mut self, now: Clock) {
        self.now = now;
        self.replica.handle_timeout(now);
        self.components.handle_timeout(now.mono);
        self.run_component_actions();
        while let Some((client, request_id)) = self.timers.pop_due(now.mono) {
            self.replica.submit(now, Operation::Cancel { client, request_id });
        }
        self.drain_replica();
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let (replica, components) = (self.replica.next_deadline(), self.components.next_deadline());
        [self.timers.next_deadline(), replica, components].into_iter().flatten().min()
    }

    /// Call this after a batch of inputs: one message then confirms all of them to the group.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front().or_else(|| self.replica.poll_message().map(Output::Send))
    }

    fn on_request(&mut self, serial: u64, call: u64, request: Request, arrived: Time) {
        let Some(client) = self.clients.get_mut(&serial) else { return };
        if self.replica.availability() == Availability::Changing && requests::needs_round(&request)
        {
            client.postponed.push_back((call, request, arrived));
            self.postponed.insert(serial);
            return;
        } else if request.is_write() && self.replica.awaits_fencing() {
            client.postponed.push_back((call, request, arrived));
            self.blocked.insert(serial);
            return;
        }
        let Node { now, max_locks, ref mut replica, ref mut components, ref mut timers, .. } =
            *self;
        let mut handler =
            Handler { now, arrived, serial, client, replica, components, timers, max_locks };
        let reply = handler.handle(call, request);
        self.reply(serial, reply);
        if !self.components.actions.is_empty() {
            self.run_component_actions();
        }
    }

    fn run_component_actions(&mut self) {
        for action in std::mem::take(&mut self.components.actions) {
            match action {
                Action::Reply((client, call), outcome) => self.reply(client, Some((call, outcome))),
                Action::Notify(client, notice) => self.notify(client, notice),
            }
        }
        let assignments = self.components.assignments();
        if assignments != self.published {
            self.published = assignments.clone();
            self.replica.submit(self.now, Operation::Assign(assignments));
        }
    }

    fn notify(&mut self, serial: u64, notice: Notice) {
        let Some(Client { interests, .. }) = self.clients.get_mut(&serial) else { return };
        match notice {
            Notice::Event { handle, event, .. } => {
                interests.offer_event(self.now.wall, handle, event)
            }
            notice => interests.mailbox.push(Arc::new(notice)),
        }
        self.reply(serial, None);
    }

    fn on_disconnect(&mut self, serial: u64) {
        let Some(mut client) = self.clients.remove(&serial) else { return };
        self.components.handle_disconnect(serial);
        self.run_component_actions();
        for request_id in client.request_ids() {
            self.timers.remove(serial, request_id, &mut client);
        }
        if client.count_pending() > 0 || client.ledger.claims().next().is_some() {
            self.replica.submit(self.now, Operation::Disconnect { client: serial });
        }
        client.interests.topics().for_each(|topic| self.replica.unwatch(topic));
    }

    fn on_cluster_event(&mut self, content: Content) {
        self.cluster_event_counter =
            self.cluster_event_counter.wrapping_add(1).max(RESERVED_IDS + 1);
        let id =
            u64::from(self.replica.session().node.0) << 32 | u64::from(self.cluster_event_counter);
        let now = self.now.wall;
        let event = Arc::new(Event { id, serial: id, published: now, content });
        self.for_all(|Client { ledger, interests, .. }| {
            for handle in ledger.cluster_channels() {
                interests.offer_event(now, *handle, event.clone());
            }
        });
    }

    /// Applies `change` to every client, and signals the resulting changes of their mailboxes.
    fn for_all(&mut self, mut change: impl FnMut(&mut Client)) {
        for (serial, client) in &mut self.clients {
            change(client);
            self.outputs.extend(signal(*serial, client));
        }
    }

    /// Signals a change of a client's mailbox, and sends the reply if there is one.
    fn reply(&mut self, client: u64, reply: Option<(u64, Outcome)>) {
        let Some(entry) = self.clients.get_mut(&client) else { return };
        self.outputs.extend(signal(client, entry));
        self.outputs.extend(reply.map(|(call, outcome)| Output::Reply { client, call, outcome }));
    }

    /// Handles the replica's outputs. Once a membership change is complete, also handles the
    /// requests that were postponed during it.
    fn drain_replica(&mut self) {
        loop {
            while let Some(output) = self.replica.poll_output() {
                self.on_replica_output(output);
            }
            if self.replica.availability() == Availability::Changing {
                return;
            }
            if !self.replica.awaits_fencing() {
                self.postponed.append(&mut self.blocked);
                for (call, outcome) in std::mem::take(&mut self.withheld) {
                    self.finish(call.client.serial, call.request_id, outcome);
                }
            }
            let Some(serial) = self.postponed.pop_first() else { break };
            let client = self.clients.get_mut(&serial);
            let requests = client.map(|client| std::mem::take(&mut client.postponed));
            for (call, request, arrived) in requests.unwrap_or_default() {
                self.on_request(serial, call, request, arrived);
            }
            self.outputs.push_back(Output::Ready(serial));
        }
        self.log_awaited();
    }

    fn log_awaited(&mut self) {
        let state = self.replica.state().filter(|_| self.availability() == Availability::Serving);
        let awaited = state.map(State::awaited).unwrap_or_default();
        for node in awaited.difference(&self.awaited) {
            let text = format!(
                "Waiting for the fencing of node {node}, which may hold locks. If that node is \
                 powered off and cannot be fenced, run `stonith_admin --confirm NAME`; \
                 `crm_node -l` shows the name for each node ID"
            );
            self.outputs.push_back(Output::Log(Priority::Notice, text));
        }
        self.awaited = awaited;
    }

    fn on_replica_output(&mut self, output: ReplicaOutput) {
        match output {
            ReplicaOutput::Effect(effect) => self.on_effect(effect),
            ReplicaOutput::Log(priority, text) => {
                self.outputs.push_back(Output::Log(priority, text))
            }
            ReplicaOutput::Failed(text) => self.outputs.push_back(Output::Failed(text)),
            ReplicaOutput::Stopped => self.outputs.push_back(Output::Stopped),
            ReplicaOutput::NeedsClaims => {
                let claims = self.clients.iter().flat_map(|(serial, client)| {
                    client.ledger.claims().map(|(handle, claim)| ((*serial, handle), claim))
                });
                self.replica.restore(claims.collect());
                if !self.published.is_empty() {
                    self.replica.submit(self.now, Operation::Assign(self.published.clone()));
                }
            }
            ReplicaOutput::Reset => {
                self.withheld.clear();
                let mut interrupted = Vec::new();
                for (serial, client) in &mut self.clients {
                    for request_id in client.request_ids() {
                        let outcome = client.pending(request_id).map(|it| it.intent.interrupted());
                        interrupted.extend(outcome.map(|outcome| (*serial, request_id, outcome)));
                    }
                }
                for (serial, request_id, outcome) in interrupted {
                    self.finish(serial, request_id, outcome);
                }
            }
        }
    }

    fn finish(&mut self, serial: u64, request_id: u64, outcome: Outcome) {
        let Some(client) = self.clients.get_mut(&serial) else { return };
        self.timers.remove(serial, request_id, client);
        let reply = client.finish(request_id, outcome);
        self.reply(serial, reply);
    }

    fn intent(&mut self, call: Call) -> Option<&Intent> {
        Some(&self.clients.get_mut(&call.client.serial)?.pending(call.request_id)?.intent)
    }

    fn on_effect(&mut self, effect: Effect) {
        match effect {
            Effect::Reply(call, outcome) => {
                if self.replica.awaits_fencing() && matches!(self.intent(call), Some(Intent::Write))
                {
                    self.withheld.push((call, outcome));
                } else {
                    self.finish(call.client.serial, call.request_id, outcome);
                }
            }
            Effect::NotWaiting(call) => {
                if let Some(Intent::Check) = self.intent(call) {
                    let outcome = requests::check_fresh(&self.replica);
                    self.finish(call.client.serial, call.request_id, outcome);
                }
            }
            Effect::Waiting(call) => {
                let client = self.clients.get_mut(&call.client.serial);
                let reply = client.and_then(|client| client.mark_waiting(call.request_id));
                self.reply(call.client.serial, reply);
                self.outputs.push_back(Output::Ready(call.client.serial));
            }
            Effect::Notice(client, notice) => self.notify(client.serial, notice),
            Effect::Broadcast(notice) => {
                let notice = Arc::new(notice);
                self.for_all(|client| client.interests.offer(&notice));
            }
            Effect::Restored { lost } => self.on_restored(lost),
        }
    }

    /// Reports to the clients what they have lost or missed while the node was cut off. `lost` has
    /// the client and the number of each lost lock.
    fn on_restored(&mut self, lost: Vec<(ClientId, u64)>) {
        for (id, lock) in lost {
            let Some(client) = self.clients.get_mut(&id.serial) else { continue };
            client.ledger.forget_lock(lock);
            client.interests.offer(&Arc::new(Notice::LockLost { lock }));
        }
        let notices = [Notice::Quorum(true), Notice::SectionsMissed].map(Arc::new);
        let (now, session) = (self.now.wall, self.replica.session());
        for (serial, client) in &mut self.clients {
            let Client { ledger, interests, .. } = client;
            notices.iter().for_each(|notice| interests.offer(notice));
            // The state sends a new notice for each queued message, so drop the old ones.
            interests.mailbox.retain_notices(|notice| !matches!(notice, Notice::Received { .. }));
            for handle in ledger.channels() {
                interests.report_gap(now, handle);
                let channel = ClientId { session, serial: *serial }.handle(handle);
                let retained = self.replica.state().map(|state| state.retained_events(channel));
                for event in retained.unwrap_or_default() {
                    interests.offer_event(now, handle, event);
                }
            }
            self.outputs.extend(signal(*serial, client));
        }
    }
}

/// The output that reports a change between an empty mailbox and one with notices.
fn signal(serial: u64, client: &mut Client) -> Option<Output> {
    let any = client.interests.mailbox.len() > 0;
    let has_changed = std::mem::replace(&mut client.is_signalled, any) != any;
    has_changed.then_some(Output::HasNotices { client: serial, any })
}
