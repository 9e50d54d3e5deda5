//! Explains the state of a node and what will happen to its resources.

use super::action::explain_action;
use super::choice::why_unmanaged;
use super::resource::required_action;
use super::words::{list, unusable};
use super::{HostedResource, NodeReport};
use crate::Plan;
use crate::action::flag;
use crate::ids::{ActIx, NodeIx, RscIx};
use crate::model::{NodeKind, Role};

pub fn explain_node(plan: &Plan, node: NodeIx) -> NodeReport {
    let n = &plan.cluster.nodes[node];
    let kind = match n.kind {
        NodeKind::Cluster => "member",
        NodeKind::Remote if plan.cluster.is_guest(node) => "guest",
        NodeKind::Remote => "remote",
    };
    let own = |ix: &ActIx| {
        let action = &plan.actions[*ix];
        action.rsc.is_none()
            && action.node == Some(node)
            && matches!(action.task.as_str(), "stonith" | "do_shutdown")
            && (action.is(flag::ADDED) || action.not(flag::OPTIONAL))
    };
    let actions = plan.actions.ids().filter(own).map(|ix| explain_action(plan, ix)).collect();
    let arriving: Vec<String> = plan
        .cluster
        .primitives()
        .filter(|rsc| {
            let r = &plan.cluster.rscs[*rsc];
            plan.assignments.node(*rsc).is_some_and(|assigned| assigned == node)
                && !r.active.contains(&node)
        })
        .map(|rsc| plan.cluster.rsc_name(rsc))
        .collect();
    NodeReport {
        name: n.name.to_string(),
        kind,
        status: plan.cluster.node_status(node).to_owned(),
        usable: n.unusable().is_none(),
        summary: node_summary(plan, node),
        resources: n.running.iter().map(|rsc| hosted_resource(plan, *rsc, node)).collect(),
        arriving,
        actions,
    }
}

fn node_summary(plan: &Plan, node: NodeIx) -> Vec<String> {
    let n = &plan.cluster.nodes[node];
    let mut summary = Vec::new();
    match n.unusable() {
        None => summary.push(format!("{} is online and can run resources.", n.name)),
        Some(why) => {
            summary.push(format!("{} {}, so no resource can start there.", n.name, unusable(why)))
        }
    }
    if n.unclean {
        let reason = plan
            .actions
            .iter()
            .find(|a| a.task == "stonith" && a.node == Some(node) && a.not(flag::OPTIONAL))
            .and_then(|a| a.reason.clone());
        if let Some(reason) = reason {
            summary.push(format!("It must be fenced: {reason}."));
        }
        if !plan.cluster.can_fence(Some(node)) {
            let why = if !plan.cluster.options.fencing {
                "fencing is disabled (stonith-enabled=false)"
            } else if !plan.cluster.have_fencing {
                "no fence device is configured"
            } else if plan.cluster.guest_launcher(node).is_some() {
                "its host is lost and cannot be fenced, because the partition has no quorum"
            } else {
                "the partition has no quorum"
            };
            summary.push(format!(
                "It cannot be fenced: {why}. Its resources cannot be recovered until the node is \
                 confirmed to be off. Only if you have checked that it is off, run \
                 stonith_admin --confirm {}.",
                n.name
            ));
        }
    }
    let failed: Vec<String> = plan
        .cluster
        .failed_ops
        .iter()
        .filter(|op| op.node == n.name)
        .map(|op| {
            let task = op.xml.get("operation").unwrap_or("operation");
            let meaning = base::CrmExit::from_code(op.rc).map_or("", |code| code.description());
            format!("{task} of {} ({meaning})", op.rsc)
        })
        .collect();
    if !failed.is_empty() {
        summary.push(format!("Failed there: {}.", list(&failed)));
    }
    if let Some(connection) = n.connection {
        let id = &plan.cluster.rscs[connection].id;
        let places = plan.cluster.names(&plan.cluster.active_nodes(connection));
        summary.push(if places.is_empty() {
            format!("Its connection, resource {id}, does not run.")
        } else {
            format!("Its connection, resource {id}, runs on {}.", list(&places))
        });
    }
    let scores: Vec<String> = n
        .attrs
        .iter()
        .filter(|(name, _)| name.starts_with("#health"))
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    if !scores.is_empty() && plan.cluster.options.health_strategy != "none" {
        summary.push(format!(
            "Its health affects placement (node-health-strategy={}): {}.",
            plan.cluster.options.health_strategy,
            list(&scores)
        ));
    }
    summary
}

fn hosted_resource(plan: &Plan, rsc: RscIx, node: NodeIx) -> HostedResource {
    let r = &plan.cluster.rscs[rsc];
    let outcome = if !r.managed {
        format!("is left alone: {}", why_unmanaged(&plan.cluster, rsc))
    } else {
        match plan.assignments.node(rsc) {
            None => "is stopped".to_owned(),
            Some(to) if to != node => format!("goes to {}", plan.cluster.nodes[to].name),
            Some(_) if r.next_role == Role::Stopped => "is stopped".to_owned(),
            Some(_) if required_action(plan, rsc, "stop", node).is_some() => {
                "is restarted".to_owned()
            }
            Some(_) => match (r.orig_role, r.next_role) {
                (Role::Promoted, Role::Unpromoted) => "is demoted".to_owned(),
                (a, Role::Promoted) if a != Role::Promoted => "is promoted".to_owned(),
                _ => "stays".to_owned(),
            },
        }
    };
    HostedResource { resource: plan.cluster.rsc_name(rsc), role: r.orig_role.name(), outcome }
}
