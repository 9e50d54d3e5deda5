//! Work that one stage finds, but only a later stage can do.

use std::sync::Arc;

use ecow::EcoString;
use hashbrown::HashSet;
use xml::Element;

use crate::ids::{ActIx, NodeIx, RscIx};
use crate::trace::Origin;

/// A comparison of a bundle connection's parameters, which needs the assigned host.
#[derive(Clone)]
pub(crate) struct ParamCheck {
    pub rsc: RscIx,
    pub node: NodeIx,
    /// The history entry.
    pub op: Arc<Element>,
    /// The entry is a failure, which is cleared if the parameters have changed since.
    pub is_failure: bool,
}

/// An ordering that depends on which actions will run, so it is applied after all others.
#[derive(Clone)]
pub(crate) enum LateOrdering {
    /// Keeps a resource from being active on two nodes; Pacemaker has no such ordering. Each side
    /// is a resource and a task. It applies only if `then` will run.
    Precaution { first: (RscIx, &'static str), then: (RscIx, &'static str), origin: Origin },
    /// Pacemaker always has this ordering. It is left out if it would close a cycle.
    StartAfterFencing { fence: ActIx, start: ActIx },
}

#[derive(Clone, Default)]
pub(crate) struct Deferred {
    stops: Vec<RscIx>,
    /// History entries by node and id.
    reschedules: HashSet<(NodeIx, EcoString)>,
    param_checks: Vec<ParamCheck>,
    orderings: Vec<LateOrdering>,
}

impl Deferred {
    /// Records that a bundle container must stop because of `on-fail=restart-container`. Its node
    /// is known only after all histories have been read.
    pub(crate) fn stop(&mut self, container: RscIx) {
        self.stops.push(container);
    }

    /// Newest first.
    pub(crate) fn take_stops(&mut self) -> impl Iterator<Item = RscIx> + use<> {
        std::mem::take(&mut self.stops).into_iter().rev()
    }

    /// Records that the recurring operation of this history entry must be rescheduled. For a stop,
    /// these are the operations that it has cancelled.
    pub(crate) fn reschedule(&mut self, node: NodeIx, entry_id: &str) {
        self.reschedules.insert((node, entry_id.into()));
    }

    pub(crate) fn must_reschedule(&self, node: NodeIx, entry: &Element) -> bool {
        !self.reschedules.is_empty()
            && entry.id().is_some_and(|id| self.reschedules.contains(&(node, id.into())))
    }

    pub(crate) fn check_params(&mut self, check: ParamCheck) {
        self.param_checks.push(check);
    }

    /// Newest first.
    pub(crate) fn take_param_checks(&mut self) -> impl Iterator<Item = ParamCheck> + use<> {
        std::mem::take(&mut self.param_checks).into_iter().rev()
    }

    pub(crate) fn order(&mut self, ordering: LateOrdering) {
        self.orderings.push(ordering);
    }

    pub(crate) fn take_orderings(&mut self) -> Vec<LateOrdering> {
        std::mem::take(&mut self.orderings)
    }
}
