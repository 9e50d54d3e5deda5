//! Fetches another node's logs and scheduler inputs. The CIB managers relay the requests, so ssh is
//! not needed.

use std::fs::{self, File as LocalFile};
use std::io::Write;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use pacemaker_client::cib::kept::{self, File, PART, Question};
use pacemaker_client::cib::{Live, Op, Request};
use xml::Element;

use super::records::{Clock, Span};
use super::times;

const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of scheduler inputs to fetch.
const INPUTS_MAX: usize = 1000;
/// How many of the fetched inputs may predate the requested time span. They are fetched because the
/// last incident may be older than the span.
const OLDER_MAX: usize = 50;
/// At most this many bytes are fetched from the end of an uncompressed log.
const LOG_MAX: u64 = 64 << 20;

struct Peer<'a> {
    manager: Live,
    name: &'a str,
}

/// Fetches a node's files for `span` into `folder`, laid out as in a report. Returns a note for
/// each limit that was reached, or an error message for the user.
pub fn fetch(node: &str, folder: &Path, span: Span, clock: &Clock) -> Result<Vec<String>, String> {
    let manager = Live::connect("cib_ro", "crm").map_err(|error| {
        format!(
            "cannot connect to the local CIB manager: {error}; check `systemctl status pacemaker` \
             on this node"
        )
    })?;
    let mut peer = Peer { manager, name: node };
    let files = kept::read_list(&peer.ask(&Question::List)?);
    let write_failed =
        |error: std::io::Error| format!("cannot write {}: {error}", folder.display());
    fs::create_dir_all(folder.join("pengine")).map_err(write_failed)?;
    let mut omissions = Vec::new();
    let (mut inputs, logs): (Vec<&File>, Vec<&File>) =
        files.iter().partition(|file| file.name.starts_with("pe-"));
    inputs.sort_by_key(|file| file.written);
    // `inputs[older..end]` lie within the span.
    let older = inputs.partition_point(|file| file.written < span.from);
    let end = inputs.partition_point(|file| file.written <= span.to);
    let start = older.saturating_sub(OLDER_MAX).max(end.saturating_sub(INPUTS_MAX));
    if start > older {
        omissions
            .push(format!("the last {INPUTS_MAX} of {} scheduler inputs on {node}", end - older));
    }
    for input in &inputs[start..end] {
        let bytes = peer.read(input, 0)?;
        save(&folder.join("pengine").join(&input.name), input, &bytes).map_err(write_failed)?;
    }
    for log in logs {
        // Skip logs that were rotated before the span began.
        if log.written < span.from {
            continue;
        }
        let is_compressed =
            [".gz", ".bz2", ".xz", ".zst"].iter().any(|end| log.name.ends_with(end));
        let bytes = if is_compressed { peer.read(log, 0)? } else { peer.tail(log, span, clock)? };
        if !is_compressed && bytes.len() as u64 >= LOG_MAX {
            omissions.push(format!("the last {} MiB of {} on {node}", LOG_MAX >> 20, log.name));
        }
        save(&folder.join(&log.name), log, &bytes).map_err(write_failed)?;
    }
    Ok(omissions)
}

/// Preserves the modification time, which is used to date transitions.
fn save(path: &Path, file: &File, bytes: &[u8]) -> std::io::Result<()> {
    let mut local = LocalFile::create(path)?;
    local.write_all(bytes)?;
    local.set_modified(UNIX_EPOCH + Duration::from_secs(u64::try_from(file.written).unwrap_or(0)))
}

impl Peer<'_> {
    fn ask(&mut self, question: &Question) -> Result<Element, String> {
        let request =
            Request { data: Some(question.to_xml()), host: Some(self.name), ..Request::default() };
        let answer = self.manager.call(Op::Kept, &request, REPLY_TIMEOUT);
        match answer.map_err(|failure| failure.rc) {
            Ok(Some(answer)) => Ok(answer),
            Err(cib::ResultCode::EACCES) => {
                Err("with ACLs enabled, only root and hacluster may read its logs".to_owned())
            }
            Err(cib::ResultCode::ETIMEDOUT) => {
                Err("it did not answer; check that it runs a current release of Quorate".to_owned())
            }
            Ok(None) => {
                Err("it sent an empty reply; run `crm history` on that node instead".to_owned())
            }
            Err(rc) => Err(rc.to_string()),
        }
    }

    fn part(&mut self, name: &str, from: u64) -> Result<Vec<u8>, String> {
        let answer = self.ask(&Question::Part { name: name.to_owned(), from })?;
        kept::read_part(&answer).map(|part| part.bytes).map_err(|error| {
            format!(
                "received a corrupt copy of {name}: {error}; run `crm history` on that node \
                 instead"
            )
        })
    }

    /// Reads a file from byte offset `from` to its end.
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

    /// Reads a log backwards from its end until the start of `span` is covered.
    fn tail(&mut self, log: &File, span: Span, clock: &Clock) -> Result<Vec<u8>, String> {
        let mut start = log.size;
        let mut parts: Vec<Vec<u8>> = Vec::new();
        while start > 0 && log.size - start < LOG_MAX {
            let begin = start.saturating_sub(PART);
            let mut part = self.part(&log.name, begin)?;
            part.truncate(usize::try_from(start - begin).unwrap_or(usize::MAX));
            start = begin;
            // The first line may be incomplete.
            let text = String::from_utf8_lossy(&part);
            let first = text
                .lines()
                .skip(1)
                .find_map(|line| times::timestamp_ms(line, clock.now, &clock.zone));
            let is_early = first.is_some_and(|at| at.div_euclid(1000) < span.from);
            parts.push(part);
            if is_early {
                break;
            }
        }
        Ok(parts.into_iter().rev().flatten().collect())
    }
}
