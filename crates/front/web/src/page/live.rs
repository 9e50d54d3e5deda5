//! The event stream of a page: the fragments that changed, and a heartbeat.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, State};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::future::select;
use futures_util::stream::{self, StreamExt};
use tokio::sync::{broadcast, watch};
use tokio::time::sleep;

use super::action::Fields;
use super::address::Address;
use super::load::Loaded;
use super::respond::Port;
use super::views::{RETRY_INTERVAL, Views};
use crate::auth::Caller;
use crate::error::{ErrorKind, Result};
use crate::model::Time;
use crate::snapshot::Snapshot;
use crate::state::LiveEvent;

/// The script reports a lost connection after 5 s without an event.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// An idle view is rendered this often, because after midnight its times must show their date.
const REFRESH_INTERVAL: Duration = Duration::from_secs(600);

/// The state of one browser's event stream.
struct ViewStream {
    views: Views,
    caller: Caller,
    address: Address,
    port: u16,
    snapshots: watch::Receiver<Arc<Snapshot>>,
    live_events: broadcast::Receiver<LiveEvent>,
    /// The view that was last sent to the browser.
    sent: Option<Arc<Loaded>>,
    /// `None` before the first update.
    pace: Option<Pace>,
}

#[derive(Clone, Copy)]
struct Pace {
    /// The shortest time until the next update.
    pause: Duration,
    /// The longest wait for a snapshot or event after that pause.
    limit: Duration,
}

fn heartbeat() -> Event {
    Event::default().event("heartbeat").data(Time::now().ms().to_string())
}

impl ViewStream {
    async fn next(&mut self) -> Vec<Event> {
        let is_first = self.pace.is_none();
        if let Some(Pace { pause, limit }) = self.pace {
            sleep(pause).await;
            let (snapshot, live_events) =
                (Box::pin(self.snapshots.changed()), Box::pin(self.live_events.recv()));
            let _ = tokio::time::timeout(limit, select(snapshot, live_events)).await;
        }
        self.snapshots.mark_unchanged();
        self.live_events = self.live_events.resubscribe();
        let rendering =
            self.views.get(&self.caller, &self.address, self.port, REFRESH_INTERVAL).await;
        // Pause for twice the rendering time, to limit the load. The overview has no pause. Views
        // of events pause for at least 1 s, because they query the other nodes.
        let pause = match self.address {
            Address::Now(_) => Duration::ZERO,
            Address::Timeline { .. } | Address::Events(_) => {
                Duration::from_secs(1).max(rendering.took * 2)
            }
            _ => rendering.took * 2,
        };
        let limit = if rendering.is_provisional() { RETRY_INTERVAL } else { REFRESH_INTERVAL };
        self.pace = Some(Pace { pause, limit });
        let mut events = match rendering.result {
            Ok(loaded) => self.changed_fragments(loaded),
            Err(error) if error.kind == ErrorKind::Busy => Vec::new(),
            // For example, the resource was deleted. The reloaded page explains it.
            Err(_) => vec![Event::default().event("reload").data("reload")],
        };
        events.extend(is_first.then(heartbeat));
        events
    }

    fn changed_fragments(&mut self, loaded: Arc<Loaded>) -> Vec<Event> {
        let sent = self.sent.replace(loaded.clone());
        let known = sent.as_ref().map_or(&[][..], |sent| &sent.view.fragments);
        let changed = loaded.view.fragments.iter().filter(|fragment| !known.contains(fragment));
        changed.map(|fragment| Event::default().event("fragment").data(&fragment.html)).collect()
    }
}

pub async fn get(
    State(views): State<Views>,
    caller: Caller,
    Port(port): Port,
    Query(fields): Query<Fields>,
) -> Result<Response> {
    let address = Address::parse(fields.require("view")?, &fields)?;
    let (snapshots, live_events) = (views.state.subscribe(), views.state.live_events().subscribe());
    let view_stream =
        ViewStream { views, caller, address, port, snapshots, live_events, sent: None, pace: None };
    let updates = stream::unfold(view_stream, |mut view_stream| async move {
        Some((stream::iter(view_stream.next().await), view_stream))
    });
    let heartbeats = stream::unfold((), |()| async {
        sleep(HEARTBEAT_INTERVAL).await;
        Some((heartbeat(), ()))
    });
    let events = stream::select(updates.flatten(), heartbeats);
    Ok(Sse::new(events.map(Ok::<_, Infallible>)).into_response())
}
