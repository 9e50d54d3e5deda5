//! The executor's messages. Source: `spec/pacemaker-ipc.md` §8.

use std::collections::BTreeMap;

use cib::task::Task;
use xml::Element;

pub const PROTOCOL_VERSION: &str = "1.1";

/// Request option: notify only the sender.
pub const OPT_NOTIFY_ORIGINATOR: u32 = 0x2;
/// Registration option: cancel the client's recurring actions when it disconnects.
pub const OPT_DROP_RECURRING: u32 = 0x3;
/// Action option: report a recurring result only when it changes.
pub const OPT_NOTIFY_CHANGES: u32 = 0x4;

// Return codes in replies: Linux errno values, negated.
pub const EINVAL: i32 = -22;
/// `-ENODEV`: no such resource.
pub const ENODEV: i32 = -19;
pub const EACCES: i32 = -13;
pub const EOPNOTSUPP: i32 = -95;
pub const EINPROGRESS: i32 = -115;
pub const EPROTO: i32 = -71;
/// `-EPROTONOSUPPORT`: only remote nodes accept IPC proxy providers.
pub const EPROTONOSUPPORT: i32 = -93;

/// Whether the registering controller's cluster supports the `cib_schemas` request.
pub fn has_schemas(registration: &Element) -> bool {
    let version = registration.get("lrmd_protocol_version").unwrap_or_default();
    base::value::compare_versions(version, "1.2").is_ge()
}

/// A reply without data.
pub fn reply(origin: &str, rc: i32, call_id: u32) -> Element {
    Element::new("lrmd_reply")
        .with("lrmd_origin", origin)
        .with("lrmd_rc", rc.to_string())
        .with("lrmd_callid", call_id.to_string())
}

/// Broadcast after a resource is registered or unregistered, and after a poke.
pub fn generic_notify(rc: i32, call_id: u32, op: &str, rsc: &str) -> Element {
    let mut event = Element::new("lrmd_notify")
        .with("lrmd_origin", "send_generic_notify")
        .with("lrmd_rc", rc.to_string())
        .with("lrmd_callid", call_id.to_string())
        .with("lrmd_op", op);
    if !rsc.is_empty() {
        event.set("lrmd_rsc_id", rsc);
    }
    event
}

/// The request to stop a copy. Only an executor that has sent [`copy_found`] receives it.
pub const STOP_COPY: &str = "quorate_stop_copy";
const COPY_FOUND: &str = "quorate_copy_found";

/// Reports a unit that runs although the cluster has not started it. For other controllers than
/// ours, it is a repeated notification of the resource's registration.
pub fn copy_found(rsc: &str) -> Element {
    generic_notify(0, 0, "lrmd_rsc_register", rsc).with(COPY_FOUND, "true")
}

pub fn resource_with_copy(event: &Element) -> Option<&str> {
    event.get("lrmd_rsc_id").filter(|_| event.has(COPY_FOUND))
}

/// The request to run a monitor early. Only an executor that has sent [`crash`] receives it.
pub const ADVANCE_MONITOR: &str = "quorate_advance_monitor";
const CRASH: &str = "quorate_crash";

/// Reports a crash, with the interval of the monitor that could confirm it. Other controllers than
/// ours read it as they read [`copy_found`].
pub fn crash(rsc: &str, interval_ms: u32) -> Element {
    generic_notify(0, 0, "lrmd_rsc_register", rsc).with(CRASH, interval_ms.to_string())
}

/// The interval in a report of [`crash`].
pub fn monitor_for_crash(event: &Element) -> Option<u32> {
    event.get(CRASH)?.parse().ok()
}

/// The DC ignores a second result for a start. Transition -1 marks an event outside its graph.
pub(super) const UNEXPECTED_EVENT_KEY: &str = "0:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

/// Whether the event says that a unit has ended just after its successful start.
pub fn revokes_start(event: &Element) -> bool {
    Task::from_attribute(event.get("lrmd_rsc_action")) == Task::Start
        && event.get("lrmd_rsc_userdata_str") == Some(UNEXPECTED_EVENT_KEY)
}

/// Sent to all other clients when a controller connects over the network.
pub fn new_client() -> Element {
    Element::new("lrmd_notify")
        .with("lrmd_origin", "notify_of_new_client")
        .with("lrmd_op", "lrmd_rsc_new_client")
}

/// Finds an element of the request by name, at any depth.
pub fn data<'a>(request: &'a Element, name: &str) -> Option<&'a Element> {
    request.descendants().find(|element| element.name() == name)
}

/// Parses a numeric attribute. A missing, invalid or negative value gives 0.
pub fn number(element: &Element, name: &str) -> u32 {
    let Some(text) = element.get(name) else { return 0 };
    match text.trim().parse::<i64>() {
        Ok(value) => u32::try_from(value.max(0)).unwrap_or(u32::MAX),
        Err(_) => 0,
    }
}

/// Reads parameters: attributes of `<attributes>`, then its `<param>` children.
pub fn params_of(element: Option<&Element>) -> BTreeMap<String, String> {
    let Some(element) = element else { return BTreeMap::new() };
    let plain = element.attrs().map(|(name, value)| (name.to_owned(), value.to_owned()));
    let param_elements = element.children_named("param").filter_map(|param| {
        Some((param.get("name")?.to_owned(), param.get("value").unwrap_or_default().to_owned()))
    });
    plain.chain(param_elements).collect()
}

/// Writes parameters. Those whose names are not valid in XML become `<param>` children.
pub fn params_to(params: &BTreeMap<String, String>) -> Element {
    let mut element = Element::new("attributes");
    let mut param_elements = Vec::new();
    for (name, value) in params {
        if name.starts_with(|c: char| c.is_ascii_digit()) {
            param_elements.push(
                Element::new("param").with("name", name.as_str()).with("value", value.as_str()),
            );
        } else {
            element.set(name, value.as_str());
        }
    }
    for child in param_elements {
        element.push(child);
    }
    element
}

/// Whether a client's protocol version is at least 1.0.
pub fn version_accepted(version: &str) -> bool {
    let major = version.split('.').next().unwrap_or_default();
    major.trim().parse::<u32>().is_ok_and(|major| major >= 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_round_trip() {
        let params: BTreeMap<String, String> =
            [("a", "1"), ("2b", "x y"), ("CRM_meta_timeout", "20000")]
                .map(|(k, v)| (k.to_owned(), v.to_owned()))
                .into();
        let element = params_to(&params);
        assert_eq!(
            element.to_text(),
            r#"<attributes CRM_meta_timeout="20000" a="1"><param name="2b" value="x y"/></attributes>"#
        );
        assert_eq!(params_of(Some(&element)), params);
        assert_eq!(params_of(None), BTreeMap::new());
    }

    #[test]
    fn numbers_and_versions() {
        let element = Element::new("x").with("a", "7").with("b", "-3").with("c", "z");
        assert_eq!(["a", "b", "c", "d"].map(|name| number(&element, name)), [7, 0, 0, 0]);
        for (version, want) in
            [("1.0", true), ("1.1", true), ("2", true), ("0.9", false), ("", false)]
        {
            assert_eq!(version_accepted(version), want, "{version}");
        }
    }
}
