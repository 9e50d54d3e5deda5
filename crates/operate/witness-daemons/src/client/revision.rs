//! Watches how recent the local CIB is. It has a thread, because the disk or Pacemaker may hang.

use std::fs;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant, SystemTime};

use admin::source::{Call, CibLocation, OpenMode};
use base::paths::CIB;
use cib::operation::call::NO_CHILDREN;
use status::partition::configuration_version;
use witness::voter::Input;
use witness::wire::Revision;
use xml::Element;

use super::TOOL;

/// The controller's file with the last quorate ring that had the CIB.
const LAST_QUORUM: &str = "last-quorum";
const INTERVAL: Duration = Duration::from_millis(500);

/// The connection to the thread that reads the revision.
pub(super) struct Watcher {
    requests: Sender<Instant>,
    /// Each has the request that it answers, if any.
    results: Receiver<(Revision, Option<Instant>)>,
    pending: Option<Instant>,
}

impl Watcher {
    pub fn start() -> Watcher {
        let ((requests, inbox), (outbox, results)) = (channel(), channel());
        std::thread::spawn(move || {
            let mut seen = modified();
            let mut result = Some((revision(from_disk()), None));
            while result.is_none_or(|it| outbox.send(it).is_ok()) {
                let request = match inbox.recv_timeout(INTERVAL) {
                    Err(RecvTimeoutError::Disconnected) => return,
                    request => request.ok(),
                };
                let is_due = std::mem::replace(&mut seen, modified()) != seen || request.is_some();
                result = is_due.then(|| (revision(from_daemon().or_else(from_disk)), request));
            }
        });
        Watcher { requests, results, pending: None }
    }

    /// Reads the revision now. The files lag behind the CIB by some seconds.
    pub fn renew(&mut self) {
        self.pending = Some(Instant::now()).filter(|now| self.requests.send(*now).is_ok());
    }

    pub fn is_renewing(&self) -> bool {
        self.pending.is_some_and(|since| since.elapsed() < INTERVAL)
    }

    pub fn poll(&mut self) -> Option<Input> {
        let (revision, request) = self.results.try_recv().ok()?;
        Some(match self.pending.take_if(|it| Some(*it) == request) {
            Some(_) => Input::Renewed(revision),
            None => Input::Revision(revision),
        })
    }
}

fn modified() -> [Option<SystemTime>; 2] {
    ["cib.xml", LAST_QUORUM].map(|it| CIB.path().join(it).metadata().ok()?.modified().ok())
}

fn from_daemon() -> Option<Element> {
    let query = Call { op: "cib_query", options: NO_CHILDREN, ..Call::default() };
    CibLocation::local().open(TOOL, OpenMode::ReadOnly).ok()?.call(&query).ok()?.output
}

fn from_disk() -> Option<Element> {
    xml::parse(&fs::read_to_string(CIB.path().join("cib.xml")).ok()?).ok()
}

fn revision(cib: Option<Element>) -> Revision {
    let ring = fs::read_to_string(CIB.path().join(LAST_QUORUM)).unwrap_or_default();
    Revision {
        version: cib.as_ref().map(configuration_version).unwrap_or_default(),
        last_quorum: ring.trim_end().parse().unwrap_or(0),
    }
}
