//! Writes the CIB to disk in a background thread, so that a slow disk does not delay requests.
//!
//! The thread writes the newest version and skips superseded ones. It retries while the disk is
//! full or failing. If another program modified the file, writes stay disabled until the daemon
//! restarts, as in Pacemaker, so that a manual edit is not overwritten.
//!
//! While the CIB is not saved, the thread publishes the reason for the problem list.
//!
//! The thread also maintains the journal of recent changes, which skips no version.
//!
//! Source: `spec/cib.md` §8.2.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cib::journal::Journal;
use cib::store::{Store, StoreError, UNSAVED_ATTRIBUTE};
use pacemaker_client::attrd::{Attrd, Update, Which};
use xml::Element;

/// The delay after a failed write.
const RETRY: Duration = Duration::from_secs(10);

/// After a write, pause for this multiple of its duration. Otherwise a large CIB that changes often
/// would keep the disk and a CPU busy.
const PAUSE_FACTOR: u32 = 7;
/// The longest pause. An acknowledged change is on disk within this time plus two writes.
const PAUSE_MAX: Duration = Duration::from_secs(3);

/// A handle to the writer thread.
#[derive(Debug)]
pub struct Disk {
    queue: Option<Sender<Arc<Element>>>,
    thread: Option<JoinHandle<()>>,
}

impl Disk {
    /// Starts the thread. `loaded` is the CIB that was read from `store`.
    ///
    /// # Errors
    /// The thread cannot be spawned.
    pub fn new(store: Store, loaded: Arc<Element>) -> std::io::Result<Disk> {
        let (queue, documents) = channel();
        let thread = std::thread::Builder::new()
            .name("disk".into())
            .spawn(move || write(&store, &documents, JournalWriter::new(&store, loaded)))?;
        Ok(Disk { queue: Some(queue), thread: Some(thread) })
    }

    /// Queues a version for writing.
    pub fn write(&self, mut document: Arc<Element>) {
        // The thread keeps the last version, and would keep an outdated status with it.
        cib::jobs::drop_other_status(Arc::make_mut(&mut document));
        if let Some(queue) = &self.queue
            && queue.send(document).is_err()
        {
            base::error!(
                "Cannot write the CIB to disk: the writer thread has exited. Save the CIB with \
                 `cibadmin --query`, restart pacemaker on this node, and report this bug"
            );
        }
    }
}

impl Drop for Disk {
    /// Waits until the last document is written.
    fn drop(&mut self) {
        self.queue = None;
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            base::error!(
                "The CIB writer thread crashed; recent changes may not be on disk. This is a bug; \
                 please report it"
            );
        }
    }
}

/// Records each new version in the journal.
struct JournalWriter {
    journal: Journal,
    last: Arc<Element>,
    is_dirty: bool,
}

impl JournalWriter {
    fn new(store: &Store, loaded: Arc<Element>) -> JournalWriter {
        // If the file was edited while the daemon was down, earlier changes cannot be undone.
        let journal = store.journal().and_then(|journal| journal.truncate_to(&loaded));
        JournalWriter { journal: journal.unwrap_or_default(), last: loaded, is_dirty: false }
    }

    fn record(&mut self, document: &Arc<Element>) {
        self.is_dirty |= self.journal.record(&self.last, document);
        self.last = document.clone();
    }

    fn write(&mut self, store: &Store) {
        if std::mem::take(&mut self.is_dirty)
            && let Err(error) = store.write_journal(&self.journal)
        {
            base::warning!(
                "Cannot write the journal of changes next to {}: {error}; retrying at the next \
                 change. Until then, `quorate changes` and `quorate undo` lack the latest changes",
                store.path().display()
            );
        }
    }
}

/// Sets or deletes the attribute that says why the CIB is not saved. Returns whether that worked.
fn publish(failure: Option<&str>) -> bool {
    let update = Update { value: failure, ..Update::default() };
    Attrd::connect("pacemaker-based")
        .and_then(|mut attrd| attrd.update(Which::Name(UNSAVED_ATTRIBUTE), &update))
        .inspect_err(|error| base::debug!("Cannot update {UNSAVED_ATTRIBUTE}: {error}"))
        .is_ok()
}

/// The body of the writer thread.
fn write(store: &Store, documents: &Receiver<Arc<Element>>, mut journal_writer: JournalWriter) {
    // Set once another program has modified the file.
    let mut disabled = false;
    // The version whose write failed.
    let mut pending: Option<Arc<Element>> = None;
    // Why the last write failed, and what the other nodes know about that.
    let (mut failure, mut published): (Option<String>, Option<String>) = (None, None);
    let mut pause_until = Instant::now();
    loop {
        if failure != published && publish(failure.as_deref()) {
            published.clone_from(&failure);
        }
        let next = match pending.is_some() || failure != published {
            false => documents.recv().map_err(|_| RecvTimeoutError::Disconnected),
            true => documents.recv_timeout(RETRY),
        };
        // A pending write is also retried once at shutdown.
        let mut ends = next == Err(RecvTimeoutError::Disconnected);
        let document = match (next, pending.take()) {
            (Ok(first), _) => {
                let (newest, ended) =
                    newest_after(first, documents, pause_until, &mut journal_writer);
                ends |= ended;
                newest
            }
            (Err(_), Some(document)) => document,
            (Err(_), None) if ends => return,
            (Err(_), None) => continue,
        };
        let began = Instant::now();
        if disabled {
            continue;
        }
        journal_writer.write(store);
        let written = store.write(&document, &format_date(jiff::Timestamp::now().as_second()));
        failure = written.as_ref().err().map(ToString::to_string);
        match written {
            Ok(()) => base::info!(
                "Wrote version {} of the CIB to disk (digest: {})",
                cib::CibVersion::of(&document),
                cib::digest::v2(&document),
            ),
            Err(error @ StoreError::Modified) => {
                disabled = true;
                base::crit!(
                    "Disabling disk writes after a failure to write {}: {error}. Changes are now \
                     in memory only. Save the CIB with `cibadmin --query`, then restart pacemaker \
                     on this node",
                    store.path().display(),
                );
            }
            Err(error) => {
                base::crit!(
                    "Cannot write {}: {error}; the configuration is in memory only, trying again \
                     in {} seconds. Check that the disk has free space and that hacluster owns the \
                     directory",
                    store.path().display(),
                    RETRY.as_secs()
                );
                pending = Some(document);
            }
        }
        if ends {
            return;
        }
        pause_until = Instant::now() + (began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
    }
}

/// Receives versions until `pause_until` and records each in the journal. Returns the newest
/// version, and whether the channel is closed.
fn newest_after(
    first: Arc<Element>,
    documents: &Receiver<Arc<Element>>,
    pause_until: Instant,
    journal_writer: &mut JournalWriter,
) -> (Arc<Element>, bool) {
    let mut newest = first;
    loop {
        journal_writer.record(&newest);
        match documents.recv_timeout(pause_until.saturating_duration_since(Instant::now())) {
            Ok(document) => newest = document,
            Err(RecvTimeoutError::Timeout) => return (newest, false),
            Err(RecvTimeoutError::Disconnected) => return (newest, true),
        }
    }
}

/// Formats seconds since 1970 as local time, for `cib-last-written`.
pub(super) fn format_date(epoch: i64) -> String {
    let time = jiff::Timestamp::from_second(epoch).unwrap_or_default();
    time.to_zoned(jiff::tz::TimeZone::system()).strftime("%a %b %e %H:%M:%S %Y").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_are_coalesced_and_flushed_on_drop() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let document = |epoch: u32| {
            let mut document = cib::empty(epoch);
            for at in 0..2000 {
                let id = at.to_string();
                let node = Element::new("node").with("id", &id).with("uname", format!("n{at}"));
                document.at_mut(&["configuration", "nodes"]).unwrap().push(node);
            }
            Arc::new(document)
        };
        let disk = Disk::new(Store::new(&dir, None), Arc::new(cib::empty(0))).unwrap();
        for epoch in 1..=30 {
            disk.write(document(epoch));
            std::thread::sleep(Duration::from_millis(5));
        }
        drop(disk);
        let loaded = Store::new(&dir, None).load().unwrap();
        assert_eq!(loaded.document.get("epoch"), Some("30"));
        let last = std::fs::read_to_string(dir.join("cib.last")).unwrap();
        assert!(last.trim().parse::<u32>().unwrap() < 25, "{last} writes");
        let journal = Store::new(&dir, None).journal().unwrap();
        assert!(journal.covers_epoch_of(&loaded.document));
        // The first version added the nodes; later ones only raised the version number.
        assert_eq!(journal.changes().map(|change| change.version.epoch).collect::<Vec<_>>(), [1]);
    }
}
