//! Decides whether a monitor may run before its interval ends, because its resource has crashed.
//!
//! A restart by hand can look like a crash. So the monitor runs early only if that speeds up a
//! recovery, and if a mistake costs no node and leaves no second copy.

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

use xml::Element;

use crate::action::OnFail;
use crate::action_meta::action_meta;
use crate::ids::{NodeIx, RscIx};
use crate::{Cluster, Input, Scheduler};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Unknown,
    Unmanaged,
    Fences,
    Blocks,
    /// The resource would not restart in place, and the "crash" may be a restart by hand.
    Leaves,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Refusal::Unknown => "the resource or the node was not found in the CIB",
            Refusal::Unmanaged => "the resource is unmanaged",
            Refusal::Fences => "a failure would fence a node",
            Refusal::Blocks => "a failure would block the resource",
            Refusal::Leaves => "a failure would take the resource off this node",
        })
    }
}

/// What a CIB says about the recovery of its resources.
pub struct Policy(Box<Scheduler>);

impl Policy {
    pub fn read(cib: &Arc<Element>, input: Input) -> Policy {
        let mut scheduler = Box::new(Scheduler::unpacked(cib, input));
        let constraints = cib.at(&["configuration", "constraints"]);
        if constraints.is_some_and(|all| all.child("rsc_ticket").is_some()) {
            scheduler.unpack_constraints();
        }
        Policy(scheduler)
    }

    /// Unlike in a status, a resource that a lost ticket has frozen is unmanaged here.
    pub fn cluster(&self) -> &Cluster {
        &self.0.cluster
    }

    /// `resource` is the name in the node's history.
    ///
    /// # Errors
    /// The cluster would not recover the resource there.
    pub fn check_managed(&self, resource: &str, node: &str) -> Result<(), Refusal> {
        self.find_managed(resource, node).map(|_| ())
    }

    /// # Errors
    /// The monitor must keep its interval.
    pub fn check_monitor(
        &self,
        resource: &str,
        node: &str,
        interval_ms: u32,
    ) -> Result<(), Refusal> {
        let (rsc, node) = self.find_managed(resource, node)?;
        let state = self.cluster();
        let op = state.find_op(rsc, "monitor", interval_ms, true);
        let meta = action_meta(state, rsc, Some(node), "monitor", interval_ms, op.as_deref());
        let on_fail = meta.get("on-fail").map(|it| it.as_str());
        // A failed unit has crashed. A process also ends when an administrator restarts it, whose
        // start would then add a copy to the one on the next node.
        let [_, class, _] = &state.rscs[rsc].agent;
        let is_certain = class.as_deref() == Some("systemd");
        let threshold = state.rscs[rsc].ban_after_failures;
        let bans = threshold > 0 && state.failcount(rsc, node, true).0 >= threshold - 1;
        match self.0.failure_response(rsc, "monitor", interval_ms, on_fail) {
            // The restart of its container is how a guest is fenced.
            OnFail::Fence | OnFail::RestartContainer | OnFail::ResetRemote => Err(Refusal::Fences),
            OnFail::Block => Err(Refusal::Blocks),
            OnFail::Ban | OnFail::Stop | OnFail::Standby if !is_certain => Err(Refusal::Leaves),
            OnFail::Restart | OnFail::Demote if bans && !is_certain => Err(Refusal::Leaves),
            OnFail::Ignore
            | OnFail::Demote
            | OnFail::Restart
            | OnFail::Ban
            | OnFail::Stop
            | OnFail::Standby => Ok(()),
        }
    }

    fn find_managed(&self, resource: &str, node: &str) -> Result<(RscIx, NodeIx), Refusal> {
        let state = self.cluster();
        let node = state.node_by_name(node).ok_or(Refusal::Unknown)?;
        let here = &state.nodes[node];
        let is_instance = |rsc: &RscIx| state.rscs[*rsc].history_id.as_deref() == Some(resource);
        // The history on another node can create an orphan with the name of a clone's primitive.
        let configured = |id: &str| state.find_resource(id).filter(|it| !state.rscs[*it].removed);
        let rsc = configured(resource)
            .or_else(|| here.running.iter().copied().find(is_instance))
            // While a node joins, its history may be missing.
            .or_else(|| configured(&format!("{resource}:0")))
            .ok_or(Refusal::Unknown)?;
        let lacks_fencing = state.options.fencing && !state.have_fencing;
        match state.rscs[rsc].managed && !here.maintenance && !lacks_fencing {
            true => Ok((rsc, node)),
            false => Err(Refusal::Unmanaged),
        }
    }
}
