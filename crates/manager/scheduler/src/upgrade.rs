//! Normalizes the input: upgrades it to the newest schema and resolves `id-ref` references.
//! Source: `spec/scheduler-unpack.md` §1, `spec/cib.md` §11 and §12.
//!
//! [`cib::upgrade`] does the conversion. It is skipped if the CIB is already valid in the newest
//! schema.

use std::sync::Arc;

use cib::schema::{self, Version};
use ecow::EcoString;
use hashbrown::HashMap;
use xml::{Element, Node};

/// The schema whose syntax the scheduler understands: `pacemaker-4.0`.
pub const SCHEMA: Version = 400;

/// Starts the id of a copy that replaces a reference with its own `name`.
const PREFIX: &str = "pcmk__3_10_upgrade-";

/// Returns the normalized CIB, without copying if nothing changes. A CIB that matches no schema is
/// not upgraded, so callers must validate untrusted input first.
pub fn upgrade(cib: &Arc<Element>) -> Arc<Element> {
    let mut cib = cib.clone();
    let version = schema::version_of(cib.get("validate-with").unwrap_or(""));
    let old = version.is_some_and(|version| version < SCHEMA);
    if old
        && !(version >= Some(300) && schema::is_valid_as(&cib, SCHEMA))
        && let Ok(done) = cib::upgrade::upgrade_to(&cib, SCHEMA)
    {
        cib = Arc::new(done.document);
    }
    if cib.child("configuration").is_some_and(|c| c.descendants().any(|e| e.has("id-ref"))) {
        resolve_references(&mut cib);
    }
    cib
}

/// Replaces each element that has an `id-ref` with a copy of the element that it refers to.
fn resolve_references(cib: &mut Arc<Element>) {
    // By element name and id. `None` marks an ambiguous id, which is not resolved.
    let mut index: HashMap<(EcoString, EcoString), Option<Arc<Element>>> = HashMap::new();
    fn collect(at: &Element, index: &mut HashMap<(EcoString, EcoString), Option<Arc<Element>>>) {
        for child in at.shared_children() {
            if let Some(id) = child.id() {
                index
                    .entry((child.name().into(), id.into()))
                    .and_modify(|slot| *slot = None)
                    .or_insert_with(|| Some(child.clone()));
            }
            collect(child, index);
        }
    }
    if let Some(configuration) = cib.child("configuration") {
        collect(configuration, &mut index);
    }
    if let Some(configuration) = Arc::make_mut(cib).child_mut("configuration") {
        resolve_in(configuration, &index, 0);
    }
}

fn resolve_in(
    at: &mut Element,
    index: &HashMap<(EcoString, EcoString), Option<Arc<Element>>>,
    depth: usize,
) {
    if depth > 64 {
        return; // An element probably refers to one of its ancestors.
    }
    for node in at.nodes_mut() {
        let Node::Element(child) = node else { continue };
        if let Some(wanted) = child.get("id-ref") {
            let key = (EcoString::from(child.name()), EcoString::from(wanted));
            if let Some(Some(found)) = index.get(&key) {
                let mut copy = (**found).clone();
                if let Some(name) = child.get("name") {
                    copy.set("id", format!("{PREFIX}{wanted}-{name}"));
                    copy.set("name", name);
                }
                *child = Arc::new(copy);
            }
        }
        if child.descendants().any(|e| e.has("id-ref")) {
            resolve_in(Arc::make_mut(child), index, depth + 1);
        }
    }
}
