//! Reads and edits the name-value pairs of one object, without rules and inheritance.

use xml::Element;

pub(crate) const PARAMS: &str = "instance_attributes";
pub(crate) const META: &str = "meta_attributes";

pub(crate) fn get<'a>(owner: &'a Element, kind: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = owner.children_named(kind).flat_map(Element::children);
    pairs.find(|it| it.get("name") == Some(name))?.get("value")
}

/// Sets or deletes a pair in the owner's sets of this kind.
pub(crate) fn put(owner: &mut Element, kind: &str, name: &str, value: Option<&str>) {
    let is_pair = |it: &Element| it.get("name") == Some(name);
    let id = format!("{}-{kind}", owner.id().unwrap_or_default());
    let sets = owner.children_mut().filter(|it| it.name() == kind);
    let Some(value) = value else {
        sets.for_each(|it| it.retain_children(|it| !is_pair(it)));
        return owner.retain_children(|it| it.id() != Some(&id) || !it.is_leaf());
    };
    if let Some(pair) = sets.flat_map(Element::children_mut).find(|it| is_pair(it)) {
        return pair.set("value", value);
    }
    let pair = Element::new("nvpair").with("id", format!("{id}-{name}"));
    let pair = pair.with("name", name).with("value", value);
    match owner.child_with_id_mut(kind, &id) {
        Some(set) => set.push(pair),
        None => {
            let set = Element::new(kind).with("id", id).with_child(pair);
            let at = owner.children().take_while(|it| it.name() != "operations").count();
            owner.nodes_mut().insert(at, xml::Node::Element(set.into()));
        }
    }
}
