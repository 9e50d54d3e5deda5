//! Unmodified agents recover without their monitors' intervals, which are longer than any wait.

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

    let kill = |name: &str| format!("kill -KILL $(cat /run/{name}.pid)");
    recovers(runner, "the process of a pid file", 1, "named", &kill("named"));
    recovers(runner, "a process that the start left", 1, "left", &kill("quorate-Web-left"));
    recovers(runner, "a process that was found running", 1, "found", &kill("quorate-Web-found"));
    recovers(runner, "a process on a remote node", REMOTE_HOST, "away", &kill("anything_away"));
    recovers(runner, "an address", 1, "ip", "ip address del 192.168.100.80/16 dev eth0");

    let line = "mount -o remount,size=2m /run/data && old=$(cat /run/forks.pid) && \
                until [ -e /run/ready.$old ]; do sleep 0.1; done && kill -USR1 $old && sleep 3 && \
                [ $old != $(cat /run/forks.pid) ] && cibadmin -Q -o status";
    let step = runner.step("a remount and a new main process are not failures", 1, line);
    step.lacks(&["fail-count-data", "fail-count-forks"]).check();
    recovers(runner, "that new process", 1, "forks", &kill("forks"));
    recovers(runner, "a mount", 1, "data", "umount /run/data");

    runner.step("a link goes down", 1, "ip link set there down").check();
    let step = runner.step("  its attribute follows", 1, "attrd_updater -Q -n ethmonitor-here");
    step.has(&["value=\"0\""]).eventually().check();
    Ok(())
}

fn configure(runner: &mut Runner) {
    let line = "ip link add here type veth peer name there && ip link set here up && \
                ip link set there up && mkdir /run/data && OCF_RESOURCE_INSTANCE=found \
                OCF_RESKEY_port=8082 /usr/lib/ocf/resource.d/quorate/Web start";
    runner.step("a link is added, and a service is started by hand", 1, line).check();
    let mut lines = "'property stonith-enabled=false symmetric-cluster=false'".to_owned();
    for (id, definition) in [
        ("far", "ocf:pacemaker:remote params server=192.168.100.12"),
        ("away", SLEEPS),
        ("named", &format!("{SLEEPS} pidfile=/run/named.pid")),
        ("forks", "ocf:heartbeat:anything params binfile=/usr/bin/forks pidfile=/run/forks.pid"),
        ("left", "ocf:quorate:Web params port=8081"),
        ("found", "ocf:quorate:Web params port=8082"),
        ("ip", "ocf:heartbeat:IPaddr2 params ip=192.168.100.80 nic=eth0 cidr_netmask=16"),
        ("data", "ocf:heartbeat:Filesystem params device=data directory=/run/data/ fstype=tmpfs"),
        (
            "link",
            "ocf:heartbeat:ethmonitor params interface=here link_status_only=true repeat_count=1",
        ),
    ] {
        let node = if id == "away" { "far" } else { "pacemaker01" };
        lines += &format!(
            " 'primitive {id} {definition} op monitor interval=1h' \
             'location {id}-home {id} resource-discovery=exclusive inf: {node}'"
        );
    }
    let line = format!(
        "printf '%s\\n' {lines} 'op_defaults timeout=120s' | crm -F configure load update - && \
         crm_resource --wait && crm_mon -1rA"
    );
    let step = runner.step("resources with hourly monitors start", 1, &line);
    step.has(&["ethmonitor-here*: 1"]).lacks(&["Stopped", "Failed"]).check();
}

fn recovers(runner: &mut Runner, what: &str, host: usize, id: &str, fault: &str) {
    runner.step(&format!("{what} is lost"), host, fault).check();
    let line =
        format!("crm_mon -1f | grep ' {id}: .*fail-count=1' && crm_resource --wait && crm_mon -1r");
    runner.step("  it is recovered", 1, &line).lacks(&["Stopped", "FAILED"]).eventually().check();
}
