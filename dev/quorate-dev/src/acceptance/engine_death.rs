//! A host reports the death of its engine. With a token timeout of 10 min, only a report can
//! remove a node in time.

use std::io;

use fs_err as fs;

use super::knet::KEY;
use super::{Runner, mixed};

const KNET: &str = "transport: knet\n crypto_cipher: aes256\n crypto_hash: sha256\n \
                    interface {\n linknumber: 0\n knet_ping_interval: 200\n knet_ping_timeout: 20000\n }";
const FILE: &str = "/run/quorate-death-report";
const LOG: &str = "cat /var/log/corosync.out";
const KILL: &str = "kill -KILL $(pidof corosync); while pidof corosync; do sleep 0.05; done";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let ours = runner.lab.tree(2).to_owned();
    if let Some(debian) = mixed::debian_tree(runner)? {
        runner.lab.power_off(2)?;
        runner.lab.set_tree(2, &debian, false);
    }
    let result = transports(runner).and_then(|()| changes(runner)).and_then(|()| silence(runner));
    runner.lab.power_off(2)?;
    runner.lab.set_tree(2, &ours, true);
    result
}

fn conf(totem: &str) -> String {
    let node = |n| {
        let (name, address) = (lab::name(n), lab::address(n));
        format!("node {{\n nodeid: {n}\n name: {name}\n ring0_addr: {address}\n}}\n")
    };
    format!(
        "totem {{\n version: 2\n cluster_name: death\n token: 600000\n token_retransmit: 500\n \
         {totem}\n}}\nnodelist {{\n{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n\
         logging {{\n to_stderr: yes\n to_syslog: no\n}}\n",
        String::from_iter((1..=3).map(node))
    )
}

fn members(runner: &mut Runner, name: &str, host: usize, count: usize) {
    let line = format!("corosync-quorumtool -s | grep '^Nodes: *{count}$'");
    runner.step(name, host, &line).eventually().check();
}

/// Waits until the report of host 3 is addressed to host 1, or to none.
fn await_routes(runner: &mut Runner, has_routes: bool) {
    let start = if has_routes { "u" } else { "" };
    // The first route follows the report's 44 bytes.
    let line = format!("test -s {FILE} && test \"$(tail -c +45 {FILE} | head -c 1)\" = '{start}'");
    runner.step("  the report is up to date", 3, &line).eventually().check();
}

fn start_again(runner: &mut Runner) -> io::Result<()> {
    runner.lab.start_engine(3)?;
    members(runner, "  the engine joins", 3, 3);
    await_routes(runner, true);
    Ok(())
}

fn transports(runner: &mut Runner) -> io::Result<()> {
    for (name, totem) in [("udp", "transport: udp"), ("udpu", "transport: udpu"), ("knet", KNET)] {
        (1..=3).try_for_each(|n| runner.lab.reset(n, &conf(totem)))?;
        for n in 1..=3 {
            runner.lab.power_on(n)?;
            fs::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), KEY)?;
        }
        (1..=2).try_for_each(|n| runner.lab.start_engine(n))?;
        members(runner, &format!("{name}: a ring forms"), 1, 2);
        start_again(runner)?;
        let line = "pid=$(cat /run/corosync.pid); \
                    test \"$(pidof corosync) $(pgrep -x corosync)\" = \"$pid $pid\"";
        runner.step("  only the engine has its name", 3, line).check();
        runner.step("  it is killed", 3, &format!("cp {FILE} /run/old-report; {KILL}")).check();
        let step = runner.step("  a peer accepts the report", 1, LOG);
        step.has(&["corosync on pacemaker03 has died"]).eventually().check();
        let step = runner.step("  the other peer sees an ordinary failure", 2, LOG);
        step.has(&["Failed to receive the leave message. failed: 3"])
            .lacks(&["Unable to decrypt", "bad magic"])
            .eventually()
            .check();
    }
    Ok(())
}

fn changes(runner: &mut Runner) -> io::Result<()> {
    start_again(runner)?;
    for n in 1..=3 {
        runner.lab.second_cable(n)?;
        let mut text = conf(&format!(
            "{}\n interface {{\n linknumber: 1\n knet_ping_interval: 200\n knet_ping_timeout: 20000\n }}",
            KNET.replace("sha256", "sha512")
        ));
        for id in 1..=3 {
            let line = format!("nodeid: {id}\n");
            text = text.replace(&line, &format!("{line} ring1_addr: 192.168.101.{}\n", 9 + id));
        }
        let folder = runner.lab.host(n).disk().join("etc/corosync");
        fs::write(folder.join("corosync.conf"), text)?;
        fs::write(folder.join("authkey"), [7; 256])?;
    }
    runner.step("a reload changes the key and adds a link", 1, "corosync-cfgtool -R").check();
    let line = format!("grep -q 192.168.101.10 {FILE}");
    runner.step("  the report has the link", 3, &line).eventually().check();
    runner.lab.plug_link(3, 0, false)?;
    let line = "kill -ABRT $(pidof corosync); while pidof corosync; do sleep 0.05; done";
    runner.step("  the engine crashes, with only the new link", 3, line).check();
    members(runner, "  it is removed", 2, 2);
    runner.lab.plug_link(3, 0, true)?;
    start_again(runner)?;
    runner.step("the engine stops", 3, "corosync-cfgtool -H").check();
    let line = format!("! pidof corosync && ! ls {FILE} && ! pgrep -f 'engine-death-reporte[r]'");
    runner.step("  nothing is left", 3, &line).eventually().check();
    members(runner, "  it has left", 1, 2);
    start_again(runner)
}

/// Nothing here may count as a report.
fn silence(runner: &mut Runner) -> io::Result<()> {
    let is_ignored = |runner: &mut Runner, name: &str, line: &str| {
        runner.step(name, 3, line).check();
        let line = format!("test $({LOG} | grep -c 'has died') = 2");
        runner.step("  no death is logged", 1, &line).check();
        members(runner, "  the node stays a member", 1, 3);
    };
    let line =
        "pid=$(pidof corosync); kill -STOP $pid && corosync --report-death && kill -CONT $pid";
    is_ignored(runner, "the reporter runs while the engine is paused", line);
    let line = format!(
        "mv {FILE} /run/report && cp /run/old-report {FILE} && corosync --report-death && \
         test ! -s {FILE} && mv /run/report {FILE}"
    );
    is_ignored(runner, "the report of an earlier run is sent again", &line);
    for (value, is_on) in [("no", false), ("yes", true)] {
        let line = format!("corosync-cmapctl -s totem.report_engine_death str {value}");
        runner.step(&format!("report_engine_death: {value}"), 3, &line).check();
        await_routes(runner, is_on);
    }
    runner.lab.start(3, &["quorate-ais"], "/var/log/ais.out")?;
    let step = runner.step("locks without fencing turn the report off", 3, LOG);
    step.has(&["timeouts: quorate-ais runs without fencing"]).eventually().check();
    await_routes(runner, false);
    runner.step("  quorate-ais stops", 3, "kill $(pidof quorate-ais)").check();
    await_routes(runner, true);
    let line =
        format!("printf sbd >/proc/$$/comm; {KILL}; while test -s {FILE}; do sleep 0.05; done");
    is_ignored(runner, "the engine is killed next to a process named sbd", &line);
    Ok(())
}
