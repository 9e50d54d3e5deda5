//! The job of a change without a trial that must [stop](crate::jobs::stops) resources first.

#[cfg(test)]
mod tests;

use admin::review::Force;
use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::model::Time;
use xml::Element;

use crate::ClusterSnapshot;
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::deferred::{Deferred, Next};
use crate::jobs::stops::Stops;
use crate::jobs::{OVERDUE_S, Step, Watch, after};

/// The record of the job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Deletion(Deferred);

impl Job for Deletion {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Deletion;
    // The tools of all releases mask a value whose name begins with `passw`.
    const ATTRIBUTE: &str = "password_state";

    fn stuck_at(&self) -> Option<Time> {
        Some(after(self.0.stops.deadline, OVERDUE_S))
    }

    fn summary(&self) -> String {
        self.0.summary()
    }
}

impl Deletion {
    /// The job that stops these resources, and then changes the CIB of `snapshot` to `wanted`. Also
    /// returns the CIB that begins the stops; the caller stores the job in it.
    pub fn begin(
        snapshot: &ClusterSnapshot,
        (resources, wanted): (Vec<String>, &Element),
        force: Force,
        timeout_s: u32,
    ) -> (Deletion, Element) {
        let stops = Stops::new(resources, &snapshot.cib, snapshot.now, timeout_s);
        let marked = stops.marked(&snapshot.cib);
        (Deletion(Deferred::new(stops, (&snapshot.cib, wanted), force)), marked)
    }

    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        self.step(snapshot, self.0.next(snapshot))
    }

    /// Lets the resources run again, without the change.
    pub fn cancel(&self, snapshot: &ClusterSnapshot) -> Step {
        self.end(snapshot, self.0.stops.unmarked(&snapshot.cib))
    }

    fn step(&self, snapshot: &ClusterSnapshot, next: Next) -> Step {
        match next {
            Next::Wait(what) => Step::Wait(what),
            Next::Commit(cib) => self.end(snapshot, cib),
            Next::Abandon(_) => self.cancel(snapshot),
        }
    }

    fn end(&self, snapshot: &ClusterSnapshot, mut cib: Element) -> Step {
        if self.is_stored(&snapshot.cib) {
            Deletion::confine(&snapshot.cib, &mut cib);
            Deletion::remove(&mut cib);
        }
        Step::Change(Vec::new(), cib)
    }

    fn is_stored(&self, cib: &Element) -> bool {
        Deletion::of(cib).is_ok_and(|it| it.as_ref() == Some(self))
    }
}

/// A deletion whose stops have begun.
#[derive(Clone, Debug)]
pub struct Begun {
    pub(crate) deletion: Deletion,
    /// If not, only [`follow`](Self::follow) performs its steps.
    pub(crate) is_stored: bool,
}

impl Begun {
    /// The resources that stop first, for a sentence.
    pub fn names(&self) -> String {
        self.deletion.0.stops.names()
    }

    /// Returns when the change is committed. `waiting` receives the progress.
    ///
    /// # Errors
    /// The change was abandoned, the stops are overdue, or the connection is lost.
    pub fn follow(&self, watch: &mut Watch, waiting: &mut dyn FnMut(&str)) -> Result<()> {
        self.follow_until(watch, waiting, &|| false)
    }

    /// Like [`follow`](Self::follow). Once `is_interrupted` holds, it abandons the change.
    pub(crate) fn follow_until(
        &self,
        watch: &mut Watch,
        waiting: &mut dyn FnMut(&str),
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<()> {
        let (deletion, change) = (&self.deletion, &self.deletion.0);
        let (mut why, mut is_written) = (None, false);
        while !is_written {
            if change.stops.is_overdue(&watch.snapshot) {
                let detail = format!("The stop of {} has not ended in time.", self.names());
                return Err(Error::new(ErrorKind::Busy, detail)
                    .with_help("`quorate status` shows why, and `quorate jobs` what is left."));
            }
            if !self.is_stored || deletion.is_stored(&watch.snapshot.cib) {
                let next = match is_interrupted() {
                    true => Next::Abandon("The command was interrupted.".into()),
                    false => change.next(&watch.snapshot),
                };
                if let Next::Abandon(it) = &next {
                    why = Some(it.clone());
                }
                let commits = matches!(next, Next::Commit(_));
                match deletion.step(&watch.snapshot, next) {
                    Step::Wait(what) => waiting(&what),
                    Step::Change(_, cib) => is_written = watch.write(&cib)?,
                }
                if is_written && commits {
                    return Ok(());
                }
            } else if Deletion::of(&watch.snapshot.cib).is_ok() {
                break;
            } else {
                // Access control hides the job from a user who may not read all objects.
                waiting("the cluster to finish the change");
            }
            watch.update()?;
        }
        // A restart has no change by which to recognize that it was abandoned.
        match change.is_committed(&watch.snapshot.cib) && !(change.is_restart() && why.is_some()) {
            true => Ok(()),
            false => Err(Error::new(ErrorKind::Conflict, change.failure(why))),
        }
    }
}
