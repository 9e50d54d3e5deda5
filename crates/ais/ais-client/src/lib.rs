//! The client of `quorate-ais`: cluster-wide [`Locks`], a key-value [`Store`] and event
//! [`Channel`]s.
//!
//! ```no_run
//! use std::time::Duration;
//! use ais_client::{Locks, Store, Wait};
//!
//! # fn main() -> Result<(), ais_client::Error> {
//! let locks = Locks::connect()?;
//! let held = locks.exclusive("nightly-backup", Wait::For(Duration::from_secs(30)))?;
//! Store::open("backups")?.put("token", held.token().to_string())?;
//! // Dropping `held` releases the lock.
//! # Ok(())
//! # }
//! ```
//!
//! All calls block, and all types can be shared between threads. For an event loop, each type has a
//! descriptor that becomes readable when a message has arrived.
//!
//! Every call can fail with [`Error::Library`] if the daemon has ended; connect again then. Changes
//! fail with [`Error::TryAgain`] without quorum, and with [`Error::Timeout`] if quorum was lost
//! or partitions merged while they were in progress. After a timeout they may have been applied.
//! Changes of a store wait while another partition may have quorum, until that one is fenced.

#![warn(missing_docs)]

mod channel;
pub mod connection;
mod locks;
pub mod processes;
mod store;
pub mod transport;

pub use ais::Error;
pub use ais::protocol::checkpoints::Condition;
pub use ais::protocol::events::{CLUSTER_CHANNEL, Content, Event, Filter, LOST_ID};
pub use channel::Channel;
pub use locks::{Held, Locks, Wait};
pub use store::{Change, Entry, Store, Watch};
