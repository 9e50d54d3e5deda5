//! `crm cluster start`, `stop`, `restart`, `enable` and `disable`: control the systemd units on the
//! given nodes.

use admin::review::Force;
use admin::source::CibLocation;
use setup::stop::Stop;

use crate::captured::Output;
use crate::commands::ServicesCmd as Cmd;
use crate::conf_file;
use crate::console;
use crate::nodes::{self, Nodes};
use crate::outcome::Outcome;
use corosync_conf::text::Conf;

/// Printed by the shell commands below if the services are already in the requested state.
const ALREADY: &str = "already";

const START: &str = "\
if systemctl is-active --quiet corosync.service && systemctl is-active --quiet pacemaker.service; \
then echo already; else systemctl start pacemaker.service; fi";

const START_WITH_QDEVICE: &str = "\
if systemctl is-active --quiet corosync.service && systemctl is-active --quiet pacemaker.service; \
then echo already; else systemctl start corosync-qdevice.service && \
systemctl start pacemaker.service; fi";

/// `systemctl start` also succeeds if a condition of the unit is not met.
const CHECK_NOT_SKIPPED: &str = "\
if systemctl show --property ConditionResult pacemaker.service 2>/dev/null | grep -q '=no$'; \
then echo 'systemd skipped pacemaker; check that corosync.conf exists' >&2; false; fi";

/// May take a long time, because resources are moved off the node first.
const STOP_PACEMAKER: &str = "\
if systemctl is-active --quiet corosync.service || systemctl is-active --quiet pacemaker.service; \
then systemctl stop pacemaker.service; else echo already; fi";

const STOP_COROSYNC: &str = "\
if systemctl is-active --quiet corosync-qdevice.service; \
then systemctl stop corosync-qdevice.service; fi; systemctl stop corosync.service";

const ENABLE: &str = "systemctl enable pacemaker.service";
const ENABLE_WITH_QDEVICE: &str = "systemctl enable pacemaker.service corosync-qdevice.service";

const DISABLE: &str = "\
systemctl disable pacemaker.service && \
if systemctl is-enabled --quiet corosync-qdevice.service 2>/dev/null; \
then systemctl disable corosync-qdevice.service; fi";

pub(crate) fn run(location: &CibLocation, cmd: Cmd, name: &str, args: &[String]) -> Outcome {
    if matches!(cmd, Cmd::Enable | Cmd::Disable) && args.iter().any(|arg| arg == "--now") {
        let nodes = Vec::from_iter(args.iter().filter(|arg| *arg != "--now").cloned());
        let now = if cmd == Cmd::Enable { Cmd::Start } else { Cmd::Stop };
        return match run(location, cmd, name, &nodes) {
            Outcome::Done => run(location, now, name, &nodes),
            failed => failed,
        };
    }
    let cluster = Nodes::new(location);
    let wanted = match target_nodes(&cluster, args) {
        Ok(wanted) => wanted,
        Err(why) => {
            console::error(&format!("cluster.{name}: {why}"));
            return Outcome::Failed;
        }
    };
    let ok = match cmd {
        Cmd::Start => start(&cluster, &wanted),
        Cmd::Stop if args == ["--all"] => stop_all(location, &cluster, &wanted),
        Cmd::Restart
            if args == ["--all"] && !reaches_online_nodes(location, &cluster, &wanted, name) =>
        {
            false
        }
        Cmd::Stop => stop(&cluster, &wanted),
        Cmd::Restart => stop(&cluster, &wanted) && start(&cluster, &wanted),
        Cmd::Enable => {
            let line = if has_quorum_device() { ENABLE_WITH_QDEVICE } else { ENABLE };
            run_on_all(&cluster, &wanted, "enable", "enabled", line)
        }
        Cmd::Disable => run_on_all(&cluster, &wanted, "disable", "disabled", DISABLE),
    };
    Outcome::of(ok)
}

/// The nodes to act on: those named, all with `--all`, or the local node by default.
fn target_nodes(cluster: &Nodes, args: &[String]) -> Result<Vec<String>, String> {
    if args.is_empty() || args == [cluster.here.clone()] {
        return Ok(vec![cluster.here.clone()]);
    }
    let all = cluster.all()?;
    if args.iter().any(|arg| arg == "--all") {
        return match args {
            [_] => Ok(all),
            _ => Err("--all cannot be combined with node names".into()),
        };
    }
    match args.iter().find(|arg| !all.contains(arg)) {
        Some(unknown) => {
            Err(format!("Node \"{unknown}\" is not a cluster node (nodes: {})", all.join(" ")))
        }
        None => Ok(args.to_vec()),
    }
}

/// Whether corosync-qdevice is needed. Our own client runs in `quorate-member`.
fn has_quorum_device() -> bool {
    let conf = conf_file::read().ok().and_then(|text| Conf::parse(&text).ok());
    let model = conf.and_then(|conf| conf.get("quorum.device.model").ok());
    model.is_some_and(|model| !model.is_empty()) && !setup::witness::is_ours()
}

fn start(cluster: &Nodes, nodes: &[String]) -> bool {
    let line = if has_quorum_device() { START_WITH_QDEVICE } else { START };
    run_on_all(cluster, nodes, "start", "started", &format!("{line} && {CHECK_NOT_SKIPPED}"))
}

/// Uses the node services if they can stop all running nodes, and otherwise ssh.
fn stop_all(location: &CibLocation, cluster: &Nodes, nodes: &[String]) -> bool {
    let checked = match Stop::check(Force::No) {
        Ok(checked) => checked,
        Err(_) if reaches_online_nodes(location, cluster, nodes, "stop") => {
            return stop(cluster, nodes);
        }
        Err(why) => {
            console::error(&format!("cluster.stop: without ssh: {why}"));
            return false;
        }
    };
    let [running, absent] = [&checked.running, &checked.absent]
        .map(|all| Vec::from_iter(all.iter().map(|it| it.name.clone())));
    announce_stop(&running);
    if let Err(why) = checked.perform(&console::info) {
        console::error(&format!("cluster.stop: {why}"));
        return false;
    }
    running
        .iter()
        .for_each(|node| console::info_stdout(&format!("Cluster services stopped on {node}")));
    // A node outside the ring may have started again.
    let mut reached = Vec::new();
    for (node, output) in nodes::on_each(&absent, |node| cluster.run(node, "true")) {
        if output.is_ok() {
            reached.push(node.to_owned());
        } else {
            console::warning(&format!("{node} is not in the ring, and was skipped"));
        }
    }
    reached.is_empty() || stop(cluster, &reached)
}

/// Checks that ssh reaches the online nodes. Otherwise a stop would only move the services there.
fn reaches_online_nodes(
    location: &CibLocation,
    cluster: &Nodes,
    nodes: &[String],
    name: &str,
) -> bool {
    let Ok(view) = admin::query::cluster_state(location, "crm") else { return true };
    let online = Vec::from_iter(nodes.iter().filter(|it| view.has_joined(it)).cloned());
    let mut failed = nodes::on_each(&online, |node| cluster.run(node, "true"));
    failed.retain(|(_, output)| !output.is_ok());
    failed.iter().for_each(|(node, output)| report_failure(name, node, output));
    if !failed.is_empty() {
        console::error(&format!("cluster.{name}: nothing was stopped"));
    }
    failed.is_empty()
}

fn announce_stop(nodes: &[String]) {
    let names = nodes.join(", ");
    console::info(&format!("Stopping pacemaker on {names} (resources are moved or stopped first)"));
}

/// Stops Pacemaker on all nodes before corosync on any. Otherwise a node could be fenced, or a node
/// that still runs resources could lose quorum.
fn stop(cluster: &Nodes, nodes: &[String]) -> bool {
    announce_stop(nodes);
    let answers = nodes::on_each(nodes, |node| cluster.run(node, STOP_PACEMAKER));
    let mut rest = Vec::new();
    let mut ok = true;
    for (node, output) in &answers {
        if !output.is_ok() {
            report_failure("stop", node, output);
            ok = false;
        } else if had_nothing_to_do(output) {
            console::info_stdout(&format!("Cluster services already stopped on {node}"));
        } else {
            rest.push((*node).to_owned());
        }
    }
    if !ok {
        if !rest.is_empty() {
            console::info(&format!(
                "corosync was left running on {}, because pacemaker did not stop on every node. \
                 Verify that no resources run on the nodes that failed above, then run `crm \
                 cluster stop {}`",
                rest.join(", "),
                rest.join(" ")
            ));
        }
        return false;
    }
    run_on_all(cluster, &rest, "stop", "stopped", STOP_COROSYNC)
}

/// Runs the shell command `line` on the nodes and reports each result. `name` ("start") and `done`
/// ("started") are the words for the messages. Returns whether all nodes succeeded.
fn run_on_all(cluster: &Nodes, nodes: &[String], name: &str, done: &str, line: &str) -> bool {
    let mut ok = true;
    for (node, output) in nodes::on_each(nodes, |node| cluster.run(node, line)) {
        if !output.is_ok() {
            report_failure(name, node, &output);
            ok = false;
        } else if had_nothing_to_do(&output) {
            console::info_stdout(&format!("Cluster services already {done} on {node}"));
        } else {
            console::info_stdout(&format!("Cluster services {done} on {node}"));
        }
    }
    ok
}

/// Whether the command printed [`ALREADY`]. Checks only the last line, to skip any output of login
/// scripts.
fn had_nothing_to_do(output: &Output) -> bool {
    output.stdout.lines().next_back() == Some(ALREADY)
}

fn report_failure(name: &str, node: &str, output: &Output) {
    console::error(&format!(
        "cluster.{name}: Failed on {node}: {}",
        nodes::describe_failure(output)
    ));
}
