//! Tests the network checks of `quorate doctor`, both before the engine starts and while it runs.

use std::io;

use super::{HANDBOOK_CONF, MODERN_CONF, Runner};

const ASK: &str = "quorate doctor --peers --verbose";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    before_the_start(runner)?;
    different_nodes(runner)?;
    while_the_engine_runs(runner)
}

fn answer_on(runner: &Runner, hosts: &[usize]) -> io::Result<()> {
    for n in hosts {
        runner.lab.start(*n, &["quorate", "doctor", "--answer"], "/var/log/doctor.log")?;
    }
    Ok(())
}

/// The handbook's configuration has no node list, so peers are discovered by multicast.
fn before_the_start(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.power_on(n))?;
    answer_on(runner, &[2, 3])?;
    runner
        .step("doctors find each other by multicast", 1, ASK)
        .has(&["pacemaker02 answers", "pacemaker03 answers", "up to 1500 bytes"])
        .lacks(&["PROBLEM"])
        .within(10)
        .check();
    Ok(())
}

/// A node list, with mismatched configurations and a path MTU that is too small.
fn different_nodes(runner: &mut Runner) -> io::Result<()> {
    let conf = MODERN_CONF.to_owned();
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.reset(n, if n == 2 { "" } else { MODERN_CONF })?;
        runner.lab.power_on(n)?;
    }
    let other = conf.replace("token: 1000", "token: 3000");
    std::fs::write(runner.lab.host(2).disk().join("etc/corosync/corosync.conf"), other)?;
    answer_on(runner, &[2])?;
    runner
        .step("a mismatched configuration and a silent node are reported", 1, ASK)
        .fails()
        .has(&[
            "pacemaker02 has a different configuration: totem.token differ",
            "no reply from pacemaker03",
            "UDP port 5405",
        ])
        .check();
    answer_on(runner, &[3])?;
    runner.step("the return route is blocked", 3, "ip route add blackhole 192.168.100.10").check();
    runner
        .step(
            "a node that cannot send gets no reply",
            3,
            "pkill -INT -f '[d]octor --answer'; sleep 0.2; quorate doctor --peers --seconds 3",
        )
        .fails()
        .has(&["no reply from pacemaker01"])
        .check();
    runner.step("an interface with a small MTU", 2, "ip link set eth0 mtu 1300").check();
    runner
        .step("the largest packet that passes is found", 1, ASK)
        .fails()
        .has(&["bytes get to pacemaker02 and back, those of", "set totem.netmtu:"])
        .within(10)
        .check();
    Ok(())
}

fn while_the_engine_runs(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.reset(n, HANDBOOK_CONF)?;
    }
    runner.start_all()?;
    runner
        .step("a running cluster without fencing devices", 1, "quorate doctor --verbose")
        .fails()
        .has(&["3 members", "there is no fencing device: no resource will start"])
        .within(20)
        .check();
    answer_on(runner, &[2])?;
    runner
        .step("peers are checked while the engine runs", 1, ASK)
        .any_status()
        .has(&["3 members", "(192.168.100.11) answers"])
        .check();
    runner
        .step("findings as JSON", 1, "quorate doctor --json")
        .fails()
        .has(&["\"format\": \"quorate-doctor\"", "\"level\": \"problem\""])
        .check();
    Ok(())
}
