//! Generates random clusters that each combine about twenty features.

mod constraints;
mod history;
mod resources;
mod rules;
mod status;

use std::sync::Arc;

use xml::Element;

use crate::Dice;
use scheduler::Input;

/// The percentage of clusters that use a feature. It is 12 for features that are not listed.
const FEATURE_PERCENTAGES: &[(&str, usize)] = &[
    ("bundle", 50),
    ("bundle-promotable", 50),
    ("clone", 65),
    ("promotable", 60),
    ("group", 25),
    ("colocation", 60),
    ("order", 55),
    ("location", 45),
    ("stonith", 75),
    ("unfencing", 40),
    ("ticket", 25),
    ("node-attrs", 30),
    ("utilization", 25),
    ("notify", 25),
    ("clone-group", 25),
    ("promotable-group", 25),
    ("interleave", 25),
    ("clone-min", 20),
    ("requires", 20),
    ("probe-failures", 20),
    ("pending-ops", 20),
    ("monitor-failures", 20),
    ("start-failures", 18),
    ("live-migration", 20),
    ("partial-migration", 40),
    ("remote", 18),
    ("tag", 20),
    ("priority", 20),
    ("influence", 20),
    ("colocation-role", 25),
    ("order-action", 25),
    ("order-kind", 20),
    ("colocation-anti", 20),
    ("location-rule", 20),
    ("location-role", 25),
    ("constraint-loop", 30),
    ("fresh", 8),
    ("maintenance-mode", 4),
    ("stop-all", 4),
    ("opt-in", 7),
    ("no-probes", 5),
    ("old-schema", 7),
];

/// The only features that a healthy cluster may use. Others can keep a cluster from coming to rest.
const HEALTHY_FEATURES: &str = "group clone promotable template colocation order location opt-in \
    stickiness priority target-role unmanaged notify ordered interleave clone-limits \
    node-attrs standby rsc-defaults op-defaults tag old-schema";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Healthy,
    Realistic,
    Wild,
}

/// The effective time of every cluster.
pub const NOW: i64 = 1_780_000_000;

/// Names and values for `nvpair` elements.
type Pairs = Vec<(String, String)>;

/// A resource that constraints may name.
#[derive(Clone)]
struct Target {
    id: String,
    is_promotable: bool,
    /// The top-level resources that it is, contains or belongs to.
    tops: Vec<String>,
}

struct Generator<'d, 'a> {
    dice: &'d mut Dice<'a>,
    kind: Kind,
    /// The features that have been decided, and whether they are used.
    features: Vec<(&'static str, bool)>,
    serial: usize,
    /// The names of the cluster nodes.
    members: Vec<String>,
    /// Remote, guest and bundle nodes.
    remotes: Vec<String>,
    targets: Vec<Target>,
    /// Primitives that can be promoted.
    stateful: Vec<String>,
    /// Tags and templates.
    collections: Vec<Target>,
}

/// A cluster as users have it: most resources run, and a few have failed or pending operations.
pub fn realistic(dice: &mut Dice<'_>) -> Element {
    generate(dice, Kind::Realistic)
}

/// A newly formed cluster without failures, remote nodes or fencing.
pub fn healthy(dice: &mut Dice<'_>) -> Element {
    generate(dice, Kind::Healthy)
}

/// Like [`realistic`], with useless settings and impossible histories: any operation on any node
/// with any result. It is still valid by the schema.
pub fn wild(dice: &mut Dice<'_>) -> Element {
    generate(dice, Kind::Wild)
}

fn generate(dice: &mut Dice<'_>, kind: Kind) -> Element {
    let mut generator = Generator {
        dice,
        kind,
        features: if kind == Kind::Healthy { vec![("fresh", true)] } else { Vec::new() },
        serial: 0,
        members: Vec::new(),
        remotes: Vec::new(),
        targets: Vec::new(),
        stateful: Vec::new(),
        collections: Vec::new(),
    };
    generator.name_members();
    let mut cib = generator.root();
    cib.push(generator.configuration());
    if generator.has("old-schema") {
        // These schemas require a score in every rule.
        cib.for_each_mut(&mut |it| {
            if it.name() == "rule" && !it.has("score") && !it.has("score-attribute") {
                it.set("score", "0");
            }
        });
    }
    // Unpacking names the implicit resources and computes the digests for the history.
    let input = Input { now: NOW, ..Input::default() };
    let cluster = scheduler::status(&Arc::new(cib.clone()), input);
    if generator.percent(94) {
        let dc = cluster.node_by_name(&generator.member());
        cib.set("dc-uuid", dc.map_or("", |dc| cluster.nodes[dc].id.as_str()));
    }
    cib.push(generator.status(&cluster));
    cib
}

fn pair(name: impl ToString, value: impl ToString) -> (String, String) {
    (name.to_string(), value.to_string())
}

impl Generator<'_, '_> {
    /// Whether this cluster uses a feature. The first call decides.
    fn has(&mut self, feature: &'static str) -> bool {
        if let Some((_, is_used)) = self.features.iter().find(|(name, _)| *name == feature) {
            return *is_used;
        }
        if self.kind == Kind::Healthy && !HEALTHY_FEATURES.split(' ').any(|it| it == feature) {
            return false;
        }
        let share = FEATURE_PERCENTAGES.iter().find(|(name, _)| *name == feature);
        let is_used = self.percent(share.map_or(12, |(_, share)| *share));
        self.features.push((feature, is_used));
        is_used
    }

    /// True with a probability of `percent` if this cluster has the feature; otherwise false.
    fn uses(&mut self, feature: &'static str, percent: usize) -> bool {
        self.has(feature) && self.percent(percent)
    }

    /// True with a probability of `percent` in a wild cluster; otherwise false.
    fn wildly(&mut self, percent: usize) -> bool {
        self.kind == Kind::Wild && self.percent(percent)
    }

    fn percent(&mut self, percent: usize) -> bool {
        self.dice.roll(100) < percent
    }

    fn between(&mut self, low: usize, high: usize) -> usize {
        low + self.dice.roll(high - low + 1)
    }

    /// A random word of a space-separated list. Repeating a word makes it more likely.
    fn word(&mut self, words: &'static str) -> &'static str {
        let words: Vec<&str> = words.split(' ').collect();
        self.dice.pick(&words)
    }

    fn shuffle<T>(&mut self, items: &mut [T]) {
        for at in 1..items.len() {
            items.swap(at, self.dice.roll(at + 1));
        }
    }

    /// A random cluster node.
    fn member(&mut self) -> String {
        let at = self.dice.roll(self.members.len());
        self.members[at].clone()
    }

    /// A random node of any kind.
    fn node(&mut self) -> String {
        let at = self.dice.roll(self.members.len() + self.remotes.len());
        self.members.iter().chain(&self.remotes).nth(at).cloned().unwrap_or_default()
    }

    fn id(&mut self, prefix: &str) -> String {
        self.serial += 1;
        format!("{prefix}{}", self.serial)
    }

    /// An element with a new id.
    fn element(&mut self, name: &str) -> Element {
        Element::new(name).with("id", self.id("e"))
    }

    fn block(&mut self, kind: &str, pairs: Pairs) -> Element {
        let mut block = self.element(kind);
        for (name, value) in pairs {
            block.push(self.element("nvpair").with("name", name).with("value", value));
        }
        block
    }

    fn add_block(&mut self, to: &mut Element, kind: &str, pairs: Pairs) {
        if !pairs.is_empty() {
            to.push(self.block(kind, pairs));
        }
    }

    /// A block with a random score that applies only if `rule` passes.
    fn ruled_block(&mut self, kind: &str, rule: Element, pairs: Pairs) -> Element {
        let mut block = self.element(kind).with("score", self.word("-5 1 3 10")).with_child(rule);
        self.block(kind, pairs).children().for_each(|pair| block.push(pair.clone()));
        block
    }

    /// Random name/value pairs. Each row is a feature and a percentage for [`Self::uses`], then a
    /// name and its possible values.
    fn settings(&mut self, rows: &[(&'static str, usize, &str, &'static str)]) -> Pairs {
        let mut pairs = Pairs::new();
        for (feature, percent, name, values) in rows {
            if self.uses(feature, *percent) {
                pairs.push(pair(name, self.word(values)));
            }
        }
        pairs
    }

    fn name_members(&mut self) {
        let (style, first) = (self.dice.roll(5), self.dice.pick(&[1, 1, 8]));
        let name = |at: usize| match style {
            0 => ["alpha", "Beta", "gamma", "delta", "Epsilon"][at].to_owned(),
            1 => format!("n-{:02}", first + at),
            2 => format!("host{}.example", first + at),
            _ => format!("node{}", first + at),
        };
        let fewest = if self.wildly(50) { 1 } else { 3 };
        self.members = (0..self.between(fewest, 5)).map(name).collect();
    }

    /// The name of a role. Old schemas also accept the names of Pacemaker 2.0.
    fn role(&mut self, role: &'static str) -> &'static str {
        match role {
            "Promoted" if self.uses("old-schema", 60) => "Master",
            "Unpromoted" if self.uses("old-schema", 60) => "Slave",
            role => role,
        }
    }

    fn root(&mut self) -> Element {
        let (features, schema) = if self.has("old-schema") {
            self.dice.pick(&[("3.2.0", "pacemaker-3.7"), ("3.16.2", "pacemaker-3.9")])
        } else {
            ("3.20.5", "pacemaker-4.0")
        };
        Element::new("cib")
            .with("crm_feature_set", features)
            .with("validate-with", schema)
            .with("epoch", "1")
            .with("num_updates", "1")
            .with("admin_epoch", "0")
            .with("have-quorum", if self.uses("no-quorum", 85) { "0" } else { "1" })
            .with("execution-date", NOW.to_string())
    }

    fn configuration(&mut self) -> Element {
        let resources = self.resources();
        let tags = self.tags();
        let mut configuration = Element::new("configuration")
            .with_child(self.options())
            .with_child(self.nodes())
            .with_child(resources)
            .with_child(self.constraints());
        let sections = [tags, self.resource_defaults(), self.operation_defaults()];
        sections.into_iter().flatten().for_each(|section| configuration.push(section));
        configuration
    }

    fn options(&mut self) -> Element {
        let mut pairs = vec![pair("cluster-name", "mixed")];
        pairs.push(pair(self.word("stonith-enabled fencing-enabled"), self.has("stonith")));
        pairs.extend(self.settings(&[
            ("no-quorum", 100, "no-quorum-policy", "stop freeze ignore demote fence"),
            ("opt-in", 100, "symmetric-cluster", "false"),
            ("maintenance-mode", 100, "maintenance-mode", "true"),
            ("stop-all", 100, "stop-all-resources", "true"),
            ("no-probes", 100, "enable-startup-probes", "false"),
            ("start-not-fatal", 100, "start-failure-is-fatal", "false"),
            ("stop-orphans", 50, "stop-orphan-resources", "false"),
            ("stop-orphans", 60, "stop-orphan-actions", "false"),
            ("utilization", 100, "placement-strategy", "default utilization balanced minimal"),
            ("fence-options", 50, "stonith-action", "off reboot"),
            ("fence-options", 20, "fencing-action", "off reboot"),
            ("fence-options", 20, "fencing-timeout", "30s 2min"),
            ("fence-options", 50, "stonith-timeout", "30s 2min"),
            ("fence-options", 70, "concurrent-fencing", "true false"),
            ("fence-options", 70, "startup-fencing", "true false"),
            ("priority-fencing-delay", 100, "priority-fencing-delay", "15s 1min"),
            ("watchdog", 100, "have-watchdog", "true"),
            ("watchdog", 100, "stonith-watchdog-timeout", "0 10s"),
            ("shutdown-lock", 100, "shutdown-lock", "true"),
            ("shutdown-lock", 40, "shutdown-lock-limit", "5min 30min"),
            ("limits", 50, "batch-limit", "0 20"),
            ("limits", 60, "migration-limit", "-1 1"),
            ("limits", 30, "cluster-delay", "120s"),
            ("pending-node", 70, "node-pending-timeout", "0 60s 2h"),
            (
                "health",
                100,
                "node-health-strategy",
                "none migrate-on-red only-green progressive custom",
            ),
            ("health", 40, "node-health-red", "-100 -INFINITY"),
            ("health", 40, "node-health-yellow", "-17 0"),
            ("health", 40, "node-health-green", "32 0"),
            ("health", 40, "node-health-base", "70 0"),
        ]));
        let mut options = Element::new("crm_config");
        self.add_block(&mut options, "cluster_property_set", pairs);
        if self.has("rule-date") {
            let rule = rules::rule(self, rules::Subject::Time, 2);
            let pairs = vec![pair("cluster-delay", "90s"), pair("maintenance-mode", "false")];
            options.push(self.ruled_block("cluster_property_set", rule, pairs));
        }
        options
    }

    fn nodes(&mut self) -> Element {
        let has_uuids = self.percent(20);
        let mut nodes = Vec::new();
        for (at, name) in self.members.clone().into_iter().enumerate() {
            let uuid = format!("{:08x}-0000-4000-8000-{at:012}", self.dice.roll(1 << 31));
            let id = if has_uuids { uuid } else { (at + 1).to_string() };
            nodes.push(Element::new("node").with("id", id).with("uname", name));
        }
        if self.percent(35) {
            self.shuffle(&mut nodes);
        }
        for name in self.remotes.clone() {
            if self.uses("node-attrs", 70) || self.percent(15) {
                let node = Element::new("node").with("id", &name).with("uname", &name);
                nodes.push(node.with("type", "remote"));
            }
        }
        let mut list = Element::new("nodes");
        for mut node in nodes {
            if !node.has("type") && self.percent(10) {
                node.set("type", "member");
            }
            if self.uses("node-score", 40) {
                node.set("score", self.word("-1000 -5 10 100"));
            }
            let mut attributes = self.settings(&[
                ("node-attrs", 90, "rack", "r1 r2 r3"),
                ("node-attrs", 50, "cpu", "4 5 6 10"),
                ("node-attrs", 40, "load", "1.0 1.9 3.5"),
                ("node-attrs", 25, "version", "1.2 1.10 2.0.1"),
                ("node-attrs", 30, "prefer", "-50 5 100 INFINITY -INFINITY"),
                ("health", 25, "#health-disk", "red yellow green -39"),
                ("health", 20, "#health-cpu", "red yellow green 39"),
                ("standby", 15, "standby", "true"),
                ("node-maintenance", 25, "maintenance", "true"),
            ]);
            let scored = self.stateful.first().cloned().filter(|_| self.percent(6));
            attributes.extend(scored.map(|id| pair(format!("master-{id}"), self.word("5 1000"))));
            self.add_block(&mut node, "instance_attributes", attributes);
            let capacity = self.settings(&[
                ("utilization", 85, "cpu", "2 3 4 5 6 7 9 11 12"),
                ("utilization", 85, "mem", "2048 5120 9216 16384 25088 32256"),
                ("utilization", 10, "disk", "0 5 10"),
            ]);
            self.add_block(&mut node, "utilization", capacity);
            list.push(node);
        }
        list
    }

    fn tags(&mut self) -> Option<Element> {
        if !self.has("tag") {
            return None;
        }
        let mut tags = Element::new("tags");
        for _ in 0..self.between(1, 2) {
            let id = self.id("tag");
            let mut tag = Element::new("tag").with("id", &id);
            let count = self.between(1, 3);
            let mut tops = Vec::new();
            for target in self.some_targets(count) {
                tag.push(Element::new("obj_ref").with("id", target.id));
                tops.extend(target.tops);
            }
            self.collections.push(Target { id, is_promotable: false, tops });
            tags.push(tag);
        }
        Some(tags)
    }

    fn resource_defaults(&mut self) -> Option<Element> {
        if !self.has("rsc-defaults") {
            return None;
        }
        let pairs = self.settings(&[
            ("rsc-defaults", 60, "resource-stickiness", "0 1 100 INFINITY"),
            ("rsc-defaults", 50, "migration-threshold", "1 5"),
            ("rsc-defaults", 40, "failure-timeout", "10min 1h"),
        ]);
        let mut defaults = Element::new("rsc_defaults");
        defaults.push(self.block("meta_attributes", pairs));
        if self.percent(50) {
            let agent = self.element("rsc_expression").with("type", self.word("Dummy exim podman"));
            let rule = self.element("rule").with_child(agent);
            let pairs = vec![pair("resource-stickiness", 1500), pair("priority", 3)];
            defaults.push(self.ruled_block("meta_attributes", rule, pairs));
        }
        Some(defaults)
    }

    fn operation_defaults(&mut self) -> Option<Element> {
        if !self.has("op-defaults") {
            return None;
        }
        let mut defaults = Element::new("op_defaults");
        defaults.push(self.block("meta_attributes", vec![pair("timeout", "45s")]));
        if self.percent(60) {
            let mut operation = self.element("op_expression").with("name", "monitor");
            if self.percent(40) {
                operation.set("interval", "20s");
            }
            let rule = self.element("rule").with_child(operation);
            defaults.push(self.ruled_block("meta_attributes", rule, vec![pair("timeout", "88s")]));
        }
        Some(defaults)
    }
}
