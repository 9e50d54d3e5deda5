//! Connects the transition engine to the retry backoff and reports delays.

use pacemaker_client::retry_delay::{ATTRIBUTE, Notice};

use super::*;
use crate::controld::backoff::{ClusterConditions, Occurrence, PlanTiming, RepeatedAction};
use crate::controld::context::AttributeFlags;

impl EngineHandler<'_> {
    /// Records the actions of the finished graph.
    pub(super) fn count_transition(&mut self, transition: i32) {
        let Some(graph) = self.engine.transitions.graph(transition) else { return };
        let fenced = graph.actions().any(|action| action.task == Task::Fence);
        let occurrences: Vec<Occurrence> = graph
            .actions()
            .filter(|action| !fenced && action.kind != Kind::Pseudo && action.confirmed)
            .map(|action| Occurrence::Action {
                key: action.full_key().to_owned(),
                node: action.on_node().to_owned(),
                failed: action.failed,
            })
            .collect();
        // The cluster is not idle if everything waits for a slow action.
        if graph.scope == Scope::Partial && !fenced && occurrences.is_empty() {
            return;
        }
        // `transition-delay` must not count as idle time.
        self.engine
            .backoff
            .record_transition(self.cx.now.mono + self.cx.options.transition_delay, &occurrences);
    }

    /// Records an event that no graph action caused.
    pub(super) fn count_event(&mut self, what: &str, node: &str, removed: bool) {
        let (what, node) = (what.to_owned(), node.to_owned());
        self.engine
            .backoff
            .record_event(self.cx.now.mono, &Occurrence::Event { what, node, removed });
    }

    /// Whether the scheduler may run now. If not, it is invoked again when the delay ends.
    pub(super) fn may_plan(&mut self, cib: &Element) -> bool {
        let members = self.cx.group.peers().iter().filter(|peer| peer.is_active());
        let conditions = ClusterConditions {
            members: members.map(|peer| peer.id).collect(),
            quorate: self.cx.quorum.is_quorate,
        };
        let timing =
            self.engine.backoff.may_plan(self.cx.now.mono, conditions, || highest_threshold(cib));
        self.report_backoff();
        timing == PlanTiming::Now
    }

    pub fn on_backoff_timeout(&mut self) {
        let has_delay_ended = self.engine.backoff.handle_timeout(self.cx.now.mono);
        self.report_backoff();
        if has_delay_ended {
            self.carry_out(self.engine.planner.on_retry_delay_ended(self.situation()));
        }
    }

    /// Logs the start and end of a backoff, and publishes it for `crm_mon` as a private attribute.
    pub(super) fn report_backoff(&mut self) {
        let Some((first, now)) = self.engine.backoff.take_change() else { return };
        let notice = now.map(|repeated| self.notice_of(&repeated));
        match &notice {
            Some(notice) if first => self.cx.log(
                Priority::Warning,
                format!(
                    "{}: retrying in {}s. The delay grows to at most 60s. Fix the cause, then run \
                     `crm resource cleanup RESOURCE`; a configuration or membership change also \
                     resets the delay",
                    notice.description(),
                    notice.wait
                ),
            ),
            Some(_) => {}
            None => self.cx.log(Priority::Notice, "Repeated failures ended; retry delay reset"),
        }
        let own = self.cx.own_name().to_owned();
        let flags = AttributeFlags { is_remote: false, is_private: true };
        let value = notice.map(|notice| notice.to_string());
        self.cx.update_attribute(&own, ATTRIBUTE, value.as_deref(), flags);
    }

    fn notice_of(&self, repeated: &RepeatedAction) -> Notice {
        let left = repeated.until.since(self.cx.now.mono).as_secs();
        Notice {
            until: i64::try_from(self.cx.unix_seconds().saturating_add(left)).unwrap_or(i64::MAX),
            wait: repeated.wait.as_secs(),
            times: repeated.times,
            fails: repeated.fails,
            node: repeated.node.clone(),
            key: repeated.key.clone(),
        }
    }
}

/// The highest finite `migration-threshold` in the configuration.
fn highest_threshold(cib: &Element) -> u32 {
    let config = cib.child("configuration").into_iter().flat_map(Element::descendants);
    config
        .filter(|element| element.get("name") == Some("migration-threshold"))
        .filter_map(|nvpair| nvpair.get("value")?.trim().parse::<u32>().ok())
        .filter(|threshold| *threshold < INFINITY.unsigned_abs())
        .max()
        .unwrap_or(0)
}
