//! Executes the actions of the state machine: start-up, elections, DC takeover and shutdown.
//!
//! Source: `spec/pacemaker-cluster.md` §4.3, §4.5, §4.8, §4.10.

mod state_change;

use ::cib::settings::{CLUSTER_INFRASTRUCTURE, CLUSTER_NAME, DC_VERSION, HAVE_WATCHDOG, Reader};
use base::log::Priority;
use xml::Element;

use super::core::{CONNECT_TRIES_MAX, CibCall, Controller};
use super::executor::CibRequestKind;
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::members::status::StateFields;
use super::nodes::{Expected, Phase};
use super::options::{Options, watchdog_nodes};
use super::output::{CibRequest, Output, Service, cib_option};
use super::transition::graph::{Completion, INFINITY};
use crate::alerts::Alerts;
use crate::cluster::election::{Outcome, Phase as ElectionPhase};
use crate::cluster::peers::Peer;

/// The configuration that the controller reads: options, alerts, and the watchdog fence device
/// wherever a resource can appear. The paths are absolute because the query runs on every change.
const CONFIG: &str = "/cib/configuration/crm_config|/cib/configuration/alerts\
     |/cib/configuration/resources/primitive[@id='watchdog']\
     |/cib/configuration/resources/clone/primitive[@id='watchdog']\
     |/cib/configuration/resources/group/primitive[@id='watchdog']\
     |/cib/configuration/resources/clone/group/primitive[@id='watchdog']";

impl Controller {
    pub(super) fn execute(&mut self, action: Action) {
        let message = self.current.message.clone();
        let message = message.as_ref();
        match action {
            Action::Error | Action::Warn => {
                let text = format!(
                    "Input {} received in state {} from {}",
                    self.current.input.as_str(),
                    self.fsm.state().as_str(),
                    self.current.origin
                );
                let priority =
                    if action == Action::Error { Priority::Error } else { Priority::Warning };
                self.log(priority, text);
            }
            Action::Log => {}
            Action::Exit0 => self.exit(0),
            Action::Exit1 => self.exit(1),
            Action::LrmReconnect | Action::CibRestart | Action::PeRestart | Action::TeRestart => {}
            Action::Startup => {}
            Action::CibStart => self.connect(Service::Cib, action),
            Action::HaConnect => {
                self.cib(CibCall::FeatureSet, CibRequest::root());
                self.output(Output::JoinGroup);
                self.populate_nodes();
            }
            Action::Readconfig => self.read_config(),
            Action::LrmConnect => self.connect(Service::Executor, action),
            Action::TeStart | Action::TeStop => self.reset_graph(),
            Action::PeStart => {
                self.flags.pe_required = true;
                self.connect(Service::Scheduler, action);
            }
            Action::PeStop => {
                self.flags.pe_required = false;
                self.planning.cancel_request();
                if self.connected.remove(&Service::Scheduler) {
                    self.output(Output::Disconnect(Service::Scheduler));
                }
            }
            Action::DcTimerStop => self.timers.dc = None,
            Action::DcTimerStart => {
                self.timers.dc = self.after(self.options.dc_deadtime);
                if self.flags.is_dc {
                    self.queue_input(FsmInput::Election, Cause::Internal, "do_timer_control");
                }
            }
            Action::IntegrateTimerStop => self.timers.integrate = None,
            Action::IntegrateTimerStart => {
                self.timers.integrate = self.after(self.options.integration_timeout);
            }
            Action::FinalizeTimerStop => self.timers.finalize = None,
            Action::FinalizeTimerStart => {
                self.timers.finalize = self.after(self.options.finalization_timeout);
            }
            Action::MsgRoute => {
                if let Some(message) = message {
                    self.route(message, false);
                }
            }
            Action::Recover => {
                self.log(Priority::Warning, "Fast-tracking shutdown in response to errors");
                self.flags.in_recovery = true;
                self.queue_input_first(FsmInput::Terminate, Cause::Internal, "do_recover");
            }
            Action::ClJoinResult => {
                if let Some(message) = message {
                    self.join_result(message);
                }
            }
            Action::ClJoinRequest => {
                if let Some(message) = message {
                    self.join_request(message);
                }
            }
            Action::ShutdownReq => {
                self.flags.shutdown = true;
                self.log(
                    Priority::Info,
                    format!(
                        "Sending shutdown request to all peers (DC is {})",
                        self.dc_name.as_deref().unwrap_or("not set")
                    ),
                );
                let request = self.request("req_shutdown", None, "crmd", "crmd", None);
                self.send_peer(None, &request);
            }
            Action::ElectionVote | Action::ElectionStart => self.call_election(),
            Action::ElectionCount => {
                if let Some(message) = message {
                    self.count_vote(message);
                }
            }
            Action::ElectionCheck => self.check_election(),
            Action::LrmEvent | Action::LrmInvoke => {}
            Action::Started => self.started(),
            Action::ClJoinQuery => self.join_announce(),
            Action::ClJoinAnnounce => {
                if self.fsm.state() == State::Pending {
                    self.join_announce();
                }
            }
            Action::DcTakeover => self.take_over(),
            Action::DcRelease => self.flags.is_dc = false,
            Action::DcReleased => self.released(),
            Action::DcJoinFinal => self.join_final(),
            Action::DcJoinOfferAll => self.join_offer_all(),
            Action::DcJoinOfferOne => self.join_offer_one(message),
            Action::DcJoinProcessReq => {
                if let Some(message) = message {
                    self.join_process_request(message);
                }
            }
            Action::DcJoinProcessAck => {
                if let Some(message) = message {
                    self.join_process_confirm(message);
                }
            }
            Action::DcJoinFinalize => self.join_finalize(),
            Action::TeHalt => {
                self.abort_transition(INFINITY, Completion::Wait, "Peer Halt");
            }
            Action::TeCancel => {
                self.abort_transition(INFINITY, Completion::Restart, "Peer Cancelled");
            }
            Action::PeInvoke => self.invoke_scheduler(),
            Action::TeInvoke => {
                if let Some(message) = message {
                    self.invoke_engine(message);
                }
            }
            Action::Shutdown => {
                self.flags.shutdown = true;
                self.fsm.shutting_down = true;
                if self.connected.remove(&Service::Fencer) {
                    self.output(Output::Disconnect(Service::Fencer));
                }
            }
            Action::LrmDisconnect => self.executor_disconnect(),
            Action::HaDisconnect => self.output(Output::LeaveGroup),
            Action::CibStop => self.cib_stop(),
            Action::Stop => {
                self.output(Output::CloseIpc);
                self.queue_input(FsmInput::Terminate, Cause::Internal, "do_stop");
            }
        }
    }

    fn exit(&mut self, code: i32) {
        let code = if code == 0 { self.exit_code } else { code };
        self.halt(code);
    }

    fn connect(&mut self, service: Service, action: Action) {
        if self.connected.contains(&service) {
            return;
        }
        if service == Service::Scheduler && self.flags.shutdown && !self.flags.is_dc {
            return;
        }
        let tries = self.connect_tries.get(&service).copied().unwrap_or(0);
        if tries >= CONNECT_TRIES_MAX {
            self.log(
                Priority::Error,
                format!("Could not connect to {service:?} after {tries} attempts"),
            );
            self.raise_error(FsmInput::Error, "connect");
            return;
        }
        // The action stalls until the shell reports the result. No attempt is made during the retry
        // delay after a failed one.
        if self.timers.wait.is_none() && self.connecting.insert(service) {
            self.output(Output::Connect(service));
        }
        self.stall(action);
    }

    pub(super) fn read_config(&mut self) {
        if self.timers.throttle.is_none() {
            self.timers.throttle = self.after(std::time::Duration::from_secs(1));
        }
        self.cib(
            CibCall::Config,
            CibRequest {
                op: "cib_query",
                section: Some(CONFIG.to_owned()),
                options: cib_option::SCOPE_LOCAL | cib_option::XPATH,
                data: None,
                host: None,
                user: None,
            },
        );
    }

    /// Applies the result of the configuration query.
    pub(super) fn on_config(&mut self, rc: i32, output: Option<&Element>) {
        // ENXIO: nothing is configured.
        if rc != 0 && rc != -6 {
            self.log(Priority::Error, format!("Local CIB query resulted in an error: {rc}"));
            self.raise_error(FsmInput::Error, "config_query_callback");
            return;
        }
        let now = self.now.epoch;
        self.alerts = output.map(|found| Alerts::read(found, now)).unwrap_or_default();
        let context = scheduler::Input { now, ..scheduler::Input::default() };
        let options = output.map(|found| scheduler::rules::options(found, context));
        let options = options.unwrap_or_default();
        for text in options.warnings(Reader::Controller) {
            self.log(Priority::Error, text);
        }
        self.options = Options::read(&options);
        self.election.set_period(self.options.election_timeout);
        self.throttle.set_limit(self.options.node_action_limit);
        self.throttle.target = f64::from(self.options.load_threshold) / 100.0;
        self.flags.read_config = true;
        if let Some(timeout) = self.options.watchdog_timeout.clone()
            && output
                .and_then(watchdog_nodes)
                .is_none_or(|nodes| nodes.iter().any(|name| self.is_own(name)))
        {
            self.output(Output::CheckWatchdog(timeout));
        }
    }

    fn started(&mut self) {
        let ready = self.flags.membership
            && self.connected.contains(&Service::Executor)
            && self.connected.contains(&Service::Cib)
            && self.flags.read_config
            && self.flags.peer_data;
        if !ready {
            self.stall(Action::Started);
            return;
        }
        // Wait for the attribute manager: agents set attributes, and at start-up it erases those of
        // this node that it does not hold.
        if !self.connected.contains(&Service::Attributes) {
            return self.connect(Service::Attributes, Action::Started);
        }
        self.output(Output::OpenIpc);
        self.output(Output::Connect(Service::Fencer));
        self.flags.started = true;
        self.log(
            Priority::Notice,
            "Pacemaker controller successfully started and accepting connections",
        );
        self.queue_input(FsmInput::Pending, Cause::Internal, "do_started");
    }

    fn cib_stop(&mut self) {
        self.flush_history();
        if self
            .cib_calls
            .values()
            .any(|call| matches!(call, CibCall::Executor { kind: CibRequestKind::History, .. }))
        {
            self.stall(Action::CibStop);
            return;
        }
        if self.connected.contains(&Service::Cib) {
            self.cib_primary(false);
            self.connected.remove(&Service::Cib);
            self.output(Output::Disconnect(Service::Cib));
        }
    }

    fn cib_primary(&mut self, primary: bool) {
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

    // --- elections ----------------------------------------------------------------------------

    pub(super) fn apply_election_outcome(&mut self, outcome: Outcome) {
        if let Some(mut vote) = outcome.vote {
            self.feature_set.add_to_request(&mut vote);
            self.send_peer(None, &vote);
        }
        if let Some((to, mut no_vote)) = outcome.no_vote {
            self.feature_set.add_to_request(&mut no_vote);
            self.send_peer(Some(&to), &no_vote);
        }
        if outcome.won {
            self.queue_input(FsmInput::ElectionDc, Cause::Internal, "election_win_cb");
        }
    }

    fn call_election(&mut self) {
        if matches!(
            self.fsm.state(),
            State::Starting | State::Recovery | State::Stopping | State::Terminate
        ) {
            let input = if self.flags.is_dc { FsmInput::ReleaseDc } else { FsmInput::Pending };
            self.queue_input(input, Cause::Internal, "do_election_vote");
            return;
        }
        self.election.set_feature_set(self.feature_set.current());
        let outcome =
            self.election.vote(self.now.mono, self.epoch(), self.cpu_time, self.group.peers());
        self.apply_election_outcome(outcome);
    }

    fn count_vote(&mut self, message: &Element) {
        let can_win = self.fsm.state() != State::Starting;
        self.election.set_feature_set(self.feature_set.current());
        let outcome = self.election.count(
            self.now.mono,
            self.epoch(),
            self.cpu_time,
            self.group.peers(),
            message,
            can_win,
        );
        let lost = outcome.no_vote.is_some();
        self.apply_election_outcome(outcome);
        match self.election.phase() {
            ElectionPhase::Start => {
                self.queue_input(FsmInput::Election, Cause::Internal, "do_election_count_vote");
            }
            ElectionPhase::Lost if lost => {
                self.unset_dc();
                if self.flags.is_dc {
                    self.queue_input(
                        FsmInput::ReleaseDc,
                        Cause::Internal,
                        "do_election_count_vote",
                    );
                    self.cib_primary(false);
                } else if self.fsm.state() != State::Starting {
                    self.queue_input(FsmInput::Pending, Cause::Internal, "do_election_count_vote");
                }
            }
            _ => {}
        }
    }

    fn check_election(&mut self) {
        if self.fsm.state() != State::Election {
            return;
        }
        let outcome = self.election.check(self.group.peers());
        self.apply_election_outcome(outcome);
    }

    // --- being the DC -------------------------------------------------------------------------

    fn take_over(&mut self) {
        self.log(Priority::Info, "Taking over DC status for this partition");
        self.flags.is_dc = true;
        self.nodes.note_ran_alone();
        self.fencing_cleanup();
        self.query_pending_fencing();
        self.election.reset();
        self.flags.join_ok = true;
        self.quorum_written = None;
        self.cib_primary(true);
        let n_configured = self.setup.n_configured.unwrap_or(usize::MAX);
        let peers = self.group.peers();
        let is_complete = peers.n_active() >= n_configured && peers.iter().all(Peer::is_active);
        self.feature_set.become_dc(is_complete);
        let feature_set = self.feature_set.current().to_string();
        self.log(Priority::Info, format!("The cluster uses feature set {feature_set}"));
        let cib = Element::new("cib").with("crm_feature_set", feature_set);
        self.cib_modify(CibCall::Takeover, "cib", 0, cib);
        let watchdog = if self.setup.have_watchdog { "true" } else { "false" };
        let version = self.setup.version.clone();
        self.set_option(HAVE_WATCHDOG.name(), watchdog);
        self.set_option(DC_VERSION.name(), &version);
        self.set_option(CLUSTER_INFRASTRUCTURE.name(), "corosync");
        self.cib(
            CibCall::ClusterName,
            CibRequest {
                op: "cib_query",
                section: Some(format!("//crm_config//nvpair[@name='{}']", CLUSTER_NAME.name())),
                options: cib_option::SCOPE_LOCAL | cib_option::XPATH,
                data: None,
                host: None,
                user: None,
            },
        );
        self.read_config();
    }

    /// Sets the cluster name if the query found none in the CIB.
    pub(super) fn on_cluster_name_reply(&mut self, rc: i32) {
        if rc != 0
            && self.flags.is_dc
            && let Some(name) = self.setup.cluster_name.clone()
        {
            self.set_option(CLUSTER_NAME.name(), &name);
        }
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

    fn released(&mut self) {
        if self.flags.shutdown {
            let own = self.group.own_id();
            self.nodes.set_expected(own, Expected::Down);
            let peer = self.group.peers().get(own).cloned();
            let fields = StateFields { expected: true, ..StateFields::default() };
            if let Some(state) =
                peer.and_then(|peer| self.node_state(&peer, fields, "do_dc_release"))
            {
                let status = Element::new("status").with_child(state);
                self.cib_modify(CibCall::Plain("node state"), "status", 0, status);
            }
        }
        self.queue_input(FsmInput::ReleaseSuccess, Cause::Internal, "do_dc_release");
    }
}
