//! Connects the parts: starts the threads that follow the cluster, and mounts the routers.

use crate::auth::Auth;
use crate::server::Routes;
use crate::state::AppState;
use crate::{api, metrics, page, watcher};

/// Must be called inside the Tokio runtime. The server authenticates the requests for `tls`;
/// `metrics` needs no login.
pub fn start(auth: &Auth) -> Result<Routes, String> {
    let state = watcher::start().map_err(|error| {
        format!(
            "cannot start a thread: {error}. Check the free memory, and TasksMax of the unit \
             quorate-web"
        )
    })?;
    observe(auth, &state);
    let tls = api::router(&state).merge(page::router(state.clone()));
    let metrics = metrics::router(state.subscribe());
    Ok(Routes { tls, metrics })
}

/// Passes each new CIB to `auth`, so that it applies the current ACLs and token list.
fn observe(auth: &Auth, state: &AppState) {
    let (auth, mut snapshots) = (auth.clone(), state.subscribe());
    snapshots.mark_changed();
    tokio::spawn(async move {
        while snapshots.changed().await.is_ok() {
            let cib = snapshots.borrow_and_update().readings.cib.clone();
            cib.inspect(|cib| auth.observe(cib));
        }
    });
}
