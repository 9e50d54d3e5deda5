//! The tree edits behind the create, modify, delete and replace operations.
//!
//! These functions edit a copy that the caller discards on error. Versions, patches and validation
//! are handled in [`crate::request`].
//!
//! Source: `spec/cib.md` §6.

mod index;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xml::{Element, Node, NodePath, Nodes, XPath};

use self::index::{Index, MANY};
use crate::document::{find_or_make_section, find_section};
use crate::rc::ResultCode;

/// Effects of an operation that comparing the trees does not reveal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Effect {
    /// It counts as a change even if the trees are equal (a replace).
    pub forced: bool,
    /// The forced change is in the configuration section.
    pub forced_configuration: bool,
    /// The input was appended as it is, by a modify or at an XPath. Pacemaker 2.1.5 does not count
    /// a modify that appends as a configuration change, and our version numbers must match those of
    /// such peers. A create at an XPath shares the flag, but happens only in files.
    pub appended: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub struct CreateError {
    pub rc: ResultCode,
    /// `<failed>…</failed>`, the answer to the client.
    pub failed: Option<Element>,
}

impl From<ResultCode> for CreateError {
    fn from(rc: ResultCode) -> CreateError {
        CreateError { rc, failed: None }
    }
}

/// Adds new objects to a section. Without a section, this acts like [`modify`].
///
/// # Errors
/// [`ResultCode::EEXIST`] if an object exists, [`ResultCode::EINVAL`] if the section is missing, or
/// the error of [`modify`].
pub fn create(
    cib: &mut Element,
    section: &str,
    input: &Element,
    can_create: bool,
) -> Result<Effect, CreateError> {
    if input.name() == "cib" || matches!(section, "" | "cib" | "all") {
        return Ok(modify(cib, section, input, can_create)?);
    }
    // Unlike modify, create does not add a missing section.
    let path = find_section(cib, section);
    let mut target = path.and_then(|path| cib.element_at_mut(&path));
    let is_large = input.nodes().len() >= MANY;
    let mut index = target.as_deref().filter(|_| is_large).map(Index::new);
    let mut add = |object: &Element| {
        let added = match &mut target {
            Some(target) => add_object(target, index.as_mut(), object),
            None => Err(ResultCode::EINVAL),
        };
        added.map_err(|rc| CreateError {
            rc,
            failed: Some(Element::new("failed").with_child(failed(object, rc))),
        })
    };
    if input.name() == section {
        input.children().try_for_each(&mut add)?;
    } else {
        add(input)?;
    }
    Ok(Effect::default())
}

/// Appends an object to the first element an XPath matches.
///
/// # Errors
/// [`ResultCode::ENXIO`] if nothing matches.
pub fn create_xpath(cib: &mut Element, xpath: &str, input: &Element) -> Result<Effect, ResultCode> {
    let path = matches(cib, xpath).into_iter().next().ok_or(ResultCode::ENXIO)?;
    let target = cib.element_at_mut(&path).ok_or(ResultCode::ENXIO)?;
    target.push(input.clone());
    Ok(Effect { appended: true, ..Effect::default() })
}

fn failed(object: &Element, rc: ResultCode) -> Element {
    let mut failed = Element::new("failed_update");
    if let Some(id) = object.id() {
        failed.set("id", id);
    }
    failed
        .with("object_type", object.name())
        .with("operation", "cib_create")
        .with("reason", rc.description())
        .with_child(object.clone())
}

fn add_object(
    parent: &mut Element,
    index: Option<&mut Index>,
    object: &Element,
) -> Result<(), ResultCode> {
    let exists = match &index {
        Some(index) => index.has(object),
        None => parent.children().any(|child| {
            child.name() == object.name() && (object.id().is_none() || same_id(child, object))
        }),
    };
    if exists {
        return Err(ResultCode::EEXIST);
    }
    let mut added = Element::new(object.name());
    merge(&mut added, object);
    if let Some(index) = index {
        index.add(parent.nodes().len(), &added);
    }
    parent.push(added);
    Ok(())
}

fn same_id(a: &Element, b: &Element) -> bool {
    a.id() == b.id()
}

/// Merges the input into the element with the same name and id in a section.
///
/// # Errors
/// [`ResultCode::ENXIO`] if there is none and it may not be created.
pub fn modify(
    cib: &mut Element,
    section: &str,
    input: &Element,
    can_create: bool,
) -> Result<Effect, ResultCode> {
    let section_path = find_or_make_section(cib, section);
    let target = cib.element_at(&section_path).and_then(|top| find_below(top, input, true));
    if let Some(below) = target {
        let mut path = section_path;
        below.steps().for_each(|step| path.push(step));
        let target = cib.element_at_mut(&path).ok_or(ResultCode::ENXIO)?;
        merge(target, input);
        return Ok(Effect::default());
    }
    if !can_create {
        return Err(ResultCode::ENXIO);
    }
    cib.element_at_mut(&section_path).ok_or(ResultCode::ENXIO)?.push(input.clone());
    Ok(Effect { appended: true, ..Effect::default() })
}

/// Merges the input at the first (or every) XPath match that contains an element with the same name
/// and id. If `strict`, each match examined must contain one. If none does and `can_create` is set,
/// the input is appended to the first match.
///
/// # Errors
/// [`ResultCode::ENXIO`] if nothing was merged or appended, or if `strict` and a match contains no
/// such element.
pub fn modify_xpath(
    cib: &mut Element,
    xpath: &str,
    input: &Element,
    multiple: bool,
    can_create: bool,
    strict: bool,
) -> Result<Effect, ResultCode> {
    let paths = matches(cib, xpath);
    if paths.is_empty() {
        return Err(ResultCode::ENXIO);
    }
    let mut merged = false;
    for path in &paths {
        let Some(top) = cib.element_at_mut(path) else { continue };
        let Some(below) = find_below(top, input, true) else {
            if strict {
                return Err(ResultCode::ENXIO);
            }
            continue;
        };
        let Some(target) = top.element_at_mut(&below) else { continue };
        merge(target, input);
        merged = true;
        if !multiple {
            break;
        }
    }
    if merged {
        return Ok(Effect::default());
    }
    let first = paths.first().filter(|_| can_create).ok_or(ResultCode::ENXIO)?;
    cib.element_at_mut(first).ok_or(ResultCode::ENXIO)?.push(input.clone());
    Ok(Effect { appended: true, ..Effect::default() })
}

/// The path, relative to `top`, of the first element with the pattern's name and id (depth first).
fn find_below(top: &Element, pattern: &Element, include_top: bool) -> Option<NodePath> {
    fn walk(element: &Element, is_match: &impl Fn(&Element) -> bool, path: &mut NodePath) -> bool {
        for (position, node) in element.nodes().iter().enumerate() {
            if let Node::Element(child) = node {
                path.push(position);
                if is_match(child) || walk(child, is_match, path) {
                    return true;
                }
                path.pop();
            }
        }
        false
    }
    let is_match =
        |element: &Element| element.name() == pattern.name() && same_id(element, pattern);
    if include_top && is_match(top) {
        return Some(NodePath::root());
    }
    let mut path = NodePath::root();
    walk(top, &is_match, &mut path).then_some(path)
}

/// Copies attributes and children of `from` into `to`, recursively. Text is replaced. No
/// attribute or element is removed, except what a legacy `replace="a,b"` attribute names.
fn merge(to: &mut Element, from: &Element) {
    if let Some(replaced) = from.get("replace") {
        let names: Vec<&str> = replaced.split(',').map(str::trim).collect();
        to.retain_children(|child| !names.contains(&child.name()));
    }
    for (name, value) in from.attrs() {
        let new = expand(to, name, value);
        let new = new.as_deref().unwrap_or(value);
        if to.get(name) != Some(new) {
            to.set(name, new);
        }
    }
    // Removing text nodes shifts positions, which would invalidate the index.
    let is_text = |node: &Node| matches!(node, Node::Text(_));
    let mut index =
        (from.nodes().len() >= MANY && !from.nodes().iter().any(is_text)).then(|| Index::new(to));
    for node in from.nodes() {
        match node {
            Node::Element(child) => match &mut index {
                Some(index) => {
                    let position = index.counterpart(child);
                    merge_at(to, position, child);
                    let at = position.unwrap_or(to.nodes().len() - 1);
                    if let Some(Node::Element(merged)) = to.nodes().get(at) {
                        index.add(at, merged);
                    }
                }
                None => merge_child(to, child),
            },
            Node::Comment(text) => {
                let is_present = to
                    .nodes()
                    .iter()
                    .any(|node| matches!(node, Node::Comment(other) if other == text));
                if !is_present {
                    to.nodes_mut().push(node.clone());
                }
            }
            Node::Text(text) => {
                if to.text() != *text {
                    to.nodes_mut().retain(|node| !matches!(node, Node::Text(_)));
                    to.push_text(text.clone());
                }
            }
        }
    }
}

fn merge_child(to: &mut Element, child: &Element) {
    to.index_children();
    let is_match = |other: &Element| {
        other.name() == child.name()
            && child.get("id-ref").is_none_or(|id_ref| other.get("id-ref") == Some(id_ref))
    };
    let position = match child.id() {
        Some(id) => to.positions_of(child.name(), id).next(),
        None => (0..to.nodes().len()).find(|at| to.child_at(*at).is_some_and(is_match)),
    };
    merge_at(to, position, child);
}

/// Merges into the child at that position, or adds a new one.
fn merge_at(to: &mut Element, position: Option<usize>, child: &Element) {
    let Some(at) = position else {
        let mut added = Element::new(child.name());
        merge(&mut added, child);
        return to.push(added);
    };
    // Avoid copying a shared element if nothing changes.
    if !to.child_at(at).is_some_and(|target| contains(target, child))
        && let Some(target) = to.child_at_mut(at)
    {
        merge(target, child);
    }
}

/// True if merging `from` into `to` certainly changes nothing. A value that starts with its
/// attribute's name may be an increment (`name++`), so it counts as a possible change.
fn contains(to: &Element, from: &Element) -> bool {
    from.nodes().is_empty()
        && !from.has("replace")
        && from.attrs().all(|(name, value)| to.get(name) == Some(value) && !value.starts_with(name))
}

/// Evaluates `name++` or `name+=N`; `None` for any other value.
///
/// Source: `spec/cib.md` §6.6.
fn expand(target: &Element, name: &str, value: &str) -> Option<String> {
    let old = target.get(name)?;
    increment(name, old, value)
}

fn increment(name: &str, old: &str, value: &str) -> Option<String> {
    let rest = value.strip_prefix(name)?;
    let step = match rest.strip_prefix("++") {
        Some(_) => 1,
        None => score_of(rest.strip_prefix("+=")?),
    };
    Some((score_of(old) + step).min(1_000_000).to_string())
}

/// Parses a score, ignoring trailing text. INFINITY is 1,000,000; text without a number is 0.
fn score_of(text: &str) -> i64 {
    match text {
        "INFINITY" | "+INFINITY" => 1_000_000,
        "-INFINITY" => -1_000_000,
        _ => {
            let text = text.trim_start();
            let (sign, digits) = match text.strip_prefix('-') {
                Some(digits) => (-1, digits),
                None => (1, text.strip_prefix('+').unwrap_or(text)),
            };
            let end = digits.find(|c: char| !c.is_ascii_digit()).unwrap_or(digits.len());
            let number: i64 = if end == 0 { 0 } else { digits[..end].parse().unwrap_or(1_000_000) };
            (sign * number.min(1_000_000)).clamp(-1_000_000, 1_000_000)
        }
    }
}

/// Evaluates increments of attributes that had no value: `num="num++"` becomes 1. Skips subtrees
/// shared with `old`.
pub fn resolve_increments(old: &Element, new: &mut Element) {
    edit_unshared(Some(old), new, &mut |element| {
        let resolved: Vec<(String, String)> = element
            .attrs()
            .filter_map(|(name, value)| Some((name.to_owned(), increment(name, "0", value)?)))
            .collect();
        for (name, value) in resolved {
            element.set(&name, value);
        }
    });
}

/// Removes every element with a `__delete__` attribute. Skips subtrees shared with `old`. The
/// attribute manager asks for this with the request flag `MIXED_UPDATE`, to set some values and
/// delete others in one modify.
pub fn drop_deleted(old: &Element, new: &mut Element) {
    edit_unshared(Some(old), new, &mut |element| {
        if element.children().any(|child| child.has("__delete__")) {
            element.retain_children(|child| !child.has("__delete__"));
        }
    });
}

/// Calls `edit` on the element and on all below it that are not shared with `old`.
fn edit_unshared(old: Option<&Element>, new: &mut Element, edit: &mut impl FnMut(&mut Element)) {
    edit(new);
    // A changed child usually keeps its position, shifted by any removals, and new children are
    // usually appended. Search all old children only if that guess fails.
    let mut old_children: Option<OldChildren<'_>> = None;
    let old_nodes = old.map_or(Nodes::NONE, Element::nodes);
    let (mut n_removed, mut all_found) = (0, true);
    let mut next = 0;
    loop {
        let at = next + new.nodes().unchanged_from(next, old_nodes, next + n_removed);
        next = at + 1;
        let Some(node) = new.nodes().get(at) else { return };
        let Node::Element(child) = node else { continue };
        let old_at = |at: usize| match old_nodes.get(at) {
            Some(Node::Element(before)) => Some(before),
            _ => None,
        };
        let is_match = |before: &Arc<Element>| Arc::ptr_eq(before, child);
        let in_place = old_at(at + n_removed);
        if old_at(at + n_removed + 1).is_some_and(is_match) {
            n_removed += 1;
            continue;
        }
        let is_same =
            |before: &&Arc<Element>| (before.name(), before.id()) == (child.name(), child.id());
        let is_added = all_found && n_removed == 0 && at >= old_nodes.len();
        let before = match in_place.filter(is_same) {
            Some(before) => Some(before.as_ref()),
            None if is_added => None,
            None => {
                all_found = false;
                let old_children = old_children.get_or_insert_with(|| OldChildren::new(old));
                if old_children.shared.contains(&Arc::as_ptr(child)) {
                    continue;
                }
                old_children.by_key.get(&(child.name(), child.id())).copied()
            }
        };
        if let Some(child) = new.child_at_mut(at) {
            edit_unshared(before, child, edit);
        }
    }
}

/// The children of an element before a change.
struct OldChildren<'a> {
    /// Their addresses, to recognise a child that the new element still shares.
    shared: BTreeSet<*const Element>,
    /// The first child with each name and id. `(name, None)` gives the first child with that name.
    by_key: BTreeMap<(&'a str, Option<&'a str>), &'a Element>,
}

impl<'a> OldChildren<'a> {
    fn new(parent: Option<&'a Element>) -> OldChildren<'a> {
        let mut old_children = OldChildren { shared: BTreeSet::new(), by_key: BTreeMap::new() };
        for child in parent.into_iter().flat_map(Element::shared_children) {
            old_children.shared.insert(Arc::as_ptr(child));
            old_children.by_key.entry((child.name(), None)).or_insert(child);
            old_children.by_key.entry((child.name(), child.id())).or_insert(child);
        }
        old_children
    }
}

/// Removes the first element in the section that has the input's name, id and attributes. If the
/// input is named after the section, does so for each of its children. Succeeds if nothing matches.
///
/// # Errors
/// Never fails; the signature matches the other operations.
pub fn delete(cib: &mut Element, section: &str, input: &Element) -> Result<Effect, ResultCode> {
    let Some(top) = find_section(cib, section) else { return Ok(Effect::default()) };
    if input.name() == section {
        let is_large = input.nodes().len() >= MANY;
        if is_large && cib.element_at_mut(&top).is_some_and(|top| delete_many(top, input)) {
            return Ok(Effect::default());
        }
        for pattern in input.children() {
            delete_one(cib, &top, pattern);
        }
    } else {
        delete_one(cib, &top, input);
    }
    Ok(Effect::default())
}

/// Whether an element has the name, id and all attributes of a pattern.
fn is_match(element: &Element, pattern: &Element) -> bool {
    element.name() == pattern.name()
        && pattern.attrs().all(|(name, value)| {
            element.get(name).is_some_and(|own| {
                if name == "id" { own == value } else { own.eq_ignore_ascii_case(value) }
            })
        })
}

/// Deletes the children that match many patterns in one pass. Returns false without changes if a
/// pattern might match something other than a direct child.
fn delete_many(top: &mut Element, patterns: &Element) -> bool {
    let mut children = BTreeMap::new();
    for (at, node) in top.nodes().iter().enumerate() {
        if let Node::Element(child) = node
            && children.insert((child.name(), child.id()), (at, child)).is_some()
        {
            return false;
        }
    }
    let below: BTreeSet<_> = top
        .children()
        .flat_map(|child| child.descendants().skip(1))
        .map(|element| (element.name(), element.id()))
        .collect();
    let mut gone = BTreeSet::new();
    for pattern in patterns.children() {
        let key = (pattern.name(), pattern.id());
        if pattern.id().is_none() || below.contains(&key) {
            return false;
        }
        if let Some((at, child)) = children.get(&key)
            && is_match(child, pattern)
        {
            gone.insert(*at);
        }
    }
    let mut at = 0..;
    top.nodes_mut().retain(|_| at.next().is_some_and(|at: usize| !gone.contains(&at)));
    true
}

fn delete_one(cib: &mut Element, top: &NodePath, pattern: &Element) {
    fn walk(element: &Element, pattern: &Element, path: &mut NodePath) -> bool {
        for (position, node) in element.nodes().iter().enumerate() {
            if let Node::Element(child) = node {
                path.push(position);
                if is_match(child, pattern) || walk(child, pattern, path) {
                    return true;
                }
                path.pop();
            }
        }
        false
    }
    let mut path = top.clone();
    let found = cib.element_at(top).is_some_and(|element| walk(element, pattern, &mut path));
    if found {
        cib.remove_at(&path);
    }
}

/// Removes the first (or every) match of an XPath. Succeeds if nothing matches.
///
/// # Errors
/// [`ResultCode::EINVAL`] if the root itself matches.
pub fn delete_xpath(cib: &mut Element, xpath: &str, multiple: bool) -> Result<Effect, ResultCode> {
    let mut paths = matches(cib, xpath);
    if !multiple {
        paths.truncate(1);
    }
    if paths.iter().any(NodePath::is_root) {
        return Err(ResultCode::EINVAL);
    }
    // Skip matches inside other matches. Delete in reverse order so that the paths stay valid.
    let mut outermost: Vec<NodePath> = Vec::new();
    for path in paths {
        if !outermost.last().is_some_and(|outer| path.is_within(outer)) {
            outermost.push(path);
        }
    }
    for path in outermost.iter().rev() {
        cib.remove_at(path);
    }
    Ok(Effect::default())
}

/// Replaces the first element with the name and id of the input. With `force_change`, this is a
/// change even if both are equal.
///
/// # Errors
/// [`ResultCode::ENXIO`] if there is none.
pub fn replace(
    cib: &mut Element,
    section: &str,
    input: &Element,
    force_change: bool,
) -> Result<Effect, ResultCode> {
    let top = if input.name() == section { "" } else { section };
    let top = find_section(cib, top).ok_or(ResultCode::ENXIO)?;
    let below = cib.element_at(&top).and_then(|element| {
        if input.id().is_some() {
            find_below(element, input, false)
        } else {
            find_named(element, input.name())
        }
    });
    let mut path = top;
    below.ok_or(ResultCode::ENXIO)?.steps().for_each(|step| path.push(step));
    // `configuration` itself changes only if something in it does.
    let forced_configuration = force_change
        && find_section(cib, "configuration")
            .is_some_and(|top| path != top && path.is_within(&top));
    let target = cib.element_at_mut(&path).ok_or(ResultCode::ENXIO)?;
    *target = input.clone();
    Ok(Effect { forced: force_change, forced_configuration, ..Effect::default() })
}

fn find_named(top: &Element, name: &str) -> Option<NodePath> {
    let found = XPath::parse(&format!("//{name}")).ok()?.paths(top).ok()?;
    found.into_iter().find(|path| !path.is_root())
}

/// Replaces the first (or every) match of an XPath by the input, which goes to the end of the
/// match's parent.
///
/// # Errors
/// [`ResultCode::ENXIO`] if nothing matches, [`ResultCode::EINVAL`] if the root does.
pub fn replace_xpath(
    cib: &mut Element,
    xpath: &str,
    input: &Element,
    multiple: bool,
) -> Result<Effect, ResultCode> {
    let mut paths = matches(cib, xpath);
    if paths.is_empty() {
        return Err(ResultCode::ENXIO);
    }
    if !multiple {
        paths.truncate(1);
    }
    let in_configuration = find_section(cib, "configuration")
        .is_some_and(|top| paths.iter().any(|path| path.is_within(&top)));
    for path in paths.iter().rev() {
        let parent = path.parent().ok_or(ResultCode::EINVAL)?;
        cib.remove_at(path);
        if let Some(parent) = cib.element_at_mut(&parent) {
            parent.push(input.clone());
        }
    }
    Ok(Effect { forced: true, forced_configuration: in_configuration, ..Effect::default() })
}

/// The paths of the elements that an XPath matches. As upstream, an invalid XPath matches nothing.
/// Neither does one above the limits, because a CIB reply has no field for the reason.
pub fn matches(cib: &Element, xpath: &str) -> Vec<NodePath> {
    XPath::parse(xpath).and_then(|xpath| xpath.targets(cib)).unwrap_or_default()
}

#[cfg(test)]
mod tests;
