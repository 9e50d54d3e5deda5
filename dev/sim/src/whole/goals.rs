//! What the configuration asks the cluster to keep running.

use std::fmt;

use super::cluster::Cluster;
use super::facts::Nodes;
use super::mix::{Cloned, FOLLOWER, Follows, Mix, SERVICE};
use crate::stack::agents::Running;
use crate::stack::document::CLONED;

/// A constraint on another resource. For the clone, it means the promoted instance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Need {
    /// It starts after that resource, on the same node.
    With(&'static str),
    /// Likewise, on any node.
    After(&'static str),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Goal {
    /// A primitive runs on some node.
    Runs(&'static str, Option<Need>),
    /// The clone is promoted on some node.
    Promoted,
    /// The clone runs on this node.
    Instance(usize),
}

impl Goal {
    pub fn all(mix: &Mix) -> Vec<Goal> {
        let need = mix.follows.map(|it| match it {
            Follows::Service => Need::With(SERVICE),
            Follows::Promoted => Need::With(CLONED),
        });
        let services = mix.services().map(|id| Goal::Runs(id, need.filter(|_| id == FOLLOWER)));
        let instances = (0..mix.nodes).map(Goal::Instance).filter(|_| mix.cloned != Cloned::None);
        let promoted = (mix.cloned == Cloned::Promotable).then_some(Goal::Promoted);
        services.chain(promoted).chain(instances).collect()
    }

    /// The goal that a [`Need`] names, without its own needs.
    pub fn of(id: &'static str) -> Goal {
        if id == CLONED { Goal::Promoted } else { Goal::Runs(id, None) }
    }

    pub fn id(self) -> &'static str {
        match self {
            Goal::Runs(id, _) => id,
            Goal::Promoted | Goal::Instance(_) => CLONED,
        }
    }

    fn is_met_by(self, running: &Running) -> bool {
        match self {
            Goal::Promoted => running.is_promoted(),
            _ => running.resources().contains(self.id()),
        }
    }

    pub fn is_met_on(self, cluster: &Cluster, at: usize) -> bool {
        !matches!(self, Goal::Instance(own) if own != at)
            && self.is_met_by(&cluster.hosts[at].running)
    }

    /// A remote node belongs to every partition.
    pub fn is_met(self, cluster: &Cluster, nodes: &Nodes) -> bool {
        nodes.iter().any(|at| self.is_met_on(cluster, *at))
            || !matches!(self, Goal::Instance(_))
                && cluster.remotes.hosts.values().any(|it| self.is_met_by(&it.running))
    }

    /// Whether it may have to wait for an action of this resource.
    pub fn is_ordered_with(self, mix: &Mix, other: &str) -> bool {
        let leader = mix.follows.map(|it| if it == Follows::Service { SERVICE } else { CLONED });
        let is_paired = |id: &str| id == FOLLOWER || Some(id) == leader;
        // The resources of a driver are ordered among themselves.
        let is_added = |id: &str| id != CLONED && mix.services().all(|it| it != id);
        let id = self.id();
        id == other || is_paired(id) && is_paired(other) || is_added(id) && is_added(other)
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Goal::Runs(id, _) => f.write_str(id),
            Goal::Promoted => write!(f, "the promoted {CLONED}"),
            Goal::Instance(at) => write!(f, "{CLONED} on n{}", at + 1),
        }
    }
}
