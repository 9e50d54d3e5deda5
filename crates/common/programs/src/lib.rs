//! Runs a program, or waits for a condition, within a time limit. Both block the calling thread.
//! [`background`] starts a process that outlives its parent.

pub mod background;
mod error;
mod program;
mod running;
pub mod wait;

pub use error::{Cause, Error};
pub use program::Program;
