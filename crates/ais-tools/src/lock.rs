//! `quorate lock`: runs a command while holding a cluster-wide lock.

use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use ais_client::connection::wait_readable;
use ais_client::processes::process_tree;
use ais_client::{Error, Held, Locks, Wait};
use base::CrmExit;
use base::options::{self, Parsed, UsageError, flag, value};
use base::os_error::with_remedy;
use qb::mainloop::{ChildExit, ChildWatch, Interest, Loop, Signals, Token};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Pid, Signal, kill_process};

use crate::command::{Command, HELP, span};
use crate::failure::Failure;

pub(crate) const COMMAND: Command = Command {
    name: "lock",
    about: "run a command while holding a cluster-wide lock",
    usage: &["quorate lock [OPTIONS] NAME COMMAND [ARGUMENT...]"],
    subcommands: &[],
    description: "\
Waits for the lock NAME, runs the command, releases the lock, and exits with the command's status.
QUORATE_LOCK_TOKEN in the command's environment is a number that rises with each grant.

If this node loses quorum or quorate-ais ends, the command and its descendants get SIGTERM, and
SIGKILL 0.5 s later. If this node is cut off, other nodes get the lock only after it is fenced. That
needs stonith-enabled=true, and pacemaker running on this node and on one of those nodes.",
    options: &[
        flag("shared", 's', "", "take a shared lock, which excludes only exclusive ones"),
        flag("no-wait", 'n', "", "fail if the lock is not free"),
        value(
            "timeout",
            'w',
            "TIME",
            "",
            "fail if the lock is not granted in this time, such as 30s",
        ),
        flag("json", ' ', "", "print the name, mode and token as JSON before the command runs"),
        HELP,
    ],
    own_statuses: &[
        (CrmExit::Tempfail, "the lock is not free (--no-wait)"),
        (CrmExit::Expired, "the lock was lost, and the command was stopped"),
        (CrmExit::Timeout, "the lock was not granted in time"),
    ],
};

/// The time between SIGTERM and SIGKILL. It must be less than the 1 s after which the other nodes
/// release the locks of a lost daemon, so that the command has ended by then.
const KILL_DELAY: Duration = Duration::from_millis(500);

/// Parses options only up to COMMAND, the program to run. The remaining words are its arguments.
fn parse(words: &[String]) -> Result<Parsed, UsageError> {
    for end in 1..words.len() {
        if let Ok(mut parsed) = options::parse(COMMAND.options, &words[..end])
            && parsed.rest.len() == 2
        {
            parsed.rest.extend_from_slice(&words[end..]);
            return Ok(parsed);
        }
    }
    options::parse(COMMAND.options, words)
}

pub(crate) fn main(args: &[String]) -> i32 {
    COMMAND.run(parse(&args[1..]), run)
}

fn run(parsed: &Parsed) -> Result<i32, Failure> {
    let [name, program, arguments @ ..] = &parsed.rest[..] else {
        return Err(Failure::usage("expected the name of a lock and a command"));
    };
    let wait = match (parsed.has("no-wait"), span(parsed, "timeout")?) {
        (true, Some(_)) => {
            return Err(Failure::usage("--no-wait cannot be combined with --timeout"));
        }
        (true, None) => Wait::Never,
        (false, timeout) => timeout.map_or(Wait::Indefinitely, Wait::For),
    };
    let (locks, is_shared) = (Locks::connect()?, parsed.has("shared"));
    let held = if is_shared { locks.shared(name, wait) } else { locks.exclusive(name, wait) };
    let held = held.map_err(|error| match error {
        Error::Busy => Failure::new(
            CrmExit::Tempfail,
            format!("the lock `{name}` is not free. Omit --no-wait to wait for it"),
        ),
        Error::Timeout => Failure::new(
            CrmExit::Timeout,
            format!(
                "the lock `{name}` was not granted in time. Another client may hold it, or a lost \
                 node may not be fenced yet. Raise --timeout to wait longer"
            ),
        ),
        other => other.into(),
    })?;
    if parsed.has("json") {
        let mode = if is_shared { "shared" } else { "exclusive" };
        println!("{}", serde_json::json!({ "name": name, "mode": mode, "token": held.token() }));
    }
    let system = |error: io::Error| {
        Failure::new(CrmExit::Oserr, format!("cannot supervise {program}: {}", with_remedy(&error)))
    };
    // The command inherits the connection, so the lock outlasts a SIGKILL to this process.
    fcntl_setfd(locks.connection().socket(), FdFlags::empty())
        .map_err(|error| system(error.into()))?;
    let mut command = std::process::Command::new(program);
    let child = command.args(arguments).env("QUORATE_LOCK_TOKEN", held.token().to_string()).spawn();
    let child = child.map_err(|error| Failure {
        // The exit statuses that a shell uses.
        status: if error.kind() == ErrorKind::NotFound { 127 } else { 126 },
        message: format!("cannot run {program}: {}", base::text::strerror(&error)),
    })?;
    supervise(child.id(), &held).map_err(system)?.map_err(|error| {
        let why = match error {
            Error::NotExist => "the other nodes released it while this node was cut off".to_owned(),
            Error::TryAgain => "this node has no quorum".to_owned(),
            other => other.to_string(),
        };
        Failure::new(
            CrmExit::Expired,
            format!("lost the lock `{name}`: {why}. {program} was stopped"),
        )
    })
}

/// Waits for the command. Returns its status, or why it was stopped.
fn supervise(pid: u32, held: &Held) -> io::Result<Result<i32, Error>> {
    // The command was started first, so that it does not inherit blocked signals.
    let signals = Signals::new(&[libc::SIGTERM, libc::SIGINT, libc::SIGHUP, libc::SIGQUIT])?;
    let (child, events) = (ChildWatch::new(pid)?, Loop::new()?);
    for fd in [signals.as_fd(), child.as_fd(), held.fd()] {
        events.add(fd, Token(0), Interest::READ)?;
    }
    loop {
        match child.try_reap()? {
            Some(ChildExit::Code(code)) => return Ok(Ok(code)),
            Some(ChildExit::Signal(signal)) => return Ok(Ok(128 + signal)),
            None => {}
        }
        if let Err(error) = held.check() {
            stop(&child);
            return Ok(Err(error));
        }
        // Forward signals, except those with the sender pid 0: they come from the terminal, which
        // sends them to the command, too.
        if let Some((signal, 1..)) = signals.read()
            && let Some(signal) = Signal::from_named_raw(signal)
        {
            child.kill(signal)?;
        }
        events.wait(None, &mut Vec::new())?;
    }
}

fn stop(child: &ChildWatch) {
    let send = |pids: &[u32], signal| {
        for pid in pids.iter().filter_map(|pid| Pid::from_raw(i32::try_from(*pid).ok()?)) {
            // It may have ended already.
            let _ = kill_process(pid, signal);
        }
    };
    let (pids, deadline) = (process_tree(child.pid(), usize::MAX), Instant::now() + KILL_DELAY);
    send(&pids, Signal::TERM);
    // Only the command's own exit can be watched, so descendants always get the whole delay.
    if pids.len() > 1 || wait_readable(child.as_fd(), Some(deadline)).is_err() {
        std::thread::sleep(deadline.saturating_duration_since(Instant::now()));
    }
    send(&[pids, process_tree(child.pid(), usize::MAX)].concat(), Signal::KILL);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_after_the_commands_name_belong_to_the_command() {
        for line in ["-w 3 a ls -l --json", "a -w 3 ls -l --json", "-w 3 a -- ls -l --json"] {
            let parsed = parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>()).unwrap();
            assert_eq!(parsed.rest, ["a", "ls", "-l", "--json"], "{line}");
            assert_eq!((parsed.value("timeout"), parsed.has("json")), (Some("3"), false), "{line}");
        }
    }
}
