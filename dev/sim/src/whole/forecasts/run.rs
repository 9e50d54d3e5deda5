//! Runs a command on a site as the product does, and compares the hosts with its plan.

use std::collections::BTreeSet;

use ::admin::cluster::Cluster;
use ::admin::history::timeline::Timeline;
use ::admin::restart::{self, Restart};
use ::admin::review::Force;
use cib::journal::Journal;
use cib::merge;
use pacemaker::pacemakerd::core::Input;
use plans::comparison::Announced;
use plans::jobs::deletion::Deletion;
use plans::jobs::trial::{Limits, Trial};
use plans::jobs::turns::{self, Answer, DecidingHost, Request};
use plans::jobs::{Step, takeover};
use plans::{ChangeNumber, Effect, Op, Prediction};
use scheduler::whatif::Placement;
use status::jobs::turn::{Holder, Process, Progress, Stage, Turn};
use status::jobs::{Job, has_any};
use xml::Element;

use super::commands::{Command, TARGET};
use super::site::{ROUND, Site};
use crate::stack::admin;
use crate::stack::power::host_of;
use crate::whole::cluster::Cause;
use crate::whole::faults::Fault;
use crate::whole::mix::seconds;
use crate::whole::report;
use crate::whole::watch::Watch;

/// What a command has shown before its commit.
#[derive(Default)]
pub(super) struct Plan {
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
pub(super) struct Run {
    pub site: Site,
    /// The changes that the commands have written.
    journal: Journal,
    /// How often the target has rebooted.
    boots: u32,
    /// The events from before the commit.
    earlier: BTreeSet<events::EventId>,
    pub has_refused: bool,
    pub has_failed: bool,
}

pub(super) type Checked = Result<(), String>;

impl Run {
    pub fn new(site: Site) -> Run {
        let (journal, earlier) = Default::default();
        Run { site, journal, boots: 0, earlier, has_refused: false, has_failed: false }
    }

    pub fn refuse(&mut self) -> Checked {
        self.has_refused = true;
        Ok(())
    }

    /// Opens a terminal on another node.
    pub fn log_in(&mut self, at: usize) {
        self.site.watch = Watch::new(&self.site.cluster, at);
        self.site.await_idle();
    }

    pub fn timeline(&self) -> Vec<events::Event> {
        let (cluster, at) = (&self.site.cluster, self.site.watch.at);
        let mut all = match cluster.responds(at) {
            true => report::timeline(cluster, at),
            // After a stop, only the files remain.
            false => report::events_of(cluster, cluster.all()),
        };
        all.retain(|it| !self.earlier.contains(&it.id));
        all
    }

    pub fn begin(&mut self) {
        self.site.forget();
        self.earlier.extend(self.timeline().iter().map(|it| it.id));
    }

    pub fn write(&mut self, cib: Element) {
        let before = self.site.snapshot().unwrap().cib.clone();
        self.site.watch.perform(&mut self.site.cluster, Step::Change(Vec::new(), cib));
        self.site.wait_for(|site| !site.watch.is_writing());
        if let Some(snapshot) = self.site.snapshot() {
            self.journal.record(&before, &snapshot.cib);
        }
    }

    pub fn turn(&mut self) -> Option<Turn> {
        Turn::of(&self.site.snapshot()?.cib).unwrap()
    }

    /// Performs the steps of the jobs, until the cluster is idle or `is_end` holds for the turn.
    pub fn finish(&mut self, is_end: impl Fn(&Turn) -> bool) -> Checked {
        let node = self.site.cluster.hosts[self.site.watch.at].name.clone();
        let here = DecidingHost { node, boot: self.boots.to_string(), is_command_gone: false };
        let has_ended = self.site.wait_for(|site| {
            let Some(snapshot) = site.snapshot() else { return false };
            let turn = Turn::of(&snapshot.cib).unwrap();
            let rests =
                |it: &Turn| is_end(it) || matches!(it.stage, Stage::Drained | Stage::Failed { .. });
            let is_over = !has_any(&snapshot.cib) || turn.as_ref().is_some_and(rests);
            match takeover::due(snapshot, &here).filter(|_| !turn.as_ref().is_some_and(&is_end)) {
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
    pub fn compare(&mut self, plan: &Plan) -> Checked {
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
            "stop" | "start" if is_planned(format!("restart {id} on {node}")) => false,
            _ => !is_planned(format!("{action} {id} on {node}")),
        });
        wrong.extend(unplanned.map(|it| format!("{it:?}")));
        wrong.extend(plan.placement.iter().flat_map(|it| site.differences(it)));
        wrong.is_empty().then_some(()).ok_or(format!("{wrong:?}, but the plan is {:?}", plan.steps))
    }

    /// Mirrors `plans::commit::write` and `plans::effects::perform`.
    pub fn operate(&mut self, op: &Op) -> Checked {
        self.begin();
        let mut host = self.site.host();
        host.journal =
            Some((self.journal.clone(), self.site.snapshot().unwrap().cib.clone().into()));
        let snapshot = self.site.snapshot().unwrap();
        let Ok(proposal) =
            plans::propose(&host, &snapshot.cib, vec![op.clone()], Force::No, &|| false)
        else {
            return self.refuse();
        };
        let mut cib = merge::merge(&proposal.read, &proposal.wanted, &snapshot.cib).unwrap();
        assert!(cib::jobs::merge(&proposal.read, &proposal.wanted, &mut cib));
        let stops = plans::jobs::stops::needed(&snapshot.cib, &cib, snapshot.now).unwrap();
        if matches!(op, Op::Apply { .. } | Op::Service { .. }) {
            let limits =
                Limits { covers_monitors: matches!(op, Op::Apply { .. }), ..Limits::default() };
            let trial = Trial::begin(snapshot, &cib, limits).unwrap();
            cib = trial.first_write(snapshot, (&cib, &[]), Force::No, "root").unwrap();
        } else if !stops.is_empty() {
            let (job, marked) = Deletion::begin(snapshot, (stops, &cib), Force::No, 600);
            cib = marked;
            job.store_as(&mut cib, "root", snapshot.now);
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
            Effect::Restart { resource } => self.restart(resource),
            Effect::DeleteTransient { .. } => panic!("{effect:?} is not simulated"),
        }
    }

    /// Mirrors `plans::jobs::restart`.
    fn restart(&mut self, resource: &str) {
        let snapshot = self.site.snapshot().unwrap();
        let cluster = Cluster::of_document(snapshot.cib.clone().into(), "sim").unwrap();
        let deadline = std::time::Instant::now();
        let request = Restart { resource, node: None, deadline, is_interrupted: &|| false };
        let parts = restart::Plan::of(&cluster, &request).unwrap().stopping_parts;
        let (job, mut cib) = Deletion::begin(snapshot, (parts, &snapshot.cib), Force::No, 600);
        job.store_as(&mut cib, "root", snapshot.now);
        self.write(cib);
    }

    pub fn predict(&mut self, cib: &Element) -> Plan {
        self.site.snapshot().unwrap().predict(cib, &[], &Default::default()).into()
    }

    /// Mirrors `quorate maintain` on the target.
    fn maintain(&mut self, reboots: bool) -> Checked {
        self.log_in(0);
        self.begin();
        let process = Process { boot: "0".into(), pid: 1, started: 0 };
        let (node, holder) = (TARGET.into(), Holder::Command { process, reboots });
        let request =
            Request { node, holder, owner: "root".into(), timeout_s: 1800, is_forced: false };
        let Ok(Answer::Take(cib)) = turns::ask(self.site.snapshot().unwrap(), &request) else {
            return self.refuse();
        };
        let plan = self.predict(&cib);
        self.write(cib);
        self.finish(|it| it.stage == Stage::Working && it.progress == Progress::Begun)?;
        self.compare(&plan)?;
        let Some(turn) = self.turn().filter(|_| !self.has_failed) else { return Ok(()) };
        let snapshot = self.site.snapshot().unwrap();
        let (reported, back) =
            (turns::report(&turn, snapshot, None), turns::undrain(snapshot, TARGET, true));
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
            site.snapshot().is_some_and(|it| it.can_decide())
        });
        (!has_lost_quorum).then_some(()).ok_or("the reboot has cost quorum".into())
    }

    fn cancel_drain(&mut self) -> Checked {
        let Some(turn) = self.turn() else { return Ok(()) };
        let cib = turns::cancel(&turn, self.site.snapshot().unwrap(), false).unwrap();
        let plan = self.predict(&cib);
        self.begin();
        self.write(cib);
        self.finish(|_| false)?;
        self.compare(&plan)
    }

    fn undo(&mut self) -> Checked {
        let last = self.journal.changes().last().map(|it| ChangeNumber(it.version));
        self.operate(&Op::Undo { change: last.ok_or("the journal has no change")? })
    }

    /// For a command that announces no action.
    fn edit(&mut self, edit: fn(&mut Element)) -> Checked {
        let mut cib = self.site.snapshot().unwrap().cib.clone();
        edit(&mut cib);
        self.begin();
        self.write(cib);
        self.finish(|_| false)?;
        self.compare(&Plan::default())
    }

    pub fn run(&mut self, command: &Command) -> Checked {
        match command {
            Command::Plan(op) => self.operate(op),
            Command::Undo => self.undo(),
            Command::Edit(edit) => self.edit(*edit),
            Command::Maintain { reboots } => self.maintain(*reboots),
            Command::CancelDrain => self.cancel_drain(),
            Command::ReloadService => self.reload_service(),
            Command::PushService => self.push_service(),
            Command::CancelTest(id) => self.cancel_test(id),
            Command::TestService(id) => self.test_service(id),
            Command::OnAllNodes(command) => self.on_all_nodes(*command),
            Command::SetWitness(is_wanted) => self.set_witness(*is_wanted),
            Command::AddDevice => self.add_device(Force::No),
            Command::AddWatchdog => self.add_watchdog(),
            Command::ForceQuorum => self.force_quorum(),
            Command::StopCluster => self.stop_cluster(),
            Command::StartCluster => self.start_cluster(),
        }
    }
}
