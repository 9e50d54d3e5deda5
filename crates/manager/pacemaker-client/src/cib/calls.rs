//! Builds requests to the CIB manager and parses its events. Does no I/O, so the simulator can use
//! it too.
//!
//! Source: `spec/pacemaker-ipc.md` §4.

use ::cib::ResultCode;
use xml::Element;

use super::{Op, Request, call};

/// An asynchronous message from the CIB manager.
#[derive(Debug, Clone)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Event {
    /// An asynchronous request ended.
    Reply {
        call: u32,
        rc: ResultCode,
        /// The reply's data.
        output: Option<Element>,
    },
    /// The document changed, or an attempt to change it failed (see `rc`).
    Diff {
        /// How the operation ended.
        rc: ResultCode,
        /// The operation's name.
        op: String,
        /// The patch to apply to a local copy.
        patch: Option<Element>,
        notify: Element,
    },
    /// The document was replaced and sections changed (bits: 1 nodes, 2 alerts, 4 status).
    Refresh {
        /// Bit mask of the changed sections.
        sections: u32,
    },
    /// Anything else.
    Other(Element),
}

/// The request that opens a connection.
pub fn registration(name: &str) -> Element {
    Element::new("cib_command")
        .with("t", "cib")
        .with("cib_op", "register")
        .with("cib_clientname", name)
        .with("cib_callopt", call::SYNC.to_string())
}

/// An attribute of a subscription, which only Quorate knows: leave out changes that only record
/// operations.
pub const WITHOUT_HISTORY: &str = "quorate_without_history";

/// The request that turns a kind of notification on or off.
pub fn subscription(kind: &str, on: bool) -> Element {
    Element::new("cib-callback")
        .with("cib_op", "cib_notify")
        .with("cib_notify_type", kind)
        .with("cib_notify_activate", if on { "1" } else { "0" })
}

/// Builds and numbers the requests of one registered client.
#[derive(Debug, Clone)]
pub struct Calls {
    /// The client id that the manager assigned at registration.
    token: String,
    name: Option<String>,
    /// The next call number. Starts at 2, as in upstream's library.
    next: u32,
}

impl Calls {
    /// Parses the reply to a [`registration`]; `None` for any other message.
    pub fn registered(reply: &Element) -> Option<Calls> {
        match (reply.get("cib_op"), reply.get("cib_clientid")) {
            (Some("register"), Some(token)) => {
                Some(Calls { token: token.to_owned(), name: None, next: 2 })
            }
            _ => None,
        }
    }

    /// Adds the client's name to every request, for connections that did not register one.
    #[must_use]
    pub fn named(mut self, name: &str) -> Calls {
        self.name = Some(name.to_owned());
        self
    }

    /// Only tests call this, to reach the wrap.
    pub fn set_next_number(&mut self, number: u32) {
        self.next = number;
    }

    /// The request for an operation, and its number.
    pub fn command(&mut self, op: Op, request: &Request<'_>, options: u32) -> (u32, Element) {
        let number = self.next;
        self.next = self.next.wrapping_add(1).max(1);
        let mut command = Element::new("cib_command")
            .with("__name__", "cib_command")
            .with("t", "cib")
            .with("cib_async_id", self.token.as_str())
            .with("cib_op", op.as_str());
        if let Some(name) = &self.name {
            command.set("cib_clientname", name.as_str());
        }
        if let Some(host) = request.host {
            command.set("cib_host", host);
        }
        if let Some(section) = request.section {
            command.set("cib_section", section);
        }
        command.set("cib_callid", number.to_string());
        if let Some(user) = request.user {
            command.set("cib_user", user);
        }
        command.set("cib_callopt", options.to_string());
        if let Some(data) = &request.data {
            command.push(Element::new("cib_calldata").with_child(data.clone()));
        }
        (number, command)
    }
}

/// The result code and data of a reply. `DIFF_RESYNC` (the manager has missed earlier patches) is
/// not an error for clients.
pub(super) fn read_reply(reply: &Element) -> (ResultCode, Option<Element>) {
    let rc = reply
        .get("cib_rc")
        .and_then(|rc| rc.parse().ok())
        .map_or(ResultCode::EPROTO, ResultCode::from_wire);
    let rc = if rc == ResultCode::DIFF_RESYNC { ResultCode::OK } else { rc };
    let output = reply.child("cib_calldata").and_then(|wrapper| wrapper.children().next());
    (rc, output.cloned())
}

/// Parses an asynchronous message from the CIB manager.
pub fn read_event(event: Element) -> Event {
    let number = |name: &str| event.get(name).and_then(|text| text.parse::<i64>().ok());
    match (event.get("t"), event.get("subt")) {
        (Some("cib"), _) => {
            let (rc, output) = read_reply(&event);
            let call = u32::try_from(number("cib_callid").unwrap_or(0)).unwrap_or(0);
            Event::Reply { call, rc, output }
        }
        (Some("cib_notify"), Some("cib_diff_notify")) => {
            let rc = number("cib_rc").and_then(|rc| i32::try_from(rc).ok()).unwrap_or(0);
            let patch = event
                .child("cib_update_result")
                .and_then(|wrapper| wrapper.children().next())
                .cloned();
            let op = event.get("cib_op").unwrap_or("").to_owned();
            Event::Diff { rc: ResultCode::from_wire(rc), op, patch, notify: event }
        }
        (Some("cib_notify"), Some("cib_refresh_notify")) => {
            // By default, all three sections count as changed.
            let bits = number("cib_change_section").unwrap_or(7);
            Event::Refresh { sections: u32::try_from(bits).unwrap_or(7) }
        }
        _ => Event::Other(event),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_and_notifications_are_read() {
        let reply = xml::parse(
            "<cib-reply t='cib' cib_op='cib_query' cib_callid='3' cib_rc='-6'>\
             <cib_calldata><a/></cib_calldata></cib-reply>",
        )
        .unwrap();
        let Event::Reply { call, rc, output } = read_event(reply) else { panic!("no reply") };
        assert_eq!(
            (call, rc, output.unwrap().name().to_owned()),
            (3, ResultCode::ENXIO, "a".to_owned())
        );
        let notify = xml::parse(
            "<notify t='cib_notify' subt='cib_diff_notify' cib_op='cib_modify' cib_rc='0'>\
             <cib_update_result><diff format='2'/></cib_update_result></notify>",
        )
        .unwrap();
        let Event::Diff { rc, patch, .. } = read_event(notify) else { panic!("no diff") };
        assert!(rc.is_ok() && patch.unwrap().name() == "diff");
    }
}
