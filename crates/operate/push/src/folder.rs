//! Reads files without following any link.
//!
//! A service's user may own a folder, and could replace a part of a path with a link while root works
//! there. So every access begins at an open [`Folder`].

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, Read as _};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::{Component, Path};

use plans::service::files::BYTES_MAX;
use rustix::fs::{self, AtFlags, FileType, Mode, OFlags};
use rustix::io::Errno;

use crate::attributes::Attributes;
use crate::entry::{Content, Digest, Entry};

/// Opening a pipe must not wait.
const READ: OFlags =
    OFlags::RDONLY.union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC).union(OFlags::NONBLOCK);

pub(crate) struct Folder(OwnedFd);

impl AsFd for Folder {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

impl Folder {
    pub fn open(path: &Path) -> io::Result<Folder> {
        let root = Folder(fs::open("/", READ, Mode::empty())?);
        path.components().try_fold(root, |folder, part| match part {
            Component::RootDir => Ok(folder),
            Component::Normal(name) => folder.below(name),
            _ => Err(io::ErrorKind::InvalidInput.into()),
        })
    }

    /// The folder that contains `path`, and the name there.
    pub fn around(path: &Path) -> io::Result<(Folder, &OsStr)> {
        let (parent, name) =
            path.parent().zip(path.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
        Ok((Folder::open(parent)?, name))
    }

    pub fn below(&self, name: &OsStr) -> io::Result<Folder> {
        Ok(Folder(fs::openat(self, name, READ | OFlags::DIRECTORY, Mode::empty())?))
    }

    /// At most `limit` of its names.
    pub fn names(&self, limit: usize) -> io::Result<Vec<OsString>> {
        let name = |it: fs::DirEntry| OsStr::from_bytes(it.file_name().to_bytes()).to_owned();
        let all = fs::Dir::read_from(self)?.map(|it| Ok(name(it?)));
        all.filter(|it| !matches!(it, Ok(it) if it == "." || it == "..")).take(limit).collect()
    }
}

/// The entry at `path`, with the content of a file. That ends one byte after [`BYTES_MAX`].
pub(crate) fn read(path: &Path) -> io::Result<Option<(Entry, Vec<u8>)>> {
    let found = Folder::around(path).and_then(|(folder, name)| {
        Ok((fs::statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW)?, folder, name))
    });
    let is_absent = |error: &io::Error| {
        matches!(Errno::from_io_error(error), Some(Errno::NOENT | Errno::NOTDIR | Errno::LOOP))
    };
    let (stat, folder, name) = match found {
        Err(error) if is_absent(&error) => return Ok(None),
        found => found?,
    };
    let mut bytes = Vec::new();
    let (content, attributes) = match FileType::from_raw_mode(stat.st_mode) {
        FileType::RegularFile | FileType::Directory => {
            let file = File::from(fs::openat(&folder, name, READ, Mode::empty())?);
            // Another file may have taken the name meanwhile.
            let stat = fs::fstat(&file)?;
            let content = match FileType::from_raw_mode(stat.st_mode) {
                FileType::Directory => Content::Folder,
                FileType::RegularFile => {
                    (&file).take(BYTES_MAX + 1).read_to_end(&mut bytes)?;
                    Content::File(Digest::of(&bytes))
                }
                _ => Content::Special,
            };
            (content, Attributes::read(&stat, Some(file.as_fd()))?)
        }
        FileType::Symlink => {
            let target =
                OsString::from_vec(fs::readlinkat(&folder, name, Vec::new())?.into_bytes());
            (Content::Link(target.into()), Attributes::read(&stat, None)?)
        }
        _ => (Content::Special, Attributes::read(&stat, None)?),
    };
    Ok(Some((Entry { content, attributes }, bytes)))
}
