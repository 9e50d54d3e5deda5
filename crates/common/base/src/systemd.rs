//! Notifications for systemd (sd_notify(3)).

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

const SOCKET_VARIABLE: &str = "NOTIFY_SOCKET";

/// Whether systemd waits for notifications from this process.
pub fn is_supervising() -> bool {
    std::env::var_os(SOCKET_VARIABLE).is_some()
}

/// Reports that the service has started.
pub fn notify_ready() {
    notify("READY=1");
}

/// Sends a state, such as `WATCHDOG=1`. Does nothing without systemd.
pub fn notify(state: &str) {
    let Ok(name) = std::env::var(SOCKET_VARIABLE) else { return };
    let address = name
        .strip_prefix('@')
        .map_or_else(|| SocketAddr::from_pathname(&name), SocketAddr::from_abstract_name);
    // If the notification is lost, systemd reports a timeout.
    let _ = address
        .and_then(|address| UnixDatagram::unbound()?.send_to_addr(state.as_bytes(), &address));
}
