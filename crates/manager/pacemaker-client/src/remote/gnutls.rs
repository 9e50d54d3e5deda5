//! TLS sessions over non-blocking TCP, using the host's GnuTLS.
//!
//! Three modes are supported: certificates (Pacemaker 3), a pre-shared key (Pacemaker Remote), and
//! anonymous Diffie-Hellman. Pacemaker 2 uses the last on `remote-tls-port` (observed: TLS 1.2,
//! `DH_ANON_AES_256_GCM_SHA384`); our daemons prefer elliptic curves. Unlike certificates,
//! anonymous TLS protects only against eavesdropping, not against a man in the middle. The library
//! is loaded on first use; [`available`] reports if it is missing.
//!
//! Source: `gnutls/gnutls.h` of GnuTLS 3.7 (types, constants), its manual.
#![allow(unsafe_code)]

mod credentials;
mod functions;

use std::ffi::{c_int, c_uint, c_void};
use std::fmt;
use std::io;
use std::net::TcpStream;
use std::os::fd::AsRawFd;
use std::ptr;
use std::rc::Rc;

pub use credentials::{Credentials, Files};
use functions::{E_SUCCESS, Functions, check, failure, functions};

use super::library::LoadError;

const SERVER: c_uint = 1;
const CLIENT: c_uint = 1 << 1;
const NONBLOCK: c_uint = 1 << 3;
const NO_SIGNAL: c_uint = 1 << 6;
const CERT_REQUIRE: c_int = 2;
const SHUT_WR: c_int = 1;
const E_AGAIN: c_int = -28;
const E_WARNING_ALERT: c_int = -16;
const E_INVALID_REQUEST: c_int = -50;
const E_INTERRUPTED: c_int = -52;
const E_PREMATURE_TERMINATION: c_int = -110;

/// The maximum number of consecutive warning alerts to skip.
const WARNINGS_MAX: usize = 16;

/// Checks that TLS is available on this host.
///
/// # Errors
/// GnuTLS is not installed. The message names the package.
pub fn available() -> Result<(), LoadError> {
    functions().map(|_| ())
}

/// Which side of a connection we are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The side that accepted the connection.
    Server,
    /// The side that opened the connection.
    Client,
}

/// A TLS session that owns its TCP connection. Calls return [`io::ErrorKind::WouldBlock`] instead
/// of waiting.
pub struct Session {
    f: &'static Functions,
    handle: *mut c_void,
    /// GnuTLS holds a record that it has not fully written to the socket.
    unsent: bool,
    stream: TcpStream,
    /// Kept because the library points to it.
    _credentials: Rc<Credentials>,
}

impl fmt::Debug for Session {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Session").field("stream", &self.stream).finish_non_exhaustive()
    }
}

impl Session {
    /// Prepares a session; [`handshake`](Self::handshake) comes next.
    ///
    /// # Errors
    /// The priority string is invalid, or memory is exhausted.
    pub fn new(
        side: Side,
        stream: TcpStream,
        credentials: &Rc<Credentials>,
    ) -> io::Result<Session> {
        stream.set_nonblocking(true)?;
        let f = credentials.f;
        let flags = match side {
            Side::Server => SERVER,
            Side::Client => CLIENT,
        };
        let mut handle = ptr::null_mut();
        // SAFETY: the function stores a new handle at the address of a live local.
        check(f, unsafe { (f.init)(&mut handle, flags | NONBLOCK | NO_SIGNAL) })?;
        if handle.is_null() {
            return Err(io::Error::from(io::ErrorKind::OutOfMemory));
        }
        let session =
            Session { f, handle, unsent: false, stream, _credentials: Rc::clone(credentials) };
        let priorities = credentials.priorities()?;
        let fd = session.stream.as_raw_fd();
        // SAFETY: the handle is valid. Each priority string is NUL-terminated and only read during
        // the call, and a null error position is allowed. The credentials match their type. The
        // session keeps both the credentials and the descriptor alive.
        unsafe {
            let mut status = 0;
            for text in &priorities {
                status = (f.priority)(handle, text.as_ptr(), ptr::null_mut());
                // A policy that permits nothing has another error, and must not be bypassed.
                if status != E_INVALID_REQUEST {
                    break;
                }
            }
            check(f, status)?;
            for each in [Some(credentials), credentials.other.as_ref()].into_iter().flatten() {
                check(f, (f.credentials_set)(handle, each.type_number(), each.handle))?;
            }
            (f.transport)(handle, fd, fd);
            // Read by the server's PSK callback.
            (f.session_set_ptr)(handle, Rc::as_ptr(credentials).cast_mut().cast());
            if credentials.is_certificate() {
                if side == Side::Server {
                    (f.request_cert)(handle, CERT_REQUIRE);
                }
                // The peer's certificate must be signed by our CA. The host name is not checked:
                // the certificates are private to the cluster, and nodes have many names.
                (f.verify_cert)(handle, ptr::null(), 0);
            }
        }
        Ok(session)
    }

    /// The underlying TCP stream.
    pub fn stream(&self) -> &TcpStream {
        &self.stream
    }

    /// Continues the handshake.
    ///
    /// # Errors
    /// `WouldBlock` until it is done; [`wants_write`](Self::wants_write) then gives the direction
    /// to poll for. Any other error ends the connection.
    pub fn handshake(&mut self) -> io::Result<()> {
        for _ in 0..WARNINGS_MAX {
            // SAFETY: the handle is valid, its descriptor is open.
            match unsafe { (self.f.handshake)(self.handle) } {
                E_SUCCESS => return Ok(()),
                E_AGAIN => return Err(io::ErrorKind::WouldBlock.into()),
                E_INTERRUPTED => {}
                // SAFETY: the function only looks the code up in a table.
                code if unsafe { (self.f.is_fatal)(code) } == 0 => {}
                code => return Err(failure(self.f, code)),
            }
        }
        Err(io::Error::other("TLS: too many warning alerts from the peer"))
    }

    /// After `WouldBlock`: whether the session is waiting to write rather than to read.
    pub fn wants_write(&self) -> bool {
        // SAFETY: the handle is valid.
        unsafe { (self.f.direction)(self.handle) == 1 }
    }

    /// Reads available data. Returns 0 at the end of the stream.
    ///
    /// # Errors
    /// `WouldBlock` if no data is available, or a connection error.
    pub fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        for _ in 0..WARNINGS_MAX {
            // SAFETY: the handle is valid; the library writes at most `len` bytes into the buffer.
            let got =
                unsafe { (self.f.recv)(self.handle, buffer.as_mut_ptr().cast(), buffer.len()) };
            if let Ok(len) = usize::try_from(got) {
                return Ok(len.min(buffer.len()));
            }
            match c_int::try_from(got).unwrap_or(c_int::MIN) {
                E_AGAIN => return Err(io::ErrorKind::WouldBlock.into()),
                E_INTERRUPTED | E_WARNING_ALERT => {}
                // Many peers close without close_notify. The framing detects truncated messages.
                E_PREMATURE_TERMINATION => return Ok(0),
                code => return Err(failure(self.f, code)),
            }
        }
        Err(io::Error::other("TLS: too many warning alerts from the peer"))
    }

    /// Writes some of the bytes and returns how many. After `WouldBlock` the next call must offer
    /// the same bytes (more may follow them).
    ///
    /// # Errors
    /// `WouldBlock` if the socket is full, or a connection error.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.is_empty() {
            return Ok(0);
        }
        loop {
            // An interrupted record is resumed by a call without data.
            let (from, len) =
                if self.unsent { (ptr::null(), 0) } else { (bytes.as_ptr().cast(), bytes.len()) };
            // SAFETY: the handle is valid. The library either reads `len` bytes of the slice or,
            // given a null pointer, resumes the record that it copied earlier.
            let sent = unsafe { (self.f.send)(self.handle, from, len) };
            if let Ok(len) = usize::try_from(sent) {
                self.unsent = false;
                return Ok(len.min(bytes.len()));
            }
            match c_int::try_from(sent).unwrap_or(c_int::MIN) {
                E_AGAIN => {
                    self.unsent = true;
                    return Err(io::ErrorKind::WouldBlock.into());
                }
                E_INTERRUPTED => self.unsent = true,
                code => return Err(failure(self.f, code)),
            }
        }
    }

    /// Sends a TLS close_notify alert, if that does not block.
    pub fn bye(&mut self) {
        if !self.unsent {
            // SAFETY: the handle is valid, and its descriptor is open and non-blocking. A lost
            // alert is harmless.
            unsafe { (self.f.bye)(self.handle, SHUT_WR) };
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // SAFETY: the handle is ours alone; its credentials and descriptor are dropped after it.
        unsafe { (self.f.deinit)(self.handle) };
    }
}

#[cfg(test)]
mod tests;
