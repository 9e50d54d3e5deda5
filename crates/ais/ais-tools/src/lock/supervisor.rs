//! The process that holds the lock while the command or any of its descendants runs.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::Instant;

use ais_client::{Error, Held};
use base::CrmExit;
use base::log::Priority;
use base::options::Parsed;
use qb::log::{Config, Targets};
use qb::mainloop::Signals;
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{FdFlags, fcntl_setfd, retry_on_intr};
use rustix::net::SendFlags;
use rustix::process::{Signal, WaitStatus, set_parent_process_death_signal, setsid};
use serde_json::Value;

use super::acquire::{ANSWER_TIME, Admission, acquire};
use super::descendants::{Descendants, KILL_DELAY};
use super::{COMMAND, Job, mode_name, system};
use crate::arguments::{self, bytes, os_string};
use crate::deadline::within;
use crate::failure::Failure;
use crate::output::{object, print_line};

/// The name of the internal command and of its process. It lacks "quorate", so that the supervisor
/// outlasts a `pkill quorate`.
pub(crate) const NAME: &str = "lock-supervisor";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Message {
    /// To the front, which answers with `Start` once it catches signals.
    Granted,
    Start,
    /// To the supervisor: a signal for the command. To the front: the command has died of it.
    Signal(i32),
    /// To the front: the command's exit status.
    Exited(i32),
}

/// The connection between the front and the supervisor.
pub(super) struct Link(pub UnixStream);

impl Link {
    pub fn send(&self, message: Message) {
        // Signal numbers and exit statuses fit into a byte.
        let bytes = match message {
            Message::Granted => [0, 0],
            Message::Start => [1, 0],
            Message::Signal(signal) => [2, signal as u8],
            Message::Exited(status) => [3, status as u8],
        };
        // If the other process has ended, `receive` reports that.
        let _ = retry_on_intr(|| rustix::net::send(&self.0, &bytes, SendFlags::NOSIGNAL));
    }

    /// Waits for a message. Returns `None` once the other process has ended.
    pub fn receive(&self) -> Option<Message> {
        let mut bytes = [0; 2];
        (&self.0).read_exact(&mut bytes).ok()?;
        Some(match bytes {
            [0, _] => Message::Granted,
            [1, _] => Message::Start,
            [2, signal] => Message::Signal(signal.into()),
            [_, status] => Message::Exited(status.into()),
        })
    }
}

/// Waits until one of the descriptors is readable or closed. Returns that for each.
pub(super) fn wait_for_input<const N: usize>(fds: [BorrowedFd<'_>; N]) -> io::Result<[bool; N]> {
    let mut fds = fds.map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN));
    retry_on_intr(|| poll(&mut fds, None))?;
    Ok(fds.map(|fd| !fd.revents().is_empty()))
}

/// The arguments are the descriptor of the link, and those of `quorate lock`.
pub(crate) fn main(args: &[String]) -> i32 {
    let words = arguments::words(args);
    let (link, words) =
        words.split_first().map_or((None, &[][..]), |(fd, rest)| (fd.parse().ok(), rest));
    COMMAND.run(words, |parsed| {
        let job = Job::new(parsed)?;
        let mut inherited =
            system::take_inherited().map_err(|error| job.cannot_supervise(&error))?;
        let link = inherited.extract_if(.., |fd| Some(fd.as_raw_fd()) == link).next();
        let link =
            link.ok_or_else(|| Failure::usage(format!("{NAME} is internal to `quorate lock`")))?;
        run(parsed, &job, Link(link.into()), inherited)
    })
}

fn run(parsed: &Parsed, job: &Job, link: Link, inherited: Vec<OwnedFd>) -> Result<i32, Failure> {
    let failed = |error: io::Error| job.cannot_supervise(&error);
    let system = |error: rustix::io::Errno| failed(error.into());
    let verbose = |text: String| parsed.has("verbose").then(|| COMMAND.warn(&text));
    rustix::thread::set_name(c"lock-supervisor").map_err(system)?;
    fcntl_setfd(&link.0, FdFlags::CLOEXEC).map_err(system)?;

    // The request ends with the front, but a running command does not.
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(system)?;
    let start = Instant::now();
    let Admission::Granted(locks, held) = acquire(job)? else {
        verbose(format!("skipped: a command has started under `{}` in this period", job.name));
        return Ok(job.conflict_status.unwrap_or(0).into());
    };
    set_parent_process_death_signal(None).map_err(system)?;
    verbose(format!("getting the lock took {:.3} s", start.elapsed().as_secs_f64()));
    if parsed.has("json") {
        let mut members =
            object(&[("name", &bytes(&job.name)), ("mode", mode_name(job.mode).as_bytes())]);
        members.insert("token".into(), held.token().into());
        print_line(Value::from(members))?;
    }

    let mask = system::Mask::current();
    let signals = Signals::new(&system::catchable()).map_err(failed)?;
    let mut descendants = Descendants::adopt_orphans().map_err(failed)?;
    link.send(Message::Granted);
    if link.receive() != Some(Message::Start) {
        return Ok(CrmExit::Error.code());
    }
    // Either process may have been suspended since the grant.
    held.check().map_err(|error| lost(job, error, &format!("{} was not started", job.program)))?;
    let is_for_descendants = !parsed.has("close");
    if is_for_descendants {
        // With the connection, the descendants keep the lock even if this process is killed.
        fcntl_setfd(locks.connection().socket(), FdFlags::empty()).map_err(system)?;
    }
    let command = spawn(job, &held, mask)?;
    descendants.watch(command);
    // The command stays in the process group of the front, where the terminal reaches it. This
    // process must outlast a signal to that group. The call fails only for a group's leader.
    let _ = setsid();
    drop(inherited);
    Supervisor { job, link: Some(link), signals, descendants, command, is_for_descendants }
        .run(held)
}

fn spawn(job: &Job, held: &Held, mask: system::Mask) -> Result<u32, Failure> {
    let mut command = Command::new(os_string(&job.program));
    command.args(job.arguments.iter().map(|word| os_string(word)));
    system::prepare(command.env("QUORATE_LOCK_TOKEN", held.token().to_string()), mask);
    command.spawn().map(|child| child.id()).map_err(|error| Failure {
        // The exit statuses that a shell uses.
        status: if error.kind() == ErrorKind::NotFound { 127 } else { 126 },
        message: format!("cannot run {}: {}", job.program, base::text::strerror(&error)),
    })
}

fn lost(job: &Job, error: Error, result: &str) -> Failure {
    let why = match error {
        Error::NotExist => "the other nodes released it while this node was cut off".to_owned(),
        Error::TryAgain => "this node has no quorum".to_owned(),
        other => other.to_string(),
    };
    Failure::new(CrmExit::Expired, format!("lost the lock `{}`: {why}. {result}", job.name))
}

struct Supervisor<'a> {
    job: &'a Job,
    /// `None` once the front has ended or has the command's status.
    link: Option<Link>,
    signals: Signals,
    descendants: Descendants,
    command: u32,
    /// Whether the lock outlasts the command while descendants run.
    is_for_descendants: bool,
}

impl Supervisor<'_> {
    fn run(mut self, held: Held) -> Result<i32, Failure> {
        let Err(failure) = self.supervise(&held) else {
            // Release the lock first, so that it is free when `quorate lock` returns. If the daemon
            // does not answer, the end of the connection releases it.
            let _ = within(Some(ANSWER_TIME), move || drop(held));
            self.descendants.status().into_iter().for_each(|status| self.report(status));
            return Ok(CrmExit::Ok.code());
        };
        // An explicit release could wait for the daemon, and must not happen if processes remain.
        std::mem::forget(held);
        if self.link.is_none() {
            let targets = Targets { stderr: None, syslog: Some(Priority::Error), file: None };
            qb::log::install(Config { ident: NAME.to_owned(), targets, ..Config::corosync() });
            let text = base::text::from_bytes(&bytes(&failure.message)).into_owned();
            base::log!(Priority::Error, sub: "AIS", "{text}");
        }
        Err(failure)
    }

    /// Returns once the lock is no longer needed. On a failure it has stopped the descendants.
    fn supervise(&mut self, held: &Held) -> Result<(), Failure> {
        let mut is_detached = false;
        loop {
            let has_descendants = self.descendants.reap();
            if let Some(status) = self.descendants.status() {
                if !has_descendants || !self.is_for_descendants {
                    return Ok(());
                } else if !std::mem::replace(&mut is_detached, true) {
                    detach();
                    self.report(status);
                }
            }
            if let Err(error) = held.check() {
                let result = self.descendants.stop(&self.job.program, KILL_DELAY);
                return Err(lost(self.job, error, &result));
            } else if let Err(error) = self.handle_input(held) {
                self.descendants.stop(&self.job.program, KILL_DELAY);
                return Err(self.job.cannot_supervise(&error));
            }
        }
    }

    fn handle_input(&mut self, held: &Held) -> io::Result<()> {
        let link = self.link.as_ref().map_or(held.fd(), |link| link.0.as_fd());
        let [has_message, ..] = wait_for_input([link, self.signals.as_fd(), held.fd()])?;
        while let Some((signal, _)) = self.signals.read() {
            if signal == libc::SIGTERM {
                self.descendants.terminate();
            }
        }
        match self.link.as_ref().filter(|_| has_message).map(Link::receive) {
            // The link ends when the command is reaped, so the pid is still that of the command.
            Some(Some(Message::Signal(signal))) => system::send(self.command, signal),
            Some(None) => self.link = None,
            Some(Some(_)) | None => {}
        }
        Ok(())
    }

    /// Passes the command's status to the front, which then exits.
    fn report(&mut self, status: WaitStatus) {
        let exited = Message::Exited(status.exit_status().unwrap_or(CrmExit::Error.code()));
        let message = status.terminating_signal().map_or(exited, Message::Signal);
        self.link.take().into_iter().for_each(|link| link.send(message));
    }
}

/// Gives up the caller's pipes and folder, so that only the descendants keep them in use.
fn detach() {
    // If one of these fails, the caller only waits longer.
    let _ = std::env::set_current_dir("/");
    if let Ok(null) = File::options().read(true).write(true).open("/dev/null") {
        use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout};
        let _ = [dup2_stdin(&null), dup2_stdout(&null), dup2_stderr(&null)];
    }
}
