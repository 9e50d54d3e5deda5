//! Crash-safe replacement of a file's content while other programs hold it open.
//!
//! Programs pass a file in `CIB_file` and read it back through their own descriptor, so its inode,
//! owner, mode and links must not change. The content is replaced in place, in steps that can be
//! completed after an interruption:
//!
//! 1. Write the new content to a copy next to the file, and sync it.
//! 2. Set the first byte to 0, which no document starts with. The file is now **torn**.
//! 3. Grow the file to the new length. If the disk is full, restore the first byte and fail.
//! 4. Write the rest, then the first byte.
//! 5. Remove the copy.
//!
//! A torn file always has a complete copy. A copy next to an intact file is ignored: the
//! replacement had not started, had finished, or was overwritten by another program.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use programs::wait;

/// How long to wait for another tool's lock. A change normally takes milliseconds.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);

/// A file's ctime reveals later changes only once it is this old, because the kernel's clock for
/// file times ticks every few milliseconds.
const CTIME_MIN_AGE: Duration = Duration::from_millis(50);

/// Operations on the file and its copy. Tests inject failures and interruptions at each call.
trait Storage {
    /// Writes a new copy and syncs its content and directory entry.
    fn write_copy(&mut self, content: &[u8]) -> io::Result<()>;
    /// The copy's content, if it exists and can be trusted.
    fn read_copy(&mut self) -> io::Result<Option<Vec<u8>>>;
    /// Succeeds if the copy does not exist.
    fn remove_copy(&mut self) -> io::Result<()>;
    fn length(&mut self) -> io::Result<u64>;
    /// The file's first byte; `None` if the file is empty.
    fn first(&mut self) -> io::Result<Option<u8>>;
    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()>;
    fn truncate(&mut self, length: u64) -> io::Result<()>;
    fn sync(&mut self) -> io::Result<()>;
}

/// Steps 2 to 5 of the module documentation. The copy must already exist.
fn replace(storage: &mut impl Storage, content: &[u8]) -> io::Result<()> {
    let (old, first) = (storage.length()?, storage.first()?);
    if let Err(error) = tear_and_grow(storage, old, content.len() as u64) {
        // Rolling back needs no free disk space.
        storage.truncate(old)?;
        storage.write(0, first.as_slice())?;
        storage.sync()?;
        storage.remove_copy()?;
        return Err(error);
    }
    finish(storage, content)
}

/// Steps 2 and 3. `old` and `new` are the file's lengths.
fn tear_and_grow(storage: &mut impl Storage, old: u64, new: u64) -> io::Result<()> {
    storage.write(0, &[0])?;
    storage.sync()?;
    let more = usize::try_from(new.saturating_sub(old)).unwrap_or(usize::MAX);
    storage.write(old, &vec![0; more])
}

/// Steps 4 and 5. They are idempotent.
fn finish(storage: &mut impl Storage, content: &[u8]) -> io::Result<()> {
    storage.write(1, content.get(1..).unwrap_or_default())?;
    storage.truncate(content.len() as u64)?;
    storage.sync()?;
    storage.write(0, content.get(..1).unwrap_or_default())?;
    storage.sync()?;
    storage.remove_copy()
}

/// Completes an interrupted replacement, if any.
fn recover(storage: &mut impl Storage) -> io::Result<()> {
    match pending_content(storage)? {
        Some(content) => finish(storage, &content),
        None => Ok(()),
    }
}

/// The intended content of a torn file; `None` if the file is intact.
fn pending_content(storage: &mut impl Storage) -> io::Result<Option<Vec<u8>>> {
    if storage.first()? == Some(0) { storage.read_copy() } else { Ok(None) }
}

#[derive(Debug)]
struct DiskStorage {
    file: File,
    copy: PathBuf,
}

impl DiskStorage {
    /// Resolves symbolic links, so that the copy is next to the real file.
    fn new(file: File, path: &Path) -> io::Result<DiskStorage> {
        let real = path.canonicalize()?;
        let mut name = std::ffi::OsString::from(".");
        name.push(real.file_name().unwrap_or_default());
        name.push(".new");
        Ok(DiskStorage { file, copy: real.with_file_name(name) })
    }
}

impl Storage for DiskStorage {
    fn write_copy(&mut self, content: &[u8]) -> io::Result<()> {
        self.remove_copy()?;
        let owner = self.file.metadata()?;
        let copy = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&self.copy)?;
        // Best effort: only root can change the owner, and normally only root needs to.
        let _ = fchown(&copy, Some(owner.uid()), Some(owner.gid()));
        let written = copy.write_all_at(content, 0).and_then(|()| copy.sync_all()).and_then(|()| {
            let directory = self.copy.parent().unwrap_or(Path::new("."));
            File::open(directory)?.sync_all()
        });
        if written.is_err() {
            self.remove_copy()?;
        }
        written
    }

    fn read_copy(&mut self) -> io::Result<Option<Vec<u8>>> {
        let copy = OpenOptions::new()
            .read(true)
            .custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK)
            .open(&self.copy);
        let mut copy = match copy {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            other => other?,
        };
        let (copy_meta, file_meta) = (copy.metadata()?, self.file.metadata()?);
        // In a world-writable directory, any user could have created a file with this name.
        let ours = rustix::process::geteuid().as_raw();
        if !copy_meta.is_file() || ![0, ours, file_meta.uid()].contains(&copy_meta.uid()) {
            return Ok(None);
        }
        let mut content = Vec::new();
        copy.read_to_end(&mut content)?;
        Ok(Some(content))
    }

    fn remove_copy(&mut self) -> io::Result<()> {
        match std::fs::remove_file(&self.copy) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }

    fn length(&mut self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn first(&mut self) -> io::Result<Option<u8>> {
        let mut byte = [0];
        Ok((self.file.read_at(&mut byte, 0)? == 1).then_some(byte[0]))
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, at)
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.sync_all()
    }
}

/// Waits up to [`LOCK_TIMEOUT`] for a shared or exclusive lock.
fn lock(file: &File, exclusively: bool) -> io::Result<()> {
    let is_free = || {
        let tried = if exclusively { file.try_lock() } else { file.try_lock_shared() };
        // Some file systems do not support locks. Continue without one.
        !matches!(tried, Err(TryLockError::WouldBlock))
    };
    if wait::until_true(LOCK_TIMEOUT, Duration::from_millis(5), is_free) {
        return Ok(());
    }
    Err(io::Error::new(
        io::ErrorKind::ResourceBusy,
        "still locked by another program after 10 seconds; `lslocks` shows which",
    ))
}

/// The metadata used to detect that a file has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct FileStamp {
    inode: u64,
    length: u64,
    /// The ctime, in seconds and nanoseconds.
    changed: (i64, i64),
}

impl FileStamp {
    /// `None` if the file changed so recently that another change could get the same ctime.
    fn of(file: &File) -> io::Result<Option<FileStamp>> {
        let meta = file.metadata()?;
        let changed = (meta.ctime(), meta.ctime_nsec());
        let since = Duration::new(
            u64::try_from(changed.0).unwrap_or(0),
            u32::try_from(changed.1).unwrap_or(0),
        );
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let age = now.unwrap_or_default().checked_sub(since);
        let stamp = FileStamp { inode: meta.ino(), length: meta.len(), changed };
        Ok(age.is_some_and(|age| age > CTIME_MIN_AGE).then_some(stamp))
    }
}

/// The state of a file when it was read, for detecting later changes. With the default value, the
/// file always counts as changed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FileVersion(Option<FileStamp>);

/// Reads a file that other tools may be writing. Repairs a torn file if it is writable.
pub(crate) fn read(path: &Path) -> io::Result<(Vec<u8>, FileVersion)> {
    let file = File::open(path)?;
    if !file.metadata()?.is_file() {
        return Ok((xml::read_bytes(file)?, FileVersion::default()));
    }
    lock(&file, false)?;
    let mut disk = DiskStorage::new(file, path)?;
    if let Some(content) = pending_content(&mut disk)? {
        drop(disk);
        // Without write permission, return the intended content and leave the file torn.
        if let Ok(open) = LockedFile::new(path) {
            return open.read();
        }
        return Ok((content, FileVersion::default()));
    }
    let version = FileStamp::of(&disk.file)?;
    Ok((xml::read_bytes(&disk.file)?, FileVersion(version)))
}

/// A file that is locked exclusively until this value is dropped.
#[derive(Debug)]
pub(crate) struct LockedFile(DiskStorage);

impl LockedFile {
    /// Opens a file for writing, and repairs it if it is torn.
    pub(crate) fn new(path: &Path) -> io::Result<LockedFile> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        lock(&file, true)?;
        let mut disk = DiskStorage::new(file, path)?;
        recover(&mut disk)?;
        Ok(LockedFile(disk))
    }

    pub(crate) fn is_unchanged(&self, version: FileVersion) -> bool {
        version.0.is_some() && FileStamp::of(&self.0.file).is_ok_and(|stamp| stamp == version.0)
    }

    pub(crate) fn read(&self) -> io::Result<(Vec<u8>, FileVersion)> {
        let version = FileStamp::of(&self.0.file)?;
        // Use a separate offset, so that later reads also start at the beginning.
        let mut at = 0;
        let bytes = xml::read_bytes(ReadAt { file: &self.0.file, at: &mut at })?;
        Ok((bytes, FileVersion(version)))
    }

    /// Replaces the content. After an error, either the file has the old content or the next tool
    /// to open it completes the replacement.
    pub(crate) fn replace(&mut self, content: &[u8]) -> io::Result<()> {
        match self.0.write_copy(content) {
            Ok(()) => replace(&mut self.0, content),
            // The file may be writable even though its directory is not.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                self.replace_without_copy(content)
            }
            Err(error) => Err(error),
        }
    }

    /// The fallback if no copy can be created. Restores the old content on error.
    fn replace_without_copy(&mut self, content: &[u8]) -> io::Result<()> {
        let (old, _) = self.read()?;
        let file = &self.0.file;
        let write = |content: &[u8]| {
            file.write_all_at(content, 0)?;
            file.set_len(content.len() as u64)?;
            file.sync_all()
        };
        write(content).or_else(|error| write(&old).and(Err(error)))
    }
}

/// Creates a file atomically.
pub(crate) fn create(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut name = path.file_name().unwrap_or_default().to_os_string();
    name.push(format!(".{}", std::process::id()));
    let temporary = path.with_file_name(name);
    let result = File::create_new(&temporary).and_then(|file| {
        file.write_all_at(content, 0)?;
        file.sync_all()?;
        std::fs::rename(&temporary, path)
    });
    if result.is_err() {
        // Report the original error even if the cleanup fails.
        let _ = std::fs::remove_file(&temporary);
    }
    result
}

/// Reads a file without moving the descriptor's offset.
struct ReadAt<'a> {
    file: &'a File,
    at: &'a mut u64,
}

impl Read for ReadAt<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, *self.at)?;
        *self.at += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
mod tests;
