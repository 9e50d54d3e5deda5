//! Stores the id of the last quorate ring that had the local CIB. After a restart, the join
//! protocol uses it to recognize an outdated CIB. The file is in the CIB's folder, so that it is
//! moved or deleted together with the CIB.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use qb::background::Background;

use crate::controld::output::LastQuorum;
use crate::state_file;

static WRITER: Background = Background::new("last-quorum", 1);
/// The value that waits for the disk. A newer one replaces it.
static UNWRITTEN: Mutex<Option<LastQuorum>> = Mutex::new(None);

fn path() -> PathBuf {
    base::paths::CIB.path().join("last-quorum")
}

/// Has the ring and then the epoch. Earlier releases accept only the ring in the other file.
fn epoch_path() -> PathBuf {
    path().with_extension("epoch")
}

fn numbers(path: &Path) -> Option<Vec<u64>> {
    fs::read_to_string(path)
        .ok()?
        .strip_suffix('\n')?
        .split(' ')
        .map(|it| it.parse().ok())
        .collect()
}

pub(super) fn read() -> Option<LastQuorum> {
    let ring = *numbers(&path())?.first()?;
    let line = numbers(&epoch_path()).unwrap_or_default();
    // A lower ring means that an earlier release has run since.
    let epoch = line.get(1).filter(|_| line.first() >= Some(&ring)).copied();
    Some(LastQuorum { ring, epoch })
}

/// Does not wait for the disk, since this runs during a failover.
pub(super) fn write(last: Option<LastQuorum>) {
    if let Ok(mut unwritten) = UNWRITTEN.lock() {
        *unwritten = last;
    }
    WRITER.run(|| {
        let Ok(last) = UNWRITTEN.lock().map(|it| *it) else { return };
        store(&epoch_path(), last.and_then(|it| Some(format!("{} {}\n", it.ring, it.epoch?))));
        store(&path(), last.map(|it| format!("{}\n", it.ring)));
    });
}

/// Call this before the process exits.
pub(super) fn flush() {
    WRITER.flush(Duration::from_secs(1));
}

fn store(path: &Path, line: Option<String>) {
    let Some(line) = line else { return drop(fs::remove_file(path)) };
    if let Err(error) = state_file::replace(path, &line) {
        // An old value would count against a CIB that is current.
        let _ = fs::remove_file(path);
        base::warning!(
            "Cannot write {}: {error}. The file helps to detect an outdated CIB after a restart. \
             Check that the disk has free space and that hacluster owns the directory",
            path.display()
        );
    }
}
