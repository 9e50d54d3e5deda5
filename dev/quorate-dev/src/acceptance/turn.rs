//! Tests who holds the turn, and where jobs are stored.

use std::io;

use super::Runner;

const FILE: &str = "primitive web ocf:quorate:Script params stop=true \
    start=\"while test -e /run/slow; do sleep 0.1; done; test ! -e /run/broken\" op start timeout=300s\n\
    location home web 1: pacemaker01\nlocation never web -inf: pacemaker03\n\
    rsc_defaults resource-stickiness=10\n\
    role operator read xpath:/cib write xpath://nodes write xpath://resources write xpath://constraints\n\
    acl_target ann operator\n\
    property stonith-enabled=false enable-acl=true\n";
const ANN: &str = "setpriv --reuid 1501 --regid 1500 --groups haclient quorate";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    runner.lab.share("web.crm", FILE)?;
    runner.step("a service is configured", 1, "crm configure load update /run/lab/web.crm").check();
    runs_on(runner, 1);
    lost_terminal(runner);
    interrupted_command(runner);
    roles(runner);
    storage(runner)?;
    outdated_node(runner)
}

fn runs_on(runner: &mut Runner, host: usize) {
    let (name, started) =
        (format!("  it runs on node {host}"), format!("web*Started {}", lab::name(host)));
    runner.step(&name, 3, "crm_mon -1").has(&[&started]).eventually().check();
}

fn shows(runner: &mut Runner, name: &str, patterns: &[&str]) {
    runner.step(name, 3, "quorate jobs").has(patterns).eventually().check();
}

fn in_background(command: &str) -> String {
    format!("setsid quorate {command} >/run/lab/out 2>&1 & echo $! >/run/lab/pid")
}

const HANG_UP: &str = "kill -HUP -$(cat /run/lab/pid)";

fn lost_terminal(runner: &mut Runner) {
    runner.step("the service cannot start on node 2", 2, "touch /run/slow /run/broken").check();
    runner.step("  node 1 begins a drain", 1, &in_background("drain")).check();
    shows(runner, "  that is a job", &["Job turn: drain pacemaker01 (*by root on pacemaker01)"]);
    runner.step("  its terminal is lost", 1, HANG_UP).check();
    runner.step("  the start fails", 2, "rm /run/slow").check();
    shows(runner, "  the cluster ends the drain", &["Stuck: web did not run on another node"]);
    runs_on(runner, 1);
    let line = "rm /run/broken && crm_resource --cleanup && quorate jobs cancel && quorate jobs";
    runner.step("  the job is cancelled", 2, line).has(&["No jobs."]).check();
}

fn interrupted_command(runner: &mut Runner) {
    runner.step("a command runs on node 1", 1, &in_background("maintain -- sleep 600")).check();
    shows(runner, "  that is a job", &["Now: it runs its command"]);
    for line in ["quorate undrain pacemaker01", "quorate jobs cancel turn"] {
        runner.step(&format!("  {line} needs force"), 2, line).has(&["--force"]).fails().check();
    }
    runner.step("  its terminal is lost", 1, HANG_UP).check();
    shows(runner, "  the cluster notices", &["Stuck: its command was interrupted"]);
    runner.step("  the service loses its other node", 2, "crm node standby").check();
    runs_on(runner, 1);
    let line = "crm node online pacemaker02 && quorate maintain -- true";
    runner.step("  the command can be repeated", 1, line).has(&["is back"]).check();
}

fn roles(runner: &mut Runner) {
    let line =
        format!("echo ann:x:1501:1500::/tmp:/bin/sh >>/etc/passwd && {ANN} move web pacemaker01");
    runner.step("a role moves the service", 1, &line).has(&["web runs on pacemaker01"]).check();
    let line = format!("crm configure show web | sed 's,! -e,-e,' | {ANN} apply --yes -");
    runner
        .step("  its bad change is reverted", 1, &line)
        .has(&["The change was reverted, and the services run again."])
        .lacks(&["uidgid"])
        .fails()
        .check();
    let line = format!("echo property batch-limit=7 | {ANN} apply --yes -");
    runner.step("  it cannot exceed its rights", 1, &line).has(&["your roles"]).fails().check();
    let line = format!("{ANN} service test web --yes");
    runner.step("  it tests the service", 1, &line).lacks(&["Permission denied"]).check();
    runner.step("  a backup is made", 1, "cibadmin -Q >/run/lab/idle.xml").check();
    runner.step("  the role drains a node", 1, &format!("{ANN} drain pacemaker03")).check();
}

fn storage(runner: &mut Runner) -> io::Result<()> {
    runner
        .step("maintain waits for a drain of its own node", 3, "quorate maintain --wait 0s -- true")
        .has(&["waiting for the turn, which pacemaker03 has"])
        .fails()
        .check();
    let line = "cibadmin -Q >/run/lab/drained.xml && cibadmin -Q -o configuration";
    runner.step("the configuration has no job", 1, line).lacks(&["quorate-job"]).check();
    for n in 1..=3 {
        let line = "grep -q Drained /var/lib/pacemaker/cib/cib.xml";
        runner.step("  the disk has", n, line).eventually().check();
    }
    runner.lab.power_off_together(&[1, 2, 3])?;
    for n in 1..=3 {
        runner.power_on(n)?;
        runner.lab.start_cluster(n)?;
    }
    runner
        .step("  it survives a power cut of all nodes", 2, "quorate status")
        .has(&["3 online", "Job turn: drain pacemaker03 (*by ann on", "Now: it is drained"])
        .any_status()
        .eventually()
        .check();
    let line = "cibadmin -R -o configuration -x /run/lab/idle.xml";
    runner.step("a backup ends the standby", 1, line).check();
    shows(runner, "  the cluster ends the drain", &["No jobs."]);
    let line = "sed '1s/admin_epoch=\"0\"/admin_epoch=\"1\"/' /run/lab/drained.xml | cibadmin -R -p && quorate jobs";
    runner.step("  a backup does not bring it back", 1, line).has(&["No jobs."]).check();
    Ok(())
}

/// Node 1 misses a change, and then has quorum through an engine whose Pacemaker starts late.
fn outdated_node(runner: &mut Runner) -> io::Result<()> {
    let line = "crm_attribute -n dc-deadtime -v 2s && \
                until grep -q 'dc-deadtime.*2s' /var/lib/pacemaker/cib/cib.xml; do sleep 0.1; done";
    runner.step("a lone node will elect itself soon", 1, line).check();
    runner.lab.power_off(1)?;
    runner
        .step("  node 1 is lost", 2, "crm_mon -1")
        .has(&["OFFLINE*pacemaker01"])
        .eventually()
        .check();
    let line = "quorate drain --force pacemaker03 && cibadmin -Q -o configuration";
    runner
        .step("  a job is still outside the configuration", 2, line)
        .lacks(&["quorate-job"])
        .check();
    let line = "grep -q Drained /var/lib/pacemaker/cib/cib.xml";
    runner.step("  the disk has it", 2, line).eventually().check();
    runner.lab.power_off_together(&[2, 3])?;
    (1..=2).try_for_each(|n| runner.power_on(n))?;
    runner.lab.start_cluster(1)?;
    runner.lab.start_engine(2)?;
    let dc = "Current DC: pacemaker01*with quorum";
    runner.step("the outdated node has quorum", 1, "crm_mon -1").has(&[dc]).eventually().check();
    runner.lab.share("limit.crm", "property batch-limit=9\n")?;
    runner
        .step("  a file is applied there", 1, &in_background("apply --yes /run/lab/limit.crm"))
        .check();
    let line = "cat /run/lab/out && quorate jobs";
    runner
        .step("  the command waits", 1, line)
        .has(&["Waiting for Pacemaker"])
        .eventually()
        .check();
    runner.lab.start(2, &["pacemakerd", "-f"], "/var/log/pacemakerd.out")?;
    runner
        .step("  both changes are kept", 1, line)
        .has(&["The change is applied.", "drain pacemaker03"])
        .eventually()
        .check();
    Ok(())
}
