//! Three hosts with Corosync and Pacemaker, ours or Debian's. Both get the same files and commands.

use std::io;

use lab::{Lab, address, fence, name};

use super::Fault;
use super::hosts::{Hosts, NGINX_CONF, PID_FILE};
use crate::gray::must;

pub(super) const SETTINGS: &str = "Quorate and Debian: token 10 s, ocf:heartbeat:IPaddr2, a monitor \
    every 20 s (every second where nginx is killed during another start), a fence device that \
    answers at once. The fault hits a host that is not the DC.";

pub(super) const KILL: &str = "kill -KILL $(cat /run/corosync.pid)";
pub(super) const MOVE: &str = "crm_resource --move --resource shop";

pub(super) const ADDRESS_AGENT: &str = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2";
const AGENTS: [(&str, &str); 2] = [
    ("/usr/lib/ocf/resource.d/lab/Nginx", include_str!("../../../agents/Nginx")),
    ("/usr/lib/ocf/resource.d/lab/Timed", include_str!("../../../agents/Timed")),
];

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

pub(super) fn boot(lab: &mut Lab, hosts: Hosts) -> io::Result<()> {
    hosts.boot(lab, &conf(hosts), &AGENTS)?;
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
    let device = primitive("power", &agent, &[("pcmk_host_list", &names)], "");
    add(lab, hosts, ("power", &device), hosts.first())?;
    must(lab, hosts.first(), "crm_attribute --name stonith-enabled --update true")?;
    wait_for_idle(lab, hosts)
}

/// Starts the service on a host that is neither the DC nor the first.
pub(super) fn start(lab: &Lab, hosts: Hosts, fault: Fault) -> io::Result<()> {
    let last = hosts.all().end - 1;
    let is_last_dc = must(lab, hosts.first(), "crmadmin -D")?.contains(&name(last));
    let seconds = fault.monitor_interval().as_secs();
    let monitor = |id| format!("<op id='{id}-monitor' name='monitor' interval='{seconds}s'/>");
    let ip = [("ip", &*hosts.address().to_string()), ("cidr_netmask", "24")];
    let files = [("configfile", NGINX_CONF), ("pidfile", PID_FILE)];
    let group = format!(
        "<group id='shop'>{}{}</group>",
        primitive("ip", "class='ocf' provider='heartbeat' type='IPaddr2'", &ip, &monitor("ip")),
        primitive("nginx", "class='ocf' provider='lab' type='Nginx'", &files, &monitor("nginx"))
    );
    add(lab, hosts, ("shop", &group), if is_last_dc { last - 1 } else { last })
}

/// Begins the unrelated start on the first host.
pub(super) fn begin_slow_start(lab: &Lab, hosts: Hosts) -> io::Result<()> {
    wait_for_idle(lab, hosts)?;
    let start = "<op id='slow-start' name='start' interval='0' timeout='120s'/>";
    let slow =
        primitive("slow", "class='ocf' provider='lab' type='Timed'", &[("delay", "60")], start);
    add(lab, hosts, ("slow", &slow), hosts.first())?;
    hosts.wait_for(lab, "test -e /run/timed-slow")
}

fn wait_for_idle(lab: &Lab, hosts: Hosts) -> io::Result<()> {
    must(lab, hosts.first(), "crm_resource --wait --timeout 120s").map(drop)
}

fn primitive(id: &str, agent: &str, parameters: &[(&str, &str)], operations: &str) -> String {
    let pair = |(key, value): &(&str, &str)| {
        format!("<nvpair id='{id}-{key}' name='{key}' value='{value}'/>")
    };
    format!(
        "<primitive id='{id}' {agent}><instance_attributes id='{id}-parameters'>{}\
         </instance_attributes><operations>{operations}</operations></primitive>",
        parameters.iter().map(pair).collect::<String>()
    )
}

/// Adds a resource that prefers the host `home`.
fn add(lab: &Lab, hosts: Hosts, (id, resource): (&str, &str), home: usize) -> io::Result<()> {
    let line = format!(
        "cibadmin --modify --allow-create --scope configuration --xml-text \"<configuration>\
         <resources>{resource}</resources><constraints>\
         <rsc_location id='{id}-home' rsc='{id}' node='{}' score='100'/></constraints>\
         </configuration>\"",
        name(home)
    );
    must(lab, hosts.first(), &line).map(drop)
}
