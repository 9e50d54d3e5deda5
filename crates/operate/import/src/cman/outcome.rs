//! Converts the settings of rgmanager itself, and reports what no service uses.

use xml::Element;

use super::attributes::{Attributes, is_on};
use crate::draft::Draft;
use crate::ledger::Risk;
use crate::model::pair;

/// Attributes of `<rm>` that tuned the daemon.
const TUNING: &[&str] = &[
    "central_processing",
    "disabled",
    "log_facility",
    "log_level",
    "status_child_max",
    "status_poll_interval",
    "transition_throttling",
];

/// `manager` is the `<rm>` element, and `unused` are the definitions that no service refers to.
pub(super) fn record_outcome(
    draft: &mut Draft,
    attrs: &Attributes,
    manager: &Element,
    unused: &[&Element],
) {
    let Draft { cluster, ledger, .. } = draft;
    if is_on(manager, "disabled") && cluster.resources.primitives.is_empty() {
        attrs.record_one(ledger, manager, "disabled", |ledger, id| {
            ledger.not_needed(id, "rgmanager had no services");
        });
    } else if is_on(manager, "disabled") {
        cluster.resources.properties.push(pair("stop-all-resources", "true"));
        attrs.carried(ledger, manager, &["disabled"], "stop-all-resources=true");
    }
    let why = "S-Lang scripts decided where services run, and have no counterpart. Check what they \
               do; `follow_service` corresponds to a colocation";
    if is_on(manager, "central_processing") {
        attrs.record_one(ledger, manager, "central_processing", |ledger, id| {
            ledger.dropped_placement(id, why);
        });
    }
    for name in TUNING {
        attrs.record_one(ledger, manager, name, |ledger, id| {
            ledger.not_needed(id, "it only affected rgmanager itself");
        });
    }
    for event in manager.children_named("events").flat_map(Element::children) {
        attrs.record_one(ledger, event, "name", |ledger, id| ledger.dropped_placement(id, why));
        attrs.record_subtree(ledger, event, |ledger, id| ledger.dropped(id, Risk::Service, why));
    }
    for definition in unused {
        attrs.record_subtree(ledger, definition, |ledger, id| {
            ledger.no_effect(id, "no service uses the resource")
        });
    }
}
