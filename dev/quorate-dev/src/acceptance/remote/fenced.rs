//! Tests fencing and unfencing of a remote node, and that `shutdown-lock` does not lock its
//! connection.
//!
//! The fence agents are the lab's own (`dev/quorate-dev/agents`).

use std::io;

use super::super::{Runner, fencing};
use super::{DAEMON, REMOTE_HOST, hosts_with_a_key, start_remoted, two_nodes};
use lab::name;

const HEALTHY: [&str; 2] = ["RemoteOnline: [ far ]", "svc*Started far"];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, &two_nodes())?;
    }
    fencing::agents_everywhere(runner)?;
    hosts_with_a_key(runner)?;
    start_remoted(runner, &[DAEMON])?;
    for n in 1..=2 {
        runner.lab.start_cluster(n)?;
    }
    runner
        .step("two nodes form a cluster with fencing", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    // `disk` makes the cluster unfence nodes. Its `on` action must run on the target node, which a
    // remote node cannot do, so the fencer unfences `far` with `power`. Debian's fencer does, too.
    let nodes = "pcmk_host_list=\"pacemaker01 pacemaker02";
    let lines = format!(
        "primitive power stonith:fence_lab_switch params tag=power {nodes} far\"\n\
         primitive disk stonith:fence_lab_disk params tag=disk {nodes}\" meta provides=unfencing\n\
         primitive far ocf:pacemaker:remote params server=192.168.100.12 reconnect_interval=5 \
         op monitor interval=3s\n\
         primitive svc ocf:pacemaker:Dummy op monitor interval=5s\n\
         location there svc inf: far\n\
         property stonith-enabled=true"
    );
    let line = format!("printf '%s\\n' '{lines}' | crm configure load update -");
    runner.step("a remote node and two fence devices are configured", 1, &line).check();
    runner
        .step("the remote node runs its service", 1, "crm_mon -1")
        .has(&HEALTHY)
        .eventually()
        .check();
    runner
        .step("the node was unfenced before the start", 1, TAKE_FENCE_LOG)
        .has(&["on far by power"])
        .check();
    lost(runner)?;
    locked(runner)
}

/// Prints and clears the fence agents' log.
const TAKE_FENCE_LOG: &str = "cat /run/lab/fence.log; rm /run/lab/fence.log";

/// A remote node that loses power is fenced, and is unfenced again when it returns.
fn lost(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_off(REMOTE_HOST)?;
    runner
        .step("the remote node is lost: its power is cut", 1, "cat /run/lab/fence.log")
        .has(&["reboot far by power"])
        .eventually()
        .check();
    // The fence agent has created this file to request the reboot, and reports success once the
    // file is removed (`dev/quorate-dev/agents/switch`).
    let power_request = runner.lab.shared().join("orders/far");
    runner.lab.power_on(REMOTE_HOST)?;
    start_remoted(runner, &[DAEMON])?;
    fs_err::remove_file(&power_request)?;
    runner
        .step("the node and its service are back", 1, "crm_mon -1")
        .has(&HEALTHY)
        .eventually()
        .check();
    runner.step("the node was unfenced again", 1, TAKE_FENCE_LOG).has(&["on far by power"]).check();
    Ok(())
}

/// With `shutdown-lock`, the resources of a node that shuts down stay stopped instead of moving.
/// Remote connections are exempt.
fn locked(runner: &mut Runner) -> io::Result<()> {
    let Some(holder) = runner.host_of(1, "far") else {
        runner.verdict(
            "a node hosts the connection",
            Err("no host is running the resource far".to_owned()),
        );
        return Ok(());
    };
    let other = 3 - holder;
    let line = format!(
        "crm configure property shutdown-lock=true; crm configure primitive home \
         ocf:pacemaker:Dummy; crm configure location likes home 100: {}; crm_resource --wait",
        name(holder)
    );
    runner
        .step("shutdown-lock is set, and a resource runs on the connection's node", other, &line)
        .check();
    let line = "kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 0.1; done";
    runner.step("the node with the connection and the resource shuts down", holder, line).check();
    let connection = format!("far*Started {}", name(other));
    runner
        .step(
            "the resource stays locked to that node, and the connection moves",
            other,
            "crm_mon -1r",
        )
        .has(&["home*Stopped*LOCKED", &connection])
        .has(&HEALTHY)
        .eventually()
        .check();
    let line = "! grep 'rsc:svc action:stop' /var/log/pacemaker/pacemaker.log";
    runner.step("the service on the remote node was not stopped", REMOTE_HOST, line).check();
    Ok(())
}
