//! What resource agents have written, according to the [record](cib::authors) or to its name.

use std::collections::BTreeSet;

use base::text::escape_for_terminal;
use cib::authors::{self, Key, Parts};
use xml::Element;

use super::exported::Exported;
use super::owned::remove_pairs;

/// DRBD's handler is started by the kernel, so the record does not have its constraints.
const DRBD_PREFIX: &str = "drbd-fence-by-handler";

pub(super) type Keys = BTreeSet<Key>;

fn is_drbds(key: &Key) -> bool {
    key.section == "constraints" && key.owner.starts_with(DRBD_PREFIX)
}

/// Attributes such as `#health-…` may also come from programs that are not agents.
fn is_special(key: &Key) -> bool {
    key.section == "nodes" && key.pair.as_ref().is_some_and(|it| it.name.starts_with('#'))
}

/// Includes what agents have deleted.
fn written(cib: &Element, parts: &Parts<'_>) -> Keys {
    let by_name = parts.keys().filter(|key| is_drbds(key) || is_special(key));
    authors::written_by_agents(cib).chain(by_name.cloned()).collect()
}

fn is_reference(element: &Element) -> bool {
    matches!(element.name(), "resource_ref" | "obj_ref")
}

/// The ids of other elements that `element` or its descendants name.
fn references(element: &Element) -> impl Iterator<Item = &str> {
    element.descendants().flat_map(|it| {
        let names = ["rsc", "with-rsc", "first", "then", "template", "id-ref", "reference"];
        names
            .into_iter()
            .filter_map(|name| it.get(name))
            .chain(it.id().filter(|_| is_reference(it)))
    })
}

fn ids(cib: &Element) -> BTreeSet<&str> {
    cib.descendants().filter(|it| !is_reference(it)).filter_map(Element::id).collect()
}

/// What an export omits. It keeps what the rest refers to, or else it could not be loaded.
pub(super) fn omitted(cib: &Element, declared: &Element) -> Keys {
    let parts = Parts::of(declared);
    let mut keys = written(cib, &parts);
    if keys.is_empty() {
        return keys;
    }
    let rest = without(declared, &keys);
    let needed = &BTreeSet::from_iter(references(&rest)) - &ids(&rest);
    for element in declared.descendants().filter(|it| it.id().is_some_and(|id| needed.contains(id)))
    {
        let contains = |outer: &Element, inner: &Element| {
            outer.descendants().any(|it| std::ptr::eq(it, inner))
        };
        keys.retain(|key| {
            !parts.get(key).iter().any(|it| contains(it, element) || contains(element, it))
        });
    }
    keys
}

/// What `apply` leaves alone, and a note for each of these that the file would change. `loaded` is
/// `base` with the whole file.
pub(super) fn left_alone(
    cib: &Element,
    (base, loaded): (&Element, &Element),
    exported: &Exported,
) -> (Keys, Vec<String>) {
    let (now, file) = (Parts::of(base), Parts::of(loaded));
    let mut keys = written(cib, &Parts::of(cib));
    keys.extend(file.keys().filter(|key| is_drbds(key)).cloned());
    let is_outdated = |key: &&Key| now.differs(&file, key) && exported.is_unedited(key, &file);
    let outdated = Keys::from_iter(now.keys().filter(is_outdated).cloned());
    let unrecorded = &outdated - &keys;
    keys.extend(outdated);
    if keys.is_empty() {
        return (keys, Vec::new());
    }
    let in_file = ids(loaded);
    // The file may move an agent's resource into a group, or delete the owner of a pair.
    keys.retain(|key| match key.is_resource() {
        true => file.has(key) || !in_file.contains(&*key.owner),
        false => file.has_owner(key),
    });
    let objects = keys.iter().flat_map(|key| now.get(key)).flat_map(|it| ids(it));
    let remaining = &in_file | &objects.collect();
    // An agent's constraint is deleted with its resource.
    keys.retain(|key| {
        now.get(key).iter().flat_map(|it| references(it)).all(|id| remaining.contains(id))
    });
    let note = |key: &Key| {
        let what = match &key.pair {
            Some(pair) if key.owner.is_empty() => format!("{} of {}", pair.name, key.section),
            Some(pair) => format!("{} of {}", pair.name, key.owner),
            None => key.owner.clone(),
        };
        let why = match (unrecorded.contains(key), now.has(key)) {
            (true, _) => "it has changed since the export, perhaps by an agent",
            (_, true) => "an agent writes it",
            (_, false) => "an agent has removed it",
        };
        format!(
            "Left alone: {}, because {why}. --force overrides that.",
            escape_for_terminal(&what)
        )
    };
    let notes = keys.iter().filter(|key| now.differs(&file, key)).map(note).collect();
    (keys, notes)
}

pub(super) fn without_pairs(cib: &Element, keys: &Keys) -> Element {
    let mut copy = cib.clone();
    for section in copy.child_or_new("configuration").children_mut() {
        let name = section.name().to_owned();
        if !keys.iter().any(|key| key.section == name && key.pair.is_some()) {
            continue;
        }
        section.for_each_mut(&mut |owner| {
            let head = owner.without_children();
            remove_pairs(owner, |set, pair| {
                Key::of_pair(&name, &head, set, pair).is_some_and(|key| keys.contains(&key))
            });
        });
    }
    copy
}

pub(super) fn without(cib: &Element, keys: &Keys) -> Element {
    let mut copy = without_pairs(cib, keys);
    for section in copy.child_or_new("configuration").children_mut() {
        let name = section.name().to_owned();
        section
            .retain_children(|it| Key::of_object(&name, it).is_none_or(|it| !keys.contains(&it)));
    }
    copy
}
