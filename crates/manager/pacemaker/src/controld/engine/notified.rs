//! Keeps aborts from repeating a clone's notifications without end.
//!
//! Each plan notifies the instances again before it starts, stops, promotes or demotes one. If that
//! takes longer than the time between two aborts, as with another resource that keeps crashing, the
//! action itself would never begin.

use std::collections::BTreeMap;

use cib::task::Task;
use xml::Element;

use crate::controld::transition::action::GraphAction;

/// After a single abort, agents are notified again as in Pacemaker.
const TIMES_MAX: u32 = 2;

/// By resource and node: the parameters of the last notification, and how often it has run.
#[derive(Debug, Default)]
pub(super) struct Notified(BTreeMap<String, BTreeMap<String, (Element, u32)>>);

/// `None` unless the action is a notification that precedes another action.
fn parameters(action: &GraphAction) -> Option<&Element> {
    let precedes =
        action.task == Task::Notify && action.meta("CRM_meta_notify_type") == Some("pre");
    action.xml.child("attributes").filter(|_| precedes)
}

impl Notified {
    /// Call it for each resource action that is due. Returns false if it need not run again.
    pub fn admit(&mut self, action: &GraphAction) -> bool {
        let Some(resource) = action.resource() else { return true };
        let Some(parameters) = parameters(action) else {
            if !matches!(action.task, Task::Monitor | Task::Cancel) {
                self.0.remove(resource);
            }
            return true;
        };
        let last = self.0.get(resource).and_then(|it| it.get(action.on_node()));
        last.is_none_or(|(last, times)| last != parameters || *times < TIMES_MAX)
    }

    pub fn on_success(&mut self, action: &GraphAction) {
        let Some((resource, parameters)) = action.resource().zip(parameters(action)) else {
            return;
        };
        let nodes = self.0.entry(resource.to_owned()).or_default();
        let times =
            nodes.get(action.on_node()).filter(|it| it.0 == *parameters).map_or(0, |it| it.1);
        nodes.insert(action.on_node().to_owned(), (parameters.clone(), times + 1));
    }
}
