//! Why a local daemon is unavailable.

use std::io::ErrorKind;

use base::paths::{COROSYNC_CONF, COROSYNC_EXIT};
use corosync_client::CsError;
use pacemaker_client::client::ClientError;
use status::problems::evidence::ConnectError;

/// `None` if the error means that the daemon does not run, or is exiting.
pub(crate) fn of_manager(error: &ClientError) -> Option<ConnectError> {
    let ClientError::Io(error) = error else {
        return matches!(error, ClientError::Untrusted { .. })
            .then(|| ConnectError::Other(error.to_string()));
    };
    match error.kind() {
        ErrorKind::ConnectionRefused
        | ErrorKind::NotFound
        | ErrorKind::NotConnected
        | ErrorKind::ConnectionReset
        | ErrorKind::BrokenPipe
        | ErrorKind::UnexpectedEof => None,
        ErrorKind::StorageFull => Some(ConnectError::NoSpace),
        _ => Some(ConnectError::Other(base::text::strerror(error))),
    }
}

/// `None` if the engine does not run, or does not admit this user.
pub fn of_engine(error: CsError) -> Option<ConnectError> {
    match error {
        CsError::LIBRARY | CsError::NOT_EXIST | CsError::ACCESS => None,
        CsError::NO_SPACE => Some(ConnectError::NoSpace),
        _ => Some(ConnectError::Other(error.to_string())),
    }
}

/// Why the engine has exited, unless `corosync.conf` has changed since.
pub fn engine_exit() -> Option<String> {
    use std::os::unix::fs::MetadataExt as _;
    // A copy may keep the modification time of its source.
    let [exited, changed] = [&COROSYNC_EXIT, &COROSYNC_CONF]
        .map(|file| file.path().metadata().ok().map(|it| (it.ctime(), it.ctime_nsec())));
    let reason = std::fs::read_to_string(COROSYNC_EXIT.path()).ok()?;
    (exited >= changed && !reason.is_empty()).then_some(reason)
}
