//! The transition engine and its brake: what the brake is told, and what it has others told.

use pacemaker_client::brake::{ATTRIBUTE, Notice};

use super::*;
use crate::controld::brake::{Circle, Deed, Surroundings, Verdict};

impl Controller {
    /// Tells the brake what the graph that has just ended did.
    pub(super) fn brake_hears_end(&mut self) {
        let fenced = self.graph.actions().any(|action| action.task() == "stonith");
        let deeds: Vec<Deed> = self
            .graph
            .actions()
            .filter(|action| !fenced && action.kind != Kind::Pseudo && action.confirmed)
            .map(|action| Deed::Action {
                key: action.full_key().to_owned(),
                node: action.on_node().to_owned(),
                failed: action.failed,
            })
            .collect();
        // A configured delay is no pause that the cluster earned.
        self.brake.ended(self.now.mono + self.options.transition_delay, &deeds);
    }

    /// Tells the brake of something that no action of the graph brought about.
    pub(in crate::controld) fn brake_hears(&mut self, what: &str, node: &str, removed: bool) {
        let (what, node) = (what.to_owned(), node.to_owned());
        self.brake.happened(self.now.mono, &Deed::Event { what, node, removed });
    }

    /// Whether the scheduler may be asked about this CIB now. If not, the brake's deadline brings
    /// us back.
    pub(super) fn brake_lets(&mut self, cib: &Element) -> bool {
        let version = |name: &str| cib.get(name).and_then(|text| text.parse().ok()).unwrap_or(0);
        let members = self.group.peers().iter().filter(|peer| peer.is_active());
        let surroundings = Surroundings {
            configuration: (version("admin_epoch"), version("epoch")),
            members: members.map(|peer| peer.id).collect(),
            quorate: self.quorate,
        };
        let verdict = self.brake.ask(self.now.mono, surroundings, || highest_threshold(cib));
        self.tell_of_brake();
        verdict == Verdict::Now
    }

    /// The brake's deadline.
    pub(in crate::controld) fn brake_timed_out(&mut self) {
        let due = self.brake.handle_timeout(self.now.mono);
        self.tell_of_brake();
        if due && self.fsm.state() == State::PolicyEngine {
            self.queue_actions(Actions::of(&[Action::PeInvoke]), None);
        }
    }

    /// A line in the log when a circle is found and when it is over; for `crm_mon` an attribute
    /// that is in no CIB.
    pub(in crate::controld) fn tell_of_brake(&mut self) {
        let Some((first, now)) = self.brake.news() else { return };
        let notice = now.map(|circle| self.notice_of(&circle));
        match &notice {
            Some(notice) if first => self.log(
                Priority::Warning,
                format!(
                    "{}: the next try waits {}s, later ones longer, up to a minute, until the configuration or the membership changes or the resource is cleaned up",
                    notice.story(),
                    notice.wait
                ),
            ),
            Some(_) => {}
            None => self.log(Priority::Notice, "No action is repeated in vain any more"),
        }
        let own = self.own_name().to_owned();
        let value = notice.map(|notice| notice.to_string());
        self.set_private_attribute(&own, ATTRIBUTE, value.as_deref());
    }

    fn notice_of(&self, circle: &Circle) -> Notice {
        let left = circle.until.since(self.now.mono).as_secs();
        Notice {
            until: i64::try_from(self.epoch().saturating_add(left)).unwrap_or(i64::MAX),
            wait: circle.wait.as_secs(),
            times: circle.times,
            fails: circle.fails,
            node: circle.node.clone(),
            key: circle.key.clone(),
        }
    }
}

/// The highest `migration-threshold` that ends something.
fn highest_threshold(cib: &Element) -> u32 {
    let config = cib.child("configuration").into_iter().flat_map(Element::descendants);
    config
        .filter(|element| element.get("name") == Some("migration-threshold"))
        .filter_map(|nvpair| nvpair.get("value")?.trim().parse::<u32>().ok())
        .filter(|threshold| *threshold < INFINITY.unsigned_abs())
        .max()
        .unwrap_or(0)
}
