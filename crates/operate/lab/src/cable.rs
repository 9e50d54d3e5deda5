//! Emulates a lossy link: a thread forwards frames between two interfaces, dropping some and
//! delaying others. This avoids kernel traffic control, which few sandboxes provide.
//!
//! The packet sockets use the virtio header, so checksum and segmentation offloads pass through
//! unchanged. Source: packet(7), `linux/virtio_net.h`.
#![allow(unsafe_code)]

use std::collections::BTreeMap;
use std::io;
use std::mem::size_of;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use crate::xorshift::Xorshift;

/// Large enough for an unsegmented frame and its header.
const FRAME_MAX: usize = 70_000;
/// Receive buffer size in bytes. It holds the frames that arrive while the thread is not running.
const BUFFER: libc::c_int = 16 << 20;
/// Queue limit. Further frames are dropped, as in a switch.
const WAITING_MAX: usize = 20_000;

/// Loss and delay settings, shared with the forwarding thread. Changes apply immediately.
#[derive(Debug, Default)]
pub struct Impairment {
    /// Frames dropped per thousand.
    loss: AtomicU32,
    /// Maximum random delay in microseconds. The delay also reorders frames.
    delay: AtomicU32,
    /// Longer frames are dropped, unless this is 0.
    length_max: AtomicU32,
}

impl Impairment {
    /// Drops `loss` frames per thousand and delays the others by up to `delay`.
    pub fn set(&self, loss: u32, delay: Duration) {
        self.loss.store(loss, Ordering::Relaxed);
        self.delay.store(u32::try_from(delay.as_micros()).unwrap_or(u32::MAX), Ordering::Relaxed);
    }

    /// Drops the frames that are longer than `bytes`; 0 ends that.
    pub fn limit_length(&self, bytes: u32) {
        self.length_max.store(bytes, Ordering::Relaxed);
    }
}

/// Connects two interfaces, given by index in the caller's network namespace, until one of them is
/// removed.
pub fn connect(one: u32, other: u32, impairment: Arc<Impairment>, seed: u64) -> io::Result<()> {
    let ends = [open(one)?, open(other)?];
    std::thread::Builder::new()
        .name("cable".into())
        .spawn(move || forward(&ends, &impairment, seed))?;
    Ok(())
}

fn open(interface: u32) -> io::Result<OwnedFd> {
    let all_protocols = u16::to_be(libc::ETH_P_ALL as u16);
    let kind = libc::SOCK_RAW | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK;
    // SAFETY: plain system call; the descriptor is new and ours.
    let socket = unsafe {
        let raw = libc::socket(libc::AF_PACKET, kind, i32::from(all_protocols));
        if raw < 0 {
            return Err(io::Error::last_os_error());
        }
        OwnedFd::from_raw_fd(raw)
    };
    set(&socket, libc::SOL_PACKET, libc::PACKET_VNET_HDR, 1)?;
    // Do not receive our own outgoing frames.
    set(&socket, libc::SOL_PACKET, libc::PACKET_IGNORE_OUTGOING, 1)?;
    // Enlarge the buffer. Without privileges, the system's limit applies.
    set(&socket, libc::SOL_SOCKET, libc::SO_RCVBUFFORCE, BUFFER)
        .or_else(|_| set(&socket, libc::SOL_SOCKET, libc::SO_RCVBUF, BUFFER))?;
    // SAFETY: all zeros is a value of this structure of integers.
    let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
    address.sll_family = libc::AF_PACKET as u16;
    address.sll_protocol = all_protocols;
    address.sll_ifindex =
        i32::try_from(interface).map_err(|_| io::Error::from(io::ErrorKind::InvalidInput))?;
    // SAFETY: the pointer is to a live sockaddr_ll of the size that is given.
    let result = unsafe {
        libc::bind(
            socket.as_raw_fd(),
            (&raw const address).cast(),
            size_of::<libc::sockaddr_ll>() as libc::socklen_t,
        )
    };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(socket) }
}

fn set(socket: &OwnedFd, level: i32, option: i32, value: libc::c_int) -> io::Result<()> {
    // SAFETY: the pointer is to a live integer of the size that is given.
    let result = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            option,
            (&raw const value).cast(),
            size_of::<libc::c_int>() as libc::socklen_t,
        )
    };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Queued frames by due time, each with the index of the end that will send it. The counter makes
/// the keys unique.
type Waiting = BTreeMap<(Instant, u64), (usize, Vec<u8>)>;

/// Gives this thread real-time priority, if permitted. The engines have it too, and on a busy
/// machine they could otherwise delay frames by 30 s, so that no ring forms.
fn raise_priority() {
    // SAFETY: the call only reads its arguments, all zeros is a valid `sched_param`, and 0 means
    // this thread.
    unsafe {
        let mut param = std::mem::zeroed::<libc::sched_param>();
        param.sched_priority = libc::sched_get_priority_max(libc::SCHED_RR);
        libc::sched_setscheduler(0, libc::SCHED_RR, &raw const param);
    }
}

fn forward(ends: &[OwnedFd; 2], impairment: &Impairment, seed: u64) {
    raise_priority();
    let mut numbers = Xorshift(seed | 1);
    let mut rng = move |bound: u32| ((numbers.draw() >> 32) as u32) % bound.max(1);
    let mut waiting = Waiting::new();
    let mut frames = 0u64;
    let mut buffer = vec![0u8; FRAME_MAX];
    loop {
        let timeout =
            waiting.keys().next().map(|(due, _)| due.saturating_duration_since(Instant::now()));
        if !wait(ends, timeout) {
            return;
        }
        for (from, end) in ends.iter().enumerate() {
            loop {
                let length = match rustix::io::read(end, &mut buffer[..]) {
                    Ok(length) => length,
                    // The interface was removed with its host.
                    Err(rustix::io::Errno::NODEV | rustix::io::Errno::NXIO) => return,
                    Err(_) => break,
                };
                let is_lost = rng(1000) < impairment.loss.load(Ordering::Relaxed);
                let is_too_long =
                    (1..length).contains(&(impairment.length_max.load(Ordering::Relaxed) as usize));
                if is_lost || is_too_long || waiting.len() >= WAITING_MAX {
                    continue;
                }
                let delay = u64::from(rng(impairment.delay.load(Ordering::Relaxed) + 1));
                let due = Instant::now() + Duration::from_micros(delay);
                frames += 1;
                waiting.insert((due, frames), (1 - from, buffer[..length].to_vec()));
            }
        }
        let now = Instant::now();
        while let Some(entry) = waiting.first_entry() {
            if entry.key().0 > now {
                break;
            }
            let (to, frame) = entry.remove();
            // A full queue or an interface that is down: the frame is lost, as on a cable.
            let _ = rustix::io::write(&ends[to], &frame);
        }
    }
}

/// Waits until an end is readable or the timeout expires. Returns `false` if an interface is gone.
fn wait(ends: &[OwnedFd; 2], timeout: Option<Duration>) -> bool {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    let mut polled = [PollFd::new(&ends[0], PollFlags::IN), PollFd::new(&ends[1], PollFlags::IN)];
    let timeout = timeout.unwrap_or(Duration::from_secs(1));
    let timeout = Timespec {
        tv_sec: timeout.as_secs().try_into().unwrap_or(1),
        tv_nsec: timeout.subsec_nanos().into(),
    };
    if poll(&mut polled, Some(&timeout)).is_err() {
        return true;
    }
    // After its interface is removed, a socket reports ENETDOWN once and no further events.
    polled.iter().all(|end| !end.revents().contains(PollFlags::NVAL))
        && ends.iter().all(has_interface)
}

fn has_interface(end: &OwnedFd) -> bool {
    // SAFETY: all zeros is a value of this structure of integers.
    let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
    let mut length = size_of::<libc::sockaddr_ll>() as libc::socklen_t;
    // SAFETY: both pointers are to live values, the length is that of the address.
    let result =
        unsafe { libc::getsockname(end.as_raw_fd(), (&raw mut address).cast(), &raw mut length) };
    // The kernel sets the index to -1 when the interface is removed.
    result == 0 && address.sll_ifindex > 0
}
