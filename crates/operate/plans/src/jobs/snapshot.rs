//! The state of the cluster that jobs decide on, and what they expect of its services.

use std::time::Duration;

use admin::idle::{DcState, Idle};
use agents::systemd::WATCH_TIME;
use cib::history::{Entry, Task};
use forecast::Voters;
use scheduler::model::Role;
use scheduler::whatif::Placement;
use serde::{Deserialize, Serialize};
use status::jobs::turn::Turn;
use status::model::{
    Instance, Model, Node, NodeState, Resource, ResourceRole, ResourceState, Time, build,
};
use status::readings::Readings;
use status::secrets::Secrets;
use xml::Element;

use super::ages::Ages;
use super::before;
use crate::{NotRunning, Op, Prediction};

/// The cluster at one moment, as one node finds it. It is the input of every decision of a job.
pub struct ClusterSnapshot {
    pub cib: Element,
    /// The nodes, resources and problems that follow from `cib`.
    pub model: Model,
    /// `None` if the engine cannot be asked.
    pub voters: Option<Voters>,
    /// The wall clock, for the times that a step stores.
    pub now: Time,
    /// For how long the cluster has been idle. `None` while it is not.
    pub idle_for: Option<Duration>,
    pub(crate) dc: DcState,
    /// When this node first found each job in its current stage.
    pub(crate) ages: Ages,
}

/// How many instances of a service run, and how many of them are promoted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Count {
    pub resource: String,
    pub running: usize,
    pub promoted: usize,
}

impl Count {
    pub fn of(resource: &Resource) -> Count {
        let running = || resource.instances.iter().filter(|it| it.state == ResourceState::Running);
        let promoted = running().filter(|it| it.role == ResourceRole::Promoted).count();
        Count { resource: resource.id.clone(), running: running().count(), promoted }
    }

    pub fn planned(resource: &str, placement: &Placement) -> Count {
        let places = placement.of(resource);
        let promoted = places.iter().filter(|(_, role)| *role == Role::Promoted).count();
        Count { resource: resource.to_owned(), running: places.len(), promoted }
    }

    /// Whether the service is unavailable with this count, but available with `other`.
    pub fn is_down_compared_with(&self, other: &Count) -> bool {
        self.running == 0 && other.running > 0 || self.promoted == 0 && other.promoted > 0
    }
}

impl ClusterSnapshot {
    /// Without [`observe`](Self::observe), the scheduler alone decides whether the cluster is idle.
    pub fn new(cib: Element, voters: Option<Voters>, secrets: &Secrets) -> ClusterSnapshot {
        ClusterSnapshot::at(&base::paths::host_name(), Time::now(), cib, voters, secrets)
    }

    /// Like [`new`](Self::new), for any node and time.
    pub fn at(
        node: &str,
        now: Time,
        cib: Element,
        voters: Option<Voters>,
        secrets: &Secrets,
    ) -> ClusterSnapshot {
        let mut readings = Readings { as_of: now, ..Readings::of_cib(cib.clone(), node) };
        readings.observed.votes = voters.as_ref().map(|it| it.votes);
        let (model, _) = readings.evaluate(Some(&cib), secrets, |_| {});
        let ages = Ages::default();
        let mut snapshot = ClusterSnapshot {
            cib,
            model,
            voters,
            now,
            idle_for: None,
            dc: DcState::NotAsked,
            ages,
        };
        snapshot.observe(&mut Idle::default(), base::Time::ZERO, DcState::NotAsked);
        snapshot
    }

    /// Whether the partition has quorum, and a DC that expects no join to replace this CIB.
    pub fn can_decide(&self) -> bool {
        self.has_quorum_and_dc() && self.dc != DcState::Unknown
    }

    pub(crate) fn has_quorum_and_dc(&self) -> bool {
        self.model.status.live && self.model.status.dc.is_some()
    }

    /// Sets `idle_for` from the DC's answer.
    pub fn observe(&mut self, idle: &mut Idle, now: base::Time, dc: DcState) {
        self.dc = if self.has_quorum_and_dc() { dc } else { DcState::Unknown };
        self.idle_for = idle.observe(now, self.dc, &self.cib, !self.model.status.at_rest);
    }

    pub fn is_idle_for(&self, time: Duration) -> bool {
        self.idle_for.is_some_and(|it| it >= time && !self.may_start_still_fail(it))
    }

    /// Whether an executor may still be watching a systemd unit that it has started.
    fn may_start_still_fail(&self, idle_for: Duration) -> bool {
        // Times in the history are whole seconds, and a failure needs time to arrive.
        let limit = WATCH_TIME + Duration::from_secs(1);
        let is_recent_start = |op: &Element| {
            let entry = Entry(op);
            let ended =
                entry.changed().unwrap_or(0).saturating_add(entry.exec_ms().unwrap_or(0) / 1000);
            entry.task() == Task::Start
                && self.now.s() <= ended.saturating_add_unsigned(limit.as_secs())
        };
        let histories = self.cib.child("status").into_iter().flat_map(Element::descendants);
        let units = histories.filter(|it| matches!(it.get("class"), Some("systemd" | "service")));
        idle_for < limit && units.flat_map(Element::children).any(is_recent_start)
    }

    /// What the cluster would do if `after` replaced its CIB. `ops` say what that is meant to achieve.
    pub fn predict(&self, after: &Element, ops: &[Op], secrets: &Secrets) -> Prediction {
        let known = (build::input(&self.cib, self.now.s()), self.voters.clone());
        Prediction::new(&[], (&self.cib, after), ops, &[], known, secrets)
    }

    /// The primitives, and the bundles without one.
    pub fn services(&self) -> impl Iterator<Item = &Resource> {
        self.model.resources.iter().filter(|it| it.members.is_empty())
    }

    /// The service, unless an administrator has deleted or disabled it.
    pub fn enabled(&self, id: &str) -> Option<&Resource> {
        self.model.resource(id).filter(|it| it.wanted != ResourceRole::Stopped)
    }

    /// Whether the cluster manages the resource and all of its members.
    pub fn is_managed(&self, id: &str) -> bool {
        let resource = self.model.resource(id);
        resource.is_some_and(|it| it.managed && it.members.iter().all(|id| self.is_managed(id)))
    }

    /// The services that are unavailable, although `placement` has them.
    pub fn missing_from(&self, placement: &Placement) -> Vec<NotRunning> {
        let is_down = |it: &&Resource| {
            Count::of(it).is_down_compared_with(&Count::planned(&it.id, placement))
        };
        self.services().filter(is_down).map(|it| self.explain(it)).collect()
    }

    /// Why a service does not run as it should.
    pub fn explain(&self, service: &Resource) -> NotRunning {
        let id = &service.id;
        let problem =
            self.model.problems.iter().find(|it| it.subject == *id || it.away.contains(id));
        let why = match (service.failures.last(), problem) {
            (Some(it), _) => {
                let reason = it.says.as_ref().unwrap_or(&it.name).trim_end_matches('.');
                format!("Its {} failed on {}: {reason}.", it.task, it.node)
            }
            (None, Some(problem)) => problem.text.clone(),
            (None, None) => format!("`quorate explain {id}` shows the reason."),
        };
        NotRunning { resource: id.clone(), why }
    }

    /// What the engine calls a member of the ring. Without names in its node list, that is the id.
    pub(crate) fn voter_name(&self, node: &str) -> Option<String> {
        let id = self.model.node(node).and_then(|it| it.id).map(|it| it.to_string());
        let voters = self.voters.as_ref()?;
        [node.to_owned()].into_iter().chain(id).find(|it| voters.of(it).is_some())
    }

    pub(crate) fn votes_of(&self, node: &str) -> Option<u32> {
        self.voters.as_ref()?.of(&self.voter_name(node)?)
    }

    /// Why the cluster [cannot decide](Self::can_decide), as a phrase that completes "Waiting for".
    pub(crate) fn why_undecided(&self) -> String {
        let is_starting = |it: &Node| {
            let is_in_ring = self.votes_of(&it.name).is_some();
            it.state == NodeState::Joining || is_in_ring && it.state != NodeState::Online
        };
        match self.model.status.dc.as_ref().filter(|_| self.model.status.live) {
            None => "quorum and a DC".into(),
            Some(_) if self.model.nodes.iter().any(is_starting) => {
                "Pacemaker to be online on all running nodes, because one may have a newer \
                 configuration"
                    .into()
            }
            Some(dc) => format!("the DC {dc} to answer"),
        }
    }

    /// What keeps the cluster from being idle, as a phrase that completes "Waiting for".
    pub fn activity(&self) -> String {
        if !self.can_decide() {
            return self.why_undecided();
        }
        let describe = |it: &Resource| {
            let is_changing = |it: &&Instance| {
                matches!(it.state, ResourceState::Stopping | ResourceState::Starting)
            };
            let step = match (it.instances.iter().find(is_changing), it.next.first()) {
                (Some(at), _) if at.state == ResourceState::Starting => {
                    format!("start on {}", at.node)
                }
                (Some(at), _) => format!("stop on {}", at.node),
                (_, Some(to)) if to.role == ResourceRole::Promoted => {
                    format!("be promoted on {}", to.node)
                }
                (_, to) => format!("start on {}", to?.node),
            };
            Some(format!("{} to {step}", it.id))
        };
        let steps: Vec<String> = self.services().filter_map(describe).take(3).collect();
        if steps.is_empty() { "the cluster to become idle".into() } else { steps.join(", ") }
    }
}

/// The ages of stages.
impl ClusterSnapshot {
    /// Makes the jobs measure on the monotonic clock. Returns whether their stages have changed.
    pub fn observe_ages(&mut self, ages: &mut Ages, now: base::Time) -> bool {
        let has_changed = ages.observe(now, &self.cib, &self.model);
        self.ages.clone_from(ages);
        has_changed
    }

    /// The age of the stage that has stored this deadline, `limit_s` after its beginning.
    pub(crate) fn age_before(&self, deadline: Time, limit_s: u32) -> Duration {
        let by_wall_clock = self.now.s().saturating_sub(before(deadline, limit_s).s());
        self.ages.of(deadline).unwrap_or(Duration::from_secs(by_wall_clock.try_into().unwrap_or(0)))
    }

    pub(crate) fn has_passed(&self, deadline: Time, limit_s: u32) -> bool {
        self.age_before(deadline, limit_s).as_secs() >= limit_s.into()
    }

    pub(crate) fn age(&self, since: Time) -> Duration {
        self.age_before(since, 0)
    }

    pub(crate) fn has_lasted(&self, since: Time, seconds: u32) -> bool {
        self.age(since).as_secs() >= seconds.into()
    }

    /// [`Turn::is_stuck`], independent of the wall clocks.
    pub fn is_stuck(&self, turn: &Turn) -> bool {
        match self.ages.of(turn.stage_since) {
            Some(age) => turn.is_stuck_after(age.as_secs()),
            None => turn.is_stuck(self.now),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::fixture::{empty, snapshot};

    #[test]
    fn a_silent_dc_is_not_taken_for_a_starting_node() {
        let mut cib = empty();
        assert_eq!(snapshot(&cib).why_undecided(), "the DC n1 to answer");
        let state = cib.child_or_new("status").children_mut().last().unwrap();
        [("join", "down"), ("crmd", "offline"), ("expected", "down")]
            .into_iter()
            .for_each(|(name, value)| state.set(name, value));
        assert!(snapshot(&cib).why_undecided().starts_with("Pacemaker to be online"));
    }
}
