//! The alert programs. They start a background sender and exit at once, because the executor ends
//! a program after its timeout and waits for it at shutdown.

use std::fs::{File, TryLockError};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use base::{CrmExit, paths};

use crate::config::{Name, key};
use crate::sender;

const SEND: &str = "--send";

/// Passes events to the one sender of an alert on this node.
pub struct Trigger {
    /// Locked while a sender runs.
    lock: File,
    /// Exists from an event until the sender reads the problems.
    flag: PathBuf,
}

impl Trigger {
    fn open(folder: &Path, name: &Name) -> io::Result<Trigger> {
        let lock = File::create(folder.join(format!("alert-{name}.lock")))?;
        Ok(Trigger { lock, flag: folder.join(format!("alert-{name}.event")) })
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

    /// Runs `work` unless another process does. `work` must clear the trigger. An event that
    /// arrives just before the lock is released is found by the check after it.
    fn serve(&self, mut work: impl FnMut()) -> io::Result<()> {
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

pub fn run(args: &[String]) -> i32 {
    let program = args.first().map_or("", String::as_str);
    let name = std::env::var(key::NAME).ok().and_then(|name| Name::parse(&name).ok());
    let is_sender = args.get(1..) == Some(&[SEND.to_owned()]);
    let Some(name) = name.filter(|_| is_sender || args.len() == 1) else {
        println!("The cluster runs this program for the alerts that `quorate alert add` creates.");
        let is_help = args.get(1).is_some_and(|arg| arg == "--help");
        return if is_help { CrmExit::Ok } else { CrmExit::Usage }.code();
    };
    let result = Trigger::open(paths::CRM_RUN.path(), &name).and_then(|trigger| {
        if is_sender {
            return trigger.serve(|| sender::run(&name, &trigger));
        }
        trigger.set()?;
        // The new process exits at once if a sender is running.
        let mut sender = Command::new(std::env::current_exe()?);
        sender.arg0(program).arg(SEND).process_group(0);
        sender.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
    });
    match result {
        Ok(()) => CrmExit::Ok.code(),
        Err(error) => {
            let why = format!("cannot start the sender in {}: {error}", paths::CRM_RUN);
            eprintln!("{program}: {why}");
            sender::record(&name, &Err(why));
            CrmExit::Error.code()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_sender_runs_and_misses_no_event() {
        let folder = std::env::temp_dir().join(format!("quorate-alerts-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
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
        std::fs::remove_dir_all(&folder).unwrap();
    }
}
