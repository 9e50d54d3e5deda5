//! Classifies operation results by what they mean for the graphs that are being executed.
//!
//! Source: `spec/pacemaker-cluster.md` §6.7.

use cib::history::{Code, Entry};
use cib::task::{OpKey, Task};
use xml::Element;

use super::action::GraphAction;
use super::graph::Graph;
use super::key::Key;
use super::set::Transitions;
use crate::controld::executor::history::status;

/// The fields of a history entry that the transition engine needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// Identifies the graph action.
    pub key: Key,
    pub op_key: OpKey,
    pub rc: i32,
    /// The execution status.
    pub status: i32,
    /// Interval of a recurring operation, or 0.
    pub interval_ms: u32,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordError {
    /// The operation is still pending or has no transition key.
    NoResult,
    /// The transition key is invalid.
    BadKey(String),
}

impl Record {
    /// Parses an `<lrm_rsc_op>`.
    pub fn read(op: &Element) -> Result<Record, RecordError> {
        let entry = Entry(op);
        let key =
            entry.transition_key().filter(|key| !key.is_empty()).ok_or(RecordError::NoResult)?;
        if entry.is_pending() {
            return Err(RecordError::NoResult);
        }
        Ok(Record {
            key: Key::parse(key).ok_or_else(|| RecordError::BadKey(key.to_owned()))?,
            op_key: OpKey::from(op.get("operation_key").unwrap_or("")),
            rc: entry.code().unwrap_or(Code::Ok).without_degradation().number(),
            status: entry.status_number().unwrap_or(status::DONE),
            interval_ms: entry.interval_ms(),
        })
    }

    /// Whether the result differs from the expected one.
    pub fn is_failure(&self) -> bool {
        self.rc != self.key.target_rc
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ResultKind {
    /// A second result of an operation that does not recur.
    AlreadyConfirmed,
    /// The result of a running action.
    CompletesAction {
        /// The action has `on-fail=ignore`.
        ignores_failure: bool,
    },
    /// A recurring operation was cancelled.
    Cancelled,
    /// Not caused by a running action; abort with this reason.
    Unexpected(&'static str),
    NotInGraph,
}

impl Transitions {
    /// Classifies a result. `te_uuid` is the UUID that this controller's transition engine writes
    /// into its transition keys.
    pub fn classify(&self, te_uuid: &str, record: &Record) -> ResultKind {
        let key = &record.key;
        if key.transition == -1 {
            return ResultKind::Unexpected("Unexpected event");
        }
        if key.action < 0 || key.uuid != te_uuid {
            return ResultKind::Unexpected("Foreign event");
        }
        // A recurring operation keeps the key of the action that started it, and reports each
        // change only once. So its later results count even while that transition still runs.
        let graph = self.graph(key.transition);
        let action = graph.and_then(|graph| graph.action(key.action));
        let has_ended = graph.is_none_or(|graph| graph.complete);
        if has_ended || action.is_some_and(|action| action.confirmed) {
            return match record.interval_ms {
                0 if graph.is_none() => ResultKind::Unexpected("Old event"),
                0 if has_ended => ResultKind::Unexpected("Inactive graph"),
                // The DC's own record of the timeout, or the late result.
                0 if action.is_some_and(|action| action.timed_out) => {
                    ResultKind::Unexpected("Action lost")
                }
                0 => ResultKind::AlreadyConfirmed,
                _ if record.status == status::CANCELLED => ResultKind::Cancelled,
                _ => ResultKind::Unexpected("Change in recurring result"),
            };
        }
        match action {
            None => ResultKind::NotInGraph,
            Some(action) => ResultKind::CompletesAction {
                ignores_failure: action.meta("CRM_meta_on_fail") == Some("ignore"),
            },
        }
    }

    /// Whether the key belongs to a running action.
    pub fn awaits(&self, te_uuid: &str, key: &Key) -> bool {
        let graph = self.graph(key.transition).filter(|graph| !graph.complete);
        let action = graph.and_then(|graph| graph.action(key.action));
        key.uuid == te_uuid && action.is_some_and(|action| action.executed && !action.confirmed)
    }
}

impl Graph {
    /// The running action that cancels a recurring operation.
    pub fn cancellation(&self, node_id: &str, op_key: &OpKey) -> Option<i32> {
        let cancels = |action: &&GraphAction| {
            action.task == Task::Cancel
                && action.on_node_uuid() == node_id
                && action.key() == op_key.as_str()
        };
        self.running().find(cancels).map(|action| action.id)
    }
}
