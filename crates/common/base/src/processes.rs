//! Finds and kills the processes of a simulated host, to imitate a power failure. Such a host is a
//! set of processes with the same `QUORATE_ROOT` in their environment; see [`paths`].

use std::ffi::OsStr;
use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use crate::paths;

/// The content of `/proc/PID/comm` for corosync. It is killed first: without the ring, no other
/// process can send a last message to the cluster.
const COROSYNC: &[u8] = b"corosync\n";

/// The process ids of the host with this root directory, corosync first.
pub fn of(root: &Path) -> Vec<u32> {
    let own = [paths::ROOT_VARIABLE.as_bytes(), b"=", root.as_os_str().as_bytes()].concat();
    let mut found: Vec<u32> = fs::read_dir("/proc")
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(|pid| has_variable(*pid, &own))
        .collect();
    found.sort_by_key(|pid| {
        (fs::read(format!("/proc/{pid}/comm")).ok().as_deref() != Some(COROSYNC), *pid)
    });
    found
}

/// Whether a process has this `NAME=VALUE` in its environment. False if it has exited.
fn has_variable(pid: u32, variable: &[u8]) -> bool {
    let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
    environment.split(|byte| *byte == 0).any(|entry| entry == variable)
}

/// Kills all processes of the host whose root folder is `root`. If the calling process is among
/// them, it is killed last.
pub fn kill(root: &Path) {
    // The processes end one by one, but a host without power cannot report its engine's death.
    if let Ok(report) = paths::DEATH_REPORT.path().strip_prefix(paths::root()) {
        let _ = fs::remove_file(root.join(report.strip_prefix("/").unwrap_or(report)));
    }
    let own = std::process::id();
    loop {
        let all = of(root);
        // A process may have started another one since the list was made.
        let killed = all.iter().filter(|pid| **pid != own && kill_one(**pid, root)).count();
        if killed == 0 {
            if all.contains(&own) {
                kill_one(own, root);
            }
            return;
        }
    }
}

fn kill_one(pid: u32, root: &Path) -> bool {
    let Some(process) = open_pidfd(pid) else { return false };
    // The pid may have been reused before the pidfd was opened.
    let own = [paths::ROOT_VARIABLE.as_bytes(), b"=", root.as_os_str().as_bytes()].concat();
    has_variable(pid, &own) && pidfd_send_signal(&process, Signal::KILL).is_ok()
}

fn open_pidfd(pid: u32) -> Option<OwnedFd> {
    pidfd_open(Pid::from_raw(i32::try_from(pid).ok()?)?, PidfdFlags::empty()).ok()
}

/// Simulates powering off this host. Does nothing unless the root is relocated.
pub fn power_off() {
    if paths::is_relocated() {
        kill(Path::new(OsStr::new(paths::root())));
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn only_processes_of_the_host_are_killed() {
        let start = |root: &str| {
            let mut shell = Command::new("/bin/sh");
            // The child of the shell belongs to the host, too.
            shell.args(["-c", "sleep 60; :"]).env(paths::ROOT_VARIABLE, root).stdin(Stdio::null());
            shell.spawn().unwrap()
        };
        let name = |n: u32| format!("/no/such/host-{}-{n}", std::process::id());
        let (mut one, mut other) = (start(&name(1)), start(&name(11)));
        let root = name(1);
        while of(Path::new(&root)).len() < 2 {
            std::thread::yield_now();
        }
        kill(Path::new(&root));
        assert!(!one.wait().unwrap().success());
        assert_eq!(of(Path::new(&root)), []);
        assert!(other.try_wait().unwrap().is_none());
        kill(Path::new(&name(11)));
        other.wait().unwrap();
    }
}
