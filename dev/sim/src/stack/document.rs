//! Builds the CIBs of simulated clusters.

use std::fmt::Write;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

/// Two plain resources and a group.
const RESOURCES: &str = "<primitive id='a' class='ocf' provider='heartbeat' type='Dummy'><operations>\
    <op id='a-m' name='monitor' interval='10s' timeout='20s'/></operations></primitive>\
    <primitive id='b' class='ocf' provider='heartbeat' type='Dummy'/>\
    <group id='g'><primitive id='c' class='ocf' provider='heartbeat' type='Dummy'/>\
    <primitive id='d' class='ocf' provider='heartbeat' type='Dummy'><operations>\
    <op id='d-m' name='monitor' interval='5s' timeout='20s'/></operations></primitive></group>";

/// The clone's primitive: it runs everywhere.
pub(super) const CLONED: &str = "e";

const CLONE: &str = "<clone id='k'><primitive id='e' class='ocf' provider='heartbeat' type='Dummy'>\
    <operations><op id='e-m' name='monitor' interval='7s' timeout='20s'/></operations></primitive>\
    </clone>";

/// With a monitor for each role, transitions cancel monitors, also together with a stop.
const PROMOTABLE: &str = "<clone id='k'><meta_attributes id='k-m'>\
    <nvpair id='k-m1' name='promotable' value='true'/></meta_attributes>\
    <primitive id='e' class='ocf' provider='heartbeat' type='Dummy'><operations>\
    <op id='e-m' name='monitor' interval='7s' timeout='20s' role='Unpromoted'/>\
    <op id='e-p' name='monitor' interval='6s' timeout='20s' role='Promoted'/>\
    </operations></primitive></clone>";

/// Replaces the promotion scores, which simulated agents do not set.
const PROMOTION: &str = "<rsc_location id='l-k' rsc='k'><rule id='l-k-r' role='Promoted' score='10'>\
    <expression id='l-k-e' attribute='#uname' operation='defined'/></rule></rsc_location>";

/// Characters that a serializer might escape differently or drop.
const SPECIAL_CHARS: [char; 32] = [
    '\t', '\n', '\r', ' ', '"', '\'', '&', '<', '>', '`', '$', '%', '\\', ';', '=', '#', '/', ']',
    '\u{7f}', '\u{85}', '\u{a0}', '\u{2028}', '\u{200f}', '\u{202e}', '\u{feff}', '\u{301}', 'é',
    'ß', '漢', '😀', 'a', '0',
];

/// Gives each Dummy resource a parameter with special characters. Inconsistent serialization would
/// look like a configuration change and restart the resource.
pub(super) fn add_texts(document: &mut Element, seed: u64) {
    // The arbitrary constant separates these random numbers from the run's.
    let mut random = StdRng::seed_from_u64(seed ^ 0x0074_6578_7473);
    let Some(resources) = document.at_mut(&["configuration", "resources"]) else { return };
    add_text(resources, &mut random);
}

fn add_text(parent: &mut Element, random: &mut StdRng) {
    for resource in parent.children_mut() {
        if resource.name() != "primitive" {
            add_text(resource, random);
            continue;
        }
        if resource.get("type") != Some("Dummy") {
            continue;
        }
        let length = random.random_range(0..12);
        let text: String = (0..length)
            .map(|_| SPECIAL_CHARS[random.random_range(0..SPECIAL_CHARS.len())])
            .collect();
        let id = resource.id().unwrap_or("").to_owned();
        let pair = Element::new("nvpair")
            .with("id", format!("{id}-text"))
            .with("name", "text")
            .with("value", text);
        let set = Element::new("instance_attributes").with("id", format!("{id}-texts"));
        resource.nodes_mut().insert(0, xml::Node::Element(set.with_child(pair).into()));
    }
}

/// A fence device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub id: String,
    /// The indexes of the hosts that it can fence. Empty means all hosts.
    pub targets: Vec<usize>,
    /// Parameters of the simulated agent (listed in `power.rs`) and of the fencer (`pcmk_…`).
    pub params: Vec<(&'static str, String)>,
}

impl Device {
    /// A working device for all hosts.
    pub fn new(id: &str) -> Device {
        Device { id: id.to_owned(), targets: Vec::new(), params: Vec::new() }
    }

    #[must_use]
    pub fn with(mut self, name: &'static str, value: impl ToString) -> Device {
        self.params.push((name, value.to_string()));
        self
    }
}

/// The fencing configuration, and the features that depend on it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Fencing {
    pub devices: Vec<Device>,
    /// The device ids of each topology level, for all hosts. Empty means no topology.
    pub levels: Vec<Vec<String>>,
    /// Cluster options.
    pub options: Vec<(&'static str, String)>,
    /// Adds the remote node [`REMOTE`].
    pub has_remote: bool,
    /// Adds a virtual machine with the guest node [`GUEST`].
    pub has_guest: bool,
}

/// The remote node. Fence devices treat it as the ninth host.
pub(super) const REMOTE: &str = "n9";
/// The resource located on the remote node.
pub(super) const FAR: &str = "far";

/// The virtual machine, its guest node, and the resource located on that node.
pub(super) const VM: &str = "vm";
pub(super) const GUEST: &str = "inside";
pub(super) const WITHIN: &str = "within";

fn guest() -> String {
    format!(
        "<primitive id='{VM}' class='ocf' provider='heartbeat' type='VirtualDomain'>\
         <meta_attributes id='vm-m'><nvpair id='vm-m1' name='remote-node' value='{GUEST}'/>\
         </meta_attributes><operations><op id='vm-o1' name='monitor' interval='10s' \
         timeout='20s'/></operations></primitive>\
         <primitive id='{WITHIN}' class='ocf' provider='heartbeat' type='Dummy'><operations>\
         <op id='within-m' name='monitor' interval='8s' timeout='20s'/></operations></primitive>"
    )
}

fn remote() -> String {
    format!(
        "<primitive id='{REMOTE}' class='ocf' provider='pacemaker' type='remote'>\
         <instance_attributes id='r-i'><nvpair id='r-i1' name='reconnect_interval' value='15s'/>\
         </instance_attributes><meta_attributes id='r-m'><nvpair id='r-m1' name='allow-migrate' \
         value='true'/></meta_attributes><operations><op id='r-o1' name='monitor' interval='10s' \
         timeout='10s'/><op id='r-o2' name='start' interval='0' timeout='20s'/></operations>\
         </primitive><primitive id='{FAR}' class='ocf' provider='heartbeat' type='Dummy'>\
         <operations><op id='far-m' name='monitor' interval='8s' timeout='20s'/></operations>\
         </primitive>"
    )
}

impl Fencing {
    /// Chooses a random fencing configuration.
    pub(super) fn random(random: &mut StdRng, hosts: usize) -> Fencing {
        let mut fencing = Fencing::default();
        let main = Device::new("f").with("takes", random.random_range(100..2500));
        match random.random_range(0..12) {
            // One device for all hosts.
            0 | 1 => fencing.devices.push(main),
            // Each host has its own, as with IPMI.
            2 | 3 => {
                for host in 0..hosts {
                    let mut device = Device::new(&format!("f{}", host + 1))
                        .with("takes", random.random_range(100..4000));
                    device.targets.push(host);
                    fencing.devices.push(device);
                }
            }
            // A device as slow as real hardware.
            4 => {
                let takes = random.random_range(8000..40_000);
                fencing.devices.push(Device::new("f").with("takes", takes));
            }
            // A device that reports long after cutting the power.
            5 => fencing.devices.push(main.with("answers", random.random_range(5000..30_000))),
            // A slow device whose timeout exceeds `stonith-timeout`.
            6 => {
                fencing.options.push(("stonith-timeout", "20s".into()));
                let slow = Device::new("f").with("takes", random.random_range(20_000..60_000));
                fencing
                    .devices
                    .push(slow.with("pcmk_reboot_timeout", 120).with("pcmk_off_timeout", 120));
            }
            // A device that cannot power on, or one that fails intermittently.
            7 => fencing.devices.push(main.with("mood", "off-only")),
            8 => fencing.devices.push(main.with("mood", "flaky")),
            // A first level that fails or hangs.
            9 | 10 => {
                let fault = ["fails", "hangs", "flaky"][random.random_range(0..3)];
                fencing.devices.push(Device::new("f-bad").with("mood", fault).with("takes", 500));
                fencing.devices.push(Device { id: "f-good".into(), ..main });
                fencing.levels = vec![vec!["f-bad".into()], vec!["f-good".into()]];
                fencing.options.push(("stonith-timeout", "20s".into()));
            }
            // Two power supplies, each with its own device.
            _ => {
                for supply in 1..=2 {
                    let takes = random.random_range(100..4000);
                    let id = format!("f-{supply}");
                    fencing
                        .devices
                        .push(Device::new(&id).with("supply", supply).with("takes", takes));
                }
                fencing.levels = vec![vec!["f-1".into(), "f-2".into()]];
            }
        }
        match random.random_range(0..6) {
            // Delays keep two partitions from fencing each other.
            0 => fencing.options.push(("priority-fencing-delay", "5s".into())),
            1 | 2 => {
                for device in &mut fencing.devices {
                    device.params.push(("pcmk_delay_max", random.random_range(2..8).to_string()));
                }
            }
            3 => {
                for device in &mut fencing.devices {
                    device.params.push(("pcmk_delay_base", "n1:5s;n2:0s".into()));
                }
            }
            _ => {}
        }
        fencing
    }

    fn devices(&self, hosts: usize) -> String {
        let mut text = String::new();
        for device in &self.devices {
            let id = &device.id;
            let all: Vec<usize> = (0..hosts).collect();
            let targets = if device.targets.is_empty() { &all } else { &device.targets };
            let mut names: Vec<String> =
                targets.iter().map(|host| format!("n{}", host + 1)).collect();
            if self.has_remote {
                names.push(REMOTE.to_owned());
            }
            let _ = write!(
                text,
                "<primitive id='{id}' class='stonith' type='fence_sim'>\
                 <instance_attributes id='{id}-i'><nvpair id='{id}-ip' name='ip' value='{id}'/>\
                 <nvpair id='{id}-hosts' name='pcmk_host_list' value='{}'/>",
                names.join(" ")
            );
            for (name, value) in &device.params {
                let _ = write!(text, "<nvpair id='{id}-{name}' name='{name}' value='{value}'/>");
            }
            let _ = write!(
                text,
                "</instance_attributes><operations><op id='{id}-m' name='monitor' interval='60s' \
                 timeout='20s'/></operations></primitive>"
            );
        }
        text
    }

    fn topology(&self, hosts: usize) -> String {
        let mut text = String::new();
        let remote = self.has_remote.then_some(9);
        for host in (1..=hosts).chain(remote) {
            for (at, devices) in self.levels.iter().enumerate() {
                let _ = write!(
                    text,
                    "<fencing-level id='fl-{host}-{at}' target='n{host}' index='{}' devices='{}'/>",
                    at + 1,
                    devices.join(",")
                );
            }
        }
        text
    }
}

/// The initial CIB of all hosts.
pub(super) fn document(hosts: usize, fencing: Option<&Fencing>, is_promotable: bool) -> String {
    let mut options = String::new();
    let (mut devices, mut topology, mut defaults) = (String::new(), String::new(), String::new());
    let mut constraints = String::new();
    match fencing {
        None => options.push_str("<nvpair id='o-1' name='stonith-enabled' value='false'/>"),
        Some(fencing) => {
            for (name, value) in &fencing.options {
                let _ = write!(options, "<nvpair id='o-{name}' name='{name}' value='{value}'/>");
            }
            devices = fencing.devices(hosts);
            if fencing.has_remote {
                devices.push_str(&remote());
                constraints =
                    format!("<rsc_location id='l-far' rsc='{FAR}' node='{REMOTE}' score='100'/>");
            }
            if fencing.has_guest {
                devices.push_str(&guest());
                let _ = write!(
                    constraints,
                    "<rsc_location id='l-within' rsc='{WITHIN}' node='{GUEST}' score='100'/>"
                );
            }
            if !fencing.levels.is_empty() {
                topology =
                    format!("<fencing-topology>{}</fencing-topology>", fencing.topology(hosts));
            }
            // Failures must expire, since the run does not clean them up.
            defaults.push_str(
                "<rsc_defaults><meta_attributes id='r-o'><nvpair id='r-o-f' \
                 name='failure-timeout' value='30s'/></meta_attributes></rsc_defaults>",
            );
        }
    }
    let (clone, promotion) = if is_promotable { (PROMOTABLE, PROMOTION) } else { (CLONE, "") };
    format!(
        "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' \
         num_updates='0' admin_epoch='0'><configuration><crm_config>\
         <cluster_property_set id='cib-bootstrap-options'>{options}</cluster_property_set>\
         </crm_config><nodes/><resources>{RESOURCES}{clone}{devices}</resources>\
         <constraints>{promotion}{constraints}</constraints>{topology}\
         {defaults}</configuration><status/></cib>"
    )
}
