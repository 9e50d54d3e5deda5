//! Finds the step that a node performs in place of a job's command.

use status::jobs::Job;
use status::jobs::turn::Turn;

use super::deletion::Deletion;
use super::failover_test::FailoverTest;
use super::push::Push;
use super::relocation::Relocation;
use super::trial::Trial;
use super::turns::{self, DecidingHost};
use super::unit_tasks::UnitTasks;
use super::{ClusterSnapshot, Step};

/// The first change that a job needs. An unreadable job is left to a node that can read it.
pub fn due(snapshot: &ClusterSnapshot, here: &DecidingHost) -> Option<Step> {
    let converted = status::jobs::alerts::convert(&snapshot.cib).filter(|_| snapshot.can_decide());
    let steps = [
        converted.map(|cib| Step::Change(Vec::new(), cib)),
        Trial::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Deletion::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Relocation::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        FailoverTest::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        UnitTasks::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Push::of(&snapshot.cib).ok().flatten().map(|job| job.next(snapshot)),
        Turn::of(&snapshot.cib).ok().flatten().map(|job| turns::next(&job, snapshot, here)),
    ];
    steps.into_iter().flatten().find(|step| matches!(step, Step::Change(..)))
}
