//! Event channels.

use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::time::Duration;

use ais::Error;
use ais::protocol::events::{Content, Event, EventCommand, Filter};
use ais::protocol::{Command, Notice, Reply, Request};

use crate::connection::{Connection, next_number};

/// An open event channel.
pub struct Channel {
    connection: Connection,
    handle: u64,
}

impl Channel {
    /// Opens a channel, and creates it if necessary.
    ///
    /// # Errors
    /// As [`Connection::open`]. [`Error::Access`] if `name` is
    /// [`CLUSTER_CHANNEL`](crate::CLUSTER_CHANNEL) and this user may not read that channel.
    pub fn open(name: impl AsRef<[u8]>) -> Result<Channel, Error> {
        let (connection, handle, name) = (Connection::open()?, next_number(), name.as_ref().into());
        connection.change(Command::Event(EventCommand::Open { handle, name, create: true }))?;
        Ok(Channel { connection, handle })
    }

    /// Publishes an event and returns its id.
    ///
    /// # Errors
    /// [`Error::TooBig`] for more than 64 KiB of data.
    pub fn publish(&self, content: Content) -> Result<u64, Error> {
        let publish = EventCommand::Publish { handle: self.handle, content };
        match self.connection.change(Command::Event(publish))? {
            Reply::Number(id) => Ok(id),
            _ => Err(Error::Library),
        }
    }

    /// Subscribes to the events that pass all filters. Each filter tests the entry of
    /// [`Content::patterns`] at the same position. Earlier events whose [`Content::retention`] has
    /// not expired are delivered first.
    pub fn subscribe(&self, filters: Vec<Filter>) -> Result<(), Error> {
        let (handle, id) = (self.handle, next_number() as u32);
        self.connection.call(&Request::Subscribe { handle, id, filters }).map(drop)
    }

    /// Waits for the next event. Returns `None` after the timeout. An event with
    /// [`LOST_ID`](crate::LOST_ID) reports that others were missed.
    pub fn receive(&self, timeout: Option<Duration>) -> Result<Option<Event>, Error> {
        Ok(match self.connection.notice(timeout)? {
            Some(Notice::Event { event, .. }) => Some(Arc::unwrap_or_clone(event)),
            _ => None,
        })
    }

    /// Readable while an event waits.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.connection.fd()
    }
}
