//! The metadata of an agent, for forms.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Agent {
    /// `class:provider:type` or `class:type`.
    pub name: String,
    pub summary: String,
    pub description: String,
    pub parameters: Vec<AgentParameter>,
    pub actions: Vec<AgentAction>,
}

#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct AgentParameter {
    pub name: String,
    /// `string`, `boolean`, `integer`, `select`, ….
    pub kind: String,
    pub required: bool,
    pub secret: bool,
    /// Whether a change takes effect without a restart.
    pub reloadable: bool,
    pub deprecated: bool,
    pub default: Option<String>,
    /// The choices of a `select`.
    pub options: Vec<String>,
    pub summary: String,
    pub description: String,
}

/// An action, with the times that the agent recommends.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct AgentAction {
    pub name: String,
    pub role: Option<String>,
    pub timeout_s: Option<f64>,
    pub interval_s: Option<f64>,
}
