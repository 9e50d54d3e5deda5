//! Unpacks the configuration section into nodes and resources.
//! Source: `spec/scheduler-unpack.md` §4–5 and §7–8.

use std::sync::Arc;

use ecow::EcoString;
use xml::Element;

use crate::ids::{Allowed, NodeIx, ProbeMode, RscIx};
use crate::model::{Message, MessageKind, Node, NodeKind, Severity};
use crate::options::{unfencing_enabled, unpack_options};
use crate::rules::unpack_blocks;
use crate::score::{self, INFINITY};
use crate::trace::Source;
use crate::values::{check_operation_meta, check_rules};
use crate::{Scheduler, text};

impl Scheduler {
    /// Reads everything below `configuration` that describes nodes and resources.
    pub(crate) fn unpack_configuration(&mut self) {
        let cib = self.cluster.cib.clone();
        self.cluster.quorate = text::is_true(cib.get("have-quorum"));
        self.rsc_defaults = only_section(&cib, "rsc_defaults");
        self.cluster.op_defaults = only_section(&cib, "op_defaults");
        unpack_options(&mut self.cluster);
        self.unfencing_enabled = unfencing_enabled(&cib);
        let Some(configuration) = cib.child("configuration") else { return };
        if let Some(nodes) = configuration.child("nodes") {
            self.unpack_nodes(nodes);
        }
        let resources = configuration.child("resources").cloned().unwrap_or_default();
        let resources = self.unpack_remote_nodes(resources);
        self.unpack_resources(&resources);
        self.unpack_tags(configuration);
        check_rules(&mut self.cluster, configuration);
        check_operation_meta(&mut self.cluster, configuration);
        self.check_fencing_setup();
    }

    fn check_fencing_setup(&mut self) {
        if self.cluster.options.fencing && !self.cluster.have_fencing {
            for line in [
                "Resource start-up disabled since no STONITH resources have been defined",
                "Either configure some or disable STONITH with the stonith-enabled option",
                "NOTE: Clusters with shared data need STONITH to ensure data integrity",
            ] {
                self.cluster.messages.push(Message {
                    kind: MessageKind::NoFencing,
                    severity: Severity::ConfigError,
                    source: "unpack_resources",
                    text: line.to_owned(),
                });
            }
        }
    }

    fn unpack_nodes(&mut self, nodes: &Element) {
        for xml in nodes.children_named("node") {
            let Some(id) = xml.id() else {
                self.cluster.add_message(
                    Severity::ConfigError,
                    "unpack_nodes",
                    "Ignoring <node> entry in configuration without id",
                );
                continue;
            };
            let kind = match xml.get("type").map(str::to_ascii_lowercase).as_deref() {
                None | Some("member") => NodeKind::Cluster,
                Some("remote") => NodeKind::Remote,
                Some(_) => return,
            };
            let score = xml
                .get("score")
                .and_then(|s| score::parse(s, self.cluster.options.health))
                .unwrap_or(0);
            let name = xml.get("uname").unwrap_or(id);
            let node = self.create_node(id, name, kind, score);
            if kind == NodeKind::Cluster {
                self.cluster.nodes[node].unclean = self.cluster.options.startup_fencing;
            }
            self.add_node_attrs(node, xml);
            self.add_node_utilization(node, xml);
        }
    }

    /// Creates a node with its built-in attributes.
    pub(crate) fn create_node(
        &mut self,
        id: &str,
        name: &str,
        kind: NodeKind,
        score: i32,
    ) -> NodeIx {
        let is_dc = self.cluster.cib.get("dc-uuid").is_some_and(|dc| dc.eq_ignore_ascii_case(id));
        let mut node = Node {
            id: id.into(),
            name: name.into(),
            kind,
            attrs: Default::default(),
            utilization: Default::default(),
            base: Allowed { score, ..Allowed::default() },
            online: false,
            unclean: false,
            pending: false,
            shutdown: false,
            maintenance: false,
            standby: false,
            fail_standby: false,
            seen: false,
            unpacked: false,
            expected_up: false,
            never_joined: false,
            probes_allowed: true,
            remote_reset: false,
            remote_fenced: false,
            remote_maint: false,
            is_dc: false,
            priority: 0,
            running: Vec::new(),
            connection: None,
            state: None,
            absent: Vec::new(),
        };
        let mut set = |name: &str, value: &str| node.attrs.insert(name.into(), value.into());
        if kind == NodeKind::Remote {
            set("#kind", "remote");
            self.have_remote_nodes = true;
        } else {
            set("#kind", "cluster");
        }
        node.is_dc = is_dc;
        let ix = self.cluster.nodes.push(node);
        if is_dc {
            self.cluster.dc = Some(ix);
        }
        let at = self.cluster.node_position(name);
        self.cluster.node_order.insert(at, ix);
        // Of several nodes with the same id, the first in name order is found.
        let same_id = self.cluster.node_by_id.entry(id.to_ascii_lowercase()).or_insert(ix);
        if text::compare_names(name, &self.cluster.nodes[*same_id].name).is_le() {
            *same_id = ix;
        }
        ix
    }

    /// Sets a node's built-in attributes. A remote node defined only by its connection lacks them,
    /// including `#uname`, until its status is unpacked. Colocations cannot distinguish such nodes.
    /// This matches Pacemaker 2.1.5.
    pub(crate) fn set_builtin_attrs(&mut self, node: NodeIx) {
        let n = &mut self.cluster.nodes[node];
        n.attrs.insert("#uname".into(), n.name.clone());
        n.attrs.insert("#id".into(), n.id.clone());
        n.attrs.insert("#is_dc".into(), if n.is_dc { "true" } else { "false" }.into());
        if let Some(cluster) = &self.cluster.options.cluster_name {
            n.attrs.insert("#cluster-name".into(), cluster.as_str().into());
        }
    }

    fn set_site_name(&mut self, node: NodeIx) {
        let attrs = &mut self.cluster.nodes[node].attrs;
        let site = attrs.get("site-name").or_else(|| attrs.get("#cluster-name")).cloned();
        if let Some(site) = site {
            attrs.insert("#site-name".into(), site);
        }
    }

    /// Adds the permanent attributes.
    fn add_node_attrs(&mut self, node: NodeIx, xml: &Element) {
        self.set_builtin_attrs(node);
        let mut attrs = std::mem::take(&mut self.cluster.nodes[node].attrs);
        let current = attrs.clone();
        let mut input = self.cluster.rule_input();
        input.node_attrs = Some(&current);
        unpack_blocks(xml, "instance_attributes", None, &input, false, &mut attrs);
        let change = input.next_change.get();
        self.cluster.nodes[node].attrs = attrs;
        self.cluster.recheck_at(change);
        self.set_site_name(node);
    }

    /// Adds transient attributes, which override permanent ones.
    pub(crate) fn overwrite_node_attrs(&mut self, node: NodeIx, xml: &Element) {
        let mut attrs = std::mem::take(&mut self.cluster.nodes[node].attrs);
        let current = attrs.clone();
        let mut input = self.cluster.rule_input();
        input.node_attrs = Some(&current);
        unpack_blocks(xml, "instance_attributes", None, &input, true, &mut attrs);
        self.cluster.recheck_at(input.next_change.get());
        self.cluster.nodes[node].attrs = attrs;
        self.set_site_name(node);
        // Capacities may be transient, too.
        self.add_node_utilization(node, xml);
    }

    fn add_node_utilization(&mut self, node: NodeIx, xml: &Element) {
        let mut found = Default::default();
        let attrs = self.cluster.nodes[node].attrs.clone();
        let mut input = self.cluster.rule_input();
        input.node_attrs = Some(&attrs);
        unpack_blocks(xml, "utilization", None, &input, false, &mut found);
        self.cluster.recheck_at(input.next_change.get());
        self.cluster.nodes[node].utilization.extend(to_numbers(found));
    }

    /// Creates the remote and guest nodes that resources define. Returns `resources` with a
    /// connection resource added for each guest node.
    fn unpack_remote_nodes(&mut self, mut resources: Element) -> Element {
        let mut connections: Vec<Element> = Vec::new();
        let all: Vec<Arc<Element>> = resources.shared_children().cloned().collect();
        let exists =
            |id: &str| resources.descendants().any(|e| is_resource(e.name()) && e.id() == Some(id));
        for xml in &all {
            let primitives: Vec<&Element> = match xml.name() {
                "primitive" if is_connection_xml(xml) => {
                    if let Some(id) = xml.id()
                        && self.cluster.find_node(Some(id), Some(id)).is_none()
                    {
                        self.create_node(id, id, NodeKind::Remote, 0);
                    }
                    continue;
                }
                "primitive" => vec![xml],
                "group" => xml.children_named("primitive").collect(),
                _ => continue,
            };
            for primitive in primitives {
                let Some(connection) = guest_connection(primitive) else { continue };
                let Some(name) = connection.id().map(EcoString::from) else { continue };
                if exists(&name) || connections.iter().any(|c| c.id() == Some(&name)) {
                    continue;
                }
                connections.push(connection);
                if self.cluster.find_node(Some(&name), Some(&name)).is_none() {
                    self.create_node(&name, &name, NodeKind::Remote, 0);
                }
            }
        }
        connections.into_iter().for_each(|c| resources.push(c));
        resources
    }

    fn unpack_resources(&mut self, resources: &Element) {
        self.templates.read(resources);
        for xml in resources.shared_children() {
            if !is_resource(xml.name()) {
                continue;
            }
            match self.unpack_resource(xml, None, None) {
                Some(rsc) => {
                    self.cluster.top.push(rsc);
                    self.register_tree(rsc);
                }
                None => {
                    let text = format!(
                        "Ignoring <{}> resource '{}' because configuration is invalid",
                        xml.name(),
                        xml.id().unwrap_or("(no id)")
                    );
                    self.cluster.add_message(Severity::ConfigError, "unpack_resources", text);
                }
            }
        }
        for rsc in self.cluster.top.clone() {
            self.link_launchers(rsc);
        }
        for rsc in self.cluster.top.clone() {
            self.link_connections(rsc);
        }
        self.sort_top_by_priority();
    }

    fn sort_top_by_priority(&mut self) {
        let mut top = std::mem::take(&mut self.cluster.top);
        top.sort_by_key(|rsc| std::cmp::Reverse(self.cluster.rscs[*rsc].priority));
        self.cluster.top = top;
    }

    /// Adds a resource and its descendants to the index by id.
    pub(crate) fn register_tree(&mut self, rsc: RscIx) {
        for r in self.cluster.tree(rsc) {
            let id = self.cluster.rscs[r].id.clone();
            self.cluster.by_id.entry(id).or_insert(r);
        }
    }

    /// Links each resource to its launcher: the resource named by its `container` meta attribute.
    pub(crate) fn link_launchers(&mut self, rsc: RscIx) {
        for leaf in self.cluster.leaves(rsc) {
            let Some(container) = self.cluster.rscs[leaf].meta.get("container").cloned() else {
                continue;
            };
            let Some(launcher) = self.cluster.find_resource(&container) else { continue };
            if launcher == leaf || self.cluster.rscs[leaf].launcher.is_some() {
                continue;
            }
            self.cluster.rscs[leaf].launcher = Some(launcher);
            self.cluster.rscs[launcher].launched.push(leaf);
        }
    }

    /// Links remote and guest nodes to their connection resources.
    pub(crate) fn link_connections(&mut self, rsc: RscIx) {
        for leaf in self.cluster.leaves(rsc) {
            if !self.cluster.rscs[leaf].is_connection {
                continue;
            }
            let id = self.cluster.rscs[leaf].id.clone();
            let Some(node) = self.cluster.find_node(Some(&id), Some(&id)) else { continue };
            self.cluster.nodes[node].connection = Some(leaf);
            if self.cluster.rscs[leaf].launcher.is_none() {
                self.cluster.nodes[node].unclean = self.cluster.options.startup_fencing;
            } else {
                self.cluster.nodes[node].attrs.insert("#kind".into(), "container".into());
            }
        }
    }

    fn unpack_tags(&mut self, configuration: &Element) {
        for tag in configuration.child("tags").into_iter().flat_map(|t| t.children_named("tag")) {
            let Some(id) = tag.id() else { continue };
            let list = self.cluster.tags.entry(id.into()).or_default();
            for reference in tag.children_named("obj_ref").filter_map(Element::id) {
                if !list.iter().any(|known| known == reference) {
                    list.push(reference.into());
                }
            }
        }
    }

    /// Adds to the score of a resource and its descendants on a node.
    pub(crate) fn add_score(&mut self, rsc: RscIx, node: NodeIx, score: i32, source: &Source) {
        self.add_score_or_default(rsc, node, score, false, source);
    }

    /// Like [`add_score`](Self::add_score). `default` marks the initial score of a symmetric
    /// cluster, which is not added for resources with exclusive discovery or on nodes that are
    /// never probed.
    pub(crate) fn add_score_or_default(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        score: i32,
        default: bool,
        source: &Source,
    ) {
        let special = self.cluster.rscs[rsc].exclusive_probes
            || self.cluster.nodes[node].base.probe_mode == ProbeMode::Never;
        if !(default && special) {
            let base = Allowed { count: 0, ..self.cluster.nodes[node].base };
            let table = &mut self.cluster.rscs[rsc].allowed;
            if table.get(node).is_none() {
                table.insert(node, base);
            }
            if let Some(entry) = table.get_mut(node) {
                entry.score = score::add(entry.score, score);
            }
            self.trace_addition(rsc, node, score, |_| source.clone());
        }
        for child in self.cluster.rscs[rsc].children.clone() {
            self.add_score_or_default(child, node, score, default, source);
        }
    }

    /// Adds to a resource's score on all nodes.
    pub(crate) fn add_score_everywhere(&mut self, rsc: RscIx, score: i32, source: &Source) {
        for node in self.cluster.node_order.clone() {
            self.add_score(rsc, node, score, source);
        }
    }

    /// Bans a resource and its descendants from all nodes.
    pub(crate) fn ban_everywhere(&mut self, rsc: RscIx, source: &Source) {
        self.add_score_everywhere(rsc, -INFINITY, source);
    }
}

/// Parses the values of a utilization block. Invalid values become 0.
pub(crate) fn to_numbers(attrs: crate::model::Attrs) -> std::collections::BTreeMap<EcoString, i64> {
    attrs.into_iter().map(|(name, value)| (name, text::scan_int(&value).unwrap_or(0))).collect()
}

/// The configuration section with this name, if exactly one exists.
fn only_section(cib: &Element, name: &str) -> Option<Arc<Element>> {
    let configuration = cib.child("configuration")?;
    let mut found = configuration.shared_children().filter(|c| c.name() == name);
    let first = found.next()?;
    found.next().is_none().then(|| first.clone())
}

pub(crate) fn is_resource(name: &str) -> bool {
    matches!(name, "primitive" | "group" | "clone" | "master" | "bundle")
}

/// Whether the element defines a connection to a remote node (`ocf:pacemaker:remote`).
pub(crate) fn is_connection_xml(xml: &Element) -> bool {
    let is = |attr: &str, word: &str| xml.get(attr).is_some_and(|v| v.eq_ignore_ascii_case(word));
    is("class", "ocf") && is("provider", "pacemaker") && is("type", "remote")
}

/// The hidden connection of a primitive that is a guest node (meta attribute `remote-node`).
fn guest_connection(primitive: &Element) -> Option<Element> {
    let container = primitive.id()?;
    let mut found: [Option<&str>; 6] = [None; 6];
    const NAMES: [&str; 6] = [
        "remote-node",
        "remote-addr",
        "remote-port",
        "remote-connect-timeout",
        "remote-allow-migrate",
        "is-managed",
    ];
    for pair in primitive.children_named("meta_attributes").flat_map(|m| m.children_named("nvpair"))
    {
        if let Some(at) = NAMES.iter().position(|name| pair.get("name") == Some(name)) {
            found[at] = pair.get("value");
        }
    }
    let [name, addr, port, timeout, migrate, managed] = found;
    Some(connection_xml(name?, container, migrate, managed, timeout, addr, port, true))
}

/// The element of a hidden connection resource. Source: `spec/scheduler-unpack.md` §8.
pub(crate) fn connection_xml(
    name: &str,
    container: &str,
    migrate: Option<&str>,
    managed: Option<&str>,
    start_timeout: Option<&str>,
    addr: Option<&str>,
    port: Option<&str>,
    with_start: bool,
) -> Element {
    let pair = |set: &str, name: &str, value: &str| {
        Element::new("nvpair")
            .with("id", format!("{set}-{name}"))
            .with("name", name)
            .with("value", value)
    };
    let mut xml = Element::new("primitive")
        .with("id", name)
        .with("class", "ocf")
        .with("provider", "pacemaker")
        .with("type", "remote");
    let set = format!("{name}-meta_attributes");
    let mut meta = Element::new("meta_attributes").with("id", set.as_str());
    meta.push(pair(&set, "internal_rsc", "true"));
    meta.push(pair(&set, "container", container));
    for (name, value) in [("allow-migrate", migrate), ("is-managed", managed)] {
        if let Some(value) = value {
            meta.push(pair(&set, name, value));
        }
    }
    xml.push(meta);
    if addr.is_some() || port.is_some() {
        let set = format!("{name}-instance_attributes");
        let mut params = Element::new("instance_attributes").with("id", set.as_str());
        for (name, value) in [("addr", addr), ("port", port)] {
            if let Some(value) = value {
                params.push(pair(&set, name, value));
            }
        }
        xml.push(params);
    }
    let mut operations = Element::new("operations").with_child(
        Element::new("op")
            .with("id", format!("{name}-monitor-interval-30s"))
            .with("name", "monitor")
            .with("interval", "30s")
            .with("timeout", "30s"),
    );
    if with_start {
        operations.push(
            Element::new("op")
                .with("id", format!("{name}-start-interval-0"))
                .with("name", "start")
                .with("interval", "0")
                .with("timeout", start_timeout.unwrap_or("60s")),
        );
    }
    xml.push(operations);
    xml
}
