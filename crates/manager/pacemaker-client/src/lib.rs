//! Rust clients of pacemaker's daemons, and the framing that daemons and clients share.
//!
//! A message is one XML element. On the local socket it follows a 40-byte header ([`frame`]).
//! [`client::Client`] sends and receives such messages, and each daemon's protocol has its own
//! module. All clients work with upstream's daemons as well as ours.
//!
//! Source: `spec/pacemaker-ipc.md`.

#![warn(missing_docs)]

pub mod account;
pub mod attrd;
pub mod cib;
pub mod client;
pub mod controld;
pub mod envelope;
pub mod execd;
pub mod fenced;
pub mod frame;
pub mod pacemakerd;
pub mod readiness;
mod release;
pub mod remote;
pub mod retry_delay;
pub mod sbd;
pub mod schedulerd;

pub use client::{Client, ClientError};
/// The former name of [`retry_delay`].
pub use retry_delay as brake;

/// Supported features under their upstream names. Tools and shells check for some of them.
pub const FEATURES: &str = "agent-manpages cibsecrets corosync-ge-2 generated-manpages monotonic \
                            ncurses remote systemd";
