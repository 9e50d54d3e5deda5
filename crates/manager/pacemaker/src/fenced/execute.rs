//! Runs local fence devices, with per-device queues and retries. [`search`] selects the devices.
//!
//! Source: `spec/pacemaker-cluster.md` §15.5.

mod search;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use agents::exit_status::{Ended, ExecStatus, Outcome};
use agents::fence::{self, FenceCall};
use base::log::Priority;
use base::{Now, Time};
use xml::Element;

use super::core::{Core, Output, ReplyTo};
use super::operation::is_good;
use super::query;
use super::{watchdog, wire};

pub(super) use search::Search;
use search::SearchPurpose;

/// For actions without a specific timeout.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// What a job is for.
#[derive(Clone, Debug)]
pub(super) enum Purpose {
    /// A requested action; `next_devices` lists the remaining devices to try.
    Action { to: ReplyTo, request: Element, next_devices: VecDeque<String> },
    /// A `list` or `status` that checks whether the device can fence the target of a [`Search`].
    Check { search: u64 },
}

/// A queued or running agent execution.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) device: String,
    pub(super) action: String,
    pub(super) target: Option<String>,
    pub(super) purpose: Purpose,
    /// The limit for all attempts together.
    timeout: Duration,
    /// How many attempts are allowed, and how many have begun.
    tries: u32,
    attempts: u32,
    /// When its first try began.
    begun: Option<Time>,
    /// When the originator times out and asks another peer. An agent that ran past this time would
    /// fence the target twice.
    until: Time,
    /// The end of the fencing delay or retry pause. `None` while the job runs or waits for a busy
    /// device.
    pub(super) not_before: Option<Time>,
    running: bool,
    /// The target has rejoined, or may have, since the last attempt began.
    pub(super) target_is_back: bool,
    /// The target's known incarnation when the last attempt began.
    pub(super) target_incarnation: Option<String>,
}

impl Job {
    /// Whether the agent was started at least once.
    pub(super) fn has_begun(&self) -> bool {
        self.begun.is_some()
    }

    /// The start of the log line for its result.
    fn result(&self, outcome: &Outcome) -> String {
        let (action, device) = (&self.action, &self.device);
        let target = self.target.as_deref().unwrap_or("no node");
        format!("Operation '{action}' targeting {target} using {device} returned {}", outcome.rc)
    }
}

/// The action that a peer's request asks for.
fn requested_action(request: &Element) -> &str {
    wire::attr(request, "st_device_action").unwrap_or("off")
}

impl Core {
    // --- direct execution ---------------------------------------------------------------------

    pub(super) fn on_execute(&mut self, now: Now, to: &ReplyTo, request: &Element) {
        let data = request.descendants().find(|element| element.name() == "st_device_id");
        let id = data.and_then(|data| data.get("st_device_id"));
        let action = data.and_then(|data| data.get("st_device_action"));
        let (Some(id), Some(action)) = (id, action) else {
            let outcome = wire::invalid(76, "Request has no device or action");
            return self.answer(to, request, &outcome, None);
        };
        if id == watchdog::DEVICE && self.ask_watchdog(to, request, action) {
            return;
        }
        let Some(device) = self.devices.get(id) else {
            let reason = match id {
                watchdog::DEVICE => "Watchdog fence device not configured".to_owned(),
                id => format!("'{id}' not found"),
            };
            return self.answer(to, request, &wire::no_device(reason), None);
        };
        if action == "monitor" && !device.by_api {
            let outcome = wire::no_device(format!("'{id}' not active"));
            return self.answer(to, request, &outcome, None);
        }
        let target = data.and_then(|data| data.get("st_target")).map(str::to_owned);
        let (id, action) = (id.to_owned(), action.to_owned());
        let seconds = request.get("st_timeout").and_then(|text| text.parse().ok()).unwrap_or(0);
        let purpose = Purpose::Action {
            to: to.clone(),
            request: request.clone(),
            next_devices: VecDeque::new(),
        };
        self.enqueue(now, &id, &action, target, purpose, seconds, -1);
    }

    /// Handles an originator's request to execute the current step of its operation.
    pub(super) fn on_step_request(&mut self, now: Now, from: &str, request: &Element) {
        let to = ReplyTo::Peer(from.to_owned());
        let target = wire::attr(request, "st_target").unwrap_or_default().to_owned();
        let action = requested_action(request).to_owned();
        match wire::attr(request, "st_device_id").filter(|id| !id.is_empty()) {
            Some(id) if self.devices.contains_key(id) => {
                self.execute_with(now, to, request, &target, &action, [id.to_owned()].into());
            }
            Some(id) => {
                let outcome = wire::no_device(format!("Requested device '{id}' not found"));
                self.finish_action(&to, request, &outcome, "", None);
            }
            None => {
                let purpose = SearchPurpose::Do(to, request.clone());
                self.search(now, Some(target), &action, purpose);
            }
        }
    }

    /// Queues the action on the first of `devices`. `job_done` continues with the others.
    fn execute_with(
        &mut self,
        now: Now,
        to: ReplyTo,
        request: &Element,
        target: &str,
        action: &str,
        mut devices: VecDeque<String>,
    ) {
        let Some(first) = devices.pop_front() else {
            let outcome = wire::no_device(format!("No device configured for target '{target}'"));
            return self.finish_action(&to, request, &outcome, "", None);
        };
        let seconds = wire::number(request, "st_timeout");
        let delay = wire::attr(request, "st_delay").and_then(|text| text.parse().ok()).unwrap_or(0);
        let purpose = Purpose::Action { to, request: request.clone(), next_devices: devices };
        self.enqueue(now, &first, action, Some(target.to_owned()), purpose, seconds, delay);
    }

    /// Queues an action on the device `id`. A `timeout_s` of 0 selects the default, and a `delay_s`
    /// of -1 disables all delays.
    #[allow(clippy::too_many_arguments)]
    fn enqueue(
        &mut self,
        now: Now,
        id: &str,
        action: &str,
        target: Option<String>,
        purpose: Purpose,
        timeout_s: u32,
        delay_s: i64,
    ) {
        let Some(device) = self.devices.get(id) else { return };
        let reboots = device.capabilities.is_none_or(|capabilities| capabilities.reboot);
        let targeting =
            target.as_ref().map(|node| format!(" targeting {node}")).unwrap_or_default();
        let mut action = action;
        if action == "reboot" && !reboots {
            let text = format!(
                "Remapping 'reboot' action{targeting} using {id} to 'off' because agent '{}' does \
                 not support reboot",
                device.agent
            );
            self.outputs.push_back(Output::Log(Priority::Notice, text));
            action = "off";
        }
        if let Some(other) = device.settings.command(action)
            && target.is_some()
        {
            let text = format!(
                "Substituting '{other}' for action '{action}'{targeting} using {id} \
                 (pcmk_{action}_action)"
            );
            self.outputs.push_back(Output::Log(Priority::Notice, text));
        }
        let timeout = match device.settings.timeout_s(action).unwrap_or(timeout_s) {
            0 => DEFAULT_TIMEOUT,
            seconds => Duration::from_secs(seconds.into()),
        };
        let tries = device.settings.tries(action);
        let fences = matches!(action, "off" | "reboot" | "poweroff");
        let for_disk = self.disk_delay(device, target.as_deref());
        let pause = match (fences, delay_s) {
            (false, _) => Duration::ZERO,
            (true, ..0) => for_disk,
            (true, _) => for_disk + self.delay_of(id, target.as_deref(), delay_s),
        };
        self.last_job += 1;
        let job = Job {
            device: id.to_owned(),
            action: action.to_owned(),
            target,
            purpose,
            timeout,
            tries,
            attempts: 0,
            begun: None,
            // The originator adds the same 20% (`plan::with_margin`).
            until: now.mono + pause + timeout * 6 / 5,
            not_before: Some(now.mono + pause),
            running: false,
            target_is_back: false,
            target_incarnation: None,
        };
        if !pause.is_zero() {
            let text = format!("Delaying '{action}' using {id} for {}s", pause.as_secs());
            self.log(Priority::Notice, text);
        }
        self.jobs.insert(self.last_job, job);
        self.start_waiting_jobs(now);
    }

    /// The requested delay plus the device's fixed and random delays. The random part keeps two
    /// nodes from fencing each other simultaneously.
    fn delay_of(&mut self, id: &str, target: Option<&str>, requested_s: i64) -> Duration {
        let Some(device) = self.devices.get(id) else { return Duration::ZERO };
        let delays = device.settings.delays(target);
        let spread = delays.max.saturating_sub(delays.base).as_secs();
        let random = Duration::from_secs(self.random_below(spread));
        Duration::from_secs(u64::try_from(requested_s).unwrap_or(0)) + delays.base + random
    }

    // --- running --------------------------------------------------------------------------------

    pub(super) fn start_waiting_jobs(&mut self, now: Now) {
        let mut running: BTreeMap<String, usize> = BTreeMap::new();
        for job in self.jobs.values().filter(|job| job.running) {
            *running.entry(job.device.clone()).or_default() += 1;
        }
        let waiting: Vec<u64> = self
            .jobs
            .iter()
            .filter(|(_, job)| !job.running && job.not_before.is_none_or(|at| at <= now.mono))
            .map(|(number, _)| *number)
            .collect();
        for number in waiting {
            let Some(job) = self.jobs.get_mut(&number) else { continue };
            let Some(device) = self.devices.get(&job.device) else {
                let outcome = wire::no_device(format!("'{}' not found", job.device));
                if let Some(job) = self.jobs.remove(&number) {
                    self.job_done(now, job, &outcome, "");
                }
                continue;
            };
            let busy = running.entry(job.device.clone()).or_default();
            if device.settings.action_limit().is_some_and(|limit| *busy >= limit) {
                // Started when one of the others has ended.
                job.not_before = None;
                continue;
            }
            if device.id == watchdog::DEVICE {
                if let Some(job) = self.jobs.remove(&number) {
                    let outcome = self.use_watchdog(&job.action);
                    self.job_done(now, job, &outcome, "");
                }
                continue;
            }
            if matches!(job.action.as_str(), "off" | "reboot")
                && let Some(target) = &job.target
                && let Some(flaw) = self.incarnations.flaw_of(target)
                && let Some(outcome) = watchdog::unread_slot(device, target, flaw)
            {
                if let Some(job) = self.jobs.remove(&number) {
                    self.job_done(now, job, &outcome, "");
                }
                continue;
            }
            if job.until <= now.mono {
                let outcome = Outcome::new(1, ExecStatus::Error).with_reason(
                    "Timed out while the device was busy with other actions; raise \
                     pcmk_action_limit if it can run several at once",
                );
                if let Some(job) = self.jobs.remove(&number) {
                    self.job_done(now, job, &outcome, "");
                }
                continue;
            }
            *busy += 1;
            job.running = true;
            job.not_before = None;
            let begun = *job.begun.get_or_insert(now.mono);
            let alias = job.target.as_deref().and_then(|target| device.settings.alias(target));
            let nodeid = job.target.as_ref().and_then(|target| self.names.id_of(target));
            job.target_is_back = false;
            job.target_incarnation =
                job.target.as_ref().and_then(|target| self.incarnations.of(target)).cloned();
            let call = FenceCall {
                action: job.action.clone(),
                target: job.target.clone(),
                nodeid,
                alias: alias.map(str::to_owned),
                params: device.params.clone(),
                capabilities: device.capabilities.unwrap_or_default(),
            };
            let left = job.timeout.saturating_sub(now.mono.since(begun));
            let left = left.min(job.until.since(now.mono));
            job.attempts += 1;
            if job.attempts > 1 {
                let text = format!(
                    "Attempt {} to execute {} ({}). remaining timeout is {} | device={}",
                    job.attempts,
                    device.agent,
                    job.action,
                    left.as_secs(),
                    device.id
                );
                self.outputs.push_back(Output::Log(Priority::Info, text));
            }
            self.outputs.push_back(Output::Run {
                job: number,
                device: device.id.clone(),
                agent: device.agent.clone(),
                call,
                timeout: left.max(RETRY_PAUSE),
            });
        }
    }

    pub(super) fn on_ended(
        &mut self,
        now: Now,
        number: u64,
        ended: &Ended,
        stdout: &str,
        stderr: &str,
    ) {
        let Some(mut job) = self.jobs.remove(&number) else { return };
        let outcome = fence::outcome_of(ended, stderr);
        let good = is_good(&outcome);
        for line in stderr.lines().filter(|line| !line.trim().is_empty()) {
            self.log(Priority::Warning, format!("{}[{number}] stderr: [ {line} ]", job.device));
        }
        // Exit code 2 from `status` means that the target is off, which is not a failure.
        let answered = good || (job.action == "status" && matches!(outcome.rc, 0 | 2));
        if answered
            && matches!(job.action.as_str(), "list" | "monitor" | "status")
            && let Some(device) = self.devices.get_mut(&job.device)
        {
            device.verified = true;
        }
        let spent = job.begun.map_or(Duration::ZERO, |begun| now.mono.since(begun));
        // Do not retry after a timeout, or once 70% of the timeout is used up.
        let skip_retry = outcome.status == ExecStatus::Timeout || spent >= job.timeout * 7 / 10;
        if !answered && job.attempts < job.tries && !skip_retry {
            job.running = false;
            job.not_before = Some(now.mono + RETRY_PAUSE);
            self.jobs.insert(number, job);
        } else {
            if let Some(device) = self.devices.get(&job.device)
                && !answered
                && job.attempts == job.tries
            {
                let text = format!(
                    "Attempted to execute agent {} ({}) the maximum number of times ({}) allowed",
                    device.agent, job.action, job.tries
                );
                self.log(Priority::Info, text);
            }
            self.job_done(now, job, &outcome, stdout);
        }
        self.start_waiting_jobs(now);
    }

    fn job_done(&mut self, now: Now, job: Job, outcome: &Outcome, stdout: &str) {
        let good = is_good(outcome);
        match job.purpose.clone() {
            Purpose::Check { search } => {
                let can = match job.action.as_str() {
                    "list" => {
                        if let Some(device) = self.devices.get_mut(&job.device) {
                            device.set_listed(now.mono, good.then_some(stdout));
                        }
                        if !good {
                            self.record_obstacle(search, &job.device, outcome);
                        }
                        return self.check_device(now, search, &job.device);
                    }
                    // `status`: the device controls the target, whether it is on (0) or off (2).
                    _ => matches!(outcome.rc, 0 | 2) && outcome.status != ExecStatus::Timeout,
                };
                if !can {
                    self.record_obstacle(search, &job.device, outcome);
                }
                self.search_answered(now, search, &job.device, can);
            }
            Purpose::Action { to, request, mut next_devices } => {
                // A device may have been removed while the job ran.
                next_devices.retain(|id| self.devices.contains_key(id));
                // Unfencing needs every required device to succeed. For other actions, the next
                // device is only a fallback.
                let is_required = |id: &String| {
                    self.devices.get(id).is_some_and(query::is_required_for_unfencing)
                };
                let next = match (job.action == "on", good) {
                    (true, true) => {
                        next_devices.retain(is_required);
                        next_devices.pop_front()
                    }
                    (true, false) if is_required(&job.device) => None,
                    (_, true) => None,
                    (_, false) => next_devices.pop_front(),
                };
                if let Some(next) = next {
                    let priority = if good { Priority::Notice } else { Priority::Error };
                    let then = if good { "continuing" } else { "retrying" };
                    let status = outcome.status.description();
                    let text = format!("{}, {then} with {next} ({status})", job.result(outcome));
                    self.log(priority, text);
                    let target = job.target.clone();
                    // The job's action and timeout were adapted to its device.
                    let action = requested_action(&request).to_owned();
                    let seconds = wire::number(&request, "st_timeout");
                    let purpose = Purpose::Action { to, request, next_devices };
                    return self.enqueue(now, &next, &action, target, purpose, seconds, -1);
                }
                self.finish_action(&to, &request, outcome, stdout, Some(&job));
                self.finish_duplicates(&job, outcome, stdout);
            }
        }
    }

    /// Completes the queued jobs that duplicate `done`.
    fn finish_duplicates(&mut self, done: &Job, outcome: &Outcome, stdout: &str) {
        if !matches!(done.action.as_str(), "off" | "reboot" | "on") {
            return;
        }
        let is_same = |job: &Job| {
            job.begun.is_none()
                && job.device == done.device
                && job.action == done.action
                && job.target == done.target
        };
        let same: Vec<u64> =
            self.jobs.iter().filter(|(_, job)| is_same(job)).map(|(number, _)| *number).collect();
        for number in same {
            let Some(mut job) = self.jobs.remove(&number) else { continue };
            job.target_is_back = done.target_is_back;
            let text = format!(
                "Merging fencing action '{}' targeting {} with the identical one that {} has just run",
                job.action,
                job.target.as_deref().unwrap_or("no node"),
                job.device
            );
            self.log(Priority::Notice, text);
            if let Purpose::Action { to, request, .. } = &job.purpose {
                self.finish_action(to, request, outcome, stdout, Some(&job));
            }
        }
    }

    /// Sends an action's result to the requester.
    fn finish_action(
        &mut self,
        to: &ReplyTo,
        request: &Element,
        outcome: &Outcome,
        stdout: &str,
        job: Option<&Job>,
    ) {
        let mut reply = wire::reply("construct_async_reply", request, outcome, None);
        wire::put_outcome(&mut reply, outcome, Some(stdout));
        if let Some(job) = job {
            reply.set("st_device_id", job.device.as_str());
            // `st_struck_last` reports that the target lost power after it last rejoined. After
            // `off` the target stays down, even if it had rejoined before.
            if job.action == "off" || (job.action == "reboot" && !job.target_is_back) {
                reply.set("st_struck_last", "true");
            }
            if let Some(target) = &job.target {
                reply.set("st_target", target.as_str());
                let text = format!("{} ({})", job.result(outcome), outcome.status.description());
                self.log(Priority::Notice, text);
            }
        } else if let Some(target) = wire::attr(request, "st_target") {
            reply.set("st_target", target);
        }
        if let ReplyTo::Peer(originator) = to {
            // Upstream puts the request type (`st_op`) here, not the device's action.
            reply.set("st_device_action", request.get("st_op").unwrap_or("st_fence"));
            reply.set("st_origin", originator.as_str());
            let target = wire::attr(request, "st_target").unwrap_or_default();
            let is_gone = originator.eq_ignore_ascii_case(target)
                || !self.peers.contains_key(originator.as_str());
            if is_gone && is_good(outcome) && self.is_whole_operation(request, target) {
                // The originator is the target or was lost, so broadcast the result.
                reply.set("subt", "broadcast");
                reply.set("st_op", "st_notify");
                return self.send(None, reply);
            }
        }
        self.deliver(to, reply);
    }

    /// Whether the request covers the whole operation, not just one of several devices.
    fn is_whole_operation(&self, request: &Element, target: &str) -> bool {
        let Some(device) = wire::attr(request, "st_device_id") else { return true };
        self.levels_of(target).values().any(|devices| devices.len() == 1 && devices[0] == device)
    }
}
