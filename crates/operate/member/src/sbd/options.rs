//! The cluster options and fence devices that belong to sbd. No I/O.

use cib::fencing::watchdog::{AGENT as WATCHDOG_AGENT, DEVICE as WATCHDOG};
use cib::settings::{FENCING_ENABLED, FENCING_TIMEOUT, FENCING_WATCHDOG_TIMEOUT, Values};
use corosync_conf::timeouts::{RACE_DELAY_S, fencing_s};
use status::coverage::SBD_AGENTS;
use xml::Element;

pub const AGENT: &str = SBD_AGENTS[0];
/// An option's names. The first is the one that all releases of Pacemaker read.
type Names = [&'static str; 2];
const ENABLED: Names = ["stonith-enabled", "fencing-enabled"];
const TIMEOUT: Names = ["stonith-timeout", "fencing-timeout"];
const WAIT: Names = ["stonith-watchdog-timeout", "fencing-watchdog-timeout"];
/// The cluster options that sbd depends on.
pub const OPTIONS: [Names; 3] = [ENABLED, TIMEOUT, WAIT];

fn primitives(cib: &Element) -> impl Iterator<Item = &Element> {
    let all = cib.at(&["configuration", "resources"]).into_iter().flat_map(Element::descendants);
    all.filter(|it| it.name() == "primitive")
}

fn is_disk_device(element: &Element) -> bool {
    element.name() == "primitive" && element.get("type").is_some_and(|it| SBD_AGENTS.contains(&it))
}

/// The fence devices that write to sbd's disks.
pub fn devices(cib: &Element) -> impl Iterator<Item = &Element> {
    primitives(cib).filter(|it| is_disk_device(it))
}

/// `stonith-watchdog-timeout` in seconds, unless it is off. A negative value counts as 0.
pub(super) fn watchdog_wait_s(cib: &Element) -> Option<u32> {
    let ms = Values::without_rules(cib).get(&FENCING_WATCHDOG_TIMEOUT).0;
    (ms != 0).then(|| u32::try_from(ms.max(0).unsigned_abs().div_ceil(1000)).unwrap_or(u32::MAX))
}

pub(super) fn has_remote_nodes(cib: &Element) -> bool {
    primitives(cib)
        .any(|it| (it.get("provider"), it.get("type")) == (Some("pacemaker"), Some("remote")))
}

/// Sets a pair wherever `parent` has it, or else in the set `id`. `None` removes it.
fn set_pair(parent: &mut Element, tag: &str, id: &str, names: &[&str], value: Option<&str>) {
    let is_named = |pair: &Element| pair.get("name").is_some_and(|name| names.contains(&name));
    let mut is_set = false;
    for set in parent.children_mut().filter(|it| it.name() == tag) {
        let Some(value) = value else {
            set.retain_children(|pair| !is_named(pair));
            continue;
        };
        is_set |= set.child("rule").is_none() && set.children().any(is_named);
        set.children_mut().filter(|it| is_named(it)).for_each(|pair| pair.set("value", value));
    }
    if let (Some(value), Some(name), false) = (value, names.first(), is_set) {
        if parent.child_with_id(tag, id).is_none() {
            parent.push(Element::new(tag).with("id", id));
        }
        let pair = Element::new("nvpair").with("id", format!("{id}-{name}")).with("name", name);
        if let Some(set) = parent.child_with_id_mut(tag, id) {
            set.push(pair.with("value", value));
        }
    }
}

pub fn set_option(cib: &mut Element, names: Names, value: Option<&str>) {
    let options = cib.child_or_new("configuration").child_or_new("crm_config");
    set_pair(options, "cluster_property_set", "cib-bootstrap-options", &names, value);
}

fn set_parameter(device: &mut Element, name: &str, value: &str) {
    let id = format!("{}-instance_attributes", device.id().unwrap_or_default());
    set_pair(device, "instance_attributes", &id, &[name], Some(value));
}

fn resources(cib: &mut Element) -> &mut Element {
    cib.child_or_new("configuration").child_or_new("resources")
}

fn new_device(id: &str, agent: &str) -> Element {
    Element::new("primitive").with("id", id).with("class", "stonith").with("type", agent)
}

/// Makes the configured fencing use these disks and wait `wait_s`. `stonith-timeout` is lowered
/// only if it was derived from `previous_s`.
pub(super) fn adjust(cib: &mut Element, disks: &[String], wait_s: u32, previous_s: u32) {
    if watchdog_wait_s(cib).is_some_and(|it| it != wait_s) {
        set_option(cib, WAIT, Some(&wait_s.to_string()));
    }
    let current = Values::without_rules(cib).get(&FENCING_TIMEOUT).as_secs();
    let needed = u64::from(fencing_s(wait_s));
    if current < needed || (current > needed && current == u64::from(fencing_s(previous_s))) {
        set_option(cib, TIMEOUT, Some(&needed.to_string()));
    }
    resources(cib).for_each_mut(&mut |device| {
        if disks.is_empty() || !is_disk_device(device) {
            return;
        }
        for (name, limit_s) in pacemaker_client::sbd::fencing_limits(device) {
            if u64::from(limit_s) < needed {
                set_parameter(device, &name, &needed.to_string());
            }
        }
        if device.get("type") == Some(AGENT) {
            set_parameter(device, "devices", &disks.join(","));
            // Outside the fencer, the agent would give up after 30 s.
            set_parameter(device, "power_timeout", &needed.to_string());
        } else if device.descendants().any(|it| it.get("name") == Some("sbd_device")) {
            set_parameter(device, "sbd_device", &disks.join(";"));
        }
    });
}

/// Adds the device for sbd's disks, unless there is one. Fencing `survivor` is delayed.
pub(super) fn add_disk_device(cib: &mut Element, id: &str, survivor: Option<&str>) {
    if devices(cib).next().is_none() {
        // Without a host list, the agent finds nodes that join later by their slots.
        let mut device = new_device(id, AGENT);
        if let Some(node) = survivor {
            set_parameter(&mut device, "pcmk_delay_base", &format!("{node}:{RACE_DELAY_S}s"));
        }
        resources(cib).push(device);
    }
}

/// Turns watchdog-only fencing on for `nodes`. Remote nodes would exit without their own sbd, so a
/// host list leaves them out.
pub(super) fn add_watchdog(cib: &mut Element, nodes: &[&str], wait_s: u32) {
    let is_new = watchdog_wait_s(cib).is_none();
    if is_new && has_remote_nodes(cib) && resources(cib).find_id(WATCHDOG).is_none() {
        let mut device = new_device(WATCHDOG, WATCHDOG_AGENT);
        set_parameter(&mut device, "pcmk_host_list", &nodes.join(" "));
        resources(cib).push(device);
    }
    resources(cib).for_each_mut(&mut |device| {
        let list = device.descendants().find(|it| it.get("name") == Some("pcmk_host_list"));
        if let Some(list) = list.and_then(|it| it.get("value"))
            && device.get("type") == Some(WATCHDOG_AGENT)
        {
            let mut all = Vec::from_iter(list.split([' ', ',', ';']).filter(|it| !it.is_empty()));
            let missing = Vec::from_iter(nodes.iter().filter(|it| !all.contains(it)).copied());
            all.extend(missing);
            let all = all.join(" ");
            set_parameter(device, "pcmk_host_list", &all);
        }
    });
    if is_new {
        set_option(cib, WAIT, Some(&wait_s.to_string()));
    }
}

pub(super) fn enable_fencing(cib: &mut Element) {
    if !Values::without_rules(cib).get(&FENCING_ENABLED) {
        set_option(cib, ENABLED, Some("true"));
    }
}

/// Removes all that relies on sbd. Returns whether fencing is now off, because no device is left.
pub(super) fn remove(cib: &mut Element) -> Result<bool, String> {
    let is_sbds = |it: &Element| is_disk_device(it) || it.get("type") == Some(WATCHDOG_AGENT);
    let ids = Vec::from_iter(primitives(cib).filter(|it| is_sbds(it)).filter_map(Element::id));
    let ids = Vec::from_iter(ids.into_iter().map(str::to_owned));
    resources(cib).retain_children(|it| !is_sbds(it));
    let names_one = |element: &&Element| {
        let keys = ["id", "rsc", "with-rsc", "first", "then", "devices"];
        let mut names = keys.iter().filter_map(|key| element.get(key)).flat_map(|it| it.split(','));
        names.any(|name| ids.iter().any(|id| id == name))
    };
    let all = cib.child("configuration").into_iter().flat_map(Element::descendants);
    if let Some(user) = all.into_iter().find(names_one) {
        return Err(format!(
            "sbd's fence device is part of a group, clone, constraint, tag or level ({}). Remove \
             that with `crm configure edit` first",
            user.id().unwrap_or_default()
        ));
    }
    let had_sbd = !ids.is_empty() || watchdog_wait_s(cib).is_some();
    set_option(cib, WAIT, None);
    let is_off = had_sbd && !primitives(cib).any(|it| it.get("class") == Some("stonith"));
    if is_off {
        set_option(cib, ENABLED, Some("false"));
    }
    Ok(is_off)
}
