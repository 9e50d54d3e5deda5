//! Turns the trace into explanations of resources, actions and nodes.
//!
//! The functions return reports: plain data with names and finished sentences. [`text`] and
//! [`json`] format them; `docs/reference.md` documents the JSON. The plan should be made with
//! [`Input::trace`](crate::Input::trace), or the reports will lack most details. The phrases for
//! each [`Source`](crate::trace::Source) are in `explain/words.rs`.

mod action;
pub(crate) mod cause;
mod choice;
pub mod json;
mod node;
mod resource;
mod rule;
pub mod text;
mod words;

use crate::Plan;
use crate::action::flag;
use crate::ids::{ActIx, Id, NodeIx, RscIx};

pub use action::explain_action;
pub(crate) use choice::{why_unassigned, why_unmanaged};
pub use node::explain_node;
pub(crate) use resource::blocked_start;
pub use resource::explain_resource;
pub use words::list;

/// One contribution to a score: a term of the sum.
#[derive(Clone, Debug)]
pub struct Term {
    /// A stable, machine-readable category.
    pub source: &'static str,
    /// The id of the constraint, operation or ticket.
    pub id: Option<String>,
    /// The other resource of a colocation, or the resource that failed.
    pub with: Option<String>,
    /// The amount added; `None` if the score was set instead.
    pub change: Option<i32>,
    /// The resulting score; `None` if the node is not considered.
    pub score: Option<i32>,
    /// A human-readable description.
    pub text: String,
}

/// How a node was rated for a resource.
#[derive(Clone, Debug)]
pub struct NodeView {
    pub node: String,
    /// The score when the choice was made; `None` if the node was not considered.
    pub score: Option<i32>,
    /// `chosen`, `possible`, `banned`, `unusable` or `not-considered`.
    pub verdict: &'static str,
    /// A human-readable form of the verdict.
    pub text: String,
    /// The contributions to the score, in the order in which they were applied.
    pub terms: Vec<Term>,
}

/// Why an instance is promoted or not.
#[derive(Clone, Debug)]
pub struct PromotionView {
    /// The final promotion score.
    pub score: i32,
    pub promoted: bool,
    /// The reason for the outcome.
    pub text: String,
    /// The contributions to the score.
    pub terms: Vec<Term>,
}

#[derive(Clone, Debug)]
pub struct ResourceReport {
    pub id: String,
    /// `primitive`, `group`, `clone` or `bundle`.
    pub kind: &'static str,
    /// The agent of a primitive.
    pub agent: Option<String>,
    pub running_on: Vec<String>,
    /// The current role.
    pub role: &'static str,
    pub next_node: Option<String>,
    pub next_role: &'static str,
    pub managed: bool,
    /// Sentences of explanation, the most important first.
    pub summary: Vec<String>,
    /// Nodes in order of preference.
    pub nodes: Vec<NodeView>,
    /// For an instance of a promotable clone.
    pub promotion: Option<PromotionView>,
    /// Planned and blocked actions.
    pub actions: Vec<ActionReport>,
    /// Group members, clone instances or the parts of a bundle.
    pub members: Vec<ResourceReport>,
}

/// Why one action waits for another.
#[derive(Clone, Debug)]
pub struct WaitReason {
    /// A stable, machine-readable category.
    pub source: &'static str,
    /// The id of the constraint, or of the resource that implies it.
    pub id: Option<String>,
    /// A human-readable description.
    pub text: String,
}

/// An action that must complete before the reported one.
#[derive(Clone, Debug)]
pub struct Wait {
    /// Number of the other action in the graph.
    pub number: usize,
    pub key: String,
    pub node: Option<String>,
    pub because: Vec<WaitReason>,
}

#[derive(Clone, Debug)]
pub struct ActionReport {
    /// Its number in the graph.
    pub number: usize,
    /// Its key, e.g. `vip_start_0`.
    pub key: String,
    /// A human-readable description.
    pub what: String,
    pub task: String,
    pub node: Option<String>,
    pub resource: Option<String>,
    /// `planned` (in the transition), `blocked` (needed, but cannot be done) or `not-needed`.
    pub state: &'static str,
    /// True for a pseudo action.
    pub marker: bool,
    /// Why it is required or blocked.
    pub why: Vec<String>,
    pub waits_for: Vec<Wait>,
}

/// A resource that is active on the reported node.
#[derive(Clone, Debug)]
pub struct HostedResource {
    pub resource: String,
    /// The current role.
    pub role: &'static str,
    /// What the transition does with it, for example "is restarted".
    pub outcome: String,
}

#[derive(Clone, Debug)]
pub struct NodeReport {
    pub name: String,
    /// `member`, `remote` or `guest`.
    pub kind: &'static str,
    /// The state as `crm_mon` shows it.
    pub status: String,
    /// Whether resources may run there.
    pub usable: bool,
    /// Sentences of explanation.
    pub summary: Vec<String>,
    pub resources: Vec<HostedResource>,
    /// Resources that will start on or move to the node.
    pub arriving: Vec<String>,
    /// Actions that concern the node itself: fencing, shutdown.
    pub actions: Vec<ActionReport>,
}

/// An object that can be explained.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subject {
    Resource(RscIx),
    Node(NodeIx),
    Action(ActIx),
}

impl Plan {
    /// Resolves a command-line argument as a resource, a node, or an action (by key or `#NUMBER`),
    /// in that order. The prefixes `resource:`, `node:` and `action:` select the kind. With `on`, a
    /// key matches only actions on that node.
    pub fn subject(&self, word: &str, on: Option<NodeIx>) -> Option<Subject> {
        let resource = |word: &str| {
            self.cluster
                .find_resource(word)
                .or_else(|| self.cluster.constraint_rsc(word))
                .or_else(|| {
                    // The id of a cloned resource refers to its clone.
                    let found = self
                        .cluster
                        .rscs
                        .ids()
                        .find(|r| self.cluster.rscs[*r].xml.id() == Some(word))?;
                    Some(self.cluster.rscs[found].parent.unwrap_or(found))
                })
                .map(Subject::Resource)
        };
        let node = |word: &str| self.cluster.find_node(Some(word), Some(word)).map(Subject::Node);
        let action = |word: &str| self.action_named(word, on).map(Subject::Action);
        match word.split_once(':') {
            Some(("resource", rest)) => resource(rest),
            Some(("node", rest)) => node(rest),
            Some(("action", rest)) => action(rest),
            _ => resource(word).or_else(|| node(word)).or_else(|| action(word)),
        }
    }

    /// Finds an action by key or number. Prefers actions in the graph, then required ones.
    fn action_named(&self, word: &str, on: Option<NodeIx>) -> Option<ActIx> {
        if let Some(number) = word.strip_prefix('#') {
            let index = number.parse::<usize>().ok()?.checked_sub(1)?;
            return (index < self.actions.len()).then(|| ActIx::from_index(index));
        }
        let rank = |ix: &ActIx| {
            let action = &self.actions[*ix];
            (action.is(flag::ADDED), action.not(flag::OPTIONAL))
        };
        self.actions
            .ids()
            .filter(|ix| self.actions[*ix].key.eq_ignore_ascii_case(word))
            .filter(|ix| on.is_none() || self.actions[*ix].node == on)
            .max_by_key(rank)
    }
}
