//! Deterministic simulation of rings and clusters, with fault injection.
//!
//! The daemons' real state machines run in virtual time, over a network that drops, delays,
//! duplicates and reorders packets, and partitions. Nodes crash, restart and freeze. The same seed
//! always gives the same run of a [`World`], so every failure can be replayed
//! (`quorate sim --seed SEED`).
//!
//! Reading order: [`world`] (time and network), [`node`] (Totem and a minimal service),
//! [`transport`] (plain or knet), [`run`] (the fault schedule), [`check`] (the invariants).
//! [`gray`] has one sick node or link instead. [`stack`] runs the Pacemaker daemons on an ideal ring,
//! and [`services`] `quorate-ais`. [`whole`] runs all of them together, with the witness.

pub mod check;
mod command;
mod counters;
mod engine;
mod files;
pub mod gray;
pub mod node;
pub mod rule;
pub mod run;
pub mod services;
pub mod stack;
pub mod transport;
pub mod whole;
pub mod world;

pub use check::{Violation, check};
pub use command::candidates;
pub use run::{Outcome, RunConfig, run_ring};
pub use transport::Links;
pub use world::{Network, World};

use base::Applet;

/// Prints a line of `--verbose`.
fn log(now: base::Time, text: impl std::fmt::Display) {
    println!("{:>9.3} {text}", now.as_millis() as f64 / 1000.0);
}

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    command::applets()
}
