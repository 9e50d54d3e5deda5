//! Keeps a new join code, which restarts the join server, from interrupting a join.

use std::fs::{File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use base::paths::JOIN_CODE;

/// The join server holds it during a join, and a command while it restarts the server.
#[derive(Debug)]
pub(crate) struct JoinLock {
    _file: File,
}

/// Next to the server's folder, because systemd deletes that at each restart.
pub(crate) fn path() -> PathBuf {
    JOIN_CODE.path().parent().unwrap_or(JOIN_CODE.path()).with_extension("lock")
}

impl JoinLock {
    /// Returns `None` if another process holds the lock.
    pub(crate) fn take(path: &Path) -> io::Result<Option<JoinLock>> {
        let file = OpenOptions::new().append(true).create(true).mode(0o600).open(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(JoinLock { _file: file })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}
