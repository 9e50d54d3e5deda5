//! Renders alerts, bundles and ACL roles in the crm language. `None` means that an element cannot
//! be expressed in it.

use xml::Element;

use super::{BREAK, attr_list, attr_lists, is_resource, push_description};
use crate::words::quote;

pub(super) fn alert(element: &Element) -> Option<String> {
    let id = element.id()?;
    let mut parts = vec![format!("alert {id} {}", quote(element.get("path")?))];
    if let Some(description) = element.get("description") {
        parts.push(format!("description={}", quote(description)));
    }
    parts.extend(sets(element, id)?);
    if let Some(select) = element.child("select") {
        parts.push(events(select)?);
    }
    for recipient in element.children_named("recipient") {
        let mut text = format!("to {}", quote(recipient.get("value")?));
        push_description(recipient, &mut text);
        for set in sets(recipient, recipient.id().unwrap_or(""))? {
            text.push_str(&format!(" {set}"));
        }
        parts.push(text);
    }
    Some(parts.join(BREAK))
}

fn sets(element: &Element, owner: &str) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    for (name, keyword) in [("instance_attributes", "attributes"), ("meta_attributes", "meta")] {
        for set in element.children_named(name) {
            parts.push(attr_list(set, keyword, &format!("{owner}-{name}"))?);
        }
    }
    Some(parts)
}

fn events(select: &Element) -> Option<String> {
    let mut text = String::from("select");
    for kind in select.children() {
        text.push(' ');
        text.push_str(kind.name().strip_prefix("select_")?);
        if kind.name() == "select_attributes" {
            let names: Option<Vec<&str>> = kind.children().map(|a| a.get("name")).collect();
            text.push_str(&format!(" {{ {} }}", names?.join(" ")));
        }
    }
    Some(text)
}

pub(super) fn bundle(element: &Element) -> Option<String> {
    let mut head = format!("bundle {}", element.id()?);
    push_description(element, &mut head);
    let mut parts = vec![head];
    for part in element.children() {
        let name = part.name();
        if is_resource(name) || name.ends_with("_attributes") {
            continue;
        }
        let mut text = tag(part);
        for mapping in part.children() {
            text.push(' ');
            text.push_str(&tag(mapping));
        }
        parts.push(text);
    }
    attr_lists(element, &mut parts)?;
    for member in element.children().filter(|child| is_resource(child.name())) {
        parts.push(format!("{} {}", member.name(), member.id()?));
    }
    Some(parts.join(BREAK))
}

/// An element's name and its attributes.
fn tag(element: &Element) -> String {
    let mut text = element.name().to_owned();
    for (name, value) in element.attrs() {
        text.push_str(&format!(" {name}={}", quote(value)));
    }
    text
}

/// Renders an ACL role with its permissions.
pub(super) fn role(element: &Element) -> Option<String> {
    let mut head = format!("role {}", element.id()?);
    push_description(element, &mut head);
    let mut parts = vec![head];
    for permission in element.children_named("acl_permission") {
        let what = match (permission.get("xpath"), permission.get("reference")) {
            (Some(path), None) => {
                shortcut(path).unwrap_or_else(|| format!("xpath:{}", quote(path)))
            }
            (None, Some(id)) => format!("ref:{id}"),
            (None, None) => {
                let attribute = permission.get("attribute");
                let attribute = attribute.map(|name| format!(" attribute:{name}"));
                format!("tag:{}{}", permission.get("object-type")?, attribute.unwrap_or_default())
            }
            _ => return None,
        };
        parts.push(format!("{} {what}", permission.get("kind")?));
    }
    Some(parts.join(BREAK))
}

/// The ACL shortcut for an XPath, if there is one.
fn shortcut(path: &str) -> Option<String> {
    const PLAIN: &[(&str, &str)] = &[
        ("/cib", "cib"),
        ("/cib/status", "status"),
        ("//nodes/node", "node"),
        ("//crm_config/cluster_property_set", "property"),
        ("//nodes/node/instance_attributes", "nodeattr"),
        ("//nodes/node/utilization", "nodeutil"),
    ];
    if let Some((_, word)) = PLAIN.iter().find(|(plain, _)| *plain == path) {
        return Some((*word).to_owned());
    }
    if let Some(node) = path.strip_prefix("//nodes/node[@uname='")
        && let Some(node) = node.strip_suffix("']/utilization")
    {
        return Some(format!("nodeutil:{node}"));
    }
    // The remaining shortcuts end in a quoted name, in some cases preceded by a resource id.
    let (head, name) = path.strip_suffix("']")?.rsplit_once("='")?;
    match head {
        "//nodes/node[@uname" => return Some(format!("node:{name}")),
        "//crm_config/cluster_property_set/nvpair[@name" => {
            return Some(format!("property:{name}"));
        }
        "//nodes/node/instance_attributes/nvpair[@name" => return Some(format!("nodeattr:{name}")),
        _ => {}
    }
    let (id, set) = head.strip_prefix("//primitive[@id='")?.split_once("']/")?;
    let word = match set {
        "meta_attributes/nvpair[@name" => "meta",
        "instance_attributes/nvpair[@name" => "params",
        "utilization/nvpair[@name" => "utilization",
        _ => return None,
    };
    Some(format!("{word}:{id}:{name}"))
}
