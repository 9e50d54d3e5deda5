//! Computes a transition from a CIB and the current time, without I/O or a clock.
//!
//! [`status`] returns the [`ClusterState`], and [`schedule`] returns a [`Plan`]. The stages are:
//!
//! 1. [`upgrade`] converts old syntax.
//! 2. `unpack`, `resource`, `bundle` and [`options`] build the [`model`] from the configuration.
//! 3. `node_state`, `history`, `operation` and [`Cluster::failcount`] read the status section.
//! 4. [`constraints`] unpacks explicit and implicit constraints.
//! 5. `placement` assigns a node and a role to each resource.
//! 6. `actions` and `new_action` create the actions that carry out the placement.
//! 7. `orderings` orders the actions and determines which are required and runnable.
//! 8. `graph` builds the transition graph, and [`summary`] describes it.
//!
//! [`status_text`] displays a state, and [`simulate`] applies a transition to a CIB. [`trace`]
//! records the reasons for decisions, which [`explain`] presents. [`whatif`] simulates events, and
//! [`services`] says what must keep running. [`held`] finds what must wait for running actions.
//!
//! The code follows `spec/scheduler*.md` exactly: action ids and the order of actions and inputs
//! are part of the result.

pub mod action;
pub mod candidates;
pub mod constraints;
pub mod decision;
pub mod digest;
pub mod drain;
pub mod early_monitor;
pub mod explain;
pub mod fence_devices;
pub mod held;
pub mod ids;
pub mod model;
pub mod not_running;
pub mod options;
pub mod rules;
pub mod score;
pub mod scores;
pub mod second_copy;
pub mod services;
pub mod simulate;
pub mod status_text;
pub mod stuck;
pub mod text;
pub mod trace;
pub mod unready;
pub mod upgrade;
pub mod whatif;

mod action_meta;
mod action_table;
mod actions;
mod assignments;
mod attrs;
mod bundle;
mod cluster;
mod cluster_state;
mod constraint_table;
mod deferred;
mod failcount;
mod graph;
mod history;
mod new_action;
mod node_state;
mod operation;
mod orderings;
mod placement;
mod plan;
mod resource;
pub mod summary;
mod templates;
mod unpack;
mod values;

use std::sync::Arc;

use cib::FeatureSet;
use hashbrown::HashMap;
use xml::Element;

use crate::action::{NotifySet, Ordering, Recovery};
use crate::assignments::Assignments;
use crate::constraint_table::Constraints;
use crate::ids::{Arena, RscIx};
use crate::model::{Resource, Severity};
use crate::plan::Eligible;
use crate::trace::Origin;

pub use action_table::Actions;
pub use cluster::Cluster;
pub use cluster_state::ClusterState;
pub use graph::Graph;
pub use plan::Plan;

/// Settings for evaluating a CIB.
#[derive(Clone, Copy, Debug, Default)]
pub struct Input {
    /// Effective time, seconds since the epoch.
    pub now: i64,
    /// Seconds east of UTC, for times without offset.
    pub local_offset: i32,
    /// The input comes from a file whose secrets may be masked.
    pub sanitized: bool,
    /// Collect score lines.
    pub show_scores: bool,
    /// Collect utilization lines.
    pub show_utilization: bool,
    /// Record the reasons for decisions (see [`trace`]).
    pub trace: bool,
    /// The cluster's feature set. It selects the behaviour where Pacemaker releases differ, and is
    /// written into the graph. `None` selects the newest behaviour.
    pub feature_set: Option<FeatureSet>,
}

impl Input {
    /// Uses the CIB's feature set, so that the result matches that of the cluster's DC.
    #[must_use]
    pub fn in_cluster(self, cib: &Element) -> Input {
        Input { feature_set: FeatureSet::of(cib), ..self }
    }
}

/// Unpacks the configuration and status of a CIB without planning a transition.
pub fn status(cib: &Arc<Element>, input: Input) -> ClusterState {
    ClusterState::new(Scheduler::unpacked(cib, input))
}

/// The working data of one run. Each stage of the pipeline is a set of methods on this type.
///
/// The stages share all fields, because the specification interleaves them: unpacking a failure
/// creates actions, creating an action can fence a node, and applying an ordering can unassign a
/// resource. Action ids depend on that order.
#[derive(Clone, Default)]
struct Scheduler {
    /// Built by unpacking. Planning changes its scores, roles and flags, but works on a copy if it
    /// starts from a [`ClusterState`].
    cluster: Cluster,
    /// The input is a file with sanitized parameters.
    sanitized: bool,
    show_scores: bool,
    show_utilization: bool,
    unfencing_enabled: bool,
    have_remote_nodes: bool,
    constraints: Constraints,
    assignments: Assignments,
    actions: Actions,
    recovery: Arena<RscIx, Recovery>,
    /// The notification pseudo actions of each clone, in the order start, stop, promote, demote.
    notify_sets: HashMap<RscIx, [NotifySet; 4]>,
    orderings: Vec<Ordering>,
    templates: templates::Templates,
    deferred: deferred::Deferred,
    limits: orderings::Limits,
    /// Lines of `crm_simulate -s` and `-U`.
    score_lines: Vec<scores::ScoreLine>,
    digest_cache: HashMap<digest::Operation, Arc<digest::Parameters>>,
    rsc_defaults: Option<Arc<Element>>,
    /// Present if [`Input::trace`] is set.
    trace: Option<Box<trace::Trace>>,
}

impl Scheduler {
    fn new(cib: &Arc<Element>, input: Input) -> Scheduler {
        let cluster = Cluster {
            cib: upgrade::upgrade(cib),
            now: input.now,
            local_offset: input.local_offset,
            feature_set: input.feature_set,
            ..Cluster::default()
        };
        Scheduler {
            cluster,
            sanitized: input.sanitized,
            show_scores: input.show_scores,
            show_utilization: input.show_utilization,
            trace: input.trace.then(Box::default),
            ..Scheduler::default()
        }
    }

    fn unpacked(cib: &Arc<Element>, input: Input) -> Scheduler {
        let mut scheduler = Scheduler::new(cib, input);
        scheduler.unpack();
        scheduler
    }

    /// Adds a resource to the cluster and to every table that has data per resource.
    fn push_resource(&mut self, rsc: Resource) -> RscIx {
        self.constraints.add_resource();
        self.assignments.add_resource();
        self.actions.add_resource(rsc.id.clone());
        self.recovery.push(Recovery::default());
        self.cluster.rscs.push(rsc)
    }

    fn unpack(&mut self) {
        let newest = FeatureSet::MAX;
        if let Some(found) = FeatureSet::of(&self.cluster.cib).filter(|found| *found > newest) {
            let text = format!(
                "Can't process CIB with feature set '{found}' greater than our own '{newest}'"
            );
            return self.cluster.add_message(Severity::ConfigError, "cluster_status", text);
        }
        self.unpack_configuration();
        self.unpack_status();
        self.count_instances();
    }

    /// Assigns all resources: stages C to H of the pipeline (`spec/scheduler.md` §3). Returns the
    /// nodes on which each could run before the others were assigned.
    fn place(&mut self) -> Eligible {
        self.apply_node_health();
        self.unpack_constraints();
        self.apply_node_criteria();
        for rsc in self.cluster.top.clone() {
            self.internal_constraints(rsc);
        }
        self.with_origin(|| Origin::Config, Scheduler::handle_config_changes);
        let eligible = Eligible::of(&self.cluster);
        self.assign_resources();
        eligible
    }

    /// Runs all stages after unpacking.
    fn plan(mut self, options: PlanOptions) -> Plan {
        let eligible = self.place();
        self.create_all_actions();
        self.with_origin(|| Origin::Remote, Scheduler::order_remote_connections);
        self.with_origin(|| Origin::Fencing, Scheduler::schedule_fencing_and_shutdowns);
        self.apply_orderings();
        let changes =
            summary::items(&mut self.cluster, &mut self.actions, &self.assignments, &self.recovery);
        let graph = self.create_graph(options.transition_id, options.compat_2_1);
        self.actions.finish();
        Plan {
            summary: summary::lines(&changes, 1),
            changes,
            graph,
            messages: std::mem::take(&mut self.cluster.messages),
            cluster: self.cluster,
            actions: self.actions,
            score_lines: self.score_lines,
            trace: self.trace,
            assignments: self.assignments,
            constraints: self.constraints,
            orderings: self.orderings,
            recovery: self.recovery,
            eligible,
            compat_2_1: options.compat_2_1,
        }
    }

    /// Counts the configured, disabled and blocked resource instances for the status summary.
    fn count_instances(&mut self) {
        let (mut instances, mut disabled, mut blocked) = (0, 0, 0);
        for top in &self.cluster.top {
            for leaf in self.cluster.leaves(*top) {
                let r = &self.cluster.rscs[leaf];
                if r.removed && r.orig_role == model::Role::Stopped {
                    continue;
                }
                instances += 1;
                disabled += usize::from(self.cluster.is_disabled(leaf));
                blocked += usize::from(r.blocked);
            }
        }
        (self.cluster.instances, self.cluster.disabled, self.cluster.blocked) =
            (instances, disabled, blocked);
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct PlanOptions {
    pub input: Input,
    /// `transition_id` of the graph.
    pub transition_id: u32,
    /// Use the option names of Pacemaker 2.1 in the graph.
    pub compat_2_1: bool,
}

/// Plans the transition that brings the cluster into its configured state.
pub fn schedule(cib: &Arc<Element>, options: PlanOptions) -> Plan {
    plan_on_large_stack(Scheduler::unpacked(cib, options.input), options)
}

/// Like [`schedule`], but reuses a state that [`status`] returned for the same input. A trace is
/// recorded only if it was enabled for that call.
pub fn schedule_status(state: &ClusterState, options: PlanOptions) -> Plan {
    let Input { show_scores, show_utilization, .. } = options.input;
    let scheduler = Scheduler { show_scores, show_utilization, ..state.working_copy() };
    plan_on_large_stack(scheduler, options)
}

/// The propagation of action flags recurses as deep as the longest chain of ordered actions.
fn plan_on_large_stack(scheduler: Scheduler, options: PlanOptions) -> Plan {
    // Untouched pages use no memory, but the kernel refuses a stack that is larger than the
    // machine's memory, and logs a warning.
    let mebibytes = (32 + scheduler.cluster.rscs.len() / 4).min(1024);
    with_large_stack(mebibytes << 20, || scheduler.plan(options))
}

/// Runs `work` on a thread with a stack of `size` bytes.
fn with_large_stack<T: Send>(size: usize, work: impl FnOnce() -> T + Send) -> T {
    // Fall back to the current thread if a new one cannot be created.
    let mut work = Some(work);
    let mut run = || work.take().map(|work| work());
    let thread = std::thread::Builder::new().name("schedule".into()).stack_size(size);
    let done = std::thread::scope(|scope| match thread.spawn_scoped(scope, &mut run) {
        Ok(running) => match running.join() {
            Ok(done) => done,
            Err(panic) => std::panic::resume_unwind(panic),
        },
        Err(_) => None,
    });
    done.or_else(run).expect("the work was either done on the thread or is done here")
}
