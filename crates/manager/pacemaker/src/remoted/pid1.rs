//! Acts as PID 1 of a container: reaps orphans and forwards signals. The daemon runs as a child.
//!
//! Source: `spec/pacemaker-cluster.md` §17.4; Pacemaker's documentation of `PCMK_remote_pid1`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use base::paths::{CONTAINER_VARIABLES as VARIABLES, PACEMAKER_LOGS as LOGS};
use qb::mainloop::{Interest, Loop, Signals, Token};
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};

/// Size limit for the environment file.
const FILE_MAX: usize = 1 << 20;

/// Which tasks of PID 1 this process performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pid1Tasks {
    /// Load the container's environment file.
    pub variables: bool,
    /// Run the daemon as a child, and reap orphans.
    pub parent: bool,
}

impl Pid1Tasks {
    /// PID 1 performs all tasks. For any other process, `PCMK_remote_pid1` selects them.
    pub fn of(pid: u32, wanted: Option<&str>) -> Pid1Tasks {
        match (pid, wanted.unwrap_or_default().trim()) {
            (1, _) | (_, "full") => Pid1Tasks { variables: true, parent: true },
            (_, "vars") => Pid1Tasks { variables: true, parent: false },
            _ => Pid1Tasks { variables: false, parent: false },
        }
    }
}

/// Parses `NAME=VALUE` lines. Values may be quoted. Comments and lines without a name are skipped.
pub fn variables(text: &str) -> BTreeMap<String, String> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let read = |line: &str| {
        let line = line.trim();
        let line = line.strip_prefix("export ").unwrap_or(line);
        let (name, value) = line.split_once('=')?;
        let (name, value) = (name.trim(), value.trim());
        let is_name = !name.is_empty()
            && !name.starts_with(|c: char| c.is_ascii_digit())
            && name.chars().all(|c| c == '_' || c.is_ascii_alphanumeric());
        let quoted = ['"', '\''].into_iter().find_map(|quote| {
            value.strip_prefix(quote)?.split_once(quote).map(|(inside, _)| inside)
        });
        (is_name && !value.contains('\0'))
            .then(|| (name.to_owned(), quoted.unwrap_or(value).to_owned()))
    };
    text.lines().filter_map(read).collect()
}

/// Loads the environment file, if it exists.
fn variables_of_host() -> BTreeMap<String, String> {
    match std::fs::read(&VARIABLES) {
        Ok(bytes) if bytes.len() <= FILE_MAX => variables(&String::from_utf8_lossy(&bytes)),
        Ok(_) => {
            eprintln!("{VARIABLES} is ignored because it is larger than 1 MiB");
            BTreeMap::new()
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
        Err(error) => {
            eprintln!("Cannot read {VARIABLES}: {error}; continuing without its variables");
            BTreeMap::new()
        }
    }
}

/// Performs the tasks of PID 1. Returns the status to exit with, or `None` if this process should
/// continue as the daemon. Call before any thread is started.
pub fn serve(args: &[String]) -> Option<i32> {
    let wanted = std::env::var("PCMK_remote_pid1").ok();
    let tasks = Pid1Tasks::of(std::process::id(), wanted.as_deref());
    if !tasks.variables {
        return None;
    }
    let name = args.first().map_or_else(|| "pacemaker-remoted".into(), OsString::from);
    let mut daemon = base::program::command(name);
    daemon.args(args.iter().skip(1)).envs(variables_of_host());
    // Keeps the new process from repeating these tasks.
    daemon.env("PCMK_remote_pid1", "default");
    if !tasks.parent {
        let error = daemon.exec();
        eprintln!(
            "pacemaker-remoted cannot re-execute itself to apply {VARIABLES}: {error}. Check that \
             /proc is mounted"
        );
        // 71 is `CrmExit::Oserr`.
        return Some(71);
    }
    Some(match supervise(daemon) {
        Ok(status) => status,
        Err(error) => {
            eprintln!(
                "pacemaker-remoted, acting as PID 1, cannot run the daemon as its child: {error}. \
                 Check that /proc is mounted"
            );
            71
        }
    })
}

/// Runs the daemon as a child and returns its exit status.
fn supervise(mut daemon: Command) -> io::Result<i32> {
    // In a bundle, an empty host directory is mounted over `/var/log`.
    if let Err(error) = std::fs::create_dir_all(&LOGS) {
        eprintln!("Cannot create the log directory {LOGS}: {error}; continuing without it");
    }
    let signals = Signals::new(&[libc::SIGCHLD, libc::SIGTERM, libc::SIGINT])?;
    let lp = Loop::new()?;
    lp.add(&signals, Token(0), Interest::READ)?;
    let child = daemon.spawn()?;
    let daemon = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
    let mut events = Vec::new();
    loop {
        lp.wait(None, &mut events)?;
        while let Some((signal, _)) = signals.read() {
            if let (libc::SIGTERM | libc::SIGINT, Some(daemon)) = (signal, daemon) {
                // Keep running until the daemon has completed its shutdown handshake.
                let _ = kill_process(daemon, Signal::TERM);
            }
        }
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            if Some(pid) == daemon {
                let killed = || status.terminating_signal().map_or(1, |signal| 128 + signal);
                return Ok(status.exit_status().unwrap_or_else(killed));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_depend_on_pid_and_environment() {
        let tasks = |pid, wanted| {
            let Pid1Tasks { variables, parent } = Pid1Tasks::of(pid, wanted);
            (variables, parent)
        };
        assert_eq!(tasks(1, None), (true, true));
        assert_eq!(tasks(1, Some("default")), (true, true));
        assert_eq!(tasks(7, None), (false, false));
        assert_eq!(tasks(7, Some("full")), (true, true));
        assert_eq!(tasks(7, Some("vars")), (true, false));
        assert_eq!(tasks(7, Some("odd")), (false, false));
    }

    #[test]
    fn the_environment_file_is_parsed_leniently() {
        let text = "\u{feff}# comment\r\nPCMK_debug=yes\r\n  A = b c \nB='x # y' # said\nC=\"\"\n\
                    1X=no\n=no\nexport D=\"1\"\nnothing\nE=a=b\nF=\"open";
        let found = variables(text);
        let found: Vec<(&str, &str)> =
            found.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let wanted =
            [("A", "b c"), ("B", "x # y"), ("C", ""), ("D", "1"), ("E", "a=b"), ("F", "\"open")];
        assert_eq!(found[..6], wanted);
        assert_eq!(found[6..], [("PCMK_debug", "yes")]);
    }
}
