//! [`Context`]: what every handler borrows from the controller in addition to its own state. See
//! [`core`](super::core) for the handlers.

mod route;

use std::time::Duration;

use base::log::Priority;
use base::{Now, Time};
use xml::Element;

use super::connections::Connections;
use super::fsm::{Action, Event, Fsm};
use super::members::feature_set::FeatureSetNegotiation;
use super::members::quorum::Quorum;
use super::options::Options;
use super::outbox::Outbox;
use super::output::{LastQuorum, Output, Service};
use crate::alerts::{self, Alerts};
use crate::cluster::envelope::{self, References, Request};
use crate::cluster::group::Group;
use crate::cluster::message::{Kind, To};
pub(super) use route::Recipient;

/// Settings that are fixed at start-up.
#[derive(Clone, Debug)]
pub struct Setup {
    /// A random UUID that identifies this process in transition keys.
    pub te_uuid: String,
    /// Our version, for `dc-version`.
    pub version: String,
    /// Corosync's `totem.cluster_name`.
    pub cluster_name: Option<String>,
    /// The number of nodes in Corosync's configuration, if known.
    pub n_configured: Option<usize>,
    /// As with a witness and `lms`. Even a majority may then have missed changes.
    pub minority_may_have_quorum: bool,
    /// Whether this node has the worker, or else the alert program that finishes jobs.
    pub finishes_jobs: bool,
    /// Whether an sbd process runs here.
    pub have_watchdog: bool,
    /// The state of sbd that this node publishes, if it is known.
    pub sbd: Option<::cib::fencing::watchdog::Sbd>,
    /// The value that the previous run stored last with `Output::StoreLastQuorum`.
    pub last_quorum: Option<LastQuorum>,
    /// `PCMK_node_start_state`.
    pub start_state: Option<String>,
    /// `PCMK_node_action_limit`.
    pub node_action_limit: Option<u32>,
    pub n_cores: u32,
    /// Part of the client name that the fencer reports for this controller.
    pub pid: u32,
    /// pacemakerd restarted this daemon, so resources may be running.
    pub respawned: bool,
    /// The time zone's offset at a Unix time, for rules. The simulator has a fixed one.
    pub local_offset: fn(i64) -> i32,
}

impl Setup {
    /// If so many nodes have compared their CIBs, no other node has an acknowledged change.
    pub(super) fn n_to_compare(&self) -> usize {
        let all = self.n_configured.unwrap_or(0);
        if self.minority_may_have_quorum { all } else { all / 2 + 1 }
    }
}

/// The state machine's flags (upstream's input register). Handlers can only read them.
#[derive(Debug, Default)]
pub(super) struct Flags {
    pub is_dc: bool,
    /// This controller is shutting down.
    pub shutdown: bool,
    /// Exit with a status that keeps pacemakerd from respawning this daemon.
    pub stay_down: bool,
    /// The cluster options have been read from the CIB.
    pub read_config: bool,
    /// A membership has arrived from the quorum service.
    pub membership: bool,
    /// The peer cache has reported its first change.
    pub peer_data: bool,
    /// An error forced the shutdown.
    pub in_recovery: bool,
    /// The connection to the scheduler (policy engine) is needed.
    pub pe_required: bool,
    /// The start-up is complete.
    pub started: bool,
    /// This controller has left the controllers' process group on purpose.
    pub left_group: bool,
    /// The local CIB had never been changed when this controller started, and has not been since.
    pub cib_is_new: bool,
    /// This node has become DC and not yet written options such as `dc-version`.
    pub dc_options_due: bool,
}

/// Read access to the controller's settings and state, and the means to send messages, queue
/// outputs and queue inputs of the state machine.
pub(super) struct Context<'a> {
    pub now: Now,
    pub setup: &'a Setup,
    pub options: &'a Options,
    pub alerts: &'a Alerts,
    pub flags: &'a Flags,
    pub quorum: &'a Quorum,
    pub feature_set: &'a FeatureSetNegotiation,
    pub connections: &'a Connections,
    /// The event whose actions are being executed.
    pub current: &'a Event,
    /// Only the join protocol and elections change it.
    pub dc_name: &'a mut Option<String>,
    pub group: &'a mut Group,
    pub references: &'a mut References,
    pub fsm: &'a mut Fsm,
    pub out: &'a mut Outbox,
}

impl Context<'_> {
    /// Lends the context to another handler.
    pub(super) fn reborrow(&mut self) -> Context<'_> {
        Context {
            dc_name: self.dc_name,
            group: self.group,
            references: self.references,
            fsm: self.fsm,
            out: self.out,
            ..*self
        }
    }

    pub(super) fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.out.log(priority, text);
    }

    /// Postpones `action` and the remaining actions of the current event.
    pub(super) fn stall(&mut self, action: Action) {
        self.fsm.stall(action, self.current);
    }

    /// Ends the process. A `code` of 0 becomes 100 (`CrmExit::Fatal`, no respawn) with `stay_down`,
    /// or else 1 with `in_recovery`.
    pub(super) fn halt(&mut self, code: i32) {
        let code = if self.flags.stay_down && code == 0 { 100 } else { code };
        let code = if self.flags.in_recovery && code == 0 { 1 } else { code };
        self.out.exit(code);
    }

    pub(super) fn own_name(&self) -> &str {
        self.group.own_name()
    }

    pub(super) fn is_own(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(self.group.own_name())
    }

    pub(super) fn own_uuid(&self) -> String {
        self.group.own_id().to_string()
    }

    /// Seconds since 1970, unsigned as in the cluster protocol.
    pub(super) fn unix_seconds(&self) -> u64 {
        u64::try_from(self.now.unix_seconds).unwrap_or(0)
    }

    pub(super) fn after(&self, span: Duration) -> Option<Time> {
        Some(self.now.mono + span)
    }

    /// Runs the configured alerts for an event, if the executor is connected.
    pub(super) fn alert(&mut self, event: &alerts::Event<'_>) {
        if self.alerts.is_empty() || !self.connections.has(Service::Executor) {
            return;
        }
        for call in self.alerts.calls(event) {
            self.out.push(Output::Alert(call));
        }
    }

    /// A new request envelope.
    pub(super) fn request(
        &mut self,
        task: &str,
        host_to: Option<&str>,
        sys_to: &str,
        sys_from: &str,
        data: Option<Element>,
    ) -> Element {
        let reference = self.references.next(task, sys_from, self.unix_seconds());
        let version = self.feature_set.current();
        let what = Request { task, host_to, sys_to, sys_from, version };
        let mut request = envelope::request("controld", &what, &reference, data);
        self.feature_set.add_to_request(&mut request);
        request
    }

    pub(super) fn unset_dc(&mut self) {
        if let Some(dc) = self.dc_name.take() {
            self.log(Priority::Info, format!("Unset DC {dc}"));
        }
    }

    /// Multicasts to the controllers' group, to one node or to all.
    pub(super) fn send_peer(&mut self, to: Option<&str>, message: &Element) {
        let kind = Kind::of_subsystem(message.get("crm_sys_to").unwrap_or(""));
        let Some(name) = to.filter(|name| !name.is_empty()) else {
            return self.group.send(&To::All, kind, message);
        };
        match self.group.id_of(name) {
            Some(id) => self.group.send(&To::Node { id, name: name.to_owned() }, kind, message),
            None => {
                let task = message.get("crm_task").unwrap_or("");
                let text = format!(
                    "Could not send {task} message to unknown node {name}; dropping the message. \
                     `crm_node --list` shows the known nodes"
                );
                self.log(Priority::Warning, text);
            }
        }
    }

    /// Updates a node attribute; `None` deletes it.
    pub(super) fn update_attribute(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
        flags: AttributeFlags,
    ) {
        let mut update = Element::new("create_attrd_op")
            .with("t", "attrd")
            .with("src", "crmd")
            .with("task", "update")
            .with("attr_name", name)
            .with("attr_host", node)
            .with("attr_is_remote", if flags.is_remote { "1" } else { "0" })
            .with("attr_is_private", if flags.is_private { "1" } else { "0" });
        if let Some(value) = value {
            update.set("attr_value", value);
        }
        if let Some(peer) = self.group.peers().by_name(node) {
            update.set("attr_host_id", peer.uuid());
        }
        self.out.push(Output::Attrd(update));
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct AttributeFlags {
    /// The attribute belongs to a remote node.
    pub is_remote: bool,
    /// It is shared with all nodes but not written to the CIB.
    pub is_private: bool,
}
