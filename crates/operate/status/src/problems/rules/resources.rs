//! The rules about resources and constraints.

use std::collections::HashSet;

use scheduler::ClusterState;
use scheduler::ids::RscIx;
use scheduler::model::Role;
use scheduler::text::{parse_bool, parse_interval};
use xml::Element;

use super::{Checker, Setup};
use crate::problems::Level::Watch;
use crate::problems::table::row;
use crate::problems::{Kind, Problem, Subject};

pub(super) fn no_monitor(setup: &Setup<'_>, _: Checker) -> Vec<Problem> {
    let sched = &setup.view.sched;
    let mut seen = HashSet::new();
    let judge = |rsc: RscIx| {
        let id =
            sched.rscs[rsc].xml.id().filter(|id| needs_monitor(sched, rsc) && seen.insert(*id))?;
        let roles = Vec::from_iter(sched.ops(rsc).iter().filter_map(|op| monitored_role(op)));
        let has_plain = roles.iter().any(|role| matches!(role, Role::Started | Role::Unpromoted));
        let is_promotable = sched.rscs[sched.top_below_bundle(rsc)].promotable;
        // A monitor without a role does not run on a promoted instance.
        let (when, op) = match (has_plain, is_promotable, roles.contains(&Role::Promoted)) {
            (false, true, true) => (" while it is unpromoted", "interval=31s role=Unpromoted"),
            (false, ..) => ("", "interval=30s"),
            (true, true, false) => (" while it is promoted", "interval=29s role=Promoted"),
            (true, ..) => return None,
        };
        let text = format!("{id} has no recurring monitor{when}, so a failure can go unnoticed.");
        let row = row(Watch, Kind::NoMonitor, Subject::Resource(id.into()), text);
        Some(row.help(format!("Add \"op monitor {op}\".")).command("crm configure edit", Some(id)))
    };
    sched.top.iter().flat_map(|top| sched.leaves(*top)).filter_map(judge).collect()
}

fn needs_monitor(sched: &ClusterState, rsc: RscIx) -> bool {
    let r = &sched.rscs[rsc];
    match (r.xml.get("provider"), r.xml.get("type")) {
        (_, None) => false,
        _ if r.removed || r.fence_device => false,
        // These leave nothing behind that a monitor could test.
        (Some("quorate"), Some("Notify")) => false,
        // Its makers omit the monitor on purpose.
        (_, Some("SAPStartSrv")) => false,
        (Some("quorate"), Some("Script")) => sched.params(rsc, None).get("status").is_some(),
        _ => true,
    }
}

fn monitored_role(op: &Element) -> Option<Role> {
    let recurs = matches!(op.get("name"), Some("monitor" | "status"))
        && parse_interval(op.get("interval")) > 0
        && op.get("enabled").and_then(parse_bool) != Some(false);
    op.get("role").map_or(Some(Role::Started), Role::parse).filter(|_| recurs)
}

pub(super) fn unknown_nodes(setup: &Setup<'_>, _: Checker) -> Vec<Problem> {
    let nodes = Vec::from_iter(setup.view.sched.nodes.iter().map(|it| it.name.as_str()));
    // ACLs may hide all nodes.
    let all = setup.view.cib.at(&["configuration", "constraints"]).filter(|_| !nodes.is_empty());
    all.into_iter().flat_map(Element::children).filter_map(|it| unknown_node(it, &nodes)).collect()
}

/// The problem of a location constraint whose node is not among `nodes`.
pub fn unknown_node(constraint: &Element, nodes: &[&str]) -> Option<Problem> {
    let (id, node) = (constraint.id()?, constraint.get("node")?);
    if constraint.name() != "rsc_location" || nodes.iter().any(|it| it.eq_ignore_ascii_case(node)) {
        return None;
    }
    let near = base::spelling::nearest(node, nodes.iter().copied());
    let near = near.map(|name| format!(" Did you mean {name}?")).unwrap_or_default();
    let text = format!("{id} has no effect: the cluster has no node {node}.{near}");
    let row = row(Watch, Kind::UnknownNode, Subject::Resource(id.into()), text);
    Some(row.help("Correct or delete the constraint.").command("crm configure edit", Some(id)))
}
