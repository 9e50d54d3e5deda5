//! Connects the parts: starts the thread that follows the cluster, and mounts the routers.

use std::time::Duration;

use axum::Router;

use crate::auth::{Auth, registry};
use crate::server::Routes;

/// Runs inside the server's runtime. The server puts `tls` behind its guard; `metrics` needs no
/// login.
pub fn start(auth: &Auth) -> Result<Routes, String> {
    let auth = auth.clone();
    std::thread::spawn(move || {
        loop {
            if let Ok(cib) = registry::read_cib() {
                auth.observe(&cib);
            }
            std::thread::sleep(Duration::from_secs(1));
        }
    });
    let tls = Router::new();
    let metrics = Router::new();
    Ok(Routes { tls, metrics })
}
