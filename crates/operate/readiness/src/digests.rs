//! Digests of the files that must be equal on all nodes.
//!
//! They are keyed with the cluster key, which only root reads, and include the path. So a reader of
//! the reports can neither test a guess of the content, nor compare it with another file's.

use std::collections::BTreeMap;
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use plans::service::files::{BYTES_MAX, FILES_MAX, FileSet};
use ring::hmac;
use status::readiness::CheckResult::{Passed, Risk, Unchecked};
use status::readiness::Note;

use crate::files;

/// Begins the names of the files that `quorate service push` keeps next to those that it replaces.
const TEMPORARY: &[u8] = b".quorate-push";

pub(crate) struct Digests {
    key: Option<hmac::Key>,
    /// The folders that the cluster mounts. An open file there could make a stop fail.
    mounts: Vec<(PathBuf, String)>,
    known: BTreeMap<String, Result<String, Note>>,
}

fn short(tag: hmac::Tag) -> String {
    hex::encode(&tag.as_ref()[..8])
}

/// The name of a path's digest in the report. Digests with other exclusions get another name, so
/// that no release compares them.
pub(crate) fn label(path: &str, set: &FileSet) -> String {
    let below = set.excluded.iter().filter(|it| Path::new(it).starts_with(path));
    match Vec::from_iter(below.map(String::as_str)).join(", ") {
        excluded if excluded.is_empty() => path.into(),
        excluded => format!("{path} without {excluded}"),
    }
}

impl Digests {
    pub fn new(cluster_key: &[u8], mounts: Vec<(PathBuf, String)>) -> Digests {
        let key = |bytes: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, bytes);
        let own = || key(hmac::sign(&key(cluster_key), b"quorate readiness files").as_ref());
        Digests { key: (!cluster_key.is_empty()).then(own), mounts, known: BTreeMap::new() }
    }

    pub fn key_id(&self) -> String {
        self.key.as_ref().map(|it| short(hmac::sign(it, b""))).unwrap_or_default()
    }

    /// The digest of a file, or of the names and contents in a folder.
    pub fn of(&mut self, path: &str, set: &FileSet) -> Result<String, Note> {
        let label = label(path, set);
        let result = self.known.get(&label).cloned().unwrap_or_else(|| self.compute(path, set));
        self.known.insert(label, result.clone());
        result
    }

    fn compute(&self, path: &str, set: &FileSet) -> Result<String, Note> {
        if !path.starts_with('/') || path.contains('*') {
            return Err(
                Risk.note(format!("`{path}` is not compared; list absolute paths without `*`"))
            );
        }
        let unchecked = |why: String| Unchecked.note(format!("whether {path} is equal: {why}"));
        if let Some(id) = files::mounted_by(&self.mounts, path) {
            return Err(unchecked(format!("it is on the storage of {id}")));
        }
        match (files::file(path), &self.key) {
            (note, _) if note.verdict != Passed => Err(note),
            (_, None) => Err(unchecked(format!("the node has no {}", base::paths::COROSYNC_KEY))),
            (_, Some(key)) => {
                self.read(key, path.as_ref(), set).map_err(|it| unchecked(it.to_string()))
            }
        }
    }

    fn read(&self, key: &hmac::Key, top: &Path, set: &FileSet) -> io::Result<String> {
        let (mut sum, mut open) = (hmac::Context::with_key(key), vec![top.to_owned()]);
        let (mut count, mut bytes) = (0, 0);
        while let Some(path) = open.pop() {
            let mut content = Vec::new();
            let is_local = files::mounted_by(&self.mounts, &path.to_string_lossy()).is_none();
            if is_local && path.is_file() {
                std::fs::File::open(&path)?.take(BYTES_MAX + 1).read_to_end(&mut content)?;
            } else if is_local && path.is_dir() && (path == top || !path.is_symlink()) {
                let is_skipped = |it: &std::fs::DirEntry| {
                    it.file_name().as_bytes().starts_with(TEMPORARY) || set.excludes(&it.path())
                };
                let entries = path.read_dir()?.filter(|it| !it.as_ref().is_ok_and(is_skipped));
                let entries = entries.take(FILES_MAX + 1).map(|it| Ok(it?.path()));
                let mut entries: Vec<PathBuf> = entries.collect::<io::Result<_>>()?;
                entries.sort();
                count += entries.len();
                open.extend(entries);
            }
            bytes += content.len() as u64;
            if count > FILES_MAX || bytes > BYTES_MAX {
                let limit = format!("it has over {FILES_MAX} files or {} MB", BYTES_MAX >> 20);
                return Err(io::Error::other(limit));
            }
            for part in [path.as_os_str().as_bytes(), &content] {
                sum.update(&(part.len() as u64).to_be_bytes());
                sum.update(part);
            }
        }
        Ok(short(sum.sign()))
    }
}
