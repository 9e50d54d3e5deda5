//! Errors of administrative operations, with their messages and exit statuses.

use base::CrmExit;
use cib::ResultCode;

use crate::review::Refusal;

/// Why an operation failed. Steps completed before the failure were reported as progress.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    #[error("Could not connect to the CIB: {0}")]
    NoCib(ResultCode),
    #[error("Could not obtain the current CIB: {0}")]
    ReadFailed(ResultCode),
    /// A request failed and changed nothing.
    #[error("{0}")]
    Refused(ResultCode),
    #[error(
        "{0}\nThe change was refused. To make it anyway, use `crm --force` or the tool's --force"
    )]
    NeedsForce(#[from] Refusal),
    #[error("Resource '{0}' not found")]
    NoResource(String),
    #[error("Node '{0}' not found")]
    NoNode(String),
    /// A single clone instance cannot be moved.
    #[error("Cannot operate on clone resource instance '{0}'")]
    CloneInstance(String),
    #[error(
        "Invalid duration specified: {0}\nPlease refer to \
         https://en.wikipedia.org/wiki/ISO_8601#Durations for examples of valid durations"
    )]
    InvalidLifetime(String),
    /// The resource is not active on exactly one node, so the user must name a node.
    #[error("{}", ambiguous(.resource, *.active, *.promoted))]
    Ambiguous {
        resource: String,
        /// The number of nodes on which it is active.
        active: usize,
        /// The number of nodes on which it is promoted, if it is promotable.
        promoted: Option<usize>,
    },
    #[error(
        "Cannot move '{0}': it is active on several nodes, but may run on only one. `crm status` \
         shows where"
    )]
    MultipleActive(String),
    /// The resource, and the node that it was to move to.
    #[error("'{0}' is already running on {1}")]
    AlreadyOnNode(String, String),
    #[error("Error connecting to the controller: {0}")]
    NoController(ResultCode),
    #[error("{0}")]
    ControllerRequestFailed(ResultCode),
    #[error("Aborting because no messages received in {0} seconds")]
    NoReply(u64),
    /// The attribute manager did not clear the fail counts.
    #[error("Unable to clean up resource history: {0}")]
    CleanupFailed(ResultCode),
    #[error("{resource} is not running{} and so cannot be restarted", on_node(.node.as_deref()))]
    NotRunning {
        resource: String,
        /// `None` if it is not running anywhere.
        node: Option<String>,
    },
    #[error(
        "{resource} was left active on {node}, which is offline. After a refresh, the cluster could \
         start a second copy, so nothing was changed. Start the cluster on {node}, or verify that \
         nothing runs there and force the refresh"
    )]
    LeftActive { resource: String, node: String },
    /// The cluster would not stop the resource. Nothing was changed.
    #[error(
        "{0} cannot be restarted, because the cluster would not stop it. `quorate explain {0}` \
         shows why. If it is unmanaged, run `crm resource manage {0}` first"
    )]
    Unstoppable(String),
    /// The cluster is idle, but these resources are still running.
    #[error("These resources did not stop: {}. `crm status` shows what failed", .0.join(", "))]
    StillRunning(Vec<String>),
    /// The cluster is idle, but these resources are not running.
    #[error("These resources did not start again: {}. `crm status` shows what failed", .0.join(", "))]
    NotStarted(Vec<String>),
    /// A restart was interrupted. Its temporary changes were reverted.
    #[error("The restart was interrupted: the cluster will start the stopped resources again")]
    Interrupted,
    /// These attributes are still in the CIB after a request to delete them.
    #[error(
        "The cleanup is incomplete: pacemaker-attrd has not yet deleted {}. Repeat the cleanup \
         when the cluster is quorate and idle",
        .0.join(", ")
    )]
    StillRecorded(Vec<String>),
    /// The timeout expired with these actions pending.
    #[error("timed out with these actions pending:\n{}", .0.join("\n"))]
    NotIdle(Vec<String>),
}

impl AdminError {
    /// The exit status for a command that fails with this error.
    pub fn exit(&self) -> CrmExit {
        match self {
            AdminError::NoCib(rc)
            | AdminError::ReadFailed(rc)
            | AdminError::Refused(rc)
            | AdminError::NoController(rc)
            | AdminError::ControllerRequestFailed(rc)
            | AdminError::CleanupFailed(rc) => rc.exit(),
            AdminError::NoResource(_) | AdminError::NoNode(_) => CrmExit::Nosuch,
            AdminError::NeedsForce(_) | AdminError::LeftActive { .. } => CrmExit::Unsafe,
            AdminError::CloneInstance(_) => CrmExit::InvalidParam,
            AdminError::InvalidLifetime(_) | AdminError::Ambiguous { .. } => CrmExit::Usage,
            AdminError::MultipleActive(_) => CrmExit::Multiple,
            AdminError::AlreadyOnNode(..) => CrmExit::Exists,
            AdminError::NotRunning { .. }
            | AdminError::Unstoppable(_)
            | AdminError::StillRunning(_)
            | AdminError::NotStarted(_)
            | AdminError::Interrupted => CrmExit::Error,
            AdminError::NoReply(_) | AdminError::NotIdle(_) | AdminError::StillRecorded(_) => {
                CrmExit::Timeout
            }
        }
    }

    /// The message for stderr in the form that scripts expect: the reason, the generic "Error
    /// performing operation" line, or both.
    pub fn report(&self) -> String {
        let exit = self.exit();
        let end = format!("Error performing operation: {}", exit.description());
        match self {
            AdminError::Ambiguous { .. }
            | AdminError::NotRunning { .. }
            | AdminError::NeedsForce(_)
            | AdminError::LeftActive { .. }
            | AdminError::Unstoppable(_) => self.to_string(),
            AdminError::ReadFailed(_)
            | AdminError::Refused(_)
            | AdminError::ControllerRequestFailed(_)
            | AdminError::MultipleActive(_)
            | AdminError::AlreadyOnNode(..)
            | AdminError::NotIdle(_) => end,
            AdminError::NoCib(_)
            | AdminError::NoResource(_)
            | AdminError::NoNode(_)
            | AdminError::CloneInstance(_)
            | AdminError::InvalidLifetime(_)
            | AdminError::NoController(_)
            | AdminError::NoReply(_)
            | AdminError::CleanupFailed(_)
            | AdminError::StillRunning(_)
            | AdminError::NotStarted(_)
            | AdminError::Interrupted
            | AdminError::StillRecorded(_) => format!("{self}\n{end}"),
        }
    }
}

fn on_node(node: Option<&str>) -> String {
    node.map_or_else(String::new, |node| format!(" on {node}"))
}

fn ambiguous(name: &str, active: usize, promoted: Option<usize>) -> String {
    match promoted {
        None => format!(
            "Resource '{name}' not moved: active in {active} locations.\nTo prevent '{name}' from running on a \
             specific location, specify a node."
        ),
        Some(promoted) => format!(
            "Resource '{name}' not moved: active in {active} locations (promoted in {promoted}).\nTo prevent '{name}' \
             from running on a specific location, specify a node.\nTo prevent '{name}' from being promoted at a \
             specific location, specify a node and the --promoted option."
        ),
    }
}
