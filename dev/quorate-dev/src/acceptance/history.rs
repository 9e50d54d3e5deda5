//! Tests `crm history` after a node loss and a resource failure. Logs come from the local node,
//! from peers over the cluster connection, and from a report.

use std::io;

use super::report::{PATH, ssh};
use super::{MODERN_CONF, Runner};
use lab::name;

/// Moves all times in the logs back by two minutes, because a failure within a minute of the last
/// incident counts as part of it. The files are written in place, because the daemons have them
/// open.
const AGE_LOGS: &str = r#"
set -e
for log in /var/log/corosync.log /var/log/pacemaker/pacemaker.log; do
    grep -oE '^[A-Z][a-z]{2} [ 0-9]{2} [0-9]{2}:[0-9]{2}' $log | sort -u | while read -r minute; do
        echo "s/^$minute/$(LC_ALL=C date -d "$minute 2 minutes ago" '+%b %d %H:%M')/;t"
    done >/tmp/age.sed
    sed -f /tmp/age.sed $log >/tmp/aged
    cat /tmp/aged >$log
done"#;

/// A `crm` command line without the lab's `ssh` in its path, so it cannot log in to other hosts.
fn crm(words: &str) -> String {
    format!("crm {words}")
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let log = "logging {\n    to_logfile: yes\n    logfile: /var/log/corosync.log";
    let conf = MODERN_CONF.replace("logging {", log);
    for n in 1..=3 {
        runner.lab.reset(n, &conf)?;
    }
    runner.start_all()?;
    ssh(runner)?;
    let line = "crm configure property stonith-enabled=false && \
                crm configure rsc_defaults resource-stickiness=100 && \
                printf 'primitive web ocf:pacemaker:Dummy op monitor interval=2s\\n\
                primitive mail ocf:pacemaker:Dummy op monitor interval=2s\\ngroup shop web mail\\n' | \
                crm configure && crm_resource --wait";
    runner.step("a group of two services is started", 1, line).check();
    let Some(victim) = runner.host_of(1, "web") else {
        return Err(io::Error::other("no host is running the resource web"));
    };
    runner
        .step("nothing has failed yet", victim, &crm("history </dev/null"))
        .has(&["Nothing has failed since"])
        .check();
    runner.lab.power_off(victim)?;
    let others: Vec<usize> = (1..=3).filter(|n| *n != victim).collect();
    runner
        .step("the services run on another node", others[0], "crm_resource --wait; crm_mon -1")
        .has(&[&format!("OFFLINE: [[] {} ]", name(victim)).replace("[[]", "["), "mail*Started"])
        .eventually()
        .check();
    for n in &others {
        let summary = runner
            .step(&format!("{} reports the incident", name(*n)), *n, &crm("history </dev/null"))
            .has(&[
                "Incident of *ago, over after *",
                &format!("failed *{} was lost", name(victim)),
                "decided *start shop on pacemaker0",
                &format!("away *shop * s: {} -> pacemaker0", name(victim)),
                "changed *by root on pacemaker01 with crm: + group shop",
                &format!("now *{} is still away", name(victim)),
                "more *crm history transition pacemaker0*:pe-",
            ])
            .lacks(&["WARNING"])
            .check();
        let lines = summary.lines().count();
        let result = if lines <= 10 { Ok(()) } else { Err(format!("it has {lines} lines")) };
        runner.verdict("  the summary has at most ten lines", result);
    }
    other_commands(runner, others[0], victim);
    let Some(failed_on) = runner.host_of(others[0], "web") else {
        return Err(io::Error::other("no host has taken over the resource web"));
    };
    for n in &others {
        runner.step("  the log times are moved back by two minutes", *n, AGE_LOGS).check();
    }
    runner.step("a service fails", failed_on, "rm /run/Dummy-mail.state").check();
    runner
        .step(
            "  the failure is reported",
            others[1],
            &crm("history refresh && crm history incident"),
        )
        .has(&[&format!("failed *monitor of mail on {}: not running", name(failed_on))])
        .has(&[&format!("away *shop * s: on {} again", name(failed_on))])
        .lacks(&["was lost"])
        .eventually()
        .check();
    report(runner, others[0], failed_on);
    Ok(())
}

/// Runs the other commands of `crm history` on host `n`. `victim` is the host that was lost.
fn other_commands(runner: &mut Runner, n: usize, victim: usize) {
    let lost = name(victim);
    runner
        .step("crm history info", n, &crm("history info"))
        .has(&["Source: live", "Groups: shop", "Resources: web mail", "Transitions: *0"])
        .check();
    runner
        .step("crm history transitions", n, &crm("history transitions"))
        .has(&["*pe-input-* mail*web"])
        .check();
    runner
        .step("crm history transition", n, &crm("history transition 0"))
        .has(&["Transition Summary:", "Transition pacemaker0*:pe-*", "total * actions: *Complete"])
        .check();
    runner
        .step("crm history resource", n, &crm("history resource web"))
        .has(&["Result of start operation for web on*ok"])
        .lacks(&["operation for mail on"])
        .check();
    runner
        .step("crm history node", n, &crm(&format!("history node {lost}")))
        .has(&[&format!("Node {lost} state is now lost")])
        .check();
    runner.step("crm history diff", n, &crm("history diff 0 live")).check();
    runner.step("crm history show", n, &crm("history show 0 status")).has(&["web*Dummy"]).check();
}

/// Creates a report on host `n` and reads the history from it. `mail` has failed on `failed_on`.
fn report(runner: &mut Runner, n: usize, failed_on: usize) {
    let line = format!("cd /var/tmp && {PATH} crm report -f -1H all && tar tjf all.tar.bz2");
    runner
        .step("crm report", n, &line)
        .has(&["The report is saved in /var/tmp/all.tar.bz2", "all/description.txt"])
        .has(&["all/pacemaker0*/pengine/pe-input-*", "all/pacemaker0*/crm_verify.txt"])
        .check();
    let line =
        "cd /var/tmp && crm -H all.tar.bz2 history incident && crm -H all.tar.bz2 history info";
    runner
        .step("  the report shows the same incident", n, line)
        .has(&[&format!("failed *monitor of mail on {}: not running", name(failed_on))])
        .has(&["Source: all.tar.bz2", "Nodes: pacemaker0* pacemaker0*"])
        .check();
    let line = "cd /var/tmp && printf 'history\\nsource all.tar.bz2\\nsession save friday\\n' | crm && \
                printf 'history\\nsession load friday\\nsource\\ntransition log 0\\n' | crm";
    runner
        .step("  a session is saved and loaded by name", n, line)
        .has(&["Current source: /var/tmp/all.tar.bz2", "*Calculated transition*"])
        .check();
}
