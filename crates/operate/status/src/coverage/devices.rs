//! What each fence device would do for a node.

use std::collections::BTreeSet;
use std::time::Duration;

pub use cib::fencing::sbd_flaw::DISK_AGENTS as SBD_AGENTS;
use cib::fencing::sbd_flaw::Flaw;
use cib::fencing::watchdog::{self, Sbd};
use cib::fencing::{Delays, HostCheck, Parameters};
use scheduler::Input;
use scheduler::fence_devices::{DeviceUsers, device_users, unfences};
use scheduler::ids::NodeIx;
use scheduler::model::Node;

use super::{Effect, Means, NodeCoverage, Obstacle, Risk, Users};
use crate::View;
use crate::problems::{Service, is_serving, services};
use crate::readiness::CheckResult::{Fails, Passed};

/// Agents that remove a node's key from a disk. They report success if the key is not there, so
/// they cut nothing off unless unfencing has registered it.
const RESERVATION_AGENTS: [&str; 2] = ["fence_scsi", "fence_mpath"];
const HEALTH_PREFIX: &str = "#health";
const KDUMP_AGENT: &str = "fence_kdump";
/// The agents, without `fence_`, of management controllers. They switch the host at `ip`, whichever
/// node the target is.
const CONTROLLER_AGENTS: &str = "alom amt amt_ws drac idrac ilo ilo2 ilo3 ilo3_ssh ilo4 ilo4_ssh \
                                 ilo5 ilo5_ssh ilo_mp ilo_ssh imm ipmilan ipmilanplus redfish rsa rsb";

/// A device with the parameters that some nodes use for it.
struct Device {
    id: String,
    agent: String,
    parameters: Parameters,
    /// The agent's own parameter `delay`.
    agent_delay: Duration,
    unfences: bool,
    controls_one_host: bool,
    is_disabled: bool,
    allowed_on: BTreeSet<NodeIx>,
    /// The nodes that could use it if all were healthy. Empty if all are.
    allowed_if_healthy: BTreeSet<NodeIx>,
    /// The nodes on which it has failed, and has neither run nor answered a check since.
    failed_on: BTreeSet<NodeIx>,
}

pub(super) struct Devices<'a> {
    view: &'a View,
    /// Entries with the same id are adjacent.
    all: Vec<Device>,
}

impl<'a> Devices<'a> {
    pub(super) fn of(view: &'a View, input: Input) -> Devices<'a> {
        let sched = &view.sched;
        let mut found = device_users(&view.cib, input);
        // The fencer ignores these; the watchdog is its own device.
        found.retain(|it| it.device.id != watchdog::DEVICE && it.device.agent != watchdog::AGENT);
        let has_failures = !found.is_empty() && !sched.failed_ops.is_empty();
        let services = if has_failures { services(view) } else { Vec::new() };
        let cluster_unfences = !found.is_empty() && unfences(&view.cib);
        let if_healthy = users_if_healthy(view, input);
        let read = |DeviceUsers { device, is_disabled, nodes }| {
            let service = services.iter().find(|service| device.id == service.id.as_str());
            let delay = device.params.get("delay").and_then(|text| text.trim().parse().ok());
            let name = device.agent.strip_prefix("fence_").unwrap_or_default();
            let has = |name: &&str| device.params.get(name).is_some_and(|it| !it.is_empty());
            Device {
                controls_one_host: CONTROLLER_AGENTS.split(' ').any(|known| known == name)
                    && ["ip", "ipaddr"].iter().any(has),
                parameters: Parameters::parse(device.params.iter()),
                agent_delay: Duration::from_secs(u32::into(delay.unwrap_or(0))),
                unfences: device.meta.get("provides").is_some_and(|what| what == "unfencing")
                    || cluster_unfences && RESERVATION_AGENTS.contains(&device.agent.as_str()),
                is_disabled,
                allowed_on: nodes.iter().filter_map(|name| sched.node_by_name(name)).collect(),
                allowed_if_healthy: (if_healthy.iter().filter(|it| it.device.id == device.id))
                    .flat_map(|it| &it.nodes)
                    .filter_map(|name| sched.node_by_name(name))
                    .collect(),
                failed_on: service.map(|service| failed_on(view, service)).unwrap_or_default(),
                id: device.id.into(),
                agent: device.agent.into(),
            }
        };
        Devices { view, all: found.into_iter().map(read).collect() }
    }

    pub(super) fn usable(&self) -> BTreeSet<String> {
        let usable = self.all.iter().filter(|it| !it.is_disabled && !it.allowed_on.is_empty());
        usable.map(|device| device.id.clone()).collect()
    }

    /// One entry for each device. `sbd` is the state of the target's sbd, if that is known.
    pub(super) fn means(&self, target: NodeIx, users: &Users, sbd: Option<&Sbd>) -> Vec<Means> {
        let name = &self.view.sched.nodes[target].name;
        let flaw = super::watchdog::flaw_of(self.view, target);
        let best = |variants: &[Device]| {
            let all = variants.iter().map(|device| Means {
                id: device.id.clone(),
                effect: device.effect(name, users, sbd, flaw.as_ref()).and_then(|it| {
                    self.is_reached(device, name, users).then_some(it).ok_or(Obstacle::Unreachable)
                }),
            });
            all.max_by_key(|means| (means.verdict(), means.effect.err()))
        };
        self.all.chunk_by(|a, b| a.id == b.id).filter_map(best).collect()
    }

    /// False if the checks of all nodes that would use the device have failed.
    fn is_reached(&self, device: &Device, target: &str, users: &Users) -> bool {
        users.present.iter().filter(|it| device.allowed_on.contains(it)).any(|node| {
            let answer =
                self.view.readiness.reach(&self.view.sched.nodes[*node].name, &device.id, target);
            answer.is_none_or(|it| it.verdict != Fails)
        })
    }

    /// The devices that the fencer may choose for a node, and that would report success without
    /// having fenced it.
    pub(super) fn false_successes(&self, all: &[NodeCoverage]) -> Vec<Risk> {
        let mut found = Vec::new();
        for device in &self.all {
            let is_chosen = |node: &&NodeCoverage, obstacle: Option<Obstacle>| {
                let mut means = node.attempts.iter().flat_map(|attempt| &attempt.means);
                means.any(|it| it.id == device.id && it.effect.err() == obstacle)
            };
            // The node's own problem names the device if nothing else can fence it.
            let is_hidden = |node: &NodeCoverage| {
                node.verdict().is_possible() && is_chosen(&node, Some(Obstacle::NoUnfencing))
            };
            if all.iter().any(is_hidden) {
                found.push(Risk::NoUnfencing { device: device.id.clone() });
            }
            // Other nodes may use the device with another address.
            let has_this_address = |node: &&NodeCoverage| {
                let target = self.view.sched.node_by_name(&node.node);
                let users = target.map(|target| Users::of(self.view, target));
                users.is_some_and(|users| device.effect(&node.node, &users, None, None).is_ok())
            };
            let targets =
                all.iter().filter(|node| device.controls_one_host && is_chosen(node, None));
            if targets.filter(has_this_address).count() > 1 {
                found.push(Risk::WrongHost { device: device.id.clone() });
            }
        }
        found.dedup();
        found
    }
}

/// The users if all nodes were healthy; none if they are. The fencer ignores
/// `node-health-strategy`, but not a constraint whose rule reads a permanent health attribute.
fn users_if_healthy(view: &View, input: Input) -> Vec<DeviceUsers> {
    if view.sched.nodes.iter().all(|it| bad_health(it).next().is_none()) {
        return Vec::new();
    }
    let mut cib = xml::Element::clone(&view.cib);
    let nodes = cib.child_or_new("configuration").child_or_new("nodes").children_mut();
    for pair in nodes.flat_map(|it| it.children_mut()).flat_map(|it| it.children_mut()) {
        if pair.get("name").is_some_and(|it| it.starts_with(HEALTH_PREFIX)) {
            let is_colour = matches!(pair.get("value"), Some("red" | "yellow" | "green"));
            pair.set("value", if is_colour { "green" } else { "0" });
        }
    }
    device_users(&cib.into(), input)
}

/// The names and values of the node's health attributes that are red, yellow or negative.
pub fn bad_health(node: &Node) -> impl Iterator<Item = (&str, &str)> {
    let all = node.attrs.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    all.filter(|(name, value)| {
        name.starts_with(HEALTH_PREFIX)
            && (matches!(*value, "red" | "yellow") || value.starts_with('-'))
    })
}

fn failed_on(view: &View, service: &Service) -> BTreeSet<NodeIx> {
    let sched = &view.sched;
    let has_answered_since = |failure: &&crate::facts::Failure| {
        let check =
            view.readiness.fencing.get(&failure.node).and_then(|it| it.found.get(&service.id));
        check.zip(failure.last_rc_change).is_some_and(|(check, failed_at)| {
            check.asked_at > failed_at && check.targets.values().all(|it| it.verdict == Passed)
        })
    };
    let failed = service
        .failures
        .iter()
        .filter(|it| !has_answered_since(it))
        .filter_map(|failure| sched.node_by_name(&failure.node));
    failed.filter(|at| !service.instances.iter().any(|rsc| is_serving(sched, *rsc, *at))).collect()
}

impl Device {
    fn effect(
        &self,
        target: &str,
        users: &Users,
        sbd: Option<&Sbd>,
        flaw: Option<&Flaw>,
    ) -> Result<Effect, Obstacle> {
        let require = |condition: bool, obstacle| if condition { Ok(()) } else { Err(obstacle) };
        let (check, is_listed) =
            (self.parameters.configured_host_check(), self.parameters.lists(target));
        require(check != Some(HostCheck::Static) || is_listed, Obstacle::NotListed)?;
        require(check != Some(HostCheck::Unknown), Obstacle::InvalidHostCheck)?;
        require(!self.is_disabled, Obstacle::Stopped)?;
        let is_allowed = |node: &&NodeIx| self.allowed_on.contains(node);
        let needs_health = users.all.iter().any(|node| self.allowed_if_healthy.contains(node));
        let ban = if needs_health { Obstacle::UsersUnhealthy } else { Obstacle::Banned };
        require(users.all.iter().any(|node| is_allowed(&node)), ban)?;
        let agent = self.agent.as_str();
        require(agent != KDUMP_AGENT, Obstacle::OnlyAfterCrash)?;
        require(self.unfences || !RESERVATION_AGENTS.contains(&agent), Obstacle::NoUnfencing)?;
        require(sbd != Some(&Sbd::Absent) || !SBD_AGENTS.contains(&agent), Obstacle::NoSbd)?;
        let slot = self.parameters.alias(target).unwrap_or(target);
        let is_unread = SBD_AGENTS.contains(&agent) && flaw.is_some_and(|it| it.misses_slot(slot));
        require(!is_unread, Obstacle::FlawedSbd)?;
        let mut present = users.present.iter().filter(is_allowed).peekable();
        require(present.peek().is_some(), Obstacle::UsersOffline)?;
        require(present.any(|node| !self.failed_on.contains(node)), Obstacle::Failed)?;
        let Delays { base, max } = self.parameters.delays(Some(target));
        // Of several names, only one can be the controller's host.
        let mut hosts = self.parameters.hosts().into_iter().flatten();
        let is_ambiguous = self.controls_one_host
            && (!is_listed || hosts.any(|host| !host.eq_ignore_ascii_case(target)));
        Ok(Effect::Device {
            lists_node: matches!(check, Some(HostCheck::Static | HostCheck::Always))
                && !is_ambiguous,
            delays: Delays { base: base + self.agent_delay, max: max + self.agent_delay },
            unfences: self.unfences,
        })
    }
}
