//! The threads that keep the snapshot current. HTTP clients read the snapshot, so their number does
//! not affect the load on the daemons.

mod incidents;
mod problem_events;
mod survival;

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use events::EventId;
use status::problems::FirstSeen;
use xml::Element;

use crate::model::Time;
use crate::snapshot::{Readings, Snapshot, Source};
use crate::state::{AppState, Backend, LiveEvent};
use admin::daemons::Daemons;
use incidents::Incidents;
use problem_events::ProblemEvents;
use survival::Simulator;

/// The shortest time between two snapshots.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// How often links are read and connections retried.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time between two snapshots, because rules and failure timeouts depend on the time.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How often the idle snapshot thread returns free memory to the kernel.
const TRIM_INTERVAL: Duration = Duration::from_secs(5);
/// After a daemon has blocked the snapshot thread for this long, the cluster is shown as down on
/// this node, with its last known state.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// What the threads share.
#[derive(Default)]
struct Shared {
    /// The last event of the journal.
    cursor: EventId,
    /// Since when the snapshot thread has been waiting for a daemon.
    waiting_since: Option<Instant>,
    /// The journal thread has published the snapshot as not live.
    has_stalled: bool,
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts following this node's cluster, which need not be running. Waits up to 10 s for the first
/// snapshot.
///
/// # Errors
/// A thread cannot be created.
pub fn start() -> io::Result<AppState> {
    let backend = Backend::local();
    let state = AppState::new(backend, Snapshot::new(no_readings(None, Time::now())));
    let first = state.snapshot().serial;
    let shared = Arc::new(Mutex::new(Shared::default()));
    let follower = state.backend().journal.follow(None).ok();
    lock(&shared).cursor = follower.as_ref().and_then(events::Follower::cursor).unwrap_or_default();
    let (own_state, own_shared) = (state.clone(), shared.clone());
    let (journal, incidents) = (thread::Builder::new().name("journal".into()), Incidents::start()?);
    let own_incidents = incidents.clone();
    journal.spawn(move || follow_journal(&own_state, &own_shared, &own_incidents, follower))?;
    let (own_state, simulator) = (state.clone(), Simulator::start()?);
    thread::Builder::new().name("snapshot".into()).spawn(move || {
        programs::wait::until_true(Duration::MAX, Duration::from_secs(5), || {
            drop(catch_unwind(AssertUnwindSafe(|| {
                watch(&own_state, &shared, &simulator, &incidents)
            })));
            base::error!(
                "The thread that reads the cluster's state panicked; restarting it in 5 s. This \
                 is a bug. Report it with the output of `journalctl -u quorate-web`"
            );
            lock(&shared).waiting_since = Some(Instant::now());
            false
        })
    })?;
    let has_snapshot = || state.snapshot().serial != first;
    programs::wait::until_true(STALL_TIMEOUT, Duration::from_millis(10), has_snapshot);
    Ok(state)
}

fn no_readings(cib: Option<Arc<Element>>, as_of: Time) -> Readings {
    let mut readings =
        Readings { node: base::paths::host_name(), cib, as_of, ..Readings::default() };
    readings.observed.node = Some(readings.node.clone());
    readings
}

/// The snapshot thread.
fn watch(state: &AppState, shared: &Mutex<Shared>, simulator: &Simulator, incidents: &Incidents) {
    let mut daemons = Daemons::default();
    let mut readings = state.snapshot().readings.clone();
    let (mut first_seen, mut problem_events) = (FirstSeen::default(), ProblemEvents::default());
    let (mut next_poll, mut trimmed) = (Instant::now(), Instant::now());
    let mut published: Option<Instant> = None;
    loop {
        let cursor = {
            let mut shared = lock(shared);
            shared.waiting_since = Some(Instant::now());
            shared.cursor
        };
        let is_poll_due = Instant::now() >= next_poll;
        if is_poll_due {
            next_poll = Instant::now() + POLL_INTERVAL;
        }
        let mut is_changed = daemons.read(&mut readings, is_poll_due);
        is_changed |= {
            let mut shared = lock(shared);
            shared.waiting_since = None;
            std::mem::take(&mut shared.has_stalled)
        };
        if readings.cib.is_none()
            && let Some((cib, written)) = admin::daemons::stored_cib(&state.backend().store)
        {
            (readings.cib, readings.as_of, is_changed) = (Some(cib), written, true);
        }
        let survival =
            simulator.result().filter(|_| readings.is_running() && state.snapshot().live);
        is_changed |= survival != readings.survival;
        let before = std::mem::replace(&mut readings.incidents, incidents.latest());
        if before != readings.incidents {
            readings.observed.lost = status::incident::lost_nodes(&readings.incidents);
            readings.observed.outages = status::incident::outages(&readings.incidents);
            is_changed = true;
        }
        let before = std::mem::replace(&mut readings.observed.ran_twice, incidents.ran_twice());
        is_changed |= before != readings.observed.ran_twice;
        if is_changed || published.is_none_or(|at| at.elapsed() >= RECHECK_INTERVAL) {
            let began = Instant::now();
            readings.observed.not_survived =
                survival.as_ref().map(|it| it.not_survived.clone()).unwrap_or_default();
            (readings.survival, readings.cursor) = (survival, cursor);
            if let Some(cib) = &readings.cib {
                readings.private_parameters = state.catalog().private_parameters(cib);
            }
            state.publish(Snapshot::stamped(readings.clone(), &mut first_seen));
            let snapshot = state.snapshot();
            problem_events.report(&snapshot);
            simulator.consider(&snapshot);
            drop(snapshot);
            published = Some(Instant::now());
            // Pause at least as long as the snapshot took, so that a busy, large cluster needs at
            // most half a processor.
            let took = began.elapsed();
            daemons.pause(PAUSE_MIN.saturating_sub(took).max(took));
        } else {
            if trimmed.elapsed() >= TRIM_INTERVAL {
                // A slow start becomes a problem event just by lasting, so check for that even
                // without a new snapshot.
                problem_events.report(&state.snapshot());
                qb::heap::trim();
                trimmed = Instant::now();
            }
            daemons.wait(next_poll.saturating_duration_since(Instant::now()));
        }
    }
}

/// The journal thread. It also notices when a frozen daemon blocks the snapshot thread.
fn follow_journal(
    state: &AppState,
    shared: &Mutex<Shared>,
    incidents: &Incidents,
    mut follower: Option<events::Follower>,
) {
    let mut read = || {
        let update = follower.as_mut().map(|follower| follower.wait(POLL_INTERVAL));
        let is_read = matches!(update, Some(Ok(_)));
        // Sending fails only while no client is subscribed.
        match update {
            Some(Ok(events::JournalUpdate::Events(all))) => {
                all.iter().for_each(|event| incidents.note(event));
                all.into_iter()
                    .for_each(|it| drop(state.live_events().send(LiveEvent::Event(it.into()))));
            }
            Some(Ok(events::JournalUpdate::Reset)) => {
                drop(state.live_events().send(LiveEvent::Reset))
            }
            Some(Err(_)) | None => {
                let cursor = follower.as_ref().and_then(events::Follower::cursor);
                follower = state.backend().journal.follow(cursor).ok().or(follower.take());
            }
        }
        let mut shared = lock(shared);
        shared.cursor =
            follower.as_ref().and_then(events::Follower::cursor).unwrap_or(shared.cursor);
        let is_stalled = shared.waiting_since.is_some_and(|since| since.elapsed() >= STALL_TIMEOUT);
        if is_stalled && state.snapshot().readings.is_running() {
            base::warning!(
                "A daemon has not responded for 10 s; showing the last known state. Run `quorate doctor`"
            );
            shared.has_stalled = true;
            let mut readings = state.snapshot().readings.clone();
            (readings.source, readings.engine) = (Source::LastKnown, None);
            (readings.observed.votes, readings.observed.links) = (None, Vec::new());
            state.publish(Snapshot::new(readings));
        }
        is_read
    };
    loop {
        programs::wait::until_true(Duration::MAX, POLL_INTERVAL, &mut read);
    }
}
