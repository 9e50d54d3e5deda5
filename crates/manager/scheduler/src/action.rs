//! Data types from which the graph is built: actions, relations between actions, and orderings.
//! Source: `spec/scheduler.md` §2.3, `spec/scheduler-actions.md`.
//!
//! A *task* is an operation name such as `start`. A *key* is `RESOURCE_TASK_INTERVAL`, such as
//! `vip_monitor_10000`. An action is *required* if it is not optional.

use ecow::EcoString;

use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{Attrs, Role};

/// Action flags. They are bits because several are often tested or cleared at once.
pub mod flag {
    /// A synchronization point in the graph; nothing is executed.
    pub const PSEUDO: u32 = 1;
    /// Can be executed.
    pub const RUNNABLE: u32 = 1 << 1;
    /// Need not be executed.
    pub const OPTIONAL: u32 = 1 << 2;
    /// Goes into the graph even if optional.
    pub const ALWAYS: u32 = 1 << 3;
    /// Rules in its parameters have been evaluated with the node's attributes.
    pub const ATTRS_EVALUATED: u32 = 1 << 4;
    /// Part of a migration that may replace stop and start.
    pub const MIGRATABLE: u32 = 1 << 5;
    /// Has been added to the graph.
    pub const ADDED: u32 = 1 << 6;
    /// Cleans up after an aborted migration.
    pub const MIGRATION_ABORT: u32 = 1 << 7;
    /// A recurring operation that must be scheduled again.
    pub const RESCHEDULE: u32 = 1 << 8;
    /// Its inputs are sorted and merged.
    pub const DEDUPLICATED: u32 = 1 << 9;
    /// Executed by the controller on the DC.
    pub const ON_DC: u32 = 1 << 10;
    /// Set while the action is on the current path of the cycle search.
    pub const DETECT_LOOP: u32 = 1 << 11;
    /// Clears a monitor failure that has expired or was recorded with other parameters.
    pub const CLEARS_MONITOR_FAILURE: u32 = 1 << 12;
    /// A recurring operation whose failure expired before it was handled. It is scheduled again,
    /// or cancelled if the role changes.
    pub const FAILURE_UNHANDLED: u32 = 1 << 13;
}

/// Flags of a relation between two actions, which are called `first` and `then`.
pub mod rel {
    /// The relation is disabled.
    pub const NONE: u32 = 0;
    /// If both actions run, `first` runs before `then`.
    pub const ORDERED: u32 = 1;
    /// If `first` is required, so is `then`. `FIT` in the specification.
    pub const FIRST_IMPLIES_THEN: u32 = 1 << 1;
    /// If `first` is required, `then` is in the graph. `FITG` in the specification.
    pub const FIRST_GRAPHS_THEN: u32 = 1 << 2;
    /// If `then` is required, so is `first`. `TIF` in the specification.
    pub const THEN_IMPLIES_FIRST: u32 = 1 << 3;
    /// If `then` is required, `first` is in the graph. `TIFG` in the specification.
    pub const THEN_GRAPHS_FIRST: u32 = 1 << 4;
    /// If `first` cannot run, neither can `then`. `UFB` in the specification.
    pub const FIRST_BLOCKS_THEN: u32 = 1 << 5;
    /// `then` needs a minimum number of runnable predecessors.
    pub const MIN_RUNNABLE: u32 = 1 << 6;
    /// Applies only if both actions are on the same node.
    pub const IF_ON_SAME_NODE: u32 = 1 << 7;
    /// If `then` is required, `first` becomes optional.
    pub const THEN_CANCELS_FIRST: u32 = 1 << 8;
    /// Like [`FIRST_IMPLIES_THEN`], limited to the node of `first`.
    pub const FIRST_IMPLIES_SAME_NODE_THEN: u32 = 1 << 9;
    /// `first` is the stop within a restart, which is required if `then` is.
    pub const INTERMEDIATE_STOP: u32 = 1 << 10;
    /// Like [`THEN_IMPLIES_FIRST`], but only for promoted resources.
    pub const PROMOTED_THEN_IMPLIES_FIRST: u32 = 1 << 11;
    /// Comes from a constraint with `symmetrical=false`.
    pub const ASYMMETRIC: u32 = 1 << 12;
    /// Applies only if `first` is on the node or the migration target of `then`.
    pub const IF_ON_SAME_NODE_OR_TARGET: u32 = 1 << 13;
    /// Applies only if `first` is required and both actions are on the same node.
    pub const IF_REQUIRED_ON_SAME_NODE: u32 = 1 << 14;
    /// The actions never run concurrently.
    pub const SERIALIZE: u32 = 1 << 15;
    /// Valid even between an action on a guest node and an action of the guest's launcher (its
    /// virtual machine or container).
    pub const GUEST_ALLOWED: u32 = 1 << 16;
    /// `first` can run only if `then` is runnable and migratable.
    pub const UNMIGRATABLE_THEN_BLOCKS: u32 = 1 << 17;
    /// If `first` cannot run, `then` becomes a real action instead of a pseudo action.
    pub const FIRST_ELSE_THEN: u32 = 1 << 18;
    /// Applies only if `first` is not part of a migration.
    pub const IF_FIRST_UNMIGRATABLE: u32 = 1 << 19;
    /// Orders a container's start before the probe of the connection to it.
    pub const NESTED_REMOTE_PROBE: u32 = 1 << 20;
}

/// The precondition of an action (the `requires` meta attribute).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Needs {
    #[default]
    Nothing,
    Quorum,
    /// Unclean nodes have been fenced.
    Fencing,
}

/// The response to a failed action (`on-fail`), from least to most severe.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum OnFail {
    #[default]
    Ignore,
    Demote,
    Restart,
    ResetRemote,
    RestartContainer,
    Ban,
    Block,
    Stop,
    Standby,
    Fence,
}

/// One side of a relation.
#[derive(Clone, Copy, Debug)]
pub struct Relation {
    /// The other action.
    pub action: ActIx,
    /// [`rel`] flags.
    pub flags: u32,
    /// The relation is an input in the graph.
    pub graphed: bool,
}

/// An operation on a resource or node, or a pseudo action (`spec/scheduler.md` §2.3).
#[derive(Clone, Debug)]
pub struct Action {
    pub rsc: Option<RscIx>,
    pub node: Option<NodeIx>,
    pub task: EcoString,
    pub key: EcoString,
    /// The operation that a `cancel` cancels.
    pub cancel_task: Option<EcoString>,
    pub reason: Option<EcoString>,
    /// [`flag`] bits.
    pub flags: u32,
    pub needs: Needs,
    pub on_fail: OnFail,
    /// The role that the resource must take if the action fails.
    pub fail_role: Role,
    pub meta: Attrs,
    /// The instance attributes of the configured operation.
    pub extra: Attrs,
    pub op_xml: Option<std::sync::Arc<xml::Element>>,
    pub priority: i32,
    /// How many predecessors with [`rel::MIN_RUNNABLE`] must be runnable.
    pub required_runnable_before: i32,
    /// How many of those are runnable.
    pub runnable_before: i32,
    /// Predecessors, in creation order.
    pub before: Vec<Relation>,
    /// Successors, in creation order.
    pub after: Vec<Relation>,
}

impl Action {
    /// Parses a meta attribute as an integer.
    pub(crate) fn meta_int(&self, name: &str) -> Option<i64> {
        self.meta.get(name).and_then(|value| crate::text::scan_int(value))
    }

    /// True if any of the flags is set.
    pub fn is(&self, flags: u32) -> bool {
        self.flags & flags != 0
    }

    /// True if none of the flags is set.
    pub fn not(&self, flags: u32) -> bool {
        self.flags & flags == 0
    }

    /// Whether the action belongs in the graph. This is final only after the orderings are applied.
    pub(crate) fn will_run(&self) -> bool {
        self.is(flag::RUNNABLE) && (self.not(flag::OPTIONAL) || self.is(flag::ALWAYS))
    }
}

/// The actions of a resource that share a key.
#[derive(Clone, Debug)]
pub struct KeyedActions {
    /// The key, with the capitalization used by the first action.
    pub key: EcoString,
    /// The [`task_hash`] of their task, or `None` if their tasks differ.
    pub task_hash: Option<u32>,
    /// In creation order.
    pub actions: Vec<ActIx>,
    /// Initial values for further actions, if the values do not depend on the node.
    pub template: Option<ActionTemplate>,
}

impl KeyedActions {
    /// Compares case-insensitively, with a fast path for the usual exact match.
    pub(crate) fn has(&self, key: &str) -> bool {
        self.key.len() == key.len() && (self.key == key || self.key.eq_ignore_ascii_case(key))
    }
}

/// A cheap, case-insensitive hash of a task name.
pub(crate) fn task_hash(task: &str) -> u32 {
    let letter = |byte: Option<&u8>| byte.map_or(0, u8::to_ascii_lowercase);
    let task = task.as_bytes();
    u32::from_le_bytes([task.len() as u8, letter(task.first()), letter(task.last()), 0])
}

/// Values shared by actions with the same key.
#[derive(Clone, Debug)]
pub struct ActionTemplate {
    pub task: EcoString,
    /// The configured `op` element.
    pub op: Option<std::sync::Arc<xml::Element>>,
    pub meta: Attrs,
    /// The expected exit status of the most recently created probe, and `meta` with that status
    /// added as `op_target_rc`.
    pub expecting: Option<(&'static str, Attrs)>,
}

/// One side of an ordering: either a specific action, or all actions of a resource with a given
/// key.
#[derive(Clone, Debug, Default)]
pub struct End {
    pub rsc: Option<RscIx>,
    pub key: Option<EcoString>,
    pub action: Option<ActIx>,
}

impl End {
    /// Refers to all actions of `rsc` with this key.
    pub fn key(rsc: RscIx, key: impl Into<EcoString>) -> End {
        End { rsc: Some(rsc), key: Some(key.into()), action: None }
    }
}

/// A request to run `first` before `then`. It is turned into relations once all actions exist.
#[derive(Clone, Debug)]
pub struct Ordering {
    /// [`rel`] flags.
    pub flags: u32,
    pub first: End,
    pub then: End,
}

/// The notification pseudo actions around one start, stop, promote or demote of a clone.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NotifySet {
    /// `pre_notify` pseudo action.
    pub pre: Option<ActIx>,
    /// `confirmed-pre_notify`
    pub pre_done: Option<ActIx>,
    /// `post_notify`
    pub post: Option<ActIx>,
    /// `confirmed-post_notify`
    pub post_done: Option<ActIx>,
}

/// How a primitive is restarted or reloaded.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Recovery {
    /// Changed parameters are applied without a restart.
    pub reload: bool,
    /// It is active on several nodes, and keeps running on the assigned one
    /// (`multiple-active=stop_unexpected`).
    pub stop_unexpected: bool,
    /// Set while the actions of its restart are created.
    pub restarting: bool,
}
