//! Renders each view once for all callers who may see and do the same.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::broadcast::{self, error::TryRecvError};

use super::address::Address;
use super::load::{Loaded, Loader, RecentChanges};
use crate::auth::{Account, Caller, Role};
use crate::error::Result;
use crate::state::{AppState, LiveEvent};

const SLOTS_MAX: usize = 64;
/// How long a provisional view is cached: one that failed, or may change without a new snapshot or
/// event.
pub const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The state of the page's router.
#[derive(Clone)]
pub struct Views {
    pub state: AppState,
    shared: Arc<Shared>,
}

struct Shared {
    /// The cache of rendered views. The most recently used one is last.
    slots: Mutex<Vec<(Key, Arc<Slot>)>>,
    /// The number of events so far, and the channel that they are counted from.
    live_events: Mutex<(u64, broadcast::Receiver<LiveEvent>)>,
    recent: RecentChanges,
}

/// Callers with equal keys get the same HTML.
#[derive(PartialEq)]
struct Key {
    address: Address,
    port: u16,
    role: Role,
    /// Set if ACLs restrict the caller.
    account: Option<Account>,
    /// Set for the result of a plan, which only its author may see.
    author: Option<Caller>,
}

/// An entry of the cache. The lock is held while the view is rendered, so that other callers wait
/// for the same result.
type Slot = tokio::sync::Mutex<Option<Rendering>>;

#[derive(Clone)]
pub struct Rendering {
    /// The snapshot's serial and the number of events.
    version: (u64, u64),
    finished: Instant,
    pub took: Duration,
    pub result: Result<Arc<Loaded>>,
}

impl Rendering {
    pub fn is_provisional(&self) -> bool {
        self.result.as_ref().map_or(true, |loaded| loaded.is_provisional)
    }
}

impl Views {
    pub fn new(state: AppState) -> Views {
        let live_events = Mutex::new((0, state.live_events().subscribe()));
        let shared =
            Shared { slots: Mutex::default(), live_events, recent: RecentChanges::default() };
        Views { state, shared: Arc::new(shared) }
    }

    /// The current view. A rendering that is older than `max_age` is not reused, because it
    /// contains elapsed times.
    pub async fn get(
        &self,
        caller: &Caller,
        address: &Address,
        port: u16,
        max_age: Duration,
    ) -> Rendering {
        loop {
            let key = self.key(caller, address, port);
            let account = key.account.clone();
            let slot = self.slot(key);
            let mut stored = slot.lock().await;
            let version = (self.state.snapshot().serial, self.count_events());
            let is_current = |it: &&Rendering| {
                let limit = if it.is_provisional() { RETRY_INTERVAL.min(max_age) } else { max_age };
                it.version == version && it.finished.elapsed() < limit
            };
            let rendering = match stored.as_ref().filter(is_current) {
                Some(rendering) => rendering.clone(),
                None => {
                    let started = Instant::now();
                    let result = self.render(caller, address, port).await.map(Arc::new);
                    Rendering { version, finished: Instant::now(), took: started.elapsed(), result }
                }
            };
            // If ACLs were enabled or disabled during rendering, the caller now has another key.
            // The result must not be stored for other callers under the old one, so try again.
            if self.key(caller, address, port).account == account {
                return stored.insert(rendering).clone();
            }
        }
    }

    async fn render(&self, caller: &Caller, address: &Address, port: u16) -> Result<Loaded> {
        let visible = &self.state.visible(caller).await?;
        let recent = &self.shared.recent;
        Loader { state: &self.state, recent, caller, visible, port }.load(address).await
    }

    fn key(&self, caller: &Caller, address: &Address, port: u16) -> Key {
        let snapshot = self.state.snapshot();
        let cib = snapshot.readings.cib.as_deref();
        Key {
            address: address.clone(),
            port,
            role: caller.role,
            account: cib.and_then(|cib| caller.restricted(cib)).cloned(),
            author: matches!(address, Address::Result(_)).then(|| caller.clone()),
        }
    }

    fn slot(&self, key: Key) -> Arc<Slot> {
        let mut slots = self.shared.slots.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = match slots.iter().position(|(known, _)| *known == key) {
            Some(index) => slots.remove(index).1,
            None => Arc::default(),
        };
        if slots.len() == SLOTS_MAX {
            slots.remove(0);
        }
        slots.push((key, slot.clone()));
        slot
    }

    fn count_events(&self) -> u64 {
        let (count, live_events) =
            &mut *self.shared.live_events.lock().unwrap_or_else(PoisonError::into_inner);
        while let Ok(_) | Err(TryRecvError::Lagged(_)) = live_events.try_recv() {
            *count += 1;
        }
        *count
    }
}
