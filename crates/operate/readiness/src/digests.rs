//! Digests of the files that must be equal on all nodes.
//!
//! They are keyed with the cluster key, which only root reads, and include the path. So a reader of
//! the reports can neither test a guess of the content, nor compare it with another file's.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use pacemaker_client::account;
use plans::service::files::{BYTES_MAX, FILES_MAX, FileSet};
use ring::hmac;
use status::readiness::CheckResult::{Passed, Risk, Unchecked};
use status::readiness::{Host, Listing, Note};

use crate::{files, units};

/// Begins the names of the files that `quorate service push` keeps next to those that it replaces.
const TEMPORARY: &[u8] = b".quorate-push";

/// A larger file is not a configuration that names paths.
const TEXT_BYTES_MAX: usize = 1 << 20;
const NAMED_MAX: usize = 1000;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Digest {
    pub sum: String,
    pub listing: Listing,
    /// The absolute paths in the files' text, outside of comments.
    pub named: BTreeSet<String>,
}

pub(crate) struct Digests {
    key: Option<hmac::Key>,
    /// The folders that the cluster mounts. An open file there could make a stop fail.
    mounts: Vec<(PathBuf, String)>,
    known: BTreeMap<String, Result<Digest, Note>>,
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
        excluded => [path, Host::WITHOUT, &excluded].concat(),
    }
}

fn named_paths<'a>(file: &Path, content: &'a [u8]) -> impl Iterator<Item = &'a str> + use<'a> {
    // Debian's applications read these files only through the links in another folder.
    let is_used = !file.iter().any(|it| it.as_bytes().ends_with(b"-available"));
    let text = Some(content).filter(|it| is_used && it.len() <= TEXT_BYTES_MAX);
    let lines = text.and_then(|it| str::from_utf8(it).ok()).unwrap_or_default().lines();
    let lines = lines.filter_map(|it| it.split('#').next()).map(str::trim_start);
    let lines = lines.filter(|it| !it.starts_with(';') && !it.starts_with("//"));
    // `key = </path` reads a file, and `/folder/*.conf` names its folder.
    let parts = lines.flat_map(|it| it.split("= <")).flat_map(|it| it.split("=<"));
    let paths = parts.flat_map(|it| it.split("/*").take(1)).flat_map(units::paths_in);
    paths.filter(|it| !it.starts_with("//"))
}

/// Owners are compared by name, because their ids may differ between the nodes.
fn permissions(path: &Path, owners: &mut BTreeMap<(u32, u32), String>) -> String {
    let Ok(file) = path.metadata() else { return String::new() };
    let (uid, gid) = (file.uid(), file.gid());
    let owner = owners.entry((uid, gid)).or_insert_with(|| {
        let user = account::user_name(uid).unwrap_or(uid.to_string());
        format!("{user}:{}", account::group_name(gid).unwrap_or(gid.to_string()))
    });
    format!("{owner} {:o}", file.mode() & 0o7777)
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

    pub fn of_bytes(&self, bytes: &[u8]) -> Option<String> {
        self.key.as_ref().map(|it| short(hmac::sign(it, bytes)))
    }

    /// The digest of a file, or of the names and contents in a folder.
    pub fn of(&mut self, path: &str, set: &FileSet) -> Result<Digest, Note> {
        let label = label(path, set);
        let result = self.known.get(&label).cloned().unwrap_or_else(|| self.compute(path, set));
        self.known.insert(label, result.clone());
        result
    }

    fn compute(&self, path: &str, set: &FileSet) -> Result<Digest, Note> {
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

    fn read(&self, key: &hmac::Key, top: &Path, set: &FileSet) -> io::Result<Digest> {
        let (mut sum, mut open) = (hmac::Context::with_key(key), vec![top.to_owned()]);
        let (mut count, mut bytes) = (0, 0);
        let (mut found, mut owners) = (Digest::default(), BTreeMap::new());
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
            let mut own = hmac::Context::with_key(key);
            for part in [path.as_os_str().as_bytes(), &content] {
                for sum in [&mut sum, &mut own] {
                    sum.update(&(part.len() as u64).to_be_bytes());
                    sum.update(part);
                }
            }
            let own = own.sign().as_ref().first_chunk().map_or(0, |it| u32::from_be_bytes(*it));
            let name = path.strip_prefix(top).unwrap_or(&path).to_string_lossy();
            let name = base::text::for_xml(&base::text::escape_line(&name)).to_string();
            let permissions =
                if is_local { permissions(&path, &mut owners) } else { String::new() };
            found.listing.add(name, own, permissions);
            let room = NAMED_MAX.saturating_sub(found.named.len());
            found.named.extend(named_paths(&path, &content).take(room).map(str::to_owned));
        }
        Ok(Digest { sum: short(sum.sign()), ..found })
    }
}
