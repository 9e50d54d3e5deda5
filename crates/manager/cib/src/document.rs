//! The empty CIB and the locations of its sections.
//!
//! Source: `spec/cib.md` §1 and §6.

use xml::{Element, NodePath};

use crate::version::FEATURE_SET;

/// The schema that [`empty`] sets: the latest that Pacemaker 2.1.5 supports. Callers such as
/// `cibadmin --empty` may replace it with a newer one.
pub const LATEST_SCHEMA: &str = "pacemaker-3.9";

/// A document with empty sections. The CIB manager starts with epoch 0, `cibadmin --empty` with
/// epoch 1.
pub fn empty(epoch: u32) -> Element {
    let mut configuration = Element::new("configuration");
    for section in ["crm_config", "nodes", "resources", "constraints"] {
        configuration.push(Element::new(section));
    }
    Element::new("cib")
        .with("crm_feature_set", FEATURE_SET)
        .with("validate-with", LATEST_SCHEMA)
        .with("epoch", epoch.to_string())
        .with("num_updates", "0")
        .with("admin_epoch", "0")
        .with_child(configuration)
        .with_child(Element::new("status"))
}

/// Gives an [`empty`] document the resource default of RHEL 9 and SLES 15 SP4. The set has the id
/// that `crm` edits.
pub fn add_default_stickiness(document: &mut Element) {
    let pair = Element::new("nvpair")
        .with("id", "rsc-options-resource-stickiness")
        .with("name", "resource-stickiness")
        .with("value", "1");
    let set = Element::new("meta_attributes").with("id", "rsc-options").with_child(pair);
    if let Some(configuration) = document.at_mut(&["configuration"]) {
        configuration.push(Element::new("rsc_defaults").with_child(set));
    }
}

/// The element names from the root to a section: empty for the whole document, `None` for an
/// unknown section.
pub fn section_path(section: &str) -> Option<&'static [&'static str]> {
    Some(match section {
        "" | "cib" | "all" => &[],
        "status" => &["status"],
        "configuration" => &["configuration"],
        "nodes" => &["configuration", "nodes"],
        "resources" => &["configuration", "resources"],
        "constraints" => &["configuration", "constraints"],
        "crm_config" => &["configuration", "crm_config"],
        "rsc_defaults" => &["configuration", "rsc_defaults"],
        "op_defaults" => &["configuration", "op_defaults"],
        "acls" => &["configuration", "acls"],
        "fencing-topology" => &["configuration", "fencing-topology"],
        "tags" => &["configuration", "tags"],
        "alerts" => &["configuration", "alerts"],
        _ => return None,
    })
}

/// The primitives in a resource or in the `resources` section, in document order. Does not descend
/// into primitives.
pub fn primitives(of: &Element) -> impl Iterator<Item = &Element> {
    let mut stack = vec![of];
    std::iter::from_fn(move || {
        loop {
            let next = stack.pop()?;
            match next.name() {
                "primitive" => return Some(next),
                "resources" | "group" | "clone" | "master" | "bundle" => {
                    stack.extend(next.children().rev());
                }
                _ => {}
            }
        }
    })
}

/// The path of a section, if present. As upstream, an unknown name means the whole document.
pub fn find_section(cib: &Element, section: &str) -> Option<NodePath> {
    let mut path = NodePath::root();
    let mut element = cib;
    for name in section_path(section).unwrap_or(&[]) {
        let (position, child) =
            element.nodes().iter().enumerate().find_map(|(at, node)| match node {
                xml::Node::Element(child) if child.name() == *name => Some((at, child)),
                _ => None,
            })?;
        path.push(position);
        element = child;
    }
    Some(path)
}

/// The path of a section, which is created if missing.
pub fn find_or_make_section(cib: &mut Element, section: &str) -> NodePath {
    let mut path = NodePath::root();
    for name in section_path(section).unwrap_or(&[]) {
        let Some(element) = cib.element_at_mut(&path) else { break };
        element.child_or_new(name);
        let position = element
            .nodes()
            .iter()
            .position(|node| matches!(node, xml::Node::Element(child) if child.name() == *name));
        path.push(position.unwrap_or(0));
    }
    path
}

/// Empties the status section, which may be many times as large as the configuration.
pub fn clear_status(cib: &mut Element) {
    if let Some(status) = cib.child_mut("status") {
        status.clear_children();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_empty_document_is_upstreams() {
        assert_eq!(
            empty(0).to_text(),
            "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"0\" \
             num_updates=\"0\" admin_epoch=\"0\"><configuration><crm_config/><nodes/><resources/>\
             <constraints/></configuration><status/></cib>"
        );
    }

    #[test]
    fn sections_are_found_and_made() {
        let mut cib = empty(0);
        assert!(find_section(&cib, "rsc_defaults").is_none());
        let path = find_or_make_section(&mut cib, "rsc_defaults");
        assert_eq!(cib.xpath_of(&path), "/cib/configuration/rsc_defaults");
        assert_eq!(find_section(&cib, "rsc_defaults"), Some(path));
        assert_eq!(find_section(&cib, "cib"), Some(NodePath::root()));
    }
}
