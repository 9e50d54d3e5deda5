//! The daemon's socket, and the lock that allows one daemon per node.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::net::UnixListener;

use ais_client::transport::{GROUP, socket_path};
use base::log::Priority;
use pacemaker_client::account;
use rustix::fs::{XattrFlags, fremovexattr, fsetxattr};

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
            admit_group(&lock);
        }
        // If a stale socket remains, `bind` reports it.
        let _ = fs::remove_file(&path);
        let socket = UnixListener::bind(&path).map_err(failed)?;
        fs::set_permissions(&path, Permissions::from_mode(0o666)).map_err(failed)?;
        socket.set_nonblocking(true).map_err(failed)?;
        Ok(Listener { socket, _lock: lock })
    }
}

/// Lets the members of [`GROUP`] enter the folder, by a POSIX access control list.
fn admit_group(folder: &File) {
    const ATTRIBUTE: &str = "system.posix_acl_access";
    let Some(gid) = account::group_id(GROUP) else {
        // An earlier run may have admitted a group that is gone. Otherwise this fails.
        let _ = fremovexattr(folder, ATTRIBUTE);
        return;
    };
    // The format of `linux/posix_acl_xattr.h`: its version, and each entry's tag, permissions and
    // id. The tags stand for the owner, the owning group, a named group, the mask and all others.
    let entries: [(u16, u16, u32); 5] = [(1, 7, 0), (4, 5, 0), (8, 1, gid), (16, 5, 0), (32, 0, 0)];
    let mut list = 2u32.to_le_bytes().to_vec();
    for (tag, permissions, id) in entries {
        list.extend(
            [&tag.to_le_bytes()[..], &permissions.to_le_bytes(), &id.to_le_bytes()].concat(),
        );
    }
    if let Err(error) = fsetxattr(folder, ATTRIBUTE, &list, XattrFlags::empty()) {
        base::log!(
            Priority::Warning,
            sub: "AIS",
            "Members of the group {GROUP} cannot connect, because the socket's folder accepts no \
             access control list ({error}). Add them to haclient instead"
        );
    }
}
