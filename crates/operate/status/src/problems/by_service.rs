//! Relates the problems to their services, and leaves one for each service that is down or has failed.

use std::collections::HashMap;

use super::naming::Parts;
use super::{Kind, Problem, Subject};

/// Sets the fields about services.
pub(super) fn label(problem: &mut Problem, parts: &Parts<'_>) {
    problem.services_down = parts.services_of(&problem.unavailable);
    let Subject::Resource(id) = &problem.subject else { return };
    let service = parts.service(id).or_else(|| parts.is_service(id).then_some(id));
    problem.service = service.map(str::to_owned);
}

/// A double run stays separate: the data may be damaged, also after the service has recovered.
fn is_failure(kind: Kind) -> bool {
    use Kind::{ActionRepeats, ResourceBlocked, ResourceFailed, ResourceStopped, TicketLost};
    matches!(kind, ResourceBlocked | ResourceStopped | TicketLost | ActionRepeats | ResourceFailed)
}

/// The worst problem of a service includes its other failures. Among equals, that is the latest.
/// `problems` is sorted, worst first.
pub(super) fn fold(problems: &mut Vec<Problem>, parts: &Parts<'_>) {
    let mut kept: Vec<Problem> = Vec::new();
    let mut positions: HashMap<&str, usize> = HashMap::new();
    for mut problem in problems.drain(..) {
        let service = match &problem.subject {
            Subject::Resource(id) if is_failure(problem.kind) => parts.service(id),
            _ => None,
        };
        let at = service.map_or(kept.len(), |it| *positions.entry(it).or_insert(kept.len()));
        let Some(worst) = kept.get_mut(at) else {
            kept.push(problem);
            continue;
        };
        if (problem.level, problem.kind) == (worst.level, worst.kind) && problem.since > worst.since
        {
            std::mem::swap(worst, &mut problem);
        }
        // The metrics give what a problem includes the level of that problem.
        if problem.level == worst.level {
            worst.consequences.push((problem.kind, problem.subject));
            worst.consequences.append(&mut problem.consequences);
        }
        // Repeated failures outrank the recovery, but it says what the cluster does now.
        if worst.unavailable.is_empty() && !problem.unavailable.is_empty() {
            let now = Vec::from_iter(worst.now.take().into_iter().chain(problem.now));
            (worst.now, worst.causes) = (Some(now.join(" ")), problem.causes);
        }
        worst.unavailable.append(&mut problem.unavailable);
    }
    *problems = kept;
}
