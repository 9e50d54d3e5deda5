//! `quorate status` and `quorate timeline` on a simulated node.

use base::NodeId;
use corosync_client::votequorum::{FLAG_QDEVICE_CAST_VOTE, Info};
use events::recorder::Input;
use forecast::Voters;
use pacemaker::pacemakerd::Daemon;
use pacemaker_client::fenced::options;
use status::problems::{Observed, Problem, Votes, Witness, problems};
use status::readings::Member;
use status::{FenceEvent, Live, View, incident};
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

/// Mirrors `admin::problems::voters`.
pub(super) fn voters(cluster: &mut Cluster, at: usize) -> Option<Voters> {
    let member = |at: usize| Member { id: id_of(at).0, name: name(at), votes: 1 };
    let members = Vec::from_iter(ring_of(cluster, at).into_iter().map(member));
    Voters::new(&observe_votes(cluster, at)?, &members, Default::default())
}

fn name(at: usize) -> String {
    format!("n{}", at + 1)
}

fn observe_votes(cluster: &mut Cluster, at: usize) -> Option<Observed> {
    let (own, ring) = (cluster.votes(at, NodeId(0))?, ring_of(cluster, at));
    let witness = cluster.mix.has_witness().then(|| {
        let lacks_vote = |node: &usize| {
            cluster.votes(at, id_of(*node)).is_some_and(|it| it.flags & FLAG_QDEVICE_CAST_VOTE == 0)
        };
        let without_vote = ring.iter().copied().filter(lacks_vote).map(name).collect();
        let voter = cluster.machines[at].voter.as_ref();
        Witness {
            votes: own.qdevice_votes,
            is_counted: own.flags & FLAG_QDEVICE_CAST_VOTE != 0,
            without_vote,
            trouble: voter.and_then(|it| it.trouble.clone()),
            has_leases: voter.is_some_and(|it| it.memory.is_leased()),
            ..Witness::default()
        }
    });
    Some(Observed {
        node: Some(name(at)),
        votes: Some(votes_of(&own, cluster.is_quorate(at))),
        witness,
        absent: (0..cluster.mix.nodes).filter(|it| !ring.contains(it)).map(name).collect(),
        ..Observed::default()
    })
}

pub(super) fn status(cluster: &mut Cluster, at: usize) -> Option<Vec<Problem>> {
    read(cluster, at).map(|it| it.1)
}

/// Mirrors `admin::problems::read`. Links, readiness and the DC's notice of a delay are missing.
pub(super) fn read(cluster: &mut Cluster, at: usize) -> Option<(View, Vec<Problem>)> {
    let mut observed = Observed {
        sick: cluster.verdicts(at).iter().map(|it| it.named(|id| format!("n{id}"))).collect(),
        silent_dc: cluster.machines[at].keys.silent_dc.clone(),
        silent_nodes: cluster.machines[at].keys.silent_nodes.clone(),
        daemons_down: Daemon::ALL
            .into_iter()
            .filter(|it| cluster.hosts[at].hangs(*it))
            .map(|it| it.name().to_owned())
            .collect(),
        ..observe_votes(cluster, at)?
    };
    let live = Live {
        pacemakerd: None,
        node: Some(name(at)),
        fencing: Ok(cluster.with_host(at, fencing_history)),
        retry_notice: None,
        retry_reason: None,
    };
    let host = &cluster.hosts[at];
    let view =
        View::new(host.document()?.clone(), host.clock.at(cluster.now()).unix_seconds, Some(live));
    let mut found = problems(Some(&view), &observed);
    if !observed.absent.is_empty() || found.iter().any(Problem::awaits_recovery) {
        let incidents = incident::all(&timeline(cluster, at));
        (observed.lost, observed.outages) =
            (incident::lost_nodes(&incidents), incident::outages(&incidents));
        found = problems(Some(&view), &observed);
    }
    Some((view, found))
}

/// The events in the journals that a node can read.
pub(super) fn timeline(cluster: &Cluster, at: usize) -> Vec<events::Event> {
    events_of(cluster, ring_of(cluster, at).into_iter().filter(|it| cluster.responds(*it)))
}

pub(super) fn events_of(
    cluster: &Cluster,
    hosts: impl Iterator<Item = usize>,
) -> Vec<events::Event> {
    let (mut records, mut ids) = (Vec::new(), std::collections::BTreeSet::new());
    for host in hosts {
        let all = cluster.hosts[host].journal.records.iter();
        records.extend(all.filter(|it| ids.insert(it.event.id)).cloned());
    }
    events::merge(records)
}

/// Does the work of the recorders' process group. A frozen node gets its messages, too.
pub(super) fn exchange_records(cluster: &mut Cluster) {
    for at in cluster.all() {
        if !cluster.responds(at) {
            continue;
        }
        let mut members = ring_of(cluster, at);
        members.retain(|it| cluster.hosts[*it].controller().is_some());
        let ids = members.iter().map(|it| id_of(*it)).collect();
        cluster.with_host(at, |host, env| host.feed_recorder(env, [Input::Members(ids)]));
        let messages = std::mem::take(&mut cluster.hosts[at].journal.unsent);
        members.retain(|it| *it != at && !messages.is_empty() && cluster.machines[*it].is_awake());
        for peer in members {
            let inputs = messages.iter().cloned().map(Input::Message);
            cluster.with_host(peer, |host, env| host.feed_recorder(env, inputs));
        }
    }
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
