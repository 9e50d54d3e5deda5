//! Buffers that a CPG client shares with the engine instead of copying messages through the IPC
//! ring buffer. They are files in memory. The engine reads them without mapping them, so a client
//! cannot crash it by truncating one.
//!
//! Source: `spec/corosync-services.md` §5.7.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::Path;

use crate::engine::ConnId;
use crate::wire::{CsError, Fields};

/// The size of the buffer's own header, which precedes the message.
const HEADER: u64 = 16;
/// The offset of the buffer's id in that header.
const ID_OFFSET: u64 = 8;
/// libcpg sends at most 1 MiB per message. The buffer itself may be larger.
const MESSAGE_MAX: u64 = 1 << 20;
/// Maximum number of buffers per client. Each buffer uses a descriptor.
const PER_CLIENT_MAX: usize = 512;

/// The zero-copy request ids.
pub(super) const ALLOC: i32 = 9;
pub(super) const FREE: i32 = 10;
pub(super) const EXECUTE: i32 = 11;

#[derive(Debug)]
struct Buffer {
    file: File,
    size: u64,
}

/// All buffers, by connection and buffer id.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    buffers: BTreeMap<(ConnId, u64), Buffer>,
    /// The buffer id that was assigned last.
    last_id: u64,
}

impl Buffers {
    /// Handles ZC_ALLOC from a client that runs as `uid`: opens its file and writes a new id into
    /// it.
    pub(super) fn alloc(&mut self, conn: ConnId, uid: u32, message: &Fields<'_>) -> CsError {
        let (Some(size), Some(path)) = (message.u64(16), message.c_string(24, 128)) else {
            return CsError::InvalidParam;
        };
        let count = self.buffers.range((conn, 0)..=(conn, u64::MAX)).count();
        let path = Path::new(std::ffi::OsStr::from_bytes(path));
        // Accept only libcpg's file names, so that a client cannot make us unlink other files.
        let is_ours =
            path.file_name().is_some_and(|name| name.as_bytes().starts_with(b"corosync_zerocopy-"));
        if size <= HEADER || count >= PER_CLIENT_MAX || !is_ours {
            return CsError::InvalidParam;
        }
        let Some(file) = open_as(path, uid) else { return CsError::InvalidParam };
        // Both sides have the file open, so the name is no longer needed.
        let _ = fs::remove_file(path);
        self.last_id += 1;
        let prepared = file
            .set_len(size)
            .and_then(|()| file.write_all_at(&self.last_id.to_ne_bytes(), ID_OFFSET));
        if prepared.is_err() {
            return CsError::InvalidParam;
        }
        self.buffers.insert((conn, self.last_id), Buffer { file, size });
        CsError::Ok
    }

    /// Handles ZC_FREE.
    pub(super) fn free(&mut self, conn: ConnId, message: &Fields<'_>) -> CsError {
        match message.u64(24).and_then(|name| self.buffers.remove(&(conn, name))) {
            Some(_) => CsError::Ok,
            None => CsError::InvalidParam,
        }
    }

    /// The MCAST request in the buffer that a ZC_EXECUTE names.
    pub(super) fn read(&self, conn: ConnId, message: &Fields<'_>) -> Option<Vec<u8>> {
        let buffer = self.buffers.get(&(conn, message.u64(16)?))?;
        // An MCAST request has 40 bytes before its payload, with the payload's length at 32.
        let mut head = [0; 40];
        buffer.file.read_exact_at(&mut head, HEADER).ok()?;
        let len = u64::from(Fields::new(&head).u32(32)?);
        if len > MESSAGE_MAX || 40 + len > buffer.size.checked_sub(HEADER)? {
            return None;
        }
        let mut request = vec![0; usize::try_from(40 + len).ok()?];
        buffer.file.read_exact_at(&mut request, HEADER).ok()?;
        Some(request)
    }

    pub(super) fn disconnect(&mut self, conn: ConnId) {
        self.buffers.retain(|(owner, _), _| *owner != conn);
    }
}

/// Opens a client's file. The engine runs as root, so a symlink or hard link could trick it into
/// truncating and overwriting another user's file.
fn open_as(path: &Path, uid: u32) -> Option<File> {
    // Do not block on a FIFO or acquire a controlling terminal.
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY;
    // A client that connected as root may have dropped privileges since, so allow any owner.
    let is_own = |file: &fs::Metadata| uid == 0 || file.uid() == uid;
    let is_plain = |file: fs::Metadata| file.is_file() && file.nlink() == 1 && is_own(&file);
    // Check before opening, because opening a device has side effects. Check the opened file again
    // to close the race.
    fs::symlink_metadata(path).ok().filter(|file| is_plain(file.clone()))?;
    let file = OpenOptions::new().read(true).write(true).custom_flags(flags).open(path).ok()?;
    file.metadata().is_ok_and(is_plain).then_some(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Message;

    const CONN: ConnId = ConnId(1);

    fn alloc_request(path: &Path) -> Vec<u8> {
        let mut request = Message::request(ALLOC, 152);
        request.put_u64(16, 4096);
        request.put(24, path.as_os_str().as_bytes());
        request.into_bytes()
    }

    struct Dir(std::path::PathBuf);

    impl Dir {
        fn new(name: &str) -> Dir {
            let dir = tempfile::TempDir::with_prefix(format!("zc-{name}-")).unwrap().keep();
            Dir(dir)
        }

        fn path(&self, name: &str) -> std::path::PathBuf {
            self.0.join(name)
        }
    }

    impl Drop for Dir {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    #[test]
    fn a_clients_own_file_becomes_a_buffer() {
        let dir = Dir::new("own");
        let path = dir.path("corosync_zerocopy-abc");
        fs::write(&path, [0; 4096]).unwrap();
        let uid = fs::metadata(&path).unwrap().uid();
        let (mut buffers, request) = (Buffers::default(), alloc_request(&path));
        let file = File::open(&path).unwrap();
        assert_eq!(buffers.alloc(CONN, uid, &Fields::new(&request)), CsError::Ok);
        assert!(!path.exists(), "the file is unlinked");
        let mut name = [0; 8];
        file.read_exact_at(&mut name, ID_OFFSET).unwrap();
        let mut free = Message::request(FREE, 32);
        free.put_u64(24, u64::from_ne_bytes(name));
        assert_eq!(buffers.free(CONN, &Fields::new(&free.into_bytes())), CsError::Ok);
    }

    #[test]
    fn links_and_files_of_other_users_are_rejected() {
        let dir = Dir::new("others");
        let secret = dir.path("secret");
        fs::write(&secret, b"what only root may change").unwrap();
        let uid = fs::metadata(&secret).unwrap().uid();
        let link = dir.path("corosync_zerocopy-link");
        std::os::unix::fs::symlink(&secret, &link).unwrap();
        let hard = dir.path("corosync_zerocopy-hard");
        fs::hard_link(&secret, &hard).unwrap();
        let plain = dir.path("corosync_zerocopy-plain");
        fs::write(&plain, b"not the client's").unwrap();
        let mut buffers = Buffers::default();
        for (path, uid) in [(&link, uid), (&hard, uid), (&plain, uid + 1), (&dir.0, uid)] {
            let request = alloc_request(path);
            let answer = buffers.alloc(CONN, uid, &Fields::new(&request));
            assert_eq!(answer, CsError::InvalidParam, "{}", path.display());
            assert!(path.symlink_metadata().is_ok(), "{} is gone", path.display());
        }
        assert_eq!(fs::read(&secret).unwrap(), b"what only root may change");
        assert_eq!(fs::read(&plain).unwrap(), b"not the client's");
    }
}
