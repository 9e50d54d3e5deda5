//! Carries the fencers' warnings of a stop next to active resources. They arrive without a delay.

use cib::fencing::stop_warning::StopWarning;

use super::Cluster;
use crate::whole::mix::Older;

fn has_service(cluster: &Cluster, at: usize) -> bool {
    cluster.machines[at].is_awake() && cluster.mix.older != Older::Node(at)
}

/// The warning that a member's fencer sends, or that its node service repeats.
fn warning_of(cluster: &Cluster, at: usize) -> Option<&StopWarning> {
    let warning = cluster.hosts[at].stop_warning.as_ref().filter(|_| has_service(cluster, at))?;
    let is_repeated = cluster.machines[at].has_stopped_cleanly && warning.may_leave_active;
    (cluster.hosts[at].runs_fencer() || is_repeated).then_some(warning)
}

pub(super) fn deliver(cluster: &mut Cluster, at: usize) {
    if !has_service(cluster, at) {
        return;
    }
    let runs_fencer = cluster.hosts[at].runs_fencer();
    let ring = cluster.engine(at).into_iter().flat_map(|it| it.members());
    // A fencer ignores the warnings of its peers.
    let senders = ring
        .map(|id| id.0 as usize - 1)
        .filter(|it| *it != at && !(runs_fencer && cluster.hosts[*it].runs_fencer()));
    let warnings = Vec::from_iter(senders.filter_map(|it| warning_of(cluster, it)).cloned());
    if !runs_fencer {
        for warning in warnings {
            if let Some(text) = warning.apply(&cluster.hosts[at].left_active) {
                cluster.hosts[at].left_active = text;
            }
        }
    } else if cluster.responds(at) && cluster.hosts[at].lacks_warnings(&warnings) {
        cluster.with_host(at, |host, env| host.on_stop_warnings(env, warnings));
    }
}
