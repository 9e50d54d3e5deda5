//! The attribute manager's state machine, and its handling of client requests.
//!
//! An update is broadcast, and every manager, including the sender, applies it on delivery. All
//! nodes therefore apply the same updates in the same order. One elected manager, the *writer*,
//! stores the changes in the CIB.
//!
//! Source: `spec/pacemaker-cluster.md` §13, `spec/pacemaker-ipc.md` §5.

mod peers;
mod reserved;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Now, Time};
use cib::FeatureSet;
use pacemaker_client::attrd::WATCH;
use pacemaker_client::frame::flags::CLIENT_RESPONSE;
use regex_lite::Regex;
use xml::Element;

use super::deleted::Deleted;
use super::update::Update;
use super::values::{Attribute, FailureFilter, Kind, expand};
use super::waiting::Waiting;
use super::watchers::{Values, Watchers};
use crate::alerts::{self, Alerts};
use crate::cluster::election::{Age, Election, Outcome, Phase};
use crate::cluster::peers::{Change, PeerCache, PeerChange, State};

/// Our peer protocol version, that of Pacemaker 3. Older peers are only sent what they support.
pub const PROTOCOL: u32 = 7;
/// Each manager announces its protocol version in this private attribute.
const PROTOCOL_ATTRIBUTE: &str = "#attrd-protocol";
/// The first protocol with several updates in one message.
const FIRST_PROTOCOL_WITH_LISTS: u32 = 4;
/// The first protocol in which peers confirm updates.
const FIRST_PROTOCOL_WITH_CONFIRMATIONS: u32 = 5;
/// The controller sets this attribute to the cluster's feature set.
const FEATURE_SET_ATTRIBUTE: &str = "#feature-set";
const ELECTION_PERIOD: Duration = Duration::from_secs(120);
pub(super) const WRITE_RETRY: Duration = Duration::from_secs(2);
/// Exit status of an accepted update (`CrmExit::Indeterminate`): it may not be in the CIB yet.
const ACCEPTED: i32 = 112;
/// Exit status of an update that its user may not make (`CrmExit::InsufficientPriv`).
const FORBIDDEN: i32 = 4;
/// Exit status of an update that not all nodes confirmed in time.
const TIMED_OUT: i32 = 124;

/// Identifies the IPC request that a response belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Caller {
    pub client: u64,
    pub id: i32,
    pub flags: u32,
}

/// An event for the attribute manager.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// The daemon has joined its group.
    Started,
    /// The daemon was respawned and found these `<transient_attributes>` of its node in the CIB.
    Restore(&'a Element),
    /// A client's request. The shell has set `attr_user`.
    Request(Caller, &'a Element),
    /// This client has disconnected.
    ClientGone(u64),
    /// A group message; `src` names its sender.
    Peer(&'a Element),
    /// The current peer cache. Must precede the group events that changed it.
    Peers(&'a PeerCache),
    PeerChanged(&'a PeerChange),
    /// The CPU time that this process has used, which elections compare.
    CpuTime(Age),
    /// The `<alerts>` section of the CIB, if it exists.
    Alerts(Option<&'a Element>),
    /// The result of [`Output::Write`].
    Written {
        tag: u64,
        rc: i32,
    },
    /// The attributes of the node with this id were deleted from the CIB.
    Erased(&'a str),
    CibReplaced,
    CibLost,
    CibReconnected,
    Shutdown,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Output {
    /// Send to one peer (by name) or to all.
    Send {
        to: Option<String>,
        xml: Element,
    },
    /// Update the CIB's status section, and report [`Input::Written`] with `tag`.
    Write {
        tag: u64,
        /// The ACL user to act as.
        user: Option<String>,
        update: Update,
    },
    /// Delete a lost node's attributes from the CIB. No result is expected.
    Erase {
        node: String,
    },
    Respond(Caller, Element),
    /// Send this event to a client that has asked for it in a query.
    Notify(u64, Element),
    /// Run an alert through the executor. No result is expected.
    Alert(alerts::Call),
    Log(base::log::Priority, String),
}

/// A node that was lost and not seen since.
#[derive(Debug)]
pub(super) struct Lost {
    pub(super) name: String,
    /// When to erase its attributes, unless its manager rejoins first.
    pub(super) until: Option<Time>,
}

pub struct Attrd {
    pub(super) own_name: String,
    pub(super) own_id: NodeId,
    pub(super) attributes: BTreeMap<String, Attribute>,
    deleted: Deleted,
    pub(super) election: Election,
    /// The name of the writer's node, if known.
    pub(super) writer: Option<String>,
    /// The lowest protocol version seen. It never rises, since peers could not agree on when.
    minimum_protocol: Option<u32>,
    /// Protocol versions by lowercase node name.
    protocols: BTreeMap<String, u32>,
    waiting: Waiting,
    /// The requests in `waiting`, by call number.
    callers: BTreeMap<u32, Caller>,
    watchers: Watchers,
    pub(super) peers: PeerCache,
    age: Age,
    /// By lowercase node name.
    pub(super) lost: BTreeMap<String, Lost>,
    pub(super) alerts: Alerts,
    /// This node's `shutdown` attribute is set.
    requesting_shutdown: bool,
    /// This daemon is exiting.
    shutting_down: bool,
    /// There is no CIB to write to.
    pub(super) stand_alone: bool,
    /// Names of Pacemaker Remote nodes that values were set for.
    remotes: BTreeMap<String, ()>,
    pub(super) next_tag: u64,
    pub(super) outputs: VecDeque<Output>,
}

impl Attrd {
    pub fn new(own_name: &str, own_id: NodeId) -> Attrd {
        Attrd {
            own_name: own_name.to_owned(),
            own_id,
            attributes: BTreeMap::new(),
            deleted: Deleted::default(),
            election: Election::new(own_name, &own_id.to_string(), ELECTION_PERIOD),
            writer: None,
            minimum_protocol: None,
            protocols: BTreeMap::new(),
            waiting: Waiting::default(),
            callers: BTreeMap::new(),
            watchers: Watchers::default(),
            peers: PeerCache::new(true),
            age: (0, 0),
            lost: BTreeMap::new(),
            alerts: Alerts::default(),
            requesting_shutdown: false,
            shutting_down: false,
            stand_alone: false,
            remotes: BTreeMap::new(),
            next_tag: 1,
            outputs: VecDeque::new(),
        }
    }

    /// Only tests call this, to reach the wrap.
    pub fn set_election_round(&mut self, round: u32) {
        self.election.set_round(round);
    }

    /// Works without a CIB manager (`-s`).
    pub fn set_stand_alone(&mut self) {
        self.stand_alone = true;
    }

    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        match input {
            Input::Started => self.announce_protocol(None),
            Input::Restore(attributes) => self.on_restore(attributes),
            Input::Request(caller, request) => self.on_request(now, caller, request),
            Input::ClientGone(client) => self.watchers.remove(client),
            Input::Peer(message) => self.on_peer_message(now, message),
            Input::Peers(peers) => self.peers.clone_from(peers),
            Input::PeerChanged(change) => self.on_peer_changed(now, change),
            Input::CpuTime(age) => self.age = age,
            Input::Alerts(alerts) => {
                self.alerts =
                    alerts.map(|xml| Alerts::read(xml, now.unix_seconds)).unwrap_or_default();
            }
            Input::Written { tag, rc } => self.on_written(now, tag, rc),
            Input::Erased(node) => self.on_erased(node),
            Input::CibReplaced => self.on_cib_replaced(),
            Input::CibLost => self.on_cib_lost(),
            Input::CibReconnected => self.on_cib_reconnected(),
            Input::Shutdown => self.on_shutdown(),
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        if self.outputs.is_empty() {
            self.notify_watchers();
        }
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.attributes
            .values()
            .filter_map(|attribute| attribute.timer)
            .chain(self.election.next_deadline())
            .chain(self.waiting.next_deadline())
            .chain(self.deleted.next_deadline())
            .chain(self.lost.values().filter_map(|lost| lost.until))
            .min()
    }

    /// True if we write to the CIB.
    pub fn is_writer(&self) -> bool {
        self.election.phase() == Phase::Won
    }

    pub(super) fn log(&mut self, priority: base::log::Priority, text: String) {
        self.outputs.push_back(Output::Log(priority, text));
    }

    pub(super) fn send(&mut self, to: Option<&str>, mut xml: Element) {
        xml.set("t", "attrd");
        xml.set("attr_version", PROTOCOL.to_string());
        if !xml.has("confirm") && xml.get("task") != Some("confirm") {
            xml.set("confirm", "false");
        }
        xml.set("attr_writer", (self.election.phase() as u8).to_string());
        self.outputs.push_back(Output::Send { to: to.map(str::to_owned), xml });
    }

    fn announce_protocol(&mut self, to: Option<&str>) {
        let xml = Element::new("attrd_broadcast_protocol")
            .with("t", "attrd")
            .with("src", "attrd")
            .with("task", "update")
            .with("attr_name", PROTOCOL_ATTRIBUTE)
            .with("attr_value", PROTOCOL.to_string())
            .with("attr_is_private", "1")
            .with("attr_host", self.own_name.as_str())
            .with("attr_host_id", self.own_id.to_string());
        self.send(to, xml);
    }

    /// Restores this node's attributes from the CIB after a respawn, since its fail counts and
    /// promotion scores are still valid. (Upstream discards them.)
    fn on_restore(&mut self, found: &Element) {
        let default_set = format!("status-{}", self.own_id);
        for set in found.children_named("instance_attributes") {
            for nvpair in set.children_named("nvpair") {
                let (Some(name), Some(value)) = (nvpair.get("name"), nvpair.get("value")) else {
                    continue;
                };
                let mut update = Element::new("attrd_restore")
                    .with("src", "attrd")
                    .with("task", "update")
                    .with("attr_name", name)
                    .with("attr_value", value)
                    .with("attr_is_private", "0")
                    .with("attr_host", self.own_name.as_str())
                    .with("attr_host_id", self.own_id.to_string());
                if let Some(id) = set.id().filter(|id| *id != default_set) {
                    update.set("attr_set", id);
                }
                self.send(None, update);
            }
        }
    }

    /// Withdraws from elections.
    fn on_shutdown(&mut self) {
        self.shutting_down = true;
        self.election.reset();
    }

    // --- clients ----------------------------------------------------------------------------

    fn on_request(&mut self, now: Now, caller: Caller, request: &Element) {
        let mut needs_ack = caller.flags & CLIENT_RESPONSE != 0;
        let mut status = ACCEPTED;
        let pending = match request.get("task").unwrap_or("") {
            "update" | "update-both" | "update-delay" => {
                needs_ack = true;
                let messages = self.updates(request.clone());
                let user = reserved::restricted_user(request);
                match user.and_then(|user| Some((user, self.forbidden(now, user, &messages)?))) {
                    None => self.broadcast_update(now, messages, SyncPoint::of(request)),
                    Some((user, name)) => {
                        let text = format!(
                            "Rejecting the update of {name:?} by {user}: only root and hacluster \
                             may make it"
                        );
                        self.log(base::log::Priority::Warning, text);
                        status = FORBIDDEN;
                        None
                    }
                }
            }
            "query" => return self.on_query(caller, request),
            "refresh" => {
                self.write_all(true);
                None
            }
            "clear-failure" => {
                self.broadcast_update(now, vec![request.clone()], SyncPoint::of(request))
            }
            "peer-remove" => {
                self.client_peer_remove(request.clone());
                None
            }
            task => {
                let text = format!(
                    "Rejecting unknown request {task:?} from a client; the client may be newer \
                     than this daemon"
                );
                self.log(base::log::Priority::Warning, text);
                // `CrmExit::InvalidParam`.
                status = 2;
                None
            }
        };
        if let Some(call) = pending {
            self.callers.insert(call, caller);
        } else if needs_ack {
            self.acknowledge(caller, status);
        }
    }

    fn acknowledge(&mut self, caller: Caller, status: i32) {
        let ack = crate::service::acknowledgement("ack", "attrd_ipc_dispatch", status)
            .with("ipc-protocol-version", PROTOCOL.to_string());
        self.outputs.push_back(Output::Respond(caller, ack));
    }

    /// Acknowledges a request that waited for a sync point.
    fn finish_call(&mut self, call: u32, status: i32) {
        if let Some(caller) = self.callers.remove(&call) {
            self.acknowledge(caller, status);
        }
    }

    fn peers_support_lists(&self) -> bool {
        self.minimum_protocol.is_some_and(|minimum| minimum >= FIRST_PROTOCOL_WITH_LISTS)
    }

    /// Converts a client's update into peer messages. A list is split if some peer does not support
    /// lists.
    fn updates(&mut self, mut request: Element) -> Vec<Element> {
        if !request.is_leaf() {
            let host = request.get("attr_host").map(str::to_owned);
            let mut ops: Vec<Element> = request.children().cloned().collect();
            if !self.peers_support_lists() {
                for op in &mut ops {
                    inherit(op, &request);
                }
                return ops.into_iter().flat_map(|op| self.updates(op)).collect();
            }
            request.clear_children();
            for mut op in ops {
                if let (None, Some(host)) = (op.get("attr_host"), &host) {
                    op.set("attr_host", host.as_str());
                }
                self.fill_host(&mut op);
                self.expand_value(&mut op);
                request.push(op);
            }
            return vec![request];
        }
        if request.get("attr_name").is_none() {
            let Some(pattern) = request.get("attr_regex") else {
                let text = "Ignoring a client's update that has no attribute name or pattern. \
                            Report this as a bug in the client";
                self.log(base::log::Priority::Warning, text.into());
                return Vec::new();
            };
            let Ok(expression) = Regex::new(pattern) else {
                let text = format!(
                    "Ignoring a client's update: the attribute pattern {pattern:?} is not a valid \
                     regular expression"
                );
                self.log(base::log::Priority::Warning, text);
                return Vec::new();
            };
            let is_restricted = reserved::restricted_user(&request).is_some();
            let names = self.attributes.keys().filter(|name| expression.is_match(name));
            let names: Vec<String> = names
                .filter(|name| !is_restricted || !reserved::is_reserved(name))
                .cloned()
                .collect();
            if names.is_empty() {
                return Vec::new();
            }
            request.unset("attr_regex");
            // Pacemaker ignores children that are not named `op`.
            let op =
                request.attrs().fold(Element::new("op"), |op, (name, value)| op.with(name, value));
            for name in names {
                request.push(op.clone().with("attr_name", name));
            }
            return self.updates(request);
        }
        self.fill_host(&mut request);
        let known = request.get("attr_name").is_some_and(|name| self.attributes.contains_key(name));
        if request.get("task") == Some("update-delay") && !known {
            self.refuse_delay(request.get("attr_name").unwrap_or(""));
            return Vec::new();
        }
        self.expand_value(&mut request);
        vec![request]
    }

    /// Broadcasts a client's update. Returns a call number if the client waits for a sync point.
    fn broadcast_update(
        &mut self,
        now: Now,
        mut messages: Vec<Element>,
        point: Option<SyncPoint>,
    ) -> Option<u32> {
        let mut call = None;
        if let (Some(point), [message]) = (point, messages.as_mut_slice()) {
            let can_confirm = |name: &String| {
                let protocol = self.protocols.get(&name.to_ascii_lowercase());
                protocol.is_some_and(|protocol| *protocol >= FIRST_PROTOCOL_WITH_CONFIRMATIONS)
            };
            let peers = self.peers.iter().filter(|peer| peer.is_active());
            let peers = peers.filter_map(|peer| peer.name.clone()).filter(can_confirm);
            let peers = peers.filter(|_| point == SyncPoint::Cluster);
            let nodes: Vec<String> = peers.chain([self.own_name.clone()]).collect();
            let number = self.waiting.begin(now.mono, nodes.into_iter());
            message.set("call-id", number.to_string());
            message.set("confirm", if point == SyncPoint::Cluster { "true" } else { "false" });
            call = Some(number);
        }
        for message in messages {
            self.send(None, message);
        }
        call
    }

    /// An update that names no node applies to the local node.
    fn fill_host(&self, request: &mut Element) {
        if request.get("attr_host").is_none_or(str::is_empty) {
            request.set("attr_host", self.own_name.as_str());
            request.set("attr_host_id", self.own_id.to_string());
        }
    }

    fn expand_value(&self, request: &mut Element) {
        let Some(value) = request.get("attr_value") else { return };
        let current = request
            .get("attr_name")
            .and_then(|name| self.attributes.get(name))
            .and_then(|attribute| attribute.value(request.get("attr_host").unwrap_or("")));
        let expanded = expand(value, current);
        request.set("attr_value", expanded);
    }

    fn client_peer_remove(&mut self, mut request: Element) {
        if request.get("attr_host").is_none() {
            let by_id = request
                .get("attr_host_id")
                .and_then(|id| id.parse::<NodeId>().ok())
                .and_then(|id| self.peers.get(id))
                .and_then(|peer| peer.name.clone());
            let Some(name) = by_id else {
                let id = request.get("attr_host_id").unwrap_or("(none)");
                let text = format!(
                    "Cannot remove the attributes of node ID {id}: its name is unknown. Use the \
                     name: `crm_node --force --remove NAME`"
                );
                self.log(base::log::Priority::Error, text);
                return;
            };
            request.set("attr_host", name);
        }
        self.send(None, request);
    }

    fn on_query(&mut self, caller: Caller, request: &Element) {
        let mut reply = self.query(request);
        if let Some(name) = request.get("attr_name").filter(|_| request.has(WATCH)) {
            self.notify_watchers();
            self.watchers.add(caller.client, name, values_of(&self.attributes, name));
            reply.set(WATCH, "1");
        }
        self.outputs.push_back(Output::Respond(caller, reply));
    }

    fn notify_watchers(&mut self) {
        let outdated = self.watchers.take_outdated(|name| values_of(&self.attributes, name));
        self.outputs.extend(outdated.into_iter().map(|(client, name)| {
            let event = Element::new("attrd_changed").with("t", "attrd").with("attr_name", name);
            Output::Notify(client, event)
        }));
    }

    fn query(&self, request: &Element) -> Element {
        let mut reply = Element::new("build_query_reply")
            .with("t", "attrd")
            .with("subt", "query")
            .with("attr_version", PROTOCOL.to_string());
        let name = request.get("attr_name").unwrap_or("");
        let Some(attribute) = self.attributes.get(name) else { return reply };
        reply.set("attr_name", name);
        let node = |host: &str, value: Option<&str>| {
            let mut node = Element::new("node").with("attr_host", host);
            if let Some(value) = value {
                node.set("attr_value", value);
            }
            node
        };
        match request.get("attr_host") {
            Some(host) => {
                let host = if host == "localhost" { &self.own_name } else { host };
                reply.push(node(host, attribute.value(host)));
            }
            None => {
                for value in attribute.values.values() {
                    reply.push(node(&value.host, value.current.as_deref()));
                }
            }
        }
        reply
    }
}

fn values_of(attributes: &BTreeMap<String, Attribute>, name: &str) -> Values {
    let values = attributes.get(name).into_iter().flat_map(|it| it.values.values());
    values.map(|value| (value.host.clone(), value.current.clone())).collect()
}

/// What a client waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SyncPoint {
    /// The local node has applied the update.
    Local,
    /// All nodes have applied it.
    Cluster,
}

impl SyncPoint {
    fn of(request: &Element) -> Option<SyncPoint> {
        match request.get("attr_sync_point")? {
            "local" => Some(SyncPoint::Local),
            "cluster" => Some(SyncPoint::Cluster),
            _ => None,
        }
    }
}

fn is_true(text: Option<&str>) -> bool {
    text.is_some_and(|text| {
        matches!(text.to_ascii_lowercase().as_str(), "1" | "true" | "yes" | "on" | "y")
    })
}

/// A write delay as Pacemaker logs it: `no`, `5s` or `1.500s`.
fn delay_text(delay: Duration) -> String {
    match (delay.as_secs(), delay.subsec_millis()) {
        (0, 0) => "no".to_owned(),
        (0, millis) => format!("{millis}ms"),
        (seconds, 0) => format!("{seconds}s"),
        (seconds, millis) => format!("{seconds}.{millis:03}s"),
    }
}

/// Attributes of a list update are defaults of its `<op>` children.
fn inherit(op: &mut Element, list: &Element) {
    for (name, value) in list.attrs() {
        if !op.has(name) {
            op.set(name, value);
        }
    }
}

/// Builds one value of a `sync-response`. `host` is the node name in lower case.
fn sync_value_xml(attribute: &Attribute, host: &str) -> Element {
    let mut child = Element::new("attrd_add_value_xml").with("attr_name", attribute.name.as_str());
    let mut set = |name: &str, value: Option<&str>| {
        if let Some(value) = value {
            child.set(name, value);
        }
    };
    set("attr_set", attribute.set.as_deref());
    set("attr_set_type", Some(attribute.kind.element()));
    set("attr_key", attribute.key.as_deref());
    set("attr_user", attribute.user.as_deref());
    if let Some(value) = attribute.values.get(host) {
        set("attr_host", Some(&value.host));
        if value.node_id != 0 {
            set("attr_host_id", Some(&value.node_id.to_string()));
        }
        if value.is_remote {
            set("attr_is_remote", Some("1"));
        }
        set("attr_value", value.current.as_deref());
    }
    set("attr_dampening", Some(&attribute.dampening.as_secs().to_string()));
    set("attr_is_private", Some(if attribute.is_private { "1" } else { "0" }));
    set("attrd_is_force_write", Some(if attribute.force_write { "1" } else { "0" }));
    child
}

impl Attrd {
    /// The CIB id of the value's node, if known. For a remote node this is its name.
    pub(super) fn uuid_of(&self, value: &super::values::Value) -> Option<String> {
        if value.is_remote || self.remotes.contains_key(&value.host.to_ascii_lowercase()) {
            return Some(value.host.clone());
        }
        if value.node_id != 0 {
            return Some(value.node_id.to_string());
        }
        self.peers.by_name(&value.host).map(|peer| peer.uuid())
    }
}
