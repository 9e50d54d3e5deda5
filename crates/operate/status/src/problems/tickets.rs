//! Finds the ticket for which a resource stays down at this site.

use scheduler::Plan;
use scheduler::ids::RscIx;
use scheduler::model::Role;

use super::services::Service;
use crate::View;

/// Why this site cannot use a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lack {
    Lost,
    Standby,
    /// The resource is meant to run at another site.
    NeverGranted,
}

/// A ticket that the service lacks in order to run or, if it runs, to be promoted.
pub(super) fn lacking<'a>(
    view: &View,
    plan: &'a Plan,
    service: &Service,
) -> Option<(Lack, &'a str)> {
    let planned = plan.cluster();
    let rsc: RscIx = planned.find_resource(&view.sched.rscs[service.first()].id)?;
    let needed = planned.lineage(rsc).flat_map(|rsc| plan.tickets_of(rsc));
    let needed = needed.filter(|it| it.role != Role::Promoted || service.runs(&view.sched));
    let lack = |id: &str| match planned.tickets.get(id) {
        Some(ticket) if ticket.granted => ticket.standby.then_some(Lack::Standby),
        Some(ticket) if ticket.last_granted.is_some() => Some(Lack::Lost),
        _ => Some(Lack::NeverGranted),
    };
    needed.filter_map(|it| Some((lack(&it.ticket)?, it.ticket.as_str()))).min()
}
