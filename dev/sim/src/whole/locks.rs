//! Runs `quorate-ais` on the real CPG service, with a client that always asks for one exclusive
//! lock.

use std::collections::BTreeMap;

use ais::Fencing;
use ais::ids::{Clock, Process, Stamp};
use ais::protocol::locks::{Mode, Terms};
use ais::replica::{Availability, ClusterInput, Manager, Ring};
use base::Time;
use corosync::engine::{ConnId, ServiceId};
use corosync_client::cpg::{self, Event};
use corosync_client::{LOCKS_FENCED_KEY, quorum};
use corosync_conf::cmap::Value;

use super::groups::track_quorum;
use super::mix::{Mix, Votes, seconds};
use crate::engine::Services;
use crate::services::daemon::{Daemon, Delivery, node_id};
use crate::services::random::Random;
use crate::stack::host::Host;

pub(super) struct Locks {
    daemon: Daemon,
    random: Random,
    /// CPG and quorum.
    pub conns: [ConnId; 2],
    fencing: Option<Fencing>,
    /// As in the real daemon, fencing counts as enabled for a while without the CIB manager.
    fencing_until: Time,
    next_request: Time,
}

fn clock(now: Time) -> Clock {
    Clock { mono: now, wall: Stamp(1_780_000_000_000_000_000).after(now.as_nanos() as i64) }
}

impl Locks {
    pub fn start(now: Time, engine: &mut Services, host: &mut Host, mix: &Mix) -> Locks {
        host.next_pid += 1;
        let process = Process { node: node_id(host.at), pid: host.next_pid };
        let conns = [engine.connect(now, ServiceId::Cpg), track_quorum(now, engine)];
        let join = cpg::join_request(b"ais", process.pid, cpg::DELIVER_INITIAL_TOTEM_CONF);
        engine.send(conns[0], join.unwrap_or_default());
        let daemon = Daemon::new(clock(now), process, host.hosts, mix.votes == Votes::TwoNode);
        let random = Random::new(now.as_nanos());
        let (fencing_until, next_request) = (Time::ZERO, now);
        let mut new = Locks { daemon, random, conns, fencing: None, fencing_until, next_request };
        new.poll(now, host, mix);
        new
    }

    pub fn holds(&self) -> bool {
        !self.daemon.clients[0].locks.is_empty()
    }

    pub fn has_failed(&self) -> bool {
        self.daemon.has_failed
    }

    pub fn publish_fencing(&self, engine: &mut Services) {
        let is_enabled = self.fencing.as_ref().is_some_and(|it| it.is_enabled);
        engine.core.map_mut().put(LOCKS_FENCED_KEY, Value::U32(is_enabled.into()));
    }

    pub fn next_event(&self) -> Option<Time> {
        let it = &self.daemon;
        [it.inbox.next(), it.quorum.next(), it.sent.next(), it.deadline].into_iter().flatten().min()
    }

    pub fn on_engine_event(&mut self, now: Time, conn: ConnId, bytes: &[u8]) {
        if conn == self.conns[1] {
            if let Ok(quorum::Event::Quorum { quorate, ring, .. }) = quorum::parse(bytes) {
                self.daemon.quorum.push(now, &mut self.random, (ring.seq, quorate));
            }
            return;
        }
        let Ok(Some(event)) = cpg::parse(bytes, &mut BTreeMap::new()) else { return };
        let delivery = match event {
            Event::Deliver { node, pid, message, .. } => {
                Delivery::Message(Process { node, pid }, message.into())
            }
            Event::Confchg { members, .. } => Delivery::Group(
                members.iter().map(|it| Process { node: it.node, pid: it.pid }).collect(),
            ),
            Event::TotemConfchg { ring, members } => {
                Delivery::Ring(Ring { number: ring.seq, members: members.into_iter().collect() })
            }
        };
        self.daemon.unseen_changes += usize::from(!matches!(delivery, Delivery::Message(..)));
        self.daemon.inbox.push(now, &mut self.random, delivery);
    }

    pub fn step(&mut self, now: Time, engine: &mut Services) {
        self.daemon.run(clock(now), now, &mut self.random);
        // As `quorate lock` does, the client ends with the quorum.
        if self.holds() && self.daemon.core.availability() == Availability::ReadOnly {
            self.daemon.replace_client(clock(now), 0);
        }
        while let Some(bytes) = self.daemon.sent.pop(now) {
            engine.send(self.conns[0], [&cpg::mcast_header(bytes.len()), &*bytes].concat());
        }
    }

    /// Reads the CIB, and lets the client act.
    pub fn poll(&mut self, now: Time, host: &Host, mix: &Mix) {
        let mut expected = host.document().into_iter().flat_map(cib::presence::expected);
        let manager = Manager::new(mix.has_fencing(), expected.any(|it| it == node_id(host.at)));
        self.daemon.input(clock(now), ClusterInput::Manager(manager));
        if mix.has_fencing() && host.document().is_some() {
            self.fencing_until = now + seconds(30);
        }
        let down = host.document().into_iter().flat_map(cib::presence::confirmed_down).collect();
        let fencing = Fencing { is_enabled: now < self.fencing_until, down };
        if self.fencing.replace(fencing.clone()).as_ref() != Some(&fencing) {
            self.daemon.input(clock(now), ClusterInput::Fencing(fencing));
        }
        if now >= self.next_request && !self.holds() && !self.daemon.clients[0].is_waiting() {
            self.next_request = now + seconds(3);
            self.daemon.replace_client(clock(now), 0);
            let terms = Terms {
                resource: 0,
                mode: Mode::Exclusive,
                becomes_orphan: false,
                reports_waiters: false,
            };
            for request in self.daemon.clients[0].lock(terms, i64::MAX) {
                self.daemon.request(clock(now), 0, request);
            }
        }
        self.daemon.drain(clock(now), &mut self.random);
    }
}
