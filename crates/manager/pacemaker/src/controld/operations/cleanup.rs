//! Handles the cleanup requests that need no executor: clearing failures, and deleting history
//! directly from the CIB.

use cib::task::OpKey;

use super::*;
use crate::controld::transition::key::Key;

impl OperationsHandler<'_> {
    pub fn clear_failcount(&mut self, message: &Element) {
        let Some(data) = envelope::data(message) else { return };
        let Some(rsc) = data.children().find(|child| child.has("type")).and_then(Element::id)
        else {
            return;
        };
        let (rsc, node) = (rsc.to_owned(), data.get("on_node").unwrap_or("").to_owned());
        let meta = |name: &str| data.child("attributes").and_then(|a| a.get(name));
        let operation = meta("CRM_meta_clear_failure_op").map(str::to_owned);
        let interval = meta("CRM_meta_clear_failure_interval").map(str::to_owned);
        let mut clear = Element::new("create_attrd_op")
            .with("t", "attrd")
            .with("src", "crmd")
            .with("task", "clear-failure")
            .with("attr_host", node.as_str())
            .with("attr_is_remote", if self.is_remote_node(&node) { "1" } else { "0" })
            .with("attr_resource", rsc.as_str());
        if let Some(operation) = &operation {
            clear.set("attr_clear_operation", operation.as_str());
        }
        if let Some(interval) = &interval {
            clear.set("attr_clear_interval", interval.as_str());
        }
        self.cx.out.push(Output::Attrd(clear));
        let which = match (&operation, &interval) {
            (Some(operation), Some(interval)) => {
                let ms = base::interval::parse_ms(interval).unwrap_or(0);
                let key = OpKey::new(&rsc, &Task::from(operation.as_str()), ms);
                format!("@id='{rsc}_last_failure_0' and @operation_key='{key}'")
            }
            _ => format!("@id='{rsc}_last_failure_0'"),
        };
        let xpath = format!(
            "/cib/status/node_state[@uname='{node}']/lrm/lrm_resources/lrm_resource[@id='{rsc}']/lrm_rsc_op[{which}]"
        );
        self.delete_state("failure record", xpath, 0);
        let now = self.cx.now;
        if let Some(executor) = self.state.executors.of(&node) {
            executor.clear_failure(now, &rsc);
        }
        if self.cx.is_own(&node)
            && let Some(remote) = self.state.executors.remote_mut(&rsc)
        {
            remote.connection.clear_failure(now);
        }
        // Confirm the action here, because no result will arrive through the CIB.
        if let Some(key) = message.get("transition-key").and_then(Key::parse)
            && self.cx.flags.is_dc
            && key.uuid == self.cx.setup.te_uuid
            && key.transition == self.engine.latest_graph().id
        {
            self.engine.confirm_action(key.action);
        }
    }

    pub fn delete_history_from_cib(&mut self, message: &Element) {
        let Some(data) = envelope::data(message).cloned() else { return };
        let Some(rsc) = data.children().find(|c| c.has("type")).and_then(Element::id) else {
            return;
        };
        let (rsc, node) = (rsc.to_owned(), data.get("on_node").unwrap_or("").to_owned());
        let xpath = format!(
            "/cib/status/node_state[@uname='{node}']/lrm/lrm_resources/lrm_resource[@id='{rsc}']"
        );
        self.delete_state("resource history", xpath, cib_option::QUORUM_OVERRIDE);
        self.acknowledge_delete(message, &data, &rsc, &node, 0);
        if self.cx.flags.is_dc && message.get("crm_sys_from") != Some("tengine") {
            self.engine().abort("Resource history deleted");
        }
    }

    /// Acknowledges a deletion that did not involve an executor.
    fn acknowledge_delete(
        &mut self,
        message: &Element,
        data: &Element,
        rsc: &str,
        node: &str,
        rc: i32,
    ) {
        let sys = message.get("crm_sys_from").unwrap_or("tengine").to_owned();
        let requester = Requester {
            host: message.get("src").filter(|_| sys != "tengine").map(str::to_owned),
            sys,
            key: message
                .get("transition-key")
                .or_else(|| data.get("transition-key"))
                .map(str::to_owned),
        };
        let op = OpRecord {
            rsc: rsc.to_owned(),
            task: Task::Delete,
            // The placeholder for a result that did not come from an executor.
            call_id: 999_999_999,
            rc,
            key: requester.key.clone(),
            run_time: self.cx.now.unix_seconds,
            ..OpRecord::default()
        };
        let uuid = data
            .get("on_node_uuid")
            .map(str::to_owned)
            .or_else(|| self.cx.group.peers().by_name(node).map(|peer| peer.uuid()))
            .unwrap_or_else(|| node.to_owned());
        let host = if self.is_remote_node(node) { self.cx.own_name() } else { node }.to_owned();
        self.acknowledge(&requester, &op, &NodeRef { uuid, name: node.to_owned(), host });
    }
}
