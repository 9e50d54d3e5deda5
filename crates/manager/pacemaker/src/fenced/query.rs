//! Replies to a fencing query: the capable devices, their allowed actions and their timeouts.
//!
//! The replying node decides what it may execute. An action that must run on its target, such as
//! unfencing by disk reservation, is allowed only there. The target may run other actions only if
//! the request allows self-fencing.
//!
//! Source: `spec/pacemaker-ipc.md` §9.4, `spec/remote-and-fencing.md` §10.2.

use std::time::Duration;

use agents::Outcome;
use agents::exit_status::ExecStatus;
use agents::fence::Capabilities;
use xml::Element;

use super::device::Device;
use super::plan::Phase;
use super::wire;

/// The properties of one action of a device.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ActionProperties {
    /// The replying node may not execute the action.
    pub disallowed: bool,
    /// The action must run when a node starts (automatic unfencing).
    pub required: bool,
    /// The action's own timeout in seconds.
    pub timeout_s: Option<u32>,
    /// The longest delay before the action, in seconds.
    pub delay_max_s: u32,
}

/// A device in a peer's reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueryResult {
    pub id: String,
    /// A `list`, `monitor` or `status` of the device has succeeded on the peer.
    pub verified: bool,
    /// The agent supports `on`.
    pub can_on: bool,
    /// For the requested action.
    pub requested: ActionProperties,
    /// For the first half of a reboot that is split into `off` and `on`.
    pub off: ActionProperties,
    /// For the second half.
    pub on: ActionProperties,
}

/// How the executing node relates to the target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TargetRelation {
    /// The target is another node.
    Other,
    /// It is the target, and the request allows self-fencing.
    SelfAllowed,
    /// It is the target, and the request forbids self-fencing.
    SelfForbidden,
}

/// Whether this node may execute `action` with the device.
pub fn is_allowed(capabilities: Capabilities, action: &str, relation: TargetRelation) -> bool {
    if action == "on" && capabilities.on_target {
        return relation != TargetRelation::Other;
    }
    relation != TargetRelation::SelfForbidden
}

/// Whether this node may execute `action` or one of its phases.
pub fn is_any_allowed(capabilities: Capabilities, action: &str, relation: TargetRelation) -> bool {
    match action {
        "reboot" => {
            ["reboot", "off", "on"].iter().any(|part| is_allowed(capabilities, part, relation))
        }
        action => is_allowed(capabilities, action, relation),
    }
}

/// The `on` phase of a reboot never runs on the target, even if self-fencing is allowed.
fn phase_relation(relation: TargetRelation, half: &str) -> TargetRelation {
    match relation {
        TargetRelation::SelfAllowed if half == "on" => TargetRelation::SelfForbidden,
        relation => relation,
    }
}

pub fn is_required_for_unfencing(device: &Device) -> bool {
    device.provides_unfencing
        || device.capabilities.is_some_and(|capabilities| capabilities.automatic)
}

/// Builds a device's entry in a query reply. `action` holds the queried action, its target, and
/// this node's relation to the target. Without it, the entry omits the action properties.
/// `extra_delay` adds to the device's own delays.
pub fn describe(
    device: &Device,
    action: Option<(&str, &str, TargetRelation)>,
    extra_delay: Duration,
) -> Element {
    let capabilities = device.capabilities.unwrap_or_default();
    let mut element = Element::new("st_device_id")
        .with("id", device.id.as_str())
        .with("namespace", "stonith-ng")
        .with("agent", device.agent.as_str())
        .with("st_monitor_verified", if device.verified { "1" } else { "0" })
        .with("st_device_support_flags", capabilities.support_flags().to_string());
    let Some((action, target, relation)) = action else { return element };
    let properties = |element: &mut Element, action: &str, relation: TargetRelation| {
        if action == "on" && is_required_for_unfencing(device) {
            element.set("st_required", "1");
        }
        if let Some(seconds) = device.settings.timeout_s(action) {
            element.set("st_action_timeout", seconds.to_string());
        }
        let delays = device.settings.delays(Some(target));
        let (base, max) = (delays.base + extra_delay, delays.max + extra_delay);
        if action != "on" && !max.is_zero() {
            element.set("st_delay_max", max.as_secs().to_string());
            element.set("st_delay_base", base.as_secs().to_string());
        }
        if !is_allowed(capabilities, action, relation) {
            element.set("st_action_disallowed", "true");
        }
    };
    properties(&mut element, action, relation);
    if action == "reboot" {
        for half in ["off", "on"] {
            let mut child = Element::new("st_device_action").with("id", half);
            properties(&mut child, half, phase_relation(relation, half));
            element.push(child);
        }
    }
    element
}

/// Adds to a reply's device list why a device is missing from it. Upstream would read a child
/// element as a device, so these are attributes.
pub fn put_obstacle(list: &mut Element, obstacle: &Outcome) {
    list.set("st_obstacle", wire::why(obstacle));
    list.set("st_obstacle_status", obstacle.status.code().to_string());
}

/// Reads what [`put_obstacle`] added.
pub fn obstacle_of(list: &Element) -> Option<Outcome> {
    let status = ExecStatus::from_code(list.get("st_obstacle_status")?.parse().ok()?)?;
    Some(Outcome::new(1, status).with_reason(list.get("st_obstacle")?))
}

impl QueryResult {
    /// Parses an entry of a query reply.
    pub fn read(element: &Element) -> Option<QueryResult> {
        let requested = ActionProperties::read(element);
        let half = |name: &str| {
            let found = element
                .children_named("st_device_action")
                .find(|child| child.get("id").is_some_and(|id| id.eq_ignore_ascii_case(name)));
            found.map_or_else(|| requested.clone(), ActionProperties::read)
        };
        Some(QueryResult {
            id: element.id()?.to_owned(),
            verified: is_true(element, "st_monitor_verified"),
            // 32 is the bit for `on` in `Capabilities::support_flags`.
            can_on: wire::number(element, "st_device_support_flags") & 32 != 0,
            off: half("off"),
            on: half("on"),
            requested,
        })
    }

    pub fn properties(&self, phase: Phase) -> &ActionProperties {
        match phase {
            Phase::Whole => &self.requested,
            Phase::Off => &self.off,
            Phase::On => &self.on,
        }
    }
}

impl ActionProperties {
    fn read(element: &Element) -> ActionProperties {
        let seconds = |name: &str| element.get(name).and_then(|text| text.trim().parse().ok());
        ActionProperties {
            disallowed: is_true(element, "st_action_disallowed"),
            required: is_true(element, "st_required"),
            timeout_s: seconds("st_action_timeout").filter(|seconds| *seconds > 0),
            delay_max_s: seconds("st_delay_max").unwrap_or(0),
        }
    }
}

/// Upstream writes some boolean attributes as `1`, others as `true`.
fn is_true(element: &Element, name: &str) -> bool {
    element
        .get(name)
        .is_some_and(|text| matches!(text.to_ascii_lowercase().as_str(), "1" | "true" | "yes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Capabilities = Capabilities {
        list: false,
        status: false,
        reboot: true,
        on: true,
        plug: false,
        port: false,
        nodeid: false,
        automatic: false,
        on_target: false,
    };

    fn device(capabilities: Capabilities, params: &[(&str, &str)]) -> Device {
        let params = params.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let mut device = Device::new("d", "fence_x", params);
        device.capabilities = Some(capabilities);
        device
    }

    #[test]
    fn permission_depends_on_action_and_target() {
        let reserving = Capabilities { on_target: true, automatic: true, ..PLAIN };
        for (capabilities, action, other, allowed, forbidden) in [
            (PLAIN, "on", true, true, false),
            (PLAIN, "off", true, true, false),
            (PLAIN, "reboot", true, true, false),
            (reserving, "on", false, true, true),
            (reserving, "off", true, true, false),
            // The reboot of such a device may need its `on`, which only the target can do.
            (reserving, "reboot", true, true, true),
        ] {
            let can = |relation| is_any_allowed(capabilities, action, relation);
            assert_eq!(
                (
                    can(TargetRelation::Other),
                    can(TargetRelation::SelfAllowed),
                    can(TargetRelation::SelfForbidden)
                ),
                (other, allowed, forbidden),
                "{action} {capabilities:?}"
            );
        }
    }

    #[test]
    fn query_results_survive_a_round_trip() {
        let reserving = Capabilities { on_target: true, automatic: true, ..PLAIN };
        let params = [("pcmk_off_timeout", "300"), ("pcmk_delay_max", "7s")];
        let there = device(reserving, &params);
        let candidate = QueryResult::read(&describe(
            &there,
            Some(("reboot", "n", TargetRelation::SelfForbidden)),
            Duration::ZERO,
        ))
        .unwrap();
        assert!(
            candidate.requested.disallowed && candidate.off.disallowed && !candidate.on.disallowed
        );
        assert!(candidate.on.required && !candidate.off.required && !candidate.requested.required);
        assert_eq!((candidate.off.timeout_s, candidate.requested.timeout_s), (Some(300), None));
        assert_eq!((candidate.off.delay_max_s, candidate.on.delay_max_s), (7, 0));
        let candidate = QueryResult::read(&describe(
            &there,
            Some(("on", "n", TargetRelation::SelfForbidden)),
            Duration::ZERO,
        ))
        .unwrap();
        assert!(
            !candidate.requested.disallowed && candidate.requested.required && candidate.can_on
        );
        // An upstream peer's reply for a device on the target itself.
        let text = "<st_device_id id='f' agent='a' st_monitor_verified='1' \
                    st_device_support_flags='63' st_action_disallowed='true'><st_device_action \
                    id='off' st_action_disallowed='true'/><st_device_action id='on'/></st_device_id>";
        let candidate = QueryResult::read(&xml::parse(text).unwrap()).unwrap();
        assert!(candidate.verified && candidate.requested.disallowed && !candidate.on.disallowed);
    }
}
