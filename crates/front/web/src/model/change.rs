//! Recorded configuration changes.

use serde::Serialize;
use utoipa::ToSchema;

use super::{ChangeNumber, Time};

/// A change of the configuration, made with any tool.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Change {
    pub number: ChangeNumber,
    /// The user, or `token:NAME`.
    pub by: String,
    /// The node on which it was made.
    pub on: String,
    /// The tool.
    pub with: String,
    pub at: Option<Time>,
    /// False if the controller or an agent made it.
    pub manual: bool,
    /// Known only on the node whose `quorate web` committed the undo.
    pub undoes: Option<ChangeNumber>,
    pub objects: Vec<String>,
    /// One line per changed object.
    pub changes: Vec<String>,
}
