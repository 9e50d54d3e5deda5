//! Runs the node service on the real CPG service. It mirrors `member::daemon`.
//!
//! The first byte of the sender's key stands for a message's signature. A process's id stands for
//! its share in the exchange of a secret.

use std::collections::BTreeMap;

use base::Time;
use corosync::engine::{ConnId, ServiceId};
use corosync_client::cpg::{self, Event};
use member::job::Secret;
use member::message::{GROUP, Message};
use member::nodes::Peer;
use member::service::{Input, Output, Secrets, Service};
use rand::RngExt;

use super::Member;
use super::steps::Work;
use crate::stack::engine::id_of;
use crate::whole::cluster::Cluster;
use crate::whole::machine::Inbox;
use crate::whole::node_jobs::Shared;

pub(in crate::whole::node_jobs) struct Process {
    pub service: Service,
    own: Peer,
    conn: ConnId,
    pub has_joined: bool,
    /// It does nothing else until the disk has its state.
    stored_at: Option<Time>,
    /// The thread of a step, and when it continues.
    work: Option<(Time, Work)>,
}

/// Joins the group as a new process.
pub(in crate::whole::node_jobs) fn join(
    cluster: &mut Cluster,
    at: usize,
) -> Option<(ConnId, Peer)> {
    cluster.hosts[at].next_pid += 1;
    let (now, pid) = (cluster.now(), cluster.hosts[at].next_pid);
    let request = cpg::join_request(GROUP, pid, cpg::DELIVER_INITIAL_TOTEM_CONF).ok()?;
    cluster.world.with_services(at, |engine| {
        let conn = engine.connect(now, ServiceId::Cpg);
        engine.send(conn, request);
        (conn, Peer { node: id_of(at), pid })
    })
}

pub(in crate::whole::node_jobs) fn send(
    cluster: &mut Cluster,
    from: &Member,
    conn: ConnId,
    message: &Message,
) {
    let json = serde_json::to_vec(message).expect("a message is JSON");
    let signature = vec![from.files(cluster).key[0]];
    let request = [cpg::mcast_header(1 + json.len()), signature, json].concat();
    cluster.world.with_services(from.at, |engine| engine.send(conn, request));
}

fn after_io(cluster: &mut Cluster, shared: &Shared) -> Time {
    cluster.now() + shared.pace * cluster.random.random_range(1..4)
}

impl Process {
    pub fn start(cluster: &mut Cluster, member: &Member) -> Option<Process> {
        let (conn, own) = join(cluster, member.at)?;
        cluster.machines[member.at].member = Some(Inbox { conn, events: [].into() });
        let json = serde_json::to_vec(&member.state).expect("the state is JSON");
        let state = serde_json::from_slice(&json).expect("the state is readable");
        let service = Service::new(cluster.now(), own.node, state);
        Some(Process { service, own, conn, has_joined: false, stored_at: None, work: None })
    }

    pub fn share(&self) -> Vec<u8> {
        [self.own.node.0, self.own.pid].map(u32::to_le_bytes).concat()
    }

    pub fn next_event(&self, has_events: bool) -> Option<Time> {
        let timer = self.service.next_deadline().filter(|_| self.has_joined);
        let all = [has_events.then_some(Time::ZERO), timer, self.work.as_ref().map(|it| it.0)];
        self.stored_at.or(all.into_iter().flatten().min())
    }

    pub fn step(&mut self, cluster: &mut Cluster, member: &mut Member, shared: &mut Shared) {
        let now = cluster.now();
        let input = if self.stored_at.take().is_some() {
            member.state = self.service.state().clone();
            shared.rules.on_stored(cluster, member);
            Some(Input::Stored(Ok(())))
        } else if let Some((_, mut work)) = self.work.take_if(|it| it.0 <= now) {
            let result = work.proceed(cluster, member, shared);
            self.work = result.is_none().then(|| (after_io(cluster, shared) + work.pause(), work));
            result.map(Input::Attempted)
        } else if let Some(bytes) =
            cluster.machines[member.at].member.as_mut().and_then(|it| it.events.pop_front())
        {
            self.receive(cluster, member, &bytes)
        } else {
            self.service.handle_timeout(now);
            None
        };
        input.into_iter().for_each(|it| self.service.handle_input(now, it));
        self.perform(cluster, member, shared);
    }

    fn receive(&mut self, cluster: &Cluster, member: &Member, bytes: &[u8]) -> Option<Input> {
        let peer = |it: &cpg::Member| Peer { node: it.node, pid: it.pid };
        let (from, message) = match cpg::parse(bytes, &mut BTreeMap::new()).ok()?? {
            Event::Deliver { node, pid, message, .. } => (Peer { node, pid }, message),
            Event::TotemConfchg { members, .. } => return Some(Input::Ring(members)),
            Event::Confchg { members, left, .. } => {
                self.has_joined |= members.iter().any(|it| peer(it) == self.own);
                return Some(Input::Group { left: left.iter().map(peer).collect() });
            }
        };
        let (files, (signature, json)) = (member.files(cluster), message.split_first()?);
        files
            .accepted
            .iter()
            .map(|it| &it.key)
            .chain([&files.key])
            .find(|it| it[0] == *signature)?;
        match serde_json::from_slice(json).expect("a message is readable") {
            Message::Job(message) => Some(Input::Message(from, message)),
            Message::Submit(record, sealed) => {
                let old = record.job.secret_kind.map(|kind| member.secret(cluster, kind));
                let new = sealed.into_iter().find(|it| it.to == self.share());
                let secrets =
                    new.map(|it| Secrets { old: old.unwrap_or_default(), new: Secret(it.key) });
                Some(Input::Submit(record, secrets))
            }
            _ => None,
        }
    }

    fn perform(&mut self, cluster: &mut Cluster, member: &mut Member, shared: &Shared) {
        while self.stored_at.is_none()
            && let Some(output) = self.service.poll_output()
        {
            match output {
                Output::Store => {
                    let busy_until = cluster.hosts[member.at].disk_busy_until;
                    self.stored_at = Some(after_io(cluster, shared).max(busy_until));
                }
                Output::Send(it) => send(cluster, member, self.conn, &Message::Job(it)),
                Output::Try(task) => {
                    self.work =
                        Some((after_io(cluster, shared), Work::new(cluster, member, *task)));
                }
                Output::Erase => return member.erase(cluster),
                Output::Log(line) => cluster.log(format_args!("n{}: {line}", member.at + 1)),
            }
        }
    }
}
