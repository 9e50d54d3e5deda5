//! Kronosnet-compatible links between cluster nodes. Each peer has up to eight redundant links,
//! with heartbeats and path MTU discovery. Messages of up to 64 KiB are compressed, fragmented,
//! encrypted, sent over one or more links, and delivered at most once.
//!
//! [`Knet`] is a pure state machine without sockets, clock or random source. It takes datagrams,
//! messages and the time, and returns datagrams, messages and [`Event`]s. Each datagram is one
//! packet in the format of kronosnet 1.25.
//!
//! Reading order: [`wire`], [`crypto`], [`link`], then [`machine`] and its parts.
//!
//! Source: `spec/knet.md`.

#![warn(missing_docs)]

pub mod compress;
pub mod crypto;
pub mod dedupe;
pub mod defrag;
pub mod event;
pub mod link;
pub mod lzo;
pub mod machine;
pub mod mtu;
mod pmtud;
pub mod quality;
pub mod signs;
pub mod stats;
pub mod wire;

pub use compress::{Compression, Model};
pub use crypto::{Cipher, Crypto, CryptoError, Hash};
pub use event::Event;
pub use link::{Carrier, Heartbeat, LinkConfig, LinkStatus};
pub use machine::{Config, Knet, LINKS, Message, Output, Packet, Policy, Slot, To};
pub use quality::Evidence;
pub use signs::Sign;
pub use stats::{HandleStats, LinkStats};
