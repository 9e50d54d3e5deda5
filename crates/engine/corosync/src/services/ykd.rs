//! The quorum provider `corosync_ykd` (dynamic linear voting), which uses no configured votes. A
//! partition becomes the primary component, and thus quorate, if it has at least half of the
//! members of the last primary component and of every one attempted since. The primary component
//! can therefore shrink step by step.
//!
//! It takes memberships and messages, and returns messages to multicast or its decision.
//!
//! Source: `spec/corosync-services.md` §8.3.

use base::NodeId;

use crate::wire::Fields;

/// The wire format's limit for members per session and sessions per list.
const LIST_MAX: usize = 32;
/// The sizes of a [`Session`] and a [`State`] on the wire, in bytes.
const SESSION_SIZE: usize = 136;
const STATE_SIZE: usize = 8852;

/// The message types: a node's history, and its attempt to form a primary component.
const SEND_STATE: u32 = 0;
const ATTEMPT: u32 = 1;

/// A primary component that was formed or attempted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Session {
    members: Vec<NodeId>,
    id: i32,
}

/// A node's session history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct State {
    last_primary: Session,
    /// Attempts whose outcome this node does not know.
    ambiguous: Vec<Session>,
    /// The id of this node's latest attempt.
    session: i32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Waiting for the others' states.
    States,
    /// Waiting for the others' attempts.
    Attempts,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    Send(Vec<u8>),
    /// This partition is the primary component.
    Primary,
}

#[derive(Debug)]
pub struct Ykd {
    state: State,
    /// The current members of the ring.
    view: Vec<NodeId>,
    mode: Mode,
    /// The nodes whose message has arrived in this phase, with their states.
    received: Vec<(NodeId, State)>,
}

impl Ykd {
    pub fn new(me: NodeId) -> Ykd {
        let last_primary = Session { members: vec![me], id: 0 };
        Ykd {
            state: State { last_primary, ..State::default() },
            view: Vec::new(),
            mode: Mode::States,
            received: Vec::new(),
        }
    }

    pub fn view(&self) -> &[NodeId] {
        &self.view
    }

    /// Starts a round for a new membership. Returns the message to multicast.
    pub fn configuration(&mut self, members: &[NodeId]) -> Vec<u8> {
        self.view = members.to_vec();
        self.mode = Mode::States;
        self.received.clear();
        let mut message = Vec::with_capacity(4 + STATE_SIZE);
        message.extend(SEND_STATE.to_ne_bytes());
        self.state.write(&mut message);
        message
    }

    pub fn handle_delivery(&mut self, from: NodeId, message: &Fields<'_>) -> Option<Output> {
        if !self.view.contains(&from) {
            return None;
        }
        let state = match (message.u32(0)?, self.mode) {
            (SEND_STATE, Mode::States) => State::read(message, 4)?,
            (ATTEMPT, Mode::Attempts) => State::default(),
            // Ignore a late message for an earlier membership; its sender will send a new one.
            // (Upstream counts it.)
            _ => return None,
        };
        self.received.retain(|(node, _)| *node != from);
        self.received.push((from, state));
        if self.received.len() < self.view.len() {
            return None;
        }
        match self.mode {
            Mode::States => {
                let attempt = self.decide();
                self.mode = Mode::Attempts;
                self.received.clear();
                attempt.then(|| Output::Send(ATTEMPT.to_ne_bytes().to_vec()))
            }
            Mode::Attempts => {
                self.received.clear();
                self.state.last_primary =
                    Session { members: self.view.clone(), id: self.state.session };
                self.state.ambiguous.clear();
                Some(Output::Primary)
            }
        }
    }

    /// Decides from all members' states whether this partition may become primary.
    fn decide(&mut self) -> bool {
        let states = || self.received.iter().map(|(_, state)| state);
        let session = states().map(|state| state.session).max().unwrap_or(0);
        let mut last = Session { id: i32::MIN, ..Session::default() };
        for state in states() {
            if state.last_primary.id > last.id {
                last = state.last_primary.clone();
            }
        }
        let tried = states().flat_map(|state| &state.ambiguous).filter(|one| one.id > last.id);
        let has_half_of = |session: &Session| {
            let here = session.members.iter().filter(|node| self.view.contains(node)).count();
            here * 2 >= session.members.len()
        };
        let may_attempt = has_half_of(&last) && tried.clone().all(has_half_of);
        if may_attempt {
            self.state.session = session.wrapping_add(1);
            let session = Session { members: self.view.clone(), id: self.state.session };
            // The format has no room for more. That many failed attempts are not expected in
            // practice.
            if self.state.ambiguous.len() >= LIST_MAX {
                self.state.ambiguous.remove(0);
            }
            self.state.ambiguous.push(session);
        }
        may_attempt
    }
}

impl Session {
    fn write(&self, out: &mut Vec<u8>) {
        let end = out.len() + SESSION_SIZE;
        let members = &self.members[..self.members.len().min(LIST_MAX)];
        for node in members {
            out.extend(node.0.to_ne_bytes());
        }
        out.resize(end - 8, 0);
        out.extend((members.len() as u32).to_ne_bytes());
        out.extend(self.id.to_ne_bytes());
    }

    fn read(message: &Fields<'_>, at: usize) -> Option<Session> {
        let count = message.u32(at + 128)? as usize;
        let members = (0..count.min(LIST_MAX)).map(|nth| message.u32(at + 4 * nth).map(NodeId));
        Some(Session { members: members.collect::<Option<_>>()?, id: message.i32(at + 132)? })
    }
}

impl State {
    fn write(&self, out: &mut Vec<u8>) {
        let start = out.len();
        self.last_primary.write(out);
        // The format's list of last formed sessions is never used, so it is sent as zeros.
        out.resize(start + 4492, 0);
        let tried = &self.ambiguous[..self.ambiguous.len().min(LIST_MAX)];
        for session in tried {
            session.write(out);
        }
        out.resize(start + 8844, 0);
        out.extend((tried.len() as u32).to_ne_bytes());
        out.extend(self.session.to_ne_bytes());
    }

    fn read(message: &Fields<'_>, at: usize) -> Option<State> {
        let count = message.u32(at + 8844)? as usize;
        let tried = (0..count.min(LIST_MAX))
            .map(|nth| Session::read(message, at + 4492 + SESSION_SIZE * nth));
        Some(State {
            last_primary: Session::read(message, at)?,
            ambiguous: tried.collect::<Option<_>>()?,
            session: message.i32(at + 8848)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    struct Nodes(BTreeMap<u32, Ykd>);

    impl Nodes {
        fn new(n: u32) -> Nodes {
            Nodes((1..=n).map(|id| (id, Ykd::new(NodeId(id)))).collect())
        }

        /// Forms a partition, delivers at most `limit` messages, and returns whether it is primary.
        fn form(&mut self, ids: &[u32], limit: usize) -> bool {
            let view: Vec<NodeId> = ids.iter().copied().map(NodeId).collect();
            let mut queue: Vec<(NodeId, Vec<u8>)> = Vec::new();
            for id in ids {
                let message = self.0.get_mut(id).unwrap().configuration(&view);
                assert_eq!(message.len(), 4 + STATE_SIZE);
                queue.push((NodeId(*id), message));
            }
            let mut primary = 0;
            let mut at = 0;
            while at < queue.len().min(limit) {
                let (from, message) = queue[at].clone();
                at += 1;
                for id in ids {
                    let fields = Fields::new(&message);
                    match self.0.get_mut(id).unwrap().handle_delivery(from, &fields) {
                        Some(Output::Send(more)) => queue.push((NodeId(*id), more)),
                        Some(Output::Primary) => primary += 1,
                        None => {}
                    }
                }
            }
            assert!(primary == 0 || primary == ids.len());
            primary > 0
        }
    }

    #[test]
    fn the_majority_of_the_last_primary_stays_primary() {
        let all = usize::MAX;
        let mut nodes = Nodes::new(5);
        assert!(nodes.form(&[1, 2, 3, 4, 5], all));
        assert!(!nodes.form(&[4, 5], all));
        assert!(nodes.form(&[1, 2, 3], all));
        assert!(nodes.form(&[2, 3], all));
        // The primary component now has two of the five nodes.
        assert!(!nodes.form(&[1, 4, 5], all));
        assert!(nodes.form(&[1, 2, 3, 4, 5], all));
    }

    #[test]
    fn half_is_enough() {
        let mut nodes = Nodes::new(2);
        assert!(nodes.form(&[1, 2], usize::MAX));
        assert!(nodes.form(&[1], usize::MAX));
        assert!(nodes.form(&[1, 2], usize::MAX));
    }

    /// An unconfirmed attempt counts until its outcome is known.
    #[test]
    fn unconfirmed_attempts_are_remembered() {
        let mut nodes = Nodes::new(5);
        assert!(nodes.form(&[1, 2, 3, 4, 5], usize::MAX));
        // All states arrive, not all attempts.
        assert!(!nodes.form(&[1, 2, 3], 4));
        assert!(!nodes.form(&[1, 4, 5], usize::MAX));
        assert!(nodes.form(&[1, 2, 4, 5], usize::MAX));
    }

    #[test]
    fn the_state_round_trips() {
        let session = |id: i32| Session { members: (1..=3).map(NodeId).collect(), id };
        let state = State {
            last_primary: session(7),
            ambiguous: (8..8 + LIST_MAX as i32).map(session).collect(),
            session: 99,
        };
        let mut bytes = Vec::new();
        state.write(&mut bytes);
        assert_eq!(bytes.len(), STATE_SIZE);
        assert_eq!(State::read(&Fields::new(&bytes), 0), Some(state));
        for length in 0..bytes.len() {
            assert_eq!(State::read(&Fields::new(&bytes[..length]), 0), None);
        }
        let mut ykd = Ykd::new(NodeId(1));
        ykd.configuration(&[NodeId(1)]);
        let wild = vec![0xff; 4 + STATE_SIZE];
        assert_eq!(ykd.handle_delivery(NodeId(1), &Fields::new(&wild)), None);
        assert_eq!(ykd.handle_delivery(NodeId(9), &Fields::new(&[0; 4])), None);
        assert_eq!(ykd.handle_delivery(NodeId(1), &Fields::new(&[])), None);
    }
}
