//! Runs the jobs that the CIB stores: the trial, the deletion, the move, the turn, the push, and those of a service.
//!
//! A `terminal` begins a job and performs its steps. The worker on each node performs those that
//! stay undone. The `rules` see each step.

mod change;
mod command;
mod drain;
mod peace;
mod plan;
mod push;
mod revert;
#[cfg(test)]
mod rule_tests;
mod rules;
mod service;
mod terminal;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use pacemaker::pacemakerd::core::Input;
use plans::jobs::Step;
use plans::jobs::push::{self as push_job, Participant};
use plans::jobs::turns::DecidingHost;
use plans::jobs::unit_tasks::Action;
use plans::service::group_of;
use rand::RngExt;
use rand::rngs::StdRng;
use status::jobs::turn::{Holder, Stage, Turn};
use status::jobs::{Job, has_any};
use worker::jobs::{Decider, Responsibility};
use xml::Element;

use self::change::Change;
use self::command::{Command, Work};
use self::rules::Rules;
pub(super) use self::rules::{keeps_off, may_end_standby, stays_broken};
use self::terminal::{Terminal, Then};
use super::cluster::{Cause, Cluster, Event};
use super::coverage::Rare;
use super::driver::{Driver, Judged};
use super::facts::{Nodes, has_joined};
use super::faults::Planned;
use super::mix::pick;
use super::watch::Watch;

/// The limit of each stage of a trial or turn.
const TIMEOUT_S: u32 = 90;
/// Lower seeds have found faults, and more kinds of commands would change their runs.
const FIRST_SEED_WITH_SERVICES: u64 = 60_000;
const FIRST_SEED_WITH_PUSHES: u64 = 179_900_000_000_000;

/// The jobs' part of `quorate-worker`. Each `systemctl` command succeeds at once.
struct Worker {
    watch: Watch,
    decider: Decider,
    participant: Participant,
}

#[derive(Default)]
pub(super) struct CibJobs {
    /// How many of the kinds of commands in `draw` the run has.
    kinds: i32,
    pushes: push::Pushes,
    terminals: Vec<Terminal>,
    workers: BTreeMap<usize, Worker>,
    /// How often each node has been reset.
    resets: BTreeMap<usize, u32>,
    rebooting: Nodes,
    last_pid: u32,
    /// The number of acknowledged writes.
    steps: usize,
    rules: Rules,
    /// The last task of a node, and whether the cluster ran the added unit there at that time.
    last_task: Option<(Action, bool)>,
}

fn turn_of(cib: &Element) -> Option<Turn> {
    Turn::of(cib).expect("the turn is readable")
}

impl CibJobs {
    pub fn for_seed(seed: u64) -> CibJobs {
        let kinds = match seed {
            FIRST_SEED_WITH_PUSHES.. => 20,
            FIRST_SEED_WITH_SERVICES.. => 16,
            _ => 12,
        };
        CibJobs { kinds, ..CibJobs::default() }
    }

    fn start(&mut self, cluster: &Cluster, at: usize, command: Command) {
        self.last_pid += 1;
        cluster.log(format_args!("n{}: command {} is {command:?}", at + 1, self.last_pid));
        self.terminals.push(Terminal::new(cluster, at, self.last_pid, command));
    }

    fn here(&self, cluster: &Cluster, at: usize) -> DecidingHost {
        let node = cluster.hosts[at].name.clone();
        let turn = cluster.hosts[at].document().and_then(turn_of).filter(|it| it.node == node);
        let is_command_gone = matches!(turn.map(|it| it.holder), Some(Holder::Command { process, .. })
            if self.terminals.iter().all(|it| it.pid != process.pid));
        DecidingHost { node, boot: self.resets.get(&at).unwrap_or(&0).to_string(), is_command_gone }
    }

    /// Whether a command was lost after it had announced a reboot, and before it requested it.
    fn is_reboot_omitted(&self, cluster: &Cluster) -> bool {
        cluster.all().filter(|at| !self.rebooting.contains(at)).any(|at| {
            let Some(turn) = cluster.hosts[at].document().and_then(turn_of) else { return false };
            let DecidingHost { boot, is_command_gone, .. } = self.here(cluster, at);
            is_command_gone && turn.stage == Stage::Rebooting { boot }
        })
    }

    fn run_terminal(&mut self, cluster: &mut Cluster, index: usize) {
        let at = self.terminals[index].watch.at;
        let here = self.here(cluster, at);
        let terminal = &mut self.terminals[index];
        if !cluster.machines[at].is_awake() {
            return;
        }
        self.steps += usize::from(terminal.take_reply(cluster));
        match terminal.advance(cluster, &here, &mut self.rules) {
            Then::Continue => return,
            Then::Exit => {}
            Then::Reboot => {
                cluster.events.push((at, Event::JobActs));
                cluster.found.reach(Rare::JobReboots, true);
                cluster.with_pacemakerd(at, |it, env, host| it.input(env, host, Input::Stop));
                self.rebooting.insert(at);
            }
        }
        cluster.log(format_args!("command {} ends", self.terminals.remove(index).pid));
    }

    fn run_worker(&mut self, cluster: &mut Cluster, at: usize) {
        if !cluster.responds(at) {
            self.workers.remove(&at);
            return;
        }
        let (here, now) = (self.here(cluster, at), cluster.now());
        let decider = Decider::new(Responsibility::StepsAndTasks);
        let new = || Worker {
            watch: Watch::new(cluster, at),
            decider,
            participant: Participant::default(),
        };
        let Worker { watch, decider, participant } = self.workers.entry(at).or_insert_with(new);
        if watch.reply(cluster) == Some(true) {
            self.steps += 1;
            cluster.found.reach(Rare::JobTakenOver, true);
        }
        cluster.machines[at].ages.clone_from(&watch.ages);
        let has_job = cluster.hosts[at].document().is_some_and(has_any);
        if !has_job && self.pushes.saved(at).is_none() {
            self.workers.remove(&at);
            return;
        }
        let Some(snapshot) = watch.update(cluster) else { return };
        if has_job {
            self.rules.check_progress(cluster, at, snapshot);
        }
        match participant.next(now, snapshot, &here.node, self.pushes.saved(at)) {
            Some(push_job::Work::Run(task)) => {
                cluster.log(format_args!("{} performs {task:?}", here.node));
                participant.handle_task_start(task);
                participant.handle_task_end(now, self.pushes.perform(at, task));
            }
            Some(push_job::Work::Report(cib)) => {
                return watch.perform(cluster, Step::Change(Vec::new(), cib));
            }
            None => {}
        }
        let mut work = decider.next(now, snapshot, &here);
        if let Some(worker::jobs::Work::RunTask(task)) = work {
            self.last_task = Some((task.action, cluster.runs(at, service::ADDED_UNIT)));
            decider.handle_task_start(snapshot, task);
            decider.handle_task_end(Ok(()));
            work = decider.next(now, snapshot, &here);
        }
        match work {
            Some(worker::jobs::Work::Step(step)) => {
                self.rules.on_step(cluster, at, snapshot, &step);
                watch.perform(cluster, step);
            }
            Some(worker::jobs::Work::ReportTask(cib)) => {
                watch.perform(cluster, Step::Change(Vec::new(), cib));
            }
            Some(worker::jobs::Work::RunTask(_)) | None => {}
        }
    }
}

impl Driver for CibJobs {
    fn draw(&mut self, cluster: &mut Cluster, random: &mut StdRng) {
        let [at, node] = [(); 2].map(|()| random.random_range(cluster.all()));
        let banned = Some(node).filter(|_| cluster.mix.nodes > 1 && random.random_bool(0.3));
        let work =
            pick(random, &[Work::Succeeds, Work::Reboots, Work::Reboots, Work::Fails, Work::Hangs]);
        let command = match random.random_range(0..self.kinds) {
            0..4 => Command::Apply(Change { is_broken: random.random(), banned }),
            4 | 5 => Command::Move(node),
            6 => Command::Drain(node),
            7 | 8 => Command::Maintain(work),
            9 => Command::Undrain,
            10 => Command::Cancel,
            12 => {
                let cib = cluster.hosts[at].document();
                match (cib.and_then(|it| group_of(it, service::ADDED)), random.random()) {
                    (Some(_), _) => Command::RemoveService,
                    (None, is_broken) => Command::AddService { is_broken },
                }
            }
            13..16 => Command::TestService,
            16.. => Command::Push { is_broken: random.random() },
            _ => {
                cluster.log("the terminals are lost");
                return self.terminals.clear();
            }
        };
        if cluster.responds(at) {
            self.start(cluster, at, command);
        }
    }

    fn on_event(&mut self, cluster: &mut Cluster) {
        let is_down = |at: &usize| cluster.machines[*at].pacemakerd.is_none();
        if let Some(at) = self.rebooting.iter().copied().find(is_down) {
            self.rebooting.remove(&at);
            cluster.events.push((at, Event::JobActs));
            cluster.reset(at, Cause::Fault);
        }
        for (at, _) in cluster.events.iter().filter(|it| matches!(it.1, Event::Reset(_))) {
            *self.resets.entry(*at).or_default() += 1;
            self.terminals.retain(|it| it.watch.at != *at);
            self.workers.remove(at);
        }
        let events = std::mem::take(&mut cluster.events);
        events.iter().for_each(|(at, event)| self.rules.on_event(cluster, *at, event));
        cluster.events = events;
    }

    fn on_fault(&mut self, planned: &Planned) {
        self.rules.on_fault(planned);
    }

    fn before_round(&mut self, _cluster: &mut Cluster, judged: &Judged) {
        self.rules.set_calm(judged.is_calm);
    }

    fn on_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        self.rules.check_round(cluster, active, self.is_reboot_omitted(cluster));
        (0..self.terminals.len()).rev().for_each(|index| self.run_terminal(cluster, index));
        cluster.all().for_each(|at| self.run_worker(cluster, at));
    }

    fn finish(&mut self, cluster: &mut Cluster) -> Vec<String> {
        let Some(at) = cluster.all().find(|at| has_joined(cluster, *at)) else {
            return vec!["no node can show the jobs".into()];
        };
        let host = &cluster.hosts[at];
        let cib = host.document().unwrap_or(&host.disk);
        let now = status::model::Time::from_s(host.clock.at(cluster.now()).unix_seconds);
        match turn_of(cib) {
            Some(turn) if turn.stage == Stage::Drained => self.start(cluster, at, Command::Undrain),
            Some(turn) if turn.is_stuck(now) => self.start(cluster, at, Command::Cancel),
            _ if stays_broken(cib) => {
                self.start(cluster, at, Command::Apply(Change::default()));
            }
            _ => {}
        }
        let commands = self.terminals.iter().map(|it| format!("command {} still runs", it.pid));
        let pushes = self.pushes.left_over(|at| has_joined(cluster, at));
        commands.chain(pushes).chain(has_any(cib).then(|| "a job is left".into())).collect()
    }
}
