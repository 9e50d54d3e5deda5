//! Unpacks a bundle into its implicit resources: a container, an IP address and a connection per
//! replica, and the inner clone. Source: `spec/scheduler-unpack.md` §6.8.
//!
//! Digests of the generated parameters are compared with the history, so even their whitespace must
//! match Pacemaker's.

use std::net::Ipv4Addr;
use std::sync::Arc;

use ecow::{EcoString, EcoVec, eco_format};
use xml::Element;

use crate::Scheduler;
use crate::ids::{Allowed, NodeIx, ProbeMode, RscIx};
use crate::model::{NodeKind, Replica, Severity};
use crate::score::INFINITY;
use crate::text::{parse_bool, scan_int};
use crate::trace::Source;
use crate::unpack::connection_xml;

struct Mount {
    source: EcoString,
    target: EcoString,
    options: Option<EcoString>,
    /// Each replica mounts its own subdirectory of `source` (`source-dir-root`).
    subdir: bool,
}

struct Port {
    source: EcoString,
    target: EcoString,
}

/// The settings parsed from a `bundle` element.
struct BundleConfig {
    /// The bundle's id, with which the ids of the implicit resources begin.
    prefix: EcoString,
    /// `docker` or `podman`.
    runtime: EcoString,
    image: EcoString,
    network: Option<EcoString>,
    host_interface: Option<EcoString>,
    netmask: Option<EcoString>,
    ip_start: Option<EcoString>,
    control_port: Option<EcoString>,
    add_host: bool,
    /// Extra command-line options for the runtime.
    runtime_options: Option<EcoString>,
    run_command: Option<EcoString>,
    mounts: Vec<Mount>,
    ports: Vec<Port>,
    replicas: i32,
    per_host: i32,
    promoted_max: i32,
}

fn default_port() -> EcoString {
    base::REMOTE_PORT.to_string().into()
}

fn owned(xml: &Element, name: &str) -> Option<EcoString> {
    xml.get(name).map(EcoString::from)
}

fn parse_config(xml: &Element) -> Option<BundleConfig> {
    let runtime = xml.children().find(|c| matches!(c.name(), "docker" | "podman"))?;
    let number =
        |name: &str| runtime.get(name).and_then(scan_int).map(|n| n.clamp(0, 10_000) as i32);
    let promoted_max = number("promoted-max").unwrap_or(0);
    let replicas =
        number("replicas").unwrap_or(if promoted_max > 0 { promoted_max } else { 1 }).max(1);
    let mut config = BundleConfig {
        prefix: xml.id()?.into(),
        runtime: runtime.name().into(),
        image: runtime.get("image").unwrap_or("").into(),
        network: owned(runtime, "network"),
        host_interface: None,
        netmask: None,
        ip_start: None,
        control_port: None,
        add_host: true,
        runtime_options: owned(runtime, "options"),
        run_command: owned(runtime, "run-command"),
        mounts: Vec::new(),
        ports: Vec::new(),
        replicas,
        per_host: number("replicas-per-host").unwrap_or(1).max(1),
        promoted_max,
    };
    if let Some(network) = xml.child("network") {
        config.ip_start = owned(network, "ip-range-start");
        config.netmask = owned(network, "host-netmask");
        config.host_interface = owned(network, "host-interface");
        config.control_port = owned(network, "control-port");
        config.add_host = network.get("add-host").and_then(parse_bool).unwrap_or(true);
        for mapping in network.children_named("port-mapping") {
            let source = owned(mapping, "port").or_else(|| owned(mapping, "range"));
            let Some(source) = source else { continue };
            let target = owned(mapping, "internal-port").unwrap_or_else(|| source.clone());
            config.ports.push(Port { source, target });
        }
    }
    for mapping in
        xml.child("storage").into_iter().flat_map(|s| s.children_named("storage-mapping"))
    {
        let (source, subdir) = match (mapping.get("source-dir"), mapping.get("source-dir-root")) {
            (Some(source), _) => (source, false),
            (None, Some(root)) => (root, true),
            (None, None) => continue,
        };
        let Some(target) = mapping.get("target-dir") else { continue };
        config.mounts.push(Mount {
            source: source.into(),
            target: target.into(),
            options: owned(mapping, "options"),
            subdir,
        });
    }
    Some(config)
}

/// The next replica address. The last octet runs from 1 to 254.
fn next_address(last: &str) -> Option<EcoString> {
    let [a, b, c, d] = last.parse::<Ipv4Addr>().ok()?.octets();
    if c > 253 {
        None
    } else if d > 253 {
        Some(eco_format!("{a}.{b}.{}.1", c + 1))
    } else {
        Some(eco_format!("{a}.{b}.{c}.{}", d + 1))
    }
}

/// Builds the `instance_attributes` element of an implicit resource.
struct Params {
    /// The id of the element.
    set: String,
    xml: Element,
}

impl Params {
    fn new(rsc: &str) -> Params {
        let set = format!("{rsc}-attributes-{}", "bundle");
        Params { xml: Element::new("instance_attributes").with("id", set.as_str()), set }
    }
    fn add(&mut self, name: &str, value: impl AsRef<str>) {
        self.xml.push(
            Element::new("nvpair")
                .with("id", format!("{}-{name}", self.set))
                .with("name", name)
                .with("value", value),
        );
    }
}

fn monitor_60s(rsc: &str) -> Element {
    Element::new("operations").with_child(
        Element::new("op")
            .with("id", format!("{rsc}-monitor-interval-60s"))
            .with("name", "monitor")
            .with("interval", "60s"),
    )
}

/// Replaces the characters that an XML id cannot contain with dots.
fn valid_id(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_alphanumeric() || matches!(c, '-' | '_' | '.') { c } else { '.' })
        .collect()
}

impl Scheduler {
    /// Creates a bundle's implicit resources. Returns false if the bundle is invalid.
    pub(crate) fn unpack_bundle(&mut self, ix: RscIx) -> bool {
        let xml = self.cluster.rscs[ix].xml.clone();
        let Some(mut config) = parse_config(&xml) else { return false };
        let primitive = xml.child("primitive");
        if primitive.is_some() {
            if config.ip_start.is_none() && config.control_port.is_none() {
                self.cluster.add_message(
                    Severity::ConfigError,
                    "unpack_bundle",
                    format!("Cannot control primitive inside {} without either ip-range-start or control-port", config.prefix),
                );
                return false;
            }
            if config.ip_start.is_none() {
                config.per_host = 1;
            }
        }
        if config.per_host == 1 {
            self.cluster.rscs[ix].unique = false;
        }
        let inner_xml = primitive.map(|p| self.inner_clone_xml(&config, p));
        let mut children = EcoVec::new();
        if let Some(inner_xml) = inner_xml {
            if !config.mounts.iter().any(|m| m.target == "/var/log") {
                config.mounts.push(Mount {
                    source: "/etc/pacemaker/authkey".into(),
                    target: "/etc/pacemaker/authkey".into(),
                    options: None,
                    subdir: false,
                });
                config.mounts.push(Mount {
                    source: "/var/log/pacemaker/bundles".into(),
                    target: "/var/log".into(),
                    options: None,
                    subdir: true,
                });
            } else {
                config.mounts.push(Mount {
                    source: "/etc/pacemaker/authkey".into(),
                    target: "/etc/pacemaker/authkey".into(),
                    options: None,
                    subdir: false,
                });
            }
            let port = config.control_port.clone().unwrap_or_else(default_port);
            config.ports.push(Port { source: port.clone(), target: port });
            let Some(inner) = self.unpack_resource(&Arc::new(inner_xml), Some(ix), None) else {
                return false;
            };
            self.cluster.rscs[ix].bundle.inner = Some(inner);
            children = self.cluster.rscs[inner].children.clone();
            for child in &children {
                self.cluster.rscs[*child].exclusive_probes = true;
                if self.cluster.rscs[*child].notify {
                    self.cluster.rscs[inner].notify = true;
                }
            }
            let target = children.last().and_then(|c| {
                self.cluster.rscs[*c].meta.get("container-attribute-target").cloned()
            });
            if let Some(target) = target {
                for r in [ix, inner] {
                    self.cluster.rscs[r]
                        .meta
                        .insert("container-attribute-target".into(), target.clone());
                }
            }
            config.replicas = i32::try_from(children.len()).unwrap_or(config.replicas);
        }
        let mut addresses: Vec<Option<EcoString>> = Vec::new();
        let mut hosts = String::new();
        for n in 0..config.replicas {
            let address = match addresses.last() {
                None => config.ip_start.clone(),
                Some(last) => last.as_deref().and_then(next_address),
            };
            if let Some(address) = address.as_ref().filter(|_| config.add_host) {
                hosts.push_str(&format!(" --add-host={}-{n}:{address}", config.prefix));
            }
            addresses.push(address);
        }
        {
            let data = &mut self.cluster.rscs[ix].bundle;
            data.image = config.image.clone();
            data.runtime = config.runtime.clone();
            data.promoted_max = config.promoted_max;
            data.replicas_max = config.replicas;
            data.replicas_per_host = config.per_host;
        }
        for (n, address) in addresses.into_iter().enumerate() {
            let child = children.get(n).copied();
            if !self.create_replica(ix, &config, n, address, child, &hosts) {
                return false;
            }
        }
        if let Some(inner) = self.cluster.rscs[ix].bundle.inner {
            self.cluster.rscs[ix].children.push(inner);
        }
        true
    }

    fn inner_clone_xml(&self, config: &BundleConfig, primitive: &Element) -> Element {
        let suffix = if config.promoted_max > 0 { "master" } else { "clone" };
        let id = format!("{}-{suffix}", config.prefix);
        let set = format!("{}-{suffix}-meta", config.prefix);
        let mut meta = Element::new("meta_attributes").with("id", set.as_str());
        let mut add = |name: &str, value: String| {
            meta.push(
                Element::new("nvpair")
                    .with("id", format!("{set}-{name}"))
                    .with("name", name)
                    .with("value", value),
            );
        };
        add("ordered", "true".into());
        add("clone-max", config.replicas.to_string());
        add("clone-node-max", config.per_host.to_string());
        add("globally-unique", (config.per_host > 1).to_string());
        if config.promoted_max > 0 {
            add("promotable", "true".into());
            add("promoted-max", config.promoted_max.to_string());
        }
        Element::new("clone").with("id", id).with_child(meta).with_child(primitive.clone())
    }

    /// Creates the resources of replica number `n`. `hosts` holds the `--add-host` options for all
    /// replicas. Returns false if a resource is invalid.
    fn create_replica(
        &mut self,
        bundle: RscIx,
        config: &BundleConfig,
        n: usize,
        address: Option<EcoString>,
        child: Option<RscIx>,
        hosts: &str,
    ) -> bool {
        let container_xml = container_xml(config, n, address.as_deref(), child.is_some(), hosts);
        let Some(container) = self.unpack_resource(&Arc::new(container_xml), Some(bundle), None)
        else {
            return false;
        };

        self.cluster.rscs[container].replica_container = true;
        self.cluster.rscs[bundle].children.push(container);
        let mut ip = None;
        if let (Some(_), Some(address)) = (&config.ip_start, &address) {
            let Some(rsc) =
                self.unpack_resource(&Arc::new(ip_xml(config, address)), Some(bundle), None)
            else {
                return false;
            };
            self.cluster.rscs[bundle].children.push(rsc);
            ip = Some(rsc);
        }
        let mut replica = Replica {
            index: n,
            ip_address: address,
            container,
            ip,
            remote: None,
            child,
            node: None,
        };
        if let Some(child) = child {
            self.create_connection(bundle, config, &mut replica, child);
            if let Some(address) = &replica.ip_address {
                self.cluster.rscs[child].meta.insert("external-ip".into(), address.clone());
            }
            // The primitive's utilization counts against the host, so move it to the container.
            let of_child = std::mem::take(&mut self.cluster.rscs[child].utilization);
            let of_container =
                std::mem::replace(&mut self.cluster.rscs[container].utilization, of_child);
            self.cluster.rscs[child].utilization = of_container;
        }
        self.cluster.rscs[bundle].bundle.replicas.push(replica);
        true
    }

    /// Creates a replica's guest node and its connection. Only `child` may run on that node.
    fn create_connection(
        &mut self,
        bundle: RscIx,
        config: &BundleConfig,
        replica: &mut Replica,
        child: RscIx,
    ) {
        let n = replica.index;
        let mut id = eco_format!("{}-{n}", config.prefix);
        if self.cluster.find_resource(&id).is_some() {
            id = eco_format!("pcmk-internal-{}-remote-{n}", self.cluster.rscs[child].id);
        }
        let container_id = self.cluster.rscs[replica.container].id.clone();
        let port = config.control_port.clone().unwrap_or_else(default_port);
        let addr = replica.ip_address.clone().unwrap_or_else(|| "#uname".into());
        let xml =
            connection_xml(&id, &container_id, None, None, None, Some(&addr), Some(&port), false);
        let node = match self.cluster.find_node(Some(&id), Some(&id)) {
            Some(node) => node,
            None => self.create_node(&id, &id, NodeKind::Remote, 0),
        };
        let base = &mut self.cluster.nodes[node].base;
        (base.score, base.probe_mode) = (-INFINITY, ProbeMode::Never);
        for top in self.cluster.top.clone() {
            for r in self.cluster.tree(top) {
                // Other resources have an entry only if the node existed before this bundle was
                // unpacked.
                if let Some(entry) = self.cluster.rscs[r].allowed.get_mut(node) {
                    *entry = Allowed { score: -INFINITY, probe_mode: ProbeMode::Never, count: 0 };
                    self.trace_scores(r, |_| Source::Container);
                }
            }
        }
        replica.node = Some(node);
        // The score is Pacemaker's; this is the only node that the child may use.
        let own = Allowed { score: 500, probe_mode: ProbeMode::Exclusive, count: 0 };
        self.cluster.rscs[child].allowed = Default::default();
        self.cluster.rscs[child].allowed.insert(node, own);
        if let Some(inner) = self.cluster.rscs[child].parent {
            self.cluster.rscs[inner].allowed.insert(node, Allowed { score: -INFINITY, ..own });
            self.trace_scores(inner, |_| Source::Container);
        }
        self.trace_scores(child, |_| Source::Container);
        let Some(remote) = self.unpack_resource(&Arc::new(xml), Some(bundle), None) else { return };
        let remotes: Vec<NodeIx> = self
            .cluster
            .node_order
            .iter()
            .copied()
            .filter(|n| self.cluster.is_remote_kind(*n))
            .collect();
        for other in remotes {
            if let Some(entry) = self.cluster.rscs[remote].allowed.get_mut(other) {
                entry.score = -INFINITY;
            }
        }
        self.trace_scores(remote, |_| Source::NotOnRemote);
        self.cluster.nodes[node].connection = Some(remote);
        self.cluster.rscs[remote].launcher = Some(replica.container);
        self.cluster.rscs[replica.container].launched.push(remote);
        self.cluster.nodes[node].attrs.insert("#kind".into(), "container".into());
        self.cluster.rscs[remote].remote_nesting_allowed = true;
        self.cluster.rscs[bundle].children.push(remote);
        replica.remote = Some(remote);
    }
}

fn ip_xml(config: &BundleConfig, address: &str) -> Element {
    let id = format!("{}-ip-{}", config.prefix, valid_id(address));
    let mut params = Params::new(&id);
    params.add("ip", address);
    if let Some(nic) = &config.host_interface {
        params.add("nic", nic.clone());
    }
    params.add("cidr_netmask", config.netmask.clone().unwrap_or_else(|| "32".into()));
    Element::new("primitive")
        .with("id", id.as_str())
        .with("class", "ocf")
        .with("provider", "heartbeat")
        .with("type", "IPaddr2")
        .with_child(params.xml)
        .with_child(monitor_60s(&id))
}

fn container_xml(
    config: &BundleConfig,
    n: usize,
    address: Option<&str>,
    has_child: bool,
    hosts: &str,
) -> Element {
    let prefix = &config.prefix;
    let id = format!("{prefix}-{}-{n}", config.runtime);
    let mut run = String::new();
    if config.runtime == "docker" {
        run.push_str(" --restart=no");
    }
    if config.ip_start.is_some() {
        run.push_str(&format!(" -h {prefix}-{n}"));
    }
    run.push_str(" -e PCMK_stderr=1");
    if let Some(network) = &config.network {
        run.push_str(&format!(" --net={network}"));
    }
    let port = config.control_port.clone().unwrap_or_else(default_port);
    run.push_str(&format!(" -e PCMK_remote_port={port}"));
    let mut mount_points = Vec::new();
    for mount in &config.mounts {
        let source = if mount.subdir {
            let source = format!("{}/{prefix}-{n}", mount.source);
            mount_points.push(source.clone());
            source
        } else {
            mount.source.to_string()
        };
        run.push_str(&format!(" -v {source}:{}", mount.target));
        if let Some(options) = &mount.options {
            run.push_str(&format!(":{options}"));
        }
    }
    for port in &config.ports {
        match address {
            Some(address) => {
                run.push_str(&format!(" -p {address}:{}:{}", port.source, port.target))
            }
            None if config.network.as_deref() != Some("host") => {
                run.push_str(&format!(" -p {}:{}", port.source, port.target));
            }
            None => {}
        }
    }
    if let Some(options) = &config.runtime_options {
        run.push_str(&format!(" {options}"));
    }
    // The separator is there even when nothing follows.
    run.push(' ');
    run.push_str(hosts);
    let mut params = Params::new(&id);
    params.add("image", config.image.clone());
    params.add("allow_pull", "true");
    params.add("force_kill", "false");
    params.add("reuse", "false");
    if !run.is_empty() {
        params.add("run_opts", run);
    }
    params.add("mount_points", mount_points.join(","));
    match &config.run_command {
        Some(command) => params.add("run_cmd", command.clone()),
        None if has_child => params.add("run_cmd", "/usr/sbin/pacemaker-remoted"),
        None => {}
    }
    params.add("monitor_cmd", "/bin/true");
    Element::new("primitive")
        .with("id", id.as_str())
        .with("class", "ocf")
        .with("provider", "heartbeat")
        .with("type", config.runtime.clone())
        .with_child(params.xml)
        .with_child(monitor_60s(&id))
}
