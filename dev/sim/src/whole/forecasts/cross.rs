//! Crosses every command with every configuration and state. The command refuses and changes
//! nothing, or the nodes do what its plan says, or it reports a failure of its own action. No node is
//! fenced unless the plan says so.

use std::collections::BTreeSet;
use std::sync::Arc;

use ::admin::history::timeline::Timeline;
use ::admin::review::Force;
use cib::merge;
use pacemaker::pacemakerd::core::Input;
use plans::comparison::Announced;
use plans::deletion::Deletion;
use plans::jobs::Step;
use plans::trial::{Limits, Trial};
use plans::turns::{self, Answer, Here, Request};
use plans::{Effect, Op, Prediction, takeover};
use scheduler::whatif::Placement;
use status::forecast::survival::Baseline;
use status::jobs::{Job, has_any};
use status::model::build;
use status::turn::{Holder, Process, Progress, Stage, Turn};
use xml::Element;

use super::commands::{self, Command, TARGET};
use super::configurations::{self, Configuration};
use super::site::{ROUND, Site, check_all};
use crate::stack::admin;
use crate::stack::agents::AgentFault;
use crate::stack::power::host_of;
use crate::whole::cluster::Cause;
use crate::whole::driver::Driver;
use crate::whole::faults::Fault;
use crate::whole::mix::{Mix, Votes, seconds};
use crate::whole::watch::Watch;
use crate::whole::{node_jobs, report};

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Healthy,
    NodeOff,
    WitnessCut,
    StartFails,
    OneActionAtATime,
}

const STATES: [State; 5] =
    [State::Healthy, State::NodeOff, State::WitnessCut, State::StartFails, State::OneActionAtATime];

fn prepared(configuration: &Configuration, state: State) -> Site {
    let (mut mix, mut text) = (configuration.mix, configuration.text.to_owned());
    match state {
        State::WitnessCut if mix.nodes.is_multiple_of(2) => mix.votes = Votes::Ffsplit,
        State::WitnessCut => mix.votes = Votes::Lms,
        State::OneActionAtATime => text += "\nproperty batch-limit=1",
        _ => {}
    }
    let is_alone = state == State::NodeOff && mix.nodes == 2;
    let mut site = Site::new(mix, &text, usize::from(!is_alone));
    match state {
        State::NodeOff => site.inject(Fault::PowerCut(mix.nodes - 1)),
        // The node that must go on if the target leaves.
        State::WitnessCut => site.inject(Fault::WitnessCut(1)),
        State::StartFails => {
            for action in ["start", "migrate_from"] {
                site.inject(Fault::Agent(1, configuration.subject.1, action, AgentFault::Fails));
            }
        }
        State::Healthy | State::OneActionAtATime => return site,
    }
    site.run_for(seconds(15));
    site.await_idle();
    site
}

/// What a command has shown before its commit.
#[derive(Default)]
struct Plan {
    announced: Announced,
    steps: Vec<String>,
    /// `None` if nothing is meant to move.
    placement: Option<Placement>,
    /// Whether it says that an agent has yet to set the promotion scores.
    assumes_scores: bool,
}

impl From<Prediction> for Plan {
    fn from(Prediction { summary, forecast, .. }: Prediction) -> Plan {
        Plan {
            announced: summary.announced(),
            steps: summary.steps,
            placement: Some(forecast.placement),
            assumes_scores: false,
        }
    }
}

/// A command's run, which ends with the first complaint.
struct Run {
    site: Site,
    /// How often the target has rebooted.
    boots: u32,
    /// The events from before the commit.
    earlier: BTreeSet<events::EventId>,
    has_refused: bool,
    has_failed: bool,
}

type Checked = Result<(), String>;

impl Run {
    fn new(site: Site) -> Run {
        Run { site, boots: 0, earlier: BTreeSet::new(), has_refused: false, has_failed: false }
    }

    fn timeline(&self) -> Vec<events::Event> {
        let mut all = report::timeline(&self.site.cluster, self.site.watch.at);
        all.retain(|it| !self.earlier.contains(&it.id));
        all
    }

    fn begin(&mut self) {
        self.site.forget();
        self.earlier.extend(self.timeline().iter().map(|it| it.id));
    }

    fn write(&mut self, cib: Element) {
        self.site.seen();
        self.site.watch.perform(&mut self.site.cluster, Step::Change(Vec::new(), cib));
        self.site.wait_for(|site| !site.watch.is_writing());
    }

    fn turn(&mut self) -> Option<Turn> {
        Turn::of(&self.site.seen()?.cib).unwrap()
    }

    /// Performs the steps of the jobs, until the cluster is idle or `is_end` holds for the turn.
    fn finish(&mut self, is_end: impl Fn(&Turn) -> bool) -> Checked {
        let node = self.site.cluster.hosts[self.site.watch.at].name.clone();
        let here = Here { node, boot: self.boots.to_string(), is_command_gone: false };
        let has_ended = self.site.wait_for(|site| {
            let Some(seen) = site.seen() else { return false };
            let turn = Turn::of(&seen.cib).unwrap();
            let rests =
                |it: &Turn| is_end(it) || matches!(it.stage, Stage::Drained | Stage::Failed { .. });
            let is_over = !has_any(&seen.cib) || turn.as_ref().is_some_and(rests);
            match takeover::due(seen, &here).filter(|_| !turn.as_ref().is_some_and(&is_end)) {
                Some(step) => site.watch.perform(&mut site.cluster, step),
                None => return is_over && site.is_idle(),
            }
            false
        });
        // A turn waits for the replicas until its timeout, and its command then fails.
        let is_awaited = self.turn().is_some_and(|it| it.stage == Stage::Returning);
        (has_ended || is_awaited).then_some(()).ok_or("the command does not end".into())
    }

    /// Compares the plan with the journal, as the command does, and both with the hosts.
    fn compare(&mut self, plan: &Plan) -> Checked {
        let found =
            plan.announced.compare(&Timeline { events: self.timeline(), unreachable: Vec::new() });
        let site = &self.site;
        let is_planned = |step: String| plan.steps.contains(&step);
        if let Some(node) = site.fenced.iter().find(|it| !is_planned(format!("fence {it}"))) {
            return Err(format!("{node} is fenced, but the plan is {:?}", plan.steps));
        }
        let hosts = site.cluster.hosts.iter();
        let mut failed = hosts.flat_map(|it| it.running.failures()).filter(|it| it.1 != "monitor");
        let has_own_failure =
            failed.any(|(id, ..)| plan.steps.iter().any(|it| it.contains(&format!(" {id} "))));
        if !found.failures.is_empty() {
            self.has_failed = true;
            return has_own_failure.then_some(()).ok_or(format!("nothing has failed: {found:?}"));
        }
        if plan.assumes_scores && !found.differences.is_empty() {
            // The agent has chosen another node, and the command has printed that.
            return Ok(());
        }
        let mut wrong = found.differences;
        let unplanned = site.acted.iter().filter(|(action, id, node)| match action.as_str() {
            "migrate_to" => false,
            "migrate_from" => !is_planned(format!("migrate {id} to {node}")),
            _ => !is_planned(format!("{action} {id} on {node}")),
        });
        wrong.extend(unplanned.map(|it| format!("{it:?}")));
        wrong.extend(plan.placement.iter().flat_map(|it| site.differences(it)));
        wrong.is_empty().then_some(()).ok_or(format!("{wrong:?}, but the plan is {:?}", plan.steps))
    }

    /// Mirrors `plans::commit::write` and `plans::effects::perform`.
    fn operate(&mut self, op: &Op) -> Checked {
        self.begin();
        let host = self.site.host();
        let seen = self.site.seen().unwrap();
        let Ok(proposal) = plans::propose(&host, &seen.cib, vec![op.clone()], Force::No, &|| false)
        else {
            self.has_refused = true;
            return Ok(());
        };
        let mut cib = merge::merge(&proposal.read, &proposal.wanted, &seen.cib).unwrap();
        assert!(cib::jobs::merge(&proposal.read, &proposal.wanted, &mut cib));
        let stops = plans::stops::needed(&seen.cib, &cib, seen.now).unwrap();
        if matches!(op, Op::Apply { .. }) {
            let trial = Trial::begin(seen, &cib, Limits::default()).unwrap();
            cib = trial.first_write(seen, (&cib, &[]), Force::No, "root").unwrap();
        } else if !stops.is_empty() {
            let (job, marked) = Deletion::begin(seen, (stops, &cib), Force::No, 600);
            cib = marked;
            job.store_as(&mut cib, "root", seen.now);
        }
        self.write(cib);
        for effect in &proposal.effects {
            self.perform(effect);
        }
        self.site.run_for(seconds(2));
        self.finish(|_| false)?;
        let plans::Proposal { announced, plan, placement, .. } = proposal;
        let assumes_scores =
            plan.warnings.iter().any(|it| it.contains("allows a promotion on any"));
        let placement = Some(placement);
        self.compare(&Plan { announced, steps: plan.steps, placement, assumes_scores })
    }

    fn perform(&mut self, effect: &Effect) {
        let (at, cluster) = (self.site.watch.at, &mut self.site.cluster);
        match effect {
            Effect::Fence { node, .. } | Effect::ConfirmOff { node } => {
                let (target, is_confirmed) =
                    (host_of(node).unwrap(), matches!(effect, Effect::ConfirmOff { .. }));
                cluster.with_host(at, |host, env| {
                    admin::fence(host, env, target, "off", is_confirmed)
                });
                // The simulated machines boot again by themselves.
                self.site.wait_for(|site| !site.cluster.machines[target].is_on());
                self.site.inject(Fault::PowerCut(target));
                self.site.run_for(seconds(40));
            }
            // The states have no failure before the command.
            Effect::Cleanup { .. } => {}
            Effect::Restart { .. } | Effect::DeleteTransient { .. } => {
                panic!("{effect:?} is not simulated")
            }
        }
    }

    fn predict(&mut self, cib: &Element) -> Plan {
        self.site.seen().unwrap().predict(cib, &[], &Default::default()).into()
    }

    /// Mirrors `quorate maintain` on the target.
    fn maintain(&mut self, reboots: bool) -> Checked {
        self.site.watch = Watch::new(&self.site.cluster, 0);
        self.site.await_idle();
        self.begin();
        let process = Process { boot: "0".into(), pid: 1, started: 0 };
        let (node, holder) = (TARGET.into(), Holder::Command { process, reboots });
        let request =
            Request { node, holder, owner: "root".into(), timeout_s: 1800, is_forced: false };
        let Ok(Answer::Take(cib)) = turns::ask(self.site.seen().unwrap(), &request) else {
            self.has_refused = true;
            return Ok(());
        };
        let plan = self.predict(&cib);
        self.write(cib);
        self.finish(|it| it.stage == Stage::Working && it.progress == Progress::Begun)?;
        self.compare(&plan)?;
        let Some(turn) = self.turn().filter(|_| !self.has_failed) else { return Ok(()) };
        let seen = self.site.seen().unwrap();
        let (reported, back) =
            (turns::report(&turn, seen, None), turns::undrain(seen, TARGET, true));
        let plan = self.predict(&back.unwrap());
        self.begin();
        self.write(reported.unwrap());
        if reboots {
            self.finish(|it| matches!(it.stage, Stage::Rebooting { .. }))?;
            self.reboot()?;
        }
        self.finish(|_| false)?;
        self.compare(&plan)
    }

    fn reboot(&mut self) -> Checked {
        let site = &mut self.site;
        site.cluster.with_pacemakerd(0, |it, env, host| it.input(env, host, Input::Stop));
        // A whole round would start Pacemaker again.
        let end = site.cluster.now() + seconds(120);
        while site.cluster.machines[0].pacemakerd.is_some() && site.cluster.now() < end {
            site.run_until(site.cluster.now() + ROUND / 10);
        }
        site.cluster.reset(0, Cause::Fault);
        (site.watch, self.boots) = (Watch::new(&site.cluster, 0), 1);
        let mut has_lost_quorum = false;
        site.wait_for(|site| {
            has_lost_quorum |= !site.cluster.is_quorate(1);
            site.seen().is_some_and(|it| it.can_decide())
        });
        (!has_lost_quorum).then_some(()).ok_or("the reboot has cost quorum".into())
    }

    fn cancel_drain(&mut self) -> Checked {
        self.operate(&Op::Drain { node: TARGET.into() })?;
        let Some(turn) = self.turn() else { return Ok(()) };
        let cib = turns::cancel(&turn, self.site.seen().unwrap(), false).unwrap();
        let plan = self.predict(&cib);
        self.begin();
        self.write(cib);
        self.finish(|_| false)?;
        self.compare(&plan)
    }

    /// A removal moves the services of its node, and the other jobs move none.
    fn on_all_nodes(&mut self, command: node_jobs::Command) -> Checked {
        let last = self.site.cluster.mix.nodes - 1;
        self.site.watch = Watch::new(&self.site.cluster, 0);
        self.site.await_idle();
        let seen = self.site.seen().unwrap();
        let restarts = command == node_jobs::Command::Token && seen.model.status.fencing.watchdog;
        let (node, leaves) = (format!("n{}", last + 1), command == node_jobs::Command::Leave);
        if leaves && turns::removal_obstacle(seen, &node).is_some() {
            self.has_refused = true;
            return Ok(());
        }
        let drained = leaves.then(|| turns::drain_for_job(seen, &node, "j").ok().flatten());
        let plan = drained.flatten().map(|cib| self.predict(&cib)).unwrap_or_default();
        self.begin();
        self.site.node_jobs.start(&self.site.cluster, 0, command);
        self.site.run_for(ROUND);
        let mut has_lost_quorum = false;
        let has_ended = self.site.wait_for(|site| {
            let mut staying = site.cluster.all().filter(|at| restarts || *at == 0);
            has_lost_quorum |= !staying.any(|at| site.cluster.is_quorate(at));
            // The cluster ends the turn of a node that has restarted.
            let here = Here { node: TARGET.into(), boot: "0".into(), is_command_gone: false };
            match site.seen().map(|seen| takeover::due(seen, &here)) {
                Some(Some(step)) if restarts => site.watch.perform(&mut site.cluster, step),
                None if restarts && !site.watch.is_writing() => {
                    site.watch = Watch::new(&site.cluster, 0)
                }
                _ => {}
            }
            site.node_jobs.finish(&mut site.cluster).is_empty()
        });
        if has_lost_quorum || !has_ended {
            return Err(format!("the job has cost quorum ({has_lost_quorum}), or does not end"));
        }
        self.finish(|_| false)?;
        match restarts {
            // Each restart has a plan of its own.
            true => self.site.fenced.is_empty().then_some(()).ok_or("a node is fenced".into()),
            false => self.compare(&plan),
        }
    }

    fn run(&mut self, command: &Command) -> Checked {
        match command {
            Command::Plan(ops) => ops.iter().try_for_each(|op| self.operate(op)),
            Command::Maintain { reboots } => self.maintain(*reboots),
            Command::CancelJob => self.cancel_drain(),
            Command::OnAllNodes(command) => self.on_all_nodes(*command),
        }
    }
}

fn cross(every: usize) {
    let configurations = configurations::all();
    let mut cases = Vec::new();
    for configuration in &configurations {
        for command in commands::all(configuration) {
            cases.extend(STATES.map(|state| (configuration, command.clone(), state)));
        }
    }
    let only = std::env::var("QUORATE_SIM_CASE").unwrap_or_default();
    let name = |(configuration, command, state): &(&Configuration, Command, State)| {
        format!("{}, {state:?}, {command:?}", configuration.name)
    };
    cases.retain(|it| name(it).contains(&only));
    let cases = Vec::from_iter(cases.into_iter().step_by(every));
    let counts = std::sync::Mutex::new([0; 3]);
    check_all(&cases, |case| {
        let (configuration, command, state) = case;
        let mut run = Run::new(prepared(configuration, *state));
        run.run(command).map_err(|why| format!("{}: {why}", name(case)))?;
        counts.lock().unwrap()
            [usize::from(run.has_refused) + 2 * usize::from(run.has_failed && !run.has_refused)] +=
            1;
        // A live node cannot be confirmed to be off, and one with resources of its own cannot leave.
        let keeps_node = configuration.text.contains("resource-discovery=exclusive")
            && matches!(command, Command::OnAllNodes(node_jobs::Command::Leave));
        let is_sound = matches!(state, State::Healthy | State::OneActionAtATime)
            && !keeps_node
            && !matches!(command, Command::Plan(ops) if matches!(ops[..], [Op::ConfirmOff { .. }]));
        match is_sound && (run.has_refused || run.has_failed) {
            true => Err(format!("{}: it refuses or fails in a healthy cluster", name(case))),
            false => Ok(()),
        }
    });
    let [planned, refused, failed] = *counts.lock().unwrap();
    println!("{planned} as planned, {refused} refused, {failed} reported as failed");
}

#[test]
fn some_commands_do_what_their_plans_say() {
    cross(37);
}

#[test]
#[ignore = "long"]
fn long_every_command_does_what_its_plan_says() {
    cross(1);
}

#[test]
fn a_healthy_configuration_has_no_problem_and_each_node_can_be_drained() {
    check_all(&configurations::all(), |configuration| {
        let mut run = Run::new(prepared(configuration, State::Healthy));
        let complaint = |what: String| format!("{}: {what}", configuration.name);
        let (facts, seen) = (run.site.facts(), run.site.seen().unwrap());
        let (cib, input) = (Arc::new(seen.cib.clone()), build::input(&seen.cib, seen.now.s()));
        let verdicts = Baseline::new(&cib, input, facts).try_all(1, || false).unwrap();
        let problems = report::status(&mut run.site.cluster, 0).unwrap();
        if !problems.is_empty() || verdicts.iter().any(|it| !it.is_survived()) {
            return Err(complaint(format!("{problems:?} {verdicts:?}")));
        }
        let Mix { nodes, .. } = configuration.mix;
        for node in (1..=nodes).map(|id| format!("n{id}")) {
            run.operate(&Op::Drain { node: node.clone() }).map_err(complaint)?;
            let mut problems = report::status(&mut run.site.cluster, 0).unwrap();
            problems.retain(|it| it.level != status::problems::Level::Watch);
            let is_drained = run.turn().is_some_and(|it| it.stage == Stage::Drained);
            run.operate(&Op::Undrain { node: node.clone() }).map_err(complaint)?;
            if !is_drained || !problems.is_empty() || run.has_refused || run.turn().is_some() {
                return Err(complaint(format!("{node} is not drained and back: {problems:?}")));
            }
        }
        Ok(())
    });
}
