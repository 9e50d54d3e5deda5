//! Tests the crm shell's levels `cluster` and `corosync`: services, commands and files on all
//! nodes.

use std::io;

use super::report::{PATH, ssh};
use super::{MODERN_CONF, Runner};

/// A mock `systemctl` that starts and stops the cluster's daemons, since lab hosts have no systemd.
const SYSTEMCTL: &str = r#"#!/bin/sh
verb=$1; shift
running() { pidof "$1" >/dev/null; }
daemon() { case $1 in pacemaker.service) echo pacemakerd;; *) echo "${1%.service}";; esac; }
launch() { running "$1" || setsid "$1" -f >>"/var/log/$1.out" 2>&1 </dev/null & }
end() { while running "$1"; do kill $(pidof "$1") 2>/dev/null; sleep 0.2; done; }
for unit; do case $unit in --*) continue;; esac
  name=$(daemon "$unit"); boot=/run/lab/enabled-$name
  case $verb in
  start) launch corosync; launch "$name";;
  stop) [ "$name" = corosync ] && end pacemakerd; end "$name";;
  enable) touch "$boot";;
  disable) rm -f "$boot";;
  is-enabled) [ -e "$boot" ] || exit 1;;
  is-active) running "$name" || exit 3;;
  show) [ -e "$boot" ] && echo UnitFileState=enabled || echo UnitFileState=disabled
    running "$name" && echo ActiveState=active || echo ActiveState=inactive;;
  *) echo "no such command: $verb" >&2; exit 1;;
  esac
done
"#;

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    for n in 1..=3 {
        runner.lab.reset(n, MODERN_CONF)?;
    }
    runner.start_all()?;
    for n in 1..=3 {
        let line = format!(
            "mkdir -p /run/lab/bin && cat >/run/lab/bin/systemctl <<'END'\n{SYSTEMCTL}END\n\
             chmod 755 /run/lab/bin/systemctl"
        );
        runner.step("a stand-in for systemctl is installed", n, &line).check();
    }
    ssh(runner)?;
    services(runner);
    files(runner);
    configuration(runner);
    Ok(())
}

/// A `crm` command line that uses the lab's substitutes for `ssh`, `scp` and `systemctl`.
fn crm(words: &str) -> String {
    format!("{PATH} crm {words}")
}

fn services(runner: &mut Runner) {
    runner
        .step("crm cluster status", 1, &crm("cluster status"))
        .has(&["Name: modern", "corosync *disabled/active", "nodeid: *3:*connected"])
        .check();
    runner
        .step("crm cluster enable --all", 1, &crm("cluster enable --now --all"))
        .has(&["INFO: Cluster services enabled on pacemaker03", "already started on pacemaker03"])
        .check();
    runner
        .step("  the service is enabled on that node", 3, "ls /run/lab/enabled-pacemakerd")
        .check();
    runner
        .step("crm cluster stop NODE", 1, &crm("cluster stop pacemaker03"))
        .has(&["INFO: Cluster services stopped on pacemaker03"])
        .check();
    runner
        .step("  the other nodes report it as offline", 1, "crm_mon -1")
        .has(&["OFFLINE: [ pacemaker03 ]"])
        .eventually()
        .check();
    runner
        .step("crm cluster stop --all, from the stopped node", 3, &crm("cluster stop --all"))
        .has(&[
            "INFO: Cluster services already stopped on pacemaker03",
            "INFO: Cluster services stopped on pacemaker01",
            "INFO: Cluster services stopped on pacemaker02",
        ])
        .check();
    runner.step("  no daemon is left", 1, "! pidof corosync pacemakerd pacemaker-based").check();
    runner
        .step("crm cluster wait_for_startup times out", 1, &crm("cluster wait_for_startup 1"))
        .has(&["was not online within 1 s"])
        .fails()
        .check();
    runner
        .step("crm corosync status without an engine", 1, &crm("corosync status"))
        .has(&["corosync.service is not running!"])
        .fails()
        .check();
    let line = format!("{} && {}", crm("cluster start --all"), crm("cluster wait_for_startup"));
    runner
        .step("crm cluster start --all, and wait", 1, &line)
        .has(&["INFO: Cluster services started on pacemaker03", "Node List:"])
        .check();
    runner
        .step("  all nodes are online again", 1, "crm_mon -1")
        .has(&["Online: [ pacemaker01 pacemaker02 pacemaker03 ]"])
        .eventually()
        .check();
    runner
        .step("an unknown node is rejected", 1, &crm("cluster start nosuch"))
        .has(&["ERROR: cluster.start: Node \"nosuch\" is not a cluster node"])
        .fails()
        .check();
    runner
        .step("init refuses a host that is already a node", 1, &crm("cluster init -y"))
        .has(&["this host is already in use", "ERROR: cluster.init: nothing was changed"])
        .fails()
        .check();
}

fn files(runner: &mut Runner) {
    runner
        .step("crm cluster run", 1, &crm("cluster run 'uname -n; id -u'"))
        .has(&["INFO: [pacemaker02]", "pacemaker03"])
        .lacks(&["ERROR"])
        .check();
    let line = format!("echo one >/etc/motd && {}", crm("cluster copy /etc/motd"));
    runner
        .step("crm cluster copy", 1, &line)
        .has(&["INFO: pacemaker02", "INFO: pacemaker03"])
        .check();
    runner.step("  the other node has the file", 3, "grep -x one /etc/motd").check();
    runner.step("  the local file is changed", 1, "echo two >/etc/motd").check();
    runner
        .step("crm cluster diff", 1, &crm("cluster diff /etc/motd"))
        .has(&["--- pacemaker02", "+++ pacemaker01", "-one", "+two"])
        .check();
    let folder = "/tmp/scripts/greet";
    let script = "shortdesc: Greets\\nparameters: [{name: word, required: true}]\\nactions:\\n\
                  - copy: page\\n  to: /etc/motd\\n  template: true\\n- call: cat /etc/motd\\n";
    let line = format!(
        "mkdir -p {folder} && printf 'we say {{{{word}}}}\\n' >{folder}/page && \
         printf '{script}' >{folder}/main.yml && {}",
        crm("--scriptdir=/tmp/scripts script run greet word=hello")
    );
    runner
        .step("crm script run", 1, &line)
        .has(&["INFO: Install file on nodes", "INFO: Run shell command"])
        .lacks(&["ERROR"])
        .check();
    runner.step("  the script ran on all nodes", 3, "grep -x 'we say hello' /etc/motd").check();
}

fn configuration(runner: &mut Runner) {
    let conf = "/etc/corosync/corosync.conf";
    runner
        .step("an invalid value is rejected", 1, &crm("corosync set totem.token soon"))
        .has(&["was not changed*totem.token*expected to be integer"])
        .fails()
        .check();
    let line = format!("chmod 640 {conf} && {}", crm("corosync set totem.token 3500"));
    runner.step("crm corosync set", 1, &line).check();
    runner
        .step("  the rest of the file is unchanged", 1, &format!("stat -c %a {conf}; cat {conf}"))
        .has(&["640", "    token: 3500", "        ring0_addr: 192.168.100.12"])
        .check();
    let line = format!("{} && {}", crm("corosync push"), crm("corosync reload"));
    runner.step("crm corosync push and reload", 1, &line).has(&["INFO: pacemaker02"]).check();
    runner
        .step("  another node's engine uses the new value", 3, "corosync-cmapctl totem.token")
        .has(&["= 3500"])
        .eventually()
        .check();
    runner.step("crm corosync diff", 2, &crm("corosync diff")).lacks(&["+++"]).check();
    let add = "corosync add-node 192.168.100.13 pacemaker04";
    let line =
        format!("{} && {} && {}", crm(add), crm(add), crm("corosync get nodelist.node.nodeid"));
    runner
        .step("crm corosync add-node, twice", 1, &line)
        .has(&["WARNING: 192.168.100.13 already in corosync.conf", "4"])
        .check();
    runner.step("crm corosync pull", 1, &crm("corosync pull pacemaker02")).check();
    runner
        .step("  the previous file is restored", 1, &format!("grep -c 192.168.100.13 {conf}"))
        .has(&["0"])
        .fails()
        .check();
}
