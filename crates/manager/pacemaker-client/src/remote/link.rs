//! Sends and receives framed XML messages on a non-blocking connection.

use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};

use qb::mainloop::Interest;
use xml::Element;

use super::channel::Channel;
use super::frame::{Decoder, HEADER_LEN, RemoteFrameError, encode};

/// Bytes read at a time.
const CHUNK: usize = 64 * 1024;
/// Limit on queued bytes. A peer that exceeds it is assumed to have stopped reading.
const QUEUE_MAX: usize = 4 * crate::frame::MAX_TEXT;

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    /// The other end closed it.
    #[error("the peer closed the connection")]
    Closed,
    /// A socket or TLS error.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The peer sent an invalid frame.
    #[error(transparent)]
    Frame(#[from] RemoteFrameError),
    /// The peer sent invalid XML.
    #[error("the peer sent invalid XML: {0}")]
    Xml(#[from] xml::ParseError),
    /// The peer has stopped reading.
    #[error("the peer has stopped reading, and the send queue is full")]
    Stuck,
}

/// A plain or encrypted connection. The peer is trusted once the handshake is complete.
///
/// Watch its descriptor for [`interest`](Self::interest). When it is ready, call
/// [`advance`](Self::advance), then [`next`](Self::next) until it returns `None`.
#[derive(Debug)]
pub struct Link {
    channel: Channel,
    handshaking: bool,
    decoder: Decoder,
    buffer: Vec<u8>,
    /// Records to be sent: a header, its body, the next header, ….
    queue: VecDeque<Vec<u8>>,
    /// How many bytes of the first record have been sent.
    done: usize,
    /// The total length of the records in `queue`.
    queued: usize,
    /// The number of messages queued so far, which is also the id of the latest one.
    sent: u64,
}

impl Link {
    /// A connection that begins with the channel's handshake.
    pub fn new(channel: Channel) -> Link {
        Link {
            channel,
            handshaking: true,
            decoder: Decoder::trusting(),
            buffer: Vec::new(),
            queue: VecDeque::new(),
            done: 0,
            queued: 0,
            sent: 0,
        }
    }

    /// Whether the handshake has succeeded.
    pub fn is_open(&self) -> bool {
        !self.handshaking
    }

    /// The readiness to poll the descriptor for.
    pub fn interest(&self) -> Interest {
        if self.handshaking {
            let write = self.channel.wants_write();
            Interest { read: !write, write }
        } else {
            Interest { read: true, write: !self.queue.is_empty() }
        }
    }

    /// Queues a message. [`advance`](Self::advance) sends it.
    pub fn send(&mut self, message: &Element) {
        self.sent += 1;
        let mut header = encode(self.sent, &message.to_text());
        self.queued += header.len();
        // The header needs its own TLS record, see `encode`.
        let body = header.split_off(HEADER_LEN.min(header.len()));
        self.queue.extend([header, body]);
    }

    /// Continues the handshake and sends as much queued data as possible.
    ///
    /// # Errors
    /// The connection ended or, if [`is_open`](Self::is_open) is false, the handshake failed.
    pub fn advance(&mut self) -> Result<(), LinkError> {
        if self.handshaking {
            match self.channel.handshake() {
                Ok(()) => self.handshaking = false,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error.into()),
            }
        }
        while let Some(record) = self.queue.front() {
            match self.channel.write(record.get(self.done..).unwrap_or(&[])) {
                Ok(n) => {
                    self.done += n;
                    if self.done >= record.len() {
                        self.queued -= record.len();
                        self.queue.pop_front();
                        self.done = 0;
                    } else if n == 0 {
                        return Err(LinkError::Closed);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error.into()),
            }
        }
        if self.queued > QUEUE_MAX { Err(LinkError::Stuck) } else { Ok(()) }
    }

    /// The next message, if any. Call until it returns `None`, because data buffered by TLS does
    /// not make the descriptor readable.
    ///
    /// # Errors
    /// The connection ended.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self) -> Result<Option<Element>, LinkError> {
        if self.handshaking {
            return Ok(None);
        }
        loop {
            if let Some(text) = self.decoder.next()? {
                return Ok(Some(xml::parse(&text)?));
            }
            self.buffer.resize(CHUNK, 0);
            match self.channel.read(&mut self.buffer) {
                Ok(0) => return Err(LinkError::Closed),
                Ok(n) => self.decoder.push(self.buffer.get(..n).unwrap_or(&[])),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    // Free the buffer: most connections are idle most of the time.
                    self.buffer = Vec::new();
                    return Ok(None);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Sends a TLS close_notify alert, if that does not block.
    pub fn bye(&mut self) {
        if !self.handshaking {
            self.channel.bye();
        }
    }
}

impl AsFd for Link {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.channel.as_fd()
    }
}
