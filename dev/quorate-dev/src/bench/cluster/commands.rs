//! Measures the latency of common crm shell commands on an idle cluster.

use std::io;

use super::Cluster;

/// How often each command runs; the table has the medians.
const TIMES: usize = 15;

/// Prints a command's duration in microseconds, or fails if it fails. Reads the clock without
/// forking.
const TIMED: &str =
    "s=${EPOCHREALTIME/./}; COMMAND >/dev/null || exit; echo $((${EPOCHREALTIME/./} - s))";

impl Cluster<'_> {
    /// Runs each command on an idle cluster with one resource.
    pub(super) fn commands(&mut self) -> io::Result<()> {
        self.run_checked(1, "crm configure primitive d ocf:pacemaker:Dummy")?;
        self.idle(1)?;
        // Make sure that the first move below changes the node. Ignore the error if `d` is already
        // here.
        self.lab.sh(1, "crm resource move d pacemaker01")?;
        for (what, commands) in [
            ("crm status", ["crm status", "crm status"]),
            (
                "crm configure property …",
                [
                    "crm configure property cluster-recheck-interval=60min",
                    "crm configure property cluster-recheck-interval=61min",
                ],
            ),
            (
                "crm resource move …",
                ["crm resource move d pacemaker02", "crm resource move d pacemaker03"],
            ),
        ] {
            for command in commands.iter().cycle().take(TIMES) {
                self.idle(1)?;
                let line = format!("bash -c '{}'", TIMED.replace("COMMAND", command));
                let output = self.run_checked(1, &line)?;
                // The command's standard error follows the time.
                let time = output.lines().next().unwrap_or_default();
                let microseconds: f64 = time.trim().parse().map_err(|_| {
                    io::Error::other(format!("`{command}`: expected a time, found `{output}`"))
                })?;
                self.table.note(&format!("`{what}`, ms"), self.side, microseconds / 1000.0);
            }
        }
        Ok(())
    }
}
