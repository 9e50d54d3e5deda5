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
//! before `Apply` and commit after it. The files differ afterwards if a node's rename fails and the
//! coordinator dies before `Abort`, or if a node loses power between its rename and its reply.
//!
//! Every process receives every reply, so a reply names its proposal.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use serde::{Deserialize, Serialize};

use crate::key_exchange::SealedKey;
use crate::nodes::Peer;
use crate::sbd;

/// The name of the corosync process group (CPG).
pub const GROUP: &[u8] = b"quorate-setup";
/// How long the coordinator waits for the replies of one phase.
const REPLY_TIMEOUT: Duration = Duration::from_secs(20);

/// A random number that distinguishes concurrent proposals.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProposalId(pub u64);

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
        /// Releases up to 0.3.0 neither send nor read it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        id: Option<ProposalId>,
    },
    /// The reply to `Propose`.
    VoteOn(ProposalId, Result<(), String>),
    /// As `VoteOn`, from or to a release without ids.
    Vote(Result<(), String>),
    #[serde(rename = "take")]
    Apply,
    /// The reply to `Apply`.
    AppliedFor(ProposalId, Result<(), String>),
    /// As `AppliedFor`, from or to a release without ids.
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

impl CommitMessage {
    fn vote(id: Option<ProposalId>, result: Result<(), String>) -> CommitMessage {
        match id {
            Some(id) => CommitMessage::VoteOn(id, result),
            None => CommitMessage::Vote(result),
        }
    }

    fn applied(id: Option<ProposalId>, result: Result<(), String>) -> CommitMessage {
        match id {
            Some(id) => CommitMessage::AppliedFor(id, result),
            None => CommitMessage::Applied(result),
        }
    }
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

/// The change in progress.
#[derive(Clone, Copy, Debug)]
struct Change {
    coordinator: Peer,
    id: Option<ProposalId>,
    phase: Phase,
}

/// One node's side of the commit. It has no timers: the group reports a dead coordinator.
#[derive(Debug)]
pub struct Participant {
    own: NodeId,
    current: Option<Change>,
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
            (CommitMessage::Propose { id, .. }, Some(Change { coordinator, phase, .. }))
                if coordinator != from && phase != Phase::Applied =>
            {
                let reason = format!(
                    "node {} is already changing corosync.conf; repeat the command when that \
                     change has finished",
                    coordinator.node
                );
                Some(Output::Send(CommitMessage::vote(id, Err(reason))))
            }
            (CommitMessage::Propose { old, new, id, .. }, previous) => {
                // The previous coordinator may still be in the group, so its change is not committed
                // yet. Staging drops an uncommitted change, which restores the old file.
                if previous.is_some_and(|it| it.phase == Phase::Applied) {
                    self.outputs.push_back(Output::Commit);
                }
                self.current = Some(Change { coordinator: from, id, phase: Phase::Staging });
                Some(Output::Stage { old, new })
            }
            (CommitMessage::Apply, Some(change))
                if change.coordinator == from && change.phase == Phase::Staged =>
            {
                self.current = Some(Change { phase: Phase::Applying, ..change });
                Some(Output::Apply)
            }
            (CommitMessage::Abort, Some(change)) if change.coordinator == from => {
                self.current = None;
                Some(Output::RollBack)
            }
            _ => None,
        }
    }

    fn on_staged(&mut self, result: Result<(), String>) -> Option<Output> {
        let change = self.current?;
        self.current = result.is_ok().then_some(Change { phase: Phase::Staged, ..change });
        Some(Output::Send(CommitMessage::vote(change.id, result)))
    }

    fn on_applied(&mut self, result: Result<(), String>) -> Option<Output> {
        let change = self.current?;
        self.current = Some(Change { phase: Phase::Applied, ..change });
        Some(Output::Send(CommitMessage::applied(change.id, result)))
    }

    /// When the coordinator leaves the group, a change that this node has tried to apply is
    /// committed, and any other is rolled back. After a failed attempt, there is nothing to commit:
    /// this node keeps the old file.
    fn on_peer_left(&mut self, peer: Peer) -> Option<Output> {
        let phase = self.current.filter(|it| it.coordinator == peer)?.phase;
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

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Awaiting {
    /// The group has not delivered the proposal yet, so all replies belong to others.
    Delivery,
    Votes,
    Applied,
}

/// Collects the participants' replies for one change.
#[derive(Debug)]
pub struct Coordinator {
    id: ProposalId,
    /// The nodes that have not replied in this phase, with their names.
    missing: BTreeMap<NodeId, String>,
    /// All nodes that take part in the change.
    all: BTreeMap<NodeId, String>,
    awaiting: Awaiting,
    deadline: Option<Time>,
    outputs: VecDeque<CoordinatorOutput>,
}

impl Coordinator {
    /// Starts waiting for the votes of these nodes. Call it after sending the proposal.
    pub fn new(now: Time, id: ProposalId, nodes: BTreeMap<NodeId, String>) -> Coordinator {
        Coordinator {
            id,
            missing: nodes.clone(),
            all: nodes,
            awaiting: Awaiting::Delivery,
            deadline: Some(now + REPLY_TIMEOUT),
            outputs: VecDeque::new(),
        }
    }

    pub fn handle_input(&mut self, now: Time, input: CoordinatorInput) {
        let output = match input {
            CoordinatorInput::Message(from, message) => self.on_message(from, &message),
            CoordinatorInput::NodeLeft(node) => self.on_node_left(node),
            CoordinatorInput::ApplySent => {
                (self.awaiting, self.missing) = (Awaiting::Applied, self.all.clone());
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
        let result = match (message, self.awaiting) {
            (CommitMessage::Propose { id, .. }, Awaiting::Delivery) if *id == Some(self.id) => {
                self.awaiting = Awaiting::Votes;
                return None;
            }
            (CommitMessage::VoteOn(id, result), Awaiting::Votes)
            | (CommitMessage::AppliedFor(id, result), Awaiting::Applied)
                if *id == self.id =>
            {
                result
            }
            // A consent without an id may have been for another proposal. The node's refusal of
            // this one then follows, before any `Applied`.
            (CommitMessage::Vote(Err(reason)), Awaiting::Votes) => {
                let name = self.all.get(&from.node)?;
                return Some(CoordinatorOutput::Aborted(format!("{name}: {reason}")));
            }
            (CommitMessage::Vote(result), Awaiting::Votes)
            | (
                CommitMessage::Vote(result @ Err(_)) | CommitMessage::Applied(result),
                Awaiting::Applied,
            ) => result,
            _ => return None,
        };
        let name = self.missing.remove(&from.node)?;
        match result {
            Err(reason) => Some(CoordinatorOutput::Aborted(format!("{name}: {reason}"))),
            Ok(()) if !self.missing.is_empty() => None,
            Ok(()) => Some(if self.awaiting == Awaiting::Applied {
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
#[path = "commit_race_tests.rs"]
mod race_tests;
#[cfg(test)]
#[path = "commit_tests.rs"]
mod tests;
