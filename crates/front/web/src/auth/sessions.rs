//! The sessions of users who have logged in, and the limit on failed logins. This module does no
//! I/O: the caller passes in the time.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

const LIFETIME: Duration = Duration::from_secs(12 * 3600);
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);
/// A further login ends the user's least recently used session.
const SESSIONS_PER_USER: usize = 100;

/// A logout on another node takes effect here after this time.
const READ_INTERVAL: Duration = Duration::from_secs(2);
const WRITE_INTERVAL: Duration = Duration::from_secs(60);

const FAILURES_MAX: usize = 5;
const FAILURE_WINDOW: Duration = Duration::from_secs(60);
/// Bounds the memory. Further addresses are rejected until entries expire.
const ADDRESSES_MAX: usize = 10_000;

/// The SHA-256 digest of a session cookie. Only digests are stored, so neither the table nor the
/// timing of a lookup reveals a cookie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId([u8; 32]);

impl SessionId {
    pub fn of_cookie(value: &str) -> SessionId {
        let mut id = [0; 32];
        id.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, value.as_bytes()).as_ref());
        SessionId(id)
    }
}

impl std::fmt::Display for SessionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

struct Session {
    user: String,
    started: Instant,
    used: Instant,
    /// When this node last read, and last wrote, the state that the nodes share.
    read: Instant,
    written: Instant,
}

impl Session {
    fn is_valid(&self, now: Instant) -> bool {
        now < self.started + LIFETIME && now < self.used + IDLE_TIMEOUT
    }
}

#[derive(Default)]
pub struct Sessions {
    open: HashMap<SessionId, Session>,
    /// When each session was ended. The shared state may not have that, and must not revive it.
    ended: HashMap<SessionId, Instant>,
}

impl Sessions {
    pub fn start(&mut self, now: Instant, id: SessionId, user: &str) {
        self.open.retain(|_, session| session.is_valid(now));
        let own = || self.open.iter().filter(|(_, session)| session.user == user);
        let oldest = own().min_by_key(|(_, session)| session.used).map(|(id, _)| *id);
        if let Some(oldest) = oldest.filter(|_| own().count() >= SESSIONS_PER_USER) {
            self.end(now, oldest);
        }
        self.open.insert(
            id,
            Session { user: user.to_owned(), started: now, used: now, read: now, written: now },
        );
    }

    /// The session's user, unless the session has ended.
    pub fn user(&self, now: Instant, id: SessionId) -> Option<&str> {
        self.open.get(&id).filter(|session| session.is_valid(now)).map(|session| &*session.user)
    }

    /// Records a request. Returns whether to share that with the other nodes.
    pub fn touch(&mut self, now: Instant, id: SessionId) -> bool {
        let Some(session) = self.open.get_mut(&id).filter(|it| it.is_valid(now)) else {
            return false;
        };
        session.used = now;
        let is_due = now >= session.written + WRITE_INTERVAL;
        if is_due {
            session.written = now;
        }
        is_due
    }

    /// Whether to read the shared state before the session is used.
    pub fn begins_read(&mut self, now: Instant, id: SessionId) -> bool {
        let Some(session) = self.open.get_mut(&id) else { return !self.ended.contains_key(&id) };
        let is_due = now >= session.read + READ_INTERVAL;
        if is_due {
            session.read = now;
        }
        is_due
    }

    /// Takes over a session from the other nodes. It began `age` ago, and was last used `idle` ago.
    pub fn adopt(
        &mut self,
        now: Instant,
        id: SessionId,
        user: &str,
        age: Duration,
        idle: Duration,
    ) {
        let (Some(started), Some(used)) = (now.checked_sub(age), now.checked_sub(idle)) else {
            return;
        };
        let session = Session { user: user.to_owned(), started, used, read: now, written: used };
        if let Some(known) = self.open.get_mut(&id) {
            known.used = known.used.max(used);
        } else if session.is_valid(now) && !self.ended.contains_key(&id) {
            self.start(now, id, user);
            self.open.insert(id, session);
        }
    }

    pub fn end(&mut self, now: Instant, id: SessionId) {
        self.open.remove(&id);
        self.ended.retain(|_, at| now < *at + LIFETIME);
        self.ended.insert(id, now);
    }
}

/// The address that limits apply to. One IPv6 client usually has a whole /64 network.
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}

/// The start times of recent failed logins, by [`network_of`] the client. An attempt counts as
/// failed from its start, so that parallel attempts cannot exceed the limit.
#[derive(Default)]
pub struct LoginLimit(HashMap<IpAddr, Vec<Instant>>);

impl LoginLimit {
    /// Counts an attempt.
    ///
    /// # Errors
    /// The time until the address may try again.
    pub fn start(&mut self, now: Instant, address: IpAddr) -> Result<(), Duration> {
        let network = network_of(address);
        if !self.0.contains_key(&network) {
            self.0.retain(|_, times| times.last().is_some_and(|last| now < *last + FAILURE_WINDOW));
            if self.0.len() >= ADDRESSES_MAX {
                return Err(FAILURE_WINDOW);
            }
        }
        let times = self.0.entry(network).or_default();
        times.retain(|time| now < *time + FAILURE_WINDOW);
        if times.len() >= FAILURES_MAX {
            return Err(times[0] + FAILURE_WINDOW - now);
        }
        times.push(now);
        Ok(())
    }

    /// Stops counting the attempt that began at `started`. Earlier failures still count: otherwise
    /// a user could guess other users' passwords between logins of their own.
    pub fn record_success(&mut self, started: Instant, address: IpAddr) {
        let Some(times) = self.0.get_mut(&network_of(address)) else { return };
        if let Some(position) = times.iter().position(|time| *time == started) {
            times.remove(position);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_end_when_idle_and_after_12_hours() {
        let start = Instant::now();
        let at = |minutes: u64| start + Duration::from_secs(60 * minutes);
        let [idle, busy] = ["a", "b"].map(SessionId::of_cookie);
        let mut sessions = Sessions::default();
        sessions.start(start, idle, "ann");
        sessions.start(start, busy, "ann");
        assert_eq!(sessions.user(at(59), idle), Some("ann"));
        sessions.touch(at(60), idle);
        assert_eq!(sessions.user(at(60), idle), None);
        (1..=24).for_each(|step| assert!(sessions.touch(at(30 * step), busy) || step == 24));
        assert_eq!(sessions.user(at(719), busy), Some("ann"));
        assert_eq!(sessions.user(at(720), busy), None);
    }

    #[test]
    fn a_session_of_another_node_keeps_its_limits() {
        let now = Instant::now();
        let minutes = |count: u64| Duration::from_secs(60 * count);
        let [good, old, idle, ended] = ["a", "b", "c", "d"].map(SessionId::of_cookie);
        let mut sessions = Sessions::default();
        sessions.end(now, ended);
        for (id, age, unused) in [(good, 700, 1), (old, 720, 1), (idle, 70, 60), (ended, 1, 1)] {
            sessions.adopt(now, id, "ann", minutes(age), minutes(unused));
            assert_eq!(sessions.user(now, id).is_some(), id == good);
        }
        assert_eq!(sessions.user(now + minutes(20), good), None);
    }

    #[test]
    fn many_logins_end_only_the_same_users_sessions() {
        let start = Instant::now();
        let id = |number: u64| SessionId::of_cookie(&number.to_string());
        let mut sessions = Sessions::default();
        sessions.start(start, id(0), "bob");
        for number in 1..=101 {
            sessions.start(start + Duration::from_secs(number), id(number), "ann");
        }
        let users = [0, 1, 2].map(|number| sessions.user(start, id(number)));
        assert_eq!(users, [Some("bob"), None, Some("ann")]);
    }

    #[test]
    fn the_sixth_failure_in_a_minute_is_rejected() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let address = |text: &str| text.parse::<IpAddr>().unwrap();
        let mut limit = LoginLimit::default();
        for second in 0..5 {
            assert_eq!(limit.start(at(second), address(&format!("fd00::{second}"))), Ok(()));
        }
        assert_eq!(limit.start(at(10), address("fd00::9")), Err(Duration::from_secs(50)));
        assert_eq!(limit.start(at(10), address("fd00:0:0:1::9")), Ok(()));
        limit.record_success(at(4), address("fd00::4"));
        assert_eq!(limit.start(at(11), address("fd00::9")), Ok(()));
        assert!(limit.start(at(12), address("fd00::9")).is_err());
        assert_eq!(limit.start(at(60), address("fd00::9")), Ok(()));
        assert_eq!(network_of(address("::ffff:10.0.0.1")), address("10.0.0.1"));
    }
}
