//! Starts the rounds that check this node's readiness.
//!
//! Each round is a process, so a check that hangs or crashes does not affect the worker. Its last
//! report then becomes too old, and counts as unknown. A round ends when its standard input is
//! closed. After a success, its output identifies the failures in its report.

mod schedule;

use std::io;
use std::process::{Child, Stdio};
use std::time::Duration;

use base::Time;
use pacemaker_client::readiness::{PROGRAM, Part, Requests};
use qb::mainloop::{ChildWatch, Interest, Loop, Token};

use self::schedule::Schedule;
use crate::changes::Reading;

/// How long an overdue round gets to end after its input is closed, and after each kill.
const END_TIME: Duration = Duration::from_millis(500);

/// The rounds for one part of the checks. At most one runs at a time.
pub(crate) struct Rounds {
    part: Part,
    schedule: Schedule,
    /// The latest counters, which the next round answers.
    requests: Requests,
    running: Option<Running>,
}

/// The process of a round.
struct Running {
    process: Child,
    /// Wakes the event loop when the process ends.
    _end: ChildWatch,
    /// When the round is made to end.
    deadline: Time,
}

impl Rounds {
    pub fn new(part: Part) -> Rounds {
        Rounds { part, schedule: Schedule::new(part), requests: Requests::default(), running: None }
    }

    pub fn part(&self) -> Part {
        self.part
    }

    pub fn observe(&mut self, now: Time, reading: &Reading) {
        self.requests = reading.requests;
        self.schedule.observe(now, reading.version, reading.requests.of(self.part));
    }

    /// Lets the next round begin as soon as none runs.
    pub fn request(&mut self) {
        self.schedule.request();
    }

    pub fn handle_disconnect(&mut self) {
        self.schedule.handle_disconnect();
    }

    /// When to call [`reap`](Self::reap) or, if a round `may_begin`,
    /// [`begin_if_due`](Self::begin_if_due).
    pub fn next_deadline(&self, may_begin: bool) -> Option<Time> {
        match &self.running {
            Some(round) => Some(round.deadline),
            None => may_begin.then(|| self.schedule.due_at()),
        }
    }

    /// Collects a round that has ended, and ends one that is overdue. Returns the output of a round
    /// that has failed: a report that it could not publish.
    pub fn reap(&mut self, now: Time) -> Option<String> {
        let round = self.running.as_mut()?;
        let Some(status) = round.process.try_wait().transpose() else {
            if round.deadline <= now {
                round.deadline = now + END_TIME;
                // Closing the pipe also ends the round's programs. A stopped round does not notice.
                if round.process.stdin.take().is_none() {
                    // It may have just ended.
                    let _ = round.process.kill();
                }
            }
            return None;
        };
        let output = self.running.take()?.process.stdout;
        let output = output.and_then(|pipe| io::read_to_string(pipe).ok()).unwrap_or_default();
        let failure = status.ok().filter(|it| !it.success());
        self.schedule.handle_end(now, failure.is_some());
        let Some(status) = failure else {
            self.schedule.handle_report(&output);
            return None;
        };
        base::info!("The checks for {} have failed ({status}); retrying", self.part.attribute());
        Some(output).filter(|report| !report.is_empty())
    }

    /// `event_loop` reports the end of the round as `token`.
    pub fn begin_if_due(&mut self, now: Time, event_loop: &Loop, token: Token) {
        if self.running.is_none() && self.schedule.begin(now) {
            let name = self.part.attribute();
            let report = |error: &_| base::warning!("Cannot start the checks for {name}: {error}");
            self.running = self.start(now, event_loop, token).inspect_err(report).ok();
        }
    }

    fn start(&self, now: Time, event_loop: &Loop, token: Token) -> io::Result<Running> {
        #[expect(clippy::disallowed_methods, reason = "the event loop waits for the round")]
        let mut command = base::program::command(PROGRAM);
        command.args([self.part.attribute(), &self.requests.to_string()]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = command.spawn()?;
        let watch = ChildWatch::new(process.id())
            .and_then(|end| event_loop.add(&end, token, Interest::READ).map(|()| end));
        match watch {
            Ok(end) => Ok(Running { process, _end: end, deadline: now + schedule::ROUND_MAX }),
            Err(error) => {
                // It has not started a program yet, and must not stay a zombie.
                let _ = process.kill().and_then(|()| process.wait());
                Err(error)
            }
        }
    }
}
