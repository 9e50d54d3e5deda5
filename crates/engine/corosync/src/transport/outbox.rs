//! Queues outgoing datagrams and sends them with few system calls.
//!
//! The frames that a node sends while it holds the token mostly have the same size, and with udpu
//! they go to every node. They are grouped by destination, and each run of equal sizes is sent with
//! UDP segmentation offload (GSO). The order per destination is preserved. The destination of the
//! last queued datagram, the token, is served last.

use super::sys::{self, Run};
use rustix::event::{PollFd, PollFlags, poll};
use socket2::{SockAddr, Socket};
use std::io;
use std::os::fd::AsFd;
use totem::Bytes;

/// How long to wait for a full socket buffer before dropping the remaining datagrams.
const FULL_WAIT_MS: i64 = 1;
/// Maximum datagrams and bytes per GSO send.
const GSO_PACKETS_MAX: usize = 60;
const GSO_BYTES_MAX: usize = 60_000;
/// GSO is considered unsupported after this many failures.
const GSO_FAILURES_MAX: u32 = 3;

/// Maximum retries per flush for errors that belong to an earlier datagram.
const STALE_ERRORS_MAX: u32 = 16;

/// A queue of datagrams for one socket.
#[derive(Debug)]
pub(super) struct Outbox<P = Bytes> {
    queue: Vec<(SockAddr, P)>,
    gso_failures: u32,
    /// The destination of each datagram that the last flush could not send.
    lost: Vec<SockAddr>,
}

impl<P> Default for Outbox<P> {
    fn default() -> Outbox<P> {
        Outbox { queue: Vec::new(), gso_failures: 0, lost: Vec::new() }
    }
}

impl<P: AsRef<[u8]>> Outbox<P> {
    pub(super) fn push(&mut self, to: SockAddr, packet: P) {
        self.queue.push((to, packet));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The destination of each datagram that the last flush could not send.
    pub(super) fn lost(&self) -> &[SockAddr] {
        &self.lost
    }

    pub(super) fn clear(&mut self) {
        self.queue.clear();
    }

    /// Sends all datagrams and returns how many failed. One failure, such as `EPERM` from a
    /// firewall or `ENETUNREACH`, does not stop the others.
    pub(super) fn flush(&mut self, socket: &Socket) -> usize {
        self.flush_with(socket, &mut || false)
    }

    /// Like `flush`, for a socket with an error queue. `reported` drains that queue and returns
    /// whether the error may belong to an earlier datagram.
    pub(super) fn flush_with(
        &mut self,
        socket: &Socket,
        reported: &mut dyn FnMut() -> bool,
    ) -> usize {
        if self.send_single(socket, reported) {
            return 0;
        }
        let use_gso = self.gso_failures < GSO_FAILURES_MAX;
        let mut runs = group_into_runs(&self.queue, use_gso);
        let mut failures = 0;
        let mut waited = false;
        let mut stale_errors = STALE_ERRORS_MAX;
        let mut from = 0;
        self.lost.clear();
        while from < runs.len() {
            match sys::send_runs(socket.as_fd(), &runs[from..]) {
                Ok(sent) => from += sent.max(1),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock && !waited => {
                    waited = true;
                    wait_writable(socket);
                }
                Err(error) if runs[from].packets.len() > 1 && is_gso_error(&error) => {
                    // The segments exceed the path MTU, or GSO is unsupported: send them one by
                    // one.
                    self.gso_failures += 1;
                    let failed = runs.remove(from);
                    let single = |packet| Run { to: failed.to, packets: vec![packet] };
                    runs.splice(from..from, failed.packets.iter().copied().map(single));
                }
                Err(_) if stale_errors > 0 && reported() => stale_errors -= 1,
                Err(_) => {
                    let count = runs[from].packets.len();
                    failures += count;
                    self.lost.extend(std::iter::repeat_n(runs[from].to.clone(), count));
                    from += 1;
                }
            }
        }
        self.queue.clear();
        failures
    }

    /// Fast path for a single datagram, such as an idle ring's token. Returns false if the general
    /// path is needed, including after an error.
    fn send_single(&mut self, socket: &Socket, reported: &mut dyn FnMut() -> bool) -> bool {
        let [(to, packet)] = self.queue.as_slice() else { return false };
        let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
        if socket.send_to_with_flags(packet.as_ref(), to, flags).is_err() {
            // This call consumed the error code, so drain the error queue now.
            reported();
            return false;
        }
        self.queue.clear();
        self.lost.clear();
        true
    }
}

/// Groups the queue into runs. Without `use_gso`, each datagram is its own run.
fn group_into_runs<P: AsRef<[u8]>>(queue: &[(SockAddr, P)], use_gso: bool) -> Vec<Run<'_>> {
    let mut destinations: Vec<&SockAddr> = Vec::new();
    for (to, _) in queue.iter().rev() {
        if !destinations.contains(&to) {
            destinations.push(to);
        }
    }
    let mut runs: Vec<Run<'_>> = Vec::new();
    for destination in destinations.into_iter().rev() {
        // The segment size and total bytes of the last run, while that run can still grow.
        let mut open_run: Option<(usize, usize)> = None;
        for (to, packet) in queue.iter().filter(|(to, _)| to == destination) {
            let packet = packet.as_ref();
            // All datagrams of a run have the same size, except that the last may be shorter.
            let fits = |(size, bytes): &(usize, usize)| {
                packet.len() <= *size && bytes + packet.len() <= GSO_BYTES_MAX
            };
            match (open_run.as_mut().filter(|open_run| use_gso && fits(open_run)), runs.last_mut())
            {
                (Some((size, bytes)), Some(run)) if run.packets.len() < GSO_PACKETS_MAX => {
                    run.packets.push(packet);
                    *bytes += packet.len();
                    if packet.len() < *size {
                        open_run = None;
                    }
                }
                _ => {
                    runs.push(Run { to, packets: vec![packet] });
                    open_run = Some((packet.len(), packet.len()));
                }
            }
        }
    }
    runs
}

/// Whether an error is caused by GSO rather than by the datagrams.
fn is_gso_error(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(libc::EINVAL | libc::EIO | libc::EOPNOTSUPP | libc::EMSGSIZE | libc::ENOPROTOOPT)
    )
}

fn wait_writable(socket: &Socket) {
    let limit = rustix::event::Timespec { tv_sec: 0, tv_nsec: FULL_WAIT_MS * 1_000_000 };
    // The next send shows whether the wait succeeded.
    let _ = poll(&mut [PollFd::new(socket, PollFlags::OUT)], Some(&limit));
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::SocketAddr;

    #[test]
    fn runs_have_one_size_and_the_token_is_last() {
        let addr = |port| SockAddr::from(SocketAddr::from(([127, 0, 0, 1], port)));
        let (a, b) = (addr(1), addr(2));
        let mut queue = Vec::new();
        for len in [1400, 1400, 900, 1400] {
            for to in [&a, &b] {
                queue.push((to.clone(), Bytes::from(vec![0; len])));
            }
        }
        queue.push((a.clone(), Bytes::from(vec![0; 57])));
        let shape = |use_gso| {
            let runs = group_into_runs(&queue, use_gso);
            let lens = |run: &Run<'_>| run.packets.iter().map(|p| p.len()).collect::<Vec<_>>();
            runs.iter().map(|run| (*run.to == a, lens(run))).collect::<Vec<_>>()
        };
        assert_eq!(
            shape(true),
            [
                (false, vec![1400, 1400, 900]),
                (false, vec![1400]),
                (true, vec![1400, 1400, 900]),
                (true, vec![1400, 57]),
            ]
        );
        assert_eq!(shape(false).len(), 9);
    }
}
