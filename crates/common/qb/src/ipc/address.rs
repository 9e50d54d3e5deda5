//! The socket addresses of services and connections.
//!
//! Abstract names are padded with NULs to the full address length; an unpadded name is a different
//! address. If `/etc/libqb/force-filesystem-sockets` exists, services use socket files instead.
//!
//! Source: `spec/libqb-ipc.md` §3, §6.1.

use base::paths;
use rustix::io::Errno;
use rustix::net::SocketAddrUnix;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The length of an abstract name: the 108 bytes of `sun_path`, less the leading NUL.
const NAME_MAX: usize = 107;

/// The padded abstract address for a name. Names are truncated to 106 bytes, as upstream does for
/// datagram sockets.
pub(crate) fn abstract_address(name: &[u8]) -> Result<SocketAddrUnix, Errno> {
    let mut padded = [0u8; NAME_MAX];
    let length = name.len().min(NAME_MAX - 1);
    padded[..length].copy_from_slice(&name[..length]);
    SocketAddrUnix::new_abstract_name(&padded)
}

/// The directory for socket files, if this host uses them instead of abstract names.
pub(crate) fn forced_socket_dir() -> Option<PathBuf> {
    // Test nodes that share one host would collide in the abstract namespace.
    let is_forced = paths::is_relocated() || paths::FORCE_SOCKET_FILES.path().exists();
    is_forced.then(|| paths::SOCKETS.path().to_owned())
}

pub(crate) fn service_address(
    service: &str,
    socket_dir: Option<&Path>,
) -> Result<SocketAddrUnix, Errno> {
    match socket_dir {
        Some(dir) => SocketAddrUnix::new(dir.join(service)),
        None => abstract_address(service.as_bytes()),
    }
}

/// The addresses of a connection's datagram sockets, derived from one base name.
pub(crate) struct DatagramNames {
    /// The server's end for requests and responses.
    pub(crate) request: SocketAddrUnix,
    /// The client's end for requests and responses.
    pub(crate) response: SocketAddrUnix,
    /// The client's end for events.
    pub(crate) event: SocketAddrUnix,
    /// The server's end for events.
    pub(crate) event_tx: SocketAddrUnix,
}

impl DatagramNames {
    pub(crate) fn new(base: &[u8]) -> Result<DatagramNames, Errno> {
        let name = |suffix: &str| abstract_address(&[base, suffix.as_bytes()].concat());
        Ok(DatagramNames {
            request: name("-request")?,
            response: name("-response")?,
            event: name("-event")?,
            event_tx: name("-event-tx")?,
        })
    }
}

pub(crate) fn path_of(bytes: &[u8]) -> &Path {
    Path::new(OsStr::from_bytes(bytes))
}
