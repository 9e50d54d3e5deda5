//! A progress counter that lets `pacemakerd` distinguish a busy daemon from a hung one.
//!
//! The counter is in a memfd that the daemon keeps open. `pacemakerd` finds it in `/proc/PID/fd`,
//! even if it did not start the daemon. Upstream's daemons and those of older Quorate releases have
//! no counter, which is not an error.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::fs::MemfdFlags;

/// The memfd's name. Its link in `/proc/PID/fd` shows it after `/memfd:`.
const NAME: &str = "quorate-progress";

static FILE: OnceLock<File> = OnceLock::new();
static STEPS: AtomicU64 = AtomicU64::new(0);

/// Creates this process's counter. Further calls do nothing.
///
/// # Errors
/// The process is out of file descriptors.
pub fn open() -> std::io::Result<()> {
    if FILE.get().is_none() {
        let file = File::from(rustix::fs::memfd_create(NAME, MemfdFlags::CLOEXEC)?);
        file.write_all_at(&[0; 8], 0)?;
        // If another thread was faster, use its file.
        let _ = FILE.set(file);
    }
    Ok(())
}

/// Counts one step: a request, a message, or an event loop iteration (counted by
/// [`Loop::wait`](crate::mainloop::Loop::wait)). Does nothing unless [`open`] was called.
pub fn step() {
    if let Some(file) = FILE.get() {
        let steps = STEPS.fetch_add(1, Ordering::Relaxed) + 1;
        // Overwriting allocated bytes of a memfd cannot fail.
        let _ = file.write_all_at(&steps.to_ne_bytes(), 0);
    }
}

/// Reads a process's counter. Returns `None` if it has none or access is denied.
pub fn steps_of(pid: u32) -> Option<u64> {
    let mark = format!("/memfd:{NAME}");
    let entries = std::fs::read_dir(format!("/proc/{pid}/fd")).ok()?;
    let is_ours = |target: &Path| target.to_str().is_some_and(|target| target.starts_with(&mark));
    let path = entries
        .flatten()
        .map(|entry| entry.path())
        .find(|path| std::fs::read_link(path).is_ok_and(|target| is_ours(&target)))?;
    let mut steps = [0; 8];
    File::open(path).ok()?.read_exact_at(&mut steps, 0).ok()?;
    Some(u64::from_ne_bytes(steps))
}

/// The processor time a process has used; zero if it is gone.
pub fn cpu_time_of(pid: u32) -> Duration {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The name in parentheses may have spaces and parentheses of its own.
    let fields = stat.rsplit_once(") ").map_or("", |(_, fields)| fields);
    // utime and stime: fields 14 and 15 in proc(5). `fields` starts at field 3.
    let ticks: u64 = fields.split(' ').skip(11).take(2).filter_map(|n| n.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second().max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_and_processor_time_are_seen_from_outside() {
        let pid = std::process::id();
        open().unwrap();
        let before = steps_of(pid).unwrap();
        step();
        step();
        assert!(steps_of(pid).unwrap() >= before + 2);
        let mut child = std::process::Command::new("sleep").arg("600").spawn().unwrap();
        assert_eq!(steps_of(child.id()), None, "not inherited");
        child.kill().unwrap();
        child.wait().unwrap();
        let busy = std::time::Instant::now();
        while busy.elapsed() < Duration::from_millis(50) || cpu_time_of(pid).is_zero() {}
        assert_eq!(cpu_time_of(u32::MAX), Duration::ZERO);
    }
}
