//! Builds the cluster of a plan, and has the administrator's commands for it.

use std::io;

use lab::{Lab, address, name};

use super::cluster::Cluster;
use super::plan::{Change, Layout, Plan, SERVICES, Step, TOKEN};
use crate::acceptance::wait::{DEADLINE, listens, wait_for};
use crate::gray::must;

const AGENT: &str = include_str!("../../../agents/Process");
const UNIT: &str = include_str!("../../../agents/unit");

pub(super) fn conf(plan: &Plan) -> String {
    let node = |n| {
        format!(" node {{\n  ring0_addr: {}\n  name: {}\n  nodeid: {n}\n }}\n", address(n), name(n))
    };
    format!(
        "totem {{\n version: 2\n cluster_name: random\n token: {}\n token_coefficient: 0\n \
         crypto_cipher: aes256\n crypto_hash: sha256\n exclude_sick_nodes: {}\n}}\n\
         nodelist {{\n{}}}\nquorum {{\n provider: corosync_votequorum\n{}}}\n\
         logging {{\n to_stderr: yes\n to_syslog: no\n timestamp: hires\n}}\n",
        TOKEN.as_millis(),
        if plan.excludes_sick_nodes { "yes" } else { "no" },
        plan.layout.nodes().into_iter().map(node).collect::<String>(),
        if plan.layout.size() == 2 { " two_node: 1\n" } else { "" },
    )
}

/// Boots the hosts, and waits until the services run.
pub(super) fn start(cluster: &mut Cluster, plan: &Plan) -> io::Result<()> {
    super::cluster::clear(cluster.lab)?;
    cluster.lab.share("unit", UNIT)?;
    for host in 1..=plan.layout.hosts() {
        cluster.lab.add_to_usr(host, "lib/ocf/resource.d/lab/Process", AGENT)?;
        cluster.apply(&Step::Boot(host))?;
    }
    let lab = &*cluster.lab;
    await_success(lab, 1, &all_are_online(plan.layout))?;
    if let Some(witness) = plan.layout.witness() {
        add_witness(lab, plan.layout, witness)?;
    }
    let wait = format!("timeout {DEADLINE} crm_resource --wait");
    for node in &plan.standby {
        must(lab, 1, &command(Change::Standby(*node)))?;
    }
    must(
        lab,
        1,
        &format!("echo '{}' | crm configure load update - && {wait}", configuration(plan)),
    )?;
    if plan.is_in_maintenance {
        must(lab, 1, &format!("crm_attribute -n maintenance-mode -v true && {wait}"))?;
    }
    Ok(())
}

fn add_witness(lab: &Lab, layout: Layout, witness: usize) -> io::Result<()> {
    let members = r"corosync-cpgtool | sed -n '/^quorate-setup/,/^\S/p' | grep -c 192.168";
    await_success(lab, 1, &format!("[ $({members}) = {} ]", layout.size()))?;
    await_success(lab, witness, &listens(5403))?;
    let code = must(lab, witness, "quorate witness code -q")?;
    let options = if matches!(layout, Layout::Lms(_)) { "--algorithm lms" } else { "" };
    let line =
        format!("quorate cluster add-witness {} {} {options}", address(witness), code.trim());
    must(lab, 1, &line).map(drop)
}

fn await_success(lab: &Lab, host: usize, line: &str) -> io::Result<()> {
    wait_for(|| must(lab, host, line).is_ok())
        .map(drop)
        .ok_or_else(|| io::Error::other(format!("`{line}` did not succeed on {}", name(host))))
}

/// A service stays where it is, and a start that a fault has interrupted is tried again.
fn configuration(plan: &Plan) -> String {
    let names: Vec<String> = plan.layout.nodes().into_iter().map(name).collect();
    let mut lines = vec![
        format!(
            "property dc-deadtime=5s start-failure-is-fatal=false shutdown-lock={}",
            plan.has_shutdown_lock
        ),
        "rsc_defaults resource-stickiness=100".to_owned(),
        "op_defaults timeout=60s".to_owned(),
        format!(
            "primitive power stonith:fence_lab_switch params pcmk_host_list={}",
            names.join(",")
        ),
    ];
    for (service, home) in SERVICES.into_iter().zip(plan.homes) {
        lines.push(format!("primitive {service} ocf:lab:Process op monitor interval=3s"));
        lines.push(format!("location home-{service} {service} 50: {}", name(home)));
    }
    lines.join("\n")
}

pub(super) fn all_are_online(layout: Layout) -> String {
    let online =
        r#"<node .* online="true".* pending="false" unclean="false".* shutdown="false".*"member""#;
    format!("[ $(crm_mon --output-as=xml | grep -c '{online}') = {} ]", layout.size())
}

/// Prints the node's own CIB, and fails unless the cluster is at rest.
pub(super) fn survey(layout: Layout) -> String {
    let online = all_are_online(layout);
    format!(
        "{online} && crm_resource --wait >/dev/null 2>&1 && {online} && \
         cibadmin -Q -l -o configuration && cibadmin -Q -l -o status"
    )
}

pub(super) fn command(change: Change) -> String {
    match change {
        Change::Standby(node) => format!("crm_standby -N {} -v on", name(node)),
        Change::Move(service, node) => {
            format!("crm_resource -r {service} --move -N {}", name(node))
        }
        Change::Stop(service) => format!("crm resource stop {service}"),
        Change::EndMaintenance => {
            let refresh = SERVICES.map(|it| format!("crm resource refresh {it}; ")).concat();
            refresh + "crm_attribute -n maintenance-mode -v false"
        }
    }
}

/// The commands that take back all that may keep a service from running.
pub(super) fn restoration(plan: &Plan) -> Vec<String> {
    let online = |node: &usize| format!("crm_standby -N {} -v off", name(*node));
    let mut lines: Vec<String> = plan.standby.iter().map(online).collect();
    for step in &plan.steps {
        match step {
            Step::Change(_, Change::Standby(node)) => lines.push(online(node)),
            Step::Change(_, Change::Stop(it)) => lines.push(format!("crm resource start {it}")),
            _ => {}
        }
    }
    lines.extend(plan.is_in_maintenance.then(|| command(Change::EndMaintenance)));
    lines
}
