//! Lists the processes of this node.

use std::fs;

pub(crate) struct Process {
    pub pid: i32,
    pub parent: u32,
    /// The kernel's name for it, of at most 15 bytes.
    pub name: String,
    /// Whether it has exited, and only waits for its parent.
    pub is_zombie: bool,
}

impl Process {
    pub(crate) fn read(pid: i32) -> Option<Process> {
        let stat = fs::read(format!("/proc/{pid}/stat")).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // `PID (NAME) STATE PARENT …`. The name may contain spaces and parentheses.
        let (name, rest) = stat.split_once('(')?.1.rsplit_once(')')?;
        let mut fields = rest.split_whitespace();
        let is_zombie = matches!(fields.next()?, "Z" | "X");
        Some(Process {
            pid,
            parent: fields.next()?.parse().ok()?,
            name: name.to_owned(),
            is_zombie,
        })
    }

    /// The program as it was called, and its arguments.
    pub(super) fn command_line(&self) -> Vec<String> {
        let bytes = fs::read(format!("/proc/{}/cmdline", self.pid)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect()
    }
}

pub(crate) fn all() -> impl Iterator<Item = Process> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| Process::read(entry.file_name().to_str()?.parse().ok()?))
}
