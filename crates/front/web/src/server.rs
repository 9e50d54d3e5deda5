//! Runs the two ports: TLS for the page and the API, and plain HTTP for metrics and health checks.

mod connections;
mod guard;
mod responses;

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::middleware::{from_fn_with_state, map_response};
use base::{notice, paths, warning};
use tokio::signal::unix::{SignalKind, signal};
use tokio_rustls::TlsAcceptor;
use tower_http::catch_panic::CatchPanicLayer;
use tower_http::compression::CompressionLayer;

use crate::auth::protocol::{self, Keys, Request};
use crate::auth::{Auth, TokenKey};
use crate::tls::Certificates;
use connections::{Port, Slots};

/// How often certificates and keys are checked for changes.
const KEYS_INTERVAL: Duration = Duration::from_secs(5);
/// How long a commit that has begun may take at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct Listeners {
    pub tls: Vec<TcpListener>,
    pub metrics: Vec<TcpListener>,
}

/// The handlers of the two ports.
pub struct Routes {
    pub tls: Router,
    pub metrics: Router,
}

/// Serves until SIGTERM or SIGINT. `routes` is called inside the runtime.
///
/// # Errors
/// The server could not start.
pub fn run(
    listeners: Listeners,
    routes: impl FnOnce(&Auth) -> Result<Routes, String>,
) -> Result<(), String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(cannot_start)?;
    let result = runtime.block_on(serve(listeners, routes));
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    result
}

fn cannot_start(error: impl std::fmt::Display) -> String {
    format!("cannot start the server: {error}")
}

async fn serve(
    listeners: Listeners,
    routes: impl FnOnce(&Auth) -> Result<Routes, String>,
) -> Result<(), String> {
    let mut terminate = signal(SignalKind::terminate()).map_err(cannot_start)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(cannot_start)?;
    // Only the TLS port needs keys, so metrics work even if the cluster has no cluster key.
    let keys = if listeners.tls.is_empty() { None } else { Some(fetch_keys().await?) };
    let auth = Auth::default();
    let routes = routes(&auth)?;
    if let Some(keys) = keys {
        let certificates = Arc::new(Certificates::default());
        certificates.update(&keys)?;
        auth.set_key(TokenKey::new(&keys.token_key));
        let config = certificates.clone().server_config().map_err(cannot_start)?;
        let port = Port {
            plain: with_common_layers(Router::new().fallback(responses::use_tls)),
            tls: Some((TlsAcceptor::from(Arc::new(config)), protect(routes.tls, auth.clone()))),
            slots: Slots::new(1024, 256),
        };
        listen(listeners.tls, port, "https")?;
        tokio::spawn(follow_keys(keys, certificates, auth));
    }
    let metrics = with_common_layers(routes.metrics);
    listen(
        listeners.metrics,
        Port { plain: metrics, tls: None, slots: Slots::new(256, 64) },
        "http",
    )?;
    base::systemd::notify_ready();
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    notice!("Shutting down");
    Ok(())
}

/// Applies the checks of `guard` to all routes, including unknown ones. Requests must have the
/// extension `Peer`.
pub fn protect(routes: Router, auth: Auth) -> Router {
    // The guard limits bodies by role.
    let routes = routes.layer(DefaultBodyLimit::disable());
    let guarded = Router::new().fallback_service(routes);
    with_common_layers(guarded.layer(from_fn_with_state(auth, guard::guard)))
}

fn with_common_layers(routes: Router) -> Router {
    routes
        .layer(CatchPanicLayer::custom(responses::after_panic))
        .layer(map_response(responses::add_security_headers))
        .layer(CompressionLayer::new().quality(tower_http::CompressionLevel::Fastest))
}

fn listen(listeners: Vec<TcpListener>, port: Port, scheme: &str) -> Result<(), String> {
    let port = Arc::new(port);
    for listener in listeners {
        notice!("Listening on {scheme}://{}", listener.local_addr().map_err(cannot_start)?);
        listener.set_nonblocking(true).map_err(cannot_start)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(cannot_start)?;
        tokio::spawn(connections::accept(listener, port.clone()));
    }
    Ok(())
}

async fn fetch_keys() -> Result<Keys, String> {
    protocol::call(&Request::Keys).await.map_err(|error| {
        let socket = &paths::WEB_AUTH_SOCKET;
        format!(
            "cannot get the keys from quorate-web-auth at {socket}: {error}. Run `systemctl \
             restart quorate-web`, which starts that service"
        )
    })?
}

/// Polls the privileged service, and applies new certificates and a new key for API tokens.
async fn follow_keys(first: Keys, certificates: Arc<Certificates>, auth: Auth) {
    let mut previous = Ok(first);
    loop {
        tokio::time::sleep(KEYS_INTERVAL).await;
        let keys = fetch_keys().await;
        if keys == previous {
            continue;
        }
        let applied = keys.as_ref().map_err(String::clone).and_then(|keys| {
            auth.set_key(TokenKey::new(&keys.token_key));
            certificates.update(keys)
        });
        if let Err(why) = applied {
            warning!(
                "Cannot renew the certificate; keeping the current one and retrying every 5 s: \
                 {why}"
            );
        }
        previous = keys;
    }
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use axum::http::Request;
    use axum::routing::get;
    use tower::ServiceExt;

    use super::*;

    #[tokio::test]
    async fn routes_are_denied_by_default_and_a_panic_is_a_problem() {
        async fn fail() -> String {
            panic!("secret")
        }
        let routes = Router::new().route("/new", get(fail)).route("/login", get(fail));
        let router = protect(routes, Auth::default());
        for (path, status, header, value) in [
            ("/new?a=%22", 303, "location", "/login?next=/new%3Fa%3D%2522"),
            ("/api/v1/unknown", 401, "www-authenticate", "Bearer"),
            ("/login", 500, "content-type", "application/problem+json"),
        ] {
            let request = Request::get(path).body(Body::empty()).unwrap();
            let response = router.clone().oneshot(request).await.unwrap();
            assert_eq!(response.status(), status, "{path}");
            assert_eq!(response.headers()[header], value);
            assert!(response.headers().contains_key("content-security-policy"));
            let body = axum::body::to_bytes(response.into_body(), 4096).await.unwrap();
            let has_id = String::from_utf8_lossy(&body).contains(r#""request":"r-"#);
            assert_eq!(has_id, status >= 400, "{path}");
        }
    }
}
