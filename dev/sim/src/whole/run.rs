//! One run: the start, faults that overlap, and the recovery.

#[cfg(test)]
mod check_tests;
#[cfg(test)]
mod clock_tests;
#[cfg(test)]
mod frozen_tests;
#[cfg(test)]
mod join_tests;
#[cfg(test)]
mod progress_tests;
#[cfg(test)]
mod script;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use base::Time;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use status::jobs::Job;
use status::jobs::turn::Turn;

use super::cib_jobs::CibJobs;
use super::cleanup::clean_up_failures;
use super::cluster::Cluster;
use super::commands::Setting;
use super::coverage::{Coverage, Exception};
use super::delays::recovery_time;
use super::driver::Driver;
use super::extra::Extra;
use super::facts::Facts;
use super::faults::{self, Family, Fault, Planned};
use super::goals::Goal;
use super::judge::Judge;
use super::mix::{Mix, millis, pick, seconds};
use super::node_jobs::NodeJobs;
use super::slow_agents::SlowAgents;
use crate::gray::Outcome;
use crate::rule::Rule;
use crate::stack::check::{Nodes, check};
use crate::stack::document::REMOTE;
use crate::stack::power::host_of;

/// How often the units run, and the judge checks the rules with a time limit.
const ROUND: Duration = millis(500);
/// Covers the longest exclusion, and the longest job.
const RECOVERY_MAX: Duration = seconds(1200);
const EXCLUDED: Exception =
    Exception { rule: Rule::NotRecovered, when: "more time until an exclusion ends" };
const JOBS: Exception = Exception { rule: Rule::NotRecovered, when: "more time until a job ends" };
/// Covers an exclusion, and a fencing with the boot after it.
const REACTION_MAX: Duration = seconds(45);
/// More events at one instant mean that a core never rests.
const EVENTS_AT_ONCE_MAX: u32 = 100_000;

#[derive(Clone, Debug)]
pub struct WholeConfig {
    pub seed: u64,
    pub faults: usize,
    pub needs_witness: bool,
    pub extra: Extra,
    pub verbose: bool,
}

pub(super) struct Run<D> {
    pub cluster: Cluster,
    pub driver: D,
    /// Draws for the driver. The known seeds rely on the sequence of `cluster.random`.
    driver_random: Option<StdRng>,
    judge: Judge,
    planned: Vec<Planned>,
    active: Vec<Planned>,
    next_round: Time,
    held: Held,
}

/// The phases that a run has had, in which its faults stayed as they were until the deadline.
#[derive(Default)]
struct Held {
    /// Some service had to run.
    with_service: bool,
    /// None could run.
    without_service: bool,
}

/// Adds the rare states that the run has reached to `coverage`.
pub fn run_whole(config: &WholeConfig, coverage: &mut Coverage) -> Outcome {
    match config.extra {
        Extra::SlowAgents => run_with(config, SlowAgents::default(), coverage),
        Extra::Jobs => {
            run_with(config, (CibJobs::for_seed(config.seed), NodeJobs::default()), coverage)
        }
        Extra::None => run_with(config, (), coverage),
    }
}

fn run_with(config: &WholeConfig, driver: impl Driver, coverage: &mut Coverage) -> Outcome {
    let mut random = StdRng::seed_from_u64(config.seed);
    // One more draw would give the known seeds other families of faults.
    let mix = Mix { has_unit: config.seed % 7 < 3, ..Mix::draw(&mut random, config.needs_witness) };
    let all = faults::families(&mix);
    let families: Vec<Family> =
        (0..random.random_range(2..=5)).map(|_| pick(&mut random, &all)).collect();
    let mut cluster = Cluster::new(mix, random, config.verbose);
    if let Some(device) = cluster.setups[0].device.as_ref().filter(|_| config.seed % 3 == 1) {
        cluster.witness.boot_removed_node(Time::ZERO, &device.client);
    }
    if config.seed % 5 == 4 {
        cluster.start_near_wraps(config.seed);
    }
    let mut run = Run::new(cluster, driver, config.extra, !config.seed);
    if catch_unwind(AssertUnwindSafe(|| run.play(&families, config.faults))).is_err() {
        run.cluster
            .found
            .report(Rule::DaemonCrashed, "a core has panicked; see standard error".into());
    }
    if run.has_failed() {
        for host in run.cluster.hosts.iter().filter(|it| it.is_dc()) {
            let cib = host.document().map(ToString::to_string).unwrap_or_default();
            run.cluster.log(format_args!("the CIB of the DC {}: {cib}", host.name));
        }
    }
    let Cluster { found, world, .. } = run.cluster;
    coverage.extra = config.extra;
    coverage.add(&found.coverage);
    Outcome {
        summary: format!(
            "seed {}, {mix:?}, {families:?}, trace {:016x}",
            config.seed,
            world.trace().1
        ),
        problems: found.violation.iter().map(ToString::to_string).collect(),
        events: world.trace().0,
        lasted: world.now().since(Time::ZERO),
    }
}

impl<D: Driver> Run<D> {
    fn new(mut cluster: Cluster, mut driver: D, extra: Extra, extra_seed: u64) -> Run<D> {
        cluster.has_jobs = extra == Extra::Jobs;
        // In every fourth run, the first node needs jobs in the form of release 0.3.0.
        for (at, host) in cluster.hosts.iter_mut().enumerate() {
            host.finishes_jobs = cluster.has_jobs && (!extra_seed.is_multiple_of(4) || at > 0);
        }
        driver.prepare(&mut cluster);
        Run {
            judge: Judge::new(
                cluster.mix.nodes,
                [Goal::all(&cluster.mix), driver.goals()].concat(),
            ),
            cluster,
            driver,
            driver_random: (extra != Extra::None).then(|| StdRng::seed_from_u64(extra_seed)),
            planned: Vec::new(),
            active: Vec::new(),
            next_round: Time::ZERO,
            held: Held::default(),
        }
    }

    /// Lets the driver act twice, shortly before a fault.
    fn draw_for_driver(&mut self) {
        for _ in 0..2 {
            let Some(random) = &mut self.driver_random else { return };
            self.driver.draw(&mut self.cluster, random);
            let most = pick(random, &[10, 2000, 10_000]);
            let pause = millis(random.random_range(0..most));
            if self.cluster.random.random_bool(0.3) {
                self.planned.extend(faults::draw_routine(&mut self.cluster, pause / 2));
            }
            self.run_for(pause);
        }
    }

    /// Lets an administrator work on the hosts, in half of the calls.
    fn draw_routine(&mut self) {
        if self.cluster.random.random() {
            self.planned.extend(faults::draw_routine(&mut self.cluster, Duration::ZERO));
            self.run_for(seconds(3));
        }
    }

    fn play(&mut self, families: &[Family], faults: usize) {
        faults::apply(&mut self.cluster, &[]);
        self.await_calm();
        self.draw_routine();
        // The first faults often meet a cluster that has been in some state for long.
        let state = families.iter().copied().find(|it| faults::is_state(*it));
        if let Some(state) = state.filter(|_| faults > 0 && self.cluster.random.random()) {
            self.planned.extend(faults::draw(&mut self.cluster, state));
            self.run_for(ROUND);
            self.await_calm();
        }
        for count in 0..faults {
            self.draw_for_driver();
            self.draw_fault(families);
            let has_reacted = self.cluster.random.random() && self.await_reaction();
            if !self.maybe_hold((count + 1) as f64 * 2.0 / faults as f64) && !has_reacted {
                self.pause();
            }
            match self.cluster.random.random_range(0..if has_reacted { 5 } else { 8 }) {
                0 => self.end_all_faults(),
                1 | 2 => self.end_one_fault(),
                _ => {}
            }
        }
        self.end_all_faults();
        // So far, the faults may always have left nothing to run.
        for _ in 0..faults / 2 {
            if !self.held.with_service {
                self.draw_fault(&faults::families(&self.cluster.mix));
                self.maybe_hold(1.0);
                self.end_all_faults();
            }
        }
        self.recover();
    }

    fn draw_fault(&mut self, families: &[Family]) {
        let family = pick(&mut self.cluster.random, families);
        self.planned.extend(faults::draw(&mut self.cluster, family));
        if self.cluster.has_jobs {
            self.planned.retain(|it| it.fault != Fault::Setting(Setting::Turn));
        }
    }

    /// Holds the faults with this chance, unless the run has had such a phase. Returns whether it
    /// has let time pass.
    fn maybe_hold(&mut self, chance: f64) -> bool {
        let has_lasting = self.planned.iter().chain(&self.active).any(Planned::is_lasting);
        let chance = if self.held.with_service { 0.03 } else { chance.min(1.0) };
        if !has_lasting || !self.cluster.random.random_bool(chance) {
            return false;
        }
        self.cluster.log("the faults stay as they are");
        self.hold_round();
        // One phase in which nothing can run is enough to check the status.
        let is_blocked = !self.judge.expects_service(&self.cluster);
        if !(is_blocked && self.held.without_service) {
            self.hold();
            let is_due = self.judge.is_due();
            self.held.with_service |= is_due;
            self.held.without_service |= !is_due;
        }
        true
    }

    fn hold_round(&mut self) {
        let lasting = self.active.iter_mut().filter(|it| it.is_lasting());
        lasting.for_each(|it| it.prolong(&mut self.cluster, ROUND));
        self.run_for(ROUND);
    }

    /// Keeps the lasting faults as they are, until the judge has decided.
    fn hold(&mut self) {
        let end = self.cluster.now() + RECOVERY_MAX;
        while self.cluster.now() < end && !self.has_failed() {
            self.hold_round();
            if self.planned.is_empty()
                && self.active.iter().all(Planned::is_lasting)
                && self.judge.has_judged(&self.cluster)
            {
                break;
            }
        }
    }

    /// Lets some time pass, in which the administrator may change the configuration.
    fn pause(&mut self) {
        let most = pick(&mut self.cluster.random, &[300, 3000, 15_000, 30_000]);
        let pause = millis(self.cluster.random.random_range(20..most));
        self.run_for(pause);
        if self.cluster.random.random_bool(0.4) {
            self.await_calm();
        }
        self.draw_routine();
        if self.cluster.random.random_bool(0.3) {
            self.planned.push(Planned::new(Fault::Change, self.cluster.now(), Duration::ZERO));
            self.run_for(pause.min(seconds(2)));
        }
    }

    /// Waits until the cluster has excluded a node, or a node has started Pacemaker again, so that
    /// the next step meets that state. Returns false if neither happens.
    fn await_reaction(&mut self) -> bool {
        let state = |cluster: &Cluster| {
            let runs = cluster.all().filter(|at| cluster.hosts[*at].document().is_some());
            (runs.collect::<BTreeSet<_>>(), Facts::read(cluster).excluded)
        };
        let (mut before, end) = (state(&self.cluster), self.cluster.now() + REACTION_MAX);
        while self.cluster.now() < end && !self.has_failed() {
            self.prolong_faults();
            let after = state(&self.cluster);
            if !after.0.is_subset(&before.0) || !after.1.is_subset(&before.1) {
                let delay = millis(self.cluster.random.random_range(0..8000));
                self.run_for(delay);
                return true;
            } else if self.judge.is_calm() && self.planned.is_empty() {
                break;
            }
            before = after;
        }
        false
    }

    /// Runs one round, in which no fault comes nearer to its end unless that end is fixed.
    fn prolong_faults(&mut self) {
        let open = self.active.iter_mut().filter(|it| it.is_open_ended());
        open.for_each(|it| it.prolong(&mut self.cluster, ROUND));
        self.run_for(ROUND);
    }

    fn end_one_fault(&mut self) {
        let open: Vec<usize> =
            (0..self.active.len()).filter(|it| self.active[*it].is_open_ended()).collect();
        if !open.is_empty() {
            self.active[pick(&mut self.cluster.random, &open)].until = self.cluster.now();
            self.change_faults();
            if self.held.with_service || !self.held.without_service || !self.maybe_hold(1.0) {
                self.pause();
            }
        }
    }

    fn end_all_faults(&mut self) {
        (0..self.active.len()).for_each(|_| self.end_one_fault());
    }

    fn has_failed(&self) -> bool {
        self.cluster.found.violation.is_some()
    }

    /// The faults last meanwhile. Gives up once the judge has had the time to find that a service stays down.
    fn await_calm(&mut self) {
        let end = self.cluster.now() + recovery_time(&self.cluster) + seconds(5);
        while !self.judge.is_calm() && self.cluster.now() < end && !self.has_failed() {
            self.prolong_faults();
        }
    }

    /// After the last fault, the administrator turns off what is still on, and all must be well.
    fn recover(&mut self) {
        let last = self.planned.iter().chain(&self.active).map(|it| it.until).max();
        self.run_for(last.unwrap_or_default().since(self.cluster.now()) + ROUND);
        let end = self.cluster.now() + RECOVERY_MAX;
        let mut cleaned = BTreeSet::new();
        while !self.has_failed() {
            self.run_for(seconds(5));
            self.await_calm();
            let is_cleaning = clean_up_failures(&mut self.cluster, self.judge.past(), &mut cleaned);
            let (now, cluster) = (self.cluster.now(), &mut self.cluster);
            cluster.remotes.power_on(REMOTE);
            let (hosts, remotes, has_remote) =
                (&mut cluster.hosts[..cluster.mix.nodes], &cluster.remotes, cluster.mix.has_remote);
            let mut problems =
                check(&mut Nodes { hosts, remotes, now, has_remote, has_guest: false });
            let jobs = self.driver.finish(cluster);
            // A job must end its own standby.
            let cibs = cluster.hosts.iter().filter_map(|it| it.document());
            let turns = cibs.filter_map(|it| Turn::of(it).ok()?).filter(|it| !it.keeps_standby);
            let turns = Vec::from_iter(turns.filter_map(|it| host_of(&it.node)));
            let is_own = |it: &Setting| match it {
                Setting::Turn => !jobs.is_empty(),
                Setting::Standby(at) => !jobs.is_empty() && turns.contains(at),
                _ => false,
            };
            for setting in Setting::all(cluster.hosts.len()).filter(|it| !is_own(it)) {
                if cluster.hosts.iter().filter_map(|it| it.document()).any(|cib| setting.is_on(cib))
                {
                    self.judge.disturb(now);
                    setting.set(cluster, false);
                    problems.push(format!("{setting:?} is still on"));
                }
            }
            problems.extend(is_cleaning.then(|| "a failure has not been cleaned up".into()));
            let is_excluded = !Facts::read(cluster).excluded.is_empty();
            let found = &mut cluster.found;
            let has_more_time =
                found.excuses(JOBS, !jobs.is_empty()) | found.excuses(EXCLUDED, is_excluded);
            let is_repaired_later =
                cluster.machines.iter().any(|it| it.engine_at.max(it.pacemaker_at) > now);
            if is_cleaning || has_more_time || is_repaired_later {
                self.judge.disturb(now);
            }
            problems.extend(jobs);
            if problems.is_empty() {
                return;
            } else if now > end || self.judge.is_overdue(cluster) {
                cluster.found.report(Rule::NotRecovered, problems.join("; "));
            }
        }
    }

    pub fn run_for(&mut self, span: Duration) {
        let end = self.cluster.now() + span;
        while self.cluster.now() < end && !self.has_failed() {
            let changes =
                self.planned.iter().map(|it| it.from).chain(self.active.iter().map(|it| it.until));
            self.run_until(changes.fold(end.min(self.next_round), Time::min));
            let now = self.cluster.now();
            if self.change_faults() || now >= self.next_round {
                self.next_round = now + ROUND;
                self.cluster.all().for_each(|at| self.cluster.run_units(at));
                self.driver.on_event(&mut self.cluster);
                self.judge.check_events(&mut self.cluster);
                let judged = self.judge.judged(&self.cluster);
                self.driver.before_round(&mut self.cluster, &judged);
                self.driver.on_round(&mut self.cluster, &self.active);
                self.driver.on_event(&mut self.cluster);
                self.judge.check_events(&mut self.cluster);
                self.judge.check_round(&mut self.cluster, &self.active);
            }
        }
    }

    fn run_until(&mut self, until: Time) {
        let (mut instant, mut events) = (self.cluster.now(), 0);
        while !self.has_failed() {
            let due = self.driver.next_event(&self.cluster).filter(|it| *it < until);
            if !self.cluster.step(due.unwrap_or(until)) && due.is_none() {
                break;
            }
            self.driver.on_event(&mut self.cluster);
            self.judge.check_events(&mut self.cluster);
            events = if self.cluster.now() == instant { events + 1 } else { 0 };
            instant = self.cluster.now();
            assert!(events < EVENTS_AT_ONCE_MAX, "a core's deadline does not advance");
        }
    }

    /// Starts and ends the faults that are due. Returns whether there were any.
    fn change_faults(&mut self) -> bool {
        if self.has_failed() {
            return false;
        }
        let (now, cluster) = (self.cluster.now(), &mut self.cluster);
        let mut has_changed = false;
        for mut planned in self.planned.extract_if(.., |it| it.from <= now) {
            cluster.log(format_args!(
                "FAULT {:?} for {:?}",
                planned.fault,
                planned.until.since(now)
            ));
            planned.may_harm = self.judge.on_fault(cluster, &planned);
            self.driver.on_fault(&planned);
            faults::begin(cluster, &planned);
            self.active.push(planned);
            has_changed = true;
        }
        for planned in self.active.extract_if(.., |it| it.until <= now) {
            if planned.until > planned.from {
                cluster.log(format_args!("END of {:?}", planned.fault));
            }
            if planned.may_harm {
                self.judge.disturb(now);
            }
            self.planned.extend(faults::end(cluster, &planned.fault));
            has_changed = true;
        }
        if has_changed {
            faults::apply(cluster, &self.active);
        }
        has_changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_replays_exactly() {
        let run = |seed| {
            let config = WholeConfig {
                seed,
                faults: 2,
                needs_witness: true,
                extra: Extra::Jobs,
                verbose: false,
            };
            let outcome = run_whole(&config, &mut Coverage::default());
            assert!(outcome.problems.is_empty(), "{outcome:?}");
            (outcome.events, outcome.summary)
        };
        let first = run(1);
        assert_eq!(first, run(1));
        assert_ne!(first.0, run(2).0);
    }
}
