//! One fault in one cluster, and the judgement of what its client sees.

use std::io;
use std::time::{Duration, Instant};

use lab::client::{Client, Sample};
use lab::fence::Fenced;
use lab::{DEADLINE, Lab, wait_until};

use super::hosts::Hosts;
use super::{Fault, Stack, keepalived, pacemaker};
use crate::gray::must;

/// The time between two requests, and how long the client waits for an answer.
pub(super) const PACE: Duration = Duration::from_millis(5);
const PATIENCE: Duration = Duration::from_millis(30);
/// How long a recovery may take.
const LIMIT: Duration = Duration::from_secs(100);
/// The client goes on for this long after a recovery, so that a second gap counts, too.
const AFTER: Duration = Duration::from_secs(2);
/// How long it goes on after a pause has begun: longer than the loss of a host takes.
const STAY: Duration = Duration::from_secs(28);
const KILL: &str = "pkill -KILL -x nginx";
/// Stops the other processes in a host's PID namespace for 8 s. `kill` fails for those that have
/// exited, so the states are checked instead.
const PAUSE: &str = "pids=$(ls /proc | grep -x '[0-9]*' | grep -vx -e 1 -e $$); kill -STOP $pids; \
    (sleep 8; kill -CONT $pids) >/dev/null 2>&1 & sleep 0.2; grep -qs '^State:.T' /proc/[0-9]*/status";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Downtime {
    /// The longest time between two answers.
    pub gap: Duration,
    pub has_moved: bool,
}

/// The downtime, or the reason why the trial has failed.
pub(super) type Outcome = Result<Downtime, String>;

pub(super) struct Trial {
    hosts: Hosts,
    stack: Stack,
    fault: Fault,
    /// From the start of the service, or the beginning of the unrelated start, to the fault.
    lead: Duration,
    due: Option<Instant>,
    client: Option<Client>,
    /// The host that got the fault, and when.
    injected: Option<(usize, Instant)>,
    fenced: Vec<usize>,
    pub outcome: Option<Outcome>,
}

impl Trial {
    pub(super) fn new(hosts: Hosts, stack: Stack, fault: Fault, lead: Duration) -> Trial {
        let (due, client, injected, fenced, outcome) = Default::default();
        Trial { hosts, stack, fault, lead, due, client, injected, fenced, outcome }
    }

    /// Runs a step unless the trial has ended. An error ends only this trial.
    pub(super) fn step(&mut self, lab: &mut Lab, step: fn(&mut Trial, &mut Lab) -> io::Result<()>) {
        if self.outcome.is_none() {
            self.outcome = step(self, lab).err().map(|error| Err(error.to_string()));
        }
    }

    pub(super) fn boot(&mut self, lab: &mut Lab) -> io::Result<()> {
        // The faults would reach the machine's own processes.
        if lab.is_plain() {
            return Err(io::Error::other("the hosts have no namespaces"));
        }
        match self.stack {
            Stack::Keepalived => keepalived::boot(lab, self.hosts),
            Stack::Ours | Stack::Debian => pacemaker::boot(lab, self.hosts),
        }
    }

    pub(super) fn settle(&mut self, lab: &mut Lab) -> io::Result<()> {
        match self.stack {
            Stack::Keepalived => Ok(()),
            Stack::Ours | Stack::Debian => pacemaker::settle(lab, self.hosts),
        }
    }

    pub(super) fn start(&mut self, lab: &mut Lab) -> io::Result<()> {
        self.client = Some(Client::with_pace(self.hosts.address(), 80, PACE, PATIENCE));
        if self.stack != Stack::Keepalived {
            pacemaker::start(lab, self.hosts, self.fault)?;
        }
        wait_until(DEADLINE, || self.server().is_some())
            .ok_or_else(|| io::Error::other("the service did not start"))?;
        if self.fault.is_busy() {
            pacemaker::begin_slow_start(lab, self.hosts)?;
        }
        self.due = Some(Instant::now() + self.lead);
        Ok(())
    }

    /// The host that has answered last.
    fn server(&self) -> Option<usize> {
        let last =
            |all: &[Sample]| self.hosts.of_page(all.iter().rev().find_map(|it| it.page.as_ref())?);
        self.client.as_ref()?.with_samples(last)
    }

    pub(super) fn inject_if_due(&mut self, lab: &mut Lab) -> io::Result<()> {
        let Some(host) = self.due.take_if(|it| *it <= Instant::now()).and_then(|_| self.server())
        else {
            return Ok(());
        };
        self.injected = Some((host, Instant::now()));
        let line = match (self.fault, self.stack) {
            (Fault::Power | Fault::BusyPower, _) => return lab.power_off(host),
            (Fault::Process | Fault::Busy, _) => KILL,
            (Fault::Pause, _) => PAUSE,
            (Fault::Engine, Stack::Keepalived) => keepalived::KILL,
            (Fault::Engine, _) => pacemaker::KILL,
            (Fault::Move, Stack::Keepalived) => keepalived::MOVE,
            (Fault::Move, _) => pacemaker::MOVE,
        };
        must(lab, host, line).map(drop)
    }

    /// `fenced` has the newly fenced hosts of all clusters.
    pub(super) fn note_fencing(&mut self, fenced: &[Fenced]) {
        let own = self.hosts.all();
        self.fenced.extend(fenced.iter().map(|it| it.host).filter(|n| own.contains(n)));
    }

    /// Sets the outcome once it is known.
    pub(super) fn observe(&mut self) {
        if let (None, Some(client)) = (&self.outcome, &self.client) {
            self.outcome = client.with_samples(|all| self.judge(all, Instant::now()));
        }
        self.client.take_if(|_| self.outcome.is_some());
    }

    /// A figure counts only if a lost host was fenced, and no other.
    fn judge(&self, samples: &[Sample], now: Instant) -> Option<Outcome> {
        let (victim, at) = self.injected?;
        let failed = |why: &str| Some(Err(why.into()));
        let needs_fencing = self.stack != Stack::Keepalived
            && matches!(self.fault, Fault::Power | Fault::BusyPower | Fault::Engine);
        if self.fenced.iter().any(|n| *n != victim || !needs_fencing) {
            return failed("a healthy host was fenced");
        }
        let before = samples.iter().rposition(|it| it.at <= at && it.page.is_some())?;
        let since = &samples[before..];
        let is_elsewhere = |it: &&Sample| {
            it.page.as_ref().is_some_and(|page| self.hosts.of_page(page) != Some(victim))
        };
        let elsewhere = since.iter().find(is_elsewhere);
        let again = since.iter().skip_while(|it| it.page.is_some()).find(|it| it.page.is_some());
        let end = match self.fault {
            Fault::Pause => Some(at + STAY),
            Fault::Process | Fault::Busy => elsewhere.or(again).map(|it| it.at + AFTER),
            _ => elsewhere.map(|it| it.at + AFTER),
        };
        let answers = Vec::from_iter(since.iter().filter(|it| it.page.is_some()).map(|it| it.at));
        if end.is_none_or(|end| answers.last() < Some(&end)) {
            let why = format!("no recovery within {} s", LIMIT.as_secs());
            return (now > at + LIMIT).then_some(Err(why));
        }
        if needs_fencing && self.fenced.is_empty() {
            return failed("the service started without fencing");
        }
        let gap = answers.windows(2).map(|it| it[1] - it[0]).max()?;
        Some(Ok(Downtime { gap, has_moved: elsewhere.is_some() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each character is the request of one second: the host that answers, or a dot. Host 3 gets the
    /// fault just after the second one.
    fn judged(stack: Stack, fault: Fault, fenced: &[usize], answers: &str) -> String {
        let (zero, hosts) = (Instant::now(), Hosts { cluster: 0 });
        let mut trial = Trial::new(hosts, stack, fault, Duration::ZERO);
        trial.injected = Some((3, zero + Duration::from_millis(1100)));
        trial.fenced = fenced.to_vec();
        let sample = |(second, host): (u64, char)| Sample {
            at: zero + Duration::from_secs(second),
            page: host.to_digit(10).map(|n| lab::name(n as usize)),
        };
        let samples = Vec::from_iter((0..).zip(answers.chars()).map(sample));
        match trial.judge(&samples, samples[samples.len() - 1].at) {
            None => "open".into(),
            Some(Ok(it)) => {
                format!("{:?} {}", it.gap, if it.has_moved { "moved" } else { "stayed" })
            }
            Some(Err(why)) => why,
        }
    }

    #[test]
    fn a_figure_needs_the_right_fencing() {
        let power = |fenced, answers| judged(Stack::Ours, Fault::Power, fenced, answers);
        assert_eq!(power(&[3], "33....111"), "5s moved");
        assert_eq!(power(&[3], "33....1"), "open");
        let never = format!("33{}", ".".repeat(101));
        assert_eq!(power(&[3], &never), "no recovery within 100 s");
        assert_eq!(power(&[], "33....111"), "the service started without fencing");
        assert_eq!(power(&[3, 2], "33....111"), "a healthy host was fenced");
        assert!(judged(Stack::Ours, Fault::Process, &[3], "33.333").contains("healthy"));
        assert_eq!(judged(Stack::Keepalived, Fault::Power, &[], "33..111"), "3s moved");
    }

    #[test]
    fn the_longest_gap_counts_wherever_it_is() {
        assert_eq!(judged(Stack::Ours, Fault::Process, &[], "33.3...3"), "4s stayed");
        assert_eq!(judged(Stack::Ours, Fault::Process, &[], "333333"), "open");
        // The service runs on until its host is fenced.
        assert_eq!(judged(Stack::Debian, Fault::Engine, &[3], "33333333.111"), "2s moved");
        let pause = format!("33........{}", "3".repeat(21));
        assert_eq!(judged(Stack::Ours, Fault::Pause, &[], &pause), "9s stayed");
        assert_eq!(judged(Stack::Ours, Fault::Pause, &[], &pause[..25]), "open");
    }
}
