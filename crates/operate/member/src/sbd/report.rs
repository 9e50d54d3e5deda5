//! What a node reports about its sbd. Releases up to 0.3.0 use the same JSON.

use pacemaker_client::sbd::DiskTimeouts;
use serde::{Deserialize, Serialize};

use super::settings::{Settings, Watchdog};

/// What a node is asked to check.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Question {
    pub disks: Vec<String>,
    /// A device or a driver. By default, the one that sbd uses, or else a hardware watchdog.
    pub watchdog: Option<String>,
    /// Whether to fill [`Report::reload`].
    #[serde(default)]
    pub about_reload: bool,
}

/// A watchdog timeout that does not fit a new `corosync.conf`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[error(
    "after this change, a new membership can take too long for sbd's watchdog timeout of \
     {timeout_s} s. Run `crm sbd configure watchdog-timeout={needed_s}` first"
)]
pub struct TooShort {
    pub timeout_s: u32,
    pub needed_s: u32,
}

/// What it would mean for a node's sbd if its engine loaded its `corosync.conf` now.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Reload {
    Fits,
    Harms(TooShort),
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum State {
    NotInstalled,
    Stopped,
    /// It runs, but its settings have changed since its start, it is not enabled, or it has the
    /// wrong node name.
    Outdated,
    Running,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Header {
    pub uuid: String,
    #[serde(with = "TimeoutsFields")]
    pub timeouts: DiskTimeouts,
    /// The nodes that have a slot.
    pub nodes: Vec<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "DiskTimeouts")]
pub(super) struct TimeoutsFields {
    watchdog_s: u32,
    allocate_s: u32,
    loop_s: u32,
    msgwait_s: u32,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Report {
    pub state: State,
    pub settings: Settings,
    pub has_agent: bool,
    /// The watchdog that the question selects.
    pub watchdog: Result<Watchdog, String>,
    /// For each disk of the question, its header, or `None` if it is blank.
    pub disks: Vec<Result<Option<Header>, String>>,
    pub is_restarting: bool,
    /// Why the last restart was taken back.
    pub failure: Option<String>,
    /// Whether the node has the votes of all nodes and of the witness.
    pub has_all_votes: bool,
    /// Whether the running sbd watches another name than the node's.
    #[serde(default)]
    pub has_wrong_name: bool,
    /// Whether its watchdog would fire after sbd has stopped.
    #[serde(default)]
    pub stays_armed: bool,
    #[serde(default)]
    pub reload: Option<Reload>,
}

impl Report {
    pub fn runs(&self) -> bool {
        matches!(self.state, State::Running | State::Outdated)
    }
}

/// Why sbd must keep feeding the watchdog of `node`.
pub fn why_sbd_must_run(node: &str) -> String {
    format!(
        "the watchdog of {node} cannot be turned off (nowayout), so it would reset the node. Set \
         nowayout=0 for its driver in /etc/modprobe.d, reboot {node}, and repeat the command"
    )
}
