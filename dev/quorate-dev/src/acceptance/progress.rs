//! Tests that repeating transitions, slow agents and delayed monitors do not block the cluster.

use std::io;
use std::time::{Duration, Instant};

use super::Runner;
use super::wait::DEADLINE;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        let agent = include_str!("../../agents/Site");
        runner.lab.add_to_usr(n, "lib/ocf/resource.d/lab/Site", agent)?;
    }
    runner.start_all()?;
    let line =
        "crm_attribute -n stonith-enabled -v false && crm_attribute -n shutdown-lock -v true";
    runner.step(line, 1, line).check();
    nothing_to_wait_for(runner);
    repeated_failure(runner)?;
    failed_notification(runner);
    Ok(())
}

/// As with Pacemaker, the result of a notification is ignored.
fn failed_notification(runner: &mut Runner) {
    let line = &format!(
        "crm configure property start-failure-is-fatal=true && \
                crm configure primitive site ocf:lab:Site params configfile=/etc/hosts && \
                crm configure clone sites site meta notify=true && crm_resource --wait --timeout={DEADLINE}"
    );
    runner.step("a clone with notifications starts", 1, line).check();
    let line = "crm_resource -r site -p configfile -v /missing";
    runner.step("  an invalid parameter makes its notifications fail", 1, line).check();
    runner
        .step(
            "  the clone stops anyway",
            2,
            &format!("crm_resource --wait --timeout={DEADLINE} && crm_mon -1r"),
        )
        .has(&["Stopped: [ pacemaker01 pacemaker02 pacemaker03 ]", "site*start*/missing not found"])
        .eventually()
        .check();
    let line = "grep 'Result of notify' /var/log/pacemaker/pacemaker.log";
    runner.step("  the executor reports success", 2, line).has(&[": ok"]).lacks(&["rc=1"]).check();
}

/// The DC must not wait for a result that it already has, or for a monitor with a long start delay.
fn nothing_to_wait_for(runner: &mut Runner) {
    let line = "crm configure primitive a ocf:pacemaker:Dummy op monitor interval=10s timeout=1h \
                op start timeout=1h";
    runner.step("a resource is configured under shutdown-lock", 1, line).check();
    runner
        .step("  the resource starts without delay", 1, "crm_mon -1")
        .has(&["a*Started pacemaker0"])
        .promptly(10)
        .check();
    let line = "crm configure primitive late ocf:pacemaker:Dummy \
                op monitor interval=10s start-delay=1h timeout=20s";
    runner.step("a monitor with start-delay=1h is configured", 1, line).check();
    runner
        .step(
            "  the monitor does not block the DC",
            1,
            "crmadmin -S $(crmadmin -D | sed 's/.*: //;s/ .*//')",
        )
        .has(&["S_IDLE"])
        .eventually()
        .check();
    let line = "crm configure primitive next ocf:pacemaker:Dummy";
    runner.step("  another resource is configured", 1, line).check();
    runner
        .step("  both resources start", 1, "crm_mon -1")
        .has(&["late*Started pacemaker0", "next*Started pacemaker0"])
        .eventually()
        .check();
}

/// Prints the number of transitions that this host has run as DC.
const TRANSITIONS: &str = "cat /var/log/pacemaker/pacemaker.log | grep -c 'Processing graph'";

fn repeated_failure(runner: &mut Runner) -> io::Result<()> {
    let dc = runner.dc(1).unwrap_or(1);
    for line in [
        "crm configure property start-failure-is-fatal=false",
        "crm configure primitive broken ocf:pacemaker:Dummy params fail_start_on=pacemaker02",
        "crm configure location there broken inf: pacemaker02",
    ] {
        runner.step(line, 1, line).check();
    }
    const WARNING: &str = "broken_start_0 fails again and again on pacemaker02";
    runner
        .step("a start that keeps failing backs off, and crm_mon reports it", 3, "crm_mon -1")
        .has(&[&format!("Slowed down: {WARNING} (* times); "), "a*Started", "late*Started"])
        .eventually()
        .check();
    runner
        .step("  the XML output of crm_mon reports it too", 1, "crm_mon --output-as=xml")
        .has(&[&format!("<error>{WARNING}")])
        .eventually()
        .check();
    let count = |runner: &Runner| -> io::Result<u32> {
        Ok(runner.lab.sh(dc, TRANSITIONS)?.text.trim().parse().unwrap_or(0))
    };
    let (begun, before) = (Instant::now(), count(runner)?);
    std::thread::sleep(Duration::from_secs(8));
    let n = count(runner)? - before;
    let seconds = begun.elapsed().as_secs();
    let is_few = u64::from(n) * 8 <= 6 * seconds;
    let few = if is_few { Ok(()) } else { Err(format!("{n} transitions in {seconds} s")) };
    runner.verdict("  at most 6 transitions run per 8 s", few);
    let line = format!("grep -c '{WARNING}' /var/log/pacemaker/pacemaker.log");
    runner
        .step("  the retry delay is logged once", dc, &line)
        .has(&["1"])
        .lacks(&["2", "3", "4"])
        .check();

    let line = "crm configure primitive other ocf:pacemaker:Dummy";
    runner.step("another resource is configured during the retry delay", 1, line).check();
    runner
        .step("  that resource starts at once", 1, "crm_mon -1")
        .has(&["other*Started pacemaker0"])
        .promptly(10)
        .check();
    let line = "crm_resource -r broken -p fail_start_on -v no-such-node";
    runner.step("the cause of the failures is removed", 1, line).check();
    runner
        .step("  the resource starts, and the retry delay is reset", 1, "crm_mon -1")
        .has(&["broken*Started pacemaker02"])
        .lacks(&["Slowed down"])
        .eventually()
        .check();
    Ok(())
}
