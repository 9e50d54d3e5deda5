//! Tests two nodes with a witness on the third host, and both sides against Debian's programs.

use std::io;
use std::path::Path;

use lab::{address, name};

use super::Runner;
use crate::gray::must;

const WITNESS: usize = 3;
const DAEMON: [&str; 3] = ["quorate", "witness", "run"];
const FORCE: &str = "quorate cluster force-quorum --yes";
const HAS_VOTE: [&str; 2] = ["Quorate:*Yes", "Total votes:*2"];
const LACKS_VOTE: [&str; 2] = ["Quorate:*No", "Total votes:*1"];

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    ours(runner)?;
    // The folder into which Debian's corosync-qnetd and corosync-qdevice were unpacked.
    let root = std::env::var("QUORATE_QDEVICE").unwrap_or_default();
    let programs =
        ["bin/corosync-qnetd", "sbin/corosync-qdevice"].map(|it| format!("{root}/usr/{it}"));
    if !programs.iter().all(|it| Path::new(it).exists()) {
        println!(
            "SKIPPED: corosync-qnetd and corosync-qdevice are missing, so NO mixed set-up is tested"
        );
        return Ok(());
    }
    for (from, to) in programs.iter().zip(["qnetd", "qdevice"]) {
        fs_err::copy(from, runner.lab.shared().join(to))?;
    }
    mixed(runner, "Debian's witness", &["/run/lab/qnetd", "-f", "-s", "off"])?;
    mixed(runner, "our witness", &["quorate", "witness", "run", "--tls", "off"])
}

pub(super) fn two_node_conf() -> String {
    let node = |n| {
        format!(" node {{\n  ring0_addr: {}\n  name: {}\n  nodeid: {n}\n }}\n", address(n), name(n))
    };
    format!(
        "totem {{\n version: 2\n cluster_name: two\n token: 3000\n}}\nnodelist {{\n{}{}}}\n\
         quorum {{\n provider: corosync_votequorum\n two_node: 1\n}}\nlogging {{\n to_stderr: yes\n}}\n",
        node(1),
        node(2)
    )
}

fn boot(runner: &mut Runner, witness: &[&str]) -> io::Result<()> {
    let conf = two_node_conf();
    for n in 1..=3 {
        runner.lab.reset(n, &conf)?;
        runner.lab.power_on(n)?;
        must(&runner.lab, n, "mkdir -p /run/corosync-qnetd /run/corosync-qdevice")?;
    }
    runner.lab.start(WITNESS, witness, "/var/log/witness.log")
}

fn start_members(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=2 {
        votes(runner, "two nodes form a ring", n, &["Quorate:*Yes", "Nodes:*2"]);
        must(&runner.lab, n, "umask 277 && seq 100 >/etc/corosync/authkey")?;
        runner.start_member(n)?;
    }
    Ok(())
}

fn votes(runner: &mut Runner, name: &str, host: usize, patterns: &[&str]) {
    runner
        .step(name, host, "corosync-quorumtool -s")
        .any_status()
        .has(patterns)
        .eventually()
        .check();
}

/// Both nodes still reach the witness.
fn cut(runner: &Runner) -> io::Result<()> {
    let rule =
        "table inet cut { chain in { type filter hook input priority 0; udp dport 5405 drop; }; }";
    (1..=2).try_for_each(|n| must(&runner.lab, n, &format!("echo '{rule}' | nft -f -")).map(drop))
}

fn heal(runner: &mut Runner) -> io::Result<()> {
    (1..=2).try_for_each(|n| must(&runner.lab, n, "nft delete table inet cut").map(drop))?;
    (1..=2).for_each(|n| votes(runner, "  the ring heals", n, &["Total votes:*3"]));
    Ok(())
}

fn ours(runner: &mut Runner) -> io::Result<()> {
    boot(runner, &DAEMON)?;
    (1..=2).try_for_each(|n| runner.lab.start_cluster(n))?;
    start_members(runner)?;
    runner.await_port("the witness", WITNESS, 5403);
    let add = format!("quorate cluster add-witness {}", address(WITNESS));
    let printed =
        runner.step("the witness prints the next command", WITNESS, "quorate witness code");
    let printed = printed.has(&[&add]).check();
    let line = printed.lines().find(|line| line.contains(&add)).unwrap_or_default();
    let configure = format!(
        "crm configure property stonith-enabled=false && crm configure rsc_defaults resource-stickiness=100 && \
         crm configure primitive r ocf:pacemaker:Dummy && crm configure location l r 500: {}",
        name(2)
    );
    runner.step("Pacemaker starts", 1, "crm_mon -1").has(&["Online:*01*02"]).eventually().check();
    must(&runner.lab, 1, &format!("{configure} && crm_resource --wait"))?;
    let without_tls = format!("{add} --no-tls");
    runner.step("a code is needed", 1, &without_tls).fails().has(&["requires TLS"]).check();
    runner.step("the witness is added", 1, line).has(&["all nodes have the vote"]).check();
    let status = "quorate status";
    runner
        .step("  the status shows it", 2, status)
        .any_status()
        .has(&["3 of 3, 2 needed (witness * votes)"])
        .eventually()
        .check();
    runner
        .step("  so does the witness", WITNESS, "quorate witness status")
        .has(&["node 1 has the vote", "node 2 has the vote"])
        .check();
    runner
        .step("  each node may fail", 1, "quorate survive")
        .any_status()
        .lacks(&["quorum"])
        .check();
    let both = format!("quorate whatif --witness-fail --node-fail {}", name(1));
    runner.step("  but not with the witness", 2, &both).any_status().has(&["loses quorum"]).check();
    let before = must(&runner.lab, 2, "grep -c non-primary /var/log/corosync.out || :")?;

    cut(runner)?;
    votes(runner, "after a cut, the node with the service wins", 2, &HAS_VOTE);
    votes(runner, "  the node with the lowest id loses", 1, &LACKS_VOTE);
    restart_both_ends(runner)?;
    heal(runner)?;
    let count = format!("test $(grep -c non-primary /var/log/corosync.out) = {}", before.trim());
    runner.step("  the winner has never lost quorum", 2, &count).check();

    runner.lab.power_off(WITNESS)?;
    runner
        .step("a lost witness is a problem", 1, status)
        .any_status()
        .has(&["The witness * gives no vote to", "2 of 3"])
        .eventually()
        .check();
    runner.step("  no node may fail now", 1, "quorate survive").fails().has(&["quorum"]).check();
    runner.lab.power_on(WITNESS)?;
    runner.lab.start(WITNESS, &DAEMON, "/var/log/witness.log")?;
    votes(runner, "it knows the cluster after a restart", 1, &["Total votes:*3"]);
    start_outdated(runner)?;
    must(&runner.lab, WITNESS, "quorate witness forget two")?;
    runner
        .step("a certificate that is not enrolled gets no vote", 1, status)
        .any_status()
        .has(&["not enrolled"])
        .eventually()
        .check();
    let replace = format!("quorate cluster replace-witness {}", address(WITNESS));
    let code = must(&runner.lab, WITNESS, "quorate witness code -q")?;
    runner
        .step("the witness is replaced", 2, &format!("{replace} {}", code.trim()))
        .has(&["all nodes have the vote"])
        .check();
    runner
        .step("  it has stored both nodes", WITNESS, "quorate witness status")
        .has(&["the vote went last to: 1, 2"])
        .eventually()
        .check();
    runner
        .step("the witness is removed", 2, "crm cluster remove --qdevice -y")
        .has(&["no witness any more"])
        .check();
    votes(runner, "  two_node is back", 1, &["Expected votes:*2", "Flags:*2Node Quorate"]);
    runner
        .step("  the credentials are gone", 1, "test ! -e /etc/corosync/witness.json")
        .eventually()
        .check();
    runner.step("a code works only once", 1, line).fails().has(&["wrong, used or expired"]).check();
    Ok(())
}

/// Node 2 has the vote, and node 1 waits for its chance.
fn restart_both_ends(runner: &mut Runner) -> io::Result<()> {
    runner
        .step("  it cannot be forced", 1, FORCE)
        .fails()
        .has(&["another partition is running"])
        .check();
    must(&runner.lab, 2, "pkill -f '^quorate cluster member'")?;
    runner.start_member(2)?;
    runner
        .step("the winner's client restarts", WITNESS, "cat /var/log/witness.log")
        .has(&["node 2 is lost", "node 1 gets no vote: other nodes had the vote last"])
        .eventually()
        .check();
    runner.lab.power_off(WITNESS)?;
    runner
        .step("the vote outlasts the witness", 2, "quorate status")
        .any_status()
        .has(&["counts only until the membership changes"])
        .eventually()
        .check();
    runner.lab.power_on(WITNESS)?;
    runner.lab.start(WITNESS, &DAEMON, "/var/log/witness.log")?;
    runner
        .step("  which remembers it", WITNESS, "quorate witness status")
        .has(&["node 1 does not have the vote", "node 2 has the vote"])
        .eventually()
        .check();
    Ok(())
}

fn start(runner: &mut Runner, n: usize) -> io::Result<()> {
    runner.lab.power_on(n)?;
    runner.lab.start_cluster(n)?;
    votes(runner, "  a node boots", n, &["Quorate:"]);
    runner.start_member(n)
}

const HAS_DC: &str = "Current DC: * with quorum";

/// Node 1 misses the creation of the resource `id`, and then starts first.
fn miss_change(runner: &mut Runner, id: &str) -> io::Result<()> {
    runner.lab.power_off(1)?;
    votes(runner, "one node continues", 2, &[HAS_VOTE[0], "Nodes:*1"]);
    runner.step("  it is the DC", 2, "crm_mon -1").has(&[HAS_DC, "OFFLINE"]).eventually().check();
    must(&runner.lab, 2, &format!("crm configure primitive {id} ocf:pacemaker:Dummy"))?;
    runner.step("  it saves a change", 2, &is_saved(id)).eventually().check();
    runner.lab.power_off(2)?;
    start(runner, 1)?;
    runner
        .step("an outdated node gets no vote", 1, "quorate status")
        .any_status()
        .has(&["other nodes had the vote last", "force-quorum"])
        .eventually()
        .check();
    Ok(())
}

fn is_saved(id: &str) -> String {
    format!("grep -q {id} /var/lib/pacemaker/cib/cib.xml")
}

fn start_outdated(runner: &mut Runner) -> io::Result<()> {
    miss_change(runner, "later")?;
    let unconfirmed =
        runner.step("  forcing needs a confirmation", 1, "quorate cluster force-quorum");
    unconfirmed.fails().has(&["are powered off*02", "--yes"]).check();
    runner
        .step("  its plan has the forecast", 1, "quorate cluster force-quorum --plan")
        .has(&["Plan: force quorum", "The cluster will:", "start * on pacemaker01"])
        .eventually()
        .check();
    runner.step("  it is forced", 1, FORCE).has(&["this partition has quorum. If"]).check();
    runner.step("  it is the DC", 1, "crm_mon -1").has(&[HAS_DC]).eventually().check();
    start(runner, 2)?;
    runner.step("  the newer configuration still wins", 1, &is_saved("later")).eventually().check();
    runner.step("  both are online", 2, "crm_mon -1").has(&["Online:*01*02"]).eventually().check();
    fail_after_forcing(runner)
}

fn fail_after_forcing(runner: &mut Runner) -> io::Result<()> {
    let add = "crm configure primitive broken ocf:pacemaker:Dummy params state=/missing/state";
    must(&runner.lab, 1, add)?;
    runner.step("a resource cannot start", 1, &is_saved("broken")).eventually().check();
    miss_change(runner, "latest")?;
    runner
        .step("  the plan starts it", 1, "quorate cluster force-quorum --plan")
        .has(&["start broken on pacemaker01"])
        .eventually()
        .check();
    let forced = runner.step("  the command reports the failure", 1, FORCE).fails();
    forced.has(&["this partition has quorum. If", "The start of broken failed on"]).check();
    start(runner, 2)?;
    runner.step("  both are online", 2, "crm_mon -1").has(&["Online:*01*02"]).eventually().check();
    must(&runner.lab, 2, "crm --force configure delete broken && crm_resource --cleanup").map(drop)
}

/// Node 1 has our client, and node 2 has Debian's.
fn mixed(runner: &mut Runner, which: &str, witness: &[&str]) -> io::Result<()> {
    boot(runner, witness)?;
    (1..=2).try_for_each(|n| runner.lab.start_engine(n))?;
    start_members(runner)?;
    runner.await_port("the witness", WITNESS, 5403);
    let add = format!(
        "crm cluster init qdevice -y --qnetd-hostname {} --qdevice-tls off --qdevice-heuristics-mode off \
         --qdevice-tie-breaker highest",
        address(WITNESS)
    );
    runner.step(&format!("{which} is added without TLS"), 1, &add).check();
    runner
        .step("  it stays while the CIB is unknown", 1, "quorate cluster remove-witness")
        .fails()
        .has(&["cannot determine whether"])
        .check();
    must(&runner.lab, 2, "pkill -f '^quorate cluster member'")?;
    runner.lab.start(2, &["/run/lab/qdevice", "-f"], "/var/log/qdevice.log")?;
    let connected = "ss -Htnp state established dport = :5403";
    runner.step("  Debian's client connects", 2, connected).has(&["qdevice"]).eventually().check();
    cut(runner)?;
    votes(runner, "  the tie breaker gives it the vote", 2, &HAS_VOTE);
    votes(runner, "  our client has none", 1, &LACKS_VOTE);
    runner.lab.power_off(2)?;
    if witness.starts_with(&DAEMON) {
        runner
            .step("  the witness remembers Debian's client", WITNESS, "quorate witness status")
            .has(&["other nodes had the vote last", "the vote went last to: 2"])
            .eventually()
            .check();
        must(&runner.lab, WITNESS, "quorate witness forget two")?;
    }
    votes(runner, "  it gets the vote when the other node is dead", 1, &HAS_VOTE);
    Ok(())
}
