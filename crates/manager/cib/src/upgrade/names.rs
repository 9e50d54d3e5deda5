//! Upgrades a CIB from schema 2.10 to 3.0: renames, moves or drops obsolete options, parameters and
//! attributes. The messages and the generated ids (`_2TO3_…`) are upstream's.
//!
//! Source: `spec/cib.md` §12.2–§12.4.

use xml::Element;

use super::message::Log;
use super::{operations, references};

/// Returns `None` if a reference is dangling or ambiguous.
pub(super) fn to_three(cib: &Element, log: &mut Log) -> Option<Element> {
    let mut cib = references::expand(cib)?;
    cib.set("validate-with", "pacemaker-3.0");
    if let Some(configuration) = cib.child_mut("configuration") {
        options(configuration, log);
        for element in configuration.children_mut() {
            match element.name() {
                "nodes" => nodes(element, log),
                "resources" => resources(element, log),
                "constraints" => {
                    let of_kind = |c: &&mut Element| c.name() == "rsc_colocation";
                    element.children_mut().filter(of_kind).for_each(|c| colocation(c, log));
                }
                _ => {}
            }
        }
    }
    references::collapse(&mut cib, log);
    Some(cib)
}

fn colocation(constraint: &mut Element, log: &mut Log) {
    let id = constraint.id().unwrap_or("").to_owned();
    for name in ["score-attribute", "score-attribute-mangle"] {
        if constraint.unset(name).is_some() {
            log.info(format!("Constraints-colocation: {id}: dropping {name}"));
            log.info("Constraints-colocation: ... was actually never in effect".to_owned());
        }
    }
}

/// What happens to a cluster option.
enum OptionUpgrade {
    Keep,
    Rename(&'static str),
    /// It moves to a defaults section, under a new name and optionally with a new value.
    Move {
        section: &'static str,
        name: &'static str,
        value: Option<&'static str>,
    },
    /// For the message, `matching` lists the affected values and `hint` suggests a replacement.
    Drop {
        matching: &'static str,
        hint: &'static str,
    },
}

const OTHER_STACKS: &str =
    " for matching heartbeat|openais|classic openais|classic openais (with plugin)|cman";

fn option_upgrade(name: &str, value: &str) -> OptionUpgrade {
    let rsc = |name, value| OptionUpgrade::Move { section: "rsc_defaults", name, value };
    let drop = |hint| OptionUpgrade::Drop { matching: "", hint };
    match name {
        "cluster-infrastructure" => match value {
            "heartbeat"
            | "openais"
            | "classic openais"
            | "classic openais (with plugin)"
            | "cman" => OptionUpgrade::Drop {
                matching: OTHER_STACKS,
                hint: "corosync (2+) infrastructure can be used instead, though the value is not \
                       of significance",
            },
            _ => OptionUpgrade::Keep,
        },
        "cluster_recheck_interval" => OptionUpgrade::Rename("cluster-recheck-interval"),
        "dc_deadtime" => OptionUpgrade::Rename("dc-deadtime"),
        "election_timeout" => OptionUpgrade::Rename("election-timeout"),
        "no_quorum_policy" => OptionUpgrade::Rename("no-quorum-policy"),
        "remove_after_stop" => OptionUpgrade::Rename("remove-after-stop"),
        "shutdown_escalation" => OptionUpgrade::Rename("shutdown-escalation"),
        "startup_fencing" => OptionUpgrade::Rename("startup-fencing"),
        "stonith_action" => OptionUpgrade::Rename("stonith-action"),
        "stonith_enabled" => OptionUpgrade::Rename("stonith-enabled"),
        "stop_orphan_actions" => OptionUpgrade::Rename("stop-orphan-actions"),
        "stop_orphan_resources" => OptionUpgrade::Rename("stop-orphan-resources"),
        "symmetric_cluster" => OptionUpgrade::Rename("symmetric-cluster"),
        "transition_idle_timeout" => OptionUpgrade::Rename("cluster-delay"),
        "default-action-timeout" | "default_action_timeout" => {
            OptionUpgrade::Move { section: "op_defaults", name: "timeout", value: None }
        }
        "default-resource-stickiness" | "default_resource_stickiness" => {
            rsc("resource-stickiness", None)
        }
        "is-managed-default" | "is_managed_default" => rsc("is-managed", None),
        "default-resource-failure-stickiness" | "default_resource_failure_stickiness" => {
            if value == "-INFINITY" {
                rsc("migration-threshold", Some("1"))
            } else {
                drop("migration-threshold in rsc_defaults can be configured instead")
            }
        }
        "default-migration-threshold" | "default_migration_threshold" => {
            drop("migration-threshold in rsc_defaults can be configured instead")
        }
        "expected-quorum-votes" => drop("corosync (2+) infrastructure tracks quorum on its own"),
        "notification-agent" | "notification-recipient" => {
            drop("standalone alerts can be configured instead")
        }
        _ => OptionUpgrade::Keep,
    }
}

fn options(configuration: &mut Element, log: &mut Log) {
    let mut moved: Vec<(&'static str, Element)> = Vec::new();
    let Some(crm_config) = configuration.child_mut("crm_config") else { return };
    for set in crm_config.children_mut() {
        let mut kept = Vec::new();
        for node in std::mem::take(set.nodes_mut()) {
            let xml::Node::Element(pair) = &node else {
                kept.push(node);
                continue;
            };
            if pair.name() != "nvpair" {
                kept.push(node);
                continue;
            }
            let old = pair.get("name").unwrap_or("");
            let about = format!("Cluster properties: {}:", pair.id().unwrap_or(""));
            match option_upgrade(old, pair.get("value").unwrap_or("")) {
                OptionUpgrade::Keep => kept.push(node),
                OptionUpgrade::Rename(name) => {
                    log.debug(format!("{about} renaming {old} as {name}"));
                    let mut pair = Element::clone(pair);
                    pair.set("name", name);
                    kept.push(xml::Node::Element(pair.into()));
                }
                OptionUpgrade::Move { section, name, value } => {
                    let redefined = value.map_or_else(String::new, |value| {
                        format!(", redefined as {value}, for matching -INFINITY")
                    });
                    log.debug(format!(
                        "{about} moving {old} under {section} as {name} unless already defined \
                         there{redefined}"
                    ));
                    let mut pair = Element::clone(pair);
                    pair.set("name", name);
                    if let Some(value) = value {
                        pair.set("value", value);
                    }
                    moved.push((section, pair));
                }
                OptionUpgrade::Drop { matching, hint } => {
                    log.info(format!("{about} dropping {old}{matching}"));
                    log.info(format!("Cluster properties: ... {hint}"));
                }
            }
        }
        *set.nodes_mut() = kept;
    }
    crm_config.retain_children(|set| set.has("id-ref") || !set.is_leaf());
    for (section, pair) in moved {
        add_default(configuration, section, pair);
    }
}

/// Adds a pair to the first rule-free set of a defaults section, unless the name is already set.
fn add_default(configuration: &mut Element, section: &str, pair: Element) {
    let section_element = configuration.child_or_new(section);
    let name = pair.get("name").unwrap_or("").to_owned();
    let plain = section_element
        .children_mut()
        .find(|set| set.name() == "meta_attributes" && set.child("rule").is_none());
    match plain {
        Some(set) => {
            if !set.children_named("nvpair").any(|other| other.get("name") == Some(&name)) {
                set.push(pair);
            }
        }
        None => {
            let id = format!("_2TO3_-{}", section.replace('_', "-"));
            section_element.push(Element::new("meta_attributes").with("id", id).with_child(pair));
        }
    }
}

fn nodes(nodes: &mut Element, log: &mut Log) {
    for node in nodes.children_mut() {
        if node.get("type") == Some("normal") {
            log.debug(format!(
                "Cluster node: {} (id={}): keeping type as type, redefined as member, for \
                 matching normal",
                node.get("uname").unwrap_or(""),
                node.id().unwrap_or("")
            ));
            node.set("type", "member");
        }
    }
}

fn resources(resources: &mut Element, log: &mut Log) {
    for child in resources.children_mut() {
        match child.name() {
            "primitive" | "template" => agent(child, log),
            "group" | "clone" | "master" | "bundle" => self::resources(child, log),
            _ => {}
        }
    }
}

/// Upgrades a primitive or template.
fn agent(primitive: &mut Element, log: &mut Log) {
    let rsc_id = primitive.id().unwrap_or("").to_owned();
    let mut op_attribute_log = Log::default();
    let mut emptied: Vec<String> = Vec::new();
    // The last `requires` attribute of a start or promote operation: operation id and value.
    let mut requires: Option<(String, String)> = None;
    // Sets with a `requires` nvpair that move to the resource; true if from meta attributes.
    let mut sets_from_ops: Vec<(bool, Element)> = Vec::new();
    for child in primitive.children_mut() {
        match child.name() {
            "instance_attributes" => device_params(child, log),
            "meta_attributes" => {
                if meta(child, &rsc_id, log)
                    && let Some(id) = child.id()
                {
                    emptied.push(id.to_owned());
                }
            }
            "operations" => {
                operations::log_pairs(child, &rsc_id, log);
                operations::log_attributes(child, &rsc_id, &mut op_attribute_log);
                for op in child.children_mut() {
                    operations::operation(op, &mut requires, &mut sets_from_ops);
                }
            }
            _ => {}
        }
    }
    log.0.append(&mut op_attribute_log.0);
    primitive.retain_children(|child| match child.name() {
        "instance_attributes" => child.has("id-ref") || !child.is_leaf(),
        "meta_attributes" => {
            !child.id().is_some_and(|id| emptied.iter().any(|emptied_id| emptied_id == id))
        }
        _ => true,
    });
    let has_requires = primitive
        .children_named("meta_attributes")
        .filter(|set| set.child("rule").is_none())
        .any(|set| operations::has_pair(set, "requires"));
    if has_requires {
        sets_from_ops.retain(|set| set.1.child("rule").is_some());
    } else if let Some((op_id, value)) = requires {
        let pair = Element::new("nvpair")
            .with("id", format!("_2TO3_{op_id}-meta-requires"))
            .with("name", "requires")
            .with("value", value);
        let id = format!("_2TO3_{rsc_id}-meta");
        primitive.push(Element::new("meta_attributes").with("id", id).with_child(pair));
        sets_from_ops.retain(|set| set.1.child("rule").is_some());
    }
    // Among sets without a rule, meta attributes take precedence, and then the last set wins.
    let is_plain = |set: &&(bool, Element)| set.1.child("rule").is_none();
    let winner = sets_from_ops
        .iter()
        .filter(is_plain)
        .rfind(|set| set.0)
        .or_else(|| sets_from_ops.iter().rfind(is_plain))
        .map(|set| set.1.clone());
    for (_, set) in sets_from_ops {
        if set.child("rule").is_some() || winner.as_ref() == Some(&set) {
            primitive.push(set);
        }
    }
}

/// Renames or drops the obsolete parameters of a fence device.
fn device_params(set: &mut Element, log: &mut Log) {
    let drop = |pair: &Element| {
        pair.get("name") == Some("pcmk_arg_map")
            && !pair
                .get("value")
                .is_some_and(|value| value.starts_with("port:") && !value.contains(','))
    };
    for pair in set.children_mut() {
        let about = format!("Resource instance_attributes: {}:", pair.id().unwrap_or(""));
        if drop(pair) {
            log.debug(format!("{about} dropping pcmk_arg_map"));
            continue;
        }
        let name = match pair.get("name").unwrap_or("") {
            "pcmk_list_cmd" => "pcmk_list_action",
            "pcmk_monitor_cmd" => "pcmk_monitor_action",
            "pcmk_off_cmd" => "pcmk_off_action",
            "pcmk_on_cmd" => "pcmk_on_action",
            "pcmk_reboot_cmd" => "pcmk_reboot_action",
            "pcmk_status_cmd" => "pcmk_status_action",
            "pcmk_arg_map" => "pcmk_host_argument",
            _ => continue,
        };
        let old = pair.get("name").unwrap_or("").to_owned();
        let mut how = "";
        if name == "pcmk_host_argument" {
            how = " for matching port: prefix that will, meanwhile, get dropped";
            let value = pair.get("value").unwrap_or("").trim_start_matches("port:").to_owned();
            pair.set("value", value);
        }
        log.debug(format!("{about} renaming {old} as {name}{how}"));
        pair.set("name", name);
    }
    set.retain_children(|pair| !drop(pair));
}

/// Upgrades a set of meta attributes. Returns true if that emptied it.
fn meta(set: &mut Element, rsc: &str, log: &mut Log) -> bool {
    let had_content = !set.is_leaf();
    let about = "Resource meta_attributes:";
    let owner = format!("{rsc} (meta={})", set.id().unwrap_or(""));
    for pair in set.children_named("nvpair") {
        match pair.get("name").unwrap_or("") {
            name
            @ ("isolation" | "isolation-host" | "isolation-instance" | "isolation-wrapper") => {
                log.warn(format!(
                    "{about} {owner}: renaming {name} as target-role, redefined as Stopped"
                ));
                log.warn(format!(
                    "{about} ... i.e. resource at hand disabled; isolation wrappers obsoleted with \
                     bundle resources"
                ));
            }
            name @ ("resource-failure-stickiness" | "resource_failure_stickiness") => {
                if pair.get("value") == Some("-INFINITY") {
                    log.debug(format!(
                        "{about} {owner}: renaming {name} as migration-threshold, redefined as 1, \
                         for matching -INFINITY"
                    ));
                } else {
                    log.info(format!("{about} {owner}: dropping {name}"));
                    log.info(format!("{about} ... migration-threshold can be configured instead"));
                }
            }
            _ => {}
        }
    }
    // As upstream, keep only the first of the pairs that get a replacement.
    let mut replaced = false;
    set.retain_children(|pair| match pair.get("name") {
        Some("isolation" | "isolation-host" | "isolation-instance" | "isolation-wrapper") => {
            !std::mem::replace(&mut replaced, true)
        }
        Some("resource-failure-stickiness" | "resource_failure_stickiness") => {
            pair.get("value") == Some("-INFINITY") && !std::mem::replace(&mut replaced, true)
        }
        _ => true,
    });
    for pair in set.children_mut() {
        let (name, value) = match pair.get("name").unwrap_or("") {
            "isolation" | "isolation-host" | "isolation-instance" | "isolation-wrapper" => {
                ("target-role", "Stopped")
            }
            "resource-failure-stickiness" | "resource_failure_stickiness" => {
                ("migration-threshold", "1")
            }
            _ => continue,
        };
        pair.set("name", name);
        pair.set("value", value);
    }
    had_content && set.is_leaf()
}
