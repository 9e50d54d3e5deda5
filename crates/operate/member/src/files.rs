//! Replaces several files together, with rollback.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use base::os_error::with_remedy;
use corosync_conf::scratch::temp_file;

use crate::error::Error;

#[derive(Debug)]
pub struct NewFile {
    pub path: PathBuf,
    pub bytes: Vec<u8>,
    /// Only used if the file does not exist yet.
    pub mode: u32,
    /// The group of a file that does not exist yet. By default, that of its folder.
    pub gid: Option<u32>,
}

impl NewFile {
    pub fn new(path: impl Into<PathBuf>, bytes: &[u8], mode: u32) -> NewFile {
        NewFile { path: path.into(), bytes: bytes.to_vec(), mode, gid: None }
    }

    /// Replaces the file atomically, and waits for the disk.
    pub fn write(self) -> Result<(), Error> {
        FileTransaction::stage(&[self])?.apply().map(FileTransaction::commit)
    }
}

#[derive(Debug)]
struct Item {
    target: PathBuf,
    /// The staged file, until it is renamed into place.
    new: Option<tempfile::NamedTempFile>,
    /// A hard link to the previous file, for rollback.
    old: Option<PathBuf>,
    is_applied: bool,
}

/// A change to several files: stage, apply, then commit. Dropping it before the commit restores the
/// previous files.
#[derive(Debug)]
pub struct FileTransaction(Vec<Item>);

fn write_error(path: &Path, error: &io::Error) -> Error {
    Error::Refused(format!("cannot write {}: {}", path.display(), with_remedy(error)))
}

impl FileTransaction {
    /// Writes the new contents to temporary files next to their targets.
    pub fn stage(new_files: &[NewFile]) -> Result<FileTransaction, Error> {
        let item = |file: &NewFile| stage(file).map_err(|error| write_error(&file.path, &error));
        new_files.iter().map(item).collect::<Result<Vec<Item>, Error>>().map(FileTransaction)
    }

    /// Renames the staged files into place. On failure, the previous files are restored.
    pub fn apply(mut self) -> Result<FileTransaction, Error> {
        for item in &mut self.0 {
            apply(item).map_err(|error| write_error(&item.target, &error))?;
        }
        Ok(self)
    }

    /// Makes the change permanent.
    pub fn commit(mut self) {
        for item in self.0.drain(..) {
            if let Some(old) = &item.old {
                // A leftover backup is harmless.
                let _ = fs::remove_file(old);
            }
        }
    }
}

impl Drop for FileTransaction {
    fn drop(&mut self) {
        for item in self.0.drain(..) {
            let undone = match (&item.old, item.is_applied) {
                (Some(old), true) => fs::rename(old, &item.target),
                (None, true) => fs::remove_file(&item.target),
                (Some(old), false) => fs::remove_file(old),
                (None, false) => Ok(()),
            };
            if let Err(error) = undone {
                eprintln!(
                    "cannot roll back the change to {}: {error}. Check the file; any previous \
                     version is next to it as {STAGED_PREFIX}*.old",
                    item.target.display()
                );
            }
        }
    }
}

const STAGED_PREFIX: &str = ".quorate-new";

/// Removes staged files left by killed commands. They may contain keys.
fn remove_leftovers(dir: &Path) {
    corosync_conf::scratch::remove_leftovers(dir, STAGED_PREFIX);
}

/// Removes the file if it exists, and staged copies that a killed command left in the same folder.
pub fn remove(path: &Path) -> Result<(), Error> {
    let dir = path.parent().unwrap_or(Path::new("/"));
    remove_leftovers(dir);
    match fs::remove_file(path).and_then(|()| File::open(dir)?.sync_all()) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Error::Unknown(format!(
            "cannot remove {}: {}",
            path.display(),
            with_remedy(&error)
        ))),
        _ => Ok(()),
    }
}

fn stage(file: &NewFile) -> io::Result<Item> {
    // Replace the target of a symbolic link, not the link.
    let target = match file.path.canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => file.path.to_owned(),
        found => found?,
    };
    let dir = target.parent().unwrap_or(Path::new("/"));
    fs::create_dir_all(dir)?;
    remove_leftovers(dir);
    let new = temp_file(dir, STAGED_PREFIX, &file.bytes)?;
    let handle = File::open(new.path())?;
    match fs::metadata(&target) {
        Ok(old) => {
            handle.set_permissions(old.permissions())?;
            fchown(&handle, Some(old.uid()), Some(old.gid()))?;
        }
        Err(_) => {
            fchown(&handle, None, Some(file.gid.unwrap_or(fs::metadata(dir)?.gid())))?;
            handle.set_permissions(Permissions::from_mode(file.mode))?;
        }
    }
    handle.sync_all()?;
    Ok(Item { target, new: Some(new), old: None, is_applied: false })
}

fn apply(item: &mut Item) -> io::Result<()> {
    let Some(new) = item.new.take() else { return Ok(()) };
    let backup = new.path().with_extension("old");
    match fs::hard_link(&item.target, &backup) {
        Ok(()) => item.old = Some(backup),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    fs::rename(new.path(), &item.target)?;
    item.is_applied = true;
    let dir = item.target.parent().unwrap_or(Path::new("/"));
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_commits_or_rolls_back_all_files() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let (old, new) = (dir.join("old"), dir.join("sub/new"));
        fs::write(&old, "1").unwrap();
        fs::set_permissions(&old, Permissions::from_mode(0o640)).unwrap();
        let new_files = [NewFile::new(&old, b"2", 0o600), NewFile::new(&new, b"2", 0o400)];
        let read = |path: &Path| fs::read_to_string(path).ok();
        drop(FileTransaction::stage(&new_files).unwrap());
        assert_eq!((read(&old).as_deref(), read(&new)), (Some("1"), None));

        let applied = FileTransaction::stage(&new_files).unwrap().apply().unwrap();
        assert_eq!((read(&old).as_deref(), read(&new).as_deref()), (Some("2"), Some("2")));
        let mode = |path: &Path| fs::metadata(path).unwrap().mode() & 0o777;
        assert_eq!((mode(&old), mode(&new)), (0o640, 0o400));
        drop(applied);
        assert_eq!((read(&old).as_deref(), read(&new)), (Some("1"), None));

        // If one file cannot be written, none changes.
        let bad = NewFile::new("/proc/nosuch/file", b"", 0);
        let [first, _] = new_files;
        assert!(
            FileTransaction::stage(&[first, bad])
                .unwrap_err()
                .to_string()
                .starts_with("cannot write /proc/nosuch")
        );
        let file = NewFile::new(&old, b"3", 0o600);
        FileTransaction::stage(&[file]).unwrap().apply().unwrap().commit();
        assert_eq!(read(&old).as_deref(), Some("3"));
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2, "nothing is left over");
    }
}
