//! Flattens the resource tree so that resources can be replaced individually, and rebuilds it.

use std::collections::{BTreeMap, BTreeSet};

use xml::{Element, Node};

use super::{EditError, keyword_of, outer_comments};
use crate::equivalence::{placeholder, placeholder_id, with_placeholders};
use crate::show::is_resource;

/// All resources and templates by id. In a container (a group, clone or bundle), each member is
/// replaced by a placeholder, an element that has only the member's id.
pub(super) struct FlatResources {
    pub(super) by_id: BTreeMap<String, Element>,
    /// The `resources` section, with a placeholder for each top-level resource or template.
    section: Element,
    /// The positions of the top-level placeholders, valid until
    /// [`assign_parents`](Self::assign_parents).
    positions: BTreeMap<String, usize>,
}

impl FlatResources {
    pub(super) fn of(section: &Element) -> FlatResources {
        fn add(element: &Element, by_id: &mut BTreeMap<String, Element>) {
            for child in element.children().filter(|child| is_resource(child.name())) {
                by_id.insert(child.id().unwrap_or("").to_owned(), with_placeholders(child));
                add(child, by_id);
            }
        }
        let mut by_id = BTreeMap::new();
        add(section, &mut by_id);
        let mut own = with_placeholders(section);
        for child in own.nodes_mut() {
            if let Node::Element(template) = child
                && template.name() == "template"
            {
                let id = template.id().unwrap_or("").to_owned();
                by_id.insert(id.clone(), Element::clone(template));
                *child = Node::Element(placeholder(&id).into());
            }
        }
        let mut positions = BTreeMap::new();
        for (at, node) in own.nodes().iter().enumerate().rev() {
            if let Node::Element(child) = node
                && let Some(id) = child.id()
            {
                positions.insert(id.to_owned(), at);
            }
        }
        FlatResources { by_id, section: own, positions }
    }

    pub(super) fn comments_before(&self, id: &str) -> Vec<String> {
        self.positions.get(id).map_or(Vec::new(), |at| outer_comments(&self.section, *at))
    }

    /// The `(member id, container id)` pairs of all containers.
    fn parents(&self) -> BTreeSet<(String, String)> {
        let all = self.members_of(self.by_id.keys());
        all.into_iter().collect()
    }

    /// Ensures that each resource is in exactly one container or at the top level. `defined` has
    /// the ids of the resources being loaded, in text order, and `containers` those that have
    /// members.
    pub(super) fn assign_parents(
        &mut self,
        defined: &[String],
        containers: &[String],
    ) -> Result<(), EditError> {
        let parents = self.parents();
        for container in containers {
            let Some(part) = self.by_id.get(container) else { continue };
            let kind = keyword_of(part.name()).to_owned();
            let members: Vec<String> =
                part.children().filter_map(placeholder_id).map(str::to_owned).collect();
            for (at, member) in members.iter().enumerate() {
                if members[..at].contains(member) {
                    let (container, member) = (container.clone(), member.clone());
                    return Err(EditError::DuplicateMember { container, member });
                }
            }
            for member in members {
                let Some(found) = self.by_id.get(&member).filter(|m| is_resource(m.name())) else {
                    return Err(EditError::MissingMember { container: container.clone(), member });
                };
                let others = parents
                    .range((member.clone(), String::new())..)
                    .take_while(|(inside, _)| *inside == member)
                    .map(|(_, parent)| parent.clone())
                    .find(|parent| parent != container);
                if let Some(parent) = others {
                    let of = self.by_id.get(&parent).map_or("", |parent| keyword_of(parent.name()));
                    return Err(EditError::MemberInUse {
                        kind,
                        id: container.clone(),
                        member_kind: keyword_of(found.name()).to_owned(),
                        member,
                        parent: format!("{of}:{parent}"),
                    });
                }
            }
        }
        let inside: BTreeSet<String> = self
            .by_id
            .values()
            .flat_map(Element::children)
            .filter_map(placeholder_id)
            .map(str::to_owned)
            .collect();
        self.section
            .retain_children(|child| placeholder_id(child).is_none_or(|id| !inside.contains(id)));
        let at_top: BTreeSet<String> =
            self.section.children().filter_map(placeholder_id).map(str::to_owned).collect();
        // Append new resources in text order, then those that left a container.
        let is_unplaced = |id: &&String| !inside.contains(*id) && !at_top.contains(*id);
        let in_text: BTreeSet<&String> = defined.iter().collect();
        let all = defined.iter().chain(self.by_id.keys().filter(|id| !in_text.contains(id)));
        let new: Vec<String> = all.filter(is_unplaced).cloned().collect();
        new.iter().for_each(|id| self.section.push(placeholder(id)));
        Ok(())
    }

    /// The `(member id, container id)` pairs of the containers in `ids`.
    pub(super) fn members_of<'a>(
        &self,
        ids: impl Iterator<Item = &'a String>,
    ) -> Vec<(String, String)> {
        ids.filter_map(|id| Some((id, self.by_id.get(id)?)))
            .flat_map(|(id, part)| {
                part.children()
                    .filter_map(placeholder_id)
                    .map(|member| (member.to_owned(), id.clone()))
            })
            .collect()
    }

    /// Rebuilds the `resources` section.
    pub(super) fn assemble(mut self) -> Result<Element, EditError> {
        let mut section = std::mem::take(&mut self.section);
        self.fill(&mut section);
        match self.by_id.pop_first() {
            None => Ok(section),
            Some((id, _)) => Err(EditError::Cycle(id)),
        }
    }

    /// Recursively replaces placeholders with their resources, which it removes from `by_id`.
    fn fill(&mut self, element: &mut Element) {
        for child in element.nodes_mut() {
            let Node::Element(slot) = child else { continue };
            let Some(mut part) = placeholder_id(slot).and_then(|id| self.by_id.remove(id)) else {
                continue;
            };
            self.fill(&mut part);
            *child = Node::Element(part.into());
        }
    }
}
