//! pacemaker-fenced: manages the devices that cut a node off from power or storage.
//!
//! The fencer that receives a request is its *originator* ([`originate`], [`plan`]). It queries all
//! fencers for capable devices ([`device`], [`query`]), asks one peer at a time to run them
//! ([`execute`]), and broadcasts the result, which every fencer records ([`operation`],
//! [`history`]).
//!
//! [`core`] is the state machine and [`shell`] the daemon. [`config`] reads devices and levels from
//! the CIB, [`registry`] stores them, and [`wire`] builds messages. [`incarnations`] detects
//! restarted peers, and [`names`] resolves node ids. [`watchdog`] implements fencing without a device.
//! [`sbd_check`] checks that this node's sbd would carry it out, and
//! [`cib::fencing::left_active`] remembers the stopped nodes whose sbd would not.
//!
//! Source: `spec/pacemaker-ipc.md` §9, `spec/pacemaker-cluster.md` §15, `spec/agents.md` §5.

pub mod config;
pub mod core;
#[cfg(test)]
mod core_tests;
pub mod device;
mod down;
pub mod execute;
pub mod history;
mod incarnations;
mod left_active_file;
pub mod names;
pub mod operation;
pub mod originate;
pub mod plan;
pub mod query;
mod registry;
pub mod sbd_check;
mod sbd_library;
mod sbd_watch;
pub mod shell;
mod stop_warnings;
mod unacknowledged;
pub mod watchdog;
pub mod wire;
