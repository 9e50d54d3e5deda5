//! The door through which machines join: who may come in, one after the other. Pure; the shell is
//! [`crate::porter`].
//!
//! ```text
//! new machine                      this machine
//! Join (secret, name, addresses) ▶ is the code right?   10 wrong ones close the door
//!        ◀ Take (files)             what its files would be
//! Ready                          ▶ all nodes take the new corosync.conf, or none
//!        ◀ Start
//! Online                         ▶ the code is spent
//!        ◀ Welcome (next code)
//! ```
//! A machine that gives up, or is not heard of, after `Ready` is taken out again. A remote node takes
//! the same way; no node changes a file for it, and the cluster connects to it once it is `Online`.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::Duration;

use base::Time;

use crate::code::Secret;
use crate::message::{Files, JoinRequest, PROTOCOL, Reply, Request, Role};

/// How long a code lets somebody in.
pub const CODE_LIFETIME: Duration = Duration::from_secs(600);
/// Wrong codes until the door closes. A guess is right once in 2^64.
pub const INVALID_CODES_MAX: u32 = 10;
/// How long a machine may think about its files.
const OFFER_TIMEOUT: Duration = Duration::from_secs(60);
/// How long it may take to start; its own patience ends before.
pub const START_TIMEOUT: Duration = Duration::from_secs(240);
/// How many spent codes are known again.
const USED_CODES_MAX: usize = 32;

/// A connection, by a number that does not come again.
pub type ConnectionId = u64;

/// Computes the files for a host that presented a valid code from the given address.
pub type Planner<'a> = &'a dyn Fn(&JoinRequest, Role, IpAddr) -> Result<Plan, Rejection>;

pub enum Input<'a> {
    /// Replaces the join code. The new one admits one host.
    NewCode(Secret),
    Request {
        conn: ConnectionId,
        from: IpAddr,
        request: Request,
        plan: Planner<'a>,
    },
    /// The result of [`Output::AddNode`].
    NodeAdded(Result<(), Rejection>),
    /// The result of [`Output::ConnectRemote`].
    RemoteConnected(Result<(), String>),
    Disconnected(ConnectionId),
}

/// What the shell has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Answer a question.
    Reply(ConnectionId, Reply),
    /// Have all nodes take this file; then [`Door::changed`].
    AddNode {
        /// The machine.
        name: String,
        /// `corosync.conf` as it was when the new one was worked out.
        old: Vec<u8>,
        /// The new one.
        new: Vec<u8>,
    },
    /// Have the cluster connect to this remote node; then [`Door::connected`].
    ConnectRemote(String, IpAddr),
    /// Take the machine out again, and answer it, if it still listens.
    RemoveNode(String, Option<ConnectionId>),
    /// The machine is a node: make a code for the next one ([`Door::open`]) and answer with it.
    Welcome(ConnectionId),
    /// Worth a line in the log.
    Log(String),
    /// Nobody can come in any more.
    Close,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// It thinks about its files.
    Offered,
    /// The nodes are taking the file.
    Adding,
    /// It starts its services.
    Starting,
    /// The cluster connects to it.
    Connecting,
}

/// What a machine is coming in as.
#[derive(Debug)]
enum NodeKind {
    /// With `corosync.conf` as it was, and with the machine in it.
    Node { old: Vec<u8>, new: Vec<u8> },
    /// From this address.
    Remote(IpAddr),
}

#[derive(Debug)]
struct PendingNode {
    conn: ConnectionId,
    name: String,
    kind: NodeKind,
    phase: Phase,
    deadline: Time,
    is_disconnected: bool,
}

impl PendingNode {
    /// It may start its services.
    fn start(&mut self, now: Time) -> Vec<Output> {
        self.phase = Phase::Starting;
        self.deadline = now + START_TIMEOUT;
        vec![Output::Reply(self.conn, Reply::Start)]
    }
}

/// What a machine would get.
#[derive(Clone, Debug)]
pub struct Plan {
    /// `corosync.conf` as it is.
    pub old: Vec<u8>,
    /// The machine's files.
    pub files: Files,
}

/// Why a machine cannot join now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Rejection {
    /// This machine is joining at another node: the next one has to wait for it.
    Joining(String),
    /// What has to be corrected first.
    Refused(String),
}

impl From<Rejection> for Reply {
    fn from(rejection: Rejection) -> Reply {
        match rejection {
            Rejection::Joining(name) => Reply::Wait(name),
            Rejection::Refused(reason) => Reply::Refused(reason),
        }
    }
}

/// The door.
#[derive(Debug, Default)]
pub struct JoinServer {
    /// What opens it, and until when.
    code: Option<(Secret, Time)>,
    /// Codes that are used up, and who used them.
    used_codes: Vec<(Secret, String)>,
    invalid_codes: u32,
    pending: Option<PendingNode>,
    outputs: VecDeque<Output>,
}

impl JoinServer {
    pub fn handle_input(&mut self, now: Time, input: Input<'_>) {
        let outputs = match input {
            Input::NewCode(secret) => {
                self.code = Some((secret, now + CODE_LIFETIME));
                self.invalid_codes = 0;
                return;
            }
            Input::Request { conn, from, request, plan } => {
                self.on_request(conn, from, request, now, plan)
            }
            Input::NodeAdded(result) => self.on_node_added(result, now),
            Input::RemoteConnected(result) => self.on_remote_connected(result),
            Input::Disconnected(conn) => self.on_disconnected(conn),
        };
        self.outputs.extend(outputs);
    }

    pub fn handle_timeout(&mut self, now: Time) {
        let outputs = self.expire(now);
        self.outputs.extend(outputs);
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Who is coming in.
    pub fn pending_name(&self) -> Option<&str> {
        self.pending.as_ref().map(|pending| pending.name.as_str())
    }

    /// A question. `plan` works out the files of a machine that may come in.
    fn on_request(
        &mut self,
        conn: ConnectionId,
        from: IpAddr,
        request: Request,
        now: Time,
        plan: Planner<'_>,
    ) -> Vec<Output> {
        let refuse = |reason: &str| vec![Output::Reply(conn, Reply::Refused(reason.to_owned()))];
        match &request {
            Request::Join(joiner) => {
                return self.on_join(conn, from, joiner, Role::Node, now, plan);
            }
            Request::JoinRemote(joiner) => {
                return self.on_join(conn, from, joiner, Role::Remote, now, plan);
            }
            _ => {}
        }
        let Some(pending) = self.pending.as_mut().filter(|pending| pending.conn == conn) else {
            return refuse("unexpected join request; run `quorate cluster join` again");
        };
        match (pending.phase, request) {
            (Phase::Offered, Request::Ready) => match &pending.kind {
                NodeKind::Node { old, new } => {
                    pending.phase = Phase::Adding;
                    let (old, new) = (old.clone(), new.clone());
                    vec![Output::AddNode { name: pending.name.clone(), old, new }]
                }
                NodeKind::Remote(_) => pending.start(now),
            },
            (Phase::Offered, Request::Decline(reason)) => {
                let log = Output::Log(format!("{} cannot join: {reason}", pending.name));
                self.pending = None;
                [vec![log], refuse("nothing was changed")].concat()
            }
            (Phase::Starting, Request::Online) => match pending.kind {
                NodeKind::Node { .. } => self.welcome(),
                NodeKind::Remote(address) => {
                    pending.phase = Phase::Connecting;
                    vec![Output::ConnectRemote(pending.name.clone(), address)]
                }
            },
            (Phase::Starting, Request::Failed(reason)) => {
                let log = Output::Log(format!("{} did not start: {reason}", pending.name));
                let after = match pending.kind {
                    NodeKind::Node { .. } => {
                        vec![Output::RemoveNode(pending.name.clone(), Some(conn))]
                    }
                    NodeKind::Remote(_) => refuse("the cluster is unchanged"),
                };
                self.pending = None;
                [vec![log], after].concat()
            }
            _ => refuse("unexpected join request; run `quorate cluster join` again"),
        }
    }

    /// The guest is in, and the code used up.
    fn welcome(&mut self) -> Vec<Output> {
        let Some(pending) = self.pending.take() else { return Vec::new() };
        let log = Output::Log(format!("{} has joined", pending.name));
        if let Some((secret, _)) = self.code.take() {
            self.used_codes.push((secret, pending.name));
            self.used_codes.truncate(USED_CODES_MAX);
        }
        vec![log, Output::Welcome(pending.conn)]
    }

    fn on_join(
        &mut self,
        conn: ConnectionId,
        from: IpAddr,
        joiner: &JoinRequest,
        role: Role,
        now: Time,
        plan: Planner<'_>,
    ) -> Vec<Output> {
        let refuse = |reason: String| vec![Output::Reply(conn, Reply::Refused(reason))];
        let mut outputs = self.expire(now);
        if let Some((_, by)) =
            self.used_codes.iter().find(|(secret, _)| secret.matches(&joiner.secret))
        {
            outputs.extend(refuse(format!(
                "this join code was already used by {by}. Use the code that {by} printed, or \
                 create a new one with `quorate cluster code`"
            )));
            return outputs;
        }
        if !self.code.as_ref().is_some_and(|(secret, _)| secret.matches(&joiner.secret)) {
            self.invalid_codes += 1;
            outputs.push(Output::Log(format!(
                "invalid join code from {from} (attempt {})",
                self.invalid_codes
            )));
            outputs.extend(refuse(
                "the join code is invalid or has expired. Create a new one with `quorate cluster \
                 code` on a cluster node"
                    .to_owned(),
            ));
            if self.invalid_codes >= INVALID_CODES_MAX {
                outputs.push(Output::Log(
                    "too many invalid join codes; joining is disabled. Create a new code with \
                     `quorate cluster code`"
                        .into(),
                ));
                self.code = None;
                outputs.extend(self.close_if_idle());
            }
            return outputs;
        }
        if joiner.protocol != PROTOCOL {
            outputs.extend(refuse(format!(
                "the cluster uses join protocol version {PROTOCOL}, the joining host version {}: \
                 install the same Quorate release on both",
                joiner.protocol
            )));
            return outputs;
        }
        if let Some(pending) = &self.pending {
            outputs.push(Output::Reply(conn, Reply::Wait(pending.name.clone())));
            return outputs;
        }
        match plan(joiner, role, from) {
            Err(rejection) => outputs.push(Output::Reply(conn, rejection.into())),
            Ok(Plan { old, files }) => {
                let kind = match role {
                    Role::Node => NodeKind::Node { old, new: files.conf.clone() },
                    Role::Remote => NodeKind::Remote(from),
                };
                self.pending = Some(PendingNode {
                    conn,
                    name: joiner.name.clone(),
                    kind,
                    phase: Phase::Offered,
                    deadline: now + OFFER_TIMEOUT,
                    is_disconnected: false,
                });
                outputs.push(Output::Reply(conn, Reply::Offer(files)));
            }
        }
        outputs
    }

    /// [`Deed::Add`] has ended.
    fn on_node_added(&mut self, result: Result<(), Rejection>, now: Time) -> Vec<Output> {
        let Some(pending) = &mut self.pending else { return Vec::new() };
        let (conn, name) = (pending.conn, pending.name.clone());
        match result {
            Err(rejection) => {
                self.pending = None;
                let log = match &rejection {
                    Rejection::Joining(other) => format!("{name} waits until {other} has joined"),
                    Rejection::Refused(reason) => format!("{name} was not accepted: {reason}"),
                };
                vec![Output::Log(log), Output::Reply(conn, rejection.into())]
            }
            Ok(()) if pending.is_disconnected => {
                self.pending = None;
                vec![Output::RemoveNode(name, None)]
            }
            Ok(()) => pending.start(now),
        }
    }

    /// [`Deed::Connect`] has ended.
    fn on_remote_connected(&mut self, result: Result<(), String>) -> Vec<Output> {
        let Some(pending) =
            self.pending.as_ref().filter(|pending| pending.phase == Phase::Connecting)
        else {
            return Vec::new();
        };
        let Err(reason) = result else { return self.welcome() };
        let log = Output::Log(format!("cannot connect to {}: {reason}", pending.name));
        let reply = Output::Reply(pending.conn, Reply::Refused(reason));
        self.pending = None;
        vec![log, reply]
    }

    /// A connection ended.
    fn on_disconnected(&mut self, conn: ConnectionId) -> Vec<Output> {
        let Some(pending) = self.pending.as_mut().filter(|pending| pending.conn == conn) else {
            return Vec::new();
        };
        match pending.phase {
            Phase::Offered => self.pending = None,
            Phase::Adding => pending.is_disconnected = true,
            Phase::Starting => {
                let name = pending.name.clone();
                let is_node = matches!(pending.kind, NodeKind::Node { .. });
                self.pending = None;
                let mut outputs =
                    vec![Output::Log(format!("lost contact with {name} before it was online"))];
                outputs.extend(is_node.then_some(Output::RemoveNode(name, None)));
                return outputs;
            }
            // It runs; whether it is a remote node is not for the conversation to say.
            Phase::Connecting => {}
        }
        Vec::new()
    }

    /// When to call [`Door::tick`].
    pub fn next_deadline(&self) -> Option<Time> {
        let pending = self.pending.as_ref().map(|pending| pending.deadline);
        pending.or(self.code.as_ref().map(|(_, deadline)| *deadline))
    }

    /// Time passes: what is too old goes.
    fn expire(&mut self, now: Time) -> Vec<Output> {
        let mut outputs = Vec::new();
        if let Some(pending) = self.pending.as_ref().filter(|pending| pending.deadline <= now) {
            outputs = self.on_disconnected(pending.conn);
        }
        // A code does not grow old while somebody comes in with it.
        if self.pending.is_none()
            && self.code.as_ref().is_some_and(|(_, deadline)| *deadline <= now)
        {
            self.code = None;
        }
        outputs.extend(self.close_if_idle());
        outputs
    }

    fn close_if_idle(&self) -> Option<Output> {
        (self.pending.is_none() && self.code.is_none()).then_some(Output::Close)
    }
}

#[cfg(test)]
#[path = "join_server_tests.rs"]
mod tests;
