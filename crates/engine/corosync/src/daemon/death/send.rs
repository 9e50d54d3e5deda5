//! Sends the report that a dead engine has left. While the engine exists, this sends nothing.

use std::thread::sleep;
use std::time::Duration;
use std::{fs, io};

use base::paths;

use super::file::ReportFile;
use crate::death::is_sent;

pub(in crate::daemon) const OPTION: &str = "--report-death";

/// The kernel may close the dead engine's pipe before it releases the lock.
const LOCK_ATTEMPTS: u32 = 20;
const LOCK_INTERVAL: Duration = Duration::from_millis(10);
/// The pause before each copy. A copy may be lost, or arrive while a ring is being installed.
const PAUSES_MS: [u64; 4] = [0, 10, 40, 150];
/// sbd, and the process that feeds the watchdog of Proxmox VE.
const WATCHDOG_FEEDERS: [&str; 2] = ["sbd", "watchdog-mux"];

pub(in crate::daemon) fn run() {
    let Some(mut file) = open() else { return };
    if let Some((report, routes)) = file.read().filter(|it| is_sent(&it.1, has_watchdog)) {
        // After any error here, the peers wait for the timeouts.
        let sockets: Vec<_> = routes.iter().filter_map(|route| route.connect().ok()).collect();
        for pause in PAUSES_MS {
            sleep(Duration::from_millis(pause));
            for socket in &sockets {
                let _ = socket.send_with_flags(&report, libc::MSG_NOSIGNAL);
            }
        }
    }
    // A repeated report would be harmless.
    let _ = file.clear();
}

fn open() -> Option<ReportFile> {
    for _ in 0..LOCK_ATTEMPTS {
        match ReportFile::open(paths::DEATH_REPORT.path()) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => sleep(LOCK_INTERVAL),
            other => return other.ok(),
        }
    }
    None
}

/// Whether other nodes may rely on a watchdog to reset this host.
pub(super) fn has_watchdog() -> bool {
    let is_feeder = |process: fs::DirEntry| {
        let name = fs::read_to_string(process.path().join("comm"));
        name.is_ok_and(|name| WATCHDOG_FEEDERS.contains(&name.trim_end()))
    };
    // With `QUORATE_ROOT`, the processes of the real machine do not belong to this node.
    paths::SBD_PID.path().exists()
        || !paths::is_relocated()
            && fs::read_dir("/proc").map_or(true, |all| all.flatten().any(is_feeder))
}
