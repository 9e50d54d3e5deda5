//! Tests recovery from failures of resources, the network and our own daemons.

mod slow_action;

use std::io;

use super::handbook::same_cib;
use super::wait::wait_for;
use super::{FAILING_NETWORK, Runner};
use lab::{address, name};

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    slow_action::install_agent(runner)?;
    runner.start_all()?;
    if runner.can("faults: a lost connection", FAILING_NETWORK) {
        unacknowledged_data(runner)?;
    }
    for line in [
        "crm configure property stonith-enabled=false",
        "crm configure rsc_defaults resource-stickiness=100 migration-threshold=3",
        "crm configure primitive d ocf:pacemaker:Dummy op monitor interval=1s timeout=20s",
        "crm configure primitive e ocf:pacemaker:Dummy op monitor interval=1s timeout=20s",
    ] {
        runner.step(line, 1, line).check();
    }
    runner
        .step("the resources d and e run", 1, "crm_mon -1")
        .has(&["d*Started pacemaker0", "e*Started pacemaker0"])
        .eventually()
        .check();
    failures(runner)?;
    failure_in_a_transition(runner);
    slow_action::run(runner);
    if runner.can("faults: a partition", FAILING_NETWORK) {
        partition(runner)?;
    }
    daemons(runner)
}

/// The kernel keeps a dead host's network namespace for minutes if a TCP connection has
/// unacknowledged data. This must not delay the next power-on.
fn unacknowledged_data(runner: &mut Runner) -> io::Result<()> {
    let listen =
        "import socket,time; s=socket.create_server((\"\",7)); s.accept(); time.sleep(3600)";
    runner.lab.start(1, &["python3", "-c", listen], "/var/log/listen.out")?;
    let sender = format!(
        "until exec 3<>/dev/tcp/{}/7; do sleep 0.1; done; touch /run/connected; \
         until [ -e /run/speak ]; do sleep 0.1; done; echo hello >&3 && touch /run/spoken; sleep 3600",
        address(1)
    );
    runner.lab.start(2, &["bash", "-c", &sender], "/var/log/sender.out")?;
    let line = "test -e /run/connected";
    runner.step("a TCP connection between two hosts is opened", 2, line).eventually().check();
    // Disconnect host 1, so that it cannot acknowledge the data.
    runner.lab.plug_link(1, 0, false)?;
    let line = "touch /run/speak; until [ -e /run/spoken ]; do sleep 0.1; done";
    runner.step("  data is sent to the disconnected host", 2, line).check();
    runner.lab.power_off(2)?;
    let back = runner.power_on(2).and_then(|()| runner.lab.start_cluster(2));
    runner.lab.plug_link(1, 0, true)?;
    runner.verdict(
        "  the connection does not delay the next power-on",
        back.map_err(|error| error.to_string()),
    );
    runner.start_all()
}

/// Expands to the path of the state file of `d`. Removing it makes the monitor report "not
/// running".
const STATE: &str = "$(find /run /var/run /tmp -name 'Dummy-d.state' 2>/dev/null | head -1)";

fn failures(runner: &mut Runner) -> io::Result<()> {
    let first = runner.host_of(1, "d").unwrap_or(1);
    for count in 1..=2 {
        runner
            .step(
                &format!("failure {count}: the resource d is made to fail"),
                first,
                &format!("rm {STATE}"),
            )
            .check();
        runner
            .step("  the failure is detected and counted", first, "crm_mon -1 -f")
            .has(&[&format!("d: migration-threshold=3 fail-count={count}")])
            .eventually()
            .check();
        runner
            .step("  d is restarted on the same node", first, "crm_resource --wait; crm_mon -1")
            .has(&[&format!("d*Started {}", name(first))])
            .eventually()
            .check();
    }
    runner.step("failure 3: the resource d is made to fail", first, &format!("rm {STATE}")).check();
    runner
        .step("  d moves to another node", 1, "crm_mon -1")
        .has(&["d*Started pacemaker0"])
        .lacks(&[
            &format!("  d*Started {}", name(first)),
            &format!("* d\t*Started {}", name(first)),
        ])
        .eventually()
        .check();
    let moved = wait_for(|| runner.host_of(1, "d").is_some_and(|place| place != first));
    runner.verdict(
        "  d has left the first node",
        moved.map(|_| ()).ok_or_else(|| "d did not run on another node".into()),
    );
    runner.step("d is cleaned up", 1, "crm resource cleanup d").check();
    runner
        .step("cleanup clears the failures", 1, "crm_resource --wait; crm_mon -1 -f")
        .lacks(&["fail-count", "Failed Resource Actions"])
        .eventually()
        .check();
    Ok(())
}

/// One transition starts two monitors. It still waits for the slow one when the other fails.
fn failure_in_a_transition(runner: &mut Runner) {
    let create = "printf '%s\\n' \
        'primitive quick ocf:pacemaker:Dummy params state=/run/quick op monitor interval=1s' \
        'primitive slow ocf:pacemaker:Dummy op monitor interval=1h timeout=60s op_sleep=6' \
        'location quick-home quick inf: pacemaker01' 'location slow-home slow inf: pacemaker02' \
        | crm configure load update -";
    runner.step("two resources are added, one with a slow monitor", 1, create).check();
    let succeeded = "cibadmin -Q --xpath \"//*[@id='quick_monitor_1000'][@rc-code='0']\"";
    runner.step("  the monitor of the other succeeds", 1, succeeded).eventually().check();
    runner.step("  that resource is made to fail", 1, "rm /run/quick").check();
    runner
        .step("  its failure is counted, and it is restarted", 1, "ls /run/quick && crm_mon -1 -f")
        .has(&["quick: migration-threshold=3 fail-count=1"])
        .eventually()
        .check();
    let remove = "crm resource stop quick slow && crm_resource --wait \
        && crm configure delete quick slow && crm_resource --wait";
    runner.step("  both are removed", 1, remove).check();
}

fn partition(runner: &mut Runner) -> io::Result<()> {
    let isolated = runner.host_of(1, "d").unwrap_or(1);
    let other = if isolated == 1 { 2 } else { 1 };
    runner.lab.partition(&[isolated])?;
    runner
        .step("cut off: the minority stops its resources", isolated, "crm_mon -1")
        .has(&["partition WITHOUT quorum"])
        .lacks(&["Started pacemaker0"])
        .any_status()
        .eventually()
        .check();
    runner
        .step("cut off: nothing is left running there", isolated, &format!("test -z \"{STATE}\""))
        .eventually()
        .check();
    runner
        .step("cut off: the majority runs the resources", other, "crm_mon -1")
        .has(&[
            "partition with quorum",
            "d*Started pacemaker0",
            "e*Started pacemaker0",
            &format!("OFFLINE: [ {} ]", name(isolated)),
        ])
        .lacks(&[&format!("Started {}", name(isolated))])
        .eventually()
        .check();
    runner.lab.heal()?;
    runner
        .step("healed: one membership", other, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    runner.step("healed: the cluster settles", other, "crm_resource --wait").check();
    let copies = (1..=3)
        .filter(|n| {
            runner.lab.sh(*n, &format!("test -n \"{STATE}\"")).is_ok_and(|output| output.is_ok())
        })
        .count();
    runner.verdict(
        "healed: the resource runs on exactly one node",
        if copies == 1 { Ok(()) } else { Err(format!("d runs on {copies} nodes")) },
    );
    same_cib(runner);
    change_without_quorum(runner, isolated)
}

/// It has its own partition: the node stamps the CIB that replaces its change, so the copies are no
/// longer equal byte for byte.
fn change_without_quorum(runner: &mut Runner, isolated: usize) -> io::Result<()> {
    runner.lab.partition(&[isolated])?;
    runner
        .step("cut off again", isolated, "crm_mon -1")
        .has(&["partition WITHOUT quorum"])
        .lacks(&["Started pacemaker0"])
        .any_status()
        .eventually()
        .check();
    runner
        .step("  a change prints a warning", isolated, "crm_attribute -n cut-off -v 1 2>&1")
        .has(&["warning: this node has no quorum"])
        .check();
    runner.lab.heal()?;
    runner
        .step("  and is discarded", isolated, "crm_mon -1 && cibadmin -Q -o crm_config")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .lacks(&["cut-off"])
        .eventually()
        .check();
    runner.step("  the cluster settles", isolated, "crm_resource --wait").check();
    Ok(())
}

/// Kills the engine, which the lab does not respawn. The daemons that depend on it exit, and
/// pacemakerd restarts them once the engine is back.
fn engine(runner: &mut Runner, host: usize) -> io::Result<()> {
    let other = if host == 1 { 2 } else { 1 };
    runner.step("kill -9 corosync", host, "kill -9 $(pgrep -o -x corosync)").check();
    runner
        .step("  the other nodes report it as lost", other, "crm_mon -1")
        .has(&[&format!("OFFLINE: [ {} ]", name(host))])
        .eventually()
        .check();
    runner
        .step("  pacemakerd waits for the engine", host, "cat /var/log/pacemaker/pacemaker.log")
        .has(&["Not respawning pacemaker-based subdaemon until cluster returns"])
        .eventually()
        .check();
    runner.lab.start_engine(host)?;
    runner
        .step("  the daemons restart when the engine is back", host, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]", "d*Started pacemaker0"])
        .lacks(&["pending"])
        .eventually()
        .check();
    runner.step("  the cluster settles", host, "crm_resource --wait").check();
    Ok(())
}

/// Kills each daemon in turn on the node that runs `d`. It must respawn without interrupting `d`.
fn daemons(runner: &mut Runner) -> io::Result<()> {
    let host = runner.host_of(1, "d").unwrap_or(1);
    // A restart would create a new state file, with other times and another inode.
    let stamp = format!("stat -c %Y.%Z.%i {STATE}");
    let before = runner.lab.sh(host, &stamp)?.text;
    for daemon in ["based", "fenced", "execd", "attrd", "schedulerd", "controld"] {
        let pid = format!("pgrep -f 'pacemaker/pacemaker-{daemon}'");
        let old = runner.lab.sh(host, &pid)?.text;
        runner
            .step(
                &format!("kill -9 pacemaker-{daemon}"),
                host,
                &format!("kill -9 $({pid} | head -1)"),
            )
            .check();
        let respawned = wait_for(|| {
            runner.lab.sh(host, &pid).is_ok_and(|output| {
                output.is_ok() && output.text.lines().next() != old.lines().next()
            })
        });
        runner.verdict(
            "  it is respawned",
            respawned.map(|_| ()).ok_or_else(|| "no new process appeared".into()),
        );
        runner
            .step("  the node is online", host, "crm_mon -1")
            .has(&[
                "Online: [ pacemaker01 pacemaker02 pacemaker03 ]",
                &format!("d*Started {}", name(host)),
            ])
            .lacks(&["pending"])
            .eventually()
            .check();
        runner.step("  the cluster settles", host, "crm_resource --wait").check();
        let now = runner.lab.sh(host, &stamp)?.text;
        let same = if now == before {
            Ok(())
        } else {
            Err(format!("d was restarted: its state file changed from\n{before}to\n{now}"))
        };
        runner.verdict("  no resource was interrupted", same);
    }
    let pid = "pgrep -o -x pacemakerd || pgrep -o -f '^pacemakerd'";
    runner
        .step("kill -9 pacemakerd, and start it again", host, &format!("kill -9 $({pid})"))
        .check();
    wait_for(|| runner.lab.sh(host, pid).is_ok_and(|output| !output.is_ok()));
    runner.lab.start(host, &["pacemakerd", "-f"], "/var/log/pacemakerd.out")?;
    runner
        .step("  pacemakerd adopts the running daemons", host, "crm_mon -1")
        .has(&[
            "Online: [ pacemaker01 pacemaker02 pacemaker03 ]",
            &format!("d*Started {}", name(host)),
        ])
        .eventually()
        .check();
    let now = runner.lab.sh(host, &stamp)?.text;
    let same = if now == before {
        Ok(())
    } else {
        Err(format!("d was restarted: its state file changed from\n{before}to\n{now}"))
    };
    runner.verdict("  no resource was interrupted", same);
    engine(runner, host)
}
