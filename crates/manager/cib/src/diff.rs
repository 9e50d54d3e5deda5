//! Computes the patch (`<diff format="2">`) between two documents.
//!
//! Shared subtrees are skipped, so a change to one attribute costs only the path from the root to
//! it. The order of changes, and which of two swapped siblings counts as moved, match upstream.
//!
//! Source: `spec/cib.md` §9.1–§9.3.

use std::collections::BTreeMap;
use std::sync::Arc;

use xml::{Element, Node, Nodes};

use crate::version::{COUNTERS, CibVersion};

/// The patch from `old` to `new`, without digest; `None` if they are equal.
pub fn diff(old: &Element, new: &Element) -> Option<Element> {
    make(old, new, Changes::default())
}

/// Like [`diff`], but ignores the order of attributes (`crm_diff --cib`).
pub fn diff_significant(old: &Element, new: &Element) -> Option<Element> {
    make(old, new, Changes { ignore_attr_order: true, ..Changes::default() })
}

fn make(old: &Element, new: &Element, mut changes: Changes) -> Option<Element> {
    changes.compare(old, new, &mut String::new());
    if changes.deletions.is_empty() && changes.rest.is_empty() {
        return None;
    }
    let mut patch = Element::new("diff").with("format", "2");
    patch.push(
        Element::new("version")
            .with_child(version_element("source", CibVersion::of(old)))
            .with_child(version_element("target", CibVersion::of(new))),
    );
    for change in changes.deletions.into_iter().chain(changes.rest) {
        patch.push(change);
    }
    Some(patch)
}

fn version_element(name: &str, version: CibVersion) -> Element {
    let mut element = Element::new(name);
    for (counter, value) in COUNTERS.into_iter().zip(version.fields()) {
        element.set(counter, value.to_string());
    }
    element
}

/// True if the documents differ inside `configuration` (its own attributes included).
pub fn configuration_changed(old: &Element, new: &Element) -> bool {
    let (old, new) = (shared(old, "configuration"), shared(new, "configuration"));
    match (old, new) {
        (Some(old), Some(new)) => !Arc::ptr_eq(old, new) && !same(old, new),
        (None, None) => false,
        _ => true,
    }
}

fn shared<'a>(cib: &'a Element, name: &str) -> Option<&'a Arc<Element>> {
    cib.shared_children().find(|child| child.name() == name)
}

/// Compares for equality, skipping shared subtrees.
pub fn same(a: &Element, b: &Element) -> bool {
    std::ptr::eq(a, b)
        || a.name() == b.name()
            && a.attrs().eq(b.attrs())
            && a.nodes().len() == b.nodes().len()
            && same_children(a.nodes(), b.nodes())
}

/// For lists of the same length.
fn same_children(a: &Nodes, b: &Nodes) -> bool {
    let mut at = 0;
    loop {
        at += a.unchanged_from(at, b, at);
        match (a.get(at), b.get(at)) {
            (Some(Node::Element(a)), Some(Node::Element(b))) if same(a, b) => at += 1,
            (node, _) => return node.is_none(),
        }
    }
}

#[derive(Default)]
struct Changes {
    ignore_attr_order: bool,
    /// A patch lists these first.
    deletions: Vec<Element>,
    /// Creations, modifications and moves.
    rest: Vec<Element>,
}

/// How a new child relates to the old children.
#[derive(Clone, Copy)]
struct NewChild {
    /// Its position among the old children; `None` if it was created.
    old: Option<usize>,
    moved: bool,
}

impl Changes {
    /// Compares two versions of an element; `path` is the XPath of its parent.
    fn compare(&mut self, old: &Element, new: &Element, path: &mut String) {
        let parent_len = path.len();
        new.push_step(path);
        if !old.attrs().eq(new.attrs())
            && let Some(change) = modification(old, new, path, self.ignore_attr_order)
        {
            self.rest.push(change);
        }
        let longer = old.nodes().len().max(new.nodes().len());
        if old.nodes().unchanged_from(0, new.nodes(), 0) < longer {
            self.compare_children(old, new, path);
        }
        path.truncate(parent_len);
    }

    fn compare_children(&mut self, old: &Element, new: &Element, path: &mut String) {
        if let Some(edits) = few_edits(old, new) {
            for edit in edits {
                match edit {
                    Edit::Modified(before, after) => self.compare(before, after, path),
                    Edit::Deleted(child) => {
                        let mut path = path.clone();
                        child.push_step(&mut path);
                        self.deletions.push(deletion(path));
                    }
                    Edit::Appended(at, _) => self.rest.push(creation(&new.nodes()[at], at, path)),
                }
            }
            return;
        }
        let Some(children) = match_children(old, new) else {
            return self.recreate_children(old, new, path);
        };
        let mut survives = vec![false; old.nodes().len()];
        for old_at in children.iter().filter_map(|child| child.old) {
            survives[old_at] = true;
        }
        // Deletions are listed in the old document's order, so deletions of children are
        // interleaved with deletions inside their siblings.
        let before = std::mem::take(&mut self.deletions);
        let mut below: BTreeMap<usize, Vec<Element>> = BTreeMap::new();
        let moved = mark_moves(&children, &survives);
        for (position, (node, child)) in new.nodes().iter().zip(moved).enumerate() {
            let Some(old_at) = child.old else {
                self.rest.push(creation(node, position, path));
                continue;
            };
            if let (Some(Node::Element(before)), Node::Element(after)) =
                (old.nodes().get(old_at), node)
                && !Arc::ptr_eq(before, after)
            {
                self.compare(before, after, path);
                below.insert(old_at, std::mem::take(&mut self.deletions));
            }
            if child.moved {
                let change = Element::new("change")
                    .with("operation", "move")
                    .with("path", step_path(path, node))
                    .with("position", position.to_string());
                self.rest.push(change);
            }
        }
        self.deletions = before;
        self.delete_children(old, &survives, below, path);
    }

    /// Emits the deletions of children, interleaved with `below`: the deletions inside surviving
    /// children, by old position. A comment is addressed by the position that it has once the
    /// preceding deletions are applied.
    fn delete_children(
        &mut self,
        old: &Element,
        survives: &[bool],
        mut below: BTreeMap<usize, Vec<Element>>,
        path: &str,
    ) {
        let mut gone = 0;
        for (position, node) in old.nodes().iter().enumerate() {
            if survives.get(position) == Some(&true) {
                self.deletions.extend(below.remove(&position).into_iter().flatten());
                continue;
            }
            if matches!(node, Node::Text(_)) {
                continue;
            }
            let mut change = deletion(step_path(path, node));
            if matches!(node, Node::Comment(_)) {
                change.set("position", (position - gone).to_string());
            }
            self.deletions.push(change);
            gone += 1;
        }
    }

    /// Deletes and recreates all children. Used when name and id do not identify them.
    fn recreate_children(&mut self, old: &Element, new: &Element, path: &str) {
        let mut comments = 0;
        for (position, node) in old.nodes().iter().enumerate() {
            if matches!(node, Node::Comment(_)) {
                let position = (position - comments).to_string();
                self.deletions.push(deletion(step_path(path, node)).with("position", position));
                comments += 1;
            }
        }
        // A path without an id matches the first element of that name, so it must come last.
        for has_id in [true, false] {
            for node in old.nodes() {
                if matches!(node, Node::Element(element) if element.id().is_some() == has_id) {
                    self.deletions.push(deletion(step_path(path, node)));
                }
            }
        }
        for (position, node) in new.nodes().iter().enumerate() {
            if !matches!(node, Node::Text(_)) {
                self.rest.push(creation(node, position, path));
            }
        }
    }
}

fn step_path(path: &str, node: &Node) -> String {
    let mut full = path.to_owned();
    match node {
        Node::Element(element) => element.push_step(&mut full),
        Node::Comment(_) => full.push_str("/comment"),
        Node::Text(_) => full.push_str("/text"),
    }
    full
}

fn deletion(path: String) -> Element {
    Element::new("change").with("operation", "delete").with("path", path)
}

fn creation(node: &Node, position: usize, path: &str) -> Element {
    let mut change = Element::new("change")
        .with("operation", "create")
        .with("path", path)
        .with("position", position.to_string());
    change.nodes_mut().push(node.clone());
    change
}

/// Sets attributes whose value or position changed, and unsets removed ones.
fn modification(old: &Element, new: &Element, path: &str, ignore_order: bool) -> Option<Element> {
    let mut list = Element::new("change-list");
    let moved = if ignore_order { Vec::new() } else { moved_attrs(old, new) };
    for (name, value) in new.attrs() {
        if old.get(name) != Some(value) || moved.contains(&name) {
            let change = Element::new("change-attr").with("name", name).with("operation", "set");
            list.push(change.with("value", value));
        }
    }
    for (name, _) in old.attrs() {
        if !new.has(name) {
            list.push(Element::new("change-attr").with("name", name).with("operation", "unset"));
        }
    }
    if list.is_leaf() {
        return None;
    }
    let result = new.without_children();
    let change = Element::new("change")
        .with("operation", "modify")
        .with("path", path)
        .with_child(list)
        .with_child(Element::new("change-result").with_child(result));
    Some(change)
}

/// Finds moved attributes, using the same algorithm as [`mark_moves`], except that created and
/// deleted attributes are counted too.
fn moved_attrs<'a>(old: &Element, new: &'a Element) -> Vec<&'a str> {
    let mut moved = Vec::new();
    let mut uncounted = Vec::new();
    let mut before_new = 0_usize;
    for (name, _) in new.attrs() {
        let names = || old.attrs().map(|(name, _)| name);
        let Some(at) = names().position(|other| other == name) else {
            before_new += 1;
            continue;
        };
        let before_old = names().take(at).filter(|other| !uncounted.contains(other)).count();
        match before_old.cmp(&before_new) {
            std::cmp::Ordering::Equal => before_new += 1,
            std::cmp::Ordering::Greater => {
                moved.push(name);
                uncounted.push(name);
                before_new += 1;
            }
            std::cmp::Ordering::Less => moved.push(name),
        }
    }
    moved
}

/// What happened to one child element.
enum Edit<'a> {
    Modified(&'a Element, &'a Element),
    Deleted(&'a Element),
    Appended(usize, &'a Element),
}

/// The fast path for long child lists: a few elements were modified, deleted or appended, and the
/// others kept their order. It reads no child that both versions share.
fn few_edits<'a>(old: &'a Element, new: &'a Element) -> Option<Vec<Edit<'a>>> {
    const FEW: usize = 64;
    // How many children the path of `child` matches, up to two.
    let matches = |parent: &Element, child: &Element| match child.id() {
        Some(id) => parent.positions_of(child.name(), id).take(2).count(),
        None => parent.children_named(child.name()).take(2).count(),
    };
    let mut edits = Vec::new();
    let (mut old_at, mut at) = (0, 0);
    loop {
        let unchanged = old.nodes().unchanged_from(old_at, new.nodes(), at);
        (old_at, at) = (old_at + unchanged, at + unchanged);
        let Some(node) = old.nodes().get(old_at) else { break };
        match (node, new.nodes().get(at)) {
            _ if edits.len() == FEW => return None,
            (Node::Element(before), Some(Node::Element(after)))
                if (before.name(), before.id()) == (after.name(), after.id()) =>
            {
                edits.push(Edit::Modified(before, after));
                at += 1;
            }
            (Node::Element(before), _) => edits.push(Edit::Deleted(before)),
            // A comment is identified by its position.
            _ => return None,
        }
        old_at += 1;
    }
    if edits.len() + new.nodes().len() - at > FEW {
        return None;
    }
    for at in at..new.nodes().len() {
        edits.push(Edit::Appended(at, new.child_at(at)?));
    }
    // A path must not also match a sibling, and a deleted element must not have moved.
    let is_clear = |edit: &Edit<'_>| match edit {
        Edit::Modified(_, child) | Edit::Appended(_, child) => matches(new, child) == 1,
        Edit::Deleted(child) => matches(old, child) == 1 && matches(new, child) == 0,
    };
    edits.iter().all(is_clear).then_some(edits)
}

/// Pairs new children with old ones: elements by name and id, comments by text and position. `None`
/// if siblings have the same name and id (or no id), or if text nodes differ.
fn match_children(old: &Element, new: &Element) -> Option<Vec<NewChild>> {
    let texts = |element: &Element| -> Vec<(usize, String)> {
        let texts = element.nodes().iter().enumerate().filter_map(|(at, node)| match node {
            Node::Text(text) => Some((at, text.to_string())),
            _ => None,
        });
        texts.collect()
    };
    if texts(old) != texts(new) {
        return None;
    }
    if ambiguous(old) || ambiguous(new) {
        return None;
    }
    let mut by_key: BTreeMap<(&str, Option<&str>), usize> = BTreeMap::new();
    for (position, node) in old.nodes().iter().enumerate() {
        if let Node::Element(child) = node {
            by_key.insert((child.name(), child.id()), position);
        }
    }
    let mut children = Vec::with_capacity(new.nodes().len());
    for (position, node) in new.nodes().iter().enumerate() {
        let old_at = match node {
            Node::Element(child) => by_key.get(&(child.name(), child.id())).copied(),
            other => old.nodes().get(position).filter(|node| *node == other).map(|_| position),
        };
        children.push(NewChild { old: old_at, moved: false });
    }
    Some(children)
}

/// Whether a child's path also matches a sibling: both have the same name, and either the ids are
/// equal or one has no id.
fn ambiguous(parent: &Element) -> bool {
    let mut keys: Vec<_> = parent.children().map(|child| (child.name(), child.id())).collect();
    keys.sort_unstable();
    keys.windows(2).any(|pair| pair[0] == pair[1] || pair[0].0 == pair[1].0 && pair[0].1.is_none())
}

/// Decides which surviving children moved. A child moved if the number of siblings before it
/// differs between old and new. Its old or new position is then excluded from later counts.
fn mark_moves(children: &[NewChild], survives: &[bool]) -> Vec<NewChild> {
    let mut counted = Counter::new(survives);
    let mut before_new = 0_usize;
    let mut marked = children.to_vec();
    for child in &mut marked {
        let Some(old_at) = child.old else { continue };
        let before_old = counted.before(old_at);
        match before_old.cmp(&before_new) {
            std::cmp::Ordering::Equal => before_new += 1,
            std::cmp::Ordering::Greater => {
                child.moved = true;
                counted.skip(old_at);
                before_new += 1;
            }
            std::cmp::Ordering::Less => child.moved = true,
        }
    }
    // Unmoved children must keep their relative order, or the patch would give a wrong result.
    let stay: Vec<usize> =
        marked.iter().filter(|child| !child.moved).filter_map(|child| child.old).collect();
    if stay.windows(2).any(|pair| pair[0] > pair[1]) {
        let mut last = None;
        for child in &mut marked {
            child.moved = child.old.is_some() && child.old < last;
            last = last.max(child.old);
        }
    }
    marked
}

/// A Fenwick tree: counts the set flags before a position while flags are being cleared.
struct Counter {
    sums: Vec<usize>,
    flags: Vec<bool>,
}

impl Counter {
    fn new(flags: &[bool]) -> Counter {
        let mut counter = Counter { sums: vec![0; flags.len() + 1], flags: flags.to_vec() };
        for (position, flag) in flags.iter().enumerate() {
            if *flag {
                counter.add(position, true);
            }
        }
        counter
    }

    /// Increments the count at `position` if `up`, otherwise decrements it.
    fn add(&mut self, position: usize, up: bool) {
        let mut at = position + 1;
        while let Some(sum) = self.sums.get_mut(at) {
            if up {
                *sum += 1;
            } else {
                *sum -= 1;
            }
            at += at & at.wrapping_neg();
        }
    }

    fn before(&self, position: usize) -> usize {
        let mut at = position;
        let mut sum = 0;
        while at > 0 {
            sum += self.sums[at];
            at -= at & at.wrapping_neg();
        }
        sum
    }

    /// Clears the flag at `position`.
    fn skip(&mut self, position: usize) {
        if std::mem::replace(&mut self.flags[position], false) {
            self.add(position, false);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_patch_equals_one_captured_from_pacemaker() {
        let old = xml::parse(
            "<cib epoch='1' num_updates='2' admin_epoch='0'><configuration><nodes>\
             <node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes>\
             <resources><!--c1--><primitive id='A' description='d' type='x'/></resources>\
             </configuration></cib>",
        )
        .unwrap();
        let new = xml::parse(
            "<cib epoch='2' num_updates='0' admin_epoch='0'><configuration><nodes>\
             <node id='2' uname='n2'/><node id='1' uname='n1' description='z'/>\
             <node id='4' uname='n4'/></nodes>\
             <resources><!--c2--><primitive id='A' type='x'/></resources>\
             </configuration></cib>",
        )
        .unwrap();
        let patch = diff(&old, &new).unwrap();
        let changes: Vec<String> = patch
            .children_named("change")
            .map(|change| {
                let get = |name| change.get(name).unwrap_or("-");
                format!("{} {} {}", get("operation"), get("path"), get("position"))
            })
            .collect();
        assert_eq!(
            changes,
            [
                "delete /cib/configuration/nodes/node[@id='3'] -",
                "delete /cib/configuration/resources/comment 0",
                "modify /cib -",
                "move /cib/configuration/nodes/node[@id='2'] 0",
                "modify /cib/configuration/nodes/node[@id='1'] -",
                "move /cib/configuration/nodes/node[@id='1'] 1",
                "create /cib/configuration/nodes 2",
                "create /cib/configuration/resources 0",
                "modify /cib/configuration/resources/primitive[@id='A'] -",
            ]
        );
        assert_eq!(
            patch.child("version").unwrap().to_text(),
            "<version><source admin_epoch=\"0\" epoch=\"1\" num_updates=\"2\"/>\
             <target admin_epoch=\"0\" epoch=\"2\" num_updates=\"0\"/></version>"
        );
        assert_eq!(
            patch.children_named("change").nth(2).unwrap().child("change-list").unwrap().to_text(),
            "<change-list><change-attr name=\"epoch\" operation=\"set\" value=\"2\"/>\
             <change-attr name=\"num_updates\" operation=\"set\" value=\"0\"/></change-list>"
        );
        assert!(diff(&old, &old.clone()).is_none());
    }
    #[test]
    fn subtree_sharing_does_not_affect_the_patch() {
        let text = |more: &str| {
            let many: String =
                (0..50).map(|at| format!("<r id='{at}'><op id='{at}-a'/></r>")).collect();
            format!("<cib epoch='1'><status>{many}{more}<!--end--></status></cib>")
        };
        let old = xml::parse(&text("")).unwrap();
        let status = |cib: &mut Element, edit: &dyn Fn(&mut Element)| {
            edit(cib.at_mut(&["status"]).unwrap());
        };
        let edits: [&dyn Fn(&mut Element); 5] = [
            &|status| status.children_mut().nth(7).unwrap().set("x", "y"),
            &|status| {
                for at in [40, 3] {
                    let child = status.children_mut().nth(at).unwrap();
                    child.clear_children();
                    child.push(Element::new("op").with("id", "new"));
                }
            },
            &|status| status.push(Element::new("r").with("id", "new")),
            // A duplicate name and id.
            &|status| status.push(Element::new("r").with("id", "7")),
            &|status| status.retain_children(|child| child.id() != Some("7")),
        ];
        for (at, edit) in edits.into_iter().enumerate() {
            let mut new = old.clone();
            status(&mut new, edit);
            let shared = diff(&old, &new).unwrap();
            let reparsed = diff(&xml::parse(&old.to_text()).unwrap(), &new).unwrap();
            assert_eq!(shared.to_text(), reparsed.to_text(), "edit {at}");
        }
    }
}
