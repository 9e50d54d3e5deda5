//! What nodes kept of their past: the scheduler's inputs, logs, the document. On this host, or in the
//! folder of a report, whichever program made it.

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use jiff::tz::TimeZone;

use super::{logs, times};

/// Where a host has the scheduler's inputs.
const INPUTS: &str = "var/lib/pacemaker/pengine";

/// What the names of logs begin with, those that tell the most first. One of them is read: they say
/// the same.
const LOGS: &[&str] =
    &["pacemaker.log", "ha-log.txt", "cluster-log.txt", "journal.log", "messages", "syslog"];
/// The engine has a log of its own.
const ENGINE: &[&str] = &["corosync.log"];

/// A time span, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// From when.
    pub from: i64,
    /// Until when.
    pub to: i64,
}

/// What times in logs are read with: most say neither year nor zone.
#[derive(Clone, Debug)]
pub struct Clock {
    /// The time now, or of the report.
    pub now: i64,
    /// The zone of the hosts.
    pub zone: TimeZone,
}

/// A saved input of the scheduler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// `pe-input-5`.
    pub name: String,
    /// The file.
    pub path: PathBuf,
    /// When it was written, in seconds since 1970.
    pub written: i64,
}

/// One node's part.
#[derive(Clone, Debug, Default)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// The scheduler's inputs, oldest first.
    pub inputs: Vec<Input>,
    /// Its logs.
    pub logs: Vec<PathBuf>,
    /// The cluster's document, where it lies in a file.
    pub document: Option<PathBuf>,
}

/// A line of a log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// When it was written, in milliseconds since 1970.
    pub at: i64,
    /// The node whose log has it.
    pub node: String,
    /// All of it, with the lines that continue it.
    pub text: String,
}

impl Node {
    /// What a host keeps whose files are below `root`.
    pub fn of_host(root: &Path, name: &str) -> Node {
        Node {
            name: name.to_owned(),
            inputs: inputs(&root.join(INPUTS)),
            logs: chosen(&logs::of_host(root)),
            document: None,
        }
    }

    /// What a report has of a node; `None` for other folders.
    pub fn of_report(dir: &Path) -> Option<Node> {
        let mut files: Vec<PathBuf> =
            std::fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path()).collect();
        // A log stands before those that it was rotated into.
        files.sort();
        let has = |name: &str| dir.join(name).exists();
        if !has("pengine") && !has("cib.xml") && !has("corosync.conf") {
            return None;
        }
        Some(Node {
            name: dir.file_name()?.to_string_lossy().into_owned(),
            inputs: inputs(&dir.join("pengine")),
            logs: chosen(&files),
            document: Some(dir.join("cib.xml")).filter(|path| path.is_file()),
        })
    }

    /// One warning for each log that is too large for [`lines`](Self::lines) to cover all of `span`.
    pub fn truncation_warnings(&self, span: Span, clock: &Clock) -> Vec<String> {
        let time_of = |line: &str| times::of_line(line, clock.now, &clock.zone);
        let files = self.logs.iter().flat_map(|log| logs::with_rotated(log, span.from));
        files
            .filter_map(|file| logs::truncation_warning(&file, (span.from, span.to), time_of))
            .collect()
    }

    /// The lines of its logs, by time. What cannot be read is no line.
    pub fn lines(&self, span: Span, clock: &Clock) -> Vec<Line> {
        let mut lines: Vec<Line> = Vec::new();
        for log in &self.logs {
            for file in logs::with_rotated(log, span.from) {
                let Ok(text) = logs::read(&file) else { continue };
                let mut is_inside = false;
                for text in text.lines() {
                    match times::moment(text, clock.now, &clock.zone) {
                        Some(at) => {
                            is_inside = (span.from..=span.to).contains(&at.div_euclid(1000));
                            if is_inside {
                                let (node, text) = (self.name.clone(), text.to_owned());
                                lines.push(Line { at, node, text });
                            }
                        }
                        None if is_inside => {
                            if let Some(line) = lines.last_mut() {
                                line.text.push('\n');
                                line.text.push_str(text);
                            }
                        }
                        None => {}
                    }
                }
            }
        }
        lines.sort_by_key(|line| line.at);
        lines
    }
}

/// The nodes of a report, which may lie in a folder of its own name.
///
/// # Errors
/// The folder cannot be read, or is no report.
pub fn nodes_of_report(dir: &Path) -> Result<Vec<Node>, String> {
    let folders = |dir: &Path| -> Result<Vec<PathBuf>, String> {
        let entries =
            std::fs::read_dir(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        paths.retain(|path| path.is_dir());
        paths.sort();
        Ok(paths)
    };
    let below = folders(dir)?;
    let nodes: Vec<Node> = below.iter().filter_map(|dir| Node::of_report(dir)).collect();
    match &below[..] {
        _ if !nodes.is_empty() => Ok(nodes),
        [only] => nodes_of_report(only),
        _ => Err(format!("{} is no report: there is no node in it", dir.display())),
    }
}

fn inputs(dir: &Path) -> Vec<Input> {
    let mut inputs: Vec<Input> = Vec::new();
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let file = entry.file_name().to_string_lossy().into_owned();
        let name = file.strip_suffix(".bz2").filter(|name| name.starts_with("pe-"));
        let written = entry.metadata().and_then(|meta| meta.modified());
        if let (Some(name), Ok(written)) = (name, written) {
            let since = written.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
            let written = i64::try_from(since).unwrap_or(i64::MAX);
            inputs.push(Input { name: name.to_owned(), path: entry.path(), written });
        }
    }
    inputs.sort_by_key(|input| (input.written, number_of(&input.name)));
    inputs
}

/// The number in an input's name.
pub fn number_of(name: &str) -> Option<u64> {
    name.rsplit_once('-')?.1.parse().ok()
}

fn chosen(files: &[PathBuf]) -> Vec<PathBuf> {
    let is_named = |path: &Path, name: &str| {
        path.file_name().is_some_and(|file| file.to_string_lossy().starts_with(name))
    };
    let find = |names: &[&str]| {
        names.iter().find_map(|name| files.iter().find(|path| is_named(path, name)).cloned())
    };
    [find(LOGS), find(ENGINE)].into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_whoever_made_it() {
        let dir = std::env::temp_dir().join(format!("history-kept-{}", std::process::id()));
        let node = dir.join("report/n1");
        std::fs::create_dir_all(node.join("pengine")).unwrap();
        let line = |second: i64, text: &str| format!("Nov 21 08:00:{second:02} n1 x: {text}\n");
        let log = line(1, "a") + " more\n" + &line(5, "b") + &line(9, "c");
        std::fs::write(node.join("ha-log.txt"), log).unwrap();
        std::fs::write(node.join("messages.extract.txt"), line(1, "the same")).unwrap();
        std::fs::write(node.join("corosync.log.extract.txt"), line(4, "ring")).unwrap();
        std::fs::write(node.join("corosync.conf"), "").unwrap();
        for name in ["pe-input-9.bz2", "pe-input-10.bz2", "pe-input.last"] {
            std::fs::write(node.join("pengine").join(name), "").unwrap();
        }
        let nodes = nodes_of_report(&dir).unwrap();
        assert_eq!((nodes.len(), nodes[0].name.as_str()), (1, "n1"));
        let names: Vec<&str> = nodes[0].inputs.iter().map(|input| input.name.as_str()).collect();
        assert_eq!(names, ["pe-input-9", "pe-input-10"]);
        // 2026-11-21 08:00:00 UTC
        let now = 1_795_248_000;
        let clock = Clock { now, zone: TimeZone::UTC };
        let lines = nodes[0].lines(Span { from: now, to: now + 5 }, &clock);
        let said: Vec<&str> = lines.iter().map(|line| &line.text[22..]).collect();
        assert_eq!(said, ["a\n more", "ring", "b"]);
        assert!(nodes_of_report(&node.join("pengine")).is_err());
        std::fs::remove_dir_all(dir).unwrap();
    }
}
