//! Tracking of changes (the `sa*Track` functions), which works the same for cluster members, queue
//! groups and protection groups.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ais::Error;
use ais::protocol::{Outcome, Request, Topic};
use ais_client::connection::lock;

use crate::boundary::{allocate, check_flags, copy_out};
use crate::session::{Service, Session};

/// `SA_TRACK_CURRENT`: report the current members once.
const CURRENT: u8 = 1;
/// `SA_TRACK_CHANGES`: after each change, report all members.
const CHANGES: u8 = 2;
/// `SA_TRACK_CHANGES_ONLY`: after each change, report only the members that changed.
const CHANGES_ONLY: u8 = 4;

/// The part of a notification buffer that all three services have.
pub struct Buffer<'a, T> {
    pub count: &'a mut u32,
    pub items: &'a mut *mut T,
}

impl<T: Copy> Buffer<'_, T> {
    /// Fills the program's array, or allocates one.
    ///
    /// # Safety
    /// The array is NULL or has room for `count` items.
    pub unsafe fn fill(self, items: &[T]) -> Result<(), Error> {
        let capacity = std::mem::replace(self.count, items.len() as u32);
        if self.items.is_null() {
            *self.items = allocate(items)?;
            return Ok(());
        }
        // SAFETY: the caller's guarantee.
        unsafe { copy_out(items, *self.items, capacity.into()) }
    }
}

/// A valid combination of track flags.
#[derive(Clone, Copy)]
pub struct Flags(u8);

impl Flags {
    pub fn parse<T>(flags: u8, buffer: Option<&Buffer<'_, T>>) -> Result<Flags, Error> {
        let is_empty = buffer.is_some_and(|buffer| !buffer.items.is_null() && *buffer.count == 0);
        Error::InvalidParam.when(is_empty && flags & CURRENT != 0)?;
        check_flags(flags.into(), (CURRENT | CHANGES | CHANGES_ONLY).into())?;
        Error::BadFlags.when(flags == 0 || flags & !CURRENT == CHANGES | CHANGES_ONLY)?;
        Ok(Flags(flags))
    }

    pub fn wants_current(self) -> bool {
        self.0 & CURRENT != 0
    }

    fn wants_changes(self) -> bool {
        self.0 != CURRENT
    }

    pub fn needs_callback(self, has_buffer: bool) -> bool {
        self.wants_changes() || !has_buffer
    }
}

/// The topics that a handle tracks.
#[derive(Default)]
pub struct Tracks(Mutex<BTreeMap<Topic, Flags>>);

impl Tracks {
    /// Starts tracking if `flags` ask for changes, and returns the current value of the topic.
    /// Otherwise it only sends `query`, which reads that value.
    pub fn start<S: Service>(
        &self,
        session: &Session<S>,
        topic: Topic,
        query: Request,
        flags: Flags,
    ) -> Outcome {
        if !flags.wants_changes() {
            return session.call(query);
        }
        // Store the flags first: another thread can dispatch a change before this call returns.
        let old = lock(&self.0).insert(topic.clone(), flags);
        session.call(Request::Watch(topic.clone())).inspect_err(|_| {
            if old.is_none() {
                self.forget(&topic);
            }
        })
    }

    pub fn stop<S: Service>(&self, session: &Session<S>, topic: Topic) -> Result<(), Error> {
        self.forget(&topic);
        session.call(Request::Unwatch(topic)).map(drop)
    }

    pub fn forget(&self, topic: &Topic) {
        lock(&self.0).remove(topic);
    }

    /// The items for a callback, or `None` if the topic is not tracked.
    pub fn select<T>(
        &self,
        topic: &Topic,
        mut items: Vec<T>,
        has_changed: fn(&T) -> bool,
    ) -> Option<Vec<T>> {
        let Flags(flags) = *lock(&self.0).get(topic)?;
        items.retain(|item| flags & CHANGES != 0 || has_changed(item));
        Some(items)
    }
}
