//! The jobs that are [stored in the CIB](status::jobs).
//!
//! Each kind of job is one module, which has its record, the decision on its next [`Step`], and the
//! function with which a command follows it:
//!
//! | module | job |
//! |---|---|
//! | [`trial`] | reverts a change that stops a service |
//! | [`deletion`] | stops resources before a change deletes them, or for a restart |
//! | [`relocation`] | removes the constraint of a move |
//! | [`unit_tasks`] | runs `systemctl` on the nodes |
//! | [`failover_test`] | moves a service through all nodes |
//! | [`push`] | replaces the files of a service on all nodes |
//! | [`turns`] | takes one node out of the cluster for planned work |
//!
//! A decision is a pure function of the record and a [`ClusterSnapshot`]. A [`Watch`] keeps that up
//! to date, and performs the steps. The command that created a job performs them at once. The
//! worker on each node performs those that stay undone ([`takeover`]). A step's change applies only
//! to the CIB version that it was decided on, so it happens only once.

pub mod ages;
mod cancellation;
mod deferred;
pub mod deletion;
pub mod failover_test;
pub mod push;
pub mod relocation;
pub(crate) mod restart;
mod snapshot;
pub mod stops;
pub mod takeover;
pub mod trial;
pub mod turns;
pub mod unit_tasks;
mod watch;

use std::time::Duration;

use status::model::Time;
use xml::Element;

use crate::Effect;

pub use cancellation::Cancellation;
pub use snapshot::ClusterSnapshot;
pub use watch::{Watch, await_join};

/// The CIB may look idle between an action's result and the attributes that follow from it.
pub const QUIET: Duration = Duration::from_secs(1);

/// What a job needs next.
#[derive(Debug, PartialEq)]
pub enum Step {
    /// Nothing is to be done yet. The text says what the job waits for, such as "db to stop on n1".
    Wait(String),
    /// Writes this CIB, then sends the requests. Sent first, they would outdate the write, and the
    /// step would repeat.
    Change(Vec<Effect>, Element),
}

impl Step {
    /// The step that makes this change to the CIB, and sends no request.
    pub(crate) fn edit(snapshot: &ClusterSnapshot, edit: impl FnOnce(&mut Element)) -> Step {
        let mut cib = snapshot.cib.clone();
        edit(&mut cib);
        Step::Change(Vec::new(), cib)
    }
}

/// The nodes end a stage at its deadline. If they have not after this time, they cannot.
pub(crate) const OVERDUE_S: u32 = 60;

/// The deadline of a stage that begins now.
pub(crate) fn after(now: Time, seconds: u32) -> Time {
    Time::from_s(now.s() + i64::from(seconds))
}

/// The beginning of a stage with this deadline and limit.
pub(crate) fn before(deadline: Time, seconds: u32) -> Time {
    Time::from_s(deadline.s() - i64::from(seconds))
}
