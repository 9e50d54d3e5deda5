//! What another node kept, fetched through the cluster: the CIB managers pass the questions on, so that
//! no node has to log in to another one.

use std::fs::{self, File as Local};
use std::io::Write;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use pacemaker_client::cib::kept::{self, File, PART, Question};
use pacemaker_client::cib::{Live, Op, Request};
use xml::Element;

use super::records::{Clock, Span};
use super::times;

/// How long a node may take for an answer.
const PATIENCE: Duration = Duration::from_secs(10);
/// So many inputs of the scheduler are fetched at most …
const INPUTS_MAX: usize = 1000;
/// … with so many from before the time that is asked for: the last incident may be old.
const OLDER_MAX: usize = 50;
/// Of a longer log only the end is fetched.
const LOG_MAX: u64 = 64 << 20;

/// A node that is asked.
struct Peer<'a> {
    manager: Live,
    name: &'a str,
}

/// Fetches what a node kept of a time into a folder, as a report has it. Returns what is left out.
///
/// # Errors
/// Why there is nothing of that node, in words for people.
pub fn fetch(node: &str, folder: &Path, span: Span, clock: &Clock) -> Result<Vec<String>, String> {
    let manager = Live::connect("cib_ro", "crm")
        .map_err(|error| format!("this node's CIB manager does not answer: {error}"))?;
    let mut peer = Peer { manager, name: node };
    let files = kept::read_list(&peer.ask(&Question::List)?);
    let written = |error: std::io::Error| format!("cannot write {}: {error}", folder.display());
    fs::create_dir_all(folder.join("pengine")).map_err(written)?;
    let mut left_out = Vec::new();
    let (mut inputs, logs): (Vec<&File>, Vec<&File>) =
        files.iter().partition(|file| file.name.starts_with("pe-"));
    inputs.sort_by_key(|file| file.written);
    let older = inputs.partition_point(|file| file.written < span.from);
    let end = inputs.partition_point(|file| file.written <= span.to);
    let start = older.saturating_sub(OLDER_MAX).max(end.saturating_sub(INPUTS_MAX));
    if start > older {
        left_out.push(format!("of {} inputs of {node} the last {INPUTS_MAX}", end - older));
    }
    for input in &inputs[start..end] {
        let bytes = peer.read(input, 0)?;
        save(&folder.join("pengine").join(&input.name), input, &bytes).map_err(written)?;
    }
    for log in logs {
        // Those that were rotated away earlier have nothing of the time.
        if log.written < span.from {
            continue;
        }
        let is_packed = [".gz", ".bz2", ".xz", ".zst"].iter().any(|end| log.name.ends_with(end));
        let bytes = if is_packed { peer.read(log, 0)? } else { peer.tail(log, span, clock)? };
        if !is_packed && bytes.len() as u64 >= LOG_MAX {
            left_out.push(format!("of {} of {node} the last {} MiB", log.name, LOG_MAX >> 20));
        }
        save(&folder.join(&log.name), log, &bytes).map_err(written)?;
    }
    Ok(left_out)
}

/// When a file was written says when something was decided.
fn save(path: &Path, file: &File, bytes: &[u8]) -> std::io::Result<()> {
    let mut local = Local::create(path)?;
    local.write_all(bytes)?;
    local.set_modified(UNIX_EPOCH + Duration::from_secs(u64::try_from(file.written).unwrap_or(0)))
}

impl Peer<'_> {
    fn ask(&mut self, question: &Question) -> Result<Element, String> {
        let request =
            Request { data: Some(question.to_xml()), host: Some(self.name), ..Request::default() };
        let answer = self.manager.call(Op::Kept, &request, PATIENCE);
        match answer.map_err(|failure| failure.rc) {
            Ok(Some(answer)) => Ok(answer),
            Err(cib::Rc::EACCES) => {
                Err("with access control only root and hacluster may read its logs".to_owned())
            }
            Err(cib::Rc::ETIMEDOUT) => Err("it did not answer (does it run Quorate, and a \
                                            release that knows the question?)"
                .to_owned()),
            Ok(None) => Err("its answer is empty".to_owned()),
            Err(rc) => Err(rc.to_string()),
        }
    }

    fn part(&mut self, name: &str, from: u64) -> Result<Vec<u8>, String> {
        let answer = self.ask(&Question::Part { name: name.to_owned(), from })?;
        kept::read_part(&answer)
            .map(|part| part.bytes)
            .map_err(|error| format!("{name} arrived damaged: {error}"))
    }

    /// A file from that byte on.
    fn read(&mut self, file: &File, from: u64) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        while from + (bytes.len() as u64) < file.size {
            let part = self.part(&file.name, from + bytes.len() as u64)?;
            if part.is_empty() {
                break;
            }
            bytes.extend(part);
        }
        Ok(bytes)
    }

    /// The end of a log, from the first line of the time on, or a little earlier.
    fn tail(&mut self, log: &File, span: Span, clock: &Clock) -> Result<Vec<u8>, String> {
        let mut start = log.size;
        let mut parts: Vec<Vec<u8>> = Vec::new();
        while start > 0 && log.size - start < LOG_MAX {
            let begin = start.saturating_sub(PART);
            let mut part = self.part(&log.name, begin)?;
            part.truncate(usize::try_from(start - begin).unwrap_or(usize::MAX));
            start = begin;
            // The first line may be half of one.
            let text = String::from_utf8_lossy(&part);
            let first =
                text.lines().skip(1).find_map(|line| times::moment(line, clock.now, &clock.zone));
            let is_early = first.is_some_and(|at| at.div_euclid(1000) < span.from);
            parts.push(part);
            if is_early {
                break;
            }
        }
        Ok(parts.into_iter().rev().flatten().collect())
    }
}
