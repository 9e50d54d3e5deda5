//! Finds the problems of the cluster as a whole, and those of the local daemons.

use scheduler::model::{MessageKind, Severity};
use scheduler::options::NoQuorum;
use scheduler::text::{base_id, parse_op_key};

use super::services::Service;
use super::table::Finding;
use super::{Observed, Problem};
use crate::View;

/// Prefers votequorum's state to the CIB's, which changes only after a DC is elected.
fn is_quorate(view: &View, observed: &Observed) -> bool {
    observed.votes.map_or(view.sched.quorate, |votes| votes.quorate)
}

fn local_node<'a>(view: &'a View, observed: &'a Observed) -> Option<&'a str> {
    observed.node.as_deref().or_else(|| view.live.as_ref()?.node.as_deref())
}

/// The condition that keeps the cluster from starting any resource. It is listed instead of the
/// lost nodes and unavailable resources, which only follow from it.
pub(super) fn blocker(view: &View, observed: &Observed, services: &[Service]) -> Option<Problem> {
    let sched = &view.sched;
    let lacks_quorum = !is_quorate(view, observed) && sched.options.no_quorum != NoQuorum::Ignore;
    let finding = if lacks_quorum && (sched.dc.is_some() || observed.votes.is_some()) {
        Finding::NoQuorum { node: local_node(view, observed), votes: observed.votes }
    } else if sched.dc.is_none() {
        Finding::NoDc
    } else if sched.options.fencing && !sched.have_fencing {
        Finding::NoFenceDevice { has_resources: !services.is_empty() }
    } else {
        return None;
    };
    let unavailable = services
        .iter()
        .filter(|service| service.is_unavailable(sched) && !service.is_fence_device(sched))
        .map(|service| service.id.clone());
    Some(Problem { unavailable: unavailable.collect(), ..finding.problem() })
}

/// The problems that are listed whether or not there is a [`blocker`].
pub(super) fn others(view: &View, observed: &Observed, services: &[Service]) -> Vec<Problem> {
    let sched = &view.sched;
    let mut found = Vec::new();
    for daemon in &observed.daemons_down {
        found.push(Finding::DaemonDown { daemon, node: local_node(view, observed) }.problem());
    }
    if let Some(votes) = observed.votes
        && votes.quorate
        && votes.total < votes.expected
        && votes.total <= votes.needed
    {
        found.push(Finding::QuorumAtRisk(votes).problem());
    }
    if sched.dc.is_some()
        && !is_quorate(view, observed)
        && sched.options.no_quorum == NoQuorum::Ignore
    {
        found.push(Finding::QuorumIgnored.problem());
    }
    if let Some(notice) = view.live.as_ref().and_then(|live| live.retry_notice.as_ref()) {
        let resource = parse_op_key(&notice.key).map_or(&*notice.key, |(id, ..)| base_id(id));
        let reason = view.exit_reason(&notice.key, &notice.node).filter(|_| notice.fails);
        found.push(Problem { reason, ..Finding::ActionRepeats { resource, notice }.problem() });
    }
    let mut errors = sched.messages.iter().filter(|message| {
        message.severity == Severity::ConfigError && message.kind != MessageKind::NoFencing
    });
    let invalid = || cib::invalid::stored(&view.cib).first().map(ToString::to_string);
    if let reason @ Some(_) = errors.next().map(|error| error.text.clone()).or_else(invalid) {
        found.push(Problem { reason, ..Finding::ConfigurationError.problem() });
    }
    if sched.options.maintenance {
        found.push(Finding::Maintenance.problem());
    } else if sched.options.stop_all {
        found.push(Finding::AllStopped.problem());
    }
    if !sched.options.fencing && sched.nodes.len() > 1 && !services.is_empty() {
        found.push(Finding::FencingDisabled.problem());
    }
    found
}
