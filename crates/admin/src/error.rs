//! Why something was not done.

use base::CrmExit;
use cib::Rc;

/// Why something was not done. What was done before is told.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// Nobody answers for the document.
    #[error("Could not connect to the CIB: {0}")]
    NoCib(Rc),
    /// The document cannot be read.
    #[error("Could not obtain the current CIB: {0}")]
    Unread(Rc),
    /// The document was not changed.
    #[error("{0}")]
    Refused(Rc),
    /// There is no such resource.
    #[error("Resource '{0}' not found")]
    NoResource(String),
    /// There is no such node.
    #[error("Node '{0}' not found")]
    NoNode(String),
    /// Only the whole can be moved.
    #[error("Cannot operate on clone resource instance '{0}'")]
    Instance(String),
    /// No length of time.
    #[error(
        "Invalid duration specified: {0}\nPlease refer to \
         https://en.wikipedia.org/wiki/ISO_8601#Durations for examples of valid durations"
    )]
    Lifetime(String),
    /// It runs in several places, or in none: which one it shall leave is for people to say.
    #[error("{}", ambiguous(.resource, *.active, *.promoted))]
    Ambiguous {
        /// The resource.
        resource: String,
        /// In how many places it is active.
        active: usize,
        /// In how many it is promoted, if it can be.
        promoted: Option<usize>,
    },
    /// It must run in one place, and runs in several.
    #[error("'{0}' is active in several places, where one is allowed")]
    TooActive(String),
    /// It is where it is wanted.
    #[error("'{0}' runs on {1} already")]
    ThereAlready(String, String),
    /// Nobody answers for the controllers.
    #[error("Error connecting to the controller: {0}")]
    NoController(Rc),
    /// A controller did not take the request.
    #[error("{0}")]
    Unasked(Rc),
    /// A controller was asked and did not answer.
    #[error("Aborting because no messages received in {0} seconds")]
    NoReply(u64),
    /// The attribute manager did not forget the failures.
    #[error("Unable to clean up resource history: {0}")]
    NotForgotten(Rc),
    /// What does not run cannot be restarted.
    #[error("{resource} is not running{} and so cannot be restarted", on_node(.node.as_deref()))]
    NotRunning {
        /// The resource.
        resource: String,
        /// Where it does not run; none for everywhere.
        node: Option<String>,
    },
    /// The cluster would leave it alone. Nothing was changed.
    #[error(
        "{0} cannot be restarted, because the cluster would not stop it. `quorate explain {0}` says \
         why; an unmanaged resource has to be managed first"
    )]
    Unstoppable(String),
    /// The cluster has done all it will do, and these resources run on.
    #[error("These resources did not stop: {}. `crm status` shows what failed", .0.join(", "))]
    StillRunning(Vec<String>),
    /// The cluster has done all it will do, and these resources do not run.
    #[error("These resources did not start again: {}. `crm status` shows what failed", .0.join(", "))]
    NotStarted(Vec<String>),
    /// Interrupted; what was changed for a while is as it was.
    #[error("Interrupted: the cluster starts again what has stopped")]
    Interrupted,
    /// The attribute managers were asked to delete these, and they are still there.
    #[error(
        "Still recorded: {}. The attribute managers have not deleted them yet; when the cluster has \
         quorum and is at rest, repeat this",
        .0.join(", ")
    )]
    StillRecorded(Vec<String>),
    /// The time is over, and the cluster has still this to do.
    #[error("the cluster has still to do:\n{}", .0.join("\n"))]
    Unsettled(Vec<String>),
}

impl AdminError {
    /// The exit status of a command that ends so.
    pub fn exit(&self) -> CrmExit {
        match self {
            AdminError::NoCib(rc)
            | AdminError::Unread(rc)
            | AdminError::Refused(rc)
            | AdminError::NoController(rc)
            | AdminError::Unasked(rc)
            | AdminError::NotForgotten(rc) => rc.exit(),
            AdminError::NoResource(_) | AdminError::NoNode(_) => CrmExit::Nosuch,
            AdminError::Instance(_) => CrmExit::InvalidParam,
            AdminError::Lifetime(_) | AdminError::Ambiguous { .. } => CrmExit::Usage,
            AdminError::TooActive(_) => CrmExit::Multiple,
            AdminError::ThereAlready(..) => CrmExit::Exists,
            AdminError::NotRunning { .. }
            | AdminError::Unstoppable(_)
            | AdminError::StillRunning(_)
            | AdminError::NotStarted(_)
            | AdminError::Interrupted => CrmExit::Error,
            AdminError::NoReply(_) | AdminError::Unsettled(_) | AdminError::StillRecorded(_) => {
                CrmExit::Timeout
            }
        }
    }

    /// What commands say: the reason where scripts know one, and the line that ends all failures.
    pub fn report(&self) -> String {
        let exit = self.exit();
        let end = format!("Error performing operation: {}", exit.description());
        match self {
            AdminError::Ambiguous { .. }
            | AdminError::NotRunning { .. }
            | AdminError::Unstoppable(_) => self.to_string(),
            AdminError::Unread(_)
            | AdminError::Refused(_)
            | AdminError::Unasked(_)
            | AdminError::TooActive(_)
            | AdminError::ThereAlready(..)
            | AdminError::Unsettled(_) => end,
            AdminError::NoCib(_)
            | AdminError::NoResource(_)
            | AdminError::NoNode(_)
            | AdminError::Instance(_)
            | AdminError::Lifetime(_)
            | AdminError::NoController(_)
            | AdminError::NoReply(_)
            | AdminError::NotForgotten(_)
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
