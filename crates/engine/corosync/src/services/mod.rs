//! The engine's services, one module each. They are state machines without I/O, and act only
//! through [`Ctx`](crate::engine::Ctx). The engine routes requests, cluster messages and
//! synchronisation steps to them.
//!
//! Source: `spec/corosync-services.md`.

pub mod cfg;
pub mod cmap;
pub mod cpg;
pub mod mon;
pub mod pload;
pub mod quorum;
mod resource;
pub mod votequorum;
pub mod wd;
pub mod ykd;
