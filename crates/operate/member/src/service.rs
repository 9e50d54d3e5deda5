//! The state machine that runs [jobs](crate::job) on one node. No I/O.

mod part;
mod peers;
mod state;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use base::{NodeId, Time};
use part::Part;
use peers::Peers;
pub use state::{Secrets, State};
use status::jobs::JobSummary;

use crate::job::{Attempt, JobId, Rank, Record, Step, StepResult};
use crate::message::{Delay, Force, JobMessage, Report};
use crate::nodes::{Node, Peer, names};
use crate::published::Published;

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// A node drops messages while its key is missing or wrong.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// A job counts as stuck when a node has been absent for this time.
pub(crate) const ABSENCE_MAX: Duration = Duration::from_secs(30);
/// The same, if the job itself restarts the node.
pub(crate) const RESTART_MAX: Duration = Duration::from_secs(10 * 60);
/// It also counts as stuck after this time in one step. systemd stops Pacemaker within 30 minutes.
pub(crate) const STEP_MAX: Duration = Duration::from_secs(35 * 60);
/// After a node was lost, Pacemaker may need this much longer, for fencing or for a delayed start.
const RECOVERY: Duration = Duration::from_secs(5 * 60);

#[derive(Debug)]
pub enum Input {
    /// The secrets are `None` if this node cannot decrypt them.
    Submit(Box<Record>, Option<Secrets>),
    Message(Peer, JobMessage),
    Ring(Vec<NodeId>),
    /// Processes have joined the group, or these have left it.
    Group {
        left: Vec<Peer>,
    },
    Stored(Result<(), String>),
    Attempted(Attempt),
}

#[derive(Debug, PartialEq)]
pub enum Output {
    /// Write [`Service::state`] to the disk, and make [`Input::Stored`] the next input.
    Store,
    Send(JobMessage),
    /// Report the result with [`Input::Attempted`].
    Try(Box<Task>),
    /// This node has left the cluster. Delete its files, and stop the engine.
    Erase,
    Log(String),
}

#[derive(Clone, Debug, PartialEq)]
pub struct Task {
    pub step: Step,
    pub record: Record,
    pub secrets: Option<Secrets>,
}

#[derive(Debug, PartialEq)]
enum Disk {
    Current,
    Outdated,
    Writing,
    Failed(String),
}

/// This node's progress in the current step.
#[derive(Debug, Default)]
struct Effort {
    since: Time,
    not_yet_since: Option<Time>,
    retry_at: Time,
    delay: Option<Delay>,
    gives_up: bool,
}

#[derive(Debug)]
pub struct Service {
    own: NodeId,
    state: State,
    disk: Disk,
    stored_job: JobId,
    peers: Peers,
    effort: Effort,
    /// The rank at which the running attempt began.
    trying: Option<Rank>,
    /// This service has restarted, or has lost another one, since the job began.
    is_interrupted: bool,
    absent_since: Option<Time>,
    sent: Option<(Report, Time)>,
    deadline: Option<Time>,
    outputs: VecDeque<Output>,
}

impl Service {
    /// Call it after joining the group.
    pub fn new(now: Time, own: NodeId, mut state: State) -> Service {
        // Its services may run again.
        if state.current().is_some_and(|it| part::must_leave(own, it)) {
            state.verdict = None;
        }
        Service {
            own,
            stored_job: state.rank().id,
            state,
            disk: Disk::Current,
            peers: Peers::default(),
            effort: Effort { since: now, ..Effort::default() },
            trying: None,
            is_interrupted: true,
            absent_since: None,
            sent: None,
            deadline: Some(now),
            outputs: VecDeque::new(),
        }
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            // Of two jobs with one serial number, the first is accepted. The other command waits.
            Input::Submit(record, secrets) if record.serial > self.state.rank().serial => {
                self.adopt(now, *record);
                (self.state.secrets, self.is_interrupted) = (secrets, false);
            }
            Input::Message(_, JobMessage::Record(record)) if record.rank() > self.state.rank() => {
                self.adopt(now, *record);
                self.is_interrupted = true;
            }
            Input::Submit(..) | Input::Message(_, JobMessage::Record(_)) => {}
            Input::Message(from, JobMessage::Report(report)) => self.on_report(now, from, report),
            Input::Message(_, JobMessage::Cancel(id, force)) => self.on_cancel(now, id, force),
            Input::Ring(nodes) => self.peers.ring = nodes,
            Input::Group { left } => {
                self.is_interrupted |= self.peers.on_left(&left);
                self.sent = None;
                // A skipped node may sign its reports with a key that the others have dropped.
                if self.state.record.as_ref().is_some_and(|it| !it.skipped.is_empty()) {
                    self.send_record();
                }
            }
            Input::Stored(result) => self.on_stored(result),
            Input::Attempted(attempt) => {
                if self.trying.take() == Some(self.state.rank()) {
                    self.on_attempt(now, attempt);
                }
            }
        }
        self.advance(now);
    }

    pub fn handle_timeout(&mut self, now: Time) {
        if self.deadline.take_if(|it| *it <= now).is_some() {
            if matches!(self.disk, Disk::Failed(_)) {
                self.disk = Disk::Outdated;
            }
            self.advance(now);
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.deadline
    }

    fn adopt(&mut self, now: Time, record: Record) {
        let state = match record.result() {
            None => record.describe_step().unwrap_or_default(),
            Some(Ok(())) => "done".into(),
            Some(Err(error)) => format!("failed: {error}"),
        };
        let Record { id, job, user, origin, .. } = &record;
        let line = format!("job {id} of {user} on {} ({}): {state}", origin.name, job.title);
        self.outputs.push_back(Output::Log(line));
        if record.step().is_none() && record.skipped.iter().all(|it| it.id != self.own) {
            self.state.secrets = None;
        }
        self.state.adopt(record);
        (self.disk, self.effort) = (Disk::Outdated, Effort { since: now, ..Effort::default() });
    }

    fn send_record(&mut self) {
        let record = self.state.record.clone().map(Box::new);
        self.outputs.extend(record.map(|it| Output::Send(JobMessage::Record(it))));
    }

    fn on_report(&mut self, now: Time, from: Peer, report: Report) {
        let rank = self.state.rank();
        if report.is_cancelled {
            self.on_cancel(now, report.rank.id, Force::No);
        }
        if report.rank < rank && from.node != self.own {
            self.send_record();
        }
        // The others have received this verdict too, so they need not fence this node.
        let has_stopped = (from.node, report.rank) == (self.own, rank)
            && matches!(report.verdict, Some(StepResult::Done(_)));
        if has_stopped && self.state.current().is_some_and(|it| part::must_leave(self.own, it)) {
            self.outputs.push_back(Output::Erase);
        }
        if self.peers.on_report(from, report) {
            self.sent = None;
        }
    }

    fn on_cancel(&mut self, now: Time, id: JobId, force: Force) {
        let Some(record) = self.state.current().filter(|it| it.id == id) else { return };
        match force {
            Force::No => {}
            Force::GiveUp(rank) => self.effort.gives_up |= rank == record.rank(),
            Force::Without(nodes) => {
                let mut next = record.clone();
                next.skipped.extend(record.participants().filter(|it| nodes.contains(it)).cloned());
                if next.participants().next().is_some() {
                    self.adopt(now, next);
                }
            }
        }
        if !std::mem::replace(&mut self.state.is_cancelled, true) {
            self.disk = Disk::Outdated;
        }
    }

    fn on_stored(&mut self, result: Result<(), String>) {
        let rank = self.state.rank();
        self.disk = match result {
            Ok(()) => {
                self.stored_job = rank.id;
                Disk::Current
            }
            // This verdict needs no disk: without the record, a node fails the check, too.
            Err(why) if rank.position == 0 && rank.id != self.stored_job => {
                self.state.verdict.get_or_insert(StepResult::Failed(why));
                Disk::Current
            }
            Err(why) => Disk::Failed(why),
        };
    }

    fn on_attempt(&mut self, now: Time, attempt: Attempt) {
        let Some(record) = &self.state.record else { return };
        let Some(step) = record.step() else {
            if let Attempt::Failed(why) | Attempt::Blocked(why) = attempt {
                let line = format!("cannot catch up with job {}: {why}", record.id);
                self.outputs.push_back(Output::Log(line));
            }
            self.state.secrets = None;
            return self.decide(StepResult::Done(None));
        };
        let recovery = RECOVERY * u32::from(self.is_interrupted && step.is_for_one_node());
        let limit = step.limit().saturating_add(recovery);
        let not_yet_since = self.effort.not_yet_since.take().unwrap_or(now);
        let is_split = !record.participants().all(|it| self.peers.has(it.id));
        let (why, needs_administrator) = match attempt {
            // The CIB of the missing nodes may replace this one, so the step is repeated with them.
            Attempt::Done(_) if is_split && step.changes_cib() => {
                ("a node has left during this step".into(), false)
            }
            Attempt::Done(note) => return self.decide(StepResult::Done(note)),
            Attempt::Busy(why) => (why, false),
            Attempt::Blocked(why) => (why, true),
            Attempt::NotYet(why) if now.since(not_yet_since) < limit => {
                self.effort.not_yet_since = Some(not_yet_since);
                (why, false)
            }
            // Ending here would leave the nodes with different files.
            Attempt::Failed(why) if matches!(step, Step::Install(_)) && !record.can_fall_back() => {
                (why, true)
            }
            Attempt::NotYet(why) | Attempt::Failed(why) => {
                return self.decide(StepResult::Failed(why));
            }
        };
        self.effort.delay = Some(Delay { why, needs_administrator });
        self.effort.retry_at = now + RETRY_INTERVAL;
    }

    fn decide(&mut self, verdict: StepResult) {
        (self.state.verdict, self.effort.delay, self.disk) = (Some(verdict), None, Disk::Outdated);
    }

    fn advance(&mut self, now: Time) {
        let rank = self.state.rank();
        let next = self.state.current().and_then(|it| it.next(|at| self.peers.verdict(at, rank)));
        if let Some(next) = next {
            self.adopt(now, next);
        }
        if self.disk == Disk::Current && self.state.verdict.is_none() && self.trying.is_none() {
            self.work(now);
        }
        self.absent_since = self.absent().first().map(|_| self.absent_since.unwrap_or(now));
        let is_busy = self.state.current().is_some() || self.peers.is_any_ahead(self.state.rank());
        let has_timer = is_busy || matches!(self.disk, Disk::Failed(_));
        self.deadline = has_timer.then(|| self.deadline.unwrap_or(now + RETRY_INTERVAL / 2));
        self.sent.take_if(|(_, at)| is_busy && now.since(*at) >= REPORT_INTERVAL);
        self.store_or_report(now);
    }

    fn work(&mut self, now: Time) {
        let Some(record) = &self.state.record else { return };
        let takes_part = record.participants().any(|it| it.id == self.own);
        if takes_part && (self.effort.gives_up || self.state.is_cancelled && record.can_cancel()) {
            return self.decide(StepResult::Cancelled);
        }
        match part::of(self.own, record, &self.peers, self.is_interrupted) {
            Part::Wait => (self.effort.not_yet_since, self.effort.delay) = (None, None),
            Part::Known(attempt) => self.on_attempt(now, attempt),
            Part::Try(Step::Check) if self.state.secrets.is_none() => {
                let why = "quorate-member has missed the start of the job; repeat the command";
                self.decide(StepResult::Failed(why.into()));
            }
            Part::Try(_) if now < self.effort.retry_at => {}
            Part::Try(step) => {
                self.trying = Some(record.rank());
                let task =
                    Task { step, record: record.clone(), secrets: self.state.secrets.clone() };
                self.outputs.push_back(Output::Try(Box::new(task)));
            }
        }
    }

    /// A verdict leaves this node only after the disk has it.
    fn store_or_report(&mut self, now: Time) {
        let (verdict, delay) = match &self.disk {
            Disk::Writing => return,
            Disk::Outdated => {
                self.disk = Disk::Writing;
                return self.outputs.push_back(Output::Store);
            }
            Disk::Current => (self.state.verdict.clone(), self.effort.delay.clone()),
            Disk::Failed(why) => {
                (None, Some(Delay { why: why.clone(), needs_administrator: true }))
            }
        };
        let (rank, is_cancelled) = (self.state.rank(), self.state.is_cancelled);
        let report = Report { rank, verdict, delay, is_cancelled };
        if self.sent.as_ref().is_none_or(|(last, _)| *last != report) {
            self.sent = Some((report.clone(), now));
            self.outputs.push_back(Output::Send(JobMessage::Report(report)));
        }
    }

    fn absent(&self) -> Vec<Node> {
        let all = self.state.current().into_iter().flat_map(Record::participants);
        all.filter(|it| it.id != self.own && !self.peers.has(it.id)).cloned().collect()
    }

    pub fn published(&self, now: Time, pid: u32) -> Published {
        let current = self.state.current();
        Published {
            current: current.map(|it| self.summary(now, it)),
            rank: self.state.rank(),
            step: current.and_then(Record::step).cloned(),
            absent: self.absent(),
            notes: current.map(|it| it.notes.clone()).unwrap_or_default(),
            ended: self.state.ended.clone(),
            pid,
        }
    }

    fn summary(&self, now: Time, record: &Record) -> JobSummary {
        let delay = self.absence(now, record).or_else(|| {
            let delays = record.participants().filter_map(|node| {
                let mut delay = self.peers.report(node.id, record.rank())?.delay.clone()?;
                if delay.needs_administrator || !record.step()?.is_for_one_node() {
                    delay.why = format!("{}: {}", node.name, delay.why);
                }
                Some(delay)
            });
            delays.min_by_key(|it| !it.needs_administrator)
        });
        JobSummary {
            id: record.id.to_string(),
            title: record.job.title.clone(),
            owner: format!("{} on {}", record.user, record.origin.name),
            since: record.since,
            step: record.describe_step().unwrap_or_default(),
            stuck: delay.as_ref().is_some_and(|it| it.needs_administrator)
                || now.since(self.effort.since) > STEP_MAX,
            delay: delay.map(|it| it.why),
        }
    }

    fn absence(&self, now: Time, record: &Record) -> Option<Delay> {
        let (absent, lasted) = (self.absent(), now.since(self.absent_since?));
        let down = names(absent.iter().filter(|it| !self.peers.ring.contains(&it.id)));
        let restarting = record.step()?.restarts().filter(|node| absent.iter().eq([*node]));
        let (why, limit) = match (restarting, down) {
            (Some(node), _) => (format!("{} restarts", node.name), RESTART_MAX),
            (None, Some(names)) => (format!("cannot reach {names}"), ABSENCE_MAX),
            (None, None) => {
                (format!("no reply from quorate-member on {}", names(&absent)?), ABSENCE_MAX)
            }
        };
        Some(Delay { why, needs_administrator: lasted > limit })
    }
}
