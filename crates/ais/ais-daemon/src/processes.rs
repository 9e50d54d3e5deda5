//! Watches the processes that AMF components have asked the daemon to monitor (`saAmfPmStart`).

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::OwnedFd;

use ais::protocol::components::exits;
use ais_client::processes::stat_field;
use qb::mainloop::{Interest, Loop, Token, exit_fd};
use rustix::process::Pid;

/// Added to a process id to form its token in the main loop.
pub(crate) const TOKENS: u64 = 1 << 62;

/// By process id, a descriptor that becomes readable when the process ends.
#[derive(Default)]
pub(crate) struct Processes(BTreeMap<u32, OwnedFd>);

impl Processes {
    /// Watches exactly these processes. Returns those that have ended already.
    pub fn watch(&mut self, events: &Loop, pids: &BTreeSet<u32>) -> Vec<u32> {
        self.0.retain(|pid, _| pids.contains(pid));
        let mut ended = Vec::new();
        for pid in pids {
            if self.0.contains_key(pid) {
                continue;
            }
            let fd =
                i32::try_from(*pid).ok().and_then(Pid::from_raw).and_then(|it| exit_fd(it).ok());
            let token = Token(TOKENS + u64::from(*pid));
            match fd.filter(|fd| events.add(fd, token, Interest::READ).is_ok()) {
                Some(fd) => drop(self.0.insert(*pid, fd)),
                None => ended.push(*pid),
            }
        }
        ended
    }
}

/// How a process has ended, as bits of [`exits`]. Once its parent has reaped it, that is unknown,
/// and all bits are set.
pub(crate) fn exit_kind(pid: u32) -> u32 {
    // The field of `/proc/PID/stat` with the wait status.
    const EXIT_CODE: usize = 52;
    match stat_field(pid, EXIT_CODE).and_then(|code| code.parse().ok()) {
        None => exits::ANY,
        Some(0) => exits::ZERO,
        Some(status) if libc::WIFEXITED(status) => exits::NON_ZERO,
        Some(_) => exits::ABNORMAL,
    }
}
