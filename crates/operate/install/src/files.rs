//! Writes an installation under a root folder and removes it again.
//!
//! `root` is the folder that is treated as `/`. The [`Prefix`], such as `/usr`, is inside it.
//!
//! A manifest records each file's digest. It lets an update remove obsolete files, and keeps
//! locally modified files from being removed.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};

use crate::contents::{Content, Entry};
use crate::prefix::Prefix;

/// The manifest's path, relative to the prefix.
const MANIFEST: &str = "share/quorate/installed";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Files that were written, or removed by [`remove`].
    pub changed: Vec<PathBuf>,
    /// The number of files that were already up to date.
    pub unchanged: usize,
    /// Files that were kept because they belong to other software or were modified.
    pub foreign: Vec<PathBuf>,
}

/// The digest of each installed file, by its path on the target system.
type Manifest = BTreeMap<PathBuf, String>;

/// Returns an empty manifest if nothing is installed.
pub fn read_manifest(root: &Path, prefix: &Prefix) -> io::Result<Manifest> {
    let path = below(root, &prefix.path(MANIFEST));
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Manifest::new()),
        other => other.map_err(with_path(&path))?,
    };
    let line = |line: &str| {
        line.split_once("  ").map(|(digest, path)| (PathBuf::from(path), digest.to_owned()))
    };
    Ok(text.lines().filter_map(line).collect())
}

/// The entries that already exist but do not come from an earlier installation. Settings files are
/// omitted, because they are never replaced.
pub fn conflicting_files(
    root: &Path,
    prefix: &Prefix,
    entries: &[Entry],
) -> io::Result<Vec<PathBuf>> {
    let known = read_manifest(root, prefix)?;
    let is_there = |path: &Path| fs::symlink_metadata(below(root, path)).is_ok();
    let replaced = entries.iter().filter(|entry| !matches!(entry.content, Content::Settings(_)));
    Ok(replaced
        .map(|entry| &entry.path)
        .filter(|path| !known.contains_key(*path) && is_there(path))
        .cloned()
        .collect())
}

/// Writes all entries except the settings below `root`. `program` is the executable to be installed.
pub fn put(root: &Path, prefix: &Prefix, entries: &[Entry], program: &Path) -> io::Result<Outcome> {
    let previous = read_manifest(root, prefix)?;
    let program = fs::read(program).map_err(with_path(program))?;
    let program_digest = digest(&program);
    let mut outcome = Outcome::default();
    let mut manifest = Manifest::new();
    for entry in entries {
        let path = below(root, &entry.path);
        let found = digest_of(&path)?;
        let (wanted, is_executable) = match &entry.content {
            Content::Settings(_) => continue,
            Content::Link(target) => (link_digest(target), false),
            Content::Program => (program_digest.clone(), true),
            Content::File { text, is_executable } => (digest(text), *is_executable),
        };
        // With a non-default prefix, some files still go to standard locations. Keep a file that
        // another package has installed there.
        let is_shared = !prefix.is_default() && !entry.path.starts_with(prefix.as_str());
        let is_ours = match entry.path.starts_with("/etc") {
            // The administrator may have edited or masked a unit there.
            true => previous.get(&entry.path) == found.as_ref(),
            false => previous.contains_key(&entry.path),
        };
        if found.as_ref().is_some_and(|found| *found != wanted) && is_shared && !is_ours {
            outcome.foreign.push(entry.path.clone());
            continue;
        }
        if found.as_ref() == Some(&wanted) {
            if !matches!(entry.content, Content::Link(_)) {
                let mode = fs::Permissions::from_mode(mode(is_executable));
                fs::set_permissions(&path, mode).map_err(with_path(&path))?;
            }
            outcome.unchanged += 1;
        } else {
            match &entry.content {
                Content::Link(target) => link(&path, target)?,
                Content::File { text, .. } => write(&path, text, is_executable)?,
                Content::Program | Content::Settings(_) => write(&path, &program, is_executable)?,
            }
            outcome.changed.push(entry.path.clone());
        }
        manifest.insert(entry.path.clone(), wanted);
    }
    // Remove files that only the previous version had.
    let gone = previous.into_iter().filter(|(path, _)| !manifest.contains_key(path)).collect();
    remove_unmodified(root, &gone)?;
    let text: String =
        manifest.iter().map(|(path, digest)| format!("{digest}  {}\n", path.display())).collect();
    write(&below(root, &prefix.path(MANIFEST)), text.as_bytes(), false)?;
    Ok(outcome)
}

/// Removes the unmodified files that [`put`] wrote. Settings are kept.
pub fn remove(root: &Path, prefix: &Prefix) -> io::Result<Outcome> {
    let manifest = read_manifest(root, prefix)?;
    let outcome = remove_unmodified(root, &manifest)?;
    let list = below(root, &prefix.path(MANIFEST));
    if !manifest.is_empty() {
        fs::remove_file(&list).map_err(with_path(&list))?;
        remove_empty_parents(root, &list);
    }
    Ok(outcome)
}

fn remove_unmodified(root: &Path, manifest: &Manifest) -> io::Result<Outcome> {
    let mut outcome = Outcome::default();
    for (known, digest) in manifest {
        let path = below(root, known);
        match digest_of(&path)? {
            None => {}
            Some(found) if found == *digest => {
                fs::remove_file(&path).map_err(with_path(&path))?;
                remove_empty_parents(root, &path);
                outcome.changed.push(known.clone());
            }
            Some(_) => outcome.foreign.push(known.clone()),
        }
    }
    Ok(outcome)
}

/// Removes a file's empty parent folders, except the top two levels, such as `/usr/lib`.
fn remove_empty_parents(root: &Path, path: &Path) {
    for folder in path.ancestors().skip(1) {
        let depth = folder.strip_prefix(root).map_or(0, |below| below.components().count());
        if depth < 3 || fs::remove_dir(folder).is_err() {
            return;
        }
    }
}

/// Resolves an absolute path of the target system under `root`.
pub fn below(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}

/// Adds the path to an error message.
pub(crate) fn with_path(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn digest(bytes: &[u8]) -> String {
    hex::encode(Md5::digest(bytes))
}

/// Hashes a link's target. The `->` prefix distinguishes it from a file's digest.
fn link_digest(target: &Path) -> String {
    format!("->{}", digest(target.as_os_str().as_encoded_bytes()))
}

/// Returns `None` if the path does not exist.
fn digest_of(path: &Path) -> io::Result<Option<String>> {
    let kind = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other.map_err(with_path(path))?.file_type(),
    };
    if kind.is_symlink() {
        return Ok(Some(link_digest(&fs::read_link(path).map_err(with_path(path))?)));
    }
    if !kind.is_file() {
        return Err(io::Error::other(format!(
            "{}: expected a file or a symbolic link; move it away and try again",
            path.display()
        )));
    }
    Ok(Some(digest(&fs::read(path).map_err(with_path(path))?)))
}

fn mode(is_executable: bool) -> u32 {
    if is_executable { 0o755 } else { 0o644 }
}

/// Replaces a file atomically. Processes that are running the old one are not affected.
pub(crate) fn write(path: &Path, text: &[u8], is_executable: bool) -> io::Result<()> {
    let temp = temp_path(path)?;
    let mode = fs::Permissions::from_mode(mode(is_executable));
    fs::write(&temp, text)
        .and_then(|()| fs::set_permissions(&temp, mode))
        .and_then(|()| fs::rename(&temp, path))
        .map_err(|error| {
            let _ = fs::remove_file(&temp);
            with_path(path)(error)
        })
}

pub(crate) fn link(path: &Path, target: &Path) -> io::Result<()> {
    let temp = temp_path(path)?;
    symlink(target, &temp).and_then(|()| fs::rename(&temp, path)).map_err(with_path(path))
}

/// Returns an unused path in the same folder, creating the folder if necessary.
pub(crate) fn temp_path(path: &Path) -> io::Result<PathBuf> {
    let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else {
        return Err(io::Error::other(format!("{}: not a valid file path", path.display())));
    };
    fs::DirBuilder::new().recursive(true).mode(0o755).create(folder).map_err(with_path(folder))?;
    let temp = folder.join(format!(".{}.new", name.to_string_lossy()));
    match fs::remove_file(&temp) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(with_path(&temp)(error)),
        _ => Ok(temp),
    }
}

#[cfg(test)]
pub(crate) mod tests;
