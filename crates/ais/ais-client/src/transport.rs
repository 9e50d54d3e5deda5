//! The socket between the daemon and its clients.
//!
//! The daemon greets a client with two bytes: its protocol version, and 0 or the number of an
//! [`Error`](ais::Error). With 0 it passes a descriptor that is readable while notices wait, and
//! after the daemon has ended. Then both sides send frames: a length as `u32`, a call number as
//! `u64`, and a request or its outcome.

use std::path::PathBuf;

use ais::wire::Wire;

/// The size of a frame's header, which consists of the length field.
pub const HEADER: usize = 4;

/// The group whose members may use locks, stores, channels and queues, and nothing else.
pub const GROUP: &str = "quorate-ais";

/// The daemon's socket. Its folder admits only root and the groups `haclient` and [`GROUP`].
pub fn socket_path() -> PathBuf {
    base::paths::RUN.path().join("quorate-ais/socket")
}

/// Appends a frame.
pub fn put_frame(out: &mut Vec<u8>, call: u64, body: &impl Wire) {
    let start = out.len();
    out.extend_from_slice(&[0; HEADER]);
    call.put(out);
    body.put(out);
    // An oversized frame keeps an oversized length, which the receiver rejects.
    let len = u32::try_from(out.len() - start - HEADER).unwrap_or(u32::MAX);
    out[start..start + HEADER].copy_from_slice(&len.to_le_bytes());
}

/// The length of the frame at the start of `bytes`, without its header.
pub fn frame_len(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk().map(|len| u32::from_le_bytes(*len) as usize)
}
