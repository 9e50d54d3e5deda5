//! Sends a service under test from node to node, and asks its check after each move.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};
use std::time::Duration;

use agents::builtin::Endpoint;
use base::secrets::is_mask_of;
use serde::Serialize;
use status::jobs::Job;
use status::last_test::TestResult;
use status::model::Time;
use status::secrets::Secrets;
use utoipa::ToSchema;

use crate::ClusterSnapshot;
use crate::error::Result;
use crate::jobs::failover_test::{FailoverTest, Finding, Route, Stage, active_node};
use crate::jobs::{Step, Watch};

/// For one request to the service.
const REQUEST_LIMIT: Duration = Duration::from_secs(4);
/// How long the service may stay unreachable after its start. With one more request, this fits into
/// [`crate::jobs::failover_test::REST_MAX_S`].
const GRACE: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

type Check = BTreeMap<String, String>;
/// Asks a check from this node.
type Ask<'a> = &'a dyn Fn(&Check) -> std::result::Result<(), String>;

/// The progress and the result of a failover test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct TestReport {
    pub resource: String,
    /// What the test does now. Null once it has ended.
    pub step: Option<String>,
    /// The nodes on which the service has run, in order, without the one on which it began.
    pub ran_on: Vec<String>,
    pub failures: Vec<NodeNote>,
    /// What makes a result `incomplete`.
    pub not_tested: Vec<NodeNote>,
    /// Null while the test runs, and if it was cancelled or interrupted.
    pub result: Option<TestResult>,
}

impl TestReport {
    /// The reason of a failure may quote the check's URL.
    #[must_use]
    pub fn redacted(&self, secrets: &Secrets) -> TestReport {
        let mut report = self.clone();
        for note in report.failures.iter_mut().chain(&mut report.not_tested) {
            note.why = secrets.redact(&note.why);
        }
        report
    }
}

/// A sentence about a node.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct NodeNote {
    pub node: String,
    pub why: String,
}

impl From<&Finding> for NodeNote {
    fn from(it: &Finding) -> NodeNote {
        NodeNote { node: it.node.clone(), why: it.why.clone() }
    }
}

/// The parameters of the service's check.
///
/// # Errors
/// The text says why no other node can use one.
pub fn check_of(snapshot: &ClusterSnapshot, id: &str) -> std::result::Result<Check, String> {
    let mut checks = snapshot.services().filter(|it| it.is_health_check());
    let check = checks.find(|it| it.group.as_deref() == Some(id)).ok_or("it has no check")?;
    let mut parameters = check.parameters.clone();
    // The model masks a token in the URL.
    let stored = snapshot.cib.at(&["configuration", "resources"]).into_iter();
    let stored = stored.filter_map(|it| it.find_id(&check.id)).flat_map(xml::Element::descendants);
    for (name, real) in stored.filter_map(|it| it.get("name").zip(it.get("value"))) {
        if let Some(shown) = parameters.get_mut(name).filter(|it| is_mask_of(it, real)) {
            real.clone_into(shown);
        }
    }
    match Endpoint::of(&parameters.iter().collect()) {
        Ok(Some(it)) if it.is_shared() => Ok(parameters),
        _ => Err("its check works only on the active node".into()),
    }
}

/// The plan's warning about what a [`Guide`] on this node cannot find out.
pub(super) fn limits(snapshot: &ClusterSnapshot, route: &Route) -> Option<String> {
    let (id, here) = (&route.resource, &snapshot.model.status.seen_from);
    match check_of(snapshot, id) {
        Err(why) => Some(format!("The test cannot ask {id} as a client would, because {why}.")),
        Ok(_) => route.others.contains(here).then(|| {
            format!(
                "{here} leads the test, so it cannot ask {id} on {here} as a client would, and \
                 the test is incomplete. For a complete test, connect to {}, or run the command.",
                route.origin
            )
        }),
    }
}

/// Takes the place of the command `quorate service test`. It cannot have other nodes ask the
/// service, because only root may send them questions.
pub struct Guide {
    route: Route,
    /// This node's name.
    here: String,
    /// When the job began, once it was seen.
    began: Option<Time>,
    /// `None` until the first move. The error says why the check cannot be asked from here.
    check: Option<std::result::Result<Check, String>>,
    /// Kept until its step is written.
    failure: Option<Finding>,
    pub report: TestReport,
}

impl Guide {
    pub fn new(route: Route, here: &str) -> Guide {
        let report = TestReport {
            resource: route.resource.clone(),
            step: Some("The test begins.".into()),
            not_tested: route.left_out.iter().map(NodeNote::from).collect(),
            ..TestReport::default()
        };
        Guide { route, here: here.into(), began: None, check: None, failure: None, report }
    }

    /// Performs the steps until the job has ended. `progress` receives the report after each.
    ///
    /// # Errors
    /// The CIB manager cannot be used. The workers then return the service.
    pub fn run(&mut self, watch: &mut Watch, progress: &mut dyn FnMut(&TestReport)) -> Result<()> {
        while let Some(step) = self.next(&watch.snapshot, &ask)? {
            progress(&self.report);
            watch.perform(step, &mut |_| {})?;
            watch.update()?;
        }
        Ok(())
    }

    /// `None` once the job has ended.
    pub(super) fn next(
        &mut self,
        snapshot: &ClusterSnapshot,
        ask: Ask<'_>,
    ) -> Result<Option<Step>> {
        let id = &self.route.resource;
        let test = FailoverTest::of(&snapshot.cib)?.filter(|it| it.resource == *id);
        let Some(test) = test.filter(|it| *self.began.get_or_insert(it.began) == it.began) else {
            // Another node may have performed the last steps.
            let recorded = snapshot.model.resource(id).and_then(|it| it.last_test);
            self.report.result =
                recorded.filter(|it| Some(it.at) == self.began).map(|it| it.result);
            self.report.step = None;
            return Ok(None);
        };
        self.report.step = Some(test.summary());
        self.report.failures = test.failures.iter().map(NodeNote::from).collect();
        Ok(Some(match (test.next(snapshot), active_node(snapshot, id)) {
            (Step::Wait(_), Some(active))
                if test.stage == Stage::Resting && snapshot.can_decide() =>
            {
                self.report.step = Some(format!("{id} runs on {active}."));
                self.judge(snapshot, active, ask);
                self.send_on(&test, snapshot)
            }
            (step, _) => step,
        }))
    }

    /// Asks the check once for each node that the service reaches.
    fn judge(&mut self, snapshot: &ClusterSnapshot, active: &str, ask: Ask<'_>) {
        let here = &self.here;
        let shared = check_of(snapshot, &self.route.resource).ok();
        let check = shared.map(|it| &*self.check.get_or_insert_with(|| ask(&it).map(|()| it)));
        let is_new = self.route.others.iter().any(|it| it == active)
            && self.report.ran_on.iter().all(|it| it != active);
        if !is_new {
            return;
        }
        self.report.ran_on.push(active.into());
        let mut not_asked =
            |why| self.report.not_tested.push(NodeNote { node: active.into(), why });
        match check {
            None => {}
            Some(Err(why)) => {
                not_asked(format!(
                    "The check was not asked, because it did not answer {here} even before the test: {why}."
                ));
            }
            Some(Ok(_)) if active == here => not_asked("No other node has asked the check.".into()),
            Some(Ok(check)) => {
                let why = |why| format!("The service runs, but does not answer {here}: {why}.");
                self.failure = ask(check).err().map(|it| Finding::new(active, why(it)));
            }
        }
    }

    fn send_on(&self, test: &FailoverTest, snapshot: &ClusterSnapshot) -> Step {
        let next = self.route.others.iter().find(|it| !self.report.ran_on.contains(it));
        match (&self.failure, next, &self.report.not_tested[..]) {
            (Some(failure), ..) => test.fail(snapshot, failure.clone()),
            (_, Some(node), _) => test.move_to(snapshot, node),
            (.., []) => test.finish(snapshot, Some(TestResult::Passed)),
            _ => test.finish(snapshot, Some(TestResult::Incomplete)),
        }
    }
}

fn ask(check: &Check) -> std::result::Result<(), String> {
    let once = || match Endpoint::ask_once(check, REQUEST_LIMIT) {
        Ok(()) => Break(()),
        Err(why) => Continue(why),
    };
    programs::wait::until(GRACE, RETRY_INTERVAL, once)
}
