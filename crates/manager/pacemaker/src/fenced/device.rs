//! Fence devices, their parameters, and the targets that they can fence.
//!
//! Source: `spec/pacemaker-cluster.md` §15.5, `spec/agents.md` §5.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::fence::Capabilities;
use base::Time;
use cib::fencing::{HostCheck, Parameters, targets};
use xml::Element;

/// How long the agent's target list is cached.
const LIST_LIFETIME: Duration = Duration::from_secs(60);

/// Whether a device can fence a target, or which agent action decides that.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Capability {
    Yes,
    No,
    /// The agent has to be asked for its list.
    AskList,
    /// The agent has to be asked for the target's status.
    AskStatus,
}

/// A device of this node.
#[derive(Clone, Debug, PartialEq)]
pub struct Device {
    pub id: String,
    pub agent: String,
    pub params: BTreeMap<String, String>,
    /// The parsed `pcmk_*` parameters.
    pub settings: Parameters,
    /// The device must unfence a node before the node runs resources (`provides=unfencing`).
    pub provides_unfencing: bool,
    /// What the agent can do; `None` until its metadata was read.
    pub capabilities: Option<Capabilities>,
    /// A client registered it, as the executor does when the resource starts.
    pub by_api: bool,
    /// It comes from the configuration. A device is removed when neither flag is set.
    pub by_cib: bool,
    /// A `list`, `monitor` or `status` has succeeded at least once.
    pub verified: bool,
    /// Order among devices of a node; higher first.
    pub priority: i64,
    /// When the agent's `list` last ran, and the targets that it printed.
    listed: Option<(Time, BTreeSet<String>)>,
    has_failed_to_list: bool,
}

impl Device {
    pub fn new(id: &str, agent: &str, params: BTreeMap<String, String>) -> Device {
        Device {
            id: id.to_owned(),
            agent: agent.to_owned(),
            settings: Parameters::parse(&params),
            params,
            provides_unfencing: false,
            capabilities: None,
            by_api: false,
            by_cib: false,
            verified: false,
            priority: 0,
            listed: None,
            has_failed_to_list: false,
        }
    }

    /// Parses the device in a client's registration request.
    pub fn from_element(element: &Element) -> Option<Device> {
        let (id, agent) = (element.get("id")?, element.get("agent")?);
        if id.is_empty() || agent.is_empty() {
            return None;
        }
        let mut params = crate::execd::wire::params_of(element.child("attributes"));
        // Drop the meta-attributes that the executor adds, so that the device compares equal to the
        // one read from the CIB.
        params.retain(|name, _| !name.starts_with("CRM_meta_") && name != "crm_feature_set");
        let mut device = Device::new(id, agent, params);
        device.provides_unfencing = element.get("rsc_provides") == Some("unfencing");
        Some(device)
    }

    fn host_check(&self) -> HostCheck {
        let capabilities = self.capabilities.unwrap_or_default();
        match self.settings.configured_host_check() {
            None if self.has_failed_to_list => HostCheck::Status,
            _ => self.settings.host_check(capabilities.list, capabilities.status),
        }
    }

    /// Whether the device supports `action` on `target`, or on any target if `None`.
    pub fn can(&self, now: Time, target: Option<&str>, action: &str) -> Capability {
        let Some(capabilities) = self.capabilities else { return Capability::No };
        if action == "on" && !capabilities.on {
            return Capability::No;
        }
        target.map_or(Capability::Yes, |target| self.covers(now, target))
    }

    /// Whether `target` is among the device's nodes.
    pub fn covers(&self, now: Time, target: &str) -> Capability {
        match self.host_check() {
            HostCheck::Always => Capability::Yes,
            HostCheck::Unknown => Capability::No,
            HostCheck::Status => Capability::AskStatus,
            HostCheck::Static if self.settings.lists(target) => Capability::Yes,
            HostCheck::Static => Capability::No,
            HostCheck::Dynamic => match &self.listed {
                Some((at, names)) if now.since(*at) < LIST_LIFETIME => {
                    // The agent lists the mapped names.
                    let wanted = self.settings.alias(target).unwrap_or(target);
                    let known = names.iter().any(|name| name.eq_ignore_ascii_case(wanted));
                    if known { Capability::Yes } else { Capability::No }
                }
                _ => Capability::AskList,
            },
        }
    }

    /// Caches the output of `list`. If it failed (`None`) and `pcmk_host_check` is not set, the
    /// device falls back to `status`.
    pub fn set_listed(&mut self, now: Time, output: Option<&str>) {
        match output {
            Some(output) => {
                self.listed = Some((now, targets(output).into_iter().collect()));
            }
            None if self.settings.explicit_host_check().is_none() => self.has_failed_to_list = true,
            None => self.listed = Some((now, BTreeSet::new())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(params: &[(&str, &str)], capabilities: Capabilities) -> Device {
        let params = params.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        Device { capabilities: Some(capabilities), ..Device::new("d", "fence_x", params) }
    }

    #[test]
    fn host_checks_select_the_targets() {
        let all = Capabilities {
            list: true,
            status: true,
            reboot: true,
            on: true,
            ..Capabilities::default()
        };
        let none = Capabilities::default();
        let now = Time::from_millis(1000);
        for (params, capabilities, target, action, want) in [
            (&[("pcmk_host_list", "a b")][..], all, "A", "off", Capability::Yes),
            (&[("pcmk_host_list", "a b")][..], all, "c", "off", Capability::No),
            (&[("pcmk_host_map", "a:1;b:2")][..], all, "b", "reboot", Capability::Yes),
            (&[][..], all, "a", "off", Capability::AskList),
            (&[("pcmk_host_check", "status")][..], all, "a", "off", Capability::AskStatus),
            (&[("pcmk_host_check", "none")][..], none, "a", "off", Capability::Yes),
            (&[("pcmk_host_check", "nonsense")][..], all, "a", "off", Capability::No),
            (&[][..], none, "a", "off", Capability::Yes),
            (&[][..], none, "a", "on", Capability::No),
        ] {
            assert_eq!(
                device(params, capabilities).can(now, Some(target), action),
                want,
                "{params:?}"
            );
        }
        let mut listing = device(&[], all);
        listing.set_listed(now, Some("a,1\nb"));
        assert_eq!(listing.can(now, Some("b"), "off"), Capability::Yes);
        assert_eq!(listing.can(now, Some("c"), "off"), Capability::No);
        assert_eq!(listing.can(now + LIST_LIFETIME, Some("b"), "off"), Capability::AskList);
        let dynamic = [("pcmk_host_check", "dynamic-list"), ("pcmk_host_map", "b:plug;c:2")];
        let mut mapped = device(&dynamic, all);
        mapped.set_listed(now, Some("plug\nc"));
        assert_eq!(mapped.can(now, Some("b"), "off"), Capability::Yes);
        assert_eq!(mapped.can(now, Some("c"), "off"), Capability::No, "it is called 2 there");
        listing.set_listed(now, None);
        assert_eq!(listing.can(now, Some("b"), "off"), Capability::AskStatus);
        let unknown = Device::new("d", "x", BTreeMap::new());
        assert_eq!(unknown.can(now, None, "off"), Capability::No);
    }
}
