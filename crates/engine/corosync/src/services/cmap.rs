//! The cmap service: client access to the map, and the check that all nodes have the same
//! `config_version`.
//!
//! Numeric response ids, sizes and offsets are those of the C structs in the specification.
//!
//! Source: `spec/corosync-services.md` §7.

use corosync_client::request::cmap as request;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use base::log::Priority;
use base::{NodeId, Time};
use health::obstacle::OUTDATED;

use crate::cmap::{Change, Map, Value, requires_root};
use crate::engine::{ConnId, Ctx, Environment, Output, ServiceId, exec_id};
use crate::wire::{CsError, Fields, Message};
use corosync_client::measurements;

const SUBSYS: &str = "CMAP";
const VERSION_KEY: &str = "totem.config_version";
/// How old the snapshot of the statistics may get.
const STATS_AGE_MS: u64 = 100;
const STATS_POLL: Duration = Duration::from_millis(1500);
/// The statistics that can be reset by writing to the hidden keys `stats.clear.*`.
const CLEARABLE: &[&str] = &["knet", "ipc", "totem", "schedmiss", "all"];

/// The prefix of the services' message counters.
const COUNTERS: &str = "runtime.services.";

const TRACK_DELETE: i32 = 1;
const TRACK_MODIFY: i32 = 2;
const TRACK_ADD: i32 = 4;
const TRACK_PREFIX: i32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MapKind {
    Config,
    Stats,
}

#[derive(Debug)]
struct Iterator {
    conn: ConnId,
    map: MapKind,
    prefix: String,
    /// The key that was returned last.
    last: Option<String>,
}

impl Iterator {
    /// Skips the statistics below [`measurements::PREFIX`] unless the client asked for them.
    fn next_in<'a>(&self, map: &'a Map) -> Option<(&'a str, &'a Value)> {
        let is_requested = self.prefix.starts_with(measurements::PREFIX.trim_end_matches('.'));
        let skips = self.map == MapKind::Stats && !is_requested;
        let mut next = map.next_after(&self.prefix, self.last.as_deref())?;
        while skips && next.0.starts_with(measurements::PREFIX) {
            next = map.next_after(&self.prefix, Some(next.0))?;
        }
        Some(next)
    }
}

/// A client's subscription to changes of a key or prefix.
#[derive(Debug)]
struct Tracker {
    conn: ConnId,
    map: MapKind,
    key: String,
    /// The `TRACK_*` flags.
    kind: i32,
    /// The client's own handle for this tracker, which is sent back in each event.
    instance: u64,
    /// The tracked statistic's value at the last poll.
    seen: Option<Value>,
}

impl Tracker {
    /// Statistics produce no change events, so their trackers must be polled.
    fn is_polled(&self) -> bool {
        self.map == MapKind::Stats && self.kind & TRACK_PREFIX == 0 && self.kind & TRACK_MODIFY != 0
    }

    fn wants(&self, map: MapKind, change: &Change) -> bool {
        let event = event_of(change);
        let matches = if self.kind & TRACK_PREFIX != 0 || self.key.is_empty() {
            change.key.starts_with(&self.key)
        } else {
            change.key == self.key
        };
        self.map == map && matches && self.kind & event != 0
    }
}

fn event_of(change: &Change) -> i32 {
    match (&change.old, &change.new) {
        (_, None) => TRACK_DELETE,
        (None, Some(_)) => TRACK_ADD,
        (Some(_), Some(_)) => TRACK_MODIFY,
    }
}

#[derive(Debug, Default)]
pub struct Cmap {
    /// The clients that have selected the statistics map.
    stats_clients: Vec<ConnId>,
    iterators: BTreeMap<u64, Iterator>,
    trackers: BTreeMap<u64, Tracker>,
    /// Whether a client tracks the message counters. Cached because it is checked for every
    /// message.
    are_counters_tracked: bool,
    next_handle: u64,
    /// A snapshot of the statistics, taken at `stats_at`.
    stats: Map,
    stats_at: Option<Time>,
    polled_at: Time,
    my_version: u64,
    highest_version: u64,
    synced_once: bool,
}

impl Tracker {
    /// Whether this tracker can match keys with this prefix.
    fn overlaps(&self, prefix: &str) -> bool {
        self.key.starts_with(prefix) || prefix.starts_with(&self.key)
    }
}

impl Cmap {
    pub fn handle_disconnect(&mut self, conn: ConnId) {
        self.stats_clients.retain(|other| *other != conn);
        self.iterators.retain(|_, iterator| iterator.conn != conn);
        self.trackers.retain(|_, tracker| tracker.conn != conn);
        self.update_counters_tracked();
    }

    /// Whether any client tracks keys with this prefix.
    pub fn is_tracked(&self, prefix: &str) -> bool {
        self.trackers.values().any(|tracker| tracker.overlaps(prefix))
    }

    pub fn are_counters_tracked(&self) -> bool {
        self.are_counters_tracked
    }

    fn update_counters_tracked(&mut self) {
        self.are_counters_tracked = self.trackers.values().any(|tracker| {
            tracker.map == MapKind::Config
                && tracker.kind & TRACK_MODIFY != 0
                && tracker.overlaps(COUNTERS)
        });
    }

    pub fn notify(&self, ctx: &mut Ctx<'_>, change: &Change) {
        self.notify_trackers(ctx, MapKind::Config, change);
    }

    /// Notifies the trackers of an added or removed statistics key.
    pub fn notify_stats(&self, ctx: &mut Ctx<'_>, change: &Change) {
        self.notify_trackers(ctx, MapKind::Stats, change);
    }

    fn notify_trackers(&self, ctx: &mut Ctx<'_>, map: MapKind, change: &Change) {
        let mut matching: Vec<(&u64, &Tracker)> =
            self.trackers.iter().filter(|(_, tracker)| tracker.wants(map, change)).collect();
        // Longest key first. For the same key: exact trackers from newest to oldest, then prefix
        // trackers from oldest to newest.
        matching.sort_by_key(|(handle, tracker)| {
            let is_prefix = tracker.kind & TRACK_PREFIX != 0;
            let age = if is_prefix { **handle } else { u64::MAX - **handle };
            (Reverse(tracker.key.len()), is_prefix, age)
        });
        for (_, tracker) in matching {
            ctx.event(tracker.conn, notification(tracker.instance, change));
        }
    }

    pub fn handle_request(
        &mut self,
        ctx: &mut Ctx<'_>,
        env: &dyn Environment,
        conn: ConnId,
        message: &Fields<'_>,
    ) {
        let id = message.i32(0).unwrap_or(-1);
        if self.map_kind(conn) == MapKind::Stats {
            self.refresh_stats(ctx.now, env);
        }
        let answer = match id {
            request::SET => self.set(ctx, env, conn, message),
            request::DELETE => self.delete(ctx, env, conn, message),
            request::GET => self.get(ctx, conn, message),
            request::ADJUST_INT => self.adjust(ctx, env, conn, message),
            request::ITER_INIT => self.iter_init(conn, message),
            request::ITER_NEXT => self.iter_next(ctx, conn, message),
            request::ITER_FINALIZE => self.iter_finalize(conn, message),
            request::TRACK_ADD => self.track_add(ctx.now, conn, message),
            request::TRACK_DELETE => self.track_delete(conn, message),
            request::SET_CURRENT_MAP => self.select_map(conn, message),
            _ => None,
        };
        let failed = || Message::response(answer_id(id), answer_size(id), CsError::InvalidParam);
        ctx.reply(conn, answer.unwrap_or_else(failed));
    }

    /// When to call [`Cmap::handle_stats`].
    pub fn next_deadline(&self) -> Option<Time> {
        let polls = self.trackers.values().any(Tracker::is_polled);
        polls.then(|| self.polled_at + STATS_POLL)
    }

    /// Notifies trackers of changed statistics. As upstream, the event has the new value in both
    /// the old and the new field.
    pub fn handle_stats(&mut self, ctx: &mut Ctx<'_>, env: &dyn Environment) {
        self.polled_at = ctx.now;
        self.refresh_stats(ctx.now, env);
        for tracker in self.trackers.values_mut().filter(|tracker| tracker.is_polled()) {
            let Some(now) = self.stats.get(&tracker.key) else { continue };
            if tracker.seen.as_ref() == Some(now) {
                continue;
            }
            tracker.seen = Some(now.clone());
            let value = Some(now.clone());
            let change = Change { key: tracker.key.clone(), old: value.clone(), new: value };
            ctx.event(tracker.conn, notification(tracker.instance, &change));
        }
    }

    fn map_kind(&self, conn: ConnId) -> MapKind {
        if self.stats_clients.contains(&conn) { MapKind::Stats } else { MapKind::Config }
    }

    fn refresh_stats(&mut self, now: Time, env: &dyn Environment) {
        let fresh = self.stats_at.is_some_and(|at| now.since(at).as_millis() < STATS_AGE_MS.into());
        if fresh {
            return;
        }
        self.stats_at = Some(now);
        self.stats = Map::new();
        for (key, value) in env.stats() {
            self.stats.put(&key, value);
        }
        self.stats.take_changes();
    }

    fn set(
        &mut self,
        ctx: &mut Ctx<'_>,
        env: &dyn Environment,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<Message> {
        let key = key_at(message, 16)?;
        let len = usize::try_from(message.u64(280)?).ok()?;
        let kind = message.u8(288)?;
        // A string (type 11) also ends at the end of the message.
        let available = message.tail(296)?;
        let bytes =
            if kind == 11 && len > available.len() { available } else { available.get(..len)? };
        let error = if self.map_kind(conn) == MapKind::Stats {
            match key.strip_prefix("stats.clear.") {
                Some(what) if CLEARABLE.iter().any(|known| what.starts_with(known)) => {
                    env.clear_stats(what);
                    self.stats_at = None;
                    CsError::Ok
                }
                Some(_) => CsError::NotSupported,
                None => CsError::Access,
            }
        } else if ctx.map.is_read_only(&key) {
            CsError::Access
        } else {
            match Value::from_bytes(kind, bytes) {
                Some(value) if may_change(ctx, env, conn, &key, Some(&value)) => {
                    ctx.map.set(&key, value).map_or_else(CsError::from, |()| CsError::Ok)
                }
                Some(_) => CsError::Access,
                None => CsError::InvalidParam,
            }
        };
        Some(status(0, error))
    }

    fn delete(
        &mut self,
        ctx: &mut Ctx<'_>,
        env: &dyn Environment,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<Message> {
        let key = key_at(message, 16)?;
        let error =
            if self.map_kind(conn) == MapKind::Stats || !may_change(ctx, env, conn, &key, None) {
                CsError::Access
            } else {
                ctx.map.delete(&key).map_or_else(CsError::from, |()| CsError::Ok)
            };
        Some(status(1, error))
    }

    fn get(&mut self, ctx: &mut Ctx<'_>, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let key = key_at(message, 16)?;
        let room = usize::try_from(message.u64(280)?).ok()?;
        let map: &Map = if self.map_kind(conn) == MapKind::Stats { &self.stats } else { ctx.map };
        let Some(value) = map.get(&key) else {
            return Some(Message::response(2, 40, CsError::NotExist));
        };
        let bytes = value.to_bytes();
        if room != 0 && room < bytes.len() {
            return Some(Message::response(2, 40, CsError::InvalidParam));
        }
        // Limit the buffer size claimed by the client to the largest possible value.
        let room = room.min(crate::cmap::VALUE_MAX + 1);
        let mut answer = Message::response(2, 40 + room, CsError::Ok);
        answer.put_u64(24, bytes.len() as u64);
        answer.put_u8(32, value.type_code());
        if room > 0 {
            answer.put(40, &bytes);
        }
        Some(answer)
    }

    fn adjust(
        &mut self,
        ctx: &mut Ctx<'_>,
        env: &dyn Environment,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<Message> {
        let key = key_at(message, 16)?;
        let step = message.i32(280)?;
        let error =
            if self.map_kind(conn) == MapKind::Stats || !may_change(ctx, env, conn, &key, None) {
                CsError::Access
            } else {
                ctx.map.adjust(&key, step).map_or_else(CsError::from, |()| CsError::Ok)
            };
        Some(status(3, error))
    }

    fn new_handle(&mut self) -> u64 {
        self.next_handle += 1;
        self.next_handle
    }

    fn iter_init(&mut self, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let prefix = key_at(message, 16)?;
        let handle = self.new_handle();
        let map = self.map_kind(conn);
        self.iterators.insert(handle, Iterator { conn, map, prefix, last: None });
        let mut answer = Message::response(4, 32, CsError::Ok);
        answer.put_u64(24, handle);
        Some(answer)
    }

    fn iter_next(
        &mut self,
        ctx: &mut Ctx<'_>,
        conn: ConnId,
        message: &Fields<'_>,
    ) -> Option<Message> {
        let handle = message.u64(16)?;
        let Some(iterator) = self.iterators.get_mut(&handle).filter(|found| found.conn == conn)
        else {
            return Some(Message::response(5, 304, CsError::BadHandle));
        };
        let map: &Map = if iterator.map == MapKind::Stats { &self.stats } else { ctx.map };
        let Some((key, value)) = iterator.next_in(map) else {
            return Some(Message::response(5, 304, CsError::NoSections));
        };
        let mut answer = Message::response(5, 304, CsError::Ok);
        answer.put_name(24, key.as_bytes());
        answer.put_u64(288, value.to_bytes().len() as u64);
        answer.put_u8(296, value.type_code());
        iterator.last = Some(key.to_owned());
        Some(answer)
    }

    fn iter_finalize(&mut self, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let handle = message.u64(16)?;
        let own = self.iterators.get(&handle).is_some_and(|found| found.conn == conn);
        if own {
            self.iterators.remove(&handle);
        }
        Some(status(6, if own { CsError::Ok } else { CsError::BadHandle }))
    }

    fn track_add(&mut self, now: Time, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let key = key_at(message, 16)?;
        let kind = message.i32(280)?;
        let instance = message.u64(288)?;
        let map = self.map_kind(conn);
        if kind & !0xf != 0 {
            return Some(Message::response(7, 32, CsError::InvalidParam));
        }
        let both = TRACK_ADD | TRACK_DELETE;
        if map == MapKind::Stats && kind & TRACK_PREFIX != 0 && kind & both != both {
            return Some(Message::response(7, 32, CsError::NotSupported));
        }
        let handle = self.new_handle();
        let seen = (map == MapKind::Stats).then(|| self.stats.get(&key).cloned()).flatten();
        if self.next_deadline().is_none() {
            self.polled_at = now;
        }
        self.trackers.insert(handle, Tracker { conn, map, key, kind, instance, seen });
        self.update_counters_tracked();
        let mut answer = Message::response(7, 32, CsError::Ok);
        answer.put_u64(24, handle);
        Some(answer)
    }

    fn track_delete(&mut self, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let handle = message.u64(16)?;
        let own = self.trackers.get(&handle).is_some_and(|found| found.conn == conn);
        if !own {
            return Some(Message::response(8, 32, CsError::BadHandle));
        }
        let instance = self.trackers.remove(&handle)?.instance;
        self.update_counters_tracked();
        let mut answer = Message::response(8, 32, CsError::Ok);
        answer.put_u64(24, instance);
        Some(answer)
    }

    fn select_map(&mut self, conn: ConnId, message: &Fields<'_>) -> Option<Message> {
        let busy = self.iterators.values().any(|found| found.conn == conn)
            || self.trackers.values().any(|found| found.conn == conn);
        let error = match message.i32(16)? {
            _ if busy => CsError::Busy,
            0 => {
                self.stats_clients.retain(|other| *other != conn);
                CsError::Ok
            }
            1 => {
                self.stats_clients.retain(|other| *other != conn);
                self.stats_clients.push(conn);
                CsError::Ok
            }
            _ => CsError::NotExist,
        };
        Some(status(10, error))
    }

    // --- Checking `config_version` ---

    pub fn sync_init(&mut self, map: &Map) {
        self.my_version = map.get_u64(VERSION_KEY).unwrap_or(0);
        self.highest_version = self.my_version;
    }

    /// Sends this node's version.
    pub fn sync_process(&mut self, ctx: &mut Ctx<'_>) {
        self.send_version(ctx, 0);
    }

    /// Announces a version that was changed at run time.
    pub fn version_changed(&mut self, ctx: &mut Ctx<'_>) {
        self.send_version(ctx, 1);
    }

    /// Multicasts `config_version`. `reason` is 0 in a synchronisation and 1 after a change.
    fn send_version(&self, ctx: &mut Ctx<'_>, reason: u8) {
        let version = ctx.map.get_u64(VERSION_KEY);
        let size = if version.is_some() { 336 } else { 328 };
        let mut message = Message::request(exec_id(ServiceId::Cmap, 0), size);
        message.put_u8(16, reason);
        message.put_u8(24, 1);
        message.put_name(48, VERSION_KEY.as_bytes());
        if let Some(version) = version {
            // The value's type (8 is u64), its length and the value.
            message.put_u8(48 + 264, 8);
            message.put_u64(48 + 272, 8);
            message.put_u64(48 + 280, version);
        }
        ctx.mcast(ServiceId::Cmap, 0, message.into_bytes());
    }

    /// Records the version that a node has sent.
    pub fn handle_delivery(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: &Fields<'_>) {
        let Some(version) = version_in(message) else { return };
        ctx.map.put(&format!("runtime.members.{from}.config_version"), Value::U64(version));
        if from != ctx.me && version > self.highest_version {
            self.highest_version = version;
        }
    }

    /// Shuts down a newly started node whose version is not the highest. `trans` is the
    /// transitional membership.
    pub fn sync_activate(&mut self, ctx: &mut Ctx<'_>, trans: &[NodeId]) {
        let debug = |ctx: &mut Ctx<'_>, text: &str| {
            ctx.log(Priority::Debug, SUBSYS, || text.to_owned());
        };
        if trans.is_empty() {
            return debug(ctx, "Single node sync -> no action");
        }
        if self.synced_once {
            return debug(ctx, "Not first sync -> no action");
        }
        self.synced_once = true;
        if self.my_version == 0 {
            return debug(ctx, "My config version is 0 -> no action");
        }
        if self.highest_version != self.my_version {
            let (highest, mine) = (self.highest_version, self.my_version);
            ctx.log(Priority::Error, SUBSYS, || {
                format!(
                    "Received config version ({highest}) is different than my config version \
                     ({mine})! Exiting"
                )
            });
            ctx.out.push_back(Output::ExitReason(format!(
                "{OUTDATED} {mine}, but the cluster has {highest}. Copy \
                 corosync.conf from a running node"
            )));
            ctx.out.push_back(Output::Shutdown);
        }
    }
}

/// Whether a client may set a key to this value. `None` means any other kind of change.
fn may_change(
    ctx: &mut Ctx<'_>,
    env: &dyn Environment,
    conn: ConnId,
    key: &str,
    value: Option<&Value>,
) -> bool {
    if ctx.map.is_read_only(key) {
        return false;
    }
    let may = !requires_root(key, value) || env.is_root(conn);
    if !may {
        ctx.log(Priority::Warning, SUBSYS, || {
            format!("{key} can be changed by root only; rejecting a change by another user")
        });
    }
    may
}

/// The version in a cluster message: 0 when the sender has none.
fn version_in(message: &Fields<'_>) -> Option<u64> {
    let items = message.u8(24)?.min(32);
    let mut at = 48;
    for _ in 0..items {
        let len = usize::try_from(message.u64(at + 272)?).ok()?;
        if message.name(at)? == VERSION_KEY.as_bytes() {
            return Some(match message.u8(at + 264)? {
                8 => message.u64(at + 280)?,
                _ => 0,
            });
        }
        at = at.checked_add(280)?.checked_add(len.checked_next_multiple_of(8)?)?;
    }
    None
}

fn notification(instance: u64, change: &Change) -> Message {
    // Omit a counter's old value, because tools would print it.
    let before = change.old.as_ref().filter(|_| !change.key.starts_with(COUNTERS));
    let bytes = |value: Option<&Value>| value.map_or(Vec::new(), Value::to_bytes);
    let (new, old) = (bytes(change.new.as_ref()), bytes(before));
    let mut event = Message::response(9, 336 + new.len() + old.len(), CsError::Ok);
    event.put_u64(24, instance);
    event.put_name(32, change.key.as_bytes());
    event.put_u32(296, event_of(change) as u32);
    event.put_u8(304, change.new.as_ref().map_or(0, Value::type_code));
    event.put_u8(312, before.map_or(0, Value::type_code));
    event.put_u64(320, new.len() as u64);
    event.put_u64(328, old.len() as u64);
    event.put(336, &new);
    event.put(336 + new.len(), &old);
    event
}

/// Reads a key from a request, without any NULs included in its length.
fn key_at(message: &Fields<'_>, offset: usize) -> Option<String> {
    let name = message.name(offset)?;
    let end = name.iter().position(|byte| *byte == 0).unwrap_or(name.len());
    Some(String::from_utf8_lossy(&name[..end]).into_owned())
}

fn status(id: i32, error: CsError) -> Message {
    Message::response(id, crate::wire::RESPONSE_HEADER, error)
}

/// The response id for a request id. They are equal except for SET_CURRENT_MAP (9).
fn answer_id(request: i32) -> i32 {
    if request == 9 { 10 } else { request.max(0) }
}

/// The size of the fixed part of the response, by request id.
fn answer_size(request: i32) -> usize {
    match request {
        2 => 40,
        4 | 7 | 8 => 32,
        5 => 304,
        _ => 24,
    }
}

#[cfg(test)]
#[path = "cmap_tests.rs"]
mod tests;
