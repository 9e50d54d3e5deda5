//! The messages of the process group. They are JSON, and a receiver ignores those that it cannot
//! parse, so a later release can add some.

use serde::{Deserialize, Serialize};

use crate::job::{JobId, Rank, Record, StepResult};
pub use crate::key_exchange::SealedKey;
use crate::nodes::Node;
use crate::question::{Answer, Question};

/// The name of the corosync process group (CPG).
pub const GROUP: &[u8] = b"quorate-member";

/// A random number. Every process receives every reply, so a reply names its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestId(pub u64);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Message {
    Ask(RequestId, Question),
    Answer(RequestId, Answer),
    /// Asks each node for a fresh public key.
    RequestShare(RequestId),
    Share(RequestId, Vec<u8>),
    /// A new job, and its secret once for each share.
    Submit(Box<Record>, Vec<SealedKey>),
    Job(JobMessage),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum JobMessage {
    Report(Report),
    /// For a node whose report ranks lower.
    Record(Box<Record>),
    Cancel(JobId, Force),
}

/// Where a node is in a job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Report {
    pub rank: Rank,
    pub verdict: Option<StepResult>,
    pub delay: Option<Delay>,
    pub is_cancelled: bool,
}

/// Why a node has no verdict yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Delay {
    pub why: String,
    pub needs_administrator: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Force {
    No,
    /// The job no longer waits for these nodes.
    Without(Vec<Node>),
    /// The step with this rank fails, even if it could not be cancelled.
    GiveUp(Rank),
}
