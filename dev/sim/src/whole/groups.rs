//! Connects Pacemaker's daemons to the real CPG service, and checks what it delivers.
//!
//! Each message carries two numbers that the daemons do not see: one that is unique in the run, and
//! its position among those of its sender.

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, Time};
use corosync::engine::{ConnId, ServiceId};
use corosync_client::cpg::{self, Event, Reason};
use corosync_client::{TRACK_CHANGES, TRACK_CURRENT, quorum};
use pacemaker::cluster::group::Address;

use super::findings::Findings;
use crate::engine::Services;
use crate::rule::Rule;
use crate::stack::engine::{CpgRequest, Daemon, EngineEvent, id_of};
use crate::stack::host::Port;

type Process = (NodeId, u32);

fn name_of(daemon: Daemon) -> &'static [u8] {
    match daemon {
        Daemon::Based => b"cib\0",
        Daemon::Attrd => b"attrd\0",
        Daemon::Controld => b"crmd\0",
        Daemon::Fenced => b"stonith-ng\0",
    }
}

struct Member {
    conn: ConnId,
    quorum: Option<ConnId>,
    pid: u32,
    has_left: bool,
    sent: u32,
    /// The group's members as last delivered, each with the position of its last message.
    others: BTreeMap<Process, Option<u32>>,
}

#[derive(Default)]
pub(super) struct Groups {
    members: BTreeMap<(usize, Daemon), Member>,
    /// For each message, the hosts that have delivered it, and when in the order of all deliveries.
    deliveries: Vec<Vec<(usize, u64)>>,
    count: u64,
    /// For each two hosts: when the first one delivered the last message that both have.
    last_common: BTreeMap<(usize, usize), u64>,
}

impl Groups {
    pub fn request(
        &mut self,
        now: Time,
        engine: &mut Services,
        at: usize,
        (daemon, pid, request): (Daemon, u32, CpgRequest),
    ) {
        match (request, self.members.get_mut(&(at, daemon))) {
            (CpgRequest::Join, _) => {
                let conn = engine.connect(now, ServiceId::Cpg);
                let flags =
                    if daemon == Daemon::Fenced { cpg::DELIVER_INITIAL_TOTEM_CONF } else { 0 };
                engine
                    .send(conn, cpg::join_request(name_of(daemon), pid, flags).unwrap_or_default());
                let quorum = (daemon == Daemon::Controld).then(|| track_quorum(now, engine));
                let member =
                    Member { conn, quorum, pid, has_left: false, sent: 0, others: BTreeMap::new() };
                self.members.insert((at, daemon), member);
            }
            (CpgRequest::Leave, Some(member)) => {
                member.has_left = true;
                engine.send(
                    member.conn,
                    cpg::leave_request(name_of(daemon), pid).unwrap_or_default(),
                );
            }
            (CpgRequest::Message(bytes), Some(member)) => {
                member.sent += 1;
                let numbers =
                    [self.deliveries.len() as u32, member.sent].map(u32::to_le_bytes).concat();
                self.deliveries.push(Vec::new());
                engine.send(
                    member.conn,
                    [cpg::mcast_header(numbers.len() + bytes.len()), numbers, bytes].concat(),
                );
            }
            (_, None) => {}
        }
    }

    pub fn disconnect(&mut self, engine: &mut Services, at: usize, daemon: Daemon) {
        if let Some(member) = self.members.remove(&(at, daemon)) {
            [member.conn].into_iter().chain(member.quorum).for_each(|conn| engine.disconnect(conn));
        }
    }

    pub fn forget_host(&mut self, at: usize) {
        self.members.retain(|(host, _), _| *host != at);
    }

    /// Translates an event, if it is for one of the daemons.
    pub fn receive(
        &mut self,
        at: usize,
        conn: ConnId,
        bytes: &[u8],
        found: &mut Findings,
    ) -> Option<(Port, EngineEvent)> {
        let (&(_, daemon), member) = (self.members.iter_mut())
            .find(|((host, _), it)| *host == at && (it.conn == conn || it.quorum == Some(conn)))?;
        if member.conn != conn {
            let quorum::Event::Quorum { quorate, ring, members } = quorum::parse(bytes).ok()?
            else {
                return None;
            };
            return Some((Port::Quorum, EngineEvent::Quorum { quorate, ring: ring.seq, members }));
        }
        let event = match cpg::parse(bytes, &mut BTreeMap::new())
            .expect("the engine's events are valid")?
        {
            Event::Deliver { node, pid, message, .. } => {
                let (number, rest) = message.split_first_chunk()?;
                let (position, rest) = rest.split_first_chunk()?;
                let position = u32::from_le_bytes(*position);
                let last = member.others.get_mut(&(node, pid)).and_then(|it| it.replace(position));
                if let Some(last) = last.filter(|last| last + 1 != position) {
                    let what = format!(
                        "{daemon:?} on n{} receives message {position} of n{node} after message {last}",
                        at + 1
                    );
                    found.report(Rule::OrderDiffers, what);
                }
                self.check_order(at, u32::from_le_bytes(*number) as usize, found);
                EngineEvent::Message { from: node, bytes: rest.into() }
            }
            Event::Confchg { members, left, .. } => {
                let known = |it: Process| (it, member.others.get(&it).copied().flatten());
                member.others = members.iter().map(|it| known((it.node, it.pid))).collect();
                let addresses = |all: &[cpg::Member]| {
                    all.iter().map(|it| Address { node: it.node, pid: it.pid }).collect()
                };
                let down = left
                    .iter()
                    .filter(|it| it.reason == Reason::NodeDown)
                    .map(|it| it.node)
                    .collect();
                EngineEvent::Group { members: addresses(&members), left: addresses(&left), down }
            }
            Event::TotemConfchg { members, .. } if daemon == Daemon::Fenced => {
                EngineEvent::Ring(members)
            }
            Event::TotemConfchg { .. } => return None,
        };
        Some((Port::Group(daemon), event))
    }

    fn check_order(&mut self, at: usize, message: usize, found: &mut Findings) {
        self.count += 1;
        for &(other, when) in &self.deliveries[message] {
            self.last_common.insert((at, other), self.count);
            if self.last_common.insert((other, at), when) > Some(when) {
                found.report(
                    Rule::OrderDiffers,
                    format!(
                        "n{} and n{} deliver two messages in different orders",
                        at + 1,
                        other + 1
                    ),
                );
            }
        }
        self.deliveries[message].push((at, self.count));
    }

    /// A daemon in this ring whose list of members differs from the processes that run.
    pub fn misinformed(&self, ring: &BTreeSet<usize>) -> Option<(usize, Daemon)> {
        let joined =
            || self.members.iter().filter(|((at, _), it)| ring.contains(at) && !it.has_left);
        let wrong = joined().find(|((_, daemon), member)| {
            let real = joined()
                .filter(|((_, it), _)| it == daemon)
                .map(|((at, _), it)| (id_of(*at), it.pid));
            !real.eq(member.others.keys().copied())
        });
        wrong.map(|(who, _)| *who)
    }
}

pub(super) fn track_quorum(now: Time, engine: &mut Services) -> ConnId {
    let conn = engine.connect(now, ServiceId::Quorum);
    engine.request(now, conn, &quorum::track_request(TRACK_CURRENT | TRACK_CHANGES));
    conn
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_hosts_must_deliver_common_messages_in_one_order() {
        for (deliveries, differs) in [
            ([(0, 0), (0, 1), (1, 0), (1, 1)], false),
            ([(0, 0), (1, 0), (1, 1), (0, 1)], false),
            ([(0, 0), (0, 1), (1, 1), (1, 0)], true),
            ([(0, 0), (1, 1), (0, 1), (1, 0)], true),
        ] {
            let mut groups = Groups { deliveries: vec![Vec::new(); 2], ..Groups::default() };
            let mut found = Findings::default();
            deliveries
                .iter()
                .for_each(|(at, message)| groups.check_order(*at, *message, &mut found));
            assert_eq!(found.violation.is_some(), differs, "{deliveries:?}");
        }
    }
}
