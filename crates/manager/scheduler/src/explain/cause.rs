//! Finds what makes a healthy resource leave a healthy node. It needs no trace, so the DC can record
//! it with each decision.

use events::Cause;

use super::rule::{self, because, of_location};
use crate::Plan;
use crate::constraints::Location;
use crate::ids::{NodeIx, RscIx};
use crate::model::Role;
use crate::rules::Finding;

/// A date rule has just changed if its result was different this many seconds ago. The DC notices
/// the change of a `date_spec` only at `cluster-recheck-interval`, 15 minutes by default.
const RECENT_S: [i64; 3] = [2, 60, 960];

/// Why the resource leaves `from` for `to`, or else is stopped or demoted there.
pub(crate) fn find(
    plan: &Plan,
    rsc: RscIx,
    from: NodeIx,
    to: Option<NodeIx>,
) -> Option<(Cause, String)> {
    let state = &plan.cluster;
    if state.rscs[rsc].failed || state.nodes[from].unusable().is_some() {
        return None;
    }
    if state.is_disabled_above(rsc) {
        return state.lineage(rsc).filter_map(|it| rule::disabling(state, it)).last();
    }
    let leaving = Leaving { plan, rsc, from, to: to.filter(|to| *to != from) };
    let mut locations = rule::locations(plan, rsc).filter(|it| leaving.has_role(it.role));
    leaving
        .ticket()
        .or_else(|| locations.clone().find_map(|it| leaving.exclusion(it)))
        .or_else(|| locations.clone().find_map(|it| leaving.date_passed(it)))
        .or_else(|| locations.find_map(|it| leaving.preference(it)))
        .or_else(|| leaving.expired_failures())
}

struct Leaving<'a> {
    plan: &'a Plan,
    rsc: RscIx,
    from: NodeIx,
    to: Option<NodeIx>,
}

impl Leaving<'_> {
    fn has_role(&self, role: Role) -> bool {
        role != Role::Promoted || self.plan.cluster.rscs[self.rsc].orig_role == Role::Promoted
    }

    fn final_score(&self, node: NodeIx) -> Option<i32> {
        self.plan.cluster.rscs[self.rsc].allowed.get(node).map(|it| it.score)
    }

    fn ticket(&self) -> Option<(Cause, String)> {
        let state = &self.plan.cluster;
        let is_held = |name| state.tickets.get(name).is_some_and(|it| it.granted && !it.standby);
        let mut all = state.lineage(self.rsc).flat_map(|it| self.plan.tickets_of(it));
        let lost = all.find(|it| self.has_role(it.role) && !is_held(&it.ticket))?;
        Some((Cause::Ticket, rule::ticket(state, &lost.ticket)))
    }

    /// Describes the constraint's effect on a node. `None` if only a change of the configuration
    /// can change that.
    fn effect(&self, location: &Location, node: NodeIx) -> Option<(Cause, String)> {
        let state = &self.plan.cluster;
        let name = &state.nodes[node].name;
        if location.health {
            return Some((Cause::Health, format!("{name}: {}", rule::health(state, node))));
        }
        let found: Vec<Finding> = of_location(state, location, node);
        let cause = found.first()?.cause;
        match (location.score_on(node), rule::order_of(location)) {
            // The administrator's order is still in force.
            (Some(_), Some(_)) => None,
            (Some(score), None) => {
                let (id, score, why) = (&location.id, crate::score::text(score), because(&found));
                Some((
                    cause,
                    format!("location constraint {id} gives {name} the score {score}{why}"),
                ))
            }
            (None, order) => Some((
                order.map_or(cause, |_| Cause::MoveEnded),
                rule::not_applying(state, location, &format!("to {name}"), &found),
            )),
        }
    }

    /// The constraint excludes the current node, or was the one that allowed it.
    fn exclusion(&self, location: &Location) -> Option<(Cause, String)> {
        let is_excluded = match (location.score_on(self.from), self.final_score(self.from)) {
            (Some(score), total) => {
                score < 0 && (total < Some(0) || location.role == Role::Promoted)
            }
            (None, None) => !location.health && rule::is_preference(&self.plan.cluster, location),
            (None, Some(_)) => false,
        };
        is_excluded.then(|| self.effect(location, self.from)).flatten()
    }

    /// A preference for the current node has just ended, or a ban from the next one.
    fn date_passed(&self, location: &Location) -> Option<(Cause, String)> {
        let state = &self.plan.cluster;
        let node = if rule::is_preference(state, location) { self.from } else { self.to? };
        let passed = |ago: &i64| rule::passes_at(state, location, node, state.now - ago);
        let has_ended = location.score_on(node).is_none() && RECENT_S.iter().any(passed);
        has_ended.then(|| self.effect(location, node)).flatten()
    }

    /// The constraint prefers the next node, and the resource would stay without it.
    fn preference(&self, location: &Location) -> Option<(Cause, String)> {
        let to = self.to?;
        let [here, there] = [self.from, to].map(|it| location.score_on(it).unwrap_or(0));
        let lead = self.final_score(to)? - self.final_score(self.from)?;
        if !(1..=there - here).contains(&lead) {
            return None;
        }
        let effects = [self.from, to].into_iter();
        let effects = effects.filter(|it| !location.health || location.score_on(*it).is_some());
        let mut effects = effects.filter_map(|it| self.effect(location, it));
        let (cause, first) = effects.next()?;
        Some((cause, effects.fold(first, |all, (_, next)| format!("{all}; {next}"))))
    }

    fn expired_failures(&self) -> Option<(Cause, String)> {
        let (plan, to) = (self.plan, self.to?);
        let mut actions = plan.actions.of(self.rsc).iter().map(|ix| &plan.actions[*ix]);
        actions.find(|it| it.task == "clear_failcount" && it.node == Some(to))?;
        let (id, node) = (plan.cluster.printable_id(self.rsc), &plan.cluster.nodes[to].name);
        Some((Cause::FailuresExpired, format!("the failures of {id} on {node} have expired")))
    }
}
