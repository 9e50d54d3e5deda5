//! The join server's state machine: checks join codes and admits one host at a time. The I/O is in
//! [`crate::join_listener`].
//!
//! ```text
//! joining host                     join server
//! Join (secret, name, addresses) ▶ checks the code; 10 invalid ones disable joining
//!        ◀ Offer (files)
//! Ready                          ▶ updates corosync.conf on all nodes, or on none
//!        ◀ Start
//! Online                         ▶ marks the code as used
//!        ◀ Welcome (next code)
//! ```
//! A host that fails or times out after `Ready` is removed again. Remote nodes use the same
//! protocol, except that `corosync.conf` is not changed and the cluster connects to them after
//! `Online`. `Preview` passes the same checks as `Join`, and leaves the code valid.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::time::Duration;

use base::Time;

use crate::message::{Files, JoinRequest, PROTOCOL, Reply, Request, Role};
use pairing::code::Secret;

pub const CODE_LIFETIME: Duration = Duration::from_secs(600);
/// Joining is disabled after this many invalid codes. A guess has a chance of 1 in 2^64.
pub const INVALID_CODES_MAX: u32 = 10;
/// How long a host may take to accept or decline the offered files.
const OFFER_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a host may take to start. Longer than the host's own timeout.
pub const START_TIMEOUT: Duration = Duration::from_secs(240);
/// How many used codes are remembered, to give a better error if one is reused.
const USED_CODES_MAX: usize = 32;

/// Identifies a client's connection. Ids are never reused.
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

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    Reply(ConnectionId, Reply),
    /// Replace `corosync.conf` on all nodes, then report with [`Input::NodeAdded`].
    AddNode {
        name: String,
        /// The file that `new` was derived from.
        old: Vec<u8>,
        new: Vec<u8>,
    },
    /// Add a connection resource for the remote node with this name and address, then report with
    /// [`Input::RemoteConnected`].
    ConnectRemote(String, IpAddr),
    /// Remove the named node after its join failed, and reply to it if it is still connected.
    RemoveNode(String, Option<ConnectionId>),
    /// The host has joined. Generate the next code ([`Input::NewCode`]) and send it as the reply.
    Welcome(ConnectionId),
    Log(String),
    /// No code is valid and no join is in progress, so the server can exit.
    Close,
}

/// What a host wants with its first request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Purpose {
    Join,
    Preview,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// The host is validating the offered files.
    Offered,
    /// The nodes are updating `corosync.conf`.
    Adding,
    /// The host is starting its services.
    Starting,
    /// The cluster is connecting to the remote node.
    Connecting,
}

#[derive(Debug)]
enum NodeKind {
    /// A full node, with `corosync.conf` before and after adding it.
    Node { old: Vec<u8>, new: Vec<u8> },
    /// A remote node at this address.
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
    fn start(&mut self, now: Time) -> Vec<Output> {
        self.phase = Phase::Starting;
        self.deadline = now + START_TIMEOUT;
        vec![Output::Reply(self.conn, Reply::Start)]
    }
}

/// The files to offer to a joining host.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The current `corosync.conf`.
    pub old: Vec<u8>,
    pub files: Files,
    /// What the resources would do, as `--plan` prints it.
    pub reaction: Vec<String>,
}

/// Why a host cannot join now.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Rejection {
    /// The named host is joining through another node; retry when it has finished.
    Joining(String),
    /// The cluster runs the job with this title.
    Busy(String),
    /// An error that the administrator must fix first.
    Refused(String),
}

impl From<Rejection> for Reply {
    fn from(rejection: Rejection) -> Reply {
        match rejection {
            Rejection::Joining(name) => Reply::Wait(name),
            Rejection::Busy(title) => Reply::Busy(title),
            Rejection::Refused(reason) => Reply::Refused(reason),
        }
    }
}

#[derive(Debug, Default)]
pub struct JoinServer {
    /// The current secret and its expiry time.
    code: Option<(Secret, Time)>,
    /// The secrets of used codes, each with the name of the host that used it.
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

    /// The host that is currently joining.
    pub fn pending_name(&self) -> Option<&str> {
        self.pending.as_ref().map(|pending| pending.name.as_str())
    }

    fn on_request(
        &mut self,
        conn: ConnectionId,
        from: IpAddr,
        request: Request,
        now: Time,
        plan: Planner<'_>,
    ) -> Vec<Output> {
        let refuse = |reason: &str| vec![Output::Reply(conn, Reply::Refused(reason.to_owned()))];
        let first = match &request {
            Request::Join(joiner) => Some((joiner, Role::Node, Purpose::Join)),
            Request::JoinRemote(joiner) => Some((joiner, Role::Remote, Purpose::Join)),
            Request::Preview(joiner, role) => Some((joiner, *role, Purpose::Preview)),
            _ => None,
        };
        if let Some(first) = first {
            return self.on_join(conn, from, first, now, plan);
        }
        let Some(pending) = self.pending.as_mut().filter(|pending| pending.conn == conn) else {
            // A host that follows the protocol gets here only after its deadline.
            let (step, timeout) = match request {
                Request::Ready | Request::Decline(_) => ("check the files", OFFER_TIMEOUT),
                _ => ("start", START_TIMEOUT),
            };
            return refuse(&format!(
                "the cluster cancelled the join, because this host took over {} s to {step}. Check \
                 its load and name resolution, and run `quorate cluster join` again",
                timeout.as_secs()
            ));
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

    /// Completes the join and marks the code as used.
    fn welcome(&mut self) -> Vec<Output> {
        let Some(pending) = self.pending.take() else { return Vec::new() };
        let log = Output::Log(format!("{} has joined", pending.name));
        if let Some((secret, _)) = self.code.take() {
            self.used_codes.insert(0, (secret, pending.name));
            self.used_codes.truncate(USED_CODES_MAX);
        }
        vec![log, Output::Welcome(pending.conn)]
    }

    fn on_join(
        &mut self,
        conn: ConnectionId,
        from: IpAddr,
        (joiner, role, purpose): (&JoinRequest, Role, Purpose),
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
                "invalid join code from {from} (attempt {}); rejected. Joining is disabled after \
                 {INVALID_CODES_MAX} invalid codes",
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
            Ok(Plan { reaction, .. }) if purpose == Purpose::Preview => {
                outputs.push(Output::Reply(conn, Reply::Preview(reaction)));
            }
            Ok(Plan { old, files, .. }) => {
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

    fn on_node_added(&mut self, result: Result<(), Rejection>, now: Time) -> Vec<Output> {
        let Some(pending) = &mut self.pending else { return Vec::new() };
        let (conn, name) = (pending.conn, pending.name.clone());
        match result {
            Err(rejection) => {
                self.pending = None;
                let log = match &rejection {
                    Rejection::Joining(other) => format!("{name} waits until {other} has joined"),
                    Rejection::Busy(title) => format!("{name} waits for a job: {title}"),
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
                let mut outputs = vec![Output::Log(format!(
                    "lost contact with {name} before it was online; its join is cancelled. Run \
                     `quorate cluster join` there again"
                ))];
                outputs.extend(is_node.then_some(Output::RemoveNode(name, None)));
                return outputs;
            }
            // pacemaker-remoted is running, so the join succeeds if the cluster can connect to it.
            Phase::Connecting => {}
        }
        Vec::new()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        let pending = self.pending.as_ref().map(|pending| pending.deadline);
        pending.or(self.code.as_ref().map(|(_, deadline)| *deadline))
    }

    /// Drops the pending join and the code if their deadlines have passed.
    fn expire(&mut self, now: Time) -> Vec<Output> {
        let mut outputs = Vec::new();
        if let Some(pending) = self.pending.as_ref().filter(|pending| pending.deadline <= now) {
            outputs = self.on_disconnected(pending.conn);
        }
        // A code does not expire during a join.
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
