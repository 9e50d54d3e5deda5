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

use super::exclusions::Exclusions;
use super::naming::{Name, Parts};
use super::nodes::unless_absent;
use super::resource_table::{ResourceFinding as Finding, sentences};
use super::services::Service;
use super::tickets::{self, Lack};
use super::{Cause, Level, Observed, Problem, traced_plan_of};
use crate::facts::Failure;
use crate::{FenceEvent, FenceState, View};

/// An attempt within this many seconds of the failure is worth waiting for.
const SOON_S: i64 = 300;
/// This many failures on one node need action.
const REPEATED_FAILURES: i32 = 3;
/// They do so for this long after the last one. Without `failure-timeout`, a count never ends.
const REPEATED_FOR_S: i64 = 3600;
/// For this long, a fencing of one of its nodes can explain that a resource runs twice.
const FENCED_RECENTLY_S: i64 = 3600;

/// The problems of services that should run but do not, except those that are blocked or wait for a
/// node to be fenced.
pub(super) fn unavailable<'a>(
    view: &View,
    plan: &dyn Fn() -> &'a Plan,
    services: &[Service],
    parts: &Parts<'_>,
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
        let name = parts.name(&service.id);
        if let Some((lack, ticket)) = tickets::lacking(view, plan(), service) {
            let is_first = group.is_none_or(|it| !causes.contains_key(&it));
            if is_first && lack != Lack::NeverGranted {
                let runs = service.runs(sched);
                found.push(Finding::TicketLost { ticket, lack, runs }.problem(name));
            }
            causes.extend(group.filter(|_| is_first).map(|group| (group, None)));
            continue;
        }
        let down = Down { service, name, failures: service.counted_failures(sched, services) };
        let examined = || examine(view, (plan(), &|| &traced), &fencing, &down);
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
            (Some(Some(at)), Some(problem)) if follows_from(&problem, &found[*at]) => {
                include(&mut found[*at], problem, name);
            }
            (_, Some(problem)) => {
                causes.extend(group.map(|group| (group, Some(found.len()))));
                found.push(problem);
            }
        }
    }
    found
}

/// Whether a `later` member is down only because the `first` is. It cannot run while that waits for
/// its next attempt, but needs no action of its own.
fn follows_from(later: &Problem, first: &Problem) -> bool {
    let is_listed =
        |it: &Cause| matches!(it, Cause::Resource(id) if first.unavailable.contains(id));
    first.level <= later.level || !later.causes.is_empty() && later.causes.iter().all(is_listed)
}

/// Adds the problem of a later member to that of the `first`. A service also stops its healthy parts
/// in order to recover, so its text is that of the latest failure.
fn include(first: &mut Problem, later: Problem, name: Name<'_>) {
    first.unavailable.extend(later.unavailable);
    let is_recovering = (first.level, later.level) == (Level::Wait, Level::Wait);
    if name.service().is_some() && is_recovering && later.since > first.since {
        (first.text, first.reason, first.since) = (later.text, later.reason, later.since);
    }
}

/// A service that is down.
struct Down<'a> {
    service: &'a Service,
    name: Name<'a>,
    /// See [`Service::counted_failures`].
    failures: Vec<&'a Failure>,
}

/// `None` for a fence device that is about to start. `fencing` names the node for whose fencing an
/// instance waits.
fn examine<'a>(
    view: &View,
    (plan, traced): (&Plan, &dyn Fn() -> &'a Plan),
    fencing: &dyn Fn(&RscIx) -> Option<String>,
    down: &Down<'_>,
) -> Option<Problem> {
    let (sched, Down { service, name, .. }) = (&view.sched, down);
    let runs = service.runs(sched);
    let instances_in = |plan: &Plan| -> Vec<RscIx> {
        let ids = service.instances.iter().map(|rsc| &sched.rscs[*rsc].id);
        ids.filter_map(|id| plan.cluster().find_resource(id)).collect()
    };
    let planned = instances_in(plan);
    planned.first()?;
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
    // The plan does not start what is still stopping. It shows that the resource keeps its node.
    let restarts_on = || {
        let node = planned.iter().find_map(|rsc| kept_node(plan, *rsc))?;
        pending("stop").filter(|it| *it == node)
    };
    let obstacles = |role| {
        let instances = instances_in(traced());
        let causes = stuck::causes(traced(), &instances, role);
        let exclusions =
            Exclusions::of(traced(), &instances, role, causes == [Cause::Configuration]);
        (causes, exclusions)
    };
    let failure = down.failures.last().copied();
    let goal = if runs { next("promote") } else { next("start").or_else(restarts_on) };
    let finding = match (runs, goal) {
        _ if service.is_fence_device(sched) => {
            return next("start").is_none().then(|| {
                let (causes, exclusions) = obstacles(Role::Started);
                if causes.iter().any(|it| matches!(it, Cause::Failure(_))) {
                    with_failure(view, *name, &Finding::FenceDeviceDown, failure)
                } else {
                    Finding::FenceDeviceNotAllowed { causes: &causes, exclusions: &exclusions }
                        .problem(*name)
                }
            });
        }
        (false, Some(node)) => Finding::Starting { node, failure },
        (true, node)
            if node.is_some() || pending("start").is_some() || planned.iter().any(is_starting) =>
        {
            Finding::Promoting { node }
        }
        _ => {
            let (causes, exclusions) = obstacles(if runs { Role::Promoted } else { Role::Started });
            return Some(left_down(view, down, causes, &exclusions));
        }
    };
    let mut problem = with_failure(view, *name, &finding, failure);
    problem.unavailable.push(service.id.clone());
    problem.causes.extend(planned.iter().find_map(fencing).map(Cause::Fencing));
    let waits = sentences(&problem.causes, &Exclusions::default(), name.parts);
    Some(append(problem, waits))
}

/// The node on which the plan leaves a resource started.
fn kept_node(plan: &Plan, rsc: RscIx) -> Option<&str> {
    let node = plan.assigned_node(rsc).filter(|_| planned_node(plan, &[rsc], "stop").is_none())?;
    Some(plan.cluster().nodes[node].name.as_str())
}

/// The problem of a service that the plan does not recover. It names a failure only if that is
/// among the `causes`.
fn left_down(view: &View, down: &Down<'_>, causes: Vec<Cause>, exclusions: &Exclusions) -> Problem {
    let runs = down.service.runs(&view.sched);
    let is_failure = |it: &Cause| matches!(it, Cause::Failure(_));
    let bans = |it: &&&Failure| causes.contains(&Cause::Failure(it.node.clone()));
    let failure = down.failures.iter().rfind(bans).or(down.failures.last()).copied();
    let failure = failure.filter(|_| causes.first().is_some_and(is_failure));
    let finding = match (failure.filter(|_| !runs), next_attempt(view, down)) {
        (Some(failure), Some((at, delay_s))) => {
            Finding::StartsLater { failure, at, is_soon: delay_s <= SOON_S }
        }
        (Some(failure), None) => Finding::StartsNowhere(failure),
        (None, _) => Finding::NotAllowed { runs, causes: &causes, exclusions },
    };
    let mut problem = with_failure(view, down.name, &finding, failure);
    if failure.is_some() && !runs {
        let others = Vec::from_iter(causes.iter().filter(|it| !is_failure(it)).cloned());
        problem = append(problem, sentences(&others, exclusions, down.name.parts));
    }
    Problem { unavailable: vec![down.service.id.clone()], causes, ..problem }
}

fn append(mut problem: Problem, more: Option<String>) -> Problem {
    if let Some((now, more)) = problem.now.as_mut().zip(more) {
        *now += &format!(" {more}");
    }
    problem
}

/// When the first failure expires, with `failure-timeout` or `reconnect_interval`, and that delay.
fn next_attempt(view: &View, down: &Down<'_>) -> Option<(i64, i64)> {
    let r = &view.sched.rscs[down.service.first()];
    let delay_ms = [r.remote_reconnect_ms, r.failure_timeout_ms].into_iter().find(|ms| *ms > 0)?;
    // The failures of a node expire together, after the latest of them.
    let latest: HashMap<&str, i64> =
        down.failures.iter().filter_map(|it| Some((&*it.node, it.last_rc_change?))).collect();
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

/// Builds the problem, with the time and the reason of the failure. Without an exit reason, it uses
/// the text for the agent's exit status or, if the agent did not complete, the execution status.
fn with_failure(
    view: &View,
    name: Name<'_>,
    finding: &Finding<'_>,
    failure: Option<&Failure>,
) -> Problem {
    let reason = failure.map(|failure| match (failure.reason.as_str(), failure.status) {
        ("", 0) => base::exit::agent_status_text(failure.rc).to_owned(),
        ("", status) => view.wording().status(status).to_owned(),
        (reason, _) => reason.to_owned(),
    });
    let since = failure.and_then(|failure| failure.last_rc_change);
    Problem { reason, since, ..finding.problem(name) }
}

/// The problems that do not depend on the plan.
pub(super) fn others(
    view: &View,
    observed: &Observed,
    services: &[Service],
    parts: &Parts<'_>,
) -> Vec<Problem> {
    let problem = |it: &Service| {
        let name = parts.name(&it.id);
        runs_twice(view, observed, it, name).or_else(|| plan_independent_problem(view, it, name))
    };
    services.iter().filter_map(problem).collect()
}

fn runs_twice(
    view: &View,
    observed: &Observed,
    service: &Service,
    name: Name<'_>,
) -> Option<Problem> {
    let sched = &view.sched;
    let (nodes, role) = match multiple_nodes(sched, service) {
        Some(nodes) => (nodes, Role::Started),
        None => (excess_promotions(sched, service)?, Role::Promoted),
    };
    let is_managed = !service.is_blocked(sched) && sched.rscs[service.first()].managed;
    let is_recent_success = |it: &&FenceEvent| {
        it.state == FenceState::Success
            && !it.is_unfencing()
            && view.now.saturating_sub(it.completed) <= FENCED_RECENTLY_S
    };
    let mut fenced = observed.fencing_history(view).iter().filter(is_recent_success);
    let fenced = fenced.find(|it| nodes.contains(&it.target)).map(|it| it.target.as_str());
    Some(Finding::MultipleActive { nodes: &nodes, role, is_managed, fenced }.problem(name))
}

/// The online nodes with a promoted instance, if there are more of those than `promoted-max` allows.
fn excess_promotions(sched: &ClusterState, service: &Service) -> Option<Vec<String>> {
    let clone = &sched.rscs[sched.top_below_bundle(service.first())];
    let promoted = service.instances.iter().map(|rsc| &sched.rscs[*rsc]);
    let promoted = promoted.filter(|r| clone.promotable && r.orig_role == Role::Promoted);
    let nodes = promoted.flat_map(|r| &r.active).map(|node| &sched.nodes[*node]);
    let mut names = Vec::from_iter(nodes.filter(|it| it.online).map(|it| it.name.to_string()));
    let allowed = usize::try_from(clone.clone.promoted_max).unwrap_or(0).max(1);
    names.sort();
    (names.len() > allowed).then_some(names)
}

fn plan_independent_problem(view: &View, service: &Service, name: Name<'_>) -> Option<Problem> {
    let sched = &view.sched;
    let failure = service.failures.last();
    if service.is_blocked(sched) {
        let problem = with_failure(view, name, &Finding::Blocked(failure), failure);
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
        let holder = name.parts.name(sched.rscs[holder].xml.id()?);
        let problem = Finding::Unmanaged { maintenance }.problem(holder);
        return Some(unless_absent(problem, sched, service.active(sched)));
    }
    if let Some(problem) = repeated_failures(view, service, name) {
        return Some(problem);
    }
    let failure = failure.filter(|_| service.runs(sched) && !service.is_down(sched))?;
    Some(with_failure(view, name, &Finding::Failed(failure), Some(failure)))
}

/// Applies whether or not the service runs right now, so that the problem outlasts each restart.
fn repeated_failures(view: &View, service: &Service, name: Name<'_>) -> Option<Problem> {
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
        let finding = Finding::FailsRepeatedly { failure, count, threshold };
        is_repeated.then(|| with_failure(view, name, &finding, Some(failure)))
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
