//! The witness: serves any number of clusters, and gives the vote to one partition of each.
//!
//! A cluster is its name together with the certificate that its clients show, so one cluster
//! cannot speak for another. This file serves the connections, and `decision` gives the votes.

mod decision;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use base::Time;

use crate::lease::Lease;
use crate::partition::{Nodes, Report};
use crate::wire::{
    self, Algorithm, Denial, Fault, Kind, ListKind, MESSAGE_MAX, Message, TieBreaker, Tls, Vote,
};
use decision::Record;
pub use decision::VoteBlocker;

/// A connection must complete its `Init` within this time.
const GREETING_TIME: Duration = Duration::from_secs(10);
const HEARTBEATS_MS: std::ops::RangeInclusive<u32> = 1000..=120_000;
const NAME_MAX: usize = 256;
/// Without TLS, any host can invent clusters, and each takes room on the disk.
const CLUSTERS_MAX: usize = 1024;

/// Identifies a connection.
pub type Id = u64;

/// The name of a cluster, and the fingerprint of its certificate.
pub type ClusterId = (String, Option<String>);

#[derive(Debug)]
pub enum Input {
    Connected(Id),
    /// The client has shown an enrolled certificate with this fingerprint.
    Authenticated(Id, String),
    Message(Id, Result<Box<Message>, Fault>),
    Closed(Id),
    /// Answers [`Output::Store`]: whether the lease would now survive a power cut.
    Stored(ClusterId, bool),
    /// The error with which a write would fail now, if any. The shell tests that regularly.
    DiskFailure(Option<String>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    Send(Id, Box<Message>),
    /// The next bytes are a TLS handshake.
    StartTls(Id),
    Close(Id),
    /// Replace the cluster's lease on the disk, sync it, and answer with [`Input::Stored`].
    Store(ClusterId, Lease),
    /// A line for the log. It contains the cluster's name as a client has sent it.
    Log(String),
}

/// One client, for people.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub cluster: String,
    pub certificate: Option<String>,
    pub node: u32,
    pub members: Vec<u32>,
    pub has_vote: Option<bool>,
    pub denial: Option<Denial>,
    /// The other nodes no longer list it.
    pub is_removed: bool,
}

#[derive(Debug)]
struct Connection {
    deadline: Time,
    name: Option<String>,
    has_tls: bool,
    certificate: Option<String>,
    session: Option<Session>,
}

#[derive(Debug)]
struct Session {
    cluster: ClusterId,
    since: Time,
    has_leases: bool,
    algorithm: Algorithm,
    tie_breaker: TieBreaker,
    heartbeat_ms: u32,
    report: Report,
    /// The vote that was sent for the reported ring.
    vote: Option<Result<(), Denial>>,
    votes_sent: u32,
    /// The number of a NACK that the client has not confirmed.
    unconfirmed: Option<u32>,
    is_removed: bool,
}

impl Session {
    /// A client that is silent for this long is dropped.
    fn silence_max(&self) -> Duration {
        Duration::from_millis(self.heartbeat_ms.into()) * 3 / 2
    }

    fn log(&self, text: &str) -> Output {
        Output::Log(format!("{}: node {} {text}", self.cluster.0, self.report.node))
    }
}

#[derive(Debug)]
pub struct Server {
    tls: Tls,
    connections: BTreeMap<Id, Connection>,
    records: BTreeMap<ClusterId, Record>,
    disk_failure: Option<String>,
    outputs: VecDeque<Output>,
}

impl Server {
    pub fn new(tls: Tls) -> Server {
        Server {
            tls,
            connections: BTreeMap::new(),
            records: BTreeMap::new(),
            disk_failure: None,
            outputs: VecDeque::new(),
        }
    }

    /// Adds a lease that is on the disk. Call it before a client of the cluster connects.
    pub fn restore(&mut self, cluster: ClusterId, lease: Lease) {
        self.records.entry(cluster).or_default().lease = Some(lease);
    }

    /// Drops the lease and the clients of a cluster.
    pub fn forget(&mut self, cluster: &ClusterId) {
        let is_gone =
            |it: &Connection| it.session.as_ref().is_some_and(|it| it.cluster == *cluster);
        let gone = self.connections.extract_if(.., |_, it| is_gone(it));
        self.outputs.extend(gone.map(|(id, _)| Output::Close(id)));
        self.records.remove(cluster);
    }

    pub fn leases(&self) -> impl Iterator<Item = (&ClusterId, &Lease)> {
        self.records.iter().filter_map(|(cluster, it)| Some((cluster, it.lease.as_ref()?)))
    }

    /// Why no new ring of this cluster would get the vote now.
    pub fn hindrance(&self, now: Time, cluster: &ClusterId) -> Option<VoteBlocker> {
        let disk = self.disk_failure.clone().map(|error| VoteBlocker::Disk(Some(error)));
        disk.or_else(|| self.records.get(cluster)?.hindrance(now))
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let decisions = self.records.values().filter_map(|it| it.deadline);
        self.connections.values().map(|it| it.deadline).chain(decisions).min()
    }

    pub fn handle_timeout(&mut self, now: Time) {
        // All silent clients go first, or the last of them would get the vote.
        let mut due = Vec::new();
        for (id, connection) in self.connections.extract_if(.., |_, it| it.deadline <= now) {
            self.outputs.push_back(Output::Close(id));
            if let Some(session) = connection.session {
                let text = format!("is lost: it was silent for {:?}", session.silence_max());
                self.outputs.push_back(session.log(&text));
                due.push(session.cluster);
            }
        }
        let waiting = self.records.iter().filter(|(_, it)| it.deadline.is_some_and(|at| at <= now));
        due.extend(waiting.map(|(cluster, _)| cluster.clone()));
        due.iter().for_each(|cluster| self.decide(now, cluster));
    }

    /// The cluster name that a connection has announced.
    pub fn name_of(&self, id: Id) -> Option<&str> {
        self.connections.get(&id)?.name.as_deref()
    }

    /// Whether a connection has completed its `Init`.
    pub fn has_session(&self, id: Id) -> bool {
        self.connections.get(&id).is_some_and(|it| it.session.is_some())
    }

    pub fn status(&self) -> Vec<Status> {
        let status = |it: &Session| Status {
            cluster: it.cluster.0.clone(),
            certificate: it.cluster.1.clone(),
            node: it.report.node,
            members: it.report.members.iter().copied().collect(),
            has_vote: it.vote.map(|vote| vote.is_ok()),
            denial: it.vote.and_then(Result::err),
            is_removed: it.is_removed,
        };
        let mut all: Vec<Status> = self.sessions().map(status).collect();
        all.sort_by(|a, b| (&a.cluster, a.node).cmp(&(&b.cluster, b.node)));
        all
    }

    fn sessions(&self) -> impl Iterator<Item = &Session> {
        self.connections.values().filter_map(|it| it.session.as_ref())
    }

    pub fn handle_input(&mut self, now: Time, input: Input) {
        match input {
            Input::Connected(id) => {
                let deadline = now + GREETING_TIME;
                let new = Connection {
                    deadline,
                    name: None,
                    has_tls: false,
                    certificate: None,
                    session: None,
                };
                self.connections.insert(id, new);
            }
            Input::Authenticated(id, certificate) => {
                self.connections.entry(id).and_modify(|it| it.certificate = Some(certificate));
            }
            Input::Closed(id) => {
                if let Some(session) = self.connections.remove(&id).and_then(|it| it.session) {
                    self.outputs.push_back(session.log("is lost: its connection was closed"));
                    self.records.entry(session.cluster.clone()).or_default().last_closed = now;
                    self.decide(now, &session.cluster);
                }
            }
            Input::Stored(cluster, is_stored) => {
                if let Some(record) = self.records.get_mut(&cluster) {
                    record.on_stored(now, is_stored);
                    self.decide(now, &cluster);
                }
            }
            Input::DiskFailure(error) => self.disk_failure = error,
            Input::Message(id, message) => self.on_message(now, id, message.map(|it| *it)),
        }
    }

    fn on_message(&mut self, now: Time, id: Id, message: Result<Message, Fault>) {
        let Some(mut connection) = self.connections.remove(&id) else { return };
        let number = message.as_ref().ok().and_then(|it| it.number);
        let is_echo = message.as_ref().is_ok_and(|it| it.kind == Kind::Echo);
        let reply = message.and_then(|message| self.answer(now, id, &mut connection, message));
        let refusal =
            |fault| Some(Message { fault: Some(fault), ..Message::new(Kind::Error, number) });
        self.outputs.extend(reply.unwrap_or_else(refusal).map(|it| Output::Send(id, it.into())));
        let cluster = connection.session.as_ref().map(|session| {
            connection.deadline = now + session.silence_max();
            session.cluster.clone()
        });
        self.connections.insert(id, connection);
        if let Some(cluster) = cluster.filter(|_| !is_echo) {
            self.decide(now, &cluster);
        }
    }

    /// `connection` is not in `self.connections` meanwhile.
    fn answer(
        &mut self,
        now: Time,
        id: Id,
        connection: &mut Connection,
        request: Message,
    ) -> Result<Option<Message>, Fault> {
        let reply = |kind| Message::new(kind, request.number);
        match (request.kind, &connection.name, &mut connection.session) {
            (Kind::Preinit, None, _) => {
                let name = request.cluster.clone().filter(|it| (1..=NAME_MAX).contains(&it.len()));
                connection.name = Some(name.ok_or(Fault::MissingOption)?);
                let (tls, needs_certificate) = (Some(self.tls), Some(self.tls != Tls::Off));
                Ok(Some(Message { tls, needs_certificate, ..reply(Kind::PreinitReply) }))
            }
            (_, None, _) => Err(Fault::PreinitRequired),
            (Kind::StartTls, _, None) if self.tls != Tls::Off && !connection.has_tls => {
                connection.has_tls = true;
                self.outputs.push_back(Output::StartTls(id));
                Ok(None)
            }
            _ if self.tls == Tls::Required && !connection.has_tls => Err(Fault::TlsRequired),
            (Kind::Init, Some(name), None) => {
                let session = match connection.has_tls && connection.certificate.is_none() {
                    true => Err(Fault::NotEnrolled),
                    false => {
                        self.admit(now, (name.clone(), connection.certificate.clone()), &request)
                    }
                };
                let (messages, options) = wire::supported();
                let reply = Message {
                    fault: Some(session.as_ref().err().copied().unwrap_or(Fault::None)),
                    messages: request.messages.as_ref().and(Some(messages)),
                    options: request.options.as_ref().and(Some(options)),
                    request_max: Some(MESSAGE_MAX as u32),
                    reply_max: Some(MESSAGE_MAX as u32),
                    algorithms: Some(vec![Algorithm::Ffsplit as u16, Algorithm::Lms as u16]),
                    has_leases: request.has_leases,
                    ..reply(Kind::InitReply)
                };
                connection.session = session.ok();
                self.outputs.extend(connection.session.as_ref().map(|it| it.log("has connected")));
                Ok(Some(reply))
            }
            (_, _, None) => Err(Fault::InitRequired),
            (_, _, Some(session)) => self.serve(now, session, request),
        }
    }

    fn admit(&mut self, now: Time, cluster: ClusterId, init: &Message) -> Result<Session, Fault> {
        let Message {
            node: Some(node),
            algorithm: Some(algorithm),
            heartbeat_ms: Some(heartbeat_ms),
            tie_breaker: Some(tie_breaker),
            ring: Some(ring),
            ..
        } = *init
        else {
            return Err(Fault::MissingOption);
        };
        let report = Report { node, ring, ..Report::default() };
        self.make_way(&cluster, &report, (algorithm, tie_breaker));
        let others = || self.sessions().filter(|it| it.cluster == cluster);
        let is_unknown = cluster.1.is_none() && !self.records.contains_key(&cluster);
        let faults = [
            (is_unknown && self.records.len() >= CLUSTERS_MAX, Fault::Internal),
            (
                !matches!(algorithm, Algorithm::Ffsplit | Algorithm::Lms),
                Fault::UnsupportedAlgorithm,
            ),
            (!HEARTBEATS_MS.contains(&heartbeat_ms), Fault::InvalidHeartbeat),
            (others().any(|it| it.tie_breaker != tie_breaker), Fault::TieBreakerDiffers),
            (others().any(|it| it.algorithm != algorithm), Fault::AlgorithmDiffers),
            (others().any(|it| it.report.node == node), Fault::DuplicateNode),
        ];
        if let Some((_, fault)) = faults.iter().find(|(is_true, _)| *is_true) {
            return Err(*fault);
        }
        Ok(Session {
            cluster,
            since: now,
            has_leases: init.has_leases == Some(true),
            algorithm,
            tie_breaker,
            heartbeat_ms,
            report,
            vote: None,
            votes_sent: 0,
            unconfirmed: None,
            is_removed: false,
        })
    }

    /// A removed node that has connected first must not keep the cluster's nodes out, with its old
    /// settings or with an id that a new node has got since.
    fn make_way(&mut self, cluster: &ClusterId, new: &Report, settings: (Algorithm, TieBreaker)) {
        let lease = self.records.get(cluster).and_then(|it| it.lease.as_ref());
        let is_holder = |node| lease.is_some_and(|it| it.members.contains(&node));
        let is_in_ring = self.sessions().any(|it| {
            it.cluster == *cluster
                && it.report.ring == new.ring
                && it.report.members.contains(&new.node)
        });
        let is_in_the_way = |it: &Session| match it.report.node == new.node {
            true => is_in_ring && it.report.ring != new.ring,
            false => {
                (it.algorithm, it.tie_breaker) != settings
                    && is_holder(new.node)
                    && !is_holder(it.report.node)
            }
        };
        let gone = self.connections.extract_if(.., |_, it| {
            it.session.as_ref().is_some_and(|it| it.cluster == *cluster && is_in_the_way(it))
        });
        for (id, connection) in gone {
            let text = format!("is dropped: it conflicts with a new client of node {}", new.node);
            self.outputs.extend(connection.session.map(|it| it.log(&text)));
            self.outputs.push_back(Output::Close(id));
        }
    }

    fn serve(
        &self,
        now: Time,
        session: &mut Session,
        request: Message,
    ) -> Result<Option<Message>, Fault> {
        let reply = |kind| Message::new(kind, request.number);
        let report = &mut session.report;
        let (kind, vote) = match request.kind {
            Kind::Echo => {
                let hindrance =
                    self.hindrance(now, &session.cluster).filter(|_| session.has_leases);
                let hindrance = hindrance.map(|it| it.to_string());
                return Ok(Some(Message { kind: Kind::EchoReply, hindrance, ..request }));
            }
            Kind::SetOption => {
                let wanted = request.heartbeat_ms.unwrap_or(session.heartbeat_ms);
                session.heartbeat_ms = HEARTBEATS_MS
                    .contains(&wanted)
                    .then_some(wanted)
                    .ok_or(Fault::InvalidHeartbeat)?;
                report.keeps_active = request.keeps_active.unwrap_or(report.keeps_active);
                return Ok(Some(Message { kind: Kind::SetOptionReply, ..request }));
            }
            Kind::VoteReply => {
                session.unconfirmed.take_if(|number| Some(*number) == request.number);
                return Ok(None);
            }
            Kind::Revision => {
                report.revision = Some(request.revision.ok_or(Fault::MissingOption)?);
                return Ok(None);
            }
            Kind::List => {
                let nodes: Nodes = request.nodes.iter().map(|node| node.id).collect();
                let has_sender = nodes.contains(&report.node);
                match request.list.ok_or(Fault::MissingOption)? {
                    ListKind::Quorum => (Kind::ListReply, Vote::NoChange),
                    ListKind::Membership if !has_sender => return Err(Fault::InvalidMembership),
                    ListKind::Membership => {
                        report.ring = request.ring.ok_or(Fault::MissingOption)?;
                        (report.members, report.heuristics) = (nodes, request.heuristics);
                        report.revision = request.revision;
                        report.had_vote = request.had_vote.unwrap_or(report.had_vote);
                        report.is_forced = request.is_forced == Some(true);
                        session.vote = None;
                        (Kind::ListReply, Vote::Wait)
                    }
                    _ if !has_sender => return Err(Fault::InvalidConfiguration),
                    _ => {
                        report.configured = nodes;
                        let is_first =
                            report.members.is_empty() && session.algorithm == Algorithm::Ffsplit;
                        (Kind::ListReply, if is_first { Vote::AskLater } else { Vote::NoChange })
                    }
                }
            }
            Kind::Heuristics => {
                report.heuristics = Some(request.heuristics.ok_or(Fault::MissingOption)?);
                (Kind::HeuristicsReply, Vote::NoChange)
            }
            Kind::AskVote if session.algorithm == Algorithm::Ffsplit => {
                return Err(Fault::NotForAlgorithm);
            }
            Kind::AskVote => {
                session.vote = None;
                (Kind::AskVoteReply, Vote::Wait)
            }
            _ => return Err(Fault::Unexpected),
        };
        let heuristics = request.heuristics.filter(|_| kind == Kind::HeuristicsReply);
        Ok(Some(Message {
            list: request.list,
            ring: Some(report.ring),
            vote: Some(vote),
            heuristics,
            ..reply(kind)
        }))
    }

    fn decide(&mut self, now: Time, cluster: &ClusterId) {
        // Some nodes of a renamed cluster may still get votes under its old name.
        if cluster.1.is_some()
            && !self.records.contains_key(cluster)
            && self.leases().any(|(other, _)| other.1 == cluster.1)
        {
            self.restore(cluster.clone(), Lease::default());
        }
        let all =
            self.connections.iter_mut().filter_map(|(id, it)| Some((*id, it.session.as_mut()?)));
        let mut sessions: Vec<(Id, &mut Session)> =
            all.filter(|(_, it)| it.cluster == *cluster).collect();
        let record = self.records.entry(cluster.clone()).or_default();
        record.decide(now, &mut sessions, &mut self.outputs);
        record.check_invariants(&sessions);
        if sessions.is_empty() && record.is_blank() {
            self.records.remove(cluster);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Ring;

    /// Greets as node 1 of the cluster `web`, and returns the fault of the last reply.
    fn greet(
        server: &mut Server,
        id: Id,
        has_tls: bool,
        certificate: Option<&str>,
    ) -> Option<Fault> {
        let init = Message {
            node: Some(1),
            algorithm: Some(Algorithm::Ffsplit),
            heartbeat_ms: Some(1000),
            tie_breaker: Some(TieBreaker::Lowest),
            ring: Some(Ring::default()),
            ..Message::new(Kind::Init, None)
        };
        let preinit = Message { cluster: Some("web".into()), ..Message::new(Kind::Preinit, None) };
        let inputs = [
            Some(Input::Connected(id)),
            Some(Input::Message(id, Ok(preinit.into()))),
            has_tls.then(|| Input::Message(id, Ok(Message::new(Kind::StartTls, None).into()))),
            certificate.map(|it| Input::Authenticated(id, it.into())),
            Some(Input::Message(id, Ok(init.into()))),
        ];
        inputs.into_iter().flatten().for_each(|input| server.handle_input(Time::ZERO, input));
        let Some(Output::Send(_, reply)) = std::iter::from_fn(|| server.poll_output()).last()
        else {
            panic!()
        };
        reply.fault
    }

    #[test]
    fn only_its_certificate_speaks_for_a_cluster() {
        let mut server = Server::new(Tls::Required);
        assert_eq!(greet(&mut server, 1, false, None), Some(Fault::TlsRequired));
        assert_eq!(greet(&mut server, 2, true, None), Some(Fault::NotEnrolled));
        assert_eq!(greet(&mut server, 3, true, Some("a")), Some(Fault::None));
        assert_eq!(greet(&mut server, 4, true, Some("b")), Some(Fault::None));
        assert_eq!(greet(&mut server, 5, true, Some("a")), Some(Fault::DuplicateNode));
        server.handle_timeout(Time::from_millis(10_000));
        assert_eq!((server.status(), server.next_deadline()), (Vec::new(), None));
    }
}
