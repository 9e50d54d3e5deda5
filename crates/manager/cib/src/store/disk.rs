//! The file system interface of the store. Tests implement it to inject a fault at any call.

use std::fmt::Debug;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};

pub trait Disk: Debug + Send + Sync {
    /// Creates a directory and its parents, if missing.
    fn make_dir(&self, path: &Path) -> io::Result<()>;

    fn exists(&self, path: &Path) -> bool;

    /// Fails if the file exists and is not writable.
    fn check_writable(&self, path: &Path) -> io::Result<()>;

    /// Reads a text file. Fails with [`io::ErrorKind::InvalidData`] if it cannot be decoded.
    fn read(&self, path: &Path) -> io::Result<String>;

    /// Lists a directory's files by the time of their last status change (ctime), oldest first.
    fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>>;

    /// Creates a file with this owner (uid, gid) and mode, and syncs it. A failure may leave a
    /// partial file.
    fn create(
        &self,
        path: &Path,
        text: &str,
        owner: Option<(u32, u32)>,
        mode: u32,
    ) -> io::Result<()>;

    /// Renames a file, replacing any existing target.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Creates a hard link.
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;

    fn remove(&self, path: &Path) -> io::Result<()>;

    fn sync(&self, dir: &Path) -> io::Result<()>;
}

#[derive(Debug, Clone, Copy, Default)]
pub struct FileSystem;

impl Disk for FileSystem {
    fn make_dir(&self, path: &Path) -> io::Result<()> {
        if path.exists() {
            return Ok(());
        }
        DirBuilder::new().recursive(true).mode(0o750).create(path)
    }

    fn exists(&self, path: &Path) -> bool {
        path.exists()
    }

    fn check_writable(&self, path: &Path) -> io::Result<()> {
        match OpenOptions::new().append(true).open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other.map(drop),
        }
    }

    fn read(&self, path: &Path) -> io::Result<String> {
        Ok(xml::decode(fs::read(path)?)?)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for entry in fs::read_dir(path)? {
            let path = entry?.path();
            // A file may be deleted during the listing.
            if let Ok(meta) = fs::metadata(&path)
                && meta.is_file()
            {
                files.push((meta.ctime(), meta.ctime_nsec(), path));
            }
        }
        files.sort();
        Ok(files.into_iter().map(|(_, _, path)| path).collect())
    }

    fn create(
        &self,
        path: &Path,
        text: &str,
        owner: Option<(u32, u32)>,
        mode: u32,
    ) -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
        if let Some((uid, gid)) = owner {
            // Without permission to chown, keep our own ownership. That suits tests and single-user
            // hosts.
            let _ = chown(path, Some(uid), Some(gid));
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn sync(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }
}
