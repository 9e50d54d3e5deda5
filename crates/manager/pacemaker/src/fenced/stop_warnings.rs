//! Sends this node's [`StopWarning`], and receives those of the others.

use std::fs;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use base::Time;
use base::paths::STOP_WARNING;
use cib::fencing::stop_warning::{GROUP, StopWarning};
use corosync_client::CsError;
use corosync_client::cpg::{Cpg, Event};

use crate::cluster::wire;

/// The engine accepts no message while a ring forms.
const RETRY: Duration = Duration::from_millis(50);

pub(super) struct StopWarnings {
    cpg: Cpg,
    /// `None` until the CIB was read.
    current: Option<StopWarning>,
    send_at: Option<Time>,
}

impl StopWarnings {
    /// From then on, this node's service leaves the file to the fencer.
    pub fn join() -> Result<StopWarnings, CsError> {
        let mut cpg = wire::patiently(Cpg::connect)?;
        wire::patiently(|| cpg.join(GROUP, 0))?;
        // It is usually absent.
        let _ = fs::remove_file(&STOP_WARNING);
        Ok(StopWarnings { cpg, current: None, send_at: None })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.cpg.fd()
    }

    pub fn next_deadline(&self) -> Option<Time> {
        self.send_at
    }

    pub fn set(&mut self, now: Time, warning: StopWarning) {
        if self.current.as_ref() != Some(&warning) {
            (self.current, self.send_at) = (Some(warning), Some(now));
            self.send(now);
        }
    }

    /// Sends the warning with which the fencer exits, and leaves it to this node's service.
    pub fn set_last(&mut self, now: Time, warning: StopWarning) {
        if warning.may_leave_active
            && let Err(error) = fs::write(&STOP_WARNING, warning.to_bytes())
        {
            base::warning!(
                "Cannot write {STOP_WARNING}: {error}. Nodes that start later may not learn that \
                 sbd does not reset this one. Start Pacemaker here before you start them"
            );
        }
        self.set(now, warning);
    }

    pub fn receive(&mut self, now: Time) -> Result<Vec<StopWarning>, CsError> {
        let mut warnings = Vec::new();
        while let Some(event) = self.cpg.dispatch()? {
            match event {
                Event::Confchg { .. } => self.send_at = Some(now),
                Event::Deliver { message, .. } => warnings.extend(StopWarning::parse(&message)),
                Event::TotemConfchg { .. } => {}
            }
        }
        Ok(warnings)
    }

    /// Does nothing unless a message is due.
    pub fn send(&mut self, now: Time) {
        if self.send_at.take_if(|at| *at <= now).is_some()
            && let Some(warning) = &self.current
            && self.cpg.mcast(&[&warning.to_bytes()]).is_err()
        {
            self.send_at = Some(now + RETRY);
        }
    }
}
