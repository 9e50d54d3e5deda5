//! The invariants about progress: [`Rule::TransitionStuck`] and [`Rule::NotRecovered`].
//!
//! They hold in every partition, with or without quorum. Their limits are well below the DC's own
//! timeouts (an action's timeout plus `cluster-delay`), which would hide a lost result.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;
use pacemaker::controld::fsm::State;

use super::document::{GUEST, REMOTE};
use super::host::Host;
use super::{Cluster, Rule};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long an action may take if no injected fault delays it.
const ACTION_TIME: Duration = Duration::from_secs(10);
/// How long a DC may stay idle after a crash: the longest monitor interval, and a margin.
const DETECTION_TIME: Duration = Duration::from_secs(15);

/// Something that must end within `limit`.
struct Wait {
    rule: Rule,
    what: String,
    limit: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    next_check: Time,
    /// When each current wait began, by its description.
    since: BTreeMap<String, Time>,
}

impl Cluster {
    pub(super) fn check_progress(&mut self) {
        if self.now < self.progress.next_check {
            return;
        }
        self.progress.next_check = self.now + CHECK_INTERVAL;
        let before = std::mem::take(&mut self.progress.since);
        // A frozen host, or an agent with an injected fault, delays everything behind it.
        let is_delayed = |host: &Host| {
            host.daemons
                .as_ref()
                .is_some_and(|it| host.frozen_until > self.now || !it.faulty_jobs.is_empty())
        };
        if self.hosts.iter().any(is_delayed) {
            return;
        }
        let waits: Vec<Wait> = (0..self.hosts.len()).flat_map(|at| self.waits_of(at)).collect();
        for Wait { rule, what, limit } in waits {
            let since = before.get(&what).copied().unwrap_or(self.now);
            if self.now.since(since) > limit {
                let text = format!("for more than {} s, {what}", limit.as_secs());
                self.invariants.report_violation(rule, self.now, &what, text);
            }
            self.progress.since.insert(what, since);
        }
    }

    /// What is outstanding in the partition of host `at`, if it is the DC.
    fn waits_of(&self, at: usize) -> Vec<Wait> {
        let Some(dc) = self.hosts[at].controller() else { return Vec::new() };
        let name = &self.hosts[at].name;
        let mut waits = Vec::new();
        if dc.state() == State::Idle {
            let partition = self.engine.partition_of(at);
            for host in self.hosts.iter().filter(|it| self.engine.partition_of(it.at) == partition)
            {
                let has_joined = host
                    .controller()
                    .is_some_and(|it| matches!(it.state(), State::Idle | State::NotDc));
                for resource in host.running.crashed().iter().filter(|_| has_joined) {
                    let what =
                        format!("{name} is idle although {resource} crashed on {}", host.name);
                    waits.push(Wait { rule: Rule::NotRecovered, what, limit: DETECTION_TIME });
                }
            }
        }
        let Some((transition, running)) = dc.transition() else { return waits };
        let mut running = running.peekable();
        let mut stuck = |awaited: String, limit| {
            let what = format!("transition {transition} of {name} waits for {awaited}");
            waits.push(Wait { rule: Rule::TransitionStuck, what, limit });
        };
        if running.peek().is_none() {
            stuck("no action".to_owned(), ACTION_TIME);
        }
        // Fencing takes as long as its devices do. The final check finds one that never ends.
        for action in running.filter(|action| action.task != cib::task::Task::Fence) {
            let (task, key, node) = (&action.task, action.key(), action.on_node());
            let resource = key.split('_').next().unwrap_or("");
            // A device's action is queued behind fencing.
            let is_device = self.devices.iter().any(|device| device.id == resource);
            if is_device && self.hosts.iter().any(Host::is_fencing) {
                continue;
            }
            let may_time_out = is_device || [REMOTE, GUEST].contains(&resource);
            let limit = ACTION_TIME + if may_time_out { action.timeout } else { Duration::ZERO };
            stuck(format!("{task} ({key}) on {node}"), limit);
        }
        waits
    }
}
