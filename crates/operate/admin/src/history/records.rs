//! Finds a node's scheduler inputs, logs and CIB, on this host or in an extracted report. Reports
//! made by upstream's tools work too.

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use jiff::tz::TimeZone;

use super::{logs, times};

const INPUTS: &str = "var/lib/pacemaker/pengine";

/// Prefixes of log file names, most detailed first. Only the first match is read, because the logs
/// overlap.
const LOGS: &[&str] =
    &["pacemaker.log", "ha-log.txt", "cluster-log.txt", "journal.log", "messages", "syslog"];
/// Corosync logs to a separate file.
const COROSYNC_LOGS: &[&str] = &["corosync.log"];

/// A time span, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub from: i64,
    pub to: i64,
}

/// The context for parsing log time stamps, most of which lack the year and time zone.
#[derive(Clone, Debug)]
pub struct Clock {
    /// The current time or the time of the report, in seconds since 1970.
    pub now: i64,
    pub zone: TimeZone,
}

/// A saved scheduler input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// Such as `pe-input-5`.
    pub name: String,
    pub path: PathBuf,
    /// In seconds since 1970.
    pub written: i64,
}

/// The files of one node.
#[derive(Clone, Debug, Default)]
pub struct Node {
    pub name: String,
    /// The scheduler's inputs, oldest first.
    pub inputs: Vec<Input>,
    pub logs: Vec<PathBuf>,
    /// The CIB file. Only set for a node of a report.
    pub document: Option<PathBuf>,
}

/// A log line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// In milliseconds since 1970.
    pub at: i64,
    /// The node that logged it.
    pub node: String,
    /// The whole line, including continuation lines.
    pub text: String,
}

impl Node {
    /// The files of a host whose file system is at `root`.
    pub fn of_host(root: &Path, name: &str) -> Node {
        Node {
            name: name.to_owned(),
            inputs: inputs(&root.join(INPUTS)),
            logs: preferred_logs(&logs::of_host(root)),
            document: None,
        }
    }

    /// The files in a node's directory of a report; `None` for any other directory.
    pub fn of_report(dir: &Path) -> Option<Node> {
        let mut files: Vec<PathBuf> =
            std::fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path()).collect();
        // This puts each log before its rotated files.
        files.sort();
        let has = |name: &str| dir.join(name).exists();
        if !has("pengine") && !has("cib.xml") && !has("corosync.conf") {
            return None;
        }
        Some(Node {
            name: dir.file_name()?.to_string_lossy().into_owned(),
            inputs: inputs(&dir.join("pengine")),
            logs: preferred_logs(&files),
            document: Some(dir.join("cib.xml")).filter(|path| path.is_file()),
        })
    }

    /// One warning for each log that is too large for [`lines`](Self::lines) to cover all of
    /// `span`.
    pub fn truncation_warnings(&self, span: Span, clock: &Clock) -> Vec<String> {
        let time_of = |line: &str| times::of_line(line, clock.now, &clock.zone);
        let files = self.logs.iter().flat_map(|log| logs::with_rotated(log, span.from));
        files
            .filter_map(|file| logs::truncation_warning(&file, (span.from, span.to), time_of))
            .collect()
    }

    /// The log lines within `span`, sorted by time. Unreadable files are skipped.
    pub fn lines(&self, span: Span, clock: &Clock) -> Vec<Line> {
        let mut lines: Vec<Line> = Vec::new();
        for log in &self.logs {
            for file in logs::with_rotated(log, span.from) {
                let Ok(text) = logs::read(&file) else { continue };
                let mut is_inside = false;
                for text in text.lines() {
                    match times::timestamp_ms(text, clock.now, &clock.zone) {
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

/// The nodes of the report in `dir` or in its only subdirectory.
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
    // The top directory looks like a node's if it has the files that all nodes share.
    if let [only] = &below[..]
        && let Ok(inner) = nodes_of_report(only)
    {
        return Ok(inner);
    }
    if nodes.is_empty() {
        return Err(format!(
            "{} is not a report: it contains no node directories. Specify an archive or directory \
             that `crm_report` created",
            dir.display()
        ));
    }
    Ok(nodes)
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

/// Selects the first match of [`LOGS`] and the first of [`COROSYNC_LOGS`].
fn preferred_logs(files: &[PathBuf]) -> Vec<PathBuf> {
    let is_named = |path: &Path, name: &str| {
        path.file_name().is_some_and(|file| file.to_string_lossy().starts_with(name))
    };
    let find = |names: &[&str]| {
        names.iter().find_map(|name| files.iter().find(|path| is_named(path, name)).cloned())
    };
    [find(LOGS), find(COROSYNC_LOGS)].into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_of_other_tools_are_read() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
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
        std::fs::write(dir.join("report/corosync.conf"), "").unwrap();
        let nodes = nodes_of_report(&dir).unwrap();
        assert_eq!((nodes.len(), nodes[0].name.as_str()), (1, "n1"));
        let names: Vec<&str> = nodes[0].inputs.iter().map(|input| input.name.as_str()).collect();
        assert_eq!(names, ["pe-input-9", "pe-input-10"]);
        // 2026-11-21 08:00:00 UTC
        let now = 1_795_248_000;
        let clock = Clock { now, zone: TimeZone::UTC };
        let lines = nodes[0].lines(Span { from: now, to: now + 5 }, &clock);
        let messages: Vec<&str> = lines.iter().map(|line| &line.text[22..]).collect();
        assert_eq!(messages, ["a\n more", "ring", "b"]);
        assert!(nodes_of_report(&node.join("pengine")).is_err());
    }
}
