//! Predicts what the cluster does after a failure or a change. No I/O.
//!
//! `whatif`, `survive`, the status, every plan, the turn, the trial and the page use one function,
//! [`Forecaster::predict`]. It counts the [votes](Voters), asks [`status::coverage`] what fences each
//! node, runs the scheduler until the cluster is idle, and lists the [services](scheduler::services)
//! that are lost.
//!
//! [`harm`] finds what a command must refuse in a [`Forecast`]. [`survival`] makes a forecast for the
//! failure of each node. [`json`] has the output of `quorate whatif` and `quorate survive`.
//!
//! Source: `spec/forecast.md`.

mod forecaster;
pub mod harm;
pub mod json;
pub mod survival;
mod votes;

pub use forecaster::{Facts, Forecast, Forecaster, Loss, coverage_of};
pub use votes::Voters;
