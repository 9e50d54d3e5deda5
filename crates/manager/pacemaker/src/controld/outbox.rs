//! The controller's queued outputs, and the CIB requests that await a reply.

use std::collections::{BTreeMap, VecDeque};

use base::log::Priority;
use xml::Element;

use super::executor::CibRequestKind;
use super::output::{CibRequest, Output, cib_option};

/// The purpose of a pending CIB request, which determines how its reply is handled.
#[derive(Clone, Debug)]
pub(super) enum CibCall {
    /// An update without follow-up. The text names it in the log if it fails.
    Plain(&'static str),
    /// Reads the feature set of the local CIB at start-up.
    FeatureSet,
    /// Reads the cluster options.
    Config,
    /// Reads the local CIB version in order to answer this join offer.
    JoinQuery { offer: Element },
    /// Fetches the DC's newer CIB before the answer to this offer.
    JoinFetch { offer: Element },
    /// Like `JoinQuery`, after `JoinFetch`.
    JoinQueryAgain { offer: Element, has_copy: bool },
    /// Reads the DC's CIB in order to compare it with that of a node that joins late.
    JoinCompare { join_id: u32 },
    /// Distributes the chosen CIB.
    JoinSync { join_id: u32 },
    /// Writes a joined node's state.
    JoinConfirmed { join_id: u32 },
    /// Reads the whole CIB for the scheduler.
    Schedule,
    /// Writes the feature set of the new DC.
    Takeover,
    /// Checks whether the cluster name is set.
    ClusterName,
    /// Writes the state of a fenced node or a remote node.
    Down { target: String },
    /// Reads the history of a remote node whose connection migrated here.
    Adopted { node: String },
    /// Reads a remote node's history after this node rejoined.
    Rejoined { node: String },
    /// Reads the whole CIB in order to decide on a unit that was started outside the cluster.
    SecondCopy { node: String, rsc: String },
    /// Reads the whole CIB in order to decide on the crashes that executors have reported.
    Crashes,
    /// A request on behalf of a node's executor.
    Executor { node: String, kind: CibRequestKind },
}

#[derive(Debug, Default)]
pub(super) struct Outbox {
    outputs: VecDeque<Output>,
    cib_calls: BTreeMap<u64, CibCall>,
    last_tag: u64,
    has_exited: bool,
}

impl Outbox {
    pub(super) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub(super) fn pop(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub(super) fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.push(Output::Log(priority, text.into()));
    }

    /// Requests a load sample ahead of all queued outputs, which may take long to perform.
    pub(super) fn request_load(&mut self) {
        self.outputs.push_front(Output::ReadLoad);
    }

    pub(super) fn exit(&mut self, code: i32) {
        self.has_exited = true;
        self.push(Output::Exit(code));
    }

    /// Whether the process is exiting, so that no further actions may run.
    pub(super) fn has_exited(&self) -> bool {
        self.has_exited
    }

    /// A new tag for a request to the CIB manager or the fencer. It is never 0.
    pub(super) fn next_tag(&mut self) -> u64 {
        self.last_tag += 1;
        self.last_tag
    }

    // --- the CIB ------------------------------------------------------------------------------

    pub(super) fn cib(&mut self, call: CibCall, request: CibRequest) {
        let tag = self.next_tag();
        self.cib_calls.insert(tag, call);
        self.push(Output::Cib(tag, request));
    }

    /// Sends a CIB request that gets no reply.
    pub(super) fn cib_without_reply(&mut self, mut request: CibRequest) {
        request.options |= cib_option::DISCARD_REPLY;
        self.push(Output::Cib(0, request));
    }

    pub(super) fn cib_modify(&mut self, call: CibCall, section: &str, options: u32, data: Element) {
        self.cib(call, CibRequest::modify(section, options, data));
    }

    /// Makes the local CIB manager the primary instance, or a secondary one.
    pub(super) fn cib_primary(&mut self, primary: bool) {
        self.cib(
            CibCall::Plain("primary"),
            CibRequest {
                op: if primary { "cib_master" } else { "cib_slave" },
                section: None,
                options: cib_option::SCOPE_LOCAL,
                data: None,
                host: None,
                user: None,
            },
        );
    }

    pub(super) fn set_option(&mut self, name: &str, value: &str) {
        let set = "cib-bootstrap-options";
        let config = Element::new("crm_config").with_child(
            Element::new("cluster_property_set").with("id", set).with_child(
                Element::new("nvpair")
                    .with("id", format!("{set}-{name}"))
                    .with("name", name)
                    .with("value", value),
            ),
        );
        self.cib_modify(CibCall::Plain("cluster option"), "crm_config", 0, config);
    }

    /// Sets the permanent `standby` attribute. `node` is a `<node>` element with an `id`.
    pub(super) fn write_standby(&mut self, node: Element, value: &str) {
        let set = format!("nodes-{}", node.id().unwrap_or_default());
        let attribute = Element::new("nvpair")
            .with("id", format!("{set}-standby"))
            .with("name", "standby")
            .with("value", value);
        let attributes = Element::new("instance_attributes").with("id", set).with_child(attribute);
        let nodes = Element::new("nodes").with_child(node.with_child(attributes));
        self.cib_modify(CibCall::Plain("start state"), "nodes", cib_option::CAN_CREATE, nodes);
    }

    /// The number of pending CIB updates that scheduling and joins wait for.
    pub(super) fn n_cib_writes(&self) -> usize {
        self.cib_calls
            .values()
            .filter(|call| {
                matches!(
                    call,
                    CibCall::Plain(_)
                        | CibCall::Executor { kind: CibRequestKind::Plain(_), .. }
                        | CibCall::JoinConfirmed { .. }
                        | CibCall::Takeover
                        | CibCall::ClusterName
                )
            })
            .count()
    }

    /// Returns the purpose of the request whose reply has arrived.
    pub(super) fn take_cib_call(&mut self, tag: u64) -> Option<CibCall> {
        self.cib_calls.remove(&tag)
    }

    /// Call when the connection to the CIB manager is lost.
    pub(super) fn clear_cib_calls(&mut self) {
        self.cib_calls.clear();
    }

    /// Whether an update of the operation history awaits its reply.
    pub(super) fn is_writing_history(&self) -> bool {
        self.cib_calls
            .values()
            .any(|call| matches!(call, CibCall::Executor { kind: CibRequestKind::History, .. }))
    }
}
