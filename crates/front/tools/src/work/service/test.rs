//! `quorate service test`: plans the steps, and leads the [job](plans::jobs::failover_test) through
//! them.

use std::fs::File;
use std::io::Write as _;

use admin::review::Force;
use admin::source::CibLocation;
use cli::Parsed;
use plans::jobs::failover_test::{FailoverTest, Finding, Route, Stage, active_node};
use plans::jobs::{self, Watch, turns};
use plans::{ClusterSnapshot, Effect, FenceAction, Host, Local, Op};
use status::jobs::Job;
use status::last_test::TestResult;
use status::model::{NodeKind, ResourceRole, Time, build};
use status::problems::{Kind, texts};
use status::readiness::Readiness;

use super::downtime::{Measured, Measurement, check_of};
use super::report::{Action, Report, Step};
use crate::output::{Fail, print_best_effort};
use crate::work::{Console, await_join, confirm, failed, seconds, watch};

const TIMEOUT_S: u32 = 600;

struct Run<'a> {
    host: Local,
    parsed: &'a Parsed,
    console: Console,
    watch: Watch,
    /// This node's name.
    here: String,
    report: &'a mut Report,
}

pub(super) fn run(location: &CibLocation, parsed: &Parsed, name: &str) -> Result<i32, Fail> {
    let (host, mut console) = (Local(location.clone()), Console::new(parsed));
    let (by, version) = (host.owner(), env!("CARGO_PKG_VERSION"));
    let mut report =
        Report { service: name.into(), by, version, began: Time::now(), ..Report::default() };
    let result = await_join(location, &mut console).and_then(|()| {
        let here = admin::nodes::local_name().map_err(plans::Error::unreachable)?;
        Run { host, parsed, console, watch: watch(location)?, here, report: &mut report }.all()
    });
    report.error = result.as_ref().err().map(|it| it.message.clone());
    if parsed.has("json") {
        print_best_effort(&report.json());
    } else if report.ended.is_some() {
        print_best_effort(&format!("\n{}", report.text()));
    }
    result?;
    match (report.failures.first(), report.result) {
        (Some(it), _) => Err(failed(format!(
            "{name} fails the test on {}, which is not ready until a test passes there. Repair that, run `quorate service retry {name}`, and repeat the test",
            it.node
        ))),
        (None, None) if report.ended.is_some() => {
            Err(failed("the test was interrupted; see `quorate changes`"))
        }
        _ => Ok(0),
    }
}

impl Run<'_> {
    fn all(&mut self) -> Result<(), Fail> {
        let timeout_s = seconds(self.parsed, "timeout", TIMEOUT_S)?.max(10);
        let route = self.plan()?;
        if self.parsed.has("plan") {
            return Ok(());
        }
        if !self.parsed.has("yes") {
            confirm(if self.report.failures.is_empty() {
                "Begin the test?"
            } else {
                "Record the test as failed?"
            })?;
        }
        // An earlier report is evidence, and an unusable path must cost no downtime.
        let path = self.parsed.value("report");
        let unwritable = |error| {
            failed(format!(
                "cannot write {}: {}. Name a new file",
                path.unwrap_or_default(),
                base::text::strerror(&error)
            ))
        };
        let file = path.map(File::create_new).transpose().map_err(unwritable)?;
        let result = self.perform(&route, timeout_s);
        self.report.ended = Some(Time::now());
        self.report.error = result.as_ref().err().map(|it| it.message.clone());
        let text = match path.unwrap_or_default().to_lowercase().rsplit_once('.') {
            Some((_, "html" | "htm")) => self.report.html(),
            Some((_, "json")) => self.report.json(),
            _ => self.report.text(),
        };
        result.and(file.map_or(Ok(()), |mut it| it.write_all(text.as_bytes()).map_err(unwritable)))
    }

    /// Fills in and shows the planned steps, or the failures that need no move.
    fn plan(&mut self) -> Result<Route, Fail> {
        let readiness = self.host.readiness(true).without_failed_tests();
        self.watch.update()?;
        let route = Route::of(&self.watch.snapshot, &self.report.service)?;
        if let Some(it) = route.left_out.first().filter(|_| !self.parsed.has("force")) {
            return Err(failed(format!(
                "cannot test {} on {}. {} Correct that, or leave the node out with --force",
                route.resource, it.node, it.why
            )));
        }
        let report = &mut *self.report;
        (report.service, report.began_on) = (route.resource.clone(), route.origin.clone());
        (report.failures, report.left_out) = (route.broken.clone(), route.left_out.clone());
        report.cluster.clone_from(&self.watch.snapshot.model.status.cluster);
        let mut warnings = Vec::new();
        for node in &route.others {
            warnings.extend(self.predict(&route, node, readiness.clone())?);
        }
        warnings.dedup();
        if !self.report.failures.is_empty() {
            let lines = self.report.failures.iter().map(|it| format!("{}: {}", it.node, it.why));
            self.console.section("The test fails without a move", lines);
            return Ok(route);
        }
        let mut planned = Vec::from_iter(route.others.iter().cloned().map(Action::Move));
        if self.parsed.has("fence") {
            // The command must survive, and a move must have worked before.
            let last = route.others.last().filter(|_| route.origin == self.here);
            let node = last.unwrap_or(&route.origin);
            self.require_spare(node)?;
            let unready = turns::unready(&self.watch.snapshot, node, true, readiness);
            if !self.parsed.has("force") {
                plans::arrivals::require_ready(&unready)?;
            }
            planned.extend(last.is_none().then(|| Action::Move(node.clone())));
            planned.push(Action::Fence(node.clone()));
            warnings.push(plans::fencing_warning(node));
            warnings.push(format!("Every service on {node} is then down until it is fenced, and another node has started it."));
        }
        planned.push(Action::Move(route.origin.clone()));
        self.console.section(
            &format!("{} runs on {}. The test will", route.resource, route.origin),
            planned.iter().map(Action::text),
        );
        self.report.planned = planned;
        let expected = self.report.expected_downtime_s.map(|it| {
            format!("about {:.0} s for each move, by the last starts and stops", it.ceil().max(1.0))
        });
        self.console.section(
            "Expected downtime",
            [expected.unwrap_or_else(|| "unknown: one stop and one start for each move".into())],
        );
        warnings.extend(
            check_of(&self.watch.snapshot, &route.resource)
                .err()
                .map(|why| format!("The downtime is not measured, because {why}.")),
        );
        self.console.section("Warnings", warnings);
        Ok(route)
    }

    /// Simulates the move to `node`. Returns a warning if other services move, too.
    fn predict(
        &mut self,
        route: &Route,
        node: &str,
        readiness: Readiness,
    ) -> Result<Option<String>, Fail> {
        let (snapshot, resource) = (&self.watch.snapshot, route.resource.clone());
        let role = snapshot
            .model
            .resource(&resource)
            .filter(|it| it.promotable)
            .map(|_| ResourceRole::Promoted);
        let op = Op::Move { resource, to: Some(node.into()), role, until: None };
        let proposal = plans::propose(&self.host, &snapshot.cib, vec![op], Force::No, &|| false)?;
        let stopped = proposal.stopped.iter().map(|it| format!("{it} would stop."));
        let mut reasons = Vec::from_iter(proposal.plan.unmet.iter().cloned().chain(stopped));
        let found = plans::arrivals::check(
            readiness,
            (&snapshot.cib, &snapshot.cib),
            &proposal.placement,
            &[],
        );
        reasons.extend(texts(
            found.iter().filter(|it| it.kind == Kind::NotReady && !self.parsed.has("force")),
        ));
        self.report
            .failures
            .extend((!reasons.is_empty()).then(|| Finding::new(node, reasons.join(" "))));
        let times = proposal.plan.away_s.values().copied().chain(self.report.expected_downtime_s);
        self.report.expected_downtime_s = times.reduce(f64::max);
        let own = snapshot
            .cib
            .at(&["configuration", "resources"])
            .and_then(|it| it.find_id(&route.resource));
        let is_other = |id: &&str| {
            own.is_some_and(|it| it.find_id(id).is_none())
                && snapshot.model.resource(id).is_some_and(|it| !it.fence_device)
        };
        let others = Vec::from_iter(
            proposal.plan.in_the_end.iter().map(|it| &*it.resource).filter(is_other),
        );
        Ok((!others.is_empty()).then(|| format!("A move also interrupts {}.", others.join(", "))))
    }

    /// `--force` does not apply: a test must never cost the quorum or another service.
    fn require_spare(&self, node: &str) -> Result<(), Fail> {
        let snapshot = &self.watch.snapshot;
        let is_disabled = snapshot.model.status.fencing.enabled == Some(false);
        let why = is_disabled
            .then(|| "Fencing is disabled.".into())
            .or_else(|| turns::obstacle(snapshot, node).map(|it| it.to_string()));
        why.map_or(Ok(()), |why| Err(failed(format!("The test cannot fence {node}. {why}"))))
    }

    fn perform(&mut self, route: &Route, timeout_s: u32) -> Result<(), Fail> {
        loop {
            self.watch.update()?;
            let snapshot = &self.watch.snapshot;
            (self.report.began, self.report.configuration) =
                (snapshot.now, build::version(&snapshot.cib));
            if self.watch.write(&FailoverTest::begin(
                snapshot,
                route,
                &self.report.by,
                timeout_s,
            )?)? {
                break;
            }
        }
        if let Some(failure) = self.report.failures.first().cloned() {
            self.decide(|test, snapshot| test.fail(snapshot, failure.clone()))?;
        }
        if !self.report.planned.is_empty() {
            self.console.line(&format!(
                "If you interrupt the test, the cluster returns {} to {}.",
                route.resource, route.origin
            ));
        }
        for action in self.report.planned.clone() {
            let active =
                active_node(&self.watch.snapshot, &route.resource).unwrap_or_default().to_owned();
            if self.is_resting()? && action != Action::Move(active.clone()) {
                self.step(action, &active)?;
            }
        }
        let result = if self.report.left_out.is_empty() {
            TestResult::Passed
        } else {
            TestResult::Incomplete
        };
        self.decide(|test, snapshot| test.finish(snapshot, Some(result)))?;
        self.follow()?;
        // Each node reports its own result, and the next command must see it.
        self.host.readiness(true);
        let snapshot = &self.watch.snapshot;
        let recorded = snapshot.model.resource(&route.resource).and_then(|it| it.last_test);
        // Another node may have performed the last steps.
        self.report.result = recorded
            .filter(|it| it.at == self.report.began)
            .map(|it| it.result)
            .or(self.report.result);
        self.report.ended_on = active_node(snapshot, &route.resource).map(Into::into);
        Ok(())
    }

    fn job(&self) -> Result<Option<FailoverTest>, Fail> {
        Ok(FailoverTest::of(&self.watch.snapshot.cib)?.filter(|it| it.began == self.report.began))
    }

    fn is_resting(&self) -> Result<bool, Fail> {
        Ok(self.job()?.is_some_and(|it| it.stage == Stage::Resting))
    }

    /// Writes a step of the command. Returns false if the job has moved on by itself.
    fn decide(
        &mut self,
        step: impl Fn(&FailoverTest, &ClusterSnapshot) -> jobs::Step,
    ) -> Result<bool, Fail> {
        while let Some(test) =
            self.job()?.filter(|it| matches!(it.stage, Stage::Resting | Stage::Fencing(_)))
        {
            let snapshot = &self.watch.snapshot;
            match (test.next(snapshot), step(&test, snapshot)) {
                (jobs::Step::Wait(_), jobs::Step::Change(_, cib)) if snapshot.can_decide() => {
                    if self.watch.write(&cib)? {
                        return Ok(true);
                    }
                }
                (own, _) => self.watch.perform(own, &mut |what| self.console.waiting(what))?,
            }
            self.watch.update()?;
        }
        Ok(false)
    }

    /// Performs the job's steps until it rests or has ended.
    fn follow(&mut self) -> Result<(), Fail> {
        while let Some(test) = self.job()?.filter(|it| it.stage != Stage::Resting) {
            self.watch
                .perform(test.next(&self.watch.snapshot), &mut |what| self.console.waiting(what))?;
            for failure in test.failures {
                if !self.report.failures.contains(&failure) {
                    self.report.failures.push(failure);
                }
            }
            self.report.result = test.result.filter(|_| test.stage == Stage::Ended);
            self.watch.update()?;
        }
        Ok(())
    }

    /// A node that takes no part in the step, or else the one that the service leaves.
    fn observer(&self, action: &Action, active: &str) -> String {
        let snapshot = &self.watch.snapshot;
        // Questions to other nodes wait while the membership changes.
        let Action::Move(to) = action else { return self.here.clone() };
        let members =
            snapshot.model.nodes.iter().filter(|it| it.kind == NodeKind::Member).map(|it| &it.name);
        let all = members.filter(|it| *it != to && turns::is_online(snapshot, it));
        all.min_by_key(|it| (*it == active, **it != self.here)).unwrap_or(&self.here).clone()
    }

    fn step(&mut self, action: Action, active: &str) -> Result<(), Fail> {
        let (observer, at) = (self.observer(&action, active), Time::now());
        let remote = Some(&*observer).filter(|it| *it != self.here);
        let measurement = check_of(&self.watch.snapshot, &self.report.service)
            .and_then(|it| Measurement::begin(it, remote));
        match &action {
            Action::Move(node) => _ = self.decide(|test, snapshot| test.move_to(snapshot, node))?,
            Action::Fence(node) => self.fence(node)?,
        }
        self.follow()?;
        let active_on = active_node(&self.watch.snapshot, &self.report.service).map(str::to_owned);
        let (downtime_s, not_measured) =
            match measurement.map_or_else(Measured::Unknown, Measurement::end) {
                Measured::Downtime(time) => (Some(time.as_millis() as f64 / 1000.0), None),
                Measured::Unknown(why) => (None, Some(why)),
                Measured::Unreachable(why) => {
                    let why = format!("The service runs, but does not answer {observer}: {why}.");
                    let failure = Finding::new(active_on.as_deref().unwrap_or(active), why);
                    self.decide(|test, snapshot| test.fail(snapshot, failure.clone()))?;
                    (None, Some("it did not answer again".into()))
                }
            };
        let (passed, measured_from) = (self.is_resting()?, downtime_s.map(|_| observer));
        if let Some(node) =
            active_on.as_ref().filter(|it| passed && action == Action::Fence((*it).clone()))
        {
            let why = "The takeover after its fencing: it was back before another node started the service.";
            self.report.left_out.push(Finding::new(node, why));
        }
        let step = Step { action, at, passed, active_on, downtime_s, measured_from, not_measured };
        self.console.line(&step.text());
        self.report.steps.push(step);
        Ok(())
    }

    fn fence(&mut self, node: &str) -> Result<(), Fail> {
        self.watch.until_idle(5, &mut |_| {})?;
        let mut result = self.require_spare(node).map_err(|it| it.message);
        if result.is_ok() && self.decide(|test, snapshot| test.before_fencing(snapshot, node))? {
            self.console.waiting(&format!("the fencing of {node}"));
            let effect = Effect::Fence { node: node.into(), action: FenceAction::Reboot };
            result = plans::effects::perform(&self.host, &effect);
        }
        if let Err(why) = result {
            self.decide(|test, snapshot| test.fail(snapshot, Finding::new(node, why.clone())))?;
        }
        Ok(())
    }
}
