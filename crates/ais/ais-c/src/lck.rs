//! `libSaLck`: locks.

use std::sync::Arc;

use ais::Error;
use ais::protocol::locks::{LockCommand, LockStatus, Queueing, Terms};
use ais::protocol::{Command, Notice, Outcome, Reply, Request};
use ais_client::connection::next_number;

use crate::boundary::{
    Name, Out, Status, Version, answer, assert_sizes, check_flags, enumerated, guard, name,
    required, status,
};
use crate::session::{Service, Session, export_life_cycle, number};
use crate::table::Table;

/// `SA_LCK_RESOURCE_CREATE`
const CREATE: u32 = 1;
/// `SA_LCK_LOCK_NO_QUEUE`
const NO_QUEUE: u32 = 1;
/// `SA_LCK_LOCK_ORPHAN`
const ORPHAN: u32 = 2;
/// The supported options: `SA_LCK_OPT_ORPHAN_LOCKS | SA_LCK_OPT_DEADLOCK_DETECTION`.
const OPTIONS: u32 = 3;
/// `SA_LCK_MAX_NUM_LOCKS_ID`
const MAX_LOCKS_ID: u32 = 1;

/// `SaLckCallbacksT`
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Lck {
    open: Option<extern "C" fn(u64, u64, Status)>,
    grant: Option<extern "C" fn(u64, u32, Status)>,
    waiter: Option<extern "C" fn(u64, u64, u32, u32)>,
    unlock: Option<extern "C" fn(u64, Status)>,
}

assert_sizes!(Lck = 32);

struct Lock {
    session: Arc<Session<Lck>>,
    resource: u64,
}

static RESOURCES: Table<Arc<Session<Lck>>> = Table::new();
static LOCKS: Table<Lock> = Table::new();

impl Service for Lck {
    const VERSION: Version = Version { release: b'B', major: 3, minor: 1 };

    fn sessions() -> &'static Table<Session<Lck>> {
        static SESSIONS: Table<Session<Lck>> = Table::new();
        &SESSIONS
    }

    fn deliver(session: &Arc<Session<Lck>>, notice: Notice) {
        if let Notice::Waiter { lock, signal, held, requested } = notice
            && let (Some(callback), Ok(_)) = (session.service.waiter, LOCKS.get(lock))
        {
            callback(signal, lock, held as u32, requested as u32);
        }
    }

    fn forget(session: u64) -> Vec<u64> {
        LOCKS.remove_if(|lock| lock.session.handle == session);
        RESOURCES.remove_if(|owner| owner.handle == session)
    }
}

export_life_cycle!(Lck, Lck: saLckInitialize, saLckSelectionObjectGet, saLckDispatch, saLckFinalize);

#[unsafe(no_mangle)]
extern "C" fn saLckOptionCheck(handle: u64, options: Out<'_, u32>) -> Status {
    answer(options, || Session::<Lck>::get(handle).map(|_| OPTIONS))
}

#[unsafe(no_mangle)]
extern "C" fn saLckLimitGet(handle: u64, limit: u32, value: Out<'_, u64>) -> Status {
    answer(value.filter(|_| limit == MAX_LOCKS_ID), || {
        number(Session::<Lck>::get(handle)?.call(Request::LockLimit))
    })
}

/// The new handle, and the command that opens it.
fn open(resource: Option<&Name>, flags: u32) -> Result<(u64, Command), Error> {
    let (handle, name) = (next_number(), name(resource)?);
    check_flags(flags, CREATE)?;
    Ok((handle, Command::Lock(LockCommand::Open { handle, name, create: flags == CREATE })))
}

#[unsafe(no_mangle)]
extern "C" fn saLckResourceOpen(
    handle: u64,
    name: Option<&Name>,
    flags: u32,
    _timeout: i64,
    resource: Out<'_, u64>,
) -> Status {
    guard(|| {
        let (out, (resource, command)) = (required(resource)?, open(name, flags)?);
        let session = Session::<Lck>::get(handle)?;
        session.change(command)?;
        RESOURCES.insert(*out.write(resource), session);
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn saLckResourceOpenAsync(
    handle: u64,
    invocation: u64,
    name: Option<&Name>,
    flags: u32,
) -> Status {
    guard(|| {
        let ((resource, command), session) = (open(name, flags)?, Session::<Lck>::get(handle)?);
        let callback = session.service.open.ok_or(Error::Init)?;
        session.submit(command, move |session, outcome| {
            if outcome.is_ok() {
                RESOURCES.insert(resource, session.clone());
            }
            callback(invocation, resource, status(&outcome));
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn saLckResourceClose(resource: u64) -> Status {
    guard(|| {
        let session = RESOURCES.remove(resource)?;
        LOCKS.remove_if(|lock| lock.resource == resource);
        session.change(Command::Close { handle: resource }).map(drop)
    })
}

/// The arguments that `saLckResourceLock` and `saLckResourceLockAsync` share.
struct Arguments {
    resource: u64,
    /// A raw pointer, because another thread may read the id while the request waits.
    id: *mut u64,
    mode: u32,
    flags: u32,
    signal: u64,
}

impl Arguments {
    /// Registers a lock id. Returns it with its session and the command.
    ///
    /// # Safety
    /// `id` is NULL or writable.
    unsafe fn register(
        self,
        queueing: Queueing,
    ) -> Result<(Arc<Session<Lck>>, u64, Command), Error> {
        let Arguments { resource, id, mode, flags, signal } = self;
        Error::InvalidParam.when(id.is_null())?;
        let mode = enumerated(mode)?;
        check_flags(flags, NO_QUEUE | ORPHAN)?;
        let session = Arc::clone(&*RESOURCES.get(resource)?);
        Error::Init.when(queueing == Queueing::Asynchronous && session.service.grant.is_none())?;
        let (becomes_orphan, reports_waiters) =
            (flags & ORPHAN != 0, session.service.waiter.is_some());
        let terms = Terms { resource, mode, becomes_orphan, reports_waiters };
        let queueing = if flags & NO_QUEUE != 0 { Queueing::Never } else { queueing };
        let lock = next_number();
        LOCKS.insert(lock, Lock { session: session.clone(), resource });
        // SAFETY: it is not NULL, so the caller guarantees that it is writable.
        unsafe { id.write(lock) };
        Ok((session, lock, Command::Lock(LockCommand::Acquire { lock, terms, queueing, signal })))
    }
}

/// Returns the `SaLckLockStatusT` for the outcome of a lock request; 1 is `GRANTED` and 3 is
/// `NOT_QUEUED`. Invalidates the lock's id unless it was granted.
fn finish_lock_request(lock: u64, outcome: &Outcome) -> u32 {
    if let Ok(Reply::Lock(LockStatus::Granted { .. })) = outcome {
        return 1;
    }
    drop(LOCKS.remove(lock));
    match outcome {
        Ok(Reply::Lock(LockStatus::Deadlock)) => 2,
        Ok(Reply::Lock(LockStatus::Orphaned)) => 4,
        Ok(Reply::Lock(LockStatus::DuplicateExclusive)) => 6,
        _ => 3,
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saLckResourceLock(
    resource: u64,
    id: *mut u64,
    mode: u32,
    flags: u32,
    signal: u64,
    timeout: i64,
    lock_status: Out<'_, u32>,
) -> Status {
    guard(|| {
        let (out, arguments) =
            (required(lock_status)?, Arguments { resource, id, mode, flags, signal });
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let (session, lock, command) = unsafe { arguments.register(Queueing::Blocking) }?;
        let outcome = session.call(Request::Change { command, timeout });
        out.write(finish_lock_request(lock, &outcome));
        outcome.map(drop)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saLckResourceLockAsync(
    resource: u64,
    invocation: u64,
    id: *mut u64,
    mode: u32,
    flags: u32,
    signal: u64,
) -> Status {
    guard(|| {
        let arguments = Arguments { resource, id, mode, flags, signal };
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let (session, lock, command) = unsafe { arguments.register(Queueing::Asynchronous) }?;
        let submitted = session.submit(command, move |session, outcome| {
            let lock_status = finish_lock_request(lock, &outcome);
            let is_cancelled = outcome == Ok(Reply::Lock(LockStatus::Withdrawn))
                || RESOURCES.get(resource).is_err();
            if let Some(callback) = session.service.grant.filter(|_| !is_cancelled) {
                callback(invocation, lock_status, status(&outcome));
            }
        });
        submitted.inspect_err(|_| drop(LOCKS.remove(lock)))
    })
}

/// Runs a request that releases a lock. Without quorum the id stays valid.
fn unlock(lock: u64, run: impl FnOnce(&Session<Lck>, Command) -> Result<(), Error>) -> Status {
    guard(|| {
        let entry = LOCKS.get(lock).map_err(|_| Error::NotExist)?;
        let result = run(&entry.session, Command::Lock(LockCommand::Release { lock }));
        if matches!(result, Ok(()) | Err(Error::NotExist)) {
            drop(LOCKS.remove(lock));
        }
        result
    })
}

#[unsafe(no_mangle)]
extern "C" fn saLckResourceUnlock(lock: u64, _timeout: i64) -> Status {
    unlock(lock, |session, command| session.change(command).map(drop))
}

#[unsafe(no_mangle)]
extern "C" fn saLckResourceUnlockAsync(invocation: u64, lock: u64) -> Status {
    unlock(lock, |session, command| {
        let callback = session.service.unlock.ok_or(Error::Init)?;
        session.submit(command, move |_, outcome| callback(invocation, status(&outcome)))
    })
}

#[unsafe(no_mangle)]
extern "C" fn saLckLockPurge(resource: u64) -> Status {
    guard(|| {
        RESOURCES.get(resource)?.change(Command::Lock(LockCommand::Purge { resource })).map(drop)
    })
}
