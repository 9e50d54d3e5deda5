//! Accepts client connections and passes their requests to the engine. While the ring's queue is
//! full, multicasts are parked: they wait in `Daemon::parked`.

use std::cell::RefCell;

use base::Time;
use qb::ipc::ServerEvent;
use qb::mainloop::now;

use super::event_loop::Daemon;
use super::ipc::Ipc;
use super::stats::View;
use super::zero_copy;
use crate::cmap::Value;
use crate::engine::{Admission, ConnId, Engine, Input, ServiceId};
use crate::wire::{CsError, Fields};

/// The id of CPG's multicast request.
const CPG_MCAST: i32 = 2;
/// CPG's request for one fragment, the offset of its type field, and the type of the last fragment.
const CPG_PARTIAL_MCAST: i32 = 12;
const FRAGMENT_TYPE_OFFSET: usize = 48;
const FRAGMENT_LAST: u32 = 3;
/// Maximum number of requests read on the fast path, ahead of the token.
/// (`quorate bench engine knet:3`: 5 % lower latency, 10 % more throughput with short messages.)
const FAST_PATH_MAX: usize = 8;

impl Daemon {
    /// Handles the requests of the clients of endpoint `index`. `token_waits` means that ring
    /// packets are waiting to be read; it then stops once enough is queued for the next token
    /// visit.
    pub(super) fn serve(&mut self, index: usize, token_waits: bool) {
        let mut request = std::mem::take(&mut self.request);
        while let Some(endpoint) = self.ipc.endpoints.get_mut(index) {
            let service = endpoint.service;
            let Some(event) = endpoint.server.next(&mut request) else { break };
            match event {
                ServerEvent::Connect { conn, credentials } => {
                    self.connect(index, service, conn, credentials);
                }
                ServerEvent::Request { conn } => {
                    self.request(service, Ipc::conn(index, conn), &request);
                    if token_waits
                        && self.srp.has_full_batch()
                        && let Some(endpoint) = self.ipc.endpoints.get_mut(index)
                    {
                        endpoint.server.end_pass();
                        break;
                    }
                }
                ServerEvent::Disconnect { conn } => self.disconnect(Ipc::conn(index, conn)),
            }
        }
        self.request = request;
    }

    /// Fast path: reads pending CPG requests before making the system calls that consume their
    /// wakeups, so that the messages can leave with a token that has just arrived.
    pub(super) fn serve_fast_path(&mut self) {
        let found = self.ipc.endpoints.iter().position(|one| one.service == ServiceId::Cpg);
        let Some(index) = found else { return };
        let mut request = std::mem::take(&mut self.request);
        for _ in 0..FAST_PATH_MAX {
            let Some(endpoint) = self.ipc.endpoints.get_mut(index) else { break };
            let Some(conn) = endpoint.server.try_next_recent(&mut request) else { break };
            self.request(ServiceId::Cpg, Ipc::conn(index, conn), &request);
        }
        self.request = request;
    }

    fn connect(
        &mut self,
        index: usize,
        service: ServiceId,
        own: qb::ipc::ConnId,
        credentials: qb::ipc::Credentials,
    ) {
        // The engine's own user: root on an installed host, or the user who started a node in a
        // test directory.
        let is_own = credentials.uid == rustix::process::geteuid().as_raw();
        let errno = if !self.engine.is_ipc_allowed() {
            libc::EAGAIN
        } else if !self.ipc.descriptors.admit(std::io::stderr()) {
            libc::EMFILE
        } else if !is_own && !self.engine.is_permitted(credentials.uid, credentials.gid) {
            base::error!(
                sub: "MAIN",
                "Denied connection attempt from {}:{}", credentials.uid, credentials.gid
            );
            libc::EACCES
        } else {
            0
        };
        let Some(endpoint) = self.ipc.endpoints.get_mut(index) else { return };
        if errno != 0 {
            endpoint.server.reject(own, errno);
            return;
        }
        endpoint.server.accept(own);
        let conn = Ipc::conn(index, own);
        self.ipc.add_client(conn, credentials.pid);
        self.engine.handle_input(now(), Input::Connect { conn, service });
        self.notify_stats(conn, true);
    }

    /// Notifies trackers of the statistics map that a client has connected (`is_new`) or is
    /// disconnecting.
    fn notify_stats(&mut self, conn: ConnId, is_new: bool) {
        let Some(base) = self.ipc.stats_base(conn) else { return };
        let Some(client) = self.ipc.clients.get(&conn) else { return };
        let name = Value::text(client.procname.clone());
        let now = now();
        let input = Input::StatsKey { key: &format!("{base}.procname"), value: &name, is_new };
        self.engine.handle_input(now, input);
        self.drain_engine(now);
    }

    fn disconnect(&mut self, conn: ConnId) {
        let now = now();
        self.parked.retain(|(owner, _)| *owner != conn);
        self.buffers.disconnect(conn);
        self.notify_stats(conn, false);
        self.ipc.remove_client(conn);
        self.engine.handle_input(now, Input::Disconnect(conn));
        self.drain_engine(now);
        // The client's descriptors are free now, which may end a shortage.
        if self.ipc.descriptors.is_short() {
            self.ipc.descriptors.admit(std::io::stderr());
        }
    }

    /// Whether the ring's queue has room for `size` bytes. Messages in `overflow` go first.
    pub(super) fn admission(&self, size: usize) -> Admission {
        match self.srp.admit(size) {
            totem::Admission::Room(_) if self.overflow.is_empty() => Admission::Room,
            totem::Admission::Room(_) | totem::Admission::Full => Admission::Full,
            totem::Admission::TooBig => Admission::TooBig,
        }
    }

    fn request(&mut self, service: ServiceId, conn: ConnId, bytes: &[u8]) {
        let now = now();
        let id = Fields::new(bytes).i32(0).unwrap_or(-1);
        if service == ServiceId::Cpg && id == CPG_MCAST {
            self.ipc.note_unfragmented(conn);
            let full = self.admission(bytes.len()) == Admission::Full;
            if full || self.engine.is_syncing() || !self.parked.is_empty() {
                // This request has no response that could say "try again". Park it and block the
                // client.
                self.parked.push_back((conn, bytes.to_vec()));
                self.ipc.hold(conn);
                return;
            }
        }
        if service == ServiceId::Cpg && id == CPG_PARTIAL_MCAST {
            let is_last = Fields::new(bytes).u32(FRAGMENT_TYPE_OFFSET) == Some(FRAGMENT_LAST);
            self.ipc.note_fragment(conn, is_last);
            let full = self.admission(bytes.len()) == Admission::Full;
            if (full || !self.parked.is_empty()) && !self.engine.is_syncing() {
                // Delay the response instead of returning "try again". That would make the client
                // sleep 10 ms and print a line to stderr each time, and drop the message after one
                // second.
                self.parked.push_back((conn, bytes.to_vec()));
                return;
            }
        }
        if service == ServiceId::Cpg && (zero_copy::ALLOC..=zero_copy::EXECUTE).contains(&id) {
            self.zero_copy(now, conn, id, bytes);
        } else {
            self.dispatch_request(now, conn, bytes);
        }
        self.drain_engine(now);
    }

    pub(super) fn dispatch_request(&mut self, now: Time, conn: ConnId, bytes: &[u8]) {
        let admission = self.admission(bytes.len());
        if let Some(client) = self.ipc.clients.get_mut(&conn) {
            match admission {
                Admission::Room => {}
                Admission::Full => client.overload += 1,
                Admission::TooBig => client.invalid_request += 1,
            }
        }
        self.with_view(now, |engine, view| {
            engine.handle_input(now, Input::Request { env: view, conn, bytes, admission });
        });
    }

    pub(super) fn poll_stats(&mut self, now: Time) {
        self.with_view(now, |engine, view| engine.handle_input(now, Input::Stats(view)));
    }

    /// Calls the engine with a view of the daemon, then clears any statistics that it asked to
    /// clear.
    fn with_view(&mut self, now: Time, act: impl FnOnce(&mut Engine, &View<'_>)) {
        let view = View {
            now,
            srp: &self.srp,
            verdicts: self.monitor.verdicts(),
            config: &self.config,
            transport: &self.transport,
            ipc: &self.ipc,
            send_failures: self.send_failures,
            sched_misses: &self.sched_misses,
            is_memory_locked: self.is_memory_locked,
            cleared: RefCell::new(Vec::new()),
        };
        act(&mut self.engine, &view);
        for what in view.cleared.into_inner() {
            let is_all = what == "all";
            if what == "totem" || is_all {
                self.srp.clear_stats();
            }
            if what == "schedmiss" || is_all {
                self.sched_misses.clear();
            }
            if (what == "knet" || is_all)
                && let Some(knet) = self.transport.knet_mut()
            {
                knet.core_mut().clear_stats();
            }
        }
    }

    /// Handles a request to allocate, free or multicast a zero-copy buffer.
    fn zero_copy(&mut self, now: Time, conn: ConnId, id: i32, bytes: &[u8]) {
        let message = Fields::new(bytes);
        let answer = match id {
            zero_copy::ALLOC if !self.ipc.descriptors.admit(std::io::stderr()) => {
                Engine::answer(conn, 0, CsError::NoResources)
            }
            zero_copy::ALLOC => {
                let error = match self.ipc.uid(conn) {
                    Some(uid) => self.buffers.alloc(conn, uid, &message),
                    None => CsError::Access,
                };
                Engine::answer(conn, 0, error)
            }
            zero_copy::FREE => Engine::answer(conn, 0, self.buffers.free(conn, &message)),
            _ => match self.buffers.read(conn, &message) {
                Some(request) => {
                    let admission = self.admission(request.len());
                    let input = Input::ZeroCopy { conn, bytes: &request, admission };
                    self.engine.handle_input(now, input);
                    return;
                }
                None => Engine::answer(conn, 2, CsError::InvalidParam),
            },
        };
        self.perform(now, answer);
    }
}
