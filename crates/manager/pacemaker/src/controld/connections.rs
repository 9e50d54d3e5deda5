//! The controller's connections to the other daemons, and its clients.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Time;

use super::output::Service;
use super::timers::due;

/// The delay between attempts to connect to a daemon.
const RETRY: Duration = Duration::from_millis(50);
/// Attempts before giving up: one minute in total.
const TRIES_MAX: u32 = 1200;
/// The delay before the first attempt after the fencer's connection was lost.
const FENCER_RECONNECT: Duration = Duration::from_millis(500);

/// What to do about a missing connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Attempt {
    Connect,
    /// An attempt has no result yet, or the retry delay after a failed one is running.
    Wait,
    GiveUp {
        tries: u32,
    },
}

#[derive(Debug, Default)]
pub(super) struct Connections {
    connected: BTreeSet<Service>,
    /// Attempts without a result yet.
    connecting: BTreeSet<Service>,
    tries: BTreeMap<Service, u32>,
    /// The end of the retry delay after a failed attempt.
    retry_at: Option<Time>,
    /// The next attempt to connect to the fencer. Separate from `retry_at` because no action of the
    /// state machine waits for the fencer.
    fencer_retry_at: Option<Time>,
    /// The ids of the IPC clients that have sent a request.
    clients: BTreeSet<String>,
}

impl Connections {
    pub(super) fn has(&self, service: Service) -> bool {
        self.connected.contains(&service)
    }

    /// Whether the latest attempt to connect has failed.
    pub(super) fn has_failed(&self, service: Service) -> bool {
        self.tries.contains_key(&service)
    }

    /// Returns whether the daemon was connected.
    pub(super) fn remove(&mut self, service: Service) -> bool {
        self.connected.remove(&service)
    }

    pub(super) fn attempt(&mut self, service: Service) -> Attempt {
        let tries = self.tries.get(&service).copied().unwrap_or(0);
        if tries >= TRIES_MAX {
            Attempt::GiveUp { tries }
        } else if self.retry_at.is_none() && self.connecting.insert(service) {
            Attempt::Connect
        } else {
            Attempt::Wait
        }
    }

    pub(super) fn handle_result(&mut self, now: Time, service: Service, ok: bool) {
        self.connecting.remove(&service);
        if ok {
            self.connected.insert(service);
            self.tries.remove(&service);
            if service != Service::Fencer {
                self.retry_at = None;
            }
        } else if service == Service::Fencer {
            self.fencer_retry_at = Some(now + RETRY);
        } else {
            *self.tries.entry(service).or_default() += 1;
            self.retry_at.get_or_insert(now + RETRY);
        }
    }

    pub(super) fn reconnect_fencer(&mut self, now: Time) {
        self.fencer_retry_at = Some(now + FENCER_RECONNECT);
    }

    /// Returns whether to connect to the fencer now.
    pub(super) fn handle_timeout(&mut self, now: Time) -> bool {
        // Clearing the timer is enough: stalled actions are retried after every event.
        due(&mut self.retry_at, now);
        due(&mut self.fencer_retry_at, now) && !self.has(Service::Fencer)
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        self.retry_at.into_iter().chain(self.fencer_retry_at).min()
    }

    pub(super) fn add_client(&mut self, id: &str) {
        self.clients.insert(id.to_owned());
    }

    pub(super) fn has_client(&self, id: &str) -> bool {
        self.clients.contains(id)
    }

    pub(super) fn retain_clients(&mut self, alive: &[String]) {
        self.clients.retain(|client| alive.contains(client));
    }
}
