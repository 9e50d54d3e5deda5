//! Fencing levels: which devices are tried for a node, and in which order.
//!
//! Source: `spec/pacemaker-cluster.md` §15.4.

use std::collections::BTreeMap;

use xml::Element;

/// Permanent node attributes: node → name → value.
pub type NodeAttributes = BTreeMap<String, BTreeMap<String, String>>;

/// The nodes that a topology level applies to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Selector {
    Name(String),
    /// Nodes whose names match a regular expression.
    Pattern(String),
    /// Nodes whose attribute of this name has this value.
    Attribute(String, String),
}

/// One level of the fencing topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Level {
    pub selector: Selector,
    /// Levels are tried in this order, from 1 to 9.
    pub index: u32,
    /// All of these devices must succeed.
    pub devices: Vec<String>,
}

impl Selector {
    /// Reads the selector of a `fencing-level`.
    pub fn from_element(element: &Element) -> Option<Selector> {
        let get = |name: &str| element.get(name).filter(|value| !value.is_empty());
        if let Some(target) = get("target") {
            Some(Selector::Name(target.to_owned()))
        } else if let Some(pattern) = get("target-pattern") {
            Some(Selector::Pattern(pattern.to_owned()))
        } else {
            let (name, value) = (get("target-attribute")?, get("target-value")?);
            Some(Selector::Attribute(name.to_owned(), value.to_owned()))
        }
    }

    /// The description used in notifications.
    pub fn describe(&self) -> String {
        match self {
            Selector::Name(name) => name.clone(),
            Selector::Pattern(pattern) => pattern.clone(),
            Selector::Attribute(name, value) => format!("{name}={value}"),
        }
    }

    pub fn selects(&self, node: &str, attributes: &NodeAttributes) -> bool {
        match self {
            Selector::Name(name) => name.eq_ignore_ascii_case(node),
            Selector::Pattern(pattern) => {
                regex_lite::Regex::new(pattern).is_ok_and(|regex| regex.is_match(node))
            }
            Selector::Attribute(name, value) => attributes
                .get(node)
                .and_then(|known| known.get(name))
                .is_some_and(|known| known == value),
        }
    }
}

impl Level {
    /// Reads a `fencing-level`.
    pub fn from_element(element: &Element) -> Option<Level> {
        let index =
            element.get("index")?.trim().parse().ok().filter(|index| (1..=9).contains(index))?;
        let devices = element
            .get("devices")
            .unwrap_or_default()
            .split([',', ' '])
            .map(str::trim)
            .filter(|device| !device.is_empty())
            .map(str::to_owned)
            .collect();
        Some(Level { selector: Selector::from_element(element)?, index, devices })
    }
}

/// The levels of a CIB, and the node attributes by which they select nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topology {
    pub levels: Vec<Level>,
    pub node_attributes: NodeAttributes,
}

impl Topology {
    /// Reads the `configuration` element.
    pub fn read(configuration: &Element) -> Topology {
        let all = |section, name| {
            configuration.child(section).into_iter().flat_map(move |of| of.children_named(name))
        };
        let attributes = |node: &Element| {
            let mut found = BTreeMap::new();
            for pair in node.children_named("instance_attributes").flat_map(Element::children) {
                if let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) {
                    // The first set that names it wins.
                    found.entry(name.to_owned()).or_insert_with(|| value.to_owned());
                }
            }
            Some((node.get("uname")?.to_owned(), found))
        };
        let levels = all("fencing-topology", "fencing-level").filter_map(Level::from_element);
        let node_attributes = all("nodes", "node").filter_map(attributes).collect();
        Topology { levels: levels.collect(), node_attributes }
    }
}

/// The devices of each level that applies to `target`, by index; empty if it has no levels.
pub fn levels_of<'a>(
    levels: impl Iterator<Item = &'a Level> + Clone,
    target: &str,
    attributes: &NodeAttributes,
) -> BTreeMap<u32, Vec<String>> {
    // Only one selector applies. Names take precedence over patterns, and patterns over attributes.
    let selectors = levels.clone().map(|level| &level.selector);
    let first = selectors.filter(|selector| selector.selects(target, attributes)).min();
    let mut found: BTreeMap<u32, Vec<String>> = BTreeMap::new();
    for level in levels.filter(|level| Some(&level.selector) == first) {
        found.entry(level.index).or_default().extend(level.devices.iter().cloned());
    }
    found.retain(|_, devices| !devices.is_empty());
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_selector_applies() {
        let text = "<configuration><nodes><node id='1' uname='c'><instance_attributes id='i'>\
            <nvpair id='n' name='rack' value='r1'/></instance_attributes></node></nodes>\
            <fencing-topology><fencing-level id='1' target='A1' index='2' devices='x, y'/>\
            <fencing-level id='2' target-pattern='^a' index='1' devices='p'/>\
            <fencing-level id='3' target='A1' index='10' devices='z'/>\
            <fencing-level id='4' target-attribute='rack' target-value='r1' index='1' devices='r'/>\
            </fencing-topology></configuration>";
        let topology = Topology::read(&xml::parse(text).unwrap());
        let of = |node| {
            format!("{:?}", levels_of(topology.levels.iter(), node, &topology.node_attributes))
        };
        assert_eq!(of("a1"), r#"{2: ["x", "y"]}"#);
        assert_eq!(of("a2"), r#"{1: ["p"]}"#);
        assert_eq!(of("c"), r#"{1: ["r"]}"#);
        assert_eq!(of("b"), "{}");
    }
}
