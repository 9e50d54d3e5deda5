//! The runtime support for all daemons and tools: libqb-compatible IPC ([`ipc`]), the event loop
//! ([`mainloop`]), log targets ([`log`]), access rules ([`access`]), and a progress counter for
//! supervisors ([`progress`]).
//!
//! This is one of the few crates that make system calls directly. It exposes safe types: a
//! [`mainloop::Loop`] that owns an epoll descriptor, an [`ipc::Server`] that is one descriptor in
//! that loop, an [`ipc::Client`], and a sink for the macros of `base::log`.
//!
//! A complete daemon:
//!
//! ```no_run
//! use qb::ipc::{Server, ServerConfig, ServerEvent};
//! use qb::mainloop::{Interest, Loop, Token};
//! # fn main() -> std::io::Result<()> {
//! const IPC: Token = Token(1);
//! let mut server = Server::bind(ServerConfig::new("echo"))?;
//! let lp = Loop::new()?;
//! lp.add(server.fd(), IPC, Interest::READ)?;
//! let (mut events, mut request) = (Vec::new(), Vec::new());
//! loop {
//!     lp.wait(None, &mut events)?;
//!     for event in &events {
//!         if event.token == IPC {
//!             while let Some(event) = server.next(&mut request) {
//!                 match event {
//!                     ServerEvent::Connect { conn, .. } => server.accept(conn),
//!                     ServerEvent::Request { conn } => {
//!                         server.respond(conn, &request);
//!                     }
//!                     ServerEvent::Disconnect { .. } => {}
//!                 }
//!             }
//!         }
//!     }
//! }
//! # }
//! ```
//!
//! A good first change for a new contributor: count bytes as well as messages in
//! [`ipc::ConnStats`].

#![warn(missing_docs)]

// The semaphores of libqb's IPC and the header of Pacemaker's messages are in the host's byte order
// and word size. Quorate implements only this layout.
#[cfg(not(all(target_endian = "little", target_pointer_width = "64")))]
compile_error!("Quorate supports only 64-bit little-endian machines; see docs/install.md");

pub mod access;
pub mod background;
pub mod heap;
pub mod host;
pub mod ipc;
pub mod log;
pub mod mainloop;
pub mod progress;
