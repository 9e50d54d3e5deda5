//! The nodes' readiness in `quorate status`.

use serde_json::{Value, json};
use status::incident::span;
use status::model::{Model, NodeReadiness, ReadyState, Resource, Time};
use status::readiness::Readiness;

const NODES_NAMED_MAX: usize = 4;

/// `  ready: m2  not ready: m3 (no user shop)`, for the nodes that could take over.
pub(super) fn summary(resource: &Resource) -> String {
    let is_active = |it: &NodeReadiness| resource.instances.iter().any(|at| at.node == it.node);
    let part = |state: ReadyState| {
        let is_bad = state == ReadyState::NotReady;
        let all = resource.readiness.iter().filter(|it| it.state == state);
        let all = Vec::from_iter(all.filter(|it| is_bad || !is_active(it)));
        let name = |it: &&NodeReadiness| match it.reason.as_ref().filter(|_| is_bad) {
            Some(why) => format!("{} ({why})", it.node),
            None => it.node.clone(),
        };
        let nodes = match all.len() {
            0 => return String::new(),
            1..=NODES_NAMED_MAX => Vec::from_iter(all.iter().map(name)).join(", "),
            count => format!("{count} nodes"),
        };
        format!("  {}: {nodes}", state.text())
    };
    [ReadyState::Ready, ReadyState::NotReady, ReadyState::Unknown].map(part).concat()
}

/// Each answer, with its resource and, for a fence device, its target.
fn answers<'a>(
    model: &'a Model,
    all: &'a Readiness,
) -> Vec<(&'a str, Option<&'a str>, NodeReadiness)> {
    let mut found = Vec::new();
    for Resource { id, readiness, .. } in model.resources.iter().filter(|it| it.members.is_empty())
    {
        found.extend(readiness.iter().map(|it| (&**id, None, it.clone())));
        for (node, device) in
            all.fencing.iter().filter_map(|(node, it)| Some((node, it.found.get(id)?)))
        {
            let answers = device.answers(node, Time::now().s());
            found.extend(answers.map(|(target, it)| (&**id, Some(target), it)));
        }
    }
    found
}

pub(super) fn rows(model: &Model, all: &Readiness) -> Vec<[String; 3]> {
    let row = |(id, target, it): (&str, Option<&str>, NodeReadiness)| {
        let age = |at: Time| span(Time::now().ms().saturating_sub(at.ms()).max(0));
        let age = it.checked_at.map(|at| format!(", {} ago", age(at))).unwrap_or_default();
        let why = it.reason.map(|why| format!(": {why}")).unwrap_or_default();
        let name = target.map_or(id.into(), |target| format!("{id} for {target}"));
        [name, it.node, format!("{}{age}{why}", it.state.text())]
    };
    answers(model, all).into_iter().map(row).collect()
}

pub(super) fn json(model: &Model, all: &Readiness) -> Value {
    let item = |(id, target, NodeReadiness { node, state, reason, checked_at })| json!({ "resource": id, "target": target, "node": node, "state": state, "reason": reason, "checked_at": checked_at });
    answers(model, all).into_iter().map(item).collect()
}
