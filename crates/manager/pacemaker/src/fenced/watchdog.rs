//! Watchdog fencing. A lost node that runs sbd counts as fenced after `stonith-watchdog-timeout`,
//! because its watchdog has reset it by then.
//!
//! Each participating node has a device `watchdog` that targets only that node. It resets the host
//! instead of running an agent.
//!
//! Source: `spec/remote-and-fencing.md` §10.6, `spec/pacemaker-cluster.md` §19.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agents::Outcome;
use agents::exit_status::ExecStatus;
use agents::fence::Capabilities;
use base::Now;
use base::log::Priority;
use cib::document::primitives;
use cib::fencing::Parameters;
use cib::fencing::left_active::LeftActive;
use cib::fencing::sbd_flaw::{DISK_AGENTS, Flaw};
use cib::fencing::stop_warning::StopWarning;
use cib::fencing::watchdog::Sbd;
pub use cib::fencing::watchdog::{AGENT, DEVICE};
use cib::settings::{FENCING_WATCHDOG_TIMEOUT, Timeout, Values};
use xml::Element;

use super::core::{Core, Output, ReplyTo};
use super::device::Device;
use super::operation::{Operation, State};
use super::plan::StepState;
use super::wire;
use crate::watchdog::{SbdTimeout, Unreliable, effective_timeout_ms};

/// What the fencer's own device can do.
const ABILITIES: Capabilities = Capabilities {
    list: true,
    status: false,
    reboot: true,
    on: true,
    plug: true,
    port: false,
    nodeid: false,
    automatic: false,
    on_target: false,
};

/// The watchdog settings in the CIB, not yet validated against sbd.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Settings {
    /// `stonith-watchdog-timeout` as configured, in ms. A negative value means twice sbd's timeout.
    pub timeout_ms: i64,
    /// The nodes that take part; `None`: all.
    pub nodes: Option<BTreeSet<String>>,
    /// Error messages about misconfigured devices.
    pub ignored: Vec<String>,
}

impl Settings {
    /// `cib` is the whole CIB or its `configuration` element, and `options` its cluster options.
    pub fn read(cib: &Element, options: &Values<'_>) -> Settings {
        let Timeout(timeout_ms) = options.get(&FENCING_WATCHDOG_TIMEOUT);
        let mut settings = Settings { timeout_ms, ..Settings::default() };
        let configuration = cib.child("configuration").unwrap_or(cib);
        let Some(resources) = configuration.child("resources") else { return settings };
        // Built lazily, since few resources use templates.
        let mut templates: Option<BTreeMap<&str, &Element>> = None;
        for resource in primitives(resources) {
            let template = resource.get("template").and_then(|id| {
                let templates = templates.get_or_insert_with(|| {
                    let all = resources.children_named("template");
                    all.filter_map(|template| Some((template.id()?, template))).collect()
                });
                templates.get(id).copied()
            });
            let get = |name| resource.get(name).or_else(|| template?.get(name));
            let id = resource.id().unwrap_or_default();
            if get("class") != Some("stonith") {
                continue;
            }
            match (id == DEVICE, get("type") == Some(AGENT)) {
                (true, true) => {
                    let nodes = hosts(resource).or_else(|| hosts(template?));
                    settings.nodes = nodes.filter(|nodes| !nodes.is_empty());
                }
                (true, false) => settings.ignored.push(format!(
                    "Ignoring the fence device '{DEVICE}': a device of this name must use the agent {AGENT}"
                )),
                (false, true) => settings.ignored.push(format!(
                    "Ignoring the fence device '{id}': a device with the agent {AGENT} must be named '{DEVICE}'"
                )),
                (false, false) => {}
            }
        }
        settings
    }

    /// The settings in effect on the node `own`, whose sbd has the timeout `sbd`. After an error the
    /// fencer must exit, because its peers would rely on a reset that never happens.
    pub fn validate(self, own: &str, sbd: &SbdTimeout, runs: bool) -> Result<Watchdog, Unreliable> {
        let ms = match effective_timeout_ms(self.timeout_ms, sbd, runs) {
            Ok(ms) => ms,
            // A negative timeout applies even if it gives this node no time to wait.
            Err(error) if Watchdog::new(Duration::MAX, self.nodes.clone()).guards(own) => {
                return Err(error);
            }
            Err(_) => sbd.wait_ms(self.timeout_ms),
        };
        Ok(Watchdog::new(Duration::from_millis(u64::try_from(ms).unwrap_or(0)), self.nodes))
    }
}

/// The nodes in a resource's `pcmk_host_list` and `pcmk_host_map`; `None` if it has neither.
fn hosts(resource: &Element) -> Option<BTreeSet<String>> {
    let pairs = resource.children_named("instance_attributes").flat_map(Element::children);
    let pairs: Vec<_> = pairs.filter_map(|it| Some((it.get("name")?, it.get("value")?))).collect();
    // In reverse, because the first set that has a parameter wins.
    let parameters = Parameters::parse(pairs.into_iter().rev());
    parameters.hosts().map(|hosts| hosts.map(str::to_owned).collect())
}

/// The effective watchdog settings.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Watchdog {
    /// After this time a lost node has been reset. Zero disables watchdog fencing.
    timeout: Duration,
    /// The nodes that take part; `None`: all.
    nodes: Option<BTreeSet<String>>,
}

impl Watchdog {
    /// `timeout` must have been validated against sbd's.
    pub const fn new(timeout: Duration, nodes: Option<BTreeSet<String>>) -> Watchdog {
        Watchdog { timeout, nodes }
    }

    /// How long the fencers wait for a node's watchdog, if they rely on it.
    pub fn wait_for(&self, node: &str) -> Option<Duration> {
        self.guards(node).then_some(self.timeout)
    }

    /// Whether a node is reset by its watchdog when it is lost.
    pub fn guards(&self, node: &str) -> bool {
        !self.timeout.is_zero()
            && self
                .nodes
                .as_ref()
                .is_none_or(|nodes| nodes.iter().any(|known| known.eq_ignore_ascii_case(node)))
    }
}

fn refusal(node: &str, flaw: &Flaw) -> Outcome {
    let power = match flaw {
        Flaw::LeftActive | Flaw::MaybeLeftActive => "Start the cluster there. Otherwise power",
        _ => "Power",
    };
    wire::no_device(format!(
        "sbd on {node} {flaw}. {power} the node off, and run `stonith_admin --confirm {node}`"
    ))
}

/// sbd resets no node that has quorum, so a wait proves nothing about a member.
pub(super) fn not_reset(node: &str) -> Outcome {
    let reason = format!("{node} is a member of the cluster, so its watchdog does not reset it");
    Outcome::new(1, ExecStatus::Error).with_reason(reason)
}

/// Nor does the wait of a partition without quorum.
pub(super) fn may_have_quorum(node: &str) -> Outcome {
    let reason = format!(
        "This partition has no quorum, so {node} may have it, and its watchdog would not reset it"
    );
    Outcome::new(1, ExecStatus::Error).with_reason(reason)
}

/// The failure of a request on sbd's disks that the target would not see. The agent reports success
/// if the slot exists.
pub(super) fn unread_slot(device: &Device, target: &str, flaw: &Flaw) -> Option<Outcome> {
    let slot = device.settings.alias(target).unwrap_or(target);
    (DISK_AGENTS.contains(&device.agent.as_str()) && flaw.misses_slot(slot))
        .then(|| refusal(target, flaw))
}

impl Core {
    /// Applies new settings, adding or removing this node's built-in device.
    pub(super) fn on_watchdog(&mut self, watchdog: Watchdog) {
        self.watchdog = watchdog;
        if !self.watchdog.guards(&self.own) {
            if self.devices.remove(DEVICE).is_some() {
                self.log(Priority::Notice, "Watchdog fencing is disabled for this node");
            }
        } else if !self.devices.contains_key(DEVICE) {
            let params = [("pcmk_host_list".to_owned(), self.own.clone())].into();
            let mut device = Device::new(DEVICE, AGENT, params);
            device.capabilities = Some(ABILITIES);
            device.by_cib = true;
            self.devices.insert(DEVICE.to_owned(), device);
            self.log(Priority::Notice, "Watchdog fencing is enabled for this node");
        }
    }

    /// Handles `list` and `monitor` for the device `watchdog`. Returns false if it does not apply.
    pub(super) fn ask_watchdog(&mut self, to: &ReplyTo, request: &Element, action: &str) -> bool {
        if self.watchdog.timeout.is_zero() || !matches!(action, "list" | "monitor") {
            return false;
        }
        let mut reply = wire::reply("construct_async_reply", request, &wire::done(), None);
        if let Some(nodes) = self.watchdog.nodes.as_ref().filter(|_| action == "list") {
            let list: Vec<&str> = nodes.iter().map(String::as_str).collect();
            reply.set("st_output", list.join("\n"));
        }
        self.deliver(to, reply);
        true
    }

    /// Executes an action of the built-in device.
    pub(super) fn use_watchdog(&mut self, action: &str) -> Outcome {
        if matches!(action, "off" | "reboot") {
            self.outputs.push_back(Output::Panic(
                "this node is the target of watchdog fencing and must reset itself",
            ));
            return Outcome::new(0, ExecStatus::Pending);
        }
        wire::done()
    }

    /// Sets the state of sbd that this fencer announces.
    #[must_use]
    pub fn with_sbd(mut self, sbd: Sbd) -> Core {
        self.incarnations.set_own_sbd(sbd);
        self
    }

    /// Sets what the last fencer on this node has stored.
    #[must_use]
    pub fn with_left_active(mut self, stored: LeftActive) -> Core {
        self.incarnations.left_active = stored;
        self
    }

    pub(super) fn store_left_active(&mut self) {
        self.outputs.extend(self.incarnations.left_active.take_text().map(Output::StoreLeftActive));
    }

    /// A fencer that has just started, or has no quorum, may have missed the stop of any absent node.
    pub(super) fn review_doubts(&mut self, has_started: bool) {
        self.peers.keys().for_each(|peer| self.incarnations.left_active.end_doubt(peer));
        let is_absent = |node: &&String| !self.peers.keys().any(|it| it.eq_ignore_ascii_case(node));
        let nodes = self.in_maintenance.iter().flatten().filter(is_absent);
        self.doubt(nodes.filter(|_| has_started || self.lacks_quorum).cloned().collect());
    }

    /// A peer's warning needs no record, because this fencer will hear of its stop.
    pub(super) fn on_stop_warning(&mut self, StopWarning { node, may_leave_active }: StopWarning) {
        let is_peer = self.peers.keys().any(|it| it.eq_ignore_ascii_case(&node));
        if may_leave_active && !is_peer && self.incarnations.left_active.flaw_of(&node).is_none() {
            self.doubt(vec![node]);
        }
    }

    /// Notes that these nodes may stop next to active resources, and this fencer would not hear of it.
    pub(super) fn doubt(&mut self, mut nodes: Vec<String>) {
        nodes.retain(|node| {
            self.incarnations.runs_sbd()
                && !node.eq_ignore_ascii_case(&self.own)
                && self.incarnations.left_active.doubt(node)
        });
        self.store_left_active();
        if !nodes.is_empty() {
            self.send(None, self.hello());
        }
    }

    /// Announces whether the other fencers can rely on this node's sbd.
    pub(super) fn on_sbd_checked(&mut self, flaw: Option<Flaw>) {
        let flaw = flaw.filter(Flaw::is_certain);
        if flaw == self.incarnations.own_flaw {
            return;
        }
        match &flaw {
            Some(flaw) => {
                let advice = flaw.advice(&self.own);
                self.log(
                    Priority::Warning,
                    format!("The watchdog does not count as fencing: sbd {flaw}. {advice}"),
                );
            }
            None => self.log(Priority::Notice, "sbd has no known flaw any more"),
        }
        self.incarnations.own_flaw = flaw;
        self.send(None, self.hello());
    }

    /// Announces that this node's token timeout has outgrown its watchdog timeout, or fits it again.
    pub(super) fn on_extra_wait(&mut self, seconds: u32) {
        match seconds {
            0 => self.log(Priority::Notice, "sbd's watchdog timeout fits the token timeout again"),
            _ => self.log(
                Priority::Warning,
                format!(
                    "sbd's watchdog timeout is too short for the token timeout, so the other nodes \
                     wait {seconds}s longer before this node counts as reset. To correct it, run \
                     `quorate doctor --apply --token MS` with the token timeout"
                ),
            ),
        }
        self.incarnations.own_extra_wait_s = seconds;
        self.send(None, self.hello());
    }

    /// The delay of a request on sbd's disks. A target that has also lost them resets itself when it
    /// loses quorum, and the agent only waits for `msgwait`.
    pub(super) fn disk_delay(&self, device: &Device, target: Option<&str>) -> Duration {
        let target = target.filter(|_| DISK_AGENTS.contains(&device.agent.as_str()));
        Duration::from_secs(target.map_or(0, |it| self.incarnations.extra_wait_s(it)).into())
    }

    /// The failure of watchdog fencing, if the target's sbd has a flaw.
    pub(super) fn watchdog_refusal(&self, target: &str) -> Option<Outcome> {
        let flaw = self.incarnations.flaw_of(target).filter(|_| self.watchdog.guards(target))?;
        Some(refusal(target, flaw))
    }

    /// Whether a watchdog reset of the target would satisfy the operation. A node whose sbd cannot
    /// meet the timeout exits with its resources running, so it must not count as fenced.
    pub(super) fn watchdog_resets(&self, id: &str) -> bool {
        let wait_ms = i64::try_from(self.watchdog.timeout.as_millis()).unwrap_or(i64::MAX);
        self.operations.get(id).is_some_and(|op| {
            let sbd = self.incarnations.sbd_of(&op.target);
            op.action != "on"
                && self.watchdog.guards(&op.target)
                && self.incarnations.flaw_of(&op.target).is_none()
                && sbd.is_none_or(|sbd| sbd.effective_timeout_ms(wait_ms).is_ok())
        })
    }

    /// Waits for the watchdog timeout. `peer` is set if the target was asked to self-fence.
    pub(super) fn await_watchdog(&mut self, now: Now, id: &str, peer: Option<&str>) {
        let own = self.own.clone();
        let Some(op) = self.operations.get_mut(id) else { return };
        let extra = Duration::from_secs(self.incarnations.extra_wait_s(&op.target).into());
        let timeout = self.watchdog.timeout + extra;
        let text = format!(
            "Waiting {}s for {} to self-fence ({}) for client {} | id={id}",
            timeout.as_secs(),
            op.target,
            op.action,
            op.requester.client_name
        );
        let incarnation = self.incarnations.of(&op.target).cloned();
        op.state = State::Exec;
        op.delegate = Some(own);
        let Some(plan) = Operation::plan(op) else { return };
        let until = now.mono + timeout;
        plan.step_state = StepState::Watchdog { peer: peer.map(str::to_owned), incarnation, until };
        // The total timeout must not expire first, since the wait ends in success.
        plan.total_until = plan.total_until.map(|total| total.max(until + Duration::from_secs(1)));
        self.log(Priority::Notice, text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(options: &str, resources: &str) -> Settings {
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='p'>{options}\
             </cluster_property_set></crm_config><resources>{resources}</resources></configuration></cib>"
        );
        let cib = xml::parse(&text).unwrap();
        Settings::read(&cib, &Values::without_rules(&cib))
    }

    #[test]
    fn options_match_the_settings_table() {
        let differences = cib::settings::Reader::Fencer.check(|options| {
            Settings::read(&Element::new("cib"), options);
        });
        assert!(differences.is_empty(), "{differences:?}");
    }

    #[test]
    fn settings_are_read() {
        for (name, value, want) in [
            ("stonith-watchdog-timeout", "10", 10_000),
            ("fencing-watchdog-timeout", "1min", 60_000),
            ("stonith-watchdog-timeout", "-1", -1000),
            ("stonith-watchdog-timeout", "soon", 0),
            ("other", "10", 0),
        ] {
            let option = format!("<nvpair id='x' name='{name}' value='{value}'/>");
            assert_eq!(read(&option, "").timeout_ms, want, "{name}={value}");
        }
        let primitive = |id: &str, agent: &str| {
            format!(
                "<primitive id='{id}' class='stonith' type='{agent}'><instance_attributes id='i'>\
                 <nvpair id='n' name='pcmk_host_list' value='a b'/></instance_attributes></primitive>"
            )
        };
        let settings = read("", &primitive("watchdog", "fence_watchdog"));
        assert_eq!(settings.nodes, Some(["a".to_owned(), "b".to_owned()].into()));
        assert!(settings.ignored.is_empty());
        for (id, agent) in [("other", "fence_watchdog"), ("watchdog", "fence_x")] {
            let settings = read("", &primitive(id, agent));
            assert_eq!((settings.nodes, settings.ignored.len()), (None, 1), "{id} {agent}");
        }
        let template = "<template id='T' class='stonith' type='fence_watchdog'><instance_attributes \
                        id='i'><nvpair id='n' name='pcmk_host_list' value='c'/></instance_attributes>\
                        </template><primitive id='watchdog' template='T'/>";
        assert_eq!(read("", template).nodes, Some(["c".to_owned()].into()));
    }

    #[test]
    fn only_a_node_that_takes_part_needs_an_sbd_that_meets_the_timeout() {
        for (own, timeout_ms, runs, wait_s) in [
            ("a", 10_000, true, Some(10)),
            ("a", -1, true, Some(10)),
            ("a", 0, false, Some(0)),
            ("a", 4000, true, None),
            ("a", -1, false, None),
            ("b", 4000, false, Some(4)),
        ] {
            let nodes = Some(["a".to_owned()].into());
            let settings = Settings { timeout_ms, nodes, ignored: Vec::new() };
            let watchdog = settings.validate(own, &SbdTimeout::Ms(5000), runs);
            assert_eq!(watchdog.ok().map(|it| it.timeout.as_secs()), wait_s, "{own} {timeout_ms}");
        }
    }

    #[test]
    fn all_nodes_take_part_unless_some_are_named() {
        let time = Duration::from_secs(10);
        assert!(!Watchdog::default().guards("a"));
        assert!(Watchdog::new(time, None).guards("a"));
        let some = Watchdog::new(time, Some(["A".to_owned()].into()));
        assert!(some.guards("a") && !some.guards("b"));
    }
}
