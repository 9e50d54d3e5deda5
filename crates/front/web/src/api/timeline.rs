//! Events and incidents.

use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use events::{At, EventId, Filter, Kind};
use futures_util::{StreamExt, stream};
use utoipa::ToSchema;

use super::conventions::{Accepted, STREAM};
use super::paging::{List, Paging, page};
use super::query::Query;
use crate::auth::Caller;
use crate::error::{Error, Result};
use crate::model::{Incident, Time};
use crate::services::incidents as grouped;
use crate::services::timeline::{self, Item, Subscription};
use crate::state::AppState;

/// Keeps proxies from closing an idle stream.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// Something that happened. Each kind has more members.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it only describes events::Event")]
struct Event {
    /// Ids sort in causal order, also between nodes.
    id: String,
    at: Time,
    /// The node where it happened.
    node: String,
    /// Such as `node`, `action` or `fencing`. The manual lists all kinds with their members.
    kind: String,
    /// The id of the event that caused it.
    because: Option<String>,
    text: String,
}

/// The events of all nodes, oldest first.
///
/// With `Accept: text/event-stream`, new events as they happen. `after` or the header
/// `Last-Event-ID` continues after an event, or after the `cursor` of the status.
#[utoipa::path(get, path = "/events", params(Paging,
    ("since" = Option<String>, Query, format = DateTime, description = "At or after this time"),
    ("until" = Option<String>, Query, format = DateTime, description = "At or before this time"),
    ("node" = Option<Vec<String>>, Query, description = "About this node"),
    ("resource" = Option<Vec<String>>, Query, description = "About this resource"),
    ("kind" = Option<Vec<String>>, Query, description = "Such as action or fencing")),
    responses((status = 200, description = "A page of events, or a stream",
        content((List<Event> = "application/json"), (String = "text/event-stream")))))]
pub(super) async fn events(
    State(state): State<AppState>,
    caller: Caller,
    Extension(Accepted(format)): Extension<Accepted>,
    headers: HeaderMap,
    query: Query,
) -> Result<Response> {
    let paging = Paging::of(&query)?;
    let id = |at: &str, text: &[u8]| {
        let parsed = str::from_utf8(text).ok().and_then(|text| text.parse::<EventId>().ok());
        parsed.ok_or_else(|| {
            Error::invalid(at, format!("The value of `{at}` is not a valid event id."))
        })
    };
    let after = match headers.get("last-event-id").filter(|it| format == STREAM && !it.is_empty()) {
        Some(last) => Some(id("Last-Event-ID", last.as_bytes())?),
        None => paging.after.as_ref().map(|after| id("after", after.as_bytes())).transpose()?,
    };
    let time = |name: &str| query.one::<Time>(name).map(|time| time.map(|it| At(it.ms())));
    let filter = Filter {
        after,
        since: time("since")?,
        until: time("until")?,
        nodes: query.list("node"),
        resources: query.list("resource"),
        kinds: query.words("kind", Kind::ALL, Kind::name)?,
    };
    if format == STREAM {
        return Ok(live(timeline::subscribe(&state, &caller, filter).await?));
    }
    let found = timeline::list(&state, &caller, filter).await?;
    let mut response = paging.first(&query, found.events, |last| last.id.to_string());
    let skipped: Vec<String> = found.unreachable.into_iter().map(|it| it.node).collect();
    if let (false, Ok(names)) = (skipped.is_empty(), HeaderValue::try_from(skipped.join(", "))) {
        response.headers_mut().insert("quorate-unreachable", names);
    }
    Ok(response)
}

fn live(subscription: Subscription) -> Response {
    let items = stream::unfold(subscription, |mut subscription| async move {
        let message = match subscription.next().await? {
            Item::Event(event) => {
                let message = sse::Event::default().id(event.id.to_string());
                message.event(event.kind().name()).json_data(&event)
            }
            Item::Reset => Ok(sse::Event::default().event("reset").data("{}")),
        };
        Some((message, subscription))
    });
    // The first bytes confirm the subscription.
    let all = stream::iter([Ok(sse::Event::default().comment("subscribed"))]).chain(items);
    Sse::new(all).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)).into_response()
}

/// The failures that belong together, with their downtimes, newest first.
#[utoipa::path(get, path = "/incidents", params(Paging,
    ("since" = Option<String>, Query, format = DateTime, description = "Ended at or after this time")),
    responses((status = 200, description = "A page of incidents", body = List<Incident>)))]
pub(super) async fn incidents(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    page(&query, grouped::list(&state, &caller, query.one("since")?).await?, |it| it.id.clone())
}

/// One incident.
#[utoipa::path(get, path = "/incidents/{id}", params(("id" = String, Path)),
    responses((status = 200, description = "The incident", body = Incident)))]
pub(super) async fn incident(
    State(state): State<AppState>,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<Json<Incident>> {
    grouped::get(&state, &caller, &id).await.map(Json)
}
