//! Controls the cluster's systemd services.

use std::time::Duration;

use corosync_conf::device_client::DeviceClient;
use member::Error;
use programs::Program;

/// Longer than systemd's limit for stopping Pacemaker.
const TIMEOUT: Duration = Duration::from_secs(3600);
pub(crate) const COROSYNC: &str = "corosync.service";
pub(crate) const PACEMAKER: &str = "pacemaker.service";
/// The node service.
pub(crate) const MEMBER: &str = "quorate-member.service";
/// The join server.
pub(crate) const JOIN: &str = "quorate-join.service";
/// The distribution's client of a quorum device.
const QDEVICE: &str = "corosync-qdevice.service";
/// A node's services, in start order.
pub(crate) const ALL: [&str; 3] = [COROSYNC, MEMBER, PACEMAKER];

/// Runs `systemctl`. An error includes the first line of its stderr. A unit may have changed anyway.
pub(crate) fn systemctl(args: &[&str]) -> Result<(), Error> {
    let line = format!("systemctl {}", args.join(" "));
    let output = Program::new("systemctl")
        .args(args)
        .output(TIMEOUT)
        .map_err(|error| Error::Unknown(format!("`{line}`: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let first =
        stderr.lines().find(|line| !line.trim().is_empty()).unwrap_or("failed without a message");
    Err(Error::Unknown(format!("`{line}`: {first}")))
}

pub(crate) fn is_active(unit: &str) -> bool {
    systemctl(&["is-active", "--quiet", unit]).is_ok()
}

pub(crate) fn is_enabled(unit: &str) -> bool {
    systemctl(&["is-enabled", "--quiet", unit]).is_ok()
}

/// Enables and starts all services.
pub(crate) fn start() -> Result<(), Error> {
    let mut all = ALL.to_vec();
    if DeviceClient::current() == Some(DeviceClient::Qdevice) {
        all.insert(1, QDEVICE);
    }
    systemctl(&[&["enable", "--quiet"], &all[..]].concat())?;
    // Clear systemd's start rate limit after earlier failures.
    let _ = systemctl(&[&["reset-failed"], &all[..]].concat());
    all.iter().try_for_each(|unit| systemctl(&["start", unit]))
}

/// Starts the engine and the client of the quorum device. Whether they start at boot stays as it is.
pub(crate) fn start_engine() -> Result<(), Error> {
    start_unit(COROSYNC)?;
    if DeviceClient::current() == Some(DeviceClient::Qdevice) {
        start_unit(QDEVICE)
    } else {
        Ok(())
    }
}

pub(crate) fn start_pacemaker() -> Result<(), Error> {
    start_unit(PACEMAKER)
}

fn start_unit(unit: &str) -> Result<(), Error> {
    // Clear systemd's start rate limit after earlier failures.
    let _ = systemctl(&["reset-failed", unit]);
    systemctl(&["start", unit])
}

/// Stops Pacemaker and disables all services. Corosync keeps running.
pub(crate) fn stop() -> Result<(), Error> {
    systemctl(&["stop", "pacemaker.service"])?;
    // It would start corosync at boot. Not every host has this unit.
    let _ = systemctl(&["disable", "--quiet", QDEVICE]);
    systemctl(&["disable", "--quiet", "pacemaker.service", "corosync.service", MEMBER])
}
