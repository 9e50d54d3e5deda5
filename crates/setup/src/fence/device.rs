//! A fence device given on the command line: its validation, the agent calls that test it, and its
//! XML in the CIB. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use agents::fence::{Capabilities, FenceCall};
use agents::meta::Metadata;
use base::value::parse_bool;
use cib::fencing::host_map;
use xml::Element;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DeviceError {
    #[error("expected a parameter as NAME=VALUE, found `{0}`")]
    InvalidParameter(String),
    #[error("{agent} has no parameter `{name}`{hint}")]
    UnknownParameter {
        agent: String,
        name: String,
        /// Suggests the most similar parameter name, or is empty.
        hint: String,
    },
    #[error(
        "no nodes to fence were given. Add --node NODE for each, or --node NODE=NAME if the \
         device uses a different name"
    )]
    NoTargets,
    #[error("`{0}` is not a node of this cluster (nodes: {1})")]
    UnknownNode(String, String),
    #[error("the id `{0}` is already in use; choose another one with --name")]
    DuplicateId(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub id: String,
    pub agent: String,
    /// The nodes that it fences, each with its name on the device if that differs.
    pub nodes: Vec<(String, Option<String>)>,
    pub params: BTreeMap<String, String>,
}

impl Device {
    /// Parses the `NAME=VALUE` parameters in `words` and the `NODE[=ALIAS]` targets in `nodes`.
    /// `name` overrides the default resource id.
    pub fn read(
        agent: &str,
        words: &[String],
        nodes: &[String],
        name: Option<&str>,
    ) -> Result<Device, DeviceError> {
        let pair = |word: &String| {
            let (name, value) =
                word.split_once('=').ok_or(DeviceError::InvalidParameter(word.clone()))?;
            Ok((name.to_owned(), value.to_owned()))
        };
        let mut params = words.iter().map(pair).collect::<Result<BTreeMap<_, _>, _>>()?;
        let nodes: Vec<(String, Option<String>)> = nodes
            .iter()
            .map(|word| match word.split_once('=') {
                Some((node, alias)) => (node.to_owned(), Some(alias.to_owned())),
                None => (word.clone(), None),
            })
            .collect();
        if nodes.is_empty() {
            return Err(DeviceError::NoTargets);
        }
        if nodes.iter().any(|(_, alias)| alias.is_some()) {
            let map = nodes
                .iter()
                .map(|(node, alias)| format!("{node}:{}", alias.as_deref().unwrap_or(node)));
            params.insert("pcmk_host_map".into(), map.collect::<Vec<_>>().join(";"));
        } else {
            let list: Vec<&str> = nodes.iter().map(|(node, _)| node.as_str()).collect();
            params.insert("pcmk_host_list".into(), list.join(" "));
        }
        let short = agent.strip_prefix("fence_").unwrap_or(agent);
        let id = match (name, &nodes[..]) {
            (Some(name), _) => name.to_owned(),
            (None, [(node, None)]) => format!("fence-{node}"),
            _ => format!("fence-{short}"),
        };
        Ok(Device { id, agent: agent.to_owned(), nodes, params })
    }

    /// Checks that the parameters and nodes exist and that the id is unused.
    pub fn check(&self, meta: &Metadata, cib: &Element) -> Result<(), DeviceError> {
        let known = |name: &str| name.starts_with("pcmk_") || meta.parameter(name).is_some();
        if let Some(name) = self.params.keys().find(|name| !known(name)) {
            let near = meta.parameters.iter().map(|parameter| &parameter.name);
            let near = near.map(|near| (strsim::jaro_winkler(near, name), near));
            let near =
                near.max_by(|a, b| a.0.total_cmp(&b.0)).filter(|(similarity, _)| *similarity > 0.8);
            return Err(DeviceError::UnknownParameter {
                agent: self.agent.clone(),
                name: name.clone(),
                hint: near.map_or(String::new(), |(_, near)| format!("; did you mean `{near}`?")),
            });
        }
        let all = node_names(cib);
        if let Some((unknown, _)) = self.nodes.iter().find(|(node, _)| !all.contains(node)) {
            return Err(DeviceError::UnknownNode(unknown.clone(), all.join(", ")));
        }
        let is_taken = cib.descendants().any(|element| element.id() == Some(&self.id));
        if is_taken { Err(DeviceError::DuplicateId(self.id.clone())) } else { Ok(()) }
    }

    /// The agent calls that test the device without fencing: `monitor`, then `status` for each node
    /// if the agent supports it.
    pub fn test_calls(&self, meta: &Metadata) -> Vec<FenceCall> {
        let abilities = Capabilities::of(meta);
        let call = |action: &str| FenceCall {
            action: action.into(),
            params: self.params.clone(),
            capabilities: abilities,
            ..FenceCall::default()
        };
        let mut test_calls = vec![call("monitor")];
        if abilities.status {
            test_calls.extend(self.nodes.iter().map(|(node, alias)| FenceCall {
                target: Some(node.clone()),
                alias: alias.clone(),
                ..call("status")
            }));
        }
        test_calls
    }

    /// Adds the device to the CIB, and enables fencing once every node has a device.
    pub fn add(&self, cib: &mut Element) {
        let set = format!("{}-instance_attributes", self.id);
        let mut attributes = Element::new("instance_attributes").with("id", &set);
        for (name, value) in &self.params {
            let pair = Element::new("nvpair").with("id", format!("{set}-{name}"));
            attributes.push(pair.with("name", name).with("value", value));
        }
        let monitor = Element::new("op")
            .with("id", format!("{}-monitor-60s", self.id))
            .with("name", "monitor")
            .with("interval", "60s")
            .with("timeout", "60s");
        let primitive = Element::new("primitive")
            .with("id", &self.id)
            .with("class", "stonith")
            .with("type", &self.agent)
            .with_child(attributes)
            .with_child(Element::new("operations").with_child(monitor));
        if let Some(resources) = cib.at_mut(&["configuration", "resources"]) {
            resources.push(primitive);
        }
        if !without_device(cib).is_empty() {
            return;
        }
        let options = cib.at_mut(&["configuration", "crm_config"]);
        for set in options.into_iter().flat_map(Element::children_mut) {
            for pair in set.children_mut() {
                let is_fencing_option =
                    matches!(pair.get("name"), Some("stonith-enabled" | "fencing-enabled"));
                if is_fencing_option && pair.get("value").and_then(parse_bool) == Some(false) {
                    pair.set("value", "true");
                }
            }
        }
    }
}

/// Whether this is a two-node cluster without a fencing delay. Its nodes would fence each other
/// simultaneously when they lose contact.
pub fn lacks_delay(cib: &Element) -> bool {
    let is_delay = |e: &Element| e.get("name").is_some_and(|name| name.starts_with("pcmk_delay_"));
    node_names(cib).len() == 2 && !cib.descendants().any(is_delay)
}

fn node_names(cib: &Element) -> Vec<String> {
    let nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    nodes.filter_map(|node| node.get("uname").map(str::to_owned)).collect()
}

/// The nodes that no device covers. A device without a host list gets its targets from the agent,
/// and is assumed to cover all nodes.
pub fn without_device(cib: &Element) -> Vec<String> {
    let resources = cib.at(&["configuration", "resources"]);
    let devices = resources
        .into_iter()
        .flat_map(Element::descendants)
        .filter(|element| element.name() == "primitive" && element.get("class") == Some("stonith"));
    let mut covered = BTreeSet::new();
    for device in devices {
        let value = |name: &str| {
            let mut pairs = device.descendants().filter(|element| element.name() == "nvpair");
            pairs.find(|pair| pair.get("name") == Some(name))?.get("value")
        };
        match (value("pcmk_host_map"), value("pcmk_host_list")) {
            (None, None) => return Vec::new(),
            (map, list) => {
                covered.extend(map.map(host_map).unwrap_or_default().into_keys());
                let list = list.unwrap_or("").split([' ', ',', ';', '\t']);
                covered.extend(list.filter(|name| !name.is_empty()).map(str::to_owned));
            }
        }
    }
    node_names(cib).into_iter().filter(|name| !covered.contains(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    fn meta() -> Metadata {
        let text = "<resource-agent name='fence_x'><parameters><parameter name='ip'/>\
                    <parameter name='username'/><parameter name='plug'/></parameters><actions>\
                    <action name='off'/><action name='status'/><action name='monitor'/></actions>\
                    </resource-agent>";
        Metadata::parse(text).unwrap()
    }

    fn cib() -> Element {
        xml::parse(
            "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='o-s' \
             name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
             <node id='1' uname='m1'/><node id='2' uname='m2'/></nodes><resources/>\
             </configuration></cib>",
        )
        .unwrap()
    }

    fn device(line: &str, nodes: &str) -> Result<Device, DeviceError> {
        Device::read("fence_x", &words(line), &words(nodes), None)
    }

    #[test]
    fn invalid_devices_are_rejected_with_a_reason() {
        let error_text = |line: &str, nodes: &str| {
            device(line, nodes).and_then(|d| d.check(&meta(), &cib())).unwrap_err().to_string()
        };
        assert!(
            error_text("ip", "m1").starts_with("expected a parameter as NAME=VALUE, found `ip`")
        );
        let text = "fence_x has no parameter `usernam`; did you mean `username`?";
        assert_eq!(error_text("usernam=x", "m1"), text);
        assert_eq!(error_text("color=x", "m1"), "fence_x has no parameter `color`");
        assert_eq!(error_text("ip=x", "m3"), "`m3` is not a node of this cluster (nodes: m1, m2)");
        assert!(error_text("ip=x", "").starts_with("no nodes to fence"));
        let mut taken = cib();
        device("ip=x", "m1").unwrap().add(&mut taken);
        let again = device("ip=y", "m1").unwrap().check(&meta(), &taken);
        assert_eq!(again, Err(DeviceError::DuplicateId("fence-m1".into())));
    }

    #[test]
    fn a_device_is_tested_with_monitor_and_status() {
        let device = device("ip=x", "m1=vm-1 m2").unwrap();
        assert_eq!(device.id, "fence-x");
        let test_calls = device.test_calls(&meta());
        let inputs: Vec<String> = test_calls.iter().map(FenceCall::input).collect();
        assert_eq!(
            inputs,
            [
                "action=monitor\nip=x\n",
                "action=status\nnodename=m1\nplug=vm-1\nip=x\n",
                "action=status\nnodename=m2\nplug=m2\nip=x\n",
            ]
        );
    }

    #[test]
    fn fencing_is_enabled_once_every_node_has_a_device() {
        let mut cib = cib();
        let enabled = |cib: &Element| {
            cib.descendants().find(|e| e.id() == Some("o-s")).unwrap().get("value").unwrap()
                == "true"
        };
        device("ip=x", "m1").unwrap().add(&mut cib);
        assert_eq!((without_device(&cib), enabled(&cib)), (vec!["m2".to_owned()], false));
        device("ip=x", "m2=vm-2").unwrap().add(&mut cib);
        assert_eq!((without_device(&cib), enabled(&cib)), (vec![], true));
        assert!(lacks_delay(&cib));
        device("ip=x pcmk_delay_base=m1:5s", "m1=a m2=b").unwrap().add(&mut cib);
        assert!(!lacks_delay(&cib));
        let list = cib.descendants().filter(|e| e.get("name") == Some("pcmk_host_list"));
        assert_eq!(list.count(), 1);
    }
}
