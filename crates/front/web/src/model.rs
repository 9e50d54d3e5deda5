//! The cluster as the API and the page show it. No value of these types contains a secret.
//!
//! The doc comments of types that derive `ToSchema` are published in the OpenAPI description.

mod agent;
mod change;

pub use agent::{Agent, AgentAction, AgentParameter};
pub use change::Change;
pub use plans::{
    ChangeNumber, Commit, FenceAction, NotRunning, Op, Outcome, Plan, Section, Summary,
};
pub use status::incident::Incident;
pub use status::model::*;
