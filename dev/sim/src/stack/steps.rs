//! What an observer sees around an executor: its requests, the agents that it runs, and its reports.

use std::time::Duration;

use agents::exit_status::{ExecStatus, ocf};
use agents::watch::Change;
use agents::{Call, Outcome, systemd};
use xml::Element;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Task {
    Probe,
    /// With its interval.
    Monitor(Duration),
    Start,
    Stop,
    /// The executor's own check of a unit, outside the resource's queue.
    Check,
    /// Of the monitor with this interval.
    Cancel(Duration),
    /// Also the deletion of the resource.
    Other,
}

impl Task {
    fn new(action: &str, interval_ms: Option<&str>) -> Task {
        match (action, interval_ms.and_then(|it| it.parse().ok())) {
            ("monitor", None | Some(0)) => Task::Probe,
            ("monitor", Some(ms)) => Task::Monitor(Duration::from_millis(ms)),
            ("start", _) => Task::Start,
            ("stop", _) => Task::Stop,
            (systemd::WATCH | systemd::FIND_COPY, _) => Task::Check,
            _ => Task::Other,
        }
    }

    fn of_call(call: &Call) -> Task {
        Task::new(&call.action, call.params.get("CRM_meta_interval").map(String::as_str))
    }

    fn of_message(data: &Element) -> Task {
        Task::new(data.get("lrmd_rsc_action").unwrap_or_default(), data.get("lrmd_rsc_interval"))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Answer {
    Ok,
    NotRunning,
    /// The unit restarts, or systemd does not answer.
    Pending,
    /// A parameter is invalid.
    Rejected,
    Failed,
}

impl Answer {
    fn new(rc: i32, status: ExecStatus) -> Answer {
        match (status, rc) {
            (ExecStatus::Pending, _) => Answer::Pending,
            (ExecStatus::Done, ocf::OK | ocf::RUNNING_PROMOTED) => Answer::Ok,
            (ExecStatus::Done, ocf::NOT_RUNNING) => Answer::NotRunning,
            (ExecStatus::Done, ocf::NOT_CONFIGURED) => Answer::Rejected,
            _ => Answer::Failed,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// The controller sends a request to the executor.
    Requested(Task),
    Begins(Task),
    Ends(Task, Answer),
    /// The executor reports to the controller that the resource does not run, or has failed.
    ReportsFailure(Task),
    /// The host reports a change, also if the executor has not asked for it.
    Changes(Change),
}

/// Each step with its resource. Only a run that takes the steps records them.
#[derive(Debug, Default)]
pub(crate) struct Steps(Option<Vec<(String, Step)>>);

impl Steps {
    pub(crate) fn take(&mut self) -> Vec<(String, Step)> {
        self.0.replace(Vec::new()).unwrap_or_default()
    }

    pub(crate) fn note(&mut self, resource: &str, step: Step) {
        self.0.iter_mut().for_each(|all| all.push((resource.to_owned(), step)));
    }

    pub(crate) fn note_request(&mut self, request: &Element) {
        let Some(data) = request.descendants().find(|it| it.name() == "lrmd_rsc") else { return };
        let task = match request.get("lrmd_op") {
            Some("lrmd_rsc_exec") => Task::of_message(data),
            Some("lrmd_rsc_cancel") => match Task::of_message(data) {
                Task::Monitor(interval) => Task::Cancel(interval),
                _ => Task::Other,
            },
            Some("lrmd_rsc_unregister") => Task::Other,
            _ => return,
        };
        self.note(data.get("lrmd_rsc_id").unwrap_or_default(), Step::Requested(task));
    }

    pub(crate) fn note_begin(&mut self, call: &Call) {
        self.note(&call.resource, Step::Begins(Task::of_call(call)));
    }

    pub(crate) fn note_end(&mut self, call: &Call, outcome: &Outcome) {
        let answer = Answer::new(outcome.rc, outcome.status);
        self.note(&call.resource, Step::Ends(Task::of_call(call), answer));
    }

    pub(crate) fn note_report(&mut self, event: &Element) {
        let number = |name| event.get(name)?.parse::<i32>().ok();
        let Some((rc, status)) = number("lrmd_exec_rc").zip(number("lrmd_exec_op_status")) else {
            return;
        };
        let is_ok =
            status == ExecStatus::Done.code() && Answer::new(rc, ExecStatus::Done) == Answer::Ok;
        if !is_ok && status != ExecStatus::Cancelled.code() {
            let step = Step::ReportsFailure(Task::of_message(event));
            self.note(event.get("lrmd_rsc_id").unwrap_or_default(), step);
        }
    }
}
