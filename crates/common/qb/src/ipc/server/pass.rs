//! One pass of the server over its ready descriptors: new clients, handshakes, requests and queued
//! messages.
//!
//! Wakeup bytes need careful counting. A client writes a request, posts the semaphore, and then
//! sends one byte. In a pass, each client has one turn of at most [`REQUESTS_PER_TURN`] requests.
//! The server either reads at least one request for each byte that it has read, or empties the
//! client's request ring. Every unread request therefore still has an unread byte, and
//! level-triggered epoll reports it.

use super::{
    Conn, ConnId, HANDSHAKES_MAX, KICK, LISTENER, REQUESTS_PER_TURN, RETRY_MAX_NANOS,
    RETRY_MIN_NANOS, Server, ServerEvent, State, TIMER, reserve_descriptor,
};
use crate::ipc::{peer, wire};
use crate::mainloop::{Event, Interest, Token};
use rustix::io::Errno;
use rustix::net::{RecvFlags, SocketFlags};
use rustix::time::{Itimerspec, TimerfdTimerFlags, Timespec};

/// The result of trying to read a request.
pub(super) enum ReadResult {
    Request,
    Nothing,
    /// The connection must be closed: the client disconnected or sent an invalid request.
    End,
}

impl Server {
    /// Polls all descriptors once, without blocking.
    pub(super) fn poll(&mut self) {
        let mut events = std::mem::take(&mut self.events);
        // Only fails for an invalid descriptor.
        let _ = self.epoll.wait(Some(base::Time::ZERO), &mut events);
        for event in &events {
            match event.token.0 {
                LISTENER => self.accept_streams(),
                TIMER => self.flush_all(),
                KICK => {
                    let mut count = [0; 8];
                    let _ = rustix::io::read(&self.kick, &mut count);
                }
                token => self.stream_event(token / 2, token % 2 == 1, event),
            }
        }
        self.events = events;
    }

    pub(super) fn accept_streams(&mut self) {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        loop {
            let stream = match rustix::net::accept_with(&self.listener, flags) {
                Ok(stream) => stream,
                Err(Errno::INTR | Errno::CONNABORTED) => continue,
                Err(Errno::MFILE | Errno::NFILE) => {
                    // A connection left in the backlog would make the loop spin. Use the spare
                    // descriptor to accept and close it.
                    self.reserve = None;
                    let refused = rustix::net::accept_with(&self.listener, flags);
                    let more = refused.is_ok();
                    drop(refused);
                    self.reserve = reserve_descriptor();
                    if more && self.reserve.is_some() {
                        continue;
                    }
                    return;
                }
                Err(_) => return,
            };
            let Ok(credentials) = peer::credentials(&stream) else { continue };
            self.limit_handshakes(credentials.uid);
            let id = self.next_id;
            self.next_id += 1;
            if self.epoll.add(&stream, Token(id * 2), Interest::READ).is_err() {
                continue;
            }
            let state = State::Handshake(Vec::new());
            let interest = Interest::READ;
            let conn = Conn { stream, credentials, state, interest, turn: 0, hung_up: false };
            self.conns.insert(id, conn);
            // Most clients have sent their request by now.
            self.handshake(id);
        }
    }

    /// Drops a user's oldest incomplete handshake if the user is at the limit.
    fn limit_handshakes(&mut self, uid: u32) {
        let waiting = self.conns.iter().filter(|(_, conn)| {
            conn.credentials.uid == uid && matches!(conn.state, State::Handshake(_))
        });
        let ids: Vec<u64> = waiting.map(|(id, _)| *id).collect();
        if let (Some(oldest), true) = (ids.first(), ids.len() >= HANDSHAKES_MAX) {
            self.conns.remove(oldest);
        }
    }

    pub(super) fn stream_event(&mut self, id: u64, is_datagram: bool, event: &Event) {
        // After an interrupted pass, the client may still be in its turn. That turn's wakeup bytes
        // are already consumed, so no more may be read until it ends.
        let in_turn = self.ready.contains(&id);
        let Some(conn) = self.conns.get_mut(&id) else { return };
        match &mut conn.state {
            State::Handshake(_) => self.handshake(id),
            // The client must wait for the handshake response, so only a hang-up matters.
            State::AwaitingAccept(_) => {
                if event.hangup || event.error {
                    self.conns.remove(&id);
                }
            }
            State::Open(open) => {
                if event.writable && open.send_wakeups(&conn.stream).is_err() {
                    conn.hung_up = true;
                }
                if event.readable && !is_datagram && !in_turn {
                    // Read at most one byte for each request that the turn allows, so that every
                    // unread request keeps its wakeup byte.
                    let mut bytes = [0u8; REQUESTS_PER_TURN];
                    let reading = !open.is_stopped();
                    if reading {
                        match rustix::net::recv(&conn.stream, &mut bytes, RecvFlags::DONTWAIT) {
                            Ok((0, _)) => conn.hung_up = true,
                            Ok(_) | Err(Errno::AGAIN | Errno::INTR) => {}
                            Err(_) => conn.hung_up = true,
                        }
                    }
                }
                conn.hung_up |= event.hangup || event.error;
                if !in_turn {
                    self.ready.push_back(id);
                    conn.turn = REQUESTS_PER_TURN;
                }
                if conn.wants_write() != conn.interest.write {
                    self.update_interest(id);
                }
            }
        }
    }

    pub(super) fn handshake(&mut self, id: u64) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        let State::Handshake(so_far) = &mut conn.state else { return };
        let mut bytes = [0u8; wire::CONNECT_REQUEST];
        let missing = wire::CONNECT_REQUEST - so_far.len();
        match rustix::net::recv(&conn.stream, &mut bytes[..missing], RecvFlags::DONTWAIT) {
            Ok((0, _)) => {
                self.conns.remove(&id);
                return;
            }
            Ok((got, _)) => so_far.extend_from_slice(&bytes[..got.min(missing)]),
            Err(Errno::AGAIN | Errno::INTR) => return,
            Err(_) => {
                self.conns.remove(&id);
                return;
            }
        }
        if so_far.len() < wire::CONNECT_REQUEST {
            return;
        }
        match wire::ConnectRequest::parse(so_far) {
            Some(wanted) => {
                conn.state = State::AwaitingAccept(wanted);
                let credentials = conn.credentials;
                self.outbox.push_back(ServerEvent::Connect { conn: ConnId(id), credentials });
            }
            None => {
                self.conns.remove(&id);
            }
        }
    }

    pub(super) fn take_request(&mut self, id: u64, request: &mut Vec<u8>) -> ReadResult {
        let Some(conn) = self.conns.get_mut(&id) else { return ReadResult::Nothing };
        let State::Open(open) = &mut conn.state else { return ReadResult::Nothing };
        let stopped = open.is_stopped();
        if (stopped && !conn.hung_up) || conn.turn == 0 {
            return ReadResult::Nothing;
        }
        conn.turn -= 1;
        match open.recv_request(request) {
            Ok(true) => {
                // Trust neither the chunk's length nor the size in the header.
                let size = wire::size(request).and_then(|size| usize::try_from(size).ok());
                match size {
                    Some(size)
                        if (wire::REQUEST_HEADER..=request.len()).contains(&size)
                            && request.len() <= open.max_msg_size as usize =>
                    {
                        request.truncate(size);
                    }
                    _ => return ReadResult::End,
                }
                if wire::id(request) == Some(wire::ID_DISCONNECT) {
                    return ReadResult::End;
                }
                open.stats.requests += 1;
                ReadResult::Request
            }
            Ok(false) if conn.hung_up => ReadResult::End,
            Ok(false) => {
                if conn.turn == REQUESTS_PER_TURN - 1 {
                    open.stats.recv_retries += 1;
                }
                ReadResult::Nothing
            }
            Err(_) => ReadResult::End,
        }
    }

    /// Closes a connection. This can happen outside a pass, so it also wakes the daemon to deliver
    /// the disconnect event.
    pub(super) fn end(&mut self, id: u64) {
        if let Some(conn) = self.conns.remove(&id) {
            let _ = rustix::net::shutdown(&conn.stream, rustix::net::Shutdown::Both);
            if matches!(conn.state, State::Open(_)) {
                self.closed += 1;
                self.outbox.push_back(ServerEvent::Disconnect { conn: ConnId(id) });
                self.kick();
            }
        }
    }

    /// Schedules a connection for reading even without a wakeup byte.
    pub(super) fn wake(&mut self, id: u64) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.turn = REQUESTS_PER_TURN;
            self.ready.push_back(id);
            self.kick();
        }
    }

    /// Makes the server's descriptor readable, unless a pass is in progress.
    pub(super) fn kick(&self) {
        if !self.in_pass {
            // The counter can only overflow after 2^64 kicks.
            let _ = rustix::io::write(&self.kick, &1u64.to_ne_bytes());
        }
    }

    /// Requests another pass if work remains that epoll would not report.
    pub(super) fn rearm_if_pending(&mut self) {
        if !self.outbox.is_empty() || !self.ready.is_empty() {
            self.kick();
        }
    }

    /// Handles the retry timer: sends the queued messages of all connections as far as they fit.
    pub(super) fn flush_all(&mut self) {
        let mut expirations = [0; 8];
        let _ = rustix::io::read(&self.timer, &mut expirations);
        let mut backlog = false;
        // The largest share of its transport's capacity that any client freed, in quarters.
        let mut freed_quarters = 0;
        let (mut broken, mut resumed) = (Vec::new(), Vec::new());
        for (id, conn) in &mut self.conns {
            if let State::Open(open) = &mut conn.state
                && open.has_backlog()
            {
                let was_stopped = open.is_stopped();
                match open.flush(&conn.stream) {
                    Ok(sent) => {
                        freed_quarters = freed_quarters.max(4 * sent / open.event_capacity());
                        if was_stopped && !open.is_stopped() {
                            resumed.push(*id);
                        }
                    }
                    Err(_) => broken.push(*id),
                }
                backlog |= open.has_backlog();
            }
        }
        for id in broken {
            self.end(id);
        }
        for id in resumed {
            self.update_interest(id);
            self.wake(id);
        }
        self.set_timer(if backlog { next_retry(self.retry_nanos, freed_quarters) } else { 0 });
        let to_wake: Vec<u64> =
            self.conns.iter().filter(|(_, c)| c.wants_write()).map(|(id, _)| *id).collect();
        for id in to_wake {
            self.update_interest(id);
        }
    }

    /// Arms the one-shot timer; 0 stops it.
    pub(super) fn set_timer(&mut self, nanos: i64) {
        let never = Timespec { tv_sec: 0, tv_nsec: 0 };
        let spec =
            Itimerspec { it_interval: never, it_value: Timespec { tv_sec: 0, tv_nsec: nanos } };
        let flags = TimerfdTimerFlags::empty();
        let set = rustix::time::timerfd_settime(&self.timer, flags, &spec);
        self.retry_nanos = if set.is_ok() { nanos } else { 0 };
    }

    pub(super) fn update_interest(&mut self, id: u64) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        let State::Open(open) = &conn.state else { return };
        let read = !open.is_stopped();
        let wanted = Interest { read, write: conn.wants_write() };
        if wanted == conn.interest {
            return;
        }
        // These calls only fail for unregistered descriptors.
        let _ = self.epoll.modify(&conn.stream, Token(id * 2), wanted);
        if let Some(datagrams) = open.datagrams() {
            let interest = Interest { read, write: false };
            let _ = self.epoll.modify(datagrams.calls_fd(), Token(id * 2 + 1), interest);
        }
        conn.interest = wanted;
    }
}

/// Adapts the retry delay to how many quarters of the transport's capacity the client freed during
/// the last delay. The goal is to refill the transport before it is empty, but in large batches:
/// refilling after every message would take CPU time away from the client.
fn next_retry(waited_nanos: i64, freed_quarters: usize) -> i64 {
    let next = match freed_quarters {
        0 => waited_nanos * 2,
        1 | 2 => waited_nanos,
        _ => waited_nanos / 2,
    };
    next.clamp(RETRY_MIN_NANOS, RETRY_MAX_NANOS)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In the time that a client needs to drain the transport, it is refilled up to four times and
    /// never becomes empty.
    #[test]
    fn a_client_is_refilled_before_it_waits_and_not_for_every_message() {
        for drain_nanos in [400_000, 1_000_000, 3_000_000, 8_000_000_i64] {
            let mut wait = RETRY_MIN_NANOS;
            let mut waits = Vec::new();
            for _ in 0..100 {
                waits.push(wait);
                wait = next_retry(wait, (4 * wait / drain_nanos).min(4) as usize);
            }
            let settled = &waits[20..];
            assert!(
                settled.iter().all(|wait| (drain_nanos / 4..drain_nanos).contains(wait)),
                "{settled:?}"
            );
        }
        assert_eq!(next_retry(RETRY_MAX_NANOS, 0), RETRY_MAX_NANOS, "a client that is asleep");
    }
}
