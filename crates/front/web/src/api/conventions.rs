//! The rules of all routes: known parameters only, content negotiation, ETags and error format.
//! The parameters and formats of a route are taken from its OpenAPI description.

use std::collections::HashMap;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde_json::Value;

use super::description::{self, BASE};
use super::query::Query;
use crate::error::{self, Error, ErrorKind, Result};
use crate::state::AppState;

pub(super) const JSON: &str = "application/json";
pub(super) const XML: &str = "application/xml";
pub(super) const TEXT: &str = "text/plain";
pub(super) const STREAM: &str = "text/event-stream";
/// In order of preference.
const FORMATS: [&str; 4] = [JSON, TEXT, XML, STREAM];

/// The media type to respond with. [`apply`] passes it to handlers as a request extension.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Accepted(pub &'static str);

struct Route {
    parameters: Vec<String>,
    formats: Vec<&'static str>,
}

pub(super) struct Conventions {
    state: AppState,
    /// By lowercase method and path.
    routes: HashMap<(String, String), Route>,
}

impl Conventions {
    pub fn new(state: &AppState, description: &Value) -> Conventions {
        let route = |(path, method, operation): (&str, &str, &Value)| {
            let names = description::parameters(operation).filter_map(|it| it["name"].as_str());
            let is_offered = |format: &&str| {
                ["200", "201"]
                    .iter()
                    .any(|it| !operation["responses"][it]["content"][format].is_null())
            };
            let formats = FORMATS.into_iter().filter(is_offered).collect();
            let route = Route { parameters: names.map(str::to_owned).collect(), formats };
            ((method.to_owned(), format!("{BASE}{path}")), route)
        };
        let routes = description::operations(description).map(route).collect();
        Conventions { state: state.clone(), routes }
    }

    fn check(&self, request: &mut Request) -> Result<()> {
        let method = if request.method() == Method::HEAD { &Method::GET } else { request.method() };
        let path = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
        let Some(route) = self.routes.get(&(method.as_str().to_lowercase(), path.to_owned()))
        else {
            return Ok(());
        };
        let query = Query::parse(request.uri(), &route.parameters)?;
        if !route.formats.is_empty() {
            let format = negotiate(request.headers(), &route.formats).ok_or_else(|| {
                let detail =
                    format!("This route responds only with {}.", route.formats.join(" or "));
                Error::new(ErrorKind::NotAcceptable, detail)
            })?;
            request.extensions_mut().insert(Accepted(format));
        }
        request.extensions_mut().insert(query);
        Ok(())
    }
}

/// The middleware that applies the rules. While the cluster is down on this node or has no quorum,
/// it adds the header `Quorate-As-Of` with the time at which the state was read.
pub(super) async fn apply(
    State(conventions): State<Arc<Conventions>>,
    mut request: Request,
    next: Next,
) -> Response {
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let if_none_match = request.headers().get(header::IF_NONE_MATCH).cloned();
    let stale_since =
        Some(conventions.state.snapshot()).filter(|it| !it.live).map(|it| it.readings.as_of);
    let checked = conventions.check(&mut request);
    // axum removes the body of a response to HEAD, and the ETag is computed from it.
    if request.method() == Method::HEAD {
        *request.method_mut() = Method::GET;
    }
    let mut response = match checked {
        Ok(()) => as_problem(next.run(request).await),
        Err(error) => error.into_response(),
    };
    if is_read && response.status() == StatusCode::OK && !has_type(response.headers(), STREAM) {
        response = with_etag(response, if_none_match).await;
    }
    if let Some(time) = stale_since.and_then(|it| HeaderValue::try_from(it.to_string()).ok()) {
        response.headers_mut().insert("quorate-as-of", time);
    }
    response
}

pub(super) fn has_type(headers: &HeaderMap, wanted: &str) -> bool {
    let value = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    value
        .and_then(|it| it.split(';').next())
        .is_some_and(|it| it.trim().eq_ignore_ascii_case(wanted))
}

/// Replaces the plain-text errors of axum's router and extractors with RFC 9457 problem documents.
fn as_problem(response: Response) -> Response {
    let error = match response.status() {
        _ if has_type(response.headers(), error::CONTENT_TYPE) => return response,
        StatusCode::METHOD_NOT_ALLOWED => {
            Error::new(ErrorKind::Method, "This route does not support the method.")
        }
        status if status.is_client_error() => Error::new(
            ErrorKind::Invalid,
            "The path or the body is not valid UTF-8, or incomplete.",
        ),
        _ => return response,
    };
    let mut problem = error.into_response();
    if let Some(allowed) = response.headers().get(header::ALLOW) {
        problem.headers_mut().insert(header::ALLOW, allowed.clone());
    }
    problem
}

/// Adds an ETag. The response becomes 304 if the request's `If-None-Match` lists it.
async fn with_etag(response: Response, if_none_match: Option<HeaderValue>) -> Response {
    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = to_bytes(body, usize::MAX).await else {
        return Error::new(ErrorKind::Internal, "The response is incomplete.").into_response();
    };
    let digest = ring::digest::digest(&ring::digest::SHA256, &bytes);
    let tag = format!("\"{}\"", BASE64_URL_SAFE_NO_PAD.encode(&digest.as_ref()[..15]));
    // The tag is weak because the server may compress the body.
    if let Ok(value) = HeaderValue::try_from(format!("W/{tag}")) {
        parts.headers.insert(header::ETAG, value);
    }
    parts.headers.append(header::VARY, HeaderValue::from_static("accept"));
    let if_none_match =
        if_none_match.as_ref().and_then(|value| value.to_str().ok()).unwrap_or_default();
    if if_none_match
        .split(',')
        .map(str::trim)
        .any(|it| it == "*" || it.trim_start_matches("W/") == tag)
    {
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(header::CONTENT_TYPE);
        parts.headers.remove(header::CONTENT_LENGTH);
        return Response::from_parts(parts, Body::empty());
    }
    Response::from_parts(parts, bytes.into())
}

/// The offered format that `Accept` rates highest. Browsers prefer XML to anything else that the
/// API offers, so a request that accepts HTML gets the default.
fn negotiate(headers: &HeaderMap, offered: &[&'static str]) -> Option<&'static str> {
    let values = headers.get_all(header::ACCEPT).into_iter().filter_map(|it| it.to_str().ok());
    let ranges: Vec<(String, f32)> = (values.flat_map(|value| value.split(',')))
        .filter_map(|range| {
            let mut parts = range.split(';').map(str::trim);
            let name = parts.next().filter(|name| !name.is_empty())?.to_lowercase();
            Some((name, parts.find_map(|it| it.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0)))
        })
        .collect();
    let rating = |name: &str| ranges.iter().find(|(it, _)| it == name).map(|(_, rating)| *rating);
    if ranges.is_empty() || rating("text/html").and(rating("*/*")).is_some() {
        return offered.first().copied();
    }
    // Each item is a format, its q-value, and whether `Accept` names it exactly. `max_by` returns
    // the last of equal items, so the reversed order favours the first offered format.
    let rated = offered.iter().rev().filter_map(|format| {
        let family = format!("{}/*", format.split('/').next()?);
        let exact = rating(format);
        Some((*format, exact.or(rating(&family)).or(rating("*/*"))?, exact.is_some()))
    });
    let best = rated.filter(|it| it.1 > 0.0).max_by(|a, b| a.1.total_cmp(&b.1).then(a.2.cmp(&b.2)));
    best.map(|(format, ..)| format)
}
