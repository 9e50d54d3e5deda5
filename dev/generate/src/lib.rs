//! Generates CIBs: random ones for property tests, fuzzing and the comparison with Pacemaker
//! ([`realistic`], [`healthy`], [`wild`]), and regular ones of any size for benchmarks ([`big()`],
//! [`sample`]). All of them, and the simulator's, consist of [`parts`].
//!
//! The result is deterministic, so measurements and failures can be reproduced.

mod big;
mod dice;
pub mod parts;
mod random;
pub mod sample;

pub use big::{State, big};
pub use dice::Dice;
pub use random::{NOW, healthy, realistic, wild};
