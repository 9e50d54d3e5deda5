//! The configuration, plans and recorded changes.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use serde::Deserialize;
use serde_json::Value;
use utoipa::ToSchema;

use super::conventions::{Accepted, JSON, XML, has_type};
use super::description::BASE;
use super::paging::{List, Paging};
use super::query::{self, Query};
use crate::auth::{Caller, Role};
use crate::error::{Error, ErrorKind, Result};
use crate::model::{Change, Commit, Op, Plan};
use crate::plans;
use crate::services::changes::{self as recorded, Selection};
use crate::services::configuration::{Format, show};
use crate::state::AppState;

/// The maximum size of a request in bytes, not counting the configurations in it.
const REQUEST_MAX: usize = 1 << 20;
const CONFIGURATION_MAX: usize = 16 << 20;

/// The configuration, as `crm configure show` prints it.
///
/// With `Accept: application/xml`, the CIB without its status.
#[utoipa::path(get, path = "/configuration", params(
    ("objects" = Option<Vec<String>>, Query, description = "Only the objects with these ids")),
    responses((status = 200, description = "The configuration. Secrets are ******.",
        content((String = "text/plain"), (String = "application/xml")))))]
pub(super) async fn configuration(
    State(state): State<AppState>,
    caller: Caller,
    Extension(Accepted(accepted)): Extension<Accepted>,
    query: Query,
) -> Result<Response> {
    let objects = query.list("objects");
    Ok(match accepted {
        XML => {
            let xml = show(&state, &caller, objects, Format::Xml).await?;
            ([(header::CONTENT_TYPE, XML)], xml).into_response()
        }
        _ => show(&state, &caller, objects, Format::Text).await?.into_response(),
    })
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"do": [{"op": "stop", "resource": "web"}]})))]
struct PlanRequest {
    #[serde(rename = "do")]
    #[schema(value_type = Vec<Op>, min_items = 1, max_items = 100)]
    ops: Vec<Value>,
    /// Accepts an invalid value, or the loss of fencing. It needs the role `administer`.
    #[serde(default)]
    force: bool,
}

/// Works out what operations would do. Changes nothing.
#[utoipa::path(post, path = "/plans", request_body = PlanRequest,
    responses((status = 201, description = "The plan. It expires after ten minutes.", body = Plan)))]
pub(super) async fn make_plan(
    State(state): State<AppState>,
    caller: Caller,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response> {
    caller.require(Role::Operate)?;
    let request: PlanRequest = query::body(has_type(&headers, JSON), &body)?;
    let parse = |(index, op)| query::object::<Op>(op, &format!("/do/{index}"));
    let ops = request.ops.into_iter().enumerate().map(parse).collect::<Result<Vec<Op>>>()?;
    let configuration = |op: &Op| match op {
        Op::Configure { text, xml, .. } => text.iter().chain(xml).map(String::len).sum(),
        Op::Apply { text, .. } => text.len(),
        _ => 0,
    };
    let configuration: usize = ops.iter().map(configuration).sum();
    // JSON needs two bytes for a quote or a line break.
    if configuration > CONFIGURATION_MAX || body.len() > REQUEST_MAX + 2 * configuration {
        let detail = "The request is too large. The fields `text` and `xml` may total 16 MiB, and \
                      the rest 1 MiB.";
        return Err(Error::new(ErrorKind::Size, detail));
    }
    drop(body);
    let plan = plans::plan(&state, &caller, ops, request.force.into()).await?;
    let location = [(header::LOCATION, format!("{BASE}/plans/{}", plan.id))];
    Ok((StatusCode::CREATED, location, Json(plan)).into_response())
}

/// A plan that the caller made on this node.
#[utoipa::path(get, path = "/plans/{id}", params(("id" = String, Path)),
    responses((status = 200, description = "The plan", body = Plan)))]
pub(super) async fn plan(
    State(state): State<AppState>,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<Json<Plan>> {
    plans::get(&state, &caller, &id).map(Json)
}

/// Commits a plan.
///
/// Committing it again changes nothing, and returns the current result.
#[utoipa::path(post, path = "/plans/{id}/commit", params(("id" = String, Path),
    ("revert" = Option<bool>, Query,
        description = "Reverts the change if a service stops and the plan did not say so"),
    ("Prefer" = Option<String>, Header, example = "wait=30",
        description = "wait=SECONDS waits up to this time until no action is left to execute")),
    responses((status = 200, description = "Committed; no action is left", body = Commit),
        (status = 202, description = "Committed; actions are still pending", body = Commit)))]
pub(super) async fn commit(
    State(state): State<AppState>,
    caller: Caller,
    Path(id): Path<String>,
    query: Query,
    headers: HeaderMap,
    body: Bytes,
) -> Result<(StatusCode, Json<Commit>)> {
    if !matches!(body.trim_ascii(), b"" | b"{}") {
        return Err(Error::invalid("", "The body of a commit request must be empty."));
    }
    let trial = (query.one("revert")? == Some(true)).then(Default::default);
    let commit = plans::commit(&state, &caller, &id, preferred_wait(&headers), trial).await?;
    Ok((if commit.at_rest { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(commit)))
}

/// The time in `Prefer: wait=SECONDS`, or zero. RFC 7240 requires ignoring preferences that are
/// unknown or invalid.
fn preferred_wait(headers: &HeaderMap) -> Duration {
    let values = headers.get_all("prefer").into_iter().filter_map(|value| value.to_str().ok());
    let seconds = values.flat_map(|value| value.split([',', ';'])).find_map(|preference| {
        let (name, value) = preference.split_once('=')?;
        value.trim().parse().ok().filter(|_| name.trim().eq_ignore_ascii_case("wait"))
    });
    Duration::from_secs(seconds.unwrap_or(0))
}

/// The last 200 changes of the configuration, newest first.
#[utoipa::path(get, path = "/changes", params(Paging,
    ("by" = Option<Vec<String>>, Query, description = "Made by this user, or by token:NAME"),
    ("object" = Option<Vec<String>>, Query, description = "Changes of the object with this id")),
    responses((status = 200, description = "A page of changes", body = List<Change>)))]
pub(super) async fn changes(
    State(state): State<AppState>,
    caller: Caller,
    query: Query,
) -> Result<Response> {
    let paging = Paging::of(&query)?;
    let selection = Selection {
        by: query.list("by"),
        objects: query.list("object"),
        before: query.one("after")?,
        number: None,
        // The extra item shows whether a next page exists.
        limit: Some(paging.limit + 1),
    };
    let all = recorded::list(&state, &caller, selection).await?;
    Ok(paging.first(&query, all, |last| last.number.to_string()))
}

/// One change.
#[utoipa::path(get, path = "/changes/{number}", params(("number" = String, Path, example = "43")),
    responses((status = 200, description = "The change", body = Change)))]
pub(super) async fn change(
    State(state): State<AppState>,
    caller: Caller,
    Path(number): Path<String>,
) -> Result<Json<Change>> {
    let number = number.parse().map_err(|_| Error::unknown("change", &number, []))?;
    recorded::get(&state, &caller, number).await.map(Json)
}
