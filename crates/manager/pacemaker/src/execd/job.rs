//! Executes one agent action: the steps of its [`Plan`] in order, one process at a time.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use agents::call::Step;
use agents::exit_status::{Ended, ExecStatus, Outcome, Rules};
use agents::process::{Finished, Process};
use agents::run::file_step;
use agents::stall::Stall;
use agents::{AgentDirs, Call, Plan};

#[derive(Debug)]
pub struct JobResult {
    pub outcome: Outcome,
    /// Output of the main process.
    pub stdout: String,
    pub stderr: String,
}

/// An action in progress.
#[derive(Debug)]
pub struct Job {
    plan: Plan,
    timeout: Duration,
    steps: VecDeque<Step>,
    /// The running process, and whether it is the main one, which determines the outcome.
    process: Option<(Process, bool)>,
    main_result: Option<Finished>,
    /// An outcome that ends the job early: the plan needs no process, or a file step failed.
    failed: Option<Outcome>,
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
        let (steps, failed) = match &plan {
            Plan::Steps(steps, _) => (steps.iter().cloned().collect(), None),
            Plan::Done(outcome) => (VecDeque::new(), Some(outcome.clone())),
        };
        Job {
            plan,
            timeout,
            steps,
            process: None,
            main_result: None,
            failed,
            killed: false,
            stall: None,
        }
    }

    /// The id of the running process.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(|(process, _)| process.pid())
    }

    /// Descriptors to watch for reading. They change whenever [`advance`](Self::advance) starts
    /// another process.
    pub fn wakers(&self) -> Vec<BorrowedFd<'_>> {
        self.process.as_ref().map(|(process, _)| process.wakers()).unwrap_or_default()
    }

    /// Records what the agent is waiting for, as part of the exit reason. `secrets` are the values
    /// to mask. Call before [`kill`](Self::kill).
    pub fn examine(&mut self, secrets: &[String]) -> Option<Stall> {
        let (process, _) = self.process.as_ref()?;
        let stall = match self.plan {
            Plan::Steps(_, Rules::Systemd) => process.stall_of_unit(),
            _ => process.stall(secrets),
        };
        self.stall = stall.summary();
        Some(stall)
    }

    /// Kills the running process, or with `group` its whole process group.
    pub fn kill(&mut self, group: bool) {
        self.killed = true;
        if let Some((process, _)) = &mut self.process {
            process.kill(group);
        }
    }

    /// Makes as much progress as possible without blocking. Returns the result once, at the end.
    pub fn advance(&mut self) -> Option<JobResult> {
        loop {
            if let Some((process, is_main)) = &mut self.process {
                let finished = process.advance()?;
                if *is_main || self.killed {
                    self.main_result = Some(finished);
                }
                self.process = None;
            }
            let step =
                if self.killed || self.failed.is_some() { None } else { self.steps.pop_front() };
            match step {
                None => return Some(self.end()),
                Some(Step::Run(command)) => match Process::start(&command) {
                    Ok(process) => self.process = Some((process, true)),
                    Err(ended) => self.main_result = Some(without_output(ended)),
                },
                // A preparation that cannot start is ignored. If it mattered, the main step fails.
                Some(Step::Prepare(command)) => {
                    self.process = Process::start(&command).ok().map(|process| (process, false));
                }
                Some(step @ (Step::Write { .. } | Step::Remove(_))) => {
                    self.failed = file_step(&step).err();
                }
            }
        }
    }

    fn end(&mut self) -> JobResult {
        let finished = self.main_result.take();
        let outcome = match (self.failed.take(), &finished) {
            (Some(outcome), _) => outcome,
            (None, _) if self.killed => {
                let mut outcome = self.plan.outcome_of(&Ended::TimedOut, "", self.timeout);
                if let (Some(reason), Some(stall)) = (&mut outcome.reason, &self.stall) {
                    *reason = format!("{reason}: {stall}");
                }
                outcome
            }
            (None, Some(finished)) => self.plan.outcome_with_output(finished, self.timeout),
            (None, None) => Outcome::new(1, ExecStatus::Error)
                .with_reason("Internal error (please report this bug): no command to run"),
        };
        let (stdout, stderr) =
            finished.map(|finished| (finished.stdout, finished.stderr)).unwrap_or_default();
        JobResult { outcome, stdout, stderr }
    }
}

fn without_output(ended: Ended) -> Finished {
    Finished { ended, stdout: String::new(), stderr: String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use agents::call::Command;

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
    fn steps_run_in_order_and_the_main_one_sets_the_outcome() {
        let temporary = tempfile::tempdir().unwrap();
        let file = temporary.path().join("file/deep/file");
        let cat = format!("cat {}; exit 7", file.display());
        let plan = Plan::Steps(
            vec![
                Step::Write { path: file.clone(), text: "written".into() },
                Step::Prepare(shell("exit 1")),
                Step::Prepare(Command::new("/no/such", &[])),
                Step::Run(shell(&cat)),
                Step::Remove(file.clone()),
            ],
            Rules::Ocf,
        );
        let end = finish(&mut Job::of_plan(plan, needs::DEADLINE));
        assert_eq!((end.outcome.rc, end.stdout.as_str()), (7, "written"));
        assert!(!file.exists());
        std::fs::remove_dir_all(file.parent().unwrap().parent().unwrap()).unwrap();
    }

    #[test]
    fn a_timeout_names_the_process_that_the_agent_waits_for() {
        let flood = "yes | head -c 1100000; echo login hunter2 >&2; sleep 600; exit 0";
        let plan = Plan::Steps(vec![Step::Run(shell(flood))], Rules::Ocf);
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
    fn a_job_killed_in_any_step_reports_a_timeout() {
        for steps in [
            vec![Step::Run(shell("sleep 600"))],
            vec![Step::Prepare(shell("sleep 600")), Step::Run(shell("exit 0"))],
        ] {
            let mut job = Job::of_plan(Plan::Steps(steps, Rules::Ocf), Duration::from_secs(3));
            assert!(job.advance().is_none());
            job.kill(true);
            assert_eq!(finish(&mut job).outcome.status, ExecStatus::Timeout);
        }
    }
}
