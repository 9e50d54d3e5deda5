//! `libSaTmr`: timers. They belong to one process, so they need no daemon.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::sync::Mutex;

use ais::Error;
use ais_client::connection::{lock, next_number, wait_readable};
use rustix::time::{
    ClockId, Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, clock_getres,
    clock_gettime, timerfd_create, timerfd_settime,
};

use crate::boundary::{Out, Status, Version, answer, assert_sizes, guard, required};
use crate::session::Dispatch;
use crate::table::Table;

const VERSION: Version = Version { release: b'A', major: 1, minor: 1 };
// Values of `SaTmrTimeTypeT`.
const ABSOLUTE: u32 = 1;
const DURATION: u32 = 2;
/// All times in this module are in nanoseconds.
const SECOND: i64 = 1_000_000_000;

/// `SaTmrTimerAttributesT`. A `period` of 0 makes a timer that expires once.
#[repr(C)]
#[derive(Clone, Copy)]
struct Attributes {
    kind: u32,
    first: i64,
    period: i64,
}

/// `SaTmrTimerExpiredCallbackT`. Its arguments are the timer's id, the program's data pointer,
/// which this library never dereferences, and the number of expiries so far.
type Callback = extern "C" fn(u64, usize, u64);

assert_sizes!(Attributes = 24);

fn nanos(time: Timespec) -> i64 {
    time.tv_sec.saturating_mul(SECOND).saturating_add(time.tv_nsec)
}

fn monotonic() -> i64 {
    nanos(clock_gettime(ClockId::Monotonic))
}

fn wall() -> i64 {
    nanos(clock_gettime(ClockId::Realtime))
}

impl Attributes {
    fn read(pointer: Option<&Attributes>) -> Result<Attributes, Error> {
        let is_valid = |it: &&Attributes| {
            matches!(it.kind, ABSOLUTE | DURATION) && it.first >= 0 && it.period >= 0
        };
        required(pointer.filter(is_valid)).copied()
    }

    /// The first expiry on the monotonic clock, if the wall clock shows `now`.
    fn first_expiry(&self, now: i64) -> i64 {
        let delay = if self.kind == ABSOLUTE { self.first.saturating_sub(now) } else { self.first };
        monotonic().saturating_add(delay.max(0))
    }
}

struct Timer {
    attributes: Attributes,
    data: usize,
    /// The next expiry that has not been dispatched.
    due: Option<i64>,
    /// The number of expiries before that one.
    count: u64,
    /// The expiries after `due` that `saTmrPeriodicTimerSkip` has skipped: they get no callback.
    skipped: BTreeSet<i64>,
}

impl Timer {
    /// The first expiry after `now`.
    fn upcoming(&self, now: i64) -> Option<i64> {
        let (due, period) = (self.due?, self.attributes.period);
        if due > now {
            return Some(due);
        }
        let periods = (now - due).checked_div(period)? + 1;
        Some(due.saturating_add(periods.saturating_mul(period)))
    }

    /// Moves on to the next expiry that has a callback.
    fn advance(&mut self) {
        let period = self.attributes.period;
        loop {
            self.count += 1;
            self.due = self.due.filter(|_| period > 0).map(|due| due.saturating_add(period));
            if !self.due.is_some_and(|due| self.skipped.remove(&due)) {
                return;
            }
        }
    }
}

#[derive(Default)]
struct Timers {
    timers: BTreeMap<u64, Timer>,
    /// The `due` time and the id of each pending timer, earliest first.
    deadlines: BTreeSet<(i64, u64)>,
    is_finalized: bool,
}

impl Timers {
    fn insert(&mut self, id: u64, timer: Timer) {
        self.deadlines.extend(timer.due.map(|due| (due, id)));
        self.timers.insert(id, timer);
    }

    fn remove(&mut self, id: u64) -> Result<Timer, Error> {
        let timer = self.timers.remove(&id).ok_or(Error::NotExist)?;
        self.deadlines.remove(&(timer.due.unwrap_or_default(), id));
        Ok(timer)
    }

    fn edit<T>(
        &mut self,
        id: u64,
        edit: impl FnOnce(&mut Timer) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut timer = self.remove(id)?;
        let result = edit(&mut timer);
        self.insert(id, timer);
        result
    }

    /// The arguments of the next callback that is due by `now`.
    fn take_due(&mut self, now: i64) -> Option<(u64, usize, u64)> {
        let (_, id) = *self.deadlines.first().filter(|(due, _)| *due <= now)?;
        let expire = |timer: &mut Timer| {
            let count = timer.count + 1;
            timer.advance();
            Ok((id, timer.data, count))
        };
        self.edit(id, expire).ok()
    }
}

struct Session {
    callback: Option<Callback>,
    /// Readable while a timer is due, and after finalization.
    descriptor: OwnedFd,
    timers: Mutex<Timers>,
}

static SESSIONS: Table<Session> = Table::new();

impl Session {
    /// Runs `work`, then arms the timerfd for the next expiry.
    fn with<T>(&self, work: impl FnOnce(&mut Timers) -> Result<T, Error>) -> Result<T, Error> {
        let mut timers = lock(&self.timers);
        let result = work(&mut timers);
        // A time of 0 would disarm the timerfd, so it is used only when no timer is pending.
        let next = timers.deadlines.first().map_or(0, |(due, _)| (*due).max(1));
        let next = if timers.is_finalized { 1 } else { next };
        let it_value = Timespec { tv_sec: next / SECOND, tv_nsec: (next % SECOND) as _ };
        let setting = Itimerspec { it_interval: Timespec::default(), it_value };
        timerfd_settime(&self.descriptor, TimerfdTimerFlags::ABSTIME, &setting)
            .map_err(|_| Error::Library)?;
        result
    }
}

fn edit<T>(
    handle: u64,
    id: u64,
    edit: impl FnOnce(&mut Timer) -> Result<T, Error>,
) -> Result<T, Error> {
    SESSIONS.get(handle)?.with(|timers| timers.edit(id, edit))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrInitialize(
    handle: Out<'_, u64>,
    callbacks: Option<&Option<Callback>>,
    version: Option<&mut Version>,
) -> Status {
    answer(handle, || {
        required(version)?.negotiate(VERSION)?;
        let descriptor = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC);
        let descriptor = descriptor.map_err(|_| Error::NoResources)?;
        let (handle, callback) = (next_number(), callbacks.copied().flatten());
        SESSIONS.insert(handle, Session { callback, descriptor, timers: Mutex::default() });
        Ok(handle)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrSelectionObjectGet(handle: u64, descriptor: Out<'_, u64>) -> Status {
    answer(descriptor, || Ok(SESSIONS.get(handle)?.descriptor.as_raw_fd() as u64))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrDispatch(handle: u64, flags: u32) -> Status {
    guard(|| {
        let (mode, session, start) = (Dispatch::parse(flags)?, SESSIONS.get(handle)?, monotonic());
        while !lock(&session.timers).is_finalized {
            let now = if mode == Dispatch::All { start } else { monotonic() };
            match (session.with(|timers| Ok(timers.take_due(now)))?, mode) {
                (None, Dispatch::All) => break,
                (None, _) => drop(wait_readable(session.descriptor.as_fd(), None)?),
                (Some((id, data, count)), _) => {
                    session.callback.into_iter().for_each(|callback| callback(id, data, count));
                    if mode == Dispatch::One {
                        break;
                    }
                }
            }
        }
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrFinalize(handle: u64) -> Status {
    guard(|| {
        SESSIONS.remove(handle)?.with(|timers| {
            *timers = Timers { is_finalized: true, ..Timers::default() };
            Ok(())
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimerStart(
    handle: u64,
    attributes: Option<&Attributes>,
    data: usize,
    id: Out<'_, u64>,
    call_time: Out<'_, i64>,
) -> Status {
    answer(call_time, || {
        let (out, attributes, now) = (required(id)?, Attributes::read(attributes)?, wall());
        let session = SESSIONS.get(handle)?;
        Error::Init.when(session.callback.is_none())?;
        let (id, due) = (*out.write(next_number()), Some(attributes.first_expiry(now)));
        session.with(|timers| {
            timers.insert(id, Timer { attributes, data, due, count: 0, skipped: BTreeSet::new() });
            Ok(now)
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimerReschedule(
    handle: u64,
    id: u64,
    attributes: Option<&Attributes>,
    call_time: Out<'_, i64>,
) -> Status {
    answer(call_time, || {
        let (attributes, now) = (Attributes::read(attributes)?, wall());
        edit(handle, id, |timer| {
            Error::InvalidParam.when((attributes.period > 0) != (timer.attributes.period > 0))?;
            Error::InvalidParam.when(attributes.kind == ABSOLUTE && attributes.first < now)?;
            (timer.attributes, timer.due) = (attributes, Some(attributes.first_expiry(now)));
            timer.skipped.clear();
            Ok(now)
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimerCancel(handle: u64, id: u64, data: Out<'_, usize>) -> Status {
    answer(data, || SESSIONS.get(handle)?.with(|timers| Ok(timers.remove(id)?.data)))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrPeriodicTimerSkip(handle: u64, id: u64) -> Status {
    guard(|| {
        edit(handle, id, |timer| {
            let period = timer.attributes.period;
            let mut next =
                timer.upcoming(monotonic()).filter(|_| period > 0).ok_or(Error::NotExist)?;
            if timer.due == Some(next) {
                timer.advance();
                return Ok(());
            }
            // Earlier expiries still wait for their callbacks.
            while !timer.skipped.insert(next) && next < i64::MAX {
                next = next.saturating_add(period);
            }
            Ok(())
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimerRemainingTimeGet(handle: u64, id: u64, remaining: Out<'_, i64>) -> Status {
    let now = monotonic();
    answer(remaining, || edit(handle, id, |timer| Ok(timer.upcoming(now).map_or(0, |at| at - now))))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimerAttributesGet(
    handle: u64,
    id: u64,
    attributes: Out<'_, Attributes>,
) -> Status {
    answer(attributes, || edit(handle, id, |timer| Ok(timer.attributes)))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrTimeGet(handle: u64, now: Out<'_, i64>) -> Status {
    answer(now, || SESSIONS.get(handle).map(|_| wall()))
}

#[unsafe(no_mangle)]
extern "C" fn saTmrClockTickGet(handle: u64, tick: Out<'_, i64>) -> Status {
    answer(tick, || SESSIONS.get(handle).map(|_| nanos(clock_getres(ClockId::Monotonic))))
}
