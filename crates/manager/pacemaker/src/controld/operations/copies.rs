//! Answers an executor that has found a second copy of a systemd unit (`execd/copies.rs`).

use super::*;
use crate::execd::wire;

impl OperationsHandler<'_> {
    /// Ignores other notifications.
    pub(super) fn check_for_copy(&mut self, node: &str, event: &Element) {
        if let Some(rsc) = wire::resource_with_copy(event).filter(|_| self.has_current_cib()) {
            let call = CibCall::SecondCopy { node: node.to_owned(), rsc: rsc.to_owned() };
            self.cx.out.cib(call, CibRequest::whole());
        }
    }

    pub fn judge_copy(&mut self, node: &str, rsc: &str, cib: Option<&Element>) {
        let Some(cib) = cib.filter(|_| self.has_current_cib()) else { return };
        let policy = self.policy(cib);
        let Some(stop) = scheduler::second_copy::stop(policy.cluster(), rsc, node) else {
            let text = format!(
                "Not stopping {rsc}, which was started on {node} outside the cluster: the cluster \
                 does not manage and monitor a single healthy copy elsewhere"
            );
            return self.cx.log(Priority::Info, text);
        };
        if self.state.is_disconnected(node) {
            return;
        }
        let Some(executor) = self.state.executors.of(node) else { return };
        executor.stop_copy(rsc, stop.timeout_ms);
        let text = format!(
            "Stopping {rsc} on {node}: it was started outside the cluster, and already runs on {}. \
             Use `systemctl try-restart` in scripts that run on all nodes",
            stop.active_node
        );
        self.cx.log(Priority::Warning, text);
        let nodes = vec![stop.active_node, node.to_owned()];
        self.cx.out.push(Output::RanTwice { resource: rsc.to_owned(), nodes });
        self.drain_outputs();
    }

    fn has_current_cib(&self) -> bool {
        use State::{Idle, NotDc, PolicyEngine, TransitionEngine};
        matches!(self.cx.fsm.state(), NotDc | Idle | PolicyEngine | TransitionEngine)
    }
}
