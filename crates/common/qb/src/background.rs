//! Runs work that may block, such as disk access, in a thread, so that an event loop keeps running.

use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustix::event::EventfdFlags;

use crate::mainloop::without_signals;

/// The stack is small because corosync locks all its memory.
const STACK: usize = 256 << 10;

type Job = Box<dyn FnOnce() + Send>;

struct State {
    jobs: VecDeque<Job>,
    /// The process that has started the thread. A thread does not survive a fork.
    process: Option<u32>,
    busy_since: Option<Instant>,
    dropped: usize,
}

/// A queue of jobs that one thread runs in order. The thread starts with the first job.
pub struct Background {
    name: &'static str,
    limit: usize,
    state: Mutex<State>,
    has_job: Condvar,
}

impl Background {
    /// At most `limit` jobs wait.
    pub const fn new(name: &'static str, limit: usize) -> Background {
        let state = State { jobs: VecDeque::new(), process: None, busy_since: None, dropped: 0 };
        Background { name, limit, state: Mutex::new(state), has_job: Condvar::new() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a job. Returns false, and drops the job, if the queue is full.
    pub fn run(&'static self, job: impl FnOnce() + Send + 'static) -> bool {
        let mut state = self.state();
        if state.jobs.len() >= self.limit {
            state.dropped += 1;
            return false;
        }
        state.jobs.push_back(Box::new(job));
        let process = Some(std::process::id());
        if state.process != process {
            let thread = std::thread::Builder::new().name(self.name.into()).stack_size(STACK);
            // If this fails, the next job tries again.
            let started = without_signals(|| thread.spawn(|| self.serve()));
            (state.process, state.busy_since) = (process.filter(|_| started.is_ok()), None);
        }
        drop(state);
        self.has_job.notify_one();
        true
    }

    fn serve(&self) {
        let mut state = self.state();
        loop {
            state.busy_since = None;
            let Some(job) = state.jobs.pop_front() else {
                state.jobs.shrink_to(16);
                state = self.has_job.wait(state).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            state.busy_since = Some(Instant::now());
            drop(state);
            job();
            state = self.state();
        }
    }

    /// How long the current job has run.
    pub fn busy_for(&self) -> Duration {
        self.state().busy_since.map(|since| since.elapsed()).unwrap_or_default()
    }

    /// Whether no job waits or runs.
    pub fn is_idle(&self) -> bool {
        let state = self.state();
        state.jobs.is_empty() && state.busy_since.is_none()
    }

    /// The number of jobs that were dropped since the last call.
    pub fn take_dropped(&self) -> usize {
        std::mem::take(&mut self.state().dropped)
    }

    /// Waits until all jobs are done, for at most `limit`.
    pub fn flush(&self, limit: Duration) {
        let end = Instant::now() + limit;
        while !self.is_idle() && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

/// Takes the results of jobs back to an event loop. Its descriptor is readable while it has any.
pub struct Results<T>(Arc<(Mutex<Vec<T>>, OwnedFd)>);

impl<T> Results<T> {
    /// # Errors
    /// The process has no descriptor left.
    pub fn new() -> io::Result<Results<T>> {
        let wake = rustix::event::eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        Ok(Results(Arc::new((Mutex::default(), wake))))
    }

    /// Adds a result.
    pub fn put(&self, result: T) {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner).push(result);
        // The counter cannot overflow, because each read resets it.
        let _ = rustix::io::write(&self.0.1, &1u64.to_ne_bytes());
    }

    /// The results so far.
    pub fn take(&self) -> Vec<T> {
        let _ = rustix::io::read(&self.0.1, &mut [0; 8]);
        std::mem::take(&mut self.0.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl<T> Clone for Results<T> {
    fn clone(&self) -> Results<T> {
        Results(Arc::clone(&self.0))
    }
}

impl<T> AsFd for Results<T> {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.1.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_job_blocks_no_caller() {
        static QUEUE: Background = Background::new("test", 2);
        let (release, blocked) = std::sync::mpsc::channel::<()>();
        QUEUE.run(move || _ = blocked.recv());
        while QUEUE.busy_for().is_zero() {
            std::thread::yield_now();
        }
        let results = Results::new().unwrap();
        let accepted = [1, 2, 3].map(|number| {
            let results = results.clone();
            QUEUE.run(move || results.put(number))
        });
        assert_eq!((accepted, QUEUE.take_dropped()), ([true, true, false], 1));
        drop(release);
        QUEUE.flush(needs::DEADLINE);
        assert_eq!(results.take(), [1, 2]);
    }
}
