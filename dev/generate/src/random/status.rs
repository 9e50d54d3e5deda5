//! Generates a random status section: node states, resource histories and tickets.

use std::collections::BTreeMap;

use xml::Element;

use super::Generator;

/// The digest of a non-recurring operation without parameters.
const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

/// The digest of a recurring operation without parameters, which still includes the timeout.
const ONLY_THE_DEFAULT_TIMEOUT: &str = "4811cef7f7f94e3a35a70be7916cb2fd";

/// Maps each active (resource, node) pair to whether the resource is promoted there.
type ActiveNodes = BTreeMap<(String, String), bool>;

/// The base for all timestamps.
const EPOCH: usize = 1_700_000_000;

impl Generator<'_, '_> {
    pub(super) fn status(&mut self) -> Element {
        let mut status = Element::new("status");
        if self.dice.once_in(4) {
            let mut ticket = Element::new("ticket_state").with("id", "t1");
            ticket.set("granted", self.dice.pick(&["true", "false"]));
            if self.dice.once_in(3) {
                ticket.set("standby", "true");
            }
            status.push(Element::new("tickets").with_child(ticket));
        }
        let fresh = self.healthy || self.dice.once_in(4);
        let arbitrary = self.arbitrary;
        let active_nodes =
            if fresh || arbitrary { ActiveNodes::new() } else { self.active_nodes() };
        for (at, name) in self.nodes.clone().into_iter().enumerate() {
            let mut state =
                Element::new("node_state").with("id", (at + 1).to_string()).with("uname", &name);
            // 0: shut down, 1: lost, 2: joining, any other number: online.
            let bound = if arbitrary { 8 } else { 16 };
            let facts: &[(&str, &str)] = match if self.healthy { 7 } else { self.dice.roll(bound) }
            {
                0 => &[
                    ("in_ccm", "false"),
                    ("crmd", "offline"),
                    ("join", "down"),
                    ("expected", "down"),
                ],
                1 => &[
                    ("in_ccm", "false"),
                    ("crmd", "offline"),
                    ("join", "down"),
                    ("expected", "member"),
                ],
                2 => &[
                    ("in_ccm", "true"),
                    ("crmd", "online"),
                    ("join", "pending"),
                    ("expected", "member"),
                ],
                _ => &[
                    ("in_ccm", "true"),
                    ("crmd", "online"),
                    ("join", "member"),
                    ("expected", "member"),
                ],
            };
            for (fact, value) in facts {
                state.set(fact, value);
            }
            let down = state.get("expected") == Some("down");
            self.fill_node_state(&mut state, &name, fresh || (down && !arbitrary), &active_nodes);
            status.push(state);
        }
        for name in self.remotes.clone() {
            if self.dice.once_in(2) {
                let mut state = Element::new("node_state")
                    .with("id", &name)
                    .with("uname", &name)
                    .with("remote_node", "true");
                self.fill_node_state(&mut state, &name, fresh, &active_nodes);
                status.push(state);
            }
        }
        status
    }

    /// Adds transient attributes to a `node_state` and, unless the node is `fresh`, histories.
    fn fill_node_state(
        &mut self,
        state: &mut Element,
        node: &str,
        fresh: bool,
        active_nodes: &ActiveNodes,
    ) {
        let owner = state.id().unwrap_or(node).to_owned();
        let mut attributes = self.some(
            &[
                ("standby", &["on"]),
                ("shutdown", &["1700000000", "0"]),
                ("#health-cpu", &["red", "yellow"]),
                ("pingd", &["10", "0"]),
                ("terminate", &["true"]),
                ("probe_complete", &["true"]),
            ],
            if self.arbitrary { 12 } else { 24 },
        );
        let mut failures = Vec::new();
        for (id, ..) in self.agents.clone() {
            if !self.healthy && self.dice.once_in(if self.arbitrary { 8 } else { 24 }) {
                let count = self.dice.pick(&["1", "3", "INFINITY"]);
                failures.push((format!("fail-count-{id}#monitor_10000"), count));
                failures.push((format!("last-failure-{id}#monitor_10000"), "1700000000"));
            }
            if self.dice.once_in(4) {
                failures.push((format!("master-{id}"), self.dice.pick(&["5", "10", "-1"])));
            }
        }
        attributes.retain(|(name, _)| *name != "terminate" || !failures.is_empty());
        if self.healthy {
            attributes.clear();
        }
        let pairs: Vec<(&str, &str)> = attributes
            .into_iter()
            .chain(failures.iter().map(|(name, value)| (name.as_str(), *value)))
            .collect();
        let block = self.block("instance_attributes", &pairs);
        let transient = Element::new("transient_attributes").with("id", &owner).with_child(block);
        state.push(transient);
        let mut resources = Element::new("lrm_resources");
        if !fresh {
            let mut agents = self.agents.clone();
            if self.dice.once_in(6) {
                agents.push(("orphan".into(), "ocf", "pacemaker", "Dummy"));
            }
            for (id, class, provider, kind) in agents {
                if self.dice.once_in(if self.arbitrary { 3 } else { 10 }) {
                    continue;
                }
                if !self.arbitrary && !self.may_run_on(&id, node) {
                    continue;
                }
                let mut history = Element::new("lrm_resource")
                    .with("id", &id)
                    .with("type", kind)
                    .with("class", class);
                if !provider.is_empty() {
                    history.set("provider", provider);
                }
                let scrambled = self.arbitrary || self.dice.once_in(10);
                if !scrambled || self.dice.once_in(2) {
                    let role = active_nodes.get(&(id.clone(), node.to_owned())).copied();
                    self.plausible(&id, node, role).into_iter().for_each(|op| history.push(op));
                }
                for _ in 0..if scrambled { 1 + self.dice.roll(3) } else { 0 } {
                    let op = self.op(&id, node);
                    if history.children().all(|known| known.id() != op.id()) {
                        history.push(op);
                    }
                }
                resources.push(history);
            }
        }
        state.push(Element::new("lrm").with("id", owner).with_child(resources));
    }

    /// A history entry with a random operation and result.
    fn op(&mut self, id: &str, node: &str) -> Element {
        let (task, interval) = self.dice.pick(&[
            ("monitor", 0),
            ("monitor", 0),
            ("start", 0),
            ("start", 0),
            ("stop", 0),
            ("monitor", 10_000),
            ("promote", 0),
            ("demote", 0),
            ("migrate_to", 0),
            ("migrate_from", 0),
        ]);
        let expected_rc = if (task, interval) == ("monitor", 0) { 7 } else { 0 };
        let rc = match self.dice.roll(10) {
            0 => self.dice.pick(&[1, 5, 8, 9, 190, 193]),
            1 => 0,
            2 => 7,
            _ => expected_rc,
        };
        // Execution statuses: -1 pending (with exit status 193), 0 done, 1 cancelled, 2 timed out,
        // 4 error.
        let status = match (rc, self.dice.roll(12)) {
            (193, _) => -1,
            (_, 0) => self.dice.pick(&[2, 4, 1]),
            _ => 0,
        };
        let name = match (rc != expected_rc && status != -1, interval) {
            (true, _) => format!("{id}_last_failure_0"),
            (false, 0) => format!("{id}_last_0"),
            (false, _) => format!("{id}_{task}_{interval}"),
        };
        let mut op = self.entry(&name, (id, task, interval), node, (rc, expected_rc, status));
        if task.starts_with("migrate_") {
            let (mine, other) = if task == "migrate_to" {
                ("migrate_source", "migrate_target")
            } else {
                ("migrate_target", "migrate_source")
            };
            op.set(mine, node);
            op.set(other, self.node());
        }
        if self.dice.once_in(3) {
            op.set("op-digest", NO_PARAMETERS);
        }
        op
    }

    /// Bundle nodes run only bundled primitives. Bundles, fence devices, connections and virtual
    /// machines run only on cluster nodes.
    fn may_run_on(&self, id: &str, node: &str) -> bool {
        let is_remote = self.remotes.iter().any(|name| name == node);
        let needs_cluster_node = !id.starts_with("bi-") && id.starts_with(['b', 'f', 'r', 'v']);
        id.starts_with("bi-") == node.starts_with("b-") && !(is_remote && needs_cluster_node)
    }

    /// Chooses where each resource is active. The result is usually a valid placement.
    fn active_nodes(&mut self) -> ActiveNodes {
        let mut active_nodes = ActiveNodes::new();
        for (id, _, _, kind) in self.agents.clone() {
            let inside = id.starts_with("bi-");
            let cloned = self.cloned.contains(&id);
            let mut promoted = !inside && cloned && kind == "Stateful" && self.dice.once_in(2);
            let hosts = match (inside, cloned) {
                (true, _) => self.remotes.iter().filter(|n| n.starts_with("b-")).cloned().collect(),
                (false, true) => self.nodes.clone(),
                (false, false) => {
                    let known = self.nodes.len() + self.remotes.len();
                    let plain = !matches!(id.as_bytes().first(), Some(b'r' | b'v' | b'b' | b'f'));
                    let mut hosts = Vec::new();
                    for _ in 0..1 + usize::from(self.dice.once_in(16)) {
                        let all = if plain && self.dice.once_in(6) { known } else { 0 };
                        let at = self.dice.roll(all.max(self.nodes.len()));
                        hosts.extend(self.nodes.iter().chain(&self.remotes).nth(at).cloned());
                    }
                    hosts
                }
            };
            for host in hosts {
                if !self.dice.once_in(6) {
                    active_nodes.insert((id.clone(), host), promoted);
                    promoted = false;
                }
            }
        }
        active_nodes
    }

    /// A realistic history for a resource that is stopped (`None`), started or promoted.
    fn plausible(&mut self, id: &str, node: &str, promoted: Option<bool>) -> Vec<Element> {
        let mut all = Vec::new();
        let Some(promoted) = promoted else {
            all.push(self.entry(&format!("{id}_last_0"), (id, "monitor", 0), node, (7, 7, 0)));
            all[0].set("op-digest", NO_PARAMETERS);
            return all;
        };
        let task = if promoted { "promote" } else { "start" };
        let mut op = self.entry(&format!("{id}_last_0"), (id, task, 0), node, (0, 0, 0));
        op.set("op-digest", NO_PARAMETERS);
        all.push(op);
        if self.dice.once_in(3) {
            return all;
        }
        let (interval, rc) = if promoted { (11_000, 8) } else { (10_000, 0) };
        let name = format!("{id}_monitor_{interval}");
        let mut op = self.entry(&name, (id, "monitor", interval), node, (rc, rc, 0));
        op.set("op-digest", ONLY_THE_DEFAULT_TIMEOUT);
        all.push(op);
        if self.dice.once_in(12) {
            // A later failure that has not been recovered yet.
            let rc = self.dice.pick(&[1, 7, 9, 193]);
            let status = if rc == 193 { -1 } else { 0 };
            let name = format!("{id}_last_failure_0");
            all.push(self.entry(&name, (id, "monitor", interval), node, (rc, 0, status)));
        }
        all
    }

    /// Builds a history entry. The last tuple is the actual exit status, the expected exit status
    /// and the execution status.
    fn entry(
        &mut self,
        name: &str,
        (id, task, interval): (&str, &str, usize),
        node: &str,
        (rc, expected_rc, status): (i32, i32, i32),
    ) -> Element {
        self.serial += 1;
        let call = self.serial;
        let key = format!("{call}:1:{expected_rc}:0c0de000-0000-4000-8000-000000000001");
        Element::new("lrm_rsc_op")
            .with("id", name)
            .with("operation_key", format!("{id}_{task}_{interval}"))
            .with("operation", task)
            .with("crm_feature_set", "3.16.1")
            .with("transition-key", &key)
            .with("transition-magic", format!("{status}:{rc};{key}"))
            .with("on_node", node)
            .with("call-id", if status == -1 { "-1".to_owned() } else { call.to_string() })
            .with("rc-code", rc.to_string())
            .with("op-status", status.to_string())
            .with("interval", interval.to_string())
            .with("last-rc-change", (EPOCH + self.dice.roll(100)).to_string())
            .with("exec-time", "1")
            .with("queue-time", "0")
    }
}
