//! The element tree and its accessors.

mod id_index;
mod nodes;

use std::borrow::Cow;
use std::sync::Arc;

use ecow::EcoString;

pub use self::nodes::Nodes;
use crate::attrs::Attrs;
use crate::plain::name_for_xml;

/// A child of an element.
#[derive(Clone, PartialEq, Debug)]
pub enum Node {
    /// An element, shared with other versions of the document.
    Element(Arc<Element>),
    /// Text, unescaped. The parser drops text that is only white space.
    Text(EcoString),
    /// A comment, without `<!--` and `-->`.
    Comment(EcoString),
}

impl Node {
    /// A comment from any text. Control characters become octal escapes. A comment must not contain
    /// `--` or end with `-`, so spaces are added there.
    pub fn comment(text: impl Into<EcoString>) -> Node {
        let text = sanitize(text.into(), base::text::for_xml);
        let mut text = sanitize(text, base::text::escape_lines);
        while text.contains("--") {
            text = text.replace("--", "- -");
        }
        if text.ends_with('-') {
            text.push(' ');
        }
        Node::Comment(text)
    }
}

/// An XML element. Equality is by content and order, including the order of attributes.
///
/// Input is sanitized: characters that are illegal in XML become octal escapes
/// ([`base::text::for_xml`]), and illegal characters in names become `_`. The tree in memory
/// therefore equals what other programs parse from its text.
#[derive(Clone, Debug, Default)]
pub struct Element {
    name: EcoString,
    attrs: Attrs,
    children: Nodes,
    /// Where the start tag was in the text it was parsed from.
    location: Location,
}

/// 1-based line and column, or 0 if unknown.
#[derive(Clone, Copy, Debug, Default)]
struct Location {
    line: u32,
    column: u32,
}

impl PartialEq for Element {
    fn eq(&self, other: &Element) -> bool {
        self.name == other.name && self.attrs == other.attrs && self.children == other.children
    }
}

/// Sanitizes a string, without copying in the common case that it is already valid.
fn sanitize(text: EcoString, sanitizer: impl Fn(&str) -> Cow<'_, str>) -> EcoString {
    match sanitizer(&text) {
        Cow::Borrowed(_) => text,
        Cow::Owned(sanitized) => sanitized.into(),
    }
}

impl Element {
    /// An element without attributes and children.
    pub fn new(name: impl Into<EcoString>) -> Element {
        Element { name: sanitize(name.into(), name_for_xml), ..Element::default() }
    }

    /// Adds or replaces an attribute, for building: `Element::new("node").with("id", "1")`.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl AsRef<str>) -> Element {
        self.set(name, value);
        self
    }

    /// Appends a child, for building.
    #[must_use]
    pub fn with_child(mut self, child: Element) -> Element {
        self.push(child);
        self
    }

    /// The tag name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Changes the tag name.
    pub fn rename(&mut self, name: impl Into<EcoString>) {
        self.name = sanitize(name.into(), name_for_xml);
    }

    /// Line of the start tag in the parsed text, if it came from one.
    pub fn line(&self) -> Option<u32> {
        (self.location.line != 0).then_some(self.location.line)
    }

    /// Column of the start tag in the parsed text (in bytes, from 1), if it came from one.
    pub fn column(&self) -> Option<u32> {
        (self.location.line != 0).then_some(self.location.column)
    }

    pub(crate) fn set_location(&mut self, line: u32, column: u32) {
        self.location = Location { line, column };
    }

    // --- attributes -------------------------------------------------------------------------

    /// The value of an attribute.
    #[inline]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.attrs.get(name)
    }

    /// Shorthand for the attribute `id`.
    #[inline]
    pub fn id(&self) -> Option<&str> {
        self.get("id")
    }

    /// True if the attribute is there.
    pub fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// All attributes in document order.
    pub fn attrs(&self) -> impl ExactSizeIterator<Item = (&str, &str)> + Clone {
        self.attrs.iter()
    }

    /// Updates an attribute in place or appends it.
    pub fn set(&mut self, name: &str, value: impl AsRef<str>) {
        self.attrs.set(name, value.as_ref());
    }

    pub(crate) fn set_attrs(&mut self, attrs: Attrs) {
        self.attrs = attrs;
    }

    /// Removes an attribute and returns its value.
    pub fn unset(&mut self, name: &str) -> Option<EcoString> {
        self.attrs.unset(name)
    }

    /// Keeps the attributes for which `keep(name, value)` holds.
    pub fn retain_attrs(&mut self, keep: impl FnMut(&str, &str) -> bool) {
        self.attrs.retain(keep);
    }

    /// Sorts the attributes by name (bytewise), as operation digests require.
    pub fn sort_attrs(&mut self) {
        self.attrs.sort();
    }

    // --- children ---------------------------------------------------------------------------

    /// All children, with text and comments.
    pub fn nodes(&self) -> &Nodes {
        &self.children
    }

    /// Mutable access to all children. Elements are shared: use [`Arc::make_mut`]. Add text with
    /// [`push_text`](Self::push_text) and [`push_comment`](Self::push_comment), which sanitize it.
    pub fn nodes_mut(&mut self) -> &mut Vec<Node> {
        self.children.flat()
    }

    /// Makes clones and searches by id fast, if there are many children. Clones and edits of single
    /// children keep the index. Access to all, such as [`nodes_mut`](Self::nodes_mut), drops it.
    pub fn index_children(&mut self) {
        self.children.build_index();
    }

    /// The positions of the child elements with that name and `id`, in order.
    pub fn positions_of<'a>(&'a self, name: &'a str, id: &'a str) -> impl Iterator<Item = usize> {
        let candidate = move |from: usize| self.children.candidate(id, from);
        let candidates = std::iter::successors(candidate(0), move |at| candidate(at + 1));
        candidates.filter(move |at| {
            self.child_at(*at).is_some_and(|child| child.name == name && child.id() == Some(id))
        })
    }

    /// The child at that position, if it is an element.
    pub fn child_at(&self, at: usize) -> Option<&Element> {
        match self.children.get(at)? {
            Node::Element(child) => Some(child),
            Node::Text(_) | Node::Comment(_) => None,
        }
    }

    /// The child element at that position, to edit.
    pub fn child_at_mut(&mut self, at: usize) -> Option<&mut Element> {
        match self.children.get_mut(at)? {
            Node::Element(child) => Some(Arc::make_mut(child)),
            Node::Text(_) | Node::Comment(_) => None,
        }
    }

    /// Removes the child at that position.
    pub fn remove_node(&mut self, at: usize) -> Option<Node> {
        self.children.remove(at)
    }

    /// Appends a child of any kind.
    pub fn push_node(&mut self, node: Node) {
        self.children.push(node);
    }

    fn position_of(&self, name: &str) -> Option<usize> {
        let is_named = |node: &Node| matches!(node, Node::Element(child) if child.name == name);
        self.children.iter().position(is_named)
    }

    /// Child elements in order.
    pub fn children(&self) -> impl DoubleEndedIterator<Item = &Element> + Clone {
        self.children.iter().filter_map(|node| match node {
            Node::Element(element) => Some(element.as_ref()),
            Node::Text(_) | Node::Comment(_) => None,
        })
    }

    /// Child elements in order, as shared pointers.
    pub fn shared_children(&self) -> impl DoubleEndedIterator<Item = &Arc<Element>> {
        self.children.iter().filter_map(|node| match node {
            Node::Element(element) => Some(element),
            Node::Text(_) | Node::Comment(_) => None,
        })
    }

    /// Child elements to edit (those that other versions share are copied first).
    pub fn children_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut Element> {
        self.nodes_mut().iter_mut().filter_map(|node| match node {
            Node::Element(element) => Some(Arc::make_mut(element)),
            Node::Text(_) | Node::Comment(_) => None,
        })
    }

    /// Child elements of one name.
    pub fn children_named<'a>(
        &'a self,
        name: &'a str,
    ) -> impl DoubleEndedIterator<Item = &'a Element> {
        self.children().filter(move |child| child.name == name)
    }

    /// The first child element of that name.
    pub fn child(&self, name: &str) -> Option<&Element> {
        self.children().find(|child| child.name == name)
    }

    /// The first child element of that name, to edit.
    pub fn child_mut(&mut self, name: &str) -> Option<&mut Element> {
        self.child_at_mut(self.position_of(name)?)
    }

    /// The first child element of that name, appended if there was none.
    pub fn child_or_new(&mut self, name: &str) -> &mut Element {
        let at = self.position_of(name).unwrap_or_else(|| {
            self.push(Element::new(name));
            self.children.len() - 1
        });
        self.child_at_mut(at).unwrap_or_else(|| unreachable!("an element is at this position"))
    }

    /// Walks down child names: `at(&["configuration", "resources"])`.
    pub fn at(&self, path: &[&str]) -> Option<&Element> {
        path.iter().try_fold(self, |element, name| element.child(name))
    }

    /// Walks down child names, to edit.
    pub fn at_mut(&mut self, path: &[&str]) -> Option<&mut Element> {
        path.iter().try_fold(self, |element, name| element.child_mut(name))
    }

    /// The first child element with that name and `id`.
    pub fn child_with_id(&self, name: &str, id: &str) -> Option<&Element> {
        self.child_at(self.positions_of(name, id).next()?)
    }

    /// The first child element with that name and `id`, to edit.
    pub fn child_with_id_mut(&mut self, name: &str, id: &str) -> Option<&mut Element> {
        let at = self.positions_of(name, id).next()?;
        self.child_at_mut(at)
    }

    /// True if there are no child elements.
    pub fn is_leaf(&self) -> bool {
        self.children().next().is_none()
    }

    /// Appends a child element.
    pub fn push(&mut self, child: impl Into<Arc<Element>>) {
        self.push_node(Node::Element(child.into()));
    }

    /// Appends text. Empty text is dropped.
    pub fn push_text(&mut self, text: impl Into<EcoString>) {
        let text = sanitize(text.into(), base::text::for_xml);
        if !text.is_empty() {
            self.push_node(Node::Text(text));
        }
    }

    /// Appends a [`Node::comment`].
    pub fn push_comment(&mut self, text: impl Into<EcoString>) {
        self.push_node(Node::comment(text));
    }

    /// Keeps the child elements for which `keep` holds; text and comments stay.
    pub fn retain_children(&mut self, mut keep: impl FnMut(&Element) -> bool) {
        self.nodes_mut().retain(|node| match node {
            Node::Element(element) => keep(element),
            Node::Text(_) | Node::Comment(_) => true,
        });
    }

    /// A copy of the name and the attributes.
    #[must_use]
    pub fn without_children(&self) -> Element {
        let (name, attrs) = (self.name.clone(), self.attrs.clone());
        Element { name, attrs, location: self.location, ..Element::default() }
    }

    /// Removes all children of every kind.
    pub fn clear_children(&mut self) {
        self.children = Nodes::default();
    }

    /// The text directly inside this element, joined.
    pub fn text(&self) -> EcoString {
        let mut joined = EcoString::new();
        for node in &self.children {
            if let Node::Text(text) = node {
                joined.push_str(text);
            }
        }
        joined
    }

    /// This element and all below it, in document order.
    pub fn descendants(&self) -> impl Iterator<Item = &Element> {
        let mut stack = vec![self];
        std::iter::from_fn(move || {
            let next = stack.pop()?;
            stack.extend(next.children().rev());
            Some(next)
        })
    }

    /// The first element with this `id`, in document order, including this element.
    pub fn find_id(&self, id: &str) -> Option<&Element> {
        self.descendants().find(|element| element.id() == Some(id))
    }

    /// Calls `edit` on this element and all below it, in document order. Copies every shared
    /// element, so use it only for small trees or to rewrite a whole document.
    pub fn for_each_mut(&mut self, edit: &mut impl FnMut(&mut Element)) {
        edit(self);
        for child in self.children_mut() {
            child.for_each_mut(edit);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clone_shares_until_written() {
        let a = crate::parse("<a><b id='1'/><c id='2'/></a>").unwrap();
        let mut b = a.clone();
        b.child_mut("b").unwrap().set("id", "9");
        assert_eq!(a.child("b").unwrap().id(), Some("1"));
        assert_eq!(b.child("b").unwrap().id(), Some("9"));
        let (c_in_a, c_in_b) =
            (a.shared_children().nth(1).unwrap(), b.shared_children().nth(1).unwrap());
        assert!(Arc::ptr_eq(c_in_a, c_in_b));
    }

    #[test]
    fn elements_sanitize_their_input() {
        let mut a = Element::new("a b")
            .with("id", "\u{1b}[1m\n\u{ffff}")
            .with("my \"own\" name", "1")
            .with("#health", "2");
        a.push_text("caf\u{e9}\u{7}");
        assert_eq!(
            a.to_text(),
            "<a_b id=\"\\033[1m&#10;\\357\\277\\277\" my__own__name=\"1\" #health=\"2\">\
             caf\u{e9}\\007</a_b>"
        );
        assert_eq!(crate::parse(&a.to_text()).unwrap(), a);
        // Setting the unsanitized name again updates the same attribute.
        a.set("my \"own\" name", "3");
        assert_eq!((a.attrs().len(), a.get("my__own__name")), (3, Some("3")));
        a.push_comment("a---b-");
        assert!(a.to_text().contains("<!--a- - -b- -->"), "{a}");
    }

    #[test]
    fn descendants_come_in_document_order() {
        let a = crate::parse("<a><b><c/></b><d/></a>").unwrap();
        let names: Vec<_> = a.descendants().map(Element::name).collect();
        assert_eq!(names, ["a", "b", "c", "d"]);
    }
}
