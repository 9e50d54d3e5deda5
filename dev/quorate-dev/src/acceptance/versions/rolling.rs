//! Tests a rolling upgrade from an old Pacemaker to Quorate, and then to the newest Pacemaker.

use std::io;

use super::{Cluster, Role, document};

/// Sets an attribute every second, for about as long as replacing a node takes.
const LOAD: &str = "for i in $(seq 40); do timeout 20 attrd_updater -n load -U $i; sleep 1; done";

/// Stops a node cleanly, replaces its software and restarts it. The other nodes must be unaffected.
pub(super) fn replace(
    cluster: &mut Cluster<'_>,
    what: &str,
    n: usize,
    role: Role,
) -> io::Result<()> {
    let others: Vec<usize> = (1..=3).filter(|other| *other != n).collect();
    let before = document::operations(&cluster.runner.lab, others[0], &others);
    cluster.stop(n)?;
    cluster.install(n, role, false)?;
    cluster.start(n)?;
    cluster.online(what, &[others[0], others[1], n])?;
    cluster.untouched("  nothing was restarted on the other nodes", others[0], &others, &before);
    cluster.same_document(&[1, 2, 3]);
    Ok(())
}

pub(super) fn run(cluster: &mut Cluster<'_>) -> io::Result<()> {
    if cluster.newest.is_none() {
        println!(
            "SKIPPED: the newest release is missing (`tests/releases/systems sid` installs it), so NO \
             rolling upgrade is tested"
        );
        return Ok(());
    }
    for n in 1..=3 {
        cluster.install(n, Role::Theirs, true)?;
        cluster.start(n)?;
    }
    cluster.online("three nodes of the old release form a cluster", &[1, 2, 3])?;
    cluster.configure(1)?;
    for (what, role) in [
        ("a node is replaced with ours", Role::Ours),
        ("a node is replaced with the newest release", Role::Newest),
    ] {
        for n in 1..=3 {
            let other = if n == 1 { 2 } else { 1 };
            cluster.runner.lab.start(other, &["/bin/sh", "-c", LOAD], "/var/log/load.out")?;
            replace(cluster, what, n, role)?;
            if role == Role::Ours {
                let set = format!("crm_feature_set=\"{}\"", cluster.system.feature_set);
                cluster
                    .runner
                    .step(
                        "  the CIB is still compatible with the old release",
                        n,
                        "cibadmin --query | head -n 1",
                    )
                    .has(&[&set, "pacemaker-3.9"])
                    .check();
            }
            cluster
                .runner
                .step("  a resource moves", other, "crm_resource --move -r quote")
                .check();
            cluster.wait_until_idle(other);
            cluster
                .runner
                .step("  its ban is cleared", other, "crm_resource --clear -r quote")
                .check();
        }
    }
    cluster.nothing_fenced();
    let line = "cibadmin --upgrade --force && cibadmin --query | head -n 1";
    cluster.runner.step("the CIB is upgraded at the end", 1, line).has(&["pacemaker-4.0"]).check();
    let set = cluster.newest.map_or("", |newest| newest.feature_set.as_str());
    cluster
        .runner
        .step("  the CIB has the newest feature set", 1, "cibadmin --query | head -n 1")
        .has(&[&format!("crm_feature_set=\"{set}\"")])
        .eventually()
        .check();
    Ok(())
}
