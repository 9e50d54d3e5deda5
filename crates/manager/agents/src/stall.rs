//! Records what an agent is waiting for when its operation times out.
//!
//! Only files of `/proc` that cannot block are read. Command lines are not among them: they may
//! hold passwords, and reading one waits for a lock that a hung process may hold.

use std::fmt;
use std::fs;
use std::path::Path;

/// Marks a line in which the helper for systemd reports on its unit.
pub(crate) const REPORT_PREFIX: &str = "still waiting for ";
/// The limit on the characters of that report.
const REPORT_MAX: usize = 512;
/// The limit on the processes that are examined, and on the threads of each.
const PROCESSES_MAX: usize = 32;
/// The number of output lines that are kept.
const LINES_MAX: usize = 5;
/// The limit on the characters of an output line.
const LINE_MAX: usize = 200;
/// The summary mentions a [`Pressure`] if it is at least this percentage.
const HIGH_PRESSURE: f64 = 40.0;

/// Kernel functions, by prefix, and what a process in them is waiting for.
const WAITS: &[(&[&str], &str)] = &[
    (&["rpc_", "nfs", "cifs_", "smb2_", "wait_for_response", "ceph_"], "a network file system"),
    (&["fuse_", "request_wait_answer"], "a FUSE file system"),
    (&["dlm_", "gfs2_", "ocfs2_"], "a cluster file system or its lock manager"),
    (&["drbd_"], "DRBD"),
    (&["percpu_rwsem_wait", "__sb_start_write"], "a frozen file system"),
    (
        &[
            "io_schedule",
            "blk_",
            "submit_bio",
            "folio_wait",
            "wait_on_page",
            "__wait_on_buffer",
            "jbd2_",
            "xlog_",
            "wb_wait",
            "balance_dirty_pages",
            "rq_qos_wait",
        ],
        "disk I/O",
    ),
    (&["locks_", "flock_", "fcntl_setlk", "posix_lock", "__do_sys_flock"], "a file lock"),
    (&["inet_", "__inet_", "tcp_", "sk_wait", "sk_stream", "__skb_wait"], "the network"),
    (&["unix_"], "a local socket"),
    (&["pipe_", "anon_pipe_", "fifo_open", "wait_for_partner"], "a pipe"),
    (&["do_poll", "poll_", "do_sys_poll", "do_select", "ep_poll", "do_epoll"], "input or a reply"),
    (&["futex_", "__futex_"], "a lock or another thread"),
    (&["hrtimer_nanosleep", "do_nanosleep", "common_nsleep"], "a timer"),
    (&["do_wait", "kernel_wait"], "a child process"),
];

/// What the kernel reports about a process.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Task {
    pid: u32,
    /// The number of its ancestors up to the agent.
    depth: usize,
    /// The program's name, without arguments.
    name: String,
    /// `R`, `S`, `D`, `T`, `Z`, ….
    state: char,
    /// The wait channel (`wchan`): the kernel function in which it sleeps.
    channel: Option<String>,
}

impl Task {
    fn read(proc: &Path, pid: u32, depth: usize) -> Option<Task> {
        let read = |name: &str| fs::read(proc.join(format!("{pid}/{name}"))).ok();
        let status = String::from_utf8_lossy(&read("status")?).into_owned();
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name));
        let channel = read("wchan").and_then(|bytes| String::from_utf8(bytes).ok());
        Some(Task {
            pid,
            depth,
            name: printable(field("Name:")?.trim(), 32),
            state: field("State:")?.trim().chars().next()?,
            channel: channel.filter(|name| !matches!(name.trim(), "" | "0")),
        })
    }

    fn activity(&self) -> String {
        let channel = self.channel.as_deref().unwrap_or_default();
        let known = WAITS.iter().find(|(names, _)| names.iter().any(|n| channel.starts_with(n)));
        match (self.state, known) {
            ('R', _) => "running or waiting for a CPU".to_owned(),
            ('T' | 't', _) => "stopped by a signal".to_owned(),
            ('Z' | 'X', _) => "exited".to_owned(),
            (_, Some((_, what))) => format!("waiting for {what}"),
            ('D', None) if channel.is_empty() => "blocked in the kernel".to_owned(),
            ('D', None) => format!("blocked in the kernel function {channel}"),
            (_, None) if channel.is_empty() => "waiting".to_owned(),
            (_, None) => format!("waiting in the kernel function {channel}"),
        }
    }

    /// The higher, the more likely this process is what the others wait for.
    fn rank(&self) -> (u8, usize) {
        let by_state = match self.state {
            'D' => 4,
            'T' | 't' => 3,
            'R' => 2,
            'Z' | 'X' => 0,
            _ => 1,
        };
        (by_state, self.depth)
    }
}

/// Linux pressure stall information (PSI): the share of the last 10 seconds in which at least one
/// task of the host waited for CPU, I/O or memory.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Pressure {
    resource: &'static str,
    percent: f64,
}

impl Pressure {
    fn read(proc: &Path, file: &str, resource: &'static str) -> Option<Pressure> {
        let text = fs::read_to_string(proc.join("pressure").join(file)).ok()?;
        let percent = text.strip_prefix("some avg10=")?.split(' ').next()?.parse().ok()?;
        Some(Pressure { resource, percent })
    }
}

impl fmt::Display for Pressure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} pressure {:.0} %", self.resource, self.percent)
    }
}

/// The state of an agent that has not finished in time.
#[derive(Clone, Debug, PartialEq)]
pub struct Stall {
    /// Each process is followed by its descendants.
    tasks: Vec<Task>,
    output: Vec<String>,
    pressures: Vec<Pressure>,
    /// For a systemd unit: what the helper waits for.
    awaited: Option<String>,
}

fn printable(text: &str, characters: usize) -> String {
    let is_invalid = |c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}');
    text.chars().take(characters).map(|c| if is_invalid(c) { ' ' } else { c }).collect()
}

pub(crate) fn children(proc: &Path, pid: u32) -> Vec<u32> {
    let threads = fs::read_dir(proc.join(format!("{pid}/task"))).into_iter().flatten().flatten();
    let lists: Vec<String> = threads
        .take(PROCESSES_MAX)
        .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok())
        .collect();
    let pids = lists.iter().flat_map(|list| list.split_whitespace());
    pids.filter_map(|pid| pid.parse().ok()).take(PROCESSES_MAX).collect()
}

impl Stall {
    /// Examines process `pid` and its descendants. `output` is the end of what they printed;
    /// `secrets` are masked in it.
    pub fn capture(pid: u32, output: &str, secrets: &[String]) -> Stall {
        Stall::read(Path::new("/proc"), pid, output, secrets)
    }

    /// Like [`Stall::capture`] for the helper for systemd, whose own state says nothing.
    pub(crate) fn of_unit(pid: u32, output: &str) -> Stall {
        let report = output.lines().rev().find_map(|line| line.strip_prefix(REPORT_PREFIX));
        let awaited = Some(printable(report.unwrap_or("systemd"), REPORT_MAX));
        Stall { tasks: Vec::new(), awaited, ..Stall::capture(pid, "", &[]) }
    }

    fn read(proc: &Path, pid: u32, output: &str, secrets: &[String]) -> Stall {
        let (mut tasks, mut pending) = (Vec::new(), vec![(pid, 0)]);
        while tasks.len() < PROCESSES_MAX
            && let Some((pid, depth)) = pending.pop()
        {
            tasks.extend(Task::read(proc, pid, depth));
            pending.extend(children(proc, pid).into_iter().rev().map(|child| (child, depth + 1)));
        }
        // Longer secrets first, because one may contain another.
        let mut secrets: Vec<&str> = secrets.iter().flat_map(|secret| secret.lines()).collect();
        secrets.retain(|secret| !secret.is_empty());
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let masked = |line: &str| {
            let line = secrets.iter().fold(line.to_owned(), |line, one| line.replace(one, "\0"));
            printable(&base::secrets::redact_output(&line.replace('\0', "******"), &[]), LINE_MAX)
        };
        let lines = output.lines().rev().filter(|line| !line.trim().is_empty());
        let mut output: Vec<String> = lines.take(LINES_MAX).map(masked).collect();
        output.reverse();
        let pressures = [("cpu", "CPU"), ("io", "I/O"), ("memory", "memory")]
            .into_iter()
            .filter_map(|(file, resource)| Pressure::read(proc, file, resource))
            .collect();
        Stall { tasks, output, pressures, awaited: None }
    }

    /// One line, such as "in mount.nfs, waiting for a network file system; I/O pressure 87 percent".
    /// `None` if the process has disappeared.
    pub fn summary(&self) -> Option<String> {
        if let Some(awaited) = &self.awaited {
            return Some(format!("waiting for {awaited}"));
        }
        // `rev` makes the first task win a tie: in a pipeline, the others wait for the first.
        let task = self.tasks.iter().rev().max_by_key(|task| task.rank())?;
        let high = self.pressures.iter().filter(|pressure| pressure.percent >= HIGH_PRESSURE);
        let highest = high.max_by(|one, other| one.percent.total_cmp(&other.percent));
        // Some agents, such as pgsql, use the output of crm_mon as the format of printf.
        let text = |it: &Pressure| format!("; {it}").replace('%', "percent");
        let pressure = highest.map(text).unwrap_or_default();
        Some(format!("in {}, {}{pressure}", task.name, task.activity()))
    }

    /// One line for each process and each line of output, and one for the host.
    pub fn details(&self) -> Vec<String> {
        let describe = |task: &Task| {
            let Task { pid, depth, name, state, channel } = task;
            let channel = channel.as_ref().map(|name| format!(" in {name}")).unwrap_or_default();
            let indent = "  ".repeat(*depth);
            format!("process: {indent}{name}[{pid}] {} ({state}{channel})", task.activity())
        };
        let mut lines: Vec<String> = self.tasks.iter().map(describe).collect();
        lines.extend(self.output.iter().map(|line| format!("output: {line}")));
        let pressures: Vec<String> = self.pressures.iter().map(ToString::to_string).collect();
        lines.extend((!pressures.is_empty()).then(|| format!("host: {}", pressures.join(", "))));
        lines
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    /// Pid, name, state, wait channel and children.
    type Row<'a> = (u32, &'a str, &'a str, &'a str, &'a str);

    fn proc_with(test: &str, rows: &[Row<'_>], io: &str) -> PathBuf {
        let proc = tempfile::TempDir::with_prefix(format!("stall-{test}-")).unwrap().keep();
        fs::create_dir_all(proc.join("pressure")).unwrap();
        fs::write(proc.join("pressure/cpu"), "some avg10=3.14 avg60=3.09\n").unwrap();
        fs::write(proc.join("pressure/io"), format!("some avg10={io} avg60=1.00\n")).unwrap();
        for (pid, name, state, channel, children) in rows {
            let own = proc.join(pid.to_string());
            fs::create_dir_all(own.join(format!("task/{pid}"))).unwrap();
            fs::write(own.join("status"), format!("Name:\t{name}\nState:\t{state} (x)\n")).unwrap();
            fs::write(own.join("wchan"), channel).unwrap();
            fs::write(own.join(format!("task/{pid}/children")), children).unwrap();
        }
        proc
    }

    #[test]
    fn the_summary_names_the_blocked_process_and_high_pressure() {
        let rows = [
            (10, "Filesystem", "S", "do_wait", "11 13 99 "),
            (11, "mount", "S", "do_wait", "12 "),
            (12, "mount.nfs", "D", "rpc_wait_bit_killable", ""),
            (13, "logger", "R", "0", ""),
        ];
        let proc = proc_with("nfs", &rows, "87.20");
        let stall = Stall::read(&proc, 10, "mounting\n\n", &[]);
        assert_eq!(
            stall.summary().unwrap(),
            "in mount.nfs, waiting for a network file system; I/O pressure 87 percent"
        );
        assert_eq!(
            stall.details(),
            [
                "process: Filesystem[10] waiting for a child process (S in do_wait)",
                "process:   mount[11] waiting for a child process (S in do_wait)",
                "process:     mount.nfs[12] waiting for a network file system \
                 (D in rpc_wait_bit_killable)",
                "process:   logger[13] running or waiting for a CPU (R)",
                "output: mounting",
                "host: CPU pressure 3 %, I/O pressure 87 %",
            ]
        );
        assert_eq!(Stall::read(&proc, 99, "", &[]).summary(), None);
        fs::remove_dir_all(proc).unwrap();
    }

    #[test]
    fn a_pipeline_waits_for_its_first_command() {
        let rows = [
            (10, "sh", "S", "do_wait", "11 12"),
            (11, "psql", "S", "new_function", ""),
            (12, "grep", "S", "pipe_read", ""),
        ];
        let proc = proc_with("pipe", &rows, "0.00");
        let summary = Stall::read(&proc, 10, "", &[]).summary().unwrap();
        assert_eq!(summary, "in psql, waiting in the kernel function new_function");
        fs::remove_dir_all(proc).unwrap();
    }

    #[test]
    fn details_are_bounded_and_masked() {
        // A process that is its own child stands for an endless tree.
        let proc = proc_with("bounds", &[(10, "a\u{1b}[0m", "S", "0", "10 10")], "invalid");
        let long = format!("{}hunter2-long\n", "x".repeat(LINE_MAX - 8));
        let output = "old\n".repeat(9) + &long + "login -p hunter2\x07\n";
        let secrets = ["hunter2", "", "hunter2-long", "*"].map(str::to_owned);
        let details = Stall::read(&proc, 10, &output, &secrets).details();
        assert_eq!(details.len(), PROCESSES_MAX + LINES_MAX + 1);
        assert_eq!(details[0], "process: a [0m[10] waiting (S)");
        let [.., long, last, host] = &details[..] else { panic!("{details:?}") };
        assert!(long.ends_with("x******"), "{long}");
        assert_eq!((&**last, &**host), ("output: login -p ****** ", "host: CPU pressure 3 %"));
        fs::remove_dir_all(proc).unwrap();
    }

    #[test]
    fn a_unit_is_described_instead_of_the_helper() {
        let summary = |output| Stall::of_unit(std::process::id(), output).summary().unwrap();
        assert_eq!(summary("still waiting for a\nstill waiting for b\n"), "waiting for b");
        assert_eq!(summary(""), "waiting for systemd");
    }
}
