//! Finds the processes of a resource without help from its agent.
//!
//! A daemon has outlived its parent, so it is a child of process 1 or of another reaper above the
//! executor. It belongs to a resource if it has the agent's environment. `su -` and many daemons
//! overwrite that, so a process id from the time of the start also counts. The kernel assigns these
//! in ascending order.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use super::report::{Report, Reporter};
use super::subject::PidFiles;
use crate::builtin::processes::{self, Process};

/// For each search.
const PROCESSES_MAX: usize = 8;
/// A daemon may fork again just after its agent has ended.
const LATER_IDS: u32 = 32;
/// With more ids than this, listing all processes is cheaper than trying each id.
const TRIED_IDS_MAX: u32 = 4096;
/// Resources that were found running share one list of all processes for this time.
const LIST_LIFETIME: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Origin {
    #[default]
    FoundRunning,
    /// The start has created processes with these ids. They may have wrapped around.
    Start { first: u32, last: u32 },
    /// A process has ended, but the resource still runs.
    Successor,
}

impl Origin {
    pub(super) fn start_by(agent: u32) -> Origin {
        let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        match load.split_whitespace().nth(4).and_then(|it| it.parse::<u32>().ok()) {
            Some(last) => Origin::Start { first: agent, last: last.saturating_add(LATER_IDS) },
            None => Origin::Successor,
        }
    }
}

pub(super) struct Search {
    pub resource: String,
    pub files: PidFiles,
    pub origin: Origin,
}

struct Daemon {
    pid: u32,
    /// According to its environment.
    resource: Option<String>,
}

struct Finder {
    reapers: Vec<u32>,
    list: Vec<Daemon>,
    listed_at: Option<Instant>,
}

pub(super) fn serve(searches: &Receiver<Search>, reporter: &Reporter) -> io::Result<()> {
    let mut finder = Finder::new();
    for search in searches {
        let pids = finder.find(&search);
        if !pids.is_empty() {
            reporter.send(Report::Found(search.resource, pids))?;
        }
    }
    Ok(())
}

impl Finder {
    fn new() -> Finder {
        let parent = |pid: &u32| living(*pid).map(|it| it.parent);
        // The children of the executor and of `pacemakerd` are not services.
        let above = std::iter::successors(Some(std::process::id()), parent).skip(2);
        let reapers = above.take_while(|pid| *pid > 1).chain([1]).collect();
        Finder { reapers, list: Vec::new(), listed_at: None }
    }

    fn find(&mut self, Search { resource, files, origin }: &Search) -> Vec<u32> {
        let named = |files: &[PathBuf]| Vec::from_iter(files.iter().filter_map(|it| named_in(it)));
        let configured = named(&files.configured);
        if !configured.is_empty() {
            return configured;
        }
        let mut pids = named(&files.usual);
        let is_ours = |it: &&Daemon| it.resource.as_ref() == Some(resource);
        if let Origin::Start { first, last } = *origin {
            let created = self.created(first, last);
            let unnamed = created.iter().filter(|it| it.resource.is_none());
            pids.extend(created.iter().filter(is_ours).chain(unnamed).map(|it| it.pid));
        } else {
            let is_recent = self.listed_at.is_some_and(|at| at.elapsed() < LIST_LIFETIME);
            if !is_recent || *origin == Origin::Successor {
                self.list = processes::all().filter_map(|it| self.daemon(&it)).collect();
                self.listed_at = Some(Instant::now());
            }
            pids.extend(self.list.iter().filter(is_ours).map(|it| it.pid));
        }
        pids.truncate(PROCESSES_MAX);
        pids
    }

    fn created(&self, first: u32, last: u32) -> Vec<Daemon> {
        let count = last.wrapping_sub(first);
        if count <= TRIED_IDS_MAX {
            let found = (first..=last).filter(|id| is_process(*id)).filter_map(living);
            return found.filter_map(|it| self.daemon(&it)).collect();
        }
        let is_within = |it: &Process| it.pid.unsigned_abs().wrapping_sub(first) <= count;
        processes::all().filter(is_within).filter_map(|it| self.daemon(&it)).collect()
    }

    fn daemon(&self, process: &Process) -> Option<Daemon> {
        if process.is_zombie || !self.reapers.contains(&process.parent) {
            return None;
        }
        let pid = process.pid.unsigned_abs();
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        let environment = String::from_utf8_lossy(&environment);
        let value = |name| environment.split('\0').find_map(|it| it.strip_prefix(name));
        // Otherwise each monitor that leaves a helper behind would cause the next one.
        (value("OCF_RESKEY_CRM_meta_name=") != Some("monitor"))
            .then(|| Daemon { pid, resource: value("OCF_RESOURCE_INSTANCE=").map(str::to_owned) })
    }
}

fn living(pid: u32) -> Option<Process> {
    Process::read(pid.try_into().ok()?).filter(|it| !it.is_zombie)
}

/// False for an unused id, which is the usual case and must be cheap, and for that of a thread.
fn is_process(id: u32) -> bool {
    let pid = i32::try_from(id).ok().and_then(rustix::process::Pid::from_raw);
    pid.is_some_and(|it| rustix::process::test_kill_process(it) != Err(rustix::io::Errno::SRCH))
        && fs::read(format!("/proc/{id}/status"))
            .is_ok_and(|it| String::from_utf8_lossy(&it).contains(&format!("\nTgid:\t{id}\n")))
}

/// The service's user may own the file. Opening a device or a pipe in its place could do harm.
fn named_in(path: &Path) -> Option<u32> {
    fs::symlink_metadata(path).ok().filter(fs::Metadata::is_file)?;
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let mut bytes = Vec::new();
    let file = File::options().read(true).custom_flags(flags).open(path).ok()?;
    file.take(32).read_to_end(&mut bytes).ok()?;
    let pid = String::from_utf8_lossy(&bytes).split_whitespace().next()?.parse().ok()?;
    living(pid).map(|_| pid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pid_file_counts_only_if_it_names_a_process() {
        let folder = tempfile::tempdir().unwrap();
        let (file, own) = (folder.path().join("pid"), std::process::id());
        for text in ["", "0", "-1", "x", "4294967295", "99999999"] {
            fs::write(&file, text).unwrap();
            assert_eq!(named_in(&file), None, "{text}");
        }
        fs::write(&file, format!(" {own}\n/var/lib/postgresql\n")).unwrap();
        assert_eq!(named_in(&file), Some(own));
        let link = folder.path().join("link");
        std::os::unix::fs::symlink(&file, &link).unwrap();
        assert_eq!((named_in(&link), named_in(folder.path())), (None, None));
    }
}
