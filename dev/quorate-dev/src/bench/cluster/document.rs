//! Benchmarks a CIB of many megabytes: loading it, concurrent changes, and a node joining
//! meanwhile.
//!
//! The resources are disabled, so that only CIB handling is measured.

use std::io;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use generate::{State, big};

use super::Cluster;
use lab::name;

const CLIENTS: usize = 5;
/// How long the clients keep making changes.
const CHANGE_PERIOD: Duration = Duration::from_secs(60);
/// Delay before the joining node is powered on.
const JOINS_AFTER: Duration = Duration::from_secs(10);

impl Cluster<'_> {
    pub(super) fn with_document(&mut self, megabytes: usize) -> io::Result<()> {
        let nodes = self.size.nodes;
        self.step("the document is loaded", |c| {
            let generated = generated(nodes, megabytes * 1_000_000);
            c.replace(
                &generated,
                &[("stop-all-resources", "true"), ("enable-startup-probes", "false")],
            )?;
            c.idle(1)
        })?;
        self.measure_idle()?;
        self.lab.power_off(nodes)?;
        self.idle_with(1, nodes - 1)?;
        let (mut changes, mut joined) = (0, None);
        self.step("changed for a minute, a node joins", |c| {
            let begun = Instant::now();
            let clients = (0..CLIENTS)
                .map(|client| c.change(client % (nodes - 1) + 1, client))
                .collect::<io::Result<Vec<Child>>>()?;
            std::thread::sleep(JOINS_AFTER);
            c.lab.power_on(nodes)?;
            c.start(nodes)?;
            let started = Instant::now();
            c.members(1, nodes)?;
            joined = Some(started.elapsed());
            for (client, child) in clients.into_iter().enumerate() {
                changes += c.count(client, child)?;
            }
            let done = begun + CHANGE_PERIOD;
            c.idle(1)?;
            Ok(done)
        })?;
        self.table.note(
            "changes a second, by 5 clients at once (cibadmin -M)",
            self.side,
            changes as f64 / CHANGE_PERIOD.as_secs_f64(),
        );
        if let Some(joined) = joined {
            self.table.note(
                "time for a node to join during these changes, s",
                self.side,
                joined.as_secs_f64(),
            );
        }
        Ok(())
    }

    /// Starts a client on host `n` that increments an option for a minute and prints a line per
    /// acknowledged change.
    fn change(&self, n: usize, client: usize) -> io::Result<Child> {
        let seconds = CHANGE_PERIOD.as_secs();
        let set = format!("bench-{client}");
        let line = format!(
            "n=0; timeout {seconds} sh -c 'while :; do n=$((n+1)); cibadmin -M -c -o \
             crm_config -X \"<cluster_property_set id=\\\"{set}\\\"><nvpair id=\\\"{set}-n\\\" \
             name=\\\"{set}\\\" value=\\\"$n\\\"/></cluster_property_set>\" && echo $n; done'"
        );
        self.lab
            .command(n, &["/bin/sh", "-c", &line])?
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
    }

    /// Counts a client's changes and checks that the last acknowledged one is in the CIB.
    fn count(&self, client: usize, child: Child) -> io::Result<usize> {
        let output = child.wait_with_output()?;
        let output = String::from_utf8_lossy(&output.stdout);
        let last: usize = output.lines().last().and_then(|line| line.parse().ok()).unwrap_or(0);
        let stored =
            self.run_checked(1, &format!("crm_attribute -t crm_config -n bench-{client} -G -q"));
        let stored = stored.ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0);
        if stored < last {
            let host = name(1);
            return Err(io::Error::other(format!(
                "an acknowledged CIB change is lost: the option bench-{client} was last set to \
                 {last}, but {host} has {stored}"
            )));
        }
        Ok(output.lines().count())
    }
}

/// The text of a CIB of about that many bytes: resources, their operations and constraints.
fn generated(nodes: usize, bytes: usize) -> String {
    const SAMPLE_RESOURCES: usize = 1000;
    let of = |resources| big(nodes, resources, State::Start);
    of(SAMPLE_RESOURCES * bytes / of(SAMPLE_RESOURCES).len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_cib_has_requested_size() {
        for megabytes in [1, 3] {
            let length = generated(3, megabytes * 1_000_000).len();
            let off = length.abs_diff(megabytes * 1_000_000);
            assert!(off < megabytes * 50_000, "{megabytes} MB: {length} bytes");
        }
    }
}
