//! Creates the actions of a transition: for configuration changes, probes, role changes, recurring
//! operations, migration, fencing and notifications.
//! Source: `spec/scheduler-actions.md` §4–10, §12.

mod collective;
mod config;
mod fencing;
mod migrate;
mod notify;
mod primitive;
mod probe;
mod recurring;
mod remote;

use crate::Scheduler;
use crate::ids::RscIx;
use crate::model::Variant;
use crate::trace::Origin;

impl Scheduler {
    pub(crate) fn create_actions(&mut self, rsc: RscIx) {
        match self.cluster.rscs[rsc].variant {
            Variant::Primitive => self.create_primitive(rsc),
            Variant::Group => self.create_group(rsc),
            Variant::Clone => self.create_clone(rsc),
            Variant::Bundle => self.create_bundle(rsc),
        }
    }

    /// Stage I of the pipeline (`spec/scheduler.md` §3).
    pub(crate) fn create_all_actions(&mut self) {
        self.check_deferred_params();
        if self.cluster.options.startup_probes {
            self.with_origin(|| Origin::Probe, Scheduler::schedule_probes);
        }
        if self.cluster.options.stop_removed {
            self.clear_failcounts_of_removed();
        }
        for rsc in self.cluster.top.clone() {
            self.create_actions(rsc);
        }
    }

    /// Clears the fail counts of orphans (resources that are no longer configured) before they
    /// stop.
    fn clear_failcounts_of_removed(&mut self) {
        use crate::action::{End, rel};
        for rsc in self.cluster.top.clone() {
            if !self.cluster.rscs[rsc].removed {
                continue;
            }
            for node in self.cluster.node_order.clone() {
                if !self.cluster.nodes[node].online
                    || self.cluster.check_failcount(rsc, node, true).0 == 0
                {
                    continue;
                }
                let clear = self.clear_failcount_action(rsc, node);
                let stop = crate::text::op_key(&self.cluster.rscs[rsc].id, "stop", 0);
                let first = End { action: Some(clear), ..End::default() };
                self.order(first, End::key(rsc, stop), rel::ORDERED);
            }
        }
    }
}
