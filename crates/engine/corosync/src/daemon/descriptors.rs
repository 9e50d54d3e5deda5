//! Rejects new clients before file descriptors run out, so that the engine can still open its log
//! and the shared memory of existing clients. The start and the end of a shortage are each logged
//! once.
//!
//! Source: `spec/libqb-ipc.md` §9 (log lines). Upstream rejects clients permanently once it reaches
//! its event library's limit; we accept them again when descriptors are free.

use std::os::fd::{AsFd, AsRawFd};

/// New clients are rejected when fewer descriptors than this are free.
const RESERVED: u64 = 16;
/// Clients are accepted again when this many are free.
const RESUME_AT: u64 = 24;

/// Whether clients are refused.
#[derive(Debug, Default)]
pub(super) struct Descriptors {
    is_short: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Transition {
    Refusing,
    Allowing,
}

impl Descriptors {
    pub(super) fn update(&mut self, available: u64) -> Option<Transition> {
        match self.is_short {
            false if available < RESERVED => {
                self.is_short = true;
                Some(Transition::Refusing)
            }
            true if available >= RESUME_AT => {
                self.is_short = false;
                Some(Transition::Allowing)
            }
            _ => None,
        }
    }

    /// Returns whether a new client can be accepted, and logs when that changes. `any` is any open
    /// descriptor; it is duplicated to find the lowest free number.
    pub(super) fn admit(&mut self, any: impl AsFd) -> bool {
        let available = available(any);
        match self.update(available) {
            Some(Transition::Refusing) => {
                base::warning!(
                    sub: "MAIN",
                    "refusing new connections (fds_available:{available})"
                );
            }
            Some(Transition::Allowing) => {
                base::notice!(
                    sub: "MAIN",
                    "allowing new connections (fds_available:{available})"
                );
            }
            None => {}
        }
        !self.is_short
    }

    pub(super) fn is_short(&self) -> bool {
        self.is_short
    }
}

/// Estimates the number of free descriptors. The kernel allocates the lowest free number, so all
/// below it are in use and few above it are.
fn available(any: impl AsFd) -> u64 {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    let Some(limit) = limit else { return u64::MAX };
    match rustix::io::fcntl_dupfd_cloexec(any, 0) {
        Ok(lowest) => limit.saturating_sub(u64::try_from(lowest.as_raw_fd()).unwrap_or(0)),
        Err(rustix::io::Errno::MFILE) => 0,
        // Other errors do not indicate a shortage.
        Err(_) => u64::MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_transition_is_reported_once() {
        let mut descriptors = Descriptors::default();
        let transitions: Vec<Option<Transition>> = [1000, 16, 15, 3, 0, 20, 23, 24, 40, 15]
            .into_iter()
            .map(|available| descriptors.update(available))
            .collect();
        let (off, on) = (Some(Transition::Refusing), Some(Transition::Allowing));
        assert_eq!(transitions, [None, None, off, None, None, None, None, on, None, off]);
        assert!(descriptors.is_short());
    }

    #[test]
    fn free_descriptors_are_counted() {
        assert!(available(std::io::stderr()) > 0);
    }
}
