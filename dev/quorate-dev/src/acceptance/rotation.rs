//! Tests `quorate cluster rotate-key` on a running ring that starts without a key.

use std::io;

use super::web::output;
use super::{KNET_CONF, Runner};

const KEY: &str = "/etc/corosync/authkey";
const ROTATE: &str = "quorate cluster rotate-key --yes";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let lines = KNET_CONF.lines().filter(|line| !line.contains("crypto_"));
    let clear: String = lines.map(|line| format!("{line}\n")).collect();
    for n in 1..=3 {
        runner.lab.reset(n, &clear)?;
        runner.lab.power_on(n)?;
        runner.lab.second_cable(n)?;
        output(runner, n, &format!("rm -f {KEY}"))?;
        runner.lab.start_engine(n)?;
    }
    members(runner, "three nodes form a clear ring", 1);
    let ring = "corosync-quorumtool -s | grep 'Ring ID'";
    let before = output(runner, 1, ring)?;
    (1..=2).try_for_each(|n| runner.start_member(n))?;
    runner
        .step("without a key, no request is sent", 1, ROTATE)
        .fails()
        .has(&["corosync-keygen"])
        .check();
    output(runner, 1, "corosync-keygen -k /run/lab/first-key")?;
    for n in 1..=3 {
        output(runner, n, &format!("cp -p /run/lab/first-key {KEY}"))?;
    }
    runner
        .step(
            "without one node, nothing changes",
            1,
            &format!("{ROTATE}; cmp {KEY} /run/lab/first-key"),
        )
        .has(&["quorate-member is not running on *pacemaker03"])
        .check();
    runner.start_member(3)?;
    runner
        .step("the ring becomes encrypted", 1, ROTATE)
        .has(&["API tokens", "will use aes256", "the ring is encrypted with it"])
        .check();
    let first = same_key(runner)?;
    output(runner, 3, &format!("cp {KEY} /run/lab/old-key"))?;
    runner
        .step("the key is replaced", 2, ROTATE)
        .has(&["encrypted with it"])
        .lacks(&["aes256"])
        .check();
    let is_new = same_key(runner)? != first;
    runner.verdict("  it differs from the first", if is_new { Ok(()) } else { Err(first) });
    runner.step("  the membership has never changed", 1, ring).has(&[before.trim()]).check();
    output(runner, 3, &format!("cp {KEY} /run/lab/new-key"))?;
    for (key, name) in
        [("old", "a node with the old key is rejected"), ("new", "it joins with the new key")]
    {
        runner.lab.power_off(3)?;
        runner.lab.power_on(3)?;
        runner.lab.second_cable(3)?;
        output(runner, 3, &format!("cp /run/lab/{key}-key {KEY}"))?;
        runner.lab.start_engine(3)?;
        if key == "new" {
            members(runner, name, 3);
        } else {
            runner
                .step(name, 1, "cat /var/log/corosync.out")
                .has(&["Unable to decrypt packet"])
                .eventually()
                .check();
        }
    }
    Ok(())
}

fn members(runner: &mut Runner, name: &str, host: usize) {
    runner.step(name, host, "corosync-quorumtool -s").has(&["Nodes:*3"]).eventually().check();
}

/// Returns the key's mode and digest.
fn same_key(runner: &mut Runner) -> io::Result<String> {
    let line = format!("echo $(stat -c %a {KEY}) $(sha256sum <{KEY})");
    let all = (1..=3).map(|n| output(runner, n, &line)).collect::<io::Result<Vec<_>>>()?;
    let is_same = all.iter().all(|it| *it == all[0] && it.starts_with("400 "));
    runner.verdict(
        "  all nodes have the same private key",
        if is_same { Ok(()) } else { Err(all.concat()) },
    );
    Ok(all[0].clone())
}
