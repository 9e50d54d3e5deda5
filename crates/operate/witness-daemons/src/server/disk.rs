//! The witness's file, which can be replaced on a full disk.
//!
//! A spare file has its room already. It is overwritten, synced, and then exchanged with the real
//! one. That needs no new block or inode, and a power cut leaves the old or the new file. The room
//! consists of spaces after the JSON, so earlier releases read the file, too.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;
use std::time::Duration;

use base::Time;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

/// A check that takes as long counts as failed. More checks would wear out a memory card.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(1);
const BLOCK: usize = 4096;

pub(super) struct Disk {
    path: PathBuf,
    /// What the file must contain.
    bytes: Vec<u8>,
    /// Whether the next check must replace the file.
    is_in_doubt: bool,
    /// The last check, which has its own thread: a slow disk must not delay the heartbeats.
    check: Option<JoinHandle<io::Result<()>>>,
    checked_at: Option<Time>,
    failure: Option<String>,
}

impl Disk {
    /// The first check writes `bytes`, and so makes room in a file of an earlier release.
    pub fn new(path: PathBuf, bytes: Vec<u8>) -> Disk {
        let path = path.canonicalize().unwrap_or(path);
        Disk { path, bytes, is_in_doubt: true, check: None, checked_at: None, failure: None }
    }

    /// Why the last write has failed.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Replaces the file, and waits for the disk.
    pub fn save(&mut self, bytes: Vec<u8>) -> io::Result<()> {
        // This write supersedes the check's result.
        drop(self.check.take().map(JoinHandle::join));
        let result = replace(&self.path, &bytes);
        self.note(&result);
        result.map(|()| self.bytes = bytes)
    }

    /// Tests the write if that is due. Call it at least every [`RETRY_DELAY`].
    pub fn check(&mut self, now: Time) {
        if let Some(Ok(result)) = self.check.take_if(|it| it.is_finished()).map(JoinHandle::join) {
            self.note(&result);
        }
        let is_due = |interval| self.checked_at.is_none_or(|at| at + interval <= now);
        if self.check.is_some() {
            if is_due(CHECK_INTERVAL) {
                self.failure = Some("the disk does not respond".into());
            }
        } else if is_due(if self.is_in_doubt { RETRY_DELAY } else { CHECK_INTERVAL }) {
            let (path, bytes, is_in_doubt) =
                (self.path.clone(), self.bytes.clone(), self.is_in_doubt);
            let check = move || {
                if is_in_doubt || !path.exists() {
                    replace(&path, &bytes)?;
                }
                fill_spare(&path, &bytes)
            };
            (self.check, self.checked_at) =
                (std::thread::Builder::new().spawn(check).ok(), Some(now));
        }
    }

    fn note(&mut self, result: &io::Result<()>) {
        self.failure = result.as_ref().err().map(ToString::to_string);
        self.is_in_doubt = result.is_err();
    }
}

fn spare_of(path: &Path) -> PathBuf {
    path.with_extension("spare")
}

fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path.parent().unwrap_or(Path::new("/")))?.sync_all()
}

fn fill_spare(path: &Path, bytes: &[u8]) -> io::Result<()> {
    // If the last exchange was not synced, the spare is still the real file on the disk.
    sync_folder(path)?;
    let mut options = File::options();
    let spare =
        options.write(true).create(true).truncate(false).mode(0o600).open(spare_of(path))?;
    let own = spare.metadata()?;
    // The unit's user must be able to read what root has written.
    if let Some(real) = fs::metadata(path).ok().filter(|it| it.uid() != own.uid()) {
        let _ = fchown(&spare, Some(real.uid()), Some(real.gid()));
    }
    let mut padded = bytes.to_vec();
    padded.resize(bytes.len().max(usize::try_from(own.len()).map_err(io::Error::other)?), b' ');
    spare.write_all_at(&padded, 0)?;
    let room = (bytes.len() * 2).next_multiple_of(BLOCK).max(2 * BLOCK);
    // More room is only a precaution, which a full disk may refuse.
    let _ = spare.write_all_at(&vec![b' '; room.saturating_sub(padded.len())], padded.len() as u64);
    spare.sync_all()
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    fill_spare(path, bytes)?;
    match renameat_with(CWD, spare_of(path), CWD, path, RenameFlags::EXCHANGE) {
        // The file is new, or its file system cannot exchange files.
        Err(Errno::NOENT | Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP) => {
            fs::rename(spare_of(path), path)?
        }
        result => result?,
    }
    sync_folder(path)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Runs one check to its end.
    fn check(disk: &mut Disk, seconds: u64) {
        let now = Time::from_millis(seconds * 1000);
        disk.check(now);
        while disk.check.is_some() {
            std::thread::yield_now();
            disk.check(now);
        }
    }

    fn read(path: &Path) -> Vec<u32> {
        serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
    }

    /// It begins with a file of an earlier release.
    fn open(folder: &Path) -> (PathBuf, Disk) {
        let path = folder.join("state.json");
        fs::write(&path, "[1]").unwrap();
        let mut disk = Disk::new(path.clone(), b"[1]".into());
        check(&mut disk, 0);
        (path, disk)
    }

    #[test]
    fn a_write_needs_no_new_inode_and_no_more_room() {
        let folder = tempfile::tempdir().unwrap();
        let (path, mut disk) = open(folder.path());
        let used = || {
            let all =
                fs::read_dir(folder.path()).unwrap().map(|it| it.unwrap().metadata().unwrap());
            BTreeSet::from_iter(all.map(|it| (it.ino(), it.len())))
        };
        let before = used();
        for numbers in [vec![7; 1000], vec![8; 2000], vec![2], vec![3]] {
            disk.save(serde_json::to_vec(&numbers).unwrap()).unwrap();
            assert_eq!((read(&path), &used()), (numbers, &before));
        }
    }

    #[test]
    fn a_write_that_is_cut_off_leaves_the_previous_file() {
        let folder = tempfile::tempdir().unwrap();
        let (path, mut disk) = open(folder.path());
        disk.save(b"[2]".into()).unwrap();
        fill_spare(&path, b"[3, 4, \0\0\0\0").unwrap();
        assert_eq!(read(&path), [2]);
        Disk::new(path.clone(), b"[2]".into()).save(b"[5]".into()).unwrap();
        assert_eq!(read(&path), [5]);
    }

    #[test]
    fn the_check_finds_a_failure_and_its_end() {
        let folder = tempfile::tempdir().unwrap();
        let (path, mut disk) = open(folder.path());
        fs::remove_file(spare_of(&path)).unwrap();
        fs::create_dir(spare_of(&path)).unwrap();
        check(&mut disk, 10);
        assert!(disk.failure().is_some());
        assert!(disk.save(b"[2]".into()).is_err());
        fs::remove_dir(spare_of(&path)).unwrap();
        check(&mut disk, 11);
        assert_eq!((disk.failure(), read(&path)), (None, vec![1]));
        fs::remove_file(&path).unwrap();
        check(&mut disk, 21);
        assert_eq!(read(&path), [1]);
    }
}
