//! Records the reasons for placements and actions, for [`explain`](crate::explain).
//!
//! Tracing is enabled by [`Input::trace`](crate::Input::trace). The trace keeps a copy of each
//! resource's score table. After changing a table, a stage calls `trace_scores` with a [`Source`],
//! and the differences from the copy are attributed to that source. The stages never read the
//! trace, so it cannot affect the plan (`tests/all/trace.rs`).

mod notes;

use ecow::EcoString;
use hashbrown::HashMap;

use crate::ids::{ActIx, ColIx, Id, LocIx, NodeIx, NodeTable, RscIx};
use crate::model::Node;

/// What changed a resource's score on a node. In the variants, "it" is the resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// The score every node starts with.
    Base,
    /// A location constraint (or a rule of node health).
    Location(LocIx),
    /// `resource-stickiness` on the current node.
    Stickiness,
    /// Failures have reached `migration-threshold`.
    Threshold { failed: RscIx, count: i32, limit: i32 },
    /// An operation failed in a way that rules the node (or all nodes) out.
    Failure {
        /// The id of the history entry.
        op: EcoString,
        rc: i64,
        /// The agent's exit reason; often empty.
        reason: EcoString,
    },
    /// The `on-fail` policy bans the resource from the node.
    OnFail,
    /// An unmanaged resource stays on its node.
    Unmanaged,
    /// It was found on several nodes, and is to be stopped everywhere.
    MultiplyActive,
    /// It is no longer configured.
    Removed,
    /// A ticket is not held.
    Ticket(EcoString),
    /// `resource-discovery=exclusive` leaves other nodes out.
    Discovery,
    /// It is locked to this node, which was shut down cleanly.
    ShutdownLock(NodeIx),
    /// Its next role is Stopped (`target-role`, a failure, a lost connection).
    ShouldStop,
    /// The node has insufficient capacity.
    Capacity,
    /// A colocation in which it is the dependent.
    With(ColIx),
    /// The preferences of a colocation's dependent.
    Dependents(ColIx),
    /// A colocation was reverted because it would have left no usable node.
    WithUndone(ColIx),
    /// The clone cannot run another instance on the node.
    Instance,
    /// `clone-max` has been reached.
    InstanceMax,
    /// The node has a promotion score.
    Promotion,
    /// An implicit constraint of a bundle or guest node.
    Container,
    /// Connections and fence devices do not run on remote nodes.
    NotOnRemote,
    /// The node's controller cannot hold connections to Pacemaker Remote.
    CannotConnect,
    /// No stage recorded a source. This is a gap in the trace.
    Unknown,
}

/// One change of one score.
#[derive(Clone, Debug)]
pub struct Contribution {
    pub rsc: RscIx,
    pub node: NodeIx,
    pub source: Source,
    /// The score before; `None` if the node was not in the table.
    pub before: Option<i32>,
    pub after: Option<i32>,
    /// The amount added, if the change was an addition. It has no effect on a score of −INFINITY.
    pub added: Option<i32>,
}

/// Why a node cannot run any resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unusable {
    Offline,
    /// It must be fenced first.
    Unclean,
    Shutdown,
    Standby,
    /// It is in standby because something failed there (`on-fail=standby`).
    FailStandby,
    Maintenance,
    /// It has not joined yet.
    Pending,
}

/// The criterion by which the chosen node beat another (`spec/scheduler-placement.md` §2).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TieBreak {
    /// The other node cannot run any resource.
    Unusable,
    /// The other's score is negative.
    Banned,
    /// The winner's score is higher.
    Score,
    /// The winner has more free capacity (`placement-strategy=balanced`).
    Capacity,
    /// The winner has fewer resources.
    Load,
    /// The resource already runs on the winner.
    Running,
    /// The winner's name comes first.
    Name,
    /// The winner was the preferred node; see [`DecisionKind::Preferred`].
    Preferred,
}

/// A snapshot of a node at the time of a decision.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub node: NodeIx,
    /// The resource's score there.
    pub score: i32,
    /// Why it could not be used.
    pub unusable: Option<Unusable>,
    /// How many resources were placed there already.
    pub load: i32,
    /// Why this node lost; `None` for the winner.
    pub lost_by: Option<TieBreak>,
}

/// How a choice was made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DecisionKind {
    /// The first in the order of preference.
    Best,
    /// A preferred node (an instance's current node or a migration target) scored at least as high
    /// as any other.
    Preferred,
    /// Several nodes have the best score, and the resource already runs on one of them.
    Stays,
    /// The resource is unmanaged and stays on its node.
    Unmanaged,
    /// `stop-all-resources`
    StopAll,
    /// A mandatory colocation has no matching primary instance.
    NoColocatedInstance(ColIx),
    /// An interleaved ordering requires an instance of the given clone or bundle on the same node,
    /// and none is there.
    NoInterleavedInstance(RscIx),
}

/// The choice of a node for a resource.
#[derive(Clone, Debug)]
pub struct Decision {
    pub rsc: RscIx,
    pub how: DecisionKind,
    /// The nodes in order of preference.
    pub candidates: Vec<Candidate>,
    pub chosen: Option<NodeIx>,
}

/// What changed an instance's promotion score.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PromotionSource {
    /// The agent's (or an administrator's) promotion score for the node.
    Attribute,
    /// The node has no promotion score attribute.
    NoAttribute,
    /// It may not be promoted (`target-role`).
    Role,
    /// A location constraint for the promoted role.
    Location(LocIx),
    /// A colocation of the promoted role.
    Colocation(ColIx),
    /// The clone's own scores, including the preferences of its dependents.
    Clone,
}

/// One change of an instance's promotion score.
#[derive(Clone, Debug)]
pub struct PromotionStep {
    pub rsc: RscIx,
    pub source: PromotionSource,
    pub after: i32,
}

/// Whether an instance is promoted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PromotionOutcome {
    Promoted,
    /// Its score is negative.
    Negative,
    /// `promoted-max` has been reached.
    Max,
    /// The partition has no quorum, and `no-quorum-policy` is `freeze`.
    Frozen,
    /// It is unassigned, or its node is unusable or has reached `promoted-node-max`.
    NoPlace,
}

/// The outcome for one instance of a promotable clone.
#[derive(Clone, Copy, Debug)]
pub struct Promotion {
    pub rsc: RscIx,
    /// Its final promotion score.
    pub score: i32,
    pub verdict: PromotionOutcome,
    /// `promoted-max`
    pub max: i32,
}

/// Where an ordering comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// A constraint, by id.
    Constraint(EcoString),
    /// The order of a group's members.
    Group(RscIx),
    /// A clone and its instances.
    Clone(RscIx),
    /// The parts of a bundle.
    Bundle(RscIx),
    /// The lifecycle of a single resource, such as stop before start.
    Own(RscIx),
    /// Probes precede other actions.
    Probe,
    /// Fencing comes first.
    Fencing,
    /// A node leaves after its resources are stopped.
    Shutdown,
    /// Notifications of clones.
    Notify(RscIx),
    /// Remote connections come before what runs over them.
    Remote,
    /// Changed configuration.
    Config,
    /// Recurring monitors follow the start.
    Recurring,
    /// Live migration.
    Migration,
}

/// Why an active resource must be stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restart {
    Move,
    Migrate,
    Failed,
    Blocked,
    /// It is active on more than one node.
    MultiplyActive,
    /// A migration was interrupted.
    PartialMigration,
    /// A new start is required.
    StartAgain,
}

/// Everything recorded during one run.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    /// The copy of each resource's score table, as last recorded.
    shadow: Vec<NodeTable>,
    /// Changes of scores by resource, in the order in which they happened.
    scores: Vec<Vec<Contribution>>,
    /// Node choices. If a resource has several, the last is final.
    pub decisions: Vec<Decision>,
    /// Changes of promotion scores.
    pub promotion: Vec<PromotionStep>,
    /// Outcomes of promotion.
    pub promoted: Vec<Promotion>,
    /// Why resources have to be stopped and started.
    pub restarts: HashMap<RscIx, Restart>,
    /// For each action, the action that first made it required.
    pub required_by: HashMap<ActIx, ActIx>,
    /// For each action, the action that first blocked it.
    pub blocked_by: HashMap<ActIx, ActIx>,
    /// The origins of each relation, by its `first` and `then` action.
    pub relations: HashMap<(ActIx, ActIx), Vec<Origin>>,
    /// The origin of each ordering, by index.
    ordering_origins: Vec<Option<Origin>>,
    /// The origin to record for new orderings and relations.
    origin: Option<Origin>,
}

impl Trace {
    /// The final choice for a resource.
    pub fn decision(&self, rsc: RscIx) -> Option<&Decision> {
        self.decisions.iter().rev().find(|decision| decision.rsc == rsc)
    }

    pub fn all_scores(&self) -> impl Iterator<Item = &Contribution> {
        self.scores.iter().flatten()
    }

    /// What made up a resource's score on a node.
    pub fn contributions(&self, rsc: RscIx, node: NodeIx) -> impl Iterator<Item = &Contribution> {
        self.scores.get(rsc.index()).into_iter().flatten().filter(move |c| c.node == node)
    }
}

impl Node {
    /// Why the node cannot run resources; `None` if it can.
    pub fn unusable(&self) -> Option<Unusable> {
        if self.unclean {
            Some(Unusable::Unclean)
        } else if !self.online {
            Some(if self.pending { Unusable::Pending } else { Unusable::Offline })
        } else if self.shutdown {
            Some(Unusable::Shutdown)
        } else if self.maintenance {
            Some(Unusable::Maintenance)
        } else if self.standby {
            Some(if self.fail_standby { Unusable::FailStandby } else { Unusable::Standby })
        } else {
            None
        }
    }
}
