//! Generates CIBs: large regular ones for benchmarks ([`big`]), and small random ones for property
//! tests and fuzzing ([`random()`], [`plausible`] and [`healthy`]).
//!
//! The generators are deterministic, so measurements and failures can be reproduced.

mod big;
mod random;

pub use big::{State, big};
pub use random::{Dice, healthy, plausible, random};
