//! A note that this machine is becoming a node. It outlives a command that is killed, so that the next
//! one knows what it finds: neither a node nor a free machine.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use corosync_conf::file;

/// What to do about a machine in this state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    /// No command was interrupted.
    Free,
    /// This process is still at work.
    Busy(u32),
    /// The command was killed.
    Interrupted,
}

/// The note; removed when dropped.
#[derive(Debug)]
pub(crate) struct Marker(PathBuf);

/// Beside the file that a command changes first.
fn path() -> PathBuf {
    file::PATH.path().with_file_name(".quorate-unfinished")
}

impl Marker {
    /// Written before anything else changes.
    pub(crate) fn write() -> Result<Marker, String> {
        let path = path();
        let written = fs::create_dir_all(path.parent().unwrap_or(Path::new("/")))
            .and_then(|()| fs::write(&path, std::process::id().to_string()));
        written.map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        Ok(Marker(path))
    }
}

impl Drop for Marker {
    fn drop(&mut self) {
        // A note that stays makes the next command clear this machine, if it is asked to.
        let _ = fs::remove_file(&self.0);
    }
}

fn state(path: &Path, is_running: &dyn Fn(u32) -> bool) -> State {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => State::Free,
        text => match text.ok().and_then(|text| text.trim().parse().ok()) {
            Some(pid) if is_running(pid) => State::Busy(pid),
            _ => State::Interrupted,
        },
    }
}

fn is_quorate(pid: u32) -> bool {
    let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    line.split(|byte| *byte == 0).any(|word| word == b"cluster")
}

/// What an earlier command left.
pub(crate) fn current_state() -> State {
    state(&path(), &is_quorate)
}

/// The note of a command that was killed goes.
pub(crate) fn remove_marker() {
    drop(Marker(path()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_killed_command_is_recognized() {
        let path = std::env::temp_dir().join(format!("unfinished-{}", std::process::id()));
        let state = |is_running| state(&path, &move |_| is_running);
        assert_eq!(state(true), State::Free);
        fs::write(&path, "4711").unwrap();
        assert_eq!((state(true), state(false)), (State::Busy(4711), State::Interrupted));
        // The disk was full.
        fs::write(&path, "").unwrap();
        assert_eq!(state(true), State::Interrupted);
        fs::remove_file(&path).unwrap();
    }
}
