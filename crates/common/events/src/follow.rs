//! Waits for new events in this node's journal. No daemon is involved.

use std::io;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify;

use crate::event::Event;
use crate::id::EventId;
use crate::record::{self, Record, Repeats};
use crate::store::{Journal, lines};

/// The polling interval while the folder cannot be watched, such as before it exists.
const POLL: Duration = Duration::from_millis(50);

/// The result of [`Follower::wait`].
#[derive(Clone, Debug, PartialEq)]
pub enum JournalUpdate {
    /// The new events of all nodes, in the order of arrival. Empty after a timeout.
    Events(Vec<Event>),
    /// The journal no longer has all events after the follower's position. The follower continues
    /// at the end.
    Reset,
}

/// A position in the journal.
#[derive(Debug)]
pub struct Follower {
    journal: Journal,
    /// The number of the segment file being read; 0 until the journal has one.
    segment: u64,
    /// The bytes of that segment that were read.
    offset: u64,
    cursor: Option<EventId>,
    /// Returned before anything else is read.
    backlog: Option<JournalUpdate>,
    repeats: Repeats,
    /// The inotify instance that watches the journal's folder.
    watch: Option<OwnedFd>,
}

impl Journal {
    /// Follows the journal after the given event, or from its end.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub fn follow(&self, after: Option<EventId>) -> io::Result<Follower> {
        let journal = self.clone();
        let mut follower = Follower {
            journal,
            segment: 0,
            offset: 0,
            cursor: None,
            backlog: None,
            repeats: Repeats::default(),
            watch: None,
        };
        let segments = self.segments()?;
        // The last segment may be empty, so the cursor may be in the one before.
        let skipped = if after.is_some() { 0 } else { segments.len().saturating_sub(2) };
        let (mut missed, mut is_found, mut has_id_up_to_after) = (Vec::new(), false, false);
        for segment in &segments[skipped..] {
            (follower.segment, follower.offset) = (*segment, 0);
            for line in lines(&self.bytes(*segment, 0)?) {
                follower.offset += line.len() as u64 + 1;
                let Some(id) = record::id_of(line) else { continue };
                follower.cursor = Some(id);
                let Some(after) = after else { continue };
                has_id_up_to_after |= id <= after;
                // Concurrent events of different nodes may be written out of id order. So return
                // the lines that follow `after`, and compare ids only if it is not found.
                if id == after {
                    is_found = true;
                    missed.clear();
                } else if is_found || id > after {
                    missed.extend(Record::decode(line));
                }
            }
        }
        let missed = follower.without_repeats(missed);
        // Events may be lost if all ids are greater than `after` and segment 1 was deleted.
        if after.is_some()
            && !has_id_up_to_after
            && segments.first().is_some_and(|first| *first > 1)
        {
            follower.backlog = Some(JournalUpdate::Reset);
        } else if !missed.is_empty() {
            follower.backlog = Some(JournalUpdate::Events(missed));
        }
        Ok(follower)
    }
}

impl Follower {
    /// The last event that was read from the journal. [`Journal::follow`] can continue from it.
    pub fn cursor(&self) -> Option<EventId> {
        self.cursor
    }

    /// Blocks until there are new events, for `timeout` at most.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<JournalUpdate> {
        if let Some(update) = self.backlog.take() {
            return Ok(update);
        }
        let began = Instant::now();
        loop {
            self.renew_watch();
            let update = self.read()?;
            let left = timeout.saturating_sub(began.elapsed());
            if left.is_zero()
                || !matches!(&update, JournalUpdate::Events(events) if events.is_empty())
            {
                return Ok(update);
            }
            match (&self.watch, Timespec::try_from(left)) {
                (Some(watch), Ok(left)) => {
                    // After an error, such as a signal, the loop reads again.
                    let _ = poll(&mut [PollFd::new(watch, PollFlags::IN)], Some(&left));
                }
                _ => std::thread::sleep(left.min(POLL)),
            }
        }
    }

    /// Discards pending notifications, and watches the folder, which may have been replaced.
    fn renew_watch(&mut self) {
        let flags = inotify::CreateFlags::CLOEXEC | inotify::CreateFlags::NONBLOCK;
        let changes = inotify::WatchFlags::MODIFY | inotify::WatchFlags::DELETE_SELF;
        if !self.journal.folder.is_dir() {
            self.watch = None;
            return;
        }
        self.watch = self.watch.take().or_else(|| inotify::init(flags).ok()).filter(|watch| {
            while rustix::io::read(watch, &mut [0; 4096]).is_ok_and(|length| length > 0) {}
            inotify::add_watch(watch, &self.journal.folder, changes).is_ok()
        });
    }

    fn read(&mut self) -> io::Result<JournalUpdate> {
        let segments = self.journal.segments()?;
        if self.segment != 0 && !segments.contains(&self.segment) {
            *self = self.journal.follow(None)?;
            return Ok(JournalUpdate::Reset);
        }
        let mut records = Vec::new();
        for segment in segments {
            if segment < self.segment {
                continue;
            }
            if segment > self.segment {
                (self.segment, self.offset) = (segment, 0);
            }
            for line in lines(&self.journal.bytes(segment, self.offset)?) {
                self.offset += line.len() as u64 + 1;
                records.extend(Record::decode(line));
            }
        }
        self.cursor = records.last().map(|record| record.event.id).or(self.cursor);
        Ok(JournalUpdate::Events(self.without_repeats(records)))
    }

    fn without_repeats(&mut self, records: Vec<Record>) -> Vec<Event> {
        let new = records.into_iter().filter(|record| self.repeats.note(record).is_none());
        new.map(|record| record.event).collect()
    }
}
