//! Checks the free space in the folders that the cluster writes to.

use crate::facts::Facts;
use crate::finding::{Kind, Problem};

const CHECK: Kind = Kind::Disk;
/// Less free space is a problem. This many bytes hold two copies of a large CIB: the new one is
/// written before the old one is removed.
const FAIL_BELOW: u64 = 16 << 20;
/// Less free space causes a warning. A busy log can grow by this many bytes in a day.
const WARN_BELOW: u64 = 128 << 20;
/// The same two limits for `/dev/shm`, which has 64 MB in a container. A connection needs 3 MB.
const SHARED_MEMORY_LIMITS: (u64, u64) = (4 << 20, 16 << 20);

fn limits(path: &str) -> (u64, u64) {
    if path == &*base::paths::SHARED_MEMORY {
        SHARED_MEMORY_LIMITS
    } else {
        (FAIL_BELOW, WARN_BELOW)
    }
}

pub(crate) fn check(facts: &Facts) -> Vec<Problem> {
    let low = facts.disks.iter().filter(|disk| disk.free < limits(disk.path).1);
    let found: Vec<Problem> = low
        .map(|disk| {
            let what = format!(
                "{} has only {} MB free; the cluster stores {} there",
                disk.path,
                disk.free >> 20,
                disk.purpose
            );
            let advice = format!(
                "free some space; `df -h {0}` and `du -xh {0} | sort -h` show the usage",
                disk.path
            );
            match disk.free < limits(disk.path).0 {
                true => Problem::error(CHECK, what, advice),
                false => Problem::warning(CHECK, what, advice),
            }
        })
        .collect();
    if found.is_empty() && !facts.disks.is_empty() {
        return vec![Problem::good(CHECK, "enough free space for the configuration and the logs")];
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Disk;
    use crate::finding::Severity;

    #[test]
    fn a_full_disk_is_a_problem() {
        let level = |free| {
            let disks = vec![Disk { path: "/var/lib/pacemaker", purpose: "x", free }];
            check(&Facts { disks, ..Facts::default() }).first().map(|finding| finding.severity)
        };
        assert_eq!(level(0), Some(Severity::Error));
        assert_eq!(level(100 << 20), Some(Severity::Warning));
        assert_eq!(level(1 << 30), Some(Severity::Good));
        assert!(check(&Facts::default()).is_empty());
    }
}
