//! Handles one request of a client.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base::Time;

use super::client::{Client, Recipient};
use super::ledger::Intent;
use crate::components::Components;
use crate::error::Error;
use crate::ids::{Bytes, Call, ClientId, Clock, Nanos};
use crate::limits;
use crate::protocol::checkpoints::CheckpointCommand;
use crate::protocol::events::{EventCommand, Filter, is_cluster_channel};
use crate::protocol::queues::QueueQuery;
use crate::protocol::{Command, Level, Notice, Outcome, Query, Reply, Request, Topic};
use crate::replica::{Availability, Replica};
use crate::state::Operation;
use crate::state::context::Effect;
use crate::wire;

/// Numbers the requests, and keeps their deadlines.
#[derive(Default)]
pub(super) struct Timers {
    last_request_id: u64,
    /// Each deadline, with the client's number and the request id.
    deadlines: BTreeSet<(Time, u64, u64)>,
}

impl Timers {
    pub fn next_deadline(&self) -> Option<Time> {
        self.deadlines.first().map(|(at, ..)| *at)
    }

    /// The client and the request id of a request that has timed out.
    pub fn pop_due(&mut self, now: Time) -> Option<(u64, u64)> {
        self.next_deadline().filter(|at| *at <= now)?;
        self.deadlines.pop_first().map(|(_, client, request_id)| (client, request_id))
    }

    pub fn remove(&mut self, serial: u64, request_id: u64, client: &mut Client) {
        if let Some(at) = client.pending(request_id).and_then(|pending| pending.deadline.take()) {
            self.deadlines.remove(&(at, serial, request_id));
        }
    }
}

/// Whether a request has to wait while the membership changes.
pub(super) fn needs_round(request: &Request) -> bool {
    !matches!(
        request,
        Request::NextNotice | Request::LockLimit | Request::Component { .. } | Request::Respond(_)
    )
}

/// Fails if reads may be stale.
pub(super) fn check_fresh(replica: &Replica) -> Outcome {
    let is_fresh = replica.availability() == Availability::Serving && !replica.awaits_fencing();
    Error::TryAgain.when(!is_fresh).map(|()| Reply::Done)
}

pub(super) struct Handler<'a> {
    pub now: Clock,
    /// When the request arrived. Its timeout counts from then, even if it was postponed.
    pub arrived: Time,
    /// The client's number.
    pub serial: u64,
    pub client: &'a mut Client,
    pub replica: &'a mut Replica,
    pub components: &'a mut Components,
    pub timers: &'a mut Timers,
    pub max_locks: usize,
}

impl Handler<'_> {
    /// Returns the call number and the reply, unless the reply follows later.
    pub fn handle(&mut self, call: u64, request: Request) -> Option<(u64, Outcome)> {
        let done = |()| Reply::Done;
        let outcome = match request {
            Request::Unwatch(_) if request == Request::ask_level() => {
                Ok(Reply::Number(Level::OWN.number.into()))
            }
            Request::Change { command, timeout } => {
                return self.change(call, Recipient::Call(call), command, timeout);
            }
            Request::Submit { .. } | Request::Echo { .. }
                if self.client.interests.mailbox.is_full() =>
            {
                Err(Error::NoResources)
            }
            Request::Submit { command, tag } => {
                return self.change(call, Recipient::Notice { call, tag }, command, Nanos::MAX);
            }
            Request::Echo { tag } => {
                let notice = Notice::Completed { tag, outcome: Ok(Reply::Done) };
                self.client.interests.mailbox.push(Arc::new(notice));
                Ok(Reply::Done)
            }
            Request::Query(query) => return self.query(call, &query),
            Request::View => Ok(self.view()),
            Request::Watch(topic) => self.watch(topic),
            Request::Unwatch(topic) => self
                .client
                .interests
                .unwatch(&topic)
                .map(|()| self.replica.unwatch(&topic))
                .map(done),
            Request::Subscribe { handle, id, filters } => {
                self.subscribe(handle, id, filters).map(done)
            }
            Request::Unsubscribe { handle, id } => {
                self.client.interests.unsubscribe(handle, id).map(done)
            }
            Request::NextNotice => {
                let mailbox = &mut self.client.interests.mailbox;
                let notice = mailbox.pop();
                let left = mailbox.len() as u64;
                Ok(notice.map_or(Reply::Done, |notice| Reply::Notice { notice, left }))
            }
            Request::LockLimit => Ok(Reply::Number(self.max_locks as u64)),
            Request::Component { name, request } => {
                let (caller, state) = ((self.serial, call), self.replica.state());
                self.components.handle_request(self.now.mono, caller, name, request, state);
                return None;
            }
            Request::Respond(response) => {
                self.components.handle_response(self.now.mono, (self.serial, call), &response);
                return None;
            }
            Request::ProtectionMembers { csi } => self.protection_members(&csi),
            Request::CheckFresh { asks_members } => match check_fresh(self.replica) {
                Ok(_) if asks_members => {
                    // Daemons of every level order and confirm this operation. It has no effect.
                    let request_id = self.add_pending(Recipient::Call(call), Intent::Check);
                    let operation = Operation::Cancel { client: self.serial, request_id };
                    self.replica.submit(self.now, operation);
                    return None;
                }
                outcome => outcome,
            },
        };
        Some((call, outcome))
    }

    fn id(&self) -> ClientId {
        ClientId { session: self.replica.session(), serial: self.serial }
    }

    fn view(&self) -> Reply {
        Reply::View { local: self.replica.session().node, view: self.replica.view().clone() }
    }

    fn protection_members(&self, csi: &Bytes) -> Outcome {
        let group = self.replica.state().and_then(|state| state.protection_group(csi));
        Error::NotExist.when(group.is_none() && !self.components.has_csi(csi))?;
        Ok(Reply::ProtectionMembers(group.map(|group| group.members()).unwrap_or_default()))
    }

    fn read(&self, query: &Query) -> Outcome {
        self.replica.state().ok_or(Error::TryAgain)?.query(self.id(), query)
    }

    fn add_pending(&mut self, recipient: Recipient, intent: Intent) -> u64 {
        self.timers.last_request_id += 1;
        self.client.add(self.timers.last_request_id, recipient, intent);
        self.timers.last_request_id
    }

    fn query(&mut self, call: u64, query: &Query) -> Option<(u64, Outcome)> {
        let outcome = self.read(query);
        if self.replica.availability() != Availability::Serving {
            return Some((call, outcome));
        }
        let request_id = self.add_pending(Recipient::Call(call), Intent::Read);
        self.replica.hold(Effect::Reply(Call { client: self.id(), request_id }, outcome));
        None
    }

    fn watch(&mut self, topic: Topic) -> Outcome {
        let reply = match &topic {
            Topic::Members | Topic::Health => self.view(),
            Topic::Group(name) => {
                self.read(&Query::Queue(QueueQuery::Group { name: name.clone() }))?
            }
            Topic::Sections { .. } | Topic::Revisions { .. } => Reply::Done,
            Topic::Protection(csi) => self.protection_members(csi)?,
        };
        if self.client.interests.watch(topic.clone())? {
            self.replica.watch(&topic);
        }
        Ok(reply)
    }

    fn subscribe(&mut self, handle: u64, id: u32, filters: Vec<Filter>) -> Result<(), Error> {
        Error::BadHandle.when(!self.client.ledger.is_channel(handle))?;
        self.client.interests.subscribe(handle, id, filters)?;
        let state = self.replica.state();
        for event in
            state.map(|it| it.retained_events(self.id().handle(handle))).unwrap_or_default()
        {
            self.client.interests.offer_event(self.now.wall, handle, event);
        }
        Ok(())
    }

    fn change(
        &mut self,
        call: u64,
        recipient: Recipient,
        command: Command,
        timeout: Nanos,
    ) -> Option<(u64, Outcome)> {
        let submitted = match self.change_locally(&command) {
            Ok(Some(reply)) => return Some(self.client.answer(recipient, Ok(reply))),
            Ok(None) => self.submit(recipient, command, timeout),
            Err(error) => Err(error),
        };
        submitted.err().map(|error| (call, Err(error)))
    }

    /// Handles the commands that need no message to the CPG group. Returns `None` if the command is
    /// to be sent.
    fn change_locally(&mut self, command: &Command) -> Result<Option<Reply>, Error> {
        let is_serving = self.replica.availability() == Availability::Serving;
        let ledger = &mut self.client.ledger;
        match command {
            Command::Close { handle } => {
                let is_replicated = ledger.close(*handle)?;
                self.client.interests.close(*handle);
                Ok((!is_replicated || !is_serving).then_some(Reply::Done))
            }
            Command::Event(EventCommand::Open { handle, name, .. }) if is_cluster_channel(name) => {
                ledger.open_cluster_channel(*handle).map(|()| Some(Reply::Opened(0)))
            }
            Command::Event(EventCommand::Unlink { name }) if is_cluster_channel(name) => {
                Err(Error::Access)
            }
            Command::Event(
                EventCommand::Publish { handle, .. } | EventCommand::ClearRetention { handle, .. },
            ) if ledger.cluster_channels().contains(handle) => Err(Error::Access),
            _ if is_serving => Ok(None),
            // A checkpoint can be read without quorum, which needs a handle. The handle is added to
            // the replicated state once quorum returns and the client's claims are restored.
            Command::Checkpoint(CheckpointCommand::Open { name, create, .. }) => {
                let state = self.replica.state().ok_or(Error::TryAgain)?;
                let id = state.find_checkpoint(name, *create).map_err(|_| Error::TryAgain)?;
                let intent = Intent::of(command);
                ledger.begin(&intent, self.max_locks)?;
                ledger.end(intent, &Ok(Reply::Opened(id)));
                Ok(Some(Reply::Opened(id)))
            }
            _ => Err(Error::TryAgain),
        }
    }

    /// Large changes are rejected first, so that a flood of them leaves room for small ones, such
    /// as requests for locks.
    fn backlog_has_room_for(&self, command: &Command) -> bool {
        match self.replica.backlog() {
            ..limits::BACKLOG_BYTES_LARGE => true,
            limits::BACKLOG_BYTES.. => false,
            _ => wire::encode(command).len() <= limits::SMALL_CHANGE_LEN,
        }
    }

    fn submit(
        &mut self,
        recipient: Recipient,
        command: Command,
        timeout: Nanos,
    ) -> Result<(), Error> {
        Error::Version.when(command.level() > self.replica.level())?;
        let intent = Intent::of(&command);
        // A client at its limit must still be able to release what it has.
        let is_release = matches!(intent, Intent::Close | Intent::Unlock { .. });
        let is_full = self.client.count_pending() >= self.max_locks.saturating_add(limits::HANDLES)
            || !self.backlog_has_room_for(&command);
        Error::NoResources.when(is_full && !is_release)?;
        self.client.ledger.begin(&intent, self.max_locks)?;
        let request_id = self.add_pending(recipient, intent);
        if timeout != Nanos::MAX
            && let Some(pending) = self.client.pending(request_id)
        {
            let at = self.arrived + Duration::from_nanos(timeout.max(0).unsigned_abs());
            pending.deadline = Some(at);
            self.timers.deadlines.insert((at, self.serial, request_id));
        }
        self.replica
            .submit(self.now, Operation::Command { client: self.serial, request_id, command });
        Ok(())
    }
}
