//! The cluster on which the repair pages are followed: the service `web` with the unit `shop`, and
//! the fence device `power`. Stand-ins replace systemd and its commands.

use std::io;

use lab::{address, name};

use super::in_lab;
use crate::acceptance::fencing::serve_power_requests;
use crate::acceptance::wait::wait_for;
use crate::acceptance::{Runner, knet};

/// The path below `/usr`, and the text of each program.
const PROGRAMS: [(&str, &str); 8] = [
    ("local/bin/shop", include_str!("bin/shop")),
    ("bin/mailer", include_str!("bin/mailer")),
    ("sbin/fence_pdu", include_str!("bin/fence_pdu")),
    ("bin/systemctl", include_str!("bin/systemctl")),
    ("bin/journalctl", "#!/bin/sh\ncat /var/log/shop.journal\n"),
    ("bin/systemd-run", "#!/bin/sh\nexit 1\n"),
    // As in a cluster whose nodes have no ssh keys for each other.
    ("bin/ssh", "#!/bin/sh\nexit 255\n"),
    ("bin/apt-get", "#!/bin/sh\nexit 100\n"),
];

pub(super) const INSTALL_UNIT: &str = "mkdir -p /etc/systemd/system && \
    printf '[Service]\\nExecStart=/usr/local/bin/shop\\n' >/etc/systemd/system/shop.service";

/// Replaces all hosts. The first `nodes` of them form the cluster, and `web` runs on node 1.
pub(super) fn create(runner: &mut Runner, nodes: usize) -> io::Result<()> {
    runner.lab.share("switch", include_str!("../../../agents/switch"))?;
    for n in 1..=3 {
        runner.lab.reset(n, &corosync_conf(nodes))?;
        PROGRAMS.iter().try_for_each(|(path, text)| runner.lab.add_to_usr(n, path, text))?;
    }
    for n in 1..=nodes {
        boot(runner, n)?;
        fs_err::write(runner.lab.host(n).disk().join("etc/corosync/authkey"), knet::KEY)?;
        let line = format!(
            "chmod 400 /etc/corosync/authkey && {INSTALL_UNIT} && mkdir /etc/shop && \
             echo 'listen 80' >/etc/shop/shop.conf && touch /var/log/shop.journal && \
             systemctl start pacemaker"
        );
        run(runner, "a node is installed and started", n, &line);
    }
    await_status(runner, &format!("Nodes: {nodes} online"));
    run(runner, "fencing and the service are configured", 1, &configuration(nodes));
    place_web(runner, 1);
    Ok(())
}

fn corosync_conf(nodes: usize) -> String {
    let node =
        |n| format!("node {{\nring0_addr: {}\nname: {}\nnodeid: {n}\n}}\n", address(n), name(n));
    format!(
        "totem {{\nversion: 2\ncluster_name: demo\ntoken: 3000\ntoken_coefficient: 0\n\
         crypto_cipher: aes256\ncrypto_hash: sha256\n}}\nnodelist {{\n{}}}\n\
         quorum {{\nprovider: corosync_votequorum\n{}}}\nlogging {{\nto_stderr: yes\n}}\n",
        String::from_iter((1..=nodes).map(node)),
        if nodes == 2 { "two_node: 1\n" } else { "" }
    )
}

/// The preferences decide where `web` goes, so that a page can name that node. The hints are
/// silenced because the stand-in for systemd enables no unit at boot.
fn configuration(nodes: usize) -> String {
    let all = Vec::from_iter((1..=nodes).map(name)).join(" ");
    format!(
        "crm configure primitive power stonith:fence_pdu params pcmk_host_list='{all}' \
             pcmk_delay_max=1 op monitor interval=60s && \
         crm configure property stonith-enabled=true dc-deadtime=2s && \
         for node in {all}; do \
             crm_attribute --set-name quorate-silenced --name not_prepared:$node --update lab; \
         done && \
         quorate service add web --unit shop --files /etc/shop --yes \
             --ready-command '/usr/local/bin/shop --test' && \
         crm configure location power-home power 100: node1 && \
         crm configure location first web 20: node1 && crm configure location second web 10: node2"
    )
}

/// Powers a host on, without starting the cluster there.
pub(super) fn boot(runner: &mut Runner, n: usize) -> io::Result<()> {
    runner.lab.power_on(n)?;
    runner.lab.start(n, &["quorate-dev", "lab-systemd"], "/var/log/lab-systemd.out")?;
    let line = "mkdir -p /run/systemd/system && test -S /run/dbus/system_bus_socket";
    runner.step("  a host has booted", n, line).eventually().check();
    Ok(())
}

/// Boots a node that is off, and waits until all `nodes` are online.
pub(super) fn bring_back(runner: &mut Runner, n: usize, nodes: usize) -> io::Result<()> {
    boot(runner, n)?;
    run(runner, "the cluster is started there", n, "systemctl start pacemaker");
    await_status(runner, &format!("Nodes: {nodes} online"));
    await_idle(runner);
    Ok(())
}

/// Runs a command that causes a fault, or that stands for work by hand. It may use the node names of
/// the pages.
pub(super) fn run(runner: &mut Runner, what: &str, host: usize, line: &str) {
    runner.step(&format!("  {what}"), host, &in_lab(line)).check();
}

/// Waits until `quorate status` on node 1 contains `text`. Fence requests are served meanwhile.
pub(super) fn await_status(runner: &mut Runner, text: &str) {
    let mut last = String::new();
    let shown = wait_for(|| {
        let output = serve_power_requests(runner).and_then(|_| runner.lab.sh(1, "quorate status"));
        last = output.map_or_else(|error| error.to_string(), |it| it.text);
        last.contains(&in_lab(text))
    });
    runner.verdict(&format!("  the status says: {text}"), shown.map(drop).ok_or(last));
}

pub(super) fn await_idle(runner: &mut Runner) {
    run(runner, "the cluster is idle", 1, "crm_resource --wait");
}

pub(super) fn place_web(runner: &mut Runner, n: usize) {
    await_idle(runner);
    run(runner, "web is placed", 1, &format!("quorate service move web node{n} --yes"));
}
