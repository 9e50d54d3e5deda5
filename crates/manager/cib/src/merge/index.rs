//! Indexes a configuration's XML nodes by keys that stay the same across moves and edits.

use std::collections::BTreeMap;

use xml::{Element, Node};

use super::conflict::describe;
use super::references::is_reference;

/// Identifies an XML node across versions of a document.
pub(super) type Key = String;

#[derive(Debug)]
pub(super) struct Entry<'a> {
    pub node: &'a Node,
    pub parent: Key,
    pub children: Vec<Key>,
}

impl Entry<'_> {
    pub fn element(&self) -> Option<&Element> {
        match self.node {
            Node::Element(element) => Some(element),
            Node::Text(_) | Node::Comment(_) => None,
        }
    }
}

/// All nodes below a root, which has the empty key.
#[derive(Debug)]
pub(super) struct Index<'a> {
    pub root: Vec<Key>,
    pub entries: BTreeMap<Key, Entry<'a>>,
}

impl<'a> Index<'a> {
    pub fn new(root: &'a Element) -> Index<'a> {
        let mut index = Index { root: Vec::new(), entries: BTreeMap::new() };
        index.root = index.add_children(root, "");
        index
    }

    fn add_children(&mut self, parent: &'a Element, parent_key: &str) -> Vec<Key> {
        let mut keys = Vec::with_capacity(parent.nodes().len());
        for node in parent.nodes() {
            let wanted = key_of(node, parent_key);
            let mut key = wanted.clone();
            // Duplicates are numbered in document order.
            let mut occurrence = 1;
            while self.entries.contains_key(&key) {
                occurrence += 1;
                key = format!("{wanted} {occurrence}");
            }
            let entry = Entry { node, parent: parent_key.to_owned(), children: Vec::new() };
            self.entries.insert(key.clone(), entry);
            if let Node::Element(element) = node {
                let children = self.add_children(element, &key);
                if let Some(entry) = self.entries.get_mut(&key) {
                    entry.children = children;
                }
            }
            keys.push(key);
        }
        keys
    }

    pub fn get(&self, key: &str) -> Option<&Entry<'a>> {
        self.entries.get(key)
    }

    pub fn describe(&self, key: &str) -> String {
        self.get(key).and_then(Entry::element).map_or("the configuration".into(), describe)
    }

    /// Describes the object that an XML node is part of: the nearest enclosing resource, or else
    /// the outermost ancestor that has an id.
    pub fn owner(&self, key: &str) -> String {
        let mut owner = None;
        let mut at = self.get(key).map(|entry| entry.parent.as_str());
        while let Some(entry) = at.and_then(|key| self.get(key)) {
            if let Some(element) = entry.element().filter(|element| element.id().is_some()) {
                owner = Some(element);
                if matches!(element.name(), "primitive" | "group" | "clone" | "master" | "bundle") {
                    break;
                }
            }
            at = Some(&entry.parent);
        }
        owner.map_or_else(|| "the configuration".into(), describe)
    }

    pub fn children(&self, key: &str) -> &[Key] {
        if key.is_empty() {
            return &self.root;
        }
        self.entries.get(key).map_or(&[], |entry| &entry.children)
    }
}

/// The key of an XML node: `#ID` for an element with its own id. Other keys extend the parent's
/// key: with the name for an nvpair, the target for a reference, or else the tag name.
fn key_of(node: &Node, parent: &str) -> Key {
    let element = match node {
        Node::Element(element) => element,
        Node::Comment(text) => return format!("{parent}/!{text}"),
        Node::Text(text) => return format!("{parent}/'{text}"),
    };
    let name = element.name();
    match (element.id(), element.get("name"), element.get("id-ref")) {
        (_, Some(option), _) if name == "nvpair" => format!("{parent}/={option}"),
        // A remote node shares its id with its connection resource.
        (Some(id), _, _) if !is_reference(name) && name != "node" => format!("#{id}"),
        (Some(id), _, _) | (None, _, Some(id)) => format!("{parent}/{name}:{id}"),
        _ => format!("{parent}/{name}"),
    }
}
