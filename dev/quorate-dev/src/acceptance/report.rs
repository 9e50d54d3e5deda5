//! Tests the commands that use ssh: `cibsecret` copies secrets to all nodes, and `crm_report`
//! collects a report that must not contain them.

use std::io;

use super::Runner;
use lab::name;

/// A prefix for command lines that selects the lab's substitutes for ssh and scp.
pub(super) const PATH: &str = "PATH=/run/lab/bin:$PATH";

/// The test's secrets: one in the CIB, one in a file of `cibsecret`, and one that was in the CIB.
const IN_CIB: &str = "hush-in-the-cib";
const IN_FILE: &str = "hush-in-a-file";
const OLD: &str = "hush-of-yesterday";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.start_all()?;
    ssh(runner)?;
    runner.step("fencing is disabled", 1, "crm configure property stonith-enabled=false").check();
    secrets(runner);
    logs(runner);
    report(runner);
    Ok(())
}

/// Installs substitutes for ssh and scp, and starts their server on every host.
pub(super) fn ssh(runner: &mut Runner) -> io::Result<()> {
    let line = "mkdir -p /run/lab/bin && cd /run/lab/bin && for name in ssh scp; do \
                printf '#!/bin/sh\\nexec quorate-dev lab-%s \"$@\"\\n' $name >$name; chmod 755 $name; done";
    for n in 1..=3 {
        runner.step("stand-ins for ssh and scp are installed", n, line).check();
    }
    for n in 1..=3 {
        let line = format!("{PATH} exec quorate-dev lab-sshd");
        runner.lab.start(n, &["/bin/sh", "-c", &line], "/var/log/sshd.out")?;
    }
    for n in 2..=3 {
        let line = format!("{PATH} ssh {} -- uname -n", name(n));
        runner
            .step("  the ssh stand-in reaches another host", 1, &line)
            .has(&[&name(n)])
            .eventually()
            .check();
    }
    Ok(())
}

fn secrets(runner: &mut Runner) {
    // The agent records its parameters.
    let line = "crm configure primitive keen ocf:pacemaker:Dummy params passwd=plain-to-see \
                envfile=/run/lab/keen meta target-role=Stopped && crm_resource --wait";
    runner.step("a resource with a password is configured", 1, line).check();
    let line = format!(
        "{PATH} cibsecret delete keen passwd && {PATH} cibsecret set keen passwd {IN_FILE}"
    );
    runner
        .step("cibsecret set", 1, &line)
        // Nodes are listed in CIB order, which depends on when they joined.
        .has(&[
            "INFO: syncing /var/lib/pacemaker/lrm/secrets/keen/passwd to * pacemaker02 *...",
            "INFO: syncing /var/lib/pacemaker/lrm/secrets/keen/passwd to * pacemaker03 *...",
        ])
        .check();
    runner
        .step("  the secret is not in the CIB", 1, "cibadmin -Q -o resources")
        .has(&["name=\"passwd\" value=\"lrm://\""])
        .lacks(&[IN_FILE])
        .check();
    for n in 2..=3 {
        let line = "cibsecret check keen passwd && cibsecret get keen passwd && \
                    file=/var/lib/pacemaker/lrm/secrets/keen/passwd && \
                    test \"$(stat -c '%a %u' $file)\" = \"600 $(id -u)\"";
        let line = format!("export {PATH}; {line}");
        runner.step(&format!("  {} has the secret", name(n)), n, &line).has(&[IN_FILE]).check();
    }
    let line = "crm_resource -r keen --meta -p target-role -v Started && \
                crm_resource --move -r keen -N pacemaker03 --force && crm_resource --wait";
    runner.step("the resource is started on another node", 1, line).check();
    let line = format!("grep -x OCF_RESKEY_passwd={IN_FILE} /run/lab/keen");
    runner.step("  its agent receives the exact secret", 3, &line).eventually().check();
    for (name, commands) in [
        ("unstash and stash", "unstash keen passwd|stash keen passwd"),
        ("-C leaves the CIB alone", "-C set other key v|-C get other key|-C delete other key"),
        ("sync", "sync"),
    ] {
        let line: Vec<String> =
            commands.split('|').map(|words| format!("{PATH} cibsecret {words}")).collect();
        runner.step(&format!("cibsecret: {name}"), 1, &line.join(" && ")).lacks(&["ERROR"]).check();
    }
    let line = format!("{PATH} cibsecret get keen passwd");
    runner.step("  the secret is unchanged", 3, &line).has(&[IN_FILE]).check();
    let line = format!("{PATH} crm resource secret keen show passwd");
    runner.step("  crm shows the same secret", 2, &line).has(&[IN_FILE]).check();
    let line = format!("{PATH} cibsecret get keen nosuch; [ $? = 78 ]");
    runner
        .step("cibsecret: an unknown parameter is rejected", 1, &line)
        .has(&["ERROR: *nothing to check"])
        .check();
}

/// Creates old and current logs that contain secrets.
fn logs(runner: &mut Runner) {
    let line = format!(
        "crm configure primitive plain ocf:pacemaker:Dummy params passwd={OLD} && \
         crm_resource -r plain -p passwd -v {IN_CIB} && crm_resource --wait"
    );
    runner.step("the CIB has a current and a former password", 1, &line).check();
    for n in 1..=3 {
        let line = format!(
            "now=$(date '+%b %e %T') && cd /var/log && \
             echo \"$now $(uname -n) agent: ERROR: login with {IN_FILE} failed\" >messages && \
             echo \"$now $(uname -n) agent: connect passwd={OLD}, then -p {IN_CIB}\" >messages.1 && \
             gzip messages.1"
        );
        runner.step(&format!("logs with secrets are created on {}", name(n)), n, &line).check();
    }
}

fn report(runner: &mut Runner) {
    let from = "-f \"$(date -d '-1 hour' '+%F %T')\"";
    let line = format!("cd /var/tmp && {PATH} crm_report {from} all && tar xjf all.tar.bz2");
    runner
        .step("crm_report collects three nodes", 1, &line)
        .has(&["Collected results are available in /var/tmp/all.tar.bz2"])
        .lacks(&["WARN"])
        .check();
    for n in 1..=3 {
        let line = "for file in cib.xml cib.txt crm_mon.txt corosync.conf corosync.dump members.txt \
                    sysinfo.txt report.out RUNNING pacemaker.log.extract.txt \
                    messages.extract.txt analysis.txt; do ls -s $file | grep -v '^0 [^R]'; done && \
                    grep -c . messages.extract.txt && cat messages.extract.txt";
        runner
            .step(
                &format!("  the report has the files of {}", name(n)),
                1,
                &format!("cd /var/tmp/all/{} && {line}", name(n)),
            )
            .has(&["cib.xml", "cib.txt", "crm_mon.txt", "corosync.conf", "corosync.dump"])
            .has(&["members.txt", "sysinfo.txt", "report.out", "RUNNING", "analysis.txt"])
            .has(&[
                "pacemaker.log.extract.txt",
                &format!("{} agent: ERROR: login with ****** failed", name(n)),
            ])
            .has(&["connect passwd=******"])
            .check();
    }
    let line = "cd /var/tmp/all && ls */pengine/*.bz2 | wc -l | grep -v '^0$' && cat analysis.txt";
    runner
        .step("  the report contains the scheduler inputs", 1, line)
        .has(&["Diff members.txt... OK", "Diff corosync.conf... OK", "Diff cib.xml... "])
        .has(&["Log pattern matches from pacemaker03:"])
        .check();
    let line = format!(
        "cd /var/tmp/all && find . -name '*.bz2' -exec bunzip2 {{}} + && \
         for secret in {IN_CIB} {IN_FILE} {OLD}; do ! grep -r $secret . || exit 1; done"
    );
    runner.step("  the report contains no secret", 1, &line).check();
    let line = "cd /var/tmp && mkdir -p own/crm && export XDG_CONFIG_HOME=$PWD/own && \
                printf '[report]\\nsanitize_rule = passw.*|pin.*:raw\\n' >own/crm/crm.conf && \
                crm_attribute -n pin -v q7-z && crm report -S -d ruled && \
                grep -r 'name=\"pin\"' ruled && ! grep -r q7-z ruled";
    runner.step("crm report masks what crm.conf names", 1, line).check();
    let line = format!(
        "cd /var/tmp && {PATH} crm_report {from} -n 'pacemaker01 pacemaker02 nowhere' some && \
         tar xjf some.tar.bz2 && ls some && \
         crm_report {from} -S -M -d one && ls one && crm_report -S {from} -d one; [ $? = 1 ]"
    );
    runner
        .step("crm_report warns about an unknown node in its node list", 1, &line)
        .has(&["WARN: nowhere is not part of this report", "pacemaker02", "already exists"])
        .lacks(&["pacemaker03"])
        .check();
}
