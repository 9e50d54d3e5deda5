//! Messages of the IPC proxy, through which tools on a remote node reach the cluster's daemons.
//! Each tool connection is a *session*. A cluster node holds the real connection to the daemon.
//!
//! A pure codec for both ends. Source: `spec/pacemaker-ipc.md` §10, `spec/remote-and-fencing.md` §5.

use xml::Element;

use crate::frame::flags;

/// The element name of all proxy messages.
pub const TAG: &str = "lrmd_ipc_proxy";

/// The executor operation that carries messages from the cluster.
pub const FORWARD: &str = "ipc_fwd";

/// A message from the remote node to the cluster.
#[derive(Debug, Clone, PartialEq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum ToCluster {
    /// A tool connected.
    New {
        session: String,
        /// What it connected to: `cib_rw`, `crmd`, ….
        service: String,
    },
    /// A tool sent a request.
    Request {
        session: String,
        /// The tool's name in logs.
        client: String,
        /// The tool's user on the remote node. The name grants no rights in the cluster.
        user: String,
        /// Echoed in the response.
        id: i32,
        /// The request's IPC flags.
        flags: u32,
        message: Element,
    },
    /// The tool disconnected, or the session is unknown.
    Destroy { session: String },
    /// The remote node requests shutdown. The cluster has to stop its resources first.
    ShutdownRequest,
}

/// A message from the cluster to the remote node.
#[derive(Debug, Clone, PartialEq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum ToRemote {
    /// The answer to a request.
    Response { session: String, id: i32, message: Element },
    /// An event from a daemon to a tool.
    Event { session: String, message: Element },
    /// The daemon ended the connection.
    Destroy { session: String },
    /// The cluster will stop the remote node's resources and then disconnect.
    ShutdownAck,
    /// The cluster will not stop the resources; the remote node shuts down without waiting.
    ShutdownNack,
}

fn proxy(op: &str) -> Element {
    Element::new(TAG).with("lrmd_ipc_op", op)
}

fn session_message(op: &str, session: &str) -> Element {
    proxy(op).with("lrmd_ipc_session", session)
}

fn wrapped(message: &Element) -> Element {
    Element::new("lrmd_ipc_msg").with_child(message.clone())
}

/// The payload: what is in the first `lrmd_ipc_msg`.
fn payload(element: &Element) -> Option<Element> {
    element.child("lrmd_ipc_msg").and_then(|wrapper| wrapper.children().next()).cloned()
}

fn number<T: std::str::FromStr>(element: &Element, name: &str) -> Option<T> {
    element.get(name)?.parse().ok()
}

impl ToCluster {
    /// Encodes the message.
    pub fn to_xml(&self) -> Element {
        match self {
            ToCluster::New { session, service } => proxy("new")
                .with("lrmd_ipc_server", service.as_str())
                .with("lrmd_ipc_session", session.as_str()),
            ToCluster::Request { session, client, user, id, flags, message } => {
                session_message("request", session)
                    .with("lrmd_ipc_client", client.as_str())
                    .with("lrmd_ipc_user", user.as_str())
                    .with("lrmd_ipc_msg_id", id.to_string())
                    .with("lrmd_ipc_msg_flags", (flags | flags::PROXIED).to_string())
                    .with_child(wrapped(message))
            }
            ToCluster::Destroy { session } => session_message("destroy", session),
            ToCluster::ShutdownRequest => session_message("shutdown_req", "0"),
        }
    }

    /// Parses a message; `None` if it is invalid or unknown.
    pub fn parse(element: &Element) -> Option<ToCluster> {
        let text = |name: &str| element.get(name).map(str::to_owned);
        if element.name() != TAG {
            return None;
        }
        let session = text("lrmd_ipc_session");
        Some(match element.get("lrmd_ipc_op")? {
            "new" => ToCluster::New { session: session?, service: text("lrmd_ipc_server")? },
            "request" => ToCluster::Request {
                session: session?,
                client: text("lrmd_ipc_client").unwrap_or_default(),
                user: text("lrmd_ipc_user").unwrap_or_default(),
                id: number(element, "lrmd_ipc_msg_id").unwrap_or(0),
                flags: number(element, "lrmd_ipc_msg_flags").unwrap_or(flags::PROXIED),
                message: payload(element)?,
            },
            "destroy" => ToCluster::Destroy { session: session? },
            "shutdown_req" => ToCluster::ShutdownRequest,
            _ => return None,
        })
    }
}

impl ToRemote {
    /// Encodes the message.
    pub fn to_xml(&self) -> Element {
        match self {
            ToRemote::Response { session, id, message } => session_message("response", session)
                .with("lrmd_ipc_msg_id", id.to_string())
                .with_child(wrapped(message)),
            ToRemote::Event { session, message } => {
                session_message("event", session).with_child(wrapped(message))
            }
            ToRemote::Destroy { session } => session_message("destroy", session),
            ToRemote::ShutdownAck => proxy("shutdown_ack"),
            ToRemote::ShutdownNack => proxy("shutdown_nack"),
        }
    }

    /// Parses a message; `None` if it is invalid or unknown.
    pub fn parse(element: &Element) -> Option<ToRemote> {
        if element.name() != TAG {
            return None;
        }
        let session = element.get("lrmd_ipc_session").map(str::to_owned);
        Some(match element.get("lrmd_ipc_op")? {
            "response" => ToRemote::Response {
                session: session?,
                id: number(element, "lrmd_ipc_msg_id").unwrap_or(0),
                message: payload(element)?,
            },
            "event" => ToRemote::Event { session: session?, message: payload(element)? },
            "destroy" => ToRemote::Destroy { session: session? },
            "shutdown_ack" => ToRemote::ShutdownAck,
            "shutdown_nack" => ToRemote::ShutdownNack,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_round_trip() {
        let session = || "8d2f".to_owned();
        let message = || xml::parse("<cib_command cib_op='cib_query'/>").unwrap();
        for original in [
            ToCluster::New { session: session(), service: "cib_ro".into() },
            ToCluster::Request {
                session: session(),
                client: "proxy-cib_ro-12-8d2f".into(),
                user: "root".into(),
                id: 7,
                flags: flags::PROXIED | flags::CLIENT_RESPONSE,
                message: message(),
            },
            ToCluster::Destroy { session: session() },
            ToCluster::ShutdownRequest,
        ] {
            assert_eq!(ToCluster::parse(&original.to_xml()), Some(original));
        }
        for original in [
            ToRemote::Response { session: session(), id: 7, message: message() },
            ToRemote::Event { session: session(), message: message() },
            ToRemote::Destroy { session: session() },
            ToRemote::ShutdownAck,
            ToRemote::ShutdownNack,
        ] {
            assert_eq!(ToRemote::parse(&original.to_xml()), Some(original));
        }
    }

    #[test]
    fn incomplete_messages_are_rejected() {
        for text in [
            "<lrmd_command lrmd_ipc_op='new' lrmd_ipc_session='1' lrmd_ipc_server='crmd'/>",
            "<lrmd_ipc_proxy/>",
            "<lrmd_ipc_proxy lrmd_ipc_op='new' lrmd_ipc_session='1'/>",
            "<lrmd_ipc_proxy lrmd_ipc_op='request' lrmd_ipc_session='1'/>",
            "<lrmd_ipc_proxy lrmd_ipc_op='response' lrmd_ipc_session='1'><lrmd_ipc_msg/></lrmd_ipc_proxy>",
            "<lrmd_ipc_proxy lrmd_ipc_op='destroy'/>",
            "<lrmd_ipc_proxy lrmd_ipc_op='dance' lrmd_ipc_session='1'/>",
        ] {
            let element = xml::parse(text).unwrap();
            assert_eq!((ToCluster::parse(&element), ToRemote::parse(&element)), (None, None));
        }
    }
}
