//! Restarts this node's cluster services with other sbd settings. sbd starts and stops only
//! together with corosync, and so does `quorate-member`. The work therefore has its own unit.

use std::fs;
use std::time::Duration;

use base::paths::{SBD_CONFIGURED, SBD_FAILURE, SBD_RESTART_JOB, SBD_UNIT_ADDITION};
use corosync_conf::file;
use corosync_conf::text::Conf;
use corosync_conf::timeouts::{self, Timeouts};
use member::Error;
use member::files::{FileTransaction, NewFile};
use member::job::JobId;
use member::sbd::{Settings, with_node};
use pacemaker_client::sbd::{run, settings_path};

use super::UNIT;
use super::local::{self, JOB};
use crate::{machine, units};

const COROSYNC: &str = "corosync.service";
const PACEMAKER: &str = "pacemaker.service";
/// systemd's default limit for the start of a unit.
const START_TIMEOUT_S: u32 = 90;

/// Starts the unit that runs [`perform`]. `None` disables sbd.
pub(crate) fn spawn(job: JobId, wanted: Option<&Settings>) -> Result<(), Error> {
    // The restart has not begun, whatever has become of that file.
    machine::remove_file(&SBD_FAILURE).map_err(Error::refused)?;
    NewFile::new(SBD_RESTART_JOB.path(), job.to_string().as_bytes(), 0o644).write()?;
    let text = serde_json::to_string(&wanted).map_err(Error::refused)?;
    let own = base::program::path().display().to_string();
    let args = ["--quiet", "--collect", "--unit", JOB, &own, "cluster", "sbd-restart", &text];
    run("systemd-run", &args).map(drop).map_err(Error::Refused)
}

/// Whether the job has begun a restart since the last boot.
pub(crate) fn was_begun_by(job: JobId) -> bool {
    fs::read_to_string(SBD_RESTART_JOB.path()).is_ok_and(|it| it == job.to_string())
}

/// `quorate cluster sbd-restart SETTINGS`.
pub(crate) fn perform(text: &str) -> Result<(), Error> {
    let wanted: Option<Settings> = serde_json::from_str(text).map_err(Error::refused)?;
    restart(wanted.as_ref()).or_else(|why| {
        NewFile::new(SBD_FAILURE.path(), why.to_string().as_bytes(), 0o644)
            .write()
            .map_err(Error::after_change)?;
        Err(why)
    })
}

fn restart(wanted: Option<&Settings>) -> Result<(), Error> {
    let old = fs::read(settings_path()).unwrap_or_default();
    let new_files = match wanted {
        Some(settings) => files(&settings.written_to(&old), &file::read().map_err(Error::refused)?),
        // A repetition after a power cut must keep the backup.
        None if old.is_empty() => Vec::new(),
        None => vec![NewFile::new(format!("{}.bak", settings_path()), &old, 0o644)],
    };
    let change = FileTransaction::stage(&new_files)?;
    let (ran, others) = (pacemaker_client::sbd::pid().is_some(), dependents()?);
    let started = stop().and_then(|()| {
        let change = change.apply()?;
        // The files are restored only after sbd has stopped again.
        start(wanted.is_some(), &others).inspect_err(|_| drop(stop()))?;
        change.commit();
        Ok(())
    });
    if let Err(why) = started {
        return Err(Error::PartlyDone(match start(ran, &others) {
            Ok(()) => format!("{why}. The node runs with its previous settings"),
            Err(second) => format!("{why}. The previous settings failed, too: {second}"),
        }));
    }
    if wanted.is_none() {
        machine::remove_file(&settings_path())?;
        machine::remove_file(&SBD_UNIT_ADDITION)?;
    }
    Ok(())
}

/// The other running units that systemd stops together with corosync.
fn dependents() -> Result<Vec<String>, Error> {
    let args = ["show", "--value", "--property=RequiredBy,BoundBy,ConsistsOf", COROSYNC];
    let names = run("systemctl", &args).map_err(Error::refused)?;
    let is_other = |unit: &&str| ![UNIT, PACEMAKER].contains(unit) && units::is_active(unit);
    Ok(names.split_whitespace().filter(is_other).map(str::to_owned).collect())
}

fn stop() -> Result<(), Error> {
    units::systemctl(&["stop", PACEMAKER])?;
    units::systemctl(&["stop", COROSYNC])
}

fn start(with_sbd: bool, others: &[String]) -> Result<(), Error> {
    // This also makes systemd read the addition to the unit.
    units::systemctl(&[if with_sbd { "enable" } else { "disable" }, "--quiet", UNIT])?;
    // Clear systemd's start rate limit after earlier failures.
    let _ = units::systemctl(&["reset-failed", UNIT, COROSYNC, PACEMAKER]);
    let all = [COROSYNC, PACEMAKER].into_iter().chain(others.iter().map(String::as_str));
    units::systemctl(&Vec::from_iter(["start"].into_iter().chain(all))).map_err(|why| {
        Error::Unknown(format!("{why} (`journalctl -u sbd -u corosync` says why)"))
    })?;
    machine::wait_until_online(&file::read().map_err(Error::PartlyDone)?, &|| false)
}

/// The settings file with this text and this node's name in `conf`, and the addition to sbd's unit
/// that runs [`before_start`].
pub(crate) fn files(text: &[u8], conf: &[u8]) -> Vec<NewFile> {
    let limit_s =
        timeouts::rejoin_s(Settings::read(text).reset_s()).saturating_add(START_TIMEOUT_S);
    let own = base::program::path().display().to_string();
    let addition = format!(
        "# Written by Quorate: loads the watchdog's driver, and delays the start after a boot until\n\
         # the other nodes have finished fencing this one.\n\
         [Service]\nExecStartPre=-{own} cluster sbd-start\nTimeoutStartSec={limit_s}\n"
    );
    vec![
        NewFile::new(settings_path(), &with_node(text, Some(&machine::name_in(conf))), 0o644),
        NewFile::new(SBD_UNIT_ADDITION.path(), addition.as_bytes(), 0o644),
        NewFile::new(SBD_CONFIGURED.path(), b"", 0o644),
    ]
}

/// The least time from a boot to sbd's start. `conf` is the text of `corosync.conf`.
fn start_delay_s(settings: &Settings, conf: &[u8]) -> u32 {
    let conf = Conf::parse(conf).ok().filter(|_| settings.is_derived);
    let extra_s = conf.map_or(0, |it| Timeouts::of_conf(&it).extra_rejoin_s(settings.timeout_s));
    // A longer delay would exceed the unit's limit, and the cluster would not start.
    timeouts::rejoin_s(settings.reset_s()).saturating_add(extra_s.min(START_TIMEOUT_S - 5))
}

/// `quorate cluster sbd-start`. Unlike `SBD_DELAY_START`, it does not delay an orderly restart.
pub(crate) fn before_start() -> Result<(), Error> {
    let settings = local::settings();
    let uptime = rustix::time::clock_gettime(rustix::time::ClockId::Boottime).tv_sec;
    let left_s = u64::from(start_delay_s(&settings, &file::read().unwrap_or_default()));
    let left_s = left_s.saturating_sub(uptime.unsigned_abs());
    if left_s > 0 && !SBD_CONFIGURED.path().exists() {
        println!("waiting {left_s} s, in case the other nodes are still fencing this one");
        #[expect(clippy::disallowed_methods, reason = "the delay itself is the purpose")]
        std::thread::sleep(Duration::from_secs(left_s));
    }
    settings.watchdog.driver.as_deref().map_or(Ok(()), local::load).map_err(Error::Refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_also_waits_for_the_extra_wait_of_the_other_nodes() {
        for (token, is_derived, delay_s) in
            [(3000, true, 35), (10_000, true, 77), (10_000, false, 35), (60_000, true, 120)]
        {
            let settings = Settings { timeout_s: 10, is_derived, ..Settings::default() };
            let conf = format!("totem {{\ntoken: {token}\n}}\n");
            assert_eq!(start_delay_s(&settings, conf.as_bytes()), delay_s, "{token}");
        }
    }
}
