//! Builds the CIBs of simulated clusters.

use generate::parts::{self, element, list, pairs, primitive};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use xml::Element;

const DUMMY: &str = "ocf:heartbeat:Dummy";

/// The clone's primitive: it runs everywhere.
pub(crate) const CLONED: &str = "e";
pub(crate) const CLONE: &str = "k";

/// If it is `true`, the agent sets its promotion score in each action.
pub(crate) const SCORES: &str = "scores";

/// Characters that a serializer might escape differently or drop.
const SPECIAL_CHARS: [char; 32] = [
    '\t', '\n', '\r', ' ', '"', '\'', '&', '<', '>', '`', '$', '%', '\\', ';', '=', '#', '/', ']',
    '\u{7f}', '\u{85}', '\u{a0}', '\u{2028}', '\u{200f}', '\u{202e}', '\u{feff}', '\u{301}', 'é',
    'ß', '漢', '😀', 'a', '0',
];

/// Gives each Dummy resource a parameter with special characters. Inconsistent serialization would
/// look like a configuration change and restart the resource.
pub(crate) fn add_texts(document: &mut Element, seed: u64) {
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
        let set = pairs("instance_attributes", &format!("{id}-texts"), &[("text", &text)]);
        resource.nodes_mut().insert(0, xml::Node::Element(set.into()));
    }
}

/// A fence device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub id: String,
    /// The fencer treats some agents specially. The simulated agent is the same for all.
    pub agent: &'static str,
    /// The indexes of the hosts that it can fence. Empty means all hosts.
    pub targets: Vec<usize>,
    /// Parameters of the simulated agent (listed in `power.rs`) and of the fencer (`pcmk_…`).
    pub params: Vec<(&'static str, String)>,
}

impl Device {
    /// A working device for all hosts.
    pub fn new(id: &str) -> Device {
        Device { id: id.to_owned(), agent: "fence_sim", targets: Vec::new(), params: Vec::new() }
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
pub(crate) const REMOTE: &str = "n9";
/// The resource located on the remote node.
pub(crate) const FAR: &str = "far";

/// The virtual machine, its guest node, and the resource located on that node.
pub(crate) const VM: &str = "vm";
pub(crate) const GUEST: &str = "inside";
pub(crate) const WITHIN: &str = "within";

impl Fencing {
    /// Chooses a random fencing configuration.
    pub(crate) fn random(random: &mut StdRng, hosts: usize) -> Fencing {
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

    pub(crate) fn resources(&self, hosts: usize) -> Vec<Element> {
        let mut all = Vec::new();
        for device in &self.devices {
            let every: Vec<usize> = (0..hosts).collect();
            let targets = if device.targets.is_empty() { &every } else { &device.targets };
            let mut names: Vec<String> =
                targets.iter().map(|host| format!("n{}", host + 1)).collect();
            names.extend(self.has_remote.then(|| REMOTE.to_owned()));
            let names = names.join(" ");
            let mut parameters = vec![("ip", device.id.as_str()), ("pcmk_host_list", &names)];
            parameters.extend(device.params.iter().map(|(name, value)| (*name, value.as_str())));
            let monitor = ["monitor 60s 20s"];
            let agent = format!("stonith::{}", device.agent);
            all.push(primitive(&device.id, &agent, &parameters, &[], &monitor));
        }
        if self.has_remote {
            let (parameters, meta) = ([("reconnect_interval", "15s")], [("allow-migrate", "true")]);
            let operations = ["monitor 10s 10s", "start 0 20s"];
            all.push(primitive(REMOTE, "ocf:pacemaker:remote", &parameters, &meta, &operations));
            all.push(dummy(FAR, &["monitor 8s 20s"]));
        }
        if self.has_guest {
            let (agent, meta) = ("ocf:heartbeat:VirtualDomain", [("remote-node", GUEST)]);
            all.push(primitive(VM, agent, &[], &meta, &["monitor 10s 20s"]));
            all.push(dummy(WITHIN, &["monitor 8s 20s"]));
        }
        all
    }

    pub(crate) fn locations(&self) -> impl Iterator<Item = Element> {
        let all = [(self.has_remote, FAR, REMOTE), (self.has_guest, WITHIN, GUEST)];
        all.into_iter().filter(|(is_used, ..)| *is_used).map(|(_, id, node)| {
            element("rsc_location", &[("rsc", id), ("node", node), ("score", "100")])
                .with("id", format!("l-{id}"))
        })
    }

    fn topology(&self, hosts: usize) -> Element {
        let mut topology = Element::new("fencing-topology");
        for host in (1..=hosts).chain(self.has_remote.then_some(9)) {
            for (at, devices) in self.levels.iter().enumerate() {
                let level = Element::new("fencing-level")
                    .with("id", format!("fl-{host}-{at}"))
                    .with("target", format!("n{host}"))
                    .with("index", (at + 1).to_string());
                topology.push(level.with("devices", devices.join(",")));
            }
        }
        topology
    }
}

pub(crate) fn dummy(id: &str, operations: &[&str]) -> Element {
    primitive(id, DUMMY, &[], &[], operations)
}

/// The initial CIB of all hosts: two plain resources, a group and a clone.
pub(crate) fn document(hosts: usize, fencing: Option<&Fencing>, is_promotable: bool) -> Element {
    let group = list("group", [dummy("c", &[]), dummy("d", &["monitor 5s 20s"])]).with("id", "g");
    let mut resources = vec![dummy("a", &["monitor 10s 20s"]), dummy("b", &[]), group];
    let (mut options, mut constraints, mut sections) = (Vec::new(), Vec::new(), Vec::new());
    let cloned = CloneKind { is_promotable, ..CloneKind::default() };
    cloned.add(&mut resources, &mut constraints);
    match fencing {
        None => options.push(("stonith-enabled", "false")),
        Some(fencing) => {
            options.extend(fencing.options.iter().map(|(name, value)| (*name, value.as_str())));
            resources.extend(fencing.resources(hosts));
            constraints.extend(fencing.locations());
            sections.extend((!fencing.levels.is_empty()).then(|| fencing.topology(hosts)));
            // Failures must expire, since the run does not clean them up.
            let expiry = pairs("meta_attributes", "r-o", &[("failure-timeout", "30s")]);
            sections.push(list("rsc_defaults", [expiry]));
        }
    }
    sections.extend([list("resources", resources), list("constraints", constraints)]);
    let cib = parts::document(&options, sections);
    cib.with("crm_feature_set", "3.16.1").with("validate-with", "pacemaker-3.9")
}

/// The clone of [`CLONED`].
#[derive(Clone, Copy, Default)]
pub(crate) struct CloneKind {
    pub is_promotable: bool,
    /// Whether its agent sets promotion scores. Otherwise a constraint replaces them.
    pub has_scores: bool,
    pub notifies: bool,
}

impl CloneKind {
    pub(crate) fn add(self, resources: &mut Vec<Element>, constraints: &mut Vec<Element>) {
        let mut meta = Vec::from_iter(self.notifies.then_some(("notify", "true")));
        if !self.is_promotable {
            return resources.push(parts::clone_of(
                CLONE,
                &meta,
                dummy(CLONED, &["monitor 7s 20s"]),
            ));
        }
        meta.push(("promotable", "true"));
        // With a monitor for each role, transitions cancel monitors, also together with a stop.
        let monitors = ["monitor 7s 20s Unpromoted", "monitor 6s 20s Promoted"];
        let parameters = Vec::from_iter(self.has_scores.then_some((SCORES, "true")));
        let inner = primitive(CLONED, DUMMY, &parameters, &[], &monitors);
        resources.push(parts::clone_of(CLONE, &meta, inner));
        if !self.has_scores {
            let rule = [("role", "Promoted"), ("score", "10")];
            let always = [("attribute", "#uname"), ("operation", "defined")];
            constraints.push(parts::ruled_location("l-k", CLONE, &rule, &always));
        }
    }
}
