//! The "crm" envelope: the attributes that controllers, pacemakerd, the scheduler and elections
//! put around a request or a reply.
//!
//! Source: `spec/pacemaker-ipc.md` §3A.2.

use cib::FeatureSet;
use xml::Element;

/// Generates the `reference` attributes that match replies to requests. They are unique in this
/// process.
#[derive(Debug, Default)]
pub struct References {
    next: u64,
}

impl References {
    /// Returns `TASK-SENDER-EPOCH-N`, where `epoch` is in seconds since 1970.
    pub fn next(&mut self, task: &str, sys_from: &str, epoch: u64) -> String {
        let reference = format!("{task}-{sys_from}-{epoch}-{}", self.next);
        self.next += 1;
        reference
    }
}

/// The header fields of a request, except for its reference.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// The operation (`crm_task`).
    pub task: &'a str,
    /// Destination node; `None` broadcasts.
    pub host_to: Option<&'a str>,
    /// Destination subsystem.
    pub sys_to: &'a str,
    /// Sending subsystem.
    pub sys_from: &'a str,
    /// The sender's feature set.
    pub version: FeatureSet,
}

/// Builds a request. `origin` is only a debugging aid.
pub fn request(
    origin: &str,
    what: &Request<'_>,
    reference: &str,
    data: Option<Element>,
) -> Element {
    let mut message = Element::new("create_request_adv")
        .with("origin", origin)
        .with("t", "crmd")
        .with("version", what.version.to_string())
        .with("subt", "request")
        .with("reference", reference)
        .with("crm_task", what.task)
        .with("crm_sys_to", what.sys_to)
        .with("crm_sys_from", what.sys_from);
    if let Some(host) = what.host_to.filter(|host| !host.is_empty()) {
        message.set("crm_host_to", host);
    }
    if let Some(data) = data {
        message.push(Element::new("crm_xml").with_child(data));
    }
    message
}

/// Builds the reply to `to`: same version, task and reference, with sender and recipient swapped.
pub fn reply(origin: &str, to: &Element, data: Option<Element>) -> Element {
    let mut message = Element::new("create_reply_adv")
        .with("origin", origin)
        .with("t", "crmd")
        .with("version", to.get("version").unwrap_or(cib::FEATURE_SET))
        .with("subt", "response")
        .with("reference", to.get("reference").unwrap_or(""))
        .with("crm_task", to.get("crm_task").unwrap_or(""));
    if let Some(from) = to.get("crm_sys_from") {
        message.set("crm_sys_to", from);
    }
    if let Some(us) = to.get("crm_sys_to") {
        message.set("crm_sys_from", us);
    }
    if let Some(host) = to.get("src").filter(|host| !host.is_empty()) {
        message.set("crm_host_to", host);
    }
    if let Some(data) = data {
        message.push(Element::new("crm_xml").with_child(data));
    }
    message
}

/// The payload of a message: the first child of its first `crm_xml` child.
pub fn data(message: &Element) -> Option<&Element> {
    field(message, "crm_xml")
}

/// The payload in the wrapper element `name`: its first child. The specification calls this a
/// "message XML field".
pub fn field<'a>(message: &'a Element, name: &str) -> Option<&'a Element> {
    message.child(name)?.children().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_goes_back_where_the_request_came_from() {
        let what = Request {
            task: "ping",
            host_to: Some("n2"),
            sys_to: "crmd",
            sys_from: "x",
            version: FeatureSet::MAX,
        };
        let mut asked = request("f", &what, "ping-x-1-0", Some(Element::new("d")));
        assert_eq!(data(&asked).unwrap().name(), "d");
        asked.set("src", "n1");
        let answer = reply("g", &asked, None);
        assert_eq!(answer.get("crm_host_to"), Some("n1"));
        assert_eq!(answer.get("crm_sys_to"), Some("x"));
        assert_eq!(answer.get("crm_sys_from"), Some("crmd"));
        assert_eq!(answer.get("reference"), Some("ping-x-1-0"));
        assert_eq!(answer.get("version"), Some("3.20.5"));
    }
}
