//! Executes one agent action: the process of its [`Plan`].

use std::os::fd::BorrowedFd;
use std::time::Duration;

use agents::exit_status::{Ended, Outcome, Rules};
use agents::process::{Finished, Process};
use agents::stall::Stall;
use agents::{AgentDirs, Call, Plan};

#[derive(Debug)]
pub struct JobResult {
    pub outcome: Outcome,
    pub stdout: String,
    pub stderr: String,
}

/// An action in progress.
#[derive(Debug)]
pub struct Job {
    plan: Plan,
    timeout: Duration,
    process: Option<Process>,
    killed: bool,
    /// What the agent was waiting for when it timed out.
    stall: Option<String>,
}

impl Job {
    /// Plans a call. Nothing runs before the first [`advance`](Self::advance).
    pub fn new(call: &Call, agent_dirs: &AgentDirs) -> Job {
        Job::of_plan(call.plan(agent_dirs), call.timeout)
    }

    pub fn of_plan(plan: Plan, timeout: Duration) -> Job {
        Job { plan, timeout, process: None, killed: false, stall: None }
    }

    /// The id of the running process.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Process::pid)
    }

    /// Descriptors to watch for reading. They exist after the first [`advance`](Self::advance).
    pub fn wakers(&self) -> Vec<BorrowedFd<'_>> {
        self.process.as_ref().map(Process::wakers).unwrap_or_default()
    }

    /// Records what the agent is waiting for, as part of the exit reason. `secrets` are the values
    /// to mask. Call before [`kill`](Self::kill).
    pub fn examine(&mut self, secrets: &[String]) -> Option<Stall> {
        let process = self.process.as_ref()?;
        let stall = match self.plan {
            Plan::Run(_, Rules::Systemd) => process.stall_of_unit(),
            _ => process.stall(secrets),
        };
        self.stall = stall.summary();
        Some(stall)
    }

    /// Kills the running process, or with `group` its whole process group.
    pub fn kill(&mut self, group: bool) {
        self.killed = true;
        if let Some(process) = &mut self.process {
            process.kill(group);
        }
    }

    /// Makes as much progress as possible without blocking. Returns the result at the end.
    pub fn advance(&mut self) -> Option<JobResult> {
        if let (Plan::Run(command, _), None, false) = (&self.plan, &self.process, self.killed) {
            match Process::start(command) {
                Ok(process) => self.process = Some(process),
                Err(ended) => return Some(self.end(without_output(ended))),
            }
        }
        let finished = match &mut self.process {
            Some(process) => process.advance()?,
            // The plan has its result, or the job was killed before its start.
            None => without_output(Ended::TimedOut),
        };
        self.process = None;
        Some(self.end(finished))
    }

    fn end(&self, finished: Finished) -> JobResult {
        let outcome = if self.killed {
            let mut outcome = self.plan.outcome_of(&Ended::TimedOut, "", self.timeout);
            if let (Some(reason), Some(stall)) = (&mut outcome.reason, &self.stall) {
                *reason = format!("{reason}: {stall}");
            }
            outcome
        } else {
            self.plan.outcome_with_output(&finished, self.timeout)
        };
        JobResult { outcome, stdout: finished.stdout, stderr: finished.stderr }
    }
}

fn without_output(ended: Ended) -> Finished {
    Finished { ended, stdout: String::new(), stderr: String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use agents::call::Command;
    use agents::exit_status::ExecStatus;

    fn finish(job: &mut Job) -> JobResult {
        let mut end = None;
        assert!(needs::eventually(|| {
            end = job.advance();
            end.is_some()
        }));
        end.unwrap()
    }

    fn shell(script: &str) -> Command {
        Command::new("/bin/sh", &["-c", script])
    }

    #[test]
    fn the_process_or_the_plan_sets_the_outcome() {
        let end = |plan| finish(&mut Job::of_plan(plan, needs::DEADLINE));
        let ran = end(Plan::Run(shell("printf said; exit 7"), Rules::Ocf));
        assert_eq!((ran.outcome.rc, ran.stdout.as_str()), (7, "said"));
        let missing = end(Plan::Run(Command::new("/no/such", &[]), Rules::Ocf));
        assert_eq!(missing.outcome.status, ExecStatus::NotInstalled);
        let known = Outcome::new(3, ExecStatus::NotSupported);
        assert_eq!(end(Plan::Done(known.clone())).outcome, known);
    }

    #[test]
    fn a_timeout_names_the_process_that_the_agent_waits_for() {
        let flood = "yes | head -c 1100000; echo login hunter2 >&2; sleep 600; exit 0";
        let plan = Plan::Run(shell(flood), Rules::Ocf);
        let mut job = Job::of_plan(plan, Duration::from_secs(3));
        let mut details = Vec::new();
        let is_waiting = needs::eventually(|| {
            assert!(job.advance().is_none());
            let Some(stall) = job.examine(&["hunter2".to_owned()]) else { return false };
            details = stall.details();
            details.contains(&"output: login ******".to_owned())
                && stall.summary().is_some_and(|it| it.starts_with("in sleep, waiting"))
        });
        job.kill(true);
        let reason = finish(&mut job).outcome.reason.unwrap();
        assert!(is_waiting && !details.concat().contains("hunter2"), "{details:?}");
        let start = "Resource agent did not complete within 3s: in sleep, waiting";
        assert!(reason.starts_with(start), "{reason}");
    }

    #[test]
    fn a_killed_job_reports_a_timeout() {
        let mut job =
            Job::of_plan(Plan::Run(shell("sleep 600"), Rules::Ocf), Duration::from_secs(3));
        assert!(job.advance().is_none());
        job.kill(true);
        assert_eq!(finish(&mut job).outcome.status, ExecStatus::Timeout);
    }
}
