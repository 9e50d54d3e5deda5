//! Configures sbd, which resets a node through its watchdog when the node loses quorum or finds a
//! fencing request on a shared disk.

use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use base::paths::{self, HostPath};

use crate::fence::host::{Host, Watchdog, has_sbd_header};

/// The sbd daemon, which is packaged separately.
const PROGRAM: &str = "/usr/sbin/sbd";
pub(crate) const UNIT: &str = "sbd.service";
/// The settings file's location depends on the distribution.
static SETTINGS: [&HostPath; 2] = [&paths::SBD_DEFAULT, &paths::SBD_SYSCONFIG];
/// sbd's limit.
const DEVICES_MAX: usize = 3;
/// The `SBD_WATCHDOG_TIMEOUT` that [`prepare`] sets, in seconds.
pub const WATCHDOG_TIMEOUT: u32 = 15;

#[derive(Clone, Debug, Default)]
pub struct SbdOptions {
    /// Shared disks; empty for watchdog-only fencing.
    pub devices: Vec<String>,
    /// A device path or a kernel module name.
    pub watchdog: Option<String>,
}

/// The path of the settings file on this host. If none exists yet, it is in `/etc/default` if that
/// folder exists, otherwise in `/etc/sysconfig`.
pub(crate) fn settings() -> &'static str {
    let existing = SETTINGS.into_iter().find(|place| place.path().exists());
    let has_default = SETTINGS[0].path().parent().is_some_and(Path::exists);
    existing.unwrap_or(SETTINGS[usize::from(!has_default)])
}

pub(crate) fn is_installed() -> bool {
    Path::new(PROGRAM).exists()
}

/// Returns the new contents of the settings file without writing it. Initializes disks that have no
/// sbd header; this destroys their data, so `confirm` is called for each first.
pub fn prepare(request: &SbdOptions, confirm: &dyn Fn(&str) -> bool) -> Result<Vec<u8>, String> {
    if !is_installed() {
        return Err("sbd is not installed: install the package sbd on all nodes".into());
    }
    if request.devices.len() > DEVICES_MAX {
        return Err(format!(
            "sbd supports at most {DEVICES_MAX} disks, but {} were given",
            request.devices.len()
        ));
    }
    for device in &request.devices {
        let meta = std::fs::metadata(device).map_err(|error| {
            format!("cannot use {device} for sbd: {error}; `ls /dev/disk/by-id` lists the disks")
        })?;
        if !meta.file_type().is_block_device() {
            return Err(format!(
                "{device} is not a block device; sbd needs a shared disk, such as \
                 /dev/disk/by-id/ID"
            ));
        }
    }
    let watchdog = watchdog(request.watchdog.as_deref())?;
    for device in request.devices.iter().filter(|device| !has_sbd_header(Path::new(device))) {
        if !confirm(device) {
            return Err(format!(
                "{device} was not initialized for sbd: overwriting it was not confirmed"
            ));
        }
        // A node counts as fenced after `msgwait` (option -4), so set that to twice the watchdog
        // timeout (option -1).
        let (msgwait, timeout) = ((2 * WATCHDOG_TIMEOUT).to_string(), WATCHDOG_TIMEOUT.to_string());
        run(PROGRAM, &["-4", &msgwait, "-1", &timeout, "-d", device, "create"])?;
    }
    let before = std::fs::read(settings()).unwrap_or_default();
    let timeout = WATCHDOG_TIMEOUT.to_string();
    Ok(with_values(
        &before,
        &[
            ("SBD_WATCHDOG_DEV", &watchdog),
            ("SBD_WATCHDOG_TIMEOUT", &timeout),
            ("SBD_DEVICE", &request.devices.join(";")),
        ],
    ))
}

fn run(program: &str, args: &[&str]) -> Result<(), String> {
    let line = format!("{program} {}", args.join(" "));
    let output = Command::new(program).args(args).stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("`{line}`: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(format!("`{line}`: {}", stderr.lines().next_back().unwrap_or("failed without a message")))
}

/// Returns the named watchdog or the best available one, loading `softdog` as a last resort.
fn watchdog(named: Option<&str>) -> Result<String, String> {
    let detect = || Host::detect(Path::new("/")).watchdogs;
    match named {
        Some(device) if device.starts_with('/') => return Ok(device.to_owned()),
        Some(driver) => run("modprobe", &["--", driver])?,
        None => {}
    }
    if let Some(found) = best(&detect()) {
        return Ok(found.device.clone());
    }
    // If this fails, the error below is more useful than modprobe's.
    let _ = run("modprobe", &["softdog"]);
    best(&detect()).map(|found| found.device.clone()).ok_or_else(|| {
        "sbd needs a watchdog, but none was found; specify a device or a driver with -w".into()
    })
}

/// Prefers unused watchdogs, then hardware ones.
fn best(watchdogs: &[Watchdog]) -> Option<&Watchdog> {
    watchdogs.iter().min_by_key(|watchdog| (watchdog.is_in_use, watchdog.is_software))
}

/// Sets these values in a file of `NAME=VALUE` lines, preserving all other lines.
fn with_values(text: &[u8], values: &[(&str, &str)]) -> Vec<u8> {
    let mut lines: Vec<Vec<u8>> =
        text.split_inclusive(|c| *c == b'\n').map(<[u8]>::to_vec).collect();
    if let Some(last) = lines.last_mut().filter(|line| !line.ends_with(b"\n")) {
        last.push(b'\n');
    }
    for (name, value) in values {
        let new = format!("{name}=\"{value}\"\n").into_bytes();
        let sets_name = |line: &Vec<u8>| {
            let line = line.trim_ascii_start();
            line.strip_prefix(name.as_bytes()).is_some_and(|rest| rest.starts_with(b"="))
        };
        // The last assignment wins when the file is read.
        match lines.iter().rposition(sets_name) {
            Some(at) => lines[at] = new,
            None => lines.push(new),
        }
    }
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_change_and_comments_stay() {
        let before = b"# SBD_DEVICE=\"\" is a list\r\nSBD_DEVICE=\"/old\"\nSBD_OPTS=\"-W\"";
        let after = with_values(before, &[("SBD_DEVICE", "/a;/b"), ("SBD_WATCHDOG_DEV", "/dev/w")]);
        let wanted = "# SBD_DEVICE=\"\" is a list\r\nSBD_DEVICE=\"/a;/b\"\nSBD_OPTS=\"-W\"\n\
                      SBD_WATCHDOG_DEV=\"/dev/w\"\n";
        assert_eq!(String::from_utf8(after).unwrap(), wanted);
    }

    #[test]
    fn an_unused_hardware_watchdog_is_preferred() {
        let watchdog = |device: &str, is_software, is_in_use| Watchdog {
            device: device.into(),
            identity: String::new(),
            is_software,
            is_in_use,
        };
        let all = [
            watchdog("taken", false, true),
            watchdog("soft", true, false),
            watchdog("hard", false, false),
        ];
        assert_eq!(best(&all).unwrap().device, "hard");
        assert_eq!(best(&all[..2]).unwrap().device, "soft");
        assert!(best(&[]).is_none());
    }
}
