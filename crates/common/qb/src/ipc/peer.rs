//! Reads the credentials of a stream socket's peer.
//!
//! This calls `getsockopt` directly. The process id is 0 if the peer is in a PID namespace that is
//! not visible to us, and `rustix`'s type cannot represent that.
#![allow(unsafe_code)]

use super::server::Credentials;
use rustix::fd::{AsFd, AsRawFd};
use rustix::io::Errno;

/// The peer's credentials at the time it connected.
pub(crate) fn credentials(stream: impl AsFd) -> Result<Credentials, Errno> {
    let mut peer = libc::ucred { pid: 0, uid: u32::MAX, gid: u32::MAX };
    let mut length = size_of::<libc::ucred>() as libc::socklen_t;
    // SAFETY: the kernel writes at most `length` bytes into the local, for which any bytes are
    // valid.
    let done = unsafe {
        libc::getsockopt(
            stream.as_fd().as_raw_fd(),
            libc::SOL_SOCKET,
            libc::SO_PEERCRED,
            (&raw mut peer).cast(),
            &mut length,
        )
    };
    if done != 0 {
        return Err(Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::INVAL));
    }
    Ok(Credentials { pid: peer.pid.max(0).unsigned_abs(), uid: peer.uid, gid: peer.gid })
}

/// The peer's supplementary groups at the time it connected. Empty if the kernel does not support
/// the query.
pub fn groups(stream: impl AsFd) -> Vec<u32> {
    let mut groups: Vec<libc::gid_t> = vec![0; 32];
    // If the buffer is too small, retry once with the size that the kernel reports.
    for _ in 0..2 {
        let mut length = libc::socklen_t::try_from(size_of_val(groups.as_slice())).unwrap_or(0);
        // SAFETY: the kernel writes at most `length` bytes into the vector's own, initialised
        // elements, for which any bytes are valid.
        let done = unsafe {
            libc::getsockopt(
                stream.as_fd().as_raw_fd(),
                libc::SOL_SOCKET,
                libc::SO_PEERGROUPS,
                groups.as_mut_ptr().cast(),
                &mut length,
            )
        };
        let count = length as usize / size_of::<libc::gid_t>();
        if done == 0 {
            groups.truncate(count);
            return groups;
        }
        if std::io::Error::last_os_error().raw_os_error() != Some(libc::ERANGE) {
            break;
        }
        groups.resize(count, 0);
    }
    Vec::new()
}
