//! Finds what keeps a plan from starting or promoting a resource, as data.
//! [`explain`](crate::explain) has the details, in words.

use hashbrown::{HashMap, HashSet};

use crate::Plan;
use crate::action::{flag, rel};
use crate::constraint_table::Side;
use crate::constraints::Colocation;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::score::INFINITY;
use crate::text::base_id;
use crate::trace::{Contribution, PromotionSource, Source, Trace, Unusable};

/// A reason why a resource does not run. Most name a node. The more specific ones sort first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Cause {
    /// It waits for a probe on this member, on which Pacemaker has not joined.
    Probe(String),
    /// It waits for a stop or a demotion on such a member.
    Stop(String),
    /// It waits until this node is fenced.
    Fencing(String),
    /// It needs this other resource.
    Resource(String),
    /// `shutdown-lock` ties it to this node.
    Lock(String),
    /// Failures keep it off this node.
    Failure(String),
    Standby(String),
    Maintenance(String),
    /// Pacemaker does not run on this node, or is stopping.
    Offline(String),
    /// Its agent does not allow a promotion on this node.
    PromotionScore(String),
    /// The constraints or the capacity rule out all nodes.
    Configuration,
}

/// Why the plan brings none of the `instances` into `role`, which is `Started` or `Promoted`. The
/// list is sorted and not empty. The plan must have a trace.
pub fn causes(plan: &Plan, instances: &[RscIx], role: Role) -> Vec<Cause> {
    let no_trace = Trace::default();
    let trace = plan.trace.as_deref().unwrap_or(&no_trace);
    let lineage =
        |rsc: &RscIx| std::iter::successors(Some(*rsc), |it| plan.cluster.rscs[*it].parent);
    let mut family = Vec::from_iter(instances.iter().flat_map(lineage));
    family.sort_unstable();
    family.dedup();
    let search = Search { plan, trace, instances, family, role };
    let mut found = search.missing_primaries();
    if instances.iter().any(|rsc| is_chosen(plan, *rsc, role)) {
        found.extend(search.blockers());
    } else if found.is_empty() {
        found.extend(search.stranded().map(|it| vec![it]).unwrap_or_else(|| {
            plan.cluster.node_order.iter().filter_map(|it| search.of_node(*it)).collect()
        }));
    }
    found.sort();
    found.dedup();
    if found.is_empty() { vec![Cause::Configuration] } else { found }
}

/// The starts and promotions that wait for fencing, each with the node to be fenced.
pub fn awaiting_fencing(plan: &Plan) -> HashMap<RscIx, NodeIx> {
    let mut followers: HashMap<ActIx, Vec<ActIx>> = HashMap::new();
    let mut queue = Vec::new();
    for step in plan.graph.steps() {
        step.inputs.iter().for_each(|it| followers.entry(*it).or_default().push(step.action));
        let target = crate::held::fenced_node(&plan.actions[step.action]);
        queue.extend(target.filter(|it| !plan.cluster.is_guest(*it)).map(|it| (step.action, it)));
    }
    let mut waiting = HashMap::new();
    while let Some((ix, node)) = queue.pop() {
        let action = &plan.actions[ix];
        waiting.extend(action.rsc.filter(|_| brings_up(&action.task)).map(|rsc| (rsc, node)));
        queue.extend(followers.remove(&ix).into_iter().flatten().map(|it| (it, node)));
    }
    waiting
}

fn brings_up(task: &str) -> bool {
    matches!(task, "start" | "running" | "promote" | "promoted")
}

fn is_chosen(plan: &Plan, rsc: RscIx, role: Role) -> bool {
    plan.assigned_node(rsc).is_some() && (role != Role::Promoted || plan.next_role(rsc) == role)
}

/// The actions that a primitive needs for a role, and that cannot run.
fn blocked_actions(plan: &Plan, rsc: RscIx, role: Role) -> impl Iterator<Item = ActIx> {
    plan.actions.of(rsc).iter().copied().filter(move |ix| {
        let action = &plan.actions[*ix];
        let is_needed =
            action.task == "start" || action.task == "promote" && role == Role::Promoted;
        is_needed && action.not(flag::RUNNABLE | flag::OPTIONAL)
    })
}

/// Whether a resource has this role after the transition. One instance of a clone is enough.
fn will_serve(plan: &Plan, rsc: RscIx, role: Role) -> bool {
    let r = &plan.cluster.rscs[rsc];
    match r.variant {
        Variant::Primitive => {
            is_chosen(plan, rsc, role) && blocked_actions(plan, rsc, role).next().is_none()
        }
        Variant::Group => r.children.iter().all(|it| will_serve(plan, *it, role)),
        _ => plan.cluster.leaves(rsc).into_iter().any(|it| will_serve(plan, it, role)),
    }
}

fn is_ban(it: &&Contribution) -> bool {
    it.added.or(it.after).is_none_or(|score| score <= -INFINITY)
}

struct Search<'a> {
    plan: &'a Plan,
    trace: &'a Trace,
    instances: &'a [RscIx],
    /// The instances and their ancestors, sorted.
    family: Vec<RscIx>,
    role: Role,
}

impl Search<'_> {
    fn other(&self, rsc: RscIx) -> Cause {
        Cause::Resource(base_id(&self.plan.cluster.rscs[rsc].id).into())
    }

    /// Without fencing, the history of a lost node counts only because of `shutdown-lock`.
    fn unclean(&self, node: String, is_active_there: bool) -> Cause {
        let options = &self.plan.cluster.options;
        if options.fencing {
            Cause::Fencing(node)
        } else if options.shutdown_lock && is_active_there {
            Cause::Lock(node)
        } else {
            Cause::Offline(node)
        }
    }

    fn missing_primaries(&self) -> Vec<Cause> {
        let constraints = &self.plan.constraints;
        let all = self.family.iter().flat_map(|it| constraints.colocations_of(*it, Side::ThisWith));
        let is_missing = |it: &&Colocation| {
            it.score >= INFINITY
                && (it.dependent_role != Role::Promoted || self.role == Role::Promoted)
                && !will_serve(self.plan, it.primary, it.primary_role)
        };
        all.map(|ix| &constraints[*ix])
            .filter(is_missing)
            .map(|it| self.other(it.primary))
            .collect()
    }

    /// Follows the blocked actions back to those that cannot run for a reason of their own.
    fn blockers(&self) -> Vec<Cause> {
        let (plan, mut found) = (self.plan, Vec::new());
        let chosen = self.instances.iter().filter(|it| is_chosen(plan, **it, self.role));
        let mut queue = Vec::from_iter(chosen.flat_map(|it| blocked_actions(plan, *it, self.role)));
        let mut visited = HashSet::new();
        while let Some(ix) = queue.pop() {
            let action = &plan.actions[ix];
            if action.is(flag::RUNNABLE) || !visited.insert(ix) {
                continue;
            }
            let node = action.node.map(|it| &plan.cluster.nodes[it]);
            let other = action.rsc.filter(|it| self.family.binary_search(it).is_err());
            match (node, other, action.task.as_str()) {
                (Some(it), _, "monitor") if it.pending => {
                    found.push(Cause::Probe(it.name.to_string()))
                }
                (Some(it), _, "stop" | "demote") if it.pending => {
                    found.push(Cause::Stop(it.name.to_string()))
                }
                (Some(it), ..) if it.unclean => found.push(self.unclean(it.name.to_string(), true)),
                (_, Some(rsc), task) if brings_up(task) || !plan.cluster.rscs[rsc].managed => {
                    found.push(self.other(rsc))
                }
                _ => {
                    let blocks = rel::FIRST_BLOCKS_THEN | rel::MIN_RUNNABLE;
                    let before = action.before.iter().filter(|it| it.flags & blocks != 0);
                    queue.extend(before.map(|it| it.action));
                    queue.extend(self.trace.blocked_by.get(&ix));
                }
            }
        }
        found
    }

    /// No instance is promoted while one that no controller can demote has the role.
    fn stranded(&self) -> Option<Cause> {
        let cluster = &self.plan.cluster;
        let promoted =
            self.instances.iter().filter(|it| cluster.role(**it, true) == Role::Promoted);
        let mut nodes = promoted.flat_map(|it| &cluster.rscs[*it].active);
        nodes.find(|it| cluster.nodes[**it].pending).map(|it| Cause::Stop(cluster.node_name(*it)))
    }

    /// Why the resource does not get the role on a node. `None` if the configuration rules that out.
    fn of_node(&self, node: NodeIx) -> Option<Cause> {
        let (cluster, name) = (&self.plan.cluster, self.plan.cluster.node_name(node));
        if let Some(rsc) =
            self.instances.iter().find(|it| self.plan.assigned_node(**it) == Some(node))
        {
            return self.lacks_promotion_score(*rsc).then_some(Cause::PromotionScore(name));
        }
        cluster.rscs[*self.instances.first()?].allowed.get(node)?;
        let all = self.family.iter().flat_map(|it| self.trace.contributions(*it, node));
        let mut found = Vec::new();
        for ban in all.filter(is_ban) {
            match ban.source {
                Source::Location(_) | Source::Discovery | Source::NotOnRemote => return None,
                Source::ShutdownLock(to) => found.push(Cause::Lock(cluster.node_name(to))),
                Source::Threshold { .. } | Source::Failure { .. } | Source::OnFail => {
                    found.push(Cause::Failure(name.clone()))
                }
                _ => {}
            }
        }
        let n = &cluster.nodes[node];
        let is_active = self.instances.iter().any(|it| cluster.rscs[*it].active.contains(&node));
        found.extend(n.unusable().map(|why| match why {
            Unusable::Unclean => self.unclean(name, is_active),
            Unusable::Maintenance => Cause::Maintenance(name),
            Unusable::FailStandby => Cause::Failure(name),
            // A member without Pacemaker counts as in standby.
            Unusable::Standby if !n.pending => Cause::Standby(name),
            _ => Cause::Offline(name),
        }));
        found.into_iter().min()
    }

    fn lacks_promotion_score(&self, rsc: RscIx) -> bool {
        let mut steps = self.trace.promotion.iter().filter(|it| it.rsc == rsc);
        steps.any(|it| {
            it.after < 0
                && matches!(it.source, PromotionSource::Attribute | PromotionSource::NoAttribute)
        })
    }
}
