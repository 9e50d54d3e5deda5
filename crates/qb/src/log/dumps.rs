//! The files of a daemon's flight recorder: numbered, beside each other.
//!
//! Source: `spec/remote-and-fencing.md` §11; names, modes and numbers as Debian's daemons were seen
//! to write them.

use std::io;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use super::blackbox::Recorder;

/// A daemon that fails again and again must not fill the disk with the same records.
const MIN_INTERVAL: Duration = Duration::from_secs(10);
const TRIES: usize = 100;

pub(super) struct Dumps {
    stem: PathBuf,
    written: AtomicU32,
    /// When an error last had one written.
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
        // Somebody may be recording just now.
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

    /// An error was logged.
    pub(super) fn write_for_error(&self, recorder: &Recorder) {
        let Ok(mut last) = self.last.lock() else { return };
        if last.is_none_or(|last| last.elapsed() >= MIN_INTERVAL) {
            *last = Some(Instant::now());
            // There is nobody to tell: this is the log.
            let _ = self.write(recorder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_numbered_and_errors_do_not_fill_the_disk() {
        let dir = std::env::temp_dir().join(format!("quorate-dumps-{}", std::process::id()));
        std::fs::create_dir_all(&dir).unwrap();
        let dumps = Dumps::new(dir.join("daemon-7"));
        let recorder = Recorder::default();
        assert_eq!(dumps.write(&recorder).unwrap(), dir.join("daemon-7.1"));
        for _ in 0..100 {
            dumps.write_for_error(&recorder);
        }
        assert_eq!(dumps.write(&recorder).unwrap(), dir.join("daemon-7.3"));
        assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 3);
        std::fs::remove_dir_all(dir).unwrap();
    }
}
