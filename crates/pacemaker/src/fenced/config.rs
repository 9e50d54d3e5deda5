//! Reads fence devices and topology levels from the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §15.4, §15.6.

use std::collections::BTreeMap;
use std::sync::Arc;

use pacemaker_client::cib::Event;
use scheduler::Input;
use scheduler::fence_devices::fence_devices;
use xml::Element;

use super::device::Device;
use super::names::Names;

/// The fencing configuration that applies to this node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Config {
    /// Devices this node may use, by id.
    pub devices: BTreeMap<String, Device>,
    /// `fencing-level` elements.
    pub levels: Vec<Level>,
    /// Permanent node attributes, for levels that select by them: node → name → value.
    pub node_attributes: BTreeMap<String, BTreeMap<String, String>>,
    /// The cluster nodes.
    pub names: Names,
    /// When date rules must be evaluated again, in seconds since 1970.
    pub changes_at: Option<i64>,
}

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

    pub fn selects(
        &self,
        node: &str,
        attributes: &BTreeMap<String, BTreeMap<String, String>>,
    ) -> bool {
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

/// Whether a CIB event may affect devices or levels. A change of only the status does not.
pub fn is_affected_by(event: &Event) -> bool {
    match event {
        Event::Diff { notify, .. } => notify.descendants().any(|element| {
            element.get("path").is_some_and(|path| {
                ["/resources", "/constraints", "/fencing-topology", "/nodes", "/configuration"]
                    .iter()
                    .any(|part| path.contains(part))
                    && !path.contains("/status")
            }) || matches!(element.name(), "resources" | "fencing-topology" | "configuration")
        }),
        Event::Reply { .. } => false,
        _ => true,
    }
}

/// Reads a CIB (its status does not matter). `own` is this node's name, `clock` the time for rules.
pub fn read(cib: &Arc<Element>, own: &str, clock: Input) -> Config {
    let mut config = Config::default();
    let Some(configuration) = cib.child("configuration") else { return config };
    let found = fence_devices(cib, own, clock);
    config.changes_at = found.changes_at;
    for found in found.devices {
        let params = found.params.iter();
        let params = params.map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let mut device = Device::new(&found.id, &found.agent, params);
        device.by_cib = true;
        device.provides_unfencing =
            found.meta.get("provides").is_some_and(|what| what == "unfencing");
        device.priority =
            found.meta.get("priority").and_then(|text| text.parse().ok()).unwrap_or(0);
        config.devices.insert(device.id.clone(), device);
    }
    if let Some(topology) = configuration.child("fencing-topology") {
        config.levels =
            topology.children_named("fencing-level").filter_map(Level::from_element).collect();
    }
    for node in
        configuration.child("nodes").into_iter().flat_map(|nodes| nodes.children_named("node"))
    {
        if let Some(name) = node.get("uname") {
            config.node_attributes.insert(name.to_owned(), nvpairs(node, "instance_attributes"));
            // The id of a remote node is its name, which may be a number.
            let id = node.id().filter(|_| node.get("type") != Some("remote"));
            config.names.extend(id.and_then(|id| id.parse().ok()).map(|id| (id, name.to_owned())));
        }
    }
    config
}

fn nvpairs(parent: &Element, set: &str) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for pair in parent.children_named(set).flat_map(Element::children) {
        if let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) {
            // The first set that names it wins.
            found.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><nodes><node id='1' uname='a'><instance_attributes id='i'><nvpair id='n' name='rack' value='r1'/></instance_attributes></node><node id='2' uname='b'/><node id='7' uname='7' type='remote'/></nodes>
      <resources><primitive id='D' class='ocf' type='Dummy'/><group id='G'><primitive id='f1' class='stonith' type='fence_x'>
      <instance_attributes id='x'><nvpair id='y' name='pcmk_host_list' value='a b'/></instance_attributes></primitive></group>
      <primitive id='f2' class='stonith' type='fence_y'><meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes></primitive>
      <primitive id='f3' class='stonith' type='fence_z'/></resources>
      <constraints><rsc_location id='l' rsc='f3' node='a' score='-INFINITY'/></constraints>
      <fencing-topology><fencing-level id='l1' target='b' index='1' devices='f1, f3'/><fencing-level id='l2' target-pattern='^a' index='2' devices='f1'/>
      <fencing-level id='l3' target='b' index='10' devices='f1'/></fencing-topology></configuration></cib>";

    #[test]
    fn devices_and_levels_are_read() {
        let cib = Arc::new(xml::parse(CIB).unwrap());
        let at = |node: &str| read(&cib, node, Input::default());
        let config = at("a");
        assert_eq!(config.devices.keys().collect::<Vec<_>>(), ["f1"]);
        assert_eq!(config.devices["f1"].params["pcmk_host_list"], "a b");
        assert_eq!(at("b").devices.len(), 2);
        assert_eq!(config.names, [(1, "a".to_owned()), (2, "b".to_owned())].into());
        assert_eq!(config.levels.len(), 2);
        assert_eq!(config.levels[0].devices, ["f1", "f3"]);
        let selects = |at: usize, node: &str| {
            config.levels[at].selector.selects(node, &config.node_attributes)
        };
        assert!(selects(0, "B") && !selects(0, "a") && selects(1, "a1") && !selects(1, "ba"));
        let rack = Selector::Attribute("rack".into(), "r1".into());
        assert!(rack.selects("a", &config.node_attributes));
        assert!(!rack.selects("b", &config.node_attributes));
        let nothing = Arc::new(Element::new("cib"));
        assert_eq!(read(&nothing, "a", Input::default()), Config::default());
    }
}
