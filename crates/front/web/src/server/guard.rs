//! The checks that every request on the TLS port passes before its handler runs.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{Method, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use base::notice;
use futures_util::StreamExt;
use futures_util::stream::unfold;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::Body as _;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::time::timeout;

use super::connections::HEADERS_MAX;
use super::responses::authority;
use crate::auth::{Auth, AuthError, Caller, CallerKind, Credential, PUBLIC, Peer, Role};
use crate::error::{Error, ErrorKind};

const BODY_TIMEOUT: Duration = Duration::from_secs(60);
const DISCARD_MAX: usize = 32 << 20;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(10);
/// How often an idle event stream checks its session or token.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub async fn guard(State(auth): State<Auth>, request: Request, next: Next) -> Response {
    let (mut parts, mut body) = request.into_parts();
    let credential = Credential::of(&parts.headers);
    let caller = match &credential {
        Some(credential) => auth.caller(credential).await,
        None => Err(AuthError::NoCredential),
    };
    let is_change = is_change(&parts);
    let body_max = match caller.as_ref().map(|caller| caller.role) {
        // A whole configuration, with room for its encoding.
        Ok(Role::Administer) if is_change => 17 << 20,
        Ok(Role::Operate) if is_change => 1 << 20,
        _ => 8 << 10,
    };
    let accepted = match rejection(&parts, credential.as_ref(), &caller) {
        Some(response) => Err(Box::new(response)),
        None => read_body(&mut body, body_max).await.map_err(|error| error.into_response().into()),
    };
    let body = match accepted {
        Ok(bytes) => Body::from(bytes),
        Err(response) => {
            discard(body).await;
            return *response;
        }
    };
    parts.extensions.insert(auth.clone());
    let (Some(credential), Ok(caller)) = (credential, caller) else {
        return next.run(Request::from_parts(parts, body)).await;
    };
    auth.touch(&credential);
    parts.extensions.insert(caller.clone());
    let description = is_change.then(|| describe(&parts, &caller));
    let response = next.run(Request::from_parts(parts, body)).await;
    if let Some(description) = description {
        notice!("{description}: {}", response.status());
    }
    let content_type = response.headers().get(header::CONTENT_TYPE);
    if content_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream")) {
        let mut response = response.map(|body| while_authorized(body, auth, credential, caller));
        // nginx would hold the events back until its buffer is full.
        response.headers_mut().insert("x-accel-buffering", header::HeaderValue::from_static("no"));
        return response;
    }
    response
}

/// Whether the request's method may change something.
fn is_change(parts: &Parts) -> bool {
    !matches!(parts.method, Method::GET | Method::HEAD)
}

/// The response to a request that must not reach a handler.
fn rejection(
    parts: &Parts,
    credential: Option<&Credential>,
    caller: &Result<Caller, AuthError>,
) -> Option<Response> {
    // For HTTP/1, hyper enforces the limit on headers only approximately.
    let lengths = parts.headers.iter().map(|(name, value)| name.as_str().len() + value.len());
    if lengths.sum::<usize>() > HEADERS_MAX as usize {
        return Some(
            Error::new(ErrorKind::HeaderSize, "The headers exceed 32 KiB.").into_response(),
        );
    }
    if is_change(parts) && !is_same_origin(parts, credential) {
        return Some(AuthError::CrossSite.into_response());
    }
    match caller {
        _ if is_public(&parts.method, parts.uri.path()) => None,
        Err(error) => Some(unauthenticated(parts, error)),
        Ok(caller) if is_change(parts) => {
            caller.require(Role::Operate).err().map(IntoResponse::into_response)
        }
        Ok(_) => None,
    }
}

/// Receives the rest of a rejected request. Otherwise HTTP/2 resets the stream, and curl reports
/// that instead of the response.
async fn discard(body: Body) {
    if body.size_hint().lower() > DISCARD_MAX as u64 {
        return;
    }
    let mut body = Limited::new(body, DISCARD_MAX);
    let all = async { while let Some(Ok(_)) = body.frame().await {} };
    // After the timeout, the client still gets the response, followed by the reset.
    let _ = timeout(DISCARD_TIMEOUT, all).await;
}

fn is_public(method: &Method, path: &str) -> bool {
    let method = if method == Method::HEAD { &Method::GET } else { method };
    PUBLIC.iter().any(|(public, route)| {
        public == method && route.strip_suffix('*').map_or(path == *route, |r| path.starts_with(r))
    })
}

/// Protects against cross-site request forgery. A request with a bearer token passes, because
/// browsers never add one by themselves.
fn is_same_origin(parts: &Parts, credential: Option<&Credential>) -> bool {
    match (credential, parts.headers.get("sec-fetch-site"), parts.headers.get(header::ORIGIN)) {
        (Some(Credential::Bearer(_)), ..) => true,
        (_, Some(site), _) => site == "same-origin",
        (_, None, Some(origin)) => authority(&parts.uri, &parts.headers)
            .is_some_and(|own| *origin == format!("https://{own}")),
        // Without either header, the client is not a browser. It may log in, but not use a cookie.
        (credential, None, None) => credential.is_none(),
    }
}

/// Redirects browsers to the login form. API clients and event streams get the error instead.
fn unauthenticated(parts: &Parts, error: &AuthError) -> Response {
    let path = parts.uri.path();
    let is_for_programs = path.starts_with("/api/v1/")
        || path == "/live"
        || matches!(Credential::of(&parts.headers), Some(Credential::Bearer(_)));
    if is_for_programs {
        return error.clone().into_response();
    }
    let target = parts.uri.path_and_query().map_or("/", |target| target.as_str());
    if target == "/" || parts.method != Method::GET {
        return Redirect::to("/login").into_response();
    }
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_');
    let target = utf8_percent_encode(target, ENCODED);
    Redirect::to(&format!("/login?next={target}")).into_response()
}

async fn read_body(body: &mut Body, max: usize) -> Result<Bytes, Error> {
    let too_large =
        || Error::new(ErrorKind::Size, format!("The request exceeds {} KiB.", max >> 10));
    if body.size_hint().lower() > max as u64 {
        return Err(too_large());
    }
    match timeout(BODY_TIMEOUT, Limited::new(body, max).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_large()),
        Err(_) => Err(Error::new(ErrorKind::Timeout, "The request's body took more than 60 s.")),
        Ok(Err(_)) => {
            let detail = "The request's body is incomplete.";
            Err(Error::new(ErrorKind::Invalid, detail).with_help("Send it again."))
        }
    }
}

fn describe(parts: &Parts, caller: &Caller) -> String {
    let kind = match caller.kind {
        CallerKind::User => "user",
        CallerKind::Token => "token",
    };
    let peer = parts.extensions.get().map(|Peer(address)| format!(" from {address}"));
    let (method, path, peer) = (&parts.method, parts.uri.path(), peer.unwrap_or_default());
    format!("{method} {path:.200} by {kind} {}{peer}", caller.name)
}

/// Ends a stream when its session or token ends, or the caller's role or groups change.
fn while_authorized(body: Body, auth: Auth, credential: Credential, caller: Caller) -> Body {
    let state = (body.into_data_stream(), auth, credential, caller);
    Body::from_stream(unfold(state, |(mut chunks, auth, credential, caller)| async move {
        loop {
            let next = timeout(CHECK_INTERVAL, chunks.next()).await;
            auth.caller(&credential).await.ok().filter(|current| *current == caller)?;
            if let Ok(chunk) = next {
                return Some((chunk?, (chunks, auth, credential, caller)));
            }
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_routes_are_public() {
        for (method, path, expected) in [
            (Method::HEAD, "/login", true),
            (Method::GET, "/assets/quorate.css", true),
            (Method::POST, "/assets/quorate.css", false),
            (Method::GET, "/login/", false),
            (Method::GET, "/assets", false),
            (Method::GET, "/", false),
            (Method::OPTIONS, "/login", false),
        ] {
            assert_eq!(is_public(&method, path), expected, "{method} {path}");
        }
    }

    #[test]
    fn changes_by_cookie_need_the_same_origin() {
        let cookie = ("cookie", "a=b; __Host-quorate=s1");
        let own = ("origin", "https://n1:7630");
        let cases: [(&[(&str, &str)], bool); 11] = [
            (&[cookie, ("sec-fetch-site", "same-origin")], true),
            (&[cookie, own], true),
            (&[cookie, own, ("sec-fetch-site", "same-site")], false),
            (&[cookie, ("origin", "https://n1:8443")], false),
            (&[cookie, ("origin", "http://n1:7630")], false),
            (&[cookie, ("origin", "null")], false),
            (&[cookie], false),
            (&[("sec-fetch-site", "cross-site")], false),
            (&[], true),
            (&[cookie, ("authorization", "Bearer x")], true),
            (&[cookie, ("authorization", "Basic eDp5")], false),
        ];
        for (headers, expected) in cases {
            let request = Request::builder().header("host", "n1:7630");
            let request = headers.iter().fold(request, |r, (name, value)| r.header(*name, *value));
            let (parts, ()) = request.body(()).unwrap().into_parts();
            let credential = Credential::of(&parts.headers);
            assert_eq!(is_same_origin(&parts, credential.as_ref()), expected, "{headers:?}");
        }
    }
}
