//! The phrases for what can change without a change of the configuration: the inputs of rules,
//! node health and tickets.

use events::Cause;

use super::Term;
use crate::constraints::Location;
use crate::ids::{NodeIx, RscIx};
use crate::model::Role;
use crate::rules::{Finding, RuleInput, attribute_value, expand_submatches, findings, passes};
use crate::{Cluster, Plan, score};

/// Calls `read` with the constraint's rule, and its input on a node at the time `now`.
fn evaluate<T>(
    state: &Cluster,
    location: &Location,
    (node, now): (NodeIx, i64),
    read: impl FnOnce(&xml::Element, &RuleInput<'_>) -> T,
) -> Option<T> {
    let rule = location.rule.as_ref()?;
    let params = state.params(location.rsc, Some(node));
    let input = RuleInput {
        now,
        node_attrs: Some(&state.nodes[node].attrs),
        agent: Some(state.agent(location.rsc)),
        params: Some(&params),
        meta: Some(&state.rscs[location.rsc].meta),
        submatches: &rule.submatches,
        ..state.rule_input()
    };
    Some(read(&rule.xml, &input))
}

pub(super) fn passes_at(state: &Cluster, location: &Location, node: NodeIx, now: i64) -> bool {
    evaluate(state, location, (node, now), passes).unwrap_or(false)
}

/// What decides the constraint's score on a node.
pub(super) fn of_location(state: &Cluster, location: &Location, node: NodeIx) -> Vec<Finding> {
    let read = |rule: &xml::Element, input: &RuleInput<'_>| {
        let name =
            rule.get("score-attribute").filter(|_| !rule.has("score") && passes(rule, input));
        let Some(name) = name.map(|it| expand_submatches(it, input.submatches)) else {
            return findings(rule, input);
        };
        let value = attribute_value(&name, state.nodes[node].attrs.get(&name).map(|it| &**it));
        vec![Finding { cause: Cause::Attribute, text: format!("{value} (score-attribute)") }]
    };
    evaluate(state, location, (node, state.now), read).unwrap_or_default()
}

/// A suffix for a phrase about a constraint. Empty without findings.
pub(super) fn because(found: &[Finding]) -> String {
    match Vec::from_iter(found.iter().map(|it| it.text.as_str())).join(" and ") {
        all if all.is_empty() => all,
        all => format!(", because {all}"),
    }
}

/// The location constraints that apply to a resource, also through its ancestors.
pub(super) fn locations(plan: &Plan, rsc: RscIx) -> impl Iterator<Item = &Location> + Clone {
    let all = plan.cluster.lineage(rsc).flat_map(|it| plan.constraints.locations_of(it));
    all.map(|ix| &plan.constraints[*ix])
}

/// Whether the constraint's rule would raise a node's score.
pub(super) fn is_preference(state: &Cluster, location: &Location) -> bool {
    let score = location.rule.as_ref().and_then(|it| it.xml.get("score"));
    score.is_none_or(|it| score::parse(it, state.options.health) >= Some(0))
}

/// `move` or `ban`, if `crm resource move` or its like has made the constraint.
pub(super) fn order_of(location: &Location) -> Option<&'static str> {
    [("cli-prefer-", "move"), ("cli-ban-", "ban")]
        .into_iter()
        .find_map(|(prefix, order)| location.id.starts_with(prefix).then_some(order))
}

/// Says that a constraint does not apply to a node, which `place` names.
pub(super) fn not_applying(
    state: &Cluster,
    location: &Location,
    place: &str,
    found: &[Finding],
) -> String {
    let (id, why) = (&location.id, because(found));
    match order_of(location) {
        Some(order) => {
            let target = state.printable_id(location.rsc);
            format!("the lifetime of the {order} of {target} has ended (constraint {id}){why}")
        }
        None => format!("location constraint {id} does not apply {place}{why}"),
    }
}

/// The preferences that an attribute or a date withholds from a node, and the moves and bans that
/// have ended. They leave the node's `score` as it is.
pub(super) fn unmet(plan: &Plan, rsc: RscIx, node: NodeIx, score: Option<i32>) -> Vec<Term> {
    let state = &plan.cluster;
    let is_unmet = |it: &&Location| {
        it.rule.is_some()
            && it.score_on(node).is_none()
            && (is_preference(state, it) || order_of(it).is_some())
    };
    let term = |location: &Location| {
        let found = Some(of_location(state, location, node)).filter(|it| !it.is_empty())?;
        let text = not_applying(state, location, "there", &found);
        let id = Some(location.id.to_string());
        Some(Term { source: "rule-not-met", id, with: None, change: None, score, text })
    };
    locations(plan, rsc).filter(is_unmet).filter_map(term).collect()
}

/// The rule by which `target-role` stops this resource.
pub(super) fn disabling(state: &Cluster, rsc: RscIx) -> Option<(Cause, String)> {
    let stops = |pair: &xml::Element| {
        pair.get("name") == Some("target-role")
            && pair.get("value").and_then(Role::parse) == Some(Role::Stopped)
    };
    let input = RuleInput { agent: Some(state.agent(rsc)), ..state.rule_input() };
    let defaults = state.cib.at(&["configuration", "rsc_defaults"]);
    let owners = state.lineage(rsc).map(|it| &*state.rscs[it].xml).chain(defaults);
    let sets = Vec::from_iter(owners.flat_map(|it| it.children_named("meta_attributes")));
    let applies = |set: &xml::Element| set.child("rule").is_none_or(|it| passes(it, &input));
    let sets_role =
        |set: &xml::Element| set.children().any(|it| it.get("name") == Some("target-role"));
    // Either a rule selects the set that stops it, or no longer selects the one that starts it.
    let deciding =
        sets.iter().filter(|set| sets_role(set) && set.children().any(stops) == applies(set));
    deciding.filter_map(|set| set.child("rule")).find_map(|rule| {
        let found = findings(rule, &input);
        let (id, rule) = (state.printable_id(rsc), rule.id()?);
        let text = format!("rule {rule} disables {id} (target-role=Stopped){}", because(&found));
        Some((found.first()?.cause, text))
    })
}

pub(super) fn health(state: &Cluster, node: NodeIx) -> String {
    let all = state.nodes[node].attrs.iter().filter(|(name, _)| name.starts_with("#health"));
    let counts = |value: &str| score::parse(value, state.options.health).is_some_and(|it| it != 0);
    let all = all.filter(|(_, value)| counts(value));
    let mut values = Vec::from_iter(all.map(|(name, value)| attribute_value(name, Some(value))));
    values.sort();
    let strategy = &state.options.health_strategy;
    let values = if values.is_empty() { String::new() } else { format!(": {}", values.join(", ")) };
    format!("the node's health (node-health-strategy={strategy}){values}")
}

pub(super) fn ticket(state: &Cluster, name: &str) -> String {
    match state.tickets.get(name) {
        Some(ticket) if ticket.granted => format!("ticket {name} is in standby"),
        _ => format!("ticket {name} is not granted to this cluster"),
    }
}
