//! The rules for all jobs, in addition to the judge's. It passes each step on to the rules for the
//! `drain`, the `revert` and the `plan`.

use std::collections::BTreeSet;

use base::Time;
use plans::ClusterSnapshot;
use plans::jobs::Step;
use plans::jobs::deletion::Deletion;
use plans::jobs::failover_test::FailoverTest;
use plans::jobs::push::Push;
use plans::jobs::relocation::Relocation;
use plans::jobs::unit_tasks::UnitTasks;
use status::jobs::Job;
use status::jobs::turn::{Holder, Progress, Stage};
use status::model::NodeState;
use status::problems::Kind;
use xml::Element;

use super::change::{Change, has_move, trial_of, version};
use super::command::Command;
use super::drain::Drain;
use super::peace::Peace;
use super::plan::Plan;
use super::revert::Revert;
use super::{TIMEOUT_S, turn_of};
use crate::rule::Rule;
use crate::stack::power::host_of;
use crate::whole::cluster::{Cluster, Event};
use crate::whole::commands::Setting;
use crate::whole::coverage::{Exception, Rare};
use crate::whole::facts::{Nodes, has_joined, ring_of};
use crate::whole::faults::{Fault, Planned};
use crate::whole::mix::{SERVICE, seconds};

/// The most stages that a job has.
const STAGES: u32 = 5;
/// Limits the writes of all nodes after the last command or fault.
const WRITES_MAX: u32 = 60;

const NO_DC: Exception =
    Exception { rule: Rule::JobStuck, when: "the node has no quorum, or has not joined a DC" };
const DRAINED: Exception = Exception { rule: Rule::JobStuck, when: "a node is drained by hand" };
const AT_WORK: Exception = Exception {
    rule: Rule::ServiceDown,
    when: "a node is drained by hand, or the program of `maintain` runs there",
};

#[derive(Default)]
pub(super) struct Rules {
    peace: Peace,
    drain: Drain,
    revert: Revert,
    plan: Plan,
    /// The versions whose trial some node has decided to end.
    judged: BTreeSet<Option<u32>>,
    /// The nodes that the administrator has ever put in standby.
    standby: Nodes,
    /// The time of the last command or fault.
    disturbed: Time,
    writes: u32,
}

/// On trial, a broken change excuses nothing. The rules for the `revert` check each end of a trial.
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
            && match (&it.stage, &it.holder) {
                (Stage::Drained, _) => false,
                (Stage::Working, Holder::Job { earlier, .. }) => earlier.is_none(),
                (Stage::Working, _) => it.progress == Progress::Succeeded,
                _ => true,
            }
    })
}

fn summaries(cib: &Element) -> Vec<String> {
    let moving = Relocation::of(cib).expect("the move is readable").map(|it| it.summary());
    let all = [trial_of(cib).map(|it| it.summary()), moving, turn_of(cib).map(|it| it.summary())];
    let test = FailoverTest::of(cib).expect("the test is readable").map(|it| it.summary());
    let tasks = UnitTasks::of(cib).expect("the tasks are readable").map(|it| it.summary());
    let deletion = Deletion::of(cib).expect("the deletion is readable").map(|it| it.summary());
    let push = Push::of(cib).expect("the push is readable").map(|it| it.summary());
    all.into_iter().chain([test, tasks, deletion, push]).flatten().collect()
}

impl Rules {
    pub fn on_fault(&mut self, planned: &Planned) {
        if let Fault::Setting(Setting::Standby(at)) = planned.fault {
            self.standby.insert(at);
        }
        if planned.may_harm {
            self.peace = Peace { since: planned.from, ..Peace::default() };
            self.plan.forget();
        }
        if planned.until > planned.from {
            (self.disturbed, self.writes) = (planned.from, 0);
        }
    }

    pub fn set_calm(&mut self, is_calm: bool) {
        self.peace.is_calm = is_calm;
    }

    pub fn on_event(&mut self, cluster: &mut Cluster, at: usize, event: &Event) {
        self.revert.on_event(cluster, at, event);
        self.plan.on_event(cluster, at, event);
    }

    /// A command has not begun its job, and waits.
    pub fn on_wait(&self, cluster: &mut Cluster, at: usize, command: Command) {
        match command {
            Command::Drain(node) => self.drain.on_wait(cluster, at, node, self.peace),
            Command::Maintain(_) => self.drain.on_wait(cluster, at, at, self.peace),
            _ => {}
        }
    }

    /// The first write of a command.
    pub fn on_command(
        &mut self,
        cluster: &mut Cluster,
        at: usize,
        command: Command,
        snapshot: &ClusterSnapshot,
        cib: &Element,
    ) {
        self.plan.on_command(cluster, command, snapshot, cib, self.peace.is_calm);
        match command {
            Command::Drain(_) | Command::Maintain(_) => {
                self.drain.on_taking(cluster, at, snapshot, cib)
            }
            Command::Apply(_) => self.revert.on_apply(cluster, at, snapshot, cib),
            _ => {}
        }
        self.peace = Peace { since: cluster.now(), is_calm: false, ..self.peace };
        (self.disturbed, self.writes) = (cluster.now(), 0);
        let is_correction =
            trial_of(&snapshot.cib).is_some() && version(cib) > version(&snapshot.cib);
        cluster.found.reach(Rare::TrialReplaced, is_correction);
        self.on_write(cluster, at, snapshot, cib);
    }

    fn on_write(
        &mut self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        cib: &Element,
    ) {
        let is_deleted =
            |id: &&str| cib.child("configuration").is_some_and(|it| it.find_id(id).is_none());
        // A node that has left the cluster's view is fenced, or is not the job's to stop.
        let is_online = |it: &usize| {
            snapshot
                .model
                .node(&cluster.hosts[*it].name)
                .is_some_and(|it| it.state == NodeState::Online)
        };
        let nodes = Vec::from_iter(ring_of(cluster, at).into_iter().filter(is_online));
        for id in snapshot.services().map(|it| &*it.id).filter(is_deleted) {
            if nodes.iter().any(|it| cluster.runs(*it, id)) {
                cluster
                    .found
                    .report(Rule::OrderBroken, format!("n{} deletes {id} while it runs", at + 1));
            }
        }
        self.revert.on_write(cluster, at, snapshot, cib, self.peace);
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
    pub fn on_step(
        &mut self,
        cluster: &mut Cluster,
        at: usize,
        snapshot: &ClusterSnapshot,
        step: &Step,
    ) {
        let Step::Change(_, cib) = step else { return };
        self.on_write(cluster, at, snapshot, cib);
        self.drain.on_step(cluster, at, snapshot, cib, self.peace);
        if version(cib) != version(&snapshot.cib) {
            cluster.found.reach(Rare::Reverted, true);
            self.revert.on_revert(cluster, at, snapshot, cib);
        }
    }

    /// Call it in each round for each node that has a job.
    pub fn check_progress(&self, cluster: &mut Cluster, at: usize, snapshot: &ClusterSnapshot) {
        let is_reported =
            snapshot.model.problems.iter().any(|it| it.typed.0 == Kind::PlannedWorkStuck);
        cluster.found.reach(Rare::JobOverdue, is_reported);
        let is_drained = turn_of(&snapshot.cib).is_some_and(|it| it.stage == Stage::Drained);
        let has_dc = cluster.is_quorate(at) && has_joined(cluster, at);
        let is_in_force =
            !cluster.found.excuses(DRAINED, is_drained && summaries(&snapshot.cib).len() == 1)
                && !cluster.found.excuses(NO_DC, !has_dc);
        if cluster.found.applies(Rule::JobStuck, is_in_force) && !is_reported {
            let what = format!("n{} has a job, and does not report it as stuck", at + 1);
            // The node service takes the turn with a longer limit.
            let of_turn = turn_of(&snapshot.cib).map_or(0, |it| it.timeout_s + TIMEOUT_S);
            let limit = seconds(of_turn.max(TIMEOUT_S * STAGES));
            cluster.found.lasts(Rule::JobStuck, self.disturbed, limit, what);
        }
    }

    pub fn check_round(
        &mut self,
        cluster: &mut Cluster,
        active: &[Planned],
        is_reboot_omitted: bool,
    ) {
        let members = 0..cluster.mix.nodes;
        let is_whole = members.clone().all(|at| {
            has_joined(cluster, at)
                && cluster.is_quorate(at)
                && ring_of(cluster, at).len() == members.len()
        });
        let has_fault = active.iter().any(|it| it.may_harm);
        self.peace.lasts = is_whole && !has_fault;
        if !self.peace.lasts {
            self.peace = Peace { since: cluster.now(), ..Peace::default() };
        }
        self.drain.check_round(cluster, self.peace, is_reboot_omitted);
        self.revert.check_round(cluster, self.peace);
        self.plan.check_round(cluster, self.peace.is_calm);
        self.check_leftovers(cluster);
        if let Some(cib) = cluster.hosts.iter().filter_map(|it| it.document()).next()
            && !cluster.all().any(|at| cluster.runs(at, SERVICE))
            && let Some(turn) = turn_of(cib).filter(|it| !it.keeps_standby)
        {
            let stays = host_of(&turn.node).is_some_and(|at| !may_end_standby(cib, at));
            cluster.found.excuses(AT_WORK, stays);
        }
    }

    /// What a job has changed must never be there without the job.
    fn check_leftovers(&self, cluster: &mut Cluster) {
        cluster.found.applies(Rule::JobStuck, false);
        cluster.found.applies(Rule::JobLost, true);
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
            } else if turn_of(cib).is_some_and(|it| it.holder == Holder::Test)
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
