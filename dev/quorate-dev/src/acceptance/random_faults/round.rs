//! Carries a plan out, ends its faults, and gives the judge all that happens meanwhile.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant, SystemTime};

use lab::{CommandOutput, Lab, name};

use super::cluster::{Cluster, Job};
use super::facts::{Event, Facts, Ring};
use super::judge::Judge;
use super::plan::{Plan, SERVICES, Step, TOKEN};
use super::setup;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const WRITE_INTERVAL: Duration = Duration::from_millis(700);
const QUERY_INTERVAL: Duration = Duration::from_secs(1);
/// The least time that a fault is watched. It is longer than the token and consensus timeouts.
const SHORTEST_WATCH: Duration = TOKEN.saturating_mul(3);
/// The watch goes on while the facts change, but with a sick node they may never stop.
const LONGEST_WATCH: Duration = TOKEN.saturating_mul(10);

pub(super) struct Report {
    pub failures: Vec<String>,
    pub history: Vec<String>,
    pub summary: String,
}

enum Purpose {
    Write { name: String, ring: Ring },
    Change,
}

pub(super) struct Round<'a> {
    plan: &'a Plan,
    cluster: Cluster<'a>,
    judge: Judge<'a>,
    begun: Instant,
    jobs: Vec<(Job, Purpose)>,
    write_count: usize,
    last_write: Instant,
    /// The facts as the history has them, and when they last changed.
    known: (Facts, Instant),
    history: Vec<String>,
    statuses: BTreeMap<usize, String>,
    fenced: Vec<usize>,
}

impl<'a> Round<'a> {
    pub(super) fn new(lab: &'a mut Lab, plan: &'a Plan, limit: Duration) -> Round<'a> {
        let now = Instant::now();
        Round {
            plan,
            cluster: Cluster::new(lab, plan),
            judge: Judge::new(plan, limit),
            begun: now,
            jobs: Vec::new(),
            write_count: 0,
            last_write: now,
            known: (Facts::new(plan.layout), now),
            history: Vec::new(),
            statuses: BTreeMap::new(),
            fenced: Vec::new(),
        }
    }

    pub(super) fn run(mut self) -> Report {
        let second = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64() % 3600.0;
        self.note(format!(
            "in the logs, this is {:02}:{:04.1} past the hour",
            second as u32 / 60,
            second % 60.0
        ));
        let error = self.run_steps().and_then(|()| self.recover()).err();
        if error.is_some() {
            let statuses = self.statuses.iter();
            self.history
                .extend(statuses.map(|(n, text)| format!("last status of node {n}:\n{text}")));
        }
        let violations = self.judge.violations().iter();
        let failures = violations
            .map(|(rule, (at, text))| format!("{:6.1} s: {rule:?}: {text}", at.as_secs_f64()))
            .chain(error.map(|error| format!("the round was aborted: {error}")));
        let (changes, seconds) = (self.judge.change_count(), self.begun.elapsed().as_secs());
        let summary = format!("fenced {:?}, {changes} changes, {seconds} s", self.fenced);
        Report { failures: failures.collect(), history: self.history, summary }
    }

    fn run_steps(&mut self) -> io::Result<()> {
        setup::start(&mut self.cluster, self.plan)?;
        self.poll()?;
        // Otherwise a new wording in the engine's log, or writes that fail, would turn rules off.
        let end = Instant::now() + lab::DEADLINE;
        self.write_until(|round| round.judge.change_count() > 0 || Instant::now() > end)?;
        if self.judge.change_count() == 0 {
            return Err(io::Error::other("no node has logged quorum and accepted a change"));
        }
        self.plan.steps.iter().try_for_each(|step| self.take(step))
    }

    fn take(&mut self, step: &Step) -> io::Result<()> {
        let begun = Instant::now();
        match *step {
            Step::Wait(time) => return self.write_until(|_| begun.elapsed() >= time),
            Step::Settle => return self.settle(),
            Step::Change(node, change) => {
                let running = self.cluster.facts.running_nodes();
                if let Some(node) = running.get(&node).or(running.first()) {
                    let job = self.cluster.spawn(*node, &setup::command(change))?;
                    self.jobs.push((job, Purpose::Change));
                }
            }
            _ => self.cluster.apply(step)?,
        }
        self.submit(Event::Step(step.clone()));
        self.poll()
    }

    fn is_calm(&self) -> bool {
        !self.cluster.expects_host() && self.known.1.elapsed() > TOKEN
    }

    fn settle(&mut self) -> io::Result<()> {
        let begun = Instant::now();
        self.write_until(|round| {
            begun.elapsed() > if round.is_calm() { SHORTEST_WATCH } else { LONGEST_WATCH }
        })?;
        // Stop writing: a change starts a transition, which would hide a missing recovery.
        while self.judge.has_duties() {
            self.ask_status()?;
        }
        if self.is_calm() {
            self.submit(Event::Settled);
        }
        Ok(())
    }

    fn recover(&mut self) -> io::Result<()> {
        self.take(&Step::Heal)?;
        for host in 1..=self.plan.layout.hosts() {
            if !self.cluster.facts.is_running(host) {
                self.take(&Step::Boot(host))?;
            }
        }
        self.poll_until(|round| round.jobs.is_empty())?;
        self.submit(Event::Repaired);
        self.await_rest()?;
        for line in setup::restoration(self.plan) {
            if let Some(output) = self.run_on([1], &line)?.values().find(|it| !it.is_ok()) {
                return Err(io::Error::other(format!("`{line}` failed: {}", output.text)));
            }
        }
        self.submit(Event::Restored);
        self.await_rest()
    }

    fn await_rest(&mut self) -> io::Result<()> {
        let layout = self.plan.layout;
        loop {
            let mut outputs = BTreeMap::new();
            if self.cluster.facts.is_quorate_ring(&layout.nodes()) {
                outputs = self.run_on(layout.nodes(), &setup::survey(layout))?;
            }
            let cib = |n| outputs.remove(&n).filter(CommandOutput::is_ok).map(|it| it.text);
            self.submit(Event::Surveyed(layout.nodes().into_iter().map(cib).collect()));
            self.poll()?;
            if !self.judge.has_duties() {
                return Ok(());
            }
            self.ask_status()?;
        }
    }

    fn ask_status(&mut self) -> io::Result<()> {
        for (node, output) in self.run_on(self.cluster.facts.running_nodes(), "quorate status")? {
            self.statuses.insert(node, output.text.clone());
            self.submit(Event::Status { node, text: output.text });
        }
        let begun = Instant::now();
        self.poll_until(|round| !round.judge.has_duties() || begun.elapsed() > QUERY_INTERVAL)
    }

    fn run_on(
        &mut self,
        nodes: impl IntoIterator<Item = usize>,
        line: &str,
    ) -> io::Result<BTreeMap<usize, CommandOutput>> {
        let jobs = nodes.into_iter().map(|node| self.cluster.spawn(node, line));
        let jobs = jobs.collect::<io::Result<Vec<Job>>>()?;
        self.poll_until(|round| jobs.iter().all(|job| round.cluster.result(job).is_some()))?;
        Ok(jobs.iter().filter_map(|job| Some((job.host, self.cluster.result(job)?))).collect())
    }

    /// Meanwhile the nodes that report quorum add attributes in turn, which affect no service.
    fn write_until(&mut self, is_done: impl Fn(&Self) -> bool) -> io::Result<()> {
        loop {
            self.poll_until(|round| is_done(round) || round.last_write.elapsed() > WRITE_INTERVAL)?;
            if is_done(self) {
                return Ok(());
            }
            self.write()?;
        }
    }

    fn write(&mut self) -> io::Result<()> {
        let facts = &self.cluster.facts;
        let writers = facts.rings.iter().filter(|(node, ring)| {
            let is_busy = self.jobs.iter().any(|(job, _)| job.host == **node);
            ring.is_quorate && facts.is_running(**node) && !is_busy
        });
        self.last_write = Instant::now();
        // A node writes twice in a row, because its second write confirms the first.
        let Some((&node, ring)) = writers.cycle().nth(self.write_count / 2) else { return Ok(()) };
        let attribute = format!("node{node}-at-{:.1}s", self.begun.elapsed().as_secs_f64());
        let line = format!("crm_attribute -N {} -n {attribute} -v 1", name(node));
        let purpose = Purpose::Write { name: attribute, ring: ring.clone() };
        self.jobs.push((self.cluster.spawn(node, &line)?, purpose));
        self.write_count += 1;
        Ok(())
    }

    fn poll_until(&mut self, is_done: impl Fn(&Self) -> bool) -> io::Result<()> {
        while !is_done(self) {
            std::thread::sleep(POLL_INTERVAL);
            self.poll()?;
        }
        Ok(())
    }

    fn poll(&mut self) -> io::Result<()> {
        self.observe()?;
        for target in self.plan.layout.nodes() {
            if let Some(by) = self.cluster.fencer_of(target)? {
                self.submit(Event::Fenced { by, target });
                self.fenced.push(target);
                self.cluster.fence(target)?;
                self.observe()?;
            }
        }
        for (job, purpose) in std::mem::take(&mut self.jobs) {
            match (self.cluster.result(&job), purpose) {
                (None, purpose) => self.jobs.push((job, purpose)),
                (Some(output), Purpose::Change) => self.note(format!("  {output:?}")),
                (Some(output), Purpose::Write { name, ring }) if output.is_ok() => {
                    self.submit(Event::Written { node: job.host, name, ring });
                }
                (Some(_), Purpose::Write { .. }) => {}
            }
        }
        if self.judge.is_overdue() {
            return Err(io::Error::other("the cluster makes no progress"));
        }
        // Duties that come and go are never overdue.
        if self.begun.elapsed() > 4 * lab::DEADLINE {
            return Err(io::Error::other("the cluster does not come to rest"));
        }
        Ok(())
    }

    fn observe(&mut self) -> io::Result<()> {
        for event in self.cluster.observe()? {
            self.submit(event);
        }
        self.judge.handle_facts(self.begun.elapsed(), &self.cluster.facts);
        if self.cluster.facts != self.known.0 {
            let (before, mut lines) = (describe(&self.known.0), describe(&self.cluster.facts));
            lines.retain(|line| !before.contains(line));
            if !lines.is_empty() {
                self.note(format!("  {}", lines.join("; ")));
            }
            self.known = (self.cluster.facts.clone(), Instant::now());
        }
        Ok(())
    }

    fn submit(&mut self, event: Event) {
        match &event {
            Event::Step(step) => self.note(format!("{step:?}")),
            Event::Written { .. } | Event::Status { .. } | Event::Surveyed(_) => {}
            _ => self.note(format!("  {event:?}")),
        }
        self.judge.handle_event(self.begun.elapsed(), &self.cluster.facts, &event);
    }

    fn note(&mut self, text: String) {
        self.history.push(format!("{:6.1} s: {text}", self.begun.elapsed().as_secs_f64()));
    }
}

fn describe(facts: &Facts) -> Vec<String> {
    let host = |n| match facts.hosts.get(&n) {
        Some(state) => format!("{n} is {state:?}").to_lowercase(),
        None => format!("{n} is off"),
    };
    let rings = facts.rings.iter().map(|(n, ring)| {
        format!(
            "{n} is in {:?}{}",
            ring.members,
            if ring.is_quorate { "" } else { " without quorum" }
        )
    });
    let services = SERVICES.map(|it| format!("{it} runs on {:?}", facts.nodes_of(it)));
    (1..=facts.layout.hosts()).map(host).chain(rings).chain(services).collect()
}
