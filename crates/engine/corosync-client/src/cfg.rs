//! Client of the cfg service: status of links and nodes, reload and shutdown of the engine.
//!
//! Source: `spec/corosync-services.md` §6, which has the message sizes and field offsets used here.

use crate::CsError;
use crate::call::{Connection, Fields, client_methods};
use crate::request::cfg as request;
use base::NodeId;
use qb::ipc::wire;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

const EVENT_TEST_SHUTDOWN: i32 = 10;

const LINKS_MAX: usize = 8;
const STATUS_VERSION: u32 = 1;

/// The status of a local link, as text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RingStatus {
    /// `<link> <address>`.
    pub name: String,
    /// The transport's status text.
    pub status: String,
}

/// A link to a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkStatus {
    /// The link is configured.
    pub enabled: bool,
    /// The link is up.
    pub connected: bool,
    /// The peer has a dynamic address, which knet has learned from its packets.
    pub dynconnected: bool,
    /// The path MTU.
    pub mtu: u32,
    /// Our address.
    pub source: String,
    /// The node's address.
    pub destination: String,
}

/// A node's status as seen from this node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeStatus {
    /// The node's id.
    pub node: NodeId,
    /// At least one link works.
    pub reachable: bool,
    /// Reached through another node.
    pub remote: bool,
    /// Not a member by configuration.
    pub external: bool,
    /// Link 0 to 7.
    pub links: Vec<LinkStatus>,
}

/// How to shut down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shutdown {
    /// Ask the clients that track shutdowns; any of them can veto.
    Request = 0,
    /// Notify those clients, but ignore vetoes.
    Regardless = 1,
    /// Shut down without notifying clients.
    Immediate = 2,
}

/// A shutdown of this node's engine was requested or cancelled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TestShutdown {
    /// True if the engine asks for consent: answer with [`Cfg::reply_to_shutdown`]. False if the
    /// shutdown request timed out waiting for the answers.
    pub asking: bool,
    /// The request's flags ([`Shutdown`]).
    pub flags: u32,
}

/// A connection to the cfg service.
#[derive(Debug)]
pub struct Cfg {
    connection: Connection,
}

#[doc(hidden)]
pub fn kill_request(node: NodeId, reason: &str) -> Vec<u8> {
    let mut request = wire::request(request::KILL_NODE, 288);
    wire::put_u32(&mut request, 16, node.0);
    let reason = &reason.as_bytes()[..reason.len().min(255)];
    wire::put(&mut request, 24, &(reason.len() as u16).to_ne_bytes());
    wire::put(&mut request, 26, reason);
    request
}

impl Cfg {
    /// Connects to the engine of this host.
    pub fn connect() -> Result<Cfg, CsError> {
        Ok(Cfg { connection: Connection::connect("cfg")? })
    }

    client_methods!();

    /// Sends a request of `size` bytes. `argument` follows the 16-byte header, and is ignored if
    /// the request is only a header.
    fn call_with_u32(&mut self, id: i32, size: usize, argument: u32) -> Result<(), CsError> {
        let mut request = wire::request(id, size);
        if size > 16 {
            wire::put_u32(&mut request, 16, argument);
        }
        self.connection.call(&[&request]).map(|_| ())
    }

    /// This node's id.
    pub fn local_get(&mut self) -> Result<NodeId, CsError> {
        let request = wire::request(request::LOCAL_GET, 16);
        Ok(NodeId(Fields(self.connection.call(&[&request])?).u32(24)?))
    }

    /// The links of this node.
    pub fn ring_status(&mut self) -> Result<Vec<RingStatus>, CsError> {
        let request = wire::request(request::RING_STATUS_GET, 16);
        let response = Fields(self.connection.call(&[&request])?);
        let count = (response.u32(24)? as usize).min(16);
        (0..count)
            .map(|link| {
                Ok(RingStatus {
                    name: response.text(32 + link * 128, 128)?,
                    status: response.text(2080 + link * 512, 512)?,
                })
            })
            .collect()
    }

    /// A node's addresses, one per link. Node 0 means this node.
    pub fn node_addrs(&mut self, node: NodeId) -> Result<Vec<IpAddr>, CsError> {
        let mut request = wire::request(request::GET_NODE_ADDRS, 24);
        wire::put_u32(&mut request, 16, node.0);
        let response = Fields(self.connection.call(&[&request])?);
        let family = response.u32(24)?;
        let count = response.u32(28)?.min(LINKS_MAX as u32) as usize;
        (0..count)
            .map(|link| {
                let bytes = response.bytes(32 + link * 16, 16)?;
                let mut v6 = [0; 16];
                v6.copy_from_slice(bytes);
                Ok(match family {
                    family if family == libc::AF_INET6 as u32 => {
                        IpAddr::V6(Ipv6Addr::from_octets(v6))
                    }
                    _ => IpAddr::V4(Ipv4Addr::new(v6[0], v6[1], v6[2], v6[3])),
                })
            })
            .collect()
    }

    /// A node's status as seen from this node.
    pub fn node_status(&mut self, node: NodeId) -> Result<NodeStatus, CsError> {
        // The offset of the node status in the response, and the size of one link status.
        const STATUS_OFFSET: usize = 24;
        const LINK_SIZE: usize = 520;
        let mut request = wire::request(request::NODE_STATUS_GET, 32);
        wire::put_u32(&mut request, 16, node.0);
        wire::put_u32(&mut request, 24, STATUS_VERSION);
        let response = Fields(self.connection.call(&[&request])?);
        if response.u32(STATUS_OFFSET)? != STATUS_VERSION {
            return Err(CsError::LIBRARY);
        }
        let links = (0..LINKS_MAX)
            .map(|link| {
                let at = STATUS_OFFSET + 16 + link * LINK_SIZE;
                Ok(LinkStatus {
                    enabled: response.u8(at)? != 0,
                    connected: response.u8(at + 1)? != 0,
                    dynconnected: response.u8(at + 2)? != 0,
                    mtu: response.u32(at + 4)?,
                    source: response.text(at + 8, 256)?,
                    destination: response.text(at + 264, 256)?,
                })
            })
            .collect::<Result<_, CsError>>()?;
        Ok(NodeStatus {
            node: NodeId(response.u32(STATUS_OFFSET + 4)?),
            reachable: response.u8(STATUS_OFFSET + 8)? != 0,
            remote: response.u8(STATUS_OFFSET + 9)? != 0,
            external: response.u8(STATUS_OFFSET + 10)? != 0,
            links,
        })
    }

    /// Makes all nodes reload their configuration. Returns when this node has done so.
    pub fn reload(&mut self) -> Result<(), CsError> {
        self.call_with_u32(request::RELOAD_CONFIG, 16, 0)
    }

    /// Makes this node's engine reopen its log files.
    pub fn reopen_log_files(&mut self) -> Result<(), CsError> {
        self.call_with_u32(request::REOPEN_LOG_FILES, 16, 0)
    }

    /// Kills the engine of a node.
    pub fn kill_node(&mut self, node: NodeId, reason: &str) -> Result<(), CsError> {
        let request = kill_request(node, reason);
        self.connection.call(&[&request]).map(|_| ())
    }

    /// Asks this node's engine to stop. Returns when the request is accepted or vetoed.
    pub fn try_shutdown(&mut self, how: Shutdown) -> Result<(), CsError> {
        self.call_with_u32(request::TRY_SHUTDOWN, 24, how as u32)
    }

    /// Answers a [`TestShutdown`].
    pub fn reply_to_shutdown(&mut self, agreed: bool) -> Result<(), CsError> {
        self.call_with_u32(request::REPLY_TO_SHUTDOWN, 24, u32::from(agreed))
    }

    /// Subscribes to [`TestShutdown`] events.
    pub fn track_start(&mut self) -> Result<(), CsError> {
        self.call_with_u32(request::TRACK_START, 24, 0)
    }

    /// Unsubscribes from events.
    pub fn track_stop(&mut self) -> Result<(), CsError> {
        self.call_with_u32(request::TRACK_STOP, 16, 0)
    }

    /// Returns the next pending event without blocking.
    pub fn dispatch(&mut self) -> Result<Option<TestShutdown>, CsError> {
        let Some(bytes) = self.connection.event()? else { return Ok(None) };
        if wire::id(bytes) != Some(EVENT_TEST_SHUTDOWN) {
            return Err(CsError::LIBRARY);
        }
        let flags = Fields(bytes).u32(24)?;
        Ok(Some(TestShutdown { asking: wire::error(bytes) == Some(1), flags }))
    }
}
