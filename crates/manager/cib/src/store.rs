//! Stores the CIB on disk. Writes are atomic, with a signature and numbered backups, so the CIB
//! survives a full disk, a torn write or a digest mismatch. The *signature* of a file is its MD5
//! digest ([`digest::v1`]), stored next to it as `NAME.sig`.
//!
//! Source: `spec/cib.md` §8.

mod disk;
mod error;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use xml::{Element, Parsed};

pub use disk::{Disk, FileSystem};
pub use error::StoreError;

use crate::digest::{self, Escaping};
use crate::document::empty;
use crate::journal::Journal;
use crate::rc::ResultCode;
use crate::schema;
use crate::upgrade;

pub use base::paths::CIB as DIRECTORY;

/// The transient attribute in which a node publishes why it cannot save its CIB.
pub const UNSAVED_ATTRIBUTE: &str = "#cib-unsaved";

/// Backup numbers wrap to 0 at this value.
const SERIES_MAX: u32 = 100;

/// File modes. The CIB may contain passwords; the backup counter is not sensitive.
const OWNER_ONLY: u32 = 0o600;
const GROUP_READS: u32 = 0o640;

/// The directory that holds the CIB file, its backups and the journal.
#[derive(Debug, Clone)]
pub struct Store {
    dir: PathBuf,
    name: String,
    /// The uid and gid for new files.
    owner: Option<(u32, u32)>,
    disk: Arc<dyn Disk>,
}

/// What [`Store::load`] found.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The document, whose status has only the records of jobs.
    pub document: Element,
    pub source: Source,
    /// Problems found while loading, for the log.
    pub notes: Vec<String>,
}

/// Where a loaded document came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    File,
    Backup(PathBuf),
    /// No usable file was found.
    Nothing,
}

impl Store {
    /// A store for `cib.xml` in `dir`. Files are chowned to `owner` (uid, gid), if permitted.
    pub fn new(dir: impl Into<PathBuf>, owner: Option<(u32, u32)>) -> Store {
        Store::on(Arc::new(FileSystem), dir, owner)
    }

    /// Like [`new`](Self::new), with a custom file system.
    pub fn on(disk: Arc<dyn Disk>, dir: impl Into<PathBuf>, owner: Option<(u32, u32)>) -> Store {
        Store { dir: dir.into(), name: "cib.xml".to_owned(), owner, disk }
    }

    pub fn path(&self) -> PathBuf {
        self.dir.join(&self.name)
    }

    fn signature(&self) -> PathBuf {
        signature_of(&self.path())
    }

    /// Loads the CIB file, falling back to the newest intact backup and then to an empty CIB. An
    /// unusable file is preserved as `cib.auto.…`.
    ///
    /// # Errors
    /// The file exists but is not writable ([`io::ErrorKind::PermissionDenied`]).
    pub fn load(&self) -> io::Result<Loaded> {
        let mut notes = Vec::new();
        self.disk.make_dir(&self.dir)?;
        for path in [self.path(), self.signature()] {
            self.disk.check_writable(&path)?;
        }
        let disk = self.disk.as_ref();
        let (mut read, source) = match verified(disk, &self.path()) {
            Ok(read) => (read, Source::File),
            Err(StoreError::Missing) => self.fall_back(&mut notes),
            Err(StoreError::Modified) if self.finish_write(&mut notes) => {
                match verified(disk, &self.path()) {
                    Ok(read) => (read, Source::File),
                    Err(error) => self.replace_broken(&error, &mut notes),
                }
            }
            Err(error) => self.replace_broken(&error, &mut notes),
        };
        if read.escaped_count > 0 && source == Source::File {
            self.rewrite_escaped(&read, &mut notes);
        }
        normalize_loaded(&mut read.root);
        Ok(Loaded { document: read.root, source, notes })
    }

    /// Rewrites a file in which an older version stored illegal XML characters. Other programs stop
    /// reading at the first such character.
    fn rewrite_escaped(&self, read: &Parsed, notes: &mut Vec<String>) {
        let path = self.path();
        let (path, count) = (path.display(), read.escaped_count);
        notes.push(match self.back_up().and_then(|()| self.save(&read.root)) {
            Ok(()) => format!(
                "{path}: contained {count} control characters that are illegal in XML; replaced \
                 them with octal escapes such as \\033"
            ),
            Err(error) => format!(
                "{path}: cannot rewrite the file to escape {count} illegal control characters, so \
                 other programs cannot read all of it: {error}. Check the free space and \
                 permissions of its directory"
            ),
        });
    }

    fn replace_broken(&self, error: &StoreError, notes: &mut Vec<String>) -> (Parsed, Source) {
        notes.push(format!("{}: {error}; trying the backups", self.path().display()));
        self.preserve_corrupt_file(notes);
        self.fall_back(notes)
    }

    /// Completes an interrupted write. The document is renamed into place before its signature, so
    /// a crash in between leaves the signature under its temporary name. Returns whether such a
    /// signature was found and renamed.
    fn finish_write(&self, notes: &mut Vec<String>) -> bool {
        let Ok((_, read)) = read(self.disk.as_ref(), &self.path()) else { return false };
        let Ok(entries) = self.disk.list(&self.dir) else { return false };
        let leftover = entries.into_iter().find(|path| {
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(".cib-sig."))
                && self.disk.read(path).is_ok_and(|sum| digest::is_v1(&read.root, sum.trim()))
        });
        let Some(leftover) = leftover else { return false };
        match self
            .disk
            .rename(&leftover, &self.signature())
            .and_then(|()| self.disk.sync(&self.dir))
        {
            Ok(()) => {
                notes.push(format!(
                    "{}: the last write was interrupted before the signature (.sig file) was in \
                     place; completed that write, so no action is needed",
                    self.path().display()
                ));
                true
            }
            Err(error) => {
                notes.push(format!(
                    "cannot rename {} to complete an interrupted write: {error}. Check the free \
                     space and permissions of its directory",
                    leftover.display()
                ));
                false
            }
        }
    }

    fn preserve_corrupt_file(&self, notes: &mut Vec<String>) {
        let unused_path = (0..10_000)
            .map(|number| self.dir.join(format!("cib.auto.{number:06}")))
            .find(|path| !self.disk.exists(path));
        let Some(unused_path) = unused_path else { return };
        for (from, to) in
            [(self.path(), unused_path.clone()), (self.signature(), signature_of(&unused_path))]
        {
            match self.disk.rename(&from, &to) {
                Ok(()) => {
                    notes.push(format!("kept the unusable {} as {}", from.display(), to.display()))
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => notes.push(format!(
                    "cannot rename the unusable {} to {}: {error}. Move the file away by hand, so \
                     that the configuration can be saved",
                    from.display(),
                    to.display()
                )),
            }
        }
    }

    /// Reads the newest intact backup, or returns an empty CIB.
    fn fall_back(&self, notes: &mut Vec<String>) -> (Parsed, Source) {
        let entries = match self.disk.list(&self.dir) {
            Ok(entries) => entries,
            Err(error) => {
                notes.push(format!(
                    "cannot list the backups in {}: {error}. Check that the directory exists and \
                     that hacluster owns it",
                    self.dir.display()
                ));
                Vec::new()
            }
        };
        // `entries` is sorted oldest first; try the newest first.
        for path in entries.into_iter().rev() {
            let name = path.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
            if !name.starts_with("cib-") || name.ends_with(".sig") {
                continue;
            }
            match verified(self.disk.as_ref(), &path) {
                Ok(read) => return (read, Source::Backup(path)),
                Err(error) => {
                    notes.push(format!("{}: {error}; skipping this backup", path.display()))
                }
            }
        }
        (Parsed { root: empty(0), escaped_count: 0 }, Source::Nothing)
    }

    /// Writes the document, keeping the former one as a backup.
    ///
    /// # Errors
    /// [`StoreError::Modified`] if the file was changed externally (nothing is written then).
    /// [`StoreError::Backup`] or [`StoreError::Save`] on I/O errors.
    pub fn write(&self, document: &Element, now: &str) -> Result<(), StoreError> {
        match verified(self.disk.as_ref(), &self.path()) {
            Ok(_) | Err(StoreError::Missing) => {}
            // A mismatch is either our own interrupted write or an external change.
            Err(StoreError::Modified) if self.finish_write(&mut Vec::new()) => {}
            Err(StoreError::Modified | StoreError::Encoding(_) | StoreError::Malformed(_)) => {
                return Err(StoreError::Modified);
            }
            Err(error) => return Err(error),
        }
        self.back_up().map_err(StoreError::Backup)?;
        let mut document = document.clone();
        document.set("num_updates", "0");
        document.set("cib-last-written", now);
        crate::jobs::drop_other_status(&mut document);
        self.save(&document).map_err(StoreError::Save)
    }

    fn journal_path(&self) -> PathBuf {
        self.dir.join("changes.xml")
    }

    /// The journal of the last changes, if there is one that can be read.
    pub fn journal(&self) -> Option<Journal> {
        let text = self.disk.read(&self.journal_path()).ok()?;
        xml::parse(&text).ok().map(|xml| Journal::read(&xml))
    }

    pub fn write_journal(&self, journal: &Journal) -> io::Result<()> {
        let new = self.temporary("changes", &journal.to_xml().to_text(), OWNER_ONLY)?;
        self.disk.rename(&new, &self.journal_path())?;
        self.disk.sync(&self.dir)
    }

    /// Hard-links the current file and its signature as `cib-N.raw` and `cib-N.raw.sig`. The file
    /// `cib.last` holds the next N.
    fn back_up(&self) -> io::Result<()> {
        let last = self.dir.join("cib.last");
        let number = self
            .disk
            .read(&last)
            .ok()
            .and_then(|text| text.trim().parse::<u32>().ok())
            .filter(|number| *number < SERIES_MAX)
            .unwrap_or(0);
        let backup = self.dir.join(format!("cib-{number}.raw"));
        for (from, to) in [(self.path(), backup.clone()), (self.signature(), signature_of(&backup))]
        {
            ignore_missing(self.disk.remove(&to))?;
            ignore_missing(self.disk.link(&from, &to))?;
        }
        let next = if number + 1 < SERIES_MAX { number + 1 } else { 0 };
        let new = self.temporary("tmp", &next.to_string(), GROUP_READS)?;
        self.disk.rename(&new, &last)?;
        self.disk.sync(&self.dir)
    }

    fn save(&self, document: &Element) -> io::Result<()> {
        let text = document.to_stored();
        let (path, signature) = (self.path(), self.signature());
        let tmp = self.temporary("cib", &text, OWNER_ONLY)?;
        // Use the escaping of the release that wrote the document, which may run here next.
        let escaping = Escaping::of_writer(document);
        let sum = digest::v1(document, escaping);
        let tmp_sum = self.temporary("sig", &sum, OWNER_ONLY)?;
        // Verify the new file before it replaces the old one.
        let reread = self.disk.read(&tmp)?;
        if !xml::parse(&reread).is_ok_and(|reread| digest::v1(&reread, escaping) == sum) {
            ignore_missing(self.disk.remove(&tmp))?;
            ignore_missing(self.disk.remove(&tmp_sum))?;
            return Err(io::Error::other(
                "the file read back differs from what was written; check the kernel log for disk \
                 errors, and report a bug if there are none",
            ));
        }
        self.disk.rename(&tmp, &path)?;
        self.disk.rename(&tmp_sum, &signature)?;
        self.disk.sync(&self.dir)
    }

    /// Writes and syncs a temporary file.
    fn temporary(&self, kind: &str, text: &str, mode: u32) -> io::Result<PathBuf> {
        let path = self.dir.join(format!(".cib-{kind}.{}", std::process::id()));
        ignore_missing(self.disk.remove(&path))?;
        if let Err(error) = self.disk.create(&path, text, self.owner, mode) {
            ignore_missing(self.disk.remove(&path))?;
            return Err(error);
        }
        Ok(path)
    }
}

fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}

fn signature_of(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".sig");
    PathBuf::from(name)
}

/// Reads a document and checks its signature, if it has one.
fn verified(disk: &dyn Disk, path: &Path) -> Result<Parsed, StoreError> {
    let (text, read) = read(disk, path)?;
    let signature = match disk.read(&signature_of(path)) {
        Ok(signature) => signature,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(read),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(StoreError::Modified);
        }
        Err(error) => return Err(StoreError::Io(error)),
    };
    let is_of = |document: &Element| digest::is_v1(document, signature.trim());
    // Older versions signed characters that the parser now replaces.
    if is_of(&read.root) || xml::parse_unsanitized(&text).is_ok_and(|document| is_of(&document)) {
        Ok(read)
    } else {
        Err(StoreError::Modified)
    }
}

/// Reads a document without looking for a signature.
fn read(disk: &dyn Disk, path: &Path) -> Result<(String, Parsed), StoreError> {
    let text = disk.read(path).map_err(StoreError::of_read)?;
    let read = xml::parse_counting_escapes(&text)?;
    Ok((text, read))
}

/// Prepares a loaded document: adds a status section and missing counters, and removes state that
/// must not survive a restart.
pub fn normalize_loaded(document: &mut Element) {
    crate::jobs::drop_other_status(document);
    document.child_or_new("status");
    for name in ["admin_epoch", "epoch", "num_updates"] {
        if !document.has(name) {
            document.set(name, "0");
        }
    }
    document.unset("dc-uuid");
    if !document.has("validate-with")
        && let Some(name) = best_schema(document)
    {
        document.set("validate-with", name);
    }
}

/// The newest of the [`schema::known`] schemas in which the document is valid.
fn best_schema(document: &Element) -> Option<&'static str> {
    schema::known().rev().find(|name| {
        schema::version_of(name).is_some_and(|version| {
            let mut named = document.clone();
            named.set("validate-with", *name);
            schema::validate_as(&named, version).is_ok()
        })
    })
}

/// Checks that a document is valid, either as it is or after an upgrade.
///
/// # Errors
/// [`ResultCode::SCHEMA_VALIDATION`].
pub fn check_usable(document: &Element) -> Result<(), ResultCode> {
    if schema::validate(document).is_ok() {
        return Ok(());
    }
    upgrade::upgrade(document, None).map(|_| ())
}

#[cfg(test)]
mod faults;
#[cfg(test)]
mod tests;
