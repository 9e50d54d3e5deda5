//! Applies and inspects patches (`<diff>`).
//!
//! Source: `spec/cib.md` §9.4 (format 2), §9.5 (format 1).

mod address;
mod legacy;

use std::collections::{BTreeMap, BTreeSet};

use xml::{Element, Node, NodePath};

use self::address::locate;
use crate::digest;
use crate::feature_set::FeatureSet;
use crate::rc::ResultCode;
use crate::version::{CibVersion, counter_of};

/// Source and target version of a patch of format 2. Missing numbers count as 1, as upstream
/// reads them.
pub fn versions(patch: &Element) -> Option<(CibVersion, CibVersion)> {
    let version = patch.child("version")?;
    let read = |name| {
        version.child(name).map(|element| {
            let counter = |name| element.get(name).map_or(1, counter_of);
            CibVersion {
                admin_epoch: counter("admin_epoch"),
                epoch: counter("epoch"),
                num_updates: counter("num_updates"),
            }
        })
    };
    Some((read("source")?, read("target")?))
}

/// Checks whether a patch is for this version of the document.
///
/// # Errors
/// [`ResultCode::DIFF_RESYNC`] if earlier patches are missing, [`ResultCode::OLD_DATA`] if the
/// patch is outdated.
pub fn check_version(cib: &Element, patch: &Element) -> Result<(), ResultCode> {
    let own = CibVersion::of(cib);
    let (source, target) = versions(patch).unwrap_or_else(|| {
        (own, CibVersion { num_updates: own.num_updates.saturating_add(1), ..own })
    });
    for (own, source) in own.fields().into_iter().zip(source.fields()) {
        if own < source {
            return Err(ResultCode::DIFF_RESYNC);
        }
        if own > source {
            return Err(ResultCode::OLD_DATA);
        }
    }
    let rises = source.fields().into_iter().zip(target.fields()).any(|(from, to)| to > from);
    if rises { Ok(()) } else { Err(ResultCode::OLD_DATA) }
}

/// Applies a patch to a copy of the document.
///
/// # Errors
/// The version does not match ([`check_version`]), a path does not exist or the resulting digest
/// differs ([`ResultCode::DIFF_FAILED`]), or the format is unknown ([`ResultCode::EINVAL`]).
pub fn apply(cib: &Element, patch: &Element) -> Result<Element, ResultCode> {
    apply_to(cib.clone(), patch)
}

/// Like [`apply`], but copies no element that only this document holds.
///
/// # Errors
/// Those of [`apply`].
pub fn apply_to(mut cib: Element, patch: &Element) -> Result<Element, ResultCode> {
    if patch.name() != "diff" {
        return Err(ResultCode::DIFF_FAILED);
    }
    let writer = FeatureSet::of(&cib).unwrap_or(FeatureSet::MIN);
    let result = match patch.get("format") {
        None if patch.child("diff-added").is_some() => legacy::apply(&cib, patch)?,
        Some("1") => legacy::apply(&cib, patch)?,
        None | Some("2") => {
            check_version(&cib, patch)?;
            apply_changes(&mut cib, patch)?;
            cib
        }
        Some(_) => return Err(ResultCode::EINVAL),
    };
    if patch
        .get("digest")
        .is_some_and(|wanted| !digest::is_for_feature_set(&result, writer, wanted))
    {
        return Err(ResultCode::DIFF_FAILED);
    }
    Ok(result)
}

/// An insertion or move, deferred until all other changes are applied. `position` is the final
/// index among the siblings, `from` the current one.
enum Placement {
    Create { position: usize, node: Node },
    Move { position: usize, from: usize },
}

impl Placement {
    fn position(&self) -> usize {
        match self {
            Placement::Create { position, .. } | Placement::Move { position, .. } => *position,
        }
    }
}

fn apply_changes(cib: &mut Element, patch: &Element) -> Result<(), ResultCode> {
    // Upstream continues after an error but discards the result, so stopping early is equivalent.
    for change in patch.children_named("change") {
        let path = change.get("path").unwrap_or("");
        match change.get("operation") {
            Some("delete") => {
                let position = change.get("position").map(counter_of);
                if let Some(found) = locate(cib, path, position) {
                    if found.is_root() {
                        return Err(ResultCode::DIFF_FAILED);
                    }
                    cib.remove_at(&found);
                }
            }
            Some("modify") => modify(cib, path, change)?,
            Some("create" | "move") => {}
            _ => return Err(ResultCode::DIFF_FAILED),
        }
    }
    // Group by parent. Deeper parents go first, so that the other paths stay valid.
    let mut placements: BTreeMap<NodePath, Vec<Placement>> = BTreeMap::new();
    for change in patch.children_named("change") {
        let path = change.get("path").unwrap_or("");
        let position = change.get("position").map_or(0, counter_of);
        let position = usize::try_from(position).unwrap_or(usize::MAX);
        match change.get("operation") {
            Some("create") => {
                let parent = locate(cib, path, None).ok_or(ResultCode::DIFF_FAILED)?;
                let node = change.nodes().get(0).ok_or(ResultCode::DIFF_FAILED)?.clone();
                placements.entry(parent).or_default().push(Placement::Create { position, node });
            }
            Some("move") => {
                let node = locate(cib, path, None).ok_or(ResultCode::DIFF_FAILED)?;
                let parent = node.parent().ok_or(ResultCode::DIFF_FAILED)?;
                let from = node.position().ok_or(ResultCode::DIFF_FAILED)?;
                placements.entry(parent).or_default().push(Placement::Move { position, from });
            }
            _ => {}
        }
    }
    for (parent, placements) in placements.into_iter().rev() {
        let parent = cib.element_at_mut(&parent).ok_or(ResultCode::DIFF_FAILED)?;
        place(parent, placements)?;
    }
    Ok(())
}

fn place(parent: &mut Element, mut placements: Vec<Placement>) -> Result<(), ResultCode> {
    placements.sort_by_key(Placement::position);
    let end = parent.nodes().len();
    let appends = |(n, placement): (usize, &Placement)| matches!(placement, Placement::Create { position, .. } if *position >= end + n);
    if placements.iter().enumerate().all(appends) {
        // This keeps the parent's index.
        for placement in placements {
            if let Placement::Create { node, .. } = placement {
                parent.push_node(node);
            }
        }
        return Ok(());
    }
    // Remove the moved nodes, then insert all nodes in order of position.
    let moving: BTreeSet<usize> = placements
        .iter()
        .filter_map(|placement| match placement {
            Placement::Move { from, .. } => Some(*from),
            Placement::Create { .. } => None,
        })
        .collect();
    let mut taken: BTreeMap<usize, Node> = BTreeMap::new();
    let mut stay = Vec::with_capacity(parent.nodes().len());
    for (at, node) in std::mem::take(parent.nodes_mut()).into_iter().enumerate() {
        if moving.contains(&at) {
            taken.insert(at, node);
        } else {
            stay.push(node);
        }
    }
    for placement in placements {
        match placement {
            Placement::Create { position, node } => stay.insert(position.min(stay.len()), node),
            Placement::Move { position, from } => {
                let node = taken.remove(&from).ok_or(ResultCode::DIFF_FAILED)?;
                if position > stay.len() {
                    return Err(ResultCode::DIFF_FAILED);
                }
                stay.insert(position, node);
            }
        }
    }
    *parent.nodes_mut() = stay;
    Ok(())
}

fn modify(cib: &mut Element, path: &str, change: &Element) -> Result<(), ResultCode> {
    let found = locate(cib, path, None).ok_or(ResultCode::DIFF_FAILED)?;
    let result = change.child("change-result").and_then(|result| result.children().next());
    let result = result.ok_or(ResultCode::ENOMSG)?;
    let target = cib.element_at_mut(&found).ok_or(ResultCode::DIFF_FAILED)?;
    target.retain_attrs(|_, _| false);
    for (name, value) in result.attrs() {
        target.set(name, value);
    }
    Ok(())
}

/// One `change` element of a patch, for clients that track CIB updates.
#[derive(Debug, Clone, Copy)]
pub struct Change<'a> {
    /// `create`, `modify`, `move` or `delete`.
    pub operation: &'a str,
    /// The element's path, or its parent's for `create`.
    pub path: &'a str,
    /// The created element, or the modified one's new state (attributes only).
    pub element: Option<&'a Element>,
    /// The whole `change` element.
    pub raw: &'a Element,
}

/// The changes of a patch of format 2, in its order.
pub fn changes(patch: &Element) -> impl Iterator<Item = Change<'_>> {
    patch.children_named("change").map(|change| {
        let operation = change.get("operation").unwrap_or("");
        let element = match operation {
            "create" => change.children().next(),
            "modify" => change.child("change-result").and_then(|result| result.children().next()),
            _ => None,
        };
        Change { operation, path: change.get("path").unwrap_or(""), element, raw: change }
    })
}

/// Whether a patch changes the history of resources, and otherwise only `num_updates`.
pub fn is_only_history(patch: &Element) -> bool {
    let is_history = |change: &Change<'_>| {
        change.path.starts_with("/cib/status/node_state[") && change.path.contains("]/lrm[")
    };
    let is_counter = |change: &Change<'_>| {
        let mut attrs = change.raw.child("change-list").into_iter().flat_map(Element::children);
        (change.operation, change.path) == ("modify", "/cib")
            && attrs.all(|attr| attr.get("name") == Some("num_updates"))
    };
    changes(patch).any(|change| is_history(&change))
        && changes(patch).all(|change| is_history(&change) || is_counter(&change))
}

#[cfg(test)]
mod tests;
