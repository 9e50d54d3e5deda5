//! Finds the likely mistakes in a change, and what it will not achieve.

use std::collections::BTreeSet;

use admin::insight::Report;
use scheduler::explain::{explain_resource, list};
use scheduler::model::Role;
use scheduler::text::base_id;
use scheduler::{ClusterState, Input, PlanOptions};
use status::model::ResourceRole;
use xml::Element;

use crate::Op;

/// The warnings that apply to `after` and did not apply to `before`.
pub(crate) fn of_change(before: &Element, after: &Element) -> Vec<String> {
    let known = of_configuration(before);
    let mut found = crm_language::embedded::mistakes(before, after);
    found.extend(of_configuration(after).difference(&known).cloned());
    found
}

fn of_configuration(cib: &Element) -> BTreeSet<String> {
    let section =
        |name| cib.at(&["configuration", name]).into_iter().flat_map(Element::descendants);
    let mut found = BTreeSet::new();
    let is_off = |it: &Element| {
        matches!(it.get("name"), Some("stonith-enabled" | "fencing-enabled"))
            && it.get("value").and_then(scheduler::text::parse_bool) == Some(false)
    };
    if section("crm_config").any(is_off) {
        found.insert(
            "Without fencing, two nodes can run the same resource after a failure, and destroy its \
             data."
                .to_owned(),
        );
    }
    let nodes = admin::nodes::all(cib);
    for location in section("constraints").filter(|it| it.name() == "rsc_location") {
        let (Some(id), Some(node)) = (location.id(), location.get("node")) else { continue };
        // ACLs may hide all nodes.
        if !nodes.is_empty() && !nodes.iter().any(|it| it.name.eq_ignore_ascii_case(node)) {
            let near = base::spelling::nearest(node, nodes.iter().map(|it| it.name.as_str()));
            let near = near.map(|name| format!(" Did you mean {name}?")).unwrap_or_default();
            found.insert(format!("{id} has no effect: the cluster has no node {node}.{near}"));
        }
    }
    found
}

/// A warning if the cluster will not act on the changed `objects` now.
pub(crate) fn untested(end: &ClusterState, objects: &[String]) -> Option<String> {
    let unmanaged = end.rscs.iter().filter(|it| !it.managed && !it.active.is_empty());
    let unmanaged: BTreeSet<&str> = unmanaged.filter_map(|it| it.xml.id()).collect();
    let ids =
        objects.iter().filter(|id| end.options.maintenance || unmanaged.contains(id.as_str()));
    let ids = Vec::from_iter(ids.cloned());
    (!ids.is_empty()).then(|| {
        format!(
            "The change of {} stays untested: the cluster does not act on unmanaged resources, or \
             in maintenance. A later failure is not reverted.",
            list(&ids)
        )
    })
}

/// For each operation whose goal the cluster will not reach, a text that says why.
pub(crate) fn unmet(ops: &[Op], was: &ClusterState, report: &Report, input: Input) -> Vec<String> {
    let (end, before) = (&report.end.state, was.placement());
    let plan = std::cell::LazyCell::new(|| {
        let input = Input { trace: true, ..input };
        scheduler::schedule(&report.end.cib, PlanOptions { input, ..PlanOptions::default() })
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
        let (from, to) = (nodes(before.of(unit)), nodes(report.placement.of(unit)));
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
        Some(format!("{resource} {outcome}. {}", why(unit, wanted).unwrap_or_default()))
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
                let all = report.placement.0.iter();
                let remaining = all.filter(|(_, places)| places.iter().any(|(it, _)| it == node));
                found.extend(remaining.take(10).filter_map(|(id, _)| judge(id, op)));
            }
            _ => {}
        }
    }
    found
}
