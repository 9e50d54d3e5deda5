//! pacemaker-controld: elects the DC, runs the join protocol and, on the DC, executes transitions.
//!
//! Start reading at [`core`]. [`fsm`] is the state machine, and [`shell`] does the I/O.
//!
//! Source: `spec/pacemaker-cluster.md` §4–10.

mod actions;
mod backoff;
mod clock;
mod connections;
mod context;
pub mod core;
mod dc_watch;
mod engine;
mod events;
pub mod executor;
pub mod fencing;
pub mod fsm;
mod fsm_table;
mod heartbeat;
mod members;
mod metadata_reader;
mod nodes;
mod operations;
mod options;
mod outbox;
pub mod output;
mod planner;
pub mod proxy;
mod routing;
pub mod shell;
#[cfg(test)]
mod tests;
mod timers;
pub mod transition;
