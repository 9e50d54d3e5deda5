//! Stores the devices and topology levels that come from clients and from the CIB.
//!
//! Source: `spec/pacemaker-ipc.md` §9.3, `spec/pacemaker-cluster.md` §15.4, §15.6.

use std::collections::BTreeMap;
use std::time::Duration;

use agents::Outcome;
use agents::fence::Capabilities;
use base::log::Priority;
use cib::fencing::{Level, Selector, levels_of};
use xml::Element;

use super::config::Config;
use super::core::{Core, Output, ReplyTo};
use super::device::Device;
use super::wire;
use super::wire::why;

impl Core {
    pub(super) fn on_register(&mut self, to: &ReplyTo, request: &Element) {
        let data = wire::with_attr(request, "agent").and_then(Device::from_element);
        let Some(mut device) = data else {
            let outcome = wire::invalid(2, "Device registration has no id or agent");
            return self.answer(to, request, &outcome, None);
        };
        device.by_api = true;
        let (id, agent) = (device.id.clone(), device.agent.clone());
        self.insert_device(device);
        if self.capabilities.contains_key(&agent) {
            self.device_changed("st_device_register", &id, &wire::done());
            self.answer(to, request, &wire::done(), None);
        } else {
            self.registering.push((id, to.clone(), request.clone()));
        }
    }

    /// Adds or replaces a device. A replacement inherits `by_api` and `by_cib`.
    fn insert_device(&mut self, mut device: Device) {
        device.capabilities = self.capabilities.get(&device.agent).copied();
        if self.devices.get(&device.id).is_none_or(|known| known.params != device.params) {
            for error in device.settings.errors() {
                let id = &device.id;
                let text = format!("Fence device {id} may not work as intended: {error}");
                self.log(Priority::Error, text);
            }
        }
        if let Some(known) = self.devices.get(&device.id) {
            if !device.by_cib {
                // Client registrations carry no priority.
                device.priority = known.priority;
            }
            device.by_api |= known.by_api;
            device.by_cib |= known.by_cib;
            device.verified |= known.verified && known.params == device.params;
        }
        if device.capabilities.is_none() {
            let agent = device.agent.clone();
            self.read_metadata(&agent);
        }
        self.devices.insert(device.id.clone(), device);
    }

    /// Withdraws the client's registration (`by_api`) or the CIB's. The device is removed when
    /// neither remains.
    pub(super) fn remove_device(&mut self, id: &str, by_api: bool) -> Outcome {
        let Some(device) = self.devices.get_mut(id) else { return wire::done() };
        if by_api {
            device.by_api = false;
        } else {
            device.by_cib = false;
        }
        if !device.by_api && !device.by_cib {
            self.devices.remove(id);
        }
        wire::done()
    }

    /// Notifies subscribers that a device was registered or removed.
    pub(super) fn device_changed(&mut self, kind: &str, id: &str, outcome: &Outcome) {
        let data = Element::new(kind)
            .with("st_device_id", id)
            .with("st_active", self.devices.len().to_string());
        self.notify(kind, outcome, Some(data));
    }

    pub(super) fn read_metadata(&mut self, agent: &str) {
        if self.reading_metadata.insert(agent.to_owned()) {
            self.outputs.push_back(Output::ReadMetadata { agent: agent.to_owned() });
        }
    }

    pub(super) fn on_metadata(
        &mut self,
        now: base::Now,
        agent: &str,
        capabilities: Result<Capabilities, Outcome>,
    ) {
        self.reading_metadata.remove(agent);
        match capabilities {
            Ok(capabilities) => {
                self.metadata_errors.remove(agent);
                self.metadata_retries.remove(agent);
                self.capabilities.insert(agent.to_owned(), capabilities);
                for device in self.devices.values_mut().filter(|device| device.agent == agent) {
                    device.capabilities = Some(capabilities);
                }
            }
            Err(error) => {
                // Retry with back-off.
                let wait = self
                    .metadata_retries
                    .get(agent)
                    .map_or(Duration::from_secs(10), |(_, last)| *last);
                let next = (wait * 2).min(Duration::from_secs(160));
                self.metadata_retries.insert(agent.to_owned(), (now.mono + wait, next));
                self.log(
                    Priority::Warning,
                    format!(
                        "Could not get metadata of fence agent {agent}; retrying in {} s. Check \
                         that the agent is installed and works: `stonith_admin --metadata --agent \
                         {agent}` | {}",
                        wait.as_secs(),
                        why(&error)
                    ),
                );
                self.metadata_errors.insert(agent.to_owned(), error);
            }
        }
        let (ready, waiting) = std::mem::take(&mut self.registering)
            .into_iter()
            .partition(|(id, ..)| self.devices.get(id).is_none_or(|device| device.agent == agent));
        self.registering = waiting;
        let ready: Vec<(String, ReplyTo, Element)> = ready;
        for (id, to, request) in ready {
            // Registration succeeds without metadata, but the device is not usable yet.
            self.device_changed("st_device_register", &id, &wire::done());
            self.answer(&to, &request, &wire::done(), None);
        }
        self.resume_searches(now);
    }

    pub(super) fn on_config(&mut self, config: Config) {
        self.topology = config.topology;
        self.names.configure(config.names);
        let gone: Vec<String> = self
            .devices
            .values()
            .filter(|device| device.by_cib && !config.devices.contains_key(&device.id))
            .map(|device| device.id.clone())
            .collect();
        for id in gone {
            self.remove_device(&id, false);
            self.log(Priority::Info, format!("Removed '{id}' from device list"));
        }
        for (id, device) in config.devices {
            let same = self.devices.get(&id).is_some_and(|known| {
                known.by_cib
                    && known.agent == device.agent
                    && known.params == device.params
                    && known.priority == device.priority
                    && known.provides_unfencing == device.provides_unfencing
            });
            if !same {
                self.log(Priority::Info, format!("Added '{id}' to device list"));
                self.insert_device(device);
            }
        }
    }

    // --- levels -----------------------------------------------------------------------------

    /// Adds or removes a client's topology level. Removing index 0 removes all levels that clients
    /// registered for the target.
    pub(super) fn change_levels(&mut self, request: &Element, add: bool) -> Outcome {
        let Some(element) = wire::with_attr(request, "index") else {
            return wire::invalid(2, "Fencing level has no index");
        };
        let index = element.get("index").and_then(|text| text.trim().parse::<i64>().ok());
        let Some(selector) = Selector::from_element(element) else {
            return wire::invalid(2, "Fencing level has no target");
        };
        let valid = match index {
            Some(index) if add => (1..=9).contains(&index),
            Some(index) => (0..=9).contains(&index),
            None => false,
        };
        if !valid {
            return wire::invalid(2, "Fencing level index must be 1 to 9");
        }
        let index = index.and_then(|index| u32::try_from(index).ok()).unwrap_or(0);
        if add {
            let Some(level) = Level::from_element(element) else {
                return wire::invalid(2, "Fencing level needs a target and an index from 1 to 9");
            };
            self.api_levels.push(level);
        } else {
            self.api_levels
                .retain(|level| level.selector != selector || (index != 0 && level.index != index));
        }
        let kind = if add { "st_level_add" } else { "st_level_remove" };
        let data = Element::new(kind)
            .with("st_device_id", format!("{}[{index}]", selector.describe()))
            .with("st_active", self.api_levels.len().to_string());
        self.notify(kind, &wire::done(), Some(data));
        wire::done()
    }

    /// The levels for a target, by index; empty without topology.
    pub(super) fn levels_of(&self, target: &str) -> BTreeMap<u32, Vec<String>> {
        let all = self.topology.levels.iter().chain(&self.api_levels);
        levels_of(all, target, &self.topology.node_attributes)
    }

    /// A pseudo-random number below `limit` (xorshift64); 0 if `limit` is 0.
    pub(super) fn random_below(&mut self, limit: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        if limit == 0 { 0 } else { self.random % limit }
    }
}

#[cfg(test)]
mod tests {
    use super::super::core::Input;
    use super::*;
    use base::{Now, Time};

    const NOW: Now = Now { mono: Time::from_millis(1000), unix_seconds: 1000 };

    /// The device as read from the CIB.
    fn configured(priority: i64, params: &[(&str, &str)]) -> Config {
        let params = params.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        let mut device = Device::new("d", "fence_x", params);
        (device.by_cib, device.priority) = (true, priority);
        Config { devices: [("d".to_owned(), device)].into(), ..Config::default() }
    }

    /// The registration that the executor sends when the device's resource starts.
    const STARTED: &str = "<stonith_command st_op='st_device_register' st_callid='2'><st_calldata>
        <st_device_id id='d' agent='fence_x'><attributes ip='1' CRM_meta_timeout='20000' crm_feature_set='3.16.1'/></st_device_id>
        </st_calldata></stonith_command>";

    fn take_log_lines(core: &mut Core) -> Vec<String> {
        std::iter::from_fn(|| core.poll_output())
            .filter_map(|output| match output {
                Output::Log(_, text) => Some(text),
                _ => None,
            })
            .collect()
    }

    #[test]
    fn cib_and_client_registrations_share_a_device() {
        let mut core = Core::new("n1", 1);
        core.handle_input(NOW, Input::Configured(configured(7, &[("ip", "1")])));
        assert_eq!(take_log_lines(&mut core), ["Added 'd' to device list"]);
        let to = ReplyTo::Peer("n1".into());
        core.on_register(&to, &xml::parse(STARTED).unwrap());
        let device = &core.devices["d"];
        assert_eq!((device.priority, device.by_api, device.by_cib), (7, true, true));
        take_log_lines(&mut core);
        core.handle_input(NOW, Input::Configured(configured(7, &[("ip", "1")])));
        assert_eq!(take_log_lines(&mut core), [""; 0], "nothing has changed");
        core.handle_input(NOW, Input::Configured(configured(8, &[("ip", "1")])));
        assert_eq!(core.devices["d"].priority, 8);
        // A disabled device stays registered until its resource stops.
        core.handle_input(NOW, Input::Configured(Config::default()));
        assert!(core.devices.contains_key("d"));
        core.remove_device("d", true);
        assert!(core.devices.is_empty());
    }
}
