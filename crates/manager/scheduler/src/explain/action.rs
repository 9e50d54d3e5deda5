//! Explains why an action is scheduled or blocked, and what it waits for.

use super::choice::{why_unassigned, why_unmanaged};
use super::words::{origin_reason, unusable_reason, why_stopped};
use super::{ActionReport, Wait, WaitReason};
use crate::Plan;
use crate::action::{flag, rel};
use crate::ids::{ActIx, Id, NodeIx, RscIx};
use crate::model::{Role, Variant};
use crate::trace::{Origin, Restart};

/// Longer chains of causes are truncated to keep explanations readable.
const CHAIN_MAX: usize = 6;

pub fn explain_action(plan: &Plan, ix: ActIx) -> ActionReport {
    let action = &plan.actions[ix];
    let state = if action.is(flag::ADDED) {
        "planned"
    } else if action.not(flag::OPTIONAL) && action.not(flag::RUNNABLE) {
        "blocked"
    } else {
        "not-needed"
    };
    let why = match state {
        "blocked" => why_blocked(plan, ix),
        "planned" => why_needed(plan, ix),
        _ => vec!["nothing requires it now".to_owned()],
    };
    ActionReport {
        number: ix.index() + 1,
        key: action.key.to_string(),
        what: describe_action(plan, ix),
        task: action.task.to_string(),
        node: action.node.map(|node| plan.cluster.node_name(node)),
        resource: action.rsc.map(|rsc| plan.cluster.rsc_name(rsc)),
        state,
        marker: action.is(flag::PSEUDO),
        why,
        waits_for: dependencies(plan, ix),
    }
}

/// Reports the planned and blocked actions of a resource, excluding its children.
pub(super) fn actions_of_resource(
    plan: &Plan,
    rsc: RscIx,
    on: Option<NodeIx>,
) -> Vec<ActionReport> {
    let mut all: Vec<ActIx> = plan
        .actions
        .of(rsc)
        .iter()
        .copied()
        .filter(|ix| {
            let action = &plan.actions[*ix];
            let counts = action.is(flag::ADDED)
                || (action.not(flag::OPTIONAL | flag::RUNNABLE) && action.node.is_some());
            counts && (on.is_none() || action.node == on)
        })
        .collect();
    all.sort_unstable();
    all.into_iter().map(|ix| explain_action(plan, ix)).collect()
}

fn is_probe(plan: &Plan, ix: ActIx) -> bool {
    let action = &plan.actions[ix];
    action.task == "monitor" && action.key.ends_with("_monitor_0")
}

/// Describes an action, for example "start vip on alpha".
pub(super) fn describe_action(plan: &Plan, ix: ActIx) -> String {
    let action = &plan.actions[ix];
    let node = action
        .node
        .map_or_else(String::new, |node| format!(" on {}", plan.cluster.nodes[node].name));
    let Some(rsc) = action.rsc else {
        return match (action.task.as_str(), action.node) {
            ("stonith", Some(target)) => {
                let op = action.meta.get("stonith_action").map_or("", |op| op.as_str());
                let target = &plan.cluster.nodes[target].name;
                if op == "on" {
                    format!("unfence {target}")
                } else {
                    format!("fence {target} ({op})")
                }
            }
            ("do_shutdown", Some(target)) => {
                format!("shut down {}", plan.cluster.nodes[target].name)
            }
            _ => action.key.to_string(),
        };
    };
    let id = &plan.cluster.rscs[rsc].id;
    let collective = plan.cluster.rscs[rsc].variant != Variant::Primitive;
    match action.task.as_str() {
        "monitor" if is_probe(plan, ix) => format!("probe {id}{node}"),
        "monitor" => {
            let every = action.meta.get("interval").map_or("", |ms| ms.as_str());
            format!("monitor {id}{node} every {every} ms")
        }
        "cancel" => format!("cancel a monitor of {id}{node}"),
        "delete" | "lrm_delete" => format!("clear the history of {id}{node}"),
        "clear_failcount" => format!("clear the failures of {id}{node}"),
        "reload-agent" => format!("reload {id}{node}"),
        "migrate_to" => format!("migrate {id} away from{}", node.trim_start_matches(" on")),
        "migrate_from" => format!("complete the migration of {id}{node}"),
        "running" | "stopped" | "promoted" | "demoted" => format!("mark {id} as {}", action.task),
        task if collective => format!("{task} {id} as a whole"),
        task => format!("{task} {id}{node}"),
    }
}

// --- why it is needed ---------------------------------------------------------------------

/// Explains why an action is required, starting with the most direct cause.
pub(super) fn why_needed(plan: &Plan, ix: ActIx) -> Vec<String> {
    let mut why = vec![direct_cause(plan, ix)];
    let Some(trace) = &plan.trace else { return why };
    let mut at = ix;
    while why.len() < CHAIN_MAX
        && let Some(cause) = trace.required_by.get(&at).copied()
    {
        let needed = format!(
            "it is required by: {}{}",
            describe_action(plan, cause),
            by_constraint(plan, at, cause)
        );
        let own = plan.actions[cause].rsc == plan.actions[ix].rsc;
        if own || why.contains(&needed) {
            break;
        }
        why.push(needed);
        at = cause;
        if !trace.required_by.contains_key(&at) && !plan.actions[at].is(flag::PSEUDO) {
            why.push(format!(
                "{} is needed: {}",
                describe_action(plan, at),
                direct_cause(plan, at)
            ));
        }
    }
    why
}

/// A suffix that names the order constraints between two actions; empty if there are none.
fn by_constraint(plan: &Plan, a: ActIx, b: ActIx) -> String {
    let Some(trace) = &plan.trace else { return String::new() };
    let found = trace.relations.get(&(a, b)).or_else(|| trace.relations.get(&(b, a)));
    let ids: Vec<String> = found
        .into_iter()
        .flatten()
        .filter_map(|origin| match origin {
            Origin::Constraint(id) => Some(id.to_string()),
            _ => None,
        })
        .collect();
    if ids.is_empty() { String::new() } else { format!(" (order constraint {})", ids.join(", ")) }
}

fn direct_cause(plan: &Plan, ix: ActIx) -> String {
    let action = &plan.actions[ix];
    let reason = action.reason.as_deref();
    let Some(rsc) = action.rsc else {
        return match action.task.as_str() {
            "stonith" if action.meta.get("stonith_action").is_some_and(|op| op == "on") => {
                let why = reason.unwrap_or("a resource requires it");
                format!("the node must be unfenced: {why}")
            }
            "stonith" => {
                let why = reason.unwrap_or("its resources cannot be recovered otherwise");
                format!("the node must be fenced: {why}")
            }
            "do_shutdown" => "the node was asked to leave the cluster".into(),
            _ => "it marks a point that other actions wait for".into(),
        };
    };
    if action.is(flag::PSEUDO) && plan.cluster.rscs[rsc].variant != Variant::Primitive {
        return format!("a member or instance of {} changes its state", plan.cluster.rscs[rsc].id);
    }
    let id = &plan.cluster.rscs[rsc].id;
    let node = action.node.map_or_else(String::new, |node| plan.cluster.node_name(node));
    let stays = action.node.is_none_or(|node| plan.cluster.rscs[rsc].active.contains(&node));
    if reason == Some("resource definition change") && stays {
        return format!("the configuration of {id} changed since it was started");
    }
    match action.task.as_str() {
        "monitor" if is_probe(plan, ix) => {
            format!("it is not known whether {id} runs on {node}")
        }
        "monitor" => {
            if action.meta.get("op_target_rc").is_some_and(|rc| rc == "7") {
                format!("a monitor checks that {id} stays stopped on {node}")
            } else {
                format!("{id} is monitored while it runs")
            }
        }
        "cancel" => "the monitor is no longer configured, or belongs to another role".into(),
        "delete" | "lrm_delete" => "the history on that node is obsolete".into(),
        "clear_failcount" => {
            "the failures are no longer valid: the configuration changed, they expired, or \
             the resource is gone"
                .into()
        }
        "notify" | "notified" => "instances are notified of changes (notify=true)".into(),
        "promote" => format!("{id} should be promoted on {node}"),
        "demote" => format!("{id} should no longer be promoted on {node}"),
        "migrate_to" | "migrate_from" => {
            format!("{id} moves and can do so without a stop (allow-migrate)")
        }
        "stop" => stop_cause(plan, ix, rsc),
        "start" => start_cause(plan, ix, rsc),
        _ => reason.map_or_else(|| "it is part of the transition".into(), str::to_owned),
    }
}

fn stop_cause(plan: &Plan, ix: ActIx, rsc: RscIx) -> String {
    let r = &plan.cluster.rscs[rsc];
    let id = &r.id;
    let here = plan.actions[ix].node;
    if plan.assignments.node(rsc).is_none() {
        return unassigned_clause(plan, rsc);
    }
    let unexpected = here.is_some() && plan.assignments.node(rsc) != here && r.active.len() > 1;
    if unexpected {
        return format!("{id} is active on more than one node");
    }
    let restart = plan.trace.as_ref().and_then(|trace| trace.restarts.get(&rsc));
    match restart {
        Some(Restart::Move | Restart::Migrate) => {
            let to = plan
                .assignments
                .placed(rsc)
                .map_or_else(String::new, |p| plan.cluster.node_name(p.node));
            format!("{id} moves to {to}")
        }
        Some(Restart::Failed) => format!("{id} failed and must be recovered"),
        Some(Restart::Blocked) => format!("{id} is blocked"),
        Some(Restart::MultiplyActive) => {
            format!("{id} is active on more than one node (multiple-active)")
        }
        Some(Restart::PartialMigration) => format!("a migration of {id} was interrupted"),
        Some(Restart::StartAgain) | None => match &plan.actions[ix].reason {
            Some(reason) => format!("{id} is restarted ({reason})"),
            None if r.next_role == Role::Stopped => why_stopped(&plan.cluster, rsc),
            None => {
                let start = plan.actions.of(rsc).iter().copied().find(|a| {
                    let action = &plan.actions[*a];
                    matches!(action.task.as_str(), "start" | "promote") && action.reason.is_some()
                });
                start
                    .map_or_else(|| format!("{id} is restarted"), |start| direct_cause(plan, start))
            }
        },
    }
}

/// [`why_unassigned`] as a clause: it starts in lower case and has no final period.
fn unassigned_clause(plan: &Plan, rsc: RscIx) -> String {
    let text = why_unassigned(plan, rsc);
    let text = text.trim_end_matches('.');
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_lowercase().chain(letters).collect())
}

fn start_cause(plan: &Plan, ix: ActIx, rsc: RscIx) -> String {
    let r = &plan.cluster.rscs[rsc];
    let id = &r.id;
    let node = plan.actions[ix].node;
    if r.active.is_empty() {
        return format!("{id} should run but is stopped");
    }
    let moved = node.is_some_and(|node| !r.active.contains(&node));
    match (&plan.actions[ix].reason, moved) {
        (_, true) => format!("{id} moves there"),
        (Some(reason), _) => format!("{id} is restarted ({reason})"),
        (None, _) => format!("{id} is stopped first and has to start again"),
    }
}

// --- why it is blocked -----------------------------------------------------------------------

pub(super) fn why_blocked(plan: &Plan, ix: ActIx) -> Vec<String> {
    let why = why_blocked_chain(plan, ix);
    if why.is_empty() { implied_obstacle(plan, ix, 0).into_iter().collect() } else { why }
}

/// Follows the trace from each blocked action to the one that blocks it.
fn why_blocked_chain(plan: &Plan, ix: ActIx) -> Vec<String> {
    let mut why = Vec::new();
    let mut at = ix;
    loop {
        let action = &plan.actions[at];
        let direct = obstacle(plan, at);
        let known = direct.is_some();
        why.extend(direct);
        let cause = plan.trace.as_ref().and_then(|trace| trace.blocked_by.get(&at).copied());
        match cause {
            Some(cause) if !known && why.len() < CHAIN_MAX && cause != at => {
                why.push(format!(
                    "it waits for: {}{}, which cannot be done",
                    describe_action(plan, cause),
                    by_constraint(plan, at, cause)
                ));
                at = cause;
            }
            _ => {
                if !known && cause.is_none() {
                    why.extend(action.reason.as_ref().map(|reason| match reason.as_str() {
                        text if text.starts_with("colocation with ") => {
                            let other = &text["colocation with ".len()..];
                            format!("{other}, which it must run with, cannot start")
                        }
                        text => text.to_owned(),
                    }));
                }
                return why;
            }
        }
        if why.len() >= CHAIN_MAX {
            return why;
        }
    }
}

/// Finds the cause for a blocked action that has none in the trace, by searching its predecessors
/// and the actions of its members.
fn implied_obstacle(plan: &Plan, ix: ActIx, depth: usize) -> Option<String> {
    if depth > CHAIN_MAX {
        return None;
    }
    let action = &plan.actions[ix];
    let blocked = |other: &ActIx| plan.actions[*other].not(flag::RUNNABLE) && *other != ix;
    let first = action
        .before
        .iter()
        .filter(|relation| relation.flags & (rel::FIRST_BLOCKS_THEN | rel::MIN_RUNNABLE) != 0)
        .map(|relation| relation.action)
        .find(blocked);
    let member = || {
        let rsc = action.rsc?;
        let base = crate::orderings::base_task(&action.task);
        let parts = plan.cluster.tree(rsc).into_iter().flat_map(|r| plan.actions.of(r).to_vec());
        parts.into_iter().filter(blocked).find(|other| {
            let other = &plan.actions[*other];
            let monitors = action.task == "monitor" && other.task == "start";
            other.task == base || other.task == action.task || monitors
        })
    };
    let any = || action.before.iter().map(|relation| relation.action).find(blocked);
    let Some(cause) = first.or_else(member).or_else(any) else {
        let rsc = action.rsc?;
        let r = &plan.cluster.rscs[rsc];
        let nowhere = r.variant == Variant::Primitive && plan.assignments.node(rsc).is_none();
        return nowhere.then(|| unassigned_clause(plan, rsc));
    };
    let words = describe_action(plan, cause);
    let why = obstacle(plan, cause).or_else(|| implied_obstacle(plan, cause, depth + 1));
    Some(match why {
        Some(why) => format!("it waits for: {words}, which cannot be done: {why}"),
        None => format!("it waits for: {words}, which cannot be done"),
    })
}

/// The reason why an action cannot run, ignoring other actions.
fn obstacle(plan: &Plan, ix: ActIx) -> Option<String> {
    let action = &plan.actions[ix];
    match action.reason.as_deref() {
        Some("no quorum") => {
            return Some("this partition has no quorum (no-quorum-policy)".into());
        }
        Some("quorum freeze") => {
            return Some("there is no quorum, and no-quorum-policy=freeze".into());
        }
        _ => {}
    }
    if let Some(rsc) = action.rsc
        && !plan.cluster.rscs[rsc].managed
    {
        let id = &plan.cluster.rscs[rsc].id;
        return Some(format!("{id} is left alone: {}", why_unmanaged(&plan.cluster, rsc)));
    }
    let Some(node) = action.node else {
        let rsc = action.rsc?;
        let nowhere = plan.cluster.rscs[rsc].variant == Variant::Primitive
            && plan.assignments.node(rsc).is_none();
        return nowhere
            .then(|| format!("{}: {}", plan.cluster.rscs[rsc].id, unassigned_clause(plan, rsc)));
    };
    let n = &plan.cluster.nodes[node];
    if n.unclean && !plan.cluster.can_fence(Some(node)) {
        return Some(format!("node {} must be fenced, but fencing is not possible", n.name));
    }
    if !n.online || n.pending || n.unclean {
        return unusable_reason(&plan.cluster, node)
            .map(|state| format!("node {} {state}", n.name));
    }
    let rsc = action.rsc?;
    let given_up = matches!(action.task.as_str(), "start" | "promote")
        && plan.cluster.rscs[rsc].variant == Variant::Primitive
        && plan.assignments.node(rsc).is_none();
    given_up.then(|| unassigned_clause(plan, rsc))
}

// --- what it waits for --------------------------------------------------------------------

fn dependencies(plan: &Plan, ix: ActIx) -> Vec<Wait> {
    let action = &plan.actions[ix];
    let planned = action.is(flag::ADDED);
    let mut seen: Vec<ActIx> = Vec::new();
    for relation in &action.before {
        let first = &plan.actions[relation.action];
        let counts = if planned {
            relation.graphed
        } else {
            relation.flags != rel::NONE && first.not(flag::OPTIONAL)
        };
        if counts && !seen.contains(&relation.action) {
            seen.push(relation.action);
        }
    }
    seen.sort_unstable();
    seen.into_iter()
        .map(|first| Wait {
            number: first.index() + 1,
            key: plan.actions[first].key.to_string(),
            node: plan.actions[first].node.map(|node| plan.cluster.node_name(node)),
            because: reasons_to_wait(plan, first, ix),
        })
        .collect()
}

fn reasons_to_wait(plan: &Plan, first: ActIx, then: ActIx) -> Vec<WaitReason> {
    let known = plan.trace.as_ref().and_then(|trace| trace.relations.get(&(first, then)));
    if let Some(known) = known {
        return known.iter().map(|origin| origin_reason(&plan.cluster, origin)).collect();
    }
    let (a, b) = (&plan.actions[first], &plan.actions[then]);
    let implied = if a.task == "stonith" || b.task == "stonith" {
        Origin::Fencing
    } else if b.task == "do_shutdown" {
        Origin::Shutdown
    } else if is_probe(plan, first) {
        Origin::Probe
    } else if let Some(rsc) = b.rsc.or(a.rsc) {
        let notify = a.key.contains("notify") || b.key.contains("notify");
        let outer = plan.cluster.top_below_bundle(rsc);
        match plan.cluster.rscs[outer].variant {
            _ if notify => Origin::Notify(outer),
            Variant::Group => Origin::Group(outer),
            Variant::Clone => Origin::Clone(outer),
            Variant::Bundle => Origin::Bundle(outer),
            Variant::Primitive => Origin::Own(rsc),
        }
    } else {
        return Vec::new();
    };
    vec![origin_reason(&plan.cluster, &implied)]
}
