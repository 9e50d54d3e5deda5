//! Keeps steps of the wall clock from delaying recovery.
//!
//! The controller's timers are monotonic, but failures and shutdown locks expire by the times in
//! the CIB. After a step back, or under a DC whose clock is behind, these times are in the future.

use std::collections::BTreeMap;

use base::Now;
use base::log::Priority;
use cib::history::Entry;
use cib::presence::MembershipAttr;
use xml::Element;

use super::context::{AttributeFlags, Context};
use super::outbox::CibCall;

/// Smaller differences, in seconds, do not count as a step.
pub(super) const TOLERANCE: i64 = 5;

const LAST_FAILURE: &str = "last-failure-";

/// A time that the DC replaces by the current one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FutureTime {
    /// The name of a `last-failure` attribute.
    Failure(String),
    /// The id of a resource with a `shutdown-lock`.
    Lock(String),
}

#[derive(Debug, Default)]
pub(super) struct WallClock {
    last: Option<Now>,
    /// The corrections that the latest scheduler input needed, by node. None is requested twice.
    requested: BTreeMap<String, Vec<(FutureTime, i64)>>,
}

impl WallClock {
    /// The seconds by which the clock has stepped since the last call, if it has.
    pub(super) fn step(&mut self, now: Now) -> Option<i64> {
        let last = self.last.replace(now)?;
        let elapsed = i64::try_from(now.mono.since(last.mono).as_secs()).ok()?;
        let step = now.unix_seconds.saturating_sub(last.unix_seconds).saturating_sub(elapsed);
        (step.saturating_abs() > TOLERANCE).then_some(step)
    }

    /// Requests corrections for a scheduler input. Each causes a new transition.
    pub(super) fn correct_future_times(&mut self, cx: &mut Context<'_>, cib: &Element) {
        let before = std::mem::take(&mut self.requested);
        for state in cib.child("status").into_iter().flat_map(Element::children) {
            let Some(node) = state.get("uname") else { continue };
            let found = future_times(state, cx.now.unix_seconds.saturating_add(TOLERANCE));
            for new in found.iter().filter(|it| before.get(node).is_none_or(|b| !b.contains(it))) {
                correct(cx, state, node, new);
            }
            if !found.is_empty() {
                self.requested.insert(node.to_owned(), found);
            }
        }
    }
}

/// The times after `limit` in a `<node_state>`.
fn future_times(state: &Element, limit: i64) -> Vec<(FutureTime, i64)> {
    let future = |text: Option<&str>| text?.parse::<i64>().ok().filter(|time| *time > limit);
    let resources = state.at(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
    let mut found = Vec::new();
    let mut failures = BTreeMap::new();
    for (id, resource) in resources.filter_map(|resource| Some((resource.id()?, resource))) {
        let lock = future(resource.get("shutdown-lock"));
        found.extend(lock.map(|time| (FutureTime::Lock(id.to_owned()), time)));
        // The scheduler dates such a failure by its attribute, so there has to be one.
        for entry in resource.children().filter(|entry| is_failure(Entry(entry))) {
            let [task, interval] = ["operation", "interval"].map(|it| entry.get(it).unwrap_or(""));
            let name = format!("{LAST_FAILURE}{id}#{task}_{interval}");
            failures.insert(name, future(entry.get("last-rc-change")));
        }
    }
    for pair in state.children_named("transient_attributes").flat_map(Element::descendants) {
        if let Some(name) = pair.get("name").filter(|name| name.starts_with(LAST_FAILURE)) {
            failures.insert(name.to_owned(), future(pair.get("value")));
        }
    }
    // A node that is down has no attributes.
    if MembershipAttr::Ring.is_member(state) {
        let failures = failures.into_iter();
        found.extend(failures.filter_map(|(name, time)| Some((FutureTime::Failure(name), time?))));
    }
    found
}

/// Whether a history entry is a failure, other than a probe that found the resource active.
fn is_failure(entry: Entry<'_>) -> bool {
    entry.is_last_failure() && !(entry.interval_ms() == 0 && entry.found_active())
}

fn correct(cx: &mut Context<'_>, state: &Element, node: &str, (what, time): &(FutureTime, i64)) {
    let now = cx.now.unix_seconds.to_string();
    let subject = match what {
        FutureTime::Failure(name) => {
            let is_remote = state.get("remote_node") == Some("true");
            let flags = AttributeFlags { is_remote, is_private: false };
            cx.update_attribute(node, name, Some(&now), flags);
            name.clone()
        }
        FutureTime::Lock(rsc) => {
            let id = state.id().unwrap_or("");
            let resource =
                Element::new("lrm_resource").with("id", rsc.as_str()).with("shutdown-lock", now);
            let resources = Element::new("lrm_resources").with_child(resource);
            let lrm = Element::new("lrm").with("id", id).with_child(resources);
            let state = Element::new("node_state").with("id", id).with_child(lrm);
            let status = Element::new("status").with_child(state);
            cx.out.cib_modify(CibCall::Plain("shutdown lock"), "status", 0, status);
            format!("the shutdown lock of {rsc}")
        }
    };
    let text = format!(
        "Setting {subject} on {node} to the current time: it is {}s in the future. Check that the \
         clocks of all nodes agree",
        time.saturating_sub(cx.now.unix_seconds)
    );
    cx.log(Priority::Notice, text);
}
