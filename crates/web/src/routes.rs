//! Connects the parts: starts the threads that follow the cluster, and mounts the routers.

use crate::auth::Auth;
use crate::server::Routes;
use crate::state::AppState;
use crate::{api, metrics, page, watcher};

/// Runs inside the server's runtime. The server puts `tls` behind its guard; `metrics` needs no
/// login.
pub fn start(auth: &Auth) -> Result<Routes, String> {
    let state = watcher::start().map_err(|error| format!("cannot start a thread: {error}"))?;
    observe(auth, &state);
    let tls = api::router(&state).merge(page::router(state.clone()));
    let metrics = metrics::router(state.subscribe());
    Ok(Routes { tls, metrics })
}

/// Keeps the ACLs and tokens that `auth` applies current.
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
