//! Clients of corosync's services: [`cpg`], [`cmap`], [`mod@cfg`], [`quorum`] and [`votequorum`].
//!
//! Each client is one connection with short synchronous calls and a stream of events. A daemon adds
//! `client.fd()` to its event loop and, when it is readable, calls `client.dispatch()` until it
//! returns `Ok(None)`. [`CsError::TRY_AGAIN`] means that a queue is full or that the services are
//! synchronising after a membership change; retry after a pause. [`CsError::LIBRARY`] from
//! `dispatch` means that the connection is lost.
//!
//! The message layouts are upstream's, so the clients work with Corosync as well as with Quorate's
//! engine. The hidden functions build and parse messages for the simulator, which has no sockets.
//! They are not part of the stable interface.
//!
//! Source: `spec/corosync-services.md` §2, §5.1–5.2, §6.1, §7.1, §8.1, §9.1.

#![warn(missing_docs)]

mod call;
pub mod cfg;
pub mod cmap;
pub mod cpg;
mod error;
pub mod measurements;
pub mod quorum;
pub mod request;
mod ring_id;
pub mod votequorum;

pub use call::retry;
pub use error::CsError;
pub use ring_id::RingId;

/// Tracking flag for quorum and votequorum: report the current state.
pub const TRACK_CURRENT: u32 = 1;
/// Tracking flag: report every change.
pub const TRACK_CHANGES: u32 = 2;
/// Tracking flag: report every change, with only the differences.
pub const TRACK_CHANGES_ONLY: u32 = 4;

/// This key exists in cmap while the engine takes its own node out of the ring, or keeps it out.
pub const LEAVING_KEY: &str = "runtime.quorate.leaving";

/// `quorate-ais` sets this `u32` to 1 while the locks of a lost node are kept until it is fenced.
pub const LOCKS_FENCED_KEY: &str = "quorate.locks_fenced";
