//! One AMF component on this node: its registration, its health checks and its monitored processes.

use std::collections::BTreeMap;
use std::time::Duration;

use base::Time;

use crate::error::Error;
use crate::ids::{Bytes, Nanos};
use crate::limits;
use crate::protocol::components::{ComponentStatus, Definition, Failure, HaState, Recovery};

/// A shorter period would keep the daemon busy.
const PERIOD_MIN: Duration = Duration::from_millis(10);

/// Converts a health check's period or duration, and raises it to at least `PERIOD_MIN`.
fn span(nanos: Nanos) -> Duration {
    Duration::from_nanos(nanos.max(0).unsigned_abs()).max(PERIOD_MIN)
}

pub(super) struct Registration {
    pub client: u64,
    /// The component that has registered this one on its behalf, and receives its callbacks.
    pub proxy: Option<Bytes>,
}

/// A health check that a client has started. With `is_invoked`, the daemon invokes the component's
/// callback periodically. Otherwise the component must confirm its health unprompted.
struct Check {
    client: u64,
    is_invoked: bool,
    recovery: Recovery,
    period: Duration,
    /// The time that the component has for its answer.
    duration: Duration,
    /// Whether the component fails at the deadline. Otherwise its callback is invoked then.
    awaits_answer: bool,
    deadline: Time,
}

impl Check {
    fn schedule(&mut self, now: Time) {
        self.awaits_answer = !self.is_invoked;
        self.deadline =
            now + self.period + if self.is_invoked { Duration::ZERO } else { self.duration };
    }
}

/// A monitored process. The component fails if the process ends in one of the ways in `exits`, a
/// set of `protocol::components::exits` bits.
struct Monitor {
    /// The process that was named in the request: this one or an ancestor.
    root: u32,
    exits: u32,
    recovery: Recovery,
}

#[derive(Default)]
pub(super) struct Component {
    /// `None` if a proxy has registered it before its resource was started.
    pub definition: Option<Definition>,
    pub registration: Option<Registration>,
    pub state: Option<HaState>,
    /// The component was asked to terminate, so no more failures are recorded.
    pub is_terminating: bool,
    pub failure: Option<Failure>,
    checks: BTreeMap<Bytes, Check>,
    monitors: BTreeMap<u32, Monitor>,
}

impl Component {
    pub fn status(&self) -> ComponentStatus {
        let (state, failure) = (self.state, self.failure.clone());
        ComponentStatus { is_registered: self.registration.is_some(), state, failure }
    }

    pub fn csi(&self) -> Option<&Bytes> {
        self.definition.as_ref().map(|definition| &definition.csi)
    }

    /// Records a failure, unless the recorded one has a recovery of the same or a higher rank.
    pub fn fail(&mut self, recovery: Recovery, reason: String) {
        let is_new = self.failure.as_ref().is_none_or(|old| old.recovery.rank() < recovery.rank());
        if is_new && !self.is_terminating {
            self.failure = Some(Failure { recovery, reason });
        }
    }

    pub fn start_check(
        &mut self,
        now: Time,
        client: u64,
        key: Bytes,
        is_invoked: bool,
        recovery: Recovery,
    ) -> Result<(), Error> {
        let mut configured = self.definition.iter().flat_map(|it| &it.healthchecks);
        let found = configured.find(|check| check.key == key).ok_or(Error::NotExist)?;
        Error::Exist.when(self.checks.contains_key(&key))?;
        let (period, duration) = (span(found.period), span(found.duration));
        let mut check = Check {
            client,
            is_invoked,
            recovery,
            period,
            duration,
            awaits_answer: false,
            deadline: now,
        };
        check.schedule(now);
        self.checks.insert(key, check);
        Ok(())
    }

    fn own_check(&mut self, client: u64, key: &Bytes) -> Result<&mut Check, Error> {
        let check = self.checks.get_mut(key).ok_or(Error::NotExist)?;
        Error::InvalidParam.when(check.client != client).map(|()| check)
    }

    pub fn stop_check(&mut self, client: u64, key: &Bytes) -> Result<(), Error> {
        self.own_check(client, key)?;
        self.checks.remove(key);
        Ok(())
    }

    /// Records the result of a check. `is_invoked` is set if it responds to a callback.
    pub fn confirm(
        &mut self,
        now: Time,
        client: u64,
        key: &Bytes,
        is_invoked: bool,
        is_healthy: bool,
    ) -> Result<(), Error> {
        let check = self.own_check(client, key)?;
        Error::NotExist.when(check.is_invoked != is_invoked)?;
        check.schedule(now);
        let recovery = check.recovery;
        if !is_healthy {
            self.fail(recovery, format!("health check {key:?} failed"));
        }
        Ok(())
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.checks.values().map(|check| check.deadline).min()
    }

    /// Records a failure for each check whose answer is overdue. Returns the client and the key of
    /// each check whose callback is to be invoked now.
    pub fn run_checks(&mut self, now: Time) -> Vec<(u64, Bytes)> {
        let late =
            self.checks.extract_if(.., |_, check| check.deadline <= now && check.awaits_answer);
        for (key, check) in late.collect::<Vec<_>>() {
            self.fail(check.recovery, format!("health check {key:?} timed out"));
        }
        let due = self.checks.iter_mut().filter(|(_, check)| check.deadline <= now);
        let invoke = |(key, check): (&Bytes, &mut Check)| {
            (check.awaits_answer, check.deadline) = (true, now + check.duration);
            (check.client, key.clone())
        };
        due.map(invoke).collect()
    }

    pub fn on_disconnect(&mut self, client: u64) {
        self.checks.retain(|_, check| check.client != client);
        if let Some(registration) = self.registration.take_if(|it| it.client == client) {
            let who = if registration.proxy.is_some() { "its proxy" } else { "its process" };
            self.fail(Recovery::None, format!("{who} has ended or closed the connection"));
        }
    }

    pub fn start_monitor(
        &mut self,
        pids: &[u32],
        exits: u32,
        recovery: Recovery,
    ) -> Result<(), Error> {
        let root = *pids.first().ok_or(Error::InvalidParam)?;
        Error::NoResources.when(self.monitors.len() + pids.len() > limits::MONITORED_PROCESSES)?;
        for pid in pids {
            let exits = exits | self.monitors.get(pid).map_or(0, |old| old.exits);
            self.monitors.insert(*pid, Monitor { root, exits, recovery });
        }
        Ok(())
    }

    pub fn stop_monitor(
        &mut self,
        pid: Option<u32>,
        with_descendants: bool,
        exits: u32,
    ) -> Result<(), Error> {
        let mut is_found = false;
        self.monitors.retain(|own, monitor| {
            if pid.is_none_or(|pid| pid == *own || with_descendants && pid == monitor.root) {
                is_found = true;
                monitor.exits &= !exits;
            }
            monitor.exits != 0
        });
        Error::NotExist.when(!is_found)
    }

    pub fn monitored(&self) -> impl Iterator<Item = u32> {
        self.monitors.keys().copied()
    }

    pub fn on_exit(&mut self, pid: u32, exits: u32) {
        if let Some(monitor) = self.monitors.remove(&pid).filter(|it| it.exits & exits != 0) {
            self.fail(monitor.recovery, format!("process {pid} has ended"));
        }
    }
}
