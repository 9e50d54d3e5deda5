//! Pacemaker's TCP protocol: XML messages with a 40-byte header ([`frame`]) over a plain or TLS
//! connection ([`channel`]). [`link`] combines the two.
//!
//! It is used for remote CIB administration ([`crate::cib::remote`]) and between controllers and
//! remote nodes. [`executor`] is the controller's end, [`identity`] and [`key`] authenticate both
//! ends, and [`proxy`] encodes the IPC of tools that run on a remote node.
//!
//! TLS comes from GnuTLS, loaded on demand ([`gnutls`]). No Rust TLS library supports upstream's
//! cipher suites (anonymous Diffie-Hellman and pre-shared keys), and every Pacemaker host has
//! GnuTLS.
//!
//! Source: `spec/pacemaker-cluster.md` §17.1, §17.2, `spec/pacemaker-ipc.md` §4.8.

pub mod channel;
pub mod dial;
pub mod executor;
pub mod frame;
pub mod gnutls;
pub mod identity;
pub mod key;
pub mod library;
pub mod link;
pub mod pam;
pub mod proxy;
