//! Finds the Pacemaker Remote connections that a configuration requires: to remote nodes, guest
//! nodes and bundle containers.

use std::collections::BTreeMap;
use std::fmt;

use xml::Element;

/// The reason that messages give for a node that runs Quorate 0.1, which supports no connections.
pub const REASON: &str = "the node's release of Quorate cannot connect to Pacemaker Remote";

/// The transient attribute in which a controller advertises which connections it supports. If it is
/// absent, the node supports all.
pub const ATTRIBUTE: &str = "#remote-connections";

/// The value of [`ATTRIBUTE`] on a node that supports no connections.
pub const NONE: &str = "none";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Connection {
    /// To a remote node, which runs only the executor.
    Remote {
        /// The resource, whose id is the node's name.
        node: String,
    },
    /// To a guest node inside a resource, usually a virtual machine.
    Guest {
        /// The node's name: the value of `remote-node`.
        node: String,
        /// The resource that hosts the guest.
        container: String,
    },
    /// To each container of a bundle.
    Bundle {
        bundle: String,
        /// The resource that would run in it.
        primitive: String,
    },
}

impl fmt::Display for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Connection::Remote { node } => write!(f, "remote node {node}"),
            Connection::Guest { node, container } => write!(f, "guest node {node} in {container}"),
            Connection::Bundle { bundle, .. } => write!(f, "the containers of bundle {bundle}"),
        }
    }
}

/// Whether the agent is `ocf:pacemaker:remote`. `kind` is the agent's `type`.
pub fn is_agent(class: &str, provider: Option<&str>, kind: &str) -> bool {
    class.eq_ignore_ascii_case("ocf")
        && provider.is_some_and(|provider| provider.eq_ignore_ascii_case("pacemaker"))
        && kind.eq_ignore_ascii_case("remote")
}

/// The required connections, in document order. `resources` is that section or an ancestor of it.
///
/// Source: `spec/scheduler-unpack.md` §5 (which resources are nodes), §6.8 (bundles).
pub fn required(resources: &Element) -> Vec<Connection> {
    let templates: BTreeMap<&str, &Element> = resources
        .descendants()
        .filter(|element| element.name() == "template")
        .filter_map(|template| Some((template.id()?, template)))
        .collect();
    let mut found = Vec::new();
    let mut bundled = Vec::new();
    for element in resources.descendants() {
        let Some(id) = element.id() else { continue };
        match element.name() {
            "bundle" => {
                if let Some(inner) = element.child("primitive").and_then(Element::id) {
                    bundled.push(inner);
                    let (bundle, primitive) = (id.to_owned(), inner.to_owned());
                    found.push(Connection::Bundle { bundle, primitive });
                }
            }
            "primitive" if !bundled.contains(&id) => {
                let template = element.get("template").and_then(|name| templates.get(name));
                found.extend(of_primitive(id, element, template.copied()));
            }
            _ => {}
        }
    }
    found.dedup();
    found
}

fn of_primitive(id: &str, primitive: &Element, template: Option<&Element>) -> Option<Connection> {
    let definition = template.unwrap_or(primitive);
    let class = definition.get("class").unwrap_or("");
    let kind = definition.get("type").unwrap_or("");
    if is_agent(class, definition.get("provider"), kind) {
        return Some(Connection::Remote { node: id.to_owned() });
    }
    // The primitive's value overrides its template's. Among several values, the last wins.
    let guest = |element: &Element| {
        element
            .children_named("meta_attributes")
            .flat_map(|set| set.children_named("nvpair"))
            .filter(|pair| pair.get("name") == Some("remote-node"))
            .filter_map(|pair| pair.get("value"))
            .rfind(|value| !value.is_empty())
            .map(str::to_owned)
    };
    let node = guest(primitive).or_else(|| template.and_then(guest))?;
    Some(Connection::Guest { node, container: id.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn descriptions(resources: &str) -> Vec<String> {
        let text =
            format!("<cib><configuration><resources>{resources}</resources></configuration></cib>");
        required(&xml::parse(&text).unwrap()).iter().map(Connection::to_string).collect()
    }

    fn vm(more: &str) -> String {
        format!("<primitive id='vm' class='ocf' provider='heartbeat' type='VirtualDomain'{more}")
    }

    const GUEST: &str = "<meta_attributes id='m'><nvpair id='n' name='remote-node' value='g1'/>\
                         </meta_attributes>";
    const REMOTE: &str = "class='ocf' provider='pacemaker' type='remote'";

    #[test]
    fn all_connection_kinds_are_found() {
        let remote = "remote node r1";
        let guest = "guest node g1 in vm";
        let bundle = "the containers of bundle b";
        for (resources, wanted) in [
            (format!("<primitive id='r1' {REMOTE}/>"), remote),
            (format!("<group id='g'><primitive id='r1' {REMOTE}/></group>"), remote),
            (format!("<template id='t' {REMOTE}/><primitive id='r1' template='t'/>"), remote),
            (vm(&format!(">{GUEST}</primitive>")), guest),
            (format!("<group id='g'>{}</group>", vm(&format!(">{GUEST}</primitive>"))), guest),
            (
                format!(
                    "<template id='t' class='ocf' provider='heartbeat' type='VirtualDomain'>\
                     {GUEST}</template><primitive id='vm' template='t'/>"
                ),
                guest,
            ),
            (
                "<bundle id='b'><docker image='x'/><primitive id='web' class='ocf' \
                 provider='heartbeat' type='apache'/></bundle>"
                    .to_owned(),
                bundle,
            ),
        ] {
            assert_eq!(descriptions(&resources), [wanted], "{resources}");
        }
    }

    #[test]
    fn ordinary_resources_need_no_connection() {
        for resources in [
            String::new(),
            vm("/>"),
            vm("><meta_attributes id='m'><nvpair id='n' name='remote-node' value=''/>\
                </meta_attributes></primitive>"),
            "<bundle id='b'><docker image='x'/></bundle>".to_owned(),
            "<primitive id='remote' class='ocf' provider='lab' type='remote'/>".to_owned(),
            format!("<template id='t' {REMOTE}/>"),
        ] {
            assert_eq!(descriptions(&resources), [""; 0], "{resources}");
        }
    }
}
