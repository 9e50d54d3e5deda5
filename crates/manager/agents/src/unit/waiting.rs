//! Reports what a slow unit is doing. The executor kills this process at the operation's timeout,
//! and takes the last report as the exit reason.

use std::thread;
use std::time::Duration;

use dbus::Bus;

use super::{Systemd, evidence};
use crate::stall::{REPORT_PREFIX, Stall};

/// The reports have a thread and a connection of their own, so they cannot delay the action.
pub(super) fn report_in_background(unit: String, timeout: Duration) {
    let _ = thread::Builder::new().spawn(move || {
        for part in [3, 3, 5] {
            thread::sleep(timeout / part);
            if let Some(report) = describe(&unit) {
                eprintln!("{REPORT_PREFIX}{report}");
            }
        }
    });
}

fn describe(unit: &str) -> Option<String> {
    let bus = Bus::systemd().ok()?;
    let mut systemd = Systemd { bus, connect: &mut Bus::systemd, peer: String::new() };
    let path = systemd.load(unit).ok()?;
    let properties = systemd.properties(&path).ok()?;
    let [state, step] = ["ActiveState", "SubState"].map(|it| properties.text(it));
    let start = format!("{unit}, which is {state} ({step})");
    if !matches!(state, "activating" | "deactivating") {
        return Some(format!("{start}; `systemctl list-jobs` shows the jobs of other units"));
    }
    let pid =
        ["ControlPID", "MainPID"].map(|it| properties.number(it)).into_iter().find(|it| *it > 0);
    let process = pid.and_then(|pid| Stall::capture(pid.try_into().ok()?, "", &[]).summary());
    let process = process.map(|it| format!(" {it}")).unwrap_or_default();
    Some(format!("{start}{process}; {}", evidence(unit, &properties)))
}
