//! Sessions: initialization, dispatch and finalization (`spec/ais.md` §1.4). A session is the
//! object behind the handle that `sa*Initialize` returns. Each has its own connection to the
//! daemon.

use std::collections::BTreeMap;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use ais::Error;
use ais::protocol::{Command, Notice, Outcome, Reply, Request};
use ais_client::connection::{Connection, lock, next_number, wait_readable};

use crate::boundary::{Out, Version, required};
use crate::table::Table;

/// `SaDispatchFlagsT`
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Dispatch {
    One,
    All,
    Blocking,
}

impl Dispatch {
    pub fn parse(flags: u32) -> Result<Dispatch, Error> {
        // Their C values are 1, 2 and 3.
        let modes = [Dispatch::One, Dispatch::All, Dispatch::Blocking];
        required(modes.get(flags.wrapping_sub(1) as usize).copied())
    }
}

/// A service, represented by the callbacks and other data of one of its handles.
pub trait Service: Sized + Send + Sync + 'static {
    const VERSION: Version;

    fn sessions() -> &'static Table<Session<Self>>;

    /// Runs the callback for a notice.
    fn deliver(session: &Arc<Session<Self>>, notice: Notice);

    /// Invalidates the handles that were created through a session. Returns those that must be
    /// closed in the daemon, too.
    fn forget(_session: u64) -> Vec<u64> {
        Vec::new()
    }
}

type Completion<S> = Box<dyn FnOnce(&Arc<Session<S>>, Outcome) + Send>;

pub struct Session<S> {
    pub handle: u64,
    pub service: S,
    pub connection: Connection,
    /// The function to run when each asynchronous request has completed, by the request's tag.
    completions: Mutex<BTreeMap<u64, Completion<S>>>,
    is_finalized: AtomicBool,
}

impl<S: Service> Session<S> {
    pub fn get(handle: u64) -> Result<Arc<Session<S>>, Error> {
        S::sessions().get(handle)
    }

    fn is_finalized(&self) -> bool {
        self.is_finalized.load(Ordering::SeqCst)
    }

    pub fn call(&self, request: Request) -> Outcome {
        self.checked(self.connection.call(&request))
    }

    /// Maps the loss of the connection to `BadHandle` if another thread has finalized the handle.
    pub fn checked<T>(&self, result: Result<T, Error>) -> Result<T, Error> {
        match result {
            Err(Error::Library) if self.is_finalized() => Err(Error::BadHandle),
            other => other,
        }
    }

    pub fn change(&self, command: Command) -> Outcome {
        self.call(Request::Change { command, timeout: i64::MAX })
    }

    /// Starts a command. Dispatch passes its outcome to `then`.
    pub fn submit(
        &self,
        command: Command,
        then: impl FnOnce(&Arc<Session<S>>, Outcome) + Send + 'static,
    ) -> Result<(), Error> {
        self.start(|tag| Request::Submit { command, tag }, Box::new(then))
    }

    /// Makes dispatch call `then`, after the callbacks that wait now.
    pub fn defer(&self, then: impl FnOnce(&S) + Send + 'static) -> Result<(), Error> {
        self.start(|tag| Request::Echo { tag }, Box::new(|session, _| then(&session.service)))
    }

    fn start(
        &self,
        request: impl FnOnce(u64) -> Request,
        then: Completion<S>,
    ) -> Result<(), Error> {
        let tag = next_number();
        lock(&self.completions).insert(tag, then);
        self.call(request(tag))
            .map(drop)
            .inspect_err(|_| drop(lock(&self.completions).remove(&tag)))
    }

    fn run_callback(self: &Arc<Self>, notice: Notice) {
        let Notice::Completed { tag, outcome } = notice else { return S::deliver(self, notice) };
        // The callback may call this library, so no lock is held while it runs.
        let completion = lock(&self.completions).remove(&tag);
        completion.into_iter().zip([outcome]).for_each(|(then, outcome)| then(self, outcome));
    }

    fn dispatch(self: &Arc<Self>, mode: Dispatch) -> Result<(), Error> {
        // Callbacks that arrive during SA_DISPATCH_ALL wait for the next call.
        let mut budget = u64::MAX;
        while budget > 0 && !self.is_finalized() {
            match (self.connection.try_notice()?, mode) {
                (None, Dispatch::All) => break,
                (None, _) => drop(wait_readable(self.connection.fd(), None)?),
                (Some((notice, left)), _) => {
                    self.run_callback(notice);
                    budget = match mode {
                        Dispatch::One => 0,
                        Dispatch::All => left.min(budget - 1),
                        Dispatch::Blocking => budget,
                    };
                }
            }
        }
        Ok(())
    }
}

/// The value of a reply that is a number.
pub fn number(outcome: Outcome) -> Result<u64, Error> {
    match outcome? {
        Reply::Number(number) | Reply::Opened(number) => Ok(number),
        _ => Err(Error::Library),
    }
}

pub fn initialize<S: Service>(
    handle: Out<'_, u64>,
    service: S,
    version: Option<&mut Version>,
) -> Result<(), Error> {
    let (out, version) = (required(handle)?, required(version)?);
    version.negotiate(S::VERSION)?;
    let connection = Connection::open().map_err(|error| match error {
        Error::Library => Error::TryAgain,
        Error::Version => Error::Library,
        other => other,
    })?;
    let (handle, completions, is_finalized) = (next_number(), Mutex::default(), false.into());
    S::sessions()
        .insert(handle, Session { handle, service, connection, completions, is_finalized });
    out.write(handle);
    Ok(())
}

pub fn selection_object<S: Service>(handle: u64, out: Out<'_, u64>) -> Result<(), Error> {
    required(out)?.write(Session::<S>::get(handle)?.connection.fd().as_raw_fd() as u64);
    Ok(())
}

pub fn dispatch<S: Service>(handle: u64, flags: u32) -> Result<(), Error> {
    let (mode, session) = (Dispatch::parse(flags)?, Session::<S>::get(handle)?);
    session.dispatch(mode).or_else(|error| error.when(!session.is_finalized()))
}

pub fn finalize<S: Service>(handle: u64) -> Result<(), Error> {
    let session = S::sessions().remove(handle)?;
    session.is_finalized.store(true, Ordering::SeqCst);
    // Disconnecting closes these handles too, but asynchronously: another node could still find
    // them open after this function has returned.
    for handle in S::forget(handle) {
        let _ = session.change(Command::Close { handle });
    }
    session.connection.shut_down();
    Ok(())
}

/// Exports the four functions that every service has. `$callbacks` converts into `$service`.
macro_rules! export_life_cycle {
    ($service:ty, $callbacks:ty: $initialize:ident, $select:ident, $dispatch:ident, $finalize:ident) => {
        #[unsafe(no_mangle)]
        extern "C" fn $initialize(
            handle: Out<'_, u64>,
            callbacks: Option<&$callbacks>,
            version: Option<&mut Version>,
        ) -> Status {
            let service = <$service>::from(callbacks.copied().unwrap_or_default());
            guard(|| $crate::session::initialize(handle, service, version))
        }

        #[unsafe(no_mangle)]
        extern "C" fn $select(handle: u64, descriptor: Out<'_, u64>) -> Status {
            guard(|| $crate::session::selection_object::<$service>(handle, descriptor))
        }

        #[unsafe(no_mangle)]
        extern "C" fn $dispatch(handle: u64, flags: u32) -> Status {
            guard(|| $crate::session::dispatch::<$service>(handle, flags))
        }

        #[unsafe(no_mangle)]
        extern "C" fn $finalize(handle: u64) -> Status {
            guard(|| $crate::session::finalize::<$service>(handle))
        }
    };
}
pub(crate) use export_life_cycle;
