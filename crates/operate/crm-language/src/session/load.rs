//! Loads many definitions at once, from a file or an editor.
//!
//! Their order does not matter: the resource tree is flattened, each resource is replaced
//! individually, and the containers are filled last. An object whose definition is equivalent to
//! the existing one keeps its exact XML.

use std::collections::{BTreeMap, BTreeSet};

use xml::{Element, Node};

use super::flat::FlatResources;
use super::index::Index;
use super::{EditError, Session, is_topology, keyword_of, section_of};
use crate::equivalence::{is_equivalent, keep_ids, placeholder, placeholder_id, with_placeholders};
use crate::grammar::{DefaultsKind, Definition};
use crate::ids;
use crate::show::is_resource;
use crate::text;

/// The part of the configuration that the loaded definitions replace.
#[derive(Debug, Clone, Copy)]
pub enum Scope<'a> {
    /// Only the objects that are defined. Options are merged into their sets.
    Update,
    /// These objects. Any of them that is not defined is deleted.
    Objects(&'a [String]),
    /// The whole configuration. Nodes can be changed but are never removed.
    All,
}

impl Scope<'_> {
    /// Whether the scope includes the fencing topology.
    fn has_topology(self) -> bool {
        match self {
            Scope::Update => false,
            Scope::Objects(ids) => ids.iter().any(|id| is_topology(id)),
            Scope::All => true,
        }
    }

    /// Whether an option set is replaced rather than merged.
    fn replaces(self, set: &str, kind: DefaultsKind) -> bool {
        match self {
            Scope::Update => false,
            Scope::Objects(ids) => ids.iter().any(|id| id == set || id == kind.keyword()),
            Scope::All => true,
        }
    }
}

/// A resource definition with placeholders for its members.
struct Resource {
    element: Element,
    /// Whether it was nested in the raw XML of a container.
    is_nested: bool,
}

/// The definitions to load, grouped by how they are applied.
#[derive(Default)]
struct ByKind {
    resources: Vec<Resource>,
    /// Objects other than resources and templates, such as nodes and constraints.
    others: Vec<Element>,
    sets: Vec<(DefaultsKind, Element)>,
    topology: Option<Definition>,
    /// The operations of `monitor` definitions, each with its resource id.
    operations: Vec<(String, Element)>,
}

impl Session {
    /// Applies all definitions, or none if any fails: for example, if an id is used twice, or a
    /// member is missing or in two containers.
    pub fn load(
        &mut self,
        scope: Scope<'_>,
        mut definitions: Vec<Definition>,
    ) -> Result<(), EditError> {
        for definition in &mut definitions {
            self.unmask(definition)?;
        }
        let mut copy = self.clone();
        let mut sorted = group_by_kind(definitions);
        if copy.has_schema_4() {
            sorted.sets.iter_mut().for_each(|(_, set)| remove_repeated_id(set));
            sorted.resources.iter_mut().for_each(|it| convert_master(&mut it.element));
        }
        let defined: BTreeSet<String> = sorted
            .resources
            .iter()
            .map(|resource| &resource.element)
            .chain(&sorted.others)
            .filter_map(|element| match element.name() {
                "node" => element.get("uname"),
                _ => element.id(),
            })
            .map(str::to_owned)
            .collect();
        let gone: Vec<String> = match scope {
            Scope::Update => Vec::new(),
            Scope::Objects(ids) => ids.to_vec(),
            Scope::All => copy.object_ids(),
        };
        let gone: Vec<String> = gone
            .into_iter()
            .filter(|id| !defined.contains(id))
            .filter(|id| copy.object(id).is_some_and(|object| is_deletable(object.name())))
            .collect();
        // Delete containers first, to release their members. Delete primitives last, so that a
        // container that is about to get new members does not become empty.
        let is_leaf = |object: &Element| matches!(object.name(), "primitive" | "template");
        let (last, mut first): (Vec<String>, Vec<String>) =
            gone.into_iter().partition(|id| copy.object(id).is_some_and(is_leaf));
        first.sort_by_key(|id| copy.resource(id).is_some());
        for id in &first {
            copy.delete_one(id)?;
        }
        copy.load_resources(sorted.resources, &defined)?;
        let mut index = Index::of(&copy.cib);
        let mut seen: BTreeMap<Option<String>, Element> = BTreeMap::new();
        for element in sorted.others {
            let id = element.get("uname").or(element.id()).map(str::to_owned);
            if let Some(duplicate) = seen.insert(id, element.clone()) {
                return Err(id_in_use_error(&element, duplicate.name()));
            }
            copy.load_object(element, &mut index)?;
        }
        copy.load_sets(scope, sorted.sets)?;
        // Do this after the nodes: levels without a target also apply to newly defined nodes.
        let topology = match sorted.topology {
            Some(Definition::Object { element, .. }) => Some(element),
            Some(definition) => copy.topology_of(definition),
            None => scope.has_topology().then(|| Element::new("fencing-topology")),
        };
        if let Some(topology) = topology {
            copy.put_topology(topology)?;
        }
        for id in &last {
            copy.delete_one(id)?;
        }
        for (resource, op) in sorted.operations {
            copy.add_operation(&resource, op)?;
        }
        copy.resolve_all_shared();
        copy.drop_empty_sections()?;
        *self = copy;
        Ok(())
    }

    fn load_resources(
        &mut self,
        resources: Vec<Resource>,
        defined: &BTreeSet<String>,
    ) -> Result<(), EditError> {
        if resources.is_empty() {
            return Ok(());
        }
        let mut parts = FlatResources::of(self.section_mut("resources")?);
        let mut index = Index::of(&self.cib);
        let old: BTreeSet<String> = parts.by_id.keys().cloned().collect();
        let mut containers: Vec<String> = Vec::new();
        let mut in_text: Vec<String> = Vec::new();
        for resource in deduplicate(resources, &parts)? {
            let id = resource.element.id().unwrap_or("").to_owned();
            let mut element = resource.element;
            if !old.contains(&id)
                && let Some(other) = index.object(&id)
            {
                return Err(id_in_use_error(&element, other.name()));
            }
            if element.children().any(|child| placeholder_id(child).is_some()) {
                containers.push(id.clone());
            }
            in_text.push(id.clone());
            let outer = parts.comments_before(&id);
            if let Some(old) = parts.by_id.get(&id) {
                let mut shown = old.clone();
                text::prepend(&mut shown, &outer);
                if is_equivalent(&shown, &element) {
                    continue;
                }
                drop_comments(&mut element, &outer);
                keep_ids(old, &mut element);
                index.release_ids(old);
            }
            ids::fill(&mut element, &mut index.ids);
            parts.by_id.insert(id, element);
        }
        parts.assign_parents(&in_text, &containers)?;
        let moved = parts.members_of(containers.iter().filter(|id| !old.contains(*id)));
        *self.section_mut("resources")? = parts.assemble()?;
        // Redirect constraints to new containers, except constraints that are being loaded. Repeat,
        // because containers can be nested.
        while moved.iter().any(|(member, container)| {
            self.redirect_constraints(member, std::slice::from_ref(container), defined)
        }) {}
        Ok(())
    }

    /// Replaces or appends an object other than a resource.
    pub(super) fn load_object(
        &mut self,
        mut element: Element,
        index: &mut Index,
    ) -> Result<(), EditError> {
        let mut id = element.id().unwrap_or("").to_owned();
        if let Some(uname) = element.get("uname").map(str::to_owned)
            && let Some(old) = self.node(&uname)
        {
            // Nodes are matched by name. Keep the existing id unless one was given.
            let old = old.id().unwrap_or("").to_owned();
            if id == uname {
                element.set("id", &old);
            }
            id = old;
        }
        let section = section_of(element.name()).unwrap_or("constraints");
        let is_node = element.name() == "node";
        let other = index.object(&id).filter(|_| !is_node);
        if let Some(other) = other
            && section_of(other.name()) != Some(section)
        {
            return Err(id_in_use_error(&element, other.name()));
        }
        let parent = self.section_mut(section)?;
        let at = if is_node { position(parent, &id) } else { index.position_of(parent, &id) };
        let Some((at, old)) = at.and_then(|at| Some((at, element_at(parent, at)?))) else {
            ids::fill(&mut element, &mut index.ids);
            index.add(&element, parent.nodes().len());
            parent.push(element);
            return Ok(());
        };
        let outer = outer_comments(parent, at);
        let mut shown = old.clone();
        text::prepend(&mut shown, &outer);
        if is_equivalent(&shown, &element) {
            return Ok(());
        }
        drop_comments(&mut element, &outer);
        keep_ids(&old, &mut element);
        index.release_ids(&old);
        ids::fill(&mut element, &mut index.ids);
        index.add(&element, at);
        if let Some(node) = parent.nodes_mut().get_mut(at) {
            *node = Node::Element(element.into());
        }
        Ok(())
    }

    /// Loads cluster properties and resource and operation defaults. Deletes the sets in `scope`
    /// that are not defined.
    fn load_sets(
        &mut self,
        scope: Scope<'_>,
        mut sets: Vec<(DefaultsKind, Element)>,
    ) -> Result<(), EditError> {
        let options = sets.iter_mut().filter(|it| it.0 == DefaultsKind::Property);
        let converted =
            Vec::from_iter(options.filter_map(|it| self.convert_default_stickiness(&mut it.1)));
        // Merged without being loaded, the set would count as one that the text lacks.
        sets.splice(0..0, converted.into_iter().map(|it| (DefaultsKind::Resources, it)));
        let mut done: BTreeSet<String> = BTreeSet::new();
        for (kind, mut set) in sets {
            let mut id = set.id().unwrap_or(kind.default_id()).to_owned();
            let mut kind = kind;
            // Raw XML does not distinguish resource and operation defaults; use the existing set's
            // section.
            let operations = DefaultsKind::Operations;
            if kind == DefaultsKind::Resources
                && self.set(kind, &id).is_none()
                && self.set(operations, &id).is_some()
            {
                kind = operations;
            }
            let replaces = scope.replaces(&id, kind) && !done.contains(&id);
            if let Some(old) = self.set(kind, &id).cloned().filter(|_| replaces) {
                let parent = self.section_mut(kind.section())?;
                let at = position(parent, &id).unwrap_or(0);
                let outer = outer_comments(parent, at);
                let mut shown = old.clone();
                text::prepend(&mut shown, &outer);
                if is_equivalent(&shown, &set) {
                    done.insert(id);
                    continue;
                }
                drop_comments(&mut set, &outer);
                keep_ids(&old, &mut set);
                let mut empty = Element::new(kind.set_name()).with("id", &id);
                for (name, value) in set.attrs() {
                    empty.set(name, value);
                }
                if let Some(node) = parent.nodes_mut().get_mut(at) {
                    *node = Node::Element(empty.into());
                }
            }
            if kind == DefaultsKind::Property {
                set.set("id", &id);
            }
            id = set.id().unwrap_or(&id).to_owned();
            done.insert(id);
            self.merge_defaults(kind, set)?;
        }
        for kind in [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations] {
            let is_gone = |set: &Element| {
                let id = set.id().unwrap_or("");
                !set.is_leaf() && scope.replaces(id, kind) && !done.contains(id)
            };
            if self.cib.at(&["configuration", kind.section()]).is_some() {
                self.section_mut(kind.section())?.retain_children(|set| !is_gone(set));
            }
        }
        Ok(())
    }

    fn set(&self, kind: DefaultsKind, id: &str) -> Option<&Element> {
        self.configuration()?.child(kind.section())?.child_with_id(kind.set_name(), id)
    }
}

/// Schema 4.0 has only promotable clones.
pub(super) fn convert_master(resource: &mut Element) {
    if resource.name() != "master" {
        return;
    }
    resource.rename("clone");
    if resource
        .child("meta_attributes")
        .is_none_or(|it| it.has("id-ref") || it.child("rule").is_some())
    {
        resource.nodes_mut().insert(0, Node::Element(Element::new("meta_attributes").into()));
    }
    let meta = resource.child_or_new("meta_attributes");
    for pair in meta.children_mut() {
        match pair.get("name") {
            Some("master-max") => pair.set("name", "promoted-max"),
            Some("master-node-max") => pair.set("name", "promoted-node-max"),
            _ => {}
        }
    }
    meta.retain_children(|it| it.get("name") != Some("promotable"));
    meta.push(Element::new("nvpair").with("name", "promotable").with("value", "true"));
}

/// crmsh stores an id that lacks its colon as a name without a value, which schema 4.0 forbids.
fn remove_repeated_id(set: &mut Element) {
    let Some(id) = set.id().map(str::to_owned) else { return };
    set.retain_children(|pair| pair.get("name") != Some(&id) || pair.has("value"));
}

fn group_by_kind(definitions: Vec<Definition>) -> ByKind {
    let mut sorted = ByKind::default();
    for definition in definitions {
        match definition {
            Definition::Object { element, members } if is_resource_or_template(element.name()) => {
                flatten(&element, &members, false, &mut sorted.resources);
            }
            Definition::Fencing { .. } => sorted.topology = Some(definition),
            Definition::Object { ref element, .. } if element.name() == "fencing-topology" => {
                sorted.topology = Some(definition);
            }
            Definition::Object { element, .. } => sorted.others.push(element),
            Definition::Defaults { kind, set } => sorted.sets.push((kind, set)),
            Definition::Monitor { resource, op } => sorted.operations.push((resource, op)),
        }
    }
    sorted
}

/// The error for an `element` whose id is already used by an element named `other`.
fn id_in_use_error(element: &Element, other: &str) -> EditError {
    EditError::Exists {
        kind: keyword_of(element.name()).to_owned(),
        id: element.id().unwrap_or("").to_owned(),
        existing: keyword_of(other).to_owned(),
    }
}

fn is_resource_or_template(name: &str) -> bool {
    is_resource(name) || name == "template"
}

/// Whether a load deletes an object with this element name if it is in scope but not defined. Nodes
/// are never deleted. Option sets and fencing levels are handled separately.
fn is_deletable(name: &str) -> bool {
    !matches!(name, "node" | "cluster_property_set" | "meta_attributes" | "fencing-level")
}

fn position(parent: &Element, id: &str) -> Option<usize> {
    let has_id = |node: &Node| matches!(node, Node::Element(child) if child.id() == Some(id));
    parent.nodes().iter().position(has_id)
}

fn element_at(parent: &Element, at: usize) -> Option<Element> {
    match parent.nodes().get(at)? {
        Node::Element(child) => Some(Element::clone(child)),
        _ => None,
    }
}

/// The comments that precede an object in its section.
pub fn outer_comments(section: &Element, at: usize) -> Vec<String> {
    let from = (0..at).rfind(|at| section.child_at(*at).is_some()).map_or(0, |p| p + 1);
    text::lines_of((from..at).filter_map(|at| section.nodes().get(at)))
}

/// Removes from a definition the comments in `outer`, which the section already stores before the
/// object.
fn drop_comments(element: &mut Element, outer: &[String]) {
    for line in outer {
        let at = element.nodes().iter().position(|node| {
            matches!(node, Node::Comment(_))
                && text::lines_of(std::slice::from_ref(node)).contains(line)
        });
        if let Some(at) = at {
            element.nodes_mut().remove(at);
        }
    }
}

/// Appends a definition to `all`, followed by any resources nested in its XML.
fn flatten(element: &Element, members: &[String], is_nested: bool, all: &mut Vec<Resource>) {
    let mut own = with_placeholders(element);
    members.iter().for_each(|member| own.push(placeholder(member)));
    all.push(Resource { element: own, is_nested });
    for member in element.children().filter(|child| is_resource(child.name())) {
        flatten(member, &[], true, all);
    }
}

/// Removes duplicates. If `show` prints a container as XML, its members appear both there and on
/// their own lines. The copy that was edited wins.
fn deduplicate(
    resources: Vec<Resource>,
    parts: &FlatResources,
) -> Result<Vec<Resource>, EditError> {
    let mut kept: Vec<Resource> = Vec::new();
    let mut positions: BTreeMap<Option<String>, usize> = BTreeMap::new();
    for resource in resources {
        let id = resource.element.id().map(str::to_owned);
        let place = *positions.entry(id.clone()).or_insert(kept.len());
        let Some(duplicate) = kept.get_mut(place) else {
            kept.push(resource);
            continue;
        };
        if !duplicate.is_nested && !resource.is_nested {
            return Err(id_in_use_error(&resource.element, duplicate.element.name()));
        }
        // Prefer the XML, which is exact; the crm syntax omits details such as ids.
        let (xml, line) =
            if resource.is_nested { (&resource, &*duplicate) } else { (&*duplicate, &resource) };
        if is_equivalent(&xml.element, &line.element) {
            if resource.is_nested {
                duplicate.element = resource.element;
            }
            continue;
        }
        let is_old = |resource: &Resource| {
            let old = id.as_deref().and_then(|id| parts.by_id.get(id));
            old.is_some_and(|old| is_equivalent(old, &resource.element))
        };
        if is_old(duplicate) || (duplicate.is_nested && !is_old(&resource)) {
            *duplicate =
                Resource { is_nested: duplicate.is_nested && resource.is_nested, ..resource };
        }
    }
    Ok(kept)
}
