//! A way to a peer's engine that another process of this host can use.

use std::net::SocketAddr;
use std::str::FromStr;
use std::{fmt, io};

use knet::Carrier;
use socket2::Socket;

use super::sockets::udp_socket;
use super::sys_sctp;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Route {
    pub(super) carrier: Carrier,
    /// Peers accept packets only from this address. They ignore the port.
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
}

impl Route {
    /// A nonblocking socket. With SCTP, sending may fail until the association exists.
    pub(crate) fn connect(mut self) -> io::Result<Socket> {
        // The next engine needs the ring's port.
        self.from.set_port(0);
        let socket = match self.carrier {
            Carrier::Udp => udp_socket(&self.from.into(), false, None)?,
            Carrier::Sctp => {
                let socket = sys_sctp::socket(self.from)?;
                socket.bind(&self.from.into())?;
                socket
            }
        };
        match socket.connect(&self.to.into()) {
            Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => Err(error),
            _ => Ok(socket),
        }
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let carrier = match self.carrier {
            Carrier::Udp => "udp",
            Carrier::Sctp => "sctp",
        };
        write!(f, "{carrier} {} {}", self.from, self.to)
    }
}

impl FromStr for Route {
    type Err = ();

    fn from_str(line: &str) -> Result<Route, ()> {
        let (carrier, from, to) = match Vec::from_iter(line.split(' '))[..] {
            ["udp", from, to] => (Carrier::Udp, from, to),
            ["sctp", from, to] => (Carrier::Sctp, from, to),
            _ => return Err(()),
        };
        Ok(Route { carrier, from: from.parse().map_err(drop)?, to: to.parse().map_err(drop)? })
    }
}
