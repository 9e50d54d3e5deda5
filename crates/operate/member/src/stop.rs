//! The messages of a stop of the whole cluster.
//!
//! It is not a [job](crate::job): a stored record would stop the cluster again after a power cut.

use serde::{Deserialize, Serialize};

use crate::nodes::Node;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Changes nothing. The answer is `Running` or `Failed`.
    Check,
    /// The engine of `last` stops after the others, so that a command there sees the result.
    Begin {
        last: Node,
    },
    Report,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum State {
    Running,
    StoppingPacemaker,
    WaitingForOthers,
    /// Only this node's engine is left. These nodes have stopped Pacemaker; any other was lost.
    Last {
        stopped: Vec<Node>,
    },
    Failed(String),
}
