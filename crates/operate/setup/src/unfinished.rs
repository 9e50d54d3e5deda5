//! A marker file that exists while this host is being set up as a node. If `quorate cluster create`
//! or `join` is killed, the marker remains. The next `create`, `join` or `leave` then cleans up the
//! partial set-up.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use base::os_error::with_remedy;
use corosync_conf::file;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    /// The marker does not exist: no set-up is running, and none was interrupted.
    Absent,
    /// A command with this process id is still running.
    Busy(u32),
    /// The command was killed.
    Interrupted,
}

/// Removes the file when dropped.
#[derive(Debug)]
pub(crate) struct Marker(PathBuf);

fn path() -> PathBuf {
    file::PATH.path().with_file_name(".quorate-unfinished")
}

impl Marker {
    /// Call this before changing anything else.
    pub(crate) fn write() -> Result<Marker, String> {
        let path = path();
        let written = fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))
            .and_then(|()| fs::write(&path, std::process::id().to_string()));
        written
            .map_err(|error| format!("cannot write {}: {}", path.display(), with_remedy(&error)))?;
        Ok(Marker(path))
    }
}

impl Drop for Marker {
    fn drop(&mut self) {
        // If this fails, the next `create`, `join` or `leave` treats the set-up as interrupted.
        let _ = fs::remove_file(&self.0);
    }
}

fn state(path: &Path, is_running: &dyn Fn(u32) -> bool) -> State {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => State::Absent,
        text => match text.ok().and_then(|text| text.trim().parse().ok()) {
            Some(pid) if is_running(pid) => State::Busy(pid),
            _ => State::Interrupted,
        },
    }
}

/// Whether the process looks like a `quorate cluster` command: one of its arguments is `cluster`.
fn is_cluster_command(pid: u32) -> bool {
    let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    line.split(|byte| *byte == 0).any(|word| word == b"cluster")
}

pub(crate) fn current_state() -> State {
    state(&path(), &is_cluster_command)
}

pub(crate) fn remove_marker() {
    drop(Marker(path()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_command_is_recognized() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path().join("path");
        let state = |is_running| state(&path, &move |_| is_running);
        assert_eq!(state(true), State::Absent);
        fs::write(&path, "4711").unwrap();
        assert_eq!((state(true), state(false)), (State::Busy(4711), State::Interrupted));
        // A full disk can leave the marker empty.
        fs::write(&path, "").unwrap();
        assert_eq!(state(true), State::Interrupted);
    }
}
