//! Mirrors `quorate service add`, `remove` and `test`.

use admin::review::Force;
use generate::parts::pairs;
use plans::Seen;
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
pub(super) fn add(seen: &Seen, is_broken: bool, owner: &str) -> Option<Element> {
    let parts = Parts { units: vec![UNIT.into()], check: Some("true".into()), ..Parts::default() };
    group_of(&seen.cib, ADDED).is_none().then_some(())?;
    let mut cib = define(&seen.cib, ADDED, &parts, &Default::default()).ok()?;
    let group = cib.at_mut(&["configuration", "resources"])?.child_with_id_mut("group", ADDED)?;
    let check = group.child_with_id_mut("primitive", "new-check")?;
    check.push(pairs("instance_attributes", "new-fault", &[(BROKEN, &is_broken.to_string())]));
    let limits = Limits { timeout_s: TIMEOUT_S, covers_monitors: false, ..Limits::default() };
    let (trial, added) = (Trial::begin(seen, &cib, limits).ok()?, [ADDED_UNIT, "new-check"]);
    let mut cib = trial.first_write(seen, (&cib, &added.map(Into::into)), Force::No, owner).ok()?;
    let tasks = [Action::Restore, Action::Disable].map(|it| Task::new("n1", UNIT, it));
    UnitTasks::add(&mut cib, &tasks, owner, seen.now).ok()?;
    Some(cib)
}

pub(super) fn follow_add(seen: &Seen) -> Option<Step> {
    let of_trial = Trial::of(&seen.cib).ok()?.map(|it| it.next(seen));
    of_trial.or_else(|| Some(UnitTasks::of(&seen.cib).ok()??.next(seen)))
}

/// Mirrors `commit::write`, for a service that must stop first.
pub(super) fn remove(seen: &Seen, owner: &str) -> Option<Element> {
    let mut wanted = seen.cib.clone();
    wanted.at_mut(&["configuration", "resources"])?.retain_children(|it| it.id() != Some(ADDED));
    let stops = plans::jobs::stops::needed(&seen.cib, &wanted, seen.now).ok()?;
    (!stops.is_empty() && Deletion::of(&seen.cib) == Ok(None)).then_some(())?;
    let (job, mut cib) = Deletion::begin(seen, (stops, &wanted), Force::No, TIMEOUT_S);
    job.store_as(&mut cib, owner, seen.now);
    Some(cib)
}

/// Mirrors `unit_tasks::perform`.
pub(super) fn task(seen: &Seen, node: &str) -> Option<(Action, Step)> {
    let task = UnitTasks::due(&seen.cib, node).filter(|_| seen.can_decide())?;
    let task = Task { result: Some(Ok(())), ..task };
    Some((task.action, Step::Change(Vec::new(), UnitTasks::report(&seen.cib, &task))))
}

pub(super) fn begin_test(seen: &Seen, owner: &str) -> Option<Element> {
    FailoverTest::begin(seen, &Route::of(seen, SERVICE).ok()?, owner, TIMEOUT_S).ok()
}

/// Visits the other nodes in the order of their names.
pub(super) fn follow_test(seen: &Seen) -> Option<Step> {
    let test = FailoverTest::of(&seen.cib).ok()??;
    let visited = active_node(seen, SERVICE).filter(|it| *it != test.origin);
    let nodes = seen.model.nodes.iter().map(|it| &*it.name);
    let next = nodes.filter(|it| *it != test.origin && Some(*it) > visited).min();
    Some(match (test.next(seen), &test.stage, next) {
        (Step::Wait(_), Stage::Resting, Some(node)) => test.move_to(seen, node),
        (Step::Wait(_), Stage::Resting, None) => test.finish(seen, Some(TestResult::Passed)),
        (step, ..) => step,
    })
}
