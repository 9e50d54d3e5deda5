//! The transition graph: actions, their dependencies, and which of them can start.
//!
//! A *synapse* is a set of actions that start together, with its *inputs*: the actions that must
//! complete first.
//!
//! [`Graph::fire`] returns the actions to start and [`Graph::finish`] records a result. Both visit
//! only the affected synapses, so the total cost is linear. The caller initiates the actions.
//!
//! Source: `spec/pacemaker-cluster.md` §6.2–6.4.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;
use cib::task::Task;
use xml::Element;

use super::action::{GraphAction, Kind, Removal, number, span};
use super::cost::count_visit;
use super::job_slots::{JobSlots, Limit, Queue};

/// The highest abort priority.
pub const INFINITY: i32 = 1_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    /// Waiting for this many inputs.
    Blocked(usize),
    /// Waiting for a job slot.
    Ready,
    /// Its actions were initiated.
    Running,
    /// All its actions have results.
    Done,
    /// An abort of a higher priority keeps it from starting.
    Skipped,
    /// The node of an action is lost: there will be no result.
    Failed,
}

/// Actions that start together, and what they wait for.
#[derive(Clone, Debug)]
struct Synapse {
    /// An abort of a higher priority keeps it from starting.
    priority: i32,
    /// The scheduler puts one action into each synapse.
    actions: Vec<GraphAction>,
    inputs: Vec<i32>,
    queue: Queue,
    stage: Stage,
}

/// How much of the scheduler's plan a graph has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    Whole,
    /// The scheduler has left out what depends on actions that were still running.
    Partial,
}

/// The outcome of one pass over the graph, that is, one call of [`Graph::fire`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pass {
    /// Something started.
    Active,
    /// Waiting for running actions, or for a slot that another graph occupies.
    Pending,
    /// No further action can run.
    Complete,
    /// Some actions could never start although nothing was aborted: the graph is inconsistent.
    Terminated,
}

/// The number of synapses in each state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// Initiated, without result.
    pub pending: usize,
    /// Started in the last pass.
    pub fired: usize,
    /// Prevented from starting by an abort, or failed because their node was lost.
    pub skipped: usize,
    /// Not started.
    pub incomplete: usize,
    pub completed: usize,
}

#[derive(Clone, Debug)]
pub struct Graph {
    pub id: i32,
    /// File the scheduler saved its input to.
    pub source: String,
    /// Added to the timeouts of actions.
    pub network_delay: Duration,
    /// How long fencing may take.
    pub stonith_timeout: Duration,
    /// The maximum number of concurrent actions; 0 means unlimited.
    pub batch_limit: usize,
    /// The maximum number of concurrent migrations per node, if there is one.
    pub migration_limit: Option<usize>,
    /// The fail count to add after a failed start.
    pub failed_start_offset: String,
    /// The fail count to add after a failed stop.
    pub failed_stop_offset: String,
    /// When the scheduler must run again, in seconds since 1970.
    pub recheck_by: Option<u64>,
    /// Nothing is left to do.
    pub complete: bool,
    pub scope: Scope,
    /// Actions of a lower priority do not start any more.
    pub abort_priority: i32,
    /// The abort priority for probes, which continue after another probe's unexpected result.
    probes_abort_priority: i32,
    /// A promotion score has changed since the graph was planned.
    has_old_scores: bool,
    synapses: Vec<Synapse>,
    /// By action id: the index of its synapse and its index within that synapse.
    positions: BTreeMap<i32, (usize, usize)>,
    /// By action id: the synapses that wait for it.
    dependents: BTreeMap<i32, Vec<usize>>,
    slots: JobSlots,
    /// Ids of initiated actions without a result.
    running: BTreeSet<i32>,
    deadlines: BTreeMap<i32, Time>,
    /// Actions that take a node down.
    down_actions: Vec<i32>,
    /// History deletions by this transition that have not yet appeared in the CIB.
    removals: BTreeSet<Removal>,
    counts: Counts,
    n_failed: usize,
}

impl Default for Graph {
    /// The blank graph of a new DC. It has no actions, and is complete.
    fn default() -> Graph {
        Graph {
            id: -1,
            source: "unknown".to_owned(),
            network_delay: Duration::from_secs(60),
            stonith_timeout: Duration::from_secs(60),
            batch_limit: 0,
            migration_limit: None,
            failed_start_offset: "INFINITY".to_owned(),
            failed_stop_offset: "INFINITY".to_owned(),
            recheck_by: None,
            complete: true,
            scope: Scope::Whole,
            abort_priority: 0,
            has_old_scores: false,
            synapses: Vec::new(),
            positions: BTreeMap::new(),
            dependents: BTreeMap::new(),
            slots: JobSlots::default(),
            running: BTreeSet::new(),
            deadlines: BTreeMap::new(),
            down_actions: Vec::new(),
            removals: BTreeSet::new(),
            probes_abort_priority: 0,
            counts: Counts::default(),
            n_failed: 0,
        }
    }
}

impl Graph {
    /// Parses a `<transition_graph>`. `source` is the saved scheduler input. Actions selected by
    /// `put_last` start after all others that are ready.
    pub fn unpack(
        xml: &Element,
        source: &str,
        put_last: impl Fn(&GraphAction) -> bool,
    ) -> Option<Graph> {
        let network_delay = span(xml.get("cluster-delay"))?;
        let mut graph = Graph {
            id: i32::try_from(number(xml, "transition_id")?).ok()?,
            source: source.to_owned(),
            network_delay,
            stonith_timeout: span(xml.get("stonith-timeout")).unwrap_or(network_delay),
            batch_limit: number(xml, "batch-limit").and_then(|n| n.try_into().ok()).unwrap_or(0),
            migration_limit: number(xml, "migration-limit")
                .and_then(|n| n.try_into().ok())
                .filter(|limit| *limit > 0),
            recheck_by: number(xml, "recheck-by").and_then(|at| at.try_into().ok()),
            complete: false,
            ..Graph::default()
        };
        if let Some(offset) = xml.get("failed-start-offset") {
            graph.failed_start_offset = offset.to_owned();
        }
        if let Some(offset) = xml.get("failed-stop-offset") {
            graph.failed_stop_offset = offset.to_owned();
        }
        let mut synapses: Vec<Synapse> =
            xml.children_named("synapse").filter_map(Synapse::read).collect();
        promote_after_probes(&mut synapses);
        // Clear failures first. Otherwise the clearing could also erase a new failure of a monitor
        // that starts at the same time.
        synapses.sort_by_key(|synapse| {
            let clears = synapse.actions.iter().any(GraphAction::clears_failures);
            (synapse.actions.iter().any(&put_last), !clears)
        });
        for synapse in synapses {
            graph.add(synapse);
        }
        Some(graph)
    }

    fn add(&mut self, mut synapse: Synapse) {
        let at = self.synapses.len();
        // Drop duplicate action ids, because their results would be ambiguous.
        synapse.actions.retain(|action| !self.positions.contains_key(&action.id));
        if synapse.actions.is_empty() {
            return;
        }
        for (within, action) in synapse.actions.iter().enumerate() {
            self.positions.insert(action.id, (at, within));
            if action.xml.child("downed").is_some() {
                self.down_actions.push(action.id);
            }
        }
        for input in &synapse.inputs {
            self.dependents.entry(*input).or_default().push(at);
        }
        synapse.queue = self.slots.queue_of(&synapse.actions);
        if synapse.stage == Stage::Ready {
            self.slots.enqueue(synapse.queue, at);
        }
        self.synapses.push(synapse);
    }

    pub fn actions(&self) -> impl Iterator<Item = &GraphAction> {
        self.synapses.iter().flat_map(|synapse| synapse.actions.iter()).inspect(|_| count_visit())
    }

    pub fn action(&self, id: i32) -> Option<&GraphAction> {
        let (at, within) = *self.positions.get(&id)?;
        Some(&self.synapses[at].actions[within])
    }

    /// Used to mark an action as failed before it is [finished](Self::finish).
    pub fn action_mut(&mut self, id: i32) -> Option<&mut GraphAction> {
        let (at, within) = *self.positions.get(&id)?;
        Some(&mut self.synapses[at].actions[within])
    }

    /// Actions that were initiated and have no result.
    pub fn running(&self) -> impl Iterator<Item = &GraphAction> {
        self.running.iter().filter_map(|id| self.action(*id)).inspect(|_| count_visit())
    }

    /// The priority of the synapse that holds an action.
    pub fn priority_of(&self, id: i32) -> i32 {
        self.positions.get(&id).map_or(0, |(at, _)| self.synapses[*at].priority)
    }

    /// Marks all startable actions as executed and returns their ids in order. `job_limit` gives a
    /// node's limit for resource actions. The caller must initiate each action and finish those
    /// that complete immediately. The running actions of the `others` count towards all limits.
    pub fn fire(
        &mut self,
        batch_limit: usize,
        job_limit: impl Fn(&str) -> usize,
        others: &[&Graph],
    ) -> Vec<i32> {
        let mut started = Vec::new();
        self.counts.fired = 0;
        let migrations = self.migration_limit.unwrap_or(usize::MAX);
        let limit = |node: &str| Limit { jobs: job_limit(node), migrations };
        let limits = self.slots.limits(limit, others.iter().map(|it| &it.slots));
        let n_others: usize = others.iter().map(|it| it.counts.pending).sum();
        let has_room = |pending| batch_limit == 0 || pending < batch_limit;
        while has_room(self.counts.pending) {
            // Fencing needs no slot, so it does not wait for other graphs.
            let limits = if has_room(self.counts.pending + n_others) { &limits[..] } else { &[] };
            let Some(at) = self.slots.next(limits) else { break };
            if self.has_old_scores
                && self.synapses[at].actions.iter().any(GraphAction::changes_role)
            {
                self.abort(INFINITY);
            }
            let may_start = self.may_start(at);
            let synapse = &mut self.synapses[at];
            self.slots.dequeue(synapse.queue, at);
            if !may_start {
                synapse.stage = Stage::Skipped;
                self.counts.skipped += 1;
                continue;
            }
            synapse.stage = Stage::Running;
            self.slots.begin(synapse.queue);
            self.counts.fired += 1;
            self.counts.pending += 1;
            for action in &mut synapse.actions {
                action.executed = true;
                self.running.insert(action.id);
                self.removals.extend(action.removes());
                started.push(action.id);
            }
        }
        started
    }

    /// Whether no abort keeps the synapse from starting.
    fn may_start(&self, at: usize) -> bool {
        let Synapse { actions, priority, .. } = &self.synapses[at];
        let abort_priority = if actions.iter().all(GraphAction::is_probe) {
            self.probes_abort_priority
        } else {
            self.abort_priority
        };
        abort_priority <= *priority || actions.iter().all(|action| action.kind == Kind::Pseudo)
    }

    /// The running actions, followed by those that will start if nothing fails. After an abort,
    /// these are mostly notifications.
    pub fn unfinished(&self) -> Vec<&GraphAction> {
        let ready = self.slots.queued().filter(|at| self.may_start(*at));
        let mut all: Vec<&GraphAction> =
            self.running().chain(ready.flat_map(|at| &self.synapses[at].actions)).collect();
        let (mut next, mut inputs_met) = (0, BTreeMap::<usize, usize>::new());
        while let Some(action) = all.get(next) {
            next += 1;
            for at in self.dependents.get(&action.id).into_iter().flatten() {
                count_visit();
                let met = inputs_met.entry(*at).or_default();
                *met += 1;
                if self.synapses[*at].stage == Stage::Blocked(*met) && self.may_start(*at) {
                    all.extend(&self.synapses[*at].actions);
                }
            }
        }
        all
    }

    /// The outcome of the last pass, including actions confirmed since.
    pub fn outcome(&mut self) -> Pass {
        if self.counts.fired > 0 {
            return Pass::Active;
        }
        if self.counts.pending > 0 || self.slots.queued().any(|at| self.may_start(at)) {
            return Pass::Pending;
        }
        self.complete = true;
        let is_blocked = self.n_failed > 0 || self.actions().any(|action| action.failed);
        if self.counts().incomplete > 0 && self.abort_priority <= 0 && !is_blocked {
            return Pass::Terminated;
        }
        Pass::Complete
    }

    pub fn counts(&self) -> Counts {
        let begun = self.counts.pending + self.counts.completed + self.n_failed;
        Counts {
            skipped: self.counts.skipped + self.n_failed,
            incomplete: self.synapses.len() - begun,
            ..self.counts
        }
    }

    /// Completes an action. Set `failed` on it first if it failed.
    pub fn finish(&mut self, id: i32) {
        let Some(&(at, within)) = self.positions.get(&id) else { return };
        if !self.running.remove(&id) {
            return;
        }
        self.deadlines.remove(&id);
        let synapse = &mut self.synapses[at];
        synapse.actions[within].confirmed = true;
        if synapse.stage == Stage::Running && synapse.actions.iter().all(|a| a.confirmed) {
            synapse.stage = Stage::Done;
            self.slots.end(synapse.queue);
            self.counts.pending -= 1;
            self.counts.completed += 1;
        }
        self.release_dependents(id);
    }

    /// Unblocks the synapses that were waiting for this action.
    fn release_dependents(&mut self, id: i32) {
        let Some(action) = self.action(id) else { return };
        let (failed, can_fail) = (action.failed, action.can_fail);
        for at in self.dependents.remove(&id).unwrap_or_default() {
            count_visit();
            let synapse = &mut self.synapses[at];
            let Stage::Blocked(missing) = synapse.stage else { continue };
            if failed && !(can_fail && synapse.priority == INFINITY) {
                continue;
            }
            synapse.stage = match missing {
                0 | 1 => Stage::Ready,
                more => Stage::Blocked(more - 1),
            };
            if synapse.stage == Stage::Ready {
                self.slots.enqueue(synapse.queue, at);
            }
        }
    }

    /// Prevents actions below `priority` from starting. Returns whether
    /// [`abort_priority`](Self::abort_priority) has risen.
    pub fn abort(&mut self, priority: i32) -> bool {
        self.probes_abort_priority = self.probes_abort_priority.max(priority);
        self.abort_except_probes(priority)
    }

    /// Like [`abort`](Self::abort), but probes continue. Otherwise each resource that is
    /// unexpectedly found active would cost a separate transition.
    pub fn abort_except_probes(&mut self, priority: i32) -> bool {
        let has_risen = self.abort_priority < priority;
        self.abort_priority = self.abort_priority.max(priority);
        has_risen
    }

    /// Notes that a promotion score has changed. The graph continues, and aborts itself before it
    /// would promote or demote.
    pub fn outdate_scores(&mut self) {
        self.has_old_scores = true;
    }

    /// Fails the unfinished actions that run on a lost node or are routed through it, and returns
    /// their number. `router_uuid` maps a node's name to its id.
    pub fn fail_node(&mut self, uuid: &str, router_uuid: impl Fn(&str) -> Option<String>) -> usize {
        let mut lost = Vec::new();
        for (at, synapse) in self.synapses.iter_mut().enumerate() {
            count_visit();
            if matches!(synapse.stage, Stage::Done | Stage::Failed) {
                continue;
            }
            let before = lost.len();
            for action in &mut synapse.actions {
                if action.kind == Kind::Pseudo || action.confirmed || action.task == Task::Fence {
                    continue;
                }
                let routed = action.router() != action.on_node()
                    && router_uuid(action.router()).as_deref() == Some(uuid);
                if action.on_node_uuid() == uuid || routed {
                    action.failed = true;
                    lost.push(action.id);
                }
            }
            if lost.len() == before {
                continue;
            }
            match synapse.stage {
                Stage::Running => {
                    self.slots.end(synapse.queue);
                    self.counts.pending -= 1;
                }
                Stage::Ready => self.slots.dequeue(synapse.queue, at),
                Stage::Skipped => self.counts.skipped -= 1,
                Stage::Blocked(_) | Stage::Done | Stage::Failed => {}
            }
            synapse.stage = Stage::Failed;
            self.n_failed += 1;
        }
        for id in &lost {
            self.running.remove(id);
            self.deadlines.remove(id);
            self.release_dependents(*id);
        }
        lost.len()
    }

    /// The executed action that takes a node down, if there is one.
    pub fn down_action(&self, uuid: &str) -> Option<&GraphAction> {
        let down_actions =
            self.down_actions.iter().filter_map(|id| self.action(*id)).inspect(|_| count_visit());
        down_actions.into_iter().find(|action| action.executed && action.downs(uuid))
    }

    /// Whether this transition caused the deletion. True only once per deletion, since a second one
    /// must have another cause.
    pub fn take_expected_removal(&mut self, removal: &Removal) -> bool {
        self.removals.remove(removal)
    }

    /// Sets the time at which a running action counts as lost.
    pub fn set_deadline(&mut self, id: i32, deadline: Time) {
        if self.running.contains(&id) {
            self.deadlines.insert(id, deadline);
        }
    }

    /// Lets no action count as lost before `earliest`.
    pub fn postpone_deadlines(&mut self, earliest: Time) {
        self.deadlines.values_mut().for_each(|at| *at = earliest.max(*at));
    }

    pub fn extend_deadlines(&mut self, by: Duration) {
        self.deadlines.values_mut().for_each(|at| *at = *at + by);
    }

    /// The running actions whose deadline has passed.
    pub fn overdue(&self, now: Time) -> Vec<i32> {
        let all = self.deadlines.iter().inspect(|_| count_visit());
        all.filter(|(_, at)| **at <= now).map(|(id, _)| *id).collect()
    }

    /// The next deadline of a running action.
    pub fn next_deadline(&self) -> Option<Time> {
        self.deadlines.values().inspect(|_| count_visit()).min().copied().filter(|_| !self.complete)
    }
}

/// A node that rejoins may still have the promoted instance, but the scheduler orders only starts
/// after probes. A probe that waits for other actions is left out, because it may wait for this one.
fn promote_after_probes(synapses: &mut [Synapse]) {
    let resource = |action: &GraphAction| action.resource().map(str::to_owned);
    let is_promotion = |action: &&GraphAction| action.task == Task::Promote;
    let promotions = synapses.iter().flat_map(|it| &it.actions).filter(is_promotion);
    let mut probes: BTreeMap<String, Vec<i32>> =
        promotions.filter_map(|it| Some((resource(it)?, Vec::new()))).collect();
    if probes.is_empty() {
        return;
    }
    let ready = synapses.iter().filter(|it| it.inputs.is_empty()).flat_map(|it| &it.actions);
    for probe in ready.filter(|it| it.is_probe()) {
        resource(probe)
            .and_then(|id| probes.get_mut(&id))
            .into_iter()
            .for_each(|it| it.push(probe.id));
    }
    for synapse in synapses {
        let id = synapse.actions.iter().find(is_promotion).and_then(resource);
        if let Some(ids) = id.and_then(|id| probes.get(&id)).filter(|it| !it.is_empty()) {
            synapse.inputs.extend(ids);
            synapse.inputs.sort_unstable();
            synapse.inputs.dedup();
            synapse.stage = Stage::Blocked(synapse.inputs.len());
        }
    }
}

impl Synapse {
    /// Reads a `<synapse>`.
    fn read(xml: &Element) -> Option<Synapse> {
        let sets = xml.child("action_set").into_iter().flat_map(Element::children);
        let actions: Vec<GraphAction> = sets.filter_map(GraphAction::read).collect();
        let inputs: Vec<i32> = xml
            .children_named("inputs")
            .flat_map(|inputs| inputs.children_named("trigger"))
            .flat_map(Element::children)
            .filter_map(|input| i32::try_from(number(input, "id")?).ok())
            .collect();
        (!actions.is_empty()).then(|| Synapse {
            priority: number(xml, "priority").map_or(0, |n| n.clamp(-1_000_000, 1_000_000) as i32),
            actions,
            stage: if inputs.is_empty() { Stage::Ready } else { Stage::Blocked(inputs.len()) },
            inputs,
            queue: Queue::Free,
        })
    }
}

#[cfg(test)]
mod tests;
