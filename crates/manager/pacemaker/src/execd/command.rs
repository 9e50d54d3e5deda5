//! One requested action, from its arrival to its last notification.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::Outcome;
use agents::exit_status::{ExecStatus, ocf};
use base::{Now, Time};
use cib::task::Task;
use xml::Element;

use super::wire;

/// Identifies one run of an action in the inputs and outputs of the core. Never reused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct JobId(pub u64);

/// Why an action runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    Request,
    /// A crash has advanced this run of a monitor from its `regular` time.
    Crash {
        regular: Time,
    },
    /// It stops a copy that the cluster has not started.
    Copy,
}

/// A crash for which a monitor runs early, if the controller agrees.
#[derive(Clone, Copy, Debug)]
pub struct Crash {
    /// `None` after the report to the controller.
    pub report_at: Option<Time>,
    /// The time of the early run.
    pub due: Time,
}

/// A requested action. A recurring one is kept between runs.
#[derive(Clone, Debug)]
pub struct Cmd {
    pub call_id: u32,
    pub client: u64,
    /// The `OPT_*` flags of the request; see [`wire`].
    pub options: u32,
    pub rsc: String,
    pub action: Task,
    /// 0 for one-shot actions.
    pub interval_ms: u32,
    /// 0 means no limit.
    pub timeout_ms: u32,
    /// How long to wait before the first run.
    pub start_delay_ms: u32,
    /// Opaque client data (the transition key), echoed in notifications.
    pub userdata: String,
    /// Echoed in notifications.
    pub params: BTreeMap<String, String>,

    /// When the start delay or the interval ends, while the action is waiting for either.
    pub not_before: Option<Time>,
    /// When the action was queued.
    pub queued_at: Time,
    /// When its current or last run began.
    pub started_at: Option<Time>,
    /// When the current run times out and is killed.
    pub deadline: Option<Time>,
    /// Set while the action is running.
    pub job: Option<JobId>,
    /// The action was cancelled while running.
    pub cancelled: bool,
    pub cause: Cause,
    pub crash: Option<Crash>,

    /// Result of the last run.
    pub outcome: Outcome,
    /// What the last run printed.
    pub output: String,
    /// Wall-clock time at which the last run started.
    pub run_epoch: i64,
    /// Wall time of the last change of the exit code; 0 before the first result.
    pub change_epoch: i64,
    /// The exit code before this run, if there was a run.
    pub last_rc: Option<i32>,
    /// Duration of the last run.
    pub exec_time: Duration,
    /// Time that the last run spent in the queue.
    pub queue_time: Duration,
    /// The result last reported to clients.
    pub reported: Option<(i32, ExecStatus)>,
}

impl Cmd {
    /// Reads a `lrmd_rsc_exec` request.
    pub fn from_request(
        now: Now,
        client: u64,
        call_id: u32,
        request: &Element,
        rsc: &Element,
    ) -> Cmd {
        let attr = |name: &str| rsc.get(name).unwrap_or_default().to_owned();
        let start_delay_ms = wire::number(rsc, "lrmd_rsc_start_delay");
        Cmd {
            call_id,
            client,
            options: wire::number(request, "lrmd_callopt"),
            rsc: attr("lrmd_rsc_id"),
            action: Task::from_attribute(rsc.get("lrmd_rsc_action")),
            interval_ms: wire::number(rsc, "lrmd_rsc_interval"),
            timeout_ms: wire::number(rsc, "lrmd_timeout"),
            start_delay_ms,
            userdata: attr("lrmd_rsc_userdata_str"),
            params: wire::params_of(rsc.child("attributes")),
            not_before: (start_delay_ms > 0)
                .then(|| now.mono + Duration::from_millis(start_delay_ms.into())),
            queued_at: now.mono,
            started_at: None,
            deadline: None,
            job: None,
            cancelled: false,
            cause: Cause::Request,
            crash: None,
            outcome: Outcome::new(ocf::OK, ExecStatus::Unknown),
            output: String::new(),
            run_epoch: 0,
            change_epoch: 0,
            last_rc: None,
            exec_time: Duration::ZERO,
            queue_time: Duration::ZERO,
            reported: None,
        }
    }

    pub fn timeout(&self) -> Duration {
        match self.timeout_ms {
            // 0 means no limit, as upstream. A week avoids overflow in deadline arithmetic.
            0 => Duration::from_secs(7 * 24 * 3600),
            ms => Duration::from_millis(ms.into()),
        }
    }

    /// Ignores the case of the name.
    pub fn has_action_and_interval(&self, action: &Task, interval_ms: u32) -> bool {
        self.interval_ms == interval_ms
            && self.action.as_str().eq_ignore_ascii_case(action.as_str())
    }

    pub fn is_recurring_monitor(&self) -> bool {
        self.interval_ms > 0 && self.action.is_monitor_or_status()
    }

    /// Whether this queued action waits for a unit to finish starting or stopping.
    pub fn is_polling(&self) -> bool {
        self.started_at.is_some() && self.not_before.is_some()
    }

    /// Records the start of a run.
    pub fn begin(&mut self, now: Now, job: JobId) {
        self.not_before = None;
        self.crash = None;
        self.queue_time = now.mono.since(self.queued_at);
        self.started_at = Some(now.mono);
        self.run_epoch = now.unix_seconds;
        self.deadline = Some(now.mono + self.timeout());
        self.job = Some(job);
        self.cancelled = false;
    }

    /// Records the result of a run.
    pub fn end(&mut self, now: Now, outcome: Outcome, output: String) {
        // As upstream. The CIB does not record a failed notification, so the DC would repeat it and
        // never reach the action that it announces.
        let outcome =
            if self.action == Task::Notify { Outcome::new(0, ExecStatus::Done) } else { outcome };
        self.exec_time = self.started_at.map_or(Duration::ZERO, |start| now.mono.since(start));
        if self.last_rc != Some(outcome.rc) {
            self.change_epoch = now.unix_seconds;
        }
        self.last_rc = Some(outcome.rc);
        self.outcome = outcome;
        self.output = output;
        self.job = None;
        self.deadline = None;
    }

    /// The completion notification. `deleted` means that the resource has been unregistered.
    /// Source: `spec/pacemaker-ipc.md` §8.3.
    pub fn notification(&self, deleted: bool) -> Element {
        let ms = |span: Duration| span.as_millis().to_string();
        let mut notify = Element::new("lrmd_notify")
            .with("lrmd_origin", "send_cmd_complete_notify")
            .with("lrmd_timeout", self.timeout_ms.to_string())
            .with("lrmd_rsc_interval", self.interval_ms.to_string())
            .with("lrmd_rsc_start_delay", self.start_delay_ms.to_string())
            .with("lrmd_exec_rc", self.outcome.rc.to_string())
            .with("lrmd_exec_op_status", self.outcome.status.code().to_string())
            .with("lrmd_callid", self.call_id.to_string())
            .with("lrmd_rsc_deleted", if deleted { "1" } else { "0" })
            .with("lrmd_run_time", self.run_epoch.to_string())
            .with("lrmd_rcchange_time", self.change_epoch.to_string())
            .with("lrmd_exec_time", ms(self.exec_time))
            .with("lrmd_queue_time", ms(self.queue_time))
            .with("lrmd_op", "lrmd_rsc_exec")
            .with("lrmd_rsc_id", self.rsc.as_str())
            .with("lrmd_rsc_action", self.action.as_str())
            .with("lrmd_rsc_userdata_str", self.userdata.as_str());
        if let Some(reason) = &self.outcome.reason {
            notify.set("lrmd_rsc_exit_reason", reason.as_str());
        }
        if !self.output.is_empty() {
            notify.set("lrmd_rsc_output", self.output.as_str());
        }
        notify.push(wire::params_to(&self.params));
        notify
    }
}
