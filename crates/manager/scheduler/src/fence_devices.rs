//! Determines from the configuration which fence devices a node may use, and their parameters.
//!
//! The fencer reuses the first scheduler stages so that templates, references, rules, defaults,
//! groups, clones, tags and constraints mean the same as in placement. Colocations, failures and
//! transient attributes are ignored, as in `stonith_admin -L` of Pacemaker 2.1.5.
//! Source: `spec/pacemaker-cluster.md` §15.6.

use std::collections::BTreeSet;
use std::sync::Arc;

use cib::document::primitives;
use ecow::EcoString;
use hashbrown::HashSet;
use xml::{Element, Node};

use crate::ids::{NodeIx, RscIx};
use crate::model::{Attrs, Variant};
use crate::unpack::is_resource;
use crate::{Cluster, Input, Scheduler};

/// A fence device, evaluated for one node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FenceDevice {
    /// The resource id, without a clone instance number.
    pub id: EcoString,
    /// The agent (`type` in the configuration).
    pub agent: EcoString,
    /// Instance attributes, rules evaluated for the node.
    pub params: Attrs,
    /// Meta attributes, defaults included.
    pub meta: Attrs,
}

/// The fence devices of a node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FenceDevices {
    /// In configuration order, without duplicates.
    pub devices: Vec<FenceDevice>,
    /// When a date rule may next change the result, in seconds since the epoch.
    pub changes_at: Option<i64>,
}

/// Returns the fence devices that `node` may use. The cost depends on the number of devices and
/// constraints, not on the number of other resources.
pub fn fence_devices(cib: &Arc<Element>, node: &str, input: Input) -> FenceDevices {
    let Some(cluster) = unpack(cib, input) else { return FenceDevices::default() };
    let is_own = |ix: &NodeIx| cluster.nodes[*ix].name.eq_ignore_ascii_case(node);
    let Some(own) = cluster.node_order.iter().copied().find(is_own) else {
        return FenceDevices::default();
    };
    let mut seen = BTreeSet::new();
    let devices = device_resources(&cluster)
        .filter(|rsc| !cluster.is_disabled(*rsc) && may_use(&cluster, *rsc, own))
        .map(|rsc| device(&cluster, rsc, Some(own)))
        .filter(|device| seen.insert(device.id.clone()))
        .collect();
    FenceDevices { devices, changes_at: cluster.recheck_by() }
}

/// A device, and the cluster nodes that use it with these parameters.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeviceUsers {
    pub device: FenceDevice,
    /// Its target role is `Stopped`, so no node uses it.
    pub is_disabled: bool,
    /// The nodes on which the constraints allow it.
    pub nodes: Vec<EcoString>,
}

/// Like [`fence_devices`], for all nodes at once. Every device has at least one entry, and several
/// if rules give the nodes different parameters.
pub fn device_users(cib: &Arc<Element>, input: Input) -> Vec<DeviceUsers> {
    let Some(cluster) = unpack(cib, input) else { return Vec::new() };
    let mut seen = BTreeSet::new();
    let mut all = Vec::new();
    for rsc in device_resources(&cluster).filter(|rsc| seen.insert(cluster.rscs[*rsc].xml.id())) {
        let entry = |node| DeviceUsers {
            device: device(&cluster, rsc, node),
            is_disabled: cluster.is_disabled(rsc),
            nodes: Vec::new(),
        };
        let mut entries: Vec<DeviceUsers> = Vec::new();
        let nodes = cluster.node_order.iter().copied();
        for node in nodes.filter(|at| !cluster.is_remote_kind(*at) && may_use(&cluster, rsc, *at)) {
            let params = cluster.params(rsc, Some(node));
            let at = entries.iter().position(|known| known.device.params == *params);
            let at = at.unwrap_or_else(|| {
                entries.push(entry(Some(node)));
                entries.len() - 1
            });
            entries[at].nodes.push(cluster.nodes[node].name.clone());
        }
        if entries.is_empty() {
            entries.push(entry(None));
        }
        all.extend(entries);
    }
    all
}

/// Whether the scheduler has nodes unfenced before they run resources.
pub fn unfences(cib: &Element) -> bool {
    crate::options::unfencing_enabled(cib)
}

/// The devices with their location scores; `None` if the CIB has no device.
fn unpack(cib: &Arc<Element>, input: Input) -> Option<Cluster> {
    let slim = without_other_resources(cib)?;
    let clock = Input { now: input.now, local_offset: input.local_offset, ..Input::default() };
    let mut sched = Scheduler::new(&slim, clock);
    sched.unpack_configuration();
    sched.unpack_constraints();
    sched.apply_locations();
    Some(sched.cluster)
}

fn device_resources(cluster: &Cluster) -> impl Iterator<Item = RscIx> {
    let leaves = cluster.top.iter().flat_map(|top| cluster.leaves(*top));
    leaves.filter(|leaf| cluster.rscs[*leaf].fence_device)
}

fn device(cluster: &Cluster, ix: RscIx, node: Option<NodeIx>) -> FenceDevice {
    let rsc = &cluster.rscs[ix];
    FenceDevice {
        id: rsc.xml.id().unwrap_or(&rsc.id).into(),
        agent: rsc.xml.get("type").unwrap_or_default().into(),
        params: (*cluster.params(ix, node)).clone(),
        meta: rsc.meta.clone(),
    }
}

/// Whether the device has a non-negative score on the node. Only the first member of a group
/// inherits the group's score, so the group is checked too.
fn may_use(cluster: &Cluster, rsc: RscIx, node: NodeIx) -> bool {
    let fits = |rsc: RscIx| cluster.rscs[rsc].allowed.get(node).is_some_and(|at| at.score >= 0);
    let parent = cluster.rscs[rsc].parent;
    fits(rsc) && parent.is_none_or(|up| cluster.rscs[up].variant != Variant::Group || fits(up))
}

/// Removes resources that contain no fence device. Returns `None` if the CIB has no device. Nothing
/// is removed if `id-ref` is used, because it might refer to a removed resource.
fn without_other_resources(cib: &Arc<Element>) -> Option<Arc<Element>> {
    let resources = cib.at(&["configuration", "resources"])?;
    let templates: HashSet<&str> = resources
        .children_named("template")
        .filter(|template| is_stonith(template))
        .filter_map(Element::id)
        .collect();
    let is_device = |primitive: &Element| {
        is_stonith(primitive)
            || primitive.get("template").is_some_and(|name| templates.contains(name))
    };
    if !primitives(resources).any(is_device) {
        return None;
    }
    let refers = |element: &Element| element.descendants().any(|inner| inner.has("id-ref"));
    let mut slim = cib.clone();
    if refers(resources) {
        return Some(slim);
    }
    let keep: Vec<Node> = resources
        .shared_children()
        .filter(|top| !is_resource(top.name()) || primitives(top).any(is_device))
        .map(|top| Node::Element(top.clone()))
        .collect();
    let resources = Arc::make_mut(&mut slim).child_mut("configuration")?.child_mut("resources")?;
    *resources.nodes_mut() = keep;
    Some(slim)
}

fn is_stonith(element: &Element) -> bool {
    element.get("class") == Some("stonith")
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODES: &str = "<nodes><node id='1' uname='n1'><instance_attributes id='a1'><nvpair id='r1' name='rack' value='r1'/></instance_attributes></node>
        <node id='2' uname='n2'><instance_attributes id='a2'><nvpair id='r2' name='rack' value='r2'/></instance_attributes></node></nodes>";

    /// A two-node CIB. `rest` is appended to the configuration section.
    fn cib(options: &str, resources: &str, rest: &str) -> Arc<Element> {
        let text = format!(
            "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration>
             <crm_config><cluster_property_set id='o'>{options}</cluster_property_set></crm_config>
             {NODES}<resources>{resources}</resources>{rest}</configuration><status/></cib>"
        );
        Arc::new(xml::parse(&text).unwrap())
    }

    fn device(id: &str) -> String {
        format!("<primitive id='{id}' class='stonith' type='fence_x'/>")
    }

    /// The space-separated device ids of each node. `N2` checks that names are case-insensitive.
    fn device_ids(cib: &Arc<Element>) -> [String; 2] {
        ["n1", "N2"].map(|node| {
            let found = fence_devices(cib, node, Input::default()).devices;
            let users = device_users(cib, Input::default()).into_iter();
            let uses = |it: &DeviceUsers| it.nodes.iter().any(|n| n.eq_ignore_ascii_case(node));
            let used = users.filter(|it| !it.is_disabled && uses(it)).map(|it| it.device);
            assert_eq!(used.collect::<Vec<_>>(), found);
            found.iter().map(|device| device.id.as_str()).collect::<Vec<_>>().join(" ")
        })
    }

    fn constraints(inner: &str) -> String {
        format!("<constraints>{inner}</constraints>")
    }

    #[test]
    fn every_form_of_location_can_ban_a_device() {
        let f = device("f");
        let group = format!("<group id='g'>{}{f}</group>", device("first"));
        let clone = format!("<clone id='c'>{f}</clone>");
        let banned = |rest: &str| format!("<rsc_location id='l' {rest}</rsc_location>");
        let set = "node='n1' score='-INFINITY'><resource_set id='s'><resource_ref id='f'/></resource_set>";
        let rule = "rsc='f'><rule id='r' score='-INFINITY'><expression id='e' attribute='rack' operation='eq' value='r1'/></rule>";
        for (what, resources, rest, want) in [
            ("nothing", &f, String::new(), ["f", "f"]),
            (
                "by name",
                &f,
                constraints(&banned("rsc='f' node='n1' score='-INFINITY'>")),
                ["", "f"],
            ),
            (
                "by any negative score",
                &f,
                constraints(&banned("rsc='f' node='n1' score='-1'>")),
                ["", "f"],
            ),
            ("in a set", &f, constraints(&banned(set)), ["", "f"]),
            (
                "by pattern",
                &f,
                constraints(&banned("rsc-pattern='^f' node='n1' score='-INFINITY'>")),
                ["", "f"],
            ),
            ("by a node's attribute", &f, constraints(&banned(rule)), ["", "f"]),
            (
                "by tag",
                &f,
                constraints(&banned("rsc='t' node='n1' score='-INFINITY'>"))
                    + "<tags><tag id='t'><obj_ref id='f'/></tag></tags>",
                ["", "f"],
            ),
            (
                "with its group, not only the first member",
                &group,
                constraints(&banned("rsc='g' node='n1' score='-INFINITY'>")),
                ["", "first f"],
            ),
            (
                "with its clone",
                &clone,
                constraints(&banned("rsc='c' node='n1' score='-INFINITY'>")),
                ["", "f"],
            ),
        ] {
            assert_eq!(device_ids(&cib("", resources, &rest)), want, "{what}");
        }
    }

    #[test]
    fn colocations_and_other_resources_do_not_matter() {
        let resources =
            format!("<primitive id='D' class='ocf' provider='p' type='Dummy'/>{}", device("f"));
        let rest = constraints(
            "<rsc_location id='l' rsc='D' node='n1' score='-INFINITY'/>
             <rsc_colocation id='k' rsc='f' with-rsc='D' score='INFINITY'/>",
        );
        assert_eq!(device_ids(&cib("", &resources, &rest)), ["f", "f"]);
        let none = cib("", "<primitive id='D' class='ocf' provider='p' type='Dummy'/>", "");
        assert_eq!(device_ids(&none), ["", ""]);
        assert_eq!(device_ids(&Arc::new(Element::new("cib"))), ["", ""]);
    }

    #[test]
    fn opt_in_cluster_requires_a_location() {
        let options = "<nvpair id='s' name='symmetric-cluster' value='false'/>";
        let rest = constraints("<rsc_location id='l' rsc='f' node='n2' score='0'/>");
        assert_eq!(device_ids(&cib(options, &device("f"), &rest)), ["", "f"]);
        assert_eq!(device_ids(&cib(options, &device("f"), "")), ["", ""]);
    }

    #[test]
    fn disabled_devices_are_omitted() {
        let stopped = |tag: &str| {
            format!("<{tag} id='m'><nvpair id='t' name='target-role' value='Stopped'/></{tag}>")
        };
        let meta = stopped("meta_attributes");
        let own = format!("<primitive id='f' class='stonith' type='fence_x'>{meta}</primitive>");
        let grouped = format!("<group id='g'>{meta}{}</group>", device("f"));
        let cloned = format!("<clone id='c'>{meta}{}</clone>", device("f"));
        for resources in [&own, &grouped, &cloned] {
            assert_eq!(device_ids(&cib("", resources, "")), ["", ""], "{resources}");
        }
        let defaults = format!("<rsc_defaults>{meta}</rsc_defaults>");
        assert_eq!(device_ids(&cib("", &device("f"), &defaults)), ["", ""]);
        let unmanaged = own.replace("target-role", "is-managed").replace("Stopped", "false");
        assert_eq!(device_ids(&cib("", &unmanaged, "")), ["f", "f"]);
    }

    #[test]
    fn parameters_come_from_templates_references_and_rules() {
        let set = |id: &str, rule: &str, value: &str| {
            let score = u8::from(!rule.is_empty());
            format!(
                "<instance_attributes id='{id}' score='{score}'>{rule}<nvpair id='{id}-n' name='tag' value='{value}'/></instance_attributes>"
            )
        };
        let rule = "<rule id='r' score='0'><expression id='e' attribute='#uname' operation='eq' value='n1'/></rule>";
        let resources = format!(
            "<template id='T' class='stonith' type='fence_t'>{}</template><primitive id='templated' template='T'/>
             <primitive id='elsewhere' class='ocf' provider='p' type='Dummy'>{}</primitive>
             <primitive id='referring' class='stonith' type='fence_x'><instance_attributes id-ref='there'/></primitive>
             <primitive id='ruled' class='stonith' type='fence_x'>{}{}</primitive>",
            set("ti", "", "template"),
            set("there", "", "shared"),
            set("one", rule, "only n1"),
            set("others", "", "others"),
        );
        let cib = cib("", &resources, "");
        for (node, want) in [
            ("n1", ["fence_t template", "fence_x shared", "fence_x only n1"]),
            ("n2", ["fence_t template", "fence_x shared", "fence_x others"]),
        ] {
            let found = fence_devices(&cib, node, Input::default()).devices;
            let text: Vec<String> = found
                .iter()
                .map(|device| format!("{} {}", device.agent, device.params.get("tag").unwrap()))
                .collect();
            assert_eq!(text, want, "{node}");
        }
    }

    #[test]
    fn date_rule_sets_next_change() {
        let until = "<rule id='r' score='0'><date_expression id='d' operation='lt' end='1970-01-02'/></rule>";
        let resources = format!(
            "<primitive id='f' class='stonith' type='fence_x'><instance_attributes id='i'>{until}<nvpair id='n' name='tag' value='x'/></instance_attributes></primitive>"
        );
        let cib = cib("", &resources, "");
        let at = |now: i64| fence_devices(&cib, "n1", Input { now, ..Input::default() });
        let first = at(1000);
        assert!(first.devices[0].params.contains_key("tag"));
        let change = first.changes_at.expect("the rule sets a change time");
        assert!((86_400..=86_401).contains(&change), "{change}");
        assert!(!at(change + 1).devices[0].params.contains_key("tag"));
    }
}
