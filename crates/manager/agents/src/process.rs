//! Runs one agent in its own process group and collects its output without blocking.
//!
//! The caller polls the descriptors from [`Process::wakers`] and calls [`Process::advance`] when
//! one is readable. `advance` returns the result once the process has exited.
//!
//! Source: `spec/pacemaker-cluster.md` §16.3.

use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use base::limits::AGENT_OUTPUT_MAX;
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, kill_process, kill_process_group, waitid,
};

use crate::call::Command;
use crate::exit_status::Ended;
pub use crate::exit_status::Finished;
use crate::spawn::{self, Started};
use crate::stall::Stall;

/// The number of bytes at the end of the output that are kept for [`Process::stall`].
const RECENT_MAX: usize = 4096;

/// A running agent.
#[derive(Debug)]
pub struct Process {
    pid: Pid,
    /// A pidfd, readable once the process has exited.
    end: OwnedFd,
    /// The pipe and the input that is not written yet.
    stdin: Option<(File, Vec<u8>)>,
    stdout: Option<File>,
    stderr: Option<File>,
    out: Vec<u8>,
    err: Vec<u8>,
    /// The last `RECENT_MAX` bytes of both outputs. Still updated when `out` and `err` are full.
    recent: Vec<u8>,
    killed: bool,
}

impl Process {
    /// Starts a command. The error names the file that could not be run.
    pub fn start(command: &Command) -> Result<Process, Ended> {
        let failed = |error: std::io::Error| Ended::StartFailed {
            path: command.program.to_string_lossy().into_owned(),
            errno: error.raw_os_error().unwrap_or(Errno::INVAL.raw_os_error()),
        };
        let started = spawn::start(command).map_err(failed)?;
        let pid = Pid::from_raw(started.pid).ok_or_else(|| failed(Errno::SRCH.into()))?;
        let end = prepare(pid, &started).map_err(|error| {
            // The process cannot be watched, so kill it rather than leak it.
            let _ = kill_process(pid, Signal::KILL);
            let _ = waitid(WaitId::Pid(pid), WaitIdOptions::EXITED);
            failed(error)
        })?;
        Ok(Process {
            pid,
            end,
            stdin: started.stdin.zip(command.stdin.clone()),
            stdout: Some(started.stdout),
            stderr: Some(started.stderr),
            out: Vec::new(),
            err: Vec::new(),
            recent: Vec::new(),
            killed: false,
        })
    }

    pub fn pid(&self) -> u32 {
        self.pid.as_raw_nonzero().get().unsigned_abs()
    }

    /// Becomes readable when the process has ended.
    pub fn pidfd(&self) -> BorrowedFd<'_> {
        self.end.as_fd()
    }

    /// All descriptors to watch for readability: the process itself, and its outputs while open.
    pub fn wakers(&self) -> Vec<BorrowedFd<'_>> {
        let mut fds = vec![self.end.as_fd()];
        fds.extend(self.stdout.as_ref().map(|fd| fd.as_fd()));
        fds.extend(self.stderr.as_ref().map(|fd| fd.as_fd()));
        fds
    }

    /// Collects output. Returns the result once the process has exited.
    pub fn advance(&mut self) -> Option<Finished> {
        self.feed();
        // Check for exit before reading, so that no final output is missed.
        let ended = waitid(WaitId::Pid(self.pid), WaitIdOptions::EXITED | WaitIdOptions::NOHANG);
        drain(&mut self.stdout, &mut self.out, &mut self.recent);
        drain(&mut self.stderr, &mut self.err, &mut self.recent);
        let ended = match ended {
            Ok(None) | Err(Errno::INTR) => return None,
            _ if self.killed => Ended::TimedOut,
            Ok(Some(status)) => match (status.exit_status(), status.terminating_signal()) {
                (Some(code), _) => Ended::Exited(code),
                (None, Some(signal)) => Ended::Signaled(signal),
                (None, None) => Ended::Exited(1),
            },
            // The process was reaped elsewhere, so its status is unavailable.
            Err(_) => Ended::Exited(1),
        };
        let text = |bytes: &mut Vec<u8>| {
            String::from_utf8(std::mem::take(bytes))
                .unwrap_or_else(|bad| base::text::from_bytes(bad.as_bytes()).into_owned())
        };
        Some(Finished { ended, stdout: text(&mut self.out), stderr: text(&mut self.err) })
    }

    /// What the process is doing now. Does not block. `secrets` are masked in its output.
    pub fn stall(&self, secrets: &[String]) -> Stall {
        let text = String::from_utf8_lossy(&self.recent);
        // The first line may be cut within a secret, which would then not be recognized.
        let is_cut = self.recent.len() == RECENT_MAX;
        let output =
            if is_cut { text.split_once('\n').map_or("", |(_, rest)| rest) } else { &text };
        Stall::capture(self.pid(), output, secrets)
    }

    /// What the unit is doing, if this process is the helper for systemd.
    pub fn stall_of_unit(&self) -> Stall {
        Stall::of_unit(self.pid(), &String::from_utf8_lossy(&self.recent))
    }

    /// Sends SIGKILL to the process or its whole group. The result is reported as a timeout.
    pub fn kill(&mut self, group: bool) {
        self.killed = true;
        // An error means that the process has already exited.
        let _ = if group {
            kill_process_group(self.pid, Signal::KILL)
        } else {
            // The pid cannot be reused until we reap the process.
            kill_process(self.pid, Signal::KILL)
        };
    }

    /// Writes pending input without blocking. Closes the pipe once all of it is written.
    fn feed(&mut self) {
        let Some((pipe, rest)) = &mut self.stdin else { return };
        loop {
            match pipe.write(rest) {
                Ok(written) => {
                    rest.drain(..written);
                    if rest.is_empty() {
                        break;
                    }
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                // The agent closed its standard input, which is allowed.
                Err(_) => break,
            }
        }
        self.stdin = None;
    }
}

/// Exits, and kills this process's children with their process groups. No timeout would end them.
pub fn exit_with_children(status: i32) -> ! {
    let children = crate::stall::children("/proc".as_ref(), std::process::id());
    for pid in children.into_iter().filter_map(|it| Pid::from_raw(it.try_into().ok()?)) {
        // It may have just ended.
        let _ = kill_process_group(pid, Signal::KILL).or_else(|_| kill_process(pid, Signal::KILL));
    }
    std::process::exit(status)
}

/// Opens a pidfd and makes the pipes non-blocking.
fn prepare(pid: Pid, started: &Started) -> std::io::Result<OwnedFd> {
    for pipe in [Some(&started.stdout), Some(&started.stderr), started.stdin.as_ref()] {
        pipe.map_or(Ok(()), |pipe| rustix::io::ioctl_fionbio(pipe, true))?;
    }
    qb::mainloop::exit_fd(pid)
}

/// Reads the available output, and closes the pipe at the end of the stream. Output beyond the
/// limit is read and dropped, so that the agent does not block on it.
fn drain<R: Read>(pipe: &mut Option<R>, kept: &mut Vec<u8>, recent: &mut Vec<u8>) {
    let Some(reader) = pipe else { return };
    let mut chunk = [0u8; 8192];
    loop {
        match reader.read(&mut chunk) {
            Ok(0) => break,
            Ok(n) => {
                let room = AGENT_OUTPUT_MAX.saturating_sub(kept.len());
                kept.extend_from_slice(&chunk[..n.min(room)]);
                recent.extend_from_slice(&chunk[..n]);
                recent.drain(..recent.len().saturating_sub(RECENT_MAX));
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => return,
            Err(_) => break,
        }
    }
    *pipe = None;
}
