//! The executor's connected clients, their privileges and their registration.
//!
//! Source: `spec/pacemaker-ipc.md` §8.1.

use std::collections::BTreeMap;

use base::Time;
use xml::Element;

use super::wire::{self, EACCES, EPROTO, EPROTONOSUPPORT};

/// What kind of host the executor serves.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum NodeKind {
    #[default]
    ClusterNode,
    /// A Pacemaker Remote node.
    RemoteNode,
}

/// How a client is connected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Transport {
    /// From this host.
    Local {
        /// The client runs as root or as the cluster user.
        privileged: bool,
    },
    /// Over the network, authenticated by TLS.
    Network,
}

#[derive(Debug)]
struct Client {
    uuid: String,
    /// `None` until the client registers. Unregistered clients get no notifications.
    name: Option<String>,
    transport: Transport,
}

/// All clients, keyed by the id that the event loop assigned.
#[derive(Debug, Default)]
pub(super) struct Clients {
    node_kind: NodeKind,
    /// When the executor of a remote node was started.
    started: Time,
    /// The state in which the remote node joins the cluster (`PCMK_node_start_state`).
    start_state: Option<String>,
    all: BTreeMap<u64, Client>,
}

impl Clients {
    pub(super) fn of_remote_node(started: Time, start_state: Option<String>) -> Clients {
        Clients { node_kind: NodeKind::RemoteNode, started, start_state, all: BTreeMap::new() }
    }

    pub(super) fn node_kind(&self) -> NodeKind {
        self.node_kind
    }

    pub(super) fn add(&mut self, client: u64, transport: Transport, uuid: String) {
        self.all.insert(client, Client { uuid, name: None, transport });
    }

    pub(super) fn remove(&mut self, client: u64) {
        self.all.remove(&client);
    }

    pub(super) fn is_connected(&self, client: u64) -> bool {
        self.all.contains_key(&client)
    }

    pub(super) fn is_privileged(&self, client: u64) -> bool {
        self.all.get(&client).is_some_and(|client| match client.transport {
            Transport::Local { privileged } => privileged,
            Transport::Network => true,
        })
    }

    /// The clients that receive notifications.
    pub(super) fn listeners(&self) -> Vec<u64> {
        self.all
            .iter()
            .filter(|(_, known)| known.name.is_some())
            .map(|(client, _)| *client)
            .collect()
    }

    /// Returns the reply to a registration, and whether the client is now an IPC proxy provider: a
    /// controller that relays IPC between this remote node's tools and the cluster.
    pub(super) fn register(
        &mut self,
        now: Time,
        client: u64,
        request: &Element,
        call_id: u32,
    ) -> (Element, bool) {
        let mut reply = wire::reply("process_lrmd_signon", 0, call_id);
        let Some(known) = self.all.get_mut(&client) else { return (reply, false) };
        reply = reply
            .with("lrmd_op", "register")
            .with("lrmd_clientid", known.uuid.as_str())
            .with("lrmd_protocol_version", wire::PROTOCOL_VERSION);
        if self.node_kind == NodeKind::RemoteNode {
            reply.set("uptime", now.since(self.started).as_secs().to_string());
            reply.set(cib::jobs::REMOTE_SUPPORT, "1");
            if let Some(state) = &self.start_state {
                reply.set("node_start_state", state.as_str());
            }
        }
        let offers_proxy = request.get("lrmd_is_ipc_provider") == Some("true");
        let may_proxy = match (self.node_kind, known.transport) {
            (NodeKind::ClusterNode, _) => Err(EPROTONOSUPPORT),
            (NodeKind::RemoteNode, Transport::Local { .. }) => Err(EACCES),
            (NodeKind::RemoteNode, Transport::Network) => Ok(()),
        };
        let version = request.get("lrmd_protocol_version").unwrap_or("1.0");
        let accepted = if !wire::version_accepted(version) {
            Err(EPROTO)
        } else if offers_proxy {
            may_proxy
        } else {
            Ok(())
        };
        match accepted {
            Ok(()) => {
                let name = request.get("lrmd_clientname").unwrap_or("unknown");
                known.name = Some(name.to_owned());
                (reply, offers_proxy)
            }
            Err(code) => {
                reply.set("lrmd_rc", code.to_string());
                (reply, false)
            }
        }
    }
}
