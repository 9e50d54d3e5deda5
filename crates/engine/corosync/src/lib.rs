//! The cluster engine: the daemon `corosync`, and two programs that share its code.
//!
//! The engine reads `corosync.conf` and handles packets from other nodes and requests from local
//! clients. It provides an agreed membership, totally ordered messages and quorum. The `totem`
//! crate implements the ring; this crate adds the services.
//!
//! | module | what it is | kind |
//! |---|---|---|
//! | [`config`] | reads `corosync.conf` (the `corosync-conf` crate) | pure |
//! | [`cmap`] | the map of typed keys that clients can track (also `corosync-conf`) | pure |
//! | [`engine`] | routing, synchronisation after a membership change, reload | core |
//! | [`services`] | cmap, cfg, cpg, quorum, votequorum: one state machine each | core |
//! | [`health`] | connects the search for sick nodes to the engine | pure |
//! | [`death`] | decides whether the death of an engine is reported | pure |
//! | [`wire`] | the C structs of IPC and cluster messages, read and written at offsets | pure |
//! | [`transport`] | sockets for knet, UDP multicast and UDP unicast | shell |
//! | [`daemon`] | the daemon: files, sockets, clients, the loop | shell |
//! | `notifyd`, `vqsim` | `corosync-notifyd`, `corosync-vqsim` | tools |
//!
//! Kinds: *pure* code only computes; a *core* is a state machine without I/O or clock; the *shell*
//! does the I/O for the cores.
//!
//! Start reading at [`engine`]. Its tests run several engines on a fake ring and show what the
//! services do.

use base::Applet;
pub use corosync_conf::{self as config, cmap};

pub mod daemon;
pub mod death;
pub mod engine;
pub mod health;
mod notifyd;
pub mod ring;
pub mod services;
pub mod transport;
pub mod vqsim;
pub mod wire;

/// The commands this crate contributes to the `quorate` executable.
pub fn applets() -> Vec<Applet> {
    vec![
        daemon::COROSYNC,
        Applet { name: "corosync-notifyd", dir: "sbin", run: notifyd::run },
        Applet { name: "corosync-vqsim", dir: "bin", run: vqsim::run },
    ]
}
