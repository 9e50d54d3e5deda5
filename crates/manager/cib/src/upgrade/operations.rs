//! Part of the upgrade from schema 2.10 to 3.0: moves `requires` from operations to their resource,
//! and operation options from instance attributes to meta attributes.
//!
//! Source: `spec/cib.md` §12.3 (operations).

use xml::Element;

use super::message::Log;

/// The operation options that move from instance attributes to meta attributes.
const OP_PARAMS: [&str; 7] =
    ["interval-origin", "start-delay", "enabled", "on-fail", "record-pending", "role", "timeout"];

/// Logs the changes to each operation's instance attributes, then its meta attributes.
pub(super) fn log_pairs(operations: &Element, rsc: &str, log: &mut Log) {
    for op in operations.children_named("op") {
        let about = "Resources-operation instance_attributes";
        for set in op.children_named("instance_attributes") {
            let owner = owner(op, rsc, set.id());
            for name in set.children_named("nvpair").filter_map(|pair| pair.get("name")) {
                if name == "requires" {
                    requires(op, about, &owner, "per-resource-meta_attributes", log);
                } else if OP_PARAMS.contains(&name) {
                    log.debug(format!(
                        "{about}: {owner}: moving {name} under meta_attributes as {name} unless \
                         already defined there"
                    ));
                }
            }
        }
        for set in op.children_named("meta_attributes") {
            let owner = owner(op, rsc, set.id());
            for _ in set.children_named("nvpair").filter(|pair| is_requires(pair)) {
                requires(op, "Resources-operation", &owner, "meta_attributes", log);
            }
        }
    }
}

/// Logs the changes to the XML attributes of operations. These come last for each resource.
pub(super) fn log_attributes(operations: &Element, rsc: &str, log: &mut Log) {
    for op in operations.children_named("op").filter(|op| op.has("requires")) {
        requires(op, "Resources-operation", &owner(op, rsc, None), "meta_attributes", log);
    }
}

/// Identifies an operation, and optionally one of its sets, in a message.
fn owner(op: &Element, rsc: &str, set: Option<&str>) -> String {
    let id = op.id().unwrap_or("");
    match set {
        Some(set) => format!("{id} (rsc={rsc}, meta={set})"),
        None => format!("{id} (rsc={rsc})"),
    }
}

/// Logs that `requires` is moved to `target` or dropped.
fn requires(op: &Element, about: &str, owner: &str, target: &str, log: &mut Log) {
    if uses_requires(op) {
        log.debug(format!(
            "{about}: {owner}: moving requires under {target} as requires unless already defined \
             there for matching start|promote"
        ));
    } else {
        log.info(format!("{about}: {owner}: dropping requires"));
        log.info(format!("{about}: ... only start/promote operation taken into account"));
    }
}

fn is_requires(pair: &Element) -> bool {
    pair.get("name") == Some("requires")
}

/// `requires` only applies to start and promote.
fn uses_requires(op: &Element) -> bool {
    matches!(op.get("name"), Some("start" | "promote"))
}

/// Moves misplaced options out of an operation. For a start or promote, the XML attribute
/// `requires` is returned in `requires` as operation id and value. Each `requires` nvpair is added
/// to `sets` in a new set for the resource, flagged true if it came from meta attributes.
pub(super) fn operation(
    op: &mut Element,
    requires: &mut Option<(String, String)>,
    sets: &mut Vec<(bool, Element)>,
) {
    let op_id = op.id().unwrap_or("").to_owned();
    let uses_requires = uses_requires(op);
    if let Some(value) = op.unset("requires")
        && uses_requires
    {
        *requires = Some((op_id.clone(), value.to_string()));
    }
    let mut pairs_without_rule: Vec<Element> = Vec::new();
    let mut sets_with_rule: Vec<Element> = Vec::new();
    for set in op.children_mut() {
        let is_instance = set.name() == "instance_attributes";
        let taken: Vec<Element> = set
            .children_named("nvpair")
            .filter(|pair| {
                let name = pair.get("name").unwrap_or("");
                name == "requires" || is_instance && OP_PARAMS.contains(&name)
            })
            .cloned()
            .collect();
        if taken.is_empty() {
            continue;
        }
        set.retain_children(|child| !taken.contains(child));
        let mut empty_set = set.clone();
        empty_set.retain_children(|child| child.name() == "rule");
        empty_set.rename("meta_attributes");
        empty_set.set("id", format!("_2TO3_{}", set.id().unwrap_or("")));
        let mut set_with_rule = empty_set.clone();
        for pair in taken {
            let is_requires = pair.get("name") == Some("requires");
            if is_requires && uses_requires {
                sets.push((!is_instance, empty_set.clone().with_child(pair)));
            } else if is_requires {
                // It has no effect on other operations.
            } else if empty_set.child("rule").is_some() {
                set_with_rule.push(pair);
            } else {
                // The last value of a name wins.
                pairs_without_rule.retain(|other: &Element| other.get("name") != pair.get("name"));
                pairs_without_rule.push(pair);
            }
        }
        if set_with_rule.child("nvpair").is_some() {
            sets_with_rule.push(set_with_rule);
        }
    }
    op.retain_children(|set| {
        !matches!(set.name(), "instance_attributes" | "meta_attributes")
            || set.has("id-ref")
            || set.child("nvpair").is_some()
    });
    if !pairs_without_rule.is_empty() {
        let target = op
            .children_mut()
            .find(|set| set.name() == "meta_attributes" && set.child("rule").is_none());
        match target {
            Some(set) => {
                for pair in pairs_without_rule {
                    if !has_pair(set, pair.get("name").unwrap_or("")) {
                        set.push(pair);
                    }
                }
            }
            None => {
                let mut set =
                    Element::new("meta_attributes").with("id", format!("_2TO3_{op_id}-meta"));
                pairs_without_rule.into_iter().for_each(|pair| set.push(pair));
                op.push(set);
            }
        }
    }
    sets_with_rule.into_iter().for_each(|set| op.push(set));
}

pub(super) fn has_pair(set: &Element, name: &str) -> bool {
    set.children_named("nvpair").any(|pair| pair.get("name") == Some(name))
}
