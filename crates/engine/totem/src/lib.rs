//! The Totem single ring protocol: total order of messages and agreed membership for a cluster.
//!
//! A ring of nodes passes a token. Only its holder multicasts, and it gives each frame the next
//! sequence number, so every member delivers the same frames in the same order. When the token is
//! lost, the nodes agree on a new membership, commit to a new ring and recover the old ring's
//! missing messages. Above the ring, *process groups* (totempg) pack small messages into frames and
//! fragment large ones.
//!
//! [`Srp`] is a pure state machine without sockets, clock or files. It takes packets and the time,
//! and returns packets, deliveries and log events. The formats are those of corosync 3.
//!
//! Reading order: [`wire`] (messages), [`srp`] (state machine), [`pg`] (packing).
//!
//! Source: `spec/totem.md`.

#![warn(missing_docs)]

pub mod bytes;
pub mod config;
pub mod pg;
mod pool;
pub mod ring_id;
pub mod seq;
pub mod sort_queue;
pub mod srp;
pub mod wire;

pub use bytes::Bytes;
pub use config::Config;
pub use pg::{Admission, QueueLevel};
pub use ring_id::RingId;
pub use srp::{
    ConfigChange, ConfigKind, Contact, Delays, Delivery, Event, FirstNumbers, Guarantee, Output,
    Srp, Standing, State, Stats, Suspicion,
};
