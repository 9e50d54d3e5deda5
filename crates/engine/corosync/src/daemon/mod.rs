//! The `corosync` daemon. It reads the configuration, opens the sockets and drives two state
//! machines: the ring ([`totem::Srp`]) on a [`transport`](crate::transport), and the engine
//! ([`crate::engine`]) above it. Clients connect through libqb-compatible IPC. One thread runs
//! the epoll loop; others write the log and the files ([`disk`]), and resolve [`names`].
//!
//! Reading order: [`start`], [`event_loop`], [`perform`] (outputs), [`clients`].
//!
//! Source: `spec/corosync-conf-and-tools.md` §2.

mod clients;
mod command_line;
mod crash;
mod death;
mod descriptors;
mod disk;
mod event_loop;
mod exit_reason;
mod files;
mod flow_control;
mod health;
mod ipc;
mod knet;
mod logs;
mod names;
mod nozzle;
mod obstacles;
mod perform;
mod process;
mod start;
mod stats;
mod tap;
mod unit_result;
mod watchdog;
mod zero_copy;

pub use disk::RING_SEQ_AHEAD;

use base::Applet;
pub(crate) use process::go_to_background;

pub const COROSYNC: Applet = Applet { name: "corosync", dir: "sbin", run: start::run };

/// Exit statuses. Source: `spec/corosync-conf-and-tools.md` §2.2.
pub(crate) mod status {
    pub(crate) const OK: i32 = 0;
    pub(crate) const OPTIONS: i32 = 1;
    pub(crate) const FORK: i32 = 4;
    pub(crate) const LOG_CONFIG: i32 = 7;
    pub(crate) const MAIN_CONFIG: i32 = 8;
    pub(crate) const FATAL: i32 = 15;
    pub(crate) const NO_STATE_DIR: i32 = 16;
    pub(crate) const LOCK: i32 = 17;
    pub(crate) const ALREADY_RUNNING: i32 = 18;
    pub(crate) const SERVICE: i32 = 20;
    pub(crate) const RING_ID: i32 = 21;
}
