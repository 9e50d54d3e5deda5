//! The journal on disk: numbered segment files with one record per line.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, chown, fchown};
use std::path::{Path, PathBuf};

use crate::id::EventId;
use crate::open;
use crate::record::{self, Record};

/// A new segment begins once the last one has this many bytes.
pub(crate) const SEGMENT_SIZE: u64 = 512 << 10;
/// The number of segments that are kept.
pub(crate) const SEGMENTS_MAX: usize = 16;
/// The version of the format is part of each file name. Other files are ignored.
const PREFIX: &str = "v1-";
const SUFFIX: &str = ".jsonl";
/// The records of deleted segments that are still needed; see [`open`].
const OPEN_FILE: &str = "v1-open.jsonl";

/// A node's journal. Only root and the cluster user can read it.
#[derive(Clone, Debug)]
pub struct Journal {
    pub(crate) folder: PathBuf,
}

/// The complete lines of `bytes`, without their line ends.
pub(crate) fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n').filter_map(|line| line.strip_suffix(b"\n"))
}

/// Empty if the file does not exist.
fn read_from(path: &Path, offset: u64) -> io::Result<Vec<u8>> {
    use io::{Read, Seek};
    let mut file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        file => file?,
    };
    file.seek(io::SeekFrom::Start(offset))?;
    let mut bytes = Vec::new();
    // The limit only guards against a damaged file; valid segments are much smaller.
    file.take(4 * SEGMENT_SIZE).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Calls `visit` with the id and the text of each line.
pub(crate) fn scan_file(path: &Path, mut visit: impl FnMut(EventId, &[u8])) -> io::Result<()> {
    for line in lines(&read_from(path, 0)?) {
        if let Some(id) = record::id_of(line) {
            visit(id, line);
        }
    }
    Ok(())
}

impl Journal {
    /// This node's journal.
    pub fn local() -> Journal {
        Journal::at(base::paths::EVENTS.path())
    }

    /// The journal in `folder`. A missing folder is an empty journal.
    pub fn at(folder: &Path) -> Journal {
        Journal { folder: folder.to_owned() }
    }

    pub(crate) fn path(&self, segment: u64) -> PathBuf {
        self.folder.join(format!("{PREFIX}{segment:08}{SUFFIX}"))
    }

    /// The numbers of the segments, oldest first.
    pub(crate) fn segments(&self) -> io::Result<Vec<u64>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let number = |entry: fs::DirEntry| {
            entry.file_name().to_str()?.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
        };
        let mut numbers: Vec<u64> = entries.flatten().filter_map(number).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// A segment's bytes from `offset` on. Empty if the segment was deleted meanwhile.
    pub(crate) fn bytes(&self, segment: u64, offset: u64) -> io::Result<Vec<u8>> {
        read_from(&self.path(segment), offset)
    }

    /// The open records come last, so that they include those of a segment deleted meanwhile.
    pub(crate) fn files(&self) -> io::Result<Vec<PathBuf>> {
        let segments = self.segments()?.into_iter().map(|it| self.path(it));
        Ok(segments.chain([self.folder.join(OPEN_FILE)]).collect())
    }

    /// As [`scan_file`] for all files. A line may be visited twice.
    pub(crate) fn scan(&self, mut visit: impl FnMut(EventId, &[u8])) -> io::Result<()> {
        self.files()?.iter().try_for_each(|path| scan_file(path, &mut visit))
    }

    /// The last `count` records, in the order of writing.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub fn tail(&self, count: usize) -> io::Result<Vec<Record>> {
        let mut records = Vec::new();
        for segment in self.segments()?.into_iter().rev() {
            let bytes = self.bytes(segment, 0)?;
            let lines: Vec<&[u8]> = lines(&bytes).collect();
            let missing = count - records.len();
            records.extend(lines.into_iter().rev().filter_map(Record::decode).take(missing));
            if records.len() == count {
                break;
            }
        }
        records.reverse();
        Ok(records)
    }

    /// Opens the journal for appending, and creates its folder if necessary. Waits until no other
    /// writer has it open.
    ///
    /// # Errors
    /// The folder cannot be created or locked.
    pub fn writer(&self) -> io::Result<Writer<'_>> {
        match fs::DirBuilder::new().mode(0o700).create(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error),
            // The cluster user (`hacluster`) must be able to write to a folder that root created.
            Ok(()) if rustix::process::geteuid().is_root() => {
                let parent = fs::metadata(self.folder.join(".."))?;
                chown(&self.folder, Some(parent.uid()), Some(parent.gid()))?;
            }
            Ok(()) => {}
        }
        let folder = File::open(&self.folder)?;
        folder.lock()?;
        Ok(Writer { journal: self, folder })
    }
}

/// Holds the journal's lock.
#[derive(Debug)]
pub struct Writer<'a> {
    journal: &'a Journal,
    folder: File,
}

impl Writer<'_> {
    /// Appends encoded records, and deletes the oldest segments. Returns the last file written, for
    /// the caller to sync.
    ///
    /// # Errors
    /// A write failed. The journal stays valid, and has some of the records.
    pub fn append(&mut self, records: &[impl AsRef<str>]) -> io::Result<File> {
        let mut segments = self.journal.segments()?;
        let mut number = segments.pop().unwrap_or(1);
        let mut file = self.open(&self.journal.path(number))?;
        let mut size = file.metadata()?.len();
        let mut last = [b'\n'];
        if size > 0 {
            file.read_exact_at(&mut last, size - 1)?;
        }
        // A power cut or a full disk may have left an incomplete line.
        let mut buffer = if last == [b'\n'] { Vec::new() } else { vec![b'\n'] };
        for record in records {
            if size + buffer.len() as u64 >= SEGMENT_SIZE {
                file.write_all(&std::mem::take(&mut buffer))?;
                segments.push(number);
                let excess = (segments.len() + 1).saturating_sub(SEGMENTS_MAX);
                for oldest in segments.drain(..excess) {
                    self.delete(oldest)?;
                }
                number = number.saturating_add(1);
                (file, size) = (self.open(&self.journal.path(number))?, 0);
            }
            buffer.extend(record.as_ref().as_bytes());
            buffer.push(b'\n');
        }
        file.write_all(&buffer)?;
        Ok(file)
    }

    /// Deletes a segment, and keeps its records about what is still open.
    fn delete(&self, segment: u64) -> io::Result<()> {
        let path = self.journal.folder.join(OPEN_FILE);
        let before = read_from(&path, 0).unwrap_or_default();
        let deleted = self.journal.bytes(segment, 0).unwrap_or_default();
        let after = open::select(lines(&before).chain(lines(&deleted)));
        let is_stored = after == before || self.replace(&path, &after).is_ok();
        fs::remove_file(self.journal.path(segment))?;
        // A full disk has room now.
        if is_stored { Ok(()) } else { self.replace(&path, &after) }
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let new = path.with_extension("new");
        // A power cut may have left one.
        let _ = fs::remove_file(&new);
        let mut file = self.open(&new)?;
        file.write_all(bytes)?;
        file.sync_data()?;
        fs::rename(new, path)?;
        self.folder.sync_all()
    }

    fn open(&self, path: &Path) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.read(true).append(true).create(true).mode(0o600);
        // Root writes here too, and must not follow a link that the cluster user made.
        options.custom_flags(rustix::fs::OFlags::NOFOLLOW.bits().cast_signed());
        let file = options.open(path)?;
        let (folder, own) = (self.folder.metadata()?, file.metadata()?);
        if own.len() == 0 && rustix::process::geteuid().is_root() {
            fchown(&file, Some(folder.uid()), Some(folder.gid()))?;
        }
        Ok(file)
    }
}
