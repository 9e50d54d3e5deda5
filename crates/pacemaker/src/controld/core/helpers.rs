//! Helpers for all handlers: queueing state machine inputs, peer messages, and CIB and attribute
//! requests.

use super::*;

impl Controller {
    pub(in crate::controld) fn own_name(&self) -> &str {
        self.group.own_name()
    }

    pub(in crate::controld) fn is_own(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(self.group.own_name())
    }

    pub(in crate::controld) fn own_uuid(&self) -> String {
        self.group.own_id().to_string()
    }

    pub(in crate::controld) fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// Requests a load sample ahead of all queued outputs, which may take long to perform.
    pub(in crate::controld) fn request_load(&mut self) {
        self.outputs.push_front(Output::ReadLoad);
    }

    /// Seconds since 1970, unsigned as in the cluster protocol.
    pub(in crate::controld) fn epoch(&self) -> u64 {
        u64::try_from(self.now.epoch).unwrap_or(0)
    }

    /// Runs the configured alerts for an event, if the executor is connected.
    pub(in crate::controld) fn alert(&mut self, event: &alerts::Event<'_>) {
        if self.alerts.is_empty() || !self.connected.contains(&Service::Executor) {
            return;
        }
        for call in self.alerts.calls(event) {
            self.output(Output::Alert(call));
        }
    }

    pub(in crate::controld) fn log(&mut self, priority: Priority, text: impl Into<String>) {
        self.outputs.push_back(Output::Log(priority, text.into()));
    }

    pub(in crate::controld) fn queue_input(
        &mut self,
        input: FsmInput,
        cause: Cause,
        origin: &'static str,
    ) {
        self.fsm.push(Event { cause, ..internal(input, origin) });
    }

    pub(in crate::controld) fn queue_input_first(
        &mut self,
        input: FsmInput,
        cause: Cause,
        origin: &'static str,
    ) {
        self.fsm.push_front(Event { cause, ..internal(input, origin) });
    }

    /// Puts an input and the message that caused it at the front of the queue.
    pub(in crate::controld) fn queue_message_input(
        &mut self,
        input: FsmInput,
        message: &Element,
        origin: &'static str,
    ) {
        let message = Some(message.clone());
        self.fsm.push_front(Event { cause: Cause::Message, message, ..internal(input, origin) });
    }

    /// Queues actions without an input.
    pub(in crate::controld) fn queue_actions(
        &mut self,
        actions: Actions,
        message: Option<&Element>,
    ) {
        let message = message.cloned();
        let event = Event { actions, message, ..internal(FsmInput::Null, "queue_actions") };
        self.fsm.push(event);
    }

    /// An action failed: handle this input before anything else.
    pub(in crate::controld) fn raise_error(&mut self, input: FsmInput, origin: &'static str) {
        self.fsm.interrupt(internal(input, origin));
    }

    pub(in crate::controld) fn after(&self, span: Duration) -> Option<Time> {
        Some(self.now.mono + span)
    }

    /// A new request envelope.
    pub(in crate::controld) fn request(
        &mut self,
        task: &str,
        host_to: Option<&str>,
        sys_to: &str,
        sys_from: &str,
        data: Option<Element>,
    ) -> Element {
        let reference = self.references.next(task, sys_from, self.epoch());
        let version = self.feature_set.current();
        let what = Request { task, host_to, sys_to, sys_from, version };
        let mut request = envelope::request("controld", &what, &reference, data);
        self.feature_set.add_to_request(&mut request);
        request
    }

    /// Multicasts to the controllers' group, to one node or to all.
    pub(in crate::controld) fn send_peer(&mut self, to: Option<&str>, message: &Element) {
        let kind = Kind::of_subsystem(message.get("crm_sys_to").unwrap_or(""));
        let to = match to.filter(|name| !name.is_empty()) {
            None => crate::cluster::message::To::All,
            Some(name) => {
                let id = self.group.peers().by_name(name).map(|peer| peer.id).or_else(|| {
                    self.group
                        .names()
                        .iter()
                        .find(|(_, known)| known.eq_ignore_ascii_case(name))
                        .map(|(id, _)| *id)
                });
                let Some(id) = id else {
                    let task = message.get("crm_task").unwrap_or("").to_owned();
                    self.log(
                        Priority::Warning,
                        format!("Could not send {task} message to unknown node {name}"),
                    );
                    return;
                };
                crate::cluster::message::To::Node { id, name: name.to_owned() }
            }
        };
        self.group.send(&to, kind, message);
    }

    pub(in crate::controld) fn cib(&mut self, call: CibCall, request: CibRequest) -> u64 {
        let tag = self.next_tag;
        self.next_tag += 1;
        self.cib_calls.insert(tag, call);
        self.output(Output::Cib(tag, request));
        tag
    }

    /// Sends a CIB request that gets no reply.
    pub(in crate::controld) fn cib_without_reply(&mut self, mut request: CibRequest) {
        request.options |= cib_option::DISCARD_REPLY;
        self.output(Output::Cib(0, request));
    }

    pub(in crate::controld) fn cib_modify(
        &mut self,
        call: CibCall,
        section: &str,
        options: u32,
        data: Element,
    ) -> u64 {
        self.cib(call, CibRequest::modify(section, options, data))
    }

    pub(in crate::controld) fn cib_delete_xpath(
        &mut self,
        what: &'static str,
        xpath: String,
        options: u32,
    ) {
        self.flush_history();
        let request = CibRequest::delete(xpath, options | cib_option::MULTIPLE);
        self.cib(CibCall::Plain(what), request);
    }

    /// Updates a node attribute; `None` deletes it.
    pub(in crate::controld) fn set_attribute(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
    ) {
        self.update_attribute(node, name, value, false);
    }

    /// Updates an attribute that is shared with all nodes but not written to the CIB.
    pub(in crate::controld) fn set_private_attribute(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
    ) {
        self.update_attribute(node, name, value, true);
    }

    fn update_attribute(&mut self, node: &str, name: &str, value: Option<&str>, private: bool) {
        let mut update = Element::new("create_attrd_op")
            .with("t", "attrd")
            .with("src", "crmd")
            .with("task", "update")
            .with("attr_name", name)
            .with("attr_host", node)
            .with("attr_is_remote", if self.is_remote_node(node) { "1" } else { "0" })
            .with("attr_is_private", if private { "1" } else { "0" });
        if let Some(value) = value {
            update.set("attr_value", value);
        }
        if let Some(peer) = self.group.peers().by_name(node) {
            update.set("attr_host_id", peer.uuid());
        }
        self.output(Output::Attrd(update));
    }
}
