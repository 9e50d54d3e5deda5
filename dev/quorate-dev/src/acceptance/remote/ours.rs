//! Tests our cluster with our `pacemaker-remoted`. The remote node is named `far`, and runs the
//! resource `svc`.

use std::io;

use super::super::Runner;
use super::{DAEMON, REMOTE_HOST, hosts_with_a_key, install_key, start_remoted, two_nodes};
use crate::acceptance::wait::DEADLINE;

const ONLINE: &str = "RemoteOnline: [ far ]";
const OFFLINE: &str = "RemoteOFFLINE: [ far ]";
const RUNS: &str = "svc*Started far";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, &two_nodes())?;
    }
    hosts_with_a_key(runner)?;
    tools_without_controller(runner)?;
    for n in 1..=2 {
        runner.lab.start_cluster(n)?;
    }
    runner
        .step("two nodes form a cluster", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    joins(runner);
    tools(runner);
    refresh(runner);
    failures(runner)?;
    maintain(runner)?;
    leaves(runner)?;
    wrong_key(runner)?;
    guest(runner)
}

/// Tests the daemon before any controller has connected.
fn tools_without_controller(runner: &mut Runner) -> io::Result<()> {
    runner
        .step("an invalid port is rejected", REMOTE_HOST, &format!("{DAEMON} -p 99999"))
        .fails()
        .has(&["'99999' is not a valid port"])
        .check();
    start_remoted(runner, &[DAEMON])?;
    let line = "crm_node -n";
    runner
        .step("without a controller, tools report a remote I/O error", REMOTE_HOST, line)
        .fails()
        .has(&["Remote I/O error"])
        .eventually()
        .check();
    runner
        .step(
            "a second daemon fails to start",
            REMOTE_HOST,
            &format!("PCMK_stderr=yes {DAEMON} -p 4000"),
        )
        .fails()
        .has(&["Address already in use"])
        .check();
    Ok(())
}

fn joins(runner: &mut Runner) {
    let line = "crm configure property stonith-enabled=false; crm configure primitive far \
                ocf:pacemaker:remote params server=192.168.100.12 op monitor interval=3s meta \
                allow-migrate=true; crm configure primitive svc ocf:pacemaker:Dummy op monitor \
                interval=2s; crm configure location there svc inf: far";
    runner.step("a remote node and a service for it are configured", 1, line).check();
    let healthy = [ONLINE, RUNS];
    runner
        .step("the remote node is online and runs the service", 1, "crm_mon -1")
        .has(&healthy)
        .eventually()
        .check();
    runner
        .step("the agent runs only on the remote node", REMOTE_HOST, "ls /run/Dummy-svc.state")
        .check();
}

/// Tests the tools that users and agents run on a remote node.
fn tools(runner: &mut Runner) {
    let line = "attrd_updater -n mood -U good && crm_attribute -N far -n rack -v 7 && \
                crm_resource -r svc -m -p priority -v 3";
    runner.step("tools on the remote node make changes", REMOTE_HOST, line).check();
    for (name, line, has) in [
        ("crm_node prints the node's name", "crm_node -n", "far"),
        ("crm_mon shows the status", "crm_mon -1", RUNS),
        ("crm shows the status", "crm status", RUNS),
        ("crm_resource locates a resource", "crm_resource -W -r svc", "is running on: far"),
        ("cibadmin reads the configuration", "cibadmin -Q -o resources", "id=\"svc\""),
        ("a transient attribute is set", "attrd_updater -n mood -Q", "host=\"far\" value=\"good\""),
        ("a permanent attribute is set", "crm_attribute -N far -n rack -G", "value=7"),
        ("crmadmin names the DC", "crmadmin -D", "pacemaker0"),
        ("stonith_admin reaches the fencer", "stonith_admin -L", "0 fence devices found"),
        ("crm_resource changes the configuration", "crm_resource -r svc -m -g priority", "3"),
    ] {
        runner
            .step(&format!("on the remote node: {name}"), REMOTE_HOST, line)
            .has(&[has])
            .eventually()
            .check();
    }
    let both = "crm_attribute -N far -n rack -G; attrd_updater -n mood -Q -N far";
    runner
        .step("cluster nodes see both attributes", 1, both)
        .has(&["value=7", "value=\"good\""])
        .check();
}

/// Checks that the service was never stopped on the remote node.
fn never_stopped(runner: &mut Runner, name: &str) {
    let line = "! grep 'rsc:svc action:stop' /var/log/pacemaker/pacemaker.log";
    runner.step(name, REMOTE_HOST, line).check();
}

fn failures(runner: &mut Runner) -> io::Result<()> {
    let Some(holder) = runner.host_of(1, "far") else {
        runner.verdict(
            "a node hosts the connection",
            Err("no host is running the resource far".to_owned()),
        );
        return Ok(());
    };
    let other = 3 - holder;
    let line = format!("crm_resource --move -r far -N pacemaker0{other} && crm_resource --wait");
    runner.step("the connection moves", 1, &line).check();
    let there = format!("far*Started pacemaker0{other}");
    runner
        .step("the connection runs on the target node", 1, "crm_mon -1")
        .has(&[&there, ONLINE, RUNS])
        .eventually()
        .check();
    runner.step("tools still work", REMOTE_HOST, "crm_node -n").has(&["far"]).eventually().check();
    never_stopped(runner, "the service was not stopped");

    runner.lab.power_off(other)?;
    let there = format!("far*Started pacemaker0{holder}");
    runner
        .step("the node with the connection is lost: the other one connects", holder, "crm_mon -1")
        .has(&[&there, ONLINE, RUNS])
        .eventually()
        .check();
    never_stopped(runner, "the service was still not stopped");
    runner.lab.power_on(other)?;
    runner.lab.start_cluster(other)?;
    runner
        .step("both cluster nodes are online again", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]", ONLINE])
        .eventually()
        .check();
    runner.step("the move constraint is cleared", 1, "crm_resource --clear -r far").check();

    let line = "rm /run/Dummy-svc.state";
    runner.step("the service fails", REMOTE_HOST, line).check();
    runner
        .step("the service is restarted on the same node", 1, "crm_mon -1rf")
        .has(&["svc:*fail-count=1", RUNS])
        .eventually()
        .check();
    runner
        .step("the service's state file exists again", REMOTE_HOST, "ls /run/Dummy-svc.state")
        .eventually()
        .check();

    runner
        .step("pacemaker-remoted is killed", REMOTE_HOST, "kill -9 $(pidof pacemaker-remoted)")
        .check();
    // This state lasts while the cluster tries to connect again.
    runner
        .step("the cluster reports the remote node as lost", 1, "crm_mon -1f")
        .has(&["RemoteNode far: UNCLEAN (offline)", "far:*fail-count=1"])
        .eventually()
        .check();
    start_remoted(runner, &[DAEMON])?;
    runner
        .step("the remote node rejoins", 1, "crm_mon -1")
        .has(&[ONLINE, RUNS])
        .eventually()
        .check();
    Ok(())
}

/// The remote node has no controller, so the node that hosts its connection must probe it.
fn refresh(runner: &mut Runner) {
    let line = &format!(
        "timeout {DEADLINE} crm_resource --refresh --node far && crm_resource --wait && crm_mon -1"
    );
    runner.step("the remote node is refreshed", 1, line).has(&[ONLINE, RUNS]).check();
}

/// The command cannot reach the cluster until the cluster has connected again.
fn maintain(runner: &mut Runner) -> io::Result<()> {
    let line = "quorate maintain -- sh -c 'kill $(pidof pacemaker-remoted); \
                while pidof pacemaker-remoted; do sleep 0.1; done; echo stopped' >/run/lab/maintain 2>&1 &";
    runner.lab.sh(REMOTE_HOST, line)?;
    let line = "cat /run/lab/maintain && crm_mon -1";
    runner.step("maintain stops the daemon", 1, line).has(&["stopped"]).eventually().check();
    runner
        .step("  its job is a record", 1, "cibadmin -Q -o status")
        .has(&["quorate-job-turn"])
        .check();
    start_remoted(runner, &[DAEMON])?;
    runner.step("  its turn ends", 1, line).has(&["far is back", RUNS]).eventually().check();
    Ok(())
}

/// The remote node shuts down cleanly and rejoins.
fn leaves(runner: &mut Runner) -> io::Result<()> {
    let line = "kill $(pidof pacemaker-remoted); while pidof pacemaker-remoted; do sleep 0.1; done; \
                ! ls /run/Dummy-svc.state";
    runner.step("the daemon exits once its service is stopped", REMOTE_HOST, line).check();
    runner
        .step("the service runs elsewhere meanwhile", 1, "crm_mon -1r")
        .has(&[OFFLINE, "svc*Started pacemaker0"])
        .eventually()
        .check();
    start_remoted(runner, &[DAEMON])?;
    // Otherwise the cluster would reconnect only at the next recheck or CIB change.
    runner
        .step(
            "the daemon restarts, and the connection is refreshed",
            1,
            "crm_resource --refresh -r far",
        )
        .check();
    runner
        .step("the remote node is back, and the service on it", 1, "crm_mon -1")
        .has(&[ONLINE, RUNS])
        .eventually()
        .check();
    Ok(())
}

fn wrong_key(runner: &mut Runner) -> io::Result<()> {
    runner
        .step("the connection is stopped", 1, "crm resource stop far; crm_resource --wait")
        .check();
    install_key(runner, REMOTE_HOST, "another key")?;
    runner
        .step(
            "the connection is started with a wrong key",
            1,
            "crm resource start far; crm_mon -1r",
        )
        .any_status()
        .check();
    runner
        .step("the failure names the key as the cause", 1, "crm_mon -1rf")
        .has(&["far start*key"])
        .eventually()
        .check();
    install_key(runner, REMOTE_HOST, "a key for tests, which is not a secret")?;
    runner
        .step(
            "the right key is restored, and the failure is cleaned up",
            1,
            "crm_resource -C -r far",
        )
        .check();
    runner
        .step("the remote node is back", 1, "crm_mon -1")
        .has(&[ONLINE, RUNS])
        .eventually()
        .check();
    Ok(())
}

/// The third host acts as a virtual machine.
fn guest(runner: &mut Runner) -> io::Result<()> {
    let line = "crm resource stop svc far; crm_resource --wait; crm configure delete there svc far; \
                crm configure primitive vm ocf:pacemaker:Dummy op monitor interval=5s \
                meta remote-node=inside remote-addr=192.168.100.12; \
                crm configure primitive app ocf:pacemaker:Dummy op monitor interval=2s; \
                crm configure location within app inf: inside";
    runner.step("a virtual machine with a guest node is configured", 1, line).check();
    let healthy = ["GuestOnline: [ inside ]", "app*Started inside"];
    runner
        .step("an application runs on the guest node", 1, "crm_mon -1r")
        .has(&healthy)
        .eventually()
        .check();
    runner
        .step("tools in the guest report the guest node's name", REMOTE_HOST, "crm_node -n")
        .has(&["inside"])
        .check();
    // During the restart, no host runs it.
    let Some(place) = runner.host_of(1, "vm") else {
        runner.verdict(
            "the virtual machine runs",
            Err("no host is running the resource vm".to_owned()),
        );
        return Ok(());
    };
    runner
        .step("the guest's daemon is killed", REMOTE_HOST, "kill -9 $(pidof pacemaker-remoted)")
        .check();
    start_remoted(runner, &[DAEMON])?;
    let line = "grep -h 'Result of stop operation for vm' /var/log/pacemaker/pacemaker.log";
    runner.step("the virtual machine is restarted", place, line).eventually().check();
    runner
        .step("the application on the guest node is restarted", 1, "crm_mon -1r")
        .has(&healthy)
        .eventually()
        .check();
    Ok(())
}
