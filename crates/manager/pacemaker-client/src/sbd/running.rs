//! Inspects the sbd that runs, whatever its settings file says by now. Needs root.

use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::{fs, io};

use ::cib::fencing::watchdog::setting;
use base::paths;
use rustix::fs::{major, minor};

use super::arguments;
use super::unit::Unit;

/// The device numbers of `/dev/watchdog`.
const FIRST_WATCHDOG: (u32, u32) = (10, 130);
/// This driver has no entry in `/sys/class/watchdog`.
const IPMI: &str = "/sys/module/ipmi_watchdog/parameters";

/// What sbd was started with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Start {
    /// The name under which sbd looks for its node and its slot.
    pub node: String,
    /// `SBD_PACEMAKER`, or `-P`.
    pub watches_pacemaker: bool,
}

impl Start {
    /// sbd overwrites its arguments and environment. So they are derived from its unit while the
    /// settings are unchanged, and recorded for later calls. `None` if it is too late for that.
    pub fn of(pid: u32) -> Option<Start> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let start_time = stat.rsplit_once(')')?.1.split_whitespace().nth(19)?;
        let process = format!("{pid} {start_time} ");
        let record = paths::SBD_CONFIGURED.path().with_file_name("started");
        let recorded = || {
            let text = fs::read_to_string(&record).ok()?;
            let (node, watches) = text.strip_prefix(&process)?.rsplit_once(' ')?;
            Some(Start { node: node.into(), watches_pacemaker: watches.parse().ok()? })
        };
        recorded().or_else(|| {
            let start = Start::of_unit(pid)?;
            let text = format!("{process}{} {}", start.node, start.watches_pacemaker);
            // Without the record, the next call asks systemd again.
            let _ = fs::create_dir_all(record.parent()?).and_then(|()| fs::write(&record, text));
            Some(start)
        })
    }

    fn of_unit(pid: u32) -> Option<Start> {
        let unit = Unit::query();
        if !unit.has_started(pid) || unit.files().any(has_changed) {
            return None;
        }
        let environment = unit.environment();
        let words = unit.arguments(&environment);
        let options = arguments::options(words.iter().map(String::as_str));
        let configured = setting(&environment, "SBD_PACEMAKER").and_then(base::value::parse_bool);
        Some(Start {
            node: arguments::value(&options, 'n').map_or_else(paths::host_name, str::to_owned),
            watches_pacemaker: match options.iter().filter(|it| it.0 == 'P').count() {
                0 => configured != Some(false),
                count => count % 2 == 1,
            },
        })
    }
}

/// Whether a file was changed after sbd's start.
pub fn has_changed(file: &str) -> bool {
    let time = |path: &str| fs::metadata(path).and_then(|it| it.modified()).ok();
    time(file) > time(&paths::SBD_PID)
}

/// A watchdog, as the kernel describes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Device {
    /// `None` if the kernel does not show it.
    pub timeout_s: Option<u32>,
    /// `nowayout`: it also fires after sbd has stopped.
    pub stays_armed: bool,
}

impl Device {
    /// The watchdog that a process has open.
    pub fn of(pid: u32) -> io::Result<Option<Device>> {
        let mut files = fs::read_dir(format!("/proc/{pid}/fd"))?.flatten();
        Ok(files.find_map(|it| attributes(&it.path())).map(|folder| {
            let read = |name| fs::read_to_string(folder.join(name)).unwrap_or_default();
            Device {
                timeout_s: read("timeout").trim().parse().ok(),
                stays_armed: matches!(read("nowayout").trim(), "1" | "Y"),
            }
        }))
    }
}

/// The folder with the attributes of `file`, if that is a watchdog.
fn attributes(file: &Path) -> Option<PathBuf> {
    let number = fs::metadata(file).ok().filter(|it| it.file_type().is_char_device())?.rdev();
    let (major, minor) = (major(number), minor(number));
    if (major, minor) == FIRST_WATCHDOG {
        let first = Path::new("/sys/class/watchdog/watchdog0");
        return Some(if first.exists() { first.into() } else { IPMI.into() });
    }
    let folder = PathBuf::from(format!("/sys/dev/char/{major}:{minor}"));
    fs::read_link(folder.join("subsystem")).ok()?.ends_with("watchdog").then_some(folder)
}

/// The path of the library with which sbd upgrades each CIB.
pub fn library(pid: u32) -> Option<String> {
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let (folder, version) =
        maps.split_whitespace().find_map(|it| it.split_once("/libcrmcommon.so."))?;
    // The link with the major version outlasts an update of the package.
    Some(format!("{folder}/libcrmcommon.so.{}", version.split('.').next()?))
}
