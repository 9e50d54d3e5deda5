//! The file with the prepared report. The engine holds its lock, which the kernel releases only
//! when the process ends. A paused engine keeps it.
//!
//! After a package update, the next release reads the file.
//!
//! Source: `spec/engine-death.md` §3.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use health::death::{REPORT_LEN, subject};
use rustix::fs::{FlockOperation, flock};

use crate::transport::Route;

/// Exists only while this process has the lock.
pub(super) struct ReportFile(File);

impl ReportFile {
    /// Creates a new file, since the report of the previous run may still be in progress.
    pub(super) fn create(path: &Path) -> io::Result<ReportFile> {
        // If a file remains, the next call fails.
        let _ = fs::remove_file(path);
        let file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(ReportFile(file))
    }

    /// Fails with `WouldBlock` while the engine exists.
    pub(super) fn open(path: &Path) -> io::Result<ReportFile> {
        let file = File::options().read(true).write(true).open(path)?;
        // A starting engine is about to lock an empty file.
        if file.metadata()?.len() == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(ReportFile(file))
    }

    /// An empty line ends the routes, so that one system call replaces them.
    pub(super) fn write(&self, report: &[u8], routes: &[Route]) -> io::Result<()> {
        let lines: String = routes.iter().map(|route| format!("{route}\n")).collect();
        self.0.write_all_at(&[report, lines.as_bytes(), b"\n"].concat(), 0)
    }

    pub(super) fn read(&mut self) -> Option<(Vec<u8>, Vec<Route>)> {
        let (mut report, mut text) = (vec![0; REPORT_LEN], String::new());
        self.0.read_exact(&mut report).and_then(|()| self.0.read_to_string(&mut text)).ok()?;
        subject(&report)?;
        Some((report, text.lines().map_while(|line| line.parse().ok()).collect()))
    }

    pub(super) fn clear(&self) -> io::Result<()> {
        self.0.set_len(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_routes_are_readable_only_after_the_engine() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("report");
        let report = health::death::Runs::new(base::NodeId(1), [200; 32]).report().to_vec();
        let routes = ["sctp [fe80::1%2]:5405 [fe80::2%2]:5405", "udp 10.0.0.1:5405 10.0.0.2:5405"]
            .map(|line| line.parse::<Route>().unwrap());
        for count in 0..=2 {
            let engine = ReportFile::create(&path).unwrap();
            engine.write(&report, &routes).unwrap();
            engine.write(&report, &routes[..count]).unwrap();
            assert_eq!(ReportFile::open(&path).err().unwrap().kind(), io::ErrorKind::WouldBlock);
            // The child of another test may share the descriptor, so closing it is not enough.
            flock(&engine.0, FlockOperation::Unlock).unwrap();
            let mut sender = ReportFile::open(&path).unwrap();
            let next = ReportFile::create(&path).unwrap();
            next.write(&[0; REPORT_LEN], &routes).unwrap();
            assert_eq!(sender.read(), Some((report.clone(), routes[..count].to_vec())));
        }
    }
}
