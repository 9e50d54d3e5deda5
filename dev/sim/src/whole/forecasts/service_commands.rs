//! Mirrors `quorate service reload` and `test` on a site.

use std::collections::BTreeSet;

use ::admin::review::Force;
use plans::jobs::failover_test::{FailoverTest, Route, Stage, active_node};
use plans::jobs::push::{self, Participant, Push, PushId, Target, Work};
use plans::jobs::unit_tasks::{Action, Task, UnitTasks};
use plans::jobs::{Cancellation, Step};
use plans::{ClusterSnapshot, Op};
use status::jobs::Job;
use status::last_test::TestResult;
use status::model::{NodeState, ResourceRole};

use super::commands::{SERVICE, UNIT};
use super::run::{Checked, Plan, Run};

fn test_of(snapshot: &ClusterSnapshot) -> Option<FailoverTest> {
    FailoverTest::of(&snapshot.cib).unwrap()
}

impl Run {
    /// No resource may stop or start.
    pub fn reload_service(&mut self) -> Checked {
        let snapshot = self.site.snapshot().unwrap();
        let Some(node) = active_node(snapshot, SERVICE).map(str::to_owned) else {
            return self.refuse();
        };
        let mut cib = snapshot.cib.clone();
        UnitTasks::add(&mut cib, &[Task::new(&node, UNIT, Action::Reload)], "root", snapshot.now)
            .unwrap();
        self.begin();
        self.write(cib);
        let snapshot = self.site.snapshot().unwrap();
        let Step::Change(_, cib) = UnitTasks::of(&snapshot.cib).unwrap().unwrap().next(snapshot)
        else {
            return Err("the job does not ask the node".into());
        };
        self.write(cib);
        let cib = &self.site.snapshot().unwrap().cib;
        let task = UnitTasks::due(cib, &node).ok_or("the node has no task")?;
        let reported = UnitTasks::report(cib, &Task { result: Some(Ok(())), ..task });
        self.write(reported);
        self.finish(|_| false)?;
        self.compare(&Plan::default())
    }

    /// The plan of a push has no action of the cluster. Each node's task succeeds at once.
    pub fn push_service(&mut self) -> Checked {
        let snapshot = self.site.snapshot().unwrap();
        if !snapshot.can_decide() {
            return self.refuse();
        }
        let online = snapshot.model.nodes.iter().filter(|it| it.state == NodeState::Online);
        let nodes = Vec::from_iter(online.map(|it| it.name.clone()));
        let targets = nodes.iter().map(|it| Target::new(it, true)).collect();
        let mut cib = snapshot.cib.clone();
        Push::new(snapshot, PushId(1), SERVICE, targets, 0).store_as(
            &mut cib,
            "root",
            snapshot.now,
        );
        self.begin();
        self.write(cib);
        let mut has_succeeded = false;
        self.site.wait_for(|site| {
            let Some(snapshot) = site.snapshot() else { return false };
            let Some(job) = Push::of(&snapshot.cib).unwrap() else { return true };
            has_succeeded = job.stage == push::Stage::Keeping;
            let report = nodes.iter().find_map(|node| {
                let (mut participant, now) = (Participant::default(), base::Time::ZERO);
                let Work::Run(task) = participant.next(now, snapshot, node, None)? else {
                    return None;
                };
                participant.handle_task_start(task);
                participant.handle_task_end(now, Ok(None));
                let Work::Report(cib) = participant.next(now, snapshot, node, None)? else {
                    return None;
                };
                Some(Step::Change(Vec::new(), cib))
            });
            let step = report.unwrap_or_else(|| job.next(snapshot));
            site.watch.perform(&mut site.cluster, step);
            false
        });
        has_succeeded.then_some(()).ok_or("the push has not succeeded")?;
        self.finish(|_| false)?;
        self.compare(&Plan::default())
    }

    /// A test that is cancelled before its first move leaves every resource alone.
    pub fn cancel_test(&mut self, id: &str) -> Checked {
        let snapshot = self.site.snapshot().unwrap();
        let begun =
            Route::of(snapshot, id).and_then(|it| FailoverTest::begin(snapshot, &it, "root", 120));
        let Ok(cib) = begun else { return self.refuse() };
        self.begin();
        self.write(cib);
        let cancellation =
            Cancellation::of(self.site.snapshot().unwrap(), FailoverTest::NAME, false);
        let Ok(Cancellation { step: Step::Change(_, cib), .. }) = cancellation else {
            return Err("the test cannot be cancelled".into());
        };
        self.write(cib);
        self.finish(|_| false)?;
        self.compare(&Plan::default())
    }

    /// The plan names the nodes of the route, and the resources that a move interrupts.
    pub fn test_service(&mut self, id: &str) -> Checked {
        let host = self.site.host();
        let snapshot = self.site.snapshot().unwrap();
        let route = Route::of(snapshot, id).ok().filter(|it| it.left_out.is_empty());
        let Some(route) = route.filter(|it| it.broken.is_empty()) else { return self.refuse() };
        let role =
            snapshot.model.resource(id).filter(|it| it.promotable).map(|_| ResourceRole::Promoted);
        let mut announced = BTreeSet::new();
        for node in &route.others {
            let op = Op::Move { resource: id.into(), to: Some(node.clone()), role, until: None };
            let proposal =
                plans::propose(&host, &snapshot.cib, vec![op], Force::No, &|| false).ok();
            match proposal.filter(|it| it.stopped.is_empty() && it.plan.unmet.is_empty()) {
                Some(it) => announced.extend(it.plan.in_the_end.into_iter().map(|it| it.resource)),
                None => return self.refuse(),
            }
        }
        let cib = FailoverTest::begin(snapshot, &route, "root", 120).unwrap();
        self.begin();
        self.write(cib);
        let (mut rest, mut visited) = (route.others.iter(), Vec::new());
        self.site.wait_for(|site| {
            let Some(snapshot) = site.snapshot() else { return false };
            let Some(test) = test_of(snapshot) else { return true };
            let step = match (test.next(snapshot), &test.stage) {
                (Step::Wait(_), Stage::Resting) => {
                    visited.extend(active_node(snapshot, id).map(str::to_owned));
                    match rest.next() {
                        Some(node) => test.move_to(snapshot, node),
                        None => test.finish(snapshot, Some(TestResult::Passed)),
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
        let snapshot = self.site.snapshot().unwrap();
        let result = snapshot.model.resource(&route.resource).and_then(|it| it.last_test);
        let is_back = active_node(snapshot, &route.resource) == Some(&route.origin);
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
