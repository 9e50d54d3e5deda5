//! The transitions that the DC executes at the same time.
//!
//! Usually there is one. If it is aborted and only slow actions keep it from ending, the DC plans
//! again and names the [busy](Transitions::busy) resources. The scheduler then returns a *partial*
//! graph, without what depends on them (`scheduler::held`). A complete plan follows when all graphs
//! have ended.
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
use super::graph::{Completion, Graph, Pass};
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
    /// Its `completion` says what follows the end of all graphs.
    latest: Graph,
    inherited: Inherited,
    /// A new plan may differ from the last one, or hold less.
    is_plan_due: bool,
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
        self.earlier.iter().chain([&self.latest]).filter(|it| !it.complete)
    }

    pub fn active_mut(&mut self) -> impl Iterator<Item = &mut Graph> {
        self.earlier.iter_mut().chain([&mut self.latest]).filter(|it| !it.complete)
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
        self.active().all(|it| graph.is_partial && it.id != graph.id)
    }

    pub fn start(&mut self, mut graph: Graph) {
        if graph.is_partial {
            graph.plan_again_afterwards();
        }
        self.earlier.push(std::mem::replace(&mut self.latest, graph));
        self.earlier.retain(|it| !it.complete);
    }

    /// [`Graph::fire`] for each graph. The oldest gets a free slot first.
    pub fn fire(&mut self, batch_limit: usize, job_limit: impl Fn(&str) -> usize) -> Vec<ActionId> {
        let (mut graphs, mut started) = (Vec::from_iter(self.active_mut()), Vec::new());
        for _ in 0..graphs.len() {
            let graph = graphs.remove(0);
            let others = Vec::from_iter(graphs.iter().map(|it| &**it));
            let actions = graph.fire(batch_limit, &job_limit, &others).into_iter();
            started.extend(actions.map(|action| ActionId { transition: graph.id, action }));
            graphs.push(graph);
        }
        started
    }

    /// Returns the numbers of the graphs that the last pass has ended.
    pub fn end_pass(&mut self, now: Time) -> Vec<(i32, Pass)> {
        let outcomes = self.active_mut().map(|it| (it.id, it.outcome()));
        let ended =
            Vec::from_iter(outcomes.filter(|it| matches!(it.1, Pass::Complete | Pass::Terminated)));
        if self.inherited.expire(now)
            || ended.iter().any(|(id, _)| self.graph(*id).is_some_and(|graph| graph.is_awaited))
        {
            self.plan_soon();
        }
        ended
    }

    pub fn finish(&mut self, id: ActionId) {
        let Some(graph) = self.graph_mut(id.transition) else { return };
        graph.finish(id.action);
        // Without an abort, the graph itself runs what follows the action.
        if graph.is_awaited && graph.abort_priority > 0 {
            self.plan_soon();
        }
    }

    /// The running action that cancels a recurring operation.
    pub fn cancellation(&self, node_id: &str, op_key: &OpKey) -> Option<ActionId> {
        self.active().find_map(|it| {
            Some(ActionId { transition: it.id, action: it.cancellation(node_id, op_key)? })
        })
    }

    /// Applies `abort` to each graph, and returns the numbers of those that it has changed.
    pub fn abort(
        &mut self,
        completion: Completion,
        abort: impl Fn(&mut Graph) -> bool,
    ) -> Vec<i32> {
        let changed = self.active_mut().filter_map(|it| abort(it).then_some(it.id)).collect();
        self.latest.completion = self.latest.completion.max(completion);
        self.is_plan_due |= completion == Completion::Restart;
        changed
    }

    /// Requests a plan for when only slow actions run, or none.
    pub fn plan_soon(&mut self) {
        self.is_plan_due = true;
        self.latest.plan_again_afterwards();
    }

    pub fn is_plan_due(&self) -> bool {
        self.is_plan_due
    }

    pub fn clear_plan_due(&mut self) {
        self.is_plan_due = false;
    }

    /// When the last of the running actions becomes slow, if that is still to come.
    pub fn slow_from(&self, now: Time) -> Option<Time> {
        self.running().map(|it| it.initiated_at + SLOW).max().filter(|at| now < *at)
    }

    /// When a pass is needed although no result has arrived.
    pub fn next_pass(&self, now: Time) -> Option<Time> {
        self.slow_from(now).into_iter().chain(self.inherited.next_deadline()).min()
    }

    /// A shutdown that was requested is in the last plan again. One after an error would be lost.
    pub fn allow_another(&self, is_shutdown_requested: bool) -> bool {
        (is_shutdown_requested || self.latest.completion != Completion::Shutdown)
            && self.latest.unfinished().iter().all(|it| it.kind != Kind::Cluster)
    }

    /// The resources and nodes of the unfinished actions, for a request to the scheduler.
    pub fn busy(&mut self) -> Vec<Busy<'_>> {
        self.active_mut().for_each(|it| it.is_awaited = true);
        let (mut all, mut seen) = (Vec::from_iter(self.inherited.busy()), BTreeSet::new());
        for action in self.active().flat_map(Graph::unfinished) {
            let Some(resource) = action.resource() else { continue };
            let ends = ["CRM_meta_migrate_source", "CRM_meta_migrate_target"];
            let ends = ends.into_iter().filter_map(|name| action.meta(name));
            let own = Busy { resource, node: action.on_node(), stops: action.task.is_stopping() };
            let busy =
                [own].into_iter().chain(ends.map(|node| Busy { resource, node, stops: false }));
            all.extend(busy.filter(|it| seen.insert(*it)));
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
