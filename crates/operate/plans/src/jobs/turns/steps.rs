//! The steps of a turn, from the drain to the node's return.

use std::time::Duration;

use status::jobs::Job;
use status::jobs::turn::{Holder, Progress, Stage, Turn};
use status::model::{NodeKind, Resource};

use super::deciding_host::DecidingHost;
use super::for_job::drains_for_job;
use super::need::{self, is_online, replicas};
use super::standby;
use crate::jobs::snapshot::Count;
use crate::jobs::{QUIET, Step};
use crate::{ClusterSnapshot, Effect};

/// Agents report the state of their replicas in the first monitors after a start.
const HEALTHY_FOR: Duration = Duration::from_secs(2);
/// An agent may need a few monitors before it allows a promotion.
const LOST_FOR: Duration = Duration::from_secs(30);
const RECONNECT_INTERVAL_S: u32 = 10;
const INTERRUPTED: &str = "its command was interrupted";

/// The next step. Any node may perform it.
pub fn next(turn: &Turn, snapshot: &ClusterSnapshot, here: &DecidingHost) -> Step {
    // Without a DC, the CIB may be outdated.
    if !snapshot.can_decide() {
        return Step::Wait(snapshot.activity());
    }
    if snapshot.model.node(&turn.node).is_none() {
        return Step::edit(snapshot, Turn::remove);
    }
    let state = State { turn, snapshot, here: Some(here).filter(|it| it.node == turn.node) };
    match state.regular() {
        Step::Wait(what) => {
            state.rescue().or_else(|| state.reconnect()).unwrap_or(Step::Wait(what))
        }
        change => change,
    }
}

/// The services that the drain should have started or promoted on another node, but has not.
pub fn missing<'a>(
    turn: &'a Turn,
    snapshot: &'a ClusterSnapshot,
) -> impl Iterator<Item = &'a Resource> {
    turn.expected.iter().filter_map(|expected| {
        let service = snapshot.enabled(&expected.resource)?;
        let now = Count::of(service);
        (now.running == 0 || expected.is_promoted && now.promoted == 0).then_some(service)
    })
}

/// All that the decision on one step depends on.
struct State<'a> {
    turn: &'a Turn,
    snapshot: &'a ClusterSnapshot,
    /// `None` on other nodes than the turn's.
    here: Option<&'a DecidingHost>,
}

fn failed(why: impl Into<String>) -> Stage {
    Stage::Failed { why: why.into() }
}

impl State<'_> {
    fn regular(&self) -> Step {
        let State { turn, snapshot, here } = *self;
        let is_online = is_online(snapshot, &turn.node);
        let is_standby_over = is_online && !standby::is_on(snapshot, &turn.node);
        match (&turn.stage, &turn.holder) {
            (Stage::Drained | Stage::Draining, _) if is_standby_over => {
                self.enter(Stage::Returning)
            }
            (Stage::Draining, Holder::Hand) => self.drain(self.at(Stage::Drained)),
            (Stage::Draining, Holder::Command { .. }) => self.drain_for_command(),
            (Stage::Working, Holder::Command { reboots, .. }) => match turn.progress {
                Progress::Succeeded if *reboots => self.before_reboot(),
                Progress::Succeeded if is_online => self.end_standby(Stage::Returning),
                Progress::Succeeded => Step::Wait(format!("{} to join the cluster", turn.node)),
                _ if self.is_command_gone() => self.enter(failed(INTERRUPTED)),
                _ => self.wait(),
            },
            (Stage::Rebooting { boot }, _) if here.is_some_and(|it| it.boot != *boot) => {
                // Until the node's resources are probed, the cluster is not idle.
                match is_online && snapshot.idle_for.is_some() {
                    true => self.end_standby(Stage::Returning),
                    false => Step::Wait(snapshot.activity()),
                }
            }
            (Stage::Rebooting { .. }, _) if is_standby_over && self.is_stuck() => {
                self.enter(Stage::Returning)
            }
            (Stage::Returning, _) => match lack(turn, snapshot) {
                Some(what) => Step::Wait(what),
                None if self.is_idle_for(HEALTHY_FOR) => Step::edit(snapshot, Turn::remove),
                None => Step::Wait("the cluster to stay idle".into()),
            },
            _ => self.wait(),
        }
    }

    fn drain_for_command(&self) -> Step {
        // An earlier attempt may have left the node half updated.
        let is_sound = self.turn.progress != Progress::Begun;
        let late = || failed("its services did not move away in time");
        match (self.is_stuck(), self.is_command_gone()) {
            (true, _) if is_sound => self.end_standby(late()),
            (true, _) => self.enter(late()),
            (_, true) if is_sound => self.end_standby(Stage::Returning),
            (_, true) => self.enter(failed(INTERRUPTED)),
            _ => self.drain(Turn { progress: Progress::Begun, ..self.at(Stage::Working) }),
        }
    }

    /// Stores `drained` when the services run elsewhere.
    fn drain(&self, drained: Turn) -> Step {
        let (snapshot, node) = (self.snapshot, &self.turn.node);
        let is_lost = |it: &&Resource| {
            let has_no_place = it.instances.is_empty() && it.may_run.iter().all(|at| at == node);
            let has_failed = it.failures.iter().any(|it| it.is_final && it.node != *node);
            self.is_idle_for(LOST_FOR) || has_failed && (has_no_place || self.is_idle_for(QUIET))
        };
        if let Some(lost) = missing(self.turn, snapshot).find(is_lost) {
            return self.end_standby(failed(format!("{} did not run on another node", lost.id)));
        }
        let remaining = snapshot.model.node(node).and_then(|it| it.ran.first());
        match (missing(self.turn, snapshot).next(), remaining.filter(|_| !self.turn.is_forced)) {
            _ if !self.is_idle_for(QUIET) => Step::Wait(snapshot.activity()),
            (Some(it), _) => Step::Wait(format!("{} to run on another node", it.id)),
            (None, Some(id)) => Step::Wait(format!("{id} to stop on {node}")),
            (None, None) => Step::edit(snapshot, |cib| drained.store(cib)),
        }
    }

    /// The cluster may have lost another node while the command ran.
    fn before_reboot(&self) -> Step {
        let Turn { node, is_forced, .. } = self.turn;
        let obstacle = (!is_forced).then(|| need::obstacle(self.snapshot, node)).flatten();
        match (obstacle, self.here) {
            _ if self.is_command_gone() => {
                self.end_standby(failed(format!("{INTERRUPTED} before the reboot")))
            }
            (Some(why), _) if self.is_stuck() => self.end_standby(failed(format!(
                "it could not reboot ({})",
                why.reason.trim_end_matches('.')
            ))),
            (Some(why), _) => {
                Step::Wait(format!("the cluster to be able to do without {node}. {why}"))
            }
            (None, Some(here)) => self.enter(Stage::Rebooting { boot: here.boot.clone() }),
            (None, None) => self.wait(),
        }
    }

    /// Ends the standby if it keeps a service down, unless work on the node is in progress.
    fn rescue(&self) -> Option<Step> {
        let State { turn, snapshot, .. } = *self;
        // A cluster node reports the end of its command. A remote node does not.
        let is_watched = snapshot.model.node(&turn.node)?.kind == NodeKind::Member;
        let is_free = match (&turn.stage, &turn.holder) {
            _ if drains_for_job(turn) => true,
            (Stage::Drained | Stage::Returning, _) | (_, Holder::Job { .. }) => false,
            (Stage::Working, Holder::Command { .. }) if turn.progress == Progress::Begun => {
                !is_watched && self.is_stuck()
            }
            (Stage::Working | Stage::Rebooting { .. }, Holder::Command { .. }) => {
                !turn.is_forced || self.is_stuck()
            }
            _ => self.is_stuck(),
        };
        let id =
            (is_free && !turn.keeps_standby).then(|| need::stranded(snapshot, &turn.node))??;
        Some(self.end_standby(match &turn.stage {
            Stage::Rebooting { .. } if !self.is_stuck() => turn.stage.clone(),
            // The job ends its turn itself.
            Stage::Working if drains_for_job(turn) => Stage::Working,
            Stage::Failed { why } => failed(format!("{why}; it is online again for {id}")),
            _ => failed(format!("no other node could run {id}")),
        }))
    }

    /// After a remote daemon has stopped, the cluster connects again only in its next transition.
    /// Storing the turn starts one, because that raises the epoch.
    fn reconnect(&self) -> Option<Step> {
        let State { turn, snapshot, .. } = *self;
        snapshot.model.node(&turn.node).filter(|it| it.kind == NodeKind::Remote && it.clean)?;
        let connection = snapshot.enabled(&turn.node).filter(|it| it.instances.is_empty())?;
        let is_due = matches!(turn.stage, Stage::Working | Stage::Returning)
            && !self.is_stuck()
            && turn.reconnected.is_none_or(|at| snapshot.has_lasted(at, RECONNECT_INTERVAL_S));
        is_due.then(|| {
            let mut cib = snapshot.cib.clone();
            Turn { reconnected: Some(snapshot.now), ..turn.clone() }.store(&mut cib);
            let cleanup = Effect::Cleanup { resource: Some(turn.node.clone()), node: None };
            Step::Change(Vec::from_iter((!connection.failures.is_empty()).then_some(cleanup)), cib)
        })
    }

    /// An observer may have missed the short transition with which the stage began.
    fn is_idle_for(&self, time: Duration) -> bool {
        self.snapshot.age(self.turn.stage_since) >= time && self.snapshot.is_idle_for(time)
    }

    fn is_stuck(&self) -> bool {
        self.snapshot.is_stuck(self.turn)
    }

    fn is_command_gone(&self) -> bool {
        self.here.is_some_and(|it| it.is_command_gone)
    }

    fn at(&self, stage: Stage) -> Turn {
        self.turn.clone().at(stage, self.snapshot.now)
    }

    fn wait(&self) -> Step {
        Step::Wait(format!("{}: {}", self.turn.node, self.turn.activity()))
    }

    fn enter(&self, stage: Stage) -> Step {
        Step::edit(self.snapshot, |cib| self.at(stage).store(cib))
    }

    fn end_standby(&self, stage: Stage) -> Step {
        match standby::ended_with(self.snapshot, &self.at(stage)) {
            Ok(cib) => Step::Change(Vec::new(), cib),
            Err(error) => Step::Wait(format!("the standby of {} to end. {error}", self.turn.node)),
        }
    }
}

/// What the returning node still lacks, as a phrase that completes "Waiting for".
fn lack(turn: &Turn, snapshot: &ClusterSnapshot) -> Option<String> {
    if !is_online(snapshot, &turn.node) {
        return Some(format!("{} to join the cluster", turn.node));
    }
    if snapshot.idle_for.is_none() {
        return Some(snapshot.activity());
    }
    turn.replicas.iter().find_map(|was| {
        let (id, now) = (&was.resource, replicas(snapshot, snapshot.enabled(&was.resource)?));
        if now.running < was.running {
            return Some(format!(
                "{id} to run on {} nodes again, not {}",
                was.running, now.running
            ));
        }
        (now.promotable < was.promotable).then(|| {
            format!(
                "{id} to be promotable on {} nodes again, not {}",
                was.promotable, now.promotable
            )
        })
    })
}
