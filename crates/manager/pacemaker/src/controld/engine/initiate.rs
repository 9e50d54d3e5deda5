//! Dispatches graph actions to the nodes that execute them, and handles action timeouts.

use base::NodeId;
use cib::digest::Escaping;

use super::*;
use crate::controld::executor::NodeRef;

/// What another part of this controller has to do for an action.
pub enum Delegated {
    Fence(GraphAction),
    /// Mark the action's guest nodes down.
    GuestsDown(GraphAction),
    /// The node has been ordered to shut down.
    ExpectDown(NodeId),
    /// Route this request locally.
    Controller(Element),
    /// Pass this request to an executor.
    Executors(Element),
}

#[derive(Default)]
pub struct Initiated {
    pub delegated: Option<Delegated>,
    /// There is no result to wait for. Confirm the action after performing `delegated`.
    pub is_done: bool,
}

impl EngineHandler<'_> {
    pub fn initiate(&mut self, action_id: ActionId) -> Initiated {
        let ActionId { transition, action: id } = action_id;
        let Some(action) = self.engine.transitions.action_mut(action_id) else {
            return Initiated::default();
        };
        action.initiated_at = self.cx.now.mono;
        let action = action.clone();
        match action.kind {
            Kind::Pseudo => {
                self.cx.log(
                    Priority::Debug,
                    format!("Pseudo-action {id} ({}) fired and confirmed", action.key()),
                );
                if action.task == Task::MaintenanceNodes {
                    self.send_maintenance(&action);
                }
                let downs_guests = action.task == Task::Fence;
                let delegated = downs_guests.then_some(Delegated::GuestsDown(action));
                Initiated { delegated, is_done: true }
            }
            Kind::Cluster if action.task == Task::Fence => {
                Initiated { delegated: Some(Delegated::Fence(action)), is_done: false }
            }
            Kind::Cluster => self.initiate_cluster(transition, &action),
            Kind::Resource if !self.engine.notified.admit(&action) => {
                let (name, node) = (action.full_key(), action.on_node());
                let text = format!("Not repeating {name} on {node}: nothing has changed since");
                self.cx.log(Priority::Notice, text);
                Initiated { delegated: None, is_done: true }
            }
            // The action would time out. After a stop, that gets a healthy remote node fenced. After
            // a notification, it aborts every transition before the notified action begins.
            Kind::Resource if !self.cx.group.peers().is_active(action.router()) => {
                let (name, node, router) = (action.full_key(), action.on_node(), action.router());
                let text = format!("Skipping {name} on {node}: {router} is not a member");
                self.cx.log(Priority::Notice, text);
                if let Some(skipped) = self.engine.transitions.action_mut(action_id) {
                    skipped.failed = skipped.task != Task::Notify;
                }
                Initiated { delegated: None, is_done: true }
            }
            Kind::Resource => self.initiate_resource(transition, &action),
        }
    }

    fn send_maintenance(&mut self, action: &GraphAction) {
        let request = self.cx.request(
            action.task.as_str(),
            None,
            "crmd",
            "tengine",
            Some(action.xml.clone()),
        );
        self.cx.send_peer(None, &request);
    }

    fn action_key(&self, transition: i32, action: &GraphAction) -> String {
        Key {
            action: action.id,
            transition,
            target_rc: action.target_rc(),
            uuid: self.cx.setup.te_uuid.clone(),
        }
        .to_string()
    }

    fn initiate_cluster(&mut self, transition: i32, action: &GraphAction) -> Initiated {
        let task = &action.task;
        let from_cib = action.xml.get("mode") == Some("cib");
        let node = action.on_node().to_owned();
        let router =
            if from_cib { self.cx.own_name().to_owned() } else { action.router().to_owned() };
        let own = self.cx.is_own(&router);
        let locally = if own { " locally" } else { "" };
        self.cx.log(
            Priority::Notice,
            format!(
                "Requesting controller on {router} perform '{task}' on {node}{locally} | action {}",
                action.id
            ),
        );
        let mut delegated = None;
        if *task == Task::Shutdown {
            if own {
                self.cx.log(Priority::Info, "crm-event: do_shutdown is a local shutdown");
                self.engine.planner.on_own_shutdown_reached();
                return Initiated { delegated: None, is_done: true };
            }
            delegated =
                self.cx.group.peers().by_name(&node).map(|peer| Delegated::ExpectDown(peer.id));
        }
        let key = self.action_key(transition, action);
        let mut request = self.cx.request(
            task.as_str(),
            Some(&router),
            "crmd",
            "tengine",
            Some(action.xml.clone()),
        );
        request.set("transition-key", key);
        if own {
            delegated = Some(Delegated::Controller(request.with("src", self.cx.own_name())));
        } else {
            self.cx.send_peer(Some(&router), &request);
        }
        if action.meta("CRM_meta_op_no_wait") == Some("true") {
            return Initiated { delegated, is_done: true };
        }
        if let Some(graph) = self.engine.transitions.graph_mut(transition) {
            let timeout =
                if action.timeout.is_zero() { graph.network_delay } else { action.timeout };
            let deadline = self.cx.now.mono + timeout + graph.network_delay;
            graph.set_deadline(action.id, deadline);
        }
        Initiated { delegated, is_done: false }
    }

    fn initiate_resource(&mut self, transition: i32, action: &GraphAction) -> Initiated {
        let router = action.router().to_owned();
        let own = self.cx.is_own(&router);
        let key = self.action_key(transition, action);
        let no_wait = action.meta("CRM_meta_op_no_wait") == Some("true");
        let name = action.full_key();
        self.cx.log(
            Priority::Notice,
            format!(
                "Initiating {} operation {name}{} on {}{} | action {}",
                action.task,
                if own { " locally" } else { "" },
                action.on_node(),
                if no_wait { " without waiting" } else { "" },
                action.id
            ),
        );
        let mut xml = action.xml.clone();
        xml.set("transition-key", key);
        let request = self.cx.request("lrm_invoke", Some(&router), "lrmd", "tengine", Some(xml));
        if !no_wait && let Some(graph) = self.engine.transitions.graph_mut(transition) {
            let deadline = self.cx.now.mono + action.timeout + graph.network_delay;
            graph.set_deadline(action.id, deadline);
        }
        let delegated = if own {
            Some(Delegated::Executors(request.with("src", self.cx.own_name())))
        } else {
            self.cx.send_peer(Some(&router), &request);
            None
        };
        Initiated { delegated, is_done: no_wait }
    }

    /// Fails the actions whose result did not arrive in time. `escaping` is how the DC escapes
    /// special characters in parameter digests.
    pub fn fail_overdue_actions(&mut self, escaping: Escaping) {
        let overdue =
            self.engine.transitions.active().flat_map(|graph| {
                graph.overdue(self.cx.now.mono).into_iter().map(|id| (graph.id, id))
            });
        for (transition, id) in Vec::from_iter(overdue) {
            let Some(graph) = self.engine.transitions.graph_mut(transition) else { continue };
            let Some(action) = graph.action_mut(id) else { continue };
            (action.failed, action.timed_out) = (true, true);
            let action = action.clone();
            let node = action.on_node().to_owned();
            let router = action.router().to_owned();
            let own = self.cx.is_own(&router);
            let text = format!(
                "Node {router} did not send {} result (via {}) within {}ms (action timeout plus cluster-delay)",
                action.task,
                if own { "executor" } else { "controller" },
                (action.timeout + graph.network_delay).as_millis()
            );
            self.cx.log(Priority::Error, text);
            graph.finish(id);
            self.abort("Action lost");
            if action.kind == Kind::Resource && is_recordable(&action.task) {
                self.record_lost(transition, &action, &node, own, &router, escaping);
            }
        }
    }

    /// Writes a timeout to the history for an action without a result. `router` is the cluster node
    /// that was to execute it, and `own` is whether that is the local node.
    fn record_lost(
        &mut self,
        transition: i32,
        action: &GraphAction,
        node: &str,
        own: bool,
        router: &str,
        escaping: Escaping,
    ) {
        let Some(rsc) = action.xml.child("primitive") else { return };
        let mut op = OpRecord {
            rsc: rsc.id().unwrap_or("").to_owned(),
            task: action.task.clone(),
            interval_ms: action
                .meta("CRM_meta_interval")
                .and_then(|text| text.parse().ok())
                .unwrap_or(0),
            call_id: -1,
            rc: 1,
            status: status::TIMEOUT,
            key: Some(self.action_key(transition, action)),
            run_time: self.cx.now.unix_seconds,
            rc_change: self.cx.now.unix_seconds,
            params: [("crm_feature_set".to_owned(), self.cx.feature_set.current().to_string())]
                .into(),
            ..OpRecord::default()
        };
        op.exit_reason = if own {
            "Local executor did not return result in time".to_owned()
        } else {
            format!("Controller on {router} did not return result in time")
        };
        let mut resource = Element::new("lrm_resource").with("id", op.rsc.as_str());
        for name in ["type", "class", "provider"] {
            if let Some(value) = rsc.get(name) {
                resource.set(name, value);
            }
        }
        for entry in op.to_xml(router, "controld_record_action_timeout", None, escaping) {
            resource.push(entry);
        }
        let uuid = action.on_node_uuid().to_owned();
        let node_ref = NodeRef { uuid, name: node.to_owned(), host: router.to_owned() };
        let resources = Element::new("lrm_resources").with_child(resource);
        let state = node_ref.state("controld_record_action_timeout", resources);
        let status = Element::new("status").with_child(state);
        self.cx.out.cib_modify(
            CibCall::Plain("lost action"),
            "status",
            cib_option::CAN_CREATE,
            status,
        );
    }
}
