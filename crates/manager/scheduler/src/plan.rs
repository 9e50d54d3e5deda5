//! [`Plan`], the result of planning.

use crate::action::{Ordering, Recovery};
use crate::action_table::Actions;
use crate::assignments::Assignments;
use crate::constraint_table::Constraints;
use crate::constraints::TicketConstraint;
use crate::ids::{Arena, NodeIx, RscIx};
use crate::model::{Message, Role};
use crate::scores::ScoreLine;
use crate::status_text::Line;
use crate::summary::Item;
use crate::trace::Trace;
use crate::{Cluster, Graph};

/// A transition and the decisions behind it.
pub struct Plan {
    /// The transition summary, one line per item of `changes`.
    pub summary: Vec<Line>,
    /// The transition summary as structured data.
    pub changes: Vec<Item>,
    pub graph: Graph,
    pub actions: Actions,
    /// The messages of all stages, including unpacking.
    pub messages: Vec<Message>,
    /// Output for `crm_simulate -s` and `-U`.
    pub score_lines: Vec<ScoreLine>,
    /// Present if [`Input::trace`](crate::Input::trace) was set.
    pub trace: Option<Box<Trace>>,
    pub(crate) cluster: Cluster,
    pub(crate) assignments: Assignments,
    pub(crate) constraints: Constraints,
    pub(crate) orderings: Vec<Ordering>,
    pub(crate) recovery: Arena<RscIx, Recovery>,
    pub(crate) eligible: Eligible,
    /// Use the option names of Pacemaker 2.1 in the graph.
    pub(crate) compat_2_1: bool,
}

/// For each resource, the nodes that do not have a negative score.
#[derive(Default)]
pub(crate) struct Eligible(Arena<RscIx, Vec<NodeIx>>);

impl Eligible {
    pub(crate) fn of(cluster: &Cluster) -> Eligible {
        let mut all = Eligible::default();
        for rsc in cluster.rscs.iter() {
            let nodes = rsc.allowed.iter().filter(|(_, allowed)| allowed.score >= 0);
            all.0.push(nodes.map(|(node, _)| node).collect());
        }
        all
    }
}

impl Plan {
    /// The cluster as planning left it, with the final scores, the nodes that it marked for fencing
    /// and the resources that it blocked. Its ids are those of the unpacked state.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The nodes from which no location constraint and no failure excludes a resource. Unlike the
    /// final scores, this does not depend on where other resources are assigned.
    pub fn eligible_nodes(&self, rsc: RscIx) -> &[NodeIx] {
        &self.eligible.0[rsc]
    }

    /// The node to which a primitive is assigned.
    pub fn assigned_node(&self, rsc: RscIx) -> Option<NodeIx> {
        self.assignments.node(rsc)
    }

    /// The nodes to which a resource and its descendants are assigned, without duplicates.
    pub fn assigned_nodes(&self, rsc: RscIx) -> Vec<NodeIx> {
        self.assignments.nodes(&self.cluster, rsc)
    }

    /// The role that a resource will have.
    pub fn next_role(&self, rsc: RscIx) -> Role {
        match self.cluster.role(rsc, false) {
            Role::Unknown if self.assigned_nodes(rsc).is_empty() => Role::Stopped,
            Role::Unknown => Role::Started,
            role => role,
        }
    }

    /// The ticket constraints that name a resource.
    pub fn tickets_of(&self, rsc: RscIx) -> &[TicketConstraint] {
        self.constraints.tickets_of(rsc)
    }
}
