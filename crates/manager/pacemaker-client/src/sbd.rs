//! Finds the watchdog daemon sbd on this host, and reads its timeouts.
//!
//! Source: `spec/pacemaker-cluster.md` §19.

use std::fs;
use std::time::Duration;

use ::cib::fencing::watchdog::SbdTimeout;
use base::paths;
use programs::Program;

pub mod arguments;
pub mod running;
mod unit;

pub use unit::settings_path;

/// sbd is packaged separately.
pub const PROGRAM: &str = "/usr/sbin/sbd";

/// The limit of [`run`], whose program may wait until a node's services have stopped.
const RUN_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
/// The limit for reading a header. A disk with several paths may try each of them first.
const DUMP_TIMEOUT: Duration = Duration::from_secs(300);

/// The process id of a running sbd, if there is one.
pub fn pid() -> Option<u32> {
    let from_file =
        fs::read_to_string(&paths::SBD_PID).ok().and_then(|text| text.trim().parse().ok());
    if let Some(pid) = from_file
        && fs::read_link(format!("/proc/{pid}/exe"))
            .is_ok_and(|exe| exe.ends_with("sbd") || exe.ends_with("sbd (deleted)"))
    {
        return Some(pid);
    }
    if paths::is_relocated() {
        // Any other sbd belongs to the real machine, not to this simulated host.
        return None;
    }
    fs::read_dir("/proc").ok()?.flatten().find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        let name = fs::read_to_string(entry.path().join("comm")).ok()?;
        (name.trim_end() == "sbd").then_some(pid)
    })
}

/// The timeout in the files from which the daemons get their environment. sbd's own file wins.
pub fn configured_timeout() -> SbdTimeout {
    let files = [settings_path(), paths::PACEMAKER_DEFAULT.to_string()];
    let texts = files.into_iter().filter_map(|file| fs::read(file).ok());
    let mut timeouts = texts.map(|text| SbdTimeout::of_settings(&String::from_utf8_lossy(&text)));
    timeouts.find(|timeout| *timeout != SbdTimeout::Unset).unwrap_or_default()
}

/// The timeouts in a disk's header. They take precedence over the settings file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskTimeouts {
    /// A node resets itself if it is unhealthy for this long.
    pub watchdog_s: u32,
    /// The limit for allocating a slot.
    pub allocate_s: u32,
    /// The interval at which a node reads its slot.
    pub loop_s: u32,
    /// A node counts as reset this long after the request was written.
    pub msgwait_s: u32,
}

/// The parameters of a fence device that replace `stonith-timeout`, with their values in seconds.
/// They must be longer than [`DiskTimeouts::msgwait_s`].
pub fn fencing_limits(device: &xml::Element) -> Vec<(String, u32)> {
    let pairs = device.descendants().filter_map(|it| Some((it.get("name")?, it.get("value")?)));
    let parameters = ::cib::fencing::Parameters::parse(pairs);
    let limit = |action| Some((format!("pcmk_{action}_timeout"), parameters.timeout_s(action)?));
    ["reboot", "off"].into_iter().filter_map(limit).collect()
}

/// Runs a program and returns its output. An error includes the last line of its stderr.
pub fn run(program: &str, args: &[&str]) -> Result<String, String> {
    run_within(program, args, RUN_TIMEOUT)
}

fn run_within(program: &str, args: &[&str], limit: Duration) -> Result<String, String> {
    let line = format!("{program} {}", args.join(" "));
    let output = Program::new(program).args(args).output(limit);
    let output = output.map_err(|error| format!("`{line}`: {}", error.cause))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(format!("`{line}`: {}", stderr.lines().next_back().unwrap_or("failed without a message")))
}

fn field<'a>(dump: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = dump.lines().filter_map(|line| line.split_once(':'));
    pairs.find(|(key, _)| key.trim() == name).map(|(_, value)| value.trim())
}

/// The seconds of a timeout, such as `msgwait`, in the output of `sbd dump`.
pub fn timeout_in(dump: &str, name: &str) -> Option<u32> {
    field(dump, &format!("Timeout ({name})"))?.parse().ok()
}

/// The UUID and the timeouts of a disk.
pub fn header(disk: &str) -> Result<(String, DiskTimeouts), String> {
    let dump = run_within(PROGRAM, &["-d", disk, "dump"], DUMP_TIMEOUT)?;
    let seconds = |name: &str| timeout_in(&dump, name);
    let read = || {
        let timeouts = DiskTimeouts {
            watchdog_s: seconds("watchdog")?,
            allocate_s: seconds("allocate")?,
            loop_s: seconds("loop")?,
            msgwait_s: seconds("msgwait")?,
        };
        Some((field(&dump, "UUID")?.to_owned(), timeouts))
    };
    read().ok_or(format!("`sbd -d {disk} dump` shows no UUID or no timeouts; create it again"))
}

/// The header of the first readable disk in sbd's settings.
pub fn disk_timeouts() -> Option<DiskTimeouts> {
    let text = fs::read(settings_path()).ok()?;
    let disks = ::cib::fencing::watchdog::disks(&String::from_utf8_lossy(&text));
    disks.iter().find_map(|disk| Some(header(disk).ok()?.1))
}
