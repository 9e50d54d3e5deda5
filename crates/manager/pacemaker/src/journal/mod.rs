//! Feeds the journal of events (the crate `events`) from the daemons' event loops.
//!
//! A *draft* is an event that has no id yet. The *recorder* assigns the id, stores the event and
//! sends it to the other nodes. The controller runs the recorder in a `thread` and passes it the
//! drafts from the [`observer`]. The other daemons submit [`drafts`] through the recorder's socket.
//! Neither path blocks a daemon.

mod alive;
mod disk;
pub mod drafts;
pub mod observer;
#[cfg(test)]
mod tests;
pub(crate) mod thread;
