//! Reads the processes and logs of the hosts from outside. This needs no daemon to answer.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Seek, SeekFrom};
use std::path::PathBuf;

use lab::Lab;
use rustix::process::{Pid, Signal, kill_process};

use super::facts::{Event, Facts, Instance, Ring};
use super::plan::{Daemon, Nodes};

pub(super) const PACEMAKER_LOG: &str = "var/log/pacemaker/pacemaker.log";

/// The file on a host's disk with the output of one of the [`Daemon::UNITS`].
pub(super) fn log_of(daemon: Daemon) -> String {
    format!("var/log/cluster/{daemon:?}.out").to_lowercase()
}

pub(super) struct Process {
    pub host: usize,
    pid: i32,
    /// Without the program's folder.
    command: String,
}

impl Process {
    pub(super) fn is(&self, daemon: Daemon) -> bool {
        self.runs(daemon.command())
    }

    pub(super) fn runs(&self, command: &str) -> bool {
        self.command.starts_with(command)
    }

    pub(super) fn instance(&self) -> Option<Instance> {
        let service = self.command.strip_prefix("tail -f /run/process-")?.chars().next()?;
        Some(Instance { service, node: self.host, pid: self.pid })
    }

    pub(super) fn signal(&self, signal: Signal) {
        // It may have ended meanwhile.
        _ = Pid::from_raw(self.pid).map(|pid| kill_process(pid, signal));
    }
}

/// The processes of all hosts.
pub(super) fn processes(lab: &Lab) -> std::io::Result<Vec<Process>> {
    processes_of(lab.hosts().iter().filter_map(|it| Some((it.number, it.pid()?))))
}

/// Takes the number and the first process of each host.
pub(super) fn processes_of(
    hosts: impl Iterator<Item = (usize, u32)>,
) -> std::io::Result<Vec<Process>> {
    let namespace = |pid: i64| fs::read_link(format!("/proc/{pid}/ns/pid")).ok();
    let hosts = hosts.filter_map(|(number, init)| Some((namespace(init.into())?, number)));
    let hosts: BTreeMap<PathBuf, usize> = hosts.collect();
    // The list is complete before any process is read, so a service that moves is not seen twice.
    let entries = fs_err::read_dir("/proc")?;
    let pids: Vec<i32> =
        entries.filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok()).collect();
    let read = |pid: i32| {
        let host = *hosts.get(&namespace(pid.into())?)?;
        let line = fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
        // It is empty during an `exec`. Such a process must still resume after a pause.
        let (path, args) = line.split_once('\0').unwrap_or_default();
        let command = format!("{} {}", path.rsplit('/').next()?, args.replace('\0', " "));
        Some(Process { host, pid, command })
    };
    Ok(pids.into_iter().filter_map(read).collect())
}

#[derive(Default)]
pub(super) struct Logs {
    offsets: BTreeMap<PathBuf, u64>,
    /// An engine logs a change of quorum before the members.
    quorate: Nodes,
    ring_count: usize,
}

impl Logs {
    /// Reads the new lines of all logs. Updates the rings, and returns the ends of daemons.
    pub(super) fn read(&mut self, lab: &Lab, facts: &mut Facts) -> Vec<Event> {
        let mut events = Vec::new();
        for (host, disk) in lab.hosts().iter().map(|it| (it.number, it.disk())) {
            for daemon in Daemon::UNITS {
                for line in self.new_lines(disk.join(log_of(daemon))).lines() {
                    events.extend(self.parse_output(facts, host, daemon, line));
                }
            }
            let text = self.new_lines(disk.join(PACEMAKER_LOG));
            events.extend(text.lines().filter_map(|line| parse_child_exit(host, line)));
            if !facts.hosts.contains_key(&host) {
                self.forget_ring(facts, host);
            }
        }
        events
    }

    fn parse_output(
        &mut self,
        facts: &mut Facts,
        host: usize,
        daemon: Daemon,
        line: &str,
    ) -> Option<Event> {
        if line.contains("panicked at") {
            return Some(Event::Panicked { host, line: line.to_owned() });
        } else if let Some(status) = number_after(line, "unit: exit status ") {
            if daemon == Daemon::Engine {
                self.forget_ring(facts, host);
            }
            return Some(Event::Exited { host, daemon, status });
        } else if line.contains("within the primary component") {
            self.quorate.insert(host);
        } else if line.contains("within the non-primary component") {
            self.quorate.remove(&host);
        } else if let Some((_, list)) = line.split_once("[QUORUM] Members[") {
            let members = list.split(' ').filter_map(|word| word.parse().ok()).collect();
            self.ring_count += 1;
            let is_quorate = self.quorate.contains(&host);
            facts.rings.insert(host, Ring { members, is_quorate, serial: self.ring_count });
        }
        None
    }

    fn forget_ring(&mut self, facts: &mut Facts, host: usize) {
        self.quorate.remove(&host);
        facts.rings.remove(&host);
    }

    /// The whole lines that were added to a file, which need not exist yet.
    fn new_lines(&mut self, path: PathBuf) -> String {
        let (file, mut bytes) = (fs::File::open(&path), Vec::new());
        let offset = self.offsets.entry(path).or_default();
        _ = file.and_then(|mut file| {
            file.seek(SeekFrom::Start(*offset))?;
            file.read_to_end(&mut bytes)
        });
        bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
        *offset += bytes.len() as u64;
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// Parses what `pacemakerd` logs about a daemon that has failed.
fn parse_child_exit(host: usize, line: &str) -> Option<Event> {
    let status = number_after(line, "] exited with status ")
        .or_else(|| number_after(line, "] terminated with signal ")?.checked_add(128))?;
    let (name, _) = line.rsplit_once('[')?;
    let daemon = Daemon::OF_PACEMAKER.into_iter().find(|it| name.ends_with(it.command()))?;
    (status != 0).then_some(Event::Exited { host, daemon, status })
}

fn number_after(line: &str, text: &str) -> Option<i32> {
    line.split_once(text)?.1.split(' ').next()?.parse().ok()
}
