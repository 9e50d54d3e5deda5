//! The job of `quorate service test`. It holds the [turn](status::jobs::turn).
//!
//! Only the command sends the service on, along its [`Route`]. The job judges each arrival, and
//! brings the service back: at the end, at the first failure, or when the command stays silent.

mod route;
#[cfg(test)]
mod tests;

use std::time::Duration;

use admin::moves;
use forecast::Forecast;
use serde::{Deserialize, Serialize};
use status::jobs::Job;
use status::jobs::turn::{self, Holder, Progress, Turn};
use status::last_test::{self, LastTest, TestResult, TestedNodes};
use status::model::{self, Resource, ResourceState, Time};
use xml::Element;

pub use route::{Finding, Route, active_node};

use self::route::{can_take, leaves};
use crate::error::{Error, ErrorKind, Result};
use crate::jobs::snapshot::Count;
use crate::jobs::{OVERDUE_S, Step, after, turns};
use crate::{ClusterSnapshot, Effect, pairs, staying};

/// The command must send the service on within this time.
pub const REST_MAX_S: u32 = 20;
/// Long enough for the first monitors.
const SETTLE_S: u32 = 2;
/// An agent may need a few monitors before it allows a promotion.
const LOST_S: u32 = 40;

/// How far the test is. A text is the name of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Stage {
    /// The service runs, and the command decides what follows.
    Resting,
    Moving(String),
    /// The command fences this node, and the service must run on another.
    Fencing(String),
    Rejoining(String),
    Returning {
        has_cleared: bool,
    },
    /// The command reads the result now.
    Ended,
}

/// A resource that moves with the service, as it was before the test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Involved {
    count: Count,
    promotable: usize,
    /// The node and time of each failure.
    failures: Vec<(String, Option<Time>)>,
}

/// The record of the job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailoverTest {
    pub resource: String,
    pub origin: String,
    pub began: Time,
    pub stage: Stage,
    since: Time,
    timeout_s: u32,
    involved: Vec<Involved>,
    /// The node that the test's constraint names.
    preferred: Option<String>,
    pub failures: Vec<Finding>,
    /// The nodes to which the test has moved the service with success.
    #[serde(default)]
    passed: Vec<String>,
    /// When the service had started on the node that the test fences.
    #[serde(default)]
    started: Option<Time>,
    /// Stays `None` if the test is interrupted.
    pub result: Option<TestResult>,
}

impl Job for FailoverTest {
    const KIND: cib::jobs::Kind = cib::jobs::Kind::Test;

    fn stuck_at(&self) -> Option<Time> {
        Some(after(self.since, self.limit_s()))
    }

    fn summary(&self) -> String {
        let id = &self.resource;
        match &self.stage {
            Stage::Resting => format!("The test of {id} waits for its command."),
            Stage::Moving(node) => format!("The test moves {id} to {node}."),
            Stage::Fencing(node) => format!("The test of {id} fences {node}."),
            Stage::Rejoining(node) => format!("The test of {id} waits for {node} to join."),
            Stage::Returning { .. } => format!("The test returns {id} to {}.", self.origin),
            Stage::Ended => format!("The test of {id} has ended."),
        }
    }
}

fn own_turn(cib: &Element) -> Option<Turn> {
    Turn::of(cib).ok()?.filter(|it| it.holder == Holder::Test)
}

impl FailoverTest {
    /// The CIB in which the test has the turn.
    ///
    /// # Errors
    /// The route is no longer valid.
    pub fn begin(
        snapshot: &ClusterSnapshot,
        route: &Route,
        owner: &str,
        timeout_s: u32,
    ) -> Result<Element> {
        if Route::of(snapshot, &route.resource)? != *route {
            let detail = "The cluster has changed since the plan was made. Nothing was moved.";
            return Err(Error::new(ErrorKind::Outdated, detail));
        }
        let mut test = FailoverTest {
            resource: route.resource.clone(),
            origin: route.origin.clone(),
            began: snapshot.now,
            stage: Stage::Resting,
            since: snapshot.now,
            timeout_s,
            involved: Vec::new(),
            preferred: None,
            failures: Vec::new(),
            passed: Vec::new(),
            started: None,
            result: None,
        };
        leaves(snapshot, &route.resource).into_iter().for_each(|it| test.involve(snapshot, it));
        let turn = Turn {
            node: route.origin.clone(),
            since: snapshot.now,
            timeout_s: test.limit_s(),
            keeps_standby: true,
            holder: Holder::Test,
            progress: Progress::Untouched,
            ..Turn::default()
        };
        let mut cib = snapshot.cib.clone();
        turn.at(turn::Stage::Working, snapshot.now).store_as(&mut cib, owner, snapshot.now);
        test.store_as(&mut cib, owner, snapshot.now);
        Ok(cib)
    }

    fn limit_s(&self) -> u32 {
        self.timeout_s.saturating_add(OVERDUE_S)
    }

    fn involve(&mut self, snapshot: &ClusterSnapshot, it: &Resource) {
        if !it.fence_device && self.involved.iter().all(|known| known.count.resource != it.id) {
            self.involved.push(Involved {
                count: Count::of(it),
                promotable: turns::replicas(snapshot, it).promotable,
                failures: it.failures.iter().map(|it| (it.node.clone(), it.at)).collect(),
            });
        }
    }

    /// The command has found no fault with the last move.
    fn accepted(&self) -> FailoverTest {
        let mut next = self.clone();
        next.passed.extend(self.preferred.clone().filter(|_| self.stage == Stage::Resting));
        next
    }

    /// When the last member of the service started on `node`.
    fn started_on(&self, snapshot: &ClusterSnapshot, node: &str) -> Option<Time> {
        let all = leaves(snapshot, &self.resource).into_iter().flat_map(|it| &it.instances);
        all.filter(|it| it.node == node).filter_map(|it| it.since).max()
    }

    /// A node can boot before its loss is detected, and then gets the service back.
    fn has_recovered(&self, snapshot: &ClusterSnapshot, fenced: &str) -> bool {
        let has_restarted =
            self.started.is_some() && self.started_on(snapshot, fenced) != self.started;
        active_node(snapshot, &self.resource).is_some_and(|it| it != fenced || has_restarted)
            && !self.is_down(snapshot)
    }

    /// For the command, while the test rests.
    pub fn move_to(&self, snapshot: &ClusterSnapshot, node: &str) -> Step {
        if !can_take(snapshot, &self.resource, node) {
            return self.fail(snapshot, Finding::new(node, "It can no longer take the service."));
        }
        let (mut next, mut moved) = (self.accepted(), snapshot.cib.clone());
        self.prefer(snapshot, &mut moved, Some(node));
        let Forecast { changes, given_up, .. } = staying::reaction(&moved, snapshot.now);
        let others = changes.iter().filter_map(|it| snapshot.model.resource(&it.resource));
        others.for_each(|it| next.involve(snapshot, it));
        // An expendable resource may give way to the service.
        let own = leaves(snapshot, &self.resource);
        next.involved.retain(|Involved { count: Count { resource, .. }, .. }| {
            given_up.iter().all(|it| it != resource) || own.iter().any(|it| it.id == *resource)
        });
        next.enter(snapshot, Stage::Moving(node.into()), Some(node))
    }

    /// For the command, which then fences the active node.
    pub fn before_fencing(&self, snapshot: &ClusterSnapshot, node: &str) -> Step {
        // The preference stays, or the service could leave before the fencing.
        let next = FailoverTest { started: self.started_on(snapshot, node), ..self.accepted() };
        next.enter(snapshot, Stage::Fencing(node.into()), Some(node))
    }

    pub fn fail(&self, snapshot: &ClusterSnapshot, failure: Finding) -> Step {
        let mut next = self.clone();
        next.failures.push(failure);
        next.finish(snapshot, Some(TestResult::Failed))
    }

    /// Returns the service. Without a result, this cancels the test.
    pub fn finish(&self, snapshot: &ClusterSnapshot, result: Option<TestResult>) -> Step {
        let has_passed = result.is_some_and(|it| it != TestResult::Failed);
        let next = if has_passed { self.accepted() } else { self.clone() };
        let next = FailoverTest { result: self.result.or(result), ..next };
        next.enter(snapshot, Stage::Returning { has_cleared: false }, self.way_back(snapshot))
    }

    /// A preference would even promote a replica that its agent rejects.
    fn way_back(&self, snapshot: &ClusterSnapshot) -> Option<&str> {
        can_take(snapshot, &self.resource, &self.origin).then_some(&*self.origin)
    }

    /// The next step. Any node may perform it.
    pub fn next(&self, snapshot: &ClusterSnapshot) -> Step {
        if !snapshot.can_decide() {
            return Step::Wait(snapshot.activity());
        }
        let is_late = self.has_lasted(snapshot, self.timeout_s);
        let is_lost = is_late || self.is_idle_for(snapshot, LOST_S);
        let (id, active) = (&self.resource, active_node(snapshot, &self.resource));
        let rest = || self.clone().enter(snapshot, Stage::Resting, self.preferred.as_deref());
        match (&self.stage, self.new_failures(snapshot).next()) {
            (Stage::Ended, _) => Step::edit(snapshot, |cib| self.end(snapshot, cib)),
            _ if self.is_overruled(snapshot) => self.clone().enter(snapshot, Stage::Ended, None),
            (Stage::Returning { has_cleared }, _) => self.returning(snapshot, *has_cleared),
            (_, Some(failure)) => self.fail(snapshot, Finding::of(failure)),
            _ if own_turn(&snapshot.cib).is_none() => self.finish(snapshot, None),
            (Stage::Resting, _) if self.has_lasted(snapshot, REST_MAX_S) => {
                self.finish(snapshot, None)
            }
            (Stage::Resting, _) => Step::Wait("the command".into()),
            (Stage::Moving(node), _) if !turns::is_online(snapshot, node) => {
                self.fail(snapshot, Finding::new(node, "It has left the cluster."))
            }
            (Stage::Fencing(node), _) if self.has_recovered(snapshot, node) => {
                self.clone().enter(snapshot, Stage::Rejoining(node.clone()), None)
            }
            (Stage::Fencing(node), _) if is_late || is_lost && active.is_none() => self
                .fail(snapshot, Finding::new(node, format!("No other node has taken {id} over."))),
            (Stage::Fencing(_), _) => Step::Wait(format!("{id} to run on another node")),
            (Stage::Rejoining(node), _) if !turns::is_online(snapshot, node) => match is_late {
                true => self.fail(
                    snapshot,
                    Finding::new(node, "It has not joined again after its fencing."),
                ),
                false => Step::Wait(format!("{node} to join the cluster again")),
            },
            (Stage::Moving(node) | Stage::Rejoining(node), _) => {
                let is_away = matches!(self.stage, Stage::Moving(_)) && active != Some(node);
                match is_away
                    .then(|| format!("{id} to run on {node}"))
                    .or_else(|| self.lack(snapshot))
                {
                    Some(what) if is_lost => self.fail(
                        snapshot,
                        Finding::new(node, format!("The test has timed out waiting for {what}.")),
                    ),
                    Some(what) => Step::Wait(what),
                    None if is_late || self.is_idle_for(snapshot, SETTLE_S) => rest(),
                    None => Step::Wait(format!("{id} to keep running")),
                }
            }
        }
    }

    fn returning(&self, snapshot: &ClusterSnapshot, has_cleared: bool) -> Step {
        let (origin, is_late) = (&*self.origin, self.has_lasted(snapshot, self.timeout_s));
        let is_back =
            active_node(snapshot, &self.resource) == Some(origin) && !self.is_down(snapshot);
        let is_settled = self.is_idle_for(snapshot, SETTLE_S);
        let cleanup = |it: &model::Failure| Effect::Cleanup {
            resource: Some(it.resource.clone()),
            node: Some(it.node.clone()),
        };
        let cleanups = Vec::from_iter(self.new_failures(snapshot).map(cleanup));
        // An agent's "not configured" on one node keeps a resource off all nodes.
        if !has_cleared && !cleanups.is_empty() && (is_settled || is_late) && self.is_down(snapshot)
        {
            let is_promotable =
                snapshot.model.resource(&self.resource).is_some_and(|it| it.promotable);
            let to = if is_promotable { self.way_back(snapshot) } else { Some(origin) };
            let cib = self.clone().stored(snapshot, Stage::Returning { has_cleared: true }, to);
            return Step::Change(cleanups, cib);
        }
        if self.preferred.is_none() && self.way_back(snapshot).is_some() {
            return self.clone().enter(snapshot, self.stage.clone(), Some(origin));
        }
        let is_hopeless =
            self.is_idle_for(snapshot, LOST_S) || is_settled && !turns::is_online(snapshot, origin);
        if !(is_back && is_settled || is_hopeless || is_late) {
            return Step::Wait(format!("{} to run on {origin} again", self.resource));
        }
        let mut next = self.clone();
        if !is_back {
            next.failures.push(Finding::new(origin, "The service has not returned to it."));
            next.result = Some(TestResult::Failed);
        }
        next.enter(snapshot, Stage::Ended, None)
    }

    fn end(&self, snapshot: &ClusterSnapshot, cib: &mut Element) {
        let mut tops = cib.child_or_new("configuration").child_or_new("resources").children_mut();
        if let Some((resource, result)) =
            tops.find(|it| it.id() == Some(&self.resource)).zip(self.result)
        {
            let mut nodes = TestedNodes::of(resource);
            nodes.0.extend(self.passed.iter().map(|it| (it.clone(), TestResult::Passed)));
            nodes.0.extend(self.failures.iter().map(|it| (it.node.clone(), TestResult::Failed)));
            nodes.0.retain(|node, _| snapshot.model.node(node).is_some());
            let value = nodes.value(self.began);
            pairs::put(resource, pairs::META, last_test::NODES_ATTRIBUTE, Some(&value));
            let value = LastTest { at: self.began, result }.value();
            pairs::put(resource, pairs::META, last_test::ATTRIBUTE, Some(&value));
        }
        drop(tops);
        FailoverTest::confine(&snapshot.cib, cib);
        FailoverTest::remove(cib);
        if own_turn(cib).is_some() {
            Turn::remove(cib);
        }
    }

    /// Whether an administrator has stopped, unmanaged or moved the service.
    fn is_overruled(&self, snapshot: &ClusterSnapshot) -> bool {
        snapshot.enabled(&self.resource).is_none()
            || !snapshot.is_managed(&self.resource)
            || !self.owns_constraint(&snapshot.cib)
    }

    fn owns_constraint(&self, cib: &Element) -> bool {
        moves::preference_of(cib, &self.resource).map(|it| it.get("node"))
            == self.preferred.as_deref().map(Some)
    }

    fn each<'a>(
        &'a self,
        snapshot: &'a ClusterSnapshot,
    ) -> impl Iterator<Item = (&'a Involved, &'a Resource)> {
        self.involved.iter().filter_map(|it| Some((it, snapshot.enabled(&it.count.resource)?)))
    }

    fn new_failures<'a>(
        &'a self,
        snapshot: &'a ClusterSnapshot,
    ) -> impl Iterator<Item = &'a model::Failure> {
        self.each(snapshot).flat_map(|(was, now)| {
            now.failures.iter().filter(|it| !was.failures.contains(&(it.node.clone(), it.at)))
        })
    }

    fn is_down(&self, snapshot: &ClusterSnapshot) -> bool {
        self.each(snapshot).any(|(was, now)| Count::of(now).is_down_compared_with(&was.count))
    }

    /// What is not yet as it was before the test, as a phrase that completes "Waiting for".
    fn lack(&self, snapshot: &ClusterSnapshot) -> Option<String> {
        let lacks = |(was, now): &(&Involved, &Resource)| {
            Count::of(now).running < was.count.running
                || Count::of(now).promoted < was.count.promoted
                || turns::replicas(snapshot, now).promotable < was.promotable
                || now.state == ResourceState::Starting
        };
        let (_, it) = self.each(snapshot).find(lacks)?;
        Some(format!(
            "{} to {}",
            it.id,
            if it.promotable { "have all of its replicas" } else { "run" }
        ))
    }

    fn has_lasted(&self, snapshot: &ClusterSnapshot, seconds: u32) -> bool {
        snapshot.has_lasted(self.since, seconds)
    }

    fn is_idle_for(&self, snapshot: &ClusterSnapshot, seconds: u32) -> bool {
        self.has_lasted(snapshot, seconds)
            && snapshot.is_idle_for(Duration::from_secs(seconds.into()))
    }

    fn prefer(&self, snapshot: &ClusterSnapshot, cib: &mut Element, node: Option<&str>) {
        if self.owns_constraint(cib) && self.preferred.as_deref() != node {
            let is_promotable =
                snapshot.model.resource(&self.resource).is_some_and(|it| it.promotable);
            moves::set_preference(cib, &self.resource, node, is_promotable);
        }
    }

    fn stored(self, snapshot: &ClusterSnapshot, stage: Stage, node: Option<&str>) -> Element {
        let mut cib = snapshot.cib.clone();
        self.prefer(snapshot, &mut cib, node);
        FailoverTest::confine(&snapshot.cib, &mut cib);
        if let Some(turn) = own_turn(&cib) {
            turn.at(turn::Stage::Working, snapshot.now).store(&mut cib);
        }
        FailoverTest { stage, since: snapshot.now, preferred: node.map(Into::into), ..self }
            .store(&mut cib);
        cib
    }

    fn enter(self, snapshot: &ClusterSnapshot, stage: Stage, node: Option<&str>) -> Step {
        Step::Change(Vec::new(), self.stored(snapshot, stage, node))
    }
}
