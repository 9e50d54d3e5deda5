//! Inspects this node's sbd, watchdog and disks, and initializes disks.

use std::fs::{self, OpenOptions};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::ops::ControlFlow::{Break, Continue};
use std::os::unix::fs::{FileTypeExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use base::paths;
use member::Error;
use member::sbd::{Header, Question, Report, Settings, State, Watchdog, options, why_sbd_must_run};
use pacemaker_client::sbd::running::{self, Device, Start};
use pacemaker_client::sbd::{self, DiskTimeouts, PROGRAM, run, settings_path};
use programs::wait;

use super::UNIT;
use super::pending::Pending;
use crate::fence::host::{self, Host, IPMI_WATCHDOG, SOFTDOG, has_sbd_header};
use crate::{machine, units};

/// The unit that restarts this node's cluster services.
pub(super) const JOB: &str = "quorate-sbd-restart.service";
/// The drivers that no hardware makes the kernel load at the next boot.
const ON_REQUEST: [&str; 2] = [SOFTDOG, IPMI_WATCHDOG];
/// sbd overwrites 511 sectors, which have up to 4 KB.
const OVERWRITTEN: u64 = 4 << 20;

pub(crate) fn settings() -> Settings {
    Settings::read(&fs::read(settings_path()).unwrap_or_default())
}

pub(crate) fn is_installed() -> bool {
    Path::new(PROGRAM).exists()
}

pub(crate) fn is_enabled() -> bool {
    units::is_enabled(UNIT)
}

/// The time that sbd needs to reset this node, or 0 without sbd. systemd is asked only once, because
/// the node service restarts whenever sbd does.
pub(crate) fn reset_time_s() -> u32 {
    static SETTINGS_PATH: LazyLock<Option<String>> = LazyLock::new(|| {
        let is_used = sbd::pid().is_some() || is_enabled();
        is_used.then(settings_path)
    });
    let settings = SETTINGS_PATH.as_ref().map(|path| fs::read(path).unwrap_or_default());
    settings.map_or(0, |text| Settings::read(&text).reset_s())
}

fn failure() -> Option<String> {
    fs::read_to_string(paths::SBD_FAILURE.path()).ok()
}

/// Fails if the watchdog would reset this host after sbd has stopped.
pub(crate) fn check_can_stop() -> Result<(), Error> {
    if stays_armed() {
        Err(Error::refused(why_sbd_must_run(&machine::node_name())))
    } else {
        Ok(())
    }
}

fn stays_armed() -> bool {
    sbd::pid().and_then(|pid| Device::of(pid).ok()?).is_some_and(|it| it.stays_armed)
}

fn state(has_wrong_name: bool) -> State {
    match sbd::pid() {
        None if is_installed() => State::Stopped,
        None => State::NotInstalled,
        Some(_) if has_wrong_name || running::has_changed(&settings_path()) || !is_enabled() => {
            State::Outdated
        }
        Some(_) => State::Running,
    }
}

pub(crate) fn report(question: &Question) -> Report {
    // In this order, a restart that has just ended is reported with its result.
    let is_restarting = units::is_active(JOB);
    let start = sbd::pid().and_then(Start::of);
    let has_wrong_name =
        start.is_some_and(|it| !it.node.eq_ignore_ascii_case(&machine::node_name()));
    let (state, settings) = (state(has_wrong_name), settings());
    let used = sbd::pid().map(|_| &settings.watchdog);
    Report {
        has_agent: agents::find::AgentDirs::system().fence_agent(options::AGENT).is_some(),
        watchdog: watchdog(question.watchdog.as_deref(), used),
        disks: question.disks.iter().map(|it| disk(it)).collect(),
        is_restarting,
        failure: failure(),
        has_all_votes: admin::problems::votes().is_some_and(|it| it.total >= it.expected),
        has_wrong_name,
        stays_armed: stays_armed(),
        reload: question.about_reload.then(|| Pending::read().verdict(used.and(Some(&settings)))),
        state,
        settings,
    }
}

pub(super) fn load(driver: &str) -> Result<(), String> {
    run("modprobe", &["--", driver]).map(drop)
}

/// Returns another node's settings file with a watchdog of this host, if possible of the same kind.
pub(crate) fn with_own_watchdog(file: &[u8]) -> Result<Vec<u8>, String> {
    let settings = Settings::read(file);
    let Watchdog { device, driver } = &settings.watchdog;
    let alike = watchdog(Some(driver.as_ref().unwrap_or(device)), None);
    let found = match alike {
        Ok(alike) if alike.driver == *driver => Ok(alike),
        _ => watchdog(None, None).or(alike),
    };
    match found {
        Ok(watchdog) => Ok(Settings { watchdog, ..settings }.written_to(file)),
        // sbd may still accept it, and the fencer checks the result.
        Err(_) if Path::new(device).exists() => Ok(file.to_vec()),
        Err(why) => {
            Err(format!("the cluster uses sbd, which needs a watchdog on this host: {why}"))
        }
    }
}

/// The device is never opened, because that would start its timer.
fn watchdog(named: Option<&str>, used: Option<&Watchdog>) -> Result<Watchdog, String> {
    if let Some(driver) = named.filter(|it| !it.starts_with('/')) {
        let module = run("modinfo", &["-n", "--", driver]).unwrap_or_default();
        if module.starts_with('/') && !["watchdog", "wdt"].iter().any(|it| module.contains(it)) {
            return Err(no_watchdog_of(driver));
        }
        load(driver)?;
    }
    let chosen = choose(&Host::watchdogs(Path::new("/")), named, used)?;
    let device = Path::new(&chosen.device);
    let name = device.canonicalize().ok().and_then(|it| Some(it.file_name()?.to_owned()));
    let is_watchdog = name.is_some_and(|it| it.to_string_lossy().starts_with("watchdog"))
        && fs::metadata(device).is_ok_and(|it| it.file_type().is_char_device());
    is_watchdog.then(|| chosen.clone()).ok_or_else(|| {
        format!("{} is not a watchdog; `ls /dev/watchdog*` lists them", chosen.device)
    })
}

fn no_watchdog_of(driver: &str) -> String {
    format!("the driver {driver} provides no watchdog here; `ls /dev/watchdog*` lists the devices")
}

fn choose(
    all: &[host::Watchdog],
    named: Option<&str>,
    used: Option<&Watchdog>,
) -> Result<Watchdog, String> {
    let find = |device: &str| {
        let alias = if device == "/dev/watchdog" { "/dev/watchdog0" } else { device };
        all.iter().find(|it| it.device == device || it.device == alias)
    };
    let is_taken =
        |it: &host::Watchdog| it.is_in_use && used.and_then(|used| find(&used.device)) != Some(it);
    let (device, driver) = match (named, used) {
        (Some(device), _) if device.starts_with('/') => {
            (device, used.filter(|it| it.device == device).and_then(|it| it.driver.as_deref()))
        }
        (None, Some(used)) => (&used.device[..], used.driver.as_deref()),
        (Some(driver), _) => {
            // The kernel does not name the driver of every watchdog.
            let fitting = all.iter().filter(|it| match &it.module {
                Some(module) => *module == driver.replace('-', "_"),
                None => !ON_REQUEST.contains(&driver),
            });
            let found = fitting.min_by_key(|it| (it.module.is_none(), is_taken(it)));
            (&found.ok_or_else(|| no_watchdog_of(driver))?.device[..], Some(driver))
        }
        (None, None) => {
            let fitting = all.iter().filter(|it| !it.is_software);
            let found = fitting.min_by_key(|it| is_taken(it)).ok_or(
                "no hardware watchdog was found. Name a device or a driver with --watchdog (crm: \
                 -w). The driver softdog needs no hardware, but fails if the kernel hangs",
            )?;
            (&found.device[..], None)
        }
    };
    if find(device).is_some_and(is_taken) {
        return Err(format!(
            "another program uses the watchdog {device}. Stop it; for systemd, remove \
             RuntimeWatchdogSec from /etc/systemd/system.conf"
        ));
    }
    let module = find(device).and_then(|it| it.module.as_deref());
    let driver = driver.or(module.filter(|it| ON_REQUEST.contains(it)));
    Ok(Watchdog { device: device.into(), driver: driver.map(str::to_owned) })
}

fn disk(path: &str) -> Result<Option<Header>, String> {
    let meta = fs::metadata(path).map_err(|error| {
        format!("cannot use {path} for sbd: {error}; `ls /dev/disk/by-id` lists the disks")
    })?;
    if !meta.file_type().is_block_device() {
        return Err(format!(
            "{path} is not a block device; sbd needs a shared disk, such as /dev/disk/by-id/ID"
        ));
    }
    if !has_sbd_header(Path::new(path)) {
        return require_blank(path).map(|()| None);
    }
    let (uuid, timeouts) = sbd::header(path)?;
    let slots = run(PROGRAM, &["-d", path, "list"])?;
    let nodes = slots.lines().filter_map(|line| line.split_whitespace().nth(1));
    Ok(Some(Header { uuid, timeouts, nodes: nodes.map(str::to_owned).collect() }))
}

/// The headers of this node's disks, as sbd prints them.
pub fn dump_headers() -> Result<String, Error> {
    settings()
        .disks
        .iter()
        .map(|disk| run(PROGRAM, &["-d", disk, "dump"]).map_err(Error::refused))
        .collect()
}

/// Some RAID and partition formats have their signature at the end of the disk.
fn require_blank(path: &str) -> Result<(), String> {
    let is_blank = || {
        // The kernel refuses this for a disk that is mounted or part of another device.
        let claim =
            || OpenOptions::new().read(true).custom_flags(libc::O_EXCL).open(path).map(drop);
        // Another program may be making the same check.
        let (limit, interval) = (Duration::from_secs(1), Duration::from_millis(50));
        wait::until(limit, interval, || claim().map_or_else(Continue, Break))?;
        let mut file = fs::File::open(path)?;
        let size = file.seek(SeekFrom::End(0))?;
        let mut bytes = Vec::new();
        for start in [0, size.saturating_sub(OVERWRITTEN)] {
            file.seek(SeekFrom::Start(start))?;
            (&file).take(OVERWRITTEN).read_to_end(&mut bytes)?;
        }
        std::io::Result::Ok(bytes.iter().all(|byte| *byte == 0))
    };
    match is_blank() {
        Ok(true) => Ok(()),
        Ok(false) => Err(format!(
            "{path} holds data, which sbd would overwrite. Use a blank disk, or erase this one with \
             `blkdiscard --force --zeroout {path}`"
        )),
        Err(error) => Err(format!("cannot check that {path} is unused: {error}")),
    }
}

/// Writes a new header, unless the disk has these timeouts. That also removes all slots, which each
/// running sbd then allocates again.
pub(crate) fn initialize(path: &str, timeouts: DiskTimeouts) -> Result<(), String> {
    if disk(path)?.is_some_and(|it| it.timeouts == timeouts) {
        return Ok(());
    }
    let DiskTimeouts { watchdog_s, allocate_s, loop_s, msgwait_s } = timeouts;
    let [one, two, three, four] =
        [watchdog_s, allocate_s, loop_s, msgwait_s].map(|s| s.to_string());
    let args = ["-1", &one, "-2", &two, "-3", &three, "-4", &four, "-d", path, "create"];
    run(PROGRAM, &args).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unused_hardware_watchdog_is_chosen_and_softdog_is_recorded() {
        let watchdog = |number: u8, is_software, is_in_use| host::Watchdog {
            device: format!("/dev/watchdog{number}"),
            identity: String::new(),
            module: Some(if is_software { SOFTDOG } else { "sp_wdt" }.into()),
            is_software,
            is_in_use,
        };
        let all = [watchdog(0, false, true), watchdog(1, true, false), watchdog(2, false, false)];
        let chosen = |device: &str, driver: Option<&str>| {
            Ok(Watchdog { device: device.into(), driver: driver.map(str::to_owned) })
        };
        assert_eq!(choose(&all, None, None), chosen("/dev/watchdog2", None));
        for named in [SOFTDOG, "/dev/watchdog1"] {
            assert_eq!(choose(&all, Some(named), None), chosen("/dev/watchdog1", Some(SOFTDOG)));
        }
        assert!(choose(&all[..2], None, None).unwrap_err().starts_with("another program"));
        assert!(choose(&all[1..2], None, None).unwrap_err().starts_with("no hardware"));
        assert_eq!(choose(&all, Some("sp-wdt"), None), chosen("/dev/watchdog2", Some("sp-wdt")));
        assert_eq!(choose(&all, Some("dummy"), None), Err(no_watchdog_of("dummy")));
        let used = chosen("/dev/watchdog", None);
        assert_eq!(choose(&all, None, used.as_ref().ok()), used);
    }

    #[test]
    fn the_ipmi_watchdog_is_found_outside_the_watchdog_class() {
        let root = tempfile::tempdir().unwrap();
        for folder in ["sys/module/ipmi_watchdog", "sys/class/misc/watchdog"] {
            fs::create_dir_all(root.path().join(folder)).unwrap();
        }
        let ipmi =
            Ok(Watchdog { device: "/dev/watchdog".into(), driver: Some(IPMI_WATCHDOG.into()) });
        for named in [None, Some(IPMI_WATCHDOG), Some("/dev/watchdog")] {
            assert_eq!(choose(&Host::watchdogs(root.path()), named, None), ipmi);
        }
    }

    #[test]
    fn data_at_either_end_of_a_disk_is_found() {
        use std::os::unix::fs::FileExt as _;
        for (at, is_blank) in [(0, false), (3 << 20, false), (8 << 20, true), (15 << 20, false)] {
            let file = tempfile::NamedTempFile::new().unwrap();
            file.as_file().set_len(16 << 20).unwrap();
            file.as_file().write_all_at(b"x", at).unwrap();
            assert_eq!(require_blank(file.path().to_str().unwrap()).is_ok(), is_blank, "{at}");
        }
    }
}
