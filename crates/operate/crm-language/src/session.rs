//! An editing session: holds the original and the edited CIB, and changes objects without leaving
//! dangling references (`spec/crmsh.md` §5.1, §7).
//!
//! An *object* is an element with its own definition in the crm language, such as a node, resource
//! or constraint. A *container* is a group, clone or bundle; its *members* are the resources in it.

mod flat;
mod index;
mod load;
mod redirect;
mod shared;

use std::collections::BTreeSet;

use cib::merge::Conflict;
use xml::Element;

use crate::Note;
use crate::equivalence::{is_equivalent, keep_ids};
use crate::grammar::{DefaultsKind, Definition, FencingLevel};
use crate::ids;
use crate::secrets;
use crate::show;
use crate::text;
pub use index::REFERENCES;
use index::{Document, Index};
pub use load::Scope;
pub use load::outer_comments;
pub use shared::dangling;

/// Why an edit was rejected. The session is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    #[error("Cannot create {kind} with ID '{id}': Found existing {existing} with same ID.")]
    Exists {
        kind: String,
        id: String,
        /// The kind of the object that already has the id.
        existing: String,
    },
    #[error("object {0} does not exist")]
    NoSuchObject(String),
    #[error("{container} refers to missing object {member}")]
    MissingMember { container: String, member: String },
    /// A resource can be in one container only.
    #[error("Cannot create {kind}:{id}: Child {member_kind}:{member} already in {parent}")]
    MemberInUse {
        kind: String,
        id: String,
        member_kind: String,
        member: String,
        /// `kind:id` of the container it is in.
        parent: String,
    },
    /// A container lists the same member twice.
    #[error("{member} is in {container} twice; list it only once")]
    DuplicateMember { container: String, member: String },
    /// Containers contain each other.
    #[error("{0} cannot contain itself, directly or indirectly")]
    Cycle(String),
    /// A value is masked, but the object has no existing value to restore.
    #[error(
        "{id}: the value of {name} is `******`, the mask that `show` prints for secrets; enter \
         the real value"
    )]
    Masked { id: String, name: String },
    #[error("{id} has several values of {name}, so ****** is ambiguous: enter the real value")]
    AmbiguousMask { id: String, name: String },
    #[error(
        "{id}: the value of {name} has changed, but still contains ******: enter the real secret"
    )]
    ChangedAroundMask { id: String, name: String },
    #[error(
        "the CIB has no configuration section; use a complete CIB file, or an ACL role that may \
         read the configuration"
    )]
    NoConfiguration,
}

/// The section of the configuration that an element of this name belongs to.
pub fn section_of(name: &str) -> Option<&'static str> {
    Some(match name {
        "node" => "nodes",
        "primitive" | "group" | "clone" | "master" | "bundle" | "template" => "resources",
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => "constraints",
        "cluster_property_set" => "crm_config",
        "tag" => "tags",
        "alert" => "alerts",
        "acl_role" | "acl_target" | "acl_group" | "acl_user" => "acls",
        "fencing-level" => "fencing-topology",
        _ => return None,
    })
}

/// The crm keyword for an element name, such as `location` for `rsc_location`.
pub fn keyword_of(name: &str) -> &str {
    match name {
        "template" => "rsc_template",
        "master" => "ms",
        "rsc_location" => "location",
        "rsc_colocation" => "colocation",
        "rsc_order" => "order",
        "acl_role" => "role",
        "cluster_property_set" => "property",
        other => other,
    }
}

/// The configuration being edited.
#[derive(Debug, Clone)]
pub struct Session {
    original: Element,
    cib: Document,
    /// The edited document as it was when a commit was last rejected.
    rejected: Option<Element>,
    notes: Vec<Note>,
}

impl Session {
    /// Starts editing the given `cib` element.
    pub fn new(cib: Element) -> Session {
        let original = cib.clone();
        Session { original, cib: Document::new(cib), rejected: None, notes: Vec::new() }
    }

    /// The edited document.
    pub fn cib(&self) -> &Element {
        &self.cib
    }

    /// The edited document. The caller must keep ids and references consistent.
    pub fn cib_mut(&mut self) -> &mut Element {
        &mut self.cib
    }

    /// The document as it was read.
    pub fn original(&self) -> &Element {
        &self.original
    }

    pub fn is_changed(&self) -> bool {
        self.original != *self.cib
    }

    /// Records that a commit of the current document was rejected.
    pub fn mark_rejected(&mut self) {
        self.rejected = Some(Element::clone(&self.cib));
    }

    /// Whether the document is unchanged since a commit was rejected.
    pub fn is_rejected(&self) -> bool {
        self.rejected.as_ref() == Some(&*self.cib)
    }

    /// Returns the messages added since the last call.
    pub fn take_notes(&mut self) -> Vec<Note> {
        std::mem::take(&mut self.notes)
    }

    pub fn configuration(&self) -> Option<&Element> {
        self.cib.child("configuration")
    }

    pub fn node_names(&self) -> Vec<&str> {
        self.cib
            .at(&["configuration", "nodes"])
            .into_iter()
            .flat_map(|nodes| nodes.children_named("node"))
            .filter_map(|node| node.get("uname"))
            .collect()
    }

    /// Finds an object by id, or a node by name. If a remote node and its connection resource share
    /// the name, returns the resource.
    pub fn object(&self, id: &str) -> Option<&Element> {
        let configuration = self.configuration()?;
        let found = configuration.descendants().find(|element| {
            element.name() != "node"
                && element.id() == Some(id)
                && section_of(element.name()).is_some()
        });
        let defaults = || {
            let sections = ["rsc_defaults", "op_defaults"].into_iter();
            let mut sets =
                sections.filter_map(|name| configuration.child(name)).flat_map(Element::children);
            sets.find(|set| set.id() == Some(id))
        };
        found.or_else(defaults).or_else(|| self.node(id))
    }

    /// Whether `word` names an object or a non-empty section.
    pub fn has(&self, word: &str) -> bool {
        self.object(word).is_some() || self.has_section(word)
    }

    /// Whether `word` is the keyword of a non-empty section.
    pub fn has_section(&self, word: &str) -> bool {
        let Some(configuration) = self.configuration() else { return false };
        let kinds = [DefaultsKind::Property, DefaultsKind::Resources, DefaultsKind::Operations];
        let section = match kinds.into_iter().find(|kind| kind.keyword() == word) {
            Some(kind) => configuration.child(kind.section()),
            None if is_topology(word) => {
                return configuration.child("fencing-topology").is_some_and(|all| !all.is_leaf());
            }
            None => None,
        };
        section.into_iter().flat_map(Element::children).any(|set| !set.is_leaf())
    }

    /// The node with that name or id.
    pub fn node(&self, name: &str) -> Option<&Element> {
        let mut nodes = self.cib.at(&["configuration", "nodes"])?.children_named("node");
        nodes.find(|node| node.id() == Some(name) || node.get("uname") == Some(name))
    }

    /// Ids of all objects, for completion.
    pub fn object_ids(&self) -> Vec<String> {
        let all = self.configuration().into_iter().flat_map(Element::descendants);
        all.filter(|element| section_of(element.name()).is_some())
            .filter_map(
                |element| {
                    if element.name() == "node" { element.get("uname") } else { element.id() }
                },
            )
            .map(str::to_owned)
            .collect()
    }

    /// Finds a resource by id, including nested ones.
    pub fn resource(&self, id: &str) -> Option<&Element> {
        self.cib
            .at(&["configuration", "resources"])?
            .descendants()
            .find(|element| show::is_resource(element.name()) && element.id() == Some(id))
    }

    /// The container a resource is in.
    pub fn parent_of(&self, id: &str) -> Option<&Element> {
        let resources = self.cib.at(&["configuration", "resources"])?;
        resources.descendants().skip(1).find(|element| {
            element.children().any(|c| show::is_resource(c.name()) && c.id() == Some(id))
        })
    }

    fn section_mut(&mut self, name: &str) -> Result<&mut Element, EditError> {
        let configuration =
            self.cib.child_mut("configuration").ok_or(EditError::NoConfiguration)?;
        Ok(configuration.child_or_new(name))
    }

    /// Whether a definition refers to a resource that is not defined yet.
    pub fn has_forward_reference(&mut self, definition: &Definition) -> bool {
        let index = self.cib.take_index();
        let is_present =
            |id: &String| index.object(id).is_some_and(|object| show::is_resource(object.name()));
        let has_forward_reference = match definition {
            Definition::Object { members, .. } => !members.iter().all(is_present),
            Definition::Monitor { resource, .. } => !is_present(resource),
            Definition::Defaults { .. } | Definition::Fencing { .. } => false,
        };
        self.cib.restore_index(index);
        has_forward_reference
    }

    /// Applies one definition. Fails if the id of a new object is in use; a node or an option set
    /// is merged with the existing one instead.
    pub fn define(&mut self, mut definition: Definition) -> Result<(), EditError> {
        self.unmask(&mut definition)?;
        self.resolve_shared(&mut definition);
        match definition {
            Definition::Object { element, members } => self.create(element, &members),
            Definition::Defaults { kind, set } => self.merge_defaults(kind, set),
            Definition::Fencing { levels, comments } => {
                let topology = self.topology(&levels, &comments);
                self.put_topology(topology)
            }
            Definition::Monitor { resource, op } => self.add_operation(&resource, op),
        }
    }

    fn has_schema_4(&self) -> bool {
        self.cib.get("validate-with").and_then(cib::schema::version_of) >= Some(400)
    }

    fn create(&mut self, mut element: Element, members: &[String]) -> Result<(), EditError> {
        if self.has_schema_4() {
            load::convert_master(&mut element);
        }
        if element.name() == "fencing-topology" {
            return self.put_topology(element);
        }
        let mut index = self.cib.take_index();
        let done = match element.name() {
            "node" => self.load_object(self.with_old_attributes(element), &mut index),
            _ => self.create_indexed(element, members, &mut index),
        };
        self.cib.restore_index(index);
        done
    }

    /// Merges a node definition with the existing node, because other tools also set its
    /// attributes.
    fn with_old_attributes(&self, mut typed: Element) -> Element {
        let Some(old) = typed.get("uname").and_then(|name| self.node(name)) else { return typed };
        let lines = text::comments_in(&typed);
        let mut node = old.clone();
        for (name, value) in typed.attrs() {
            node.set(name, value);
        }
        let old_comments = text::comments_in(&node);
        let new: Vec<String> =
            lines.into_iter().filter(|line| !old_comments.contains(line)).collect();
        text::prepend(&mut node, &new);
        for set in typed.children_mut() {
            match node.child_mut(set.name()) {
                Some(old) => set.children_named("nvpair").for_each(|pair| set_pair(old, pair)),
                None => node.push(set.clone()),
            }
        }
        node
    }

    fn create_indexed(
        &mut self,
        mut element: Element,
        members: &[String],
        index: &mut Index,
    ) -> Result<(), EditError> {
        let id = element.id().unwrap_or("").to_owned();
        let kind = keyword_of(element.name()).to_owned();
        // The index excludes nodes, because a remote node shares its name with its resource.
        if let Some(existing) = index.object(&id).map(index::Object::name) {
            let existing = keyword_of(existing).to_owned();
            return Err(EditError::Exists { kind, id, existing });
        }
        for member in members {
            let Some(found) = index.object(member).filter(|found| show::is_resource(found.name()))
            else {
                return Err(EditError::MissingMember { container: id, member: member.clone() });
            };
            if !found.is_top()
                && let Some(parent) = self.parent_of(member)
            {
                return Err(EditError::MemberInUse {
                    kind,
                    id,
                    member_kind: keyword_of(found.name()).to_owned(),
                    member: member.clone(),
                    parent: format!("{}:{}", keyword_of(parent.name()), parent.id().unwrap_or("")),
                });
            }
        }
        ids::fill(&mut element, &mut index.ids);
        for member in members {
            if let Some(resource) = self.take_top_resource(member, index) {
                element.push(resource);
                if index.is_constrained(member) {
                    let container = [id.clone()];
                    self.redirect_constraints(member, &container, &BTreeSet::new());
                }
                index.record_move(member, &id);
            }
        }
        let section = self.section_mut(section_of(element.name()).unwrap_or("resources"))?;
        index.add(&element, section.nodes().len());
        section.push(element);
        Ok(())
    }

    fn take_top_resource(&mut self, id: &str, index: &Index) -> Option<Element> {
        let resources = self.cib.at_mut(&["configuration", "resources"])?;
        let at = index.position_of(resources, id)?;
        match resources.nodes_mut().remove(at) {
            xml::Node::Element(taken) => Some(std::sync::Arc::unwrap_or_clone(taken)),
            // The index only returns positions of elements.
            _ => None,
        }
    }

    /// Redirects constraints from a resource to its new container, or from a deleted container to
    /// its members. Skips the constraints in `defined`. Returns whether any changed.
    fn redirect_constraints(
        &mut self,
        from: &str,
        to: &[String],
        defined: &BTreeSet<String>,
    ) -> bool {
        let Some(constraints) = self.cib.at_mut(&["configuration", "constraints"]) else {
            return false;
        };
        let notes = redirect::redirect(constraints, from, to, defined);
        let any = !notes.is_empty();
        self.notes.extend(notes.into_iter().map(Note::Info));
        any
    }

    fn merge_defaults(&mut self, kind: DefaultsKind, mut set: Element) -> Result<(), EditError> {
        if kind == DefaultsKind::Property {
            if let Some(defaults) = self.convert_default_stickiness(&mut set) {
                self.merge_defaults(DefaultsKind::Resources, defaults)?;
            }
            if set.is_leaf() {
                return Ok(());
            }
        }
        let id = set.id().unwrap_or(kind.default_id()).to_owned();
        let mut taken = ids::taken(&self.cib);
        let section = self.section_mut(kind.section())?;
        match section.child_with_id_mut(kind.set_name(), &id) {
            None => {
                ids::fill(&mut set, &mut taken);
                section.push(set);
            }
            Some(existing) => {
                let old_comments = text::comments_in(existing);
                let new: Vec<String> = text::comments_in(&set)
                    .into_iter()
                    .filter(|line| !old_comments.contains(line))
                    .collect();
                text::prepend(existing, &new);
                for (name, value) in set.attrs() {
                    existing.set(name, value);
                }
                let rules: Vec<Element> = set.children_named("rule").cloned().collect();
                if !rules.is_empty() {
                    existing.retain_children(|child| child.name() != "rule");
                    let nodes = existing.nodes_mut();
                    for (at, rule) in rules.into_iter().enumerate() {
                        nodes.insert(at, xml::Node::Element(rule.into()));
                    }
                }
                for pair in set.children_named("nvpair") {
                    set_pair(existing, pair);
                }
                ids::fill(existing, &mut taken);
            }
        }
        Ok(())
    }

    /// `default-resource-stickiness` was a cluster option until schema 1.x; today it is the
    /// resource default `resource-stickiness`, and the old spelling would be refused. Returns the
    /// new set.
    fn convert_default_stickiness(&mut self, set: &mut Element) -> Option<Element> {
        const OLD: &str = "default-resource-stickiness";
        let value = set
            .children_named("nvpair")
            .find(|pair| pair.get("name") == Some(OLD))
            .map(|pair| pair.get("value").unwrap_or("").to_owned())?;
        set.retain_children(|pair| pair.get("name") != Some(OLD));
        self.notes.push(Note::Warning(format!(
            "property {OLD} is deprecated, please use 'rsc_defaults resource-stickiness={value}'"
        )));
        self.notes.push(Note::Info(format!(
            "\"{OLD}={value}\" is accepted as \"rsc_defaults resource-stickiness={value}\""
        )));
        let pair = Element::new("nvpair").with("name", "resource-stickiness").with("value", value);
        let kind = DefaultsKind::Resources;
        Some(Element::new(kind.set_name()).with("id", kind.default_id()).with_child(pair))
    }

    /// Builds a topology without ids. Levels without a target apply to all nodes.
    fn topology(&self, levels: &[FencingLevel], comments: &[String]) -> Element {
        let mut topology = Element::new("fencing-topology");
        let add = |topology: &mut Element, level: &FencingLevel, target: &[(String, String)]| {
            let mut element = Element::new("fencing-level");
            for (name, value) in target {
                element.set(name, value.as_str());
            }
            element.set("index", level.index.to_string());
            element.set("devices", level.devices.as_str());
            topology.push(element);
        };
        if levels.iter().all(|level| level.target.is_empty()) {
            for node in self.node_names() {
                for level in levels {
                    add(&mut topology, level, &[("target".into(), node.to_owned())]);
                }
            }
        } else {
            for level in levels {
                add(&mut topology, level, &level.target);
            }
        }
        text::prepend(&mut topology, comments);
        topology
    }

    /// Builds the topology for a `fencing_topology` definition; `None` for other definitions.
    pub fn topology_of(&self, definition: Definition) -> Option<Element> {
        match definition {
            Definition::Fencing { levels, comments } => Some(self.topology(&levels, &comments)),
            _ => None,
        }
    }

    fn put_topology(&mut self, mut topology: Element) -> Result<(), EditError> {
        let old = self.cib.at(&["configuration", "fencing-topology"]).cloned();
        let old = old.unwrap_or_else(|| Element::new("fencing-topology"));
        if is_equivalent(&old, &topology) {
            return Ok(());
        }
        keep_ids(&old, &mut topology);
        let mut taken = ids::taken(&self.cib);
        for own in old.descendants().filter_map(Element::id) {
            taken.remove(own);
        }
        ids::fill(&mut topology, &mut taken);
        *self.section_mut("fencing-topology")? = topology;
        Ok(())
    }

    fn add_operation(&mut self, resource: &str, op: Element) -> Result<(), EditError> {
        let mut taken = ids::taken(&self.cib);
        let primitive = self
            .resource_mut(resource)
            .ok_or_else(|| EditError::NoSuchObject(resource.to_owned()))?;
        primitive.child_or_new("operations").push(op);
        ids::fill(primitive, &mut taken);
        Ok(())
    }

    fn resource_mut(&mut self, id: &str) -> Option<&mut Element> {
        fn find<'a>(parent: &'a mut Element, id: &str) -> Option<&'a mut Element> {
            parent.children_mut().filter(|c| show::is_resource(c.name())).find_map(|child| {
                if child.id() == Some(id) { Some(child) } else { find(child, id) }
            })
        }
        find(self.cib.at_mut(&["configuration", "resources"])?, id)
    }

    /// Modifies a resource and generates any missing ids. Does nothing if the resource does not
    /// exist.
    pub fn change_resource(&mut self, id: &str, change: impl FnOnce(&mut Element)) {
        let mut taken = ids::taken(&self.cib);
        if let Some(resource) = self.resource_mut(id) {
            change(resource);
            ids::fill(resource, &mut taken);
        }
    }

    /// The promotable clone that has this id or contains this resource.
    pub fn promotable(&self, id: &str) -> Option<&Element> {
        let is_promotable = |clone: &Element| {
            let mut meta = clone.children_named("meta_attributes").flat_map(Element::children);
            let is_true = |value: &str| scheduler::text::parse_bool(value) == Some(true);
            clone.name() == "master"
                || clone.name() == "clone"
                    && meta.any(|pair| {
                        pair.get("name") == Some("promotable")
                            && pair.get("value").is_some_and(is_true)
                    })
        };
        let has = |clone: &Element| {
            clone.descendants().any(|one| show::is_resource(one.name()) && one.id() == Some(id))
        };
        let mut all = self.cib.at(&["configuration", "resources"])?.children();
        all.find(|clone| is_promotable(clone) && has(clone))
    }

    pub fn set_meta(&mut self, resource: &str, name: &str, value: &str) -> Result<(), EditError> {
        let mut taken = ids::taken(&self.cib);
        // For a cloned resource, set the attribute on the clone and remove any override from the
        // child.
        let is_clone = |element: &Element| matches!(element.name(), "clone" | "master");
        let clone = self.parent_of(resource).filter(|parent| is_clone(parent));
        let target = clone.and_then(Element::id).unwrap_or(resource).to_owned();
        let element = self
            .resource_mut(&target)
            .ok_or_else(|| EditError::NoSuchObject(resource.to_owned()))?;
        if is_clone(element) {
            for member in element.children_mut().filter(|child| show::is_resource(child.name())) {
                for set in member.children_mut().filter(|set| set.name() == "meta_attributes") {
                    set.retain_children(|pair| pair.get("name") != Some(name));
                }
                member.retain_children(|set| set.name() != "meta_attributes" || !set.is_leaf());
            }
        }
        if element.child("meta_attributes").is_none() {
            // Insert before the members, as the schema requires.
            let at = element
                .nodes()
                .iter()
                .position(|node| {
                    matches!(node, xml::Node::Element(e)
                        if show::is_resource(e.name()) || e.name() == "operations")
                })
                .unwrap_or(element.nodes().len());
            let set = xml::Node::Element(Element::new("meta_attributes").into());
            element.nodes_mut().insert(at, set);
        }
        let set = element.child_or_new("meta_attributes");
        set_pair(set, &Element::new("nvpair").with("name", name).with("value", value));
        ids::fill(element, &mut taken);
        Ok(())
    }

    /// Removes objects, with the constraints that would dangle. Members of a removed container go
    /// back to the top level.
    pub fn delete(&mut self, names: &[String]) -> Result<(), EditError> {
        if let Some(missing) = names.iter().find(|id| !self.has(id)) {
            return Err(EditError::NoSuchObject(missing.clone()));
        }
        for id in names {
            self.delete_one(id)?;
        }
        Ok(())
    }

    /// The primitives that use a template.
    pub fn users_of(&self, template: &str) -> Vec<String> {
        let resources = self.cib.at(&["configuration", "resources"]);
        let all = resources.into_iter().flat_map(Element::descendants);
        let users =
            all.filter(|one| one.name() == "primitive" && one.get("template") == Some(template));
        users.filter_map(|one| one.id().map(str::to_owned)).collect()
    }

    fn delete_one(&mut self, id: &str) -> Result<(), EditError> {
        // The object may already have been deleted as a dependent of an earlier one.
        let Some(object) = self.object(id).cloned() else {
            if is_topology(id) {
                self.put_topology(Element::new("fencing-topology"))?;
                self.drop_empty_sections()?;
            }
            return Ok(());
        };
        for user in self.users_of(id) {
            self.notes.push(Note::Info(format!("hanging primitive:{user} deleted")));
            self.delete_one(&user)?;
        }
        if !show::is_resource(object.name()) {
            let configuration =
                self.cib.child_mut("configuration").ok_or(EditError::NoConfiguration)?;
            for section in configuration.children_mut() {
                section.retain_children(|child| {
                    !(child.name() == object.name() && child.id() == object.id())
                });
            }
            self.drop_empty_sections()?;
            return Ok(());
        }
        let parent = self.parent_of(id).map(|p| p.id().unwrap_or("").to_owned());
        // Delete the clone of a cloned group first, so that the members do not end up in the clone.
        if let Some(clone) = parent.as_ref().filter(|_| object.name() == "group") {
            self.delete_one(clone)?;
            return self.delete_one(id);
        }
        let members: Vec<Element> =
            object.children().filter(|c| show::is_resource(c.name())).cloned().collect();
        let member_ids: Vec<String> =
            members.iter().filter_map(Element::id).map(str::to_owned).collect();
        match parent {
            None => {
                let resources = self.section_mut("resources")?;
                resources.retain_children(|c| c.id() != Some(id));
                members.into_iter().for_each(|member| resources.push(member));
                if member_ids.is_empty() {
                    self.drop_references(id);
                } else {
                    self.redirect_constraints(id, &member_ids, &BTreeSet::new());
                }
            }
            Some(parent) => {
                let mut left = 0;
                if let Some(container) = self.resource_mut(&parent) {
                    container
                        .retain_children(|c| c.id() != Some(id) || !show::is_resource(c.name()));
                    members.into_iter().for_each(|member| container.push(member));
                    left = container.children().filter(|c| show::is_resource(c.name())).count();
                }
                if member_ids.is_empty() {
                    self.drop_references(id);
                } else {
                    self.redirect_constraints(id, &member_ids, &BTreeSet::new());
                }
                // Delete the container if it is now empty.
                if left == 0 {
                    self.delete_one(&parent)?;
                }
            }
        }
        Ok(())
    }

    /// Removes a deleted resource from constraints and tags.
    fn drop_references(&mut self, id: &str) {
        let mut notes = Vec::new();
        let mut orphans: BTreeSet<String> = BTreeSet::new();
        let sections = ["tags", "resources"].map(|name| self.cib.at(&["configuration", name]));
        let objects = sections.into_iter().flatten().flat_map(Element::children);
        let plural = objects.filter(|it| matches!(it.name(), "tag" | "template"));
        let plural: BTreeSet<String> = plural.filter_map(Element::id).map(str::to_owned).collect();
        if let Some(constraints) = self.cib.at_mut(&["configuration", "constraints"]) {
            for constraint in constraints.children_mut() {
                let own = constraint.id().unwrap_or("").to_owned();
                let keyword = keyword_of(constraint.name()).to_owned();
                let points_here = REFERENCES.iter().any(|name| constraint.get(name) == Some(id));
                let mut touched = false;
                for set in constraint.children_mut() {
                    let before = set.children().count();
                    set.retain_children(|r| !(r.name() == "resource_ref" && r.id() == Some(id)));
                    touched |= before != set.children().count();
                }
                constraint.retain_children(|c| c.name() != "resource_set" || !c.is_leaf());
                // An order or colocation needs two resources. A tag or template stands for several.
                let needed = if matches!(&*keyword, "order" | "colocation") { 2 } else { 1 };
                let left = constraint.children_named("resource_set").flat_map(Element::children);
                let weight =
                    |it: &Element| 1 + usize::from(it.id().is_some_and(|id| plural.contains(id)));
                if points_here || (touched && left.map(weight).sum::<usize>() < needed) {
                    notes.push(Note::Info(format!("hanging {keyword}:{own} deleted")));
                    orphans.insert(own);
                } else if touched {
                    notes.push(Note::Info(format!("constraint {keyword}:{own} updated")));
                }
            }
            constraints.retain_children(|c| !c.id().is_some_and(|id| orphans.contains(id)));
        }
        if let Some(tags) = self.cib.at_mut(&["configuration", "tags"]) {
            for tag in tags.children_mut() {
                tag.retain_children(|reference| reference.id() != Some(id));
            }
            tags.retain_children(|tag| !tag.is_leaf());
        }
        self.notes.extend(notes);
    }

    /// Removes optional sections that became empty. Sections that were already empty are kept.
    fn drop_empty_sections(&mut self) -> Result<(), EditError> {
        let read = self.original.child("configuration").cloned().unwrap_or_default();
        let configuration =
            self.cib.child_mut("configuration").ok_or(EditError::NoConfiguration)?;
        configuration.retain_children(|section| {
            let required = ["crm_config", "nodes", "resources", "constraints"];
            required.contains(&section.name())
                || !section.nodes().is_empty()
                || read.child(section.name()).is_some_and(|section| section.nodes().is_empty())
        });
        Ok(())
    }

    /// Changes an object's id and updates the references to it.
    pub fn rename(&mut self, old: &str, new: &str) -> Result<(), EditError> {
        let Some(object) = self.object(old) else {
            return Err(EditError::NoSuchObject(old.to_owned()));
        };
        let kind = keyword_of(object.name()).to_owned();
        if let Some(existing) = self.object(new) {
            let existing = keyword_of(existing.name()).to_owned();
            return Err(EditError::Exists { kind, id: new.to_owned(), existing });
        }
        let mut derived = BTreeSet::new();
        collect_derived_ids(object, &format!("{old}-"), &mut derived);
        let configuration =
            self.cib.child_mut("configuration").ok_or(EditError::NoConfiguration)?;
        configuration.for_each_mut(&mut |element| {
            for name in ID_ATTRIBUTES {
                let Some(value) = element.get(name) else { continue };
                if value == old || derived.contains(value) {
                    element.set(name, value.replacen(old, new, 1));
                }
            }
            if element.name() == "fencing-level"
                && let Some(devices) = element.get("devices")
            {
                let renamed = devices.split(',').map(|id| if id == old { new } else { id });
                element.set("devices", renamed.collect::<Vec<_>>().join(","));
            }
        });
        Ok(())
    }

    /// Upgrades the document to the newest schema that Pacemaker 2.1.5 supports. Fails if it
    /// validates against no schema.
    pub fn upgrade(&mut self) -> Result<(), cib::ResultCode> {
        let before = self.cib.get("validate-with").unwrap_or("").to_owned();
        *self.cib = cib::upgrade::upgrade(&self.cib, None)?;
        let after = self.cib.get("validate-with").unwrap_or("");
        self.notes.push(Note::Info(if before == after {
            format!("{after} is the newest schema already")
        } else {
            format!("upgraded from schema {before} to {after}")
        }));
        Ok(())
    }

    /// Replaces the whole configuration section. Fails if a masked value cannot be restored.
    pub fn set_configuration(&mut self, mut configuration: Element) -> Result<(), EditError> {
        secrets::restore(&mut configuration, self)?;
        *self.cib.child_or_new("configuration") = configuration;
        Ok(())
    }

    /// Replaces masked values with the existing ones.
    fn unmask(&self, definition: &mut Definition) -> Result<(), EditError> {
        match definition {
            Definition::Object { element, .. } => secrets::restore(element, self),
            Definition::Defaults { set, .. } => secrets::restore(set, self),
            Definition::Fencing { .. } | Definition::Monitor { .. } => Ok(()),
        }
    }

    /// Reapplies the pending changes to another or a newer document. On conflict, the session is
    /// unchanged.
    pub fn rebase(&mut self, now: Element) -> Result<(), Vec<Conflict>> {
        let merged = cib::merge::merge(&self.original, &self.cib, &now)?;
        self.original = now;
        *self.cib = merged;
        Ok(())
    }

    /// Makes `cib` the new baseline, after a commit.
    pub fn set_baseline(&mut self, cib: Element) {
        self.original = cib.clone();
        *self.cib = cib;
    }
}

/// Whether `word` is the keyword of the fencing topology.
pub fn is_topology(word: &str) -> bool {
    matches!(word, "fencing_topology" | "fencing-topology")
}

/// The attributes that hold an element's id, or refer to one.
const ID_ATTRIBUTES: [&str; 8] =
    ["id", "rsc", "with-rsc", "first", "then", "template", "id-ref", "reference"];

/// Collects the ids below `element` that were derived from its object's id, and therefore begin
/// with `prefix`. Nested objects, such as the members of a group, keep their ids.
fn collect_derived_ids(element: &Element, prefix: &str, found: &mut BTreeSet<String>) {
    const PARTS: [&str; 4] = ["instance_attributes", "meta_attributes", "utilization", "rule"];
    let is_own =
        |child: &&Element| section_of(child.name()).is_none() && !ids::is_reference(child.name());
    for child in element.children().filter(is_own) {
        if let Some(id) = child.id()
            && let Some(rest) = id.strip_prefix(prefix)
            && (child.name() == "op" || PARTS.iter().any(|part| rest.starts_with(part)))
        {
            found.insert(id.to_owned());
        }
        collect_derived_ids(child, prefix, found);
    }
}

/// Updates the pair with the same name in `set`, or appends it.
fn set_pair(set: &mut Element, pair: &Element) {
    let same = |p: &Element| {
        p.name() == "nvpair"
            && p.get("name") == pair.get("name")
            && p.get("id-ref") == pair.get("id-ref")
    };
    if pair.has("id-ref") && set.children().any(same) {
        return;
    }
    let existing = set.children_mut().find(|p| same(p));
    match existing {
        Some(existing) => existing.set("value", pair.get("value").unwrap_or("")),
        None => set.push(pair.clone()),
    }
}
