//! Proxies IPC between tools on a remote node and this node's daemons, with one session per
//! connection. Requests run with the remote node's permissions, whichever user sent them.
//!
//! This module only translates messages and tracks sessions; the shell owns the sockets.
//!
//! Source: `spec/pacemaker-ipc.md` §10, `spec/remote-and-fencing.md` §5.

use std::collections::BTreeMap;

use pacemaker_client::frame::flags;
use pacemaker_client::remote::proxy::{ToCluster, ToRemote};
use xml::Element;

/// The daemons that tools on remote nodes may talk to.
const SERVICES: [&str; 4] = ["cib_rw", "cib_ro", "attrd", "stonith-ng"];
/// The service that this process provides itself.
const OWN_SERVICE: &str = "crmd";

#[derive(Clone, PartialEq, Debug)]
pub enum Output {
    /// Connect to a daemon for this session.
    Connect { session: String, service: String },
    /// Close the session's connection, if any.
    Disconnect(String),
    /// Send a request over the session's connection.
    Forward { session: String, message: Element, flags: u32 },
    /// Pass a request to this controller, with the session as the client id.
    ToController { session: String, message: Element },
    /// Send a message to the remote node.
    Send(ToRemote),
    /// The node requests shutdown.
    Shutdown,
}

#[derive(Debug)]
struct Session {
    /// The tool is connected to this controller, not to another daemon.
    is_own: bool,
    /// The id for the next response. Tools send one request at a time.
    last_request: i32,
}

/// The sessions of one remote node.
#[derive(Debug, Default)]
pub struct Sessions(BTreeMap<String, Session>);

impl Sessions {
    /// Handles a proxy message from the remote node.
    pub fn handle_message(&mut self, node: &str, incoming: ToCluster) -> Vec<Output> {
        match incoming {
            ToCluster::New { session, service } => {
                let is_own = service == OWN_SERVICE;
                if !is_own && !SERVICES.contains(&service.as_str()) {
                    return vec![Output::Send(ToRemote::Destroy { session })];
                }
                self.0.insert(session.clone(), Session { is_own, last_request: 0 });
                if is_own { Vec::new() } else { vec![Output::Connect { session, service }] }
            }
            ToCluster::Destroy { session } => {
                self.0.remove(&session);
                vec![Output::Disconnect(session)]
            }
            ToCluster::ShutdownRequest => vec![Output::Shutdown],
            ToCluster::Request { session, id, flags, mut message, .. } => {
                let Some(known) = self.0.get_mut(&session) else {
                    return vec![Output::Send(ToRemote::Destroy { session })];
                };
                known.last_request = id;
                act_for(node, &mut message);
                if !known.is_own {
                    return vec![Output::Forward {
                        session,
                        message,
                        flags: flags | flags::PROXIED,
                    }];
                }
                let mut outputs = Vec::new();
                if flags & flags::CLIENT_RESPONSE != 0 {
                    let ack = Element::new("ack")
                        .with("function", "crmd_remote_proxy_cb")
                        .with("line", line!().to_string());
                    let session = session.clone();
                    outputs.push(Output::Send(ToRemote::Response { session, id, message: ack }));
                }
                outputs.push(Output::ToController { session, message });
                outputs
            }
        }
    }

    /// Wraps a daemon's response or event for the remote node.
    pub fn relay(&self, session: &str, flags: u32, message: Element) -> Option<ToRemote> {
        let known = self.0.get(session)?;
        let session = session.to_owned();
        Some(if flags & flags::PROXIED_RELAY_RESPONSE != 0 {
            ToRemote::Response { session, id: known.last_request, message }
        } else {
            ToRemote::Event { session, message }
        })
    }

    /// The error response for a request that could not be forwarded.
    pub fn failed(&self, session: &str, rc: i32) -> Option<ToRemote> {
        let nack = Element::new("nack")
            .with("function", "remote_proxy_cb")
            .with("line", line!().to_string())
            .with("rc", rc.to_string());
        self.relay(session, flags::PROXIED_RELAY_RESPONSE, nack)
    }

    /// Ends a session whose daemon is unreachable.
    pub fn end(&mut self, session: &str) -> Option<ToRemote> {
        self.0.remove(session)?;
        Some(ToRemote::Destroy { session: session.to_owned() })
    }

    /// Whether a session talks to this controller.
    pub fn has_own(&self, session: &str) -> bool {
        self.0.get(session).is_some_and(|session| session.is_own)
    }

    /// The sessions that are connected to this controller.
    pub fn own(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, session)| session.is_own).map(|(id, _)| id.as_str())
    }
}

/// Replaces the sender's identity with the remote node's name, so that only its ACLs apply.
/// Attribute updates and `node-info` requests that name no node get the remote node.
fn act_for(node: &str, message: &mut Element) {
    for name in ["cib_user", "attr_user", "crm_user", "st_user"] {
        message.unset(name);
    }
    message.set("acl_role", "pacemaker-remote");
    message.set("acl_target", node);
    message.set("lrmd_ipc_user", node);
    let is_update = message.get("t") == Some("attrd")
        && matches!(message.get("task"), Some("update" | "update-both" | "update-delay"));
    if is_update && message.get("attr_host").is_none_or(str::is_empty) {
        message.set("attr_host", node);
        message.set("attr_is_remote", "1");
    }
    if message.get("crm_task") == Some("node-info")
        && message.get("uname").is_none()
        && message.get("id").is_none_or(|id| matches!(id, "" | "0"))
    {
        message.set("uname", node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(session: &str, flags: u32, text: &str) -> ToCluster {
        ToCluster::Request {
            session: session.into(),
            client: "proxy-x".into(),
            user: "root".into(),
            id: 7,
            flags,
            message: xml::parse(text).unwrap(),
        }
    }

    fn connected(service: &str) -> Sessions {
        let mut sessions = Sessions::default();
        let new = ToCluster::New { session: "s".into(), service: service.into() };
        let outputs = sessions.handle_message("rem1", new);
        assert_eq!(outputs.len(), usize::from(service != "crmd"), "{outputs:?}");
        sessions
    }

    #[test]
    fn requests_run_as_the_remote_node() {
        let mut sessions = connected("cib_rw");
        let incoming = request("s", 0, "<cib_command cib_user='root' acl_target='hacluster'/>");
        let [Output::Forward { message, flags, .. }] =
            &sessions.handle_message("rem1", incoming)[..]
        else {
            panic!("not forwarded")
        };
        assert_eq!((message.get("acl_target"), message.get("cib_user")), (Some("rem1"), None));
        assert_eq!(*flags, flags::PROXIED);
    }

    #[test]
    fn an_attribute_update_defaults_to_the_remote_node() {
        for (text, host) in [
            ("<a t='attrd' task='update' attr_name='x'/>", Some("rem1")),
            ("<a t='attrd' task='update' attr_name='x' attr_host='n1'/>", Some("n1")),
            ("<a t='attrd' task='query' attr_name='x'/>", None),
        ] {
            let mut message = xml::parse(text).unwrap();
            act_for("rem1", &mut message);
            assert_eq!(message.get("attr_host"), host, "{text}");
            let is_remote = (host == Some("rem1")).then_some("1");
            assert_eq!(message.get("attr_is_remote"), is_remote, "{text}");
        }
    }

    #[test]
    fn node_info_defaults_to_the_remote_node() {
        let mut sessions = connected("crmd");
        let incoming = request("s", flags::CLIENT_RESPONSE, "<a t='crmd' crm_task='node-info'/>");
        let outputs = sessions.handle_message("rem1", incoming);
        assert!(matches!(&outputs[0], Output::Send(ToRemote::Response { id: 7, message, .. })
            if message.name() == "ack" && !message.has("status")));
        assert!(matches!(&outputs[1], Output::ToController { message, .. }
            if message.get("uname") == Some("rem1")));
    }

    #[test]
    fn responses_are_distinguished_from_events() {
        let mut sessions = connected("cib_ro");
        sessions.handle_message("rem1", request("s", 0, "<a/>"));
        let marked = sessions.relay("s", flags::PROXIED_RELAY_RESPONSE, Element::new("b"));
        assert!(matches!(marked, Some(ToRemote::Response { id: 7, .. })));
        let other = sessions.relay("s", 0, Element::new("b"));
        assert!(matches!(other, Some(ToRemote::Event { .. })));
        assert_eq!(sessions.relay("t", 0, Element::new("b")), None);
    }

    #[test]
    fn unknown_sessions_and_services_are_ended() {
        let mut sessions = Sessions::default();
        let destroy = |session: &str| [Output::Send(ToRemote::Destroy { session: session.into() })];
        assert_eq!(sessions.handle_message("rem1", request("x", 0, "<a/>")), destroy("x"));
        let new = ToCluster::New { session: "y".into(), service: "lrmd".into() };
        assert_eq!(sessions.handle_message("rem1", new), destroy("y"));
    }
}
