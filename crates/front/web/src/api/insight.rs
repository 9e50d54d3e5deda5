//! The routes for `quorate explain`, `whatif` and `survive`. They return the commands' JSON output.

use axum::extract::{Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};

use super::conventions::JSON;
use super::query::Query;
use crate::auth::Caller;
use crate::error::{Error, ErrorKind, Result};
use crate::services::insight::{self, Events};
use crate::state::AppState;

fn respond(json: &serde_json::Value) -> Response {
    ([(CONTENT_TYPE, JSON)], base::json::pretty(json)).into_response()
}

/// Why a resource runs where it does, why a node is in its state, or why an action is needed.
#[utoipa::path(get, path = "/explain/{what}", params(
    ("what" = String, Path, description = "A resource, a node or an action's key", example = "web"),
    ("on" = Option<String>, Query, description = "Explain it for this node"),
    ("at" = Option<String>, Query,
        description = "The `input` of a decision that this node made, such as pe-input-12")),
    responses((status = 200, description = "As `quorate explain --json`", body = Object)))]
pub(super) async fn explain(
    State(state): State<AppState>,
    caller: Caller,
    Path(what): Path<String>,
    query: Query,
) -> Result<Response> {
    let (on, at) = (query.one("on")?, query.one("at")?);
    Ok(respond(&insight::explain(&state, &caller, &what, on, at).await?.json()))
}

/// How the cluster would react to events.
#[utoipa::path(get, path = "/whatif", params(
    ("node_fail" = Option<Vec<String>>, Query, description = "This node fails"),
    ("node_down" = Option<Vec<String>>, Query, description = "This node leaves cleanly"),
    ("standby" = Option<Vec<String>>, Query, description = "This node goes into standby"),
    ("online" = Option<Vec<String>>, Query, description = "This node joins, and its standby ends"),
    ("resource_fail" = Option<Vec<String>>, Query, description = "RESOURCE or RESOURCE@NODE fails"),
    ("quorum" = Option<bool>, Query, description = "The partition gains or loses quorum"),
    ("ticket_grant" = Option<Vec<String>>, Query, description = "This ticket is granted"),
    ("ticket_revoke" = Option<Vec<String>>, Query, description = "This ticket is revoked")),
    responses((status = 200, description = "As `quorate whatif --json`", body = Object)))]
pub(super) async fn whatif(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    let failure = |word: String| match word.split_once('@') {
        Some((resource, node)) => (resource.to_owned(), Some(node.to_owned())),
        None => (word, None),
    };
    let quorum = query.one::<String>("quorum")?.map(|word| {
        let invalid = || Error::invalid("quorum", "`quorum` must be true or false.");
        scheduler::text::parse_bool(&word).ok_or_else(invalid)
    });
    let events = Events {
        node_down: query.list("node_down"),
        node_fail: query.list("node_fail"),
        standby: query.list("standby"),
        online: query.list("online"),
        resource_fail: query.list("resource_fail").into_iter().map(failure).collect(),
        quorum: quorum.transpose()?,
        ticket_grant: query.list("ticket_grant"),
        ticket_revoke: query.list("ticket_revoke"),
        ..Events::default()
    };
    // An unknown node or resource comes from the query, not the path, so the status is 400, not
    // 404.
    let in_query =
        |error: Error| if error.kind == ErrorKind::Unknown { error.at("?") } else { error };
    Ok(respond(&insight::whatif(&state, &caller, events).await.map_err(in_query)?.json))
}

/// Which resources stay down after which node failures.
#[utoipa::path(get, path = "/survive", params(("failures" = Option<u8>, Query, minimum = 1,
    maximum = 2, description = "The number of nodes that fail at once")),
    responses((status = 200, description = "As `quorate survive --json`", body = Object)))]
pub(super) async fn survive(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    match query.one("failures")?.unwrap_or(1) {
        failures @ (1 | 2) => Ok(respond(&insight::survive(&state, &caller, failures).await?)),
        _ => Err(Error::invalid("failures", "`failures` must be 1 or 2.")),
    }
}
