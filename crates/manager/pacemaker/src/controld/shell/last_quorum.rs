//! Stores the id of the last quorate ring that had the local CIB. After a restart, the join
//! protocol uses it to recognize an outdated CIB. The file is in the CIB's folder, so that it is
//! moved or deleted together with the CIB.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use qb::background::Background;

use crate::controld::output::LastQuorum;

static WRITER: Background = Background::new("last-quorum", 1024);

fn path() -> PathBuf {
    base::paths::CIB.path().join("last-quorum")
}

/// Has the ring and then its members. Earlier releases accept only the ring in the other file.
fn members_path() -> PathBuf {
    path().with_extension("members")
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
    let line = numbers(&members_path()).unwrap_or_default();
    let members = line.strip_prefix(&[ring]).unwrap_or_default().iter();
    Some(LastQuorum { ring, members: members.filter_map(|id| u32::try_from(*id).ok()).collect() })
}

/// Does not wait for the disk, since this runs during a failover. The CIB manager syncs the folder
/// with the next change, and an incomplete file is read as unknown.
pub(super) fn write(last: Option<LastQuorum>) {
    WRITER.run(move || {
        let with_members = |it: &LastQuorum| {
            it.members.iter().fold(it.ring.to_string(), |line, id| format!("{line} {id}"))
        };
        store(&members_path(), last.as_ref().map(with_members));
        store(&path(), last.map(|it| it.ring.to_string()));
    });
}

/// Call this before the process exits.
pub(super) fn flush() {
    WRITER.flush(Duration::from_secs(1));
}

fn store(path: &Path, line: Option<String>) {
    let _ = fs::remove_file(path);
    if let Some(line) = line
        && let Err(error) = fs::write(path, format!("{line}\n"))
    {
        base::warning!(
            "Cannot write {}: {error}. The file helps to detect an outdated CIB after a restart. \
             Check that the disk has free space and that hacluster owns the directory",
            path.display()
        );
    }
}
