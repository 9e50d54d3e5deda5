//! systemd's services.

use std::process::{Command, Stdio};

/// Keeps this node's `corosync.conf` the same as the others'.
pub(crate) const MEMBER: &str = "quorate-member.service";
/// Lets machines in, for some minutes.
pub(crate) const JOIN: &str = "quorate-join.service";
/// What a node runs, in the order in which it starts.
pub(crate) const ALL: [&str; 3] = ["corosync.service", MEMBER, "pacemaker.service"];

/// Runs `systemctl` with these words.
///
/// # Errors
/// What it said.
pub(crate) fn systemctl(args: &[&str]) -> Result<(), String> {
    let line = format!("systemctl {}", args.join(" "));
    let output = Command::new("systemctl")
        .args(args)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cannot run `{line}`: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    let first =
        stderr.lines().find(|line| !line.trim().is_empty()).unwrap_or("failed without a message");
    Err(format!("`{line}`: {first}"))
}

/// Whether a service runs.
pub(crate) fn is_active(unit: &str) -> bool {
    systemctl(&["is-active", "--quiet", unit]).is_ok()
}

/// Starts all of a node's services, now and when it boots.
pub(crate) fn start() -> Result<(), String> {
    systemctl(&[&["enable", "--quiet"], &ALL[..]].concat())?;
    // One that was stopped after a failure may start again at once.
    let _ = systemctl(&[&["reset-failed"], &ALL[..]].concat());
    ALL.iter().try_for_each(|unit| systemctl(&["start", unit]))
}

/// Stops them, the cluster's resources first; they do not come back when the machine boots.
pub(crate) fn stop() -> Result<(), String> {
    systemctl(&["stop", "pacemaker.service"])?;
    systemctl(&["disable", "--quiet", "pacemaker.service", "corosync.service", MEMBER])
}
