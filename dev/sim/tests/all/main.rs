//! Scripted simulation tests. They share one binary, which builds faster than one per file.

mod fencing;
mod hostile;
mod lockstep;
mod plan;
mod slow_actions;
mod untouched;
