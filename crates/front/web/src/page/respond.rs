//! Turns views and errors into responses.

use std::convert::Infallible;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use maud::Markup;

use super::address::FRAME_STREAM;
use super::find;
use super::layout::{Tab, View};
use super::widgets::Context;
use crate::auth::Caller;
use crate::error::Error;
use crate::model::Time;
use crate::state::AppState;

/// An extractor: the port that the browser addressed. Links to other nodes use the same one.
#[derive(Clone, Copy)]
pub struct Port(pub u16);

impl<S: Sync> FromRequestParts<S> for Port {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Port, Infallible> {
        let host = || Authority::try_from(parts.headers.get(header::HOST)?.as_bytes()).ok();
        let authority = parts.uri.authority().cloned().or_else(host);
        Ok(Port(authority.and_then(|it| it.port_u16()).unwrap_or(443)))
    }
}

pub fn html(status: StatusCode, document: Markup) -> Response {
    (status, Html(document.into_string())).into_response()
}

/// A view whose content the event stream does not replace.
pub fn fixed(status: StatusCode, view: &View, caller: &Caller, Port(port): Port) -> Response {
    html(status, view.document(&caller.name, port, FRAME_STREAM, Time::now().ms()))
}

/// The page for an error.
pub async fn failure(state: &AppState, caller: &Caller, port: Port, error: &Error) -> Response {
    let visible = match state.visible(caller).await {
        Ok(visible) => visible,
        Err(error) => return error.into_response(),
    };
    let context =
        Context { model: &visible.model, role: caller.role, now: Time::now(), is_denied: false };
    let view = View::new(context, Tab::Now, error.kind.title(), |_| find::failure(error));
    fixed(error.kind.status(), &view, caller, port)
}
