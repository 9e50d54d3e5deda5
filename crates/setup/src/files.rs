//! Several files change at once, and can be changed back.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use corosync_conf::scratch::Scratch;

/// A file to be.
#[derive(Debug)]
pub struct NewFile<'a> {
    /// Where.
    pub path: &'a Path,
    /// Its bytes.
    pub bytes: &'a [u8],
    /// Its mode, if it is not there yet.
    pub mode: u32,
}

#[derive(Debug)]
struct Item {
    target: PathBuf,
    new: Option<Scratch>,
    /// The old one, under another name.
    old: Option<PathBuf>,
    is_applied: bool,
}

/// New files beside the old ones. Dropped, they are gone, and what was taken is as it was.
#[derive(Debug)]
pub struct FileTransaction(Vec<Item>);

fn write_error(path: &Path, error: &io::Error) -> String {
    format!("cannot write {}: {error}", path.display())
}

impl FileTransaction {
    /// Writes the new files, all or none; nobody sees them yet.
    ///
    /// # Errors
    /// Which one could not be written, and why.
    pub fn stage(new_files: &[NewFile<'_>]) -> Result<FileTransaction, String> {
        let item = |file: &NewFile<'_>| stage(file).map_err(|error| write_error(file.path, &error));
        new_files.iter().map(item).collect::<Result<Vec<Item>, String>>().map(FileTransaction)
    }

    /// Puts them in the place of the old ones.
    ///
    /// # Errors
    /// What went wrong; the old ones are back then.
    pub fn apply(mut self) -> Result<FileTransaction, String> {
        for item in &mut self.0 {
            apply(item).map_err(|error| write_error(&item.target, &error))?;
        }
        Ok(self)
    }

    /// The change is for good.
    pub fn commit(mut self) {
        for item in self.0.drain(..) {
            if let Some(old) = &item.old {
                // It is a spare name of a file that nobody looks for.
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
                eprintln!("cannot restore {}: {error}", item.target.display());
            }
        }
    }
}

/// How the names of new files begin until they are in their place.
const STAGED_PREFIX: &str = ".quorate-new";

/// Removes new files of commands that were killed. They may hold keys.
pub(crate) fn remove_leftovers(dir: &Path) {
    corosync_conf::scratch::remove_leftovers(dir, STAGED_PREFIX);
}

fn stage(file: &NewFile<'_>) -> io::Result<Item> {
    // A link stays a link.
    let target = match file.path.canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => file.path.to_owned(),
        found => found?,
    };
    let dir = target.parent().unwrap_or(Path::new("/"));
    fs::create_dir_all(dir)?;
    remove_leftovers(dir);
    let new = Scratch::new(dir, STAGED_PREFIX, file.bytes)?;
    let handle = File::open(new.path())?;
    match fs::metadata(&target) {
        Ok(old) => {
            fchown(&handle, Some(old.uid()), Some(old.gid()))?;
            handle.set_permissions(old.permissions())?;
        }
        Err(_) => {
            // A new file belongs to its folder's group, as the package made that.
            fchown(&handle, None, Some(fs::metadata(dir)?.gid()))?;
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
        let dir = std::env::temp_dir().join(format!("setup-files-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let (old, new) = (dir.join("old"), dir.join("sub/new"));
        fs::write(&old, "1").unwrap();
        fs::set_permissions(&old, Permissions::from_mode(0o640)).unwrap();
        let new_files = [
            NewFile { path: &old, bytes: b"2", mode: 0o600 },
            NewFile { path: &new, bytes: b"2", mode: 0o400 },
        ];
        let read = |path: &Path| fs::read_to_string(path).ok();
        drop(FileTransaction::stage(&new_files).unwrap());
        assert_eq!((read(&old).as_deref(), read(&new)), (Some("1"), None));

        let applied = FileTransaction::stage(&new_files).unwrap().apply().unwrap();
        assert_eq!((read(&old).as_deref(), read(&new).as_deref()), (Some("2"), Some("2")));
        let mode = |path: &Path| fs::metadata(path).unwrap().mode() & 0o777;
        assert_eq!((mode(&old), mode(&new)), (0o640, 0o400));
        drop(applied);
        assert_eq!((read(&old).as_deref(), read(&new)), (Some("1"), None));

        // One that cannot be written keeps all as they were.
        let bad = NewFile { path: Path::new("/proc/nosuch/file"), bytes: b"", mode: 0 };
        let [first, _] = new_files;
        assert!(
            FileTransaction::stage(&[first, bad])
                .unwrap_err()
                .starts_with("cannot write /proc/nosuch")
        );
        let file = NewFile { path: &old, bytes: b"3", mode: 0o600 };
        FileTransaction::stage(&[file]).unwrap().apply().unwrap().commit();
        assert_eq!(read(&old).as_deref(), Some("3"));
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2, "nothing is left over");
        fs::remove_dir_all(&dir).unwrap();
    }
}
