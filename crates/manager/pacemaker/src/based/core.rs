//! The CIB manager's state machine, and its handling of client requests.
//!
//! Nothing here blocks. A change is sent to the group, and is applied and answered only when the
//! group delivers it (see [`super::peers`]).
//!
//! Source: `spec/pacemaker-ipc.md` §4.

mod operations;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use base::log::Priority;
use base::{Now, Time};
use cib::operation::call;
use cib::request::{Outcome, Request, perform};
use cib::settings::{CLUSTER_IPC_LIMIT, Values};
use cib::{CibVersion, Op, ResultCode};
use pacemaker_client::cib::calls::WITHOUT_HISTORY;
use xml::Element;

use super::copies::PendingSyncs;
use super::messages;

/// Patches carry a digest at most this often.
const DIGEST_EVERY: Duration = Duration::from_secs(60);

/// How many validation errors are logged for a rejected CIB.
const PROBLEMS_MAX: usize = 10;

/// How many events a daemon may leave unread. `cluster-ipc-limit` can only raise the limit.
pub(super) fn event_limit(options: &Values<'_>) -> usize {
    let limit = options.find(&CLUSTER_IPC_LIMIT);
    limit.and_then(|limit| limit.0.try_into().ok()).unwrap_or(0).max(crate::service::DAEMON_BACKLOG)
}

/// An event for the CIB manager.
#[derive(Debug)]
pub enum Input<'a> {
    /// A client connected. The number identifies it in later inputs and outputs.
    Connected(u64, NewClient),
    Disconnected(u64),
    /// A client's request; `xml` is `None` if it could not be parsed.
    Request {
        client: u64,
        id: i32,
        flags: u32,
        xml: Option<Element>,
    },
    /// A group message from the named node, which may be the local node.
    Peer(&'a str, Element),
    /// The number of nodes in the group, including the local node.
    ActivePeers(usize),
    /// The result of [`Output::ReadHistory`].
    HistoryRead {
        to: Option<String>,
        request: Element,
        result: Result<Element, ResultCode>,
    },
    /// The daemon received SIGTERM or SIGINT.
    Shutdown,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Output {
    Respond {
        client: u64,
        id: i32,
        flags: u32,
        xml: Element,
    },
    Notify {
        clients: Vec<u64>,
        xml: Element,
    },
    /// How many events a client may leave unread.
    Limit {
        client: u64,
        limit: usize,
    },
    /// Close a client's connection.
    Disconnect(u64),
    /// Send a message to the group or one node of it.
    Send {
        /// `None` sends to all nodes, including this one.
        to: Option<String>,
        xml: Element,
    },
    /// Write the document to disk.
    Persist(Arc<Element>),
    /// Read this node's logs or scheduler inputs, and report [`Input::HistoryRead`].
    ReadHistory {
        /// The requesting node; `None` for a local client.
        to: Option<String>,
        request: Element,
    },
    Exit(i32),
    Log(Priority, String),
}

#[derive(Debug, Clone)]
pub(super) struct Client {
    pub(super) uuid: String,
    name: Option<String>,
    user: String,
    pid: u32,
    privileged: bool,
    /// See [`NewClient::is_remote`].
    pub(super) is_remote: bool,
    is_daemon: bool,
    subscriptions: BTreeSet<String>,
    /// See [`WITHOUT_HISTORY`].
    skips_history: bool,
    /// Id and flags of the synchronous request that waits for its answer.
    pub(super) pending: Option<(i32, u32)>,
}

/// The identity of a client, as established by the shell.
#[derive(Debug, Clone)]
pub struct NewClient {
    /// Sent as `cib_clientid`.
    pub uuid: String,
    pub user: String,
    pub pid: u32,
    /// Root or hacluster.
    pub privileged: bool,
    /// Connected over TCP ([`super::remote`]). Registrations and subscriptions get no reply there.
    pub is_remote: bool,
}

/// The CIB manager of one node.
#[derive(Debug)]
pub struct Based {
    pub(super) node: String,
    pub(super) cib: Arc<Element>,
    /// OK, or the reason why the CIB is unusable.
    pub(super) status: ResultCode,
    /// This is the authoritative instance: that of the DC, or a stand-alone one.
    pub(super) primary: bool,
    pub(super) stand_alone: bool,
    pub(super) clients: BTreeMap<u64, Client>,
    /// Groups of a user, for access control.
    groups_of: fn(&str) -> Vec<String>,
    /// Formats seconds since 1970 for `cib-last-written`.
    format_date: fn(i64) -> String,
    /// See [`Input::ActivePeers`].
    pub(super) n_active: usize,
    pub(super) ping: super::peers::Ping,
    /// Set while a requested full copy is outstanding; counts the patches rejected meanwhile.
    pub(super) waiting_for_copy: Option<u32>,
    pub(super) copies: PendingSyncs,
    /// When a patch last carried a digest.
    last_digest: Option<Time>,
    /// When to exit even if no peer has acknowledged our shutdown.
    pub(super) exit_at: Option<Time>,
    pub(super) stopping: bool,
    out: VecDeque<Output>,
}

impl Based {
    pub fn new(
        node: &str,
        document: Element,
        groups_of: fn(&str) -> Vec<String>,
        format_date: fn(i64) -> String,
    ) -> Based {
        let status = cib::store::check_usable(&document).err().unwrap_or(ResultCode::OK);
        let mut based = Based {
            node: node.to_owned(),
            cib: Arc::new(document),
            status,
            primary: false,
            stand_alone: false,
            clients: BTreeMap::new(),
            groups_of,
            format_date,
            n_active: 1,
            ping: super::peers::Ping::default(),
            waiting_for_copy: None,
            copies: PendingSyncs::default(),
            last_digest: None,
            exit_at: None,
            stopping: false,
            out: VecDeque::new(),
        };
        if !status.is_ok() {
            let schema = based.cib.get("validate-with").unwrap_or("none");
            let cause = match cib::schema::version_of(schema) {
                Some(_) => format!("It violates its schema, {schema}"),
                None => format!("Its schema, {schema}, is unknown to this version"),
            };
            let text = format!(
                "The loaded configuration is unusable: {status}. {cause}. Find the errors in \
                 cib.xml with `crm_verify --xml-file`, correct them, delete cib.xml.sig and start \
                 pacemaker again"
            );
            based.log(Priority::Error, text);
        }
        based
    }

    /// Works without peers (`-s`).
    pub fn set_stand_alone(&mut self) {
        self.stand_alone = true;
        self.primary = true;
    }

    pub fn document(&self) -> &Arc<Element> {
        &self.cib
    }

    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        match input {
            Input::Connected(client, new) => self.on_connected(client, new),
            Input::Disconnected(client) => self.on_disconnected(now, client),
            Input::Request { client, id, flags, xml } => {
                self.on_request(now, client, id, flags, xml)
            }
            Input::Peer(from, message) => self.on_peer_message(now, from, message),
            Input::ActivePeers(count) => self.n_active = count,
            Input::HistoryRead { to, request, result } => {
                self.on_history_read(to.as_deref(), &request, result)
            }
            Input::Shutdown => self.on_shutdown(now),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    pub(super) fn push(&mut self, output: Output) {
        self.out.push_back(output);
    }

    pub(super) fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.out.push_back(Output::Log(priority, text.into()));
    }

    // --- clients ------------------------------------------------------------------------------

    fn on_connected(&mut self, client: u64, new: NewClient) {
        let client_state = Client {
            uuid: new.uuid,
            name: None,
            user: new.user,
            pid: new.pid,
            privileged: new.privileged,
            is_remote: new.is_remote,
            is_daemon: false,
            subscriptions: BTreeSet::new(),
            skips_history: false,
            pending: None,
        };
        self.clients.insert(client, client_state);
    }

    fn on_disconnected(&mut self, now: Now, client: u64) {
        self.clients.remove(&client);
        if self.stopping {
            self.leave_when_idle(now);
        }
    }

    fn on_request(&mut self, now: Now, client: u64, id: i32, flags: u32, xml: Option<Element>) {
        let wants_response = flags & pacemaker_client::frame::flags::CLIENT_RESPONSE != 0;
        let Some(state) = self.clients.get_mut(&client) else { return };
        let Some(request) = xml else {
            if wants_response {
                // 76 is `CrmExit::Protocol`.
                let nack = crate::service::acknowledgement("nack", "cib_common_callback", 76);
                self.push(Output::Respond { client, id, flags, xml: nack });
            }
            return;
        };
        if state.name.is_none() {
            let name = match request.get("cib_clientname") {
                Some(name) => name.to_owned(),
                None if state.is_remote => state.uuid.clone(),
                None => state.pid.to_string(),
            };
            state.is_daemon = !state.is_remote && messages::is_daemon_name(&name);
            state.name = Some(name);
        }
        let is_remote = state.is_remote;
        if state.is_daemon && state.privileged {
            let limit = event_limit(&Values::without_rules(&self.cib));
            self.push(Output::Limit { client, limit });
        }
        match request.get("cib_op") {
            Some("register") if is_remote => self.name_async_connection(client, &request),
            Some("register") => self.register(client, id, flags),
            Some("cib_notify") => {
                let status = self.subscribe(client, &request);
                if wants_response {
                    let ack = crate::service::acknowledgement("ack", "cib_common_callback", status);
                    self.push(Output::Respond { client, id, flags, xml: ack });
                }
            }
            _ => self.command(now, client, id, flags, request),
        }
    }

    /// Upstream's library opens two TCP connections and registers its name only on the synchronous
    /// one. This copies the name to the other one, which `cib_async_id` identifies.
    fn name_async_connection(&mut self, client: u64, request: &Element) {
        let Some(state) = self.clients.get(&client) else { return };
        let (name, user) = (state.name.clone(), state.user.clone());
        let token = request.get("cib_async_id").unwrap_or("");
        let sibling = self.clients.values_mut().find(|other| {
            other.uuid == token && other.is_remote && other.user == user && other.name.is_none()
        });
        if let Some(sibling) = sibling {
            sibling.name = name;
        }
    }

    fn register(&mut self, client: u64, id: i32, flags: u32) {
        let Some(state) = self.clients.get(&client) else { return };
        let xml = Element::new("cib_common_callback_worker")
            .with("cib_op", "register")
            .with("cib_clientid", state.uuid.as_str());
        self.push(Output::Respond { client, id, flags, xml });
    }

    /// Switches a subscription on or off. Returns the exit status for the acknowledgement: 0, or 2
    /// (`CrmExit::InvalidParam`) for an unknown notification type.
    fn subscribe(&mut self, client: u64, request: &Element) -> i32 {
        let kind = request.get("cib_notify_type").unwrap_or("");
        let known = [
            "cib_diff_notify",
            "cib_refresh_notify",
            "cib_update_confirmation",
            "cib_pre_notify",
            "cib_post_notify",
        ];
        if !known.contains(&kind) {
            return 2;
        }
        let Some(state) = self.clients.get_mut(&client) else { return 0 };
        if kind == "cib_diff_notify" {
            state.skips_history = request.has(WITHOUT_HISTORY);
        }
        if matches!(request.get("cib_notify_activate"), Some("1" | "true")) {
            state.subscriptions.insert(kind.to_owned());
        } else {
            state.subscriptions.remove(kind);
        }
        0
    }

    pub(super) fn subscribers(&self, kind: &str) -> Vec<u64> {
        let wants = self.clients.iter().filter(|(_, state)| state.subscriptions.contains(kind));
        wants.map(|(client, _)| *client).collect()
    }

    fn command(&mut self, now: Now, client: u64, id: i32, flags: u32, mut request: Element) {
        let Some(op) = request.get("cib_op").and_then(Op::parse) else {
            let op = request.get("cib_op").unwrap_or("").to_owned();
            let text = format!(
                "Ignoring unknown operation `{op}` from a client; the client may be newer than \
                 this daemon"
            );
            return self.log(Priority::Error, text);
        };
        if messages::number(&request, "cib_callopt") & call::TRANSACTION != 0 {
            let text = format!(
                "Ignoring a client's {} request: it is marked as part of a transaction, but was \
                 sent outside one. Report this as a bug in the client",
                op.as_str()
            );
            return self.log(Priority::Error, text);
        }
        let Some(state) = self.clients.get_mut(&client) else { return };
        if state.is_remote {
            // Remote clients may not choose the node that executes a request.
            request.unset("cib_host");
        } else if messages::number(&request, "cib_callopt") & call::SYNC != 0 {
            state.pending = Some((id, flags));
        }
        request.rename("cib_command");
        request.set("t", "cib");
        request.set("cib_clientid", state.uuid.as_str());
        request.set("cib_clientname", state.name.as_deref().unwrap_or(""));
        let requested = request.get("acl_target").or_else(|| request.get("cib_user"));
        let user = pacemaker_client::account::acting_user(&state.user, requested);
        request.set("acl_target", user.as_str());
        request.set("cib_user", user);
        request.set("src", self.node.as_str());
        // Only CIB managers may set these attributes, clients may not.
        for name in ["cib_delegated_from", "cib_isreplyto", "cib_update"] {
            request.unset(name);
        }
        let host = request.get("cib_host").filter(|host| !host.is_empty()).map(str::to_owned);
        let local = host.as_deref().is_none_or(|host| host.eq_ignore_ascii_case(&self.node));
        let changes = op.modifies() && op != Op::Primary;
        if self.stand_alone {
            return self.execute(now, op, &request, true);
        }
        if op == Op::Sync || op == Op::SyncOne && !local {
            // Broadcast it, so that every node knows which changes the copy contains (see
            // `copies`).
            request.set("cib_host", host.as_deref().unwrap_or(&self.node));
            request.set("cib_delegated_from", self.node.as_str());
            return self.push(Output::Send { to: None, xml: request });
        }
        if changes || !local {
            request.set("cib_delegated_from", self.node.as_str());
            return self.push(Output::Send { to: host, xml: request });
        }
        self.execute(now, op, &request, true);
    }
}
