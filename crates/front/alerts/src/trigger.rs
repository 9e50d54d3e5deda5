//! Lets an alert program signal the background sender that a cluster event has occurred. A flag
//! file is the signal, and a lock file ensures that only one sender runs.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use crate::config::Name;

/// The flag and the lock of one alert on this node.
pub struct Trigger {
    /// Locked while a sender runs.
    lock: File,
    /// Exists from an event until the sender reads the problems.
    flag: PathBuf,
}

impl Trigger {
    pub fn open(folder: &Path, name: &Name) -> io::Result<Trigger> {
        Trigger::at(&folder.join(format!("alert-{name}")))
    }

    /// The names of the two files begin with `stem`.
    pub fn at(stem: &Path) -> io::Result<Trigger> {
        let file = |ending: &str| PathBuf::from(format!("{}.{ending}", stem.display()));
        Ok(Trigger { lock: File::create(file("lock"))?, flag: file("event") })
    }

    pub fn set(&self) -> io::Result<()> {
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
        let open = || Trigger::open(&folder, &Name::parse("chat").unwrap()).unwrap();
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
