//! Mirrors `quorate service reload` and `test` on a site.

use std::collections::BTreeSet;

use ::admin::review::Force;
use plans::jobs::Step;
use plans::jobs::failover_test::{FailoverTest, Route, Stage, active_node};
use plans::jobs::unit_tasks::{Action, Task, UnitTasks};
use plans::{Op, Seen};
use status::jobs::Job;
use status::last_test::TestResult;
use status::model::ResourceRole;

use super::commands::{SERVICE, UNIT};
use super::run::{Checked, Plan, Run};

fn test_of(seen: &Seen) -> Option<FailoverTest> {
    FailoverTest::of(&seen.cib).unwrap()
}

impl Run {
    /// No resource may stop or start.
    pub fn reload_service(&mut self) -> Checked {
        let seen = self.site.seen().unwrap();
        let Some(node) = active_node(seen, SERVICE).map(str::to_owned) else {
            return self.refuse();
        };
        let mut cib = seen.cib.clone();
        UnitTasks::add(&mut cib, &[Task::new(&node, UNIT, Action::Reload)], "root", seen.now)
            .unwrap();
        self.begin();
        self.write(cib);
        let seen = self.site.seen().unwrap();
        let Step::Change(_, cib) = UnitTasks::of(&seen.cib).unwrap().unwrap().next(seen) else {
            return Err("the job does not ask the node".into());
        };
        self.write(cib);
        let cib = &self.site.seen().unwrap().cib;
        let task = UnitTasks::due(cib, &node).ok_or("the node has no task")?;
        let reported = UnitTasks::report(cib, &Task { result: Some(Ok(())), ..task });
        self.write(reported);
        self.finish(|_| false)?;
        self.compare(&Plan::default())
    }

    /// The plan names the nodes of the route, and the resources that a move interrupts.
    pub fn test_service(&mut self, id: &str) -> Checked {
        let host = self.site.host();
        let seen = self.site.seen().unwrap();
        let route = Route::of(seen, id).ok().filter(|it| it.left_out.is_empty());
        let Some(route) = route.filter(|it| it.broken.is_empty()) else { return self.refuse() };
        let role =
            seen.model.resource(id).filter(|it| it.promotable).map(|_| ResourceRole::Promoted);
        let mut announced = BTreeSet::new();
        for node in &route.others {
            let op = Op::Move { resource: id.into(), to: Some(node.clone()), role, until: None };
            let proposal = plans::propose(&host, &seen.cib, vec![op], Force::No, &|| false).ok();
            match proposal.filter(|it| it.stopped.is_empty() && it.plan.unmet.is_empty()) {
                Some(it) => announced.extend(it.plan.in_the_end.into_iter().map(|it| it.resource)),
                None => return self.refuse(),
            }
        }
        let cib = FailoverTest::begin(seen, &route, "root", 120).unwrap();
        self.begin();
        self.write(cib);
        let (mut rest, mut visited) = (route.others.iter(), Vec::new());
        self.site.wait_for(|site| {
            let Some(seen) = site.seen() else { return false };
            let Some(test) = test_of(seen) else { return true };
            let step = match (test.next(seen), &test.stage) {
                (Step::Wait(_), Stage::Resting) => {
                    visited.extend(active_node(seen, id).map(str::to_owned));
                    match rest.next() {
                        Some(node) => test.move_to(seen, node),
                        None => test.finish(seen, Some(TestResult::Passed)),
                    }
                }
                (step, _) => step,
            };
            site.watch.perform(&mut site.cluster, step);
            false
        });
        self.finish(|_| false)?;
        self.judge_test(&route, &visited, &announced)
    }

    fn judge_test(
        &mut self,
        route: &Route,
        visited: &[String],
        announced: &BTreeSet<String>,
    ) -> Checked {
        let seen = self.site.seen().unwrap();
        let result = seen.model.resource(&route.resource).and_then(|it| it.last_test);
        let is_back = active_node(seen, &route.resource) == Some(&route.origin);
        let site = &self.site;
        if !is_back || !site.fenced.is_empty() {
            return Err(format!("it is back: {is_back}, fenced: {:?}", site.fenced));
        }
        if result.map(|it| it.result) != Some(TestResult::Passed) {
            self.has_failed = true;
            let has_cause =
                site.cluster.hosts.iter().any(|it| it.running.failures().next().is_some());
            return has_cause.then_some(()).ok_or(format!("{result:?}, but nothing has failed"));
        }
        let others = Vec::from_iter(site.acted.iter().filter(|it| !announced.contains(&it.1)));
        let is_as_planned = others.is_empty() && visited.get(1..) == Some(&route.others);
        is_as_planned.then_some(()).ok_or(format!("{others:?} are not planned, or {visited:?}"))
    }
}
