//! A two-phase commit that changes `corosync.conf` on all nodes or none. The process that proposes
//! the change runs a [`Coordinator`]; every node runs a [`Participant`]. No I/O.
//!
//! ```text
//! Coordinator       Participants
//! Propose ──────▶   validate and stage the new file
//!         ◀──────   Vote: every node must agree
//! Apply   ──────▶   rename the new file into place
//!         ◀──────   Applied: if one failed, Abort restores the old file on all
//! ```
//! The corosync process group delivers messages and membership changes in the same order
//! everywhere. If the coordinator dies, all participants therefore decide alike: they roll back
//! before `Apply` and commit after it. One double failure leaves different files: if a node's
//! rename fails and the coordinator dies before `Abort`, only that node keeps the old file.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use serde::{Deserialize, Serialize};

use crate::sbd;

/// The name of the corosync process group (CPG).
pub const GROUP: &[u8] = b"quorate-setup";
/// How long the coordinator waits for the replies of one phase.
const REPLY_TIMEOUT: Duration = Duration::from_secs(20);

/// A process in the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Peer {
    pub node: NodeId,
    pub pid: u32,
}

/// The group's messages. The `rename` attributes keep the names that released versions use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommitMessage {
    /// Asks the participants to stage a new file.
    Propose {
        /// The coordinator's current file.
        old: Vec<u8>,
        new: Vec<u8>,
        /// A node that is being removed and therefore does not take part.
        #[serde(rename = "but")]
        leaving: Option<u32>,
    },
    /// The reply to `Propose`.
    Vote(Result<(), String>),
    #[serde(rename = "take")]
    Apply,
    /// The reply to `Apply`.
    #[serde(rename = "taken")]
    Applied(Result<(), String>),
    /// Discards the new file, restoring the old one if necessary.
    #[serde(rename = "drop")]
    Abort,
    /// Asks the node with this id to stop its services and delete its cluster files.
    Leave(u32),
    /// The node with this id has stopped its resources and is about to stop corosync.
    Left(u32),
    /// The node with this id could not leave, for the given reason, and is still in the cluster.
    #[serde(rename = "stays")]
    LeaveFailed(u32, String),
    /// Asks the node with the id `by` to coordinate the removal of the node `name`.
    Remove { by: u32, name: String },
    /// Asks all nodes for the corosync statistics from which a token timeout is chosen.
    RequestMeasurements,
    /// The reply to `RequestMeasurements`: the values of [`corosync_client::measurements`], by cmap key.
    Measurements(BTreeMap<String, u64>),
    /// Asks all nodes for a fresh public key.
    RequestShare,
    /// The reply to `RequestShare`.
    Share(Vec<u8>),
    /// The cluster key that the sender's next `Propose` also stages, once for each share.
    NewKey(Vec<SealedKey>),
    /// As `NewKey`, with the credentials for the witness.
    NewWitness(Vec<SealedKey>),
    /// The sender has made the engines load the new key.
    KeyLoaded,
    /// Asks all nodes about their sbd.
    InspectSbd(sbd::Question),
    /// The reply to the `InspectSbd` of the process with this node id and pid.
    SbdReport(u32, u32, Box<sbd::Report>),
    /// Asks the node with this id to restart with these settings of sbd, or without sbd.
    RestartSbd(u32, Option<sbd::Settings>),
    /// The reply to `RestartSbd`: the restart has begun, or why not.
    SbdRestarts(Result<(), String>),
}

/// A key that is encrypted for the public key `to`, with the public key `from`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SealedKey {
    pub from: Vec<u8>,
    pub to: Vec<u8>,
    pub key: Vec<u8>,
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

/// An output of a [`Participant`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Check that the local file equals `old` and that `new` is valid, write `new` to a temporary
    /// file, then report with [`Input::Staged`].
    Stage {
        old: Vec<u8>,
        new: Vec<u8>,
    },
    /// Rename the staged file into place, then report with [`Input::Applied`].
    Apply,
    /// Restore the state before [`Output::Stage`].
    RollBack,
    /// Make the change permanent.
    Commit,
    Send(CommitMessage),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Staging,
    Staged,
    Applying,
    Applied,
}

/// One node's side of the commit. It has no timers: the group reports a dead coordinator.
#[derive(Debug)]
pub struct Participant {
    own: NodeId,
    /// The coordinator and the phase of the change in progress.
    current: Option<(Peer, Phase)>,
    outputs: VecDeque<Output>,
}

impl Participant {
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

    fn on_message(&mut self, from: Peer, message: CommitMessage) -> Option<Output> {
        match (message, self.current) {
            (CommitMessage::Propose { leaving, .. }, _) if leaving == Some(self.own.0) => None,
            (CommitMessage::Propose { .. }, Some((coordinator, phase)))
                if coordinator != from && phase != Phase::Applied =>
            {
                let reason = format!(
                    "node {} is already changing corosync.conf; repeat the command when that \
                     change has finished",
                    coordinator.node
                );
                Some(Output::Send(CommitMessage::Vote(Err(reason))))
            }
            (CommitMessage::Propose { old, new, .. }, previous) => {
                // The previous coordinator may still be in the group, so its change is not committed
                // yet. Staging drops an uncommitted change, which restores the old file.
                if matches!(previous, Some((_, Phase::Applied))) {
                    self.outputs.push_back(Output::Commit);
                }
                self.current = Some((from, Phase::Staging));
                Some(Output::Stage { old, new })
            }
            (CommitMessage::Apply, Some((coordinator, Phase::Staged))) if coordinator == from => {
                self.current = Some((coordinator, Phase::Applying));
                Some(Output::Apply)
            }
            (CommitMessage::Abort, Some((coordinator, _))) if coordinator == from => {
                self.current = None;
                Some(Output::RollBack)
            }
            _ => None,
        }
    }

    fn on_staged(&mut self, result: Result<(), String>) -> Option<Output> {
        let (coordinator, _) = self.current?;
        self.current = result.is_ok().then_some((coordinator, Phase::Staged));
        Some(Output::Send(CommitMessage::Vote(result)))
    }

    fn on_applied(&mut self, result: Result<(), String>) -> Option<Output> {
        let (coordinator, _) = self.current?;
        self.current = Some((coordinator, Phase::Applied));
        Some(Output::Send(CommitMessage::Applied(result)))
    }

    /// When the coordinator leaves the group, a change that this node has tried to apply is
    /// committed, and any other is rolled back. After a failed attempt, there is nothing to commit:
    /// this node keeps the old file.
    fn on_peer_left(&mut self, peer: Peer) -> Option<Output> {
        let (_, phase) = self.current.filter(|(coordinator, _)| *coordinator == peer)?;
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

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CoordinatorOutput {
    /// All nodes have staged the file. Send [`CommitMessage::Apply`] or [`CommitMessage::Abort`].
    Agreed,
    /// All nodes have applied the file.
    Done,
    /// The change failed. Send [`CommitMessage::Abort`].
    Aborted(String),
}

/// Collects the participants' replies for one change.
#[derive(Debug)]
pub struct Coordinator {
    /// The nodes that have not replied in this phase, with their names.
    missing: BTreeMap<NodeId, String>,
    /// All nodes that take part in the change.
    all: BTreeMap<NodeId, String>,
    /// Whether the second phase has begun.
    is_applying: bool,
    deadline: Option<Time>,
    outputs: VecDeque<CoordinatorOutput>,
}

impl Coordinator {
    /// Starts waiting for the votes of these nodes. Call it after sending the proposal.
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

    fn on_node_left(&self, node: NodeId) -> Option<CoordinatorOutput> {
        let name = self.all.get(&node)?;
        Some(CoordinatorOutput::Aborted(format!(
            "lost contact with {name} during the change; check `systemctl status corosync \
             quorate-member` there, then repeat the command"
        )))
    }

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
