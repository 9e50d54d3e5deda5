//! Builds the transition graph: selects its actions and their inputs.
//! Source: `spec/scheduler-graph.md` §1.

mod dot;
mod element;

use xml::Element;

use crate::action::{flag, rel};
use crate::ids::{ActIx, RscIx};
use crate::model::Variant;
use crate::trace::Origin;
use crate::{Plan, Scheduler};

/// One action of the graph, and what it waits for.
#[derive(Clone, Debug)]
struct Synapse {
    action: ActIx,
    /// A range in [`Graph::inputs`].
    inputs: std::ops::Range<usize>,
    priority: i32,
}

/// The actions of a transition and their dependencies. XML is generated on demand, because the tree
/// for a large transition is many times larger than this representation.
#[derive(Clone, Debug, Default)]
pub struct Graph {
    /// The root element, without its synapses.
    root: Element,
    synapses: Vec<Synapse>,
    /// The inputs of all synapses, concatenated.
    inputs: Vec<ActIx>,
}

/// A borrowed view of a synapse, used to execute the graph.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step<'a> {
    pub(crate) action: ActIx,
    /// Actions that must complete first.
    pub(crate) inputs: &'a [ActIx],
    /// Priority, 0 if it has none.
    pub(crate) priority: i32,
}

impl Graph {
    /// The number of actions.
    pub fn len(&self) -> usize {
        self.synapses.len()
    }

    pub fn is_empty(&self) -> bool {
        self.synapses.is_empty()
    }

    /// An attribute of the root element.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        self.root.get(name)
    }

    /// The other actions are also removed from the inputs of those that stay.
    pub(crate) fn retain(&mut self, keep: impl Fn(ActIx) -> bool) {
        self.synapses.retain(|synapse| keep(synapse.action));
        let all = std::mem::take(&mut self.inputs);
        for synapse in &mut self.synapses {
            let start = self.inputs.len();
            self.inputs.extend(all[synapse.inputs.clone()].iter().filter(|it| keep(**it)));
            synapse.inputs = start..self.inputs.len();
        }
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = Step<'_>> {
        self.synapses.iter().map(|synapse| Step {
            action: synapse.action,
            inputs: &self.inputs[synapse.inputs.clone()],
            priority: synapse.priority,
        })
    }
}

impl Scheduler {
    /// Builds the graph: stage N of the pipeline (`spec/scheduler.md` §3).
    pub(crate) fn create_graph(&mut self, transition_id: u32, compat_2_1: bool) -> Graph {
        let o = &self.cluster.options;
        let timeout = if compat_2_1 { "stonith-timeout" } else { "fencing-timeout" };
        let start_offset = if o.start_failure_fatal { "INFINITY" } else { "1" };
        let mut root = Element::new("transition_graph")
            .with("cluster-delay", o.cluster_delay.clone())
            .with(timeout, o.fencing_timeout.clone())
            .with("failed-stop-offset", "INFINITY")
            .with("failed-start-offset", start_offset)
            .with("batch-limit", o.batch_limit.clone())
            .with("transition_id", transition_id.to_string());
        if let Some(limit) = &o.migration_limit {
            root.set("migration-limit", limit.clone());
        }
        let mut builder = Graph { root, ..Graph::default() };
        for rsc in self.cluster.top.clone() {
            self.add_resource(rsc, &mut builder);
        }
        self.add_maintenance(&mut builder);
        let all: Vec<ActIx> = self.actions.ids().rev().collect();
        for ix in all {
            self.add_action(ix, &mut builder);
        }
        // A running cluster must notice when a rule changes the parameters of a resource that this
        // graph starts. For a file, Pacemaker 3.0.3 leaves these rules out of `recheck-by`.
        if self.cluster.feature_set.is_some() {
            for action in builder.steps().map(|step| &self.actions[step.action]) {
                if let Some(rsc) = action.rsc.filter(|_| action.task == "start") {
                    self.cluster.evaluate_param_rules(rsc, action.node);
                }
            }
        }
        if let Some(at) = self.cluster.recheck_by().filter(|at| *at > 0) {
            builder.root.set("recheck-by", at.to_string());
        }
        builder
    }

    fn add_own_actions(&mut self, rsc: RscIx, builder: &mut Graph) {
        for ix in self.actions.of(rsc).to_vec().into_iter().rev() {
            self.add_action(ix, builder);
        }
    }

    fn add_resource(&mut self, rsc: RscIx, builder: &mut Graph) {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive | Variant::Group => {
                self.add_own_actions(rsc, builder);
                for child in self.cluster.rscs[rsc].children.clone() {
                    self.add_resource(child, builder);
                }
            }
            Variant::Clone => {
                for ix in self.actions.of(rsc).to_vec().into_iter().rev() {
                    // The clone's action becomes required if that of any instance is.
                    let seen = self.actions.effective_flags(&self.cluster, ix, None);
                    let own = &mut self.actions[ix].flags;
                    *own = (*own & !flag::OPTIONAL) | (seen & flag::OPTIONAL & *own);
                }
                self.with_origin(|| Origin::Notify(rsc), |sched| sched.create_notifications(rsc));
                for child in self.cluster.rscs[rsc].children.clone() {
                    self.add_resource(child, builder);
                }
                self.add_own_actions(rsc, builder);
            }
            Variant::Bundle => {
                if let Some(inner) = self.cluster.rscs[rsc].bundle.inner {
                    self.add_resource(inner, builder);
                }
                for replica in self.cluster.rscs[rsc].bundle.replicas.clone() {
                    for part in
                        [replica.ip, Some(replica.container), replica.remote].into_iter().flatten()
                    {
                        self.add_resource(part, builder);
                    }
                }
            }
        }
    }

    /// Adds the action that notifies remote nodes of a change in their maintenance state.
    fn add_maintenance(&mut self, builder: &mut Graph) {
        let changed = self.cluster.node_order.iter().any(|node| {
            let n = &self.cluster.nodes[*node];
            self.cluster.is_remote_kind(*node) && n.maintenance != n.remote_maint
        });
        if changed {
            let ix = self.pseudo_op("maintenance_nodes");
            self.actions[ix].flags |= flag::ALWAYS;
            self.add_action(ix, builder);
        }
    }

    /// Whether an action belongs in the graph. Source: §1.2.
    fn eligible(&self, ix: ActIx) -> bool {
        let action = &self.actions[ix];
        if action.not(flag::RUNNABLE) || (action.is(flag::OPTIONAL) && action.not(flag::ALWAYS)) {
            return false;
        }
        if let Some(rsc) = action.rsc
            && !self.cluster.rscs[rsc].managed
            && action.task != "monitor"
        {
            let recurring = action.meta.get("interval").is_some_and(|i| i != "0");
            if !recurring {
                return false;
            }
        }
        if action.is(flag::PSEUDO) || matches!(action.task.as_str(), "stonith" | "do_shutdown") {
            return true;
        }
        let Some(node) = action.node else { return false };
        if action.is(flag::ON_DC) {
            return true;
        }
        let n = &self.cluster.nodes[node];
        if self.cluster.is_guest(node) && !n.remote_reset {
            return true;
        }
        n.online && !n.unclean
    }

    /// Sorts an action's predecessors by id, and merges the relations to the same predecessor.
    fn merge_inputs(&mut self, ix: ActIx) {
        if self.actions[ix].is(flag::DEDUPLICATED) {
            return;
        }
        self.actions[ix].flags |= flag::DEDUPLICATED;
        let mut before = std::mem::take(&mut self.actions[ix].before);
        before.reverse();
        before.sort_by_key(|relation| relation.action);
        before.dedup_by(|later, earlier| {
            let same = later.action == earlier.action;
            if same {
                earlier.flags |= later.flags;
                earlier.graphed |= later.graphed;
            }
            same
        });
        self.actions[ix].before = before;
    }

    fn add_action(&mut self, ix: ActIx, builder: &mut Graph) {
        self.merge_inputs(ix);
        if self.actions[ix].is(flag::ADDED) || !self.eligible(ix) {
            return;
        }
        self.actions[ix].flags |= flag::ADDED;
        let action = &self.actions[ix];
        let priority = action.rsc.map_or(0, |r| self.cluster.rscs[r].priority).max(action.priority);
        let first_input = builder.inputs.len();
        for at in 0..self.actions[ix].before.len() {
            if self.accept_input(ix, at) {
                self.actions[ix].before[at].graphed = true;
                builder.inputs.push(self.actions[ix].before[at].action);
            }
        }
        let inputs = first_input..builder.inputs.len();
        builder.synapses.push(Synapse { action: ix, inputs, priority });
    }

    /// Whether the action's predecessor at index `at` becomes an input in the graph. Source: §1.3.
    pub(crate) fn accept_input(&mut self, ix: ActIx, at: usize) -> bool {
        let input = self.actions[ix].before[at];
        let (flags, first) = (input.flags, &self.actions[input.action]);
        if input.graphed {
            return true;
        }
        if flags == rel::NONE {
            return false;
        }
        let runnable = first.is(flag::RUNNABLE);
        let weak = rel::ORDERED | rel::THEN_GRAPHS_FIRST | rel::FIRST_GRAPHS_THEN;
        if !runnable && flags & !weak == 0 {
            return false;
        }
        if !runnable && flags & (rel::MIN_RUNNABLE | rel::UNMIGRATABLE_THEN_BLOCKS) != 0 {
            return false;
        }
        let migratable = first.is(flag::MIGRATABLE);
        if flags & rel::IF_FIRST_UNMIGRATABLE != 0 && migratable {
            return false;
        }
        if flags == rel::ORDERED && migratable && first.key.ends_with("_stop_0") {
            return false;
        }
        let then = &self.actions[ix];
        if flags == rel::IF_ON_SAME_NODE_OR_TARGET {
            let mut keep = first.node.is_some() && first.not(flag::OPTIONAL);
            if let Some(rsc) = then.rsc
                && then.task == "migrate_to"
            {
                let assigned = self.assignments.node(rsc);
                keep = match (first.node, assigned) {
                    (Some(a), Some(b)) => a == b,
                    _ => true,
                } && first.not(flag::OPTIONAL);
            } else if first.node != then.node {
                keep = false;
            }
            if !keep {
                self.actions[ix].before[at].flags = rel::NONE;
                return false;
            }
        } else if flags == rel::IF_REQUIRED_ON_SAME_NODE {
            let apart = first.node.is_some() && then.node.is_some() && first.node != then.node;
            if apart || first.is(flag::OPTIONAL) {
                self.actions[ix].before[at].flags = rel::NONE;
                return false;
            }
        } else if let Some(rsc) = first.rsc
            && first.rsc != then.rsc
            && self.cluster.rscs[rsc].failed
            && !self.cluster.rscs[rsc].managed
            && first.key.ends_with("_stop_0")
            && then.rsc.is_some_and(|r| self.cluster.rscs[r].variant == Variant::Clone)
        {
            return false;
        } else if first.is(flag::OPTIONAL)
            && first.not(flag::ALWAYS | flag::ADDED)
            && !self.eligible(input.action)
        {
            return false;
        }
        true
    }
}

impl Plan {
    fn synapse_element(&self, number: usize) -> Element {
        let entry = &self.graph.synapses[number];
        let mut synapse = Element::new("synapse").with("id", number.to_string());
        if entry.priority > 0 {
            synapse.set("priority", entry.priority.to_string());
        }
        let full = self.action_element(entry.action, true);
        synapse.push(Element::new("action_set").with_child(full));
        let mut inputs = Element::new("inputs");
        for input in &self.graph.inputs[entry.inputs.clone()] {
            let short = self.action_element(*input, false);
            inputs.push(Element::new("trigger").with_child(short));
        }
        synapse.push(inputs);
        synapse
    }

    /// The graph as the XML that the controller executes.
    pub fn graph_element(&self) -> Element {
        let mut root = self.graph.root.clone();
        for number in 0..self.graph.len() {
            root.push(self.synapse_element(number));
        }
        root
    }

    /// The XML text of the graph in chunks. Control characters are escaped as in Pacemaker.
    pub fn graph_chunks(&self) -> impl Iterator<Item = String> {
        let text = |element: &Element, depth: usize| {
            let mut text = String::new();
            element.write_pretty(&mut text, depth);
            let hex = [("&#10;", "&#x0A;"), ("&#9;", "&#x09;"), ("&#13;", "&#x0D;")];
            hex.iter().fold(text, |text, (decimal, hex)| {
                if text.contains(decimal) { text.replace(decimal, hex) } else { text }
            })
        };
        let mut head = text(&self.graph.root, 0);
        let mut tail = String::new();
        if !self.graph.is_empty() {
            head.truncate(head.trim_end_matches("/>\n").len());
            head.push_str(">\n");
            tail = format!("</{}>\n", self.graph.root.name());
        }
        let synapses = (0..self.graph.len()).map(move |n| text(&self.synapse_element(n), 1));
        std::iter::once(head).chain(synapses).chain(std::iter::once(tail))
    }

    pub fn graph_text(&self) -> String {
        self.graph_chunks().collect()
    }
}
