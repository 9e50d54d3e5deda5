//! Names the running action for which a recovery waits.

use std::cell::LazyCell;
use std::collections::HashMap;

use scheduler::Plan;
use scheduler::held::{Held, Pending};

use super::naming::Parts;
use super::services::Service;
use super::{Kind, Level, Problem, Subject};
use crate::View;

pub(super) fn add<'a>(
    problems: &mut [Problem],
    view: &View,
    plan: &dyn Fn() -> &'a Plan,
    services: &[Service],
    parts: &Parts<'_>,
) {
    let mut pending = Vec::from_iter(Pending::all(&view.sched));
    if pending.is_empty() {
        return;
    }
    // Of several actions that hold a resource, the first is named. A monitor ends soonest.
    pending.sort_by_key(|it| it.task == "monitor");
    let busy = Vec::from_iter(pending.iter().map(|it| it.busy));
    let held = LazyCell::new(|| Held::find(plan(), &busy));
    // `own` is the service that the sentence is about.
    let name = |Pending { busy, task, .. }: &Pending<'_>, own: Option<&str>| {
        let name = parts.name(busy.resource);
        let part = name.part(name.id).filter(|_| name.service() == own);
        format!("the {task} of {} on {}", part.unwrap_or_else(|| name.to_string()), busy.node)
    };
    let instances: HashMap<&str, &str> =
        services.iter().map(|it| (&*it.id, &*view.sched.rscs[it.first()].id)).collect();
    let wait_of = |problem: &Problem| match (&problem.subject, problem.kind) {
        (Subject::Node(node), Kind::NodeLost) => {
            let cause = held.cause_of_fencing(plan(), plan().cluster().node_by_name(node)?)?;
            Some(format!("That may have to wait for {}.", name(pending.get(cause)?, None)))
        }
        (Subject::Resource(id), Kind::ResourceStopped | Kind::NotPromoted) => {
            let rsc = plan().cluster().find_resource(instances.get(&**id)?)?;
            let goal = if problem.kind == Kind::NotPromoted { "promote" } else { "start" };
            let mut own = pending.iter().filter(|it| it.busy.resource == id);
            // The other instances of a clone may be busy, too.
            if own.clone().any(|it| it.task == goal) {
                return None;
            }
            match own.next().or_else(|| pending.get(held.cause_of(plan(), rsc)?)) {
                Some(it) => Some(format!("That waits for {}.", name(it, parts.service(id)))),
                // The CIB does not show whether the DC has a free job slot, or plans that early.
                None => Some("That may have to wait for the actions of other resources.".into()),
            }
        }
        _ => None,
    };
    // A problem with causes waits for a fencing or for its next attempt, not for an action.
    for problem in problems.iter_mut().filter(|it| it.level == Level::Wait && it.causes.is_empty())
    {
        if let Some((wait, now)) = wait_of(problem).zip(problem.now.as_mut()) {
            *now += &format!(" {wait}");
        }
    }
}
