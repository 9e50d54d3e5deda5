//! Tests the journal of events and `quorate timeline`: a change, a failed start, a timeout, a lost
//! link, the power cut of the DC, its return, a full disk, and a node that runs Debian's Pacemaker.

use std::io;
use std::path::Path;

use super::wait::wait_for;
use super::{KNET_CONF, MODERN_CONF, Runner, fencing, matches};
use lab::name;

/// An agent whose start fails or hangs.
const AGENT: &str = r#"#!/bin/sh
case $1 in
meta-data)
    echo '<resource-agent name="Broken"><version>1.0</version><parameters>
        <parameter name="hang"><content type="string"/></parameter>
        <parameter name="password"><content type="string"/></parameter>
        </parameters><actions/></resource-agent>' ;;
start)
    if [ -n "$OCF_RESKEY_hang" ]; then
        echo "logging in with $OCF_RESKEY_password"
        sleep 600
    fi
    echo "ocf-exit-reason:shop.conf not found" >&2
    exit 1 ;;
monitor) exit 7 ;;
esac
"#;

/// The directory of the journal.
const FOLDER: &str = "/var/lib/pacemaker/events";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    runner.uses_knet = true;
    for n in 1..=3 {
        runner.lab.reset(n, KNET_CONF)?;
        runner.lab.add_to_usr(n, "lib/ocf/resource.d/lab/Broken", AGENT)?;
    }
    fencing::agents_everywhere(runner)?;
    runner.start_all()?;
    let dc =
        runner.dc(1).ok_or_else(|| io::Error::other("`crmadmin -D` on pacemaker01 names no DC"))?;
    let (other, third) = (dc % 3 + 1, (dc + 1) % 3 + 1);
    configure(runner, dc, other);
    failures(runner, other, third);
    // Disconnect link 1 of that host.
    runner.lab.plug_link(third, 1, false)?;
    runner
        .step("the timeline shows a lost link", dc, "quorate timeline --kind link")
        .has(&[&format!("Link 1 from {} to {} is down.", name(other), name(third))])
        .eventually()
        .check();
    power_cut(runner, dc, other, third)?;
    rejoin(runner, dc, other)?;
    full_disk(runner, other, third);
    mixed(runner)
}

/// Waits until the timeline on host `n` has lines with these patterns, and checks their order.
fn in_order(runner: &mut Runner, step: &str, n: usize, patterns: &[&str]) {
    let text = runner.step(step, n, "quorate timeline").has(patterns).eventually().check();
    let mut lines = text.lines();
    let misplaced = patterns.iter().find(|pattern| !lines.any(|line| matches(line, pattern)));
    let result = misplaced
        .map_or(Ok(()), |pattern| Err(format!("missing or out of order: {pattern}\n{text}")));
    runner.verdict("  the events are in causal order", result);
}

fn configure(runner: &mut Runner, dc: usize, other: usize) {
    let hosts = "pcmk_host_list=\"pacemaker01 pacemaker02 pacemaker03\"";
    let line = format!(
        "printf '%s\\n' 'primitive power stonith:fence_lab_switch params tag=power {hosts}' \
         'primitive web ocf:pacemaker:Dummy' 'location home web 100: {}' | crm configure",
        name(dc)
    );
    runner.step("a fence device and a service are configured", other, &line).check();
    let patterns = [
        &format!("{} is the DC.", name(dc)),
        "change *Change *: root changed *web* with crm.",
        &format!("decision *start web on {}", name(dc)),
        &format!("action *The start of web on {} succeeded.", name(dc)),
    ];
    in_order(runner, "the timeline shows a change and its effects", other, &patterns);
    let joined: Vec<String> = (1..=3).map(|n| format!("{} joined the cluster.", name(n))).collect();
    runner
        .step(
            "  the timeline shows that the nodes joined",
            dc,
            "quorate timeline --kind node,quorum",
        )
        .has(&[&joined[0], &joined[1], &joined[2], "has quorum."])
        .lacks(&["is lost", "left the cluster", "Change"])
        .eventually()
        .check();
}

/// Makes starts fail and hang on host `n`, and reads the timeline on host `asked`.
fn failures(runner: &mut Runner, n: usize, asked: usize) {
    let node = name(n);
    let broken = |id: &str, rest: &str| {
        format!(
            "printf '%s\\n' 'primitive {id} ocf:lab:Broken {rest}' \
             'location only-{id} {id} rule -inf: #uname ne {node}' | crm -F configure"
        )
    };
    runner.step("a resource that cannot start is configured", n, &broken("shop", "")).check();
    let patterns = [
        &format!("decision *start shop on {node}"),
        &format!("The start of shop on {node} failed."),
        "message: shop.conf not found",
        &format!("because: The start of shop on {node} failed."),
        &format!("The stop of shop on {node} succeeded."),
    ];
    in_order(runner, "  the failure has the exit reason", asked, &patterns);
    let line = broken("db", "params hang=1 password=hunter2 op start timeout=8s");
    runner.step("a resource whose start hangs is configured", n, &line).check();
    let reason = "Resource agent did not complete within 8s: in sleep, waiting";
    runner
        .step("  the failure has a reason", asked, "crm_mon -1")
        .has(&[reason])
        .eventually()
        .check();
    let details =
        ["process: Broken[", "process:   sleep[*] waiting", "output: logging in with ******"];
    runner
        .step("  the journal has the details", asked, "quorate timeline --resource db")
        .has(&[&format!("The start of db on {node} timed out."), reason])
        .has(&[&format!("The stop of db on {node} succeeded.")])
        .has(&details)
        .lacks(&["start of shop"])
        .eventually()
        .check();
    runner
        .step("  the log has the details", n, "grep 'db start' /var/log/pacemaker/pacemaker.log")
        .has(&["db start timed out in sleep, waiting"])
        .has(&details)
        .check();
    runner
        .step("  the password is not recorded", asked, &format!("cat {FOLDER}/*"))
        .lacks(&["hunter2"])
        .check();
}

fn power_cut(runner: &mut Runner, dc: usize, other: usize, third: usize) -> io::Result<()> {
    let lost = name(dc);
    runner.lab.power_off(dc)?;
    // The fence agent creates this file, and reports success once it is removed.
    let power_request = runner.lab.shared().join("orders").join(&lost);
    if wait_for(|| power_request.exists()).is_none() {
        return Err(io::Error::other(format!("no device was asked to fence {lost}")));
    }
    fs_err::remove_file(&power_request)?;
    let patterns = [
        // The lost node recorded this.
        &format!("The start of web on {lost} succeeded."),
        &format!("node *{lost} is lost."),
        "dc *is the DC.",
        &format!("decision *fence {lost} ("),
        &format!("requested fencing (reboot) of {lost}."),
        &format!("{lost} was fenced (reboot)."),
        "The start of web on * succeeded.",
    ];
    let line = "quorate timeline --kind action | grep -c 'start of web'";
    for n in [other, third] {
        runner.step("the DC is lost, and web moves", n, line).has(&["2"]).eventually().check();
        in_order(runner, &format!("  {} lists the recovery", name(n)), n, &patterns);
    }
    runner
        .step(
            "  the timeline names the fence device and the offline node",
            third,
            "quorate timeline --since -1H",
        )
        .has(&[&format!("power completed 'reboot' for {lost}.")])
        .has(&[&format!("The journal of {lost} was not read: it is offline")])
        .eventually()
        .check();
    runner
        .step("  the JSON output names both too", other, "quorate timeline --json --kind fencing")
        .has(&[&format!(r#""unreachable":[{{"node":"{lost}","why":"it is offline"}}]"#)])
        .has(&[&format!(
            r#""kind":"fencing","target":"{lost}","action":"reboot","device":"power""#
        )])
        .check();
    Ok(())
}

fn rejoin(runner: &mut Runner, lost: usize, other: usize) -> io::Result<()> {
    runner.power_on(lost)?;
    // Append half a record to the last file, as a power cut during a write would.
    let tear = format!(r#"for last in {FOLDER}/*; do :; done; printf '{{"id":"0' >>"$last""#);
    runner
        .step(
            "a journal with an incomplete record is read without a cluster",
            lost,
            &format!("{tear}; quorate timeline"),
        )
        .has(&["The start of shop on * failed.", "was not read: the cluster is not running"])
        .lacks(&["was fenced"])
        .check();
    runner.lab.start_cluster(lost)?;
    let (fenced, joined) = (format!("{} was fenced", name(lost)), format!("{} joined", name(lost)));
    let home = format!("move web from * to {}", name(lost));
    in_order(
        runner,
        "the rejoined node lists the events that it missed",
        lost,
        &[&fenced, &joined, &home],
    );
    let list =
        "crm_resource --wait && quorate timeline --kind node,dc,decision,action,fencing,change";
    let theirs =
        runner.step("  the cluster settles", other, list).lacks(&["not read"]).eventually().check();
    let later = theirs.split_once(&fenced).map_or("", |(_, later)| later);
    let is_wrong = later.contains(&format!("{} joined", name(other)));
    runner.verdict("  only that node joined", if is_wrong { Err(theirs.clone()) } else { Ok(()) });
    let theirs: Vec<&str> = theirs.lines().collect();
    runner
        .step("  another node lists the same events", lost, list)
        .has(&theirs)
        .eventually()
        .check();
    Ok(())
}

fn full_disk(runner: &mut Runner, n: usize, other: usize) {
    let line = format!(
        "mount -t tmpfs -o size=4k,mode=0777 full {FOLDER} && head -c 4096 /dev/zero >{FOLDER}/ballast"
    );
    runner.step("the journal's disk is full", n, &line).check();
    let stop = "crm resource stop web && crm_resource --wait";
    runner.step("  the cluster works", other, stop).check();
    let log = "grep 'journal of events' /var/log/pacemaker/pacemaker.log";
    runner
        .step("  the log reports the full disk", n, log)
        .has(&["No space left on device"])
        .eventually()
        .check();
    runner
        .step("  the events come from the other nodes", n, "quorate timeline")
        .has(&["changed web", "The start of shop on * failed."])
        .eventually()
        .check();
    let line = format!("rm {FOLDER}/ballast && crm resource start web");
    runner.step("  there is space again", n, &line).check();
    runner.step("  the journal resumes", n, log).has(&["has resumed"]).eventually().check();
}

fn mixed(runner: &mut Runner) -> io::Result<()> {
    if !Path::new("/usr/sbin/pacemakerd").exists() {
        runner
            .score
            .skipped
            .push("timeline: a mixed cluster needs Debian's package pacemaker".into());
        return Ok(());
    }
    let Some(debian) = super::mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(1).to_owned();
    runner.uses_knet = false;
    (1..=3).try_for_each(|n| runner.lab.reset(n, MODERN_CONF))?;
    // Switch host 1 to Debian's programs.
    runner.lab.set_tree(1, &debian, false);
    let result = runner.start_all().map(|()| with_debian_node(runner));
    runner.lab.reset(1, MODERN_CONF)?;
    runner.lab.set_tree(1, &ours, true);
    result
}

/// Checks the timeline while host 1 runs Debian's Pacemaker. Any of the three nodes may be the DC.
fn with_debian_node(runner: &mut Runner) {
    let line = "crm_attribute -n stonith-enabled -v false && cibadmin -C -o resources -X \
                '<clone id=\"all\"><primitive id=\"web\" class=\"ocf\" provider=\"pacemaker\" \
                type=\"Dummy\"/></clone>'";
    runner.step("Debian's node changes the configuration", 1, line).check();
    let patterns =
        ["root changed all with cibadmin.", "The start of web on pacemaker01 succeeded."];
    in_order(runner, "  our nodes record the change and its results", 2, &patterns);
    runner
        .step("  Debian's node is listed as having no journal", 3, "quorate timeline")
        .has(&["The journal of pacemaker01 was not read"])
        .check();
}
