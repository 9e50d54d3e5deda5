//! Opens, feeds and closes the hardware watchdog, which reboots the host unless it is fed. The
//! [`wd`](crate::services::wd) service makes the decisions.
//!
//! Source: `spec/corosync-services.md` §10; the kernel's `linux/watchdog.h`.
#![allow(unsafe_code)]

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::fd::AsRawFd;
use std::time::Duration;

use base::Time;
use base::text::strerror;
use rustix::ioctl::opcode;

use crate::engine::{Sample, Watchdog as Command};

// Computed, because POWER encodes the ioctl direction differently from x86.
const WDIOC_KEEPALIVE: libc::c_ulong = opcode::read::<libc::c_int>(b'W', 5) as libc::c_ulong;
const WDIOC_SETTIMEOUT: libc::c_ulong = opcode::read_write::<libc::c_int>(b'W', 6) as libc::c_ulong;
const WDIOC_GETTIMEOUT: libc::c_ulong = opcode::read::<libc::c_int>(b'W', 7) as libc::c_ulong;

#[derive(Debug, Default)]
pub(super) struct Watchdog {
    device: Option<File>,
    /// The feeding interval.
    every: Duration,
    /// When to feed the device next.
    next: Option<Time>,
    /// A resource failed, so the watchdog is left to expire.
    is_expiring: bool,
}

impl Watchdog {
    pub(super) fn is_open(&self) -> bool {
        self.device.is_some()
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.next
    }

    pub(super) fn handle_timeout(&mut self, now: Time) {
        if self.next.is_none_or(|at| at > now) {
            return;
        }
        self.feed();
        self.next = Some(now + self.every);
    }

    fn feed(&mut self) {
        let Some(device) = &self.device else { return };
        let mut unused: libc::c_int = 0;
        // SAFETY: the descriptor is open; the ioctl takes a pointer to an int, which is valid.
        let done = unsafe { libc::ioctl(device.as_raw_fd(), WDIOC_KEEPALIVE, &raw mut unused) };
        if done < 0 {
            let error = std::io::Error::last_os_error();
            base::error!(
                sub: "WD",
                "Could not send a keepalive to the watchdog: {}. Retrying, but the watchdog may \
                 reset this host. Make sure that resources.watchdog_device names a working \
                 watchdog",
                strerror(&error)
            );
        }
    }

    pub(super) fn perform(&mut self, now: Time, command: &Command) {
        match command {
            Command::Open { device, timeout } => self.open(now, device, *timeout),
            Command::SetTimeout { timeout } => self.set_timeout(now, *timeout),
            Command::StopFeeding => {
                self.is_expiring = true;
                self.next = None;
            }
            Command::Reboot => reboot_or_power_off(libc::RB_AUTOBOOT),
            Command::PowerOff => reboot_or_power_off(libc::RB_POWER_OFF),
        }
    }

    fn open(&mut self, now: Time, path: &str, timeout: u32) {
        // With `QUORATE_ROOT`, several nodes share this host, so none may use its watchdog.
        if base::paths::is_relocated() {
            return base::warning!(sub: "WD", "Not using watchdog {path}: QUORATE_ROOT is set, so \
                                              this node shares its machine with others");
        }
        match OpenOptions::new().write(true).open(path) {
            Ok(device) => {
                self.device = Some(device);
                base::info!(sub: "WD", "Watchdog {path} is now being tickled by corosync.");
                self.set_timeout(now, timeout);
            }
            Err(error) => {
                base::debug!(sub: "WD", "{path}: {}", strerror(&error));
                base::warning!(sub: "WD", "No watchdog {path}, try modprobe <a watchdog>");
            }
        }
    }

    fn set_timeout(&mut self, now: Time, timeout: u32) {
        let Some(device) = &self.device else { return };
        let mut seconds = libc::c_int::try_from(timeout).unwrap_or(libc::c_int::MAX);
        // SAFETY: the descriptor is open; the ioctl reads and writes one int, which is valid.
        let done = unsafe { libc::ioctl(device.as_raw_fd(), WDIOC_SETTIMEOUT, &raw mut seconds) };
        if done < 0 {
            let error = std::io::Error::last_os_error();
            base::error!(
                sub: "WD",
                "Could not set the watchdog timeout to {timeout} s: {}. The device keeps its \
                 current timeout; set resources.watchdog_timeout to a value that the device \
                 supports",
                strerror(&error)
            );
            // Query the timeout that the device uses instead.
            seconds = 0;
            // SAFETY: as above; this one only writes the int.
            unsafe { libc::ioctl(device.as_raw_fd(), WDIOC_GETTIMEOUT, &raw mut seconds) };
        }
        self.every = interval(timeout, seconds);
        if self.is_expiring {
            return;
        }
        self.feed();
        self.next = Some(now + self.every);
    }

    /// Disarms the watchdog on a clean shutdown by writing the "magic close" character `V`. As in
    /// Corosync 3.1.7, this applies even if it was left to expire, because the node has left the
    /// cluster.
    pub(super) fn close(&mut self) {
        let Some(mut device) = self.device.take() else { return };
        base::info!(sub: "WD", "magically closing the watchdog.");
        if let Err(error) = device.write_all(b"V") {
            base::error!(
                sub: "WD",
                "Could not close the watchdog: {}. The watchdog may still be armed and reset this \
                 host, unless you start corosync again before the timeout expires",
                strerror(&error)
            );
        }
    }
}

/// The feeding interval for a requested timeout of `wanted` seconds and an actual one of `real` (0
/// or less if unknown). Some devices round to one of a few supported timeouts.
fn interval(wanted: u32, real: libc::c_int) -> Duration {
    let real = u32::try_from(real).ok().filter(|seconds| *seconds != 0);
    Duration::from_millis(u64::from(real.map_or(wanted, |real| real.min(wanted))) * 1000 / 2)
}

/// Reboots or powers off immediately, since a clean shutdown may depend on the failed resource.
fn reboot_or_power_off(how: libc::c_int) {
    if base::paths::is_relocated() {
        return base::processes::power_off();
    }
    // SAFETY: the call takes no pointers. It returns only on failure.
    if unsafe { libc::reboot(how) } < 0 {
        let error = std::io::Error::last_os_error();
        base::error!(
            sub: "WD",
            "Could not reboot or power off the host after a watched resource failed: {}. Fence or \
             reboot this node manually, and make sure that corosync has CAP_SYS_BOOT",
            strerror(&error)
        );
    }
}

/// Measures memory use and load for the `mon` service.
pub(super) fn sample() -> Sample {
    let memory = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    parse(&memory, &load)
}

fn parse(memory: &str, load: &str) -> Sample {
    let kb = |name: &str| -> u64 {
        let line = memory.lines().find_map(|line| line.strip_prefix(name));
        line.and_then(|rest| rest.split_whitespace().nth(1)?.parse().ok()).unwrap_or(0)
    };
    let total = kb("MemTotal");
    let idle = kb("MemFree") + kb("Buffers") + kb("Cached");
    let percent = match total {
        0 => 0,
        _ => (total.saturating_sub(idle) * 100 + total / 2) / total,
    };
    Sample {
        memory_used: u32::try_from(percent).unwrap_or(u32::MAX),
        load_15min: load
            .split_whitespace()
            .nth(2)
            .and_then(|text| text.parse().ok())
            .unwrap_or(0.0),
    }
}

#[cfg(test)]
mod tests {
    use super::{interval, parse};

    #[test]
    fn the_ioctl_number_matches_the_architecture() {
        let expected = if cfg!(target_arch = "powerpc64") { 0x4004_5705 } else { 0x8004_5705 };
        assert_eq!(super::WDIOC_KEEPALIVE, expected);
    }

    #[test]
    fn a_device_with_a_shorter_timeout_is_fed_more_often() {
        for (wanted, real, ms) in [(12, 12, 6000), (12, 5, 2500), (12, 60, 6000), (12, 0, 6000)] {
            assert_eq!(interval(wanted, real).as_millis(), ms, "{wanted} {real}");
        }
    }

    #[test]
    fn memory_and_load_are_read() {
        let memory = "MemTotal:       24684096 kB\nMemFree:         7194356 kB\n\
                      Buffers:           95456 kB\nCached:         16261852 kB\n";
        let sample = parse(memory, "5.67 6.00 5.33 5/146 35\n");
        assert_eq!((sample.memory_used, sample.load_15min), (5, 5.33));
        assert_eq!(parse("", ""), super::Sample::default());
        assert_eq!(parse("MemTotal: x\nMemTotal:", "a b c").memory_used, 0);
    }
}
