//! The parts of the `versions` scenario. Each starts with three fresh hosts.

use std::io;

use super::rolling::{self, replace};
use super::systems::Kind;
use super::{Cluster, Role, programs, remote};
use crate::acceptance::wait::DEADLINE;
use lab::name;

type Part = fn(&mut Cluster<'_>) -> io::Result<()>;

const MAX_DC_RESTARTS: usize = 10;

pub(super) const ALL: &[(&str, Part)] = &[
    ("join", join),
    ("found", ours_starts_first),
    ("fencing", fencing),
    ("member", super::member::run),
    ("programs", programs::run),
    ("remote", remote::with_key),
    ("certificates", remote::with_certificates),
    ("rolling", rolling::run),
];

/// Replaces or restarts the nodes of the other release's cluster in turn, so that each
/// implementation acts as DC and as attribute writer.
fn join(cluster: &mut Cluster<'_>) -> io::Result<()> {
    three_of_theirs(cluster)?;
    let first = cluster.runner.dc(3).unwrap_or(1);
    let ours = if first == 3 { 2 } else { 3 };
    // The remaining host: the three numbers add up to 6.
    let second = 6 - first - ours;
    replace(cluster, "one node is replaced with ours", ours, Role::Ours)?;
    check_compatible(cluster, ours);
    attributes(cluster, first, "on the other release");
    attributes(cluster, ours, "on our node");
    replace(cluster, "the DC is restarted", first, Role::Theirs)?;
    replace(cluster, "the remaining node is restarted", second, Role::Theirs)?;
    make_dc(cluster, ours)?;
    check_compatible(cluster, ours);
    attributes(cluster, first, "on the other release, with our DC");
    attributes(cluster, ours, "on our node, with our DC");
    if cluster.system.kind == Kind::Distribution {
        cluster.stop(ours)?;
        cluster.online("our node is stopped; the other release is DC again", &[first, second])?;
        old_document(cluster, ours)?;
        cluster.online("our node rejoins with an old CIB on its disk", &[first, second, ours])?;
        check_compatible(cluster, ours);
    }
    cluster.nothing_fenced();
    Ok(())
}

/// Restarts the DC until host `ours` is elected. The controller that has used the most CPU time
/// wins. One round of restarts may not be enough: a restarted controller that has handled a join as
/// DC can have used more than an older one. Each restart resets a rival's time, while ours grows.
fn make_dc(cluster: &mut Cluster<'_>, ours: usize) -> io::Result<()> {
    for _ in 0..MAX_DC_RESTARTS {
        match cluster.runner.dc(ours) {
            Some(dc) if dc != ours => {
                replace(cluster, "the new DC is restarted", dc, Role::Theirs)?
            }
            _ => break,
        }
    }
    cluster.dc_is(if ours == 1 { 2 } else { 1 }, ours);
    Ok(())
}

fn three_of_theirs(cluster: &mut Cluster<'_>) -> io::Result<()> {
    for n in 1..=3 {
        cluster.install(n, Role::Theirs, true)?;
        cluster.start(n)?;
    }
    cluster.online("three nodes of the other release form a cluster", &[1, 2, 3])?;
    cluster.configure(1)
}

/// Checks that the cluster does not report mixed versions or rejected CIB updates.
fn check_compatible(cluster: &mut Cluster<'_>, ours: usize) {
    let other = if ours == 1 { 2 } else { 1 };
    cluster
        .runner
        .step("crm_mon reports no mixed versions", other, "crm_mon -1")
        .lacks(&["*ixed"])
        .check();
    let line = "cibadmin --query --xpath \"//nvpair[@name='#feature-set']\" | \
                grep -o 'value=\"[^\"]*\"' | sort | uniq -c";
    let set = format!("3 value=\"{}\"", cluster.system.feature_set);
    cluster
        .runner
        .step("all nodes have the same feature set", other, line)
        .has(&[&set])
        .eventually()
        .check();
    let line = "grep -i 'digest mis\\|failed to apply\\|could not apply' /var/log/pacemaker/pacemaker.log | tail -n 3";
    for n in 1..=3 {
        cluster
            .runner
            .step(&format!("no copy of the CIB was refused on {}", name(n)), n, line)
            // Any output is an error.
            .lacks(&["*"])
            .any_status()
            .check();
    }
}

/// Sets and deletes transient attributes with the tools of host `n`, and checks that all nodes
/// receive them.
fn attributes(cluster: &mut Cluster<'_>, n: usize, what: &str) {
    let runner = &mut cluster.runner;
    let line = &format!(
        "wait=; attrd_updater --help-all | grep -q -- --wait && wait=--wait=cluster; \
                timeout {DEADLINE} attrd_updater -n now -U 1 $wait && \
                timeout {DEADLINE} attrd_updater -n late -U 2 -d 2s && \
                timeout {DEADLINE} attrd_updater -n private -U 3 -p"
    );
    runner.step(&format!("attributes are set {what}"), n, line).check();
    for asked in 1..=3 {
        let line = "attrd_updater -Q -A -n now; attrd_updater -Q -A -n late; attrd_updater -Q -A -n private";
        let has =
            |key: &str, value: u8| format!("name=\"{key}\" host=\"{}\" value=\"{value}\"", name(n));
        runner
            .step(&format!("  {} has the attributes", name(asked)), asked, line)
            .has(&[&has("now", 1), &has("late", 2), &has("private", 3)])
            .eventually()
            .check();
    }
    let line = format!(
        "cibadmin --query --xpath \"//node_state[@uname='{}']/transient_attributes\"",
        name(n)
    );
    runner
        .step("  the CIB has all except the private one", n, &line)
        .has(&["name=\"now\"", "name=\"late\""])
        .lacks(&["name=\"private\""])
        .eventually()
        .check();
    // Pacemaker 2.1.5 has neither --utilization nor --pattern.
    let delete = if cluster.system.is_pacemaker_3() {
        runner
            .step("  a utilization attribute is set", n, "attrd_updater -n slots -U 4 -z")
            .check();
        let query = "cibadmin --query --xpath //transient_attributes/utilization/nvpair";
        runner
            .step("  the CIB has the utilization attribute", n, query)
            .has(&["name=\"slots\""])
            .eventually()
            .check();
        "attrd_updater -n slots -D -z && attrd_updater -P '^(now|late|private)$' -D"
    } else {
        "for a in now late private; do attrd_updater -n $a -D || exit; done"
    };
    runner.step("  the attributes are deleted", n, delete).check();
    runner
        .step("  the CIB no longer has them", n, &line)
        .lacks(&["name=\"now\"", "name=\"late\""])
        .any_status()
        .eventually()
        .check();
    cluster.same_document(&[1, 2, 3]);
}

/// Gives a node a CIB from the oldest release, as if it had been offline for a long time.
fn old_document(cluster: &mut Cluster<'_>, n: usize) -> io::Result<()> {
    cluster.install(n, Role::Ours, false)?;
    cluster.runner.lab.power_on(n)?;
    let folder = "/var/lib/pacemaker/cib";
    let line = format!(
        "rm -f {folder}/* && cibadmin --empty pacemaker-3.9 | \
         sed 's/crm_feature_set=\"[^\"]*\"/crm_feature_set=\"3.16.1\"/' >/tmp/old.xml && \
         cp /tmp/old.xml {folder}/cib.xml && \
         CIB_file={folder}/cib.xml cibadmin --replace --xml-file /tmp/old.xml && \
         chown -R hacluster:haclient {folder} && grep -c 3.16.1 {folder}/cib.xml"
    );
    cluster
        .runner
        .step("a CIB with feature set 3.16.1 is put on our node's disk", n, &line)
        .has(&["1"])
        .check();
    cluster.runner.lab.start_cluster(n)
}

/// Our node starts the cluster, and the others join it.
fn ours_starts_first(cluster: &mut Cluster<'_>) -> io::Result<()> {
    for n in 1..=3 {
        cluster.install(n, if n == 1 { Role::Ours } else { Role::Theirs }, true)?;
    }
    cluster.start(1)?;
    cluster.online("our node forms a cluster alone", &[1])?;
    cluster.start(2)?;
    cluster.online("a node of the other release joins", &[1, 2])?;
    cluster.start(3)?;
    cluster.online("a second node of the other release joins", &[1, 2, 3])?;
    cluster.configure(2)?;
    cluster.same_document(&[1, 2, 3]);
    let line =
        "cibadmin --query | head -n 1 | grep -o 'crm_feature_set=\"[^\"]*\"' | cut -d '\"' -f 2";
    let set = cluster.runner.step("the CIB has a feature set", 2, line).check();
    let newest = newer_of(set.trim(), &cluster.system.feature_set);
    let is_good = newest == cluster.system.feature_set;
    let result = if is_good {
        Ok(())
    } else {
        Err(format!("the CIB has the newer feature set {}", set.trim()))
    };
    cluster.runner.verdict("  the other release supports that set", result);
    cluster.nothing_fenced();
    Ok(())
}

fn newer_of<'a>(one: &'a str, two: &'a str) -> &'a str {
    let numbers = |text: &str| -> Vec<u32> { text.split('.').flat_map(str::parse).collect() };
    if numbers(one) > numbers(two) { one } else { two }
}

/// Tests fencing after node failures, and on request from either implementation.
fn fencing(cluster: &mut Cluster<'_>) -> io::Result<()> {
    three_of_theirs(cluster)?;
    replace(cluster, "one node is replaced with ours", 3, Role::Ours)?;
    for (what, target, requester) in [
        ("corosync dies on a node of the other release", 2, None),
        ("corosync dies on our node", 3, None),
        ("the other release requests fencing of our node", 3, Some(1)),
        ("our node requests fencing of another", 2, Some(3)),
    ] {
        let result = fence(cluster, target, requester);
        let failed = result.is_err();
        cluster.runner.verdict(what, result);
        if failed {
            return Ok(());
        }
        let lost = name(target);
        cluster
            .runner
            .step("  the other nodes report the target as offline", 1, "crm_mon -1")
            .has(&[&format!("OFFLINE: [ {lost} ]")])
            .eventually()
            .check();
        let line = format!(
            "cibadmin --query --xpath \"//node_state[@uname='{lost}']/transient_attributes\""
        );
        cluster.runner.step("  its attributes are gone", 1, &line).fails().eventually().check();
        cluster.start(target)?;
        cluster.online("  the target rejoins", &[1, 2, 3])?;
    }
    cluster.nothing_fenced();
    // The DC may also request the fencing that an administrator has begun. That request is merged,
    // and has an entry of its own: count the distinct pairs of target and client.
    let line = r#"stonith_admin --history '*' --verbose --output-as=xml | grep '<fence_event.*status="success"' |
        grep -oE ' (target|client)="[^."]*' | paste - - | sort -u | wc -l"#;
    for n in 1..=3 {
        cluster
            .runner
            .step(&format!("the fencing history of {} has all four operations", name(n)), n, line)
            .has(&["4"])
            .eventually()
            .check();
    }
    cluster.same_document(&[1, 2, 3]);
    Ok(())
}

/// Has `target` fenced: on request from `requester` or, without one, by killing its engine.
fn fence(cluster: &mut Cluster<'_>, target: usize, requester: Option<usize>) -> Result<(), String> {
    let line = match requester {
        None => "kill -9 $(pidof corosync)".to_owned(),
        Some(_) => format!("stonith_admin --reboot {} --timeout {DEADLINE}", name(target)),
    };
    super::fence_by(cluster, target, requester.unwrap_or(target), &line)
}
