//! Changes all nodes while their node services belong to two releases.

use std::io;

use super::{Cluster, Role};
use crate::acceptance::node_jobs::{ROTATE, expect_same_files, form_ring, reboot};

pub(super) fn run(cluster: &mut Cluster<'_>) -> io::Result<()> {
    for (n, role) in [(1, Role::Ours), (2, Role::Ours), (3, Role::Theirs)] {
        cluster.install(n, role, true)?;
    }
    let runner = &mut *cluster.runner;
    form_ring(runner)?;
    for (n, whose) in [(1, "our"), (3, "their")] {
        let link = format!("crm corosync link update 1 options mcastport=600{n}");
        let token = format!("quorate doctor --apply --token {}", 6000 + n);
        for command in [&link, ROTATE, &token] {
            let before = expect_same_files(runner)?;
            runner.step(&format!("{whose} {command}"), n, command).check();
            let has_changed = expect_same_files(runner)? != before;
            runner.verdict("  and are new", if has_changed { Ok(()) } else { Err(before) });
        }
    }
    reboot(runner, 3)
}
