//! The daemon's files: configuration, ring sequence number, highest expected votes and pid.
//!
//! Source: `spec/corosync-conf-and-tools.md` §1, §2.3; `spec/totem.md` §3.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use base::text::strerror;
use base::{NodeId, paths};

use super::status;

/// The stored number of the last ring; 0 the first time.
pub(super) fn load_ring_seq(dir: &Path, node: NodeId) -> io::Result<u64> {
    let path = ring_file(dir, node);
    match fs::read(&path) {
        Ok(bytes) if bytes.len() >= 8 => {
            let mut seq = [0; 8];
            seq.copy_from_slice(&bytes[..8]);
            Ok(u64::from_ne_bytes(seq))
        }
        _ => store_ring_seq(dir, node, 0).map(|()| 0),
    }
}

pub(super) fn store_ring_seq(dir: &Path, node: NodeId, seq: u64) -> io::Result<()> {
    write(&ring_file(dir, node), 0o600, &seq.to_ne_bytes())
}

pub(super) fn touch_ring_seq(dir: &Path, node: NodeId) -> io::Result<()> {
    File::open(ring_file(dir, node))?.set_modified(std::time::SystemTime::now())
}

fn ring_file(dir: &Path, node: NodeId) -> PathBuf {
    dir.join(format!("ringid_{node}"))
}

/// The highest expected votes that `expected_votes_tracking` has stored (upstream's "barrier"); 0
/// if none are stored.
pub(super) fn load_barrier(dir: &Path) -> u32 {
    let bytes = fs::read(dir.join("ev_tracking")).unwrap_or_default();
    bytes.try_into().map_or(0, u32::from_ne_bytes)
}

pub(super) fn store_barrier(dir: &Path, votes: u32) -> io::Result<()> {
    write(&dir.join("ev_tracking"), 0o700, &votes.to_ne_bytes())
}

/// Overwrites the file in place. Truncating it first would free its block, and on a full disk the
/// write could then fail: the node would leave the ring and lose its ring sequence number.
fn write(path: &Path, mode: u32, bytes: &[u8]) -> io::Result<()> {
    let mut file =
        OpenOptions::new().write(true).create(true).truncate(false).mode(mode).open(path)?;
    file.write_all(bytes)?;
    let length = bytes.len() as u64;
    if file.metadata()?.len() > length { file.set_len(length) } else { Ok(()) }
}

/// The pid file. It stays locked until this value is dropped, and is then removed.
#[derive(Debug)]
pub(super) struct PidFile {
    /// Holds the lock.
    _file: File,
}

impl PidFile {
    /// Locks and writes the file. The error is a message and an exit status.
    pub(super) fn create() -> Result<PidFile, (String, i32)> {
        let failed = |what: &str, error: &io::Error| {
            (
                format!("Corosync Executive couldn't {what}. Error was {}", strerror(error)),
                status::LOCK,
            )
        };
        let opened = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o640)
            .open(&paths::COROSYNC_PID);
        let mut file = opened
            .map_err(|_| ("Corosync Executive couldn't create lock file.".into(), status::LOCK))?;
        match rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(rustix::io::Errno::AGAIN | rustix::io::Errno::ACCESS) => {
                return Err((
                    "Another Corosync instance is already running.".into(),
                    status::ALREADY_RUNNING,
                ));
            }
            Err(error) => return Err(failed("acquire lock", &error.into())),
        }
        file.set_len(0).map_err(|error| failed("truncate lock file", &error))?;
        let pid = format!("{}\n", std::process::id());
        file.write_all(pid.as_bytes()).map_err(|error| failed("write pid to lock file", &error))?;
        Ok(PidFile { _file: file })
    }
}

impl Drop for PidFile {
    fn drop(&mut self) {
        // A leftover file is harmless once it is unlocked.
        let _ = fs::remove_file(&paths::COROSYNC_PID);
    }
}

/// A cryptographically secure seed.
///
/// # Errors
/// The system has no random source.
pub(super) fn secret_seed() -> io::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// A random seed for the join delays.
pub(super) fn seed() -> u64 {
    let mut bytes = [0; 8];
    match File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut bytes)) {
        Ok(()) => u64::from_ne_bytes(bytes),
        // Any number that differs between nodes will do.
        Err(_) => u64::from(std::process::id()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering};

    /// The file must contain a number at all times, even after a power failure.
    #[test]
    fn the_ring_seq_is_overwritten_in_place() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let node = NodeId(1);
        assert_eq!(load_ring_seq(&dir, node).unwrap(), 0);
        let is_over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    assert_eq!(fs::metadata(ring_file(&dir, node)).unwrap().len(), 8);
                }
            });
            for seq in 1..5000 {
                store_ring_seq(&dir, node, seq).unwrap();
            }
            is_over.store(true, Ordering::Relaxed);
        });
        assert_eq!(load_ring_seq(&dir, node).unwrap(), 4999);
        // A longer file is truncated.
        fs::write(dir.join("ev_tracking"), [9; 20]).unwrap();
        store_barrier(&dir, 7).unwrap();
        assert_eq!(load_barrier(&dir), 7);
    }
}
