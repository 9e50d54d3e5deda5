//! Lets a program that must exit at once, such as an alert, leave its work to a background process.
//! A flag file signals that there is work, and a lock file ensures that only one process does it.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// The internal option with which a program starts itself as the background process.
pub const OPTION: &str = "--send";

/// The flag and the lock of one background process.
pub struct Trigger {
    /// Locked while the process runs.
    lock: File,
    /// Exists from an event until the process begins to handle it.
    flag: PathBuf,
}

impl Trigger {
    /// The names of the two files begin with `stem`.
    pub fn at(stem: &Path) -> io::Result<Trigger> {
        let file = |ending: &str| PathBuf::from(format!("{}.{ending}", stem.display()));
        Ok(Trigger { lock: File::create(file("lock"))?, flag: file("event") })
    }

    /// Sets the trigger, and starts the applet `program` with [`OPTION`]. That process calls
    /// [`serve`](Self::serve), and so exits at once if another one is running.
    pub fn start(&self, program: &str) -> io::Result<()> {
        self.set()?;
        let mut process = base::program::command(program);
        process.arg(OPTION).process_group(0);
        process.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
    }

    fn set(&self) -> io::Result<()> {
        File::create(&self.flag).map(drop)
    }

    pub fn is_set(&self) -> bool {
        self.flag.exists()
    }

    pub fn clear(&self) {
        let _ = std::fs::remove_file(&self.flag);
    }

    /// Runs `work` while the trigger is set, unless another process holds the lock. `work` must
    /// clear the trigger. The trigger is checked again after unlocking, so no event is missed.
    pub fn serve(&self, mut work: impl FnMut()) -> io::Result<()> {
        while self.is_set() {
            match self.lock.try_lock() {
                Ok(()) => work(),
                Err(TryLockError::WouldBlock) => break,
                Err(TryLockError::Error(error)) => return Err(error),
            }
            self.lock.unlock()?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_sender_runs_and_misses_no_event() {
        let temporary = tempfile::tempdir().unwrap();
        let folder = temporary.path().to_owned();
        let open = || Trigger::at(&folder.join("alert-chat")).unwrap();
        let (first, mut rounds) = (open(), 0);
        first.set().unwrap();
        let work = || {
            first.clear();
            rounds += 1;
            if rounds == 1 {
                let second = open();
                second.set().unwrap();
                second.serve(|| panic!("a second sender runs")).unwrap();
            }
        };
        first.serve(work).unwrap();
        assert_eq!(rounds, 2);
    }
}
