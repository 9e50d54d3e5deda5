//! Finds the problems of nodes and links.

use std::collections::{BTreeMap, BTreeSet};

use pacemaker_client::controld::DISCARDED_ATTRIBUTE;
use scheduler::ClusterState;
use scheduler::ids::{NodeIx, RscIx};
use scheduler::model::{Node, NodeKind};

use super::naming::Parts;
use super::services::Service;
use super::table::{Fencing, Finding, names};
use super::{Cause, LostNode, Observed, Problem};
use crate::jobs::Job;
use crate::jobs::turn::Turn;
use crate::model::Time;
use crate::{FenceEvent, FenceState, View};

/// The number of failed fencing attempts at which the administrator must act. A single failure
/// often means only that the device was busy.
const FENCING_FAILURES_MAX: usize = 2;

/// The unclean nodes, each with the resources that wait for its fencing. If an administrator must
/// fence a node, its problem replaces those of the `stopped` resources that wait for nothing else.
pub(super) fn lost(
    view: &View,
    observed: &Observed,
    services: &[Service],
    parts: &Parts<'_>,
    stopped: &mut Vec<Problem>,
) -> Vec<Problem> {
    let sched = &view.sched;
    let mut waiting: BTreeMap<NodeIx, Vec<String>> = BTreeMap::new();
    for service in services {
        if service.is_unavailable(sched)
            && let Some(node) = service.lost_hosts(sched).next()
        {
            waiting.entry(node).or_default().push(service.id.clone());
        }
    }
    let history = observed.fencing_history(view);
    let is_lost = |node: &NodeIx| sched.nodes[*node].unclean && !sched.is_guest(*node);
    let problem = |node: NodeIx| {
        let n = &sched.nodes[node];
        let mut failures = failures_since_success(history, &n.name);
        if let Some(loss) = observed.lost.iter().find(|it| it.node == n.name.as_str()) {
            drop_failures_before(loss, &mut failures);
        }
        let fencing = if !sched.options.fencing {
            Fencing::Disabled
        } else if sched.options.maintenance {
            Fencing::Suspended
        } else if !sched.manages_any() {
            Fencing::NothingManaged
        } else if failures.len() >= FENCING_FAILURES_MAX {
            Fencing::KeepsFailing { failures: failures.len() }
        } else {
            Fencing::Running { has_failed: !failures.is_empty() }
        };
        let mut unavailable = waiting.remove(&node).unwrap_or_default();
        if !matches!(fencing, Fencing::Running { .. } | Fencing::Disabled) {
            let waits = |it: &mut Problem| it.causes == [Cause::Fencing(n.name.to_string())];
            unavailable.extend(stopped.extract_if(.., waits).flat_map(|it| it.unavailable));
        }
        let finding = Finding::NodeLost {
            node: &n.name,
            online: n.online,
            unavailable: &parts.services_of(&unavailable),
            fencing,
        };
        let problem = finding.problem();
        let reason = failures.iter().rev().find_map(|failure| failure.reason.clone());
        Problem { reason, unavailable, ..problem }
    };
    sched.node_order.iter().copied().filter(is_lost).map(problem).collect()
}

/// The failed attempts to fence a node since it was last fenced, oldest first.
fn failures_since_success<'a>(history: &'a [FenceEvent], node: &str) -> Vec<&'a FenceEvent> {
    let time = |event: &FenceEvent| (event.completed, event.nanoseconds);
    let attempts = history.iter().filter(|event| event.target == node && !event.is_unfencing());
    let success = attempts.clone().filter(|e| e.state == FenceState::Success).map(time).max();
    let mut failures: Vec<&FenceEvent> = attempts
        .filter(|event| event.state == FenceState::Failed && Some(time(event)) > success)
        .collect();
    failures.sort_by_key(|event| time(event));
    failures
}

/// Drops the failures from an earlier absence of the node. Clocks can differ, and the journal can
/// have gaps, so both must say that a failure is old.
fn drop_failures_before(loss: &LostNode, failures: &mut Vec<&FenceEvent>) {
    let by_clock = failures.iter().take_while(|it| it.completed < loss.since.s()).count();
    let by_journal = failures.len().saturating_sub(loss.failed_fencings);
    failures.drain(..by_clock.min(by_journal));
}

/// The managed services that still run on a member whose Pacemaker was stopped in maintenance mode.
fn left_running(view: &View, node: NodeIx, services: &[Service]) -> Vec<String> {
    let sched = &view.sched;
    let n = &sched.nodes[node];
    if !n.pending || n.expected_up || n.unclean {
        return Vec::new();
    }
    let is_left = |rsc: &RscIx| sched.rscs[*rsc].managed && sched.rscs[*rsc].active.contains(&node);
    let left = services.iter().filter(|it| it.instances.iter().any(is_left));
    left.filter(|it| !it.is_fence_device(sched)).map(|it| it.id.clone()).collect()
}

/// Replaces the advice to end a maintenance if Pacemaker does not run on one of the `hosts`, where
/// its resources are active.
pub(super) fn unless_absent(
    problem: Problem,
    sched: &ClusterState,
    hosts: impl IntoIterator<Item = NodeIx>,
) -> Problem {
    let is_absent =
        |n: &&Node| n.kind == NodeKind::Cluster && (n.pending || n.unclean || !n.online);
    let hosts = hosts.into_iter().map(|at| &sched.nodes[at]);
    let absent = BTreeSet::from_iter(hosts.filter(is_absent).map(|n| n.name.to_string()));
    if absent.is_empty() {
        return problem;
    }
    let help = format!(
        "First run crm cluster start on {}. If you let the cluster manage the resources now, it may \
         fence there, or stop what depends on them.",
        names(&Vec::from_iter(absent))
    );
    Problem { help, command: None, ..problem }
}

/// The problems other than lost nodes: nodes that are offline, in standby or in maintenance mode,
/// or cannot save the CIB, links that are down, and node failures that would leave a resource stopped.
pub(super) fn others(
    view: &View,
    observed: &Observed,
    services: &[Service],
    parts: &Parts<'_>,
) -> Vec<Problem> {
    let sched = &view.sched;
    let (mut found, mut absent) = (Vec::new(), Vec::new());
    let turn = Turn::of(&view.cib).unwrap_or_else(|job| {
        found.push(Finding::UnreadableJob(job));
        None
    });
    let jobs = observed.jobs(Some(view));
    found.extend(jobs.iter().filter(|it| it.stuck && it.id != Turn::NAME).map(Finding::JobStuck));
    // The CIB does not matter here: such a node can keep a DC from being elected.
    let silent = observed.silent_nodes.iter().filter(|it| observed.silent_dc.as_ref() != Some(it));
    found.extend(silent.map(|node| Finding::SilentNode { node }));
    // Until a DC is elected, the CIB shows every node as offline.
    for at in sched.node_order.iter().copied().filter(|_| sched.dc.is_some()) {
        let n = &sched.nodes[at];
        let node = n.name.as_str();
        let resources = parts.services_of(&left_running(view, at, services));
        if !resources.is_empty() && !observed.silent_nodes.iter().any(|it| it == node) {
            found.push(Finding::LeftRunning { node, resources });
        }
        // Its resources count as active after Pacemaker has stopped there.
        let is_away = n.unclean || !n.online;
        if n.maintenance && (n.pending && !n.unclean || is_away && !n.running.is_empty()) {
            let host = (!n.running.is_empty()).then_some(at);
            absent.push(unless_absent(Finding::NodeMaintenance { node }.problem(), sched, host));
        }
        if n.unclean || n.pending {
            continue;
        }
        if !n.online {
            // An offline remote node is reported as a problem of its connection resource.
            if n.kind == NodeKind::Cluster {
                let lost = observed.lost.iter().find(|it| it.node == node);
                let is_out = |it: &health::Verdict<String>| {
                    it.place.node == node && it.state == health::State::Excluded
                };
                found.push(match lost {
                    Some(lost) => Finding::NodeGone(lost),
                    None if observed.sick.iter().any(is_out) => Finding::NodeExcluded { node },
                    None => Finding::NodeOffline { node },
                });
            }
            continue;
        }
        if let Some(epoch) = n.attrs.get(DISCARDED_ATTRIBUTE) {
            found.push(Finding::ConfigurationDiscarded { node, epoch });
        }
        if n.maintenance {
            found.push(Finding::NodeMaintenance { node });
        }
        if n.fail_standby || n.standby && turn.as_ref().is_none_or(|it| it.node != node) {
            found.push(Finding::NodeStandby { node, after_failure: n.fail_standby });
        }
    }
    if let Some(dc) = sched.dc.map(|dc| sched.nodes[dc].name.as_str())
        && observed.silent_dc.as_deref() == Some(dc)
    {
        let is_fenced = sched.options.fencing && !sched.options.maintenance;
        found.push(Finding::SilentDc { node: dc, is_fenced });
    }
    found.extend(links(observed));
    found.extend(observed.not_survived.iter().map(|it| Finding::NotSurvived {
        node: &it.node,
        resources: parts.services_of(&it.resources),
    }));
    let unsaved = sched.nodes.iter().filter(|n| n.online).filter_map(|n| {
        let reason = Some(n.attrs.get(cib::store::UNSAVED_ATTRIBUTE)?.to_string());
        Some(Problem { reason, ..Finding::CibNotSaved { node: &n.name }.problem() })
    });
    let turn = turn.as_ref().map(|turn| {
        let finding = Finding::Turn { turn, is_stuck: turn.is_stuck(Time::from_s(view.now)) };
        Problem { since: Some(turn.since.s()), ..finding.problem() }
    });
    found.iter().map(Finding::problem).chain(absent).chain(unsaved).chain(turn).collect()
}

/// What the engine knows about links and sick nodes.
pub(super) fn links(observed: &Observed) -> impl Iterator<Item = Finding<'_>> {
    let down = observed.links.iter().filter(|link| !link.up).filter_map(|link| {
        let up = observed.links.iter().filter(|other| other.peer == link.peer && other.up).count();
        // A node whose links are all down is reported as lost or offline instead.
        (up > 0).then_some(Finding::LinkDown { link, links_up: up })
    });
    observed.sick.iter().map(Finding::Sick).chain(down)
}
