//! Finds, describes and runs resource agents and fence agents.
//!
//! Each agent has a [`Class`]: OCF script, init script, systemd unit or fence agent. [`AgentDirs`]
//! locates and lists agents, and [`meta`] parses their metadata. [`call`] turns an action into a
//! plan of processes, and [`exit_status`] maps their results to OCF exit codes. [`process`] runs
//! one process without blocking, for daemons; [`run`] runs a whole plan synchronously, for tools.
//! [`unit`] controls systemd units over D-Bus. [`stall`] finds out why an agent has timed out.
//! [`watch`] reports changes of the host that are a reason to run a monitor.
//! [`boot`] finds what starts a unit at boot.
//!
//! Source: `spec/agents.md`.

pub mod boot;
pub mod builtin;
pub mod call;
pub mod class;
pub mod exit_status;
pub mod fence;
pub mod find;
pub mod lsb;
pub mod meta;
pub mod netlink;
pub mod plugin;
pub mod process;
pub mod run;
pub mod secrets;
mod spawn;
pub mod stall;
pub mod start;
pub mod systemd;
pub mod unit;
pub mod units;
pub mod watch;

pub use call::{Call, Plan};
pub use class::{AgentName, Class};
pub use exit_status::{Ended, ExecStatus, Outcome};
pub use find::AgentDirs;
pub use meta::Metadata;
