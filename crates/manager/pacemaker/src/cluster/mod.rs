//! Code shared by the daemons that have peers: CPG messaging, the peer cache, elections, the
//! request envelope, and the connection to the CIB manager.
//!
//! Start with [`group::Group`] (the state machine) and [`message`] (the wire format). Source:
//! `spec/pacemaker-cluster.md` §1–3.

pub mod cib_link;
pub mod election;
pub mod envelope;
pub mod group;
pub mod message;
pub mod peers;
pub mod wire;
