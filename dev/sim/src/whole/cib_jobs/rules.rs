//! The rules for jobs, in addition to the judge's.

use std::collections::BTreeSet;

use base::Time;
use plans::Seen;
use plans::deletion::Deletion;
use plans::failover_test::FailoverTest;
use plans::jobs::Step;
use plans::relocation::Relocation;
use plans::trial::Trial;
use plans::unit_tasks::UnitTasks;
use status::jobs::Job;
use status::model::NodeState;
use status::problems::Kind;
use status::turn::Stage;
use xml::Element;

use super::change::{Change, has_move, version};
use super::{TIMEOUT_S, turn_of};
use crate::rule::Rule;
use crate::whole::cluster::Cluster;
use crate::whole::commands::Setting;
use crate::whole::coverage::Rare;
use crate::whole::facts::{Nodes, ring_of};
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{SERVICE, seconds};

/// The most stages that a job has.
const STAGES: u32 = 5;
/// Limits the writes of all nodes after the last command or fault.
const WRITES_MAX: u32 = 60;

#[derive(Default)]
pub(super) struct Rules {
    /// The versions whose trial some node has decided to end.
    judged: BTreeSet<Option<u32>>,
    /// The nodes that the administrator has ever put in standby.
    standby: Nodes,
    /// The time of the last command or fault.
    disturbed: Time,
    writes: u32,
}

fn trial_of(cib: &Element) -> Option<Trial> {
    Trial::of(cib).expect("the trial is readable")
}

/// A broken change is kept if the service did not run before it. On trial, it excuses nothing.
pub(in crate::whole) fn stays_broken(cib: &Element) -> bool {
    Change::of(cib).is_broken && trial_of(cib).is_none()
}

/// Whether an applied change keeps the service off a node.
pub(in crate::whole) fn keeps_off(cib: &Element, at: usize) -> bool {
    Change::of(cib).banned == Some(at) || stays_broken(cib)
}

/// Whether the node's standby is that of a turn without work in progress, and so no excuse.
pub(in crate::whole) fn may_end_standby(cib: &Element, at: usize) -> bool {
    turn_of(cib).is_some_and(|it| {
        it.node == format!("n{}", at + 1)
            && !it.keeps_standby
            && (!matches!(it.stage, Stage::Drained | Stage::Working)
                || matches!(it.holder, status::turn::Holder::Job { earlier: None, .. }))
    })
}

fn summaries(cib: &Element) -> Vec<String> {
    let moving = Relocation::of(cib).expect("the move is readable").map(|it| it.summary());
    let all = [trial_of(cib).map(|it| it.summary()), moving, turn_of(cib).map(|it| it.summary())];
    let test = FailoverTest::of(cib).expect("the test is readable").map(|it| it.summary());
    let tasks = UnitTasks::of(cib).expect("the tasks are readable").map(|it| it.summary());
    let deletion = Deletion::of(cib).expect("the deletion is readable").map(|it| it.summary());
    all.into_iter().chain([test, tasks, deletion]).flatten().collect()
}

impl Rules {
    /// The first step of a command.
    pub fn on_command(&mut self, cluster: &mut Cluster, at: usize, seen: &Seen, step: &Step) {
        let Step::Change(_, cib) = step else { return };
        (self.disturbed, self.writes) = (cluster.now(), 0);
        let is_correction = trial_of(&seen.cib).is_some() && version(cib) > version(&seen.cib);
        cluster.found.reach(Rare::TrialReplaced, is_correction);
        self.on_write(cluster, at, seen, cib);
    }

    fn on_write(&mut self, cluster: &mut Cluster, at: usize, seen: &Seen, cib: &Element) {
        let is_deleted =
            |id: &&str| cib.child("configuration").is_some_and(|it| it.find_id(id).is_none());
        // A node that has left the cluster's view is fenced, or is not the job's to stop.
        let is_online = |it: &usize| {
            seen.model
                .node(&cluster.hosts[*it].name)
                .is_some_and(|it| it.state == NodeState::Online)
        };
        let nodes = Vec::from_iter(ring_of(cluster, at).into_iter().filter(is_online));
        for id in seen.services().map(|it| &*it.id).filter(is_deleted) {
            if nodes.iter().any(|it| cluster.runs(*it, id)) {
                cluster
                    .found
                    .report(Rule::OrderBroken, format!("n{} deletes {id} while it runs", at + 1));
            }
        }
        let jobs = summaries(cib);
        cluster.log(format_args!(
            "n{} writes version {:?} with the jobs {jobs:?}",
            at + 1,
            version(cib)
        ));
        cluster.found.reach(Rare::TwoJobs, jobs.len() > 1);
        self.judged.extend(trial_of(cib).is_none().then(|| version(cib)));
        self.writes += 1;
        if self.writes > WRITES_MAX {
            cluster
                .found
                .report(Rule::ActionRepeats, format!("{jobs:?} is written again and again"));
        }
    }

    /// A step that the cluster has decided on.
    pub fn on_step(&mut self, cluster: &mut Cluster, at: usize, seen: &Seen, step: &Step) {
        let Step::Change(_, cib) = step else { return };
        self.on_write(cluster, at, seen, cib);
        if version(cib) == version(&seen.cib) {
            return;
        }
        cluster.found.reach(Rare::Reverted, true);
        let (tried, ring) = (Change::of(&seen.cib), ring_of(cluster, at));
        let Some(service) = seen.model.resource(SERVICE).filter(|_| !tried.is_broken) else {
            return;
        };
        let is_place =
            |it: &usize| Change::of(cib).banned != Some(*it) && !Setting::Standby(*it).is_on(cib);
        let runs = ring.iter().any(|it| cluster.runs(*it, SERVICE));
        let has_failed_stop = service.failures.iter().any(|it| it.task == "stop");
        let harm = match runs && !has_failed_stop {
            true if !ring.iter().any(is_place) => "leaves no node for",
            true if service.failures.is_empty() && seen.idle_for.is_some() => {
                "restarts the healthy"
            }
            _ => return,
        };
        cluster
            .found
            .report(Rule::RevertHarms, format!("the revert by n{} {harm} {SERVICE}", at + 1));
    }

    /// Call it in each round for each node that has a job.
    pub fn check_progress(&self, cluster: &mut Cluster, at: usize, seen: &Seen) {
        let is_reported = seen.model.problems.iter().any(|it| it.typed.0 == Kind::PlannedWorkStuck);
        cluster.found.reach(Rare::JobOverdue, is_reported);
        let is_drained = turn_of(&seen.cib).is_some_and(|it| it.stage == Stage::Drained);
        if seen.can_decide() && !is_reported && summaries(&seen.cib).len() > usize::from(is_drained)
        {
            let what = format!("n{} has a job, and does not report it as stuck", at + 1);
            // The node service takes the turn with a longer limit.
            let of_turn = turn_of(&seen.cib).map_or(0, |it| it.timeout_s + TIMEOUT_S);
            let limit = seconds(of_turn.max(TIMEOUT_S * STAGES));
            cluster.found.lasts(Rule::JobStuck, self.disturbed, limit, what);
        }
    }

    /// What a job has changed must never be there without the job.
    pub fn check_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        for planned in active {
            if let Fault::Setting(Setting::Standby(at)) = planned.fault {
                self.standby.insert(at);
            }
            if planned.from > self.disturbed {
                (self.disturbed, self.writes) = (planned.from, 0);
            }
        }
        for at in cluster.all() {
            let Some(cib) = cluster.hosts[at].document() else { continue };
            let is_stray = |node: usize| {
                Setting::Standby(node).is_on(cib)
                    && !self.standby.contains(&node)
                    && turn_of(cib).is_none_or(|it| it.node != format!("n{}", node + 1))
            };
            let is_untried = version(cib).is_some() && !self.judged.contains(&version(cib));
            let left = if is_untried && trial_of(cib).is_none() {
                "a change without its trial"
            } else if has_move(cib)
                && Relocation::of(cib) == Ok(None)
                && FailoverTest::of(cib) == Ok(None)
            {
                "a constraint without its move"
            } else if turn_of(cib).is_some_and(|it| it.holder == status::turn::Holder::Test)
                && FailoverTest::of(cib) == Ok(None)
            {
                "a turn without its test"
            } else if !admin::stop_marks::of(cib).is_empty() && !status::jobs::has_any(cib) {
                "a stopped resource without its job"
            } else if cluster.all().any(is_stray) {
                "a standby without its turn"
            } else {
                continue;
            };
            cluster.found.report(Rule::JobLost, format!("n{} has {left}", at + 1));
        }
    }
}
