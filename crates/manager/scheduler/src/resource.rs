//! Unpacks a resource definition: its template, meta attributes and children.
//! Source: `spec/scheduler-unpack.md` §6.

use std::sync::Arc;

use ecow::{EcoString, EcoVec, eco_format};
use xml::Element;

use crate::Scheduler;
use crate::ids::{NodeIx, RscIx};
use crate::model::{AGENT, Attrs, CloneData, MultipleActive, Resource, Role, Severity, Variant};
use crate::options::NoQuorum;
use crate::rules::{RuleInput, unpack_blocks};
use crate::score::{self, INFINITY};
use crate::text::{is_true, parse_bool, parse_interval, scan_min_int};
use crate::unpack::{is_connection_xml, to_numbers};
use crate::values::check_values;

/// The limit on instances per clone, regardless of `clone-max`.
const INSTANCES_MAX: i32 = 10_000;

/// The features that an agent class supports.
pub(crate) struct Capabilities {
    /// May be a globally unique clone.
    pub unique: bool,
    /// May be promoted.
    pub promotable: bool,
}

pub(crate) fn capabilities(class: &str) -> Capabilities {
    let is = |word: &str| class.eq_ignore_ascii_case(word);
    Capabilities { unique: is("ocf") || is("stonith"), promotable: is("ocf") }
}

impl Scheduler {
    /// Unpacks a resource element; `None` if it is invalid. `clone_number` is the instance number
    /// inside a clone.
    pub(crate) fn unpack_resource(
        &mut self,
        xml: &Arc<Element>,
        parent: Option<RscIx>,
        clone_number: Option<EcoString>,
    ) -> Option<RscIx> {
        let xml_id: EcoString = xml.id()?.into();
        let xml = self.expand_template(xml)?;
        let variant = match xml.name() {
            "primitive" | "lrm_resource" => Variant::Primitive,
            "group" => Variant::Group,
            "clone" | "master" => Variant::Clone,
            "bundle" => Variant::Bundle,
            _ => return None,
        };
        let id = match &clone_number {
            Some(n) => eco_format!("{xml_id}:{n}"),
            None => xml_id,
        };
        let mut rsc = new_resource(id, xml.clone(), variant, parent, clone_number);
        rsc.meta = self.meta_attributes(&rsc);
        let ix = self.push_resource(rsc);
        self.fill_fields(ix);
        let valid = match variant {
            Variant::Primitive => self.unpack_primitive(ix),
            Variant::Group => self.unpack_group(ix),
            Variant::Clone => self.unpack_clone(ix),
            Variant::Bundle => self.unpack_bundle(ix),
        };
        if !valid {
            return None;
        }
        let nodes: Vec<NodeIx> = if self.cluster.options.symmetric {
            self.cluster.node_order.clone()
        } else if self.cluster.rscs[ix].is_connection
            && self.cluster.rscs[ix].meta.contains_key("container")
        {
            // Guests may run wherever their container does.
            self.cluster.node_order.clone()
        } else {
            Vec::new()
        };
        for node in nodes {
            self.add_score_or_default(
                ix,
                node,
                0,
                self.cluster.options.symmetric,
                &crate::trace::Source::Base,
            );
        }
        let mut found = Attrs::new();
        let input = self.cluster.rule_input();
        unpack_blocks(&xml, "utilization", None, &input, false, &mut found);
        self.cluster.recheck_at(input.next_change.get());
        self.cluster.rscs[ix].utilization = to_numbers(found);
        // `expand_template` keeps the `template` attribute for this purpose.
        self.templates.add_user(&self.cluster.rscs[ix].xml);
        Some(ix)
    }

    /// Merges a resource's definition with its template, if any. `None` if the reference is
    /// invalid.
    fn expand_template(&mut self, xml: &Arc<Element>) -> Option<Arc<Element>> {
        let Some(name) = xml.get("template") else { return Some(xml.clone()) };
        if xml.id() == Some(name) {
            return None;
        }
        let Some(template) = self.templates.definition(name) else {
            let text = format!("No template named '{name}'");
            self.cluster.add_message(Severity::ConfigError, "unpack_template", text);
            return None;
        };
        let mut expanded = (*template).clone();
        expanded.rename(xml.name());
        expanded.set("id", xml.id()?);
        expanded.set("template", name);
        let own_ops = xml.child("operations");
        let template_ops: Vec<Element> = template
            .child("operations")
            .map(|ops| ops.children().cloned().collect())
            .unwrap_or_default();
        if own_ops.is_some() {
            expanded.retain_children(|c| c.name() != "operations");
        }
        for child in xml.children() {
            if child.name() != "operations" {
                expanded.push(child.clone());
                continue;
            }
            let mut ops = child.clone();
            let keys: Vec<_> = ops.children().map(op_identity).collect();
            for op in &template_ops {
                if !keys.contains(&op_identity(op)) {
                    ops.push(op.clone());
                }
            }
            expanded.push(ops);
        }
        Some(Arc::new(expanded))
    }

    /// Collects meta attributes. In order of precedence, they come from the XML attributes, the
    /// resource's own blocks, its ancestors' blocks, `rsc_defaults`, and its parent's final values.
    fn meta_attributes(&mut self, rsc: &Resource) -> Attrs {
        let mut meta = Attrs::new();
        for (name, value) in rsc.xml.attrs() {
            meta.insert(name.into(), value.into());
        }
        if let Some(n) = &rsc.clone_number {
            meta.insert("clone".into(), n.clone());
            meta.insert("id".into(), rsc.id.clone());
        }
        let agent = (
            rsc.xml.get("class").unwrap_or(""),
            rsc.xml.get("provider"),
            rsc.xml.get("type").unwrap_or(""),
        );
        let input = RuleInput { agent: Some(agent), ..self.cluster.rule_input() };
        unpack_blocks(&rsc.xml, "meta_attributes", None, &input, false, &mut meta);
        let mut merge = |from: Attrs| {
            for (name, value) in from {
                meta.insert_new(name, value);
            }
        };
        let mut at = rsc.parent;
        while let Some(ancestor) = at {
            let mut found = Attrs::new();
            let xml = &self.cluster.rscs[ancestor].xml;
            unpack_blocks(xml, "meta_attributes", None, &input, false, &mut found);
            merge(found);
            at = self.cluster.rscs[ancestor].parent;
        }
        if let Some(defaults) = &self.rsc_defaults {
            // Unpack into the same table, so that `#default` here also removes the resource's own
            // value.
            unpack_blocks(defaults, "meta_attributes", None, &input, false, &mut meta);
        }
        if let Some(parent) = rsc.parent {
            for (name, value) in self.cluster.rscs[parent].meta.clone() {
                meta.insert_new(name, value);
            }
        }
        let change = input.next_change.get();
        self.cluster.recheck_at(change);
        meta
    }

    /// Sets the fields of a resource that follow from its meta attributes.
    fn fill_fields(&mut self, ix: RscIx) {
        let meta = self.cluster.rscs[ix].meta.clone();
        let get = |name: &str| meta.get(name).map(EcoString::as_str);
        let health = self.cluster.options.health;
        let score = |name: &str| get(name).and_then(|s| score::parse(s, health));
        let maintenance_mode = self.cluster.options.maintenance;
        let outer = self.cluster.top_below_bundle(ix);
        let top_is_clone = self.cluster.rscs[outer].variant == Variant::Clone;
        let params = if is_connection_xml(&self.cluster.rscs[ix].xml) {
            Some(self.cluster.params(ix, None))
        } else {
            None
        };
        let is_guest_connection = params.is_some() && meta.contains_key("container");

        let is_pacemaker_2 = self.cluster.is_pacemaker_2();
        let r = &mut self.cluster.rscs[ix];
        r.managed = !maintenance_mode;
        r.priority = score("priority").unwrap_or(0);
        r.critical = get("critical").and_then(parse_bool) != Some(false);
        r.notify = is_true(get("notify"));
        if let Some(params) = &params {
            r.is_connection = true;
            r.is_remote = !is_guest_connection;
            if let Some(reconnect) = params.get("reconnect_interval").filter(|_| r.is_remote) {
                r.remote_reconnect_ms = parse_interval(Some(reconnect));
            }
        }
        r.migratable = match get("allow-migrate") {
            Some(value) => is_true(Some(value)),
            None => r.is_remote,
        };
        if let Some(value) = get("is-managed")
            && !value.eq_ignore_ascii_case("default")
        {
            // An invalid value means unmanaged, because an administrator may be working on the
            // resource.
            r.managed = is_true(Some(value));
        }
        if is_true(get("maintenance")) || maintenance_mode {
            r.managed = false;
            r.maintenance = true;
        }
        if top_is_clone {
            let node_max = get("clone-node-max").and_then(crate::text::scan_int).unwrap_or(1);
            r.unique = match get("globally-unique") {
                Some(value) => is_true(Some(value)),
                // Pacemaker 2 keeps the clone anonymous, with one instance per node.
                None => node_max > 1 && !is_pacemaker_2,
            };
            r.promotable = is_true(get("promotable"));
        } else {
            r.unique = true;
        }
        r.multiple_active = match get("multiple-active").map(str::to_ascii_lowercase).as_deref() {
            Some("stop_only") => MultipleActive::StopOnly,
            Some("block") => MultipleActive::Block,
            Some("stop_unexpected") => MultipleActive::StopUnexpected,
            _ => MultipleActive::StopStart,
        };
        r.stickiness = score("resource-stickiness").unwrap_or(0);
        r.ban_after_failures = match score("migration-threshold") {
            Some(n) if n >= 0 => n,
            _ => INFINITY,
        };
        if r.xml.get("class") == Some("stonith") {
            r.fence_device = true;
            self.cluster.have_fencing = true;
        }
        self.unpack_requires(ix, get("requires"));
        let r = &mut self.cluster.rscs[ix];
        r.failure_timeout_ms = if r.remote_reconnect_ms != 0 {
            r.remote_reconnect_ms
        } else {
            parse_interval(get("failure-timeout"))
        };
        if let Some(role) = self.cluster.target_role(ix) {
            self.cluster.rscs[ix].next_role = role;
        }
        check_values(&mut self.cluster, ix);
    }

    fn unpack_requires(&mut self, ix: RscIx, value: Option<&str>) {
        let fencing = self.cluster.options.fencing;
        let (fence_device, is_connection) = {
            let r = &self.cluster.rscs[ix];
            (r.fence_device, r.is_connection && r.variant == Variant::Primitive)
        };
        let default = || {
            if fence_device || is_connection {
                "quorum"
            } else if self.unfencing_enabled {
                "unfencing"
            } else if fencing {
                "fencing"
            } else if self.cluster.options.no_quorum == NoQuorum::Ignore {
                "nothing"
            } else {
                "quorum"
            }
        };
        let lower = value.map(str::to_ascii_lowercase);
        let is_valid =
            |value: &str| matches!(value, "nothing" | "quorum" | "fencing" | "unfencing");
        let invalid = value.filter(|_| !lower.as_deref().is_some_and(is_valid));
        let mut wanted = match lower.as_deref() {
            Some(known @ ("nothing" | "quorum" | "fencing" | "unfencing")) => match known {
                "nothing" => "nothing",
                "quorum" => "quorum",
                "fencing" => "fencing",
                _ => "unfencing",
            },
            _ => default(),
        };
        if wanted == "unfencing" && (fence_device || !fencing) {
            wanted = "quorum";
        }
        if let Some(value) = invalid {
            let text = format!(
                "Resetting 'requires' for {} to '{wanted}' because '{value}' is not valid",
                self.cluster.rscs[ix].id
            );
            self.cluster.add_message(Severity::ConfigError, "unpack_requires", text);
        }
        if wanted == "fencing" && !fencing {
            let text =
                format!("{} requires fencing but fencing is disabled", self.cluster.rscs[ix].id);
            self.cluster.add_message(Severity::ConfigWarning, "unpack_requires", text);
        }
        let r = &mut self.cluster.rscs[ix];
        r.needs_quorum = wanted == "quorum";
        r.needs_fencing = matches!(wanted, "fencing" | "unfencing");
        r.needs_unfencing = wanted == "unfencing";
    }

    fn unpack_primitive(&mut self, ix: RscIx) -> bool {
        let outer = self.cluster.top_below_bundle(ix);
        let class: EcoString = self.cluster.rscs[ix].xml.get("class").unwrap_or("").into();
        let can = capabilities(&class);
        if self.cluster.rscs[ix].promotable && !can.promotable {
            let text = format!(
                "Resource {} is of type {class} and therefore cannot be used as a promotable clone \
                 resource",
                self.cluster.rscs[ix].id
            );
            self.cluster.add_message(Severity::ConfigError, "native_unpack", text);
            return false;
        }
        if self.cluster.rscs[ix].unique
            && self.cluster.rscs[outer].variant == Variant::Clone
            && !can.unique
        {
            self.force_anonymous(outer, ix);
        }
        true
    }

    /// Makes a clone anonymous, because the agent of `member` does not support `globally-unique`.
    fn force_anonymous(&mut self, clone: RscIx, member: RscIx) {
        let nodes = i32::try_from(self.cluster.node_order.len()).unwrap_or(i32::MAX);
        let data = &mut self.cluster.rscs[clone].clone;
        data.clone_node_max = 1;
        data.clone_max = data.clone_max.min(nodes);
        // The member (and its group) may not be among the clone's children yet.
        let mut affected = self.cluster.tree(clone);
        let mut at = Some(member);
        while let Some(rsc) = at.filter(|rsc| *rsc != clone) {
            affected.push(rsc);
            at = self.cluster.rscs[rsc].parent;
        }
        for r in affected {
            let r = &mut self.cluster.rscs[r];
            r.unique = false;
            r.meta.insert("globally-unique".into(), "false".into());
        }
    }

    fn unpack_group(&mut self, ix: RscIx) -> bool {
        let flag =
            |meta: &Attrs, name: &str| meta.get(name).and_then(|v| parse_bool(v)) != Some(false);
        let r = &mut self.cluster.rscs[ix];
        r.ordered = flag(&r.meta, "ordered");
        r.colocated = flag(&r.meta, "collocated");
        let (xml, number) = (r.xml.clone(), r.clone_number.clone());
        for child in xml.shared_children().filter(|c| c.name() == "primitive") {
            if let Some(member) = self.unpack_resource(child, Some(ix), number.clone()) {
                self.cluster.rscs[ix].children.push(member);
            }
        }
        !self.cluster.rscs[ix].children.is_empty()
    }

    fn unpack_clone(&mut self, ix: RscIx) -> bool {
        let nodes = i32::try_from(self.cluster.node_order.len()).unwrap_or(i32::MAX).max(1);
        let r = &mut self.cluster.rscs[ix];
        let get = |name: &str| r.meta.get(name).map(EcoString::as_str);
        let non_negative =
            // A value that is not a number counts as 0.
            |value: Option<&str>, default: i32| match value {
                Some(text) => scan_min_int(Some(text), 0),
                None => default,
            };
        let mut data = CloneData {
            clone_max: non_negative(get("clone-max"), nodes),
            clone_node_max: non_negative(get("clone-node-max"), 1),
            ordered: is_true(get("ordered")),
            ..Default::default()
        };
        if r.promotable {
            data.promoted_max = non_negative(get("promoted-max").or_else(|| get("master-max")), 1);
            data.promoted_node_max =
                non_negative(get("promoted-node-max").or_else(|| get("master-node-max")), 1);
        }
        if !r.unique {
            data.clone_node_max = data.clone_node_max.min(1);
        }
        data.child_xml =
            r.xml.shared_children().find(|c| matches!(c.name(), "primitive" | "group")).cloned();
        if data.child_xml.is_none() {
            return false;
        }
        r.meta.insert_new("resource-stickiness".into(), "1".into());
        let unique = if r.unique { "true" } else { "false" };
        r.meta.insert("globally-unique".into(), unique.into());
        r.clone = data;
        // An instance whose agent cannot be unique lowers `clone_max` while it is created.
        let is_complete =
            |data: &CloneData| data.instances_created >= data.clone_max.clamp(1, INSTANCES_MAX);
        while !is_complete(&self.cluster.rscs[ix].clone) {
            if self.create_instance(ix).is_none() {
                return false;
            }
        }
        true
    }

    /// Adds an instance to a clone. Instances beyond `clone-max` are marked as removed (orphans).
    pub(crate) fn create_instance(&mut self, clone: RscIx) -> Option<RscIx> {
        let data = &mut self.cluster.rscs[clone].clone;
        let number = data.instances_created;
        data.instances_created += 1;
        let beyond = number >= data.clone_max;
        let xml = data.child_xml.clone()?;
        let child = self.unpack_resource(&xml, Some(clone), Some(eco_format!("{number}")))?;
        if beyond {
            for r in self.cluster.tree(child) {
                self.cluster.rscs[r].removed = true;
            }
        }
        let clone_max = eco_format!("{}", self.cluster.rscs[clone].clone.clone_max);
        self.cluster.rscs[child].meta.insert("clone-max".into(), clone_max);
        self.cluster.rscs[clone].children.push(child);
        Some(child)
    }

    /// Whether `clone-max` equals the number of nodes.
    pub(crate) fn is_universal(&self, clone: RscIx) -> bool {
        usize::try_from(self.cluster.rscs[clone].clone.clone_max)
            == Ok(self.cluster.node_order.len())
    }

    /// Sorts a collective's children by instance number.
    pub(crate) fn sort_children_by_number(&mut self, rsc: RscIx) {
        let mut children = std::mem::take(&mut self.cluster.rscs[rsc].children);
        children.make_mut().sort_by_key(|child| instance_number(&self.cluster.rscs[*child].id));
        self.cluster.rscs[rsc].children = children;
    }

    /// An integer meta attribute, not negative.
    pub(crate) fn meta_int(&self, rsc: RscIx, name: &str) -> Option<i32> {
        self.cluster.rscs[rsc].meta.get(name).map(|v| scan_min_int(Some(v), 0))
    }
}

/// The number at the end of an instance's id: after the last colon, else after the last dash.
pub(crate) fn instance_number(id: &str) -> i64 {
    let digits = match (id.rfind(':'), id.rfind('-')) {
        (Some(at), _) | (None, Some(at)) => &id[at + 1..],
        (None, None) => "",
    };
    crate::text::scan_int(digits).unwrap_or(-1)
}

/// The name and role by which a resource's operation overrides one of its template.
fn op_identity(op: &Element) -> (EcoString, Option<Role>) {
    let role = match op.get("role").and_then(Role::parse) {
        None | Some(Role::Started | Role::Unpromoted | Role::Unknown) => None,
        other => other,
    };
    (op.get("name").unwrap_or("").into(), role)
}

fn new_resource(
    id: EcoString,
    xml: Arc<Element>,
    variant: Variant,
    parent: Option<RscIx>,
    clone_number: Option<EcoString>,
) -> Resource {
    Resource {
        id,
        agent: AGENT.map(|name| xml.get(name).map(EcoString::from)),
        xml,
        variant,
        parent,
        children: EcoVec::new(),
        clone_number,
        meta: Attrs::new(),
        utilization: Default::default(),
        managed: true,
        blocked: false,
        removed: false,
        removed_launched: false,
        failed: false,
        stop_if_failed: false,
        unique: false,
        promotable: false,
        notify: false,
        needs_quorum: false,
        needs_fencing: false,
        needs_unfencing: false,
        fence_device: false,
        is_connection: false,
        is_remote: false,
        remote_nesting_allowed: false,
        replica_container: false,
        migratable: false,
        critical: true,
        maintenance: false,
        exclusive_probes: false,
        ignore_failure: false,
        start_pending: false,

        ordered: false,
        colocated: false,
        orig_role: Role::Stopped,
        next_role: Role::Unknown,
        multiple_active: MultipleActive::StopStart,
        priority: 0,
        stickiness: 0,
        ban_after_failures: INFINITY,
        failure_timeout_ms: 0,
        remote_reconnect_ms: 0,
        allowed: Default::default(),
        probed: Default::default(),
        active: Vec::new(),
        lock_node: None,
        lock_time: 0,
        history_id: None,
        pending_action: None,
        pending_node: None,
        partial_source: None,
        partial_target: None,
        dangling_sources: Vec::new(),
        launcher: None,
        launched: Vec::new(),
        clone: Default::default(),
        bundle: Default::default(),
    }
}
