//! A daemon's connection to the CIB manager, which is re-established when the manager restarts.

use std::time::Duration;

use base::Time;
use base::log::Priority;
use pacemaker_client::cib::Live;
use qb::mainloop::{self, Interest, Loop, Token};

/// A connection, or the time of the next attempt. The simulator has its own connection type `C`.
pub struct CibLink<C = Live> {
    connection: Option<C>,
    retry_at: Time,
    retry_delay: Duration,
}

impl<C> CibLink<C> {
    /// Without a connection, the first attempt is due immediately.
    pub fn new(connection: Option<C>, retry_delay: Duration) -> Self {
        CibLink { connection, retry_at: Time::ZERO, retry_delay }
    }

    pub fn connection(&mut self) -> Option<&mut C> {
        self.connection.as_mut()
    }

    /// The time of the next attempt; `None` while connected.
    pub fn next_deadline(&self) -> Option<Time> {
        self.connection.is_none().then_some(self.retry_at)
    }

    pub fn is_retry_due(&self, now: Time) -> bool {
        self.next_deadline().is_some_and(|at| at <= now)
    }

    /// Stores the result of an attempt, and returns whether it succeeded.
    pub fn record_attempt(&mut self, now: Time, connection: Option<C>) -> bool {
        self.retry_at = now + self.retry_delay;
        self.connection = connection;
        self.connection.is_some()
    }

    /// Removes the connection, if any, and schedules the next attempt.
    pub fn disconnect(&mut self, now: Time) -> Option<C> {
        let connection = self.connection.take()?;
        self.retry_at = now + self.retry_delay;
        Some(connection)
    }
}

impl CibLink<Live> {
    /// Calls `connect` if an attempt is due. Returns true if a new connection was added to `lp`.
    pub fn reconnect(&mut self, lp: &Loop, token: Token, connect: fn() -> Option<Live>) -> bool {
        let now = mainloop::now();
        if !self.is_retry_due(now) {
            return false;
        }
        let connection = connect().filter(|cib| {
            lp.add(cib.fd(), token, Interest::READ)
                .inspect_err(|error| {
                    base::error!("Cannot poll the CIB connection: {error}; reconnecting")
                })
                .is_ok()
        });
        self.record_attempt(now, connection)
    }

    /// Logs the loss of the connection at `priority` and removes it from `lp`.
    pub fn close(&mut self, lp: &Loop, priority: Priority) {
        let Some(cib) = self.disconnect(mainloop::now()) else { return };
        base::log!(priority, "Lost connection to the CIB manager, reconnecting");
        if let Err(error) = lp.remove(cib.fd()) {
            base::debug!("Cannot stop polling the CIB connection: {error}");
        }
    }
}
