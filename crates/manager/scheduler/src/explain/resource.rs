//! Explains where a resource runs and why, or why it is stopped.

use ecow::EcoVec;

use super::ResourceReport;
use super::action::{actions_of_resource, why_blocked, why_needed};
use super::choice::{node_views, promotion_view, why_unassigned, why_unmanaged};
use super::words::{list, unusable_reason, why_stopped};
use crate::action::flag;
use crate::ids::{NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::trace::{Restart, TieBreak};
use crate::{Plan, score};

/// Explains a resource and its descendants. `on` limits the report to one node.
pub fn explain_resource(plan: &Plan, rsc: RscIx, on: Option<NodeIx>) -> ResourceReport {
    let r = &plan.cluster.rscs[rsc];
    let (kind, agent) = match r.variant {
        Variant::Primitive => {
            let (class, provider, kind) = plan.cluster.agent(rsc);
            let provider = provider.map_or_else(String::new, |p| format!("{p}:"));
            ("primitive", Some(format!("{class}:{provider}{kind}")))
        }
        Variant::Group => ("group", None),
        Variant::Clone => ("clone", None),
        Variant::Bundle => ("bundle", None),
    };
    let primitive = r.variant == Variant::Primitive;
    let next_node =
        plan.assignments.single_node(&plan.cluster, rsc).map(|node| plan.cluster.node_name(node));
    let mut running = plan.cluster.active_nodes(rsc);
    running.sort_by(|a, b| plan.cluster.nodes[*a].name.cmp(&plan.cluster.nodes[*b].name));
    ResourceReport {
        id: plan.cluster.rsc_name(rsc),
        kind,
        agent,
        running_on: plan.cluster.names(&running),
        role: plan.cluster.role(rsc, true).name(),
        next_node,
        next_role: plan.next_role(rsc).name(),
        managed: r.managed,
        summary: if primitive {
            primitive_summary(plan, rsc, on)
        } else {
            collective_summary(plan, rsc)
        },
        nodes: if primitive { node_views(plan, rsc, on) } else { Vec::new() },
        promotion: promotion_view(plan, rsc),
        actions: actions_of_resource(plan, rsc, on),
        members: if primitive { Vec::new() } else { member_reports(plan, rsc, on) },
    }
}

fn member_reports(plan: &Plan, rsc: RscIx, on: Option<NodeIx>) -> Vec<ResourceReport> {
    let r = &plan.cluster.rscs[rsc];
    let members: EcoVec<RscIx> = match r.variant {
        Variant::Bundle => {
            let replica = |x: &crate::model::Replica| {
                [x.ip, Some(x.container), x.remote, x.child].into_iter().flatten()
            };
            r.bundle.replicas.iter().flat_map(replica).collect()
        }
        _ => r.children.clone(),
    };
    members
        .into_iter()
        // Omit clone instances that are inactive and have no node left to run on.
        .filter(|member| {
            r.variant != Variant::Clone
                || on.is_some()
                || !plan.cluster.active_nodes(*member).is_empty()
                || !plan.assigned_nodes(*member).is_empty()
                || !is_spare(plan, *member)
        })
        .map(|member| explain_resource(plan, member, on))
        .collect()
}

/// Whether the instance is unassigned because the clone already has as many as it can run.
pub(crate) fn is_spare(plan: &Plan, instance: RscIx) -> bool {
    let Some(clone) = plan.cluster.rscs[instance].parent else { return false };
    let siblings = &plan.cluster.rscs[clone].children;
    let placed = |rsc: &RscIx| !plan.assigned_nodes(*rsc).is_empty();
    let usable = plan
        .cluster
        .nodes
        .ids()
        .filter(|node| plan.cluster.nodes[*node].unusable().is_none())
        .count();
    let per_node = usize::try_from(plan.cluster.rscs[clone].clone.clone_node_max).unwrap_or(0);
    let max = usize::try_from(plan.cluster.rscs[clone].clone.clone_max).unwrap_or(0);
    !placed(&instance)
        && siblings.iter().filter(|s| placed(s)).count() >= max.min(usable * per_node)
}

// --- summaries -------------------------------------------------------------------------------

fn collective_summary(plan: &Plan, rsc: RscIx) -> Vec<String> {
    let leaves = plan.cluster.leaves(rsc);
    let id = &plan.cluster.rscs[rsc].id;
    let running = leaves.iter().filter(|leaf| !plan.cluster.rscs[**leaf].active.is_empty()).count();
    let next = leaves.iter().filter(|leaf| plan.assignments.node(**leaf).is_some()).count();
    let what = match plan.cluster.rscs[rsc].variant {
        Variant::Group => "members",
        Variant::Clone => "instances",
        _ => "parts",
    };
    let total = leaves.iter().filter(|leaf| !is_spare_leaf(plan, **leaf)).count();
    let places = |mut nodes: Vec<NodeIx>| {
        nodes.sort_by(|a, b| plan.cluster.nodes[*a].name.cmp(&plan.cluster.nodes[*b].name));
        list(&plan.cluster.names(&nodes))
    };
    let mut summary = vec![match running {
        0 => format!("{id} does not run."),
        _ => format!(
            "{id} has {running} of {total} {what} running, on {}.",
            places(plan.cluster.active_nodes(rsc))
        ),
    }];
    if next == 0 {
        summary.push(format!("None of its {what} may run on any node; see below."));
    } else if next != running || plan.cluster.active_nodes(rsc) != plan.assigned_nodes(rsc) {
        summary.push(format!(
            "{next} of {total} {what} should run, on {}.",
            places(plan.assigned_nodes(rsc))
        ));
    }
    if plan.cluster.is_disabled(rsc) {
        summary.push(format!("{}.", capitalize(&why_stopped(&plan.cluster, rsc))));
    }
    summary
}

fn is_spare_leaf(plan: &Plan, leaf: RscIx) -> bool {
    let mut at = leaf;
    while let Some(parent) = plan.cluster.rscs[at].parent {
        if plan.cluster.rscs[parent].variant == Variant::Clone {
            return plan.cluster.rscs[at].active.is_empty() && is_spare(plan, at);
        }
        at = parent;
    }
    false
}

fn primitive_summary(plan: &Plan, rsc: RscIx, on: Option<NodeIx>) -> Vec<String> {
    let r = &plan.cluster.rscs[rsc];
    let id = &r.id;
    let mut summary = Vec::new();
    let role = if r.orig_role > Role::Started {
        format!(" ({})", r.orig_role.name())
    } else {
        String::new()
    };
    summary.push(match r.active.as_slice() {
        [] => format!("{id} does not run."),
        [one] if plan.cluster.nodes[*one].unclean && !plan.cluster.nodes[*one].online => {
            format!(
                "{id} last ran on {}{role}, which is lost and not fenced yet.",
                plan.cluster.nodes[*one].name
            )
        }
        [one] if r.failed => format!("{id} has failed on {}{role}.", plan.cluster.nodes[*one].name),
        [one] => format!("{id} runs on {}{role}.", plan.cluster.nodes[*one].name),
        several => {
            format!(
                "{id} runs on {}, although it should run on only one node.",
                list(&plan.cluster.names(several))
            )
        }
    });
    if !r.managed {
        summary.push(format!(
            "The cluster does not manage it: {}.",
            why_unmanaged(&plan.cluster, rsc)
        ));
        return summary;
    }
    let assigned = plan.assignments.node(rsc);
    let current = plan.cluster.current_node(rsc);
    match (current, assigned) {
        (_, None) => summary.push(why_unassigned(plan, rsc)),
        (None, Some(node)) => {
            let name = &plan.cluster.nodes[node].name;
            match blocked_start(plan, rsc, node) {
                Some(why) => {
                    summary.push(format!("It should start on {name}, but cannot: {why}."));
                }
                None => summary.push(format!("It will be started on {name}.")),
            }
        }
        (Some(from), Some(to)) if from != to => {
            let (a, b) = (&plan.cluster.nodes[from].name, &plan.cluster.nodes[to].name);
            let how = match plan.trace.as_ref().and_then(|t| t.restarts.get(&rsc)) {
                Some(Restart::Migrate) => "migrates (without a stop)",
                _ => "moves",
            };
            match blocked_start(plan, rsc, to) {
                Some(why) => {
                    summary.push(format!("It leaves {a} for {b}, but cannot start there: {why}."))
                }
                None if plan.cluster.nodes[from].unclean && r.needs_fencing => {
                    summary.push(format!("It can start on {b} only after {a} has been fenced."))
                }
                None => summary.push(format!("It {how} from {a} to {b}.")),
            }
        }
        (Some(node), Some(_)) => summary.extend(summary_without_move(plan, rsc, node)),
    }
    if let Some(from) = current.filter(|from| assigned.is_some_and(|to| to != *from)) {
        let cause = super::cause::find(plan, rsc, from, assigned);
        summary.extend(cause.map(|(_, why)| format!("The cause: {why}.")));
    }
    if let Some(choice) = why_chosen(plan, rsc) {
        summary.push(choice);
    }
    if let Some(on) = on
        && assigned != Some(on)
    {
        summary.extend(why_not_on(plan, rsc, on));
    }
    summary
}

fn summary_without_move(plan: &Plan, rsc: RscIx, node: NodeIx) -> Vec<String> {
    let name = &plan.cluster.nodes[node].name;
    let r = &plan.cluster.rscs[rsc];
    let stop = required_action(plan, rsc, "stop", node);
    if r.next_role == Role::Stopped {
        return vec![format!("It will be stopped: {}.", why_stopped(&plan.cluster, rsc))];
    }
    let Some(stop) = stop else {
        return vec![match (r.orig_role, r.next_role) {
            (Role::Promoted, Role::Unpromoted) => format!("It will be demoted on {name}."),
            (a, Role::Promoted) if a != Role::Promoted => {
                format!("It will be promoted on {name}.")
            }
            _ if plan.recovery[rsc].reload => {
                format!("Its changed parameters are reloaded on {name}.")
            }
            _ => "It stays there.".to_owned(),
        }];
    };
    let why = why_needed(plan, stop).first().cloned().unwrap_or_default();
    match blocked_start(plan, rsc, node) {
        Some(blocked) => {
            vec![format!("It will be stopped and cannot start again: {blocked}.")]
        }
        None => vec![format!("It will be restarted on {name}: {why}.")],
    }
}

/// Finds a required action of the resource by task and node.
pub(super) fn required_action(
    plan: &Plan,
    rsc: RscIx,
    task: &str,
    node: NodeIx,
) -> Option<crate::ids::ActIx> {
    plan.actions.of(rsc).iter().copied().find(|ix| {
        let action = &plan.actions[*ix];
        action.task == task && action.node == Some(node) && action.not(flag::OPTIONAL)
    })
}

/// Why the resource's start on the node cannot run; `None` if it can, or if there is no start.
pub(crate) fn blocked_start(plan: &Plan, rsc: RscIx, node: NodeIx) -> Option<String> {
    let start = plan.actions.of(rsc).iter().copied().find(|ix| {
        let action = &plan.actions[*ix];
        action.task == "start" && action.node == Some(node)
    })?;
    if plan.actions[start].is(flag::RUNNABLE) {
        return None;
    }
    let why = why_blocked(plan, start);
    Some(if why.is_empty() { "its start cannot be executed".into() } else { why.join("; ") })
}

/// Explains why the chosen node ranked above the runner-up.
fn why_chosen(plan: &Plan, rsc: RscIx) -> Option<String> {
    let decision = plan.trace.as_ref()?.decision(rsc)?;
    let chosen = decision.chosen?;
    let winner = &plan.cluster.nodes[chosen].name;
    let runner_up = decision.candidates.iter().find(|c| {
        c.node != chosen && !matches!(c.lost_by, Some(TieBreak::Unusable | TieBreak::Banned))
    });
    let Some(other) = runner_up else {
        if decision.candidates.is_empty() {
            return None;
        }
        return Some(format!("{winner} is the only node that may run it."));
    };
    let name = &plan.cluster.nodes[other.node].name;
    let own = decision.candidates.iter().find(|c| c.node == chosen)?;
    let score = score::text(own.score);
    Some(match other.lost_by? {
        TieBreak::Score => format!(
            "{winner} has the highest score, {score}; next is {name} with {}.",
            score::text(other.score)
        ),
        TieBreak::Preferred => format!(
            "{winner} and {name} are equally good (score {score}); choosing {winner} lets a \
             clone instance stay on its node."
        ),
        TieBreak::Running => format!(
            "{winner} and {name} are equally good (score {score}); it runs on {winner} already."
        ),
        TieBreak::Capacity => format!(
            "{winner} and {name} are equally good (score {score}); {winner} has more free \
             capacity (placement-strategy=balanced)."
        ),
        TieBreak::Load => format!(
            "{winner} and {name} are equally good (score {score}); {winner} has fewer \
             resources ({} against {}).",
            own.load, other.load
        ),
        _ => format!(
            "{winner} and {name} are equally good (score {score}); {winner} comes first by name."
        ),
    })
}

fn why_not_on(plan: &Plan, rsc: RscIx, on: NodeIx) -> Vec<String> {
    let name = &plan.cluster.nodes[on].name;
    if let Some(why) = unusable_reason(&plan.cluster, on) {
        return vec![format!("It cannot run on {name}: the node {why}.")];
    }
    let Some(view) = node_views(plan, rsc, Some(on)).pop() else { return Vec::new() };
    let against: Vec<String> = view
        .terms
        .iter()
        .filter(|term| term.change.is_some_and(|change| change < 0))
        .map(|term| term.text.clone())
        .collect();
    match view.verdict {
        "banned" => vec![format!(
            "It cannot run on {name}: {}.",
            if against.is_empty() {
                "its score is negative".to_owned()
            } else {
                against.join("; ")
            }
        )],
        "possible" => vec![format!("It is not placed on {name}: that node is {}.", view.text)],
        _ => vec![format!("On {name}: {}.", view.text)],
    }
}

pub(super) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}
