//! The `ocf:pacemaker:remote` resource: starts, stops, monitors and migrates the connection to a
//! remote node.
//!
//! This module does no I/O. Results and network requests come out of [`Connection::poll_output`].
//! Operations run one at a time, in order of arrival. A *link* is one network connection to the
//! node; links are numbered. A *poke* is the liveness check that a monitor sends over it.
//!
//! The OCF results used here are 0 (success), 1 (error), 2 (invalid parameter), 3 (unimplemented)
//! and 7 (not running).
//!
//! Source: `spec/remote-and-fencing.md` §2, §6.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::log::Priority;
use base::{Now, Time};
use cib::task::{OpKey, Task};

use super::super::output::ConnectAttempt;
use super::history::{OpRecord, status};

/// The timeout of one connection attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The delay between attempts.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// An attempt is retried only if more than this is left of the operation's timeout.
const RETRY_TIME_MIN: Duration = Duration::from_secs(3);

/// What a remote node has reported of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    pub uptime: Option<Duration>,
    /// Its `PCMK_node_start_state`.
    pub start_state: Option<String>,
    pub reads_job_records: bool,
}

/// Why an attempt to connect failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Failure {
    /// The key is missing or wrong; a retry would fail too.
    Refused(String),
    UnknownHost(String),
    /// The host did not respond; a retry may succeed.
    Unreachable(String),
}

/// A change in the state of the remote node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemoteNodeEvent {
    /// Newly connected; any earlier state is stale.
    Up,
    /// The connection migrated here; the node stayed up.
    Adopted,
    /// The connection was stopped.
    Down,
    /// The connection migrated to another controller.
    HandedOver,
    /// The connection broke; results of pending operations are lost.
    Broken,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Output {
    Log(Priority, String),
    /// Connect, and pass the result to [`Connection::handle_connect_result`].
    Open(ConnectAttempt),
    /// Close the link or abort the connection attempt.
    Close,
    /// Send a liveness check; its reply goes to [`Connection::handle_poke_reply`].
    Poke,
    /// An operation of the resource ended, or its result changed.
    Result(OpRecord),
    NodeEvent(RemoteNodeEvent),
    /// Answer a shutdown request. If `granted`, the node waits until the cluster has stopped its
    /// resources; otherwise the cluster takes no action.
    Shutdown {
        granted: bool,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Link {
    Closed,
    Opening(u64),
    Open(u64),
}

/// The progress of a migration to another controller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Takeover {
    None,
    /// `migrate_to` has run.
    Expected,
    /// The other controller has connected.
    Done,
}

/// What the current operation is waiting for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// The end of its start delay.
    Delayed(Time),
    /// The result of a connection attempt.
    Connecting,
    /// The next attempt.
    RetryAt(Time),
    /// The reply to a liveness check.
    Poked,
    /// The other controller's takeover, until this time at most.
    HandingOver(Time),
}

#[derive(Clone, Debug)]
struct Current {
    op: OpRecord,
    step: Step,
    deadline: Time,
}

/// Builds a result; `outcome` is the execution status and the OCF result. Its change time is later
/// than `reported_at`, the time of the preceding success, because two results in the same second
/// cannot be ordered.
fn result(
    op: OpRecord,
    epoch: i64,
    reported_at: Option<i64>,
    outcome: (i32, i32),
    reason: &str,
) -> OpRecord {
    OpRecord {
        status: outcome.0,
        rc: outcome.1,
        run_time: epoch,
        rc_change: reported_at.map_or(epoch, |reported_at| epoch.max(reported_at + 1)),
        exit_reason: reason.to_owned(),
        ..op
    }
}

/// A recurring monitor.
#[derive(Clone, Debug)]
struct Monitor {
    op: OpRecord,
    /// When its success was reported, in seconds since 1970.
    reported_at: Option<i64>,
    /// When it runs next; `None` while it is queued or running.
    next: Option<Time>,
}

#[derive(Clone, Debug)]
enum Job {
    Once(OpRecord),
    /// The operation key of an entry in `monitors`.
    Recurring(OpKey),
}

/// The minimum time between two reports of a lost link. It lets the first report reach the DC, and
/// the DC's earlier requests arrive here.
const LOSS_REPORT_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct Connection {
    node: String,
    now: Now,
    link: Link,
    /// When the latest link was opened.
    opened: Time,
    /// What the node reported when that link was opened.
    report: Report,
    n_links: u64,
    queue: VecDeque<Job>,
    current: Option<Current>,
    monitors: BTreeMap<OpKey, Monitor>,
    /// A monitor that was active when the link broke.
    last_monitor: Option<OpRecord>,
    takeover: Takeover,
    /// The connection resource was started here and not stopped since.
    is_active: bool,
    is_in_maintenance: bool,
    is_guest: bool,
    loss_reported_at: Time,
    /// When to check whether a cleared failure persists.
    recheck_at: Option<Time>,
    outputs: VecDeque<Output>,
}

impl Connection {
    pub fn new(node: &str) -> Connection {
        Connection {
            node: node.to_owned(),
            now: Now::default(),
            link: Link::Closed,
            opened: Time::ZERO,
            report: Report::default(),
            n_links: 0,
            queue: VecDeque::new(),
            current: None,
            monitors: BTreeMap::new(),
            last_monitor: None,
            takeover: Takeover::None,
            is_active: false,
            is_in_maintenance: false,
            is_guest: false,
            loss_reported_at: Time::ZERO,
            recheck_at: None,
            outputs: VecDeque::new(),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Whether operations reach the node.
    pub fn is_open(&self) -> bool {
        matches!(self.link, Link::Open(_))
    }

    /// What the node reported when it last connected.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Whether the connection resource was started here and not stopped since.
    pub fn is_active(&self) -> bool {
        self.is_active
    }

    /// Whether the node runs in a virtual machine or container managed by the cluster.
    pub fn is_guest(&self) -> bool {
        self.is_guest
    }

    /// Whether `link` is the current link. Events from older links are ignored.
    pub fn is_link(&self, link: u64) -> bool {
        matches!(self.link, Link::Open(known) | Link::Opening(known) if known == link)
    }

    /// Whether another controller has taken over, so that results from the node must be ignored.
    pub fn is_handed_over(&self) -> bool {
        self.takeover == Takeover::Done
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let current = self.current.as_ref().map(|current| match current.step {
            Step::Delayed(at) | Step::RetryAt(at) | Step::HandingOver(at) => at,
            Step::Connecting => current.deadline + RETRY_DELAY,
            Step::Poked => current.deadline,
        });
        let monitors = self.monitors.values().filter_map(|monitor| monitor.next);
        monitors.chain(current).chain(self.recheck_at).min()
    }

    fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    // --- operations ---------------------------------------------------------------------------

    /// Queues an operation. Its `call_id` must already be set.
    pub fn handle_request(&mut self, now: Now, op: OpRecord) {
        self.now = now;
        // A new DC's stop must not wait until a start has made its last attempt.
        if op.task == Task::Stop
            && let Some(start) = self.current.take_if(|current| current.op.task == Task::Start)
        {
            self.close();
            self.end(start.op, status::CANCELLED, 1, "A stop has superseded the start");
        }
        if op.task != Task::Monitor || op.interval_ms == 0 {
            self.queue.push_back(Job::Once(op));
            return self.run_queue();
        }
        let key = op.op_key();
        // An existing monitor keeps running, and its next success is reported again.
        let must_queue = self.monitors.get(&key).is_none_or(|monitor| monitor.next.is_some());
        if let Some(current) = self.current.as_mut().filter(|current| current.op.op_key() == key) {
            current.op = op.clone();
        }
        self.monitors.insert(key.clone(), Monitor { op, reported_at: None, next: None });
        if must_queue {
            self.queue.push_back(Job::Recurring(key));
        }
        self.run_queue();
    }

    /// Cancels a recurring monitor.
    pub fn cancel(&mut self, now: Now, key: &OpKey) {
        self.now = now;
        self.monitors.remove(key);
        let is_current =
            |current: &mut Current| current.op.interval_ms > 0 && current.op.op_key() == *key;
        self.current.take_if(is_current);
        self.run_queue();
    }

    /// Starts queued operations until one has to wait.
    fn run_queue(&mut self) {
        while self.current.is_none() {
            let op = match self.queue.pop_front() {
                None => return,
                Some(Job::Once(op)) => op,
                Some(Job::Recurring(key)) => match self.monitors.get(&key) {
                    Some(monitor) => monitor.op.clone(),
                    None => continue,
                },
            };
            let is_repeated =
                self.monitors.get(&op.op_key()).is_some_and(|m| m.reported_at.is_some());
            let delay = Duration::from_millis(op.start_delay_ms.into());
            if delay.is_zero() || is_repeated {
                self.begin(op);
            } else {
                let begin = self.now.mono + delay;
                self.current = Some(Current { op, step: Step::Delayed(begin), deadline: begin });
            }
        }
    }

    fn begin(&mut self, op: OpRecord) {
        let timeout = Duration::from_millis(op.timeout_ms.into());
        let deadline = self.now.mono + timeout;
        let step = match op.task {
            Task::Start | Task::MigrateFrom => {
                self.takeover = Takeover::None;
                self.is_guest = op.params.contains_key("CRM_meta_container");
                if self.is_open() {
                    return self.end(op, status::DONE, 0, "");
                }
                Step::Connecting
            }
            Task::Stop if self.takeover == Takeover::Expected && self.is_open() => {
                Step::HandingOver(self.now.mono + timeout / 2)
            }
            Task::Stop => return self.stop(op),
            Task::Monitor if !self.is_open() => {
                let key = op.op_key();
                self.end(op, status::DONE, 7, "Remote connection inactive");
                self.monitors.remove(&key);
                return;
            }
            Task::Monitor => {
                self.output(Output::Poke);
                Step::Poked
            }
            Task::MigrateTo => {
                self.takeover = Takeover::Expected;
                return self.end(op, status::DONE, 0, "");
            }
            Task::Reload | Task::ReloadAgent => return self.end(op, status::DONE, 0, ""),
            _ => return self.end(op, status::NOT_SUPPORTED, 3, "Unsupported operation"),
        };
        self.current = Some(Current { op, step, deadline });
        if step == Step::Connecting {
            self.open();
        }
    }

    /// Reports the result of an operation.
    fn end(&mut self, op: OpRecord, status: i32, rc: i32, reason: &str) {
        let reported_at = self.monitors.get(&op.op_key()).and_then(|monitor| monitor.reported_at);
        self.output(Output::Result(result(
            op,
            self.now.unix_seconds,
            reported_at,
            (status, rc),
            reason,
        )));
    }

    // --- connecting ---------------------------------------------------------------------------

    fn open(&mut self) {
        let Some(current) = &mut self.current else { return };
        current.step = Step::Connecting;
        let param = |name: &str| current.op.params.get(name).filter(|value| !value.is_empty());
        let host = param("addr").or_else(|| param("server")).unwrap_or(&self.node).clone();
        let port = param("port").and_then(|port| port.trim().parse().ok());
        let timeout = current.deadline.since(self.now.mono).min(ATTEMPT_TIMEOUT);
        self.n_links += 1;
        self.link = Link::Opening(self.n_links);
        self.output(Output::Open(ConnectAttempt { link: self.n_links, host, port, timeout }));
    }

    pub fn handle_connect_result(&mut self, now: Now, link: u64, result: Result<Report, Failure>) {
        self.now = now;
        if self.link != Link::Opening(link) {
            return;
        }
        let Some(Current { op, deadline, .. }) = self.current.clone() else { return };
        let failure = match result {
            Ok(report) => {
                self.link = Link::Open(link);
                self.opened = now.mono;
                self.report = report;
                self.is_active = true;
                let moved = op.task == Task::MigrateFrom;
                self.output(Output::NodeEvent(if moved {
                    RemoteNodeEvent::Adopted
                } else {
                    RemoteNodeEvent::Up
                }));
                return self.finish(status::DONE, 0, "");
            }
            Err(failure) => failure,
        };
        self.link = Link::Closed;
        let left = deadline.since(now.mono);
        match failure {
            Failure::Refused(reason) => self.finish(status::ERROR, 2, &reason),
            Failure::UnknownHost(reason) => {
                let reason =
                    format!("Could not connect to Pacemaker Remote node {}: {reason}", self.node);
                self.finish(status::ERROR, 1, &reason);
            }
            Failure::Unreachable(reason) if left > RETRY_TIME_MIN => {
                let text = format!("Could not connect to {} yet: {reason}", self.node);
                self.output(Output::Log(Priority::Info, text));
                if let Some(current) = &mut self.current {
                    current.step = Step::RetryAt(now.mono + RETRY_DELAY);
                }
            }
            Failure::Unreachable(reason) => {
                let reason = format!("{reason} without enough time to retry");
                self.finish(status::TIMEOUT, 1, &reason);
            }
        }
    }

    /// Completes the current operation and starts the next.
    fn finish(&mut self, status: i32, rc: i32, reason: &str) {
        if let Some(current) = self.current.take() {
            self.end(current.op, status, rc, reason);
        }
        self.run_queue();
    }

    // --- stopping -----------------------------------------------------------------------------

    fn stop(&mut self, op: OpRecord) {
        self.queue.clear();
        self.monitors.clear();
        self.close();
        if std::mem::take(&mut self.is_active) {
            let handed = self.takeover == Takeover::Done;
            self.output(Output::NodeEvent(if handed {
                RemoteNodeEvent::HandedOver
            } else {
                RemoteNodeEvent::Down
            }));
        }
        self.takeover = Takeover::None;
        self.end(op, status::DONE, 0, "");
    }

    fn close(&mut self) {
        if self.link != Link::Closed {
            self.link = Link::Closed;
            self.output(Output::Close);
        }
    }

    /// Another controller has connected to the node.
    pub fn taken_over(&mut self, now: Now) {
        self.now = now;
        match self.takeover {
            Takeover::Done => {}
            Takeover::Expected => {
                self.takeover = Takeover::Done;
                if let Some(current) = &mut self.current
                    && matches!(current.step, Step::HandingOver(_))
                {
                    let op = current.op.clone();
                    self.current = None;
                    self.stop(op);
                    self.run_queue();
                }
            }
            Takeover::None => {
                let text = format!(
                    "Another controller has connected to remote node {} unexpectedly; closing this \
                     connection. Check that no other cluster or connection resource uses that host",
                    self.node
                );
                self.output(Output::Log(Priority::Error, text));
                self.close();
                let reason = "Another controller has taken over the connection";
                self.broken(reason, (status::ERROR, reason));
            }
        }
    }

    // --- monitoring ---------------------------------------------------------------------------

    /// Completes the current monitor successfully.
    pub fn handle_poke_reply(&mut self, now: Now) {
        self.now = now;
        let Some(current) = self.current.take_if(|current| current.step == Step::Poked) else {
            return;
        };
        let interval = Duration::from_millis(current.op.interval_ms.into());
        let mut changed = true;
        if let Some(monitor) = self.monitors.get_mut(&current.op.op_key()) {
            changed = monitor.reported_at.is_none();
            monitor.reported_at.get_or_insert(now.unix_seconds);
            monitor.next = Some(now.mono + interval);
        }
        if changed {
            self.output(Output::Result(OpRecord {
                run_time: now.unix_seconds,
                rc_change: now.unix_seconds,
                ..current.op
            }));
        }
        self.run_queue();
    }

    pub fn handle_timeout(&mut self, now: Now) {
        self.now = now;
        for (key, monitor) in &mut self.monitors {
            if monitor.next.take_if(|at| *at <= now.mono).is_some() {
                self.queue.push_back(Job::Recurring(key.clone()));
            }
        }
        if let Some(current) = self.current.clone() {
            match current.step {
                Step::Delayed(at) if at <= now.mono => {
                    self.current = None;
                    self.begin(current.op);
                }
                Step::RetryAt(at) if at <= now.mono => self.open(),
                Step::HandingOver(at) if at <= now.mono => {
                    self.current = None;
                    self.stop(current.op);
                }
                // The attempt has its own timeout; this only covers a lost result.
                Step::Connecting if current.deadline + RETRY_DELAY <= now.mono => {
                    self.close();
                    self.finish(status::TIMEOUT, 1, "Pacemaker Remote did not answer in time");
                }
                Step::Poked if current.deadline <= now.mono => {
                    self.close();
                    let reason = "Remote executor did not respond";
                    self.broken(reason, (status::TIMEOUT, reason));
                }
                _ => {}
            }
        }
        self.run_queue();
        if self.recheck_at.take_if(|at| *at <= now.mono).is_some() {
            self.report_loss_again(now);
        }
    }

    // --- loss ---------------------------------------------------------------------------------

    /// Handles an unexpected loss of the link.
    pub fn handle_disconnect(&mut self, now: Now) {
        self.now = now;
        if !self.is_open() {
            return;
        }
        self.link = Link::Closed;
        self.output(Output::Close);
        let monitor_result = "Remote connection unexpectedly dropped during monitor";
        self.broken("Lost connection to remote executor", (status::ERROR, monitor_result));
    }

    /// Closes the link to a fenced node without waiting for a timeout. `ended` is when the fencing
    /// finished; a link opened after that is kept.
    pub fn fenced(&mut self, now: Now, ended: Option<Time>) {
        self.now = now;
        if self.is_open() && ended.is_none_or(|ended| self.opened <= ended) {
            self.close();
            let reason = "Remote node was fenced";
            self.broken(reason, (status::ERROR, reason));
        }
    }

    /// Reports a broken link. `monitor_result` is the status and reason for a monitor in progress.
    fn broken(&mut self, reason: &str, monitor_result: (i32, &str)) {
        self.output(Output::NodeEvent(RemoteNodeEvent::Broken));
        let monitors = std::mem::take(&mut self.monitors);
        self.last_monitor = monitors.values().next().map(|monitor| monitor.op.clone());
        let reported_at = |key: &OpKey| monitors.get(key).and_then(|monitor| monitor.reported_at);
        let epoch = self.now.unix_seconds;
        let mut is_reported = false;
        let mut poked = None;
        match self.current.take() {
            // A stop was only waiting for the migration to finish.
            Some(Current { op, step: Step::HandingOver(_), .. }) => {
                self.stop(op);
                return self.run_queue();
            }
            Some(Current { op, step: Step::Poked, .. }) => {
                let key = poked.insert(op.op_key());
                let outcome = (monitor_result.0, 1);
                self.output(Output::Result(result(
                    op,
                    epoch,
                    reported_at(key),
                    outcome,
                    monitor_result.1,
                )));
                is_reported = true;
            }
            other => self.current = other,
        }
        if !self.is_active || self.is_handed_over() {
            return self.run_queue();
        }
        let text = format!("Lost connection to Pacemaker Remote node {}", self.node);
        self.output(Output::Log(Priority::Error, text));
        self.loss_reported_at = self.now.mono;
        if self.is_in_maintenance {
            self.stop(self.synthetic_op(Task::Stop));
            return self.run_queue();
        }
        for (key, monitor) in &monitors {
            if Some(key) != poked.as_ref() {
                let op = monitor.op.clone();
                let outcome = (status::ERROR, 1);
                self.output(Output::Result(result(
                    op,
                    epoch,
                    monitor.reported_at,
                    outcome,
                    reason,
                )));
                is_reported = true;
            }
        }
        if !is_reported {
            // There is no monitor to fail, so report a failed probe.
            let probe = self.synthetic_op(Task::Monitor);
            self.output(Output::Result(result(probe, epoch, None, (status::ERROR, 1), reason)));
        }
        self.run_queue();
    }

    /// An operation that the DC did not request.
    fn synthetic_op(&self, task: Task) -> OpRecord {
        OpRecord { rsc: self.node.clone(), task, ..OpRecord::default() }
    }

    /// Call when a request arrives for a broken link. The failure may have expired since; unless it
    /// is reported again, the DC repeats the request indefinitely.
    pub fn report_loss_again(&mut self, now: Now) {
        self.now = now;
        let is_recently_reported = now.mono < self.loss_reported_at + LOSS_REPORT_INTERVAL;
        if is_recently_reported
            || !self.is_active
            || self.link != Link::Closed
            || self.current.is_some()
        {
            return;
        }
        self.loss_reported_at = now.mono;
        let monitor = self.last_monitor.clone().unwrap_or_else(|| self.synthetic_op(Task::Monitor));
        let reason = "No connection to the remote executor";
        self.output(Output::Result(result(
            monitor,
            now.unix_seconds,
            None,
            (status::ERROR, 1),
            reason,
        )));
    }

    /// Call when the DC clears the connection's failure. A broken link has no monitor left, so the
    /// DC would otherwise take the node for connected.
    pub fn clear_failure(&mut self, now: Now) {
        self.recheck_at = Some(now.mono + LOSS_REPORT_INTERVAL);
    }

    pub fn set_maintenance(&mut self, on: bool) {
        self.is_in_maintenance = on;
    }

    pub fn handle_shutdown_request(&mut self) {
        self.output(Output::Shutdown { granted: !self.is_in_maintenance });
    }
}

#[cfg(test)]
mod tests;
