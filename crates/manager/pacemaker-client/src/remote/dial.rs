//! Resolves a host name and connects to it without blocking.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use qb::mainloop::Interest;
use rustix::event::{EventfdFlags, eventfd};
use socket2::{Domain, Protocol, SockAddr, Socket, TcpKeepalive, Type};

/// The idle time before a TCP keepalive probe, and the interval between probes.
const KEEPALIVE: Duration = Duration::from_secs(10);

/// Why connecting failed.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// The host name cannot be resolved.
    #[error("cannot resolve the host name: {0}")]
    Lookup(io::Error),
    /// No address answers.
    #[error(transparent)]
    Connect(io::Error),
}

#[derive(Debug)]
enum State {
    /// A thread runs the C library's blocking resolver and signals `wakeup` when it is done.
    Resolving { found: Receiver<io::Result<Vec<SocketAddr>>>, wakeup: OwnedFd },
    /// Connecting to one address; `left` holds the remaining ones.
    Connecting { stream: Socket, left: Vec<SocketAddr> },
}

/// A connection attempt. Watch its descriptor for [`interest`](Self::interest), and call
/// [`advance`](Self::advance) when it is ready. Descriptor and interest may change with each call.
#[derive(Debug)]
pub struct Dial(State);

impl Dial {
    /// Starts connecting.
    ///
    /// # Errors
    /// `host` is an IP address and connecting to it fails immediately, or this host is out of
    /// threads or descriptors.
    pub fn begin(host: &str, port: u16) -> Result<Dial, DialError> {
        if let Ok(address) = host.parse::<IpAddr>() {
            return Dial::first(vec![SocketAddr::new(address, port)]);
        }
        let begin = || -> io::Result<Dial> {
            let wakeup = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
            let waker = wakeup.try_clone()?;
            let (sender, found) = channel();
            let host = host.to_owned();
            std::thread::Builder::new().name("lookup".to_owned()).spawn(move || {
                let addresses = (host.as_str(), port).to_socket_addrs().map(Iterator::collect);
                // Fails only if the caller has abandoned the attempt.
                let _ = sender.send(addresses);
                let _ = rustix::io::write(&waker, &1_u64.to_ne_bytes());
            })?;
            Ok(Dial(State::Resolving { found, wakeup }))
        };
        begin().map_err(DialError::Connect)
    }

    /// Starts connecting to the first address that does not fail immediately.
    fn first(addresses: Vec<SocketAddr>) -> Result<Dial, DialError> {
        let mut left = addresses.into_iter();
        let mut why = io::Error::from(io::ErrorKind::AddrNotAvailable);
        while let Some(address) = left.next() {
            match try_address(address) {
                Ok(stream) => return Ok(Dial(State::Connecting { stream, left: left.collect() })),
                Err(error) => why = error,
            }
        }
        Err(DialError::Connect(why))
    }

    /// The readiness to poll the descriptor for.
    pub fn interest(&self) -> Interest {
        match self.0 {
            State::Resolving { .. } => Interest::READ,
            State::Connecting { .. } => Interest::WRITE,
        }
    }

    /// Continues the attempt. Returns the stream once connected, and otherwise `self`.
    ///
    /// # Errors
    /// The host name cannot be resolved, or none of its addresses is reachable.
    pub fn advance(self) -> Result<Result<TcpStream, Dial>, DialError> {
        match self.0 {
            State::Resolving { found, wakeup } => match found.try_recv() {
                Ok(Ok(addresses)) => Dial::first(addresses).map(Err),
                Ok(Err(error)) => Err(DialError::Lookup(error)),
                Err(_) => Ok(Err(Dial(State::Resolving { found, wakeup }))),
            },
            State::Connecting { stream, left } => {
                let failed = match stream.take_error() {
                    Ok(None) => match stream.peer_addr() {
                        Ok(_) => return Ok(Ok(stream.into())),
                        Err(error) if error.kind() == io::ErrorKind::NotConnected => {
                            return Ok(Err(Dial(State::Connecting { stream, left })));
                        }
                        Err(error) => error,
                    },
                    Ok(Some(error)) | Err(error) => error,
                };
                if left.is_empty() {
                    return Err(DialError::Connect(failed));
                }
                Dial::first(left).map(Err)
            }
        }
    }
}

impl AsFd for Dial {
    fn as_fd(&self) -> BorrowedFd<'_> {
        match &self.0 {
            State::Resolving { wakeup, .. } => wakeup.as_fd(),
            State::Connecting { stream, .. } => stream.as_fd(),
        }
    }
}

fn try_address(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_nonblocking(true)?;
    socket.set_tcp_nodelay(true)?;
    socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE).with_interval(KEEPALIVE))?;
    match socket.connect(&SockAddr::from(address)) {
        Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => Err(error),
        _ => Ok(socket),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use qb::mainloop::{Loop, Token, now};
    use std::net::TcpListener;

    fn finish(mut dial: Dial) -> Result<TcpStream, DialError> {
        let end = now() + needs::DEADLINE;
        loop {
            let lp = Loop::new().unwrap();
            lp.add(&dial, Token(0), dial.interest()).unwrap();
            lp.wait(Some(end), &mut Vec::new()).unwrap();
            assert!(now() < end, "timed out");
            match dial.advance()? {
                Ok(stream) => return Ok(stream),
                Err(rest) => dial = rest,
            }
        }
    }

    #[test]
    fn a_host_is_reached_by_address_and_by_name() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        for host in ["127.0.0.1", "localhost"] {
            if !needs::check((host, port).to_socket_addrs().is_ok(), format!("address for {host}"))
            {
                return;
            }
            let stream = finish(Dial::begin(host, port).unwrap()).unwrap();
            assert_eq!(stream.peer_addr().unwrap().port(), port);
            listener.accept().unwrap();
        }
    }

    #[test]
    fn connect_and_lookup_errors_differ() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        drop(listener);
        let refused = Dial::begin("127.0.0.1", port).and_then(finish);
        assert!(matches!(refused, Err(DialError::Connect(_))), "{refused:?}");
        // An empty name fails without a DNS query.
        let unknown = Dial::begin("", port).and_then(finish);
        assert!(matches!(unknown, Err(DialError::Lookup(_))), "{unknown:?}");
    }
}
