//! Tests every combination of our and Debian's controller and remote daemon.

use std::io;
use std::path::Path;
use std::time::Duration;

use super::super::{Runner, mixed};
use super::{DAEMON, REMOTE_HOST, hosts_with_a_key, start_remoted, two_nodes};
use crate::acceptance::wait::DEADLINE;

/// How long to watch a cluster that should stay idle.
const IDLE_PERIOD: Duration = Duration::from_secs(3);

/// Host 1 runs Debian's cluster software, and host 2 joins it with ours. Host 3 is a remote node,
/// first with Debian's daemon, then with ours.
pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if !Path::new("/usr/sbin/pacemakerd").exists() {
        println!(
            "SKIPPED: Debian's pacemaker is not installed here, so NO remote node is tested with it"
        );
        println!("         (apt-get install pacemaker)");
        return Ok(());
    }
    let Some(debian) = mixed::debian_tree(runner)? else { return Ok(()) };
    let ours = runner.lab.tree(1).to_owned();
    let theirs = remoted();
    if Path::new(&theirs).exists() {
        // Copy it to the shared directory: hosts cannot see the one in which it was unpacked.
        fs_err::copy(theirs, runner.lab.shared().join("pacemaker-remoted"))?;
        println!("   Debian's remote daemon");
        run_with_trees(runner, [&debian, &ours, &debian], "/run/lab/pacemaker-remoted")?;
    } else {
        println!("SKIPPED: there is no {theirs}, so NO remote node of Debian's is tested");
        println!(
            "         (`make test-clusters` fetches it; its package conflicts with pacemaker)"
        );
    }
    println!("   our remote daemon");
    run_with_trees(runner, [&debian, &ours, &ours], DAEMON)
}

/// The path of Debian's remote daemon, either installed or unpacked.
pub(in super::super) fn remoted() -> String {
    std::env::var("QUORATE_REMOTED").unwrap_or_else(|_| "/usr/sbin/pacemaker-remoted".to_owned())
}

/// Runs the test with these trees (overlays for `/usr`) on hosts 1 to 3. The second must be ours.
fn run_with_trees(runner: &mut Runner, trees: [&Path; 3], daemon: &str) -> io::Result<()> {
    let ours = trees[1];
    for (n, tree) in (1..).zip(trees) {
        runner.lab.reset(n, &two_nodes())?;
        runner.lab.set_tree(n, tree, tree == ours);
    }
    let result = mixed_cluster(runner, daemon);
    for n in 1..=3 {
        runner.lab.power_off(n)?;
        runner.lab.set_tree(n, ours, true);
    }
    result
}

fn mixed_cluster(runner: &mut Runner, daemon: &str) -> io::Result<()> {
    hosts_with_a_key(runner)?;
    start_remoted(runner, &[daemon])?;
    runner.lab.start_cluster(1)?;
    let online = "RemoteOnline: [ rem ]";
    runner
        .step("Debian's node forms a cluster alone", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 ]"])
        .eventually()
        .check();
    let line = "crm_attribute -n stonith-enabled -v false; cibadmin -C -o resources -X '<primitive \
                id=\"rem\" class=\"ocf\" provider=\"pacemaker\" type=\"remote\"><instance_attributes \
                id=\"i\"><nvpair id=\"s\" name=\"server\" value=\"192.168.100.12\"/>\
                </instance_attributes><operations><op id=\"m\" name=\"monitor\" interval=\"5s\"/>\
                </operations></primitive>'; cibadmin -C -o resources -X '<primitive \
                id=\"far\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"/>'; cibadmin -C -o \
                constraints -X '<rsc_location id=\"l\" rsc=\"far\" node=\"rem\" score=\"INFINITY\"/>'";
    runner.step("a remote node is configured", 1, line).check();
    let healthy = [online, "far*Started rem"];
    runner
        .step("a resource runs on the remote node", 1, "crm_mon -1")
        .has(&healthy)
        .eventually()
        .check();
    runner
        .step("tools on the remote node report its name", REMOTE_HOST, "crm_node -n")
        .has(&["rem"])
        .check();
    runner.lab.start_cluster(2)?;
    let both = ["Online: [ pacemaker01 pacemaker02 ]", online, "far*Started rem"];
    runner.step("a node of ours joins", 2, "crm_mon -1").has(&both).eventually().check();
    expect_idle(runner, "the cluster stays idle after the join");
    for node in ["pacemaker02", "pacemaker01"] {
        let line = format!(
            "crm_resource --move -r rem -N {node} && crm_resource --wait --timeout={DEADLINE} && \
             crm_resource --clear -r rem && crm_mon -1"
        );
        let there = format!("rem*Started {node}");
        runner
            .step(&format!("the connection moves to {node}"), 1, &line)
            .has(&[&there])
            .has(&both)
            .check();
    }
    let controller = "kill -9 $(pidof pacemaker-controld)";
    runner
        .step("Debian's controller dies, ours becomes the DC", 1, controller)
        .any_status()
        .check();
    runner
        .step("the remote node reconnects", 2, "crm_mon -1")
        .has(&["Current DC: pacemaker02"])
        .has(&both)
        .eventually()
        .check();
    let again = &format!(
        "crm_resource -r far -m -p target-role -v Stopped; crm_resource --wait --timeout={DEADLINE}; \
                 crm_resource -r far -m -p target-role -v Started; crm_resource --wait --timeout={DEADLINE}; \
                 crm_mon -1"
    );
    runner
        .step("our DC stops and starts resources on the remote node", 2, again)
        .has(&healthy)
        .check();
    runner
        .step("tools on the remote node still work", REMOTE_HOST, "crm_node -n")
        .has(&["rem"])
        .eventually()
        .check();
    expect_idle(runner, "our DC stays idle");
    Ok(())
}

/// The number of transitions so far, counted by the scheduler inputs saved on all hosts.
fn transitions(runner: &Runner) -> usize {
    let count = "ls /var/lib/pacemaker/pengine | grep -c pe-input";
    let on = |n| runner.lab.sh(n, count).ok()?.text.trim().parse::<usize>().ok();
    (1..=3).filter_map(on).sum()
}

/// Checks that the cluster stays idle.
fn expect_idle(runner: &mut Runner, name: &str) {
    let _ = runner.lab.sh(1, &format!("crm_resource --wait --timeout={DEADLINE}"));
    let before = transitions(runner);
    std::thread::sleep(IDLE_PERIOD);
    let n = transitions(runner) - before;
    let result = if n <= 1 { Ok(()) } else { Err(format!("{n} transitions in {IDLE_PERIOD:?}")) };
    runner.verdict(name, result);
}
