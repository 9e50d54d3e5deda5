//! Marks the resources that a job keeps stopped before a change.
//!
//! A mark is `target-role=Stopped` in a set of its own, so every release's scheduler obeys it, and
//! removing it restores the administrator's settings exactly.

use xml::{Element, Node};

const PREFIX: &str = "quorate-stop-";
const SET: &str = "meta_attributes";
const ROLE: &str = "target-role";

fn is_role(pair: &Element) -> bool {
    pair.get("name") == Some(ROLE)
}

fn edit(cib: &mut Element, ids: &[String], mut edit: impl FnMut(&mut Element, &str)) {
    let all = cib.at_mut(&["configuration", "resources"]).filter(|_| !ids.is_empty());
    let Some(all) = all else { return };
    all.for_each_mut(&mut |it| {
        if let Some(id) = ids.iter().find(|id| it.id() == Some(id)) {
            edit(it, &format!("{PREFIX}{id}"));
        }
    });
}

pub fn add(cib: &mut Element, ids: &[String]) {
    remove(cib, ids);
    edit(cib, ids, |resource, id| {
        let pair = Element::new("nvpair").with("id", format!("{id}-{ROLE}"));
        let pair = pair.with("name", ROLE).with("value", "Stopped");
        if let Some(set) = resource.child_with_id_mut(SET, id) {
            return set.push(pair);
        }
        // The first set with the highest score wins, and `crm resource start` edits the first.
        let set = Element::new(SET).with("id", id).with("score", "INFINITY").with_child(pair);
        resource.nodes_mut().insert(0, Node::Element(set.into()));
    });
}

/// Other pairs stay: `crm resource unmanage` may have written to the same set.
pub fn remove(cib: &mut Element, ids: &[String]) {
    edit(cib, ids, |resource, id| {
        if let Some(set) = resource.child_with_id_mut(SET, id) {
            set.retain_children(|it| !is_role(it));
        }
        resource.retain_children(|it| it.id() != Some(id) || !it.is_leaf());
    });
}

/// The ids of the marked resources.
pub fn of(cib: &Element) -> Vec<String> {
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    let sets = all.filter(|it| it.name() == SET && it.children().any(is_role));
    sets.filter_map(|it| Some(it.id()?.strip_prefix(PREFIX)?.to_owned())).collect()
}

/// A copy of a CIB without marks.
pub fn without(cib: &Element) -> Element {
    let mut copy = cib.clone();
    remove(&mut copy, &of(cib));
    copy
}
