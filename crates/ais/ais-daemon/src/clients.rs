//! The connection of one client. Nothing here blocks.

use std::io::{self, ErrorKind, IoSlice};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;

use ais::protocol::{Outcome, Request, VERSION};
use ais::{Error, limits, wire};
use ais_client::transport::{HEADER, frame_len, put_frame};
use qb::mainloop::Interest;
use rustix::io::Errno;
use rustix::net::{RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags};

use crate::access::Rights;

/// The most bytes to read from a client in one turn of the loop.
const READ_MAX: usize = 64 << 10;
/// Once a buffer is empty, its capacity shrinks to at most this many bytes.
const BUFFER_KEPT: usize = 128 << 10;

const SEND_NONBLOCKING: SendFlags = SendFlags::DONTWAIT.union(SendFlags::NOSIGNAL);

/// Bytes that are consumed from the front.
#[derive(Default)]
struct Buffer {
    bytes: Vec<u8>,
    start: usize,
}

impl Buffer {
    fn rest(&self) -> &[u8] {
        &self.bytes[self.start..]
    }

    fn consume(&mut self, count: usize) {
        self.start += count;
        if self.start * 2 >= self.bytes.len() {
            self.bytes.drain(..std::mem::take(&mut self.start));
            if self.bytes.is_empty() {
                self.bytes.shrink_to(BUFFER_KEPT);
            }
        }
    }
}

pub(crate) struct Client {
    socket: UnixStream,
    pub pid: i32,
    pub rights: Rights,
    /// The daemon's and the client's end of a socket pair. The client's end is readable while the
    /// daemon has [notices](ais::protocol::Notice) that the client has not fetched.
    signal: (UnixStream, UnixStream),
    input: Buffer,
    output: Buffer,
    /// What the loop currently waits for.
    pub interest: Interest,
}

/// Reports to a new client why it is not accepted.
pub(crate) fn reject(socket: &UnixStream, error: Error) {
    // The client sees a lost connection if this fails.
    let _ = rustix::net::send(socket, &[VERSION, error as u8], SEND_NONBLOCKING);
}

impl Client {
    /// Sends a new client the protocol version and its end of the `signal` pair.
    pub fn accept(socket: UnixStream, pid: i32, rights: Rights) -> io::Result<Client> {
        socket.set_nonblocking(true)?;
        let signal = UnixStream::pair()?;
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let (mut control, descriptors) = (SendAncillaryBuffer::new(&mut space), [signal.1.as_fd()]);
        control.push(SendAncillaryMessage::ScmRights(&descriptors));
        rustix::net::sendmsg(
            &socket,
            &[IoSlice::new(&[VERSION, 0])],
            &mut control,
            SEND_NONBLOCKING,
        )?;
        Ok(Client {
            socket,
            pid,
            rights,
            signal,
            input: Buffer::default(),
            output: Buffer::default(),
            interest: Interest::READ,
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }

    /// Reads once. Fails if the connection has ended.
    pub fn receive(&mut self) -> io::Result<()> {
        let mut chunk = [MaybeUninit::uninit(); READ_MAX];
        match rustix::io::read(&self.socket, &mut chunk) {
            Ok(([], _)) => Err(ErrorKind::UnexpectedEof.into()),
            Ok((bytes, _)) => {
                self.input.bytes.extend_from_slice(bytes);
                Ok(())
            }
            Err(Errno::AGAIN | Errno::INTR) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Whether the input holds a complete frame or the header of an oversized one. If so, `None`
    /// from [`next_request`](Self::next_request) means an invalid request.
    pub fn has_request(&self) -> bool {
        let rest = self.input.rest();
        frame_len(rest).is_some_and(|len| len > limits::FRAME_LEN || rest.len() >= HEADER + len)
    }

    /// The next request, with the call number that its reply must repeat. `None` if the input is
    /// invalid or incomplete.
    pub fn next_request(&mut self) -> Option<(u64, Request)> {
        let len = frame_len(self.input.rest()).filter(|len| *len <= limits::FRAME_LEN)?;
        let request = wire::decode(self.input.rest().get(HEADER..HEADER + len)?);
        self.input.consume(HEADER + len);
        request
    }

    pub fn reply(&mut self, call: u64, outcome: &Outcome) {
        put_frame(&mut self.output.bytes, call, outcome);
    }

    /// The number of reply bytes that have not been written to the socket yet.
    pub fn backlog(&self) -> usize {
        self.output.rest().len()
    }

    /// Sends what the socket accepts.
    pub fn flush(&mut self) -> io::Result<()> {
        if self.backlog() > 0 {
            match rustix::net::send(&self.socket, self.output.rest(), SEND_NONBLOCKING) {
                Ok(sent) => self.output.consume(sent),
                Err(Errno::AGAIN | Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Makes the client's end of the `signal` pair readable if `has_notices`, else drains it.
    pub fn signal(&self, has_notices: bool) {
        // These fail only if the client has read or shut down its end.
        let _ = match has_notices {
            true => rustix::net::send(&self.signal.0, &[1], SEND_NONBLOCKING),
            false => {
                rustix::net::recv(&self.signal.1, &mut [0; 8], RecvFlags::DONTWAIT).map(|it| it.0)
            }
        };
    }
}
