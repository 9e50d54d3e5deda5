//! The daemon's socket, and the lock that allows one daemon per node.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::net::UnixListener;

use ais_client::transport::socket_path;
use pacemaker_client::account;

pub(crate) struct Listener {
    pub socket: UnixListener,
    /// The socket's folder, which stays locked while this file is open.
    _lock: File,
}

impl Listener {
    pub fn bind() -> Result<Listener, String> {
        let path = socket_path();
        let failed = |error: io::Error| {
            format!("Cannot listen on {}: {error}. The daemon must run as root", path.display())
        };
        let folder = path.parent().unwrap_or(&path);
        fs::create_dir_all(folder).map_err(failed)?;
        let lock = File::open(folder).map_err(failed)?;
        lock.try_lock().map_err(|_| "quorate-ais is already running on this node")?;
        // The folder restricts access, because the socket's mode can be set only after `bind`.
        fs::set_permissions(folder, Permissions::from_mode(0o750)).map_err(failed)?;
        if !base::paths::is_relocated() {
            chown(folder, None, Some(account::cluster_ids().gid)).map_err(failed)?;
        }
        // If a stale socket remains, `bind` reports it.
        let _ = fs::remove_file(&path);
        let socket = UnixListener::bind(&path).map_err(failed)?;
        fs::set_permissions(&path, Permissions::from_mode(0o666)).map_err(failed)?;
        socket.set_nonblocking(true).map_err(failed)?;
        Ok(Listener { socket, _lock: lock })
    }
}
