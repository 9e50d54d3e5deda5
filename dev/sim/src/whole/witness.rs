//! Runs the witness's core on a simulated host.

pub(super) mod ledger;
mod removed;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use base::Time;
use witness::client::{self, Settings};
use witness::lease::Lease;
use witness::server::{ClusterId, Id, Input, Output, Server};
use witness::wire::{Message, Tls};

use super::tcp::{Path, Segment, host_of};
use ledger::{Decision, Ledger};
use removed::RemovedNode;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    Running,
    /// It runs, but each write to its disk fails.
    ReadOnly,
    Paused,
    /// Its host refuses connections.
    Stopped,
    Off,
}

pub(super) struct Witness {
    /// One for each node.
    pub paths: Vec<Path>,
    pub ledger: Ledger,
    state: State,
    core: Option<Server>,
    open: BTreeSet<Id>,
    disk: Lease,
    /// The writes that are not synced yet, and when they will be.
    writes: VecDeque<(Time, Lease, Decision)>,
    pub sync_time: Duration,
    removed: Option<RemovedNode>,
    verbose: bool,
}

fn cluster() -> ClusterId {
    ("simulated".into(), None)
}

impl Witness {
    pub fn new(paths: Vec<Path>, sync_time: Duration, verbose: bool) -> Witness {
        Witness {
            paths,
            ledger: Ledger::default(),
            state: State::Off,
            core: None,
            open: BTreeSet::new(),
            disk: Lease::default(),
            writes: VecDeque::new(),
            sync_time,
            removed: None,
            verbose,
        }
    }

    pub fn is_reached_by(&self, at: usize) -> bool {
        self.state == State::Running && !self.paths[at].is_cut
    }

    pub fn boot_removed_node(&mut self, now: Time, settings: &Settings) {
        self.removed = Some(RemovedNode::boot(now, settings, self.paths.len()));
    }

    /// It no longer knows the cluster.
    pub fn forget(&mut self, now: Time) {
        let state = self.state;
        self.set_state(now, State::Off);
        // The removed node lacks the new certificate.
        (self.disk, self.removed) = (Lease::default(), None);
        self.ledger.forget();
        self.set_state(now, state);
    }

    pub fn set_state(&mut self, now: Time, state: State) {
        let before = std::mem::replace(&mut self.state, state);
        if matches!(state, State::Running | State::ReadOnly | State::Paused) {
            let core = self.core.get_or_insert_with(|| {
                let mut core = Server::new(Tls::Off);
                core.restore(cluster(), self.disk.clone());
                core
            });
            let error = (state == State::ReadOnly).then(|| "Read-only file system".into());
            core.handle_input(now, Input::DiskFailure(error));
            return;
        }
        self.core = None;
        self.removed.iter_mut().for_each(|it| it.disconnect(now));
        // The kernel keeps what a process has written, unless the power fails.
        let keeps = state != State::Off && before != State::ReadOnly;
        if let Some((_, lease, decision)) =
            std::mem::take(&mut self.writes).pop_front().filter(|_| keeps)
        {
            self.sync(lease, decision);
        }
        for id in std::mem::take(&mut self.open) {
            self.ledger.on_closed(id);
            self.paths[host_of(id)].to_node.push(now, id, Segment::Close);
        }
        if state == State::Off {
            self.paths.iter_mut().for_each(|path| path.to_node.clear());
        }
    }

    pub fn next_event(&self) -> Option<Time> {
        if matches!(self.state, State::Paused | State::Off) {
            return None;
        }
        let segments =
            self.paths.iter().filter(|it| !it.is_cut).filter_map(|it| it.to_witness.next());
        let removed = self.core.as_ref().and(self.removed.as_ref());
        segments
            .chain(removed.and_then(|it| it.client.next_deadline()))
            .chain(self.writes.front().map(|it| it.0))
            .chain(self.core.as_ref().and_then(Server::next_deadline))
            .min()
    }

    fn sync(&mut self, lease: Lease, decision: Decision) {
        self.disk = lease;
        self.ledger.on_synced(decision);
    }

    pub fn step(&mut self, now: Time) {
        for at in 0..self.paths.len() {
            let path = &mut self.paths[at];
            if let Some((id, segment)) = if path.is_cut { None } else { path.to_witness.pop(now) } {
                self.receive(now, id, segment);
            }
        }
        if let Some((_, lease, decision)) = self.writes.pop_front_if(|it| it.0 <= now) {
            let is_stored = self.state != State::ReadOnly;
            if is_stored {
                self.sync(lease, decision);
            }
            self.input(now, Input::Stored(cluster(), is_stored));
        }
        self.core.iter_mut().for_each(|it| it.handle_timeout(now));
        self.perform(now);
        if let (Some(removed), Some(core)) = (&mut self.removed, &mut self.core) {
            removed.client.handle_timeout(now);
            removed.perform(now, core);
        }
        self.perform(now);
    }

    fn receive(&mut self, now: Time, id: Id, segment: Segment) {
        let reply = &mut self.paths[host_of(id)].to_node;
        match segment {
            Segment::Open if self.core.is_some() => {
                self.open.insert(id);
                reply.push(now, id, Segment::Open);
                self.input(now, Input::Connected(id));
            }
            Segment::Data(mut bytes) if self.open.contains(&id) => {
                while let Some(message) = Message::take(&mut bytes) {
                    message.iter().for_each(|it| self.ledger.on_received(id, it));
                    self.input(now, Input::Message(id, message.map(Box::new)));
                }
            }
            Segment::Close if self.open.remove(&id) => {
                self.ledger.on_closed(id);
                self.input(now, Input::Closed(id));
            }
            Segment::Close => {}
            Segment::Open | Segment::Data(_) => reply.push(now, id, Segment::Close),
        }
    }

    /// The outputs follow at once, so that the ledger has the reports that they answer.
    fn input(&mut self, now: Time, input: Input) {
        if let Some(core) = &mut self.core {
            core.handle_input(now, input);
        }
        self.perform(now);
    }

    fn perform(&mut self, now: Time) {
        let Some(core) = &mut self.core else { return };
        while let Some(output) = core.poll_output() {
            match output {
                Output::Send(removed::CONNECTION, it) => {
                    if let Some(removed) = &mut self.removed {
                        removed.client.handle_input(now, client::Input::Message(Ok(it)));
                        removed.perform(now, core);
                    }
                }
                Output::Close(removed::CONNECTION) => {
                    self.removed.iter_mut().for_each(|it| it.disconnect(now))
                }
                Output::Send(id, it) => {
                    self.ledger.on_sent(id, &it);
                    self.paths[host_of(id)].to_node.push(now, id, Segment::Data(it.encode()))
                }
                Output::Close(id) => {
                    self.open.remove(&id);
                    self.ledger.on_closed(id);
                    self.paths[host_of(id)].to_node.push(now, id, Segment::Close);
                }
                Output::Store(_, lease) => {
                    let decision = self.ledger.decide(lease.ring);
                    self.writes.push_back((now + self.sync_time, lease, decision));
                }
                Output::Log(line) if self.verbose => {
                    crate::log(now, format_args!("witness: {line}"))
                }
                Output::StartTls(_) | Output::Log(_) => {}
            }
        }
    }
}
