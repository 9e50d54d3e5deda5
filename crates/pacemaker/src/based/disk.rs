//! Writes the CIB to disk in a background thread, so that a slow disk does not delay requests.
//!
//! The thread writes the newest version and skips superseded ones. It retries while the disk is
//! full or failing. If another program modified the file, writes stay disabled until the daemon
//! restarts, as upstream does, so that a manual edit is not overwritten.
//!
//! The thread also maintains the journal of recent changes, which skips no version.
//!
//! Source: `spec/cib.md` §8.2.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use cib::journal::Journal;
use cib::store::{Store, Trouble};
use xml::Element;

/// The delay after a failed write.
const RETRY: Duration = Duration::from_secs(10);

/// After a write, pause for this multiple of its duration. Otherwise a large CIB that changes often
/// would keep the disk and a CPU busy.
const REST_TIMES: u32 = 7;
/// The longest pause. An acknowledged change is on disk within this time plus two writes.
const REST_MAX: Duration = Duration::from_secs(3);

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
            .spawn(move || write(&store, &documents, Chronicle::new(&store, loaded)))?;
        Ok(Disk { queue: Some(queue), thread: Some(thread) })
    }

    /// Queues a version for writing.
    pub fn write(&self, document: Arc<Element>) {
        if let Some(queue) = &self.queue
            && queue.send(document).is_err()
        {
            base::error!("The CIB is not written to disk any more");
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
            base::error!("The writer of the CIB ended badly");
        }
    }
}

/// Records each new version in the journal.
struct Chronicle {
    journal: Journal,
    last: Arc<Element>,
    has_news: bool,
}

impl Chronicle {
    fn new(store: &Store, loaded: Arc<Element>) -> Chronicle {
        // If the file was edited while the daemon was down, earlier changes cannot be undone.
        let journal = store.journal().and_then(|journal| journal.back_to(&loaded));
        Chronicle { journal: journal.unwrap_or_default(), last: loaded, has_news: false }
    }

    fn follow(&mut self, document: &Arc<Element>) {
        self.has_news |= self.journal.record(&self.last, document);
        self.last = document.clone();
    }

    fn write(&mut self, store: &Store) {
        if std::mem::take(&mut self.has_news)
            && let Err(error) = store.write_journal(&self.journal)
        {
            base::warning!("Cannot write the journal of changes: {error}");
        }
    }
}

fn write(store: &Store, documents: &Receiver<Arc<Element>>, mut chronicle: Chronicle) {
    // Set once another program has modified the file.
    let mut disabled = false;
    // The version whose write failed.
    let mut pending: Option<Arc<Element>> = None;
    let mut rest_until = Instant::now();
    loop {
        let next = match &pending {
            None => documents.recv().map_err(|_| RecvTimeoutError::Disconnected),
            Some(_) => documents.recv_timeout(RETRY),
        };
        // A pending write is also retried once at shutdown.
        let mut ends = next == Err(RecvTimeoutError::Disconnected);
        let document = match (next, pending.take()) {
            (Ok(first), _) => {
                let (newest, ended) = newest_after(first, documents, rest_until, &mut chronicle);
                ends |= ended;
                newest
            }
            (Err(_), Some(document)) => document,
            (Err(_), None) => return,
        };
        let began = Instant::now();
        if disabled {
            continue;
        }
        chronicle.write(store);
        match store.write(&document, &format_date(jiff::Timestamp::now().as_second())) {
            Ok(()) => base::info!(
                "Wrote version {} of the CIB to disk (digest: {})",
                cib::CibVersion::of(&document),
                cib::digest::v2(&document),
            ),
            Err(trouble @ Trouble::Modified) => {
                disabled = true;
                base::crit!(
                    "Disabling disk writes after a failure to write {}: {trouble}",
                    store.path().display(),
                );
            }
            Err(trouble) => {
                base::crit!(
                    "Cannot write {}: {trouble}; the configuration is in memory only, trying again in \
                     {} seconds",
                    store.path().display(),
                    RETRY.as_secs()
                );
                pending = Some(document);
            }
        }
        if ends {
            return;
        }
        rest_until = Instant::now() + (began.elapsed() * REST_TIMES).min(REST_MAX);
    }
}

/// Waits out the pause. Returns the newest version, and whether the channel is closed.
fn newest_after(
    first: Arc<Element>,
    documents: &Receiver<Arc<Element>>,
    rest_until: Instant,
    chronicle: &mut Chronicle,
) -> (Arc<Element>, bool) {
    let mut newest = first;
    loop {
        chronicle.follow(&newest);
        match documents.recv_timeout(rest_until.saturating_duration_since(Instant::now())) {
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
    fn the_newest_document_is_on_disk_at_the_end_and_not_every_one_before() {
        let dir = std::env::temp_dir().join(format!("quorate-disk-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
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
        assert!(journal.is_up_to(&loaded.document));
        // The first version added the nodes; later ones only raised the version number.
        assert_eq!(journal.changes().map(|change| change.version.epoch).collect::<Vec<_>>(), [1]);
        std::fs::remove_dir_all(&dir).unwrap();
    }
}
