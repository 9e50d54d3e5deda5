//! Returns free memory to the kernel. A burst of work needs megabytes for a moment, and the C
//! library would keep them for each thread.
#![allow(unsafe_code)]

use std::io;
use std::time::Duration;

use base::Time;
use rustix::time::{ClockId, clock_gettime};

use crate::mainloop::{Event, Loop, now};

/// Returns the free pages of all threads' heaps.
pub fn trim() {
    // SAFETY: malloc_trim has no preconditions, and releases only memory that is already free.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::malloc_trim(0);
    }
}

/// Makes malloc return the end of each thread's heap once it is free, which [`trim`] does only for the
/// main thread. By default, malloc keeps twice the size of the largest block that it has freed.
pub fn limit_reserve() {
    // SAFETY: this only sets tuning parameters of malloc and free.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 1 << 20);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 1 << 20);
    }
}

const PERIOD: Duration = Duration::from_secs(1);
/// A process that uses more processor time in a period is busy, and needs the memory again.
const BUSY: Duration = Duration::from_millis(20);

/// Calls [`trim`] when a daemon has worked and is quiet again.
#[derive(Debug, Default)]
pub struct Trimmer {
    /// The end of the current period; `None` while nothing happens.
    due: Option<Time>,
    /// The processor time of the process when the last period ended, and at the last trim.
    used: Duration,
    trimmed: Duration,
}

impl Trimmer {
    /// Calls [`Loop::wait`]. It may return early, without events.
    pub fn wait(
        &mut self,
        lp: &Loop,
        deadline: Option<Time>,
        events: &mut Vec<Event>,
    ) -> io::Result<()> {
        lp.wait(deadline.into_iter().chain(self.due).min(), events)?;
        if self.due.is_some_and(|due| due <= now()) {
            let used =
                Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
            let is_busy = used.saturating_sub(std::mem::replace(&mut self.used, used)) >= BUSY;
            self.due = is_busy.then(|| now() + PERIOD);
            if !is_busy && used.saturating_sub(self.trimmed) >= BUSY {
                self.trimmed = used;
                trim();
            }
        }
        if !events.is_empty() {
            self.due.get_or_insert_with(|| now() + PERIOD);
        }
        Ok(())
    }
}
