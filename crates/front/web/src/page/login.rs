//! The login page, the logout, and the login by token link for wall screens (unattended, read-only
//! displays).

use axum::Form;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{DOCTYPE, Markup, html};

use super::action::Fields;
use super::views::Views;
use super::widgets::sentence;
use super::{layout, respond, url};
use crate::auth::{Auth, AuthError, Peer};
use crate::state::AppState;

/// The names that the login page shows to anonymous visitors.
pub struct Place {
    pub cluster: Option<String>,
    pub node: String,
}

pub fn document(place: &Place, fields: &Fields, error: Option<&AuthError>) -> Markup {
    let cluster = place.cluster.as_deref().unwrap_or("Cluster");
    let user = fields.get("user");
    html! {
        (DOCTYPE)
        html lang="en" {
            (layout::head(&format!("Log in – {cluster}")))
            body {
                main {
                    div.login {
                        div { h1 { (cluster) } p.soft { "on " (place.node) } }
                        form method="post" action="/login" {
                            input type="hidden" name="next" value=(url::local(fields.get("next").unwrap_or("/")));
                            label { "User" input name="user" value=[user] required autocomplete="username" autocapitalize="off" autofocus[user.is_none()]; }
                            label { "Password" input name="password" type="password" required autocomplete="current-password" autofocus[user.is_some()]; }
                            @if let Some(error) = error {
                                p.error role="alert" { b { (error) } " " (sentence(&error.help())) }
                            }
                            button.first { "Log in" }
                        }
                        p.soft.small { "Use your account on this host. It must be in the group " code { "haclient" } "." }
                        form #token-login method="post" action="/login/token" hidden { input type="hidden" name="token"; }
                    }
                }
            }
        }
    }
}

fn place(state: &AppState) -> Place {
    let status = &state.snapshot().model.status;
    Place { cluster: status.cluster.clone(), node: status.seen_from.clone() }
}

fn rejected(state: &AppState, fields: &Fields, error: &AuthError) -> Response {
    respond::html(error.kind().status(), document(&place(state), fields, Some(error)))
}

pub async fn form(
    State(Views { state, .. }): State<Views>,
    Query(fields): Query<Fields>,
) -> Response {
    respond::html(StatusCode::OK, document(&place(&state), &fields, None))
}

pub async fn submit(
    State(Views { state, .. }): State<Views>,
    auth: Auth,
    peer: Peer,
    Form(fields): Form<Fields>,
) -> Response {
    let field = |name| fields.get(name).unwrap_or_default();
    match auth.login(peer, field("user"), field("password")).await {
        Ok(cookie) => (cookie, Redirect::to(url::local(field("next")))).into_response(),
        Err(error) => rejected(&state, &fields, &error),
    }
}

pub async fn token(
    State(Views { state, .. }): State<Views>,
    auth: Auth,
    Form(fields): Form<Fields>,
) -> Response {
    match auth.exchange_token(fields.get("token").unwrap_or_default()) {
        Ok(cookie) => (cookie, Redirect::to("/")).into_response(),
        Err(error) => rejected(&state, &fields, &error),
    }
}

pub async fn logout(auth: Auth, headers: HeaderMap) -> Response {
    (auth.logout(&headers).await, Redirect::to("/login")).into_response()
}
