//! Gives paths their new or their old state. Each file is replaced atomically, and is on the disk
//! afterwards.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::path::Path;

use rustix::fs::{self, AtFlags, FileType, Mode, OFlags};
use rustix::io::Errno;

use crate::entry::{Content, Digest, Entry};
use crate::folder::Folder;
use crate::{Result, cannot};

/// The name of a new file until it is complete. Patterns such as `*.conf` and `*` do not match it.
pub(crate) const TEMPORARY: &str = ".quorate-push";

pub(crate) type Contents<'a> = BTreeMap<Digest, &'a [u8]>;

/// `wanted` is sorted by its paths. `None` removes one.
pub(crate) fn all(wanted: &[(&Path, Option<&Entry>)], contents: &Contents<'_>) -> Result<()> {
    for (path, _) in wanted.iter().rev().filter(|it| it.1.is_none()) {
        remove(path).map_err(cannot("remove", path))?;
    }
    for (path, entry) in wanted.iter().filter_map(|it| Some((it.0, it.1?))) {
        replace(path, entry, contents).map_err(cannot("write", path))?;
    }
    Ok(())
}

/// Removes what a power cut may have left next to `path`.
pub(crate) fn remove_temporary(path: &Path) {
    if let Ok((folder, _)) = Folder::around(path) {
        // It rarely exists, and the next write in this folder removes it, too.
        let _ = fs::unlinkat(&folder, TEMPORARY, AtFlags::empty());
    }
}

fn is_folder(folder: &Folder, name: &OsStr) -> io::Result<Option<bool>> {
    match fs::statat(folder, name, AtFlags::SYMLINK_NOFOLLOW) {
        Ok(stat) => Ok(Some(FileType::from_raw_mode(stat.st_mode) == FileType::Directory)),
        Err(Errno::NOENT) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn unlink(folder: &Folder, name: &OsStr) -> io::Result<()> {
    match is_folder(folder, name)? {
        Some(true) => Ok(fs::unlinkat(folder, name, AtFlags::REMOVEDIR)?),
        Some(false) => Ok(fs::unlinkat(folder, name, AtFlags::empty())?),
        None => Ok(()),
    }
}

fn remove(path: &Path) -> io::Result<()> {
    let (folder, name) = Folder::around(path)?;
    unlink(&folder, name)?;
    Ok(fs::fsync(&folder)?)
}

fn replace(path: &Path, entry: &Entry, contents: &Contents<'_>) -> io::Result<()> {
    let (folder, name) = Folder::around(path)?;
    let was_folder = is_folder(&folder, name)? == Some(true);
    if entry.is_folder() {
        if !was_folder {
            unlink(&folder, name)?;
            fs::mkdirat(&folder, name, Mode::RWXU)?;
        }
        let below = folder.below(name)?;
        entry.attributes.write(below.as_fd())?;
        fs::fsync(&below)?;
    } else {
        let renamed = write_temporary(&folder, entry, contents).and_then(|()| {
            if was_folder {
                unlink(&folder, name)?;
            }
            Ok(fs::renameat(&folder, TEMPORARY, &folder, name)?)
        });
        renamed.inspect_err(|_| remove_temporary(path))?;
    }
    Ok(fs::fsync(&folder)?)
}

fn write_temporary(folder: &Folder, entry: &Entry, contents: &Contents<'_>) -> io::Result<()> {
    unlink(folder, TEMPORARY.as_ref())?;
    if let Content::Link(target) = &entry.content {
        let (owner, group) = entry.attributes.ids()?;
        fs::symlinkat(target, folder, TEMPORARY)?;
        return Ok(fs::chownat(folder, TEMPORARY, owner, group, AtFlags::SYMLINK_NOFOLLOW)?);
    }
    let content = entry.digest().and_then(|it| contents.get(it));
    let content =
        content.ok_or_else(|| io::Error::other("its stored content is missing or damaged"))?;
    let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
    let mut file = File::from(fs::openat(folder, TEMPORARY, flags, Mode::RUSR | Mode::WUSR)?);
    file.write_all(content)?;
    entry.attributes.write(file.as_fd())?;
    file.sync_all()
}
