//! Feeds the journal of events (the crate `events`) from the daemons' shells.
//!
//! The controller runs the recorder in a [`thread`] and passes it what the [`observer`] sees. The
//! other daemons submit [`drafts`] through the recorder's socket. No daemon waits for either.

mod disk;
pub mod drafts;
pub mod observer;
#[cfg(test)]
mod tests;
pub mod thread;
