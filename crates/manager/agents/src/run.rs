//! Runs a plan synchronously, for tools. Daemons use [`crate::process`] instead.

use std::fs;
use std::time::{Duration, Instant};

use base::limits::{AGENT_OUTPUT_MAX, megabytes};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::call::{Call, Command, Plan};
use crate::class::{AgentName, Class};
use crate::exit_status::{Ended, ExecStatus, Outcome, ocf};
use crate::find::AgentDirs;
use crate::meta::{Metadata, MetadataError};
use crate::plugin::FenceProgram;
use crate::process::{Finished, Process};

/// The result of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunResult {
    pub outcome: Outcome,
    pub stdout: String,
    pub stderr: String,
}

/// Runs a call until it completes or times out.
pub fn call(call: &Call, agent_dirs: &AgentDirs) -> RunResult {
    call_with(call, agent_dirs, &[])
}

/// Like [`call`], with additional variables in the agent's environment.
pub fn call_with(call: &Call, agent_dirs: &AgentDirs, env: &[(&str, &str)]) -> RunResult {
    let plan = call.plan(agent_dirs);
    let mut agent = match &plan {
        Plan::Done(outcome) => {
            return RunResult {
                outcome: outcome.clone(),
                stdout: String::new(),
                stderr: String::new(),
            };
        }
        Plan::Run(agent, _) => agent.clone(),
    };
    agent.env.extend(env.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    let finished = command(&agent, call.timeout);
    let outcome = plan.outcome_with_output(&finished, call.timeout);
    RunResult { outcome, stdout: finished.stdout, stderr: finished.stderr }
}

/// Runs a command until it exits or times out.
pub fn command(command: &Command, timeout: Duration) -> Finished {
    let deadline = Instant::now() + timeout;
    match Process::start(command) {
        Ok(process) => finish(process, deadline),
        Err(ended) => Finished { ended, stdout: String::new(), stderr: String::new() },
    }
}

/// Waits for a process, and kills it at the deadline.
fn finish(mut process: Process, deadline: Instant) -> Finished {
    loop {
        if let Some(finished) = process.advance() {
            return finished;
        }
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            process.kill(true);
        }
        // A killed process normally exits at once. Keep polling in case it is stuck in the kernel.
        let wait = if left.is_zero() { Duration::from_millis(50) } else { left };
        let wait = Timespec::try_from(wait.min(Duration::from_secs(3600))).ok();
        let mut fds: Vec<PollFd<'_>> = process
            .wakers()
            .into_iter()
            .map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN))
            .collect();
        // If the poll fails or is interrupted, the loop retries.
        let _ = poll(&mut fds, wait.as_ref());
    }
}

/// Why an agent's metadata could not be fetched.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    #[error("agent {0} not found on this host; install it, or see `crm ra list CLASS`")]
    NotFound(AgentName),
    /// It could not be run, or failed.
    #[error("agent {agent} failed to return its metadata: {why}")]
    Failed { agent: AgentName, why: String },
    #[error("agent {agent} failed to return its metadata: it did not finish within {seconds} s")]
    TimedOut { agent: AgentName, seconds: u64 },
    /// The output exceeded the size limit.
    #[error(
        "metadata of {0} is too long: the limit is {max}; report this to the agent's author",
        max = megabytes(AGENT_OUTPUT_MAX)
    )]
    TooLong(AgentName),
    /// The output is not valid metadata.
    #[error("metadata of {agent} cannot be read: {source}; report this to the agent's author")]
    Unreadable {
        agent: AgentName,
        #[source]
        source: MetadataError,
    },
}

/// How long an agent may take to print its metadata.
pub const METADATA_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether the output reached the size limit.
fn is_truncated(output: &str) -> bool {
    output.len() >= AGENT_OUTPUT_MAX
}

/// The metadata text of an agent, as tools print it.
pub fn metadata_text(agent: &AgentName, agent_dirs: &AgentDirs) -> Result<String, FetchError> {
    fetch(agent, agent_dirs, METADATA_TIMEOUT)
}

fn fetch(agent: &AgentName, agent_dirs: &AgentDirs, limit: Duration) -> Result<String, FetchError> {
    let agent = agent_dirs.resolve(agent);
    if !agent_dirs.exists(&agent) {
        return Err(FetchError::NotFound(agent));
    }
    let failed = |why: String| FetchError::Failed { agent: agent.clone(), why };
    match agent.class {
        Class::Ocf => {
            let call = Call {
                agent: agent.clone(),
                resource: agent.kind.clone(),
                action: "meta-data".into(),
                params: Default::default(),
                timeout: limit,
            };
            let ran = self::call(&call, agent_dirs);
            if is_truncated(&ran.stdout) {
                return Err(FetchError::TooLong(agent));
            }
            if ran.outcome.rc == ocf::OK && ran.outcome.status == ExecStatus::Done {
                Ok(ran.stdout)
            } else {
                let code = format!(
                    "exit code {}; run the agent with the argument `meta-data` to see its errors",
                    ran.outcome.rc
                );
                Err(failed(ran.outcome.reason.unwrap_or(code)))
            }
        }
        Class::Lsb => {
            let path = agent_dirs.init_script(&agent.kind);
            let script = fs::read(&path)
                .map_err(|error| failed(format!("cannot read {}: {error}", path.display())))?;
            Ok(crate::lsb::metadata(&agent.kind, &String::from_utf8_lossy(&script)))
        }
        Class::Systemd => {
            let file = agent_dirs.unit_file(&agent.kind).map(fs::read_to_string);
            let text = file
                .transpose()
                .map_err(|error| failed(format!("cannot read its unit file: {error}")))?;
            let text = text.unwrap_or_default();
            let description = crate::systemd::description_of(&text).unwrap_or(&agent.kind);
            Ok(crate::systemd::metadata(&agent.kind, description))
        }
        Class::Stonith => {
            let program = agent_dirs.fence_program(&agent.kind);
            let program = program.ok_or_else(|| FetchError::NotFound(agent.clone()))?;
            let spec = match &program {
                FenceProgram::Agent(path) => crate::fence::metadata_command(path),
                FenceProgram::Plugin { kind, .. } => agent_dirs
                    .plugin_metadata(kind)
                    .ok_or_else(|| FetchError::NotFound(agent.clone()))?,
            };
            let ran = command(&spec, limit);
            if ran.ended == Ended::TimedOut {
                return Err(FetchError::TimedOut { agent, seconds: limit.as_secs() });
            }
            if is_truncated(&ran.stdout) {
                return Err(FetchError::TooLong(agent));
            }
            if ran.ended != Ended::Exited(0) {
                let why = ran
                    .stderr
                    .lines()
                    .next()
                    .unwrap_or("the agent failed, and printed no error")
                    .to_owned();
                return Err(failed(why));
            }
            if let FenceProgram::Plugin { kind, .. } = &program {
                return crate::plugin::metadata(kind, &ran.stdout).ok_or_else(|| {
                    failed(format!(
                        "`stonith -t {kind} -m` printed invalid metadata; report this to the \
                         plugin's author"
                    ))
                });
            }
            crate::fence::patched_metadata(&ran.stdout)
                .map_err(|source| FetchError::Unreadable { agent: agent.clone(), source })
        }
        Class::Service | Class::Upstart | Class::Nagios | Class::Heartbeat => {
            Err(FetchError::NotFound(agent))
        }
    }
}

/// Fetches and parses an agent's metadata.
pub fn metadata(agent: &AgentName, agent_dirs: &AgentDirs) -> Result<Metadata, FetchError> {
    metadata_within(agent, agent_dirs, METADATA_TIMEOUT)
}

/// As [`metadata`], with another time limit.
pub fn metadata_within(
    agent: &AgentName,
    agent_dirs: &AgentDirs,
    limit: Duration,
) -> Result<Metadata, FetchError> {
    let text = fetch(agent, agent_dirs, limit)?;
    Metadata::parse(&text).map_err(|source| FetchError::Unreadable { agent: agent.clone(), source })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        Command::new("/bin/sh", &["-c", script])
    }

    #[test]
    fn output_and_end_are_collected() {
        let ran = command(&shell("echo out; echo err >&2; exit 7"), needs::DEADLINE);
        assert_eq!(ran.ended, Ended::Exited(7));
        assert_eq!((ran.stdout.as_str(), ran.stderr.as_str()), ("out\n", "err\n"));
        let killed = command(&shell("kill -9 $$"), needs::DEADLINE);
        assert_eq!(killed.ended, Ended::Signaled(9));
        let missing = command(&Command::new("/no/such", &[]), needs::DEADLINE);
        assert_eq!(missing.ended, Ended::StartFailed { path: "/no/such".into(), errno: 2 });
    }

    fn is_alive(pid: &str) -> bool {
        fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
    }

    #[test]
    fn a_slow_agent_times_out() {
        assert_eq!(command(&shell("sleep 600"), Duration::from_millis(50)).ended, Ended::TimedOut);
    }

    #[test]
    fn an_agent_is_killed_with_its_children() {
        let folder = tempfile::tempdir().unwrap();
        let forked = folder.path().join("forked");
        let script = format!("sleep 600 & echo $!; : >{forked:?}; sleep 300; echo survived");
        let process = Process::start(&shell(&script)).unwrap();
        assert!(needs::eventually(|| forked.exists()));
        let ran = finish(process, Instant::now());
        assert_eq!((&ran.ended, ran.stdout.lines().count()), (&Ended::TimedOut, 1));
        assert!(needs::eventually(|| !is_alive(ran.stdout.trim())));
    }

    #[test]
    fn a_daemon_that_keeps_the_pipe_open_does_not_delay_the_result() {
        let ran = command(&shell("sleep 300 & echo $!"), Duration::from_secs(600));
        assert_eq!(ran.ended, Ended::Exited(0));
        assert!(is_alive(ran.stdout.trim()));
        command(&shell(&format!("kill {}", ran.stdout)), needs::DEADLINE);
    }

    #[test]
    fn standard_input_is_fed_and_floods_are_bounded() {
        let mut cat = Command::new("/bin/cat", &[]);
        cat.stdin = Some(b"action=metadata\n".to_vec());
        assert_eq!(command(&cat, needs::DEADLINE).stdout, "action=metadata\n");
        let flood = command(&shell("head -c 3000000 /dev/zero"), needs::DEADLINE);
        assert_eq!(flood.ended, Ended::Exited(0));
        assert_eq!(flood.stdout.len(), 1 << 20);
    }
}
