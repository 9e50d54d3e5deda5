//! Compares an imported cluster with Debian's keepalived.
//!
//! Two hosts run both at once, from the same configuration but with different addresses, so every
//! fault hits both. Each case is one VRRP instance. After each step, both must have every address on
//! the expected nodes, and must have run the same notify scripts.

use std::fmt::Write as _;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use fs_err as fs;
use rustix::fs::{CWD, FileType, Mode, makedev, mknodat};

use super::wait::DEADLINE;
use crate::acceptance::Runner;
use crate::acceptance::knet::KEY;

/// Programs that the hosts lack. Our packages depend on none of them but `killall`, which a check
/// below must not find.
const ABSENT: &[&str] = &["arping", "killall", "curl", "nc"];

#[derive(Clone, Copy)]
enum Side {
    Keepalived,
    Imported,
}

impl Side {
    const BOTH: [Side; 2] = [Side::Keepalived, Side::Imported];

    fn name(self) -> &'static str {
        match self {
            Side::Keepalived => "keepalived",
            Side::Imported => "imported",
        }
    }

    fn address(self, case: &str) -> String {
        let at = CASES.iter().position(|(name, _)| *name == case).unwrap_or(0);
        format!("192.168.100.{}/24", at + if matches!(self, Side::Imported) { 150 } else { 110 })
    }
}

/// The checks, and a sync group. `SIDE` stands for the side's name.
const DEFINITIONS: &str = "\
global_defs {\n script_user root\n}
vrrp_script web {\n script \"test -e /run/web&up\"\n interval 2\n timeout 15\n}
vrrp_script api {\n script \"test -e /run/api\"\n interval 3\n timeout 15\n fall 20\n weight -2\n}
vrrp_script own {\n script /run/only-on-1\n interval 2\n timeout 15\n}
vrrp_script absent {\n script \"killall -0 nginx\"\n interval 30\n}
vrrp_script stops {\n script /etc/keepalived/stops-SIDE.sh\n interval 3\n timeout 15\n weight 2\n}
track_file drain {\n file /run/drain-SIDE\n init_file 0\n weight 0\n}
track_file boost {\n file /run/boost\n}
vrrp_sync_group pair {\n group {\n sync\n }\n}
";

/// Each case's instance and its own lines. `NODE` stands for the node's number.
const CASES: &[(&str, &str)] = &[
    (
        "basic",
        "track_script {\n web\n absent\n}\nnotify \"/run/lab/notify SIDE-NODE\"\n\
         notify_master \"/run/lab/notify SIDE-NODE-own port-of-NODE\"",
    ),
    ("dead-on-return", "track_script {\n api\n}"),
    ("one-sided-check", "track_script {\n@pacemaker01 own\n}"),
    ("link", "track_interface {\n eth9\n}"),
    ("file", "track_file {\n drain\n}"),
    ("file-weight", "track_file {\n boost\n}"),
    ("nopreempt", "nopreempt\ntrack_script {\n web\n}"),
    ("sync", "track_script {\n web weight -50\n}"),
    ("stops-itself", "track_script {\n stops\n}"),
];

/// The two hosts have differently named cards.
const CARDS: [&str; 2] = ["eth0", "ens3"];

fn configuration(side: Side, n: usize) -> String {
    let mut text = DEFINITIONS.to_owned();
    for (at, (name, lines)) in CASES.iter().enumerate() {
        let _ = writeln!(
            text,
            "vrrp_instance {name} {{\n state BACKUP\n interface {}\n virtual_router_id {}\n \
             priority {}\n unicast_src_ip {}\n unicast_peer {{\n {}\n }}\n virtual_ipaddress {{\n \
             {}\n }}\n{lines}\n}}",
            CARDS[n - 1],
            at + 1,
            102 - n,
            lab::address(n),
            lab::address(3 - n),
            side.address(name),
        );
    }
    text.replace("SIDE", side.name()).replace("NODE", &n.to_string())
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    if !Path::new("/usr/sbin/keepalived").exists() {
        runner.score.skipped.push("keepalived needs Debian's package keepalived".into());
        return Ok(());
    }
    start(runner)?;
    expect(runner, "both start", "1", &[]);

    let faults = "rm '/run/web&up'; ip link set cable down; echo 1 | tee /run/drain-*";
    runner.lab.sh(1, faults)?;
    runner.lab.sh(2, "echo 5 >/run/boost")?;
    let moved = ["basic", "one-sided-check", "link", "file", "file-weight", "nopreempt"];
    let on_2 = moved.map(|case| (case, "2"));
    expect(runner, "node 1's service, link and file fail; node 2's file gains 5", "1", &on_2);

    runner.lab.sh(2, "rm '/run/web&up'")?;
    let nowhere = [&[("basic", ""), ("nopreempt", "")][..], &on_2[..]].concat();
    expect(runner, "node 2's service fails too", "1", &nowhere);

    runner.lab.sh(2, "touch '/run/web&up'")?;
    expect(runner, "node 2's service is back", "1", &on_2);

    runner.lab.sh(1, "touch '/run/web&up'; ip link set cable up; echo 0 | tee /run/drain-*")?;
    runner.lab.sh(2, "echo 0 >/run/boost")?;
    expect(runner, "all is well again", "1", &[("nopreempt", "2")]);

    runner.lab.power_off(1)?;
    expect(runner, "node 1's power is cut", "2", &[]);

    boot(runner, 1, "true")?;
    let stay = [("dead-on-return", "2"), ("nopreempt", "2")];
    expect(runner, "node 1 is back, but one of its services does not start", "1", &stay);
    expect_no_move(runner, "  node 1 never had that service's address", "dead-on-return");

    runner.lab.partition(&[2])?;
    expect(runner, "the network is cut", "12", &[]);

    fs::write(runner.lab.shared().join("moves-1"), "")?;
    runner.lab.heal()?;
    expect(runner, "the network is whole", "1", &stay[..1]);
    expect_no_move(runner, "  the master kept its address", "basic");

    runner.lab.sh(1, "touch /run/stop-keepalived")?;
    let address = Side::Keepalived.address("stops-itself");
    runner
        .step("a check stops keepalived, which moves the address", 2, "ip -o address")
        .has(&[&address])
        .eventually()
        .check();
    runner
        .step("  the report names that script at its top", 1, "sed '/^$/q' /run/lab/new/report.txt")
        .has(&["! *stops-imported.sh:2: this script seems to stop keepalived"])
        .lacks(&["not carried over", "could not be read"])
        .check();
    (1..=2).try_for_each(|n| runner.lab.power_off(n))
}

/// Imports the files, and starts both sides on both hosts.
fn start(runner: &mut Runner) -> io::Result<()> {
    let shared = runner.lab.shared();
    runner
        .lab
        .share("notify", "#!/bin/sh\nlog=$1; shift; echo \"$@\" >>\"/run/lab/calls-$log\"\n")?;
    for side in Side::BOTH {
        let name = side.name();
        let stops = "#!/bin/sh\ntest ! -e /run/stop-keepalived || kill $(cat /run/keepalived.pid)\nexit 0\n";
        runner.lab.share(&format!("stops-{name}.sh"), stops)?;
        for n in [1, 2] {
            fs::write(shared.join(format!("{name}-{n}.conf")), configuration(side, n))?;
        }
    }
    runner.lab.share("only-on-1", "#!/bin/sh\ntest -e '/run/web&up'\n")?;
    runner.lab.power_on(1)?;
    let import = "cd /run/lab && rm -rf new && quorate import --output new \
                  pacemaker01=imported-1.conf pacemaker02=imported-2.conf";
    runner.step("the files are imported", 1, import).check();
    // A longer token timeout, for busy test machines.
    let conf = fs::read_to_string(shared.join("new/corosync.conf"))?;
    let conf = conf.replace("token: 1590", "token: 3000");
    for n in [1, 2] {
        runner.lab.reset(n, &conf)?;
        let disk = runner.lab.host(n).disk();
        fs::write(disk.join("etc/corosync/authkey"), KEY)?;
        for folder in ["usr/bin", "usr/sbin"].map(|folder| disk.join(folder)) {
            fs::create_dir_all(&folder)?;
            for name in ABSENT {
                // A whiteout of overlayfs.
                let (kind, device) = (FileType::CharacterDevice, makedev(0, 0));
                mknodat(CWD, folder.join(name), kind, Mode::empty(), device)?;
            }
        }
    }
    for n in [1, 2] {
        boot(runner, n, "touch /run/api")?;
    }
    let lacks = format!("for name in {}; do ! command -v $name || exit; done", ABSENT.join(" "));
    runner.step("  the hosts lack optional programs", 1, &lacks).check();
    runner
        .step("  two nodes form a cluster", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 ]"])
        .eventually()
        .check();
    // The machine's load, which other tests cause, must not delay the actions.
    let load = "crm_attribute -n load-threshold -v 10000% && \
                crm configure load update /run/lab/new/cluster.crm";
    runner.step("  the result loads", 1, load).lacks(&["WARNING", "ERROR"]).check();
    Ok(())
}

/// Powers a host on, runs `prepare` there, and starts both sides.
fn boot(runner: &mut Runner, n: usize, prepare: &str) -> io::Result<()> {
    runner.lab.power_on(n)?;
    let own = match n {
        1 => "cp /run/lab/only-on-1 /run".to_owned(),
        _ => format!("ip link set eth0 down && ip link set eth0 name {} up", CARDS[1]),
    };
    let line = format!(
        "{own} && {prepare} && touch '/run/web&up' && echo 0 >/run/boost && \
         mkdir -p /etc/keepalived && cp /run/lab/stops-*.sh /etc/keepalived && \
         ip link add eth9 up type veth peer name cable && ip link set cable up && \
         : >/run/lab/moves-{n}"
    );
    let prepared = runner.lab.sh(n, &line)?;
    if !prepared.is_ok() {
        return Err(io::Error::other(format!("cannot prepare host {n}: {}", prepared.text)));
    }
    runner.lab.start(n, &["ip", "-o", "monitor", "address"], &format!("/run/lab/moves-{n}"))?;
    let conf = format!("/run/lab/keepalived-{n}.conf");
    let keepalived = ["keepalived", "--vrrp", "--dont-fork", "--log-console", "--use-file", &conf];
    runner.lab.start(n, &keepalived, "/var/log/keepalived.out")?;
    runner.lab.start_cluster(n)
}

/// Waits until both sides have each address on the `usual` nodes, or on those that `others` names
/// first for its case, and have called the same scripts since the last step.
fn expect(runner: &mut Runner, step: &str, usual: &str, others: &[(&str, &str)]) {
    let begun = Instant::now();
    let mut wrong = differences(runner, usual, others);
    while !wrong.is_empty() && begun.elapsed().as_secs() < DEADLINE {
        std::thread::sleep(Duration::from_millis(500));
        wrong = differences(runner, usual, others);
    }
    let step = format!("{step} ({:.0} s)", begun.elapsed().as_secs_f64());
    runner.verdict(&step, if wrong.is_empty() { Ok(()) } else { Err(wrong) });
    for (side, log) in Side::BOTH.into_iter().flat_map(|side| LOGS.map(|log| (side, log))) {
        let _ = fs::remove_file(runner.lab.shared().join(format!("calls-{}-{log}", side.name())));
    }
}

/// The logs of the notify scripts of each side.
const LOGS: [&str; 4] = ["1", "2", "1-own", "2-own"];

fn differences(runner: &Runner, usual: &str, others: &[(&str, &str)]) -> String {
    let mut wrong = String::new();
    // A host that is off has no address.
    let addresses = [1, 2].map(|n| runner.lab.sh(n, "ip -o address").map(|output| output.text));
    for (case, _) in CASES {
        let expected = others.iter().find(|(name, _)| name == case).map_or(usual, |(_, on)| on);
        for side in Side::BOTH {
            let has = |n: &usize| {
                addresses[n - 1].as_ref().is_ok_and(|it| it.contains(&side.address(case)))
            };
            let found: String = (1..=2).filter(has).map(|n| n.to_string()).collect();
            if found != expected {
                let _ = writeln!(wrong, "{case}, {}: on [{found}], not [{expected}]", side.name());
            }
        }
    }
    for log in LOGS {
        let [theirs, ours] = Side::BOTH.map(|side| {
            let file = runner.lab.shared().join(format!("calls-{}-{log}", side.name()));
            fs::read_to_string(file).unwrap_or_default()
        });
        if theirs != ours {
            let _ =
                writeln!(wrong, "scripts {log}: keepalived ran {theirs:?}, the cluster {ours:?}");
        }
    }
    wrong
}

/// Checks that node 1 has neither got nor lost a case's address, once the cluster is idle.
fn expect_no_move(runner: &mut Runner, step: &str, case: &str) {
    let [theirs, ours] = Side::BOTH.map(|side| side.address(case));
    let line = &format!("crm_resource --wait --timeout {DEADLINE}s && cat /run/lab/moves-1");
    runner.step(step, 1, line).lacks(&[&theirs, &ours]).check();
}
