//! Finds the parts of a plan that must wait for the actions of earlier transitions.
//!
//! A *service* is a top-level resource: a primitive, a group, a clone or a bundle. It is held as a
//! whole, so that it is not stopped while its start has to wait. A service is held if:
//!
//! - an action of it has not ended;
//! - the plan changes it, and it needs a held service, or a held service needs it;
//! - the plan changes it, and it competes with a held service for the capacity of a node;
//! - one of its actions has a held action as an input.
//!
//! So two services that need the same storage are independent while the plan leaves the storage
//! alone.
//!
//! The fencing of a node is held while a resource stops there, unless the node is lost.

mod needs;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use cib::task::Task;
use hashbrown::{HashMap, HashSet};

use crate::action::{Action, flag};
use crate::action_meta::timeout_ms;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::options::Placement;
use crate::text::base_id;
use crate::{Cluster, Plan};
use needs::Needs;

/// An action of an earlier transition that runs, or that will still run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Busy<'a> {
    pub resource: &'a str,
    pub node: &'a str,
    /// Whether it [is a step of a stop](is_stopping) on this node.
    pub stops: bool,
}

/// Whether fencing waits for an action with this task. A power cut during a stop or a demotion
/// forces a crash recovery. During a migration, it erases the only record that the target may have
/// the resource.
pub fn is_stopping(task: &str) -> bool {
    Task::from(task).is_stopping()
}

/// An operation that the CIB has as pending on an online node.
#[derive(Clone, Copy, Debug)]
pub struct Pending<'a> {
    pub busy: Busy<'a>,
    pub task: &'a str,
    pub node: NodeIx,
    rsc: RscIx,
}

impl<'a> Pending<'a> {
    /// At most one for each instance, and no probes.
    pub fn all(cluster: &'a Cluster) -> impl Iterator<Item = Pending<'a>> {
        cluster.rscs.ids().filter_map(|rsc| {
            let r = &cluster.rscs[rsc];
            let node = r.pending_node.filter(|it| cluster.nodes[*it].online)?;
            let (resource, task) = (base_id(&r.id), r.pending_action.as_deref()?);
            let busy = Busy { resource, node: &cluster.nodes[node].name, stops: is_stopping(task) };
            Some(Pending { busy, task, node, rsc })
        })
    }

    pub fn timeout_ms(&self, cluster: &Cluster) -> Option<u32> {
        timeout_ms(cluster, self.rsc, self.node, self.task)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Part {
    Service(RscIx),
    /// An action that belongs to no service.
    Action(ActIx),
    Capacity(NodeIx),
}

/// The held parts, each with the index of a [`Busy`] action that it waits for.
#[derive(Debug, Default)]
pub struct Held(HashMap<Part, usize>);

impl Held {
    pub fn find(plan: &Plan, busy: &[Busy<'_>]) -> Held {
        let mut held = Held::default();
        if busy.is_empty() {
            return held;
        }
        let mut links = Links::read(plan);
        let mut queue = links.add_busy(plan, busy);
        while let Some((part, cause)) = queue.pop_front() {
            if held.0.try_insert(part, cause).is_ok() {
                queue.extend(links.take_held_by(part).into_iter().map(|it| (it, cause)));
            }
        }
        held
    }

    /// The index of a busy action for which the resource's actions wait.
    pub fn cause_of(&self, plan: &Plan, rsc: RscIx) -> Option<usize> {
        self.0.get(&service(plan.cluster(), rsc)).copied()
    }

    /// Likewise for the fencing of a node.
    pub fn cause_of_fencing(&self, plan: &Plan, node: NodeIx) -> Option<usize> {
        let mut all = plan.graph.steps().map(|step| step.action);
        let fencing = all.find(|it| fenced_node(&plan.actions[*it]) == Some(node))?;
        self.0.get(&part_of(plan, fencing)).copied()
    }

    /// Leaves only the actions in the graph that can run now.
    pub fn remove_from(&self, plan: &mut Plan) {
        let mut graph = std::mem::take(&mut plan.graph);
        graph.retain(|action| !self.0.contains_key(&part_of(plan, action)));
        plan.graph = graph;
    }
}

/// What each part holds, once it is held itself.
struct Links {
    holds: HashMap<Part, Vec<Part>>,
    needs: Needs,
    /// The services that the plan changes.
    changed: HashSet<Part>,
    /// The services whose utilization counts.
    sized: HashSet<Part>,
}

impl Links {
    fn read(plan: &Plan) -> Links {
        let cluster = plan.cluster();
        let has_size = |rsc: &RscIx| {
            cluster.options.placement != Placement::Default
                && !cluster.rscs[*rsc].utilization.is_empty()
        };
        let mut links = Links {
            holds: HashMap::new(),
            needs: Needs::read(plan),
            changed: HashSet::new(),
            sized: cluster.rscs.ids().filter(has_size).map(|it| service(cluster, it)).collect(),
        };
        for step in plan.graph.steps() {
            let (action, part) = (&plan.actions[step.action], part_of(plan, step.action));
            // With `concurrent-fencing=false`, a lost node goes ahead of a member that has to wait.
            let is_urgent = fenced_node(action).is_some_and(|it| !cluster.is_reachable(it));
            for input in step.inputs {
                let first = fenced_node(&plan.actions[*input]);
                if !(is_urgent && first.is_some_and(|it| cluster.is_reachable(it))) {
                    links.add(part_of(plan, *input), part);
                }
            }
            if let Some(node) = fenced_node(action) {
                links.add_fencing(cluster, part, node);
            } else if let Some(node) = action.node.filter(|_| changes_resource(action)) {
                links.changed.insert(part);
                match cluster.nodes[node].connection.filter(|_| action.task == "monitor") {
                    // Every start waits for its own probe there, so a held one must not hold the node.
                    Some(connection) => links.add(service(cluster, connection), part),
                    None => links.add_place(cluster, part, node),
                }
            }
        }
        links
    }

    fn add(&mut self, first: Part, then: Part) {
        if first != then {
            self.holds.entry(first).or_default().push(then);
        }
    }

    /// Notes that a service has an action on a node.
    fn add_place(&mut self, cluster: &Cluster, part: Part, node: NodeIx) {
        if let Some(connection) = cluster.nodes[node].connection {
            self.needs.add(part, service(cluster, connection));
        }
        if self.sized.contains(&part) {
            self.add(part, Part::Capacity(node));
            self.add(Part::Capacity(node), part);
        }
    }

    /// Fencing erases the node's history, so no later plan would notify a clone of its lost
    /// instance. And the result of a connection's action may make fencing unnecessary.
    fn add_fencing(&mut self, cluster: &Cluster, fencing: Part, node: NodeIx) {
        let node = &cluster.nodes[node];
        let notifies = |rsc: &&RscIx| cluster.rscs[cluster.top_below_bundle(**rsc)].notify;
        for rsc in node.running.iter().filter(notifies).chain(&node.connection) {
            self.add(service(cluster, *rsc), fencing);
        }
    }

    /// Returns the parts that the busy actions hold directly.
    fn add_busy(&mut self, plan: &Plan, busy: &[Busy<'_>]) -> VecDeque<(Part, usize)> {
        let cluster = plan.cluster();
        let configured =
            cluster.primitives().filter(|it| !cluster.rscs[cluster.top_of(*it, true)].removed);
        let services: HashMap<&str, Part> =
            configured.map(|it| (base_id(&cluster.rscs[it].id), service(cluster, it))).collect();
        let (mut parts, mut nodes, mut removed) = (VecDeque::new(), HashMap::new(), None);
        let mut stopping = HashMap::new();
        for (cause, action) in busy.iter().enumerate() {
            if let Some(node) = cluster.node_by_name(action.node).filter(|_| action.stops) {
                stopping.extend(needed_by_actions(cluster, node).map(|it| (it, cause)));
            }
            match services.get(base_id(action.resource)).zip(cluster.node_by_name(action.node)) {
                Some((part, node)) => {
                    self.add_place(cluster, *part, node);
                    parts.push_back((*part, cause));
                    nodes.insert(node, cause);
                }
                None => removed = Some(cause),
            }
        }
        for ix in plan.graph.steps().map(|step| step.action) {
            let action = &plan.actions[ix];
            let cause = match (action.task.as_str(), action.node) {
                (_, Some(node)) if fenced_node(action).is_some() => stopping.get(&node).copied(),
                // The constraints of a removed resource are unknown.
                _ if removed.is_some() => removed,
                // Unfencing restarts the resources of its node.
                ("stonith", _) => Some(0),
                // Only the DC knows what is still running.
                ("do_shutdown", Some(node)) if cluster.nodes[node].is_dc => Some(0),
                ("do_shutdown", Some(node)) => nodes.get(&node).copied(),
                // A resource that has become a clone, or has left one, also exists as an orphan.
                _ => {
                    let id = action.rsc.map(|it| base_id(&cluster.rscs[it].id));
                    if let Some(configured) = id.and_then(|id| services.get(id)) {
                        self.add(*configured, part_of(plan, ix));
                    }
                    None
                }
            };
            parts.extend(cause.map(|cause| (part_of(plan, ix), cause)));
        }
        parts
    }

    /// Each link is returned once, so the whole search takes linear time.
    fn take_held_by(&mut self, part: Part) -> Vec<Part> {
        let mut parts = self.needs.take_related(part);
        parts.retain(|it| self.changed.contains(it));
        parts.extend(self.holds.remove(&part).unwrap_or_default());
        parts
    }
}

/// The nodes whose fencing would interrupt an action on `node`. There are none if it is lost.
fn needed_by_actions(cluster: &Cluster, node: NodeIx) -> impl Iterator<Item = NodeIx> {
    let carriers = cluster.nodes[node].connection.into_iter().chain(cluster.guest_launcher(node));
    let hosts = carriers.filter_map(|it| cluster.current_node(it));
    [node]
        .into_iter()
        .chain(hosts)
        .filter(move |it| cluster.is_reachable(node) && cluster.is_reachable(*it))
}

fn service(cluster: &Cluster, rsc: RscIx) -> Part {
    Part::Service(cluster.top_of(rsc, true))
}

fn part_of(plan: &Plan, action: ActIx) -> Part {
    plan.actions[action].rsc.map_or(Part::Action(action), |rsc| service(plan.cluster(), rsc))
}

pub(crate) fn fenced_node(action: &Action) -> Option<NodeIx> {
    let unfences = action.meta.get("stonith_action").is_some_and(|it| it == "on");
    action.node.filter(|_| action.task == "stonith" && !unfences)
}

/// A probe counts, because it may need what another resource provides. A stop that fencing implies
/// does not.
fn changes_resource(action: &Action) -> bool {
    action.rsc.is_some()
        && action.not(flag::PSEUDO)
        && action.meta_int("interval").unwrap_or(0) == 0
        && !matches!(action.task.as_str(), "notify" | "cancel" | "clear_failcount")
}
