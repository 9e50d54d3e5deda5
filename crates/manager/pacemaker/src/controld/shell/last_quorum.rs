//! Stores the id of the last quorate ring that had the local CIB. After a restart, the join
//! protocol uses it to recognize an outdated CIB. The file is in the CIB's folder, so that it is
//! moved or deleted together with the CIB.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use qb::background::Background;

static WRITER: Background = Background::new("last-quorum", 1024);

fn path() -> PathBuf {
    base::paths::CIB.path().join("last-quorum")
}

pub(super) fn read() -> Option<u64> {
    fs::read_to_string(path()).ok()?.strip_suffix('\n')?.parse().ok()
}

/// Does not wait for the disk, since this runs during a failover. The CIB manager syncs the folder
/// with the next change, and an incomplete file is read as unknown.
pub(super) fn write(ring: Option<u64>) {
    WRITER.run(move || store(ring));
}

/// Call this before the process exits.
pub(super) fn flush() {
    WRITER.flush(Duration::from_secs(1));
}

fn store(ring: Option<u64>) {
    let path = path();
    let _ = fs::remove_file(&path);
    if let Some(ring) = ring
        && let Err(error) = fs::write(&path, format!("{ring}\n"))
    {
        base::warning!(
            "Cannot write {}: {error}. The file helps to detect an outdated CIB after a restart. \
             Check that the disk has free space and that hacluster owns the directory",
            path.display()
        );
    }
}
