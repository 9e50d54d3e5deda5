//! Runs the jobs of the node service: key, links, witness, token timeout, sbd, join and removal.
//!
//! A `terminal` plans its `command` and submits the job. Each `member` runs the real service in a
//! `process`, and performs the `steps`. The `engines` follow the files, and the `rules` check them.

mod command;
mod engines;
mod layout;
mod member;
mod rules;
mod terminal;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ::member::job::Record;
use base::Time;
use pacemaker_client::sbd::DiskTimeouts;
use rand::RngExt;
use rand::rngs::StdRng;

pub(super) use self::command::Command;
use self::member::Member;
use self::rules::Rules;
use self::terminal::Terminal;
use super::cluster::{Cluster, Event};
use super::coverage::Rare;
use super::driver::{Driver, Judged};
use super::faults::{Fault, Planned};
use super::mix::{Older, millis, pick};

/// What all nodes have in common.
#[derive(Default)]
struct Shared {
    /// The header of sbd's disk, if there is one.
    header: Option<DiskTimeouts>,
    /// The least time for a write or a step. In a slow job, more faults come between two steps.
    pace: Duration,
    rules: Rules,
}

#[derive(Default)]
pub(super) struct NodeJobs {
    members: Vec<Member>,
    terminals: Vec<Terminal>,
    shared: Shared,
    commands: u32,
}

impl NodeJobs {
    pub fn start(&mut self, cluster: &Cluster, at: usize, command: Command) {
        self.commands += 1;
        cluster.log(format_args!("n{}: node command {} is {command:?}", at + 1, self.commands));
        self.terminals.push(Terminal::new(at, self.commands, command));
    }

    /// False if the latest command was refused, or its job has failed.
    #[cfg(test)]
    pub fn has_last_succeeded(&self) -> bool {
        self.shared.rules.results.get(&::member::job::JobId(self.commands)) == Some(&Ok(()))
    }

    fn lose_terminals(&mut self, cluster: &mut Cluster) {
        self.terminals.drain(..).for_each(|mut it| it.disconnect(cluster));
    }

    /// The most advanced record on any disk.
    fn record(&self) -> Option<&Record> {
        self.members.iter().filter_map(|it| it.state.record.as_ref()).max_by_key(|it| it.rank())
    }

    /// The administrator runs `leave --force` on a host that was removed in its absence.
    fn erase_removed(&mut self, cluster: &mut Cluster) {
        if let Some(at) = self.shared.rules.removed.take()
            && cluster.world.nodes[at].files.is_some()
        {
            cluster.found.reach(Rare::LostNodeRemoved, true);
            cluster.hosts[at].crash();
            self.members[at].erase(cluster);
        }
    }
}

impl Driver for NodeJobs {
    fn prepare(&mut self, cluster: &mut Cluster) {
        self.members = cluster.all().map(|at| Member::new(cluster, at)).collect();
        (self.shared.header, self.shared.pace) = (member::first_header(cluster), millis(15));
    }

    fn draw(&mut self, cluster: &mut Cluster, random: &mut StdRng) {
        // An earlier release has no jobs.
        if matches!(cluster.mix.older, Older::Node(_)) {
            return;
        }
        self.shared.pace = millis(pick(random, &[2, 50, 400, 400]));
        for _ in 0..pick(random, &[1, 1, 2]) {
            let at = random.random_range(0..cluster.mix.nodes);
            match random.random_range(0..12) {
                0 => self.lose_terminals(cluster),
                1..5 if self.members[at].state.current().is_some() => {
                    self.start(cluster, at, Command::Cancel);
                }
                _ => self.start(cluster, at, Command::draw(cluster, random)),
            }
        }
    }

    fn next_event(&self, cluster: &Cluster) -> Option<Time> {
        self.members.iter().filter_map(|it| it.next_event(cluster)).min()
    }

    fn on_event(&mut self, cluster: &mut Cluster) {
        let resets = cluster.events.iter().filter(|it| matches!(it.1, Event::Reset(_)));
        for at in Vec::from_iter(resets.map(|it| it.0)) {
            self.terminals.retain(|it| it.at != at);
            self.members[at].on_reset(cluster);
        }
        self.members.iter_mut().for_each(|it| it.run(cluster, &mut self.shared));
        if self.shared.rules.has_news() {
            self.shared.rules.check_result(cluster, &self.members);
            self.erase_removed(cluster);
        }
    }

    /// The rules of another driver count the votes, too.
    fn before_round(&mut self, cluster: &mut Cluster, _judged: &Judged) {
        engines::follow(cluster, &mut self.members);
    }

    fn on_round(&mut self, cluster: &mut Cluster, active: &[Planned]) {
        for member in &mut self.members {
            let is_stopped = active.iter().any(|it| it.fault == Fault::PacemakerStopped(member.at));
            member.run_units(cluster, is_stopped);
        }
        self.terminals.retain_mut(|it| it.advance(cluster, &mut self.members, &self.shared));
        engines::follow(cluster, &mut self.members);
        rules::check_progress(cluster, &self.members);
    }

    fn finish(&mut self, cluster: &mut Cluster) -> Vec<String> {
        let rank = self.record().map(Record::rank).unwrap_or_default();
        let open = self.members[..cluster.mix.nodes].iter().filter_map(|it| {
            let step = it.state.current().and_then(Record::describe_step);
            let step = step.or((it.state.rank() != rank).then(|| "an earlier job".into()))?;
            Some(format!("n{} is at {step}", it.at + 1))
        });
        let commands = self.terminals.iter().map(|it| format!("{:?} still runs", it.command));
        let open = Vec::from_iter(open.chain(commands));
        if open.is_empty() {
            self.shared.rules.check_end(cluster, &self.members);
        }
        open
    }
}
