//! Finds the likely mistakes in a change, and what it will not achieve.

use std::collections::BTreeSet;

use forecast::Forecast;
use scheduler::explain::{explain_resource, list};
use scheduler::model::Role;
use scheduler::text::base_id;
use scheduler::{ClusterState, Input, PlanOptions};
use status::View;
use status::model::ResourceRole;
use status::problems::rules::{self, Checker};
use status::problems::{Kind, Problem, Subject};
use xml::Element;

use crate::Op;

/// The warnings that apply to `after` and did not apply to `before`.
pub(crate) fn of_change(before: &Element, after: &Element, now: i64) -> Vec<Problem> {
    let view = |cib| View::new(status::secrets::without_status(cib), now, None);
    let mut found = crm_language::embedded::mistakes(before, after);
    found.extend(rules::added(&view(before), &view(after), Checker::Plan));
    found
}

/// A warning if the cluster will not act on the changed `objects` now.
pub(crate) fn untested(end: &ClusterState, objects: &[String]) -> Option<Problem> {
    let unmanaged = end.rscs.iter().filter(|it| !it.managed && !it.active.is_empty());
    let unmanaged: BTreeSet<&str> = unmanaged.filter_map(|it| it.xml.id()).collect();
    let ids =
        objects.iter().filter(|id| end.options.maintenance || unmanaged.contains(id.as_str()));
    let ids = Vec::from_iter(ids.cloned());
    (!ids.is_empty()).then(|| {
        let text = format!(
            "The change of {} stays untested: the cluster does not act on unmanaged resources, or \
             in maintenance. A later failure is not reverted.",
            list(&ids)
        );
        Problem::warning(Kind::Untested, text, "")
    })
}

/// For each operation whose goal the cluster will not reach, a text that says why.
pub(crate) fn unmet(
    ops: &[Op],
    was: &ClusterState,
    forecast: &Forecast,
    input: Input,
) -> Vec<Problem> {
    let (end, before) = (&forecast.end.state, was.placement());
    let plan = std::cell::LazyCell::new(|| {
        let input = Input { trace: true, ..input };
        scheduler::schedule(&forecast.end.cib, PlanOptions { input, ..PlanOptions::default() })
    });
    // Why the first primitive of a resource is where it is, or is not on the node `wanted`.
    let why = |unit: &str, wanted: Option<&str>| {
        let cluster = plan.cluster();
        let rsc = cluster.rscs.ids().find(|it| base_id(&cluster.rscs[*it].id) == unit)?;
        let summary = |on| explain_resource(&plan, rsc, on).summary;
        let (general, specific) =
            (summary(None), summary(wanted.and_then(|it| cluster.node_by_name(it))));
        let reasons = specific.get(general.len()..).filter(|it| !it.is_empty());
        Some(reasons.map_or(general.last()?.clone(), |all| all.join(" ")))
    };
    let judge = |resource: &str, op: &Op| {
        let first = end.find_resource(resource).and_then(|it| end.leaves(it).first().copied());
        let unit = first.map_or(resource, |it| base_id(&end.rscs[it].id));
        let is_promotion = matches!(op, Op::Move { role: Some(ResourceRole::Promoted), .. });
        let nodes = |places: &[(ecow::EcoString, Role)]| -> Vec<String> {
            let counted =
                places.iter().filter(|(_, role)| !is_promotion || *role == Role::Promoted);
            counted.map(|(node, _)| node.to_string()).collect()
        };
        let (from, to) = (nodes(before.of(unit)), nodes(forecast.placement.of(unit)));
        let (is_met, wanted) = match op {
            Op::Move { to: Some(node), .. } => (to.contains(node), Some(node.as_str())),
            Op::Ban { node: Some(node), .. } | Op::Standby { node, .. } => {
                (!to.contains(node), None)
            }
            Op::Move { .. } | Op::Ban { .. } => (to.is_empty() || to != from, None),
            Op::Stop { .. } => (to.is_empty(), None),
            // A managed resource that does not start is listed as not running.
            _ => (
                !to.is_empty()
                    || end.should_run(unit)
                    || first.is_none_or(|it| end.rscs[it].managed),
                None,
            ),
        };
        let outcome = match (&to[..], to == from) {
            _ if is_met => return None,
            ([], _) => "does not run".to_owned(),
            (_, true) => format!("stays on {}", list(&to)),
            (_, false) => format!("runs on {}", list(&to)),
        };
        let why = match is_promotion {
            true => why_not_promoted(&plan, unit, wanted),
            false => None,
        }
        .or_else(|| why(unit, wanted));
        let text = format!("{resource} {outcome}. {}", why.unwrap_or_default());
        Some(Problem::warning(Kind::Unmet, text, "").about(Subject::Resource(resource.into())))
    };
    let mut found = Vec::new();
    for op in ops {
        match op {
            Op::Start { resource }
            | Op::Stop { resource }
            | Op::Move { resource, .. }
            | Op::Ban { resource, .. } => {
                found.extend(judge(resource, op));
            }
            Op::Standby { node, .. } => {
                let all = forecast.placement.0.iter();
                let remaining = all.filter(|(_, places)| places.iter().any(|(it, _)| it == node));
                found.extend(remaining.take(10).filter_map(|(id, _)| judge(id, op)));
            }
            _ => {}
        }
    }
    found
}

/// Why the instance on `wanted`, or else one that is not promoted, does not get the role. `None` if
/// there is no such instance.
fn why_not_promoted(plan: &scheduler::Plan, unit: &str, wanted: Option<&str>) -> Option<String> {
    let cluster = plan.cluster();
    cluster.rscs.ids().filter(|it| base_id(&cluster.rscs[*it].id) == unit).find_map(|rsc| {
        let node = &cluster.nodes[plan.assigned_node(rsc)?].name;
        let promotion = explain_resource(plan, rsc, None).promotion;
        let refused = promotion.filter(|it| !it.promoted && wanted.is_none_or(|it| node == it))?;
        Some(format!("It is not promoted on {node}: {}.", refused.text))
    })
}
