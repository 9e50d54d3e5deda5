//! Records for the report what became of the attributes of rgmanager and its services.

use xml::Element;

use super::attributes::Attributes;
use super::domains::Domain;
use super::members::Branch;
use super::ring::is_on;
use crate::draft::Draft;
use crate::ledger::Risk;
use crate::model::{Failback, pair};

/// Records the outcome of a service's own attributes.
pub(super) fn record_service_outcome(
    draft: &mut Draft,
    attrs: &Attributes,
    branch: &Branch<'_>,
    domain: Option<&Domain>,
    target: Option<&str>,
) {
    let ledger = &mut draft.ledger;
    let element = branch.element;
    let Some(target) = target else {
        attrs.record_rest(ledger, element, |ledger, id| {
            ledger.no_effect(id, "the service starts nothing")
        });
        return;
    };
    for name in ["hardrecovery", "nfs_client_cache"] {
        attrs.record_one(ledger, element, name, |ledger, id| {
            ledger.not_needed(id, "the cluster's defaults do the same")
        });
    }
    let returns =
        domain.is_some_and(|domain| domain.is_ordered && domain.failback == Failback::Returns);
    attrs.record_one(ledger, element, "recovery", |ledger, id| {
        match element.get("recovery").unwrap_or("") {
            "relocate" if returns => ledger.different(
                id,
                Risk::Service,
                format!(
                    "{target} moves at the first failure (migration-threshold=1), and may use the \
                     node again after 60 s (failure-timeout). It prefers that node, so it returns \
                     then, and may fail again, at most once a minute; rgmanager went back only \
                     when a node joined"
                ),
            ),
            "relocate" => ledger.carried(id, "migration-threshold=1 failure-timeout=60s"),
            "disable" => ledger.carried(
                id,
                "on-fail=stop: a failed service stays stopped until `crm resource cleanup`",
            ),
            "restart-disable" if element.has("max_restarts") => ledger.different(
                id,
                Risk::Service,
                "a failed start leaves the service stopped; stopping after a number of restarts \
                 has no counterpart",
            ),
            "restart-disable" => {
                ledger.carried(id, "a failed start leaves the service stopped (on-fail=stop)")
            }
            _ => ledger.carried(
                id,
                "a failed service is restarted on the same node, and on another node if that fails",
            ),
        }
    });
    if element.get("max_restarts").is_some_and(|text| text != "0") {
        for name in ["max_restarts", "restart_expire_time"] {
            attrs.record_one(ledger, element, name, |ledger, id| {
                let what = "migration-threshold and failure-timeout, counted for each resource, \
                            not for the service";
                ledger.different(id, Risk::Low, what);
            });
        }
    }
    attrs.carried(
        ledger,
        element,
        &["max_restarts", "restart_expire_time"],
        "restarts have no limit",
    );
    attrs.carried(ledger, element, &["autostart"], "the service starts with the cluster");
    attrs.carried(ledger, element, &["domain"], "location constraints and stickiness");
    attrs.carried(ledger, element, &["nfslock"], "unlock_on_stop of exportfs");
    let exclusive = if branch.is_on("exclusive") {
        "utilization of the nodes and services"
    } else {
        "the default"
    };
    attrs.carried(ledger, element, &["exclusive"], exclusive);
    attrs.record_one(ledger, element, "priority", |ledger, id| {
        ledger.dropped(
            id,
            Risk::Low,
            "service priorities were for S-Lang scripts, which are not supported",
        );
    });
    let is_own = |name: &str| matches!(name, "depend" | "depend_mode");
    for (name, _) in element.attrs().filter(|(name, _)| !is_own(name)) {
        attrs.carried(ledger, element, &[name], target);
    }
}

/// Records the outcome of everything in `<rm>` that no service has used. `definitions` are the
/// children of `<resources>`.
pub(super) fn record_outcome(
    draft: &mut Draft,
    attrs: &Attributes,
    manager: &Element,
    definitions: &[&Element],
) {
    let Draft { cluster, ledger, .. } = draft;
    if is_on(manager, "disabled") {
        cluster.resources.properties.push(pair("stop-all-resources", "true"));
        attrs.carried(ledger, manager, &["disabled"], "stop-all-resources=true");
    }
    attrs.record_one(ledger, manager, "central_processing", |ledger, id| {
        let why = "S-Lang scripts decided where services run, and have no counterpart. Replace \
                   `follow_service` with `crm configure colocation`";
        ledger.dropped(id, Risk::Service, why);
    });
    attrs.record_rest(ledger, manager, |ledger, id| {
        ledger.not_needed(id, "it only affected rgmanager itself")
    });
    for events in manager.children_named("events") {
        attrs.record_subtree(ledger, events, |ledger, id| {
            let why = "S-Lang scripts have no counterpart. Check what this one does; \
                       `follow_service` corresponds to a colocation";
            ledger.dropped(id, Risk::Service, why);
        });
    }
    for definition in definitions {
        attrs.record_subtree(ledger, definition, |ledger, id| {
            ledger.no_effect(id, "no service uses the resource")
        });
    }
    let structure = ["failoverdomains", "resources"];
    for part in manager.children().filter(|part| structure.contains(&part.name())) {
        attrs.record_rest(ledger, part, |ledger, id| ledger.no_effect(id, "it is empty"));
    }
    for service in manager.children().filter(|part| matches!(part.name(), "service" | "vm")) {
        for action in service.descendants().filter(|part| part.name() == "action") {
            attrs.record_rest(ledger, action, |ledger, id| {
                ledger.carried(id, "the resource's monitor operation")
            });
        }
    }
}
