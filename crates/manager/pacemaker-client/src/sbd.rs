//! Finds the watchdog daemon sbd on this host.
//!
//! Source: `spec/pacemaker-cluster.md` §19.

use std::fs;

use ::cib::fencing::watchdog::SbdTimeout;
use base::paths;

/// The process id of a running sbd, if there is one.
pub fn pid() -> Option<u32> {
    let from_file =
        fs::read_to_string(&paths::SBD_PID).ok().and_then(|text| text.trim().parse().ok());
    if let Some(pid) = from_file
        && fs::read_link(format!("/proc/{pid}/exe")).is_ok_and(|exe| exe.ends_with("sbd"))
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
    let files = [&paths::SBD_DEFAULT, &paths::SBD_SYSCONFIG, &paths::PACEMAKER_DEFAULT];
    let texts = files.into_iter().filter_map(|file| fs::read(file.path()).ok());
    let mut timeouts = texts.map(|text| SbdTimeout::of_settings(&String::from_utf8_lossy(&text)));
    timeouts.find(|timeout| *timeout != SbdTimeout::Unset).unwrap_or_default()
}
