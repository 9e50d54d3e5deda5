//! Waits for a change of the CIB, or of the requests for new checks of readiness.
//!
//! The worker needs to know only that something has changed. So it accepts one notification, and
//! subscribes again just before it reads. A busy cluster thus costs a few requests in each second
//! instead of a message for each change, also on a remote node, and an idle one costs nothing.

use std::io;
use std::time::Duration;

use base::Time;
use cib::jobs::{ELEMENT, PREFIX, WORKER};
use cib::{CibVersion, ResultCode};
use pacemaker_client::ClientError;
use pacemaker_client::attrd::{Attrd, Update, Which};
use pacemaker_client::cib::{Live, Op, Request, call};
use pacemaker_client::client::DEFAULT_TIMEOUT;
use pacemaker_client::readiness::{Part, REQUESTS, Requests};
use qb::mainloop::{Interest, Loop, Token};

/// The shortest time between two reads.
const READ_INTERVAL: Duration = Duration::from_millis(250);
/// For an attribute manager that sends no events. A remote node may be connected to one.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// What the worker needs to know about the cluster.
pub(crate) struct Reading {
    pub version: CibVersion,
    pub has_jobs: bool,
    pub requests: Requests,
}

/// The connections to the CIB manager and the attribute manager.
pub(crate) struct Changes {
    cib: Live,
    attrd: Attrd,
    is_subscribed: bool,
    read_at: Time,
    /// `None` until a daemon reports a change.
    next_read: Option<Time>,
}

impl Changes {
    /// Connects, and lets `event_loop` report the events of both daemons as `token`.
    pub fn connect(event_loop: &Loop, token: Token, now: Time) -> Result<Changes, ClientError> {
        let (attrd, cib) = (Attrd::connect(WORKER)?, Live::connect("cib_ro", WORKER)?);
        let add = |fd| -> io::Result<()> { event_loop.add(fd, token, Interest::READ) };
        add(cib.fd()).and_then(|()| add(attrd.fd()))?;
        Ok(Changes { cib, attrd, is_subscribed: false, read_at: now, next_read: Some(now) })
    }

    /// Call it when a connection is readable.
    pub fn handle_events(&mut self) -> Result<(), ClientError> {
        if std::mem::take(&mut self.is_subscribed) {
            self.cib.notify("cib_diff_notify", false)?;
        }
        while self.cib.try_event()?.is_some() {}
        self.attrd.discard_events()?;
        self.next_read = Some(self.read_at + READ_INTERVAL);
        Ok(())
    }

    /// When to call [`read_if_due`](Self::read_if_due).
    pub fn next_deadline(&self) -> Option<Time> {
        self.next_read
    }

    /// Every change is either in the result, or causes an event.
    pub fn read_if_due(&mut self, now: Time) -> Result<Option<Reading>, ClientError> {
        if self.next_read.is_none_or(|due| now < due) {
            return Ok(None);
        }
        if !std::mem::replace(&mut self.is_subscribed, true) {
            self.cib.subscribe()?;
        }
        let sends_events = self.attrd.watch(REQUESTS)?;
        (self.read_at, self.next_read) = (now, (!sends_events).then(|| now + POLL_INTERVAL));
        let root = self.query(None, 0).map_err(ClientError::Rc)?;
        let version = CibVersion::of(&root.ok_or(ClientError::Rc(ResultCode::EPROTO))?);
        let (has_jobs, requests) = (self.has_jobs()?, Requests::read(&mut self.attrd)?);
        Ok(Some(Reading { version, has_jobs, requests }))
    }

    fn has_jobs(&mut self) -> Result<bool, ClientError> {
        let jobs = format!(
            "/cib/status/{ELEMENT}|/cib/configuration/alerts/alert[starts-with(@id,'{PREFIX}')]"
        );
        match self.query(Some(&jobs), call::XPATH) {
            Ok(found) => Ok(found.is_some()),
            // Roles can hide the jobs from a remote node.
            Err(ResultCode::ENXIO | ResultCode::EACCES) => Ok(false),
            Err(rc) => Err(ClientError::Rc(rc)),
        }
    }

    /// Reads elements without their children, so the reply is short even if the CIB is large.
    fn query(
        &mut self,
        section: Option<&str>,
        options: u32,
    ) -> Result<Option<xml::Element>, ResultCode> {
        let options = options | call::NO_CHILDREN | call::SCOPE_LOCAL;
        let query = Request { section, options, ..Request::default() };
        self.cib.call(Op::Query, &query, DEFAULT_TIMEOUT).map_err(|failure| failure.rc)
    }

    /// Publishes a report for a round of checks that could not connect to the daemons.
    pub fn publish(&mut self, part: Part, report: &str) -> Result<(), ClientError> {
        let update = Update { value: Some(report), is_private: true, ..Update::default() };
        self.attrd.update(Which::Name(part.attribute()), &update)
    }
}
