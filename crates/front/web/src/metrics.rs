//! The port for monitoring: `/metrics` for Prometheus, and the health checks.
//!
//! A scrape reads one snapshot from memory. The series named `ha_cluster_…` are those of
//! `ha_cluster_exporter`, so that existing dashboards and rules keep working.

mod counters;
mod exposition;
mod node;
mod pacemaker;
mod storage;
#[cfg(test)]
mod tests;
mod token;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use tokio::sync::watch;

use crate::snapshot::Snapshot;
use counters::Counters;
use exposition::{Collector, Exposition};

/// The series that depend only on a snapshot.
struct Rendered {
    serial: u64,
    text: String,
    collectors: [Collector; 2],
}

struct Metrics {
    snapshots: watch::Receiver<Arc<Snapshot>>,
    /// Locked during rendering, so that concurrent scrapes share the work.
    rendered: tokio::sync::Mutex<Option<Rendered>>,
    counters: Mutex<Counters>,
    token: token::Sampler,
    storage: storage::Poller,
}

/// The routes of the port, without login. Call it inside the runtime.
pub fn router(snapshots: watch::Receiver<Arc<Snapshot>>) -> Router {
    routes(snapshots, token::Sampler::start(), storage::Poller::start())
}

fn routes(
    snapshots: watch::Receiver<Arc<Snapshot>>,
    token: token::Sampler,
    storage: storage::Poller,
) -> Router {
    let metrics = Arc::new(Metrics {
        snapshots: snapshots.clone(),
        rendered: tokio::sync::Mutex::default(),
        counters: Mutex::default(),
        token,
        storage,
    });
    tokio::spawn(count(metrics.clone()));
    let scrapes = Router::new().route("/metrics", get(scrape)).with_state(metrics);
    scrapes.merge(crate::health::router(snapshots))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Updates the counters from each new snapshot, so that they include events between scrapes.
async fn count(metrics: Arc<Metrics>) {
    let mut snapshots = metrics.snapshots.clone();
    loop {
        let snapshot = snapshots.borrow_and_update().clone();
        lock(&metrics.counters).observe(&snapshot, Instant::now());
        drop(snapshot);
        if snapshots.changed().await.is_err() {
            return;
        }
    }
}

async fn scrape(State(metrics): State<Arc<Metrics>>) -> Response {
    let mut cache = metrics.rendered.lock().await;
    let snapshot = metrics.snapshots.borrow().clone();
    let rendered = match cache.take().filter(|rendered| rendered.serial == snapshot.serial) {
        Some(rendered) => rendered,
        None => match tokio::task::spawn_blocking(move || render(&snapshot)).await {
            Ok(rendered) => rendered,
            Err(_) => return StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        },
    };
    let rendered = cache.insert(rendered);
    let mut out = Exposition::default();
    out.append(&rendered.text);
    let now = Instant::now();
    lock(&metrics.counters).write(&mut out, now);
    metrics.token.write(&mut out, now);
    let storage = metrics.storage.write(&mut out, now);
    let collectors = || rendered.collectors.iter().chain(&storage);
    let mut family =
        out.gauge("ha_cluster_scrape_success", "Whether a collector could read its data.");
    for collector in collectors() {
        family.flag(&[("collector", collector.name)], collector.succeeded);
    }
    let help = "How long a collector last took to read its data.";
    let mut family = out.gauge("ha_cluster_scrape_duration_seconds", help);
    for collector in collectors() {
        family.add(&[("collector", collector.name)], collector.took.as_secs_f64());
    }
    ([(header::CONTENT_TYPE, exposition::CONTENT_TYPE)], out.finish()).into_response()
}

fn render(snapshot: &Snapshot) -> Rendered {
    let mut out = Exposition::default();
    node::write_own(&mut out, snapshot);
    let mut collect = |name, write: &dyn Fn(&mut Exposition) -> Option<()>| {
        let begun = Instant::now();
        Collector { name, succeeded: write(&mut out).is_some(), took: begun.elapsed() }
    };
    let readings = &snapshot.readings;
    let collectors = [
        collect("pacemaker", &|out| snapshot.view().map(|view| pacemaker::write(out, view))),
        collect("corosync", &|out| {
            let engine = readings.engine.as_ref();
            engine.map(|engine| node::write_corosync(out, engine, &readings.observed))
        }),
    ];
    Rendered { serial: snapshot.serial, text: out.finish(), collectors }
}
