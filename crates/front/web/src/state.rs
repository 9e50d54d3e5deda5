//! The state that all handlers share.

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use admin::secrets::Catalog;
use admin::source::CibLocation;
use events::{Event, Journal};
use tokio::sync::{Semaphore, broadcast, watch};

use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::snapshot::{Snapshot, Visible};

mod plans;
pub(crate) use self::plans::{Entry, PlanStore, Progress};

/// How long a request waits for a free worker in [`AppState::compute`].
const QUEUE_TIMEOUT: Duration = Duration::from_secs(30);
/// A stream that is this many events behind is closed.
const BACKLOG_MAX: usize = 1024;

/// Where the cluster keeps its data.
#[derive(Clone, Debug)]
pub struct Backend {
    pub cib: CibLocation,
    /// The folder of `cib.xml` and of the change journal.
    pub store: PathBuf,
    /// The journal of events.
    pub journal: Journal,
}

impl Backend {
    /// The cluster of this node.
    pub fn local() -> Backend {
        let store = cib::store::DIRECTORY.path().to_owned();
        Backend { cib: CibLocation::local(), store, journal: Journal::local() }
    }
}

/// An entry of the live event channel.
#[derive(Clone, Debug)]
pub enum LiveEvent {
    Event(Arc<Event>),
    /// Events were lost.
    Reset,
}

/// The state of the axum routers. Clones share it. `watcher::start` creates it for a real node.
#[derive(Clone)]
pub struct AppState(Arc<Shared>);

struct Shared {
    backend: Backend,
    snapshots: watch::Sender<Arc<Snapshot>>,
    live_events: broadcast::Sender<LiveEvent>,
    workers: Arc<Semaphore>,
    plans: PlanStore,
    catalog: Catalog,
}

/// Set when the client of a long computation has disconnected.
#[derive(Clone, Default)]
pub struct Cancelled(Arc<AtomicBool>);

impl Cancelled {
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

struct CancelOnDrop(Cancelled);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.0.store(true, Ordering::Relaxed);
    }
}

impl AppState {
    /// A state that changes only through [`publish`](Self::publish).
    pub fn new(backend: Backend, first: Snapshot) -> AppState {
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        AppState(Arc::new(Shared {
            backend,
            snapshots: watch::Sender::new(Arc::new(first)),
            live_events: broadcast::Sender::new(BACKLOG_MAX),
            workers: Arc::new(Semaphore::new(processors.clamp(2, 4))),
            plans: PlanStore::default(),
            catalog: Catalog::default(),
        }))
    }

    pub fn backend(&self) -> &Backend {
        &self.0.backend
    }

    /// The latest snapshot.
    pub fn snapshot(&self) -> Arc<Snapshot> {
        self.0.snapshots.borrow().clone()
    }

    /// A receiver that is notified of each new snapshot.
    pub fn subscribe(&self) -> watch::Receiver<Arc<Snapshot>> {
        self.0.snapshots.subscribe()
    }

    pub fn publish(&self, snapshot: Snapshot) {
        self.0.snapshots.send_replace(Arc::new(snapshot));
    }

    /// The latest snapshot, as the caller may see it.
    pub async fn visible(&self, caller: &Caller) -> Result<Visible> {
        let (snapshot, caller) = (self.snapshot(), caller.clone());
        match snapshot.visible_at_once(&caller) {
            Some(visible) => Ok(visible),
            None => blocking(move || Ok(snapshot.visible(&caller))).await,
        }
    }

    /// The new events of the whole cluster, before ACLs and masking: see `services::timeline`.
    pub fn live_events(&self) -> &broadcast::Sender<LiveEvent> {
        &self.0.live_events
    }

    pub(crate) fn plans(&self) -> &PlanStore {
        &self.0.plans
    }

    pub(crate) fn catalog(&self) -> &Catalog {
        &self.0.catalog
    }

    /// Runs expensive work outside the server's thread. At most four jobs run at once.
    pub async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce(&AppState, &Cancelled) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let turn = tokio::time::timeout(QUEUE_TIMEOUT, self.0.workers.clone().acquire_owned());
        let Ok(Ok(permit)) = turn.await else {
            return Err(Error::new(
                ErrorKind::Busy,
                "Other requests kept the server busy for 30 s, so this one was not run.",
            ));
        };
        let guard = CancelOnDrop(Cancelled::default());
        let (state, cancelled) = (self.clone(), guard.0.clone());
        blocking(move || {
            let _permit = permit;
            work(&state, &cancelled)
        })
        .await
    }
}

/// Runs work that waits for a file or a daemon.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let failed = |_| Error::new(ErrorKind::Internal, "The request's thread panicked.");
    tokio::task::spawn_blocking(work).await.map_err(failed)?
}
