//! What a command can ask each node. No question carries a command line.

use std::collections::BTreeMap;
use std::time::Duration;

use doctor::report::Sent;
use serde::{Deserialize, Serialize};

use crate::nodes::Node;
use crate::{Error, sbd, stop};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Question {
    /// The engine's statistics, from which a token timeout is chosen.
    Measurements,
    /// Whether the node has the vote of the witness that its files name.
    Vote,
    /// As `Vote`. An administrator has also confirmed that all nodes except these are off.
    ForceVote(Vec<Node>),
    Sbd(sbd::Question),
    Doctor,
    /// The first step of a job with these versions of `corosync.conf`.
    Check(Vec<Vec<u8>>),
    Stop(stop::Request),
    /// Whether a service answers `observer`, which alone replies. `params` are those of its health check.
    Reach {
        observer: Node,
        params: BTreeMap<String, String>,
        limit: Duration,
    },
    /// An encrypted request of `quorate service push`. Only the `receivers` reply.
    Push {
        receivers: Vec<Node>,
        sealed: String,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Answer {
    /// The values of [`corosync_client::measurements`], by cmap key.
    Measurements(BTreeMap<String, u64>),
    Vote(bool),
    Sbd(Box<sbd::Report>),
    Doctor(Result<Vec<Sent>, Error>),
    Check(Result<(), Error>),
    Stop(stop::State),
    Reach(Result<(), String>),
    Push(Result<String, String>),
}
