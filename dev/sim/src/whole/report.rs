//! `quorate status` on a simulated node.

use base::NodeId;
use corosync_client::votequorum::{FLAG_QDEVICE_CAST_VOTE, Info};
use pacemaker_client::fenced::options;
use status::problems::{Observed, Problem, Votes, Witness, problems};
use status::{FenceEvent, View};
use xml::Element;

use super::cluster::Cluster;
use super::facts::ring_of;
use crate::stack::engine::id_of;
use crate::stack::host::{ADMIN, Env, Host, Port, Queued};

fn votes_of(own: &Info, quorate: bool) -> Votes {
    Votes {
        quorate,
        total: own.total_votes,
        expected: own.expected_votes,
        highest_expected: own.highest_expected,
        needed: own.quorum,
    }
}

pub(super) fn votes(cluster: &mut Cluster, at: usize) -> Option<Votes> {
    Some(votes_of(&cluster.votes(at, NodeId(0))?, cluster.is_quorate(at)))
}

pub(super) fn status(cluster: &mut Cluster, at: usize) -> Option<Vec<Problem>> {
    let (own, ring) = (cluster.votes(at, NodeId(0))?, ring_of(cluster, at));
    let name = |at: usize| format!("n{}", at + 1);
    let witness = cluster.mix.has_witness().then(|| {
        let lacks_vote = |node: &usize| {
            cluster.votes(at, id_of(*node)).is_some_and(|it| it.flags & FLAG_QDEVICE_CAST_VOTE == 0)
        };
        Witness {
            votes: own.qdevice_votes,
            is_counted: own.flags & FLAG_QDEVICE_CAST_VOTE != 0,
            without_vote: ring.iter().copied().filter(lacks_vote).map(name).collect(),
            ..Witness::default()
        }
    });
    let observed = Observed {
        node: Some(name(at)),
        votes: Some(votes_of(&own, cluster.is_quorate(at))),
        witness,
        fencing: cluster.with_host(at, fencing_history),
        sick: cluster.verdicts(at).iter().map(|it| it.named(|id| format!("n{id}"))).collect(),
        silent_dc: cluster.machines[at].keys.silent_dc.clone(),
        silent_nodes: cluster.machines[at].keys.silent_nodes.clone(),
        absent: (0..cluster.mix.nodes).filter(|it| !ring.contains(it)).map(name).collect(),
        ..Observed::default()
    };
    let host = &cluster.hosts[at];
    let view = View::new(host.document()?.clone(), host.clock.at(cluster.now()).unix_seconds, None);
    Some(problems(Some(&view), &observed))
}

fn fencing_history(host: &mut Host, env: &mut Env<'_>) -> Vec<FenceEvent> {
    const CLIENT: u64 = 50;
    let request = Element::new("stonith_command")
        .with("t", "stonith-ng")
        .with("st_op", "st_fence_history")
        .with("st_callopt", options::SYNC.to_string())
        .with_child(Element::new("st_calldata").with_child(Element::new("st_fence_history")));
    host.connect_fencer(env, CLIENT, "quorate", 1, &[]);
    host.fenced_on_request(env, CLIENT, &request);
    host.fencer_client_gone(env, CLIENT);
    match std::iter::from_fn(|| host.take(Port::FromFencer(ADMIN))).last() {
        Some(Queued::Xml(reply)) => {
            reply.descendants().filter(|it| it.name() == "st_execute").map(FenceEvent::of).collect()
        }
        _ => Vec::new(),
    }
}
