//! Parses `bundle ID docker image=… …`.

use xml::Element;

use super::attrs::{attr_list, description};
use super::{Cursor, Definition, SyntaxError};

pub(crate) const CONTAINERS: &[&str] = &["docker", "podman", "rkt"];

pub(super) fn bundle(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("bundle").with("id", id);
    let (mut container, mut network, mut storage) = (None, None, None);
    let (mut lists, mut members) = (Vec::new(), Vec::new());
    let mut mappings = 0;
    while let Some(word) = cursor.peek() {
        description(cursor, &mut element);
        let keyword = word.to_ascii_lowercase();
        if let Some(kind) = CONTAINERS.iter().find(|kind| **kind == keyword) {
            cursor.take();
            container = Some(pairs(cursor, kind));
        } else if cursor.eat("network") {
            network = Some(with_mappings(cursor, id, "network", "port-mapping", &mut mappings));
        } else if cursor.eat("storage") {
            storage = Some(with_mappings(cursor, id, "storage", "storage-mapping", &mut mappings));
        } else if cursor.eat("meta") {
            lists.push(attr_list(cursor, "meta_attributes")?);
        } else if cursor.eat("params") {
            lists.push(attr_list(cursor, "instance_attributes")?);
        } else if cursor.eat("primitive") {
            members.push(cursor.expect_id()?.to_owned());
        } else if !word.starts_with("description=") {
            cursor.finish()?;
        }
    }
    if container.is_none() {
        return Err(cursor.fail(format!("Expected one of {}", CONTAINERS.join(", "))));
    }
    // The schema requires this order.
    let parts = container.into_iter().chain(network).chain(storage).chain(lists);
    parts.for_each(|part| element.push(part));
    Ok(Definition::Object { element, members })
}

/// Parses `name=value` words into the XML attributes of an element named `tag`.
fn pairs(cursor: &mut Cursor<'_>, tag: &str) -> Element {
    let mut element = Element::new(tag);
    while let Some((name, value)) = cursor.peek().and_then(|word| word.split_once('=')) {
        element.set(name, value);
        cursor.take();
    }
    element
}

/// Parses `network` or `storage` with its mappings. `count` numbers the generated ids, and is
/// shared by both kinds of mapping.
fn with_mappings(
    cursor: &mut Cursor<'_>,
    bundle: &str,
    tag: &str,
    mapping: &str,
    count: &mut u32,
) -> Element {
    let mut element = pairs(cursor, tag);
    while cursor.eat(mapping) {
        let mut mapping = pairs(cursor, mapping);
        if !mapping.has("id") {
            mapping.set("id", format!("{bundle}-{count}"));
            *count += 1;
        }
        element.push(mapping);
    }
    element
}
