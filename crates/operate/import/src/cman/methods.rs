//! Reads a node's fence methods. A method is a sequence of calls to fence agents; a fencing level
//! is a set of devices, for which the cluster chooses the calls.

use xml::Element;

use super::attributes::Attributes;
use crate::input::ImportError;
use crate::model::{Settings, pair};

/// Renamed parameters: old name, new name.
const RENAMED: &[(&str, &str)] = &[
    ("ipaddr", "ip"),
    ("hostname", "ip"),
    ("udpport", "ipport"),
    ("login", "username"),
    ("passwd", "password"),
    ("passwd_script", "password_script"),
    ("secure", "ssh"),
    ("cmd_prompt", "command_prompt"),
    ("ribcl", "ribcl_version"),
];

/// Attributes that name the target. If there are several, the first of this list counts.
const PLUGS: &[&str] = &[
    "uuid",
    "port",
    "plug",
    "domain",
    "module_name",
    "modulename",
    "partition",
    "blade",
    "nodename",
];

/// Attributes that name the action. The first of this list counts.
const ACTIONS: &[&str] = &["action", "option"];

/// Parameters that are switched on by an empty value.
const FLAGS: &[&str] =
    &["lanplus", "ssh", "ssl", "verbose", "inet4_only", "inet6_only", "missing_as_off", "aptpl"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// Also the agent's default action.
    Reboot,
    Off,
    On,
    /// An action that fences nothing, such as `status`.
    Other,
}

/// What an attribute of a `<fencedevice>` or `<device>` means.
pub(super) enum Meaning<'a> {
    /// The name of the device or of its agent.
    Name,
    Action,
    Plug,
    /// A parameter with its current name, and its value.
    Parameter(&'a str, &'a str),
    Empty,
}

pub(super) fn meaning<'a>(agent: &str, name: &'a str, value: &'a str) -> Meaning<'a> {
    let current = RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new);
    match (agent, name) {
        (_, "name" | "agent") => Meaning::Name,
        _ if value.is_empty() && FLAGS.contains(&current) => Meaning::Parameter(current, "1"),
        _ if value.is_empty() => Meaning::Empty,
        _ if ACTIONS.contains(&name) => Meaning::Action,
        // This agent has no plug.
        ("fence_kdump", "nodename") => Meaning::Parameter(name, value),
        ("fence_mpath", "key") => Meaning::Plug,
        _ if PLUGS.contains(&name) => Meaning::Plug,
        _ => Meaning::Parameter(current, value),
    }
}

/// The guest's name, if `plug` is a whole command of the host, as some files have it.
pub(super) fn guest_in_command(plug: &str) -> Option<&str> {
    ["xm destroy ", "virsh destroy "].iter().find_map(|command| plug.strip_prefix(command))
}

/// One call of a fence agent: a `<device>` with the `<fencedevice>` that it refers to.
#[derive(Clone)]
pub(super) struct Call<'a> {
    pub reference: &'a Element,
    pub device: &'a Element,
    pub name: &'a str,
    pub agent: &'a str,
    pub action: Action,
    pub params: Settings,
    pub plug: Option<&'a str>,
}

impl<'a> Call<'a> {
    /// Reads the calls of a `<method>` or `<unfence>`.
    pub(super) fn all(
        attrs: &Attributes,
        devices: &[&'a Element],
        parent: &'a Element,
    ) -> Result<Vec<Call<'a>>, ImportError> {
        parent.children_named("device").map(|one| Call::new(attrs, devices, one)).collect()
    }

    fn new(
        attrs: &Attributes,
        devices: &[&'a Element],
        reference: &'a Element,
    ) -> Result<Call<'a>, ImportError> {
        let name = reference.get("name").unwrap_or("");
        let Some(device) = devices.iter().copied().find(|one| one.get("name") == Some(name)) else {
            let why = format!(
                "there is no fencedevice named `{name}`; correct the name, or define it in \
                 <fencedevices>"
            );
            return Err(attrs.error_at(reference, why));
        };
        let agent = device.get("agent").unwrap_or("");
        // cman searched `PATH`, so the agent may have a folder.
        let agent = agent.rsplit('/').next().unwrap_or(agent);
        if agent.is_empty() {
            let why = format!("the fencedevice `{name}` names no agent; add the attribute `agent`");
            return Err(attrs.error_at(device, why));
        }
        let mut params = Settings::new();
        for (name, value) in device.attrs().chain(reference.attrs()) {
            if let Meaning::Parameter(name, value) = meaning(agent, name, value) {
                params.retain(|(known, _)| known != name);
                params.push(pair(name, value));
            }
        }
        let get = |part: &'a Element, name: &str| part.get(name).filter(|value| !value.is_empty());
        let plug = ["key"].iter().chain(PLUGS).find_map(|name| {
            let value = get(reference, name).or(get(device, name))?;
            matches!(meaning(agent, name, value), Meaning::Plug).then_some(value)
        });
        let plug = plug.map(|plug| guest_in_command(plug).unwrap_or(plug));
        let word = [reference, device]
            .into_iter()
            .find_map(|part| ACTIONS.iter().find_map(|name| get(part, name)));
        let action = match word.map(str::to_ascii_lowercase).as_deref() {
            None | Some("reboot") => Action::Reboot,
            Some("off" | "disable") => Action::Off,
            Some("on" | "enable") => Action::On,
            Some(_) => Action::Other,
        };
        Ok(Call { reference, device, name, agent, action, params, plug })
    }

    pub(super) fn fences(&self) -> bool {
        matches!(self.action, Action::Reboot | Action::Off)
    }

    /// Whether both calls switch the same outlet, port or machine.
    pub(super) fn has_same_target(&self, other: &Call<'_>) -> bool {
        let get = |call: &Call<'_>, name: &str| {
            call.params.iter().find(|(known, _)| known == name).map(|(_, value)| value.clone())
        };
        (self.agent, self.plug) == (other.agent, other.plug)
            && ["ip", "switch"].iter().all(|name| get(self, name) == get(other, name))
    }
}

/// A device as one method of one node uses it.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct DeviceUse<'a> {
    pub node: &'a str,
    pub name: &'a str,
    pub agent: &'a str,
    pub params: Settings,
    pub plugs: Vec<&'a str>,
    /// The method does not switch the target on again.
    pub stays_off: bool,
}

/// The devices of a method, each with the indexes of its calls. Calls share a device if they differ
/// only in the plug, as with two power supplies, and in the delay, which only one of them needs.
pub(super) fn uses<'a>(node: &'a str, calls: &[Call<'a>]) -> Vec<(DeviceUse<'a>, Vec<usize>)> {
    let without_delay = |params: &Settings| {
        let mut rest: Settings =
            params.iter().filter(|(name, _)| name != "delay").cloned().collect();
        rest.sort();
        rest
    };
    let mut found: Vec<(DeviceUse<'a>, Vec<usize>)> = Vec::new();
    for (at, call) in calls.iter().enumerate() {
        if call.action == Action::On {
            let switched_off = |(_, of): &&mut (DeviceUse<'a>, Vec<usize>)| {
                of.iter().any(|before| calls[*before].has_same_target(call))
            };
            if let Some((_, of)) = found.iter_mut().find(switched_off) {
                of.push(at);
            }
        }
        if !call.fences() {
            continue;
        }
        let returns = calls[at..].iter().any(|later| {
            matches!(later.action, Action::On | Action::Reboot) && later.has_same_target(call)
        });
        let is_same = |(known, _): &&mut (DeviceUse<'a>, Vec<usize>)| {
            (known.name, known.stays_off) == (call.name, !returns)
                && known.plugs.is_empty() == call.plug.is_none()
                && without_delay(&known.params) == without_delay(&call.params)
        };
        if let Some((known, of)) = found.iter_mut().find(is_same) {
            known.plugs.extend(call.plug.filter(|plug| !known.plugs.contains(plug)));
            if known.params.len() < call.params.len() {
                known.params.clone_from(&call.params);
            }
            of.push(at);
        } else {
            let Call { name, agent, .. } = *call;
            let (params, plugs) = (call.params.clone(), call.plug.into_iter().collect());
            let stays_off = !returns;
            found.push((DeviceUse { node, name, agent, params, plugs, stays_off }, vec![at]));
        }
    }
    found
}
