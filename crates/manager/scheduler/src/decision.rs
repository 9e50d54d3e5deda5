//! Describes a plan for the journal of events.

mod causes;
mod settled;
#[cfg(test)]
mod tests;
mod twice;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use events::{Cause, EventData, Provision, Ran, Step};
use xml::Element;

use crate::held::{Busy, Held};
use crate::model::Role;
use crate::summary::Item;
use crate::text::base_id;
use crate::{Cluster, Input, Plan};

/// The limits on a decision's steps and on its [`Ran`] entries, in bytes.
const STEPS_MAX: usize = 16 << 10;
const RAN_MAX: usize = 12 << 10;
/// The approximate size of a step or an entry in JSON, without its texts.
const OVERHEAD: usize = 80;

/// What an event says about a plan.
#[derive(Clone, Debug, Default)]
pub struct Decision {
    steps: Vec<Step>,
    omitted: u32,
    ran: Vec<Ran>,
    /// The resources that run on several nodes, with these nodes.
    pub twice: Vec<(String, Vec<String>)>,
    /// The event for a plan that changes nothing.
    pub settled: Option<EventData>,
}

impl Decision {
    /// `cib` is the input of `plan`.
    pub fn of(plan: &Plan, cib: &Element) -> Decision {
        let mut decision = Decision::of_items(&plan.changes);
        let causes = causes::add(plan, &mut decision.steps);
        decision.twice = twice::find(plan.cluster(), cib);
        decision.settled = settled::event(plan);
        for step in &mut decision.steps {
            let twice = decision.twice.iter().find(|(id, _)| step.resource.as_ref() == Some(id));
            if let Some((_, nodes)) = twice {
                let other = step.reason.take().map(|it| it + "; ").unwrap_or_default();
                step.reason = Some(format!("{other}it runs on {}", crate::explain::list(nodes)));
            }
        }
        decision.twice.retain(|(id, _)| !cib::jobs::is_being_adopted(cib, id));
        if !decision.steps.is_empty() {
            // The causes have made the reasons longer.
            decision.limit_steps();
            let cluster = plan.cluster();
            let input = Input { now: cluster.now, ..Input::default() };
            let revived = with_lost_nodes(cluster, cib).map(|cib| crate::status(&cib, input));
            decision.ran = ran(revived.as_deref().unwrap_or(cluster), &decision.steps, &causes);
        }
        decision
    }

    /// Whether the same CIB would have given another plan earlier.
    pub fn depends_on_time(&self) -> bool {
        self.ran.iter().any(|it| matches!(it.cause, Some(Cause::Date | Cause::MoveEnded)))
    }

    /// Notes which steps wait for the `busy` actions of earlier transitions.
    pub fn mark_held(&mut self, plan: &Plan, held: &Held, busy: &[Busy<'_>]) {
        let cluster = plan.cluster();
        self.settled = None;
        for step in &mut self.steps {
            let rsc = step.resource.as_ref().and_then(|id| cluster.find_resource(id));
            let cause = rsc.and_then(|rsc| busy.get(held.cause_of(plan, rsc)?));
            if let Some(Busy { resource, node, .. }) = cause {
                let other = step.reason.take().map(|it| it + "; ").unwrap_or_default();
                step.reason = Some(format!("{other}waits for an action of {resource} on {node}"));
            }
        }
        self.limit_steps();
    }

    fn limit_steps(&mut self) {
        let (steps, omitted) = within_limit(self.steps.drain(..));
        (self.steps, self.omitted) = (steps, self.omitted.saturating_add(omitted));
    }

    pub fn of_items(items: &[Item]) -> Decision {
        let (steps, omitted) = within_limit(items.iter().map(step));
        Decision { steps, omitted, ..Decision::default() }
    }

    /// `file` is the path of the saved input.
    pub fn event(self, transition: u32, file: Option<&str>) -> EventData {
        let Decision { steps, omitted, ran, .. } = self;
        let input =
            file.and_then(|file| Some(std::path::Path::new(file).file_stem()?.to_str()?.into()));
        EventData::Decision { transition, input, steps, omitted, ran }
    }
}

/// The steps that fit into an event, and the number of the others.
fn within_limit(all: impl ExactSizeIterator<Item = Step>) -> (Vec<Step>, u32) {
    let (count, mut size) = (all.len(), 0);
    let fits = |step: &Step| {
        let texts = [&step.resource, &step.from, &step.node, &step.reason];
        size += OVERHEAD + texts.into_iter().flatten().map(String::len).sum::<usize>();
        size <= STEPS_MAX
    };
    let steps: Vec<Step> = all.take_while(fits).collect();
    let omitted = u32::try_from(count - steps.len()).unwrap_or(u32::MAX);
    (steps, omitted)
}

fn step(item: &Item) -> Step {
    match item {
        Item::Node { task, node, reason } => {
            // The summary may append words to the task and to a guest node's name. Drop them.
            let first = |text: &str| text.split(' ').next().unwrap_or_default().to_owned();
            let (node, reason) = (Some(first(node)), Some(reason.clone()));
            Step { action: first(task).to_lowercase(), resource: None, from: None, node, reason }
        }
        Item::Rsc(change) => Step {
            action: change.verb.to_lowercase(),
            resource: Some(change.rsc.clone()),
            from: change
                .from
                .clone()
                .filter(|from| change.to.as_ref().is_some_and(|to| to != from)),
            node: change.to.clone().or_else(|| change.from.clone()),
            reason: match (&change.reason, change.blocked) {
                (Some(reason), true) => Some(format!("blocked: {reason}")),
                (None, true) => Some("blocked".to_owned()),
                (reason, false) => reason.clone(),
            },
        },
    }
}

/// Without fencing, the scheduler ignores what ran on a lost node. Returns a CIB in which such
/// nodes are online, or `None` if there are none.
pub fn with_lost_nodes(cluster: &Cluster, cib: &Element) -> Option<Arc<Element>> {
    let lost = cluster.nodes.iter().filter(|it| it.expected_up && !it.online && !it.unclean);
    let lost: BTreeSet<&str> = lost.map(|node| node.name.as_str()).collect();
    if lost.is_empty() {
        return None;
    }
    let mut cib = cib.clone();
    let is_lost = |state: &&mut Element| state.get("uname").is_some_and(|it| lost.contains(it));
    for state in cib.child_or_new("status").children_mut().filter(is_lost) {
        for (name, value) in [("in_ccm", "true"), ("crmd", "online"), ("join", "member")] {
            state.set(name, value);
        }
    }
    Some(Arc::new(cib))
}

fn ran(cluster: &Cluster, steps: &[Step], causes: &BTreeMap<String, Cause>) -> Vec<Ran> {
    let named: BTreeSet<&str> =
        steps.iter().filter_map(|step| step.resource.as_deref()).map(base_id).collect();
    let mut all: BTreeMap<&str, Ran> = BTreeMap::new();
    for rsc in cluster.primitives() {
        let r = &cluster.rscs[rsc];
        let Some(id) = named.get(base_id(&r.id)) else { continue };
        let provision = if r.fence_device {
            Provision::FenceDevice
        } else if cluster.rscs[cluster.top_below_bundle(rsc)].promotable {
            Provision::Promoted
        } else {
            Provision::Started
        };
        let new = || Ran {
            resource: (*id).into(),
            nodes: Vec::new(),
            provision,
            service: cluster.group_of(rsc).map(ToString::to_string),
            cause: causes.get(*id).copied(),
        };
        let nodes = &mut all.entry(id).or_insert_with(new).nodes;
        if provision != Provision::Promoted || r.orig_role == Role::Promoted {
            nodes.extend(r.active.iter().map(|node| cluster.nodes[*node].name.to_string()));
        }
    }
    let mut size = 0;
    let fits = |it: &Ran| {
        let names = it.nodes.iter().chain(&it.service).chain([&it.resource]);
        size += OVERHEAD + names.map(|it| it.len() + 3).sum::<usize>();
        size <= RAN_MAX
    };
    all.into_values().take_while(fits).collect()
}
