//! The outputs of the state machine.

use super::Event;
use crate::pg::Groups;
use crate::{Bytes, RingId};
use base::NodeId;

/// An action for the caller, which performs all I/O. Outputs must be performed in order.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Output {
    /// Send to every other node. The transport may loop the packet back, but does not have to.
    Multicast(Bytes),
    /// Send to one other node. A token for this node itself is handled internally.
    Unicast {
        to: NodeId,
        packet: Bytes,
    },
    /// Store the ring sequence number on disk before sending any later packet.
    Persist {
        ring_seq: u64,
    },
    /// The next message in the total order.
    Deliver(Delivery),
    /// The membership changed, at this place in the total order.
    Config(ConfigChange),
    /// The ring that is being formed has this many members (the udp and udpu transports check their
    /// interface more often in a single-node ring).
    Processors(usize),
    /// The token was lost: see whether the local interface is still there.
    CheckInterface,
    /// The ring is idle: release spare buffers.
    Idle,
    /// The transport should look for a fault.
    Suspect(Suspicion),
    /// The ring that is about to be announced follows a lost token.
    Stalled,
    Event(Event),
}

/// A sign of a fault in the network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Suspicion {
    /// A token or frame is missing.
    Loss,
    /// A member does not get a frame although tokens reach it. It may be too large for the path.
    Size,
    /// That has lasted for a second, so smaller packets of this node have not helped.
    SizeOfPeer,
}

/// A message, delivered in total order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery {
    /// The sender.
    pub from: NodeId,
    /// The groups it is for.
    pub groups: Groups,
    /// The message body.
    pub payload: Bytes,
    /// Whether the sender's byte order is not this machine's.
    pub foreign_order: bool,
}

/// Every new ring causes a transitional and then a regular configuration change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConfigKind {
    /// The survivors of the old ring, which deliver its remaining messages.
    Transitional,
    /// The new ring.
    Regular,
}

/// A change of membership.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigChange {
    /// Transitional or regular.
    pub kind: ConfigKind,
    /// The new ring's id (for both kinds).
    pub ring_id: RingId,
    /// The members of this configuration.
    pub members: Vec<NodeId>,
    /// Nodes that left (transitional only).
    pub left: Vec<NodeId>,
    /// Nodes that joined (regular only).
    pub joined: Vec<NodeId>,
}

/// The requested delivery guarantee. Like upstream, the ring treats both as `Agreed`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Guarantee {
    /// Total order.
    #[default]
    Agreed,
    /// Deliver only after all members have the message.
    Safe,
}
