//! Collects each node's measurements and changes Totem's token timeout on all nodes, for `quorate
//! doctor --apply`. Measurements are the statistics of the engine (the corosync daemon) from which
//! a timeout is chosen, such as round-trip times and the longest pause.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use base::NodeId;
use corosync_client::measurements::Measurements;
use corosync_conf::file;
use doctor::apply::{NodeReport, Nodes};

use crate::conf_commit::CommitMessage;
use crate::group::{Group, GroupEvent};
use crate::{layout, nodes, remove, sbd, witness};

/// How long to wait for measurements. A node with an earlier release ignores the request, so it
/// always causes the full wait.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the engines may take to report the new timeout.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// An engine refreshes its statistics at most this often.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Runs `quorate doctor`.
pub(crate) fn run_doctor(argv: &[String]) -> i32 {
    doctor::run(argv, &mut LiveNodes::default())
}

/// The nodes of the running cluster. Joins the process group only at the first use, because
/// `quorate doctor` must also work while corosync is stopped.
#[derive(Default)]
struct LiveNodes(Option<Group>);

impl LiveNodes {
    fn group(&mut self) -> Result<&mut Group, String> {
        let group = self.0.take().map_or_else(Group::join, Ok)?;
        Ok(self.0.insert(group))
    }
}

impl Nodes for LiveNodes {
    fn reports(&mut self) -> Result<Vec<(String, NodeReport)>, String> {
        let listed = nodes::from_conf(&file::read()?)?;
        let group = self.group()?;
        let replies = request_measurements(group, &listed)?;
        let report = |id: NodeId| match replies.get(&id) {
            Some(Some(measurements)) => NodeReport::Measured(*measurements),
            Some(None) => NodeReport::OtherEngine,
            None if group.has_node(id) => NodeReport::NoReply,
            None => NodeReport::Offline,
        };
        Ok(listed.into_iter().map(|(id, name)| (name, report(id))).collect())
    }

    fn set_timeout(&mut self, timeout_ms: u32) -> Result<(), String> {
        let old = file::read()?;
        let new = layout::with_token(&old, timeout_ms).map_err(|error| error.to_string())?;
        let new = witness::with_timeouts(&new, timeout_ms)?;
        if !sbd::is_used() {
            return self.install(&old, &new, timeout_ms);
        }
        // The restarts end the connection, and `sbd` makes its own.
        self.0 = None;
        let mut install = || LiveNodes::default().install(&old, &new, timeout_ms);
        sbd::follow(&new, &mut install, &|step| eprintln!("{step}"))
    }

    fn adapt_fencing(&mut self) -> Result<(), String> {
        self.0 = None;
        if !sbd::is_used() {
            return Ok(());
        }
        sbd::follow(&file::read()?, &mut || Ok(()), &|step| eprintln!("{step}"))
    }
}

impl LiveNodes {
    fn install(&mut self, old: &[u8], new: &[u8], timeout_ms: u32) -> Result<(), String> {
        remove::change_and_reload(self.group()?, old, new, &[], &mut |_| Ok(()))?;
        // A reload reports only the local engine's result, so poll until all nodes use the timeout.
        let until = Instant::now() + RELOAD_TIMEOUT;
        let uses_it = |report: &NodeReport| match report {
            NodeReport::Measured(new) => new.timeout_ms == u64::from(timeout_ms),
            NodeReport::Offline | NodeReport::OtherEngine | NodeReport::NoReply => false,
        };
        loop {
            let behind = self.reports()?.into_iter().filter(|(_, report)| !uses_it(report));
            let behind: Vec<String> = behind.map(|(name, _)| name).collect();
            if behind.is_empty() {
                return Ok(());
            }
            if Instant::now() > until {
                return Err(format!(
                    "all nodes have the new corosync.conf, but it is not in use on {}. See \
                     `journalctl -u corosync` there, then run `corosync-cfgtool -R`",
                    behind.join(", ")
                ));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Returns the replies that arrive in time. `None` means that the engine has no measurements.
fn request_measurements(
    group: &mut Group,
    listed: &BTreeMap<NodeId, String>,
) -> Result<BTreeMap<NodeId, Option<Measurements>>, String> {
    group.send(&CommitMessage::RequestMeasurements)?;
    let until = Instant::now() + REPLY_TIMEOUT;
    let mut replies = BTreeMap::new();
    while listed.keys().any(|id| group.has_participant(*id) && !replies.contains_key(id)) {
        match group.next(Some(until))? {
            Some(GroupEvent::Message(from, CommitMessage::Measurements(keys))) => {
                replies.insert(from.node, Measurements::from_keys(&keys));
            }
            Some(_) => {}
            None => break,
        }
    }
    Ok(replies)
}
