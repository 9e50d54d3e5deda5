//! Reads the daemons' CPU time and memory from `/proc`, and detects daemons that exited.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::PathBuf;

use fs_err as fs;

use lab::Lab;

/// Each daemon's process name (the kernel truncates it to 15 characters), and its name in the
/// tables. The engine must come first.
pub(super) const KINDS: [(&str, &str); 10] = [
    ("corosync", "corosync"),
    ("pacemakerd", "pacemakerd"),
    ("pacemaker-based", "based"),
    ("pacemaker-fence", "fenced"),
    ("pacemaker-execd", "execd"),
    ("pacemaker-attrd", "attrd"),
    ("pacemaker-sched", "schedulerd"),
    ("pacemaker-contr", "controld"),
    ("pacemaker-remot", "remoted"),
    ("quorate-worker", "worker"),
];

/// All daemons by process id.
pub(super) struct Daemons(BTreeMap<u32, Daemon>);

#[derive(Clone, Copy)]
struct Daemon {
    host: usize,
    /// Index into [`KINDS`].
    kind: usize,
    /// Processor time so far, in clock ticks.
    ticks: u64,
}

/// Resource usage between two samples.
#[derive(Clone, Default)]
pub(super) struct Cost {
    /// CPU seconds, indexed like [`KINDS`].
    pub(super) seconds: [f64; KINDS.len()],
    /// Daemons that exited while their host stayed up.
    pub(super) lost: usize,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "processor {:.2} s (", self.seconds.iter().sum::<f64>())?;
        for ((_, kind), seconds) in KINDS.iter().zip(self.seconds) {
            write!(f, " {kind} {seconds:.2}")?;
        }
        write!(f, " ), {} daemons lost", self.lost)
    }
}

impl Daemons {
    /// Takes a sample of the daemons of all running hosts.
    pub(super) fn of(lab: &Lab) -> io::Result<Daemons> {
        // Each host has its own PID namespace.
        let pid_namespace = |pid| fs::read_link(format!("/proc/{pid}/ns/pid")).ok();
        let hosts: Vec<(PathBuf, usize)> = (lab.hosts().iter())
            .filter_map(|host| Some((pid_namespace(host.pid()?)?, host.number)))
            .collect();
        let mut processes = BTreeMap::new();
        for entry in fs::read_dir("/proc")?.flatten() {
            let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else {
                continue;
            };
            // It may have ended since it was listed.
            let Ok(text) = fs::read_to_string(entry.path().join("stat")) else { continue };
            processes.extend(Process::parse(&text).map(|process| (pid, process)));
        }
        let mut found = BTreeMap::new();
        for (pid, process) in &processes {
            let Some(kind) = process.kind else { continue };
            // Skip a forked child that has not called exec yet.
            if processes.get(&process.parent).is_some_and(|parent| parent.kind == Some(kind)) {
                continue;
            }
            let Some(pid_namespace) = pid_namespace(*pid) else { continue };
            if let Some((_, host)) = hosts.iter().find(|(of_host, _)| *of_host == pid_namespace) {
                found.insert(*pid, Daemon { host: *host, kind, ticks: process.ticks });
            }
        }
        Ok(Daemons(found))
    }

    pub(super) fn since(&self, before: &Daemons, lab: &Lab) -> Cost {
        let mut cost = Cost::default();
        for (pid, daemon) in &self.0 {
            let earlier = before.0.get(pid).map_or(0, |daemon| daemon.ticks);
            let ticks = daemon.ticks.saturating_sub(earlier);
            cost.seconds[daemon.kind] +=
                ticks as f64 / rustix::param::clock_ticks_per_second() as f64;
        }
        cost.lost = (before.0.iter())
            .filter(|(pid, daemon)| {
                lab.host(daemon.host).pid().is_some() && !self.0.contains_key(pid)
            })
            .count();
        cost
    }

    /// Memory used by a host's engine and by its other daemons, in MB.
    pub(super) fn memory_of(&self, host: usize) -> [(&'static str, f64); 3] {
        let (mut engine, mut others) = (0, 0);
        for (pid, daemon) in self.0.iter().filter(|(_, daemon)| daemon.host == host) {
            let text = fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).unwrap_or_default();
            let kib: u64 = (text.lines().find_map(|line| line.strip_prefix("Pss:")))
                .and_then(|rest| rest.trim().trim_end_matches(" kB").parse().ok())
                .unwrap_or(0);
            *(if daemon.kind == 0 { &mut engine } else { &mut others }) += kib;
        }
        let megabytes = |kib: u64| kib as f64 * 1024.0 / 1e6;
        [
            ("corosync", megabytes(engine)),
            ("Pacemaker's daemons", megabytes(others)),
            ("all", megabytes(engine + others)),
        ]
    }
}

/// The fields of `/proc/PID/stat` that we need.
#[derive(Debug, PartialEq, Eq)]
struct Process {
    /// Index into [`KINDS`]; `None` for other programs.
    kind: Option<usize>,
    parent: u32,
    ticks: u64,
}

impl Process {
    fn parse(stat: &str) -> Option<Process> {
        // The name is in parentheses and may itself contain parentheses.
        let (head, rest) = stat.rsplit_once(')')?;
        let name = head.split_once('(')?.1;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
        Some(Process {
            kind: KINDS.iter().position(|(kind, _)| *kind == name),
            parent: fields.get(1)?.parse().ok()?,
            // `utime` plus `stime`.
            ticks: number(11)? + number(12)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_are_read() {
        let line = "77 (pacemaker-contr) S 70 70 70 0 -1 4194560 1 0 0 0 120 30 5 6 20 0 1 0 9 9 9";
        assert_eq!(Process::parse(line), Some(Process { kind: Some(7), parent: 70, ticks: 150 }));
        let odd = "78 (a (b) c) S 70 70 70 0 -1 4194560 1 0 0 0 1 2 5 6 20 0 1 0 9 9 9";
        assert_eq!(Process::parse(odd), Some(Process { kind: None, parent: 70, ticks: 3 }));
        assert_eq!(Process::parse("79 (cut"), None);
    }
}
