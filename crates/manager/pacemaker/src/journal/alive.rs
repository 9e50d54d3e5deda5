//! Keeps the time of this node's last sign of life in a file. If all nodes go down at once, nothing
//! else says when the outage began. A shutdown removes the file.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender};
use std::time::Duration;

use corosync_client::CsError;
use corosync_client::cpg::Cpg;
use events::signs::{Signs, Urgency};
use events::{At, Draft, EventData};
use qb::mainloop::now;

/// `WDIOF_CARDRESET` of the kernel's watchdog interface: the watchdog caused the last boot.
const CARD_RESET: u32 = 0x20;

/// How often the engine is asked whether it runs.
const ENGINE_INTERVAL: Duration = Duration::from_secs(1);

pub(super) enum Input {
    Stored(Urgency),
    EngineAnswered,
}

/// Runs until `signs` is closed. It has a connection of its own, because a hanging engine blocks it.
pub(super) fn ask_engine(signs: &SyncSender<Input>) {
    let mut engine = None;
    loop {
        engine = engine.or_else(|| Cpg::connect().ok());
        // The engine is busy while a ring forms.
        let answer = engine.as_mut().map(Cpg::local_get);
        if matches!(answer, Some(Ok(_) | Err(CsError::TRY_AGAIN))) {
            if signs.send(Input::EngineAnswered).is_err() {
                return;
            }
        } else {
            engine = None;
        }
        std::thread::sleep(ENGINE_INTERVAL);
    }
}

fn path() -> PathBuf {
    base::paths::EVENTS.path().join("alive")
}

/// The event for a previous run that ended without a shutdown. Call it only after a boot.
pub(super) fn unclean_start() -> Option<Draft> {
    let (last_alive, within_s) = parse(&fs::read_to_string(path()).ok()?)?;
    let watchdog = was_reset_by_watchdog(Path::new("/sys/class/watchdog"));
    Some(Draft::new(EventData::UncleanStart { last_alive, within_s, watchdog }))
}

/// The time, and the seconds until the next sign. Release 0.4.0 wrote only the time, each second.
fn parse(text: &str) -> Option<(At, Option<u32>)> {
    let mut words = text.split_whitespace();
    Some((words.next()?.parse().ok()?, words.next().and_then(|it| it.parse().ok())))
}

fn was_reset_by_watchdog(devices: &Path) -> Option<bool> {
    let status = |device: fs::DirEntry| {
        fs::read_to_string(device.path().join("bootstatus")).ok()?.trim().parse::<u32>().ok()
    };
    let statuses = fs::read_dir(devices).ok()?.flatten().filter_map(status);
    statuses.map(|status| status & CARD_RESET != 0).max()
}

/// Writes the file whenever [`Signs`] says so, until `events` is closed or a write fails.
pub(super) fn keep(node: &str, events: &Receiver<Input>) -> io::Result<()> {
    // This creates the folder with the right owner.
    drop(events::Journal::local().writer()?);
    // A full disk must not end the signs of life, which need no space.
    let _ = events::Journal::local().store_node_name(node);
    let file = File::options().write(true).create(true).truncate(false).open(path())?;
    let mut signs = Signs::default();
    loop {
        if let Some(interval) = signs.handle_timeout(now()) {
            // The text has a fixed length, so that a write changes one sector and needs no free space.
            file.write_all_at(format!("{} {:4}\n", At::now(), interval.as_secs()).as_bytes(), 0)?;
            file.sync_data()?;
        }
        match events.recv_timeout(signs.next_deadline().since(now())) {
            Ok(first) => {
                for input in std::iter::once(first).chain(events.try_iter()) {
                    match input {
                        Input::Stored(urgency) => signs.handle_input(now(), urgency),
                        Input::EngineAnswered => signs.handle_engine_answer(now()),
                    }
                }
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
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
    fn the_file_of_an_earlier_release_has_no_interval() {
        assert_eq!(parse("1970-01-01T00:00:01.500Z\n"), Some((At(1500), None)));
        assert_eq!(parse("1970-01-01T00:00:01.500Z   60\n"), Some((At(1500), Some(60))));
        assert_eq!(parse(""), None);
    }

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
