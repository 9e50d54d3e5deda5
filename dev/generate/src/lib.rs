//! Generates CIBs: large regular ones for benchmarks ([`big`]), and small random ones for property
//! tests and fuzzing ([`random()`], [`plausible`] and [`healthy`]). [`mixed()`] generates
//! medium-sized ones for the comparison with Pacemaker.
//!
//! The generators are deterministic, so measurements and failures can be reproduced.

mod big;
mod mixed;
mod random;
pub mod sample;

pub use big::{State, big};
pub use mixed::mixed;
pub use random::{Dice, healthy, plausible, random};
