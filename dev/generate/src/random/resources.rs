//! Generates the resources of a random cluster.

use xml::Element;

use super::rules::{Subject, rule};
use super::{Generator, Pairs, Target, pair};
use crate::parts::with_agent;

/// Agents of several classes, as `CLASS:PROVIDER:TYPE`.
const PLAIN: &str = "ocf:pacemaker:Dummy ocf:heartbeat:IPaddr2 ocf:heartbeat:apache \
                     ocf:custom:app lsb::exim systemd::httpd service::cron";
/// Agents for unique clones and bundles.
const OCF: &str = "ocf:pacemaker:Dummy ocf:heartbeat:IPaddr2 ocf:custom:app";
/// Agents that can be promoted.
const STATEFUL: &str = "ocf:pacemaker:Stateful ocf:linbit:drbd";

impl Generator<'_, '_> {
    pub(super) fn resources(&mut self) -> Element {
        let mut kinds = vec!["primitive"; 2];
        for kind in ["group", "clone", "promotable", "bundle", "remote", "guest", "template"] {
            if self.has(kind) {
                kinds.push(kind);
            }
        }
        let count = self.between(4, 9);
        let mut all = Vec::new();
        for at in 0..count {
            let kind = kinds.get(at + 1).copied().unwrap_or_else(|| self.dice.pick(&kinds));
            all.push(kind);
        }
        self.shuffle(&mut all);
        let mut list = Element::new("resources");
        for kind in all {
            let resource = match kind {
                "group" => self.group(PLAIN, true),
                "clone" | "promotable" => self.clone_of(kind == "promotable"),
                "bundle" => self.bundle(),
                "remote" => self.remote(),
                "guest" => self.guest(),
                "template" => self.primitive_of_template(&mut list),
                _ => self.primitive(PLAIN, Pairs::new()),
            };
            let id = resource.id().unwrap_or("").to_owned();
            let is_promotable = kind == "promotable"
                || resource.children().any(|runtime| runtime.has("promoted-max"));
            self.targets.push(Target { tops: vec![id.clone()], id, is_promotable });
            list.push(resource);
        }
        for _ in 0..if self.has("stonith") { self.between(1, 3) } else { 0 } {
            list.push(self.fence_device());
        }
        list
    }

    /// Adds meta attributes that any kind of resource can have.
    fn add_meta(&mut self, resource: &mut Element, mut own: Pairs) {
        own.extend(self.settings(&[
            ("target-role", 30, "target-role", "Started Stopped"),
            ("unmanaged", 20, "is-managed", "false"),
            ("rsc-maintenance", 20, "maintenance", "true"),
            ("priority", 35, "priority", "0 1 2 5 10 100 -5"),
            ("stickiness", 50, "resource-stickiness", "0 1 50 200 1000 INFINITY"),
            ("migration-threshold", 45, "migration-threshold", "0 1 2 3 5 INFINITY"),
            ("failure-timeout", 40, "failure-timeout", "60 PT5M 10min 1h"),
            (
                "multiple-active",
                35,
                "multiple-active",
                "stop_only stop_start block stop_unexpected",
            ),
            ("requires", 35, "requires", "nothing quorum"),
            ("critical", 35, "critical", "true false"),
            ("health", 10, "allow-unhealthy-nodes", "true"),
        ]));
        if self.has("stonith") && self.uses("requires", 15) {
            let requires = if self.uses("unfencing", 50) { "unfencing" } else { "fencing" };
            own.retain(|(name, _)| name != "requires");
            own.push(pair("requires", requires));
        }
        self.add_block(resource, "meta_attributes", own);
    }

    fn primitive(&mut self, agents: &'static str, mut meta: Pairs) -> Element {
        let prefix = self.word("db_ ip- Lock R_ web app mail svc- fs");
        let agent = self.word(agents);
        let mut primitive =
            with_agent(Element::new("primitive").with("id", self.id(prefix)), agent);
        let mut parameters = Pairs::new();
        for name in ["fake", "passwd", "port", "state"] {
            if agent.starts_with("ocf") && self.percent(30) {
                parameters.push(pair(name, self.dice.roll(200)));
            }
        }
        self.add_block(&mut primitive, "instance_attributes", parameters);
        let more = self.settings(&[("several-blocks", 50, "fake", "1 2")]);
        self.add_block(&mut primitive, "instance_attributes", more);
        if self.uses("rule-nvset", 25) {
            let rule = rule(self, Subject::NodeAndTime, 1);
            primitive.push(self.ruled_block("instance_attributes", rule, vec![pair("port", "x")]));
        }
        if self.uses("rule-nvset", 25) {
            let (rule, pairs) =
                (rule(self, Subject::Time, 1), vec![pair("resource-stickiness", 98)]);
            primitive.push(self.ruled_block("meta_attributes", rule, pairs));
        }
        if agents == STATEFUL {
            self.stateful.extend(primitive.id().map(str::to_owned));
        } else {
            meta.extend(self.settings(&[("live-migration", 50, "allow-migrate", "true")]));
        }
        self.add_meta(&mut primitive, meta);
        let demand = self.settings(&[
            ("utilization", 75, "cpu", "1 2 3 4 5"),
            ("utilization", 45, "mem", "512 1536 4608 6656 8192"),
        ]);
        self.add_block(&mut primitive, "utilization", demand);
        primitive.with_child(self.operations(agents == STATEFUL))
    }

    fn operations(&mut self, is_stateful: bool) -> Element {
        let mut list = Element::new("operations");
        let interval = self.dice.pick(&[5, 10, 20, 30, 60, 120]);
        if self.percent(90) {
            let role = (is_stateful && self.percent(60)).then_some("Unpromoted");
            list.push(self.operation("monitor", interval, role));
        }
        if is_stateful && self.percent(65) {
            list.push(self.operation("monitor", interval + 3, Some("Promoted")));
        } else if !is_stateful && self.percent(12) {
            list.push(self.operation("monitor", 3 * interval + 1, None));
        }
        if self.uses("stopped-monitor", 35) {
            list.push(self.operation("monitor", 47, Some("Stopped")));
        }
        let others = [
            ("start", 40),
            ("stop", 40),
            ("monitor", 10),
            ("reload-agent", 7),
            ("notify", 5),
            ("migrate_to", 3),
            ("migrate_from", 3),
        ];
        let roles = [("promote", 35), ("demote", 35)].into_iter().filter(|_| is_stateful);
        for (name, percent) in others.into_iter().chain(roles) {
            if self.percent(percent) {
                list.push(self.operation(name, 0, None));
            }
        }
        list
    }

    fn operation(&mut self, name: &str, seconds: usize, role: Option<&'static str>) -> Element {
        let mut op = self.element("op").with("name", name).with("interval", format!("{seconds}s"));
        if self.percent(90) {
            op.set("timeout", self.word("20s 40s 120s 30"));
        }
        role.into_iter().for_each(|role| op.set("role", self.role(role)));
        if self.uses("on-fail", 45) {
            let on_fail = match self.word("block fence ignore restart standby stop demote") {
                _ if self.wildly(30) => self.word("fence standby demote restart-container"),
                "fence" if !self.has("stonith") => "block",
                "standby" | "stop" | "demote" if name == "stop" => "block",
                "demote" if name != "promote" && role != Some("Promoted") => "restart",
                valid => valid,
            };
            op.set("on-fail", on_fail);
        }
        for (name, value) in self.settings(&[
            ("record-pending", 35, "record-pending", "true false"),
            ("op-options", 15, "enabled", "true false"),
        ]) {
            op.set(&name, value);
        }
        if self.uses("op-options", 15) {
            let delays = [("start-delay", "5s"), ("interval-origin", "2026-01-01T02:00:07Z")];
            let (name, value) = self.dice.pick(&delays);
            op.set(name, value);
        }
        let parameters = self.settings(&[
            ("op-attributes", 15, "OCF_CHECK_LEVEL", "0 10 20"),
            ("op-attributes", 10, "fake", "6 18"),
        ]);
        self.add_block(&mut op, "instance_attributes", parameters);
        let meta = self.settings(&[("op-options", 10, "timeout", "25s")]);
        self.add_block(&mut op, "meta_attributes", meta);
        op
    }

    /// Adds a template to `list`, and returns a primitive that uses it.
    fn primitive_of_template(&mut self, list: &mut Element) -> Element {
        let id = self.id("tmpl");
        let mut template = with_agent(Element::new("template").with("id", &id), self.word(PLAIN));
        let parameters = self.settings(&[("template", 40, "state", "1 2")]);
        self.add_block(&mut template, "instance_attributes", parameters);
        if self.percent(30) {
            self.add_meta(&mut template, Pairs::new());
        }
        list.push(template.with_child(self.operations(false)));
        let mut primitive =
            Element::new("primitive").with("id", self.id("t")).with("template", &id);
        self.add_meta(&mut primitive, Pairs::new());
        let mut tops: Vec<String> = primitive.id().map(str::to_owned).into_iter().collect();
        if self.percent(50) {
            let sibling = self.id("t");
            list.push(Element::new("primitive").with("id", &sibling).with("template", &id));
            tops.push(sibling);
        }
        self.collections.push(Target { id, is_promotable: false, tops });
        primitive
    }

    fn group(&mut self, agents: &'static str, is_top: bool) -> Element {
        let mut group = Element::new("group").with("id", self.id("grp"));
        let own = self.settings(&[
            ("group-options", 60, "ordered", "false"),
            ("group-options", 10, "collocated", "false"),
            ("group-options", 30, "colocated", "false"),
        ]);
        self.add_meta(&mut group, own);
        for _ in 0..self.between(1, 4) {
            let member = self.primitive(agents, Pairs::new());
            if is_top && self.percent(50) {
                let id = member.id().unwrap_or("").to_owned();
                let tops = group.id().map(str::to_owned).into_iter().collect();
                self.targets.push(Target { id, is_promotable: false, tops });
            }
            group.push(member);
        }
        group
    }

    fn clone_of(&mut self, is_promotable: bool) -> Element {
        let prefix = self.word("c cl-");
        let mut clone = Element::new("clone").with("id", self.id(prefix));
        let mut own = self.settings(&[
            ("clone-limits", 60, "clone-max", "1 2 3 4 5"),
            ("clone-min", 70, "clone-min", "1 2 3"),
            ("interleave", 70, "interleave", "true"),
            ("notify", 70, "notify", "true"),
            ("ordered", 70, "ordered", "true"),
        ]);
        if self.wildly(15) {
            own = vec![pair(self.word("clone-max promoted-max"), 0)];
        }
        let is_unique = (!is_promotable || self.wildly(50)) && self.uses("clone-unique", 60);
        if is_unique {
            own.extend([pair("globally-unique", true), pair("clone-node-max", self.between(1, 3))]);
        } else {
            own.extend(self.settings(&[("clone-limits", 30, "clone-node-max", "1 2 3")]));
        }
        if is_promotable {
            own.push(pair("promotable", true));
            own.extend(self.settings(&[
                ("promotable", 35, "promoted-max", "2 3"),
                ("promotable", 5, "promoted-node-max", "1"),
            ]));
        }
        self.add_meta(&mut clone, own);
        if is_promotable && self.uses("promoted-role", 40) {
            let role = vec![pair("target-role", self.word("Promoted Unpromoted"))];
            self.add_block(&mut clone, "meta_attributes", role);
        }
        let (agents, grouping) = match (is_promotable, is_unique) {
            (true, _) => (STATEFUL, "promotable-group"),
            (false, true) => (OCF, "clone-group"),
            (false, false) => (PLAIN, "clone-group"),
        };
        let is_group = self.uses(grouping, 60);
        let inner =
            if is_group { self.group(agents, false) } else { self.primitive(agents, Pairs::new()) };
        clone.with_child(inner)
    }

    fn bundle(&mut self) -> Element {
        let id = self.id("bundle");
        let mut bundle = Element::new("bundle").with("id", &id);
        let own = self.settings(&[
            ("interleave", 70, "interleave", "true"),
            ("notify", 60, "notify", "true"),
            ("container-attr", 90, "container-attribute-target", "host"),
        ]);
        self.add_meta(&mut bundle, own);
        let (replicas, has_inner, has_addresses) =
            (self.between(1, 4), self.percent(78), self.percent(35));
        let mut runtime = Element::new(self.word("podman docker")).with("image", "img:1");
        if has_addresses && self.percent(30) {
            runtime.set("replicas-per-host", self.word("1 2 2"));
        }
        if self.percent(15) {
            runtime.set("options", "--log-driver=none");
        }
        let is_promotable = has_inner && self.uses("bundle-promotable", 60);
        let promoted = if is_promotable { self.between(1, replicas.min(2)) } else { 0 };
        if is_promotable {
            runtime.set("promoted-max", promoted.to_string());
        }
        if replicas != promoted.max(1) || self.percent(50) {
            runtime.set("replicas", replicas.to_string());
        }
        bundle.push(runtime);
        if has_addresses {
            let first = format!("192.168.{}.8", self.serial % 250);
            let mut network = Element::new("network").with("ip-range-start", first);
            if self.percent(30) {
                network = network.with("host-interface", "eth0").with("host-netmask", "24");
                network.push(self.element("port-mapping").with("port", "80"));
            }
            bundle.push(network);
        } else if has_inner {
            bundle.push(Element::new("network").with("control-port", "3200"));
        }
        if self.percent(60) {
            let source = self.word("source-dir source-dir-root");
            let mapping = self.element("storage-mapping").with(source, "/srv/www");
            bundle.push(Element::new("storage").with_child(mapping.with("target-dir", "/var/www")));
        }
        if has_inner {
            self.remotes.extend((0..replicas).map(|replica| format!("{id}-{replica}")));
            bundle.push(self.primitive(if is_promotable { STATEFUL } else { OCF }, Pairs::new()));
        }
        bundle
    }

    fn remote(&mut self) -> Element {
        let name = self.id("remote");
        let mut remote =
            with_agent(Element::new("primitive").with("id", &name), "ocf:pacemaker:remote");
        let parameters = self.settings(&[
            ("remote", 40, "reconnect_interval", "30s 60 300"),
            ("remote", 40, "server", "10.2.0.5"),
        ]);
        self.add_block(&mut remote, "instance_attributes", parameters);
        if self.percent(50) {
            self.add_meta(&mut remote, Pairs::new());
        }
        self.remotes.push(name);
        let monitor = self.element("op").with("name", "monitor").with("interval", "20s");
        remote.with_child(Element::new("operations").with_child(monitor))
    }

    fn guest(&mut self) -> Element {
        let name = self.id("guest");
        let mut meta = vec![pair("remote-node", &name)];
        meta.extend(self.settings(&[
            ("guest", 40, "remote-addr", "10.1.0.5"),
            ("guest", 20, "remote-port", "4321"),
            ("guest", 10, "remote-connect-timeout", "90s"),
        ]));
        self.remotes.push(name);
        self.primitive("ocf:heartbeat:VirtualDomain", meta)
    }

    fn fence_device(&mut self) -> Element {
        let prefix = self.word("Fencing st-");
        let id = self.id(prefix);
        let mut device =
            with_agent(Element::new("primitive").with("id", &id), "stonith::fence_xvm");
        let mut parameters = self.settings(&[
            ("stonith", 20, "pcmk_delay_max", "5s"),
            ("stonith", 15, "pcmk_reboot_action", "off"),
        ]);
        if self.percent(80) {
            parameters.push(pair("pcmk_host_list", self.members.join(" ")));
        }
        self.add_block(&mut device, "instance_attributes", parameters);
        let meta = self.settings(&[
            ("unfencing", 75, "provides", "unfencing"),
            ("stonith", 15, "target-role", "Started Stopped"),
        ]);
        self.add_block(&mut device, "meta_attributes", meta);
        if self.percent(55) {
            let monitor = self.element("op").with("name", "monitor").with("interval", "60s");
            device.push(Element::new("operations").with_child(monitor));
        }
        if self.percent(20) {
            return Element::new("clone").with("id", format!("{id}-clone")).with_child(device);
        }
        device
    }
}
