//! The answer for one resource and one node. The API publishes these types.

use serde::Serialize;
use utoipa::ToSchema;

use crate::model::time::Time;

crate::words! {
    ReadyState {
        NotReady = "not_ready",
        Unknown = "unknown",
        Ready = "ready",
    }
}

/// Whether a node could run a resource, according to its own checks.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct NodeReadiness {
    pub node: String,
    pub state: ReadyState,
    pub reason: Option<String>,
    /// When the oldest of its checks ran.
    pub checked_at: Option<Time>,
}

impl ReadyState {
    pub fn text(self) -> &'static str {
        if self == ReadyState::NotReady { "not ready" } else { self.word() }
    }
}

impl NodeReadiness {
    /// A sentence about the resource `id`.
    pub fn sentence(&self, id: &str) -> String {
        let (node, why) = (&self.node, self.reason.as_deref().unwrap_or_default());
        match self.state {
            ReadyState::Ready => format!("{node} is ready to run {id}."),
            ReadyState::NotReady => format!("{node} cannot run {id}: {why}."),
            ReadyState::Unknown => format!("It is unknown whether {node} can run {id} ({why})."),
        }
    }
}
