//! The process between an agent and a user's command. It ends the command with the operation.
//!
//! The executor ends an operation with SIGKILL, so the agent cannot clean up. The guard is in
//! another session and survives. Its standard input is a pipe from the agent. If that pipe closes
//! while the command runs, the guard kills the command and all its descendants. It is a subreaper,
//! so descendants that detached themselves become its children. If the command ends first, the
//! guard exits and leaves them alone: they are the daemons that the command started.

use std::fs::{File, TryLockError};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, io, thread};

use base::os_error::with_remedy;
use nix::unistd::User;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitOptions, getpid, kill_process, kill_process_group, set_child_subreaper, wait,
};

/// The action of the agent `Script` that runs the guard.
pub(super) const ACTION: &str = "guard";

// Not arguments, because a command such as `pgrep -f NAME` would then find the guard.
const COMMAND: &str = "QUORATE_GUARD_COMMAND";
const USER: &str = "QUORATE_GUARD_USER";
const LOCK: &str = "QUORATE_GUARD_LOCK";

/// The exit status if the command could not be started, as in a shell.
const NOT_STARTED: i32 = 126;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Prepares a guard for `command`. The caller must keep the guard's standard input open.
///
/// The guard locks the file `lock`, if it exists. So a resource's next command waits until all
/// processes of a killed one are gone.
pub(super) fn command(command: &str, user: Option<&str>, lock: &Path) -> Command {
    let mut guard = base::program::command("Script");
    guard.arg(ACTION).stdin(Stdio::piped());
    guard.env(COMMAND, command).env(USER, user.unwrap_or("")).env(LOCK, lock);
    crate::start::with_default_signals(&mut guard);
    crate::start::in_own_session(&mut guard);
    guard
}

/// Runs the command and returns its exit status.
pub(super) fn main() -> i32 {
    guard().unwrap_or_else(|why| {
        eprintln!("{why}");
        NOT_STARTED
    })
}

fn guard() -> Result<i32, String> {
    const KILLED: i32 = 128 + libc::SIGKILL;
    let command = env::var(COMMAND).map_err(|_| "this action is only for the agent's own use")?;
    let failed = |error: io::Error| format!("cannot run `{command}`: {}", with_remedy(&error));
    let lock = env::var_os(LOCK).and_then(|path| File::open(path).ok());
    while lock.as_ref().is_some_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
    {
        if has_operation_ended(POLL_INTERVAL) {
            return Ok(KILLED);
        }
    }
    if has_operation_ended(Duration::ZERO) {
        return Ok(KILLED);
    }
    set_child_subreaper(Some(getpid())).map_err(|error| failed(error.into()))?;
    let shell = Pid::from_child(&shell(&command)?.spawn().map_err(failed)?);
    loop {
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            if pid == shell {
                let by_signal = || 128 + status.terminating_signal().unwrap_or(0);
                return Ok(status.exit_status().unwrap_or_else(by_signal));
            }
        }
        if has_operation_ended(POLL_INTERVAL) {
            kill_descendants(shell);
            return Ok(KILLED);
        }
    }
}

fn shell(command: &str) -> Result<Command, String> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", command]).stdin(Stdio::null()).process_group(0);
    shell.env_remove(COMMAND).env_remove(USER).env_remove(LOCK);
    crate::start::with_default_signals(&mut shell);
    if let Some(name) = env::var(USER).ok().filter(|name| !name.is_empty()) {
        let user = find_user(&name)?;
        // Switching users requires root, so skip it if we already run as that user.
        if user.uid != nix::unistd::getuid() {
            crate::start::as_user(&mut shell, &user)
                .map_err(|error| format!("cannot run the command as user {name}: {error}"))?;
        }
    }
    Ok(shell)
}

/// Waits up to `limit` for the agent to close the pipe. The agent never writes to it.
fn has_operation_ended(limit: Duration) -> bool {
    let stdin = io::stdin();
    let mut pipe = [PollFd::new(&stdin, PollFlags::IN)];
    poll(&mut pipe, Timespec::try_from(limit).ok().as_ref()).is_ok_and(|ready| ready > 0)
}

/// Returns when no descendant is left. Beyond the shell's group, it signals only its own children,
/// whose ids cannot be reused before it reaps them. Their children then become its own.
fn kill_descendants(shell: Pid) {
    // An error means that the process has already exited.
    let _ = kill_process_group(shell, Signal::KILL);
    loop {
        for child in children() {
            let _ = kill_process(child, Signal::KILL);
        }
        loop {
            match wait(WaitOptions::NOHANG) {
                Ok(Some(_)) | Err(Errno::INTR) => {}
                Ok(None) => break,
                Err(_) => return,
            }
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn children() -> Vec<Pid> {
    let own = std::process::id();
    let is_child = |one: &super::processes::Process| one.parent == own;
    let pid = |one: super::processes::Process| Pid::from_raw(one.pid);
    super::processes::all().filter(is_child).filter_map(pid).collect()
}

pub(super) fn find_user(name: &str) -> Result<User, String> {
    match User::from_name(name) {
        Ok(Some(user)) => Ok(user),
        Ok(None) => Err(format!(
            "user `{name}` does not exist on this node; create it, or fix the parameter `user`"
        )),
        Err(error) => {
            Err(format!("cannot look up the user `{name}`: {error}; test it with `getent passwd`"))
        }
    }
}
