//! Watches a child process through a descriptor that becomes readable when it exits.
//!
//! The descriptor is a pidfd if available (Linux 5.3, unless a container blocks it). Otherwise it
//! is a pipe that a waiting thread closes.

use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::io::Errno;
use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{
    Pid, PidfdFlags, Signal, WaitId, WaitIdOptions, kill_process, pidfd_open, pidfd_send_signal,
    test_kill_process, waitid,
};
use std::io;
use std::time::Duration;

/// Without pidfds, how often to check on a process that is not our child.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Returns a descriptor that becomes readable when the process exits. The parent must still reap
/// it.
///
/// # Errors
/// The process does not exist, or a descriptor or thread cannot be created.
pub fn exit_fd(pid: Pid) -> io::Result<OwnedFd> {
    match pidfd_open(pid, PidfdFlags::empty()) {
        // An old kernel, or a container that filters system calls.
        Err(Errno::NOSYS | Errno::PERM) => watched_by_a_thread(pid),
        other => Ok(other?),
    }
}

fn watched_by_a_thread(pid: Pid) -> io::Result<OwnedFd> {
    let (reader, writer) = pipe_with(PipeFlags::CLOEXEC)?;
    test_kill_process(pid)?;
    let wait = move || {
        // NOWAIT leaves the process for its parent to reap.
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        loop {
            match waitid(WaitId::Pid(pid), options) {
                Err(Errno::INTR) => {}
                // Not a child.
                Err(_) if test_kill_process(pid).is_ok() => std::thread::sleep(POLL_INTERVAL),
                _ => break,
            }
        }
        drop(writer);
    };
    std::thread::Builder::new().name("child".into()).stack_size(64 << 10).spawn(wait)?;
    Ok(reader)
}

/// How a child ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChildExit {
    /// It returned this status.
    Code(i32),
    /// This signal killed it.
    Signal(i32),
}

/// Watches a child through the descriptor from [`exit_fd`]. Dropping it neither kills nor reaps the
/// child.
#[derive(Debug)]
pub struct ChildWatch {
    pid: u32,
    target: Pid,
    fd: OwnedFd,
}

impl ChildWatch {
    /// Watches a child of this process that was not reaped yet
    /// (`ChildWatch::new(child.id())` right after spawning).
    pub fn new(pid: u32) -> io::Result<ChildWatch> {
        let invalid = || io::Error::from(io::ErrorKind::InvalidInput);
        let raw = i32::try_from(pid).map_err(|_| invalid())?;
        let target = Pid::from_raw(raw).ok_or_else(invalid)?;
        Ok(ChildWatch { pid, target, fd: exit_fd(target)? })
    }

    /// The child's process id.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Reaps the child if it ended. `Ok(None)`: it still runs.
    pub fn try_reap(&self) -> io::Result<Option<ChildExit>> {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG;
        // Wait by pid, since Linux 5.3 cannot wait on a pidfd. The pid cannot be reused before the
        // child is reaped.
        Ok(waitid(WaitId::Pid(self.target), options)?.map(|status| {
            match (status.exit_status(), status.terminating_signal()) {
                (Some(code), _) => ChildExit::Code(code),
                (None, Some(signal)) => ChildExit::Signal(signal),
                (None, None) => ChildExit::Code(status.raw_code()),
            }
        }))
    }

    /// Signals the child. With a pidfd, this is safe against pid reuse.
    pub fn kill(&self, signal: Signal) -> io::Result<()> {
        match pidfd_send_signal(&self.fd, signal) {
            // pidfds are unsupported or blocked.
            Err(Errno::BADF | Errno::NOSYS | Errno::PERM | Errno::INVAL) => {
                kill_process(self.target, signal)?;
            }
            other => other?,
        }
        Ok(())
    }
}

impl AsFd for ChildWatch {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.fd.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mainloop::{Interest, Loop, Token};
    use std::process::Command;

    #[test]
    fn without_pidfds_a_thread_detects_the_exit() {
        let lp = Loop::new().unwrap();
        let mut child = Command::new("sh").args(["-c", "sleep 0.2; exit 7"]).spawn().unwrap();
        let pid = Pid::from_child(&child);
        let fd = watched_by_a_thread(pid).unwrap();
        lp.add(&fd, Token(1), Interest::READ).unwrap();
        let mut events = vec![];
        lp.wait(None, &mut events).unwrap();
        let watch = ChildWatch { pid: child.id(), target: pid, fd };
        assert_eq!(watch.try_reap().unwrap(), Some(ChildExit::Code(7)));
        assert!(watch.kill(Signal::KILL).is_err() && child.wait().is_err());
        assert!(watched_by_a_thread(pid).is_err());
    }

    #[test]
    fn child_exits_are_detected() {
        let lp = Loop::new().unwrap();
        for (script, end) in [("exit 7", ChildExit::Code(7)), ("kill -9 $$", ChildExit::Signal(9))]
        {
            #[expect(clippy::zombie_processes, reason = "reaped by try_reap below")]
            let child = Command::new("sh").args(["-c", script]).spawn().unwrap();
            let watch = ChildWatch::new(child.id()).unwrap();
            lp.add(&watch, Token(1), Interest::READ).unwrap();
            let mut events = vec![];
            lp.wait(None, &mut events).unwrap();
            assert_eq!(watch.try_reap().unwrap(), Some(end));
            lp.remove(&watch).unwrap();
        }
    }
}
