//! Runs user commands with `sh -c`, optionally as another user and with a timeout. A command ends
//! with the operation that runs it; see [`guard`].

use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use base::limits::AGENT_OUTPUT_MAX;
use base::os_error::with_remedy;
use rustix::fs::{MemfdFlags, memfd_create};

use super::guard;
use super::params::{Invalid, Params};

/// How a command ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Completion {
    /// The exit status. Death by a signal gives 128 plus the signal number, as in a shell.
    Ended(i32),
    /// The command and its descendants were killed.
    TimedOut,
}

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How long to wait for killed processes. One that is blocked in the kernel may never exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);

/// How the commands of one resource are run.
#[derive(Clone, Copy)]
pub(super) struct Shell<'a> {
    pub user: Option<&'a str>,
    /// A file of the resource. While it exists, the resource's commands run one at a time.
    pub lock: &'a Path,
    pub timeout: Option<Duration>,
}

impl Shell<'_> {
    /// Runs a command with its output redirected to `output`.
    pub(super) fn run(self, command: &str, output: fn() -> Stdio) -> Result<Completion, String> {
        self.run_to(command, output(), output()).map_err(|error| cannot_run(command, &error))
    }

    /// Runs a command and returns its output.
    pub(super) fn output(self, command: &str) -> Result<String, String> {
        let collect = || -> io::Result<String> {
            // Not a pipe, which a process that the command leaves behind would keep open.
            let mut file = File::from(memfd_create("output", MemfdFlags::CLOEXEC)?);
            self.run_to(command, file.try_clone()?.into(), file.try_clone()?.into())?;
            let mut bytes = Vec::new();
            file.rewind()?;
            file.take(AGENT_OUTPUT_MAX as u64).read_to_end(&mut bytes)?;
            Ok(String::from_utf8_lossy(&bytes).into_owned())
        };
        collect().map_err(|error| cannot_run(command, &error))
    }

    fn run_to(self, command: &str, stdout: Stdio, stderr: Stdio) -> io::Result<Completion> {
        let mut guard = guard::command(command, self.user, self.lock);
        let mut guard = guard.stdout(stdout).stderr(stderr).spawn()?;
        // `wait` would close the pipe.
        let pipe = guard.stdin.take();
        if let Some(status) = wait(&mut guard, self.timeout)? {
            return Ok(Completion::Ended(status));
        }
        drop(pipe);
        wait(&mut guard, Some(KILL_TIMEOUT))?;
        Ok(Completion::TimedOut)
    }
}

/// Whether `sh` runs and fails with this script, which the process list does not show.
fn sh_fails(option: &str, script: &str) -> bool {
    let mut sh = Command::new("/bin/sh");
    sh.arg(option).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    let Ok(mut sh) = sh.spawn() else { return false };
    if let Some(mut pipe) = sh.stdin.take() {
        // The shell stops reading at the first error.
        let _ = pipe.write_all(script.as_bytes());
    }
    sh.wait().is_ok_and(|status| status.code().is_some_and(|code| code != 0))
}

/// Only parses the command.
pub(super) fn has_syntax_error(command: &str) -> bool {
    sh_fails("-n", command)
}

/// The command in the parameter `name`.
pub(super) fn command_in(params: &Params, name: &'static str) -> Result<String, Invalid> {
    let command = params.get(name).ok_or_else(|| params.invalid(name, "a command"))?;
    if has_syntax_error(&command) {
        let why = format!("the parameter `{name}` is not a valid shell command; check its quotes");
        return Err(Invalid { name, why });
    }
    Ok(command)
}

/// Whether a command runs one program and waits for it.
pub(super) fn is_single(command: &str) -> bool {
    !command.trim().replace(">&", ">").contains([';', '|', '&', '\n'])
}

/// The program of a command, if it is not installed and the command runs nothing else.
pub(super) fn missing_program(command: &str) -> Option<&str> {
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+".contains(c);
    let program = command.split_whitespace().next().filter(|word| word.chars().all(is_plain))?;
    let is_missing = || match program.contains('/') {
        // The command's user may have access where root has none, as on NFS.
        true if std::fs::metadata(program)
            .is_err_and(|it| it.kind() == io::ErrorKind::PermissionDenied) =>
        {
            false
        }
        true => !super::probe::is_installed(program),
        false => sh_fails("-s", &format!("command -v -- {program}")),
    };
    (is_single(command) && is_missing()).then_some(program)
}

fn cannot_run(command: &str, error: &io::Error) -> String {
    format!("cannot run `{command}`: {}", with_remedy(error))
}

/// The child's exit status, or `None` if it still runs after `timeout`.
fn wait(child: &mut Child, timeout: Option<Duration>) -> io::Result<Option<i32>> {
    let begun = Instant::now();
    let ended = match timeout {
        None => Some(child.wait()?),
        Some(timeout) => loop {
            let ended = child.try_wait()?;
            if ended.is_some() || begun.elapsed() >= timeout {
                break ended;
            }
            thread::sleep(POLL_INTERVAL);
        },
    };
    Ok(ended.map(|ended| ended.code().unwrap_or_else(|| 128 + ended.signal().unwrap_or(0))))
}
