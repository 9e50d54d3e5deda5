//! A crash of an unmodified agent's process is recovered without the monitor's interval, which is
//! longer than any wait. An administrator's work on the host runs no monitor.

use std::io;

use super::{DAEMON, REMOTE_HOST, hosts_with_a_key, start_remoted, two_nodes};
use crate::acceptance::Runner;

const SLEEPS: &str = "ocf:heartbeat:anything params binfile=/bin/sleep cmdline_options=9999";
/// After SIGUSR1, it continues in a new process.
const FORKS: &str = r#"#!/bin/sh
trap '"$0" & echo $! >/run/forks.pid; exit' USR1
touch /run/ready.$$
sleep 9999 & wait
"#;

pub(crate) fn run(runner: &mut Runner) -> io::Result<()> {
    (1..=3).try_for_each(|n| runner.lab.reset(n, &two_nodes()))?;
    runner.lab.add_to_usr(1, "bin/forks", FORKS)?;
    hosts_with_a_key(runner)?;
    (1..=2).try_for_each(|n| runner.lab.start_cluster(n))?;
    start_remoted(runner, &[DAEMON])?;
    let step = runner.step("two nodes form a cluster", 1, "crm_mon -1");
    step.has(&["Online: [ pacemaker01 pacemaker02 ]"]).eventually().check();
    configure(runner);

    recovers(runner, "the process of a pid file", 1, "named", &kill("named"));
    recovers(runner, "a process that the start left", 1, "left", &kill("quorate-Web-left"));
    recovers(runner, "a process that was found running", 1, "found", &kill("quorate-Web-found"));
    recovers(runner, "a process on a remote node", REMOTE_HOST, "away", &kill("anything_away"));

    let line = "old=$(cat /run/forks.pid) && \
                until [ -e /run/ready.$old ]; do sleep 0.1; done && kill -USR1 $old && sleep 3 && \
                [ $old != $(cat /run/forks.pid) ] && cibadmin -Q -o status";
    let step = runner.step("a new main process is not a failure", 1, line);
    step.lacks(&["fail-count-forks"]).check();
    recovers(runner, "that new process", 1, "forks", &kill("forks"));
    work_by_hand(runner);
    Ok(())
}

fn kill(name: &str) -> String {
    format!("kill -KILL $(cat /run/{name}.pid)")
}

fn work_by_hand(runner: &mut Runner) {
    let line = "crm_resource -r away -m -p is-managed -v false && crm_resource --wait";
    runner.step("the resource on the remote node is unmanaged", 1, line).check();
    runner.step("  its process is killed", REMOTE_HOST, &kill("anything_away")).check();
    let line = format!(
        "{} && umount /run/data && ip address flush dev here && ip link set here down && \
         sleep 3 && ip link set here up && mount -t tmpfs data /run/data",
        kill("blocks")
    );
    let what = "a process with on-fail=block, a mount, an address and a link are lost";
    runner.step(what, 1, &line).check();
    let line = "grep 'keeps its interval' /var/log/pacemaker/pacemaker.log";
    let step = runner.step("  the log has the reason", 1, line);
    step.has(&["blocks may have ended*would block"]).eventually().check();
    let step = runner.step("  no monitor has run", 1, "crm_mon -1f");
    step.lacks(&["data: migration", "ip: migration", "blocks: migration", "fail-count=2"]).check();
}

fn configure(runner: &mut Runner) {
    let line = "ip link add here type veth peer name there && ip link set here up && \
                ip link set there up && ip address add 10.98.0.1/24 dev here && \
                mkdir /run/data && OCF_RESOURCE_INSTANCE=found \
                OCF_RESKEY_port=8082 /usr/lib/ocf/resource.d/quorate/Web start";
    runner.step("a link is added, and a service is started by hand", 1, line).check();
    let mut lines = "'property stonith-enabled=false symmetric-cluster=false'".to_owned();
    for (id, definition) in [
        ("far", "ocf:pacemaker:remote params server=192.168.100.12"),
        ("away", SLEEPS),
        ("named", &format!("{SLEEPS} pidfile=/run/named.pid")),
        ("forks", "ocf:heartbeat:anything params binfile=/usr/bin/forks pidfile=/run/forks.pid"),
        ("blocks", &format!("{SLEEPS} pidfile=/run/blocks.pid")),
        ("left", "ocf:quorate:Web params port=8081"),
        ("found", "ocf:quorate:Web params port=8082"),
        ("ip", "ocf:heartbeat:IPaddr2 params ip=10.98.0.100 cidr_netmask=24"),
        ("data", "ocf:heartbeat:Filesystem params device=data directory=/run/data/ fstype=tmpfs"),
    ] {
        let node = if id == "away" { "far" } else { "pacemaker01" };
        let on_fail = if id == "blocks" { "block" } else { "restart" };
        lines += &format!(
            " 'primitive {id} {definition} op monitor interval=1h on-fail={on_fail}' \
             'location {id}-home {id} resource-discovery=exclusive inf: {node}'"
        );
    }
    let line = format!(
        "printf '%s\\n' {lines} 'op_defaults timeout=120s' | crm -F configure load update - && \
         crm_resource --wait && crm_mon -1r"
    );
    let step = runner.step("resources with hourly monitors start", 1, &line);
    step.lacks(&["Stopped", "Failed"]).check();
}

fn recovers(runner: &mut Runner, what: &str, host: usize, id: &str, fault: &str) {
    runner.step(&format!("{what} is lost"), host, fault).check();
    let line =
        format!("crm_mon -1f | grep ' {id}: .*fail-count=1' && crm_resource --wait && crm_mon -1r");
    runner.step("  it is recovered", 1, &line).lacks(&["Stopped", "FAILED"]).eventually().check();
}
