//! All nodes change `corosync.conf` together, or none does: two phases over a closed process group.
//! Pure: [`Round`] is who wants the change, [`Keeper`] is each node.
//!
//! ```text
//! Round   Propose ──────▶ each Keeper writes the new file beside the old one
//!                 ◀────── Vote     all must agree, and all must be there
//!         Take    ──────▶ the new file takes the old one's place
//!                 ◀────── Taken    one that could not: Drop, and all put the old one back
//! ```
//! The group orders its messages and its membership alike, so a proposer that dies is seen to be
//! gone by all at the same point: before `Take` nothing happened, after it everything did.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use serde::{Deserialize, Serialize};

/// The group's name.
pub const GROUP: &[u8] = b"quorate-setup";
/// How long the coordinator waits for the replies of one phase.
const REPLY_TIMEOUT: Duration = Duration::from_secs(20);

/// A process of the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Peer {
    /// Its node.
    pub node: NodeId,
    /// Its process id there.
    pub pid: u32,
}

/// What the group's members say.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Say {
    /// Could you take this file?
    Propose {
        /// The file as the proposer has it.
        old: Vec<u8>,
        /// The new one.
        new: Vec<u8>,
        /// A node that is about to leave needs no new file.
        but: Option<u32>,
    },
    /// An answer to that; a refusal says why.
    Vote(Result<(), String>),
    /// Take it now.
    Take,
    /// An answer to that.
    Taken(Result<(), String>),
    /// Forget it, and if it was taken put the old one back.
    Drop,
    /// This node shall stop its services and forget the cluster.
    Leave(u32),
    /// Its resources have left, and it ends now.
    Left(u32),
    /// It could not, for this reason, and is a node still.
    Stays(u32, String),
    /// The node `by` shall take the node of this name out.
    Remove {
        /// Who does it.
        by: u32,
        /// Who leaves.
        name: String,
    },
}

/// An input of a [`Participant`].
#[derive(Debug)]
pub enum Input {
    Message(Peer, Say),
    /// The result of [`Output::Stage`].
    Staged(Result<(), String>),
    /// The result of [`Output::Apply`].
    Taken(Result<(), String>),
    PeerLeft(Peer),
}

/// What a node has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Deed {
    /// Write the new file beside the old one, if that is this and the engine would start with the
    /// new one; then [`Keeper::staged`].
    Stage {
        /// What must be there.
        old: Vec<u8>,
        /// What shall be there.
        new: Vec<u8>,
    },
    /// Put it in the old one's place; then [`Keeper::taken`].
    Take,
    /// Put things back as they were before [`Deed::Stage`].
    Undo,
    /// The change is for good.
    Settle,
    /// Tell the group.
    Say(Say),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Staging,
    Staged,
    Taking,
    Taken,
}

/// A node's part.
#[derive(Debug)]
pub struct Keeper {
    own: NodeId,
    /// Whose change it is, and how far.
    current: Option<(Peer, Phase)>,
    outputs: VecDeque<Deed>,
}

impl Keeper {
    /// The part of this node.
    pub fn new(own: NodeId) -> Keeper {
        Keeper { own, current: None, outputs: VecDeque::new() }
    }

    pub fn handle_input(&mut self, _now: Time, input: Input) {
        let output = match input {
            Input::Message(from, say) => self.on_message(from, say),
            Input::Staged(result) => self.on_staged(result),
            Input::Taken(result) => self.on_applied(result),
            Input::PeerLeft(peer) => self.on_peer_left(peer),
        };
        self.outputs.extend(output);
    }

    pub fn poll_output(&mut self) -> Option<Deed> {
        self.outputs.pop_front()
    }

    /// Somebody said something.
    fn on_message(&mut self, from: Peer, say: Say) -> Option<Deed> {
        match (say, self.current) {
            (Say::Propose { but, .. }, _) if but == Some(self.own.0) => None,
            (Say::Propose { .. }, Some((by, phase))) if by != from && phase != Phase::Taken => {
                let why = format!("another change is under way, from node {}", by.node);
                Some(Deed::Say(Say::Vote(Err(why))))
            }
            (Say::Propose { old, new, .. }, _) => {
                self.current = Some((from, Phase::Staging));
                Some(Deed::Stage { old, new })
            }
            (Say::Take, Some((by, Phase::Staged))) if by == from => {
                self.current = Some((by, Phase::Taking));
                Some(Deed::Take)
            }
            (Say::Drop, Some((by, _))) if by == from => {
                self.current = None;
                Some(Deed::Undo)
            }
            _ => None,
        }
    }

    /// [`Deed::Stage`] is done.
    fn on_staged(&mut self, result: Result<(), String>) -> Option<Deed> {
        let (by, _) = self.current?;
        self.current = result.is_ok().then_some((by, Phase::Staged));
        Some(Deed::Say(Say::Vote(result)))
    }

    /// [`Deed::Take`] is done.
    fn on_applied(&mut self, result: Result<(), String>) -> Option<Deed> {
        let (by, _) = self.current?;
        self.current = Some((by, Phase::Taken));
        Some(Deed::Say(Say::Taken(result)))
    }

    /// A process left the group. What it had not decided is off, what it had is for good.
    fn on_peer_left(&mut self, peer: Peer) -> Option<Deed> {
        let (_, phase) = self.current.filter(|(by, _)| *by == peer)?;
        self.current = None;
        Some(if phase == Phase::Taken { Deed::Settle } else { Deed::Undo })
    }
}

#[derive(Debug)]
pub enum CoordinatorInput {
    Message(Peer, Say),
    /// [`CommitMessage::Apply`] was sent, which starts the second phase.
    ApplySent,
    /// The node no longer has a participant in the group.
    NodeLeft(NodeId),
}

/// How far a change is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// All could take it: say [`Say::Take`] or [`Say::Drop`].
    Agreed,
    /// All have taken it.
    Done,
    /// It is off: say [`Say::Drop`].
    Off(String),
}

/// The part of who wants the change.
#[derive(Debug)]
pub struct Round {
    /// Who did not answer yet, with their names.
    missing: BTreeMap<NodeId, String>,
    all: BTreeMap<NodeId, String>,
    is_taking: bool,
    deadline: Option<Time>,
    outputs: VecDeque<Step>,
}

impl Round {
    /// A change that these nodes must agree to.
    pub fn new(now: Time, nodes: BTreeMap<NodeId, String>) -> Round {
        Round {
            missing: nodes.clone(),
            all: nodes,
            is_taking: false,
            deadline: Some(now + REPLY_TIMEOUT),
            outputs: VecDeque::new(),
        }
    }

    pub fn handle_input(&mut self, now: Time, input: CoordinatorInput) {
        let output = match input {
            CoordinatorInput::Message(from, say) => self.on_message(from, &say),
            CoordinatorInput::NodeLeft(node) => self.on_node_left(node),
            CoordinatorInput::ApplySent => {
                (self.is_taking, self.missing) = (true, self.all.clone());
                self.deadline = Some(now + REPLY_TIMEOUT);
                None
            }
        };
        if let Some(output) = output {
            self.end_phase(output);
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if self.deadline.is_some_and(|deadline| deadline <= now) {
            self.end_phase(self.on_timeout());
        }
    }

    pub fn poll_output(&mut self) -> Option<Step> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.deadline
    }

    fn end_phase(&mut self, output: Step) {
        self.deadline = None;
        self.outputs.push_back(output);
    }

    /// Somebody said something.
    fn on_message(&mut self, from: Peer, say: &Say) -> Option<Step> {
        let result = match say {
            Say::Vote(result) if !self.is_taking => result,
            Say::Taken(result) if self.is_taking => result,
            _ => return None,
        };
        let name = self.missing.remove(&from.node)?;
        match result {
            Err(why) => Some(Step::Off(format!("{name}: {why}"))),
            Ok(()) if !self.missing.is_empty() => None,
            Ok(()) => Some(if self.is_taking { Step::Done } else { Step::Agreed }),
        }
    }

    /// A node has no process in the group any more.
    fn on_node_left(&self, node: NodeId) -> Option<Step> {
        let name = self.all.get(&node)?;
        Some(Step::Off(format!("{name} went away meanwhile")))
    }

    /// Nobody says anything any more.
    fn on_timeout(&self) -> Step {
        let names: Vec<&str> = self.missing.values().map(String::as_str).collect();
        Step::Off(format!(
            "no answer from {}: `systemctl status quorate-member` tells more there",
            names.join(", ")
        ))
    }
}

#[cfg(test)]
#[path = "pact_tests.rs"]
mod tests;
