//! Tests all kinds of fence devices, their secrets, and fencing in a cluster mixed with Debian's
//! Pacemaker.
//!
//! This process acts as the power switch: an agent writes a request file, and the scenario powers
//! the host off.

use std::io;
use std::path::Path;

use fs_err as fs;

use super::Runner;
use super::report::{PATH, ssh};
use super::wait::{DEADLINE, wait_for};
use lab::name;

/// The lab's agents: the path below each host's `/usr`, and the content.
const AGENTS: &[(&str, &str)] = &[
    ("sbin/fence_switch", include_str!("../../agents/fence_switch")),
    ("lib/stonith/plugins/external/switch", include_str!("../../agents/external-switch")),
];

/// Substitutes for the files of cluster-glue, if that is not installed.
const STAND_IN: &[(&str, &str)] = &[
    ("sbin/stonith", include_str!("../../agents/stonith")),
    ("lib/stonith/plugins/stonith2/external.so", ""),
];

const CONFIGURATION: &str = "
rsc_template switches stonith:fence_switch params hosts=\"pacemaker02 pacemaker03\"
primitive templated @switches
primitive sealed stonith:fence_switch params hosts=pacemaker01 passwd=plain-to-see
primitive grouped stonith:fence_switch params hosts=no-such-node
primitive plugged stonith:external/switch params hostlist=pacemaker03 op monitor interval=60s
group devices grouped
location not-here devices rule -inf: #uname eq pacemaker01
location nor-here templated -inf: pacemaker03
fencing_topology pacemaker03: plugged
";

const SECRET: &str = "hush-of-the-switch";

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if !has_cluster_glue() {
        println!("SKIPPED: cluster-glue is not installed here: a stand-in for its command is used");
    }
    for n in 1..=3 {
        runner.lab.reset(n, super::MODERN_CONF)?;
        agents(runner, n)?;
    }
    runner.lab.share("switch", include_str!("../../agents/switch"))?;
    runner.start_all()?;
    ssh(runner)?;
    fs::write(runner.lab.shared().join("devices.crm"), CONFIGURATION)?;
    runner
        .step(
            "plain, templated, grouped and plugin devices are configured",
            1,
            "crm configure load update /run/lab/devices.crm",
        )
        .check();
    registered_devices(runner);
    plugins(runner);
    secrets(runner);
    let plugged = fence(runner, 1, 3, "--reboot");
    runner.verdict("a plugin of cluster-glue fences a node", plugged);
    runner
        .step(
            "  the log names the plugin",
            1,
            "grep -c 'plugin reset pacemaker03' /run/lab/fence.log",
        )
        .has(&["1"])
        .check();
    mixed(runner)
}

fn has_cluster_glue() -> bool {
    Path::new("/usr/sbin/stonith").exists()
}

fn agents(runner: &Runner, n: usize) -> io::Result<()> {
    let stand_in = if has_cluster_glue() { &[] } else { STAND_IN };
    AGENTS.iter().chain(stand_in).try_for_each(|(path, text)| runner.lab.add_to_usr(n, path, text))
}

/// Every node registers the devices that it may use, regardless of where their resources run.
fn registered_devices(runner: &mut Runner) {
    for (n, has, lacks) in [
        (1, &["templated", "sealed", "plugged"][..], &["grouped"][..]),
        (2, &["templated", "sealed", "plugged", "grouped"], &[]),
        (3, &["sealed", "plugged", "grouped"], &["templated"]),
    ] {
        runner
            .step(
                &format!("  {} registers the devices that it may use", name(n)),
                n,
                "stonith_admin -L",
            )
            .has(has)
            .lacks(lacks)
            .eventually()
            .check();
    }
}

fn plugins(runner: &mut Runner) {
    for (what, line, has) in [
        ("is listed by crm_resource", "crm_resource --list-agents stonith", "external/switch"),
        ("is listed by stonith_admin", "stonith_admin -I", "external/switch"),
        ("has metadata", "stonith_admin -M -a external/switch", "*name=\"hostlist\"*"),
        ("runs", "crm_mon -1", "plugged*stonith:external/switch*Started"),
    ] {
        runner
            .step(&format!("a plugin of cluster-glue {what}"), 1, line)
            .has(&[has])
            .eventually()
            .check();
    }
}

/// The agent gets the secret, on each node and for each action.
fn secrets(runner: &mut Runner) {
    let line = format!(
        "{PATH} cibsecret delete sealed passwd; {PATH} cibsecret set sealed passwd {SECRET} && \
         crm_resource --wait && cibadmin -Q -o resources"
    );
    runner
        .step("a fence device's password is stored with cibsecret", 1, &line)
        .has(&["*value=\"lrm://\"*"])
        .check();
    for n in 1..=3 {
        let line = "stonith_admin --list-targets sealed";
        runner
            .step(&format!("  {} can use the device", name(n)), n, line)
            .has(&["pacemaker01"])
            .eventually()
            .check();
        let details =
            format!("grep '{}: .*action=list.*passwd={SECRET}' /run/lab/fence.log", name(n));
        runner.step("    the agent received the secret", n, &details).check();
    }
    runner
        .step("  no agent was given the placeholder", 1, "grep -c lrm: /run/lab/fence.log")
        .has(&["0"])
        .fails()
        .check();
    let file = "/var/lib/pacemaker/lrm/secrets/sealed/passwd";
    let line = format!("rm {file} && stonith_admin --list-targets sealed");
    runner.step("  a node without the secret does not use the device", 2, &line).fails().check();
    runner
        .step("    the log names the missing file", 2, "cat /var/log/pacemaker/pacemaker.log")
        .has(&[&format!("*sealed*{file}: No such file*crm resource secret sealed set passwd*")])
        .check();
}

/// Requests fencing of `target` on host `requester`, and powers the target off when the agent
/// requests it. Restarts the target once the other nodes have the result.
fn fence(runner: &mut Runner, requester: usize, target: usize, action: &str) -> Result<(), String> {
    let to_text = |error: io::Error| error.to_string();
    let shared = runner.lab.shared();
    let (power_request, status_file) =
        (shared.join("orders").join(name(target)), shared.join("end"));
    let _ = fs::remove_file(&status_file);
    let witness = if target == 1 { 3 } else { 1 };
    let before = history(runner, witness).len();
    let line = format!(
        "stonith_admin {action} {} --timeout {DEADLINE} >/run/lab/said 2>&1; echo $? >/run/lab/end.new; \
         mv /run/lab/end.new /run/lab/end",
        name(target)
    );
    runner
        .lab
        .start(requester, &["/bin/sh", "-c", &line], "/var/log/fence.out")
        .map_err(to_text)?;
    wait_for(|| power_request.exists()).ok_or_else(|| {
        let why = fs::read_to_string(shared.join("said")).unwrap_or_default();
        format!("no agent requested fencing of {}: {why}", name(target))
    })?;
    runner.lab.power_off(target).map_err(to_text)?;
    fs::remove_file(&power_request).map_err(to_text)?;
    if requester != target {
        wait_for(|| status_file.exists()).ok_or("stonith_admin did not exit")?;
        let status = fs::read_to_string(&status_file).map_err(to_text)?;
        if status.trim() != "0" {
            let why = fs::read_to_string(shared.join("said")).unwrap_or_default();
            return Err(format!("stonith_admin exited with status {}{why}", status));
        }
    }
    // A target that rejoins before its peers have the result would be notified of its own fencing
    // and leave.
    wait_for(|| history(runner, witness).len() > before)
        .ok_or("the fencing history of another node lacks the result after 60 s")?;
    if power_request.exists() {
        return Err("the node was fenced twice".into());
    }
    runner.power_on(target).and_then(|()| runner.lab.start_cluster(target)).map_err(to_text)
}

/// Runs Debian's Pacemaker on one node. Both implementations must request, execute and report
/// fencing alike.
fn mixed(runner: &mut Runner) -> io::Result<()> {
    if !["corosync", "pacemakerd"].iter().all(|name| Path::new("/usr/sbin").join(name).exists()) {
        println!("SKIPPED: Debian's corosync and pacemaker are not installed here, so NO fencing");
        println!("         between theirs and ours is tested (apt-get install pacemaker)");
        return Ok(());
    }
    let Some(debian) = super::mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(2).to_owned();
    let result = with_debian_node(runner, &debian);
    runner.lab.reset(2, super::MODERN_CONF)?;
    runner.lab.set_tree(2, &ours, true);
    result
}

fn with_debian_node(runner: &mut Runner, debian: &Path) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.power_off(n)?;
    }
    // The node gets the CIB from its peers.
    runner.lab.reset(2, super::MODERN_CONF)?;
    // Switch host 2 to Debian's programs.
    runner.lab.set_tree(2, debian, false);
    agents(runner, 2)?;
    runner.start_all()?;
    runner
        .step("Debian's Pacemaker is on host 2", 2, "pacemakerd --version")
        .has(&["Pacemaker 2.*"])
        .check();
    for (what, requester, target) in [
        ("Debian's node requests fencing of ours", 2, 3),
        ("our node requests fencing of Debian's", 1, 2),
        ("our node requests its own fencing", 3, 3),
        ("Debian's node requests its own fencing", 2, 2),
    ] {
        let all = "Online: [ pacemaker01 pacemaker02 pacemaker03 ]";
        runner.step("  all nodes are online", 1, "crm_mon -1").has(&[all]).eventually().check();
        runner
            .step("  all nodes have registered the devices", requester, "stonith_admin -L")
            .has(&["plugged"])
            .eventually()
            .check();
        let result = fence(runner, requester, target, "--reboot");
        let failed = result.is_err();
        runner.verdict(what, result);
        if failed {
            // The remaining cases would only time out.
            return Ok(());
        }
    }
    same_history(runner);
    Ok(())
}

/// A host's history of completed fencing operations.
fn history(runner: &Runner, n: usize) -> Vec<String> {
    let output = runner.lab.sh(n, "stonith_admin --history '*' --verbose");
    let text = output.map(|output| output.text).unwrap_or_default();
    let mut lines: Vec<String> =
        text.lines().filter(|line| line.contains("completed=")).map(str::to_owned).collect();
    lines.sort();
    lines
}

/// Both implementations have the same history once the DC has synchronized it.
fn same_history(runner: &mut Runner) {
    let (mut one, mut two) = (Vec::new(), Vec::new());
    let same = wait_for(|| {
        (one, two) = (history(runner, 1), history(runner, 2));
        one.len() >= 4 && one == two
    });
    let details = || format!("ours:\n{}\nDebian's:\n{}", one.join("\n"), two.join("\n"));
    runner.verdict(
        "our node and Debian's have the same fencing history",
        same.map(|_| ()).ok_or_else(details),
    );
}
