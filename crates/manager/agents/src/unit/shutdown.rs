//! Ends a deadlock at the host's shutdown. systemd stops sockets, paths, mounts and early services
//! after Pacemaker, while Pacemaker waits for their stops. The timeout would get the node fenced.

use std::collections::BTreeSet;

use dbus::{CallError, Value};

use super::service::{elements, number};
use super::{MANAGER, OBJECT, PACEMAKER_UNITS, SYSTEMD, Systemd};

impl Systemd<'_> {
    /// The cluster's drop-in orders the unit's stop after Pacemaker's, and systemd still has it. A
    /// reload ends that order, but is needed only if the stop must wait for other jobs, too.
    pub(super) fn stop_before_pacemaker(&mut self, unit: &str, job: &str) -> Result<(), CallError> {
        let Some(Ok(id)) = job.rsplit('/').next().map(str::parse) else { return Ok(()) };
        let earlier = self.ordered_jobs("GetJobBefore", id)?;
        if earlier.is_empty() {
            return Ok(());
        }
        let own = self.pacemaker_jobs()?;
        if earlier.is_subset(&own) {
            self.manager("StopUnit", &[unit, "ignore-dependencies"])?;
        } else if !earlier.is_disjoint(&own) {
            self.reload()?;
        }
        Ok(())
    }

    pub(super) fn pacemaker_jobs(&mut self) -> Result<BTreeSet<u32>, CallError> {
        let mut jobs = BTreeSet::new();
        for unit in PACEMAKER_UNITS.split(' ') {
            let path = self.load(unit)?;
            jobs.extend(self.job_of(&path)?.map(|(id, _)| id));
        }
        Ok(jobs)
    }

    /// Lets a stop job run if all the jobs before it wait for Pacemaker's stop. Other jobs, such as
    /// the stops of a mount's users, still come first.
    pub(super) fn unblock_stop(&mut self, unit: &str, job: u32) -> Result<(), CallError> {
        let earlier = self.ordered_jobs("GetJobBefore", job)?;
        if !earlier.is_empty() && earlier.is_subset(&self.jobs_from_pacemaker()?) {
            // systemd merges this request into the job.
            self.manager("StopUnit", &[unit, "ignore-dependencies"])?;
        }
        Ok(())
    }

    /// Pacemaker's job, and all that cannot run before it has ended.
    fn jobs_from_pacemaker(&mut self) -> Result<BTreeSet<u32>, CallError> {
        let (mut found, mut pending) = (BTreeSet::new(), Vec::from_iter(self.pacemaker_jobs()?));
        while let Some(job) = pending.pop() {
            if found.insert(job) {
                pending.extend(self.ordered_jobs("GetJobAfter", job)?);
            }
        }
        Ok(found)
    }

    fn ordered_jobs(&mut self, method: &str, job: u32) -> Result<BTreeSet<u32>, CallError> {
        let list = self.bus.call(SYSTEMD, OBJECT, Some(MANAGER), method, &[Value::U32(job)])?;
        // Each entry begins with the job's id.
        let ids = list.iter().flat_map(elements).filter_map(|it| number(elements(it).first()?));
        Ok(ids.filter_map(|id| id.try_into().ok()).collect())
    }
}
