//! The process that the user has started. It starts the supervisor, and ends as the command does.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use base::CrmExit;
use qb::mainloop::Signals;
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Resource, Rlimit, setrlimit};

use super::descendants::Descendants;
use super::supervisor::{self, Link, Message, wait_for_input};
use super::{Job, system};
use crate::arguments::os_string;
use crate::failure::Failure;

/// `words` is the command line of the job.
pub(super) fn run(job: &Job, words: &[String]) -> Result<i32, Failure> {
    let failed = |error: io::Error| job.cannot_supervise(&error);
    let mut descendants = Descendants::adopt_orphans().map_err(failed)?;
    let (link, supervisor) = start_supervisor(words).map_err(failed)?;
    descendants.watch(supervisor);
    // Until the grant, signals have their usual effect on this process.
    if link.receive() == Some(Message::Granted)
        && let Some(status) = relay(&link).map_err(failed)?
    {
        return Ok(status);
    }
    // The supervisor has reported a failure and exits, or was killed.
    while descendants.reap() && descendants.status().is_none() {
        std::thread::sleep(Duration::from_millis(1));
    }
    descendants.status().and_then(|status| status.exit_status()).ok_or_else(|| {
        let result = descendants.stop(&job.program, Duration::ZERO);
        let message = format!("the supervisor of the lock `{}` was killed. {result}", job.name);
        Failure::new(CrmExit::Oserr, message)
    })
}

fn start_supervisor(words: &[String]) -> io::Result<(Link, u32)> {
    let (own, other) = UnixStream::pair()?;
    fcntl_setfd(&other, FdFlags::empty())?;
    let mut command = base::program::command(supervisor::NAME);
    command.arg(other.as_raw_fd().to_string());
    let child = command.args(words.iter().map(|word| os_string(word))).spawn()?;
    Ok((Link(own), child.id()))
}

/// Forwards signals until the command ends. Returns its status, or `None` if the supervisor ends
/// without one.
fn relay(link: &Link) -> io::Result<Option<i32>> {
    let mut forwarded = system::catchable();
    forwarded.retain(|signal| *signal != libc::SIGCHLD);
    let (signals, mut received) = (Signals::new(&forwarded)?, BTreeSet::new());
    link.send(Message::Start);
    loop {
        let [has_message, _] = wait_for_input([link.0.as_fd(), signals.as_fd()])?;
        while let Some(system::Received { signal, is_from_terminal }) =
            system::next_signal(&signals)
        {
            received.insert(signal);
            if !is_from_terminal {
                link.send(Message::Signal(signal));
            }
            if matches!(signal, libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU) {
                system::raise(signal);
            }
        }
        if !has_message {
            continue;
        }
        return Ok(match link.receive() {
            Some(Message::Exited(status)) => Some(status),
            Some(Message::Signal(signal)) => {
                if received.contains(&signal) {
                    die_of(signal);
                }
                Some(128 + signal)
            }
            _ => None,
        });
    }
}

/// Ends as the command did. A shell stops its script after Ctrl-C only if its child died of it.
fn die_of(signal: i32) {
    // A core dump of this process is of no use. If this fails, there is one.
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    system::restore_default_action(signal);
    system::raise(signal);
}
