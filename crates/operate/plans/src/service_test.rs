//! The failover test as the operations [`Op::Test`] and [`Op::Cancel`], for a server.
//!
//! The commit stores the [job](crate::jobs::failover_test), and a [`Guide`] then sends the service
//! from node to node. If the guide's process ends, the workers return the service.

mod guide;
#[cfg(test)]
mod tests;

use admin::review::Force;
use scheduler::whatif::Placement;
use status::jobs::Job;
use status::last_test::{TestResult, TestedNodes};
use status::model::ResourceRole;
use xml::Element;

pub use guide::{Guide, NodeNote, TestReport, check_of};

use crate::error::{Error, ErrorKind, Result};
use crate::jobs::failover_test::{FailoverTest, Finding, Route};
use crate::jobs::{Cancellation, Step, Watch};
use crate::store::{job_snapshot, store};
use crate::{ChangeNumber, ClusterSnapshot, Host, Op, Plan, arrivals, refusal};

/// How long each move may take.
const TIMEOUT_S: u32 = 600;
/// A test stores a step at most a few times in each second.
const ATTEMPTS: usize = 5;

/// What a commit does with the job. It decides on the state of that moment, because a stored step
/// has the time of its decision, and a running test keeps changing its record.
#[derive(Clone, Debug)]
pub enum Order {
    Begin(Route),
    /// Cancels this test, in whichever stage it is then.
    Cancel(Box<FailoverTest>),
}

/// What the plan of an [`Order`] shows.
#[derive(Clone, Debug)]
pub(crate) struct Preview {
    pub order: Order,
    steps: Vec<String>,
    warnings: Vec<String>,
    /// For each move.
    away_s: Option<f64>,
}

/// What the plan of one move of a test says.
pub(crate) struct Moved {
    pub plan: Plan,
    pub placement: Placement,
    pub stopped: Vec<String>,
}

/// Plans a move in this CIB, without force.
pub(crate) type PlanMove = fn(&dyn Host, &Element, Op) -> Result<Moved>;

fn refused(why: String) -> Error {
    Error::new(ErrorKind::Refused, why)
}

impl Preview {
    /// Forecasts the move to each node.
    pub fn of_test(
        host: &dyn Host,
        snapshot: &ClusterSnapshot,
        name: &str,
        force: Force,
        plan_move: PlanMove,
    ) -> Result<Preview> {
        let route = Route::of(snapshot, name)?;
        let id = &route.resource;
        let cannot = |it: &Finding| refused(format!("Cannot test {id} on {}. {}", it.node, it.why));
        if let Some(it) = route.broken.first() {
            return Err(cannot(it).with_help("Repair that node, and retry the service first."));
        }
        if let Some(it) = route.left_out.first().filter(|_| force == Force::No) {
            let mut error = cannot(it).with_help(
                "Correct that. An administrator can also force a test without that node.",
            );
            error.more.needs_force = true;
            return Err(error);
        }
        let left_out =
            route.left_out.iter().map(|it| format!("{} is left out. {}", it.node, it.why));
        let (mut warnings, mut away_s) = (Vec::from_iter(left_out), None);
        let (cib, readiness) = (&snapshot.cib, host.readiness(true).without_failed_tests());
        let here = &snapshot.model.status.seen_from;
        let tested = cib.find_id(id).map(TestedNodes::of).unwrap_or_default();
        let is_unasked = route.others.contains(here) && check_of(snapshot, id).is_ok();
        if is_unasked && tested.get(here) == Some(TestResult::Failed) {
            let why =
                "Its last test has failed, and it cannot ask its own check as a client would.";
            return Err(cannot(&Finding::new(here, why))
                .with_help("Connect to another node, or run the command."));
        }
        let is_promotable = snapshot.model.resource(id).is_some_and(|it| it.promotable);
        let role = is_promotable.then_some(ResourceRole::Promoted);
        for node in &route.others {
            let op = Op::Move { resource: id.clone(), to: Some(node.clone()), role, until: None };
            let moved = plan_move(host, cib, op)?;
            let stopped = moved.stopped.iter().map(|it| format!("{it} would stop."));
            if let Some(why) = moved.plan.unmet.iter().cloned().chain(stopped).next() {
                return Err(cannot(&Finding::new(node, why)));
            }
            let found = arrivals::check(readiness.clone(), (cib, cib), &moved.placement, &[]);
            if force == Force::No {
                arrivals::require_ready(&found)?;
            }
            warnings.extend(status::problems::texts(&found));
            warnings.extend(interrupted(snapshot, id, &moved.plan));
            away_s = moved.plan.away_s.into_values().chain(away_s).reduce(f64::max);
        }
        warnings.extend(guide::limits(snapshot, &route));
        let moves = route.others.iter().map(|node| format!("move {id} to {node}"));
        let steps = moves.chain([format!("return {id} to {}", route.origin)]).collect();
        Ok(Preview { order: Order::Begin(route), steps, warnings, away_s })
    }

    pub fn of_cancel(
        host: &dyn Host,
        snapshot: &ClusterSnapshot,
        job: &str,
        force: Force,
    ) -> Result<Preview> {
        if job != FailoverTest::NAME {
            return Err(Error::invalid("/job", "Only the job `test` can be cancelled here.")
                .with_help("Run `quorate jobs cancel` on a node."));
        }
        let test = FailoverTest::of(&snapshot.cib)?;
        let test = test.ok_or_else(|| refused("No failover test is in progress.".into()))?;
        let steps = vec![
            format!("end the test of {}", test.resource),
            format!("return {} to {}", test.resource, test.origin),
        ];
        let order = Order::Cancel(test.into());
        order.wanted(host, snapshot, force)?;
        Ok(Preview { order, steps, warnings: Vec::new(), away_s: None })
    }

    /// Completes the plan, whose draft has changed nothing.
    pub fn fill(self, plan: &mut Plan, secrets: &status::secrets::Secrets) -> Order {
        for warning in self.warnings.iter().map(|it| secrets.redact(it)) {
            if !plan.warnings.contains(&warning) {
                plan.warnings.push(warning);
            }
        }
        let id = self.order.resource();
        (plan.objects, plan.steps, plan.in_the_end) = (vec![id.into()], self.steps, Vec::new());
        plan.away_s = self.away_s.map(|it| (id.into(), it)).into_iter().collect();
        self.order
    }
}

/// The warning that a move of `id` also affects other services.
fn interrupted(snapshot: &ClusterSnapshot, id: &str, plan: &Plan) -> Option<String> {
    let own = snapshot.cib.at(&["configuration", "resources"])?.find_id(id)?;
    let is_other = |id: &&str| {
        own.find_id(id).is_none() && snapshot.model.resource(id).is_some_and(|it| !it.fence_device)
    };
    let others = Vec::from_iter(plan.in_the_end.iter().map(|it| &*it.resource).filter(is_other));
    (!others.is_empty()).then(|| format!("A move also interrupts {}.", others.join(", ")))
}

impl Order {
    pub fn resource(&self) -> &str {
        match self {
            Order::Begin(route) => &route.resource,
            Order::Cancel(test) => &test.resource,
        }
    }

    /// Performs the remaining steps of a test that is cancelled.
    ///
    /// # Errors
    /// The CIB manager cannot be used.
    pub fn await_end(&self, watch: &mut Watch) -> Result<()> {
        let Order::Cancel(cancelled) = self else { return Ok(()) };
        while let Some(test) =
            FailoverTest::of(&watch.snapshot.cib)?.filter(|it| it.began == cancelled.began)
        {
            watch.perform(test.next(&watch.snapshot), &mut |_| {})?;
            watch.update()?;
        }
        Ok(())
    }

    /// The CIB with the job's first step, or with the one that cancels it.
    fn wanted(&self, host: &dyn Host, snapshot: &ClusterSnapshot, force: Force) -> Result<Element> {
        let planned = match self {
            Order::Begin(route) => {
                return FailoverTest::begin(snapshot, route, &host.owner(), TIMEOUT_S);
            }
            Order::Cancel(test) => test,
        };
        if FailoverTest::of(&snapshot.cib)?.is_none_or(|it| it.began != planned.began) {
            return Err(refused("The test has already ended. Nothing was changed.".into()));
        }
        let Step::Change(_, cib) = Cancellation::of(snapshot, FailoverTest::NAME, false)?.step
        else {
            return Ok(snapshot.cib.clone());
        };
        let predicted = snapshot.predict(&cib, &[], &host.secrets(&[&snapshot.cib]));
        refusal::require_none(&predicted.harms, force)?;
        Ok(cib)
    }

    pub(crate) fn write(
        &self,
        host: &dyn Host,
        real: &Element,
        force: Force,
    ) -> Result<Option<ChangeNumber>> {
        let attempt = |real: &Element| {
            let snapshot = job_snapshot(host, real, real.clone(), &host.secrets(&[real]))?;
            store(host, real, (real, &self.wanted(host, &snapshot, force)?))
        };
        let mut result = attempt(real);
        for _ in 1..ATTEMPTS {
            if !result
                .as_ref()
                .is_err_and(|it| matches!(it.kind, ErrorKind::Busy | ErrorKind::Conflict))
            {
                break;
            }
            result = attempt(&host.open_complete()?.document().map_err(Error::unreachable)?);
        }
        result
    }
}
