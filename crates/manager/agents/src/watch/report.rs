//! Passes reports from the threads of the sources to the event loop.

use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Weak};

use rustix::event::{EventfdFlags, eventfd};

use super::subject::{Change, Subject};

pub(super) enum Report {
    Changed(Subject, Change),
    /// A resource and its processes.
    Found(String, Vec<u32>),
}

/// Its descriptor is readable while it has reports.
pub(super) struct Inbox {
    sender: Sender<Report>,
    receiver: Receiver<Report>,
    counter: Arc<OwnedFd>,
}

impl Inbox {
    pub(super) fn new() -> io::Result<Inbox> {
        let (sender, receiver) = channel();
        let counter = Arc::new(eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?);
        Ok(Inbox { sender, receiver, counter })
    }

    pub(super) fn reporter(&self) -> Reporter {
        Reporter { sender: self.sender.clone(), counter: Arc::downgrade(&self.counter) }
    }

    pub(super) fn take(&self) -> Vec<Report> {
        // This fails if the counter is 0 already.
        _ = rustix::io::read(&self.counter, &mut [0; 8]);
        self.receiver.try_iter().collect()
    }
}

impl AsFd for Inbox {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.counter.as_fd()
    }
}

pub(super) struct Reporter {
    sender: Sender<Report>,
    counter: Weak<OwnedFd>,
}

impl Reporter {
    pub(super) fn send(&self, report: Report) -> io::Result<()> {
        let counter = self.sender.send(report).ok().and_then(|()| self.counter.upgrade());
        rustix::io::write(counter.ok_or(io::ErrorKind::BrokenPipe)?, &1u64.to_ne_bytes())?;
        Ok(())
    }

    pub(super) fn has_inbox(&self) -> bool {
        self.counter.strong_count() > 0
    }
}
