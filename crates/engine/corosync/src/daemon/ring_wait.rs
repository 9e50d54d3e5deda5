//! Waits on the ring's sockets only. During a flood, when this node's messages pile up in the
//! ring's queue, this batches client requests. Each of them would otherwise wake the engine.

use base::Time;
use qb::mainloop::now;
use rustix::event::{PollFd, PollFlags, poll};
use std::time::Duration;

use super::event_loop::Daemon;
use super::process;

/// How long clients are ignored during a flood. (`quorate bench engine udpu:3`, 64 B: 1.7 times the
/// throughput.)
const RING_ONLY_WAIT: Duration = Duration::from_micros(100);

impl Daemon {
    /// During a flood, ignores clients for up to [`RING_ONLY_WAIT`].
    pub(super) fn wait_for_ring_only(&self, deadline: Option<Time>) {
        let now = now();
        if !self.srp.is_flooded(now) {
            return;
        }
        let limit = deadline.map_or(RING_ONLY_WAIT, |at| at.since(now).min(RING_ONLY_WAIT));
        if !limit.is_zero() {
            self.wait_for_ring(limit);
        }
    }

    /// Waits for packets and for nothing else.
    pub(super) fn wait_for_ring(&self, limit: Duration) {
        let limit = rustix::event::Timespec {
            tv_sec: i64::try_from(limit.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: limit.subsec_nanos().into(),
        };
        let fds = self.transport.fds();
        let watch = |fd: &std::os::fd::RawFd| {
            PollFd::from_borrowed_fd(process::borrow_fd(*fd), PollFlags::IN)
        };
        let mut poll_fds: Vec<PollFd<'_>> = fds.iter().map(watch).collect();
        // The result does not matter: the caller polls its sockets next.
        let _ = poll(&mut poll_fds, Some(&limit));
    }
}
