//! A non-blocking TCP connection, with or without TLS.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::fd::{AsFd, BorrowedFd};

use super::gnutls::Session;

/// A connection whose calls return [`io::ErrorKind::WouldBlock`] instead of waiting. TLS may hold
/// buffered data while the descriptor is not readable, so always read until `WouldBlock`.
#[derive(Debug)]
pub enum Channel {
    /// Unencrypted.
    Clear(TcpStream),
    /// Encrypted.
    Tls(Session),
}

impl Channel {
    /// A plain connection.
    ///
    /// # Errors
    /// The socket cannot be made non-blocking.
    pub fn clear(stream: TcpStream) -> io::Result<Channel> {
        stream.set_nonblocking(true)?;
        Ok(Channel::Clear(stream))
    }

    /// The underlying TCP stream.
    pub fn stream(&self) -> &TcpStream {
        match self {
            Channel::Clear(stream) => stream,
            Channel::Tls(session) => session.stream(),
        }
    }

    /// Continues the TLS handshake. Does nothing on a plain connection.
    ///
    /// # Errors
    /// `WouldBlock` until the handshake is complete, or a connection error.
    pub fn handshake(&mut self) -> io::Result<()> {
        match self {
            Channel::Clear(_) => Ok(()),
            Channel::Tls(session) => session.handshake(),
        }
    }

    /// Whether a blocked handshake is waiting for the socket to become writable.
    pub fn wants_write(&self) -> bool {
        match self {
            Channel::Clear(_) => false,
            Channel::Tls(session) => session.wants_write(),
        }
    }

    /// Reads available data. Returns 0 at the end of the stream.
    ///
    /// # Errors
    /// `WouldBlock` if no data is available, or a connection error.
    pub fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Channel::Clear(stream) => retrying(|| stream.read(buffer)),
            Channel::Tls(session) => session.read(buffer),
        }
    }

    /// Writes some of the bytes and returns how many. After `WouldBlock` the next call must offer
    /// the same bytes (more may follow them).
    ///
    /// # Errors
    /// `WouldBlock` if the socket is full, or a connection error.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Channel::Clear(stream) => retrying(|| stream.write(bytes)),
            Channel::Tls(session) => session.write(bytes),
        }
    }

    /// Sends a TLS close_notify alert, if that does not block.
    pub fn bye(&mut self) {
        if let Channel::Tls(session) = self {
            session.bye();
        }
    }
}

impl AsFd for Channel {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream().as_fd()
    }
}

fn retrying(mut call: impl FnMut() -> io::Result<usize>) -> io::Result<usize> {
    loop {
        match call() {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            other => return other,
        }
    }
}
