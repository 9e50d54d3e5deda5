//! The executor's state machine: resources, their queues, recurring actions, notifications.
//!
//! Each resource runs one action at a time and queues the others in order. An action that is
//! waiting for its start delay blocks those behind it. Resources are independent of each other. A
//! recurring action runs again one interval after each completion. Source:
//! `spec/pacemaker-cluster.md` §16.1.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use agents::class::{AgentName, Class};
use agents::watch::{Change, Subject};
use agents::{Call, Outcome};
use base::{Now, Time};
use cib::task::Task;
use pacemaker_client::remote::proxy::FORWARD;
use qb::access::IpcService;
use xml::Element;

use super::clients::{Clients, NodeKind, Transport};
use super::command::{Cmd, JobId};
use super::event_state::Budget;
use super::queue::expire;
use super::resources::{Resource, Resources};
use super::wire::{self, EACCES, EINPROGRESS, EINVAL, ENODEV, EOPNOTSUPP};

#[derive(Debug)]
pub enum Input<'a> {
    Connected {
        /// Assigned by the shell.
        client: u64,
        /// Returned to the client when it registers.
        uuid: String,
        /// Root or the cluster user.
        privileged: bool,
    },
    /// A controller connected over the network and passed TLS authentication.
    ControllerConnected {
        /// Assigned by the shell.
        client: u64,
        /// Returned to the client when it registers.
        uuid: String,
    },
    /// On a remote node: the last client disconnected, including proxied tools.
    LastClientDisconnected,
    Disconnected {
        client: u64,
    },
    Request {
        client: u64,
        request: &'a Element,
    },
    Ended {
        job: JobId,
        outcome: Outcome,
        /// The agent's stderr, or its stdout if stderr is empty.
        output: String,
    },
    /// The connection to the fencer was lost, so the state of its devices is unknown.
    FencerLost,
    /// One of the resource's subjects has changed.
    Changed {
        resource: &'a str,
        change: Change,
    },
}

#[derive(Debug, PartialEq)]
pub enum Output {
    /// Respond to the request that is being handled.
    Respond {
        client: u64,
        reply: Element,
    },
    Notify {
        client: u64,
        event: Element,
    },
    /// Run an agent, then report the result with [`Input::Ended`].
    Start {
        job: JobId,
        call: Call,
    },
    /// Pass the action to the fencer, then report the result with [`Input::Ended`].
    Fence {
        job: JobId,
        call: Call,
    },
    /// Kill a job. [`Input::Ended`] must still follow.
    Kill {
        job: JobId,
        /// Kill the whole process group.
        group: bool,
        /// True if the job timed out, false if it was cancelled.
        is_late: bool,
    },
    /// From now on, report changes of only these subjects of the resource with [`Input::Changed`].
    Watch {
        resource: String,
        subjects: Vec<Subject>,
    },
    /// Run an alert agent. The result is not reported back.
    Alert {
        id: String,
        path: String,
        env: BTreeMap<String, String>,
        timeout: Duration,
    },
    /// This controller now proxies IPC between local tools and the cluster.
    ProviderRegistered {
        client: u64,
        /// The cluster serves schemas to remote nodes.
        has_schemas: bool,
    },
    /// A proxied message from the cluster to a local tool (`<lrmd_ipc_proxy …>`).
    Forward {
        client: u64,
        message: Element,
    },
    /// Check the watchdog timeout against the local sbd.
    CheckWatchdog {
        /// The value of `stonith-watchdog-timeout`.
        value: String,
    },
}

#[derive(Debug, Default)]
pub struct Core {
    clients: Clients,
    pub(super) resources: Resources,
    /// The resource that each job belongs to.
    pub(super) running: BTreeMap<JobId, String>,
    /// Running actions whose resource has been unregistered.
    pub(super) orphans: Vec<Cmd>,
    last_call_id: u32,
    /// Sequence number of the last alert.
    last_alert: u32,
    pub(super) last_job: u64,
    pub(super) outputs: VecDeque<Output>,
    pub(super) follows_changes: bool,
    pub(super) budgets: BTreeMap<Change, Budget>,
}

impl Core {
    pub fn new() -> Core {
        Core::default()
    }

    /// Creates the executor of a remote node. `start_state` is `PCMK_node_start_state`.
    pub fn of_remote_node(started: Time, start_state: Option<String>) -> Core {
        Core { clients: Clients::of_remote_node(started, start_state), ..Core::default() }
    }

    /// Makes the executor act on changes of its host.
    #[must_use]
    pub fn following_changes(self) -> Core {
        Core { follows_changes: true, ..self }
    }

    /// Only tests call this, to reach the wrap.
    pub fn set_last_call_id(&mut self, id: u32) {
        self.last_call_id = id;
    }

    pub fn handle_input(&mut self, now: Now, input: Input<'_>) {
        match input {
            Input::Connected { client, uuid, privileged } => {
                self.clients.add(client, Transport::Local { privileged }, uuid);
            }
            Input::ControllerConnected { client, uuid } => {
                self.clients.add(client, Transport::Network, uuid);
                // Lets the previous controller detect that another one has taken over.
                self.broadcast(&wire::new_client());
            }
            Input::LastClientDisconnected => self.drop_recurring(now, None),
            Input::Disconnected { client } => self.on_disconnect(now, client),
            Input::Request { client, request } => self.on_request(now, client, request),
            Input::Ended { job, outcome, output } => self.on_ended(now, job, outcome, output),
            Input::FencerLost => self.on_fencer_lost(now),
            Input::Changed { resource, change } => self.on_change(now, resource, change),
        }
    }

    /// Safe to call early, late or repeatedly.
    pub fn handle_timeout(&mut self, now: Now) {
        for id in self.resources.due(now.mono) {
            let Some(rsc) = self.resources.get_mut(&id) else { continue };
            let mut at = 0;
            while at < rsc.recurring.len() {
                if rsc.recurring[at].not_before.is_none_or(|due| due <= now.mono) {
                    let mut cmd = rsc.recurring.remove(at);
                    cmd.not_before = None;
                    cmd.queued_at = now.mono;
                    rsc.pending.push_back(cmd);
                } else {
                    at += 1;
                }
            }
            if let Some(cmd) = &mut rsc.active {
                expire(now, cmd, &mut self.outputs);
            }
            self.run_next(now, &id);
            self.report_crash(now, &id);
            self.check_copy(now, &id);
        }
        for cmd in &mut self.orphans {
            expire(now, cmd, &mut self.outputs);
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let orphans = self.orphans.iter().filter_map(|cmd| cmd.deadline);
        orphans.chain(self.resources.next_deadline()).min()
    }

    pub(super) fn next_call_id(&mut self) -> u32 {
        // Clients read the id as a signed number, and 0 as an error.
        self.last_call_id = (self.last_call_id.wrapping_add(1) & 0x7fff_ffff).max(1);
        self.last_call_id
    }

    /// Whether any action is running or queued.
    pub fn is_busy(&self) -> bool {
        !self.orphans.is_empty()
            || self.resources.iter().any(|(_, rsc)| rsc.active.is_some() || !rsc.pending.is_empty())
    }

    // --- clients ----------------------------------------------------------------------------

    fn on_disconnect(&mut self, now: Now, client: u64) {
        self.clients.remove(client);
        if self.clients.node_kind() == NodeKind::ClusterNode {
            self.drop_recurring(now, Some(client));
        }
        // On a remote node, recurring actions continue: another controller may be taking over.
    }

    /// Cancels the recurring actions of one client, or of all clients, on resources that were
    /// registered with `OPT_DROP_RECURRING`.
    fn drop_recurring(&mut self, now: Now, client: Option<u64>) {
        let ids: Vec<String> = self
            .resources
            .iter()
            .filter(|(_, rsc)| rsc.drop_recurring)
            .map(|(id, _)| id.clone())
            .collect();
        for id in ids {
            let Some(rsc) = self.resources.get(&id) else { continue };
            let all = rsc.recurring.iter().chain(&rsc.pending).chain(&rsc.active);
            let owned: Vec<(Task, u32)> = all
                .filter(|cmd| {
                    client.is_none_or(|client| cmd.client == client) && cmd.interval_ms > 0
                })
                .map(|cmd| (cmd.action.clone(), cmd.interval_ms))
                .collect();
            for (action, interval_ms) in owned {
                self.cancel(now, &id, &action, interval_ms);
            }
        }
    }

    fn reply(&mut self, client: u64, reply: Element) {
        self.outputs.push_back(Output::Respond { client, reply });
    }

    pub(super) fn broadcast(&mut self, event: &Element) {
        for client in self.clients.listeners() {
            self.outputs.push_back(Output::Notify { client, event: event.clone() });
        }
    }

    /// Notifies clients of a completed action, according to the options of its request.
    pub(super) fn notify_completion(&mut self, cmd: &mut Cmd, deleted: bool) {
        let result = (cmd.outcome.rc, cmd.outcome.status);
        if cmd.reported == Some(result) && cmd.options & wire::OPT_NOTIFY_CHANGES != 0 {
            return;
        }
        cmd.reported = Some(result);
        let event = cmd.notification(deleted);
        if cmd.options & wire::OPT_NOTIFY_ORIGINATOR != 0 {
            if self.clients.is_connected(cmd.client) {
                self.outputs.push_back(Output::Notify { client: cmd.client, event });
            }
        } else {
            self.broadcast(&event);
        }
    }

    // --- requests ---------------------------------------------------------------------------

    fn on_request(&mut self, now: Now, client: u64, request: &Element) {
        // Incremented for every message, as upstream does, so the call ids of actions have gaps.
        let call_id = self.next_call_id();
        let op = request.get("lrmd_op").unwrap_or_default();
        if !self.clients.is_connected(client) {
            return;
        }
        if !IpcService::Executor.allows(self.clients.is_privileged(client), op) {
            return self.reply(client, wire::reply("process_lrmd_message", EACCES, call_id));
        }
        let rsc = wire::data(request, "lrmd_rsc");
        let rsc_id = rsc.and_then(|rsc| rsc.get("lrmd_rsc_id")).unwrap_or_default();
        let mut rc = 0;
        let mut notify = false;
        match op {
            "register" => {
                let (reply, provides) = self.clients.register(now.mono, client, request, call_id);
                self.reply(client, reply);
                if provides {
                    let has_schemas = wire::has_schemas(request);
                    self.outputs.push_back(Output::ProviderRegistered { client, has_schemas });
                }
                return;
            }
            FORWARD if self.clients.node_kind() == NodeKind::RemoteNode => {
                self.outputs.push_back(Output::Forward { client, message: request.clone() });
            }
            "lrmd_rsc_register" => {
                rc = self.register(now, request, rsc);
                notify = true;
            }
            "lrmd_rsc_unregister" => {
                rc = self.unregister(now, rsc_id);
                notify = rc == 0 || rc == EINPROGRESS;
            }
            "lrmd_rsc_info" => {
                let reply = wire::reply("process_lrmd_get_rsc_info", 0, call_id);
                let reply = match self.resources.get(rsc_id) {
                    Some(rsc) => with_agent(reply, rsc_id, &rsc.agent),
                    None => wire::reply("process_lrmd_get_rsc_info", ENODEV, call_id),
                };
                return self.reply(client, reply);
            }
            "lrmd_rsc_exec" => {
                let accepted = match rsc {
                    Some(rsc) if !rsc_id.is_empty() => {
                        self.resources.get(rsc_id).map(|_| rsc).ok_or(ENODEV)
                    }
                    _ => Err(EINVAL),
                };
                match accepted {
                    Ok(rsc) => {
                        let answer = i32::try_from(call_id).unwrap_or(i32::MAX);
                        // The return code of an accepted action is its call id.
                        self.reply(client, wire::reply("process_lrmd_message", answer, call_id));
                        let cmd = Cmd::from_request(now, client, call_id, request, rsc);
                        return self.schedule(now, cmd);
                    }
                    Err(code) => rc = code,
                }
            }
            "lrmd_rsc_cancel" => {
                rc = match rsc {
                    None => EINVAL,
                    Some(_) if rsc_id.is_empty() => EINVAL,
                    Some(_) if !self.resources.contains(rsc_id) => ENODEV,
                    Some(rsc) => {
                        let action = Task::from_attribute(rsc.get("lrmd_rsc_action"));
                        let interval_ms = wire::number(rsc, "lrmd_rsc_interval");
                        if self.cancel(now, rsc_id, &action, interval_ms) { 0 } else { EOPNOTSUPP }
                    }
                };
            }
            wire::STOP_COPY => match rsc {
                Some(rsc) => {
                    self.stop_copy(now, Cmd::from_request(now, client, call_id, request, rsc))
                }
                None => rc = EINVAL,
            },
            wire::ADVANCE_MONITOR => match rsc {
                Some(rsc) => self.advance_monitor(rsc_id, wire::number(rsc, "lrmd_rsc_interval")),
                None => rc = EINVAL,
            },
            "lrmd_rsc_poke" => notify = true,
            "lrmd_check" => {
                let value = request
                    .descendants()
                    .find_map(|element| element.get("lrmd_watchdog"))
                    .unwrap_or_default();
                self.outputs.push_back(Output::CheckWatchdog { value: value.to_owned() });
                return;
            }
            "lrmd_alert_exec" => rc = self.alert(request),
            "lrmd_get_recurring" => {
                let reply = self.recurring_reply(rsc_id, call_id);
                return self.reply(client, reply);
            }
            _ => rc = EOPNOTSUPP,
        }
        self.reply(client, wire::reply("process_lrmd_message", rc, call_id));
        if notify {
            self.broadcast(&wire::generic_notify(rc, call_id, op, rsc_id));
        }
    }

    fn register(&mut self, now: Now, request: &Element, data: Option<&Element>) -> i32 {
        let Some(data) = data else { return EINVAL };
        let id = data.get("lrmd_rsc_id").unwrap_or_default();
        let class = data.get("lrmd_class").and_then(Class::parse);
        let kind = data.get("lrmd_type").unwrap_or_default();
        let (Some(class), false, false) = (class, id.is_empty(), kind.is_empty()) else {
            return EINVAL;
        };
        let agent = AgentName::new(class, data.get("lrmd_provider"), kind);
        let options = wire::number(request, "lrmd_callopt");
        let drop_recurring = options & wire::OPT_DROP_RECURRING == wire::OPT_DROP_RECURRING;
        if self.resources.get(id).is_some_and(|known| known.agent == agent) {
            return 0;
        }
        if self.resources.contains(id) {
            self.unregister(now, id);
        }
        self.resources.insert(id, Resource::new(agent, drop_recurring));
        0
    }

    fn unregister(&mut self, now: Now, id: &str) -> i32 {
        if id.is_empty() {
            return ENODEV;
        }
        let Some(rsc) = self.resources.remove(id) else { return 0 };
        if self.follows_changes {
            self.outputs.push_back(Output::Watch { resource: id.to_owned(), subjects: Vec::new() });
        }
        for mut cmd in rsc.pending.into_iter().chain(rsc.recurring) {
            self.report_cancelled(now, &mut cmd, true);
        }
        match rsc.active {
            Some(mut cmd) => {
                if cmd.interval_ms > 0 {
                    self.kill_cancelled(&mut cmd);
                }
                self.orphans.push(cmd);
                EINPROGRESS
            }
            None => 0,
        }
    }

    fn alert(&mut self, request: &Element) -> i32 {
        let Some(data) = wire::data(request, "lrmd_alert") else { return EINVAL };
        let (Some(id), Some(path)) = (data.get("lrmd_alert_id"), data.get("lrmd_alert_path"))
        else {
            return EINVAL;
        };
        let timeout = match wire::number(data, "lrmd_timeout") {
            0 => 30_000,
            ms => ms,
        };
        let mut env = wire::params_of(data.child("attributes"));
        self.last_alert = self.last_alert.wrapping_add(1);
        for prefix in ["CRM_alert", "CRM_notify"] {
            env.insert(format!("{prefix}_node_sequence"), self.last_alert.to_string());
        }
        self.outputs.push_back(Output::Alert {
            id: id.to_owned(),
            path: path.to_owned(),
            env,
            timeout: Duration::from_millis(timeout.into()),
        });
        0
    }

    fn recurring_reply(&self, id: &str, call_id: u32) -> Element {
        if !id.is_empty() && !self.resources.contains(id) {
            return wire::reply("process_lrmd_get_recurring", ENODEV, call_id);
        }
        let mut reply = wire::reply("process_lrmd_get_recurring", 0, call_id);
        for (name, rsc) in self.resources.iter() {
            if !id.is_empty() && id != name {
                continue;
            }
            let mut element = Element::new("lrmd_rsc").with("lrmd_rsc_id", name.as_str());
            let repeated = rsc.pending.iter().chain(&rsc.active).filter(|cmd| cmd.interval_ms > 0);
            for cmd in rsc.recurring.iter().chain(repeated) {
                element.push(
                    Element::new("lrmd_rsc_op")
                        .with("lrmd_rsc_action", cmd.action.as_str())
                        .with("lrmd_rsc_interval", cmd.interval_ms.to_string())
                        .with("lrmd_timeout", cmd.timeout_ms.to_string()),
                );
            }
            reply.push(element);
        }
        reply
    }
}

fn with_agent(reply: Element, id: &str, agent: &AgentName) -> Element {
    let mut reply = reply.with("lrmd_rsc_id", id).with("lrmd_class", agent.class.as_str());
    if let Some(provider) = &agent.provider {
        reply.set("lrmd_provider", provider.as_str());
    }
    reply.with("lrmd_type", agent.kind.as_str())
}
