//! Generates small random clusters that use all features, for property tests and fuzzing.

mod constraints;
mod resources;
mod status;

use std::collections::BTreeSet;

use xml::Element;

/// A source of random choices. It consumes the fuzzer's bytes first, then continues with a
/// generator seeded from them.
#[derive(Clone, Debug)]
pub struct Dice<'a> {
    bytes: &'a [u8],
    seed: u64,
}

impl<'a> Dice<'a> {
    pub fn new(seed: u64) -> Dice<'static> {
        Dice { bytes: &[], seed: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1 }
    }

    /// Takes choices from `bytes`, so that a small change in the input changes the cluster only
    /// slightly.
    pub fn of(bytes: &'a [u8]) -> Dice<'a> {
        Dice {
            bytes,
            seed: bytes.iter().fold(1, |sum, b| sum * 31 % 0x7fff_ffff + u64::from(*b)) | 1,
        }
    }

    /// A number below `bound` (which is at least 1).
    pub fn roll(&mut self, bound: usize) -> usize {
        if let Some((byte, rest)) = self.bytes.split_first() {
            self.bytes = rest;
            return usize::from(*byte) % bound.max(1);
        }
        self.seed ^= self.seed << 13;
        self.seed ^= self.seed >> 7;
        self.seed ^= self.seed << 17;
        (self.seed >> 11) as usize % bound.max(1)
    }

    /// True with a probability of `1 / times`.
    pub fn once_in(&mut self, times: usize) -> bool {
        self.roll(times) == 0
    }

    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.roll(from.len())]
    }
}

/// The kind of history to generate.
#[derive(Clone, Copy, PartialEq, Eq)]
enum HistoryKind {
    None,
    Plausible,
    Wild,
}

/// The state of the generator. The prefix of a resource id shows its kind, and the status section
/// relies on this: `b` bundle, `bi` primitive inside a bundle, `f` fence device, `r` connection,
/// `vm` virtual machine of a guest node.
struct Generator<'d, 'a> {
    dice: &'d mut Dice<'a>,
    /// No fencing, remote nodes, history or failures.
    healthy: bool,
    /// Allow impossible histories: any operation on any node with any result.
    arbitrary: bool,
    serial: usize,
    /// Cluster nodes.
    nodes: Vec<String>,
    /// Remote, guest and bundle nodes.
    remotes: Vec<String>,
    /// Ids that constraints may name.
    targets: Vec<String>,
    /// Primitives that have instances on several nodes.
    cloned: BTreeSet<String>,
    /// Primitives as the history names them: id, class, provider, type.
    agents: Vec<(String, &'static str, &'static str, &'static str)>,
}

const SCORES: [&str; 9] =
    ["0", "1", "50", "100", "-100", "INFINITY", "-INFINITY", "+INFINITY", "999999"];

/// A random CIB. It is nearly always valid, but may be unrealistic.
pub fn random(dice: &mut Dice<'_>) -> Element {
    let history = if dice.once_in(3) { HistoryKind::Wild } else { HistoryKind::Plausible };
    make(dice, history)
}

/// A random CIB with a realistic history: most resources run normally, and a few have failed or
/// pending operations.
pub fn plausible(dice: &mut Dice<'_>) -> Element {
    make(dice, HistoryKind::Plausible)
}

/// A random CIB of a healthy, newly formed cluster without remote nodes or fencing.
pub fn healthy(dice: &mut Dice<'_>) -> Element {
    make(dice, HistoryKind::None)
}

fn make(dice: &mut Dice<'_>, history: HistoryKind) -> Element {
    let (healthy, arbitrary) = (history == HistoryKind::None, history == HistoryKind::Wild);
    let mut generator = Generator {
        dice,
        healthy,
        arbitrary,
        cloned: BTreeSet::new(),
        serial: 0,
        nodes: Vec::new(),
        remotes: Vec::new(),
        targets: Vec::new(),
        agents: Vec::new(),
    };
    let count = 1 + generator.dice.roll(4);
    generator.nodes = (1..=count).map(|n| format!("n{n}")).collect();
    let options = generator.options();
    let resources = generator.resources();
    let constraints = generator.constraints();
    let nodes = generator.nodes();
    let tags = generator.tags();
    let defaults = generator.defaults();
    let status = generator.status();
    let quorate = if !healthy && generator.dice.once_in(5) { "0" } else { "1" };
    let mut configuration = Element::new("configuration")
        .with_child(Element::new("crm_config").with_child(options))
        .with_child(nodes)
        .with_child(resources)
        .with_child(constraints);
    for section in [defaults, tags].into_iter().flatten() {
        configuration.push(section);
    }
    Element::new("cib")
        .with("crm_feature_set", "3.16.1")
        .with("validate-with", "pacemaker-3.9")
        .with("admin_epoch", "0")
        .with("epoch", "1")
        .with("num_updates", "1")
        .with("have-quorum", quorate)
        .with("dc-uuid", "1")
        .with_child(configuration)
        .with_child(status)
}

impl Generator<'_, '_> {
    fn id(&mut self, prefix: &str) -> String {
        self.serial += 1;
        format!("{prefix}-{}", self.serial)
    }

    /// A block of name/value pairs.
    fn block(&mut self, kind: &str, pairs: &[(&str, &str)]) -> Element {
        let id = self.id(kind);
        let mut block = Element::new(kind).with("id", &id);
        for (name, value) in pairs {
            let plain: String = name.chars().filter(|c| !"#:".contains(*c)).collect();
            block.push(
                Element::new("nvpair")
                    .with("id", format!("{id}-{plain}"))
                    .with("name", name)
                    .with("value", value),
            );
        }
        block
    }

    /// Selects each name with a probability of `1 / times`, together with one of its values.
    fn some(
        &mut self,
        choices: &[(&'static str, &[&'static str])],
        times: usize,
    ) -> Vec<(&'static str, &'static str)> {
        let mut chosen = Vec::new();
        for (name, values) in choices {
            if self.dice.once_in(times) {
                chosen.push((*name, self.dice.pick(values)));
            }
        }
        chosen
    }

    fn options(&mut self) -> Element {
        if self.healthy {
            let pairs = self.some(
                &[("symmetric-cluster", &["false"]), ("placement-strategy", &["balanced"])],
                4,
            );
            let pairs: Vec<_> = pairs.into_iter().chain([("stonith-enabled", "false")]).collect();
            return self.block("cluster_property_set", &pairs);
        }
        let pairs = self.some(
            &[
                ("stonith-enabled", &["false", "true"]),
                ("no-quorum-policy", &["stop", "freeze", "ignore", "demote", "suicide"]),
                ("symmetric-cluster", &["false", "true"]),
                ("placement-strategy", &["utilization", "minimal", "balanced", "default"]),
                ("maintenance-mode", &["true", "false"]),
                ("start-failure-is-fatal", &["false"]),
                ("stop-orphan-resources", &["false"]),
                ("stop-orphan-actions", &["false"]),
                ("concurrent-fencing", &["true"]),
                ("priority-fencing-delay", &["15s"]),
                ("shutdown-lock", &["true"]),
                ("shutdown-lock-limit", &["5min"]),
                (
                    "node-health-strategy",
                    &["migrate-on-red", "only-green", "progressive", "custom"],
                ),
                ("enable-startup-probes", &["false"]),
                ("stop-all-resources", &["true"]),
                ("startup-fencing", &["false"]),
                ("stonith-action", &["off", "reboot"]),
            ],
            6,
        );
        self.block("cluster_property_set", &pairs)
    }

    fn nodes(&mut self) -> Element {
        let mut list = Element::new("nodes");
        for (at, name) in self.nodes.clone().into_iter().enumerate() {
            let mut node =
                Element::new("node").with("id", (at + 1).to_string()).with("uname", name);
            let attributes = self.some(
                &[
                    ("standby", &["on", "off"]),
                    ("maintenance", &["true"]),
                    ("site", &["a", "b"]),
                    ("#health-disk", &["red", "yellow", "green", "-5"]),
                    ("resource-discovery-enabled", &["false"]),
                ],
                6,
            );
            if !attributes.is_empty() {
                node.push(self.block("instance_attributes", &attributes));
            }
            if self.dice.once_in(3) {
                let utilization = self.some(&[("cpu", &["1", "2", "8"]), ("ram", &["4", "16"])], 1);
                node.push(self.block("utilization", &utilization));
            }
            list.push(node);
        }
        list
    }

    fn tags(&mut self) -> Option<Element> {
        if self.targets.is_empty() || !self.dice.once_in(4) {
            return None;
        }
        let mut tag = Element::new("tag").with("id", "tag-1");
        for _ in 0..1 + self.dice.roll(2) {
            let target = self.target();
            if tag.children().all(|known| known.id() != Some(&target)) {
                tag.push(Element::new("obj_ref").with("id", target));
            }
        }
        Some(Element::new("tags").with_child(tag))
    }

    fn defaults(&mut self) -> Option<Element> {
        let pairs = self.some(
            &[
                ("resource-stickiness", &["1", "100", "INFINITY", "-10"]),
                ("migration-threshold", &["1", "3"]),
                ("failure-timeout", &["60s"]),
            ],
            3,
        );
        if pairs.is_empty() {
            return None;
        }
        Some(Element::new("rsc_defaults").with_child(self.block("meta_attributes", &pairs)))
    }

    /// A random resource for a constraint or tag.
    fn target(&mut self) -> String {
        let at = self.dice.roll(self.targets.len());
        self.targets.get(at).cloned().unwrap_or_default()
    }

    /// A random node of any kind.
    fn node(&mut self) -> String {
        let all = self.nodes.len() + self.remotes.len();
        let at = self.dice.roll(all);
        self.nodes.iter().chain(&self.remotes).nth(at).cloned().unwrap_or_default()
    }
}
