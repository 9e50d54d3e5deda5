//! libqb-compatible IPC: requests, responses and events between local programs and a daemon.
//!
//! A client connects to a stream socket named after the service and sends a 24-byte handshake. The
//! response selects the transport. With the usual one (*SHM*), messages are chunks in three ring
//! buffers in `/dev/shm`, each with a process-shared semaphore. The stream socket carries one
//! wakeup byte per request or event, so that both sides can sleep in poll. With the other
//! (*SOCKET*), messages are datagrams. Closing the stream socket ends the connection.
//!
//! [`Server`] and [`Client`] implement the two sides; [`wire`] has the message headers. All layouts
//! match upstream's exactly: unmodified programs linked with libqb 2.0.6 can connect to the server,
//! and the client can connect to unmodified daemons.
//!
//! Shared memory is never trusted. Every index and length is validated or kept in a private copy,
//! and payloads are copied out before they are parsed. Truncating a mapped file ends that
//! connection but does not crash the process.
//!
//! Source: `spec/libqb-ipc.md`.

mod address;
mod client;
mod conn;
mod datagram;
mod map;
pub mod peer;
mod ring;
mod semaphore;
mod server;
mod shm;
pub mod wire;

pub use client::Client;
pub use conn::{ConnStats, FileOwner};
pub use server::{ConnId, Credentials, Server, ServerConfig, ServerEvent, Transport};

#[cfg(test)]
mod tests;
