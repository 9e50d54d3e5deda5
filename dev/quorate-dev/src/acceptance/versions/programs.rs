//! Runs the other release's tools against our daemons. The output must match that from their own
//! daemons.

use std::io;
use std::path::{Path, PathBuf};

use fs_err as fs;

use super::{Cluster, Role, fence_by, sbd};
use crate::acceptance::fence_agents::dlm_stonith;
use crate::acceptance::wait::DEADLINE;
use lab::Lab;

/// Commands whose output does not depend on the host.
const COMMANDS: &[&str] = &[
    "crm_mon -1",
    "crm_mon -1 -Arfn",
    "crm_mon -1 --output-as=xml",
    "cibadmin --query --scope configuration",
    "cibadmin --query --local --scope resources",
    "crm_resource --list",
    "crm_resource --locate -r quote",
    "crm_resource --query-xml -r all",
    "crm_attribute --name stonith-enabled --query",
    "crm_node --list",
    "crmadmin --dc_lookup",
    "stonith_admin --list-registered",
    "stonith_admin --history '*'",
    "crm_verify --live-check",
    "crm_simulate --live-check",
    // Pacemaker lists the nodes in no defined order.
    "attrd_updater -Q -A -n '#feature-set' | sort",
];

/// Builds a tree (an overlay for `/usr`) that contains only our daemons, and our library for DLM.
pub(super) fn daemons(lab: &Lab, tree: &Path) -> io::Result<PathBuf> {
    let daemons = lab.shared().join("daemons");
    if daemons.exists() {
        return Ok(daemons);
    }
    for folder in ["usr/bin", "usr/sbin", "usr/lib/pacemaker"] {
        fs::create_dir_all(daemons.join(folder))?;
    }
    fs::copy(tree.join("usr/bin/quorate"), daemons.join("usr/bin/quorate"))?;
    for link in ["usr/sbin/corosync", "usr/sbin/pacemakerd"] {
        std::os::unix::fs::symlink("../bin/quorate", daemons.join(link))?;
    }
    for entry in fs::read_dir(tree.join("usr/lib/pacemaker"))? {
        let entry = entry?;
        let link = daemons.join("usr/lib/pacemaker").join(entry.file_name());
        std::os::unix::fs::symlink(fs::read_link(entry.path())?, link)?;
    }
    let library = "usr/lib/libstonithd.so.26";
    fs::copy(tree.join(library), daemons.join(library))?;
    Ok(daemons)
}

pub(super) fn run(cluster: &mut Cluster<'_>) -> io::Result<()> {
    for n in 1..=3 {
        cluster.install(n, if n == 3 { Role::OurDaemons } else { Role::Theirs }, true)?;
        cluster.start(n)?;
    }
    cluster.online("our daemons are on one of three nodes", &[1, 2, 3])?;
    cluster.configure(1)?;
    cluster
        .runner
        .step("the cluster becomes idle", 1, &format!("crm_resource --wait --timeout={DEADLINE}"))
        .check();
    same_answers(cluster, "commands print the same with both releases' daemons");
    let line = &format!(
        "pcs resource disable quote --wait={DEADLINE} && pcs resource enable quote --wait={DEADLINE} \
         && pcs status resources"
    );
    cluster.runner.step("pcs stops and starts a resource", 3, line).has(&["quote*Started"]).check();
    // Far more than fits into one IPC message.
    let attributes: String = (0..4000)
        .map(|n| {
            format!("<nvpair id=\"bulk-{n}\" name=\"bulk-{n}\" value=\"{}\"/>\n", "x".repeat(90))
        })
        .collect();
    let text = format!("<cluster_property_set id=\"bulk\">{attributes}</cluster_property_set>");
    fs::write(cluster.runner.lab.shared().join("bulk.xml"), &text)?;
    let line = "cibadmin --create --scope crm_config --xml-file /run/lab/bulk.xml";
    cluster
        .runner
        .step(&format!("our daemons accept a write of {} KiB", text.len() / 1024), 3, line)
        .check();
    cluster
        .runner
        .step(
            "  the other release's daemons receive it",
            1,
            "cibadmin --query | grep -c 'id=\"bulk-'",
        )
        .has(&["4000"])
        .eventually()
        .check();
    same_answers(cluster, "commands print the same with a large CIB");
    let line = &format!(
        "crm_resource --resource quote --set-parameter target-role --meta --parameter-value Stopped && \
                crm_resource --wait --timeout={DEADLINE}"
    );
    cluster.runner.step("a resource is stopped through our daemons", 3, line).check();
    cluster
        .runner
        .step("  crm_mon shows it as stopped", 1, "crm_mon -1r")
        .has(&["quote*Stopped"])
        .eventually()
        .check();
    cluster.same_document(&[1, 2, 3]);
    sbd::watch(cluster, 3)?;
    fence_for_dlm(cluster)?;
    let line = "grep 'terminated with signal' /var/log/pacemaker/pacemaker.log";
    cluster.runner.step("no daemon of the other release crashed", 1, line).fails().check();
    cluster.nothing_fenced();
    Ok(())
}

/// Tests fencing on behalf of DLM. `dlm_controld` needs the kernel's lock manager, so it cannot run
/// here. But it reaches Pacemaker only through `dlm_stonith`, which can.
fn fence_for_dlm(cluster: &mut Cluster<'_>) -> io::Result<()> {
    cluster.runner.lab.power_off(2)?;
    let result = fence_by(cluster, 2, 3, "true");
    cluster.runner.verdict("a lost node is fenced", result);
    cluster
        .runner
        .step("  it is offline", 3, "crm_mon -1")
        .has(&["OFFLINE: [ pacemaker02 ]"])
        .eventually()
        .check();
    // The failure must be later than that fencing, which would otherwise satisfy the request.
    let line = &format!("sleep 1; {}; echo status $?", dlm_stonith(2, "$(date +%s)"));
    let result = fence_by(cluster, 2, 3, line);
    cluster.runner.verdict("dlm_stonith has our fencer fence the lost node", result);
    cluster
        .runner
        .step("  dlm_stonith receives the result", 3, "cat /var/log/fence.out")
        .has(&["status 0"])
        .eventually()
        .check();
    Ok(())
}

/// Compares the commands' output on host 1 (the other release's daemons) and host 3 (ours).
fn same_answers(cluster: &mut Cluster<'_>, what: &str) {
    let mut wrong = String::new();
    for line in COMMANDS {
        let answer = |n: usize| {
            let output = cluster.runner.lab.sh(n, &format!("timeout {DEADLINE} {line}"));
            output.map_or_else(
                |error| error.to_string(),
                |output| format!("{}(status {})", normalize(&output.text), output.status),
            )
        };
        let (theirs, ours) = (answer(1), answer(3));
        if theirs != ours {
            let only = |one: &str, other: &str, mark: char| {
                let lines = one.lines().filter(|line| !other.lines().any(|there| there == *line));
                lines.take(5).map(|line| format!("{mark} {line}\n")).collect::<String>()
            };
            wrong += &format!("{line}\n{}{}", only(&theirs, &ours, '-'), only(&ours, &theirs, '+'));
        }
    }
    let result = if wrong.is_empty() { Ok(()) } else { Err(wrong) };
    cluster.runner.verdict(what, result);
}

/// Removes the timestamp and local host name from a command's output.
fn normalize(text: &str) -> String {
    let is_comparable = |line: &&str| {
        !["ast updated", "last_update", "Last change", "last_change"]
            .iter()
            .any(|word| line.contains(word))
    };
    text.lines().filter(is_comparable).map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::normalize;

    #[test]
    fn the_time_does_not_count() {
        assert_eq!(normalize("  * Last updated: now on n1\n  * Online\n"), "  * Online\n");
    }
}
