//! The cluster as typed values, for the terminal, the page and the API. None contains a secret.
//!
//! The doc comments of types that derive `ToSchema` are published in the OpenAPI description.

pub mod build;
mod cluster;
mod readiness;
mod resources;
pub(crate) mod time;
mod words;

pub use crate::readiness::{NodeReadiness, ReadyState};
pub use cluster::*;
pub use time::Time;
