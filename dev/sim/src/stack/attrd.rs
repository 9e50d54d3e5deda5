//! Runs the attribute manager's core (its state machine) on a simulated host. It replaces
//! `pacemaker::attrd::shell`, which does the real daemon's I/O.

use std::time::Duration;

use base::Time;
use pacemaker::attrd::core::{Attrd, Caller, Input, Output};
use pacemaker::attrd::shell::{erased_nodes, message_kind};
use pacemaker::cluster::cib_link::CibLink;
use pacemaker::cluster::group::{Event as GroupEvent, Group};
use pacemaker_client::cib::calls::{Calls, Event, read_event};
use pacemaker_client::cib::{Op, Request, call};
use xml::Element;

use super::engine::{CpgRequest, Daemon, EngineEvent, id_of};
use super::host::{ATTRD, Env, Host, Port, Queued, Supervision};

/// The attribute manager with its connections.
pub(crate) struct AttrdSide {
    pub(crate) core: Attrd,
    pub(crate) group: Group,
    pid: u32,
    cib: CibLink<Calls>,
    /// The call id of each pending CIB write, and the tag that the core gave the write.
    writes: Vec<(u32, u64)>,
}

impl AttrdSide {
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.core.next_deadline().into_iter().chain(self.group.next_deadline()).min()
    }
}

/// The CIB notifications that the attribute manager subscribes to.
const KINDS: [&str; 2] = ["cib_refresh_notify", "cib_diff_notify"];

impl Host {
    fn attrd(&mut self) -> Option<&mut AttrdSide> {
        self.daemons.as_mut()?.attrd.as_mut()
    }

    pub(crate) fn start_attrd(&mut self, env: &mut Env<'_>, group: Group, pid: u32) {
        let mut core = Attrd::new(&self.name, id_of(self.at));
        self.counters.inspect(|it| core.set_election_round(it.election));
        let cib = self.connect_cib(env, ATTRD, "attrd", &KINDS);
        core.handle_input(env.clocks(), Input::Peers(group.peers()));
        core.handle_input(env.clocks(), Input::Started);
        let is_respawn = self.supervision == Supervision::Pacemakerd { has_respawned: true };
        let known = self.document().filter(|_| is_respawn).and_then(|cib| {
            let mut states = cib.child("status")?.children();
            states.find(|it| it.get("uname") == Some(&self.name))?.child("transient_attributes")
        });
        known.into_iter().for_each(|it| core.handle_input(env.clocks(), Input::Restore(it)));
        let (is_connected, is_restored) = (cib.is_some(), known.is_some());
        // The random latency of the queue serves as the retry delay.
        let cib = CibLink::new(cib, Duration::ZERO);
        let mine = format!("//node_state[@uname='{}']/transient_attributes", self.name);
        if let Some(daemons) = &mut self.daemons {
            daemons.attrd = Some(AttrdSide { core, group, pid, cib, writes: Vec::new() });
        }
        if is_connected && !is_restored {
            let erase = Request {
                section: Some(&mine),
                options: call::XPATH | call::QUORUM_OVERRIDE | call::DISCARD_REPLY,
                ..Request::default()
            };
            self.attrd_send_cib(env, Op::Delete, &erase);
        } else if !is_connected {
            self.put(env, Port::AttrdReconnect, Queued::Nothing);
        }
        self.cpg_requests.push((Daemon::Attrd, pid, CpgRequest::Join));
        self.drain_attrd(env);
    }

    fn attrd_send_cib(&mut self, env: &mut Env<'_>, op: Op, request: &Request<'_>) -> Option<u32> {
        let cib = self.attrd()?.cib.connection()?;
        let (number, command) = cib.command(op, request, request.options & !call::SYNC);
        self.put(env, Port::ToCib(ATTRD), Queued::Xml(command));
        Some(number)
    }

    /// Returns false if the attribute manager is not running.
    fn attrd_input(&mut self, env: &mut Env<'_>, input: Input<'_>) -> bool {
        let cpu_time = self.cpu_time();
        let Some(side) = self.attrd() else { return false };
        side.core.handle_input(env.clocks(), Input::CpuTime(cpu_time));
        side.core.handle_input(env.clocks(), input);
        self.drain_attrd(env);
        true
    }

    fn drain_attrd(&mut self, env: &mut Env<'_>) {
        while let Some(output) = self.attrd().and_then(|side| side.core.poll_output()) {
            match output {
                Output::Send { to, xml } => {
                    let Some(side) = self.attrd() else { return };
                    side.group.send_to(to.as_deref(), message_kind(&xml), &xml);
                }
                Output::Write { tag, user, update } => {
                    let (op, section, data, options) = update.request();
                    let user = user.as_deref();
                    let request = Request { section, data: Some(data), options, user, host: None };
                    if let Some(number) = self.attrd_send_cib(env, op, &request)
                        && let Some(side) = self.attrd()
                    {
                        side.writes.push((number, tag));
                    }
                }
                Output::Erase { node } => {
                    let xpath = format!("//node_state[@uname='{node}']/transient_attributes");
                    let erase = Request {
                        section: Some(&xpath),
                        options: call::XPATH | call::MULTIPLE | call::DISCARD_REPLY,
                        ..Request::default()
                    };
                    self.attrd_send_cib(env, Op::Delete, &erase);
                }
                Output::Alert(_) | Output::Respond(..) | Output::Notify(..) => {}
                Output::Log(_, text) => self.log(env, format!("attrd: {text}")),
            }
        }
        let now = env.now;
        let mut requests = Vec::new();
        if let Some(side) = self.attrd() {
            let pid = side.pid;
            side.group.flush(now, |bytes| {
                requests.push((Daemon::Attrd, pid, CpgRequest::Message(bytes.to_vec())));
                true
            });
        }
        self.cpg_requests.extend(requests);
    }

    /// Sends a client's update. Returns false if the attribute manager is not running.
    pub(crate) fn update_attribute(&mut self, env: &mut Env<'_>, update: &Element) -> bool {
        let update = update.clone().with("attr_user", "root").with("acl_target", "root");
        self.attrd_input(env, Input::Request(Caller::default(), &update))
    }

    pub(crate) fn attrd_on_group(&mut self, env: &mut Env<'_>, engine_event: EngineEvent) {
        let now = env.now;
        let Some(side) = self.attrd() else { return };
        let events = super::apply_to_group(&mut side.group, now, engine_event);
        side.core.handle_input(env.clocks(), Input::Peers(side.group.peers()));
        for event in events {
            match event {
                GroupEvent::Message { xml, .. } => {
                    self.attrd_input(env, Input::Peer(&xml));
                }
                GroupEvent::Peer(change) => {
                    self.attrd_input(env, Input::PeerChanged(&change));
                }
                GroupEvent::Refused { why, .. } => {
                    self.errors.push(format!("{}: attrd rejected a message: {why}", self.name));
                }
                GroupEvent::Evicted => self.die(env, Daemon::Attrd),
                GroupEvent::Membership { .. } => {}
            }
        }
    }

    pub(crate) fn attrd_on_cib(&mut self, env: &mut Env<'_>, xml: Element) {
        match read_event(xml) {
            Event::Reply { call, rc, .. } => {
                let Some(side) = self.attrd() else { return };
                let Some(at) = side.writes.iter().position(|(known, _)| *known == call) else {
                    return;
                };
                let (_, tag) = side.writes.swap_remove(at);
                self.attrd_input(env, Input::Written { tag, rc: rc.wire() });
            }
            Event::Diff { rc, patch: Some(patch), .. } if rc.is_ok() => {
                for node in erased_nodes(&patch) {
                    self.attrd_input(env, Input::Erased(&node));
                }
            }
            Event::Refresh { .. } => {
                self.attrd_input(env, Input::CibReplaced);
            }
            Event::Diff { .. } | Event::Other(_) => {}
        }
    }

    pub(crate) fn attrd_lost_cib(&mut self, env: &mut Env<'_>) {
        let Some(side) = self.attrd() else { return };
        side.cib.disconnect(env.now);
        side.writes.clear();
        side.core.handle_input(env.clocks(), Input::CibLost);
        self.put(env, Port::AttrdReconnect, Queued::Nothing);
    }

    pub(crate) fn attrd_connect_cib(&mut self, env: &mut Env<'_>) {
        if self.attrd().is_none_or(|side| !side.cib.is_retry_due(env.now)) {
            return;
        }
        let calls = self.connect_cib(env, ATTRD, "attrd", &KINDS);
        if self.attrd().is_some_and(|side| side.cib.record_attempt(env.now, calls)) {
            self.attrd_input(env, Input::CibReconnected);
        } else {
            self.put(env, Port::AttrdReconnect, Queued::Nothing);
        }
    }

    pub(crate) fn attrd_timeout(&mut self, env: &mut Env<'_>) {
        let cpu_time = self.cpu_time();
        let Some(side) = self.attrd() else { return };
        side.core.handle_input(env.clocks(), Input::CpuTime(cpu_time));
        side.core.handle_timeout(env.clocks());
        self.drain_attrd(env);
    }
}
