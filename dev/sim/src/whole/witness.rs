//! Runs the witness's core on a simulated host.

use std::collections::BTreeSet;

use base::Time;
use witness::server::{Id, Input, Output, Server};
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
}

impl Witness {
    pub fn new(paths: Vec<Path>) -> Witness {
        Witness { paths, state: State::Off, core: None, open: BTreeSet::new() }
    }

    pub fn is_reached_by(&self, at: usize) -> bool {
        self.state == State::Running && !self.paths[at].is_cut
    }

    pub fn set_state(&mut self, now: Time, state: State) {
        self.state = state;
        if matches!(state, State::Running | State::Paused) {
            self.core.get_or_insert_with(|| Server::new(Tls::Off));
            return;
        }
        self.core = None;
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
        segments.chain(self.core.as_ref().and_then(Server::next_deadline)).min()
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
                Output::StartTls(_) => {}
            }
        }
    }
}
