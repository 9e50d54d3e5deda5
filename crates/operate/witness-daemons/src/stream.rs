//! A connection that carries the witness's messages, never blocks, and can switch to TLS.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec};
use witness::wire::{Fault, MESSAGE_MAX, Message};

use pairing::code::Fingerprint;

/// A peer that leaves this many bytes unread is dropped.
const UNSENT_MAX: usize = 8 * MESSAGE_MAX;

/// A TCP connection, with the bytes that are not yet parsed or sent.
pub struct Stream {
    socket: TcpStream,
    tls: Option<rustls::Connection>,
    received: Vec<u8>,
    unsent: Vec<u8>,
}

impl Stream {
    pub fn new(socket: TcpStream) -> io::Result<Stream> {
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        Ok(Stream { socket, tls: None, received: Vec::new(), unsent: Vec::new() })
    }

    /// Blocks while it resolves the name, and for `timeout` at each address.
    pub fn connect(host: &str, port: u16, timeout: Duration) -> io::Result<Stream> {
        let mut error = io::Error::other("the name has no address");
        for address in (host, port).to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, timeout) {
                Ok(socket) => return Stream::new(socket),
                Err(failure) => error = failure,
            }
        }
        Err(error)
    }

    pub fn poll_fd(&self) -> PollFd<'_> {
        let out = if self.unsent.is_empty() { PollFlags::empty() } else { PollFlags::OUT };
        PollFd::new(&self.socket, PollFlags::IN | out)
    }

    /// The bytes after the last message that was taken belong to the handshake.
    pub fn start_tls(&mut self, connection: impl Into<rustls::Connection>) -> io::Result<()> {
        self.tls = Some(connection.into());
        let early = std::mem::take(&mut self.received);
        self.decrypt(&early)?;
        self.flush()
    }

    /// The certificate whose key the peer has proved to own.
    pub fn peer(&self) -> Option<Fingerprint> {
        let tls = self.tls.as_ref().filter(|tls| !tls.is_handshaking())?;
        Some(Fingerprint::of(tls.peer_certificates()?.first()?))
    }

    pub fn send(&mut self, message: &Message) -> io::Result<()> {
        match &mut self.tls {
            Some(tls) => tls.writer().write_all(&message.encode())?,
            None => self.unsent.extend(message.encode()),
        }
        self.flush()
    }

    /// Reads and writes once, so that one peer cannot keep the caller busy.
    pub fn transfer(&mut self) -> io::Result<()> {
        let mut buffer = [0; 4096];
        match self.socket.read(&mut buffer) {
            Ok(0) => return Err(io::Error::other("it has closed the connection")),
            Ok(count) => self.decrypt(&buffer[..count])?,
            Err(error) if is_temporary(&error) => {}
            Err(error) => return Err(error),
        }
        self.flush()
    }

    pub fn next_message(&mut self) -> Option<Result<Message, Fault>> {
        Message::take(&mut self.received)
    }

    fn decrypt(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        let Some(tls) = &mut self.tls else {
            self.received.extend(bytes);
            return Ok(());
        };
        while !bytes.is_empty() && tls.read_tls(&mut bytes)? > 0 {
            tls.process_new_packets().map_err(|error| match error {
                rustls::Error::InvalidCertificate(_) => {
                    io::Error::other("its certificate is not the one that the code names")
                }
                other => io::Error::other(other),
            })?;
            match tls.reader().read_to_end(&mut self.received) {
                Err(error) if !is_temporary(&error) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut self.unsent)?;
        }
        if !self.unsent.is_empty() {
            match self.socket.write(&self.unsent) {
                Ok(count) => drop(self.unsent.drain(..count)),
                Err(error) if is_temporary(&error) => {}
                Err(error) => return Err(error),
            }
        }
        match self.unsent.len() > UNSENT_MAX {
            true => Err(io::Error::other("it does not read")),
            false => Ok(()),
        }
    }
}

fn is_temporary(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}

/// Waits until a descriptor is ready. After an interruption, none is.
pub fn wait(fds: &mut [PollFd<'_>], limit: Option<Duration>) {
    let limit = limit.and_then(|limit| Timespec::try_from(limit).ok());
    let _ = rustix::event::poll(fds, limit.as_ref());
}
