//! Finds the node or link that is sick but not dead, and keeps a sick node out of the ring.
//!
//! Each engine turns the [evidence](knet::Evidence) about its links into a report, and sends it in
//! a Totem group that other implementations ignore. Every member applies the same rules to the same
//! reports (`judge`), and so reaches the same [`Verdict`]s. `action` decides what follows from them.
//! [`Monitor`] connects these to the ring and the links; it has no I/O.

mod action;
pub mod death;
mod drain;
mod judge;
mod monitor;
pub mod obstacle;
mod report;
mod stalls;
mod verdict;

pub use drain::{ANSWER_KEY, Answer, Drain, SUSPECT_KEY};
pub use monitor::{GROUP, Local, Monitor};
pub use verdict::{KEY, Place, State, Symptom, Verdict};
