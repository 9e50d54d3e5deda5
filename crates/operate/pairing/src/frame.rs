//! Sends and receives messages. Each is a 4-byte big-endian length, followed by JSON.

use std::io::{self, Read, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Size limit in bytes. It is small because requests are read before authentication.
pub const REQUEST_MAX: usize = 16 << 10;
/// Size limit in bytes, enough for a configuration, two keys and an NSS database.
pub const REPLY_MAX: usize = 1 << 20;

pub fn send(to: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
    let bytes = serde_json::to_vec(message)?;
    let length = u32::try_from(bytes.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    to.write_all(&[&length.to_be_bytes()[..], &bytes].concat())?;
    to.flush()
}

/// Receives one message. Fails with `InvalidData` if it is malformed or exceeds `limit` bytes.
pub fn receive<T: DeserializeOwned>(from: &mut impl Read, limit: usize) -> io::Result<T> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > limit {
        let text = format!("message of {length} bytes exceeds the limit of {limit}");
        return Err(io::Error::new(io::ErrorKind::InvalidData, text));
    }
    // Allocate as data arrives instead of trusting the declared length.
    let mut bytes = Vec::new();
    from.take(length as u64).read_to_end(&mut bytes)?;
    if bytes.len() < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(serde_json::from_slice(&bytes)?)
}
