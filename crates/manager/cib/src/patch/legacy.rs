//! Applies format 1 patches, as written by Pacemaker before 1.1.12 and by `crm_diff` for documents
//! of that age. They list removed and added elements with their ancestors. Quorate only generates
//! format 2, which all later versions accept.
//!
//! Source: `spec/cib.md` §9.5.

use xml::{Element, Node};

use crate::rc::ResultCode;
use crate::version::CibVersion;

/// Marks an element that was added or removed as a whole.
const MARKER: &str = "__crm_diff_marker__";

/// Applies the changes. The caller verifies the digest.
pub(super) fn apply(cib: &Element, patch: &Element) -> Result<Element, ResultCode> {
    check_version(cib, patch)?;
    let mut result = cib.clone();
    if let Some(removed) = patch.child("diff-removed").and_then(|part| part.child("cib")) {
        remove(&mut result, removed)?;
    }
    if let Some(added) = patch.child("diff-added").and_then(|part| part.child("cib")) {
        add(&mut result, added)?;
    }
    Ok(result)
}

fn check_version(cib: &Element, patch: &Element) -> Result<(), ResultCode> {
    let own = CibVersion::of(cib);
    // A patch without versions (`crm_diff --no-version`) applies to any version.
    let version =
        |part: &str| patch.child(part).filter(|part| part.has("epoch")).map(CibVersion::of);
    let (Some(source), Some(target)) = (version("diff-removed"), version("diff-added")) else {
        return Ok(());
    };
    match own.cmp(&source) {
        std::cmp::Ordering::Less => Err(ResultCode::DIFF_RESYNC),
        std::cmp::Ordering::Greater => Err(ResultCode::OLD_DATA),
        std::cmp::Ordering::Equal if target <= source => Err(ResultCode::OLD_DATA),
        std::cmp::Ordering::Equal => Ok(()),
    }
}

/// The position of the child that matches an element of the patch.
fn position(parent: &Element, wanted: &Element) -> Option<usize> {
    parent.nodes().iter().position(|node| match node {
        Node::Element(child) => {
            child.name() == wanted.name() && wanted.id().is_none_or(|id| child.id() == Some(id))
        }
        _ => false,
    })
}

fn remove(target: &mut Element, removed: &Element) -> Result<(), ResultCode> {
    let names: Vec<String> = removed
        .attrs()
        .map(|(name, _)| name.to_owned())
        .filter(|name| name != "id" && name != MARKER)
        .collect();
    for name in names {
        target.unset(&name);
    }
    for node in removed.nodes() {
        match node {
            Node::Element(child) => {
                // Ignore elements that are already gone.
                let Some(at) = position(target, child) else { continue };
                if child.get(MARKER) == Some("removed:top") {
                    target.nodes_mut().remove(at);
                } else if let Some(Node::Element(inner)) = target.nodes_mut().get_mut(at) {
                    remove(std::sync::Arc::make_mut(inner), child)?;
                }
            }
            Node::Comment(text) => {
                let same = |node: &Node| matches!(node, Node::Comment(other) if other == text);
                if let Some(at) = target.nodes().iter().position(same) {
                    target.nodes_mut().remove(at);
                }
            }
            Node::Text(_) => {}
        }
    }
    Ok(())
}

fn add(target: &mut Element, added: &Element) -> Result<(), ResultCode> {
    // A changed element lists all attributes, in the order used for the digest. An unchanged
    // ancestor may list fewer.
    if target.attrs().all(|(name, _)| added.has(name)) {
        target.retain_attrs(|_, _| false);
    }
    for (name, value) in added.attrs().filter(|(name, _)| *name != MARKER) {
        target.set(name, value);
    }
    for node in added.nodes() {
        match node {
            Node::Element(child) if child.get(MARKER) == Some("added:top") => {
                let mut copy = Element::clone(child);
                copy.for_each_mut(&mut |element| {
                    element.unset(MARKER);
                });
                target.push(copy);
            }
            Node::Element(child) => {
                let at = position(target, child).ok_or(ResultCode::DIFF_FAILED)?;
                if let Some(Node::Element(inner)) = target.nodes_mut().get_mut(at) {
                    add(std::sync::Arc::make_mut(inner), child)?;
                }
            }
            Node::Comment(text) => target.nodes_mut().push(Node::Comment(text.clone())),
            Node::Text(_) => {}
        }
    }
    Ok(())
}
