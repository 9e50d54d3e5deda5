//! Writes the journal of events to disk. This runs in its own thread, so that a slow disk does not
//! delay the recorder ([`super::thread`]).

use std::fs::File;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use events::{Journal, Kind};

/// The journal is synced after this long without a record. Syncing during a recovery would compete
/// with the CIB and the agents for the disk.
const SYNC_DELAY: Duration = Duration::from_secs(2);
/// How many queued records one write takes in addition to the first.
const BATCH_MAX: usize = 256;

/// Runs until the channel is closed. Records that cannot be written are dropped.
pub(super) fn write(journal: &Journal, records: &Receiver<String>) {
    let mut unsynced: Option<File> = None;
    let mut is_failing = false;
    loop {
        let next = match unsynced {
            Some(_) => records.recv_timeout(SYNC_DELAY),
            None => records.recv().map_err(RecvTimeoutError::from),
        };
        let first = match next {
            Ok(first) => first,
            Err(RecvTimeoutError::Disconnected) => return,
            Err(RecvTimeoutError::Timeout) => {
                // The next write reports a failing disk.
                let _ = unsynced.take().map(|file| file.sync_data());
                continue;
            }
        };
        let batch: Vec<String> =
            std::iter::once(first).chain(records.try_iter().take(BATCH_MAX)).collect();
        let written = journal.writer().and_then(|mut writer| writer.append(&batch));
        match (&written, is_failing) {
            (Err(error), false) => base::warning!(
                "Cannot write the journal of events in {}: {error}. Only the other nodes store \
                 events until writing succeeds. Check that the disk has free space and that \
                 hacluster can write to the directory",
                base::paths::EVENTS
            ),
            (Ok(_), true) => base::notice!("Writing to the journal of events has resumed"),
            _ => {}
        }
        is_failing = written.is_err();
        unsynced = written.ok();
        // This node may be fenced next, and only these records would show why.
        let is_evidence = |it: &String| {
            matches!(events::kind_of(it.as_bytes()), Some(Kind::TokenLost | Kind::Paused))
        };
        if batch.iter().any(is_evidence) {
            let _ = unsynced.take().map(|file| file.sync_data());
        }
    }
}
