//! Tests healing of partitions. Each round isolates one node (in turn the DC, the node with the
//! resource, and a node chosen by number) and reconnects it once both sides have a DC. Every node
//! must then see one cluster with one instance of the resource. `QUORATE_MERGES` sets the number of
//! rounds (default 6).

use std::io;

use super::Runner;
use lab::name;

const ROUNDS: usize = 6;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let rounds =
        std::env::var("QUORATE_MERGES").ok().and_then(|n| n.parse().ok()).unwrap_or(ROUNDS);
    runner.start_all()?;
    for line in [
        "crm_attribute -n stonith-enabled -v false",
        "crm configure primitive d ocf:pacemaker:Dummy op monitor interval=5s timeout=20s",
        "crm_resource --wait",
    ] {
        runner.step(line, 1, line).check();
    }
    for round in 0..rounds {
        let isolated = match round % 3 {
            0 => runner.dc(1).unwrap_or(1),
            1 => runner.host_of(1, "d").unwrap_or(1),
            _ => round / 3 % 3 + 1,
        };
        merge(runner, isolated)?;
    }
    Ok(())
}

/// Isolates a host until both partitions have a DC, then reconnects it.
fn merge(runner: &mut Runner, isolated: usize) -> io::Result<()> {
    let others: Vec<usize> = (1..=3).filter(|n| *n != isolated).collect();
    runner.lab.partition(&[isolated])?;
    runner
        .step(&format!("{} is cut off", name(isolated)), isolated, "crm_mon -1")
        .has(&[
            &format!("Current DC: {}*WITHOUT quorum", name(isolated)),
            &format!("Online: [ {} ]", name(isolated)),
        ])
        .eventually()
        .check();
    runner
        .step("  the other nodes keep running", others[0], "crm_mon -1")
        .has(&["partition with quorum", &format!("OFFLINE: [ {} ]", name(isolated)), "d*Started"])
        .eventually()
        .check();
    runner.lab.heal()?;
    for n in [isolated, others[0], others[1]] {
        runner
            .step(&format!("  healed, as seen by {}", name(n)), n, "crm_mon -1")
            .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]", "partition with quorum"])
            .eventually()
            .check();
    }
    let state = "crm_resource --wait; find /run /var/run /tmp -name 'Dummy-d.state' 2>/dev/null";
    let mut runs = 0;
    for n in 1..=3 {
        runs += usize::from(runner.lab.sh(n, state)?.text.contains("Dummy-d.state"));
    }
    let verdict =
        if runs == 1 { Ok(()) } else { Err(format!("the resource runs on {runs} nodes")) };
    runner.verdict("  the resource runs on exactly one node", verdict);
    Ok(())
}
