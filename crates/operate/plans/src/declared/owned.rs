//! The parts of the configuration that belong to the cluster, its agents and its operators, and not
//! to a file.

use std::collections::BTreeSet;

use admin::moves;
use crm_language::show::is_resource;
use scheduler::text::parse_bool;
use status::secrets::without_status;
use xml::Element;

use crate::configure::MAINTAINED;
use crate::{TOKEN_SET, staying};

const NODE_MODES: [&str; 4] = ["standby", "standby-reason", "maintenance", "maintenance-reason"];
/// The sets of cluster options, and the beginnings of names, that known agents write.
const AGENT_SETS: [&str; 4] =
    ["mysql_replication", "mariadb_replication", "redis_replication", "SAPHanaSR"];
const AGENT_PREFIXES: [&str; 4] = ["master-", "hana_", "lpa_", "rmq-"];
/// The settings that `crm resource stop`, `unmanage` and `maintenance` write.
const SWITCHES: [&str; 4] = ["target-role", "is-managed", "maintenance", "maintenance-mode"];

fn is_set(element: &Element) -> bool {
    matches!(
        element.name(),
        "cluster_property_set" | "instance_attributes" | "meta_attributes" | "utilization"
    ) && !element.has("id-ref")
}

fn resource_ids(cib: &Element) -> BTreeSet<&str> {
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    all.filter(|it| is_resource(it.name())).filter_map(Element::id).collect()
}

/// Removes pairs from the sets of `owner`, and the sets that become empty by that.
pub(super) fn remove_pairs(owner: &mut Element, is_selected: impl Fn(&Element, &Element) -> bool) {
    let mut emptied = Vec::new();
    for set in owner.children_mut().filter(|it| is_set(it) && !it.is_leaf()) {
        let head = set.clone();
        set.retain_children(|pair| pair.name() != "nvpair" || !is_selected(&head, pair));
        emptied.extend(set.id().filter(|_| set.is_leaf()).map(str::to_owned));
    }
    owner.retain_children(|it| !is_set(it) || !emptied.iter().any(|id| it.id() == Some(id)));
}

fn remove_last_test(resource: &mut Element) {
    use status::last_test::{ATTRIBUTE, NODES_ATTRIBUTE};
    remove_pairs(resource, |_, pair| matches!(pair.get("name"), Some(ATTRIBUTE | NODES_ATTRIBUTE)));
}

/// The configuration without the parts that a file neither contains nor changes.
pub(super) fn without(cib: &Element) -> Element {
    let resources = resource_ids(cib);
    let is_agents = |name: &str| {
        AGENT_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
            || name.strip_suffix("-data-status").is_some_and(|id| resources.contains(id))
    };
    let name = |pair: &Element| pair.get("name").unwrap_or_default().to_owned();
    let mut copy = status::jobs::without(&without_status(cib));
    for section in copy.child_or_new("configuration").children_mut() {
        match section.name() {
            "nodes" => section.children_mut().for_each(|node| {
                remove_pairs(node, |set, pair| {
                    set.name() != "utilization"
                        && (NODE_MODES.contains(&&*name(pair)) || is_agents(&name(pair)))
                });
            }),
            "crm_config" => remove_pairs(section, |set, pair| {
                set.id().is_some_and(|id| id == TOKEN_SET || AGENT_SETS.contains(&id))
                    || MAINTAINED.contains(&&*name(pair))
                    || AGENT_PREFIXES.iter().any(|prefix| name(pair).starts_with(prefix))
            }),
            "rsc_defaults" => remove_pairs(section, |_, pair| {
                pair.id() == Some(staying::PAIR) && pair.get("value") == Some("1")
            }),
            "resources" => section.children_mut().for_each(remove_last_test),
            "constraints" => section.retain_children(|it| !moves::is_temporary(it)),
            _ => {}
        }
    }
    copy
}

/// Whether a pair sets one of the [`SWITCHES`] to its default.
fn is_default(pair: &Element) -> bool {
    let value = pair.get("value").unwrap_or_default();
    match pair.get("name") {
        Some("target-role") => value.eq_ignore_ascii_case("Started"),
        Some("is-managed") => parse_bool(value) == Some(true),
        Some("maintenance" | "maintenance-mode") => parse_bool(value) == Some(false),
        _ => false,
    }
}

/// The switches that some pair below `owner` sets to another value than the default.
fn switched(owner: &Element) -> Vec<&'static str> {
    let is_set =
        |name: &&str| owner.descendants().any(|it| it.get("name") == Some(name) && !is_default(it));
    SWITCHES.into_iter().filter(is_set).collect()
}

/// Removes what a file may set, but an export should not: applied later, it would end a colleague's
/// maintenance, or restore an agent's old state.
pub(super) fn remove_leftovers(cib: &mut Element) {
    let all = cib.clone();
    let values = |names: &'static [&str]| -> BTreeSet<&str> {
        all.descendants().flat_map(|it| names.iter().filter_map(|name| it.get(name))).collect()
    };
    let (resources, shared) = (resource_ids(&all), values(&["id-ref"]));
    let read = values(&["attribute", "score-attribute", "node-attribute"]);
    let is_shared = |it: &Element| it.id().is_some_and(|id| shared.contains(id));
    // By convention, an agent's attribute begins with the id of its resource.
    let is_agents = |name: &str| {
        !read.contains(name)
            && name.match_indices('-').any(|(at, _)| resources.contains(&name[..at]))
    };
    let is_inherited =
        |it: &&Element| matches!(it.name(), "rsc_defaults" | "template") || is_shared(it);
    let inherited = Vec::from_iter(all.descendants().filter(is_inherited).flat_map(switched));
    // A default stays where it may override another value.
    let remove_defaults = |top: &mut Element| {
        let kept = [switched(top), inherited.clone()].concat();
        top.for_each_mut(&mut |owner| {
            if is_resource(owner.name()) || owner.name() == "crm_config" {
                remove_pairs(owner, |set, pair| {
                    let is_needed = is_shared(set)
                        || is_shared(pair)
                        || pair.get("name").is_some_and(|it| kept.contains(&it));
                    set.name() != "instance_attributes" && is_default(pair) && !is_needed
                });
            }
        });
    };
    for section in cib.child_or_new("configuration").children_mut() {
        match section.name() {
            "crm_config" => remove_defaults(section),
            "resources" => section.children_mut().for_each(remove_defaults),
            "nodes" => section.children_mut().for_each(|node| {
                remove_pairs(node, |set, pair| {
                    set.name() != "utilization" && pair.get("name").is_some_and(is_agents)
                });
            }),
            _ => {}
        }
    }
}

/// Removes from `base` what changes only if the file names it, and `loaded` lacks: the
/// [`SWITCHES`], and the attributes of nodes, since any agent may have written those.
pub(super) fn remove_unnamed(base: &mut Element, loaded: &Element) {
    let key = |it: &Element| (it.name().to_owned(), it.id().map(str::to_owned));
    let is_owner =
        |it: &Element| is_resource(it.name()) || matches!(it.name(), "node" | "crm_config");
    let owners: std::collections::BTreeMap<_, &Element> =
        loaded.descendants().filter(|it| is_owner(it)).map(|it| (key(it), it)).collect();
    base.for_each_mut(&mut |owner| {
        let Some(new) = is_owner(owner).then(|| owners.get(&key(owner))).flatten() else { return };
        let is_node = owner.name() == "node";
        remove_pairs(owner, |set, pair| {
            let Some(name) = pair.get("name") else { return false };
            let mut named = new.children_named(set.name()).flat_map(Element::children);
            (is_node || set.name() != "instance_attributes" && SWITCHES.contains(&name))
                && !named.any(|it| it.get("name") == Some(name))
        });
    });
}

/// Removes the temporary constraints and test results of the resources that `wanted` deletes.
pub(super) fn remove_those_of_deleted(now: &mut Element, base: &Element, wanted: &Element) {
    let (old, new) = (resource_ids(base), resource_ids(wanted));
    let is_deleted = |id: &str| old.contains(id) && !new.contains(id);
    let tops =
        now.at_mut(&["configuration", "resources"]).into_iter().flat_map(Element::children_mut);
    tops.filter(|it| it.id().is_some_and(is_deleted)).for_each(remove_last_test);
    if let Some(all) = now.at_mut(&["configuration", "constraints"]) {
        all.retain_children(|it| {
            !moves::is_temporary(it) || !it.get("rsc").is_some_and(is_deleted)
        });
    }
}

pub(super) fn remove_empty_sets(cib: &mut Element) {
    cib.for_each_mut(&mut |it| it.retain_children(|set| !is_set(set) || !set.is_leaf()));
}
