//! Raises a problem from `wait` to `act` once a service has been down for too long.
//!
//! The CIB shows only the latest attempt. If failures expire, the nodes try in turn without end, and
//! each moment looks like a recovery. So the age of the outage comes from the journal of events.

use std::collections::HashMap;

use super::naming::Parts;
use super::resource_table::ResourceFinding;
use super::services::Service;
use super::{Kind, Level, Observed, Outage, Problem};
use crate::View;

/// The longest outage for which an administrator only has to wait.
pub const OUTAGE_MAX_S: i64 = 120;

pub(super) fn raise(
    problems: &mut [Problem],
    view: &View,
    observed: &Observed,
    services: &[Service],
    parts: &Parts<'_>,
) {
    if observed.outages.is_empty() {
        return;
    }
    let outages: HashMap<&str, &Outage> =
        observed.outages.iter().map(|it| (&*it.resource, it)).collect();
    let services: HashMap<&str, &Service> = services.iter().map(|it| (&*it.id, it)).collect();
    for problem in problems.iter_mut().filter(|it| it.awaits_recovery()) {
        let all = problem.unavailable.iter().filter_map(|id| outages.get(&**id));
        let Some(oldest) = all.min_by_key(|it| it.since) else { continue };
        let since = oldest.since.s();
        // The clock that recorded the events may be ahead of ours.
        let age = view.now.max(oldest.last_event.s()).saturating_sub(since);
        if age >= OUTAGE_MAX_S
            && let Some(service) = services.get(&*oldest.resource)
        {
            *problem = raised(problem.clone(), service, view, parts);
        }
        problem.since = Some(since);
    }
}

/// `service` has been down for the longest time.
fn raised(old: Problem, service: &Service, view: &View, parts: &Parts<'_>) -> Problem {
    let finding = ResourceFinding::StaysDown { runs: service.runs(&view.sched) };
    if !matches!(old.kind, Kind::ResourceStopped | Kind::NotPromoted) {
        // The cause is outside the service, so its log would not help.
        let Problem { help, command, .. } = finding.problem(Parts::default().name(&service.id));
        return Problem { level: Level::Act, help, command, ..old };
    }
    let new = finding.problem(parts.name(&service.id));
    // Each attempt also restarts the other members of a group. With one of them as its subject, the
    // problem would change its id, and alerts would send it again.
    let own_reason = service.failures.last().map(|it| it.reason.clone());
    let reason = own_reason.filter(|it| !it.is_empty()).or(old.reason);
    Problem { reason, now: old.now, unavailable: old.unavailable, causes: old.causes, ..new }
}
