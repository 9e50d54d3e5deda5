//! Names the objects that a change affects.

use std::collections::BTreeMap;

use xml::Element;

/// The ids of the objects that differ; for nodes, their names. A group, clone or bundle does not
/// count as changed if only the content of a member differs.
pub fn changed_objects(before: &Element, after: &Element) -> Vec<String> {
    fn objects(cib: &Element) -> BTreeMap<&str, &Element> {
        let sections = cib.child("configuration").into_iter().flat_map(Element::children);
        let all = sections.flat_map(|section| {
            let is_top = move |it: &&Element| !is_resource(it);
            section
                .children()
                .filter(is_top)
                .chain(section.descendants().filter(|it| is_resource(it)))
        });
        all.filter_map(|it| Some((it.get("uname").or(it.id())?, it))).collect()
    }
    fn is_resource(element: &Element) -> bool {
        crm_language::show::is_resource(element.name())
    }
    let is_same_part = |(a, b): (&Element, &Element)| match is_resource(a) {
        true => a.id() == b.id(),
        false => cib::diff::same(a, b),
    };
    let is_same = |a: &Element, b: &Element| {
        a.attrs().eq(b.attrs())
            && a.children().count() == b.children().count()
            && a.children().zip(b.children()).all(is_same_part)
    };
    let [before, after] = [before, after].map(status::jobs::without);
    let (old, new) = (objects(&before), objects(&after));
    let changed = new.iter().filter(|(id, it)| !old.get(*id).is_some_and(|was| is_same(was, it)));
    let deleted = old.iter().filter(|(id, _)| !new.contains_key(*id));
    changed.chain(deleted).map(|(id, _)| (*id).to_owned()).collect()
}

/// The objects of `cib` that `other` lacks or has in another form.
pub(crate) fn differing(cib: &Element, other: &Element) -> String {
    let mut configuration = cib.child("configuration").cloned().unwrap_or_default();
    for section in configuration.children_mut() {
        let known = other.at(&["configuration", section.name()]);
        let is_same = |it: &Element| {
            let same_id = known.and_then(|all| all.child_with_id(it.name(), it.id()?));
            same_id == Some(it)
        };
        section.retain_children(|it| !is_same(it));
    }
    Element::new("cib").with_child(configuration).to_text()
}
