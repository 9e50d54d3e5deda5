//! The transitions that the DC executes at the same time.
//!
//! Usually there is one. If it is aborted and only slow actions keep it from ending, the DC plans
//! again and names the [busy](Transitions::busy) resources. The scheduler then returns a *partial*
//! graph, without what depends on them (`scheduler::held`). A complete plan follows when all graphs
//! have ended. `planner` decides when the DC plans.
//!
//! An abort applies to all graphs. The end of an action aborts none: two clones with slow
//! notifications would interrupt each other indefinitely.
//!
//! No graph starts while fencing, a shutdown or another action of a controller is unfinished, so
//! these always belong to the [latest](Transitions::latest) graph. Starts wait for fencing anyway.

use std::collections::BTreeSet;
use std::time::Duration;

use base::{Now, Time};
use cib::task::OpKey;
use scheduler::held::Busy;
use scheduler::text::base_id;
use xml::Element;

use super::action::{GraphAction, Kind};
use super::graph::{Graph, Pass, Scope};
use super::inherited::Inherited;

/// An action is slow after this time. Waiting for the quick ones saves scheduler runs, and by now
/// the CIB has the others as pending.
const SLOW: Duration = Duration::from_millis(400);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ActionId {
    pub transition: i32,
    pub action: i32,
}

#[derive(Debug, Default)]
pub struct Transitions {
    /// Oldest first. Those that have ended stay until the next graph starts.
    earlier: Vec<Graph>,
    latest: Graph,
    inherited: Inherited,
}

impl Transitions {
    pub fn latest(&self) -> &Graph {
        &self.latest
    }

    pub fn latest_mut(&mut self) -> &mut Graph {
        &mut self.latest
    }

    /// The graph with this number. `None` if it never started here, or if it has ended and a later
    /// graph has started since.
    pub fn graph(&self, transition: i32) -> Option<&Graph> {
        self.earlier.iter().chain([&self.latest]).find(|graph| graph.id == transition)
    }

    pub fn graph_mut(&mut self, transition: i32) -> Option<&mut Graph> {
        self.earlier.iter_mut().chain([&mut self.latest]).find(|graph| graph.id == transition)
    }

    pub fn action_mut(&mut self, id: ActionId) -> Option<&mut GraphAction> {
        self.graph_mut(id.transition)?.action_mut(id.action)
    }

    /// The graphs that have not ended, oldest first.
    pub fn active(&self) -> impl Iterator<Item = &Graph> {
        self.earlier.iter().chain([&self.latest]).filter(|graph| !graph.complete)
    }

    pub fn active_mut(&mut self) -> impl Iterator<Item = &mut Graph> {
        self.earlier.iter_mut().chain([&mut self.latest]).filter(|graph| !graph.complete)
    }

    pub fn have_ended(&self) -> bool {
        self.active().next().is_none() && self.inherited.busy().next().is_none()
    }

    /// Call it with each input of the scheduler. With `None`, no action is inherited.
    pub fn inherit(&mut self, now: Now, cib: Option<&Element>) {
        let mut inherited = std::mem::take(&mut self.inherited);
        let Some(cib) = cib else { return };
        inherited.read(
            now,
            cib,
            &self.running().filter_map(GraphAction::resource).map(base_id).collect(),
        );
        self.inherited = inherited;
    }

    pub fn running(&self) -> impl Iterator<Item = &GraphAction> {
        self.active().flat_map(Graph::running)
    }

    /// A restarted scheduler may repeat the number of a graph that still runs.
    pub fn may_start(&self, graph: &Graph) -> bool {
        self.active().all(|active| graph.scope == Scope::Partial && active.id != graph.id)
    }

    pub fn start(&mut self, graph: Graph) {
        self.earlier.push(std::mem::replace(&mut self.latest, graph));
        self.earlier.retain(|graph| !graph.complete);
    }

    /// [`Graph::fire`] for each graph. The oldest gets a free slot first.
    pub fn fire(&mut self, batch_limit: usize, job_limit: impl Fn(&str) -> usize) -> Vec<ActionId> {
        let (mut graphs, mut started) = (Vec::from_iter(self.active_mut()), Vec::new());
        for _ in 0..graphs.len() {
            let graph = graphs.remove(0);
            let others = Vec::from_iter(graphs.iter().map(|other| &**other));
            let actions = graph.fire(batch_limit, &job_limit, &others).into_iter();
            started.extend(actions.map(|action| ActionId { transition: graph.id, action }));
            graphs.push(graph);
        }
        started
    }

    /// Returns the numbers of the graphs that the last pass has ended.
    pub fn end_pass(&mut self) -> Vec<(i32, Pass)> {
        let outcomes = self.active_mut().map(|graph| (graph.id, graph.outcome()));
        outcomes.filter(|(_, pass)| matches!(pass, Pass::Complete | Pass::Terminated)).collect()
    }

    /// Stops waiting for the actions of an earlier DC that have outlasted their timeout. Returns
    /// whether there were any.
    pub fn expire_inherited(&mut self, now: Time) -> bool {
        self.inherited.expire(now)
    }

    pub fn finish(&mut self, id: ActionId) {
        if let Some(graph) = self.graph_mut(id.transition) {
            graph.finish(id.action);
        }
    }

    /// The running action that cancels a recurring operation.
    pub fn cancellation(&self, node_id: &str, op_key: &OpKey) -> Option<ActionId> {
        self.active().find_map(|graph| {
            Some(ActionId { transition: graph.id, action: graph.cancellation(node_id, op_key)? })
        })
    }

    /// When the last of the running actions becomes slow, if that is still to come.
    fn slow_from(&self, now: Time) -> Option<Time> {
        self.running().map(|action| action.initiated_at + SLOW).max().filter(|at| now < *at)
    }

    /// When a pass is needed although no result has arrived.
    pub fn next_pass(&self, now: Time) -> Option<Time> {
        self.slow_from(now).into_iter().chain(self.inherited.next_deadline()).min()
    }

    /// Whether another graph may start before these have ended. `are_concurrent_allowed` is the
    /// cluster option for concurrent transitions.
    pub fn allow_another(&self, are_concurrent_allowed: bool) -> bool {
        // Only a plan shows whether an inherited action has ended.
        (are_concurrent_allowed || self.active().next().is_none())
            && self.latest.unfinished().iter().all(|action| action.kind != Kind::Cluster)
    }

    /// Whether all running actions are slow, and [another graph may start](Self::allow_another).
    pub fn have_only_slow_actions(&self, now: Time, are_concurrent_allowed: bool) -> bool {
        self.slow_from(now).is_none() && self.allow_another(are_concurrent_allowed)
    }

    /// The resources and nodes of the unfinished actions, for a request to the scheduler.
    pub fn busy(&self) -> Vec<Busy<'_>> {
        let (mut all, mut seen) = (Vec::from_iter(self.inherited.busy()), BTreeSet::new());
        for action in self.active().flat_map(Graph::unfinished) {
            let Some(resource) = action.resource() else { continue };
            let ends = ["CRM_meta_migrate_source", "CRM_meta_migrate_target"];
            let ends = ends.into_iter().filter_map(|name| action.meta(name));
            let own = Busy { resource, node: action.on_node(), stops: action.task.is_stopping() };
            let busy =
                [own].into_iter().chain(ends.map(|node| Busy { resource, node, stops: false }));
            all.extend(busy.filter(|busy| seen.insert(*busy)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controld::transition::result::{Record, ResultKind};

    /// Starts a graph and its only action, which has the number 1.
    fn start(transitions: &mut Transitions, transition: i32) {
        let text = format!(
            "<transition_graph cluster-delay='60s' transition_id='{transition}'><synapse>\
             <action_set><rsc_op id='1' operation='start' on_node='a' on_node_uuid='1'/>\
             </action_set></synapse></transition_graph>"
        );
        transitions.start(Graph::unpack(&xml::parse(&text).unwrap(), "", |_| false).unwrap());
        assert_eq!(transitions.fire(0, |_| 10), [ActionId { transition, action: 1 }]);
    }

    fn result_of(transition: i32) -> Record {
        let key = format!("1:{transition}:0:dc");
        Record::read(&Element::new("lrm_rsc_op").with("transition-key", key)).unwrap()
    }

    #[test]
    fn an_unknown_number_does_not_select_the_latest_graph() {
        let mut transitions = Transitions::default();
        start(&mut transitions, 4);
        start(&mut transitions, 5);
        for known in [4, 5] {
            assert_eq!(transitions.graph(known).map(|graph| graph.id), Some(known));
            assert!(transitions.awaits("dc", &result_of(known).key));
        }
        for unknown in [3, 6] {
            let (id, result) = (ActionId { transition: unknown, action: 1 }, result_of(unknown));
            assert!(transitions.graph(unknown).is_none() && transitions.action_mut(id).is_none());
            assert!(!transitions.awaits("dc", &result.key));
            assert_eq!(transitions.classify("dc", &result), ResultKind::Unexpected("Old event"));
            transitions.finish(id);
            assert_eq!(transitions.running().count(), 2);
        }
    }
}
