//! The cases in which a sick node stays, or returns at once.

use std::fmt;
use std::time::Duration;

use xml::Element;

use crate::stack::document::REMOTE;
use crate::whole::cluster::Cluster;
use crate::whole::commands::Setting;
use crate::whole::facts::{Nodes, membership_time};
use crate::whole::mix::{BOUND, NoQuorum, SERVICE, Votes, seconds};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Obstacle {
    Off,
    QuorumIgnored,
    TooFewVotes,
    MemberHangs,
    OthersStopped,
    Unmanaged,
    OnlyPlace(&'static str),
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Off => write!(f, "exclude_sick_nodes is off"),
            Obstacle::QuorumIgnored => write!(f, "no-quorum-policy is ignore"),
            Obstacle::TooFewVotes => write!(f, "the others are too few for quorum"),
            Obstacle::MemberHangs => write!(f, "another member hangs"),
            Obstacle::OthersStopped => write!(f, "Pacemaker is stopped on all other nodes"),
            Obstacle::Unmanaged => write!(f, "a resource is unmanaged"),
            Obstacle::OnlyPlace(service) => write!(f, "no other node can run {service}"),
        }
    }
}

impl Obstacle {
    pub fn find(cluster: &Cluster, node: usize) -> Option<Obstacle> {
        let runs = |at: &usize| cluster.machines[*at].is_awake() && cluster.engine(*at).is_some();
        let others: Nodes = cluster.all().filter(|at| *at != node).filter(runs).collect();
        let has_votes = |at: &usize| {
            let setup = &cluster.setups[*at];
            others.len() * 2 > setup.votes.0 && setup.votes.1 != Votes::Lms || setup.has_mixed_votes
        };
        let is_stopped = |at: &usize| {
            cluster.machines[*at].condition.is_stopped && cluster.machines[*at].pacemakerd.is_none()
        };
        if !cluster.mix.excludes {
            Some(Obstacle::Off)
        } else if others.len() < 2 || !others.iter().any(has_votes) {
            Some(Obstacle::TooFewVotes)
        } else if others.iter().all(is_stopped) {
            Some(Obstacle::OthersStopped)
        } else if others.iter().any(|at| cluster.hosts[*at].frozen_until > cluster.now()) {
            // A node without a running controller does not notice it.
            others.iter().any(|at| cluster.responds(*at)).then_some(Obstacle::MemberHangs)
        } else if others.iter().any(|at| cluster.hangs(*at)) {
            None
        } else {
            let dc =
                cluster.all().find(|at| cluster.hosts[*at].is_dc() && cluster.is_quorate(*at))?;
            Obstacle::in_configuration(cluster, cluster.hosts[dc].document()?, node, &others)
        }
    }

    fn in_configuration(
        cluster: &Cluster,
        cib: &Element,
        node: usize,
        others: &Nodes,
    ) -> Option<Obstacle> {
        let is_free = |at: usize| {
            !Setting::Standby(at).is_on(cib) && !cluster.machines[at].condition.is_stopped
        };
        let unmanaged = [
            Setting::Maintenance,
            Setting::Unmanaged,
            Setting::OnlyMonitored,
            Setting::NodeMaintenance(node),
        ];
        let is_wanted = !Setting::Disabled.is_on(cib) && !Setting::InvalidParameter.is_on(cib);
        if cluster.mix.no_quorum == NoQuorum::Ignore {
            Some(Obstacle::QuorumIgnored)
        } else if unmanaged.iter().any(|it| it.is_on(cib)) {
            Some(Obstacle::Unmanaged)
        } else if cluster.mix.only_node == Some(node) && is_free(node) {
            Some(Obstacle::OnlyPlace(BOUND))
        } else {
            let is_only = is_free(node) && !others.iter().any(|at| is_free(*at));
            (is_wanted && is_only).then_some(Obstacle::OnlyPlace(SERVICE))
        }
    }

    /// How long an exclusion may go on after the obstacle has appeared.
    pub fn reaction_time(self, cluster: &Cluster) -> Duration {
        match self {
            Obstacle::Off => Duration::ZERO,
            Obstacle::TooFewVotes | Obstacle::OthersStopped => membership_time(cluster),
            // A controller counts as unresponsive after 20 s.
            Obstacle::MemberHangs => membership_time(cluster) + seconds(25),
            Obstacle::QuorumIgnored | Obstacle::Unmanaged | Obstacle::OnlyPlace(_) => seconds(5),
        }
    }
}

/// Whether only the scheduler can say if every resource runs without a node.
pub(super) fn may_be_needed(cluster: &Cluster, node: usize) -> bool {
    let host = &cluster.hosts[node];
    let states = host.document().and_then(|it| it.child("status"));
    let states = states.into_iter().flat_map(Element::children);
    let attributes = states.flat_map(|it| it.children_named("transient_attributes"));
    let mut names = attributes.flat_map(Element::descendants).filter_map(|it| it.get("name"));
    host.running.is_promoted()
        || cluster.runs(node, REMOTE)
        || names.any(|it| it.starts_with("fail-count-"))
}
