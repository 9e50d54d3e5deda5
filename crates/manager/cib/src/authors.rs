//! The record of the parts of the configuration whose last writer was a resource agent.
//!
//! It is a list of [`Key`]s in an attribute of `<status>`, which has no schema. Digests omit that
//! attribute, so a node that does not keep the record still has an equal CIB. Unlike most of the
//! status, it is saved to disk.
//!
//! Source: `spec/cib.md` §5.5.

use std::collections::{BTreeMap, BTreeSet};

use base::author::Author;
use xml::Element;

use crate::diff::same;

const ATTRIBUTE: &str = "update-client";
/// The number of deleted parts that stay in the record, so that an old file does not restore them.
const DELETED_MAX: usize = 100;

/// Identifies an object or a pair. A file has no ids for pairs, so they are known by name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub section: String,
    /// The id of the object, the name of the node, or the id of the set of cluster options. It is
    /// empty for defaults.
    pub owner: String,
    pub pair: Option<Pair>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pair {
    /// The element name of its set.
    pub set: String,
    pub name: String,
}

impl Key {
    /// The key of a child of `section`. Nodes and sets have none, only their pairs.
    pub fn of_object(section: &str, object: &Element) -> Option<Key> {
        let id = object.id().filter(|_| section != "nodes" && !is_set(object))?;
        Some(Key { section: section.into(), owner: id.into(), pair: None })
    }

    /// `owner` is the parent of `set`. The pairs of operations, alerts and the like have no key.
    pub fn of_pair(section: &str, owner: &Element, set: &Element, pair: &Element) -> Option<Key> {
        let name = pair.get("name").filter(|_| is_set(set) && pair.name() == "nvpair")?;
        let owner = match owner.name() {
            "crm_config" => set.id()?,
            "rsc_defaults" | "op_defaults" => "",
            _ => name_of_owner(owner)?,
        };
        let pair = Pair { set: set.name().into(), name: name.into() };
        Some(Key { section: section.into(), owner: owner.into(), pair: Some(pair) })
    }

    pub fn is_resource(&self) -> bool {
        self.section == "resources" && self.pair.is_none()
    }

    fn parse(word: &str) -> Option<Key> {
        let unescape =
            |part: &str| part.replace("%20", " ").replace("%2F", "/").replace("%25", "%");
        let mut parts = word.split('/').map(unescape);
        let (section, owner) = (parts.next()?, parts.next()?);
        let pair = parts.next().zip(parts.next()).map(|(set, name)| Pair { set, name });
        Some(Key { section, owner, pair })
    }

    /// The form in the record.
    pub fn word(&self) -> String {
        let escape = |it: &String| it.replace('%', "%25").replace('/', "%2F").replace(' ', "%20");
        let pair = self.pair.iter().flat_map(|it| [&it.set, &it.name]);
        Vec::from_iter([&self.section, &self.owner].into_iter().chain(pair).map(escape)).join("/")
    }
}

fn is_set(element: &Element) -> bool {
    matches!(
        element.name(),
        "cluster_property_set" | "instance_attributes" | "meta_attributes" | "utilization"
    )
}

fn name_of_owner(element: &Element) -> Option<&str> {
    match element.name() {
        "node" => element.get("uname").or(element.id()),
        "primitive" | "template" | "group" | "clone" | "master" | "bundle" => element.id(),
        _ => None,
    }
}

/// The objects and pairs of a configuration.
#[derive(Default)]
pub struct Parts<'a> {
    /// An owner can have several pairs of one name, in sets with rules.
    all: BTreeMap<Key, Vec<&'a Element>>,
    /// The nodes and resources, each with its section.
    owners: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> Parts<'a> {
    pub fn of(cib: &'a Element) -> Parts<'a> {
        let mut parts = Parts::default();
        for section in cib.child("configuration").into_iter().flat_map(Element::children) {
            let name = section.name();
            let objects = section.children().map(|it| (Key::of_object(name, it), it));
            let pairs = section.descendants().flat_map(|owner| {
                let pairs =
                    owner.children().flat_map(|set| set.children().map(move |it| (set, it)));
                pairs.map(move |(set, pair)| (Key::of_pair(name, owner, set, pair), pair))
            });
            for (key, element) in objects.chain(pairs).filter_map(|(key, it)| Some((key?, it))) {
                parts.all.entry(key).or_default().push(element);
            }
            let owners = section.descendants().filter_map(name_of_owner);
            parts.owners.extend(owners.map(|owner| (name, owner)));
        }
        parts
    }

    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        self.all.keys()
    }

    pub fn get(&self, key: &Key) -> &[&'a Element] {
        self.all.get(key).map_or(&[], Vec::as_slice)
    }

    pub fn has(&self, key: &Key) -> bool {
        self.all.contains_key(key)
    }

    /// False if the key belongs to a node or resource that does not exist.
    pub fn has_owner(&self, key: &Key) -> bool {
        !matches!(&*key.section, "nodes" | "resources")
            || self.owners.contains(&(&*key.section, &*key.owner))
    }

    pub fn differs(&self, other: &Parts<'_>, key: &Key) -> bool {
        let (ours, theirs) = (self.get(key), other.get(key));
        let is_same = |(a, b): (&&Element, &&Element)| match key.pair {
            Some(_) => a.get("value") == b.get("value"),
            None => same(a, b),
        };
        ours.len() != theirs.len() || !ours.iter().zip(theirs).all(is_same)
    }
}

pub(crate) fn text(cib: &Element) -> Option<&str> {
    cib.child("status")?.get(ATTRIBUTE)
}

/// Never adds a status section, because that would change the digest.
pub(crate) fn set_text(cib: &mut Element, new: Option<&str>) {
    if text(cib) != new
        && let Some(status) = cib.child_mut("status")
    {
        match new {
            Some(new) => status.set(ATTRIBUTE, new),
            None => drop(status.unset(ATTRIBUTE)),
        }
    }
}

/// What agents have written or deleted, in the order of their first writes.
pub fn written_by_agents(cib: &Element) -> impl Iterator<Item = Key> {
    text(cib).unwrap_or_default().split(' ').filter_map(Key::parse)
}

/// Updates the record of `new`, after `author` has changed the configuration of `old`.
pub(crate) fn note(old: &Element, new: &mut Element, author: Author) {
    if author != Author::Agent && text(old).is_none() {
        return;
    }
    let (before, after) = (Parts::of(old), Parts::of(new));
    let mut keys = Vec::from_iter(written_by_agents(old));
    if author == Author::Agent {
        let mut known = BTreeSet::from_iter(keys.iter().cloned());
        // A new resource is recorded as a whole, and an existing one pair by pair.
        let is_recorded =
            |key: &Key| key.section != "resources" || key.is_resource() != before.has_owner(key);
        let changed = before.keys().chain(after.keys()).filter(|it| before.differs(&after, it));
        keys.extend(changed.filter(|it| is_recorded(it) && known.insert((*it).clone())).cloned());
    } else {
        keys.retain(|key| !before.differs(&after, key));
    }
    keys.retain(|key| after.has_owner(key));
    let mut deleted = keys.iter().filter(|key| !after.has(key)).count();
    keys.retain(|key| {
        let is_dropped = deleted > DELETED_MAX && !after.has(key);
        deleted -= usize::from(is_dropped);
        !is_dropped
    });
    let words = Vec::from_iter(keys.iter().map(Key::word)).join(" ");
    set_text(new, Some(words.as_str()).filter(|it| !it.is_empty()));
}

#[cfg(test)]
mod tests;
