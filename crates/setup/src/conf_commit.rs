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
pub enum CommitMessage {
    /// Could you take this file?
    Propose {
        /// The file as the proposer has it.
        old: Vec<u8>,
        /// The new one.
        new: Vec<u8>,
        /// A node that is about to leave needs no new file.
        #[serde(rename = "but")]
        leaving: Option<u32>,
    },
    /// An answer to that; a refusal says why.
    Vote(Result<(), String>),
    /// Take it now.
    #[serde(rename = "take")]
    Apply,
    /// An answer to that.
    #[serde(rename = "taken")]
    Applied(Result<(), String>),
    /// Forget it, and if it was taken put the old one back.
    #[serde(rename = "drop")]
    Abort,
    /// This node shall stop its services and forget the cluster.
    Leave(u32),
    /// Its resources have left, and it ends now.
    Left(u32),
    /// It could not, for this reason, and is a node still.
    #[serde(rename = "stays")]
    LeaveFailed(u32, String),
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
    Message(Peer, CommitMessage),
    /// The result of [`Output::Stage`].
    Staged(Result<(), String>),
    /// The result of [`Output::Apply`].
    Applied(Result<(), String>),
    PeerLeft(Peer),
}

/// What a node has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Write the new file beside the old one, if that is this and the engine would start with the
    /// new one; then [`Keeper::staged`].
    Stage {
        /// What must be there.
        old: Vec<u8>,
        /// What shall be there.
        new: Vec<u8>,
    },
    /// Put it in the old one's place; then [`Keeper::taken`].
    Apply,
    /// Put things back as they were before [`Deed::Stage`].
    RollBack,
    /// The change is for good.
    Commit,
    /// Tell the group.
    Send(CommitMessage),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Staging,
    Staged,
    Applying,
    Applied,
}

/// A node's part.
#[derive(Debug)]
pub struct Participant {
    own: NodeId,
    /// Whose change it is, and how far.
    current: Option<(Peer, Phase)>,
    outputs: VecDeque<Output>,
}

impl Participant {
    /// The part of this node.
    pub fn new(own: NodeId) -> Participant {
        Participant { own, current: None, outputs: VecDeque::new() }
    }

    pub fn handle_input(&mut self, _now: Time, input: Input) {
        let output = match input {
            Input::Message(from, message) => self.on_message(from, message),
            Input::Staged(result) => self.on_staged(result),
            Input::Applied(result) => self.on_applied(result),
            Input::PeerLeft(peer) => self.on_peer_left(peer),
        };
        self.outputs.extend(output);
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Somebody said something.
    fn on_message(&mut self, from: Peer, message: CommitMessage) -> Option<Output> {
        match (message, self.current) {
            (CommitMessage::Propose { leaving, .. }, _) if leaving == Some(self.own.0) => None,
            (CommitMessage::Propose { .. }, Some((by, phase)))
                if by != from && phase != Phase::Applied =>
            {
                let reason =
                    format!("node {} is already changing corosync.conf; try again later", by.node);
                Some(Output::Send(CommitMessage::Vote(Err(reason))))
            }
            (CommitMessage::Propose { old, new, .. }, _) => {
                self.current = Some((from, Phase::Staging));
                Some(Output::Stage { old, new })
            }
            (CommitMessage::Apply, Some((by, Phase::Staged))) if by == from => {
                self.current = Some((by, Phase::Applying));
                Some(Output::Apply)
            }
            (CommitMessage::Abort, Some((by, _))) if by == from => {
                self.current = None;
                Some(Output::RollBack)
            }
            _ => None,
        }
    }

    /// [`Deed::Stage`] is done.
    fn on_staged(&mut self, result: Result<(), String>) -> Option<Output> {
        let (by, _) = self.current?;
        self.current = result.is_ok().then_some((by, Phase::Staged));
        Some(Output::Send(CommitMessage::Vote(result)))
    }

    /// [`Deed::Take`] is done.
    fn on_applied(&mut self, result: Result<(), String>) -> Option<Output> {
        let (by, _) = self.current?;
        self.current = Some((by, Phase::Applied));
        Some(Output::Send(CommitMessage::Applied(result)))
    }

    /// A process left the group. What it had not decided is off, what it had is for good.
    fn on_peer_left(&mut self, peer: Peer) -> Option<Output> {
        let (_, phase) = self.current.filter(|(by, _)| *by == peer)?;
        self.current = None;
        Some(if phase == Phase::Applied { Output::Commit } else { Output::RollBack })
    }
}

#[derive(Debug)]
pub enum CoordinatorInput {
    Message(Peer, CommitMessage),
    /// [`CommitMessage::Apply`] was sent, which starts the second phase.
    ApplySent,
    /// The node no longer has a participant in the group.
    NodeLeft(NodeId),
}

/// How far a change is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CoordinatorOutput {
    /// All could take it: say [`Say::Take`] or [`Say::Drop`].
    Agreed,
    /// All have taken it.
    Done,
    /// It is off: say [`Say::Drop`].
    Aborted(String),
}

/// The part of who wants the change.
#[derive(Debug)]
pub struct Coordinator {
    /// Who did not answer yet, with their names.
    missing: BTreeMap<NodeId, String>,
    all: BTreeMap<NodeId, String>,
    is_applying: bool,
    deadline: Option<Time>,
    outputs: VecDeque<CoordinatorOutput>,
}

impl Coordinator {
    /// A change that these nodes must agree to.
    pub fn new(now: Time, nodes: BTreeMap<NodeId, String>) -> Coordinator {
        Coordinator {
            missing: nodes.clone(),
            all: nodes,
            is_applying: false,
            deadline: Some(now + REPLY_TIMEOUT),
            outputs: VecDeque::new(),
        }
    }

    pub fn handle_input(&mut self, now: Time, input: CoordinatorInput) {
        let output = match input {
            CoordinatorInput::Message(from, message) => self.on_message(from, &message),
            CoordinatorInput::NodeLeft(node) => self.on_node_left(node),
            CoordinatorInput::ApplySent => {
                (self.is_applying, self.missing) = (true, self.all.clone());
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

    pub fn poll_output(&mut self) -> Option<CoordinatorOutput> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.deadline
    }

    fn end_phase(&mut self, output: CoordinatorOutput) {
        self.deadline = None;
        self.outputs.push_back(output);
    }

    /// Somebody said something.
    fn on_message(&mut self, from: Peer, message: &CommitMessage) -> Option<CoordinatorOutput> {
        let result = match message {
            CommitMessage::Vote(result) if !self.is_applying => result,
            CommitMessage::Applied(result) if self.is_applying => result,
            _ => return None,
        };
        let name = self.missing.remove(&from.node)?;
        match result {
            Err(reason) => Some(CoordinatorOutput::Aborted(format!("{name}: {reason}"))),
            Ok(()) if !self.missing.is_empty() => None,
            Ok(()) => Some(if self.is_applying {
                CoordinatorOutput::Done
            } else {
                CoordinatorOutput::Agreed
            }),
        }
    }

    /// A node has no process in the group any more.
    fn on_node_left(&self, node: NodeId) -> Option<CoordinatorOutput> {
        let name = self.all.get(&node)?;
        Some(CoordinatorOutput::Aborted(format!("lost contact with {name} during the change")))
    }

    /// Nobody says anything any more.
    fn on_timeout(&self) -> CoordinatorOutput {
        let names: Vec<&str> = self.missing.values().map(String::as_str).collect();
        CoordinatorOutput::Aborted(format!(
            "no reply from {}: check `systemctl status quorate-member` there",
            names.join(", ")
        ))
    }
}

#[cfg(test)]
#[path = "conf_commit_tests.rs"]
mod tests;
