//! Converts fence devices and each node's fence methods.

use std::collections::BTreeMap;

use xml::Element;

use super::attributes::Attributes;
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::Risk;
use crate::model::{Primitive, Settings, pair};

/// Renamed parameters: old name, new name.
const RENAMED: &[(&str, &str)] = &[
    ("ipaddr", "ip"),
    ("login", "username"),
    ("passwd", "password"),
    ("passwd_script", "password_script"),
    ("port", "plug"),
    ("nodename", "plug"),
    ("domain", "plug"),
    ("secure", "ssh"),
    ("cmd_prompt", "command_prompt"),
    ("ribcl", "ribcl_version"),
];

/// Attributes that do not become device parameters.
const NO_PARAMETERS: &[&str] = &["name", "agent", "option", "action"];

/// How one node uses a fence device: its `<device>` references to one `<fencedevice>`.
struct DeviceUse {
    node: String,
    /// Parameters of the device and of this reference, under their new names, excluding the plug.
    params: Settings,
    plugs: Vec<String>,
}

pub(super) fn import(
    draft: &mut Draft,
    attrs: &mut Attributes,
    root: &Element,
) -> Result<(), ImportError> {
    let devices: Vec<&Element> = root
        .children_named("fencedevices")
        .flat_map(|all| all.children_named("fencedevice"))
        .collect();
    let nodes: Vec<&Element> = root
        .children_named("clusternodes")
        .flat_map(|all| all.children_named("clusternode"))
        .collect();
    // For each device name, the nodes that use it.
    let mut uses: Vec<(&str, Vec<DeviceUse>)> = Vec::new();
    // For each node, the names of the devices of each level.
    let mut levels: Vec<(String, Vec<Vec<String>>)> = Vec::new();
    for node in nodes {
        let name = node.get("name").unwrap_or("").to_owned();
        let mut own = Vec::new();
        let methods = node.children_named("fence").flat_map(|fence| fence.children_named("method"));
        for method in methods {
            let mut level: Vec<String> = Vec::new();
            for used in method.children_named("device") {
                let wanted = used.get("name").unwrap_or("");
                let device = devices.iter().find(|device| device.get("name") == Some(wanted));
                let Some(device) = device else {
                    let why = format!(
                        "there is no fencedevice named `{wanted}`; correct the name, or define it \
                         in <fencedevices>"
                    );
                    return Err(attrs.error_at(used, why));
                };
                let at = uses.iter().position(|(known, _)| *known == wanted).unwrap_or_else(|| {
                    uses.push((device.get("name").unwrap_or(""), Vec::new()));
                    uses.len() - 1
                });
                add_use(&mut uses[at].1, &name, device, used);
                if !level.iter().any(|known| known == wanted) {
                    level.push(wanted.to_owned());
                }
            }
            if !level.is_empty() {
                own.push(level);
            }
        }
        levels.push((name, own));
    }
    let mut ids = BTreeMap::new();
    for (name, of_device) in &uses {
        let device = devices.iter().find(|device| device.get("name") == Some(name));
        let agent = device.and_then(|device| device.get("agent")).unwrap_or("");
        if agent.is_empty() {
            let device = device.copied().unwrap_or(root);
            return Err(attrs.error_at(
                device,
                format!("the fencedevice `{name}` names no agent; add the attribute `agent`"),
            ));
        }
        add_device(draft, name, agent, of_device, &mut ids);
    }
    for (node, own) in levels {
        // A node with a single device needs no fencing topology.
        if own.len() < 2 && own.iter().all(|level| level.len() < 2) {
            continue;
        }
        let id = |name: &String| ids.get(&(name.clone(), node.clone())).cloned();
        let own = own.iter().map(|level| level.iter().filter_map(id).collect()).collect();
        draft.cluster.resources.topology.push((node, own));
    }
    delay(draft, attrs, root);
    record_outcome(draft, attrs, root, &uses);
    Ok(())
}

/// Adds a node's reference to a device.
fn add_use(uses: &mut Vec<DeviceUse>, node: &str, device: &Element, used: &Element) {
    let mut params: Settings = Vec::new();
    let mut plugs = Vec::new();
    let own = |name: &str| used.has(name);
    let of_device = device.attrs().filter(|(name, _)| !own(name));
    for (name, value) in of_device.chain(used.attrs()) {
        if NO_PARAMETERS.contains(&name) {
            continue;
        }
        let name = RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new);
        if name == "plug" {
            // Some files have a whole host command here, which never worked. Use its last word.
            plugs.push(value.rsplit(' ').next().unwrap_or(value).to_owned());
        } else {
            // An empty value means true.
            params.push(pair(name, if value.is_empty() { "1" } else { value }));
        }
    }
    match uses.iter_mut().find(|known| known.node == node) {
        // Dual power supplies use the sequence off, off, on, on, which names each plug twice.
        Some(known) => {
            plugs.retain(|plug| !known.plugs.contains(plug));
            known.plugs.extend(plugs);
        }
        None => uses.push(DeviceUse { node: node.to_owned(), params, plugs }),
    }
}

/// Adds the resources for a device: one for all nodes if they all use it with the same parameters,
/// otherwise one per node. Stores the resource IDs in `ids`, by device name and node name.
fn add_device(
    draft: &mut Draft,
    name: &str,
    agent: &str,
    uses: &[DeviceUse],
    ids: &mut BTreeMap<(String, String), String>,
) {
    let Draft { cluster, ledger, .. } = draft;
    if agent == "fence_manual" {
        let nodes: Vec<&str> = uses.iter().map(|one| one.node.as_str()).collect();
        let device = Primitive::new("stonith:meatware").param("hostlist", nodes.join(" "));
        let id = cluster.add(device, &format!("fence-{name}"), "fence");
        uses.iter().for_each(|one| {
            ids.insert((name.to_owned(), one.node.clone()), id.clone());
        });
        ledger.to_do(
            Risk::Service,
            format!(
                "{id}: as before, services move only when an administrator has confirmed that the \
                 node is off: `meatclient -c NODE` (install cluster-glue). To fence automatically, \
                 add a device with `quorate cluster add-fence`"
            ),
        );
        return;
    }
    if matches!(agent, "fence_xvm" | "fence_virt") {
        ledger.to_do(
            Risk::Service,
            format!(
                "{agent}: install fence-virt, and put the host's /etc/cluster/fence_xvm.key \
                     on all nodes"
            ),
        );
    }
    let is_shared = uses.len() == cluster.nodes.len()
        && uses.len() > 1
        && uses.iter().all(|one| {
            one.params == uses[0].params && one.plugs.is_empty() == uses[0].plugs.is_empty()
        });
    if is_shared {
        let mut device = Primitive::new(&format!("stonith:{agent}"));
        device.params.clone_from(&uses[0].params);
        let device = if uses[0].plugs.is_empty() {
            let nodes: Vec<&str> = uses.iter().map(|one| one.node.as_str()).collect();
            device.param("pcmk_host_list", nodes.join(" "))
        } else {
            let map: Vec<String> =
                uses.iter().map(|one| format!("{}:{}", one.node, one.plugs.join(","))).collect();
            device.param("pcmk_host_map", map.join(";"))
        };
        let id = cluster.add(device, &format!("fence-{name}"), "fence");
        uses.iter().for_each(|one| {
            ids.insert((name.to_owned(), one.node.clone()), id.clone());
        });
        return;
    }
    for one in uses {
        let mut device = Primitive::new(&format!("stonith:{agent}"));
        device.params.clone_from(&one.params);
        let device = if one.plugs.len() > 1 {
            device.param("pcmk_host_map", format!("{}:{}", one.node, one.plugs.join(",")))
        } else {
            device.param("plug", one.plugs.concat()).param("pcmk_host_list", &one.node)
        };
        let preferred_id = if uses.len() > 1 {
            format!("fence-{name}-{}", one.node)
        } else {
            format!("fence-{name}")
        };
        let id = cluster.add(device, &preferred_id, "fence");
        ids.insert((name.to_owned(), one.node.clone()), id);
    }
}

/// Converts `post_fail_delay`, the time a failed node has to rejoin before it is fenced.
fn delay(draft: &mut Draft, attrs: &Attributes, root: &Element) {
    let Draft { cluster, ledger, .. } = draft;
    let Some(daemon) = root.child("fence_daemon") else { return };
    let delay =
        daemon.get("post_fail_delay").and_then(|delay| delay.parse::<u64>().ok()).unwrap_or(0);
    let devices =
        cluster.resources.primitives.iter_mut().filter(|one| one.agent.starts_with("stonith:"));
    let mut count = 0;
    for device in devices.filter(|_| delay > 0) {
        device.params.push(pair("pcmk_delay_base", format!("{delay}s")));
        count += 1;
    }
    attrs.record_one(ledger, daemon, "post_fail_delay", |ledger, id| match (delay, count) {
        (0, _) => ledger.carried(id, "a failed node is fenced at once"),
        (_, 0) => ledger.no_effect(id, "no device fences a node"),
        _ => ledger.carried(id, "pcmk_delay_base of every device"),
    });
    attrs.record_rest(ledger, daemon, |ledger, id| {
        ledger.not_needed(id, "the cluster's defaults do the same")
    });
}

fn record_outcome(
    draft: &mut Draft,
    attrs: &Attributes,
    root: &Element,
    uses: &[(&str, Vec<DeviceUse>)],
) {
    let ledger = &mut draft.ledger;
    for devices in root.children_named("fencedevices") {
        attrs.record_rest(ledger, devices, |ledger, id| ledger.no_effect(id, "it names no device"));
    }
    for device in root.children_named("fencedevices").flat_map(Element::children) {
        let name = device.get("name").unwrap_or("");
        if uses.iter().any(|(known, _)| *known == name) {
            attrs.carried(ledger, device, &["option", "action"], "the cluster chooses the action");
            attrs.record_rest(ledger, device, |ledger, id| {
                ledger.carried(id, format!("the fence device {name}"))
            });
        } else {
            attrs.record_rest(ledger, device, |ledger, id| {
                let why = format!("no node refers to the device {name}, so it fenced nothing");
                ledger.no_effect(id, why);
            });
        }
    }
    for node in root.children_named("clusternodes").flat_map(Element::children) {
        for fence in node.children_named("fence") {
            for method in fence.children() {
                if method.is_leaf() {
                    attrs.record_rest(ledger, method, |ledger, id| {
                        ledger.no_effect(id, "the method has no device")
                    });
                }
                attrs.record_rest(ledger, method, |ledger, id| {
                    ledger.carried(id, "a fencing level")
                });
                for device in method.children() {
                    if device.get("domain").is_some_and(|domain| domain.contains(' ')) {
                        attrs.record_one(ledger, device, "domain", |ledger, id| {
                            let what = "the value is a command instead of the guest's name, which \
                                        never worked. Its last word is now used as the name: check \
                                        it in cluster.crm";
                            ledger.different(id, Risk::Service, what);
                        });
                    }
                    let name = device.get("name").unwrap_or("");
                    attrs.carried(
                        ledger,
                        device,
                        &["option", "action"],
                        "the cluster chooses the action",
                    );
                    attrs.record_rest(ledger, device, |ledger, id| {
                        ledger.carried(id, format!("the fence device {name}"))
                    });
                }
            }
            attrs.record_rest(ledger, fence, |ledger, id| {
                ledger.no_effect(id, "it names no device")
            });
        }
        for unfence in node.children_named("unfence") {
            attrs.record_subtree(ledger, unfence, |ledger, id| {
                ledger.not_needed(id, "agents that need unfencing declare it in their metadata");
            });
        }
    }
}
