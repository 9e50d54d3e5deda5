//! The responses and headers that the server itself produces.

use std::any::Any;

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};

use crate::error::{Error, ErrorKind};

/// There is no `Strict-Transport-Security`: it would also apply to the metrics port and to other
/// services of the host.
const SECURITY_HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    // With `no-referrer`, browsers would send `Origin: null` with forms.
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
];

pub async fn add_security_headers(mut response: Response) -> Response {
    let headers = response.headers_mut();
    for (name, value) in SECURITY_HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// The panic's message is only logged, not sent to the client, because it may quote the
/// configuration.
pub fn after_panic(_: Box<dyn Any + Send>) -> Response {
    let help = "This is a bug. Report it with the output of `journalctl -u quorate-web`.";
    Error::new(ErrorKind::Internal, "The server failed while it handled the request.")
        .with_help(help)
        .into_response()
}

/// The host and port that the client addressed.
pub fn authority(uri: &Uri, headers: &HeaderMap) -> Option<Authority> {
    uri.authority().cloned().or_else(|| headers.get(header::HOST)?.as_bytes().try_into().ok())
}

/// Responds to plain HTTP on the TLS port. A program that sent a token or data is not redirected,
/// so that its author notices the unencrypted request.
pub async fn use_tls(method: Method, uri: Uri, headers: HeaderMap) -> Response {
    let host = authority(&uri, &headers).map_or("HOST:PORT".into(), |host| host.to_string());
    let target = uri.path_and_query().map_or("/", |target| target.as_str());
    let address = format!("https://{host}{target}");
    let text = format!("This port needs TLS. Use {address}\n");
    if headers.contains_key(header::AUTHORIZATION) {
        let advice =
            "The token was sent unencrypted. Run `quorate token remove NAME`, and add a new one.\n";
        (StatusCode::BAD_REQUEST, text + advice).into_response()
    } else if matches!(method, Method::GET | Method::HEAD) {
        (StatusCode::TEMPORARY_REDIRECT, [(header::LOCATION, address)], text).into_response()
    } else {
        (StatusCode::BAD_REQUEST, text).into_response()
    }
}
