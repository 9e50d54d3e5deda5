//! Keeps the latest incidents current, for the problem list and the metrics. The journals of all
//! nodes are read, because this node may have been the one that failed.

use std::io;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use admin::history::timeline;
use events::{ActionResult, Event, EventData, Filter};
use status::incident::{self, Incident, RanTwice};

/// Older incidents are kept, too, while one of their services is down.
const KEPT: usize = 50;
/// For so many seconds after a failure, its incident may not be among the latest yet.
const UNREAD_MAX: Duration = Duration::from_secs(60);
const PAUSE_MIN: Duration = Duration::from_millis(300);
/// An incident may end without a further event in this node's journal. So an open one is read again
/// at this interval, for [`UNREAD_MAX`] after the last event.
const REREAD: Duration = Duration::from_secs(2);

fn is_open(incident: &Incident) -> bool {
    !incident.finished || incident.has_open_downtime()
}

#[derive(Clone)]
pub(super) struct Incidents {
    latest: Arc<Mutex<Arc<Vec<Incident>>>>,
    twice: Arc<Mutex<Vec<RanTwice>>>,
    /// When an event last arrived that may begin an incident.
    failed: Arc<Mutex<Option<Instant>>>,
    wake: SyncSender<()>,
}

impl Incidents {
    pub fn start() -> io::Result<Incidents> {
        qb::heap::limit_reserve();
        let (wake, woken) = sync_channel(1);
        let incidents = Incidents {
            latest: Arc::default(),
            twice: Arc::default(),
            failed: Arc::default(),
            wake,
        };
        let (latest, twice) = (incidents.latest.clone(), incidents.twice.clone());
        std::thread::Builder::new().name("incidents".into()).spawn(move || {
            let mut last_event = Instant::now();
            loop {
                let began = Instant::now();
                let events = timeline::read(&Filter::default()).unwrap_or_default().events;
                let mut all = incident::all(&events);
                *twice.lock().unwrap_or_else(PoisonError::into_inner) =
                    incident::ran_twice(&events);
                drop(events);
                let rereads = all.last().is_some_and(is_open) && last_event.elapsed() < UNREAD_MAX;
                let recent = all.split_off(all.len().saturating_sub(KEPT));
                all.retain(Incident::has_open_downtime);
                all.extend(recent);
                *latest.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(all);
                // Reading a full journal takes about 20 MB.
                qb::heap::trim();
                // A full journal takes long to read. To limit the load on the processor, collect
                // the events of a pause.
                let earliest = Instant::now() + PAUSE_MIN.max(3 * began.elapsed());
                let mut due = rereads.then(|| earliest + REREAD);
                loop {
                    let left = due
                        .map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
                    match woken.recv_timeout(left) {
                        Ok(()) => (last_event, due) = (Instant::now(), Some(earliest)),
                        Err(RecvTimeoutError::Timeout) => break,
                        Err(RecvTimeoutError::Disconnected) => return,
                    }
                }
            }
        })?;
        Ok(incidents)
    }

    pub fn latest(&self) -> Arc<Vec<Incident>> {
        self.latest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn ran_twice(&self) -> Vec<RanTwice> {
        self.twice.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the journals again, unless the event is routine.
    pub fn note(&self, event: &Event) {
        let matters = match &event.data {
            // A rule, a ticket or a node's health stops a service without any failure.
            EventData::Decision { ran, .. } if ran.iter().any(|it| it.cause.is_some()) => {
                *self.failed.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
                true
            }
            EventData::Action { result: ActionResult::Ok, .. }
            | EventData::Decision { .. }
            | EventData::Settled { .. } => {
                self.latest().iter().any(is_open)
                    || self
                        .failed
                        .lock()
                        .is_ok_and(|at| at.is_some_and(|at| at.elapsed() < UNREAD_MAX))
            }
            EventData::Action { .. }
            | EventData::Node { .. }
            | EventData::RanTwice { .. }
            | EventData::Cleanup { .. }
            | EventData::Quorum { .. }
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
