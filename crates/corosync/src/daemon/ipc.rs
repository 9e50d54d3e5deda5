//! The servers of the services, and the numbers of their clients.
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

/// Bits of the engine's connection number that are the server's own number.
const SERVER_SHIFT: u32 = 48;
/// Flow control: stop requests altogether / stop multicasts only.
const WORD_OPEN: u32 = 0;
const WORD_OFF: u32 = 2;
/// A client of process groups for which so many bytes wait may not multicast: it could fill its
/// own queue and be disconnected. It may again when so many are left.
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
    /// They may.
    #[default]
    Open,
    /// The ring's queue is full: only messages that have begun may go on. A client in the midst of
    /// one waits for our answer to each part, so it is held back all the same; but were it told so
    /// it would sleep, complain on its standard error, and soon give the message up.
    Full,
    /// The services are synchronised: nobody may.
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
    /// Clients stopped because one of their messages waits for room.
    pub(super) held: BTreeSet<ConnId>,
    /// Clients that do not keep up with their events: the ring slows down for them, and some may not
    /// multicast.
    lagging: BTreeMap<ConnId, Progress>,
    /// Clients that have sent the first part of a message and not the last.
    mid_message: BTreeSet<ConnId>,
    /// Bytes that waited for clients when they last sent a part of a large message: until all of it
    /// is sent they cannot read, so nobody holds that against them.
    exempt_bytes: BTreeMap<ConnId, usize>,
    /// The ring is stopped for somebody, who may have caught up by then.
    pub(super) recheck_at: Option<Time>,
    /// A client for which much waited has caught up: that memory is free.
    has_spare_memory: bool,
    pub(super) descriptors: Descriptors,
}

/// Which endpoint a client belongs to, and its number there.
fn split_id(conn: ConnId) -> Option<(usize, qb::ipc::ConnId)> {
    let own = qb::ipc::ConnId(conn.0 & ((1 << SERVER_SHIFT) - 1));
    Some((usize::try_from(conn.0 >> SERVER_SHIFT).ok()?, own))
}

impl Flow {
    /// The flow-control word of a client, which is in the midst of a message or not.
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

    /// Which endpoint a token of the loop belongs to.
    pub(super) fn index_of(&self, token: Token) -> Option<usize> {
        let index = usize::try_from(token.0.checked_sub(self.first_token)?).ok()?;
        (index < self.endpoints.len()).then_some(index)
    }

    /// Whether clients are among what the loop found ready.
    pub(super) fn has_client_events(&self, events: &[Event]) -> bool {
        events.iter().any(|event| self.index_of(event.token).is_some())
    }

    /// The engine's number of a client.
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

    /// Sends an answer.
    pub(super) fn respond(&mut self, conn: ConnId, bytes: &[u8]) {
        if let Some((endpoint, own)) = self.split(conn) {
            // False means the client is gone; its disconnection will be reported.
            endpoint.server.respond(own, bytes);
        }
    }

    /// Sends an event.
    pub(super) fn event(&mut self, conn: ConnId, bytes: Vec<u8>) {
        let is_busy = self.mid_message.contains(&conn);
        let is_excused = self.exempt_bytes.contains_key(&conn);
        let Some((endpoint, own)) = self.split(conn) else { return };
        endpoint.server.event_owned(own, bytes);
        if endpoint.service != ServiceId::Cpg {
            return;
        }
        let Some(stats) = endpoint.server.stats(own) else { return };
        let is_over = is_excused && !is_busy && stats.queued == 0;
        if is_over {
            endpoint.server.allow_more(own, 0);
        }
        let is_muted = stats.queued_bytes > LAGGING;
        if is_muted && !is_busy {
            endpoint.server.advise_flow_control(own, WORD_OFF);
        }
        if is_over {
            self.exempt_bytes.remove(&conn);
        }
        if is_muted || is_behind(&stats) {
            self.lagging.entry(conn).or_default().is_muted |= is_muted;
        }
    }

    /// Lets clients multicast again that have caught up with their events.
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

    /// Whether clients that lagged have caught up since this was last asked.
    pub(super) fn take_spare_memory(&mut self) -> bool {
        std::mem::take(&mut self.has_spare_memory)
    }

    /// A part of a message came. Once begun it must be finished before its client reads again, so
    /// one that lags is not stopped in its midst.
    pub(super) fn note_part(&mut self, conn: ConnId, is_last: bool) {
        if let Some((endpoint, own)) = self.split(conn) {
            let unread = endpoint.server.queued_bytes(own);
            if unread > 0 {
                endpoint.server.allow_more(own, unread);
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

    /// A message came that is no part. If its client was in the midst of a large one, that is given up:
    /// the group has changed meanwhile.
    pub(super) fn note_whole(&mut self, conn: ConnId) {
        if self.mid_message.contains(&conn) {
            self.note_part(conn, true);
        }
    }

    /// Whether a client may not multicast because it lags.
    fn is_muted(&self, conn: ConnId) -> bool {
        self.lagging.get(&conn).is_some_and(|progress| progress.is_muted)
    }

    /// A client is gone.
    pub(super) fn remove_client(&mut self, conn: ConnId) {
        self.clients.remove(&conn);
        self.held.remove(&conn);
        self.mid_message.remove(&conn);
        self.exempt_bytes.remove(&conn);
    }

    /// How long the ring should stop at every round for the client that lags most.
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

    /// Events that follow wake their clients only at [`pay_wakeups`](Self::pay_wakeups).
    pub(super) fn defer_wakeups(&mut self) {
        for endpoint in &mut self.endpoints {
            endpoint.server.put_off_wakeups();
        }
    }

    /// Wakes the clients that got events.
    pub(super) fn flush_wakeups(&mut self) {
        self.unblock_caught_up();
        for endpoint in &mut self.endpoints {
            endpoint.server.pay_wakeups();
        }
    }

    /// Where a client's statistics are: `stats.ipcs.serviceN.PID.CONN`.
    pub(super) fn stats_base(&self, conn: ConnId) -> Option<String> {
        let (index, _) = split_id(conn)?;
        let service = self.endpoints.get(index)?.service as usize;
        let pid = self.clients.get(&conn)?.pid;
        Some(format!("stats.ipcs.service{service}.{pid}.{conn}"))
    }

    /// Stops or lets go the multicasts of all clients of process groups.
    pub(super) fn set_flow(&mut self, flow: Flow) {
        if self.flow == flow {
            return;
        }
        self.flow = flow;
        self.apply_flow();
    }

    /// Stops one client until its message found room.
    pub(super) fn hold(&mut self, conn: ConnId) {
        self.held.insert(conn);
        if let Some((endpoint, own)) = self.split(conn) {
            endpoint.server.set_flow_control(own, WORD_OFF);
        }
    }

    /// Lets the stopped clients go, as far as the ring's state allows.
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
                let is_busy = self.mid_message.contains(&conn);
                endpoint.server.set_flow_control(own, self.flow.word(is_busy));
                let is_muted = self.lagging.get(&conn).is_some_and(|progress| progress.is_muted);
                if is_muted && !is_busy {
                    endpoint.server.advise_flow_control(own, WORD_OFF);
                }
            }
        }
    }

    /// The flow control of a client that just connected.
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
