//! Serves the pipes of a process until it exits or reaches its limit.

use std::io::{self, ErrorKind, PipeWriter, Read, Write as _};
use std::ops::ControlFlow::{Break, Continue};
use std::os::fd::AsFd;
use std::process::{Child, Command, Output};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::{Cause, wait};

/// Enough to empty the largest pipe. Without a bound, a flood would keep the limit from applying.
const READ_MAX: u64 = 1 << 20;
/// How long to wait for a killed process. One that is blocked on a failed disk does not exit.
const KILL_TIMEOUT: Duration = Duration::from_millis(100);

/// What to kill at the limit.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kill {
    Process,
    Group,
}

pub(crate) fn run(
    mut command: Command,
    input: Option<&[u8]>,
    limit: Duration,
    kill: Kill,
) -> Result<Output, Cause> {
    let mut feed = None;
    if let Some(bytes) = input {
        // `command` keeps the reading end open, so that a write never raises SIGPIPE.
        let (reader, writer) = io::pipe()?;
        set_nonblocking(&writer)?;
        command.stdin(reader);
        feed = Some((writer, bytes));
    }
    let mut child = command.spawn()?;
    watch(&mut child, feed, limit).inspect_err(|_| end(child, kill))
}

fn watch(
    child: &mut Child,
    mut feed: Option<(PipeWriter, &[u8])>,
    limit: Duration,
) -> Result<Output, Cause> {
    let started = Instant::now();
    let exit = qb::mainloop::exit_fd(Pid::from_child(child))?;
    child.stdout.iter().try_for_each(set_nonblocking)?;
    child.stderr.iter().try_for_each(set_nonblocking)?;
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    loop {
        // Check for the exit before reading, so that no final output is missed.
        let status = child.try_wait()?;
        read(&mut child.stdout, &mut stdout)?;
        read(&mut child.stderr, &mut stderr)?;
        if let Some(status) = status {
            return Ok(Output { status, stdout, stderr });
        }
        write(&mut feed)?;
        let left = limit.checked_sub(started.elapsed()).ok_or(Cause::TimedOut(limit))?;
        let mut fds = vec![PollFd::new(&exit, PollFlags::IN)];
        fds.extend(child.stdout.iter().map(|pipe| PollFd::new(pipe, PollFlags::IN)));
        fds.extend(child.stderr.iter().map(|pipe| PollFd::new(pipe, PollFlags::IN)));
        fds.extend(feed.iter().map(|(pipe, _)| PollFd::new(pipe, PollFlags::OUT)));
        match poll(&mut fds, Timespec::try_from(left).ok().as_ref()) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(error) => return Err(Cause::System(error.into())),
        }
    }
}

fn set_nonblocking(pipe: &impl AsFd) -> io::Result<()> {
    Ok(ioctl_fionbio(pipe, true)?)
}

/// Reads what is available, and closes the pipe at its end.
fn read(pipe: &mut Option<impl Read>, bytes: &mut Vec<u8>) -> io::Result<()> {
    match pipe.as_mut().map(|pipe| pipe.take(READ_MAX).read_to_end(bytes)) {
        Some(Ok(0)) => *pipe = None,
        Some(Err(error)) if error.kind() != ErrorKind::WouldBlock => return Err(error),
        _ => {}
    }
    Ok(())
}

/// Writes what fits, and closes the pipe after the last byte.
fn write(feed: &mut Option<(PipeWriter, &[u8])>) -> io::Result<()> {
    let Some((pipe, rest)) = feed else { return Ok(()) };
    match pipe.write(rest) {
        Ok(written) if written == rest.len() => *feed = None,
        Ok(written) => *rest = &rest[written..],
        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
        Err(error) => return Err(error),
    }
    Ok(())
}

fn end(mut child: Child, kill: Kill) {
    // The id of a reaped process may belong to another one.
    if !matches!(child.try_wait(), Ok(None)) {
        return;
    }
    let _ = match kill {
        Kill::Process => kill_process(Pid::from_child(&child), Signal::KILL),
        Kill::Group => kill_process_group(Pid::from_child(&child), Signal::KILL),
    };
    let reap = || if matches!(child.try_wait(), Ok(None)) { Continue(()) } else { Break(()) };
    if wait::until(KILL_TIMEOUT, Duration::from_millis(1), reap).is_err() {
        // Without the thread, the process stays a zombie until this one exits.
        let _ = std::thread::Builder::new().spawn(move || child.wait());
    }
}
