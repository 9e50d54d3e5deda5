//! A fence device given on the command line: its validation, the resources that it becomes, and the
//! agent calls that test them. No I/O.

use std::collections::BTreeMap;

use agents::fence::{Capabilities, FenceCall};
use agents::meta::Metadata;
use cib::fencing::{InvalidParameter, Parameters, is_map_value};
use cib::settings::{FENCING_TIMEOUT, Values};
use xml::Element;

/// The time that an agent needs besides waiting for the power, for example to log in. In seconds.
const MARGIN_S: u64 = 15;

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
    #[error("invalid name for {0} on the device: it is empty or contains a control character")]
    InvalidAlias(String),
    #[error(transparent)]
    InvalidValue(#[from] InvalidParameter),
}

/// What the user asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Request {
    id: String,
    agent: String,
    /// The nodes that it fences, each with its name on the device if that differs.
    nodes: Vec<(String, Option<String>)>,
    /// A name of the form `NODE:NAME` applies only to that node, which then gets its own resource.
    pub params: BTreeMap<String, String>,
    /// The limit for each call of a slow agent.
    pub timeout_s: Option<u32>,
}

/// A resource, as it is stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub id: String,
    agent: String,
    nodes: Vec<String>,
    params: BTreeMap<String, String>,
    capabilities: Capabilities,
}

impl Request {
    /// Parses the `[NODE:]NAME=VALUE` parameters in `words` and the `NODE[=ALIAS]` targets in `nodes`.
    /// `name` overrides the default resource id.
    pub fn read(
        agent: &str,
        words: &[String],
        nodes: &[String],
        name: Option<&str>,
    ) -> Result<Request, DeviceError> {
        let pair = |word: &String| {
            let (name, value) =
                word.split_once('=').ok_or(DeviceError::InvalidParameter(word.clone()))?;
            Ok((name.to_owned(), value.to_owned()))
        };
        let params = words.iter().map(pair).collect::<Result<BTreeMap<_, _>, DeviceError>>()?;
        let mut nodes: Vec<(String, Option<String>)> = nodes
            .iter()
            .map(|word| match word.split_once('=') {
                Some((node, alias)) => (node.to_owned(), Some(alias.to_owned())),
                None => (word.clone(), None),
            })
            .collect();
        for (node, _) in words.iter().filter_map(|word| word.split('=').next()?.rsplit_once(':')) {
            if nodes.iter().all(|(known, _)| known != node) {
                nodes.push((node.to_owned(), None));
            }
        }
        if nodes.is_empty() {
            return Err(DeviceError::NoTargets);
        }
        let is_invalid = |alias: &String| alias.is_empty() || alias.contains(char::is_control);
        if let Some((node, _)) =
            nodes.iter().find(|(_, alias)| alias.as_ref().is_some_and(is_invalid))
        {
            return Err(DeviceError::InvalidAlias(node.clone()));
        }
        let short = agent.strip_prefix("fence_").unwrap_or(agent);
        let id = match (name, &nodes[..]) {
            (Some(name), _) => name.to_owned(),
            (None, [(node, None)]) => format!("fence-{node}"),
            (None, [_, _, ..]) if params.keys().any(|name| name.contains(':')) => "fence".into(),
            _ => format!("fence-{short}"),
        };
        Ok(Request { id, agent: agent.to_owned(), nodes, params, timeout_s: None })
    }

    /// Checks that the parameters and nodes exist.
    fn check(&self, meta: &Metadata, cib: &Element) -> Result<(), DeviceError> {
        let known = |name: &str| name.starts_with("pcmk_") || meta.parameter(name).is_some();
        let mut given = self.params.keys().filter_map(|name| name.rsplit(':').next());
        if let Some(name) = given.find(|name| !known(name)) {
            let names = meta.parameters.iter().map(|parameter| parameter.name.as_str());
            let near = base::spelling::nearest(name, names);
            return Err(DeviceError::UnknownParameter {
                agent: self.agent.clone(),
                name: name.to_owned(),
                hint: near.map_or(String::new(), |near| format!("; did you mean `{near}`?")),
            });
        }
        let all = node_names(cib);
        if let Some((unknown, _)) = self.nodes.iter().find(|(node, _)| !all.contains(node)) {
            return Err(DeviceError::UnknownNode(unknown.clone(), all.join(", ")));
        }
        Ok(())
    }

    /// The request for one node, with its own parameters.
    fn only_for(&self, node: &(String, Option<String>)) -> Request {
        let mut params = self.params.clone();
        params.retain(|name, _| !name.contains(':'));
        let own = self.params.iter().filter_map(|(name, value)| {
            Some((name.strip_prefix(&node.0)?.strip_prefix(':')?.to_owned(), value.clone()))
        });
        params.extend(own);
        let id =
            if self.nodes.len() == 1 { self.id.clone() } else { format!("{}-{}", self.id, node.0) };
        Request { id, nodes: vec![node.clone()], params, ..self.clone() }
    }

    /// The resources to add: one, or one for each node if nodes have their own parameters or a host
    /// map cannot hold a node's name on the device.
    pub fn devices(&self, meta: &Metadata, cib: &Element) -> Result<Vec<Device>, DeviceError> {
        self.check(meta, cib)?;
        if self.params.keys().any(|name| name.contains(':')) {
            let each = self.nodes.iter().map(|node| self.only_for(node).devices(meta, cib));
            return Ok(each.collect::<Result<Vec<_>, _>>()?.concat());
        }
        let mut common = Device {
            id: self.id.clone(),
            agent: self.agent.clone(),
            nodes: self.nodes.iter().map(|(node, _)| node.clone()).collect(),
            params: self.params.clone(),
            capabilities: Capabilities::of(meta),
        };
        common.add_timeouts(meta, Values::without_rules(cib).get(&FENCING_TIMEOUT).as_secs());
        let actions = ["monitor", "status", "list", "reboot", "off", "on"];
        for (action, seconds) in actions.into_iter().zip(self.timeout_s.into_iter().cycle()) {
            common.params.entry(format!("pcmk_{action}_timeout")).or_insert(seconds.to_string());
        }
        let names =
            || self.nodes.iter().map(|(node, alias)| (node, alias.as_ref().unwrap_or(node)));
        let devices = if !names().all(|(_, name)| is_map_value(name)) {
            names().map(|(node, name)| common.only_for(node, name)).collect()
        } else if self.nodes.iter().any(|(_, alias)| alias.is_some()) {
            let map: Vec<String> = names().map(|(node, name)| format!("{node}:{name}")).collect();
            common.params.insert("pcmk_host_map".into(), map.join(";"));
            vec![common]
        } else {
            common.params.insert("pcmk_host_list".into(), common.nodes.join(" "));
            vec![common]
        };
        for device in &devices {
            if let Some(error) = device.parameters().errors().first() {
                return Err(error.clone().into());
            }
            if cib.descendants().any(|element| element.id() == Some(&device.id)) {
                return Err(DeviceError::DuplicateId(device.id.clone()));
            }
        }
        Ok(devices)
    }
}

impl Device {
    pub fn parameters(&self) -> Parameters {
        Parameters::parse(&self.params)
    }

    /// A copy that always acts on the machine `name`.
    fn only_for(&self, node: &str, name: &str) -> Device {
        let mut params = self.params.clone();
        let usual = if self.capabilities.plug { "plug" } else { "port" };
        // With `none`, the fencer does not pass the node's name in another parameter as well.
        let chosen = params.insert("pcmk_host_argument".into(), "none".into());
        params.insert(chosen.filter(|it| it != "none").unwrap_or(usual.into()), name.into());
        params.insert("pcmk_host_list".into(), node.into());
        let id =
            if self.nodes.len() == 1 { self.id.clone() } else { format!("{}-{node}", self.id) };
        Device { id, nodes: vec![node.into()], params, ..self.clone() }
    }

    /// Allows the time that the agent itself waits for the power, where that exceeds the cluster's
    /// timeout, as in clouds. A reboot waits twice.
    fn add_timeouts(&mut self, meta: &Metadata, cluster_timeout_s: u64) {
        let default = || meta.parameter("power_timeout")?.default.as_ref();
        let power = self.params.get("power_timeout").or_else(default);
        let Some(power_s) = power.and_then(|text| text.trim().parse::<u32>().ok()) else { return };
        for (action, waits) in [("reboot", 2), ("off", 1), ("on", 1)] {
            let needed_s = waits * u64::from(power_s) + MARGIN_S;
            if needed_s > cluster_timeout_s {
                self.params.entry(format!("pcmk_{action}_timeout")).or_insert(needed_s.to_string());
            }
        }
    }

    /// The agent calls that test the device without fencing: `monitor`, then `status` for each node
    /// if the agent supports it. They get their arguments as the fencer's calls do.
    pub fn test_calls(&self) -> Vec<FenceCall> {
        let Capabilities { status, automatic, on_target, .. } = self.capabilities;
        let call = |action: &str| FenceCall {
            action: action.into(),
            params: self.params.clone(),
            capabilities: self.capabilities,
            ..FenceCall::default()
        };
        // The `monitor` of a device that each node unfences itself fails until then.
        let monitor = (!(automatic && on_target && status)).then(|| call("monitor"));
        let parameters = self.parameters();
        let statuses = self.nodes.iter().filter(|_| status).map(|node| FenceCall {
            target: Some(node.clone()),
            alias: parameters.alias(node).map(str::to_owned),
            ..call("status")
        });
        monitor.into_iter().chain(statuses).collect()
    }

    pub fn set(&mut self, name: &str, value: String) {
        self.params.insert(name.into(), value);
    }

    pub fn element(&self) -> Element {
        let set = |tag: &str, pairs: &mut dyn Iterator<Item = (&str, &str)>| {
            let id = format!("{}-{tag}", self.id);
            pairs.fold(Element::new(tag).with("id", &id), |set, (name, value)| {
                let pair = Element::new("nvpair").with("id", format!("{id}-{name}"));
                set.with_child(pair.with("name", name).with("value", value))
            })
        };
        let limit_s = self.parameters().timeout_s("monitor").unwrap_or(0).max(60);
        let monitor = Element::new("op")
            .with("id", format!("{}-monitor-60s", self.id))
            .with("name", "monitor")
            .with("interval", "60s")
            .with("timeout", format!("{limit_s}s"));
        let mut params = self.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let mut primitive = Element::new("primitive")
            .with("id", &self.id)
            .with("class", "stonith")
            .with("type", &self.agent)
            .with_child(set("instance_attributes", &mut params));
        // The scheduler does not read metadata, so only this attribute makes it unfence.
        if self.capabilities.automatic {
            primitive.push(set("meta_attributes", &mut [("provides", "unfencing")].into_iter()));
        }
        let mut operations = Element::new("operations").with_child(monitor);
        // A start calls the agent's `monitor`, and the default limit for it is 20 s.
        if self.params.contains_key("pcmk_monitor_timeout") {
            let start = Element::new("op").with("id", format!("{}-start-0", self.id));
            let start = start.with("name", "start").with("interval", "0");
            operations.push(start.with("timeout", format!("{limit_s}s")));
        }
        primitive.with_child(operations)
    }
}

fn node_names(cib: &Element) -> Vec<String> {
    let nodes = cib.at(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    nodes.filter_map(|node| node.get("uname").map(str::to_owned)).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// `on` holds the attributes of that action.
    fn meta(on: &str, power_timeout: u32) -> Metadata {
        let text = format!(
            "<resource-agent name='fence_x'><parameters><parameter name='ip'/>\
             <parameter name='username'/><parameter name='plug'/><parameter name='port'/>\
             <parameter name='power_timeout'><content type='second' default='{power_timeout}'/>\
             </parameter></parameters><actions><action name='on' {on}/><action name='off'/>\
             <action name='status'/><action name='monitor'/></actions></resource-agent>"
        );
        Metadata::parse(&text).unwrap()
    }

    pub(in crate::fence) fn cib() -> Element {
        xml::parse(
            "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='o-s' \
             name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
             <node id='1' uname='m1'/><node id='2' uname='m2'/></nodes><resources/>\
             </configuration></cib>",
        )
        .unwrap()
    }

    fn request(line: &str, nodes: &[&str]) -> Result<Request, DeviceError> {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let nodes: Vec<String> = nodes.iter().map(|node| (*node).to_owned()).collect();
        Request::read("fence_x", &words, &nodes, None)
    }

    pub(in crate::fence) fn devices(line: &str, nodes: &[&str]) -> Vec<Device> {
        request(line, nodes).unwrap().devices(&meta("", 20), &cib()).unwrap()
    }

    fn inputs(devices: &[Device]) -> Vec<String> {
        devices.iter().flat_map(Device::test_calls).map(|call| call.input()).collect()
    }

    #[test]
    fn invalid_devices_are_rejected_with_a_reason() {
        let mut taken = cib();
        let resources = taken.at_mut(&["configuration", "resources"]).unwrap();
        resources.push(devices("", &["m2"])[0].element());
        for (line, nodes, start) in [
            ("ip", &["m1"][..], "expected a parameter as NAME=VALUE, found `ip`"),
            ("usernam=x", &["m1"], "fence_x has no parameter `usernam`; did you mean `username`?"),
            ("ip=x", &["m3"], "`m3` is not a node of this cluster (nodes: m1, m2)"),
            ("ip=x", &[], "no nodes to fence"),
            ("ip=x", &["m1=a\nb"], "invalid name for m1"),
            ("ip=x", &["m1=a", "m1=b"], "invalid value 'm1:a;m1:b' for pcmk_host_map"),
            ("pcmk_delay_base=soon", &["m1"], "invalid value 'soon' for pcmk_delay_base"),
            ("ip=x", &["m2"], "the id `fence-m2` is already in use"),
        ] {
            let error = request(line, nodes).and_then(|it| it.devices(&meta("", 20), &taken));
            let text = error.unwrap_err().to_string();
            assert!(text.starts_with(start), "{text}");
        }
    }

    #[test]
    fn a_device_is_tested_with_monitor_and_status() {
        let devices = devices("ip=x", &["m1=vm-1", "m2"]);
        assert_eq!(devices[0].id, "fence-x");
        assert_eq!(
            inputs(&devices),
            [
                "action=monitor\nip=x\n",
                "action=status\nnodename=m1\nport=vm-1\nip=x\n",
                "action=status\nnodename=m2\nport=m2\nip=x\n",
            ]
        );
    }

    #[test]
    fn a_name_that_no_map_can_hold_gets_its_own_device() {
        for name in ["shop two", "a;b", "a\\b"] {
            let devices = devices("", &["m1=one", &format!("m2={name}")]);
            assert_eq!([&*devices[0].id, &*devices[1].id], ["fence-x-m1", "fence-x-m2"]);
            assert!(devices[1].parameters().lists("m2") && !devices[1].parameters().lists("m1"));
            assert_eq!(inputs(&devices)[3], format!("action=status\nnodename=m2\nplug={name}\n"));
        }
    }

    #[test]
    fn nodes_with_their_own_parameters_get_their_own_devices() {
        let mut wanted = request("m2:ip=b m1:ip=fe80::1 ip=c username=u", &[]).unwrap();
        wanted.timeout_s = Some(90);
        let devices = wanted.devices(&meta("", 20), &cib()).unwrap();
        assert_eq!([&*devices[0].id, &*devices[1].id], ["fence-m2", "fence-m1"]);
        assert!(devices[1].parameters().lists("m1") && !devices[1].parameters().lists("m2"));
        assert_eq!(inputs(&devices)[2], "action=monitor\nip=fe80::1\nusername=u\n");
        assert_eq!(devices[0].parameters().timeout_s("status"), Some(90));
    }

    #[test]
    fn automatic_unfencing_is_configured() {
        let scsi = meta("automatic='1' on_target='1'", 20);
        let found = request("", &["m1"]).unwrap().devices(&scsi, &cib()).unwrap();
        assert!(found[0].element().to_text().contains(r#"name="provides" value="unfencing""#));
        assert_eq!(inputs(&found), ["action=status\nnodename=m1\nport=m1\n"]);
        assert!(!devices("", &["m1"])[0].element().to_text().contains("unfencing"));
    }

    #[test]
    fn a_slow_device_gets_the_time_that_its_agent_allows() {
        for (line, default, want) in [
            ("", 20, [None, None]),
            ("", 150, [Some(315), Some(165)]),
            ("power_timeout=30", 150, [Some(75), None]),
            ("pcmk_reboot_timeout=900", 150, [Some(900), Some(165)]),
        ] {
            let found = request(line, &["m1"]).unwrap().devices(&meta("", default), &cib());
            let parameters = found.unwrap()[0].parameters();
            assert_eq!(
                ["reboot", "off"].map(|action| parameters.timeout_s(action)),
                want,
                "{line}"
            );
        }
    }
}
