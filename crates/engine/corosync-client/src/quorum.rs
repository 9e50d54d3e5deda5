//! Client of the quorum service: this partition's quorum state and members.
//!
//! Source: `spec/corosync-services.md` §8.1, which has the message sizes and field offsets used
//! here.

use crate::call::{Connection, Fields, client_methods};
use crate::cmap::Cmap;
use crate::request::quorum as request;
use crate::{CsError, RingId};
use base::NodeId;
use qb::ipc::wire;

const EVENT_QUORUM: i32 = 3;
const EVENT_QUORUM_V1: i32 = 6;
const EVENT_NODE_LIST_V1: i32 = 7;

/// A notification from the engine.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Event {
    /// The quorum state and the membership that it applies to.
    Quorum {
        /// Whether this partition is quorate.
        quorate: bool,
        /// The ring id. After [`Quorum::connect`], only its sequence number is set.
        ring: RingId,
        members: Vec<NodeId>,
    },
    /// The membership and its changes. Sent only after [`Quorum::connect_v1`].
    NodeList { ring: RingId, members: Vec<NodeId>, joined: Vec<NodeId>, left: Vec<NodeId> },
}

/// A connection to the quorum service.
#[derive(Debug)]
pub struct Quorum {
    connection: Connection,
    has_provider: bool,
}

#[doc(hidden)]
pub fn track_request(flags: u32) -> Vec<u8> {
    let mut request = wire::request(request::TRACK_START, 24);
    wire::put_u32(&mut request, 16, flags);
    request
}

impl Quorum {
    /// Connects with libquorum's `QUORUM_MODEL_V0`, which has only [`Event::Quorum`].
    pub fn connect() -> Result<Quorum, CsError> {
        Quorum::open(wire::request(request::GET_TYPE, 16))
    }

    /// Connects with libquorum's `QUORUM_MODEL_V1`, which adds node lists and full ring ids.
    pub fn connect_v1() -> Result<Quorum, CsError> {
        let mut request = wire::request(request::MODEL_GET_TYPE, 24);
        wire::put_u32(&mut request, 16, 1);
        Quorum::open(request)
    }

    fn open(request: Vec<u8>) -> Result<Quorum, CsError> {
        let mut connection = Connection::connect("quorum")?;
        let has_provider = Fields(connection.call(&[&request])?).u32(24)? != 0;
        Ok(Quorum { connection, has_provider })
    }

    client_methods!();

    /// Whether a quorum provider is configured. Without one there is always quorum.
    pub fn has_provider(&self) -> bool {
        self.has_provider
    }

    /// Whether this partition has quorum now.
    pub fn is_quorate(&mut self) -> Result<bool, CsError> {
        let request = wire::request(request::GET_QUORATE, 16);
        Ok(Fields(self.connection.call(&[&request])?).u32(24)? != 0)
    }

    /// Subscribes to events. `flags` combines the crate's `TRACK_*` flags.
    pub fn track_start(&mut self, flags: u32) -> Result<(), CsError> {
        self.connection.call(&[&track_request(flags)]).map(|_| ())
    }

    /// Unsubscribes from events.
    pub fn track_stop(&mut self) -> Result<(), CsError> {
        let request = wire::request(request::TRACK_STOP, 16);
        self.connection.call(&[&request]).map(|_| ())
    }

    /// Returns the next pending event without blocking.
    pub fn dispatch(&mut self) -> Result<Option<Event>, CsError> {
        match self.connection.event()? {
            Some(bytes) => parse(bytes).map(Some),
            None => Ok(None),
        }
    }
}

#[doc(hidden)]
pub fn parse(bytes: &[u8]) -> Result<Event, CsError> {
    let event = Fields(bytes);
    Ok(match wire::id(bytes) {
        Some(EVENT_QUORUM) => Event::Quorum {
            quorate: event.u32(24)? != 0,
            ring: RingId { node: NodeId(0), seq: event.u64(32)? },
            members: event.nodes(44, event.u32(40)?)?,
        },
        Some(EVENT_QUORUM_V1) => Event::Quorum {
            quorate: event.u32(24)? != 0,
            ring: RingId::parse(bytes, 32).ok_or(CsError::LIBRARY)?,
            members: event.nodes(52, event.u32(48)?)?,
        },
        Some(EVENT_NODE_LIST_V1) => {
            let (members, joined, left) = (event.u32(40)?, event.u32(48)?, event.u32(56)?);
            let joined_at = 60 + members as usize * 4;
            let left_at = joined_at + joined as usize * 4;
            Event::NodeList {
                ring: RingId::parse(bytes, 24).ok_or(CsError::LIBRARY)?,
                members: event.nodes(60, members)?,
                joined: event.nodes(joined_at, joined)?,
                left: event.nodes(left_at, left)?,
            }
        }
        _ => return Err(CsError::LIBRARY),
    })
}

/// Whether a configuration with these keys lacks the `quorum.provider` that its peers likely have.
/// Such a node always has quorum, and could fence them. A file of Corosync 1 has neither a node
/// list nor quorum settings, and no node of its cluster has a provider.
pub fn is_provider_missing<'a>(keys: impl IntoIterator<Item = &'a str>) -> bool {
    let mut needs_one = false;
    for key in keys {
        if key == "quorum.provider" {
            return false;
        }
        needs_one |= VOTE_SECTIONS.iter().any(|section| key.starts_with(section));
    }
    needs_one
}

const VOTE_SECTIONS: [&str; 2] = ["quorum.", "nodelist.node."];

/// [`is_provider_missing`] for the running engine.
pub fn engine_lacks_provider() -> Result<bool, CsError> {
    let mut cmap = Cmap::connect()?;
    let mut keys = Vec::new();
    for section in VOTE_SECTIONS {
        keys.extend(cmap.keys(section)?);
    }
    Ok(is_provider_missing(keys.iter().map(|(key, _)| key.as_str())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_lists_are_read() {
        let mut bytes = wire::response(EVENT_NODE_LIST_V1, 1, 64);
        wire::put_u32(&mut bytes, 24, 1);
        wire::put_u64(&mut bytes, 32, 0xd4);
        for (at, value) in [(40, 2), (48, 1), (56, 1), (60, 1), (64, 2), (68, 2), (72, 3)] {
            wire::put_u32(&mut bytes, at, value);
        }
        let nodes = |ids: &[u32]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
        let ring = RingId { node: NodeId(1), seq: 0xd4 };
        assert_eq!(ring.to_string(), "1.d4");
        assert_eq!(
            parse(&bytes),
            Ok(Event::NodeList {
                ring,
                members: nodes(&[1, 2]),
                joined: nodes(&[2]),
                left: nodes(&[3]),
            })
        );
        for length in 0..bytes.len() {
            assert!(parse(&bytes[..length]).is_err());
        }
    }
}
