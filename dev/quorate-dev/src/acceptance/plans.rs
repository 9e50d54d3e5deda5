//! Tests that commands show their plans, refuse harm, and report what has differed. The simulator
//! crosses the same decisions with many more configurations.

use std::io;

use super::Runner;
use super::fencing::{NODES, agents_everywhere};
use super::wait::wait_for;

const DIFFERENCES: &str = "Differences from the plan";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    agents_everywhere(runner)?;
    for n in 1..=3 {
        runner.lab.add_to_usr(
            n,
            "lib/ocf/resource.d/lab/Guest",
            include_str!("../../agents/Guest"),
        )?;
    }
    runner.start_all()?;
    let file = format!(
        "primitive power stonith:fence_lab_switch params tag=power {NODES}\n\
         primitive vm ocf:lab:Guest meta allow-migrate=true op monitor interval=10\n\
         location home vm 5: pacemaker01\nlocation never vm -inf: pacemaker03\n\
         rsc_defaults resource-stickiness=10\nproperty stonith-enabled=true\n"
    );
    runner.lab.share("vm.crm", &file)?;
    let line = "crm configure load update /run/lab/vm.crm && crm_resource --wait";
    runner.step("a virtual machine runs", 1, line).check();
    previews(runner);
    as_planned(runner);
    failed_migration(runner);
    failed_start(runner);
    refusals(runner);
    failed_stop(runner)
}

fn previews(runner: &mut Runner) {
    const EPOCH: &str = "cibadmin -Q | grep -o ' epoch=\"[0-9]*\"'";
    for (command, shown) in [
        ("drain", "migrate vm to pacemaker02"),
        ("maintain", "migrate vm to pacemaker02"),
        ("undrain", "is not in standby"),
        ("move vm", "migrate vm to pacemaker02"),
        ("apply -", "stop vm on pacemaker01"),
        ("alert add webhook http://127.0.0.1:9/", "Would add the alert"),
    ] {
        let program = if command == "maintain" { "-- false" } else { "" };
        let line = format!(
            "before=$({EPOCH}); echo 'location l vm -inf: pacemaker01' | quorate {command} --plan {program} \
             && test \"$before\" = \"$({EPOCH})\""
        );
        runner.step(&format!("{command} --plan changes nothing"), 1, &line).has(&[shown]).check();
    }
}

fn as_planned(runner: &mut Runner) {
    let line = "quorate drain && quorate jobs cancel --plan && quorate undrain && \
                quorate move vm pacemaker01 && quorate maintain -- true && quorate move vm pacemaker01 && \
                crm resource param vm set size 2 && crm_resource --wait && quorate undo";
    runner
        .step("commands that go as planned report no difference", 1, line)
        .has(&["migrate vm to pacemaker02", "cancel job turn", "is taken back"])
        .lacks(&[DIFFERENCES])
        .takes(60)
        .check();
}

fn repair(runner: &mut Runner) {
    let line = "rm /run/lab/vm.*.pacemaker0?; crm_resource --cleanup; quorate undrain && \
                quorate move vm pacemaker01";
    runner.step("  it is repaired", 1, line).check();
}

fn failed_migration(runner: &mut Runner) {
    const FAILED: &str = "The live migration of vm failed on pacemaker01: migrate_to is broken.";
    for command in ["drain", "maintain -- touch /run/lab/begun"] {
        let line = format!("touch /run/lab/vm.migrate_to.pacemaker01; quorate {command}");
        runner
            .step(&format!("{command} fails with its live migration"), 1, &line)
            .has(&[FAILED, "not planned: start vm on pacemaker02"])
            .fails()
            .check();
        runner.step("  no work has begun", 1, "test ! -e /run/lab/begun").check();
        repair(runner);
    }
    let line = "echo ann:x:1501:1500::/tmp:/bin/sh >>/etc/passwd && \
                printf 'role mover read xpath:/cib write xpath://constraints\\n\
                acl_target ann mover\\nproperty enable-acl=true\\n' | crm configure load update - && \
                touch /run/lab/vm.migrate_to.pacemaker01 && \
                setpriv --reuid 1501 --regid 1500 --groups haclient quorate move vm pacemaker02";
    runner
        .step("so does a move by a role without the events", 1, line)
        .has(&[FAILED])
        .fails()
        .check();
    runner.step("  the roles are turned off", 1, "crm_attribute -n enable-acl -D").check();
    repair(runner);
}

fn failed_start(runner: &mut Runner) {
    let line = "crm resource param vm set size 3 && crm_resource --wait && \
                touch /run/lab/vm.start.pacemaker01 && quorate undo";
    runner
        .step("undo fails with its start, although another node takes over", 1, line)
        .has(&["is taken back", "The start of vm failed on pacemaker01"])
        .fails()
        .check();
    repair(runner);
    let line = "crm configure location first vm 50: pacemaker01 && quorate drain && \
                touch /run/lab/vm.migrate_from.pacemaker01 && quorate jobs cancel";
    runner
        .step("jobs cancel fails with the return of a service", 1, line)
        .has(&["The turn of pacemaker01 has ended", "live migration of vm failed on pacemaker01"])
        .fails()
        .check();
    runner.step("  the preference is deleted", 1, "crm configure delete first").check();
    repair(runner);
}

fn refusals(runner: &mut Runner) {
    let line = "crm resource stop vm && crm_resource --wait && quorate undo && \
                ! quorate undo --no-stop && crm_mon -1";
    runner
        .step("undo --no-stop refuses a stop", 1, line)
        .has(&["the plan stops vm", "vm*Started"])
        .check();
    let line = "printf 'primitive test ocf:lab:Guest meta critical=false op monitor interval=10\\n\
                location only test rule -inf: #uname ne pacemaker02\\n\
                colocation apart -inf: test vm\\n' | quorate apply --keep --yes -";
    runner.step("a test system runs next to it", 1, line).lacks(&[DIFFERENCES]).check();
    for command in ["drain --plan", "drain --wait 1s", "move vm pacemaker02"] {
        runner
            .step(&format!("  {command} does not stop it"), 1, &format!("quorate {command}"))
            .has(&["test would stop", "crm resource meta test set quorate-expendable true"])
            .fails()
            .check();
    }
    let line = "crm resource meta test set quorate-expendable true && quorate move vm pacemaker02 && \
                quorate status; quorate move vm pacemaker01";
    runner
        .step("  unless it is expendable", 1, line)
        .has(&["stop test on pacemaker02", "Everything runs."])
        .check();
}

fn failed_stop(runner: &mut Runner) -> io::Result<()> {
    let line = "crm resource meta vm set allow-migrate false && touch /run/lab/vm.stop.pacemaker01 && \
                { (quorate move vm pacemaker02; echo \"status $?\") >/run/lab/move.log 2>&1 & }";
    runner.step("a move begins whose stop fails", 2, line).check();
    let power_request = runner.lab.shared().join("orders/pacemaker01");
    let asked = wait_for(|| power_request.exists());
    runner.verdict(
        "  the cluster fences the node",
        asked.map(|_| ()).ok_or_else(|| "no fence agent requested the power cut".into()),
    );
    runner.lab.power_off(1)?;
    fs_err::remove_file(&power_request)?;
    let line = "timeout 120 sh -c 'until grep -q ^status /run/lab/move.log; do sleep 0.2; done'; \
                cat /run/lab/move.log";
    runner
        .step("  the move fails", 2, line)
        .has(&["The stop of vm failed on pacemaker01", "pacemaker01 was fenced after that."])
        .has(&["status 1"])
        .check();
    Ok(())
}
