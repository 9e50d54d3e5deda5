//! Converts fence devices and each node's fence methods to resources and fencing levels.

use cib::fencing::{is_host_name, is_map_value};
use xml::Element;

use super::attributes::Attributes;
use super::methods::{self, Action, Call, DeviceUse, Meaning, guest_in_command, meaning};
use crate::draft::Draft;
use crate::input::ImportError;
use crate::ledger::{Directive, Ledger, List, Risk};
use crate::model::{Cluster, Primitive, pair};

/// The agent with which cman passed each fencing request on to Pacemaker.
const REDIRECT: &str = "fence_pcmk";

/// The agents whose metadata declare automatic unfencing. They cut a node off from storage, and a
/// node that is never unfenced has no access that they could remove.
const UNFENCING: &[&str] = &[
    "fence_brocade",
    "fence_cisco_mds",
    "fence_compute",
    "fence_ifmib",
    "fence_mpath",
    "fence_sanbox2",
    "fence_scsi",
];

/// Parameters that mean to today's agents what they meant to cman's.
#[rustfmt::skip]
const PARAMETERS: &[&str] = &[
    "aptpl", "auth", "cipher", "command_prompt", "community", "delay", "devices", "drac_version",
    "identity_file", "inet4_only", "inet6_only", "ip", "ipport", "key", "lanplus", "logfile",
    "login_timeout", "method", "missing_as_off", "nodename", "password", "password_script",
    "power_timeout", "power_wait", "privlvl", "retry_on", "ribcl_version", "shell_timeout",
    "snmp_auth_prot", "snmp_priv_passwd", "snmp_priv_prot", "snmp_sec_level", "snmp_version", "ssh",
    "ssl_insecure", "switch", "username", "verbose",
];

/// The cluster's default limit for a call of a fence agent, in seconds. cman had no limit.
const TIMEOUT: u64 = 60;

/// Whether Pacemaker, not rgmanager, ran on this cman cluster.
pub(super) fn is_left_to_pacemaker(root: &Element) -> bool {
    let devices = devices(root);
    !devices.is_empty() && devices.iter().all(|device| device.get("agent") == Some(REDIRECT))
}

pub(super) fn has_device(cluster: &Cluster) -> bool {
    cluster.resources.primitives.iter().any(|one| one.agent.starts_with("stonith:"))
}

fn devices(root: &Element) -> Vec<&Element> {
    root.children_named("fencedevices").flat_map(|all| all.children_named("fencedevice")).collect()
}

fn nodes(root: &Element) -> impl Iterator<Item = &Element> {
    root.children_named("clusternodes").flat_map(|all| all.children_named("clusternode"))
}

/// Reports the fencing settings of a cluster whose devices are in Pacemaker's CIB.
pub(super) fn leave_to_pacemaker(ledger: &mut Ledger, attrs: &Attributes, root: &Element) {
    for device in devices(root).into_iter().filter(|one| one.get("agent") != Some(REDIRECT)) {
        attrs.record_rest(ledger, device, |ledger, id| {
            let why = "only the fence devices of the CIB are imported. Check that they can fence \
                       every node";
            ledger.dropped(id, Risk::Data, why);
        });
    }
    let is_fencing = |part: &&Element| {
        matches!(part.name(), "fence" | "unfence" | "fencedevices" | "fence_daemon")
    };
    for part in root.descendants().filter(is_fencing) {
        attrs.record_subtree(ledger, part, |ledger, id| {
            ledger.not_needed(id, "the CIB has the fence devices and their settings");
        });
    }
}

/// A `<method>`, with the devices that it becomes and the indexes of their calls.
struct Method<'a> {
    node: &'a str,
    element: &'a Element,
    calls: Vec<Call<'a>>,
    uses: Vec<(DeviceUse<'a>, Vec<usize>)>,
}

/// The resource that a use of a device has become.
type Resources<'a> = Vec<(DeviceUse<'a>, String)>;

pub(super) fn import(
    draft: &mut Draft,
    attrs: &Attributes,
    root: &Element,
) -> Result<(), ImportError> {
    let devices = devices(root);
    let mut all: Vec<Method<'_>> = Vec::new();
    let mut unfence: Vec<(&str, Call<'_>)> = Vec::new();
    for element in nodes(root) {
        let node = element.get("name").unwrap_or("");
        for element in element.children_named("fence").flat_map(|all| all.children_named("method"))
        {
            let mut calls = Call::all(attrs, &devices, element)?;
            for call in calls.extract_if(.., |call| call.agent == REDIRECT) {
                for part in [call.reference, call.device] {
                    attrs.record_rest(&mut draft.ledger, part, |ledger, id| {
                        ledger.not_needed(id, "fence_pcmk only passed requests on to Pacemaker");
                    });
                }
            }
            all.push(Method { node, element, uses: methods::uses(node, &calls), calls });
        }
        for element in element.children_named("unfence") {
            unfence.extend(Call::all(attrs, &devices, element)?.into_iter().map(|one| (node, one)));
        }
    }
    let mut resources = Resources::new();
    let uses = || all.iter().flat_map(|method| &method.uses).map(|(one, _)| one);
    for first in uses() {
        if resources.iter().any(|(known, _)| known.name == first.name) {
            continue;
        }
        let mut of_device: Vec<&DeviceUse<'_>> = Vec::new();
        for one in uses().filter(|one| one.name == first.name) {
            if !of_device.contains(&one) {
                of_device.push(one);
            }
        }
        let had_unfence = unfence.iter().any(|(_, call)| call.name == first.name);
        resources.extend(add_device(draft, &of_device, had_unfence));
    }
    add_levels(draft, &all, &resources);
    post_fail_delay(draft, attrs, root);
    for method in &all {
        record_method(&mut draft.ledger, attrs, method, &resources);
    }
    for (node, call) in &unfence {
        record_unfence(&mut draft.ledger, attrs, node, call, &resources);
    }
    record_unused(&mut draft.ledger, attrs, root, &resources);
    Ok(())
}

fn id_of<'a>(resources: &'a Resources<'_>, wanted: &DeviceUse<'_>) -> &'a str {
    resources.iter().find(|(known, _)| known == wanted).map_or("", |(_, id)| id)
}

/// Adds the fencing levels, and warns about nodes that have none.
fn add_levels(draft: &mut Draft, all: &[Method<'_>], resources: &Resources<'_>) {
    let Draft { cluster, ledger, .. } = draft;
    for node in &cluster.nodes {
        let level = |method: &Method<'_>| -> Vec<String> {
            method.uses.iter().map(|(one, _)| id_of(resources, one).to_owned()).collect()
        };
        let own = all.iter().filter(|method| method.node == node.name && !method.uses.is_empty());
        let levels: Vec<Vec<String>> = own.map(level).collect();
        match levels.as_slice() {
            [] if !resources.is_empty() => ledger.headline(
                Risk::Service,
                format!(
                    "no device fences {0}: when it fails, its services stay down until you run \
                     `stonith_admin --confirm {0}`. Add a device with `quorate cluster add-fence`",
                    node.name
                ),
            ),
            [] => {}
            // A single device needs no levels.
            [only] if only.len() == 1 => {}
            _ => cluster.resources.topology.push((node.name.clone(), levels)),
        }
    }
}

/// Whether `pcmk_host_map` can hold this plug, without a character that also ends a node's name.
fn fits_host_map(plug: &str) -> bool {
    is_map_value(plug) && !plug.contains([':', '='])
}

/// Adds the resources for a device: one for all nodes if they use it in the same way, otherwise one
/// for each use.
fn add_device<'a>(draft: &mut Draft, uses: &[&DeviceUse<'a>], had_unfence: bool) -> Resources<'a> {
    let Draft { cluster, ledger, .. } = draft;
    let Some(first @ DeviceUse { name, agent, .. }) = uses.first().copied() else {
        return Vec::new();
    };
    let mut nodes: Vec<&str> = uses.iter().map(|one| one.node).collect();
    nodes.dedup();
    let for_all = |id: String| uses.iter().map(|one| ((*one).clone(), id.clone())).collect();
    if *agent == "fence_manual" {
        let device = Primitive::new("stonith:meatware").param("hostlist", nodes.join(" "));
        let id = cluster.add(device, &format!("fence-{name}"), "fence");
        ledger.to_do(
            Risk::Service,
            format!(
                "{id}: as before, services move only when an administrator has confirmed that the \
                 node is off: `meatclient -c NODE` (install cluster-glue). To fence automatically, \
                 add a device with `quorate cluster add-fence`"
            ),
        );
        return for_all(id);
    }
    advise(ledger, first, had_unfence);
    let unfences = had_unfence || UNFENCING.contains(agent);
    let is_like_first = |one: &&DeviceUse<'_>| {
        (&one.params, one.stays_off) == (&first.params, first.stays_off)
            && one.plugs.is_empty() == first.plugs.is_empty()
            && one.plugs.iter().all(|plug| fits_host_map(plug) && is_host_name(one.node))
    };
    let has_each_node_once = nodes.len() == uses.len() && uses.len() == cluster.nodes.len();
    if uses.len() > 1 && has_each_node_once && uses.iter().all(is_like_first) {
        let device = if first.plugs.is_empty() {
            resource(first, unfences).param("pcmk_host_list", nodes.join(" "))
        } else {
            let map: Vec<String> =
                uses.iter().map(|one| format!("{}:{}", one.node, one.plugs.join(","))).collect();
            resource(first, unfences).param("pcmk_host_map", map.join(";"))
        };
        return for_all(cluster.add(device, &format!("fence-{name}"), "fence"));
    }
    let add = |one: &&DeviceUse<'a>| {
        let device = resource(one, unfences)
            .param("plug", one.plugs.join(","))
            .param("pcmk_host_list", one.node);
        let suffix = if uses.len() > 1 { format!("-{}", one.node) } else { String::new() };
        ((*one).clone(), cluster.add(device, &format!("fence-{name}{suffix}"), "fence"))
    };
    uses.iter().map(add).collect()
}

/// The resource for a use of a device, without its targets.
fn resource(one: &DeviceUse<'_>, unfences: bool) -> Primitive {
    let mut device = Primitive::new(&format!("stonith:{}", one.agent));
    device.params.clone_from(&one.params);
    if one.stays_off || one.agent == "fence_kdump" {
        device = device.param("pcmk_reboot_action", "off");
    }
    // The agent's own waits count against the cluster's limit. A reboot switches each plug twice.
    let seconds = |name: &str| {
        u64::from(device.get(name).and_then(|value| value.parse::<u32>().ok()).unwrap_or(0))
    };
    let switchings = 2 * one.plugs.len().max(1) as u64;
    let timeout = if one.agent == "fence_kdump" { seconds("timeout").max(TIMEOUT) } else { 0 };
    let waits = timeout
        + seconds("delay")
        + seconds("login_timeout")
        + switchings * (seconds("power_wait") + seconds("power_timeout"));
    if waits > TIMEOUT / 2 {
        let limit = format!("{}s", TIMEOUT + waits);
        device = device.param("pcmk_reboot_timeout", &limit).param("pcmk_off_timeout", &limit);
    }
    if unfences {
        device.meta.push(pair("provides", "unfencing"));
    }
    device
}

/// Reports what an agent needs before it can fence.
fn advise(ledger: &mut Ledger, one: &DeviceUse<'_>, had_unfence: bool) {
    let DeviceUse { name, agent, .. } = one;
    if matches!(*agent, "fence_xvm" | "fence_virt") {
        let what = "install fence-virt, and put the host's /etc/cluster/fence_xvm.key on all nodes";
        ledger.to_do(Risk::Service, format!("{agent}: {what}"));
    }
    if UNFENCING.contains(agent) && !had_unfence {
        let what = "each node is now unfenced when it joins (provides=unfencing). cluster.conf has \
                    no <unfence>, so an administrator or a boot script did that";
        ledger.note(List::Different, Risk::Service, format!("{name}: {what}"));
    }
    if !matches!(*agent, "fence_scsi" | "fence_mpath") {
        return;
    }
    ledger.headline(
        Risk::Data,
        format!(
            "{name}: stale keys that cman registered may stay on the shared disks, and a node with \
             such a key can still write after it is fenced. When the old cluster has stopped on all \
             nodes, list them for each disk with `sg_persist --in --read-keys DISK`. To remove \
             them: `sg_persist --out --register-ignore --param-sark=1 DISK`, then `sg_persist --out \
             --clear --param-rk=1 DISK`"
        ),
    );
    if one.params.iter().all(|(name, _)| name != "devices") {
        let what = "the agent found its disks through clvmd's volume groups. Add \
                    `devices=DISK,DISK` to its parameters in cluster.crm";
        ledger.to_do(Risk::Data, format!("{name}: {what}"));
    }
}

/// Converts `post_fail_delay`, the time a failed node has to rejoin before it is fenced.
fn post_fail_delay(draft: &mut Draft, attrs: &Attributes, root: &Element) {
    let Draft { cluster, ledger, .. } = draft;
    let Some(daemon) = root.child("fence_daemon") else { return };
    let Some(Ok(delay)) = daemon.get("post_fail_delay").map(str::parse::<u32>) else { return };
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
        _ => ledger.different(
            id,
            Risk::Low,
            "pcmk_delay_base of every device. A node that rejoins during the delay is now fenced \
             all the same",
        ),
    });
}

fn record_method(
    ledger: &mut Ledger,
    attrs: &Attributes,
    method: &Method<'_>,
    resources: &Resources<'_>,
) {
    for (one, calls) in &method.uses {
        let id = id_of(resources, one);
        let action = if one.stays_off {
            format!("pcmk_reboot_action=off of {id}: a fenced node stays off")
        } else {
            format!("{id} switches a fenced node off, then on again")
        };
        for at in calls {
            record_call(ledger, attrs, &method.calls[*at], one, id, &action);
        }
    }
    for (at, call) in method.calls.iter().enumerate() {
        if method.uses.iter().all(|(_, calls)| !calls.contains(&at)) {
            attrs.record_rest(ledger, call.reference, |ledger, id| {
                let why = "this call neither fences the node nor ends a reboot, and a fencing \
                           level cannot have other calls";
                ledger.dropped(id, Risk::Service, why);
            });
        }
    }
    attrs.record_one(ledger, method.element, "name", |ledger, id| {
        if method.uses.is_empty() {
            ledger.no_effect(id, "the method has no device that fences");
        } else {
            ledger.carried(id, "a fencing level");
        }
    });
}

fn record_unfence(
    ledger: &mut Ledger,
    attrs: &Attributes,
    node: &str,
    call: &Call<'_>,
    resources: &Resources<'_>,
) {
    let found = resources.iter().find(|(one, _)| {
        (one.node, one.name) == (node, call.name)
            && call.plug.is_none_or(|plug| one.plugs.contains(&plug))
    });
    match found.filter(|_| matches!(call.action, Action::On | Action::Reboot)) {
        Some((one, id)) => {
            let what = format!("provides=unfencing of {id}: each node is unfenced when it joins");
            attrs.carried(ledger, call.reference, &["name"], &what);
            record_call(ledger, attrs, call, one, id, &what);
        }
        None => {
            let why = format!(
                "the cluster unfences {node} only by switching on what its fence methods switch \
                 off. Make this call at boot, or {node} may have no access to its disks"
            );
            attrs.record_one(ledger, call.reference, "name", |ledger, id| {
                ledger.dropped_placement(id, &why);
            });
            attrs.record_rest(ledger, call.reference, |ledger, id| {
                ledger.dropped(id, Risk::Service, &why);
            });
        }
    }
}

/// Records each attribute of a call by what the resource `id` has of it. `action` describes what
/// became of the call's action.
fn record_call(
    ledger: &mut Ledger,
    attrs: &Attributes,
    call: &Call<'_>,
    one: &DeviceUse<'_>,
    id: &str,
    action: &str,
) {
    let device = format!("the fence device {id}");
    for (part, is_reference) in [(call.reference, true), (call.device, false)] {
        for (name, value) in part.attrs() {
            // Another node may use the device's own value.
            if !is_reference
                && name != "name"
                && call.reference.get(name).is_some_and(|own| !own.is_empty())
            {
                continue;
            }
            let record = |ledger: &mut Ledger, directive| match meaning(call.agent, name, value) {
                Meaning::Name => ledger.carried(directive, &device),
                Meaning::Empty => ledger.no_effect(directive, "it is empty"),
                _ if call.agent == "fence_manual" => {
                    ledger.not_needed(directive, "an administrator does the fencing");
                }
                Meaning::Action => ledger.carried(directive, action),
                Meaning::Plug if one.plugs.contains(&value) => ledger.carried(directive, &device),
                Meaning::Plug if guest_in_command(value).is_some() => ledger.different(
                    directive,
                    Risk::Service,
                    "the value is a command instead of the guest's name, which never worked. Its \
                     last word is now used as the name: check it in cluster.crm",
                ),
                Meaning::Plug => {
                    let why = format!("{} identifies the target", one.plugs.join(","));
                    ledger.not_needed(directive, &why);
                }
                Meaning::Parameter(name, value) if one.params.contains(&pair(name, value)) => {
                    record_parameter(ledger, directive, id, name);
                }
                Meaning::Parameter(name, _) => ledger.dropped(
                    directive,
                    Risk::Data,
                    format!("{id} uses the same {name} for all its calls: check it in cluster.crm"),
                ),
            };
            attrs.record_one(ledger, part, name, record);
        }
    }
}

fn record_parameter(ledger: &mut Ledger, directive: Directive, id: &str, name: &str) {
    ledger.becomes_parameter(directive, id, name);
    if PARAMETERS.contains(&name) {
        ledger.carried(directive, format!("the fence device {id}"));
    } else if name == "ssl" {
        let what = "today's agents verify the device's certificate. If it is self-signed, install \
                    it on all nodes, or add `ssl_insecure=1` to the parameters in cluster.crm";
        ledger.different(directive, Risk::Service, what);
    } else {
        let what = format!(
            "copied to {id}, but the import does not know this parameter. Look it up with `crm ra \
             info`"
        );
        ledger.by_hand(directive, Risk::Service, what);
    }
}

/// Records the devices that fenced nothing.
fn record_unused(
    ledger: &mut Ledger,
    attrs: &Attributes,
    root: &Element,
    resources: &Resources<'_>,
) {
    for device in devices(root) {
        let name = device.get("name").unwrap_or("");
        let why = if resources.iter().any(|(one, _)| one.name == name) {
            "each node that uses the device has its own value".to_owned()
        } else {
            format!("no node is fenced with the device {name}")
        };
        attrs.record_rest(ledger, device, |ledger, id| ledger.no_effect(id, &why));
    }
}
