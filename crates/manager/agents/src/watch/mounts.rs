//! Reports unmounts, but not remounts.
//!
//! Source: proc_pid_mounts(5).

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};

use super::report::{Report, Reporter};
use super::subject::{Change, Subject};

/// The kernel does not say which mount has changed. With containers, the table is long and changes
/// often, so a pause follows each reading. It grows with the table.
const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_PER_MOUNT: Duration = Duration::from_millis(2);

pub(super) fn follow(reporter: &Reporter) -> io::Result<()> {
    let mut table = File::open("/proc/self/mounts")?;
    let mut known = BTreeSet::<String>::new();
    loop {
        let mut bytes = Vec::new();
        table.rewind()?;
        table.read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        let points = text.lines().filter_map(|line| line.split(' ').nth(1));
        let current: BTreeSet<String> = points.map(str::to_owned).collect();
        for point in known.difference(&current) {
            let path = point.replace("\\040", " ").into();
            reporter.send(Report::Changed(Subject::Mount(path), Change::Unmounted))?;
        }
        known = current;
        std::thread::sleep(PAUSE + PAUSE_PER_MOUNT * u32::try_from(known.len()).unwrap_or(0));
        rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(&table, PollFlags::PRI)], None))?;
    }
}
