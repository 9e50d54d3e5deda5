//! Which service needs which, according to orderings, colocations and launchers.

use hashbrown::HashMap;

use super::{Part, service};
use crate::Plan;
use crate::action::End;
use crate::constraint_table::Side;

#[derive(Default)]
pub(super) struct Needs {
    needs: HashMap<Part, Vec<Part>>,
    needed_by: HashMap<Part, Vec<Part>>,
}

impl Needs {
    pub fn read(plan: &Plan) -> Needs {
        let (cluster, mut all) = (plan.cluster(), Needs::default());
        for rsc in cluster.rscs.ids() {
            let colocations = plan.constraints.colocations_of(rsc, Side::ThisWith).iter();
            let primaries = colocations.map(|it| plan.constraints[*it].primary);
            for needed in primaries.chain(cluster.rscs[rsc].launcher) {
                all.add(service(cluster, rsc), service(cluster, needed));
            }
        }
        // `require-all=false` and `clone-min` order through a pseudo action without a node. Those
        // with a node, as for its capacity, would connect all services.
        let part = |end: &End| match end.rsc {
            Some(rsc) => Some(service(cluster, rsc)),
            None => end.action.filter(|it| plan.actions[*it].node.is_none()).map(Part::Action),
        };
        // Each service is probed on each remote node, also if it does not need that node.
        let is_monitor = |end: &End| plan.actions.task_of(end).as_deref() == Some("monitor");
        for ordering in
            plan.orderings.iter().filter(|it| !is_monitor(&it.first) && !is_monitor(&it.then))
        {
            let Some((first, then)) = part(&ordering.first).zip(part(&ordering.then)) else {
                continue;
            };
            let end = if ordering.first.rsc.is_some() { &ordering.first } else { &ordering.then };
            // What is needed starts first and stops last.
            match plan.actions.task_of(end).as_deref() {
                Some("start" | "running" | "promote" | "promoted" | "migrate_from") => {
                    all.add(then, first)
                }
                _ => all.add(first, then),
            }
        }
        all
    }

    pub fn add(&mut self, dependent: Part, needed: Part) {
        if dependent != needed {
            self.needs.entry(dependent).or_default().push(needed);
            self.needed_by.entry(needed).or_default().push(dependent);
        }
    }

    /// What `part` needs and what needs it, also indirectly. It omits the links that an earlier
    /// call has followed.
    pub fn take_related(&mut self, part: Part) -> Vec<Part> {
        let mut related = Vec::new();
        for links in [&mut self.needs, &mut self.needed_by] {
            let mut pending = links.remove(&part).unwrap_or_default();
            while let Some(next) = pending.pop() {
                related.push(next);
                pending.extend(links.remove(&next).unwrap_or_default());
            }
        }
        related
    }
}
