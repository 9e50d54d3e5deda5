//! Ticket constraints, which let a resource run only at the site that holds a ticket.
//! Source: `spec/scheduler-constraints.md` §6.

use ecow::EcoString;
use xml::Element;

use super::{LossPolicy, Target, TicketConstraint, constraint_role};
use crate::Scheduler;
use crate::ids::RscIx;
use crate::model::{Role, Variant};
use crate::trace::Source;

impl Scheduler {
    pub(super) fn unpack_ticket(&mut self, xml: &Element) {
        let Some(ticket) = xml.get("ticket").map(EcoString::from) else { return };
        self.cluster.tickets.entry(ticket.clone()).or_default();
        let loss = xml.get("loss-policy");
        if let Some(rsc) = xml.get("rsc") {
            let Some(role) = constraint_role(xml.get("rsc-role")) else { return };
            match self.constraint_target(rsc) {
                Target::Resource(rsc) => self.new_ticket(rsc, &ticket, role, loss),
                Target::Several(members) => {
                    for member in members {
                        if let Some(rsc) = self.cluster.constraint_rsc(&member) {
                            self.new_ticket(rsc, &ticket, role, loss);
                        }
                    }
                }
                Target::Missing => {}
            }
            return;
        }
        for set in self.expanded_sets(xml) {
            let Some(role) = constraint_role(set.get("role")) else { continue };
            for rsc in self.set_members(&set).into_iter().flatten() {
                self.new_ticket(rsc, &ticket, role, loss);
            }
        }
    }

    fn new_ticket(&mut self, rsc: RscIx, ticket: &EcoString, role: Role, loss: Option<&str>) {
        let loss = match loss.map(str::to_ascii_lowercase).as_deref() {
            Some("fence") if self.cluster.options.fencing => LossPolicy::Fence,
            Some("fence") => LossPolicy::Stop,
            Some("freeze") => LossPolicy::Freeze,
            Some("demote") => LossPolicy::Demote,
            Some("stop") => LossPolicy::Stop,
            _ if role == Role::Promoted => LossPolicy::Demote,
            _ => LossPolicy::Stop,
        };
        let constraint = TicketConstraint { ticket: ticket.clone(), role, loss };
        self.constraints.add_ticket(rsc, constraint.clone());
        let (granted, standby) = self
            .cluster
            .tickets
            .get(ticket)
            .map_or((false, false), |ticket| (ticket.granted, ticket.standby));
        if !granted || standby {
            self.apply_ticket(rsc, &constraint, granted, standby);
        }
    }

    /// Applies the consequences of a ticket that is not granted or is in standby.
    fn apply_ticket(
        &mut self,
        rsc: RscIx,
        constraint: &TicketConstraint,
        granted: bool,
        standby: bool,
    ) {
        if self.cluster.rscs[rsc].variant != Variant::Primitive {
            for child in self.cluster.rscs[rsc].children.clone() {
                self.apply_ticket(child, constraint, granted, standby);
            }
            return;
        }
        let source = Source::Ticket(constraint.ticket.clone());
        let role_fits =
            constraint.role == Role::Unknown || constraint.role == self.cluster.rscs[rsc].orig_role;
        let active = !self.cluster.rscs[rsc].active.is_empty();
        if !granted && active {
            match constraint.loss {
                LossPolicy::Stop => self.ban_everywhere(rsc, &source),
                LossPolicy::Demote => {
                    if constraint.role != Role::Promoted {
                        self.ban_everywhere(rsc, &source);
                    }
                }
                LossPolicy::Fence => {
                    if !role_fits {
                        return;
                    }
                    self.ban_everywhere(rsc, &source);
                    for node in self.cluster.rscs[rsc].active.clone() {
                        self.fence_node(node, "deadman ticket was lost", false);
                    }
                }
                LossPolicy::Freeze => {
                    if role_fits {
                        self.cluster.rscs[rsc].managed = false;
                        self.cluster.rscs[rsc].blocked = true;
                    }
                }
            }
        } else if (!granted || standby)
            && (constraint.role != Role::Promoted || constraint.loss == LossPolicy::Stop)
        {
            self.ban_everywhere(rsc, &source);
        }
    }
}
