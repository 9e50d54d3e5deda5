//! Runs the fencer's core (its state machine) on a simulated host, and simulates the real daemon's
//! I/O.

use std::sync::Arc;
use std::time::Duration;

use agents::exit_status::Ended;
use base::Time;
use cib::fencing::left_active::LeftActive;
use cib::fencing::sbd_flaw;
use cib::fencing::stop_warning::StopWarning;
use cib::fencing::watchdog::{Sbd, SbdTimeout};
use pacemaker::cluster::cib_link::CibLink;
use pacemaker::cluster::group::{Event as GroupEvent, Group};
use pacemaker::cluster::message::Kind;
use pacemaker::cluster::peers::Change;
use pacemaker::fenced::config;
use pacemaker::fenced::core::{Core, Input, Output};
use pacemaker::fenced::sbd_check::{self, Check, Facts};
use pacemaker::fenced::watchdog::Settings;
use pacemaker_client::cib::calls::{Calls, read_event};
use pacemaker_client::fenced::options;
use rand::RngExt;
use xml::Element;

use super::engine::{CpgRequest, Daemon, EngineEvent};
use super::host::{ADMIN, Env, FENCER, Host, Port, Queued};
use super::power::{self, PowerAction};

/// The delay between attempts to connect to the CIB manager.
const CIB_RETRY: Duration = Duration::from_millis(200);

/// The fencer with its connections.
pub(crate) struct FencedSide {
    core: Core,
    group: Group,
    pid: u32,
    cib: CibLink<Calls>,
    last_request: u64,
    /// `None` without sbd.
    sbd_check: Option<Check>,
    inspects_sbd: bool,
    /// The members without a fencer whose warning it has received.
    warned_by: Vec<StopWarning>,
    /// What its messages have shown: the pending operations, and those with a result.
    attempts: Vec<Attempt>,
    results: Vec<(Attempt, Time, bool)>,
    /// When a fencer last joined or left its group.
    group_changed: Time,
}

/// An operation that a fencer coordinates, from its query to its result.
#[derive(Clone)]
pub(crate) struct Attempt {
    id: String,
    pub(crate) target: usize,
    pub(crate) asked: Time,
}

/// A fence agent's result, queued for the fencer that started it.
pub(crate) struct AgentEnd {
    pid: u32,
    job: u64,
    ended: Ended,
    stdout: String,
    target: Option<usize>,
    begun: Time,
}

/// The result of an attempt to fence a host, for the invariant checker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Report {
    pub(crate) target: usize,
    /// The agent succeeded, and the fencer received its result.
    pub(crate) is_good: bool,
    /// When the agent started.
    pub(crate) begun: Time,
}

/// The target of a notification that reports a successful fencing.
fn fenced_host(message: &Element) -> Option<usize> {
    let result = message.at(&["st_calldata", "st_notify_fence"])?;
    let is_off = result.get("st_rc") == Some("0") && result.get("st_device_action") != Some("on");
    power::host_of(result.get("st_target").filter(|_| is_off)?)
}

impl FencedSide {
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        let check = self.sbd_check.as_ref().and_then(Check::next_deadline);
        [self.core.next_deadline(), self.group.next_deadline(), check].into_iter().flatten().min()
    }

    fn note_attempt(&mut self, now: Time, hosts: usize, message: &Element) {
        if let Some(result) = message.at(&["st_calldata", "st_notify_fence"]) {
            let ended =
                self.attempts.extract_if(.., |it| result.get("st_remote_op") == Some(&it.id));
            self.results.extend(ended.map(|it| (it, now, fenced_host(message).is_some())));
        } else if let (Some("st_query"), Some("reboot" | "off"), Some(id)) =
            (message.get("st_op"), message.get("st_device_action"), message.get("st_remote_op"))
            && message.name() == "stonith_command"
            && let Some(target) = message.get("st_target").and_then(power::host_of)
            && target < hosts
        {
            self.attempts.push(Attempt { id: id.to_owned(), target, asked: now });
        }
    }
}

impl Host {
    fn fenced(&mut self) -> Option<&mut FencedSide> {
        self.daemons.as_mut()?.fenced.as_mut()
    }

    fn fenced_side(&self) -> Option<&FencedSide> {
        self.daemons.as_ref()?.fenced.as_ref()
    }

    /// Whether the fencer has a pending operation or agent job.
    pub(crate) fn is_fencing(&self) -> bool {
        self.fenced_side().is_some_and(|side| side.core.is_busy())
    }

    pub(crate) fn fencing_attempts(&self) -> &[Attempt] {
        self.fenced_side().map_or(&[], |side| &side.attempts)
    }

    /// The attempts that have ended, each with that time and whether it has succeeded.
    pub(crate) fn take_fencing_results(&mut self) -> Vec<(Attempt, Time, bool)> {
        self.fenced().map(|side| std::mem::take(&mut side.results)).unwrap_or_default()
    }

    /// Whether the fencer has not yet received exactly these warnings.
    pub(crate) fn lacks_warnings(&self, all: &[StopWarning]) -> bool {
        self.fenced_side().is_some_and(|side| side.warned_by != all)
    }

    pub(crate) fn on_stop_warnings(&mut self, env: &mut Env<'_>, all: Vec<StopWarning>) {
        self.fenced().into_iter().for_each(|side| side.warned_by = all.clone());
        all.into_iter().for_each(|it| self.fenced_input(env, Input::Warned(it)));
    }

    pub(crate) fn runs_fencer(&self) -> bool {
        self.fenced_side().is_some()
    }

    pub(crate) fn fencers_changed(&self) -> Option<Time> {
        self.fenced_side().map(|side| side.group_changed)
    }

    pub(crate) fn start_fenced(&mut self, env: &mut Env<'_>, group: Group, pid: u32) {
        self.stop_warning = None;
        let core = Core::new(&self.name, env.random.random()).with_incarnation(self.fresh_id());
        let core = core.with_left_active(LeftActive::parse(&self.left_active));
        let core = self.sbd.clone().into_iter().fold(core, Core::with_sbd);
        let side = FencedSide {
            core,
            group,
            pid,
            cib: CibLink::new(None, CIB_RETRY),
            last_request: 0,
            sbd_check: matches!(self.sbd, Some(Sbd::Runs(_))).then(|| Check::new(&self.name)),
            inspects_sbd: false,
            warned_by: Vec::new(),
            attempts: Vec::new(),
            results: Vec::new(),
            group_changed: env.now,
        };
        if let Some(daemons) = &mut self.daemons {
            daemons.fenced = Some(side);
        }
        self.cpg_requests.push((Daemon::Fenced, pid, CpgRequest::Join));
        self.fenced_connect_cib(env);
        let names = (1..=self.hosts as u32).map(|id| (id, format!("n{id}"))).collect();
        self.fenced_input(env, Input::Names(names));
        self.fenced_update_peers(env);
    }

    fn fenced_input(&mut self, env: &mut Env<'_>, input: Input<'_>) {
        let now = env.clocks();
        if let Some(side) = self.fenced() {
            side.core.handle_input(now, input);
        }
        self.drain_fenced(env);
    }

    fn drain_fenced(&mut self, env: &mut Env<'_>) {
        while let Some(output) = self.fenced().and_then(|side| side.core.poll_output()) {
            match output {
                // Only an administrator waits for a response.
                Output::Respond { message, .. } => {
                    self.put(env, Port::FromFencer(ADMIN), Queued::Xml(message));
                }
                Output::Notify { client, message } => {
                    self.fenced_hosts.extend(fenced_host(&message));
                    self.put(env, Port::FromFencer(client), Queued::Xml(message));
                }
                Output::Send { to, message } => {
                    let hosts = self.hosts;
                    let Some(side) = self.fenced() else { return };
                    side.note_attempt(env.now, hosts, &message);
                    side.group.send_to(to.as_deref(), Kind::StonithNg, &message);
                }
                Output::Run { job, call, timeout, .. } => {
                    self.run_fence_agent(env, job, &call.input(), timeout);
                }
                Output::ReadMetadata { agent } => {
                    self.put(env, Port::FenceMetadata, Queued::Key(agent))
                }
                Output::StoreLeftActive(text) => self.left_active = text,
                Output::Panic(why) => {
                    self.log(env, format!("fenced: panic: {why}"));
                    self.panicked = true;
                }
                Output::Log(_, text) => self.log(env, format!("fenced: {text}")),
            }
        }
        let now = env.now;
        let mut requests = Vec::new();
        if let Some(side) = self.fenced() {
            let pid = side.pid;
            side.group.flush(now, |bytes| {
                requests.push((Daemon::Fenced, pid, CpgRequest::Message(bytes.to_vec())));
                true
            });
        }
        self.cpg_requests.extend(requests);
    }

    pub(crate) fn fenced_timeout(&mut self, env: &mut Env<'_>) {
        let now = env.clocks();
        if let Some(side) = self.fenced() {
            side.core.handle_timeout(now);
            side.sbd_check.iter_mut().for_each(|it| it.handle_timeout(now.mono));
        }
        self.drain_fenced(env);
        self.drain_sbd_check(env);
    }

    // --- sbd ------------------------------------------------------------------------------------

    /// Whether the fencer waits for [`Host::on_sbd_inspected`].
    pub(crate) fn inspects_sbd(&self) -> bool {
        self.fenced_side().is_some_and(|side| side.inspects_sbd)
    }

    pub(crate) fn on_sbd_inspected(&mut self, env: &mut Env<'_>, facts: Option<Facts>) {
        self.fenced().into_iter().for_each(|side| side.inspects_sbd = false);
        self.sbd_check_input(env.now, sbd_check::Input::Inspected(facts));
        self.drain_sbd_check(env);
    }

    fn sbd_check(&mut self) -> Option<&mut Check> {
        self.fenced()?.sbd_check.as_mut()
    }

    fn sbd_check_input(&mut self, now: Time, input: sbd_check::Input) {
        if let Some(check) = self.sbd_check() {
            check.handle_input(now, input);
        }
    }

    fn drain_sbd_check(&mut self, env: &mut Env<'_>) {
        while let Some(output) = self.sbd_check().and_then(Check::poll_output) {
            match output {
                sbd_check::Output::Inspect { .. } => {
                    self.fenced().into_iter().for_each(|side| side.inspects_sbd = true);
                }
                sbd_check::Output::Checked(flaw) => self.fenced_input(env, Input::SbdChecked(flaw)),
                sbd_check::Output::ExtraWait(seconds) => {
                    self.fenced_input(env, Input::ExtraWait(seconds));
                }
                sbd_check::Output::Publish(code) => {
                    let mut update = Element::new("create_attrd_op")
                        .with("t", "attrd")
                        .with("task", "update")
                        .with("attr_name", sbd_flaw::ATTRIBUTE);
                    code.iter().for_each(|code| update.set("attr_value", code.as_str()));
                    if self.update_attribute(env, &update) && code.is_none() {
                        self.sbd_check_input(env.now, sbd_check::Input::Cleared);
                    }
                }
            }
        }
    }

    /// What the fencer does before it shuts down.
    pub(crate) fn announce_active_resources(&mut self, env: &mut Env<'_>) {
        if self.sbd_check().is_some() {
            let cib = self.document().cloned().map(Arc::new);
            let nodes = cib.iter().flat_map(sbd_check::nodes_with_unmanaged_resources).collect();
            self.fenced_input(env, Input::Exits(nodes));
            let flaw = sbd_check::flaw_at_shutdown(cib.as_ref(), &self.name);
            self.stop_warning =
                Some(StopWarning { node: self.name.clone(), may_leave_active: flaw.is_some() });
            if let Some(flaw) = flaw {
                self.fenced_input(env, Input::SbdChecked(Some(flaw)));
            }
        }
    }

    fn fenced_reads_watchdog(&mut self, env: &mut Env<'_>, settings: Settings, sbd: &Sbd) {
        let (timeout, runs) = match sbd {
            Sbd::Runs(timeout) => (timeout, true),
            Sbd::Absent => (&SbdTimeout::Unset, false),
        };
        match settings.validate(&self.name, timeout, runs) {
            Ok(watchdog) => {
                let wait = watchdog.wait_for(&self.name);
                self.sbd_check_input(env.now, sbd_check::Input::Configured(wait));
                self.fenced_input(env, Input::Watchdog(watchdog));
            }
            // No simulated command may lead to such a configuration.
            Err(error) => self.errors.push(format!("{}: fenced exits: {error}", self.name)),
        }
    }

    // --- clients --------------------------------------------------------------------------------

    /// Connects a client and subscribes it to the notifications `kinds`. Returns false if the
    /// fencer is not running.
    pub(crate) fn connect_fencer(
        &mut self,
        env: &mut Env<'_>,
        client: u64,
        name: &str,
        pid: u32,
        kinds: &[&str],
    ) -> bool {
        if self.fenced().is_none() {
            return false;
        }
        let uuid = format!("{client:08}-1000-4000-{:04}-{pid:012}", 8001 + self.at);
        self.fenced_input(env, Input::Connected { client, uuid, pid, privileged: true });
        let command =
            |op: &str| Element::new("stonith_command").with("t", "stonith-ng").with("st_op", op);
        let hello = command("register").with("st_clientname", name);
        let subscriptions = kinds.iter().map(|kind| {
            let options = options::SYNC.to_string();
            command("st_notify").with("st_callopt", options).with("st_notify_activate", *kind)
        });
        for request in std::iter::once(hello).chain(subscriptions) {
            // The replies are ignored.
            self.fenced_on_request(env, client, &request);
        }
        true
    }

    pub(crate) fn fencer_client_gone(&mut self, env: &mut Env<'_>, client: u64) {
        self.fenced_input(env, Input::Disconnected { client });
    }

    pub(crate) fn fenced_on_request(&mut self, env: &mut Env<'_>, client: u64, request: &Element) {
        let fresh_id = self.fresh_id();
        let Some(side) = self.fenced() else { return };
        side.last_request += 1;
        let is_sync = request.get("st_callopt").and_then(|text| text.parse::<u32>().ok());
        let is_sync = is_sync.is_some_and(|bits| bits & options::SYNC != 0);
        let ticket = Some(side.last_request).filter(|_| is_sync);
        self.fenced_input(env, Input::Request { client, ticket, request, fresh_id });
    }

    /// A unique but deterministic operation id.
    fn fresh_id(&mut self) -> String {
        self.next_id += 1;
        format!("{:08}-2000-4000-8000-{:012}", self.at + 1, self.next_id)
    }

    // --- peers ----------------------------------------------------------------------------------

    pub(crate) fn fenced_on_group(&mut self, env: &mut Env<'_>, engine_event: EngineEvent) {
        let now = env.now;
        let Some(side) = self.fenced() else { return };
        match &engine_event {
            EngineEvent::Group { .. } => side.group_changed = now,
            EngineEvent::Ring(members) => {
                return self
                    .fenced_input(env, Input::Ring(members.iter().map(|id| id.0).collect()));
            }
            _ => {}
        }
        let mut has_changed = false;
        for event in super::apply_to_group(&mut side.group, now, engine_event) {
            match event {
                GroupEvent::Message { name, xml, .. } => {
                    if std::mem::take(&mut has_changed) {
                        self.fenced_update_peers(env);
                    }
                    let fresh_id = self.fresh_id();
                    self.fenced_input(env, Input::Peer { from: &name, message: &xml, fresh_id });
                }
                GroupEvent::Peer(change) => {
                    has_changed = true;
                    if !matches!(change.what, Change::Online(_))
                        && let Some(side) = self.fenced()
                    {
                        side.group.send_to(None, Kind::StonithNg, &side.core.hello());
                    }
                }
                GroupEvent::Membership { .. } => has_changed = true,
                GroupEvent::Refused { why, .. } => {
                    self.errors.push(format!("{}: fenced rejected a message: {why}", self.name));
                }
                GroupEvent::Evicted => self.die(env, Daemon::Fenced),
            }
        }
        if has_changed {
            self.fenced_update_peers(env);
        }
    }

    fn fenced_update_peers(&mut self, env: &mut Env<'_>) {
        let Some(side) = self.fenced() else { return };
        let active = side
            .group
            .peers()
            .iter()
            .filter(|peer| peer.is_active())
            .map(|peer| (peer.label().to_owned(), peer.id.0))
            .collect();
        self.fenced_input(env, Input::Peers(active));
    }

    // --- the CIB --------------------------------------------------------------------------------

    pub(crate) fn fenced_connect_cib(&mut self, env: &mut Env<'_>) {
        if self.fenced().is_none_or(|side| !side.cib.is_retry_due(env.now)) {
            return;
        }
        let calls = self.connect_cib(env, FENCER, "stonith-ng", &["cib_diff_notify"]);
        if !self.fenced().is_some_and(|side| side.cib.record_attempt(env.now, calls)) {
            return self.put_after(env.now + CIB_RETRY, Port::FencerReconnect, Queued::Nothing);
        }
        self.fenced_reads_config(env);
    }

    pub(crate) fn fenced_lost_cib(&mut self, env: &mut Env<'_>) {
        if let Some(side) = self.fenced() {
            side.cib.disconnect(env.now);
            self.put_after(env.now + CIB_RETRY, Port::FencerReconnect, Queued::Nothing);
        }
    }

    pub(crate) fn fenced_on_cib(&mut self, env: &mut Env<'_>, xml: Element) {
        if config::is_affected_by(&read_event(xml)) {
            self.fenced_reads_config(env);
        }
    }

    fn fenced_reads_config(&mut self, env: &mut Env<'_>) {
        let Some(mut cib) = self.document().cloned() else { return };
        // The status is large and irrelevant to devices.
        if let Some(status) = cib.child_mut("status") {
            status.clear_children();
        }
        let clock =
            scheduler::Input { now: env.clocks().unix_seconds, ..scheduler::Input::default() };
        let cib = Arc::new(cib);
        if let Some(sbd) = self.sbd.clone() {
            let settings = Settings::read(&cib, &scheduler::rules::options(&cib, clock));
            self.fenced_reads_watchdog(env, settings, &sbd);
        }
        let config = config::read(&cib, &self.name, clock);
        self.stop_warning =
            self.sbd_check().is_some().then(|| sbd_check::stop_warning(&cib, &config, &self.name));
        self.fenced_input(env, Input::Configured(config));
    }

    // --- agents ---------------------------------------------------------------------------------

    fn run_fence_agent(&mut self, env: &mut Env<'_>, job: u64, input: &str, timeout: Duration) {
        let Some(pid) = self.fenced().map(|side| side.pid) else { return };
        let reach = power::Reach {
            hosts: self.hosts,
            unreachable_devices: &self.unreachable_devices,
            devices_hang: self.devices_hang,
        };
        let agent_run = power::agent_run(input, timeout, &reach, env.random);
        self.next_id += 1;
        let port = Port::FenceAgent(self.next_id);
        for (after, power_action) in agent_run.power_actions {
            self.put_after(env.now + after, port, Queued::PowerAction(env.now, power_action));
        }
        let (after, ended) = agent_run.end;
        let (stdout, target, begun) = (agent_run.stdout, agent_run.target, env.now);
        let end = AgentEnd { pid, job, ended, stdout, target, begun };
        self.put_after(env.now + after, port, Queued::AgentEnd(Box::new(end)));
    }

    /// Queues a power action for the cluster to apply. `begun` is when its agent started.
    pub(crate) fn queue_power_action(
        &mut self,
        env: &mut Env<'_>,
        begun: Time,
        power_action: PowerAction,
    ) {
        let what = if power_action.on { "on" } else { "off" };
        let supply = power_action.supply.map(|supply| format!(" at power supply {}", supply + 1));
        let text = format!(
            "a fence agent powers n{} {what}{}",
            power_action.target + 1,
            supply.unwrap_or_default()
        );
        self.log(env, text);
        self.power_actions.push((begun, power_action));
    }

    pub(crate) fn fence_agent_ended(&mut self, env: &mut Env<'_>, end: AgentEnd) {
        // The result is lost if the fencer has died since it started the agent.
        let is_delivered = self.fenced().is_some_and(|side| side.pid == end.pid);
        if let Some(target) = end.target {
            let is_good = is_delivered && end.ended == Ended::Exited(0);
            self.reports.push(Report { target, is_good, begun: end.begun });
        }
        if is_delivered {
            let AgentEnd { job, ended, stdout, .. } = end;
            self.fenced_input(env, Input::Ended { job, ended, stdout, stderr: String::new() });
        }
    }

    pub(crate) fn fenced_on_metadata(&mut self, env: &mut Env<'_>, agent: String) {
        let capabilities = Ok(power::ABILITIES);
        self.fenced_input(env, Input::MetadataRead { agent, capabilities });
    }
}
