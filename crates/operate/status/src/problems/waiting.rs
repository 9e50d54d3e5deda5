//! Names the running action for which a recovery waits.

use std::cell::LazyCell;
use std::collections::HashMap;

use scheduler::Plan;
use scheduler::held::{Held, Pending};

use super::services::Service;
use super::{Cause, Kind, Level, Problem, Subject};
use crate::View;

pub(super) fn add<'a>(
    problems: &mut [Problem],
    view: &View,
    plan: &dyn Fn() -> &'a Plan,
    services: &[Service],
) {
    let (busy, tasks): (Vec<_>, Vec<_>) =
        Pending::all(&view.sched).map(|it| (it.busy, it.task)).unzip();
    if busy.is_empty() {
        return;
    }
    let held = LazyCell::new(|| Held::find(plan(), &busy));
    let name =
        |at: usize| format!("the {} of {} on {}", tasks[at], busy[at].resource, busy[at].node);
    let own: HashMap<&str, usize> = busy.iter().map(|it| it.resource).zip(0..).collect();
    let instances: HashMap<&str, &str> =
        services.iter().map(|it| (&*it.id, &*view.sched.rscs[it.first()].id)).collect();
    let wait_of = |problem: &Problem| match (&problem.subject, problem.kind) {
        (Subject::Node(node), Kind::NodeLost) => {
            let cause = held.cause_of_fencing(plan(), plan().cluster().node_by_name(node)?)?;
            Some(format!("That may have to wait for {}.", name(cause)))
        }
        (Subject::Resource(id), Kind::ResourceStopped | Kind::NotPromoted) => {
            let rsc = plan().cluster().find_resource(instances.get(&**id)?)?;
            let goal = if problem.kind == Kind::NotPromoted { "promote" } else { "start" };
            match own.get(&**id).copied().or_else(|| held.cause_of(plan(), rsc)) {
                Some(at) if busy[at].resource == id && tasks[at] == goal => None,
                Some(at) => Some(format!("That waits for {}.", name(at))),
                // The CIB does not show whether the DC has a free job slot, or plans that early.
                None => Some(format!(
                    "That may have to wait for other resources, such as for {}.",
                    name(0)
                )),
            }
        }
        _ => None,
    };
    let awaits_fencing = |it: &Problem| matches!(it.causes[..], [Cause::Fencing(_)]);
    for problem in problems.iter_mut().filter(|it| it.level == Level::Wait && !awaits_fencing(it)) {
        if let Some((wait, now)) = wait_of(problem).zip(problem.now.as_mut()) {
            *now += &format!(" {wait}");
        }
    }
}
