//! Generates the cluster's shared key. Source: `spec/corosync-conf-and-tools.md` §6.5.

use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, Read, Write};
use std::ops::RangeInclusive;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

pub use base::paths::COROSYNC_KEY as PATH;

use crate::text::Conf;

/// Valid key sizes in bytes.
pub const SIZES: RangeInclusive<usize> = 128..=4096;
/// The default key size in bytes.
pub const SIZE: usize = 256;

/// The key file that this `corosync.conf` uses.
pub fn path_in(conf: &[u8]) -> String {
    let named = Conf::parse(conf).ok().and_then(|conf| conf.get("totem.keyfile").ok()?.pop());
    named.unwrap_or_else(|| PATH.to_owned())
}

/// This node's key. Empty if it does not exist or cannot be read.
pub fn current() -> Vec<u8> {
    std::fs::read(path_in(&crate::file::read().unwrap_or_default())).unwrap_or_default()
}

/// Reads a key from a random source. After a short read, calls `wait` with the number of missing
/// bytes.
///
/// # Errors
/// The source cannot be read or ends early.
pub fn gather(
    source: &mut dyn Read,
    size: usize,
    wait: &mut dyn FnMut(usize),
) -> io::Result<Vec<u8>> {
    let mut key = vec![0; size];
    let mut filled = 0;
    while filled < size {
        match source.read(&mut key[filled..]) {
            // Upstream retries indefinitely at end of file.
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(got) => filled += got,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        if filled < size {
            wait(size - filled);
        }
    }
    Ok(key)
}

/// The step that failed while writing the key file.
#[derive(Debug)]
pub enum KeyError {
    Create(io::Error),
    Mode(io::Error),
    Write(io::Error),
    Sync(io::Error),
}

/// A key file that only its owner can read.
#[derive(Debug)]
pub struct KeyFile(File);

impl KeyFile {
    /// Creates or truncates the file.
    pub fn create(path: &Path) -> Result<KeyFile, KeyError> {
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(0o600);
        let file = options.open(path).map_err(KeyError::Create)?;
        file.set_permissions(Permissions::from_mode(0o400)).map_err(KeyError::Mode)?;
        Ok(KeyFile(file))
    }

    pub fn write(mut self, key: &[u8]) -> Result<(), KeyError> {
        self.0.write_all(key).map_err(KeyError::Write)?;
        // Catch write errors that only close() would report. Pipes and terminals cannot be synced.
        self.0.sync_all().or_else(|error| match error.kind() {
            io::ErrorKind::InvalidInput => Ok(()),
            _ => Err(KeyError::Sync(error)),
        })
    }
}
