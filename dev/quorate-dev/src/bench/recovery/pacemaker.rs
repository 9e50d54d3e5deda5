//! Three hosts with Corosync and Pacemaker, ours or Debian's. Both get the same files and commands.

use std::io;

use lab::{Lab, address, fence, name};

use super::Fault;
use super::hosts::{Hosts, PID_FILE, RECORD};
use crate::bench::first_missing;
use crate::gray::must;

pub(super) const SETTINGS: &str = "Quorate and Debian: token 10 s, a monitor every 20 s (every \
    second where the service fails during another start), a fence device that answers at once. The \
    fault comes 3 s after the start, on a host that is not the DC.";

pub(super) const KILL: &str = "kill -KILL $(cat /run/corosync.pid)";
pub(super) const MOVE: &str = "crm_resource --move --resource shop";
pub(super) const BREAK: &str = "rm /run/timed-shop";

const TIMED: (&str, &str) =
    ("/usr/lib/ocf/resource.d/lab/Timed", include_str!("../../../agents/Timed"));
/// An unmodified agent runs the process that is killed.
const ANYTHING: &str = "/usr/lib/ocf/resource.d/heartbeat/anything";
const SHOP: &str = "/usr/bin/shop";

/// `dc-deadtime` only shortens the boot. Load throttling is off, because the hosts share a machine.
const FIRST_CIB: &str = "<cib validate-with='pacemaker-3.0' admin_epoch='0' epoch='1' \
    num_updates='0'><configuration><crm_config><cluster_property_set id='cib-bootstrap-options'>\
    <nvpair id='deadtime' name='dc-deadtime' value='3s'/>\
    <nvpair id='load' name='load-threshold' value='10000%'/>\
    <nvpair id='fencing' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
    <nodes/><resources/><constraints/></configuration><status/></cib>";

fn conf(hosts: Hosts) -> String {
    let node = |n: usize| {
        format!(" node {{\n  ring0_addr: {}\n  name: {}\n  nodeid: {n}\n }}\n", address(n), name(n))
    };
    format!(
        "totem {{\n version: 2\n cluster_name: recovery\n token: 10000\n crypto_cipher: aes256\n \
         crypto_hash: sha256\n}}\nnodelist {{\n{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n\
         logging {{\n to_stderr: yes\n to_syslog: no\n timestamp: hires\n}}\n",
        hosts.all().map(node).collect::<String>()
    )
}

pub(super) fn boot(lab: &mut Lab, hosts: Hosts, fault: Fault) -> io::Result<()> {
    if let Some(path) = first_missing(&[ANYTHING]).filter(|_| fault == Fault::Process) {
        return Err(io::Error::other(format!("{path} is missing. Install resource-agents")));
    }
    let shop = format!("#!/bin/sh\n{RECORD}\nexec sleep 1000\n");
    hosts.boot(lab, &conf(hosts), &[TIMED, (SHOP, &shop)])?;
    let files = format!(
        "umask 077 && seq 100 >/etc/corosync/authkey && cd /var/lib/pacemaker && mkdir -p cib && \
         echo \"{FIRST_CIB}\" >cib/cib.xml && chown -R hacluster:haclient cib"
    );
    hosts.all().try_for_each(|n| must(lab, n, &files).map(drop))?;
    hosts.all().try_for_each(|n| lab.start_cluster(n))
}

/// Waits for all nodes, and turns fencing on.
pub(super) fn settle(lab: &Lab, hosts: Hosts) -> io::Result<()> {
    let names = Vec::from_iter(hosts.all().map(name)).join(" ");
    hosts.wait_for(lab, &format!("crm_mon -1 | grep -qF 'Online: [ {names} ]'"))?;
    let agent = format!("class='stonith' type='{}'", fence::AGENT);
    add(lab, hosts, "power", &agent, &[("pcmk_host_list", &names)], "", hosts.first)?;
    must(lab, hosts.first, "crm_attribute --name stonith-enabled --update true")?;
    wait_for_idle(lab, hosts)
}

/// Starts the service on a host that is neither the DC nor the first. That one begins the unrelated
/// start, if the fault has one.
pub(super) fn start(lab: &Lab, hosts: Hosts, fault: Fault) -> io::Result<()> {
    let last = hosts.all().end - 1;
    let is_last_dc = must(lab, hosts.first, "crmadmin -D")?.contains(&name(last));
    let home = if is_last_dc { last - 1 } else { last };
    let timed = "class='ocf' provider='lab' type='Timed'";
    let seconds = if fault == Fault::Busy { 1 } else { 20 };
    let monitor = format!("<op id='shop-monitor' name='monitor' interval='{seconds}s'/>");
    if fault == Fault::Process {
        let agent = "class='ocf' provider='heartbeat' type='anything'";
        add(
            lab,
            hosts,
            "shop",
            agent,
            &[("binfile", SHOP), ("pidfile", PID_FILE)],
            &monitor,
            home,
        )?;
    } else {
        add(lab, hosts, "shop", timed, &[("command", RECORD)], &monitor, home)?;
    }
    hosts.wait_for_start(lab)?;
    if fault.is_busy() {
        wait_for_idle(lab, hosts)?;
        let start = "<op id='slow-start' name='start' interval='0' timeout='120s'/>";
        add(lab, hosts, "slow", timed, &[("delay", "60")], start, hosts.first)?;
        hosts.wait_for(lab, "test -e /run/timed-slow")?;
    }
    Ok(())
}

fn wait_for_idle(lab: &Lab, hosts: Hosts) -> io::Result<()> {
    must(lab, hosts.first, "crm_resource --wait --timeout 120s").map(drop)
}

/// Adds a resource that prefers the host `home`.
fn add(
    lab: &Lab,
    hosts: Hosts,
    id: &str,
    agent: &str,
    parameters: &[(&str, &str)],
    operations: &str,
    home: usize,
) -> io::Result<()> {
    let pair = |(key, value): &(&str, &str)| {
        format!("<nvpair id='{id}-{key}' name='{key}' value='{value}'/>")
    };
    let line = format!(
        "cibadmin --modify --allow-create --scope configuration --xml-text \"<configuration>\
         <resources><primitive id='{id}' {agent}><instance_attributes id='{id}-parameters'>{}\
         </instance_attributes><operations>{operations}</operations></primitive></resources>\
         <constraints><rsc_location id='{id}-home' rsc='{id}' node='{}' score='100'/></constraints>\
         </configuration>\"",
        parameters.iter().map(pair).collect::<String>(),
        name(home)
    );
    must(lab, hosts.first, &line).map(drop)
}
