//! Runs the witness's core on a simulated host.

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
    state: State,
    core: Option<Server>,
    open: BTreeSet<Id>,
    disk: Lease,
    /// The writes that are not synced yet, and when they will be.
    writes: VecDeque<(Time, Lease)>,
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

    pub fn lease(&self) -> &Lease {
        &self.disk
    }

    /// It no longer knows the cluster.
    pub fn forget(&mut self, now: Time) {
        let state = self.state;
        self.set_state(now, State::Off);
        // The removed node lacks the new certificate.
        (self.disk, self.removed) = (Lease::default(), None);
        self.set_state(now, state);
    }

    pub fn set_state(&mut self, now: Time, state: State) {
        self.state = state;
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
        if let Some((_, lease)) = self.writes.drain(..).next().filter(|_| state != State::Off) {
            self.disk = lease;
        }
        for id in std::mem::take(&mut self.open) {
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

    pub fn step(&mut self, now: Time) {
        for path in self.paths.iter_mut().filter(|it| !it.is_cut) {
            let Some((id, segment)) = path.to_witness.pop(now) else { continue };
            match (segment, &mut self.core) {
                (Segment::Open, Some(core)) => {
                    self.open.insert(id);
                    path.to_node.push(now, id, Segment::Open);
                    core.handle_input(now, Input::Connected(id));
                }
                (Segment::Data(mut bytes), Some(core)) if self.open.contains(&id) => {
                    while let Some(message) = Message::take(&mut bytes) {
                        core.handle_input(now, Input::Message(id, message.map(Box::new)));
                    }
                }
                (Segment::Close, Some(core)) if self.open.remove(&id) => {
                    core.handle_input(now, Input::Closed(id))
                }
                (Segment::Close, _) => {}
                _ => path.to_node.push(now, id, Segment::Close),
            }
        }
        let Some(core) = &mut self.core else { return };
        if let Some((_, lease)) = self.writes.pop_front_if(|it| it.0 <= now) {
            let is_stored = self.state != State::ReadOnly;
            if is_stored {
                self.disk = lease;
            }
            core.handle_input(now, Input::Stored(cluster(), is_stored));
        }
        core.handle_timeout(now);
        if let Some(removed) = &mut self.removed {
            removed.client.handle_timeout(now);
            removed.perform(now, core);
        }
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
                    self.paths[host_of(id)].to_node.push(now, id, Segment::Data(it.encode()))
                }
                Output::Close(id) => {
                    self.open.remove(&id);
                    self.paths[host_of(id)].to_node.push(now, id, Segment::Close);
                }
                Output::Store(_, lease) => self.writes.push_back((now + self.sync_time, lease)),
                Output::Log(line) if self.verbose => {
                    crate::log(now, format_args!("witness: {line}"))
                }
                Output::StartTls(_) | Output::Log(_) => {}
            }
        }
    }
}
