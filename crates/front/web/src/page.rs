//! The web interface, called "the page": HTML that works without JavaScript, and a stream of
//! server-sent events that keeps it current.
//!
//! A view is one screen, such as the overview or a resource. `address` parses a request into the
//! view that it names, and `views` caches the rendered views. `load` fetches a view's data from
//! `crate::services` and passes it to a view module (`now`, `resource`, `node`, `timeline`,
//! `changes`, `find`). The view modules do no I/O. `live` sends the fragments of a view that
//! changed. `forms` handles edit, plan and commit, with the forms of `edit` and `build`.

mod action;
mod address;
mod assets;
mod board;
mod build;
mod changes;
mod edit;
mod failover;
mod find;
mod forms;
mod headline;
mod layout;
mod live;
mod load;
mod login;
mod logs;
mod node;
mod now;
mod pairs;
mod plan;
mod resource;
mod respond;
#[cfg(test)]
mod tests;
mod time;
mod timeline;
mod url;
mod views;
mod widgets;

use std::time::Duration;

use axum::Router;
use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use axum::routing::{get, post};

use crate::auth::Caller;
use crate::model::Time;
use crate::state::AppState;
use action::Fields;
use address::Address;
use respond::Port;
use views::Views;

/// Without JavaScript, the elapsed times of a page are at most this old.
const MAX_AGE: Duration = Duration::from_secs(1);

/// The routes of the page. They rely on `server::guard` to authenticate requests.
pub fn router(state: AppState) -> Router {
    let views =
        address::PATHS.into_iter().fold(Router::new(), |all, path| all.route(path, get(show)));
    views
        .route("/live", get(live::get))
        .route("/edit", get(forms::edit))
        .route("/logs", get(logs::get))
        .route("/plan", post(forms::plan))
        .route("/commit", post(forms::commit))
        .route("/login", get(login::form).post(login::submit))
        .route("/login/token", post(login::token))
        .route("/logout", post(login::logout))
        .route("/assets/{name}", get(assets::get))
        // An unknown path gets the page for an error.
        .fallback(get(show))
        .with_state(Views::new(state))
}

async fn show(
    State(views): State<Views>,
    caller: Caller,
    port: Port,
    uri: Uri,
    Query(fields): Query<Fields>,
) -> Response {
    let loaded = match Address::parse(uri.path(), &fields) {
        Ok(address) => views.get(&caller, &address, port.0, MAX_AGE).await.result,
        Err(error) => Err(error),
    };
    match loaded {
        Ok(loaded) => {
            let parameters =
                fields.0.iter().map(|(name, value)| (name.as_str(), Some(value.as_str())));
            let parameters: Vec<_> =
                [("view", Some(uri.path()))].into_iter().chain(parameters).collect();
            let stream = url::with("/live", &parameters);
            let document = loaded.view.document(&caller.name, port.0, &stream, Time::now().ms());
            respond::html(StatusCode::OK, document)
        }
        Err(error) => respond::failure(&views.state, &caller, port, &error).await,
    }
}
