//! Finds references that a merge left dangling.

use std::collections::BTreeSet;

use xml::Element;

use super::conflict::{Conflict, Deletion, describe};

/// Whether the `id` of an element with this name is a reference rather than a definition.
pub fn is_reference(name: &str) -> bool {
    matches!(name, "resource_ref" | "obj_ref" | "role_ref" | "role")
}

/// The ids that an element refers to.
fn referenced_ids(element: &Element) -> Vec<&str> {
    let attributes: &[&str] = match element.name() {
        "rsc_location" | "rsc_colocation" | "rsc_order" | "rsc_ticket" => {
            &["rsc", "with-rsc", "first", "then"]
        }
        "primitive" => &["template"],
        "acl_permission" => &["reference"],
        "fencing-level" => {
            let devices = element.get("devices").unwrap_or("");
            return devices.split(',').map(str::trim).filter(|id| !id.is_empty()).collect();
        }
        name if is_reference(name) => &["id"],
        _ => &[],
    };
    let attributes = attributes.iter().chain(&["id-ref"]);
    attributes.filter_map(|name| element.get(name)).collect()
}

/// The ids in the configuration. The status is excluded, since it keeps ids of deleted objects.
fn ids(cib: &Element) -> BTreeSet<&str> {
    let all = cib.child("configuration").into_iter().flat_map(Element::descendants);
    let own = all.filter(|element| !is_reference(element.name()));
    own.filter_map(Element::id).collect()
}

/// References that dangle in `merged`, but not in the edited copy (`wanted`) or the current CIB
/// (`now`). `read` is the common ancestor of those two.
pub(super) fn dangling(
    merged: &Element,
    wanted: &Element,
    now: &Element,
    read: &Element,
) -> Vec<Conflict> {
    let merged_ids = ids(merged);
    let broken = |side: &Element| -> BTreeSet<String> {
        let ids = ids(side);
        let all = side.child("configuration").into_iter().flat_map(Element::descendants);
        all.flat_map(referenced_ids).filter(|id| !ids.contains(id)).map(str::to_owned).collect()
    };
    let already_dangling: BTreeSet<String> = broken(wanted).union(&broken(now)).cloned().collect();
    let (before, theirs) = (ids(read), ids(now));
    let mut conflicts = Vec::new();
    let Some(configuration) = merged.child("configuration") else { return conflicts };
    for section in configuration.children() {
        for object in section.children() {
            for id in object.descendants().flat_map(referenced_ids) {
                if merged_ids.contains(id) || already_dangling.contains(id) {
                    continue;
                }
                let deleted = if before.contains(id) && !theirs.contains(id) {
                    Deletion::Theirs
                } else {
                    Deletion::Ours
                };
                conflicts.push(Conflict::Dangling {
                    place: describe(object),
                    missing: id.to_owned(),
                    deleted,
                });
            }
        }
    }
    conflicts
}
