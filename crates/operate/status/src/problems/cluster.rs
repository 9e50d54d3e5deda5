//! Finds the problems of the cluster as a whole, and those of the local daemons.

use scheduler::ids::NodeIx;
use scheduler::options::NoQuorum;
use scheduler::text::{base_id, parse_op_key};

use super::naming::Parts;
use super::resource_table::ResourceFinding;
use super::rules::{self, Checker, Setup};
use super::services::Service;
use super::table::Finding;
use super::{Kind, Level, Observed, Problem, Votes};
use crate::View;

/// Prefers votequorum's state to the CIB's, which changes only after a DC is elected.
fn is_quorate(view: &View, observed: &Observed) -> bool {
    observed.votes.map_or(view.sched.quorate, |votes| votes.quorate)
}

/// Access control removes the attributes of an element that a role may read only in part. Those of
/// the root have the DC and the quorum.
pub(super) fn is_state_hidden(view: &View) -> bool {
    view.cib.attrs().next().is_none()
}

fn local_node<'a>(view: &'a View, observed: &'a Observed) -> Option<&'a str> {
    observed.node.as_deref().or_else(|| view.live.as_ref()?.node.as_deref())
}

/// Each node counts the witness's vote by itself, and only the DC's quorum starts resources.
fn dc_without_vote<'a>(view: &'a View, observed: &Observed) -> Option<&'a str> {
    let sched = &view.sched;
    let dc = sched.nodes[sched.dc?].name.as_str();
    let lacks_vote = observed.witness.as_ref()?.without_vote.iter().any(|it| it == dc);
    (lacks_vote && !sched.quorate && sched.options.no_quorum != NoQuorum::Ignore).then_some(dc)
}

/// The condition that keeps the cluster from starting any resource. It is listed instead of the
/// lost nodes and unavailable resources, which only follow from it.
pub(super) fn blocker(
    view: &View,
    observed: &Observed,
    services: &[Service],
    parts: &Parts<'_>,
) -> Option<Problem> {
    let sched = &view.sched;
    if is_state_hidden(view) && observed.votes.is_none_or(|it| it.quorate) {
        let down = services.iter().filter(|it| it.is_unavailable(sched));
        let unavailable = Vec::from_iter(down.map(|it| it.id.clone()));
        let finding = Finding::StateHidden { unavailable: &parts.services_of(&unavailable) };
        return Some(Problem { unavailable, ..finding.problem() });
    }
    let lacks_quorum = !is_quorate(view, observed) && sched.options.no_quorum != NoQuorum::Ignore;
    // The CIB shows a lost DC, and what ran on lost nodes, until the next DC changes it.
    let is_absent = |node: NodeIx| observed.absent.iter().any(|it| *it == *sched.nodes[node].name);
    let is_dc_lost = sched.dc.is_some_and(is_absent);
    let is_lost =
        |it: &Service| is_dc_lost && it.should_run(sched) && it.active(sched).all(is_absent);
    let problem = if lacks_quorum && (sched.dc.is_some() || observed.votes.is_some()) {
        Finding::NoQuorum {
            node: local_node(view, observed),
            votes: observed.votes,
            witness: observed.witness.as_ref(),
        }
        .problem()
    } else if let Some(dc) = dc_without_vote(view, observed) {
        Finding::DcWithoutVote { dc }.problem()
    } else if sched.dc.is_none() || is_dc_lost {
        Finding::NoDc.problem()
    } else {
        rules::no_fence_device(&Setup::observed(view, observed), Checker::Status).pop()?
    };
    let unavailable = services
        .iter()
        .filter(|service| service.is_unavailable(sched) || is_lost(service))
        .filter(|service| service.why_dispensable(sched).is_none())
        .map(|service| service.id.clone());
    Some(Problem { unavailable: unavailable.collect(), ..problem })
}

/// An election may never end in a ring that loses packets.
pub(super) fn raise_loss_without_dc(problems: &mut [Problem], observed: &Observed) {
    if problems.iter().all(|it| it.kind != Kind::NoDc) {
        return;
    }
    let in_ring = observed.sick.iter().filter(|it| !observed.absent.contains(&it.place.node));
    let ids = Vec::from_iter(in_ring.map(|it| it.id()));
    for lossy in problems.iter_mut().filter(|it| it.kind == Kind::LinkLossy && ids.contains(&it.id))
    {
        lossy.level = Level::Act;
        lossy.now = Some("This can keep the nodes from electing a DC.".into());
    }
}

fn quorum_at_risk(observed: &Observed) -> impl Iterator<Item = Finding<'_>> {
    let is_at_risk = |it: &Votes| it.quorate && it.total < it.expected && it.total <= it.needed;
    let witness = observed.witness.as_ref().filter(|it| it.is_lost());
    let at_risk = observed.votes.filter(is_at_risk).map(Finding::QuorumAtRisk);
    witness.map(Finding::WitnessLost).into_iter().chain(at_risk)
}

fn restart_pending<'a>(node: Option<&'a str>, observed: &'a Observed) -> Option<Finding<'a>> {
    let daemons = &observed.daemons_outdated;
    (!daemons.is_empty()).then_some(Finding::RestartPending { node, daemons })
}

/// The problems of a node on which Pacemaker does not run.
pub(super) fn without_pacemaker(observed: &Observed) -> Vec<Problem> {
    let node = observed.node.as_deref();
    let mut found = match observed.votes.filter(|_| observed.is_engine_only) {
        None if observed.lacks_quorum_provider => vec![Finding::NoQuorumProvider { node }],
        None => vec![Finding::ClusterDown { node }],
        Some(votes) => {
            let absent = observed.absent.iter().map(|node| Finding::NodeAbsent { node });
            let no_quorum = (!votes.quorate).then_some(Finding::NoQuorum {
                node,
                votes: Some(votes),
                witness: observed.witness.as_ref(),
            });
            no_quorum.into_iter().chain(absent).chain(quorum_at_risk(observed)).collect()
        }
    };
    // Pacemaker starts again when the node returns.
    let is_out = |it: &health::Verdict<String>| {
        Some(it.place.node.as_str()) == node && it.state == health::State::Excluded
    };
    found.retain(|_| !observed.sick.iter().any(is_out));
    found.extend(super::nodes::links(observed));
    found.extend(restart_pending(node, observed));
    found.extend(observed.node_job.iter().filter(|it| it.stuck).map(Finding::JobStuck));
    let mut problems: Vec<Problem> = found.iter().map(Finding::problem).collect();
    if observed.votes.is_some() && !observed.is_engine_only && !observed.absent.is_empty() {
        for problem in problems.iter_mut().filter(|it| it.kind == Kind::ClusterDown) {
            problem.now = Some(format!(
                "Corosync runs here, but the ring lacks {}. After a start of the whole cluster, \
                 Pacemaker waits until you have run the command there, or here with --force.",
                super::names(&observed.absent)
            ));
        }
    }
    // `quorate maintain` needs Pacemaker.
    for problem in problems.iter_mut().filter(|it| it.kind == Kind::RestartPending) {
        problem.help =
            "Restart Corosync on this node, while the others keep quorum without it.".into();
        problem.command = Some("systemctl restart corosync".into());
    }
    for problem in problems.iter_mut().filter(|_| observed.is_engine_only) {
        match problem.kind {
            Kind::ClusterDown if !observed.lacks_quorum_provider => {
                problem.command = Some("systemctl start corosync".into())
            }
            Kind::NoQuorum => problem.now = None,
            _ => {}
        }
    }
    super::evidence::add(&mut problems, observed);
    problems.sort_by_key(|problem| (problem.level, problem.kind));
    problems
}

/// The problems that are listed whether or not there is a [`blocker`].
pub(super) fn others(view: &View, observed: &Observed, parts: &Parts<'_>) -> Vec<Problem> {
    let sched = &view.sched;
    let mut found = Vec::new();
    for daemon in &observed.daemons_down {
        found.push(Finding::DaemonDown { daemon, node: local_node(view, observed) }.problem());
    }
    found.extend(quorum_at_risk(observed).map(|it| it.problem()));
    found.extend(restart_pending(local_node(view, observed), observed).map(|it| it.problem()));
    if sched.dc.is_some()
        && !is_quorate(view, observed)
        && sched.options.no_quorum == NoQuorum::Ignore
    {
        found.push(Finding::QuorumIgnored.problem());
    }
    if let Some(notice) = view.live.as_ref().and_then(|live| live.retry_notice.as_ref()) {
        let resource = parse_op_key(&notice.key).map_or(&*notice.key, |(id, ..)| base_id(id));
        let reason = view.exit_reason(&notice.key, &notice.node).filter(|_| notice.fails);
        let problem = ResourceFinding::ActionRepeats(notice).problem(parts.name(resource));
        found.push(Problem { reason, ..problem });
    }
    found
}
