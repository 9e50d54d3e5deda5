//! Formats reports as JSON, as documented in `docs/reference.md`. Any change other than adding a
//! member must increment [`VERSION`].

use serde_json::{Value, json};

use super::{
    ActionReport, NodeReport, NodeView, PromotionView, ResourceReport, Term, Wait, WaitReason,
};

/// Version of the format.
pub const VERSION: i32 = 1;

/// Puts the format name, its version and cluster-wide notes before the members of `contents`.
pub fn document(kind: &str, notes: Vec<String>, contents: Value) -> Value {
    let head = [
        ("format", format!("quorate-{kind}").into()),
        ("version", VERSION.into()),
        ("notes", notes.into()),
    ];
    let head = head.map(|(name, value): (&str, Value)| (name.to_owned(), value));
    let contents = if let Value::Object(members) = contents { members } else { Default::default() };
    head.into_iter().chain(contents).collect()
}

impl From<&Term> for Value {
    fn from(term: &Term) -> Value {
        json!({
            "source": term.source,
            "id": term.id,
            "with": term.with,
            "change": term.change,
            "score": term.score,
            "text": term.text.as_str(),
        })
    }
}

impl From<&NodeView> for Value {
    fn from(view: &NodeView) -> Value {
        json!({
            "node": view.node.as_str(),
            "score": view.score,
            "verdict": view.verdict,
            "text": view.text.as_str(),
            "terms": Value::from_iter(&view.terms),
        })
    }
}

impl From<&PromotionView> for Value {
    fn from(view: &PromotionView) -> Value {
        json!({
            "promoted": view.promoted,
            "score": view.score,
            "text": view.text.as_str(),
            "terms": Value::from_iter(&view.terms),
        })
    }
}

impl From<&ResourceReport> for Value {
    fn from(report: &ResourceReport) -> Value {
        json!({
            "id": report.id.as_str(),
            "kind": report.kind,
            "agent": report.agent,
            "managed": report.managed,
            "running_on": report.running_on,
            "role": report.role,
            "next_node": report.next_node,
            "next_role": report.next_role,
            "summary": report.summary,
            "nodes": Value::from_iter(&report.nodes),
            "promotion": Value::from(report.promotion.as_ref()),
            "actions": Value::from_iter(&report.actions),
            "members": Value::from_iter(&report.members),
        })
    }
}

impl From<&WaitReason> for Value {
    fn from(because: &WaitReason) -> Value {
        json!({
            "source": because.source,
            "id": because.id,
            "text": because.text.as_str(),
        })
    }
}

impl From<&Wait> for Value {
    fn from(wait: &Wait) -> Value {
        json!({
            "number": wait.number,
            "key": wait.key.as_str(),
            "node": wait.node,
            "because": Value::from_iter(&wait.because),
        })
    }
}

impl From<&ActionReport> for Value {
    fn from(report: &ActionReport) -> Value {
        json!({
            "number": report.number,
            "key": report.key.as_str(),
            "task": report.task.as_str(),
            "resource": report.resource,
            "node": report.node,
            "state": report.state,
            "marker": report.marker,
            "text": report.what.as_str(),
            "why": report.why,
            "waits_for": Value::from_iter(&report.waits_for),
        })
    }
}

impl From<&NodeReport> for Value {
    fn from(report: &NodeReport) -> Value {
        let resources: Vec<Value> = report
            .resources
            .iter()
            .map(|hosted| {
                json!({
                    "resource": hosted.resource.as_str(),
                    "role": hosted.role,
                    "fate": hosted.outcome.as_str(),
                })
            })
            .collect();
        json!({
            "name": report.name.as_str(),
            "kind": report.kind,
            "status": report.status.as_str(),
            "usable": report.usable,
            "summary": report.summary,
            "resources": resources,
            "arriving": report.arriving,
            "actions": Value::from_iter(&report.actions),
        })
    }
}
