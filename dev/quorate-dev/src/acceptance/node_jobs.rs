//! Tests the node service's jobs with real engines: two at once, and interrupted ones.

use std::io;

use super::{KNET_CONF, Runner, knet};
use crate::gray::must;

const CONF: &str = "/etc/corosync/corosync.conf";
const KEY: &str = "/etc/corosync/authkey";
pub(super) const ROTATE: &str = "quorate cluster rotate-key --yes";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    form_ring(runner)?;
    two_at_once(runner)?;
    power_cut_with_new_key(runner)?;
    cancel_without_a_node(runner)
}

pub(super) fn form_ring(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, KNET_CONF)?;
        knet::power_on(runner, n, &knet::KEY)?;
        runner.lab.start_engine(n)?;
    }
    (1..=3).try_for_each(|n| await_ring(runner, n))
}

fn await_ring(runner: &mut Runner, n: usize) -> io::Result<()> {
    let step = runner.step("  a node is in the ring of three", n, "corosync-quorumtool -s");
    step.has(&["Nodes:*3"]).eventually().check();
    runner.start_member(n)
}

fn boot(runner: &mut Runner, n: usize) -> io::Result<()> {
    runner.lab.power_on(n)?;
    runner.lab.second_cable(n)?;
    runner.lab.start_engine(n)
}

pub(super) fn reboot(runner: &mut Runner, n: usize) -> io::Result<()> {
    runner.lab.power_off(n)?;
    boot(runner, n)?;
    await_ring(runner, n)
}

/// Returns the digest of the files.
pub(super) fn expect_same_files(runner: &mut Runner) -> io::Result<String> {
    let line = format!("cat {CONF} {KEY} | sha256sum; ! ls /var/lib/corosync | grep key");
    let digest = must(&runner.lab, 1, &line)?;
    for n in 2..=3 {
        runner
            .step("  the files are the same", n, &line)
            .has(&[digest.trim()])
            .eventually()
            .check();
    }
    Ok(digest)
}

fn two_at_once(runner: &mut Runner) -> io::Result<()> {
    let pairs: u32 =
        std::env::var("QUORATE_JOB_PAIRS").ok().and_then(|it| it.parse().ok()).unwrap_or(5);
    must(&runner.lab, 1, "mkfifo /run/lab/go")?;
    for round in 1..=pairs {
        let priority = round % 250;
        // Opening the pipe returns on both hosts at the same instant.
        let rename = format!(": </run/lab/go; quorate cluster rename name{round} >/dev/null 2>&1");
        let mut first = runner.lab.command(1, &["sh", "-c", &rename])?.spawn()?;
        let link = format!("crm corosync link update 0 options knet_link_priority={priority}");
        must(&runner.lab, 2, &format!(": >/run/lab/go; {link}"))?;
        if !first.wait()?.success() {
            return Err(io::Error::other(format!("the rename of round {round} has failed")));
        }
        let has_both =
            format!("grep ' name{round}$' {CONF} && grep 'priority: {priority}$' {CONF}");
        (1..=3).try_for_each(|n| must(&runner.lab, n, &has_both).map(drop))?;
    }
    println!("   {pairs} pairs of simultaneous changes are on all nodes");
    expect_same_files(runner).map(drop)
}

/// Starts the command on host 1, and cuts the power of host 3 when the file changes there.
fn cut_when_changed(runner: &mut Runner, file: &str, command: &str) -> io::Result<()> {
    // With a normal priority, a busy machine could finish the job before the loop runs again.
    let trap = format!(
        "chrt --fifo --pid 1 $$; \
         pid=$(pgrep -f '^quorate cluster member'); ln -f {file} {file}.was; : >/run/lab/go; \
         while [ {file} -ef {file}.was ]; do sleep 0.002; done; kill -KILL $pid"
    );
    runner.lab.start(
        1,
        &["sh", "-c", &format!(": </run/lab/go; exec {command}")],
        "/var/log/job.log",
    )?;
    runner.step("  the file changes", 3, &trap).check();
    runner.lab.power_off(3)?;
    must(&runner.lab, 1, &format!("pkill -KILL -f '^{command}'"))?;
    let step = runner.step("  the job waits without its command", 2, "quorate jobs");
    step.any_status()
        .has(&["root on pacemaker01", "cannot reach pacemaker03"])
        .eventually()
        .check();
    Ok(())
}

fn power_cut_with_new_key(runner: &mut Runner) -> io::Result<()> {
    let before = expect_same_files(runner)?;
    println!("   a node loses power as it gets the new key");
    cut_when_changed(runner, KEY, ROTATE)?;
    reboot(runner, 3)?;
    runner
        .step("  the job ends", 1, "quorate jobs")
        .has(&["(replace the cluster key), is done"])
        .eventually()
        .check();
    let is_new = expect_same_files(runner)? != before;
    runner.verdict("  with the new key", if is_new { Ok(()) } else { Err(before) });
    Ok(())
}

fn cancel_without_a_node(runner: &mut Runner) -> io::Result<()> {
    let before = expect_same_files(runner)?;
    println!("   a node loses power as its link changes");
    cut_when_changed(runner, CONF, "crm corosync link update 1 options mcastport=6000")?;
    runner.lab.power_off(1)?;
    let quorum = runner.step("  a second node is lost", 2, "corosync-quorumtool -s");
    quorum.any_status().has(&["Quorate:*No"]).eventually().check();
    let alone = runner.step("  without quorum, it is not forced", 2, "quorate jobs cancel --force");
    alone.fails().has(&["has no quorum"]).check();
    boot(runner, 1)?;
    runner
        .step("  a second node returns", 1, "corosync-quorumtool -s")
        .has(&["Nodes:*2"])
        .eventually()
        .check();
    runner.start_member(1)?;
    let absent = r#"grep -F '"absent":[{"id":3,' /run/quorate-job.json"#;
    runner.step("  and reports", 2, absent).eventually().check();
    runner
        .step("  the job is cancelled without it", 2, "quorate jobs cancel --force")
        .has(&["pacemaker03 may have other files", "was taken back"])
        .check();
    reboot(runner, 3)?;
    let after = expect_same_files(runner)?;
    runner.verdict("  and are the old ones", if after == before { Ok(()) } else { Err(after) });
    Ok(())
}
