//! The routes below `/api`. `docs/api.md` has their rules; `docs/api-reference.md` is generated.

mod changes;
mod cluster;
mod conventions;
mod description;
mod insight;
mod paging;
mod query;
mod reference;
#[cfg(test)]
mod tests;
mod timeline;
mod tokens;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::http::header;
use axum::response::Redirect;
use axum::routing::get;
use axum::{Router, middleware};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::error::{Error, ErrorKind};
use crate::state::AppState;
use conventions::Conventions;
use description::BASE;

/// The server authenticates requests before they reach this router.
pub fn router(state: &AppState) -> Router {
    let (routes, paths) = OpenApiRouter::new()
        .routes(routes!(cluster::status))
        .routes(routes!(cluster::problems))
        .routes(routes!(cluster::nodes))
        .routes(routes!(cluster::node))
        .routes(routes!(cluster::resources))
        .routes(routes!(cluster::resource))
        .routes(routes!(cluster::operations))
        .routes(routes!(insight::explain))
        .routes(routes!(insight::whatif))
        .routes(routes!(insight::survive))
        .routes(routes!(changes::configuration))
        .routes(routes!(changes::make_plan))
        .routes(routes!(changes::plan))
        .routes(routes!(changes::commit))
        .routes(routes!(changes::changes))
        .routes(routes!(changes::change))
        .routes(routes!(timeline::events))
        .routes(routes!(timeline::incidents))
        .routes(routes!(timeline::incident))
        .routes(routes!(cluster::agent))
        .routes(routes!(tokens::me))
        .routes(routes!(tokens::tokens, tokens::add_token))
        .routes(routes!(tokens::remove_token))
        .split_for_parts();
    let description = description::complete(&paths);
    let conventions = Arc::new(Conventions::new(state, &description));
    let (json, page) = (description.to_string(), reference::routes(&description));
    let json = ([(header::CONTENT_TYPE, "application/json")], axum::body::Bytes::from(json));
    let v1 = routes
        .route("/openapi.json", get(async move || json))
        .fallback(async || {
            Error::new(ErrorKind::Unknown, "There is no such route.").with_help("See /api/.")
        })
        .layer(middleware::from_fn_with_state(conventions, conventions::apply))
        // The server has limited the body already, by the caller's role.
        .layer(DefaultBodyLimit::disable());
    Router::new()
        .nest(BASE, v1)
        .route("/api", get(async || Redirect::permanent("/api/")))
        .route("/api/", get(async move || page))
        .route("/api/errors", get(async || reference::errors()))
        .with_state(state.clone())
}
