//! Decides on the crashes that executors report (`execd/triggers.rs`, `execd/units.rs`).
//!
//! The node's own copy of the CIB decides, so neither the DC's release nor an election matters.

use std::sync::Arc;

use scheduler::early_monitor::{Policy, Refusal};

use super::*;
use crate::execd::wire;

/// One query serves many crashes. It must be newer than they are, or it could miss an `unmanage`.
#[derive(Default)]
pub(super) struct Crashes {
    /// `None` while no query runs.
    queried: Option<Vec<Crash>>,
    waiting: Vec<Crash>,
}

struct Crash {
    node: String,
    rsc: String,
    effect: Effect,
}

enum Effect {
    /// The monitor with this interval runs early.
    Monitor(u32),
    /// This notification records the start as failed.
    FailedStart(Element),
}

impl OperationsHandler<'_> {
    /// Handles a notification of the executor of `node`.
    pub(super) fn pass_on_or_judge(&mut self, node: &str, event: &Element) {
        let rsc = event.get("lrmd_rsc_id").unwrap_or_default();
        let effect = match wire::monitor_for_crash(event) {
            Some(interval_ms) => Effect::Monitor(interval_ms),
            None if wire::revokes_start(event) => Effect::FailedStart(event.clone()),
            None => {
                self.release_failed_start(node, rsc);
                return self.pass_on(node, event);
            }
        };
        self.state.crashes.waiting.push(Crash { node: node.into(), rsc: rsc.into(), effect });
        self.query_for_crashes();
    }

    pub fn judge_crashes(&mut self, cib: Option<&Element>) {
        let policy = cib.map(|cib| self.policy(cib));
        for Crash { node, rsc, effect } in self.state.crashes.queried.take().unwrap_or_default() {
            if self.state.is_disconnected(&node) {
                continue;
            }
            let policy = policy.as_ref().ok_or(Refusal::Unknown);
            let refusal = match effect {
                Effect::Monitor(interval_ms) => {
                    let verdict = policy.and_then(|it| it.check_monitor(&rsc, &node, interval_ms));
                    if let (Ok(()), Some(executor)) = (verdict, self.state.executors.of(&node)) {
                        executor.advance_monitor(&rsc, interval_ms);
                    }
                    verdict.err()
                }
                Effect::FailedStart(event) => {
                    let verdict = policy.and_then(|it| it.check_managed(&rsc, &node));
                    let refusal = verdict.err().filter(|it| *it == Refusal::Unmanaged);
                    if refusal.is_none() {
                        self.pass_on(&node, &event);
                    }
                    refusal
                }
            };
            if let Some(why) = refusal {
                let text = format!(
                    "{rsc} may have ended on {node}. Its monitor keeps its interval, because {why}"
                );
                self.cx.log(Priority::Info, text);
            }
        }
        self.query_for_crashes();
        self.drain_outputs();
    }

    pub(super) fn policy(&self, cib: &Element) -> Policy {
        let now = self.cx.now.unix_seconds;
        let local_offset = (self.cx.setup.local_offset)(now);
        let input = scheduler::Input { now, local_offset, ..Default::default() };
        Policy::read(&Arc::new(cib.clone()), input.in_cluster(cib))
    }

    fn query_for_crashes(&mut self) {
        let Crashes { queried, waiting } = &mut self.state.crashes;
        if queried.is_none() && !waiting.is_empty() {
            *queried = Some(std::mem::take(waiting));
            self.cx.out.cib(CibCall::Crashes, CibRequest::whole());
        }
    }

    /// The results of one resource must keep their order.
    fn release_failed_start(&mut self, node: &str, rsc: &str) {
        let Crashes { queried, waiting } = &mut self.state.crashes;
        let is_held = |it: &mut Crash| {
            it.node == node && it.rsc == rsc && matches!(it.effect, Effect::FailedStart(_))
        };
        let lists = queried.iter_mut().chain([waiting]);
        for crash in Vec::from_iter(lists.flat_map(|all| all.extract_if(.., is_held))) {
            if let Effect::FailedStart(event) = crash.effect {
                self.pass_on(node, &event);
            }
        }
    }

    fn pass_on(&mut self, node: &str, event: &Element) {
        if let Some(executor) = self.state.executors.of(node) {
            executor.handle_notification(self.cx.now, event);
        }
    }
}
