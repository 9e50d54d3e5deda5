//! Writes a daemon's flight recorder to numbered files.
//!
//! Source: `spec/remote-and-fencing.md` §11. Names, modes and numbering were observed with Debian's
//! daemons.

use std::io;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use super::blackbox::Recorder;

/// Limits the dumps triggered by errors, so that a failing daemon does not fill the disk.
const MIN_INTERVAL: Duration = Duration::from_secs(10);
/// How often to try a dump while the recorder is locked, at intervals of 1 ms.
const TRIES: usize = 100;

pub(super) struct Dumps {
    stem: PathBuf,
    written: AtomicU32,
    /// When an error last triggered a dump.
    last: Mutex<Option<Instant>>,
}

impl Dumps {
    pub(super) fn new(stem: PathBuf) -> Dumps {
        Dumps { stem, written: AtomicU32::new(0), last: Mutex::new(None) }
    }

    pub(super) fn write(&self, recorder: &Recorder) -> io::Result<PathBuf> {
        let number = self.written.fetch_add(1, Ordering::Relaxed) + 1;
        let mut path = self.stem.clone().into_os_string();
        path.push(format!(".{number}"));
        let path = PathBuf::from(path);
        // Another thread may hold the recorder's lock.
        for _ in 0..TRIES {
            match recorder.dump(&path) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    std::thread::sleep(Duration::from_millis(1));
                }
                Err(error) => return Err(error),
                Ok(()) => return Ok(path),
            }
        }
        Err(io::ErrorKind::WouldBlock.into())
    }

    /// Writes a dump after an error was logged, at most once per [`MIN_INTERVAL`].
    pub(super) fn write_for_error(&self, recorder: &Recorder) {
        let Ok(mut last) = self.last.lock() else { return };
        if last.is_none_or(|last| last.elapsed() >= MIN_INTERVAL) {
            *last = Some(Instant::now());
            // A failure inside the logger cannot be logged.
            let _ = self.write(recorder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_numbered_and_errors_do_not_fill_the_disk() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let dumps = Dumps::new(dir.join("daemon-7"));
        let recorder = Recorder::default();
        assert_eq!(dumps.write(&recorder).unwrap(), dir.join("daemon-7.1"));
        for _ in 0..100 {
            dumps.write_for_error(&recorder);
        }
        assert_eq!(dumps.write(&recorder).unwrap(), dir.join("daemon-7.3"));
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 3);
    }
}
