//! Executes the actions and state changes of the controller's state machine: start-up, elections,
//! DC takeover and shutdown.
//!
//! Strings such as `"do_started"` are the origin of an input, which appears in the log.
//!
//! Source: `spec/pacemaker-cluster.md` §4.3, §4.5, §4.8, §4.10.

use ::cib::FeatureSet;
use ::cib::settings::{CLUSTER_INFRASTRUCTURE, CLUSTER_NAME, DC_VERSION, HAVE_WATCHDOG};
use base::log::Priority;
use xml::Element;

use super::connections::Attempt;
use super::core::Controller;
use super::fsm::{Action, Actions, Cause, FsmInput, State};
use super::members::feature_set::digest_escaping;
use super::nodes::Phase;
use super::nodes::node_state::StateFields;
use super::outbox::CibCall;
use super::output::{CibRequest, Output, Service, cib_option};
use super::planner::Completion;
use super::transition::graph::INFINITY;
use crate::cluster::election::{Outcome, Phase as ElectionPhase};
use crate::cluster::peers::{Peer, State as PeerState};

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
                self.out.log(priority, text);
            }
            Action::Log => {}
            Action::Exit0 => self.exit(0),
            Action::Exit1 => self.exit(1),
            Action::LrmReconnect | Action::CibRestart | Action::PeRestart | Action::TeRestart => {}
            Action::Startup => {}
            Action::CibStart => self.connect(Service::Cib, action),
            Action::HaConnect => {
                self.out.cib(CibCall::FeatureSet, CibRequest::root());
                self.out.push(Output::JoinGroup);
                self.populate_nodes();
            }
            Action::Readconfig => self.read_config(),
            Action::LrmConnect => self.connect(Service::Executor, action),
            Action::TeStart | Action::TeStop => self.engine().reset_graph(),
            Action::PeStart => {
                self.flags.pe_required = true;
                self.connect(Service::Scheduler, action);
            }
            Action::PeStop => {
                self.flags.pe_required = false;
                self.engine().cancel_scheduler_request();
                if self.connections.remove(Service::Scheduler) {
                    self.out.push(Output::Disconnect(Service::Scheduler));
                }
            }
            Action::DcTimerStop => self.timers.dc = None,
            Action::DcTimerStart => {
                self.timers.dc = Some(self.now.mono + self.options.dc_deadtime);
                if self.flags.is_dc {
                    self.fsm.queue_input(FsmInput::Election, Cause::Internal, "do_timer_control");
                }
            }
            Action::IntegrateTimerStop => self.timers.integrate = None,
            Action::IntegrateTimerStart => {
                self.timers.integrate = Some(self.now.mono + self.options.integration_timeout);
            }
            Action::FinalizeTimerStop => self.timers.finalize = None,
            Action::FinalizeTimerStart => {
                self.timers.finalize = Some(self.now.mono + self.options.finalization_timeout);
            }
            Action::MsgRoute => {
                if let Some(message) = message {
                    self.route(message, false);
                }
            }
            Action::Recover => {
                self.out.log(Priority::Warning, "Fast-tracking shutdown in response to errors");
                self.flags.in_recovery = true;
                self.fsm.queue_input_first(FsmInput::Terminate, Cause::Internal, "do_recover");
            }
            Action::ClJoinResult => {
                if message.is_some_and(|message| self.join().on_result(message).is_err()) {
                    self.flags.stay_down = true;
                    self.fsm.raise_error(FsmInput::Error, "do_cl_join_finalize_respond");
                }
            }
            Action::ClJoinRequest => {
                if let Some(message) = message {
                    self.accept_offer(message);
                }
            }
            Action::ShutdownReq => {
                self.flags.shutdown = true;
                self.out.log(
                    Priority::Info,
                    format!(
                        "Sending shutdown request to all peers (DC is {})",
                        self.dc_name.as_deref().unwrap_or("not set")
                    ),
                );
                let request = self.cx().request("req_shutdown", None, "crmd", "crmd", None);
                self.cx().send_peer(None, &request);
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
            Action::ClJoinQuery => self.join().announce(),
            Action::ClJoinAnnounce => {
                if self.fsm.state() == State::Pending {
                    self.join().announce();
                }
            }
            Action::DcTakeover => self.take_over(),
            Action::DcRelease => self.flags.is_dc = false,
            Action::DcReleased => self.released(),
            Action::DcJoinFinal => self.write_quorum(true),
            Action::DcJoinOfferAll => self.join().offer_all(),
            Action::DcJoinOfferOne => self.join().offer_one(message),
            Action::DcJoinProcessReq => {
                if let Some(message) = message {
                    self.join().process_request(message);
                }
            }
            Action::DcJoinProcessAck => {
                if let Some(message) = message {
                    self.join().process_confirm(message);
                }
            }
            Action::DcJoinFinalize => self.join().finalize(),
            Action::TeHalt => {
                self.engine().abort_with(INFINITY, Completion::AwaitChange, "Peer Halt");
            }
            Action::TeCancel => {
                self.engine().abort("Peer Cancelled");
            }
            Action::PeInvoke => {
                let readiness = self.readiness();
                self.engine().invoke_scheduler(readiness);
            }
            Action::TeInvoke => {
                if let Some(message) = message {
                    self.engine().start_graph(message);
                }
            }
            Action::Shutdown => {
                self.flags.shutdown = true;
                self.fsm.shutting_down = true;
                if self.connections.remove(Service::Fencer) {
                    self.out.push(Output::Disconnect(Service::Fencer));
                }
            }
            Action::LrmDisconnect => self.executor_disconnect(),
            Action::HaDisconnect => {
                self.flags.left_group = true;
                self.out.push(Output::LeaveGroup);
            }
            Action::CibStop => self.cib_stop(),
            Action::Stop => {
                self.out.push(Output::CloseIpc);
                self.fsm.queue_input(FsmInput::Terminate, Cause::Internal, "do_stop");
            }
        }
    }

    pub(super) fn on_state_change(&mut self, from: State, to: State) {
        let text = format!(
            "State transition {} -> {} | input={} cause={} origin={}",
            from.as_str(),
            to.as_str(),
            self.current.input.as_str(),
            self.current.cause.as_str(),
            self.current.origin
        );
        self.out.log(Priority::Notice, text);
        if to != State::Election && from != State::ReleaseDc {
            self.election.stop_timer();
        }
        let mut actions = vec![
            if to == State::Integration {
                Action::IntegrateTimerStart
            } else {
                Action::IntegrateTimerStop
            },
            if to == State::FinalizeJoin {
                Action::FinalizeTimerStart
            } else {
                Action::FinalizeTimerStop
            },
        ];
        if to != State::Pending {
            actions.push(Action::DcTimerStop);
        }
        if to != State::Idle {
            self.engine.on_busy();
        }
        if from == State::FinalizeJoin && to == State::PolicyEngine {
            self.populate_nodes();
            self.populate_status(StateFields::ALL, "do_state_transition");
            // No DC has received an earlier request. Without it, this node would plan starts that it
            // then refuses, and never become idle.
            if self.flags.shutdown {
                actions.push(Action::ShutdownReq);
            }
        }
        match to {
            State::Pending => {
                self.out.cib_primary(false);
                self.cx().unset_dc();
                self.feature_set.clear_dc();
            }
            State::Election => {
                self.cx().unset_dc();
                self.feature_set.clear_dc();
            }
            State::NotDc => {
                // Another node is DC, so discard the fencing results that were kept in case this
                // node became DC.
                self.nodes.take_unrecorded();
                self.flags.cib_is_new = false;
                if self.flags.shutdown {
                    actions.push(Action::ShutdownReq);
                }
            }
            State::Recovery => actions.push(Action::Recover),
            State::PolicyEngine => {
                self.write_dc_options();
                self.join().check_confirmed();
            }
            State::Stopping | State::Terminate => {
                self.flags.shutdown = true;
                self.fsm.shutting_down = true;
            }
            State::Idle => {
                if self.flags.shutdown {
                    actions.push(Action::ShutdownReq);
                }
                let fencing_retry = self.fencing.retry_delay();
                self.engine().on_idle(fencing_retry);
            }
            _ => {}
        }
        if !matches!(to, State::Recovery | State::Pending) {
            self.fsm.remove(Actions::of(&[Action::Recover]));
        }
        self.fsm.add(Actions::of(&actions));
    }

    /// Exits with `code`, or with the stored exit code if `code` is 0.
    fn exit(&mut self, code: i32) {
        let code = if code == 0 { self.exit_code } else { code };
        self.cx().halt(code);
    }

    fn connect(&mut self, service: Service, action: Action) {
        if self.connections.has(service) {
            return;
        }
        if service == Service::Scheduler
            && self.flags.shutdown
            && (!self.flags.is_dc || self.connections.has_failed(service))
        {
            return;
        }
        match self.connections.attempt(service) {
            Attempt::GiveUp { tries } => {
                let daemon = service.daemon();
                let text = format!(
                    "Could not connect to {daemon} after {tries} attempts; exiting. Check the log \
                     of {daemon}"
                );
                self.out.log(Priority::Error, text);
                return self.fsm.raise_error(FsmInput::Error, "connect");
            }
            Attempt::Connect => self.out.push(Output::Connect(service)),
            Attempt::Wait => {}
        }
        // The action stalls until the shell reports the result.
        self.cx().stall(action);
    }

    /// Accepts the sender of a join offer as DC, and queries the CIB version for our join request.
    fn accept_offer(&mut self, offer: &Element) {
        if !self.join().update_dc(offer) {
            return;
        }
        self.timers.dc = None;
        self.feature_set.follow_dc(FeatureSet::of(offer).unwrap_or(FeatureSet::MIN));
        self.operations.set_escaping(digest_escaping(offer));
        self.out.cib(CibCall::JoinQuery { offer: offer.clone() }, CibRequest::whole());
    }

    /// Completes the start-up, or stalls until its preconditions are met.
    fn started(&mut self) {
        let ready = self.flags.membership
            && self.connections.has(Service::Executor)
            && self.connections.has(Service::Cib)
            && self.flags.read_config
            && self.flags.peer_data;
        if !ready {
            self.cx().stall(Action::Started);
            return;
        }
        // Wait for the attribute manager before any agent can set attributes: at start-up it erases
        // those of this node's attributes that it does not hold.
        if !self.connections.has(Service::Attributes) {
            return self.connect(Service::Attributes, Action::Started);
        }
        self.out.push(Output::OpenIpc);
        self.out.push(Output::Connect(Service::Fencer));
        self.flags.started = true;
        self.out.log(
            Priority::Notice,
            "Pacemaker controller successfully started and accepting connections",
        );
        self.fsm.queue_input(FsmInput::Pending, Cause::Internal, "do_started");
    }

    fn executor_disconnect(&mut self) {
        if !self.connections.has(Service::Executor) {
            return;
        }
        self.operations().stop_monitors();
        if self.operations.is_busy() && self.fsm.state() != State::Terminate {
            self.cx().stall(Action::LrmDisconnect);
            return;
        }
        self.operations().close_connections();
        self.connections.remove(Service::Executor);
        self.out.push(Output::Disconnect(Service::Executor));
    }

    fn cib_stop(&mut self) {
        self.operations().flush_history();
        if self.out.is_writing_history() {
            self.cx().stall(Action::CibStop);
            return;
        }
        if self.connections.has(Service::Cib) {
            self.out.cib_primary(false);
            self.connections.remove(Service::Cib);
            self.out.push(Output::Disconnect(Service::Cib));
        }
    }

    // --- elections ----------------------------------------------------------------------------

    pub(super) fn apply_election_outcome(&mut self, outcome: Outcome) {
        if let Some(mut vote) = outcome.vote {
            self.feature_set.add_to_request(&mut vote);
            self.cx().send_peer(None, &vote);
        }
        if let Some((to, mut no_vote)) = outcome.no_vote {
            self.feature_set.add_to_request(&mut no_vote);
            self.cx().send_peer(Some(&to), &no_vote);
        }
        if outcome.won {
            self.fsm.queue_input(FsmInput::ElectionDc, Cause::Internal, "election_win_cb");
        }
    }

    fn call_election(&mut self) {
        if matches!(
            self.fsm.state(),
            State::Starting | State::Recovery | State::Stopping | State::Terminate
        ) {
            let input = if self.flags.is_dc { FsmInput::ReleaseDc } else { FsmInput::Pending };
            self.fsm.queue_input(input, Cause::Internal, "do_election_vote");
            return;
        }
        self.election.set_feature_set(self.feature_set.current());
        let epoch = self.cx().unix_seconds();
        let outcome = self.election.vote(self.now.mono, epoch, self.cpu_time, self.group.peers());
        self.apply_election_outcome(outcome);
    }

    fn count_vote(&mut self, message: &Element) {
        let can_win = self.fsm.state() != State::Starting;
        self.election.set_feature_set(self.feature_set.current());
        let epoch = self.cx().unix_seconds();
        let outcome = self.election.count(
            self.now.mono,
            epoch,
            self.cpu_time,
            self.group.peers(),
            message,
            can_win,
        );
        let lost = outcome.no_vote.is_some();
        self.apply_election_outcome(outcome);
        match self.election.phase() {
            ElectionPhase::Start => {
                self.fsm.queue_input(FsmInput::Election, Cause::Internal, "do_election_count_vote");
            }
            ElectionPhase::Lost if lost => {
                self.cx().unset_dc();
                if self.flags.is_dc {
                    self.fsm.queue_input(
                        FsmInput::ReleaseDc,
                        Cause::Internal,
                        "do_election_count_vote",
                    );
                    self.out.cib_primary(false);
                } else if self.fsm.state() != State::Starting {
                    self.fsm.queue_input(
                        FsmInput::Pending,
                        Cause::Internal,
                        "do_election_count_vote",
                    );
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
        self.out.log(Priority::Info, "Taking over DC status for this partition");
        self.flags.is_dc = true;
        self.nodes.note_ran_alone();
        self.fencing().record_unrecorded();
        self.fencing().query_pending_fencing();
        self.election.reset();
        self.join.became_dc();
        self.quorum.written = None;
        self.out.cib_primary(true);
        let n_configured = self.setup.n_configured.unwrap_or(usize::MAX);
        let peers = self.group.peers();
        let is_complete = peers.n_active() >= n_configured && peers.iter().all(Peer::is_active);
        self.feature_set.become_dc(is_complete);
        let feature_set = self.feature_set.current().to_string();
        self.out.log(Priority::Info, format!("The cluster uses feature set {feature_set}"));
        let cib = Element::new("cib").with("crm_feature_set", feature_set);
        self.out.cib_modify(CibCall::Takeover, "cib", 0, cib);
        self.flags.dc_options_due = true;
        self.read_config();
    }

    /// Writes the options that describe the DC, once the joined nodes are known to have the latest
    /// configuration. Each change raises the epoch, with which an outdated CIB could win the next
    /// join. The scheduler does not wait for this: its input always has the DC's `have-watchdog`.
    fn write_dc_options(&mut self) {
        let n_joined = self.nodes.count(Phase::Confirmed);
        let in_ring = |peer: &&Peer| peer.state == Some(PeerState::Member);
        // Quorum also counts the votes of nodes whose controller has not joined yet.
        let is_current = self.quorum.is_quorate
            && (n_joined >= self.group.peers().iter().filter(in_ring).count()
                || self.setup.n_configured.is_some_and(|n| n_joined * 2 > n));
        let is_first = std::mem::take(&mut self.flags.cib_is_new) && n_joined == 1;
        if !(is_current || is_first) || !std::mem::take(&mut self.flags.dc_options_due) {
            return;
        }
        let watchdog = if self.setup.have_watchdog { "true" } else { "false" };
        let version = self.setup.version.clone();
        self.out.set_option(HAVE_WATCHDOG.name(), watchdog);
        self.out.set_option(DC_VERSION.name(), &version);
        self.out.set_option(CLUSTER_INFRASTRUCTURE.name(), "corosync");
        self.out.cib(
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
    }

    /// Completes giving up the DC role. At shutdown, records that this node is expected to be down.
    fn released(&mut self) {
        if self.flags.shutdown {
            let own = self.group.own_id();
            self.nodes.expect_down(own);
            let peer = self.group.peers().get(own).cloned();
            let fields = StateFields { expected: true, ..StateFields::default() };
            if let Some(state) = peer.and_then(|peer| {
                self.nodes.node_state(&peer, fields, self.feature_set.current(), "do_dc_release")
            }) {
                let status = Element::new("status").with_child(state);
                self.out.cib_modify(CibCall::Plain("node state"), "status", 0, status);
            }
        }
        self.fsm.queue_input(FsmInput::ReleaseSuccess, Cause::Internal, "do_dc_release");
    }
}
