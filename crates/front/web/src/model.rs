//! The cluster as the API and the page show it. No value of these types contains a secret.
//!
//! The doc comments of types that derive `ToSchema` are published in the OpenAPI description.

mod agent;
pub(crate) mod build;
mod change;
mod cluster;
mod forecast;
mod incident;
mod plan;
mod resources;
pub mod secrets;
mod time;
mod words;

pub use agent::{Agent, AgentAction, AgentParameter};
pub use change::{Change, ChangeNumber};
pub use cluster::{
    Failure, Fencing, FencingState, Instance, Level, Link, Location, Model, Node, NodeFencing,
    NodeKind, NodeState, Operation, Problem, Quorum, Resource, ResourceKind, ResourceRole,
    ResourceState, Status,
};
pub use forecast::Forecast;
pub use incident::Incident;
pub use plan::{Commit, FenceAction, NotRunning, Op, Outcome, Plan, Section};
pub use time::Time;
