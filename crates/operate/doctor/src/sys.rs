//! System calls that our dependencies have no safe wrappers for.
#![allow(unsafe_code)]

use std::io;
use std::os::fd::AsRawFd;

/// Disables fragmentation on a socket and makes it ignore the cached path MTU.
pub(crate) fn never_fragment(socket: &impl AsRawFd, v6: bool) -> io::Result<()> {
    let value: libc::c_int = if v6 { libc::IPV6_PMTUDISC_PROBE } else { libc::IP_PMTUDISC_PROBE };
    let (level, option) = if v6 {
        (libc::IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER)
    } else {
        (libc::IPPROTO_IP, libc::IP_MTU_DISCOVER)
    };
    // SAFETY: the descriptor is open for the life of `socket`. The pointer refers to a valid int of
    // the given length.
    let failed = unsafe {
        libc::setsockopt(
            socket.as_raw_fd(),
            level,
            option,
            (&raw const value).cast(),
            size_of_val(&value) as libc::socklen_t,
        )
    };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// The clock counts as unsynchronised once its estimated error reaches this many microseconds, as
/// in systemd. The kernel raises the estimate by 0.5 ms per second while no daemon adjusts the
/// clock. `STA_UNSYNC` is less reliable: chrony leaves it set unless it also adjusts the hardware
/// clock.
const CLOCK_ERROR_MAX: libc::c_long = 16_000_000;

/// Returns `None` if the kernel cannot be queried.
pub(crate) fn clock_synchronised() -> Option<bool> {
    // SAFETY: all zeros is a valid `timex`. With `modes` 0, the call only reads.
    let mut timex: libc::timex = unsafe { std::mem::zeroed() };
    // SAFETY: the pointer refers to a valid, writable struct.
    let state = unsafe { libc::adjtimex(&raw mut timex) };
    (state >= 0).then_some(is_synchronised(&timex))
}

fn is_synchronised(timex: &libc::timex) -> bool {
    timex.maxerror < CLOCK_ERROR_MAX
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_estimated_error_decides_instead_of_the_unsync_flag() {
        // SAFETY: all zeros is a valid `timex`.
        let mut timex: libc::timex = unsafe { std::mem::zeroed() };
        (timex.status, timex.maxerror) = (libc::STA_UNSYNC, 5_000);
        assert!(super::is_synchronised(&timex));
        (timex.status, timex.maxerror) = (0, 16_000_000);
        assert!(!super::is_synchronised(&timex));
    }
}
