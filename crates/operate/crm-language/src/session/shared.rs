//! Resolves `$id-ref`, which lets objects share an attribute set, rule or operation list. The
//! reference is the id of the shared element, or of the object that owns it.

use xml::Element;

use super::{Definition, Session};
use crate::ids;
use crate::show;

impl Session {
    /// Replaces references to an owning object with the id of the shared element.
    pub(super) fn resolve_shared(&mut self, definition: &mut Definition) {
        let element = match definition {
            Definition::Object { element, .. } => element,
            Definition::Defaults { set, .. } => set,
            Definition::Fencing { .. } | Definition::Monitor { .. } => return,
        };
        if element.descendants().any(|part| part.has("id-ref")) {
            resolve(element, &mut self.cib);
        }
    }

    /// As [`resolve_shared`](Self::resolve_shared), for the whole document.
    pub fn resolve_all_shared(&mut self) {
        let has_any = |cib: &Element| {
            cib.child("configuration").is_some_and(|all| all.descendants().any(|e| e.has("id-ref")))
        };
        if has_any(&self.cib)
            && let Some(mut configuration) = self.cib.child("configuration").cloned()
        {
            resolve(&mut configuration, &mut self.cib);
            // Resolving may have added ids to `self.cib`, so copy back only the references.
            let mut now = self.cib.child("configuration").cloned().unwrap_or_default();
            copy_references(&configuration, &mut now);
            *self.cib.child_or_new("configuration") = now;
        }
    }
}

/// Copies the `id-ref` attributes between two trees of the same shape.
fn copy_references(from: &Element, to: &mut Element) {
    if let Some(id) = from.get("id-ref")
        && to.get("id-ref") != Some(id)
    {
        to.set("id-ref", id);
    }
    for (from, to) in from.children().zip(to.children_mut()) {
        copy_references(from, to);
    }
}

fn resolve(element: &mut Element, cib: &mut Element) {
    if let Some(reference) = element.get("id-ref").map(str::to_owned)
        && let Some(id) = shared_child_id(cib, &reference, element.name())
    {
        element.set("id-ref", id);
    }
    for child in element.children_mut() {
        resolve(child, cib);
    }
}

/// The id of the child named `kind` of the object with the id `reference`. Returns `None` if the
/// child is missing, or if `reference` is already the id of an element named `kind`.
fn shared_child_id(cib: &mut Element, reference: &str, kind: &str) -> Option<String> {
    let configuration = cib.child("configuration")?;
    let has_id = |part: &Element| part.name() == kind && part.id() == Some(reference);
    if configuration.descendants().any(has_id) {
        return None;
    }
    let is_own = |part: &&Element| part.name() == kind && !part.has("id-ref");
    let object = configuration.find_id(reference)?;
    let part = object.children().filter(|child| !show::is_resource(child.name())).find(is_own)?;
    if let Some(id) = part.id() {
        return Some(id.to_owned());
    }
    // An `operations` element gets an id only when it is first referenced.
    let id = ids::unique(&format!("{reference}-{kind}"), &ids::taken(cib));
    let mut is_done = false;
    cib.child_mut("configuration")?.for_each_mut(&mut |one| {
        if !is_done
            && one.id() == Some(reference)
            && let Some(part) = one.child_mut(kind)
        {
            part.set("id", id.as_str());
            is_done = true;
        }
    });
    Some(id)
}

/// The unresolved references in an object, as `(element name, reference)`.
pub fn dangling(object: &Element, configuration: &Element) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for part in object.descendants() {
        let Some(reference) = part.get("id-ref") else { continue };
        let is_match =
            |other: &Element| other.name() == part.name() && other.id() == Some(reference);
        if !configuration.descendants().any(is_match) {
            found.push((part.name().to_owned(), reference.to_owned()));
        }
    }
    found
}
