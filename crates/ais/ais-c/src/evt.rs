//! `libSaEvt`: events.

use std::ffi::c_void;
use std::sync::{Arc, Mutex};

use ais::limits::{EVENT_LEN, PATTERNS};
use ais::protocol::events::{Content, Event, EventCommand, Filter, LOWEST_PRIORITY, RESERVED_IDS};
use ais::protocol::{Command, Notice, Request};
use ais::{Bytes, Error, Stamp};
use ais_client::connection::{lock, next_number};

use crate::boundary::{
    Name, Out, Status, Version, allocate, answer, array, assert_sizes, check_flags, copy_in,
    copy_out, guard, name, optional_name, required, status, store,
};
use crate::session::{Service, Session, export_life_cycle, number};
use crate::table::Table;

// Bits of `SaEvtChannelOpenFlagsT`.
const PUBLISHER: u8 = 1;
const SUBSCRIBER: u8 = 2;
const CREATE: u8 = 4;
/// `SA_TIME_UNKNOWN`
const TIME_UNKNOWN: Stamp = Stamp(i64::MIN);

/// `SaEvtEventPatternT`
#[repr(C)]
#[derive(Clone, Copy)]
struct Pattern {
    capacity: u64,
    size: u64,
    bytes: *mut u8,
}

/// `SaEvtEventPatternArrayT`
#[repr(C)]
struct Patterns {
    capacity: u64,
    count: u64,
    patterns: *mut Pattern,
}

/// `SaEvtEventFilterT`
#[repr(C)]
struct TypedFilter {
    kind: u32,
    pattern: Pattern,
}

/// `SaEvtEventFilterArrayT`
#[repr(C)]
struct Filters {
    count: u64,
    filters: *const TypedFilter,
}

/// `SaEvtCallbacksT`
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Evt {
    open: Option<extern "C" fn(u64, u64, Status)>,
    deliver: Option<extern "C" fn(u32, u64, u64)>,
}

assert_sizes!(Pattern = 24, Patterns = 24, TypedFilter = 32, Filters = 16, Evt = 16);

impl Pattern {
    /// # Safety
    /// `bytes` is NULL or has `size` bytes.
    unsafe fn read(&self) -> Result<Bytes, Error> {
        // SAFETY: the caller's guarantee.
        unsafe { copy_in(self.bytes.cast(), self.size, EVENT_LEN) }
    }
}

impl Patterns {
    /// # Safety
    /// `patterns` is NULL or has `capacity` entries, each with the buffer that it declares.
    unsafe fn fill(&mut self, patterns: &[Bytes]) -> Result<(), Error> {
        self.count = patterns.len() as u64;
        if self.patterns.is_null() {
            let copy = |bytes: &Bytes| {
                let size = bytes.len() as u64;
                allocate(bytes).map(|bytes| Pattern { capacity: size, size, bytes })
            };
            self.patterns = allocate(&patterns.iter().map(copy).collect::<Result<Vec<_>, _>>()?)?;
            self.capacity = self.count;
            return Ok(());
        }
        let mut result = Error::NoSpace.when(self.capacity < self.count);
        for (at, bytes) in (0..self.capacity).zip(patterns) {
            // SAFETY: `at` is below `capacity`; the rest is the caller's guarantee.
            result = result.and(unsafe {
                let pattern = &mut *self.patterns.add(at as usize);
                pattern.size = bytes.len() as u64;
                copy_out(bytes, pattern.bytes, pattern.capacity)
            });
        }
        result
    }
}

struct Channel {
    session: Arc<Session<Evt>>,
    handle: u64,
    flags: u8,
}

impl Channel {
    fn require(&self, right: u8) -> Result<(), Error> {
        Error::Access.when(self.flags & right == 0)
    }
}

/// The object behind an event handle.
struct OwnedEvent {
    channel: Arc<Channel>,
    /// Whether the program has received the event, as opposed to allocating it for publication.
    is_delivered: bool,
    event: Mutex<Event>,
}

static CHANNELS: Table<Channel> = Table::new();
static EVENTS: Table<OwnedEvent> = Table::new();

fn add_event(channel: Arc<Channel>, is_delivered: bool, event: Event) -> u64 {
    let handle = next_number();
    EVENTS.insert(handle, OwnedEvent { channel, is_delivered, event: Mutex::new(event) });
    handle
}

impl Service for Evt {
    const VERSION: Version = Version { release: b'B', major: 1, minor: 1 };

    fn sessions() -> &'static Table<Session<Evt>> {
        static SESSIONS: Table<Session<Evt>> = Table::new();
        &SESSIONS
    }

    fn deliver(session: &Arc<Session<Evt>>, notice: Notice) {
        if let Notice::Event { handle, subscription, event } = notice
            && let (Some(callback), Ok(channel)) = (session.service.deliver, CHANNELS.get(handle))
        {
            let size = event.content.data.len() as u64;
            callback(subscription, add_event(channel, true, Arc::unwrap_or_clone(event)), size);
        }
    }

    fn forget(session: u64) -> Vec<u64> {
        EVENTS.remove_if(|event| event.channel.session.handle == session);
        CHANNELS.remove_if(|channel| channel.session.handle == session)
    }
}

export_life_cycle!(Evt, Evt: saEvtInitialize, saEvtSelectionObjectGet, saEvtDispatch, saEvtFinalize);

/// The new handle, and the command that opens it.
fn open(channel: Option<&Name>, flags: u8) -> Result<(u64, Command), Error> {
    let (handle, name) = (next_number(), name(channel)?);
    check_flags(flags.into(), (PUBLISHER | SUBSCRIBER | CREATE).into())?;
    Ok((handle, Command::Event(EventCommand::Open { handle, name, create: flags & CREATE != 0 })))
}

#[unsafe(no_mangle)]
extern "C" fn saEvtChannelOpen(
    session: u64,
    name: Option<&Name>,
    flags: u8,
    timeout: i64,
    channel: Out<'_, u64>,
) -> Status {
    answer(channel, || {
        let ((handle, command), session) = (open(name, flags)?, Session::<Evt>::get(session)?);
        Error::Timeout.when(timeout == 0)?;
        session.change(command)?;
        CHANNELS.insert(handle, Channel { session, handle, flags });
        Ok(handle)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtChannelOpenAsync(
    session: u64,
    invocation: u64,
    name: Option<&Name>,
    flags: u8,
) -> Status {
    guard(|| {
        let ((handle, command), session) = (open(name, flags)?, Session::<Evt>::get(session)?);
        let callback = session.service.open.ok_or(Error::Init)?;
        session.submit(command, move |session, outcome| {
            if outcome.is_ok() {
                CHANNELS.insert(handle, Channel { session: session.clone(), handle, flags });
            }
            callback(invocation, handle, status(&outcome));
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtChannelClose(handle: u64) -> Status {
    guard(|| {
        let channel = CHANNELS.remove(handle)?;
        EVENTS.remove_if(|event| event.channel.handle == handle);
        channel.session.change(Command::Close { handle }).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtChannelUnlink(session: u64, channel: Option<&Name>) -> Status {
    guard(|| {
        let command = Command::Event(EventCommand::Unlink { name: name(channel)? });
        Session::<Evt>::get(session)?.change(command).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtEventAllocate(channel: u64, event: Out<'_, u64>) -> Status {
    answer(event, || {
        let event =
            Event { id: 0, serial: 0, published: TIME_UNKNOWN, content: Content::default() };
        Ok(add_event(CHANNELS.get(channel)?, false, event))
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtEventFree(event: u64) -> Status {
    guard(|| EVENTS.remove(event).map(drop))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saEvtEventAttributesSet(
    event: u64,
    patterns: Option<&Patterns>,
    priority: u8,
    retention: i64,
    publisher: Option<&Name>,
) -> Status {
    guard(|| {
        Error::InvalidParam.when(priority > LOWEST_PRIORITY)?;
        let read = |list: &Patterns| {
            Error::TooBig.when(list.count > PATTERNS as u64)?;
            // SAFETY: the contract in `lib.rs` covers these pointers.
            unsafe { array(list.patterns, list.count)?.iter().map(|it| it.read()).collect() }
        };
        let (patterns, publisher) = (patterns.map(read).transpose()?, optional_name(publisher)?);
        let owned = EVENTS.get(event)?;
        Error::Access.when(owned.is_delivered)?;
        let content = &mut lock(&owned.event).content;
        (content.priority, content.retention) = (priority, retention);
        content.patterns = patterns.unwrap_or_else(|| std::mem::take(&mut content.patterns));
        content.publisher = publisher.unwrap_or_else(|| std::mem::take(&mut content.publisher));
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saEvtEventAttributesGet(
    event: u64,
    patterns: Option<&mut Patterns>,
    priority: Out<'_, u8>,
    retention: Out<'_, i64>,
    publisher: Out<'_, Name>,
    published: Out<'_, i64>,
    id: Out<'_, u64>,
) -> Status {
    guard(|| {
        let owned = EVENTS.get(event)?;
        let event = lock(&owned.event);
        store(priority, event.content.priority);
        store(retention, event.content.retention);
        store(publisher, Name::new(&event.content.publisher));
        store(published, event.published.0);
        store(id, event.id);
        // SAFETY: the contract in `lib.rs` covers these pointers.
        patterns.map_or(Ok(()), |patterns| unsafe { patterns.fill(&event.content.patterns) })
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saEvtEventDataGet(
    event: u64,
    buffer: *mut c_void,
    size: Option<&mut u64>,
) -> Status {
    guard(|| {
        let (size, owned) = (required(size)?, EVENTS.get(event)?);
        let data = &lock(&owned.event).content.data;
        let capacity = std::mem::replace(size, data.len() as u64);
        Error::NoSpace.when(buffer.is_null())?;
        // SAFETY: the contract in `lib.rs` covers these pointers.
        unsafe { copy_out(data, buffer.cast(), capacity) }
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saEvtEventPublish(
    event: u64,
    data: *const c_void,
    size: u64,
    id: Out<'_, u64>,
) -> Status {
    answer(id, || {
        Error::TooBig.when(size > EVENT_LEN as u64)?;
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let data = unsafe { copy_in(data, if data.is_null() { 0 } else { size }, EVENT_LEN) }?;
        let owned = EVENTS.get(event)?;
        owned.channel.require(PUBLISHER)?;
        let content = Content { data, ..lock(&owned.event).content.clone() };
        let command = EventCommand::Publish { handle: owned.channel.handle, content };
        number(owned.channel.session.change(Command::Event(command)))
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saEvtEventSubscribe(
    handle: u64,
    filters: Option<&Filters>,
    id: u32,
) -> Status {
    guard(|| {
        let list = required(filters)?;
        Error::TooBig.when(list.count > PATTERNS as u64)?;
        let read = |filter: &TypedFilter| {
            let kind = match filter.kind {
                1 => Filter::Prefix,
                2 => Filter::Suffix,
                3 => Filter::Exact,
                4 => return Ok(Filter::All),
                _ => return Err(Error::InvalidParam),
            };
            // SAFETY: the contract in `lib.rs` covers these pointers.
            unsafe { filter.pattern.read() }.map(kind)
        };
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let filters = unsafe { array(list.filters, list.count) }?.iter().map(read);
        let (filters, channel) = (filters.collect::<Result<_, _>>()?, CHANNELS.get(handle)?);
        Error::Init.when(channel.session.service.deliver.is_none())?;
        channel.require(SUBSCRIBER)?;
        channel.session.call(Request::Subscribe { handle, id, filters }).map(drop)
    })
}

#[unsafe(no_mangle)]
extern "C" fn saEvtEventUnsubscribe(handle: u64, id: u32) -> Status {
    guard(|| CHANNELS.get(handle)?.session.call(Request::Unsubscribe { handle, id }).map(drop))
}

#[unsafe(no_mangle)]
extern "C" fn saEvtEventRetentionTimeClear(handle: u64, event: u64) -> Status {
    guard(|| {
        Error::InvalidParam.when(event <= RESERVED_IDS.into())?;
        let command = Command::Event(EventCommand::ClearRetention { handle, event });
        CHANNELS.get(handle)?.session.change(command).map(drop)
    })
}
