//! The rules about fencing.

use scheduler::fence_devices::device_users;

use super::Checker::{self, Commit, Doctor, Plan, Status};
use super::Setup;
use crate::coverage::{Fenceability, NodeCoverage, Obstacle, Risk, bad_health};
use crate::problems::Level::{Act, Watch};
use crate::problems::Severity::{Error, Warning};
use crate::problems::table::{names, row};
use crate::problems::{Kind, Problem, Subject, services};
use crate::{FenceState, View};

/// The agents that are made for `method=cycle`: it is their default.
const CYCLING_AGENTS: [&str; 4] =
    ["fence_gce", "fence_heuristics_ping", "fence_rcd_serial", "fence_sbd"];

/// Until a DC is elected, the nodes have not published their state. The doctor reads its node's.
fn is_premature(setup: &Setup<'_>, checker: Checker) -> bool {
    checker == Status && setup.view.sched.dc.is_none()
}

pub(super) fn risks(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let risks = setup.coverage().risks.iter().filter(|_| !is_premature(setup, checker));
    risks.map(|risk| of_risk(risk, checker)).collect()
}

pub fn of_risk(risk: &Risk, checker: Checker) -> Problem {
    let (level, verb, subject) = match risk.clone() {
        Risk::FlawedSbd { node, flaw } if !flaw.is_certain() => {
            (Watch, "may be", Subject::Node(node))
        }
        Risk::DaemonsStop { node, .. } | Risk::FlawedSbd { node, .. } => {
            (Act, "is", Subject::Node(node))
        }
        Risk::WatchdogWithTwoVotes { votes_known: true } | Risk::WatchdogIgnoresQuorum => {
            (Act, "is", Subject::Cluster)
        }
        Risk::WrongHost { device } | Risk::NoUnfencing { device } => {
            (Act, "is", Subject::Resource(device))
        }
        Risk::WatchdogWithTwoVotes { .. } | Risk::Race { .. } => (Watch, "is", Subject::Cluster),
    };
    let (text, advice) = (format!("Fencing {verb} unsafe: {risk}."), risk.advice());
    let problem = row(level, Kind::FencingUnsafe, subject, text).help(format!("{advice}."));
    match (checker, risk) {
        (Doctor, _) => {
            problem.worded(if level == Act { Error } else { Warning }, risk.to_string(), &advice)
        }
        (Commit, Risk::DaemonsStop { node, error }) => {
            let text = format!(
                "this change would stop Pacemaker on {node}, and keep it from starting: {error}"
            );
            problem.worded(Error, text, "")
        }
        // The first fencing would reset a healthy host, and let the lost node's services run twice.
        (Commit, Risk::WrongHost { .. }) => {
            problem.worded(Warning, format!("{risk}. {advice}"), "")
        }
        // It may be a step towards a complete configuration.
        (Commit, _) => {
            Problem { level: Watch, ..problem.worded(Warning, format!("{risk}. {advice}"), "") }
        }
        _ => problem,
    }
}

pub(in crate::problems) fn no_fence_device(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let sched = &setup.view.sched;
    // The doctor sees an sbd before `have-watchdog` shows it.
    let has_attempts = || setup.coverage().nodes.iter().any(|node| !node.attempts.is_empty());
    if !sched.options.fencing || sched.have_fencing || checker == Doctor && has_attempts() {
        return Vec::new();
    }
    let level = if services(setup.view).is_empty() { Watch } else { Act };
    let text = "No fence device is configured, so no resource can start.";
    let problem = row(level, Kind::NoFenceDevice, Subject::Cluster, text)
        .help("Configure a fence device for each node.")
        .command("quorate cluster add-fence", None);
    vec![match checker {
        Doctor => problem.worded(
            Error,
            "stonith-enabled is true, but there is no fencing device: no resource will start",
            "configure a fencing device with `quorate cluster add-fence`; on test clusters only: \
             crm configure property stonith-enabled=false",
        ),
        _ => problem,
    }]
}

/// What would fence a node, as a clause.
pub fn of_node(node: &NodeCoverage) -> Problem {
    let advice = "repair the node's fence device, or add one with `quorate cluster add-fence`";
    let problem = match node.verdict() {
        Fenceability::Yes => Problem::good(Kind::Fencing, node.to_string()),
        Fenceability::Unknown => Problem::note(Kind::Fencing, node.to_string()),
        _ => Problem::warning(Kind::NodeNotFenceable, node.to_string(), advice),
    };
    problem.about(Subject::Node(node.node.clone()))
}

pub(super) fn nodes(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    // Without any device, one problem covers all nodes.
    let is_covered = !no_fence_device(setup, checker).is_empty();
    if !setup.view.sched.options.fencing || is_covered || is_premature(setup, checker) {
        return Vec::new();
    }
    let judge = |node: &NodeCoverage| match node.verdict().is_possible() {
        true => (checker == Doctor).then(|| of_node(node)),
        false => Some(not_fenceable(setup, node, checker)),
    };
    setup.coverage().nodes.iter().filter_map(judge).collect()
}

fn not_fenceable(setup: &Setup<'_>, node: &NodeCoverage, checker: Checker) -> Problem {
    let (sched, services, name) = (&setup.view.sched, services(setup.view), &node.node);
    let subject = Subject::Node(name.clone());
    let attempts = node.attempts.iter().filter(|it| it.verdict() == Fenceability::NotNow);
    let failed = attempts.flat_map(|it| &it.means).filter(|it| it.effect == Err(Obstacle::Failed));
    let failed: Vec<&str> = failed.map(|it| it.id.as_str()).collect();
    let devices = services.iter().filter(|it| failed.contains(&it.id.as_str()));
    let failed_at = devices.flat_map(|it| &it.failures).filter_map(|it| it.last_rc_change).max();
    // The fencer also uses a device that has failed. A manual confirmation has no node as delegate.
    let has_worked_since = setup.history.iter().any(|it| {
        (&it.target, it.state) == (name, FenceState::Success)
            && !it.is_unfencing()
            && it.delegate.as_ref().is_some_and(|by| by != name && sched.node_by_name(by).is_some())
            && failed_at.is_some_and(|at| it.completed > at)
    });
    if let Some(device) = failed.first().filter(|_| has_worked_since) {
        let text =
            format!("{name} was fenced after {device} had failed, so that failure may be over.");
        return row(Watch, Kind::FenceDeviceDown, subject, text)
            .help("Clean up its failures, so that the cluster monitors the device again.")
            .command("crm resource cleanup", Some(device));
    }
    let level = if services.iter().all(|it| it.is_fence_device(sched)) { Watch } else { Act };
    let row = row(level, Kind::NodeNotFenceable, subject, format!("Nothing can fence {name}."))
        .now("If the node is lost, the cluster cannot recover its resources safely.");
    let means = || node.attempts.iter().flat_map(|it| &it.means);
    let has = |obstacle| means().any(|it| it.effect == Err(obstacle));
    let problem = match failed.first() {
        Some(device) => row
            .help(
                "Check the device, then clean up its failures so that the cluster tests it again.",
            )
            .command("crm resource cleanup", Some(device)),
        None if has(Obstacle::Unreachable) => row
            .help("Repair the other nodes' access to the device, then let them ask it again.")
            .command("quorate doctor --fence-devices", None),
        None if has(Obstacle::UsersUnhealthy) => row.help(format!(
            "Repair what has made the other nodes unhealthy ({}). Or exempt the device from \
             the constraint that reads their health.",
            health_of_others(setup.view, name)
        )),
        None if has(Obstacle::UsersOffline) => {
            row.help("Start the cluster on a node that may use its fence device.")
        }
        None if checker == Doctor => of_node(node),
        None => row
            .help("Repair its fence device, or add one.")
            .command("quorate cluster add-fence", None),
    };
    match checker {
        Doctor => Problem { level, severity: Error, text: node.to_string(), ..problem },
        _ => Problem { reason: Some(node.obstacles()), ..problem },
    }
}

/// Such as `n2 has #health-disk=red`.
fn health_of_others(view: &View, target: &str) -> String {
    let others = view.sched.nodes.iter().filter(|it| it.name != target);
    let all = others.flat_map(|node| {
        bad_health(node).map(|(name, value)| format!("{} has {name}={value}", node.name))
    });
    names(&Vec::from_iter(all))
}

pub(super) fn disabled(setup: &Setup<'_>, checker: Checker) -> Vec<Problem> {
    let sched = &setup.view.sched;
    if sched.options.fencing {
        return Vec::new();
    }
    let text = "Fencing is disabled, so two nodes may run the same resource.";
    let problem = row(Watch, Kind::FencingDisabled, Subject::Cluster, text)
        .help("Configure a fence device for each node, then set stonith-enabled=true. The command does both, and refuses if that would fence a node.")
        .command("quorate cluster add-fence", None);
    let (severity, text) = match (checker, setup.node_count.unwrap_or(sched.nodes.len())) {
        (Plan, _) => (
            Warning,
            "Without fencing, two nodes can run the same resource after a failure, and destroy its \
             data.",
        ),
        (Doctor, 0 | 1) => {
            return vec![Problem::good(
                Kind::Fencing,
                "fencing is off, which is safe with one node",
            )];
        }
        (Doctor, 2) => {
            (Error, "two nodes without fencing: if they lose contact, both run all resources")
        }
        (Doctor, _) => (
            Warning,
            "fencing is off: an unresponsive node may keep running resources and corrupt shared \
             data",
        ),
        (_, 2..) if !services(setup.view).is_empty() => return vec![problem],
        _ => return Vec::new(),
    };
    let advice = "configure fencing devices and set stonith-enabled=true before production use";
    vec![problem.worded(severity, text, advice)]
}

pub(super) fn unconfirmed(setup: &Setup<'_>, _: Checker) -> Vec<Problem> {
    let view = setup.view;
    let action = if view.sched.options.fencing_action == "reboot" { "reboot" } else { "off" };
    let replacement = format!("pcmk_{action}_action");
    let mut found = Vec::new();
    let all = device_users(&view.cib, View::input(&view.cib, view.now, view.live.is_some()));
    for device in all.iter().filter(|it| !it.is_disabled).map(|it| &it.device) {
        let cycles = device.params.get("method").is_some_and(|it| it.eq_ignore_ascii_case("cycle"))
            && !CYCLING_AGENTS.contains(&device.agent.as_str());
        let (name, value) = match device.params.get(&replacement).map_or(action, |it| it) {
            "reboot" if cycles => ("method", "cycle"),
            query @ ("list" | "metadata" | "monitor" | "status") => (replacement.as_str(), query),
            _ => continue,
        };
        let id = device.id.as_str();
        let text =
            format!("With {name}={value}, {id} can report success while the node still runs.");
        let command = format!("crm resource param {} delete", base::text::shell_word(id));
        found.push(
            row(Watch, Kind::FencingUnconfirmed, Subject::Resource(id.into()), text)
                .help("Remove that parameter, so that the agent checks that the power is off.")
                .command(&command, Some(name)),
        );
    }
    found.dedup_by(|a, b| a.id == b.id);
    found
}
