//! Connects the controller core to a simulated host. It mirrors `pacemaker::controld::shell`, which
//! does the real daemon's I/O.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::{NodeId, Time};
use cib::fencing::watchdog::Sbd;
use events::{Draft, EventData, Record, recorder};
use pacemaker::cluster::group::{self, Event as GroupEvent, Group};
use pacemaker::controld::core::{Controller, Input, Setup};
use pacemaker::controld::fencing::FencerReply;
use pacemaker::controld::output::{Output, Service};
use pacemaker::controld::transition::throttle::Sample;
use pacemaker::journal::drafts;
use pacemaker::journal::observer::Observer;
use pacemaker::pacemakerd::Daemon as Child;
use pacemaker_client::cib::calls::{Calls, Event, read_event};
use pacemaker_client::cib::{Op, Request, call};
use pacemaker_client::fenced::options;
use scheduler::decision::Decision;
use xml::Element;

use super::engine::{CpgRequest, Daemon, EngineEvent, id_of};
use super::host::{CONTROLD, Env, Host, Port, Queued, Supervision};
use super::journal::wall_time;
use super::remotes::LinkEvent;

/// The retry delay while the attribute manager is down.
const RETRY: Duration = Duration::from_millis(100);

/// The controller with its connections and unsent attribute updates.
pub(crate) struct ControldSide {
    pub(crate) core: Controller,
    pid: u32,
    cib: Option<Calls>,
    /// Maps the call id of each pending CIB request to the tag that the core gave the request.
    cib_calls: BTreeMap<u32, u64>,
    /// Like `cib_calls`, for the fencer. `None` while there is no connection to it.
    fencer_calls: Option<BTreeMap<u32, u64>>,
    last_fencer_call: u32,
    updates: VecDeque<Element>,
    /// When to try again to send `updates`.
    retry: Option<Time>,
    /// Whether it has subscribed to quorum notifications.
    pub(crate) tracks_quorum: bool,
    /// The sick node that the engine has last named to it.
    pub(crate) suspect: Option<NodeId>,
}

impl ControldSide {
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.core
            .next_deadline()
            .into_iter()
            .chain(self.core.group.next_deadline())
            .chain(self.retry)
            .min()
    }
}

impl Host {
    pub(crate) fn controld(&mut self) -> Option<&mut ControldSide> {
        self.daemons.as_mut()?.controld.as_mut()
    }

    pub(crate) fn controller(&self) -> Option<&Controller> {
        Some(&self.daemons.as_ref()?.controld.as_ref()?.core)
    }

    pub(crate) fn is_dc(&self) -> bool {
        self.controller().is_some_and(Controller::is_dc)
    }

    pub(crate) fn start_controld(
        &mut self,
        env: &mut Env<'_>,
        group: Group,
        pid: u32,
        hosts: usize,
    ) {
        let setup = Setup {
            local_offset: |_| 0,
            te_uuid: format!("{:08}-0000-4000-8000-{pid:012}", self.at + 1),
            version: "2.1.5-simulated".into(),
            cluster_name: Some("simulated".into()),
            n_configured: Some(hosts),
            minority_may_have_quorum: self.minority_may_have_quorum,
            finishes_jobs: self.finishes_jobs,
            have_watchdog: matches!(self.sbd, Some(Sbd::Runs(_))),
            sbd: self.sbd.clone(),
            last_quorum: self.last_quorum,
            start_state: None,
            node_action_limit: None,
            n_cores: 2,
            pid,
            respawned: self.supervision == Supervision::Pacemakerd { has_respawned: true },
        };
        let mut core = Controller::new(group, setup);
        self.counters.inspect(|it| core.set_rounds(it.election, it.join));
        if let Some(daemons) = &mut self.daemons {
            daemons.controld = Some(ControldSide {
                core,
                pid,
                cib: None,
                cib_calls: BTreeMap::new(),
                fencer_calls: None,
                last_fencer_call: 1,
                updates: VecDeque::new(),
                retry: None,
                tracks_quorum: false,
                suspect: None,
            });
        }
        self.start_journal(env);
        self.controld_input(env, Input::Start);
    }

    fn update_cpu_time(&mut self, env: &Env<'_>) {
        self.feed_controld(env, Input::CpuTime(self.cpu_time()));
    }

    /// Passes one input to the controller, leaving its outputs queued.
    fn feed_controld(&mut self, env: &Env<'_>, input: Input<'_>) {
        if let Some(side) = self.controld() {
            side.core.handle_input(env.clocks(), input);
        }
    }

    /// Passes one input to the controller and performs its outputs.
    pub(crate) fn controld_input(&mut self, env: &mut Env<'_>, input: Input<'_>) {
        self.update_cpu_time(env);
        self.feed_controld(env, input);
        self.drain_controld(env);
    }

    fn drain_controld(&mut self, env: &mut Env<'_>) {
        while let Some(output) = self.controld().and_then(|side| side.core.poll_output()) {
            self.perform(env, output);
        }
        self.flush_controld(env.now);
    }

    fn flush_controld(&mut self, now: Time) {
        let mut requests = Vec::new();
        if let Some(side) = self.controld() {
            let pid = side.pid;
            side.core.group.flush(now, |bytes| {
                requests.push((Daemon::Controld, pid, CpgRequest::Message(bytes.to_vec())));
                true
            });
        }
        self.cpg_requests.extend(requests);
    }

    fn perform(&mut self, env: &mut Env<'_>, output: Output) {
        self.update_cpu_time(env);
        match output {
            Output::SilentDc(_)
            | Output::FenceDc(_)
            | Output::SilentNodes(_)
            | Output::Drain(_) => self.engine_requests.push(output),
            Output::ReadLoad => {
                self.feed_controld(env, Input::Load(Sample { cib: 0.0, load: 0.1 }))
            }
            Output::Log(_, text) => self.log(env, format!("controld: {text}")),
            Output::Connect(service) => {
                let ok = self.connect(env, service);
                self.feed_controld(env, Input::ConnectResult { service, ok });
            }
            Output::Disconnect(Service::Cib) => {
                if let Some(side) = self.controld() {
                    side.cib = None;
                    side.cib_calls.clear();
                }
                self.client_gone(env, CONTROLD);
            }
            Output::JoinGroup => {
                if let Some(side) = self.controld() {
                    side.tracks_quorum = true;
                    let pid = side.pid;
                    self.cpg_requests.push((Daemon::Controld, pid, CpgRequest::Join));
                }
            }
            Output::LeaveGroup => {
                if let Some(side) = self.controld() {
                    let pid = side.pid;
                    self.cpg_requests.push((Daemon::Controld, pid, CpgRequest::Leave));
                }
            }
            Output::Cib(tag, request) => {
                let Some(op) = Op::parse(request.op) else { return };
                let fields = Request {
                    section: request.section.as_deref(),
                    data: request.data.clone(),
                    options: request.options,
                    user: request.user.as_deref(),
                    host: request.host.as_deref(),
                };
                let Some(side) = self.controld() else { return };
                match side.cib.as_mut() {
                    None => {
                        // -107 is `-ENOTCONN`.
                        self.feed_controld(env, Input::CibReply { tag, rc: -107, output: None })
                    }
                    Some(cib) => {
                        let (number, command) =
                            cib.command(op, &fields, fields.options & !call::SYNC);
                        side.cib_calls.insert(number, tag);
                        self.put(env, Port::ToCib(CONTROLD), Queued::Xml(command));
                    }
                }
            }
            Output::Attrd(update) => {
                if let Some(side) = self.controld() {
                    side.updates.push_back(update);
                }
                self.send_updates(env);
            }
            // -110 is `-ETIMEDOUT`. The real controller first waits for the reply.
            Output::Executor(tag, _) if self.hangs(Child::Execd) => {
                self.feed_controld(env, Input::ExecutorReply { tag, rc: -110 })
            }
            Output::Executor(tag, command) => {
                // Without a valid reply, the result is `-EPROTO`.
                let rc = self
                    .ask_executor(env, &command)
                    .and_then(|reply| reply.get("lrmd_rc")?.parse().ok())
                    .unwrap_or(-71);
                self.feed_controld(env, Input::ExecutorReply { tag, rc });
            }
            Output::Remote(node, action) => self.remote_requests.push((node, action)),
            Output::Scheduler(request) => self.put(env, Port::ToScheduler, Queued::Xml(request)),
            Output::Fencer(tag, command) => self.send_controld_to_fencer(env, tag, command),
            Output::Metadata { key, .. } => self.put(env, Port::Metadata, Queued::Key(key)),
            Output::Panic(reason) => {
                self.log(env, format!("controld: panic: {reason}"));
                self.panicked = true;
            }
            Output::StoreLastQuorum(ring) => {
                self.last_quorum = ring;
                if self.supervision != Supervision::Fixed {
                    self.write(env, Queued::LastQuorum(ring));
                }
            }
            Output::Exit(code) => {
                self.log(env, format!("the controller exits with status {code}"));
                // 100 is `CrmExit::Fatal`, after which the real pacemakerd does not respawn it.
                if code == 100 && self.supervision == Supervision::Fixed {
                    self.errors.push(format!(
                        "{}: the controller exited with the fatal status 100",
                        self.name
                    ));
                }
                self.stop_journal(env);
                self.flush_controld(env.now);
                self.exit_code = Some(code);
                self.die(env, Daemon::Controld);
            }
            Output::Disconnect(Service::Fencer) => {
                if let Some(side) = self.controld() {
                    side.fencer_calls = None;
                }
                self.fencer_client_gone(env, CONTROLD);
            }
            Output::Disconnect(_)
            | Output::Alert(_)
            | Output::CheckWatchdog(_)
            | Output::Discarded { .. }
            | Output::RanTwice { .. }
            | Output::OpenIpc
            | Output::CloseIpc
            | Output::Client(..) => {}
        }
    }

    fn connect(&mut self, env: &mut Env<'_>, service: Service) -> bool {
        match service {
            Service::Cib => {
                let kinds = ["cib_diff_notify", "cib_refresh_notify"];
                let calls = self.connect_cib(env, CONTROLD, "crmd", &kinds);
                let is_connected = calls.is_some();
                if let Some(side) = self.controld() {
                    side.cib = calls;
                }
                is_connected
            }
            Service::Executor if self.hangs(Child::Execd) => false,
            Service::Executor => {
                self.connect_executor(env);
                true
            }
            Service::Scheduler => true,
            Service::Fencer => self.connect_controld_to_fencer(env),
            Service::Attributes => {
                self.daemons.as_ref().is_some_and(|daemons| daemons.attrd.is_some())
            }
        }
    }

    pub(crate) fn controld_lost_cib(&mut self, env: &mut Env<'_>) {
        if let Some(side) = self.controld() {
            side.cib = None;
            side.cib_calls.clear();
        }
        self.controld_input(env, Input::Disconnected(Service::Cib));
    }

    // --- the fencer -----------------------------------------------------------------------------

    fn connect_controld_to_fencer(&mut self, env: &mut Env<'_>) -> bool {
        if !self.has_fencer {
            return true;
        }
        let Some(pid) = self.controld().map(|side| side.pid) else { return false };
        let kinds = ["st_notify_fence", "st_notify_history_synced"];
        let is_connected = self.connect_fencer(env, CONTROLD, "pacemaker-controld", pid, &kinds);
        if let Some(side) = self.controld() {
            side.fencer_calls = is_connected.then(BTreeMap::new);
        }
        is_connected
    }

    /// Sends a command as the client library does.
    fn send_controld_to_fencer(&mut self, env: &mut Env<'_>, tag: u64, mut command: Element) {
        self.record(env, drafts::fencing_request(&command));
        let Some(side) = self.controld() else { return };
        let Some(calls) = &mut side.fencer_calls else {
            // 8 is the execution status "not connected".
            let answer = FencerReply::failure(8, "the fencer is not connected");
            return self.feed_controld(env, Input::FencerReply { tag, reply: &answer });
        };
        side.last_fencer_call += 1;
        let call = side.last_fencer_call;
        calls.insert(call, tag);
        let options = command.get("st_callopt").and_then(|text| text.parse().ok()).unwrap_or(0u32);
        command.set("st_callopt", (options & !options::SYNC).to_string());
        command.set("st_callid", call.to_string());
        self.put(env, Port::ToFencer(CONTROLD), Queued::Xml(command));
    }

    pub(crate) fn on_controld_fencer_event(&mut self, env: &mut Env<'_>, event: &Element) {
        if event.get("t") == Some("st_notify") {
            self.record(env, drafts::fencing_result(event));
            return self.controld_input(env, Input::FencerNotification(event));
        }
        if event.name() != "st-reply" && !event.has("op-status") {
            // A timeout update, not a result.
            return;
        }
        let call = event.get("st_callid").and_then(|text| text.parse().ok());
        let calls = self.controld().and_then(|side| side.fencer_calls.as_mut());
        let tag = call.zip(calls).and_then(|(call, calls): (u32, _)| calls.remove(&call));
        if let Some(tag) = tag {
            let answer = FencerReply::of(event);
            self.controld_input(env, Input::FencerReply { tag, reply: &answer });
        }
    }

    /// Handles an event from the link to a remote node.
    pub(crate) fn on_remote_link_event(
        &mut self,
        env: &mut Env<'_>,
        node: &str,
        link: u64,
        event: &LinkEvent,
    ) {
        self.controld_input(
            env,
            match event {
                LinkEvent::Opened(result) => {
                    Input::RemoteOpened { node, link, result: result.clone() }
                }
                LinkEvent::Reply(tag, reply) => Input::RemoteReply { node, link, tag: *tag, reply },
                LinkEvent::Event(event) => Input::RemoteEvent { node, link, event },
                LinkEvent::Lost => Input::RemoteLost { node, link },
            },
        );
    }

    fn send_updates(&mut self, env: &mut Env<'_>) {
        while let Some(update) = self.controld().and_then(|side| side.updates.front().cloned()) {
            let is_taken = self.update_attribute(env, &update);
            let Some(side) = self.controld() else { return };
            if !is_taken {
                side.retry = Some(env.now + RETRY);
                return;
            }
            side.updates.pop_front();
            side.retry = None;
        }
    }

    /// Handles a CPG event. As in the real daemon, pending quorum events are processed first.
    pub(crate) fn on_controld_group_event(&mut self, env: &mut Env<'_>, event: EngineEvent) {
        while let Some(entry) = self.take(Port::Quorum) {
            if let Queued::Engine(event) = entry {
                self.on_controld_quorum(env, event);
            }
        }
        let now = env.now;
        let Some(side) = self.controld() else { return };
        let events = super::apply_to_group(&mut side.core.group, now, event);
        for (at, event) in events.iter().enumerate() {
            self.observe(env, |it, group| it.on_group(group, event));
            if matches!(event, GroupEvent::Peer(_)) {
                let left = group::leaving(&events[at..]);
                self.feed_controld(env, Input::GroupLeaving(&left));
            }
            if let GroupEvent::Refused { why: reason, .. } = event {
                self.errors.push(format!("{}: controld rejected a message: {reason}", self.name));
            }
            self.controld_input(env, Input::Group(event));
        }
    }

    pub(crate) fn on_controld_quorum(&mut self, env: &mut Env<'_>, event: EngineEvent) {
        if let EngineEvent::Quorum { quorate, ring, members } = event {
            self.observe(env, |it, group| it.on_quorum(group, quorate, ring, &members));
            self.controld_input(env, Input::Quorum { quorate, ring, members: &members });
        }
    }

    pub(crate) fn on_controld_cib_event(&mut self, env: &mut Env<'_>, xml: Element) {
        match read_event(xml) {
            Event::Reply { call, rc, output } => {
                let tag = self.controld().and_then(|side| side.cib_calls.remove(&call));
                if let Some(tag) = tag {
                    self.controld_input(
                        env,
                        Input::CibReply { tag, rc: rc.wire(), output: output.as_ref() },
                    );
                }
            }
            Event::Diff { rc, op, patch: Some(patch), .. } if rc.is_ok() => {
                let is_replacement = Op::parse(&op) == Some(Op::Replace);
                self.observe(env, |it, group| it.on_patch(group, &patch, is_replacement));
                self.controld_input(env, Input::CibChanged(&patch));
            }
            Event::Refresh { sections } => {
                self.controld_input(env, Input::CibReplaced(sections));
            }
            Event::Diff { .. } | Event::Other(_) => {}
        }
    }

    pub(crate) fn on_controld_timeout(&mut self, env: &mut Env<'_>) {
        self.update_cpu_time(env);
        if let Some(side) = self.controld() {
            side.core.handle_timeout(env.clocks());
        }
        self.drain_controld(env);
        self.send_updates(env);
    }

    // --- the journal ----------------------------------------------------------------------------

    /// Only whole nodes keep a journal.
    pub(crate) fn start_journal(&mut self, env: &Env<'_>) {
        if self.supervision == Supervision::Fixed {
            return;
        }
        let journal = &mut self.journal;
        let core = recorder::Recorder::new(env.now, id_of(self.at), &self.name, &journal.records);
        journal.cores = Some((Observer::default(), core));
        let was_reset = std::mem::take(&mut journal.was_reset);
        journal.signs = Default::default();
        let unclean = |(last_alive, seconds)| {
            Draft::new(EventData::UncleanStart {
                last_alive,
                within_s: Some(seconds),
                watchdog: None,
            })
        };
        let draft = journal.alive.filter(|_| was_reset).map(unclean);
        self.record(env, draft);
    }

    pub(crate) fn stop_journal(&mut self, env: &Env<'_>) {
        self.observe(env, Observer::on_exit);
        self.feed_recorder(env, [recorder::Input::Shutdown]);
        self.journal.alive = None;
    }

    /// Call it before the controller reacts, so that causes come first.
    pub(crate) fn observe(
        &mut self,
        env: &Env<'_>,
        derive: impl FnOnce(&mut Observer, &Group) -> Vec<recorder::Input>,
    ) {
        let side = self.daemons.as_ref().and_then(|it| it.controld.as_ref());
        if let Some(((observer, _), side)) = self.journal.cores.as_mut().zip(side) {
            let inputs = derive(observer, &side.core.group);
            self.record_inputs(env, inputs);
        }
    }

    pub(crate) fn record(&mut self, env: &Env<'_>, draft: Option<Draft>) {
        self.record_inputs(env, Vec::from_iter(draft.map(recorder::Input::Draft)));
    }

    pub(crate) fn record_decision(
        &mut self,
        env: &Env<'_>,
        mut decision: Decision,
        transition: u32,
    ) {
        let settled = decision.settled.take();
        self.record(env, Some(Draft::new(decision.event(transition, None))));
        self.record(env, settled.map(Draft::new));
    }

    /// Drafts come with the time of the real clock.
    fn record_inputs(&mut self, env: &Env<'_>, inputs: Vec<recorder::Input>) {
        let at = wall_time(env.clock, env.now);
        let dated = |input| match input {
            recorder::Input::Draft(draft) => recorder::Input::Draft(Draft { at, ..draft }),
            other => other,
        };
        self.feed_recorder(env, inputs.into_iter().map(dated));
    }

    pub(crate) fn feed_recorder(
        &mut self,
        env: &Env<'_>,
        inputs: impl IntoIterator<Item = recorder::Input>,
    ) {
        let (runs, journal) = (self.controller().is_some(), &mut self.journal);
        let Some((_, core)) = journal.cores.as_mut().filter(|_| runs) else { return };
        inputs.into_iter().for_each(|input| core.handle_input(env.now, input));
        core.handle_timeout(env.now);
        while let Some(output) = core.poll_output() {
            match output {
                recorder::Output::Store(line) => {
                    journal.signs.handle_input(env.now, events::signs::Urgency::of(&line));
                    journal.records.extend(Record::decode(line.as_bytes()))
                }
                recorder::Output::Send(message) => journal.unsent.push(message),
            }
        }
        if let Some(interval) = journal.signs.handle_timeout(env.now) {
            journal.alive = Some((wall_time(env.clock, env.now), interval.as_secs() as u32));
        }
    }
}
