//! The IPC servers of the services, with connection ids and flow control for their clients.
//!
//! Source: `spec/libqb-ipc.md` §9, §11; `spec/corosync-services.md` §2.1.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use base::Time;

use qb::ipc::{Server, ServerConfig, Transport};
use qb::mainloop::{Event, Interest, Loop, Token};

use super::descriptors::Descriptors;
use super::flow_control::{Progress, RECHECK_INTERVAL, is_behind};
use crate::engine::{ConnId, ServiceId};

/// A `ConnId` has the server's own connection id in this many low bits, and the endpoint index
/// above them.
const SERVER_SHIFT: u32 = 48;
/// Values of the flow control word, which a client checks before it sends: allow or block
/// multicasts.
const WORD_OPEN: u32 = 0;
const WORD_OFF: u32 = 2;
/// A CPG client with this many bytes queued may not multicast, since it could overflow its own
/// queue and be disconnected. It is unblocked at `CAUGHT_UP`.
const LAGGING: usize = 12 << 20;
const CAUGHT_UP: usize = 4 << 20;

/// One service's server.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) service: ServiceId,
    pub(super) server: Server,
}

/// Counters of one client that libqb's server does not keep.
#[derive(Debug, Default, Clone)]
pub(super) struct ClientStats {
    pub(super) pid: u32,
    pub(super) invalid_request: u64,
    pub(super) overload: u64,
    pub(super) procname: String,
}

/// Whether clients of process groups may multicast.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    #[default]
    Open,
    /// The ring's queue is full: only fragmented messages in progress may continue. Their senders
    /// are throttled anyway, because they wait for our response to each fragment. If blocked, they
    /// would sleep, print errors and soon abandon the message.
    Full,
    /// The services are synchronising: all multicasts are blocked.
    Syncing,
}

/// All servers.
#[derive(Debug)]
pub(super) struct Ipc {
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) clients: BTreeMap<ConnId, ClientStats>,
    transport: Transport,
    first_token: u64,
    flow: Flow,
    /// Clients that are blocked because one of their messages waits in `Daemon::parked`.
    pub(super) held: BTreeSet<ConnId>,
    /// Clients that do not keep up with their events. The ring slows down for them. Those with more
    /// than `LAGGING` bytes queued are also muted: they may not multicast.
    lagging: BTreeMap<ConnId, Progress>,
    /// Clients that have sent the first part of a message and not the last.
    mid_message: BTreeSet<ConnId>,
    /// Bytes queued for each client when it last sent a fragment. A client cannot read while it
    /// sends a large message, so these bytes do not count as lag.
    exempt_bytes: BTreeMap<ConnId, usize>,
    /// When to recompute the token delay.
    pub(super) recheck_at: Option<Time>,
    /// A client with a large queue has caught up, so memory can be released.
    has_spare_memory: bool,
    pub(super) descriptors: Descriptors,
}

/// Splits a `ConnId` into the endpoint index and the server's connection id.
fn split_id(conn: ConnId) -> Option<(usize, qb::ipc::ConnId)> {
    let own = qb::ipc::ConnId(conn.0 & ((1 << SERVER_SHIFT) - 1));
    Some((usize::try_from(conn.0 >> SERVER_SHIFT).ok()?, own))
}

impl Flow {
    /// The flow control word for a client.
    fn word(self, is_mid_message: bool) -> u32 {
        match self {
            Flow::Open => WORD_OPEN,
            Flow::Full if is_mid_message => WORD_OPEN,
            Flow::Full | Flow::Syncing => WORD_OFF,
        }
    }
}

impl Ipc {
    pub(super) fn new(qb_ipc_type: Option<&str>, first_token: u64) -> Ipc {
        let transport = match qb_ipc_type {
            Some("socket") => Transport::Socket,
            _ => Transport::Shm,
        };
        Ipc {
            endpoints: Vec::new(),
            clients: BTreeMap::new(),
            transport,
            first_token,
            flow: Flow::Open,
            held: BTreeSet::new(),
            descriptors: Descriptors::default(),
            lagging: BTreeMap::new(),
            mid_message: BTreeSet::new(),
            exempt_bytes: BTreeMap::new(),
            recheck_at: None,
            has_spare_memory: false,
        }
    }

    /// Opens a service's socket.
    pub(super) fn open(
        &mut self,
        lp: &Loop,
        service: ServiceId,
        name: &'static str,
    ) -> io::Result<()> {
        let config = ServerConfig { transport: self.transport, ..ServerConfig::new(name) };
        let server = Server::bind(config)?;
        let token = Token(self.first_token + self.endpoints.len() as u64);
        lp.add(server.fd(), token, Interest::READ)?;
        self.endpoints.push(Endpoint { service, server });
        Ok(())
    }

    /// The index of the endpoint that an event loop `Token` belongs to.
    pub(super) fn index_of(&self, token: Token) -> Option<usize> {
        let index = usize::try_from(token.0.checked_sub(self.first_token)?).ok()?;
        (index < self.endpoints.len()).then_some(index)
    }

    /// Whether any of the events is for an IPC server.
    pub(super) fn has_client_events(&self, events: &[Event]) -> bool {
        events.iter().any(|event| self.index_of(event.token).is_some())
    }

    /// Combines an endpoint index and the server's connection id.
    pub(super) fn conn(index: usize, conn: qb::ipc::ConnId) -> ConnId {
        ConnId(((index as u64) << SERVER_SHIFT) | conn.0)
    }

    fn split(&mut self, conn: ConnId) -> Option<(&mut Endpoint, qb::ipc::ConnId)> {
        let (index, own) = split_id(conn)?;
        Some((self.endpoints.get_mut(index)?, own))
    }

    /// The user a client runs as.
    pub(super) fn uid(&self, conn: ConnId) -> Option<u32> {
        let (index, own) = split_id(conn)?;
        self.endpoints.get(index)?.server.credentials(own).map(|credentials| credentials.uid)
    }

    pub(super) fn respond(&mut self, conn: ConnId, bytes: &[u8]) {
        if let Some((endpoint, own)) = self.split(conn) {
            // False means the client is gone; its disconnection will be reported.
            endpoint.server.respond(own, bytes);
        }
    }

    /// Queues an event for a client, and starts to throttle a CPG client that lags.
    pub(super) fn event(&mut self, conn: ConnId, bytes: Vec<u8>) {
        let is_mid_message = self.mid_message.contains(&conn);
        let is_exempt = self.exempt_bytes.contains_key(&conn);
        let Some((endpoint, own)) = self.split(conn) else { return };
        endpoint.server.event_owned(own, bytes);
        if endpoint.service != ServiceId::Cpg {
            return;
        }
        let Some(stats) = endpoint.server.stats(own) else { return };
        let exemption_ends = is_exempt && !is_mid_message && stats.queued == 0;
        if exemption_ends {
            endpoint.server.extend_queue_limit(own, 0);
        }
        let is_muted = stats.queued_bytes > LAGGING;
        if is_muted && !is_mid_message {
            endpoint.server.advise_flow_control(own, WORD_OFF);
        }
        if exemption_ends {
            self.exempt_bytes.remove(&conn);
        }
        if is_muted || is_behind(&stats) {
            self.lagging.entry(conn).or_default().is_muted |= is_muted;
        }
    }

    /// Unblocks clients that have caught up with their events.
    fn unblock_caught_up(&mut self) {
        if self.lagging.is_empty() {
            return;
        }
        let (held, mid_message, flow) = (&self.held, &self.mid_message, self.flow);
        let (endpoints, has_spare_memory) = (&mut self.endpoints, &mut self.has_spare_memory);
        self.lagging.retain(|conn, progress| {
            let Some((index, own)) = split_id(*conn) else { return false };
            let Some(endpoint) = endpoints.get_mut(index) else { return false };
            let Some(stats) = endpoint.server.stats(own) else { return false };
            if progress.is_muted && stats.queued_bytes <= CAUGHT_UP {
                progress.is_muted = false;
                *has_spare_memory = true;
                if !held.contains(conn) {
                    endpoint.server.set_flow_control(own, flow.word(mid_message.contains(conn)));
                }
            }
            progress.is_muted || is_behind(&stats)
        });
    }

    /// Whether a lagging client has caught up since the last call.
    pub(super) fn take_spare_memory(&mut self) -> bool {
        std::mem::take(&mut self.has_spare_memory)
    }

    /// Records a fragment. A client reads no events until it has sent the whole message, so it must
    /// not be blocked for lagging in between.
    pub(super) fn note_fragment(&mut self, conn: ConnId, is_last: bool) {
        if let Some((endpoint, own)) = self.split(conn) {
            let unread = endpoint.server.queued_bytes(own);
            if unread > 0 {
                endpoint.server.extend_queue_limit(own, unread);
                self.exempt_bytes.insert(conn, unread);
            }
        }
        if is_last {
            self.mid_message.remove(&conn);
        } else {
            self.mid_message.insert(conn);
        }
        let is_muted = self.is_muted(conn);
        if !is_muted && self.flow == Flow::Open || self.held.contains(&conn) {
            return;
        }
        let word = self.flow.word(!is_last);
        if let Some((endpoint, own)) = self.split(conn) {
            endpoint.server.set_flow_control(own, word);
            if is_muted && is_last {
                endpoint.server.advise_flow_control(own, WORD_OFF);
            }
        }
    }

    /// Records an unfragmented message. If the client was sending a fragmented one, it has
    /// abandoned it after a membership change.
    pub(super) fn note_unfragmented(&mut self, conn: ConnId) {
        if self.mid_message.contains(&conn) {
            self.note_fragment(conn, true);
        }
    }

    /// Whether a client may not multicast because it lags.
    fn is_muted(&self, conn: ConnId) -> bool {
        self.lagging.get(&conn).is_some_and(|progress| progress.is_muted)
    }

    pub(super) fn remove_client(&mut self, conn: ConnId) {
        self.clients.remove(&conn);
        self.held.remove(&conn);
        self.mid_message.remove(&conn);
        self.exempt_bytes.remove(&conn);
    }

    /// The token delay needed by the slowest client.
    pub(super) fn token_delay(&mut self, now: Time) -> Duration {
        let mut token_delay = Duration::ZERO;
        for (conn, progress) in &mut self.lagging {
            let Some((index, own)) = split_id(*conn) else { continue };
            let Some(endpoint) = self.endpoints.get(index) else { continue };
            let Some(mut stats) = endpoint.server.stats(own) else { continue };
            let exempt_bytes = self.exempt_bytes.get(conn).copied().unwrap_or(0);
            stats.queued_bytes = stats.queued_bytes.saturating_sub(exempt_bytes);
            token_delay = token_delay.max(progress.token_delay(now, &stats));
        }
        self.recheck_at = (!token_delay.is_zero()).then(|| now + RECHECK_INTERVAL);
        token_delay
    }

    /// Defers waking clients until [`flush_wakeups`](Self::flush_wakeups).
    pub(super) fn defer_wakeups(&mut self) {
        for endpoint in &mut self.endpoints {
            endpoint.server.defer_wakeups();
        }
    }

    /// Wakes the clients that got events.
    pub(super) fn flush_wakeups(&mut self) {
        self.unblock_caught_up();
        for endpoint in &mut self.endpoints {
            endpoint.server.flush_wakeups();
        }
    }

    /// The prefix of a client's statistics keys: `stats.ipcs.serviceN.PID.CONN`.
    pub(super) fn stats_base(&self, conn: ConnId) -> Option<String> {
        let (index, _) = split_id(conn)?;
        let service = self.endpoints.get(index)?.service as usize;
        let pid = self.clients.get(&conn)?.pid;
        Some(format!("stats.ipcs.service{service}.{pid}.{conn}"))
    }

    /// Blocks or unblocks multicasts for all CPG clients.
    pub(super) fn set_flow(&mut self, flow: Flow) {
        if self.flow == flow {
            return;
        }
        self.flow = flow;
        self.apply_flow();
    }

    /// Blocks a client until its parked message is queued.
    pub(super) fn hold(&mut self, conn: ConnId) {
        self.held.insert(conn);
        if let Some((endpoint, own)) = self.split(conn) {
            endpoint.server.set_flow_control(own, WORD_OFF);
        }
    }

    /// Unblocks the held clients, unless they are blocked for another reason.
    pub(super) fn release_held(&mut self) {
        self.held.clear();
        self.apply_flow();
    }

    fn apply_flow(&mut self) {
        for (index, endpoint) in self.endpoints.iter_mut().enumerate() {
            if endpoint.service != ServiceId::Cpg {
                continue;
            }
            let conns: Vec<qb::ipc::ConnId> = endpoint.server.connections().collect();
            for own in conns {
                let conn = Self::conn(index, own);
                if self.held.contains(&conn) {
                    continue;
                }
                let is_mid_message = self.mid_message.contains(&conn);
                endpoint.server.set_flow_control(own, self.flow.word(is_mid_message));
                let is_muted = self.lagging.get(&conn).is_some_and(|progress| progress.is_muted);
                if is_muted && !is_mid_message {
                    endpoint.server.advise_flow_control(own, WORD_OFF);
                }
            }
        }
    }

    /// Registers a new client and sets its flow control.
    pub(super) fn add_client(&mut self, conn: ConnId, pid: u32) {
        let stats = ClientStats { pid, procname: process_name(pid), ..ClientStats::default() };
        self.clients.insert(conn, stats);
        if self.flow == Flow::Open {
            return;
        }
        if let Some((endpoint, own)) = self.split(conn)
            && endpoint.service == ServiceId::Cpg
        {
            endpoint.server.set_flow_control(own, WORD_OFF);
        }
    }
}

/// A process's name, as `ps` shows it.
fn process_name(pid: u32) -> String {
    let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    name.trim_end().chars().take(15).collect()
}
