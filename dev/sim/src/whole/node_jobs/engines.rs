//! Passes the votes and timeouts that the engines use to the judge.

use member::job::{HostStep, Step};
use member::sbd::Edit;

use super::layout::Layout;
use super::member::Member;
use crate::stack::engine::id_of;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::mix::Votes;

fn follow_engine(cluster: &mut Cluster, member: &mut Member) {
    let (at, node) = (member.at, &cluster.world.nodes[member.at]);
    let files = node.loaded.as_ref().map(|it| &it.files).or(node.files.as_ref());
    if files.map(|it| &it.conf) == member.layout.as_ref().map(|it| &it.conf) {
        return;
    }
    member.layout = files.map(|it| Layout::of(&it.conf));
    let Some(Layout { nodes, votes, .. }) = member.layout else { return };
    if std::mem::replace(&mut cluster.setups[at].votes, (nodes, votes)) != (nodes, votes) {
        // The limits for quorum start again, but a calm ring must stay calm.
        cluster.events.push((at, Event::VotesChanged));
    }
    let host = &mut cluster.hosts[at];
    if let (true, Some(it)) = (nodes > host.hosts, host.controld()) {
        it.core.group.set_names((0..nodes).map(|at| (id_of(at), format!("n{}", at + 1))).collect());
    }
    (host.hosts, host.minority_may_have_quorum) = (nodes, votes == Votes::Lms);
}

/// The timeout that the administrator has asked for, when the job adapts the wait for a reset to it.
fn requested_watchdog_s(member: &Member) -> Option<u32> {
    let Step::Host(HostStep::EditOptions(edit)) = member.step()? else { return None };
    let Edit::Begin(plan) = &**edit else { return None };
    Some(plan.timeouts.watchdog_s)
}

/// While the nodes differ, the longest timeouts and the weakest promise apply.
pub(super) fn follow(cluster: &mut Cluster, members: &mut [Member]) {
    members.iter_mut().for_each(|it| follow_engine(cluster, it));
    let all = || members.iter().filter_map(|it| it.layout.as_ref());
    let has = |votes: &Votes| all().any(|it| it.votes == *votes);
    let votes = [Votes::TwoNode, Votes::Lms, Votes::Ffsplit].into_iter().find(has);
    cluster.mix.votes = votes.unwrap_or(Votes::Majority);
    cluster.mix.nodes = all().map(|it| it.nodes).max().unwrap_or_default();
    // The wait for a reset is raised before the first restart, and lowered after the last.
    let running = cluster.setups.iter().filter_map(|it| it.watchdog_s);
    let requested = members.iter().filter_map(requested_watchdog_s);
    let watchdog_s = running.chain(requested).fold(cluster.timeouts.watchdog_s, u32::max);
    if let Some(longest) = all().map(|it| it.timeouts).max_by_key(|it| it.detection) {
        cluster.timeouts = longest.with_watchdog(watchdog_s);
    }
}
