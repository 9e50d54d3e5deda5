//! Keeps the latest incidents current, for the problem list and the metrics. The journals of all
//! nodes are read, because this node may have been the one that failed.

use std::io;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use admin::history::timeline;
use events::{ActionResult, Event, EventData, Filter};
use status::incident::{self, Incident};

const KEPT: usize = 50;
/// For so many seconds after a failure, its incident may not be among the latest yet.
const UNREAD_MAX: Duration = Duration::from_secs(60);
const PAUSE_MIN: Duration = Duration::from_millis(300);

#[derive(Clone)]
pub(super) struct Incidents {
    latest: Arc<Mutex<Arc<Vec<Incident>>>>,
    /// When an event last arrived that may begin an incident.
    failed: Arc<Mutex<Option<Instant>>>,
    wake: SyncSender<()>,
}

impl Incidents {
    pub fn start() -> io::Result<Incidents> {
        let (wake, woken) = sync_channel(1);
        let incidents = Incidents { latest: Arc::default(), failed: Arc::default(), wake };
        let latest = incidents.latest.clone();
        std::thread::Builder::new().name("incidents".into()).spawn(move || {
            loop {
                let began = Instant::now();
                let mut all =
                    incident::all(&timeline::read(&Filter::default()).unwrap_or_default().events);
                *latest.lock().unwrap_or_else(PoisonError::into_inner) =
                    Arc::new(all.split_off(all.len().saturating_sub(KEPT)));
                // A full journal takes long to read. This pause limits the load on the processor.
                std::thread::sleep(PAUSE_MIN.max(3 * began.elapsed()));
                if woken.recv().is_err() {
                    return;
                }
            }
        })?;
        Ok(incidents)
    }

    pub fn latest(&self) -> Arc<Vec<Incident>> {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the journals again, unless the event is routine.
    pub fn note(&self, event: &Event) {
        let matters = match &event.data {
            EventData::Action { result: ActionResult::Ok, .. } | EventData::Decision { .. } => {
                self.latest().iter().any(|it| !it.finished || it.has_open_downtime())
                    || self
                        .failed
                        .lock()
                        .is_ok_and(|at| at.is_some_and(|at| at.elapsed() < UNREAD_MAX))
            }
            EventData::Action { .. }
            | EventData::Node { .. }
            | EventData::Fencing { .. }
            | EventData::UncleanStart { .. } => {
                *self.failed.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
                true
            }
            _ => false,
        };
        if matters {
            // If the queue is full, a reading is due anyway.
            let _ = self.wake.try_send(());
        }
    }
}
