//! Keeps the time of this node's last sign of life in a file. If all nodes go down at once, nothing
//! else says when the outage began. A shutdown removes the file.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use events::{At, Draft, EventData};

/// Every other write is synced, so a power cut loses at most one second.
const INTERVAL: Duration = Duration::from_millis(500);
/// `WDIOF_CARDRESET` of the kernel's watchdog interface: the watchdog caused the last boot.
const CARD_RESET: u32 = 0x20;

fn path() -> PathBuf {
    base::paths::EVENTS.path().join("alive")
}

/// The event for a previous run that ended without a shutdown. Call it only after a boot.
pub(super) fn unclean_start() -> Option<Draft> {
    let last_alive = fs::read_to_string(path()).ok()?.trim().parse().ok()?;
    let watchdog = was_reset_by_watchdog(Path::new("/sys/class/watchdog"));
    Some(Draft::new(EventData::UncleanStart { last_alive, watchdog }))
}

fn was_reset_by_watchdog(devices: &Path) -> Option<bool> {
    let status = |device: fs::DirEntry| {
        fs::read_to_string(device.path().join("bootstatus")).ok()?.trim().parse::<u32>().ok()
    };
    let statuses = fs::read_dir(devices).ok()?.flatten().filter_map(status);
    statuses.map(|status| status & CARD_RESET != 0).max()
}

/// Writes the file until the process ends or a write fails.
pub(super) fn keep(node: &str) -> io::Result<()> {
    // This creates the folder with the right owner.
    drop(events::Journal::local().writer()?);
    // A full disk must not end the signs of life, which need no space.
    let _ = events::Journal::local().store_node_name(node);
    let file = File::options().write(true).create(true).truncate(false).open(path())?;
    // The text has a fixed length, so that a write changes one sector and needs no free space.
    let write = || file.write_all_at(format!("{}\n", At::now()).as_bytes(), 0);
    loop {
        write()?;
        file.sync_data()?;
        std::thread::sleep(INTERVAL);
        write()?;
        std::thread::sleep(INTERVAL);
    }
}

pub(super) fn end() {
    // If the file stays, the next boot is wrongly recorded as unclean; nothing else depends on it.
    let _ = fs::remove_file(path());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_watchdog_can_report_the_reset() {
        let devices = tempfile::tempdir().unwrap();
        assert_eq!(was_reset_by_watchdog(devices.path()), None);
        for (name, status, expected) in [("watchdog0", "0\n", false), ("watchdog1", "32\n", true)] {
            fs::create_dir(devices.path().join(name)).unwrap();
            fs::write(devices.path().join(name).join("bootstatus"), status).unwrap();
            assert_eq!(was_reset_by_watchdog(devices.path()), Some(expected));
        }
    }
}
