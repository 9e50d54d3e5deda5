//! Writes an installation below a root, remembers what it wrote, and takes that away again.
//!
//! The memory is a list of files with their digests: what somebody changed since is not ours to
//! remove, and what a newer version lacks goes with the update.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};

use crate::contents::{Entry, What};
use crate::prefix::Prefix;

/// The list, below the prefix.
const LIST: &str = "share/quorate/installed";

/// What became of an installation's files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// Files written, or for [`remove`] removed.
    pub changed: Vec<PathBuf>,
    /// How many were as they should be.
    pub unchanged: usize,
    /// Settings that were there and stay.
    pub settings: Vec<PathBuf>,
    /// Files of somebody else, or changed by somebody, which stay.
    pub foreign: Vec<PathBuf>,
}

type Memory = BTreeMap<PathBuf, String>;

/// What is remembered of an installation; nothing where there is none.
pub fn remembered(root: &Path, prefix: &Prefix) -> io::Result<Memory> {
    let path = below(root, &prefix.path(LIST));
    let text = match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Memory::new()),
        other => other.map_err(at(&path))?,
    };
    let line = |line: &str| {
        line.split_once("  ").map(|(digest, path)| (PathBuf::from(path), digest.to_owned()))
    };
    Ok(text.lines().filter_map(line).collect())
}

/// Files of the list that are there already and not from an earlier installation.
pub fn in_the_way(root: &Path, prefix: &Prefix, entries: &[Entry]) -> io::Result<Vec<PathBuf>> {
    let known = remembered(root, prefix)?;
    let is_there = |path: &Path| fs::symlink_metadata(below(root, path)).is_ok();
    let replaced = entries.iter().filter(|entry| !matches!(entry.what, What::Settings(_)));
    Ok(replaced
        .map(|entry| &entry.path)
        .filter(|path| !known.contains_key(*path) && is_there(path))
        .cloned()
        .collect())
}

/// Writes all entries below `root`. `program` is the executable to be installed.
pub fn put(root: &Path, prefix: &Prefix, entries: &[Entry], program: &Path) -> io::Result<Outcome> {
    let before = remembered(root, prefix)?;
    let program = fs::read(program).map_err(at(program))?;
    let mut outcome = Outcome::default();
    let mut memory = Memory::new();
    for entry in entries {
        let path = below(root, &entry.path);
        let found = digest_of(&path)?;
        let (wanted, is_executable) = match &entry.what {
            What::Settings(_) => continue,
            What::Link(target) => (link_digest(target), false),
            What::Program => (digest(&program), true),
            What::File { text, is_executable } => (digest(text), *is_executable),
        };
        // Where a file has one place for everybody, another package's is as good.
        let is_shared = !prefix.is_usual() && !entry.path.starts_with(prefix.as_str());
        let is_ours = before.contains_key(&entry.path);
        if found.as_ref().is_some_and(|found| *found != wanted) && is_shared && !is_ours {
            outcome.foreign.push(entry.path.clone());
            continue;
        }
        if found.as_ref() == Some(&wanted) {
            if !matches!(entry.what, What::Link(_)) {
                let mode = fs::Permissions::from_mode(mode(is_executable));
                fs::set_permissions(&path, mode).map_err(at(&path))?;
            }
            outcome.unchanged += 1;
        } else {
            match &entry.what {
                What::Link(target) => link(&path, target)?,
                What::File { text, .. } => write(&path, text, is_executable)?,
                What::Program | What::Settings(_) => write(&path, &program, is_executable)?,
            }
            outcome.changed.push(entry.path.clone());
        }
        memory.insert(entry.path.clone(), wanted);
    }
    put_settings(root, entries, &mut outcome)?;
    // What an older version had and this one has not.
    let gone = before.into_iter().filter(|(path, _)| !memory.contains_key(path)).collect();
    take_away(root, &gone)?;
    let text: String =
        memory.iter().map(|(path, digest)| format!("{digest}  {}\n", path.display())).collect();
    write(&below(root, &prefix.path(LIST)), text.as_bytes(), false)?;
    Ok(outcome)
}

/// Writes the settings that are missing. Gives these, and those that were there.
pub fn settings(root: &Path, entries: &[Entry]) -> io::Result<Outcome> {
    let mut outcome = Outcome::default();
    put_settings(root, entries, &mut outcome)?;
    Ok(outcome)
}

fn put_settings(root: &Path, entries: &[Entry], outcome: &mut Outcome) -> io::Result<()> {
    for entry in entries {
        let What::Settings(text) = &entry.what else { continue };
        // Where systems have this folder, it is the one for the settings of services.
        let mut place = entry.path.clone();
        if let Ok(name) = entry.path.strip_prefix("/etc/default")
            && below(root, Path::new("/etc/sysconfig")).is_dir()
        {
            place = Path::new("/etc/sysconfig").join(name);
        }
        let path = below(root, &place);
        if fs::symlink_metadata(&path).is_ok() {
            outcome.settings.push(place);
        } else {
            write(&path, text, false)?;
            outcome.changed.push(place);
        }
    }
    Ok(())
}

/// Removes what [`put`] wrote and nobody changed. Settings stay.
pub fn remove(root: &Path, prefix: &Prefix) -> io::Result<Outcome> {
    let memory = remembered(root, prefix)?;
    let outcome = take_away(root, &memory)?;
    let list = below(root, &prefix.path(LIST));
    if !memory.is_empty() {
        fs::remove_file(&list).map_err(at(&list))?;
        remove_empty(root, &list);
    }
    Ok(outcome)
}

fn take_away(root: &Path, memory: &Memory) -> io::Result<Outcome> {
    let mut outcome = Outcome::default();
    for (known, digest) in memory {
        let path = below(root, known);
        match digest_of(&path)? {
            None => {}
            Some(found) if found == *digest => {
                fs::remove_file(&path).map_err(at(&path))?;
                remove_empty(root, &path);
                outcome.changed.push(known.clone());
            }
            Some(_) => outcome.foreign.push(known.clone()),
        }
    }
    Ok(outcome)
}

/// Removes the folders above a file that are empty now, up to those every system has.
fn remove_empty(root: &Path, path: &Path) {
    for folder in path.ancestors().skip(1) {
        let depth = folder.strip_prefix(root).map_or(0, |below| below.components().count());
        if depth < 3 || fs::remove_dir(folder).is_err() {
            return;
        }
    }
}

/// A path of the machine whose root is here.
pub fn below(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}

/// Names the file in an error.
pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn digest(bytes: &[u8]) -> String {
    Md5::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Of a link its target counts. No file has a digest of this form.
fn link_digest(target: &Path) -> String {
    format!("->{}", digest(target.as_os_str().as_encoded_bytes()))
}

/// Digest of what is at a path, if anything is.
fn digest_of(path: &Path) -> io::Result<Option<String>> {
    let kind = match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other.map_err(at(path))?.file_type(),
    };
    if kind.is_symlink() {
        return Ok(Some(link_digest(&fs::read_link(path).map_err(at(path))?)));
    }
    if !kind.is_file() {
        return Err(io::Error::other(format!(
            "{}: expected a file or nothing there, found something else; move it away",
            path.display()
        )));
    }
    Ok(Some(digest(&fs::read(path).map_err(at(path))?)))
}

fn mode(is_executable: bool) -> u32 {
    if is_executable { 0o755 } else { 0o644 }
}

/// Puts a file into place whole: who runs the old one keeps it, who opens it gets one or the other.
pub(crate) fn write(path: &Path, text: &[u8], is_executable: bool) -> io::Result<()> {
    let fresh = beside(path)?;
    let mode = fs::Permissions::from_mode(mode(is_executable));
    fs::write(&fresh, text)
        .and_then(|()| fs::set_permissions(&fresh, mode))
        .and_then(|()| fs::rename(&fresh, path))
        .map_err(|error| {
            let _ = fs::remove_file(&fresh);
            at(path)(error)
        })
}

fn link(path: &Path, target: &Path) -> io::Result<()> {
    let fresh = beside(path)?;
    symlink(target, &fresh).and_then(|()| fs::rename(&fresh, path)).map_err(at(path))
}

/// A name in the same folder, which is made if need be; nothing is there.
fn beside(path: &Path) -> io::Result<PathBuf> {
    let (Some(folder), Some(name)) = (path.parent(), path.file_name()) else {
        return Err(io::Error::other(format!("{}: expected a path of a file", path.display())));
    };
    fs::DirBuilder::new().recursive(true).mode(0o755).create(folder).map_err(at(folder))?;
    let fresh = folder.join(format!(".{}.new", name.to_string_lossy()));
    match fs::remove_file(&fresh) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(&fresh)(error)),
        _ => Ok(fresh),
    }
}

#[cfg(test)]
mod tests;
