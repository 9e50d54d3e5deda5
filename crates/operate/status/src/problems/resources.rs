//! Finds the problems of resources. An unavailable resource has the level `wait` if the scheduler's
//! plan recovers it, and `act` if not.

use std::cell::LazyCell;
use std::collections::HashMap;

use scheduler::action::flag;
use scheduler::ids::RscIx;
use scheduler::model::{Role, Variant};
use scheduler::score::INFINITY;
use scheduler::services::Exempt;
use scheduler::{ClusterState, Plan, stuck};

use super::nodes::unless_absent;
use super::services::Service;
use super::table::{Finding, sentences};
use super::{Cause, Level, Problem, traced_plan_of};
use crate::View;
use crate::facts::Failure;

/// An attempt within this many seconds of the failure is worth waiting for.
const SOON_S: i64 = 300;
/// This many failures on one node need action.
const REPEATED_FAILURES: i32 = 3;
/// They do so for this long after the last one. Without `failure-timeout`, a count never ends.
const REPEATED_FOR_S: i64 = 3600;

/// The problems of services that should run but do not, except those that are blocked or wait for a
/// node to be fenced.
pub(super) fn unavailable<'a>(
    view: &View,
    plan: &dyn Fn() -> &'a Plan,
    services: &[Service],
) -> Vec<Problem> {
    let sched = &view.sched;
    let mut found: Vec<Problem> = Vec::new();
    let traced = LazyCell::new(|| traced_plan_of(view));
    let fenced = LazyCell::new(|| stuck::awaiting_fencing(plan()));
    let fencing = |rsc: &RscIx| Some(plan().cluster().nodes[*fenced.get(rsc)?].name.to_string());
    // For each ordered group, why its later members do not run: the position in `found` of an
    // earlier member's problem, or `None` if an earlier member is stopped on purpose.
    let mut causes: HashMap<RscIx, Option<usize>> = HashMap::new();
    for service in services {
        let group = sched.rscs[service.first()].parent.filter(|parent| {
            sched.rscs[*parent].variant == Variant::Group && sched.rscs[*parent].ordered
        });
        if service.is_disabled(sched) {
            causes.extend(group.filter(|group| !causes.contains_key(group)).map(|g| (g, None)));
            continue;
        }
        let is_blocked = service.is_blocked(sched);
        if !service.is_down(sched) || is_blocked || service.lost_hosts(sched).count() > 0 {
            continue;
        }
        let examined = || examine(view, (plan(), &|| &traced), &fencing, service);
        let problem = match service.why_dispensable(sched) {
            Some(Exempt::OwnNodeAway) => continue,
            Some(Exempt::Expendable) => {
                let failed = (!service.failures.is_empty()).then(examined).flatten();
                let lowered = |it| Problem { level: Level::Watch, unavailable: Vec::new(), ..it };
                found.extend(failed.filter(|it| it.reason.is_some()).map(lowered));
                continue;
            }
            _ => examined(),
        };
        match (group.and_then(|group| causes.get(&group)), problem) {
            (_, None) | (Some(None), _) => {}
            (Some(Some(at)), Some(problem)) if found[*at].level <= problem.level => {
                found[*at].unavailable.extend(problem.unavailable);
            }
            (_, Some(problem)) => {
                causes.extend(group.map(|group| (group, Some(found.len()))));
                found.push(problem);
            }
        }
    }
    found
}

/// The problem of an unavailable service. `None` if it lacks a ticket, or if it is a fence device
/// that is about to start. `fencing` names the node for whose fencing an instance waits.
fn examine<'a>(
    view: &View,
    (plan, traced): (&Plan, &dyn Fn() -> &'a Plan),
    fencing: &dyn Fn(&RscIx) -> Option<String>,
    service: &Service,
) -> Option<Problem> {
    let sched = &view.sched;
    let (resource, runs) = (service.id.as_str(), service.runs(sched));
    let instances_in = |plan: &Plan| -> Vec<RscIx> {
        let ids = service.instances.iter().map(|rsc| &sched.rscs[*rsc].id);
        ids.filter_map(|id| plan.cluster().find_resource(id)).collect()
    };
    let planned = instances_in(plan);
    if lacks_ticket(plan, *planned.first()?, runs) {
        return None;
    }
    let pending = |task: &str| {
        let instances = service.instances.iter().map(|rsc| &sched.rscs[*rsc]);
        let mut busy = instances.filter(|r| r.pending_action.as_deref() == Some(task));
        busy.find_map(|r| r.pending_node.or(r.active.first().copied()))
            .map(|node| sched.nodes[node].name.as_str())
    };
    let next = |task: &str| pending(task).or_else(|| planned_node(plan, &planned, task));
    // An agent sets its promotion score when it starts, so a later plan may promote.
    let is_starting = |rsc: &RscIx| {
        let r = &plan.cluster().rscs[*rsc];
        (r.active.is_empty() || r.failed) && planned_node(plan, &[*rsc], "start").is_some()
    };
    let failure = service.failures.last();
    let finding = match (runs, next(if runs { "promote" } else { "start" })) {
        _ if service.is_fence_device(sched) => {
            return next("start").is_none().then(|| {
                let causes = stuck::causes(traced(), &instances_in(traced()), Role::Started);
                if causes.iter().any(|it| matches!(it, Cause::Failure(_))) {
                    with_failure(view, &Finding::FenceDeviceDown { resource }, failure)
                } else {
                    Finding::FenceDeviceNotAllowed { resource, causes: &causes }.problem()
                }
            });
        }
        (false, Some(node)) => Finding::Starting { resource, node, failure },
        (true, node)
            if node.is_some() || pending("start").is_some() || planned.iter().any(is_starting) =>
        {
            Finding::Promoting { resource, node }
        }
        _ => {
            let role = if runs { Role::Promoted } else { Role::Started };
            return Some(left_down(
                view,
                service,
                stuck::causes(traced(), &instances_in(traced()), role),
            ));
        }
    };
    let mut problem = with_failure(view, &finding, failure);
    problem.unavailable.push(service.id.clone());
    problem.causes.extend(planned.iter().find_map(fencing).map(Cause::Fencing));
    append_causes(&mut problem, |_| true);
    Some(problem)
}

/// The problem of a service that the plan does not recover. It names a failure only if that is
/// among the `causes`.
fn left_down(view: &View, service: &Service, causes: Vec<Cause>) -> Problem {
    let (resource, runs) = (service.id.as_str(), service.runs(&view.sched));
    let is_failure = |it: &Cause| matches!(it, Cause::Failure(_));
    let bans = |it: &&Failure| causes.contains(&Cause::Failure(it.node.clone()));
    let failure = service.failures.iter().rfind(bans).or(service.failures.last());
    let failure = failure.filter(|_| causes.first().is_some_and(is_failure));
    let finding = match (failure.filter(|_| !runs), next_attempt(view, service)) {
        (Some(failure), Some((at, delay_s))) => {
            Finding::StartsLater { resource, failure, at, is_soon: delay_s <= SOON_S }
        }
        (Some(failure), None) => Finding::StartsNowhere { resource, failure },
        (None, _) => Finding::NotAllowed { resource, runs, causes: &causes },
    };
    let problem = with_failure(view, &finding, failure);
    let mut problem = Problem { unavailable: vec![service.id.clone()], causes, ..problem };
    if failure.is_some() && !runs {
        append_causes(&mut problem, |it| !is_failure(it));
    }
    problem
}

fn append_causes(problem: &mut Problem, is_new: impl Fn(&Cause) -> bool) {
    let new = Vec::from_iter(problem.causes.iter().filter(|it| is_new(it)).cloned());
    if let Some((now, more)) = problem.now.as_mut().zip(sentences(&new)) {
        *now += &format!(" {more}");
    }
}

/// When the first failure expires, with `failure-timeout` or `reconnect_interval`, and that delay.
fn next_attempt(view: &View, service: &Service) -> Option<(i64, i64)> {
    let r = &view.sched.rscs[service.first()];
    let delay_ms = [r.remote_reconnect_ms, r.failure_timeout_ms].into_iter().find(|ms| *ms > 0)?;
    // The failures of a node expire together, after the latest of them.
    let latest: HashMap<&str, i64> =
        service.failures.iter().filter_map(|it| Some((&*it.node, it.last_rc_change?))).collect();
    let delay_s = i64::from(delay_ms / 1000);
    let at = latest.into_values().min()?.saturating_add(delay_s);
    // An attempt that is long overdue will not come: something else keeps the resource down.
    (view.now - at <= SOON_S).then_some((at, delay_s))
}

/// The node on which the plan runs `task` for one of the instances.
fn planned_node<'a>(plan: &'a Plan, instances: &[RscIx], task: &str) -> Option<&'a str> {
    let actions = instances.iter().flat_map(|rsc| plan.actions.of(*rsc));
    actions
        .map(|action| &plan.actions[*action])
        .filter(|a| a.task == task && a.is(flag::RUNNABLE) && a.not(flag::OPTIONAL))
        .find_map(|action| action.node)
        .map(|node| plan.cluster().nodes[node].name.as_str())
}

/// Whether a ticket that the resource needs is not granted to this site, or is in standby. The
/// resource is then meant to run at another site or, if it `runs` here, to be promoted there.
fn lacks_ticket(plan: &Plan, rsc: RscIx, runs: bool) -> bool {
    let planned = plan.cluster();
    planned.lineage(rsc).flat_map(|rsc| plan.tickets_of(rsc)).any(|needed| {
        let ticket = planned.tickets.get(&needed.ticket);
        (runs || needed.role != Role::Promoted)
            && ticket.is_none_or(|ticket| !ticket.granted || ticket.standby)
    })
}

/// Builds the problem, with the time and the reason of the failure. Without an exit reason, it uses
/// the text for the agent's exit status or, if the agent did not complete, the execution status.
fn with_failure(view: &View, finding: &Finding<'_>, failure: Option<&Failure>) -> Problem {
    let reason = failure.map(|failure| match (failure.reason.as_str(), failure.status) {
        ("", 0) => base::exit::agent_status_text(failure.rc).to_owned(),
        ("", status) => view.wording().status(status).to_owned(),
        (reason, _) => reason.to_owned(),
    });
    let since = failure.and_then(|failure| failure.last_rc_change);
    Problem { reason, since, ..finding.problem() }
}

/// The problems that do not depend on the plan.
pub(super) fn others(view: &View, services: &[Service]) -> Vec<Problem> {
    services.iter().filter_map(|service| plan_independent_problem(view, service)).collect()
}

fn plan_independent_problem(view: &View, service: &Service) -> Option<Problem> {
    let sched = &view.sched;
    let resource = service.id.as_str();
    let failure = service.failures.last();
    let is_blocked = service.is_blocked(sched);
    if let Some(nodes) = multiple_nodes(sched, service) {
        let is_managed = !is_blocked && sched.rscs[service.first()].managed;
        return Some(Finding::MultipleActive { resource, nodes: &nodes, is_managed }.problem());
    }
    if is_blocked {
        let problem = with_failure(view, &Finding::Blocked { resource, failure }, failure);
        let unavailable = service.is_unavailable(sched).then(|| service.id.clone());
        return Some(Problem { unavailable: unavailable.into_iter().collect(), ..problem });
    }
    let is_in_wider_maintenance = sched.options.maintenance
        || service.active(sched).any(|node| sched.nodes[node].maintenance);
    if !is_in_wider_maintenance && service.instances.iter().all(|rsc| !sched.rscs[*rsc].managed) {
        let maintenance = sched.rscs[service.first()].maintenance;
        // The setting is inherited, and must be changed where it was made.
        let is_unmanaged = |rsc: &RscIx| !sched.rscs[*rsc].managed;
        let holder = sched.lineage(service.first()).take_while(is_unmanaged).last()?;
        let resource = sched.rscs[holder].xml.id()?;
        let problem = Finding::Unmanaged { resource, maintenance }.problem();
        return Some(unless_absent(problem, sched, service.active(sched)));
    }
    if let Some(problem) = repeated_failures(view, service) {
        return Some(problem);
    }
    let failure = failure.filter(|_| service.runs(sched) && !service.is_down(sched))?;
    Some(with_failure(view, &Finding::Failed { resource, failure }, Some(failure)))
}

/// Applies whether or not the service runs right now, so that the problem outlasts each restart.
fn repeated_failures(view: &View, service: &Service) -> Option<Problem> {
    let sched = &view.sched;
    if service.failures.is_empty()
        || !service.should_run(sched)
        || service.why_dispensable(sched).is_some()
    {
        return None;
    }
    service.failures.iter().rev().find_map(|failure| {
        let node = sched.node_by_name(&failure.node)?;
        let counts = service.instances.iter().map(|rsc| sched.failcount(*rsc, node, false));
        let (count, last) = counts.max()?;
        // One failed start sets the count to INFINITY.
        let is_repeated = (REPEATED_FAILURES..INFINITY).contains(&count)
            && view.now.saturating_sub(last) <= REPEATED_FOR_S;
        let threshold = Some(sched.rscs[service.first()].ban_after_failures);
        let threshold = threshold.filter(|it| (1..INFINITY).contains(it));
        let (resource, node) = (service.id.as_str(), failure.node.as_str());
        let finding = Finding::FailsRepeatedly { resource, node, count, threshold };
        is_repeated.then(|| with_failure(view, &finding, Some(failure)))
    })
}

/// The node names for the first instance that is active on several online nodes and is not
/// migrating.
fn multiple_nodes(sched: &ClusterState, service: &Service) -> Option<Vec<String>> {
    service.instances.iter().map(|rsc| &sched.rscs[*rsc]).find_map(|r| {
        let is_migrating = r.partial_source.is_some()
            || matches!(r.pending_action.as_deref(), Some("migrate_to" | "migrate_from"));
        if r.active.len() < 2 || is_migrating {
            return None;
        }
        let online = r.active.iter().map(|node| &sched.nodes[*node]).filter(|node| node.online);
        let mut names: Vec<String> = online.map(|node| node.name.to_string()).collect();
        names.sort();
        (names.len() > 1).then_some(names)
    })
}
