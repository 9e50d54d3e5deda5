//! The descendants of this process. It is their *subreaper*: a process whose parent ends becomes a
//! child of this one, so none of them can leave the tree.

use std::io;
use std::time::{Duration, Instant};

use ais_client::processes::process_tree;
use rustix::io::Errno;
use rustix::process::{WaitOptions, WaitStatus, getpid, set_child_subreaper, wait};

use super::system;

/// The time between SIGTERM and SIGKILL. It must be less than the 1 s after which the other nodes
/// release the locks of a lost daemon, so that the command has ended by then.
pub(super) const KILL_DELAY: Duration = Duration::from_millis(500);
/// How long SIGKILL is repeated. A process of another user, or one that waits for a disk, outlasts it.
const KILL_TIME: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(10);

pub(super) struct Descendants {
    /// The children that this process has inherited through `exec`. They are not part of the job.
    foreign: Vec<u32>,
    /// The child whose status is kept.
    watched: Option<(u32, Option<WaitStatus>)>,
}

impl Descendants {
    pub fn adopt_orphans() -> io::Result<Descendants> {
        system::restore_default_action(libc::SIGCHLD);
        set_child_subreaper(Some(getpid()))?;
        let mut descendants = Descendants { foreign: Vec::new(), watched: None };
        if descendants.reap() {
            descendants.foreign = descendants.list();
        }
        Ok(descendants)
    }

    pub fn watch(&mut self, child: u32) {
        self.watched = Some((child, None));
    }

    /// The status of the watched child, once [`Self::reap`] has collected it.
    pub fn status(&self) -> Option<WaitStatus> {
        self.watched?.1
    }

    /// Collects the children that have ended. Returns whether any remain.
    pub fn reap(&mut self) -> bool {
        loop {
            match wait(WaitOptions::NOHANG) {
                Ok(Some((pid, status))) => {
                    if let Some((child, kept @ None)) = &mut self.watched
                        && pid.as_raw_pid().unsigned_abs() == *child
                    {
                        *kept = Some(status);
                    }
                }
                other => return !matches!(other, Err(Errno::CHILD)),
            }
        }
    }

    fn list(&self) -> Vec<u32> {
        let own = std::process::id();
        let foreign = self.foreign.iter().flat_map(|pid| process_tree(*pid, usize::MAX));
        let foreign: Vec<u32> = foreign.chain([own]).collect();
        process_tree(own, usize::MAX).into_iter().filter(|pid| !foreign.contains(pid)).collect()
    }

    pub fn terminate(&self) {
        for pid in self.list() {
            // A suspended process handles SIGTERM only when it continues.
            [libc::SIGTERM, libc::SIGCONT].into_iter().for_each(|signal| system::send(pid, signal));
        }
    }

    /// Sends SIGTERM, and SIGKILL after `delay`. Returns a sentence on the result.
    pub fn stop(&mut self, program: &str, delay: Duration) -> String {
        let start = Instant::now();
        self.terminate();
        while self.reap() && start.elapsed() < delay {
            std::thread::sleep(POLL);
        }
        // A process can fork between the listing and the signal.
        while self.reap() {
            let pids = self.list();
            if pids.is_empty() && !self.foreign.is_empty() {
                break;
            } else if start.elapsed() > KILL_TIME {
                let pids: Vec<String> = pids.iter().map(|pid| format!(" {pid}")).collect();
                let pids = pids.concat();
                return format!(
                    "Processes of {program} still run without the lock; stop them:{pids}"
                );
            }
            pids.into_iter().for_each(|pid| system::send(pid, libc::SIGKILL));
            std::thread::sleep(POLL);
        }
        format!("{program} was stopped")
    }
}
