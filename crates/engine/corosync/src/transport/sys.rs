//! System calls that the standard library lacks: batched datagram I/O and listing interface
//! addresses.
#![allow(unsafe_code)]

use super::{BATCH, MAX_DATAGRAM};
use libc::mmsghdr;
use socket2::SockAddr;
use std::io;
use std::mem::{MaybeUninit, zeroed};
use std::net::IpAddr;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::ptr;

/// A small batch size that is enough for most calls.
const SMALL_BATCH: usize = 4;

/// An aligned buffer for the control messages of one datagram.
type Control = [u64; 4];

/// A datagram's position in the buffer, and its sender.
#[derive(Clone, Copy, Debug)]
struct Datagram {
    start: usize,
    len: usize,
    from: Option<IpAddr>,
}

/// The buffers for a batch of datagrams. Datagrams coalesced by `UDP_GRO` are split again.
#[derive(Debug)]
pub(super) struct RecvBatch {
    buffer: Vec<u8>,
    got: Vec<Datagram>,
    /// The count returned by the last `recvmmsg`.
    taken: usize,
    is_full: bool,
    is_failed: bool,
}

impl RecvBatch {
    pub(super) fn new() -> RecvBatch {
        RecvBatch {
            buffer: vec![0; BATCH * MAX_DATAGRAM],
            got: Vec::with_capacity(BATCH),
            taken: 0,
            is_full: false,
            is_failed: false,
        }
    }

    /// Fills the batch from a nonblocking socket and returns the number of datagrams. That is 0 if
    /// the socket is empty or had a pending error, which the read has now cleared.
    pub(super) fn fill(&mut self, fd: BorrowedFd<'_>) -> usize {
        // This runs for every token, so set up a full batch of headers only under load.
        let flags = libc::MSG_DONTWAIT;
        if self.taken < SMALL_BATCH {
            self.take::<SMALL_BATCH>(fd, flags)
        } else {
            self.take::<BATCH>(fd, flags)
        }
    }

    /// Receives into at most `SLOTS` buffers. `SLOTS` must not exceed [`BATCH`].
    fn take<const SLOTS: usize>(&mut self, fd: BorrowedFd<'_>, flags: libc::c_int) -> usize {
        self.got.clear();
        let mut controls = [const { MaybeUninit::<Control>::uninit() }; SLOTS];
        let mut names = [const { MaybeUninit::<libc::sockaddr_storage>::uninit() }; SLOTS];
        // SAFETY: all-zero bytes are valid for these plain C structs.
        let mut vectors: [libc::iovec; SLOTS] = unsafe { zeroed() };
        // SAFETY: as above.
        let mut headers: [mmsghdr; SLOTS] = unsafe { zeroed() };
        for (index, chunk) in self.buffer.chunks_exact_mut(MAX_DATAGRAM).take(SLOTS).enumerate() {
            vectors[index] =
                libc::iovec { iov_base: chunk.as_mut_ptr().cast(), iov_len: MAX_DATAGRAM };
            let header = &mut headers[index].msg_hdr;
            header.msg_name = names[index].as_mut_ptr().cast();
            header.msg_namelen = size_of::<libc::sockaddr_storage>() as libc::socklen_t;
            header.msg_iov = &raw mut vectors[index];
            header.msg_iovlen = 1;
            header.msg_control = controls[index].as_mut_ptr().cast();
            header.msg_controllen = size_of::<Control>() as _;
        }
        // SAFETY: each header points to its own name, iovec, control buffer and data buffer. All
        // outlive the call and have the stated sizes. No timeout is passed.
        let count = unsafe {
            libc::recvmmsg(
                fd.as_raw_fd(),
                headers.as_mut_ptr(),
                SLOTS as libc::c_uint,
                flags,
                ptr::null_mut(),
            )
        };
        self.is_failed =
            count < 0 && io::Error::last_os_error().kind() != io::ErrorKind::WouldBlock;
        let count = usize::try_from(count).unwrap_or(0);
        self.taken = count;
        self.is_full = count == SLOTS;
        for (index, mmsghdr { msg_hdr: header, msg_len }) in headers.iter().take(count).enumerate()
        {
            let total = (*msg_len as usize).min(MAX_DATAGRAM);
            // SAFETY: a nonzero length means that the kernel wrote a complete address for its
            // family.
            let from = (header.msg_namelen > 0)
                .then(|| unsafe { ip_at(header.msg_name.cast()) })
                .flatten();
            // SAFETY: the kernel filled this header, and its control buffer is still valid.
            let segment = unsafe { segment_size(header) }.unwrap_or(total).max(1);
            let base = index * MAX_DATAGRAM;
            let mut at = 0;
            loop {
                let len = segment.min(total - at);
                self.got.push(Datagram { start: base + at, len, from });
                at += len;
                if at >= total {
                    break;
                }
            }
        }
        self.got.len()
    }

    /// Whether the last fill may have left something in the socket.
    pub(super) fn is_full(&self) -> bool {
        self.is_full
    }

    /// Whether the last fill got an error instead of datagrams.
    pub(super) fn is_failed(&self) -> bool {
        self.is_failed
    }

    /// A datagram of the last fill and its sender.
    pub(super) fn get(&self, index: usize) -> Option<(&[u8], IpAddr)> {
        let place = self.got.get(index)?;
        Some((self.buffer.get(place.start..place.start + place.len)?, place.from?))
    }
}

/// The segment size of coalesced datagrams; `None` for a single datagram.
///
/// # Safety
/// The kernel must have filled `header`, and its control buffer must still be valid.
unsafe fn segment_size(header: &libc::msghdr) -> Option<usize> {
    // SAFETY: guaranteed by the caller; the macros stay within the bytes that the kernel wrote.
    unsafe {
        let mut message = libc::CMSG_FIRSTHDR(header);
        while !message.is_null() {
            if (*message).cmsg_level == libc::SOL_UDP && (*message).cmsg_type == libc::UDP_GRO {
                let size = libc::CMSG_DATA(message).cast::<libc::c_int>().read_unaligned();
                return usize::try_from(size).ok().filter(|size| *size > 0);
            }
            message = libc::CMSG_NXTHDR(header, message);
        }
    }
    None
}

/// Enables `UDP_GRO`. Kernels without it deliver datagrams one by one.
pub(super) fn enable_gro(fd: BorrowedFd<'_>) {
    let on: libc::c_int = 1;
    // SAFETY: the option value is an int that lives through the call.
    unsafe {
        libc::setsockopt(
            fd.as_raw_fd(),
            libc::SOL_UDP,
            libc::UDP_GRO,
            (&raw const on).cast(),
            size_of::<libc::c_int>() as libc::socklen_t,
        );
    }
}

/// Datagrams to one address that can be sent together with `UDP_SEGMENT`: all but the last have the
/// same size.
#[derive(Debug)]
pub(super) struct Run<'a> {
    pub(super) to: &'a SockAddr,
    pub(super) packets: Vec<&'a [u8]>,
}

/// Sends runs in order, nonblocking; returns how many the kernel took.
pub(super) fn send_runs(fd: BorrowedFd<'_>, runs: &[Run<'_>]) -> io::Result<usize> {
    // Avoid setting up a full batch of headers in the common case.
    if runs.len() <= SMALL_BATCH { send::<SMALL_BATCH>(fd, runs) } else { send::<BATCH>(fd, runs) }
}

/// Sends the first `SLOTS` runs.
fn send<const SLOTS: usize>(fd: BorrowedFd<'_>, runs: &[Run<'_>]) -> io::Result<usize> {
    let runs = &runs[..runs.len().min(SLOTS)];
    let mut vectors: Vec<libc::iovec> = runs
        .iter()
        .flat_map(|run| &run.packets)
        .map(|data| libc::iovec { iov_base: data.as_ptr().cast_mut().cast(), iov_len: data.len() })
        .collect();
    let mut controls: [Control; SLOTS] = [[0; 4]; SLOTS];
    // SAFETY: all-zero bytes are valid for this plain C struct.
    let mut headers: [mmsghdr; SLOTS] = unsafe { zeroed() };
    let mut rest = vectors.as_mut_slice();
    for ((run, header), control) in runs.iter().zip(&mut headers).zip(&mut controls) {
        let (own, others) = rest.split_at_mut(run.packets.len());
        rest = others;
        let header = &mut header.msg_hdr;
        header.msg_name = run.to.as_ptr().cast_mut().cast();
        header.msg_namelen = run.to.len();
        header.msg_iov = own.as_mut_ptr();
        header.msg_iovlen = own.len() as _;
        if run.packets.len() > 1 {
            let size = u16::try_from(run.packets[0].len()).unwrap_or(u16::MAX);
            header.msg_control = control.as_mut_ptr().cast();
            // SAFETY: these only compute sizes; the first header lies in `control`, which is
            // large enough for one u16 and zeroed, and stays until after the call.
            unsafe {
                header.msg_controllen = libc::CMSG_SPACE(size_of::<u16>() as u32) as _;
                let message = libc::CMSG_FIRSTHDR(header);
                (*message).cmsg_level = libc::SOL_UDP;
                (*message).cmsg_type = libc::UDP_SEGMENT;
                (*message).cmsg_len = libc::CMSG_LEN(size_of::<u16>() as u32) as _;
                libc::CMSG_DATA(message).cast::<u16>().write_unaligned(size);
            }
        }
    }
    // SAFETY: the headers point to addresses, vectors and data borrowed for the call; sending
    // only reads them.
    let sent = unsafe {
        libc::sendmmsg(
            fd.as_raw_fd(),
            headers.as_mut_ptr(),
            runs.len() as libc::c_uint,
            libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL,
        )
    };
    usize::try_from(sent).map_err(|_| io::Error::last_os_error())
}

/// Raises the buffer sizes beyond the system limit if the process is privileged.
pub(super) fn force_buffers(fd: BorrowedFd<'_>, bytes: usize) {
    let value = libc::c_int::try_from(bytes).unwrap_or(libc::c_int::MAX);
    for option in [libc::SO_RCVBUFFORCE, libc::SO_SNDBUFFORCE] {
        // SAFETY: the option value is an int that lives through the call. Failure (no privilege)
        // leaves the size the ordinary option reached.
        unsafe {
            libc::setsockopt(
                fd.as_raw_fd(),
                libc::SOL_SOCKET,
                option,
                (&raw const value).cast(),
                size_of::<libc::c_int>() as libc::socklen_t,
            );
        }
    }
}

/// # Safety
/// `addr` must be null or point to a complete socket address for its family.
unsafe fn ip_at(addr: *const libc::sockaddr) -> Option<IpAddr> {
    if addr.is_null() {
        return None;
    }
    // SAFETY: the caller guarantees that the address is complete for its family.
    unsafe {
        match i32::from((*addr).sa_family) {
            libc::AF_INET => {
                let v4 = &*addr.cast::<libc::sockaddr_in>();
                Some(IpAddr::from(v4.sin_addr.s_addr.to_ne_bytes()))
            }
            libc::AF_INET6 => {
                let v6 = &*addr.cast::<libc::sockaddr_in6>();
                Some(IpAddr::from(v6.sin6_addr.s6_addr))
            }
            _ => None,
        }
    }
}
