//! The hosts of one cluster, and their record of the service's starts.

use std::io;
use std::ops::Range;
use std::time::Duration;

use fs_err as fs;
use lab::{DEADLINE, Lab, name, wait_until};

/// Records a start. The host takes the time, so the director's polling does not affect a figure.
pub(super) const RECORD: &str = "/usr/bin/record-start";
/// The pid file of the service's process.
pub(super) const PID_FILE: &str = "/run/shop.pid";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Start {
    pub host: usize,
    /// Since the Unix epoch.
    pub at: Duration,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Hosts {
    pub first: usize,
}

impl Hosts {
    pub(super) const COUNT: usize = 3;

    pub(super) fn of_column(at: usize) -> Hosts {
        Hosts { first: at * Hosts::COUNT + 1 }
    }

    pub(super) fn all(self) -> Range<usize> {
        self.first..self.first + Hosts::COUNT
    }

    fn record(self) -> String {
        format!("starts-{}", self.first)
    }

    /// Powers the hosts on with empty disks, this `corosync.conf` and these scripts below `/usr`.
    pub(super) fn boot(
        self,
        lab: &mut Lab,
        conf: &str,
        scripts: &[(&str, &str)],
    ) -> io::Result<()> {
        fs::write(lab.shared().join(self.record()), "")?;
        for n in self.all() {
            lab.reset(n, conf)?;
            let record = format!("#!/bin/sh\ndate '+{n} %s%N' >>/run/lab/{}\n", self.record());
            for (path, text) in scripts.iter().chain(&[(RECORD, record.as_str())]) {
                lab.add_to_usr(n, path.trim_start_matches("/usr/"), text)?;
            }
            lab::fence::install(lab, n)?;
            lab.power_on(n)?;
        }
        Ok(())
    }

    pub(super) fn starts(self, lab: &Lab) -> Vec<Start> {
        let parse = |line: &str| {
            let (host, at) = line.split_once(' ')?;
            Some(Start { host: host.parse().ok()?, at: parse_time(at)? })
        };
        let text = fs::read_to_string(lab.shared().join(self.record())).unwrap_or_default();
        text.lines().filter_map(parse).collect()
    }

    pub(super) fn wait_for_start(self, lab: &Lab) -> io::Result<()> {
        wait_until(DEADLINE, || !self.starts(lab).is_empty())
            .map(drop)
            .ok_or_else(|| io::Error::other("the service did not start"))
    }

    /// Waits until a shell line succeeds on the first host.
    pub(super) fn wait_for(self, lab: &Lab, line: &str) -> io::Result<()> {
        let slowly = format!("{line} || ! sleep 0.2");
        wait_until(DEADLINE, || lab.sh(self.first, &slowly).is_ok_and(|it| it.is_ok()))
            .map(drop)
            .ok_or_else(|| {
                io::Error::other(format!("`{line}` kept failing on {}", name(self.first)))
            })
    }
}

/// Parses the output of `date +%s%N`.
pub(super) fn parse_time(text: &str) -> Option<Duration> {
    text.parse().ok().map(Duration::from_nanos)
}
