//! Tests the network checks of `quorate doctor`, both before the engine starts and while it runs,
//! and its advice on the token timeout. That advice depends on *silences*: the times for which a
//! node waits for the token to return.

use std::io;

use super::{HANDBOOK_CONF, KNET_CONF, MODERN_CONF, Runner, knet, mixed};

const CHECK_PEERS: &str = "quorate doctor --peers --verbose";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    before_the_start(runner)?;
    mismatched_nodes(runner)?;
    while_the_engine_runs(runner)?;
    too_few_measurements(runner)?;
    a_failed_link_is_not_a_delay(runner)?;
    the_timeout_is_changed(runner);
    a_failed_node_is_not_a_delay(runner)?;
    with_debian_engine(runner)
}

/// Starts `quorate doctor --answer` on these hosts, which replies to the checks of `--peers`.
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
        .step("quorate doctor finds its peers by multicast", 1, CHECK_PEERS)
        .has(&["pacemaker02 answers", "pacemaker03 answers", "up to 1500 bytes"])
        .lacks(&["PROBLEM"])
        .eventually()
        .check();
    Ok(())
}

/// A node list, with mismatched configurations and a path MTU that is too small.
fn mismatched_nodes(runner: &mut Runner) -> io::Result<()> {
    let conf = MODERN_CONF.to_owned();
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.reset(n, if n == 2 { "" } else { MODERN_CONF })?;
        runner.lab.power_on(n)?;
    }
    let other = conf.replace("token: 3000", "token: 4000");
    fs_err::write(runner.lab.host(2).disk().join("etc/corosync/corosync.conf"), other)?;
    answer_on(runner, &[2])?;
    runner
        .step("a mismatched configuration and a silent node are reported", 1, CHECK_PEERS)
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
            "while pkill -f '[d]octor --answer'; do sleep 0.1; done; \
             quorate doctor --peers --seconds 3",
        )
        .fails()
        .has(&["no reply from pacemaker01"])
        .check();
    runner.step("an interface gets a small MTU", 2, "ip link set eth0 mtu 1300").check();
    runner
        .step("the largest packet that passes is found", 1, CHECK_PEERS)
        .fails()
        .has(&["bytes get to pacemaker02 and back, those of", "set totem.netmtu:"])
        .eventually()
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
        .step(
            "missing fence devices are reported in a running cluster",
            1,
            "quorate doctor --verbose",
        )
        .fails()
        .has(&["3 members", "there is no fencing device: no resource will start"])
        .eventually()
        .check();
    answer_on(runner, &[2])?;
    runner
        .step("peers are checked while the engine runs", 1, CHECK_PEERS)
        .any_status()
        .has(&["3 members", "(192.168.100.11) answers"])
        .check();
    runner
        .step("findings are printed as JSON", 1, "quorate doctor --json")
        .fails()
        .has(&["\"format\": \"quorate-doctor\"", "\"level\": \"problem\""])
        .check();
    Ok(())
}

/// A command line that prints all keys below `stats.quorate.`, and succeeds if the value of `key`
/// passes the shell comparison `test`, such as `-lt 700`.
fn test_statistic(key: &str, test: &str) -> String {
    format!(
        "corosync-cmapctl -m stats stats.quorate. && \
         [ \"$(corosync-cmapctl -m stats -q -g stats.quorate.{key})\" {test} ]"
    )
}

fn await_members(runner: &mut Runner, count: usize) {
    runner
        .step(&format!("the ring has {count} members"), 1, "corosync-quorumtool -s")
        .has(&[&format!("Nodes:*{count}")])
        .eventually()
        .check();
}

fn await_links(runner: &mut Runner) {
    for n in 1..=3 {
        let step = runner.step("all links are up", n, "corosync-cfgtool -s");
        step.lacks(&["disconnected"]).eventually().check();
    }
}

/// Starts three engines with two links, a token timeout of 3000 ms and an explicit `consensus`.
fn too_few_measurements(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.reset(n, KNET_CONF)?;
        knet::power_on(runner, n, &knet::KEY)?;
        runner.lab.start_engine(n)?;
    }
    await_members(runner, 3);
    runner
        .step("a new ring has too few measurements", 1, "quorate doctor")
        .any_status()
        .has(&["token: too few measurements to judge the timeout of 3000 ms"])
        .check();
    runner
        .step("the measurements are listed only on request", 1, "corosync-cmapctl -m stats")
        .has(&["stats.srp.orf_token_rx"])
        .lacks(&["stats.quorate"])
        .check();
    (1..=2).try_for_each(|n| runner.start_member(n))?;
    runner
        .step("--apply needs quorate-member on all nodes", 1, "quorate doctor --apply --token 1000")
        .fails()
        .has(&["no reply from quorate-member on pacemaker03", "`token: 1000`"])
        .check();
    runner.start_member(3)?;
    runner.step("the measurements are reset", 1, "corosync-cmapctl -C all").check();
    runner
        .step("--apply changes nothing without measurements", 1, "quorate doctor --apply")
        .fails()
        .has(&["the timeout was not changed: too few measurements"])
        .check();
    Ok(())
}

/// When a link fails, the token is delayed by at least 750 ms, until knet switches to the other
/// link. That must not be recorded as a silence.
fn a_failed_link_is_not_a_delay(runner: &mut Runner) -> io::Result<()> {
    // A new link has a longer timeout for nine seconds.
    runner
        .step(
            "the token is measured for more than 8 s",
            3,
            &test_statistic("token.observed_ms", "-gt 8000"),
        )
        .eventually()
        .check();
    // Disconnect link 0 of host 3.
    runner.lab.plug_link(3, 0, false)?;
    for n in 1..=3 {
        let step = runner.step("the link is down", n, "corosync-cfgtool -s");
        step.any_status().has(&["disconnected"]).eventually().check();
    }
    runner.lab.plug_link(3, 0, true)?;
    await_links(runner);
    // A busy machine delays the token as much.
    for n in (1..=3).filter(|_| super::wait::checks_time_limits()) {
        let line = test_statistic("token.silence_max_ms", "-lt 700");
        runner.step("a failed link is not recorded as a token delay", n, &line).check();
    }
    Ok(())
}

fn the_timeout_is_changed(runner: &mut Runner) {
    let pause = "pid=$(pidof corosync) && kill -STOP $pid && sleep 1.4 && kill -CONT $pid";
    runner.step("an engine is paused", 2, pause).check();
    let line = test_statistic("process.pause_max_ms", "-ge 1200");
    runner.step("that engine records the pause", 2, &line).eventually().check();
    runner
        .step("another node warns about the token delay", 1, "quorate doctor")
        .any_status()
        .has(&["watch*token: the timeout of 3000 ms is", "--apply*and removes totem.consensus"])
        .eventually()
        .check();
    await_links(runner);
    runner
        .step("--apply raises the timeout", 1, "quorate doctor --apply --json")
        .has(&["all nodes now use * ms instead of 3000 ms", "\"advice\": \"raise\""])
        .lacks(&["\"applied_ms\": null"])
        .check();
    runner.step("--token sets a long timeout", 2, "quorate doctor --apply --token 14000").check();
    for n in 1..=3 {
        runner.step("the measurements are reset", n, "corosync-cmapctl -C all").check();
    }
    runner
        .step("--token shortens the timeout", 3, "quorate doctor --apply --token 3200")
        .has(&["all nodes now use 3200 ms"])
        .check();
    let line = format!(
        "{} && corosync-cmapctl -m stats && corosync-cmapctl runtime.config. && \
         grep token /etc/corosync/corosync.conf",
        test_statistic("token.observed_ms", "-gt 4800")
    );
    for n in 1..=3 {
        runner
            .step("dependent timers are adjusted, and no link or token was lost", n, &line)
            .has(&["token: 3200", "totem.consensus (u32) = 3840", "knet_ping_timeout (u32) = 1600"])
            .has(&["stats.srp.gather_entered (u64) = 0"])
            .lacks(&["down_count (u32) = 1"])
            .eventually()
            .check();
    }
}

fn a_failed_node_is_not_a_delay(runner: &mut Runner) -> io::Result<()> {
    runner.lab.power_off(3)?;
    await_members(runner, 2);
    let line = test_statistic("token.silence_max_ms", "-lt 3000");
    runner.step("a failed node is not recorded as a token delay", 1, &line).check();
    runner
        .step("--apply needs all nodes", 1, "quorate doctor --apply --token 2000")
        .fails()
        .has(&["not in the ring: pacemaker03"])
        .check();
    Ok(())
}

fn with_debian_engine(runner: &mut Runner) -> io::Result<()> {
    let Some(debian) = mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(3).to_owned();
    // Switch host 3 to Debian's engine.
    runner.lab.set_tree(3, &debian, false);
    knet::power_on(runner, 3, &knet::KEY)?;
    runner.lab.start_engine(3)?;
    await_members(runner, 3);
    runner.start_member(3)?;
    let line = "! quorate doctor --apply --token 2000 && grep token: /etc/corosync/corosync.conf";
    runner
        .step("with Debian's engine in the ring, --apply lists the manual steps", 1, line)
        .has(&["the engine on pacemaker03 is Corosync's", "set `token: 2000`*cfgtool -R"])
        .has(&["  token: 3200"])
        .check();
    runner.lab.power_off(3)?;
    runner.lab.set_tree(3, &ours, true);
    Ok(())
}
