//! Tests `quorate-worker` as a process. The scenarios `planned` and `turn` test its work on jobs.

use std::io;

use super::Runner;

const WORKER: &str = "$(pgrep -x quorate-worke[r])";
const HAS_NO_JOB: &str = "! cibadmin -Q | grep quorate-job";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    let line = "crm configure property stonith-enabled=false && \
                crm -w configure primitive web ocf:pacemaker:Dummy";
    runner.step("a service runs", 1, line).check();
    for host in 1..=3 {
        let line = format!("echo users: $(ps -o user= -p {WORKER}).");
        let name = format!("node {host} has one worker");
        runner.step(&name, host, &line).has(&["users: root."]).eventually().check();
    }
    let line = "test \"$(pidof pacemakerd)\" = \"$(pgrep -x pacemakerd)\"";
    runner.step("  pidof does not take it for pacemakerd", 1, line).check();
    sleeps_until_a_request(runner);
    killed_workers(runner);
    alert_program(runner);
    let line =
        format!("kill -STOP {WORKER} && pacemakerd --shutdown && ! pgrep -x quorate-worke[r]");
    runner.step("a shutdown ends even a worker that hangs", 2, &line).check();
    runner.step("pacemakerd is killed", 3, "pkill -KILL -x pacemakerd").check();
    let line = "! pgrep -r D,R,S -x quorate-worke[r]";
    runner.step("  its worker ends", 3, line).eventually().check();
    Ok(())
}

fn sleeps_until_a_request(runner: &mut Runner) {
    let line = format!(
        "wakeups() {{ cat /proc/{WORKER}/task/*/status | grep ctxt_switches; }}; \
         before=$(wakeups) && sleep 3 && test \"$before\" = \"$(wakeups)\""
    );
    runner.step("an idle worker does not wake up", 2, &line).eventually().check();
    // The request changes only a private attribute, and the command waits for all answers.
    let line = "report() { attrd_updater -Q -N pacemaker02 -n '#readiness-host'; }; \
                before=$(report) && { quorate doctor; test \"$before\" != \"$(report)\"; }";
    runner.step("  it answers a request for new checks", 1, line).check();
}

/// Commits a change that the cluster keeps after a short trial, and kills the command.
fn leave_trial(runner: &mut Runner, batch_limit: u32) {
    let line = format!(
        "echo property batch-limit={batch_limit} | quorate apply --yes --settle 3s - \
         >/run/lab/out 2>&1 & until grep -qs Committed /run/lab/out || ! kill -0 $!; do sleep 0.02; done; \
         kill -KILL $! && rm /run/lab/out"
    );
    runner.step("  a trial loses its command", 1, &line).check();
}

fn signal_workers(runner: &mut Runner, signal: &str) {
    for host in 1..=3 {
        let name = format!("the worker of node {host} gets SIG{signal}");
        runner.step(&name, host, &format!("kill -{signal} {WORKER}")).check();
    }
}

fn killed_workers(runner: &mut Runner) {
    // No other process may finish the trial in the meantime.
    signal_workers(runner, "STOP");
    leave_trial(runner, 7);
    let line = "sleep 2; ! pgrep -f quorate-alert-job[s]";
    runner.step("  no alert program runs", 1, line).check();
    signal_workers(runner, "KILL");
    runner.step("  new workers end the trial", 2, HAS_NO_JOB).eventually().check();
    let line = "cibadmin -Q | head -n 1";
    runner.step("  as hacluster", 2, line).has(&["update-user=\"hacluster\""]).check();
    let line = "grep quorate-worker /var/log/pacemaker/pacemaker.log";
    runner.step("  the log has their end", 2, line).has(&["has ended (signal: 9"]).check();
    let line = "setpriv --reuid 1501 --regid 1500 --groups haclient cat /run/crm/job-stages";
    runner.step("  haclient can read the ages of the stages", 2, line).check();
}

/// A controller of release 0.4.0 runs the program of the updated package.
fn alert_program(runner: &mut Runner) {
    signal_workers(runner, "STOP");
    leave_trial(runner, 8);
    let line = "CRM_alert_version=1 setpriv --reuid hacluster --regid haclient --clear-groups \
                quorate-alert-jobs";
    runner.step("  the alert program starts", 1, line).check();
    runner.step("  it ends the trial", 1, HAS_NO_JOB).eventually().check();
    signal_workers(runner, "CONT");
}
