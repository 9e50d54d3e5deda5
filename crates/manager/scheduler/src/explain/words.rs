//! The phrases that describe where scores and orderings come from.

use super::{Term, WaitReason, rule};
use crate::constraint_table::Side;
use crate::ids::{ColIx, LocIx, NodeIx, RscIx};
use crate::model::Role;
use crate::score::{self, INFINITY};
use crate::trace::{Contribution, Origin, Source, Unusable};
use crate::{Cluster, Plan};

/// The maximum number of resources visited in the search for a root cause.
const SEARCH_MAX: usize = 200;

/// Joins words as `a`, `a and b`, or `a, b and c`.
pub fn list(words: &[String]) -> String {
    match words {
        [] => "none".to_owned(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

/// Describes a node state, completing the sentence "the node …".
pub(super) fn unusable(why: Unusable) -> &'static str {
    match why {
        Unusable::Offline => "is offline",
        Unusable::Unclean => "has failed and must be fenced before anything else",
        Unusable::Shutdown => "is shutting down",
        Unusable::Standby => "is in standby",
        Unusable::FailStandby => "is in standby because a resource failed there (on-fail=standby)",
        Unusable::Maintenance => "is in maintenance mode",
        Unusable::Pending => "is still joining the cluster",
    }
}

fn role_suffix(role: Role) -> String {
    if role == Role::Unknown { String::new() } else { format!(" in role {}", role.name()) }
}

/// Describes one change of a score.
pub(super) fn score_term(plan: &Plan, c: &Contribution) -> Term {
    let mut term = Term {
        source: "unknown",
        id: None,
        with: None,
        change: c.added,
        score: c.after,
        text: String::new(),
    };
    match &c.source {
        Source::Base => {
            term.source = "base";
            term.text = match c.after {
                Some(score) if score < 0 => "the node cannot run resources now".into(),
                _ => "initial score".into(),
            };
        }
        Source::Location(ix) => location_term(plan, *ix, c, &mut term),
        Source::Stickiness => {
            term.source = "stickiness";
            term.text = "it runs there already (resource-stickiness)".into();
        }
        Source::Threshold { failed, count, limit } => {
            term.source = "failures";
            term.with = Some(plan.cluster.rsc_name(*failed));
            let how_often = if *count >= INFINITY {
                "failed there fatally (fail count INFINITY)".to_owned()
            } else if *count == 1 {
                "failed there once".to_owned()
            } else {
                format!("failed there {count} times")
            };
            let limit = if *limit >= INFINITY {
                String::new()
            } else {
                format!(" and migration-threshold is {limit}")
            };
            let (rsc, node) =
                (plan.cluster.printable_id(*failed), &plan.cluster.nodes[c.node].name);
            let reason = last_exit_reason(&plan.cluster, *failed, node)
                .map(|it| format!(" (\"{it}\")"))
                .unwrap_or_default();
            let retry = match plan.cluster.group_of(*failed) {
                Some(service) => format!("quorate service retry {service}"),
                None => format!("crm_resource --cleanup -r {rsc} -N {node}"),
            };
            term.text =
                format!("{rsc} {how_often}{limit}{reason}; once the cause is gone: {retry}");
        }
        Source::Failure { op, rc, reason } => {
            term.source = "failed-operation";
            term.id = Some(op.to_string());
            let meaning = i32::try_from(*rc)
                .ok()
                .and_then(base::CrmExit::from_code)
                .map_or_else(String::new, |code| format!(" ({})", code.description()));
            term.text = format!("operation {op} failed there with exit status {rc}{meaning}");
            if !reason.is_empty() {
                term.text.push_str(&format!(": {reason}"));
            }
        }
        Source::OnFail => {
            term.source = "on-fail";
            term.text = "it failed there, and its on-fail policy moves it elsewhere".into();
        }
        Source::Unmanaged => {
            term.source = "unmanaged";
            term.text = "it runs there and is not managed, so it stays".into();
        }
        Source::MultiplyActive => {
            term.source = "multiple-active";
            term.text = "it was found on several nodes (multiple-active=stop_only stops it)".into();
        }
        Source::Removed => {
            term.source = "removed";
            term.text = "it is no longer configured".into();
        }
        Source::Ticket(ticket) => {
            term.source = "ticket";
            term.id = Some(ticket.to_string());
            term.text = rule::ticket(&plan.cluster, ticket);
        }
        Source::Discovery => {
            term.source = "discovery";
            term.text = "a location constraint with resource-discovery=exclusive names other \
                         nodes only"
                .into();
        }
        Source::ShutdownLock(locked) => {
            term.source = "shutdown-lock";
            let locked = &plan.cluster.nodes[*locked].name;
            term.text = format!(
                "it is locked to {locked}, which was shut down cleanly, until that node rejoins \
                 (shutdown-lock)"
            );
        }
        Source::ShouldStop => {
            term.source = "should-stop";
            term.text = why_stopped(&plan.cluster, c.rsc);
        }
        Source::Capacity => {
            term.source = "capacity";
            let demand: Vec<String> = plan.cluster.rscs[c.rsc]
                .utilization
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .collect();
            let needs = if demand.is_empty() {
                "the resources colocated with it need more".to_owned()
            } else {
                format!("it (with its colocated resources) needs {}, more", demand.join(" "))
            };
            term.text = format!("{needs} than the node has left (utilization)");
        }
        Source::With(ix) => colocation_term(plan, *ix, c, &mut term),
        Source::Dependents(ix) => dependents_term(plan, *ix, c, &mut term),
        Source::WithUndone(ix) => {
            term.source = "colocation-undone";
            term.id = Some(plan.constraints[*ix].id.to_string());
            term.text = format!(
                "a colocation was ignored, because it would exclude every node ({})",
                colocation_name(plan, *ix)
            );
        }
        Source::Instance => {
            term.source = "instance-limit";
            let clone = plan.cluster.top_below_bundle(c.rsc);
            term.text =
                format!("{} cannot run another instance there", plan.cluster.rscs[clone].id);
        }
        Source::InstanceMax => {
            term.source = "clone-max";
            let clone = plan.cluster.top_below_bundle(c.rsc);
            term.text = format!(
                "{} has reached its instance limit (clone-max)",
                plan.cluster.rscs[clone].id
            );
        }
        Source::Promotion => {
            term.source = "promotion-score";
            term.text = "its promotion score on the node".into();
        }
        Source::Container => {
            term.source = "container";
            term.text = "built-in placement rule for bundles and guest nodes".into();
        }
        Source::NotOnRemote => {
            term.source = "not-on-remote";
            term.text =
                "remote connections and fence devices cannot run on remote or guest nodes".into();
        }
        Source::CannotConnect => {
            term.source = "cannot-connect";
            term.text = format!("{}; upgrade Quorate on that node", cib::connections::REASON);
        }
        Source::Unknown => term.text = "the reason for this score was not recorded".into(),
    }
    if term.change.is_none()
        && let (Some(before), Some(after)) = (c.before, c.after)
    {
        term.change = match (before, after) {
            (_, after) if after <= -INFINITY => Some(-INFINITY),
            (before, after) if before > -INFINITY && before < INFINITY && after < INFINITY => {
                Some(after - before)
            }
            (_, after) if after >= INFINITY => Some(INFINITY),
            _ => None,
        };
    }
    term
}

/// Why a resource should be stopped.
pub(super) fn why_stopped(state: &Cluster, rsc: RscIx) -> String {
    let mut at = Some(rsc);
    while let Some(current) = at {
        let role = state.rscs[current].meta.get("target-role");
        if role.is_some_and(|role| Role::parse(role) == Some(Role::Stopped)) {
            let id = state.printable_id(current);
            if let Some((_, why)) = rule::disabling(state, current) {
                return why;
            }
            let start = match state.group_of(current).filter(|it| **it == *id) {
                Some(_) => "quorate service start",
                None => "crm resource start",
            };
            return format!("{id} is disabled (target-role=Stopped); {start} {id} enables it");
        }
        at = state.rscs[current].parent;
    }
    "an operation failed and on-fail requires a stop, or its remote connection is lost".into()
}

fn location_term(plan: &Plan, ix: LocIx, c: &Contribution, term: &mut Term) {
    let (location, rsc) = (&plan.constraints[ix], c.rsc);
    let id = location.id.to_string();
    if location.health {
        term.source = "node-health";
        term.text = rule::health(&plan.cluster, c.node);
        return;
    }
    term.source = "location";
    let of = if location.rsc == rsc {
        String::new()
    } else {
        format!(" of {}", plan.cluster.rscs[location.rsc].id)
    };
    let target = plan.cluster.printable_id(location.rsc);
    term.text = if id.starts_with("cli-ban-") {
        format!(
            "an administrator banned {target} there: constraint {id}; crm resource clear \
             {target} removes the constraint"
        )
    } else if id.starts_with(crate::unready::BAN_PREFIX) {
        format!("the start of {target} would fail there")
    } else if id.starts_with("cli-prefer-") {
        format!(
            "an administrator moved {target} there: constraint {id}; crm resource clear \
             {target} removes the constraint"
        )
    } else {
        let verb = match term.change {
            Some(score) if score <= -INFINITY => "it must not run there",
            Some(score) if score < 0 => "it avoids the node",
            Some(score) if score >= INFINITY => "it must run there if it can",
            Some(0) => "it may run there",
            _ => "it prefers the node",
        };
        let why = rule::because(&rule::of_location(&plan.cluster, location, c.node));
        format!("{verb}: location constraint {id}{of}{why}")
    };
    term.id = Some(id);
}

/// The user-facing name of a colocation.
fn colocation_name(plan: &Plan, ix: ColIx) -> String {
    let c = &plan.constraints[ix];
    let (dependent, primary) =
        (&plan.cluster.rscs[c.dependent].id, &plan.cluster.rscs[c.primary].id);
    match c.id.as_str() {
        "#group-members" => {
            let group = plan.cluster.rscs[c.dependent].parent.map_or_else(
                || "the group".to_owned(),
                |group| format!("group {}", plan.cluster.rscs[group].id),
            );
            format!("{dependent} follows {primary} in {group}")
        }
        id if id.starts_with('#') => format!("{dependent} belongs to {primary}"),
        id => format!("colocation constraint {id}"),
    }
}

/// A relative clause that names the nodes assigned to a colocation's primary.
fn primary_place(plan: &Plan, primary: RscIx, role: Role) -> String {
    let mut places = Vec::new();
    for leaf in plan.cluster.leaves(primary) {
        if role != Role::Promoted || plan.next_role(leaf) == Role::Promoted {
            let own = plan.assigned_nodes(leaf);
            places
                .extend(own.into_iter().filter(|node| !places.contains(node)).collect::<Vec<_>>());
        }
    }
    if places.is_empty() {
        "which runs nowhere".into()
    } else {
        format!("which is placed on {}", list(&plan.cluster.names(&places)))
    }
}

/// Describes a score that a dependent gets from its primary.
fn colocation_term(plan: &Plan, ix: ColIx, contribution: &Contribution, term: &mut Term) {
    let c = &plan.constraints[ix];
    term.source = "colocation";
    term.id = Some(c.id.to_string());
    term.with = Some(plan.cluster.rsc_name(c.primary));
    let primary = format!("{}{}", plan.cluster.rscs[c.primary].id, role_suffix(c.primary_role));
    let subject = if plan.cluster.is_ancestor(c.dependent, contribution.rsc) {
        "it".to_owned()
    } else {
        plan.cluster.rscs[c.dependent].id.to_string()
    };
    let place = primary_place(plan, c.primary, c.primary_role);
    let relation = if c.score >= INFINITY {
        format!("{subject} must run with {primary}, {place}")
    } else if c.score <= -INFINITY {
        format!("{subject} must not run with {primary}, {place}")
    } else if c.score > 0 {
        format!("{subject} should run with {primary}, {place}")
    } else {
        format!("{subject} should not run with {primary}, {place}")
    };
    let attribute = if c.node_attribute == "#uname" {
        String::new()
    } else {
        format!(", by node attribute {}", c.node_attribute)
    };
    term.text = format!("{relation} ({}{attribute})", colocation_name(plan, ix));
}

/// Describes a score that a primary gets from the preferences of its dependent.
fn dependents_term(plan: &Plan, ix: ColIx, contribution: &Contribution, term: &mut Term) {
    let c = &plan.constraints[ix];
    term.source = "dependent";
    term.id = Some(c.id.to_string());
    term.with = Some(plan.cluster.rsc_name(c.dependent));
    let dependent = &plan.cluster.rscs[c.dependent].id;
    let lowered = contribution.after < contribution.before;
    let lost = contribution.after.is_some_and(|score| score <= -INFINITY);
    let preference = match (lowered, c.score < 0) {
        (true, false) if lost => "cannot run there",
        (false, false) => "prefers the node",
        (true, false) => "avoids the node",
        (false, true) => "avoids this resource and prefers other nodes",
        (true, true) => "avoids this resource and prefers this node",
    };
    term.text =
        format!("the dependent resource {dependent} {preference} ({})", colocation_name(plan, ix));
    if lost && let Some(cause) = root_cause(plan, c.dependent, contribution.node, &mut Vec::new()) {
        term.text.push_str(&format!("; the cause is {cause}"));
    }
}

/// The exit reason of a resource's latest failure on a node.
fn last_exit_reason<'a>(state: &'a Cluster, rsc: RscIx, node: &str) -> Option<&'a str> {
    use crate::text::base_id;
    let r = &state.rscs[rsc];
    // The instances of an anonymous clone share their failures.
    let is_own = |id: &str| id == r.id || !r.unique && base_id(id) == base_id(&r.id);
    let mut failures = state.failed_ops.iter().filter(|op| op.node == node && is_own(&op.rsc));
    cib::history::Entry(&failures.next_back()?.xml).reason()
}

/// Follows colocations to the original reason why a resource is banned from a node.
fn root_cause(plan: &Plan, rsc: RscIx, node: NodeIx, seen: &mut Vec<RscIx>) -> Option<String> {
    if seen.contains(&rsc) || seen.len() >= SEARCH_MAX {
        return None;
    }
    seen.push(rsc);
    let trace = plan.trace.as_ref()?;
    for member in plan.cluster.tree(rsc) {
        let banned = trace.contributions(member, node).find(|c| {
            c.added.or(c.after).is_some_and(|score| score <= -INFINITY)
                && !matches!(
                    c.source,
                    Source::With(_) | Source::Dependents(_) | Source::Base | Source::Instance
                )
        });
        if let Some(banned) = banned {
            return Some(format!(
                "{}: {}",
                plan.cluster.rscs[member].id,
                score_term(plan, banned).text
            ));
        }
    }
    let mut next = Vec::new();
    for member in plan.cluster.tree(rsc) {
        for ix in plan.constraints.colocations_of(member, Side::WithThis) {
            next.push(plan.constraints[*ix].dependent);
        }
        for ix in plan.constraints.colocations_of(member, Side::ThisWith) {
            next.push(plan.constraints[*ix].primary);
        }
    }
    next.into_iter().find_map(|other| root_cause(plan, other, node, seen))
}

/// Why an ordering exists.
pub(super) fn origin_reason(state: &Cluster, origin: &Origin) -> WaitReason {
    let id = |rsc: RscIx| Some(state.rsc_name(rsc));
    let (source, id, text) = match origin {
        Origin::Constraint(constraint) => {
            ("order", Some(constraint.to_string()), format!("order constraint {constraint}"))
        }
        Origin::Group(rsc) => {
            ("group", id(*rsc), format!("group {} starts and stops in order", state.rscs[*rsc].id))
        }
        Origin::Clone(rsc) => {
            ("clone", id(*rsc), format!("built-in order within clone {}", state.rscs[*rsc].id))
        }
        Origin::Bundle(rsc) => {
            ("bundle", id(*rsc), format!("built-in order within bundle {}", state.rscs[*rsc].id))
        }
        Origin::Own(rsc) => {
            ("resource", id(*rsc), "the actions of a resource run in sequence".into())
        }
        Origin::Probe => ("probe", None, "probes must first show where the resource runs".into()),
        Origin::Fencing => ("fencing", None, "fencing comes first".into()),
        Origin::Shutdown => {
            ("shutdown", None, "a node shuts down only after its resources have stopped".into())
        }
        Origin::Notify(rsc) => {
            ("notify", id(*rsc), format!("instances of {} are notified", state.rscs[*rsc].id))
        }
        Origin::Remote => ("remote", None, "the connection to a remote node comes first".into()),
        Origin::Config => ("configuration", None, "its configuration changed".into()),
        Origin::Recurring => ("recurring", None, "a resource is monitored once it runs".into()),
        Origin::Migration => {
            ("migration", None, "the steps of a live migration run in sequence".into())
        }
    };
    WaitReason { source, id, text }
}

/// Formats a score change with an explicit sign.
pub(super) fn change_text(change: Option<i32>) -> String {
    match change {
        None => String::new(),
        Some(change) if change >= 0 => format!("+{}", score::text(change)),
        Some(change) => score::text(change),
    }
}

/// Describes why a node cannot run resources; `None` if it can.
pub(super) fn unusable_reason(state: &Cluster, node: NodeIx) -> Option<&'static str> {
    state.nodes[node].unusable().map(unusable)
}
