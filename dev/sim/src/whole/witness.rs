//! Runs the witness's core on a simulated host.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use base::Time;
use witness::lease::Lease;
use witness::server::{ClusterId, Id, Input, Output, Server};
use witness::wire::{Message, Tls};

use super::tcp::{Path, Segment, host_of};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    Running,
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
            verbose,
        }
    }

    pub fn is_reached_by(&self, at: usize) -> bool {
        self.state == State::Running && !self.paths[at].is_cut
    }

    pub fn lease(&self) -> &Lease {
        &self.disk
    }

    /// It no longer knows the cluster.
    pub fn forget(&mut self, now: Time) {
        let state = self.state;
        self.set_state(now, State::Off);
        self.disk = Lease::default();
        self.set_state(now, state);
    }

    pub fn set_state(&mut self, now: Time, state: State) {
        self.state = state;
        if matches!(state, State::Running | State::Paused) {
            self.core.get_or_insert_with(|| {
                let mut core = Server::new(Tls::Off);
                core.restore(cluster(), self.disk.clone());
                core
            });
            return;
        }
        self.core = None;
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
        segments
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
            self.disk = lease;
            core.handle_input(now, Input::Stored(cluster(), true));
        }
        core.handle_timeout(now);
        while let Some(output) = core.poll_output() {
            match output {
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
