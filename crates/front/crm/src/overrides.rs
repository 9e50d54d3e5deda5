//! Offers to remove the attributes that override or contradict a new setting, such as a member's
//! own `target-role` when its group is stopped. `-F` accepts every offer.
//! Source: `spec/crmsh-more.md` §3.5.

use crm_language::session::Session;
use crm_language::show::is_resource;
use xml::Element;

use crate::options::Options;
use crate::{console, live, preferences};

const MAINTENANCE: &str = "maintenance";
const IS_MANAGED: &str = "is-managed";

/// An attribute of a resource or node.
#[derive(Debug)]
pub(crate) struct Override {
    /// The name of the owner's element.
    kind: String,
    id: String,
    name: String,
}

/// Where an element keeps the attributes that this module removes.
fn set_name(owner: &Element) -> &'static str {
    if owner.name() == "node" { "instance_attributes" } else { "meta_attributes" }
}

fn value_of<'a>(owner: &'a Element, name: &str) -> Option<&'a str> {
    let mut pairs = owner.children_named(set_name(owner)).flat_map(Element::children);
    pairs.find(|pair| pair.get("name") == Some(name))?.get("value")
}

fn override_of(owner: &Element, name: &str) -> Option<Override> {
    value_of(owner, name)?;
    Some(Override { kind: owner.name().into(), id: owner.id()?.into(), name: name.into() })
}

/// A script without `-F` removes nothing.
fn offer(owner: &Element, name: &str, options: Options) -> Option<Override> {
    let found = override_of(owner, name)?;
    let (id, value) = (owner.get("uname").unwrap_or(&found.id), value_of(owner, name)?);
    if options.force {
        console::info(&format!("removing {name}={value} from {id}"));
        return Some(found);
    }
    let question = format!("{id} has its own {name}={value}. Remove it");
    (live::is_attended() && console::confirm(&question, false)).then_some(found)
}

fn resources(below: &Element) -> impl Iterator<Item = &Element> {
    below.descendants().filter(|it| is_resource(it.name()))
}

/// What to remove when a resource gets a meta-attribute.
pub(crate) fn of_meta(
    session: &Session,
    id: &str,
    (name, value): (&str, &str),
    options: Options,
) -> Vec<Override> {
    // The attribute of a cloned resource is set on its clone, and always removed from the child.
    let is_clone = |it: &&Element| matches!(it.name(), "clone" | "master");
    let Some(top) = session.parent_of(id).filter(is_clone).or_else(|| session.resource(id)) else {
        return Vec::new();
    };
    let members = resources(top).skip(1 + usize::from(is_clone(&top)));
    let mut found: Vec<Override> = match preferences::value("core.manage_children").as_deref() {
        Some("never") => Vec::new(),
        Some("always") => members.filter_map(|it| override_of(it, name)).collect(),
        // A member that already has the value is not worth a question.
        _ => members
            .filter(|it| options.force || value_of(it, name) != Some(value))
            .filter_map(|it| offer(it, name, options))
            .collect(),
    };
    let opposite = match name {
        MAINTENANCE => IS_MANAGED,
        IS_MANAGED => MAINTENANCE,
        _ => return found,
    };
    found.extend(resources(top).filter_map(|it| offer(it, opposite, options)));
    found
}

/// What to remove when the cluster or a node enters maintenance. `is_affected` selects resources.
fn of_resources(
    cib: &Element,
    options: Options,
    is_affected: &dyn Fn(&str) -> bool,
) -> Vec<Override> {
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(resources);
    let names = |it| [MAINTENANCE, IS_MANAGED].map(|name| (it, name));
    let set = all.flat_map(names).filter(|(it, name)| value_of(it, name).is_some());
    let affected = set.filter(|(it, _)| it.id().is_some_and(is_affected));
    affected.filter_map(|(it, name)| offer(it, name, options)).collect()
}

/// A resource that runs on another node keeps its attributes: the cluster would manage it at once.
pub(crate) fn of_node_maintenance(
    cluster: &admin::cluster::Cluster,
    node: &str,
    options: Options,
) -> Vec<Override> {
    let is_here =
        |id: &str| cluster.running_on(id).is_ok_and(|all| all.iter().all(|it| it.node == node));
    of_resources(&cluster.view.cib, options, &is_here)
}

pub(crate) fn of_cluster_maintenance(cib: &Element, options: Options) -> Vec<Override> {
    let mut found = of_resources(cib, options, &|_| true);
    let nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    found.extend(nodes.filter_map(|node| offer(node, MAINTENANCE, options)));
    found
}

pub(crate) fn remove(session: &mut Session, overrides: &[Override]) {
    if overrides.is_empty() {
        return;
    }
    let Some(configuration) = session.cib_mut().child_mut("configuration") else { return };
    configuration.for_each_mut(&mut |owner| {
        for it in overrides {
            if owner.name() == it.kind && owner.id() == Some(&it.id) {
                // An empty set stays, because another object may refer to it.
                let name = set_name(owner);
                for set in owner.children_mut().filter(|set| set.name() == name) {
                    set.retain_children(|pair| pair.get("name") != Some(&it.name));
                }
            }
        }
    });
}
