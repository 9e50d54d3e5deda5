//! Mirrors `quorate service add`, `remove` and `test`.

use admin::review::Force;
use generate::parts::pairs;
use plans::ClusterSnapshot;
use plans::jobs::Step;
use plans::jobs::deletion::Deletion;
use plans::jobs::failover_test::{FailoverTest, Route, Stage, active_node};
use plans::jobs::trial::{Limits, Trial};
use plans::jobs::unit_tasks::{Action, Task, UnitTasks};
use plans::service::{Parts, define, group_of};
use status::jobs::Job;
use status::last_test::TestResult;
use xml::Element;

use super::TIMEOUT_S;
use crate::stack::agents::BROKEN;
use crate::whole::mix::SERVICE;

pub(super) const ADDED: &str = "new";
pub(super) const ADDED_UNIT: &str = "new-unit";
const UNIT: &str = "unit";

/// With `is_broken`, the unit starts and its check does not.
pub(super) fn add(snapshot: &ClusterSnapshot, is_broken: bool, owner: &str) -> Option<Element> {
    let parts = Parts { units: vec![UNIT.into()], check: Some("true".into()), ..Parts::default() };
    group_of(&snapshot.cib, ADDED).is_none().then_some(())?;
    let mut cib = define(&snapshot.cib, ADDED, &parts, &Default::default()).ok()?;
    let group = cib.at_mut(&["configuration", "resources"])?.child_with_id_mut("group", ADDED)?;
    let check = group.child_with_id_mut("primitive", "new-check")?;
    check.push(pairs("instance_attributes", "new-fault", &[(BROKEN, &is_broken.to_string())]));
    let limits = Limits { timeout_s: TIMEOUT_S, covers_monitors: false, ..Limits::default() };
    let (trial, added) = (Trial::begin(snapshot, &cib, limits).ok()?, [ADDED_UNIT, "new-check"]);
    let mut cib =
        trial.first_write(snapshot, (&cib, &added.map(Into::into)), Force::No, owner).ok()?;
    let tasks = [Action::Restore, Action::Disable].map(|it| Task::new("n1", UNIT, it));
    UnitTasks::add(&mut cib, &tasks, owner, snapshot.now).ok()?;
    Some(cib)
}

pub(super) fn follow_add(snapshot: &ClusterSnapshot) -> Option<Step> {
    let of_trial = Trial::of(&snapshot.cib).ok()?.map(|it| it.next(snapshot));
    of_trial.or_else(|| Some(UnitTasks::of(&snapshot.cib).ok()??.next(snapshot)))
}

/// Mirrors `commit::write`, for a service that must stop first.
pub(super) fn remove(snapshot: &ClusterSnapshot, owner: &str) -> Option<Element> {
    let mut wanted = snapshot.cib.clone();
    wanted.at_mut(&["configuration", "resources"])?.retain_children(|it| it.id() != Some(ADDED));
    let stops = plans::jobs::stops::needed(&snapshot.cib, &wanted, snapshot.now).ok()?;
    (!stops.is_empty() && Deletion::of(&snapshot.cib) == Ok(None)).then_some(())?;
    let (job, mut cib) = Deletion::begin(snapshot, (stops, &wanted), Force::No, TIMEOUT_S);
    job.store_as(&mut cib, owner, snapshot.now);
    Some(cib)
}

pub(super) fn begin_test(snapshot: &ClusterSnapshot, owner: &str) -> Option<Element> {
    FailoverTest::begin(snapshot, &Route::of(snapshot, SERVICE).ok()?, owner, TIMEOUT_S).ok()
}

/// Visits the other nodes in the order of their names.
pub(super) fn follow_test(snapshot: &ClusterSnapshot) -> Option<Step> {
    let test = FailoverTest::of(&snapshot.cib).ok()??;
    let visited = active_node(snapshot, SERVICE).filter(|it| *it != test.origin);
    let nodes = snapshot.model.nodes.iter().map(|it| &*it.name);
    let next = nodes.filter(|it| *it != test.origin && Some(*it) > visited).min();
    Some(match (test.next(snapshot), &test.stage, next) {
        (Step::Wait(_), Stage::Resting, Some(node)) => test.move_to(snapshot, node),
        (Step::Wait(_), Stage::Resting, None) => test.finish(snapshot, Some(TestResult::Passed)),
        (step, ..) => step,
    })
}
